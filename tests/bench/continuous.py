# SPDX-License-Identifier: Apache-2.0
"""The continuous backup: what it costs writes and the storage, and how long a restore takes."""
import contextlib
import os
import pathlib
import sqlite3
import statistics
import time

from artifacts import fill, make_repositories, rows
from backup_site import BackupSite
from load import DIR, LUA, RUNS, median, option, say, wanted, with_cost, wrk
from pantera import Node, wait_until
from shipping import shipping_status, wait_shipped, wait_state
from writes import direct_cluster, role_script

ARTIFACTS = int(option("artifacts", 10 ** 6))
ENTRIES = int(option("entries", 10 ** 5))
PATIENCE_SECONDS = 3600


def write_rate(cluster, clients, ships):
    leader = cluster.leader()
    admin = leader.admin()
    admin.must("PUT", "/settings/backup", {"period": "1d" if ships else 0})
    wait_state(admin, "shipping" if ships else "off")
    script = role_script(admin.authorization.removeprefix("Bearer "), [leader.api_port])
    wrk(leader.api_port, clients, script=script, seconds=1)  # A base empties the WAL, which must grow again.

    def run():
        result = wrk(leader.api_port, clients, script=script)
        time.sleep(1)  # the last piece counts too
        return result

    result = with_cost([node.process.pid for node in cluster.nodes], run)
    assert shipping_status(admin)["state"] == ("shipping" if ships else "off")
    return result


def on_beside_off(cluster, clients):
    """The replica grows and the machine drifts, so the order alternates, and neighbours are compared."""
    pairs = [{ships: write_rate(cluster, clients, ships) for ships in (n % 2 == 0, n % 2 == 1)}
             for n in range(RUNS)]

    def ratios(figure):
        return sorted(round(pair[True][figure] / pair[False][figure], 3) for pair in pairs)

    return {"pantera": median([pair[True] for pair in pairs]),
            "not_shipping": median([pair[False] for pair in pairs]),
            "ratio": statistics.median(ratios("per_s")), "ratios": ratios("per_s"),
            "cpu_ratio": statistics.median(ratios("cpu_ms"))}


def shipping():
    cluster, result = direct_cluster("shipping").start(), {}
    try:
        write_rate(cluster, 16, False)  # creates the roles
        for clients in (1, 16, 256):
            if wanted(f"shipping_{clients}"):
                say(f"metadata writes with and without shipping, {clients} clients")
                result[f"shipping_{clients}"] = on_beside_off(cluster, clients)
    finally:
        cluster.stop()
    return result


def make_objects(replica, store):
    """A restore looks for every object, by name and size. Hard links are the cheapest such files."""
    with contextlib.closing(sqlite3.connect(replica)) as db:
        first = None
        for key, size in db.execute("SELECT key, size FROM blob ORDER BY key"):
            path = f"{store}/{key}"
            if first and os.path.dirname(first) == os.path.dirname(path):
                os.link(first, path)
                continue
            first = path
            os.makedirs(os.path.dirname(path), exist_ok=True)
            pathlib.Path(path).write_bytes(bytes(size))


def upload_entries(admin):
    """One client, because the uploads of several would share entries. Returns the number of uploads."""
    first, uploads = shipping_status(admin)["entry"], 0
    while (shipped := shipping_status(admin)["entry"] - first) < ENTRIES:
        say(f"  {shipped:,} entries")
        request = (f"return wrk.format('PUT', '/files/new/{uploads}/' .. n, "
                   f"{{['Authorization']='{admin.authorization}'}}, '{uploads}-' .. n)")
        script = LUA % {"addresses": "", "request": request}
        uploads += wrk(admin.node.port, 1, script=script, seconds=2)["requests"]
    return uploads


def folder_bytes(folder, pattern):
    return sum(path.stat().st_size for path in pathlib.Path(folder).glob(pattern))


