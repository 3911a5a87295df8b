# SPDX-License-Identifier: Apache-2.0
"""The access log says why each request ended and where it waited, and has no secrets."""
import http.client
import json
import os
import re
import signal
import socket
import threading
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from pathlib import Path

import pytest

from conditions import CONDITIONS, KINDS, SlowBucket
from drivers import FORMATS
from pantera import ROOT, Client, Node, process_stat, wait_until
from upstream import Upstream

DELAY = 0.6
SECRET = "never-in-the-log-0123456789"
NPM = KINDS["npm"]


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    with CONDITIONS["one node"].place(tmp_path_factory.mktemp("record")) as running:
        yield running


@pytest.fixture(name="up")
def _up():
    with closing(Upstream()) as upstream:
        yield upstream


class Traced:
    """A client that finds the log's lines of its own requests."""

    def __init__(self, node, client):
        self.node, self.client, self.folder = node, client, getattr(client, "folder", None)
        self.id, self.count, self.since = str(uuid.uuid4()), 0, os.path.getsize(node.log_path)

    def repo(self, method, path, body=None, headers=None):
        self.count += 1
        return self.client.repo(method, path, body, {**(headers or {}), "X-Request-Id": self.id})

    def lines(self):
        def written():
            texts = Path(self.node.log_path).read_bytes()[self.since:].split(b"\n")[:-1]
            return [json.loads(text) for text in texts if f'"http.request.id":"{self.id}"'.encode() in text]
        wait_until("the lines", lambda: len(written()) >= self.count)
        return written()

    def line(self, *request):
        self.repo(*request)
        return self.lines()[-1]

    def assert_waited(self, place):
        lines = self.lines()
        assert sum(line.get(f"pantera.wait.{place}_us", 0) for line in lines) > DELAY * 1e6 / 4, lines
        for line in lines:
            assert sum(us for key, us in line.items() if ".wait." in key) <= line["event.duration_us"]

    def assert_reasons(self):
        refusals = [line for line in self.lines() if line["http.response.status_code"] >= 400]
        assert refusals
        assert not [line for line in refusals if not line.get("error.message")]
        assert SECRET.encode() not in self.node.log(self.since)
        return refusals


def traced(site):
    return Traced(site.nodes[0], site.admin)


def proxy_of(admin, up, kind="file"):
    name = f"p{uuid.uuid4().hex[:8]}"
    remote = {"url": up.url, "username": "reader", "password": SECRET}
    repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [remote]}
    admin.must("PUT", f"/repositories/{name}", {"repo": repo})
    return name


@contextmanager
def stopped(pids, seconds=DELAY):
    def send(number):
        for pid in pids:
            os.kill(pid, number)
    send(signal.SIGSTOP)
    timer = threading.Timer(seconds, send, [signal.SIGCONT])
    timer.start()
    yield
    timer.join()


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_refusals_of_a_format_have_reasons(site, up, kind):
    up.every = Upstream.status(500)
    client, hosted = traced(site), site.repository(kind)
    kind.index(client, proxy_of(site.admin, up, kind.name), kind.proxied(hosted, kind.packages[0]))
    kind.index(client, hosted, kind.packages[0])
    client.client = site.client(token=SECRET)
    kind.index(client, hosted, kind.packages[0])
    for line in client.assert_reasons():
        if line["http.response.status_code"] == 502:
            assert "500" in line["error.message"], line


def test_refusals_of_every_route_have_reasons(tmp_path):
    stand_ins = {"nexus": {"enabled": True}, "artifactory": {"enabled": True}}
    node = Node(str(tmp_path), config={"dialects": stand_ins}).start()
    try:
        for table in Path(ROOT, "api").rglob("routes.def"):
            name, client = table.parent.name, Traced(node, Client(node, token=SECRET))
            port = node.port if name in stand_ins else node.api_port
            prefix = "" if name in ("api", *stand_ins) else f"/{name}"
            for method, pattern in re.findall(r'^ROUTE\((\w+), +"(.*?)"', table.read_text(), re.MULTILINE):
                path = prefix + re.sub(r"[:*]\w+", "x", pattern) + f"?token={SECRET}"
                client.client.request(port, method, path, None, {"X-Request-Id": client.id})
                client.count += 1
            for line in client.assert_reasons():
                assert line["error.message"] != http.client.responses[line["http.response.status_code"]], line
    finally:
        node.stop()


