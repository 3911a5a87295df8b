# SPDX-License-Identifier: Apache-2.0
"""Sends each rule of proxies and groups through each way of reading a stored file. The console, exports,
listings and dialects must agree with the format's own download about the bytes and the verdict."""
import base64
import contextlib
import json
import pathlib
import tempfile
from urllib.parse import quote

import pytest

from drivers import FORMATS, sha256
from format_examples.helm import helm_upload
from large_indexes import helm_index
from pantera import Node, wait_until
from places import Place
from proxies import put_proxy
from relays import Relay, days_ago
from stand_ins import BOTH
from upstream import Upstream

VERSION = "1.0.0"
# A proxy's images have no visible files. A conda group records no owners.
KINDS = [kind for kind in FORMATS if kind.merges_members and kind.name not in ("docker", "conda")]
EXPLAINED = ("file", "maven", "npm", "pypi", "go", "helm", "deb", "rpm")  # Their URLs are the stored paths.


@pytest.fixture(name="dialect_place", scope="module")
def place_with_dialects(tmp_path_factory):
    folder = tmp_path_factory.mktemp("reading")
    node = Node(str(folder), config=BOTH).start()
    yield Place([node], folder)
    node.stop()


def kind_named(name):
    return next(kind for kind in FORMATS if kind.name == name)


def tree(admin, repo, folder=""):
    for item in admin.must("GET", f"/repositories/{repo}/tree?details=true&path={quote(folder)}")["items"]:
        if item["type"] == "directory":
            yield from tree(admin, repo, item["path"])
        else:
            yield item


class Rivals:
    """A group of two proxies. It has served the second one's build, and then the first has cached its own."""

    def __init__(self, place, kind, cleanup):
        self.place, self.kind, self.admin, self.cleanup = place, kind, place.admin, cleanup
        self.package = kind.packages[0]
        self.origins = [place.repository(kind), place.repository(kind)]
        place.publish(kind, self.origins[1], self.package, VERSION, "served")
        self.relays = {}
        self.first, self.second = (self.proxy(origin) for origin in self.origins)
        self.repo = place.group(kind, self.first, self.second)  # the one that is read
        self.served = self.fetch(self.repo)
        place.publish(kind, self.origins[0], self.package, VERSION, "rival")
        self.rival = self.fetch(self.first)
        assert self.rival != self.served

    def proxy(self, origin):
        relay = self.cleanup.enter_context(contextlib.closing(Relay(self.place)))
        relay.change = lambda answer: answer.headers.update({"Last-Modified": days_ago(0)})
        name = self.place.proxy_of(self.kind, [relay.remote(self.kind, origin)])
        self.relays[name] = relay
        return name

    def download(self, repo):
        if self.kind.has_index:
            self.kind.index(self.admin, repo, self.package)
        return self.kind.download(self.admin, repo, self.package, VERSION)

    def download_at(self, repo, path):
        # The driver of php needs an index that lists the version. A lock file has the path.
        if self.kind.name == "php":
            return self.admin.repo("GET", f"/{repo}/{path}")
        return self.download(repo)

    def fetch(self, repo):
        def attempt():  # A proxy reads an index again at most once a second for a file that it lacks.
            got = self.download(repo)
            return got.status == 200 and got.body

        return wait_until(f"{repo} serves the version", attempt, pause=0.2)

    def path_of(self, proxy, data):
        files = tree(self.admin, proxy)
        return next(file["path"] for file in files if file["checksums"]["sha256"] == sha256(data))

    def mirror_add(self):
        mirror = self.proxy(self.origins[1])
        assert self.fetch(mirror) == self.served
        self.place.configure(self.repo, members=[self.first, self.second, mirror])
        return mirror

    def owner_lose(self):
        self.admin.must("DELETE", f"/repositories/{self.second}/cache")
        self.relays[self.second].every = Relay.status(404)

    def block(self, *exempt):
        body = {"reason": "bad", "exempt": [*self.origins, *exempt]}
        block = self.admin.must("POST", "/blocks", body | self.kind.blocked(self.package, VERSION))
        self.cleanup.callback(self.admin.must, "DELETE", f"/blocks/{block['id']}")


# --- rules: each returns the bytes that clients get, or the status of their refusal ---


def recorded_owner(r):
    return r.served


def first_member_without_a_record(r):
    r.repo = r.place.group(r.kind, r.first, r.second)
    return r.rival


def owner_has_lost_the_file(r):
    r.owner_lose()
    return 404


def mirror_stands_in(r):
    r.mirror_add()
    r.owner_lose()
    return r.served


def owner_is_blocked(r):
    r.block(r.first)
    return 403


