# SPDX-License-Identifier: Apache-2.0
"""Plants failures in a real cluster, and lets promtool evaluate the unchanged rules on its metrics.

Each scrape of the nodes counts as one minute, so rules that wait for 15 minutes need only seconds."""
import collections
import contextlib
import json
import os
import pathlib
import subprocess
import types

import pytest

from pantera import ROOT, Client, Patient, figure_of, wait_until
from replicas import write_lock
from sick_parts import NodeBucket, give_own_key
from upstream import Upstream

RULES = pathlib.Path(ROOT, "helm/pantera/files/alerts.yaml")
MINUTES = 20
SICK = 3  # the node that gets the traffic and the failures
RAISED_BY = {"MemberSlow": 1}  # the leader; all other alerts name the sick node


def bucket_fault(name, is_noticed_by_probes=False):
    @contextlib.contextmanager
    def plant(site):
        with site.bucket.fault(name, site.sick):
            if is_noticed_by_probes:
                wait_until("the probes fail", lambda: figure_of(site.client, "pantera_store_failing"))
            yield
    return plant


def upstream_answers(status):
    @contextlib.contextmanager
    def plant(site):
        site.upstream.every = site.upstream.status(status)
        yield
    return plant


@contextlib.contextmanager
def retried_errors(site):
    """The bucket rejects each first attempt, and upstream breaks off each first answer."""
    data = os.urandom(2 << 20)  # Only large files are resumed.

    def answer(handler):
        if site.upstream.count(handler.path.lstrip("/")) > 1:
            handler.answer(200, data, {"ETag": '"1"'})
            return
        handler.wfile.write(b'HTTP/1.1 200 OK\r\nETag: "1"\r\nContent-Length: %d\r\n\r\n' % len(data))
        handler.wfile.write(data[:-1000])
        handler.close_connection = True

    site.upstream.every = answer
    with site.bucket.fault("throttled", site.sick):
        yield
    for counter in ("pantera_store_errors_total", "pantera_upstream_failures_total"):
        assert figure_of(site.client, counter) >= MINUTES


@contextlib.contextmanager
def stalled_replica(site):
    with write_lock(site.sick):
        site.client.at(site.cluster.node(1)).put_role("waits-on-the-sick-node", {})
        wait_until("the stall", lambda: figure_of(site.client, "pantera_cluster_lag_seconds") > 8)
        yield


def upload(site, minute):
    site.client.repo("PUT", f"/files/{minute}", os.urandom(1000))


def download(site, minute):
    site.client.repo("GET", f"/mirror/{minute}")


# name: (a context manager that plants the failure, the requests of each minute, the alerts of the sick node)
CASES = {
    "retried errors": (retried_errors, [upload, download], []),
    "no bucket": (bucket_fault("unreachable", True), [], ["StoreFails"]),
    "slow bucket": (bucket_fault("slow", True), [], ["StoreFails"]),
    "wrong key": (bucket_fault("wrong key", True), [], ["StoreFails"]),
    "full bucket": (bucket_fault("full"), [upload], ["StoreFails", "RequestsFail"]),
    "stalled disk": (stalled_replica, [], ["WritesStalled", "NodeNotCurrent", "MemberSlow"]),
    "expired password": (upstream_answers(401), [download], ["UpstreamRejectsCredentials"]),
    "upstream down": (upstream_answers(500), [download], ["UpstreamFails", "RequestsFail"]),
    "missing packages": (upstream_answers(404), [download], []),
}


@pytest.fixture
def site(make_cluster):
    with contextlib.closing(NodeBucket()) as bucket, contextlib.closing(Upstream()) as upstream:
        cluster = make_cluster(bucket.storage(), prepare=give_own_key)
        admin, sick = Patient(cluster.node(1)).login(), cluster.node(SICK)
        admin.api("POST", "/cluster/transfer", {"id": 1})
        remote = {"url": upstream.url, "username": "robot", "password": "secret"}
        admin.must("PUT", "/repositories/mirror",
                   {"repo": {"type": "file-proxy", "storage": "default", "remotes": [remote]}})
        yield types.SimpleNamespace(cluster=cluster, bucket=bucket, upstream=upstream, sick=sick,
                                    client=sick.admin())


def scrape(node):
    with contextlib.closing(Client(node)) as client:
        text = client.request(node.metrics_port, "GET", "/metrics").body.decode()
    samples = {}
    for line in ["up 1", *text.splitlines()]:
        if not line.startswith("#"):
            series, value = line.rsplit(" ", 1)
            name, _, labels = series.removesuffix("}").partition("{")
            samples[f'{name}{{job="pantera",instance="node-{node.id}",{labels}}}'] = value
    return samples


def assert_firing(folder, scrapes, alerts):
    series = [{"series": name, "values": " ".join(samples.get(name, "stale") for samples in scrapes)}
              for name in set().union(*scrapes)]
    labels = [f'{{alertname="Pantera{name}",instance="node-{RAISED_BY.get(name, SICK)}"}}' for name in alerts]
    query = {"expr": 'group by (alertname, instance) (max_over_time(ALERTS{alertstate="firing"}[1h]))',
             "eval_time": f"{len(scrapes) - 1}m",
             "exp_samples": [{"labels": text, "value": 1} for text in labels]}
    test = {"interval": "1m", "input_series": series, "promql_expr_test": [query]}
    path = folder / "test.json"
    path.write_text(json.dumps({"rule_files": [str(RULES)], "evaluation_interval": "1m", "tests": [test]}))
    done = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


@pytest.mark.long
@pytest.mark.parametrize("name", CASES)
def test_each_failure_raises_its_own_alerts(site, name, tmp_path):
    plant, requests, alerts = CASES[name]
    scrapes = []
    with plant(site):
        for minute in range(MINUTES):
            for request in requests:
                request(site, minute)
            scrapes.append(dict(collections.ChainMap(*map(scrape, site.cluster.nodes))))
    assert_firing(tmp_path, scrapes, alerts)
