# SPDX-License-Identifier: Apache-2.0
"""A shard's name is its digest, so clients read repodata.json while a block or a cooldown applies."""

import hashlib
import os
import subprocess
import threading
import time

import pytest

import tools
from conda_kit import SHARD_LIST, build, install, micromamba_creates, msgpack, publish, upload, versions
from condas import zstd
from format_bench import WEEK
from pantera import PASSWORD, USER


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("conda")


def shard_name(place, repo, package):
    names = zstd(place.get(repo, SHARD_LIST).body, "-d")
    return names[names.index(package.encode() + b"\xc4\x20") + len(package) + 2 :][:32].hex()


def has_shards(place, repo, package):
    """Also checks the digest of the package's shard."""
    status = place.admin.repo("GET", f"/{repo}/{SHARD_LIST}").status
    if status != 200:
        assert status == 404
        return False
    name = shard_name(place, repo, package)
    assert hashlib.sha256(place.get(repo, f"noarch/shards/{name}.msgpack.zst").body).hexdigest() == name
    return True


def test_a_block_takes_the_shards_of_every_subdir_away(place):
    publish(place.up, [build("tool", "1.0"), build("tool", "2.0")], "shards")
    publish(place.up, [build("lib", "1.0")], "shards", "linux-64")
    for version in "1.0", "2.0":
        assert upload(place, "ours", version).status == 201
    asked = [(place.proxy, "tool"), (place.group, "tool"), (place.hosted, "ours"), (place.group, "ours")]
    assert [has_shards(place, *one) for one in asked] == [True] * 4
    place.block("lib", "1.0")
    assert [has_shards(place, *one) for one in asked] == [False] * 4
    place.block("tool", "2.0")
    place.block("ours", "2.0")
    assert [versions(place, *one) for one in asked] == [["1.0"]] * 4
    place.bench.unblock()
    assert [has_shards(place, *one) for one in asked] == [True] * 4


@pytest.mark.parametrize("forms", [["shards"], ["shards", "repodata.json.zst"]], ids=" and ".join)
def test_a_cooldown_takes_the_shards_away_and_leaves_young_builds_out(place, forms):
    builds = [build("tool", "1.0", 300), build("tool", "3.0", 1)]
    place.configure_proxy(cooldown=WEEK)
    for more, listed in ([], ["1.0"]), ([build("tool", "2.0", 30)], ["1.0", "2.0"]):
        for form in forms:
            publish(place.up, builds + more, form)
        for repo in place.proxy, place.group:
            assert b"fall back to repodata.json" in place.get(repo, SHARD_LIST, 404).body
            assert versions(place, repo, "tool") == listed
    assert bool(place.bench.asked("/shards/")) == (forms == ["shards"])


def test_too_many_shards_without_repodata_are_an_error_and_not_an_empty_channel(place):
    shards = {f"p{number}": bytes(32) for number in range(1001)}
    place.up.files[SHARD_LIST] = zstd(msgpack({"version": 1, "info": {}, "shards": shards}))
    place.configure_proxy(cooldown=WEEK)
    assert b"more than 1000 shards" in place.get(place.group, "noarch/repodata.json", 502).body


def test_a_missing_shard_costs_only_its_package_which_no_other_member_replaces(place):
    second = place.name + "-second"
    publish(place.up, [build("tool", "1.0"), build("lost", "1.0")], "shards")
    publish(place.up, [build("lost", "9.0")], "shards", "b/noarch")
    del place.up.files[f"noarch/shards/{shard_name(place, place.proxy, 'lost')}.msgpack.zst"]
    place.configure_proxy(cooldown=WEEK)
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}])
    place.configure_group(members=[place.proxy, second])
    for repo in place.proxy, place.group:
        got = place.get(repo, "noarch/repodata.json")
        assert list(got.json()["packages"]) == ["tool-1.0-0.tar.bz2"]
        assert got.headers["X-Pantera-Left-Out"] == "lost"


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
    place.get(place.group, "noarch/repodata.json")  # The proxy reads the new list to join its shards.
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


