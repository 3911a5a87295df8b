# SPDX-License-Identifier: Apache-2.0
"""Service accounts, and jobs that act as one without a stored secret."""

import itertools
import json
import os
import subprocess
from urllib.parse import urlencode

import pytest

from browser import use
from command_line import FAILED, Cli
from job_issuer import GRANT, JOB, Issuer, job_token, key_set, trust_rule
from npm_clients import Home
from oci import EMPTY, manifest, push_blob, push_manifest
from pantera import PASSWORD, ROOT, Client, Cluster, Node, wait_until
from pydist import Tools, wheel
from tools import script

NUMBERS = itertools.count(2)
GITHUB = "https://token.actions.githubusercontent.com"
WRITER = {"*": ["read", "write"]}


@pytest.fixture(scope="module", name="nodes")
def nodes_fixture(tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("trust")).start()
    admin = cluster.nodes[0].admin()
    admin.put_role("writer", WRITER)
    for kind in ("file", "npm", "pypi", "gem", "cargo", "nuget", "docker"):
        admin.must("PUT", f"/repositories/{kind}-libs", {"repo": {"type": kind, "storage": "default"}})
    yield cluster.nodes
    cluster.stop()


@pytest.fixture(name="admin")
def admin_fixture(nodes):
    return nodes[0].admin()


class TrustedAccount:
    """A service account, and a rule of the same name for an issuer of its own."""

    def __init__(self, admin, issuer):
        self.admin, self.issuer, self.number = admin, issuer, next(NUMBERS)
        self.name = f"ci{self.number}"
        admin.must("PUT", f"/service-accounts/{self.name}", {"roles": ["writer"]}, status=(201,))

    def trust(self, *repositories, **more):
        rule = trust_rule(self.issuer.url, self.name, list(repositories or ["file-libs"])) | more
        return self.admin.api("PUT", f"/trust-rules/{self.name}", rule)

    def client(self, node=None, **who):
        """The audit log takes only ten refusals of an address in a minute."""
        client = Client(node or self.admin.node, **who)
        client.source = (f"127.0.0.{self.number}", 0)
        return client

    def exchange(self, token, node=None):
        client = self.client(node)
        form = urlencode(GRANT | {"subject_token": token})
        return client.request(
            client.node.api_port,
            "POST",
            "/api/v1/auth/token/exchange",
            form.encode(),
            {"Content-Type": "application/x-www-form-urlencoded"},
        )

    def upload(self, token, node=None, repo="file-libs"):
        client = self.client(node, user="__token__", password=token)
        return client.repo("PUT", f"/{repo}/{self.name}/1.0/{self.name}-1.0.bin", self.name.encode()).status

    def audit(self, action):
        return json.dumps(self.admin.must("GET", f"/audit?action={action}&size=100")["items"])


@pytest.fixture(name="site")
def site_fixture(admin):
    with Issuer() as issuer:
        site = TrustedAccount(admin, issuer)
        yield site
        admin.api("DELETE", f"/service-accounts/{site.name}")


# --- service accounts ---


def test_a_service_account_outlives_its_maker_and_has_no_password(admin):
    admin.put_role("keeper", {**WRITER, "api_user_permissions": ["*"]})
    admin.put_user("maker", roles=["keeper"])
    maker = Client(admin.node).login("maker")
    assert maker.api("PUT", "/service-accounts/robot", {"roles": ["admin"]}).status == 403
    maker.must("PUT", "/service-accounts/robot", {"roles": ["writer"], "description": "builds"})
    robot = Client(admin.node, token=maker.must("POST", "/service-accounts/robot/tokens", {})["token"])
    makers_token = Client(admin.node, token=maker.must("POST", "/auth/token/generate", {})["token"])
    assert makers_token.api("POST", "/service-accounts/robot/tokens", {}).status == 403
    assert robot.api("POST", "/auth/token/generate", {}).status == 403
    admin.must("PUT", "/service-accounts/mighty", {"roles": ["admin"]})
    assert maker.api("POST", "/service-accounts/mighty/tokens", {}).status == 403
    admin.must("DELETE", "/users/maker")
    robot.put("/file-libs/robot", b"1")
    assert admin.api("PUT", "/users/robot", {"pass": PASSWORD}).status == 400
    assert admin.api("POST", "/users/robot/password", {"new_pass": PASSWORD}).status == 400
    assert admin.api("PUT", "/service-accounts/admin", {}).status in (403, 409)
    assert admin.api("DELETE", "/users/admin").status == 409  # "mighty" is no replacement
    admin.must("PUT", "/service-accounts/robot", {"enabled": False})
    assert robot.repo("GET", "/file-libs/robot").status == 401
    assert admin.must("GET", "/service-accounts/robot")["description"] == "builds"


