# SPDX-License-Identifier: Apache-2.0
"""podman unpacks a layer whatever its media type says, so the layer's bytes decide what is an image."""

import bz2
import gzip
import json
import lzma
import os
import subprocess

import pytest

import tools
from images import pushed
from oci import EMPTY, OCI_MANIFEST, make_proxy, push_blob, sha
from pantera import PASSWORD, USER, wait_until
from podman import TLS, Machine
from sboms import CONFIG, cyclonedx, layer_of, push_layer_image

DOCKER_MANIFEST = "application/vnd.docker.distribution.manifest.v2+json"
HELM = "application/vnd.cncf.helm.config.v1+json"
IN_TOTO, WASM = "application/vnd.in-toto+json", "application/vnd.wasm.content.layer.v1+wasm"
UNSCANNED = {"refuse_unscanned": True}
MODULE = b"\0asm\1\0\0\0" + bytes(range(256)) * 4
TAR = layer_of({"program": b"\x7fELF"})
ZSTD = (
    b"\x28\xb5\x2f\xfd\xa0" + len(TAR).to_bytes(4, "little") + (len(TAR) << 3 | 1).to_bytes(3, "little") + TAR
)


def tar_that_begins_like_a_module():
    """The oldest format: a folder's header without a magic number."""
    header = bytearray(MODULE[:8].ljust(148, b"\0") + b"        5".ljust(364, b"\0"))
    header[148:156] = b"%06o\0 " % sum(header)
    return bytes(header) + TAR


# podman pulls each of these from a repository without rules.
DISGUISES = {
    "attestation": {},
    "signature": {
        "layer_type": "application/vnd.dev.cosign.simplesigning.v1+json",
        "layer": gzip.compress(TAR),
    },
    "sbom": {"layer_type": "text/spdx", "layer": bz2.compress(TAR)},
    "wasm": {"layer_type": WASM, "layer": lzma.compress(TAR)},
    "zstd": {"layer": ZSTD},
    "like-a-module": {"layer_type": WASM, "layer": tar_that_begins_like_a_module()},
    "file": {
        "config": EMPTY,
        "annotations": {"org.opencontainers.image.title": "a"},
        "layer_type": "text/plain",
    },
    "unknown-key": {"unknown": True},
    "second-digest": {"layer_type": WASM, "layer": MODULE, "Digest": sha(TAR), "Size": len(TAR)},
}
# Other runtimes, or other versions of podman, may accept these.
DOUBTFUL = {
    "generic-config": {"config_type": "application/octet-stream"},
    "docker-chart": {"config_type": HELM, "kind": DOCKER_MANIFEST},
    "docker-cache": {"config_type": "application/vnd.buildkit.cacheconfig.v0", "kind": DOCKER_MANIFEST},
    "skippable-frame": {"layer": b"\x50\x2a\x4d\x18\0\0\0\0" + ZSTD},
    "chunked": {"layer": b"{}", "annotations": {"io.github.containers.zstd-chunked.manifest-position": "2"}},
}
HARMLESS = {
    "statement": {"layer": json.dumps({"predicate": "x" * 1000}).encode()},
    "module": {"layer_type": WASM, "layer": MODULE},
    "chart": {"config_type": HELM, "layer": gzip.compress(TAR), "layer_type": "application/tar+gzip"},
}


def push(admin, name, tag, layer=TAR, layer_type=IN_TOTO, config_type=CONFIG, **more):
    """Only the request's Content-Type tells the manifest's format. Returns the digest."""
    kind, rootfs = more.pop("kind", OCI_MANIFEST), {"type": "layers", "diff_ids": [sha(TAR)]}
    config = more.pop(
        "config", json.dumps({"os": "linux", "architecture": "amd64", "rootfs": rootfs}).encode()
    )
    manifest = {
        "schemaVersion": 2,
        "annotations": {"name": f"{name}:{tag}"},  # Scans go by digest.
        "config": push_blob(admin, name, config) | {"mediaType": config_type},
        "layers": [push_blob(admin, name, layer) | {"mediaType": layer_type} | more],
    }
    return pushed(admin, name, json.dumps(manifest).encode(), tag, kind)["digest"]


def push_all(admin, name, shapes):
    return {tag: push(admin, name, tag, **shape) for tag, shape in shapes.items()}


def gated(bench, place):
    """Returns the name to push to, the name to pull, and the repository that stores what is pulled."""
    origin = bench.repository("docker", **({"pulls": UNSCANNED} if place == "hosted" else {}))
    if place == "hosted":
        return f"{origin}/web", f"{origin}/web", origin
    if place == "group":
        group = bench.repository("docker-group", members=[origin], pulls=UNSCANNED)
        return f"{origin}/web", f"{group}/web", origin
    url, account = f"http://127.0.0.1:{bench.node.port}", {"username": USER, "password": PASSWORD}
    make_proxy(bench.admin, f"{origin}-p", url, remote=account, pulls=UNSCANNED)
    return f"{origin}/web", f"{origin}-p/{origin}/web", f"{origin}-p"


def refused(admin, name, tags):
    answers = {tag: admin.repo("GET", f"/v2/{name}/manifests/{tag}") for tag in tags}
    assert all(answer.status == 200 or b"UNSCANNED" in answer.body for answer in answers.values()), answers
    return {tag for tag, answer in answers.items() if answer.status != 200}


def due(admin, repo):
    return {item["digest"] for item in admin.must("GET", f"/scans/due?repository={repo}")["items"]}


