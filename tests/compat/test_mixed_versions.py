# SPDX-License-Identifier: Apache-2.0
"""What docs/operate/upgrades.md says, with real nodes of earlier releases. And what a migration does with
data that only 0.1.0 could leave."""
import json
import pathlib
import sqlite3

import pytest

from backup_site import BackupSite
from backups import back_up, folder_storage, wait_job
from command_line import FAILED, NOT_FOUND, USAGE, Cli
from membership import members
from pantera import ROOT, figure, figure_of, wait_until
from shipping import moment, wait_shipped
from upgrades import (
    HOLD_VARIABLE,
    PREVIOUS,
    TODAY,
    Traffic,
    make_leader,
    replace,
    run_previous,
    wait_state,
)

MIGRATIONS = sorted(pathlib.Path(ROOT, "migrations").glob("*.sql"))
SCHEMA = int(MIGRATIONS[-1].name[:4])


def cli_at(node):
    return Cli(f"{node.dir}/operator", f"http://127.0.0.1:{node.api_port}").login()


def obstacles(admin):
    waits_for = admin.must("GET", "/cluster/view")["upgrade"]["waits_for"]
    return [(obstacle["kind"], obstacle.get("node")) for obstacle in waits_for]


def settled_schema(admin):
    """A leader migrates before it runs the next write, so this sees a migration that was due."""
    admin.put("/files/settled", b"settled")
    return admin.must("GET", "/cluster")["schema"]


def test_there_and_back_and_there_again(make_cluster):
    nodes = make_cluster(prepare=run_previous).nodes
    admin = nodes[0].admin()
    with Traffic(admin, nodes) as traffic:
        traffic.roll(TODAY, hold=True)
        assert wait_state(admin, "held")["version"] == PREVIOUS.version
        traffic.roll(PREVIOUS.program)
        assert traffic.lost() == []
        traffic.roll(TODAY, hold=True)
        assert wait_state(admin, "held")["schema"] == PREVIOUS.schema
        assert cli_at(nodes[0]).json("cluster", "upgrade", "finalize")["schema"] == SCHEMA
        traffic.wait_for_writes()
    figure(f"there and back: {len(traffic.seconds)} requests, the slowest in {max(traffic.seconds):.2f} s")
    traffic.assert_undisturbed()


@pytest.mark.long
def test_without_a_hold_the_upgrade_finishes(make_cluster):
    nodes = make_cluster(prepare=run_previous).nodes
    admin = nodes[0].admin()
    with Traffic(admin, nodes) as traffic:
        traffic.roll(TODAY)
        assert wait_state(admin, "done")["schema"] == SCHEMA
        traffic.wait_for_writes()
    traffic.assert_undisturbed()


def test_a_hold_under_an_old_leader_lasts_until_all_nodes_are_new_and_present(make_cluster):
    first, second, last = make_cluster(prepare=run_previous).nodes
    admin, cli = first.admin(), cli_at(first)
    cli("cluster", "upgrade", "undo", code=USAGE)
    replace(first, TODAY)
    make_leader(admin, last)
    assert "an operator has set a hold" in cli("cluster", "upgrade", "hold")
    replace(second, TODAY)
    wait_until("one old node", lambda: obstacles(admin) == [("older", last.id), ("hold", None)])
    assert [m["version"] == PREVIOUS.version for m in members(admin).values()] == [False, False, True]
    cli("cluster", "upgrade", "finalize", code=FAILED)
    assert f"node 3 still runs {PREVIOUS.version}" in cli.err

    replace(last, TODAY)
    wait_state(admin, "held")
    last.stop()
    wait_state(admin, "waiting")
    cli("cluster", "upgrade", "finalize", code=FAILED)
    assert "node 3 is unreachable" in cli.err
    last.start()
    wait_state(admin, "held")
    assert settled_schema(admin) == PREVIOUS.schema, "a refused finalize has taken effect later"
    status = cli.json("cluster", "upgrade", "finalize")
    assert (status["schema"], status["upgrade"]["hold"]) == (SCHEMA, False)


