# SPDX-License-Identifier: Apache-2.0
"""Signs images with openssl, and stores the signatures as cosign 3.0 does."""

import base64
import ctypes
import json
import subprocess

from oci import EMPTY, manifest, push_blob, push_manifest, sha

BUNDLE = "application/vnd.dev.sigstore.bundle.v0.3+json"
PAYLOAD = "application/vnd.dev.cosign.simplesigning.v1+json"
STATEMENT = "application/vnd.in-toto+json"
SIGNATURE_PREDICATE = "https://sigstore.dev/cosign/sign/v1"
ALGORITHMS = {
    "p256": "EC -pkeyopt ec_paramgen_curve:P-256",
    "p384": "EC -pkeyopt ec_paramgen_curve:P-384",
    "rsa": "RSA -pkeyopt rsa_keygen_bits:2048",
    "short-rsa": "RSA -pkeyopt rsa_keygen_bits:1024",
    "ed25519": "ED25519",
}


def openssl(*words):
    return subprocess.run(["openssl", *map(str, words)], capture_output=True, check=True).stdout


def encoded(data):
    return base64.b64encode(data).decode()


class Key:
    def __init__(self, path, algorithm="p256", hash_name="sha256"):
        self.path, self.hash = path, [] if algorithm == "ed25519" else ["-digest", hash_name]
        openssl("genpkey", "-out", path, "-algorithm", *ALGORITHMS[algorithm].split())
        self.public = openssl("pkey", "-in", path, "-pubout").decode()

    def sign(self, data):
        message = self.path.with_suffix(".message")
        message.write_bytes(data)
        return encoded(openssl("pkeyutl", "-sign", "-rawin", *self.hash, "-inkey", self.path, "-in", message))


class PrehashingKey(Key):
    """Signs with Ed25519ph, as cosign 3.0 does. OpenSSL 3.0 cannot."""

    def __init__(self, path):
        super().__init__(path, "ed25519")

    def sign(self, data):
        sodium = ctypes.CDLL("libsodium.so.23")
        secret = b"".join(
            openssl("pkey", "-in", self.path, "-outform", "DER", *part)[-32:] for part in ([], ["-pubout"])
        )
        state = ctypes.create_string_buffer(sodium.crypto_sign_ed25519ph_statebytes())
        signature = ctypes.create_string_buffer(64)
        sodium.crypto_sign_ed25519ph_init(state)
        sodium.crypto_sign_ed25519ph_update(state, data, ctypes.c_ulonglong(len(data)))
        sodium.crypto_sign_ed25519ph_final_create(state, signature, None, secret)
        return encoded(signature.raw)


def cosign_tag(digest, suffix):
    return digest.replace(":", "-") + suffix


def attach_by_tag(admin, name, digest, suffix, data, **layer):
    """Returns the attachment's digest."""
    config = push_blob(admin, name, b'{"os": ""}') | {"mediaType": "application/vnd.oci.image.config.v1+json"}
    text = manifest(config, [push_blob(admin, name, data) | layer])
    push_manifest(admin, name, text, cosign_tag(digest, suffix))
    return sha(text)


def subject_of(admin, name, digest):
    found = admin.repo("GET", f"/v2/{name}/manifests/{digest}")
    return {"mediaType": found.json()["mediaType"], "digest": digest, "size": len(found.body)}


def attach_bundle(admin, name, digest, data):
    config = push_blob(admin, name, EMPTY) | {"mediaType": "application/vnd.oci.empty.v1+json"}
    layers = [push_blob(admin, name, data) | {"mediaType": BUNDLE}]
    text = manifest(config, layers, artifactType=BUNDLE, subject=subject_of(admin, name, digest))
    push_manifest(admin, name, text)
    return sha(text)


def envelope(key, digest, predicate_type):
    subject = [{"digest": {"sha256": digest.removeprefix("sha256:")}, "annotations": {}}]
    statement = {"_type": "https://in-toto.io/Statement/v1", "subject": subject, "predicate": {}}
    payload = json.dumps(statement | {"predicateType": predicate_type}).encode()
    message = b"DSSEv1 %d %s %d %s" % (len(STATEMENT), STATEMENT.encode(), len(payload), payload)
    return {"payload": encoded(payload), "payloadType": STATEMENT, "signatures": [{"sig": key.sign(message)}]}


def bundle(key, digest, predicate_type=SIGNATURE_PREDICATE):
    return json.dumps({"mediaType": BUNDLE, "dsseEnvelope": envelope(key, digest, predicate_type)}).encode()


def sign(admin, name, digest, key, form, signed_digest=None):
    """`form` is "tag" or "bundle". `signed_digest` is what the signature names, if not the image."""
    if form == "bundle":
        return attach_bundle(admin, name, digest, bundle(key, signed_digest or digest))
    critical = {
        "identity": {"docker-reference": f"registry.example/{name}"},
        "image": {"docker-manifest-digest": signed_digest or digest},
        "type": "cosign container image signature",
    }
    payload = json.dumps({"critical": critical, "optional": None}).encode()
    annotations = {"dev.cosignproject.cosign/signature": key.sign(payload)}
    return attach_by_tag(admin, name, digest, ".sig", payload, mediaType=PAYLOAD, annotations=annotations)


def attest_sbom(admin, name, digest, key, form):
    predicate_type = "https://cyclonedx.org/bom"
    if form == "bundle":
        return attach_bundle(admin, name, digest, bundle(key, digest, predicate_type))
    data = json.dumps(envelope(key, digest, predicate_type)).encode()
    return attach_by_tag(admin, name, digest, ".att", data, mediaType="application/vnd.dsse.envelope.v1+json")
