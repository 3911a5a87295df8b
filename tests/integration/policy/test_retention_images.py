# SPDX-License-Identifier: Apache-2.0
"""Retention frees all manifests and layers that nothing needs, and none that a push relies on."""
import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

import image_group
from backups import folder_storage, start_retention, wait_job
from fake_clock import backdate, stopped_replica
from oci import (
    DEST,
    EMPTY,
    OCI_INDEX,
    OCI_MANIFEST,
    SRC,
    Skopeo,
    call,
    expect,
    make_repo,
    manifest,
    push_blob,
    push_manifest,
    sha,
    tags,
)
from pantera import wait_until
from replicas import select

OLD = [{"older_than": "5d"}]
OLD_TAGS = [{"match": "*/_tags/*", "older_than": "5d"}]


def descriptor(data, kind="application/octet-stream"):
    return {"mediaType": kind, "digest": sha(data), "size": len(data)}


def image_of(*layers, **more):
    config = descriptor(EMPTY, "application/vnd.oci.image.config.v1+json")
    return manifest(config, [descriptor(layer) for layer in layers], **more)


def index_of(*images):
    return json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX,
                       "manifests": [descriptor(image, OCI_MANIFEST) for image in images]}).encode()


def path_of(kind, data):
    return f"app/_{kind}/{sha(data).replace(':', '/')}"


class Registry:
    """One node with the repository "images"."""

    def __init__(self, node):
        self.node, self.client = node, node.admin()
        make_repo(self.client, "images")
        settled = "SELECT 1 FROM counter WHERE name = 'settled_ms'"
        wait_until("the cluster's time", lambda: self.select(settled))
        self.run([])  # now the daily run is not due

    def select(self, query):
        return select(self.node, query)

    def paths(self):
        """From the rows, because a request would count as a use."""
        return {path for (path,) in self.select("SELECT path FROM artifact")}

    def push(self, tag, *layers, name="app", **more):
        for data in (EMPTY, *layers):
            push_blob(self.client, f"images/{name}", data)
        image = image_of(*layers, **more)
        push_manifest(self.client, f"images/{name}", image, tag)
        return image

    def push_many(self, layers):
        """An untagged image for each layer."""
        def push(share):
            client = self.client.at(self.node)
            for layer in share:
                push_blob(client, "images/app", layer)
                push_manifest(client, "images/app", image_of(layer))
        push_blob(self.client, "images/app", EMPTY)
        with ThreadPoolExecutor(8) as pool:
            list(pool.map(push, [layers[n::8] for n in range(8)]))

    def age(self):
        backdate(self.node, 10)
        self.client.close()

    def configure(self, **config):
        self.client.must("PATCH", "/repositories/images", {"repo": config})

    def change_storage(self, tmp_path):
        """The files that exist stay in the old storage."""
        folder_storage(self.client, tmp_path, "second")
        self.configure(storage="second")

    def start(self, rules):
        self.configure(retention=rules)
        return start_retention(self.client)

    def wait(self, job):
        row = wait_job([self.node], job, self.client.authorization, seconds=600)
        assert row["state"] == "done", row
        return row["progress"]

    def run(self, rules):
        return self.wait(self.start(rules))

    def run_as_previewed(self, rules):
        """Checks that the run deletes exactly the files and bytes of its preview, and returns that."""
        self.configure(retention=rules)
        before, items = self.paths(), self.client.must("GET", "/repositories/images/retention")["items"]
        progress = self.run(rules)
        shown = [path for item in items for path in (item["path"], *item.get("parts", ()))]
        assert sorted(shown) == sorted(path for path in before - self.paths() if not path.startswith("."))
        assert sum(item["files"] for item in items) == len(shown)
        assert sum(item["size"] for item in items) == progress.get("bytes", 0)
        return items


@pytest.fixture(name="registry")
def registry_fixture(make_node):
    return Registry(make_node({"gc": {"interval": "100ms"}}))


