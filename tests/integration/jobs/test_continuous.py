# SPDX-License-Identifier: Apache-2.0
"""The continuous backup: shipping, restoring to the newest state and to a time, damage, and foreign logs."""
import os
import re
import shutil
import time

import pytest

from backup_site import objects, spoil
from backups import put_storage
from command_line import Cli
from deletions import delete_for_good, delete_repository_for_good
from membership import recover
from npm_clients import Home
from ownership import start_superseded
from pantera import PASSWORD, Client, figure_of, wait_until
from shared_folder import SharedFolder, present, restore
from shipping import moment, shipping_status, wait_shipped, wait_state


@pytest.fixture(name="place")
def _place(make_node, tmp_path):
    return SharedFolder(make_node, tmp_path)


def test_the_bucket_and_the_key_bring_everything_back(place):
    first = place.shipping_site()
    assert b"private-name" not in place.write(first, "private-name").read_bytes()
    first.node.kill()
    before = set(place.path.rglob("*"))

    new = place.site()
    advice = "pantera backup restore default --keep-storages"
    wait_state(new.admin, "foreign_log")
    assert advice in new.cli()("backup", "status")
    assert advice in new.job("/check", delete_surplus=True)["message"]
    assert advice in restore(new, code=1)
    assert set(place.path.rglob("*")) == before

    joined = place.folder / "joined.key"
    joined.write_text(f"{first.key()}\r\n" * 2)
    assert "restore point: 20" in restore(new, "--keep-storages", "--key-file", str(joined))
    assert new.key() == first.key()
    assert present(new, "private-name")
    wait_shipped(new.admin)
    assert len(place.lines()) == 2
    wait_state(start_superseded(first.node).admin(), "foreign_log")


@pytest.mark.long
def test_npm_installs_from_a_deleted_repository_of_the_moment_before(place, tmp_path):
    def npm_home(site, name):
        url = f"http://127.0.0.1:{site.node.port}/libs"
        return Home(tmp_path / name, url, site.admin.authorization.split()[1])

    first = place.shipping_site()
    first.put_repository("libs", "npm")
    home = npm_home(first, "publisher")
    home.npm("publish", cwd=home.package("left", "1.0.0"))
    before = moment()
    delete_repository_for_good(first.admin, "libs")
    wait_until("garbage", lambda: figure_of(first.admin, "pantera_store_garbage_objects"))
    place.write(first, "later")
    assert "restore point:" in restore(first, "--time", before, "--dry-run")
    assert "begins at" in restore(first, "--time", "2020-01-01", "--dry-run", code=1)
    assert "in the past" in restore(first, "--time", "2100-01-01", "--dry-run", code=1)

    copy = place.site(storage={"type": "fs", "path": str(tmp_path / "own")})
    wait_shipped(copy.admin)
    put_storage(copy.admin, "first", place.storage)
    restore(copy, "--time", before, storage="first")
    home = npm_home(copy, "user")
    project = home.project(dependencies={"left": "*"})
    home.npm("install", cwd=project)
    assert home.has(project, "left") == "1.0.0"
    assert not present(copy, "later") and present(first, "later")
    assert len(place.lines()) == 1


def halve(path):
    os.truncate(path, path.stat().st_size // 2)


@pytest.mark.parametrize("harm", [
    os.unlink, *(pytest.param(h, marks=pytest.mark.long) for h in (spoil, halve))])
def test_a_bad_piece_is_named_and_never_skipped(place, harm):
    first = place.shipping_site()
    _, piece, _ = (place.write(first, name) for name in "abc")
    first.node.kill()
    harm(piece)
    name = f"to {int(piece.name.split('-')[0])}" if harm is os.unlink else piece.name

    new = place.site()
    said = restore(new, "--keep-storages", code=1)
    assert name in said and not present(new, *"abc")
    said = restore(new, "--keep-storages", "--time", re.search(r"--time (\S+)`", said)[1], code=1)
    assert "the latest revocations" in said and present(new, *"abc") == ["a"]


@pytest.mark.long
def test_the_period_decides_what_is_kept(place):
    site = place.shipping_site()
    piece, (base,) = place.write(site, "old"), place.bases()
    delete_for_good(site.admin, "/files/old")
    for name in "ab":
        place.write(site, name)
    assert objects(place.path, b"old")
    interrupted = base.with_name(f"2020{base.stem[4:]}.db")
    interrupted.write_bytes(b"x")
    site.cli()("settings", "set", "backup", "period=1s")
    wait_until("the collector", lambda: not objects(place.path, b"old"))
    wait_until("pruning", lambda: place.write(site, moment()) and not piece.exists() and not base.exists())
    assert not interrupted.exists()
    assert site.admin.api("PUT", "/settings/backup", {"storage": "nowhere"}).status == 400


@pytest.mark.long
def test_restarts_and_new_leaders_continue_the_line(place, make_cluster):
    cluster = make_cluster(place.storage, place.config)
    wait_shipped(cluster.leader().admin())
    for name in "ab":
        leader = cluster.leader()
        leader.admin().put(f"/files/{name}", name.encode())
        leader.kill()
        leader.start()
    for node in cluster.nodes:
        wait_shipped(node.admin())
    for node in cluster.nodes:
        node.kill()
    assert len(place.lines()) == 1
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, *"ab") == ["a", "b"]


