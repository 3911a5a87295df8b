# SPDX-License-Identifier: Apache-2.0
"""The disk of one node at a time changes a bit, zeroes a page or shortens a file, while a client writes.

Invariants: no acknowledged write is lost, no process ends, and after each fault all replicas are equal and
whole again. `pantera check` only tells when that is so: it hurries the comparison, and repairs nothing."""
import contextlib
import itertools
import os
import pathlib
import random
import threading

import pytest

from backups import wait_job
from faults import seconds_of
from pantera import Client, Patient, figure, scale, wait_until
from people import new_token
from register import ask
from replicas import check_replicas, was_replaced
from slow_bucket import SlowBucket

PAGE = 4096
FILES = {"replica": "replica.db", "wal": "replica.db-wal", "log": "raft/*", "cache": "cache/**/*"}


def change_bit(fd, offset, rng):
    os.pwrite(fd, bytes([(os.pread(fd, 1, offset) or b"\0")[0] ^ 1 << rng.randrange(8)]), offset)


def zero_page(fd, offset, rng):
    first = offset - offset % PAGE
    os.pwrite(fd, bytes(len(os.pread(fd, PAGE, first))), first)


def shorten(fd, offset, rng):
    os.ftruncate(fd, offset)


def strike(node, kind, how, rng):
    """Hits a byte that is not zero, because much of these files is unused. None: there is no such byte."""
    paths = [path for path in pathlib.Path(node.data).glob(FILES[kind]) if path.is_file()]
    for path in rng.sample(paths, len(paths)):
        with open(path, "r+b") as f:
            content = f.read().rstrip(b"\0")
            if content:
                offset = next(at for at in range(rng.randrange(len(content)), len(content)) if content[at])
                how(f.fileno(), offset, rng)
                return f"{how.__name__} in {path.name} at {offset}"
    return None


class Writer(threading.Thread):
    """Uploads and deletes. A file whose last change got no answer proves nothing."""

    def __init__(self, nodes, token, seed):
        super().__init__(daemon=True)
        self.clients = [Client(node, token=token, timeout=15) for node in nodes]
        self.rng, self.stop, self.there, self.gone = random.Random(seed), threading.Event(), {}, []

    def run(self):
        for number in itertools.takewhile(lambda _: not self.stop.wait(0.2), itertools.count()):
            client = self.rng.choice(self.clients)
            if self.there and self.rng.random() < 0.4:
                path = self.rng.choice(list(self.there))
                del self.there[path]
                if ask(client, "DELETE", path)[0] == 204:
                    self.gone.append(path)
            else:
                path, content = f"/files/{number}", self.rng.randbytes(100)
                if ask(client, "PUT", path, content)[0] == 201:
                    self.there[path] = content


def is_sound(cluster, admin):
    if not all([node.is_ready() for node in cluster.nodes]):  # fails if a process has ended
        return False
    started = admin.api("POST", "/check", {"quick": True})
    if started.status != 202:
        return False
    job = wait_job(cluster.nodes, started.json()["id"], admin.authorization)
    return job["state"] == "done" and "skipped_replicas" not in job["progress"]


@pytest.fixture(name="bucket")
def fixture_bucket():
    with contextlib.closing(SlowBucket()) as bucket:
        yield bucket


@pytest.mark.long
def test_bad_disks(bucket, make_cluster):
    seed, _ = seconds_of(0)
    rng, cluster = random.Random(seed), make_cluster(bucket.storage(), {"log": {"access": False}})
    token, _ = new_token(cluster.nodes[0].admin())
    admin = Patient(cluster.nodes[0], token=token)
    cached = {f"/files/cached-{size}": rng.randbytes(size) for size in (500, 20_000, 2_000_000)}
    for path, content in cached.items():
        admin.put(path, content)
    writer = Writer(cluster.nodes, token, seed)
    writer.start()
    faults = replaced = on_leader = 0
    with contextlib.ExitStack() as stack:
        stack.callback(writer.stop.set)
        while True:
            wait_until("a sound cluster", lambda: is_sound(cluster, admin), 120, 0.3)
            check_replicas(cluster)
            for node in cluster.nodes:
                assert all(admin.at(node).get(path).body == content for path, content in cached.items())
                if was_replaced(node):
                    os.unlink(f"{node.data}/replica.diverged.db")
                    replaced += 1
            # A seed may hit only bytes that nobody reads, so the faults continue until one has mattered.
            if faults >= scale(100, 15) and replaced and writer.there and writer.gone:
                break
            assert faults < scale(200, 60), (replaced, len(writer.there), len(writer.gone))
            leader = cluster.leader()
            node, kind = rng.choice([leader, *cluster.nodes]), rng.choice(["replica", "log", *FILES])
            # Only a start reads the log, and checks cached files again.
            ending = rng.choice([node.kill, node.stop] + [None, None] * (kind == "replica"))
            if ending:
                ending()
            fault = strike(node, kind, rng.choice([change_bit, zero_page, shorten]), rng)
            print(f"node {node.id}, leader {leader.id}, {ending and ending.__name__}: {fault}", flush=True)
            faults += bool(fault)
            on_leader += bool(fault) and node is leader
            if ending:
                node.start(wait=False)
    writer.join()
    for client in map(admin.at, cluster.nodes):
        assert all(client.get(path).body == content for path, content in writer.there.items())
        assert all(client.get(path, 404) for path in writer.gone)
    figure(f"bad disks, seed {seed}: {faults} faults, {on_leader} on the leader, {replaced} replicas "
           f"replaced, {len(writer.there)} files kept, {len(writer.gone)} deleted")
