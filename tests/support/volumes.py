# SPDX-License-Identifier: Apache-2.0
"""Folders that stand for volumes, which can be unmounted."""
import contextlib
import json

from pantera import wait_until


@contextlib.contextmanager
def unmounted(folder):
    """Leaves an empty mount point, and asserts that nothing is written to it."""
    volume = folder.rename(folder.with_suffix(".volume"))
    folder.mkdir()
    yield
    assert not list(folder.iterdir())
    volume.rename(folder)


def wait_marked(folder):
    """Waits for a second marker. From then on, the metadata expects a marker in the folder."""
    seen = set()
    wait_until("two markers", lambda: seen.update(folder.glob("owners/*")) or len(seen) > 1, 60, 0.02)


def status_check(cli, name):
    """One check of `pantera status`, whatever the others say."""
    out, _ = cli.start("status", "--json").communicate(timeout=60)
    return next(check for check in json.loads(out)["checks"] if check["name"] == name)


def wait_storage_check(cli, state):
    wait_until(f"the storage check is {state}", lambda: status_check(cli, "storage")["state"] == state,
               60, 0.2)
    return " ".join(status_check(cli, "storage")["details"])
