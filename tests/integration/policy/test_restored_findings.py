# SPDX-License-Identifier: Apache-2.0
"""An image keeps its findings when it is deleted and restored, or promoted."""

import pytest

import image_kinds
from deletions import Deletions, delete_repository_for_good
from drivers import FORMATS
from fake_clock import stopped_replica
from oci import make_repo
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import wait_until
from replicas import select
from sboms import attach, cyclonedx

PURL, RULE = "pkg:npm/inside@1.0.0", {"refuse_from": "high"}
SOURCES = ["scan", "referrer", "cosign tag"]


class VulnerableImage:
    """images/web:1 is an index. Its platform has a finding, which is known from `source`."""

    def __init__(self, bench, source):
        self.node, self.cli, admin = bench.node, bench.cli, bench.admin
        make_repo(admin, "images", pulls=RULE, keep_deleted="30d")
        import_records(admin, osv_record("GHSA-inside", "inside", severity=CRITICAL))
        platform = image_kinds.push(admin, "images/web", None)
        self.platform = platform["digest"]
        self.index = image_kinds.push_index(admin, "images/web", [platform])
        if source == "scan":
            admin.must("PUT", f"/scans/{self.platform}", cyclonedx(PURL))
        elif source == "referrer":
            attach(admin, "images/web", cyclonedx(PURL), subject=platform)
        else:
            attach(admin, "images/web", cyclonedx(PURL), tag=self.platform.replace(":", "-") + ".sbom")
        # A pull could succeed at first, and the sweep keeps the contents of an image that was pulled.
        page = "/repositories/images/packages/web?version=1"
        wait_until("the index is rejected", lambda: "pull_refusal" in admin.must("GET", page)["versions"][0])
        self.wait_for_none("content_file WHERE due_ms NOT NULL")

    def pull(self, reference, repo="images"):
        return self.node.admin().repo("GET", f"/v2/{repo}/web/manifests/{reference}").status

    def select(self, columns, rows):
        return select(self.node, f"SELECT {columns} FROM {rows}")

    def wait_for_none(self, rows):
        wait_until(f"no {rows}", lambda: not self.select("1", rows))

    def delete(self):
        """Deletes every file, as retention would in the end. Some are deleted along with others."""
        admin = self.node.admin()
        for digest in self.index, self.platform:
            admin.repo("DELETE", f"/v2/images/web/manifests/{digest}")
        for kind in "manifests", "blobs":
            files = f"artifact WHERE instr(path, '{kind}/sha256/')"
            for (digits,) in self.select("substr(path, -64)", files):
                admin.repo("DELETE", f"/v2/images/web/{kind}/sha256:{digits}")
        assert self.select("path", "artifact JOIN content_file USING (repo_id, path)") == []

    def sweep(self):
        with stopped_replica(self.node) as db:
            db.execute("UPDATE content_kept SET check_ms = 2 - sign(repo_id)")  # images before their scans
        self.wait_for_none("content_kept WHERE check_ms <= 2")


@pytest.mark.parametrize("source", SOURCES)
def test_findings_stay_for_as_long_as_the_image_can_be_restored(make_bench, source):
    web = VulnerableImage(make_bench(), source)
    web.delete()
    web.sweep()
    assert web.node.admin().must("GET", "/affected?q=npm:inside")["contained"]["total"] == 0
    web.cli("repo", "restore", "images", "web:1")
    assert [web.pull("1"), web.pull(web.platform)] == [403, 403]
    web.wait_for_none("content_file WHERE due_ms NOT NULL")
    assert [web.pull("1"), web.pull(web.platform)] == [403, 403]

    web.delete()
    with stopped_replica(web.node) as db:
        db.execute("UPDATE deleted_artifact SET until_ms = 1")
    web.wait_for_none("deleted_artifact")
    web.sweep()
    web.wait_for_none("content_file")


@pytest.mark.parametrize("source", SOURCES)
@pytest.mark.parametrize("deleted", ["images/packages/web?version={index}", "images"])
def test_findings_apply_from_the_first_pull_after_an_undo(make_bench, source, deleted):
    web = VulnerableImage(make_bench(), source)
    web.node.admin().must("DELETE", "/repositories/" + deleted.format(index=web.index))
    web.sweep()
    deletions = Deletions(web.node.admin(), "images")
    deletions.undo(deletions.all("")[0]["id"])
    assert [web.pull("1"), web.pull(web.platform)] == [403, 403]


def test_the_unread_files_of_a_deleted_repository_are_read_after_the_undo(make_bench):
    web = VulnerableImage(make_bench(), "referrer")
    admin, (npm,) = web.node.admin(), [kind for kind in FORMATS if kind.name == "npm"]
    for repo in "libraries", "other":
        admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": "npm", "storage": "default"}})
        assert npm.publish(admin, repo, "lib", "1.0.0").status < 300
    for repo in "images", "libraries":
        admin.must("DELETE", f"/repositories/{repo}")
    with stopped_replica(web.node) as db:
        for table in "content_file", "content_item", "content_link", "package_summary":
            db.execute(f"DELETE FROM {table}")
        db.execute("UPDATE counter SET value = 0 WHERE name IN ('contents_cursor', 'summaries_cursor')")
        db.execute("UPDATE deleted_repository SET summaries_cursor = 0")
    for table in "content_file", "package_summary":
        wait_until("the last file is read", lambda table=table: web.select("1", table))

    for repo in "images", "libraries":
        deletions = Deletions(web.node.admin(), repo)
        deletions.undo(deletions.of_repository())
    wait_until("the image is read", lambda: web.pull("1") == 403)
    wait_until("both packages have a summary", lambda: len(web.select("1", "package_summary")) == 2)


def test_a_scan_stays_if_its_image_was_deleted_before_it_was_read(make_bench):
    web = VulnerableImage(make_bench(), "scan")
    web.delete()
    with stopped_replica(web.node) as db:
        db.execute("DELETE FROM content_image")
    web.sweep()
    web.cli("repo", "restore", "images", "web:1")
    assert web.pull(web.platform) == 403


@pytest.mark.parametrize("source", SOURCES)
def test_findings_apply_after_a_promotion(make_bench, source):
    web = VulnerableImage(make_bench(), source)
    make_repo(web.node.admin(), "production", pulls=RULE)
    web.cli("package", "promote", "images", "web", "1", "production")
    if source == "scan":
        assert web.pull(web.platform, "production") == 403
    wait_until("the copy is read", lambda: web.pull("1", "production") == 403)
    delete_repository_for_good(web.node.admin(), "images")
    web.wait_for_none("deleted_artifact")
    web.sweep()
    assert [web.pull("1", "production"), web.pull(web.platform, "production")] == [403, 403]
