# SPDX-License-Identifier: Apache-2.0
"""In an outage, a tag, a branch or a suite names content that the proxy has."""
import contextlib
import hashlib
import json
import time

import pytest

from huggingface_kit import git_id
from oci import OCI_INDEX, OCI_MANIFEST, manifest, sha
from pantera import figure_of, wait_until
from relays import WEB_PAGE
from upstream import Upstream

EXPIRED = {"metadata": {"ttl": "0s"}, "negative": {"ttl": "0s"}}
HTML = {"Content-Type": "text/html"}


class Pointer:
    """A subclass can publish a version upstream, and follow `path` as a client, which gives that version."""

    format = path = ""

    def __init__(self, bench):
        self.bench, self.up = bench, bench.up
        self.repo = bench.repository(f"{self.format}-proxy", remotes=[{"url": self.up.url}], cache=EXPIRED)

    def url(self, path):
        return f"/{self.repo}/{path}"

    def get(self, path, status=200):
        """A client has a file a moment before the proxy has stored it."""
        answer = self.bench.admin.get(self.url(path), status)
        wait_until("the copy", lambda: not figure_of(self.bench.admin, "pantera_proxy_flights"))
        return answer

    def change(self, **keys):
        self.bench.admin.must("PATCH", f"/repositories/{self.repo}", {"repo": keys})

    def refresh(self):
        """Gets the pointer, while upstream gives none of the new content."""
        self.bench.admin.repo("GET", self.url(self.path))

    def move(self, version):
        known = set(self.up.files)
        self.publish(version)
        self.up.faults = dict.fromkeys(set(self.up.files) - known, Upstream.status(400))
        self.refresh()
        self.up.faults = {}


class Tag(Pointer):
    format, path = "docker", "manifests/1"

    def url(self, path):
        return f"/v2/{self.repo}/a/web/{path}"

    def offer(self, data):
        self.up.files["v2/a/web/manifests/1"] = self.up.files[f"v2/a/web/manifests/{sha(data)}"] = data
        return {"mediaType": OCI_MANIFEST, "digest": sha(data), "size": len(data)}

    def publish(self, version):
        config, layer = b'{"os": "linux"}', version.encode()
        self.up.files.update({f"v2/a/web/blobs/{sha(blob)}": blob for blob in (config, layer)})
        blobs = [{"mediaType": "a/b", "digest": sha(blob), "size": len(blob)} for blob in (config, layer)]
        return self.offer(manifest(blobs[0], blobs[1:]))

    def follow(self):
        image = self.get(self.path).json()
        if "manifests" in image:
            image = self.get(f"manifests/{image['manifests'][1]['digest']}").json()
        self.get(f"blobs/{image['config']['digest']}")
        return self.get(f"blobs/{image['layers'][0]['digest']}").body.decode()


