# SPDX-License-Identifier: Apache-2.0
"""A proxy's cache looks after itself: quotas, eviction, refreshes in the background, and checks of tags."""

import email.utils
import json
import os
import threading
import time

import pytest

from fake_clock import Clock
from oci import OCI_MANIFEST, make_proxy, manifest, sha
from pantera import Node, figure_of, wait_until
from upstream import Upstream

SIZE = 100_000
OFTEN = {"gc": {"interval": "100ms"}}
SIMPLE = "application/vnd.pypi.simple.v1+json"


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("cache")), config=OFTEN).start()
    yield node.admin()
    assert node.stop() == 0


@pytest.fixture(name="up")
def _up():
    upstream = Upstream()
    upstream.files.update({name: os.urandom(SIZE) for name in "abcdefgh"})
    yield upstream
    upstream.close()


def put_proxy(client, name, up, kind="file-proxy", **more):
    repo = {"type": kind, "storage": "default", "remotes": [{"url": up.url}], **more}
    client.must("PUT", f"/repositories/{name}", {"repo": repo})


def cached(client, repo):
    """The names of the files at the top of a proxy, without asking upstream."""
    return "".join(sorted(e["name"] for e in client.must("GET", f"/repositories/{repo}/tree")["items"]))


def fetch(client, repo, up, names):
    """Each file is stored before the next one is asked for, so that their order is certain."""
    for name in names:
        assert client.get(f"/{repo}/{name}").body == up.files[name]
        wait_until("the end of the fetch", lambda: not figure_of(client, "pantera_proxy_flights "))


def figure(client, metric, repo, more=""):
    return figure_of(client, f'pantera_proxy_{metric}_total{{repo="{repo}"{more}')


def downloads(client, repo, name):
    """As far as the nodes have reported them."""
    return client.must("GET", f"/repositories/{repo}/packages/{name}")["versions"][0]["downloads"]


def methods(up, path):
    return [method for method, asked, _ in up.log if asked == path]


# --- eviction ---


def test_the_least_recently_used_files_go(admin, up):
    put_proxy(admin, "lru", up)
    fetch(admin, "lru", up, "abcde")
    for _ in range(2):  # the first report may also have the fetches
        before = downloads(admin, "lru", "a")
        admin.get("/lru/a")
        wait_until("the use of a", lambda n=before: downloads(admin, "lru", "a") > n, pause=0.1)
    put_proxy(admin, "lru", up, quota=int(3.5 * SIZE))
    wait_until("evictions", lambda: figure(admin, "evictions", "lru") == 2)
    assert cached(admin, "lru") == "ade"
    assert figure(admin, "evicted_bytes", "lru") == 2 * SIZE
    assert admin.get("/lru/b").body == up.files["b"] and up.count("b") == 2


def test_hits_and_saved_bytes_leave_out_fetches(admin, up):
    put_proxy(admin, "saving", up)
    assert admin.repo("GET", "/saving/a", headers={"Range": "bytes=1-"}).status == 206  # waits for the copy
    assert figure(admin, "cache", "saving", ',result="hit"') == 0
    for _ in range(3):
        admin.get("/saving/a")
    wait_until("saved bytes", lambda: figure(admin, "saved_bytes", "saving") >= 3 * SIZE)
    assert figure(admin, "saved_bytes", "saving") < 3.1 * SIZE
    assert figure(admin, "cache", "saving", ',result="hit"') == 3


def test_one_quota_for_all_proxies_spares_hosted_files(make_node, up):
    admin = make_node({**OFTEN, "proxies": {"quota": int(3.5 * SIZE)}}).admin()
    admin.put_repo("hosted")
    admin.put("/hosted/a", os.urandom(10 * SIZE))
    put_proxy(admin, "one", up)
    put_proxy(admin, "two", up)
    for repo, name in ("one", "a"), ("two", "b"), ("one", "c"), ("two", "d"):
        fetch(admin, repo, up, name)
    wait_until("an eviction", lambda: figure_of(admin, "pantera_proxy_evictions_total"))
    assert [cached(admin, repo) for repo in ("one", "two", "hosted")] == ["c", "bd", "a"]


