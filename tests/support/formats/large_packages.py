# SPDX-License-Identifier: Apache-2.0
"""A package with a large file in each format, and an upstream that pauses within that file."""
import hashlib
import random

from large_files import MIB, LargeFile
from relays import Relay

CONTENT = random.Random(1).randbytes(MIB + MIB // 4).hex()


class LargeRelay(Relay):
    """A LargeFile answers for the package's file."""

    def __init__(self, place, data):
        super().__init__(place)
        self.file = LargeFile(data, MIB // 2)

    def relay(self, request):
        if self.ask(request).body == self.file.data:
            self.file(request)
        else:
            super().relay(request)


class Heading:
    """This client asks with HEAD first, and does not get a large file."""

    def __init__(self, client):
        self.client, self.path = client, None

    def repo(self, method, path, body=None, headers=None):
        self.path, head = path, self.client.repo("HEAD", path, None, headers)
        is_large = int(head.headers.get("Content-Length", 0)) >= MIB
        return head if is_large else self.client.repo(method, path, body, headers)


def content_of(kind):
    """A smaller blob could be a manifest, which a proxy must read before it answers."""
    return CONTENT * 2 if kind.name == "docker" else CONTENT


def download_large(kind, client, repo, package):
    if kind.name != "docker":
        return kind.download(client, repo, package, "1.0.0")
    digest = hashlib.sha256(content_of(kind).encode()).hexdigest()
    return client.repo("GET", f"/v2/{repo}/{package}/blobs/sha256:{digest}")
