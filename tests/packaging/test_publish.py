# SPDX-License-Identifier: Apache-2.0
"""packaging/publish can be repeated, and never replaces a published version."""
import io
import json
import os
import shutil
import subprocess
import tarfile

import pytest

from oci import make_repo, sha
from pantera import PASSWORD, ROOT, USER
from tools import helm_program

pytestmark = pytest.mark.long
OCI = "application/vnd.oci.image"


def write_tar(path, mode, files):
    with tarfile.open(path, mode) as tar:
        for name, data in files.items():
            entry = tarfile.TarInfo(name)
            entry.size = len(data)
            tar.addfile(entry, io.BytesIO(data))


def image_files(architecture):
    files = {"oci-layout": b'{"imageLayoutVersion": "1.0.0"}'}

    def blob(kind, data):
        digest = sha(data)
        files["blobs/" + digest.replace(":", "/")] = data
        return {"mediaType": f"{OCI}.{kind}", "digest": digest, "size": len(data)}

    config = blob("config.v1+json", json.dumps({"os": "linux", "architecture": architecture}).encode())
    manifest = {"schemaVersion": 2, "mediaType": f"{OCI}.manifest.v1+json", "config": config,
                "layers": [blob("layer.v1.tar", bytes(1024))]}
    index = {"schemaVersion": 2, "manifests": [blob("manifest.v1+json", json.dumps(manifest).encode())]}
    return files | {"index.json": json.dumps(index).encode()}


class Publisher:
    """Is signed in to a node, and makes small releases for it."""

    def __init__(self, node, folder):
        self.admin, self.folder, self.host = node.admin(), folder, f"127.0.0.1:{node.port}"
        make_repo(self.admin, "images")
        self.env = {"PATH": f"{os.path.dirname(helm_program())}:{os.environ['PATH']}", "HOME": str(folder),
                    "REGISTRY_AUTH_FILE": str(folder / "auth.json")}
        for login in ["skopeo", "login", "--tls-verify=false"], ["helm", "registry", "login", "--plain-http"]:
            subprocess.run([*login, "-u", USER, "-p", PASSWORD, self.host], env=self.env, check=True)

    def release(self, name, architecture="amd64", more_values=""):
        dist = self.folder / name
        dist.mkdir()
        values = f"image: {{repository: '{self.host}/images/pantera'}}\n{more_values}"
        write_tar(dist / "pantera-1.0.0-image.tar", "w", image_files(architecture))
        for chart in "pantera", "pantera-agent":
            write_tar(dist / f"{chart}-1.0.0.tgz", "w:gz", {
                f"{chart}/Chart.yaml": f"apiVersion: v2\nname: {chart}\nversion: 1.0.0\n".encode(),
                f"{chart}/values.yaml": values.encode()})
        subprocess.run(["sh", "-c", "sha256sum pantera* >SHA256SUMS"], cwd=dist, check=True)
        return dist

    def publish(self, dist):
        return subprocess.run([f"{ROOT}/packaging/publish", "--plain-http", dist], env=self.env,
                              capture_output=True, text=True, check=False)

    def manifests(self):
        return [self.admin.get(f"/v2/images/{name}/manifests/1.0.0").body
                for name in ("pantera", "pantera/charts/pantera", "pantera/charts/pantera-agent")]


def test_a_published_version_stays(make_node, tmp_path):
    publisher = Publisher(make_node(), tmp_path)
    dist = publisher.release("first")
    first = publisher.publish(dist)
    assert first.returncode == 0, first.stderr
    published = publisher.manifests()

    again = publisher.publish(dist)
    assert (again.returncode, again.stdout) == (0, first.stdout), again.stderr
    for kind, change in ("image", {"architecture": "arm64"}), ("chart", {"more_values": "replicas: 5\n"}):
        other = publisher.publish(publisher.release(kind, **change))
        assert other.returncode == 1 and f"is already another {kind}" in other.stderr, other.stderr
    assert publisher.manifests() == published


def test_a_failed_lookup_does_not_count_as_unpublished(make_node, tmp_path):
    publisher = Publisher(make_node(), tmp_path)
    assert publisher.publish(publisher.release("first")).returncode == 0
    published = publisher.manifests()
    skopeo = tmp_path / "bin/skopeo"
    skopeo.parent.mkdir()
    skopeo.write_text('#!/bin/sh\n[ "$1" != inspect ] || { echo "503 Service Unavailable" >&2; exit 1; }\n'
                      f'exec {shutil.which("skopeo")} "$@"\n')
    skopeo.chmod(0o755)
    publisher.env["PATH"] = f"{skopeo.parent}:{publisher.env['PATH']}"

    other = publisher.publish(publisher.release("other", architecture="arm64"))
    assert other.returncode == 1 and "cannot tell" in other.stderr, other.stderr
    assert publisher.manifests() == published
