# SPDX-License-Identifier: Apache-2.0
"""`pantera package restore` gets files back from a backup. The cases for all formats are in
tests/conformance/test_retrieval.py."""
import os
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from backup_site import BackupSite, objects, spoil
from backups import put_storage
from command_line import admin_cli
from deletions import Deletions, delete_for_good, delete_repository_for_good
from drivers import FORMATS
from images import push_signed_image
from pantera import Patient, wait_until
from replicas import select
from slow_bucket import SlowBucket

KINDS = {kind.name: kind for kind in FORMATS}
MAVEN, NPM = KINDS["maven"], KINDS["npm"]


class PackageSite(BackupSite):
    def restore_package(self, *words, code=0):
        """Returns the messages and the output. These tests lose their files by purging them."""
        cli = self.cli()
        out = cli("package", "restore", *words, "--include-purged", code=code)
        return cli.err + out

    def paths(self):
        return [path for path, in select(self.node, "SELECT path FROM artifact ORDER BY path")]

    def purge_folder(self, repo, folder):
        self.admin.must("DELETE", f"/repositories/{repo}/packages", {"path": folder})
        Deletions(self.admin, repo).purge()

    def copies(self, is_meant):
        """In the backups, and in the storage, where the collector has not deleted them yet."""
        everywhere = objects(self.backups) + objects(self.node.data)
        return [path for path in everywhere if is_meant(path.read_bytes())]


@pytest.fixture(name="site")
def site_with_backups(make_node, tmp_path):
    return PackageSite(make_node(), tmp_path / "backups")


def test_the_newest_backup_that_has_it_and_nothing_is_replaced(site):
    admin = site.admin
    admin.must("PATCH", "/repositories/files", {"repo": {"keep_deleted": "0d"}})
    names = []
    for text in b"first", b"second":
        admin.put("/files/docs/a", text)
        admin.put("/files/docs/b", b"b")
        names.append(site.back_up())
    site.purge_folder("files", "docs")
    site.back_up()

    assert names[1] in site.restore_package("files", "docs")
    assert admin.get("/files/docs/a").body == b"second"
    deletions = Deletions(admin, "files").all()
    assert [(d["reason"], d["by"], d["state"]) for d in deletions] == [("backup", "admin", "undone")]
    assert "nothing is missing" in site.restore_package("files", "docs/")
    assert Deletions(admin, "files").all() == deletions
    assert "artifact.restore" in site.cli()("audit", "--json")

    delete_for_good(admin, "/files/docs/b")
    text = site.restore_package("files", "docs/", "--backup", names[0], code=1)
    assert "skipped docs/a: it exists with different content" in text and "1 restored, 1 skipped" in text
    assert [admin.get(f"/files/docs/{name}").body for name in "ab"] == [b"second", b"b"]
    site.cli()("check")


def test_properties_and_the_publisher_return(site):
    query = "SELECT owner, created_ms, key, value FROM artifact JOIN property USING (repo_id, path)"
    site.admin.put("/files/tool", b"tool")
    site.admin.must("PATCH", "/repositories/files/properties?path=tool", {"set": {"team": "core"}})
    before = select(site.node, query)
    site.back_up()
    delete_for_good(site.admin, "/files/tool")
    site.restore_package("files", "tool")
    assert before and select(site.node, query) == before


def test_a_signed_image_returns_whole_or_not_at_all(site):
    site.put_repository("images", "docker")
    digest, _ = push_signed_image(site.admin, "images/web", ["1.0", "stable"])
    before = site.paths()
    site.back_up()
    for version, absent in ("1.0", {"web/_tags/stable"}), (digest, set()):
        site.purge_folder("images", "web")
        site.restore_package("images", "web", version)
        assert set(site.paths()) == set(before) - absent

    site.purge_folder("images", "web")
    left = site.paths()
    for path in site.copies(lambda content: len(content) == 30_000):
        spoil(path)
    assert "skipped web:1.0: the content of" in site.restore_package("images", "web:1.0", code=1)
    assert site.paths() == left and not Deletions(site.admin, "images").kept()


