# SPDX-License-Identifier: Apache-2.0
"""A node with packages and a storage for backups, whose objects a test can spoil."""
import pathlib
import re
import subprocess

from backups import put_storage, wait_job
from command_line import admin_cli
from pantera import binary, figure_of, wait_until

QUICK_GC = {"gc": {"grace": "100ms", "interval": "100ms"}}


def objects(folder, content=None):
    """The objects below a folder, or those with this content."""
    found = [p for p in pathlib.Path(folder).rglob("*") if re.fullmatch("[0-9a-f]{32}", p.name)]
    return sorted(p for p in found if content is None or p.read_bytes() == content)


def spoil(path):
    """Changes the last byte, but not the size."""
    data = bytearray(path.read_bytes())
    data[-1] ^= 1
    path.chmod(0o600)
    path.write_bytes(data)


class BackupSite:
    """A running node, its administrator, and the storage `backups`."""

    def __init__(self, node, backups):
        self.node, self.backups = node, backups
        self.sign_in()
        put_storage(self.admin, "backups", {"type": "fs", "path": str(backups)})

    def sign_in(self):
        self.admin = self.node.admin()
        self.admin.folder = self.node.dir  # where drivers build packages

    def cli(self):
        return admin_cli(self.node)

    def put_repository(self, name, kind, **keys):
        repo = {"type": kind, "storage": "default", **keys}
        self.admin.must("PUT", f"/repositories/{name}", {"repo": repo})

    def job(self, path, **order):
        number = self.admin.must("POST", path, order, status=(202,))["id"]
        return wait_job([self.node], number, self.admin.authorization)

    def back_up(self, state="done", **order):
        row = self.job("/backups", storage="backups", **order)
        assert row["state"] == state, row
        return row["progress"]["backup"]

    def verify(self, **order):
        return self.job("/backups/verify", storage="backups", **order)

    def listed(self):
        """Name → whether the backup is complete, oldest first."""
        items = self.admin.must("GET", "/backups?storage=backups")["items"]
        return {item["name"]: item["complete"] for item in reversed(items)}

    def key(self):
        command = [binary(), "-f", f"{self.node.dir}/pantera.yml", "--print-cluster-key"]
        return subprocess.run(command, check=True, capture_output=True, text=True, env={}).stdout

    def collect_garbage(self):
        wait_until("no garbage", lambda: figure_of(self.admin, "pantera_store_garbage_objects") == 0)

    def restore(self, first, *words, code=0):
        """Restores a backup of `first` with the command line. Returns its messages, and sets `report`."""
        key_file = pathlib.Path(self.node.dir, "saved.key")
        key_file.write_text(first.key(), encoding="ascii")
        cli = self.cli()
        self.report = cli("backup", "restore", "backups", *words, "--key-file", str(key_file), code=code)
        self.sign_in()
        return cli.err

    def metric(self, name, kind):
        return figure_of(self.admin, f'pantera_job_{name}{{kind="{kind}"}}')
