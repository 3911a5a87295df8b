# SPDX-License-Identifier: Apache-2.0
"""Without a digest, a proxy keeps no compressed answer that lacks its end, and no doubtful plain file."""

import bz2
import contextlib
import gzip
import http.client
import io
import lzma
import random
import zipfile

import pytest

from drivers import FORMATS
from failing_bucket import FailingBucket
from large_files import Download, LargeFile
from pantera import wait_until
from places import Place
from slow_bucket import SlowBucket
from upstream import Upstream

pytestmark = pytest.mark.long

KINDS = {kind.name: kind for kind in FORMATS}
NOISE = random.Random(1).randbytes(700_000)


def zstd(data):
    """One frame of raw blocks (RFC 8878)."""
    blocks = [data[at:at + 60000] for at in range(0, len(data), 60000)]
    body = b"".join((len(block) << 3).to_bytes(3, "little") + block for block in blocks)
    return b"\x28\xb5\x2f\xfd\0\x38" + body + b"\1\0\0"


PACKERS = {"gz": gzip.compress, "bz2": lambda data: bz2.compress(data, 1), "zst": zstd,
           "xz": lambda data: lzma.compress(data, preset=0)}


@pytest.fixture(name="up")
def _up():
    with contextlib.closing(Upstream()) as made:
        yield made


@pytest.fixture(name="store")
def _store():
    with contextlib.closing(FailingBucket()) as made:
        yield made


@pytest.mark.parametrize("size", [2000, len(NOISE)])
@pytest.mark.parametrize("ending", PACKERS)
def test_a_cut_tarball_does_not_outlast_the_outage(bench, ending, size):
    proxy, path, data = bench.proxy("maven"), f"g/a/1/a-1.tar.{ending}", PACKERS[ending](NOISE[:size])
    for cut in (len(data) // 2, len(data) - 2):
        bench.up.files[path] = data[:cut]
        with contextlib.suppress(http.client.IncompleteRead, ConnectionError):  # if the answer has begun
            bench.admin.get(f"/{proxy}/{path}", 502)
    bench.up.files[path] = data
    assert bench.admin.get(f"/{proxy}/{path}").body == data


@pytest.mark.parametrize("ending", PACKERS)
def test_an_odd_but_whole_stream_is_served(bench, ending):
    proxy, pack = bench.proxy("maven"), PACKERS[ending]
    data = pack(NOISE[:2000])
    tails = [b"\n", b"\0", b"\r\n\r\n", b"signature", bytes(512), NOISE[:70000], data]
    for n, body in enumerate([data + tail for tail in tails] + [pack(b""), pack(data)]):
        path = f"g/a/{n}/a-{n}.tar.{ending}"
        bench.up.files[path] = body
        assert bench.admin.get(f"/{proxy}/{path}").body == body


def test_a_node_that_takes_over_keeps_only_a_whole_file(cluster, tmp_path, up):
    proxy = Place(cluster.nodes, tmp_path).proxy_of(KINDS["maven"], [{"url": up.url}])
    admin, jar = cluster.node(1).admin(), io.BytesIO()
    with zipfile.ZipFile(jar, "w") as archive:
        archive.writestr("a", NOISE)
    files = {"g/a/1/a-1.tar.gz": gzip.compress(NOISE), "g/a/1/a-1.jar": jar.getvalue()}

    def begin(path, data):
        up.faults[path] = LargeFile(data, 400_000)
        return [Download(admin.at(node), f"/{proxy}/{path}").read(1000) for node in cluster.nodes[:2]]

    for path, data in files.items():
        downloads = begin(path, data[:600_000])
        up.faults[path].allow()
        for download in downloads:
            with pytest.raises(http.client.IncompleteRead):
                download.finish()

    running = {path: begin(path, data) for path, data in files.items()}
    cluster.node(1).kill()
    for path, (direct, relayed) in running.items():
        direct.connection.close()
        up.faults[path].allow()
        assert relayed.finish() == files[path]


def test_a_stream_beyond_the_limits_is_served(bench):
    path, data = "g/a/1/a-1.tar.gz", (gzip.compress(bytes(1 << 20)) * 100)[:-9]
    bench.up.files[path] = data
    assert bench.admin.get(f"/{bench.proxy('maven')}/{path}").body == data


@pytest.mark.parametrize("has_bucket", [False, True])
def test_a_cut_index_replaces_no_whole_one(make_node, tmp_path, up, store, has_bucket):
    node = make_node({"storage": store.storage()} if has_bucket else {})
    proxy, admin = Place([node], tmp_path).proxy_of(KINDS["conda"], [{"url": up.url}]), node.admin()
    path = "noarch/repodata.json.zst"
    old, new = (zstd(b'{"packages": {}, "repodata_version": %d}' % n) for n in (1, 2))
    for sent, served in ((old, old), (new[:-20], old), (new, new)):
        up.files[path] = sent
        assert admin.get(f"/{proxy}/{path}").body == served


def test_a_file_proxy_serves_a_doubtful_file_but_does_not_keep_it(make_node, tmp_path, up):
    node, whole = make_node({}), gzip.compress(NOISE)
    proxy, admin = Place([node], tmp_path).proxy_of(KINDS["file"], [{"url": up.url}]), node.admin()
    files = {"a.csv.gz": b"name,version\n", "a.pom": b"", "a.tgz": whole[:999], "b.tgz": whole[:-9]}
    for path, data in files.items():
        up.files[path], up.headers[path] = data, {"Content-Type": "text/plain"}
        for _ in range(2):
            assert admin.get(f"/{proxy}/{path}").body == data
        up.files[path] = whole
    node.kill()
    admin = node.start().admin()
    for path in files:
        assert admin.get(f"/{proxy}/{path}").body == whole


def test_a_copy_that_is_damaged_in_the_bucket_is_fetched_again(make_node, tmp_path, up):
    with contextlib.closing(SlowBucket()) as bucket:
        node, data = make_node({"storage": bucket.storage()}, env={"PANTERA_CACHE_BYTES": "0"}), NOISE[:500]
        proxy, admin = Place([node], tmp_path).proxy_of(KINDS["file"], [{"url": up.url}]), node.admin()
        up.files["a"] = data
        admin.get(f"/{proxy}/a")
        keys = wait_until("the object", lambda: [k for k, v in bucket.objects.copy().items() if v == data])
        bucket.objects[keys[0]] = bytes(len(data))

        def is_fetched_again():
            answer = admin.repo("GET", f"/{proxy}/a")
            assert answer.body == data or answer.status == 503  # if it has waited for the first fetch
            return answer.status == 200 and len(up.log) > 1

        wait_until("a second fetch", is_fetched_again)
        assert admin.get(f"/{proxy}/a").body == data
