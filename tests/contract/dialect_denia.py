# SPDX-License-Identifier: Apache-2.0
"""Denia: each route's answers, for success and every error."""

import re

from dialect import Dialect, basic
from oci import EMPTY, expect, push_blob, push_image, sha
from pantera import PASSWORD, USER, Client


def error(r):
    assert set(r.json()) == {"error"} and r.json()["error"], r


denia = Dialect(
    "denia",
    error,
    {
        "POST /v1/auth/login": "sessions last as long as Pantera's "
                               "[access tokens](../guide/clients.md#tokens). If "
                               "you have a second factor, use an API token",
        "GET /v1/me": "a user's ID is their name",
        "POST /v1/bootstrap": "requires `PANTERA_BOOTSTRAP_TOKEN`, which cannot be used for anything else",
        "POST /v1/users": "Pantera's [password rules](../reference/access.md#users-and-passwords) apply",
        "POST /v1/api-tokens": "the token expires unless the token policy allows permanent ones. You need a "
        "session to create it",
        "POST /v1/projects": "`shared_env` and `default_resource_limits` must be empty, so set them on each "
        "service. `limits.storage_bytes` sets a quota",
        "PUT /v1/projects/:project": "changes `description` and `limits`",
        "DELETE /v1/projects/:project": "also returns 409 while the project has registries, services, jobs "
        "or deploy keys",
        "POST /v1/projects/:project/registries": "project members pull the registry's images as "
        "`HOST/PROJECT-NAME/IMAGE`",
        "PUT /v1/projects/:project/registries/:registry": "if you change the endpoint, send the credentials "
        "again",
        "GET /v1/registry/repositories": "`size` is the size of the manifest",
        "GET /v1/registry/status": "covers only the projects that the caller can read",
        "POST /v1/registry/gc": "deletes blobs that are more than an hour old and that no manifest of their "
        "image refers to. `?min_age_secs=` changes that age",
        "GET /v1/oci/cache/status": "covers only the registries that the caller can read",
        "POST /v1/oci/cache/gc": "deletes content that was fetched more than 7 days ago, unless eviction "
        "would keep it. `?min_age_secs=` changes that age",
        "POST /v1/services": "names must be lowercase, and unknown fields are rejected. Scaling to zero and "
        "`public_port` are not supported. `run_as_user` is new",
        "GET /v1/services/:id/logs/stream": "new lines arrive within about a second, and the stream ends "
        "after an hour",
        "POST /v1/services/:id/uploads": "an unused upload expires after a day",
        "GET /v1/services/:id/uploads/:upload": "new: only the service's build can call it",
        "GET /v1/services/:id/metrics": "Kubernetes measures a rate, so `cpu_usage_usec_per_second` "
        "replaces `cpu_usage_usec`. The values are totals for all pods, and `replicas` is the number of pods",
        "GET /v1/services/:id/requests": "lists only requests that are still in the last 10,000 lines of "
        "Traefik's log. IDs in paths are not masked",
        "GET /v1/services/:id/console/replicas": "disabled unless `meta.hosting.console` is set. A "
        "replica's index can change when pods are replaced",
        "GET /v1/services/:id/console/ws": "the session ends if the user loses their role or their token "
        "stops working. Errors are also shown in the terminal",
        "GET /v1/services/:id/deployments": "lists the last 20 deployments",
        "POST /v1/deployments": "the project must be able to pull the image. A newer deployment cancels an "
        "unfinished one",
        "GET /v1/deployments/:id": "`artifact` has only `image` and `digest`. If the deployment failed, "
        "`error` says why",
        "POST /v1/jobs": "the source must be an image. Schedules have no seconds field, and there is no "
        "`next_run_at`",
        "GET /v1/jobs/:id/runs": "lists the last 10 successful runs and the last 10 failed ones",
        "GET /v1/jobs/:id/runs/:run/logs": "new: the last 200 lines of a run",
        "POST /v1/projects/:project/credentials/git": "send the key itself in `private_key`, and optionally "
        "`known_hosts`",
        "DELETE /v1/projects/:project/credentials/git": "select the key with `?name=` or `?secret_ref=`",
    },
)
case = denia.case


def user(s):
    name = s.name("denia")
    s.native("PUT", f"/users/{name}", {"pass": PASSWORD})
    return name


