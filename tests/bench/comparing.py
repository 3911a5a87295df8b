# SPDX-License-Identifier: Apache-2.0
"""The rate of writes while three nodes compare their replicas. The rival is the same program with its cluster
version held at 0.3.0, which compares nothing."""
import contextlib
import time

from load import beside, say, used, wrk
from upgrade import start_filled
from upgrades import HOLD_VARIABLE, run_previous
from writes import direct_cluster, role_script

ARTIFACTS = 20_000  # enough rows that a round outlasts a run
INSPECTION_SECONDS = 2  # a node inspects its file once after a start, which is no part of comparing
SAMPLES, SAMPLE_SECONDS = 7, 10


def filled_cluster(name, held):
    cluster = direct_cluster(name)
    if held:
        run_previous(cluster.nodes[0])
        for node in cluster.nodes:
            node.env[HOLD_VARIABLE] = "true"
    try:
        status = start_filled(cluster, ARTIFACTS).must("GET", "/cluster")
        assert (status["upgrade"]["state"] == "held") == held
    finally:
        for node in cluster.nodes:
            node.stop()
    return cluster


@contextlib.contextmanager
def running(cluster):
    """The nodes run only meanwhile, so that their comparing takes no time from the rival."""
    try:
        for node in cluster.nodes:
            node.start(wait=False)
        for node in cluster.nodes:
            node.wait_ready(60)
        time.sleep(INSPECTION_SECONDS)
        yield
    finally:
        for node in cluster.nodes:
            node.stop()


def write_rate(cluster, clients):
    with running(cluster):
        leader = cluster.leader()
        token = leader.admin().authorization.removeprefix("Bearer ")
        return wrk(leader.api_port, clients, script=role_script(token, [leader.api_port]))


def idle_costs(cluster):
    """Milliseconds of processor time in a second, of all nodes, without clients. The first samples fall into
    a round over all rows, and the last ones into the rest after it."""
    costs = []
    with running(cluster):
        pids = [node.process.pid for node in cluster.nodes]
        for _ in range(SAMPLES):
            before = used(pids)["cpu_ms"]
            time.sleep(SAMPLE_SECONDS)
            costs.append((used(pids)["cpu_ms"] - before) / SAMPLE_SECONDS)
    return costs


def comparing():
    ours, rival, result = filled_cluster("comparing", False), filled_cluster("held", True), {}
    result["comparing_idle_cpu_ms_per_s"] = idle_costs(ours)
    for clients in (1, 16):
        say(f"metadata writes while replicas are compared, {clients} clients")
        result[f"comparing_{clients}"] = beside("not_comparing", lambda n=clients: write_rate(ours, n),
                                                lambda n=clients: write_rate(rival, n))
    return result
