# SPDX-License-Identifier: Apache-2.0
"""Large downloads from a bucket that answers ranges badly, and what they leave in the node's cache."""
import http.client
import os
import pathlib
from contextlib import closing

import pytest

from backups import wait_job
from large_files import MIB, Download
from pantera import figure_of, wait_until
from slow_bucket import BucketHandler, SlowBucket

pytestmark = pytest.mark.long


class RangeHandler(BucketHandler):
    """The server's `fault(request, data, first, last)` can answer a GET of a file; it then returns True."""

    def do_GET(self):
        key, _ = self.target()
        data = self.server.objects.get(key)
        if self.server.fault and data and key.startswith("blobs/"):
            wanted = self.headers.get("Range", f"0-{len(data) - 1}").removeprefix("bytes=")
            if self.server.fault(self, data, *map(int, wanted.split("-"))):
                return
        super().do_GET()


@pytest.fixture
def store():
    with closing(SlowBucket()) as made:
        made.RequestHandlerClass, made.fault = RangeHandler, None
        yield made


@pytest.fixture(scope="module")
def content():
    return os.urandom(40 * MIB)


@pytest.fixture
def admin(make_node, store, content):
    client = make_node({"storage": {**store.storage(), "http": {"retry-timeout": 5000}}}).admin()
    client.put("/files/a", content)
    return client


def arrives(download, expected):
    """Keeps the bytes out of pytest's explanation of a failure."""
    return download.finish() == expected


def cache_files(node, pattern):
    return list(pathlib.Path(node.config["home"], "cache").glob(pattern))


def test_another_range_of_the_same_length_is_not_passed_on(admin, store, content):
    def repeat_the_first_range(request, data, first, last):
        size = last - first + 1
        request.answer(206, data[:size], {"Content-Range": f"bytes 0-{size - 1}/{len(data)}"})
        return True

    store.fault = repeat_the_first_range
    with pytest.raises((http.client.IncompleteRead, ConnectionError)):
        Download(admin, "/files/a").finish()
    store.fault = None
    assert arrives(Download(admin, "/files/a"), content)


@pytest.mark.parametrize("size", [30 * MIB, 41 * MIB])
def test_an_object_of_another_size_is_refused_before_its_first_byte(admin, store, content, size):
    key = next(key for key, data in store.objects.copy().items() if data == content)
    store.objects[key] = bytes(size)
    assert admin.repo("GET", "/files/a").status == 500


def test_a_wrong_length_from_a_gateway_is_no_damage(admin, store, content):
    def cut_short(request, _data, _first, _last):
        request.answer(200, b"short")
        return True

    store.fault = cut_short
    job = admin.must("POST", "/check", {"repair": True}, status=(202,))
    row = wait_job([admin.node], job["id"], admin.authorization)
    key = next(key for key, data in store.objects.copy().items() if data == content)
    assert row["state"] == "failed" and key in row["message"]
    assert not {"damaged", "missing", "lost"} & set(row["progress"])
    store.fault = None
    assert arrives(Download(admin, "/files/a"), content)


def test_a_bucket_without_ranges_serves_whole_files(admin, store, content):
    def ignore_range(request, data, _first, _last):
        request.answer(200, data)
        return True

    store.fault = ignore_range
    assert admin.repo("GET", "/files/a", headers={"Range": f"bytes={MIB}-"}).status == 500
    assert arrives(Download(admin, "/files/a"), content)


@pytest.mark.parametrize("status", [200, 400])
def test_a_range_that_failed_ahead_of_the_client_is_read_again(admin, store, content, status):
    def fail_once(request, data, first, _last):
        if first != 24 * MIB:
            return False
        store.fault = None
        request.answer(status, data if status == 200 else b"")
        return True

    store.fault = fail_once
    assert arrives(Download(admin, "/files/a"), content)
    assert store.fault is None


def test_a_connection_may_break_after_the_last_byte(admin, store, content):
    def omit_the_last_chunk(request, data, first, last):
        if first > last:
            request.answer(200, data)
            return True
        request.wfile.write(b"HTTP/1.1 206 Partial Content\r\nTransfer-Encoding: chunked\r\n\r\n")
        request.wfile.write(b"%x\r\n%s\r\n" % (last - first + 1, data[first:last + 1]))
        request.close_connection = True
        return True

    store.fault = omit_the_last_chunk
    assert arrives(Download(admin, "/files/a"), content)


@pytest.mark.parametrize("size", [1000, 33 * MIB])
def test_the_cache_does_not_keep_wrong_bytes_of_the_bucket(admin, store, content, size):
    good = content[:size]
    admin.put("/files/b", good)
    key = next(key for key, data in store.objects.copy().items() if data == good)
    store.objects[key] = bytes(size)
    if size == 1000:
        assert b"pantera check --repair" in admin.get("/files/b", 500).body
    else:
        with pytest.raises((http.client.IncompleteRead, ConnectionError)):
            Download(admin, "/files/b").finish()
    store.objects[key] = good
    assert arrives(Download(admin, "/files/b"), good)
    wait_until("the count", lambda: figure_of(admin, "pantera_store_damaged_copies_total") == 1)


@pytest.mark.parametrize("cache", ["1MiB", "1GiB"])
def test_no_reader_gets_wrong_bytes_whoever_fills_the_cache(make_node, store, content, cache):
    admin = make_node({"storage": store.storage(), "cache": {"bytes": cache}}).admin()
    good = content[:24 * MIB]
    admin.put("/files/b", good)
    key = next(key for key, data in store.objects.copy().items() if data == good)
    store.objects[key] = bytes(len(good))
    for download in [Download(admin, "/files/b") for _ in range(3)]:
        with pytest.raises((http.client.IncompleteRead, ConnectionError)):
            download.finish()
    store.objects[key] = good
    downloads = [Download(admin, "/files/b") for _ in range(3)]
    assert all(arrives(download, good) for download in downloads)


def test_a_download_of_wrong_bytes_breaks_off(admin, store, content):
    good = content[:3 * MIB]
    admin.put("/files/b", good)
    key = next(key for key, data in store.objects.copy().items() if data == good)
    store.objects[key] = bytes(len(good))
    for _ in range(2):
        with pytest.raises((http.client.IncompleteRead, ConnectionError)):
            Download(admin, "/files/b").finish()
    store.objects[key] = good
    assert arrives(Download(admin, "/files/b"), good)


def test_downloads_at_the_same_time_leave_the_reserve_of_the_volume(make_node, store, content, small_disk):
    volume = small_disk(260)
    node = make_node({"home": f"{volume}/data", "storage": store.storage()})
    admin, names = node.admin(), [b"%d" % n for n in range(7)]
    for name in names:
        admin.put(f"/files/{name.decode()}", content + name)
    downloads = [Download(admin, f"/files/{name.decode()}") for name in names]
    for size in (1, 28 * MIB):
        for download in downloads:
            download.read(size)
    room = os.statvfs(volume)
    assert room.f_bavail * room.f_frsize > 64 * MIB
    admin.put("/files/new", b"new")
    for name in names:
        assert arrives(downloads.pop(0), content + name)
    wait_until("a copy", lambda: cache_files(node, "blobs_*") and not cache_files(node, "tmp-*"))
