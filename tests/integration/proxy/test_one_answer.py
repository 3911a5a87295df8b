# SPDX-License-Identifier: Apache-2.0
"""Shapes of real upstreams and groups in which index, download, policy and search could disagree."""

import contextlib
import hashlib
import json
import re
import threading
import time
from urllib.parse import urlencode

import pytest

from drivers import sha256
from go_kit import module_zip
from helm_kit import chart
from npm_kit import old_and_new, publish, tgz
from pantera import Node, wait_until
from stand_ins import BOTH
from upstream import Upstream

WEEK = {"duration": "P7D"}
WHEEL = "lib-1.0-py3-none-any.whl"
POM = """<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>
<artifactId>lib</artifactId><version>1.0</version><packaging>{}</packaging></project>"""


@pytest.fixture(scope="module", name="shared_node")
def node_with_dialects(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node")), config=BOTH).start()
    yield node, node.admin()
    node.stop()


def ago(days):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - days * 86400))


def maven(version, suffix="jar"):
    return f"org/example/lib/{version}/lib-{version}.{suffix}"


def status(bench, repo, path):
    return bench.admin.repo("GET", f"/{repo}/{path}").status


def fetch(bench, proxy, path):
    """Also waits until the proxy has stored the file."""
    got = bench.admin.get(f"/{proxy}/{path}")
    bench.admin.must("GET", f"/repositories/{proxy}/tree")
    return got


def offer_chart(bench, data, days=0, digest=None):
    entry = {"name": "lib", "version": "1.0.0", "created": ago(days), "urls": ["lib-1.0.0.tgz"]}
    bench.offer("index.yaml", {"entries": {"lib": [{**entry, "digest": digest or sha256(data)}]}})
    bench.up.files["lib-1.0.0.tgz"] = data


def offer_wheel(bench, data, folder=""):
    bench.up.files[f"{folder}lib/"] = f'<a href="{WHEEL}#sha256={sha256(data)}">{WHEEL}</a>'.encode()
    bench.up.headers[f"{folder}lib/"] = {"Content-Type": "text/html"}
    bench.up.add(f"{folder}lib/{WHEEL}", data, days=900)


def offer_module(bench, version, days):
    stem = f"pub.example/lib/@v/{version}"
    for path in (f"{stem}.info", "pub.example/lib/@latest"):
        bench.offer(path, {"Version": version, "Time": ago(days)})
    bench.up.files[f"{stem}.mod"] = b"module pub.example/lib\n"
    bench.up.files[f"{stem}.zip"] = module_zip("pub.example/lib", version)


def refusals(bench, repo, package):
    query = urlencode({"repository": repo, "package": package})
    steps = bench.admin.must("GET", f"/explain?{query}")["steps"]
    return " ".join(s["text"] for s in steps if (s["step"], s["verdict"]) == ("policy", "refused"))


# --- members ---


@pytest.mark.parametrize("shape", ["wide", "deep"])
def test_a_large_group_keeps_its_last_member(bench, shape):
    old_and_new(bench.up, "lib", {"1.0.0": ago(9)})
    proxy, own, ours = bench.proxy("npm"), bench.repository("npm"), tgz("lib", "1.0.0", {"ours": ""})
    publish(bench.admin, "lib", "1.0.0", repo=own, data=ours)
    inner = bench.repository("npm-group", members=[proxy])
    grown, members = bench.repository("npm-group", members=[proxy, inner]), [own]
    if shape == "wide":
        teams = [bench.repository("npm") for _ in range(256)]
        members.insert(0, bench.repository("npm-group", members=teams))
    for _ in range(40 if shape == "deep" else 0):
        members = [bench.repository("npm-group", members=members)]
    assert bench.admin.get(f"/{grown}/lib/-/lib-1.0.0.tgz").body != ours
    bench.admin.must("PUT", f"/repositories/{inner}", {"repo": {"type": "npm-group", "members": members}})
    for group in (grown, bench.repository("npm-group", members=[proxy, inner])):
        dist = bench.admin.get(f"/{group}/lib").json()["versions"]["1.0.0"]["dist"]
        assert (dist["shasum"], bench.follow(dist["tarball"]).body) == (hashlib.sha1(ours).hexdigest(), ours)


