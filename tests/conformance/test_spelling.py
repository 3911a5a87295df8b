# SPDX-License-Identifier: Apache-2.0
"""One package has one verdict, however people spell its name and its version.

Every format is tried as hosted, proxy and group. A verdict is read from the download, the index, the package
page and the explanation, which must agree."""

from urllib.parse import quote, urlencode

import pytest

from drivers import FORMATS
from pantera import wait_until

DEFAULT_CONDITION = "one node"
PLAIN = ("1.2.0", "1.3.0", "2.0.0")


every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


@pytest.fixture(scope="module")
def site(place):
    place.admin.must("PUT", "/cooldown/config", {"enabled": False, "minimum_allowed_age": "30d"})
    return place


@pytest.fixture(autouse=True)
def no_policy_stays(site):
    yield
    for block in site.admin.must("GET", "/blocks?size=100")["items"]:
        site.admin.must("DELETE", f"/blocks/{block['id']}")


class CachedPackage:
    """A hosted repository with some versions, a proxy that has cached them, and a group of that proxy."""

    def __init__(self, site, kind, versions, **proxy_keys):
        self.admin, self.kind, self.spelling = site.admin, kind, kind.examples.spelling
        self.hosted = site.filled(kind, [self.spelling.package], versions)
        self.proxy = site.proxy(kind, self.hosted, **proxy_keys)
        self.group = site.group(kind, self.proxy)
        self.repos = (self.hosted, self.proxy, self.group)
        if not kind.index_by_name:  # a proxy learns the suite, and so its packages, from a client's request
            self.listed(self.proxy)
        if kind.name == "deb":  # a path does not tell the suite, so the proxy learns it from its clients
            self.listed(self.proxy)
        self.cache(versions)

    def cache(self, versions):
        """A proxy answers before it has stored its copy."""
        served = [self.download(self.proxy, version) for version in versions].count(200)
        path = f"/repositories/{self.proxy}/packages/{quote(self.spelling.name)}"
        if served and self.has_pages(self.proxy):
            wait_until(
                "the copies",
                lambda: (
                    served == sum("size" in v for v in self.admin.api("GET", path).json().get("versions", ()))
                ),
            )

    def named(self, repo, text):
        return text if repo == self.hosted else self.kind.proxied(self.hosted, text)

    def download(self, repo, version):
        return self.kind.download(self.admin, repo, self.named(repo, self.spelling.package), version).status

    def block(self, text, **more):
        """Blocks the package under the names that it has in the repositories. Returns the first answer."""
        names = dict.fromkeys(self.named(repo, text) for repo in self.repos)
        body = {"format": self.kind.name, "reason": "INC-4711", **more}
        return [self.admin.must("POST", "/blocks", {"package": name, **body}) for name in names][0]

    def explained(self, repo, text):
        query = urlencode({"repository": repo, "package": self.named(repo, text)})
        steps = self.admin.must("GET", f"/explain?{query}")["steps"]
        return " ".join(s["text"] for s in steps if s["step"] == "policy" and s["verdict"] == "refused")

    def page(self, repo, text):
        return self.admin.must("GET", f"/repositories/{repo}/packages/{quote(self.named(repo, text))}")[
            "versions"
        ]

    def has_pages(self, repo):
        return self.kind.has_versions and (repo == self.hosted or self.kind.proxy_has_versions)

    def listed(self, repo):
        return self.kind.versions(self.admin, repo, self.named(repo, self.spelling.package))


def test_every_format_has_its_spellings():
    assert all(kind.examples.spelling for kind in FORMATS)


@every_format
def test_another_spelling_gets_the_same_verdict(site, kind):
    s = kind.examples.spelling
    cached = CachedPackage(site, kind, (s.version, s.other[0]))
    before = {repo: cached.listed(repo) for repo in cached.repos if kind.has_index}
    for repo in cached.repos:
        assert cached.download(repo, s.version) == 200
        assert not cached.explained(repo, s.written)

    block = cached.block(s.written)
    assert block["matches"] == 1 and "problem" not in block, block
    for repo in cached.repos:
        assert (cached.download(repo, s.version), cached.download(repo, s.other[0])) == (403, 200), repo
        assert "INC-4711" in cached.explained(repo, s.written), repo
        if kind.has_index and kind.index_is_filtered:
            assert len(before[repo] - cached.listed(repo)) == 1, repo
        if cached.has_pages(repo):
            assert "INC-4711" in cached.explained(repo, s.name), repo
            blocked = [v for v in cached.page(repo, s.name) if "blocked" in v]
            assert [v["blocked"]["reason"] for v in blocked if not v["version"].startswith("sha256:")] == [
                "INC-4711"
            ]
            assert ["blocked" in v for v in cached.page(repo, s.written)] == [True], repo


@pytest.mark.parametrize("kind", [k for k in FORMATS if k.examples.spelling.ranges], ids=str)
def test_ranges_are_read_in_the_notation_of_the_client(site, kind):
    s = kind.examples.spelling
    versions = (*PLAIN[:2], "1.20.0" if kind.name == "go" else PLAIN[2])  # Go's v2 is another module
    cached = CachedPackage(site, kind, (versions[2], *versions[:2]))
    for text in s.ranges:
        block = cached.block(s.name, versions=text)
        for repo in cached.repos:
            assert [cached.download(repo, v) for v in versions] == [403, 403, 200], (repo, text, block)
            assert ["blocked" in v for v in cached.page(repo, s.name)][-3:] == [False, True, True], (
                repo,
                text,
            )
        assert block["matches"] >= 2, block
        site.admin.must("DELETE", f"/blocks/{block['id']}")
    (item,) = [
        i for i in site.admin.must("GET", f"/repositories/{cached.hosted}/packages")["items"] if "latest" in i
    ]
    assert versions[2] in item["latest"], "the latest version is the highest, not the last upload"


