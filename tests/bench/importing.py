# SPDX-License-Identifier: Apache-2.0
"""`pantera import` of an export with many small files, beside 0.7.0, the last release without receipts. Each
program imports its own export into a new node."""

import contextlib
import functools
import os
import tempfile
import time
from concurrent.futures import ThreadPoolExecutor

from command_line import Cli
from load import DIR, beside, option
from pantera import Node
from upgrades import release_of

FILES, FILE_BYTES = int(option("artifacts", 2000)), 1024


@contextlib.contextmanager
def new_node(release):
    """Yields the administrator's client and command line. The node has the repository `files`."""
    node = Node(tempfile.mkdtemp(dir=DIR))
    if release:
        node.program = release_of(release).optimized_program
    try:
        admin = node.start().admin()
        admin.put_repo("files")
        cli = Cli(f"{node.dir}/home", f"http://127.0.0.1:{node.api_port}", node.program).login()
        cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{node.port}"
        yield admin, cli
    finally:
        node.stop()


def export_of(release):
    folder = tempfile.mkdtemp(dir=DIR)
    with new_node(release) as (admin, cli), ThreadPoolExecutor(16) as pool:
        list(pool.map(lambda n: admin.put(f"/files/{n % 100}/{n}.bin", os.urandom(FILE_BYTES)), range(FILES)))
        cli("export", "files", folder)
    return folder


def import_rate(release, folder):
    with new_node(release) as (_, cli):
        began = time.monotonic()
        summary = cli.json("import", folder, "files")
        seconds = time.monotonic() - began
    assert summary["created"] == FILES, summary
    return {"per_s": FILES / seconds}


def importing():
    ours, theirs = (
        functools.partial(import_rate, release, export_of(release)) for release in (None, "0.7.0")
    )
    return {"import_small_files": beside("0.7.0", ours, theirs)}