def test_an_untagged_image_of_skopeo_goes(registry, tmp_path):
    """Also after a run that had nothing to do. The image that stays can be pulled."""
    skopeo, url = Skopeo(tmp_path / "skopeo"), f"docker://127.0.0.1:{registry.node.port}/images"
    for tag in ("kept", "deleted"):
        skopeo.make_image("local", tag)
        skopeo.run("copy", *DEST, f"oci:local:{tag}", f"{url}/{tag}:latest")
    registry.age()
    assert registry.run_as_previewed(OLD) == []
    expect(registry.client, "DELETE", "/v2/images/deleted/manifests/latest", 202)
    assert [item["files"] for item in registry.run_as_previewed(OLD)] == [3]
    assert {path.split("/")[0] for path in registry.paths()} == {"kept"}
    skopeo.run("copy", *SRC, f"{url}/kept:latest", "dir:pulled")


def test_blobs_without_a_manifest_and_images_without_a_tag_go(registry):
    names = ("app", "app-2", "app/0", "app/z")  # their paths sort before, around and after those of "app"
    for name in names:
        registry.push("latest", b"layer", name=name)
        push_blob(registry.client, f"images/{name}/broken", b"of a push that broke off")
    registry.age()
    assert len(registry.run_as_previewed(OLD)) == len(names)
    for name in names:
        expect(registry.client, "DELETE", f"/v2/images/{name}/manifests/latest", 202)
    assert [item["files"] for item in registry.run_as_previewed(OLD)] == [3] * len(names)
    assert registry.paths() == set()


@pytest.mark.parametrize("rules", [OLD, OLD_TAGS], ids=["by age", "by tag"])
def test_a_tag_takes_its_platforms_and_signatures_along(registry, rules):
    registry.push("latest", b"shared")
    kept = registry.paths()
    index = index_of(registry.push(None, b"shared", b"amd64"), registry.push(None, b"shared", b"arm64"))
    push_manifest(registry.client, "images/app", index, "1.0", OCI_INDEX)
    registry.push(None, b"sbom", subject=descriptor(index, OCI_INDEX))
    registry.push(sha(index).replace(":", "-") + ".sig", b"signature")
    registry.age()
    assert [item["version"] for item in registry.run_as_previewed(rules)] == ["1.0"]
    assert registry.paths() == kept


@pytest.mark.long
def test_a_pull_of_a_platform_counts_for_the_tags_of_its_index(registry):
    """Also through a nested index. The layer that all images share counts for no tag."""
    deployed = registry.push(None, b"shared", b"amd64")
    index = index_of(deployed, registry.push(None, b"shared", b"arm64"))
    push_manifest(registry.client, "images/app", index, "1.0", OCI_INDEX)
    push_manifest(registry.client, "images/app", index_of(index), "nested", OCI_INDEX)
    kept = registry.paths()
    unused = index_of(registry.push(None, b"shared", b"unused"))
    push_manifest(registry.client, "images/app", unused, "0.9", OCI_INDEX)
    registry.age()
    for path in (f"manifests/{sha(deployed)}", f"blobs/{sha(b'shared')}"):
        expect(registry.client, "GET", f"/v2/images/app/{path}", 200)
    wait_until("the downloads", lambda: len(registry.select("SELECT 1 FROM download WHERE count > 0")) == 2)
    with stopped_replica(registry.node) as db:
        db.execute("UPDATE counter SET value = value - 20 WHERE name = 'download_since'")
    registry.age()
    registry.run_as_previewed([{"unused_for": "15d"}])
    assert registry.paths() == kept
    registry.run_as_previewed([{"unused_for": "5d"}])
    assert registry.paths() == set()


@pytest.mark.long
def test_a_rule_counts_only_the_tags_that_it_matches(registry):
    for tag in ("v1", "v2", "v3", "pr-1", "pr-2", "main"):
        registry.push(tag, tag.encode())
    items = registry.run_as_previewed([{"match": "*/_tags/v*", "keep_versions": 2},
                                       {"match": "*/_tags/pr-*", "keep_versions": 1}])
    assert {item["version"] for item in items} == {"v1", "pr-1"}


