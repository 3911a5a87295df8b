# SPDX-License-Identifier: Apache-2.0
"""The addresses on which a node listens, as the kernel reports them."""
from pathlib import Path

LOOPBACK = {"0100007F", "00000000000000000000000001000000"}
LISTENING = "0A"


def listening_addresses(node):
    """Those of the node's three ports, in the notation of /proc/net/tcp."""
    rows = [line.split() for table in Path("/proc/net").glob("tcp*")
            for line in table.read_text(encoding="ascii").splitlines()[1:]]
    sockets = [row[1].split(":") for row in rows if row[3] == LISTENING]
    ports = node.port, node.api_port, node.metrics_port
    found = {address for address, port in sockets if int(port, 16) in ports}
    assert found
    return found