def test_a_password_as_the_name_stays_out(site):
    node = site.nodes[0]
    client = Traced(node, Client(node, SECRET, "admin"))
    client.repo("GET", f"/{site.repository(NPM)}/a")
    client.assert_reasons()


@pytest.mark.long
def test_a_token_in_the_wrong_place_stays_out(site):
    client, repo = traced(site), site.repository(NPM)
    for token in (site.api_token, site.api_token.encode().hex(), "pakx_v1_" + "5e" * 32):
        assert client.line("DELETE", f"/{repo}/-/npm/v1/tokens/token/{token}")["url.path"].endswith("***")
        client.line("GET", f"/{repo}/{token}/a")
        assert token[10:50].encode() not in client.node.log(client.since)


@pytest.mark.long
def test_the_path_of_a_remote_stays_out(site, up):
    up.every = Upstream.status(401)
    client, remote = traced(site), {"url": f"{up.url.rstrip('/')}/t/{SECRET}", "token": "expired"}
    repo = {"type": "file-proxy", "storage": "default", "remotes": [remote]}
    site.admin.must("PUT", "/repositories/vendor", {"repo": repo})
    client.repo("GET", "/vendor/a")
    client.assert_reasons()
    assert b"rejected the configured credentials" in client.node.log(client.since)


@pytest.mark.long
@pytest.mark.parametrize("name, path", [("deb", "dists/stable/main/binary-amd64/Packages"),
                                        ("rpm", "repodata/primary.xml")])
def test_a_missing_index_is_named(site, name, path):
    kind = KINDS[name]
    repo = site.repository(kind)
    kind.publish(site.admin, repo, kind.packages[0], "1.0.0")
    assert path in traced(site).line("GET", f"/{repo}/{path}")["error.message"]


def test_member_cache_and_token(site, up):
    up.add("a", b"bytes")
    client, proxy = traced(site), proxy_of(site.admin, up)
    line = client.line("GET", f"/{proxy}/a")
    assert (line["pantera.member"], line["pantera.cache"]) == (proxy, "miss")
    assert line["pantera.upstream"] == up.url.rstrip("/")
    assert line["pantera.token.id"]
    wait_until("a hit", lambda: client.line("GET", f"/{proxy}/a")["pantera.cache"] == "hit")
    assert client.line("GET", f"/{proxy}/a")["pantera.cache"] == "hit"
    wait_until("a known 404", lambda: client.line("GET", f"/{proxy}/b")["pantera.cache"] == "negative")


def test_long_texts_and_ids(site):
    client, repo = traced(site), site.repository(KINDS["file"])
    client.id = "Root=1-67891233-abcdef;Self=".ljust(128, "a")
    for name in ('"' * 3000, "%22" * 300, "%C3%A4" * 120):
        line = client.line("GET", f"/{repo}/{name}", None, {"traceparent": f"00-{'a' * 32}-{'b' * 16}-01"})
        assert line["trace.id"] == "a" * 32
        assert line["error.message"]
    for wrong in ("0", "00-abc", f"00-{'0' * 32}-{'b' * 16}-01", f"00-{'a' * 32}-{'0' * 16}-01",
                  f"00-{'a' * 32}-{'b' * 16}-01-more"):
        assert "trace.id" not in client.line("GET", f"/{repo}/a", None, {"traceparent": wrong})


