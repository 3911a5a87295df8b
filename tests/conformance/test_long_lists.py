# SPDX-License-Identifier: Apache-2.0
"""A publish appends to a long list of releases instead of rewriting it (ADR 0030). Everything that reads or
changes the list must see the appended releases, in every format and on every node."""
import hashlib
import json
import os
import random
import sqlite3
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import pytest

from backups import wait_job
from deb_kit import packages as deb_packages
from deb_kit import small_deb
from deletions import delete_repository_for_good
from drivers import FORMATS
from imports import send
from pantera import Cluster, wait_until
from places import Place

WITHOUT_LIST = {"file", "maven", "gradle", "docker", "go"}
# These have code of their own. The others share cargo's.
IN_DEFAULT_TIER = {"npm", "pypi", "helm", "huggingface", "cargo"}
KINDS = {kind.name: kind for kind in FORMATS}
every_format = pytest.mark.parametrize("kind", [
    pytest.param(kind, id=kind.name, marks=[] if kind.name in IN_DEFAULT_TIER else pytest.mark.long)
    for kind in FORMATS if kind.name not in WITHOUT_LIST])

@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("long-lists")
    cluster = Cluster(folder).start()
    yield Place(cluster.nodes, folder, cluster=cluster)
    cluster.stop()


class Package:
    """A package in a repository of its own, with the versions that it should have."""

    def __init__(self, site, kind, **keys):
        self.site, self.kind, self.admin, self.name = site, kind, site.admin, kind.packages[0]
        self.repo, self.versions = site.repository(kind, **kind.strict, **keys), []
        ((self.repo_id,),) = self.query("SELECT id FROM repository WHERE name = :repo")

    def query(self, statement):
        with closing(sqlite3.connect(f"file:{self.site.nodes[0].data}/replica.db?mode=ro", uri=True)) as db:
            return db.execute(statement, vars(self)).fetchall()

    def appended(self):
        return len(self.query("SELECT key FROM document_tail WHERE repo_id = :repo_id AND position > 0"))

    def send(self, version, content="x"):
        return self.kind.publish(self.admin, self.repo, self.name, version, content)

    def publish(self):
        self.versions.append(f"1.0.{len(self.versions)}")
        response = self.send(self.versions[-1])
        assert response.status < 300, response

    def grow(self):
        """Publishes until the last two versions exist only in the tail."""
        while self.appended() < 2:
            assert len(self.versions) < 200, "no publish was appended"
            self.publish()
        return self

    def check(self, without=()):
        for _ in self.site.nodes:
            assert self.kind.versions(self.admin, self.repo, self.name) == set(self.versions) - set(without)


@every_format
def test_appended_versions_are_listed_and_final(site, kind):
    package = Package(site, kind).grow()
    package.check()
    while package.appended():
        package.publish()
        package.check()
    package.grow()

    for version in (package.versions[0], *package.versions[-2:]):
        assert kind.download(site.admin, package.repo, package.name, version).status == 200
        assert package.send(version, "other").status in (400, 403, 409)
    package.check()


@every_format
def test_an_appended_version_is_copied_deleted_and_restored(site, kind):
    package, target = Package(site, kind, keep_deleted="7d").grow(), site.repository(kind)
    version = package.versions[-2]

    site.admin.must("POST", f"/repositories/{package.repo}/copy",
                    {"to": target, "package": kind.named(package.name),
                     "version": kind.full_version(version)})
    assert kind.versions(site.admin, target, package.name) == {version}
    assert kind.delete(site.admin, package.repo, package.name, version).status < 300
    package.check(without=[version])
    for row in site.admin.must("GET", f"/repositories/{package.repo}/deleted")["items"]:
        site.admin.api("POST", f"/repositories/{package.repo}/restore", {"path": row["path"]})
    package.check()


@every_format
def test_nodes_append_at_the_same_time(site, kind):
    package = Package(site, kind).grow()
    added = [f"2.0.{number}" for number in range(12)]

    with ThreadPoolExecutor(6) as pool:
        assert {response.status < 300 for response in pool.map(package.send, added)} == {True}
    package.versions += added
    package.check()


@pytest.mark.long
@every_format
def test_a_lost_list_is_rebuilt_with_its_appended_versions(site, kind):
    package = Package(site, kind).grow()
    ((key,),) = package.query("SELECT b.key FROM document_tail t JOIN artifact a USING (repo_id, path) "
                              "JOIN blob b ON b.id = a.blob_id WHERE repo_id = :repo_id AND position = 0")
    os.unlink(os.path.join(site.cluster.blobs, key))

    job = site.admin.must("POST", "/check", {"repair": True, "quick": True}, status=(202,))
    wait_job(site.nodes, job["id"], site.admin.clients[0].authorization)
    package.check()