def test_a_version_with_a_lost_file_is_skipped_whole(site):
    site.put_repository("libs", "maven")
    for version in "1.0", "2.0":
        for suffix in ".jar", "-sources.jar":
            site.admin.put(f"/libs/org/acme/lib/{version}/lib-{version}{suffix}", (version + suffix).encode())
    site.back_up()
    site.purge_folder("libs", "org")
    for path in site.copies(lambda content: content == b"1.0-sources.jar"):
        path.unlink()
    assert "skipped: the content of" in site.restore_package("libs", "org.acme:lib", "--dry-run")
    text = site.restore_package("libs", "org.acme:lib", code=1)
    assert "skipped org.acme:lib 1.0: the content of" in text and "1 restored, 1 skipped" in text
    assert MAVEN.versions(site.admin, "libs", "org.acme:lib") == {"2.0"}
    site.cli()("check")


def test_a_later_version_stays_the_latest(site):
    site.put_repository("libs", "npm")
    for version in "1.0.0", "2.0.0":
        NPM.publish(site.admin, "libs", "ui", version, version)
    site.back_up()
    site.purge_folder("libs", "ui")
    NPM.publish(site.admin, "libs", "ui", "1.0.1", "later")
    site.restore_package("libs", "ui")
    assert NPM.versions(site.admin, "libs", "ui") == {"1.0.0", "1.0.1", "2.0.0"}
    assert NPM.index(site.admin, "libs", "ui").json()["dist-tags"] == {"latest": "1.0.1"}
    assert "end its name with a slash" in site.restore_package("libs", "@corp", code=1)
    assert "'ui 3.0.0' not found" in site.restore_package("libs", "ui", "3.0.0", code=1)


def test_renamed_and_recreated_repositories(site):
    site.put_repository("tools", "file")
    site.admin.put("/tools/a", b"a")
    site.back_up()
    delete_for_good(site.admin, "/tools/a")
    site.cli()("repo", "rename", "tools", "kits")
    site.restore_package("kits", "a")
    assert site.admin.get("/kits/a").body == b"a"

    delete_repository_for_good(site.admin, "kits")
    assert "create it again" in site.restore_package("kits", "a", code=4)
    for name in "kits", "tools":
        site.put_repository(name, "file")
    assert "with --from" in site.restore_package("kits", "a", code=1)
    site.restore_package("kits", "a", "--from", "tools")
    site.restore_package("tools", "/")
    assert [site.admin.get(f"/{name}/a").body for name in ("kits", "tools")] == [b"a", b"a"]
    site.put_repository("libs", "npm")
    assert "is a file repository" in site.restore_package("libs", "a", "--from", "tools", code=1)


def test_what_cannot_be_restored_is_explained(site):
    admin, cli = site.admin, site.cli()
    admin.put("/files/a", b"a" * 100)
    assert "no usable backup" in site.restore_package("files", "a", "--storage", "backups", code=1)
    site.back_up(metadata_only=True)
    site.back_up()
    site.put_repository("mirror", "npm-proxy", remotes=[{"url": "http://127.0.0.1:9/"}])
    site.put_repository("all", "file-group", members=["files"])
    assert "only into hosted" in site.restore_package("mirror", "a", code=1)
    assert "hosted members" in site.restore_package("all", "a", code=1)
    assert "'b' not found in repository 'files'" in site.restore_package("files", "b", code=1)
    assert "'old' not found" in site.restore_package("files", "a", "--backup", "old", code=1)

    delete_for_good(admin, "/files/a")
    for setting, word in ({"quota": 10}, "quota"), ({"quota": None, "write_policy": "never"}, "never"):
        admin.must("PATCH", "/repositories/files", {"repo": setting})
        assert word in site.restore_package("files", "a", code=1)
    cli("read-only", "on", "files")
    assert "read-only" in site.restore_package("files", "a", code=1)
    admin.get("/files/a", status=404)


