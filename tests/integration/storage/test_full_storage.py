# SPDX-License-Identifier: Apache-2.0
"""What gives way in a full storage location: cached files that can be fetched again, then overwritten
content, then the deletions that were made to get room. Everything else stays."""
import http.client
import itertools
import os
import pathlib
import re
import shutil
import threading
import time
from contextlib import ExitStack, closing, contextmanager, suppress

import pytest

from backups import put_storage
from deletions import Deletions
from disks import leave
from drivers import FORMATS
from failing_bucket import FailingBucket
from format_bench import Bench
from image_site import QUICK_GARBAGE
from pantera import PASSWORD, USER, figure_of, wait_until

MIB = 1 << 20
QUOTA_EXCEEDED = (400, "XMinioAdminBucketQuotaExceeded")


def upload(bench, path, size):
    """Returns the status. A node that rejects the upload may close the connection before it has the body."""
    data = os.urandom(size)
    try:
        return bench.admin.repo("PUT", path, data).status
    except OSError:
        bench.admin.close()
        return 507


def announce(bench, size):
    """Begins an upload that must be rejected, and returns the error."""
    response = bench.admin.open(bench.node.port, "PUT", "/files/large", None,
                                {"Content-Length": str(size), "Expect": "100-continue"})
    assert response.status == 507
    text = response.read().decode()
    bench.admin.close()
    return text


def delete(bench, path):
    """Returns the deletion."""
    assert bench.admin.repo("DELETE", path).status == 204
    return Deletions(bench.admin, path.split("/")[1]).kept()[0]


def state(bench, deletion):
    return bench.admin.must("GET", f"/deletions/{deletion}")["state"]


def shortage(bench):
    (default,) = (row for row in bench.admin.must("GET", "/storages") if row["name"] == "default")
    return default.get("shortage")


def cached_bytes(bench, repo):
    return bench.admin.must("GET", f"/dashboard/space?repository={repo}")["repositories"][0]["size"]


def fetch(bench, path, size):
    """Has the proxy `mirror` cache a new file, and returns its content."""
    data = bench.up.files[path[1:]] = os.urandom(size)
    before = cached_bytes(bench, "mirror")
    assert bench.admin.get(f"/mirror{path}").body == data
    wait_until("the file is stored", lambda: cached_bytes(bench, "mirror") == before + size)
    return data


def let_the_leader_answer():
    """For checks that nothing happens. Nodes report every second, and the leader looks as often."""
    time.sleep(3)


def storage_status(bench):
    return " ".join(bench.cli.start("status").communicate(timeout=60)[0].split())


def with_repositories(bench):
    bench.repository("file", "files")
    bench.repository("file-proxy", "mirror", remotes=[{"url": bench.up.url}])
    return bench


@pytest.fixture(name="on_volume")
def _on_volume(make_bench, small_disk):
    """A bench whose default storage has a volume of its own, with a reserve of 8 MiB."""
    volume = small_disk(128)
    bench = make_bench(QUICK_GARBAGE | {"storage": {"type": "fs", "path": f"{volume}/blobs"}})
    bench.volume = volume
    return with_repositories(bench)


def leave_for_uploads(bench, mebibytes):
    leave(bench.volume, 8 + mebibytes)
    free_bytes = 'pantera_disk_free_bytes{volume="store default"}'
    wait_until("a measurement", lambda: 0 < figure_of(bench.admin, free_bytes) <= (8 + mebibytes) * MIB)


# --- the drills ---

@contextmanager
def busy_proxy(bench, size):
    """Meanwhile a client keeps fetching new files. Yields the statuses that it has got."""
    statuses, stop, client, data = [], threading.Event(), bench.node.admin(), os.urandom(size)

    def run():
        for number in itertools.takewhile(lambda _: not stop.wait(0.03), itertools.count()):
            bench.up.files[f"busy/{number}"] = b"%08d" % number + data
            try:
                statuses.append(client.repo("GET", f"/mirror/busy/{number}").status)
            except http.client.IncompleteRead:  # a slow proxy had begun to send what it then could not store
                statuses.append(507)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield statuses
    finally:
        stop.set()
        thread.join()


