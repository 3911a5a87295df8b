# SPDX-License-Identifier: Apache-2.0
"""`pantera check`: finds and repairs what is wrong between the stores and the metadata, on a cluster that
works meanwhile."""
import os
import time

import pytest

from deletions import delete_for_good
from pantera import PASSWORD, Client, Patient, figure, scale, wait_until
from backups import Load, back_up, folder_storage, objects, put_storage, wait_job
from command_line import Cli
from backups import check

GC = {"gc": {"grace": "100ms", "interval": "100ms"}}


def object_of(cluster, admin, path, data):
    """The file in the store that the upload of `data` makes."""
    before = objects(cluster)
    admin.put(path, data)
    (new,) = objects(cluster) - before
    return new


def spoil(path):
    with open(path, "r+b") as f:
        f.write(b"!")


@pytest.mark.long
def test_check_under_load(make_cluster):
    """While files come, are replaced and deleted, and garbage is collected, a whole store is fine."""
    cluster = make_cluster(config=GC)
    admin = cluster.leader().admin()
    load = Load(cluster)
    try:
        wait_until("some files", lambda: len(load.acknowledged) > 30)
        for _ in range(scale(20, 4)):
            for path in list(load.acknowledged)[:10]:
                delete_for_good(admin, path)
                del load.acknowledged[path]
            found = check(admin, cluster.nodes)
            assert found["objects"] > 0 and found.get("surplus", 0) == 0, found
            assert not {"missing", "damaged", "lost"} & set(found), found
    finally:
        load.stop()


def test_check_repairs(make_cluster, tmp_path):
    """Missing and damaged objects are found, and come back from another storage or from a backup. What can't
    be repaired is named with its path. Objects that nobody knows go if that is asked for."""
    cluster = make_cluster(config=GC)
    admin = cluster.leader().admin()
    folder_storage(admin, tmp_path)
    put_storage(admin, "second", {"type": "fs", "path": str(tmp_path / "second"), "shared": True})
    admin.put_repo("copies", "second")
    in_backup = [object_of(cluster, admin, f"/files/saved/{n}", b"saved %d" % n) for n in range(2)]
    back_up(admin, cluster.nodes)
    elsewhere = object_of(cluster, admin, "/files/twice", b"twice")
    admin.put("/copies/twice", b"twice")
    gone = object_of(cluster, admin, "/files/gone", b"only here")
    surplus = os.path.join(os.path.dirname(gone), os.path.basename(gone)[:2] + 30 * "0")
    with open(surplus, "wb") as f:
        f.write(b"whose?")
    os.unlink(in_backup[0])
    spoil(in_backup[1])
    os.unlink(elsewhere)
    os.unlink(gone)

    found = check(admin, cluster.nodes, quick=True)
    assert (found["missing"], found["lost"], found["surplus"]) == (3, 3, 1), found
    found = check(admin, cluster.nodes)
    assert (found["missing"], found["damaged"], found["lost"], found["surplus"]) == (3, 1, 4, 1), found
    assert os.path.exists(surplus)

    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{cluster.node(3).api_port}")
    cli.login()
    cli("check", "--repair", "--backups", "backups", "--delete-surplus", code=1)
    (last,) = [j for j in cli.json("job", "list") if j["id"] == 4]
    assert (last["progress"]["repaired"], last["progress"]["lost"]) == (3, 1), last
    assert [p["path"] for p in last["progress"]["problems"] if not p["repaired_from"]] == ["files/gone"]
    for node in cluster.nodes:
        client = Patient(node, "admin", PASSWORD)
        assert [client.get(f"/files/saved/{n}").body for n in range(2)] == [b"saved 0", b"saved 1"]
        assert client.get("/files/twice").body == b"twice"
    wait_until("the surplus object to go", lambda: not os.path.exists(surplus))
    admin.put("/files/gone", b"only here")
    assert "done" in cli("check")


@pytest.mark.long
def test_check_goes_on_where_it_was(cluster):
    """After the leader has died, the next one begins with the folder that was reported last."""
    admin = cluster.leader().admin()
    for n in range(scale(5000, 1000)):
        admin.put(f"/files/{n}", os.urandom(100))
    leader = cluster.leader()
    begin = time.monotonic()
    job = admin.must("POST", "/check", {}, status=(202,))

    def folder():
        r = Client(leader, timeout=5)
        r.authorization = admin.authorization
        return r.api("GET", f"/jobs/{job['id']}").json()["progress"].get("folder", 0) > 20
    wait_until("a part of the check", folder)
    leader.kill()
    row = wait_job(cluster.others(leader), job["id"], admin.authorization)
    figure(f"check_1000_objects_with_a_killed_leader_s {time.monotonic() - begin:.1f}")
    assert row["state"] == "done" and "lost" not in row["progress"], row
