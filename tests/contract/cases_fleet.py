# SPDX-License-Identifier: Apache-2.0
"""Agents and their inventories."""
import json

from fleet import inventory, workload
from suite import case


def registered(s):
    body = json.dumps({"hostname": s.name("cluster"), "os": "linux", "version": "1"}).encode()
    r = s.raw("api", "POST", "/panguard/api/agents/register", body, {"Authorization": "Bearer " + s.admin})
    assert r.status == 201, r
    return r.json()["data"]


@case("PUT /agents/:id/inventory", "200; 400, 404")
def _(s):
    path, body = f"/agents/{registered(s)['id']}/inventory", inventory([workload("web", "app:1")])
    assert s.expect(200, "PUT", path, body).json()["count"] == 1
    assert s.expect(200, "PUT", path, body).json()["written"] == 0
    s.expect(400, "PUT", path, body | {"count": 2})
    s.expect(404, "PUT", "/agents/nonexistent/inventory", body)


def reporting(s):
    """An agent with two workloads, and the repository of an image with the same name as the agent."""
    agent, repo = registered(s), s.repo("docker")
    workloads = [workload("web", f"host.example/{repo}/{agent['hostname']}:1"),
                 workload("db", "postgres", running=False)]
    s.expect(200, "PUT", f"/agents/{agent['id']}/inventory", inventory(workloads))
    return agent, repo


@case("GET /agents", "200")
def _(s):
    agent, _ = reporting(s)
    (item,) = s.expect(200, "GET", f"/agents?q={agent['hostname']}&size=1").json()["items"]
    assert (item["id"], item["status"], item["inventory"]["workloads"]) == (agent["id"], "online", 2)


@case("GET /agents/:id", "200 by id and by name; 404")
def _(s):
    agent = registered(s)
    shown = s.expect(200, "GET", f"/agents/{agent['id']}").json()
    assert (shown["inventory"], shown["threats"]) == (None, [])
    assert s.expect(200, "GET", f"/agents/{agent['hostname']}").json() == shown
    s.expect(404, "GET", "/agents/nonexistent")


@case("DELETE /agents/:id", "204; 404")
def _(s):
    agent, repo = reporting(s)
    s.expect(204, "DELETE", f"/agents/{agent['id']}")
    s.expect(404, "DELETE", f"/agents/{agent['id']}")
    path = f"/repositories/{repo}/workloads?package={agent['hostname']}"
    assert s.expect(200, "GET", path).json()["total"] == 0


@case("GET /agents/:id/workloads", "200; 404")
def _(s):
    path = f"/agents/{reporting(s)[0]['id']}/workloads"
    assert [item["workload"] for item in s.expect(200, "GET", path).json()["items"]] == ["db", "web"]
    assert s.expect(200, "GET", path + "?q=POSTGRES").json()["total"] == 1
    s.expect(404, "GET", "/agents/nonexistent/workloads")


@case("GET /repositories/:name/workloads", "200; 400, 404")
def _(s):
    agent, repo = reporting(s)
    path = f"/repositories/{repo}/workloads?package={agent['hostname']}"
    (item,) = s.expect(200, "GET", path).json()["items"]
    assert (item["cluster"], item["namespace"], item["workload"]) == (agent["hostname"], "shop", "web")
    s.expect(400, "GET", f"/repositories/{repo}/workloads")
    s.expect(400, "GET", f"/repositories/{s.repo()}/workloads?package=app")
    s.expect(404, "GET", "/repositories/nonexistent/workloads?package=app")
