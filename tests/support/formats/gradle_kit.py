# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format gradle."""
import os
import subprocess

from maven_kit import QUICK


def gradle(folder, *args, ok=True):
    env = {**os.environ, "GRADLE_OPTS": f"-Xmx512m {QUICK}"}  # what it asks for itself makes it start twice
    command = ["gradle", "--no-daemon", "-q", "-Dorg.gradle.jvmargs=", "-g", str(folder / "home"), *args]
    r = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False, timeout=300)
    assert not ok or r.returncode == 0, r.stdout + r.stderr
    return r.stdout + r.stderr
