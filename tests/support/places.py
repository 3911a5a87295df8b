# SPDX-License-Identifier: Apache-2.0
"""The nodes on which the rules for all formats are tested, and a client that asks them in turn."""
import itertools

from pantera import Client, wait_until
from relays import SOURCES

REQUESTS_OF_ONE_ADDRESS = 50


class Rotating:
    """A client whose every request goes to the next node."""

    def __init__(self, nodes, folder, **identity):
        self.clients = [Client(n, **identity) for n in nodes]
        self.turn, self.folder = itertools.cycle(self.clients), folder
        self.requests = itertools.count()

    def repo(self, *args, **kw):
        if next(self.requests) % REQUESTS_OF_ONE_ADDRESS == 0:
            for client in self.clients:
                client.close()
                client.source = next(SOURCES)
        return next(self.turn).repo(*args, **kw)

    def api(self, *args, **kw):
        return next(self.turn).api(*args, **kw)

    def must(self, *args, **kw):
        return next(self.turn).must(*args, **kw)


class Place:
    """The nodes of a run and its administrator."""

    def __init__(self, nodes, folder):
        self.nodes, self.folder = nodes, str(folder)
        self.numbers = itertools.count()
        first = nodes[0].admin()
        self.admin = self.client(token=first.authorization[7:])
        self.api_token = first.must("POST", "/auth/token/generate", {"label": "upstream"})["token"]
        # After this run the daily retention is not due, so it can't delete what a test is still looking at.
        self.run_retention()

    def run_retention(self):
        started = []

        def start():
            started[:] = [self.admin.api("POST", "/retention")]
            return started[0].status != 409  # the daily one is running

        wait_until("the retention has started", start)
        path = f"/jobs/{started[0].json()['id']}"
        for client in self.admin.clients:  # nobody acknowledges its end, so nodes show it one after the other
            wait_until("the end", lambda c=client: c.must("GET", path)["state"] not in ("waiting", "running"))
        assert self.admin.must("GET", path)["state"] == "done", self.admin.must("GET", path)

    def client(self, **identity):
        return Rotating(self.nodes, self.folder, **identity)

    def repository(self, kind, suffix="", **keys):
        """The name of a new repository. `suffix`: "", "-proxy" or "-group"."""
        name = f"r{next(self.numbers)}"
        if suffix != "-group":
            keys["storage"] = "default"
        self.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name + suffix, **keys}})
        return name

    def proxy(self, kind, hosted, **keys):
        """A proxy whose upstream is a repository of ours."""
        remote = {"url": f"http://127.0.0.1:{self.nodes[0].port}{kind.upstream(hosted)}",
                  "token": self.api_token}
        return self.proxy_of(kind, [remote], **keys)

    def proxy_of(self, kind, remotes, **keys):
        """A proxy that asks its remotes for each index again."""
        return self.repository(kind, "-proxy", remotes=remotes,
                               cache={"metadata": {"ttl": "0s"}, "negative": {"enabled": False}}, **keys)
