# SPDX-License-Identifier: Apache-2.0
"""Shards stay available under blocks and cooldowns, and lack the builds that these refuse."""

import hashlib
import json
import os
import re
import subprocess
import threading

import pytest

import tools
from conda_kit import SHARD_LIST, build, install, micromamba_creates, msgpack, publish, upload
from condas import zstd
from format_bench import WEEK
from pantera import PASSWORD, USER


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("conda")


def shard_name(place, repo, package):
    names = zstd(place.get(repo, SHARD_LIST).body, "-d")
    return names[names.index(package.encode() + b"\xc4\x20") + len(package) + 2 :][:32].hex()


def shard(place, repo, name):
    return place.get(repo, f"noarch/shards/{name}.msgpack.zst")


def versions(place, repo, package, name=None):
    text = zstd(shard(place, repo, name or shard_name(place, repo, package)).body, "-d")
    return sorted(re.findall(rf"{package}-([\d.]+)-0\.tar\.bz2", text.decode("latin-1")))


def test_a_block_changes_only_the_shard_of_its_package(place):
    publish(place.up, [build("tool", "1.0"), build("tool", "2.0"), build("other", "1.0")], "shards")
    for version in "1.0", "2.0":
        assert upload(place, "ours", version).status == 201
    asked = [(place.proxy, "tool"), (place.group, "tool"), (place.hosted, "ours"), (place.group, "ours")]
    before = [shard_name(place, *one) for one in asked]
    for package in "tool", "ours":
        place.block(package, "2.0")
    blocked = [shard_name(place, *one) for one in asked]
    assert not set(before) & set(blocked), "clients would use the shard in their cache"
    assert [versions(place, *one) for one in asked] == [["1.0"]] * 4
    assert "immutable" not in shard(place, place.group, blocked[1]).headers["Cache-Control"]
    other = shard_name(place, place.group, "other")
    assert hashlib.sha256(shard(place, place.group, other).body).hexdigest() == other
    place.block("tool", "1.0")
    assert shard_name(place, place.group, "tool") != blocked[1]
    assert not versions(place, place.group, "tool")
    place.bench.unblock()
    assert [shard_name(place, *one) for one in asked] == before
    assert versions(place, place.group, "tool", blocked[1]) == ["1.0", "2.0"]


def test_a_block_that_overrules_an_unblocking_changes_the_name_of_the_shard(place):
    publish(place.up, [build("tool", "1.0"), build("tool", "2.0")], "shards")
    decision = {"artifact": "tool", "version": "2.0"}
    place.block("tool", "2.0")
    place.admin.must("POST", f"/repositories/{place.proxy}/cooldown/unblock", decision)
    allowed = shard_name(place, place.group, "tool")
    assert versions(place, place.group, "tool") == ["1.0", "2.0"]
    place.bench.unblock()
    place.block("tool", "2.0")
    blocked = shard_name(place, place.group, "tool")
    assert versions(place, place.group, "tool") == ["1.0"]
    assert blocked != allowed, "clients would use the shard in their cache"
    place.admin.must("POST", f"/repositories/{place.proxy}/cooldown/unblock", decision)
    assert versions(place, place.group, "tool") == ["1.0", "2.0"]
    assert shard_name(place, place.group, "tool") != blocked


def test_a_cooldown_leaves_young_builds_out_of_shards(place):
    builds = [build("tool", "1.0", 300), build("tool", "3.0", 1)]
    publish(place.up, builds, "shards")
    place.configure_proxy(cooldown=WEEK)
    old_name = shard_name(place, place.group, "tool")
    assert versions(place, place.group, "tool") == versions(place, place.proxy, "tool") == ["1.0"]
    publish(place.up, [*builds, build("tool", "2.0", 30)], "shards")
    assert shard_name(place, place.group, "tool") != old_name
    assert versions(place, place.group, "tool", old_name) == ["1.0", "2.0"]
    place.configure_proxy(cooldown={"duration": "PT1H"})
    assert versions(place, place.group, "tool") == ["1.0", "2.0", "3.0"]
    publish(place.up, [build("other", "1.0")], "shards")
    place.get(place.group, f"noarch/shards/{old_name}.msgpack.zst", 404)
    assert not any("repodata.json" in path for _, path, _ in place.up.log)


