# SPDX-License-Identifier: Apache-2.0
"""Runs the driver of our S3 client (tests/unit/storage/test_s3.c)."""
import json
import os
import re
import subprocess

from tools import sanitized

MIB = 1 << 20


class Line:
    """What the driver says of one command."""

    def __init__(self, text):
        self.text = text
        self.ok = text.startswith("OK ")
        self.error = None if self.ok else text.split()[1]
        self.values = dict(re.findall(r"(\w+)=(\S+)", text))
        self.ms = int(self.values.get("ms", 0))


def spawn(config, *command, env=None, **more):
    full = {**os.environ, "AWS_EC2_METADATA_DISABLED": "true", "S3_CONFIG": json.dumps(config),
            **(env or {})}
    driver = os.environ.get("PANTERA_TEST_S3_DRIVER") or sanitized("tests/test_s3")
    return subprocess.Popen([driver, *map(str, command)], env=full, stdout=subprocess.PIPE, **more)


def drive(config, *command, env=None):
    out, _ = spawn(config, *command, env=env).communicate(timeout=400)
    lines = [Line(x) for x in out.decode(errors="replace").splitlines()]
    return lines if len(lines) != 1 else lines[0]


def key():
    name = os.urandom(16).hex()
    return f"blobs/{name[:2]}/{name}"
