# SPDX-License-Identifier: Apache-2.0
"""What agents have reported holds on every node and under every leader."""
import pytest

from fleet import Agent, agent_account, events_of, workload
from image_site import ImageSite, image_of
from pantera import Patient, wait_until


@pytest.mark.long
def test_a_new_leader_goes_on_without_repeating_events(cluster):
    site = ImageSite(cluster.nodes, cluster.blobs, "prod")
    for tag in "123":
        site.push("prod/app", image_of(tag, tag.encode()), tag)
    leader = cluster.leader()
    follower, other = cluster.others(leader)
    admin = Patient(other)
    admin.authorization = site.client.authorization
    agent = Agent(agent_account(site.client).at(follower), "eu")
    agent.report(*(workload(f"web-{tag}", f"host.example/prod/app:{tag}") for tag in "12"))
    for node in cluster.nodes:
        assert site.client.at(node).must("GET", "/affected?q=docker:app@1")["running"]["total"] == 1

    def raised():
        return [data["image"][-1] for _, data in events_of(admin, "running_image_blocked")]

    block = {"format": "docker", "package": "app", "reason": "backdoor"}
    admin.must("POST", "/blocks", block | {"versions": "1"})
    wait_until("the first event", raised)
    leader.kill()
    cluster.leader()
    admin.must("POST", "/blocks", block | {"versions": "2"})
    wait_until("the second event", lambda: "2" in raised())
    assert raised() == ["1", "2"]
    assert agent.heartbeat()["inventoryHash"] == agent.hash
    preview = admin.must("GET", "/repositories/prod/retention?rules=%5B%7B%22keep_versions%22:1%7D%5D")
    assert preview["items"] == [] and {"1", "2"} <= {item["version"] for item in preview["kept"]}
