# SPDX-License-Identifier: Apache-2.0
"""The continuous backup that a registry keeps without any configuration."""
import contextlib
import pathlib
import shutil

from backup_site import QUICK_GC, objects
from disaster_site import NPM, Operator
from pantera import wait_until
from shipping import shipping_status, wait_shipped, wait_state
from upstream import Upstream

DEFAULTS = {"PANTERA_BACKUP_AUTOMATIC": "true"}


def on_folder(folder):
    return QUICK_GC | {"storage": {"type": "fs", "path": str(folder)}}


def test_the_storage_and_the_key_give_everything_back(make_node, tmp_path):
    first = Operator(make_node(on_folder(tmp_path / "storage"), DEFAULTS))
    first.run("repo", "create", "libs", "npm")
    wait_shipped(first.admin)
    for version in ("1.0.0", "1.1.0"):
        assert NPM.publish(first.admin, "libs", "lib", version).status == 201
    first.admin.put("/files/last", b"the last upload")
    first.run("settings", "set", "backup", "period=0")  # as a configuration file of 0.8.0 has it
    wait_shipped(first.admin)
    first.node.kill()

    second = Operator(make_node(on_folder(tmp_path / "storage"), DEFAULTS), first.node)
    assert "backup restore default --keep-storages" in wait_state(second.admin, "foreign_log")["problem"]
    second.follow("Losing all nodes")
    assert second.serves("/files/last", b"the last upload")
    assert set(NPM.versions(second.admin, "libs", "lib")) == {"1.0.0", "1.1.0"}
    wait_shipped(second.admin)


def test_a_new_node_writes_nothing_until_it_is_used(make_node, tmp_path):
    operator = Operator(make_node(on_folder(tmp_path / "storage"), DEFAULTS))
    assert shipping_status(operator.admin)["state"] == "off"
    operator.run("storage", "put", "default", "type=fs", f"path={tmp_path}/other")
    operator.admin.put("/files/a", b"a")
    wait_shipped(operator.admin)
    assert list(pathlib.Path(tmp_path, "other/backups").glob("*-base-*.json"))
    assert not pathlib.Path(tmp_path, "storage/backups").exists()


def test_purged_files_and_cleared_caches_leave_the_storage(make_node, tmp_path):
    folder = tmp_path / "storage"
    operator = Operator(make_node(on_folder(folder), DEFAULTS))
    with contextlib.closing(Upstream()) as upstream:
        upstream.files["cached"] = b"from upstream"
        operator.run("repo", "create", "mirror", "file-proxy", "--remote", upstream.url)
        assert operator.serves("/mirror/cached", b"from upstream")
    operator.admin.put("/files/secret", b"leaked")
    wait_until("both objects", lambda: len(objects(folder)) == 2)
    wait_shipped(operator.admin)

    operator.run("file", "delete", "files", "secret")
    operator.run("repo", "purge", "files", "--yes")
    operator.run("file", "delete", "mirror", "cached")
    wait_until("no objects", lambda: not objects(folder))
    assert shipping_status(operator.admin)["state"] == "shipping"


def test_a_new_cluster_keeps_the_key_that_it_finds(make_node):
    node = make_node()
    node.stop()
    data = pathlib.Path(node.data)
    key = (data / "cluster.key").read_bytes()
    for name in ("node.json", "replica.db"):
        (data / name).unlink()
    shutil.rmtree(data / "raft")
    node.start()
    assert [path.read_bytes() for path in data.glob("cluster.key.before-*")] == [key]


def test_a_backup_elsewhere_gets_later_revocations_from_the_default_log(make_node, tmp_path):
    place = {"type": "fs", "path": str(tmp_path / "backups")}
    first = Operator(make_node(on_folder(tmp_path / "storage"), DEFAULTS))
    first.admin.put("/files/a", b"a")
    first.admin.put_user("leaver", roles=["reader"])
    first.admin.must("PUT", "/storages/backups", place)
    wait_shipped(first.admin)
    first.run("backup", "create", "backups")
    first.admin.must("DELETE", "/users/leaver")
    wait_shipped(first.admin)
    first.node.kill()

    second = Operator(make_node(None, DEFAULTS), first.node)
    said = second.run("backup", "restore", place["path"], "--key-file", "cluster.key")
    assert "leaver" in said and "the continuous backup in 'default' is newer" in said
    second.run("login")
    assert second.admin.api("GET", "/users/leaver").status == 404


def test_a_cluster_whose_default_folder_is_not_shared_uses_its_real_storage(make_cluster, tmp_path):
    def without_storage(node):
        del node.config["storage"]
        node.env |= DEFAULTS

    admin = make_cluster(prepare=without_storage).nodes[0].admin()
    admin.must("PUT", "/storages/main", {"type": "fs", "path": str(tmp_path / "main"), "shared": True})
    admin.must("PUT", "/repositories/libs", {"repo": {"type": "file", "storage": "main"}})
    admin.must("PUT", "/settings/backup", {"storage": None, "period": 0})
    admin.put("/libs/a", b"a")
    assert wait_state(admin, "shipping")["storage"] == "main"


def test_a_neighbours_log_is_a_warning(make_node, tmp_path):
    first, second = (Operator(make_node(on_folder(tmp_path / "storage"), DEFAULTS)) for _ in range(2))
    first.admin.put("/files/a", b"a")
    wait_shipped(first.admin)
    second.admin.put("/files/b", b"b")
    wait_until("the warning", lambda: "has no backup" in (shipping_status(second.admin)["problem"] or ""))
    assert shipping_status(second.admin)["state"] == "off"
    wait_until("no failure", lambda: second.cli.start("status").wait() == 0, 30, 0.3)
