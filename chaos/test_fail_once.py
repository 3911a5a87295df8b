# SPDX-License-Identifier: Apache-2.0
"""Makes the first allocation, disk call or network call of an upload fail, then the second, and so on.

Invariants: the client gets a success, a server error or no answer, but is never blamed. A process that ends
does so on purpose. An acknowledged upload is complete, with its author in the audit log; any other is
complete or absent. The next upload works. No memory leaks, and the store has no object that nobody knows."""
import collections
import http.client
import mmap
import os
import signal
import struct
import subprocess

import pytest

from pantera import ROOT, USER, Client, Patient, figure, wait_until
from backups import check

KINDS = {"memory": 1, "disk": 2, "network": 3}
BODY = os.urandom(100_000)
# An upload has thousands of allocations, and most failures cost a restart. Each case therefore takes every
# 14th allocation, and the long tier spreads the cases over the week.
STRIDE = 14
in_shares = pytest.mark.parametrize("first", range(1, STRIDE + 1))


class Injector:
    def __init__(self, folder):
        library, order = folder / "fail_once.so", folder / "order"
        subprocess.run(["cc", "-D_GNU_SOURCE", "-shared", "-fPIC", "-o", library,
                        os.path.join(ROOT, "chaos/fail_once.c")], check=True)
        order.write_bytes(bytes(36))
        with open(order, "r+b") as f:
            self.order = mmap.mmap(f.fileno(), 36)
        self.env = {"LD_PRELOAD": f"{library} liblsan.so.0", "FAIL_ONCE_FILE": str(order)}

    def leaks(self, node):
        self.order[32:] = asked = struct.pack("i", -1)
        wait_until("the search for leaks", lambda: self.order[32:] != asked or not node.alive(), 60)
        return self.order[32:] == struct.pack("i", 1)

    def upload(self, client, path, kind, nth):
        """The call that failed ("": there were fewer), and the status (None: no answer)."""
        self.order[:32] = struct.pack("ii24x", KINDS[kind], nth)
        try:
            status = client.repo("PUT", path, path.encode() + BODY).status
        except TimeoutError:
            raise AssertionError(f"{path}: the request hangs after {self.order[8:32]}") from None
        except (OSError, http.client.HTTPException):
            status = None
        self.order[:4] = bytes(4)
        return self.order[8:32].rstrip(b"\0").decode(), status


def recover(node, client):
    """Waits until uploads work again. Returns how the process ended, or None if it did not."""
    ended = []

    def works():
        if not node.alive():
            ended.append(node.process.returncode)
            assert ended[-1] > 0 or ended[-1] == -signal.SIGABRT, node.tail(5)
            node.start()
        return client.repo("PUT", "/files/probe", os.urandom(8)).status in (200, 201)

    wait_until("the next upload", works, 60)
    return ended[0] if ended else None


def fail_each_call(injector, node, kind, first=1, stride=1):
    client, statuses, outcomes = Client(node, timeout=60), {}, collections.Counter()
    patient = Patient(node).login()
    patient.put_repo("files")
    client.authorization = patient.authorization
    recover(node, client)
    for nth in range(first, 20000, stride):
        path = f"/files/{nth}"
        call, status = injector.upload(client, path, kind, nth)
        if not call:
            break
        statuses[path] = status
        assert status in (None, 201, 500, 503, 507), f"{call} number {nth}: {status}"
        has_restarted = recover(node, client)
        outcomes["restart" if has_restarted else status] += 1
        assert has_restarted or not injector.leaks(node), f"{call} number {nth} leaks: {node.tail(40)}"
    recover(node, client)
    client = patient
    for path, status in statuses.items():
        r = client.repo("GET", path)
        assert r.body == path.encode() + BODY or (r.status == 404 and status != 201), (path, status, r)
        logged = client.must("GET", f"/audit?resource={path[1:]}")["items"]
        assert [row["actor"] for row in logged if row["after"]] == [USER] * (r.status == 200), path
    assert client.must("GET", "/audit/verify")["ok"]
    found = check(client, [node])
    assert not any(found.get(bad) for bad in ("surplus", "missing", "damaged")), found
    assert len(statuses) > 2 and (kind == "network" or outcomes["restart"]), "nothing was injected"
    return f"{len(statuses)} calls failed in turn: {dict(outcomes)}"


def test_each_disk_call_fails_once(make_node, tmp_path):
    injector = Injector(tmp_path)
    node = make_node({"workers": 1}, injector.env)
    figure(f"disk, fs: {fail_each_call(injector, node, 'disk')}")


@pytest.mark.long
@in_shares
def test_each_allocation_fails_once_with_a_folder(make_node, tmp_path, first):
    injector = Injector(tmp_path)
    node = make_node({"workers": 1}, injector.env)
    figure(f"memory, fs: {fail_each_call(injector, node, 'memory', first, STRIDE)}")


@pytest.mark.long
@in_shares
def test_each_allocation_fails_once_with_a_bucket(make_node, tmp_path, bucket, s3_prefix, first):
    injector = Injector(tmp_path)
    node = make_node({"workers": 1, "storage": bucket.storage(s3_prefix)}, injector.env)
    figure(f"memory, s3: {fail_each_call(injector, node, 'memory', first, STRIDE)}")


def test_each_network_call_fails_once(make_cluster, tmp_path, bucket, s3_prefix):
    """The network fails on a member of a cluster, so that the calls between the nodes count too."""
    injector = Injector(tmp_path)
    cluster = make_cluster(bucket.storage(s3_prefix),
                           prepare=lambda node: node.env.update(injector.env if node.id == 1 else {}))
    figure(f"network, s3: {fail_each_call(injector, cluster.node(1), 'network')}")
