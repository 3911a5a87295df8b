# SPDX-License-Identifier: Apache-2.0
"""For every way to reject a version, its download, page, list, search, export and retention agree."""

import hashlib
import json
from urllib.parse import quote

import pytest

from drivers import File
from images import INDEX, push_platform, pushed
from old_servers import Operator
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import PASSWORD, USER, figure_of, wait_until
from retention_site import KINDS, running_site_fixture
from sboms import cyclonedx

__all__ = ["running_site_fixture"]
OLD, NEW = "1.0.0", "2.0.0"


class VersionedFile(File):
    def file(self, package, version):
        return f"{package}/{version}/{package}-{version}.bin"


DRIVERS = KINDS | {"file": VersionedFile()}


class Releases:
    """Two versions in a hosted repository or a proxy, which clients read through a group."""

    def __init__(self, site, repo_type, folder):
        self.site, self.admin, self.folder = site, site.client, folder
        self.kind, self.pantera = DRIVERS[repo_type.removesuffix("-proxy")], Operator(site.node, folder)
        origin = self.repo = site.create(self.kind.name)
        self.word = f"lib{site.count}x"
        self.name = f"org.example:{self.word}" if self.kind.name == "maven" else self.word
        self.upstream = f"http://127.0.0.1:{site.node.port}{self.kind.upstream(origin)}"
        with site.long_ago():
            for version in OLD, NEW:
                response = self.kind.publish(self.admin, origin, self.name, version, origin + version)
                assert response.status < 300
            if repo_type.endswith("-proxy"):
                remote = {"url": self.upstream, "username": USER, "password": PASSWORD}
                self.repo = site.create(repo_type, remotes=[remote])
            self.group = f"{self.repo}-group"
            group = {"type": f"{self.kind}-group", "members": [self.repo]}
            self.admin.must("PUT", f"/repositories/{self.group}", {"repo": group})
            self.bodies = {version: self.download(version).body for version in (OLD, NEW)}
            wait_until("the stored copies", lambda: not figure_of(self.admin, "pantera_proxy_flights "))

    def download(self, version):
        return self.kind.download(self.admin, self.group, self.name, version)

    def digest(self, version):
        return "sha256:" + hashlib.sha256(self.bodies[version]).hexdigest()

    def change(self, repo=None, **keys):
        self.admin.must("PATCH", f"/repositories/{repo or self.repo}", {"repo": keys})

    def block(self, subject):
        self.pantera("block", "add", subject, "--reason", "a miner")

    def scan(self, version, *severities):
        purl = "pkg:deb/debian/openssl@3.0.1-1"
        found = [{"id": "CVE-2099-1", "ratings": [{"severity": s}], "affects": [{"ref": purl}]}
                 for s in severities]
        report = cyclonedx(purl) | {"vulnerabilities": found}
        self.admin.must("PUT", f"/scans/{self.digest(version)}?vulnerabilities=true", report)

    def row(self):
        (row,) = self.admin.must("GET", f"/repositories/{self.group}/packages")["items"]
        return row

    def hit(self):
        (hit,) = self.admin.must("GET", f"/search/packages?q={self.word}&repo={self.repo}")["items"]
        return hit

    def rejected_on_page(self):
        page = self.admin.must("GET", f"/repositories/{self.group}/packages/{quote(self.row()['name'])}")
        rejected = [v["version"] for v in page["versions"] if v.get("blocked") or v.get("pull_refusal")]
        return [version for version in rejected if version != self.digest(NEW)]

    def exported(self):
        self.pantera("export", self.group, "out")
        if self.kind.name == "docker":  # The image of a blocked tag is still available by its digest.
            index = (self.folder / "out" / self.name / "index.json").read_text()
            return [version for version in self.bodies if f'"{version}"' in index]
        files = {path.read_bytes() for path in (self.folder / "out").rglob("*") if path.is_file()}
        return [version for version, body in self.bodies.items() if body in files]


def by_version(r):
    r.block(f"{r.kind}:{r.kind.named(r.name)}{':' if r.kind.name == 'docker' else '@'}{NEW}")


def by_range_in_another_spelling(r):
    r.block(f"pypi:{r.name.upper()}>=2")


def by_package_url(r):
    r.block(f"pkg:npm/{r.name}@{NEW}")


