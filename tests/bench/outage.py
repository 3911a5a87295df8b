# SPDX-License-Identifier: Apache-2.0
"""What a hanging upstream costs a warm install, and what a flood of unknown names costs a cluster."""
import contextlib
import json
import os
import statistics
import threading
import time

from formats import put_repo
from load import DIR, LUA, RUNS, bearer, wrk
from npm_clients import Home
from npm_kit import tgz
from pantera import Cluster, Node, figure_of
from replicas import select
from upstream import Upstream

PACKAGES, NAMES, ABSENCES_MAX = 100, 100_000, 75_000
EXPIRED = {"metadata": {"ttl": "0s"}, "negative": {"ttl": "0s"}}


def install_seconds(node, group):
    url, token = f"http://127.0.0.1:{node.port}/{group}", node.admin().authorization.split()[1]
    home = Home(os.path.join(DIR, f"outage-{os.urandom(4).hex()}"), url, token)
    project = home.project(dependencies={f"lib-{n}": "*" for n in range(PACKAGES)})
    began = time.monotonic()
    home.npm("install", "--no-update-notifier", cwd=project)
    return time.monotonic() - began


def installs(node, group):
    """Through a group of two proxies: with healthy upstreams, while both hang, and offline."""
    with contextlib.closing(Upstream()) as vendor, contextlib.closing(Upstream()) as public:
        for name in (f"lib-{n}" for n in range(PACKAGES)):
            path = f"{name}/-/{name}-1.0.0.tgz"
            version = {"name": name, "version": "1.0.0", "dist": {"tarball": f"{public.url}/{path}"}}
            public.files[name] = json.dumps({"name": name, "versions": {"1.0.0": version}}).encode()
            public.files[path] = tgz(name, "1.0.0")
        members = {f"{group}-vendor": vendor, f"{group}-public": public}
        for name, up in members.items():
            put_repo(node, name, type="npm-proxy", remotes=[{"url": up.url}], cache=EXPIRED)
        repo = {"type": "npm-group", "members": list(members)}
        node.admin().must("PUT", f"/repositories/{group}", {"repo": repo})
        install_seconds(node, group)
        healthy = install_seconds(node, group)
        vendor.gate = public.gate = threading.Event()
        hanging = install_seconds(node, group)
        vendor.gate.set()
    for name in members:
        node.admin().must("PATCH", f"/repositories/{name}", {"repo": {"offline": True}})
    return healthy, hanging, install_seconds(node, group)


def flood(cluster, origin):
    """The upstream is an empty repository of another node."""
    leader = cluster.leader()
    admin, token = leader.admin(), origin.admin().authorization.split()[1]
    remote = {"url": f"http://127.0.0.1:{origin.port}/files", "token": token}
    put_repo(leader, "p", type="file-proxy", remotes=[remote])
    admin.get("/p/needed", 404)
    before, began, names = admin.must("GET", "/cluster"), time.monotonic(), 0
    entries = figure_of(admin, "pantera_cluster_commit_index")
    while names < NAMES:
        request = f"return wrk.format('GET', '/p/{os.urandom(4).hex()}-' .. n)"
        wrk(leader.port, 16, script=LUA % {"addresses": "", "request": request}, headers=[bearer(admin)],
            any_status=True)
        names = figure_of(admin, 'pantera_proxy_upstream_requests_total{repo="p",result="not_found"}')
    seconds = time.monotonic() - began
    time.sleep(10)  # for the last batches
    [(rows, has_needed)] = select(leader, "SELECT count(*), max(path = 'needed') FROM absence")
    if rows > ABSENCES_MAX or not has_needed:
        raise SystemExit(f"scripts/bench: {rows} absences; the earlier one is among them: {has_needed}")
    return {"names": names, "seconds": round(seconds, 1), "rows": rows,
            "log_entries": figure_of(admin, "pantera_cluster_commit_index") - entries,
            "elections": admin.must("GET", "/cluster")["term"] - before["term"]}


def outage():
    quiet = {"log": {"access": False}}
    node = Node(os.path.join(DIR, "outage"), config=quiet).start()
    cluster = Cluster(os.path.join(DIR, "flood"), config=quiet)
    try:
        runs = [installs(node, f"all{run}") for run in range(RUNS)]
        healthy, hanging, offline = (round(statistics.median(s), 2) for s in zip(*runs, strict=True))
        cluster.start()
        return {"outage_install": {"healthy_s": healthy, "hanging_s": hanging, "offline_s": offline},
                "outage_flood": flood(cluster, node)}
    finally:
        cluster.stop()
        node.stop()
