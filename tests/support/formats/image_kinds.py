# SPDX-License-Identifier: Apache-2.0
"""Manifests of every kind, and the check that only runnable images are due and need known contents."""
import json

from oci import OCI_INDEX, make_repo, manifest, push_blob, push_manifest, sha
from pantera import wait_until

CONFIG = "application/vnd.oci.image.config.v1+json"
LAYER = "application/vnd.oci.image.layer.v1.tar+gzip"
CACHE = "application/vnd.buildkit.cacheconfig.v0"
FOREIGN = {"mediaType": "application/vnd.docker.image.rootfs.foreign.diff.tar.gzip",
           "digest": sha(b"windows"), "size": 7, "urls": ["https://layers.example/windows"]}
UNSCANNABLE = {
    "chart": {"config": "application/vnd.cncf.helm.config.v1+json",
              "layer": "application/vnd.cncf.helm.chart.content.v1.tar+gzip"},
    "wasm": {"config": "application/vnd.wasm.config.v0+json", "layer": "application/wasm"},
    "spin": {"layer": "application/vnd.wasm.content.layer.v1+wasm"},
    "files": {"config": "application/vnd.oci.empty.v1+json",
              "artifactType": "application/vnd.unknown.artifact.v1"},
    "cache": {"config": CACHE},
    "windows": {"base": [FOREIGN]},
}
RUNNABLE = {
    "plain": {},
    "typed": {"artifactType": "application/vnd.cncf.helm.config.v1+json"},
    "typed-as-sbom": {"artifactType": "application/spdx+json"},
    "annotated": {"annotations": {"vnd.docker.reference.type": "attestation-manifest"}},
    "with-urls": {"layer_fields": {"urls": ["https://layers.example/stored"]}},
    "generic-config": {"config": "application/octet-stream"},
    "generic-as-sbom": {"config": "application/json", "artifactType": "application/spdx+json"},
}


def push(admin, name, tag="1", config=CONFIG, layer=LAYER, base=(), layer_fields=None, build="", **more):
    own = push_blob(admin, name, f"{name} {tag} {build}".encode()) | {"mediaType": layer}
    layers = [*base, own | (layer_fields or {})]
    data = manifest(push_blob(admin, name, b'{"os": "linux"}') | {"mediaType": config}, layers, **more)
    push_manifest(admin, name, data, tag)
    return {"mediaType": json.loads(data)["mediaType"], "digest": sha(data), "size": len(data)}


def push_index(admin, name, members, tag="1"):
    data = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": members}).encode()
    push_manifest(admin, name, data, tag, OCI_INDEX)
    return sha(data)


def push_platforms(admin, name, tag, build=""):
    """As BuildKit does: two platforms and an attestation by digest, then their index."""
    members = [push(admin, name, None, build=f"{tag} {build} {machine}")
               | {"platform": {"os": "linux", "architecture": machine}} for machine in ("amd64", "arm64")]
    attestation = push(admin, name, None, layer="application/vnd.in-toto+json", build=f"{tag} {build}")
    about = {"vnd.docker.reference.type": "attestation-manifest",
             "vnd.docker.reference.digest": members[0]["digest"]}
    nowhere = {"os": "unknown", "architecture": "unknown"}
    members.append(attestation | {"annotations": about, "platform": nowhere})
    return push_index(admin, name, members, tag)


def fill(admin):
    make_repo(admin, "dev")
    make_repo(admin, "prod", advisories={"refuse_unknown_contents": True})
    for name, shape in (UNSCANNABLE | RUNNABLE).items():
        push(admin, f"dev/{name}", **shape)
    blobs = [push_blob(admin, "dev/cache-index", t.encode()) | {"mediaType": t} for t in (LAYER, CACHE)]
    push_index(admin, "dev/cache-index", blobs)
    module = push(admin, "dev/wasm-index", None, **UNSCANNABLE["wasm"])
    push_index(admin, "dev/wasm-index", [module | {"platform": {"os": "wasip1", "architecture": "wasm"}}])


def check(admin):
    def due():
        return sorted(item["image"] for item in admin.must("GET", "/scans/due")["items"])

    def gaps():
        return {gap["kind"]: gap["message"] for gap in admin.must("GET", "/affected?q=npm:a")["unchecked"]}

    def promote(name):
        return admin.api("POST", "/repositories/dev/copy", {"to": "prod", "package": name, "version": "1"})

    others = [*UNSCANNABLE, "cache-index", "wasm-index"]
    wait_until("the manifests are read", lambda: gaps().get("artifacts", "").startswith(f"{len(others)} "))
    wait_until("only images are due", lambda: due() == sorted(RUNNABLE))
    assert gaps()["images"].startswith(f"{len(RUNNABLE)} images")
    for name in RUNNABLE:
        assert promote(name).status == 403, name
    refused = promote("windows")
    assert refused.status == 403 and b"another server" in refused.body, refused
    digest = refused.json()["message"].split()[-1]
    admin.must("POST", "/exceptions", {"finding": True, "subject": digest, "repo": "prod", "reason": "test"})
    for name in others:
        answer = promote(name)
        assert answer.status == 200 and "no scanner can read" in answer.json()["warnings"][0], (name, answer)
