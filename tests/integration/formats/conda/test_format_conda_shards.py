# SPDX-License-Identifier: Apache-2.0
"""A shard's name is its digest, so a block or a cooldown gives clients other shards."""

import hashlib
import itertools
import json
import os
import re
import subprocess
import threading
import time

import pytest

import tools
from conda_kit import (
    SHARD_LIST,
    build,
    install,
    micromamba_creates,
    msgpack,
    publish,
    records_in,
    shard_at,
    shard_paths,
    upload,
    versions,
)
from condas import zstd
from fake_clock import Clock
from format_bench import WEEK, Bench
from pantera import PASSWORD, USER, wait_until


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("conda")


def versions_at(place, repo, path):
    return sorted(record["version"] for record in records_in(shard_at(place, repo, path)).values())


def sharded_versions(place, repo, package):
    return versions_at(place, repo, shard_paths(place, repo)[package])


def test_a_block_leaves_its_builds_out_of_the_shards(place):
    builds = [build("tool", "1.0"), build("tool", "2.0")]
    publish(place.up, builds, "shards")
    for version in "1.0", "2.0":
        assert upload(place, "ours", version).status == 201
    asked = [(place.proxy, "tool"), (place.group, "tool"), (place.hosted, "ours"), (place.group, "ours")]
    assert [sharded_versions(place, *one) for one in asked] == [["1.0", "2.0"]] * 4
    place.bench.block(digest=builds[1][2]["sha256"])
    place.block("ours", "2.0")
    assert [sharded_versions(place, *one) for one in asked] == [["1.0"]] * 4
    assert [versions(place, *one) for one in asked] == [["1.0"]] * 4
    place.block("tool", "1.0")
    assert list(shard_paths(place, place.group)) == ["ours"]
    place.bench.unblock()
    assert [sharded_versions(place, *one) for one in asked] == [["1.0", "2.0"]] * 4


@pytest.mark.parametrize("form", ["shards", "repodata.json", "repodata.json.zst"])
def test_a_cooldown_leaves_young_builds_out_of_the_shards(place, form):
    builds = [build("tool", "1.0", 300), build("tool", "3.0", 1)]
    place.configure_proxy(cooldown=WEEK)
    for more, listed in ([], ["1.0"]), ([build("tool", "2.0", 30)], ["1.0", "2.0"]):
        publish(place.up, builds + more, form)
        for repo in place.proxy, place.group:
            assert sharded_versions(place, repo, "tool") == versions(place, repo, "tool") == listed


def plain_record(name, version, days=30, **more):
    stamp = int((time.time() - days * 86400) * 1000)
    return {"name": name, "version": version, "build": "0", "build_number": 0, "timestamp": stamp, **more}


def test_the_shards_have_exactly_the_records_of_repodata(place):
    """The packages take turns, and have more text than the node keeps in memory."""
    index = {"packages": {}, "packages.conda": {}, "v3": {"conda": {}}}
    maps = [index["packages"], index["packages.conda"], index["v3"]["conda"]]
    for n in range(1200):
        name = "large" if n < 300 else f"p{n % 7}"
        more = {"md5": f"{n:032x}", "x": [None, True, {'a"b': "caf\xe9\n"}], "text": "x" * 6000}
        maps[n % 3][f"{name}-{n}-0"] = plain_record(name, str(n), 1 if n % 10 == 0 else 30, **more)
    place.up.files["noarch/repodata.json"] = json.dumps(index).encode()
    place.configure_proxy(cooldown=WEEK)
    assert upload(place, "p3", "1.0").status == 201
    expected = records_in(place.get(place.group, "noarch/repodata.json").json())
    assert 900 < len(expected) < 1080
    for name, path in shard_paths(place, place.group).items():
        for key, record in records_in(shard_at(place, place.group, path)).items():
            assert (record["name"], record) == (name, expected.pop(key))
    assert not expected


