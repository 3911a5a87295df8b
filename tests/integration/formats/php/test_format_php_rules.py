# SPDX-License-Identifier: Apache-2.0
"""Composer: branches, kinds of archives, the forms of repositories, and entries that it cannot load."""

import hashlib
import json
import os
import time
from urllib.parse import quote

import pytest

from format_bench import tarred
from pantera import PASSWORD
from php_kit import NAME, Composer, entry, metadata, package

FILES = {"composer.json": json.dumps({"name": NAME}), "a.txt": "a"}
FORMS = ["inline", "metadata", "lazy", "providers", "provider-includes", "includes", "nested includes"]


def upload(bench, repo, version, data, name="lib.zip"):
    return bench.admin.repo("PUT", f"/{repo}/{name}?version={quote(version, safe='')}", data)


def versions(bench, repo, name=NAME):
    return [entry["version"] for entry in metadata(bench.admin, name, repo)]


def download(bench, repo, name=NAME):
    (entry,) = metadata(bench.admin, name, repo)
    return bench.follow(entry["dist"]["url"]).body


def offer(bench, entries, form="metadata", **root):
    listed = {"packages": {NAME: {e["version"]: e for e in entries}}}
    digest = hashlib.sha256(json.dumps(listed).encode()).hexdigest()
    providers = {"providers": {NAME: {"sha256": digest}}}
    includes = {"includes": {f"include/all${digest}.json": {"sha1": digest[:40]}}}
    for path in (
        f"p/{NAME}.json",
        f"p/{NAME}~dev.json",
        f"p/{NAME}${digest}.json",
        f"include/all${digest}.json",
    ):
        bench.offer(path, listed if form != "inline" else {"packages": {}})
    bench.offer(f"p/providers${digest}.json", providers)
    bench.offer(f"outer${digest}.json", includes)
    hashed = {"providers-url": "/p/%package%$%hash%.json"}
    root |= {
        "inline": {**listed, "metadata-url": "/p/%package%.json"},
        "metadata": {"metadata-url": "/p/%package%.json", **includes},
        "lazy": {"providers-lazy-url": "/p/%package%.json"},
        "providers": {**hashed, **providers},
        "provider-includes": {**hashed, "provider-includes": {"p/providers$%hash%.json": {"sha256": digest}}},
        "includes": {"packages": [], **includes},
        "nested includes": {"includes": {f"outer${digest}.json": {"sha1": digest[:40]}}},
    }[form]
    bench.up.files["packages.json"] = json.dumps(root).replace("/", "\\/").encode()  # as PHP writes it


@pytest.mark.parametrize("branch", ["dev-main", "dev-feature/login", "dev-a/b/c-d", "202601.x-dev"])
def test_a_branch_has_its_last_archive(bench, branch):
    repo, archives, urls = bench.repository("php"), [package(NAME, type=t) for t in ("good", "bad")], []
    for archive in (archives[0], archives[1], archives[0], archives[1]):
        assert upload(bench, repo, branch, archive).status == 201
        (listed,) = metadata(bench.admin, f"{NAME}~dev", repo)
        assert listed["version"] == branch and bench.follow(listed["dist"]["url"]).body == archive
        urls.append(listed["dist"]["url"])
    assert bench.follow(urls[0]).body == archives[0]  # for lock files
    elsewhere = {"type": "zip", "url": "https://elsewhere.example/a.zip"}
    assert upload(bench, repo, branch, json.dumps({"name": NAME, "dist": elsewhere}), "").status == 201
    assert metadata(bench.admin, f"{NAME}~dev", repo)[0]["dist"] == elsewhere


def test_a_block_tells_a_slash_in_a_branch_from_a_dash(bench):
    hosted, proxy, branches = bench.repository("php"), bench.proxy("php"), ["dev-fix/a", "dev-fix-a"]
    offer(bench, [entry(bench, branch, {"reference": f"{i}"}) for i, branch in enumerate(branches)])
    for branch in branches:
        assert upload(bench, hosted, branch, package(NAME)).status == 201
    urls = {r: [e["dist"]["url"] for e in metadata(bench.admin, f"{NAME}~dev", r)] for r in (hosted, proxy)}
    assert [bench.follow(url).status for url in urls[proxy]] == [200, 200]
    bench.block(format="php", package=NAME, versions="dev-fix/a")
    for repo in (hosted, proxy):
        assert versions(bench, repo, f"{NAME}~dev") == ["dev-fix-a"]
        assert [bench.follow(url).status for url in urls[repo]] == [403, 200]


