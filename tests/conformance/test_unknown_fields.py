# SPDX-License-Identifier: Apache-2.0
"""A field that an upstream adds to its index reaches the clients of a proxy and of a group."""
import contextlib

import pytest

from drivers import FORMATS
from format_examples.unknown import FIELD
from listed_digests import digests_text
from upstream_story import DatingRelay, story_with_field

DEFAULT_CONDITION = "one node"
OLD, YOUNG, VALUE = "1.0.0", "1.1.0", "from-a-later-protocol"
PLACES = [pytest.param(kind, where, id=f"{kind}-{where}") for kind in FORMATS
          for where in ("in_entry", "at_top") if getattr(kind.examples.unknown, where)]


@pytest.fixture(name="relay")
def _relay(place):
    with contextlib.closing(DatingRelay(place)) as relay:
        yield relay


def documents(story, repo):
    kind = story.kind
    if path := kind.examples.unknown.path:
        return story.admin.repo("GET", f"/{repo}/{path}").body
    index = kind.index(story.admin, repo, story.name).body
    manifest = story.download(repo, OLD).body  # The entry of an image is what a client downloads.
    return index + digests_text(kind, story.admin, repo, story.name, OLD) + manifest


@pytest.mark.parametrize("kind, where", PLACES)
def test_an_unknown_field_is_passed_on(place, kind, relay, where):
    edit = getattr(kind.examples.unknown, where)
    story = story_with_field(place, kind, relay, lambda body: edit(body, VALUE))
    plain = place.proxy_of(kind, [relay.remote(kind, story.hosted)])
    plain_group = place.repository(kind, "-group", members=[place.repository(kind), plain])
    for repo in plain, plain_group, story.proxy, story.group:
        assert OLD in story.listed(repo), repo
        assert VALUE.encode() in documents(story, repo), repo
    assert not kind.index_is_judged or YOUNG not in story.listed(story.group)


@pytest.mark.parametrize("kind", [
    kind for kind in FORMATS if kind.examples.unknown.at_top and not kind.examples.unknown.may_name_versions
], ids=str)
def test_an_unknown_field_does_not_offer_a_version_in_cooldown(place, kind, relay):
    story = story_with_field(place, kind, relay, lambda body: kind.examples.unknown.at_top(body, YOUNG))
    plain = place.proxy_of(kind, [relay.remote(kind, story.hosted)])
    assert FIELD.encode() in kind.index(place.admin, plain, story.name).body
    assert story.listed(story.group) == {OLD}
    assert FIELD.encode() not in kind.index(place.admin, story.group, story.name).body
