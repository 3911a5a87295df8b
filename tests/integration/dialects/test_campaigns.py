# SPDX-License-Identifier: Apache-2.0
"""Campaigns from the command line, and counts of older reports. tests/contract/dialect_panguard.py has the
answers of each route."""
import json

import pytest

from command_line import Cli
from fake_clock import stopped_replica
from npm_kit import publish, put_npm
from panguard import ask

DAY_MS = 86_400_000


def test_affected_checks_the_campaign_of_a_blocked_list(make_node, tmp_path):
    node = make_node()
    admin, cli = node.admin(), Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()
    put_npm(admin)
    for version in ("4.4.1", "4.4.2"):
        publish(admin, "debug", version)
    (tmp_path / "list").write_text("debug@4.4.2\nchalk@5.6.1\n")
    cli("block", "add", "--from", "list", "--format", "npm", "--reason", "worm", "--campaign", "Sand Worm")

    out, err = cli.start("affected", "campaign:sand-worm", "--json").communicate(timeout=60)
    answer = json.loads(out)
    assert (answer["verdict"], len(answer["packages"]), err) == ("affected", 2, "")
    assert [item["version"] for item in answer["stored"]["items"]] == ["4.4.2"]


@pytest.mark.long
def test_statuses_and_trends_follow_the_age_of_reports(make_node):
    node = make_node()
    ages = {"a": 0, "b": 8, "c": 9, "d": 31}
    reports = [{"value": f"pkg:npm/{name}", "risk": 5, "campaign": name} for name in ages]
    ids = ask(node.admin(), "POST", "/threats", {"threats": reports}).json()["data"]["iocIds"]
    with stopped_replica(node) as db:
        for indicator, days in zip(ids, ages.values(), strict=True):
            db.execute("UPDATE threat_report SET created_ms = created_ms - ? WHERE indicator = ?",
                       (days * DAY_MS, indicator))
    admin = node.admin()

    def data(path):
        return ask(admin, "GET", path).json()["data"]

    assert [c["status"] for c in data("/campaigns")] == ["active", "dormant", "dormant", "resolved"]
    [trend] = data("/query/trends?minChange=50")["trends"]
    assert (trend["direction"], trend["changePercent"]) == ("decreasing", -50)
    assert data("/query/trends?minChange=51") == {
        "trends": [], "emergingThreats": [], "totalReports": 3, "unlabeledReports": 3}
    series = data("/query/timeseries?period=10d")["series"]
    assert [point["sightings"] for point in series if point["sightings"]] == [1, 1, 1]
