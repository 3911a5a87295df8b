# SPDX-License-Identifier: Apache-2.0
"""Deleted files take space for seven days, unless a purge or a setting ends that sooner."""
import glob
import json
import os
import time
from contextlib import suppress

import pytest

from backups import back_up, folder_storage, put_storage
from command_line import FAILED
from deletions import Deletions
from drivers import FORMATS
from fake_clock import Clock, stopped_replica
from image_site import QUICK_GARBAGE
from pantera import PASSWORD, Client, wait_until

MIB = 1 << 20
NPM = next(kind for kind in FORMATS if kind.name == "npm")


def deleted(bench, repo, content, **keys):
    """Makes a repository in which one file was deleted. Returns the deletion."""
    bench.repository("file", repo, **keys)
    bench.admin.put(f"/{repo}/file", content)
    assert bench.admin.repo("DELETE", f"/{repo}/file").status == 204
    return next(iter(Deletions(bench.admin, repo).kept()), None)


def state(bench, deletion):
    response = bench.admin.api("GET", f"/deletions/{deletion}")
    return response.json()["state"] if response.status == 200 else None


def objects(bench):
    """{content: path}; the collector may delete one at any time."""
    found = {}
    for path in glob.glob(f"{bench.node.data}/blobs/**/blobs/??/*", recursive=True):
        with suppress(FileNotFoundError), open(path, "rb") as file:
            found[file.read()] = path
    return found


def expect_objects(bench, *contents):
    wait_until(f"only {contents}", lambda: set(objects(bench)) == set(contents))


def usage(bench):
    (default,) = (row for row in bench.admin.must("GET", "/storages") if row["name"] == "default")
    return [default[key] for key in ("files", "bytes", "deleted_files", "deleted_bytes")]


def test_each_period_ends_in_its_time(make_bench, tmp_path):
    clock = Clock(tmp_path)
    bench = make_bench(QUICK_GARBAGE, env=clock.env)
    week, month = deleted(bench, "week", b"week"), deleted(bench, "month", b"month", keep_deleted="30d")
    assert deleted(bench, "never", b"never", keep_deleted=0) is None
    deleted(bench, "gone", b"gone")
    bench.admin.put("/gone/other", b"other")
    bench.admin.must("DELETE", "/repositories/gone")
    repository = Deletions(bench.admin, "gone").of_repository()
    for day, states, contents in [(6, ["kept", "kept", "kept"], (b"week", b"month", b"gone", b"other")),
                                  (8, ["expired", "kept", "expired"], (b"month",)),
                                  (31, [None, "expired", None], ())]:
        bench.skip_days(clock, day)
        expect_objects(bench, *contents)
        wait_until(f"{states}", lambda s=states: [state(bench, d) for d in (week, month, repository)] == s)
        size = sum(map(len, contents))
        assert usage(bench) == [len(contents), size, len(contents), size]


def test_a_new_period_applies_to_what_is_already_deleted(make_bench, tmp_path):
    clock = Clock(tmp_path)
    bench = make_bench(QUICK_GARBAGE, env=clock.env)
    deleted(bench, "shorter", b"shorter", keep_deleted="90d")
    longer = deleted(bench, "longer", b"longer")
    deleted(bench, "zero", b"zero")
    bench.cli("repo", "edit", "longer", "--set", "keep_deleted=30d")
    assert "purged" not in bench.cli.err
    bench.cli("repo", "edit", "zero", "--set", "keep_deleted=0")
    assert "1 deleted file (4 bytes) will be purged" in bench.cli.err
    expect_objects(bench, b"shorter", b"longer")

    bench.skip_days(clock, 10)
    default = {"repo": {"keep_deleted": None}}
    preview = bench.admin.must("PATCH", "/repositories/shorter?dry_run=true", default)
    assert "1 deleted file (7 bytes) will be purged" in json.dumps(preview)
    bench.cli("repo", "edit", "shorter", "--unset", "keep_deleted")
    expect_objects(bench, b"longer")
    bench.cli("deletion", "undo", str(longer))
    assert bench.admin.get("/longer/file").body == b"longer"


