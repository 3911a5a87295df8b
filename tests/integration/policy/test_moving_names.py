# SPDX-License-Identifier: Apache-2.0
"""Under a cooldown, a name that moves resolves to its newest allowed target."""
import contextlib
import json
from urllib.parse import urlencode

import pytest

from format_bench import tarred
from moving_names import GoBranch, GoLatest, ImageTag, IndexTag, NpmLatest, NpmNext, Snapshot, date
from upstream import Upstream

OF_VERSIONS = [ImageTag, IndexTag, NpmLatest, NpmNext, GoLatest, GoBranch]
ALL = [*OF_VERSIONS, Snapshot]


def explain(bench, **question):
    return bench.admin.must("GET", f"/explain?{urlencode(question)}")


@pytest.mark.parametrize("in_group", [False, True])
@pytest.mark.parametrize("kind", ALL)
def test_a_name_advances_as_its_targets_leave_the_cooldown(bench, kind, in_group):
    name = kind(bench)
    if in_group:
        members = [bench.repository(name.format), name.proxy]
        name.repo = bench.repository(f"{name.format}-group", members=members)
    targets = {days: name.move(days) for days in (30, 6, 4, 2)}
    for cooldown, days in ((7, 30), (5, 6), (3, 4)):
        name.cooldown(cooldown)
        assert name.resolve() == targets[days]
        told = explain(bench, url=name.url())
        assert (told["waiting"]["served"], told["waiting"]["newest"]) == (targets[days], targets[2])
        assert targets[2] in told["summary"]
        assert all(told["steps"].count(step) == 1 for step in told["steps"])
    name.cooldown(1)
    assert name.resolve() == targets[2]
    assert "waiting" not in explain(bench, url=name.url())


@pytest.mark.parametrize("first_days", [30, 1])
@pytest.mark.parametrize("kind", [ImageTag, IndexTag])
def test_a_moved_tag_is_no_older_than_the_last_check_of_its_earlier_image(bench, kind, first_days):
    name = kind(bench)
    first = name.publish(first_days)
    if first_days > 7:
        assert name.resolve() == first
    else:
        name.get(status=403)
    backdated = name.publish(20)
    bench.up.headers.clear()  # Like Docker Hub, the upstream does not tell when the tag moved.
    if first_days > 7:
        assert name.resolve() == first
    else:
        name.get(status=403)
    bench.admin.must("POST", f"/repositories/{name.proxy}/cooldown/unblock",
                     {"artifact": name.package, "version": backdated})
    assert name.resolve() == backdated


@pytest.mark.parametrize("kind", ALL)
def test_a_target_that_was_rolled_back_does_not_return(bench, kind):
    name = kind(bench)
    good = name.move(30)
    name.move(20)
    assert name.point(good) == name.resolve()
    name.publish(1)
    assert name.resolve() == good


@pytest.mark.parametrize("kind", [NpmLatest, NpmNext, GoLatest, GoBranch])
def test_a_target_that_was_taken_down_does_not_return(bench, kind):
    name = kind(bench)
    good, bad = name.move(30), name.move(20)
    name.move(2)
    name.remove(bad)
    name.publish(1)
    assert name.resolve() == good
    with bench.up.refusing():
        assert name.resolve() == good


@pytest.mark.parametrize("kind", OF_VERSIONS)
def test_blocked_targets_are_skipped(bench, kind):
    name = kind(bench)
    good, *others = (name.move(days) for days in (30, 20, 1))
    for target in others:
        name.block(target)
        assert name.resolve() == good
    name.block(good)
    name.get(status=404 if kind is GoLatest else 403)


@pytest.mark.parametrize("cooldown", [3, 1])
@pytest.mark.parametrize("kind", [ImageTag, IndexTag, GoLatest, GoBranch, Snapshot])
def test_in_an_outage_a_name_keeps_its_cached_target(bench, kind, cooldown):
    name = kind(bench)
    targets = {days: name.move(days) for days in (30, 6, 4, 2)}
    name.cooldown(5)
    assert name.resolve() == targets[6]
    name.cooldown(cooldown)
    with bench.up.refusing():
        assert name.resolve() == targets[6]