@pytest.mark.parametrize("stored", [b"first", pytest.param(b"other", marks=pytest.mark.long)])
def test_a_silent_upstream_is_passed_over_only_for_the_listed_bytes(bench, stored):
    offer_wheel(bench, b"first", "a/")
    offer_wheel(bench, stored, "b/")
    members, ended, answered = [bench.proxy("pypi", "/a"), bench.proxy("pypi", "/b")], threading.Event(), []

    def hesitate(request):
        ended.wait(25 if stored == b"first" else 5)
        answered.append(True)
        request.answer(200, b"first")

    bench.up.faults[f"a/lib/{WHEEL}"] = hesitate
    fetch(bench, members[1], f"lib/1.0/{WHEEL}")
    got = bench.admin.get(f"/{bench.repository('pypi-group', members=members)}/lib/1.0/{WHEEL}")
    waited = bool(answered)
    ended.set()
    assert (got.body, waited) == (b"first", stored != b"first")


def answer_slowly(data):
    """A group waits two seconds before it turns to another member."""
    def answer(request):
        time.sleep(3)
        request.answer(200, data)

    return answer


def download_during_silence(bench, group, silent_path):
    """The wheel, which must arrive before upstream answers for that path."""
    ended, answered = threading.Event(), []

    def hesitate(request):
        ended.wait(8)
        answered.append(True)
        request.answer(500, b"")

    bench.up.faults[silent_path] = hesitate
    got, waited = bench.admin.get(f"/{group}/lib/1.0/{WHEEL}"), bool(answered)
    ended.set()
    assert not waited
    return got.body


@pytest.mark.long
def test_a_silent_upstream_that_lacks_the_file_is_passed_over_for_an_unlisted_copy(bench):
    offer_described_wheel(bench, "first", 30)
    offer_page(bench, "second", [])
    first, second = bench.proxy("pypi", "/first", cooldown=WEEK), bench.proxy("pypi", "/second")
    group = bench.repository("pypi-group", members=[first, second])
    fetch(bench, first, f"lib/1.0/{WHEEL}")
    offer_page(bench, "first", [])
    fetch(bench, group, "simple/lib/")
    assert download_during_silence(bench, group, "second/lib/") == b"first"


@pytest.mark.long
@pytest.mark.parametrize("refused", ["a young entry before it", "a blocked copy after it"])
def test_a_slow_member_answers_if_the_policy_refuses_the_other(bench, refused):
    offer_described_wheel(bench, "slow", 30, "same")
    offer_described_wheel(bench, "other", 1, "same")
    slow = bench.proxy("pypi", "/slow")
    if refused == "a young entry before it":
        members = [bench.proxy("pypi", "/other", cooldown=WEEK), slow]
    else:
        members = [slow, bench.proxy("pypi", "/other")]
        fetch(bench, members[1], f"lib/1.0/{WHEEL}")
        bench.block(format="pypi", package="lib", versions="1.0", exempt=[slow])
    bench.up.faults[f"slow/lib/{WHEEL}"] = answer_slowly(b"same")
    assert fetch(bench, bench.repository("pypi-group", members=members), f"lib/1.0/{WHEEL}").body == b"same"


