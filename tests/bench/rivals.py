# SPDX-License-Identifier: Apache-2.0
"""The rivals that are newer than Debian's. Go builds each at its first use, which takes minutes."""
import os
import subprocess

from tools import TOOLS, locked

ETCD, DISTRIBUTION = "v3.7.3", "v3.1.4"


def go_program(name, program, *commands):
    folder = os.path.join(TOOLS, name)
    path = os.path.join(folder, "bin", program)
    with locked(folder):
        if not os.path.exists(path):
            with open(os.path.join(folder, "go.mod"), "w", encoding="ascii") as f:
                f.write("module rival\n")
            for command in commands:
                subprocess.run(["go", *command], cwd=folder, check=True,
                               env={**os.environ, "GOBIN": os.path.dirname(path), "CGO_ENABLED": "0"})
    return path


def etcd_program(program):
    """`program`: "server", or "benchmark" for etcd's own load generator."""
    root, server = "go.etcd.io/etcd/v3", "go.etcd.io/etcd/server/v3"
    return go_program(f"etcd-{ETCD}", program, ["get", f"{root}@{ETCD}", f"{server}@{ETCD}"],
                      ["build", "-mod=mod", "-o", "bin/", server, f"{root}/tools/benchmark"])


def distribution_program():
    return go_program(f"distribution-{DISTRIBUTION}", "registry",
                      ["install", f"github.com/distribution/distribution/v3/cmd/registry@{DISTRIBUTION}"])
