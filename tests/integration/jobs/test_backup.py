# SPDX-License-Identifier: Apache-2.0
"""Backups of a cluster under load: complete, consistent, incremental, and finished by another node if the
leader dies. The tests read the backup's files themselves."""
import filecmp
import hashlib
import json
import os
import sqlite3
import subprocess
import threading
import time

import pytest

from deletions import delete_for_good
from download_record import affected
from pantera import PASSWORD, Client, Patient, figure, figure_of, scale, wait_until
from command_line import Cli
from backups import Load, back_up, folder_storage, objects, put_storage, wait_job


class Backup:
    """One backup in a folder, as its files are."""

    def __init__(self, folder, name):
        self.folder, self.name = folder / "backups", name
        self.manifest = json.loads((self.folder / f"{name}.json").read_text())
        self.objects = self.folder / self.manifest["cluster_id"][:8]

    def artifacts(self):
        """Path → SHA-256 of the files in the repository `files`; every object is read and compared."""
        db = sqlite3.connect(f"file:{self.folder}/{self.name}.db?immutable=1", uri=True)
        assert db.execute("PRAGMA integrity_check").fetchone() == ("ok",)
        rows = db.execute("SELECT a.path, b.key, b.size, b.sha256 FROM artifact a "
                          "JOIN blob b ON b.id = a.blob_id JOIN repository r ON r.id = a.repo_id "
                          "WHERE r.name = 'files'").fetchall()
        db.close()
        for path, key, size, sha256 in rows:
            data = (self.objects / key.removeprefix("blobs/")).read_bytes()
            assert len(data) == size and hashlib.sha256(data).digest() == sha256, path
        return {"/files/" + path: sha256 for path, _, _, sha256 in rows}


def assert_holds(backup, files):
    held = backup.artifacts()
    for path, data in files.items():
        assert held.get(path) == hashlib.sha256(data).digest(), path


def test_backup_under_load(cluster, tmp_path):
    """Whatever was acknowledged before the backup began is in it, byte for byte; the next backup copies only
    what is new; old ones go with their objects, and not with those of others."""
    admin = cluster.node(2).admin()
    folder = folder_storage(admin, tmp_path)
    load = Load(cluster)
    try:
        wait_until("some files", lambda: len(load.acknowledged) > 50)
        before = dict(load.acknowledged)
        first = back_up(admin, cluster.nodes)
    finally:
        files = load.stop()
    backup = Backup(folder, first["progress"]["backup"])
    assert_holds(backup, before)
    assert first["progress"]["copied"] == first["progress"]["objects"] >= len(before)

    gone = next(iter(before))
    delete_for_good(admin, gone)
    second = back_up(admin, cluster.nodes)
    assert second["progress"]["copied"] < len(files) - len(before) + 10
    del files[gone]
    assert_holds(Backup(folder, second["progress"]["backup"]), files)
    assert_holds(backup, before)  # the older one is still whole

    third = back_up(admin, cluster.nodes, keep=2)
    names = [b["name"] for b in admin.must("GET", "/backups?storage=backups")["items"]]
    assert names == [third["progress"]["backup"], second["progress"]["backup"]]
    assert_holds(Backup(folder, third["progress"]["backup"]), files)
    kept = {name for _, _, found in os.walk(backup.objects) for name in found}
    assert len(kept) == third["progress"]["objects"]


@pytest.mark.long
def test_backup_goes_on_after_the_leader_is_killed(cluster, tmp_path):
    """The leader dies in the middle of a backup: the next one finishes it, without copying all again."""
    admin = cluster.leader().admin()
    folder = folder_storage(admin, tmp_path)
    files = {f"/files/many/{n}": os.urandom(1000) for n in range(scale(5000, 800))}
    for path, data in files.items():
        admin.put(path, data)
    leader = cluster.leader()
    job = admin.must("POST", "/backups", {"storage": "backups"}, status=(202,))
    wait_until("a part of the objects", lambda: len(list(folder.glob("backups/*/*/*"))) > 20, pause=0.001)
    leader.kill()
    row = wait_job(cluster.others(leader), job["id"], admin.authorization)
    assert row["state"] == "done", row
    assert row["progress"]["copied"] < row["progress"]["objects"]
    assert_holds(Backup(folder, row["progress"]["backup"]), files)


def test_metadata_only_and_the_command_line(cluster, tmp_path):
    """`pantera backup` waits for the end and lists the result; without objects it copies none."""
    admin = cluster.leader().admin()
    folder = folder_storage(admin, tmp_path)
    admin.put("/files/one", b"1")
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{cluster.node(1).api_port}")
    cli.login()
    said = cli("backup", "create", "backups", "--metadata-only")
    assert "done" in said
    (backup,) = cli.json("backup", "list", "backups")
    assert backup["name"] in said
    assert not list(folder.glob("backups/*/*/*"))
    assert cli.json("job", "list")[0]["state"] == "done"
    number = str(cli.json("job", "list")[0]["id"])
    assert "done" in cli("job", "show", number) and "done" in cli("job", "wait", number)
    cli("job", "cancel", number, code=1)
    assert "has already ended" in cli.err
    cli("backup", "create", "elsewhere", code=4)
    assert "storage 'elsewhere' not found" in cli.err


