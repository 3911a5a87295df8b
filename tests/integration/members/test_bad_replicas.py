# SPDX-License-Identifier: Apache-2.0
"""The majority decides which replica is wrong, and the member returns without an operator or a supervisor."""
import hashlib
import pathlib

import pytest

from command_line import FAILED, Cli
from pantera import Client, Patient, figure_of, wait_until
from register import ask
from replicas import change_replica, change_root_page, check_replicas, wait_for_witnesses, was_replaced
from shipping import wait_shipped

LONG = pytest.mark.long


def has_three_voters(cluster):
    members = (cluster.status() or {}).get("members", [])
    return [(m["role"], m.get("problem")) for m in members] == [("voter", None)] * 3


@pytest.fixture(name="admin")
def fixture_admin(cluster):
    wait_until("three voters", lambda: has_three_voters(cluster))
    admin = Patient(cluster.leader()).login()
    for name in ("kept", "other", "blocked"):
        admin.put(f"/files/{name}", name.encode())
    admin.must("POST", "/blocks", {"digest": hashlib.sha256(b"blocked").hexdigest(), "reason": "malware"})
    wait_for_witnesses(cluster)
    return admin


def command_line(node, tmp_path):
    return Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()


def check_repaired(cluster, admin, *victims):
    def repaired():
        return all(map(was_replaced, victims)) and has_three_voters(cluster)
    wait_until("the repair", repaired, 120, 0.2)
    for node in cluster.nodes:
        node.wait_ready()
        assert admin.at(node).get("/files/kept").body == b"kept"
        admin.at(node).get("/files/blocked", 403)
        assert was_replaced(node) == (node in victims)
        assert bool(figure_of(Client(node), "pantera_replica_replaced")) == (node in victims)
    admin.at(victims[0]).put("/files/afterwards", b"x")
    check_replicas(cluster)


@pytest.mark.parametrize("leads", [True, pytest.param(False, marks=LONG)])
def test_a_write_meets_a_changed_row(cluster, admin, leads):
    leader = cluster.leader()
    victim = leader if leads else cluster.others(leader)[0]
    change_replica(victim, "UPDATE artifact SET content_type = 'text/plaio' WHERE path = 'other'")
    status, _ = ask(admin.at(leader), "DELETE", "/files/other")
    check_repaired(cluster, admin, victim)
    admin.at(victim).get("/files/other", 404 if status == 204 else 200)


@pytest.mark.parametrize("leads", [True, pytest.param(False, marks=LONG)])
def test_a_lost_block_is_noticed_without_a_write(cluster, admin, leads):
    victim = cluster.leader() if leads else cluster.others(cluster.leader())[0]
    change_replica(victim, "DELETE FROM block")
    check_repaired(cluster, admin, victim)


@LONG
def test_a_check_reaches_the_last_of_many_rows(cluster, admin, tmp_path):
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:
        change_replica(node, "INSERT INTO property WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT "
                       "n + 1 FROM numbers WHERE n < 300000) SELECT 1, 'it''s ' || n, 'k', 'v' FROM numbers")
    cluster.start()
    cli, victim = command_line(cluster.leader(), tmp_path), cluster.others(cluster.leader())[0]
    assert cli.json("check")["progress"]["compared_rows"] > 300000
    change_replica(victim, "UPDATE property SET value = 'w' WHERE path = 'it''s 99999'")
    cli("check", code=FAILED)
    assert f"the replica on node {victim.id}" in cli.err
    check_repaired(cluster, admin, victim)
    victim.stop()
    assert cli.json("check")["progress"]["skipped_replicas"] == [victim.id]


def zeros(page):
    return bytes(len(page))


def spoil_index(node):
    """The rows stay right, and every page can be read."""
    change_root_page(node, "artifact_by_doc", lambda page: page.replace(b"kept", b"kelp"))


def spoil_log(node):
    segment = max(pathlib.Path(node.data, "raft").glob("0*-0*"), key=lambda path: path.stat().st_size)
    segment.write_bytes(segment.read_bytes()[:64] + b"x" * 64 + segment.read_bytes()[128:])


def shorten_open_segment(node):
    """libraft 0.15 crashes when it reads this."""
    segment = max(pathlib.Path(node.data, "raft").glob("0*-0*"))
    segment.with_name("open-1").write_bytes(segment.read_bytes()[:-11])
    segment.unlink()


