# SPDX-License-Identifier: Apache-2.0
"""Retention deletes many versions of any format with few changes of its indexes."""
import json

import pytest

from backups import start_retention, wait_job
from drivers import FORMATS
from fake_clock import stopped_replica
from npm_kit import document, tgz
from pantera import wait_until
from retention_site import KINDS, running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]
DEFAULT_CONDITION = "one node"
VERSIONS = [f"1.{minor}.0" for minor in range(24)]
VERSIONED = [kind.name for kind in FORMATS if kind.has_versions]
WITH_DOCUMENTS = [name for name in VERSIONED if name not in ("docker", "go", "gradle", "maven")]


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


@pytest.mark.costly
@pytest.mark.parametrize("name", VERSIONED)
def test_many_versions_cost_no_more_documents_than_one(site, name):
    site.create(name, retention=[{"keep_versions": len(VERSIONS) - 1}])
    site.publish(*VERSIONS)
    for_one = run_storing(site)
    site.configure(retention=[{"keep_versions": 1}])
    assert run_storing(site) <= 2 * for_one
    assert site.versions() == {VERSIONS[-1]}


@pytest.mark.costly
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


@pytest.mark.parametrize("name", ["helm", "deb", "rpm", "conda", "cran", "apk"])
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


def visible_paths(site):
    rows = site.select("SELECT a.path FROM artifact a JOIN repository r ON r.id = a.repo_id "
                       "WHERE r.name = ? AND a.doc IS NOT NULL", site.repo)
    return {path for path, in rows}


def run_until_first_deletion(site):
    """Returns the id of the job."""
    count = len(visible_paths(site))
    job = start_retention(site.client)
    wait_until("the first deletion", lambda: len(visible_paths(site)) < count, pause=0.001)
    return job


def restore_all(site, deleted):
    for folder in {path.split("/")[0] for path in deleted}:
        while site.client.must("POST", f"/repositories/{site.repo}/restore", {"path": folder})["more"]:
            pass


def stop_by_read_only(site, job):
    site.client.must("PUT", f"/repositories/{site.repo}/read-only", {})
    row = wait_job([site.node], job, site.client.authorization)
    site.client.must("DELETE", f"/repositories/{site.repo}/read-only")
    assert row["state"] == "done" or f"stopped early in repository '{site.repo}'" in row["message"], row
    site.configure(keep_deleted="7d")


def stop_by_kill(site, job):
    site.configure(keep_deleted="7d")  # or the run would continue after the start
    site.node.kill()
    site.node.start()
    site.client.close()
    wait_job([site.node], job, site.client.authorization)


@pytest.mark.costly
@pytest.mark.parametrize("name", WITH_DOCUMENTS)
def test_an_interrupted_run_leaves_each_version_whole_or_restorable(site, name):
    kind, versions = KINDS[name], {f"1.{minor}.0" for minor in range(60)}
    site.create(name)
    site.publish(*sorted(versions))
    before = visible_paths(site)
    for stop in (stop_by_read_only, stop_by_kill):
        site.configure(keep_deleted="7d", retention=[{"keep_versions": 1}])
        stop(site, run_until_first_deletion(site))
        left = visible_paths(site)
        whole = {version for version in versions if kind.file(kind.packages[0], version) in left}
        wait_until("an index of the versions that have files", lambda whole=whole: site.versions() == whole)
        restore_all(site, before - left)
        assert site.versions() == versions
        assert visible_paths(site) >= before


@pytest.mark.long
def test_versions_of_several_commits_come_back_after_a_publication_in_between(site):
    versions = [f"1.{minor}.0" for minor in range(421)]
    site.create("npm", keep_deleted="7d", retention=[{"keep_versions": 1}])
    site.publish(*versions[:-1])
    before = visible_paths(site)
    job = run_until_first_deletion(site)
    site.publish(versions[-1])
    assert wait_job([site.node], job, site.client.authorization)["progress"]["versions"] == 419
    assert site.select("SELECT count(*) FROM audit WHERE request_id = ?", f"retention-{job}") == [(419,)]
    restore_all(site, before)
    assert site.versions() == set(versions)


def test_a_version_with_more_files_than_a_commit_takes_goes_and_comes_back(site):
    site.create("conan", keep_deleted="7d", retention=[{"keep_versions": 1}])
    url = KINDS["conan"].requests(site.client, site.repo, KINDS["conan"].packages[0], VERSIONS[0])[0][1]
    for number in range(410):
        site.client.put(f"{url.rsplit('/', 1)[0]}/f{number}", b"x")
    site.publish(VERSIONS[0])
    before = visible_paths(site)
    site.publish(VERSIONS[1])
    assert site.run()["progress"]["versions"] == 1
    assert not before & visible_paths(site)
    restore_all(site, before)
    assert site.versions() == set(VERSIONS[:2])
    assert before <= visible_paths(site)


@pytest.mark.parametrize("name", ["npm", "pypi"])
def test_a_restore_lists_a_version_whose_kept_document_is_lost(site, name):
    site.create(name, keep_deleted="7d", retention=[{"keep_versions": 1}])
    for version in VERSIONS[:4]:
        site.publish(version)
        site.run()
    with stopped_replica(site.node) as db:  # the remaining document lacks the third version
        lost = "SELECT id FROM deleted_artifact WHERE path LIKE '.%.json' ORDER BY id DESC LIMIT 2"
        db.execute(f"UPDATE deletion_file SET state = 2 WHERE file_id IN ({lost})")  # DELETION_FILE_PURGED
        db.execute(f"DELETE FROM deleted_artifact WHERE id IN ({lost})")
    site.client.close()
    restore_all(site, visible_paths(site))
    assert site.versions() == set(VERSIONS[:4])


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
