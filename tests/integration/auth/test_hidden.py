# SPDX-License-Identifier: Apache-2.0
"""Events, totals, discovery and errors tell nothing about hidden repositories, and another site can't sign
a browser in."""

import json

import pytest

from event_stream import Listener, listening
from pantera import PASSWORD, USER, Client, Node, wait_until


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("hidden")))
    try:
        yield node.start().admin()
    finally:
        node.stop()


def user(admin, name, permissions):
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return Client(admin.node).login(name)


def history(client):
    """(type, path) of all events that the client may hear."""
    answer = client.request(client.node.api_port, "GET", "/api/v1/events", headers={"Last-Event-ID": "0"})
    return [(event["type"], event["data"].get("path")) for event in answer.json()["items"]]


def published(client):
    return [path for kind, path in history(client) if kind == "artifact_published"]


def test_events_follow_their_repository_through_renames(admin):
    def heard():
        """By new readers of each name, because earlier grants would have followed their repository."""
        return {name: published(user(admin, f"reads-{name}", {name: ["read"]}))
                for name in ("drop", "between", "vault")}

    admin.put_repo("drop")
    admin.put("/drop/plan", b"x")
    admin.must("PUT", "/repositories/drop/move", {"new_name": "between"})
    admin.must("PUT", "/repositories/between/move", {"new_name": "vault"})
    admin.put_repo("drop")
    admin.put("/drop/menu", b"x")
    assert heard() == {"drop": ["menu"], "between": [], "vault": ["plan"]}
    admin.must("PUT", "/repositories/drop/move", {"new_name": "between"})
    admin.must("PUT", "/repositories/vault/move", {"new_name": "drop"})
    assert heard() == {"drop": ["plan"], "between": ["menu"], "vault": []}


def test_events_of_a_deleted_repository_do_not_pass_to_its_name(admin):
    admin.put_repo("reused")
    admin.put("/reused/earlier", b"x")
    admin.must("DELETE", "/repositories/reused")
    admin.put_repo("reused")
    admin.put("/reused/later", b"x")
    reader = user(admin, "reads-reused", {"reused": ["read"]})
    assert history(reader) == [
        ("repository_deleted", None),
        ("repository_changed", None),
        ("artifact_published", "later"),
    ]
    assert "earlier" in published(admin)


def test_a_reader_hears_of_the_rename_and_of_the_deletion(admin):
    admin.put_repo("ending")
    reader = user(admin, "reads-ending", {"ending": ["read"]})
    admin.must("PUT", "/repositories/ending/move", {"new_name": "ended"})
    assert history(reader) == [("repository_changed", None)] * 2
    admin.must("DELETE", "/repositories/ended")
    assert history(reader)[-1] == ("repository_deleted", None)


def test_a_stream_judges_remembered_events_again_after_a_rename(admin):
    """A worker keeps the last events in memory while anybody listens."""
    admin.put_repo("stream")
    reader = user(admin, "reads-stream", {"stream": ["read"]})
    start = str(admin.must("GET", "/events")["last"])
    early = [Listener([admin.node], reader.authorization) for _ in range(8)]  # on every worker
    listening(early)
    admin.put("/stream/plan", b"x")
    wait_until("the event", lambda: all(listener.paths() == ["plan"] for listener in early))
    admin.must("PUT", "/repositories/stream/move", {"new_name": "stream-vault"})
    admin.put_repo("stream")
    admin.put_role("reads-stream", {"stream": ["read"]})
    admin.put("/stream/menu", b"x")
    late = Listener([admin.node], reader.authorization, last_id=start)
    wait_until("the new repository's event", lambda: "menu" in late.paths())
    assert late.paths() == ["menu"]


def test_totals_count_only_readable_repositories(admin):
    for name, files in (("counted", 2), ("uncounted", 3)):
        admin.put_repo(name)
        for n in range(files):
            admin.put(f"/{name}/{n}", b"12345")
    reader = user(admin, "counts", {"counted": ["read"], "api_search_permissions": ["read"]})
    stats = reader.must("GET", "/dashboard/stats")
    assert (stats["repo_count"], stats["artifact_count"], stats["total_storage"]) == (1, 2, 10)
    assert reader.must("GET", "/dashboard/repos-by-type") == {"types": {"file": 1}}
    wait_until("the index", lambda: admin.must("GET", "/search/stats")["total_documents"] >= 5)
    assert reader.must("GET", "/search/stats")["total_documents"] == 2
    assert admin.must("GET", "/dashboard/stats")["artifact_count"] >= 5


def test_terraform_discovery_names_no_hidden_repository(admin):
    def discover(client, host):
        response = client.repo("GET", "/.well-known/terraform.json", headers={"Host": host})
        return response.status, response.body.replace(host.encode(), b"HOST")

    repo = {"type": "terraform", "storage": "default", "host": "modules.example"}
    admin.must("PUT", "/repositories/modules", {"repo": repo})
    admin.put_role("anonymous", {"other": ["read"]})
    admin.must("POST", "/roles/anonymous/enable")
    for client, status in ((user(admin, "stranger", {}), 404), (Client(admin.node), 401)):
        assert discover(client, "modules.example") == discover(client, "unused.example")
        assert discover(client, "modules.example")[0] == status
    admin.must("POST", "/roles/anonymous/disable")
    status, body = discover(user(admin, "reads-modules", {"modules": ["read"]}), "modules.example")
    assert status == 200 and b"/modules/v1/" in body


def test_a_limited_token_sees_only_its_repositories(admin):
    for name in ("inside", "outside"):
        admin.put_repo(name)
    made = admin.must("POST", "/auth/token/generate", {"repositories": {"inside": ["write"]}})
    limited = Client(admin.node, token=made["token"])
    assert [limited.repo("GET", f"/{name}/x").status for name in ("inside", "outside", "none")] == [
        403,
        404,
        404,
    ]


@pytest.mark.parametrize(
    "sender, status",
    [
        ({"Sec-Fetch-Site": "cross-site"}, 403),
        ({"Sec-Fetch-Site": "same-site"}, 403),
        ({"Origin": "https://other.example"}, 403),
        ({"Origin": "null"}, 403),
        ({"Sec-Fetch-Site": "same-origin"}, 200),
        ({}, 200),
    ],
    ids=str,
)
def test_only_own_pages_get_a_session_in_cookies(admin, sender, status):
    def post(path, body):
        return Client(admin.node).request(
            admin.node.api_port, "POST", "/api/v1/auth/" + path, json.dumps(body).encode(), sender
        )

    password = {"name": USER, "pass": PASSWORD}
    session = post("token", password).json()  # without cookies, every site may ask
    for path, body in (("token", password), ("refresh", {"refresh_token": session["refresh_token"]})):
        response = post(path + "?cookie=true", body)
        assert (response.status, "Set-Cookie" in response.headers) == (status, status == 200), response
