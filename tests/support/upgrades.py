# SPDX-License-Identifier: Apache-2.0
"""Replaces the programs of nodes, and sends reads and writes meanwhile."""
import contextlib
import http.client
import itertools
import threading
import time

from compat_releases import RELEASES
from pantera import wait_until
from tools import script

PREVIOUS = RELEASES[-1]
HOLD_VARIABLE = "PANTERA_NODE_UPGRADE_HOLD"
TODAY = None  # as a node's program
CHECK_SECONDS = 0.5
GATE_SECONDS = 3  # the default of meta.cluster.wait_ms


def next_release():
    """The program of tests/compat/next_release."""
    return script("build-preset", "release", "panterad_next") + "/panterad_next"


def run_previous(node):
    """For make_cluster(prepare=...)."""
    node.program = PREVIOUS.program


def release_of(version):
    return next(release for release in RELEASES if release.version == version)


def run_release(node, version):
    """For a test of one particular release. With a release before 0.4.0, the test must be long."""
    node.program = release_of(version).program


def replace(node, program, hold=False):
    assert node.stop() == 0
    node.program = program
    node.env.pop(HOLD_VARIABLE, None)
    if hold:
        node.env[HOLD_VARIABLE] = "true"
    node.start()


def replace_all(nodes, program):
    """Stops all nodes before it starts one, as an upgrade that skips a release must."""
    for node in nodes:
        assert node.stop() == 0
    for node in nodes:
        node.program = program
        node.start(wait=False)
    for node in nodes:
        node.wait_ready(60)


def make_leader(admin, node):
    client = admin.at(node)

    def leads():
        if client.api("GET", "/cluster").json().get("leader") == node.id:
            return True
        client.api("POST", "/cluster/transfer", {"id": node.id})
        return False

    wait_until(f"node {node.id} leads", leads, pause=0.2)


def wait_state(admin, state, seconds=60):
    """The status of the cluster, when the client's node sees the upgrade in this state."""
    def reached():
        status = admin.must("GET", "/cluster/view")
        return status["upgrade"]["state"] == state and status

    return wait_until(f"the upgrade is {state}", reached, seconds, 0.1)


class Traffic:
    """Clients that upload a file through one node and download it through the next. Like a load balancer,
    they leave out the nodes whose last /.ready failed. No request is repeated, so `failures` has every 5xx
    and every broken connection. `overtaken` has those of them whose node lost its lease after they had
    passed the gate (ADR 0007)."""

    def __init__(self, admin, nodes, clients=2, pause_seconds=0.1):
        self.clients = {node: admin.at(node) for node in nodes}
        self.pause_seconds = pause_seconds
        self.ready, self.drained, self.busy = set(nodes), set(), []
        self.written, self.failures, self.overtaken, self.seconds = [], [], [], []
        self.turns, self.files = itertools.count(), itertools.count()
        self.lock, self.stopped = threading.Lock(), threading.Event()
        self.threads = [threading.Thread(target=work) for work in [self.check] + [self.use] * clients]

    def __enter__(self):
        for thread in self.threads:
            thread.start()
        return self

    def __exit__(self, *error):
        self.stopped.set()
        for thread in self.threads:
            thread.join()

    def ask(self, node, method, path, body=None):
        try:
            response = self.clients[node].repo(method, path, body)
        except (OSError, http.client.HTTPException) as error:
            return None, repr(error)
        return response.status, response.body

    def check(self):
        while not self.stopped.wait(CHECK_SECONDS):
            self.ready = {node for node in self.clients if self.ask(node, "GET", "/.ready")[0] == 200}

    def send(self, method, path):
        """The content of each file is its path. True: the answer was right."""
        with self.lock:
            listed = [node for node in self.clients if node not in self.drained]
            # A balancer that finds no node ready tries all, because its last check may be out of date.
            choices = [node for node in listed if node in self.ready] or listed
            node = choices[next(self.turns) % len(choices)]
            self.busy.append(node)
        began = time.monotonic()
        status, body = self.ask(node, method, path, path.encode() if method == "PUT" else None)
        seconds = time.monotonic() - began
        self.seconds.append(seconds)
        self.busy.remove(node)
        is_right = status == 201 if method == "PUT" else (status, body) == (200, path.encode())
        if not is_right:
            failure = f"{time.strftime('%T')} node {node.id}: {method} {path}: {status} {body}"
            self.failures.append(failure)
            if status == 503 and b"cannot confirm" in body and seconds < GATE_SECONDS:
                self.overtaken.append(failure)
        return is_right

    def assert_undisturbed(self):
        """A change of leader rarely overtakes a request, so more than two mean that requests do not wait."""
        assert sorted(self.failures) == sorted(self.overtaken) and len(self.overtaken) <= 2, self.failures
        assert self.lost() == []

    def use(self):
        while not self.stopped.wait(self.pause_seconds):
            path = f"/files/traffic/{next(self.files)}"
            if self.send("PUT", path):
                self.written.append(path)
                self.send("GET", path)

    def wait_for_writes(self):
        wanted = len(self.written) + 2 * len(self.clients)
        wait_until("more writes", lambda: len(self.written) >= wanted)

    @contextlib.contextmanager
    def without(self, node):
        """Takes the node out of the balancer for a restart, as the chart's pause before SIGTERM does."""
        with self.lock:
            self.drained.add(node)
        wait_until("the end of its requests", lambda: node not in self.busy)
        yield
        self.drained.remove(node)
        wait_until("the balancer's check", lambda: node in self.ready)
        self.wait_for_writes()

    def roll(self, program, hold=False):
        for node in self.clients:
            with self.without(node):
                replace(node, program, hold)

    def lost(self):
        """The acknowledged uploads that some node does not serve."""
        return [(node.id, path) for node in self.clients for path in list(self.written)
                if self.ask(node, "GET", path) != (200, path.encode())]
