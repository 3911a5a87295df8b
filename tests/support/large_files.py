# SPDX-License-Identifier: Apache-2.0
"""A large upstream file that pauses and breaks where a test wants it, and clients that read in steps."""
import hashlib
import http.client
import threading

MIB = 1 << 20


class LargeFile:
    """It is a fault of an Upstream. Answers wait before the offset `limit` until `allow` raises it."""

    def __init__(self, data, limit=None, digest=False):
        self.data, self.limit = data, len(data) if limit is None else limit
        self.headers = {"ETag": '"first"', "Last-Modified": "Thu, 02 Jan 2020 03:04:05 GMT"}
        if digest:
            self.headers["X-Checksum-Sha256"] = hashlib.sha256(data).hexdigest()
        self.takes_ranges = self.takes_if_range = self.names_length = True
        self.head_status, self.range_most = 200, None
        self.starts = []  # These are the offsets at which the answers to GET began.
        self.changed, self.cuts = threading.Condition(), 0

    def allow(self, limit=None):
        with self.changed:
            self.limit = limit or len(self.data)
            self.changed.notify_all()

    def cut(self, limit=None):
        """The running answers break off, and later ones go on to `limit`."""
        with self.changed:
            self.cuts += 1
            self.allow(limit)

    def first_of(self, request):
        condition = request.headers["If-Range"] if self.takes_if_range else None
        if not self.takes_ranges or (condition and condition not in self.headers.values()):
            return 0
        return int(request.headers.get("Range", "bytes=0-")[6:].split("-")[0])

    def __call__(self, request):
        if request.command == "HEAD" and self.head_status != 200:
            request.answer(self.head_status, b"")
            return
        data, cuts, at = self.data, self.cuts, self.first_of(request)
        end = min(len(data), at + self.range_most) if at and self.range_most else len(data)
        framing = {"Content-Length": end - at} if self.names_length else {"Transfer-Encoding": "chunked"}
        if at:
            framing["Content-Range"] = f"bytes {at}-{end - 1}/{len(data)}"
        if request.command == "GET":
            self.starts.append(at)
        request.send_response(206 if at else 200)
        for name, value in {**self.headers, **framing, "Connection": "close"}.items():
            request.send_header(name, value)
        request.end_headers()
        while request.command == "GET" and at < end:
            with self.changed:
                self.changed.wait_for(lambda at=at: self.limit > at or self.cuts != cuts, 60)
                piece = data[at:min(self.limit, end)]
                if self.cuts != cuts or not piece:
                    return
            request.wfile.write(piece if self.names_length else b"%x\r\n%s\r\n" % (len(piece), piece))
            at += len(piece)
        if request.command == "GET" and not self.names_length:
            request.wfile.write(b"0\r\n\r\n")


class Download:
    """A GET on a connection of its own. The request is sent at once, and the answer is read on demand."""

    def __init__(self, client, path, headers=None):
        self.connection = http.client.HTTPConnection(client.node.host, client.node.port, 30)
        self.connection.request("GET", path, None, {"Authorization": client.authorization, **(headers or {})})
        self.response, self.body = None, b""

    def read(self, size=None):
        self.response = self.response or self.connection.getresponse()
        assert self.response.status in (200, 206), self.response.read()
        self.body += self.response.read(size)
        return self

    def finish(self):
        try:
            return self.read().body
        finally:
            self.connection.close()
