# SPDX-License-Identifier: Apache-2.0
"""The commands of docs/operate/recovery.md on versitygw, beside a registry that takes writes."""
import contextlib
import random
import re
import shutil

import pytest

from disaster_site import NPM, Bucket, Operator, Production, commands
from ownership import (
    EAGER,
    claim,
    clone_of,
    give_time_for_harm,
    is_copy,
    start_superseded,
    wait_claim,
    wait_renewals,
)
from pantera import Client, figure_of, wait_until
from shipping import moment, wait_shipped, wait_state
from webhook_receiver import Receiver

pytestmark = pytest.mark.long


class Drill(contextlib.ExitStack):
    def __init__(self, folder, make_node, make_cluster):
        super().__init__()
        self.folder, self.make_node, self.make_cluster = folder, make_node, make_cluster
        self.receiver, self.live = self.enter_context(Receiver()), self.bucket("live")
        self.production = None

    def bucket(self, name):
        bucket = Bucket(self.folder / name)
        self.callback(bucket.stop)
        return bucket

    def start(self, three_nodes=False, backups=None):
        storage = self.live.storage()
        nodes = self.make_cluster(storage, EAGER).nodes if three_nodes else [self.node_on(self.live)]
        self.production = Production(nodes, self.receiver, backups)
        self.callback(self.production.stop_writes)
        return self.production

    def node_on(self, bucket):
        return self.make_node(EAGER | {"storage": bucket.storage()})

    def new_cluster(self, place, **storages):
        return Operator(self.node_on(place), self.production.node, **storages)

    def use_carelessly(self, copy):
        """Does all that could make a copy delete, or be heard. The last two commands may be refused."""
        assert is_copy(copy.admin) and figure_of(copy.admin, "pantera_copy") == 1
        copy.admin.put("/files/of-the-copy", b"of the copy")
        assert NPM.publish(copy.admin, "libs", "lib", "9.0.0").status == 201
        copy.run("file", "delete", "files", "1.bin")
        copy.run("repo", "purge", "files", "--yes")
        copy.run("settings", "set", "backup", "period=0s")
        copy.run("backup", "allow-deletions", code=None)
        copy.run("check", "--quick", "--delete-surplus", code=None)
        give_time_for_harm()

    def assert_production_is_unharmed(self):
        production = self.production
        production.wait_writes()
        production.stop_writes()
        assert claim(production.admin) == "owned" and not is_copy(production.admin)
        production.assert_has_exactly(production.files)
        self.receiver.wait(*(path.split("/")[2] for path in production.files if path.startswith("/files/")))
        assert not re.findall("of-the-copy|artifact_deleted|cluster_restored", str(self.receiver.taken))
        production.lose_nodes()
        self.assert_restores(self.live, production.files)

    def assert_restores(self, bucket, files):
        new = self.new_cluster(bucket)
        new.follow("Losing all nodes")
        new.assert_has_exactly(files)
        self.assert_is_production(new)

    def assert_is_production(self, new):
        name = f"of-{new.node.port}"
        new.admin.put(f"/files/{name}", name.encode())
        self.receiver.wait(name)
        wait_shipped(new.admin)
        wait_claim(new.admin, "owned")
        assert not is_copy(new.admin) and figure_of(new.admin, "pantera_deletions_held") == 0


@pytest.fixture(name="drill")
def drill_fixture(tmp_path, make_node, make_cluster):
    with Drill(tmp_path, make_node, make_cluster) as drill:
        yield drill


def named(files, said):
    return {path for path in files if path[1:] in said}


def test_a_rehearsal_on_the_same_bucket(drill):
    files = drill.start(three_nodes=True).shipped_files()
    slip, restore = drill.new_cluster(drill.live), commands("Losing all nodes")[0]
    slip.run(*restore, "--dry-run", code=1)
    slip.run(*restore, code=1)
    assert slip.lacks(files) == set(files)
    slip.node.kill()

    spare = drill.new_cluster(drill.bucket("spare"), bucket=drill.live.storage())
    spare.follow("From production's bucket")
    assert not spare.lacks(files)
    drill.use_carelessly(spare)
    assert not drill.live.has(b"of the copy")
    drill.assert_production_is_unharmed()


def test_a_rehearsal_on_a_copy_of_the_bucket(drill):
    files, live, second = drill.start().shipped_files(), drill.live, drill.bucket("second")
    live.copy_to(second, live.keys("backups/"))
    live.copy_to(second, live.keys("blobs/") + live.markers())
    drill.production.wait_writes(20)

    copy = drill.new_cluster(second)
    copy.follow("On a copy of the bucket")
    assert not copy.lacks(files)
    drill.use_carelessly(copy)
    assert second.has(b"of the copy") and not live.has(b"of the copy")
    drill.assert_production_is_unharmed()


def test_a_rehearsal_on_a_cloned_volume(drill):
    production = drill.start()
    files = production.shipped_files()
    node = clone_of(production.node, drill.make_node)
    production.wait_writes(20)
    wait_renewals(drill.live.markers)

    clone = Operator(node.start())
    for side in (clone, production):
        wait_claim(side.admin, "disputed")
        wait_state(side.admin, "foreign_log")
        assert figure_of(side.admin, "pantera_storages_disputed") == 1
        assert not side.lacks(files)
    drill.use_carelessly(clone)
    clone.run("backup", "take-over", code=1)
    production.follow("On a cloned volume")
    wait_claim(clone.admin, "yielded")
    assert clone.serves("/files/of-the-copy", b"of the copy")
    drill.assert_production_is_unharmed()


