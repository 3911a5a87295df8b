# SPDX-License-Identifier: Apache-2.0
"""A client waits only for what a promise needs. These cases count requests to the upstream and the bucket.
They measure no time: the bucket holds back its responses, and the client must get its answer anyway."""
import collections
import concurrent.futures
import contextlib
import glob
import gzip
import hashlib
import json
import os
import threading
import time

import pytest

from conditions import CONDITIONS, KINDS, Condition, Trait
from drivers import FORMATS
from pantera import figure_of, wait_until
from places import Rotating
from relays import WEB_PAGE, Answer, Relay
from replicas import select
from slow_bucket import SlowBucket
from upstream import Upstream

every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)
STORED_FIRST = [kind.name for kind in FORMATS if kind.examples.is_stored_first]
MAVEN, NPM, MIB = KINDS["maven"], KINDS["npm"], 1 << 20
JAR = "org/example/lib/1.0/lib-1.0.jar"


class PatientBucket(Trait):
    """The nodes never give up on the bucket, so an answer cannot come from their handling of outages."""

    def __init__(self):
        self.bucket = SlowBucket()

    def prepare(self, node):
        timeouts = {"stall-timeout": 300_000, "retry-timeout": 300_000}
        node.config["storage"] = self.bucket.storage() | {"http": timeouts}

    def prove(self, place):
        place.bucket = self.bucket

    def close(self):
        self.bucket.close()


@pytest.fixture(name="origin", scope="module")
def _origin(tmp_path_factory):
    with CONDITIONS["one node"].place(tmp_path_factory.mktemp("origin")) as running:
        yield running


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    with Condition((PatientBucket,)).place(tmp_path_factory.mktemp("site")) as running:
        yield running


@pytest.fixture(name="lone", scope="module")
def _lone(tmp_path_factory):
    with Condition((PatientBucket,), node_count=1).place(tmp_path_factory.mktemp("lone")) as running:
        yield running


class RevalidatingRelay(Relay):
    """Its files never change."""

    def ask(self, request):
        answer = Answer(304, {}, b"") if "If-None-Match" in request.headers else super().ask(request)
        answer.headers["ETag"] = '"same"'
        return answer


class Mirror:
    """A group with a proxy of a hosted repository on another server."""

    def __init__(self, site, relay, kind, **proxy_keys):
        self.site, self.relay, self.kind = site, relay, kind
        self.hosted = relay.place.repository(kind)
        answer = kind.publish(relay.place.admin, self.hosted, kind.packages[0], "1.0.0", self.hosted)
        assert answer.status < 300, answer
        self.proxy = site.repository(kind, "-proxy", remotes=[relay.remote(kind, self.hosted)], **proxy_keys)
        self.group = site.repository(kind, "-group", members=[site.repository(kind), self.proxy])
        self.package = kind.proxied(self.hosted, kind.packages[0])

    def update(self, node_index):
        """Returns the paths that the upstream was asked for."""
        self.relay.log.clear()
        if self.kind.has_index:
            assert "1.0.0" in self.kind.versions(client_of(self.site, node_index), self.group, self.package)
        return [path for _, path, _ in self.relay.log]

    def build(self, node_index):
        """The same, followed by a download."""
        self.update(node_index)
        client = client_of(self.site, node_index)
        assert self.kind.download(client, self.group, self.package, "1.0.0").status == 200
        return [path for _, path, _ in self.relay.log]


@pytest.fixture(name="relay")
def _relay(origin):
    with contextlib.closing(RevalidatingRelay(origin)) as relay:
        yield relay


@pytest.fixture(name="upstream")
def _upstream():
    with contextlib.closing(Upstream()) as upstream:
        yield upstream


def client_of(site, node_index):
    return Rotating([site.nodes[node_index]], site.folder, (), token=site.api_token)


def keys_of(calls, method):
    """A GET with a range only checks that an older object with the same bytes still exists."""
    return [key for used, key, has_range in calls if used == method and not has_range]


def flights_end(site):
    wait_until("the fetches have ended",
               lambda: not any(figure_of(client, "pantera_proxy_flights") for client in site.admin.clients))


def caches_fill(site, proxy):
    """Waits until each node's cache folder has all files of the proxy."""
    flights_end(site)
    keys = select(site.nodes[0], "SELECT key FROM artifact JOIN blob b ON b.id = blob_id WHERE b.size > 0 "
                                 "AND repo_id = (SELECT id FROM repository WHERE name = ?)", proxy)
    assert keys
    patterns = [f"{node.data}/**/{key.replace('/', '_')}.*" for node in site.nodes for key, in keys]
    wait_until("the nodes have loaded the files", lambda: all(glob.glob(p, recursive=True) for p in patterns))


