# SPDX-License-Identifier: Apache-2.0
"""Checks which build an index lists, in any format."""

import gzip
import hashlib


def digests_text(kind, client, repo, package, version):
    """The document in which a client reads the digest of a version."""
    body = kind.digests(client, repo, package, version)
    return gzip.decompress(body) if body.startswith(b"\x1f\x8b") else body


def has_digest(text, build):
    digests = [hashlib.new(name, build).digest() for name in ("sha1", "sha256")]
    return any(digest in text or digest.hex().encode() in text for digest in digests)
