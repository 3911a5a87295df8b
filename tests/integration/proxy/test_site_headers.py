# SPDX-License-Identifier: Apache-2.0
"""What a file-proxy passes on (spelling, Accept and Link), files with checksums, and copies of folders."""

import concurrent.futures
import contextlib
import hashlib
import random
import threading
import time

import pytest

from pantera import wait_until
from upstream import Upstream

BYTES, JSON = "application/octet-stream", "application/json"
RCLONE = {"User-Agent": "rclone/v1.73.3"}


def get(bench, repo, path, accept=None, status=200):
    response = bench.admin.repo("GET", f"/{repo}/{path}", None, {"Accept": accept} if accept else None)
    assert response.status == status, response
    return response


def await_rows(bench, repo):
    """A client has the last byte a moment before the copy has its row. A listing waits for that."""
    return get(bench, repo, "?limit=100").body.decode().split()


def echo(headers):
    """Responds with the request's Accept header."""
    return lambda handler: handler.answer(200, handler.headers["Accept"].encode(), headers)


def group_of(bench, proxy):
    return bench.repository("file-group", members=[bench.repository("file"), proxy])


@pytest.mark.parametrize(
    ("spelled", "sent"),
    [
        ("@std/demo/meta.json", "@std/demo/meta.json"),
        ("%40std/a,b=c:d(1)%7e", "%40std/a,b=c:d(1)%7e"),
        ("@std/", "@std/"),
        ("tool-1.0+build;x", "tool-1.0%2Bbuild%3Bx"),
        ('a"{b}%20c', "a%22%7Bb%7D%20c"),
    ],
)
def test_upstream_sees_the_clients_spelling(bench, spelled, sent):
    bench.up.files[sent] = b"content"
    assert get(bench, group_of(bench, bench.proxy("file")), spelled).body == b"content"


@pytest.mark.parametrize("path", ["assets/7", "assets/7?v=1", "assets/"])
def test_each_accept_has_its_own_copy_if_the_response_varies(bench, path):
    proxy = bench.proxy("file")
    group, accepts = group_of(bench, proxy), [BYTES, "application/vnd.api+json", "*/*"]
    bench.up.faults[path] = echo({"Vary": "Accept-Encoding, accept"})
    for outage in (contextlib.nullcontext(), bench.up.refusing()):
        with outage:
            for accept in accepts:
                response = get(bench, group, path, accept)
                assert response.body.decode() == accept and "Accept" in response.headers["Vary"]
            await_rows(bench, proxy)
    assert bench.up.count(path) == len(accepts)


def test_a_redirect_can_vary_too(bench):
    def asset(handler):
        if handler.headers["Accept"] == BYTES:
            handler.answer(302, b"", {"Location": "/bucket/7", "Vary": "Accept"})
        else:
            handler.answer(200, b"{}", {"Vary": "Accept"})

    proxy = bench.proxy("file")
    bench.up.faults["assets/7"], bench.up.files["bucket/7"] = asset, b"program"
    assert [get(bench, proxy, "assets/7", a).body for a in (BYTES, JSON, BYTES)] == [
        b"program",
        b"{}",
        b"program",
    ]


def test_clients_share_a_response_that_does_not_vary(bench):
    proxy = bench.proxy("file")
    bench.up.faults["tool"] = echo({"Vary": "Accept-Encoding"})
    assert {get(bench, proxy, "tool", accept).body for accept in (BYTES, JSON, None)} == {BYTES.encode()}
    assert await_rows(bench, proxy) == ["tool"] and bench.up.count() == 1


def test_a_browser_cannot_put_a_web_page_in_the_place_of_a_file(bench):
    bench.up.faults["mod.ts"] = echo({})
    assert get(bench, bench.proxy("file"), "mod.ts", "text/html,*/*;q=0.8").body == b"*/*"


def test_a_site_that_negotiates_without_vary_gives_each_client_its_own_type(bench):
    def answer(handler):
        body, kind = (b"{}", JSON) if JSON in handler.headers["Accept"] else (b"program", BYTES)
        handler.answer(200, body, {"Content-Type": kind})

    proxy, bench.up.faults["tool"] = bench.proxy("file"), answer
    accepts = [f"text/plain, {JSON};q=0.9, */*", "*/*"] * 2
    assert [get(bench, proxy, "tool", accept).body for accept in accepts] == [b"{}", b"program"] * 2