@pytest.mark.parametrize("cooldown", [{"enabled": False}, WEEK], ids=["no policy", "a cooldown"])
@pytest.mark.parametrize("is_down", [False, True], ids=["up", "down"])
def test_an_older_list_leads_only_to_shards_without_blocked_builds(place, cooldown, is_down):
    place.configure_proxy(cooldown=cooldown)
    for form in "shards", "repodata.json.zst":
        publish(place.up, [build("tool", "1.0"), build("tool", "2.0"), build("lib", "1.0")], form)
    for name, version in ("ours", "1.0"), ("ours", "2.0"), ("other", "1.0"):
        assert upload(place, name, version).status == 201
    older = shard_paths(place, place.group)
    for path in *older.values(), "noarch/repodata.json":
        place.get(place.group, path)
    if is_down:
        place.up.every = place.up.status(500)
    place.block("tool", "2.0")
    place.block("ours", "2.0")
    for name in "tool", "ours":
        assert "immutable" not in place.get(place.group, older[name], 404).headers.get("Cache-Control", "")
        assert sharded_versions(place, place.group, name) == ["1.0"]
    for name in "lib", "other":
        assert versions_at(place, place.group, older[name]) == ["1.0"]


@pytest.mark.parametrize("change", ["patched", "removed", "back-dated"])
@pytest.mark.parametrize("padding", [0, 3 << 20], ids=["small", "large"])
def test_a_replaced_shard_is_served_while_its_builds_are_allowed(place, change, padding):
    """A large result has a file of its own."""
    others = [build("tool", "2.0")]
    others += [build("filler", str(n), text=os.urandom(15000).hex()) for n in range(padding // 15000)]
    changed = {"patched": [build("tool", "1.0", 60, license="MIT")],
               "removed": [],
               "back-dated": [build("tool", "1.0", 60), build("tool", "0.9", 90)]}
    publish(place.up, [build("tool", "1.0", 60), *others])
    place.configure_proxy(cooldown=WEEK)
    older = shard_paths(place, place.group)["tool"]
    publish(place.up, changed[change] + others)
    assert shard_paths(place, place.group)["tool"] != older
    place.block("unrelated", "1.0")
    assert versions_at(place, place.group, older) == ["1.0", "2.0"]
    place.block("tool", "1.0")
    assert b"a cooldown or a block" in place.get(place.group, older, 404).body


def test_a_replaced_shard_is_checked_against_the_cooldown_of_its_own_member(place):
    second = place.name + "-second"
    place.configure_proxy(cooldown=WEEK)
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}], cooldown={"duration": "PT1H"})
    place.configure_group(members=[place.proxy, second])
    publish(place.up, [build("lib", "1.0")])
    publish(place.up, [build("tool", "1.0", 1)], folder="b/noarch")
    older = shard_paths(place, place.group)["tool"]
    publish(place.up, [], folder="b/noarch")
    assert versions_at(place, place.group, older) == ["1.0"]
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}], cooldown=WEEK)
    place.get(place.group, older, 404)


def test_a_user_gets_no_shard_of_another_users_list_that_the_role_does_not_name(place):
    publish(place.up, [build("tool", "1.0"), build("secret", "1.0")])
    place.configure_proxy(cooldown=WEEK)
    paths, name = shard_paths(place, place.group), place.name
    place.admin.must("PUT", f"/roles/{name}", {"permissions": {f"{place.group}/tool": ["read"]}})
    place.admin.must("PUT", f"/users/{name}", {"pass": PASSWORD, "roles": [name]})
    token = place.admin.must("POST", "/auth/token", {"name": name, "pass": PASSWORD})["token"]
    publish(place.up, [build("tool", "2.0"), build("secret", "1.0")])
    for package, status in ("tool", 200), ("secret", 404):
        got = place.admin.repo("GET", f"/{place.group}/{paths[package]}",
                               headers={"Authorization": f"Bearer {token}"})
        assert got.status == status


def test_a_shard_outlasts_the_end_of_a_block_by_ten_minutes(make_bench, tmp_path):
    clock = Clock(tmp_path)
    place = make_bench(env=clock.env).repositories("conda")
    publish(place.up, [build("tool", "1.0", 60), build("tool", "2.0")])
    place.configure_proxy(cooldown=WEEK)
    place.bench.block(format="conda", package="tool", versions="1.0", expires="10m")
    older = shard_paths(place, place.group)["tool"]
    clock.set("+700")
    wait_until("the block ends", lambda: sharded_versions(place, place.group, "tool") == ["1.0", "2.0"])
    clock.set("+1000")
    assert versions_at(place, place.group, older) == ["2.0"]
    clock.set("+1500")
    wait_until("the shard is gone", lambda: place.admin.repo("GET", f"/{place.group}/{older}").status == 404)


