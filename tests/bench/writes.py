# SPDX-License-Identifier: Apache-2.0
"""Acknowledged metadata writes on three nodes beside etcd with three members."""
import contextlib
import http.client
import json
import os
import re
import subprocess

from load import DIR, LUA, SECONDS, beside, say, wanted, wrk
from disks import slow_disk
from pantera import Cluster, free_port, wait_until
from rivals import etcd_program

ROLE = json.dumps({"permissions": {"bench": ["read"]}})


def role_script(token, ports):
    """Each body differs from the stored role, because the server does not write what changes nothing."""
    request = (f"return wrk.format('PUT', '/api/v1/roles/bench-' .. id .. '-' .. (n % 1000), "
               f"{{['Authorization']='Bearer {token}', ['Content-Type']='application/json'}}, "
               f"(('{ROLE}'):gsub('bench', os.time() .. n)))")
    return LUA % {"addresses": ", ".join(f'"{p}"' for p in ports), "request": request}


def etcd_puts(ports, clients, total):
    """With etcd's own generator, which speaks gRPC."""
    options = {"endpoints": ",".join(f"127.0.0.1:{port}" for port in ports), "conns": clients,
               "clients": clients, "total": total, "val-size": len(ROLE), "key-space-size": 1000 * len(ports)}
    out = subprocess.run([etcd_program("benchmark"), "put", *(f"--{k}={v}" for k, v in options.items())],
                         check=True, capture_output=True, text=True).stdout
    if "Error distribution" in out:
        raise SystemExit(f"scripts/bench: {out}")

    def figure(label):
        return float(re.search(rf"\s{label}\s+([\d.]+)", out)[1])

    return {"per_s": figure("Requests/sec:"), "requests": total, "p50_ms": 1000 * figure("50% in"),
            "p99_ms": 1000 * figure("99% in"), "max_ms": 1000 * figure("Slowest:")}


def etcd_rate(ports, clients):
    """The generator takes a number of requests, so a short run finds how many fill the time."""
    few = 200 + 4 * clients
    return etcd_puts(ports, clients, max(few, int(SECONDS * etcd_puts(ports, clients, few)["per_s"])))


class Etcd:
    """Three members on loopback, with etcd's defaults for timing and durability."""

    def __init__(self):
        self.ports = [(free_port(), free_port()) for _ in range(3)]
        initial = ",".join(f"m{n}=http://127.0.0.1:{p}" for n, (_, p) in enumerate(self.ports))
        self.members = []
        for n, (client, peer) in enumerate(self.ports):
            log = open(os.path.join(DIR, f"etcd-{n}.log"), "wb")  # pylint: disable=consider-using-with
            self.members.append(subprocess.Popen(
                [etcd_program("server"), "--name", f"m{n}", "--data-dir", os.path.join(DIR, f"etcd-{n}"),
                 "--listen-client-urls", f"http://127.0.0.1:{client}",
                 "--advertise-client-urls", f"http://127.0.0.1:{client}",
                 "--listen-peer-urls", f"http://127.0.0.1:{peer}",
                 "--initial-advertise-peer-urls", f"http://127.0.0.1:{peer}",
                 "--initial-cluster", initial, "--initial-cluster-state", "new",
                 "--quota-backend-bytes", str(8 << 30)], stdout=log, stderr=log))
        wait_until("etcd's leader", self.leader, 30, 0.2)

    def leader(self):
        """Client port of the member that leads."""
        for client, _ in self.ports:
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", client, 5)) as connection:
                connection.request("GET", "/metrics")
                if b"\netcd_server_is_leader 1" in connection.getresponse().read():
                    return client
        return None

    def all(self):
        leader = self.leader()
        return [leader] + [c for c, _ in self.ports if c != leader]

    def stop(self):
        for m in self.members:
            m.terminate()
        for m in self.members:
            m.wait()


def direct_cluster(name, count=3, storage="fs"):
    cluster = Cluster(os.path.join(DIR, name), storage, {"log": {"access": False}}, count)
    for node in cluster.nodes:  # no relays here: the nodes reach each other directly
        node.config["cluster"]["peers"] = [{"id": n.id, "address": f"127.0.0.1:{n.peer_port}"}
                                           for n in cluster.nodes]
    return cluster


def slow():
    """Five nodes, 16 clients: with one follower's disk slow, and without. The first seconds, in which the
    leader finds out, do not count."""
    cluster, out = direct_cluster("slow", 5).start(), {}
    try:
        leader = cluster.leader()
        script = role_script(leader.admin().authorization.removeprefix("Bearer "), [leader.api_port])
        follower = cluster.others(leader)[0]

        def healthy():
            follower.wait_ready(120)
            return wrk(leader.api_port, 16, script=script)

        for delay_ms in (20, 200):
            def delayed(ms=delay_ms):
                with slow_disk(follower, ms):
                    wrk(leader.api_port, 16, script=script)
                    return wrk(leader.api_port, 16, script=script)
            say(f"five nodes, one disk {delay_ms} ms slower")
            out[f"slow_follower_{delay_ms}ms"] = beside("healthy", delayed, healthy)
        return out
    finally:
        cluster.stop()


def writes():
    cluster, etcd = direct_cluster("writes"), None
    try:
        cluster.start()
        etcd = Etcd()
        token = cluster.nodes[0].admin().must(
            "POST", "/auth/token/generate", {"label": "bench", "expiry_days": 1})["token"]
        out = {}
        for clients in (1, 16, 256):
            for spread in (False, True):
                name = f"put_{clients}" + ("_spread" if spread else "")
                if (spread and clients == 1) or not wanted(name):
                    continue
                leader = cluster.leader()
                ours = [leader.api_port] + [n.api_port for n in cluster.others(leader)]
                theirs = etcd.all()
                threads = 3 if spread else 1
                say(f"metadata writes, {clients} clients, " + ("spread over three" if spread else "leader"))
                out[name] = beside(
                    "etcd", lambda: wrk(ours[0], clients, threads=threads, script=role_script(
                        token, ours[:threads])),
                    lambda: etcd_rate(theirs[:threads], clients))
        return out
    finally:
        if etcd:
            etcd.stop()
        cluster.stop()
