# SPDX-License-Identifier: Apache-2.0
"""The Debian package on a Debian that has nothing else. Builds from the beginning, so only in long runs."""
import glob
import os
import subprocess

import pytest

from pantera import ROOT


@pytest.mark.long
@pytest.mark.weekly("Tue")
def test_debian_package(tmp_path):
    """apt brings the libraries along, and the service's user may run the program."""
    package = subprocess.run([f"{ROOT}/packaging/deb", tmp_path], check=True, capture_output=True,
                             text=True).stdout.strip()
    root = f"{tmp_path}/root"
    with open("/etc/apt/sources.list.d/debian.sources", encoding="utf-8") as f:
        sources = f.read()
    options = [f"--aptopt={path}" for path in sorted(glob.glob("/etc/apt/apt.conf.d/*"))]
    subprocess.run(["mmdebstrap", "--variant=minbase", *options, f"--customize-hook=copy-in {package} /tmp",
                    f"--customize-hook=chroot \"$1\" apt-get install -y /tmp/{os.path.basename(package)}",
                    "bookworm", root, "-"], input=sources, text=True, check=True, capture_output=True)
    shown = subprocess.run(["chroot", "--userspec=pantera", root, "panterad", "--version"], check=True,
                           capture_output=True, text=True).stdout
    assert shown.startswith("panterad ") and "\nlibs3: not included" in shown
