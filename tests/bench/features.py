# SPDX-License-Identifier: Apache-2.0
"""How the cost of each feature grows when a registry gets ten times the packages, the versions or the
repositories. feature_tasks.py has the features, and feature_registry.py the registry."""

import resource
import statistics
import time

from drivers import FORMATS
from feature_registry import Registry
from feature_tasks import console_times, tasks_of
from growth import cpu_seconds
from load import DIR, RUNS, option, say, wanted
from pantera import Node

USUAL_SIZES = {"packages": 200, "versions": 300, "repositories": 50}
# Manifests and layers, an index made from rows, a document for each package, and one for the repository.
SAMPLE_FORMATS = "npm,maven,docker,deb"
HIGHEST_GROWTH = 12  # for work that has to visit everything
SHOWN_GROWTH, SHOWN_MS = 2, 10


def used_seconds(node):
    """The processor time of the node, its sandbox and the commands that have ended."""
    commands = resource.getrusage(resource.RUSAGE_CHILDREN)
    return cpu_seconds(node.process.pid) + node.sandbox_seconds() + commands.ru_utime + commands.ru_stime


def cost_of(registry, action):
    used, began = used_seconds(registry.node), time.monotonic()
    action()
    ended = time.monotonic()
    return {"ms": 1000 * (ended - began), "cpu_ms": 1000 * (used_seconds(registry.node) - used)}


def measure(registry, with_console):
    """Each round of quick tasks follows a publish, so that no cache can answer for the node."""
    quick, long = tasks_of(registry)
    costs = {}
    for _ in range(RUNS):
        registry.publish_next()
        registry.wait_until_idle()
        for name, action in quick.items():
            costs.setdefault(name, []).append(cost_of(registry, action))
    medians = {
        name: {unit: statistics.median(cost[unit] for cost in runs) for unit in runs[0]}
        for name, runs in costs.items()
    }
    if with_console:
        medians |= {f"console: {page}": {"ms": ms} for page, ms in console_times(registry).items()}
    for name, action in long.items():
        registry.wait_until_idle()
        medians[name] = cost_of(registry, action)
    return medians


def growth_along(axis, kind, with_console):
    usual = round(USUAL_SIZES[axis] * float(option("breadth", 1)))
    node, costs = Node(f"{DIR}/features-{axis}-{kind.name}").start(), []
    try:
        registry = Registry(node, kind)
        for size in usual, 10 * usual:
            say(f"{kind.name}: {size} {axis}")
            registry.grow(axis, size)
            costs.append(measure(registry, with_console))
    finally:
        node.stop()
    small, large = costs
    return [
        {
            "feature": name,
            "format": kind.name,
            "axis": axis,
            "usual": small[name],
            "tenfold": large[name],
            "growth": {unit: large[name][unit] / small[name][unit] for unit in small[name]},
        }
        for name in small
    ]


def features():
    """The console and the number of repositories hardly depend on the format, so only the first has them."""
    names = option("kinds", SAMPLE_FORMATS)
    by_name = {kind.name: kind for kind in FORMATS}
    kinds = FORMATS if names == "all" else [by_name[name] for name in names.split(",")]
    return {
        "features": [
            row
            for axis in USUAL_SIZES
            if wanted(axis)
            for kind in (kinds[:1] if axis == "repositories" else kinds)
            for row in growth_along(axis, kind, kind is kinds[0] and wanted("console"))
        ]
    }


def print_features(rows):
    """Waiting for a job's next poll hides growth in the elapsed time, so the larger factor counts."""

    def growth_of(row):
        return max(row["growth"].values())

    growing = [row for row in rows if growth_of(row) > SHOWN_GROWTH and row["tenfold"]["ms"] > SHOWN_MS]
    print(f"{'growth':>6} {'usual ms':>9} {'x10 ms':>8} {'x10 CPU':>8}  {'more':12} {'format':11} feature")
    for row in sorted(growing, key=growth_of, reverse=True):
        cpu = f"{row['tenfold']['cpu_ms']:.0f}" if "cpu_ms" in row["tenfold"] else ""
        print(
            f"{growth_of(row):6.1f} {row['usual']['ms']:9.1f} {row['tenfold']['ms']:8.0f} {cpu:>8}  "
            f"{row['axis']:12} {row['format']:11} {row['feature']}"
        )
    print(
        f"{sum(growth_of(row) > HIGHEST_GROWTH for row in growing)} of {len(rows)} rows grow by more than "
        f"{HIGHEST_GROWTH}. The {len(rows) - len(growing)} rows that are not shown grow by at most "
        f"{SHOWN_GROWTH}, or take at most {SHOWN_MS} ms."
    )
