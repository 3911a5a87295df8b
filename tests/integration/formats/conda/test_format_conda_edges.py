# SPDX-License-Identifier: Apache-2.0
"""Channels as they are in the wild: the record decides what a file is, and a bad one harms only itself."""

import bz2
import hashlib
import os
import shutil
import time

import pytest

from conda_kit import SHARD_LIST, build, micromamba_creates, publish, upload
from condas import package, records, tar, zstd
from format_bench import WEEK

FORMS = ["repodata.json", "repodata.json.zst", "shards"]


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("conda")


def listed(place, repo):
    return sorted(records(place.admin, repo))


@pytest.mark.parametrize("form", FORMS)
def test_downloads_have_the_date_of_their_record(place, form):
    """Neither Last-Modified nor the publisher's own date can make a young package old."""
    yesterday = int(time.time() - 86400) * 1000
    old, young = build("tool", "1.0", 300), build("tool", "2.0", 1)
    backdated = build("tool", "3.0", 300, indexed_timestamp=yesterday)
    publish(place.up, [old, young, backdated], form)
    place.up.add(f"noarch/{old[0]}", old[1], days=0)
    place.up.add(f"noarch/{young[0]}", young[1], days=300)
    place.configure_proxy(cooldown=WEEK)
    assert place.get(place.group, f"noarch/{old[0]}").body == old[1]
    for file, _, _ in young, backdated:
        assert b"TOO_YOUNG" in place.get(place.group, f"noarch/{file}", 403).body
    if form == "shards":
        assert not place.up.count("noarch/repodata.json")


@pytest.mark.parametrize("form", FORMS)
def test_bytes_that_differ_from_the_record_are_not_kept(place, form):
    file, data, _ = one = build("tool", "1.0")
    publish(place.up, [one], form)
    place.up.files[f"noarch/{file}"] = b"x" * len(data)
    assert place.admin.is_withheld(f"/{place.proxy}/noarch/{file}")
    place.up.files[f"noarch/{file}"] = data
    assert place.get(place.proxy, f"noarch/{file}").body == data


def test_a_record_with_only_md5_is_checked_too(place):
    file, data, record = build("tool", "1.0")
    del record["sha256"]
    publish(place.up, [(file, b"x" * len(data), {**record, "md5": hashlib.md5(data).hexdigest()})])
    assert place.admin.is_withheld(f"/{place.proxy}/noarch/{file}")
    place.up.files[f"noarch/{file}"] = data
    assert place.get(place.proxy, f"noarch/{file}").body == data


@pytest.mark.parametrize("file", ["Tool_Linux.tar.bz2", "harmless-9-0.tar.bz2"])
def test_the_record_names_the_package(place, file):
    for form in "shards", "repodata.json":
        publish(place.up, [build("tool", "1!2.0+x", file=file), build("harmless", "1")], form)
    place.block("tool", "1!2.0+x")
    assert b"a known fault" in place.get(place.proxy, f"noarch/{file}", 403).body
    assert listed(place, place.proxy) == ["harmless-1-0.tar.bz2"]
    place.bench.unblock()
    place.get(place.group, f"noarch/{file}")
    assert upload(place, "tool", "1.0").status == 201
    place.get(place.group, f"noarch/{file}", 404)


def test_a_file_that_left_the_index_still_serves_lock_files(place):
    file, data, _ = build("tool", "0.9")
    publish(place.up, [build("tool", "1.0")], "shards")
    place.up.files[f"noarch/{file}"] = data
    assert place.get(place.proxy, f"noarch/{file}").body == data


@pytest.mark.parametrize("form", FORMS)
@pytest.mark.parametrize("relative", [False, True])
def test_packages_of_a_channel_with_base_url_come_through_us(place, form, relative):
    file, data, _ = one = build("tool", "1.0")
    publish(place.up, [one], form, base="../elsewhere" if relative else f"{place.up.url}/elsewhere/")
    if form == "shards":
        assert b"elsewhere" not in zstd(place.get(place.proxy, SHARD_LIST).body, "-d")
    else:
        body = place.get(place.proxy, f"noarch/{form}").body
        assert b"base_url" not in (zstd(body, "-d") if form.endswith(".zst") else body)
        assert list(records(place.admin, place.proxy, file=form)) == [file]
    assert place.get(place.group, f"noarch/{file}").body == data