def test_a_backup_of_metadata_needs_the_original_objects(site):
    for name in "ab":
        site.admin.put(f"/files/docs/{name}", name.encode())
    site.back_up(metadata_only=True)
    site.purge_folder("files", "docs")
    (collected,) = objects(site.node.data, b"a")
    collected.unlink()
    text = site.restore_package("files", "docs/", "--storage", "backups", code=1)
    assert "skipped docs/a" in text and "only metadata" in text
    assert site.admin.get("/files/docs/b").body == b"b"


def test_the_backups_of_a_predecessor_count_and_those_of_a_stranger_do_not(site, make_node):
    site.admin.put("/files/a", b"a")
    site.back_up()
    successor = PackageSite(make_node(), site.backups)
    assert "no usable backup" in successor.restore_package("files", "a", "--storage", "backups", code=1)
    site.node.stop()
    successor.restore(site)
    delete_for_good(successor.admin, "/files/a")
    successor.restore_package("files", "a", "--storage", "backups")
    assert successor.admin.get("/files/a").body == b"a"


@pytest.fixture(name="bucket")
def slow_bucket():
    bucket = SlowBucket()
    yield bucket
    bucket.close()


def test_three_nodes_read_only_the_package_and_outlast_their_leader(make_cluster, bucket):
    cluster = make_cluster(prepare=lambda node: node.config.update(storage=bucket.storage()))
    leader = cluster.leader()
    node = cluster.others(leader)[0]
    admin, cli = Patient(node, token=node.admin().authorization[7:]), admin_cli(node)
    put_storage(admin, "backups", bucket.storage() | {"prefix": "saved"})
    admin.must("PUT", "/repositories/libs", {"repo": {"type": "npm", "storage": "default"}})
    for package in "ui", *(f"other{n}" for n in range(10)):
        for version in "1.0.0", "2.0.0":
            NPM.publish(admin, "libs", package, version, os.urandom(8).hex())
    tarball = NPM.download(admin, "libs", "ui", "2.0.0").body
    cli("backup", "create", "backups")
    admin.must("DELETE", "/repositories/libs/packages", {"path": "ui"})
    Deletions(admin, "libs").purge()

    bucket.reads.clear()
    with bucket.held_back():
        bucket.calls.clear()
        command = cli.start("package", "restore", "libs", "ui", "--include-purged")
        wait_until("an object is being stored", lambda: any(call[0] == "PUT" for call in bucket.calls))
        leader.kill()
    _, errors = command.communicate(timeout=60)
    assert command.returncode == 0, errors
    assert NPM.versions(admin, "libs", "ui") == {"1.0.0", "2.0.0"}
    assert NPM.download(admin, "libs", "ui", "2.0.0").body == tarball
    objects_read = {key for key in bucket.reads if key.startswith("saved/backups/") and "." not in key}
    assert len(objects_read) == 3  # two tarballs and their index


@pytest.mark.long
def test_one_package_among_100000_files(site):
    def upload(first):
        admin = site.node.admin()
        for n in range(first, 100_000, 16):
            admin.put(f"/libs/org/acme/lib{n // 20}/1.{n % 20}/lib{n // 20}-1.{n % 20}.jar", b"%d" % n)

    site.put_repository("libs", "maven")
    with ThreadPoolExecutor(16) as pool:
        list(pool.map(upload, range(16)))
    site.sign_in()
    job = site.admin.must("POST", "/backups", {"storage": "backups"}, status=(202,))["id"]
    wait_until("the backup", lambda: site.admin.must("GET", f"/jobs/{job}")["state"] == "done", 1800, pause=1)
    site.sign_in()
    site.purge_folder("libs", "org/acme/lib2500")
    started = time.monotonic()
    site.restore_package("libs", "org.acme:lib2500")
    print(f"restored in {time.monotonic() - started:.1f} s")
    assert len(MAVEN.versions(site.admin, "libs", "org.acme:lib2500")) == 20
    assert site.admin.must("GET", "/jobs")["items"][0]["progress"]["copied"] == 20
