# SPDX-License-Identifier: Apache-2.0
"""A node that has lost a bucket stops taking traffic, but only while a majority can take over."""
import os
import time
from contextlib import closing

import pytest

from command_line import Cli
from pantera import Client, Patient, figure, wait_until
from s3 import S3
from sick_parts import NodeBucket, failures, give_own_key, has_lost_storage

REASONS = {"unreachable": "unavailable", "hanging": "timeout", "slow": "timeout", "wrong key": "credentials",
           "locked out": "credentials"}
STOPS = b"has stopped serving traffic"


@pytest.fixture
def bucket():
    with closing(NodeBucket()) as server:
        yield server


@pytest.fixture
def other_bucket():
    with closing(NodeBucket()) as server:
        yield server


@pytest.fixture
def cluster(make_cluster, bucket):
    return make_cluster(bucket.storage(), prepare=give_own_key)


def admin_of(node):
    return Patient(node).login()


def wait_for_probes(bucket, nodes, count):
    before = {node: bucket.probes(node) for node in nodes}
    wait_until("more probes", lambda: all(bucket.probes(node) >= before[node] + count for node in nodes), 90)


def nodes_that_stopped(cluster):
    return [node.id for node in cluster.nodes if STOPS in node.log()]


def add_storage(admin, name, bucket):
    admin.must("PUT", f"/storages/{name}", bucket.storage())
    admin.put_repo(name, storage=name)


def test_a_leader_without_the_bucket_hands_over_and_says_why(cluster, bucket, tmp_path):
    sick = cluster.leader()
    with bucket.fault("wrong key", sick):
        wait_until("the node stops taking traffic", lambda: has_lost_storage(sick))
        wait_until("another leader", lambda: cluster.leader() is not sick)
        admin = admin_of(cluster.leader())
        admin.put("/files/a", b"a")
        assert admin.api("POST", "/cluster/transfer", {"id": sick.id}).status == 409
        cli = Cli(tmp_path / "home", f"http://127.0.0.1:{sick.api_port}")
        shown = cli.login()("cluster", "status")
        assert f"node {sick.id}: not serving traffic until it can use storage 'default' again" in shown
        assert f"node {sick.id}: storage 'default' has been failing since 2" in shown
        assert "(credentials): S3 GET: the server returned 403 InvalidAccessKeyId" in shown


@pytest.mark.parametrize("fault", ["wrong key", pytest.param("hanging", marks=pytest.mark.long)])
def test_a_node_that_starts_without_its_bucket_is_never_ready(cluster, bucket, fault):
    sick, statuses = cluster.node(3), set()

    def has_verdict():
        with closing(Client(sick)) as client:
            response = client.repo("GET", "/.ready")
        statuses.add(response.status)
        return b"storage lost" in response.body

    sick.stop()
    with bucket.fault(fault, sick):
        sick.start(wait=False)
        wait_until("the verdict", has_verdict)
        assert statuses == {503} and not sick.announced()
    sick.wait_ready()


@pytest.mark.parametrize("fault", ["hanging", pytest.param("wrong key", marks=pytest.mark.long)])
def test_a_cluster_restarts_during_an_outage_of_its_bucket(cluster, bucket, fault):
    for node in cluster.nodes:
        node.kill()
    with bucket.fault(fault, *cluster.nodes):
        cluster.start()
        assert not any(has_lost_storage(node) for node in cluster.nodes)


def test_working_probes_do_not_hide_failing_writes(cluster, bucket):
    node = cluster.others(cluster.leader())[0]
    admin = node.admin()
    admin_of(node).put("/files/old", b"old")
    bucket.rejections["PUT"] = 503, "SlowDown"
    wait_until("a failed upload", lambda: b"SlowDown" in admin.repo("PUT", "/files/a", b"a").body)
    wait_for_probes(bucket, [node], 2)
    bucket.failed.clear()
    wait_until("another one", lambda: b"SlowDown" in admin.repo("PUT", "/files/b", b"b").body)
    assert sum("/blobs/" in path for _, path in bucket.failed) == 1
    assert admin_of(node).get("/files/old").body == b"old"
    del bucket.rejections["PUT"]
    admin_of(node).put("/files/c", b"c")


@pytest.mark.long
@pytest.mark.parametrize("role", ["leader", "follower"])
@pytest.mark.parametrize("fault", REASONS)
def test_an_idle_node_leaves_once_and_returns(cluster, bucket, fault, role):
    sick = cluster.leader() if role == "leader" else cluster.others(cluster.leader())[0]
    admin = admin_of(cluster.others(sick)[0])
    wait_for_probes(bucket, [sick], 1)  # The fault begins right after a probe, which is the worst moment.
    with bucket.fault(fault, sick):
        began = time.monotonic()
        wait_until("the node stops taking traffic", lambda: has_lost_storage(sick))
        figure(f"{fault} bucket on the {role}: not ready after {time.monotonic() - began:.1f} s")
        wait_until("another leader", lambda: cluster.leader() is not sick)
        wait_until("the status", lambda: failures(admin) == {(sick.id, "default", REASONS[fault])})
        wait_for_probes(bucket, [sick], 2)
    sick.wait_ready()
    wait_until("the status", lambda: not failures(admin))
    assert sick.log().count(STOPS) == 1 and nodes_that_stopped(cluster) == [sick.id]


