# SPDX-License-Identifier: Apache-2.0
"""What users see of the grants of a renamed or deleted repository, and who can revive them."""
import json

from command_line import FAILED, NOT_FOUND, Cli
from deletions import Deletions
from job_issuer import job_token, key_set, trust_rule
from pantera import PASSWORD, Client

LEAD = ["read", "create", "update", "delete"]


def dialect(client, method, path, value=None):
    body = None if value is None else json.dumps(value).encode()
    return client.request(client.node.api_port, method, path, body, {"Content-Type": "application/json"})


def person(admin, name, permissions):
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return admin.login(name)


def test_creating_the_name_again_lists_them_and_a_flag_revives_them(bench):
    admin, cli, name = bench.admin, bench.cli, bench.repository("file")
    reader = person(admin, "reader", {name: ["read"]})
    token = admin.must("POST", "/auth/token/generate", {"label": "deploy", "repositories": {name: ["read"]}})
    admin.must("PUT", "/service-accounts/ci", {"roles": ["reader"]})
    admin.must("PUT", "/trust-rules/builds", trust_rule("pods", "ci", [name], keys=key_set()))
    clients = [reader, Client(admin.node, token=token["token"])]
    cli("repo", "delete", name, "--yes")
    assert admin.must("GET", "/trust-rules/builds")["repositories"] == {}

    cli("repo", "create", name, "file")
    assert "the role 'reader', the trust rule 'builds', the token 'deploy' of admin" in cli.err
    admin.put(f"/{name}/secret", b"secret")
    assert [client.repo("GET", f"/{name}/secret").status for client in clients] == [404, 404]
    assert "reader" not in cli("repo", "access", name) and "the role 'reader'" in cli.err

    cli("repo", "edit", name, "--revive-grants")
    assert [client.repo("GET", f"/{name}/secret").status for client in clients] == [200, 200]
    listed = cli("repo", "access", name)
    assert "reader" in listed and "jobs, as ci" in listed and not cli.err
    assert admin.must("GET", "/audit?action=repo.revive_grants")["items"][0]["resource"] == name


def test_only_somebody_who_could_write_to_it_revives_or_restores(bench, tmp_path):
    admin, name = bench.admin, bench.repository("file")
    lead = person(admin, "lead", {name: ["read", "write"], "api_repository_permissions": LEAD})
    other = person(admin, "other", {"aside": ["read", "write"], "api_repository_permissions": LEAD})
    cli = Cli(tmp_path, bench.cli.url).login("lead", PASSWORD)
    lead.must("DELETE", f"/repositories/{name}")
    deletions = Deletions(lead, name)
    deletions.undo(deletions.of_repository())
    lead.must("DELETE", f"/repositories/{name}")
    body = {"repo": {"type": "file", "storage": "default"}}
    assert other.api("PUT", f"/repositories/{name}?revive_grants=true", body).status == 403
    cli("repo", "create", name, "file", "--revive-grants")
    lead.put(f"/{name}/file", b"the lead's")

    lead.must("DELETE", f"/repositories/{name}")
    (warning,) = other.must("PUT", f"/repositories/{name}", body)["warnings"]
    assert "1 role" in warning and "lead" not in warning
    admin.put_role("other", {name: ["*"], "aside": ["read", "write"], "api_repository_permissions": LEAD})
    cli("repo", "create", name, "file", "--revive-grants", code=FAILED)
    deletion = deletions.of_repository()
    assert other.api("POST", f"/deletions/{deletion}/undo", {"name": "aside"}).status == 404


def test_its_creator_revives_them_later(bench, tmp_path):
    admin, name = bench.admin, bench.repository("file")
    lead = person(admin, "owner", {name: ["read", "write"], "api_repository_permissions": LEAD})
    cli = Cli(tmp_path, bench.cli.url).login("owner", PASSWORD)
    cli("repo", "delete", name, "--yes")
    cli("repo", "create", name, "file")
    assert lead.api("GET", f"/repositories/{name}").status == 404
    cli("repo", "edit", name, "--revive-grants")
    lead.put(f"/{name}/file", b"the owner's")

    cli("repo", "delete", name, "--yes")
    admin.put_repo(name)
    cli("repo", "edit", name, "--revive-grants", code=NOT_FOUND)
    assert lead.api("GET", f"/repositories/{name}").status == 404


