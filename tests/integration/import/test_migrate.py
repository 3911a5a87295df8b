# SPDX-License-Identifier: Apache-2.0
"""`pantera migrate` from mocks of Artifactory and Harbor and from a real docker-registry, old passwords, and
`pantera export`. test_migrate_nexus.py has the real Nexus."""

import json
import os
import re
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import oci
from deb_kit import packages, small_deb
from drivers import FORMATS
from npm_kit import publish, tgz
from old_servers import Artifactory, Harbor, Operator, index_of
from pantera import Client, Node, wait_until
from pydist import wheel

FAILED, USAGE = 1, 2


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    server = Node(str(tmp_path_factory.mktemp("migrate")), 1).start()
    yield server
    server.stop()


@pytest.fixture
def pantera(node, tmp_path):
    return Operator(node, tmp_path)


@pytest.fixture
def artifactory():
    mock = Artifactory()
    yield mock
    mock.close()


@pytest.fixture
def harbor():
    mock = Harbor()
    yield mock
    mock.close()


def reasons(plan):
    return "\n".join(f"{note['what']}: {note['why']}" for note in plan["not_carried"])


def fill_repositories(old, folder):
    for key, package_type in {
        "tools": "Generic",
        "js": "Npm",
        "py": "Pypi",
        "debs": "Debian",
        "pods": "CocoaPods",
    }.items():
        old.repository(key, "local", package_type)
    old.repository("oci", "local", "Docker")
    old.repository(
        "mirror", "remote", "Npm", url=old.url + "/upstream", username="u", retrievalCachePeriodSecs=600
    )
    old.repository("guarded", "remote", "Npm", url=old.url, excludesPattern="@corp/**")
    old.repository(
        "all", "virtual", "Npm", repositories=["js", "mirror", "guarded"], defaultDeploymentRepo="js"
    )
    old.files["tools"] = {"a b#ü.txt": (b"a", {"team": ["x", "y"]}), "team/b": (b"b", {}), "empty": (b"", {})}
    versions = {version: tgz("@s/p", version) for version in ("1.0.0", "2.0.0")}
    old.files["js"] = {f"@s/p/-/@s/p-{version}.tgz": (data, {}) for version, data in versions.items()}
    old.files["js"][".npm/@s/p/package.json"] = (b"{}", {})
    listed = {
        "1.0.0": {"name": "@s/p", "version": "1.0.0"},
        "2.0.0": {"name": "@s/p", "version": "2.0.0", "deprecated": "broken"},
    }
    old.documents["api/npm/js/@s/p"] = {
        "name": "@s/p",
        "versions": listed,
        "dist-tags": {"latest": "1.0.0", "next": "2.0.0"},
    }
    built = Path(wheel(folder, "My_Lib", "1.0"))
    name, data = built.name, built.read_bytes()
    old.files["py"] = {f"My_Lib/1.0/{name}": (data, {})}
    old.documents["api/pypi/py/simple/my-lib/"] = f'<a href="x">{name}</a>'.encode()
    places = {"deb.distribution": ["one", "two"], "deb.component": ["contrib"]}
    old.files["debs"] = {"pool/demo_1.0_all.deb": (small_deb("demo", "1.0"), places)}
    old.add_image("team/app", "1", b"layer")


def fill_accounts(old):
    old.add("api/security/groups", "name", {"name": "devs"})
    old.user("admin", admin=True)
    old.user("ben", groups=["devs"], email="ben@example.org")
    old.user("cleo")
    old.user("gone", groups=["devs"], status="disabled")
    old.user("lea", realm="ldap")
    old.permission("read", ["ANY"], groups={"devs": ["read"]}, users={"anonymous": ["read"]})
    old.permission("team", ["tools", "js"], ["team/**", "a?"], users={"cleo": ["read", "write"]})
    old.permission("most", ["py"], exclude=["secret/**"], users={"cleo": ["read"]})
    old.public.add("py")


