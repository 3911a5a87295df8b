# SPDX-License-Identifier: Apache-2.0
"""What roles grant: reading, listing and searching, changing repositories, and what anonymous clients may."""
import base64
import io
import json
import os
import re
import subprocess
import tarfile
from urllib.parse import quote

import pytest

from oci import Skopeo, push_image
from pantera import PASSWORD, ROOT, USER, Client, binary
from pydist import Tools, wheel
from go_kit import module_zip


@pytest.fixture
def admin(make_node):
    return make_node().admin()


def signed_in(admin, name, permissions):
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return Client(admin.node).login(name)


def group(*members, kind="file"):
    return {"repo": {"type": f"{kind}-group", "members": list(members)}}


def hosted(kind="file", **more):
    return {"repo": {"type": kind, "storage": "default", **more}}


def test_no_right_on_repositories_gives_read_access(admin):
    """Who creates, changes or renames a repository must be able to read it, and every direct and indirect
    member of a group. Else a group, or a new name, would open what is hidden."""
    for name in ("open", "secret", "other"):
        admin.put_repo(name)
        admin.put(f"/{name}/f", name.encode())
    admin.must("PUT", "/repositories/inner", group("open", "secret"))
    admin.must("PUT", "/repositories/outer", group("inner"))
    eve = signed_in(admin, "eve", {"api_repository_permissions": ["*"], "open": ["read", "write"],
                                   "mine": ["read"], "inner": ["read"], "outer": ["read"], "both": ["read"]})
    config = admin.must("GET", "/repositories/inner")

    def refused(method, path, body=None):
        hidden, missing = (
            eve.api(method, path.replace("SECRET", name),
                    json.loads(json.dumps(body).replace("SECRET", name))) for name in ("secret", "ghost"))
        assert hidden.status == missing.status and hidden.status in (400, 404), (path, hidden, missing)
        assert hidden.body.replace(b"secret", b"ghost") == missing.body, (path, hidden, missing)

    refused("PUT", "/repositories/mine", group("SECRET"))
    refused("PUT", "/repositories/mine", group("open", "SECRET"))
    refused("PUT", "/repositories/SECRET/move", {"new_name": "mine"})
    refused("DELETE", "/repositories/SECRET")
    # A group that holds a hidden one: not as a member, not under another name, not with other members.
    for method, path, body in (("PUT", "mine", group("inner")), ("PUT", "mine", group("open", "outer")),
                               ("PUT", "inner/move", {"new_name": "mine"}), ("PUT", "inner", group("open")),
                               ("PUT", "outer/move", {"new_name": "mine"})):
        r = eve.api(method, f"/repositories/{path}", body)
        assert r.status == 403 and "permission to read" in r.json()["message"], (path, r)
        assert b"secret" not in r.body
    assert eve.api("PUT", "/repositories/secret", hosted()).status == 409  # names are unique
    assert admin.must("GET", "/repositories/inner") == config
    assert eve.repo("GET", "/mine/f").status == 404
    # What he may read he may group and rename.
    eve.must("PUT", "/repositories/both", group("open"))
    assert eve.get("/both/f").body == b"open"
    eve.must("PUT", "/repositories/both/move", {"new_name": "mine"})
    assert eve.get("/mine/f").body == b"open"


FORMATS = ("docker", "file", "go", "helm", "maven", "npm", "pypi")
PROXIED = {"type": "npm-proxy", "storage": "default",
           "remotes": [{"url": "http://127.0.0.1:9/secret-place", "username": "robot",
                        "password": "short-1"}]}
# How a client of each format reads and writes: (method, path, body).
READS = {"docker": "/v2/{}/app/manifests/v1", "file": "/{}/f", "go": "/{}/example.com/m/@v/list",
         "helm": "/{}/index.yaml", "maven": "/{}/a/b/1/b-1.pom", "npm": "/{}/left-pad",
         "pypi": "/{}/simple/a/"}
WRITES = {"docker": ("POST", "/v2/{}/app/blobs/uploads/"), "file": ("PUT", "/{}/f"),
          "go": ("PUT", "/{}/example.com/m/@v/v1.0.0.zip"), "helm": ("PUT", "/{}/a-1.0.0.tgz"),
          "maven": ("PUT", "/{}/a/b/1/b-1.pom"), "npm": ("PUT", "/{}/left-pad"), "pypi": ("POST", "/{}/")}


