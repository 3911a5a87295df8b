# SPDX-License-Identifier: Apache-2.0
"""With default settings, a backup precedes each migration, and the release that ran before restores it."""
import contextlib
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
from datetime import UTC, datetime

import pytest

from backup_site import QUICK_GC, objects
from command_line import UNAVAILABLE
from disaster_site import NPM, Operator, commands
from disks import leave
from pantera import ROOT, Client, wait_until
from replicas import select
from shipping import wait_shipped
from upgrades import PREVIOUS, TODAY, replace, run_previous, run_release, wait_state

DEFAULTS = {"PANTERA_BACKUP_AUTOMATIC": "true"}
PAGE = pathlib.Path(ROOT, "docs/operate/upgrades.md").read_text(encoding="utf-8")
SCHEMA = "SELECT value FROM local_state WHERE name = 'schema'"
LONG = pytest.mark.long
HEADING = "After the cluster version was raised"


def upgrade(node, hold=False):
    node.env |= DEFAULTS
    replace(node, TODAY, hold)


def operator_of(node):
    """With the command line of the node's present release."""
    shutil.rmtree(f"{node.dir}/home", ignore_errors=True)
    return Operator(node)


def old_node(make_node, version=PREVIOUS.version):
    node = make_node(QUICK_GC, start=False)
    run_release(node, version)
    operator = operator_of(node.start())
    operator.admin.must("PUT", "/repositories/libs", {"repo": {"type": "npm", "storage": "default"}})
    assert NPM.publish(operator.admin, "libs", "lib", "1.0.0").status == 201
    operator.admin.put("/files/old", b"old")
    return node, operator


def upgrade_backups(folder):
    paths = sorted(pathlib.Path(folder).glob("backups/*.json"))
    manifests = {path: json.loads(path.read_text()) for path in paths}
    return {path: manifest for path, manifest in manifests.items() if "upgrade" in manifest}


def roll_back(nodes, program, code=0):
    """The steps of the manual that follow `prepare-rollback`. Returns the operator, and what was printed."""
    (moving,) = re.findall(r"```sh\n(kept=upgraded.*?)```", PAGE, re.S)
    for node in nodes:
        assert node.stop() == 0
        subprocess.run(["sh", "-ec", moving], cwd=node.data, check=True)
        node.program, node.env = program, {k: v for k, v in node.env.items() if k not in DEFAULTS}
    for node in nodes:
        node.start(wait=False)
    for node in nodes:
        node.wait_ready(60)
    operator = operator_of(nodes[0])
    shutil.copy(max(pathlib.Path(nodes[0].data).glob("upgraded-*/cluster.key")), operator.cli.home)
    return operator, "".join(operator.run(*words, code=code) for words in commands(HEADING, PAGE)[1:])


def reapplied_until(said):
    (time,) = re.findall(r"revocations and blocks up to (\S+Z)\. .* run this command again", said)
    return datetime.fromisoformat(time)


def is_superseded(node):
    with contextlib.suppress(ConnectionError):
        return b"superseded" in Client(node).repo("GET", "/.ready").body
    return False


def assert_is_as_before(operator):
    assert operator.serves("/files/old", b"old")
    assert operator.admin.repo("GET", "/files/new").status == 404
    assert set(NPM.versions(operator.admin, "libs", "lib")) == {"1.0.0"}
    operator.admin.put("/files/after-the-rollback", b"works")
    operator.run("check")


def use_new_release(node):
    operator = operator_of(node)
    index_objects = {path.name for path in objects(f"{node.data}/blobs/backups")}
    assert NPM.publish(operator.admin, "libs", "lib", "2.0.0").status == 201
    operator.admin.put("/files/new", b"new")
    wait_until("the old index is collected",
               lambda: index_objects - {path.name for path in objects(f"{node.data}/blobs/blobs")})
    wait_shipped(operator.admin)
    return operator