@pytest.mark.parametrize(
    "name, data, kind",
    [
        ("lib.tar.bz2", tarred(FILES, "bz2"), "tar"),
        ("lib", tarred(FILES), "tar"),
        ("lib.zip", tarred(FILES, ""), "tar"),
        ("lib.tar.xz", tarred(FILES, "xz"), "xz"),
        ("lib.tar.gz", package(NAME), "zip"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_the_bytes_decide_the_type_of_an_archive(bench, name, data, kind):
    repo = bench.repository("php")
    assert upload(bench, repo, "1.0.0", data, name).status == 201
    assert metadata(bench.admin, NAME, repo)[0]["dist"]["type"] == kind and download(bench, repo) == data


UNLOADABLE = [
    {"require": {"acme/other": "latest"}},
    {"require-dev": {"acme/other": "~> 1.0"}},
    {"conflict": {"acme/other": ""}},
    {"provide": {"acme/other": 1}},
    {"replace": ["acme/other"]},
    {"autoload": "src/"},
    {"source": {"url": "https://elsewhere.example/a.git"}},
]


@pytest.mark.parametrize("members", UNLOADABLE, ids=lambda members: next(iter(members)))
def test_a_version_that_composer_cannot_load_harms_no_other(bench, members):
    (member,) = members
    r = upload(bench, bench.repository("php"), "1.1.0", json.dumps({"name": NAME, **members}), "")
    assert r.status == 400 and member in r.body.decode(), r
    offer(bench, [{"name": NAME, "version": "1.1.0", **members}, entry(bench, "1.0.0")])
    proxy = bench.proxy("php")
    assert versions(bench, proxy) == ["1.0.0"]
    assert bench.admin.get(f"/{proxy}/p2/{NAME}.json").headers["X-Pantera-Left-Out"] == "1.1.0"


def test_every_form_of_a_constraint_is_accepted(bench):
    forms = (
        "* self.version ^1.2|~2.0 1.x v1.2.*@dev @beta dev-a/b#0abc 2.x-dev#0abc main-dev !=1.0-RC1 master"
    )
    constraints = [*forms.split(), ">= 1.0, <2", "1.0 - 2.0 || 3", "dev-main as 1.0.x-dev", ">=1 <2 @dev"]
    archive = package(NAME, require={f"a/b{i}": text for i, text in enumerate(constraints)}, conflict=[])
    r = upload(bench, bench.repository("php"), "1.0.0", archive)
    assert r.status == 201, r


def test_upstream_cannot_offer_a_package_under_another_name(bench):
    offer(bench, [entry(bench, "9.0.0", name="corp/ours"), entry(bench, "1.0.0"), entry(bench, "one")])
    r = bench.admin.get(f"/{bench.proxy('php')}/p2/{NAME}.json")
    assert b"corp/ours" not in r.body and r.headers["X-Pantera-Left-Out"] == "9.0.0, one"


@pytest.mark.parametrize("path", ["1.0.0", "1.0.0/lib-1.0.0.json"])
def test_a_version_without_an_archive_can_be_deleted(bench, path):
    repo = bench.repository("php")
    for version in ("1.0.0", "1.0.0", "1.1.0"):
        assert (
            upload(bench, repo, version, json.dumps({"name": NAME, "type": "metapackage"}), "").status == 201
        )
    assert "dist" not in metadata(bench.admin, NAME, repo)[0]
    assert [bench.admin.repo("DELETE", f"/{repo}/{NAME}/{path}").status for _ in range(2)] == [204, 404]
    assert versions(bench, repo) == ["1.1.0"]


@pytest.mark.parametrize("form", FORMS)
def test_a_proxy_reads_every_form_of_repository(bench, form):
    proxy = bench.proxy("php", "/packages.json" if form == "includes" else "")
    for version in ("1.0.0", "1.1.0"):
        offer(bench, [entry(bench, version), entry(bench, "dev-main")], form)
        assert versions(bench, proxy) == [version] and versions(bench, proxy, f"{NAME}~dev") == ["dev-main"]
    assert download(bench, proxy) == package(NAME)
    bench.admin.get(f"/{proxy}/p2/acme/unknown.json", 404)


@pytest.mark.parametrize("included", [None, b"<html>", b'{"includes": {"a.json": {}}}'])
def test_an_included_file_that_cannot_be_read_is_an_error(bench, included):
    """It is missing, is not JSON, or includes itself."""
    bench.offer("packages.json", {"includes": {"a.json": {}}})
    bench.up.files["a.json"] = included
    bench.admin.get(f"/{bench.proxy('php')}/p2/{NAME}.json", 502)


@pytest.mark.parametrize(
    "kind, ending", [("xz", ".xz"), ("rar", ".rar"), ("file", "/tool.phar"), ("gzip", "/tool.phar")]
)
def test_a_proxy_keeps_the_type_of_an_archive(bench, kind, ending):
    bench.up.files["tool.phar?a=b"] = b"bytes"
    offer(bench, [entry(bench, "1.0.0", {"type": kind, "url": f"{bench.up.url}/tool.phar?a=b"})])
    proxy = bench.proxy("php")
    dist = metadata(bench.admin, NAME, proxy)[0]["dist"]
    assert dist["type"] == kind and dist["url"].endswith(ending) and download(bench, proxy) == b"bytes"


@pytest.mark.parametrize("place", ["url", "dist", "root"])
def test_a_proxy_fills_in_placeholders_and_prefers_mirrors(bench, place):
    pattern = f"{bench.up.url}/d/%package%/%version%/%prettyVersion%/%reference%.%type%"
    bench.up.files[f"d/{NAME}/1.0.0.0/v1.0/{hashlib.md5(b'tags/v1').hexdigest()}.zip"] = b"mirrored"
    mirrors = [{"url": pattern, "dist-url": pattern, "preferred": True}, {"url": "/no", "dist-url": "/no"}]
    dist = {"url": {"url": pattern}, "dist": {"mirrors": mirrors}, "root": {}}[place]
    offer(
        bench, [entry(bench, "v1.0", {"reference": "tags/v1", **dist})], mirrors=mirrors * (place == "root")
    )
    assert download(bench, bench.proxy("php")) == b"mirrored"


def test_a_cooldown_does_not_trust_the_date_of_the_publisher(bench):
    now, old = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()), "2020-01-01T00:00:00+00:00"
    dates = {"3.0": {"time": old, "published-time": now}, "2.0": {"time": now}, "1.0": {"time": old}}
    offer(bench, [entry(bench, version, **more) for version, more in dates.items()])
    proxy = bench.proxy("php", cooldown={"duration": "P7D"})
    assert versions(bench, proxy) == ["1.0"]
    bench.admin.get(f"/{proxy}/{NAME}/3.0/lib-3.0-abc.zip", 403)
    hosted = bench.repository("php")
    assert upload(bench, hosted, "1.0", package(NAME, **{"time": old, "published-time": old})).status == 201
    (listed,) = metadata(bench.admin, NAME, hosted)
    assert listed["time"] == old and listed["published-time"] >= now


@pytest.mark.long
@pytest.mark.parametrize("form", ["includes", "provider-includes"])
def test_composer_installs_the_newest_allowed_version(bench, tmp_path, form):
    """Also with a warm cache. Upstream has versions that Composer could not load."""
    bad = [{"name": NAME, "version": f"1.{i + 2}.0", **members} for i, members in enumerate(UNLOADABLE)]
    offer(bench, [*bad, entry(bench, "1.1.0"), entry(bench, "1.0.0")], form)
    composer = Composer(tmp_path / "app", bench.node.port, bench.group("php")[0], "admin", PASSWORD)
    assert composer.install(**{NAME: "^1"}) == {NAME: "1.1.0"}
    os.replace(tmp_path / "app/composer.lock", tmp_path / "locked")
    bench.block(format="php", package=NAME, versions="1.1.0")
    assert composer.install(**{NAME: "^1"}) == {NAME: "1.0.0"}
    os.replace(tmp_path / "locked", tmp_path / "app/composer.lock")
    composer.run("clear-cache")
    assert "steals tokens" in composer.run("install", ok=False)


@pytest.mark.long
def test_composer_installs_branches_and_every_kind_of_archive(bench, tmp_path):
    group, hosted = bench.group("php")
    wanted = {}
    for packing, version in (("", "1.0.0"), ("gz", "dev-feature/login"), ("xz", "202601.x-dev")):
        name = f"acme/tar{packing}"
        data = tarred({**FILES, "composer.json": json.dumps({"name": name})}, packing)
        assert upload(bench, hosted, version, data, "archive").status == 201
        wanted[name] = version
    bench.up.files["tool.phar"] = b"program"
    offer(bench, [entry(bench, "1.0.0", {"type": "file", "url": f"{bench.up.url}/tool.phar"})])
    composer = Composer(tmp_path / "app", bench.node.port, group, "admin", PASSWORD)
    assert composer.install(**wanted, **{NAME: "1.0.0"}) == {**wanted, NAME: "1.0.0"}
    assert all((tmp_path / "app/vendor" / name / "a.txt").exists() for name in wanted)
    assert (tmp_path / "app/vendor" / NAME / "tool.phar").read_bytes() == b"program"
