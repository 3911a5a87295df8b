# SPDX-License-Identifier: Apache-2.0
"""A proxy keeps "not there" for outages, waits for no silent upstream, and hides nothing that exists."""
import contextlib
import json
import threading

import pytest

from pantera import figure_of, wait_until
from replicas import select
from upstream import Upstream

EXPIRED = {"metadata": {"ttl": "0s"}, "negative": {"ttl": "0s"}}
FIREWALL = Upstream.status(403, {"Content-Type": "text/html"})


def publish(up, name, *versions):
    entries = {v: {"name": name, "version": v, "dist": {"tarball": f"{up.url}/{name}/-/{name}-{v}.tgz"}}
               for v in versions}
    up.files[name] = json.dumps({"name": name, "versions": entries}).encode()
    up.files.update({f"{name}/-/{name}-{v}.tgz": b"\x1f\x8b" + v.encode() for v in versions})


def wait_stored(node, repo, path):
    query = "SELECT 1 FROM absence JOIN repository ON id = repo_id WHERE name = ? AND instr(path, ?)"
    wait_until("the absence", lambda: select(node, query, repo, path))


def proxy(bench, kind, up=None, **keys):
    return bench.repository(f"{kind}-proxy", remotes=[{"url": (up or bench.up).url}], **keys)


@pytest.mark.parametrize("unknown, outage", [
    (404, Upstream.status(503)), (404, FIREWALL), (401, Upstream.status(429)),
], ids=["503", "firewall", "401"])
def test_a_failing_member_is_passed_over_only_for_names_that_it_lacked(bench, unknown, outage):
    with contextlib.closing(Upstream()) as vendor:
        for name in ("left", "new"):
            publish(bench.up, name, "1.0.0")
        member = proxy(bench, "npm", vendor, cache=EXPIRED)
        group = bench.repository("npm-group", members=[member, proxy(bench, "npm")])
        vendor.every = vendor.status(unknown)
        assert "x-pantera-stale" not in bench.admin.get(f"/{group}/left").headers
        wait_stored(bench.node, member, "left")
        vendor.every = outage
        assert bench.admin.get(f"/{group}/left").headers["x-pantera-stale"] == member
        assert figure_of(bench.admin, f'pantera_proxy_stale_answers_total{{repo="{member}"}}') == 1
        assert bench.admin.repo("GET", f"/{group}/new").status in (403, 503)


def test_an_absence_outlasts_a_restart_but_not_a_purge_or_another_remote(make_node):
    node = make_node()
    with contextlib.closing(Upstream()) as up:
        def save(url):
            repo = {"type": "file-proxy", "storage": "default", "remotes": [{"url": url}]}
            node.admin().must("PUT", "/repositories/p", {"repo": repo})
        save(up.url)
        for name in "ab":
            node.admin().get(f"/p/{name}", 404)
        wait_stored(node, "p", "b")
        node.kill()
        admin = node.start().admin()
        up.every = up.status(503)
        admin.get("/p/a", 404)
        assert up.count("a") == 1
        admin.must("DELETE", "/repositories/p/cache?path=a")
        admin.get("/p/a", 503)
        admin.get("/p/b", 404)
        save(f"{up.url}/other")
        admin.get("/p/b", 503)


def test_earlier_answers_do_not_wait_for_a_silent_upstream(bench):
    publish(bench.up, "left", "1.0.0")
    repo = proxy(bench, "npm", cache=EXPIRED)
    answers = {"left": 200, "none": 404, "left/-/left-9.0.0.tgz": 404}
    for path, status in answers.items():
        bench.admin.get(f"/{repo}/{path}", status)
    wait_stored(bench.node, repo, "9.0.0")
    bench.up.gate = threading.Event()
    for path, status in answers.items():
        assert repo in bench.admin.get(f"/{repo}/{path}", status).headers["x-pantera-stale"]
    bench.up.gate.set()
    publish(bench.up, "none", "1.0.0")
    wait_until("the new package", lambda: bench.admin.repo("GET", f"/{repo}/none").status == 200)


def test_a_lock_file_may_be_newer_than_the_index_but_cannot_flood_upstream(bench):
    publish(bench.up, "left", "1.0.0")
    repo = proxy(bench, "npm")
    bench.admin.get(f"/{repo}/right", 404)
    bench.admin.get(f"/{repo}/left")
    bench.admin.get(f"/{repo}/left/-/left-1.0.0.tgz")
    for name in ("left", "right"):
        publish(bench.up, name, "1.0.0", "1.0.1")
        bench.admin.get(f"/{repo}/{name}/-/{name}-1.0.1.tgz")
    for number in range(30):
        bench.admin.get(f"/{repo}/left/-/left-2.0.{number}.tgz", 404)
    assert bench.up.count("left") < 10


@pytest.mark.parametrize("kind, index, listing, path, data", [
    ("maven", "org/x/lib/maven-metadata.xml",
     b"<metadata><versioning><versions><version>2</version></versions></versioning></metadata>",
     "org/x/lib/2/lib-2.jar", b"PK\5\6" + bytes(18)),
    ("go", "x.example/!lib/@v/list", b"v1.0.0\n", "x.example/!lib/@v/v1.0.0.info", b'{"Version": "v1.0.0"}'),
], ids=["maven", "go"])
def test_a_listed_version_is_not_hidden_by_an_older_404(bench, kind, index, listing, path, data):
    repo = proxy(bench, kind)
    bench.admin.get(f"/{repo}/{path}", 404)
    bench.up.files.update({index: listing, path: data})
    bench.admin.get(f"/{repo}/{path}", 404)
    bench.admin.get(f"/{repo}/{index}")
    bench.admin.get(f"/{repo}/{path}")


