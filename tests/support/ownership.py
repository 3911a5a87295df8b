# SPDX-License-Identifier: Apache-2.0
"""Clones of a node's volume, and what a cluster says about its claims to storages."""
import shutil
import time

from pantera import wait_until
from shipping import shipping_status

# Without a cache, each download shows whether the storage still has the object.
EAGER = {"gc": {"grace": "100ms", "interval": "100ms"}, "cache": {"bytes": 0}}


def claim(admin, storage="default"):
    return {row["storage"]: row["state"] for row in shipping_status(admin)["claims"]}.get(storage)


def wait_claim(admin, *states, storage="default"):
    wait_until(f"{storage} is {' or '.join(states)}", lambda: claim(admin, storage) in states, 60, 0.1)


def is_copy(admin):
    return shipping_status(admin)["copy"]


def collector_error(admin):
    rows = admin.must("GET", "/periodic-work")["items"]
    return next(row["last_error"] or "" for row in rows if row["name"] == "garbage")


def wait_renewals(markers, count=6):
    """`markers()` lists the objects below owners/. An earlier snapshot knows none of the new ones."""
    old, new = set(markers()), set()

    def are_enough():
        new.update(set(markers()) - old)
        return len(new) >= count

    wait_until(f"{count} new markers", are_enough, 60, 0.1)


def clone_of(node, make_node, is_rehearsal=True):
    """A node on a snapshot of the running node's volume, not started yet."""
    clone = make_node({key: node.config[key] for key in node.config.keys() & {*EAGER, "storage", "backup"}},
                      start=False)
    clone.config["rehearsal"] = is_rehearsal
    node.pause()
    try:
        shutil.copytree(node.data, clone.data)
    finally:
        node.resume()
    return clone


def start_superseded(node):
    node.start(wait=False)
    wait_until("the node is superseded", lambda: b"this node is superseded" in node.log(node.log_at), 60)
    return node


def give_time_for_harm():
    """No event shows that something does not happen. This outlasts the watch of a starting EAGER node."""
    time.sleep(6)