def audited_purges(bench):
    """Each step has a row, and a busy machine needs more steps."""
    return {row["action"] for row in bench.admin.must("GET", "/audit")["items"] if "purge" in row["action"]}


def test_a_purge_removes_the_objects(make_bench):
    bench = make_bench(QUICK_GARBAGE)
    leak = str(deleted(bench, "leak", b"password", keep_deleted="90d"))
    deleted(bench, "folder", b"folder")
    deleted(bench, "gone", b"deleted before")
    bench.admin.put("/gone/other", b"other")
    bench.admin.must("DELETE", "/repositories/gone")
    bench.cli("deletion", "purge", leak, "--dry-run")
    bench.cli("repo", "purge", "folder", "--dry-run")
    assert usage(bench)[2] == 4 and not audited_purges(bench)

    purged = bench.cli.json("deletion", "purge", leak)
    assert (purged["files"], purged["freed_bytes"]) == (1, len(b"password"))
    bench.cli("repo", "purge", "folder")
    bench.cli("deletion", "purge", str(Deletions(bench.admin, "gone").of_repository()))
    expect_objects(bench)
    assert usage(bench) == [0, 0, 0, 0]
    assert audited_purges(bench) == {"deletion.purge", "deleted.purge"}


def test_only_an_erasure_purges_what_a_user_has_uploaded(make_bench):
    bench = make_bench(QUICK_GARBAGE)
    bench.admin.put_repo("files")
    bench.admin.put_role("team", {"files": ["read", "write", "delete"]})
    for name in "erased", "leaver":
        bench.admin.put_user(name, roles=["team"])
        user = Client(bench.node, name, PASSWORD)
        user.put(f"/files/{name}", name.encode())
        assert user.repo("DELETE", f"/files/{name}").status == 204
    bench.admin.must("DELETE", "/users/leaver")
    with stopped_replica(bench.node) as db:  # The 30 days of pakx's `me/delete` are over.
        db.execute("UPDATE user SET erase_ms = 1, enabled = 0 WHERE name = 'erased'")
    expect_objects(bench, b"leaver")


def test_an_endless_upload_purges_nothing_on_a_nearly_empty_volume(make_bench, small_disk):
    volume = small_disk(64)
    bench = make_bench({"storage": {"type": "fs", "path": f"{volume}/blobs"}})
    spare = deleted(bench, "spare", os.urandom(4 * MIB))
    with suppress(OSError):  # The node may close the connection first.
        bench.admin.repo("PUT", "/spare/endless", (os.urandom(MIB) for _ in range(200)))
    bench.sign_in()
    time.sleep(3.5)  # The node looks every second.
    assert bench.admin.repo("GET", "/spare/endless").status == 404 and state(bench, spare) == "kept"


@pytest.mark.parametrize("keys", [{}, {"keep_deleted": "7d"}], ids=("default", "explicit"))
def test_a_lost_deleted_file_fails_checks_only_if_someone_asked_to_keep_it(make_bench, tmp_path, keys):
    bench = make_bench()
    deleted(bench, "files", b"lost", **keys)
    bench.repository("file", "gone", **keys)
    bench.admin.put("/gone/other", b"lost too")
    bench.admin.must("DELETE", "/repositories/gone")
    for path in objects(bench).values():
        os.unlink(path)
    folder_storage(bench.admin, tmp_path)
    for command in ("check",), ("backup", "create", "backups"):
        bench.cli(*command, code=FAILED if keys else 0)
        assert "files/file (deleted)" in bench.cli.err and "gone/other (deleted)" in bench.cli.err