def npm_package(name):
    """The body of a first `npm publish`."""
    manifest, packed = {"name": name, "version": "1.0.0"}, io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz") as tar:
        info = tarfile.TarInfo("package/package.json")
        info.size = len(json.dumps(manifest))
        tar.addfile(info, io.BytesIO(json.dumps(manifest).encode()))
    data = packed.getvalue()
    return json.dumps({
        "_id": name, "name": name, "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": manifest},
        "_attachments": {f"{name}-1.0.0.tgz": {"data": base64.b64encode(data).decode(), "length": len(data)}},
    }).encode()


def test_reading_includes_listing_and_searching(admin):
    """A right on a repository is enough to find, browse and search it, without one on the API; other
    repositories stay hidden. Each 403 names the permission that is missing."""
    node = admin.node
    for name in ("mynpm", "hidden"):
        admin.must("PUT", f"/repositories/{name}", {"repo": PROXIED if name == "hidden" else {
            "type": "npm", "storage": "default", "description": "ours"}})
    admin.must("PUT", "/repositories/both", group("mynpm", "hidden", kind="npm"))
    dora = signed_in(admin, "dora", {"mynpm": ["read", "write"], "both": ["read"]})
    assert dora.repo("PUT", "/mynpm/left-pad", npm_package("left-pad")).status in (200, 201)
    assert [r["name"] for r in dora.must("GET", "/repositories")["items"]] == ["both", "mynpm"]
    assert dora.must("GET", "/repositories/mynpm") == {"repo": {"type": "npm", "description": "ours"}}
    assert dora.must("GET", "/repositories/both") == {"repo": {"type": "npm-group", "members": ["mynpm"]}}
    assert [m.split("/")[-1] for m in dora.must("GET", "/repositories/both/members")["members"]] == ["mynpm"]
    assert dora.must("GET", "/repositories/mynpm/tree")["items"]
    assert dora.must("GET", "/search?q=left-pad")["total"] > 0
    assert dora.must("GET", "/auth/me")["repositories"] == {"both": ["read"], "mynpm": ["read", "write"]}
    clerk = signed_in(admin, "clerk", {"api_repository_permissions": ["*"], "api_alias_permissions": ["*"]})
    for path in ("", "/members", "/tree", "/storages", "/artifact?path=f"):
        seen = [clerk.api("GET", f"/repositories/{name}{path}") for name in ("hidden", "ghost")]
        assert seen[0].status == 404 and seen[0].body.replace(b"hidden", b"ghost") == seen[1].body, path
    # Whoever may read configurations sees where the bytes come from, and nothing of a short secret.
    config = admin.must("GET", "/repositories/hidden")["repo"]["remotes"][0]
    assert config["username"] == "robot" and config["password"] == "***"
    # The command line says the same.
    env = {"PATH": os.environ["PATH"], "HOME": node.dir, "PANTERA_URL": f"http://127.0.0.1:{node.api_port}",
           "PANTERA_USER_NAME": "dora", "PANTERA_USER_PASS": PASSWORD}
    for args, shown in (("repo list", "mynpm"), ("search left-pad", "left-pad"), ("whoami", "mynpm")):
        r = subprocess.run(["pantera", *args.split()], executable=binary(), env=env, capture_output=True,
                           text=True, check=False)
        assert r.returncode == 0 and shown in r.stdout and "hidden" not in r.stdout, r
    for method, path, kind, missing in (
            ("DELETE", "/repositories/mynpm", "repository", "delete"), ("GET", "/users", "user", "read"),
            ("PUT", "/users/x", "user", "create"), ("PUT", "/repositories/x", "repository", "create"),
            ("PUT", "/repositories/mynpm", "repository", "update")):
        r = dora.api(method, path, {} if method == "PUT" else None)
        assert r.status == 403 and f"'{missing}' in 'api_{kind}_permissions'" in r.json()["message"], r


