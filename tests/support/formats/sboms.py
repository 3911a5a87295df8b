# SPDX-License-Identifier: Apache-2.0
"""Images with SBOMs. `name` is REPOSITORY/IMAGE. The server reads them in the background, so tests wait."""

import hashlib
import io
import json
import os
import pathlib
import subprocess
import tarfile
import tempfile

import scanners
from images import pushed
from oci import EMPTY, OCI_MANIFEST, manifest, push_blob

CYCLONEDX = "application/vnd.cyclonedx+json"
CONFIG = "application/vnd.oci.image.config.v1+json"
SYFT_TYPES = {
    "cyclonedx-json": CYCLONEDX,
    "cyclonedx-xml": "application/vnd.cyclonedx+xml",
    "spdx-json": "application/spdx+json",
    "spdx-tag-value": "text/spdx",
}


def cyclonedx(*purls):
    return {"bomFormat": "CycloneDX", "specVersion": "1.6", "components": [{"purl": purl} for purl in purls]}


def spdx(*purls):
    packages = [{"externalRefs": [{"referenceType": "purl", "referenceLocator": purl}]} for purl in purls]
    return {"spdxVersion": "SPDX-2.3", "packages": packages}


def attach(client, name, document, kind=CYCLONEDX, subject=None, tag=None):
    """Pushes a manifest whose layer is the document (bytes or JSON), and returns its descriptor."""
    data = document if isinstance(document, bytes) else json.dumps(document).encode()
    config = push_blob(client, name, EMPTY) | {"mediaType": CONFIG}
    layer = push_blob(client, name, data) | {"mediaType": kind}
    referrer = {"subject": subject, "artifactType": kind} if subject else {}
    return pushed(client, name, manifest(config, [layer], **referrer), tag)


def layer_of(files):
    """`files` is {path: bytes}."""
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for path, data in files.items():
            member = tarfile.TarInfo(path)
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return layer.getvalue()


def npm_layer(packages):
    manifests = {name: json.dumps({"name": name, "version": version}) for name, version in packages.items()}
    return layer_of({f"app/node_modules/{n}/package.json": text.encode() for n, text in manifests.items()})


def push_layer_image(client, name, layer, tag=None, architecture="amd64"):
    """Pushes an image that real scanners can read. Returns its descriptor for an index, and its blobs."""
    platform = {"os": "linux", "architecture": architecture}
    stored = push_blob(client, name, layer) | {"mediaType": "application/vnd.oci.image.layer.v1.tar"}
    config = json.dumps(platform | {"rootfs": {"type": "layers", "diff_ids": [stored["digest"]]}}).encode()
    text = manifest(push_blob(client, name, config) | {"mediaType": CONFIG}, [stored])
    return pushed(client, name, text, tag, OCI_MANIFEST) | {"platform": platform}, [layer, config, text]


def syft_scan(image, blobs, output):
    syft = scanners.install("syft")
    with tempfile.TemporaryDirectory() as folder:
        layout = pathlib.Path(folder)
        (layout / "blobs/sha256").mkdir(parents=True)
        for blob in blobs:
            (layout / "blobs/sha256" / hashlib.sha256(blob).hexdigest()).write_bytes(blob)
        (layout / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
        (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [image]}))
        env = os.environ | scanners.OFFLINE | {"HOME": folder}
        command = [syft, "scan", f"oci-dir:{folder}", "--output", output]
        return subprocess.run(command, env=env, check=True, stdout=subprocess.PIPE).stdout


def push_image_with_syft_sbom(client, name, tag, packages, output="cyclonedx-json"):
    """For long tests: pushes an image with the npm packages {name: version}, and what syft finds in it as a
    referrer. Returns the image's digest."""
    image, blobs = push_layer_image(client, name, npm_layer(packages), tag)
    attach(client, name, syft_scan(image, blobs, output), SYFT_TYPES[output], image)
    return image["digest"]
