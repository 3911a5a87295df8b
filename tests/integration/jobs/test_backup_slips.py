# SPDX-License-Identifier: Apache-2.0
"""What an operator's slips and half-lost data do to backups, checks and restores."""
import pathlib
import re
import subprocess

import pytest

from backup_site import QUICK_GC, BackupSite, objects
from backups import put_storage
from pantera import ROOT, binary


@pytest.fixture
def site(make_node, tmp_path):
    return BackupSite(make_node(config=QUICK_GC), tmp_path / "backups")


def test_server_accepts_the_variables_of_the_command_line(site):
    """Operators save the cluster key in the shell in which they run `pantera`."""
    sources = "".join(path.read_text() for path in pathlib.Path(ROOT, "src").rglob("cli/*.c"))
    names = set(re.findall(r'"(PANTERA_[A-Z_]+)"', sources))
    assert "PANTERA_TOKEN" in names
    command = [binary(), "-f", f"{site.node.dir}/pantera.yml", "--print-cluster-key"]
    done = subprocess.run(command, check=False, env=dict.fromkeys(names, "x"), capture_output=True, text=True)
    assert done.stdout == site.key(), done.stderr


def test_lost_copy_fails_only_the_backups_from_before_its_deletion(site):
    site.put_repository("files", "file")
    site.admin.put("/files/report", b"report")
    before = site.back_up()
    assert site.admin.repo("DELETE", "/files/report").status == 204
    after = site.back_up()
    for path in {*objects(site.node.data, b"report"), *objects(site.backups, b"report")}:
        path.unlink()

    assert site.verify(backup=before)["state"] == "failed"
    row = site.verify(backup=after)
    assert row["state"] == "done" and "files/report (deleted) is lost" in row["progress"]["warnings"][0], row
    assert site.listed() == {before: False, after: True}


def test_lost_deleted_file_does_not_fail_backups_for_ever(site):
    site.put_repository("kept", "file", keep_deleted="366d")

    def delete_and_lose(*names):
        for name in names:
            assert site.admin.repo("DELETE", f"/kept/{name}").status == 204
            for path in set(objects(site.node.dir, name.encode())):
                path.unlink()

    site.admin.put("/kept/saved", b"saved")
    site.back_up()
    for name in ("lost", "whole"):
        site.admin.put(f"/kept/{name}", name.encode())
    delete_and_lose("saved", "lost")
    assert site.admin.repo("DELETE", "/kept/whole").status == 204
    assert "kept/lost (deleted)" in site.job("/backups", storage="backups")["message"]

    cli = site.cli()
    cli("check", "--quick", "--repair", code=1)  # forgets nothing, because a backup may have the files
    assert "kept/lost (deleted)" in cli.err and "kept/saved (deleted)" in cli.err
    cli("check", "--quick", "--repair", "--backups", "backups", code=1)
    assert "kept/lost (deleted)" in cli.err and "kept/saved" not in cli.err

    cli("check")
    site.back_up()
    assert [row["path"] for row in cli.json("repo", "deleted", "kept")] == ["saved", "whole"]
    cli("repo", "restore", "kept", "saved")
    assert site.admin.get("/kept/saved").body == b"saved"


def test_check_names_the_storage_that_it_cannot_read(site, tmp_path):
    put_storage(site.admin, "forgotten", {"type": "fs", "path": str(tmp_path / "old" / "store")})
    if (tmp_path / "old").exists():
        (tmp_path / "old").rename(tmp_path / "moved")
    (tmp_path / "old").symlink_to("old")
    row = site.job("/check", quick=True)
    assert row["state"] == "failed" and row["message"].startswith("storage 'forgotten': "), row


def test_restore_says_what_to_do(site, make_node, tmp_path):
    site.back_up()
    site.back_up(metadata_only=True)
    new = BackupSite(make_node(), site.backups)
    cli = new.cli()
    key = tmp_path / "cluster.key"
    key.touch()  # what the shell leaves when --print-cluster-key fails
    cli("backup", "restore", "backups", "--key-file", str(key), code=2)
    assert "the file is empty" in cli.err
    key.write_text(site.key())
    cli("backup", "restore", "backups", "--key-file", str(key), code=1)
    assert "Choose a backup that has them" in cli.err and "--keep-storages" in cli.err
