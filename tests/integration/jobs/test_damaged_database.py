# SPDX-License-Identifier: Apache-2.0
"""A single node with default settings gets its database back, with the command that its error prints."""
import contextlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import uuid

import pytest

from disaster_site import NPM, Operator
from disks import fill, leave
from pantera import Client, binary, wait_until
from s3 import S3
from shipping import wait_shipped

DEFAULTS = {"PANTERA_BACKUP_AUTOMATIC": "true"}
LONG = pytest.mark.long


def overwrite(path, start=0):
    with open(path, "r+b") as file:
        file.seek(start)
        file.write(b"\xa5" * (os.path.getsize(path) - start))


def replica_files(node):
    return list(pathlib.Path(node.data).glob("replica.db*"))


def damage_replica(node):
    for path in replica_files(node):
        overwrite(path)


def damage_log(node):
    for path in pathlib.Path(node.data, "raft").iterdir():
        overwrite(path)


def lose_replica(node):
    for path in replica_files(node):
        path.unlink()


def lose_replica_and_log(node):
    lose_replica(node)
    shutil.rmtree(f"{node.data}/raft")


def lose_all_but_the_key(node):
    lose_replica_and_log(node)
    os.unlink(f"{node.data}/node.json")


def advised_command(node):
    """Waits until the node has ended, and returns the command in its last words."""
    wait_until("the end of the node", lambda: not node.alive())
    (command,) = set(re.findall(r"run `panterad (.*?)`", node.tail(3)))
    return shlex.split(command)


def panterad(*words, code=0):
    done = subprocess.run([binary(), *words], capture_output=True, text=True, check=False, timeout=120,
                          env={})
    assert done.returncode == code, done.stdout + done.stderr
    return done.stdout + done.stderr


class DamagedNode(Operator):
    def __init__(self, node):
        super().__init__(node)
        self.run("repo", "create", "libs", "npm")
        wait_shipped(self.admin)

    def work(self):
        self.tokens = [self.admin.must("POST", "/auth/token/generate", {"label": name})
                       for name in ("kept", "revoked")]
        assert NPM.publish(self.admin, "libs", "lib", "1.0.0").status == 201
        self.admin.must("DELETE", f"/auth/tokens/{self.tokens[1]['id']}")
        self.admin.put("/files/last", b"the last upload")
        wait_shipped(self.admin)

    def restore(self, code=0):
        """Returns what the command has printed."""
        key = pathlib.Path(self.node.data, "cluster.key").read_text()
        command = advised_command(self.node)
        damaged = {path.name: path.read_bytes() for path in replica_files(self.node)}
        said = panterad(*command, code=code)
        (aside,) = re.findall(r"The old database is in '(.*)'", said)
        assert {name: pathlib.Path(aside, name).read_bytes() for name in damaged} == damaged
        self.node.start()
        assert pathlib.Path(self.node.data, "cluster.key").read_text() == key
        self.run("login")
        return said

    def assert_has_everything(self):
        answers = [Client(self.node, token=token["token"]).repo("GET", "/files/last")
                   for token in self.tokens]
        assert (answers[0].body, answers[1].status) == (b"the last upload", 401)
        assert set(NPM.versions(self.admin, "libs", "lib")) == {"1.0.0"}
        self.admin.put(f"/files/{os.urandom(4).hex()}", b"afterwards")
        wait_shipped(self.admin)
        assert "paused" not in self.run("status", code=None)


def test_changes_that_the_backup_lacks_come_from_the_raft_log(make_node):
    site = DamagedNode(make_node(env=DEFAULTS))
    pieces = pathlib.Path(site.node.data, "blobs/backups/log")
    site.admin.put("/files/first", b"first")
    wait_shipped(site.admin)
    shipped = set(pieces.glob("*/*"))
    site.work()
    site.node.kill()
    assert [piece.unlink() for piece in set(pieces.glob("*/*")) - shipped]
    damage_replica(site.node)
    site.node.start(wait=False)
    assert "warning" not in site.restore()
    site.assert_has_everything()
    site.run("retention", "run")  # Deletions are not on hold.


@pytest.mark.parametrize("damage", [lose_all_but_the_key, pytest.param(damage_log, marks=LONG),
                                    pytest.param(lose_replica_and_log, marks=LONG)])
def test_without_the_raft_log_the_last_changes_are_in_doubt(make_node, damage):
    site = DamagedNode(make_node(env=DEFAULTS))
    site.work()
    site.node.kill()
    damage(site.node)
    site.node.start(wait=False)
    assert re.search("partially restored: .* after 20.*Raft log is missing or damaged", site.restore(code=1))
    site.run("backup", "allow-deletions")
    site.assert_has_everything()


