# SPDX-License-Identifier: Apache-2.0
"""A 401 says why a token no longer works, and administrators see who still sends it."""

import base64

import pytest

from command_line import admin_cli
from drivers import FORMATS
from pantera import Client, wait_until

OFTEN = {"dashboard": {"interval": "100ms"}}
HEADERS = {
    "bearer": lambda token: {"Authorization": f"Bearer {token}"},
    "basic": lambda token: {"Authorization": "Basic " + base64.b64encode(f"admin:{token}".encode()).decode()},
    "alone": lambda token: {"Authorization": token},
    "token": lambda token: {"Authorization": f"Token {token}"},
    "header": lambda token: {"X-NuGet-ApiKey": token},
}


def new_token(admin, **fields):
    return admin.must("POST", "/auth/token/generate", fields)


def revoked_token(admin):
    made = new_token(admin, label="old job")
    admin.must("DELETE", f"/auth/tokens/{made['id']}")
    return made


def expired_token(admin):
    made = new_token(admin)
    new_token(admin, replaces=made["id"], overlap="1s")
    client = Client(admin.node, token=made["token"])
    wait_until("the expiry", lambda: client.api("GET", "/auth/me").status == 401)
    return made


@pytest.fixture(name="ended", scope="module")
def _ended(admin):
    return {"was revoked": revoked_token(admin)["token"], "expired on": expired_token(admin)["token"]}


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_every_format_says_why(bench, ended, kind):
    repo = bench.repository(kind.name)
    path = f"/v2/{repo}/app/tags/list" if kind.name == "docker" else f"/{repo}/a"
    for reason, token in ended.items():
        for form, headers in HEADERS.items():
            response = Client(bench.node).repo("GET", path, None, headers(token))
            assert response.status == 401 and reason.encode() in response.body, (form, response)
            assert reason in response.headers["npm-notice"], form


@pytest.mark.parametrize(
    "path", ["/api/v1/users", "/denia/v1/me", "/panguard/api/auth/me", "/api/v1/scim/v2/Users"]
)
def test_the_api_and_its_dialects_say_why(admin, ended, path):
    for reason, token in ended.items():
        response = Client(admin.node, token=token).request(admin.node.api_port, "GET", path)
        assert response.status == 401 and reason.encode() in response.body, response


def test_an_altered_token_learns_nothing(admin, ended):
    for token in ended.values():
        altered = token[:-8] + "AAAAAAAA"
        assert Client(admin.node, token=altered).api("GET", "/auth/me").json()["message"] == "Invalid token"


def test_a_key_that_was_ignored_for_reading_explains_the_401_of_an_upload(make_node):
    admin = make_node().admin()
    admin.put_repo("files")
    admin.put("/files/a", b"a")
    admin.put_role("anonymous", {"files": ["read"]})
    admin.must("POST", "/roles/anonymous/enable")
    headers = {"X-API-Key": revoked_token(admin)["token"]}
    assert Client(admin.node).repo("GET", "/files/a", None, headers).status == 200
    assert b"was revoked" in Client(admin.node).repo("PUT", "/files/b", b"b", headers).body


def test_any_node_lists_the_senders_of_all(make_cluster):
    nodes = make_cluster(config=OFTEN).nodes
    admin = nodes[0].admin()
    revoked, expired = revoked_token(admin), expired_token(admin)
    for node in nodes:
        job = Client(node, token=revoked["token"])
        job.source = ("127.0.0.7", 0)
        for _ in range(50):
            assert job.repo("GET", "/files/a", None, {"User-Agent": "nightly/1"}).status == 401
        assert Client(node, token=revoked["token"][:-8] + "AAAAAAAA").repo("GET", "/files/a").status == 401

    def counted():
        items = admin.must("GET", f"/rejected-tokens?token={revoked['id']}")["items"]
        return sum(item["count"] for item in items) == 150

    wait_until("the counts of all nodes", counted)
    for node in nodes:
        rows = {row["id"]: row for row in admin_cli(node).json("token", "rejected")}
        assert {key: row["state"] for key, row in rows.items()} == {
            revoked["id"]: "revoked",
            expired["id"]: "expired",
        }
        sender = {"user": "admin", "label": "old job", "address": "127.0.0.7", "client": "nightly/1"}
        assert sender.items() <= rows[revoked["id"]].items()
    assert len(admin_cli(nodes[0]).json("token", "rejected", revoked["id"])) == 1


def test_the_list_is_bounded(make_node):
    node = make_node(OFTEN | {"http_server": {"trusted_proxies": ["127.0.0.1/32"]}})
    admin = node.admin()
    job = Client(node, token=revoked_token(admin)["token"])

    def send_until_listed(addresses):
        for address in addresses:
            job.repo("GET", "/files/a", None, {"X-Forwarded-For": address})
        wait_until("the flush", lambda: address in str(admin.must("GET", "/rejected-tokens")))

    for batch in range(11):
        send_until_listed(f"10.0.{batch}.{host}" for host in range(100))
    assert admin.must("GET", "/rejected-tokens")["total"] == 1000
