# SPDX-License-Identifier: Apache-2.0
"""The console lists, undoes and purges deletions."""
import pytest

from backup_site import BackupSite
from browser import use
from deletions import Deletions, delete_for_good
from images import push_platform

MANY = 520  # more than one request of an undo restores
DOCS = ["/kept/docs/a", "/kept/docs/b%20&%20c", "/kept/docs/d/e"]
TAGS = ["1", "2", "3"]


def create(admin, name, kind="file", **settings):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default", **settings}})


def fill(admin):
    create(admin, "files")
    create(admin, "kept", keep_deleted="14d")
    create(admin, "nothing", keep_deleted="0d")
    create(admin, "all", "file-group", members=["files"])
    for path in *DOCS, "/nothing/a", *(f"/files/many/{n}" for n in range(MANY)):
        admin.put(path, b"text")

    admin.put("/files/old/a", b"one")
    admin.put("/files/old/b", b"two")
    admin.must("DELETE", "/repositories/files/packages", {"path": "old"})
    admin.put("/files/old/a", b"newer")

    create(admin, "tools")
    for text in b"", b"new":  # The empty one leaves the sizes of deleted files as they are.
        admin.put("/tools/setup.sh", text)

    create(admin, "images", "docker")
    for tag in TAGS:
        push_platform(admin, "images/web", "amd64", [900], tag)

    create(admin, "team")
    admin.put("/team/first", b"")
    admin.must("DELETE", "/repositories/team")
    create(admin, "team")
    admin.put("/team/new", b"text")


@pytest.mark.long
def test_deletions_are_undone_and_purged(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    fill(admin)
    admin.put_role("readers", {"team": ["read"]})
    admin.put_user("rita", roles=["readers"])
    use("deletions", [node], tmp_path, many=MANY)

    assert [admin.get(path).body for path in DOCS] == [b"text"] * 3
    assert [admin.get(f"/files/old/{name}").body for name in "ab"] == [b"newer", b"two"]
    assert [item["state"] for item in Deletions(admin, "files").all()] == ["undone", "purged"]
    assert [item["state"] for item in Deletions(admin, "images").all()] == ["undone"]
    assert admin.get("/v2/images/web/tags/list").json()["tags"] == TAGS
    assert admin.get("/tools/setup.sh").body == b""
    assert admin.get("/team-old/first").status == 200


def test_a_reader_sees_how_long_deletions_are_kept(make_node):
    node = make_node()
    admin = node.admin()
    create(admin, "kept", keep_deleted="14d")
    admin.put_role("readers", {"kept": ["read"]})
    admin.put_user("rita", roles=["readers"])
    reader = node.client().login("rita")
    assert reader.must("GET", "/repositories/kept")["repo"] == {"type": "file", "keep_deleted": "14d"}


@pytest.mark.long
def test_a_folder_is_restored_from_a_backup(make_node, tmp_path):
    site = BackupSite(make_node(), tmp_path / "backups")
    for name in "ab":
        site.admin.put(f"/files/docs/{name}", b"old")
    site.back_up()
    delete_for_good(site.admin, "/files/docs/b")
    site.admin.put("/files/docs/a", b"newer")
    use("package_restore", [site.node], tmp_path / "flow")
    assert [site.admin.get(f"/files/docs/{name}").body for name in "ab"] == [b"newer", b"old"]
