# SPDX-License-Identifier: Apache-2.0
"""The console turns the continuous backup on, and shows its lag and its problems."""
import pytest

from browser import use
from pantera import wait_until


@pytest.mark.long
def test_lag_and_problem(make_node, tmp_path):
    config = {"storage": {"type": "fs", "path": str(tmp_path / "store")}}
    first = make_node(config)
    admin = first.admin()
    admin.put("/files/one", b"1")
    admin.put_user("ann", roles=["reader"])
    use("continuous", [first], tmp_path / "first")
    first.kill()

    second = make_node(config | {"backup": {"period": "7d"}})
    admin = second.admin()
    wait_until("the log is found", lambda: admin.must("GET", "/backups/continuous")["state"] == "foreign_log")
    problem = admin.must("GET", "/backups/continuous")["problem"]
    use("continuous", [second], tmp_path / "second", problem=problem)