def login(s, name=USER):
    r = s.expect(200, "POST", "/v1/auth/login", {"username": name, "password": PASSWORD}, as_=None).json()
    assert set(r) == {"token", "expires_at"}
    return "Bearer " + r["token"]


def project(s):
    name = s.name("project")
    made = s.expect(
        200, "POST", "/v1/projects", {"name": name, "description": "Images", "shared_env": []}
    ).json()
    assert made == {
        "id": name,
        "name": name,
        "description": "Images",
        "shared_env": [],
        "default_resource_limits": None,
        "limits": {"storage_bytes": None},
        "created_at": made["created_at"],
    }
    return name


def member(s, of, role):
    """The credentials of a new member."""
    name = user(s)
    r = s.expect(201, "POST", f"/v1/projects/{of}/members", {"user_id": name, "role": role})
    assert r.json() == {"user_id": name, "project_id": of, "role": role}
    return basic(name, PASSWORD)


def docker(s, credentials=None):
    client = Client(s.target.choose().node)
    client.authorization = credentials or s.admin
    return client


@case("GET /healthz", "200 without credentials")
def _(s):
    assert s.expect(200, "GET", "/healthz", as_=None).json() == {"status": "ok"}


@case("POST /v1/auth/login", "200, 400, 401")
def _(s):
    s.expect(200, "GET", "/v1/me", as_=login(s))
    s.error(400, "POST", "/v1/auth/login", {"username": USER}, as_=None)
    s.error(400, "POST", "/v1/auth/login", {"username": USER, "password": PASSWORD})
    s.error(401, "POST", "/v1/auth/login", {"username": USER, "password": "wrong"}, as_=None)


@case("GET /v1/me", "200 for an administrator and for members")
def _(s):
    name, of = user(s), project(s)
    s.expect(201, "POST", f"/v1/projects/{of}/members", {"user_id": name, "role": "operator"})
    own = [{"user_id": name, "project_id": of, "role": "operator"}]
    for who, power, memberships in ((USER, True, []), (name, False, own)):
        me = s.expect(200, "GET", "/v1/me", as_=login(s, who)).json()
        assert set(me["principal"]["user"]) == {"id", "username", "created_at"}
        assert (me["principal"]["kind"], me["principal"]["user"]["username"]) == ("user", who)
        assert (me["is_super_admin"], me["admin_initialized"], me["memberships"]) == (
            power,
            True,
            memberships,
        )


@case("POST /v1/bootstrap", "401, 403: the administrator exists (201 and 409: test_dialect_denia.py)")
def _(s):
    s.error(401, "POST", "/v1/bootstrap", {"username": "x", "password": PASSWORD}, as_=None)
    s.error(403, "POST", "/v1/bootstrap", {"username": "x", "password": PASSWORD})


@case("GET /v1/node", "200")
def _(s):
    node = s.expect(200, "GET", "/v1/node").json()
    assert node["memory_total_bytes"] > node["memory_available_bytes"] > 0
    assert node["disk_total_bytes"] > node["disk_available_bytes"] and node["cpu"]["user_jiffies"] > 0
    assert {"load_1m", "load_5m", "load_15m", "recorded_at", "control_domain"} <= set(node)


@case("GET /v1/users", "200: all, in pages")
def _(s):
    names = {user(s), USER}
    assert names <= {u["username"] for u in s.expect(200, "GET", "/v1/users").json()}
    r = s.expect(200, "GET", "/v1/users?size=1")
    assert len(r.json()) == 1 and int(r.headers["X-Total-Count"]) > 1 and "page=1" in r.headers["Link"]


@case("POST /v1/users", "201, 400, 409")
def _(s):
    for power in (False, True):
        name = s.name("made")
        body = {"username": name, "password": PASSWORD, "is_super_admin": power}
        assert s.expect(201, "POST", "/v1/users", body).json() == {"created": True}
        assert s.expect(200, "GET", "/v1/me", as_=login(s, name)).json()["is_super_admin"] is power
        s.error(409, "POST", "/v1/users", body)
    for body in (
        {},
        {"username": s.name("made"), "password": "short"},
        {"username": 1, "password": PASSWORD},
    ):
        s.error(400, "POST", "/v1/users", body)


