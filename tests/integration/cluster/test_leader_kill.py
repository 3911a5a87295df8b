# SPDX-License-Identifier: Apache-2.0
"""kill -9 of the leader in the middle of many uploads: what was acknowledged is there, whole, on every node;
what was not is absent or whole; bytes that nothing names are collected."""
import hashlib
import http.client
import os
import queue
import random
import threading
import time

import pytest

from pantera import Client, figure, figure_of, scale, wait_until

CLIENTS = 16


class Uploads:
    def __init__(self, cluster, count, token, biggest):
        self.cluster, self.token, self.biggest = cluster, token, biggest
        self.work = queue.Queue()
        for n in range(count):
            self.work.put(f"/up/{n % 10}/f{n}")
        self.lock = threading.Lock()
        self.acked, self.unknown = {}, {}
        self.killed_at = None
        self.next_ack = None
        self.unexpected = []
        self.threads = [threading.Thread(target=self.run, args=(n,), daemon=True) for n in range(CLIENTS)]

    def run(self, seed):
        rng = random.Random(seed)
        clients = [Client(n, token=self.token, timeout=30) for n in self.cluster.nodes]
        while True:
            try:
                path = self.work.get_nowait()
            except queue.Empty:
                return
            body = rng.randbytes(rng.choice([100, 5000, self.biggest // 4, self.biggest]))
            digest = hashlib.sha256(body).hexdigest()
            c = rng.choice(clients)
            began = time.monotonic()
            try:
                status = c.repo("PUT", path, body).status
            except (OSError, http.client.HTTPException):
                c.close()
                status = None
            with self.lock:
                if status in (200, 201):
                    self.acked[path] = digest
                    if self.killed_at and began > self.killed_at and not self.next_ack:
                        self.next_ack = time.monotonic()
                else:
                    self.unknown[path] = digest
                    if status not in (None, 503):
                        self.unexpected.append((path, status))
            if status is None:
                time.sleep(0.05)

    def done(self):
        return len(self.acked) + len(self.unknown)


def check(cluster, uploads):
    """Every acknowledged file is on every node with its digest; every other is absent or whole."""
    whole = 0
    for node in cluster.nodes:
        c = node.admin()
        for path, digest in uploads.acked.items():
            assert hashlib.sha256(c.get(path).body).hexdigest() == digest, (node.id, path)
        for path, digest in uploads.unknown.items():
            r = c.repo("GET", path)
            assert r.status in (200, 404), r
            if r.status == 200:
                whole += 1
                assert hashlib.sha256(r.body).hexdigest() == digest, (node.id, path)
    digests = set(uploads.acked.values())
    c = cluster.nodes[0].admin()
    for path, digest in uploads.unknown.items():
        if c.repo("HEAD", path).status == 200:
            digests.add(digest)
    return whole // 3, digests


@pytest.mark.parametrize("store", [pytest.param("fs", marks=pytest.mark.long), "s3"])
def test_leader_killed_among_uploads(make_cluster, request, store):
    gc = {"gc": {"grace": "1s", "interval": "200ms"}}
    if store == "s3":
        s3, prefix = request.getfixturevalue("s3"), request.getfixturevalue("s3_prefix")
        cluster = make_cluster(s3.storage(prefix), gc)
    else:
        cluster = make_cluster("fs", gc)
    admin = cluster.nodes[0].admin()
    admin.put_repo("up")
    token = admin.authorization[7:]
    count = scale(1000, 320)
    uploads = Uploads(cluster, count, token, scale(1 << 20, 256 << 10))
    leader = cluster.leader()
    for t in uploads.threads:
        t.start()
    wait_until("a third of the uploads", lambda: uploads.done() > count // 3, 120)
    uploads.killed_at = time.monotonic()
    leader.kill()
    for t in uploads.threads:
        t.join()
    assert not uploads.unexpected, uploads.unexpected
    assert uploads.next_ack, "no write was acknowledged after the kill"
    figure(f"leader killed among {count} uploads ({store}): {len(uploads.acked)} acknowledged, "
           f"{len(uploads.unknown)} not; next acknowledged write after "
           f"{(uploads.next_ack - uploads.killed_at) * 1000:.0f} ms")
    leader.start()
    whole, digests = check(cluster, uploads)
    figure(f"of the {len(uploads.unknown)} not acknowledged, {whole} are there, whole")

    def objects():
        if store == "s3":
            return sum("owners/" not in key for key in s3.keys(prefix))
        return sum(len(fs) for _, _, fs in os.walk(f"{cluster.blobs}/blobs"))

    wait_until(f"{len(digests)} objects in the store, now {objects()}",
               lambda: objects() == len(digests), 60, 0.5)
    check(cluster, uploads)  # what was collected was garbage


@pytest.mark.long
def test_leader_killed_and_started_at_once(cluster):
    """A killed leader that is back before another is elected is reachable, but can't answer yet: a write that
    the others took after the kill waits for the next leader; nobody is told "unknown" about it."""
    answers = []

    def write(admin, name):
        answers.append(admin.api("PUT", f"/roles/{name}", {"permissions": {"x": ["read"]}}))

    for n in range(3):
        leader = cluster.leader()
        admins = [node.admin() for node in cluster.others(leader)]
        leader.kill()
        # A write that a node sends before it has seen the connection end is rightly called "unknown".
        for other in (Client(admin.node) for admin in admins):
            wait_until("the loss", lambda c=other: figure_of(c, "pantera_cluster_reachable") < 2, pause=0.002)
        threads = [threading.Thread(target=write, args=(a.at(a.node), f"w{n}-{i}"), daemon=True)
                   for i, a in enumerate(admins * 2)]
        for t in threads:
            t.start()
        leader.start()
        for t in threads:
            t.join()
        wait_until("all are ready", lambda: all(node.is_ready() for node in cluster.nodes))
    assert len(answers) == 12
    for r in answers:
        assert r.status in (201, 503) and b"unknown" not in r.body, r
    assert any(r.status == 201 for r in answers), answers


def test_planned_stop_hands_leadership_over(make_cluster):
    """SIGTERM of the leader: another leads before it is gone, so writes do not wait for an election. The
    election's timeout is long here, so that the two cannot be confused on a busy machine."""
    cluster = make_cluster(config={"cluster": {"election_ms": 4000}})
    leader = cluster.leader()
    rest = cluster.others(leader)
    admin = rest[0].admin()
    acknowledged, refused, stop = [], [], threading.Event()

    def write():
        while not stop.is_set():
            r = admin.api("PUT", "/roles/steady", {"permissions": {f"x{time.monotonic_ns()}": ["read"]}})
            if r.status == 201:
                acknowledged.append(time.monotonic())
            else:
                refused.append(r)

    t = threading.Thread(target=write, daemon=True)
    t.start()
    try:
        wait_until("a write before the stop", lambda: acknowledged)
        logged = len(leader.log())
        assert leader.stop() == 0
        with open(leader.log_path, "rb") as log:
            assert b"no longer the leader (term" in log.read()[logged:], "it has ended without a successor"
        before = len(acknowledged)
        wait_until("writes after the stop", lambda: len(acknowledged) > before + 1)
    finally:
        stop.set()
        t.join()
    gap = max(later - earlier for earlier, later in zip(acknowledged, acknowledged[1:]))
    figure(f"leader stopped by SIGTERM: {gap * 1000:.0f} ms without an acknowledged write, "
           f"{len(refused)} refused: {refused[:1]}")
    assert all(r.status == 503 for r in refused), refused
    assert cluster.leader() in rest
