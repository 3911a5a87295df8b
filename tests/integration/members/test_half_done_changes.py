# SPDX-License-Identifier: Apache-2.0
"""A membership change has several steps. If its leader goes away in between, the next one completes or
undoes the change."""
import struct

import pytest

from membership import members
from pantera import Patient, wait_until
from peer import JOIN, Peer, blob


def begin_removal(admin, node):
    """Returns when the node has announced that it is leaving, five seconds before it is removed."""
    connection = admin.connection(admin.node.api_port)
    connection.request("DELETE", f"/api/v1/cluster/members/{node.id}",
                       headers={"Authorization": admin.authorization})
    wait_until("the announcement", lambda: b"leaving" in node.client().repo("GET", "/.ready").body)
    admin.close()


@pytest.mark.long
def test_the_next_leader_completes_a_removal(cluster):
    leader = cluster.leader()
    leaving, other = cluster.others(leader)
    admin = Patient(leader).login()

    begin_removal(admin, leaving)
    wait_until("the status", lambda: members(admin.at(other))[leaving.id].get("problem") == "leaving")
    leader.kill()
    leader.start(wait=False)

    wait_until("the removal", lambda: set(members(admin.at(other))) == {leader.id, other.id})


@pytest.mark.long
def test_the_next_leader_undoes_a_removal_that_would_stop_the_cluster(cluster):
    leader = cluster.leader()
    leaving, other = cluster.others(leader)
    admin = Patient(leader).login()

    begin_removal(admin, leaving)
    leader.kill()

    leaving.wait_ready()
    assert len(members(admin.at(other))) == 3
    admin.at(leaving).put("/files/a", b"1")


def test_the_next_leader_lets_a_member_with_a_new_disk_join_again(cluster):
    """Such a member is removed and then added. Here the settings of the other nodes do not name it."""
    first, second, emptied = cluster.nodes
    for node in (first, second):
        node.stop()
        node.config["cluster"]["peers"] = node.config["cluster"]["peers"][:2]
        node.start()
    emptied.stop()
    admin = Patient(first).login()
    admin.put_role("proves-that-there-is-a-leader", {})
    leader = cluster.leader()
    successor = second if leader is first else first
    admin = admin.at(leader)
    cluster_id = admin.must("GET", "/cluster")["cluster_id"]
    request = struct.pack("<B", 1) + blob(members(admin)[emptied.id]["address"])
    peers = {node: Peer(cluster, emptied.id, node, cluster_id) for node in (successor, leader)}

    for peer in peers.values():
        peer.send(JOIN, request)
    wait_until("the first step", lambda: emptied.id not in members(admin))
    wait_until("the transfer", lambda: admin.api("POST", "/cluster/transfer", {}).status == 200)

    def asks_again():
        peers[successor].send(JOIN, request)
        return emptied.id in members(admin)

    wait_until("the second step", asks_again, 10, 0.3)
