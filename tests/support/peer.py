# SPDX-License-Identifier: Apache-2.0
"""Speaks the protocol between nodes with a node's own certificate, as an attacker could who has taken it."""
import json
import os
import socket
import ssl
import struct

HELLO, FORWARD, JOIN, FETCH, FETCH_DATA, STREAM = 1, 7, 9, 11, 12, 24
REST_OF_HELLO = bytes(128)  # no members, claim, version or problem; a node ignores the surplus


def blob(data):
    data = data.encode() if isinstance(data, str) else data
    return struct.pack("<I", len(data)) + data


class Peer:
    """A connection from node `number` to the peer port of `node`; with a cluster id it says hello."""

    def __init__(self, cluster, number, node, cluster_id=None):
        certs = os.path.join(cluster.dir, "certs")
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        context.check_hostname = False
        context.load_verify_locations(f"{certs}/ca.pem")
        context.load_cert_chain(f"{certs}/node-{number}.pem", f"{certs}/node-{number}.key")
        self.socket = context.wrap_socket(socket.create_connection(("127.0.0.1", node.peer_port), 5))
        if cluster_id is None:
            return
        self.send(HELLO, struct.pack("<IIB", 1, number, 1) + blob(cluster_id) + struct.pack("<I", 99) +
                  blob(f"127.0.0.1:{cluster.node(number).peer_port}") + REST_OF_HELLO)

    def send(self, kind, payload=b""):
        self.socket.sendall(struct.pack("<IB", len(payload) + 1, kind) + payload)

    def forward(self, op, args, term):
        self.send(FORWARD, struct.pack("<QI", 1, 5000) + blob(op) + blob(json.dumps(args)) +
                  struct.pack("<Q", term))

    def closed(self):
        """The other side has ended the connection."""
        self.socket.settimeout(0.01)
        try:
            return self.socket.recv(1) == b""
        except TimeoutError:
            return False
        except OSError:
            return True

    def close(self):
        self.socket.close()
