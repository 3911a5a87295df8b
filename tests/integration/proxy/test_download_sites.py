# SPDX-License-Identifier: Apache-2.0
"""A file-proxy in front of a download site: names that move, queries, folders, and proxies from 0.5.0."""

import contextlib
import email.utils
import hashlib
import time

import pytest

from pantera import Client, wait_until
from upgrades import PREVIOUS, TODAY, replace, run_release, wait_state
from upstream import Upstream

PAGE = b'<html><body><a href="1.11.4/">1.11.4/</a></body></html>'


def site(bench, kind="file", ttl="1h", **keys):
    remotes = [{"url": bench.up.url}]
    return bench.repository(f"{kind}-proxy", remotes=remotes, cache={"metadata": {"ttl": ttl}}, **keys)


def get(bench, repo, path, status=200, headers=None):
    response = bench.admin.repo("GET", f"/{repo}/{path}", None, headers)
    assert response.status == status, response
    return response


def stored(bench, repo, path):
    """A client has the last byte a moment before the copy has its row."""
    response = get(bench, repo, path)
    get(bench, repo, "?limit=1")
    return response.body


def redirect(status, target, headers=None):
    return lambda handler: handler.answer(status, b"", {"Location": target, **(headers or {})})


def date(seconds_from_now):
    return email.utils.formatdate(time.time() + seconds_from_now, usegmt=True)


@pytest.mark.parametrize(
    ("headers", "ttl", "changes"),
    [
        ({}, "0s", False),
        ({"Cache-Control": "no-cache"}, "1h", True),
        ({"Cache-Control": "Public, NO-STORE"}, "1h", True),
        ({"Cache-Control": "private, max-age=600"}, "1h", True),
        ({"Cache-Control": 'no-cache="Set-Cookie", max-age=600'}, "0s", False),
        ({"Cache-Control": "max-age=0, must-revalidate"}, "1h", True),
        ({"Cache-Control": "max-age=600, s-maxage=0"}, "1h", True),
        ({"Cache-Control": "max-age=600", "Age": "600"}, "1h", True),
        ({"Cache-Control": "max-age=99999999999999999999999", "Expires": "0"}, "0s", False),
        ({"Expires": "-1"}, "1h", True),
        ({"Expires": date(7200)}, "0s", False),
        ({"Last-Modified": date(7200)}, "0s", True),
        ({"Last-Modified": date(-86400)}, "0s", False),
    ],
)
def test_caching_headers_decide_when_a_file_is_checked(bench, headers, ttl, changes):
    repo = site(bench, ttl=ttl)
    bench.up.files["stable.txt"], bench.up.headers["stable.txt"] = b"v1", headers
    assert stored(bench, repo, "stable.txt") == b"v1"
    bench.up.files["stable.txt"] = b"v2"
    assert stored(bench, repo, "stable.txt") == (b"v2" if changes else b"v1")


def test_a_copy_expires_and_is_then_checked_with_its_validator(bench):
    repo = site(bench)
    bench.up.files["a"], bench.up.headers["a"] = b"same", {"Cache-Control": "max-age=1"}
    stored(bench, repo, "a")
    wait_until("a second request", lambda: get(bench, repo, "a") and bench.up.count("a") > 1)
    assert "If-None-Match" in bench.up.log[-1][2]


@pytest.mark.parametrize(("status", "moves"), [(302, True), (307, True), (301, False)])
def test_latest_follows_a_temporary_redirect_even_if_the_files_have_one_validator(bench, status, moves):
    def release(text):
        def answer(handler):
            is_known = handler.headers.get("If-None-Match") == '"1"'
            handler.answer(304 if is_known else 200, text, {"ETag": '"1"', "Cache-Control": "max-age=9999"})

        return answer

    repo = site(bench, ttl="0s")
    for version in ("v1", "v2"):
        bench.up.faults[f"{version}/tool"] = release(version.encode())
        bench.up.faults["latest/tool"] = redirect(status, f"/{version}/tool")
        assert stored(bench, repo, "latest/tool") == (version.encode() if moves else b"v1")


@pytest.mark.parametrize(("target", "repeats_date"), [("get", True), ("get?v={}", True), ("get?v={}", False)])
def test_a_rollback_arrives_although_upstream_finds_nothing_newer(bench, target, repeats_date):
    def release(text, modified):
        def answer(handler):
            is_asked_again = "If-Modified-Since" in handler.headers
            headers = {"Last-Modified": modified} if repeats_date or not is_asked_again else {}
            handler.answer(304 if is_asked_again else 200, text, headers)

        return answer

    repo = site(bench, ttl="0s")
    for version, age in (("2", 100), ("1", 200)):
        bench.up.faults[target.format(version)] = release(version.encode(), date(-age))
        bench.up.faults["latest"] = redirect(302, "/" + target.format(version))
        assert stored(bench, repo, "latest") == version.encode()
    assert stored(bench, repo, "latest") == b"1" and "If-Modified-Since" in bench.up.log[-1][2]


