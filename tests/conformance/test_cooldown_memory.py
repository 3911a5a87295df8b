# SPDX-License-Identifier: Apache-2.0
"""Under a cooldown, while upstream adds, replaces and removes versions, whatever the index lists can be
downloaded. Where upstreams routinely replace versions, a served one stays during its successor's cooldown."""
import contextlib
import threading

import pytest

from drivers import FORMATS
from listed_digests import digests_text, has_digest
from pantera import wait_until
from relays import days_ago
from upstream_story import DatingRelay, Story, shares_urls

DEFAULT_CONDITION = "one node"
HANG_SECONDS = 3.5  # A group waits two seconds before it turns to the next member.

# Tags, revisions, commits and generic files have no successors.
KINDS = [kind for kind in FORMATS if kind.dated_by and kind.orders_versions]


def formats(is_wanted):
    return pytest.mark.parametrize("kind", list(filter(is_wanted, KINDS)), ids=str)


replacing_formats = formats(lambda kind: kind.replaces_versions)


@pytest.fixture(name="story")
def story_fixture(place, kind):
    with contextlib.closing(DatingRelay(place)) as relay:
        yield Story(place, kind, relay)


@replacing_formats
def test_a_served_version_stays_until_its_successor_is_allowed(story):
    story.replace_served()
    assert story.download(story.group, "1.1.0").status == 403

    story.publish("1.2.0")
    story.remove("1.1.0")
    story.assert_offers("1.0.0")

    story.publish("1.9.0")  # another line, which does not replace 1.0.0
    story.assert_offers("1.0.0", "1.9.0")

    story.unblock("1.2.0")
    story.assert_offers("1.2.0", "1.9.0")
    assert story.download(story.group, "1.0.0").body == story.contents["1.0.0"]  # for lock files


@replacing_formats
def test_a_served_version_returns_when_its_successor_is_blocked(place, kind, story):
    keys = {"signature": "own"} if kind.passes_signature else {}
    story.proxy = place.proxy_of(kind, [story.relay.remote(kind, story.hosted)], **keys)  # no cooldown
    story.group = place.repository(kind, "-group", members=[story.proxy])
    story.publish("1.0.0")
    story.assert_offers("1.0.0")
    story.publish("1.1.0")
    story.remove("1.0.0")
    story.assert_offers("1.1.0")

    block = {"reason": "steals tokens", "exempt": [story.hosted], **kind.blocked(story.name, "1.1.0")}
    number = story.admin.must("POST", "/blocks", block)["id"]
    try:
        story.assert_offers("1.0.0")
    finally:
        story.admin.must("DELETE", f"/blocks/{number}")
    story.assert_offers("1.1.0")


@pytest.mark.long
@replacing_formats
def test_a_blocked_or_deleted_copy_is_not_listed(story):
    story.replace_served()
    block = {"reason": "steals tokens", "exempt": [story.hosted], **story.kind.blocked(story.name, "1.0.0")}
    number = story.admin.must("POST", "/blocks", block)["id"]
    try:
        story.assert_offers()
        assert story.download(story.group, "1.0.0").status == 403
    finally:
        story.admin.must("DELETE", f"/blocks/{number}")
    story.assert_offers("1.0.0")

    story.delete_copy("1.0.0")
    story.assert_offers()


@pytest.mark.long
@replacing_formats
def test_a_removed_version_needs_a_successor_in_cooldown(story):
    story.publish("1.0.0")
    story.publish("1.9.0")
    story.assert_offers("1.0.0", "1.9.0")
    story.remove("1.9.0")
    story.assert_offers("1.0.0")

    story.publish("1.0.5")
    story.publish("1.1.0")
    story.remove("1.0.0")
    story.assert_offers("1.0.5")


@formats(lambda kind: not kind.replaces_versions)
def test_a_release_that_upstream_took_down_is_not_offered_again(story):
    story.publish("1.0.5")
    path = story.lock("1.0.5")
    story.publish("1.0.0")
    story.publish("1.1.0")
    story.remove("1.0.5")
    story.assert_offers("1.0.0")
    assert story.admin.repo("GET", f"/{story.proxy}/{path}").body == story.contents["1.0.5"]  # for lock files


@pytest.fixture(name="rival")
def rival_fixture(place, kind):
    """Another upstream, with other builds of the same versions."""
    with contextlib.closing(DatingRelay(place)) as relay:
        yield Story(place, kind, relay, "another")


@pytest.mark.costly
@replacing_formats
def test_a_group_serves_the_first_of_two_recalled_builds(place, kind, story, rival):
    story.replace_served()
    rival.replace_served()
    assert story.contents["1.0.0"] != rival.contents["1.0.0"]
    story.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    story.assert_offers("1.0.0")


