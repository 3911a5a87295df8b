# SPDX-License-Identifier: Apache-2.0
"""Authority only shrinks: credentials made from others (src/auth/tokens/derive.c), changes of accounts
(src/auth/account_change.c), and stored secrets whose address changes (storage/meta/secret.c)."""

import base64
import copy
import itertools
import json
import re
from urllib.parse import urlencode, urlsplit

import pytest

from pantera import PASSWORD, USER, Client, Node, free_port

OTHER = "Another-Passw0rd-2"
SECRET = "a-stored-secret-of-some-length"
CLOSED = f"127.0.0.1:{free_port()}"  # nothing listens at these two
ELSEWHERE = f"127.0.0.1:{free_port()}"
numbers = itertools.count()


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(
        str(tmp_path_factory.mktemp("authority")),
        config={"http_client": {"allow_upstreams": ["127.0.0.0/8"]}},
    )
    try:
        client = node.start().admin()
        for kind in ("conan", "docker", "file", "pakx"):
            client.must("PUT", f"/repositories/{kind}s", {"repo": {"type": kind, "storage": "default"}})
        client.put("/files/a", b"a")
        yield client
    finally:
        node.kill()


def bearer(client, token):
    return Client(client.node, token=token)


def dialect(client, method, path, value=None, headers=None):
    return client.request(client.node.api_port, method, path, value and json.dumps(value), headers)


def user(admin, permissions=None, roles=()):
    """A new user's name, and a client with that user's session."""
    name = f"user-{next(numbers)}"
    if permissions:
        admin.put_role(name, permissions)
    admin.put_user(name, roles=[*roles, name] if permissions else roles)
    return name, admin.login(name)


def api_token(client, **more):
    return client.must("POST", "/auth/token/generate", {"label": "test", **more})


def claims(token):
    return json.loads(base64.urlsafe_b64decode(token.split(".")[1] + "=="))


# --- credentials that are made from others ---


def conan_token(client):
    return client.get("/conans/v2/users/authenticate").body.decode()


def docker_token(client):
    return client.get("/v2/token?scope=repository:dockers/app:pull,push").json()["token"]


def by_conan(client):
    made = bearer(client, conan_token(client))
    return lambda: made.repo("GET", "/conans/v2/users/check_credentials").status


def by_conan_twice(client):
    return by_conan(bearer(client, conan_token(client)))


def by_docker(client):
    made = bearer(client, docker_token(client))
    return lambda: made.repo("GET", "/v2/").status


def by_signed_url(client):
    url = urlsplit(client.repo("POST", "/files/a?signed-url=GET").body.decode().strip())
    return lambda: Client(client.node).repo("GET", f"{url.path}?{url.query}").status


def by_download_token(client):
    path = "/repositories/files/artifact/download"
    token = client.must("POST", f"{path}-token?path=a")["token"]
    return lambda: Client(client.node).api("GET", f"{path}-direct?token={token}").status


def an_api_token(admin):
    made = api_token(admin)
    return made["token"], lambda: admin.must("DELETE", f"/auth/tokens/{made['id']}")


def a_pakx_token(admin):
    made = admin.repo("POST", "/pakxs/api/v1/tokens", b'{"label": "test"}').json()
    return made["key"], lambda: admin.must("DELETE", f"/auth/tokens/{made['id']}")


def a_session(admin):
    """Renewed once, so the token that is used and the refresh token that is revoked came separately."""
    first = Client(admin.node).must("POST", "/auth/token", {"name": USER, "pass": PASSWORD})
    second = Client(admin.node).must("POST", "/auth/refresh", {"refresh_token": first["refresh_token"]})
    assert second["token"] != first["token"]
    return first["token"], lambda: admin.must(
        "DELETE", f"/auth/sessions/{claims(second['refresh_token'])['jti']}"
    )


@pytest.mark.parametrize("exchange", [by_conan, by_conan_twice, by_docker, by_signed_url, by_download_token])
@pytest.mark.parametrize("parent", [an_api_token, a_pakx_token, a_session])
def test_a_credential_ends_with_its_parent(admin, parent, exchange):
    token, revoke = parent(admin)
    if (parent, exchange) == (a_pakx_token, by_download_token):
        assert bearer(admin, token).api("POST", "/repositories/files/artifact/download-token").status == 403
        return
    use = exchange(bearer(admin, token))
    assert use() == 200
    revoke()
    assert use() == 401
    assert admin.api("GET", "/auth/me").status == 200, "other sessions go on"


