# SPDX-License-Identifier: Apache-2.0
"""Three nodes finalize an upgrade that changes the row of every artifact, while clients read and write."""
import contextlib
import os
import sqlite3
import time

from artifacts import fill, make_repositories, rows
from load import option, say
from membership import members
from pantera import wait_until
from upgrades import TODAY, Traffic, next_release, replace, wait_state
from writes import direct_cluster

ARTIFACTS = int(option("artifacts", 10 ** 6))
PATIENCE_SECONDS = 3600


def start_filled(cluster, artifacts=ARTIFACTS):
    """Fills only the first node; the others join and copy its replica. Returns the administrator."""
    first = cluster.nodes[0]
    del first.config["cluster"]["peers"][1:]
    make_repositories(first.start().admin())
    first.stop()
    fill(os.path.join(first.data, "replica.db"), rows(artifacts, flat=0))
    first.program = TODAY
    return join_others(cluster)


def join_others(cluster):
    first, *others = cluster.nodes
    admin = first.start().admin()
    for node in others:
        admin.must("POST", "/cluster/members", {"id": node.id, "address": f"127.0.0.1:{node.peer_port}"})
        node.start(wait=False).wait_ready(PATIENCE_SECONDS)
        wait_until("its vote", lambda: all(m["role"] == "voter" for m in members(admin).values()), 120)
    return admin


def rewritten_rows(node):
    with contextlib.closing(sqlite3.connect(os.path.join(node.data, "replica.db"))) as db:
        return db.execute("SELECT count(*) FROM artifact JOIN visit USING (repo_id, path) "
                          "WHERE owner = 'bench'").fetchone()[0]


def finalize(admin, nodes):
    term = wait_state(admin, "held")["term"]
    with Traffic(admin, nodes, clients=4, pause_seconds=0.02) as traffic:
        traffic.wait_for_writes()
        began = time.monotonic()
        admin.must("POST", "/cluster/upgrade/finalize")
        wait_state(admin, "done", PATIENCE_SECONDS)
        duration = time.monotonic() - began
    for failure in traffic.failures[:10]:
        say(failure)
    seconds = sorted(traffic.seconds)
    return {"artifacts": ARTIFACTS, "duration_s": round(duration, 1),
            "elections": admin.must("GET", "/cluster")["term"] - term,
            "requests": len(seconds), "failed_requests": len(traffic.failures),
            "p99_ms": round(1000 * seconds[len(seconds) * 99 // 100]),
            "slowest_ms": round(1000 * seconds[-1]), "lost_writes": len(traffic.lost())}


def upgrade():
    program, cluster = next_release(), direct_cluster("upgrade")
    try:
        admin = start_filled(cluster)
        admin.must("POST", "/cluster/upgrade/hold")
        for node in cluster.nodes:
            replace(node, program)
        result = finalize(admin, cluster.nodes)
    finally:
        cluster.stop()
    return {"upgrade": {**result, "rewritten_rows": [rewritten_rows(node) for node in cluster.nodes]}}