@pytest.mark.long
def test_an_unlisted_copy_answers_for_a_file_that_is_listed_without_a_digest(bench):
    offer_described_wheel(bench, "first", 30)
    offer_page(bench, "second", [{"filename": WHEEL, "url": WHEEL, "hashes": {}}])
    members = [bench.proxy("pypi", "/first"), bench.proxy("pypi", "/second")]
    fetch(bench, members[0], f"lib/1.0/{WHEEL}")
    offer_page(bench, "first", [])
    group = bench.repository("pypi-group", members=members)
    fetch(bench, group, "simple/lib/")
    bench.up.add(f"second/lib/{WHEEL}", b"second", days=900)
    assert WHEEL.encode() in fetch(bench, group, "simple/lib/").body
    assert fetch(bench, group, f"lib/1.0/{WHEEL}").body == b"first"


@pytest.mark.long
def test_a_cached_file_outlasts_a_silent_upstream_when_its_index_has_left_the_cache(bench):
    offer_described_wheel(bench, "first", 30)
    first = bench.proxy("pypi", "/first")
    group = bench.repository("pypi-group", members=[first, bench.proxy("pypi", "/second")])
    fetch(bench, group, f"lib/1.0/{WHEEL}")
    bench.admin.must("DELETE", f"/repositories/{first}/cache?path=.pypi/lib.json")
    assert download_during_silence(bench, group, "first/lib/") == b"first"


def offer_page(bench, folder, files):
    bench.offer(f"{folder}/lib/", {"meta": {"api-version": "1.1"}, "name": "lib", "files": files})
    bench.up.headers[f"{folder}/lib/"] = {"Content-Type": "application/vnd.pypi.simple.v1+json"}


def offer_described_wheel(bench, folder, days, build=None):
    """With `days` None, the page has no date. The files always have an old Last-Modified."""
    build = build or folder
    data = f"Metadata-Version: 2.1\nName: lib\nVersion: 1.0\nSummary: {build}\n".encode()
    wheel = {"filename": WHEEL, "url": WHEEL, "hashes": {"sha256": sha256(build.encode())},
             "core-metadata": {"sha256": sha256(data)}}
    offer_page(bench, folder, [wheel if days is None else {**wheel, "upload-time": ago(days)}])
    bench.up.add(f"{folder}/lib/{WHEEL}", build.encode(), days=900)
    bench.up.add(f"{folder}/lib/{WHEEL}.metadata", data, days=900)


def summary_in(bench, group):
    return fetch(bench, group, f"lib/1.0/{WHEEL}.metadata").body.split()[-1].decode()


def summary_from(bench, *members):
    return summary_in(bench, bench.repository("pypi-group", members=members))


@pytest.mark.parametrize("is_cached", [False, True])
def test_the_metadata_of_a_wheel_comes_from_the_member_that_owns_the_wheel(bench, is_cached):
    offer_described_wheel(bench, "young", 1)
    offer_described_wheel(bench, "old", 30)
    young, old = (bench.proxy("pypi", folder, cooldown=WEEK) for folder in ("/young", "/old"))
    if is_cached:
        assert summary_from(bench, young) == "young"
    assert summary_from(bench, young, old) == "young"
    assert summary_from(bench, young, bench.proxy("pypi", "/empty")) == "young"


@pytest.mark.parametrize("cached", [[], [".metadata"], [""]], ids=["cold", "metadata", "wheel"])
@pytest.mark.parametrize("other_build", ["first", "second"])
def test_a_wheel_with_a_new_date_is_listed_only_with_the_same_bytes(bench, cached, other_build):
    offer_described_wheel(bench, "first", 30)
    offer_described_wheel(bench, "second", 30, other_build)
    first, second = (bench.proxy("pypi", folder, cooldown=WEEK) for folder in ("/first", "/second"))
    for suffix in cached:
        fetch(bench, first, f"lib/1.0/{WHEEL}{suffix}")
    offer_described_wheel(bench, "first", 1)
    group = bench.repository("pypi-group", members=[first, second])
    page = fetch(bench, group, "simple/lib/").body.decode()
    if other_build == "second" and cached != [""]:
        assert WHEEL not in page and status(bench, group, f"lib/1.0/{WHEEL}") == 403
        return
    metadata, wheel = (fetch(bench, group, f"lib/1.0/{WHEEL}{suffix}").body for suffix in (".metadata", ""))
    assert wheel == metadata.split()[-1] == b"first"
    assert sha256(wheel) in page and sha256(metadata) in page


