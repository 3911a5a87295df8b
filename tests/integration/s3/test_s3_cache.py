# SPDX-License-Identifier: Apache-2.0
"""The node's cache of a bucket holds copies: a bad one is replaced, and all give way on a full disk."""
import os
import pathlib
import shutil
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from drivers import FORMATS
from failing_bucket import FailingBucket
from pantera import figure_of, wait_until
from places import Place

DAMAGED = "pantera_store_damaged_copies_total"


@pytest.fixture
def store():
    with closing(FailingBucket()) as made:
        yield made


def copies(node):
    return list(pathlib.Path(node.config["home"], "cache").glob("blobs_*"))


def flip(data):
    return data[:-1] + bytes([data[-1] ^ 1]) if data else b"x"


def spoil(node, change=flip, keep_time=False):
    assert copies(node)
    for path in copies(node):
        before = path.stat()
        path.write_bytes(change(path.read_bytes()))
        os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns + (0 if keep_time else 10 ** 9)))


def cache(admin, path, data):
    count = len(copies(admin.node))
    admin.put(path, data)
    admin.get(path)
    wait_until("the copy", lambda: len(copies(admin.node)) > count)


def test_no_format_notices_a_damaged_cache(make_node, store, tmp_path):
    node = make_node({"storage": store.storage()})
    place = Place([node], tmp_path)
    admin, repos, files = place.admin, {kind: place.repository(kind) for kind in FORMATS}, {}

    def publish(kind, *versions):
        assert kind.publish(admin, repos[kind], kind.packages[0], versions[-1]).status < 300, kind
        wait_until(str(kind), lambda: kind.versions(admin, repos[kind], kind.packages[0]) == set(versions))
        got = kind.download(admin, repos[kind], kind.packages[0], "1.0.0")
        assert (got.status, got.body) == (200, files.setdefault(kind, got.body)), kind

    for kind in FORMATS:
        publish(kind, "1.0.0")
    node.kill()
    spoil(node)
    admin = place.client(token=node.start().admin().authorization[7:])
    for kind in FORMATS:
        publish(kind, "1.0.0", "1.1.0")
    assert figure_of(node.client(), DAMAGED) >= len(set(files.values()))
    assert figure_of(node.client(), "pantera_store_missing_objects_total") == 0


def test_a_deleted_cache_fills_again(make_node, store):
    node = make_node({"storage": store.storage()})
    admin = node.admin()
    cache(admin, "/files/a", b"content")
    shutil.rmtree(copies(node)[0].parent)
    wait_until("a new copy", lambda: admin.get("/files/a").body == b"content" and copies(node))


def test_an_index_is_not_rebuilt_because_a_trusted_copy_rots(make_node, store, tmp_path):
    node = make_node({"storage": store.storage()})
    place, npm = Place([node], tmp_path), next(kind for kind in FORMATS if kind.name == "npm")
    repo = place.repository(npm)
    npm.publish(place.admin, repo, "lib", "1.0.0")
    assert npm.versions(place.admin, repo, "lib") == {"1.0.0"}
    spoil(node, lambda data: bytes(len(data)), keep_time=True)
    assert npm.publish(place.admin, repo, "lib", "1.1.0").status < 300
    assert npm.versions(place.admin, repo, "lib") == {"1.0.0", "1.1.0"}
    assert figure_of(node.client(), "pantera_store_missing_objects_total") == 0


def test_a_copy_that_changes_under_an_open_descriptor_is_replaced(make_node, store):
    admin, data = make_node({"storage": store.storage()}).admin(), os.urandom(50000)
    cache(admin, "/files/a", data)
    for count, change in enumerate([flip, lambda _: b"", lambda old: old + b"x"], 1):
        admin.get("/files/a")
        spoil(admin.node, change)
        assert admin.repo("GET", "/files/a", headers={"Range": "bytes=-5"}).body == data[-5:]
        assert admin.repo("GET", "/files/a").body == data
        assert figure_of(admin, DAMAGED) == count
    assert b"and reading it from storage again" in admin.node.log()


def test_after_a_restart_only_good_copies_stand_in_for_the_store(make_node, store):
    node = make_node({"storage": {**store.storage(), "http": {"retry-timeout": 3000}}})
    data = os.urandom(9 << 20)
    cache(node.admin(), "/files/bad", b"bad")
    spoil(node)
    cache(node.admin(), "/files/good", data)
    node.kill()
    with store.outage(), ThreadPoolExecutor(4) as pool:
        admin = node.start().admin()
        assert admin.repo("HEAD", "/files/bad").status == 503
        assert all(pool.map(lambda _: admin.at(node).repo("GET", "/files/good").body == data, range(4)))
    assert figure_of(admin, DAMAGED) == 1


@pytest.mark.parametrize("restarts", [False, True])
def test_a_low_disk_frees_the_cache_without_a_request(make_node, store, small_disk, restarts):
    volume = small_disk(300)
    node = make_node({"home": f"{volume}/data", "storage": store.storage()})
    admin = node.admin()
    for n in range(4):
        cache(admin, f"/files/{n}", bytes([n]) * (7 << 20))
        admin.get(f"/files/{n}")  # its descriptor stays open
    if restarts:
        node.kill()
    with open(f"{volume}/filler", "wb") as filler:
        room = os.statvfs(volume)
        os.posix_fallocate(filler.fileno(), 0, room.f_bavail * room.f_frsize - (60 << 20))
    if restarts:
        admin = node.start().admin()
    wait_until("an empty cache", lambda: not copies(node))
    wait_until("uploads", lambda: admin.repo("PUT", "/files/new", b"new").status == 201)
