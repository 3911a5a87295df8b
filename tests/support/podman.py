# SPDX-License-Identifier: Apache-2.0
"""Runs podman and buildah with their storage below a test's folder."""
import os
import random
import subprocess

TLS = "--tls-verify=false"


class Machine:
    """Where podman and buildah are used, with one storage for both, as on a real one."""

    def __init__(self, home):
        self.home = str(home)
        os.makedirs(self.home + "/context")
        storage = f'[storage]\ndriver = "vfs"\ngraphroot = "{self.home}/root"\nrunroot = "{self.home}/run"\n'
        for name, text in (("registries.conf", ""), ("auth.json", "{}"), ("storage.conf", storage)):
            with open(f"{self.home}/{name}", "w", encoding="ascii") as f:
                f.write(text)
        self.env = {**os.environ, "HOME": self.home, "REGISTRY_AUTH_FILE": self.home + "/auth.json",
                    "XDG_RUNTIME_DIR": self.home, "TMPDIR": self.home, "BUILDAH_ISOLATION": "chroot",
                    "CONTAINERS_REGISTRIES_CONF": self.home + "/registries.conf",
                    "CONTAINERS_STORAGE_CONF": self.home + "/storage.conf"}

    def run(self, program, *args, fails=None):
        own = ["--cgroup-manager", "cgroupfs", "--events-backend", "none", "--tmpdir", self.home + "/tmp"]
        p = subprocess.run([program, *(own if program == "podman" else []), *args], cwd=self.home, text=True,
                           capture_output=True, timeout=120, check=False, env=self.env)
        if fails:
            assert p.returncode and fails in p.stderr, (args, p.stdout, p.stderr)
        else:
            assert p.returncode == 0, (args, p.stdout, p.stderr)
        return p.stdout.strip()

    def podman(self, *args, fails=None):
        return self.run("podman", *args, fails=fails)

    def buildah(self, *args, fails=None):
        return self.run("buildah", *args, fails=fails)

    def build(self, program, name, *files):
        """FROM scratch, with files of their own; `files`: seeds."""
        for seed in files:
            with open(f"{self.home}/context/{seed}", "wb") as f:
                f.write(random.Random(seed).randbytes(300_000))
        with open(self.home + "/context/Containerfile", "w", encoding="ascii") as f:
            f.write("FROM scratch\n" + "".join(f"COPY {seed} /{seed}\n" for seed in files))
        return self.run(program, "build", "-q", "--layers", "-t", name, self.home + "/context")[:12]
