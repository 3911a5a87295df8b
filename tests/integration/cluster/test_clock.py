# SPDX-License-Identifier: Apache-2.0
"""The wall clock jumps under a running node (libfaketime); the monotonic clock does not."""
import glob
import os
import time

from deletions import delete_for_good
from pantera import Client, wait_until
from fake_clock import Clock


def test_a_clock_that_jumps_loses_nothing(make_node, tmp_path):
    """Ten years ahead for a moment, and an hour back: tokens still work afterwards, and garbage is collected
    all the time."""
    clock = Clock(tmp_path)
    node = make_node({"gc": {"interval": "100ms", "grace": "0s"}}, env=clock.env)
    admin = node.admin()
    admin.put_repo("files")
    token = admin.must("POST", "/auth/token/generate", {"label": "ci", "expiry_days": 30})["token"]

    def collect():
        """Waits for a whole round of the collector, which deletes old tokens before it deletes objects."""
        before = set(glob.glob(f"{node.data}/blobs/blobs/*/*"))
        plain.put("/files/x", os.urandom(100))
        mine = set(glob.glob(f"{node.data}/blobs/blobs/*/*")) - before
        delete_for_good(plain, "/files/x")
        wait_until("collected", lambda: not any(os.path.exists(p) for p in mine))

    plain = node.client()  # with a password: no token of it expires
    collect()
    clock.set("+10y")
    wait_until("the jump", lambda: str(time.gmtime().tm_year + 5) < plain.repo(
        "GET", "/.health").headers["Date"].split()[3])
    collect()
    clock.set("-1h")
    collect()
    clock.set("+0")
    assert Client(node, token=token).api("GET", "/auth/me").status == 200
    assert admin.api("GET", "/auth/me").status == 200
