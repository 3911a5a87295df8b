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