@pytest.mark.parametrize("known", ["a POM", "the version list", "nothing", "that it lacks the jar"])
def test_a_failing_maven_proxy_keeps_a_version_that_it_is_known_to_have(bench, known):
    listing = "org/example/lib/maven-metadata.xml"
    versions = b"<metadata><versioning><versions><version>1.0</version></versions></versioning></metadata>"
    pom, jar = maven("1.0", "pom"), module_zip("pub.example/lib", "v1.0.0")
    bench.up.files |= {f"a/{pom}": POM.format("jar").encode(), f"a/{listing}": versions}
    bench.up.files[f"b/{maven('1.0')}"] = jar
    group = bench.repository("maven-group", members=[bench.proxy("maven", url) for url in ("/a", "/b")])
    paths = {"a POM": [pom], "the version list": [listing], "that it lacks the jar": [pom, maven("1.0")]}
    for path in paths.get(known, ()):
        bench.admin.get(f"/{group}/{path}")
    for suffix in ("", ".sha1"):
        bench.up.faults[f"a/{maven('1.0')}{suffix}"] = bench.up.status(500)
    assert status(bench, group, maven("1.0")) == (502 if known in ("a POM", "the version list") else 200)


@pytest.mark.parametrize("not_there", [403, 404])
def test_a_jar_comes_from_a_later_member_if_the_owner_of_its_pom_lacks_it(bench, not_there):
    bench.up.files[f"a/{maven('1.0', 'pom')}"] = POM.format("jar").encode()
    bench.up.files[f"b/{maven('1.0')}"] = module_zip("pub.example/lib", "v1.0.0")
    bench.up.faults[f"a/{maven('1.0')}"] = lambda request: request.answer(not_there, b"")
    first = bench.repository("maven-proxy", remotes=[{"url": f"{bench.up.url}/a"}],
                             cache={"negative": {"enabled": False}})
    group = bench.repository("maven-group", members=[first, bench.proxy("maven", "/b")])
    assert [status(bench, group, maven("1.0", suffix)) for suffix in ("pom", "jar")] == [200, 200]


def test_a_mirror_that_catches_up_does_not_put_a_cached_jar_in_cooldown(bench):
    jar, cache = module_zip("pub.example/lib", "v1.0.0"), {"negative": {"ttl": "1s"}}
    members = [bench.repository("maven-proxy", remotes=[{"url": bench.up.url + folder}], cache=cache,
                                cooldown=WEEK) for folder in ("/a", "/b")]
    group = bench.repository("maven-group", members=members)
    for folder, days in ("b", 30), ("a", 0.1):
        bench.up.add(f"{folder}/{maven('1.0')}", jar, days=days)
        bench.up.files[f"{folder}/{maven('1.0')}.sha1"] = hashlib.sha1(jar).hexdigest().encode()
        assert fetch(bench, group, maven("1.0")).body == jar
    time.sleep(2)  # The 404 expires, and is stored for outages.
    assert [status(bench, repo, maven("1.0")) for repo in (members[0], group)] == [403, 200]


def test_a_cached_index_does_not_wait_for_the_dates_of_a_silent_upstream(bench):
    offer_wheel(bench, b"wheel")
    bench.up.files["lib/"] += b'<a href="lib-1.1.tar.gz">lib-1.1.tar.gz</a>'
    proxy, ended, answered = bench.proxy("pypi", cooldown=WEEK), threading.Event(), []
    fetch(bench, proxy, f"lib/1.0/{WHEEL}")

    def hesitate(request):
        ended.wait(9)
        answered.append(True)
        request.answer(500, b"")

    bench.up.every = hesitate
    page, waited = bench.admin.get(f"/{proxy}/simple/lib/").body, bool(answered)
    ended.set()
    assert WHEEL.encode() in page and not waited