def test_a_new_signature_in_a_redirect_costs_no_download(bench):
    repo = site(bench, ttl="0s")
    for signature in "ab":
        bench.up.files[f"tool?signature={signature}"] = b"same"
        bench.up.faults["latest"] = redirect(302, f"/tool?signature={signature}")
        stored(bench, repo, "latest")
    assert bench.up.count("tool?signature=b") == 1 and "If-None-Match" in bench.up.log[-1][2]


@pytest.mark.parametrize(
    ("body", "content_type", "replaces"),
    [
        (b'{"error": "rate limited"}', "application/json", False),
        (PAGE, "text/plain", False),
        (b"", None, False),
        (b"", "text/x-sh", True),
        (b"echo 2", "text/plain", True),
        (b'{"version": 2}', "application/json", True),
    ],
)
def test_an_error_with_status_200_does_not_replace_the_copy(bench, body, content_type, replaces):
    repo = site(bench)
    bench.up.files["install"] = b"echo 1"
    bench.up.headers["install"] = {"Cache-Control": "no-cache", "Content-Type": "text/x-sh"}
    stored(bench, repo, "install")
    bench.up.files["install"] = body
    bench.up.headers["install"] = {"Content-Type": content_type} if content_type else {}
    assert stored(bench, repo, "install") == (body if replaces else b"echo 1")


def test_the_copy_outlasts_an_outage_and_its_removal(bench):
    repo = site(bench)
    bench.up.files["tool"], bench.up.headers["tool"] = b"v1", {"Cache-Control": "no-cache"}
    stored(bench, repo, "tool")
    bench.up.every = bench.up.status(500)
    during_outage = get(bench, repo, "tool")
    assert (during_outage.body, during_outage.headers["X-Pantera-Stale"]) == (b"v1", repo)
    bench.up.every = None
    del bench.up.files["tool"]
    assert [get(bench, repo, "tool").body for _ in range(2)] == [b"v1"] * 2


@pytest.mark.parametrize(
    "keys", [{"revalidation": "never"}, {"accept_files": {"tool": hashlib.sha256(b"v1").hexdigest()}}]
)
def test_the_first_copy_stays_by_a_setting_or_a_known_digest(bench, keys):
    repo = site(bench, ttl="0s", **keys)
    bench.up.files["tool"], bench.up.headers["tool"] = b"v1", {"Cache-Control": "no-cache"}
    stored(bench, repo, "tool")
    bench.up.files["tool"] = b"v2"
    assert get(bench, repo, "tool").body == b"v1" and bench.up.count("tool") == 1


@pytest.mark.parametrize(("kind", "start"), [("deb", b"!<arch>\n\0"), ("rpm", b"\xed\xab\xee\xdb\0")])
def test_a_package_outside_of_every_index_can_move(bench, kind, start):
    repo, name = site(bench, kind), f"vendor-release-latest.{kind}"
    bench.up.headers[name] = {"Cache-Control": "no-cache"}
    for version in (b"1", b"2"):
        bench.up.files[name] = start + version
        wait_until("the current package", lambda want=start + version: get(bench, repo, name).body == want)


def test_each_query_has_its_own_copy(bench):
    repo = site(bench)
    queries = ["", "?os=mac", "?os=mac&arch=arm/v7", "?token=secret&x=" + "y" * 3000]
    bench.up.files.update({f"app/9.7{query}": b"\0" + query.encode() for query in queries})
    for _ in range(2):
        assert [stored(bench, repo, f"app/9.7{query}")[1:].decode() for query in queries] == queries
        bench.up.every = bench.up.status(500)
    listed = get(bench, repo, "app/?limit=100").body
    assert b"secret" not in listed and len(listed.split()) == len(queries)


def test_the_path_of_a_cached_response_is_never_fetched(bench):
    repo, path = site(bench), "%3F" + hashlib.sha256(b"os=mac").hexdigest()[:32] + "/app"
    bench.up.files.update({path: b"\0planted", "app?os=mac": b"\0mac"})
    get(bench, repo, path, 404)
    assert stored(bench, repo, "app?os=mac") == get(bench, repo, path).body == b"\0mac"


def test_a_query_does_not_get_past_a_block(bench):
    repo = site(bench)
    bench.up.files.update({"bad/tool?cached": b"\0", "bad/tool?new": b"\0"})
    stored(bench, repo, "bad/tool?cached")
    bench.block(format="file", package="bad/tool")
    for query in ("cached", "new"):
        get(bench, repo, f"bad/tool?{query}", 403)
    assert not bench.asked("?new")


