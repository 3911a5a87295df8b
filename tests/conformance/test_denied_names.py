# SPDX-License-Identifier: Apache-2.0
"""`deny_upstream` and `only_upstream` keep names away from one proxy, and from no other member of a group."""

import contextlib
from urllib.parse import quote

import pytest

from drivers import FORMATS
from relays import Relay

DEFAULT_CONDITION = "one node"
SEARCHES = {
    "cargo": "api/v1/crates?q=",
    "conan": "v2/conans/search?q=",
    "gem": "api/v1/search.json?query=",
    "npm": "-/v1/search?text=",
    "nuget": "query?q=other+",
}


@pytest.fixture(name="relays")
def two_relays(place):
    with contextlib.closing(Relay(place)) as first, contextlib.closing(Relay(place)) as second:
        yield first, second


class Scene:
    """A public proxy has cached a stranger's 1.0.0 and 1.9.0. A private proxy has the real 1.0.0."""

    def __init__(self, place, kind, relays):
        self.place, self.kind, self.admin, self.relay = place, kind, place.admin, relays[0]
        theirs, ours, package = place.repository(kind), place.repository(kind), kind.packages[0]
        for repo, version in (theirs, "1.0.0"), (theirs, "1.9.0"), (ours, "1.0.0"):
            assert kind.publish(self.admin, repo, package, version, repo).status < 300
        self.name = kind.proxied(theirs, package)
        self.real = kind.download(self.admin, ours, package, "1.0.0").body
        if self.name != package:  # An image's name includes the upstream's repository.
            relays[1].real_path = lambda path: path.replace(theirs, ours)
        self.public = place.proxy_of(kind, [relays[0].remote(kind, theirs)])
        self.private = place.proxy_of(kind, [relays[1].remote(kind, ours)])
        inner = place.repository(kind, "-group", members=[self.public])
        self.group = place.repository(kind, "-group", members=[inner, self.private], allow_upstream=["*"])
        self.deny("unrelated*")
        for version in "1.0.0", "1.9.0":
            assert self.get(self.group, version).status == 200

    def deny(self, *patterns):
        self.admin.must("PATCH", f"/repositories/{self.public}", {"repo": {"deny_upstream": patterns}})

    def limit(self, proxy, *patterns):
        self.admin.must("PATCH", f"/repositories/{proxy}", {"repo": {"only_upstream": patterns}})
        self.relay.log.clear()

    @property
    def pattern(self):
        has_folders = self.kind.name in ("file", "conan")
        return self.name.split("/")[0] + "/*" if has_folders else self.kind.named(self.name)

    def deny_package(self):
        self.deny("unrelated*", self.pattern)
        self.relay.log.clear()

    def versions(self, repo):
        return self.kind.versions(self.admin, repo, self.name)

    def get(self, repo, version):
        if self.kind.has_index:
            self.versions(repo)
        return self.kind.download(self.admin, repo, self.name, version)

    def leaks(self):
        return [path for _, path, _ in self.relay.log if self.kind.word(self.name).lower() in path.lower()]


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_a_denied_name_comes_only_from_the_other_proxy(place, kind, relays):
    scene = Scene(place, kind, relays)
    scene.deny_package()
    if kind.has_index:
        assert scene.versions(scene.group) == scene.versions(scene.private) != set()
        assert kind.passes_signature or scene.versions(scene.public) == set()
    assert scene.get(scene.group, "1.0.0").body == scene.real
    for repo in scene.group, scene.public:
        assert scene.get(repo, "1.9.0").status == 404
        for item in place.admin.must("GET", f"/repositories/{repo}/packages")["items"]:
            page = place.admin.must("GET", f"/repositories/{repo}/packages/{quote(item['name'])}")
            assert "1.9.0" not in str([item, page["versions"]])
        if kind.name in SEARCHES:
            found = place.admin.repo("GET", f"/{repo}/{SEARCHES[kind.name]}{quote(scene.name)}")
            assert found.status in (200, 404) and b"1.9.0" not in found.body
    assert not scene.leaks()
    scene.deny()
    if not kind.merges_members:  # In an upgraded cluster, the private proxy now owns the whole package.
        place.admin.api("POST", f"/repositories/{scene.group}/free", {"package": scene.name, "version": "*"})
    assert scene.get(scene.group, "1.9.0").status == 200


@pytest.mark.upgraded
@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_a_limited_proxy_serves_only_its_names(place, kind, relays):
    scene = Scene(place, kind, relays)
    scene.limit(scene.public, "other*")
    scene.relay.every = scene.relay.status(409)
    assert not kind.has_index or scene.versions(scene.group) == scene.versions(scene.private) != set()
    assert scene.get(scene.group, "1.0.0").body == scene.real
    assert scene.get(scene.group, "1.9.0").status == 404
    refused = scene.get(scene.public, "1.9.0")
    assert refused.status == 404 and b"an administrator can add" in refused.body, refused
    assert not scene.leaks()
    scene.relay.every = scene.relay.relay
    scene.limit(scene.public, "other*", scene.pattern)
    assert scene.get(scene.public, "1.9.0").status == 200
    emptied = place.admin.api("PATCH", f"/repositories/{scene.public}", {"repo": {"only_upstream": []}})
    assert emptied.status == 400, emptied


@pytest.mark.upgraded
@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_no_member_stands_in_for_a_limited_proxy(place, kind, relays):
    scene = Scene(place, kind, relays)
    scene.limit(scene.private, scene.pattern)
    place.admin.must("DELETE", f"/repositories/{scene.private}/cache")
    if kind.name == "deb":  # proxies.md: the proxy needs its index to know the file.
        scene.versions(scene.private)
    group = place.repository(kind, "-group", members=[scene.private, scene.public], partial_indexes=True)
    relays[1].every = relays[1].status(409)
    assert kind.download(place.admin, group, scene.name, "1.0.0").status == 502
    relays[1].every = relays[1].relay
    assert scene.get(group, "1.0.0").body == scene.real


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name == "npm"], ids=str)
def test_explain_names_the_proxy_that_denies(place, kind, relays):
    scene = Scene(place, kind, relays)
    scene.deny_package()
    for repo in scene.group, scene.public:
        steps = place.admin.must("GET", f"/explain?url=/{repo}/{scene.name}")["steps"]
        assert any("deny_upstream" in str(step) and scene.public in str(step) for step in steps), steps


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name == "gem"], ids=str)
def test_the_lists_of_all_gems_lack_a_denied_name(place, kind, relays):
    scene = Scene(place, kind, relays)
    scene.deny_package()
    assert b"1.0.0" in place.admin.repo("GET", f"/{scene.group}/versions").body
    for repo in scene.group, scene.public:
        assert b"1.9.0" not in place.admin.repo("GET", f"/{repo}/versions").body
