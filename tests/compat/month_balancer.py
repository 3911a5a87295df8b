# SPDX-License-Identifier: Apache-2.0
"""The month's load balancer, which can lose a node in the middle of the builds."""
import contextlib
import itertools
import threading

from pantera import wait_until
from spread import Spread

STALL_SECONDS = 0.3


class Balancer(Spread):
    """Clients take it for a Node. It repeats a request that got 503, and counts those responses."""

    def __init__(self, nodes):
        super().__init__(nodes)
        self.id, self.api_port = nodes[0].id, nodes[0].api_port
        self.doomed, self.unavailable = None, 0

    def use_only(self, nodes):
        with self.lock:
            self.turn = itertools.cycle(nodes)

    @contextlib.contextmanager
    def losing(self, node):
        """The node stalls when the first upload arrives, and dies while writes wait for it. It gets no
        requests in this block, because connections to a lost node break in any release."""
        self.use_only([other for other in self.nodes if other is not node])
        self.doomed = node
        yield
        wait_until("the node's death", lambda: not node.alive())
        node.start(wait=False).wait_ready(90)
        self.use_only(self.nodes)

    def ask(self, h, body):
        with self.lock:
            if self.doomed and h.command == "PUT":
                self.doomed.pause()
                threading.Timer(STALL_SECONDS, self.doomed.kill).start()
                self.doomed = None
        response, data = super().ask(h, body)
        with self.lock:
            self.unavailable += response.status == 503
        return response, data
