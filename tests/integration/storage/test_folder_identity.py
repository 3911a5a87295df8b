# SPDX-License-Identifier: Apache-2.0
"""A node uses a folder only if it has the storage location's data."""
import pathlib
import shutil

import pytest

from command_line import admin_cli
from disaster_site import commands
from ownership import EAGER
from pantera import wait_until
from upgrades import make_leader
from volumes import status_check, unmounted, wait_marked, wait_storage_check

ADVICE = "`pantera storage adopt default`"


def folder_config(folder):
    return EAGER | {"storage": {"type": "fs", "path": str(folder)}}


@pytest.fixture(name="volume")
def volume_fixture(tmp_path):
    return tmp_path / "volume"


@pytest.fixture(name="owner")
def owner_fixture(make_node, volume):
    """A node with one file on the volume."""
    node = make_node(folder_config(volume))
    admin = node.admin()
    admin.put_repo("files")
    admin.put("/files/old", b"old")
    wait_marked(volume)
    return node


def assert_is_down(admin):
    for response in (admin.repo("PUT", "/files/new", b"new"), admin.repo("GET", "/files/old")):
        assert response.status == 503 and ADVICE.encode() in response.body, response


@pytest.mark.parametrize("restarts", [False, True], ids=["while running", "at the start"])
def test_an_unmounted_volume_is_down_until_it_is_back(owner, volume, restarts):
    cli = admin_cli(owner)
    owner.stop() if restarts else owner.pause()
    with unmounted(volume):
        owner.start() if restarts else owner.resume()
        assert_is_down(owner.admin())
        assert ADVICE in wait_storage_check(cli, "failing")
        cli("check", "--quick", "--repair", code=1)
    admin = owner.admin()
    admin.put("/files/new", b"new")
    assert admin.get("/files/old").body == b"old"
    cli("check", "--quick")
    assert status_check(cli, "storage")["state"] != "failing"


def test_the_volume_of_another_cluster_is_rejected(owner, volume, make_node, tmp_path):
    stranger = make_node(folder_config(tmp_path / "other"))
    stranger.admin().put_repo("files")
    stranger.admin().put("/files/old", b"old")
    wait_marked(tmp_path / "other")
    stranger.stop()
    volume.rename(tmp_path / "aside")
    (tmp_path / "other").rename(volume)
    assert_is_down(owner.admin())


@pytest.mark.parametrize("leftovers", ["owners", "."])
def test_what_a_mount_point_hides_is_no_proof(owner, volume, tmp_path, leftovers):
    owner.stop()
    shutil.copytree(volume / leftovers, tmp_path / "hidden" / leftovers)
    owner.start().admin().put("/files/later", b"later")
    seen = set(volume.glob("owners/*"))
    count = len(seen) + 2
    wait_until("two later markers", lambda: seen.update(volume.glob("owners/*")) or len(seen) >= count, 60)
    owner.stop()
    volume.rename(tmp_path / "aside")
    (tmp_path / "hidden").rename(volume)
    response = owner.start().admin().repo("PUT", "/files/new", b"new")
    assert response.status == 503 and ADVICE.encode() in response.body, response
    admin_cli(owner)("storage", "adopt", "default")
    owner.admin().put("/files/new", b"new")


@pytest.mark.parametrize("has_hosted", [False, True])
def test_a_folder_that_only_caches_use_may_be_emptied(make_node, volume, has_hosted):
    node = make_node(EAGER)
    admin = node.admin()
    admin.must("PUT", "/storages/scratch", {"type": "fs", "path": str(volume)})
    cache = {"type": "file", "storage": "scratch", "build_cache": True, "quota": "1GB"}
    admin.must("PUT", "/repositories/cache", {"repo": cache})
    if has_hosted:
        admin.put_repo("hosted", "scratch")
    admin.put("/cache/a", b"a")
    wait_marked(volume)
    node.stop()
    shutil.rmtree(volume)
    assert node.start().admin().repo("PUT", "/cache/b", b"b").status == (503 if has_hosted else 201)


@pytest.mark.parametrize("lost", ["owners", "blobs/*/*"])
def test_markers_or_objects_are_proof_enough(owner, volume, lost):
    owner.stop()
    for path in volume.glob(lost):
        shutil.rmtree(path) if path.is_dir() else path.unlink()
    owner.start().admin().put("/files/new", b"new")


def test_a_replaced_disk_is_adopted_and_repaired(owner, volume, tmp_path):
    cli = admin_cli(owner)
    cli("storage", "put", "backups", "type=fs", f"path={tmp_path}/backups")
    cli("backup", "create", "backups")
    owner.stop()
    shutil.rmtree(volume)
    admin = owner.start().admin()
    assert_is_down(admin)
    for words in commands("Losing a storage's data"):
        cli(*words)
    admin.put("/files/new", b"new")
    assert admin.get("/files/old").body == b"old"


def test_no_backup_goes_to_an_unmounted_volume(owner, tmp_path):
    cli, backups = admin_cli(owner), tmp_path / "backups"
    cli("storage", "put", "backups", "type=fs", f"path={backups}")
    cli("backup", "create", "backups")
    owner.stop()
    with unmounted(backups):
        owner.start()
        assert "adopt backups" in wait_storage_check(cli, "failing")
        cli("storage", "put", "backups", "type=fs", f"path={backups}")  # Saving it again proves nothing.
        cli("backup", "create", "backups", code=1)
        owner.admin().put("/files/new", b"new")
    cli("storage", "put", "backups", "type=fs", f"path={tmp_path}/elsewhere")
    cli("backup", "create", "backups")


def test_a_first_marker_that_fails_does_not_lock_the_location(make_node, volume):
    volume.mkdir()
    (volume / "owners").touch()
    node = make_node(folder_config(volume) | {"backup": {"period": "1h"}})
    wait_until("the failure", lambda: b"cannot be renewed" in node.log())
    (volume / "owners").unlink()
    wait_marked(volume)


def test_a_node_without_the_shared_folder_says_so(make_cluster):
    """The path is relative, so each node has its own folder. It is a link to the shared one."""
    def link(node):
        shared = volume_of(node).parents[1] / "shared"
        shared.mkdir(exist_ok=True)
        volume_of(node).symlink_to(shared)

    def volume_of(node):
        return pathlib.Path(node.dir, "volume")

    cluster = make_cluster({"type": "fs", "path": "volume", "shared": True}, EAGER, prepare=link)
    first, _, third = cluster.nodes
    admin, cli = first.admin(), admin_cli(first)
    make_leader(admin, first)
    admin.put_repo("files")
    wait_marked(volume_of(first))  # Whichever node leads first decides which folder is the real one.
    volume_of(third).unlink()
    assert "on node 3" in wait_storage_check(cli, "failing")  # before any upload
    admin.put("/files/old", b"old")
    assert_is_down(admin.at(third))
    admin_cli(third)("storage", "adopt", "default", code=1)
    wait_until("node 3 stands aside", lambda: not third.is_ready())
    assert not volume_of(third).exists()

    volume_of(third).symlink_to(volume_of(first).resolve())
    third.wait_ready(60)
    admin.at(third).put("/files/new", b"new")
    assert admin.get("/files/new").body == b"new"