@pytest.mark.long
def test_an_idle_node_writes_nothing_and_a_busy_one_once_a_second(place):
    site = place.shipping_site()
    before, begun = len(place.pieces()), time.monotonic()
    while time.monotonic() < begun + 4:
        site.admin.put(f"/files/{moment()}", b"x")
    wait_shipped(site.admin)
    assert len(place.pieces()) - before <= time.monotonic() - begun + 2
    site.admin.must("PUT", "/settings/backup", {"period": "3s"})
    time.sleep(20)
    pieces = place.pieces()
    time.sleep(70)  # The node notes its disk and its requests in each minute.
    assert place.pieces() == pieces


@pytest.mark.long
def test_a_failing_storage_stops_the_collector_but_no_write(place):
    site = place.shipping_site(backup={"period": "1s"})
    place.write(site, "old")
    log, away = place.path / "backups/log", place.path / "away"
    site.node.pause()
    log.rename(away)
    log.touch()
    site.node.resume()
    delete_for_good(site.admin, "/files/old")
    site.admin.put("/files/new", b"new")
    assert wait_state(site.admin, "failing")["problem"]
    wait_until("a long lag", lambda: figure_of(site.admin, "pantera_backup_lag_seconds") > 4)
    assert objects(place.path, b"old")
    site.node.kill()
    log.unlink()
    away.rename(log)
    site.node.start()
    site.sign_in()
    wait_shipped(site.admin)
    wait_until("the collector", lambda: not objects(place.path, b"old"))
    assert [line.name[:6] for line in place.lines()] == ["000001"]


@pytest.mark.long
def test_half_a_last_piece_is_shipped_again(place):
    site = place.shipping_site()
    _, piece = (place.write(site, name) for name in "ab")
    site.node.kill()
    halve(piece)
    site.node.start()
    site.sign_in()
    wait_shipped(site.admin)
    site.admin.put("/files/c", b"c")
    site.node.stop()  # A node that stops on purpose ships the rest.
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, *"abc") == ["a", "b", "c"]


@pytest.mark.long
def test_a_verification_finds_damage_and_orders_a_base(place):
    site = place.shipping_site()
    piece = place.write(site, "a")
    site.job("/backups", storage="default", metadata_only=True, keep=1)
    assert site.job("/backups/verify", storage="default")["state"] == "done"
    spoil(piece)
    assert piece.name in site.job("/backups/verify", storage="default")["message"]
    wait_until("a new base", lambda: len(place.bases()) == 2)
    place.write(site, "b")
    site.node.kill()
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, *"ab") == ["a", "b"]


@pytest.mark.long
def test_a_gap_is_reported_and_a_wrong_moment_can_be_corrected(place):
    site = place.shipping_site()
    place.write(site, "a")
    site.admin.must("PUT", "/settings/backup", {"period": 0})
    wait_state(site.admin, "off")
    site.admin.put("/files/b", b"b")
    in_gap = moment()
    time.sleep(1)
    site.admin.must("PUT", "/settings/backup", {"period": "1h"})
    place.write(site, "c")
    after_gap = moment()
    site.node.kill()

    second = place.site(backup={"period": "0s"})
    wait_state(second.admin, "foreign_log")
    assert "the backup log has no entries between" in restore(second, "--keep-storages", "--time", in_gap)
    assert present(second, *"abc") == ["a"]
    second.admin.must("PUT", "/settings/backup", {"period": "1h"})
    wait_shipped(second.admin)
    second.node.kill()

    third = place.site()
    restore(third, "--keep-storages", "--time", after_gap)
    assert present(third, *"abc") == ["a", "b", "c"]
    wait_shipped(third.admin)
    assert shipping_status(third.admin)["earliest"] < in_gap


def test_slips_do_not_end_the_backup(place):
    site = place.site(backup={"period": "1h", "storage": "backups"})
    site.admin.put_role("settings", {"api_role_permissions": ["update"]})
    site.admin.put_user("sam", roles=["settings"])
    sam = Client(site.node, "sam", PASSWORD)
    sam.must("PUT", "/settings/logging", {"level": "info"})
    assert sam.api("PUT", "/settings/backup", {"period": 0}).status == 403
    assert site.admin.api("PUT", "/settings/backup", {"period": 7}).status == 400
    assert site.admin.api("DELETE", "/storages/backups").status == 409


@pytest.mark.long
@pytest.mark.parametrize("folder", ["backups", "backups/log"])
def test_a_backup_that_vanishes_begins_again(place, folder):
    site = place.shipping_site()
    place.write(site, "a")
    shutil.rmtree(place.path / folder)
    site.job("/backups/verify", storage="default")
    wait_until("a new line", place.lines)
    place.write(site, "b")
    site.node.kill()
    stranger = place.site(secrets={})
    assert "does not have the key" in stranger.job("/backups/verify", storage="default")["message"]
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, *"ab") == ["a", "b"]


@pytest.mark.long
def test_a_restore_says_that_shipping_was_turned_off(place):
    site = place.shipping_site()
    site.admin.must("PUT", "/settings/backup", {"period": 0})
    wait_state(site.admin, "off")
    assert "was turned off" in restore(site, "--dry-run", code=1)


@pytest.mark.long
def test_a_backup_from_before_a_new_log_is_not_the_newest(place, make_cluster):
    cluster = make_cluster(place.storage, place.config)
    last = cluster.leader()
    wait_shipped(last.admin())
    cli = Cli(place.folder / "home", f"http://127.0.0.1:{last.api_port}").login()
    cli("backup", "create", "default", "--metadata-only")
    for node in cluster.nodes:
        node.kill()
    shutil.rmtree(f"{last.data}/raft")
    assert recover(last).returncode == 0
    admin = last.start().admin()
    wait_until("a new base", lambda: len(place.bases()) == 2)
    admin.put("/files/later", b"later")
    wait_shipped(admin)
    last.kill()
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, "later")