def test_a_disguised_image_needs_a_scan_for_pulls_and_promotions(bench):
    admin, (name, _, repo) = bench.admin, gated(bench, "hosted")
    images, others = push_all(admin, name, DISGUISES | DOUBTFUL), push_all(admin, name, HARMLESS)
    assert refused(admin, name, images | others) == set(images)
    assert due(admin, repo) == set(images.values())
    target = bench.repository("docker", advisories={"refuse_unknown_contents": True})
    for tag in [*images, "module", "chart"]:
        copy = {"to": target, "package": "web", "version": tag}
        assert admin.api("POST", f"/repositories/{repo}/copy", copy).status == (
            403 if tag in images else 200
        ), tag
    push(admin, name, "wasm", **DISGUISES["wasm"])
    (version,) = admin.must("GET", f"/repositories/{repo}/packages/web?version=wasm")["versions"]
    assert version["kind"] == "image"
    admin.must("POST", "/exceptions",
               {"finding": True, "subject": images["wasm"], "repo": repo, "reason": "test"})
    assert not refused(admin, name, ["wasm"])


@pytest.mark.long
def test_the_findings_of_a_disguised_image_stop_pulls_and_promotions(bench):
    admin, rule, purl = bench.admin, {"refuse_from": "high"}, "pkg:deb/debian/openssl@3.0.1-1"
    repo, target = bench.repository("docker", pulls=rule), bench.repository("docker", advisories=rule)
    digest = push(admin, f"{repo}/web", "1")
    wait_until("the image is due", lambda: digest in due(admin, repo))
    finding = {"id": "CVE-2099-1", "ratings": [{"severity": "high"}], "affects": [{"ref": purl}]}
    admin.must(
        "PUT", f"/scans/{digest}?vulnerabilities=true", cyclonedx(purl) | {"vulnerabilities": [finding]}
    )
    copy = {"to": target, "package": "web", "version": "1"}
    pull = admin.repo("GET", f"/v2/{repo}/web/manifests/1")
    for answer in pull, admin.api("POST", f"/repositories/{repo}/copy", copy):
        assert answer.status == 403
        assert b"CVE-2099-1" in answer.body


@pytest.mark.parametrize("place", ["proxy", pytest.param("group", marks=pytest.mark.long)])
def test_the_first_pull_of_a_disguised_image_is_refused(bench, place):
    admin, (origin, name, _) = bench.admin, gated(bench, place)
    shapes = DISGUISES | DOUBTFUL if place == "group" else {"attestation": {}, "wasm": DISGUISES["wasm"]}
    push_all(admin, origin, shapes | HARMLESS)
    assert refused(admin, name, shapes | HARMLESS) == set(shapes)


@pytest.mark.long
def test_a_disguised_image_of_a_proxy_becomes_due(bench):
    admin, (origin, name, proxy) = bench.admin, gated(bench, "proxy")
    images = push_all(admin, origin, DISGUISES | DOUBTFUL)
    assert refused(admin, name, images | push_all(admin, origin, HARMLESS)) == set(images)
    wait_until("the layers are read", lambda: due(admin, proxy) == set(images.values()), 60)


@pytest.mark.long
@pytest.mark.parametrize("place", ["hosted", "group"])
def test_a_chart_does_not_become_an_image_by_a_second_push(bench, place):
    admin, (origin, name, _) = bench.admin, gated(bench, place)
    digest = push(admin, origin, "chart", config_type=HELM)
    manifest = admin.get(f"/v2/{name}/manifests/chart").body
    pushed(admin, origin, manifest, "image", DOCKER_MANIFEST)
    for reference in "chart", "image", digest:
        answer = admin.repo("GET", f"/v2/{name}/manifests/{reference}")
        assert answer.status == 403 or answer.headers["Content-Type"] == OCI_MANIFEST, reference


@pytest.mark.long
@pytest.mark.parametrize("tag", DISGUISES)
def test_podman_unpacks_a_disguised_image_unless_a_rule_refuses_it(bench, tmp_path, tag):
    open_name, (gated_name, _, _) = f"{bench.repository('docker')}/web", gated(bench, "hosted")
    for name in open_name, gated_name:
        push_blob(bench.admin, name, TAR)
        push(bench.admin, name, tag, **DISGUISES[tag])
    machine, host = Machine(tmp_path), f"127.0.0.1:{bench.node.port}"
    pull = ["pull", TLS, "-q", "--creds", f"{USER}:{PASSWORD}"]
    machine.podman(*pull, f"{host}/{open_name}:{tag}")
    assert list(tmp_path.glob("root/vfs/dir/*/program"))
    machine.podman(*pull, f"{host}/{gated_name}:{tag}", fails="UNSCANNED")


@pytest.mark.long
@pytest.mark.parametrize("as_bundle", ["true", "false"])
@pytest.mark.parametrize("place", ["hosted", "group", "proxy"])
def test_cosign_verifies_right_after_signing(bench, tmp_path, place, as_bundle):
    origin, name, _ = gated(bench, place)
    image, _ = push_layer_image(bench.admin, origin, layer_of({origin: b""}), "1")
    bench.admin.must("PUT", f"/scans/{image['digest']}", cyclonedx("pkg:npm/inside@1.0.0"))
    cosign = tools.script("conda-install", "image-clients", "crane=0.21", "cosign=3.0") + "/cosign"
    host, form = f"127.0.0.1:{bench.node.port}", f"--new-bundle-format={as_bundle}"
    for words in (
        f"login {host} -u {USER} -p {PASSWORD}",
        "generate-key-pair",
        "trusted-root create --out root.json",
        f"sign -y --key cosign.key {form} --use-signing-config=false --tlog-upload=false {host}/{origin}:1",
        f"verify --key cosign.pub {form} --insecure-ignore-tlog --trusted-root root.json {host}/{name}:1",
    ):
        env = os.environ | {"HOME": str(tmp_path), "COSIGN_PASSWORD": ""}
        subprocess.run([cosign, *words.split()], cwd=tmp_path, env=env, check=True)
