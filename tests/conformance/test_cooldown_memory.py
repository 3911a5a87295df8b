# SPDX-License-Identifier: Apache-2.0
"""Under a cooldown, while upstream adds, replaces and removes versions, whatever the index lists can be
downloaded, and a version that was served stays while its successor is in cooldown."""
import contextlib
import threading
from unittest import mock

import pytest

from drivers import FORMATS
from listed_digests import digests_text, has_digest
from pantera import import_file
from relays import Relay, days_ago

DEFAULT_CONDITION = "one node"
LONG_AGO_MS = 1577934245000
HANG_SECONDS = 3.5  # A group waits two seconds before it turns to the next member.
OLD = ("1.0.0", "1.0.5", "1.9.0")

# Tags, revisions and commits have no successors, and generic files have no cooldown.
KINDS = [kind for kind in FORMATS if kind.dated_by and kind.orders_versions]


def formats(is_wanted):
    return pytest.mark.parametrize("kind", list(filter(is_wanted, KINDS)), ids=str)


def shares_urls(kind):
    """Two builds have one URL, and only the index tells them apart. Composer's URLs name the build."""
    return kind.index_has_digests and kind.notices_new_bytes and kind.name != "php"


every_format = formats(lambda kind: True)


class DatingRelay(Relay):
    """The files of old versions have an old Last-Modified."""

    def ask(self, request):
        answer = super().ask(request)
        if request.command == "HEAD" and request.path.endswith(".pom"):
            answer.status = 200  # A POM dates its version, but the driver publishes none.
        answer.headers["Last-Modified"] = days_ago(30 * any(version in request.path for version in OLD))
        return answer


class Story:
    """An upstream, a proxy of it with a cooldown, and a group of that proxy."""

    def __init__(self, place, kind, relay, build="x"):
        self.kind, self.admin, self.relay, self.build = kind, place.admin, relay, build
        self.hosted, self.package = place.repository(kind), kind.packages[0]
        self.name = kind.proxied(self.hosted, self.package)
        self.proxy = place.proxy_of(kind, [relay.remote(kind, self.hosted)], cooldown={"duration": "P7D"})
        self.group = place.repository(kind, "-group", members=[self.proxy])
        self.contents = {}

    def publish(self, version):
        kind = self.kind
        assert kind.publish(self.admin, self.hosted, self.package, version, self.build).status < 300
        if version in OLD and kind.keeps_age:
            data = kind.download(self.admin, self.hosted, self.package, version).body
            self.remove(version)
            path = f"{self.hosted}/{kind.file(self.package, version)}"
            import_file(self.admin, kind.name, path, data, LONG_AGO_MS)
        if version in OLD and not kind.keeps_age and kind.dated_by == "index":
            self.unblock(version)  # An upload cannot choose the date in this format's index.
        self.contents[version] = kind.download(self.admin, self.hosted, self.package, version).body

    def remove(self, version):
        assert self.kind.delete(self.admin, self.hosted, self.package, version).status < 300
        assert self.kind.download(self.admin, self.hosted, self.package, version).status == 404

    def delete_copy(self, version):
        if self.kind.delete(self.admin, self.proxy, self.name, version).status == 404:
            folder = self.kind.file(self.name, version).rsplit("/", 1)[0]  # The file's name is upstream's.
            self.admin.must("DELETE", f"/repositories/{self.proxy}/packages", {"path": folder})

    def unblock(self, version):
        named = self.kind.blocked(self.name, version)
        body = {"artifact": named["package"], "version": self.kind.full_version(version)}
        self.admin.must("POST", f"/repositories/{self.proxy}/cooldown/unblock", body)

    def listed(self, repo):
        return self.kind.versions(self.admin, repo, self.name)

    def download(self, repo, version):
        return self.kind.download(self.admin, repo, self.name, version)

    def assert_offers(self, *versions):
        for repo in (self.proxy, self.group):
            assert self.listed(repo) == set(versions), repo
            for version in versions:
                got = self.download(repo, version)
                assert (got.status, got.body) == (200, self.contents[version]), (repo, version, got)
                if shares_urls(self.kind):
                    assert has_digest(digests_text(self.kind, self.admin, repo, self.name, version), got.body)
        self.admin.must("GET", f"/repositories/{self.proxy}/tree")  # waits until the files are stored

    def lock(self, version):
        """Caches the version. Returns the path of its file, which a lock file requests without any index."""
        self.assert_offers(version)
        with mock.patch.object(self.admin, "repo", wraps=self.admin.repo) as requests:
            self.download(self.proxy, version)
        return requests.call_args.args[1].removeprefix(f"/{self.proxy}/")

    def replace_served(self):
        """1.0.0 is served, and then replaced by 1.1.0, which is in cooldown."""
        self.publish("1.0.0")
        self.assert_offers("1.0.0")
        self.publish("1.1.0")
        self.remove("1.0.0")
        self.assert_offers("1.0.0")


@pytest.fixture(name="story")
def story_fixture(place, kind):
    with contextlib.closing(DatingRelay(place)) as relay:
        yield Story(place, kind, relay)


@every_format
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


@pytest.mark.long
@every_format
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
@every_format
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


@pytest.fixture(name="rival")
def rival_fixture(place, kind):
    """Another upstream, with other builds of the same versions."""
    with contextlib.closing(DatingRelay(place)) as relay:
        yield Story(place, kind, relay, "another")


@pytest.mark.costly
@every_format
def test_a_group_serves_the_first_of_two_recalled_builds(place, kind, story, rival):
    story.replace_served()
    rival.replace_served()
    assert story.contents["1.0.0"] != rival.contents["1.0.0"]
    story.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    story.assert_offers("1.0.0")


@pytest.mark.costly
@every_format
def test_a_young_build_of_a_later_member_hides_no_recalled_one(place, kind, story, rival):
    story.replace_served()
    rival.relay.change = lambda answer: answer.headers.update({"Last-Modified": days_ago(0)})
    assert kind.publish(place.admin, rival.hosted, rival.package, "1.0.0", rival.build).status < 300
    story.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    story.assert_offers("1.0.0")


@pytest.mark.costly
@formats(shares_urls)
def test_a_recalled_build_gives_way_to_a_listed_one_in_index_and_download(place, kind, story, rival):
    """A conda group takes the whole package from the first member, so there the recalled build stays."""
    story.replace_served()
    rival.publish("1.0.0")
    winner = story if kind.name == "conda" else rival
    winner.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    winner.assert_offers("1.0.0")


@pytest.mark.costly
@pytest.mark.parametrize("then_fails", [False, True], ids=["answers", "fails"])
@formats(shares_urls)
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


@pytest.mark.costly
@formats(shares_urls)
def test_a_copy_of_a_removed_package_hides_no_listed_build(place, kind, story, rival):
    for each in (story, rival):
        each.publish("1.0.0")
    story.lock("1.0.0")
    story.remove("1.0.0")
    rival.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    rival.assert_offers("1.0.0")


@pytest.mark.costly
@formats(shares_urls)
def test_a_group_recalls_no_build_for_which_an_earlier_copy_would_answer(place, kind, story, rival):
    story.publish("1.0.0")
    path = story.lock("1.0.0")
    story.remove("1.0.0")
    rival.replace_served()
    rival.group = place.repository(kind, "-group", members=[story.proxy, rival.proxy])
    assert rival.listed(rival.group) == set()
    answering = rival if kind.name == "conda" else story  # In conda, only the rival still has the package.
    assert place.admin.repo("GET", f"/{rival.group}/{path}").body == answering.contents["1.0.0"]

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
