# SPDX-License-Identifier: Apache-2.0
"""Restores from storages with a past: earlier restores, abandoned attempts, and logs that have ended."""
import os
import shutil

import pytest

from backup_site import BackupSite, objects
from backups import put_storage
from fake_clock import Clock
from ownership import wait_renewals
from pantera import PASSWORD, Client, figure_of, wait_until
from shared_folder import SharedFolder, present, restore
from shipping import moment, wait_shipped

pytestmark = pytest.mark.long
LOG_APART = {"period": "1h", "storage": "backups"}


@pytest.fixture(name="place")
def _place(make_node, tmp_path):
    return SharedFolder(make_node, tmp_path)


def site_on(place, bucket, **config):
    return place.site(storage={"type": "fs", "path": str(place.folder / bucket)}, **config)


def lose(site):
    wait_shipped(site.admin)
    site.node.kill()


def test_the_backups_of_a_predecessor_supply_files(place):
    first = place.shipping_site(backup=LOG_APART)
    first.admin.put("/files/a", b"a")
    first.back_up()
    lose(first)
    second = place.site(backup=LOG_APART)
    restore(second, "--keep-storages", storage="backups")
    second.admin.put("/files/b", b"b")
    lose(second)
    shutil.rmtree(place.path)
    third = site_on(place, "new", backup=LOG_APART)
    assert "1 missing or damaged: files/b" in restore(third, storage="backups", code=1)
    assert present(third, "a")


def test_a_named_backup_keeps_revocations_after_an_earlier_restore(place):
    first = place.shipping_site(backup=LOG_APART)
    first.admin.put("/files/a", b"a")
    first.admin.put_user("old", roles=["reader"])
    too_early = first.back_up()
    for name in ("hired", "fired"):
        first.admin.put_user(name, roles=["reader"])
    right = first.back_up()
    first.admin.must("DELETE", "/users/fired")
    lose(first)
    second = place.site(backup=LOG_APART)
    restore(second, too_early, "--keep-storages", storage="backups")
    second.admin.must("DELETE", "/users/old")
    lose(second)
    third = place.site(backup=LOG_APART)
    restore(third, right, "--keep-storages", storage="backups")
    for name, status in {"hired": 200, "fired": 401, "old": 401}.items():
        Client(third.node, name, PASSWORD).get("/files/a", status)


@pytest.mark.parametrize("backup", [{}, LOG_APART], ids=["plain", "log"])
def test_an_outdated_key_file_does_not_choose_the_predecessor(place, backup):
    first = place.site(backup={}, secrets={})
    first.admin.put("/files/a", b"a")
    old = first.back_up()
    first.node.kill()
    second = place.site(backup={}, secrets={})
    second.restore(first, "--keep-storages")
    second.cli()("cluster", "rotate-key")
    second.admin.put("/files/b", b"b")
    if backup:
        second.admin.must("PUT", "/settings/backup", backup)
        wait_shipped(second.admin)
    else:
        second.back_up()
    third = site_on(place, "new", backup={}, secrets={})
    assert "encrypted with key" in third.restore(first, code=1)
    third.restore(first, old, "--dry-run")
    third.restore(second)
    assert present(third, *"ab") == ["a", "b"]


@pytest.mark.parametrize("backup", [{}, LOG_APART], ids=["plain", "log"])
def test_a_scheduled_backup_of_an_empty_replacement_is_passed_over(place, backup):
    first = place.site(backup=backup)
    first.admin.put("/files/a", b"a")
    if backup:
        wait_shipped(first.admin)
    else:
        first.back_up()
    first.node.kill()
    empty = site_on(place, "abandoned", backup={}).back_up()
    new = site_on(place, "new", backup={})
    assert f"skips the backup {empty}" in restore(new, storage="backups")
    assert present(new, "a")


def test_a_restore_says_that_the_log_has_moved(place):
    first = place.shipping_site()
    first.admin.must("PUT", "/settings/backup", {"period": "2h", "storage": "default"})
    place.write(first, "a")
    restore(first, "--dry-run")
    before = moment()
    first.admin.must("PUT", "/settings/backup", LOG_APART)
    wait_until("a base in the other storage", lambda: list(first.backups.glob("backups/*-base-*.json")))
    first.admin.put("/files/b", b"b")
    assert "all changes and revocations after" in restore(first, "--dry-run", "--time", before, code=1)
    lose(first)
    new = place.site()
    assert "moved to storage 'backups'" in restore(new, "--keep-storages", code=1)
    restore(new, "--keep-storages", storage="backups")
    assert present(new, *"ab") == ["a", "b"]