class Platforms(Tag):
    def publish(self, version):
        images = [Tag.publish(self, text) for text in (f"arm {version}", version)]
        self.offer(json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": images}).encode())

    def move(self, version):
        """As `skopeo inspect` does, which reads all but the layers."""
        self.publish(version)
        self.get(f"manifests/{self.get(self.path).json()['manifests'][1]['digest']}")


class Branch(Pointer):
    format, path, facts = "huggingface", "a/b/resolve/main/config.json", ()

    def publish(self, version):
        commit, files = version * 40, {"config.json": version.encode() * 2, "weights": version.encode()}
        info = {"id": "a/b", "sha": commit, "siblings": [{"rfilename": name} for name in files]}
        for revision in ("main", commit):
            self.bench.offer(f"api/models/a/b/revision/{revision}", info | dict(self.facts))
        tree = [{"type": "file", "path": n, "size": len(d), "oid": git_id(d)} for n, d in files.items()]
        self.bench.offer(f"api/models/a/b/tree/{commit}?recursive=true&expand=false", tree)
        self.up.files.update({f"a/b/resolve/{commit}/{name}": data for name, data in files.items()})

    def move(self, version):
        self.publish(version)
        self.refresh()

    def follow(self):
        self.get(self.path)
        return self.get("a/b/resolve/main/weights").body.decode()


class Suite(Pointer):
    format, path = "deb", "dists/s/Release"
    signature, index = f"{path}.gpg", "dists/s/main/binary-all/Packages"
    root = "Suite: s\nSHA256:\n {} 1 main/binary-all/Packages\n"

    def publish(self, version):
        data = version.encode()
        root = self.root.format(hashlib.sha256(data).hexdigest()).encode()
        self.up.files.update({self.path: root, self.signature: b"signed: " + root, self.index: data})

    def refresh(self):
        root = self.get(self.path).body
        assert self.get(self.signature).body == b"signed: " + root

    def follow(self):
        self.refresh()
        return self.get(self.index).body.decode()


class Repomd(Suite):
    format, path = "rpm", "repodata/repomd.xml"
    signature, index = f"{path}.asc", "repodata/primary.xml"
    root = f'<repomd><data type="primary"><checksum>{{}}</checksum><location href="{index}"/></data></repomd>'


class Pages(Pointer):
    format, path = "nuget", "content/lib/index.json"

    def publish(self, version):
        url = self.up.url
        self.bench.offer("index.json", {"resources": [{"@id": f"{url}/r/", "@type": "RegistrationsBaseUrl"}]})
        self.bench.offer("r/lib/index.json", {"items": [{"@id": f"{url}/{version}"}]})
        entry = {"id": "lib", "version": f"{version}.0.0"}
        self.bench.offer(version, {"items": [{"catalogEntry": entry, "packageContent": f"{url}/lib.nupkg"}]})

    def follow(self):
        return self.get(self.path).json()["versions"][0][0]


class Includes(Pointer):
    format, path = "php", "p2/a/lib.json"

    def publish(self, version):
        entry = {"name": "a/lib", "version": version, "dist": {"type": "zip", "url": f"{self.up.url}/z"}}
        self.bench.offer(version, {"packages": {"a/lib": {version: entry}}})
        self.bench.offer("packages.json", {"includes": {version: {"sha1": version * 40}}})

    def follow(self):
        return self.get(self.path).json()["packages"]["a/lib"][0]["version"]


@contextlib.contextmanager
def outage(up):
    """A firewall's page opens no circuit breaker, so upstream is asked again right afterwards."""
    up.every = lambda request: request.answer(200, WEB_PAGE, HTML)
    yield
    up.every = None


def used(pointer):
    pointer.publish("1")
    assert pointer.follow() == "1"
    return pointer


@pytest.mark.parametrize("kind", [Tag, Platforms, Branch, Suite, Repomd, Pages, Includes])
def test_an_outage_gives_the_last_version_that_a_client_has_fetched(bench, kind):
    pointer = used(kind(bench))
    pointer.move("2")
    pointer.move("3")
    with outage(bench.up):
        assert pointer.follow() == "1"
    assert pointer.follow() == "3"
    pointer.move("4")
    pointer.change(offline=True, cache={"metadata": {"ttl": "1h"}})
    assert pointer.follow() == "3"


@pytest.mark.parametrize("kind", [Tag, Branch, Suite])
def test_an_outage_does_not_bring_back_what_upstream_has_removed(bench, kind):
    pointer = used(kind(bench))
    pointer.move("2")
    bench.up.files.clear()
    pointer.get(pointer.path, 404)
    with outage(bench.up):
        wait_until("the absence", lambda: bench.admin.repo("GET", pointer.url(pointer.path)).status == 404)


@pytest.mark.long
@pytest.mark.parametrize("kind", [Tag, Suite])
def test_a_refresh_in_the_background_leaves_something_whole(bench, kind):
    pointer = used(kind(bench))
    pointer.change(cache={"metadata": {"ttl": "1s", "grace": "10m"}})
    pointer.publish("2")
    time.sleep(5.1)  # upstream's last confirmation gets old
    pointer.get(getattr(pointer, "signature", pointer.path))
    time.sleep(1.1)  # the new copy expires
    with outage(bench.up):
        assert pointer.follow() == "1"


def test_the_policy_judges_an_earlier_copy(bench):
    tag, branch = used(Tag(bench)), used(Branch(bench))
    digest = sha(tag.get(tag.path).body)
    branch.facts = {"gated": "manual"}
    for pointer in (tag, branch):
        pointer.move("2")
    bench.block(format="docker", package="a/web", versions=digest)
    with outage(bench.up):
        for pointer in (tag, branch):
            pointer.get(pointer.path, 403)


def test_a_manifest_that_came_by_tag_needs_no_upstream_by_digest(bench):
    tag = used(Tag(bench))
    data = tag.get(tag.path).body
    tag.move("2")
    tag.repo = bench.repository("docker-group", members=[bench.proxy("docker"), tag.repo])
    asked = bench.up.count()
    assert tag.get(f"manifests/{sha(data)}").body == data
    assert bench.up.count() == asked


@pytest.mark.parametrize("status", [400, 405, 406])
def test_an_upstream_may_lack_the_referrers_api(bench, status):
    tag, path = Tag(bench), f"referrers/{sha(b'')}"
    bench.up.faults[f"v2/a/web/{path}"] = Upstream.status(status)
    assert tag.get(path).json()["manifests"] == []
    bench.up.faults.clear()
    with outage(bench.up):
        wait_until("the absence", lambda: bench.admin.repo("GET", tag.url(path)).status == 200)


def test_only_an_index_replaces_an_index_in_html(bench):
    url = f"/{bench.proxy('pypi')}/simple/lib/"
    bench.up.headers["lib/"] = HTML
    for file in ("lib-1.tar.gz", "lib-2.tar.gz"):
        bench.up.files["lib/"] = f'<html>{" " * 300_000}<a href="{file}">{file}</a></html>'.encode()
        assert file.encode() in bench.admin.get(url).body
        with outage(bench.up):
            assert file.encode() in bench.admin.get(url).body


def test_a_partial_tile_of_the_checksum_database_is_cut_from_a_wider_one(bench):
    folder, hashes = "sumdb/sums.example/tile/8/0/001.p", bytes(range(96))
    bench.up.files[f"{folder}/3"] = hashes
    url = f"/{bench.group('go')[0]}/{folder}"
    bench.admin.get(f"{url}/3")
    with outage(bench.up):
        wait_until("the tile", lambda: bench.admin.repo("GET", f"{url}/2").body == hashes[:64])
        for width in ("4", "0", "-1", "2x"):
            bench.admin.get(f"{url}/{width}", 502)


def test_each_platform_that_was_pulled_keeps_a_whole_image(bench):
    tag = Tag(bench)

    def pull(platform):
        image = tag.get(f"manifests/{tag.get(tag.path).json()['manifests'][platform]['digest']}").json()
        return [tag.get(f"blobs/{blob['digest']}").body for blob in (image["config"], *image["layers"])][-1]

    for version, pulled in (("1", (0, 1)), ("2", (0,))):
        images = [tag.publish(f"{cpu} {version}") | {"platform": {"os": "linux", "architecture": cpu}}
                  for cpu in ("amd64", "arm64")]
        tag.offer(json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": images}).encode())
        for platform in pulled:
            pull(platform)
    tag.change(offline=True)
    assert pull(1) == b"arm64 1"


def test_a_layer_that_came_with_another_image_counts(bench):
    tag = Tag(bench)
    tag.publish("1")
    tag.follow()
    tag.move("2")
    bench.up.files[f"v2/a/base/blobs/{sha(b'2')}"] = b"2"
    bench.admin.get(f"/v2/{tag.repo}/a/base/blobs/{sha(b'2')}")
    tag.get(tag.path)
    tag.change(offline=True)
    assert tag.follow() == "2"
