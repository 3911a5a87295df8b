# SPDX-License-Identifier: Apache-2.0
"""All faults of faults.py, while clients upload, delete, read, and revoke tokens on three nodes.

Invariants: a file whose upload was acknowledged is there, whole, on every node until its deletion is
acknowledged, and then on none; no read is older than an acknowledged write; no revoked token is accepted; in
the end the three replicas hold the same rows.

For a long run: README.md"""
import hashlib
import http.client
import random
import threading
import time
from contextlib import closing

import pytest

from deletions import keep_nothing
from pantera import Client, figure, figure_of, wait_until
from faults import Counters, Faults, all_ready, repeat_faults, seconds_of
from register import ask
from replicas import check_replicas
from people import new_token
from relay import FaultProxy
from stores import running_store

REPOSITORIES = ("files", "unkept")  # The second one keeps the garbage collector busy.


class Files:
    """Uploads, deletions and reads of files with contents of their own. An operation of unknown outcome takes
    its file out of the game: the file may be there or not."""

    def __init__(self, nodes, token, seed):
        self.lock, self.stop = threading.Lock(), threading.Event()
        self.there, self.gone, self.violations = {}, set(), []
        self.uploads = self.deletions = self.reads = 0
        self.threads = [threading.Thread(target=run, args=(nodes, token, seed + n), daemon=True)
                        for n, run in enumerate([self.change, self.change, self.look, self.look])]

    def change(self, nodes, token, seed):
        rng, clients = random.Random(seed), [Client(n, token=token, timeout=4) for n in nodes]
        number = 0
        while not self.stop.is_set():
            if self.there and rng.random() < 0.3:
                self.delete(rng, rng.choice(clients))
                continue
            number += 1
            path = f"/{rng.choice(REPOSITORIES)}/{seed % 1000}/{number}"
            data = rng.randbytes(rng.choice([0, 10, 5000, 200_000]))
            status, _ = ask(rng.choice(clients), "PUT", path, data)
            if status in (200, 201):
                with self.lock:
                    self.there[path] = hashlib.sha256(data).digest()
                    self.uploads += 1
            elif status not in (None, 503, 507):
                self.violations.append(("PUT", path, status))
            else:
                time.sleep(0.02)

    def delete(self, rng, client):
        with self.lock:
            if not self.there:
                return
            path = rng.choice(list(self.there))
            del self.there[path]  # from here on it may go at any moment
        status, _ = ask(client, "DELETE", path)
        if status in (200, 204):
            with self.lock:
                self.gone.add(path)
                self.deletions += 1
        elif status not in (None, 503, 507):
            self.violations.append(("DELETE", path, status))

    def look(self, nodes, token, seed):
        rng, clients = random.Random(seed), [Client(n, token=token, timeout=4) for n in nodes]
        while not self.stop.is_set():
            client = rng.choice(clients)
            with self.lock:
                path = rng.choice(list(self.there)) if self.there else None
                gone = rng.choice(list(self.gone)) if self.gone else None
            if path and not self.is_there(client, path):
                time.sleep(0.01)
            if gone and ask(client, "GET", gone)[0] == 200:
                self.violations.append(("deleted, but answered", client.node.id, gone))

    def is_there(self, client, path):
        """The file was answered, whole. A file that is deleted meanwhile proves nothing."""
        with self.lock:
            digest = self.there.get(path)
        status, body = ask(client, "GET", path)
        with self.lock:
            self.reads += status == 200
            if digest is None or path not in self.there:
                return True
            if status == 200 and hashlib.sha256(body).digest() != digest:
                self.violations.append(("wrong bytes", client.node.id, path, len(body)))
            elif status not in (None, 200, 503):
                self.violations.append(("acknowledged, but", client.node.id, path, status, body[:200]))
        return status == 200

    def check_end(self, clients):
        for client in clients:
            for path in self.there:
                assert self.is_there(client, path), (client.node.id, path)
            for path in random.sample(sorted(self.gone), min(200, len(self.gone))):
                assert ask(client, "GET", path)[0] == 404, (client.node.id, path)
        assert not self.violations, self.violations[:5]


