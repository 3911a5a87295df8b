# SPDX-License-Identifier: Apache-2.0
"""The agent's chart, without a cluster. tests/k8s runs it on a real one."""

import pathlib
import re
import subprocess

import pytest
import yaml

from pantera import ROOT
from tools import helm_program

pytestmark = pytest.mark.long


def render(*values):
    settings = [word for value in values for word in ("--set-literal", value)]
    command = [helm_program(), "template", "agent", f"{ROOT}/helm/pantera-agent", *settings]
    return subprocess.run(command, capture_output=True, text=True, check=False)


def test_the_agent_may_list_what_it_reads_and_nothing_else():
    name = 'eu: "west" #1'
    done = render("url=https://registry.example", f"clusterName={name}", "caSecret=ca")
    objects = {item["kind"]: item for item in yaml.safe_load_all(done.stdout)}
    identity, *rules = objects["ClusterRole"]["rules"]
    assert (identity["resourceNames"], identity["verbs"]) == (["kube-system"], ["get"])
    source = pathlib.Path(ROOT, "src/cli/agent/workloads.c").read_text(encoding="utf-8")
    assert {r for rule in rules for r in rule["resources"]} == set(re.findall(r'/v1/(\w+)"', source))
    assert all(rule["verbs"] == ["list"] for rule in rules)
    (container,) = objects["Deployment"]["spec"]["template"]["spec"]["containers"]
    assert f"--name={name}" in container["args"] and container["volumeMounts"]


def test_a_missing_value_is_named():
    assert "Set clusterName" in render("url=https://registry.example").stderr
    assert "Set url" in render("clusterName=a").stderr
