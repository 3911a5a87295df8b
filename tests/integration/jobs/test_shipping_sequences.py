# SPDX-License-Identifier: Apache-2.0
"""Three nodes ship their log through random sequences of publishing, deleting, retention, key rotation,
changes of leader, crashes, outages of the bucket, new bases and upgrades. After each step the test copies the
rows of a replica. A restore to the time of that entry must have the same rows, and serve the same packages.

PANTERA_TEST_BACKUP_SEEDS=FIRST-LAST runs other seeds."""
import contextlib
import copy
import datetime
import json
import pathlib
import random
import sqlite3
from dataclasses import dataclass

import pytest

import upgrades
from backup_site import QUICK_GC, BackupSite
from backups import put_storage
from drivers import FORMATS
from failing_bucket import FailingBucket
from package_sequence import LONG_SEEDS, PackageSequence
from pantera import Patient, wait_until
from shipping import wait_shipped

RANDOM_BITS = 22  # of a batch id, below its time
# What a restore changes on purpose: table → the condition of those rows.
ALWAYS_CHANGED = {
    **dict.fromkeys(["node", "excluded_member", "fetch_claim", "job", "download_reporter"], "true"),
    "remote_member": "true",
    "audit": "action = 'cluster.restore'", "counter": "name = 'job'", "download_gap": "reason = 'unreported'",
    "setting": "name IN ('deletions_held', 'predecessors', 'restored_from', 'takeover')",
    "storage_claim": "true"}
CHANGED_BY_COPYING = ["upload", "garbage", "upload_session", "upload_chunk", "storage_alias"]


@dataclass
class Moment:
    entry: int
    time: str
    tables: dict
    packages: dict


@contextlib.contextmanager
def snapshot(path):
    with contextlib.closing(sqlite3.connect(f"file:{path}?mode=ro", uri=True)) as db:
        db.execute("BEGIN")
        yield db


def without_credentials(config):
    """A restore seals the new cluster's credentials, which gives other bytes each time."""
    storage = json.loads(config)
    storage.pop("credentials", None)
    return json.dumps(storage, sort_keys=True)


def tables_of(db):
    names = db.execute("SELECT name FROM sqlite_master WHERE type = 'table' AND name NOT GLOB 'local_*'")
    rows = {name: set(db.execute(f'SELECT * FROM "{name}" WHERE NOT ({ALWAYS_CHANGED.get(name, "false")})'))
            for name, in names.fetchall()}
    # A restore saves the storages again.
    rows["storage_alias"] = {(repo, name, without_credentials(config), created, *rest)
                             for repo, name, config, created, _updated, *rest in rows["storage_alias"]}
    return rows


def last_entry(db):
    """Its index, and its time in milliseconds."""
    fields = db.execute("SELECT value FROM local_state WHERE name = 'history'").fetchone()[0].split()
    return int(fields[1], 16), int(fields[2], 16) >> RANDOM_BITS


def rfc3339(ms):
    time = datetime.datetime(1970, 1, 1) + datetime.timedelta(milliseconds=ms)
    return time.isoformat(timespec="milliseconds") + "Z"


class BucketSite(BackupSite):
    def __init__(self, node, bucket):
        self.node = node
        self.sign_in()
        put_storage(self.admin, "backups", bucket.storage())

    def sign_in(self):
        self.admin = Patient(self.node).login()
        self.admin.folder = self.node.dir