def test_an_index_without_base_url_passes_unchanged(place):
    for form in "repodata.json", "repodata.json.zst":
        publish(place.up, [build("tool", "1.0", about={"base_url": "x"})], form)
        assert place.get(place.proxy, f"noarch/{form}").body == place.up.files[f"noarch/{form}"]


def test_a_group_has_shards_only_if_all_members_with_the_subdir_have(place):
    assert upload(place, "ours", "1.0").status == 201
    assert b"ours" in zstd(place.get(place.group, SHARD_LIST).body, "-d")
    publish(place.up, [build("tool", "1.0")])
    assert b"has no shards" in place.get(place.group, SHARD_LIST, 404).body
    assert listed(place, place.group) == ["ours-1.0-0.tar.bz2", "tool-1.0-0.tar.bz2"]
    publish(place.up, [build("tool", "1.0")], "shards")
    names = zstd(place.get(place.group, SHARD_LIST).body, "-d")
    assert b"ours" in names and b"tool" in names


def test_a_young_build_does_not_take_the_old_ones_along(place):
    old, young = build("lib", "1.0", 300, "a_0"), build("lib", "1.0", 1, "b_1")
    publish(place.up, [old, young])
    place.configure_proxy(cooldown=WEEK)
    place.get(place.proxy, f"noarch/{young[0]}", 403)
    place.configure_group()  # returns after the refusal, which was proposed earlier, has been stored
    assert listed(place, place.proxy) == [old[0]]
    assert place.get(place.proxy, f"noarch/{old[0]}").body == old[1]
    place.get(place.proxy, f"noarch/{young[0]}", 403)


def test_a_hosted_name_hides_upstreams_in_every_subdir(place):
    for form in "shards", "repodata.json":
        publish(place.up, [build("inhouse", "9.0"), build("tool", "1.0")], form)
    assert len(listed(place, place.group)) == 2
    assert upload(place, "inhouse", "1.0", "linux-64").status == 201
    assert listed(place, place.group) == ["tool-1.0-0.tar.bz2"]
    names = zstd(place.get(place.group, SHARD_LIST).body, "-d")
    assert b"tool" in names and b"inhouse" not in names
    place.configure_group(allow_upstream=["inhouse"])
    assert len(listed(place, place.group)) == 2


@pytest.mark.parametrize("channel", ["label/dev", "bio", "bio/label/cf.2020"])
def test_labels_and_channels_below_the_remote(place, channel):
    """A file of the same name in the main channel is another file."""
    file, data, _ = one = build("tool", "2.0rc1")
    other = package("tool", "2.0rc1", "other")
    publish(place.up, [(file, other, {**one[2], "size": len(other), "sha256": None})])
    for form in "shards", "repodata.json":
        publish(place.up, [one], form, f"{channel}/noarch")
    shard = next(path for path in place.up.files if "/shards/" in path)
    for repo in place.proxy, place.group:
        assert listed(place, f"{repo}/{channel}") == [file]
        assert place.get(repo, f"noarch/{file}").body == other
        assert place.get(repo, f"{channel}/noarch/{file}").body == data
        assert place.get(repo, f"tool/2.0rc1/{channel}/noarch/{file}").body == data
        assert place.get(repo, shard).body == place.up.files[shard]
        place.get(repo, "label/other/noarch/repodata.json", 404)
    place.get(place.hosted, f"{channel}/noarch/repodata.json", 404)


@pytest.mark.parametrize("path", ["channeldata.json", "label/dev/notices.json", "noarch/run_exports.json"])
def test_a_proxy_passes_on_what_describes_the_channel(place, path):
    for text in b"{}", b'{"changed": 1}':
        place.up.files[path] = text
        assert place.get(place.proxy, path).body == text
    place.get(place.hosted, path, 404)


def test_an_empty_channel_has_every_form_of_repodata(place):
    for repo in place.hosted, place.group:
        for file in "repodata.json", "repodata.json.zst", "current_repodata.json":
            assert records(place.admin, repo, file=file) == {}