def drill(bench, operator, unit):
    """The storage has room for about 64 units. `operator` may use another node."""
    mistake = os.urandom(4 * unit)
    bench.repository("file", "releases")
    bench.admin.put("/releases/only-copy", mistake)
    bench.admin.must("DELETE", "/repositories/releases")
    removed, replaced = fetch(bench, "/removed", unit), fetch(bench, "/replaced", unit)
    del bench.up.files["removed"]
    bench.up.files["replaced"] = b"other bytes"
    bench.admin.put("/files/obsolete", os.urandom(44 * unit))

    with busy_proxy(bench, unit) as statuses:
        wait_until("a full storage", lambda: 507 in statuses, 60)
        bench.admin.put_repo("scratch")
        stored = statuses.count(200)
        wait_until("room from the cache", lambda: statuses.count(200) > stored + 3, 60)
        # Uploads take over what the cache gives up, until it has nothing left.
        names = (f"/files/{number}" for number in itertools.count())
        wait_until("a storage full of uploads", lambda: upload(bench, next(names), unit) == 507
                   and cached_bytes(bench, "mirror") < 4 * unit, 120, 0.01)
        wait_until("a shortage", lambda: upload(bench, next(names), unit) == 507 and shortage(operator), 60)
        for_room = delete(operator, "/files/obsolete")
        wait_until("the operator's deletion gives way",
                   lambda: upload(bench, next(names), unit) and state(bench, for_room) == "expired", 60)
        wait_until("room", lambda: upload(bench, "/files/after", unit) == 201, 60)

    assert bench.admin.get("/mirror/removed").body == removed
    assert bench.admin.get("/mirror/replaced").body == replaced
    bench.cli("deletion", "undo", str(Deletions(bench.admin, "releases").of_repository()))
    assert bench.admin.get("/releases/only-copy").body == mistake
    assert bench.admin.must("GET", "/audit?action=deletion.give_way")["items"]