def test_a_404_that_varies_is_remembered_for_its_accept_only(bench):
    def answer(handler):
        handler.answer(404 if handler.headers["Accept"] == JSON else 200, b"program", {"Vary": "Accept"})

    proxy, bench.up.faults["tool"] = bench.repository("file-proxy", remotes=[{"url": bench.up.url}]), answer
    for accept, status in ((JSON, 404), (JSON, 404), ("*/*", 200), (JSON, 404)):
        get(bench, proxy, "tool", accept, status)
    assert bench.up.count("tool") == 2


@pytest.mark.parametrize("is_offline", [False, True])
def test_in_an_outage_a_client_gets_another_copy_if_it_accepts_its_type(bench, is_offline):
    proxy = bench.proxy("file")
    for path, accept in (("a", "*/*"), ("b", BYTES)):
        bench.up.faults[path] = echo({"Vary": "Accept", "Content-Type": BYTES})
        get(bench, proxy, path, accept)
    await_rows(bench, proxy)
    bench.admin.must("PATCH", f"/repositories/{proxy}", {"repo": {"offline": is_offline}})
    with bench.up.refusing():
        assert [get(bench, proxy, "a", BYTES).body, get(bench, proxy, "b").body] == [b"*/*", BYTES.encode()]
        assert bench.admin.repo("GET", f"/{proxy}/a", None, {"Accept": JSON}).status >= 400


def test_a_variant_outlasts_the_first_copy_but_not_a_block(bench):
    proxy = bench.proxy("file")
    bench.up.faults["assets/8"] = echo({"Vary": "Accept"})
    for accept in (JSON, BYTES):
        get(bench, proxy, "assets/8", accept)
    await_rows(bench, proxy)
    bench.admin.must("DELETE", f"/repositories/{proxy}/cache?path=assets/8")
    with bench.up.refusing():
        assert get(bench, proxy, "assets/8", BYTES).body == BYTES.encode()
    bench.block(format="file", package="assets/8", versions="*")
    get(bench, proxy, "assets/8", BYTES, status=403)


def test_a_copy_is_replaced_once_upstream_says_that_it_varies(bench):
    proxy, headers = bench.proxy("file"), {"ETag": '"1"', "Cache-Control": "no-cache"}

    def answer(handler):
        status = 304 if "If-None-Match" in handler.headers else 200
        handler.answer(status, handler.headers["Accept"].encode(), headers)

    bench.up.faults["asset"] = answer
    get(bench, proxy, "asset", JSON)
    await_rows(bench, proxy)
    headers["Vary"] = "Accept"
    assert get(bench, proxy, "asset", BYTES).body == BYTES.encode()


