# SPDX-License-Identifier: Apache-2.0
"""Debian 13 has another compiler, Python and libraft than Debian 12, and its libldap uses OpenSSL."""
import os
import re
import subprocess

import pytest

from pantera import ROOT


@pytest.mark.long
@pytest.mark.weekly("Fri")
def test_the_quick_tier_and_ldap_on_debian_13(tmp_path):
    """Tests the last commit, not the working tree. After a failure the root stays, with its logs."""
    root = tmp_path / "root"
    done = subprocess.run([f"{ROOT}/scripts/test-bare", "--quick", root],
                          env=os.environ | {"PANTERA_TEST_SUITE": "trixie"},
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False)
    assert done.returncode == 0, done.stdout[-6000:]
    assert (root / "etc/debian_version").read_text().startswith("13.")
    print(*re.findall(r"^FIGURE (?:bare|scripts/test).*", done.stdout, re.M), sep="\n")
