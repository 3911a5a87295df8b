# SPDX-License-Identifier: Apache-2.0
"""Pushes an image for two platforms, with labels, a signature and a list of its software."""

import json
import os

from oci import EMPTY, OCI_MANIFEST, manifest, push_blob, push_manifest, sha

INDEX = "application/vnd.oci.image.index.v1+json"
LABELS = {
    "org.opencontainers.image.description": "The shop's web server",
    "org.opencontainers.image.licenses": "Apache-2.0",
    "org.opencontainers.image.source": "https://git.example/shop/web",
}
HISTORY = [
    {"created_by": "ADD rootfs.tar /"},
    {"created_by": "ENV PORT=8080", "empty_layer": True},
    {"created_by": "COPY web /usr/bin/web"},
]


def pushed(client, name, data, reference=None, kind=OCI_MANIFEST):
    response = push_manifest(client, name, data, reference or sha(data), kind)
    assert response.status == 201, response
    return {"mediaType": kind, "digest": sha(data), "size": len(data)}


def push_platform(client, name, architecture, sizes, tag=None):
    """Returns its descriptor for an index, and the size of its layers and configuration."""
    platform = {"os": "linux", "architecture": architecture}
    run = {"Labels": LABELS, "Entrypoint": ["/usr/bin/web"], "User": "web"}
    text = json.dumps(platform | {"config": run, "history": HISTORY}).encode()
    config = push_blob(client, name, text) | {"mediaType": "application/vnd.oci.image.config.v1+json"}
    layers = [push_blob(client, name, os.urandom(size)) for size in sizes]
    return pushed(client, name, manifest(config, layers), tag) | {"platform": platform}, sum(sizes) + len(
        text
    )


def push_signed_image(client, name, tags, sizes=(30_000, 2_000)):
    """Returns the digest and the size."""
    platforms = [push_platform(client, name, architecture, sizes) for architecture in ("amd64", "arm64")]
    index = json.dumps(
        {"schemaVersion": 2, "mediaType": INDEX, "manifests": [p for p, _ in platforms]}
    ).encode()
    for tag in tags:
        subject = pushed(client, name, index, tag, INDEX)
    empty = push_blob(client, name, EMPTY) | {"mediaType": "application/vnd.oci.empty.v1+json"}
    pushed(client, name, manifest(empty, [empty], subject=subject, artifactType="application/spdx+json"))
    signature = manifest(empty, [push_blob(client, name, sha(index).encode())])
    pushed(client, name, signature, sha(index).replace(":", "-") + ".sig")
    return sha(index), sum(size for _, size in platforms)