@pytest.mark.long
def test_an_old_node_counts_until_the_operator_removes_it(make_cluster):
    """Although it is no member while it joins with an empty folder, and after a recovery."""
    first, second, old = make_cluster(prepare=run_previous).nodes
    admin, cli = first.admin(), cli_at(first)
    for node in (first, second):
        replace(node, TODAY)
    old.stop()
    old.wipe()
    old.start()
    assert settled_schema(admin.at(old)) == PREVIOUS.schema

    second.kill()
    old.kill()
    wait_until("the recovery", lambda: admin.api("POST", "/cluster/recover").status == 202, pause=0.5)
    wait_until("one member", lambda: len(admin.api("GET", "/cluster").json().get("members", ())) == 1)
    assert obstacles(admin) == [("away", second.id), ("away", old.id)]
    cli("cluster", "remove", "2")
    assert settled_schema(admin) == PREVIOUS.schema
    cli("cluster", "remove", "3")
    assert wait_state(admin, "done")["schema"] == SCHEMA
    cli("cluster", "remove", "3", code=NOT_FOUND)


@pytest.fixture(name="held_node")
def fixture_held_node(make_node):
    node = make_node(start=False)
    run_previous(node)
    replace(node.start(), TODAY, hold=True)
    return node


def test_a_single_node_there_and_back(held_node):
    admin = held_node.admin()
    admin.put("/files/new", b"new")
    assert figure_of(admin, "pantera_cluster_schema") == PREVIOUS.schema
    assert figure_of(admin, "pantera_program_schema") == SCHEMA
    replace(held_node, PREVIOUS.program, hold=True)
    assert admin.get("/files/new").body == b"new"
    replace(held_node, TODAY, hold=True)
    assert "the next upgrade will wait" in cli_at(held_node)("cluster", "upgrade", "finalize")
    assert figure_of(admin, "pantera_cluster_schema") == SCHEMA

    held_node.stop()
    run_previous(held_node)
    assert held_node.start(wait=False).process.wait(30) != 0
    assert b"made by a newer panterad" in held_node.errors()[-1]
    held_node.program = TODAY
    assert held_node.start().admin().get("/files/new").body == b"new"


@pytest.mark.parametrize("name", [HOLD_VARIABLE + "S", "PANTERA_NODE_UPGRADEHOLD"])
def test_a_misspelled_hold_does_not_finish_the_upgrade(held_node, name):
    held_node.stop()
    held_node.env[name] = held_node.env.pop(HOLD_VARIABLE)
    assert held_node.start(wait=False).process.wait(30) != 0
    held_node.env[HOLD_VARIABLE] = held_node.env.pop(name)
    assert settled_schema(held_node.start().admin()) == PREVIOUS.schema


def test_a_backup_during_a_hold_has_the_old_version(held_node, tmp_path):
    admin = held_node.admin()
    folder_storage(admin, tmp_path)
    back_up(admin, [held_node])
    backups = admin.must("GET", "/backups?storage=backups")["items"]
    assert [b["version"] for b in backups] == [PREVIOUS.version]


def test_the_variable_does_not_hold_a_new_installation_back(make_node, make_cluster):
    hold = {HOLD_VARIABLE: "true"}
    for node in [make_node(env=hold), *make_cluster(prepare=lambda node: node.env.update(hold)).nodes]:
        status = node.admin().must("GET", "/cluster")
        assert (status["schema"], status["upgrade"]["hold"]) == (SCHEMA, True)


def test_a_newer_backup_does_not_end_a_hold(held_node, make_node, tmp_path):
    newer, admin = make_node(), held_node.admin()
    for client in (newer.admin(), admin):
        folder_storage(client, tmp_path)
    back_up(newer.admin(), [newer])
    job = admin.must("POST", "/restore", {"storage": "backups", "without_secrets": True}, status=(202,))
    row = wait_job([held_node], job["id"], admin.authorization)
    assert row["state"] == "failed" and "finish upgrading the cluster first" in row["message"], row
    assert settled_schema(admin) == PREVIOUS.schema