@pytest.mark.parametrize("metadata_position", [0, 30, 60])
def test_imported_npm_versions_are_appended_and_keep_their_metadata(site, metadata_position):
    """The other registry's document knows half of the versions, and arrives first, in between or last."""
    package = Package(site, KINDS["npm"])
    known, unknown = ([f"{major}.0.{number}" for number in range(30)] for major in (2, 1))
    date, tags = "2020-01-01T00:00:00.000Z", {"latest": "2.0.7", "next": "2.0.29"}
    metadata = {"name": package.name, "dist-tags": tags, "time": dict.fromkeys(known, date),
                "versions": {version: {"deprecated": "old"} for version in known}}
    package.versions = random.Random(metadata_position).sample(known + unknown, 60)
    files = [(f"{version}.tgz", package.kind.archive(None, package.name, version))
             for version in package.versions]
    files.insert(metadata_position, (f"{package.name}/meta.json", json.dumps(metadata).encode()))

    appended = []
    for path, content in files:
        assert send(site.admin, package.repo, path, content, kind="npm")[0] < 300
        appended.append(package.appended())
    assert any(appended)
    package.check()
    document = package.kind.index(site.admin, package.repo, package.name).json()
    assert document["dist-tags"] == tags
    assert {version for version, time in document["time"].items() if time == date} >= set(known)
    assert {version for version, entry in document["versions"].items() if "deprecated" in entry} == set(known)


def test_an_imported_npm_version_becomes_latest_only_if_it_is_the_highest(site):
    package = Package(site, KINDS["npm"])

    def latest_after_import(version):
        archive = package.kind.archive(None, package.name, version)
        assert send(site.admin, package.repo, f"{version}.tgz", archive, kind="npm")[0] < 300
        return package.kind.index(site.admin, package.repo, package.name).json()["dist-tags"]["latest"]

    assert latest_after_import("5.0.0") == "5.0.0"
    package.grow()  # Each of these publishes names its lower version as `latest`.
    assert {latest_after_import(f"2.0.{number}") for number in range(3)} == {package.versions[-1]}
    assert latest_after_import("6.0.0") == "6.0.0"


def test_the_list_of_gems_has_the_digest_of_all_versions(site):
    """Only the appended versions are hashed, so the digest continues from a stored state."""
    kind = KINDS["gem"]
    package = Package(site, kind).grow()

    def check_digest():
        info, versions = (site.admin.repo("GET", f"/{package.repo}/{path}").body
                          for path in (f"info/{package.name}", "versions"))
        assert versions.split()[-1].decode() == hashlib.md5(info).hexdigest()

    check_digest()
    assert kind.delete(site.admin, package.repo, package.name, package.versions[-2]).status < 300
    check_digest()
    package.grow()
    check_digest()


def test_a_deb_that_was_just_appended_joins_a_second_suite(site):
    package = Package(site, KINDS["deb"]).grow()
    again = small_deb(package.name, package.versions[-1])
    assert site.admin.repo("PUT", f"/{package.repo}/?suite=testing", again).status < 300
    listed = deb_packages(site.admin, "testing", repo=package.repo)
    assert list(listed) == [(package.name, package.versions[-1])]
    package.publish()
    package.check()


def test_retention_spares_a_tag_that_only_the_tail_has(site):
    kind = KINDS["npm"]
    package = Package(site, kind).grow()
    ((method, path, body, headers),) = kind.requests(site.admin, package.repo, package.name, "0.9.0")
    while True:  # a publish that has to rewrite the list would not test the tail
        package.publish()
        if package.appended() == 0:
            break
    body = json.dumps(json.loads(body) | {"dist-tags": {"legacy": "0.9.0"}}).encode()
    assert site.admin.repo(method, path, body, headers).status < 300
    assert package.appended() == 1

    site.admin.must("PATCH", f"/repositories/{package.repo}", {"repo": {"retention": [{"keep_versions": 1}]}})
    preview = site.admin.must("GET", f"/repositories/{package.repo}/retention")["items"]
    assert {row["version"] for row in preview} == set(package.versions[:-1])


def test_helm_serves_the_bytes_that_a_rewrite_produces(site):
    kind = KINDS["helm"]
    package = Package(site, kind)
    for _ in range(110):
        package.publish()
    while package.appended():
        package.publish()
    for name, version in [("lib", "1.0.50-rc.1"), ("a", "1.0.0"), ("lib", "0.1.0"), ("z", "1.0.0"),
                          ("a", "2.0.0"), ("lib", "3.0.0")]:
        assert kind.publish(site.admin, package.repo, name, version).status == 201
    assert package.appended() == 6
    merged = kind.index(site.admin, package.repo, "lib")

    part = site.admin.repo("GET", f"/{package.repo}/index.yaml", headers={"Range": "bytes=10-"})
    assert (part.status, part.body) == (206, merged.body[10:])
    kind.publish(site.admin, package.repo, "temporary", "1.0.0")
    kind.delete(site.admin, package.repo, "temporary", "1.0.0")
    assert package.appended() == 0
    rewritten = kind.index(site.admin, package.repo, "lib")
    assert merged.body.partition(b'"generated"')[0] == rewritten.body.partition(b'"generated"')[0]


def test_a_deleted_repository_leaves_no_tail(site):
    package = Package(site, KINDS["cargo"]).grow()

    delete_repository_for_good(site.admin, package.repo)
    wait_until("the sweep", lambda: package.appended() == 0)