def test_a_full_disk_with_a_busy_proxy(on_volume):
    leave_for_uploads(on_volume, 32)
    drill(on_volume, on_volume, MIB // 2)


@pytest.mark.parametrize("rejects_markers", [True, pytest.param(False, marks=pytest.mark.long)])
def test_a_full_bucket_with_a_busy_proxy(make_cluster, rejects_markers):
    """Some servers reject all writes in a bucket over its quota, and others only those that exceed it."""
    unit = 16 << 10
    with closing(FailingBucket()) as bucket, ExitStack() as cleanup:
        def rejection_of(request):
            size = 0 if rejects_markers else int(request.headers.get("Content-Length", 0))
            used = sum(map(len, bucket.objects.copy().values()))
            is_checked = request.command == "PUT" and (rejects_markers or size > 0)
            return QUOTA_EXCEEDED if is_checked and used + size > 64 * unit else None

        bucket.rejection_of = rejection_of
        cluster = make_cluster(bucket.storage(), QUICK_GARBAGE)
        bench, operator = (cleanup.enter_context(closing(Bench(node, node.admin())))
                           for node in cluster.others(cluster.leader()))
        drill(with_repositories(bench), operator, unit)


def test_a_node_whose_only_disk_is_full_recovers_by_itself(make_bench, small_disk):
    """Once the node has used its reserve file, it needs room for that file too. It can count that room
    twice if it looks between two measurements, so the cache is larger than both."""
    volume = small_disk(400)
    bench = with_repositories(make_bench(QUICK_GARBAGE | {"home": f"{volume}/data"}))
    for number in range(36):
        fetch(bench, f"/{number}", 5 * MIB)
    bench.admin.put("/files/mistake", b"only copy")
    mistake = delete(bench, "/files/mistake")
    leave(volume, 10)
    wait_until("an eviction", lambda: cached_bytes(bench, "mirror") < 180 * MIB)
    wait_until("room", lambda: upload(bench, "/files/new", MIB) == 201)
    assert cached_bytes(bench, "mirror") > 0 and state(bench, mistake) == "kept"


# --- large uploads ---

def test_a_large_upload_takes_room_only_if_it_can_get_enough(on_volume):
    bench = on_volume
    put_storage(bench.admin, "neighbour", {"type": "fs", "path": f"{bench.volume}/neighbour"})
    bench.admin.must("PUT", "/repositories/builds",
                     {"repo": {"type": "file", "storage": "neighbour", "build_cache": True, "quota": "1GB"}})
    bench.admin.put("/builds/entry", os.urandom(4 * MIB))
    fetch(bench, "/file", 4 * MIB)
    bench.admin.put("/files/mistake", os.urandom(20 * MIB))
    mistake = delete(bench, "/files/mistake")
    leave_for_uploads(bench, 4)

    assert "pantera status" in announce(bench, 1000 * MIB)
    announce(bench, 20 * MIB)
    wait_until("a shortage", lambda: shortage(bench))
    let_the_leader_answer()
    assert [cached_bytes(bench, repo) for repo in ("mirror", "builds")] == [4 * MIB, 4 * MIB]

    wait_until("room", lambda: upload(bench, "/files/large", 10 * MIB) == 201, 30, 0.5)
    assert [cached_bytes(bench, repo) for repo in ("mirror", "builds")] == [0, 0]
    assert state(bench, mistake) == "kept"


def overwrite(bench, path, data):
    """Stores `data`, replaces it, and returns the deletion that keeps it."""
    bench.admin.put(path, data)
    bench.admin.put(path, path.encode())
    return Deletions(bench.admin, path.split("/")[1]).kept()[0]


def test_overwritten_content_gives_way_after_the_caches_and_oldest_first(on_volume):
    bench = on_volume
    first, second = (overwrite(bench, f"/files/{name}", os.urandom(6 * MIB)) for name in ("first", "second"))
    fetch(bench, "/file", 6 * MIB)
    leave_for_uploads(bench, 14)

    wait_until("room", lambda: upload(bench, "/files/a", 18 * MIB) == 201, 30, 0.5)
    assert (cached_bytes(bench, "mirror"), state(bench, second)) == (0, "kept")
    wait_until("the oldest gives way", lambda: state(bench, first) == "expired")


def test_content_that_other_files_have_makes_no_room(on_volume):
    bench, shared = on_volume, os.urandom(10 * MIB)
    bench.admin.put("/files/v1", shared)
    bench.admin.put("/files/copy", shared)
    kept = [overwrite(bench, "/files/notes", b"only copy"), overwrite(bench, "/files/latest", shared)]
    wait_until("the duplicates are collected", lambda: shutil.disk_usage(bench.volume).used < 15 * MIB)
    leave_for_uploads(bench, 1)
    announce(bench, 6 * MIB)
    wait_until("a shortage", lambda: shortage(bench))
    kept.append(delete(bench, "/files/copy"))
    announce(bench, 6 * MIB)
    let_the_leader_answer()
    assert [state(bench, deletion) for deletion in kept] == ["kept"] * 3

    # Now only deletions have the content, and together they free it.
    delete(bench, "/files/v1")
    wait_until("room", lambda: upload(bench, "/files/large", 6 * MIB) == 201, 30, 0.5)


def test_a_repository_that_is_deleted_to_make_room_gives_way(on_volume):
    bench = on_volume
    bench.repository("file", "old")
    bench.admin.put("/old/file", os.urandom(8 * MIB))
    leave_for_uploads(bench, 1)
    announce(bench, 6 * MIB)
    wait_until("a shortage", lambda: shortage(bench))
    bench.admin.must("DELETE", "/repositories/old")
    wait_until("room", lambda: upload(bench, "/files/large", 6 * MIB) == 201, 30, 0.5)


@pytest.mark.parametrize("keys", [{}, {"keep_deleted": "7d"}], ids=("default", "keep_deleted"))
def test_overwritten_content_gives_way_before_a_write_fails(on_volume, keys):
    bench = on_volume
    bench.repository("file", "nightly", **keys)
    deletions = [overwrite(bench, f"/nightly/{number}", os.urandom(6 * MIB)) for number in range(3)]
    fetch(bench, "/file", 6 * MIB)

    def after_leaving(mebibytes, what, has_happened):
        leave(bench.volume, 8 + mebibytes)
        wait_until(what, has_happened)
        let_the_leader_answer()
        return cached_bytes(bench, "mirror"), [state(bench, deletion) for deletion in deletions]

    assert after_leaving(20, "nothing", lambda: True) == (6 * MIB, ["kept"] * 3)
    assert after_leaving(14, "an eviction", lambda: not cached_bytes(bench, "mirror")) == (0, ["kept"] * 3)
    assert after_leaving(9, "a purge", lambda: state(bench, deletions[0]) == "expired") == (
        0, ["expired", "kept", "kept"])
    assert not shortage(bench)


def test_nothing_more_gives_way_while_the_garbage_waits(make_bench, small_disk):
    volume = small_disk(128)
    bench = with_repositories(make_bench({"storage": {"type": "fs", "path": f"{volume}/blobs"}}))
    bench.volume = volume
    for number in range(8):
        fetch(bench, f"/{number}", 2 * MIB)
    bench.admin.put("/files/unrelated", os.urandom(2 * MIB))
    leave_for_uploads(bench, 1)
    announce(bench, 2 * MIB)
    wait_until("an eviction", lambda: (shortage(bench) or {}).get("freeing"))
    unrelated = delete(bench, "/files/unrelated")
    announce(bench, 2 * MIB)
    let_the_leader_answer()
    assert (cached_bytes(bench, "mirror"), state(bench, unrelated)) == (12 * MIB, "kept")
    assert "waiting for garbage collection" in storage_status(bench)


def test_the_nodes_own_cache_gives_way_first(make_bench, small_disk):
    volume = small_disk(128)
    with closing(FailingBucket()) as bucket:
        bench = with_repositories(make_bench(QUICK_GARBAGE | {
            "storage": {"type": "fs", "path": f"{volume}/blobs"}, "cache": {"path": f"{volume}/cache"}}))
        bench.volume = volume
        fetch(bench, "/file", 12 * MIB)
        put_storage(bench.admin, "bucket", bucket.storage())
        bench.admin.must("PUT", "/repositories/far", {"repo": {"type": "file", "storage": "bucket"}})
        for number in range(5):
            bench.admin.put(f"/far/{number}", os.urandom(4 * MIB))
            bench.admin.get(f"/far/{number}")
        leave_for_uploads(bench, 10)
        announce(bench, 20 * MIB)
        wait_until("room", lambda: upload(bench, "/files/large", 20 * MIB) == 201, 30, 0.5)
        assert cached_bytes(bench, "mirror") == 12 * MIB


# --- the operator ---

def test_a_file_that_a_proxy_cannot_store_costs_no_only_copy(on_volume):
    bench = on_volume
    for path in "/files/deleted", "/files/replaced", "/files/replaced":
        bench.admin.put(path, os.urandom(8 * MIB))
    leave_for_uploads(bench, 9)
    bench.up.files["large"] = os.urandom(14 * MIB)
    bench.admin.repo("GET", "/mirror/large")
    wait_until("a shortage", lambda: shortage(bench))
    delete(bench, "/files/deleted")
    bench.admin.repo("GET", "/mirror/large")
    let_the_leader_answer()
    assert len(Deletions(bench.admin, "files").kept()) == 2


def test_a_huge_upload_to_a_roomy_volume_costs_other_repositories_nothing(on_volume):
    bench = on_volume
    bench.repository("file", "other")
    bench.admin.put("/other/deleted", os.urandom(20 * MIB))
    leave_for_uploads(bench, 40)
    announce(bench, 45 * MIB)
    wait_until("a shortage", lambda: shortage(bench))
    deletion = delete(bench, "/other/deleted")
    announce(bench, 45 * MIB)
    let_the_leader_answer()
    assert state(bench, deletion) == "kept"


def test_a_deletion_after_a_rejected_upload_gives_way_at_the_retry(on_volume):
    bench = on_volume
    bench.repository("file", "promised", keep_deleted="7d")
    for path in "/files/obsolete", "/promised/file":
        bench.admin.put(path, os.urandom(8 * MIB))
    leave_for_uploads(bench, 1)
    announce(bench, 6 * MIB)
    wait_until("a shortage", lambda: shortage(bench))
    bench.node.stop()
    bench.node.start()
    bench.sign_in()
    for_room, promised = delete(bench, "/files/obsolete"), delete(bench, "/promised/file")
    let_the_leader_answer()
    assert state(bench, for_room) == "kept"
    wait_until("room", lambda: upload(bench, "/files/large", 6 * MIB) == 201, 30, 0.5)
    assert [state(bench, for_room), state(bench, promised)] == ["expired", "kept"]


@pytest.mark.parametrize("whole", [False, True], ids=("file", "repository"))
def test_status_names_the_command_for_an_earlier_deletion(on_volume, whole):
    bench = on_volume
    bench.repository("file", "old")
    bench.admin.put("/old/file", os.urandom(8 * MIB))
    if whole:
        bench.admin.must("DELETE", "/repositories/old")
    else:
        delete(bench, "/old/file")
    leave(bench.volume, 6)
    wait_until("a shortage", lambda: shortage(bench))
    command = re.search(r"'default' is full\. To give up .*?, run `pantera (.*?)`", storage_status(bench))[1]
    assert upload(bench, "/files/new", MIB) == 507
    bench.cli(*command.split())
    wait_until("room", lambda: upload(bench, "/files/new", MIB) == 201)


def test_a_proxy_keeps_its_files_while_its_upstream_is_down(on_volume):
    bench = on_volume
    files = {f"/{number}": fetch(bench, f"/{number}", MIB) for number in range(8)}
    bench.up.close()
    leave(bench.volume, 6)
    wait_until("a shortage", lambda: shortage(bench))
    let_the_leader_answer()
    assert {path: bench.admin.get(f"/mirror{path}").body for path in files} == files


def test_a_proxy_keeps_the_files_that_its_upstream_has_replaced(on_volume):
    bench = on_volume
    for number in range(4):
        fetch(bench, f"/{number}", MIB)
    for number in range(3):
        bench.up.files[str(number)] = os.urandom(MIB)
    leave(bench.volume, 2)
    wait_until("an eviction", lambda: cached_bytes(bench, "mirror") < 4 * MIB)
    let_the_leader_answer()
    assert cached_bytes(bench, "mirror") == 3 * MIB


# --- all formats ---

def stored_contents(volume):
    contents = set()
    for path in pathlib.Path(volume).glob("blobs/**/blobs/??/*"):
        with suppress(FileNotFoundError):  # The collector is at work.
            contents.add(path.read_bytes())
    return contents


def test_the_proxies_of_all_formats_give_up_only_what_they_can_fetch_again(make_bench, on_volume, tmp_path):
    bench, source, files = on_volume, make_bench(), {}
    source.admin.folder = tmp_path
    for kind, role in itertools.product(FORMATS, ["stays", "vanishes"]):
        repo, package = f"{kind.name}-{role}", kind.packages[0]
        source.repository(kind.name, repo)
        assert kind.publish(source.admin, repo, package, "1.0.0", repo).status < 300
        remote = {"url": f"http://{source.host}{kind.upstream(repo)}", "username": USER, "password": PASSWORD}
        bench.repository(f"{kind.name}-proxy", repo, remotes=[remote])
        kind.versions(bench.admin, repo, kind.proxied(repo, package))
        response = kind.download(bench.admin, repo, kind.proxied(repo, package), "1.0.0")
        assert response.status == 200, repo
        files[repo] = response.body

    def cached():
        contents = stored_contents(bench.volume)
        return {repo for repo, data in files.items() if data in contents}

    wait_until("all files are cached", lambda: cached() == set(files))
    vanished = {repo for repo in files if repo.endswith("-vanishes")}
    for repo in vanished:
        source.admin.must("DELETE", f"/repositories/{repo}")
    leave(bench.volume, 6)
    wait_until("evictions", lambda: cached() <= vanished)
    assert cached() == vanished
