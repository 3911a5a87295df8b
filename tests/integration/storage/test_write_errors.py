# SPDX-License-Identifier: Apache-2.0
"""A write that has failed is never reported as a success."""
import subprocess

import pytest

from pantera import binary


@pytest.mark.parametrize("call", [1, 3], ids=["begins", "waits"])
def test_a_failed_write_back_fails_the_upload(make_node, call):
    """Linux reports the error once, so the final sync succeeds."""
    admin = make_node(env={"PANTERA_FAULTS": f"blob.write_back=EIO:{call}"}).admin()
    data = bytes((8 if call == 1 else 16) << 20)
    assert admin.repo("PUT", "/files/a", data).status == 500
    admin.get("/files/a", 404)
    admin.put("/files/a", data)


def test_a_command_fails_if_its_output_is_lost(tmp_path):
    (tmp_path / "pantera").symlink_to(binary())
    with open("/dev/full", "wb") as full:
        done = subprocess.run([tmp_path / "pantera", "help"], stdout=full, stderr=subprocess.PIPE,
                              check=False)
    assert done.returncode == 1
    assert b"cannot write the output" in done.stderr
