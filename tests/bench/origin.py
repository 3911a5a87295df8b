# SPDX-License-Identifier: Apache-2.0
"""An upstream that answers each GET after 20 ms with 64 KiB, which differ from path to path.
Below /maven, /npm and /pypi it is a registry that has every package, with old dates."""
import asyncio
import contextlib
import hashlib
import json
import multiprocessing
import os
import socket

DELAY_S, FILE_BYTES = 0.02, 65536
HEAD = b"HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nContent-Length: %d\r\n\r\n" % FILE_BYTES
FILLER = os.urandom(FILE_BYTES)
VERSIONS = [f"1.{minor}.0" for minor in range(100)]
RELEASED = "2024-01-01T00:00:00Z"


def npm_document(name):
    def version(number):
        file = f"{name}/-/{name}-{number}.tgz"
        return {"name": name, "version": number,
                "dependencies": {f"dependency-{n}": f"^1.{n}.0" for n in range(12)},
                "dist": {"tarball": file, "shasum": hashlib.sha1(file.encode()).hexdigest()}}

    return {"name": name, "dist-tags": {"latest": VERSIONS[-1]}, "time": dict.fromkeys(VERSIONS, RELEASED),
            "versions": {number: version(number) for number in VERSIONS}}


def pypi_page(name):
    files = [{"filename": file, "url": file, "upload-time": RELEASED,
              "hashes": {"sha256": hashlib.sha256(file.encode()).hexdigest()}}
             for file in (f"{name}-{number}.tar.gz" for number in VERSIONS)]
    return {"meta": {"api-version": "1.1"}, "name": name, "files": files}


def registry_answer(path):
    name = path.rstrip("/").rpartition("/")[2]
    status, kind, body = "200 OK", "application/octet-stream", b""
    jar = b"PK" + path.removesuffix(".sha1").encode() + FILLER[:16384]
    if path.startswith("/npm/"):
        kind, body = "application/json", json.dumps(npm_document(name)).encode()
    elif path.startswith("/pypi/"):
        kind, body = "application/vnd.pypi.simple.v1+json", json.dumps(pypi_page(name)).encode()
    elif path.endswith(".jar"):
        body = jar
    elif path.endswith(".jar.sha1"):
        body = hashlib.sha1(jar).hexdigest().encode()
    else:
        status = "404 Not Found"
    return (f"HTTP/1.1 {status}\r\nContent-Type: {kind}\r\nContent-Length: {len(body)}\r\n"
            "Last-Modified: Mon, 01 Jan 2024 00:00:00 GMT\r\n\r\n").encode() + body


class Connection(asyncio.Protocol):
    def __init__(self):
        self.transport, self.received = None, b""

    def connection_made(self, transport):
        self.transport = transport

    def data_received(self, data):
        *requests, self.received = (self.received + data).split(b"\r\n\r\n")
        for request in requests:
            path = request.split(b" ", 2)[1]
            asyncio.get_running_loop().call_later(DELAY_S, self.answer, path)

    def answer(self, path):
        if self.transport.is_closing():
            return
        if path.startswith((b"/maven/", b"/npm/", b"/pypi/")):
            self.transport.write(registry_answer(path.decode()))
        else:
            self.transport.write(b"".join((HEAD, path, memoryview(FILLER)[len(path):])))


async def serve(listener, protocol):
    server = await asyncio.get_running_loop().create_server(protocol, sock=listener, backlog=1024)
    await server.serve_forever()


@contextlib.contextmanager
def origin(protocol=Connection):
    """Runs the upstream in another process; gives its port."""
    with socket.create_server(("127.0.0.1", 0)) as listener:
        listener.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        process = multiprocessing.get_context("fork").Process(
            target=lambda: asyncio.run(serve(listener, protocol)))
        process.start()
        try:
            yield listener.getsockname()[1]
        finally:
            process.kill()
            process.join()
