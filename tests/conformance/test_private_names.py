# SPDX-License-Identifier: Apache-2.0
"""A stranger publishes our names and versions to the public upstream. Seeded histories add outages and change
the group's members, with default settings. No client gets the stranger's bytes, and public packages keep
working. A failed test prints its history."""

import contextlib
import random
import re

import pytest

from drivers import FORMATS
from pantera import wait_until
from relays import Relay

DEFAULT_CONDITION = "one node"
OUR_VERSIONS, THEIR_VERSIONS = ("1.0.0", "1.1.0"), ("1.0.0", "1.1.0", "1.9.0")


@pytest.fixture(name="relays")
def two_relays(place, relay):
    with contextlib.closing(Relay(place)) as second:
        yield relay, second


class Supply:
    """A group of our own member and a public proxy."""

    def __init__(self, place, kind, relays, source="password", public_first=False, **group_keys):
        self.place, self.kind, self.admin = place, kind, place.admin
        self.package, self.other = kind.packages[0], kind.packages[-1]
        self.private_relay, self.public_relay = relays
        self.our_origin, self.their_origin = place.repository(kind), place.repository(kind)
        self.ours, self.theirs = {}, {}
        self.publish(self.their_origin, {}, "1.0.0", self.other)
        self.publish(self.our_origin, self.ours, "1.0.0")
        self.public = self.proxy(self.public_relay, self.their_origin)
        if source == "hosted":
            self.member = self.our_origin
        elif source == "password":
            self.member = self.proxy(self.private_relay, self.our_origin, token="secret")
        else:
            self.member = self.proxy(self.private_relay, self.our_origin)
            place.configure(self.member, only_upstream=[self.pattern])
        self.members = [self.public, self.member] if public_first else [self.member, self.public]
        self.group = place.group(kind, *self.members, **group_keys)

    @property
    def pattern(self):
        has_folders = self.kind.name in ("file", "conan")
        return self.package + "/*" if has_folders else self.kind.named(self.package)

    def proxy(self, relay, origin, **credentials):
        if self.kind.name == "docker":  # so that the image has the same name in both members
            relay.real_path = lambda path: path.replace("/v2/", f"/v2/{origin}/")
        return self.place.proxy_of(self.kind, [relay.remote(self.kind, origin, **credentials)])

    def publish(self, origin, builds, version, package=None):
        package = package or self.package
        if version not in builds:
            self.place.publish(self.kind, origin, package, version, origin)
            builds[version] = self.kind.download(self.admin, origin, package, version).body
            assert not self.kind.has_index or version in self.kind.versions(self.admin, origin, package)

    def stranger_publishes(self, *versions):
        for version in versions:
            self.publish(self.their_origin, self.theirs, version)

    def listed(self, package=None):
        """None: the group has failed."""
        if not self.kind.has_index:
            return None
        index = self.kind.index(self.admin, self.group, package or self.package)
        if index.status >= 500:
            return None
        return self.kind.versions(self.admin, self.group, package or self.package)

    def get(self, version, package=None):
        if self.kind.index_is_catalog:  # Clients learn a file's path from it.
            self.listed(package)
        return self.kind.download(self.admin, self.group, package or self.package, version)

    def settle(self):
        """Records are written after the response, and this write follows them."""
        self.admin.must("GET", f"/repositories/{self.group}/tree")
        self.place.configure(self.their_origin, description="public")

    @contextlib.contextmanager
    def outage(self):
        """A 5xx would pause the remote beyond this block."""
        self.private_relay.every = self.private_relay.status(409)
        yield
        self.private_relay.every = self.private_relay.relay


