# SPDX-License-Identifier: Apache-2.0
"""panterad starts only with the libraft that it was built for. A preloaded library plays other ones."""
import os
import subprocess

import pytest

from pantera import binary

NEWER = "void raft_heap_get(void) {} int raft_version_number(void) { return 2300; }"
OLDER = ("int raft_uv_init(void) { return 0; } void raft_uv_close(void) {}"
         "int raft_version_number(void) { return 1801; }")


@pytest.mark.parametrize("source", [NEWER, OLDER], ids=["newer", "older"])
def test_another_libraft_is_refused_before_data_is_touched(source, tmp_path):
    library = tmp_path / "other.so"
    subprocess.run(["gcc", "-shared", "-fPIC", "-xc", "-o", library, "-"], input=source.encode(), check=True)
    env = {"LD_PRELOAD": str(library), "ASAN_OPTIONS": "verify_asan_link_order=0", "PANTERA_PORT": "0",
           "PANTERA_HOST": "127.0.0.1", "PANTERA_API_PORT": "0", "PANTERA_METRICS_PORT": "0"}
    done = subprocess.run([binary()], env=env, cwd=tmp_path, capture_output=True, text=True, timeout=30,
                          check=False)
    assert done.returncode == 1 and "this program requires libraft 0." in done.stderr
    assert os.listdir(tmp_path) == ["other.so"]
