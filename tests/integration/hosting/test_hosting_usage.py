# SPDX-License-Identifier: Apache-2.0
"""A service's metrics and requests, and the routes that need a switch or an add-on."""

import json
import time

import pytest

from hosting_site import hosting_site
from terminals import Terminal


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    with hosting_site(tmp_path_factory.mktemp("usage"), access_log_namespace="traefik") as site:
        yield site


def add_metrics(site, service, pod, cpu, memory):
    labels = {"pantera/kind": "service", "pantera/project": "shop", "pantera/name": service["name"]}
    containers = [{"name": "app", "usage": {"cpu": cpu, "memory": memory}}]
    body = {"metadata": {"name": pod, "labels": labels}, "containers": containers}
    site.kubernetes.store(("shop-apps", "podmetrics", pod), body)


def add_domain(site, service, host):
    path = f"/services/{service['id']}/domains"
    domain = site.must("POST", path, {"hostname": host})
    token = domain["challenge_token"]
    site.web.pages[f"{host}/.well-known/denia-challenge/{token}"] = (200, token.encode())
    assert site.must("POST", f"{path}/{domain['id']}/verify")["status"] == "verified"


def log_line(backend, host, path, seconds_from_now):
    """The fields are those of Traefik 3."""
    start = time.strftime("%FT%T.123456789Z", time.gmtime(time.time() + seconds_from_now))
    return json.dumps(
        {
            "DownstreamContentSize": 12,
            "DownstreamStatus": 201,
            "Duration": 34_567_890,
            "RequestHost": host,
            "RequestMethod": "POST",
            "RequestPath": path,
            "ServiceName": f"{backend}-http@kubernetes",
            "StartUTC": start,
        }
    )


def test_metrics_are_summed_over_the_services_pods(site):
    service, neighbour = site.service(), site.service()
    path = f"/services/{service['id']}/metrics"
    add_metrics(site, neighbour, "theirs", "2", "1Gi")
    assert site.must("GET", path) == []
    add_metrics(site, service, "first", "1500000n", "2048Ki")
    add_metrics(site, service, "second", "250m", "3Mi")
    assert site.must("GET", path) == [
        {
            "service_name": service["name"],
            "cpu_usage_usec_per_second": 251_500,
            "memory_current_bytes": 5 << 20,
            "replicas": 2,
        }
    ]
    assert site.ask("GET", "/services/shop.absent/metrics").status == 404

    site.kubernetes.has_metrics = False
    response = site.ask("GET", path)
    site.kubernetes.has_metrics = True
    assert response.status == 501 and b"metrics-server" in response.body


def test_requests_are_only_those_of_the_service(site):
    service = site.service()
    path, backend = f"/services/{service['id']}/requests", f"shop-apps-{service['name']}"
    add_domain(site, service, "mine.test")
    site.must("POST", f"/services/{service['id']}/domains", {"hostname": "unverified.test"})
    response = site.ask("GET", path)
    assert response.status == 503 and b"access_log_selector" in response.body

    first, second = site.kubernetes.add_traefik(), site.kubernetes.add_traefik()
    site.kubernetes.write_log(
        first,
        log_line(backend, "mine.test", "/before-the-claim", -60),
        log_line(backend, "MINE.test", "/older?token=secret", 10),
        log_line(backend, "theirs.test", "/lookalike-namespace", 11),
        log_line(backend, "unverified.test", "/lookalike-namespace", 11),
        log_line("other-apps-web", "mine.test", f"/{backend}-http", 12),
        f"ERR not JSON: {backend}-http".encode() + b" \xff",
        "",
        container="traefik",
    )
    site.kubernetes.write_log(second, log_line(backend, "mine.test", "/newer", 20), container="traefik")
    newer, older = site.must("GET", path)
    assert newer["path"] == "/newer"
    assert older.pop("recorded_at").endswith(".123Z")
    assert older == {
        "service_name": service["name"],
        "method": "POST",
        "path": "/older",
        "status": 201,
        "bytes": 12,
        "duration_ms": 34,
    }

    for i in range(3000):
        line = log_line(backend, "mine.test", f"/{i}", 100 + 2 * i)
        site.kubernetes.write_log((first, second)[i % 2], line, container="traefik")
    assert [entry["path"] for entry in site.must("GET", path)] == [f"/{i}" for i in range(2999, 2799, -1)]


def test_the_console_is_off_by_default(site):
    console = f"/services/{site.service()['id']}/console"
    for request in (("GET", f"{console}/replicas"), ("POST", f"{console}/tickets", {"replica_index": 0})):
        response = site.ask(*request)
        assert response.status == 501 and b"meta.hosting.console" in response.body
    assert Terminal(("127.0.0.1", site.nodes[0].api_port), f"/denia/v1{console}/ws?ticket=x").status == 501
