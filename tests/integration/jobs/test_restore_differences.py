# SPDX-License-Identifier: Apache-2.0
"""What a restore says about the newest known state, and what it takes from there."""
import contextlib
import hashlib
import json
import shutil
import sqlite3

import pytest

from backup_site import QUICK_GC, objects, spoil
from backups import Load, back_up
from disaster_site import NPM, Operator
from drivers import Pypi
from pantera import figure_of, wait_until
from shipping import moment, wait_shipped
from upstream import Upstream

DEFAULTS = {"PANTERA_BACKUP_AUTOMATIC": "true"}
KEY = ("--key-file", "cluster.key")
CHANGES = """\
  uploads that are lost: 8
    7 in files: new/0, new/1, new/2, new/3, new/4 and 2 more
    1 in renamed: lib 2.0
  deleted versions that return: 1
    1 in files: deleted
  yanked versions that return: 1
    1 in wheels: lib 1.0
"""


class ChangingRegistry(Operator):
    """A node with the location `backups`."""

    def __init__(self, node, folder, first=None):
        super().__init__(node, first.node if first else node)
        self.folder = folder
        self.admin.folder = node.dir
        self.admin.must("PUT", "/storages/backups", {"type": "fs", "path": str(folder)})

    def fill(self):
        self.run("repo", "create", "wheels", "pypi")
        assert Pypi().publish(self.admin, "wheels", "lib", "1.0").status in (200, 201)
        for name in ("deleted", "replaced", "same"):
            self.admin.put(f"/files/{name}", name.encode())
        self.admin.put_user("leaver")

    def change(self):
        assert Pypi().publish(self.admin, "wheels", "lib", "2.0").status in (200, 201)
        self.run("package", "yank", "wheels", "lib", "1.0")
        self.run("repo", "rename", "wheels", "renamed")
        for name in [*(f"new/{n}" for n in range(6)), "replaced", "same"]:
            self.admin.put(f"/files/{name}", b"same")
        self.run("file", "delete", "files", "deleted")
        self.admin.must("DELETE", "/users/leaver")

    def back_up(self):
        return back_up(self.admin, [self.node])["progress"]["backup"]

    def restore(self, *words, code=0):
        said = self.run("backup", "restore", "backups", *words, *KEY, code=code)
        self.run("login")
        return said

    def has_user(self, name):
        return self.admin.api("GET", f"/users/{name}").status == 200


@pytest.fixture(name="make_site")
def fixture_make_site(make_node, tmp_path):
    def make(first=None, env=None, config=None):
        return ChangingRegistry(make_node(config, env), tmp_path / "backups", first)
    return make


def test_a_newer_backup_or_the_running_cluster_shows_the_differences(make_site):
    first = make_site()
    first.fill()
    older = first.back_up()
    first.change()
    said = first.restore("--dry-run")
    assert f"compared with the running cluster:\n{CHANGES}" in said
    assert "no backup has this change yet" in said

    newer, damaged = first.back_up(), first.back_up()
    spoil(first.folder / f"backups/{damaged}.db")
    new = make_site(first)
    for words in (["--dry-run"], []):
        said = new.restore(older, *words)
        assert f"compared with backup {newer}:\n{CHANGES}" in said
        assert f"cannot compare with the newer backup {damaged}" in said and "know nothing after" in said
    assert not new.has_user("leaver") and new.serves("/files/deleted", b"deleted")


def test_the_log_shows_the_differences_and_a_lost_index_names_its_remedy(make_site):
    first = make_site(env=DEFAULTS, config=QUICK_GC)
    first.run("settings", "set", "backup", "storage=backups")
    first.fill()
    wait_shipped(first.admin)
    before = moment()
    first.change()
    wait_shipped(first.admin)
    wait_until("no garbage", lambda: figure_of(first.admin, "pantera_store_garbage_objects") == 0)
    first.node.stop()

    new = make_site(first)
    said = new.restore("--time", before, code=1)
    assert f"compared with the end of the log:\n{CHANGES}" in said.replace("pantera: ", "")
    assert "`pantera check --quick --repair`" in said
    new.run("check", "--quick", "--repair")
    assert set(Pypi().versions(new.admin, "wheels", "lib")) == {"1.0"}


