# SPDX-License-Identifier: Apache-2.0
"""The console serves the manual, also when nobody can sign in."""
from pathlib import Path

import pytest

from browser import use
from pantera import ROOT, wait_until


def test_reading_and_searching(make_node, tmp_path):
    pages = [str(path.relative_to(ROOT)) for path in Path(ROOT, "docs").rglob("*.md")]
    use("manual", [make_node()], tmp_path, pages=pages)


@pytest.mark.long
def test_recovery_steps_without_a_majority(make_cluster, tmp_path):
    survivor, *others = make_cluster().nodes
    admin = survivor.admin()
    for node in others:
        node.kill()
    wait_until("the lease to end", lambda: admin.api("GET", "/auth/me").status == 503)
    use("manual_outage", [survivor], tmp_path)