def test_a_replaced_token_works_until_the_overlap_ends(site, nodes):
    path = f"/service-accounts/{site.name}/tokens"
    first = site.admin.must("POST", path, {"label": "deploy", "repositories": {"file-libs": ["write"]}})
    second = site.admin.must("POST", path, {"replaces": first["id"]})
    assert [site.upload(token["token"], node) for token in (first, second) for node in nodes] == [201] * 6
    third = site.admin.must("POST", path, {"replaces": second["id"], "overlap": "500ms"})
    for node in nodes:
        wait_until("the end of the overlap", lambda n=node: site.upload(second["token"], n) == 401)
    assert (site.upload(third["token"]), site.upload(third["token"], repo="npm-libs")) == (201, 404)
    rows = {row["id"]: row for row in site.admin.must("GET", path)["tokens"]}
    assert (rows[third["id"]]["label"], rows[third["id"]]["repositories"]) == (
        "deploy",
        {"file-libs": ["write"]},
    )
    assert rows[first["id"]]["expires_at"] < first["expires_at"] and "last_used_at" in rows[first["id"]]


# --- jobs ---


def test_a_version_keeps_its_origin_when_another_job_uploads_the_same_bytes(site):
    site.trust()
    assert site.upload(site.issuer.token()) == 201
    later = site.client(user="__token__", password=site.issuer.token(sha="f" * 40))
    later.put(f"/file-libs/copies/{site.name}.bin", site.name.encode())
    page = site.admin.must("GET", f"/repositories/file-libs/packages/{site.name}?version=1.0")
    assert page["versions"][0]["origin"]["commit"] == JOB["sha"]


def test_a_job_gets_a_short_token_that_ends_with_its_rule(site, nodes):
    assert site.trust().json() == {"warnings": []}
    own, answer = site.issuer.token(), site.exchange(site.issuer.token()).json()
    tokens = (answer["access_token"], own)
    assert 800 < answer["expires_in"] <= 900
    assert [site.upload(token, node) for token in tokens for node in nodes] == [201] * 6
    for token in tokens:
        assert site.upload(token, repo="npm-libs") == 404
        assert site.client(token=token).api("POST", "/auth/token/generate", {}).status == 403
    version = site.admin.must("GET", f"/repositories/file-libs/packages/{site.name}?version=1.0")["versions"][
        0
    ]
    assert (version["origin"]["repository"], version["origin"]["commit"]) == ("acme/app", JOB["sha"])
    assert JOB["workflow_ref"] in site.audit("trust.publish")
    assert site.admin.must("GET", f"/service-accounts/{site.name}/tokens")["tokens"] == []
    assert site.trust().status == 200 and site.upload(tokens[0]) == 201  # the same rule again
    site.trust(lifetime="1h")
    assert [site.upload(token) for token in tokens] == [401, 201]
    tokens = (site.exchange(site.issuer.token()).json()["access_token"], own)
    assert site.upload(tokens[0]) == 201
    site.admin.must("DELETE", f"/trust-rules/{site.name}")
    assert [site.upload(token, node) for token in tokens for node in nodes] == [401] * 6
    wait_until(
        "the reason",
        lambda: f"no trust rule matches the issuer '{site.issuer.url}'" in site.audit("login.failed"),
    )


