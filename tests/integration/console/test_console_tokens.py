# SPDX-License-Identifier: Apache-2.0
"""The console shows who still sends a revoked token."""
from browser import use
from pantera import Client, wait_until


def test_the_sender_of_a_revoked_token_is_shown(make_node, tmp_path):
    node = make_node({"dashboard": {"interval": "100ms"}})
    admin = node.admin()
    made = admin.must("POST", "/auth/token/generate", {"label": "old job"})
    admin.must("DELETE", f"/auth/tokens/{made['id']}")
    Client(node, token=made["token"]).repo("GET", "/files/a", None, {"User-Agent": "nightly/1"})
    wait_until("the report", lambda: admin.must("GET", "/rejected-tokens")["items"])
    use("token_problems", [node], tmp_path)
