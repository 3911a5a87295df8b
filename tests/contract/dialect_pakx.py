# SPDX-License-Identifier: Apache-2.0
"""pakx: each route of its API, for success and every error. It is a type of repository, so the requests go to
the repository port. test_format_pakx.py follows its client through whole tasks."""

import hashlib
import os
import re

from dialect import BIG, Dialect, basic
from pantera import PASSWORD, ROOT
from pakx_kit import SKILL, bundle

API = "/api/v1/"
VERSION = API + "packages/:owner/:name/:version"


class Pakx(Dialect):
    port, window = "repo", 24 * 3600

    def routes(self):
        """The format's table of routes, written like the routes.def of a dialect."""
        with open(os.path.join(ROOT, "src/formats/pakx/pakx.c"), encoding="utf-8") as f:
            found = re.findall(r'\{ (?:HTTP_M_)?(\w+), REPO_(\w+), API "([^"]+)"', f.read())
        with open(os.path.join(ROOT, "src/formats/pakx/routes.def"), encoding="utf-8") as f:
            accounts = re.findall(r'^ROUTE\((\w+), *"api/v1/([^"]+)", (\w+)', f.read(), re.M)
        found += [(method, need, path) for method, path, need in accounts]
        return "".join(f'ROUTE({method.replace("READ", "GET")}, "{API}{path}", {need}, x, 0, "")\n'
                       for method, need, path in found)

    def generated(self):
        repository = {"repo": {"type": "pakx", "storage": "default"}}
        yield "PUT /repositories/pakx", "200", lambda s: s.native("PUT", "/repositories/pakx", repository)
        for method, path, need, _ in self.rows:
            route = f"{method} {path}"
            if need != "PUBLIC":
                yield route, "401", lambda s, m=method, p=path: s.error(401, m, p, as_=None)
                yield route, "404, hidden", lambda s, m=method, p=path: s.error(404, m, p, as_=s.nobody)
                yield route, "405", lambda s, m=method, p=path: s.other_method(p, {m})
            if need == "WRITE":
                yield route, "403", lambda s, m=method, p=path: s.error(403, m, p, as_=user(s, "read")[1])


def error(r):
    assert re.fullmatch("[a-z]+(-[a-z]+)*", r.json()["error"]), r


PUBLIC = "public only if the role `anonymous` can read the repository"
TOKENS = "takes a password or an access token instead of a cookie"
pakx = Pakx("pakx", error, {
    f"GET {API}health": PUBLIC + ". A node that is not up to date returns 503",
    f"GET {API}packages": PUBLIC + ". Keyword searches are sorted by name",
    f"POST {API}packages": "the package ID is `OWNER/NAME`",
    f"GET {API}packages/:owner/:name": PUBLIC,
    f"GET {VERSION}": PUBLIC,
    f"PUT {VERSION}": "uploading the same content again succeeds. A content type other than "
                      "`application/gzip` is accepted, with a `Warning` header",
    f"GET {API}whoami": "the ID and the login are both the user name",
    f"GET {API}tokens": TOKENS,
    f"POST {API}tokens": TOKENS,
    f"DELETE {API}tokens/:id": TOKENS,
    f"POST {API}me/delete": "works: an administrator can undo this by enabling the user",
})
case = pakx.case


def user(s, *actions):
    name = s.name("author")
    s.native("PUT", f"/roles/{name}", {"permissions": {"pakx": list(actions or ("read", "write"))}})
    s.native("PUT", f"/users/{name}", {"pass": PASSWORD, "roles": [name]})
    return name, basic(name, PASSWORD)


def word(s, status, method, path, value=None, **more):
    return s.error(status, method, API + path, value, **more).json()["error"]


@case(f"GET {API}health", f"GET {API}whoami", "200")
def _(s):
    health = s.expect(200, "GET", API + "health").json()
    assert health["status"] == "ok" and health["checks"]["db"]["ok"] and health["uptimeSec"] >= 0
    assert s.expect(200, "GET", API + "whoami").json() == {"id": "admin", "login": "admin", "email": None}


@case(f"POST {API}packages", "201, 200; 400, 409")
def _(s):
    (name, own), body = user(s), {"name": "pdf", "kind": "skill"}
    for status, created in ((201, True), (200, False)):
        made = s.expect(status, "POST", API + "packages", body, as_=own).json()
        assert made == body | {"id": f"{name}/pdf", "owner": name, "created": created}
    assert word(s, 409, "POST", "packages", body | {"kind": "mcp"}, as_=own) == "kind-mismatch"
    assert word(s, 400, "POST", "packages", body | {"kind": "game"}, as_=own) == "invalid"


@case(f"PUT {VERSION}", f"GET {VERSION}", f"DELETE {VERSION}", f"GET {API}packages",
      f"GET {API}packages/:owner/:name", "201, 200; 400, 403, 404, 409, 413")
