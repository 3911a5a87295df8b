# SPDX-License-Identifier: Apache-2.0
"""Today's `pantera import` cannot keep exports in order on a 0.8.0 server, so it imports nothing there."""

from command_line import admin_cli
from upgrades import run_release


def test_an_export_is_not_imported_without_its_receipts(make_node, tmp_path):
    node = make_node(start=False)
    run_release(node, "0.8.0")
    admin = node.start().admin()
    for repo in "files", "copy":
        admin.put_repo(repo)
    admin.put("/files/a", b"a")
    cli = admin_cli(node)
    cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{node.port}"
    cli("export", "files", str(tmp_path / "out"))
    cli("import", str(tmp_path / "out"), "copy", code=1)
    assert "the `pantera` of the server's release" in cli.err
    assert admin.repo("GET", "/copy/a").status == 404
