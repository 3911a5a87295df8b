# SPDX-License-Identifier: Apache-2.0
"""Random sequences of backups with clones, second clusters and changed keys, all on one bucket. No cluster
deletes an object that another one has acknowledged and still needs. That ends for a clone when a takeover
overrules it, because the operator has then given it up. Odd seeds also ship a log.

PANTERA_TEST_BACKUP_SEEDS=FIRST-LAST runs other seeds."""
import contextlib
import random

import pytest

from deletions import delete_for_good
from disaster_site import Operator
from ownership import EAGER, clone_of, is_copy, wait_claim, wait_renewals
from package_sequence import LONG_SEEDS
from pantera import wait_until
from shipping import wait_shipped
from slow_bucket import BucketHandler, SlowBucket

RESTORE = ("backup", "restore", "backups", "--key-file", "cluster.key")
MOST_OTHERS = 3


class KeyHandler(BucketHandler):
    def parse_request(self):
        if not super().parse_request():
            return False
        if f"Credential=key{self.server.key}/" in self.headers["Authorization"]:
            return True
        self.body()
        self.answer(403, b"<Error><Code>InvalidAccessKeyId</Code></Error>")
        self.wfile.flush()
        return False


class LockedBucket(SlowBucket):
    """Accepts only its newest access key."""

    def __init__(self):
        super().__init__()
        self.RequestHandlerClass, self.key = KeyHandler, 0

    def storage(self):
        storage = super().storage()
        storage["credentials"]["accessKeyId"] = f"key{self.key}"
        return storage

    def markers(self):
        return [key for key in self.objects.copy() if key.startswith("owners/")]


class Party(Operator):
    """A cluster, and the files that it needs: path → bytes."""

    def __init__(self, role, node, first=None):
        super().__init__(node, first and first.node)
        self.role, self.needs = role, dict(first.needs) if first else {}


class Sequence:
    def __init__(self, make_node, bucket, folder, seed):
        self.make_node, self.bucket, self.random = make_node, bucket, random.Random(seed)
        self.backups, self.ships = {"type": "fs", "path": str(folder)}, seed % 2
        self.owner, self.others = self.start("owner"), []
        if self.ships:  # a longer period would keep all garbage
            self.owner.run("settings", "set", "backup", "period=3s", "storage=backups")
            wait_shipped(self.owner.admin)
        self.write(self.owner)

    def start(self, role, first=None):
        storage = {} if role == "spare" else {"storage": self.bucket.storage()}
        party = Party(role, self.make_node(EAGER | storage), first)
        party.admin.must("PUT", "/storages/backups", self.backups)
        return party

    def parties(self, *roles):
        return [party for party in (self.owner, *self.others) if not roles or party.role in roles]

    def add(self, party):
        self.others.append(party)
        if len(self.others) > MOST_OTHERS:
            self.others.pop(0).node.kill()

    def write(self, party):
        for _ in range(3):
            path, data = f"/files/{self.random.randbytes(8).hex()}", self.random.randbytes(100)
            party.admin.put(path, data)
            party.needs[path] = data

    def delete(self, party):
        path = self.random.choice(list(party.needs))
        delete_for_good(party.admin, path)
        return party.needs.pop(path)

    def wait_renewals(self, count):
        wait_renewals(self.bucket.markers, count * len(self.parties("owner", "clone", "stranger")))

    # --- the steps ---

    def back_up(self):
        return self.owner.cli.json("backup", "create", "backups", "--keep", "2")["progress"]["backup"]

    def clone(self):
        """The owner fills keys that the snapshot has as reserved. It frees none before it sees the clone."""
        wait_claim(self.owner.admin, "owned", "disputed")
        node, needs = clone_of(self.owner.node, self.make_node), dict(self.owner.needs)
        self.write(self.owner)
        self.wait_renewals(3)
        clone = Party("clone", node.start())
        clone.needs = needs
        wait_until("the clone knows that it is a copy", lambda: is_copy(clone.admin))
        wait_claim(self.owner.admin, "disputed")
        self.add(clone)

    def stranger(self):
        self.add(self.start("stranger"))

    def spare(self):
        name, spare = self.back_up(), self.start("spare", self.owner)
        spare.run(*RESTORE, name)
        spare.run("login")
        spare.run("backup", "create", "backups", "--keep", "1")
        self.add(spare)

    def restore_beside_the_owner(self):
        name, second = self.back_up(), self.start("second", self.owner)
        second.run(*RESTORE, name, "--keep-storages", code=1)
        second.node.kill()

    def change_key(self):
        self.bucket.key += 1
        for party in self.parties("owner", "clone", "overruled", "stranger"):
            party.admin.must("PUT", "/storages/default", self.bucket.storage())

    def restart(self):
        node = self.random.choice(self.parties()).node
        node.kill()
        node.start()

    def sweep(self):
        """Each cluster tries to delete what it does not know."""
        for party in self.parties():
            party.run("check", "--quick", "--delete-surplus", code=None)

    def take_over(self):
        """The clones keep running, and must still harm nobody."""
        self.owner.run("backup", "take-over")
        for clone in self.parties("clone"):
            clone.role = "overruled"

    def lose_owner(self):
        """The bucket's key is lost with it."""
        self.take_over()
        self.back_up()
        if self.ships:
            self.write(self.owner)
            wait_shipped(self.owner.admin)
        self.owner.node.kill()
        self.owner.role = "lost"
        self.change_key()
        self.owner = self.start("owner", self.owner)
        self.owner.run(*RESTORE, "--keep-storages")
        self.owner.run("login")
        self.owner.run("backup", "allow-deletions")

    def assert_all_have_their_files(self):
        for party in self.parties():
            assert party.role == "overruled" or not party.lacks(party.needs), party.role

    def run(self, steps):
        for step in steps:
            print(step)  # pytest shows the sequence of a failed test
            getattr(self, step)()
            for party in self.parties():
                self.write(party)
                self.delete(party)
            self.wait_renewals(1)
            self.assert_all_have_their_files()
        self.take_over()
        self.assert_owner_collects()
        self.assert_all_have_their_files()

    def assert_owner_collects(self):
        """Clusters that never delete would keep the invariant too."""
        data = self.delete(self.owner)
        wait_until("the object is collected", lambda: data not in self.bucket.objects.copy().values(), 60)


SHORT = ["stranger", "clone", "change_key", "sweep"]
STEPS = [*SHORT, "back_up", "spare", "restore_beside_the_owner", "restart", "take_over", "lose_owner"]


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in LONG_SEEDS)])
def test_no_cluster_deletes_what_another_needs(make_node, tmp_path, seed):
    with contextlib.closing(LockedBucket()) as bucket:
        sequence = Sequence(make_node, bucket, tmp_path / "backups", seed)
        steps = STEPS + sequence.random.choices(STEPS, k=5)
        sequence.random.shuffle(steps)
        sequence.run(steps if seed else [*SHORT, "clone"])  # a second clone, made during the dispute
