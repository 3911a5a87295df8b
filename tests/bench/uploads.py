# SPDX-License-Identifier: Apache-2.0
"""Uploads of 1 KiB into one node, and how many bytes it writes to the disk for each.
Also one large jar, which has four digests."""
import os
import time

from load import DIR, LUA, alternate, bearer, say, wanted, with_cost, wrk
from pantera import Node

JAR_MIB = 200


def new_uploads(port, headers):
    """Each file has new bytes and a new path. Its folder is one of a hundred."""
    run = os.urandom(4).hex()
    request = (f"return wrk.format('PUT', '/files/' .. n % 100 .. '/{run}-' .. n, nil, "
               f"('{run}%16d'):format(n) .. ('x'):rep(1000))")
    return wrk(port, 8, script=LUA % {"addresses": "", "request": request}, headers=headers)


def jar_upload(admin, filler):
    """The rate is in MiB per second."""
    name = os.urandom(4).hex()
    body, began = name.encode() + filler, time.monotonic()
    admin.put(f"/jars/org/example/{name}/1.0/{name}-1.0.jar", body)
    seconds = time.monotonic() - began
    return {"per_s": JAR_MIB / seconds, "p50_ms": 1000 * seconds}


def uploads():
    node, result = Node(os.path.join(DIR, "uploads"), config={"log": {"access": False}}).start(), {}
    try:
        admin = node.admin()
        if wanted("upload_1k"):
            admin.put_repo("files")
            auth = [bearer(admin)]
            say("uploads of 1 KiB, 8 clients")
            result["upload_1k"] = alternate(
                {"pantera": lambda: with_cost([node.process.pid], lambda: new_uploads(node.port, auth))})
        if wanted("upload_jar_mib"):
            admin.must("PUT", "/repositories/jars", {"repo": {"type": "maven", "storage": "default"}})
            filler = os.urandom(JAR_MIB << 20)
            say(f"a jar of {JAR_MIB} MiB")
            result["upload_jar_mib"] = alternate({"pantera": lambda: jar_upload(admin, filler)})
        return result
    finally:
        node.stop()
