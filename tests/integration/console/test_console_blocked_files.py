# SPDX-License-Identifier: Apache-2.0
"""The Block button stops every file that the page then marks as blocked."""

import pytest

from browser import use


@pytest.mark.long
def test_files_with_one_name_are_blocked_by_their_paths(make_node, tmp_path):
    node, paths = make_node(), [f"/builds/{folder}/app.zip" for folder in ("1.0", "1.1", "2.0")]
    admin = node.admin()
    admin.must("PUT", "/repositories/builds", {"repo": {"type": "file", "storage": "default"}})
    for path in paths:
        admin.put(path, path.encode())
    use("blocked_files", [node], tmp_path)
    for path, reason in zip(paths, (b"INC-2", b"INC-1", b"INC-2"), strict=True):
        assert reason in admin.get(path, 403).body
