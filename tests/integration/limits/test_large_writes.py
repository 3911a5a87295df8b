# SPDX-License-Identifier: Apache-2.0
"""Work that is larger than one log entry (16 MiB) ends all the same, and harms no other write."""
import os
import shutil
from concurrent.futures import ThreadPoolExecutor

import pytest

from backups import run_retention
from deletions import delete_repository_for_good
from npm_kit import publish
from pantera import wait_until
from replicas import change_replica, check_replicas
from upstream import Upstream

QUICK_GC = {"gc": {"grace": "0s", "interval": "100ms"}}


@pytest.fixture
def upstream():
    server = Upstream()
    yield server
    server.close()


def put_proxy(admin, upstream):
    """The proxy `cache` has a copy of a.txt."""
    upstream.add("a.txt", b"cached", days=30)
    admin.must("PUT", "/repositories/cache",
               {"repo": {"type": "file-proxy", "storage": "default", "remotes": [{"url": upstream.url}]}})
    admin.get("/cache/a.txt")
    wait_until("the copy", lambda: is_cached(admin))


def is_cached(admin):
    return admin.api("GET", "/repositories/cache/artifact?path=a.txt").status == 200


def label(admin, path, keys, recursive=False):
    values = {f"note{key}": "v" * 2400 for key in range(keys)}
    return admin.api("PATCH", f"/repositories/labelled/properties?path={path}",
                     {"set": values, "recursive": recursive}).status


def put_labelled_files(admin):
    """Their properties have 19 MB."""
    admin.put_repo("labelled")
    for n in range(40):
        admin.put(f"/labelled/builds/{n}.txt", b"build %d" % n)
        assert label(admin, f"builds/{n}.txt", 200) == 200


def object_count(node):
    return sum(len(names) for folder, _, names in os.walk(node.dir) if "/blobs/blobs/" in folder)


@pytest.mark.long
def test_a_repository_with_many_properties_is_collected(make_node):
    node = make_node(QUICK_GC)
    admin = node.admin()
    put_labelled_files(admin)
    assert object_count(node) == 40
    delete_repository_for_good(admin, "labelled")
    wait_until("the objects are gone", lambda: object_count(node) == 0)


@pytest.mark.long
def test_a_folder_with_many_properties_is_deleted_as_one_event(cluster):
    leader = cluster.leader()
    admin = cluster.others(leader)[0].admin(timeout=300)  # One request waits for all steps of the deletion.
    put_labelled_files(admin)
    admin.must("DELETE", "/repositories/labelled/packages", {"path": "builds"})
    assert admin.must("GET", "/repositories/labelled/tree")["items"] == []
    actions = [row["action"] for row in admin.must("GET", "/audit?size=50")["items"]]
    assert actions.count("artifact.delete_tree") == 1
    (deletion,) = admin.must("GET", "/audit?repository=labelled&action=artifact.delete")["items"]
    assert len(deletion["changes"]) == 40
    check_replicas(cluster)


def test_large_writes_at_the_same_time_all_succeed(make_node):
    """Each change has 1.9 MB, so nine of them would exceed one entry."""
    node = make_node()
    admin = node.admin()
    admin.put_repo("labelled")
    folders = range(14)
    for folder in folders:
        for n in range(20):
            admin.put(f"/labelled/{folder}/{n}.txt", b"x")

    def change(folder):
        """On a busy machine the last changes wait too long, and get 503."""
        statuses = (label(admin.at(node), folder, 40, recursive=True) for _ in range(10))
        return next((status for status in statuses if status != 503), 503)

    with ThreadPoolExecutor(len(folders)) as pool:
        assert list(pool.map(change, folders)) == [200] * len(folders)


@pytest.mark.long
def test_a_proxy_that_has_evicted_many_files_is_purged(make_node, upstream):
    node = make_node()
    put_proxy(node.admin(), upstream)
    assert node.stop() == 0
    change_replica(node, """
        INSERT INTO upstream (repo_id, path, remote, url, released_ms, checked_ms)
        WITH RECURSIVE numbers(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 20000)
        SELECT repo_id, 'evicted/' || n, remote, printf('%01000d', n), 1, 1 FROM numbers, upstream""")
    node.start()
    admin = node.admin()
    admin.must("DELETE", "/repositories/cache/cache")
    assert not is_cached(admin)


def test_all_kinds_of_deletion_work_on_a_full_disk(make_node, small_disk, upstream):
    volume = small_disk(250)
    node = make_node({"home": f"{volume}/data"})
    admin = node.admin()
    put_proxy(admin, upstream)
    admin.put("/files/folder/a.txt", b"a")
    admin.must("PUT", "/repositories/jars", {"repo": {"type": "maven", "storage": "default"}})
    admin.put("/jars/org/tool/1.0/tool-1.0.jar", b"jar")
    admin.must("PUT", "/repositories/lib", {"repo": {"type": "npm", "storage": "default"}})
    for version in "1.0.0", "2.0.0":
        publish(admin, "ui", version, "lib")
    admin.must("PUT", "/users/ann", {"pass": "a long enough password", "roles": []})
    assert node.stop() == 0  # A new process has reserved no key for the shorter index.
    node.start()

    def is_full():
        """Leaves 10 MiB, again after the node has deleted its reserve."""
        with open(f"{volume}/filler", "ab") as filler:
            filler.write(bytes(max(0, shutil.disk_usage(volume).free - (10 << 20))))
        return (not os.path.exists(f"{volume}/data/reserve") and shutil.disk_usage(volume).free < 20 << 20
                and b"only deletions" in admin.api("PUT", "/roles/new", {}).body)

    wait_until("the disk is full", is_full)

    admin.must("DELETE", "/repositories/files/packages", {"path": "folder"})
    admin.must("DELETE", "/repositories/jars/packages/org:tool?version=1.0")
    admin.must("DELETE", "/repositories/cache/cache")
    admin.must("DELETE", "/repositories/lib/packages/ui?version=1.0.0")
    admin.must("POST", "/admin/revoke-user/ann")
    admin.must("POST", "/users/ann/disable")
    run_retention(admin, [node])
    admin.get("/files/folder/a.txt", 404)
    admin.get("/jars/org/tool/1.0/tool-1.0.jar", 404)
    assert not is_cached(admin)
