# SPDX-License-Identifier: Apache-2.0
"""Images that 0.5.0 has stored count once, and the layers that its deletions left behind go on request."""
import contextlib
import shutil

import pytest

import slow_bucket
from backups import run_retention
from fake_clock import backdate
from image_site import QUICK_GARBAGE, ImageSite, image_of
from oci import make_repo, sha
from pantera import wait_until
from upgrades import TODAY, replace, run_release, wait_state


def test_shared_and_abandoned_layers(make_node):
    node = make_node(QUICK_GARBAGE, start=False)
    run_release(node, "0.5.0")
    site = ImageSite([node.start()], node.dir, "images")
    shared = image_of("shared", b"x" * 10_000)
    for number in range(30):  # more rows than one step of the rewrite counts
        site.push(f"images/app{number}", shared, "1")
    site.delete("images/app0", site.push("images/app0", image_of("deleted", b"left behind")).digest)
    assert site.used() > 300_000
    wait_until("the cluster's time", lambda: site.select("SELECT 1 FROM counter WHERE name = 'settled_ms'"))
    backdate(node, 2)

    replace(node, TODAY)
    site.client = node.admin()
    wait_state(site.client, "done")
    left_behind = sha(b"left behind").removeprefix("sha256:")
    for rules in ([{"versions": ["pr-*"], "older_than": "1d"}], []):
        site.client.must("PATCH", "/repositories/images", {"repo": {"retention": rules}})
        run_retention(site.client, site.nodes)
        assert site.select(f"SELECT 1 FROM artifact WHERE instr(path, '{left_behind}')")

    site.client.must("PUT", "/settings/retention", {"delete_orphaned_layers": True})
    preview = site.client.must("GET", "/repositories/images/retention")
    assert left_behind in str(preview["items"]) and preview["next_run"]
    run_retention(site.client, site.nodes)
    assert site.used() == len(shared.data) + sum(map(len, shared.blobs))
    site.pull("images/app0", "1")
    for number in range(30):
        site.delete(f"images/app{number}", shared.digest)
    site.wait_empty()


@pytest.mark.long
def test_a_promotion_does_not_wait_until_all_manifests_are_read_again(make_node, monkeypatch):
    with contextlib.closing(slow_bucket.SlowBucket()) as bucket:
        node = make_node({"storage": bucket.storage()}, start=False)
        run_release(node, "0.5.0")
        site = ImageSite([node.start()], node.dir, "images")
        make_repo(site.client, "prod", advisories={"refuse_from": "high"})
        for number in range(100):
            site.push("images/app", image_of(f"build {number}", b"layer"), str(number))
        read = "SELECT 1 FROM content_file WHERE due_ms IS NULL AND instr(path, '_manifests')"
        wait_until("0.5.0 has read them", lambda: len(site.select(read)) == 100, 120)

        node.stop()
        shutil.rmtree(f"{node.data}/cache")
        monkeypatch.setattr(slow_bucket, "READ_DELAY_SECONDS", 1)
        node.program = TODAY
        admin = node.start().admin()
        wait_until("the rewrites", lambda: not site.select("SELECT 1 FROM rewrite"))
        admin.must("POST", "/repositories/images/copy", {"to": "prod", "package": "app", "version": "0"})
        assert len(site.select(read)) < 100


@pytest.mark.long
def test_an_image_whose_rule_was_removed_stays(make_node):
    """The rule deleted its tag, but 0.5.0 kept the image, because it was still being pulled."""
    node = make_node(start=False)
    run_release(node, "0.5.0")
    site = ImageSite([node.start()], node.dir, "images", retention=[{"keep_versions": 1}])
    old, new = (site.push("images/app", image_of(tag, tag.encode()), tag) for tag in ("1", "2"))
    wait_until("the cluster's time", lambda: site.select("SELECT 1 FROM counter WHERE name = 'settled_ms'"))
    backdate(node, 10)
    site.client = node.admin()
    site.pull("images/app", old.digest)
    wait_until("the download", lambda: site.select("SELECT 1 FROM download"))
    wait_until("no other job", lambda: not site.select("SELECT 1 FROM job WHERE state = 'running'"))
    run_retention(site.client, site.nodes)
    assert "app/_tags/1" not in site.paths()
    site.client.must("PATCH", "/repositories/images", {"repo": {"retention": []}})
    backdate(node, 3)

    replace(node, TODAY)
    site.client = node.admin()
    wait_until("the rewrites", lambda: not site.select("SELECT 1 FROM rewrite"))
    site.client.must("PUT", "/settings/retention", {"delete_orphaned_layers": True})
    site.delete("images/app", new.digest)
    run_retention(site.client, site.nodes)
    assert not site.has("images/app", "blobs", sha(b"2"))
    site.pull("images/app", old.digest)
