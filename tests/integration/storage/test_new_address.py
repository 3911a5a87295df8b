# SPDX-License-Identifier: Apache-2.0
"""A storage location gets a new address only if its objects are there."""
import itertools
import os
import shutil

from backups import Load, put_storage
from command_line import FAILED, OK, Cli
from deletions import Deletions
from moves import (
    assert_served,
    change_address,
    copy,
    folder,
    manual_scripts,
    objects_in,
    path_of,
    run_script,
    upload,
)
from ownership import EAGER, wait_claim
from pantera import Patient, wait_until
from paused_upload import PausedUpload
from stores import running_store


def rejection(admin, config, query=""):
    answer = admin.api("PUT", f"/storages/default{query}", config)
    assert answer.status == 409, answer
    return answer.json()["message"]


def test_the_change_in_the_manual(make_node, tmp_path):
    node, old, new = make_node(), tmp_path / "old", tmp_path / "new"
    admin = node.admin()
    put_storage(admin, "main", folder(old))
    admin.put_repo("builds", "main")
    upload(admin, "a", "b", repository="builds")
    (script,) = manual_scripts("Changing a location's address",
                               {"/srv/artifacts": old, "/mnt/large/artifacts": new})
    said = run_script(Cli(tmp_path / "user", f"http://127.0.0.1:{node.api_port}").login(), script)
    assert "all of the storage's objects (2)" in said and "contents and any backups were not checked" in said
    shutil.rmtree(old)
    upload(admin, "c", repository="builds")
    assert_served(admin, "a", "b", "c", repository="builds")
    assert set(objects_in(new)) == {b"a", b"b", b"c"}


def test_each_missing_object_is_counted(make_node, tmp_path):
    node, new = make_node(), tmp_path / "new"
    admin, names = node.admin(), [f"file-{number}" for number in range(150)]
    upload(admin, *names)
    assert "150 of its 150 objects are missing" in rejection(admin, folder(new))
    assert not new.exists()

    copy(f"{node.data}/blobs", new)
    copied = objects_in(new)
    copied[b"file-7"].rename(copied[b"file-7"].with_name("0" * 32))
    copied[b"file-99"].write_bytes(b"file")
    for query in ("", "?force=true"):
        message = rejection(admin, folder(new), query)
        assert "2 of its 150 objects" in message and "Copy the whole folder" in message
        assert copied[b"file-7"].name in message or copied[b"file-99"].name in message
    (warning,) = admin.must("PUT", "/storages/default?dry_run=true", folder(new))["warnings"]
    assert "which a dry run does not check" in warning
    assert path_of(admin) == f"{node.data}/blobs"

    shutil.copytree(f"{node.data}/blobs", new, dirs_exist_ok=True)
    change_address(admin, folder(new))
    assert_served(admin, *names)


def test_files_that_only_the_default_keeps_allow_an_empty_address(make_node, tmp_path):
    admin = make_node().admin()
    for name, keys in ("trial", {}), ("wanted", {"keep_deleted": "1d"}):
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "file", "storage": "default", **keys}})
        upload(admin, name, repository=name)
        admin.must("DELETE", f"/repositories/{name}")
    trial, wanted = (Deletions(admin, name) for name in ("trial", "wanted"))
    assert "2 of its 2 objects are missing" in rejection(admin, folder(tmp_path / "new"))
    wanted.purge(wanted.of_repository())
    deletion = trial.of_repository()
    assert "had only deleted files" in str(change_address(admin, folder(tmp_path / "new")))
    assert trial.get(deletion)["state"] == "expired"


def test_a_configuration_file_gets_the_same_check(make_node, tmp_path):
    node, new, document = make_node(), tmp_path / "new", tmp_path / "storage.yaml"
    admin, cli = node.admin(), Cli(tmp_path / "user", f"http://127.0.0.1:{node.api_port}").login()
    upload(admin, "a")
    document.write_text(f"storages: {{default: {{type: fs, path: '{new}'}}}}")

    def apply(code):
        process = cli.start("config", "apply", "-f", str(document))
        said = process.communicate(timeout=60)[1]
        assert process.returncode == code, said
        return said

    assert "1 of its 1 objects" in apply(FAILED)
    copy(f"{node.data}/blobs", new)
    assert "all of the storage's objects (1)" in apply(OK)
    assert path_of(admin) == str(new)


def test_the_old_address_can_be_gone(make_node, tmp_path):
    node = make_node(EAGER | {"storage": folder(tmp_path / "old")})
    admin = node.admin()
    upload(admin, "a")
    os.rename(tmp_path / "old", tmp_path / "new")
    change_address(admin, folder(tmp_path / "new"))
    assert_served(admin, "a")
    markers = set(tmp_path.glob("new/owners/*"))
    wait_until("a marker at the new address", lambda: set(tmp_path.glob("new/owners/*")) - markers)
    wait_claim(admin, "owned")


def test_an_upload_that_began_at_the_old_address_is_not_acknowledged(make_node, tmp_path):
    node, data = make_node(), os.urandom(2 << 20)
    admin = node.admin()
    upload(admin, "a")
    paused = PausedUpload(admin, "/files/slow", data, 1 << 20)
    wait_until("its object", lambda: len(objects_in(f"{node.data}/blobs")) == 2)
    copy(f"{node.data}/blobs", tmp_path / "new")
    change_address(admin, folder(tmp_path / "new"))
    assert paused.finish() >= 400
    admin.put("/files/slow", data)
    assert data in objects_in(tmp_path / "new")


def test_a_folder_becomes_a_bucket(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    upload(admin, "a", "b")
    with running_store("builtin-moto", tmp_path) as store:
        bucket = store.storage("moved")
        assert "cannot be read" in rejection(admin, bucket | {"bucket": "no-such-bucket"})
        assert "2 of its 2 objects" in rejection(admin, bucket)
        for content, file in objects_in(f"{node.data}/blobs").items():
            store.server.replace(f"moved/{file.relative_to(f'{node.data}/blobs')}", content)
        change_address(admin, bucket)
        shutil.rmtree(f"{node.data}/blobs")
        assert_served(admin, "a", "b")


def test_a_busy_cluster_loses_no_upload(cluster, tmp_path):
    admin, load = Patient(cluster.node(2)).login(), Load(cluster)
    new = folder(tmp_path / "new", shared=True)
    attempts = itertools.count()

    def change_to_link():
        """A link has all objects at any time, so only an upload during the check can be a reason for 409."""
        link = tmp_path / f"link-{next(attempts)}"
        link.symlink_to(cluster.blobs)
        return admin.api("PUT", "/storages/default", folder(link, shared=True))

    try:
        wait_until("uploads", lambda: len(load.acknowledged) > 20)
        wait_until("a rejection", lambda: b"was written to" in change_to_link().body)
    finally:
        acknowledged = load.stop()
    copy(cluster.blobs, tmp_path / "new")
    change_address(admin, new)
    shutil.rmtree(f"{cluster.blobs}/blobs")
    for node in cluster.nodes:
        upload(admin.at(node), f"node-{node.id}")
        assert all(admin.at(node).get(path).body == data for path, data in acknowledged.items())
    assert {b"node-1", b"node-2", b"node-3"} <= set(objects_in(tmp_path / "new"))