def test_uploads_that_clients_could_not_read_are_refused(place):
    for version, more, reason in [
        ("1.0", {"depends": "python"}, "'depends' in index.json must be a list of strings"),
        ("1.0", {"constrains": [1]}, "'constrains'"),
        ("1.0", {"build_number": "0"}, "'build_number'"),
        ("1.0", {"build_number": -1}, "'build_number'"),
        ("1.0", {"license": ["MIT"]}, "'license'"),
        ("1.0", {"timestamp": "today"}, "'timestamp'"),
        ("1..0", {}, "invalid name or version"),
        ("a!1", {}, "invalid name or version"),
        ("1+a+b", {}, "invalid name or version"),
        ("1.", {}, "invalid name or version"),
    ]:
        answer = upload(place, "bad", version, **more)
        assert answer.status == 400 and reason in answer.body.decode(), (version, more, answer)
    for more in [',"build_number":0,"x":' + "[" * depth + "]" * depth for depth in (200, 1500)] + [""]:
        index = '{"name":"bad","version":"1","build":"0","subdir":"noarch"' + more + "}"
        data = bz2.compress(tar({"info/index.json": index.encode()}))
        assert place.admin.repo("PUT", f"/{place.hosted}/noarch/bad-1-0.tar.bz2", data).status == 400
    for version in "1.1.1_", "2!1.0rc1.post_2+local.1":
        assert upload(place, "good", version, license=None).status == 201
    assert len(listed(place, place.hosted)) == 2


def test_a_bad_record_of_upstream_harms_only_itself(place):
    bad = [
        build("a", "1", depends=5),
        build("b", "1..0"),
        build("c", "1", build_number=None),
        ("d-1-0.tar.bz2", b"", "no record"),
    ]
    publish(place.up, [*bad, build("good", "1", license=["MIT"])])
    assert listed(place, place.group) == ["good-1-0.tar.bz2"]
    place.get(place.group, "noarch/good-1-0.tar.bz2")


@pytest.mark.parametrize("text", [b"<html>Maintenance</html>", b'"maintenance"'])
def test_an_unreadable_member_does_not_vanish_silently(place, text):
    assert upload(place, "ours", "1.0").status == 201
    place.up.files["noarch/repodata.json"] = text
    place.get(place.group, "noarch/repodata.json", 502)
    place.configure_group(partial_indexes=True)
    answer = place.get(place.group, "noarch/repodata.json")
    assert b"ours" in answer.body and answer.headers["X-Pantera-Partial"] == place.proxy


@pytest.mark.long
@pytest.mark.parametrize("sharded", [False, True])
def test_micromamba_with_a_warm_cache_avoids_blocked_versions(place, tmp_path, sharded):
    for form in ["repodata.json"] + ["shards"] * sharded:
        publish(
            place.up, [build("tool", "1.0"), build("tool", "2.0")], form, base=f"{place.up.url}/elsewhere"
        )
    for version in "1.0", "2.0":
        assert upload(place, "ours", version).status == 201
    wanted = {place.group: ["ours", "tool"], place.proxy: ["tool"], place.hosted: ["ours"]}
    for version in "2.0", "1.0":
        for repo, names in wanted.items():
            found = micromamba_creates(tmp_path, place, repo, *names)
            assert found == dict.fromkeys(names, version)
        for name in ("ours", "tool") if version == "2.0" else ():
            place.block(name, "2.0")


@pytest.mark.long
def test_micromamba_with_an_old_list_of_shards_is_refused(place, tmp_path):
    """By default it keeps the list for a day, whatever the answer's headers say."""
    for version in "1.0", "2.0":
        assert upload(place, "ours", version).status == 201
    assert micromamba_creates(tmp_path, place, place.hosted, "ours", settings="{}") == {"ours": "2.0"}
    place.block("ours", "2.0")
    for cached in list(tmp_path.glob("pkgs/**/ours-2.0-0*")):
        (shutil.rmtree if cached.is_dir() else os.unlink)(cached)
    with pytest.raises(AssertionError, match=r"ours-2\.0-0\.tar\.bz2 \(status 403\)"):
        micromamba_creates(tmp_path, place, place.hosted, "ours", settings="{}")