def test_files_that_upstream_has_lost_are_kept(admin, up):
    """b comes through a redirect whose target has expired, and upstream refuses HEAD for c."""
    options = {"cache": {"keep_vanished": True}}
    up.faults["b"] = up.redirect("/g")
    up.faults["c"] = lambda h: h.answer(405 if h.command == "HEAD" else 200, up.files["c"])
    up.files["b"] = up.files["g"]
    put_proxy(admin, "keeping", up, **options)
    fetch(admin, "keeping", up, "abcd")
    lost = up.files.pop("a")
    up.faults.update({"b": up.redirect("/h"), "g": up.status(403)})
    put_proxy(admin, "keeping", up, quota=int(2.5 * SIZE), **options)
    wait_until("evictions", lambda: figure(admin, "evictions", "keeping") == 2)
    assert cached(admin, "keeping") == "ad" and figure(admin, "vanished", "keeping") == 1
    assert admin.get("/keeping/a").body == lost and methods(up, "a") == ["GET", "HEAD"]
    put_proxy(admin, "keeping", up, quota=1)
    wait_until("evictions without the option", lambda: figure(admin, "evictions", "keeping") == 4)


def test_nothing_goes_while_upstream_cannot_say_what_it_has(admin, up):
    put_proxy(admin, "unsure", up)
    fetch(admin, "unsure", up, "ab")
    up.every = up.status(500)
    put_proxy(admin, "unsure", up, quota=1, cache={"keep_vanished": True})
    warning = "quota of unsure is exceeded, because cache.keep_vanished prevents the eviction of 2 files"
    wait_until("the warning", lambda: warning in str(admin.node.log()))
    assert cached(admin, "unsure") == "ab"


def test_a_quota_below_one_file_still_serves_everything(admin, up):
    put_proxy(admin, "tiny", up, "pypi-proxy", quota=1)
    publish(up, "1.0")
    while figure(admin, "evictions", "tiny") < 10:
        assert versions(admin, "tiny") == ["1.0"]
        r = admin.repo("GET", f"/tiny/tool/1.0/{wheel('1.0')}", headers={"Range": "bytes=0-"})
        assert (r.status, r.body) == (206, b"1.0")


def test_an_index_that_is_evicted_during_its_check_is_fetched_again(admin, up):
    """Upstream answers 304 for a copy that is gone by then."""
    publish(up, "1.0")
    options = {"cache": {"metadata": {"ttl": "0s"}}}
    put_proxy(admin, "racing", up, "pypi-proxy", **options)
    assert versions(admin, "racing") == ["1.0"]
    up.gate, seen = threading.Event(), []
    reader = threading.Thread(target=lambda: seen.extend(versions(admin, "racing")))
    reader.start()
    wait_until("the check", lambda: up.count("tool/") == 2)
    put_proxy(admin, "racing", up, "pypi-proxy", quota=1, **options)
    wait_until("the eviction", lambda: figure(admin, "evictions", "racing"))
    up.gate.set()
    reader.join()
    assert seen == ["1.0"]


def test_the_cooldown_goes_on_after_an_eviction(admin, up):
    """The index has no dates, so the cooldown began when the proxy first saw the version."""

    def seconds_left():
        r = admin.repo("GET", f"/young/tool/1.0/{wheel('1.0')}")
        assert r.status == 403, r
        return int(r.headers["Retry-After"])

    publish(up, "1.0")
    rule = {"enabled": True, "duration": "1h", "unknown": "first_seen"}
    put_proxy(admin, "young", up, "pypi-proxy", cooldown=rule)
    wait_until("two seconds of the cooldown", lambda: seconds_left() <= 3598, pause=0.2)
    put_proxy(admin, "young", up, "pypi-proxy", cooldown=rule, quota=1)
    wait_until("the eviction", lambda: figure(admin, "evictions", "young"))
    assert versions(admin, "young") == []
    assert up.count("tool/") >= 2  # The new copy can be evicted too, before the request has read it.
    assert seconds_left() <= 3598


@pytest.mark.long
def test_use_on_a_follower_counts(make_cluster, up):
    cluster = make_cluster("fs", OFTEN)
    leader = cluster.leader().admin()
    follower = leader.at(cluster.others(leader.node)[0])
    put_proxy(leader, "lru", up)
    fetch(leader, "lru", up, "abcde")
    before = figure_of(leader, "pantera_cluster_applied_index")
    for _ in range(500):
        follower.get("/lru/a")
    counted = wait_until("the uses of a", lambda: (n := downloads(leader, "lru", "a")) >= 500 and n)
    follower.get("/lru/a")  # the first report may also have the fetches
    wait_until("the last use of a", lambda: downloads(leader, "lru", "a") > counted)
    assert figure_of(leader, "pantera_cluster_applied_index") - before < 100
    put_proxy(leader, "lru", up, quota=int(3.5 * SIZE))
    wait_until("evictions", lambda: cached(follower, "lru") == "ade")