@pytest.mark.parametrize(
    ("changes", "reason"),
    [
        ({"repository_id": "4712"}, "'repository_id' is '4712'"),
        ({"repository_id": None}, "'repository_id' is missing"),
        ({"ref": "refs/heads/main-evil"}, "'ref' is 'refs/heads/main-evil'"),
        ({"aud": "npm:127.0.0.1"}, "the audience is"),
        ({"exp": 1700000000}, "expired"),
        ({"signer": "other"}, "invalid signature"),
        ({"event_name": "pull_request_target"}, "pull_request_target"),
    ],
)
def test_other_tokens_are_refused_on_every_node(site, nodes, changes, reason):
    site.trust(claims={"repository_id": 4711, "ref": ["refs/heads/main", "refs/tags/v*"]})
    assert site.exchange(site.issuer.token(ref="refs/tags/v1.0", aud=["other", "127.0.0.1"])).status == 200
    token = site.issuer.token(**changes)
    for node in nodes:
        refused = site.exchange(token, node)
        assert (refused.status, refused.json()["error"], site.upload(token, node)) == (
            400,
            "invalid_request",
            401,
        )
        assert b"4711" not in refused.body
    wait_until("the reason", lambda: reason in site.audit("login.failed"))


@pytest.mark.parametrize(
    ("changes", "advice"),
    [
        ({"claims": {}}, "owner or a project"),
        (
            {"claims": {"ref": "refs/heads/main", "job_workflow_ref": "acme/app/w.yml@main"}},
            "owner or a project",
        ),
        ({"claims": {"sub": "repo:acme*"}}, "owner or a project"),
        ({"claims": {"repository": ["acme/*", "*/app"]}}, "owner or a project"),
        ({"claims": {"sub": "system:serviceaccount:*:ci"}}, "owner or a project"),
        ({"claims": {"repository_id": []}}, "'claims'"),
        ({"issuer": GITHUB, "claims": {"repository_id": "acme/app"}}, "value like 4711"),
        ({"issuer": GITHUB, "claims": {"repository": "app"}}, "value like acme/app"),
        ({"issuer": GITHUB, "claims": {"repository_owner": "acme/app"}}, "value like acme"),
        ({"issuer": GITHUB, "claims": {"repository_id": 1, "ref": "v*"}}, "value like refs/heads/main"),
        ({"claims": {"project_path": "https://gitlab.example/acme/app"}}, "value like acme/app"),
        ({"claims": {"project_path": "acme/app.git"}}, "value like acme/app"),
        ({"service_account": None}, "'service_account' must be a string"),
        ({"issuer": "http://issuer.example"}, "'issuer'"),
        ({"audience": "*"}, "'audience'"),
        ({"keys": {"keys": []}}, "'keys'"),
        ({"service_account": "admin"}, "'service_account'"),
        ({"repositories": ["nowhere"]}, "'repositories'"),
        ({"repositories": ["file-libs/team/**"]}, "use a role"),
        ({"lifetime": "1d"}, "'lifetime'"),
        ({"claim": {}}, "unknown field 'claim'"),
    ],
)
def test_a_rule_that_is_unsafe_or_cannot_work_is_refused(site, changes, advice):
    refused = site.admin.api(
        "PUT", "/trust-rules/wrong", trust_rule(site.issuer.url, site.name, ["file-libs"]) | changes
    )
    assert refused.status == 400 and advice in refused.json()["message"], refused


def test_the_usual_conditions_of_github_are_accepted(site):
    """The keys are pasted, so the node has no reason to ask the issuer."""
    claims = {"repository_id": 1, "repository": ["acme/*", "acme/app"], "ref": ["refs/tags/v*", "*/main"]}
    assert site.trust(issuer=GITHUB, keys=key_set(), claims=claims).status == 201


def test_case_counts_in_branches_but_not_in_the_names_of_projects(site):
    site.trust(claims={"repository": "Acme/App", "ref": "refs/heads/main"})
    jobs = [{}, {"repository": "ACME/app"}, {"repository": "acme/apps"}, {"ref": "refs/heads/Main"}]
    assert [site.exchange(site.issuer.token(**job)).status for job in jobs] == [200, 200, 400, 400]


def test_a_long_token_with_a_list_of_groups(site):
    site.trust(claims={"repository": "acme/app", "groups_direct": "acme/release-*"})
    groups = [f"acme/{'department/' * 5}team-{n}" for n in range(199)]
    member = site.issuer.token(groups_direct=[*groups, "acme/release-managers"])
    assert (site.exchange(member).status, site.upload(member)) == (200, 201)
    assert site.upload(site.issuer.token(groups_direct=groups)) == 401


