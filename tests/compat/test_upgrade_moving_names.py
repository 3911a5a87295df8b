# SPDX-License-Identifier: Apache-2.0
"""The targets that 0.6.0 has cached stand in for newer ones, after the upgrade."""
import contextlib

from format_bench import Bench
from moving_names import GoLatest, IndexTag, NpmNext, Snapshot
from upgrades import TODAY, replace_all, run_release, wait_state


def test_names_that_were_cached_before_the_upgrade(make_cluster):
    first, *_ = nodes = make_cluster(prepare=lambda node: run_release(node, "0.6.0")).nodes
    with contextlib.closing(Bench(first, first.admin())) as bench:
        tag, *_ = names = [kind(bench) for kind in (IndexTag, NpmNext, GoLatest, Snapshot)]
        cached = [name.move(30) for name in names]
        tag.publish(5)
        tag.get(status=403)

        replace_all(nodes, TODAY)
        bench.admin = first.admin()
        wait_state(bench.admin, "done")
        for name in names:
            name.publish(1)
        for node in nodes:
            bench.admin = node.admin()
            assert [name.resolve() for name in names] == cached