@pytest.mark.long
@pytest.mark.parametrize("store", ["fs", "s3"])
def test_a_download_outlasts_the_eviction_of_its_file(make_node, up, request, store):
    """The connection to S3 breaks after garbage's grace period, so the node asks for the object again."""
    config = {"gc": {"interval": "100ms", "grace": "5s"}, "cache": {"bytes": 0}}
    if store == "s3":
        s3, relay, prefix = map(request.getfixturevalue, ("s3", "s3_proxy", "s3_prefix"))
        config["storage"] = s3.storage(prefix, f"http://127.0.0.1:{relay.port}")
    admin = make_node(config).admin()
    up.files["large"] = os.urandom(64 << 20)
    put_proxy(admin, "slow", up)
    fetch(admin, "slow", up, ["large"])
    download = admin.at(admin.node).open(admin.node.port, "GET", "/slow/large")
    first = download.read(1000)
    put_proxy(admin, "slow", up, quota=1)
    wait_until("the eviction", lambda: figure(admin, "evictions", "slow"))
    for count, name in enumerate("ab", 1):  # younger garbage shows that the period is over
        fetch(admin, "slow", up, name)
        wait_until("garbage", lambda n=count: str(admin.node.log()).count("collection deleted") >= n, 60)
    if store == "s3":
        relay.drop_connections()
    assert first + download.read() == up.files["large"]
    wait_until("an empty store", lambda: not figure_of(admin, "pantera_store_garbage_objects"), 60)


# --- indexes ---


def wheel(version):
    return f"tool-{version}-py3-none-any.whl"


def publish(up, *all_versions):
    files = [{"filename": wheel(v), "url": f"{up.url}/{wheel(v)}", "hashes": {}} for v in all_versions]
    up.files.update({wheel(v): v.encode() for v in all_versions})
    up.files["tool/"] = json.dumps({"meta": {"api-version": "1.1"}, "name": "tool", "files": files}).encode()
    up.headers["tool/"] = {"Content-Type": SIMPLE}


def versions(client, repo):
    r = client.repo("GET", f"/{repo}/simple/tool/", headers={"Accept": SIMPLE})
    assert r.status == 200, r
    return [f["filename"].split("-")[1] for f in r.json()["files"]]


def test_an_expired_index_is_served_while_it_is_refreshed(admin, up):
    put_proxy(admin, "grace", up, "pypi-proxy", cache={"metadata": {"ttl": "0s", "grace": "1h"}})
    publish(up, "1.0", "1.1")
    assert versions(admin, "grace") == ["1.0", "1.1"]
    publish(up, "1.0", "1.1", "2.0")
    up.gate = threading.Event()
    for _ in range(5):
        assert versions(admin, "grace") == ["1.0", "1.1"]
    admin.must("POST", "/blocks", {"format": "pypi", "package": "tool", "versions": "==1.1", "reason": "bad"})
    assert versions(admin, "grace") == ["1.0"]
    wait_until("one refresh", lambda: up.count("tool/") == 2)
    assert figure(admin, "cache", "grace", ',result="expired"') == 6
    assert figure(admin, "cache", "grace", ',result="miss"') == 1
    up.gate.set()
    wait_until("the new version", lambda: versions(admin, "grace") == ["1.0", "2.0"])


@pytest.mark.long
def test_the_default_grace_follows_the_lifetime(make_node, up, tmp_path):
    """After 700 seconds only the index with the default lifetime of 10 minutes is within its grace period."""
    clock = Clock(tmp_path)
    admin = make_node(env=clock.env).admin()
    publish(up, "1.0")
    lifetimes = {"usual": {}, "later": {}, "short": {"ttl": "30s"}, "middle": {"ttl": "5m"}}
    for name, metadata in lifetimes.items():
        put_proxy(admin, name, up, "pypi-proxy", cache={"metadata": metadata})
        assert versions(admin, name) == ["1.0"]
    publish(up, "1.0", "2.0")

    def count_after(seconds, name):
        clock.set(f"+{seconds}")
        wait_until("the node's clock", lambda: clock_of(admin) - time.time() > seconds - 5)
        return len(versions(admin, name))

    assert count_after(40, "short") == 2
    assert count_after(700, "usual") == 1
    assert count_after(700, "middle") == 2
    assert count_after(1300, "later") == 2


def clock_of(client):
    return email.utils.parsedate_to_datetime(client.repo("GET", "/.ready").headers["Date"]).timestamp()


def test_a_file_is_looked_up_in_a_current_index(admin, up):
    """A lock file can name a version that the expired index lacks."""
    put_proxy(admin, "locked", up, "pypi-proxy", cache={"metadata": {"ttl": "0s", "grace": "1h"}})
    publish(up, "1.0")
    assert versions(admin, "locked") == ["1.0"]
    publish(up, "1.0", "2.0")
    assert admin.get(f"/locked/tool/2.0/{wheel('2.0')}").body == b"2.0"