def test_the_repository_and_the_action_choose_the_rule(site):
    def add(name, repositories):
        rule = trust_rule(site.issuer.url, site.name, repositories)
        site.admin.must("PUT", f"/trust-rules/{name}-{site.name}", rule)

    site.admin.put_repo("second")
    site.admin.put_role("deleter", {"second": ["delete"]})
    site.admin.must("PUT", f"/service-accounts/{site.name}", {"roles": ["writer", "deleter"]})
    add("a", {name: ["read"] for name in ("file-libs", "second", "npm-libs", "docker-libs")})
    job = site.client(user="anybody", password=site.issuer.token())  # one connection, and so one cache
    assert job.repo("PUT", "/second/x", b"x").status == 403
    for name in ("file-libs", "second", "npm-libs", "docker-libs"):
        add(name, [name])
    for path in ("/second/x", "/file-libs/second/x", "/api/second/y"):
        assert [job.repo("PUT", path, b"x").status, job.repo("GET", path).status] == [201, 200], path
    assert job.repo("DELETE", "/second/x").status == 403
    add("z", {"second": ["delete"]})
    assert job.repo("DELETE", "/second/x").status == 204
    scope = "repository:docker-libs/app:pull,push"
    assert scope in job.repo("GET", f"/v2/token?scope={scope}").json()["scope"]
    npm = site.client(token=site.issuer.token(aud="npm:127.0.0.1"))
    assert "token" in npm.repo("POST", "/-/npm/v1/oidc/token/exchange/package/lib").json()
    assert f"npm-libs-{site.name}" in site.audit("trust.exchange")


def test_the_host_of_a_registry_chooses_the_rule(make_node):
    node = make_node(env={"PANTERA_DOCKER_HOSTS": "127.0.0.1=second"})
    node.admin().put_role("writer", WRITER)
    site = TrustedAccount(node.admin(), None)
    for name in ("first", "second"):
        site.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "docker", "storage": "default"}})
        site.admin.must("PUT", f"/trust-rules/{name}", trust_rule("pods", site.name, [name], keys=key_set()))
    job = site.client(user="anybody", password=job_token("pods"))
    assert job.repo("POST", "/v2/first/blobs/uploads/").status == 202
    assert "second/app:push" in job.repo("GET", "/v2/token?scope=repository:app:push").json()["scope"]


def test_a_rename_tells_what_was_granted_to_the_new_name(site):
    site.admin.put_repo("named")
    site.trust("named")
    site.admin.put_role("part", {"aside/a/**": ["read"]})
    site.admin.put_role("similar", {"aside-too": ["read"]})
    (warning,) = site.admin.must("PUT", "/repositories/named/move", {"new_name": "aside"})["warnings"]
    assert warning.endswith("now applies to this repository: the role 'part'")
    assert site.upload(site.exchange(site.issuer.token()).json()["access_token"], repo="aside") == 201


def test_clusters_with_the_same_issuer_have_their_own_rules(site):
    issuer, pod = f"https://kubernetes.default.svc/{site.name}", {"kubernetes.io": {"namespace": "build"}}
    for kid, repo in (("first", "npm-libs"), ("other", "file-libs")):
        rule = trust_rule(issuer, site.name, [repo], keys=key_set(kid), claims=pod)
        site.admin.must("PUT", f"/trust-rules/{site.name}-{kid}", rule)
    signed = [("first", "first"), ("other", "other"), ("other", "first")]
    assert [site.upload(job_token(issuer, *by, **pod)) for by in signed] == [404, 201, 401]


def test_a_pod_with_pasted_keys_pushes_an_image(site):
    issuer = "kubernetes/serviceaccount"
    site.trust("docker-libs", issuer=issuer, keys=key_set(), claims={"kubernetes.io": {"namespace": "build"}})
    pod = site.client(user="anybody", password=job_token(issuer, **{"kubernetes.io": {"namespace": "build"}}))
    made = pod.repo("GET", "/v2/token?scope=repository:docker-libs/app:pull,push").json()["token"]
    docker, name = site.client(token=made), "docker-libs/app"
    config = dict(push_blob(docker, name, EMPTY), mediaType="application/vnd.oci.image.config.v1+json")
    push_manifest(docker, name, manifest(config, [push_blob(docker, name, b"layer")]), "1")
    assert "app/_tags/1" in site.audit("trust.publish") and site.issuer.asked == []
    site.admin.must("DELETE", f"/service-accounts/{site.name}")
    assert docker.repo("GET", f"/v2/{name}/tags/list").status == 401
    assert site.admin.api("GET", f"/trust-rules/{site.name}").status == 404


