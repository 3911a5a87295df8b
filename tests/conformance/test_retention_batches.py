# SPDX-License-Identifier: Apache-2.0
"""Retention deletes many versions of any format with few changes of its indexes."""
import json

import pytest

from drivers import FORMATS
from npm_kit import document, tgz
from test_retention_in_use import KINDS, running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]
DEFAULT_CONDITION = "one node"
VERSIONS = [f"1.{minor}.0" for minor in range(24)]
VERSIONED = [kind.name for kind in FORMATS if kind.has_versions]


def objects(site):
    """The keys of all objects, since garbage is kept for a while."""
    return set(site.select("SELECT key FROM blob UNION SELECT key FROM garbage"))


def hidden_files(site):
    return site.select("SELECT count(*) FROM artifact a JOIN repository r ON r.id = a.repo_id "
                       "WHERE r.name = ? AND a.doc IS NULL", site.repo)[0][0]


def run_storing(site):
    """Runs retention, and returns how many objects it has stored."""
    before = objects(site)
    site.run()
    return len(objects(site) - before)


@pytest.mark.parametrize("name", VERSIONED)
def test_many_versions_cost_no_more_documents_than_one(site, name):
    site.create(name, retention=[{"keep_versions": len(VERSIONS) - 1}])
    site.publish(*VERSIONS)
    for_one = run_storing(site)
    site.configure(retention=[{"keep_versions": 1}])
    assert run_storing(site) <= 2 * for_one
    assert site.versions() == {VERSIONS[-1]}


@pytest.mark.parametrize("name", [name for name in VERSIONED if name != "docker"])  # layers must rest first
def test_hidden_files_go_with_their_versions_and_come_back(site, name):
    kind = KINDS[name]
    site.create(name, keep_deleted="7d", retention=[{"keep_versions": 1}])
    site.publish(*VERSIONS[:4])
    hidden = hidden_files(site)
    data = kind.download(site.client, site.repo, kind.packages[0], VERSIONS[1]).body
    assert site.run()["progress"]["versions"] >= 3
    assert site.versions() == {VERSIONS[3]}
    for row in site.client.must("GET", f"/repositories/{site.repo}/deleted")["items"]:
        answer = site.client.api("POST", f"/repositories/{site.repo}/restore", {"path": row["path"]})
        assert answer.status in (200, 404), answer  # 404: it came back with another file
    assert site.versions() == set(VERSIONS[:4])
    assert kind.download(site.client, site.repo, kind.packages[0], VERSIONS[1]).body == data
    assert kind.index_is_catalog or hidden_files(site) >= hidden


@pytest.mark.parametrize("name", ["helm", "deb", "rpm", "conda"])
def test_many_packages_share_a_change_of_the_index_of_their_repository(site, name):
    kind, packages = KINDS[name], [f"lib{n}" for n in range(12)]
    site.create(name, retention=[{"keep_versions": 1}])

    def publish(*names):
        for package in names:
            for version in VERSIONS[:2]:
                assert kind.publish(site.client, site.repo, package, version).status < 300

    publish("first")
    for_one = run_storing(site)
    publish(*packages)
    own_documents = 0 if name == "helm" else len(packages)
    assert run_storing(site) <= own_documents + 3 * for_one
    assert all(kind.versions(site.client, site.repo, package) == {VERSIONS[1]} for package in packages)


def test_a_snapshot_with_many_builds_is_deleted_in_few_writes(site):
    site.create("maven")
    for build in range(1, 131):
        site.send("PUT", f"o/lib/1-SNAPSHOT/lib-1-20240101.120000-{build}.jar", b"x")
    site.send("PUT", "o/lib/2/lib-2.jar", b"x")
    before = site.client.must("GET", "/cluster")["applied"]
    site.client.must("DELETE", f"/repositories/{site.repo}/packages/o:lib?version=1-SNAPSHOT", status=(204,))
    assert site.client.must("GET", "/cluster")["applied"] - before < 30
    assert site.select("SELECT path FROM artifact WHERE path LIKE 'o/lib/%'") == [("o/lib/2/lib-2.jar",)]


@pytest.mark.long
def test_npm_deprecates_in_a_document_beyond_16_mib(site):
    site.create("npm")
    for version in VERSIONS[:10]:
        doc = document("lib", version, tgz("lib", version), "latest")
        doc["versions"][version]["notes"] = "x" * (2 << 20)
        site.send("PUT", "lib", json.dumps(doc).encode(), {"Content-Type": "application/json"})
    doc = site.send("GET", "lib?write=true").json()
    doc["versions"][VERSIONS[0]]["deprecated"] = "old"
    body = json.dumps(doc).encode()
    assert len(body) > 16 << 20
    site.send("PUT", "lib", body, {"Content-Type": "application/json"})
    assert site.send("GET", "lib").json()["versions"][VERSIONS[0]]["deprecated"] == "old"