def read_back(calls):
    return set(keys_of(calls, "PUT")) & set(keys_of(calls, "GET"))


@every_format
def test_a_miss_waits_only_for_the_upstream(site, relay, kind):
    mirror = Mirror(site, relay, kind)
    flights_end(site)
    site.bucket.calls.clear()
    asked = mirror.update(1) if kind.examples.is_stored_first else []
    with site.bucket.held_back():
        asked += mirror.build(1)
        assert len(asked) == kind.examples.upstream_requests, asked
        assert mirror.build(1) == []
    flights_end(site)
    assert len(keys_of(site.bucket.calls, "PUT")) == sum(not path.endswith(".sha1") for path in asked)


@every_format
def test_what_one_node_has_fetched_needs_no_request_on_any_node(site, relay, kind):
    mirror = Mirror(site, relay, kind)
    mirror.build(1)
    caches_fill(site, mirror.proxy)
    with site.bucket.held_back():
        assert [mirror.build(node_index) for node_index in range(3)] == [[], [], []]


@every_format
def test_an_expired_index_waits_only_for_the_upstream(site, relay, kind):
    mirror = Mirror(site, relay, kind, cache={"metadata": {"ttl": "0s"}})
    missed = mirror.build(1)
    caches_fill(site, mirror.proxy)
    site.bucket.calls.clear()
    with site.bucket.held_back():
        asked = mirror.build(2)
    assert set(asked) <= set(missed) and (asked or not kind.has_index)
    assert not keys_of(site.bucket.calls, "PUT")


@every_format
def test_a_publish_reads_nothing_back(lone, kind):
    hosted = lone.repository(kind)
    lone.bucket.calls.clear()
    for version in ("1.0.0", "1.1.0"):
        assert kind.publish(lone.admin, hosted, kind.packages[0], version, hosted).status < 300
        assert version in kind.versions(lone.admin, hosted, kind.packages[0])
    # An upload that repeats earlier content verifies the earlier object.
    contents = [lone.bucket.objects[key] for key in keys_of(lone.bucket.calls, "PUT")]
    assert contents
    assert all(contents.count(lone.bucket.objects[key]) > 1 for key in read_back(lone.bucket.calls))


@pytest.mark.parametrize("name", STORED_FIRST)
def test_a_suite_is_stored_before_a_client_gets_it(site, relay, name):
    mirror = Mirror(site, relay, KINDS[name])
    flights_end(site)
    site.bucket.calls.clear()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        with site.bucket.held_back():
            update = pool.submit(mirror.update, 1)
            wait_until("the root is being stored", lambda: keys_of(site.bucket.calls, "PUT"))
            assert not concurrent.futures.wait([update], 1).done
        assert update.result()