@pytest.mark.long
def test_crane_pushes_if_one_rule_reads_and_another_writes(site, tmp_path):
    def crane(*words):
        return subprocess.run(["crane", *words], env=env, capture_output=True, text=True, check=False)

    for action in ("read", "write"):
        rule = trust_rule(site.issuer.url, site.name, {"docker-libs": [action]})
        site.admin.must("PUT", f"/trust-rules/{action}-{site.name}", rule)
    env = {"PATH": script("conda-install", "image-clients", "crane=0.21", "cosign=3.0"), "HOME": tmp_path}
    host, name = f"127.0.0.1:{site.admin.node.port}", "docker-libs/base"
    config = dict(push_blob(site.admin, name, EMPTY), mediaType="application/vnd.oci.image.config.v1+json")
    push_manifest(site.admin, name, manifest(config, [push_blob(site.admin, name, b"layer")]), "1")
    crane("auth", "login", host, "-u", "anybody", "-p", site.issuer.token())
    copy = ("copy", "--no-clobber", f"{host}/{name}:1", f"{host}/docker-libs/copy:1")
    assert (first := crane(*copy)).returncode == 0, first.stderr
    assert site.admin.get("/v2/docker-libs/copy/tags/list").json()["tags"] == ["1"]
    assert "refusing to clobber" in crane(*copy).stderr


def test_unknown_keys_do_not_flood_the_issuer(site):
    site.trust()
    client = site.client(token=site.issuer.token(kid="other"))  # one connection, and so one worker
    assert [client.repo("GET", "/file-libs/a").status for _ in range(5)] == [401] * 5
    assert site.issuer.asked.count("/keys") == 1


@pytest.mark.parametrize(
    ("kind", "path", "audience", "member"),
    [
        ("gem", "api/v1/oidc/trusted_publisher/exchange_token", "127.0.0.1", "rubygems_api_key"),
        ("cargo", "api/v1/trusted_publishing/tokens", "127.0.0.1:8080/cargo-libs", "token"),
        ("nuget", "api/v2/token", "127.0.0.1", "apiKey"),
    ],
)
def test_the_requests_of_the_official_actions(site, kind, path, audience, member):
    """Another rule fits too and comes first by name, but has other repositories."""
    site.admin.must(
        "PUT", f"/trust-rules/a-{site.name}", trust_rule(site.issuer.url, site.name, ["file-libs"])
    )
    site.trust(f"{kind}-libs")
    token = site.issuer.token(aud=audience)
    action = site.client(token=token if kind == "nuget" else None)
    body = {"username": "x", "tokenType": "ApiKey"} if kind == "nuget" else {"jwt": token}
    answer = action.repo("POST", f"/{kind}-libs/{path}", json.dumps(body).encode())
    assert answer.status == (201 if kind == "gem" else 200), answer
    job, index = (
        site.client(token=answer.json()[member]),
        {"gem": "versions", "cargo": "index/config.json", "nuget": "index.json"}[kind],
    )
    assert job.repo("GET", f"/{kind}-libs/{index}").status == 200
    if kind == "cargo":
        assert job.repo("DELETE", f"/cargo-libs/{path}").status == 204
        assert job.repo("GET", f"/cargo-libs/{index}").status == 401


