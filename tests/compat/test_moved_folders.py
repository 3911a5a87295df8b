# SPDX-License-Identifier: Apache-2.0
"""New addresses in a mixed cluster."""
from backups import put_storage
from moves import assert_served, copy, folder, upload
from upgrades import TODAY, replace, run_release, wait_state


def test_a_new_address_waits_for_the_upgrade(make_cluster, tmp_path):
    cluster = make_cluster(prepare=lambda node: run_release(node, "0.7.0"))
    replace(cluster.node(1), TODAY)
    admin, new = cluster.node(1).admin(), folder(tmp_path / "new", shared=True)
    for name in ("one", "two"):
        put_storage(admin, "empty", folder(tmp_path / name, shared=True))
    upload(admin, "a")
    copy(cluster.blobs, tmp_path / "new")
    answer = admin.api("PUT", "/storages/default", new)
    assert answer.status == 503 and b"0.8.0" in answer.body, answer
    for node in cluster.nodes[1:]:
        replace(node, TODAY)
    wait_state(admin, "done")
    put_storage(admin, "default", new)
    assert_served(admin, "a")