class History(Supply):
    def __init__(self, place, kind, relays, source, seed):
        self.random = random.Random(f"{kind} {source} {seed}")
        super().__init__(place, kind, relays, source, public_first=self.random.random() < 0.5)
        self.is_hosted, self.is_member = source == "hosted", True
        # A proxy's name is known once the group has served it, or can be asked for in a list of versions.
        self.is_known = self.is_hosted

    def play(self):
        self.stranger_publishes(self.random.choice(THEIR_VERSIONS))
        deck = [self.squat, self.squat, self.release, self.fail, self.fail, self.clear, self.leave, self.swap]
        for step in self.random.sample(deck, len(deck)):
            print(step.__name__)
            step()
            self.check()
        self.stranger_publishes(*THEIR_VERSIONS)
        self.check()
        self.admin.must("DELETE", f"/repositories/{self.member}")
        self.is_member = False
        self.check()

    # --- steps ---

    def squat(self):
        self.stranger_publishes(self.random.choice(THEIR_VERSIONS))

    def release(self):
        self.publish(self.our_origin, self.ours, OUR_VERSIONS[1])

    def fail(self):
        with self.outage():
            self.check(is_healthy=self.is_hosted)

    def clear(self):
        for proxy in [self.public] if self.is_hosted else self.members:
            self.admin.must("DELETE", f"/repositories/{proxy}/cache")
        self.fail()

    def swap(self):
        self.members.reverse()
        self.place.configure(self.group, members=self.members)

    def leave(self):
        self.check()
        self.place.configure(self.group, members=[self.public])
        self.is_member = False
        self.check()
        self.place.configure(self.group, members=self.members)
        self.is_member = True

    # --- promises ---

    def check(self, is_healthy=True):
        is_served = is_healthy and self.is_member
        if is_served and not self.kind.has_index:  # Only a download can show that the name is ours.
            self.get("1.0.0")
            self.settle()
        for version in self.random.sample(THEIR_VERSIONS, len(THEIR_VERSIONS)):
            if self.kind.name == "conan" and version not in self.ours:
                continue  # Each version of a recipe is a package of its own.
            if self.kind.index_is_catalog and self.listed() is not None:
                self.settle()
            got = self.get(version)
            print("  download", version, got.status)
            assert got.status != 200 or got.body == self.ours.get(version), "the stranger's build"
            assert got.status == 200 or not (is_served and version in self.ours), got
        listed = self.listed()
        if listed is not None and self.kind.name != "conan":
            assert listed == self.ours.keys() if is_served else listed <= self.ours.keys()
        if is_healthy:
            assert self.get("1.0.0", self.other).status == 200
            self.settle()


@pytest.mark.upgraded
@pytest.mark.parametrize("kind", FORMATS, ids=str)
@pytest.mark.parametrize(
    "source, seed",
    [
        ("password", 0),
        ("hosted", 0),
        *(
            pytest.param(source, seed, marks=pytest.mark.long)
            for source in ("password", "hosted", "limited")
            for seed in (1, 2)
        ),
    ],
)
def test_no_client_gets_the_bytes_of_a_stranger(place, kind, relays, source, seed):
    History(place, kind, relays, source, seed).play()


def run_command_in(place, response, which=-1):
    """Runs one of the commands that an error names."""
    assert response.status == 404 and b"allow_upstream" in response.body, response
    command = re.findall(r"`pantera ([^`]+)`", response.body.decode())[which]
    place.cli(*command.replace("'", "").split())


@pytest.mark.upgraded
@pytest.mark.parametrize(
    "kind", [kind for kind in FORMATS if kind.merges_members and kind.name != "conan"], ids=str
)
@pytest.mark.parametrize(
    "remedy", [pytest.param(0, id="mirror", marks=pytest.mark.long), pytest.param(1, id="allow")]
)
def test_the_error_names_the_command_that_mixes_sources(place, kind, relays, remedy):
    supply = Supply(place, kind, relays)
    supply.stranger_publishes("1.9.0")
    assert supply.get("1.0.0").status == 200
    supply.settle()
    run_command_in(place, supply.get("1.9.0"), remedy)
    wait_until("both sources", lambda: supply.get("1.9.0").status == 200)
    assert supply.get("1.0.0").body == supply.ours["1.0.0"]


@pytest.mark.upgraded
@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name in ("apk", "deb", "rpm")], ids=str)
def test_updates_can_come_from_a_second_private_upstream(place, kind, relays):
    supply = Supply(place, kind, relays)
    place.configure(supply.public, private=True)
    assert supply.get("1.0.0").body == supply.ours["1.0.0"]
    supply.settle()
    supply.stranger_publishes("1.9.0")
    assert supply.listed() == {"1.0.0", "1.9.0"}
    assert supply.get("1.9.0").status == 200