def test_commands(site, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{site.admin.node.api_port}").login()
    cli("service", "put", "typed", "--role", "writer")
    made = cli.json("service", "token", "typed", "deploy", "--repo", "file-libs=read,write", "--expires",
                    "2w")
    new = cli("service", "token", "typed", "--replaces", made["id"], "--overlap", "1h").strip()
    assert site.upload(new) == 201 and "file-libs" in cli("service", "tokens", "typed")
    cli("service", "revoke", "typed", made["id"])
    assert site.upload(made["token"]) == 401 and "typed" in cli("service", "list")
    rule = (
        "trust",
        "put",
        "typed",
        "--issuer",
        site.issuer.url + "/",
        "--audience",
        "127.0.0.1",
        "--account",
        "typed",
        "--repo",
        "file-libs",
    )
    cli(*rule, "ref=refs/heads/main", code=FAILED)
    cli(*rule, "repository=other/*", "repository=acme/*")
    assert "repository_id" in cli.err and site.upload(site.issuer.token()) == 201
    assert cli.json("trust", "get", "typed")["claims"] == {"repository": ["other/*", "acme/*"]}
    assert "typed" in cli("trust", "list")
    cli("trust", "delete", "typed")
    cli("service", "delete", "typed")
    assert site.upload(new) == 401


@pytest.mark.long
def test_npm_publishes_without_a_secret(site, nodes, tmp_path):
    site.trust("npm-libs")
    home = Home(tmp_path, f"http://127.0.0.1:{nodes[1].port}/npm-libs")
    package = home.package("@acme/lib", "1.0.0")
    home.npm("publish", cwd=package, ok=False)
    home.env |= site.issuer.github_variables()
    home.npm("publish", cwd=package)
    version = site.admin.must("GET", "/repositories/npm-libs/packages/@acme/lib?version=1.0.0")["versions"][0]
    assert (version["by"], version["origin"]["workflow"]) == (site.name, JOB["workflow_ref"])


@pytest.mark.long
def test_uv_publishes_without_a_secret(tmp_path):
    """uv asks only over TLS, and gives its token back."""
    certs = str(tmp_path / "certs")
    subprocess.run([os.path.join(ROOT, "scripts/certs"), certs, "1"], check=True)
    node = Node(
        str(tmp_path / "node"),
        config={"ssl": {"enabled": True, "cert": f"{certs}/node-1.pem", "key": f"{certs}/node-1.key"}},
    )
    node.start(wait=False)
    try:
        wait_until("ready", node.announced)
        cli, ca = Cli(tmp_path / "home", f"https://127.0.0.1:{node.api_port}"), ("--ca", f"{certs}/ca.pem")
        cli("login", "--pass-stdin", *ca, stdin=PASSWORD + "\n")
        cli("repo", "create", "py", "pypi", *ca)
        cli("role", "put", "writer", "py=read,write", *ca)
        cli("service", "put", "ci", "--role", "writer", *ca)
        with Issuer() as issuer:
            cli(
                "trust",
                "put",
                "app",
                "--issuer",
                issuer.url,
                "--audience",
                "127.0.0.1",
                "--account",
                "ci",
                "--repo",
                "py",
                "repository_id=4711",
                *ca,
            )
            Tools(tmp_path).run(
                "uv",
                "publish",
                "--trusted-publishing",
                "always",
                "--publish-url",
                f"https://127.0.0.1:{node.port}/py/",
                wheel(str(tmp_path), "lib", "1.0"),
                SSL_CERT_FILE=ca[1],
                **issuer.github_variables(),
            )
        audit = cli("audit", "--json", *ca)
        assert JOB["sha"] in audit and "trust.publish" in audit and "trust.end" in audit
    finally:
        node.stop()


@pytest.mark.long
def test_the_console(site, nodes, tmp_path):
    site.trust()
    assert site.upload(site.issuer.token()) == 201
    order = {"issuer": site.issuer.url, "published": site.name, "workflow": JOB["workflow_ref"]}
    use("machines", nodes, tmp_path, **order)
    rule = site.admin.must("GET", "/trust-rules/release")
    assert rule["claims"] == {"ref": ["refs/heads/main"], "repository_id": ["4711"]}
    assert len(site.admin.must("GET", "/service-accounts/release/tokens")["tokens"]) == 2


def test_a_rule_publishes_or_says_that_it_cannot(site, admin):
    group = {"type": "file-group", "members": ["file-libs"], "upload_to": "file-libs"}
    admin.must("PUT", "/repositories/file-all", {"repo": group})
    assert "member 'file-libs'" in str(site.trust("file-all").json()["warnings"])
    assert site.trust(repositories={"file-libs": ["read", "publish"]}).status == 200
    assert site.upload(site.issuer.token()) == 201
