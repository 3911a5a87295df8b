# SPDX-License-Identifier: Apache-2.0
"""Behind a load balancer: the client's address counts, not the balancer's, and URLs are those that clients
see. The headers of everybody else are ignored. A balancer may speak HTTP, or forward TCP and begin with a
PROXY protocol header."""
import http.client
import json
import os
import socket
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from pantera import PASSWORD, ROOT, Client, wait_until

WRONG = {"name": "ci", "pass": "not the password"}


def sign_in(client, body, headers=None):
    r = client.request(client.node.api_port, "POST", "/api/v1/auth/token", json.dumps(body).encode(), headers)
    return r.status


def lock_out(client, headers=None):
    """A job with a wrong password, until it is told to wait."""
    for _ in range(30):
        if (status := sign_in(client, WRONG, headers)) == 429:
            return
        assert status == 401
    raise AssertionError("never locked out")


def use_up_reserve(client, headers=None):
    def guess(number):
        return sign_in(client, WRONG | {"pass": f"guess {number}"}, headers)

    with ThreadPoolExecutor(10) as pool:
        assert 200 not in pool.map(guess, range(10))


def test_clients_behind_a_trusted_proxy(make_node):
    node = make_node({"http_server": {"trusted_proxies": ["127.0.0.0/8"]}})
    admin = node.admin()
    admin.put_user("ci", PASSWORD)
    right = {"name": "ci", "pass": PASSWORD}
    job, other = {"X-Forwarded-For": "6.6.6.6, 192.0.2.1"}, {"Forwarded": "for=\"[2001:db8::2]:99\""}
    lock_out(Client(node), job)
    use_up_reserve(Client(node), job)
    # The right password too, and whatever the job writes in front of its address.
    assert sign_in(Client(node), right, {"X-Forwarded-For": "7.7.7.7, 192.0.2.1"}) == 429
    assert sign_in(Client(node), right, other) == 200
    failed = admin.must("GET", "/audit?action=login.failed&size=100")["items"]
    assert {r["address"] for r in failed} == {"192.0.2.1"}, failed
    assert admin.must("GET", "/audit?action=login&size=1")["items"][0]["address"] == "2001:db8::2"
    assert b'"client.ip":"192.0.2.1"' in node.log()
    # URLs, and the host that a page's Origin is compared with
    seen = {"X-Forwarded-Proto": "https", "X-Forwarded-Host": "registry.example"}
    r = Client(node).request(node.port, "GET", "/v2/", None, seen)
    assert 'realm="https://registry.example/' in str(r.headers.get_all("WWW-Authenticate"))
    admin.put_repo("files")
    basic = Client(node, "admin", PASSWORD)
    for origin, status in (("https://registry.example", 201), (f"http://127.0.0.1:{node.port}", 403)):
        assert basic.repo("PUT", "/files/x", b"x", {**seen, "Origin": origin}).status == status


def test_headers_of_others_are_ignored(make_node):
    node = make_node()
    lock_out(Client(node), {"X-Forwarded-For": "192.0.2.1"})
    assert sign_in(Client(node), WRONG, {"X-Forwarded-For": "192.0.2.2", "Forwarded": "for=192.0.2.2"}) == 429
    r = Client(node).request(node.port, "GET", "/v2/", None, {"X-Forwarded-Host": "evil.example"})
    assert "evil.example" not in str(r.headers.get_all("WWW-Authenticate"))


PROXY = "127.0.0.2"
V2 = b"\r\n\r\n\0\r\nQUIT\n"
LOCAL = V2 + b"\x20\0\0\0"


class Proxied(Client):
    """Its connections come from PROXY and begin with `header`, before TLS."""

    def __init__(self, node, header=LOCAL, **kw):
        super().__init__(node, **kw)
        self.header = header

    def connection(self, port):
        pool = self.local.__dict__.setdefault("pool", {})
        if port not in pool:
            c = pool[port] = http.client.HTTPConnection("127.0.0.1", port, timeout=self.timeout,
                                                        source_address=(PROXY, 0))
            c.connect()
            c.sock.sendall(self.header)
            if "ssl" in self.node.config:
                context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
                c.sock = context.wrap_socket(c.sock)
        return pool[port]


