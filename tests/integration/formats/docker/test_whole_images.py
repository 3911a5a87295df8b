# SPDX-License-Identifier: Apache-2.0
"""An image is deleted, restored and promoted whole, and only for a reason that applies now."""
import os

import pytest

import image_group
from backups import run_retention
from fake_clock import Clock, skip_days, stopped_replica
from image_site import ImageSite, image_of, index_of
from oci import call, expect, push_blob, push_manifest, sha, tags
from pantera import wait_until
from upgrades import TODAY, run_release

APP = "images/app"
COMMITS = {"match": "*:sha-*", "match_on": "tags", "older_than": "7d"}
BUILDS = {"match": "app:prod", "match_on": "tags", "keep_versions": 10}


class AgingImageSite(ImageSite):
    """One node with a clock that the test moves, so that retention finds old images."""

    def __init__(self, make_node, folder, release=None):
        self.clock, self.day = Clock(folder), 0
        node = make_node(env=self.clock.env, start=False)
        if release:
            run_release(node, release)
        super().__init__([node.start()], node.dir, "images", "other", keep_deleted="90d")
        settled = "SELECT 1 FROM counter WHERE name = 'settled_ms'"
        wait_until("the cluster's time", lambda: self.select(settled))
        self.retain()

    def configure(self, repo="images", **keys):
        self.client.must("PATCH", f"/repositories/{repo}", {"repo": keys})

    def wait(self, days):
        """The restart also records the pulls."""
        self.day += days
        skip_days(self.nodes[0], self.clock, self.day)
        self.client = self.nodes[0].admin()

    def retain(self, *rules):
        self.configure(retention=rules)
        run_retention(self.client, self.nodes)

    def build(self, *names):
        """Returns the index and its first platform."""
        labels = [f"{names} {cpu}" for cpu in ("amd", "arm")]
        platforms = [self.push(APP, image_of(label, label.encode())) for label in labels]
        index = index_of(*platforms)
        for tag in names:
            self.push(APP, index, tag)
        return index, platforms[0]

    def interrupt_deletion(self, image):
        """Leaves what the first commit of a deletion does."""
        with stopped_replica(self.nodes[0]) as db:
            db.execute("UPDATE artifact SET path = '.retention/' || path, doc = NULL, "
                       "modified_ms = (SELECT max(modified_ms) FROM artifact) WHERE path = ?",
                       (f"app/_manifests/{image.digest.replace(':', '/')}",))
        self.client.close()

    def marks(self):
        return {path for path in self.paths() if path.startswith(".retention/")}

    def promote(self, version, **keys):
        return self.client.api("POST", "/repositories/images/copy",
                               {"to": "other", "package": "app", "version": version, **keys})


@pytest.fixture(name="site")
def site_fixture(make_node, tmp_path):
    return AgingImageSite(make_node, tmp_path)


@pytest.mark.parametrize("release", [None, "0.6.0"])
def test_what_a_run_has_kept_outlives_the_rules(make_node, tmp_path, release):
    site = AgingImageSite(make_node, tmp_path, release)
    builds = [site.build(f"sha-{number}", "prod")[0] for number in range(3)]
    deployed = [site.build("sha-index")[0], site.build("sha-platform")[1]]
    site.wait(9)
    for image in deployed:
        site.pull(APP, image.digest)
    site.wait(0)
    site.retain(*({key: value for key, value in rule.items() if key != "match_on" or not release}
                  for rule in (COMMITS, BUILDS)))
    assert tags(site.client, APP) == ["prod"] and bool(site.marks()) == bool(release)

    site.configure(retention=[])
    site.nodes[0].program = TODAY
    site.wait(0)
    site.delete(APP, site.build("junk")[0].digest)
    site.wait(5)
    site.retain()
    assert site.marks() == set()
    for image in builds + deployed:
        site.pull(APP, image.digest)


@pytest.mark.parametrize("scope", [{"versions": ["sha-*"]}, {"match": "*/_tags/sha-*"}])
def test_an_image_in_use_stays_whole_until_its_pulls_end(site, scope):
    _, platform = site.build("sha-1")
    whole = site.paths() - {"app/_tags/sha-1"}
    site.wait(9)
    site.pull(APP, platform.digest)
    site.wait(0)
    site.retain(scope | {"older_than": "7d"})
    assert site.paths() == whole
    site.wait(3)
    site.retain(scope | {"older_than": "30d"}, {"keep_versions": 1})
    assert site.paths() == whole
    site.retain(scope | {"older_than": "7d"})
    assert site.paths() == set()


