# SPDX-License-Identifier: Apache-2.0
"""Agents register, send heartbeats, and replace their inventories."""
import json

import pytest

from fake_clock import Clock
from fleet import Agent, agent_account, inventory, workload
from panguard import ask
from pantera import wait_until
from replicas import select

DIGEST = "sha256:" + "a" * 64


def stored(admin, agent):
    query = ("SELECT w.name, i.reference, w.running FROM workload w, workload_image i, agent a "
             "WHERE i.id = w.image_id AND a.id = w.agent_id AND a.uuid = ? ORDER BY 1")
    return select(admin.node, query, agent.id)


def test_an_agent_belongs_to_its_account(admin):
    """Not even a later account with the same name can replace its inventory."""
    first, second = agent_account(admin, "first"), agent_account(admin, "second")
    agent = Agent(first, "prod")
    agent.report(workload("web", "app:1"))
    assert Agent(first, "prod").id == agent.id and agent.heartbeat()["inventoryHash"] == agent.hash
    admin.must("DELETE", "/users/first")
    for stranger in (second, agent_account(admin, "first")):
        body = {"hostname": "prod", "os": "linux", "version": "1"}
        assert ask(stranger, "POST", "/agents/register", body).status == 409
        assert ask(stranger, "POST", f"/agents/{agent.id}/heartbeat", {"uptime": 1}).status == 404
        assert stranger.api("PUT", f"/agents/{agent.id}/inventory", inventory([])).status == 404
    assert stored(admin, agent) == [("web", "app:1", 1)]


def test_only_the_difference_is_written(admin):
    agent = Agent(agent_account(admin), "large")
    assert agent.heartbeat(uptime=1)["inventoryHash"] is None
    many = [workload(f"w{n:04}", f"app:{n % 7}", DIGEST) for n in range(1200)]
    assert agent.report(*many)["written"] == 1200
    changed = [many[0] | {"running": False}, *many[1:600], many[1] | {"running": False}, workload("x", "new")]
    answer = agent.report(*changed)
    assert (answer["count"], answer["written"], answer["removed"]) == (601, 2, 600)
    assert stored(admin, agent)[:2] == [("w0000", "app:0", 0), ("w0001", "app:1", 1)]
    agent.report()
    assert not stored(admin, agent)
    remembered = "SELECT 1 FROM former_use f, workload_image i WHERE i.id = f.image_id AND i.digest = ?"
    assert len(select(admin.node, remembered, DIGEST)) == 7


def test_a_bad_report_changes_nothing(admin):
    agent = Agent(agent_account(admin), "careful")
    good = workload("web", "app:1")
    agent.report(good)
    whole = inventory([workload("other", "app:2")])
    for body, message in [
        (whole | {"count": 2}, "incomplete"),
        (whole | {"count": None}, "'count'"),
        (whole | {"hash": ""}, "'hash'"),
        (whole | {"workloads": None}, "'workloads'"),
        (inventory([good, good | {"running": "perhaps"}]), "workloads[1].running"),
        (inventory([good | {"digest": "sha256:12"}]), "workloads[0].digest"),
        (inventory([good | {"image": None}]), "workloads[0].image"),
        (inventory(["web"]), "'workloads[0]' must be an object"),
        (inventory([good | {"imageID": DIGEST}]), "workloads[0].imageID"),
        (whole | {"dryRun": True}, "'dryRun'"),
        ([whole], "expected a JSON object"),
    ]:
        answer = agent.client.api("PUT", f"/agents/{agent.id}/inventory", body)
        assert answer.status == 400 and message in answer.json()["message"], answer
    cut = json.dumps(whole).encode()[:-9]
    answer = agent.client.request(admin.node.api_port, "PUT", f"/api/v1/agents/{agent.id}/inventory", cut)
    assert answer.status == 400 and b"malformed JSON" in answer.body, answer
    assert stored(admin, agent) == [("web", "app:1", 1)]
    assert agent.heartbeat()["inventoryHash"] == agent.hash


def test_untidy_references_are_accepted(admin):
    references = {
        "nginx": ("nginx", "latest", ""),
        " localhost:5000/a/b:1 ": ("a/b", "1", ""),
        "localhost/a": ("a", "latest", ""),
        "team/app:2": ("team/app", "2", ""),
        f"[::1]:80/a:1@{DIGEST}": ("a", "1", DIGEST),
        DIGEST: ("", "", DIGEST),
        "": ("", "latest", ""),
        "::/@": ("", "latest", ""),
    }
    agent = Agent(agent_account(admin), "untidy")
    agent.report(*(workload("web", image) for image in [*references, "x" + "ü" * 2000]))
    for image, parts in references.items():
        query = "SELECT path, tag, pinned_digest FROM workload_image WHERE reference = ?"
        assert select(admin.node, query, image) == [parts], image


def test_an_inventory_without_an_origin_cannot_take_a_name_that_has_one(admin):
    agent = Agent(agent_account(admin), "claimed")
    agent.report(workload("web", "app:1"))
    agent.heartbeat(inventoryHash=agent.hash, origin="first")
    agent.heartbeat(error="the cluster cannot be read")
    response = ask(agent.client, "POST", f"/agents/{agent.id}/heartbeat", {"inventoryHash": agent.hash})
    assert response.status == 409, response


@pytest.mark.long
def test_a_report_from_the_future_does_not_stay_current(make_node, tmp_path):
    clock = Clock(tmp_path)
    node = make_node(env=clock.env)
    clock.set("+20d")
    Agent(agent_account(node.admin()), "ahead").report(workload("web", "app:1"))
    admin = node.admin()
    ahead = "SELECT 1 FROM agent WHERE max(offline_ms, outdated_ms) > unixepoch() * 1000 + 1000"
    assert select(admin.node, ahead)
    clock.set("+0")
    wait_until("the deadlines", lambda: not select(admin.node, ahead))
