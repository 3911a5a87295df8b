# SPDX-License-Identifier: Apache-2.0
"""Gem servers without a compact index, and blocks and the cooldown in every list."""

import gzip
import hashlib
import io
import shutil
import tarfile
import time

import pytest

from format_bench import WEEK
from gem_kit import Gem, gem, push, token_of

LISTS = ["specs.4.8.gz", "latest_specs.4.8.gz"]
NOW = time.time()  # read once, so that a version has the same date each time that upstream lists it


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("gem")


@pytest.fixture(name="classic", scope="module")
def _classic(tmp_path_factory):
    """The files that `gem generate_index` makes, by path."""
    folder = tmp_path_factory.mktemp("classic")
    ruby = Gem(folder / "ruby")
    (folder / "site/gems").mkdir(parents=True)
    for name, version, *needs in (
        ("base", "1.0"),
        ("base", "1.4"),
        ("base", "1.5"),
        ("tool", "3.0.0.rc1"),
        ("tool", "1.0.0", "'base', '~> 1.0', '< 1.5'"),
    ):
        shutil.move(f"{ruby.folder}/{ruby.build(name, version, *needs)}", folder / "site/gems")
    (folder / "site/gems/native-2.0.0-x86_64-linux.gem").write_bytes(gem("native", "2.0.0", "x86_64-linux"))
    ruby.run("gem", "generate_index", "-d", str(folder / "site"))
    return {
        str(p.relative_to(folder / "site")): p.read_bytes() for p in folder.glob("site/**/*") if p.is_file()
    }


def text(place, repo, path):
    return place.get(repo, path).body.decode()


def specs(place, repo, file):
    return gzip.decompress(place.get(repo, file).body)


def compact(up, ages):
    """An upstream with versions of the gem tool that are so many days old."""
    info, versions = "---\n", "created_at: 2020-01-01\n---\nother 1.0 " + "1" * 32 + "\n"
    for version, days in ages.items():
        data = up.files[f"gems/tool-{version}.gem"] = gem("tool", version)
        date = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(NOW - days * 86400))
        info += f"{version} |checksum:{hashlib.sha256(data).hexdigest()},created_at:{date}\n"
        versions += f"tool {version} {hashlib.md5(info.encode()).hexdigest()}\n"
    up.files.update({"info/tool": info.encode(), "versions": versions.encode()})


def test_a_classic_upstream_gets_a_compact_index(place, classic):
    place.up.files.update(classic)
    for repo in place.proxy, place.group:
        assert (
            text(place, repo, "info/tool") == "---\n1.0.0 base:~> 1.0&< 1.5|\n3.0.0.rc1 |rubygems:> 1.3.1\n"
        )
        assert text(place, repo, "info/native") == "---\n2.0.0-x86_64-linux |ruby:>= 2.7\n"
        assert text(place, repo, "names") == "---\nbase\nnative\ntool\n"
        assert "tool 3.0.0.rc1 " in text(place, repo, "versions")
        assert b"3.0.0.rc1" in specs(place, repo, "prerelease_specs.4.8.gz")
        for path in "gems/tool-3.0.0.rc1.gem", "quick/Marshal.4.8/native-2.0.0-x86_64-linux.gemspec.rz":
            assert place.get(repo, path).body == classic[path]
        place.get(repo, "info/unknown", 404)
        place.get(repo, "gems/tool-2.0.0.gem", 404)
    place.block("base", "1.5")
    assert text(place, place.group, "info/base") == "---\n1.0 |\n1.4 |\n"
    assert "base -1.5 " in text(place, place.proxy, "versions")
    place.get(place.proxy, "gems/base-1.5.gem", 403)


def add_second_proxy(place):
    """Its upstream is the folder b."""
    second = f"{place.name}-second"
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}])
    place.configure_group(members=[place.proxy, second])


def test_a_cached_gem_of_a_classic_upstream_costs_a_group_no_request(place, classic):
    place.up.files.update(classic)
    add_second_proxy(place)
    place.get(place.group, "gems/base-1.4.gem")
    place.admin.must("GET", f"/repositories/{place.proxy}/tree")  # waits until the file is stored
    place.up.log.clear()
    place.get(place.group, "gems/base-1.4.gem")
    assert place.up.log == []