def test_an_exception_for_a_platform_keeps_its_image(site):
    index, platform = site.build("sha-1")
    site.wait(9)
    site.retain(COMMITS | {"except": [platform.digest]})
    site.pull(APP, index.digest)


def test_the_job_finishes_an_interrupted_deletion(site):
    index, _ = site.build()
    site.push(APP, index)
    site.push(APP, image_group.signature("signed"), index.sig)
    site.interrupt_deletion(index)
    site.retain()
    assert site.paths() == set()


def test_a_deletion_removes_another_mark_once_its_layers_are_gone(site):
    first, second = (site.push(APP, image_of("same", *layers)) for layers in ([b"a"], [b"a", b"b"]))
    site.interrupt_deletion(first)
    site.delete(APP, second.digest)
    assert site.paths() == set()


@pytest.mark.parametrize("by_retention", [False, True])
@pytest.mark.parametrize("by_digest", [False, True])
def test_a_digest_is_restored_with_its_tags_and_a_tag_alone(site, by_retention, by_digest):
    index, _ = site.build("1.4.0", "1.4", "stable", "withdrawn")
    site.delete(APP, "withdrawn")
    site.wait(9)
    if by_retention:
        site.retain({"older_than": "7d"})
    else:
        site.delete(APP, index.digest)
    assert site.paths() == set()
    newer, _ = site.build("stable")
    site.client.must("POST", "/repositories/images/restore",
                     {"path": f"app@{index.digest}" if by_digest else "app:1.4"})
    restored = dict.fromkeys(["1.4", "1.4.0"] if by_digest else ["1.4"], index.digest)
    assert {tag: site.pull(APP, tag) for tag in tags(site.client, APP)} == restored | {"stable": newer.digest}


@pytest.mark.parametrize("missing", ["platform", "layer"])
def test_an_incomplete_image_is_promoted_only_where_that_is_allowed(site, missing):
    platform = image_of("amd", b"layer")
    site.configure(**{"sparse-manifests": True})
    if missing == "layer":
        push_blob(site.client, APP, platform.blobs[0])
        push_manifest(site.client, APP, platform.data)
    site.push(APP, index_of(platform), "1")
    site.configure(**{"sparse-manifests": False})
    for dry_run in (True, False):
        rejected = site.promote("1", dry_run=dry_run)
        assert rejected.status == 409 and b"is incomplete" in rejected.body
    site.configure("other", **{"sparse-manifests": True})
    assert site.promote("1").status == 200


def test_a_dry_run_knows_that_a_tag_is_immutable(site):
    site.configure("other", write_policy="once", write_policy_except=["latest"])
    site.build("rc")
    for tag, status in (("1", 409), ("latest", 200)):
        site.push("other/app", image_of("released"), tag)
        for dry_run in (True, False):
            assert site.promote("rc", to_version=tag, dry_run=dry_run).status == status


@pytest.mark.parametrize("deletes_orphans", [True, False])
def test_a_push_that_the_quota_rejects_frees_its_layers(site, deletes_orphans):
    site.configure(quota=100_000, keep_deleted=None)
    site.client.must("PUT", "/settings/retention", {"delete_orphaned_layers": deletes_orphans})
    site.build("1")
    running, first, second = image_of("running", b"layer"), os.urandom(80_000), os.urandom(80_000)
    site.send_blobs(APP, running)
    push_blob(site.client, APP, first)
    assert call(site.client, "POST", f"/v2/{APP}/blobs/uploads/?digest={sha(second)}", second).status == 403
    assert (site.used() < len(first)) == deletes_orphans
    push_manifest(site.client, APP, running.data, "2")
    for tag in "12":
        site.pull(APP, tag)


def test_a_client_s_list_of_referrers_does_not_protect_a_signature(site):
    index, _ = site.build("1")
    note = site.push(APP, image_group.referrer(index))
    site.push(APP, image_group.index(note, artifactType="text/plain"), index.sig.removesuffix(".sig"))
    expect(site.client, "DELETE", f"/v2/{APP}/manifests/{note.digest}", 202)
    assert site.promote("1").status == 200