def test_a_renewed_access_token_ends_with_its_session(admin):
    anybody = Client(admin.node)
    first = anybody.must("POST", "/auth/token", {"name": USER, "pass": PASSWORD})
    second = anybody.must("POST", "/auth/refresh", {"refresh_token": first["refresh_token"]})
    assert bearer(admin, second["token"]).api("GET", "/auth/me").status == 200
    anybody.must("POST", "/auth/refresh", {"refresh_token": second["refresh_token"]})
    assert (
        anybody.api("POST", "/auth/refresh", {"refresh_token": first["refresh_token"]}).status == 401
    )  # stolen
    assert bearer(admin, second["token"]).api("GET", "/auth/me").status == 401


@pytest.mark.parametrize("exchange", [conan_token, docker_token])
def test_a_token_keeps_the_limits_and_the_expiry_of_its_parent(admin, exchange):
    assert claims(exchange(admin))["exp"] <= claims(admin.authorization)["exp"]
    limited = api_token(admin, repositories={"conans": ["read"], "dockers": ["read"]})["token"]
    made = bearer(admin, exchange(bearer(admin, limited)))
    assert made.api("GET", "/users").status == 403
    assert made.repo("GET", "/files/a").status in (401, 403, 404)
    assert made.repo("PUT", "/conans/v2/conans/z/1/_/_/revisions/aa/files/conanfile.py", b"x").status in (
        401,
        403,
    )
    assert made.repo("POST", "/v2/dockers/app/blobs/uploads/").status in (401, 403)


def device(admin, base):
    """Begins a device's sign-in at pakx, or without `base` at the management API."""
    if base:
        return Client(admin.node).repo("POST", f"{base}/api/v1/auth/device", b"{}").json()
    return Client(admin.node).must("POST", "/auth/devices", {"client": "test"})


def allow_at_pakx(client, code):
    return client.repo("POST", "/pakxs/device", urlencode({"user_code": code, "answer": "allow"}))


LASTING = {
    "api": lambda c: c.api("POST", "/auth/token/generate", {}),
    "denia": lambda c: dialect(c, "POST", "/denia/v1/api-tokens", {"name": "test"}),
    "pakx": lambda c: c.repo("POST", "/pakxs/api/v1/tokens", b'{"label": "test"}'),
    "device": lambda c: c.api("PUT", f"/auth/devices/{device(c, None)['user_code']}", {"allow": True}),
    "pakx device": lambda c: allow_at_pakx(c, device(c, "/pakxs")["user_code"]),
}


@pytest.mark.parametrize("make", LASTING)
def test_only_a_person_makes_lasting_credentials(admin, make):
    full = bearer(admin, api_token(admin)["token"])
    limited = bearer(admin, api_token(admin, repositories={"pakxs": ["read"], "conans": ["read"]})["token"])
    weak = [full, limited, *(bearer(admin, conan_token(client)) for client in (full, limited))]
    assert [LASTING[make](client).status for client in weak] == [403] * 4
    assert LASTING[make](admin).status in (200, 201, 204)


def test_a_device_gets_only_what_the_person_was_asked_about(admin):
    begun = device(admin, "/pakxs")
    page = admin.get(f"/pakxs/device?user_code={begun['user_code']}").body
    assert b"127.0.0.1" in page and b"all permissions" in page
    assert allow_at_pakx(admin, begun["user_code"]).status == 200
    secret = {"device_code": begun["device_code"]}
    assert Client(admin.node).api("POST", "/auth/device-token", secret).status == 404
    assert (
        Client(admin.node).repo("POST", "/pakxs/api/v1/auth/device/poll", json.dumps(secret)).json()["token"]
    )
    assert allow_at_pakx(admin, device(admin, None)["user_code"]).status == 404


# --- changes of accounts ---

