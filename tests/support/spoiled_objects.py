# SPDX-License-Identifier: Apache-2.0
"""Changes the objects of the default storage, and their cached copies, behind the nodes' backs."""
import hashlib
import os
import pathlib

from pantera import wait_until
from replicas import select


def flip(data, position):
    return data[:position] + bytes([data[position] ^ 1]) + data[position + 1:]


def overwrite(path, data):
    """Keeps the file's modification time, as a careless copy does."""
    before = path.stat()
    with open(path, "r+b") as file:
        file.write(data)
        file.truncate()
    os.utime(path, ns=(before.st_atime_ns, before.st_mtime_ns))


class Spoiler:
    """`bucket` is the nodes' SlowBucket, or None if they use a folder."""

    def __init__(self, nodes, bucket=None):
        self.nodes, self.bucket = nodes, bucket

    def key(self, content):
        query = "SELECT key FROM blob WHERE store = 'default' AND sha256 = ?"
        digest = hashlib.sha256(content).digest()
        return wait_until("the object", lambda: select(self.nodes[0], query, digest))[0][0]

    def file(self, content):
        node = self.nodes[0]
        folder = node.config.get("storage", {}).get("path", f"{node.data}/blobs")
        return pathlib.Path(folder, self.key(content))

    def replace(self, content, data):
        if self.bucket:
            self.bucket.objects[self.key(content)] = data
        else:
            overwrite(self.file(content), data)

    def remove(self, content):
        if self.bucket:
            del self.bucket.objects[self.key(content)]
        else:
            self.file(content).unlink()

    def replace_copies(self, content, data):
        pattern = self.key(content).replace("/", "_") + ".*"
        for node in self.nodes:
            cache = pathlib.Path(node.data, "cache")
            overwrite(wait_until("the copy", lambda cache=cache: next(cache.glob(pattern), None)), data)