def logged(node, text):
    with open(node.log_path, encoding="utf-8") as f:
        return text in f.read()


@pytest.mark.parametrize("tls", (False, True))
def test_clients_behind_a_proxy_that_forwards_tcp(make_node, tmp_path, tls):
    config = {"http_server": {"trusted_proxies": [PROXY], "proxy_protocol": True, "api_proxy_protocol": True}}
    if tls:
        certs = str(tmp_path / "certs")
        subprocess.run([os.path.join(ROOT, "scripts/certs"), certs, "1"], check=True)
        config["ssl"] = {"enabled": True, "cert": f"{certs}/node-1.pem", "key": f"{certs}/node-1.key"}
    node = make_node(config, start=False).start(wait=False)
    wait_until("ready", node.announced)
    admin = Proxied(node, user="admin", password=PASSWORD)
    admin.put_user("ci", PASSWORD)
    right = {"name": "ci", "pass": PASSWORD}
    job = Proxied(node, b"PROXY TCP4 192.0.2.1 127.0.0.1 4711 443\r\n")
    addresses = socket.inet_pton(socket.AF_INET6, "2001:db8::2") + bytes(16)
    other = Proxied(node, V2 + b"\x21\x21\0\x24" + addresses + b"\x12\x67\x01\xbb")
    lock_out(job)
    use_up_reserve(job)
    assert sign_in(job, right, {"X-Forwarded-For": "192.0.2.2"}) == 429  # a client's word
    # A proxy that forwards TCP does not know these headers, so a nameless client may not use them either.
    assert sign_in(Proxied(node, b"PROXY UNKNOWN\r\n"), WRONG, {"X-Forwarded-For": "192.0.2.3"}) == 401
    assert sign_in(other, right) == 200
    failed = admin.must("GET", "/audit?action=login.failed&size=100")["items"]
    assert {r["address"] for r in failed} == {"192.0.2.1", PROXY}, failed
    assert admin.must("GET", "/audit?action=login&size=1")["items"][0]["address"] == "2001:db8::2"
    assert job.repo("GET", "/.health").status == 200
    wait_until("a line of the access log", lambda: logged(node, '"client.ip":"192.0.2.1"'))
    # Nobody else may connect, and a proxy not without a header: the log says what to do.
    for client, remedy in ((Client(node), "add it to meta.http_server.trusted_proxies"),
                           (Proxied(node, b""), "or turn off meta.http_server.proxy_protocol")):
        with pytest.raises((OSError, http.client.HTTPException)):
            client.repo("GET", "/.health")
        wait_until(remedy, lambda text=remedy: logged(node, text))


def test_urls_have_the_scheme_of_the_client(make_node, tmp_path):
    """Also if only the way from the proxy to the node has TLS."""
    subprocess.run([f"{ROOT}/scripts/certs", tmp_path, "1"], check=True)
    tls = {"enabled": True, "cert": f"{tmp_path}/node-1.pem", "key": f"{tmp_path}/node-1.key"}
    node = make_node({"ssl": tls, "http_server": {"trusted_proxies": ["127.0.0.0/8"]}}, start=False)
    wait_until("the node", node.start(wait=False).announced)
    context = ssl.create_default_context(cafile=tmp_path / "ca.pem")
    for said, scheme in ("http", "http"), ("https", "https"), ("gopher", "https"):
        c = http.client.HTTPSConnection("127.0.0.1", node.port, context=context)
        c.request("GET", "/v2/", headers={"X-Forwarded-For": "192.0.2.1", "X-Forwarded-Proto": said})
        assert f'realm="{scheme}://' in c.getresponse().getheader("WWW-Authenticate")