def upload_rate(node, is_protected, turn):
    """16 clients upload small files. The base that follows the restart is finished first."""
    node.env["PANTERA_BACKUP_AUTOMATIC"] = str(is_protected).lower()
    admin = node.start().admin()
    if is_protected:
        wait_until("a base", lambda: shipping_status(admin)["state"] == "shipping", PATIENCE_SECONDS)
    os.sync()
    request = (f"return wrk.format('PUT', '/files/new/{turn}/' .. n, "
               f"{{['Authorization']='{admin.authorization}'}}, '{turn}-' .. n .. string.rep('x', 4096))")
    result = wrk(node.port, 16, script=LUA % {"addresses": "", "request": request})
    if is_protected:
        wait_shipped(admin)
    node.stop()
    return result


def default_cost(artifacts):
    store = f"{DIR}/protecting-{artifacts}-store"
    config = {"storage": {"type": "fs", "path": store}, "log": {"access": False}}
    node = Node(f"{DIR}/protecting-{artifacts}", config=config)
    try:
        make_repositories(node.start().admin())
        node.stop()
        fill(f"{node.data}/replica.db", rows(artifacts, flat=0))
        make_objects(f"{node.data}/replica.db", store)
        pairs = [{on: upload_rate(node, on, f"{n}-{on}") for on in (n % 2 == 0, n % 2 == 1)}
                 for n in range(RUNS)]
    finally:
        node.kill()
    ratios = sorted(round(pair[True]["per_s"] / pair[False]["per_s"], 3) for pair in pairs)
    uploads = sum(pair[True]["requests"] for pair in pairs)
    return {"ratio": statistics.median(ratios), "ratios": ratios,
            "pantera": median([pair[True] for pair in pairs]),
            "base_bytes": min(pathlib.Path(store).glob("backups/*-base-*.db")).stat().st_size,
            "log_bytes_per_upload": folder_bytes(store, "backups/log/*/*") // uploads}


def protecting():
    return {f"protecting_{artifacts}": default_cost(artifacts) for artifacts in (1000, ARTIFACTS)}


def timed_restore(new, key):
    """From the request until a user of the backup has signed in."""
    began = time.monotonic()
    order = {"storage": "backups", "secret_key": key, "keep_storages": True}
    number = new.admin.must("POST", "/restore", order, status=(202,))["id"]

    def has_restarted():
        answer = new.admin.api("GET", f"/jobs/{number}")
        assert answer.json().get("state") != "failed", answer.json()
        return answer.status == 401

    wait_until("the restart", has_restarted, PATIENCE_SECONDS, 0.1)
    new.sign_in()
    seconds, job = time.monotonic() - began, new.admin.must("GET", f"/jobs/{number}")
    assert job["state"] == "done", job
    return {"restore_s": round(seconds, 1), "entries": job["progress"]["entries"]}


def restoring():
    store, backups = f"{DIR}/restoring-store", f"{DIR}/restoring-backups"
    config = {"storage": {"type": "fs", "path": store}, "log": {"access": False}}
    first = Node(f"{DIR}/restoring-first", config=config)
    second, replica = Node(f"{DIR}/restoring-second"), f"{first.data}/replica.db"
    try:
        make_repositories(first.start().admin())
        first.stop()
        fill(replica, rows(ARTIFACTS, flat=0))
        make_objects(replica, store)
        site, began = BackupSite(first.start(), backups), time.monotonic()
        site.admin.must("PUT", "/settings/backup", {"period": "1d", "storage": "backups"})
        wait_until("a base", lambda: shipping_status(site.admin)["state"] == "shipping", PATIENCE_SECONDS)
        result = {"artifacts": ARTIFACTS, "base_s": round(time.monotonic() - began, 1),
                  "replica_mb": os.path.getsize(replica) // 10 ** 6, "uploads": upload_entries(site.admin)}
        site.admin.put("/files/last", b"last")
        wait_shipped(site.admin)
        first.kill()
        new = BackupSite(second.start(), backups)
        result.update(timed_restore(new, site.key()))
        assert new.admin.get("/files/last").body == b"last"
    finally:
        first.kill()
        second.kill()
    return {"restoring": result}
