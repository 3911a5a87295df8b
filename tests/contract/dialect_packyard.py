# SPDX-License-Identifier: Apache-2.0
"""packyard: each route's answers, for success and every error, and what keys open on the repository port."""

import re

from dialect import Dialect, basic
from oci import push_image
from pantera import Client
from rpms import small_rpm

KEY = {"id", "component", "label", "active", "created_at", "expires_at", "component_visibility"}


def error(r):
    if r.headers.get("Content-Length") != "0":
        body = r.json()
        assert re.fullmatch("[A-Z_]+", body["code"]) and isinstance(body["message"], str), body


packyard = Dialect(
    "packyard",
    error,
    {
        "GET /auth": "works: also accepts nginx's `X-Original-URI` and `X-Original-Method` headers",
        "GET /api/v1/keys": "also accepts `?component=`. Returns up to 1,000 keys, with a `Link` header for "
        "the next page",
        "GET /api/v1/keys/:id": "returns 404 once a key has been revoked for 30 days, or expired for 14 days",
        "GET /api/v1/keys/:id/check": "new: checks a path such as `?path=/rpm/minion/`, and returns "
        "`KEY_SCOPE_MISMATCH` if the key has no access to it",
        "GET /api/v1/components": "new: the original packyard reads its components from "
        "`config/packyard.yml` at startup",
        "PUT /api/v1/components/:name": "new: accepts `visibility` (`private` or `public`), `rpm`, `deb` "
        "and `oci`. Changes take effect immediately",
        "DELETE /api/v1/components/:name": "new: revokes the component's keys, but they are still listed",
    },
)
case = packyard.case


def component(s, visibility="private"):
    """A new component. All have the same repository, because making one takes seconds (its signing key)."""
    if not hasattr(s, "rpms"):
        s.rpms = "packyard-rpms"
        s.native("PUT", f"/repositories/{s.rpms}", {"repo": {"type": "rpm", "storage": "default"}})
        r = s.send("repo", "PUT", f"/{s.rpms}/x.rpm", small_rpm("x", "1"), s.admin)
        assert r.status == 201, r
    name = s.name("part")
    s.expect(200, "PUT", f"/api/v1/components/{name}", {"visibility": visibility, "rpm": s.rpms})
    return name


def key(s, name, **more):
    r = s.expect(201, "POST", "/api/v1/keys", {"component": name, "label": "Acme Corp", **more})
    assert set(r.json()) == KEY
    return r.json()["id"]


def refused(r, code, **more):
    body = r.json()
    assert body["code"] == code and more.items() <= body.items(), body


@case("GET /health", "200 without credentials")
def _(s):
    assert s.expect(200, "GET", "/health", as_=None).body == b""


