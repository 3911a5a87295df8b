# SPDX-License-Identifier: Apache-2.0
"""Settings that are valid but cannot work get warnings."""

import threading

import pytest

from pantera import Client, Node
from upstream import Upstream


@pytest.fixture(scope="module", name="admin")
def admin_fixture(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("advice"))).start()
    admin = node.admin()
    admin.put_repo("own")
    for name, more in (("all", {"upload_to": "own"}), ("closed", {})):
        group = {"type": "file-group", "members": ["own"], **more}
        admin.must("PUT", f"/repositories/{name}", {"repo": group})
    yield admin
    assert node.stop() == 0


def warned(admin, *request):
    return " ".join((admin.must(*request) or {}).get("warnings", []))


@pytest.mark.parametrize(
    ("rights", "text"),
    [
        ({"all": ["publish"]}, "member 'own'"),
        ({"all": ["write"], "own": ["write"]}, ""),
        ({"closed": ["write"]}, "does not allow publishing"),
        ({"onw": ["read"]}, "repository 'onw' does not exist"),
    ],
)
def test_rights_of_roles_and_tokens(admin, rights, text):
    for warning in (
        warned(admin, "PUT", "/roles/team", {"permissions": rights}),
        warned(admin, "POST", "/auth/token/generate", {"repositories": rights}),
    ):
        assert text in warning and bool(text) == bool(warning)


def test_a_role_that_makes_administrators(admin):
    assert "administrator access" in warned(admin, "PUT", "/roles/wide", {"permissions": {"*": ["*"]}})
    assert not warned(admin, "PUT", "/roles/wide", {"permissions": {"*": ["read", "write", "delete"]}})


def test_a_token_takes_the_actions_of_roles(admin):
    made = admin.must("POST", "/auth/token/generate", {"repositories": {"own": ["Publish", "erase"]}})
    assert "action 2" in made["warnings"][0]
    client = Client(admin.node, token=made["token"])
    assert [client.repo("PUT", "/own/a", b"a").status, client.repo("DELETE", "/own/a").status] == [201, 403]


def test_an_exemption_outside_of_proxies(admin):
    exemption = {"kind": "package", "repo": "own", "subject": "a", "reason": "x"}
    assert "not a proxy" in warned(admin, "POST", "/exceptions", exemption)


def test_a_time_with_a_blank_is_accepted(admin):
    repo = {"type": "file-proxy", "storage": "default", "remotes": [{"url": "https://upstream.invalid"}]}
    repo["cooldown"] = {"frozen_at": "2026-03-22 10:00:00Z"}
    admin.must("PUT", "/repositories/frozen?probe=false", {"repo": repo})
    stored = admin.must("GET", "/repositories/frozen")["repo"]
    assert stored["cooldown"]["frozen_at"] == "2026-03-22 10:00:00Z"


def test_a_password_that_upstream_refuses(admin):
    up, path = Upstream(), "/repositories/proxy"
    try:
        remote = {"url": up.url}
        body = {"repo": {"type": "npm-proxy", "storage": "default", "remotes": [remote]}}
        assert not warned(admin, "PUT", path, body) and not up.count()
        remote.update(username="ci", password="wrong")
        up.every = up.status(401)
        assert "rejected the username or password" in warned(admin, "PUT", path, body)
        assert up.count() == 1, "servers lock accounts after a few attempts"
        assert "rejected" in warned(admin, "PATCH", path, {"repo": {"description": "stored password"}})
        up.gate = threading.Event()
        assert not warned(admin, "PUT", path, body), "saving does not wait for a slow answer"
        up.gate.set()
    finally:
        up.close()
