# SPDX-License-Identifier: Apache-2.0
"""The folders of the previous release prove their identity without any step of the operator."""
from ownership import EAGER
from upgrades import TODAY, make_leader, replace, run_previous
from volumes import unmounted, wait_marked


def test_the_first_start_after_an_upgrade_finds_no_volume(make_node, tmp_path):
    volume = tmp_path / "volume"
    node = make_node(EAGER | {"storage": {"type": "fs", "path": str(volume)}}, start=False)
    run_previous(node)
    admin = node.start().admin()
    admin.put_repo("files")
    admin.put("/files/old", b"old")
    node.stop()
    node.program = TODAY
    with unmounted(volume):
        assert node.start().admin().repo("PUT", "/files/new", b"new").status == 503
    node.admin().put("/files/new", b"new")
    assert node.admin().get("/files/old").body == b"old"


def test_a_new_node_accepts_the_markers_of_an_old_leader(make_cluster, tmp_path):
    volume = tmp_path / "volume"
    cluster = make_cluster({"type": "fs", "path": str(volume), "shared": True}, EAGER, prepare=run_previous)
    old, new, _ = cluster.nodes
    admin = old.admin()
    make_leader(admin, old)
    admin.put_repo("files")
    admin.put("/files/old", b"old")
    wait_marked(volume)
    replace(new, TODAY, hold=True)
    admin.at(new).put("/files/new", b"new")
    assert admin.get("/files/new").body == b"new"
    replace(new, TODAY, hold=True)
    assert admin.at(new).get("/files/old").body == b"old"
