# SPDX-License-Identifier: Apache-2.0
"""The command line shows the fleet, and a restore does not trust old inventories."""
import pytest

from backup_site import BackupSite
from backups import wait_job
from command_line import NOT_FOUND, Cli
from fleet import Agent, FleetSite, agent_account, data_of, workload
from image_site import image_of
from panguard import ask
from pantera import wait_until
from shipping import moment, wait_shipped


def test_the_commands_show_what_is_running(make_node, tmp_path):
    site = FleetSite(make_node())
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{site.nodes[0].api_port}").login()
    for tag in "12":
        site.push("prod/app", image_of(tag, tag.encode()), tag)
    site.configure("prod", retention=[{"keep_versions": 1}])
    site.agent.report(workload("web", "host.example/prod/app:1"), workload("cache", "redis:7"))
    assert "in use by Deployment shop/web in eu" in cli("retention", "show", "prod")
    lines = cli("affected", "docker:app@1").splitlines()
    row = lines[lines.index("In use: 1") + 2].split()
    assert row[:4] == ["eu", "shop", "Deployment", "web"]
    process = cli.start("affected", "docker:redis@7", "--fail-on-hit")
    assert process.communicate()[0].startswith("Affected.") and process.returncode == 6
    shown = cli("agent", "show", "eu", "--search", "redis")
    assert "redis:7" in shown and "prod/app" not in shown
    assert len(cli.json("agent", "show", "eu")["workloads"]) == 2
    assert "workload" not in cli("config", "export")

    Agent(site.agent.client, "blind").heartbeat(error="no access")
    assert "Image retention is paused: agent 'blind' cannot read" in cli("agent", "list")
    report = cli("affected", "docker:app@1")
    assert "Not checked: currently running workloads, because agent 'blind'" in report
    cli("retention", "show", "prod")
    assert "image retention is paused" in cli.err
    cli("package", "delete", "prod", "app", "1")
    assert "app:1 is in use by Deployment shop/web in eu" in cli.err
    cli("agent", "delete", "blind")
    cli("agent", "delete", "blind", code=NOT_FOUND)
    assert [agent["name"] for agent in cli.json("agent", "list")] == ["eu"]


@pytest.mark.long
def test_a_restored_inventory_counts_as_outdated(make_node, tmp_path):
    """The agent learns from the old hash that it must report again, and retention waits for that."""
    site = FleetSite(make_node({"agents": {"stale_after": "1s", "offline_after": "3s"}}))
    site.agent.report(workload("web", "app:1"))
    old_hash = site.agent.hash
    site.client.must("PUT", "/storages/backups", {"type": "fs", "path": str(tmp_path / "backups")})
    job = site.client.must("POST", "/backups", {"storage": "backups"}, status=(202,))
    assert wait_job(site.nodes, job["id"], site.client.authorization)["state"] == "done"
    site.agent.report(workload("web", "app:2"))

    node = make_node()
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()
    node.admin().must("PUT", "/storages/backups", {"type": "fs", "path": str(tmp_path / "backups")})
    cli("backup", "restore", "backups", "--key-file", f"{site.nodes[0].data}/cluster.key")
    node.wait_ready()
    admin = node.admin()
    wait_until("the pause", lambda: admin.must("GET", "/agents")["retention_paused"])
    assert [item["image"] for item in admin.must("GET", "/agents/eu/workloads")["items"]] == ["app:1"]
    site.agent.client = site.agent.client.at(node)
    assert site.agent.heartbeat()["inventoryHash"] == old_hash
    site.agent.report(workload("web", "app:2"))
    assert admin.must("GET", "/agents")["retention_paused"] is None


@pytest.mark.long
def test_going_back_in_time_keeps_campaigns_and_names_later_agents(make_node, tmp_path):
    """`affected` would otherwise check only a part of a campaign, and say nothing of the rest."""
    first = BackupSite(make_node(), tmp_path / "backups")
    admin = first.admin

    def report(name, client):
        threat = {"value": f"pkg:npm/{name}@1.0.0", "risk": 90, "campaign": "worm", "country": "DE"}
        data_of(ask(client, "POST", "/threats", threat), 201)

    account = agent_account(admin)
    Agent(account, "early").report()
    admin.put_role("scanners", {"api_threat_permissions": ["report"]})
    admin.put_user("scanner", roles=["scanners"])
    report("early", admin)
    admin.must("PUT", "/settings/backup", {"period": "1h", "storage": "backups"})
    wait_shipped(admin)
    time = moment()
    report("early", admin.login("scanner"))
    report("reported", admin)
    data_of(ask(admin, "POST", "/iocs", {"value": "pkg:npm/judged", "campaign": "worm"}), 201)
    admin.must("POST", "/blocks", {"format": "npm", "package": "blocked", "reason": "r", "campaign": "worm"})
    Agent(account, "late").report(workload("web", "app:1"))
    campaign = data_of(ask(admin, "GET", "/campaigns/worm"))
    assert (campaign["iocCount"], campaign["totalReports"]) == (4, 3)
    wait_shipped(admin)

    new = BackupSite(make_node(), first.backups)
    listed = new.cli()("backup", "restore", "backups", "--time", time, "--key-file",
                       f"{first.node.data}/cluster.key")
    new.sign_in()
    assert data_of(ask(new.admin, "GET", "/campaigns/worm")) == campaign
    assert "the agent 'late' was installed" in listed and "agent 'early'" not in listed