@pytest.mark.parametrize("spoil", [
    pytest.param(lambda node: change_root_page(node, "artifact", zeros), id="table"),
    pytest.param(spoil_log, id="log"),
    pytest.param(shorten_open_segment, id="segment", marks=LONG),
    pytest.param(spoil_index, id="index", marks=LONG),
    pytest.param(lambda node: pathlib.Path(node.data, "replica.db").write_text("x" * 9000), id="header",
                 marks=LONG)])
def test_a_member_with_a_damaged_file_fetches_a_copy(cluster, admin, spoil):
    victim = cluster.others(cluster.leader())[0]
    victim.stop()
    spoil(victim)
    admin.put("/files/meanwhile", b"x")
    victim.start(wait=False)
    check_repaired(cluster, admin, victim)


@LONG
def test_two_wrong_members_do_not_copy_each_other(cluster, admin):
    first, second = cluster.others(cluster.leader())
    change_replica(second, "INSERT INTO property VALUES (1, 'kept', 'made', 'up')")
    change_replica(first, "DELETE FROM block")
    check_repaired(cluster, admin, first, second)


@LONG
def test_three_opinions_discard_nothing(cluster, admin, tmp_path):
    cli = command_line(cluster.leader(), tmp_path)
    followers = cluster.others(cluster.leader())
    for node in followers:
        node.stop()
    for node in followers:
        change_replica(node, f"UPDATE artifact SET content_type = 'text/{node.id}' WHERE path = 'other'")
        node.start(wait=False)
    for node in cluster.nodes:
        node.wait_ready()
    cli("check", code=FAILED)
    assert "table 'artifact', and there is no majority" in cli.err
    wait_until("the alert", lambda: figure_of(Client(followers[0]), "pantera_replica_disputed"))
    assert "there is no majority" in cli("cluster", "status")
    admin.put("/files/unrelated", b"x")
    assert admin.repo("DELETE", "/files/other").status == 503
    assert not any(map(was_replaced, cluster.nodes))


@LONG
def test_the_member_that_returns_decides(cluster, admin):
    leader = cluster.leader()
    away = cluster.others(leader)[0]
    away.stop()
    change_replica(leader, "UPDATE artifact SET content_type = 'text/plaio' WHERE path = 'kept'")
    assert admin.at(leader).repo("DELETE", "/files/kept").status == 503
    assert figure_of(Client(leader), "pantera_replica_disputed")
    assert not any(map(was_replaced, cluster.nodes))
    away.start(wait=False)
    check_repaired(cluster, admin, leader)


def test_a_single_node_reports_its_damage(make_node, tmp_path):
    node = make_node(env={"PANTERA_BACKUP_AUTOMATIC": "true"})
    node.admin().put("/files/kept", b"kept")
    wait_shipped(node.admin())
    node.stop()
    spoil_index(node)
    cli = command_line(node.start(), tmp_path)
    cli("check", code=FAILED)
    assert "pantera.yml --restore`" in cli.err
    wait_until("the alert", lambda: figure_of(Client(node), "pantera_replica_damaged"))
    assert node.admin().get("/files/kept").body == b"kept" and not was_replaced(node)


@pytest.mark.parametrize("fault", ["kill", pytest.param("pause", marks=LONG)])
def test_no_removal_ends_the_majority(cluster, admin, fault):
    """A paused node still counts when the command arrives, but not when the removal is due."""
    healthy, lost = cluster.others(cluster.leader())
    getattr(lost, fault)()
    refused = admin.api("DELETE", f"/cluster/members/{healthy.id}")
    assert refused.status == 409 and b"the cluster would lose quorum" in refused.body
    healthy.wait_ready()
    admin.at(healthy).put("/files/afterwards", b"x")
    admin.must("DELETE", f"/cluster/members/{lost.id}")


@pytest.mark.parametrize("offset", [2, 20], ids=["id", "key"])
def test_a_node_does_not_start_with_a_changed_cluster_key(make_node, offset):
    node = make_node()
    node.stop()
    path = pathlib.Path(node.data, "cluster.key")
    saved = path.read_text("ascii")
    path.write_text(f"{saved[:offset]}{int(saved[offset], 16) ^ 1:x}{saved[offset + 1:]}", "ascii")
    node.start(wait=False)
    wait_until("the node ends", lambda: not node.alive())
    assert "cluster.key does not match its checksum" in node.tail(5)
    path.write_text(saved, "ascii")
    node.start().admin().must("GET", "/roles")