def test_the_flag_skips_namesakes_without_grants(bench):
    admin, cli, name = bench.admin, bench.cli, bench.repository("file")
    token = admin.must("POST", "/auth/token/generate", {"label": "qa", "repositories": {name: ["read"]}})
    limited = Client(admin.node, token=token["token"])
    for holder in (None, "tester"):
        client = person(admin, holder, {name: ["read"]}) if holder else limited
        for flags in ((), ("--revive-grants",)):
            cli("repo", "delete", name, "--yes")
            cli("repo", "create", name, "file", *flags)
        admin.put(f"/{name}/file", b"content")
        client.get(f"/{name}/file")
    cli("repo", "edit", name, "--revive-grants")
    assert "nothing was revived" in cli.err


def test_a_replacement_keeps_the_dormant_limit_of_its_token(bench):
    admin, name = bench.admin, bench.repository("file")
    admin.put(f"/{name}/file", b"content")
    old = admin.must("POST", "/auth/token/generate", {"label": "ci", "repositories": {name: ["read"]}})
    admin.must("DELETE", f"/repositories/{name}")
    admin.put_repo(name)
    admin.put(f"/{name}/file", b"another team's")
    replacement = admin.must("POST", "/auth/token/generate", {"replaces": old["id"]})
    new = Client(admin.node, token=replacement["token"])
    new.get(f"/{name}/file", 404)
    deletions = Deletions(admin, name)
    deletions.undo(deletions.of_repository(), name="returned")
    new.get("/returned/file")


def test_replacing_a_trust_rule_revokes_the_dormant_grants_of_running_jobs(bench):
    admin, kept, gone = bench.admin, bench.repository("file"), bench.repository("file")
    admin.put(f"/{gone}/file", b"content")
    admin.put_role("runner", {"*": ["read"]})
    admin.must("PUT", "/service-accounts/runner", {"roles": ["runner"]})
    admin.must("PUT", "/trust-rules/runs", trust_rule("runners", "runner", [kept, gone], keys=key_set()))
    job = Client(admin.node, user="job", password=job_token("runners"))
    job.get(f"/{gone}/file")
    admin.must("DELETE", f"/repositories/{gone}")
    admin.must("PUT", "/trust-rules/runs", trust_rule("runners", "runner", [kept], keys=key_set()))
    deletions = Deletions(admin, gone)
    deletions.undo(deletions.of_repository())
    assert job.repo("GET", f"/{gone}/file").status in (401, 403, 404)


def test_nobody_hands_out_or_takes_over_dormant_grants(bench):
    admin, name = bench.admin, bench.repository("file")
    desk = {"api_user_permissions": ["read", "update", "change_password"], "api_role_permissions": ["*"]}
    outsider, insider = person(admin, "hal", desk), person(admin, "ida", desk | {name: ["read"]})
    person(admin, "fay", {name: ["read"]})
    admin.must("PUT", "/service-accounts/payer", {"roles": ["fay"]})
    for user in ("intern", "member"):
        admin.put_user(user)
    assert dialect(admin, "POST", "/denia/v1/projects", {"name": "wages"}).status == 200
    membership = {"user_id": "member", "role": "viewer"}
    assert dialect(admin, "POST", "/denia/v1/projects/wages/members", membership).status == 201
    for repository in (name, "wages"):
        admin.must("DELETE", f"/repositories/{repository}")

    password = {"new_pass": PASSWORD + "2"}
    assert outsider.api("POST", "/users/member/password", password).status == 403
    for request in (("PUT", "/users/intern", {"roles": ["fay"]}), ("POST", "/users/fay/password", password),
                    ("POST", "/service-accounts/payer/tokens", {"label": "mine"}),
                    ("POST", "/roles/fay/enable")):
        assert outsider.api(*request).status == 403, request
        insider.must(*request)


def test_a_provider_follows_a_project_and_keeps_its_roles_and_account(bench):
    admin = bench.admin
    admin.put_role("staff", {})
    admin.put_role("web", {})
    admin.must("PUT", "/service-accounts/scim", {"roles": []})
    admin.put_user("first")

    def project_create(name):
        assert dialect(admin, "POST", "/denia/v1/projects", {"name": name}).status == 200
        membership = {"user_id": "first", "role": "viewer"}
        assert dialect(admin, "POST", f"/denia/v1/projects/{name}/members", membership).status == 201

    def mapping():
        providers = admin.must("GET", "/auth-providers")["providers"]
        return next(item for item in providers if item["type"] == "oidc")["config"]["group-roles"]

    project_create("blog")
    config = {"issuer": bench.up.url, "allow-http": True, "client-id": "pantera", "default-role": "staff",
              "scim-account": "scim",
              "group-roles": {"editors": "project/blog/admin", "web": ["web", "project/blog/viewer"]}}
    provider = admin.must("POST", "/auth-providers", {"type": "oidc", "config": config})
    admin.must("PUT", "/repositories/blog/move", {"new_name": "news"})
    renamed = {"editors": "project/news/admin", "web": ["web", "project/news/viewer"]}
    assert mapping() == renamed

    admin.must("DELETE", "/repositories/news")
    project_create("news")
    assert mapping() == {"editors": [], "web": ["web"]}
    bench.cli("provider", "set", str(provider["id"]), "client-id=another")
    bench.cli("repo", "access", "news")
    assert "the sign-in provider 'oidc'" in bench.cli.err
    bench.cli("repo", "edit", "news", "--revive-grants")
    assert mapping() == renamed

    named = ("/roles/staff", "/roles/web", "/service-accounts/scim")
    assert [admin.api("DELETE", path).status for path in named] == [409, 409, 409]
    admin.must("DELETE", f"/auth-providers/{provider['id']}")
    for path in named:
        admin.must("DELETE", path)


