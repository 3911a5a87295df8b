# SPDX-License-Identifier: Apache-2.0
"""helm itself installs a chart from each of three nodes that must ask a real S3 server for every byte."""
import contextlib
import json
import subprocess

import pytest

from helm_kit import chart, put_repo, url
from pantera import PASSWORD, USER
from tools import helm_program
from upstream import Upstream

CONFIG_MAPS = {"name": "configmaps", "kind": "ConfigMap", "namespaced": True, "verbs": ["get", "create"]}
RELEASES = "/api/v1/namespaces/default/secrets"
ANSWERS = {
    RELEASES: {"kind": "SecretList", "apiVersion": "v1", "items": []},
    "/version": {"major": "1", "minor": "33", "gitVersion": "v1.33.0"},
    "/api": {"kind": "APIVersions", "versions": ["v1"]},
    "/apis": {"kind": "APIGroupList", "groups": []},
    "/api/v1": {"kind": "APIResourceList", "groupVersion": "v1", "resources": [CONFIG_MAPS]},
}


def answer_as_kubernetes(request):
    """As much of the API as helm needs to create a ConfigMap."""
    path, headers = request.path.partition("?")[0], {"Content-Type": "application/json"}
    if request.command == "POST" and path == RELEASES:
        request.server.upstream.bodies.pop()  # helm's own record is not a part of the chart
        request.answer(201, b'{"kind": "Secret", "apiVersion": "v1"}', headers)
    elif request.command == "POST":
        request.answer(201, request.server.upstream.bodies[-1], headers)
    elif path in ANSWERS:
        request.answer(200, json.dumps(ANSWERS[path]).encode(), headers)
    else:
        request.answer(404, b"not found")


@pytest.mark.long
def test_helm_installs_a_chart_from_cold_nodes(make_cluster, s3, s3_prefix, tmp_path):
    cluster = make_cluster(s3.storage(s3_prefix), {"cache": {"bytes": 0, "memory_percent": 0}})
    admin = cluster.node(1).admin()
    put_repo(admin)
    for version in ("1.10.0", "1.9.0"):
        admin.put(f"/charts/lib-{version}.tgz", chart("lib", version))
    with contextlib.closing(Upstream()) as kubernetes:
        kubernetes.every = answer_as_kubernetes
        for node in cluster.nodes:
            env = {"HOME": str(tmp_path / f"home-{node.id}"), "HELM_KUBEAPISERVER": kubernetes.url}
            for arguments in (["repo", "add", "ours", url(node), "--username", USER, "--password", PASSWORD],
                              ["install", "app", "ours/lib", "--disable-openapi-validation"]):
                subprocess.run([helm_program(), *arguments], env=env, check=True, timeout=120)
    assert [json.loads(body)["data"] for body in kubernetes.bodies] == [{"version": "1.10.0"}] * 3
    assert all(node.alive() for node in cluster.nodes)
