# SPDX-License-Identifier: Apache-2.0
"""`pantera repo relocate`: the files of a repository move to another storage while clients read and write."""
import os
import threading

import pytest

from pantera import Client, Patient, scale, wait_until
from backups import Load, objects, put_storage, wait_job
from command_line import Cli

GC = {"gc": {"grace": "2s", "interval": "100ms"}}


class Readers:
    """Reads files from all nodes in turn until it is stopped; every answer must have the right bytes."""

    def __init__(self, cluster, authorization, files):
        self.clients = [Patient(node, timeout=20) for node in cluster.nodes]
        for client in self.clients:
            client.authorization = authorization
        self.files, self.count, self.wrong, self.running = files, 0, [], True
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        while self.running:
            for path, data in self.files.items():
                client = self.clients[self.count % len(self.clients)]
                try:
                    r = client.repo("GET", path)
                except OSError:  # a node was killed
                    self.count += 1
                    continue
                if r.status != 200 or r.body != data:
                    self.wrong.append((path, client.node.id, r))
                self.count += 1

    def stop(self):
        self.running = False
        self.thread.join()
        assert self.count > len(self.files) and not self.wrong, (self.count, self.wrong[:3])


def assert_all(cluster, authorization, files):
    for node in cluster.nodes:
        if node.alive():
            client = Patient(node, timeout=20)
            client.authorization = authorization
            for path, data in files.items():
                assert client.get(path).body == data, path


def test_to_a_bucket_and_back(make_cluster, bucket, s3_prefix, tmp_path):
    """From the shared folder to S3 and back, by the command line and under load: no request fails, no file is
    lost, and the storage that the files have left is empty."""
    cluster = make_cluster(config=GC)
    admin = cluster.leader().admin()
    put_storage(admin, "bucket", bucket.storage(s3_prefix))
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{cluster.node(2).api_port}").login()
    files = {f"/files/{n}": os.urandom(100 + n) for n in range(60)}
    files["/files/large"] = os.urandom(9 << 20)
    files["/files/copy"] = files["/files/1"]
    for path, data in files.items():
        admin.put(path, data)
    load, readers = Load(cluster, 1), Readers(cluster, admin.authorization, files)
    try:
        said = cli("repo", "relocate", "files", "bucket")
        assert "done" in said and "percent 100" in said, said
        wait_until("an empty folder", lambda: not objects(cluster), 60)
        assert len(bucket.keys(s3_prefix)) >= len(files) - 1
        cli("repo", "relocate", "files", "default")
        wait_until("an empty bucket", lambda: all("owners/" in key for key in bucket.keys(s3_prefix)), 60)
    finally:
        files = {**files, **load.stop()}
        readers.stop()
    assert_all(cluster, admin.authorization, files)
    assert cli.json("repo", "get", "files")["repo"]["storage"] == "default"
    wait_until("the storage is free", lambda: admin.api("DELETE", "/storages/bucket").status == 200)


@pytest.mark.long
def test_the_leader_is_killed(make_cluster, tmp_path):
    """The next leader moves the rest. What has moved is not copied again."""
    cluster = make_cluster(config=GC)
    admin = cluster.leader().admin()
    folder = tmp_path / "second"
    put_storage(admin, "second", {"type": "fs", "path": str(folder), "shared": True})
    files = {f"/files/{n}": os.urandom(200) for n in range(scale(10000, 1200))}
    for path, data in files.items():
        admin.put(path, data)
    leader = cluster.leader()
    job = admin.must("POST", "/repositories/files/relocate", {"storage": "second"}, status=(202,))

    def begun():
        client = Client(leader, timeout=5)
        client.authorization = admin.authorization
        return client.api("GET", f"/jobs/{job['id']}").json()["progress"].get("files", 0) > 0
    wait_until("the first files have moved", begun, pause=0.001)
    leader.kill()
    row = wait_job(cluster.others(leader), job["id"], admin.authorization)
    assert row["state"] == "done" and row["progress"]["lost"] == 0, row
    assert row["progress"]["copied"] < 1.6 * len(files), row
    assert_all(cluster, admin.authorization, files)
    leader.start()
    wait_until("an empty folder", lambda: not objects(cluster), 60)
    wait_until("the copies that the killed leader left are collected",
               lambda: sum(len(names) for _, _, names in os.walk(folder / "blobs")) == len(files), 60)


def test_impossible_orders(make_node):
    admin = make_node().admin()
    admin.must("PUT", "/repositories/all", {"repo": {"type": "file-group", "members": ["files"]}})
    for repo, storage, status in (("files", "nowhere", 404), ("nothing", "default", 404),
                                  ("all", "default", 400), ("files", 3, 400)):
        answer = admin.api("POST", f"/repositories/{repo}/relocate", {"storage": storage})
        assert answer.status == status, (repo, storage, answer)