PROVIDER = {"issuer": f"http://{CLOSED}", "allow-http": True, "client-id": "c", "client-secret": SECRET}
BODIES = {
    "PUT /users/{name}": [
        {"pass": OTHER},
        {"pass": PASSWORD},
        {"email": "x@example.org"},
        {"roles": []},
        {"must_change_password": True},
    ],
    "POST /users/{name}/password": [{"new_pass": OTHER}, {"old_pass": "a wrong guess", "new_pass": OTHER}],
    "PUT /users/{name}/identities/{provider}": [{"subject": "somebody"}],
}


@pytest.fixture(scope="module")
def provider(admin):
    config = {**PROVIDER, "callback-urls": ["https://console.example/"], "group-roles": {"bosses": "admin"}}
    return admin.must("POST", "/auth-providers", {"type": "oidc", "config": config})["id"]


@pytest.fixture(scope="module")
def clerk(admin):
    return user(admin, {"api_user_permissions": ["*"], "team": ["*"]})


@pytest.mark.usefixtures("provider")
def test_no_route_changes_a_user_who_has_more_rights(admin, clerk):
    target, session = user(admin, {"files": ["read"]})
    values = {"name": target, "provider": "oidc", "id": api_token(session)["id"]}
    routes = [
        (method.upper(), path.removeprefix("/api/v1"))
        for path, methods in admin.must("GET", "/openapi.json")["paths"].items()
        for method in methods
        if re.search(r"user.*\{name\}", path) and method in ("put", "post", "delete")
    ]
    assert len(routes) >= 10
    for method, path in routes:
        for body in BODIES.get(f"{method} {path}", [None]):
            r = clerk[1].api(method, path.format(**values), body)
            assert r.status == 403, (method, path, body, r)
    assert dialect(clerk[1], "DELETE", f"/denia/v1/users/{target}").status == 403
    assert "email" not in session.must("GET", "/auth/me")


def test_setting_a_password_needs_its_own_permission(admin, clerk):
    target, _ = user(admin)
    _, desk = user(admin, {"api_user_permissions": ["update"]})
    # The right guess gets the same answer as a wrong one.
    assert [desk.api("PUT", f"/users/{target}", {"pass": p}).status for p in (OTHER, PASSWORD)] == [403, 403]
    desk.must("PUT", f"/users/{target}", {"email": "desk@example.org"})
    clerk[1].must("PUT", f"/users/{target}", {"pass": OTHER})


@pytest.mark.usefixtures("provider")
def test_an_api_token_opens_no_other_way_into_its_account(admin):
    name, session = user(admin, roles=["admin"])
    session.must("PUT", f"/users/{name}", {"email": "own@example.org"})
    token = bearer(admin, api_token(session)["token"])
    for method, path, body in (
        ("PUT", f"/users/{name}", {"email": "thief@example.org"}),
        ("PUT", f"/users/{name}", {"pass": OTHER}),
        ("PUT", f"/users/{name}/identities/oidc", {"subject": "thief"}),
        ("POST", f"/users/{name}/password", {"old_pass": PASSWORD, "new_pass": OTHER, "session": True}),
        ("POST", "/auth/mfa/enrol", {"password": PASSWORD}),
        ("POST", "/auth/mfa/confirm", {"mfa_code": "000000"}),
    ):
        assert token.api(method, path, body).status == 403, (path, body)
    token.must("PUT", f"/users/{name}", {"email": "own@example.org", "roles": ["admin"]})


@pytest.mark.usefixtures("provider")
def test_linking_needs_the_roles_that_the_provider_gives(admin, clerk):
    """Otherwise the clerk links a boss to an account whose password he knows, and waits for the boss."""
    path = f"/users/{user(admin)[0]}/identities/oidc"
    assert clerk[1].api("PUT", path, {"subject": "boss"}).status == 403
    admin.must("PUT", path, {"subject": "boss"})


def test_a_provider_gives_no_role_that_its_maker_lacks(admin):
    admin.put_role("default/okta", {"files": ["read"]})
    _, manager = user(admin, {"api_admin_permissions": ["admin"]})
    config = {**PROVIDER, "callback-urls": ["https://console.example/"]}
    assert manager.api("POST", "/auth-providers", {"type": "okta", "config": config}).status == 403