@pytest.mark.long
@pytest.mark.parametrize("fault, count", [("unreachable", 3), ("hanging", 3), ("slow", 3), ("wrong key", 2)])
def test_an_outage_for_most_nodes_takes_none_out(cluster, bucket, fault, count):
    admin, sick = admin_of(cluster.node(1)), cluster.nodes[:count]
    for node in cluster.nodes[1:]:  # Nodes that have started together would notice the outage together.
        node.stop()
        node.start()
    wait_for_probes(bucket, cluster.nodes, 1)
    with bucket.fault(fault, *sick):
        wait_until("the status", lambda: failures(admin) == {(n.id, "default", REASONS[fault]) for n in sick})
        if fault == "slow":
            admin.put("/files/a", b"a")
    wait_until("the recovery", lambda: not failures(admin))
    assert nodes_that_stopped(cluster) == []


@pytest.mark.long
@pytest.mark.parametrize("fault, status, reason",
                         [("full", 507, "no_space"), ("read-only", 503, "credentials")])
def test_refused_writes_are_shown_but_take_no_node_out(cluster, bucket, fault, status, reason):
    follower = cluster.others(cluster.leader())[0]
    admin = follower.admin()
    with bucket.fault(fault, *cluster.nodes):
        assert admin.repo("PUT", "/files/a", os.urandom(1000)).status == status
        wait_for_probes(bucket, cluster.nodes, 3)
        assert (follower.id, "default", reason) in failures(admin)
    assert nodes_that_stopped(cluster) == []


@pytest.mark.long
@pytest.mark.parametrize("fault", ["throttled", "no listing"])
def test_harmless_refusals_are_no_failure(cluster, bucket, fault):
    follower = cluster.others(cluster.leader())[0]
    with bucket.fault(fault, follower):
        wait_for_probes(bucket, [follower], 6)
        assert not failures(admin_of(follower))
    assert nodes_that_stopped(cluster) == []


@pytest.mark.long
def test_a_storage_that_is_broken_for_all_does_not_hide_a_lost_one(cluster, bucket, other_bucket):
    admin, sick = admin_of(cluster.node(1)), cluster.node(3)
    add_storage(admin, "minor", other_bucket)
    with other_bucket.fault("unreachable", *cluster.nodes):
        wait_until("the status", lambda: failures(admin) == {(n, "minor", "unavailable") for n in (1, 2, 3)})
        with bucket.fault("unreachable", sick):
            wait_until("the node stops taking traffic", lambda: has_lost_storage(sick))
    assert nodes_that_stopped(cluster) == [sick.id]


@pytest.mark.long
def test_the_node_stays_away_while_one_other_can_take_over(cluster, bucket, other_bucket):
    first, second, sick = cluster.nodes
    admin = admin_of(first)
    add_storage(admin, "minor", other_bucket)
    with bucket.fault("unreachable", sick):
        wait_until("the node stops taking traffic", lambda: has_lost_storage(sick))
        second.stop()
        second.start()
        assert "is serving traffic again" not in sick.log().decode()
        with other_bucket.fault("unreachable", first, second):
            sick.wait_ready()
        wait_until("the node stops taking traffic again", lambda: has_lost_storage(sick))


@pytest.mark.long
def test_a_bucket_that_comes_and_goes_does_not_make_the_node_flap(cluster, bucket):
    sick = cluster.node(3)
    with bucket.fault("unreachable", sick):
        wait_until("the node stops taking traffic", lambda: has_lost_storage(sick))
    sick.wait_ready()
    for _ in range(2):
        with bucket.fault("unreachable", sick):
            wait_until("the node stops taking traffic", lambda: has_lost_storage(sick))
            wait_for_probes(bucket, [sick], 2)
        wait_for_probes(bucket, [sick], 5)  # These were enough to end the first failure.
    assert sick.log().count(b"is serving traffic again") == 1


@pytest.mark.long
def test_a_real_server_tells_probes_with_a_wrong_secret_from_good_ones(make_cluster, tmp_path):
    server = S3(tmp_path / "s3", "strict")

    def prepare(node):
        node.env |= {"AWS_ACCESS_KEY_ID": server.values["S3_ACCESS_KEY"],
                     "AWS_SECRET_ACCESS_KEY": server.values["S3_SECRET_KEY"]}

    try:
        cluster = make_cluster(server.storage() | {"credentials": {"type": "default"}}, prepare=prepare)
        admin, sick = admin_of(cluster.node(1)), cluster.node(3)
        sick.stop()
        sick.env["AWS_SECRET_ACCESS_KEY"] = "mistyped"
        sick.start(wait=False)
        wait_until("the node stops taking traffic", lambda: has_lost_storage(sick))
        wait_until("the status", lambda: failures(admin) == {(sick.id, "default", "credentials")})
    finally:
        server.stop()
