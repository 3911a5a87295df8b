# SPDX-License-Identifier: Apache-2.0
"""Three nodes with many simulated agents: first reports, heartbeats, `affected`, events and retention."""

import concurrent.futures
import os
import statistics
import time

from fleet import Agent, agent_account, events_of, workload
from image_site import ImageSite, image_of
from load import DIR, option, say
from pantera import Cluster, wait_until
from replicas import select
from sboms import cyclonedx

AGENTS, WORKLOADS = int(option("agents", 200)), 2000
NAMES, TAGS, AT_ONCE = 100, 10, 4
SIDECAR_EVERY = 10  # a tenth of all workloads have the same image


def timed(work):
    began = time.monotonic()
    work()
    return round((time.monotonic() - began) * 1000, 1)


def workloads_of(number, images):
    def entry(n):
        name, tag = (0, 0) if n % SIDECAR_EVERY == 0 else (1 + n % (NAMES - 1), (n + number) % (TAGS - 2))
        return workload(f"service-{n}", f"registry.example/prod/app-{name}:{tag}", images[name, tag].digest,
                        namespace=f"team-{n % 40}")

    return [entry(n) for n in range(WORKLOADS)]


def fleet_rows(node):
    """All that a heartbeat could change, apart from the workloads, whose changes raise `revision`."""
    queries = ("SELECT * FROM agent", "SELECT * FROM counter", "SELECT seq FROM audit")
    return {(query, row) for query in queries for row in select(node, query)}


def fill(site):
    images = {(name, tag): site.push(f"prod/app-{name}", image_of(f"{name}:{tag}", b"layer"), str(tag))
              for name in range(NAMES) for tag in range(TAGS)}
    site.client.must("PUT", f"/scans/{images[0, 0].digest}", cyclonedx("pkg:npm/everywhere@1.0.0"))
    site.client.must("PUT", f"/scans/{images[1, 1].digest}", cyclonedx("pkg:npm/rare@1.0.0"))
    return images


def ask_affected(admin, question):
    path = f"/affected?q={question}"
    return {"workloads": admin.must("GET", path)["running"]["total"],
            "ms": statistics.median(timed(lambda: admin.must("GET", path)) for _ in range(3))}


def time_to_events(admin):
    last = admin.must("GET", "/events")["last"]
    admin.must("POST", "/blocks", {"format": "docker", "package": "app-0", "reason": "a benchmark"})
    return timed(lambda: wait_until("an event for each agent",
                                    lambda: len(events_of(admin, "running_image", last)) == AGENTS, 120, 0.2))


def measure(cluster):
    site = ImageSite(cluster.nodes, DIR, "prod")
    admin, images, term = site.client, fill(site), cluster.status()["term"]
    account = agent_account(admin)
    fleet = [Agent(account.at(cluster.nodes[n % 3]), f"cluster-{n}") for n in range(AGENTS)]
    say(f"{AGENTS} agents report {WORKLOADS} workloads each")
    result, writes = {"agents": AGENTS, "workloads": AGENTS * WORKLOADS}, []
    with concurrent.futures.ThreadPoolExecutor(AT_ONCE) as pool:
        began = time.monotonic()
        reports = [pool.submit(lambda n=n: fleet[n].report(*workloads_of(n, images))) for n in range(AGENTS)]
        while not all(report.done() for report in reports):
            writes.append(timed(lambda: admin.put("/files/probe", os.urandom(16))))
            time.sleep(0.2)
        assert all(report.result()["written"] == WORKLOADS for report in reports)
        result["first_reports_s"] = round(time.monotonic() - began, 1)
        beats = list(pool.map(lambda agent: timed(agent.heartbeat), fleet))
    result["upload_meanwhile_ms"] = {"median": statistics.median(writes), "max": max(writes)}
    result["heartbeat_ms"] = {"median": statistics.median(beats), "max": max(beats)}
    before = fleet_rows(cluster.nodes[0])
    fleet[0].heartbeat()
    result["rows_of_a_heartbeat"] = len(fleet_rows(cluster.nodes[0]) - before)
    changed = [*workloads_of(0, images)[1:], workload("new", "registry.example/prod/app-1:1")]
    result["one_changed_workload_ms"] = timed(lambda: fleet[0].report(*changed))
    result["affected_rare"] = ask_affected(admin, "npm:rare@1.0.0")
    result["affected_everywhere"] = ask_affected(admin, "npm:everywhere@1.0.0")
    result["block_to_all_events_ms"] = time_to_events(admin)
    preview = "/repositories/prod/retention?rules=%5B%7B%22keep_versions%22:1%7D%5D"
    result["retention_preview_ms"] = timed(lambda: admin.must("GET", preview))
    result["elections"] = cluster.status()["term"] - term
    result["replica_mib"] = os.path.getsize(os.path.join(cluster.nodes[0].data, "replica.db")) >> 20
    return result


def agents():
    cluster = Cluster(os.path.join(DIR, "agents"))
    try:
        cluster.start()
        return {"agents": measure(cluster)}
    finally:
        cluster.stop()