def test_artifactory(make_node, artifactory, tmp_path):
    """Content, rights and passwords arrive; whatever has no equal is named instead of being rounded up."""
    node = make_node()
    pantera, admin = Operator(node, tmp_path), node.admin()
    admin.put_repo("private")
    fill_repositories(artifactory, tmp_path)
    fill_accounts(artifactory)
    shown = pantera("migrate", "artifactory", artifactory.url, "--source-user", "admin")
    assert re.search(r"tools +tools +file +3 files, 2 B", shown), shown
    plan = pantera.plan()
    readable = ["tools", "js", "py", "debs", "artifactory-oci", "mirror", "all"]
    assert plan["roles"] == {
        "artifactory-group-devs": {name: ["read"] for name in readable},
        "artifactory-user-cleo": {"tools/team/**": ["read", "write"]},
        "artifactory-user-admin": {"all_permission": {}},
        "anonymous": {"py": ["read"]},
    }
    for words in (
        "repository pods",
        "repository guarded",
        "secret/**",
        "pattern a? in tools",
        "team/** in js",
        "user admin",
        "realm ldap",
        "password of repository mirror",
        "overwriting in repository tools",
    ):
        assert words in reasons(plan)
    pantera("migrate", "plan")
    assert "missing here" in pantera("migrate", "verify", code=FAILED)

    pantera("migrate", "run")
    assert "\n0 differences" in pantera("migrate", "verify")
    file = admin.must("GET", "/repositories/tools/artifact?path=team/b")
    assert (file["owner"], file["created"][:19]) == ("ben", "2014-02-24T17:20:36")
    assert admin.must("GET", "/repositories/tools/properties?path=a%20b%23%C3%BC.txt")["properties"] == {
        "team": ["x", "y"]
    }
    for suite in ("one", "two"):
        assert packages(admin, suite, "contrib/binary-amd64", "debs") == [("demo", "1.0")]
    ben, cleo = (Client(node, name, f"old-{name}") for name in ("ben", "cleo"))
    document = ben.get("/js/@s/p").json()
    assert document["dist-tags"] == {"latest": "1.0.0", "next": "2.0.0"}
    assert document["versions"]["2.0.0"]["deprecated"] == "broken"
    ben.get("/private/", 404)
    cleo.put("/tools/team/new", b"new")
    assert cleo.repo("PUT", "/tools/team/b", b"other").status == 409
    cleo.get("/tools/empty", 404)
    Client(node, "gone", "old-gone").get("/tools/empty", 401)
    Client(node).get("/py/simple/my-lib/")
    Client(node).get("/tools/empty", 401)

    assert ", 0 failed" in pantera("migrate", "run")
    artifactory.documents["api/npm/js/@s/p"]["dist-tags"]["latest"] = "2.0.0"
    differences = pantera("migrate", "verify", code=FAILED)
    assert "tools/team/new: only here" in differences and "lacks: tag latest at 2.0.0" in differences
    pantera("migrate", "run", "--repo", "js")
    pantera("migrate", "verify", "--repo", "js")
    assert {path for method, path, _ in artifactory.asked if method == "POST"} == {
        "/artifactory/api/search/aql"
    }


def test_only_changes_are_copied_and_errors_are_named(node, pantera, artifactory):
    """Also from a free edition, which hides its settings and cuts the answer to a query."""
    artifactory.repository("changing", "local", "Generic")
    del artifactory.documents["api/repositories/changing"]
    artifactory.query_limit = 2
    files = artifactory.files["changing"] = {f"d/{n}": (b"%d" % n, {}) for n in range(4)}
    artifactory.damaged.add("d/3")
    pantera("migrate", "artifactory", artifactory.url + "/artifactory/", "--source-user", "admin")
    assert "users, groups and permissions" in reasons(pantera.plan())
    output = pantera("migrate", "run", code=FAILED)
    assert "changing/d/3: source: the download does not match the listed digest" in output
    assert "3 created, 0 present already, 1 failed" in output
    artifactory.damaged.clear()
    artifactory.asked.clear()
    files["d/0"] = (b"changed", {})
    assert "2 created, 2 present already" in pantera("migrate", "run")
    downloads = {path for _, path, _ in artifactory.asked if "/api/" not in path}
    assert downloads == {"/artifactory/changing/d/0", "/artifactory/changing/d/3"}
    node.admin().put("/changing/d/1", b"planted")
    assert "changing/d/1: other content here" in pantera("migrate", "verify", code=FAILED)


