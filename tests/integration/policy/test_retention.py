# SPDX-License-Identifier: Apache-2.0
"""Retention and restoring on a cluster, by the command line, and when the leader is killed."""
import contextlib
import json
import os
import sqlite3
import threading
import time
from datetime import datetime

from oci import EMPTY, OCI_INDEX, OCI_MANIFEST, expect, make_repo, manifest, push_blob, push_manifest, sha
from pantera import Client, scale, wait_until
from backups import run_retention, start_retention, wait_job
from command_line import Cli
from fake_clock import Clock, backdate, stopped_replica


def put_rules(admin, name, rules, **more):
    repo = {"type": "file", "storage": "default", "retention": rules, **more}
    admin.must("PUT", f"/repositories/{name}", {"repo": repo})


def path_of(package, number):
    return f"/builds/{package}/1.{number}/{package}-1.{number}.bin"


class Publisher:
    """Publishes more and more versions of a package, on all nodes in turn, until it is stopped."""

    def __init__(self, cluster, authorization):
        self.clients = [Client(node, timeout=20) for node in cluster.nodes]
        for client in self.clients:
            client.authorization = authorization
        self.count, self.running = 0, True
        self.thread = threading.Thread(target=self.run)
        self.thread.start()

    def run(self):
        turn = 0
        while self.running:
            turn += 1
            try:
                r = self.clients[turn % 3].repo("PUT", path_of("live", self.count), b"%d" % self.count)
            except OSError:
                continue
            self.count += r.status in (200, 201)

    def stop(self):
        self.running = False
        self.thread.join()


def test_the_leader_is_killed_during_the_job(cluster):
    """Another node finishes the job. What the rules keep stays, also of packages that grow meanwhile."""
    admin = cluster.leader().admin()
    packages, versions = [f"p{n}" for n in range(scale(100, 12))], 15
    put_rules(admin, "builds", [{"keep_versions": 3}])
    for package in packages:
        for number in range(versions):
            admin.put(path_of(package, number), b"%d" % number)
    publisher = Publisher(cluster, admin.authorization)
    try:
        leader = cluster.leader()
        job = start_retention(admin.at(leader))
        wait_until("some deletions", lambda: admin.at(leader).repo("GET", path_of("p1", 0)).status == 404)
        leader.kill()
        others = cluster.others(leader)
        row = wait_job(others, job, admin.authorization)
    finally:
        publisher.stop()
    assert row["state"] == "done", row
    for client in (admin.at(node) for node in others):
        for package in packages:
            there = [n for n in range(versions) if client.repo("GET", path_of(package, n)).status == 200]
            assert there == [versions - 3, versions - 2, versions - 1], (package, there)
        for number in range(publisher.count - 3, publisher.count):
            client.get(path_of("live", number))


def test_the_command_line(cluster, tmp_path):
    """Shows what goes, deletes it, lists it and restores it."""
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{cluster.node(2).api_port}").login()
    config = tmp_path / "builds.json"
    config.write_text(json.dumps({"repo": {"type": "file", "storage": "default", "keep_deleted": "7d",
                                           "retention": [{"keep_versions": 1}]}}))
    admin = cluster.node(1).admin()
    run_retention(admin, cluster.nodes)  # now the daily run is not due
    cli("repo", "create", "builds", "file", "--file", str(config))
    for number in range(3):
        admin.put(path_of("tool", number), b"%d" % number)
    assert sorted(row["version"] for row in cli.json("retention", "show", "builds")) == ["1.0", "1.1"]
    assert "not among the newest 1" in cli("retention", "show", "builds")
    assert "done" in cli("retention", "run")
    assert cli.json("retention", "show", "builds") == []
    admin.get(path_of("tool", 0), status=404)
    assert [row["path"] for row in cli.json("repo", "deleted", "builds")] == [
        path_of("tool", n).removeprefix("/builds/") for n in (0, 1)]
    assert "1 file restored" in cli("repo", "restore", "builds", "tool/1.0")
    assert admin.get(path_of("tool", 0)).body == b"0"
    assert len(cli.json("repo", "deleted", "builds", "tool")) == 1
    cli("repo", "restore", "builds", "tool/1.7", code=4)


