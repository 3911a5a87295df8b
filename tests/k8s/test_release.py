# SPDX-License-Identifier: Apache-2.0
"""From packaging/release to running pods. The release's own portable archive serves its image and chart."""
import json
import re
import secrets
import subprocess
import tarfile
from pathlib import Path

import pytest

from kubernetes_site import K8S, Operator, call, kubectl, run, wait_until
from tools import ROOT

HOST, PASSWORD = "localhost:8080", secrets.token_hex(12)  # in the cluster's own network
IMAGE = f"{HOST}/images/team/pantera"


@pytest.fixture(scope="module")
def dist(tmp_path_factory):
    folder = tmp_path_factory.mktemp("release") / "dist"
    call(f"{ROOT}/packaging/release", IMAGE, str(folder))
    return folder


@pytest.fixture
def local_pantera(values_file, dist, tmp_path):
    call("tar", "-xf", *map(str, dist.glob("*-linux-*")), "-C", str(tmp_path))
    (programs,) = tmp_path.glob("pantera-*/bin")
    # panterad would reject the tests' own PANTERA_ variables.
    clean = ["env", "-i", "PATH=/usr/bin:/bin", "PANTERA_USER_NAME=admin", f"PANTERA_USER_PASS={PASSWORD}"]
    start = ["sh", "-c", 'echo $$; exec "$0" >log 2>&1', programs / "panterad"]
    command = [f"{K8S}/cluster", "run", *clean, *start]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as server:
        pid = server.stdout.readline().strip()
        try:
            wait_until("the local Pantera", lambda: run("curl", "-sfI", f"http://{HOST}/.ready", check=False))
            api = "http://localhost:8086/api/v1"
            account = json.dumps({"name": "admin", "pass": PASSWORD})
            token = json.loads(run("curl", "-sSf", f"{api}/auth/token", "-d", account))["token"]
            run("curl", "-sSf", "-X", "PUT", f"{api}/repositories/images", "--oauth2-bearer", token,
                "--json", json.dumps({"repo": {"type": "docker", "storage": "default"}}))
            yield
        finally:
            call("kill", pid)


def test_every_file_has_a_checksum_and_the_packages_have_the_manual(dist):
    checked = call("env", "-C", str(dist), "sha256sum", "--check", "SHA256SUMS").splitlines()
    assert sorted(checked) == sorted(f"{file.name}: OK" for file in dist.glob("pantera*"))
    assert len(checked) == 7
    for archive in dist.glob("*.tar.gz"):
        with tarfile.open(archive) as tar:
            assert any(name.endswith("/docs/tutorial.md") for name in tar.getnames()), archive
    in_package = call("dpkg", "--contents", *map(str, dist.glob("*.deb")))
    assert "/docs/tutorial.md\n" in in_package and "/CHANGELOG.md\n" in in_package


@pytest.mark.usefixtures("local_pantera")
def test_the_published_chart_pulls_the_published_image(values_file, dist, tmp_path):
    values = json.loads(Path(values_file).read_text(encoding="utf-8")) | {"image": {"pullSecrets": ["pull"]}}
    kubectl("create", "namespace", "released")
    operator = Operator(tmp_path, "released", values)
    try:
        operator.shell(
            "export REGISTRY_AUTH_FILE=$PWD/skopeo.json HELM_REGISTRY_CONFIG=$PWD/helm.json",
            f"skopeo login --tls-verify=false -u admin -p {PASSWORD} {HOST}",
            f"helm registry login --plain-http -u admin -p {PASSWORD} {HOST}",
            "kubectl create secret docker-registry pull --from-file=.dockerconfigjson=skopeo.json",
            f"{ROOT}/packaging/publish --plain-http {dist} >install-command",
            "sh install-command", "helm test registry")
        images = operator.shell("kubectl get pods -l apps.kubernetes.io/pod-index "
                                "-o jsonpath={..spec.containers..image}")
        assert [image.rpartition(":")[0] for image in images.split()] == [IMAGE] * 3

        manual = Path(ROOT, "docs/operate/upgrades.md").read_text(encoding="utf-8")
        (upgrade,) = re.findall(r"^helm upgrade registry pantera-\S+\.tgz .*", manual, re.MULTILINE)
        operator.shell(f"cp {dist}/pantera-*.tgz .", upgrade, "helm test registry")
    finally:
        kubectl("delete", "namespace", "released")
