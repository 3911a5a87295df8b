# SPDX-License-Identifier: Apache-2.0
"""A node that cannot join finds the reason in its own log."""
import json
import pathlib

import pytest

from membership import members, recover
from pantera import Patient, wait_until

REJECTED = b"another node rejects this one: "


def logged_since_start(node):
    """Unlike `node.log`, this works while the node restarts itself."""
    return pathlib.Path(node.log_path).read_bytes()[node.log_at:]


def test_a_removed_node_is_told_how_to_come_back(cluster):
    leader = cluster.leader()
    removed, admin = cluster.others(leader)[0], Patient(leader).login()
    address = members(admin)[removed.id]["address"]
    admin.must("DELETE", f"/cluster/members/{removed.id}")
    wait_until("the reason", lambda: REJECTED in removed.log())
    assert f"but was removed; to admit it, run 'pantera cluster add {removed.id} {address}'".encode() \
        in removed.log()
    admin.must("POST", "/cluster/members", {"id": removed.id, "address": address})
    removed.wait_ready(60)


@pytest.mark.long
def test_a_remote_member_of_a_replaced_cluster_gets_one_message(make_cluster):
    """A restore begins with such a new cluster."""
    regions = make_cluster(remotes=1)
    (far,) = regions.remote
    for node in regions.nodes:
        node.kill()
    for node in regions.home:
        node.wipe()
    regions.start_home()
    admin = Patient(regions.home[0]).login()
    wait_until("the addition", lambda: admin.api("POST", "/cluster/members", {
        "id": far.id, "address": regions.address(far), "remote": True}).status == 200)

    far.start(wait=False)
    wait_until("the repeated advice", lambda: "The cause is that" in far.tail(50), 60)
    for node in regions.nodes:
        lines = node.log(node.log_at).splitlines()
        advice = [line for line in lines if b"with an empty data folder" in line and b"The cause" not in line]
        assert len(advice) == 1 and b"node 4 belongs to another cluster" in advice[0]
        assert sum(b"another cluster" in line for line in lines) <= 4  # One has no advice, without a leader.
        assert not any(b"malformed" in line for line in lines)
    far.stop()
    far.wipe()
    far.start()


def test_a_node_that_was_not_added_is_told_the_command(make_cluster):
    regions = make_cluster(remotes=1)
    (far,) = regions.remote
    for node in regions.nodes:
        node.kill()
        node.wipe()
    regions.start_home()
    far.start(wait=False)
    command = f"run 'pantera cluster add 4 {regions.address(far)} --remote'"
    wait_until("the reason", lambda: command in far.tail(50))


def test_home_nodes_return_after_a_recovery_on_a_remote_member(make_cluster):
    regions = make_cluster(remotes=1)
    (far,), (*unchanged, empty) = regions.remote, regions.home
    for node in regions.home:
        roster = pathlib.Path(node.data, "members.json")
        wait_until("the list of members",
                   lambda r=roster: r.exists() and len(json.loads(r.read_text(encoding="ascii"))) == 4)
    for node in regions.home:
        node.kill()
    wait_until("the recovery", lambda: recover(far).returncode == 0, 90)
    wait_until("the restart", lambda: "this node is now the only member" in far.tail(200))
    far.wait_ready(60)
    admin = Patient(far).login()
    admin.put("/files/later", b"later")

    empty.wipe()
    empty.start(wait=False)
    advice = f"Add node 4 ({regions.address(far)}) to this node's meta.cluster.peers"
    wait_until("the advice", lambda: advice in empty.tail(50), 60)

    # The empty node joins on the word of a returning one. Once that has left, it ignores the leader again.
    # Its failing promotions must not keep the others from joining.
    pathlib.Path(empty.dir, "pantera.yml").unlink()  # so that it exits when it has fetched its replica
    unchanged[0].start(wait=False)
    wait_until("the replica", lambda: b"received a copy of the replica" in logged_since_start(empty), 90)
    wait_until("the leave", lambda: b"with an empty folder" in logged_since_start(unchanged[0]), 90)
    unchanged[0].kill()
    empty.kill()
    empty.start(wait=False)
    wait_until("a promotion", lambda: b"promoting member" in logged_since_start(far), 60)
    for node in unchanged:
        node.start(wait=False).wait_ready(90)
        assert admin.at(node).get("/files/later").body == b"later"
