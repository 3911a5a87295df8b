# SPDX-License-Identifier: Apache-2.0
"""The console shows the agents, and where an image runs."""
import pytest

from browser import use
from fleet import Agent, FleetSite, workload
from image_site import image_of
from pantera import wait_until


@pytest.mark.long
def test_the_fleet_and_where_an_image_runs(make_node, tmp_path):
    site = FleetSite(make_node({"agents": {"stale_after": "1h", "offline_after": "1h"}}))
    image = site.push("prod/app", image_of("app", b"app"), "1")
    reference = "registry.example.com/prod/app:1"
    site.agent.report(*(workload(f"web-{n}", reference, image.digest) for n in range(12)),
                      workload("nightly", reference, running=False, kind="CronJob"),
                      workload("tools", "registry.example.com/dev/tools@sha256:" + "ab" * 32))
    site.client.must("POST", "/blocks", {"digest": "ab" * 32, "reason": "backdoor"})
    Agent(site.agent.client, "blind").heartbeat(error="<b>forbidden</b>")
    Agent(site.agent.client, "scanner")
    wait_until("the threat", lambda: site.client.must("GET", "/agents/eu")["threats"])
    use("fleet", site.nodes, tmp_path)
    assert site.client.api("GET", "/agents/blind").status == 404
