# SPDX-License-Identifier: Apache-2.0
"""After a retention run, a purge and garbage collection, the store is smaller by what the preview said."""
import os

import pytest

from backups import run_retention
from command_line import Cli
from deletions import Deletions
from fake_clock import backdate
from image_site import QUICK_GARBAGE, ImageSite, image_of
from pantera import wait_until
from retention_site import KINDS

LAYER = 100_000


class Store(ImageSite):
    def create(self, repo, kind, **keys):
        config = {"type": kind, "storage": "default", **keys}
        self.client.must("PUT", f"/repositories/{repo}", {"repo": config})

    def age(self):
        backdate(self.nodes[0], 10)
        self.client = self.nodes[0].admin()

    def size(self):
        wait_until("garbage collection", lambda: not self.select("SELECT 1 FROM garbage"))
        return sum(map(os.path.getsize, self.objects()))

    def preview(self, repo, rule):
        """Saves the rule, and returns the bytes that each page of the preview frees."""
        self.client.must("PATCH", f"/repositories/{repo}", {"repo": {"retention": [rule]}})
        pages = [self.client.must("GET", f"/repositories/{repo}/retention")]
        while marker := pages[-1]["marker"]:
            pages.append(self.client.must("GET", f"/repositories/{repo}/retention?marker={marker}"))
        return [page["freed_bytes"] for page in pages]

    def expect_run_to_free(self, repo, promised):
        before = self.size()
        assert run_retention(self.client, self.nodes)["progress"]["freed_bytes"] == promised
        assert self.size() >= before
        Deletions(self.client, repo).purge()
        wait_until("the purge", lambda: not self.select("SELECT 1 FROM deleted_artifact"))
        assert before - self.size() == pytest.approx(promised, rel=0.05)


@pytest.fixture(name="store")
def store_fixture(make_node):
    node = make_node(QUICK_GARBAGE)
    return Store([node], f"{node.data}/blobs")


def test_layers_count_unless_something_keeps_them(store, tmp_path):
    base, old_base, promoted = (os.urandom(LAYER) for _ in range(3))
    for repo in ("images", "production"):
        store.create(repo, "docker")
    for name in ("api", "web"):
        store.push(f"images/{name}", image_of(f"{name} 1", old_base, os.urandom(LAYER)), "1")
        store.push(f"images/{name}", image_of(f"{name} 2", base, promoted), "2")
        store.push(f"images/{name}", image_of(f"{name} 3", base), "3")
    store.push("production/api", image_of("api 2", base, promoted), "2")
    store.age()
    (promised,) = store.preview("images", {"keep_versions": 1})
    assert promised == pytest.approx(3 * LAYER, rel=0.01)
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{store.nodes[0].api_port}").login()
    cli("retention", "show", "images")
    assert f"would free {promised / 1024:.1f} KiB of storage after 7 days" in cli.err
    store.expect_run_to_free("images", promised)


@pytest.mark.parametrize("name", ["maven", "npm", "pypi"])
def test_packages_count_unless_another_repository_has_them(store, name, tmp_path):
    store.client.folder = str(tmp_path)
    kind, package = KINDS[name], KINDS[name].packages[0]
    store.create("libs", name)
    store.create("copies", "file")
    for version in ("1.0.0", "1.1.0", "1.2.0"):
        assert kind.publish(store.client, "libs", package, version, os.urandom(LAYER).hex()).status < 300
    copy = kind.download(store.client, "libs", package, "1.0.0").body
    store.client.put("/copies/file", copy)
    store.age()
    (promised,) = store.preview("libs", {"keep_versions": 1})
    assert promised == pytest.approx(len(copy), rel=0.05)
    store.expect_run_to_free("libs", promised)


def test_content_on_two_pages_counts_once(store):
    store.create("builds", "file")
    for path in ("a.zip", "z.zip"):
        store.client.put(f"/builds/{path}", b"d" * LAYER)
    for path in ("b.zip", "y.kept"):
        store.client.put(f"/builds/{path}", b"k" * 2 * LAYER)
    for number in range(500):
        store.client.put(f"/builds/m{number}.zip", b"m")
    store.age()
    pages = store.preview("builds", {"match": "*.zip", "older_than": "2d"})
    assert (len(pages), sum(pages)) == (2, LAYER + 1)
    store.expect_run_to_free("builds", sum(pages))
