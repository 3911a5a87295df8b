# SPDX-License-Identifier: Apache-2.0
"""If no index has a file's digest, the file's own metadata must match the requested name and version."""

import base64
import contextlib
import gzip
import hashlib
import http.client
import time

import pytest

from drivers import FORMATS
from relays import RelayedPackage

DEFAULT_CONDITION = "one node"
ZSTD, BZIP2 = b"\x28\xb5\x2f\xfd", b"BZh"
LABELLED = {"apk", "conda", "cran", "gem", "go", "helm", "hexpm", "npm", "nuget", "pub", "pypi"}


def without_digests(body, data):
    if body.startswith(b"\x1f\x8b"):
        plain = gzip.decompress(body)
        changed = without_digests(plain, data)
        return body if changed == plain else gzip.compress(changed)
    for digest in (hashlib.new(name, data).digest() for name in ("md5", "sha1", "sha256", "sha512")):
        body = body.replace(digest.hex().encode(), b"").replace(base64.b64encode(digest), b"")
        body = body.replace(b"\x2a\x20" + digest, b"\x7a\x20" + digest)  # Hex: an unknown field number
    return body.replace(b'"archive_sha256":""', b'"unknown":""')


@pytest.mark.parametrize("manner", ["plain", "with a checksum", "slow"])
@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name in LABELLED], ids=str)
def test_a_file_of_another_version_or_package_is_rejected_and_not_cached(place, kind, relay, manner):
    """A proxy keeps a small response in memory, but writes a large or slow one to a file."""
    lib = RelayedPackage(place, kind, relay)

    def send(data):
        def change(answer):
            if answer.body != lib.data:
                if answer.body.startswith((ZSTD, BZIP2)):  # conda's index is also offered as plain JSON.
                    answer.status = 404
                answer.body = without_digests(answer.body, lib.data)
                return
            answer.body = data
            if manner == "with a checksum":
                answer.headers["X-Checksum-Sha256"] = hashlib.sha256(data).hexdigest()
            if manner == "slow":
                time.sleep(0.3)

        relay.change = change

    others = {"version": (lib.package, "1.2.0"), "the package": (f"{lib.package}x", "1.0.0")}
    for reason, (package, version) in others.items():
        elsewhere = place.filled(kind, [package], [version])
        send(kind.download(place.admin, elsewhere, package, version).body)
        proxy = lib.proxy()
        with contextlib.suppress(http.client.IncompleteRead):  # A slow download has begun, and breaks off.
            got = lib.get(proxy)
            assert got.status == 502 and f"it contains {reason}".encode() in got.body, got
        send(lib.data)
        assert lib.get(proxy).body == lib.data


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_index], ids=str)
def test_no_index_names_the_upstream(place, kind, relay):
    lib = RelayedPackage(place, kind, relay)
    for repo in lib.proxy_and_group():
        assert "1.0.0" in lib.versions(repo)
        index = kind.index(lib.admin, repo, lib.name).body
        for body in index, kind.digests(lib.admin, repo, lib.name, "1.0.0"):
            text = gzip.decompress(body) if body.startswith(b"\x1f\x8b") else body
            assert f":{relay.port}/".encode() not in text
