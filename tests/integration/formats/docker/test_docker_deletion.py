# SPDX-License-Identifier: Apache-2.0
"""Deleting an image frees its quota and its space, and takes nothing that another image or a push needs."""
import os
import random
from concurrent.futures import ThreadPoolExecutor

import pytest

import image_group
from backups import run_retention
from fake_clock import backdate, stopped_replica
from image_site import QUICK_GARBAGE, ImageSite, image_of, index_of
from oci import DEST, ONE, SRC, Skopeo, call, code_of, expect, push_blob, push_manifest, referrers, sha
from pantera import wait_until

APP = "images/app"


@pytest.fixture(name="site")
def site_fixture(make_node):
    node = make_node(QUICK_GARBAGE)
    return ImageSite([node], node.dir, "images", "other")


def signed_index(site, tag="1"):
    """Two platforms, with signatures of both styles on the index and on a platform."""
    platforms = [site.push(APP, image_of(f"{tag} {cpu}", b"base", cpu.encode())) for cpu in ("amd", "arm")]
    index = site.push(APP, index_of(*platforms), tag)
    for subject in (index, platforms[0]):
        site.push(APP, image_group.signature(subject.digest), subject.sig)
        site.push(APP, image_group.referrer(subject))
    return index, platforms


def delete_version(site, version):
    return site.client.api("DELETE", f"/repositories/images/packages/app?version={version}")


def delete_by_move(site, index):
    site.client.must("POST", "/repositories/images/copy",
                     {"to": "other", "package": "app", "version": "1", "move": True})
    site.pull(APP, index.digest)  # A move takes only the tag, because deployments may name the digest.
    site.delete(APP, index.digest)
    assert site.select("SELECT DISTINCT r.name FROM repository r JOIN artifact ON repo_id = r.id") == [
        ("other",)]
    assert site.pull("other/app", "1") == index.digest
    site.delete("other/app", index.digest)


def retain(site):
    wait_until("the cluster's time", lambda: site.select("SELECT 1 FROM counter WHERE name = 'settled_ms'"))
    run_retention(site.client, site.nodes)


WAYS = {
    "registry": lambda site, index: site.delete(APP, index.digest),
    "version": lambda site, index: delete_version(site, index.digest),
    "file": lambda site, index: site.client.must(
        "DELETE", "/repositories/images/artifacts",
        {"path": f"app/_manifests/{index.digest.replace(':', '/')}"}),
    "name": lambda site, _: site.client.must("DELETE", "/repositories/images/packages", {"path": "app"}),
    "move": delete_by_move,
}


@pytest.mark.parametrize("way", WAYS)
def test_an_image_takes_its_layers_platforms_and_attachments_along(site, way):
    index, _ = signed_index(site)
    site.pull(APP, "1")
    WAYS[way](site, index)
    site.wait_empty()


def test_a_script_can_still_delete_the_parts_one_by_one(site):
    index, platforms = signed_index(site)
    for reference in (index.digest, index.sig, *(platform.digest for platform in platforms)):
        site.delete(APP, reference)
    expect(site.client, "DELETE", f"/v2/{APP}/blobs/{sha(b'base')}", 202)
    expect(site.client, "DELETE", f"/v2/{APP}/blobs/{sha(b'never pushed')}", 404)
    expect(site.client, "DELETE", f"/v2/{APP}/manifests/{index.digest}", 404)


def test_retention_frees_an_image_that_was_pushed_today(site):
    site.push(APP, image_of("old", b"base", b"old layer"), "1")
    site.push(APP, image_of("new", b"base"), "2")
    site.client.must("PATCH", "/repositories/images", {"repo": {"retention": [{"keep_versions": 1}]}})
    retain(site)
    assert not site.has(APP, "blobs", sha(b"old layer"))
    site.delete(APP, site.pull(APP, "2"))
    site.wait_empty()


def test_a_shared_layer_counts_once_and_a_deletion_makes_room(site):
    site.client.must("PATCH", "/repositories/images", {"repo": {"quota": 100_000}})
    first, second = image_of("first", os.urandom(60_000)), image_of("second", os.urandom(60_000))
    for name in (APP, "images/twin"):
        site.push(name, first, "1")
    assert site.used() == len(first.data) + sum(map(len, first.blobs))
    upload = f"/v2/{APP}/blobs/uploads/?digest={sha(second.blobs[1])}"
    for name in (APP, "images/twin"):
        assert b"quota" in call(site.client, "POST", upload, second.blobs[1]).body
        site.delete(name, first.digest)
    site.push(APP, second, "2")


