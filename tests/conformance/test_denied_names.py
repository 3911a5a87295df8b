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
def two_relays(place, relay):
    with contextlib.closing(Relay(place)) as second:
        yield relay, second


class RivalProxies:
    """A public proxy has cached a stranger's 1.0.0 and 1.9.0. A private proxy has the real 1.0.0."""

    def __init__(self, place, kind, relays):
        self.place, self.kind, self.admin, self.relay = place, kind, place.admin, relays[0]
        theirs, ours, package = place.repository(kind), place.repository(kind), kind.packages[0]
        for repo, version in (theirs, "1.0.0"), (theirs, "1.9.0"), (ours, "1.0.0"):
            place.publish(kind, repo, package, version, repo)
        self.name = kind.proxied(theirs, package)
        self.real = kind.download(self.admin, ours, package, "1.0.0").body
        if self.name != package:  # An image's name includes the upstream's repository.
            relays[1].real_path = lambda path: path.replace(theirs, ours)
        self.public = place.proxy_of(kind, [relays[0].remote(kind, theirs)])
        self.private = place.proxy_of(kind, [relays[1].remote(kind, ours)])
        self.group = place.group(kind, place.group(kind, self.public), self.private, allow_upstream=["*"])
        self.deny("unrelated*")
        for version in "1.0.0", "1.9.0":
            assert self.get(self.group, version).status == 200

    def deny(self, *patterns):
        self.place.configure(self.public, deny_upstream=patterns)

    def limit(self, proxy, *patterns):
        self.place.configure(proxy, only_upstream=patterns)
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


@pytest.fixture
def rivals(place, kind, relays):
    return RivalProxies(place, kind, relays)


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_a_denied_name_comes_only_from_the_other_proxy(place, kind, rivals):
    rivals.deny_package()
    if kind.has_index:
        assert rivals.versions(rivals.group) == rivals.versions(rivals.private) != set()
        assert kind.passes_signature or rivals.versions(rivals.public) == set()
    assert rivals.get(rivals.group, "1.0.0").body == rivals.real
    for repo in rivals.group, rivals.public:
        assert rivals.get(repo, "1.9.0").status == 404
        for item in place.admin.must("GET", f"/repositories/{repo}/packages")["items"]:
            page = place.admin.must("GET", f"/repositories/{repo}/packages/{quote(item['name'])}")
            assert "1.9.0" not in str([item, page["versions"]])
        if kind.name in SEARCHES:
            found = place.admin.repo("GET", f"/{repo}/{SEARCHES[kind.name]}{quote(rivals.name)}")
            assert found.status in (200, 404) and b"1.9.0" not in found.body
    assert not rivals.leaks()
    rivals.deny()
    if not kind.merges_members:  # The private proxy now owns the whole package.
        package = {"package": rivals.name, "version": "*"}
        place.admin.must("POST", f"/repositories/{rivals.group}/free", package)
    assert rivals.get(rivals.group, "1.9.0").status == 200


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_a_limited_proxy_serves_only_its_names(place, kind, rivals):
    rivals.limit(rivals.public, "other*")
    rivals.relay.every = rivals.relay.status(409)
    assert not kind.has_index or rivals.versions(rivals.group) == rivals.versions(rivals.private) != set()
    assert rivals.get(rivals.group, "1.0.0").body == rivals.real
    assert rivals.get(rivals.group, "1.9.0").status == 404
    refused = rivals.get(rivals.public, "1.9.0")
    assert refused.status == 404 and b"an administrator can add" in refused.body, refused
    assert not rivals.leaks()
    rivals.relay.every = rivals.relay.relay
    rivals.limit(rivals.public, "other*", rivals.pattern)
    assert rivals.get(rivals.public, "1.9.0").status == 200
    for names, reason in (([], b"at least one name"), ("other*", b"must be a list"), ([1], b"must be a list"),
                          (["a\nb"], b"without tabs or newlines")):
        wrong = place.admin.api("PATCH", f"/repositories/{rivals.public}", {"repo": {"only_upstream": names}})
        assert wrong.status == 400 and reason in wrong.body, wrong


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_no_member_stands_in_for_a_limited_proxy(place, kind, relays, rivals):
    rivals.limit(rivals.private, rivals.pattern)
    place.admin.must("DELETE", f"/repositories/{rivals.private}/cache")
    if kind.name == "deb":  # proxies.md: the proxy needs its index to know the file.
        rivals.versions(rivals.private)
    group = place.group(kind, rivals.private, rivals.public, partial_indexes=True)
    relays[1].every = relays[1].status(409)
    assert kind.download(place.admin, group, rivals.name, "1.0.0").status == 502
    relays[1].every = relays[1].relay
    assert rivals.get(group, "1.0.0").body == rivals.real


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name == "npm"], ids=str)
def test_explain_names_the_proxy_that_denies(place, kind, rivals):
    rivals.deny_package()
    for repo in rivals.group, rivals.public:
        steps = place.admin.must("GET", f"/explain?url=/{repo}/{rivals.name}")["steps"]
        assert any("deny_upstream" in str(step) and rivals.public in str(step) for step in steps), steps


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name == "gem"], ids=str)
def test_the_lists_of_all_gems_lack_a_denied_name(place, kind, rivals):
    rivals.deny_package()
    assert b"1.0.0" in place.admin.repo("GET", f"/{rivals.group}/versions").body
    for repo in rivals.group, rivals.public:
        assert b"1.9.0" not in place.admin.repo("GET", f"/{repo}/versions").body
