# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes, an S3 server beside it, and a registry of three nodes on it. Everything ends with the tests,
unless PANTERA_K8S_KEEP=1 keeps it for a look."""
import json
import os
import subprocess
import time

import pytest

HERE = os.path.dirname(os.path.abspath(__file__))
ROOT = os.path.dirname(os.path.dirname(HERE))
STATE = os.environ.get("PANTERA_K8S_DIR", f"{ROOT}/build/k8s")
TOOLS = os.environ.get("PANTERA_TOOLS") or f"{ROOT}/build/tools"
NAME = "registry-pantera"
CHART = f"{ROOT}/helm/pantera"


def call(*command, check=True, **env):
    done = subprocess.run(command, capture_output=True, text=True, check=False, env={**os.environ, **env})
    if check and done.returncode:
        pytest.fail(f"{' '.join(command)}: {done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


def run(*command, **options):
    """In the cluster's network."""
    return call(f"{HERE}/cluster", "run", *command, **options)


def kubectl(*words, **options):
    return run("kubectl", *words, **options)


def wait_until(what, condition, seconds=120):
    end = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > end:
            pytest.fail(f"not after {seconds} s: {what}\n{kubectl('get', 'pods', '-o', 'wide')}")
        time.sleep(0.3)


class Load:
    """Requests through the service while something happens (load.py)."""

    def __init__(self, registry):
        self.process = subprocess.Popen(
            [f"{HERE}/cluster", "run", "python3", f"{HERE}/load.py", registry.address, registry.token()],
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
        return sorted(m["id"] for m in self.status(pod)["members"] if m["role"] == "voter" and m["reachable"])


@pytest.fixture(scope="session")
def registry():
    if not os.path.exists(f"{STATE}/kubeconfig"):
        call(f"{HERE}/cluster", "up")
    try:
        call(f"{ROOT}/packaging/image")
        call(f"{HERE}/cluster", "import", f"{ROOT}/build/packages/pantera-image.tar")
        # Here, because the pods' network has no way out.
        call(f"{ROOT}/scripts/s3-server", "strict", "install", f"{STATE}/s3")
        s3 = dict(line.split("=", 1) for line in run(
            f"{ROOT}/scripts/s3-server", "strict", "start", f"{STATE}/s3", S3_HOST="10.244.0.1").splitlines())
        values = {"image": {"pullPolicy": "Never"}, "persistence": {"size": "1Gi", "storageClass": "folders"},
                  "storage": {"bucket": s3["S3_BUCKET"], "region": s3["S3_REGION"], "pathStyle": True,
                              "endpoint": s3["S3_ENDPOINT"], "accessKeyId": s3["S3_ACCESS_KEY"],
                              "secretAccessKey": s3["S3_SECRET_KEY"]},
                  "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}}}
        with open(f"{STATE}/values.json", "w", encoding="utf-8") as f:
            json.dump(values, f)
        yield Registry(f"{STATE}/values.json")
    finally:
        if os.environ.get("PANTERA_K8S_KEEP") != "1":
            call(f"{ROOT}/scripts/s3-server", "strict", "stop", f"{STATE}/s3", check=False)
            call(f"{HERE}/cluster", "down")
