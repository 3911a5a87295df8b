# SPDX-License-Identifier: Apache-2.0
"""The workflows for GitHub."""
import subprocess
from pathlib import Path

import pytest

from pantera import ROOT
from tools import script


@pytest.mark.long
def test_actionlint_accepts_the_workflows():
    workflows = sorted(Path(ROOT, ".github/workflows").iterdir())
    assert any("run: .ci/run" in path.read_text(encoding="utf-8") for path in workflows)
    actionlint = script("conda-install", "actionlint", "actionlint=1.7") + "/actionlint"
    done = subprocess.run([actionlint, *workflows], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