def test_the_creator_of_a_project_is_its_admin_but_not_of_another_type(bench):
    admin = bench.admin
    creator = person(admin, "mia", {"api_repository_permissions": ["create"]})
    assert dialect(creator, "POST", "/denia/v1/projects", {"name": "mine"}).status == 200
    members = dialect(creator, "GET", "/denia/v1/projects/mine/members").json()
    assert [(item["user_id"], item["role"]) for item in members] == [("mia", "admin")]
    admin.must("DELETE", "/repositories/mine")
    bench.cli("repo", "create", "mine", "file", "--revive-grants")
    assert admin.must("GET", "/users/mia")["roles"] == ["mia"]


def test_the_quick_start_revives_them(bench):
    start = ("repo", "quickstart", "npm", "--name", "web", "--remote", bench.up.url, "--force", "--no-setup")
    bench.cli(*start)
    builder = person(bench.admin, "builder", {"web": ["read"], "web-hosted": ["read"]})
    for name in ("web", "web-hosted"):
        bench.admin.must("DELETE", f"/repositories/{name}")
    bench.cli(*start)
    assert bench.cli.err.count("the role 'builder'") == 2
    assert builder.api("GET", "/repositories").status == 403
    bench.cli(*start, "--revive-grants")
    assert [item["name"] for item in builder.must("GET", "/repositories")["items"]] == ["web", "web-hosted"]


def test_no_name_turns_a_grant_into_a_type_of_permissions(bench):
    name = bench.repository("file")
    mover = person(bench.admin, "mover", {name: ["read", "write"], "api_repository_permissions": ["move"]})
    for new_name in ("all_permission", "api_user_permissions", "api_repository_permissions", name):
        mover.must("PUT", f"/repositories/{name}/move", {"new_name": new_name})
        assert mover.api("GET", "/users").status == 403
        assert [item["name"] for item in mover.must("GET", "/repositories")["items"]] == [name := new_name]


def test_a_registry_token_follows_its_repository(bench):
    admin, name = bench.admin, bench.repository("docker")
    token = admin.repo("GET", f"/v2/token?scope=repository:{name}/app:pull,push").json()["token"]
    admin.must("PUT", f"/repositories/{name}/move", {"new_name": "moved"})
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "docker", "storage": "default"}})
    client = Client(admin.node, token=token)
    assert client.repo("POST", "/v2/moved/app/blobs/uploads/").status == 202
    assert client.repo("POST", f"/v2/{name}/app/blobs/uploads/").status in (401, 403, 404)


def test_a_component_follows_its_repository_and_is_in_the_access_list(bench):
    admin, name, visitor = bench.admin, bench.repository("rpm"), Client(bench.admin.node)
    component = {"rpm": name, "visibility": "public"}
    assert dialect(admin, "PUT", "/packyard/api/v1/components/free", component).status == 200
    admin.must("PUT", f"/repositories/{name}/move", {"new_name": "rpms"})
    assert visitor.repo("GET", "/rpm/free/repodata/repomd.xml").status == 200
    assert admin.must("GET", "/repositories/rpms/access")["components"] == [
        {"name": "free", "actions": ["read"], "groups": [], "visibility": "public", "everybody": True}]

    admin.must("DELETE", "/repositories/rpms")
    bench.cli("repo", "create", "rpms", "rpm")
    assert "the component 'free'" in bench.cli.err
    for path in ("/rpm/free", "/rpms"):
        assert visitor.repo("GET", f"{path}/repodata/repomd.xml").status in (401, 404)
    bench.cli("repo", "edit", "rpms", "--revive-grants")
    assert "everyone" in bench.cli("repo", "access", "rpms")
    assert dialect(admin, "DELETE", "/packyard/api/v1/components/free").status == 204