@case("DELETE /v1/users/:user", "200, 404, 409 for the last administrator")
def _(s):
    name = user(s)
    session = login(s, name)
    assert s.expect(200, "DELETE", f"/v1/users/{name}").json() == {"deleted": True}
    s.error(401, "GET", "/v1/me", as_=session)
    s.error(404, "DELETE", f"/v1/users/{name}")


@case(
    "GET /v1/api-tokens",
    "POST /v1/api-tokens",
    "DELETE /v1/api-tokens/:id",
    "one's own; an API token can't make another; a revoked one ends",
)
def _(s):
    name = user(s)
    session = login(s, name)
    made = s.expect(201, "POST", "/v1/api-tokens", {"name": "ci"}, as_=session).json()
    assert set(made) == {"id", "name", "token"} and made["name"] == "ci"
    token = "Bearer " + made["token"]
    (listed,) = s.expect(200, "GET", "/v1/api-tokens", as_=token).json()
    assert (listed["id"], listed["user_id"], listed["name"]) == (made["id"], name, "ci")
    for body in ({}, {"name": ""}, {"name": 1}, b"["):
        s.error(400, "POST", "/v1/api-tokens", body, as_=session)
    s.error(403, "POST", "/v1/api-tokens", {"name": "more"}, as_=token)
    s.error(404, "DELETE", f"/v1/api-tokens/{made['id']}")  # the administrator has no such token
    assert s.expect(200, "DELETE", f"/v1/api-tokens/{made['id']}", as_=session).json() == {"revoked": True}
    s.error(401, "GET", "/v1/me", as_=token)
    s.error(404, "DELETE", f"/v1/api-tokens/{made['id']}", as_=session)


# --- projects ---


@case("GET /v1/projects", "POST /v1/projects", "200: one's own; 400, 409")
def _(s):
    one, other = project(s), project(s)
    assert {one, other} <= {p["name"] for p in s.expect(200, "GET", "/v1/projects").json()}
    assert [p["id"] for p in s.expect(200, "GET", "/v1/projects", as_=member(s, one, "viewer")).json()] == [
        one
    ]
    assert s.expect(200, "GET", "/v1/projects", as_=s.nobody).json() == []
    s.error(409, "POST", "/v1/projects", {"name": one})
    for body in (
        {},
        {"name": "A b"},
        {"name": s.name("p"), "shared_env": [["A", "b"]]},
        {"name": s.name("p"), "default_resource_limits": {"cpu_millis": 1}},
        {"name": s.name("p"), "limits": {"storage_bytes": "many"}},
    ):
        s.error(400, "POST", "/v1/projects", body)


@case("GET /v1/projects/:project", "PUT /v1/projects/:project", "200, 400, 403, 404")
def _(s):
    name = project(s)
    viewer, admin = member(s, name, "viewer"), member(s, name, "admin")
    assert s.expect(200, "GET", f"/v1/projects/{name}", as_=viewer).json()["description"] == "Images"
    for who in (s.nobody, member(s, project(s), "admin")):
        s.error(404, "GET", f"/v1/projects/{name}", as_=who)
    s.error(403, "PUT", f"/v1/projects/{name}", {"description": "x"}, as_=viewer)
    new = {"description": "More", "limits": {"storage_bytes": 1000}}
    changed = s.expect(200, "PUT", f"/v1/projects/{name}", new, as_=admin).json()
    assert new.items() <= changed.items()
    assert s.expect(200, "GET", f"/v1/projects/{name}", as_=viewer).json() == changed
    s.error(400, "PUT", f"/v1/projects/{name}", {"name": "other"}, as_=admin)
    s.error(400, "PUT", f"/v1/projects/{name}", {"description": 1}, as_=admin)


@case("DELETE /v1/projects/:project", "200, 403, 404, 409 if it is not empty")
def _(s):
    name = project(s)
    s.error(403, "DELETE", f"/v1/projects/{name}", as_=member(s, name, "operator"))
    client = docker(s)
    push_image(client, f"{name}/app", "1.0")
    s.error(409, "DELETE", f"/v1/projects/{name}")
    other = project(s)
    admin = member(s, other, "admin")
    assert s.expect(200, "DELETE", f"/v1/projects/{other}", as_=admin).json() == {"deleted": True}
    s.error(404, "DELETE", f"/v1/projects/{other}")
    s.expect(200, "POST", "/v1/projects", {"name": other})
    s.error(404, "GET", f"/v1/projects/{other}", as_=admin)  # who was a member of its namesake


