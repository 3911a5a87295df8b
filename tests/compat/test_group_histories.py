# SPDX-License-Identifier: Apache-2.0
"""The same seeded history of a group with three proxies runs on the previous release and on today's
program. Upstreams gain and lose versions and fail, caches are cleared, and members get a cooldown or change
places. Both programs must give the same responses and send the same requests to each upstream, and a version
never changes its bytes. A failed test prints its history."""
import contextlib
import random

import pytest

from drivers import FORMATS
from pantera import Node
from places import Place
from relays import Relay
from upgrades import PREVIOUS, TODAY

VERSIONS = ("1.0.0", "1.1.0", "1.2.0")
# conda.md and huggingface.md: these groups take a whole package from one member.
KINDS = [kind for kind in FORMATS if kind.is_released and kind.merges_members and kind.name != "conda"]
IN_CI = ("maven", "pypi", "npm", "go", "docker")


def requests_of(relay):
    """The signatures of download links differ each time."""
    return sorted((method, path.partition("?pantera-signature=")[0]) for method, path, _ in relay.log)


class Side:
    """One program's group. Its relays count the requests to the shared upstreams."""

    def __init__(self, place, origin, kind, upstreams, cleanup):
        self.admin, self.kind = place.admin, kind
        self.relays = [cleanup.enter_context(contextlib.closing(Relay(origin))) for _ in upstreams]
        self.proxies = []
        for relay, upstream in zip(self.relays, upstreams, strict=True):
            if kind.name == "docker":  # so that the image has the same name in all members
                relay.real_path = lambda path, name=upstream: path.replace("/v2/", f"/v2/{name}/")
            self.proxies.append(place.proxy_of(kind, [relay.remote(kind, upstream)]))
        self.group = place.repository(kind, "-group", members=self.proxies)

    def download(self, version, repo):
        """Returns the response, and the requests that each upstream got."""
        package = self.kind.packages[0]
        for relay in self.relays:
            relay.log.clear()
        if self.kind.has_index:
            self.kind.index(self.admin, repo, package)
        got = self.kind.download(self.admin, repo, package, version)
        self.admin.must("GET", f"/repositories/{self.proxies[0]}/tree")  # waits until the file is stored
        return got, [requests_of(relay) for relay in self.relays]


class History:
    def __init__(self, places, kind, seed, cleanup):
        origin, *compared = places
        self.admin, self.kind, self.random = origin.admin, kind, random.Random(f"{kind} {seed}")
        self.upstreams = [origin.repository(kind, write_policy="allow") for _ in range(3)]
        self.old, self.new = self.sides = [Side(p, origin, kind, self.upstreams, cleanup) for p in compared]
        self.published, self.served = set(), {}

    def gain(self, member, version):
        """The second upstream mirrors the third. The first has its own builds, except of one version."""
        content = "private" if member == 0 and version != VERSIONS[2] else "public"
        if (member, version) not in self.published:
            self.published.add((member, version))
            release = self.admin, self.upstreams[member], self.kind.packages[0], version
            assert self.kind.publish(*release, content).status < 300

    def lose(self, member, version):
        self.kind.delete(self.admin, self.upstreams[member], self.kind.packages[0], version)

    def clear_cache(self, member, _version):
        for side in self.sides:
            side.admin.must("DELETE", f"/repositories/{side.proxies[member]}/cache")

    def fail(self, member, _version):
        """Until the next step. A 5xx would pause the remote for longer."""
        for side in self.sides:
            side.relays[member].every = side.relays[member].status(409)

    def fail_cold(self, member, version):
        self.clear_cache(member, version)
        self.fail(member, version)

    def lose_cold(self, member, version):
        self.lose(member, version)
        self.clear_cache(member, version)

    def configure(self, repo_of, **keys):
        for side in self.sides:
            side.admin.must("PATCH", f"/repositories/{repo_of(side)}", {"repo": keys})

    def hold_back(self, member, version):
        self.configure(lambda side: side.proxies[member], cooldown={"duration": "7d"})
        self.compare(version)
        self.configure(lambda side: side.proxies[member], cooldown=None)

    def move_to_front(self, member, _version):
        for side in self.sides:
            members = [side.proxies[member], *(p for p in side.proxies if p != side.proxies[member])]
            side.admin.must("PATCH", f"/repositories/{side.group}", {"repo": {"members": members}})

    def fetch_directly(self, member, version):
        """The member may then have a copy of a build that the group has never served."""
        self.same_download(version, lambda side: side.proxies[member])

    def same_download(self, version, repo_of):
        old, old_requests = self.old.download(version, repo_of(self.old))
        new, new_requests = self.new.download(version, repo_of(self.new))
        print("  download", version, old.status, new.status, "requests:", new_requests)
        assert new.status == old.status, (old, new)
        assert new.status != 200 or new.body == old.body
        assert new_requests == old_requests
        return new

    def compare(self, version):
        got = self.same_download(version, lambda side: side.group)
        if got.status == 200:
            assert got.body == self.served.setdefault(version, got.body), "the bytes have changed"

    def steps_run(self, deck):
        for step, member, version in self.random.sample(deck, len(deck)):
            print(step.__name__, member, version)
            step(member, version)
            self.compare(version)
            for relay in (*self.old.relays, *self.new.relays):
                relay.every = relay.relay

    def for_each_member(self, *steps):
        return [(step, member, self.random.choice(VERSIONS)) for step in steps for member in range(3)]

    def play(self):
        for version in VERSIONS:
            self.gain(2, version)
        self.compare(VERSIONS[0])
        gains = [(self.gain, member, version) for member in (0, 1) for version in VERSIONS]
        self.random.shuffle(gains)
        self.steps_run(gains[:4] + self.for_each_member(self.lose, self.fail, self.fetch_directly))
        self.steps_run(gains[4:] + self.for_each_member(self.clear_cache, self.fail_cold, self.lose_cold,
                                                        self.hold_back, self.move_to_front))


@pytest.fixture(name="places", scope="module")
def places_fixture(tmp_path_factory):
    """The upstreams, the release, and today's program."""
    with contextlib.ExitStack() as cleanup:
        places = []
        for program in TODAY, PREVIOUS.program, TODAY:
            folder = tmp_path_factory.mktemp("groups")
            node = Node(str(folder), 1)
            node.program = program
            cleanup.callback(node.stop)
            node.start()
            places.append(Place([node], folder))
        yield places


@pytest.mark.parametrize("kind", [pytest.param(k, marks=() if k.name in IN_CI else pytest.mark.long)
                                  for k in KINDS], ids=str)
@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.long) for seed in (1, 2))])
def test_a_group_answers_as_the_release_does(places, kind, seed):
    with contextlib.ExitStack() as cleanup:
        History(places, kind, seed, cleanup).play()