def test_a_finalized_upgrade_is_rolled_back_by_the_manual(make_node):
    node, operator = old_node(make_node)
    operator.admin.put("/files/bad", b"bad")
    kept, revoked, late = (operator.admin.must("POST", "/auth/token/generate", {"label": name})
                           for name in ("kept", "revoked", "late"))
    upgrade(node)
    assert node.admin().must("GET", "/cluster")["schema"] > PREVIOUS.schema  # as soon as it is ready
    operator = use_new_release(node)
    operator.admin.must("DELETE", f"/auth/tokens/{revoked['id']}")
    operator.run("block", "add", f"sha256:{hashlib.sha256(b'bad').hexdigest()}", "--reason", "bad")
    assert node.stop() == 0

    refusal = subprocess.run([PREVIOUS.program, "-f", f"{node.dir}/pantera.yml"], capture_output=True,
                             text=True, check=False, timeout=60, env={})
    (quoted,) = re.findall(r"exits with `the replica (.*?)`", PAGE)
    assert quoted in refusal.stdout + refusal.stderr

    operator = operator_of(node.start())
    said = operator.run(*commands(HEADING, PAGE)[0])
    assert "'revoked'" in said and "1 in files: new" in said and "1 in libs" in said
    revoked_at = datetime.now(UTC)
    operator.admin.must("DELETE", f"/auth/tokens/{late['id']}")
    assert reapplied_until(said) < revoked_at <= reapplied_until(operator.run(*commands(HEADING, PAGE)[0]))
    operator.admin.put("/files/not-rolled-back-yet", b"x")
    wait_shipped(operator.admin)
    assert "-base-" in operator.run("backup", "restore", "default", "--dry-run")

    operator, said = roll_back([node], PREVIOUS.program)
    assert "partially" not in said
    assert_is_as_before(operator)
    assert operator.admin.repo("GET", "/files/bad").status == 403
    clients = [Client(node, token=token["token"]) for token in (kept, revoked, late)]
    assert [client.repo("GET", "/files/old").status for client in clients] == [200, 401, 401]

    upgrade(node)
    wait_shipped(node.admin())
    assert node.admin().get("/files/after-the-rollback").body == b"works"

    operator, _ = roll_back([node], PREVIOUS.program)
    assert operator.serves("/files/after-the-rollback", b"works")
    assert len(list(pathlib.Path(node.data).glob("upgraded-*/replica.db"))) == 2


def test_a_rollback_names_purged_files_and_can_be_undone(make_node):
    node, operator = old_node(make_node)
    operator.admin.put("/files/purged", b"purged")
    upgrade(node)
    operator = operator_of(node)
    operator.admin.put("/files/new", b"new")
    operator.admin.repo("DELETE", "/files/purged")
    operator.run("repo", "purge", "files", "--yes")
    operator.admin.repo("DELETE", "/files/old")
    said = operator.run(*commands(HEADING, PAGE)[0])
    assert "deleted versions that return: 1\n    1 in files: old\n" in said
    assert "may be missing: 1\n    1 in files: purged\n" in said

    roll_back([node], PREVIOUS.program, code=None)  # It is 1 once the purged file has been collected.
    assert node.stop() == 0
    (moving,) = re.findall(r"```sh\n(old=rolled-back.*?)```", PAGE, re.S)
    subprocess.run(["sh", "-ec", f"kept=$(echo upgraded-*)\n{moving}"], cwd=node.data, check=True)
    node.program = TODAY
    node.start(wait=False)
    wait_until("the node is superseded", lambda: is_superseded(node))
    for words in commands("Undoing a rollback", PAGE):
        operator.run(*words)
        if "take-over" in words:
            node.wait_ready(60)
    assert operator.serves("/files/new", b"new")


@pytest.mark.parametrize("version", [pytest.param(PREVIOUS.version, marks=LONG), "0.7.0",
                                     pytest.param("0.5.0", marks=LONG)])
def test_the_release_that_ran_before_restores_the_backup_without_preparation(make_node, version):
    node, _ = old_node(make_node, version)
    old_program = node.program
    upgrade(node)
    assert [m["cluster_version"] for m in upgrade_backups(f"{node.data}/blobs").values()] == [version]
    assert not list(pathlib.Path(node.data).glob("replica.before-upgrade*"))
    operator = use_new_release(node)
    if version != PREVIOUS.version:
        assert "skipped releases" in operator.run("cluster", "upgrade", "prepare-rollback", code=1)
    assert_is_as_before(roll_back([node], old_program)[0])


@LONG
def test_a_held_rolling_upgrade_is_backed_up_when_it_is_finalized(make_cluster):
    cluster = make_cluster(prepare=run_previous)
    operator_of(cluster.nodes[0]).run("cluster", "upgrade", "hold")
    for node in cluster.nodes:
        upgrade(node)
    operator = operator_of(cluster.others(cluster.leader())[0])
    wait_state(operator.admin, "held")
    operator.admin.put("/files/during-the-hold", b"kept")
    operator.run("repo", "create", "doomed", "file")
    operator.admin.put("/doomed/file", b"x")
    assert "pantera deletion undo" in operator.run("repo", "delete", "doomed", "--yes")
    assert "you need no backup" in operator.run("cluster", "upgrade", "prepare-rollback", code=1)
    assert not upgrade_backups(cluster.blobs)

    assert "the cluster version is now" in operator.run("cluster", "upgrade", "finalize")
    assert len(upgrade_backups(cluster.blobs)) == 1
    wait_shipped(operator.admin)
    operator, _ = roll_back(cluster.nodes, PREVIOUS.program)
    assert operator.serves("/files/during-the-hold", b"kept")