@case(
    "GET /v1/projects/:project/members",
    "POST /v1/projects/:project/members",
    "DELETE /v1/projects/:project/members/:user",
    "an upsert; 400, 403, 404, 409 for the last admin",
)
def _(s):
    name, who = project(s), user(s)
    path = f"/v1/projects/{name}/members"
    admin = member(s, name, "admin")
    for role in ("viewer", "operator"):
        s.expect(201, "POST", path, {"user_id": who, "role": role}, as_=admin)
    listed = s.expect(200, "GET", path, as_=basic(who, PASSWORD)).json()
    assert {"user_id": who, "project_id": name, "role": "operator"} in listed and len(listed) == 2
    s.error(403, "POST", path, {"user_id": who, "role": "admin"}, as_=basic(who, PASSWORD))
    s.error(404, "POST", path, {"user_id": "nobody-there", "role": "admin"}, as_=admin)
    for body in ({}, {"user_id": who, "role": "boss"}, {"user_id": 1, "role": "admin"}):
        s.error(400, "POST", path, body, as_=admin)
    last = next(m["user_id"] for m in listed if m["role"] == "admin")
    s.error(409, "DELETE", f"{path}/{last}", as_=admin)
    s.error(409, "POST", path, {"user_id": last, "role": "viewer"}, as_=admin)
    assert s.expect(200, "DELETE", f"{path}/{who}", as_=admin).json() == {"removed": True}
    s.error(404, "DELETE", f"{path}/{who}", as_=admin)
    s.error(404, "GET", path, as_=basic(who, PASSWORD))


@case("GET /v2/", "PUT /v2/", "the project is the first segment; viewers pull, operators push and delete")
def _(s):
    name = project(s)
    viewer, operator = (docker(s, member(s, name, role)) for role in ("viewer", "operator"))
    push_image(operator, f"{name}/app", "1.0")
    expect(viewer, "GET", f"/v2/{name}/app/manifests/1.0", 200)
    expect(viewer, "DELETE", f"/v2/{name}/app/manifests/1.0", 403)
    expect(viewer, "POST", f"/v2/{name}/app/blobs/uploads/", 403)
    expect(docker(s, s.nobody), "GET", f"/v2/{name}/app/manifests/1.0", 404)
    expect(operator, "DELETE", f"/v2/{name}/app/manifests/1.0", 202)


# --- external registries ---


@case(
    "GET /v1/projects/:project/registries",
    "POST /v1/projects/:project/registries",
    "GET /v1/projects/:project/registries/:registry",
    "PUT /v1/projects/:project/registries/:registry",
    "DELETE /v1/projects/:project/registries/:registry",
    "no answer has a secret; 400, 403, 404, 409",
)
def _(s):
    name = project(s)
    path = f"/v1/projects/{name}/registries"
    viewer, operator = member(s, name, "viewer"), member(s, name, "operator")
    kinds = {
        "anonymous": {},
        "Basic": {"username": "u", "password": "hidden-1"},
        "token": {"token": "hidden-2"},
        "ecr_token": {"token": "hidden-3"},
        "gar_token": {"token": "hidden-4"},
    }
    for kind, credentials in kinds.items():
        body = {"name": kind.lower(), "endpoint": "registry.example:5000", "auth_kind": kind, **credentials}
        s.error(403, "POST", path, body, as_=viewer)
        made = s.expect(201, "POST", path, body, as_=operator)
        assert made.json() == {
            "id": f"{name}-{kind.lower()}",
            "project_id": name,
            "name": kind.lower(),
            "endpoint": "registry.example:5000",
            "auth_kind": kind.lower(),
            "credential_ref": made.json()["credential_ref"],
        }
        assert bool(made.json()["credential_ref"]) == bool(credentials)
        s.error(409, "POST", path, body, as_=operator)
        one = f"{path}/{made.json()['id']}"
        assert s.expect(200, "GET", one, as_=viewer).json() == made.json()
        change = {"endpoint": "new.example", "auth_kind": kind}
        if credentials:
            s.error(400, "PUT", one, change, as_=operator)
        moved = s.expect(200, "PUT", one, {**change, **credentials}, as_=operator)
        assert moved.json() == {**made.json(), "endpoint": "new.example"}
        assert s.expect(200, "PUT", one, change, as_=operator).json() == moved.json()  # they stay
        all_of_them = s.expect(200, "GET", path, as_=viewer)
        assert moved.json() in all_of_them.json()
        for r in (made, moved, all_of_them):
            assert b"hidden" not in r.body
    for body in (
        {"endpoint": "https://x.example/"},
        {"endpoint": "a b"},
        {"auth_kind": "magic"},
        {"auth_kind": "basic", "username": "u"},
        {"auth_kind": "anonymous", "token": "x"},
    ):
        s.error(400, "POST", path, {"name": "bad", "endpoint": "x.example", "auth_kind": "anonymous", **body})
    s.error(409, "DELETE", f"/v1/projects/{name}")
    s.error(403, "DELETE", one, as_=viewer)
    assert s.expect(200, "DELETE", one, as_=operator).json() == {"deleted": True}
    s.error(404, "GET", one, as_=viewer)
    s.error(404, "PUT", f"{path}/{name}", {"endpoint": "x.example", "auth_kind": "anonymous"})


