# SPDX-License-Identifier: Apache-2.0
"""A token from a package client's login works for packages, and never for the management API."""

import json
import re
from urllib.parse import urlencode

import pytest

from command_line import admin_cli
from pantera import PASSWORD, USER, Client
from route_fixture import ROUTES, server
from route_tables import formats_that_call

__all__ = ["server"]

CREDENTIALS = {"name": USER, "password": PASSWORD}


def npm_login(node):
    path = f"/open-npm/-/user/org.couchdb.user:{USER}"
    return Client(node).repo("PUT", path, json.dumps(CREDENTIALS)).json()["token"]


def npm_token_create(node):
    client = Client(node, token=npm_login(node))
    return client.repo("POST", "/open-npm/-/npm/v1/tokens", json.dumps(CREDENTIALS)).json()["token"]


def conan_login(client):
    return client.get("/open-conan/v2/users/authenticate").body.decode()


def pakx_login(node):
    begun = Client(node).repo("POST", "/open-pakx/api/v1/auth/device", b"{}").json()
    node.admin().repo(
        "POST", "/open-pakx/device", urlencode({"user_code": begun["user_code"], "answer": "allow"})
    )
    secret = json.dumps({"device_code": begun["device_code"]})
    return Client(node).repo("POST", "/open-pakx/api/v1/auth/device/poll", secret).json()["token"]


def api_token(node, **fields):
    return node.admin().must("POST", "/auth/token/generate", fields)["token"]


def replaced_npm_token(node):
    npm_login(node)
    return api_token(node, replaces=node.admin().must("GET", "/auth/tokens")["tokens"][0]["id"])


LOGINS = {
    "npm login": npm_login,
    "npm token create": npm_token_create,
    "npm login, replaced": replaced_npm_token,
    "gem signin": lambda node: node.client().get("/open-gem/api/v1/api_key").body.decode().strip(),
    "pakx login": pakx_login,
    "pakx token": lambda node: (
        node.admin().repo("POST", "/open-pakx/api/v1/tokens", b'{"label": "a"}').json()["key"]
    ),
    "conan with a password": lambda node: conan_login(node.client()),
    "conan with a session": lambda node: conan_login(node.admin()),
    "conan with an API token": lambda node: conan_login(Client(node, token=api_token(node))),
    "conan with npm's token": lambda node: conan_login(Client(node, token=npm_login(node))),
    "docker login": lambda node: (
        node.client().get("/v2/token?scope=repository:open-docker/a:pull").json()["token"]
    ),
}
# These describe the token and its downloads, or need a token for one build.
OPEN_TO_ANY_TOKEN = ("auth_me_get", "explain_get", "locks_check_post", "hosting_uploads_get")


@pytest.fixture(name="tokens", scope="module")
def _tokens(server):
    for kind in ("npm", "gem", "pakx", "conan"):
        server.repository(f"open-{kind}")
    return {name: login(server.node) for name, login in LOGINS.items()}


def test_every_format_that_makes_tokens_has_a_login_here():
    """Trusted publishing makes tokens that are limited to repositories: sso/test_trusted_publishing.py."""
    makers = formats_that_call("auth_issue|account_(sign_in|token|token_make|secret)")
    assert makers == {name.split()[0] for name in LOGINS}


def status_of(caller, route):
    """The guard comes before everything else, so the request needs no body and no real names."""
    return caller.api(route.method, re.sub(r"[:*]\w+", "1", route.pattern)).status


def test_no_route_of_the_management_port_accepts_them(server, tokens):
    routes = [route for route in ROUTES if not route.is_on_repository_port]
    guarded = [
        route
        for route in routes
        if route.handler not in OPEN_TO_ANY_TOKEN and status_of(server.get("nobody"), route) == 401
    ]
    assert {route.table for route in guarded} == {route.table for route in routes}
    accepted = [
        f"{login}: {route}: {status}"
        for route in guarded
        for login, token in tokens.items()
        if (status := status_of(server.caller(login, token=token), route)) not in (401, 403)
    ]
    assert not accepted
    assert all(
        Client(server.node, token=token).repo("GET", "/v2/").status == 200 for token in tokens.values()
    )


@pytest.mark.parametrize("login", [name for name in LOGINS if name != "docker login"])
def test_they_work_for_packages_but_make_no_lasting_token(server, tokens, login):
    client = Client(server.node, token=LOGINS[login](server.node))
    client.put("/open-file/by-token", b"x")
    assert client.get("/open-file/by-token").body == b"x"
    assert client.repo("DELETE", "/open-file/by-token").status == 204
    assert client.get("/open-npm/-/whoami").json() == {"username": USER}
    client.get("/open-npm/-/npm/v1/tokens")
    assert client.repo("POST", "/open-pakx/api/v1/tokens", b'{"label": "a"}').status == 403
    assert b"only works for packages" in client.api("GET", "/users").body


def test_only_those_of_pakx_can_ask_pakx_to_delete_the_account(server, tokens):
    """The request lacks its confirmation, so a caller who is allowed to send it gets 400."""
    for login, status in (("npm login", 403), ("conan with a password", 403), ("pakx login", 400)):
        response = Client(server.node, token=tokens[login]).repo("POST", "/open-pakx/api/v1/me/delete", b"{}")
        assert response.status == status, (login, response)


def test_three_nodes_agree_and_lists_show_the_limit(cluster):
    first = cluster.nodes[0]
    first.admin().must("PUT", "/repositories/open-npm", {"repo": {"type": "npm", "storage": "default"}})
    token = npm_login(first)
    for node in cluster.nodes:
        client = Client(node, token=token)
        assert client.api("PUT", "/users/second", {"pass": PASSWORD, "roles": ["admin"]}).status == 403
        assert client.must("GET", "/auth/me")["scope"] == "packages"
        client.get("/open-npm/-/whoami")
    (listed,) = admin_cli(cluster.nodes[1]).json("token", "list")
    assert listed["packages_only"]
    assert Client(first, token=token).repo("DELETE", f"/open-npm/-/user/token/{token}").status == 200
