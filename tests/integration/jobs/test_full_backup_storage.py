# SPDX-License-Identifier: Apache-2.0
"""Backups into a volume that has no room for another one."""
import os
import pathlib

import pytest

from backup_site import QUICK_GC, BackupSite
from disks import fill

pytestmark = pytest.mark.long


@pytest.fixture(name="site")
def _site(make_node, small_disk):
    site = BackupSite(make_node(config=QUICK_GC), pathlib.Path(small_disk(40)))
    for _ in range(3):
        site.admin.put("/files/a", os.urandom(9 << 20))
        site.back_up()
    site.admin.put("/files/a", os.urandom(12 << 20))
    return site


def test_a_failed_backup_leaves_the_storage_as_it_was(site):
    before = set(site.backups.glob("backups/*"))
    cli = site.cli()
    cli("backup", "create", "backups", "--keep", "3", code=1)
    assert set(site.backups.glob("backups/*")) == before
    assert "a smaller --keep" in cli.err


def test_keeping_fewer_backups_makes_room(site):
    fill(site.backups)
    name = site.back_up(keep=1)
    assert site.listed() == {name: True}
    assert site.verify()["state"] == "done"


def test_the_last_backup_stays_if_pruning_is_not_enough(site):
    newest = max(site.listed())
    site.admin.put("/files/a", os.urandom(32 << 20))
    site.back_up("failed", keep=1)
    assert site.listed() == {newest: True}
    assert site.verify()["state"] == "done"
