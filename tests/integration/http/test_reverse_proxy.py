# SPDX-License-Identifier: Apache-2.0
"""nginx with the configuration from docs/operate/reverse-proxy.md, in front of three nodes."""
import http.client
import os
import re
import ssl
import subprocess

import pytest

from pantera import ROOT, Client, free_port, wait_until


@pytest.fixture
def front(make_cluster, tmp_path):
    """The cluster and nginx's port. Only addresses and the names of files differ from the page."""
    cluster = make_cluster(config={"http_server": {"trusted_proxies": ["127.0.0.1/32"]}})
    with open(os.path.join(ROOT, "docs/operate/reverse-proxy.md"), encoding="utf-8") as f:
        page = re.search(r"```nginx\n(.*?)```", f.read(), re.S).group(1)
    port, certs = free_port(), os.path.join(cluster.dir, "certs")
    for node in cluster.nodes:
        page = page.replace(f"node-{node.id}.example:8080", f"127.0.0.1:{node.port}")
        page = page.replace(f"node-{node.id}.example:8086", f"127.0.0.1:{node.api_port}")
    page = page.replace("listen 443 ssl", f"listen 127.0.0.1:{port} ssl")
    page = page.replace("/etc/nginx/registry.", f"{certs}/node-1.")
    (tmp_path / "nginx.conf").write_text(
        f"daemon off; pid {tmp_path}/nginx.pid; error_log stderr; events {{}}\n"
        f"http {{ access_log off; client_body_temp_path {tmp_path}/body;\n{page}}}\n")
    with open(tmp_path / "nginx.log", "wb") as log:
        nginx = subprocess.Popen(["nginx", "-p", tmp_path, "-c", tmp_path / "nginx.conf"], stderr=log)
    yield cluster, port
    nginx.terminate()
    assert nginx.wait(20) == 0


class Outside(Client):
    """A client that sees only nginx."""

    def __init__(self, port, token):
        super().__init__(None, token=token)
        self.port = port

    def connection(self, port):
        return http.client.HTTPSConnection("127.0.0.1", self.port, context=ssl._create_unverified_context())

    def ask(self, method, path, body=None):
        return self.request(0, method, path, body)


def test_nginx(front):
    """Clients see one https registry. When a node dies, they notice nothing."""
    cluster, port = front
    token = cluster.leader().admin().authorization.removeprefix("Bearer ")
    client = Outside(port, token)
    wait_until("nginx", lambda: client.ask("GET", "/.ready").status == 200)
    challenges = Outside(port, None).ask("GET", "/v2/").headers.get_all("WWW-Authenticate")
    assert f'realm="https://127.0.0.1:{port}/v2/token"' in " ".join(challenges)
    assert client.ask("GET", "/api/v1/auth/me").status == 200
    assert b"<html" in client.ask("GET", "/console/").body
    large = os.urandom(20 << 20)
    assert client.ask("PUT", "/files/large", large).status == 201
    assert client.ask("GET", "/files/large").body == large

    cluster.leader().kill()
    for n in range(30):
        assert client.ask("PUT", f"/files/{n}", b"%d" % n).status == 201
        assert client.ask("GET", f"/files/{n}").body == b"%d" % n
