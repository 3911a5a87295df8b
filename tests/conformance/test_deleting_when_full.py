# SPDX-License-Identifier: Apache-2.0
"""Versions of every format can be deleted while the bucket is full, and the indexes stay right (ADR 0031)."""
import json
import os
from contextlib import closing, contextmanager

import pytest

from backups import put_storage
from command_line import admin_cli
from drivers import FORMATS
from failing_bucket import FailingBucket
from npm_kit import document, tgz
from pantera import Node, wait_until
from places import Place
from replicas import select

KINDS = {kind.name: kind for kind in FORMATS}
IN_DEFAULT_TIER = {"npm", "deb"}
VERSIONS = ("1.0.0", "1.1.0", "1.2.0")
QUICK_GC = {"grace": "1s", "interval": "100ms"}


def filled(site, kind, **keys):
    """No two versions share an object."""
    repo = site.repository(kind, **keys)
    for version in VERSIONS:
        site.publish(kind, repo, kind.packages[0], version, f"{repo} {version}")
    return repo


def parked(site):
    return select(site.nodes[0], "SELECT count(*) FROM parked_piece")[0][0]


@contextmanager
def full(site, store):
    store.rejections["PUT"] = 400, "XMinioAdminBucketQuotaExceeded"
    try:
        yield
    finally:
        store.rejections.clear()
    wait_until("all indexes are in the bucket", lambda: not parked(site), 60)


def delete(site, kind, repo, version):
    site.cli("package", "delete", repo, kind.named(kind.packages[0]), kind.full_version(version))


def expect(site, kind, repo, versions):
    for _ in site.nodes:
        assert kind.versions(site.admin, repo, kind.packages[0]) == set(versions)
    for version in versions:
        assert kind.download(site.admin, repo, kind.packages[0], version).status == 200


@pytest.fixture(scope="module")
def store():
    with closing(FailingBucket()) as bucket:
        yield bucket


@pytest.fixture(scope="module")
def site(tmp_path_factory, store):
    folder = tmp_path_factory.mktemp("full")
    node = Node(str(folder / "node"), config={"storage": store.storage(), "gc": QUICK_GC}).start()
    yield Place([node], folder)
    assert node.stop() == 0


@pytest.mark.parametrize("kind", [
    pytest.param(kind, id=kind.name, marks=[] if kind.name in IN_DEFAULT_TIER else pytest.mark.long)
    for kind in FORMATS if kind.has_versions])
def test_versions_are_deleted_one_by_one(site, store, kind):
    repo = filled(site, kind)
    with full(site, store):
        for count in 1, 2:
            delete(site, kind, repo, VERSIONS[count - 1])
            expect(site, kind, repo, VERSIONS[count:])
    expect(site, kind, repo, VERSIONS[2:])


@pytest.mark.long
def test_retention_frees_space_and_checks_pass(site, store):
    kinds = [KINDS[name] for name in ("npm", "pypi", "helm", "cargo", "rpm")]
    repos = {kind: filled(site, kind, retention=[{"keep_versions": 1}]) for kind in kinds}
    files = [kind.download(site.admin, repo, kind.packages[0], "1.0.0").body for kind, repo in repos.items()]
    with full(site, store):
        site.cli("retention", "run")
        wait_until("freed space", lambda: not set(files) & set(store.objects.copy().values()), 60)
        assert parked(site)
        site.cli("check")
        for kind, repo in repos.items():
            expect(site, kind, repo, VERSIONS[2:])
    site.cli("check")


@pytest.mark.long
def test_every_node_reads_an_index_of_several_pieces(make_cluster, tmp_path):
    kind = KINDS["npm"]
    with closing(FailingBucket()) as bucket:
        site = Place(make_cluster(bucket.storage()).nodes, tmp_path)
        repo, large = filled(site, kind), [f"2.0.{n}" for n in range(30)]
        for version in large:
            body = document("lib", version, tgz("lib", version))
            body["versions"][version]["notes"] = os.urandom(30_000).hex()
            assert site.admin.repo("PUT", f"/{repo}/lib", json.dumps(body).encode()).status < 300
        bucket.rejections["PUT"] = 403, "QuotaExceeded"
        delete(site, kind, repo, "1.0.0")
        assert parked(site) > 2
        expect(site, kind, repo, [*VERSIONS[1:], *large])


@pytest.mark.parametrize("target", ["folder", "bucket"])
def test_a_backup_has_the_parked_indexes(site, store, make_node, tmp_path, target):
    kind, place = KINDS["npm"], {"type": "fs", "path": str(tmp_path.parent / "parked-backups")}
    repo = filled(site, kind)
    put_storage(site.admin, "backups", place)
    with full(site, store):
        delete(site, kind, repo, "1.0.0")
        site.cli("backup", "create", "backups")
    with closing(FailingBucket()) as bucket:
        storage = {"storage": bucket.storage()} if target == "bucket" else {}
        node = make_node(config={"gc": QUICK_GC} | storage)
        put_storage(node.admin(), "backups", place)
        cli = admin_cli(node)
        cli("backup", "restore", "backups", "--key-file", f"{site.nodes[0].data}/cluster.key")
        cli.login()("backup", "allow-deletions")
        restored = Place([node], tmp_path)
        expect(restored, kind, repo, VERSIONS[1:])
        wait_until("all indexes are in the storage", lambda: not parked(restored), 60)
        restored.cli("check")
