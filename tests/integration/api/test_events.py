# SPDX-License-Identifier: Apache-2.0
"""GET /events: what happens in the cluster, told by any node. tests/bench/events.py is the big run."""

import pytest

from pantera import PASSWORD, Patient, wait_until
from event_stream import Listener, listening


@pytest.mark.long
def test_no_event_is_missed_while_a_node_is_killed(cluster):
    """Each listener gets each event once and in the same order, whatever node it was on."""
    admin = cluster.node(1).admin()
    listeners = [Listener(cluster.nodes, admin.authorization, n) for n in range(30)]
    listening(listeners)
    writer = Patient(cluster.node(1), timeout=30)
    writer.authorization = admin.authorization
    expected = [f"e/{n}" for n in range(300)]
    for path in expected:
        if path == "e/100":
            cluster.node(3).kill()
        if path == "e/200":
            cluster.node(3).start(wait=False)
        assert writer.repo("PUT", f"/files/{path}", path.encode()).status < 300
    wait_until("every listener has every event",
               lambda: all(len(listener.paths()) >= len(expected) for listener in listeners), 60)
    for listener in listeners:
        assert listener.paths() == expected
    assert any(listener.connected > 1 for listener in listeners)


def test_readers_hear_only_what_they_may_see(make_node):
    node = make_node()
    admin = node.admin()
    for name in ("open", "secret"):
        admin.put_repo(name)
    admin.put_role("reader", {"open": ["read"]})
    admin.put_user("ann", roles=["reader"])
    ann = type(admin)(node).login("ann", PASSWORD)
    all_of_it, some = Listener([node], admin.authorization), Listener([node], ann.authorization)
    listening([all_of_it, some])
    admin.put("/secret/x", b"1")
    admin.put("/open/x", b"1")
    admin.put_user("bob")
    admin.must("POST", "/blocks", {"format": "npm", "package": "bad", "reason": "bad"})
    assert admin.repo("DELETE", "/open/x").status < 300
    wait_until("the deletion", lambda: some.paths("artifact_deleted") == ["x"])
    assert [e["type"] for e in some.events] == ["artifact_published", "artifact_deleted"]
    wait_until("the deletion here too", lambda: all_of_it.paths("artifact_deleted") == ["x"])
    kinds = [e["type"] for e in all_of_it.events]
    assert kinds == ["artifact_published", "artifact_published", "user_changed", "block_added",
                     "artifact_deleted"]
    (listed,) = [e for e in some.events if e["type"] == "artifact_deleted"]
    page = type(ann)(node)
    page.authorization = ann.authorization
    got = page.request(node.api_port, "GET", "/api/v1/events",
                       headers={"Last-Event-ID": str(listed["id"] - 1)})
    assert got.json()["items"] == [listed]
    admin.must("POST", "/users/ann/disable")
    wait_until("the stream has ended", lambda: some.refused == 401)


@pytest.mark.parametrize("last", ["x", "", "-1", "99999999999999999999999"])
def test_a_foreign_id_is_no_place(make_node, last):
    """Such a client hears what happens from now on."""
    node = make_node()
    admin = node.admin()
    got = admin.request(node.api_port, "GET", "/api/v1/events", headers={"Last-Event-ID": last}).json()
    assert got["items"] == [] and got["last"] > 0
