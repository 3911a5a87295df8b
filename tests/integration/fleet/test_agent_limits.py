# SPDX-License-Identifier: Apache-2.0
"""One account cannot fill the replica with agents, workloads or events."""
import pytest

from fake_clock import stopped_replica
from fleet import Agent, FleetSite, agent_account, inventory, workload
from panguard import ask
from pantera import wait_until

EVENT = {"type": "scan", "severity": "low", "details": "a test"}


def edit_replica(site, statement):
    with stopped_replica(site.nodes[0]) as db:
        db.execute(statement)
    site.client.close()
    site.agent.client.close()


@pytest.mark.long
def test_an_account_has_500_agents(make_node):
    admin = make_node().admin()
    account = agent_account(admin)
    first, *_ = [Agent(account, f"host-{n}") for n in range(500)]
    refused = ask(account, "POST", "/agents/register", {"hostname": "more", "os": "linux", "version": "1"})
    assert refused.status == 409 and "already has 500 agents" in refused.json()["error"]
    assert Agent(account, "host-0").id == first.id
    Agent(agent_account(admin, "others"), "other")
    admin.must("DELETE", "/agents/host-0")
    Agent(account, "more")


def test_an_account_has_a_million_workloads(make_node):
    site = FleetSite(make_node())
    Agent(site.agent.client, "large")
    edit_replica(site, "UPDATE agent SET workload_count = 999998 WHERE hostname = 'large'")
    many = [workload(f"w{n}", "app:1") for n in range(3)]
    site.agent.report(*many[:2])
    refused = site.agent.client.api("PUT", f"/agents/{site.agent.id}/inventory", inventory(many))
    assert refused.status == 409 and "1000000 workloads" in refused.json()["message"]
    assert site.client.must("GET", "/agents/eu/workloads")["total"] == 2
    assert site.agent.heartbeat()["inventoryHash"] == site.agent.hash
    Agent(agent_account(site.client, "others"), "other").report(*many)
    site.client.must("DELETE", "/agents/large")
    site.agent.report(*many)


@pytest.mark.long
def test_an_inventory_has_50000_entries(make_node):
    agent = Agent(agent_account(make_node().admin()), "large")
    many = [workload(f"w{n}", f"app:{n % 10}") for n in range(50001)]
    refused = agent.client.api("PUT", f"/agents/{agent.id}/inventory", inventory(many))
    assert refused.status == 400 and "at most 50000" in refused.json()["message"]
    assert agent.report(*many[1:])["written"] == 50000


@pytest.mark.long
def test_only_the_newest_events_stay(make_node):
    site = FleetSite(make_node())
    noisy = Agent(site.agent.client, "noisy")

    def stored(agent):
        return site.select(f"SELECT min(id), count(*) FROM agent_event WHERE agent_uuid = '{agent.id}'")[0]

    site.agent.send_events(EVENT, EVENT)
    assert ask(noisy.client, "POST", f"/agents/{noisy.id}/events", {"events": [EVENT] * 101}).status == 400
    for _ in range(101):
        noisy.send_events(*[EVENT] * 100)
    assert (stored(site.agent), stored(noisy)) == ((1, 2), (103, 10000))

    edit_replica(site, "UPDATE counter SET value = 200000 WHERE name = 'agent_event'")
    site.agent.send_events(EVENT)
    assert stored(site.agent) == (2, 2)

    edit_replica(site, "UPDATE agent_event SET received_ms = received_ms - iif(id < 200, 91, 89) * 86400000")
    wait_until("the sweep", lambda: stored(noisy)[0] == 200)
    assert (stored(site.agent), stored(noisy)) == ((200001, 1), (200, 9903))


@pytest.mark.long
def test_a_token_has_a_rate_of_its_own(make_node):
    admin = make_node().admin()
    busy, calm = (Agent(agent_account(admin, name), name) for name in ("busy", "calm"))
    path = f"/policy/agent/{busy.id}"
    assert ask(busy.client, "GET", path).headers["X-RateLimit-Limit"] == "1000"
    assert any(ask(busy.client, "GET", path).status == 429 for _ in range(5000))
    calm.heartbeat(uptime=1)