def packument(version, padding=0):
    versions = {version: {"dist": {"tarball": f"lib/-/lib-{version}.tgz"}}}
    readme = os.urandom(padding // 2).hex()
    return json.dumps({"name": "lib", "versions": versions, "readme": readme}).encode()


@pytest.mark.parametrize("size", [8 * MIB, 17 * MIB + 1])
def test_an_index_of_several_parts_and_unknown_size_is_not_read_back(lone, upstream, size):
    body = packument("1.0.0", MIB).ljust(size)
    upstream.files["lib"], upstream.headers["lib"] = gzip.compress(body, 1), {"Content-Encoding": "gzip"}
    proxy = lone.repository(NPM, "-proxy", remotes=[{"url": upstream.url}])
    assert lone.admin.repo("GET", f"/{proxy}/lib/1.0.0").status == 200
    flights_end(lone)
    assert body in lone.bucket.objects.values()
    with lone.bucket.held_back():
        assert NPM.versions(lone.admin, proxy, "lib") == {"1.0.0"}


def test_an_unchanged_index_without_an_etag_waits_only_for_the_upstream(lone, upstream):
    upstream.every = lambda request: request.answer(200, packument("1.0.0"))
    proxy = lone.proxy_of(NPM, [{"url": upstream.url}])
    assert NPM.versions(lone.admin, proxy, "lib") == {"1.0.0"}
    flights_end(lone)
    with lone.bucket.held_back():
        assert NPM.versions(lone.admin, proxy, "lib") == {"1.0.0"}
    assert upstream.count() == 2


def test_a_purge_also_removes_what_is_still_being_stored(site, upstream):
    proxy = site.repository(NPM, "-proxy", remotes=[{"url": upstream.url}])
    upstream.files["lib"] = packument("1.0.0")
    with site.bucket.held_back():
        assert NPM.versions(client_of(site, 1), proxy, "lib") == {"1.0.0"}
        upstream.files["lib"] = packument("2.0.0")
        site.admin.clients[2].must("DELETE", f"/repositories/{proxy}/cache")
    for node_index in range(3):
        assert NPM.versions(client_of(site, node_index), proxy, "lib") == {"2.0.0"}


def test_a_block_holds_for_what_is_still_being_stored(site, relay):
    mirror = Mirror(site, relay, NPM)
    with site.bucket.held_back():
        mirror.build(1)
        block = NPM.blocked(mirror.package, "1.0.0") | {"reason": "test"}
        block_id = site.admin.clients[2].must("POST", "/blocks", block)["id"]
        answer = NPM.download(client_of(site, 1), mirror.group, mirror.package, "1.0.0")
    site.admin.must("DELETE", f"/blocks/{block_id}")
    assert answer.status == 403


def test_uploads_and_restarts_load_nothing_in_the_background(site, upstream):
    files = KINDS["file"]
    hosted, proxy = site.repository(files), site.repository(files, "-proxy", remotes=[{"url": upstream.url}])
    last = site.repository(files, "-proxy", remotes=[{"url": upstream.url}])
    absent = site.cluster.others(site.cluster.leader())[0]
    client = client_of(site, site.nodes.index(site.cluster.leader()))
    upstream.files |= {"missed": os.urandom(100), "large": os.urandom(MIB + 1), "last": os.urandom(100)}
    uploaded = os.urandom(100)
    absent.stop()
    assert client.repo("GET", f"/{proxy}/missed").status == 200
    wait_until("the file is stored", lambda: not figure_of(client.clients[0], "pantera_proxy_flights"))
    absent.start()
    assert client.repo("PUT", f"/{hosted}/uploaded", uploaded).status == 201
    assert client.repo("GET", f"/{proxy}/large").status == 200
    flights_end(site)
    assert client.repo("GET", f"/{last}/last").status == 200
    caches_fill(site, last)
    reads = collections.Counter(site.bucket.objects.get(key) for key in keys_of(site.bucket.calls, "GET"))
    assert [reads[body] for body in (uploaded, *upstream.files.values())] == [0, 1, 0, 2]


def test_a_full_cache_disk_fails_neither_indexes_nor_uploads(make_node, upstream):
    with contextlib.closing(SlowBucket()) as bucket:
        faults = {"PANTERA_FAULTS": "scratch.write=ENOSPC:1+,cache.write=ENOSPC:1+"}
        node = make_node({"storage": bucket.storage()}, env=faults)
        admin, body = node.admin(), os.urandom(MIB)
        upstream.files["lib"] = packument("1.0.0", 4 * MIB)
        settings = {"type": "npm-proxy", "storage": "default", "remotes": [{"url": upstream.url}]}
        admin.must("PUT", "/repositories/npm", {"repo": settings})
        assert list(admin.get("/npm/lib").json()["versions"]) == ["1.0.0"]
        admin.put_repo("files")
        admin.put("/files/one", body)
        assert admin.get("/files/one").body == body
        assert len(read_back(bucket.calls)) == 2
        node.stop()


def test_a_pom_that_another_node_is_storing_keeps_other_builds_out(site, upstream):
    pom = JAR.replace(".jar", ".pom")
    upstream.files[pom] = b"<project><artifactId>lib</artifactId></project>"
    upstream.faults |= dict.fromkeys((JAR, f"{JAR}.sha1"), lambda request: request.answer(500, b""))
    with contextlib.closing(Upstream()) as second, concurrent.futures.ThreadPoolExecutor() as pool:
        jar_with_checksum(second)
        proxies = [site.repository(MAVEN, "-proxy", remotes=[{"url": up.url}]) for up in (upstream, second)]
        group = site.repository(MAVEN, "-group", members=proxies)
        with site.bucket.held_back():
            assert client_of(site, 1).repo("GET", f"/{group}/{pom}").status == 200
            download = pool.submit(client_of(site, 2).repo, "GET", f"/{group}/{JAR}")
            concurrent.futures.wait([download], 2)
        assert download.result().status == 502


# --- Maven's checksums ---


def jar_with_checksum(upstream):
    upstream.files[JAR] = jar = b"PK\3\4" + os.urandom(100) + b"PK\5\6" + bytes(18)
    upstream.files[f"{JAR}.sha1"] = hashlib.sha1(jar).hexdigest().encode()
    return jar


def respond_in_order(upstream, first, second):
    """`first` waits for the request for `second`, which in turn waits for the whole response to `first`."""
    is_asked, is_answered = threading.Event(), threading.Event()

    def respond(request, path):
        body = upstream.files[path]
        request.answer(*((body, b"") if isinstance(body, int) else (200, body)))

    def respond_first(request):
        assert is_asked.wait(20), "the requests were sent one after the other"
        respond(request, first)
        is_answered.set()

    def respond_second(request):
        is_asked.set()
        assert is_answered.wait(20)
        time.sleep(0.05)  # so that the node usually sees them in this order too
        respond(request, second)

    upstream.faults |= {first: respond_first, second: respond_second}


either_order = pytest.mark.parametrize("order", [(JAR, f"{JAR}.sha1"), (f"{JAR}.sha1", JAR)],
                                       ids=["file first", "checksum first"])


@either_order
@pytest.mark.parametrize("proxy_count", [1, 2])
def test_a_checksum_comes_with_its_file_and_is_stored_only_for_rivals(lone, upstream, order, proxy_count):
    jar = jar_with_checksum(upstream)
    respond_in_order(upstream, *order)
    proxies = [lone.repository(MAVEN, "-proxy", remotes=[{"url": upstream.url}]) for _ in range(proxy_count)]
    group = lone.repository(MAVEN, "-group", members=proxies)
    with lone.bucket.held_back():
        assert lone.admin.repo("GET", f"/{group}/{JAR}").body == jar
        assert lone.admin.repo("GET", f"/{group}/{JAR}.sha1").body == upstream.files[f"{JAR}.sha1"]
    flights_end(lone)
    assert upstream.count() == 2
    assert (upstream.files[f"{JAR}.sha1"] in lone.bucket.objects.values()) == (proxy_count > 1)


@either_order
@pytest.mark.parametrize("checksum, is_page, status",
                         [(b"0" * 40, False, 502), (500, False, 502), (404, False, 200), (404, True, 502)])
def test_the_order_of_the_responses_changes_no_verdict(lone, upstream, order, checksum, is_page, status):
    jar_with_checksum(upstream)
    upstream.files[f"{JAR}.sha1"] = checksum
    if is_page:
        upstream.files[JAR] = WEB_PAGE * 100
    respond_in_order(upstream, *order)
    proxy = lone.repository(MAVEN, "-proxy", remotes=[{"url": upstream.url}])
    assert lone.admin.repo("GET", f"/{proxy}/{JAR}").status == status


@either_order
@pytest.mark.parametrize("has_same_bytes", [True, False])
def test_the_checksum_of_a_failed_file_keeps_other_bytes_out(lone, upstream, order, has_same_bytes):
    jar_with_checksum(upstream)
    with contextlib.closing(Upstream()) as second:
        second.files = dict(upstream.files)
        if not has_same_bytes:
            jar_with_checksum(second)
        upstream.files[JAR] = 500
        respond_in_order(upstream, *order)
        proxies = [lone.repository(MAVEN, "-proxy", remotes=[{"url": up.url}]) for up in (upstream, second)]
        group = lone.repository(MAVEN, "-group", members=proxies)
        assert lone.admin.repo("GET", f"/{group}/{JAR}").status == (200 if has_same_bytes else 502)


@either_order
def test_a_missing_file_with_a_checksum_is_soon_requested_again(lone, upstream, order):
    jar = jar_with_checksum(upstream)
    upstream.files[JAR] = 404
    respond_in_order(upstream, *order)
    proxy = lone.repository(MAVEN, "-proxy", remotes=[{"url": upstream.url}])
    assert lone.admin.repo("GET", f"/{proxy}/{JAR}").status == 404
    upstream.files[JAR] = jar
    wait_until("the jar is served", lambda: lone.admin.repo("GET", f"/{proxy}/{JAR}").body == jar, 60)


def test_an_evicted_jar_keeps_its_date(make_node, upstream):
    admin = make_node(env={"PANTERA_GC_INTERVAL": "500ms"}).admin()
    settings = {"type": "maven-proxy", "storage": "default", "remotes": [{"url": upstream.url}],
                "cooldown": {"duration": "7d"}, "quota": MIB}
    admin.must("PUT", "/repositories/small", {"repo": settings})
    jars = {JAR.replace("lib", name): os.urandom(MIB // 2) for name in ("one", "two", "three")}
    for days in (30, 0):
        for path, jar in jars.items():
            upstream.add(path, jar, days)
            upstream.files[f"{path}.sha1"] = hashlib.sha1(jar).hexdigest().encode()
            assert admin.get(f"/small/{path}").body == jar
        wait_until("a jar is evicted", lambda: figure_of(admin, "pantera_proxy_evictions_total"))
    assert sum(map(upstream.count, jars)) > len(jars)
