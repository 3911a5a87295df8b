# SPDX-License-Identifier: Apache-2.0
"""A hosted index keeps the headers of a file when blocks make the server compose it."""

import hashlib

from helm_kit import chart


def test_an_index_without_a_blocked_digest_is_served_like_a_file(make_node):
    admin = make_node().admin()
    admin.must("PUT", "/repositories/charts", {"repo": {"type": "helm", "storage": "default"}})
    for number in range(20):  # enough for gzip
        data = chart(f"app{number}", "1.0.0")
        admin.put(f"/charts/app{number}-1.0.0.tgz", data)
    admin.must("POST", "/blocks", {"digest": "sha256:" + hashlib.sha256(data).hexdigest(), "reason": "x"})
    text = admin.repo("GET", "/charts/index.yaml").body
    assert b"app18" in text and b"app19" not in text
    for coding in ("identity", "gzip"):
        asked = {"Accept-Encoding": coding}
        headers = admin.repo("GET", "/charts/index.yaml", headers=asked).headers
        assert headers.get("content-encoding", "identity") == coding
        assert headers["x-checksum-sha256"] == hashlib.sha256(text).hexdigest()
        assert headers["accept-ranges"] == "bytes" and headers["last-modified"].endswith("GMT")
        part = admin.repo("GET", "/charts/index.yaml", headers=asked | {"Range": "bytes=5-"})
        assert (part.status, part.body) == (206, text[5:])