def test_what_another_image_needs_stays(site):
    index, (amd, arm) = signed_index(site)
    other = site.push(APP, index_of(amd), "amd")
    untagged = site.push(APP, image_of("untagged", b"arm"))
    site.delete(APP, index.digest)
    assert not site.has(APP, "manifests", arm.digest) and not site.has(APP, "manifests", index.sig)
    for reference in ("amd", amd.sig, untagged.digest, image_group.referrer(amd).digest):
        site.pull(APP, reference)
    for image in (other, untagged):
        site.delete(APP, image.digest)
    assert (site.paths(), site.used()) == (set(), 0)


def test_deleting_a_tag_keeps_the_image_and_tells_how_to_delete_it(site):
    image = site.push(APP, image_of("pinned", b"layer"), "1")
    push_manifest(site.client, APP, image.data, "2")
    site.delete(APP, "1")
    assert image.digest.removeprefix("sha256:") in delete_version(site, "2").headers["Pantera-Warning"]
    site.delete(APP, site.push(APP, image_of("other", b"layer"), "3").digest)
    site.pull(APP, image.digest)


def test_the_api_ignores_the_case_of_an_image_name_but_not_of_a_tag(site):
    image = site.push(APP, image_of("cased", b"layer"), "rc")
    push_manifest(site.client, APP, image.data, "RC")
    for status in 204, 404:
        assert site.client.api("DELETE", "/repositories/images/packages/App?version=RC").status == status
    site.pull(APP, "rc")


def test_a_move_leaves_an_image_that_has_another_tag(site):
    image = site.push(APP, image_of("moved", b"layer"), "1")
    push_manifest(site.client, APP, image.data, "2")
    site.client.must("POST", "/repositories/images/copy",
                     {"to": "other", "package": "app", "version": "1", "move": True})
    site.delete(APP, "2")
    site.delete(APP, site.push(APP, image_of("other", b"layer"), "3").digest)
    site.pull(APP, image.digest)


def test_a_platform_of_an_index_cannot_be_deleted(site):
    platform = site.push(APP, image_of("amd", b"layer"))
    index = site.push(APP, index_of(platform))
    refusal = expect(site.client, "DELETE", f"/v2/{APP}/manifests/{platform.digest}", 405)
    assert code_of(refusal) == "DENIED" and index.digest.encode() in refusal.body
    site.pull(APP, index.digest)


@pytest.mark.parametrize("way", ["registry", "name"])
def test_keep_deleted_restores_an_image_whole(site, way):
    site.client.must("PATCH", "/repositories/images", {"repo": {"keep_deleted": "7d"}})
    index, platforms = signed_index(site)
    before = site.paths()
    WAYS[way](site, index)
    assert site.used() == 0
    site.client.must("POST", "/repositories/images/restore", {"path": "app/_tags/1"})
    assert site.paths() == before
    site.delete(APP, site.push(APP, image_of("other", b"base"), "2").digest)
    assert site.paths() == before
    assert len(referrers(site.client, APP, platforms[0].digest).json()["manifests"]) == 1


@pytest.mark.parametrize("keep_deleted", [None, "0"])
@pytest.mark.parametrize("way", ["registry", "name"])
def test_a_push_in_progress_loses_no_layer(site, way, keep_deleted):
    """Another push finds the same layers and ends first."""
    site.client.must("PATCH", "/repositories/images", {"repo": {"keep_deleted": keep_deleted}})
    layers = (b"found", b"uploaded", b"mounted")
    old, new = site.push(APP, image_of("old", *layers), "1"), image_of("new", *layers)
    push_blob(site.client, "other/base", b"mounted")
    expect(site.client, "HEAD", f"/v2/{APP}/blobs/{sha(b'found')}", 200)
    push_blob(site.client, APP, b"uploaded")
    expect(site.client, "POST", f"/v2/{APP}/blobs/uploads/?mount={sha(b'mounted')}&from=other/base", 201)
    push_blob(site.client, APP, new.blobs[0])
    site.delete(APP, site.push(APP, image_of("faster", *layers), "2").digest)
    WAYS[way](site, old)
    assert site.used() <= len(b"mounted") + len(new.blobs[0])
    site.keep_nothing()
    assert site.client.must("GET", "/repositories/images/deleted")["items"] == []
    wait_until("the garbage", lambda: not site.select("SELECT 1 FROM garbage"))
    push_manifest(site.client, APP, new.data, "3")
    site.pull(APP, "3")


