# SPDX-License-Identifier: Apache-2.0
"""Every kind of store behind one interface: the definition of a storage, and a look at its objects that does
not go through Pantera."""

import contextlib
import dataclasses
import pathlib
import subprocess

from azurite import Azurite, OpaqueMarkers
from cloud_mocks import GoogleBucket, TokenServices
from s3 import S3


@dataclasses.dataclass
class Store:
    server: object  # has storage(prefix, endpoint), keys(prefix), delete(key) and replace(key, data)
    port: int | None  # None: it is a folder
    settings: dict = dataclasses.field(default_factory=dict)
    env: dict = dataclasses.field(default_factory=dict)
    has_links: bool = False

    def storage(self, prefix, port=None):
        """`port` is that of a relay in front of the store."""
        return self.server.storage(prefix, f"http://127.0.0.1:{port or self.port}") | self.settings

    def keys(self, prefix):
        return self.server.keys(prefix)


class Folder:
    def __init__(self, path):
        self.path = pathlib.Path(path)

    def storage(self, prefix, _endpoint):
        return {"type": "fs", "path": str(self.path / prefix), "shared": True}

    def keys(self, prefix):
        return sorted(str(p.relative_to(self.path)) for p in (self.path / prefix).rglob("*") if p.is_file())

    def delete(self, key):
        (self.path / key).unlink()

    def replace(self, key, data):
        self.delete(key)
        (self.path / key).write_bytes(data)


class Bucket(S3):
    def send(self, method, key, data=b""):
        user = f"{self.values['S3_ACCESS_KEY']}:{self.values['S3_SECRET_KEY']}"
        command = ["curl", "-sSf", "--aws-sigv4", "aws:amz:us-east-1:s3", "--user", user, "-X", method]
        command += ["-H", "x-amz-content-sha256: UNSIGNED-PAYLOAD", f"{self.endpoint}/{self.bucket}/{key}"]
        command += ["-H", "Content-Type: application/octet-stream", "--data-binary", "@-"] if data else []
        subprocess.run(command, input=data, check=True)

    def delete(self, key):
        self.send("DELETE", key)

    def replace(self, key, data):
        self.send("PUT", key, data)


@contextlib.contextmanager
def running_store(kind, folder):
    """`kind` is fs, azure, azure-identity, gcs, or CLIENT-SERVER, such as libs3-moto or builtin-strict."""
    with contextlib.ExitStack() as stack:

        def started(server):
            stack.callback(server.stop if hasattr(server, "stop") else server.close)
            return server

        if kind == "fs":
            yield Store(Folder(folder), None)
        elif kind == "azure":
            azurite = started(Azurite(folder))
            yield Store(azurite, azurite.port, has_links=True)
        elif kind == "azure-identity":
            azurite, tokens = started(Azurite(folder, tls=True)), started(TokenServices(folder))
            identity = {"credentials": {"type": "workload-identity"}}
            yield Store(azurite, started(OpaqueMarkers(azurite)).server_port, identity, tokens.env, True)
        elif kind == "gcs":
            tokens = started(TokenServices(folder))
            bucket = started(GoogleBucket(tokens))
            yield Store(bucket, bucket.port, env=tokens.env)
        else:
            client, server = kind.split("-")
            bucket = started(Bucket(folder, server))
            yield Store(bucket, bucket.port, {"client": client}, has_links=server == "strict")
