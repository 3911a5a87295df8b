# SPDX-License-Identifier: Apache-2.0
"""A node that the tests of one file share, and for each test a mock upstream and repositories of its own."""

import io
import itertools
import json
import tarfile

import pytest

from pantera import Node
from upstream import Upstream

NUMBERS = itertools.count()


def tarred(files, packing="gz", mtime=0):
    """`files`: name → text; a name with " -> " in it is a link."""
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode=f"w:{packing}") as archive:
        for name, text in files.items():
            member = tarfile.TarInfo(name.split(" -> ")[0])
            member.size, member.mtime = len(text.encode()), mtime
            if " -> " in name:
                member.type, member.linkname, member.size = tarfile.SYMTYPE, name.split(" -> ")[1], 0
            archive.addfile(member, io.BytesIO(text.encode()))
    return b.getvalue()


class Bench:
    def __init__(self, node, admin):
        self.node, self.admin, self.up, self.blocks = node, admin, Upstream(), []

    def repository(self, kind, **keys):
        name = f"r{next(NUMBERS)}"
        if not kind.endswith("-group"):
            keys["storage"] = "default"
        self.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **keys}})
        return name

    def proxy(self, kind, suffix="", **keys):
        """Of the mock upstream, which it asks again for every index."""
        remotes = [{"url": self.up.url + suffix}]
        return self.repository(f"{kind}-proxy", remotes=remotes, cache={"metadata": {"ttl": "0s"}}, **keys)

    def group(self, kind, **keys):
        """The names of a group and of its hosted member."""
        hosted = self.repository(kind)
        return self.repository(f"{kind}-group", members=[self.proxy(kind), hosted], **keys), hosted

    def offer(self, path, value):
        self.up.files[path] = json.dumps(value).encode()

    def asked(self, word):
        return [path for _, path, _ in self.up.log if word in path.lower()]

    def block(self, **subject):
        self.blocks.append(self.admin.must("POST", "/blocks", {"reason": "steals tokens", **subject})["id"])

    def follow(self, url):
        """Gets a URL that an index names. It must be one of this node."""
        origin = f"http://127.0.0.1:{self.node.port}"
        assert url.startswith(origin + "/"), url
        return self.admin.repo("GET", url[len(origin) :])

    def close(self):
        for block in self.blocks:
            self.admin.must("DELETE", f"/blocks/{block}")
        self.up.close()


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node, node.admin()
    node.stop()


@pytest.fixture(name="bench")
def bench_fixture(shared_node):
    bench = Bench(*shared_node)
    yield bench
    bench.close()
