# SPDX-License-Identifier: Apache-2.0
"""Backups belong to the registry: a successor continues and prunes them, and a fork does not."""
import shutil

from backup_site import BackupSite, objects
from deletions import delete_for_good

QUICK_MARKERS = {"gc": {"interval": "100ms"}}


def successor_of(site, make_node):
    new = BackupSite(make_node(QUICK_MARKERS), site.backups)
    new.restore(site)
    new.cli()("backup", "take-over")
    return new


def test_each_successor_continues_and_prunes(make_node, tmp_path):
    first = BackupSite(make_node(QUICK_MARKERS), tmp_path / "backups")
    first.admin.put("/files/kept", b"kept")
    first.admin.put("/files/secret", b"secret")
    first.back_up()
    first.node.stop()

    second = successor_of(first, make_node)
    delete_for_good(second.admin, "/files/secret")
    assert "copied" not in second.job("/backups", storage="backups")["progress"]
    second.node.stop()

    third = successor_of(second, make_node)
    assert third.admin.get("/files/kept").body == b"kept"
    assert [third.back_up(keep=1)] == list(third.listed())
    assert [path.read_bytes() for path in objects(third.backups)] == [b"kept"]
    assert third.verify()["state"] == "done"


def test_a_fork_leaves_the_backups_of_the_running_original_alone(make_node, tmp_path):
    original = BackupSite(make_node(QUICK_MARKERS), tmp_path / "backups")
    original.admin.put("/files/a", b"a")
    name = original.back_up()
    fork = successor_of(original, make_node)
    delete_for_good(fork.admin, "/files/a")
    for _ in range(2):
        newest = fork.back_up(keep=1)
    assert list(fork.listed()) == [name, newest]
    assert original.verify(backup=name)["progress"].get("copied") is None


def test_a_backup_steps_over_the_files_of_an_interrupted_one(make_node, tmp_path):
    site = BackupSite(make_node(), tmp_path / "backups")
    name = site.back_up()
    folder = site.backups / "backups"
    for second in range(60):  # The next attempt gets one of these names, unless a minute has passed.
        leftover = folder / f"{name[:17]}{second:02}{name[19:]}.db"
        if not leftover.exists():
            shutil.copy(folder / f"{name}.db", leftover)
    assert site.back_up()[:17] != name[:17]