@LONG
def test_damage_while_the_node_runs_and_a_second_loss(make_node):
    site = DamagedNode(make_node(env=DEFAULTS))
    site.work()
    assert "this node is running" in panterad("-f", f"{site.node.dir}/pantera.yml", "--restore", code=1)
    for path in replica_files(site.node):
        if not path.name.endswith("-shm"):
            overwrite(path, 4096)

    def has_ended():
        with contextlib.suppress(Exception):
            site.admin.repo("PUT", f"/files/{os.urandom(4).hex()}", b"x")
            site.admin.api("GET", "/search?q=lib")
        return not site.node.alive()

    wait_until("the node meets the damage", has_ended)
    site.restore()
    site.assert_has_everything()

    site.admin.put("/files/between", b"between")
    wait_shipped(site.admin)
    site.node.kill()
    lose_replica(site.node)
    site.node.start(wait=False)
    site.restore()
    site.assert_has_everything()
    assert site.serves("/files/between", b"between")


@LONG
def test_the_backup_is_found_in_the_bucket_that_it_has_moved_to(make_node, tmp_path):
    bucket = S3(tmp_path / "s3")
    try:
        site = DamagedNode(make_node({"storage": bucket.storage("files")}, DEFAULTS))
        shutil.copy(f"{site.node.data}/cluster.key", site.cli.home)
        site.run("backup", "setup", f"s3://{bucket.bucket}/backups", "--key-file", "cluster.key")
        site.work()
        site.node.kill()
        damage_replica(site.node)
        site.node.start(wait=False)
        site.restore()
        site.assert_has_everything()
    finally:
        bucket.stop()


def test_a_missing_backup_is_not_replaced_by_the_stale_one(make_node, tmp_path):
    site = DamagedNode(make_node(env=DEFAULTS))
    note = pathlib.Path(site.node.data, "backup-location.json")
    stale_note = note.read_text()
    site.run("storage", "put", "backups", "type=fs", f"path={tmp_path}/backups")
    site.run("settings", "set", "backup", "storage=backups")
    wait_until("the move", lambda: list(tmp_path.glob("backups/backups/*-base-*.json")))
    site.node.kill()
    damage_replica(site.node)
    command = advised_command(site.node.start(wait=False))
    before = sorted(os.listdir(site.node.data))

    shutil.rmtree(tmp_path / "backups")
    assert f"storage 'backups' in '{tmp_path}/backups'" in panterad(*command, code=1)
    note.write_text(stale_note)
    assert "moved to storage 'backups'" in panterad(*command, code=1)
    assert sorted(os.listdir(site.node.data)) == before
    os.unlink(f"{site.node.data}/cluster.key")
    assert "cluster.key' is missing" in panterad(*command, code=1)
    note.unlink()
    assert "has no continuous backup" in panterad(*command, code=1)


def test_a_backup_from_before_a_rollback_is_a_partial_restore(make_node):
    site = DamagedNode(make_node(env=DEFAULTS))
    site.node.kill()
    identity = pathlib.Path(site.node.data, "node.json")  # A rollback leaves a new cluster in the folder.
    identity.write_text(json.dumps({**json.loads(identity.read_text()), "cluster_id": str(uuid.uuid4())}))
    damage_replica(site.node)
    said = panterad(*advised_command(site.node.start(wait=False)), code=1)
    assert re.search("partially restored: .* before a later restore or rollback", said)


def test_the_log_uses_the_reserve_of_a_full_volume(make_node, small_disk):
    volume = small_disk(1024)
    site = DamagedNode(make_node({"storage": {"type": "fs", "path": volume}}, DEFAULTS))
    token = site.admin.must("POST", "/auth/token/generate", {"label": "revoked"})
    leave(volume, 48)
    wait_until("a full volume", lambda: site.admin.repo("PUT", "/files/a", b"a").status == 507)
    site.admin.must("DELETE", f"/auth/tokens/{token['id']}")
    wait_shipped(site.admin)


def test_a_data_folder_that_has_moved_is_restored(make_node):
    site = DamagedNode(make_node(env=DEFAULTS))
    site.work()
    node = site.node
    node.kill()
    damage_replica(node)
    old, node.data = node.data, f"{node.data}-moved"
    os.rename(old, node.data)
    node.config["home"] = node.data
    node.start(wait=False)
    assert "warning" not in site.restore()
    site.assert_has_everything()
    assert not os.path.exists(old)


def test_a_node_without_a_backup_does_not_advise_the_command(make_node):
    node = make_node()
    node.kill()
    damage_replica(node)
    node.start(wait=False)
    wait_until("the end of the node", lambda: not node.alive())
    assert "has no continuous backup" in node.tail(3) and "--restore" not in node.tail(3)


def test_a_full_disk_is_named(small_disk, tmp_path):
    home = pathlib.Path(small_disk(16))
    for name in ("cluster.key", "backup-location.json"):
        (home / name).touch()
    home.chmod(0o700)
    fill(home)
    (tmp_path / "pantera.yml").write_text(f"meta:\n  home: {home}\n")
    said = panterad("-f", tmp_path / "pantera.yml", "--restore", code=1)
    assert "is full" in said and "The database was not replaced" in said


@LONG
def test_a_backup_from_before_the_last_restore_is_not_another_clusters(make_node):
    site = DamagedNode(make_node(env=DEFAULTS))
    site.run("backup", "create", "default", "--metadata-only")
    for name in ("first", "second"):
        site.admin.put(f"/files/{name}", b"x")
        wait_shipped(site.admin)
        site.node.kill()
        damage_replica(site.node)
        site.node.start(wait=False)
        assert "another cluster" not in site.restore()