def test_a_young_file_does_not_hold_back_the_old_files_of_its_version(bench):
    sources = maven("1.0").replace(".jar", "-sources.jar")
    for path, days in (maven("1.0"), 400), (sources, 1):
        bench.up.add(path, module_zip("pub.example/lib", "v1.0.0"), days=days)
    proxy = bench.proxy("maven", cooldown=WEEK)
    assert status(bench, proxy, sources) == 403
    wait_until("the rejection is recorded", lambda: refusals(bench, proxy, "org.example:lib@1.0"))
    assert status(bench, proxy, maven("1.0")) == 200


def test_cached_metadata_follows_a_later_change_of_the_page(bench):
    for folder in ("first", "second"):
        offer_described_wheel(bench, folder, 30)
    members = [bench.proxy("pypi", folder, cooldown=WEEK) for folder in ("/first", "/second")]
    group = bench.repository("pypi-group", members=members)  # A further one would clear what is remembered.
    assert [summary_in(bench, group) for _ in range(2)] == ["first", "first"]
    offer_page(bench, "first", [])
    fetch(bench, members[0], "simple/lib/")
    assert summary_in(bench, group) == "second"


def test_an_unpublished_name_hides_no_other_member(bench):
    old_and_new(bench.up, "lib", {"1.0.0": ago(30)})
    bench.offer("gone/lib", {"name": "lib", "time": {"unpublished": {"time": ago(8), "versions": ["9.0.0"]}}})
    gone = bench.proxy("npm", "/gone")
    group = bench.repository("npm-group", members=[gone, bench.proxy("npm")])
    assert status(bench, gone, "lib") == 404
    assert list(bench.admin.get(f"/{group}/lib").json()["versions"]) == ["1.0.0"]
    assert status(bench, group, "lib/-/lib-1.0.0.tgz") == 200


def test_an_upload_parses_no_index_of_an_upstream(bench):
    def documents_made():
        text = bench.admin.request(bench.node.metrics_port, "GET", "/metrics").body.decode()
        return int(re.search(r"^pantera_documents_made_total (\d+)", text, re.M)[1])

    offer_chart(bench, chart("lib", "1.0.0"))
    (group, hosted), made = bench.group("helm"), []
    for name in ("a", "z"):
        bench.admin.put(f"/{hosted}/{name}-1.0.0.tgz", chart(name, "1.0.0"))
        before, entries = documents_made(), bench.admin.get(f"/{group}/index.yaml").json()["entries"]
        made.append(documents_made() - before)
    assert list(entries) == ["a", "lib", "z"]
    assert made == [3, 2]  # the lines of each changed member, and the merge


# --- files that change, and upstreams that are wrong ---


@pytest.mark.parametrize(
    ("kind", "path", "fixed"),
    [
        ("maven", maven("1.0-SNAPSHOT"), maven("1.0")),
        ("maven", "archetype-catalog.xml", "org/example/lib/1.0-SNAPSHOT/lib-1.0-20260101.000000-1.jar"),
        ("file", "v3/main/x86_64/APKINDEX.tar.gz", "v3/main/x86_64/lib-1.0-r0.apk"),
        ("file", "src/contrib/PACKAGES.gz", "other/PACKAGES.gz"),
    ],
)
def test_a_file_that_changes_expires(bench, kind, path, fixed):
    keys = {"expiring_paths": ["APKINDEX.tar.gz", "src/*/PACKAGES*"]} if kind == "file" else {}
    proxy = bench.proxy(kind, **keys)
    patient = bench.repository(f"{kind}-proxy", remotes=[{"url": bench.up.url}], **keys)
    for data in (b"<first/>", b"<second/>"):
        for name in (path, fixed):
            bench.up.files |= {name: data, f"{name}.sha1": hashlib.sha1(data).hexdigest().encode()}
        assert fetch(bench, proxy, path).body == data
        assert fetch(bench, proxy, fixed).body == fetch(bench, patient, path).body == b"<first/>"
        if kind == "maven":
            assert fetch(bench, proxy, f"{path}.sha1").body[:40] == bench.up.files[f"{path}.sha1"]
    bench.up.every = bench.up.status(500)
    assert fetch(bench, proxy, path).body == b"<second/>"