@pytest.mark.parametrize("keep_deleted", [None, "0"])
@pytest.mark.parametrize("way", ["registry", "name"])
def test_a_push_in_progress_loses_no_platform(site, way, keep_deleted):
    site.client.must("PATCH", "/repositories/images", {"repo": {"keep_deleted": keep_deleted}})
    index, (found, sent) = signed_index(site)
    expect(site.client, "HEAD", f"/v2/{APP}/manifests/{found.digest}", 200)
    push_manifest(site.client, APP, sent.data)
    new = site.push(APP, image_of("new", b"base"))
    WAYS[way](site, index)
    assert not site.has(APP, "manifests", found.digest)
    wait_until("the garbage", lambda: not site.select("SELECT 1 FROM garbage"))
    site.push(APP, index_of(found, sent, new), "2")
    site.delete(APP, site.pull(APP, "2"))
    site.end_kept_files()
    site.wait_empty()


def test_layers_without_a_manifest_go_after_a_day_without_a_rule(site):
    untagged = site.push(APP, image_of("untagged", b"named"))
    kept = site.paths()
    push_blob(site.client, APP, b"left behind")
    push_blob(site.client, "images/broken", b"left behind")
    backdate(site.nodes[0], 2)
    site.client.close()
    push_blob(site.client, APP, b"of a push in progress")
    retain(site)
    assert site.paths() == kept | {f"app/_blobs/{sha(b'of a push in progress').replace(':', '/')}"}
    site.pull(APP, untagged.digest)


@pytest.mark.long
def test_the_daily_job_starts_without_any_rule(site):
    push_blob(site.client, APP, b"left behind")
    with stopped_replica(site.nodes[0]) as db:
        db.execute("UPDATE repository SET created_ms = created_ms - 2 * 86400000")
    backdate(site.nodes[0], 2)
    wait_until("the daily job", lambda: not site.paths(), seconds=150, pause=0.5)


@pytest.mark.long
def test_a_name_with_thousands_of_images_is_collected_after_the_response(site):
    def push(number):
        return site.push(APP, image_of(str(number), b"base"), f"t{number}")

    with ThreadPoolExecutor(8) as pool:
        images = list(pool.map(push, range(1200)))
    for image in images[:-1]:
        site.delete(APP, image.digest)
    wait_until("the collection", lambda: len(site.paths()) == 4)
    site.pull(APP, "t1199")


@pytest.mark.long
def test_parallel_pushes_and_deletions_of_images_with_the_same_layers(make_cluster):
    cluster = make_cluster(config=QUICK_GARBAGE)
    ImageSite(cluster.nodes, cluster.blobs, "images")

    def work(number):
        site, rng = ImageSite([cluster.nodes[number % 3]], cluster.blobs), random.Random(number)
        for turn in range(40):
            content = image_of(f"{number} {turn}", *rng.sample([b"a", b"b", b"c"], 2))
            if rng.random() < 0.5:
                content = index_of(site.push(APP, content))
            site.push(APP, content, f"t{number}")
            site.delete(APP, site.pull(APP, f"t{number}"))

    with ThreadPoolExecutor(4) as pool:
        list(pool.map(work, range(4)))
    site = ImageSite(cluster.nodes, cluster.blobs)
    site.end_kept_files()
    site.wait_empty()


def test_skopeo_deletes_what_it_has_pushed(site, tmp_path):
    skopeo, url = Skopeo(tmp_path / "skopeo"), f"docker://127.0.0.1:{site.nodes[0].port}/images"
    skopeo.make_image("local", "1")
    for name in ("app", "twin"):
        skopeo.run("copy", *DEST, "oci:local:1", f"{url}/{name}:1")
    assert 200_000 < site.used() < 210_000
    skopeo.run("delete", *ONE, f"{url}/app:1")
    skopeo.run("copy", *SRC, f"{url}/twin:1", "dir:pulled")
    skopeo.run("delete", *ONE, f"{url}/twin:1")
    assert site.used() == 0
    site.end_kept_files()  # skopeo asked for the layer in "app" before it mounted it, which looks like a push
    site.wait_empty()
