# SPDX-License-Identifier: Apache-2.0
"""Deleted files take space for seven days, unless a purge, a setting or a full storage ends that sooner."""
import glob
import json
import os
import time
from contextlib import closing, suppress

import pytest

from backups import back_up, folder_storage
from command_line import FAILED, Cli
from deletions import Deletions
from disks import leave
from failing_bucket import FailingBucket
from fake_clock import Clock, skip_days, stopped_replica
from image_site import QUICK_GARBAGE
from pantera import PASSWORD, Client, figure_of, wait_until

MIB = 1 << 20


class Site:
    def __init__(self, node, home=None):
        self.node, self.home = node, home
        self.connect()

    def connect(self):
        self.admin = self.node.admin()
        self.cli = self.home and Cli(self.home, f"http://127.0.0.1:{self.node.api_port}").login()

    def deleted(self, repo, content, **keys):
        """Makes a repository in which one file was deleted. Returns the deletion."""
        self.admin.must("PUT", f"/repositories/{repo}",
                        {"repo": {"type": "file", "storage": "default", **keys}})
        self.admin.put(f"/{repo}/file", content)
        assert self.admin.repo("DELETE", f"/{repo}/file").status == 204
        return next(iter(Deletions(self.admin, repo).kept()), None)

    def state(self, deletion):
        response = self.admin.api("GET", f"/deletions/{deletion}")
        return response.json()["state"] if response.status == 200 else None

    def objects(self):
        """{content: path}; the collector may delete one at any time."""
        found = {}
        for path in glob.glob(f"{self.node.data}/blobs/**/blobs/??/*", recursive=True):
            try:
                with open(path, "rb") as file:
                    found[file.read()] = path
            except FileNotFoundError:
                continue
        return found

    def expect_objects(self, *contents):
        wait_until(f"only {contents}", lambda: set(self.objects()) == set(contents))

    def storage(self):
        (default,) = (row for row in self.admin.must("GET", "/storages") if row["name"] == "default")
        return [default[key] for key in ("files", "bytes", "deleted_files", "deleted_bytes")]


def test_each_period_ends_in_its_time(make_node, tmp_path):
    clock = Clock(tmp_path)
    site = Site(make_node(QUICK_GARBAGE, env=clock.env))
    week, month = site.deleted("week", b"week"), site.deleted("month", b"month", keep_deleted="30d")
    assert site.deleted("never", b"never", keep_deleted=0) is None
    site.deleted("gone", b"gone")
    site.admin.put("/gone/other", b"other")
    site.admin.must("DELETE", "/repositories/gone")
    repository = Deletions(site.admin, "gone").of_repository()
    for day, states, contents in [(6, ["kept", "kept", "kept"], (b"week", b"month", b"gone", b"other")),
                                  (8, ["expired", "kept", "expired"], (b"month",)),
                                  (31, [None, "expired", None], ())]:
        skip_days(site.node, clock, day)
        site.connect()
        site.expect_objects(*contents)
        wait_until(f"{states}", lambda s=states: list(map(site.state, (week, month, repository))) == s)
        size = sum(map(len, contents))
        assert site.storage() == [len(contents), size, len(contents), size]


def test_a_new_period_applies_to_what_is_already_deleted(make_node, tmp_path):
    clock = Clock(tmp_path)
    site = Site(make_node(QUICK_GARBAGE, env=clock.env), tmp_path / "home")
    site.deleted("shorter", b"shorter", keep_deleted="90d")
    longer = site.deleted("longer", b"longer")
    site.deleted("zero", b"zero")
    site.cli("repo", "edit", "longer", "--set", "keep_deleted=30d")
    assert "purged" not in site.cli.err
    site.cli("repo", "edit", "zero", "--set", "keep_deleted=0")
    assert "1 deleted file (4 bytes) will be purged" in site.cli.err
    site.expect_objects(b"shorter", b"longer")

    skip_days(site.node, clock, 10)
    site.connect()
    preview = site.admin.must("PATCH", "/repositories/shorter?dry_run=true", {"repo": {"keep_deleted": None}})
    assert "1 deleted file (7 bytes) will be purged" in json.dumps(preview)
    site.cli("repo", "edit", "shorter", "--unset", "keep_deleted")
    site.expect_objects(b"longer")
    site.cli("deletion", "undo", str(longer))
    assert site.admin.get("/longer/file").body == b"longer"


def test_a_purge_removes_the_objects(make_node, tmp_path):
    site = Site(make_node(QUICK_GARBAGE), tmp_path / "home")
    leak = str(site.deleted("leak", b"password", keep_deleted="90d"))
    site.deleted("folder", b"folder")
    site.deleted("gone", b"deleted before")
    site.admin.put("/gone/other", b"other")
    site.admin.must("DELETE", "/repositories/gone")
    site.cli("deletion", "purge", leak, "--dry-run")
    site.cli("repo", "purge", "folder", "--dry-run")
    assert site.storage()[2] == 4

    assert site.cli.json("deletion", "purge", leak) == {"files": 1, "freed_bytes": len(b"password")}
    site.cli("repo", "purge", "folder")
    site.cli("deletion", "purge", str(Deletions(site.admin, "gone").of_repository()))
    site.expect_objects()
    assert site.storage() == [0, 0, 0, 0]
    actions = [row["action"] for row in site.admin.must("GET", "/audit")["items"]]
    assert (actions.count("deletion.purge"), actions.count("deleted.purge")) == (2, 1)