@pytest.mark.parametrize("form", ["repodata.json", "repodata.json.zst"])
def test_a_download_follows_repodata_that_is_newer_than_the_cached_shards(place, form):
    place.configure_proxy(cache={"metadata": {"ttl": "1h"}})
    first = build("tool", "1.0")
    rebuilt = build("tool", "1.0", number="1", file=first[0])
    publish(place.up, [first], "shards")
    for _ in range(2):  # The second download confirms the stored copy.
        assert place.get(place.group, f"noarch/{first[0]}").body == first[1]
        place.admin.must("GET", f"/repositories/{place.proxy}/tree")
    for each in ("shards", form):
        publish(place.up, [rebuilt], each)
    listed = place.get(place.group, "noarch/repodata.json").json()["packages"][first[0]]["sha256"]
    assert hashlib.sha256(place.get(place.group, f"noarch/{first[0]}").body).hexdigest() == listed
    assert listed == rebuilt[2]["sha256"]


def test_an_outage_keeps_a_copy_that_only_the_cached_shards_list(place):
    first = build("tool", "1.0")
    publish(place.up, [first], "shards")
    place.get(place.group, f"noarch/{first[0]}")
    place.admin.must("GET", f"/repositories/{place.proxy}/tree")
    publish(place.up, [build("tool", "1.0", number="1", file=first[0])], "repodata.json.zst")
    place.get(place.group, "noarch/repodata.json")
    place.up.every = place.up.status(500)
    assert place.get(place.group, f"noarch/{first[0]}").body == first[1]


def cache_the_first_of_two_builds(place, form):
    """Gives the group a second proxy, whose upstream has other bytes under the same file name."""
    first = build("tool", "1.0")
    other = build("tool", "1.0", number="1", file=first[0])
    second = f"{place.name}-second"
    place.configure_proxy(cooldown=WEEK)
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}])
    place.configure_group(members=[place.proxy, second])
    publish(place.up, [first], form)
    publish(place.up, [other], form, "b/noarch")
    place.get(place.group, f"noarch/{first[0]}")
    place.admin.must("GET", f"/repositories/{place.proxy}/tree")
    return first, other


@pytest.mark.parametrize("form", ["shards", "repodata.json"])
@pytest.mark.parametrize("then", ["a successor", "a rebuild", "another package"])
def test_the_member_that_has_the_package_answers_with_its_unlisted_copy(place, form, then):
    first, other = cache_the_first_of_two_builds(place, form)
    replacements = {"a successor": build("tool", "2.0", 1),
                    "a rebuild": build("tool", "1.0", 1, number="2", file=first[0]),
                    "another package": build("tool-extra", "1.0")}
    publish(place.up, [replacements[then]], form)
    expected = other if then == "another package" else first
    assert place.get(place.group, f"noarch/{first[0]}").body == expected[1]


def test_an_empty_shard_does_not_count_as_having_the_package(place):
    first, other = cache_the_first_of_two_builds(place, "shards")
    empty = zstd(msgpack({"packages": {}, "packages.conda": {}, "removed": [first[0]]}))
    digest = hashlib.sha256(empty)
    info = {"subdir": "noarch", "base_url": "", "shards_base_url": "./shards/"}
    place.up.files[f"noarch/shards/{digest.hexdigest()}.msgpack.zst"] = empty
    shard_list = {"version": 1, "info": info, "shards": {"tool": digest.digest()}}
    place.up.files[SHARD_LIST] = zstd(msgpack(shard_list))
    assert place.get(place.group, f"noarch/{first[0]}").body == other[1]