def test_bundler_notices_when_an_earlier_member_gets_a_gem(place):
    """Bundler keeps its copy of /info/NAME while the last line in /versions has its digest."""
    compact(place.up, {"1.0.0": 30})
    place.up.files.update({f"b/{path}": place.up.files.pop(path) for path in list(place.up.files)})
    add_second_proxy(place)
    kept = hashlib.md5(place.get(place.group, "info/tool").body).hexdigest()
    assert last_digest(place, place.group) == kept
    compact(place.up, {"2.0.0": 30})
    assert "2.0.0" in text(place, place.group, "info/tool")
    assert last_digest(place, place.group) != kept


def test_a_bad_specification_harms_only_its_version(place, classic):
    place.up.files.update(classic)
    place.up.files["quick/Marshal.4.8/base-1.0.gemspec.rz"] = b"\x78\x9c\0damaged"
    del place.up.files["quick/Marshal.4.8/base-1.4.gemspec.rz"], place.up.files["prerelease_specs.4.8.gz"]
    assert text(place, place.group, "info/base") == "---\n1.5 |\n"
    place.get(place.group, "gems/base-1.4.gem")


def test_a_firewalls_page_does_not_hide_a_version(place, classic):
    place.up.files.update(classic | {"quick/Marshal.4.8/base-1.0.gemspec.rz": b"<html>"})
    assert b"it is a web page" in place.get(place.proxy, "info/base", 502).body


def test_a_gem_that_a_compact_index_lacks_costs_no_old_list(place):
    compact(place.up, {"1.0.0": 30})
    place.get(place.group, "info/unknown", 404)
    assert not place.up.count("specs.4.8.gz")


@pytest.mark.parametrize(
    "path, data",
    [("versions", b"<html>Maintenance</html>"), ("specs.4.8.gz", gzip.compress(b"\4\x08" + b"[\6" * 100))],
)
def test_an_unreadable_member_does_not_vanish_silently(place, path, data):
    push(place.admin, "ours", "1.0", place.hosted)
    place.up.files[path] = data
    place.get(place.group, "versions", 502)
    place.configure_group(partial_indexes=True)
    answer = place.get(place.group, "versions")
    assert b"ours" in answer.body and answer.headers["X-Pantera-Partial"] == place.proxy


def last_digest(place, repo):
    return [line.split(" ")[2] for line in text(place, repo, "versions").splitlines() if line[:5] == "tool "][
        -1
    ]


@pytest.mark.parametrize("hosted", [False, True])
@pytest.mark.parametrize("blocked", ["1.0.0", "2.0.0"])
def test_a_block_changes_every_list(place, hosted, blocked):
    """Bundler reads /info again only if the last line of the gem has another digest."""
    compact(place.up, {"1.0.0": 30, "2.0.0": 30})
    for version in ("1.0.0", "2.0.0") if hosted else ():
        push(place.admin, "tool", version, place.hosted)
    repos = [place.hosted if hosted else place.proxy, place.group]
    before = [text(place, repo, "versions") for repo in repos]
    digest = hashlib.md5(place.get(place.group, "info/tool").body).hexdigest()
    assert last_digest(place, place.group) == digest
    place.block("tool", blocked)
    other = ({"1.0.0", "2.0.0"} - {blocked}).pop()
    for repo in repos:
        assert last_digest(place, repo) != digest
        for file in LISTS:
            assert blocked.encode() not in specs(place, repo, file) and other.encode() in specs(
                place, repo, file
            )
    place.bench.unblock()
    assert [text(place, repo, "versions") for repo in repos] == before


@pytest.mark.parametrize("hosted", [False, True])
def test_update_bots_get_the_allowed_versions_with_their_dates(place, hosted):
    compact(place.up, {"1.0.0": 30, "2.0.0": 20, "3.0.0": 10})
    for version in ("1.0.0", "2.0.0", "3.0.0") if hosted else ():
        push(place.admin, "tool", version, place.hosted)
    place.block("tool", "3.0.0")
    listed = place.get(place.group, "api/v1/versions/tool.json").json()
    assert [(each["number"], each["platform"]) for each in listed] == [("2.0.0", "ruby"), ("1.0.0", "ruby")]
    for each in listed:
        assert f"checksum:{each['sha']}" in text(place, place.group, "info/tool")
        assert f"created_at:{each['created_at']}" in text(place, place.group, "info/tool")
    place.get(place.group, "api/v1/versions/unknown.json", 404)


