# SPDX-License-Identifier: Apache-2.0
"""Nodes that use one folder as their bucket, one after the other or at the same time."""
import os

from backup_site import QUICK_GC, BackupSite
from shipping import shipping_status, wait_shipped


class SharedFolder:
    """A folder and a key file, which outlive the nodes that use them."""

    def __init__(self, make_node, folder):
        self.make_node, self.folder, self.path = make_node, folder, folder / "bucket"
        self.storage = {"type": "fs", "path": str(self.path), "shared": True}
        (folder / "key").write_text(f"0123abcd {os.urandom(32).hex()}\n")
        self.config = {**QUICK_GC, "storage": self.storage, "backup": {"period": "1h"},
                       "secrets": {"key_file": str(folder / "key")}}

    def site(self, **config):
        return BackupSite(self.make_node(config=self.config | config), self.folder / "backups")

    def shipping_site(self, **config):
        site = self.site(**config)
        wait_shipped(site.admin)
        return site

    def pieces(self):
        return sorted(self.path.glob("backups/log/*/*"))

    def lines(self):
        return sorted(self.path.glob("backups/log/*.line"))

    def bases(self):
        return sorted(self.path.glob("backups/*-base-*.json"))

    def write(self, site, name):
        """Returns the piece with the new file."""
        site.admin.put(f"/files/{name}", name.encode())
        wait_shipped(site.admin)
        return self.pieces()[-1]


def restore(site, *words, storage="default", code=0):
    cli = site.cli()
    said = cli("backup", "restore", storage, *words, code=code)
    site.sign_in()
    return said + cli.err


def present(site, *names):
    return [name for name in names if site.admin.repo("GET", f"/files/{name}").body == name.encode()]


def claims(site):
    return {claim["state"] for claim in shipping_status(site.admin)["claims"]}
