# SPDX-License-Identifier: Apache-2.0
"""An upstream that answers each GET after 20 ms with 64 KiB, which differ from path to path."""
import asyncio
import contextlib
import multiprocessing
import os
import socket

DELAY_S, FILE_BYTES = 0.02, 65536
HEAD = b"HTTP/1.1 200 OK\r\nContent-Type: application/octet-stream\r\nContent-Length: %d\r\n\r\n" % FILE_BYTES
FILLER = os.urandom(FILE_BYTES)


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
        if not self.transport.is_closing():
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
