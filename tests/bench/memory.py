# SPDX-License-Identifier: Apache-2.0
"""A node with meta.memory of 512 MiB, under 100 slow uploads to S3 and four large helm indexes at once."""

import os
import threading
from concurrent.futures import ThreadPoolExecutor, wait

from formats import put_repo
from large_indexes import helm_index
from load import DIR, say
from pantera import Node, process_kib
from paused_upload import PausedUpload
from s3 import S3
from upstream import Upstream

LIMIT_MIB, UPLOADS, INDEXES, VERSIONS = 512, 100, 4, 26000


def peak_mib(node, ended):
    """The largest sum of the peaks of processes that ran together. Shared pages count for each of them."""
    peak = 0
    while not ended.wait(0.05):
        processes = [node.process.pid, *node.descendants()]
        peak = max(peak, sum(process_kib(pid, "status", "VmHWM") for pid in processes))
    return peak >> 10


def burden(node, threads):
    admin, data = node.admin(timeout=600), os.urandom(9 << 20)
    uploads = list(threads.map(lambda n: PausedUpload(admin, f"/files/{n}", data, 7 << 20), range(UPLOADS)))
    indexes = [threads.submit(admin.repo, "GET", f"/charts{n}/index.yaml") for n in range(INDEXES)]
    while wait(indexes, timeout=1).not_done:
        for upload in uploads:
            upload.trickle()
    return {
        "indexes_served": sum(index.result().body.count(b".tgz") == VERSIONS for index in indexes),
        "uploads_stored": list(threads.map(PausedUpload.finish, uploads)).count(201),
    }


def memory():
    s3, upstream, ended = S3(os.path.join(DIR, "memory-s3")), Upstream(), threading.Event()
    node = Node(os.path.join(DIR, "memory"), config={"memory": f"{LIMIT_MIB}MiB", "storage": s3.storage()})
    index = helm_index(VERSIONS)
    upstream.add("index.yaml", index)
    threads = ThreadPoolExecutor(UPLOADS + 1)
    try:
        put_repo(node.start(), "files", type="file")
        for n in range(INDEXES):
            put_repo(node, f"charts{n}", type="helm-proxy", remotes=[{"url": upstream.url}])
        say(f"{UPLOADS} slow uploads and {INDEXES} helm indexes of {len(index) / 1e6:.1f} MB")
        peak = threads.submit(peak_mib, node, ended)
        result = burden(node, threads)
        ended.set()
        result["peak_mib"] = peak.result()
        result["server_mib"], result["helper_mib"] = node.memory("VmHWM") >> 20, node.sandbox_peak() >> 20
    finally:
        ended.set()
        node.stop()
        upstream.close()
        s3.stop()
    served = (result["indexes_served"], result["uploads_stored"]) == (INDEXES, UPLOADS)
    if not served or result["peak_mib"] > LIMIT_MIB:
        raise SystemExit(f"scripts/bench: the node has passed its limit, or a request has failed: {result}")
    return {"memory": result}
