# SPDX-License-Identifier: Apache-2.0
"""Data folders of 0.7.0, which do not know where they were."""
import os
import shutil

import pytest

from backups import put_storage
from moves import assert_served, contents, copy, folder, objects_in, path_of, upload
from upgrades import TODAY, replace, run_release


@pytest.fixture(name="node")
def _node(make_node):
    node = make_node(start=False)
    run_release(node, "0.7.0")
    return node.start()


def move(node, how, target):
    assert node.stop() == 0
    how(node.config["home"], target)
    node.config["home"] = str(target)


@pytest.mark.parametrize("how", [copy, os.rename])
@pytest.mark.parametrize("history", ["upgraded first", "in one step", "written since"])
def test_the_files_follow(node, tmp_path, how, history):
    admin, new, names = node.admin(), tmp_path / "new", ["before"]
    upload(admin, "before")
    put_storage(admin, "empty", folder(f"{node.data}/empty"))
    if history == "upgraded first":
        replace(node, TODAY)
    move(node, how, new)
    if history == "written since":
        upload(node.start().admin(), "since")
        names.append("since")
        assert node.stop() == 0 and b"since" in objects_in(f"{node.data}/blobs")
    original = contents(node.data)

    replace(node, TODAY)
    admin = node.admin()
    upload(admin, "after")
    assert (path_of(admin), path_of(admin, "empty")) == (f"{new}/blobs", f"{new}/empty")
    assert contents(node.data) == original
    shutil.rmtree(node.data, ignore_errors=True)
    assert_served(admin, *names, "after")
    assert node.errors() == []


def test_an_empty_folder_follows(node, tmp_path):
    move(node, os.rename, tmp_path / "new")
    replace(node, TODAY)
    upload(node.admin(), "a")
    assert b"a" in objects_in(tmp_path / "new/blobs") and not os.path.exists(node.data)


def test_a_folder_elsewhere_stays_although_it_is_called_blobs(make_node, tmp_path):
    node = make_node({"storage": folder(tmp_path / "disk/blobs")}, start=False)
    run_release(node, "0.7.0")
    upload(node.start().admin(), "a")
    move(node, os.rename, tmp_path / "new")
    del node.config["storage"]
    replace(node, TODAY)
    assert path_of(node.admin()) == f"{tmp_path}/disk/blobs"
