# SPDX-License-Identifier: Apache-2.0
"""Conan: version ranges, lists of files and binary packages, and what an upload may change."""

import glob
import hashlib
import os
import time
from urllib.parse import quote

import pytest

from conan_kit import RECIPE, Conan
from format_bench import tarred

RREV, PREV, OLD = "a" * 32, "b" * 32, "2020-01-01T00:00:00.000+0000"
INFO = "[settings]\nos=Linux\n"


def revision(repo, reference="lib/1.0/_/_"):
    return f"/{repo}/v2/conans/{reference}/revisions/{RREV}"


def manifest(files, seconds=1):
    lines = [f"{name}: {hashlib.md5(text.encode()).hexdigest()}\n" for name, text in sorted(files.items())]
    return f"{seconds}\n{''.join(lines)}"


def recipe(bench, repo, reference="lib/1.0/_/_"):
    path = revision(repo, reference)
    bench.admin.put(f"{path}/files/conanfile.py", "x")
    bench.admin.put(f"{path}/files/conanmanifest.txt", manifest({"conanfile.py": "x"}))
    return path


def binary(bench, recipe_path, package_id, finished=True):
    path = f"{recipe_path}/packages/{package_id}/revisions/{PREV}"
    bench.admin.put(f"{path}/files/conan_package.tgz", tarred({"lib/a.a": "a", "lib/b.a -> a.a": ""}))
    bench.admin.put(f"{path}/files/conaninfo.txt", INFO)
    if finished:
        files = {"conaninfo.txt": INFO, "lib/a.a": "a", "lib/b.a": "a.a"}
        bench.admin.put(f"{path}/files/conanmanifest.txt", manifest(files))
    return path


def search(bench, repo, pattern):
    return sorted(bench.admin.get(f"/{repo}/v2/conans/search?q={quote(pattern, safe='')}").json()["results"])


def offer(bench, pattern, dates):
    """`dates`: reference → time of its revision."""
    bench.offer(f"v2/conans/search?q={quote(pattern, safe='')}", {"results": list(dates)})
    for reference, date in dates.items():
        folder = reference.replace("@", "/") if "@" in reference else f"{reference}/_/_"
        bench.offer(f"v2/conans/{folder}/revisions", {"revisions": [{"revision": RREV, "time": date}]})


def test_a_search_matches_as_the_client_does(bench):
    """The client takes every result of `lib/*` for a version of lib."""
    repo = bench.repository("conan")
    assert search(bench, repo, "*") == []
    for reference in ("lib/1.0/_/_", "lib/2.0/acme/stable", "mylib/9.0/_/_", "lib2/9.0/_/_"):
        binary(bench, recipe(bench, repo, reference), "p1")
    bench.admin.put(revision(repo, "lib/3.0/_/_") + "/files/conanfile.py", "the manifest never came")
    for pattern, found in {
        "lib/*": ["lib/1.0", "lib/2.0@acme/stable"],
        "LIB": ["lib/1.0", "lib/2.0@acme/stable"],
        "*/*@acme/*": ["lib/2.0@acme/stable"],
        "*lib/?.0": ["lib/1.0", "lib/2.0@acme/stable", "mylib/9.0"],
        "li": [],
        "../x": [],
    }.items():
        assert search(bench, repo, pattern) == found, pattern
    assert bench.admin.get(f"/{repo}/v2/conans/search?q=LIB&ignorecase=False").json() == {"results": []}


def test_a_range_gets_the_allowed_versions_of_upstream(bench):
    now = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    offer(bench, "zip/*", {"zip/1.1@_/_": OLD, "zip/1.2": OLD, "zip/1.3": now, "no reference": OLD})
    every = ["zip/1.1", "zip/1.2", "zip/1.3"]
    assert search(bench, bench.proxy("conan"), "zip/*") == every
    assert search(bench, bench.group("conan")[0], "zip/*") == every
    assert not bench.asked("revisions")  # without a policy, one request is enough
    cooled = bench.proxy("conan", cooldown={"duration": "P7D"})
    assert search(bench, cooled, "zip/*") == ["zip/1.1", "zip/1.2"]
    bench.block(format="conan", package="zip/1.2/_/_")
    assert search(bench, cooled, "zip/*") == ["zip/1.1"]
    assert b"steals tokens" in bench.admin.get(f"/{cooled}/v2/conans/zip/1.2/_/_/latest", 403).body
    assert search(bench, cooled, "unknown/*") == []


