# SPDX-License-Identifier: Apache-2.0
"""A new user's machine for the tests of set-up: an empty home, a project folder, and a shell that knows
nothing else. Clients that are configured in /etc get an /etc of their own, in a mount namespace."""

import base64
import os
import re
import subprocess
from pathlib import Path

from pantera import binary, inherited

OWN_IN_ETC = ("apt", "dnf", "yum.repos.d", "zypp")


class Workstation:
    def __init__(self, folder, variables=None, own_etc=False):
        self.home, self.own_etc = Path(folder), own_etc
        self.project = self.home / "project"
        self.project.mkdir(parents=True)
        (self.home / "bin").mkdir()
        (self.home / "bin/pantera").symlink_to(os.path.abspath(binary()))
        self.env = {
            "HOME": str(self.home),
            "PATH": f"{self.home}/bin:{os.environ['PATH']}",
            "LANG": "C.UTF-8",
            "VIRTUALENV_NO_PERIODIC_UPDATE": "1",  # The update would write to the home in the background.
        }
        self.env |= {"TMPDIR": str(self.home), **inherited(), **(variables or {})}
        if own_etc:
            self.etc_make()

    def etc_make(self):
        for name in ("real-etc", "etc/apt/keyrings", "etc/apt/preferences.d", "etc/apt/apt.conf.d"):
            (self.home / name).mkdir(parents=True)
        for entry in Path("/etc").iterdir():
            if entry.name not in OWN_IN_ETC:
                target = entry.readlink() if entry.is_symlink() else self.home / "real-etc" / entry.name
                (self.home / "etc" / entry.name).symlink_to(target)

    def path(self, name):
        if name.startswith("/etc/"):
            assert self.own_etc, name
            return self.home / name[1:]
        return self.home / name[2:] if name.startswith("~/") else self.project / name

    def write(self, name, data, mode="wb"):
        path = self.path(name)
        path.parent.mkdir(parents=True, exist_ok=True)
        with path.open(mode) as file:
            file.write(data if isinstance(data, bytes) else data.encode())
        return path

    def program(self, name, script):
        self.write(f"~/bin/{name}", f"#!/bin/bash\n{script}\n").chmod(0o755)

    def run(self, command, status=0):
        """What the command printed."""
        words = ["bash", "-ec", command]
        if self.own_etc:
            mounts = 'mount --rbind /etc ~/real-etc; mount --bind ~/etc /etc; exec "$@"'
            words = ["unshare", "--map-root-user", "--mount", "bash", "-ec", mounts, "-", *words]
        done = subprocess.run(
            words,
            cwd=self.project,
            env=self.env,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=False,
            timeout=300,
        )
        said = done.stdout + done.stderr
        assert done.returncode == status, f"{command}\n{said[-3000:]}"
        return said

    def paste(self, steps, token="", words=None):
        """Does what the steps say, as a person would. `words` replace those in capitals."""
        basic = base64.b64encode(f"__token__:{token}".encode()).decode()
        for step in steps:
            text = re.sub(r"\b[A-Z]{4,}\b", lambda m: (words or {}).get(m[0], m[0]), step["text"])
            text = text.replace("{token}", token).replace("{basic}", basic)
            if step["type"] == "command":
                self.run(text)
            elif step["type"] != "note":
                self.write(step["path"], text, "ab")
