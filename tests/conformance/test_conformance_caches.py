# SPDX-License-Identifier: Apache-2.0
"""Indexes are composed and compressed once, and no cache delays a change. These cases count the work of one
node, so they start their own."""
import gzip
import json
import re
from contextlib import closing

import pytest

from conditions import CONDITIONS, KINDS, RANGE, compare_head, compare_range
from drivers import FORMATS
from long_index import COMPRESSED, COMPRESSED_FROM, NOT_TEXT, publish_old_versions
from pantera import figure_of
from upstream import Upstream

MADE, IN_FILES = "pantera_documents_made_total", "pantera_documents_file_bytes"
GZIP = {"Accept-Encoding": "gzip"}
MIB = 1 << 20
PLAIN = NOT_TEXT | {"docker", "pakx"}  # each request gets its own page of tags, or its own signed URLs
every_role = pytest.mark.parametrize("role", ["hosted", "proxy", "group"])


def formats(wanted=lambda kind: True):
    return pytest.mark.parametrize("kind", [kind for kind in FORMATS if wanted(kind)], ids=str)


class Sending:
    """A client that adds headers to a driver's requests, and can repeat the last one with others."""

    def __init__(self, client, headers):
        self.client, self.folder, self.headers, self.last = client, client.folder, headers, None

    def repo(self, method, path, body=None, headers=None):
        self.last = path, headers or {}
        return self.client.repo(method, path, body, (headers or {}) | self.headers)

    def again(self, headers, method="GET"):
        return self.client.repo(method, self.last[0], None, self.last[1] | headers)


class Chain:
    """A hosted repository with a long index, its proxy, and a group of that proxy and the empty `own`."""

    def __init__(self, site, kind):
        package = kind.packages[0]
        self.hosted, self.own = site.repository(kind), site.repository(kind)
        publish_old_versions(kind, site.admin, self.hosted, package)
        assert kind.publish(site.admin, self.hosted, package, "1.0.0").status < 300
        self.proxy = site.proxy(kind, self.hosted)
        self.group = site.repository(kind, "-group", members=[self.proxy, self.own])
        there = kind.proxied(self.hosted, package)
        self.roles = {"hosted": (self.hosted, package), "proxy": (self.proxy, there),
                      "group": (self.group, there)}


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    with CONDITIONS["one node"].place(tmp_path_factory.mktemp("caches")) as running:
        running.chains = {}
        yield running


@pytest.fixture(name="chain")
def _chain(site, kind):
    if kind not in site.chains:
        site.chains[kind] = Chain(site, kind)
    return site.chains[kind]


def work_of(client):
    return figure_of(client, MADE), figure_of(client, COMPRESSED)


def block(site, kind, package, version):
    body = {"reason": "a known fault", **kind.blocked(package, version)}
    return f"/blocks/{site.admin.must('POST', '/blocks', body)['id']}"


@pytest.mark.costly
@every_role
@formats(lambda kind: kind.name not in PLAIN)
def test_an_index_is_compressed_once(site, chain, kind, role):
    client = Sending(site.admin, {})
    text = kind.index(client, *chain.roles[role])
    packed = client.again(GZIP)
    before = work_of(site.admin.clients[0])
    assert len(text.body) >= COMPRESSED_FROM
    assert (text.headers["Content-Encoding"], packed.headers["Content-Encoding"]) == (None, "gzip")
    assert gzip.decompress(packed.body) == text.body == client.again({"Accept-Encoding": "gzip;q=0"}).body
    assert packed.headers["ETag"] != text.headers["ETag"]
    assert packed.headers["Content-Type"] == text.headers["Content-Type"]
    for headers, whole in (({}, text), (GZIP, packed)):
        head = client.again(headers, "HEAD")
        compare_head(whole, head, client.last[0])
        assert head.headers["Content-Encoding"] == whole.headers["Content-Encoding"]
        same = client.again(headers | {"If-None-Match": whole.headers["ETag"]})
        assert (same.status, same.headers["ETag"]) == (304, whole.headers["ETag"])
        for response in (whole, head, same):
            assert "Accept-Encoding" in response.headers["Vary"]
        part = client.again(headers | RANGE)
        compare_range(text if text.headers["Accept-Ranges"] else whole, part, client.last[0])
        assert part.status == 200 or not part.headers["Content-Encoding"]
    assert work_of(site.admin.clients[0]) == before


@pytest.mark.costly
@formats(lambda kind: kind.name not in NOT_TEXT and not kind.index_is_catalog)
def test_another_package_composes_nothing_again(site, chain, kind):
    def work_of_reading():
        before = work_of(site.admin.clients[0])
        for role in ["hosted"] if kind.name == "pakx" else chain.roles:  # its upstream signs new URLs
            assert kind.index(Sending(site.admin, GZIP), *chain.roles[role]).status == 200
        return [now - then for now, then in zip(work_of(site.admin.clients[0]), before, strict=True)]

    other = kind.packages[1]
    work_of_reading()
    assert kind.publish(site.admin, chain.hosted, other, "1.0.0").status < 300
    assert work_of_reading() == [0, 0], "after a publish"
    assert kind.download(site.admin, chain.group, kind.proxied(chain.hosted, other), "1.0.0").status == 200
    assert work_of_reading() == [0, 0], "after a cold fetch"
    # A stored tag is blocked with its digest, which any image may have.
    blocked = block(site, kind, other, "2.0.0" if kind.name == "docker" else "1.0.0")
    work = work_of_reading()
    site.admin.must("DELETE", blocked)
    assert work == [0, 0], "after a block"