def test_a_group_keeps_its_names_from_upstream(bench):
    group, hosted = bench.group("conan", deny_upstream=["secret/*"])
    path = recipe(bench, hosted, "corp/1.0/_/_")
    recipe(bench, hosted, "zip/1.0/acme/stable")
    offer(bench, "corp/*", {"corp/9.0": OLD})
    offer(bench, "zip/*", {"zip/1.3": OLD})
    offer(bench, "*", {"corp/9.0": OLD, "secret/1.0": OLD, "zip/1.3": OLD})
    for pattern in ("corp/*", "corp", "Corp*", "*corp*"):
        assert search(bench, group, pattern) == ["corp/1.0"]
    assert search(bench, group, "secret/*") == []
    assert search(bench, group, "zip/*@acme/stable") == ["zip/1.0@acme/stable"]
    bench.admin.get(revision(group, "corp/1.0/_/_") + "/packages/p1/latest", 404)
    assert search(bench, group, "*") == ["corp/1.0", "zip/1.0@acme/stable", "zip/1.3"]
    assert "zip/1.3" in search(bench, group, "zip/*")  # our zip has a user, so it is another package
    assert bench.admin.repo("DELETE", path).status == 200
    assert search(bench, group, "corp/*") == []
    assert not bench.asked("corp") + bench.asked("secret") + bench.asked("acme")


def test_a_search_does_not_hide_a_failed_or_blocked_upstream(bench):
    (strict, _), (partial, hosted) = bench.group("conan"), bench.group("conan", partial_indexes=True)
    recipe(bench, hosted)
    bench.up.every = bench.up.status(500)
    assert bench.admin.repo("GET", f"/{strict}/v2/conans/search?q=*").status == 502
    r = bench.admin.get(f"/{partial}/v2/conans/search?q=*")
    assert r.json() == {"results": ["lib/1.0"]} and r.headers["X-Pantera-Partial"]
    bench.up.every = None
    bench.block(upstream=bench.up.url)
    assert b"steals tokens" in bench.admin.get(f"/{strict}/v2/conans/search?q=zip", 403).body
    assert not bench.asked("zip")


def test_only_complete_binary_packages_are_listed(bench):
    repo = bench.repository("conan")
    bench.admin.get(revision(repo) + "/search", 404)
    path = recipe(bench, repo)
    assert bench.admin.get(f"{path}/search").json() == {}
    binary(bench, path, "kept")
    bench.admin.get(binary(bench, path, "broken", finished=False) + "/files", 404)
    assert bench.admin.repo("DELETE", binary(bench, path, "removed")).status == 200
    assert bench.admin.get(f"{path}/search").json() == {"kept": {"content": INFO}}
    assert bench.admin.repo("DELETE", f"{path}/packages").status == 200
    assert bench.admin.get(f"{path}/search").json() == {}


@pytest.mark.parametrize(
    "text", [b"os=Linux\n", b"[settings]\n[settings]\n", b"[Settings\n", b"[settings]\n\xff"]
)
def test_unreadable_settings_harm_no_other_binary_package(bench, text):
    path = revision(bench.repository("conan")) + f"/packages/p1/revisions/{PREV}/files/conaninfo.txt"
    r = bench.admin.repo("PUT", path, text)
    assert r.status == 400 and b"conaninfo.txt" in r.body, r
    listed = {"good": {"content": INFO}, "bad": {"content": text.decode("latin-1")[:-1] + "\n[1]"}}
    bench.offer(f"v2/conans/lib/1.0/_/_/revisions/{RREV}/search", listed)
    got = bench.admin.get(revision(bench.proxy("conan")) + "/search").json()
    assert got == {"good": {"content": INFO}, "bad": {"content": ""}}