def test_a_package_that_left_the_list_of_shards_stays_unlisted_during_an_outage(place):
    first, other = cache_the_first_of_two_builds(place, "shards")
    publish(place.up, [build("unrelated", "1.0")], "shards")
    place.get(place.group, SHARD_LIST)
    for path in (SHARD_LIST, "noarch/repodata.json.zst", "noarch/repodata.json"):
        place.up.faults[path] = place.up.status(500)
    assert place.get(place.group, f"noarch/{first[0]}").body == other[1]


@pytest.mark.long
def test_a_cached_file_does_not_wait_for_the_new_shard_of_a_silent_upstream(place):
    first, is_back = build("tool", "1.0"), threading.Event()
    publish(place.up, [first], "shards")
    place.get(place.group, f"noarch/{first[0]}")
    place.admin.must("GET", f"/repositories/{place.proxy}/tree")
    publish(place.up, [first, build("tool", "2.0")], "shards")
    place.get(place.group, SHARD_LIST)
    place.up.log.clear()
    place.up.every = lambda _request: is_back.wait(30)
    got = place.get(place.group, f"noarch/{first[0]}")
    is_back.set()
    assert (got.body, {path for _, path, _ in place.up.log}) == (first[1], {SHARD_LIST})


def test_each_member_judges_its_own_shards(place):
    second = place.name + "-second"
    publish(place.up, [build("tool", "1.0", 300), build("tool", "2.0", 1)], "shards")
    builds = [build("tool", "9.0"), build("lib", "1.0", 1), build("lib", "0.1")]
    publish(place.up, builds, "shards", "b/noarch")
    place.configure_proxy(cooldown={"duration": "PT1H"})
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}], cooldown=WEEK)
    place.configure_group(members=[place.proxy, second])
    assert versions(place, place.group, "tool") == ["1.0", "2.0"]
    assert versions(place, place.group, "lib") == ["0.1"]


@pytest.mark.long
def test_clients_install_from_judged_shards(place, tmp_path):
    """The upstream has no repodata.json to which a client could fall back."""
    builds = [build("tool", "1.0", 300), build("tool", "2.0", 30), build("tool", "3.0", 1)]
    publish(place.up, builds, "shards")
    place.configure_proxy(cooldown=WEEK)
    for version in "2.0", "1.0":
        assert micromamba_creates(tmp_path, place, place.group, "tool") == {"tool": version}
        folder = install(tmp_path / version, place.admin.node, place.group, "tool")
        assert (folder / "share/tool/text").read_text() == version
        if version == "2.0":
            place.block("tool", "2.0")


@pytest.mark.long
def test_conda_sees_a_block_although_it_has_cached_the_shard(place, tmp_path):
    publish(place.up, [build("tool", version) for version in ("1.0", "2.0", "3.0")], "shards")
    publish(place.up, [], "shards", "linux-64")
    conda = tools.script("conda-install", "conda-index", "conda-index=0.13") + "/conda"
    (tmp_path / ".netrc").write_text(f"machine 127.0.0.1 login {USER} password {PASSWORD}\n")
    channel = f"http://127.0.0.1:{place.admin.node.port}/{place.group}"
    command = [conda, "create", "--dry-run", "--json", "-p", tmp_path / "env", "--override-channels"]
    env = {"PATH": os.environ["PATH"], "HOME": tmp_path, "CONDA_PKGS_DIRS": tmp_path / "pkgs"}
    for version in "3.0", "2.0", "1.0":  # the shard has its digest as its name, then two aliases
        words = [*command, "-c", channel, "tool"]
        run = subprocess.run(words, env=env, capture_output=True, text=True, check=False, timeout=180)
        assert run.returncode == 0, run.stdout + run.stderr
        assert [link["version"] for link in json.loads(run.stdout)["actions"]["LINK"]] == [version]
        place.block("tool", version)
