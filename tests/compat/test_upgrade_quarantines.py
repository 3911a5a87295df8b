# SPDX-License-Identifier: Apache-2.0
"""A quarantine on a page that 0.8.0 has cached becomes a block, although the page no longer changes."""
import contextlib

from format_bench import Bench
from pantera import wait_until
from quarantine_kit import WHEEL, download_status, offer_project, page_lists_wheel
from replicas import select
from upgrades import TODAY, replace, run_release, wait_state


def test_a_quarantine_that_was_cached_before_the_upgrade(make_node):
    node = make_node(start=False)
    run_release(node, "0.8.0")
    with contextlib.closing(Bench(node, node.start().admin())) as bench:
        proxy = bench.proxy("pypi", "/pypi")
        offer_project(bench, "pypi")
        assert download_status(bench, proxy) == 200
        wait_until("the stored wheel", lambda: select(node, f"SELECT 1 FROM artifact WHERE path = '{WHEEL}'"))
        offer_project(bench, "pypi", "quarantined")
        wait_until("the new page", lambda: not page_lists_wheel(bench, proxy))

        replace(node, TODAY)
        wait_state(bench.admin, "done")
        wait_until("the quarantine",
                   lambda: not page_lists_wheel(bench, proxy) and download_status(bench, proxy) == 403)

        def is_asked_conditionally():
            bench.up.log.clear()
            page_lists_wheel(bench, proxy)
            return any("If-None-Match" in headers for _, _, headers in bench.up.log)

        wait_until("a conditional request", is_asked_conditionally)