def test_built_in_roles_do_what_their_names_say(admin):
    """In every format; and what is refused names the missing permission in the format's own error."""
    for kind in FORMATS:
        admin.must("PUT", f"/repositories/my-{kind}", hosted(kind))
    clients = {}
    for role in ("admin", "developer", "reader"):
        admin.put_user(f"a-{role}", roles=[role])
        clients[role] = Client(admin.node).login(f"a-{role}")
    for kind in FORMATS:
        method, path = WRITES[kind]
        for role, client in clients.items():
            r = client.repo(method, path.format(f"my-{kind}"), b"{}")
            if role == "reader":
                assert r.status == 403 and f"my-{kind}".encode() in r.body, (kind, r)
                assert b"don't grant '" + (b"push" if kind == "docker" else b"write") in r.body, (kind, r)
            else:
                assert r.status not in (401, 403) and b"Repository" not in r.body, (kind, role, r)
            assert client.repo("GET", READS[kind].format(f"my-{kind}")).status in (200, 404), (kind, role)
    assert [clients[role].api("GET", "/users").status for role in clients] == [200, 403, 403]
    assert all(client.must("GET", "/repositories")["total"] == 8 for client in clients.values())


def publish(admin, kind, tmp_path):
    """One package of each format in pub-<format> and hid-<format>; the paths that read them."""
    paths = {"file": "f", "maven": "a/b/1/b-1.txt", "helm": "index.yaml", "npm": "left-pad",
             "go": "example.com/m/@v/v1.0.0.mod", "pypi": "simple/lib/", "docker": "app/manifests/v1"}
    for repo in (f"pub-{kind}", f"hid-{kind}"):
        admin.must("PUT", f"/repositories/{repo}", hosted(kind))
        if kind == "docker":
            push_image(admin, f"{repo}/app", "v1")
        elif kind == "npm":
            assert admin.repo("PUT", f"/{repo}/left-pad", npm_package("left-pad")).status in (200, 201)
        elif kind == "go":
            admin.put(f"/{repo}/example.com/m/@v/v1.0.0.zip", module_zip("example.com/m", "v1.0.0"))
        elif kind == "pypi":
            path = wheel(str(tmp_path), "lib", "1.0")
            with open(path, "rb") as f:
                r = admin.repo("PUT", f"/.import/{repo}/lib/1.0/{os.path.basename(path)}", f.read(),
                               {"X-Pantera-Repo-Type": "pypi", "X-Pantera-Idempotency-Key": repo})
            assert r.status == 201, r
        elif kind != "helm":
            admin.put(f"/{repo}/{paths[kind]}", b"data")
    return ("/v2/{}/" if kind == "docker" else "/{}/") + paths[kind]


