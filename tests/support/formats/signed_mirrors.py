# SPDX-License-Identifier: Apache-2.0
"""Keys of real gpg, and a deb suite for them to sign."""

import shutil
import subprocess
import tempfile

import pytest

from deb_kit import put_suite


class Gpg:
    """Has the keys "rsa", "ed25519", whose subkey signs, and "stranger"."""

    def __init__(self):
        self.home = tempfile.mkdtemp()  # The path of the agent's socket must be short.
        self.run("--quick-gen-key", "rsa", "rsa2048", "sign")
        self.run("--quick-gen-key", "stranger", "ed25519", "sign")
        self.run("--quick-gen-key", "ed25519", "ed25519", "cert")
        listed = self.run("--with-colons", "--fingerprint", "=ed25519").decode()
        self.run("--quick-add-key", listed.split("fpr:::::::::")[1][:40], "ed25519", "sign")

    def run(self, *words, data=b""):
        command = ["gpg", "--homedir", self.home, "--batch", "--passphrase", "", *words]
        return subprocess.run(command, input=data, capture_output=True, check=True).stdout

    def key(self, *names):
        return "".join(self.run("--export", "--armor", f"={name}").decode() for name in names)

    def sign(self, data, how, *names):
        return self.run(*how.split(), *(word for name in names for word in ("-u", f"={name}")), data=data)

    def close(self):
        subprocess.run(["gpgconf", "--homedir", self.home, "--kill", "all"], check=True)
        shutil.rmtree(self.home, ignore_errors=True)


@pytest.fixture(scope="module")
def gpg():
    keys = Gpg()
    yield keys
    keys.close()


def release_of(bench):
    put_suite(bench.up, {"1.0": 100})
    return bench.up.files.pop("dists/x/InRelease")


def in_release(bench, group):
    return bench.admin.repo("GET", f"/{group}/dists/x/InRelease")
