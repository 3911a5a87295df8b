# SPDX-License-Identifier: Apache-2.0
"""Reads the members of a cluster."""
import os
import subprocess

from pantera import binary


def members(admin):
    return {m["id"]: m for m in admin.must("GET", "/cluster")["members"]}


def recover(node, *options):
    path = os.path.join(node.dir, "pantera.yml")
    return subprocess.run([binary(), "-f", path, "--recover", *options], capture_output=True, text=True,
                          check=False, timeout=60)