def test_anonymous_read_access(admin, tmp_path):
    """The role `anonymous`, once it is enabled, lets everybody read what it names, in every format and in the
    management API. Whatever it does not grant is answered as before: 401 with a challenge."""
    node = admin.node
    paths = {kind: publish(admin, kind, tmp_path) for kind in FORMATS}
    nobody, wrong = Client(node), Client(node, "admin", "wrong-password")
    member = signed_in(admin, "member", {})

    def unauthorized(r, *why):
        assert r.status == 401 and r.headers["WWW-Authenticate"], (why, r)
        return r.headers.get_all("WWW-Authenticate"), r.body

    for kind, path in paths.items():
        unauthorized(nobody.repo("GET", path.format(f"pub-{kind}")), kind)
    for more in ({"pub-file": ["read", "write"]}, {"*": ["*"]}, {"api_user_permissions": ["read"]}):
        assert admin.api("PUT", "/roles/anonymous", {"permissions": more}).status == 400
    admin.put_role("anonymous", {f"pub-{kind}": ["read"] for kind in FORMATS})
    unauthorized(nobody.repo("GET", "/pub-file/f"), "not enabled yet")
    admin.must("POST", "/roles/anonymous/enable")
    for kind, path in paths.items():
        open_, hidden, ghost = (path.format(f"{what}-{kind}") for what in ("pub", "hid", "none"))
        assert nobody.repo("GET", open_).status == 200, (kind, nobody.repo("GET", open_))
        assert nobody.repo("GET", open_.rsplit("/", 1)[0] + "/nothing-there").status == 404, kind
        assert member.repo("GET", open_).status == 200, kind  # signing in takes nothing away
        assert wrong.repo("GET", open_).status == 401, kind
        assert unauthorized(nobody.repo("GET", hidden), kind)[1] == unauthorized(nobody.repo("GET", ghost))[1]
        method, write = WRITES[kind]
        unauthorized(nobody.repo(method, write.format(f"pub-{kind}"), b"{}"), kind, "write")
    assert {r["name"] for r in nobody.must("GET", "/repositories")["items"]} == {f"pub-{k}" for k in FORMATS}
    assert {i["repo_name"] for i in nobody.must("GET", "/search?q=left-pad")["items"]} == {"pub-npm"}
    assert nobody.must("GET", "/repositories/pub-file/tree")["items"]
    assert nobody.api("GET", "/repositories/pub-file/artifact/download?path=f").body == b"data"
    token = nobody.must("POST", "/repositories/pub-file/artifact/download-token?path=f")["token"]
    direct = f"/repositories/pub-file/artifact/download-direct?token={token}"
    assert nobody.api("GET", direct).body == b"data"
    for path in ("/auth/me", "/users", "/repositories/hid-file", "/repositories/none", "/auth/tokens",
                 "/dashboard/stats", "/search/stats"):
        unauthorized(nobody.api("GET", path), path)
    unauthorized(nobody.repo("GET", "/pub-npm/-/whoami"), "whoami")
    anonymous_clients(node, tmp_path)
    admin.close(), nobody.close()  # pip may have had to be installed first, for longer than connections idle
    admin.must("POST", "/roles/anonymous/disable")
    unauthorized(nobody.repo("GET", "/pub-file/f"), "disabled again")
    unauthorized(nobody.api("GET", direct), "with a token of then")


def anonymous_clients(node, tmp_path):
    """Real ones: skopeo asks for an anonymous token first, pip and npm for nothing."""
    skopeo, at = Skopeo(tmp_path / "skopeo"), f"docker://127.0.0.1:{node.port}"
    skopeo.run("inspect", "--tls-verify=false", f"{at}/pub-docker/app:v1")
    skopeo.run("inspect", "--tls-verify=false", f"{at}/hid-docker/app:v1", fails="Authentication required")
    skopeo.run("inspect", "--tls-verify=false", "--creds", f"{USER}:{PASSWORD}", f"{at}/hid-docker/app:v1")
    tools = Tools(str(tmp_path))
    tools.pip("open", f"http://127.0.0.1:{node.port}/pub-pypi/simple/", "lib")
    npm = ["npm", "view", "left-pad", "version", "--registry", f"http://127.0.0.1:{node.port}/pub-npm/"]
    r = subprocess.run(npm, env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)}, capture_output=True,
                       text=True, check=False)
    assert r.stdout.strip() == "1.0.0", r


def routes():
    """(method, path) of every row of routes.def whose path names a repository."""
    with open(os.path.join(ROOT, "api/routes.def"), encoding="utf-8") as f:
        text = re.sub(r"^/\*.*?\*/", "", f.read(), flags=re.S | re.M)  # a path may have /*, too
    rows = re.findall(r'ROUTE\((\w+),\s*"/api/v1(/repositories/:name[^"]*|/:format/:repo[^"]*)"', text)
    assert len(rows) > 20
    return [(method, re.sub(r"[:*](?!name|repo)\w+", "x", re.sub(r":(name|repo)\b", "{}",
                                                             path.replace(":format", "file"))))
            for method, path in rows]


BODIES = {"/repositories/{}/move": {"new_name": "free"}, "/repositories/{}": None,
          "/repositories/{}/cooldown/unblock": {"artifact": "x", "version": "1"},
          "/repositories/{}/storages/x": {"type": "fs", "path": "/tmp/x"}}