def test_a_list_with_a_block_still_grows_at_its_end(place):
    compact(place.up, {"1.0.0": 30, "2.0.0": 30})
    place.block("tool", "1.0.0")
    before = text(place, place.proxy, "versions")
    compact(place.up, {"1.0.0": 30, "2.0.0": 30, "3.0.0": 30})
    after = text(place, place.proxy, "versions")
    assert after.startswith(before) and after[len(before) :].startswith("tool 3.0.0 ")


def test_the_old_lists_leave_out_young_versions(place):
    compact(place.up, {"1.0.0": 30, "2.0.0": 1})
    place.configure_proxy(cooldown=WEEK)
    for repo in place.proxy, place.group:
        for file in LISTS:
            assert b"1.0.0" in specs(place, repo, file) and b"2.0.0" not in specs(place, repo, file)


def test_an_empty_repository_has_empty_lists(place):
    for repo in place.hosted, place.group:
        for file in *LISTS, "prerelease_specs.4.8.gz":
            assert specs(place, repo, file) == b"\4\x08[\0"


def test_a_dependency_of_an_old_gem_keeps_its_requirement(place):
    needs = (
        "{name: parser, version_requirement: , version_requirements: "
        "{requirements: [['~>', {version: 0.1.4}], ['!=', {version: 0.1.5}]]}}"
    )
    push(place.admin, "tool", "1.0.0", place.hosted, requirement=needs)
    assert "1.0.0 parser:~> 0.1.4&!= 0.1.5|" in text(place, place.hosted, "info/tool")


def test_a_gem_without_files_is_refused(place):
    data = io.BytesIO()
    with (
        tarfile.open(fileobj=io.BytesIO(gem("tool", "1.0"))) as whole,
        tarfile.open(fileobj=data, mode="w") as part,
    ):
        part.addfile(whole.getmember("metadata.gz"), whole.extractfile("metadata.gz"))
    answer = place.admin.repo("POST", f"/{place.hosted}/api/v1/gems", data.getvalue())
    assert answer.status == 400 and b"no data.tar.gz" in answer.body, answer


def source_of(place, repo):
    return f"http://admin:{token_of(place.admin)}@127.0.0.1:{place.admin.node.port}/{repo}/"


@pytest.mark.long
def test_gem_and_bundler_install_from_a_classic_upstream(place, classic, tmp_path):
    place.up.files.update(classic)
    for repo in place.proxy, place.group:
        ruby, source = Gem(tmp_path / repo), source_of(place, repo)
        assert ruby.bundle(source, "'tool'") == {"tool": "1.0.0", "base": "1.4"}
        assert "base-1.4" in ruby.run(
            "gem", "install", "--no-document", "--clear-sources", "-s", source, "tool"
        )
    ruby.run("gem", "sources", "--add", source_of(place, place.hosted))  # which is empty


@pytest.mark.long
@pytest.mark.parametrize("role", ["hosted", "proxy", "group"])
def test_clients_with_a_warm_cache_avoid_a_blocked_version(place, tmp_path, role):
    ruby, repo = Gem(tmp_path / "ruby", token_of(place.admin)), getattr(place, role)
    host = f"http://127.0.0.1:{place.admin.node.port}/{place.hosted}"
    place.configure_proxy(remotes=[{"url": host, "token": token_of(place.admin)}])
    place.configure_group(members=[place.proxy])
    for version in "1.0.0", "2.0.0":
        ruby.push(host, "tool", version)
    source = source_of(place, repo)
    for version in "2.0.0", "1.0.0":
        assert ruby.bundle(source, "'tool'") == {"tool": version}
        assert f"tool-{version}" in ruby.run("gem", "fetch", "--clear-sources", "-s", source, "tool")
        shutil.rmtree(tmp_path / "ruby/vendor")  # Bundler prefers what is installed; its index stays
        if version == "2.0.0":
            place.block("tool", version)