def test_metadata_is_listed_and_can_change(bench):
    path = recipe(bench, bench.repository("conan"))
    for files in (f"{path}/files", binary(bench, path, "p1") + "/files"):
        for name in ("metadata/tests.xml", "metadata/logs/x86/build log.txt"):
            for text in (b"one", b"two"):
                bench.admin.put(f"{files}/{quote(name)}", text)
                assert bench.admin.get(f"{files}/{quote(name)}").body == text
            assert name in bench.admin.get(files).json()["files"]


def test_the_next_build_completes_an_upload_that_broke_off(bench):
    path = revision(bench.repository("conan"))
    listed = manifest({"conanfile.py": "x", "conandata.yml": "y", "export_source/a.c": "z"})
    bench.admin.put(f"{path}/files/conan_export.tgz", b"first attempt")
    bench.admin.put(f"{path}/files/conanfile.py", b"first attempt")
    bench.admin.put(f"{path}/files/conan_export.txz", b"another compression")
    bench.admin.put(f"{path}/files/conanfile.py", b"x")
    r = bench.admin.repo("PUT", f"{path}/files/conanmanifest.txt", listed)
    assert r.status == 400 and b"conan_sources.tgz" in r.body, r
    bench.admin.put(f"{path}/files/conan_sources.tgz", b"sources")
    bench.admin.put(f"{path}/files/conanmanifest.txt", listed)
    files = ["conan_export.txz", "conan_sources.tgz", "conanfile.py", "conanmanifest.txt"]
    assert sorted(bench.admin.get(f"{path}/files").json()["files"]) == files


def test_a_finished_revision_accepts_only_its_own_content(bench):
    path = recipe(bench, bench.repository("conan"))
    files = binary(bench, path, "p1") + "/files"
    before = {
        name: bench.admin.get(f"{files}/{name}").body for name in bench.admin.get(files).json()["files"]
    }
    same = {"lib/a.a": "a", "lib/b.a -> a.a": ""}
    listed = {"conaninfo.txt": INFO, "lib/a.a": "a", "lib/b.a": "a.a"}
    for url, body, status in (
        (f"{files}/conan_package.tgz", before["conan_package.tgz"], 201),
        (f"{files}/conan_package.tgz", tarred(same, mtime=60), 201),
        (f"{files}/conaninfo.txt", INFO, 201),
        (f"{files}/conanmanifest.txt", manifest(listed, 60), 201),
        (f"{files}/conan_package.tgz", tarred({**same, "lib/a.a": "other"}), 409),
        (f"{files}/conan_package.tgz", tarred({**same, "more": ""}), 409),
        (f"{files}/conan_package.tgz", tarred({"lib/a.a": "a"}), 409),
        (f"{files}/conan_package.tgz", b"no archive", 409),
        (f"{files}/conan_package.txz", tarred(same, "xz"), 409),
        (f"{files}/conaninfo.txt", "[options]\n", 409),
        (f"{files}/conanmanifest.txt", manifest({**listed, "more": ""}), 409),
        (f"{path}/files/conan_export.tgz", tarred({"conanfile.py": "other"}), 409),
        (f"{path}/files/conanfile.py.x", "other", 409),
    ):
        r = bench.admin.repo("PUT", url, body)
        assert r.status == status, (url, r)
    after = {name: bench.admin.get(f"{files}/{name}").body for name in bench.admin.get(files).json()["files"]}
    assert after == before
    assert sorted(bench.admin.get(f"{path}/files").json()["files"]) == ["conanfile.py", "conanmanifest.txt"]