@pytest.mark.parametrize(("agent", "status"), [
    ("mamba/2.9.0 libcurl/8.21.0", 404),
    ("conda/26.7.3 solver/libmamba conda-libmamba-solver/26.7.0 libmambapy/2.5.0", 200),
    ("pixi/0.69.0", 200),
])
def test_only_mamba_gets_no_list_under_a_policy(place, agent, status):
    publish(place.up, [build("tool", "1.0")], "shards")
    path, headers = f"/{place.group}/{SHARD_LIST}", {"User-Agent": agent}
    assert place.admin.repo("GET", path, headers=headers).status == 200
    place.configure_proxy(cooldown=WEEK)
    got = place.admin.repo("GET", path, headers=headers)
    assert (got.status, got.headers["Vary"]) == (status, "User-Agent")
    assert re.search("no-cache|no-store", got.headers["Cache-Control"])


def test_upstreams_shard_is_checked_before_its_first_download(place):
    publish(place.up, [build("tool", "1.0"), build("tool", "2.0", 1), build("lib", "1.0")], "shards")
    older = shard_paths(place, place.proxy)
    place.configure_proxy(cooldown=WEEK)
    assert b"a cooldown or a block" in place.get(place.proxy, older["tool"], 404).body
    assert versions_at(place, place.proxy, older["lib"]) == ["1.0"]


def test_an_older_list_works_after_builds_have_left_the_cooldown(make_bench, tmp_path):
    clock = Clock(tmp_path)
    place = make_bench(env=clock.env).repositories("conda")
    publish(place.up, [build("tool", "1.0"), build("tool", "2.0", 6.5), build("tool", "3.0", 6.4)])
    place.configure_proxy(cooldown=WEEK)
    older = shard_paths(place, place.group)["tool"]
    place.bench.skip_days(clock, 1)
    place.admin = place.bench.admin
    assert sharded_versions(place, place.group, "tool") == ["1.0", "2.0", "3.0"]
    assert versions_at(place, place.group, older) == ["1.0"]


