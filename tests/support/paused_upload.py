# SPDX-License-Identifier: Apache-2.0
"""An upload whose client stops in the middle."""

import http.client


def wait_until_admitted(connection):
    """For a request with `Expect: 100-continue`. Sent bytes prove nothing, because another worker can answer
    later requests before this one is read."""
    response = connection.recv(1000)
    assert response == b"HTTP/1.1 100 Continue\r\n\r\n", response


class PausedUpload:
    def __init__(self, client, path, data, pause_at, chunked=False):
        self.rest, self.chunked = memoryview(data)[pause_at:], chunked
        self.connection = http.client.HTTPConnection(client.node.host, client.node.port, timeout=300)
        self.connection.putrequest("PUT", path)
        self.connection.putheader("Authorization", client.authorization)
        if chunked:
            self.connection.putheader("Transfer-Encoding", "chunked")
        else:
            self.connection.putheader("Content-Length", str(len(data)))
        self.connection.putheader("Expect", "100-continue")
        self.connection.endheaders()
        wait_until_admitted(self.connection.sock)
        self.send(memoryview(data)[:pause_at])

    def send(self, data):
        self.connection.send(b"%x\r\n%b\r\n" % (len(data), data) if self.chunked else data)

    def trickle(self):
        """Sends one byte, so that the node goes on waiting."""
        self.send(self.rest[:1])
        self.rest = self.rest[1:]

    def finish(self):
        """Sends the rest, and returns the status."""
        if self.rest:
            self.send(self.rest)
        self.send(b"")
        status = self.connection.getresponse().status
        self.connection.close()
        return status