def test_no_key_of_a_large_component_opens_the_next_one_with_its_name(bench):
    admin, api = bench.admin, "/packyard/api/v1"
    component = {"rpm": bench.repository("rpm")}
    assert dialect(admin, "PUT", f"{api}/components/large", component).status == 200
    keys = [dialect(admin, "POST", f"{api}/keys", {"component": "large", "label": "key"}).json()["id"]
            for _ in range(1002)]
    oldest = Client(admin.node, "subscriber", keys[0])
    oldest.get("/rpm/large/repodata/repomd.xml")
    assert dialect(admin, "DELETE", f"{api}/components/large").status == 204
    assert dialect(admin, "PUT", f"{api}/components/large", component).status == 200
    oldest.get("/rpm/large/repodata/repomd.xml", 401)


def test_only_members_see_a_project_and_an_undo_brings_them_back(bench):
    admin, projects = bench.admin, "/denia/v1/projects"
    puller = person(admin, "puller", {"shop": ["read"]})
    assert dialect(admin, "POST", projects, {"name": "shop"}).status == 200
    registry = {"name": "hub", "endpoint": "registry.example", "auth_kind": "anonymous"}
    assert dialect(admin, "POST", f"{projects}/shop/registries", registry).status == 201
    for user in ("stays", "leaves"):
        admin.put_user(user)
        membership = {"user_id": user, "role": "operator"}
        assert dialect(admin, "POST", f"{projects}/shop/members", membership).status == 201
    for part in ("", "/members", "/registries"):
        assert dialect(puller, "GET", f"{projects}/shop{part}").status == 404
    assert b"shop" not in dialect(puller, "GET", projects).body

    admin.must("DELETE", "/repositories/shop")
    admin.must("DELETE", "/users/leaves")
    admin.put_user("leaves")
    assert b"the project member 'stays'" in dialect(admin, "POST", projects, {"name": "shop"}).body
    member, deletions = admin.login("stays"), Deletions(admin, "shop")
    assert dialect(member, "GET", f"{projects}/shop").status == 404
    deletions.undo(deletions.of_repository(), name="store")
    members = dialect(member, "GET", f"{projects}/store/members").json()
    assert [(item["user_id"], item["role"]) for item in members] == [("stays", "operator")]
    assert b"shop-hub" in dialect(member, "GET", f"{projects}/store/registries").body


def test_config_apply_converges(bench, tmp_path):
    admin, file = bench.admin, tmp_path / "grants.yaml"
    rule = trust_rule("pods", "robot", {"kept": ["read"]}, keys=key_set())
    document = {"source": "git", "repositories": {"kept": {"type": "file"}},
                "roles": {"team": {"permissions": {"kept": ["read"]}}},
                "service_accounts": {"robot": {"roles": ["team"]}}, "trust_rules": {"robot": rule}}
    file.write_text(json.dumps(document))

    def converge():
        bench.cli("config", "apply", "-f", str(file), "--prune", "--yes")
        bench.cli("config", "diff", "-f", str(file))
        assert admin.must("GET", "/roles/team")["permissions"] == {"kept": ["read"]}
        assert admin.must("GET", "/trust-rules/robot")["repositories"] == {"kept": ["read"]}

    converge()
    admin.must("DELETE", "/repositories/kept")
    converge()
    admin.must("PUT", "/repositories/kept/move", {"new_name": "by-hand"})
    converge()
    assert admin.api("GET", "/repositories/by-hand").status == 404

    admin.put_repo("gone")
    admin.must("PUT", "/trust-rules/emptied", trust_rule("pods", "robot", ["gone"], keys=key_set()))
    admin.must("DELETE", "/repositories/gone")
    file.write_text(bench.cli("config", "export"))
    bench.cli("config", "diff", "-f", str(file))


def test_a_source_revives_what_it_has_pruned(bench, tmp_path):
    admin, file = bench.admin, tmp_path / "web.yaml"
    person(admin, "pipeline", {"site": ["*"], "docs": ["*"], "api_repository_permissions": LEAD})
    cli = Cli(tmp_path, bench.cli.url).login("pipeline", PASSWORD)

    def apply(source, *names):
        repositories = {name: {"type": "file"} for name in names}
        file.write_text(json.dumps({"source": source, "repositories": repositories}))
        cli("config", "apply", "-f", str(file), "--prune", "--yes")

    for names in (("site", "docs"), ("site",), ("site", "docs")):
        apply("web", *names)
        cli("config", "diff", "-f", str(file))
    apply("web", "site")
    apply("another", "docs")
    assert "docs" not in admin.must("GET", "/roles/pipeline")["permissions"]
