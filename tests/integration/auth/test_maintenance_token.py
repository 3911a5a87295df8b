# SPDX-License-Identifier: Apache-2.0
"""The token of scheduled jobs opens a few routes, whatever happens to the accounts, and no others."""
import os
import re

from backups import wait_job
from pantera import ROOT, Client

TOKEN = "m" * 48


def bearer(node, token):
    client = Client(node)
    client.authorization = f"Bearer {token}"
    return client


def test_the_token_makes_backups_and_nothing_else(make_node, tmp_path):
    node = make_node(env={"PANTERA_NODE_MAINTENANCE_TOKEN": TOKEN})
    admin, job = node.admin(), bearer(node, TOKEN)
    admin.put_repo("files")
    admin.must("PUT", "/storages/backups", {"type": "fs", "path": str(tmp_path / "backups")})
    admin.must("POST", "/auth/signing-key", {"end_tokens": True})
    assert admin.api("GET", "/cluster").status == 401
    started = job.must("POST", "/backups", {"storage": "backups"}, status=(202,))
    assert wait_job([node], started["id"], job.authorization)["state"] == "done"
    with open(os.path.join(ROOT, "api/routes.def"), encoding="utf-8") as f:
        routes = re.findall(r'^ROUTE\((\w+), +"/api/v1([^"]+)", (\w+),', f.read(), re.M)
    for method, pattern, permission in routes:
        if permission != "PUBLIC":
            path = re.sub(r"[:*]\w+", "77", pattern)
            refused = job.api(method, path, {} if method in ("POST", "PUT") else None).status == 401
            assert refused == (permission != "MAINTAIN"), (method, pattern)
    assert job.repo("GET", "/files/x").status == 401
    for wrong in (TOKEN[:-1], TOKEN + "m"):
        assert bearer(node, wrong).api("GET", "/cluster").status == 401


def test_a_node_without_the_variable_knows_no_token(make_node):
    assert bearer(make_node(), TOKEN).api("GET", "/cluster").status == 401