@pytest.mark.long
def test_a_file_that_arrives_after_its_index_is_soon_found(bench):
    repo, path = proxy(bench, "npm"), "left/-/left-1.0.0.tgz"
    dist = b'{"tarball": "%s/%s"}' % (bench.up.url.encode(), path.encode())
    bench.up.files["left"] = b'{"versions": {"1.0.0": {"dist": %s}}}' % dist
    bench.admin.get(f"/{repo}/{path}", 404)
    bench.up.files[path] = b"\x1f\x8b"
    wait_until("the file", lambda: bench.admin.repo("GET", f"/{repo}/{path}").status == 200)


NOTICES = [("application/json", b'{"error": "maintenance"}'), ("text/plain", b"Service unavailable"),
           ("text/html", b""), ("text/html", b"<h1>Blocked</h1>"), ("a/b", b'<html><a href="ca.zip">CA</a>'),
           ("application/json", b'{"status": "error"}'), ("text/html", b"<p>Blocked</p>"), ("a/b", b"")]
INDEXES = {"npm": ("left", b'{"versions": {"1.0.0": {"dist": {"tarball": "left-1.0.0.tgz"}}}}'),
           "pypi": ("simple/left/", b'<a href="left-1.0.0.tar.gz">left-1.0.0.tar.gz</a>'),
           "maven": ("a/b/maven-metadata.xml", b"<metadata><versioning><versions><version>1.0.0</version>"
                                               b"</versions></versioning></metadata>")}


def answer_all(up, content_type, body):
    up.every = lambda request: request.answer(200, body, {"Content-Type": content_type})


@pytest.mark.parametrize("kind", INDEXES)
def test_a_notice_with_status_200_replaces_no_index(bench, kind):
    repo, (path, index) = proxy(bench, kind, cache=EXPIRED), INDEXES[kind]
    for answer in [("text/html", index), *NOTICES]:
        answer_all(bench.up, *answer)
        assert b"1.0.0" in bench.admin.get(f"/{repo}/{path}").body, answer


def test_a_firewalls_page_is_neither_a_first_index_nor_a_changed_file(bench):
    files = proxy(bench, "file", cache=EXPIRED, expiring_paths=["*"])
    for answer in (("text/plain", b"v1"), ("text/html", b"<html>Blocked</html>")):
        answer_all(bench.up, *answer)
        assert bench.admin.get(f"/{files}/stable").body == b"v1"
        wait_until("the copy", lambda: not figure_of(bench.admin, "pantera_proxy_flights"))
    bench.admin.get(f"/{proxy(bench, 'pypi')}/simple/left/", 502)


@pytest.mark.parametrize("name, status", [("v1.2", 200), ("tool", 200), ("tool.sig", 404)])
def test_a_missing_file_becomes_a_page_only_if_its_name_allows_that(bench, name, status):
    repo = proxy(bench, "file", cache=EXPIRED)
    bench.admin.get(f"/{repo}/{name}", 404)
    wait_stored(bench.node, repo, name)
    answer_all(bench.up, "text/html", b"<html>Notes</html>")
    bench.admin.get(f"/{repo}/{name}", status)


def test_an_offline_proxy_forwards_nothing(bench):
    repo = proxy(bench, "npm", offline=True)
    bench.admin.repo("POST", f"/{repo}/-/npm/v1/security/advisories/bulk", b'{"left": ["1.0.0"]}')
    bench.admin.repo("GET", f"/{repo}/-/v1/search?text=left")
    assert not bench.up.log


@pytest.mark.long
def test_a_purge_also_ends_an_absence_that_is_being_stored(bench):
    """Absences are stored in periodic batches, so some of these purges meet one."""
    repo = proxy(bench, "file")
    for name in map(str, range(300)):
        bench.admin.get(f"/{repo}/{name}", 404)
        bench.admin.must("DELETE", f"/repositories/{repo}/cache?path={name}")
        bench.admin.get(f"/{repo}/{name}", 404)
        assert bench.up.count(name) == 2


@pytest.mark.parametrize("challenge, credentials, status", [
    ({"WWW-Authenticate": "Basic"}, {}, 200), ({}, {}, 403),
    ({"WWW-Authenticate": "Basic"}, {"token": "expired"}, 403)])
def test_a_public_upstream_may_ask_for_a_password_for_unknown_names(bench, challenge, credentials, status):
    with contextlib.closing(Upstream()) as vendor:
        publish(bench.up, "left", "1.0.0")
        vendor.faults["left"] = vendor.status(401, {"Content-Type": "text/plain", **challenge})
        member = bench.repository("npm-proxy", remotes=[{"url": vendor.url, **credentials}])
        group = bench.repository("npm-group", members=[proxy(bench, "npm"), member])
        bench.admin.get(f"/{group}/unknown", 404)
        wait_stored(bench.node, member, "unknown")
        bench.admin.get(f"/{group}/left", status)