@pytest.mark.parametrize("metadata", [{"ttl": "0s"}, {"ttl": "0s", "grace": "1ms"}], ids=["short", "over"])
def test_without_grace_clients_see_upstream(admin, up, metadata):
    name = f"exact{len(metadata)}"
    put_proxy(admin, name, up, "pypi-proxy", cache={"metadata": metadata})
    publish(up, "1.0")
    assert versions(admin, name) == ["1.0"]
    publish(up, "1.0", "2.0")
    put_proxy(admin, name, up, "pypi-proxy", cache={"metadata": metadata}, description="a moment later")
    assert versions(admin, name) == ["1.0", "2.0"]


@pytest.mark.parametrize(("keep", "status"), [(True, 200), (False, 404)])
def test_an_index_that_upstream_has_lost(admin, up, keep, status):
    name = f"lost{status}"
    put_proxy(admin, name, up, "pypi-proxy", cache={"metadata": {"ttl": "0s"}, "keep_vanished": keep})
    publish(up, "1.0")
    assert versions(admin, name) == ["1.0"]
    del up.files["tool/"]
    for _ in range(2):  # the second answer comes from the negative cache
        assert admin.repo("GET", f"/{name}/simple/tool/").status == status


# --- images ---

TAG = "v2/team/app/manifests/1"


def push(up, layer, announced=True):
    parts = [{"mediaType": "application/vnd.oci.image.config.v1+json", "digest": sha(b"{}"), "size": 2}]
    parts.append(
        {"mediaType": "application/vnd.oci.image.layer.v1.tar", "digest": sha(layer), "size": len(layer)}
    )
    up.files.update({f"v2/team/app/blobs/{sha(data)}": data for data in (b"{}", layer)})
    up.files[TAG] = manifest(parts[0], parts[1:])
    headers = {
        "Content-Type": OCI_MANIFEST,
        **({"Docker-Content-Digest": sha(up.files[TAG])} if announced else {}),
    }
    up.faults[TAG] = lambda h: h.answer(200, up.files[TAG], headers)  # never 304
    return up.files[TAG]


def test_a_tag_is_checked_with_head(admin, up):
    make_proxy(admin, "tags", up.url, cache={"metadata": {"ttl": "0s"}})
    first = push(up, b"one")
    for _ in range(3):
        assert admin.get("/v2/tags/team/app/manifests/1").body == first
    assert methods(up, TAG) == ["GET", "HEAD", "HEAD"]
    second = push(up, b"two")
    assert admin.get("/v2/tags/team/app/manifests/1").body == second
    assert methods(up, TAG)[3:] == ["HEAD", "GET"]


@pytest.mark.parametrize("answer", [200, 400, 403, 405, 501])
def test_a_tag_is_fetched_if_head_tells_no_digest(admin, up, answer):
    make_proxy(admin, f"head{answer}", up.url, cache={"metadata": {"ttl": "0s"}})
    push(up, b"one")
    admin.get(f"/v2/head{answer}/team/app/manifests/1")
    second, get = push(up, b"two", announced=False), up.faults[TAG]
    up.faults[TAG] = lambda h: h.answer(answer, b"") if h.command == "HEAD" else get(h)
    assert admin.get(f"/v2/head{answer}/team/app/manifests/1").body == second


def test_an_image_is_whole_after_a_part_was_evicted(admin, up):
    make_proxy(admin, "images", up.url, quota=SIZE // 2)
    image, layer = push(up, up.files["a"]), f"team/app/blobs/{sha(up.files['a'])}"
    for evictions in range(2):
        assert admin.get("/v2/images/team/app/manifests/1").body == image
        assert admin.get(f"/v2/images/{layer}").body == up.files["a"]
        wait_until(
            "the layer's eviction",
            lambda n=evictions: figure(admin, "evicted_bytes", "images") >= (n + 1) * SIZE,
        )
    assert up.count(f"v2/{layer}") == 2


# --- stopping ---


def test_a_node_stops_while_it_asks_upstream_in_the_background(make_node, up):
    node = make_node(OFTEN)
    admin = node.admin()
    publish(up, "1.0")
    put_proxy(admin, "py", up, "pypi-proxy", cache={"metadata": {"ttl": "0s", "grace": "1h"}})
    put_proxy(admin, "files", up)
    fetch(admin, "files", up, "abcdefgh")
    assert versions(admin, "py") == ["1.0"]
    up.gate = threading.Event()
    assert versions(admin, "py") == ["1.0"]
    put_proxy(admin, "files", up, quota=1, cache={"keep_vanished": True})
    wait_until("a refresh and a check", lambda: up.count("tool/") == 2 and up.count("a") == 2)
    assert node.stop(10) == 0
    up.gate.set()
