# SPDX-License-Identifier: Apache-2.0
"""Data folders of different times: restored backups, an older volume."""
import itertools
import os
import shutil
import subprocess

import pytest

from command_line import Cli
from pantera import PASSWORD, USER, Client, Patient, binary, figure_of, wait_until
from membership import members, recover
from replicas import wait_for_witnesses

OLD_FOLDERS_SERVE = {"rehearsal": True}  # Otherwise they would be superseded before they meet the others.


def stop_all(nodes):
    """Those that do not lead first: so nobody writes what the others miss."""
    for node in nodes:
        node.stop()


def back_up(nodes):
    for node in nodes:
        shutil.copytree(node.data, node.data + ".backup", symlinks=True)


def restore(nodes):
    for node in nodes:
        shutil.rmtree(node.data)
        shutil.copytree(node.data + ".backup", node.data, symlinks=True)


def put_roles(node, *names):
    admin = node.admin()
    for name in names:
        admin.put_role(name, {"r": ["read"]})


def roles(node):
    """Names of roles, by this node's own word, as soon as it gives one."""
    def ask():
        r = Client(node, "admin", "Integration-Test-1!", timeout=5).api("GET", "/roles?size=100")
        return r.status == 200 and {role["name"] for role in r.json()["items"]}
    return wait_until(f"an answer of node {node.id}", ask, 30)


@pytest.mark.long
def test_folders_of_different_times(make_cluster):
    """Two nodes are restored from an older backup than the third. All serve the same afterwards: what the
    third had alone is lost if it comes too late, which it logs, and saved if it is there when they elect."""
    cluster = make_cluster(config=OLD_FOLDERS_SERVE)
    old, new = cluster.nodes[:2], cluster.node(3)
    put_roles(cluster.leader(), "before")
    wait_for_witnesses(cluster)  # or the two would count as one against the third
    stop_all(cluster.nodes)
    back_up(old)
    cluster.start()
    put_roles(cluster.leader(), *(f"between-{n}" for n in range(30)))
    stop_all(cluster.nodes)
    back_up([new])

    restore(old)
    for node in old:
        node.start(wait=False)
    for node in old:
        node.wait_ready()
    put_roles(old[0], *(f"after-{n}" for n in range(5)))
    new.start()
    seen = roles(old[0])
    assert "after-4" in seen and "between-0" not in seen
    assert roles(old[1]) == seen
    assert roles(new) == seen
    assert os.path.exists(os.path.join(new.data, "replica.diverged.db"))
    assert b"has diverged from the cluster's history" in new.errors()[0]
    put_roles(new, "in-the-end")
    assert "in-the-end" in roles(old[0]) & roles(old[1]) & roles(new)

    stop_all(cluster.nodes)
    restore(cluster.nodes)
    cluster.start()
    seen = roles(new)
    assert "between-29" in seen and "after-0" not in seen
    assert roles(old[0]) == roles(old[1]) == seen


@pytest.mark.long
def test_folder_from_before_the_cluster_grew(make_cluster):
    """The node believes that it is the only member, and leads. It must give way, and nobody else."""
    def prepare(node):
        if node.id == 1:
            peers = node.config["cluster"]["peers"]
            node.config["cluster"]["peers"] = peers[:1]
            put_roles(node.start(), "alone")
            node.stop()
            back_up([node])
            node.config["cluster"]["peers"] = peers

    cluster = make_cluster(config=OLD_FOLDERS_SERVE, prepare=prepare)
    first, *others = cluster.nodes
    admin = Patient(first).login()
    wait_until("three voters", lambda: [m["role"] for m in members(admin).values()] == ["voter"] * 3, 60)
    put_roles(first, *(f"together-{n}" for n in range(30)))
    stop_all(cluster.nodes)
    restore([first])
    first.start()
    for node in others:
        node.start(wait=False)
    wait_until("it has joined", lambda: "together-29" in roles(first), 60)
    assert [n for n in cluster.nodes if os.path.exists(f"{n.data}/replica.diverged.db")] == [first]


@pytest.mark.parametrize("cut_before", [False, pytest.param(True, marks=pytest.mark.long)])
@pytest.mark.long
def test_the_log_waits_for_a_copy(make_cluster, cut_before):
    """The log is cut while a member is away, but not while it asks for a copy: here one that never comes."""
    cluster = make_cluster(config={"cluster": {"election_ms": 3000}})  # so that the leader stays
    leader = cluster.leader()
    away, admin, count = cluster.others(leader)[0], Patient(leader).login(), itertools.count()

    def write(times):
        """A snapshot is due after 512 of such large entries. It keeps 1,024."""
        for n in itertools.islice(count, times):
            rights = {f"r{n}-{k:050}": ["read"] for k in range(99)}
            admin.put_role("large", {"adapter_basic_permissions": rights})

    if cut_before:
        away.stop()
        write(1800)
        put_roles(leader, "last")
        assert "last" in roles(away.start())
        assert "too far behind to catch up from the log" in away.tail(1000)
    away.stop()
    with open(f"{away.data}/resync", "w", encoding="ascii") as f:
        print(1 << 60, file=f)
    away.start(wait=False)
    wait_until("it asks", lambda: "cannot send a copy of the replica" in leader.tail(50))
    before = figure_of(admin, "pantera_cluster_snapshots_total")
    write(700)
    assert figure_of(admin, "pantera_cluster_snapshots_total") == before