@pytest.mark.long
def test_a_large_result_catches_up_with_a_later_list(make_bench, tmp_path):
    """The group stands for another node, which has made its list later in the same ten minutes."""
    clock = Clock(tmp_path)
    place = make_bench(env=clock.env).repositories("conda")
    start = (time.time() // 600 + 1) * 600
    records = {f"p{n // 100}-{n}-0.conda": plain_record(f"p{n // 100}", str(n)) for n in range(100001)}
    records["tool-1-0.conda"] = plain_record("tool", "1", timestamp=int(start + 240 - 7 * 86400) * 1000)
    place.up.files["noarch/repodata.json"] = json.dumps({"packages.conda": records}).encode()
    place.configure_proxy(cooldown=WEEK)
    for moment, repo in (start, place.proxy), (start + 300, place.group):
        clock.set(f"{int(moment - time.time()) + 2:+}")
        paths = shard_paths(place, repo)
    assert versions_at(place, place.proxy, paths["tool"]) == ["1"]


def test_any_node_serves_the_shards_of_another_nodes_list(make_cluster):
    first, second, third = make_cluster().nodes
    bench = Bench(first, first.admin())
    try:
        place = bench.repositories("conda")
        publish(place.up, [build("tool", "1.0", 300), build("tool", "2.0"), build("tool", "3.0", 1)])
        place.configure_proxy(cooldown=WEEK)
        path = shard_paths(place, place.group)["tool"]
        place.admin = second.admin()
        assert versions_at(place, place.group, path) == ["1.0", "2.0"]
        publish(place.up, [build("tool", "2.0")])
        assert versions_at(place, place.group, path) == ["1.0", "2.0"]
        assert third.admin().repo("GET", f"/{place.group}/{path}").status == 404  # It never had that list.
        place.block("tool", "2.0")
        place.get(place.group, path, 404)
    finally:
        bench.close()


def test_a_channel_too_large_for_the_cache_has_no_shards(make_bench):
    place = make_bench({"cache": {"index_bytes": "64MiB"}}).repositories("conda")
    records = {f"p{n}-1-0.conda": plain_record(f"p{n}", "1", text="x" * 30000) for n in range(1200)}
    place.up.files["noarch/repodata.json"] = json.dumps({"packages.conda": records}).encode()
    place.configure_proxy(cooldown=WEEK)
    assert b"meta.cache.index_bytes" in place.get(place.proxy, SHARD_LIST, 404).body


def test_too_many_shards_without_repodata_are_an_error_and_not_an_empty_channel(place):
    shards = {f"p{number}": bytes(32) for number in range(1001)}
    place.up.files[SHARD_LIST] = zstd(msgpack({"version": 1, "info": {}, "shards": shards}))
    place.configure_proxy(cooldown=WEEK)
    assert b"more than 1000 shards" in place.get(place.group, "noarch/repodata.json", 502).body


def test_a_missing_shard_costs_only_its_package_which_no_other_member_replaces(place):
    second = place.name + "-second"
    publish(place.up, [build("tool", "1.0"), build("lost", "1.0")], "shards")
    publish(place.up, [build("lost", "9.0")], "shards", "b/noarch")
    del place.up.files[shard_paths(place, place.proxy)["lost"]]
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


@pytest.mark.parametrize("installs", [
    rattler_installs,
    *(pytest.param(f, marks=pytest.mark.long) for f in (conda_installs, pixi_installs)),
])
def test_a_client_finishes_its_solve_although_the_upstream_patches_a_record(place, tmp_path, installs):
    """Each request of the client finds another record, so no shard is in the current list."""
    (file, data, record), patches = build("tool", "1.0"), itertools.count()

    def patched_index(request):
        index = {"packages": {file: {**record, "license": str(next(patches))}}}
        request.answer(200, json.dumps(index).encode())

    place.up.files[f"noarch/{file}"] = data
    place.up.faults["noarch/repodata.json"] = patched_index
    publish(place.up, [], folder="linux-64")
    place.configure_proxy(cooldown=WEEK)
    assert installs(tmp_path, place, place.group) == "1.0"


@pytest.mark.long
@pytest.mark.parametrize("change", ["a block", "an exception", "an upload"])
def test_micromamba_with_default_settings_sees_changes_under_a_cooldown(place, tmp_path, change):
    def installed():
        return micromamba_creates(tmp_path, place, place.group, "tool", settings="{}")["tool"]

    publish(place.up, [build("tool", "1.0", 300), build("tool", "2.0"), build("tool", "3.0", 1)])
    publish(place.up, [], folder="linux-64")
    place.configure_proxy(cooldown=WEEK)
    assert installed() == "2.0"
    if change == "a block":
        place.block("tool", "2.0")
    elif change == "an exception":
        place.bench.cli("allow", "tool", "3.0", "--repo", place.proxy, "--reason", "reviewed")
    else:
        assert upload(place, "tool", "4.0").status == 201
    assert installed() == {"a block": "1.0", "an exception": "3.0", "an upload": "4.0"}[change]


@pytest.mark.long
def test_micromamba_finds_all_dependencies_if_one_subdir_is_too_large_for_shards(make_bench, tmp_path):
    place = make_bench({"cache": {"index_bytes": "64MiB"}}).repositories("conda")
    chain = [build(f"p{n}", "1.0", depends=[f"p{n + 1}"] if n < 4 else []) for n in range(5)]
    _, _, record = build("filler", "1.0", text="x" * 30000)
    fillers = [(f"filler{n}-1.0-0.tar.bz2", b"", {**record, "name": f"filler{n}"}) for n in range(1200)]
    publish(place.up, chain[::2])
    publish(place.up, chain[1::2] + fillers, folder="linux-64")
    place.configure_proxy(cooldown=WEEK)
    place.get(place.group, "linux-64/repodata_shards.msgpack.zst", 404)
    place.get(place.group, SHARD_LIST)
    assert len(micromamba_creates(tmp_path, place, place.group, "p0")) == len(chain)


@pytest.mark.long
def test_micromamba_follows_dependencies_across_subdirs_under_a_block(place, tmp_path):
    libs = [build("lib", version, depends=["leaf"]) for version in ("1.0", "2.0")]
    for form in "shards", "repodata.json.zst":
        publish(place.up, [build("tool", "1.0", depends=["lib"]), build("leaf", "1.0")], form)
        publish(place.up, libs, form, "linux-64")
    place.block("lib", "2.0")
    installed = micromamba_creates(tmp_path, place, place.group, "tool")
    assert installed == {"tool": "1.0", "lib": "1.0", "leaf": "1.0"}