def test_the_plan_says_what_stays_behind_only_where_it_does(node, pantera, artifactory):
    artifactory.repository("plain", "local", "Generic")
    artifactory.repository("limited", "local", "Generic", maxUniqueSnapshots=5)
    artifactory.repository("recipes", "local", "Conan")
    artifactory.repository("present", "local", "Generic")
    artifactory.repository("joined", "virtual", "Generic", repositories=["plain", "limited"])
    node.admin().put_repo("present")
    shown = pantera("migrate", "artifactory", artifactory.url, "--source-user", "admin")
    assert re.search(r"joined +joined +file-group +2 members", shown), shown
    noted = {note["what"] for note in pantera.plan()["not_carried"] if " of repository " in note["what"]}
    assert noted == {
        "clean-up of repository limited",
        "content of repository recipes",
        "settings of repository present",
    }
    assert "created repositories/plain\n" in pantera("migrate", "run")
    node.admin().must("PATCH", "/repositories/present", {"repo": {"description": "ours"}})
    assert "present: differs from the plan" in pantera("migrate", "verify", "--repo", "present")


def test_the_prefixes_of_maven_plugins_arrive(node, pantera, artifactory):
    artifactory.repository("plugins", "local", "Maven")
    plugin = b"<plugin><name>L</name><prefix>lib</prefix><artifactId>lib</artifactId></plugin>"
    artifactory.files["plugins"] = {
        "org/example/lib/1.0/lib-1.0.jar": (b"jar", {}),
        "org/example/lib/maven-metadata.xml": (b"made by the old server", {}),
        "org/example/maven-metadata.xml": (b"<metadata><plugins>%s</plugins></metadata>" % plugin, {}),
    }
    pantera("migrate", "artifactory", artifactory.url, "--source-user", "admin")
    pantera("migrate", "run")
    assert b"<prefix>lib</prefix>" in node.admin().get("/plugins/org/example/maven-metadata.xml").body
    assert b"<version>1.0</version>" in node.admin().get("/plugins/org/example/lib/maven-metadata.xml").body


def test_pages_of_tags_are_followed_only_on_the_old_server(node, pantera, artifactory, harbor):
    artifactory.repository("paged", "local", "Docker")
    for tag in "abc":
        artifactory.add_image("app", tag, tag.encode())
    pantera("migrate", "artifactory", artifactory.url, "--source-user", "admin")
    artifactory.pages_at = harbor.url
    assert "leads to another server" in pantera("migrate", "run", code=FAILED)
    assert not harbor.asked
    artifactory.pages_at = ""
    pantera("migrate", "run")
    assert oci.tags(node.admin(), "paged/app") == ["a", "b", "c"]


def test_rate_and_a_closed_repository(node, pantera, artifactory):
    artifactory.repository("slow", "local", "Generic")
    artifactory.files["slow"] = {f"{n}": (os.urandom(250_000), {}) for n in range(4)}
    pantera("migrate", "artifactory", artifactory.url, "--source-user", "admin")
    plan = pantera.plan()
    plan["repositories"][0]["repo"]["write_policy"] = "never"
    pantera.edit(plan)
    began = time.monotonic()
    assert "4 created" in pantera("migrate", "run", "--rate", "1MB")
    assert time.monotonic() - began > 0.8
    assert node.admin().repo("PUT", "/slow/new", b"x").status == 403


def test_mistakes(node, pantera, artifactory):
    artifactory.repository("taken", "local", "Npm")
    artifactory.add("api/security/groups", "name", {"name": "g"})
    artifactory.user("dora", groups=["g"])
    artifactory.permission("p", ["taken"], groups={"g": ["read"]})
    node.admin().put_repo("taken")
    assert "--source-user" in pantera("migrate", "artifactory", artifactory.url, code=FAILED)
    assert "must look like" in pantera("migrate", "nexus", "old.example", code=USAGE)
    pantera("migrate", "run", code=USAGE)
    pantera("migrate", "artifactory", artifactory.url, "--source-user", "admin")
    assert "--force" in pantera("migrate", "artifactory", artifactory.url, code=USAGE)
    assert "exists here with the type file" in pantera("migrate", "plan", code=USAGE)
    assert "exists here with the type file" in pantera("migrate", "run", code=FAILED)
    assert node.admin().api("GET", "/roles/artifactory-group-g").status == 404
    plan = pantera.plan()
    assert "--rate" in pantera("migrate", "run", "--rate", "fast", code=USAGE)
    pantera.edit(plan | {"repositories": []})
    node.admin().put_role("artifactory-group-g", {"*": ["read", "write"]})
    assert "different permissions" in pantera("migrate", "run", code=FAILED)
    assert node.admin().api("GET", "/users/dora").status == 404


