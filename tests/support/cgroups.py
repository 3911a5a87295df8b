# SPDX-License-Identifier: Apache-2.0
"""Runs a node under a real memory limit. Needs root, and the memory controller of cgroup v1 or v2."""

import os
import re
import shlex
import uuid
from pathlib import Path

from pantera import binary, wait_until

ROOT = Path("/sys/fs/cgroup")


class MemoryGroup:
    """In version 1 it is a child of the caller's group. Version 2 allows no children beside processes."""

    def __init__(self, mebibytes):
        own = re.search(r"^\d+:memory:/(.*)$", Path("/proc/self/cgroup").read_text("ascii"), re.M)
        self.folder = (ROOT / "memory" / own[1] if own else ROOT) / f"pantera-test-{uuid.uuid4().hex}"
        self.folder.mkdir()
        self.events = self.folder / ("memory.oom_control" if own else "memory.events")
        (self.folder / ("memory.limit_in_bytes" if own else "memory.max")).write_text(str(mebibytes << 20))
        (self.folder / ("memory.swappiness" if own else "memory.swap.max")).write_text("0")

    def start(self, node):
        """The node finds its limit by itself, so it must begin in the group."""
        script = Path(node.dir, "in-cgroup")
        processes = shlex.quote(str(self.folder / "cgroup.procs"))
        script.write_text(f'#!/bin/sh\necho $$ > {processes} && exec {shlex.quote(binary())} "$@"\n')
        script.chmod(0o755)
        node.program = str(script)
        return node.start()

    def kills(self):
        return int(re.search(r"^oom_kill (\d+)$", self.events.read_text("ascii"), re.M)[1])

    def unreclaimable_mib(self):
        """The private memory of all processes, and files in memory."""
        lines = (self.folder / "memory.stat").read_text("ascii")
        return sum(map(int, re.findall(r"^(?:rss|anon|shmem) (\d+)$", lines, re.M))) >> 20

    def remove(self):
        wait_until("the group is empty", lambda: not (self.folder / "cgroup.procs").read_text("ascii"))
        os.rmdir(self.folder)