@pytest.mark.costly
@pytest.mark.parametrize("kind", [k for k in FORMATS if k.has_versions and k.proxy_has_versions], ids=str)
@pytest.mark.parametrize("how", ["unblock", pytest.param("exempt", marks=pytest.mark.long)])
def test_decisions_read_the_same_spellings(site, kind, how):
    s = kind.examples.spelling
    cached = CachedPackage(site, kind, (s.version, s.other[0]), cooldown={"enabled": True})
    assert cached.download(cached.group, s.version) == 403
    held = f"/cooldown/blocked?search={cached.proxy}&size=100"
    wait_until(
        "the held versions",
        lambda: sum(item["repo"] == cached.proxy for item in site.admin.must("GET", held)["items"]) >= 2,
    )
    assert "is blocked" in cached.explained(cached.group, s.written)

    if how == "unblock":
        site.admin.must("POST", f"/repositories/{cached.proxy}/cooldown/unblock", {"artifact": s.written})
    else:
        todays = next(node for node in site.nodes if node.program is None)  # 0.8.0 does not know `kind`
        body = {"kind": "package", "repo": cached.proxy, "subject": s.written, "reason": "ok"}
        todays.admin().must("POST", "/exceptions", body)
    cached.cache([s.version])
    for repo in (cached.proxy, cached.group):
        assert (cached.download(repo, s.version), cached.download(repo, s.other[0])) == (200, 403), repo
        assert not cached.explained(repo, s.written), repo
        assert ["blocked" in v for v in cached.page(repo, s.written)] == [False], repo


def test_a_conan_block_without_a_user_holds_for_every_reference(site):
    (kind,) = [k for k in FORMATS if k.name == "conan"]
    cached = CachedPackage(site, kind, ("0cca8b2c",))
    for text, status in (
        ("lib/1.1", 200),
        ("lib/[>1.0]", 200),
        ("lib/[~1]", 403),
        ("lib/1", 403),
        ("lib", 403),
    ):
        block = cached.block(text)
        assert block["matches"] == (status == 403), block
        for repo in cached.repos:
            assert cached.download(repo, "0cca8b2c") == status, (repo, text)
            assert bool(cached.explained(repo, "lib/1.0@acme/stable")) == (status == 403), (repo, text)
        site.admin.must("DELETE", f"/blocks/{block['id']}")


def test_a_block_counts_an_rpm_in_a_folder(site):
    (kind,) = [k for k in FORMATS if k.name == "rpm"]
    repo = site.repository(kind, depth=1)
    assert kind.publish(site.admin, f"{repo}/el9", "folded", "1.0").status < 300
    block = site.admin.must("POST", "/blocks", {"package": "rpm:folded@1.0", "reason": "INC-4711"})
    assert kind.download(site.admin, f"{repo}/el9", "folded", "1.0").status == 403
    # The count uses the index of names, which follows an upload with a short delay.
    wait_until("the match", lambda: site.admin.must("GET", f"/blocks/{block['id']}")["matches"] == 1)


def block_bodies(cached, page, version):
    """The ways to block a version that its page offers or shows."""
    named = {"format": cached.kind.name, "package": page["title"]}
    yield {**named, "versions": version.get("digest", version["version"])}
    for file in version.get("files", ()):
        if not file["name"].startswith("."):  # the server's own record of a commit
            yield {"digest": "sha256:" + file["checksums"]["sha256"]}


@pytest.mark.costly
@pytest.mark.parametrize("kind", [k for k in FORMATS if k.has_versions], ids=str)
@pytest.mark.parametrize("where", ["hosted", pytest.param("proxy", marks=pytest.mark.long)])
@pytest.mark.parametrize("place", ["one node"], indirect=True)
def test_pages_and_explanations_agree_with_downloads(site, kind, where):
    s = kind.examples.spelling
    cached = CachedPackage(site, kind, (s.version, s.other[0]))
    repo = getattr(cached, where) if cached.has_pages(getattr(cached, where)) else cached.hosted
    url = f"/repositories/{repo}/packages/{quote(cached.named(repo, s.written))}"
    page = site.admin.must("GET", url)
    bodies = list(block_bodies(cached, page, page["versions"][0]))
    if repo == cached.proxy:
        bodies.append({"upstream": "http://127.0.0.1"})
    for body in bodies:
        block = site.admin.must("POST", "/blocks", {**body, "reason": "INC-4711"})
        is_refused = cached.download(repo, s.version) == 403
        (version,) = site.admin.must("GET", url)["versions"]
        assert is_refused or "digest" in body, body
        assert is_refused == ("blocked" in version), body
        assert "blocked" in version or "blockedFiles" in version, body
        assert "INC-4711" in cached.explained(repo, s.written), body
        site.admin.must("DELETE", f"/blocks/{block['id']}")
    assert not {"blocked", "blockedFiles"} & set(site.admin.must("GET", url)["versions"][0])