@pytest.mark.long
@pytest.mark.parametrize("has_policy", [False, True])
def test_a_pull_through_a_group_counts(registry, has_policy):
    images = {tag: registry.push(tag, tag.encode()) for tag in ("get", "head", "digest", "unused")}
    group = {"type": "docker-group", "members": ["images"]}
    registry.client.must("PUT", "/repositories/all", {"repo": group})
    if has_policy:
        block = {"format": "docker", "package": "app", "versions": "other", "reason": "broken"}
        registry.client.must("POST", "/blocks", block, status=(200, 201))
    registry.age()
    for method, reference in (("GET", "get"), ("HEAD", "head"), ("GET", sha(images["digest"]))):
        expect(registry.client, method, f"/v2/all/app/manifests/{reference}", 200)
    wait_until("the downloads", lambda: len(registry.select("SELECT 1 FROM download")) == 3)
    with stopped_replica(registry.node) as db:
        db.execute("UPDATE counter SET value = value - 20 WHERE name = 'download_since'")
    registry.age()
    assert [item["version"] for item in registry.run_as_previewed([{"unused_for": "15d"}])] == ["unused"]


def test_an_image_is_not_kept_as_a_signature(registry):
    def push(content, tag=None):
        for blob in content.blobs:
            push_blob(registry.client, "images/app", blob)
        push_manifest(registry.client, "images/app", content.data, tag, content.kind)
        return content

    latest = push(image_group.image("latest"), "latest")
    push(image_group.signature("signed"), latest.sig)
    push(image_group.referrer(latest))
    push(image_group.image("of an unknown kind", layers=["text/plain"]), latest.sig + "1")
    kept = registry.paths()
    push(image_group.image("by its tag"), latest.sig + "2")
    platform = push(image_group.image("by its subject", subject=latest.descriptor))
    push(image_group.index(platform, platform={"os": "linux", "architecture": "amd64"}), latest.sig + "3")
    registry.age()
    registry.run_as_previewed(OLD)
    assert registry.paths() == kept


BASE = "org.opencontainers.image.base.digest"


@pytest.mark.parametrize("key", [BASE, "com.example.built-from", "subject"])
def test_a_tag_does_not_take_along_an_image_that_it_mentions(registry, key):
    deployed = registry.push(None, b"deployed")
    kept = registry.paths()
    if key == "subject":
        registry.push("pr-1", b"report", subject=descriptor(deployed, OCI_MANIFEST))
    else:
        registry.push("pr-1", b"deployed", b"change", annotations={key: sha(deployed)})
    registry.age()
    registry.run_as_previewed(OLD_TAGS)
    assert kept <= registry.paths()
    assert not {"app/_tags/pr-1", path_of("blobs", b"change")} & registry.paths()


@pytest.mark.parametrize("key", [BASE, "com.example.needs"])
def test_a_mention_keeps_an_image_unless_that_is_the_base(registry, key):
    first = registry.push("1", b"shared", b"first")
    registry.push("2", b"shared", annotations={key: sha(first)})
    before = registry.paths()
    registry.age()
    registry.run_as_previewed([{"keep_versions": 1}])
    freed = {path_of("manifests", first), path_of("blobs", b"first")} if key == BASE else set()
    assert before - registry.paths() == {"app/_tags/1"} | freed


def test_manifests_go_before_what_they_need(registry):
    images = [registry.push(None, b"base", b"%d" % n) for n in range(8)]
    push_manifest(registry.client, "images/app", index_of(*images), None, OCI_INDEX)
    registry.age()
    make_repo(registry.client, "images", retention=OLD, keep_deleted="1d")
    registry.wait(start_retention(registry.client))
    order = [path for (path,) in registry.select("SELECT path FROM deleted_artifact ORDER BY id")]
    assert order[0] == path_of("manifests", index_of(*images))
    for n, image in enumerate(images):
        layers = [order.index(path_of("blobs", layer)) for layer in (EMPTY, b"base", b"%d" % n)]
        assert order.index(path_of("manifests", image)) < min(layers)


