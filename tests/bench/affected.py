# SPDX-License-Identifier: Apache-2.0
"""The time of `pantera affected` with a large record of downloads. One package has 4 % of all rows."""

import os
import statistics
import time

from command_line import Cli
from download_record import fill_record
from load import DIR, RUNS, option
from pantera import Node

ROWS = int(option("downloads", 5_000_000))
VERSIONS, DOWNLOADERS = 10, 25  # of an ordinary package


def milliseconds(cli, rows, *words):
    def once():
        began = time.monotonic()
        assert f"Downloaded: {rows}" in cli("affected", *words)
        return round((time.monotonic() - began) * 1000)

    return statistics.median(once() for _ in range(RUNS))


def affected():
    popular = ROWS // 25 // VERSIONS
    ordinary = [
        (f"lib-{n}", VERSIONS, DOWNLOADERS) for n in range((ROWS // VERSIONS - popular) // DOWNLOADERS)
    ]
    node = Node(os.path.join(DIR, "affected")).start()
    try:
        admin = node.admin()
        admin.must("PUT", "/repositories/npm", {"repo": {"type": "npm", "storage": "default"}})
        admin.must("PUT", "/settings/downloads", {"max_rows": ROWS})
        node.stop()
        fill_record(node, "npm", [("debug", VERSIONS, popular), *ordinary])
        node.start(wait=False).wait_ready(600)
        cli = Cli(os.path.join(DIR, "affected-home"), f"http://127.0.0.1:{node.api_port}").login()
        return {
            "affected": {
                "rows": ROWS,
                "popular_version_rows": popular,
                "replica_mib": os.path.getsize(os.path.join(node.data, "replica.db")) >> 20,
                "ordinary_version_ms": milliseconds(cli, DOWNLOADERS, "npm:lib-7@1.2.0"),
                "popular_version_all_rows_ms": milliseconds(cli, popular, "npm:debug@1.2.0"),
                "popular_package_one_page_ms": milliseconds(
                    cli, popular * VERSIONS, "npm:debug", "--page", "0"
                ),
            }
        }
    finally:
        node.stop()