def mirror_is_exempt(r):
    r.block(r.mirror_add())
    return r.served


def owner_is_in_cooldown(r):
    r.place.configure(r.second, cooldown={"duration": "7d"})
    return 403 if r.kind.dated_by or r.kind.name == "file" else r.served


def owner_denies_the_name(r):
    r.place.configure(r.second, deny_upstream=["*"])
    return r.rival


def group_denies_the_name(r):
    r.place.configure(r.repo, deny_upstream=["*"])
    return 404


def name_is_hosted(r):
    r.place.configure(r.repo, members=[r.first, r.second, r.place.filled(r.kind, [r.package], ["1.1.0"])])
    return 404


def proxy_denies_the_name(r):
    r.repo = r.second
    r.place.configure(r.second, deny_upstream=["*"])
    return 404


def proxy_has_other_names(r):
    r.repo = r.second
    r.place.configure(r.second, only_upstream=["unrelated*"])
    return 404


RULES = (recorded_owner, first_member_without_a_record, owner_has_lost_the_file, mirror_stands_in,
         owner_is_blocked, mirror_is_exempt, owner_is_in_cooldown, owner_denies_the_name,
         group_denies_the_name, name_is_hosted, proxy_denies_the_name, proxy_has_other_names)

# --- ways to get the bytes: each returns a response ---


def console(admin, repo, path):
    return admin.api("GET", f"/repositories/{repo}/artifact/download?path={quote(path)}")


def by_token(admin, repo, path):
    token = admin.must("POST", f"/repositories/{repo}/artifact/download-token?path={quote(path)}")["token"]
    return admin.api("GET", f"/repositories/{repo}/artifact/download-direct?token={quote(token)}")


def artifactory(admin, repo, path):
    return admin.repo("GET", f"/artifactory/{repo}/{quote(path)}")


def nexus(admin, repo, path):
    return admin.repo("GET", f"/repository/{repo}/{quote(path)}")


# --- ways to get the digest: each returns a list ---


def listed_by_console(admin, repo, path):
    files = [file for file in tree(admin, repo) if file["path"] == path]
    return [file["checksums"]["sha256"] for file in files if "checksums" in file]


def listed_by_nexus(admin, repo, path):
    items = admin.repo("GET", f"/service/rest/v1/assets?repository={repo}").json()["items"]
    return [item["checksum"]["sha256"] for item in items if item["path"].lstrip("/") == path]


def listed_by_artifactory(admin, repo, path):
    files = admin.repo("GET", f"/artifactory/api/storage/{repo}?list&deep=1").json()["files"]
    return [file["sha2"] for file in files if file["uri"] == "/" + path]


def described_by_console(admin, repo, path):
    got = admin.api("GET", f"/repositories/{repo}/artifact?path={quote(path)}")
    return [got.json()["checksums"]["sha256"]] if got.status == 200 else []


def described_by_artifactory(admin, repo, path):
    got = admin.repo("GET", f"/artifactory/api/storage/{repo}/{quote(path)}")
    return [got.json()["checksums"]["sha256"]] if got.status == 200 else []


def exported(place, repo, builds, port=None):
    """The builds that an export has, as files or inside the documents that publish them."""
    with tempfile.TemporaryDirectory(dir=place.folder) as folder:
        url = f"http://127.0.0.1:{port or place.nodes[0].port}"
        place.cli("export", repo, folder + "/export", "--repo-url", url)
        written = b"".join(file.read_bytes() for file in pathlib.Path(folder).rglob("*") if file.is_file())
    return {build for build in builds if build in written or base64.b64encode(build) in written}


@pytest.mark.costly
@pytest.mark.parametrize("rule", RULES, ids=lambda rule: rule.__name__)
@pytest.mark.parametrize("kind", KINDS, ids=str)
def test_every_way_agrees_with_the_download(dialect_place, kind, rule):
    with contextlib.ExitStack() as cleanup:
        r, admin = Rivals(dialect_place, kind, cleanup), dialect_place.admin
        paths = {r.served: r.path_of(r.second, r.served), r.rival: r.path_of(r.first, r.rival)}
        expected = rule(r)
        data = expected if isinstance(expected, bytes) else None
        path = paths[data or r.served]

        # The stored state is read first, because a download can change it.
        got = console(admin, r.repo, path)
        assert got.body == data if data else got.status == expected, got
        builds = {build for build, at in paths.items() if at == path}
        assert exported(dialect_place, r.repo, builds) == ({data} if data else set())

        shown = r.served if expected == 403 else data  # Listings also show what the policy refuses.
        ways = [listed_by_console, listed_by_nexus, listed_by_artifactory]
        if r.repo != r.second:  # A proxy describes all of its cache, so that people can clean it.
            ways += [described_by_console, described_by_artifactory]
        for way in ways:
            assert way(admin, r.repo, path) == ([sha256(shown)] if shown else []), way.__name__

        responses = [artifactory(admin, r.repo, path), nexus(admin, r.repo, path)]
        responses.append(r.download_at(r.repo, path))
        for got in responses:
            assert got.body == data if data else got.status == expected, got
        if kind.name in EXPLAINED:
            url = quote(f"/{r.repo}/{quote(path)}")
            assert admin.must("GET", f"/explain?url={url}")["status"] == (200 if data else expected)
    dialect_place.watch.check()