@pytest.mark.parametrize(("kind", "path"), [("helm", "charts/lib-1.0.0.tgz"), ("file", "lib-1.0.0.tgz")])
def test_an_accepted_digest_replaces_a_wrong_one(bench, kind, path):
    data = chart("lib", "1.0.0")
    offer_chart(bench, data, digest="0" * 64)
    bench.up.headers["lib-1.0.0.tgz"] = {"X-Checksum-Sha256": "0" * 64} if kind == "file" else {}
    proxy = bench.proxy(kind, accept_files={path: sha256(data)})
    assert fetch(bench, proxy, path).body == data
    offer_chart(bench, data, days=1, digest="0" * 64)
    fetch(bench, proxy, "index.yaml")
    assert (fetch(bench, proxy, path).body, bench.up.count("lib-1.0.0.tgz")) == (data, 1)
    for keys in ({}, {"accept_files": {path: "1" * 64}}):
        assert bench.admin.is_withheld(f"/{bench.proxy(kind, **keys)}/{path}")


@pytest.mark.parametrize("path", ["simple/lib/", f"lib/1.0/{WHEEL}"])
def test_refuses_unknown_needs_no_group(bench, path):
    bench.up.every = bench.up.status(403)
    proxy = bench.repository("pypi-proxy", remotes=[{"url": bench.up.url, "refuses_unknown": True}])
    assert [status(bench, repo, path) for repo in (proxy, bench.proxy("pypi"))] == [404, 403]


@pytest.mark.parametrize("script", ["preinstall", "install", "postinstall", "test"])
def test_the_abbreviated_document_tells_of_install_scripts(bench, script):
    old_and_new(bench.up, "lib", {"1.0.0": ago(30)})
    document = json.loads(bench.up.files["lib"])
    document["versions"]["1.0.0"]["scripts"] = {script: "node setup.js"}
    bench.offer("lib", document)
    accept = {"Accept": "application/vnd.npm.install-v1+json"}
    got = bench.admin.repo("GET", f"/{bench.proxy('npm')}/lib", headers=accept).json()
    assert got["versions"]["1.0.0"].get("hasInstallScript", False) == (script != "test")


# --- descriptors of blocked versions ---


def repositories_with(bench, kind, paths):
    """A hosted repository, a warm and a cold proxy, and groups. All have these files of upstream."""
    hosted, warm = bench.repository(kind), bench.proxy(kind)
    for path in paths:
        bench.admin.put(f"/{hosted}/{path}", fetch(bench, warm, path).body)
    groups = [bench.repository(f"{kind}-group", members=[m, warm]) for m in (hosted, bench.proxy(kind))]
    return [hosted, warm, bench.proxy(kind), *groups]


@pytest.mark.parametrize(
    ("packaging", "by_digest", "expected"), [("jar", False, 200), ("pom", False, 403), ("jar", True, 403)]
)
def test_only_the_pom_of_a_blocked_library_is_readable(bench, packaging, by_digest, expected):
    pom = POM.format(packaging).encode()
    bench.up.files = {maven("1.0", "pom"): pom, maven("1.0"): b"code"}
    repos = repositories_with(bench, "maven", bench.up.files)
    bench.block(format="maven", package="org.example:lib", versions="[1.0,2.0)")
    if by_digest:
        bench.block(digest=f"sha256:{sha256(pom)}")
    for repo in repos * 2:
        assert [status(bench, repo, path) for path in bench.up.files] == [expected, 403], repo


