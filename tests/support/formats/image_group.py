# SPDX-License-Identifier: Apache-2.0
"""The docker repositories of the quick start, before an upstream whose images the test makes."""

import json
import types

from oci import (
    EMPTY,
    OCI_INDEX,
    OCI_MANIFEST,
    call,
    make_group,
    make_proxy,
    make_repo,
    manifest,
    push_blob,
    push_manifest,
    sha,
)

CONFIG = "application/vnd.oci.image.config.v1+json"
LAYER = "application/vnd.oci.image.layer.v1.tar"
SIGNATURE = "application/vnd.dev.cosign.simplesigning.v1+json"
UNDATED = "0001-01-01T00:00:00Z"


def described(data, kind):
    return {"mediaType": kind, "digest": sha(data), "size": len(data)}


def made(data, blobs, kind=OCI_MANIFEST):
    return types.SimpleNamespace(
        data=data,
        blobs=blobs,
        kind=kind,
        digest=sha(data),
        descriptor=described(data, kind),
        sig=sha(data).replace(":", "-") + ".sig",
    )


def image(text, created="2020-01-01T00:00:00Z", layers=(LAYER,), **more):
    config, layer = json.dumps({"created": created}).encode(), text.encode()
    data = manifest(described(config, CONFIG), [described(layer, kind) for kind in layers], **more)
    return made(data, [config, layer])


def signature(text):
    return image(text, UNDATED, [SIGNATURE])


def referrer(subject):
    """What `oras attach` makes."""
    config = described(EMPTY, "application/vnd.oci.empty.v1+json")
    data = manifest(
        config, [described(b"note", LAYER)], subject=subject.descriptor, artifactType="text/plain"
    )
    return made(data, [EMPTY, b"note"])


def index(*members, **more):
    body = {"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": [m.descriptor | more for m in members]}
    return made(json.dumps(body).encode(), [], OCI_INDEX)


class ImageGroup:
    """The group `all` has `own`, which takes its uploads, and `mirror`."""

    def __init__(self, node, upstream, **proxy):
        self.node, self.admin, self.upstream = node, node.admin(), upstream
        make_repo(self.admin, "own")
        make_proxy(self.admin, "mirror", upstream.url, **proxy)
        make_group(self.admin, "all", ["own", "mirror"], upload_to="own")

    def offer(self, name, content, tag=None):
        for reference in (tag or content.digest, content.digest):
            self.upstream.files[f"v2/{name}/manifests/{reference}"] = content.data
        self.upstream.files.update({f"v2/{name}/blobs/{sha(blob)}": blob for blob in content.blobs})
        return content

    def push(self, name, content, tag=None):
        for blob in content.blobs:
            push_blob(self.admin, f"all/{name}", blob)
        push_manifest(self.admin, f"all/{name}", content.data, tag, content.kind)
        return content

    def status(self, name, reference, repo="all"):
        return call(self.admin, "GET", f"/v2/{repo}/{name}/manifests/{reference}").status
