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

import tools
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


def npm_layer(packages):
    layer = io.BytesIO()
    with tarfile.open(fileobj=layer, mode="w") as tar:
        for package, version in packages.items():
            data = json.dumps({"name": package, "version": version}).encode()
            member = tarfile.TarInfo(f"app/node_modules/{package}/package.json")
            member.size = len(data)
            tar.addfile(member, io.BytesIO(data))
    return layer.getvalue()


def syft_scan(image, blobs, output):
    syft = tools.script("conda-install", "syft", "syft=1.44") + "/syft"
    with tempfile.TemporaryDirectory() as folder:
        layout = pathlib.Path(folder)
        (layout / "blobs/sha256").mkdir(parents=True)
        for blob in blobs:
            (layout / "blobs/sha256" / hashlib.sha256(blob).hexdigest()).write_bytes(blob)
        (layout / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
        (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [image]}))
        env = os.environ | {"SYFT_CHECK_FOR_APP_UPDATE": "false", "HOME": folder}
        command = [syft, "scan", f"oci-dir:{folder}", "--output", output]
        return subprocess.run(command, env=env, check=True, stdout=subprocess.PIPE).stdout


def push_image_with_syft_sbom(client, name, tag, packages, output="cyclonedx-json"):
    """For long tests: pushes an image with the npm packages {name: version}, and what syft finds in it as a
    referrer. Returns the image's digest."""
    layer = npm_layer(packages)
    stored = push_blob(client, name, layer) | {"mediaType": "application/vnd.oci.image.layer.v1.tar"}
    rootfs = {"type": "layers", "diff_ids": [stored["digest"]]}
    config = json.dumps({"os": "linux", "architecture": "amd64", "rootfs": rootfs}).encode()
    text = manifest(push_blob(client, name, config) | {"mediaType": CONFIG}, [stored])
    image = pushed(client, name, text, tag, OCI_MANIFEST)
    attach(client, name, syft_scan(image, [layer, config, text], output), SYFT_TYPES[output], image)
    return image["digest"]