def test_a_restore_keeps_the_hold_and_its_rollback(held_node, make_node, tmp_path):
    first = BackupSite(held_node, tmp_path / "backups")
    first.admin.put("/files/old", b"old")
    kept, removed = (first.admin.must("POST", "/exceptions", {"subject": name, "reason": "ours"})["id"]
                     for name in ("kept", "removed"))
    first.admin.must("PUT", "/settings/backup", {"period": "1h", "storage": "backups"})
    wait_shipped(first.admin)
    time = moment()
    first.admin.must("DELETE", f"/exceptions/{removed}")
    wait_shipped(first.admin)

    new = BackupSite(make_node(env={HOLD_VARIABLE: "true"}), first.backups)
    new.restore(first, "--time", time)
    assert wait_state(new.admin, "held")["schema"] == PREVIOUS.schema
    replace(new.node, PREVIOUS.program)
    assert new.admin.get("/files/old").body == b"old"
    assert [item["id"] for item in new.admin.must("GET", "/exceptions")["items"]] == [kept]


def migrated(rows):
    """The tables of 0.2.0 with these rows, after the migration that mends the leftovers of 0.1.0."""
    db = sqlite3.connect(":memory:")
    for path in MIGRATIONS[:32]:
        db.executescript(path.read_text(encoding="utf-8"))
    for table, row in rows:
        db.execute(f"INSERT INTO {table} ({', '.join(row)}) VALUES ({', '.join('?' * len(row))})",
                   list(row.values()))
    (mending,) = [path for path in MIGRATIONS if "mend_data_of_first_release" in path.name]
    db.executescript(mending.read_text(encoding="utf-8"))
    return db


def test_cached_files_get_todays_names():
    names = {"a/tool/1.0/tool-1.0.bin": ("tool", "1.0"), "tool/2/tool-2": ("tool", "2"),
             "tool/1.0/other.bin": ("other.bin", ""), "1.0/-1.0.bin": ("-1.0.bin", ""), "a/a": ("a", "")}
    times = {"created_ms": 0, "updated_ms": 0}
    rows = [("repository", {"id": number, "name": kind, "type": kind, "config": "{}", **times})
            for number, kind in enumerate(("file-proxy", "go-proxy"))]
    for doc, (repo, path) in enumerate((repo, path) for repo in (0, 1) for path in names):
        rows.append(("artifact", {"repo_id": repo, "path": path, "blob_id": 1, "size": 1, "created_ms": 0,
                                  "modified_ms": 0, "doc": doc + 1, "name": path.rpartition("/")[0],
                                  "version": ""}))
    found = migrated(rows).execute("SELECT repo_id, path, name, version FROM artifact").fetchall()
    assert {path: (name, version) for repo, path, name, version in found if repo == 0} == names
    assert all(path.startswith(name + "/") for repo, path, name, _ in found if repo == 1)


@pytest.mark.parametrize("mapped, holders, updated_ms, enabled", [
    (["developer"], [], 0, False), ("developer", ["alice"], 0, True), ("developer", [], 1, True),
    ("reader", [], 0, True)])
def test_a_stale_mapping_does_not_grant_the_new_role(mapped, holders, updated_ms, enabled):
    provider = {"type": "oidc", "priority": 1, "enabled": 1, "created_ms": 0, "updated_ms": 0,
                "config": json.dumps({"group-roles": {"developer": mapped}})}
    role = {"name": "developer", "permissions": "{}", "enabled": 1, "created_ms": 0, "updated_ms": updated_ms}
    db = migrated([("auth_provider", provider), ("role", role),
                   *(("user_role", {"user": user, "role": "developer"}) for user in holders)])
    assert db.execute("SELECT enabled FROM role").fetchall() == [(enabled,)]
