# SPDX-License-Identifier: Apache-2.0
"""A slow write to a replica delays only other writes, and a leader whose writer hangs hands over."""
import contextlib
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from disks import slow_writer
from pantera import Patient, wait_until
from replicas import check_replicas, write_lock

SLOW_SECONDS = 3
HANGS_AFTER_SECONDS = 8
ROLE = {"permissions": {}}


@pytest.fixture
def cluster(make_cluster):
    """Leases outlast the pauses of a busy machine, but not a slow write."""
    return make_cluster(config={"cluster": {"election_ms": 1200, "lease_ms": 1200}})


@pytest.fixture
def admin(cluster):
    client = Patient(cluster.leader()).login()
    client.put("/files/known", b"known")
    wait_until("three leases", lambda: [m.get("lease") for m in client.must("GET", "/cluster")["members"]]
               == [True] * 3)
    return client


def strict(admin, node):
    """A client that does not repeat a request after 503."""
    client = node.client()
    client.authorization = admin.authorization
    return client


def read_for(admin, nodes, seconds):
    readers = [strict(admin, node) for node in nodes]
    end = time.monotonic() + seconds
    while time.monotonic() < end:
        for reader in readers:
            assert reader.get("/files/known").body == b"known"
        time.sleep(0.02)


@pytest.mark.long
def test_slow_writes_cost_no_read_and_no_election(cluster, admin):
    leader = admin.node
    term = admin.must("GET", "/cluster")["term"]
    stalls = {"the leader waits for the lock": lambda: [write_lock(leader)],
              "both followers wait for the lock": lambda: map(write_lock, cluster.others(leader)),
              "the leader's commit waits for the disk": lambda: [slow_writer(leader, "pwrite64")]}

    for number, (name, stall) in enumerate(stalls.items()):
        with ThreadPoolExecutor() as pool:
            with contextlib.ExitStack() as stack:
                for manager in stall():
                    stack.enter_context(manager)
                write = pool.submit(strict(admin, leader).api, "PUT", f"/roles/slow{number}", ROLE)
                read_for(admin, cluster.nodes, SLOW_SECONDS)
                assert not write.done(), name
            assert write.result().status in (200, 201), name
        assert admin.must("GET", "/cluster")["term"] == term, name
    check_replicas(cluster)


@pytest.mark.long
def test_a_leader_whose_writer_hangs_hands_over(cluster, admin):
    hanging = admin.node
    other = admin.at(cluster.others(hanging)[0])

    with write_lock(hanging):
        first = strict(admin, other.node).api("PUT", "/roles/first", ROLE)
        wait_until("another leader", lambda: other.must("GET", "/cluster")["leader"] not in (0, hanging.id))
        other.put("/files/later", b"later")
        # Upkeep may have begun the hanging write. Then this one has waited, and the next leader has run it.
        assert (first.status, other.api("GET", "/roles/first").status) in ((503, 404), (201, 200)), first
        assert strict(admin, hanging).repo("GET", "/files/later").status == 503

    assert admin.get("/files/later").body == b"later"
    assert b"because writes on this node are stalled" in hanging.log()
    check_replicas(cluster)


def test_reads_go_on_while_every_writer_hangs(cluster, admin):
    term = admin.must("GET", "/cluster")["term"]

    with ThreadPoolExecutor() as pool, contextlib.ExitStack() as stack:
        for node in cluster.others(admin.node):
            stack.enter_context(write_lock(node))
        pool.submit(strict(admin, admin.node).api, "PUT", "/roles/first", ROLE)
        read_for(admin, cluster.nodes, 1)
        stack.enter_context(write_lock(admin.node))
        pool.submit(strict(admin, admin.node).api, "PUT", "/roles/second", ROLE)
        read_for(admin, cluster.nodes, HANGS_AFTER_SECONDS + SLOW_SECONDS)
        # Afterwards, a follower whose write ends first may rightly take over.
        assert admin.must("GET", "/cluster")["term"] == term

    check_replicas(cluster)


@pytest.mark.long
@pytest.mark.parametrize("position", [0, 1])
def test_a_stalled_follower_is_not_chosen_to_lead(cluster, admin, position):
    followers = cluster.others(admin.node)
    stalled = followers.pop(position)
    term = admin.must("GET", "/cluster")["term"]

    with write_lock(stalled):
        admin.must("PUT", "/roles/first", ROLE)
        admin.must("POST", "/cluster/transfer", {})
        status = admin.at(followers[0]).must("GET", "/cluster")
        assert (status["leader"], status["term"]) == (followers[0].id, term + 1)
