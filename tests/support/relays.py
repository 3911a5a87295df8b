# SPDX-License-Identifier: Apache-2.0
"""An upstream for any format: it passes requests on to a hosted repository and changes the answers."""
import contextlib
import email.utils
import http.client
import itertools
import time

from upstream import Upstream

WEB_PAGE = b"<!DOCTYPE html>\n<html><body><p>Sign in to use this network<br></body></html>\n"
PASSED_HEADERS = ("Content-Type", "Last-Modified", "Location", "Docker-Content-Digest", "X-Terraform-Get")
# pakx limits the requests of each address, and these tests are faster than any client. It is a list, because
# a generator fails if two threads ask it at once.
SOURCES = itertools.cycle([(f"127.0.1.{n}", 0) for n in range(1, 251)])


def days_ago(days):
    return email.utils.formatdate(time.time() - days * 86400, usegmt=True)


class Answer:
    def __init__(self, status, headers, body):
        self.status, self.headers, self.body = status, headers, body

    def become_web_page(self):
        self.headers, self.body = {"Content-Type": "text/html"}, WEB_PAGE

    def become_noise(self):
        self.headers, self.body = {"Content-Type": "application/octet-stream"}, b"service is in maintenance\n"


class Relay(Upstream):
    """It sends no checksum headers, like most servers. `files` come before those of the repository."""

    def __init__(self, place):
        super().__init__()
        self.place, self.every = place, self.relay
        self.token = None                      # that each request needs
        self.change = lambda answer: None      # edits an Answer
        self.real_path = lambda path: path     # the repository's path for a requested one

    def ask(self, request):
        if request.path in self.files:
            return Answer(200, {"Last-Modified": days_ago(0)}, self.files[request.path])
        headers = {name: request.headers[name] for name in ("Host", "Accept") if name in request.headers}
        headers["Authorization"] = f"Bearer {self.place.api_token}"
        port = self.place.nodes[0].port
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, 30, next(SOURCES))) as node:
            node.request("GET", self.real_path(request.path), headers=headers)
            got = node.getresponse()
            passed = {name: got.headers[name] for name in PASSED_HEADERS if name in got.headers}
            return Answer(got.status, passed, got.read())

    def relay(self, request):
        request.close_connection = True  # so that no thread outlives the relay
        if self.token and request.headers.get("Authorization") != f"Bearer {self.token}":
            answer = Answer(401, {}, b"wrong credentials")
        else:
            answer = self.ask(request)
            self.change(answer)
        request.answer(answer.status, answer.body, {**answer.headers, "Connection": "close"})

    def repair(self):
        self.change = lambda answer: None

    def remote(self, kind, hosted, **keys):
        return {"url": self.url + kind.upstream(hosted), **keys}


class RelayedPackage:
    """A hosted repository with version 1.0.0 of a package, and a relay that offers it to proxies."""

    def __init__(self, place, kind, relay):
        self.place, self.kind, self.relay, self.admin = place, kind, relay, place.admin
        self.package = kind.packages[0]
        self.hosted = place.filled(kind, [self.package])
        self.name = kind.proxied(self.hosted, self.package)  # in proxies
        self.data = kind.download(self.admin, self.hosted, self.package, "1.0.0").body

    def publish(self, version):
        self.place.publish(self.kind, self.hosted, self.package, version)

    def remote(self, **keys):
        return self.relay.remote(self.kind, self.hosted, **keys)

    def proxy(self, remote=None, **keys):
        return self.place.proxy_of(self.kind, [self.remote(**remote or {})], **keys)

    def group(self, *members, **keys):
        return self.place.group(self.kind, *members, **keys)

    def proxy_and_group(self, **keys):
        """Each has a cache of its own."""
        return self.proxy(**keys), self.group(self.proxy(**keys))

    def versions(self, repo):
        return self.kind.versions(self.admin, repo, self.name)

    def get(self, repo, version="1.0.0"):
        """Reads the index first, as clients do."""
        if self.kind.has_index and self.kind.index(self.admin, repo, self.name).status == 200:
            self.versions(repo)
        return self.kind.download(self.admin, repo, self.name, version)
