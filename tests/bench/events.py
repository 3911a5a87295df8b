#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""tests/bench/events.py [LISTENERS [EVENTS_A_SECOND [SECONDS]]]: listeners of GET /events on three nodes, one
of which is killed and started again. Fails if a listener misses an event or gets one twice. Prints the rates
that were reached and the memory of the nodes. Without arguments: 1000 1000 30."""
import os
import selectors
import shutil
import socket
import sys
import tempfile
import threading
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.dirname(os.path.abspath(__file__))), "support"))
from pantera import Cluster, Patient  # noqa: E402

MARK = b"event: user_revoked\n"
WRITERS = 48


class Listener:
    """Counts events without parsing them, and remembers the id of the last whole one."""

    def __init__(self, number):
        self.turn, self.count, self.last, self.rest, self.socket = number, 0, None, b"", None

    def connect(self, nodes, authorization):
        """HTTP/1.0, so that no chunk frames are between the events."""
        place = f"Last-Event-ID: {self.last}\r\n" if self.last else ""
        request = (f"GET /api/v1/events HTTP/1.0\r\nHost: x\r\nAccept: text/event-stream\r\n{place}"
                   f"Authorization: {authorization}\r\n\r\n").encode()
        self.rest = b""
        while True:
            self.turn += 1
            try:
                port = nodes[self.turn % len(nodes)].api_port
                self.socket = socket.create_connection(("127.0.0.1", port), 10)
                self.socket.sendall(request)
                self.socket.setblocking(False)
                return
            except OSError:
                time.sleep(0.005)

    def read(self):
        """False: the connection has ended."""
        try:
            data = self.socket.recv(1 << 18)
        except BlockingIOError:
            return True
        except OSError:
            return False
        if not data:
            return False
        data = self.rest + data
        end = data.rfind(b"\n\n") + 2 if b"\n\n" in data else 0
        whole, self.rest = data[:end], data[end:]
        self.count += whole.count(MARK)
        at = whole.rfind(b"\nid: ")
        if at >= 0:
            self.last = int(whole[at + 5:whole.index(b"\n", at + 5)])
        return True


class Load:
    """Makes events at a rate, through the first node, by revoking a user's tokens: two cores cannot store
    1,000 files a second on three nodes and read a million events too. Connects at once, because Client needs
    small file descriptors, and begins with start()."""

    def __init__(self, admin, rate):
        self.admin, self.rate, self.over, self.lock = admin, rate, False, threading.Lock()
        self.begun, self.taken, self.done = None, 0, 0
        self.connected, self.go = threading.Barrier(WRITERS + 1), threading.Event()
        self.threads = [threading.Thread(target=self.run, daemon=True) for _ in range(WRITERS)]
        for thread in self.threads:
            thread.start()
        self.connected.wait()

    def start(self):
        self.begun = time.monotonic()
        self.go.set()

    def run(self):
        assert self.admin.api("GET", "/auth/me").status == 200
        self.connected.wait()
        self.go.wait()
        while not self.over:
            with self.lock:
                number = self.taken
                self.taken += 1
            time.sleep(max(0, self.begun + number / self.rate - time.monotonic()))
            response = self.admin.api("POST", "/admin/revoke-user/somebody")
            if response.status >= 300:
                print(response, file=sys.stderr)
                os._exit(1)
            with self.lock:
                self.done += 1

    def stop(self):
        self.over = True
        for thread in self.threads:
            thread.join()


def main():
    given = [int(a) for a in sys.argv[1:]]
    count, rate, seconds = given + [1000, 1000, 30][len(given):]
    folder = tempfile.mkdtemp(prefix="events-")
    cluster = Cluster(folder, config={"log": {"access": False}}).start()
    admin = Patient(cluster.node(1), timeout=60)
    admin.authorization = cluster.node(1).admin().authorization
    admin.put_user("somebody")
    load = Load(admin, rate)
    listeners, ready = [Listener(n) for n in range(count)], selectors.DefaultSelector()
    for listener in listeners:
        listener.connect(cluster.nodes, admin.authorization)
        ready.register(listener.socket, selectors.EVENT_READ, listener)
    while not all(listener.last for listener in listeners):  # each has its first id
        for key, _ in ready.select(1):
            key.data.read()
    load.start()
    begun, resumed, most = load.begun, 0, 0
    victim = cluster.node(3)
    steps = [(seconds / 3, victim.kill), (seconds * 2 / 3, lambda: victim.start(wait=False))]
    stopper = None
    while True:
        now = time.monotonic() - begun
        if steps and now > steps[0][0]:
            steps.pop(0)[1]()
        if now > seconds and not stopper:
            stopper = threading.Thread(target=load.stop)
            stopper.start()
        for key, _ in ready.select(0.2):
            if not key.data.read():
                ready.unregister(key.data.socket)
                key.data.socket.close()
                key.data.connect(cluster.nodes, admin.authorization)
                ready.register(key.data.socket, selectors.EVENT_READ, key.data)
                resumed += 1
        most = max([most] + [node.memory() for node in cluster.nodes if node.alive()])
        if stopper and not stopper.is_alive() and all(li.count >= load.done for li in listeners):
            break
        least = min(listener.count for listener in listeners)
        assert now < 10 * seconds + 60, f"some miss events: {least} of {load.done}"
    took = time.monotonic() - begun
    assert all(listener.count == load.done for listener in listeners), "some got an event twice"
    print(f"{count} listeners got each of {load.done} events once: {load.done / seconds:.0f}/s made, "
          f"{count * load.done / took:.0f}/s delivered, the last after {took - seconds:.1f} s; "
          f"listeners continued {resumed} times on another node; at most {most / 2**20:.0f} MiB in a node")
    cluster.stop()
    shutil.rmtree(folder)


if __name__ == "__main__":
    main()