def test_hidden_is_like_missing(admin):
    """Every endpoint and every format answers for a repository that the caller may not see exactly as for one
    that does not exist; for people without credentials too, also where they sign in."""
    node = admin.node
    nobody, garbled = Client(node), Client(node, token="no.such.token")
    clerk = signed_in(admin, "clerk", {"mine": ["*"], **{f"api_{kind}_permissions": ["*"] for kind in (
        "repository", "alias", "cooldown", "search")}})
    for kind in FORMATS:
        admin.must("PUT", f"/repositories/hidden-{kind}", hosted(kind))

    def same(what, ask):
        answers = [ask(name) for name in ("hidden", "absent")]
        told = [(r.status, r.body.replace(b"hidden", b"absent"), {
            k: v.replace("hidden", "absent") for k, v in r.headers.items()
            if k.lower() not in ("date", "x-request-id", "retry-after")}) for r in answers]
        assert told[0] == told[1] and answers[0].status >= 400, (what, answers)

    for method, path in routes():
        body = None if method == "GET" else BODIES.get(path, {"path": "x"})
        for who in (clerk, nobody, garbled):
            if (method, path, who) != ("PUT", "/repositories/{}", clerk):  # names are unique: 409, or created
                same((method, path), lambda name, w=who, m=method, p=path, b=body: w.api(
                    m, p.format(f"{name}-file") + ("?path=x" if m != "PUT" else ""), b))
    login = b'{"name": "bob"}'  # without a password: no sign-in that failed, of which only some are allowed
    for kind in FORMATS:
        asked = [("GET", READS[kind]), WRITES[kind], ("DELETE", "/{}/x"), ("POST", "/{}/-/v1/login"),
                 ("PUT", "/{}/-/user/org.couchdb.user:bob"), ("GET", "/{}/-/user/org.couchdb.user:bob"),
                 ("PUT", f"/api/{kind}/{{}}/-/user/org.couchdb.user:bob"), ("GET", f"/api/{kind}/{{}}/x"),
                 ("PUT", "/api/{}/-/user/org.couchdb.user:bob"), ("PUT", "/.import/{}/x"),
                 ("GET", "/v2/{}/tags/list"), ("GET", "/v2/{}/a/tags/list")]
        for method, path in asked:
            for who in (clerk, nobody, garbled):
                same((method, path), lambda name, w=who, m=method, p=path, k=kind: w.repo(
                    m, p.format(f"{name}-{k}"), login if m == "PUT" else None))


def test_metrics_name_nothing_without_credentials(admin):
    """The metrics port is for monitoring; names of repositories and addresses of upstreams are for who may
    see them."""
    node = admin.node
    admin.must("PUT", "/repositories/secret-proxy", {"repo": dict(PROXIED, type="file-proxy")})
    assert admin.repo("GET", "/secret-proxy/x").status >= 400
    watcher = signed_in(admin, "watcher", {"api_metrics_permissions": ["read"]})
    told = {who: who.request(node.metrics_port, "GET", "/metrics") for who in (Client(node), watcher, admin)}
    named = [b"secret-proxy" in r.body or b"secret-place" in r.body for r in told.values()]
    assert named == [False, True, True] and all(r.status == 200 for r in told.values())
    assert signed_in(admin, "other", {}).request(node.metrics_port, "GET", "/metrics").status == 403


def test_misspelled_names_are_told(admin):
    """What is refused says what would be correct; a role for a repository that does not exist is saved, with
    a warning."""
    for name, better in (("My Repo", "my-repo"), ("caf\u00e9", "caf"), ("a+b", "a-b"), ("  ", "my-repo")):
        r = admin.api("PUT", f"/repositories/{quote(name)}", hosted())
        assert r.status == 400 and f"'{better}'" in r.json()["message"], r
        r = admin.api("PUT", "/repositories/files/move", {"new_name": name})
        assert r.status == 400 and f"'{better}'" in r.json()["message"], r
    r = admin.api("PUT", "/repositories/x", hosted("python"))
    assert r.status == 400 and "pypi" in r.json()["message"], r
    for permissions in ({"flies": ["read"]},
                        {"adapter_basic_permissions": {"flies": ["read"], "*": ["read"]}},
                        {"docker_repository_permissions": {"flies": {"app": ["pull"]}}, "files": ["read"]}):
        assert admin.must("PUT", "/roles/r", {"permissions": permissions}) == {
            "warnings": ["repository 'flies' does not exist"]}
    for permissions in ({"files": ["read"], "*": ["read"]}, {"all_permission": {}},
                        {"api_user_permissions": ["*"]}):
        assert admin.must("PUT", "/roles/r", {"permissions": permissions}) is None