def test_only_an_erasure_purges_what_a_user_has_uploaded(make_node):
    site = Site(make_node(QUICK_GARBAGE))
    site.admin.put_repo("files")
    site.admin.put_role("team", {"files": ["read", "write", "delete"]})
    for name in "erased", "leaver":
        site.admin.put_user(name, roles=["team"])
        user = Client(site.node, name, PASSWORD)
        user.put(f"/files/{name}", name.encode())
        assert user.repo("DELETE", f"/files/{name}").status == 204
    site.admin.must("DELETE", "/users/leaver")
    with stopped_replica(site.node) as db:  # The 30 days of pakx's `me/delete` are over.
        db.execute("UPDATE user SET erase_ms = 1, enabled = 0 WHERE name = 'erased'")
    site.expect_objects(b"leaver")


def test_a_full_volume_purges_only_what_the_default_keeps(make_node, small_disk):
    volume = small_disk(250)
    site = Site(make_node(QUICK_GARBAGE | {"storage": {"type": "fs", "path": f"{volume}/blobs"}}))
    spare = site.deleted("spare", os.urandom(30 * MIB))
    wanted = site.deleted("wanted", b"w", keep_deleted="7d")
    leave(volume, 30)  # The reserve is 16 MiB.
    free_bytes = 'pantera_disk_free_bytes{volume="store default"}'
    wait_until("the volume is measured", lambda: 0 < figure_of(site.admin, free_bytes) < 32 * MIB)

    def upload(size):
        response = site.admin.open(site.node.port, "PUT", "/spare/new", None,
                                   {"Content-Length": str(size), "Expect": "100-continue"})
        site.admin.close()
        return response.status

    assert upload(1000 * MIB) == 507  # It would not fit anyway.
    time.sleep(2.5)  # The node looks every second.
    assert site.state(spare) == "kept"
    assert upload(35 * MIB) == 507
    wait_until("the deletion gives way", lambda: site.state(spare) == "expired")
    assert site.state(wanted) == "kept"
    wait_until("room", lambda: os.statvfs(volume).f_bavail * os.statvfs(volume).f_frsize > 55 * MIB)


def test_an_endless_upload_purges_nothing_on_a_nearly_empty_volume(make_node, small_disk):
    volume = small_disk(64)
    site = Site(make_node({"storage": {"type": "fs", "path": f"{volume}/blobs"}}))
    spare = site.deleted("spare", os.urandom(4 * MIB))
    with suppress(OSError):  # The node may close the connection first.
        site.admin.repo("PUT", "/spare/endless", (os.urandom(MIB) for _ in range(200)))
    site.connect()
    time.sleep(3.5)  # The node looks every second.
    assert site.admin.repo("GET", "/spare/endless").status == 404 and site.state(spare) == "kept"


def test_a_full_bucket_purges_only_what_the_default_keeps(make_cluster):
    with closing(FailingBucket()) as bucket:
        cluster = make_cluster(bucket.storage(), QUICK_GARBAGE)
        site = Site(cluster.others(cluster.leader())[0])
        site.deleted("earlier", b"earlier")
        site.deleted("wanted", b"wanted", keep_deleted="7d")
        site.admin.put_repo("gone")
        site.admin.put("/gone/file", b"repository")
        site.admin.put("/earlier/later", b"later")

        bucket.rejections["PUT"] = 400, "XMinioAdminBucketQuotaExceeded"
        assert site.admin.repo("PUT", "/earlier/new", b"new").status == 507
        assert site.admin.repo("DELETE", "/earlier/later").status == 204
        site.admin.must("DELETE", "/repositories/gone")
        contents = {b"earlier", b"wanted", b"repository", b"later"}
        wait_until("freed space", lambda: contents & set(bucket.objects.copy().values()) == {b"wanted"}, 60)
        assert site.admin.must("GET", "/audit?action=deletion.give_way")["items"]
        bucket.rejections.clear()


@pytest.mark.parametrize("keys", [{}, {"keep_deleted": "7d"}], ids=("default", "explicit"))
def test_a_lost_deleted_file_fails_checks_only_if_someone_asked_to_keep_it(make_node, tmp_path, keys):
    site = Site(make_node(), tmp_path / "home")
    site.deleted("files", b"lost", **keys)
    site.admin.must("PUT", "/repositories/gone", {"repo": {"type": "file", "storage": "default", **keys}})
    site.admin.put("/gone/other", b"lost too")
    site.admin.must("DELETE", "/repositories/gone")
    for path in site.objects().values():
        os.unlink(path)
    folder_storage(site.admin, tmp_path)
    for command in ("check",), ("backup", "create", "backups"):
        site.cli(*command, code=FAILED if keys else 0)
        assert "files/file (deleted)" in site.cli.err and "gone/other (deleted)" in site.cli.err


def test_deletions_can_be_undone_after_a_restore(make_node, tmp_path):
    site = Site(make_node())
    deletion = site.deleted("files", b"file")
    site.admin.put_repo("gone")
    site.admin.put("/gone/other", b"repository")
    site.admin.must("DELETE", "/repositories/gone")
    folder_storage(site.admin, tmp_path)
    back_up(site.admin, [site.node])

    restored = Site(make_node(), tmp_path / "home")
    folder_storage(restored.admin, tmp_path)
    restored.cli("backup", "restore", "backups", "--key-file", f"{site.node.data}/cluster.key")
    restored.connect()
    for each in deletion, Deletions(restored.admin, "gone").of_repository():
        restored.cli("deletion", "undo", str(each))
    assert restored.admin.get("/files/file").body == b"file"
    assert restored.admin.get("/gone/other").body == b"repository"
