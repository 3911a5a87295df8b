# SPDX-License-Identifier: Apache-2.0
"""A real Samba domain controller that serves only LDAP. It needs root. Its ports are fixed, so each one gets
its own loopback address."""

import os
import signal
import socket
import subprocess
from pathlib import Path

from pantera import ROOT, free_port, wait_until
from slapd import PASSWORD, certificate

DOMAIN = "DC=corp,DC=test"


class Samba:
    def __init__(self, folder):
        subprocess.run([f"{ROOT}/scripts/deps", "samba"], check=True)
        self.folder = Path(folder)
        self.address = "127.1.{}.{}".format(*divmod(free_port(), 256))
        self.ca_file = certificate(folder, "server", self.address)
        self.conf = self.folder / "etc/smb.conf"
        self.provision()
        with (self.folder / "log").open("wb") as log:
            # In interactive mode, samba ends when its input closes, and so with the test's process.
            self.process = subprocess.Popen(
                ["/usr/sbin/samba", "--interactive", "--model=single", "-s", self.conf],
                stdin=subprocess.PIPE, stdout=log, stderr=log, start_new_session=True)
        wait_until("samba listens", self.listens, pause=0.2)

    def provision(self):
        options = {
            "interfaces": f"{self.address}/8", "bind interfaces only": "yes", "server services": "ldap",
            "tls certfile": self.ca_file, "tls cafile": self.ca_file,
            "tls keyfile": self.folder / "server.key", "log file": self.folder / "log",
            "pid directory": self.folder, "ncalrpc dir": self.folder / "rpc",
            "winbindd socket directory": self.folder / "winbind",
            # Containers cannot set the extended attributes of the folder sysvol.
            "vfs objects": "dfs_samba4 acl_xattr xattr_tdb", "xattr_tdb:file": self.folder / "xattr.tdb",
        }
        self.conf.parent.mkdir()
        self.conf.touch()
        self.tool("domain", "provision", f"--targetdir={self.folder}", "--realm=CORP.TEST", "--domain=CORP",
                  "--server-role=dc", "--dns-backend=NONE", "--host-name=dc", f"--host-ip={self.address}",
                  f"--adminpass={PASSWORD}", *(f"--option={key}={value}" for key, value in options.items()))
        self.tool("domain", "passwordsettings", "set", "--account-lockout-threshold=2")
        self.tool("user", "add", "service", PASSWORD)

    def listens(self):
        assert self.process.poll() is None, (self.folder / "log").read_text()
        with socket.socket() as probe:
            return probe.connect_ex((self.address, 636)) == 0

    def tool(self, *words):
        command = ["samba-tool", *words, "-s", self.conf]
        done = subprocess.run(command, text=True, capture_output=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr

    def stop(self):
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()

    def config(self, **more):
        """Settings of the provider, like the guide's. An underscore in a key stands for a hyphen."""
        return {
            "schema": "active-directory", "url": f"ldaps://{self.address}", "ca-file": self.ca_file,
            "bind-dn": "service@corp.test", "bind-password": PASSWORD, "user-base": DOMAIN,
            "timeout-seconds": 30,
        } | {key.replace("_", "-"): value for key, value in more.items()}