def test_many_lost_files_and_their_copies_in_caches_only_cause_warnings(make_bench, tmp_path):
    bench = make_bench()
    bench.repository("file", "cache", build_cache=True, quota="1MB")
    for number in range(25):
        for repo in "cache", "files":
            bench.admin.put(f"/{repo}/old/{number}", b"%d" % number)
    bench.cli("file", "delete", "files", "old", "--recursive")
    for path in glob.glob(f"{bench.node.data}/blobs/**/blobs/??/*", recursive=True):
        os.unlink(path)
    folder_storage(bench.admin, tmp_path)
    bench.cli("backup", "create", "backups")
    assert "(deleted) is lost" in bench.cli.err and "cache/" not in bench.cli.err
    assert "more deleted files are lost" in bench.cli.err and "more warnings" not in bench.cli.err


def test_deletions_can_be_undone_after_a_restore(make_bench, tmp_path):
    bench = make_bench()
    deletion = deleted(bench, "files", b"file")
    bench.admin.put_repo("gone")
    bench.admin.put("/gone/other", b"repository")
    for name in "empty", "retired":
        put_storage(bench.admin, name, {"type": "fs", "path": str(tmp_path / name)})
        keys = {"type": "file", "storage": name, "keep_deleted": "30d"}
        bench.admin.must("PUT", f"/repositories/{name}", {"repo": keys})
    bench.admin.put("/retired/file", b"retired")
    for name in "gone", "empty", "retired":
        bench.admin.must("DELETE", f"/repositories/{name}")
    bench.admin.must("DELETE", "/storages/retired")
    (tmp_path / "retired").rename(tmp_path / "removed")  # The node may still be writing its marker there.
    folder_storage(bench.admin, tmp_path)
    back_up(bench.admin, [bench.node])
    bench.cli("check", "--quick")

    restored = make_bench()
    folder_storage(restored.admin, tmp_path)
    restore = "backup", "restore", "backups", "--key-file", f"{bench.node.data}/cluster.key"
    for name, keys in ("trial", {}), ("promised", {"keep_deleted": "7d"}):
        restored.repository("file", name, **keys)
        restored.admin.put(f"/{name}/file", b"trial")
        restored.admin.must("DELETE", f"/repositories/{name}")
    restored.cli(*restore, code=FAILED)
    assert "it keeps a deleted repository" in restored.cli.err
    restored.cli("deletion", "purge", str(Deletions(restored.admin, "promised").of_repository()))
    restored.cli(*restore)
    assert "original cluster's address" not in restored.cli.err
    restored.sign_in()
    for each in deletion, *(Deletions(restored.admin, name).of_repository() for name in ("gone", "empty")):
        restored.cli("deletion", "undo", str(each))
    assert restored.admin.get("/files/file").body == b"file"
    assert restored.admin.get("/gone/other").body == b"repository"
    restored.admin.put("/empty/new", b"new")
    assert b"new" in objects(restored)
    restored.cli("check", "--quick")


def test_a_backup_of_the_metadata_has_the_indexes_that_an_undo_needs(make_bench, tmp_path):
    bench = make_bench()
    for repo in "libs", "gone":
        bench.repository("npm", repo)
        for version in "1.0.0", "2.0.0":
            assert NPM.publish(bench.admin, repo, repo, version).status < 300
    bench.cli("package", "delete", "libs", "libs", "2.0.0")
    bench.admin.must("DELETE", "/repositories/gone")
    folder_storage(bench.admin, tmp_path)
    back_up(bench.admin, [bench.node], metadata_only=True)
    indexes = [path for content, path in objects(bench).items() if b'"2.0.0"' in content]
    assert len(indexes) >= 2
    for path in indexes:
        os.unlink(path)

    bench.cli("check", "--quick", "--repair", "--backups", "backups")
    assert "is lost" not in bench.cli.err
    for each in Deletions(bench.admin, "libs").only(), Deletions(bench.admin, "gone").of_repository():
        bench.cli("deletion", "undo", str(each))
    for repo in "libs", "gone":
        assert NPM.versions(bench.admin, repo, repo) == {"1.0.0", "2.0.0"}
