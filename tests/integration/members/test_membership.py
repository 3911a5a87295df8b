# SPDX-License-Identifier: Apache-2.0
"""Who belongs to a cluster, and what a node may do that does not: leaving, returning, moving."""
import itertools
import json
import os
import struct
import subprocess
import threading

import pytest

from peer import JOIN, Peer, blob
from pantera import PASSWORD, USER, Client, binary, free_port, wait_until
from relay import Relay
from membership import members


def has_role(admin, name):
    return admin.api("GET", f"/roles/{name}").status == 200


def put_role(peer, admin, name):
    role = {"name": name, "permissions": {"r": ["read"]}, "create": True, "update": True}
    peer.forward("role.put", role, admin.must("GET", "/cluster")["term"])


def test_removed_member(cluster):
    """A removed member's certificate opens nothing, on no node and after a restart, until the member is added
    again; then its old data folder is good enough, also at another address."""
    leader = cluster.leader()
    victim, other = cluster.others(leader)
    admin = leader.admin()
    cluster_id = admin.must("GET", "/cluster")["cluster_id"]
    admin.put_repo("r")
    victim.kill()
    peer = Peer(cluster, victim.id, leader, cluster_id)
    put_role(peer, admin, "while-a-member")
    wait_until("a member's operation", lambda: has_role(admin, "while-a-member"))
    admin.must("DELETE", f"/cluster/members/{victim.id}")
    wait_until("the old connection is closed", peer.closed)

    for restarted in (False, True):
        if restarted:
            other.stop()
            other.start()
        for node in (leader, other):
            peer = Peer(cluster, victim.id, node, cluster_id)
            try:
                put_role(peer, admin, "after-removal")
                peer.send(JOIN, struct.pack("<B", 1) + blob("127.0.0.1:1"))
            except OSError:
                pass  # refused already
            wait_until("the connection is refused", peer.closed)
        admin.put_role(f"later-{restarted}", {"r": ["read"]})  # what was sent before has been handled
        assert not has_role(admin, "after-removal")
        assert victim.id not in members(admin)

    # Back again with its old folder, where nobody expects it.
    cluster.relays[victim.id].close()
    victim.peer_port = free_port()
    cluster.relays[victim.id] = Relay(victim.id, victim.peer_port, cluster.owner_of)
    address = f"127.0.0.1:{cluster.relays[victim.id].port}"
    victim.config["cluster"].update(listen=f"127.0.0.1:{victim.peer_port}", advertise=address)
    admin.put("/r/while-away", b"1")
    admin.must("POST", "/cluster/members", {"id": victim.id, "address": address})
    victim.start()
    wait_until("a voter again", lambda: members(admin)[victim.id]["role"] == "voter")
    assert admin.at(victim).get("/r/while-away").body == b"1"
    # The others reach it there: it counts when one of them is gone.
    other.kill()
    wait_until("a write with two of three",
               lambda: Client(victim, token=admin.authorization[7:], timeout=15)
               .repo("PUT", "/r/two", b"2").status == 201, 20)


@pytest.mark.long
def test_removal_is_announced(cluster):
    """Load balancers notice a removal in time: /.ready is 503 while the node still answers."""
    victim = cluster.others(cluster.leader())[0]
    admin = cluster.leader().admin()
    admin.put("/files/a", b"1")
    guest = admin.at(victim)
    removal = threading.Thread(target=lambda: cluster.leader().admin().must(
        "DELETE", f"/cluster/members/{victim.id}"))
    removal.start()
    wait_until("the announcement", lambda: b"leaving" in guest.repo("GET", "/.ready").body)
    assert guest.get("/files/a").body == b"1"
    assert victim.id in members(admin)
    removal.join()
    assert victim.id not in members(admin)


def test_resize(cluster):
    """`pantera cluster resize` before nodes stop and before nodes start: no majority is ever missing."""
    def resize(count):
        command = ["pantera", "cluster", "resize", str(count), "127.0.0.{id}:1", "--json", "--url",
                   f"http://127.0.0.1:{cluster.node(1).api_port}"]
        done = subprocess.run(command, executable=binary(), check=True, capture_output=True, timeout=60,
                              env={**os.environ, "PANTERA_USER_NAME": USER, "PANTERA_USER_PASS": PASSWORD})
        return {m["id"]: m for m in json.loads(done.stdout)["members"]}

    cluster.leader()
    admin = cluster.node(1).admin()
    if cluster.leader() is not cluster.node(3):
        admin.must("POST", "/cluster/transfer", {"id": 3})
    assert set(resize(1)) == {1}
    assert set(resize(1)) == {1}
    for node in cluster.others(cluster.node(1)):
        node.kill()
    admin.put_role("alone", {"r": ["read"]})
    after = resize(3)
    assert after[3]["address"] == "127.0.0.3:1"
    assert {m["role"] for m in after.values()} == {"voter", "spare"}
    admin.put_role("while-they-start", {"r": ["read"]})
    for node in cluster.others(cluster.node(1)):
        node.start()
    wait_until("three voters", lambda: [m["role"] for m in members(admin).values()] == ["voter"] * 3, 60)


@pytest.mark.long
def test_leader_added_while_away(make_cluster):
    """A node that was down follows a leader that was added meanwhile: other members vouch for it."""
    cluster = make_cluster(count=4)
    away, new = cluster.node(3), cluster.node(4)
    if cluster.leader() in (away, new):
        cluster.leader().admin().must("POST", "/cluster/transfer", {"id": 1})
    admin = cluster.node(1).admin()
    address = members(admin)[new.id]["address"]
    admin.must("DELETE", f"/cluster/members/{new.id}")
    new.kill()
    admin.put_role("all-three-know", {"r": ["read"]})
    away.stop()
    admin.must("POST", "/cluster/members", {"id": new.id, "address": address})
    new.start()
    wait_until("a voter again", lambda: members(admin)[new.id]["role"] == "voter")
    admin.must("POST", "/cluster/transfer", {"id": new.id})
    away.start()
    assert has_role(admin.at(away), "all-three-know")


@pytest.mark.long
def test_slow_member(cluster):
    """A member that delays every write loses its lease, which the cluster reports, and gets it back."""
    leader = cluster.leader()
    slow = cluster.others(leader)[0]
    admin = leader.admin()
    stop, numbers = threading.Event(), itertools.count()

    def stutter():
        while not stop.is_set():
            slow.pause()
            stop.wait(0.35)
            slow.resume()
            stop.wait(0.03)

    def write():
        admin.put_role("again", {f"r{next(numbers)}": ["read"]})  # an equal role would not be written
        return members(admin)[slow.id]["slow"]

    thread = threading.Thread(target=stutter)
    thread.start()
    try:
        wait_until("the slow member is reported", write, 60, 0)
    finally:
        stop.set()
        thread.join()
    text = admin.request(leader.metrics_port, "GET", "/metrics").body
    assert b"\npantera_cluster_slow_members 1" in text
    wait_until("it keeps up", lambda: not write(), 60)
    slow.wait_ready()
