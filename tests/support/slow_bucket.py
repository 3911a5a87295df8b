# SPDX-License-Identifier: Apache-2.0
"""An S3 bucket in the test's memory that answers reads late. It checks no signatures, which makes it cheap
enough to stand behind every request of a suite. Tests of the S3 protocol use the real servers of s3.py."""
import contextlib
import hashlib
import http.server
import threading
import time
from urllib.parse import parse_qsl, unquote, urlsplit

from upstream import Server

READ_DELAY_SECONDS = 0.005


class BucketHandler(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True
    wbufsize = -1

    def log_message(self, *_):
        pass

    def handle_expect_100(self):
        super().handle_expect_100()
        self.wfile.flush()
        return True

    def answer(self, status, body=b"", headers=None):
        if self.target()[0].startswith("blobs/"):
            self.server.calls.append((self.command, self.target()[0], "Range" in self.headers))
            if self.server.is_gated(self.command, self.target()[0]):
                self.server.gate.wait()
        self.send_response_only(status)
        for name, value in {"Content-Length": len(body), **(headers or {})}.items():
            self.send_header(name, value)
        self.end_headers()
        if self.command != "HEAD":
            self.wfile.write(body)

    def target(self):
        url = urlsplit(self.path)
        return unquote(url.path)[len("/bucket/"):], dict(parse_qsl(url.query, keep_blank_values=True))

    def body(self):
        return self.rfile.read(int(self.headers.get("Content-Length", 0)))

    def listing(self, prefix):
        entries = "".join(f"<Contents><Key>{key}</Key><Size>{len(data)}</Size></Contents>"
                          for key, data in sorted(self.server.objects.copy().items())
                          if key == prefix or key.rpartition("/")[0] == prefix.rstrip("/"))
        return f"<ListBucketResult><IsTruncated>false</IsTruncated>{entries}</ListBucketResult>".encode()

    def do_GET(self):
        key, query = self.target()
        self.server.reads.append(key)
        time.sleep(READ_DELAY_SECONDS)
        data = self.server.objects.get(key)
        if "uploads" in query:
            self.answer(200, b"<ListMultipartUploadsResult></ListMultipartUploadsResult>")
        elif not key:
            self.answer(200, self.listing(query.get("prefix", "")))
        elif data is None:
            self.answer(404, b"<Error><Code>NoSuchKey</Code></Error>")
        elif "Range" in self.headers:
            first, last = map(int, self.headers["Range"].removeprefix("bytes=").split("-"))
            self.answer(206, data[first:last + 1], {"Content-Range": f"bytes {first}-{last}/{len(data)}"})
        else:
            self.answer(200, data)

    def do_HEAD(self):
        self.do_GET()

    def do_PUT(self):
        (key, query), data = self.target(), self.body()
        if "partNumber" in query:
            assert query["uploadId"] == self.server.upload_id
            self.server.parts[key][int(query["partNumber"])] = data
        else:
            self.server.objects[key] = data
        self.answer(200, headers={"ETag": f'"{self.server.etag_start}{hashlib.md5(data).hexdigest()}"'})

    def do_POST(self):
        key, query = self.target()
        self.body()
        if "uploads" in query:
            self.server.parts[key] = {}
            self.answer(200, b"<InitiateMultipartUploadResult><UploadId>%s</UploadId>"
                             b"</InitiateMultipartUploadResult>" % self.server.upload_id.encode())
        else:
            self.server.objects[key] = b"".join(
                data for _, data in sorted(self.server.parts.pop(key).items()))
            self.answer(200, b"<CompleteMultipartUploadResult><ETag>1</ETag></CompleteMultipartUploadResult>")

    def do_DELETE(self):
        key, query = self.target()
        (self.server.parts if "uploadId" in query else self.server.objects).pop(key, None)
        self.answer(204)


class SlowBucket(Server):
    def __init__(self, host="127.0.0.1", tls=None):
        super().__init__((host, 0), BucketHandler)
        if tls:
            self.socket = tls.wrap_socket(self.socket, server_side=True)
        self.objects, self.parts, self.reads = {}, {}, []
        self.calls = []  # (method, key, has a range) of each request for a stored file
        self.gate, self.is_gated = threading.Event(), lambda _method, _key: True
        self.gate.set()
        self.upload_id, self.etag_start = "1", ""
        threading.Thread(target=self.serve_forever, args=(0.1,), daemon=True).start()

    def storage(self):
        return {"type": "s3", "bucket": "bucket", "region": "us-east-1", "path-style": True,
                "endpoint": f"http://127.0.0.1:{self.server_port}",
                "credentials": {"type": "basic", "accessKeyId": "any", "secretAccessKey": "unchecked"}}

    @contextlib.contextmanager
    def held_back(self):
        """Requests for stored files get no response until the block ends."""
        self.gate.clear()
        try:
            yield
        finally:
            self.gate.set()

    def close(self):
        self.shutdown()
        self.server_close()