def test_a_client_gives_up(site, up):
    up.add("a", b"bytes")
    up.gate = threading.Event()
    client, proxy = traced(site), proxy_of(site.admin, up)
    with socket.create_connection(("127.0.0.1", client.node.port)) as connection:
        connection.sendall(f"GET /{proxy}/a HTTP/1.1\r\nHost: a\r\nX-Request-Id: {client.id}\r\n"
                           f"Authorization: Bearer {site.api_token}\r\n\r\n".encode())
        client.count += 1
        wait_until("the fetch", lambda: up.count("a"))
    up.gate.set()
    line, = client.lines()
    assert (line["pantera.client_gave_up"], line["event.outcome"]) == (True, "failure")


@pytest.mark.long
def test_an_answer_breaks_off(site, up):
    up.every = Upstream.cut(bytes(4 << 20), 3 << 20, DELAY)
    client = Traced(site.nodes[0], site.nodes[0].admin())
    with pytest.raises(http.client.IncompleteRead):
        client.repo("GET", f"/{proxy_of(site.admin, up)}/a")
    line = client.lines()[0]
    assert (line["http.response.status_code"], line["event.outcome"]) == (200, "failure")
    assert "UPSTREAM" in line["error.code"]
    assert "pantera.client_gave_up" not in line


def fetch_together(clients, up, kind):
    up.every = lambda h: time.sleep(DELAY) or h.answer(200, b'{"name":"a","versions":{}}')
    proxy = proxy_of(clients[0].client, up, kind)
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda client: client.repo("GET", f"/{proxy}/a"), clients))
    assert up.count("a") == 1
    for client in clients:
        client.assert_waited("upstream")


@pytest.mark.parametrize("kind", ["file", "npm"])
def test_waiting_for_upstream(site, up, kind):
    fetch_together([traced(site), traced(site)], up, kind)


def sandbox_stopped(node):
    """The starter stops first, or else it could start a helper that is missing from the list."""
    starter = node.descendants()[0]
    os.kill(starter, signal.SIGSTOP)
    wait_until("the starter has stopped", lambda: process_stat(starter)[0] == "T")
    return stopped(node.descendants())


def test_waiting_for_the_sandbox(site):
    repo, package = site.repository(NPM), NPM.packages[0]
    writer, *readers = (traced(site) for _ in range(3))
    with sandbox_stopped(writer.node):
        NPM.publish(writer, repo, package, "1.0.0")
    with sandbox_stopped(writer.node), ThreadPoolExecutor() as pool:
        list(pool.map(lambda reader: NPM.index(reader, repo, package), readers))
    for client in (writer, *readers):
        client.assert_waited("sandbox")


@pytest.mark.long
def test_waiting_for_the_store(tmp_path):
    with closing(SlowBucket()) as bucket:
        class Late(bucket.RequestHandlerClass):
            def parse_request(self):
                time.sleep(DELAY)
                return super().parse_request()

        bucket.RequestHandlerClass = Late
        config = {"storage": bucket.storage()}
        node = Node(str(tmp_path), config=config, env={"PANTERA_CACHE_BYTES": "0"}).start()
        try:
            admin = node.admin()
            admin.put_repo("files")
            for method, body in (("PUT", bytes(1 << 20)), ("GET", None)):
                client = Traced(node, admin)
                client.repo(method, "/files/a", body)
                client.assert_waited("store")
        finally:
            node.stop()


@pytest.mark.long
def test_waiting_in_a_cluster(tmp_path, up):
    with CONDITIONS["three nodes"].place(tmp_path) as site:
        fetch_together([Traced(node, node.admin()) for node in site.nodes], up, "file")
        follower = site.cluster.others(site.cluster.leader())[0]
        admin, others = follower.admin(), [node.process.pid for node in site.cluster.others(follower)]
        admin.put_repo("files")
        admin.put("/files/a", b"bytes")
        writer, reader = Traced(follower, admin), Traced(follower, admin)
        with stopped(others):
            writer.repo("PUT", "/files/b", b"other bytes")
        writer.assert_waited("commit")
        with stopped(others, 5):
            wait_until("the end of the lease", lambda: not follower.is_ready())
            reader.repo("GET", "/files/a")
        reader.assert_waited("lease")
