# SPDX-License-Identifier: Apache-2.0
"""The console restores what a repository with keep_deleted has deleted."""
import pytest

from browser import use


@pytest.mark.long
def test_a_file_and_a_folder_come_back(make_node, tmp_path):
    node, paths = make_node(), ["/kept/docs/a", "/kept/docs/b%20&%20c", "/kept/docs/d/e"]
    admin = node.admin()
    repo = {"type": "file", "storage": "default", "keep_deleted": "14d"}
    admin.must("PUT", "/repositories/kept", {"repo": repo})
    for path in paths:
        admin.put(path, b"text")
    use("deleted", [node], tmp_path)
    assert [admin.get(path).body for path in paths] == [b"text"] * 3
    admin.put_role("readers", {"kept": ["read"]})
    admin.put_user("rita", roles=["readers"])
    reader = node.client().login("rita")
    assert reader.must("GET", "/repositories/kept")["repo"] == {"type": "file", "keep_deleted": "14d"}