def test_a_trailing_slash_does_not_get_past_a_block(bench):
    repo = site(bench)
    bench.up.files["bad/tool/"] = b"\0"
    bench.block(format="file", package="bad/tool")
    get(bench, repo, "bad/tool/", 404)
    assert not bench.asked("tool")


def test_a_folders_query_reaches_upstream_even_if_the_client_accepts_json(bench):
    bench.up.files["dl/?mode=json"] = b'["1.26"]'
    assert get(bench, site(bench), "dl/?mode=json", headers={"Accept": "application/json"}).json() == ["1.26"]


def test_a_signed_url_is_for_one_file_and_upstream_never_sees_it(bench):
    repo = site(bench)
    bench.up.files.update({"tool": b"\0plain", "tool?os=mac": b"\0mac"})
    url = bench.admin.repo("POST", f"/{repo}/tool?signed-url=GET").body.decode().strip()
    signed = url[url.index(f"/{repo}/") :]
    bodies = [Client(bench.node).repo("GET", signed + more).body for more in ("", "&os=mac")]
    assert bodies == [b"\0plain"] * 2 and not bench.asked("signature")


def test_a_folder_shows_upstreams_page_also_in_an_outage(bench):
    repo = site(bench, ttl="0s")
    bench.up.files.update({"tool/": PAGE, "tool/index.html": b"other", "tool/1/a": b"\0", "bucket/a": b"\0"})
    bench.up.headers["tool/"] = {"Content-Type": "text/html"}
    for path in ("tool/1/a", "bucket/a", "tool/index.html"):
        stored(bench, repo, path)
    assert stored(bench, repo, "tool/") == PAGE
    assert get(bench, repo, "bucket/").body == b"bucket/a\n"
    own = get(bench, repo, "tool/", headers={"Accept": "application/json"}).json()
    assert "1" in [entry["name"] for entry in own]

    bench.up.files["tool/"] = newer = PAGE.replace(b"11.4", b"12.0")
    assert stored(bench, repo, "tool/") == newer
    bench.up.every = bench.up.status(500)
    page = get(bench, repo, "tool/")
    assert page.body == newer and "sandbox" in page.headers["Content-Security-Policy"]


def test_a_group_keeps_its_own_files_and_folders(bench):
    group, hosted = bench.group("file")
    bench.admin.put(f"/{hosted}/ours/tool", b"ours")
    bench.up.files.update({"ours/tool?x": b"theirs", "ours/": PAGE, "public/": PAGE, "public/a?x": b"\0x"})
    assert get(bench, group, "ours/tool?x").body == b"ours"
    assert get(bench, group, "ours/").body == b"ours/tool\n"
    assert (get(bench, group, "public/").body, get(bench, group, "public/a?x").body) == (PAGE, b"\0x")
    assert not bench.asked("ours")


def test_a_proxy_from_0_5_0_gets_keys_for_its_old_behaviour(make_node):
    node = make_node(start=False)
    run_release(node, "0.5.0")
    with contextlib.closing(Upstream()) as up:
        config = {"repo": {"type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}}
        up.files.update({"a/tool": b"v1", "a/tool?x": b"query", "a/": PAGE})
        up.headers["a/tool"] = {"Cache-Control": "no-cache"}
        node.start().admin().must("PUT", "/repositories/old", config)
        replace(node, PREVIOUS.program)
        wait_state(node.admin(), "done")
        replace(node, TODAY, hold=True)
        admin = node.admin()
        admin.must("PUT", "/repositories/new", config)
        for repo in ("old", "new"):
            admin.get(f"/{repo}/a/tool")
            admin.get(f"/{repo}/?limit=1")
        up.files["a/tool"] = b"v2"

        def responses(repo):
            return [admin.repo("GET", f"/{repo}/{path}").body for path in ("a/tool", "a/tool?x", "a/")]

        assert responses("old") == [b"v1", b"v1", b"a/tool\n"]
        assert responses("new") == [b"v2", b"query", PAGE]

        replace(node, TODAY)
        admin = node.admin()
        wait_state(admin, "done")
        assert responses("old") == [b"v1", b"v1", b"a/tool\n"]
        stored = [admin.must("GET", f"/repositories/{repo}")["repo"] for repo in ("old", "new")]
        assert stored == [config["repo"] | {"revalidation": "never", "site_urls": "ignore"}, config["repo"]]
        admin.must("PUT", "/repositories/old", config)
        assert responses("old") == [b"v2", b"query", PAGE]
