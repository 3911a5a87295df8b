# SPDX-License-Identifier: Apache-2.0
"""Downloads keep files from the rule `unused_for`."""
import pytest

from fake_clock import stopped_replica
from pantera import wait_until
from retention_site import running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]


@pytest.mark.long
def test_a_download_counts_if_the_path_begins_with_a_dot(site):
    used = [".tools/setup.sh", ".editorconfig", "plain"]
    site.create("file", retention=[{"unused_for": "5d"}])
    with site.long_ago():
        for path in (*used, ".unused"):
            site.send("PUT", path, path.encode())
    assert all(site.has(path) for path in used)
    wait_until("the last download", lambda: site.select("SELECT 1 FROM download WHERE path = 'plain'"))
    with stopped_replica(site.node) as db:
        db.execute("UPDATE counter SET value = value - 20 WHERE name = 'download_since'")
    site.client.close()
    site.run()
    assert [path for path in (*used, ".unused") if site.has(path)] == used
