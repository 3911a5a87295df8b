# SPDX-License-Identifier: Apache-2.0
"""Verifications and restores of backups that lack a part, or have it under another name."""
import re
import shutil

import pytest

from backup_site import objects
from backups import put_storage
from deletions import delete_for_good
from shared_folder import SharedFolder, present, restore
from shipping import wait_shipped

pytestmark = pytest.mark.long


@pytest.fixture(name="place")
def _place(make_node, tmp_path):
    return SharedFolder(make_node, tmp_path)


@pytest.fixture(name="first")
def _first(place):
    site = place.shipping_site(backup={"period": "1h", "storage": "backups"})
    site.admin.put("/files/a", b"a")
    return site


def spare(place):
    return place.site(storage={"type": "fs", "path": str(place.folder / "spare")}, backup={})


def lose(site):
    wait_shipped(site.admin)
    site.node.kill()


@pytest.mark.parametrize("part", ["log", "log/*/*", "*-base-*.json"])
def test_an_older_backup_does_not_hide_a_missing_part_of_the_log(place, first, part):
    name = first.back_up()
    first.admin.put("/files/b", b"b")
    lose(first)
    for path in (first.backups / "backups").glob(part):
        path.rename(place.folder / path.name)
    new = spare(place)
    verified = new.verify()
    assert f"specify the backup {name}" in restore(new, storage="backups", code=1)
    assert verified["state"] == "failed" and not present(new, "a")
    assert "the latest revocations" in restore(new, name, storage="backups", code=1)
    assert present(new, "a", "b") == ["a"]


@pytest.mark.parametrize("part", ["log", "log/*-????????"], ids=["all", "pieces"])
def test_a_base_without_its_log_is_not_the_newest_state(place, first, part):
    lose(first)
    (folder,) = (first.backups / "backups").glob(part)
    shutil.rmtree(folder)
    new = spare(place)
    verified = new.verify()
    time = re.search(r"--time (\S+)`", restore(new, storage="backups", code=1))[1]
    assert verified["state"] == "failed"
    assert "partially restored" in restore(new, "--time", time, storage="backups", code=1)


def test_files_that_moved_after_the_backup_are_restored(place, first):
    first.put_repository("stays", "file")
    first.admin.put("/stays/a", b"a")
    first.admin.put("/files/b", b"b")
    first.back_up()
    put_storage(first.admin, "other", {"type": "fs", "path": str(place.folder / "other")})
    first.cli()("repo", "relocate", "files", "other")
    lose(first)
    shutil.rmtree(place.folder / "other")
    shutil.rmtree(place.path)
    new = spare(place)
    restore(new, storage="backups")
    assert present(new, "a", "b") == ["a", "b"]
    new.cli()("check")


def test_a_backup_of_the_metadata_does_not_hide_lost_artifacts(place):
    site = place.site(backup={})
    site.admin.put("/files/a", b"a")
    full, small = site.back_up(), site.back_up(metadata_only=True)
    delete_for_good(site.admin, "/files/a")
    objects(site.backups, b"a")[0].unlink()
    assert site.verify()["state"] == "failed"
    assert site.listed() == {full: False, small: True}


def test_objects_that_arrive_after_the_restore_repair_it(place):
    site = place.site(backup={})
    site.admin.put("/files/a", b"a")
    site.back_up()
    (copy,) = objects(site.backups, b"a")
    copy.unlink()
    new = spare(place)
    restore(new, storage="backups", code=1)
    copy.write_bytes(b"a")
    new.cli()("check", "--quick", "--repair", "--backups", "backups")
    assert present(new, "a")