FILES = {"type": "file", "storage": "default"}
ENTRY = {"from": "a", "name": "a", "copy": True, "repo": FILES}
IMAGES = ENTRY | {"repo": FILES | {"type": "docker"}}
GROUP = {"from": "g", "name": "g", "copy": False, "repo": {"type": "file-group", "members": ["a", "b"]}}
REGISTRY = {"source": {"kind": "oci", "url": "http://127.0.0.1:1"}, "repositories": [IMAGES]}
ACCOUNT = {"name": "dora", "roles": []}


@pytest.mark.parametrize(("change", "message"), [
    ({"user": []}, 'unknown key "user"; valid keys are source, passwords, repositories, roles, users,'),
    ({"source": {"kind": "nexus"}}, 'source: "url" is missing'),
    ({"source": {"kind": "quay", "url": "http://127.0.0.1:1"}}, '"kind" must be nexus,'),
    ({"passwords": 30}, '"passwords" must be a duration like "30d"'),
    ({"repositories": ENTRY}, '"repositories" must be a list'),
    ({"repositories": [ENTRY, "b"]}, "repository 2: expected an object"),
    ({"repositories": [ENTRY | {"copy": "false"}]}, 'repository 1 (a): "copy" must be true or false'),
    ({"repositories": [ENTRY | {"name": ""}]},
     'repository 1: "name" must be a non-empty name in quotes'),
    ({"repositories": [ENTRY | {"files": "7"}]}, '"files" must be a whole number'),
    ({"repositories": [ENTRY | {"image_names": "app"}]}, '"image_names" must be a list of strings'),
    ({"repositories": [ENTRY | {"repo": {"type": "conan"}}]}, "into a repository of type 'conan'"),
    ({"roles": [{"name": "team"}]}, '"roles" must be an object'),
    ({"roles": {"team": ["read"]}}, "role team: expected permissions like"),
    ({"users": ACCOUNT}, '"users" must be a list'),
    ({"users": [ACCOUNT | {"roles": "team"}]}, 'user 1 (dora): "roles" must be a list of strings'),
    ({"service_accounts": [ACCOUNT | {"roles": [1]}]}, 'service account 1 (dora): "roles" must be a list'),
    ({"passwords": "banana"}, "'passwords' must be"),
    ({"repositories": [ENTRY, ENTRY | {"from": "b"}]}, "repository 2 (a): duplicate name in the plan"),
    ({"users": [ACCOUNT], "service_accounts": [ACCOUNT]}, "account 1 (dora): duplicate name in the plan"),
    (REGISTRY | {"users": [ACCOUNT]}, "pantera user create"),
    (REGISTRY | {"passwords": "30d"}, 'set "passwords": null'),
    (REGISTRY | {"repositories": [IMAGES | {"image_names": []}]}, '"image_names" is empty'),
    ({"repositories": [ENTRY | {"image_names": ["app"]}]}, '"image_names" has no effect'),
    ({"repositories": [ENTRY | {"name": "My Images"}]}, "for example 'my-images'"),
    ({"repositories": [ENTRY | {"repo": FILES | {"write_polcy": "once"}}]}, "a: unknown key 'write_polcy'"),
    ({"repositories": [ENTRY | {"repo": FILES | {"write_policy": "one"}}]}, "one of: allow once never"),
    ({"repositories": [ENTRY | {"repo": FILES | {"storage": "fast"}}]}, "'fast' does not exist"),
    ({"repositories": [ENTRY | {"repo": {"type": "file"}}]}, "'storage' is required"),
    ({"repositories": [GROUP | {"repo": {"type": "files"}}]}, "type 'files' is not supported"),
    ({"repositories": [ENTRY, GROUP]}, "g: member repository 'b' does not exist"),
    ({"users": [ACCOUNT | {"roles": ["reader", "taem"]}]}, "dora: Role 'taem' not found"),
    ({"repositories": [ENTRY | {"repo": FILES | {"quota": "much"}}]}, "a: 'quota' must be"),
    ({"roles": {"new": {"a": ["raed"]}}}, "new: unknown action 'raed'"),
])
def test_a_mistake_in_the_plan_is_named(pantera, change, message):
    plan = {"source": {"kind": "nexus", "url": "http://127.0.0.1:1"}, "repositories": [ENTRY]}
    pantera.edit(plan)
    pantera("migrate", "plan")
    pantera.edit(plan | change)
    assert message in pantera("migrate", "plan", code=USAGE)