def test_a_copy_needs_no_leader(cluster):
    """The leader has told a member to fetch a copy, and fails. The other two are still a majority."""
    leader = cluster.leader()
    behind, other = cluster.others(leader)
    behind.stop()
    put_roles(leader, "before")
    assert "before" in roles(other)
    with open(f"{behind.data}/resync", "w", encoding="ascii") as f:
        print(cluster.status(other)["applied"], file=f)
    leader.kill()
    wait_until("no lease", lambda: not other.is_ready())
    put_roles(behind.start(), "after")
    assert {"before", "after"} <= roles(behind) & roles(other)


def test_two_of_three_lost(cluster):
    """The last member goes on alone with all that was acknowledged. A lost one may return with an empty
    folder, or with its old one: it does not serve what it had."""
    survivor, empty, late = cluster.nodes
    put_roles(cluster.leader(), *(f"kept-{n}" for n in range(20)))
    survivor.kill()
    assert recover(survivor).returncode == 1  # the others run
    late.kill()
    empty.kill()
    empty.wipe()
    done = recover(survivor)
    assert done.returncode == 0, done.stderr
    survivor.start()
    assert "kept-19" in roles(survivor)
    put_roles(survivor, "alone")
    empty.start()
    late.start()
    seen = roles(survivor)
    assert "alone" in seen and roles(empty) == roles(late) == seen
    assert os.path.exists(os.path.join(late.data, "replica.diverged.db"))
    survivor.kill()  # and they are a cluster of three again
    wait_until("another leads", lambda: cluster.leader() is not survivor)
    put_roles(cluster.leader(), "with-two")


def test_recover_by_command(cluster):
    """The same with one command to the node that is left; it refuses while the others are there."""
    survivor, *lost = cluster.nodes

    def command(password=PASSWORD):
        url = f"http://127.0.0.1:{survivor.api_port}"
        return subprocess.run(["pantera", "cluster", "recover", "--url", url], executable=binary(),
                              check=False, capture_output=True, text=True, timeout=90,
                              env={**os.environ, "PANTERA_USER_NAME": USER, "PANTERA_USER_PASS": password})

    put_roles(cluster.leader(), "kept")
    assert "has a leader" in command().stderr
    lost[0].kill()
    lost[1].pause()
    wait_until("the loss is noticed", lambda: "responding at" in command().stderr)
    lost[1].kill()
    assert "(401)" in command("wrong").stderr
    # A relay that is slow to close the connection looks like a node that answers.
    done = wait_until("nobody answers", lambda: "responding at" not in (r := command()).stderr and r, 120)
    assert done.returncode == 0, done.stderr
    assert "kept" in roles(survivor)
    put_roles(survivor, "alone")
    for node in lost:
        node.wipe()
        node.start()
    assert {"kept", "alone"} <= roles(lost[0]) & roles(lost[1])


@pytest.mark.long
@pytest.mark.parametrize("way", ["stopped", "running", "api"])
def test_recovery_beside_empty_nodes(make_cluster, tmp_path, way):
    """A supervisor starts the lost members again at once. One of them has the id that founds clusters."""
    cluster = make_cluster(config={"cluster": {"wait_ms": 500}})
    *lost, survivor = cluster.nodes

    def command(node, word):
        process = Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").start(
            "cluster", word, env={"PANTERA_USER_NAME": USER, "PANTERA_USER_PASS": PASSWORD})
        return "".join(process.communicate(timeout=120))

    put_roles(cluster.leader(), "kept")
    assert "kept" in roles(survivor)
    for node in lost:
        node.kill()
    for node in lost:
        node.wipe()
        node.start(wait=False)
    wait_until("both run", lambda: command(survivor, "status").count("needs a copy") == 2)
    assert "no usable data" in command(lost[0], "status") and "no usable data" in command(lost[0], "recover")
    assert "contains no member data" in recover(lost[0]).stderr
    if way == "api":
        assert "will continue as a single-node cluster" in command(survivor, "recover")
    elif way == "running":
        wait_until("the advice", lambda: "node 2 is empty; node 3 has data" in lost[0].tail(20))
        assert recover(survivor).returncode == 0
    else:
        survivor.stop()
        assert recover(survivor).returncode == 0
        survivor.start()
    for node in cluster.nodes:
        node.wait_ready()
        assert "kept" in roles(node)


def test_replaced_keys(cluster):
    """Nobody can use, or make, a token of the old signing key; users and everything else stay."""
    one, *others = cluster.nodes
    put_roles(one, "kept")
    old = one.admin()
    stop_all(cluster.nodes)
    for node in others:
        node.wipe()
    assert recover(one, "--replace-keys").returncode == 0
    cluster.start()
    for node in cluster.nodes:
        assert old.at(node).api("GET", "/roles").status == 401
        assert "kept" in roles(node)
        node.admin().must("GET", "/roles/kept")
