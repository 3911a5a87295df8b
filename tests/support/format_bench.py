# SPDX-License-Identifier: Apache-2.0
"""The class behind the fixture `bench`: one test's repositories, blocks and mock upstream."""

import functools
import io
import itertools
import json
import tarfile

from command_line import admin_cli
from fake_clock import skip_days
from upstream import Upstream

NUMBERS = itertools.count()
WEEK = {"duration": "P7D"}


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


class Repositories:
    """Repositories of one format: `hosted`, `proxy` with the upstream `up`, and their `group`."""

    def __init__(self, bench, kind):
        self.bench, self.admin, self.up, self.kind = bench, bench.admin, bench.up, kind
        self.name = f"r{next(NUMBERS)}"
        self.hosted, self.proxy, self.group = (f"{self.name}-{role}" for role in ("hosted", "proxy", "group"))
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
        self.bench.block(format=self.kind, package=package, versions=versions, reason="a known fault")


class Bench:
    def __init__(self, node, admin):
        self.node, self.admin, self.up, self.blocks = node, admin, Upstream(), []
        self.host = f"127.0.0.1:{node.port}"

    @functools.cached_property
    def cli(self):
        return admin_cli(self.node)

    def sign_in(self):
        """Replaces the administrator's sessions, which a restore or a moved clock ends."""
        self.admin = self.node.admin()
        vars(self).pop("cli", None)

    def skip_days(self, clock, days):
        skip_days(self.node, clock, days)
        self.sign_in()

    def repository(self, kind, name=None, **keys):
        name = name or f"r{next(NUMBERS)}"
        if not kind.endswith("-group"):
            keys["storage"] = "default"
        self.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **keys}})
        return name

    def configure(self, repo, **keys):
        self.admin.must("PATCH", f"/repositories/{repo}", {"repo": keys})

    def proxy(self, kind, suffix="", **keys):
        """Of the mock upstream, which it asks again for every index."""
        remotes = [{"url": self.up.url + suffix}]
        return self.repository(f"{kind}-proxy", remotes=remotes, cache={"metadata": {"ttl": "0s"}}, **keys)

    def group(self, kind, **keys):
        """The names of a group and of its hosted member."""
        hosted = self.repository(kind)
        return self.repository(f"{kind}-group", members=[self.proxy(kind), hosted], **keys), hosted

    def repositories(self, kind):
        return Repositories(self, kind)

    def offer(self, path, value):
        self.up.files[path] = json.dumps(value).encode()

    def asked(self, word):
        return [path for _, path, _ in self.up.log if word in path.lower()]

    def block(self, **subject):
        self.blocks.append(self.admin.must("POST", "/blocks", {"reason": "steals tokens", **subject})["id"])

    def follow(self, url):
        """Gets a URL that an index names. It must be one of this node."""
        origin = f"http://{self.host}"
        assert url.startswith(origin + "/"), url
        return self.admin.repo("GET", url[len(origin) :])

    def unblock(self):
        while self.blocks:
            self.admin.must("DELETE", f"/blocks/{self.blocks.pop()}")

    def close(self):
        """Blocks apply to the whole node, so they must not outlive their test."""
        self.unblock()
        self.up.close()