def test_the_plan_counts_the_named_images(pantera):
    pantera.edit(REGISTRY | {"repositories": [IMAGES | {"images": 5, "image_names": ["a", "b"]}]})
    assert "2 images" in pantera("migrate", "plan")


def test_edits_after_the_first_run_are_noticed(make_node, artifactory, tmp_path):
    """Values count as the server understands them, and it shows no secrets."""
    node = make_node()
    pantera = Operator(node, tmp_path)
    hosted = FILES | {"quota": "1GB", "keep_deleted": "2 weeks", "write_policy": "Allow"}
    remote = {"url": "http://127.0.0.1:1", "username": "u", "password": "secret"}
    proxy = FILES | {"type": "file-proxy", "remotes": [remote], "cache": {"negative": {"ttl": "1 hour"}}}
    user = {"name": "edited", "roles": ["reader", "edited"]}
    artifactory.repository("edited", "local", "Generic")
    artifactory.repository("edited-proxy", "remote", "Generic", url=artifactory.url)
    plan = {
        "source": {"kind": "artifactory", "url": artifactory.url + "/artifactory", "user": "admin"},
        "passwords": None,
        "repositories": [{"from": name, "name": name, "copy": False, "repo": repo}
                         for name, repo in (("edited", hosted), ("edited-proxy", proxy))],
        "roles": {"edited": {"edited": ["read"]}},
        "users": [user],
    }
    pantera.edit(plan)
    assert "pantera user passwd" in pantera("migrate", "run")
    assert "differ" not in pantera("migrate", "plan") + pantera("migrate", "run")
    pantera("migrate", "verify")

    hosted["write_policy"] = "once"
    del hosted["quota"]
    user["roles"] = ["reader"]
    plan["roles"]["anonymous"] = {"edited": ["read"]}
    pantera.edit(plan)
    outputs = [pantera("migrate", "verify", code=FAILED), pantera("migrate", "plan")]
    assert "\n3 differences" in outputs[0]
    del plan["roles"]["anonymous"]
    pantera.edit(plan)
    for output in (*outputs, pantera("migrate", "run")):
        assert "repositories/edited: differs from the plan in write_policy, quota; " in output
        assert "users/edited: differs from the plan in roles; " in output
    pantera("migrate", "run", "--replace")
    node.admin().must("PUT", "/users/edited", {"roles": ["reader"]})
    pantera("migrate", "verify")


def test_old_passwords(make_node, artifactory, tmp_path):
    node = make_node()
    pantera, admin = Operator(node, tmp_path), node.admin()
    artifactory.repository("files", "local", "Generic")
    token = artifactory.passwords["keyed"] = "cmVmdGtu" + "x" * 56
    for name in ("ann", "bob", "keyed", "late"):
        artifactory.user(name)
        admin.must("PUT", f"/users/{name}", {"password_at_old_server": True})

    def sign_in(name, password=None):
        return Client(node, name, password or f"old-{name}").api("GET", "/auth/me").status

    assert sign_in("ann") == 401 and not artifactory.asked
    order = {"url": artifactory.url + "/artifactory/api/repositories", "period": "1d"}
    admin.put_role("operator", {"api_admin_permissions": ["admin"]})
    admin.put_user("operator", "a-long-password-1", ["operator"])
    assert Client(node, "operator", "a-long-password-1").api("PUT", "/old-server", order).status == 403
    admin.must("PUT", "/old-server", order)
    assert sign_in("ann", "wrong") == sign_in("keyed", token) == 401
    assert sign_in("admin", "admin123") == sign_in("stranger") == 401
    assert not {"admin", "stranger", "keyed"} & {user for _, _, user in artifactory.asked}
    with ThreadPoolExecutor(4) as pool:
        assert set(pool.map(sign_in, ["ann"] * 4)) == {200}
    Client(node).login("bob", "old-bob").must("GET", "/auth/me")

    artifactory.asked.clear()
    artifactory.passwords["ann"] = "changed-there"
    assert (sign_in("ann"), sign_in("ann", "changed-there"), artifactory.asked) == (200, 401, [])
    artifactory.lets_everybody_in = True
    assert sign_in("late", "anything") == 503
    artifactory.lets_everybody_in = False
    state = json.loads(pantera("migrate", "passwords", "--end", "--json"))
    assert (state["active"], state["waiting"], sign_in("late")) == (False, ["keyed", "late"], 401)
    pantera("migrate", "passwords", "--period", "1s")
    wait_until("the period ends", lambda: not admin.must("GET", "/old-server")["active"], pause=0.2)
    assert sign_in("late") == 401
    pantera("migrate", "passwords", "--period", "2w")
    assert sign_in("late") == 200