def test_each_member_applies_its_own_cooldown(place):
    second = place.name + "-second"
    publish(place.up, [build("tool", "1.0", 300), build("tool", "2.0", 1)], "shards")
    builds = [build("tool", "9.0"), build("lib", "1.0", 1), build("lib", "0.1")]
    publish(place.up, builds, "shards", "b/noarch")
    place.configure_proxy(cooldown={"duration": "PT1H"})
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}], cooldown=WEEK)
    place.configure_group(members=[place.proxy, second])
    assert versions(place, place.group, "tool") == ["1.0", "2.0"]
    assert versions(place, place.group, "lib") == ["0.1"]


def rattler_installs(home, place, repo):
    folder = install(home / f"rattler{time.monotonic_ns()}", place.admin.node, repo, "tool")
    return (folder / "share/tool/text").read_text()


def micromamba_installs(home, place, repo):
    return micromamba_creates(home, place, repo, "tool")["tool"]


def client_run(home, *words):
    """The client's cache stays in `home`."""
    (home / ".netrc").write_text(f"machine 127.0.0.1 login {USER} password {PASSWORD}\n")
    env = {"PATH": os.environ["PATH"], "HOME": home, "CONDA_PKGS_DIRS": home / "pkgs"}
    run = subprocess.run(words, env=env, capture_output=True, text=True, check=False, timeout=180)
    assert run.returncode == 0, run.stdout + run.stderr


def conda_installs(home, place, repo):
    conda = tools.script("conda-install", "conda-client", "conda=26.7") + "/conda"
    prefix, channel = home / f"env{time.monotonic_ns()}", f"http://127.0.0.1:{place.admin.node.port}/{repo}"
    client_run(home, conda, "create", "--yes", "-p", prefix, "--override-channels", "-c", channel, "tool")
    return (prefix / "share/tool/text").read_text()


def pixi_installs(home, place, repo):
    pixi = tools.script("conda-install", "pixi", "pixi=0.69") + "/pixi"
    project, channel = home / f"pixi{time.monotonic_ns()}", f"http://127.0.0.1:{place.admin.node.port}/{repo}"
    client_run(home, pixi, "init", "-c", channel, project)
    client_run(home, pixi, "add", "--manifest-path", project, "tool")
    return (project / ".pixi/envs/default/share/tool/text").read_text()


@pytest.mark.parametrize("installs", [
    rattler_installs,
    *(pytest.param(f, marks=pytest.mark.long) for f in (conda_installs, micromamba_installs, pixi_installs)),
])
@pytest.mark.parametrize("role", ["proxy", "group"])
def test_a_client_that_has_used_shards_follows_a_cooldown_and_a_block(place, tmp_path, installs, role):
    builds = [build("tool", "1.0", 300), build("tool", "2.0", 30), build("tool", "3.0", 1)]
    for form in "shards", "repodata.json.zst":
        publish(place.up, builds, form)
        publish(place.up, [], form, "linux-64")
    repo = getattr(place, role)
    assert installs(tmp_path, place, repo) == "3.0"
    place.configure_proxy(cooldown=WEEK)
    assert installs(tmp_path, place, repo) == "2.0"
    place.block("tool", "2.0")
    assert installs(tmp_path, place, repo) == "1.0"


@pytest.mark.long
def test_micromamba_follows_dependencies_across_subdirs_under_a_block(place, tmp_path):
    libs = [build("lib", version, depends=["leaf"]) for version in ("1.0", "2.0")]
    for form in "shards", "repodata.json.zst":
        publish(place.up, [build("tool", "1.0", depends=["lib"]), build("leaf", "1.0")], form)
        publish(place.up, libs, form, "linux-64")
    place.block("lib", "2.0")
    installed = micromamba_creates(tmp_path, place, place.group, "tool")
    assert installed == {"tool": "1.0", "lib": "1.0", "leaf": "1.0"}