def test_lost_object_is_named(cluster, tmp_path):
    """An object that the store has lost does not keep the others out of the backup, and is reported."""
    admin = cluster.leader().admin()
    folder = folder_storage(admin, tmp_path)
    admin.put("/files/kept", b"kept")
    kept = objects(cluster)
    admin.put("/files/lost", b"lost")
    (lost,) = objects(cluster) - kept
    os.unlink(lost)
    row = back_up(admin, cluster.nodes, state="failed")
    assert "files/lost" in row["message"]
    assert row["progress"]["lost"] == 1 and row["progress"]["copied"] == 1
    manifest = Backup(folder, row["progress"]["backup"]).manifest
    assert [os.path.basename(key) for key in manifest["lost"]] == [os.path.basename(lost)]


@pytest.mark.long
def test_backup_into_a_bucket(make_cluster, bucket, s3_prefix):
    """From a bucket into another place of it."""
    s3 = bucket
    cluster = make_cluster(storage=s3.storage(s3_prefix + "/live"))
    admin = cluster.leader().admin()
    put_storage(admin, "backups", s3.storage(s3_prefix + "/copy"))
    for n in range(30):
        admin.put(f"/files/{n}", b"%d" % n * 100)
    begin = time.monotonic()
    row = back_up(admin, cluster.nodes, keep=1)
    figure(f"backup_to_s3_30_objects_s {time.monotonic() - begin:.2f}")
    again = back_up(admin, cluster.nodes, keep=1)
    assert (row["progress"]["copied"], again["progress"].get("copied", 0)) == (30, 0)
    keys = s3.keys(s3_prefix + "/copy")
    assert len([k for k in keys if k.count("/") > 4]) == 30, keys
    assert len([k for k in keys if k.endswith(".json")]) == 1, keys


@pytest.mark.parametrize("body", [{}, {"storage": "default", "keep": -1}, {"storage": "default", "keep": "2"},
                                  {"storage": 3}, {"storage": "default", "metadata_only": 1}])
def test_bad_orders(make_node, body):
    """What is wrong with an order is said at once, not by a job that fails."""
    node = make_node()
    assert node.admin().api("POST", "/backups", body).status == 400


def restore(target, folder, key, **options):
    """Restores the newest backup in `folder` into a new cluster, and waits until alice, who is only in the
    backup, sees the job on every node."""
    admin = target.leader().admin()
    put_storage(admin, "backups", {"type": "fs", "path": str(folder), "shared": True})
    order = {"storage": "backups", "secret_key": key, **options}
    admin.must("POST", "/restore", order, status=(202,))

    def replaced(node):
        r = Client(node, "alice", PASSWORD, timeout=5).api("GET", "/jobs")
        return r.status == 200 and r.json()["items"][0]["kind"] == "restore" and r.json()["items"][0]
    return [wait_until(f"the restored metadata on node {node.id}", lambda node=node: replaced(node),
                       scale(3600, 90))
            for node in target.nodes]


def cluster_key(cluster):
    with open(os.path.join(cluster.node(1).data, "cluster.key"), encoding="ascii") as f:
        return f.read()


def curl(nodes, token, count, words):
    """One curl(1) for each node moves its part of the files 0 to count - 1, and repeats what a node refuses
    with 503. `words` makes the arguments from the URL of the files and their numbers."""
    running = []
    for i, node in enumerate(nodes):
        url, numbers = f"http://127.0.0.1:{node.port}/files/", f"[{i}-{count - 1}:{len(nodes)}]"
        running.append(subprocess.Popen([
            "curl", "-f", "--no-progress-meter", "--parallel", "--retry", "60", "--retry-delay", "1",
            "-H", f"Authorization: Bearer {token}", *words(url, numbers)]))
    assert [process.wait() for process in running] == [0] * len(nodes)