def test_a_successor_counts_but_not_a_stranger_with_the_same_key(make_site):
    first = make_site()
    first.fill()
    first.admin.put_user("stays")
    oldest = first.back_up()
    first.node.stop()
    successor = make_site(first)
    successor.restore()
    successor.run("backup", "take-over")
    successor.admin.must("DELETE", "/users/leaver")
    newer = successor.back_up()
    successor.node.stop()
    stranger = make_site(env={"PANTERA_SECRETS_KEY_FILE": f"{first.cli.home}/cluster.key"})
    stranger.admin.put("/files/foreign", b"foreign")
    stranger.back_up()

    new = make_site(first)
    assert f"compared with backup {newer}:\n  uploads that are lost: 0" in new.restore(oldest)
    assert new.has_user("stays") and not new.has_user("leaver")


def test_a_backup_with_a_newer_key_is_only_compared(make_site):
    first = make_site()
    first.fill()
    older, new = first.back_up(), make_site(first)
    first.run("cluster", "rotate-key")
    first.change()
    first.back_up()
    said = new.restore(older, "--dry-run", code=1)
    assert "uploads that are lost: 8" in said and "use the latest cluster.key" in said


def pretend_newer_release(database):
    manifest_file = database.with_suffix(".json")
    for path in (database, manifest_file):
        path.chmod(0o600)
    with contextlib.closing(sqlite3.connect(database)) as db:
        db.executescript("UPDATE local_state SET value = value + 1 WHERE name = 'schema';"
                         "DROP TABLE trust_rule")
    manifest, data = json.loads(manifest_file.read_text()), database.read_bytes()
    manifest["db"] = {"size": len(data), "sha256": hashlib.sha256(data).hexdigest()}
    manifest_file.write_text(json.dumps(manifest))


@pytest.mark.parametrize("kind", ["backup", pytest.param("base", marks=pytest.mark.long)])
def test_a_newer_release_is_used_as_far_as_it_is_readable(make_site, kind):
    first = make_site(env=DEFAULTS if kind == "base" else None)
    first.fill()
    older = first.back_up()
    first.change()
    if kind == "base":
        first.run("settings", "set", "backup", "storage=backups")
        wait_until("the base", lambda: list(first.folder.glob("backups/*-base-*.json")))
    else:
        first.back_up()
    first.node.stop()
    pretend_newer_release(max(first.folder.glob("backups/*.db"), key=lambda path: path.stat().st_mtime))

    new = make_site(first)
    said = new.restore(older)
    assert CHANGES in said and "is from a newer release" in said and "the table 'trust_rule'" in said
    assert not new.has_user("leaver")


def test_a_dry_run_fails_if_the_target_is_too_small(make_site, small_disk):
    first = make_site()
    first.admin.put("/files/large", bytes(24 << 20))
    first.back_up()
    new = make_site(first, config={"storage": {"type": "fs", "path": str(small_disk(16))}})
    assert "'default' is too small: the restore needs 25 MiB" in new.restore("--dry-run", code=1)


def test_caches_that_were_left_out_are_fetched_again(make_site):
    first = make_site(env=DEFAULTS)
    with contextlib.closing(Upstream()) as upstream:
        upstream.files = {"used": b"used", "unused": b"unused"}
        first.run("repo", "create", "proxy", "file-proxy", "--remote", upstream.url)
        first.run("repo", "create", "builds", "file", "--set", "build_cache=true", "--set", "quota=1GB")
        first.admin.put("/builds/entry", b"of a build")
        assert not first.lacks({f"/proxy/{name}": data for name, data in upstream.files.items()})
        wait_until("the stored copies", lambda: len(objects(first.node.data + "/blobs")) == 3)
        first.run("backup", "setup", "backups", *KEY)
        first.node.stop()
        shutil.rmtree(f"{first.node.data}/blobs/blobs")

        new = make_site(first)
        new.restore()
        assert "missing" not in new.run("check")
        assert new.serves("/proxy/used", b"used") and upstream.count("used") == 2
        new.admin.get("/builds/entry", status=404)
        assert figure_of(new.admin, "pantera_store_bad_objects") == 0


@pytest.mark.long
def test_a_rehearsal_passes_while_files_come_and_go(make_cluster):
    """Each publication replaces an index, which the collector deletes at once."""
    def prepare(node):
        node.env |= DEFAULTS
        node.config |= QUICK_GC

    cluster = make_cluster(prepare=prepare)
    operator = Operator(cluster.leader())
    operator.run("repo", "create", "libs", "npm")
    wait_shipped(operator.admin)
    load = Load(cluster, threads=1)
    try:
        for turn in range(3):
            process = operator.cli.start("backup", "restore", "default", "--dry-run")
            number = 0
            while process.poll() is None:
                number += 1
                assert NPM.publish(operator.admin, "libs", "lib", f"{turn}.{number}.0").status == 201
            said = "".join(process.communicate())
            assert process.returncode == 0 and "compared with the running cluster" in said, said
    finally:
        load.stop()