# --- images ---


@case("GET /v1/registry/repositories", "200: images with their tags")
def _(s):
    name = project(s)
    client = docker(s)
    digests = {tag: sha(push_image(client, f"{name}/team/app", tag, tag.encode())) for tag in ("1.0", "2.0")}
    viewer = member(s, name, "viewer")
    (image,) = s.expect(200, "GET", "/v1/registry/repositories", as_=viewer).json()
    assert {t["tag"]: t["digest"] for t in image.pop("tags")} == digests
    assert image == {
        "project_id": name,
        "project_name": name,
        "service_id": "team/app",
        "service_name": "team/app",
        "repository": f"{name}/team/app",
    }


@case("GET /v1/registry/status", "POST /v1/registry/gc", "200; only blobs that no manifest names are deleted")
def _(s):
    name = project(s)
    client, viewer = docker(s), member(s, name, "viewer")
    push_image(client, f"{name}/app", "1.0", b"kept")
    lost = push_blob(client, f"{name}/app", b"x" * 1000)
    status = s.expect(200, "GET", "/v1/registry/status", as_=viewer).json()
    assert (status["repositories"], status["blobs"] > 3, status["total_bytes"] > 1000) == (1, True, True)
    assert s.expect(200, "POST", "/v1/registry/gc").json()["deleted_blobs"] == 0  # all are too young
    done = s.expect(200, "POST", "/v1/registry/gc?min_age_secs=0").json()
    assert done["deleted_blobs"] >= 1 and done["deleted_bytes"] >= 1000 and done["scanned_blobs"] > 3
    assert done["last_gc_deleted_bytes"] == done["deleted_bytes"] and done["last_gc_at"]
    expect(client, "HEAD", f"/v2/{name}/app/blobs/{lost['digest']}", 404)
    for blob in (b"kept", EMPTY):
        expect(client, "HEAD", f"/v2/{name}/app/blobs/{sha(blob)}", 200)


@case("GET /v1/oci/cache/status", "POST /v1/oci/cache/gc", "200 (with an upstream: test_dialect_denia.py)")
def _(s):
    status = s.expect(200, "GET", "/v1/oci/cache/status").json()
    assert set(status) == {
        "entries",
        "total_bytes",
        "oldest_entry_age_secs",
        "last_gc_at",
        "last_gc_deleted_bytes",
        "last_gc_deleted_entries",
    }
    done = s.expect(200, "POST", "/v1/oci/cache/gc").json()
    assert (done["scanned_entries"], done["deleted_entries"], done["deleted_bytes"]) == (0, 0, 0)


# tests/integration/hosting has these routes with a Kubernetes.
HOSTING_ROW = re.compile(r'^ROUTE\((\w+),\s*"([^"]+)", \w+, hosting_(?!projects)', re.M)
HOSTING = [f"{method} {path}" for method, path in HOSTING_ROW.findall(denia.routes())]


@case(*HOSTING, "501 with the way to enable it")
def _(s):
    for route in HOSTING:
        assert "meta.hosting.projects" in s.error(501, *route.split()).json()["error"]