def test_simultaneous_clients_on_all_nodes_get_their_own_bytes_and_link(cluster):
    accepts = [BYTES, JSON, "*/*", "image/png"]

    def answer(handler):
        accept = handler.headers["Accept"]
        headers = {"Vary": "Accept", "Link": '<?page=2>; rel="next"'}
        handler.answer(406 if accept == "image/png" else 200, accept.encode() * 20000, headers)

    def download(node, path, accept):
        return node.admin().repo("GET", f"/site/{path}", None, {"Accept": accept})

    with contextlib.closing(Upstream()) as up, concurrent.futures.ThreadPoolExecutor(12) as pool:
        config = {"type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}
        cluster.nodes[0].admin().must("PUT", "/repositories/site", {"repo": config})
        up.every = answer
        for path, first in (("a", BYTES), ("b", "image/png")):
            up.gate = threading.Event()
            pool.submit(download, cluster.nodes[0], path, first)
            wait_until("the first request", lambda path=path: up.count(path))
            asked = {(n, a): pool.submit(download, n, path, a) for n in cluster.nodes for a in accepts[:3]}
            concurrent.futures.wait(asked.values(), timeout=0.5)  # They join the fetch that waits.
            up.gate.set()
            for (node, accept), future in asked.items():
                response = future.result()
                assert response.status == 200 and response.body == accept.encode() * 20000
                assert response.headers["Link"].endswith(f':{node.port}/site/{path}?page=2>; rel="next"')


def test_links_point_at_the_repository_that_the_client_uses(bench):
    proxy = bench.proxy("file", "/api")
    group, up = group_of(bench, proxy), bench.up
    up.files.update({"api/releases": b"first", "api/repos/1/releases?page=2": b"second"})
    up.headers["api/releases"] = {
        "Link": f'<{up.url}/api/repos/1/releases?page=2>; rel="next"; title="a, <b>", <?page=9>; rel="last"',
        "link": '</api2/docs>; rel="help", <#top>; rel="self"',
    }
    for repo in (group, group, proxy):
        base = f"http://127.0.0.1:{bench.node.port}/{repo}"
        assert get(bench, repo, "releases").headers["Link"] == (
            f'<{base}/repos/1/releases?page=2>; rel="next"; title="a, <b>", '
            f'<{base}/releases?page=9>; rel="last", <{up.url}/api2/docs>; rel="help"'
        )
        assert bench.follow(f"{base}/repos/1/releases?page=2").body == b"second"
    assert up.count("api/releases") == 1


def test_links_reveal_no_token_in_a_path(bench):
    proxy, up = bench.proxy("file", "/SECRET"), bench.up
    up.files.update({"SECRET/list": b"first", "signed/SECRET2/tool": b"program"})
    up.headers["SECRET/list"] = {
        "Link": '<https://public.example/SECRET/list?page=2>; rel="next", '
        f'</v2/SECRET/list>; rel="alternate", </docs>; rel="help"; anchor="{up.url}/SECRET/list"'
    }
    next_page = f'<http://127.0.0.1:{bench.node.port}/{proxy}/list?page=2>; rel="next"'
    assert get(bench, proxy, "list").headers["Link"] == next_page
    up.faults["SECRET/tool"] = up.redirect("/signed/SECRET2/tool")
    up.headers["signed/SECRET2/tool"] = {"Link": '<tool.meta4>; rel="describedby"'}
    assert "Link" not in get(bench, proxy, "tool").headers


def test_a_proxy_that_ignores_queries_links_to_no_next_page(bench):
    bench.up.files["releases"], bench.up.headers["releases"] = b"first", {"Link": '<?page=2>; rel="next"'}
    assert "Link" not in get(bench, bench.proxy("file", site_urls="ignore"), "releases").headers


def test_an_unchanged_page_can_get_a_next_page(bench):
    proxy, headers = bench.proxy("file"), {"ETag": '"1"', "Cache-Control": "no-cache"}
    bench.up.faults["list"] = lambda h: h.answer(304 if "If-None-Match" in h.headers else 200, b"1", headers)
    assert "Link" not in get(bench, proxy, "list").headers
    await_rows(bench, proxy)
    headers["Link"] = '<?page=2>; rel="next"'
    assert "list?page=2" in get(bench, proxy, "list").headers["Link"]


# --- a file and its companions ---

FILE, SUM, SIGNATURE = "dist/stable.toml", "dist/stable.toml.sha256", "dist/stable.toml.sha256.asc"


def release(up, text, expired=()):
    digest = hashlib.sha256(text).hexdigest().encode()
    files = {FILE: text, SUM: digest, SIGNATURE: b"signs " + digest}
    up.files.update(files)
    up.headers.update(
        {path: {"Cache-Control": "no-cache" if path in expired else "max-age=9999"} for path in files}
    )
    return files


@pytest.mark.parametrize("expired", [FILE, SUM, SIGNATURE])
@pytest.mark.parametrize("order", [(FILE, SUM, SIGNATURE), (SIGNATURE, SUM, FILE)])
def test_a_file_and_its_companions_expire_together(bench, expired, order):
    proxy = bench.proxy("file")
    for text in (b"1.10", b"1.11", b"1.12"):
        files = release(bench.up, text, [expired])
        assert {path: get(bench, proxy, path).body for path in order} == files
        await_rows(bench, proxy)
        for path in order:
            get(bench, proxy, path)


@pytest.mark.parametrize("seed", range(8))
def test_companions_match_whatever_was_requested_before(bench, seed):
    chance, proxy, paths = random.Random(seed), bench.proxy("file"), [FILE, SUM, SIGNATURE]
    expired = paths[seed % 3]
    for number in range(4):
        files = release(bench.up, b"1.%d" % number, [expired])
        assert {path: get(bench, proxy, path).body for path in chance.sample(paths, 3)} == files
        for path in chance.choices(paths, k=8):
            get(bench, proxy, path)
            await_rows(bench, proxy)


def test_a_checksum_expires_on_a_node_that_has_not_checked_its_file(cluster):
    """Only the node that gets a 304 from upstream knows of it."""
    first, second = (node.admin() for node in cluster.nodes[:2])
    with contextlib.closing(Upstream()) as up:
        config = {"type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}
        first.must("PUT", "/repositories/site", {"repo": config})
        for text in (b"1.10", b"1.11", b"1.12"):
            files = release(up, text, [FILE])
            for client, path in [(second, SUM), (first, FILE)] * 3:
                assert client.get(f"/site/{path}").body == files[path]
                client.get("/site/?limit=100")  # as in await_rows


def test_a_checksum_expires_when_its_lifetime_ends_for_the_file(bench):
    proxy, lifetime = bench.proxy("file"), 2
    release(bench.up, b"1.10")
    bench.up.headers[SUM] = {"Cache-Control": f"max-age={lifetime}"}
    begun = time.time()
    get(bench, proxy, FILE)
    await_rows(bench, proxy)
    expiry = time.time() + lifetime
    time.sleep(1)
    get(bench, proxy, SUM)
    await_rows(bench, proxy)
    if time.time() >= begun + lifetime:  # On a very busy machine, the file has expired already.
        expiry = time.time() + lifetime
    files = release(bench.up, b"1.11")
    wait_until("the expiry", lambda: time.time() > expiry)
    assert [get(bench, proxy, path).body for path in (SUM, FILE)] == [files[SUM], files[FILE]]


@pytest.mark.parametrize("validators", [{}, {"ETag": '"ignored"'}], ids=["none", "ignored"])
def test_a_large_file_is_not_downloaded_for_every_check_of_its_checksum(bench, validators):
    proxy, headers = bench.proxy("file"), {"Cache-Control": "max-age=9999", **validators}
    bench.up.faults[FILE] = lambda handler: handler.answer(200, bench.up.files[FILE], headers)

    def build():
        for path in (SUM, FILE):
            assert get(bench, proxy, path).body == bench.up.files[path]
            await_rows(bench, proxy)

    for version in (b"1", b"2"):
        release(bench.up, version * (1 << 20), [SUM])
        before = bench.up.count(FILE)
        for _ in range(6):
            build()
        assert bench.up.count(FILE) - before == (3 if validators else 1)  # Two checks show the cost.


def test_one_new_etag_does_not_end_the_checks_of_a_large_file(bench):
    proxy = bench.proxy("file")

    def answer(handler):
        headers = {"Cache-Control": "max-age=9999", "ETag": etag}
        is_unchanged = handler.headers["If-None-Match"] == etag
        handler.answer(304 if is_unchanged else 200, b"" if is_unchanged else bench.up.files[FILE], headers)

    bench.up.faults[FILE] = answer
    for version, etag in [(b"1", '"a"'), (b"1", '"b"'), (b"2", '"c"')]:
        files = release(bench.up, version * (1 << 20), [SUM])
        for path in (FILE, SUM, FILE):
            assert get(bench, proxy, path).body == files[path], etag
            await_rows(bench, proxy)


def test_a_checksum_that_is_new_to_the_cache_gets_its_file(bench):
    proxy = bench.proxy("file")
    release(bench.up, b"1.10")
    bench.up.files[FILE + ".gz"] = b"another file"
    for path in (FILE, FILE + ".gz") * 2:
        get(bench, proxy, path)
        await_rows(bench, proxy)
    files = release(bench.up, b"1.11")
    assert [get(bench, proxy, path).body for path in (SUM, FILE)] == [files[SUM], files[FILE]]
    for path in (SUM, FILE):
        get(bench, proxy, path)
    requests = bench.up.count()
    for path in (SUM, FILE, FILE + ".gz") * 3:
        get(bench, proxy, path)
    assert bench.up.count() == requests and bench.up.count(FILE + ".gz") == 1


# --- folders ---


def test_only_a_client_that_copies_folders_is_redirected_and_gets_html(bench):
    hosted = bench.repository("file")
    bench.admin.put(f"/{hosted}/docs/a.txt", b"text")
    moved = bench.admin.repo("HEAD", f"/{hosted}/docs", None, RCLONE)
    assert (moved.status, moved.headers["Location"]) == (302, "./docs/")
    assert b'href="./a.txt"' in bench.admin.repo("GET", f"/{hosted}/docs/", None, RCLONE).body
    assert bench.admin.repo("HEAD", f"/{hosted}/missing", None, RCLONE).status == 404
    assert [get(bench, hosted, path, "*/*").body for path in ("docs", "docs/")] == [b"docs/a.txt\n"] * 2


def test_upstreams_redirect_to_a_folder_reaches_a_client_that_copies_folders(bench):
    proxy = bench.proxy("file")
    bench.up.faults.update({"docs": bench.up.redirect("/docs/"), "latest": bench.up.redirect("/docs/")})
    bench.up.files["docs/"] = b"<html></html>"
    for _ in ("fetched", "cached"):
        assert bench.admin.repo("HEAD", f"/{proxy}/docs", None, RCLONE).headers["Location"] == "./docs/"
        assert get(bench, proxy, "docs").body == b"<html></html>"
    assert bench.admin.repo("HEAD", f"/{proxy}/latest", None, RCLONE).status == 200
