# SPDX-License-Identifier: Apache-2.0
"""A node with a hosted repository, a proxy of it and a group of both, which can grow in one direction."""

import itertools
import time
from concurrent.futures import ThreadPoolExecutor

from command_line import admin_cli
from growth import PAKX_PUBLISHES, cpu_seconds
from places import Place

PUBLISHERS = 8
IDLE_SECONDS, IDLE_SHARE = 0.1, 0.1  # A node is idle if it has used at most this share of a core.


class Registry:
    """All tasks are about `package`, or about the whole repository `hosted`."""

    def __init__(self, node, kind):
        self.node, self.kind, self.package = node, kind, kind.packages[0]
        place = Place([node], node.dir)
        self.admin, self.cli = self.node.admin(timeout=600), admin_cli(self.node)
        self.admin.folder = node.dir
        self.hosted = place.repository(kind)
        self.proxy = place.proxy(kind, self.hosted)
        self.group = place.group(kind, self.hosted, self.proxy)
        self.counts = {"packages": 0, "versions": 0, "repositories": 0}
        self.size, self.numbers, self.publishes = 0, itertools.count(1), itertools.count()
        self.publishers = {}
        self.admin.must(
            "POST", "/blocks", kind.blocked(self.package, "9.0.0") | {"reason": "a policy costs time"}
        )
        self.publish(self.hosted, self.package, "1.0.0")
        # `affected` lists what was published after a download, so both sizes must come after one.
        assert kind.download(self.admin, self.hosted, self.package, "1.0.0").status == 200

    def new_account(self, name, role):
        path = f"/service-accounts/{name}"
        self.admin.must("PUT", path, {"roles": [role]})
        return self.node.client(token=self.admin.must("POST", f"{path}/tokens", {"label": "bench"})["token"])

    def publisher(self):
        """pakx limits the requests of an account."""
        if self.kind.name != "pakx":
            return self.admin
        number = next(self.publishes) // PAKX_PUBLISHES
        if number not in self.publishers:
            self.publishers[number] = self.new_account(f"publisher-{number}", "admin")
        return self.publishers[number]

    def publish(self, repo, package, version):
        response = self.kind.publish(self.publisher(), repo, package, version, f"{package} {version}")
        assert response.status < 300, response

    def publish_next(self):
        version = f"1.{next(self.numbers)}.0"
        self.publish(self.hosted, self.package, version)
        return version

    def new_repository(self, name):
        self.admin.must(
            "PUT", f"/repositories/{name}", {"repo": {"type": self.kind.name, "storage": "default"}}
        )
        return name

    def other_package(self, number):
        return self.package.replace("lib", f"lib{number}")

    def add_package(self, number):
        for version in "1.0.0", "1.1.0":
            self.publish(self.hosted, self.other_package(number), version)

    def add_version(self, number):
        self.publish(self.hosted, self.package, f"1.0.{number + 1}")

    def add_repository(self, number):
        self.publish(self.new_repository(f"team-{number}"), self.package, "1.0.0")

    def grow(self, axis, size):
        add = {
            "packages": self.add_package,
            "versions": self.add_version,
            "repositories": self.add_repository,
        }[axis]
        with ThreadPoolExecutor(PUBLISHERS) as pool:
            list(pool.map(add, range(self.counts[axis], size)))
        self.counts[axis] = self.size = size

    def wait_until_idle(self):
        """So that a task does not pay for the indexing that the one before has left."""
        before = 0
        while (used := cpu_seconds(self.node.process.pid)) - before > IDLE_SHARE * IDLE_SECONDS:
            before = used
            time.sleep(IDLE_SECONDS)
