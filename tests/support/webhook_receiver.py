# SPDX-License-Identifier: Apache-2.0
"""A server on loopback that takes the events of webhooks."""
import http.server
import json
import threading

from pantera import wait_until


class Receiver(http.server.ThreadingHTTPServer):
    """Keeps each request. `answer(event)` gives the status, or the status and headers."""

    daemon_threads = True

    def __init__(self, port=0):
        super().__init__(("127.0.0.1", port), Handler)
        self.url = f"http://127.0.0.1:{self.server_port}/hook"
        self.requests, self.taken, self.answer = [], [], lambda event: 204
        threading.Thread(target=self.serve_forever, args=(0.02,), daemon=True).start()

    def paths(self):
        return [event["data"].get("path") for event in self.taken]

    def wait(self, *paths):
        wait_until(f"the events of {paths[:3]}", lambda: set(paths) <= set(self.paths()), 120)

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()

    def handle_error(self, request, client_address):
        """A killed node leaves broken connections."""


class Handler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        event = json.loads(body)
        self.server.requests.append({"headers": dict(self.headers), "body": body})
        answer = self.server.answer(event)
        status, headers = answer if isinstance(answer, tuple) else (answer, {})
        if status < 300:
            self.server.taken.append(event)
        self.send_response(status)
        for name, value in {"Content-Length": "0", **headers}.items():
            self.send_header(name, value)
        self.end_headers()

    def log_message(self, *_):
        pass