def test_a_restore_says_that_the_cluster_outlived_its_log(place, tmp_path):
    clock = Clock(tmp_path)
    clock.set("-3d")
    first = BackupSite(place.make_node(place.config, clock.env), tmp_path / "backups")
    place.write(first, "a")
    first.node.stop()
    later = place.make_node(place.config | {"backup": {}}, start=False)
    shutil.move(first.node.data, later.data)
    later.start().admin().put("/files/b", b"b")
    wait_renewals(lambda: os.listdir(place.path / "owners"), 2)
    later.kill()
    new = place.site()
    assert "the cluster ran until" in restore(new, "--keep-storages", code=1)
    assert present(new, "a")


@pytest.mark.parametrize("backup", [{}, LOG_APART], ids=["ended", "moved"])
def test_a_restore_notices_a_new_configuration_file_at_once(place, backup):
    first = place.shipping_site()
    place.write(first, "a")
    first.node.stop()
    later = place.make_node(place.config | {"backup": backup}, start=False)
    shutil.move(first.node.data, later.data)
    later.start().admin().put("/files/b", b"b")
    wait_renewals(lambda: os.listdir(place.path / "owners"), 15)
    later.kill()
    assert "turned off or moved" in restore(place.site(), "--keep-storages", code=1)


def restart_until_the_first_marker(place, site):
    site.node.kill()
    old = set(os.listdir(place.path / "owners"))
    site.node.start()
    wait_until("only new markers", lambda: old.isdisjoint(os.listdir(place.path / "owners")), 60)


@pytest.mark.parametrize("then", ["dies", "restarts", "recovers"])
def test_a_restore_notices_that_the_shipper_was_failing(place, then):
    first, recovers = place.shipping_site(), then == "recovers"
    place.write(first, "a")
    log, away = place.path / "backups/log", place.path / "away"
    first.node.pause()
    log.rename(away)
    log.touch()
    first.node.resume()
    first.admin.put("/files/b", b"b")
    wait_until("a long lag", lambda: figure_of(first.admin, "pantera_backup_lag_seconds") > 6)
    wait_renewals(lambda: os.listdir(place.path / "owners"))
    if then == "restarts":
        restart_until_the_first_marker(place, first)
    first.node.pause()
    log.unlink()
    away.rename(log)
    if recovers:
        first.node.resume()
        wait_shipped(first.admin)
    first.node.kill()
    new = place.site()
    said = restore(new, "--keep-storages", code=0 if recovers else 1)
    assert ("continuous backup failed" in said) != recovers
    assert present(new, "a")
    assert bool(present(new, "b")) == recovers


def test_a_shipper_that_waits_for_its_first_marker_has_not_failed(place):
    del place.config["gc"]  # With the default settings, that takes five seconds.
    first = place.shipping_site()
    place.write(first, "a")
    restart_until_the_first_marker(place, first)
    first.node.kill()
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, "a")


def test_an_idle_log_in_a_place_with_two_names_has_not_ended(place):
    first = place.site(backup={})
    first.admin.put("/files/a", b"a")
    put_storage(first.admin, "same", place.storage)
    first.admin.must("PUT", "/settings/backup", {"period": "1h", "storage": "same"})
    wait_shipped(first.admin)
    assert place.pieces()
    wait_renewals(lambda: os.listdir(place.path / "owners"))
    first.node.kill()
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, "a")


def test_a_repeated_rehearsal_is_not_sent_to_the_storages_of_production(place):
    place.write(place.shipping_site(), "a")
    lose(site_on(place, "scratch"))
    spare = site_on(place, "scratch")
    put_storage(spare.admin, "first", place.storage)
    said = restore(spare, storage="first", code=1)
    assert "storage 'default'" in said and "--keep-storages" not in said


def test_a_copy_is_checked_without_the_backup_storage_of_the_first_cluster(place, tmp_path):
    first = place.shipping_site()
    put_storage(first.admin, "archive", {"type": "fs", "path": str(tmp_path / "mount/archive")})
    place.write(first, "a")
    first.node.kill()
    shutil.rmtree(tmp_path / "mount", ignore_errors=True)
    (tmp_path / "mount").touch()
    spare = site_on(place, "scratch")
    put_storage(spare.admin, "first", place.storage)
    restore(spare, storage="first")
    cli = spare.cli()
    cli("check", "--repair")
    assert "storage 'archive'" in cli.err
    objects(tmp_path / "scratch", b"a")[0].unlink()
    assert "files/a" in spare.job("/check")["message"]