class ShippingSequence(PackageSequence):
    def __init__(self, cluster, bucket, make_node, seed):
        super().__init__(BucketSite(cluster.nodes[0], bucket), seed, random.Random(seed).sample(FORMATS, 3))
        self.cluster, self.bucket, self.make_node, self.admin = cluster, bucket, make_node, self.site.admin
        self.moments = []

    def set_period(self, period):
        self.admin.must("PUT", "/settings/backup", {"period": period, "storage": "backups"})

    def write_one_entry(self):
        self.admin.put_role("probe", {random.randbytes(8).hex(): ["read"]})

    def wait_for_all_nodes(self):
        for node in self.cluster.nodes:
            node.wait_ready(60)
        self.write_one_entry()

    def try_moment(self):
        """A time names an entry only if the next one is later. That next write also gets the entry shipped,
        even if it is only bookkeeping."""
        replica = f"{self.site.node.data}/replica.db"
        with snapshot(replica) as db, snapshot(replica) as later:
            entry, ms = last_entry(db)
            self.write_one_entry()
            next_entry, next_ms = last_entry(later)
            if next_entry != entry + 1 or next_ms == ms:
                return None
            return Moment(entry, rfc3339(ms), tables_of(db), copy.deepcopy(self.packages))

    def note_moment(self):
        self.moments.append(wait_until("an entry with a time of its own", self.try_moment))

    def bases(self):
        return {key for key in self.bucket.objects.copy() if "-base-" in key and key.endswith(".json")}

    def lines(self):
        return {key for key in self.bucket.objects.copy() if key.endswith(".line")}

    # --- the steps; none waits for the shipping first, so faults meet entries that are not yet stored ---

    def ship(self):
        self.set_period("1h")
        wait_shipped(self.admin)

    def change_leader(self):
        upgrades.make_leader(self.admin, self.random.choice(self.cluster.others(self.cluster.leader())))
        self.wait_for_all_nodes()

    def crash(self, node):
        """The next leader ships the rest from its memory, so only one node at a time may forget it."""
        node.kill()
        self.cluster.leader()
        node.start()
        self.wait_for_all_nodes()
        wait_shipped(self.admin)

    def kill_leader(self):
        self.crash(self.cluster.leader())

    def kill_follower(self):
        self.crash(self.random.choice(self.cluster.others(self.cluster.leader())))

    def fail_store(self):
        self.bucket.failed.clear()
        with self.bucket.outage(self.random.choice(["503", "down", "frozen"])):
            self.publish()
            wait_until("a failed request", lambda: self.bucket.failed)
            self.note_moment()
            self.random.choice([self.delete, self.rotate, self.change_leader])()
        wait_shipped(self.admin)

    def prune(self):
        """A short period makes new bases and drops the past, so the past is checked first."""
        self.assert_moments_restore()
        old = self.bases()
        self.set_period("1s")

        def are_gone():
            self.write_one_entry()
            return not old & self.bases()

        wait_until("the end of the old bases", are_gone, 60, 0.3)
        self.ship()

    def replace_programs(self, program):
        for node in self.cluster.nodes:
            upgrades.replace(node, program)
            self.wait_for_all_nodes()
            if self.moments:
                wait_shipped(self.admin)
        upgrades.wait_state(self.admin, "done")

    def upgrade(self):
        self.replace_programs(upgrades.next_release())

    def run(self, steps):
        for step in ["ship", *steps]:
            print(step)  # pytest shows the sequence of a failed test
            getattr(self, step)()
            self.note_moment()
        wait_shipped(self.admin)
        assert len(self.lines()) == 1, "the log has a gap"

    # --- restoring ---

    def restore_and_halt(self, new, moment, keep_storages):
        """Without its configuration the node cannot start over, so nothing changes the restored file."""
        order = {"storage": "backups", "secret_key": self.site.key(), "time": moment.time, "reapply": False,
                 "include_purged": True, "keep_storages": keep_storages}
        pathlib.Path(new.node.dir, "pantera.yml").unlink()
        number = new.admin.must("POST", "/restore", order, status=(202,))["id"]

        def has_halted():
            if not new.node.alive():
                return True
            job = new.admin.api("GET", f"/jobs/{number}").json()
            assert job.get("state") != "failed", job
            return False

        wait_until("the end of the restore", has_halted, 120, 0.1)

    def assert_restores(self, moment, keep_storages=False):
        node = self.make_node(start=False)
        node.program = self.site.node.program
        new = BucketSite(node.start(), self.bucket)
        self.restore_and_halt(new, moment, keep_storages)
        with snapshot(f"{node.data}/restored.db") as db:
            tables = tables_of(db)
            state, progress = db.execute("SELECT state, progress FROM job").fetchone()
        progress = json.loads(progress)
        assert (state, progress["reached"], progress["entry"]) == ("done", moment.time, moment.entry)
        assert tables.keys() == moment.tables.keys()
        for name in tables.keys() - ([] if keep_storages else CHANGED_BY_COPYING):
            assert tables[name] == moment.tables[name], (name, moment.entry)

        node.start()
        new.sign_in()
        for package, versions in moment.packages.items():
            self.await_index(new, package, versions)
            for version, data in versions.items():
                assert self.download(new, package, version).body == data, (moment.entry, package, version)
        node.kill()

    def assert_moments_restore(self):
        wait_shipped(self.admin)
        while self.moments:
            self.assert_restores(self.moments.pop())

    def assert_survives_total_loss(self, moment):
        for node in self.cluster.nodes:
            node.kill()
        self.assert_restores(moment, keep_storages=True)


FAULTS = ["rotate", "change_leader", "kill_leader", "fail_store"]
STEPS = [*FAULTS, "kill_follower", "publish", "publish", "delete", "retain"]


@pytest.fixture(name="failing_bucket")
def failing_bucket_fixture():
    with contextlib.closing(FailingBucket()) as bucket:
        yield bucket


def test_the_state_after_faults_is_restored(make_cluster, make_node, failing_bucket):
    sequence = ShippingSequence(make_cluster(config=QUICK_GC), failing_bucket, make_node, 0)
    sequence.run([*FAULTS, "delete"])
    sequence.assert_survives_total_loss(sequence.moments[-2])


@pytest.mark.long
@pytest.mark.parametrize("seed", LONG_SEEDS)
def test_every_moment_is_restored_across_two_upgrades(make_cluster, make_node, failing_bucket, seed):
    upgrades.next_release()
    cluster = make_cluster(config=QUICK_GC, prepare=upgrades.run_previous)
    sequence = ShippingSequence(cluster, failing_bucket, make_node, seed)
    sequence.replace_programs(upgrades.TODAY)
    steps = [*STEPS, *sequence.random.choices(STEPS, k=5), "prune", "upgrade"]
    sequence.random.shuffle(steps)
    sequence.run(steps)
    last = sequence.moments.pop()
    sequence.assert_moments_restore()
    sequence.assert_survives_total_loss(last)