def test_a_limited_token_changes_no_account(admin):
    name, session = user(admin, {"pakxs": ["read"]})
    other = api_token(session)
    limited = bearer(admin, api_token(session, repositories={"pakxs": ["read"]})["token"])
    assert limited.repo("POST", "/pakxs/api/v1/me/delete", json.dumps({"confirm": name})).status == 403
    assert limited.repo("DELETE", f"/pakxs/api/v1/tokens/{other['id']}").status == 403
    bearer(admin, other["token"]).must("GET", "/auth/me")


@pytest.fixture(scope="module")
def operator(admin):
    """An operator of the Denia project `team`."""
    name, session = user(admin)
    assert dialect(admin, "POST", "/denia/v1/projects", {"name": "team"}).status == 200
    assert (
        dialect(
            admin, "POST", "/denia/v1/projects/team/members", {"user_id": name, "role": "operator"}
        ).status
        == 201
    )
    return session


@pytest.mark.usefixtures("operator")
def test_the_level_in_a_project_is_a_right_too(clerk):
    name, session = clerk
    assert session.api("PUT", f"/users/{name}", {"roles": [name, "project/team/admin"]}).status == 403
    session.must("PUT", f"/users/{name}", {"roles": [name, "project/team/viewer"]})


def test_denia_sets_only_the_fields_of_its_users(admin):
    body = {
        "username": "from-denia",
        "password": PASSWORD,
        "email": "x@example.org",
        "must_change_password": True,
    }
    assert dialect(admin, "POST", "/denia/v1/users", body).status == 201
    assert admin.must("GET", "/users/from-denia") == {"type": "plain", "roles": [], "enabled": True}


def test_keys_open_nothing_that_their_maker_may_not_read(admin):
    _, manager = user(admin, {"api_admin_permissions": ["admin"]})
    api = "/packyard/api/v1"
    assert dialect(manager, "PUT", f"{api}/components/mine", {"oci": "dockers"}).status == 403
    assert dialect(admin, "PUT", f"{api}/components/sold", {"oci": "dockers"}).status == 200
    assert dialect(manager, "POST", f"{api}/keys", {"component": "sold"}).status == 403
    key = dialect(admin, "POST", f"{api}/keys", {"component": "sold"}).json()["id"]
    assert [k["id"] for k in dialect(admin, "GET", f"{api}/keys?component=sold").json()] == [key]
    assert [k["id"] for k in dialect(manager, "GET", f"{api}/keys?component=sold").json()] == [""]


def test_restoring_needs_the_right_to_delete(admin):
    admin.must(
        "PUT", "/repositories/kept", {"repo": {"type": "file", "storage": "default", "keep_deleted": "1d"}}
    )
    admin.put("/kept/a", b"a")
    admin.must("DELETE", "/repositories/kept/artifacts", {"path": "a"})
    for actions, status in ((["read", "write"], 403), (["read", "write", "delete"], 200)):
        assert (
            user(admin, {"kept": actions})[1].api("POST", "/repositories/kept/restore", {"path": "a"}).status
            == status
        )


# --- stored secrets ---


def remote(admin, _provider):
    path = "/repositories/proxy"
    remotes = [{"url": f"http://{CLOSED}", "username": "robot", "password": SECRET}]
    admin.must("PUT", path, {"repo": {"type": "docker-proxy", "storage": "default", "remotes": remotes}})
    return path, admin.must("GET", path), lambda config: config["repo"]["remotes"][0]


def storage(admin, _provider, base="/storages"):
    keys = {"type": "basic", "accessKeyId": "the-id-of-the-access-key", "secretAccessKey": SECRET}
    admin.must(
        "PUT",
        f"{base}/far",
        {"type": "s3", "bucket": "ours", "endpoint": f"http://{CLOSED}", "credentials": keys},
    )
    return (
        f"{base}/far",
        next(s["config"] for s in admin.must("GET", base) if s["name"] == "far"),
        lambda config: config,
    )


def own_storage(admin, provider):
    return storage(admin, provider, "/repositories/files/storages")


def sign_in_provider(admin, provider):
    shown = next(
        p["config"] for p in admin.must("GET", "/auth-providers")["providers"] if p["id"] == provider
    )
    return f"/auth-providers/{provider}/config", shown, lambda config: config