def test_only_the_go_mod_of_a_blocked_version_is_readable(bench):
    stem = "pub.example/lib/@v/v0.3.0"
    offer_module(bench, "v0.3.0", 900)
    repos = repositories_with(bench, "go", [f"{stem}.zip"])
    bench.block(format="go", package="pub.example/lib", versions="<0.3.8")
    for repo in repos:
        assert [status(bench, repo, stem + end) for end in (".mod", ".zip", ".info")] == [200, 403, 403], repo


def test_a_file_that_turns_out_blocked_is_not_replaced_by_other_bytes(bench):
    """npm's index has no SHA-256, so it lists the first member's file, and npm would report tampering."""
    path, mirror = "twin/-/twin-1.0.0.tgz", Upstream()
    old_and_new(bench.up, "twin", {"1.0.0": ago(30)})
    mirror.files[path] = b"another build"
    version = {"name": "twin", "version": "1.0.0", "dist": {"tarball": f"{mirror.url}/{path}"}}
    mirror.files["twin"] = json.dumps({"name": "twin", "versions": {"1.0.0": version}}).encode()
    second = bench.repository("npm-proxy", remotes=[{"url": mirror.url}])
    group = bench.repository("npm-group", members=[bench.proxy("npm"), second])
    bench.block(digest=f"sha256:{sha256(bench.up.files[path])}")
    with contextlib.closing(mirror):
        assert [status(bench, repo, path) for repo in (group, second, group)] == [403, 200, 403]


def test_a_plugin_in_the_ivy_layout_of_sbt_is_owned_and_can_be_blocked(bench):
    group, hosted = bench.group("maven")
    ours, theirs = (f"org.acme/plugin/scala_2.12/sbt_1.0/{version}/jars/plugin.jar" for version in "19")
    bench.up.files[theirs] = b"theirs"
    assert status(bench, group, theirs) == 200
    bench.admin.put(f"/{hosted}/{ours}", b"ours")
    bench.block(format="maven", package="org.acme:plugin", versions="1")
    assert [status(bench, group, path) for path in (ours, theirs)] == [403, 404]
    assert bench.admin.repo("DELETE", f"/{hosted}/{ours}").status == 204
    assert status(bench, group, theirs) == 404


# --- dates ---


def test_a_young_commit_is_no_latest_version(bench):
    """go goes on after a 404, but stops at a 403."""
    bench.up.files["pub.example/lib/@v/list"] = b""
    offer_module(bench, "v0.0.0-20260101000000-bbcdefabcdef", 1)
    assert status(bench, bench.proxy("go"), "pub.example/lib/@latest") == 200
    assert status(bench, bench.proxy("go", cooldown=WEEK), "pub.example/lib/@latest") == 404


def test_a_chart_keeps_its_age_until_its_bytes_change(bench):
    proxy, path = bench.proxy("helm", cooldown=WEEK), "charts/lib-1.0.0.tgz"
    served = chart("lib", "1.0.0", files={"notes": "a"})
    for data, days in ((served, 100), (served, 0), (chart("lib", "1.0.0", files={"notes": "b"}), 0)):
        offer_chart(bench, data, days)
        (entry,) = fetch(bench, proxy, "index.yaml").json()["entries"]["lib"]
        assert (entry["digest"], fetch(bench, proxy, path).body) == (sha256(served), served)
    bench.admin.must("DELETE", f"/repositories/{proxy}/artifacts", {"path": path})
    assert "lib" not in fetch(bench, proxy, "index.yaml").json()["entries"]
    assert status(bench, proxy, path) == 403


def test_a_copy_has_the_date_of_upstream(bench):
    path, proxy = maven("1.0", "pom"), bench.proxy("maven")
    bench.up.add(path, POM.format("jar").encode(), days=400)
    for got in (fetch(bench, proxy, path), bench.admin.repo("HEAD", f"/{proxy}/{path}")):
        assert got.headers["Last-Modified"] == bench.up.headers[path]["Last-Modified"]


