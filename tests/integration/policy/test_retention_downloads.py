# SPDX-License-Identifier: Apache-2.0
"""Downloads keep files from the rule `unused_for`."""
from datetime import datetime

import pytest

from backup_site import BackupSite
from fake_clock import backdate, stopped_replica
from pantera import wait_until
from retention_site import running_site_fixture, site_fixture
from stand_ins import BOTH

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


@pytest.mark.long
def test_a_download_just_before_a_stop_counts(site):
    site.create("file", retention=[{"unused_for": "5d"}])
    with site.long_ago():
        for path in ("used", "unused"):
            site.send("PUT", path, path.encode())
    assert site.has("used")
    with stopped_replica(site.node) as db:
        db.execute("UPDATE counter SET value = value - 20 WHERE name = 'download_since'")
    site.client.close()
    site.run()
    assert site.has("used") and not site.has("unused")


def last_downloads(admin, repo):
    items = admin.get(f"/service/rest/v1/assets?repository={repo}").json()["items"]
    return {item["path"]: item for item in items if item["lastDownloaded"]}


def test_scripts_for_nexus_see_the_last_download(make_node):
    admin = make_node(config=BOTH).admin()
    for path in ("used", "unused"):
        admin.put(f"/files/{path}", path.encode())
    admin.get("/files/used")
    (asset,) = wait_until("the download", lambda: last_downloads(admin, "files")).values()
    assert asset["path"] == "/used"
    assert datetime.fromisoformat(asset["lastDownloaded"]) >= datetime.fromisoformat(asset["lastModified"])


@pytest.mark.long
@pytest.mark.parametrize("backup_age_days, unused_files", [(0, 1), (7, 0)])
def test_a_restore_does_not_take_lost_downloads_for_none(make_node, tmp_path, backup_age_days, unused_files):
    first = BackupSite(make_node(), tmp_path / "backups")
    first.put_repository("tools", "file", retention=[{"unused_for": "5d"}])
    first.admin.put("/tools/tool", b"tool")
    backdate(first.node, 10)
    with stopped_replica(first.node) as db:
        db.execute("REPLACE INTO counter (name, value) VALUES ('download_since', unixepoch() / 86400 - 20), "
                   "('download_partial_days', 0), "
                   "('settled_ms', (unixepoch() - ? * 86400) * 1000)", (backup_age_days,))
    first.sign_in()
    first.back_up()
    second = BackupSite(make_node(), tmp_path / "backups")
    second.restore(first)
    with stopped_replica(second.node) as db:  # The cluster's time catches up.
        db.execute("UPDATE counter SET value = unixepoch() * 1000 WHERE name = 'settled_ms'")
    second.sign_in()
    assert len(second.admin.must("GET", "/repositories/tools/retention")["items"]) == unused_files
