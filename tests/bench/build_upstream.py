# SPDX-License-Identifier: Apache-2.0
"""Records what a project downloads, and replays it on loopback with the delay of a public registry."""

import gzip
import hashlib
import json
import socket
import tempfile
import time
import zipfile
from dataclasses import dataclass, field
from pathlib import Path
from urllib.parse import unquote

from load import say
from tools import TOOLS, locked
from upstream import Upstream

DELAY_SECONDS = 0.030
INDEX_TTL_MINUTES = 10  # Pantera's default
FILE_TTL_MINUTES = 7 * 24 * 60
LAST_MODIFIED = "Mon, 01 Jan 2024 00:00:00 GMT"
OWN_URL = "http://upstream.invalid"  # in a recorded index, stands for the address that the client used


@dataclass
class File:
    path: str
    body: bytes
    headers: dict = field(default_factory=dict)
    is_index: bool = False


def recording(project):
    """The project's files. They are recorded again only if its parameters change."""
    folder = Path(TOOLS, "recorded-builds")
    path = folder / f"{project.kind}-{hashlib.sha256(repr(project).encode()).hexdigest()[:12]}.zip"
    with locked(folder):
        if not path.exists():
            say(f"recording {path}")
            record(project, path)
    with zipfile.ZipFile(path) as archive:
        return [File(body=archive.read(entry), **json.loads(entry.comment)) for entry in archive.infolist()]


def record(project, path):
    partial = path.with_suffix(".partial")
    with zipfile.ZipFile(partial, "w") as archive, tempfile.TemporaryDirectory() as folder:
        for number, file in enumerate(project.record(Path(folder))):
            entry = zipfile.ZipInfo(str(number))
            entry.comment = json.dumps({k: v for k, v in vars(file).items() if k != "body"}).encode()
            archive.writestr(entry, file.body)
    partial.rename(path)


def response(file, host):
    """The body and the headers. Only nginx reads X-Accel-Expires, which tells it how long to cache."""
    body, headers = file.body, {"Content-Type": "application/octet-stream", **file.headers}
    if file.is_index and OWN_URL.encode() in body:
        body = gzip.compress(body.replace(OWN_URL.encode(), f"http://{host}".encode()), 4)
        headers["Content-Encoding"] = "gzip"
    headers["ETag"] = f'"{hashlib.md5(body).hexdigest()}"'
    headers["Last-Modified"] = LAST_MODIFIED
    headers["X-Accel-Expires"] = 60 * (INDEX_TTL_MINUTES if file.is_index else FILE_TTL_MINUTES)
    return body, headers


class Replay(Upstream):
    def __init__(self, project):
        self.recorded, self.responses, self.delay = recording(project), {}, DELAY_SECONDS
        super().__init__()
        self.every = self.respond
        self.prepare(self.port)

    def prepare(self, port):
        """Makes the responses for the clients of this port in advance, so that no build waits for gzip."""
        host = f"127.0.0.1:{port}"
        self.responses[host] = {file.path: response(file, host) for file in self.recorded}

    def respond(self, request):
        request.connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        time.sleep(self.delay)
        body, headers = self.responses[request.headers["Host"]].get(unquote(request.path), (None, None))
        if body is None:
            request.answer(404, b"")
        elif request.headers["If-None-Match"] == headers["ETag"]:
            request.answer(304, b"", {k: v for k, v in headers.items() if not k.startswith("Content-")})
        else:
            request.answer(200, body, headers)
