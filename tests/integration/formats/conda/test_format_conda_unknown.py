# SPDX-License-Identifier: Apache-2.0
"""Records in "v3" (CEP 48) are treated like the others. Unknown keys are passed on, unknown records not."""

import json

import pytest

from conda_kit import SHARD_LIST, build, install, msgpack, publish, upload, versions
from condas import zstd
from format_bench import WEEK

CONDITIONAL = {"depends": ['dep[when="__unix"]']}


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("conda")


@pytest.mark.parametrize("form", ["repodata.json", "shards"])
def test_v3_records_are_filtered_merged_and_downloaded(place, form):
    old, young = build("tool", "2.0", **CONDITIONAL), build("tool", "3.0", 1, **CONDITIONAL)
    publish(place.up, [build("tool", "1.0"), old, young, build("ours", "9.0", **CONDITIONAL)], form)
    assert upload(place, "ours", "1.0").status == 201
    assert versions(place, place.group, "tool") == ["1.0", "2.0", "3.0"]
    assert versions(place, place.group, "ours") == ["1.0"]
    place.configure_proxy(cooldown=WEEK)
    for repo in place.proxy, place.group:
        assert place.get(repo, "noarch/repodata.json").json()["v3"]["tar.bz2"]["tool-2.0-0"] == old[2]
        assert versions(place, repo, "tool") == ["1.0", "2.0"]
        assert place.get(repo, f"noarch/{old[0]}").body == old[1]
        place.get(repo, f"noarch/{young[0]}", 403)
    place.admin.must("GET", f"/repositories/{place.proxy}/tree")  # waits until the file is stored
    publish(place.up, [young], form)
    assert list(place.get(place.group, "noarch/repodata.json").json()["v3"]["tar.bz2"]) == ["tool-2.0-0"]
    place.block("tool", "2.0")
    assert not versions(place, place.group, "tool")


def test_a_package_that_is_only_in_v3_belongs_to_its_member(place):
    second = place.name + "-second"
    publish(place.up, [build("tool", "1.0", **CONDITIONAL)])
    publish(place.up, [build("tool", "9.0")], folder="b/noarch")
    place.configure_proxy(second, remotes=[{"url": place.up.url + "/b"}])
    place.configure_group(members=[place.proxy, second])
    assert versions(place, place.group, "tool") == ["1.0"]


def test_rattler_installs_a_v3_record_through_a_group_with_a_cooldown(place, tmp_path):
    builds = [build("tool", "2.0", **CONDITIONAL), build("tool", "3.0", 1, **CONDITIONAL)]
    publish(place.up, [build("tool", "1.0"), build("dep", "1.0"), *builds])
    place.configure_proxy(cooldown=WEEK)
    folder = install(tmp_path / "client", place.admin.node, place.group, "tool")
    assert (folder / "share/tool/text").read_text() == "2.0"


@pytest.mark.parametrize("order", [list, reversed])
def test_unknown_keys_are_passed_on_unless_they_can_hold_records(place, order):
    file, _, record = build("tool", "1.0")
    hidden = {"hidden-1.0-0": {**record, "name": "hidden"}}
    kept = {"signatures": {file: {"key": {"signature": "00"}}}, "motto": ["a", 1, None]}
    revisions = {"v3": {"message": "hello", "n_packages": 9}, "v4": {"n_packages": 1}}
    index = {
        "info": {"subdir": "noarch", "contact": "us", "repodata_revisions": revisions,
                 "channel_relations": {"base": "../other"}},
        "packages": {file: record},
        "v3": {"whl": hidden, "tar.bz2": {"tool-1.0-1": record}, "conda": {"tool-1.0-2": record}, "zip": {}},
        "v4": {"conda": hidden},
        "v5": {},
        "packages.whl": hidden,
        "builds": [hidden],
        "ESCAPED": hidden,
        **kept,
    }
    text = json.dumps(dict(order(index.items()))).replace("ESCAPED", r"p\u0061ckages")
    place.up.files["noarch/repodata.json"] = text.encode()
    got = place.get(place.group, "noarch/repodata.json")
    assert got.json() == {
        "info": {"subdir": "noarch", "contact": "us", "repodata_revisions": {"v3": {"message": "hello"}}},
        "packages": {file: record},
        "packages.conda": {},
        "v3": {"tar.bz2": {"tool-1.0-1": record}, "conda": {"tool-1.0-2": record}},
        "removed": [],
        "repodata_version": 1,
        **kept,
    }
    assert set(got.headers["X-Pantera-Left-Out"].split(", ")) == {
        "info/channel_relations", "v3/whl", "v4", "packages.whl", "builds", "p%5Cu0061ckages"}


def test_the_shard_index_keeps_unknown_keys_but_no_further_list_of_packages(place):
    index = {"version": 1, "info": {"created_at": "2026-01-01T00:00:00Z"}, "shards": {"tool": bytes(32)},
             "motto": "be kind", "more_shards": {"hidden": bytes(32)}}
    place.up.files[SHARD_LIST] = zstd(msgpack(index))
    got = place.get(place.group, SHARD_LIST)
    text = zstd(got.body, "-d")
    assert b"2026-01-01" in text and b"be kind" in text and b"hidden" not in text
    assert got.headers["X-Pantera-Left-Out"] == "more_shards"
