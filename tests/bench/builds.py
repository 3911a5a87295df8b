# SPDX-License-Identifier: Apache-2.0
"""How long real clients with empty caches take through a cluster, beside nginx, Nexus and Verdaccio.

The upstream and the bucket each respond after 30 ms, and have no bandwidth limit. Each run begins with empty
servers, which take turns at three builds:

    first          nothing is cached
    second         everything is cached, but Pantera's client uses another node
    next morning   on that node again; every index has expired, and package files are still cached

Both nodes are followers. Request counts and processor time include the background work that follows a build.
To expire the indexes, libfaketime moves the wall clock of every server except Nexus.
"""

import contextlib
import statistics
import sys
import time

from build_projects import PROJECTS
from build_servers import REGISTRIES, Nginx, Pantera, PanteraWithoutCooldown, Server, new_folder
from build_upstream import DELAY_SECONDS, Replay
from load import RUNS, say, wanted

NODE_OF_BUILD = {"first": 0, "second": 1, "next morning": 1}
COUNTS = {"upstream_requests": "upstream requests", "bucket_gets": "bucket GETs",
          "bucket_puts": "bucket PUTs"}
CLOCK_CHANGE_SECONDS = 2.5  # until every server has read its clock's file again
WARM_UP_BUILDS = 2


def timed_build(label, project, server, node=0):
    folder = new_folder()
    server.upstream.log.clear()
    server.bucket_requests.clear()
    cpu_before = server.cpu_seconds()
    with server.turn():
        began = time.monotonic()
        project.build(folder, server.url(node), server.token)
        seconds = time.monotonic() - began
    counts = {"upstream_requests": server.upstream.count()}
    if isinstance(server, Pantera):
        counts.update(bucket_gets=server.bucket_requests["GET"], bucket_puts=server.bucket_requests["PUT"])
    requests = ", ".join(f"{count} {COUNTS[key]}" for key, count in counts.items())
    if cpu_before is not None:
        counts["cpu_seconds"] = round(server.cpu_seconds() - cpu_before, 2)
        requests += f", {counts['cpu_seconds']} s of processor time"
    say(f"{label}, {server.name}: {seconds:.2f} s, {requests}")
    return {"seconds": round(seconds, 3), **counts}


def warm_up(name, project, server):
    server.upstream.delay = 0
    with server.empty_cache():
        for _ in range(WARM_UP_BUILDS):
            timed_build(f"{name}, warm-up", project, server)
    server.upstream.delay = DELAY_SECONDS


def one_run(label, project, servers):
    """Returns {(build, server's name): measurement}."""
    measured = {}
    with contextlib.ExitStack() as stack:
        for server in servers:
            stack.enter_context(server.empty_cache())
        for build, node in NODE_OF_BUILD.items():
            if build == "next morning":
                for server in servers:
                    server.expire_indexes()
                time.sleep(CLOCK_CHANGE_SECONDS)
            for server in servers:
                measured[build, server.name] = timed_build(f"{label}, {build}", project, server, node)
    return measured


def order_of(servers, run):
    """A build is affected by the one before it, so every other run has the opposite order."""
    return servers[::-1] if run % 2 else servers


def summary(runs, build, server):
    """The medians. The machine's speed drifts, so each ratio compares two builds of the same run."""
    own = [run[build, server.name] for run in runs]
    row = {key: statistics.median(measured[key] for measured in own) for key in own[0]}
    if not isinstance(server, Nginx):
        ratios = [round(r[build, server.name]["seconds"] / r[build, Nginx.name]["seconds"], 3) for r in runs]
        row.update(ratio=statistics.median(ratios), ratios=ratios)
    return {**row, "storage": server.storage, "runs": own}


def measure(name, project):
    """Returns {build: {server's name: row}}."""
    with contextlib.closing(Replay(project)) as upstream, contextlib.ExitStack() as stack:
        def started(server_class):
            server = stack.enter_context(server_class(project.kind, upstream))
            server.start()
            return server

        servers = [started(Pantera), started(Nginx)]
        if "--without-cooldown" in sys.argv:
            servers.append(started(PanteraWithoutCooldown))
        if project.kind in REGISTRIES and "--nginx-only" not in sys.argv:
            say(f"starting {REGISTRIES[project.kind].name}")
            servers.append(started(REGISTRIES[project.kind]))
            warm_up(name, project, servers[-1])
        # Measured only once, to save time. It also loads the client's program before the servers' turns.
        rows = {"no cache": {Server.name: timed_build(f"{name}, no cache", project, started(Server))}}
        runs = [one_run(f"{name}, run {n + 1}", project, order_of(servers, n)) for n in range(RUNS)]
    return rows | {build: {s.name: summary(runs, build, s) for s in servers} for build in NODE_OF_BUILD}


def cells(row):
    ratios = row.get("ratios")
    relative = [f"{row['ratio']:.2f}", f"{min(ratios):.2f} to {max(ratios):.2f}"] if ratios else ["", ""]
    cpu = f"{row['cpu_seconds']:.2f}" if "cpu_seconds" in row else ""
    counts = [f"{row[key]:.0f}" if key in row else "" for key in COUNTS]
    return [f"{row['seconds']:.2f}", *relative, cpu, *counts]


def print_builds(result):
    labels = ["project", "build", "server"]
    lines = [[*labels, "seconds", "ratio to nginx", "range", "servers' CPU seconds", *COUNTS.values()]]
    for name, project in result.items():
        for build, servers in project.items():
            lines += [[name, build, server, *cells(row)] for server, row in servers.items()]
    widths = [max(map(len, column)) for column in zip(*lines, strict=True)]
    for line in lines:
        print("  ".join(cell.ljust(widths[i]) if i < len(labels) else cell.rjust(widths[i])
                        for i, cell in enumerate(line)).rstrip())


def builds():
    return {"builds": {name: measure(name, project) for name, project in PROJECTS.items() if wanted(name)}}