@pytest.mark.costly
@pytest.mark.parametrize("kind", [*KINDS, kind_named("conda")], ids=str)
def test_an_earlier_proxy_is_asked_before_a_later_copy_is_sent(dialect_place, kind):
    place, admin = dialect_place, dialect_place.admin
    with contextlib.ExitStack() as cleanup:
        r = Rivals(place, kind, cleanup)
        path = r.path_of(r.second, r.served)
        has_one_path = path == r.path_of(r.first, r.rival)

        def group_behind(origin, answer=None):
            first = r.proxy(origin)
            r.relays[first].every = answer or r.relays[first].relay
            if kind.name == "deb":  # A proxy learns the names of suites from its clients.
                kind.index(admin, first, r.package)
            return place.group(kind, first, r.second)

        empty = place.repository(kind)
        for way in (console, by_token, artifactory, nexus):
            got = way(admin, group_behind(r.origins[0]), path)
            assert got.body == (r.rival if has_one_path else r.served), (way.__name__, got)
            assert way(admin, group_behind(empty), path).body == r.served, way.__name__
        assert "attachment" in console(admin, group_behind(empty), path).headers["Content-Disposition"]

        during_outage = r.download_at(group_behind(empty, Relay.status(503)), path)
        assert console(admin, group_behind(empty, Relay.status(503)), path).status == during_outage.status
        offline = r.proxy(empty)
        place.configure(offline, offline=True)
        assert console(admin, place.group(kind, offline, r.second), path).body == r.served
        if not has_one_path:
            return
        builds, group = {r.served, r.rival}, group_behind(r.origins[0])
        with pytest.raises(AssertionError, match="run the export again"):  # It has listed the other digest.
            exported(place, group, builds)
        assert exported(place, group, builds) == {r.rival}
        assert exported(place, group_behind(empty), builds) == {r.served}
        if kind.name in ("file", "maven"):  # Other exports also need the group's indexes.
            assert exported(place, place.group(kind, offline, r.second), builds) == {r.served}
    place.watch.check()


def test_an_earlier_proxy_is_asked_before_an_imported_tag_is_sent(dialect_place):
    place, admin, kind = dialect_place, dialect_place.admin, kind_named("docker")
    origin, imported = place.repository(kind), place.repository(kind, third_party=True)
    image = kind.proxied(origin, "lib")
    place.publish(kind, origin, "lib", "both", "upstream's")
    for tag in ("both", "only"):
        place.publish(kind, imported, image, tag, "imported")
    with contextlib.closing(Relay(place)) as relay:
        proxy = place.proxy_of(kind, [relay.remote(kind, origin)])
        group = place.group(kind, proxy, imported)
        place.configure(group, order="listed")
        for tag, repo, name in (("both", origin, "lib"), ("only", imported, image)):
            got = console(admin, group, f"{image}/_tags/{tag}")
            assert got.body == kind.download(admin, repo, name, tag).body, got
            assert got.body == kind.download(admin, group, image, tag).body


def test_the_metadata_of_a_wheel_follows_its_owner(dialect_place):
    place, admin, kind = dialect_place, dialect_place.admin, kind_named("pypi")
    wheel = "lib-1.0-py3-none-any.whl"
    url, stored = f"lib/1.0/{wheel}", f".pypi/metadata/lib/{wheel}"
    with contextlib.closing(Upstream()) as upstream:

        def proxy_with(summary):
            metadata = f"Metadata-Version: 2.1\nName: lib\nVersion: 1.0\nSummary: {summary}\n".encode()
            file = {"filename": wheel, "url": f"../../{wheel}", "core-metadata": {"sha256": sha256(metadata)},
                    "hashes": {"sha256": sha256(summary.encode())}}
            page = {"meta": {"api-version": "1.0"}, "name": "lib", "files": [file]}
            upstream.files[f"{summary}/simple/lib/"] = json.dumps(page).encode()
            upstream.files[f"{summary}/{wheel}.metadata"] = metadata
            return place.proxy_of(kind, [{"url": f"{upstream.url}/{summary}/simple"}])

        second = proxy_with("second")
        assert b"second" in admin.repo("GET", f"/{second}/{url}.metadata").body
        assert b"second" in console(admin, second, stored).body
        got = console(admin, place.group(kind, proxy_with("first"), second), stored)
        assert b"first" in got.body, got
        got = console(admin, place.group(kind, place.proxy_of(kind, [{"url": upstream.url}]), second), stored)
        assert b"second" in got.body, got


