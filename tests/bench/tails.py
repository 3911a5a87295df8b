# SPDX-License-Identifier: Apache-2.0
"""The waiting times of 400 writes a second on three nodes, beside etcd. One client program asks both, and a
request's time counts from when it was due, so a stall counts for every write that it delays. One stall of
the shared disk can decide the p99 of a long run, so the two take short turns."""

import base64
import contextlib
import http.client
import json
import os
import statistics
import time
from concurrent.futures import ThreadPoolExecutor

from load import QUICK, say
from writes import Etcd, direct_cluster

RATE, CLIENTS, SECONDS, KEYS = 400, 16, 5, 1000
TURNS = 3 if QUICK else 11


def p99_ms(port, request):
    start = time.monotonic() + 0.1

    def client(first):
        waits = []
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
            for number in range(first, RATE * SECONDS, CLIENTS):
                due = start + number / RATE
                time.sleep(max(0, due - time.monotonic()))
                connection.request(*request(f"k{number % KEYS}", os.urandom(8).hex()))
                answer = connection.getresponse()
                body = answer.read()
                assert answer.status < 300, body
                waits.append(time.monotonic() - due)
        return waits

    with ThreadPoolExecutor(CLIENTS) as pool:
        waits = sorted(wait for part in pool.map(client, range(CLIENTS)) for wait in part)
    return round(1000 * waits[len(waits) * 99 // 100], 1)


def etcd_put(key, value):
    members = {"key": key, "value": value * 3}
    encoded = {name: base64.b64encode(text.encode()).decode() for name, text in members.items()}
    return "POST", "/v3/kv/put", json.dumps(encoded).encode()


def tails():
    with contextlib.ExitStack() as stack:
        cluster = direct_cluster("tails")
        stack.callback(cluster.stop)
        cluster.start()
        etcd = Etcd()
        stack.callback(etcd.stop)
        headers = {
            "Authorization": cluster.nodes[0].admin().authorization,
            "Content-Type": "application/json",
        }

        def role_put(key, value):
            body = json.dumps({"permissions": {value: ["read"]}})
            return "PUT", f"/api/v1/roles/{key}", body.encode(), headers

        turns = {"pantera": [], "etcd": []}
        say(f"{RATE} writes a second, {TURNS} turns")
        os.sync()
        for _ in range(TURNS):
            turns["pantera"].append(p99_ms(cluster.leader().api_port, role_put))
            time.sleep(1)  # the last checkpoint must not count against etcd
            turns["etcd"].append(p99_ms(etcd.leader(), etcd_put))
        return {
            "tails": {
                f"{name}_p99_ms": {"median": statistics.median(p99s), "worst": max(p99s), "turns": p99s}
                for name, p99s in turns.items()
            }
        }
