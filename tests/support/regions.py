# SPDX-License-Identifier: Apache-2.0
"""A cluster with remote members, whose traffic to and from the voters is delayed."""
import contextlib
import queue
import socket
import threading
import time

from pantera import Cluster, wait_until
from people import new_token
from relay import Relay


class DelayingRelay(Relay):
    """Delays the connections that cross between the nodes in `distant` and all others."""

    distant, seconds = frozenset(), 0.0

    def __init__(self, *arguments):
        self.crossing = set()
        super().__init__(*arguments)

    def forward(self, sock, source):
        if (source() in self.distant) != (self.target_node in self.distant):
            self.crossing.add(sock)
        try:
            super().forward(sock, source)
        finally:
            self.crossing.discard(sock)

    def pump(self, source, target, gate):
        is_crossing = source in self.crossing or target in self.crossing
        super().pump(DelayedSocket(source, self) if is_crossing else source, target, gate)


class DelayedSocket:
    """Reads ahead, so that the delay does not limit the throughput."""

    def __init__(self, sock, relay):
        self.shutdown, self.arrivals = sock.shutdown, queue.SimpleQueue()
        threading.Thread(target=self.read_ahead, args=(sock, relay), daemon=True).start()

    def read_ahead(self, sock: socket.socket, relay):
        with contextlib.suppress(OSError):
            while data := sock.recv(1 << 18):
                self.arrivals.put((time.monotonic() + relay.seconds, data))
        self.arrivals.put((0, b""))

    def recv(self, _size):
        due, data = self.arrivals.get()
        time.sleep(max(0, due - time.monotonic()))
        return data


class Regions(Cluster):
    relay_type = DelayingRelay

    def __init__(self, directory, voters=3, remotes=1, **options):
        super().__init__(directory, count=voters + remotes, **options)
        self.home, self.remote = self.nodes[:voters], self.nodes[voters:]
        for node in self.nodes:
            settings = node.config["cluster"]
            settings |= {"peers": settings["peers"][:voters], "advertise": self.address(node),
                         "remote": node in self.remote}
        self.move_away(self.remote, 0.04)

    def address(self, node):
        return f"127.0.0.1:{self.relays[node.id].port}"

    def move_away(self, nodes, seconds_each_way):
        """Other nodes than before must be named before they start."""
        for relay in self.relays.values():
            relay.distant, relay.seconds = frozenset(node.id for node in nodes), seconds_each_way

    def start_home(self):
        for node in self.home:
            node.start(wait=False)
        for node in self.home:
            node.wait_ready(60)

    def start(self):
        self.start_home()
        admin = self.home[0].admin()
        for node in self.remote:
            member = {"id": node.id, "address": self.address(node), "remote": True}
            wait_until("the addition",
                       lambda m=member: admin.api("POST", "/cluster/members", m).status == 200)
            node.start(wait=False).wait_ready(60)
        return self

    def member(self, node):
        """What the leader says about the node."""
        status = wait_until("the leader's status", lambda: self.status(self.leader()))
        return next((member for member in status["members"] if member["id"] == node.id), {})


def keep_out_for_unstable_link(regions, far, admin):
    """Breaks the link during writes until the leader gives the remote member no more leases."""
    def is_unstable():
        return regions.member(far).get("problem") == "link is unstable"

    def break_link_once():
        wait_until("a lease", lambda: far.is_ready() or is_unstable())
        regions.cut(far)
        new_token(admin)
        regions.heal()
        return is_unstable()

    wait_until("the verdict", break_link_once, 90)
