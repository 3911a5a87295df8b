# SPDX-License-Identifier: Apache-2.0
"""Watches a continuous backup."""
import datetime
import time

from pantera import wait_until


def shipping_status(admin):
    return admin.must("GET", "/backups/continuous")


def wait_state(admin, state):
    def ask():
        status = shipping_status(admin)
        return status["state"] == state and status
    return wait_until(f"the state {state}", ask)


def wait_shipped(admin):
    """Waits until every acknowledged change can be restored."""
    wait_until("no lag", lambda: wait_state(admin, "shipping")["lag_seconds"] == 0)


def moment():
    """Returns a time after all earlier changes and before all later ones."""
    now = datetime.datetime.now(datetime.UTC)
    time.sleep(0.002)
    return now.isoformat(timespec="milliseconds").replace("+00:00", "Z")
