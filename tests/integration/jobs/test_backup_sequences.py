# SPDX-License-Identifier: Apache-2.0
"""Random sequences of publishing, deleting, retention, garbage collection, backup, pruning, key rotation and
damage, over all formats. After each sequence, every backup that is listed as complete restores into an empty
node, and each format's driver reads every version that was published when the backup was made.

The seed decides the steps, but not which object is damaged, because the server names objects at random.
PANTERA_TEST_BACKUP_SEEDS=FIRST-LAST runs other seeds."""
import copy
import hashlib
import os
from dataclasses import dataclass

import pytest

from backup_site import QUICK_GC, BackupSite, objects, spoil
from deletions import Deletions
from drivers import FORMATS
from package_sequence import LONG_SEEDS, PackageSequence
from pantera import wait_until

RECORD_BYTES = 64  # of a backup's list of objects; a record begins with a name (16 bytes) and a SHA-256
HARMS = (spoil, os.unlink, lambda path: os.truncate(path, path.stat().st_size // 2))


@dataclass
class Saved:
    """What a backup must give back: (repository, package) → version → bytes."""
    packages: dict
    metadata_only: bool
    store_repaired: bool = False  # since the backup; a repair gives an object another name


class Sequence(PackageSequence):
    """A node, and a model of what it and its backups hold."""

    def __init__(self, site, seed):
        super().__init__(site, seed, FORMATS)
        self.saved = {}
        self.lost_after_deletion = set()  # objects that complete backups need only for deleted files

    # --- the steps ---

    def collect(self):
        """Also purges the deleted files, so that every object left is one that a backup must not lose."""
        for repo in self.kinds:
            Deletions(self.site.admin, repo).purge()
        self.site.collect_garbage()

    def back_up(self, may_fail=False):
        """Also prunes. That never costs the last complete backup with artifacts."""
        metadata_only, keep = self.random.random() < 0.35, self.random.choice([0, 1, 2, 3])
        before = self.complete(metadata_only=False)
        row = self.site.job("/backups", storage="backups", metadata_only=metadata_only, keep=keep)
        assert row["state"] == "done" or (may_fail and row["progress"].get("lost")), row
        name, listed = row["progress"]["backup"], self.site.listed()
        self.saved[name] = Saved(copy.deepcopy(self.packages), metadata_only)
        assert listed[name] == (row["state"] == "done"), row
        if metadata_only or not listed[name]:
            assert set(before) <= set(listed)
        elif keep:
            assert self.complete(metadata_only=False) == [*before, name][-keep:]

    def damage_store(self):
        """A backup may run before the repair. Bytes that no backup has are put back from outside."""
        self.collect()
        path = self.random.choice([p for p in objects(self.site.node.data) if p.stat().st_size])
        data, has_copy = path.read_bytes(), any(path.name in self.needs(name) for name in self.complete())
        self.random.choice(HARMS)(path)
        if self.random.random() < 0.7:
            self.back_up(may_fail=True)
            has_copy = any(path.name in self.needs(name) for name in self.complete())
        if not has_copy:
            path.write_bytes(data)
            return
        row = self.site.job("/check", repair=True, backups="backups")
        assert row["state"] == "done" and row["progress"]["repaired"] == 1, row
        for saved in self.saved.values():
            saved.store_repaired = True

    def damage_backup(self):
        """Only this backup is verified; the others that share the object must not stay complete wrongly."""
        self.collect()
        if not self.complete():
            return
        name = self.random.choice(self.complete())
        needed = self.needs(name).keys() - self.lost_after_deletion
        copies = [p for p in objects(self.site.backups) if p.name in needed and p.stat().st_size]
        live = {p.name for p in objects(self.site.node.data)}
        copies += [p for p in copies if p.name not in live] * 20  # nothing can replace these
        files = [self.site.backups / "backups" / f"{name}.{suffix}" for suffix in ("db", "objects")]
        path = self.random.choice(files if self.random.random() < 0.2 else copies)
        data = path.read_bytes()
        self.random.choice(HARMS)(path)
        row = self.site.verify(backup=name)
        mended = path.exists() and path.read_bytes() == data
        if not mended and row["state"] == "done" and path in copies:
            self.verify_all_that_need(path.name)
        else:
            assert (row["state"] == "done", self.site.listed()[name]) == (mended, mended), row

    def verify_all_that_need(self, lost):
        """backups.md: a backup stays complete without a deleted file. The restores show that it was one."""
        self.lost_after_deletion.add(lost)
        for name in [name for name in self.complete() if lost in self.needs(name)]:
            row = self.site.verify(backup=name)
            assert self.site.listed()[name] == (row["state"] == "done"), row
            assert row["state"] == "failed" or "(deleted) is lost" in str(row["progress"]["warnings"]), row

    STEPS = (["publish"] * 4 + ["back_up"] * 4
             + ["delete", "retain", "collect", "rotate", "damage_store", "damage_backup"] * 2)

    def run(self, count):
        for step in [*self.random.choices(self.STEPS, k=count), "back_up", "publish"]:
            print(step)  # pytest shows the sequence of a failed test
            getattr(self, step)()
            self.assert_copies_are_whole()
        self.collect()

    # --- the backups ---

    def complete(self, metadata_only=None):
        return [name for name, complete in self.site.listed().items()
                if complete and metadata_only in (None, self.saved[name].metadata_only)]

    def needs(self, name):
        """The name of each object → its SHA-256."""
        records = (self.site.backups / "backups" / f"{name}.objects").read_bytes()
        return {records[at:at + 16].hex(): records[at + 16:at + 48]
                for at in range(0, len(records), RECORD_BYTES)}

    def assert_copies_are_whole(self):
        """Most backups are pruned before the end, so this looks at their files after every step."""
        copies = {(p.name, hashlib.sha256(p.read_bytes()).digest()) for p in objects(self.site.backups)}
        for name in self.complete():
            missing = dict(self.needs(name).items() - copies)
            assert missing.keys() <= self.lost_after_deletion, name

    def assert_restores(self, name, new):
        """A backup of the metadata relies on the store: files that have left it may be named as lost."""
        saved = self.saved[name]
        order = {"storage": "backups", "backup": name, "secret_key": self.site.key(),
                 "keep_storages": saved.metadata_only}
        new.admin.must("POST", "/restore", order, status=(202,))
        wait_until("the end of the session", lambda: new.admin.api("GET", "/jobs").status == 401)
        new.sign_in()
        (row,) = new.admin.must("GET", "/jobs")["items"]
        assert row["state"] == "done" or saved.metadata_only, row
        for package, versions in saved.packages.items():
            self.await_index(new, package, versions)
            for version, data in versions.items():
                has_left = saved.store_repaired or version not in self.packages[package]
                response = self.download(new, package, version)
                excused = row["state"] == "failed" and has_left and response.status >= 400
                assert excused or (response.status, response.body) == (200, data), (name, package, version)


@pytest.mark.parametrize("seed, steps", [
    (0, 6), *(pytest.param(seed, 40, marks=pytest.mark.long) for seed in LONG_SEEDS)])
def test_complete_backups_restore(make_node, tmp_path, seed, steps):
    sequence = Sequence(BackupSite(make_node(config=QUICK_GC), tmp_path / "backups"), seed)
    sequence.run(steps)
    complete = sequence.complete()
    assert complete
    sequence.site.node.kill()
    for name in complete:
        new = BackupSite(make_node(config=QUICK_GC), tmp_path / "backups")
        sequence.assert_restores(name, new)
        new.node.kill()
