# SPDX-License-Identifier: Apache-2.0
"""0.4.0 wrote no markers of ownership. Its storages get them, and the restores of its manual still work."""
import os

import pytest

import upgrades
from backup_site import objects
from compat_releases import RELEASES
from disaster_site import Operator, commands
from ownership import EAGER, clone_of, give_time_for_harm, is_copy, wait_claim
from pantera import wait_until
from shipping import moment, wait_shipped

(RELEASE,) = [release for release in RELEASES if release.version == "0.4.0"]
BACKUP, CONTINUOUS = "docs/operate/backup.md", "docs/operate/continuous-backup.md"


def folder(path):
    return {"type": "fs", "path": str(path), "shared": True}


class Old(Operator):
    """A node of the release, and its files."""

    def __init__(self, make_node, store):
        self.store, self.files, self.config = store, {}, EAGER | {"storage": folder(store)}
        node = make_node(self.config, start=False)
        node.program = RELEASE.program
        super().__init__(node.start())
        self.write()

    def write(self, count=3):
        for _ in range(count):
            path, data = f"/files/{len(self.files)}", os.urandom(100)
            self.admin.put(path, data)
            self.files[path] = data

    def ship(self):
        self.run("settings", "set", "backup", "period=7d")
        wait_shipped(self.admin)
        self.write()
        wait_shipped(self.admin)


@pytest.fixture(name="old")
def old_fixture(make_node, tmp_path):
    return Old(make_node, tmp_path / "store")


def assert_collects(site, store):
    data = os.urandom(100)
    site.admin.put("/files/short-lived", data)
    (path,) = objects(store, data)
    site.run("file", "delete", "files", "short-lived")
    site.run("repo", "purge", "files", "--yes")
    wait_until("the object is collected", lambda: not path.exists(), 60)


def assert_succeeds(new, old, is_elsewhere=False):
    new.run("login")
    new.follow("After a restore", RELEASE.source(BACKUP))
    assert not new.lacks(old.files)
    if is_elsewhere:  # In other storages, it could be a rehearsal.
        assert is_copy(new.admin)
        new.run("backup", "take-over")
    wait_until("it is no copy", lambda: not is_copy(new.admin))


def test_an_upgraded_storage_gets_its_marker(old):
    assert not (old.store / "owners").exists()
    upgrades.replace(old.node, upgrades.TODAY)
    os.remove(old.cli.program)  # The next Operator links today's program.
    wait_claim(old.admin, "owned")
    wait_until("a marker", lambda: list(old.store.glob("owners/*")))
    assert_collects(Operator(old.node), old.store)
    assert not is_copy(old.admin) and not old.lacks(old.files)


def test_an_upgrade_on_a_cloned_volume_deletes_no_newer_file(old, make_node):
    clone = clone_of(old.node, make_node)
    old.write(20)
    clone.start()
    give_time_for_harm()
    old.write(20)
    give_time_for_harm()
    assert not old.lacks(old.files)


def test_the_newest_state_of_the_log(old, make_node):
    old.ship()
    old.node.kill()
    new = Operator(make_node(old.config), old.node)
    assert "restore point:" in new.follow("Restoring the newest state", RELEASE.source(CONTINUOUS))
    assert_succeeds(new, old)
    wait_shipped(new.admin)


def test_an_earlier_moment_on_a_spare_node(old, make_node):
    old.ship()
    time = moment()
    old.run("file", "delete", "files", "0")
    wait_shipped(old.admin)
    spare = Operator(make_node(EAGER), old.node, **{"first-storage": folder(old.store)})
    add, restore = commands("Going back in time", RELEASE.source(CONTINUOUS))[1:3]
    restore[restore.index("--time") + 1] = time
    for words in (add, restore, ["login"]):
        spare.run(*words)
    assert not spare.lacks(old.files) and is_copy(spare.admin)
    old.write()
    wait_shipped(old.admin)


@pytest.mark.parametrize("keeps_storage", [False, True], ids=["full", "metadata"])
def test_a_backup(old, make_node, tmp_path, keeps_storage):
    old.admin.must("PUT", "/storages/backups", folder(tmp_path / "backups"))
    old.run("backup", "create", "backups", *["--metadata-only"] * keeps_storage)
    old.node.kill()
    new = Operator(make_node(EAGER | {"storage": folder(tmp_path / "new")}), old.node)
    new.admin.must("PUT", "/storages/backups", folder(tmp_path / "backups"))
    (restore,) = commands("Restore", RELEASE.source(BACKUP))
    new.run(*restore, *["--keep-storages"] * keeps_storage)
    assert_succeeds(new, old, is_elsewhere=not keeps_storage)
    assert_collects(new, old.store if keeps_storage else tmp_path / "new")
