# SPDX-License-Identifier: Apache-2.0
"""Commands, load and installations of the chart on the Kubernetes of tests/k8s."""
import json
import os
import re
import subprocess
import textwrap
import time
from pathlib import Path

import pytest
import yaml

from tools import ROOT

K8S = f"{ROOT}/tests/k8s"
STATE = os.environ.get("PANTERA_K8S_DIR", f"{ROOT}/build/k8s")
NAME = "registry-pantera"
CHART = f"{ROOT}/helm/pantera"


def call(*command, check=True, **env):
    done = subprocess.run(command, capture_output=True, text=True, check=False, env={**os.environ, **env})
    if check and done.returncode:
        pytest.fail(f"{' '.join(command)}: {done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def run(*command, **options):
    """In the cluster's network."""
    return call(f"{K8S}/cluster", "run", *command, **options)


def kubectl(*words, **options):
    return run("kubectl", *words, **options)


def wait_until(what, condition, seconds=120):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            pytest.fail(f"not after {seconds} s: {what}\n{kubectl('get', 'pods', '-A', '-o', 'wide')}")
        time.sleep(0.3)


def manual(heading, language="sh"):
    """The blocks of code in a section."""
    text = Path(ROOT, "docs/operate/kubernetes.md").read_text(encoding="utf-8")
    section = text.split(f"## {heading}\n")[1].split("\n#")[0]
    return [textwrap.dedent(block) for block in re.findall(rf"```{language}\n(.*?)```", section, re.DOTALL)]


def chart_of(commit):
    call("git", "-C", ROOT, "archive", f"--prefix={commit}/", "-o", f"{STATE}/chart.tar", commit, "helm")
    call("tar", "-xf", f"{STATE}/chart.tar", "-C", STATE)
    return f"{STATE}/{commit}/helm/pantera"


def import_image(*name, **env):
    call(f"{ROOT}/packaging/image", *name, **env)
    call(f"{K8S}/cluster", "import", f"{ROOT}/build/packages/pantera-image.tar")


class Operator:
    """Has a folder outside Kubernetes, and a shell whose kubectl and helm use one namespace."""

    def __init__(self, folder, namespace, values):
        self.folder, self.namespace, self.values = folder, namespace, {}
        self.add_values(values)
        (folder / "helm").symlink_to(f"{ROOT}/helm")
        (folder / "kubeconfig").write_bytes(Path(STATE, "kubeconfig").read_bytes())
        self.shell(f"kubectl config set-context --current --namespace {namespace}")

    def add_values(self, values):
        self.values |= values
        (self.folder / "values.yaml").write_text(yaml.safe_dump(self.values))

    def shell(self, *blocks, check=True):
        return run("env", "-C", str(self.folder), "KUBECONFIG=kubeconfig", "bash", "-eo", "pipefail", "-c",
                   "\n".join(blocks), check=check)


class Load:
    """Requests through the service while something happens (load.py)."""

    def __init__(self, registry):
        self.process = subprocess.Popen(
            [f"{K8S}/cluster", "run", "python3", f"{K8S}/load.py", registry.address, registry.token()],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)

    def __enter__(self):
        return self

    def __exit__(self, *error):
        out, _ = self.process.communicate("end\n", timeout=300)
        self.result = json.loads(out)
        print(f"\nFIGURE {os.environ['PYTEST_CURRENT_TEST'].split('::')[1].split(' ')[0]}: {out}", flush=True)
        assert self.result["lost"] == 0


class Registry:
    """An installation of the chart."""

    def __init__(self, values, release="registry", chart=CHART):
        self.values, self.release, self.name, self.chart = values, release, f"{release}-pantera", chart
        self.helm("upgrade", "--install", "--wait", "--timeout", "5m")
        self.address = kubectl("get", "service", self.name, "-o", "jsonpath={.spec.clusterIP}")
        # kube-proxy routes a service some time after its pods are ready.
        run("curl", "-sSf", "--retry", "60", "--retry-delay", "1", "--retry-all-errors", "--max-time", "5",
            f"http://{self.address}:8080/.ready")

    def helm(self, command, *words):
        return run("helm", command, self.release, self.chart, "-f", self.values, *words)

    def uninstall(self):
        run("helm", "uninstall", self.release, "--wait")
        kubectl("delete", "pvc", "-l", f"app.kubernetes.io/instance={self.release}")

    def upgrade(self, *values):
        """Adds to the values and waits for the result."""
        settings = [word for value in values for word in ("--set", value)]
        self.helm("upgrade", "--reuse-values", "--wait", "--timeout", "5m", *settings)

    def token(self):
        password = kubectl("get", "secret", f"{self.name}-admin", "-o",
                           "go-template={{.data.password | base64decode}}")
        answer = run("curl", "-sSf", f"http://{self.address}:8086/api/v1/auth/token", "-d",
                     json.dumps({"name": "admin", "pass": password}))
        return json.loads(answer)["token"]

    def pantera(self, *words, pod=1):
        return kubectl("exec", f"{self.name}-{pod}", "--", "pantera", *words)

    def status(self, pod=1):
        return json.loads(self.pantera("cluster", "status", "--json", pod=pod))

    def voters(self, pod=1):
        """Empty while the pod's node does not serve."""
        text = kubectl("exec", f"{self.name}-{pod}", "--", "pantera", "cluster", "status", "--json",
                       check=False)
        status = json.loads(text or "{}")
        members = status["members"] if status.get("current") else []
        return sorted(m["id"] for m in members if m["role"] == "voter" and m["reachable"])
