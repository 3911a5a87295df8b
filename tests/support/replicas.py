# SPDX-License-Identifier: Apache-2.0
"""Looks into the replicas of nodes without the product's own comparison, and damages them."""
import contextlib
import hashlib
import os
import sqlite3
import time

from pantera import wait_until


def select(node, query, *values):
    """Queries the replica of a node, which may be running."""
    with contextlib.closing(sqlite3.connect(f"file:{node.data}/replica.db?mode=ro", uri=True)) as db:
        return db.execute(query, values).fetchall()


def rows(node, only=None):
    """{table: digest of its rows} of a node's replica. What is each node's own is left out."""
    db = sqlite3.connect(f"file:{node.data}/replica.db?mode=ro", uri=True)
    tables = [name for name, in db.execute("SELECT name FROM sqlite_master WHERE type = 'table'")
              if not name.startswith(("local_", "sqlite_"))]
    found = {}
    for table in sorted(only & set(tables) if only else tables):
        digest = hashlib.sha256()
        columns = len(db.execute(f'SELECT * FROM "{table}" LIMIT 0').description)
        order = ", ".join(str(n + 1) for n in range(columns))
        for row in db.execute(f'SELECT * FROM "{table}" ORDER BY {order}'):
            digest.update(repr(row).encode())
        found[table] = digest.hexdigest()
    db.close()
    return found


def check_replicas(cluster):
    """All nodes come to hold the same rows. They still write now and then (audit, dashboard), so that one
    look may find them different; a lasting difference is one."""
    def differences(only):
        first, *others = [rows(n, only) for n in cluster.nodes]
        return [(node.id, table) for node, other in zip(cluster.nodes[1:], others, strict=True)
                for table in first if first[table] != other.get(table)], len(first)

    different, tables = differences(None)
    end = time.monotonic() + 60
    while different:
        assert time.monotonic() < end, f"tables that differ from node 1's: {different}"
        time.sleep(0.2)
        # Reading large tables again could take longer than the pause between two writes.
        different, _ = differences({table for _, table in different})
    return tables


@contextlib.contextmanager
def write_lock(node):
    """Holds SQLite's lock on the replica, as a checkpoint does while the disk syncs."""
    path = f"{node.data}/replica.db"
    with contextlib.closing(sqlite3.connect(path, timeout=30, isolation_level=None)) as db:
        db.execute("BEGIN IMMEDIATE")
        yield


def change_replica(node, statement):
    """Behind the node's back; it may run."""
    path = f"{node.data}/replica.db"
    with contextlib.closing(sqlite3.connect(path, timeout=30, isolation_level=None)) as db:
        assert db.execute(statement).rowcount, statement


def change_root_page(node, name, change):
    """Of a table or an index in the replica of a stopped node. `change` gets the bytes and returns others."""
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db")) as db:
        number, size = db.execute("SELECT rootpage, page_size FROM sqlite_master, pragma_page_size "
                                  "WHERE name = ?", (name,)).fetchone()
    with open(f"{node.data}/replica.db", "r+b") as f:
        page = os.pread(f.fileno(), size, (number - 1) * size)
        assert change(page) != page
        os.pwrite(f.fileno(), change(page), (number - 1) * size)


def was_replaced(node):
    return os.path.exists(f"{node.data}/replica.diverged.db")


def wait_for_witnesses(cluster):
    """A copy can outvote a damaged replica only after a comparison has confirmed it."""
    wait_until("confirmed copies",
               lambda: not any(os.path.exists(f"{node.data}/copied-from") for node in cluster.nodes), 90)
