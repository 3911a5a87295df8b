# SPDX-License-Identifier: Apache-2.0
"""The pytest plugins that delete folders and check the tools of each area."""
import os
import subprocess
import sys

import pytest

from pantera import ROOT

FIXTURES = """
import pytest

@pytest.fixture(scope="session")
def server(tmp_path_factory):
    return tmp_path_factory.mktemp("server")

@pytest.fixture(scope="module")
def node(request, tmp_path_factory):
    request.getfixturevalue("server")
    folder = tmp_path_factory.mktemp("node-of-" + request.path.stem)
    yield folder
    assert folder.exists()
"""
PASSES = "def test_good(node, server, tmp_path): assert node.exists() and server.exists()\n"
PASSES += "def test_without_the_node(): pass\n"
FAILS = "def test_bad(node, tmp_path): assert False\n"


def run(folder, plugin, **files):
    folder.mkdir(exist_ok=True)
    for name, text in files.items():
        (folder / f"{name}.py").write_text(text)
    env = os.environ | {"PYTHONPATH": f"{ROOT}/tests/support:{ROOT}/scripts"}
    return subprocess.run([sys.executable, "-m", "pytest", "-q", "-p", plugin, "--basetemp=temp"], cwd=folder,
                          env=env, capture_output=True, text=True, check=False).stdout


@pytest.mark.parametrize(("middle", "kept"), [
    (PASSES, []), (FAILS + PASSES, ["node-of-test_b0", "server0", "test_bad0"])], ids=["passes", "fails"])
def test_only_failures_keep_their_folders(tmp_path, middle, kept):
    output = run(tmp_path, "folders", conftest=FIXTURES, test_a=PASSES, test_b=middle, test_c=PASSES)
    assert "6 passed in" in output
    assert sorted(path.name for path in (tmp_path / "temp").iterdir() if not path.is_symlink()) == kept


def test_a_client_must_be_declared_for_its_area(tmp_path):
    (tmp_path / "bundle").symlink_to("/bin/true")
    sample = f"import subprocess\ndef test_it(): subprocess.run([{str(tmp_path / 'bundle')!r}])\n"
    assert "1 passed in" in run(tmp_path / "gem", "declared_tools", test_a=sample)
    assert "add ['ruby'] to the row 'members'" in run(tmp_path / "members", "declared_tools", test_a=sample)
