# SPDX-License-Identifier: Apache-2.0
"""A replica is given up only when its replacement has arrived, and a copy is no second witness."""
import json
import pathlib
import shutil
import subprocess

import pytest

from membership import recover
from pantera import Node, Patient, wait_until
from register import ask
from replicas import change_replica, change_root_page, check_replicas, wait_for_witnesses, was_replaced

LONG = pytest.mark.long


def filled(cluster):
    admin = Patient(cluster.leader()).login()
    admin.put("/files/kept", b"kept")
    wait_for_witnesses(cluster)
    return admin


def check_serves(admin, nodes):
    for node in nodes:
        node.wait_ready(90)
        assert admin.at(node).get("/files/kept").body == b"kept"
    admin.at(nodes[0]).put("/files/afterwards", b"x")


def suspect(node):
    return pathlib.Path(node.data, "suspect", "replica.db")


@pytest.mark.parametrize("count", [3, pytest.param(2, marks=LONG), pytest.param(1, marks=LONG)])
def test_read_errors_pass(make_cluster, tmp_path, count):
    library, source = tmp_path / "reads.so", pathlib.Path(__file__).with_name("failing_reads.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-D_GNU_SOURCE", source, "-o", library], check=True)
    env = {"LD_PRELOAD": f"{Node.common_env['LD_PRELOAD']} {library}"}
    cluster = make_cluster(config={"cluster": {"wait_ms": 100}}, prepare=lambda node: node.env.update(env))
    admin, victims = filled(cluster), cluster.nodes[:count]
    for node in victims:
        pathlib.Path(node.dir, "reads-fail").touch()
    for node in victims:
        wait_until("the error", lambda n=node: ask(admin.at(n), "GET", "/files/kept") and not n.alive())
    for node in victims:
        pathlib.Path(node.dir, "reads-fail").unlink()
        node.start(wait=False)
    check_serves(admin, cluster.nodes)
    assert not any(was_replaced(node) or suspect(node).exists() for node in cluster.nodes)
    check_replicas(cluster)


def set_aside_as_release_0_4(node):
    data = pathlib.Path(node.data)
    for path in data.glob("replica.db*"):
        path.rename(data / path.name.replace("replica", "replica.diverged"))
    (data / "replica.db").touch()
    (data / "resync").write_text(f"{json.loads((data / 'node.json').read_text())['copied_index'] or 1}\n")


@LONG
@pytest.mark.parametrize("count", [3, 1], ids=["all", "recovered"])
def test_replicas_that_release_0_4_has_set_aside_return(cluster, count):
    admin, left = filled(cluster), cluster.nodes[-count:]
    for node in cluster.nodes:
        node.kill()
        set_aside_as_release_0_4(node)
    if count == 1:
        assert recover(left[0]).returncode == 0
    for node in left:
        node.start(wait=False)
    check_serves(admin, left)


@LONG
def test_a_waiting_node_says_why_and_tries_again(cluster):
    admin, node = filled(cluster), cluster.nodes[0]
    for member in cluster.nodes:
        member.stop()
    change_replica(node, "UPDATE local_state SET value = value")  # moves the WAL into the file
    intact = pathlib.Path(node.data, "replica.db").read_bytes()
    change_root_page(node, "local_state", lambda page: bytes(len(page)))
    node.start(wait=False)
    wait_until("the advice", lambda: "Repair the volume" in node.tail(5), 60)
    assert "the replica is damaged" in recover(node).stderr and not was_replaced(node)
    with suspect(node).open("r+b") as file:
        file.write(intact)
    wait_until("the return", lambda: not pathlib.Path(node.data, "resync").exists(), 60)
    assert recover(node).returncode == 0
    check_serves(admin, [node])


@LONG
def test_only_a_recovery_brings_an_outvoted_replica_back(cluster):
    admin, node = filled(cluster), cluster.nodes[0]
    for member in cluster.nodes:
        member.kill()
    for marker in ("outvoted-replica", "damaged-replica"):
        pathlib.Path(node.data, marker).touch()
    node.start(wait=False)
    wait_until("the advice", lambda: "majority of replicas, and no member" in node.tail(5), 60)
    assert recover(node).returncode == 0
    check_serves(admin, [node])


@LONG
def test_a_log_is_tried_again(cluster):
    admin = filled(cluster)
    for node in cluster.nodes:
        node.kill()
    for node in cluster.nodes:
        pathlib.Path(node.data, "damaged-log").touch()
        node.start(wait=False)
    check_serves(admin, cluster.nodes)


@LONG
def test_a_copy_is_no_second_witness(cluster):
    admin, good = filled(cluster), cluster.leader()
    wrong, lost = cluster.others(good)
    lost.kill()
    lost.wipe()
    change_replica(wrong, "UPDATE artifact SET path = 'kelp' WHERE path = 'kept'")
    lost.start()
    wait_until("the dispute", lambda: "copies of each other" in (cluster.status() or {}).get("dispute", ""))
    assert admin.at(good).get("/files/kept").body == b"kept" and not any(map(was_replaced, cluster.nodes))
    wrong.stop()
    lost.stop()
    assert recover(good).returncode == 0
    wait_until("the recovery", lambda: "this node is now the only member" in good.tail(50))
    wrong.start()
    lost.start()
    check_serves(admin, cluster.nodes)


def order_at_start(node, marker):
    """`resync` is what a member leaves that has fallen behind the log."""
    pathlib.Path(node.data, marker).write_text("1\n", encoding="ascii")


@LONG
@pytest.mark.parametrize("marker, number", [("resync", 3), ("diverged", 3), ("rejoin", 1), ("rejoin", 3)])
def test_the_others_are_lost_before_the_copy_arrives(cluster, marker, number):
    admin, last = filled(cluster), cluster.node(number)
    for node in cluster.nodes:
        node.kill()
    order_at_start(last, marker)
    for node in cluster.others(last):
        node.wipe()
    for node in cluster.nodes:
        node.start(wait=False)
    wait_until("the advice", lambda: "panterad --recover" in last.tail(5) or last.announced(), 60)
    assert not last.announced(), "an empty cluster was founded"
    assert "recovery requested" in recover(last).stderr
    check_serves(admin, cluster.nodes)
    check_replicas(cluster)


@LONG
def test_a_member_that_falls_behind_keeps_the_last_good_rows(cluster):
    admin, wrong = filled(cluster), cluster.leader()
    good, copy = cluster.others(wrong)
    good.stop()
    order_at_start(good, "resync")
    good.start()
    assert not was_replaced(good)  # two witnesses have agreed
    wait_for_witnesses(cluster)

    good.stop()
    copy.stop()
    change_replica(wrong, "UPDATE artifact SET path = 'kelp' WHERE path = 'kept'")
    for node in (copy, good):
        order_at_start(node, "resync")
        node.start()
    admin.at(good).get("/files/kept", 404)
    assert was_replaced(good)

    for node in cluster.nodes:
        node.kill()
    data = pathlib.Path(good.data)
    shutil.rmtree(data / "raft")
    for path in data.glob("replica.db*"):
        path.unlink()
    for path in data.glob("replica.diverged.db*"):
        path.rename(data / path.name.replace(".diverged", ""))
    assert recover(good).returncode == 0
    for node in (good, wrong, copy):
        node.start()
    check_serves(admin, cluster.nodes)
    check_replicas(cluster)