def test_harbor(make_node, harbor, tmp_path):
    node = make_node()
    pantera, admin = Operator(node, tmp_path), node.admin()
    tagged, untagged = (harbor.add_image("shop/team/app", tag, b"layer %r" % tag) for tag in ("1.0", None))
    subject = {"mediaType": oci.OCI_MANIFEST, "digest": tagged, "size": len(harbor.blobs[tagged])}
    signature = harbor.add_image(
        "shop/team/app", None, b"signature", subject=subject, artifactType="application/x.sig"
    )
    pull = {"kind": "project", "namespace": "shop", "access": [{"resource": "repository", "action": "pull"}]}
    # The member of interest is on the second page.
    members = [{"entity_name": f"g{n}", "entity_type": "g", "role_id": 3} for n in range(100)]
    harbor.passwords["ben"] = "old-ben"
    harbor.documents = {
        "configurations": {},
        "systeminfo": {"auth_mode": "db_auth"},
        "projects": [
            {"project_id": 1, "name": "shop", "chart_count": 12,
             "metadata": {"public": "false", "retention_id": "4", "prevent_vul": "true", "severity": "high",
                          "enable_content_trust_cosign": "true"}},
            {"project_id": 2, "name": "hub", "registry_id": 7, "metadata": {"public": "true"}},
        ],
        "registries/7": {"url": harbor.url, "type": "docker-hub"},
        "projects/1/members": [*members, {"entity_name": "ben", "entity_type": "u", "role_id": 2}],
        "projects/1/immutabletagrules": [{"id": 1}],
        "projects/1/summary": {"quota": {"used": {"storage": 2048}}},
        "projects/shop/repositories": [{"name": "shop/team/app"}],
        "projects/shop/repositories/team%252Fapp/artifacts": [
            {"digest": tagged, "accessories": [{"digest": signature}]},
            {"digest": untagged, "accessories": None},
        ],
        "robots?Level=project,ProjectID=1": [{"name": "robot$shop+ci", "permissions": [pull]}],
        "users": [{"username": "ben"}],
    }
    assert "1 images, 2.0 KiB" in pantera("migrate", "harbor", harbor.url, "--source-user", "admin")
    for words in ("retention of project shop", "charts of project shop", "address of project hub"):
        assert words in reasons(pantera.plan())
    assert "set trusted_keys to your cosign.pub" in str(pantera.plan())
    pantera("migrate", "plan")
    pantera("migrate", "run")
    pantera("migrate", "verify")
    ben = Client(node, "ben", "old-ben")
    rule = admin.must("GET", "/repositories/shop")["repo"]["pulls"]
    assert rule == {"refuse_from": "high", "refuse_unscanned": True}
    oci.expect(ben, "GET", f"/v2/shop/team/app/manifests/{untagged}", 403)
    assert "`pantera scan --tool trivy`" in str(pantera.plan())
    admin.must("PUT", f"/scans/{untagged}?vulnerabilities=true", {"bomFormat": "CycloneDX"})
    oci.expect(ben, "GET", f"/v2/shop/team/app/manifests/{untagged}", 200)
    assert [m["digest"] for m in oci.referrers(ben, "shop/team/app", tagged).json()["manifests"]] == [
        signature
    ]
    oci.expect(ben, "DELETE", "/v2/shop/team/app/manifests/1.0", 403)
    assert admin.must("GET", "/service-accounts/robot$shop%2Bci")["roles"] == ["harbor-robot$shop+ci"]
    assert pantera.plan()["roles"]["harbor-robot$shop+ci"] == {"shop": ["read"]}
    assert pantera.plan()["roles"]["anonymous"] == {"hub": ["read"]}
    assert admin.must("GET", "/repositories/shop")["repo"]["write_policy"] == "once"
    assert admin.must("GET", "/repositories/shop")["repo"]["protect_immutable_tags"] is True


