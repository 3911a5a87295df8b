# SPDX-License-Identifier: Apache-2.0
"""Kills or pauses the leader while real clients work through the other nodes, and counts what they noticed.

Clients need very different times to start. So each one reaches its node through a relay that stops one of its
requests. When all have come that far, they continue together, and the fault follows within moments."""
import collections
import json
import random
import re
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from socket import create_connection

from event_stream import announced
from failover_clients import PATIENCE_SECONDS, all_clients
from npm_kit import api_token
from pantera import PASSWORD, USER, Patient, figure_of, wait_until
from relay import Listener

ROUNDS = (("publish", "kill"), ("fetch", "pause"), ("publish", "pause"), ("fetch", "kill"))
# The nodes must not close a connection while the relay holds its request back.
CONFIG = {"http_server": dict.fromkeys(("idle_timeout", "request_timeout"), f"{PATIENCE_SECONDS}s")}


class StartingLine(Listener):
    """A relay to one node. It holds a client's `number`th request until `go` is set, and repeats nothing."""

    METHODS = (b"GET ", b"HEAD ", b"PUT ", b"POST ", b"PATCH ")

    def __init__(self, node, number, go):
        self.node, self.left, self.go = node, number, go
        self.is_reached = threading.Event()
        super().__init__()

    def passed(self, source, data):
        with self.lock:
            self.left -= data.startswith(self.METHODS)
            if self.left > 0:
                return
        self.is_reached.set()
        self.go.wait()

    def serve(self, sock, source_port):
        with create_connection(("127.0.0.1", self.node.port)) as out:
            self.join(sock, out, lambda: None)


class Failovers:
    # Each run of the client makes at least so many requests.
    REQUESTS = {"publish": {"maven": 8, "gradle": 4, "npm": 1, "pypi": 1, "docker": 9},
                "fetch": {"maven": 8, "gradle": 8, "npm": 8, "pypi": 8, "docker": 4}}

    def __init__(self, cluster, origin, folder, seed=0):
        """`origin` is a single node, which is the upstream of the proxies."""
        self.cluster, self.folder, self.random = cluster, folder, random.Random(seed)
        self.admin, self.origin = Patient(cluster.nodes[0]).login(), origin.admin()
        self.clients = all_clients(folder, api_token(self.admin))
        self.failed_commands, self.published, self.round_count = [], [], 0
        for kind in (client.kind for client in self.clients):
            url = f"http://127.0.0.1:{origin.port}/{'' if kind == 'docker' else kind}"
            remote = {"url": url + "/simple" * (kind == "pypi"), "username": USER, "password": PASSWORD}
            hosted = {"type": kind, "storage": "default"}
            proxy = {"type": f"{kind}-proxy", "storage": "default", "remotes": [remote]}
            self.origin.must("PUT", f"/repositories/{kind}", {"repo": hosted})
            self.admin.must("PUT", f"/repositories/{kind}", {"repo": hosted})
            self.admin.must("PUT", f"/repositories/{kind}-proxy", {"repo": proxy})

    def work(self, client, action, line, name):
        folder = self.folder / name / client.kind
        folder.mkdir(parents=True)
        try:
            if action == "fetch":
                client.supply(self.origin, folder, name)
            getattr(client, action)(folder, line.port, name)
        except AssertionError as error:
            self.failed_commands.append(f"{client.kind} {action} {name}: {error}")
        finally:
            line.is_reached.set()

    def term(self, node):
        return figure_of(self.admin.at(node), "pantera_cluster_term")

    def round(self):
        action, fault = ROUNDS[self.round_count % len(ROUNDS)]
        name, leader, go = f"lib{self.round_count}", self.cluster.leader(), threading.Event()
        others = self.cluster.others(leader)
        term = self.term(leader)
        lines = [StartingLine(self.random.choice(others),
                              self.random.randint(1, self.REQUESTS[action][client.kind]), go)
                 for client in self.clients]
        with ThreadPoolExecutor(len(lines)) as pool:
            runs = [pool.submit(self.work, client, action, line, name)
                    for client, line in zip(self.clients, lines, strict=True)]
            are_ready = all(line.is_reached.wait(PATIENCE_SECONDS) for line in lines)
            go.set()
            time.sleep(self.random.uniform(0, 0.05))
            getattr(leader, fault)()
            wait_until("an election", lambda: self.term(others[0]) > term)
            if fault == "pause":
                time.sleep(self.random.uniform(0, 2))
                leader.resume()
        assert are_ready
        for run, line in zip(runs, lines, strict=True):
            with closing(line):
                run.result()
        if fault == "kill":
            leader.start(wait=False)
        leader.wait_ready(60)
        self.published += [name] * (action == "publish")
        self.round_count += 1

    def requests(self):
        """The clients' requests, from the access logs."""
        lines = (line for node in self.cluster.nodes for line in node.log().splitlines())
        rows = (json.loads(line) for line in lines if b'"log.logger":"http.access"' in line)
        return [row for row in rows if not row["url.path"].startswith(("/api/", "/.ready", "/metrics"))]

    def audited_twice(self):
        rows, page = [], 0
        while items := self.admin.must("GET", f"/audit?size=100&page={page}")["items"]:
            rows, page = rows + items, page + 1
        assert len(rows) >= len(self.published) * len(self.clients)
        counts = collections.Counter((row["request_id"], row["action"], row["resource"])
                                     for row in rows if row["request_id"])  # each node reports sign-ins
        return [key for key, count in counts.items() if count > 1]

    def misannounced(self):
        """The repositories in which the events are not exactly one for each published version."""
        events = {client.kind: announced(self.admin, client.kind) for client in self.clients}
        return {kind: found for kind, found in events.items()
                if [re.search(r"lib\d+$", event["package"])[0] for event in found] != self.published}

    def report(self):
        """The lists must be empty."""
        requests = self.requests()
        failed = [f"{row['http.request.method']} {row['url.path']}: {row['http.response.status_code']}"
                  for row in requests if row["http.response.status_code"] not in range(200, 405)]
        seconds = [row["event.duration_us"] / 1e6 for row in requests]
        return {"failovers": self.round_count, "requests": len(requests),
                "requests_over_half_a_second": sum(s > 0.5 for s in seconds),
                "longest_wait_s": round(max(seconds), 2), "failed_requests": failed,
                "failed_commands": self.failed_commands, "audited_twice": self.audited_twice(),
                "misannounced": list(self.misannounced().items())}