def test_a_push_keeps_a_layer_of_a_tag_that_goes(registry):
    registry.push("1.0", b"layer")
    registry.age()
    expect(registry.client, "HEAD", f"/v2/images/app/blobs/{sha(b'layer')}", 200)
    registry.run_as_previewed(OLD_TAGS)
    assert registry.paths() == set()
    push_blob(registry.client, "images/app", EMPTY)
    push_manifest(registry.client, "images/app", image_of(b"layer"), "2.0")
    assert expect(registry.client, "GET", f"/v2/images/app/blobs/{sha(b'layer')}", 200).body == b"layer"


@pytest.mark.parametrize("has_image", [True, False])
def test_a_mark_of_release_0_4_deletes_nothing(registry, has_image):
    image = registry.push("1.0", b"layer")
    registry.age()
    with stopped_replica(registry.node) as db:
        db.execute("UPDATE artifact SET path = ?, doc = NULL WHERE path = 'app/_tags/1.0'",
                   (f".retention/app/_released/{sha(image).removeprefix('sha256:')}",))
    registry.client.close()
    if not has_image:
        registry.client.must("DELETE", "/repositories/images/packages", {"path": "app"}, status=(200, 204))
    assert registry.run_as_previewed(OLD_TAGS) == []
    assert not any(path.startswith(".retention/") for path in registry.paths())


def split_tag(registry, tmp_path):
    """Leaves the tag 1.0 in another storage than its manifest, as a relocation that was cancelled can."""
    image = registry.push("rc", b"layer")
    registry.change_storage(tmp_path)
    registry.push("1.0", b"layer", name="other")
    with stopped_replica(registry.node) as db:
        db.execute("UPDATE artifact SET path = 'app/_tags/1.0', name = 'app' WHERE path = 'other/_tags/1.0'")
    registry.client.close()
    registry.client.must("DELETE", "/repositories/images/packages", {"path": "other"}, status=(200, 204))
    registry.age()
    return image


def test_a_tag_in_another_storage_keeps_and_releases_its_manifest(registry, tmp_path):
    split_tag(registry, tmp_path)
    before = registry.paths()
    registry.run_as_previewed([{"match": "*/_tags/rc", "older_than": "5d"}])
    assert {path for path in registry.paths() if path.startswith("app/")} == before - {"app/_tags/rc"}
    registry.run_as_previewed(OLD_TAGS)
    assert registry.paths() == set()


def test_a_pull_by_digest_counts_for_a_tag_in_another_storage(registry, tmp_path):
    image = split_tag(registry, tmp_path)
    expect(registry.client, "GET", f"/v2/images/app/manifests/{sha(image)}", 200)
    wait_until("the download", lambda: registry.select("SELECT 1 FROM download WHERE count > 0"))
    registry.configure(retention=OLD_TAGS)
    items = registry.client.must("GET", "/repositories/images/retention")["items"]
    assert {item["version"] for item in items if item["downloaded"]} == {"rc", "1.0"}


def test_a_manifest_in_another_storage_gets_new_tags(registry, tmp_path):
    image = registry.push("rc", b"layer")
    registry.change_storage(tmp_path)
    push_manifest(registry.client, "images/app", image, "1.0")
    push_manifest(registry.client, "images/app", image, f"{sha(image)}?tag=rc&tag=1.0&tag=1")
    for tag in ("rc", "1.0", "1"):
        assert expect(registry.client, "GET", f"/v2/images/app/manifests/{tag}", 200).body == image


def test_a_manifest_that_is_pushed_again_waits_for_its_index(registry):
    child = registry.push(None, b"amd64")
    registry.age()
    push_manifest(registry.client, "images/app", child)
    assert registry.run_as_previewed(OLD) == []
    push_manifest(registry.client, "images/app", index_of(child), "1.0", OCI_INDEX)


@pytest.mark.parametrize("rules", [OLD, [{"keep_versions": 1}]], ids=["by age", "by number"])
def test_a_tag_that_is_pushed_again_is_new(registry, rules):
    """Also where tags cannot move."""
    registry.configure(write_policy="once")
    image = registry.push("stable", b"stable")
    registry.push("later", b"later")
    registry.age()
    push_manifest(registry.client, "images/app", image, "stable")
    registry.run_as_previewed(rules)
    assert "stable" in tags(registry.client, "images/app")
    assert path_of("blobs", b"stable") in registry.paths()