@pytest.mark.parametrize("way_out", ["repair", "variable"])
def test_a_failing_backup_keeps_the_old_version_and_says_why(make_node, way_out):
    node, _ = old_node(make_node)
    obstacle = pathlib.Path(node.data, "blobs/backups")
    obstacle.write_text("not a folder")
    upgrade(node)
    operator = operator_of(node)
    assert wait_state(operator.admin, "waiting")["schema"] == PREVIOUS.schema
    assert "PANTERA_BACKUP_AUTOMATIC=false" in operator.run("cluster", "status")
    assert b"the backup before the upgrade failed" in node.log()
    operator.admin.put("/files/meanwhile", b"served")
    assert "waiting for its backup" in operator.run("settings", "set", "backup", "keep=3", code=UNAVAILABLE)

    if way_out == "repair":
        obstacle.unlink()
    else:
        node.env["PANTERA_BACKUP_AUTOMATIC"] = "false"
        replace(node, TODAY)
    wait_state(node.admin(), "done")
    assert len(upgrade_backups(f"{node.data}/blobs")) == (way_out == "repair")


def test_deleting_files_makes_room_for_the_backup(make_node, small_disk):
    node = make_node(QUICK_GC, start=False)
    volume = small_disk(300)
    node.config["home"] = node.data = f"{volume}/data"
    run_release(node, PREVIOUS.version)
    admin = node.start().admin()
    for number in range(5):
        admin.put(f"/files/{number}", os.urandom(8 << 20))
    leave(volume, 110)
    upgrade(node)
    operator = operator_of(node)
    wait_state(operator.admin, "waiting")
    said = operator.run("status", code=6)
    assert re.search(r"needs \d\d MiB more.*`pantera repo purge", said)

    for number in range(5):
        assert operator.admin.repo("DELETE", f"/files/{number}").status == 204
    assert operator.admin.repo("PUT", "/files/large", bytes(60 << 20)).status == 507
    wait_state(operator.admin, "done")
    assert len(upgrade_backups(f"{node.data}/blobs")) == 1


def test_old_data_is_not_converted_until_it_is_saved(make_node):
    node, _ = old_node(make_node, "0.7.0")
    schema = select(node, SCHEMA)
    obstacle = pathlib.Path(node.data, "replica.before-upgrade.db.new")
    obstacle.mkdir()
    assert node.stop() == 0
    node.program, node.env = TODAY, node.env | DEFAULTS
    node.start(wait=False)
    wait_until("the end of the node", lambda: not node.alive())
    assert "PANTERA_BACKUP_AUTOMATIC=false" in node.tail() and select(node, SCHEMA) == schema

    node.env["PANTERA_BACKUP_AUTOMATIC"] = "false"
    assert node.start().admin().get("/files/old").body == b"old"


def test_the_backup_outlives_pruning_but_not_a_week(make_node):
    node, _ = old_node(make_node)
    storage = f"{node.data}/blobs"
    upgrade(node)
    own_objects = set(objects(f"{storage}/backups"))
    operator = use_new_release(node)
    metrics = Client(node).request(node.metrics_port, "GET", "/metrics").body.decode()
    assert not re.search(r'pantera_job_last_success_timestamp_seconds\{kind="\w*backup"\} [1-9]', metrics)
    operator.run("backup", "create", "default", "--metadata-only", "--keep", "1")
    operator.run("settings", "set", "backup", "period=1s")  # Bases then follow each other quickly.
    ((path, manifest),) = upgrade_backups(storage).items()

    path.chmod(0o600)
    path.write_text(json.dumps(manifest | {"named_ms": manifest["named_ms"] - 8 * 86400 * 1000}))
    operator.admin.put("/files/change", b"change")
    wait_until("the deletion",
               lambda: not path.exists() and own_objects - set(objects(f"{storage}/backups")), 60)
    assert not list(path.parent.glob(f"{path.stem}.*"))
    assert "replaced" not in operator.run("backup", "verify", "default")
    assert "no backup from before" in operator.run("cluster", "upgrade", "prepare-rollback", code=1)


def test_a_new_cluster_makes_no_backup(make_node):
    node = make_node(env=DEFAULTS)
    assert wait_state(node.admin(), "done") and not pathlib.Path(node.data, "blobs/backups").exists()
