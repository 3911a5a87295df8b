# SPDX-License-Identifier: Apache-2.0
"""A wall clock for a node that the test moves, through libfaketime, and files that are old."""
import contextlib
import glob
import os
import sqlite3
import time

from pantera import Node

LIBRARY = "/usr/lib/*/faketime/libfaketimeMT.so.1"


class Clock:
    """The wall clock of one node, set as an offset to the real one."""

    def __init__(self, directory):
        self.path = str(directory / "clock")
        self.set("+0")
        libraries = [glob.glob(LIBRARY)[0], *Node.common_env.get("LD_PRELOAD", "").split()]
        self.env = {"LD_PRELOAD": " ".join(libraries), "FAKETIME_TIMESTAMP_FILE": self.path,
                    "DONT_FAKE_MONOTONIC": "1", "FAKETIME_NO_CACHE": "1",
                    "ASAN_OPTIONS": "verify_asan_link_order=0"}

    def set(self, offset):
        with open(self.path + ".new", "w", encoding="ascii") as f:
            f.write(offset + "\n")
        os.replace(self.path + ".new", self.path)


@contextlib.contextmanager
def stopped_replica(node):
    """The metadata of a single node, which starts again afterwards."""
    node.stop()
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db", isolation_level=None)) as db:
        yield db
    node.start()


def backdate(node, days, since_ms=0):
    """Makes the files that were written since then older. A clock that is behind cannot do that."""
    with stopped_replica(node) as db:
        values = {"days": days, "ms": days * 86_400_000, "since": since_ms}
        db.execute("UPDATE artifact SET created_ms = created_ms - :ms, modified_ms = modified_ms - :ms "
                   "WHERE modified_ms >= :since", values)
        db.execute("UPDATE download SET day = day - :days, used_ms = used_ms - :ms WHERE used_ms >= :since",
                   values)


def skip_days(node, clock, days):
    """Restarts the node this many days after the real date. The daily jobs do not become due."""
    now_ms = time.time_ns() // 1_000_000 + days * 86_400_000
    with stopped_replica(node) as db:
        db.execute("UPDATE counter SET value = ? WHERE name = 'settled_ms'", (now_ms,))
        db.execute("UPDATE job SET created_ms = ?", (now_ms,))
        clock.set(f"+{days}d")
