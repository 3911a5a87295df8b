# SPDX-License-Identifier: Apache-2.0
"""Eight clients on three nodes download one generated file of 5 GiB through a proxy with an empty cache."""
import concurrent.futures
import hashlib
import os
import shutil
import time

from large_files import MIB, Download
from load import DIR, QUICK, say
from pantera import Cluster, figure_of
from proxies import put_proxy
from upstream import Upstream

MEBIBYTES, CLIENTS = 256 if QUICK else 5120, 8
FILLING = os.urandom(MIB - 8)


def block(number):
    return number.to_bytes(8, "big") + FILLING


def generated_file():
    digest = hashlib.sha256()
    for number in range(MEBIBYTES):
        digest.update(block(number))

    def answer(request):
        request.send_response(200)
        request.send_header("Content-Length", MEBIBYTES * MIB)
        request.send_header("X-Checksum-Sha256", digest.hexdigest())
        request.end_headers()
        for number in range(MEBIBYTES if request.command == "GET" else 0):
            request.wfile.write(block(number))
    return answer


def download(client):
    """It compares every byte, and returns the seconds until the first and the last one."""
    began, got = time.monotonic(), bytearray(MIB)
    assert client.repo("HEAD", "/models/weights").status == 200
    running = Download(client, "/models/weights").read(0)
    running.response.peek(1)
    first = time.monotonic() - began
    for number in range(MEBIBYTES):
        assert running.response.readinto(got) == MIB
        assert got.startswith(number.to_bytes(8, "big")) and got.endswith(FILLING), number
    return first, time.monotonic() - began


def model():
    say(f"a file of {MEBIBYTES} MiB, {CLIENTS} clients, three nodes")
    up, cluster = Upstream(), Cluster(os.path.join(DIR, "model"))
    up.faults["weights"] = generated_file()
    for node in cluster.nodes:  # The relays that tests put between nodes would be the bottleneck.
        node.config["cluster"]["peers"] = [{"id": n.id, "address": f"127.0.0.1:{n.peer_port}"}
                                           for n in cluster.nodes]
    try:
        admin = cluster.start().node(1).admin()
        put_proxy(admin, "models", up.url)
        term = figure_of(admin, "pantera_cluster_term")
        for node in cluster.nodes:
            node.reset_peak()
        with concurrent.futures.ThreadPoolExecutor(CLIENTS) as pool:
            times = list(pool.map(download, [admin.at(cluster.nodes[n % 3]) for n in range(CLIENTS)]))
        result = {"mebibytes": MEBIBYTES, "fetches": sum(method == "GET" for method, _, _ in up.log),
                  "slowest_first_byte_s": round(max(first for first, _ in times), 3),
                  "slowest_last_byte_s": round(max(last for _, last in times), 1),
                  "peak_mib": [round(node.memory("VmHWM") / MIB, 1) for node in cluster.nodes],
                  "elections": figure_of(admin, "pantera_cluster_term") - term}
    finally:
        up.close()
        cluster.stop()
        shutil.rmtree(cluster.dir)
    assert result["fetches"] == 1 and result["slowest_first_byte_s"] <= 1, result
    assert max(result["peak_mib"]) <= 100, result
    return {"model": result}
