# SPDX-License-Identifier: Apache-2.0
"""One node grows from 10,000 artifacts by factors of ten. At each size: start, searches, uploads, and a
second node that joins."""
import itertools
import os
import random
import shutil
import sys
import time

from load import DIR, LUA, QUICK, say, wrk
from artifacts import fill, make_repositories, measure, queries, rows, vocabulary
from pantera import Client, wait_until
from writes import direct_cluster

LARGEST = next((int(a.split("=")[1]) for a in sys.argv if a.startswith("--artifacts=")), 10 ** 6)


def seconds_of(step):
    began = time.monotonic()
    step()
    return round(time.monotonic() - began, 2)


def searches(client):
    """The query with the worst p99, and the median of all queries' p99."""
    made = queries(random.Random(11), vocabulary(random.Random(7)))
    found = sorted((measure(client, make, 20 if QUICK else 100)["p99_ms"], title) for title, make in made)
    return {"median_p99_ms": found[len(found) // 2][0], "worst_p99_ms": found[-1][0], "worst": found[-1][1]}


def uploads(admin, size):
    """Eight clients replace 1,000 files again and again, so garbage is collected and snapshots are taken."""
    request = (f"return wrk.format('PUT', '/files/{size}/lib-' .. (n % 1000), "
               f"{{Authorization='{admin.authorization}'}}, '{size} ' .. n)")
    script = LUA % {"addresses": "", "request": request}
    return wrk(admin.node.port, 8, script=script, seconds=3 if QUICK else 20)


def join(admin, second, replica):
    def copy():
        shutil.copyfile(replica, f"{DIR}/copy")
        os.sync()

    result = {"copy_s": seconds_of(copy)}
    admin.must("POST", "/cluster/members", {"id": 2, "address": f"127.0.0.1:{second.peer_port}"})
    result["join_s"] = seconds_of(lambda: second.start(wait=False).wait_ready(1800))
    wait_until("alone again", lambda: admin.api("DELETE", "/cluster/members/2").status in (200, 204, 404), 60)
    second.kill()
    second.wipe()
    os.unlink(f"{DIR}/copy")
    return result


def scale():
    cluster = direct_cluster("scale", 2)
    node, second = cluster.nodes
    node.config["cluster"]["peers"].pop()
    node.config["gc"] = {"grace": "5s", "interval": "1s"}
    replica, source, out = os.path.join(node.data, "replica.db"), rows(LARGEST, flat=0), {}
    try:
        make_repositories(node.start().admin())
        for size in (10 ** n for n in range(4, len(str(LARGEST)))):
            node.stop()
            fill(replica, itertools.islice(source, size - max(out, default=0)))
            row = out[size] = {"replica_mb": os.path.getsize(replica) // 10 ** 6,
                               "start_s": seconds_of(node.start)}
            admin = node.admin()
            row.update(search=searches(admin), search_half=searches(Client(node).login("half")),
                       uploads=uploads(admin, size), peak_mib=node.memory("VmHWM") >> 20)
            row.update(join(admin, second, replica))
            say(f"{size:,}: {row}")
        return {"scale": out}
    finally:
        cluster.stop()
