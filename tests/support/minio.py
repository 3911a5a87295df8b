# SPDX-License-Identifier: Apache-2.0
"""A real MinIO on loopback, with one bucket. It comes from conda-forge, so only long tests can use it."""
import os
import pathlib
import subprocess

from pantera import free_port, wait_until
from tools import script

USER, SECRET = "pantera", "secret-of-the-tests"


class Minio:
    def __init__(self, folder):
        self.programs = script("conda-install", "minio", "minio-server=2025.01.20", "minio-client=2025.08.13")
        self.folder = pathlib.Path(folder)
        (self.folder / "data").mkdir(parents=True)
        self.address = f"127.0.0.1:{free_port()}"
        self.env = {"HOME": str(self.folder), "PATH": os.environ["PATH"],
                    "MINIO_ROOT_USER": USER, "MINIO_ROOT_PASSWORD": SECRET,
                    "MINIO_UPDATE": "off", "MINIO_BROWSER": "off", "MINIO_CALLHOME_ENABLE": "off",
                    "MINIO_SCANNER_SPEED": "fastest",  # The scanner measures the usage for quotas.
                    "MC_HOST_test": f"http://{USER}:{SECRET}@{self.address}"}
        with open(self.folder / "log", "wb") as log:
            self.process = subprocess.Popen(
                [f"{self.programs}/minio", "server", "--quiet", "--address", self.address, "data"],
                cwd=self.folder, env=self.env, stdout=log, stderr=log)

    def make_bucket(self, quota):
        wait_until("MinIO", lambda: self.mc("mb", "test/bucket", check=False).returncode == 0, 60, 0.5)
        self.mc("quota", "set", "test/bucket", "--size", quota)

    def mc(self, *words, check=True):
        return subprocess.run([f"{self.programs}/mc", *words], env=self.env, check=check, capture_output=True)

    def storage(self):
        return {"type": "s3", "bucket": "bucket", "region": "us-east-1", "path-style": True,
                "endpoint": f"http://{self.address}",
                "credentials": {"type": "basic", "accessKeyId": USER, "secretAccessKey": SECRET}}

    def close(self):
        self.process.kill()
        self.process.wait()
