# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes, an S3 server beside it, and a registry of three nodes on it. Everything ends with the tests,
unless PANTERA_K8S_KEEP=1 keeps it for a look."""
import json
import os

import pytest

from kubernetes_site import K8S, STATE, Registry, call, import_image, run
from tools import ROOT


def pytest_runtest_setup():
    """These tests belong to no tier, so they may install any tool."""
    del os.environ["PANTERA_TEST_TIER"]

S3_KIND = os.environ.get("PANTERA_TEST_S3_SERVER", "strict")


@pytest.fixture(scope="session")
def values_file():
    """Values for an installation, once Kubernetes has the image and the S3 server runs."""
    if not os.path.exists(f"{STATE}/kubeconfig"):
        call(f"{K8S}/cluster", "up")
    try:
        import_image()
        # Here, because the pods' network has no way out.
        call(f"{ROOT}/scripts/s3-server", S3_KIND, "install", f"{STATE}/s3")
        s3 = dict(line.split("=", 1) for line in run(
            f"{ROOT}/scripts/s3-server", S3_KIND, "start", f"{STATE}/s3", S3_HOST="10.244.0.1").splitlines())
        values = {"image": {"pullPolicy": "Never"}, "persistence": {"size": "1Gi", "storageClass": "folders"},
                  "storage": {"bucket": s3["S3_BUCKET"], "region": s3["S3_REGION"], "pathStyle": True,
                              "endpoint": s3["S3_ENDPOINT"], "accessKeyId": s3["S3_ACCESS_KEY"],
                              "secretAccessKey": s3["S3_SECRET_KEY"]},
                  "resources": {"requests": {"cpu": "50m", "memory": "64Mi"}}}
        with open(f"{STATE}/values.json", "w", encoding="utf-8") as f:
            json.dump(values, f)
        yield f"{STATE}/values.json"
    finally:
        if os.environ.get("PANTERA_K8S_KEEP") != "1":
            call(f"{ROOT}/scripts/s3-server", S3_KIND, "stop", f"{STATE}/s3", check=False)
            call(f"{K8S}/cluster", "down")


@pytest.fixture(scope="session")
def registry(values_file):
    return Registry(values_file)
