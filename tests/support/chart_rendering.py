# SPDX-License-Identifier: Apache-2.0
"""Renders the Helm chart without a cluster. A test file that uses the fixtures also imports helm_kit.sdk."""

import os
import subprocess

import pytest
import yaml

from pantera import ROOT
from tools import helm_program

CHART = os.path.join(ROOT, "helm/pantera")
S3 = ["storage.bucket=artifacts"]


def run_helm(command, values):
    settings = [word for value in values for word in ("--set", value)]
    done = subprocess.run(
        [helm_program(), *command, CHART, "--kube-version", "1.34", *settings],
        capture_output=True,
        text=True,
        check=False,
    )
    return f"error: {done.stdout}{done.stderr}" if done.returncode else done.stdout


@pytest.fixture(name="template", params=["library", pytest.param("program", marks=pytest.mark.long)])
def fixture_template(request, sdk):
    """template(values): the manifests of a release named `r`, or "error: " and the reason."""
    if request.param == "program":
        return lambda values: run_helm(["template", "r"], values)

    def template(values):
        files = sdk(
            "out = helm.Chart.load(args[0]).render(helm.parse_set_string(args[1]), name='r')",
            CHART,
            ",".join(values),
        )
        if isinstance(files, str):
            return files
        return "\n---\n".join(text for path, text in files.items() if path.endswith(".yaml"))

    return template


@pytest.fixture(name="render")
def fixture_render(template):
    """{kind/name: object} of a release named `r`."""

    def render(*values):
        text = template(values)
        assert not text.startswith("error: "), text
        objects = [o for o in yaml.load_all(text, yaml.CSafeLoader) if o]
        return {f"{o['kind']}/{o['metadata']['name']}": o for o in objects}

    return render


def settings(objects):
    return yaml.safe_load(objects["ConfigMap/r-pantera"]["data"]["pantera.yml"])["meta"]
