# SPDX-License-Identifier: Apache-2.0
"""Three nodes on models of what a cloud gives by default: volumes of 125 MiB/s and 3,000 operations a second,
and a bucket that answers after 30 ms with 80 MiB/s for each connection. Needs root and cgroup v1."""

import contextlib
import os
import pathlib
import subprocess
import tempfile
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from distant_bucket import DistantBucket
from large import curl
from load import RUNS, say
from s3 import S3
from writes import direct_cluster

MIB = 1 << 20
DISK_LIMITS = {"bps": 125 * MIB, "iops": 3000}
BUCKET_RATE = 80 * MIB
FILE_MIB, FILES = 512, 4
WRITEBACK_SECONDS = 35  # the kernel writes dirty pages after about 30 s


def run(*words):
    return subprocess.run(words, check=True, capture_output=True, text=True).stdout.strip()


def volume_mount(stack, folder, limits):
    """The lower loop device has the limits. The upper one gives it a short queue, as a real device has."""
    folder.mkdir()
    run("truncate", "-s", "8G", f"{folder}.img")
    lower = run("losetup", "-f", "--show", f"{folder}.img")
    stack.callback(run, "losetup", "-d", lower)
    upper = run("losetup", "-f", "--show", "--direct-io=on", lower)
    stack.callback(run, "losetup", "-d", upper)
    for key, value in {"max_sectors_kb": "256", "nr_requests": "64"}.items():
        pathlib.Path("/sys/block", os.path.basename(upper), "queue", key).write_text(value, "ascii")
    run("mkfs.ext4", "-q", "-E", "lazy_itable_init=0,lazy_journal_init=0", upper)
    run("mount", upper, folder)
    stack.callback(run, "umount", "-l", folder)
    number = os.stat(lower).st_rdev
    device = f"{os.major(number)}:{os.minor(number)}"
    for key, value in limits.items():
        throttle = pathlib.Path(f"/sys/fs/cgroup/blkio/blkio.throttle.write_{key}_device")
        throttle.write_text(f"{device} {value}", "ascii")
        stack.callback(throttle.write_text, f"{device} 0", "ascii")


def transfer(client, number, *options):
    curl("-H", f"Authorization: {client.authorization}", *options,
         f"http://127.0.0.1:{client.node.port}/files/large-{number}")


def rollout(clients):
    """Each node sends all large files, and ten times a second gets a small download and a small upload."""
    done = threading.Event()
    requests = {"slowest_get_ms": lambda client: client.get("/files/small"),
                "slowest_put_ms": lambda client: client.put(f"/files/{time.time_ns()}", os.urandom(1024))}

    def probe(request, client):
        slowest = 0
        while not done.wait(0.1):
            began = time.monotonic()
            request(client)
            slowest = max(slowest, time.monotonic() - began)
        return round(1000 * slowest)

    with ThreadPoolExecutor(len(clients) * (FILES + len(requests))) as pool:
        probes = {name: [pool.submit(probe, request, client) for client in clients]
                  for name, request in requests.items()}
        try:
            for download in [pool.submit(transfer, client, n) for client in clients for n in range(FILES)]:
                download.result()
            time.sleep(WRITEBACK_SECONDS)
        finally:
            done.set()
    return {name: max(future.result() for future in futures) for name, futures in probes.items()}


def peak_mib(node):
    status = pathlib.Path(f"/proc/{node.process.pid}/status").read_text(encoding="ascii")
    return int(status.split("VmHWM:")[1].split()[0]) // 1024


def measure(limits):
    with tempfile.TemporaryDirectory(dir="/dev/shm") as name, contextlib.ExitStack() as stack:
        top = pathlib.Path(name)
        bucket = S3(top / "s3", "strict")
        stack.callback(bucket.stop)
        relay = DistantBucket(bucket.port, BUCKET_RATE)
        cluster = direct_cluster(top.name, storage=bucket.storage(endpoint=relay.endpoint))
        for node in cluster.nodes:
            volume_mount(stack, top / f"volume-{node.id}", limits)
            node.data = node.config["home"] = str(top / f"volume-{node.id}/data")
        stack.callback(cluster.stop)
        clients = [node.admin() for node in cluster.start().nodes]
        clients[0].put_repo("files")
        clients[0].put("/files/small", os.urandom(1024))
        for number in range(FILES):
            (top / "large").write_bytes(os.urandom(16))
            os.truncate(top / "large", FILE_MIB * MIB)
            transfer(clients[1], number, "-T", top / "large")
        began = time.monotonic()
        transfer(clients[2], 0)
        rate = round(FILE_MIB / (time.monotonic() - began))
        return {"download_mib_s": rate, **rollout(clients), "peak_mib": max(map(peak_mib, cluster.nodes))}


def cloud():
    result = {"cloud": [], "cloud_fast_disks": []}
    for _ in range(RUNS):
        for name, limits in zip(result, (DISK_LIMITS, {}), strict=True):
            say(name)
            result[name].append(measure(limits))
    return result
