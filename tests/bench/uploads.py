# SPDX-License-Identifier: Apache-2.0
"""Uploads of 1 KiB into one node, and how many bytes it writes to the disk for each."""
import os

from load import DIR, LUA, alternate, bearer, say, with_cost, wrk
from pantera import Node


def new_uploads(port, headers):
    """Each file has new bytes and a new path. Its folder is one of a hundred."""
    run = os.urandom(4).hex()
    request = (f"return wrk.format('PUT', '/files/' .. n % 100 .. '/{run}-' .. n, nil, "
               f"('{run}%16d'):format(n) .. ('x'):rep(1000))")
    return wrk(port, 8, script=LUA % {"addresses": "", "request": request}, headers=headers)


def uploads():
    node = Node(os.path.join(DIR, "uploads"), config={"log": {"access": False}}).start()
    try:
        admin = node.admin()
        admin.put_repo("files")
        auth = [bearer(admin)]
        say("uploads of 1 KiB, 8 clients")
        return {"upload_1k": alternate(
            {"pantera": lambda: with_cost([node.process.pid], lambda: new_uploads(node.port, auth))})}
    finally:
        node.stop()
