# SPDX-License-Identifier: Apache-2.0
"""An operator sees a failing upstream in the console, and switches its proxy offline there."""
import contextlib

import pytest

from browser import use
from pantera import wait_until
from upstream import Upstream


@pytest.mark.long
def test_a_failing_proxy_is_switched_offline(make_node, tmp_path):
    node = make_node()
    admin = node.admin()

    def states():
        items = admin.must("GET", "/dashboard/repositories")["items"]
        return [item.get("upstream", {}).get("state") for item in items]

    with contextlib.closing(Upstream()) as up:
        repo = {"type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}
        admin.must("PUT", "/repositories/mirror", {"repo": repo})
        up.every = up.status(503)
        admin.get("/mirror/a", 503)
        wait_until("the failure", lambda: "failing" in states())
        use("outage", [node], tmp_path)
        assert b"offline" in admin.get("/mirror/b", 503).body
        assert up.count("b") == 0
