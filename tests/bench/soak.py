# SPDX-License-Identifier: Apache-2.0
"""Three nodes with S3 under a steady load, with retention, eviction and the continuous backup. All caches are
small, so that whatever keeps growing is a leak. For the same reason the history is full, as in an old
registry: the builds come back to the packages of earlier ones, and old audit entries expire as new ones come.
Each sample has the sizes of the tables."""
import collections
import contextlib
import http.client
import itertools
import json
import os
import random
import sqlite3
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor, wait

from load import DIR, bearer, option, resident_mib, say
from many import HEADERS, WORKLOADS, make_groups
from many_origin import Registry, content
from npm_kit import document, tgz
from origin import origin
from replicas import select
from s3 import S3
from shipping import shipping_status
from writes import direct_cluster

MINUTES = int(option("minutes", 60))
CLIENTS, REQUESTS_A_SECOND, POPULAR_PACKAGES, RARE_PACKAGES, OWN_PACKAGES = 6, 30, 200, 700, 20
WARM_UP_MINUTES, MINUTE_MS, AUDIT_KEEP_MS = 3, 60_000, 2 * 365 * 86_400_000
RARE_READS = itertools.cycle([(workload, POPULAR_PACKAGES + number)
                              for number in range(RARE_PACKAGES) for workload in WORKLOADS])
CONFIG = {"cache": {"bytes": "8MiB", "index_bytes": "64MiB", "memory": "2MiB"}, "proxies": {"quota": "32MiB"},
          "gc": {"grace": "1m", "interval": "10s"}, "backup": {"period": "5m"}}
READ_HEADERS = dict(header.split(": ") for header in HEADERS)


def read(client, _):
    """Every tenth read is of a rare package. They take turns and do not fit into the caches, so each one
    pushes another out."""
    if random.random() < 0.1:
        workload, number = next(RARE_READS)
    else:
        workload, number = random.choice(WORKLOADS), random.randrange(POPULAR_PACKAGES)
    path = workload.path(number).replace("{group}", f"/{workload.format}-all")
    answer = client.repo("GET", path, headers=READ_HEADERS)
    assert answer.status == 200, f"GET {path}: {answer}"


def deploy_jar(client, number):
    name = f"own{random.randrange(OWN_PACKAGES)}"
    path = f"com/example/{name}/1.{number}/{name}-1.{number}.jar"
    client.put(f"/maven-own/{path}", content(path))
    assert client.get(f"/maven-all/{path}").body == content(path)


def publish_npm(client, number):
    name, version = f"own{random.randrange(OWN_PACKAGES)}", f"1.0.{number}"
    client.put(f"/npm-own/{name}", json.dumps(document(name, version, tgz(name, version))).encode())
    assert version in client.get(f"/npm-all/{name}").json()["versions"]


def send_requests(client, numbers, end):
    """How many steps have succeeded and failed. Nothing is tried again."""
    outcomes = collections.Counter()
    while time.monotonic() < end:
        (step,) = random.choices([read, deploy_jar, publish_npm], [94, 3, 3])
        try:
            step(client, next(numbers))
            outcomes["succeeded"] += 1
        except (AssertionError, OSError, http.client.HTTPException) as error:
            say(f"{time.strftime('%T')} {step.__name__} failed on node {client.node.id}: {error!r}")
            outcomes["failed"] += 1
        if random.random() < 0.05:
            client.close()
        time.sleep(CLIENTS / REQUESTS_A_SECOND)
    return outcomes


def start_clients(pool, admins, numbers, minutes):
    end = time.monotonic() + 60 * minutes
    return [pool.submit(send_requests, admin, numbers, end) for admin in admins]