class Revocations:
    """One token after the other: used on every node, revoked on one, tried on all of them."""

    def __init__(self, nodes, seed):
        self.nodes, self.rng = nodes, random.Random(seed)
        self.stop, self.violations = threading.Event(), []
        self.revoked = self.refused = 0
        self.threads = [threading.Thread(target=self.run, daemon=True)]

    def run(self):
        while not self.stop.is_set():
            try:
                self.round()
            except (OSError, http.client.HTTPException, AssertionError):
                time.sleep(0.05)  # no answer, or 503: no acknowledgement to hold anybody to

    def round(self):
        admin = Client(self.rng.choice(self.nodes), timeout=4).login()
        token, token_id = new_token(admin)
        clients = [Client(n, token=token, timeout=4) for n in self.nodes]
        clients[0].api("GET", "/auth/me")  # so that the node has it in its cache
        if admin.at(self.rng.choice(self.nodes)).api("DELETE", f"/auth/tokens/{token_id}").status != 204:
            return
        self.revoked += 1
        end = time.monotonic() + 1
        while time.monotonic() < end:
            client = self.rng.choice(clients)
            try:
                status = client.api("GET", "/auth/me").status
            except (OSError, http.client.HTTPException):
                client.close()
                continue
            self.refused += status == 401
            if status not in (401, 503):
                self.violations.append(("revoked, but", client.node.id, token_id, status))


def test_nothing_acknowledged_is_lost(small_disk, make_cluster, tmp_path):
    seed, seconds = seconds_of(0.6)
    faults = Faults(seed, seconds, tmp_path, small_disk)
    cluster = faults.cluster = make_cluster("fs", {"gc": {"grace": "5s", "interval": "1s"}}, faults.prepare)
    survive(cluster, faults, seed, seconds)


@pytest.mark.long
@pytest.mark.parametrize("kind", ["libs3-strict", "azure"])
def test_nothing_is_lost_in_a_bucket(small_disk, make_cluster, tmp_path, tmp_path_factory, kind):
    """The bucket fails too."""
    seed, seconds = seconds_of(0.3)
    folder = tmp_path_factory.mktemp("store")
    with running_store(kind, folder) as store, closing(FaultProxy(store.port)) as relay:
        faults = Faults(seed, seconds, tmp_path, small_disk, relay)
        config = {"gc": {"grace": "5s", "interval": "1s"}, "cache": {"bytes": 0}}
        cluster = faults.cluster = make_cluster(store.storage("chaos", relay.port), config, faults.prepare)
        survive(cluster, faults, seed, seconds)
        cluster.stop()


def survive(cluster, faults, seed, seconds):
    admin = cluster.nodes[0].admin()
    for name in ("chaos", *REPOSITORIES):
        admin.put_repo(name)
    keep_nothing(admin, "unkept")
    token, _ = new_token(admin, days=30)  # no jump of a clock ends it
    loads = [Counters(cluster, token, seed), Files(cluster.nodes, token, seed),
             Revocations(cluster.nodes, seed)]
    counters, files, revocations = loads

    def violations():
        return counters.violations() + files.violations + revocations.violations

    threads = [t for load in loads for t in load.threads]
    for t in threads:
        t.start()
    repeat_faults(faults.next, seconds, lambda: files.uploads > seconds and revocations.revoked, violations)
    cluster.heal()
    all_ready(cluster)
    for load in loads:
        load.stop.set()
    for t in threads:
        t.join()
    assert not violations(), (violations()[:5], faults.log)
    # A node that has just been found slow is still ready until its lease ends.
    wait_until("no slow node", lambda: not any(figure_of(node.client(), "pantera_cluster_slow_members")
                                               for node in cluster.nodes))
    all_ready(cluster)
    clients = [Client(n, token=token) for n in cluster.nodes]
    for register in counters.registers:
        register.check_end(clients)
    files.check_end(clients)
    tables = check_replicas(cluster)
    figure(f"chaos of everything, seed {seed}: {len(faults.log)} faults, {files.uploads} uploads, "
           f"{files.deletions} deletions, {files.reads} reads, {revocations.revoked} tokens revoked, "
           f"{revocations.refused} times refused; {tables} tables are the same on all nodes")
