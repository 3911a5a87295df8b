# SPDX-License-Identifier: Apache-2.0
"""The nodes on which the rules for all formats are tested, and a client that asks them in turn."""
import copy
import functools
import itertools
import re

from backups import start_retention, wait_job
from command_line import admin_cli
from pantera import Client
from relays import SOURCES

REQUESTS_OF_ONE_ADDRESS = 12  # a condition can turn each into four
# The anchor matters: without it, the search takes quadratic time in each line of the access log.
SANITIZER_REPORT = re.compile(r"^[^\n]*(ERROR: \w+Sanitizer|: runtime error: ).{,6000}", re.S | re.M)


class Rotating:
    """A client whose every request goes to the next node."""

    def __init__(self, nodes, folder, traits, **identity):
        self.clients = [Client(n, **identity) for n in nodes]
        self.turn, self.folder = itertools.cycle(self.clients), folder
        self.requests, self.traits = itertools.count(), traits

    def repo(self, method, path, body=None, headers=None):
        if next(self.requests) % REQUESTS_OF_ONE_ADDRESS == 0:
            for client in self.clients:
                client.close()
                client.source = next(SOURCES)
        client = next(self.turn)
        traits = self.traits if method == "GET" else ()
        for trait in traits:
            trait.before_get(client, path, headers or {})
        response = client.repo(method, path, body, headers)
        for trait in traits:
            trait.after_get(client, path, headers or {}, response)
        return response

    def without(self, trait_class):
        """The same client, whose GETs such a trait leaves alone."""
        other = copy.copy(self)
        other.traits = [trait for trait in self.traits if not isinstance(trait, trait_class)]
        return other

    def api(self, *args, **kw):
        return next(self.turn).api(*args, **kw)

    def must(self, *args, **kw):
        return next(self.turn).must(*args, **kw)


class Watch:
    """Fails if a sanitizer has reported something since the last look, or if a node has ended."""

    def __init__(self, nodes):
        self.offsets = dict.fromkeys(nodes, 0)

    def check_logs(self):
        reports = []
        for node, offset in self.offsets.items():
            with open(node.log_path, "rb") as log:
                log.seek(offset)
                found = SANITIZER_REPORT.search(log.read().decode(errors="replace"))
                self.offsets[node] = log.tell()
            if found:
                reports.append(f"node {node.id}: {found[0]}")
        assert not reports, "\n".join(reports)

    def check(self):
        """Starts ended nodes again, so that one crash fails one case."""
        ended = {node: f"node {node.id} ended with {node.process.returncode}: {node.tail()}"
                 for node in self.offsets if not node.alive()}
        for node in ended:
            node.start(wait=False)
        for node in self.offsets if ended else ():
            node.wait_ready(60)
        self.check_logs()
        assert not ended, "\n".join(ended.values())


class Place:
    """The nodes of a run and its administrator. `traits`: those of its condition (conditions.py)."""

    def __init__(self, nodes, folder, traits=(), cluster=None):
        self.traits, self.cluster, self.watch = traits, cluster, Watch(nodes)
        self.nodes, self.folder = nodes, str(folder)
        self.numbers = itertools.count()
        first = nodes[0].admin()
        self.admin = self.client(token=first.authorization[7:])
        self.api_token = first.must("POST", "/auth/token/generate", {"label": "upstream"})["token"]
        # After this run the daily retention is not due, so it can't delete what a test is still looking at.
        self.run_retention()

    def run_retention(self):
        job = start_retention(self.admin)
        for client in self.admin.clients:  # nobody acknowledges its end, so nodes show it one after the other
            row = wait_job([client.node], job, client.authorization)
            assert row["state"] == "done", row

    def client(self, **identity):
        return Rotating(self.nodes, self.folder, self.traits, **identity)

    @functools.cached_property
    def cli(self):
        return admin_cli(self.nodes[0])

    def repository(self, kind, suffix="", **keys):
        """The name of a new repository. `suffix`: "", "-proxy" or "-group"."""
        name = f"r{next(self.numbers)}"
        if suffix != "-group":
            keys["storage"] = "default"
        self.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name + suffix, **keys}})
        return name

    def configure(self, repo, **keys):
        self.admin.must("PATCH", f"/repositories/{repo}", {"repo": keys})

    def publish(self, kind, repo, package, version, content="x"):
        response = kind.publish(self.admin, repo, package, version, content)
        assert response.status < 300, response

    def filled(self, kind, packages, versions=("1.0.0",), **keys):
        """A new hosted repository with these versions of each package."""
        repo = self.repository(kind, **keys)
        for package, version in itertools.product(packages, versions):
            self.publish(kind, repo, package, version)
        return repo

    def group(self, kind, *members, **keys):
        return self.repository(kind, "-group", members=members, **keys)

    def proxy(self, kind, hosted, **keys):
        """A proxy whose upstream is a repository of ours."""
        remote = {"url": f"http://127.0.0.1:{self.nodes[0].port}{kind.upstream(hosted)}",
                  "token": self.api_token}
        return self.proxy_of(kind, [remote], **keys)

    def proxy_of(self, kind, remotes, **keys):
        """A proxy that asks its remotes for each index again."""
        return self.repository(kind, "-proxy", remotes=remotes,
                               cache={"metadata": {"ttl": "0s"}, "negative": {"enabled": False}}, **keys)