def test_a_repeated_push_is_no_error_where_nothing_may_be_written(registry):
    image = registry.push("stable", b"stable")
    registry.age()
    registry.configure(write_policy="never")
    push_manifest(registry.client, "images/app", image, "stable")


def test_a_push_keeps_what_it_has_found_or_mounted(registry):
    child = registry.push(None, b"of the child")
    registry.push(None, b"found", b"mounted", b"unwanted")
    push_blob(registry.client, "images/other", b"mounted")
    registry.age()
    expect(registry.client, "HEAD", f"/v2/images/app/blobs/{sha(b'found')}", 200)
    expect(registry.client, "HEAD", f"/v2/images/app/manifests/{sha(child)}", 200)
    mount = f"mount={sha(b'mounted')}&from=images/other"
    expect(registry.client, "POST", f"/v2/images/app/blobs/uploads/?{mount}", 201)
    registry.run(OLD)
    assert path_of("blobs", b"unwanted") not in registry.paths()
    push_manifest(registry.client, "images/app", image_of(b"found", b"mounted"))
    push_manifest(registry.client, "images/app", index_of(child), "all", OCI_INDEX)
    assert path_of("blobs", b"of the child") in registry.paths()


@pytest.mark.parametrize("kind", [OCI_MANIFEST, pytest.param(OCI_INDEX, marks=pytest.mark.long)])
def test_pushes_during_a_run_get_all_their_layers_or_are_refused(registry, kind):
    """They name old layers or manifests without asking for them first. All others go in that run."""
    layers = [b"layer %d" % n for n in range(300)]
    registry.push_many(layers)
    registry.push("latest")
    registry.age()
    waiting, accepted, is_over = layers[::15], [], threading.Event()

    def wait_for_deletions():
        """Each push that saves a file costs the run a new plan, so a few are spread over its steps."""
        before = len(registry.paths())
        while not is_over.wait(0.005) and len(registry.paths()) == before:
            pass

    def push():
        client = registry.client.at(registry.node)
        while waiting and not is_over.is_set():
            layer = waiting.pop()
            data = index_of(image_of(layer)) if kind == OCI_INDEX else image_of(layer, annotations={"n": "2"})
            if call(client, "PUT", f"/v2/images/app/manifests/{sha(data)}", data,
                    {"Content-Type": kind}).status == 201:
                accepted.append(layer)
            wait_for_deletions()

    with ThreadPoolExecutor(1) as pool:
        pushing = pool.submit(push)
        wait_until("the first push", lambda: accepted)
        try:
            registry.run(OLD)
        finally:
            is_over.set()
        pushing.result()
    paths = registry.paths()
    assert {layer for layer in layers if path_of("blobs", layer) in paths} == set(accepted)
    if kind == OCI_INDEX:
        assert all(path_of("manifests", image_of(layer)) in paths for layer in accepted)


@pytest.mark.long
def test_one_run_frees_thousands_of_images(registry):
    registry.push_many([b"layer %d" % n for n in range(4200)])
    registry.age()
    assert len(registry.run_as_previewed(OLD)) == 4200
    assert registry.paths() == set()


def test_many_tags_go_in_few_writes_with_a_row_each_in_the_audit_log(registry):
    image = registry.push("latest", b"layer")
    for first in range(0, 600, 60):
        query = "&".join(f"tag=t{n}" for n in range(first, first + 60))
        push_manifest(registry.client, "images/app", image, f"{sha(image)}?{query}")
    registry.age()
    before = registry.client.must("GET", "/cluster")["applied"]
    job = registry.start(OLD)
    assert registry.wait(job)["versions"] == 600
    assert registry.client.must("GET", "/cluster")["applied"] - before < 300
    assert tags(registry.client, "images/app") == ["latest"]
    assert registry.select(f"SELECT action, count(*) FROM audit WHERE request_id = 'retention-{job}' "
                           "GROUP BY action") == [("artifact.delete", 600)]
