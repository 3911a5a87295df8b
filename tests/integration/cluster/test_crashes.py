# SPDX-License-Identifier: Apache-2.0
"""A defect costs one node: work that has crashed a node does not run on another one, or at the next start."""
import itertools
import pathlib
import signal
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from pantera import Client, Patient, figure_of, wait_until

PATIENT = {"cluster": {"lease_ms": 1500, "wait_ms": 20000}}  # for an election on a busy machine
EXIT_STATUS = {"overflow": -signal.SIGSEGV, "abort": -signal.SIGABRT, "fatal": 70}
BLOCKED = "crashed a node"
ROLE = {"permissions": {"files": ["read"]}}


def planted(point):
    """Each node crashes every time that it gets there."""
    return {"PANTERA_FAULTS": f"{point}=EIO:1+", "PANTERA_CORE_DUMPS": "false"}


def cluster_with(make_cluster, point):
    return make_cluster(config=PATIENT, prepare=lambda node: node.env.update(planted(point)))


def wait_end(node):
    wait_until(f"the end of node {node.id}", lambda: not node.alive())
    return node.process.returncode


def assert_blocked(response, minutes=1):
    assert response.status == 500, response
    assert f"{BLOCKED}, so it is blocked for {minutes} min".encode() in response.body
    assert "retry-after" not in map(str.lower, response.headers)


def upload_until(stop, client, prefix):
    """Returns the paths. The client never retries, and a write that ran twice would get 412."""
    paths = []
    for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
        paths.append(f"/files/{prefix}/{number}")
        response = client.repo("PUT", paths[-1], paths[-1].encode(), {"If-None-Match": "*"})
        assert response.status == 201, response
    return paths


@pytest.mark.parametrize("way, is_sent_to_leader", [("overflow", False), ("abort", True), ("fatal", False)])
def test_an_operation_crashes_one_node(make_cluster, way, is_sent_to_leader):
    cluster = cluster_with(make_cluster, f"{way}.op.role.put")
    leader = cluster.leader()
    followers = cluster.others(leader)
    admin = Patient(leader).login()
    token, stop = admin.authorization.removeprefix("Bearer "), threading.Event()

    def put_role(node):
        return Client(node, token=token).api("PUT", "/roles/fatal", ROLE)

    with ThreadPoolExecutor(8) as pool:
        try:
            uploads = [pool.submit(upload_until, stop, Client(node, token=token), prefix)
                       for prefix, node in enumerate(followers * 4)]
            wait_until("the first uploads", lambda: admin.repo("GET", "/files/7/1").status == 200)
            assert_blocked(put_role(leader if is_sent_to_leader else followers[0]))
            assert wait_end(leader) == EXIT_STATUS[way]
            for node in followers:  # as a client that retries
                assert_blocked(put_role(node))
        finally:
            stop.set()
    assert all(node.alive() for node in followers)
    for node in cluster.nodes:
        assert b"role.put (user 'admin', repository 0, target 'fatal')" in b"".join(node.errors())

    reader = admin.at(leader.start())
    for path in itertools.chain.from_iterable(upload.result() for upload in uploads):
        assert reader.get(path).body == path.encode()
    assert reader.api("GET", "/roles/fatal").status == 404
    assert [figure_of(Client(node), "pantera_cluster_quarantined") for node in cluster.nodes] == [1, 1, 1]


def quarantine_age(node, minutes):
    path = pathlib.Path(node.data, "quarantine")
    entries = [list(map(int, line.split())) for line in path.read_text().splitlines()]
    path.write_text("".join(f"{key} {since - minutes * 60000} {length}\n" for key, since, length in entries))


def test_only_the_same_upload_is_blocked_and_each_crash_doubles_the_time(make_node):
    node = make_node(env=planted("abort.op.artifact.put"))
    for minutes in (1, 2):
        assert_blocked(node.admin().repo("PUT", "/files/fatal", b"x"), minutes)
        wait_end(node)
        quarantine_age(node, 1)
        node.start()
    node.stop()
    del node.env["PANTERA_FAULTS"]

    admin = node.start().admin()
    assert_blocked(admin.repo("PUT", "/files/fatal", b"x"), 2)
    admin.put("/files/other", b"x")
    node.stop()
    quarantine_age(node, 1)
    node.start().admin().put("/files/fatal", b"x")


def test_a_job_crashes_one_node_and_fails(make_cluster):
    cluster = cluster_with(make_cluster, "overflow.job.check")
    leader = cluster.leader()
    admin = Patient(cluster.others(leader)[0]).login()
    path = f"/jobs/{admin.must('POST', '/check', {}, status=(202,))['id']}"
    wait_end(leader)

    wait_until("the job's failure", lambda: admin.must("GET", path)["state"] == "failed")
    assert BLOCKED in admin.must("GET", path)["message"]
    assert all(node.alive() for node in cluster.others(leader))
    leader.start()


def periodic_error(client, name):
    rows = client.must("GET", "/periodic-work")["items"]
    return next(row["last_error"] or "" for row in rows if row["name"] == name)


def test_periodic_work_does_not_crash_the_next_leader(make_cluster):
    cluster = make_cluster(config=PATIENT)
    leader = cluster.leader()
    first, second = cluster.others(leader)
    for node in (first, second):
        node.stop()
        node.env.update(planted("abort.periodic.imports"))
        node.start()
    admin = Patient(leader).login()
    admin.api("POST", "/cluster/transfer", {"id": first.id})
    wait_end(first)

    wait_until("the transfer", lambda: cluster.leader() is second or admin.api(
        "POST", "/cluster/transfer", {"id": second.id}).status < 300)
    wait_until("the task's error", lambda: BLOCKED in periodic_error(admin, "imports"))
    assert cluster.leader() is second
    first.start()


def test_periodic_work_does_not_crash_a_node_at_each_start(make_node):
    node = make_node(env=planted("overflow.periodic.imports"), start=False).start(wait=False)
    assert wait_end(node) == -signal.SIGSEGV

    admin = node.start().admin()
    wait_until("the task's error", lambda: BLOCKED in periodic_error(admin, "imports"))
    admin.put("/files/after", b"x")
