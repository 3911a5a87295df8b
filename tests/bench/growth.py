# SPDX-License-Identifier: Apache-2.0
"""Whether a publish costs more as a package gets older, in every format.

Each size is measured from three quarters to five quarters of that many versions, which includes several
rewrites of the package's list."""
import dataclasses
import statistics
import time

from drivers import FORMATS
from load import DIR, option, say
from pantera import Node, process_file

YOUNG, OLD = 200, int(option("versions", 2000))
FIRST_READS = 15
PAKX_PUBLISHES = 100  # the protocol allows each account 120 requests a minute


@dataclasses.dataclass
class Usage:
    seconds: float
    cpu_seconds: float
    written_bytes: int


def cpu_seconds(pid):
    """Of all threads, and far more precise than the ticks in /proc."""
    return time.clock_gettime(~pid << 3 | 2)


def usage_of(node):
    pid = node.process.pid
    counters = dict(line.split(": ") for line in process_file(pid, "io").splitlines())
    return Usage(time.monotonic(), cpu_seconds(pid) + node.sandbox_seconds(), int(counters["write_bytes"]))


class Package:
    def __init__(self, node, kind):
        self.node, self.kind, self.admin, self.count = node, kind, node.admin(timeout=300), 0
        self.admin.folder = node.dir
        self.admin.must("PUT", "/repositories/r", {"repo": {"type": kind.name, "storage": "default"}})
        accounts = OLD * 2 // PAKX_PUBLISHES if kind.name == "pakx" else 0
        self.publishers = [self.new_publisher(number) for number in range(accounts)] or [self.admin]

    def new_publisher(self, number):
        path = f"/service-accounts/publisher-{number}"
        self.admin.must("PUT", path, {"roles": ["admin"]})
        return self.node.client(token=self.admin.must("POST", f"{path}/tokens", {"label": "bench"})["token"])

    def grow_to(self, count):
        while self.count < count:
            version = f"1.0.{self.count}"
            publisher = self.publishers[self.count // PAKX_PUBLISHES % len(self.publishers)]
            response = self.kind.publish(publisher, "r", self.kind.packages[0], version, version)
            assert response.status < 300, response
            self.count += 1

    def publish_cost(self, size):
        self.grow_to(size * 3 // 4)
        before, count = usage_of(self.node), size // 2
        self.grow_to(self.count + count)
        after = usage_of(self.node)
        return {"per_s": count / (after.seconds - before.seconds),
                "cpu_ms": 1000 * (after.cpu_seconds - before.cpu_seconds) / count,
                "written_kb": (after.written_bytes - before.written_bytes) / 1024 / count}

    def first_read(self):
        times, cpu_times = [], []
        for _ in range(FIRST_READS):
            self.grow_to(self.count + 1)
            before = usage_of(self.node)
            response = self.kind.index(self.admin, "r", self.kind.packages[0])
            after = usage_of(self.node)
            times.append(after.seconds - before.seconds)
            cpu_times.append(after.cpu_seconds - before.cpu_seconds)
            assert response.status == 200, response
        return {"per_s": 1 / statistics.median(times), "p50_ms": 1000 * statistics.median(times),
                "cpu_ms": 1000 * statistics.mean(cpu_times)}


def growth():
    rows, chosen = {}, option("kinds", "").split(",")
    for kind in (kind for kind in FORMATS if kind.name in chosen or chosen == [""]):
        node = Node(f"{DIR}/growth-{kind.name}").start()
        try:
            package = Package(node, kind)
            young, old = package.publish_cost(YOUNG), package.publish_cost(OLD)
            first_read = package.first_read()
        finally:
            node.stop()
        factors = {name: round(old[name] / young[name], 2) for name in ("cpu_ms", "written_kb")}
        say(f"{kind.name}: from {YOUNG} to {OLD} versions, processor time grows by {factors['cpu_ms']} "
            f"and written bytes by {factors['written_kb']}")
        rows |= {f"growth_{kind.name}_{YOUNG}": {"pantera": young},
                 f"growth_{kind.name}_{OLD}": {"pantera": old},
                 f"growth_{kind.name}_first_read": {"pantera": first_read},
                 f"growth_{kind.name}_factors": factors}
    return rows
