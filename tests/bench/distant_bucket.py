# SPDX-License-Identifier: Apache-2.0
"""A relay that makes an S3 server on loopback respond as late as a cloud's bucket."""

import asyncio
import collections
import contextlib
import re
import threading
import time

DELAY_SECONDS = 0.030
BUFFER_BYTES = 1 << 20
# Health probes and ownership renewals go on without any client, so they are not counted.
COUNTED_REQUEST = re.compile(rb"(GET|PUT) /(?!\S*(?:tests/health|owners))")


class DistantBucket:
    """`rate` limits each connection, in bytes a second. `requests` counts GETs and PUTs."""

    def __init__(self, port, rate=None):
        self.port, self.rate, self.requests = port, rate, collections.Counter()
        loop = asyncio.new_event_loop()
        listening = asyncio.start_server(self.connected, "127.0.0.1", 0, limit=BUFFER_BYTES)
        self.endpoint = f"http://127.0.0.1:{loop.run_until_complete(listening).sockets[0].getsockname()[1]}"
        threading.Thread(target=loop.run_forever, daemon=True).start()

    async def connected(self, reader, writer):
        back, forth = await asyncio.open_connection("127.0.0.1", self.port, limit=BUFFER_BYTES)
        await asyncio.gather(self.pipe(reader, forth), self.pipe(back, writer))

    async def pipe(self, source, sink):
        due = 0
        with contextlib.suppress(OSError), contextlib.closing(sink):
            while data := await source.read(BUFFER_BYTES):
                if request := COUNTED_REQUEST.match(data):
                    self.requests[request[1].decode()] += 1
                if data.startswith(b"HTTP/1.1 ") and not data.startswith(b"HTTP/1.1 100"):
                    await asyncio.sleep(DELAY_SECONDS)
                sink.write(data)
                await sink.drain()
                if self.rate:
                    due = max(due, time.monotonic() - 0.02) + len(data) / self.rate
                    await asyncio.sleep(due - time.monotonic())