@pytest.mark.costly
@replacing_formats
def test_a_young_build_of_a_later_member_hides_no_recalled_one(place, kind, story, rival):
    story.replace_served()
    rival.relay.change = lambda answer: answer.headers.update({"Last-Modified": days_ago(0)})
    assert kind.publish(place.admin, rival.hosted, rival.package, "1.0.0", rival.build).status < 300
    story.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    story.assert_offers("1.0.0")


@pytest.mark.costly
@replacing_formats
def test_a_recalled_build_keeps_its_place_before_a_listed_one(place, kind, story, rival):
    story.replace_served()
    rival.publish("1.0.0")
    story.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    story.assert_offers("1.0.0")


@pytest.mark.costly
@pytest.mark.parametrize("then_fails", [False, True], ids=["answers", "fails"])
@replacing_formats
def test_a_copy_of_a_removed_package_hides_no_recalled_build(place, kind, story, rival, then_fails):
    story.replace_served()
    rival.publish("1.0.0")
    path = rival.lock("1.0.0")
    rival.remove("1.0.0")
    rival.listed(rival.proxy)
    if then_fails:
        rival.relay.every = rival.relay.status(500)
    group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    got = place.admin.repo("GET", f"/{group}/{path}")
    assert (got.status, got.body) == (200, story.contents["1.0.0"])


def forget_owners(place, rival):
    """Afterwards, only the earlier member's copy hides the rival's build."""
    path, everything = f"/repositories/{rival.group}/free", {"package": "*", "version": "*"}
    wait_until("the owner is forgotten", lambda: place.admin.api("POST", path, everything).status == 200)
    assert rival.listed(rival.group) == set()


@pytest.mark.costly
@formats(shares_urls)
def test_a_copy_of_a_removed_package_hides_other_builds_until_it_is_deleted(place, kind, story, rival):
    for each in (story, rival):
        each.publish("1.0.0")
    path = story.lock("1.0.0")
    story.remove("1.0.0")
    rival.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    if kind.name != "conda":  # There, the first member that lists the package owns all of it.
        assert not has_digest(digests_text(kind, place.admin, rival.group, rival.name, "1.0.0"),
                              rival.contents["1.0.0"])
        assert place.admin.repo("GET", f"/{rival.group}/{path}").body == story.contents["1.0.0"]
        forget_owners(place, rival)
        story.delete_copy("1.0.0")
    rival.assert_offers("1.0.0")


@pytest.mark.costly
@replacing_formats
def test_a_group_recalls_no_build_for_which_an_earlier_copy_would_answer(place, kind, story, rival):
    story.publish("1.0.0")
    path = story.lock("1.0.0")
    story.remove("1.0.0")
    rival.replace_served()
    rival.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    answering = rival if kind.name == "conda" else story  # In conda, only the rival still has the package.
    assert rival.listed(rival.group) == ({"1.0.0"} if answering is rival else set())
    assert place.admin.repo("GET", f"/{rival.group}/{path}").body == answering.contents["1.0.0"]

    if answering is story:
        forget_owners(place, rival)
    story.delete_copy("1.0.0")
    rival.assert_offers("1.0.0")


@pytest.mark.costly
@formats(shares_urls)
def test_a_hanging_upstream_lets_no_other_build_answer_for_the_listed_one(place, kind, story, rival):
    for each in (story, rival):
        each.publish("1.0.0")
    path = rival.lock("1.0.0")
    group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    assert story.listed(group) == {"1.0.0"}
    is_back = threading.Event()
    story.relay.change = lambda answer: is_back.wait()
    threading.Timer(HANG_SECONDS, is_back.set).start()
    got = place.admin.repo("GET", f"/{group}/{path}")
    assert (got.status, got.body) == (200, story.contents["1.0.0"])


@pytest.mark.parametrize("kind", [k for k in FORMATS if k.name in ("conda", "deb", "rpm")], ids=str)
def test_an_unlisted_copy_answers_before_an_unlisted_fetch(place, kind, story):
    """In these formats, a proxy also asks its upstream for a file that no index lists."""
    with contextlib.closing(DatingRelay(place)) as relay:
        stranger = Story(place, kind, relay)
        stranger.publish("1.9.0")
        story.replace_served()
        last = place.proxy(kind, stranger.hosted)
        story.group = place.repository(kind, "-group", members=[stranger.proxy, story.proxy, last])
        story.listed(story.group)
        assert story.download(story.group, "1.0.0").body == story.contents["1.0.0"]
        assert [path for _, path, _ in relay.log if "1.0.0" in path] == []