@pytest.mark.long
def test_docker_registry_and_the_way_back(node, pantera, tmp_path):
    """An image for two platforms, signed in cosign's way and by a referrer, keeps its digests: here, in the
    export, and after importing that."""
    registry, admin = oci.Registry(str(tmp_path)), node.admin()
    try:
        old = Client(registry)
        platforms = [(oci.push_image(old, "team/app", None, cpu.encode()), cpu) for cpu in ("amd64", "arm64")]
        index = index_of(*platforms)
        oci.push_manifest(old, "team/app", index, "1.0", oci.OCI_INDEX)
        oci.push_image(old, "team/app", oci.sha(index).replace(":", "-") + ".sig", b"signature")
        subject = {"mediaType": oci.OCI_INDEX, "digest": oci.sha(index), "size": len(index)}
        config = oci.push_blob(old, "team/app", oci.EMPTY) | {"mediaType": "application/x.sig"}
        referrer = oci.manifest(config, [oci.push_blob(old, "team/app", b"referrer")], subject=subject)
        oci.push_manifest(old, "team/app", referrer)
        oci.push_manifest(
            old, "team/app", index_of((referrer, "unknown")), oci.sha(index).replace(":", "-"), oci.OCI_INDEX
        )
        oci.push_image(old, "other", "latest")
        pantera("migrate", "oci", f"http://127.0.0.1:{registry.port}", "--into", "moved")
        pantera("migrate", "run")
        pantera("migrate", "verify")
        assert pantera("migrate", "run").startswith("0 created")
        oci.push_image(old, "other", "latest", b"newer")
        assert "moved/other:latest: another image here" in pantera("migrate", "verify", code=FAILED)
        pantera("migrate", "run")
        pantera("migrate", "verify")
    finally:
        registry.stop()
    pantera("export", "moved", "out")
    oci.make_repo(admin, "again")
    pantera("import", "out", "again")
    skopeo = oci.Skopeo(tmp_path / "skopeo")
    skopeo.run(
        "copy",
        "--all",
        "--preserve-digests",
        *oci.SRC,
        f"docker://127.0.0.1:{node.port}/again/team/app:1.0",
        "oci:pulled:1",
    )
    assert skopeo.run("inspect", "--raw", f"oci:{tmp_path}/out/team/app:1.0").encode() == index
    for repo in ("moved", "again"):
        assert len(oci.tags(admin, f"{repo}/team/app")) == 3
        assert [
            m["digest"] for m in oci.referrers(admin, f"{repo}/team/app", oci.sha(index)).json()["manifests"]
        ] == [oci.sha(referrer)]


def put_pair(admin, name, kind):
    for repo in (name, name + "-again"):
        admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": kind, "storage": "default"}})


@pytest.mark.parametrize("driver", [d for d in FORMATS if d.name != "conan"], ids=str)
def test_an_export_can_be_imported(node, pantera, driver, tmp_path):
    admin, repo, package = node.admin(), f"out-{driver}", driver.packages[0]
    put_pair(admin, repo, driver.name)
    admin.folder = tmp_path
    for version in ("1.0.0", "1.1.0"):
        assert driver.publish(admin, repo, package, version).status < 300
    pantera("export", repo, "out")
    pantera("import", "out", repo + "-again")
    assert driver.versions(admin, repo + "-again", package) == driver.versions(admin, repo, package)
    first, second = (driver.download(admin, name, package, "1.0.0") for name in (repo, repo + "-again"))
    assert (second.status, second.body) == (200, first.body)


def test_an_export_keeps_tags_suites_and_dates(node, pantera, tmp_path):
    admin = node.admin()
    put_pair(admin, "tagged", "npm")
    put_pair(admin, "suites", "deb")
    for version, tag in (("1.0.0", "latest"), ("2.0.0", "next")):
        publish(admin, "p", version, "tagged", tag=tag)
    for suite in ("one", "two"):
        admin.put(f"/suites/dists/{suite}/contrib/", small_deb("demo", "1.0"))
    for repo in ("tagged", "suites"):
        pantera("export", repo, repo)
        pantera("import", repo, repo + "-again")
    before, after = (admin.get(f"/{repo}/p").json() for repo in ("tagged", "tagged-again"))
    assert (
        after["dist-tags"] == before["dist-tags"]
        and after["time"]["1.0.0"][:19] == before["time"]["1.0.0"][:19]
    )
    for suite in ("one", "two"):
        assert packages(admin, suite, "contrib/binary-amd64", "suites-again") == [("demo", "1.0")]
    (tmp_path / "suites/dists/one/contrib/demo_1.0_all.deb").write_bytes(b"damaged")
    assert "1 written, 1 present already" in pantera("export", "suites", "suites")