@pytest.mark.parametrize(
    ("kind", "harmless", "moves"),
    [
        (remote, {"priority": 3}, [{"url": f"http://{ELSEWHERE}"}, {"auth_host": "localhost"}]),
        (
            storage,
            {"region": "eu-west-1"},
            [{"endpoint": f"http://{ELSEWHERE}"}, {"bucket": "theirs"}],
        ),
        (own_storage, {"prefix": "p"}, [{"endpoint": f"http://{ELSEWHERE}"}]),
        (sign_in_provider, {"scope": "openid"}, [{"issuer": f"http://{ELSEWHERE}"}]),
    ],
)
def test_a_stored_secret_stays_with_its_address(admin, provider, kind, harmless, moves):
    path, shown, place = kind(admin, provider)
    assert SECRET not in json.dumps(shown)
    for change in moves:
        config = copy.deepcopy(shown)
        place(config).update(change)
        r = admin.api("PUT", path, config)
        assert r.status == 400 and b"again" in r.body, (change, r)
    place(shown).update(harmless)
    admin.must("PUT", path, shown)


def test_a_denia_operator_changes_only_endpoint_and_credentials(admin, operator):
    base, body = "/denia/v1/projects/team/registries", {"endpoint": CLOSED, "auth_kind": "basic"}
    assert (
        dialect(admin, "POST", base, {**body, "name": "hub", "username": "robot", "password": SECRET}).status
        == 201
    )
    config = admin.must("GET", "/repositories/team-hub")
    config["repo"].update(description="ours", cooldown={"duration": "7d"})
    config["repo"]["remotes"][0]["priority"] = 5
    config["repo"]["remotes"].append({"url": f"http://{CLOSED}/second", "token": SECRET})
    admin.must("PUT", "/repositories/team-hub", config)
    config = admin.must("GET", "/repositories/team-hub")

    assert dialect(operator, "PUT", f"{base}/team-hub", {**body, "endpoint": ELSEWHERE}).status == 400
    assert dialect(operator, "PUT", f"{base}/team-hub", body).status == 200
    assert admin.must("GET", "/repositories/team-hub") == config
    moved = {"endpoint": ELSEWHERE, "auth_kind": "token", "token": "short"}
    assert dialect(operator, "PUT", f"{base}/team-hub", moved).status == 200
    config["repo"]["remotes"][0] = {"url": f"http://{ELSEWHERE}", "token": "***", "priority": 5}
    assert admin.must("GET", "/repositories/team-hub") == config


# --- what a client says about itself ---


def test_a_key_opens_one_component_behind_any_proxy(admin):
    for name in ("basic", "premium"):
        assert (
            dialect(admin, "PUT", f"/packyard/api/v1/components/{name}", {"visibility": "private"}).status
            == 200
        )
    key = dialect(admin, "POST", "/packyard/api/v1/keys", {"component": "basic"}).json()["id"]

    def ask(headers):
        return dialect(Client(admin.node, "subscriber", key), "GET", "/packyard/auth", headers=headers).status

    for proxy, client in itertools.permutations(("X-Original", "X-Forwarded")):
        ours = {f"{proxy}-Uri": "/rpm/basic/x", f"{proxy}-Method": "GET"}
        assert ask(ours) == ask({**ours, f"{client}-Uri": "/rpm/basic/x"}) == 200
        assert ask({f"{proxy}-Uri": "/rpm/premium/x", f"{client}-Uri": "/rpm/basic/x"}) == 401
        assert ask({**ours, f"{proxy}-Method": "PUT", f"{client}-Method": "GET"}) == 401
        for uri in ("/rpm/premium/x#/../../basic/x", "/rpm/basic/..%5cpremium/x", "/rpm/basic/..;/premium/x"):
            assert ask({f"{proxy}-Uri": uri}) == 401, uri


def test_the_limit_of_threats_counts_tokens_not_spellings(admin):
    def left(authorization):
        r = dialect(Client(admin.node), "GET", "/panguard/api/iocs", headers={"Authorization": authorization})
        return int(r.headers["X-RateLimit-Remaining"])

    token = api_token(admin)["token"]
    assert min(left(f"Bearer {' ' * i}{token}") for i in range(20)) < 119
    assert min(left(f"Bearer invented-{i}") for i in range(20)) < 119
    assert left(f"Bearer {api_token(admin)['token']}") == 119