def test_images_without_a_tag(make_node):
    """Manifests that no tag leads to go with their layers. What a tag needs stays: images of an index, their
    signatures, shared layers."""
    node = make_node({"gc": {"interval": "100ms"}})
    client = node.client()
    make_repo(client, "images", retention=[{"older_than": "5d", "keep_versions": 2}])

    def settled():
        db = sqlite3.connect(f"file:{os.path.join(node.data, 'replica.db')}?mode=ro", uri=True)
        return db.execute("SELECT 1 FROM counter WHERE name = 'settled_ms'").fetchone()

    def image(layer, tag=None, **more):
        config = dict(push_blob(client, "images/app", EMPTY),
                      mediaType="application/vnd.oci.image.config.v1+json")
        data = manifest(config, [push_blob(client, "images/app", b) for b in (b"shared", layer)], **more)
        push_manifest(client, "images/app", data, tag)
        return {"mediaType": OCI_MANIFEST, "digest": sha(data), "size": len(data)}

    wait_until("the cluster's time", settled)
    # After this run, the daily one is not due when the node starts again.
    run_retention(client, [node])
    child, old = image(b"child"), image(b"old", "latest")
    index = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": [child]}).encode()
    push_manifest(client, "images/app", index, "all", OCI_INDEX)
    signature = image(b"signature", subject=child)
    backdate(node, 10)
    client.close()
    image(b"previous", "latest")  # with the next one, the two builds that the rule keeps
    new = image(b"new", "latest")
    assert run_retention(client, [node])["progress"]["parts"] == 2
    for kind, digest, status in (
            [("manifests", d["digest"], 200) for d in (child, signature, new)] +
            [("blobs", sha(b), 200) for b in (b"shared", b"child", b"signature", b"new", EMPTY)] +
            [("manifests", old["digest"], 404), ("blobs", sha(b"old"), 404), ("manifests", "all", 200)]):
        expect(client, "GET", f"/v2/images/app/{kind}/{digest}", status)


def test_the_daily_run_waits_a_day_for_changed_rules(make_node, tmp_path):
    clock = Clock(tmp_path)
    node = make_node({"gc": {"interval": "100ms"}}, env=clock.env)
    admin = node.client()
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}")
    cli.login()
    put_rules(admin, "builds", [])
    for number in range(3):
        admin.put(path_of("app", number), b"%d" % number)
    draft = ("retention", "show", "builds", "--rules", '[{"keep_versions": 1}]')
    wait_until("the cluster's time", lambda: len(cli.json(*draft)) == 2)
    assert admin.must("GET", "/repositories/builds/retention")["next_run"] is None
    earliest = time.time() + 86399
    put_rules(admin, "builds", [{"keep_versions": 1}])
    next_run = admin.must("GET", "/repositories/builds/retention")["next_run"]
    assert datetime.fromisoformat(next_run).timestamp() >= earliest
    assert "Next run: 2" in cli("retention", "show", "builds")

    def left_after_daily_run(offset):
        runs = node.log().count(b") finished")
        node.stop()  # a node looks at the schedule when it starts
        admin.close()
        clock.set(offset)
        node.start()
        wait_until("the daily run", lambda: node.log().count(b") finished") > runs)
        return sum(admin.repo("GET", path_of("app", number)).status == 200 for number in range(3))

    assert left_after_daily_run("+23h") == 3
    put_rules(admin, "builds", [{"keep_versions": 2}])
    assert left_after_daily_run("+48h") == 2


def test_a_clock_that_is_behind_makes_nothing_old(make_node, tmp_path):
    """Also if the node starts with it: uploads, downloads, deleted files and unfinished uploads."""
    clock = Clock(tmp_path)
    node = make_node({"gc": {"interval": "100ms"}}, env=clock.env)
    client = node.client()

    def value(query):
        with contextlib.closing(sqlite3.connect(f"file:{node.data}/replica.db?mode=ro", uri=True)) as db:
            return (db.execute(query).fetchone() or [None])[0]

    settled = "SELECT value FROM counter WHERE name = 'settled_ms'"
    put_rules(client, "builds", [], keep_deleted="14d")
    make_repo(client, "images")
    client.put("/builds/deleted", b"x")
    before = wait_until("the cluster's time", lambda: value(settled))
    node.stop()
    client.close()
    clock.set("-90d")
    node.start()
    wait_until("the cluster's time goes back", lambda: value(settled) < before)
    client.put("/builds/new", b"new")
    client.get("/builds/new")
    assert client.repo("DELETE", "/builds/deleted").status == 204
    expect(client, "POST", "/v2/images/app/blobs/uploads/", 202)
    assert wait_until("the note", lambda: value("SELECT used_ms FROM download")) >= before
    for column, table in (("modified_ms", "artifact"), ("deleted_ms", "deleted_artifact"),
                          ("touched_ms", "upload_session")):
        assert value(f"SELECT min({column}) FROM {table}") >= before, table


def test_rules_that_were_saved_under_a_clock_that_was_ahead_apply_two_days_later(make_node, tmp_path):
    clock = Clock(tmp_path)
    node = make_node({"gc": {"interval": "100ms"}}, env=clock.env)
    client = node.client()
    put_rules(client, "builds", [])
    for number in range(2):
        client.put(path_of("app", number), b"%d" % number)
    draft = "/repositories/builds/retention?rules=%5B%7B%22keep_versions%22:1%7D%5D"
    wait_until("the cluster's time", lambda: client.must("GET", draft)["items"])
    clock.set("+365d")
    put_rules(client, "builds", [{"keep_versions": 1}])
    with stopped_replica(node) as db:
        clock.set("+3d")
        db.execute("UPDATE counter SET value = value + 3 * 86400000 WHERE name = 'settled_ms'")
        db.execute("DELETE FROM job")  # the jump may have started a run
    client.close()
    wait_until("the daily run", lambda: client.repo("GET", path_of("app", 0)).status == 404)