@every_role
@formats()
def test_blocks_and_revocations_apply_to_the_next_request(site, chain, kind, role):
    repo, package = chain.roles[role]
    token = site.admin.must("POST", "/auth/token/generate", {"label": f"{kind}-{role}"})
    client = site.client(token=token["token"])

    def expect(status):
        assert kind.download(client, repo, package, "1.0.0").status == status
        if kind.name not in PLAIN:
            index = kind.index(Sending(client, GZIP), repo, package)
            assert gzip.decompress(index.body) == kind.index(client, repo, package).body
            assert ("1.0.0" in kind.versions(client, repo, package)) == (status == 200)

    expect(200)
    expect(200)
    blocked = block(site, kind, package, "1.0.0")
    try:
        expect(403)
    finally:
        site.admin.must("DELETE", blocked)
    expect(200)
    site.admin.must("DELETE", f"/auth/tokens/{token['id']}")
    assert kind.download(client, repo, package, "1.0.0").status == 401
    assert kind.name in NOT_TEXT or kind.index(client, repo, package).status == 401


@formats(lambda kind: kind.has_index)
def test_a_first_upload_takes_the_name_in_the_next_request(site, chain, kind):
    own, package = site.repository(kind), chain.roles["proxy"][1]
    group = site.repository(kind, "-group", members=[chain.proxy, own])
    for _ in range(2):
        assert "1.0.0" in kind.versions(site.admin, group, package)
        assert kind.download(site.admin, group, package, "1.0.0").status == 200
    assert kind.publish(site.admin, own, package, "1.1.0").status < 300
    assert kind.download(site.admin, group, package, "1.0.0").status == 404
    assert kind.versions(site.admin, group, package) == {"1.1.0"}


def read_documents(admin, upstream, count, size):
    """Reads so many npm documents through the proxy `npm`, and yields after each."""
    repo = {"type": "npm-proxy", "storage": "default", "remotes": [{"url": upstream.url}]}
    admin.must("PUT", "/repositories/npm", {"repo": repo})
    for name in (f"p{n}" for n in range(count)):
        version = {"name": name, "version": "1.0.0", "description": "x" * size,
                   "dist": {"tarball": f"{upstream.url}/{name}/-/{name}-1.0.0.tgz"}}
        upstream.add(name, json.dumps({"name": name, "versions": {"1.0.0": version}}).encode())
        assert len(admin.get(f"/npm/{name}").body) > size
        yield name


def test_indexes_beyond_the_memory_are_not_composed_again(make_node):
    admin = make_node(config={"cache": {"memory": "1MiB"}}).admin()
    with closing(Upstream()) as upstream:
        names = list(read_documents(admin, upstream, 30, MIB // 10))
        before = work_of(admin)
        for name in names:
            assert admin.get(f"/npm/{name}").json()["name"] == name
    assert work_of(admin) == before
    assert figure_of(admin, "pantera_memory_cache_bytes") <= MIB < figure_of(admin, IN_FILES)


@pytest.mark.long
def test_indexes_stay_within_their_disk_space(make_node):
    admin = make_node(config={"cache": {"index_bytes": "64MiB"}}).admin()
    with closing(Upstream()) as upstream:
        sizes = [figure_of(admin, IN_FILES) for _ in read_documents(admin, upstream, 24, 3 * MIB)]
        assert 60 * MIB < max(sizes) <= 64 * MIB
        made = figure_of(admin, MADE)
        for name, again in (("p23", 0), ("p0", 1)):
            assert KINDS["npm"].parse(admin.get(f"/npm/{name}").body) == {"1.0.0"}
            assert figure_of(admin, MADE) == made + again


@formats()
def test_shared_caches_may_keep_only_what_needed_no_credentials(site, chain, kind):
    reads = [lambda *where: kind.download(*where, "1.0.0")]
    if kind.name != "file":  # its proxy lists no folders of upstream
        reads.append(kind.index)

    def check(caller, audience):
        client = Sending(caller, {})
        for place in chain.roles.values():
            for read in reads:
                first = read(client, *place)
                assert first.status == 200, client.last
                unchanged = client.again({"If-None-Match": first.headers.get("ETag", "*")})
                for response in (first, unchanged, client.again({}), client.again({"Range": "bytes=0-0"})):
                    (value,) = response.headers.get_all("Cache-Control")
                    assert value == "no-store" or value.startswith(f"{audience}, "), client.last
                    assert "no-" in value or re.search("[0-9a-f]{64}", client.last[0]), client.last

    check(site.admin, "private")
    site.admin.must("PUT", "/roles/anonymous",
                    {"enabled": True, "permissions": {repo: ["read"] for repo, _ in chain.roles.values()}})
    try:
        check(site.client(), "public")
    finally:
        site.admin.must("POST", "/roles/anonymous/disable")


def test_an_error_does_not_inherit_a_lifetime(site):
    path = f"/{site.repository(KINDS['rpm'])}/repodata/{'0' * 64}-primary.xml.gz"
    response = site.admin.repo("GET", path)
    assert (response.status, response.headers["Cache-Control"]) == (404, "private, no-cache")
