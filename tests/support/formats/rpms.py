# SPDX-License-Identifier: Apache-2.0
"""Makes rpm packages without tools, and reads repodata."""
import gzip
import hashlib
import struct
from xml.etree import ElementTree

COMMON = "{http://linux.duke.edu/metadata/common}"
REPO = "{http://linux.duke.edu/metadata/repo}"


def header(tags):
    """A header with texts (bytes), numbers and lists of them."""
    index, store = b"", b""
    for tag, value in sorted(tags.items()):
        values = value if isinstance(value, list) else [value]
        if isinstance(values[0], int):
            store += b"\0" * (-len(store) % 4)
            kind, data = 4, b"".join(struct.pack(">I", v) for v in values)
        else:
            kind, data = 8 if isinstance(value, list) else 6, b"".join(v + b"\0" for v in values)
        index += struct.pack(">IIII", tag, kind, len(store), len(values))
        store += data
    return b"\x8e\xad\xe8\x01\0\0\0\0" + struct.pack(">II", len(tags), len(store)) + index + store


def small_rpm(name, version, content="x", release="1", payload=b"", **more):
    """A package for all architectures that contains no files. `more`: t1004=b"summary"."""
    tags = {1000: name.encode(), 1001: version.encode(), 1002: release.encode(), 1004: content.encode(),
            1022: b"noarch", 1044: f"{name}.src.rpm".encode(), **{int(k[1:]): v for k, v in more.items()}}
    signature = header({1000: len(header(tags)) + len(payload) if payload else 0})
    signature += b"\0" * (-len(signature) % 8)
    lead = b"\xed\xab\xee\xdb\3\0".ljust(79, b"\0") + b"\5"  # the type of the signature, which librpm checks
    return lead.ljust(96, b"\0") + signature + header(tags) + (payload or gzip.compress(b"", mtime=0))


def repodata(client, repo, folder=""):
    """The files of the current set by their types, unpacked, with their digests and sizes checked."""
    r = client.repo("GET", f"/{repo}/{folder}repodata/repomd.xml")
    if r.status == 404:
        raise FileNotFoundError(repo)
    assert r.status == 200, r
    found = {}
    for data in ElementTree.fromstring(r.body).iter(f"{REPO}data"):
        href = data.find(f"{REPO}location").get("href")
        file = client.repo("GET", f"/{repo}/{folder}{href}")
        assert file.status == 200, file
        plain = gzip.decompress(file.body)
        for body, what in ((file.body, ""), (plain, "open-")):
            assert data.find(f"{REPO}{what}checksum").text == hashlib.sha256(body).hexdigest(), href
            assert int(data.find(f"{REPO}{what}size").text) == len(body), href
        found[data.get("type")] = plain
    return found


def packages(client, repo, folder=""):
    """Names and versions in primary.xml."""
    root = ElementTree.fromstring(repodata(client, repo, folder)["primary"])
    return sorted((p.find(f"{COMMON}name").text, p.find(f"{COMMON}version").get("ver"))
                  for p in root.iter(f"{COMMON}package"))
