# SPDX-License-Identifier: Apache-2.0
"""One node for a whole file of tests, each of which gets repositories and an upstream of its own."""
import uuid

from pantera import Node
from upstream import Upstream

WEEK = {"duration": "P7D"}


class Place:
    """Repositories of one format: `hosted`, `proxy` with the upstream `up`, and their `group`."""

    def __init__(self, admin, kind):
        self.admin, self.kind, self.up = admin, kind, Upstream()
        self.name = "r" + uuid.uuid4().hex[:10]
        self.hosted, self.proxy, self.group = (f"{self.name}-{role}" for role in ("hosted", "proxy", "group"))
        self.blocks = []
        self.configure(self.hosted, "", storage="default")
        self.configure_proxy()
        self.configure_group()

    def configure(self, name, suffix, **keys):
        self.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": self.kind + suffix, **keys}})

    def configure_proxy(self, name=None, **keys):
        cache = {"metadata": {"ttl": "0s"}, "negative": {"enabled": False}}
        keys = {"storage": "default", "remotes": [{"url": self.up.url}], "cache": cache, **keys}
        self.configure(name or self.proxy, "-proxy", **keys)

    def configure_group(self, **keys):
        self.configure(self.group, "-group", **{"members": [self.hosted, self.proxy], **keys})

    def get(self, repo, path, status=200):
        answer = self.admin.repo("GET", f"/{repo}/{path}")
        assert answer.status == status, answer
        return answer

    def block(self, package, versions):
        keys = {"format": self.kind, "package": package, "versions": versions, "reason": "a known fault"}
        self.blocks.append(self.admin.must("POST", "/blocks", keys)["id"])

    def unblock(self):
        """Blocks apply to the whole node, so they must not outlive their test."""
        while self.blocks:
            self.admin.must("DELETE", f"/blocks/{self.blocks.pop()}")

    def close(self):
        self.unblock()
        self.up.close()


def shared_admin(tmp_path_factory):
    """The body of a fixture with the scope of a module."""
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node.admin()
    node.stop()


def new_place(admin, kind):
    """The body of a fixture for one test."""
    place = Place(admin, kind)
    yield place
    place.close()