@pytest.mark.parametrize("count", [pytest.param(1, marks=pytest.mark.long), 3])
def test_restore_into_a_new_cluster(make_cluster, cluster, tmp_path, count):
    """Files that were saved under load, users and tokens come back on every node of a new cluster, of any
    size. The first cluster goes on, and what happens in one of them does not concern the other."""
    admin = cluster.leader().admin()
    folder = folder_storage(admin, tmp_path)
    admin.put_user("alice", roles=["admin"])
    token = admin.must("POST", "/auth/token/generate", {"label": "ci"}, status=(200, 201))["token"]
    files, made, found = scale(100_000, 200), tmp_path / "made", tmp_path / "found"
    made.mkdir()
    for n in range(files):
        (made / str(n)).write_bytes(os.urandom(300 + n % 3000))
    curl(cluster.nodes, token, files, lambda url, numbers: ["-T", f"{made}/{numbers}", url])
    load, began = Load(cluster), time.monotonic()
    saved = back_up(admin, cluster.nodes)["progress"]
    took = time.monotonic() - began
    load.stop()
    size = sum(f.stat().st_size for f in folder.rglob("*") if f.is_file())
    figure(f"backup of {saved['objects']} objects under load: {took:.1f} s, {size / 1e6:.0f} MB")

    other = make_cluster(count=count, config={"gc": {"grace": "100ms", "interval": "100ms"}})
    began = time.monotonic()
    jobs = restore(other, folder, cluster_key(cluster))
    figure(f"restored into {count} nodes: {time.monotonic() - began:.1f} s")
    assert jobs[0]["state"] == "done" and jobs[0]["progress"]["copied"] == saved["objects"]
    curl(other.nodes, token, files,
         lambda url, numbers: [url + numbers, "--create-dirs", "-o", f"{found}/#1"])
    assert filecmp.cmpfiles(made, found, map(str, range(files)), shallow=False)[1:] == ([], [])
    for node in other.nodes:
        assert Patient(node, "alice", PASSWORD).api("GET", "/auth/me").status == 200
    assert other.status()["cluster_id"] != cluster.status()["cluster_id"]
    client = Patient(other.node(1), "alice", PASSWORD)
    delete_for_good(client, "/files/1")
    client.put("/files/new", b"only here")
    client.must("DELETE", "/restore/hold")
    wait_until("an empty garbage table", lambda: figure_of(client, "pantera_store_garbage_objects") == 0)
    assert admin.get("/files/1").body == (made / "1").read_bytes()
    assert admin.repo("GET", "/files/new").status == 404


@pytest.mark.long
def test_restore_survives_the_leader(make_cluster, cluster, tmp_path):
    """The new cluster's leader dies while it copies objects: the next one restores."""
    admin = cluster.leader().admin()
    folder = folder_storage(admin, tmp_path)
    admin.put_user("alice", roles=["admin"])
    files = {f"/files/many/{n}": os.urandom(500) for n in range(scale(5000, 600))}
    for path, data in files.items():
        admin.put(path, data)
    back_up(admin, cluster.nodes)
    other = make_cluster()
    leader = other.leader()

    def kill():
        wait_until("a part of the objects", lambda: len(objects(other)) > 20, pause=0.001)
        leader.kill()
        leader.start()

    killer = threading.Thread(target=kill)
    killer.start()
    restore(other, folder, cluster_key(cluster))
    killer.join()
    for node in other.nodes:
        client = Patient(node, "alice", PASSWORD).login("alice")
        for path, data in files.items():
            assert client.get(path).body == data, path


@pytest.mark.long
def test_restore_where_the_store_survived(make_cluster, cluster, tmp_path):
    """All nodes are lost, but not the object store: a backup of the metadata is enough. The key is lost as
    well, so everybody signs in again."""
    admin = cluster.leader().admin()
    folder = folder_storage(admin, tmp_path)
    admin.put_user("alice", roles=["admin"])
    admin.put("/files/one", b"1")
    back_up(admin, cluster.nodes, metadata_only=True)
    cluster.stop()
    other = make_cluster(count=1)
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{other.node(1).api_port}")
    cli.login()
    put_storage(other.node(1).admin(), "backups", {"type": "fs", "path": str(folder), "shared": True})
    cli("backup", "restore", "backups", "--without-secrets", code=1)
    assert "has no artifacts" in cli.err
    said = cli("backup", "restore", "backups", "--without-secrets", "--keep-storages")
    assert "sign in as a user from the backup" in said and "401" not in cli.err
    wait_until("alice", lambda: Client(other.node(1), "alice", PASSWORD).api("GET", "/auth/me").status == 200)
    assert Patient(other.node(1), "alice", PASSWORD).get("/files/one").body == b"1"
    period = affected(Patient(other.node(1), "alice", PASSWORD), "file:one")["downloads"]["complete"]
    assert {gap["reason"] for gap in period["gaps"]} == {"unreported"}  # the downloads after the backup


def test_restore_refuses(cluster, make_node, tmp_path):
    """A cluster in use stays as it is; a wrong key is named, and changes nothing."""
    admin = cluster.leader().admin()
    folder = folder_storage(admin, tmp_path)
    admin.put("/files/one", b"1")
    back_up(admin, cluster.nodes)
    key = cluster_key(cluster)
    refused = admin.api("POST", "/restore", {"storage": "backups", "secret_key": key})
    assert refused.status == 409 and "in use" in refused.json()["message"]
    node = make_node()
    fresh = node.admin()
    put_storage(fresh, "backups", {"type": "fs", "path": str(folder)})
    for wrong, reason in (("nonsense", "cluster.key"), ("0" * 8 + key[8:], "encrypted with key " + key[:8])):
        job = fresh.must("POST", "/restore", {"storage": "backups", "secret_key": wrong}, status=(202,))
        row = wait_job([node], job["id"], fresh.authorization)
        assert row["state"] == "failed" and reason in row["message"], row
        assert key[9:40] not in json.dumps(row)
    assert not os.path.exists(os.path.join(node.data, "restored.db"))
