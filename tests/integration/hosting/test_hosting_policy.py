# SPDX-License-Identifier: Apache-2.0
"""Hosting follows the registry's rules for images in use, blocks and accounts, on three nodes."""
import base64
import json

import pytest

from backups import run_retention
from command_line import Cli
from hosting_site import hosting_site, secret_values
from pantera import Client, wait_until

APPS = "shop-apps"


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("policy")
    with hosting_site(folder, 3) as site:
        site.cli = Cli(folder / "home", f"http://127.0.0.1:{site.nodes[0].api_port}").login()
        yield site


def source(image):
    return {"type": "external_image", "image": image}


def test_retention_keeps_what_runs_and_what_a_rollback_needs(site):
    for tag in "12345":
        site.push("shop/kept", tag)
    service = site.service()
    for tag in "12":
        pod = site.complete(site.deploy(service, image=f"shop/kept:{tag}"))
        site.await_idle()
        assert "hosting:shop" in site.cli("affected", f"docker:kept@{tag}")
        site.kubernetes.remove(pod["metadata"]["uid"])
    site.must("POST", "/jobs", site.job_body(source=source("shop/kept:3")))
    assert "hosting:shop" not in site.cli("affected", "docker:kept@1")

    site.admin.must("PATCH", "/repositories/shop", {"repo": {"retention": [{"keep_versions": 1}]}})
    run_retention(site.admin, site.nodes)
    site.admin.must("PATCH", "/repositories/shop", {"repo": {"retention": None}})
    assert site.admin.repo("GET", "/v2/shop/kept/tags/list").json()["tags"] == list("1235")


def test_a_failed_report_keeps_the_inventory(site):
    site.must("POST", "/jobs", site.job_body())
    site.kubernetes.fault = lambda _, path: (403, "Forbidden") if "/deployments?" in path else None
    site.must("POST", "/jobs", site.job_body())
    wait_until("the error", lambda: "Forbidden" in str(site.admin.must("GET", "/agents/hosting:shop")), 60)
    assert "hosting:shop" in site.cli("affected", "docker:app@1")
    site.admin.must("DELETE", "/agents/hosting:shop")
    wait_until("the pause", lambda: site.admin.must("GET", "/agents")["retention_paused"], 60)
    site.kubernetes.fault = lambda *_: None
    wait_until("the report", lambda: not site.admin.must("GET", "/agents")["retention_paused"], 60)


def test_no_other_agent_can_take_the_name_of_a_project(site):
    agent = json.dumps({"hostname": "hosting:later", "os": "linux", "version": "1"}).encode()
    response = site.admin.request(site.nodes[0].api_port, "POST", "/.panguard/api/agents/register", agent)
    assert response.status == 409 and b"reserved" in response.body


def test_a_blocked_tag_stops_its_image_under_every_name_until_the_block_ends(site):
    def is_suspended():
        return site.kubernetes.objects[APPS, "cronjobs", job["name"]]["spec"]["suspend"]

    digest, service = site.push("shop/bad", "1"), site.service(source=source("shop/bad:1"))
    site.complete(site.deploy(service))
    job = site.must("POST", "/jobs", site.job_body(source=source("shop/bad:1"), schedule="@daily"))
    deployment = {"service_id": service["id"], "source": "redeploy"}
    requests = [("/deployments", deployment),
                ("/deployments", deployment | {"source": "external_image", "image": f"shop/bad@{digest}"}),
                ("/jobs", site.job_body(source=source(f"shop/bad@{digest}"))),
                (f"/jobs/{job['id']}/run", None)]
    site.cli("block", "add", "docker:bad@1", "--reason", "a miner")
    for request in requests:
        response = site.ask("POST", *request)
        assert response.status == 403 and b"a miner" in response.body, (request, response)
    wait_until("the suspension", is_suspended)
    assert "a miner" in site.must("GET", f"/jobs/{job['id']}")["blocked"]
    site.cli("package", "delete", "shop", "bad", "1")
    assert [site.ask("POST", *requests[i]).status for i in (0, 3)] == [403, 403]

    site.cli("block", "delete", "1")
    wait_until("the schedule", lambda: not is_suspended())
    for request in requests:
        site.must("POST", *request)


def test_a_project_reads_what_its_account_or_everybody_can(site):
    def can_use_base():
        clients = [Client(node, *base64.b64decode(login).decode().split(":")) for node in site.nodes]
        assert clients[0].repo("POST", "/v2/base/node/blobs/uploads/").status >= 400
        assert clients[0].repo("GET", "/v2/other/app/tags/list").status >= 400
        statuses = {client.repo("GET", "/v2/base/node/tags/list").status for client in clients}
        statuses.add(site.ask("POST", "/jobs", site.job_body(source=source("base/node:22"))).status)
        (can,) = {status < 300 for status in statuses}
        return can

    site.must("POST", "/jobs", site.job_body())
    (config,) = secret_values(site.kubernetes.objects[APPS, "secrets", "pantera-pull"]).values()
    login = json.loads(config)["auths"][site.registry]["auth"]
    site.cli("repo", "create", "base", "docker")
    site.push("base/node", "22")
    for command, expected in [("role put base-images base=read,write", False),
                              ("service put hosting.other --role base-images", False),
                              ("service put hosting.shop --role base-images", True),
                              ("role disable base-images", False), ("role enable base-images", True),
                              ("service delete hosting.shop", False), ("role put anonymous base=read", False),
                              ("role enable anonymous", True), ("role disable anonymous", False)]:
        site.cli(*command.split())
        assert can_use_base() == expected, command
    site.admin.put_user("hosting.shop", roles=["base-images"])  # a person
    assert not can_use_base()