def age_audit_log(cluster):
    """Gives each minute of the run a minute of entries that expire in it: copies of the last minute's, as if
    the load had been the same two years ago. They are outside the hash chain."""
    now_ms = int(time.time() * 1000)
    for node in cluster.nodes:
        node.stop()
    replicas = [f"{node.data}/replica.db" for node in cluster.nodes]
    with contextlib.closing(sqlite3.connect(replicas[0])) as db:
        recent = db.execute("SELECT * FROM audit WHERE time_ms > ?", (now_ms - MINUTE_MS,)).fetchall()
    seq = itertools.count(-MINUTES * len(recent))
    old = [(next(seq), time_ms - AUDIT_KEEP_MS + (minute + 1) * MINUTE_MS, *rest)
           for minute in range(MINUTES) for _, time_ms, *rest in recent]
    for replica in replicas:
        with contextlib.closing(sqlite3.connect(replica)) as db, db:
            db.executemany(f"INSERT INTO audit VALUES ({', '.join('?' * len(old[0]))})", old)
    cluster.start()


def disk_mib(folder):
    """du fails if a file goes while it counts, but still prints the sum."""
    return int(subprocess.run(["du", "-sm", folder], capture_output=True, check=False).stdout.split()[0])


def tables_kib(node):
    """The size of each table with its indexes, from 64 KiB on."""
    return dict(select(node, "SELECT tbl_name, sum(pgsize) / 1024 AS kib FROM dbstat JOIN sqlite_schema "
                             "USING (name) GROUP BY tbl_name HAVING kib >= 64 ORDER BY kib DESC"))


def sample(nodes, s3):
    return {"memory_mib": [resident_mib(node.process.pid) for node in nodes],
            "descriptors": [len(os.listdir(f"/proc/{node.process.pid}/fd")) for node in nodes],
            "disk_mib": [disk_mib(node.data) for node in nodes], "bucket_mib": disk_mib(s3.dir),
            "tables_kib": tables_kib(nodes[0])}


def run_retention(admin):
    """The next request comes after a minute, just when the node would close the idle connection."""
    with contextlib.closing(admin):
        return admin.api("POST", "/retention", {}).status


def prepare(cluster, upstream):
    """An administrator whose token outlasts the run."""
    for node in cluster.nodes:
        node.config |= CONFIG | {"log": {"access": True}}
    admin = cluster.start().nodes[0].admin()
    admin.authorization = bearer(admin).removeprefix("Authorization: ")
    make_groups(admin, upstream)
    for kind in ("maven", "npm"):
        # The run is too short for kept files to expire, so they would look like a leak.
        keys = {"retention": [{"keep_versions": 5}], "keep_deleted": "0"}
        admin.must("PUT", f"/repositories/{kind}-own", {"repo": {"type": kind, "storage": "default", **keys}})
    admin.must("PUT", "/settings/downloads", {"max_rows": 2_000})
    return admin


def soak():
    with origin(Registry) as upstream, contextlib.ExitStack() as stack, ThreadPoolExecutor(CLIENTS) as pool:
        s3 = S3(os.path.join(DIR, "soak-s3"), "strict")
        stack.callback(s3.stop)
        cluster = direct_cluster("soak", storage=s3.storage())
        stack.callback(cluster.stop)
        admin, numbers, samples = prepare(cluster, upstream), itertools.count(), []

        def admins():
            return [admin.at(cluster.nodes[n % 3]) for n in range(CLIENTS)]

        clients = start_clients(pool, admins(), numbers, WARM_UP_MINUTES)
        for _ in range(WARM_UP_MINUTES):
            time.sleep(30)  # so that the last minute has its deletions
            run_retention(admin)
            time.sleep(30)
        wait(clients)
        age_audit_log(cluster)
        began = time.monotonic()
        clients += start_clients(pool, admins(), numbers, MINUTES)
        for minute in range(1, MINUTES + 1):
            time.sleep(max(0, began + 60 * minute - time.monotonic()))
            samples.append({"minute": minute, **sample(cluster.nodes, s3),
                            "backup": shipping_status(admin)["state"],
                            "retention": run_retention(admin)})
            say(json.dumps(samples[-1]))
        outcomes = sum((client.result() for client in clients), collections.Counter())
    return {"soak": {"succeeded": outcomes["succeeded"], "failed": outcomes["failed"], "samples": samples}}
