# SPDX-License-Identifier: Apache-2.0
"""Holds each upstream response of a group's download in turn. Meanwhile the client leaves, a member is edited
or deleted, or the node loses its lease. The download must end with the right bytes or an error, and the next
one must work. With a sanitizer build as PANTERA_TEST_BINARY, any report in the nodes' logs fails the test."""
import contextlib
import http.client
import itertools
import socket
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from drivers import FORMATS
from pantera import Client, Cluster, wait_until
from places import Place
from relays import Relay

VERSION = "1.0.0"
# A checksum beside the file, an index for each package, and an index that alone can name the file.
IN_CI = ("maven", "npm", "deb")
KINDS = [pytest.param(kind, marks=() if kind.name in IN_CI else pytest.mark.long)
         for kind in FORMATS if kind.merges_members and kind.name != "docker"]


@pytest.fixture(name="three_nodes", scope="module")
def three_nodes_fixture(tmp_path_factory):
    folder = tmp_path_factory.mktemp("interrupted")
    cluster = Cluster(folder)
    try:
        cluster.start()
        yield Place(cluster.nodes, folder, cluster=cluster)
    finally:
        cluster.stop()


class LeavingClient(Client):
    """Another thread can close its connection."""

    def connection(self, port):
        connection = super().connection(port)
        self.socket = connection.sock
        return connection


class HeldDownload:
    """A group of two cold proxies. The response to upstream request number `held` waits for `release`."""

    def __init__(self, place, kind, origins, held, cleanup):
        self.place, self.kind, self.cleanup, self.held = place, kind, cleanup, held
        self.numbers, self.is_waiting, self.release = itertools.count(), threading.Event(), threading.Event()
        self.proxies = []
        for origin in origins:
            relay = cleanup.enter_context(contextlib.closing(Relay(place)))
            relay.change = self.hold
            self.proxies.append(place.proxy_of(kind, [relay.remote(kind, origin)]))
        cleanup.callback(self.release.set)
        self.group = place.group(kind, *self.proxies)
        self.node = place.nodes[-1]  # The relays read from the first one.
        self.client = LeavingClient(self.node, token=place.api_token)
        self.client.folder = place.folder

    def hold(self, _answer):
        if next(self.numbers) == self.held:
            self.is_waiting.set()
            self.release.wait(60)

    def download(self, client):
        try:
            return self.kind.download(client, self.group, self.kind.packages[0], VERSION)
        except (OSError, http.client.HTTPException):
            return None


# --- interruptions: each returns the statuses that the download may end with ---


def client_leaves(d):
    d.client.socket.shutdown(socket.SHUT_RDWR)
    return {None, 200}


def members_are_edited(d):
    for proxy in d.proxies:
        d.place.configure(proxy, description="edited")
    return {200}


def member_delete(d, proxy):
    d.place.configure(d.group, members=[other for other in d.proxies if other != proxy])
    d.place.admin.must("DELETE", f"/repositories/{proxy}")


def first_member_is_deleted(d):
    member_delete(d, d.proxies[0])
    return {200}


def supplier_is_deleted(d):
    member_delete(d, d.proxies[1])
    return {200, 404}


def lease_is_lost(d):
    def heal():
        d.place.cluster.heal()
        for node in d.place.nodes:
            node.wait_ready(60)

    d.cleanup.callback(heal)
    d.place.cluster.cut(d.node)
    wait_until("the node has lost its lease", lambda: not d.node.is_ready())
    return {200, 503}


@pytest.mark.parametrize("interrupt", [client_leaves, members_are_edited, first_member_is_deleted,
                                       supplier_is_deleted, lease_is_lost], ids=lambda f: f.__name__)
@pytest.mark.parametrize("kind", KINDS, ids=str)
def test_each_wait_can_be_interrupted(three_nodes, kind, interrupt):
    """The first upstream has only another version of the package."""
    place, package = three_nodes, kind.packages[0]
    origins = place.filled(kind, [package], ["1.1.0"]), place.filled(kind, [package], [VERSION])
    data = kind.download(place.admin, origins[1], package, VERSION).body
    for held in itertools.count():
        with ThreadPoolExecutor(1) as pool, contextlib.ExitStack() as cleanup:
            d = HeldDownload(place, kind, origins, held, cleanup)
            download = pool.submit(d.download, d.client)
            wait_until("a wait or the end", lambda d=d, f=download: d.is_waiting.is_set() or f.done())
            if not d.is_waiting.is_set():
                assert download.result().body == data
                assert held >= 2, "both upstreams were asked"
                break
            statuses = interrupt(d)
            d.release.set()
            got = download.result(60)
            print("response", held, "was held:", got and got.status)
            assert (got and got.status) in statuses, got
            assert not got or got.status != 200 or got.body == data
            if interrupt is lease_is_lost:
                place.cluster.heal()
            if interrupt is not supplier_is_deleted:
                wait_until("the next download works",
                           lambda d=d: getattr(d.download(place.admin), "body", None) == data, pause=0.2)
        place.watch.check()