def _(s):
    (name, own), data = user(s), bundle(SKILL)
    package, version = f"packages/{name}/pdf", f"packages/{name}/pdf/1.0.0"
    for method, path in (("GET", package), ("GET", version), ("DELETE", version)):
        assert word(s, 404, method, path, as_=own) == "not-found"
    s.expect(201, "POST", API + "packages", {"name": "pdf", "kind": "skill"}, as_=own)
    assert word(s, 400, "PUT", version, b"no archive", as_=own) == "invalid"
    assert word(s, 403, "PUT", version, data, as_=user(s)[1]) == "forbidden"
    made = s.expect(201, "PUT", API + version, data, as_=own).json()
    assert (made["sha256"], made["sizeBytes"]) == (hashlib.sha256(data).hexdigest(), len(data))
    assert made["id"] and made["tarballKey"] and made["tarballUrl"]
    for kind, warns in ("application/gzip", False), ("Application/GZIP; a=b", False), ("text/plain", True):
        again = s.expect(201, "PUT", API + version, data, as_=own, headers={"Content-Type": kind})
        assert ("Warning" in again.headers) == warns
    assert word(s, 409, "PUT", version, bundle({"SKILL.md": "other"}), as_=own) == "version-exists"
    assert s.expect(200, "GET", f"{API}packages?q={name}").json()["packages"][0]["latestVersion"] == "1.0.0"
    assert s.expect(200, "GET", API + package).json()["versions"][0]["sha256"] == made["sha256"]
    assert s.expect(200, "DELETE", API + version, as_=own).json() == {"deprecated": True}
    assert s.expect(200, "GET", API + package).json()["versions"] == []
    assert s.expect(200, "GET", API + version).json()["deprecatedAt"]
    huge = {"Content-Length": str(BIG), "Expect": "100-continue"}
    assert word(s, 413, "PUT", package + "/2.0.0", as_=own, headers=huge) == "too-large"
    for client in s.target.clients:
        client.close()


@case(f"GET {API}tokens", f"POST {API}tokens", f"DELETE {API}tokens/:id", "201, 200; 400, 403, 404")
def _(s):
    _, own = user(s)
    made = s.expect(201, "POST", API + "tokens", {"label": "laptop"}, as_=own).json()
    key = "Bearer " + made["key"]
    assert [t["id"] for t in s.expect(200, "GET", API + "tokens", as_=key).json()["tokens"]] == [made["id"]]
    assert word(s, 400, "POST", "tokens", {}, as_=own) == "invalid"
    assert word(s, 403, "POST", "tokens", {"label": "more"}, as_=key) == "forbidden"
    assert word(s, 404, "DELETE", f"tokens/{made['id']}") == "not-found"  # of another user
    assert s.expect(200, "DELETE", f"{API}tokens/{made['id']}", as_=own).json() == {"revoked": True}
    assert word(s, 401, "GET", "whoami", as_=key) == "unauthorized"


@case(f"GET {API}me/export", f"POST {API}me/delete", "200; 400, 429")
def _(s):
    name, own = user(s)
    export = s.expect(200, "GET", API + "me/export", as_=own).json()
    assert set(export) == {"schema", "exportedAt", "user", "tokens", "packages", "stripe"}
    answers = (s.send("repo", "GET", f"/pakx{API}me/export", as_=own) for _ in range(30))
    limited = next(r for r in answers if r.status == 429)
    assert limited.json()["error"] == "too-many-requests" and int(limited.headers["Retry-After"]) > 0
    token = "Bearer " + s.expect(201, "POST", API + "tokens", {"label": "laptop"}, as_=own).json()["key"]
    assert word(s, 400, "POST", "me/delete", {"confirm": "admin"}, as_=own) == "invalid"
    assert s.expect(200, "POST", API + "me/delete", {"confirm": name}, as_=own).json()["graceDays"] == 30
    assert word(s, 401, "GET", "whoami", as_=own) == "unauthorized"
    assert word(s, 401, "GET", "whoami", as_=token) == "user-deleted"
    for change in "enable", "disable":
        s.native("POST", f"/users/{name}/{change}", {})
        assert word(s, 401, "GET", "whoami", as_=token) == "unauthorized"


@case(f"POST {API}auth/device", f"POST {API}auth/device/poll", "200; 400")
def _(s):
    begun = s.expect(200, "POST", API + "auth/device", {}, as_=None).json()

    def poll():
        return s.expect(200, "POST", API + "auth/device/poll", begun, as_=None).json()["status"]

    assert poll() == "pending"
    s.expect(200, "POST", "/device", f"user_code={begun['user_code']}&answer=allow".encode())
    assert [poll(), poll()] == ["success", "expired"]
    assert word(s, 400, "POST", "auth/device/poll", {}, as_=None) == "invalid"