@pytest.mark.parametrize("kind", [ImageTag, IndexTag, GoLatest, Snapshot])
def test_an_upstream_that_deletes_old_targets(bench, kind):
    name = kind(bench)
    name.change(cache={"keep_vanished": kind is GoLatest})
    cached, never_pulled, _ = (name.move(days) for days in (30, 5, 1))
    name.remove(cached)
    name.remove(never_pulled)
    name.cooldown(3)
    assert name.resolve() == cached


def test_latest_advances_to_a_release_that_came_between_two_requests(bench):
    name = NpmLatest(bench)
    name.move(300)
    unseen = name.publish(30)
    name.publish(1)
    assert name.resolve() == unseen


@pytest.mark.parametrize("kind, is_watched", [(NpmLatest, False), (NpmLatest, True), (NpmNext, True)])
def test_a_dist_tag_avoids_deprecated_versions(bench, kind, is_watched):
    name = kind(bench)
    good, bad, _ = map(name.move if is_watched else name.publish, (30, 20, 1))
    document = json.loads(bench.up.files["lib"])
    for version, message, served in (bad, "compromised", good), (good, "old", bad), (good, "", good):
        document["versions"][version]["deprecated"] = message
        bench.offer("lib", document)
        assert name.resolve() == served


@pytest.mark.parametrize("earlier, deprecated, served", [
    ("1.9.0", "2.0.0", "2.0.0"), ("1.9.0", "10.0.0", "10.0.0"), ("0.1.0", "0.10.0", "0.10.0"),
    ("0.2.0", "0.2.1", "0.2.0")])
def test_latest_avoids_a_deprecated_version_only_within_its_series(bench, earlier, deprecated, served):
    name = NpmLatest(bench)
    name.documents = {earlier: date(30), deprecated: date(20), "11.0.0": date(1)}
    for version in name.documents:
        bench.up.files[f"lib/-/lib-{version}.tgz"] = tarred({"package/package.json": version})
    name.point("11.0.0")
    document = json.loads(bench.up.files["lib"])
    document["versions"][deprecated]["deprecated"] = "renamed"
    bench.offer("lib", document)
    assert name.resolve() == served


def test_a_full_history_keeps_the_allowed_target(bench):
    name = GoLatest(bench)
    allowed = name.move(30)
    for hours in range(50, 0, -1):
        name.publish(hours / 24)
        assert name.get().json()["Version"] == allowed


def test_a_purge_forgets_the_targets(bench):
    tag = ImageTag(bench)
    tag.move(30)
    tag.move(1)
    bench.admin.must("DELETE", f"/repositories/{tag.proxy}/cache")
    tag.get(status=403)


def test_an_index_waits_for_its_youngest_platform(bench):
    tag = IndexTag(bench)
    old = tag.move(30)
    tag.publish(8, arm_delay=2)
    assert tag.resolve() == old


def test_a_new_platform_that_was_built_much_later_works_on_the_second_try(bench):
    tag = IndexTag(bench)
    old = tag.publish(30)
    tag.get()
    tag.publish(10, arm_delay=4)
    tag.get(f"a/web/manifests/{tag.get().json()['manifests'][1]['digest']}", 403)
    assert tag.resolve() == old


def test_decisions_about_tags_and_digests(bench):
    tag = ImageTag(bench)
    old, new = tag.move(30), tag.move(1)
    tag.get(f"a/web/manifests/{new}", 403)
    for package in ("a/web:1", "a/web@1"):
        assert old in explain(bench, repository=tag.repo, package=package)["summary"]
    bench.admin.must("POST", f"/repositories/{tag.proxy}/cooldown/unblock",
                     {"artifact": tag.package, "version": new})
    assert tag.resolve() == new
    bench.block(digest=new)
    assert tag.resolve() == old
    tag.block("1")
    tag.get(status=403)


@pytest.mark.parametrize("partial", [False, True])
def test_a_tag_never_passes_to_another_members_image(bench, partial):
    with contextlib.closing(Upstream()) as elsewhere:
        tag, rival = ImageTag(bench), ImageTag(bench, elsewhere)
        tag.repo = bench.repository("docker-group", members=[tag.proxy, rival.proxy], partial_indexes=partial)
        rival.move(900)
        rival.move(800)
        ours = tag.publish(5)
        bench.block(digest=ours)
        tag.get(status=403)
        bench.unblock()
        tag.get(status=403)
        tag.cooldown(3)
        assert tag.resolve() == ours
        with bench.up.refusing():
            assert tag.resolve() == ours
        tag.block(ours)
        tag.get(status=403)
