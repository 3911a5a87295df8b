# SPDX-License-Identifier: Apache-2.0
"""Rights and sessions when their surroundings change: a repository gets another name, a sign-in provider is
switched off, or an identity is unlinked. Also what a limited token tells its user."""

import itertools

import pytest

import oidc
from pantera import Client, Node

numbers = itertools.count()


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("changes")))
    try:
        client = node.start().admin()
        for kind in ("docker", "file", "npm"):
            client.must("PUT", f"/repositories/{kind}s", {"repo": {"type": kind, "storage": "default"}})
        client.put("/files/a", b"a")
        yield client
    finally:
        node.kill()


def bearer(client, token):
    return Client(client.node, token=token)


def api_token(client, **more):
    return bearer(client, client.must("POST", "/auth/token/generate", {"label": "test", **more})["token"])


# --- renaming ---


def test_only_a_writer_puts_a_repository_in_the_place_of_another(admin):
    rights = {"api_repository_permissions": ["move"], "*": ["read"], "own": ["write"]}
    admin.put_role("mover", rights)
    admin.put_user("mover", roles=["mover"])
    mover = admin.login("mover")
    for name in ("prod", "own", "deleted"):
        admin.put_repo(name)
    admin.must("DELETE", "/repositories/deleted")
    for old, new, status in [("own", "prod", 409), ("prod", "away", 200), ("own", "prod", 403),
                             ("own", "deleted", 403), ("own", "detour", 200), ("detour", "prod", 403)]:
        assert mover.api("PUT", f"/repositories/{old}/move", {"new_name": new}).status == status, (old, new)
    admin.put_role("mover", rights | {"*": ["read", "write"]})
    mover.must("PUT", "/repositories/detour/move", {"new_name": "prod"})


@pytest.mark.parametrize(
    "on_old, on_new, on_images, status",
    [
        (["read"], ["read", "write"], [], 403),
        (["read", "write"], ["delete"], [], 403),
        (["read"], ["read"], ["push"], 403),
        (["read"], ["read"], ["pull"], 200),
        (["read", "write"], ["read"], ["push", "overwrite"], 200),
        (["*"], ["*"], [], 200),
        (["write"], ["*"], [], 404),
    ],
)
def test_a_new_name_gives_its_chooser_no_right(admin, on_old, on_new, on_images, status):
    user, old, new = (f"{word}-{next(numbers)}" for word in ("user", "old", "new"))
    admin.put_repo(old)
    permissions = {
        "api_repository_permissions": ["move"],
        "adapter_basic_permissions": {old: on_old, new: on_new},
        "docker_repository_permissions": {new: {"app": on_images}} if on_images else {},
    }
    admin.put_role(user, permissions)
    admin.put_user(user, roles=[user])
    answer = admin.login(user).api("PUT", f"/repositories/{old}/move", {"new_name": new})
    assert answer.status == status, answer
    assert admin.api("GET", f"/repositories/{old}").status == (404 if status == 200 else 200)


# --- limited tokens ---


def test_a_limited_token_names_its_user_to_npm(admin):
    answer = api_token(admin, repositories={"npms": ["read"]}).get("/npms/-/whoami")
    assert answer.json() == {"username": "admin"}


def test_a_refused_push_blames_the_token(admin):
    answer = api_token(admin, repositories={"dockers": ["read"]}).repo("POST", "/v2/dockers/a/blobs/uploads/")
    assert answer.status == 403 and b"this token does not allow 'push'" in answer.body, answer


def test_a_limit_has_no_wildcard(admin):
    answer = admin.api("POST", "/auth/token/generate", {"repositories": {"*": ["read"]}})
    assert answer.status == 400 and b"list each repository" in answer.body, answer


# --- sign-in providers ---


@pytest.fixture(scope="module")
def provider():
    running = oidc.Provider()
    yield running
    running.close()


@pytest.fixture
def provider_path(admin, provider):
    config = provider.config(
        **{
            "issuer": provider.issuer + "/realms/test",
            "password-login": True,
            "default-role": "reader",
            "group-roles": {"builders": "developer"},
        }
    )
    yield f"/auth-providers/{admin.must('POST', '/auth-providers', {'type': 'oidc', 'config': config})['id']}"
    for row in admin.must("GET", "/auth-providers")["providers"]:
        if row["type"] != "local":
            admin.must("DELETE", f"/auth-providers/{row['id']}")


