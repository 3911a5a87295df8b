# SPDX-License-Identifier: Apache-2.0
"""A package can be restored from a backup that an earlier release has made."""
import pytest

from backup_site import BackupSite
from deletions import Deletions
from drivers import FORMATS
from upgrades import TODAY, replace, run_release, wait_state

NPM = next(kind for kind in FORMATS if kind.name == "npm")


@pytest.mark.parametrize("release", ["0.8.0", pytest.param("0.7.0", marks=pytest.mark.long)])
def test_a_backup_of_an_earlier_release(make_node, tmp_path, release):
    node = make_node(start=False)
    run_release(node, release)
    site = BackupSite(node.start(), tmp_path / "backups")
    site.put_repository("libs", "npm")
    for version in "1.0.0", "2.0.0":
        NPM.publish(site.admin, "libs", "ui", version, version)
    tarball = NPM.download(site.admin, "libs", "ui", "2.0.0").body
    site.back_up()

    replace(node, TODAY)
    site.sign_in()
    wait_state(site.admin, "done")
    site.admin.must("DELETE", "/repositories/libs/packages", {"path": "ui"})
    Deletions(site.admin, "libs").purge()
    site.cli()("package", "restore", "libs", "ui", "2.0.0", "--include-purged")
    assert NPM.versions(site.admin, "libs", "ui") == {"2.0.0"}
    assert NPM.download(site.admin, "libs", "ui", "2.0.0").body == tarball
