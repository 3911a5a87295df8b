# SPDX-License-Identifier: Apache-2.0
"""A proxy sends a file before its copy is durable. The row waits for the copy; readers wait for the row."""
import gzip
import os

import pytest

from disks import slow_disk
from pantera import figure_of, wait_until
from proxies import offer, put_proxy
from replicas import select
from upstream import Upstream

FOREVER_MS = 600_000


@pytest.fixture(name="up")
def _up():
    upstream = Upstream()
    upstream.files.update(first=b"first", small=os.urandom(5000), large=os.urandom(600_000))
    yield upstream
    upstream.close()


def mirror_on(node, up):
    admin = node.admin()
    put_proxy(admin, "mirror", up.url)
    admin.get("/mirror/first")  # now the node has keys for objects
    wait_until("the first row", lambda: rows_of(node) == {"first"})
    return admin


def rows_of(node):
    return {path for path, in select(node, "SELECT path FROM artifact")}


def test_clients_do_not_wait_for_the_disk(make_node, up):
    node = make_node()
    admin = mirror_on(node, up)
    with slow_disk(node, FOREVER_MS):
        for name in ("small", "large"):
            assert admin.get(f"/mirror/{name}").body == up.files[name]
    for name in ("small", "large"):
        assert admin.get(f"/mirror/{name}").body == up.files[name] and up.count(name) == 1


@pytest.mark.parametrize("point", ["blob.fsync", "blob.fsync_folder"])
def test_a_copy_that_is_not_durable_gets_no_row(make_node, up, point):
    node = make_node(env={"PANTERA_FAULTS": f"{point}=EIO:1+"})
    admin = node.admin()
    put_proxy(admin, "mirror", up.url)
    for name in ("small", "large"):
        assert admin.get(f"/mirror/{name}").body == up.files[name]
    wait_until("both syncs have failed", lambda: figure_of(admin, "pantera_store_errors_total") == 2)
    node.stop()
    assert not rows_of(node)


@pytest.mark.long
def test_a_download_outlasts_a_sync_that_fails_before_its_validation_ends(make_node, up):
    node = make_node(env={"PANTERA_FAULTS": "blob.fsync=EIO:1+"})
    admin = node.admin()
    put_proxy(admin, "mirror", up.url)
    up.files["slow.gz"] = gzip.compress(os.urandom(600_000) + bytes(30_000_000))
    assert admin.get("/mirror/slow.gz").body == up.files["slow.gz"]
    node.stop()
    assert not rows_of(node)


def test_the_api_and_the_shutdown_wait_for_the_row(make_node, up):
    node = make_node()
    admin = mirror_on(node, up)
    with slow_disk(node, 30):
        admin.get("/mirror/small")
        admin.must("GET", "/repositories/mirror")
        assert "small" in rows_of(node)
        admin.get("/mirror/large")
        node.stop()
    assert "large" in rows_of(node)


def test_a_request_that_waits_for_the_row_asks_the_index_for_the_age(make_node, up):
    """A request for a range is answered from the stored copy, which has no date here."""
    admin = make_node().admin()
    put_proxy(admin, "py", up.url + "/simple", type="pypi-proxy")
    admin.must("PUT", "/cooldown/config", {"enabled": True, "unknown": "allow"})
    offer(up, "lib", {"1": None})
    r = admin.repo("GET", "/py/lib/1/lib-1-py3-none-any.whl", headers={"Range": "bytes=0-2"})
    assert (r.status, r.body) == (206, b"lib")