def test_times_of_revisions_keep_their_milliseconds(bench):
    times = ["2020-01-01T00:00:00.250Z", "2020-01-01T01:00:00.125+0100"]
    listed = [{"revision": f"r{i}", "time": text} for i, text in enumerate(times)]
    bench.offer("v2/conans/lib/1.0/_/_/revisions", {"revisions": listed})
    got = bench.admin.get(f"/{bench.proxy('conan')}/v2/conans/lib/1.0/_/_/revisions").json()["revisions"]
    assert [r["time"] for r in got] == ["2020-01-01T00:00:00.250Z", "2020-01-01T00:00:00.125Z"]


@pytest.mark.parametrize("versions", [{}, {"versions": RREV}])
def test_a_block_of_a_recipe_holds_for_its_binary_packages(bench, versions):
    group, hosted = bench.group("conan")
    path = binary(bench, recipe(bench, hosted), "p1") + "/files/conan_package.tgz"
    bench.admin.get(path)
    bench.block(format="conan", package="lib/1.0/_/_", **versions)
    for repo in (hosted, group):
        assert b"steals tokens" in bench.admin.get(path.replace(hosted, repo, 1), 403).body
        assert search(bench, repo, "lib/*") == []


@pytest.mark.long
def test_conan_resolves_a_range_to_the_newest_allowed_version(bench, tmp_path):
    """Through a group whose proxy is of another repository; also with the blocked version in the cache."""
    upstream = bench.repository("conan")
    token = bench.admin.must("POST", "/auth/token/generate", {"label": "conan"})["token"]
    remotes = [{"url": f"http://127.0.0.1:{bench.node.port}/{upstream}", "token": token}]
    proxy = bench.repository("conan-proxy", remotes=remotes)
    group = bench.repository("conan-group", members=[bench.repository("conan"), proxy])
    author = Conan(tmp_path / "author", bench.node, upstream)
    for version in ("1.0", "1.1"):
        author.create("lib", version, text=version)
    author.run("upload", "*", "-r", "pantera", "--confirm")
    user = Conan(tmp_path / "user", bench.node, group)

    def resolved(*options):
        return user.run("graph", "info", "--requires=lib/[>=1.0]", "--format=json", *options)

    user.run("install", "--requires=lib/[>=1.0]")
    assert '"ref": "lib/1.1#' in resolved()
    bench.block(format="conan", package="lib/1.1/_/_", exempt=[upstream])
    assert "steals tokens" in user.run("install", "--requires=lib/[>=1.0]", "--update", ok=False)
    user.run("remove", "*", "--confirm")
    assert "steals tokens" in user.run("install", "--requires=lib/1.1", ok=False)
    user.run("install", "--requires=lib/[>=1.0]")
    assert '"ref": "lib/1.0#' in resolved()


@pytest.mark.long
def test_conan_uploads_a_second_build_and_its_metadata(bench, tmp_path):
    repo = bench.repository("conan")
    author = Conan(tmp_path / "author", bench.node, repo)
    (tmp_path / "author/conanfile.py").write_text(
        RECIPE.format("lib", "1.0", (), "x") + '    exports_sources = "a.c"\n'
    )
    (tmp_path / "author/a.c").write_text("int a;")
    for number, log in enumerate(("first", "second")):
        os.utime(tmp_path / "author/a.c", (number, number))
        author.run("remove", "*", "--confirm")
        author.run("create", ".")
        folder = author.run("cache", "path", "lib/1.0", "--folder=metadata").strip()
        os.makedirs(f"{folder}/logs", exist_ok=True)
        with open(f"{folder}/logs/build.log", "w", encoding="ascii") as f:
            f.write(log)
        author.run("upload", "*", "-r", "pantera", "--confirm", "--force")
    user = Conan(tmp_path / "user", bench.node, repo)
    user.run("download", "lib/1.0", "-r", "pantera", "--metadata=*")
    (log,) = glob.glob(f"{tmp_path}/user/cache/p/*/d/metadata/logs/build.log")
    with open(log, encoding="ascii") as f:
        assert f.read() == "second"
    for _ in range(2):
        user.run("remove", "lib/1.0:*", "-r", "pantera", "--confirm")
    user.run("download", "lib/1.0", "-r", "pantera")