def test_explain_knows_why_the_index_lacks_a_version(bench):
    old_and_new(bench.up, "lib", {"0.9.0": ago(40), "1.0.0": ago(30), "1.1.0": ago(1)})
    proxy = bench.proxy("npm", cooldown=WEEK)
    bench.block(digest="sha256:" + sha256(fetch(bench, proxy, "lib/-/lib-1.0.0.tgz").body))
    assert list(fetch(bench, proxy, "lib").json()["versions"]) == ["0.9.0"]
    assert "TOO_YOUNG" in refusals(bench, proxy, "lib@1.1.0")
    assert "steals tokens" in refusals(bench, proxy, "lib@1.0.0")
    assert refusals(bench, proxy, "lib@0.9.0") == refusals(bench, proxy, "lib@7.0.0") == ""
    assert bench.admin.must("GET", f"/repositories/{proxy}/packages/lib")["latest"] == "0.9.0"


# --- lists and searches ---


@pytest.mark.parametrize("is_open", [False, True], ids=["our name", "allow_upstream"])
def test_searches_offer_what_the_group_serves(bench, is_open):
    admin, (group, hosted) = bench.admin, bench.group("maven", allow_upstream=["org.*"] * is_open)
    bench.up.files[maven("9.0")] = b"theirs"
    fetch(bench, admin.must("GET", f"/repositories/{group}")["repo"]["members"][0], maven("9.0"))
    for version in ("1.0", "1.1"):
        admin.put(f"/{hosted}/{maven(version)}", version.encode())
    versions, nexus = ["1.0", "1.1", *["9.0"] * is_open], "/service/rest/v1/search/assets"
    answers = [
        admin.api("GET", f"/search?q=lib&repo={group}"),
        admin.get(f"{nexus}?repository={group}"),
        admin.repo("POST", "/artifactory/api/search/aql", f'items.find({{"repo":"{group}"}})'.encode()),
    ]
    for answer in answers:
        assert sorted(set(re.findall(r"lib-([\d.]+)\.jar", answer.body.decode()))) == versions, answer
    for latest in [*reversed(versions), None]:
        for path in (f"/repositories/{group}/packages?limit=1", f"/search/packages?q=lib&repo={group}"):
            page = admin.must("GET", path)
            assert ([item.get("latest") for item in page["items"]], page["hasMore"]) == ([latest], False)
        moved = admin.repo("GET", f"{nexus}/download?repository={group}&maven.extension=jar&sort=version")
        assert moved.headers["Location"].endswith(maven(latest or versions[-1]))
        if latest:
            bench.block(format="maven", package="org.example:lib", versions=latest)


def test_a_search_hides_copies_in_our_folders(bench):
    (group, hosted), bench.up.files = bench.group("file"), {"ours/tool-a": b"a", "theirs/tool-b": b"b"}
    for path in bench.up.files:
        fetch(bench, bench.admin.must("GET", f"/repositories/{group}")["repo"]["members"][0], path)
    bench.admin.put(f"/{hosted}/ours/tool-c", b"c")
    found = bench.admin.must("GET", f"/search?q=tool&repo={group}")["items"]
    assert {item["artifact_path"] for item in found} == {"ours/tool-c", "theirs/tool-b"}


def test_the_page_of_a_version_shows_its_owner_even_if_it_is_blocked_there(bench):
    members = [bench.repository("maven"), bench.repository("maven")]
    path = f"/repositories/{bench.repository('maven-group', members=members)}/packages/org.example:lib"
    for member in members:
        bench.admin.put(f"/{member}/{maven('1.0')}", member.encode())
    bench.block(digest="sha256:" + sha256(members[0].encode()))
    page = bench.admin.must("GET", f"{path}?version=1.0")
    assert (page["repository"], "blocked" in page["versions"][0]) == (members[0], True)
