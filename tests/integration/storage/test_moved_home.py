# SPDX-License-Identifier: Apache-2.0
"""A single node's files move with its data folder, and a copy leaves the original alone."""
import os
import pathlib
import shutil

from backups import back_up, check, put_storage
from command_line import FAILED, Cli
from deletions import delete_for_good
from moves import (
    assert_served,
    change_address,
    contents,
    copy,
    folder,
    manual_scripts,
    objects_in,
    path_of,
    run_script,
    upload,
)
from ownership import EAGER, is_copy, wait_claim
from pantera import wait_until


def start_in(node, home):
    node.config["home"] = str(home)
    return node.start().admin()


def signed_in(node, tmp_path):
    return Cli(tmp_path / "user", f"http://127.0.0.1:{node.api_port}").login()


def stopped_with_files(make_node, *names, config=None):
    node = make_node(config)
    upload(node.admin(), *names)
    assert node.stop() == 0
    return node


def test_the_move_in_the_manual(make_node, tmp_path):
    node, new = stopped_with_files(make_node, "before"), tmp_path / "large"
    copying, checking = manual_scripts("Moving the data folder",
                                       {"/var/lib/pantera": node.data, "/mnt/large/pantera": new})
    run_script(Cli(tmp_path / "user"), copying)
    upload(start_in(node, new), "after")
    assert f"{new}/blobs" in run_script(signed_in(node, tmp_path), checking)
    node.stop()
    admin = start_in(node, new)
    assert_served(admin, "before", "after")
    assert not os.path.exists(node.data) and not is_copy(admin) and node.errors() == []
    assert b"a move of meta.home" in admin.api("GET", "/audit").body


def test_a_copy_neither_writes_to_the_original_nor_deletes_from_it(make_node, tmp_path):
    node, new = stopped_with_files(make_node, "kept", "deleted", config=EAGER), tmp_path / "copy"
    copy(node.data, new)
    original = contents(node.data)
    admin = start_in(node, new)
    upload(admin, "added")
    delete_for_good(admin, "/files/deleted")
    wait_until("the collector", lambda: set(objects_in(new / "blobs")) == {b"kept", b"added"})
    node.stop()
    assert contents(node.data) == original
    assert_served(start_in(node, node.data), "kept", "deleted")


def test_a_copy_runs_beside_its_original(make_node):
    first, second = stopped_with_files(make_node, "both", config=EAGER), make_node(EAGER, start=False)
    copy(first.data, second.data)
    admins = {"first": first.start().admin(), "second": second.start().admin()}
    for name, admin in admins.items():
        upload(admin, name)
        wait_claim(admin, "owned")
    assert set(objects_in(f"{first.data}/blobs")) == {b"both", b"first"}
    assert set(objects_in(f"{second.data}/blobs")) == {b"both", b"second"}
    assert is_copy(admins["second"]) and not is_copy(admins["first"])


def test_every_location_inside_the_folder_moves_and_no_other(make_node, tmp_path):
    node, new = make_node(), tmp_path / "moved"
    admin = node.admin()
    places = {"inside": f"{node.data}//more/./inside/", "relative": "data/relative",
              "outside": f"{node.data}2", "above": f"{node.data}/../above", "deleted": f"{node.data}/deleted"}
    for name, path in places.items():
        put_storage(admin, name, folder(path))
        admin.put_repo(name, name)
        upload(admin, name, repository=name)
    admin.must("PUT", "/repositories/files/storages/default", folder(f"{node.data}/own"))
    upload(admin, "own")
    admin.must("DELETE", "/repositories/deleted")
    admin.must("DELETE", "/storages/deleted")
    node.stop()
    os.rename(node.data, new)
    os.mkdir(node.data)  # The path of "above" leads through it.

    node.config |= EAGER
    admin = start_in(node, new)
    assert {row["name"]: row["config"]["path"] for row in admin.must("GET", "/storages")} == {
        "default": f"{new}/blobs", "inside": f"{new}/more/inside", "relative": f"{new}/relative",
        "outside": places["outside"], "above": places["above"]}
    assert_served(admin, "own")
    for name in places.keys() - {"deleted"}:
        assert_served(admin, name, repository=name)
    wait_until("the collector", lambda: not objects_in(new / "deleted"))
    assert os.listdir(node.data) == []


def test_a_relative_folder_and_a_link_are_followed(make_node, tmp_path):
    node = stopped_with_files(make_node, "a", config={"home": "./data"})
    link = tmp_path / "link"
    copy(node.data, tmp_path / "one")
    link.symlink_to("one")
    upload(start_in(node, link), "b")
    node.stop()
    copy(tmp_path / "one", tmp_path / "two")
    link.unlink()
    link.symlink_to("two")
    upload(start_in(node, link), "c")
    node.stop()
    link.unlink()
    assert_served(start_in(node, tmp_path / "two"), "a", "b", "c")
    assert set(objects_in(f"{node.data}/blobs")) == {b"a"}
    assert set(objects_in(tmp_path / "one/blobs")) == {b"a", b"b"}


