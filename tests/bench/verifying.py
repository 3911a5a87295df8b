# SPDX-License-Identifier: Apache-2.0
"""What it costs to verify downloads, beside the previous release, and what a scrub costs."""
import concurrent.futures
import contextlib
import functools
import os
import shutil
import subprocess
import time

from backups import wait_job
from load import DIR, bearer, beside, say, used, wanted, with_cost, wrk
from pantera import Node, wait_until
from s3 import S3
from upgrades import PREVIOUS

SETS = {"4k": (4 << 10, 4000), "100k": (100 << 10, 2000), "2m": (2 << 20, 200), "128m": (128 << 20, 4)}
CLIENTS = 8


class FilledNode:
    def __init__(self, name, config, is_previous):
        self.node = Node(os.path.join(DIR, name), config=config)
        if is_previous:
            self.node.program = PREVIOUS.optimized_program
        admin = self.node.start().admin(timeout=600)
        admin.put_repo("files")
        self.header = bearer(admin)
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            for kind, (size, count) in SETS.items():
                filler = os.urandom(size - 16)
                list(pool.map(lambda n, k=kind, f=filler: admin.put(f"/files/{k}/{n}", os.urandom(16) + f),
                              range(count)))

    def read_each(self, kind):
        count, began = SETS[kind][1], time.monotonic()
        subprocess.run(["curl", "-sSf", "--no-progress-meter", "-Z", "--parallel-immediate", "--parallel-max",
                        str(CLIENTS), "-H", self.header, "-o", os.devnull,
                        f"http://127.0.0.1:{self.node.port}/files/{kind}/[0-{count - 1}]"], check=True)
        return {"per_s": count / (time.monotonic() - began), "requests": count}

    def first_reads(self, kind, empties_cache):
        """After a restart, no file is trusted. The kernel still has them, which is the worst case."""
        self.node.stop()
        if empties_cache:
            shutil.rmtree(os.path.join(self.node.data, "cache"), ignore_errors=True)
        self.node.start()
        time.sleep(2)  # The node inspects its replica.
        return with_cost([self.node.process.pid], lambda: self.read_each(kind))

    def warm_reads(self, kind):
        self.read_each(kind)
        script = (f'function request() return wrk.format("GET", "/files/{kind}/" .. '
                  f"math.random(0, {SETS[kind][1] - 1})) end")
        return with_cost([self.node.process.pid],
                         lambda: wrk(self.node.port, CLIENTS, script=script, headers=[self.header]))


def scrub_cost(node):
    node.stop()
    node.config["scrub"] = {"interval": "1s"}
    admin = node.start().admin()
    job = wait_until("a scrub", lambda: admin.must("GET", "/jobs")["items"])[0]
    began, before = time.monotonic(), used([node.process.pid])
    progress = wait_job([node], job["id"], admin.authorization, 600)["progress"]
    return {"seconds": time.monotonic() - began, "objects": progress["objects"],
            "mib": progress["bytes"] >> 20, "cpu_ms": used([node.process.pid])["cpu_ms"] - before["cpu_ms"]}


def storage_rows(storage, configure):
    pair = [FilledNode(f"{storage}-{name}", configure(name), name == "previous")
            for name in ("ours", "previous")]
    ways = {"first": lambda site, kind: site.first_reads(kind, True), "warm": FilledNode.warm_reads}
    if storage == "bucket":
        ways["restarted"] = lambda site, kind: site.first_reads(kind, False)
    rows = {}
    try:
        for kind in SETS:
            for way, read in ways.items():
                if wanted(name := f"{storage}_{way}_{kind}"):
                    say(name)
                    rows[name] = beside("previous", *(functools.partial(read, site, kind) for site in pair))
        if wanted(f"{storage}_scrub"):
            rows[f"{storage}_scrub"] = scrub_cost(pair[0].node)
        return rows
    finally:
        for site in pair:
            site.node.stop()


def verifying():
    rows = storage_rows("folder", lambda _: {}) if wanted("folder_") else {}
    if wanted("bucket_"):
        with contextlib.ExitStack() as stack:
            server = S3(os.path.join(DIR, "s3"), "strict")
            stack.callback(server.stop)
            rows |= storage_rows("bucket", lambda name: {"storage": server.storage(name)})
    return rows