def sign_in(admin, name):
    return Client(admin.node).must("POST", "/auth/token", {"name": name, "pass": "right"})


def by_browser(admin, kind, name):
    nobody = Client(admin.node)
    start = nobody.must("GET", f"/auth/providers/{kind}/redirect?callback_url={oidc.CALLBACK}")
    back = oidc.consent(start["url"], name)
    body = {"provider": kind, "callback_url": oidc.CALLBACK, "code": back["code"], "state": back["state"]}
    return bearer(admin, nobody.must("POST", "/auth/callback", body)["token"])


@pytest.mark.parametrize("change", ["disable", "delete", "unlink"])
def test_a_session_ends_with_its_provider(admin, provider_path, change):
    name, nobody = f"realm-user{next(numbers)}", Client(admin.node)
    tokens = sign_in(admin, name)
    session = bearer(admin, tokens["token"])
    lasting = api_token(session)
    docker = bearer(admin, session.get("/v2/token").json()["token"])
    url = session.repo("POST", "/files/a?signed-url=GET").body.decode().strip()
    uses = [(session, "/files/a"), (docker, "/v2/"), (nobody, url[url.index("/files/") :])]
    assert [client.repo("GET", path).status for client, path in uses] == [200] * 3
    if change == "disable":
        admin.must("PUT", provider_path + "/toggle", {"enabled": False})
    else:
        admin.must("DELETE", provider_path if change == "delete" else f"/users/{name}/identities/oidc")
    assert [client.repo("GET", path).status for client, path in uses] == [401] * 3
    assert nobody.api("POST", "/auth/refresh", {"refresh_token": tokens["refresh_token"]}).status == 401
    lasting.get("/files/a")


def test_a_user_who_moved_to_another_provider_signs_a_device_in(admin, provider, provider_path):
    name, nobody = f"realm-user{next(numbers)}", Client(admin.node)
    sign_in(admin, name)
    admin.must("DELETE", provider_path)
    admin.must("POST", "/auth-providers", {"type": "okta", "config": provider.config()})
    admin.must("PUT", f"/users/{name}/identities/okta", {"subject": f"id-of-{name}"})
    browser = by_browser(admin, "okta", name)
    codes = nobody.must("POST", "/auth/devices", {"client": "test"})
    browser.must("PUT", f"/auth/devices/{codes['user_code']}", {"allow": True})
    tokens = nobody.must("POST", "/auth/device-token", {"device_code": codes["device_code"]})
    assert bearer(admin, tokens["token"]).must("GET", "/auth/me")["context"] == "okta"
    nobody.must("POST", "/auth/refresh", {"refresh_token": tokens["refresh_token"]})


def test_a_provider_of_another_type_continues_with_the_same_issuer(admin, provider, provider_path):
    name = f"realm-user{next(numbers)}"
    sign_in(admin, name)
    admin.must("DELETE", provider_path)
    admin.must("POST", "/auth-providers", {"type": "keycloak", "config": provider.keycloak()})
    assert by_browser(admin, "keycloak", name).must("GET", "/auth/me")["name"] == name


def me_with(admin, provider, claims):
    provider.forge(claims=claims)
    return bearer(admin, sign_in(admin, f"realm-user{next(numbers)}")["token"]).must("GET", "/auth/me")


@pytest.mark.usefixtures("provider_path")
@pytest.mark.parametrize("value, role", [({"1": "corp.example"}, "developer"), (False, "reader")])
def test_groups_as_members_of_an_object(admin, provider, value, role):
    assert me_with(admin, provider, {"groups": {"builders": value}})["roles"] == [role]


@pytest.mark.usefixtures("provider_path")
@pytest.mark.parametrize("verified", [0, 1])
def test_email_verified_as_a_number(admin, provider, verified):
    assert ("email" in me_with(admin, provider, {"email_verified": verified})) == bool(verified)