def test_a_move_into_a_subfolder_can_be_interrupted(make_node, tmp_path):
    node = stopped_with_files(make_node, "a")
    inner = pathlib.Path(node.data, "inner")
    os.rename(node.data, tmp_path / "aside")
    os.mkdir(node.data)
    os.rename(tmp_path / "aside", inner)
    record = (inner / "home.json").read_bytes()
    for _ in range(2):
        admin = start_in(node, inner)
        assert path_of(admin) == f"{inner}/blobs"
        assert_served(admin, "a")
        node.kill()
        (inner / "home.json").write_bytes(record)  # as if the node had ended before it wrote the file


def test_an_incomplete_copy_is_completed_from_the_original(make_node, tmp_path):
    node, new = stopped_with_files(make_node, "whole", "absent", "short", "lost"), tmp_path / "copy"
    objects_in(f"{node.data}/blobs")[b"lost"].unlink()
    copy(node.data, new)
    copied = objects_in(new / "blobs")
    copied[b"absent"].unlink()
    copied[b"short"].write_bytes(b"sh")
    original = contents(node.data)
    assert_served(start_in(node, new), "whole", "absent", "short")
    assert contents(node.data) == original
    assert b"storage 'default' has lost objects" in node.log() and b"(1 in total)" in node.log()


def test_a_node_does_not_start_without_the_files_that_were_left_behind(make_node, tmp_path):
    node, new = stopped_with_files(make_node, "a"), tmp_path / "copy"
    copy(node.data, new)
    shutil.rmtree(new / "blobs")
    (new / "blobs").write_text("in the way")
    node.config["home"] = str(new)
    assert node.start(wait=False).process.wait(30) == 1
    assert f"cannot copy the files that are still in '{node.data}"[:100] in node.tail()
    (new / "blobs").unlink()
    os.rename(f"{node.data}/blobs", tmp_path / "files")
    (new / "blobs").symlink_to(tmp_path / "files")
    assert_served(start_in(node, new), "a")


def test_a_location_that_has_left_the_folder_does_not_come_back(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    upload(admin, "a")
    copy(f"{node.data}/blobs", tmp_path / "blobs")
    change_address(admin, folder(tmp_path / "blobs"))
    node.stop()
    os.rename(node.data, tmp_path / "moved")
    assert path_of(start_in(node, tmp_path / "moved")) == str(tmp_path / "blobs")


def test_an_old_configuration_file_cannot_point_back_at_the_original(make_node, tmp_path):
    node, new = make_node(), tmp_path / "copy"
    upload(node.admin(), "a")
    cli, exported = signed_in(node, tmp_path), tmp_path / "exported.yaml"
    exported.write_text(cli("config", "export"))
    node.stop()
    copy(node.data, new)
    admin = start_in(node, new)
    process = cli.start("config", "apply", "-f", str(exported))
    assert "another copy of this node's data folder" in process.communicate(timeout=60)[1]
    assert process.returncode == FAILED and path_of(admin) == f"{new}/blobs"
    exported.write_text(cli("config", "export"))
    assert f"{new}/blobs" in exported.read_text()
    cli("config", "diff", "-f", str(exported))


def test_a_backup_from_before_the_move_restores_into_another_folder(make_node, tmp_path):
    node, new = make_node(), tmp_path / "moved"
    admin = node.admin()
    upload(admin, "a")
    put_storage(admin, "backups", folder(tmp_path / "backups"))
    back_up(admin, [node])
    node.stop()
    os.rename(node.data, new)

    spare = make_node()
    put_storage(spare.admin(), "backups", folder(tmp_path / "backups"))
    signed_in(spare, tmp_path)("backup", "restore", "backups", "--key-file", str(new / "cluster.key"))
    spare.stop()
    os.rename(spare.data, tmp_path / "restored")
    admin = start_in(spare, tmp_path / "restored")
    assert path_of(admin) == f"{tmp_path}/restored/blobs" and not os.path.exists(node.data)
    assert_served(admin, "a")


def test_the_shared_folder_of_a_cluster_stays(make_cluster, tmp_path):
    def share_first_home(node):
        node.config["storage"] = folder(os.path.join(os.path.dirname(node.dir), "home/shared"), shared=True)
        if node.id == 1:
            node.config["home"] = os.path.dirname(node.config["storage"]["path"])

    cluster = make_cluster(prepare=share_first_home)
    first = cluster.node(1)
    upload(first.admin(), "a")
    first.stop()
    copy(first.config["home"], tmp_path / "moved")
    admin = start_in(first, tmp_path / "moved")
    upload(admin, "b")
    assert path_of(admin) == first.config["storage"]["path"]
    assert_served(admin.at(cluster.node(2)), "a", "b")
    assert not check(admin, cluster.nodes).get("lost")
