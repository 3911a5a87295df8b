# SPDX-License-Identifier: Apache-2.0
"""A bucket that a test can break for some nodes of a cluster, and what the nodes then report."""
import contextlib
import threading
import time

from failing_bucket import FailingBucket, FailingHandler
from pantera import Client


class NodeBucketHandler(FailingHandler):
    """Tells the nodes apart by their access keys."""

    def refuse(self, status, code):
        self.body()
        self.answer(status, f"<Error><Code>{code}</Code></Error>".encode())
        self.wfile.flush()
        return False

    def parse_request(self):
        if not super().parse_request():
            return False
        node = int(self.headers["Authorization"].partition("Credential=node-")[2].partition("/")[0])
        fault = self.server.faults.get(node)
        self.server.requests.append((node, self.command, self.path))
        if fault == "slow":
            time.sleep(3)
        if fault == "hanging":
            self.server.healed.wait()
        if fault in ("hanging", "unreachable"):
            self.close_connection = True
            return False
        if fault == "wrong key":
            return self.refuse(403, "InvalidAccessKeyId")
        if fault == "locked out" or (fault == "read-only" and self.command != "GET"):
            return self.refuse(403, "AccessDenied")
        if fault == "no listing" and self.command == "GET" and self.target()[0] not in self.server.objects:
            return self.refuse(403, "AccessDenied")
        if fault == "full" and self.command == "PUT" and int(self.headers["Content-Length"]) > 100:
            return self.refuse(507, "InsufficientStorage")
        if fault == "throttled":
            self.server.throttles[self.path] = is_first_attempt = not self.server.throttles.get(self.path)
            if is_first_attempt:
                return self.refuse(503, "SlowDown")
        return True


class NodeBucket(FailingBucket):
    def __init__(self):
        super().__init__()
        self.RequestHandlerClass = NodeBucketHandler
        self.faults, self.throttles, self.requests, self.healed = {}, {}, [], threading.Event()

    def handle_error(self, request, client_address):
        """Nodes hang up on slow answers."""

    def storage(self):
        return super().storage() | {"credentials": {"type": "default"}}

    @contextlib.contextmanager
    def fault(self, name, *nodes):
        self.healed.clear()
        self.faults.update({node.id: name for node in nodes})
        try:
            yield
        finally:
            for node in nodes:
                del self.faults[node.id]
            self.healed.set()

    def probes(self, node):
        return sum(asker == node.id and path.endswith("/tests/health") for asker, _, path in self.requests)


def give_own_key(node):
    """For make_cluster's `prepare`."""
    node.env |= {"AWS_ACCESS_KEY_ID": f"node-{node.id}", "AWS_SECRET_ACCESS_KEY": "unchecked"}


def has_lost_storage(node):
    with contextlib.closing(Client(node)) as client:
        return b"storage lost" in client.repo("GET", "/.ready").body


def failures(admin):
    """(node, name, reason) for each failure that the cluster's status shows."""
    return {(member["id"], failure["name"], failure["reason"])
            for member in admin.must("GET", "/cluster")["members"] for failure in member.get("failures", [])}
