# SPDX-License-Identifier: Apache-2.0
"""The console sets backups up, and shows the continuous backup's lag and its problems."""
import pathlib

import pytest

from backups import back_up, folder_storage, wait_job
from browser import use
from pantera import wait_until
from s3 import S3


@pytest.mark.long
def test_lag_and_problem(make_node, tmp_path):
    config = {"storage": {"type": "fs", "path": str(tmp_path / "store")}}
    first = make_node(config)
    admin = first.admin()
    admin.put("/files/one", b"1")
    admin.put_user("ann", roles=["reader"])
    use("continuous", [first], tmp_path / "first")
    first.kill()

    second = make_node(config | {"backup": {"period": "7d"}})
    admin = second.admin()
    wait_until("the log is found", lambda: admin.must("GET", "/backups/continuous")["state"] == "foreign_log")
    problem = admin.must("GET", "/backups/continuous")["problem"]
    use("continuous", [second], tmp_path / "second", problem=problem)


@pytest.mark.long
def test_one_form_sets_backups_up(make_node, tmp_path):
    node = make_node(env={"PANTERA_BACKUP_AUTOMATIC": "true"})
    node.admin().put("/files/one", b"1")
    service = S3(tmp_path / "s3")
    try:
        use("backup_setup", [node], tmp_path / "flow", endpoint=service.endpoint, bucket=service.bucket,
            id=service.values["S3_ACCESS_KEY"], secret=service.values["S3_SECRET_KEY"],
            key=pathlib.Path(node.data, "cluster.key").read_text(encoding="ascii"))
    finally:
        service.stop()


@pytest.mark.long
def test_a_restore_shows_its_differences(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    folder_storage(admin, tmp_path)
    back_up(admin, [node])
    admin.put("/files/later", b"1")
    job = admin.must("POST", "/restore", {"storage": "backups", "dry_run": True}, status=(202,))
    wait_job([node], job["id"], admin.authorization)
    use("restore_differences", [node], tmp_path / "flow")