@pytest.mark.parametrize("versions, fits", [(17000, True), (30000, False)])
def test_a_large_index_does_not_change_the_owner(make_node, versions, fits):
    admin, chart = make_node({"memory": "256MiB"}).admin(), "chart0-1.0.0.tgz"
    builds = {"first": helm_upload("1.0.0", "")[2], "second": helm_upload("1.0.0", "home: rival\n")[2]}
    with contextlib.closing(Upstream()) as upstream:
        for member, count in (("first", versions), ("second", 1)):
            listed = sha256(builds[member]).encode()
            upstream.files[f"{member}/index.yaml"] = helm_index(count).replace(sha256(b"0").encode(), listed)
            upstream.files[f"{member}/{chart}"] = builds[member]
            put_proxy(admin, member, f"{upstream.url}/{member}", type="helm-proxy")
        admin.must("PUT", "/repositories/all", {"repo": {"type": "helm-group", "members": list(builds)}})
        # The second has no copy, or it would stand in whenever the first index takes two seconds to arrive.
        got = admin.repo("GET", f"/all/charts/{chart}")
        assert got.body == builds["first"] if fits else got.status == 502, got


def test_a_withdrawn_copy_is_neither_sent_nor_explained_as_served(make_node):
    admin = make_node().admin()
    with contextlib.closing(Upstream()) as upstream:
        upstream.add("latest.txt", b"1.0")
        put_proxy(admin, "site", upstream.url, expiring_paths=["*.txt"], cache={"metadata": {"ttl": "1s"}})
        admin.must("PUT", "/repositories/all", {"repo": {"type": "file-group", "members": ["site"]}})
        assert admin.get("/all/latest.txt").body == console(admin, "all", "latest.txt").body == b"1.0"
        upstream.files.clear()
        wait_until("the copy has expired", lambda: admin.repo("GET", "/all/latest.txt").status == 404)
        for repo in ("all", "site"):
            assert admin.must("GET", f"/explain?url=/{repo}/latest.txt")["status"] == 404
            assert console(admin, repo, "latest.txt").status == 404


def test_a_file_without_a_record_follows_its_version(make_node):
    admin, jar = make_node().admin(), "org/example/lib/1.0/lib-1.0.jar"
    with contextlib.closing(Upstream()) as upstream:
        for member in ("first", "second"):
            put_proxy(admin, member, f"{upstream.url}/{member}", type="maven-proxy")
        group = {"type": "maven-group", "members": ["first", "second"]}
        admin.must("PUT", "/repositories/all", {"repo": group})
        upstream.files = {f"second/{jar}": b"served", f"second/{jar}.asc": b"its signature"}
        assert admin.get(f"/all/{jar}.asc") and admin.get(f"/all/{jar}")
        admin.must("DELETE", "/repositories/first/cache")
        others = [f"{jar}.asc", jar.replace(".jar", "-sources.jar")]
        for path in others:
            upstream.files[f"first/{path}"] = b"of another build"
            admin.get(f"/first/{path}")
        wait_until("the owner is recorded", lambda: console(admin, "all", others[0]).body == b"its signature")
        assert console(admin, "all", others[1]).status == 404


def test_a_query_is_no_part_of_a_name(make_node):
    admin = make_node().admin()
    with contextlib.closing(Upstream()) as upstream:
        upstream.add("tools/a.bin?arch=arm", b"tool")
        put_proxy(admin, "site", upstream.url, only_upstream=["tools"])
        admin.get("/site/tools/a.bin?arch=arm")
        (file,) = wait_until("the copy is stored", lambda: list(tree(admin, "site")))
        assert console(admin, "site", file["path"]).body == b"tool"
        denied = {"only_upstream": None, "deny_upstream": ["tools"]}
        admin.must("PATCH", "/repositories/site", {"repo": denied})
        assert console(admin, "site", file["path"]).status == 404


def test_an_export_does_not_take_a_wrong_address_for_a_takedown(dialect_place):
    with contextlib.ExitStack() as cleanup:
        r = Rivals(dialect_place, kind_named("npm"), cleanup)
        assert exported(dialect_place, r.second, {r.served}, dialect_place.nodes[0].api_port) == {r.served}