def by_path(r):
    r.block(f"file:{r.kind.file(r.name, NEW)}")


def by_digest(r):
    r.block(r.digest(NEW))


def by_name_and_digest(r):
    r.block(f"docker:{r.name}@{r.digest(NEW)}")


def by_upstream(r):
    r.block(f"{r.upstream}/{r.kind.file(r.name, NEW)}")


def by_advisory(r):
    import_records(r.admin, osv_record(f"GHSA-{r.name}", r.name, f"introduced {NEW}", severity=CRITICAL))
    r.change(advisories={"refuse_from": "high"}, **({"third_party": True} if r.site.kind == "npm" else {}))


def by_malware_record(r):
    import_records(r.admin, osv_record(f"MAL-2099-{r.site.count}", r.name, "", versions=[NEW]))
    r.change(third_party=True)


def by_cooldown(r):
    r.change(cooldown={"duration": "P30D"})
    r.pantera("allow", r.name, OLD, "--repo", r.repo, "--reason", "needed")


def by_findings(r):
    r.scan(NEW, "critical")
    r.change(pulls={"refuse_from": "high"})


def by_findings_in_the_group(r):
    r.scan(NEW, "critical")
    r.change(r.group, pulls={"refuse_from": "high"})


def by_a_missing_scan(r):
    r.scan(OLD)
    r.change(pulls={"refuse_unscanned": True})


WAYS = {
    by_version: "npm docker maven-proxy",
    by_range_in_another_spelling: "pypi",
    by_package_url: "npm",
    by_path: "file",
    by_digest: "maven docker npm-proxy",
    by_name_and_digest: "docker",
    by_upstream: "maven-proxy",
    by_advisory: "npm npm-proxy",
    by_malware_record: "npm",
    by_cooldown: "npm-proxy",
    by_findings: "docker",
    by_findings_in_the_group: "docker",
    by_a_missing_scan: "docker",
}
PULL_RULES = (by_findings, by_findings_in_the_group, by_a_missing_scan)


@pytest.mark.parametrize("reject, repo_type",
                         [(way, t) for way, types in WAYS.items() for t in types.split()])
def test_everything_agrees_with_the_download(running_site, tmp_path, reject, repo_type):
    site = running_site
    releases = Releases(site, repo_type, tmp_path)
    assert "blocked" not in releases.row()
    reject(releases)
    assert [releases.download(version).status for version in (OLD, NEW)] == [200, 403]
    assert releases.rejected_on_page() == [NEW]
    assert releases.exported() == [OLD]

    # The cooldown gets no mark, and an image stays the latest so that lists show its findings.
    expected = (None if reject is by_cooldown else "some", NEW if reject in PULL_RULES else OLD)
    row, hit = releases.row(), releases.hit()
    assert (row.get("blocked"), row["latest"]) == expected
    if reject is not by_findings_in_the_group:  # A search shows the member, which serves the image.
        assert (hit.get("blocked"), hit["latest"]) == expected

    releases.change(retention=[{"keep_versions": 1}])
    if not repo_type.endswith("-proxy"):  # A proxy fetches the version again.
        assert list(site.spared()) == [OLD]
    site.run()
    assert releases.download(OLD).body == releases.bodies[OLD]


@pytest.mark.parametrize("part", ["platform", "layer"])
def test_retention_keeps_an_image_without_blocked_parts(running_site, part):
    site, admin = running_site, running_site.client
    name = site.create("docker", retention=[{"keep_versions": 1}]) + "/app"
    with site.long_ago():
        for tag in "0.9.0", OLD, NEW:
            platform, _ = push_platform(admin, name, "amd64", [100])
            index = {"schemaVersion": 2, "mediaType": INDEX, "manifests": [platform]}
            pushed(admin, name, json.dumps(index).encode(), tag, INDEX)
    (layer,) = admin.get(f"/v2/{name}/manifests/{platform['digest']}").json()["layers"]
    blocked = {"platform": platform, "layer": layer}[part]
    admin.must("POST", "/blocks", {"digest": blocked["digest"], "reason": "a miner"})
    site.run()
    assert admin.get(f"/v2/{name}/tags/list").json()["tags"] == [OLD, NEW]