@case("POST /api/v1/keys", "201, 400")
def _(s):
    name = component(s)
    made = s.expect(201, "POST", "/api/v1/keys", {"component": name, "label": "Acme Corp"}).json()
    assert re.fullmatch("[0-9a-f]{64}", made["id"])
    assert re.fullmatch(r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\dZ", made["created_at"])
    assert {k: made[k] for k in KEY - {"id", "created_at"}} == {
        "component": name,
        "label": "Acme Corp",
        "active": True,
        "expires_at": None,
        "component_visibility": "private",
    }
    assert s.expect(201, "POST", "/api/v1/keys", {"component": name}).json()["label"] == ""
    refused(s.expect(400, "POST", "/api/v1/keys", {"component": "none"}), "INVALID_COMPONENT")
    for body in (
        b"{",
        {},
        {"component": 1},
        {"component": name, "expires_at": "soon"},
        {"component": name, "expires_at": "2001-01-01T00:00:00Z"},
        {"component": name, "label": "x" * 256},
    ):
        refused(s.expect(400, "POST", "/api/v1/keys", body), "INVALID_REQUEST")


@case("GET /api/v1/keys", "200: all, of a component, also revoked ones; 400")
def _(s):
    name, other = component(s), component(s)
    keys = [key(s, name), key(s, name), key(s, other)]
    s.expect(204, "DELETE", f"/api/v1/keys/{keys[0]}")
    assert set(keys) <= {k["id"] for k in s.expect(200, "GET", "/api/v1/keys").json()}
    found = {k["id"]: k["active"] for k in s.expect(200, "GET", f"/api/v1/keys?component={name}").json()}
    assert found == {keys[0]: False, keys[1]: True}
    assert s.expect(200, "GET", f"/api/v1/keys?component={component(s)}").json() == []
    refused(s.expect(400, "GET", "/api/v1/keys?component=none"), "INVALID_COMPONENT")
    first = s.expect(200, "GET", f"/api/v1/keys?size=1&component={name}")
    assert (first.headers["X-Total-Count"], len(first.json())) == ("2", 1)
    link = re.fullmatch('<(.*)>; rel="next"', first.headers["Link"])[1]
    rest = s.expect(200, "GET", "/api/v1/keys" + link)
    assert "Link" not in rest.headers and {k["id"] for k in first.json() + rest.json()} == set(found)


@case("GET /api/v1/keys/:id", "200, 404; the visibility is the current one")
def _(s):
    name = component(s)
    made = key(s, name, expires_at="2100-01-01T00:00:00Z")
    found = s.expect(200, "GET", f"/api/v1/keys/{made}").json()
    assert found["id"] == made and found["expires_at"] == "2100-01-01T00:00:00Z"
    s.expect(200, "PUT", f"/api/v1/components/{name}", {"visibility": "public"})
    assert s.expect(200, "GET", f"/api/v1/keys/{made}").json()["component_visibility"] == "public"
    s.expect(204, "DELETE", f"/api/v1/components/{name}")
    assert s.expect(200, "GET", f"/api/v1/keys/{made}").json()["component_visibility"] == "private"
    refused(s.expect(404, "GET", "/api/v1/keys/abc123"), "KEY_NOT_FOUND")


@case("DELETE /api/v1/keys/:id", "204, again 204, 404; the next request is refused")
def _(s):
    name = component(s)
    made = key(s, name)
    s.repo(200, f"/rpm/{name}/repodata/repomd.xml", basic("any", made))
    s.expect(204, "DELETE", f"/api/v1/keys/{made}")
    s.repo(401, f"/rpm/{name}/repodata/repomd.xml", basic("any", made))
    s.expect(204, "DELETE", f"/api/v1/keys/{made}")
    assert s.expect(200, "GET", f"/api/v1/keys/{made}").json()["active"] is False
    refused(s.expect(404, "DELETE", "/api/v1/keys/abc123"), "KEY_NOT_FOUND")


@case("GET /api/v1/keys/:id/check", "200, 400, 403, 404")
def _(s):
    name, other = component(s), component(s)
    made = key(s, name)
    s.expect(200, "GET", f"/api/v1/keys/{made}/check?path=/rpm/{name}/x")
    refused(
        s.expect(403, "GET", f"/api/v1/keys/{made}/check?path=/rpm/{other}/x"),
        "KEY_SCOPE_MISMATCH",
        component_requested=other,
        key_scope=name,
    )
    refused(s.expect(400, "GET", f"/api/v1/keys/{made}/check?path=/x"), "INVALID_REQUEST")
    refused(s.expect(404, "GET", "/api/v1/keys/abc123/check?path=/rpm/x"), "KEY_NOT_FOUND")


@case("GET /api/v1/components", "200")
def _(s):
    name = component(s)
    assert {"name": name, "visibility": "private", "rpm": s.rpms} in s.expect(
        200, "GET", "/api/v1/components"
    ).json()


@case("PUT /api/v1/components/:name", "200, 400")
def _(s):
    component(s)
    name = s.name("new")
    made = s.expect(200, "PUT", f"/api/v1/components/{name}", {}).json()
    assert made == {"name": name, "visibility": "private"}
    for body in ({"visibility": "secret"}, {"rpm": "none"}, {"deb": s.rpms}, {"x": 1}, {"oci": 1}):
        refused(s.expect(400, "PUT", f"/api/v1/components/{name}", body), "INVALID_REQUEST")
    refused(s.expect(400, "PUT", "/api/v1/components/A%20b", {}), "INVALID_REQUEST")


@case("DELETE /api/v1/components/:name", "204, 404; its keys open nothing")
def _(s):
    name = component(s)
    made = key(s, name)
    s.expect(204, "DELETE", f"/api/v1/components/{name}")
    s.repo(401, f"/rpm/{name}/repodata/repomd.xml", basic("any", made))
    refused(s.expect(404, "DELETE", f"/api/v1/components/{name}"), "COMPONENT_NOT_FOUND")


@case("DELETE /api/v1/components/:name", "its keys do not open the next component with that name")
def _(s):
    name = component(s)
    keys = [key(s, name) for _ in range(3)]
    s.expect(204, "DELETE", f"/api/v1/components/{name}")
    s.expect(200, "PUT", f"/api/v1/components/{name}", {"rpm": s.rpms})
    for made in keys:
        s.repo(401, f"/rpm/{name}/repodata/repomd.xml", basic("any", made))
    s.repo(200, f"/rpm/{name}/repodata/repomd.xml", basic("any", key(s, name)))


@case("GET /auth", "200, 401, 404, 405, without a body")
def _(s):
    name, other, public = component(s), component(s), component(s, "public")
    made = basic("any", key(s, name))

    def ask(status, path, as_=made, method="GET", header="X-Forwarded-Uri"):
        r = s.expect(status, "GET", "/auth", as_=as_, headers={header: path, "X-Forwarded-Method": method})
        assert r.body == b"" and (status != 401 or r.headers["WWW-Authenticate"].startswith("Basic")), r

    for path in (f"/rpm/{name}/x?a=1", f"/deb/{name}/dists/x", f"/oci/v2/lts-{name}/manifests/1"):
        ask(200, path)
        ask(200, path, header="X-Original-Uri")
        ask(401, path, None)
        ask(401, path, basic("any", "0" * 64))
        ask(405, path, method="PUT")
    for path in (
        "/",
        "/rpm",
        f"/rpm/{other}/x",
        f"/rpm/{name}/../{other}/x",
        f"/rpm/{name}/%2e%2e/{other}/x",
        f"/rpm/{name}%2f..%2f{other}/x",
        f"/rpm/{name}//x",
        f"/oci/v2/{name}/x",
    ):
        ask(401 if "oci" not in path else 404, path)
    ask(404, "/rpm/none/x")
    ask(401, "/rpm/none/x", None)
    for credentials in (None, made, basic("any", "wrong")):
        ask(200, f"/rpm/{public}/x", credentials)


@case("GET /rpm/", "a private component: 200, 401, 404, 405, without a body")
def _(s):
    name, other = component(s), component(s)
    path, made = f"/rpm/{name}/repodata/repomd.xml", key(s, name)
    assert b"<repomd" in s.repo(200, path, basic("any", made)).body
    s.repo(200, path, s.admin)
    for r in (
        s.repo(401, path),
        s.repo(401, path, s.nobody),
        s.repo(401, path, basic("any", key(s, other))),
        s.repo(401, path, basic("any", "0" * 64)),
        s.repo(404, "/rpm/none/x", basic("any", made)),
        s.repo(401, "/rpm/none/x"),
        s.repo(405, path, basic("any", made), "PUT"),
    ):
        assert r.body == b"", r


@case("GET /v2/token", "docker exchanges a key for a short token, which ends with the key")
def _(s):
    if not hasattr(s, "images"):
        s.images = "packyard-images"
        s.native("PUT", f"/repositories/{s.images}", {"repo": {"type": "docker", "storage": "default"}})
    name = s.name("part")
    s.expect(200, "PUT", f"/api/v1/components/{name}", {"oci": s.images})
    client = Client(s.target.choose().node)
    client.authorization = s.admin
    push_image(client, f"{s.images}/lts-{name}", "1.0")
    made = key(s, name)
    path = f"/v2/oci/lts-{name}/manifests/1.0"
    scope = re.search('scope="([^"]+)"', str(s.repo(401, path).headers.get_all("WWW-Authenticate")))[1]
    token = (
        "Bearer " + s.repo(200, f"/v2/token?service=pantera&scope={scope}", basic("x", made)).json()["token"]
    )
    s.repo(200, path, token)
    s.expect(204, "DELETE", f"/api/v1/keys/{made}")
    s.repo(401, path, token)


@case("GET /rpm/", "a public component: 200 whatever credentials there are")
def _(s):
    name = component(s, "public")
    for credentials in (None, s.nobody, basic("any", "0" * 64), basic("any", "wrong"), "Bearer x"):
        s.repo(200, f"/rpm/{name}/repodata/repomd.xml", credentials)


@case("GET /gpg/", "200 without credentials, 401, 404")
def _(s):
    name = component(s)
    assert b"BEGIN PGP PUBLIC KEY BLOCK" in s.repo(200, f"/gpg/{name}-rpm.asc").body
    s.repo(401, f"/gpg/{name}-deb.asc")
    s.repo(404, "/gpg/cosign.pub", s.admin)


@case("GET /api/v1/auth/me", "a key is no user: 403 on our own API")
def _(s):
    made = basic("any", key(s, component(s)))
    for path in ("/auth/me", "/users"):
        r = s.send("api", "GET", "/api/v1" + path, None, made)
        assert r.status == 403, r