def test_a_snapshot_replaces_a_lost_volume(drill):
    production = drill.start()
    files = production.shipped_files()
    node = clone_of(production.node, drill.make_node, is_rehearsal=False)
    wait_renewals(drill.live.markers)
    production.lose_nodes()

    new = Operator(start_superseded(node))
    new.follow("Restoring a volume snapshot")
    assert not new.lacks(files)
    drill.assert_is_production(new)


def test_a_restore_with_a_new_key(drill):
    production = drill.start()
    early, time = production.shipped_files(), moment()
    production.wait_writes()
    production.stop_writes()
    drill.live.replace_key("second")
    Operator(production.node, bucket=drill.live.storage()).follow("Losing the bucket's key")
    assert not production.lacks(production.files)
    wait_shipped(production.admin)
    (look,) = commands("Undoing a mistake")
    look[look.index("--time") + 1] = time
    assert "restore point:" in production.run(*look)
    production.lose_nodes()
    drill.live.replace_key("third")

    spare = drill.new_cluster(drill.bucket("spare"), bucket=drill.live.storage())
    for words in commands("From production's bucket"):
        spare.run(*words, *(["--time", time] if "restore" in words else []))
    assert not spare.lacks(early) and spare.lacks(production.files)
    drill.assert_restores(drill.live, production.files)


def test_the_loss_of_the_artifacts_bucket(drill):
    vault = drill.bucket("vault").storage()
    production = drill.start(backups=vault)
    saved = production.wait_writes()
    production.run("backup", "create", "backups")
    production.admin.put_user("after-the-backup")
    production.wait_writes()
    production.lose_nodes()
    shutil.rmtree(drill.live.folder)

    new = drill.new_cluster(drill.bucket("empty"), backups=vault)
    add, restore, login, repair, take_over = commands("Losing the artifact bucket")
    new.run(*add)
    said = new.run(*restore, code=1)
    new.run(*login)
    new.run(*repair, code=1)
    new.run(*take_over)
    lost = new.lacks(production.files)
    assert lost and lost.isdisjoint(saved) and named(production.files, said) == lost
    assert new.listed() == {path for path in production.files.keys() - lost if path.startswith("/libs/")}
    new.admin.login("after-the-backup")
    assert NPM.publish(new.admin, "libs", "lib", "2.0.0").status == 201
    drill.assert_is_production(new)


def test_the_loss_of_the_cluster_key(drill):
    vault, production = drill.bucket("vault").storage(), drill.start()
    saved = production.wait_writes()
    production.admin.must("PUT", "/storages/backups", vault)
    production.run("backup", "create", "backups")
    production.lose_nodes()

    new = Operator(drill.node_on(drill.bucket("empty")), backups=vault)
    new.follow("Losing the cluster key")
    assert not new.lacks(saved) and not is_copy(new.admin)
    wait_shipped(new.admin)


def pieces(bucket):
    return sorted(key for key in bucket.keys("backups/log/") if key.count("/") == 3)


@pytest.mark.parametrize("has_gap", [False, True], ids=["late log", "gap in the log"])
def test_a_takeover_from_a_replica_that_lacks_recent_objects(drill, has_gap):
    production, live, replica = drill.start(), drill.live, drill.bucket("replica")
    token = production.admin.must("POST", "/auth/token/generate", {"label": "revoked within the lag"})
    production.wait_writes()
    old = set(live.keys())
    production.wait_writes(50)  # more files will be missing than fit into one message
    files = production.shipped_files()
    arrived = len(pieces(live))
    production.admin.must("DELETE", f"/auth/tokens/{token['id']}")
    wait_until("more of the log", lambda: len(pieces(live)) > arrived + 2)
    production.lose_nodes()

    recent = sorted({*live.keys("blobs/"), *live.markers()} - old)
    late = random.sample(recent, len(recent) * 2 // 3)
    late_pieces = pieces(live)[arrived:arrived + 1 if has_gap else None]
    live.copy_to(replica, set(live.keys()) - {*late, *late_pieces})
    live.stop()
    late_bytes = set(map(live.read, late))
    missing = {path for path, data in files.items() if data in late_bytes}

    new = drill.new_cluster(replica)
    restore, login, repair, take_over = commands("Losing a region")
    said = new.run(*restore, code=1)
    if has_gap:
        said = new.run(*restore, "--time", re.search(r"`--time (\S+)`", said)[1], code=1)
    new.run(*login)
    assert "restore point: 20" in said and is_copy(new.admin)
    assert new.lacks(files) == missing
    new.run(*repair, code=1)
    new.run(*take_over)
    drill.assert_is_production(new)
    assert new.listed() >= {path for path in files.keys() - missing if path.startswith("/libs/")}
    Client(new.node, token=token["token"]).must("GET", "/auth/tokens")  # as the manual warns

    live.copy_to(replica, late)
    wait_until("the late files", lambda: not new.lacks(files))
    assert named(files, said) == missing
