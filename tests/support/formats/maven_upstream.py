# SPDX-License-Identifier: Apache-2.0
"""A mock upstream for the proxies of maven, gradle, go and helm."""
import email.utils
import hashlib
import http.server
import re
import threading
import time

import pytest


def asked(node, only=""):
    """Requests to upstream so far; only: of these outcomes, a pattern."""
    text = node.client().request(node.metrics_port, "GET", "/metrics").body.decode()
    lines = re.findall(r"^pantera_proxy_upstream_requests_total\{(.*)\} (\d+)$", text, re.M)
    return sum(int(n) for labels, n in lines if re.search(f'result="({only})', labels))


class Upstream:
    """A folder of files with dates, which may be anything; counts what is asked, and for its head only."""

    def __init__(self):
        self.files, self.asked, self.heads, self.down, self.headless = {}, [], [], False, 0
        outer = self

        class Handler(http.server.BaseHTTPRequestHandler):
            protocol_version = "HTTP/1.1"

            def do_GET(self):  # pylint: disable=invalid-name
                head = self.command == "HEAD"
                (outer.heads if head else outer.asked).append(self.path)
                data, age = outer.files.get(self.path, (None, 0))
                self.send_response(503 if outer.down else outer.headless if head and outer.headless
                                   else 404 if data is None else 200)
                data = b"" if data is None or outer.down else data
                if age is not None:
                    date = email.utils.formatdate(time.time() - age * 86400, usegmt=True)
                    self.send_header("Last-Modified", date)
                self.send_header("Content-Length", str(len(data)))
                self.end_headers()
                if not head:
                    self.wfile.write(data)

            do_HEAD = do_GET  # pylint: disable=invalid-name

            def log_message(self, *args):
                pass

        self.server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        self.url = f"http://127.0.0.1:{self.server.server_port}"
        threading.Thread(target=self.server.serve_forever, args=(0.05,), daemon=True).start()

    def put(self, path, data, age=1000.0, sha1=None):
        self.files[path] = (data, age)
        self.files[path + ".sha1"] = ((sha1 or hashlib.sha1(data).hexdigest()).encode(), age)

    def version(self, artifact, version, age):
        base = f"/org/up/{artifact}/{version}/{artifact}-{version}"
        self.put(base + ".jar", f"jar {version}".encode(), age)
        self.put(base + ".pom", "<project><modelVersion>4.0.0</modelVersion><groupId>org.up</groupId>"
                 f"<artifactId>{artifact}</artifactId><version>{version}</version></project>".encode(), age)

    def metadata(self, artifact, listed, age):
        when = time.strftime("%Y%m%d%H%M%S", time.gmtime(time.time() - age * 86400))
        self.put(f"/org/up/{artifact}/maven-metadata.xml", (
            f"<metadata><groupId>org.up</groupId><artifactId>{artifact}</artifactId><versioning>"
            f"<latest>{listed[-1]}</latest><release>{listed[-1]}</release><versions>"
            + "".join(f"<version>{v}</version>" for v in listed)
            + f"</versions><lastUpdated>{when}</lastUpdated></versioning></metadata>").encode(), age)


@pytest.fixture
def upstream():
    u = Upstream()
    yield u
    u.server.shutdown()
