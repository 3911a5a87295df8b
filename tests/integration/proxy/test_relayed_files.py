# SPDX-License-Identifier: Apache-2.0
"""Nodes read a large file from the node that fetches it, and take over if that node goes."""
import contextlib
import hashlib
import http.client
import os
import pathlib
import select
import sqlite3
import struct

import pytest

from large_files import MIB, Download, LargeFile
from pantera import wait_until
from peer import STREAM, Peer, blob
from proxies import put_proxy, settled
from upgrades import TODAY, replace, run_previous
from upstream import Upstream

DATA = os.urandom(6 * MIB)


@pytest.fixture
def up():
    upstream = Upstream()
    yield upstream
    upstream.close()


def downloads_of(admin, nodes, path="/mirror/x"):
    """The first node fetches."""
    return [Download(admin.at(node), path).read(MIB) for node in nodes]


def mirror(cluster, up):
    admin = cluster.node(1).admin()
    put_proxy(admin, "mirror", up.url)
    return admin


def assert_all_break(downloads):
    for download in downloads:
        with pytest.raises(http.client.IncompleteRead):
            download.finish()


@pytest.mark.long
def test_all_nodes_turn_to_the_next_remote_after_wrong_bytes(cluster, up):
    admin = cluster.node(1).admin()
    put_proxy(admin, "mirror", up.url, f"{up.url}/second")
    up.files["second/x"] = DATA
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB, digest=True)
    file.data = b"other" + DATA[5:]
    downloads = downloads_of(admin, cluster.nodes[:1])
    file.allow()
    assert_all_break(downloads)

    file.allow(2 * MIB)
    retries = [Download(admin.at(node), "/mirror/x") for node in cluster.nodes[1:]]
    wait_until("the second fetch", lambda: len(file.starts) >= 2)
    sockets = [retry.connection.sock for retry in retries]
    assert not select.select(sockets, [], [], 1)[0], "unverified bytes were sent"
    file.allow()
    assert [retry.finish() for retry in retries] == [DATA] * 2


def test_relayed_files_are_stored_once_and_judged_everywhere(cluster, up):
    admin = mirror(cluster, up)
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB)
    file.names_length = False
    downloads = downloads_of(admin, cluster.nodes)
    file.allow()
    assert [d.finish() for d in downloads] == [DATA] * 3 and file.starts == [0]
    assert admin.get("/mirror/x").body == DATA
    assert sum(p.stat().st_size > MIB for p in pathlib.Path(cluster.blobs, "blobs").rglob("*")) == 1

    file = up.faults["wrong"] = LargeFile(DATA, 2 * MIB, digest=True)
    file.data = b"other" + DATA[5:]
    downloads = downloads_of(admin, cluster.nodes[:2], "/mirror/wrong")
    file.data = DATA
    file.allow()
    assert_all_break(downloads)
    rest = admin.at(cluster.nodes[2]).repo("GET", "/mirror/wrong", headers={"Range": f"bytes={MIB}-"})
    assert rest.status == 409

    file = up.faults["blocked"] = LargeFile(DATA, 2 * MIB)
    downloads = downloads_of(admin, cluster.nodes, "/mirror/blocked")
    admin.must("POST", "/blocks", {"digest": "sha256:" + hashlib.sha256(DATA).hexdigest(), "reason": "bad"})
    file.allow()
    assert_all_break(downloads)


@pytest.mark.long
def test_only_a_member_with_its_own_certificate_gets_a_stream(cluster, up):
    admin = mirror(cluster, up)
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB)
    download, = downloads_of(admin, cluster.nodes[:1])
    with contextlib.closing(sqlite3.connect(f"file:{admin.node.data}/replica.db?mode=ro", uri=True)) as db:
        repo_id, = db.execute("SELECT repo_id FROM fetch_claim").fetchone()
    ours, request = cluster.status()["cluster_id"], struct.pack("<BQQ", 1, repo_id, 0) + blob("x")

    def is_answered(certificate, named, cluster_id, asked):
        peer = Peer(cluster, certificate, cluster.node(1))
        peer.send(STREAM, struct.pack("<I", named) + blob(cluster_id) + asked)
        with peer.socket:
            return peer.socket.recv(1) != b""

    assert is_answered(2, 2, ours, request)
    assert not is_answered(2, 3, ours, request)
    assert not is_answered(2, 2, "another", request)
    assert not is_answered(2, 2, ours, request[:-1])
    file.allow()
    assert download.finish() == DATA


@pytest.mark.long
@pytest.mark.parametrize("end, leads", [("kill", True), ("stop", False), ("pause", False)])
def test_another_node_takes_over_without_breaking_its_clients(cluster, up, end, leads):
    admin = mirror(cluster, up)
    victim = cluster.leader() if leads else cluster.others(cluster.leader())[0]
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB)
    first, *downloads = downloads_of(admin, [victim, *cluster.others(victim)])
    first.response.close()
    first.connection.close()
    assert getattr(victim, end)() in (0, None)
    file.allow(4 * MIB)
    for download in downloads:
        download.read(2 * MIB)
    file.allow()
    assert [d.finish() for d in downloads] == [DATA] * 2
    assert len(file.starts) == 2 and file.starts[1] > 0
    up.close()
    assert settled(admin.at(cluster.others(victim)[0]), "/mirror/x").body == DATA
    if end == "pause":
        victim.resume()


@pytest.mark.long
def test_a_take_over_notices_a_changed_file(cluster, up):
    admin = mirror(cluster, up)
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB)
    downloads = downloads_of(admin, cluster.nodes)
    cluster.nodes[0].kill()
    file.data, file.headers["ETag"] = b"other" + DATA[5:], '"second"'
    file.allow()
    assert_all_break(downloads[1:])


@pytest.mark.long
def test_a_node_that_does_not_read_delays_nobody(cluster, up):
    admin, data = mirror(cluster, up), DATA * 20
    fetcher = cluster.leader()
    slow = cluster.others(fetcher)[0]
    file = up.faults["x"] = LargeFile(data, 2 * MIB)
    fast, late = downloads_of(admin, [fetcher, slow])
    slow.pause()
    file.allow()
    assert fast.finish() == data
    slow.resume()
    assert late.finish() == data and file.starts == [0]


@pytest.mark.long
def test_a_node_stops_while_it_reads_from_another(cluster, up):
    admin = mirror(cluster, up)
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB)
    first, second = downloads_of(admin, cluster.nodes[:2])
    second.response.close()
    second.connection.close()
    assert cluster.nodes[1].stop() == 0
    wait_until("a leader", cluster.leader)
    file.allow()
    assert first.finish() == DATA


@pytest.mark.long
@pytest.mark.parametrize("old", [1, 2], ids=["it fetches", "it waits"])
def test_downloads_work_beside_a_node_of_the_last_release(make_cluster, up, old):
    cluster = make_cluster(prepare=run_previous)
    replace(cluster.node(3 - old), TODAY)
    admin = mirror(cluster, up)
    file = up.faults["x"] = LargeFile(DATA, 2 * MIB)
    downloads = downloads_of(admin, cluster.nodes[:2])
    file.allow()
    assert [d.finish() for d in downloads] == [DATA] * 2
