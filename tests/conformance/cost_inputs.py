# SPDX-License-Identifier: Apache-2.0
"""Small inputs for test_cost.py that once needed far too much, or ended the node.

format_examples/cost.py describes the form of uploads and indexes."""
import bz2
import gzip
import lzma
import random
import struct
import tarfile
import zlib

from condas import package as conda_package
from condas import tar, zstd
from format_examples.cargo import cargo_upload
from format_examples.cost import MIB, bomb, each, empty_objects, text
from format_examples.deb import deb_index
from format_examples.gem import gem_upload
from format_examples.go import go_upload
from format_examples.helm import helm_upload
from format_examples.hexpm import hexpm_index, hexpm_releases, protobuf
from format_examples.npm import npm_upload
from format_examples.nuget import nuget_upload
from format_examples.pakx import pakx_index, pakx_upload
from format_examples.php import php_index
from format_examples.rpm import rpm_index, rpm_upload
from format_examples.terraform import terraform_index
from helm_kit import chart
from npm_kit import document, tgz


def directives(body):
    """YAML of 1 MB. libyaml compares each directive with all earlier ones."""
    return each(70000, "%TAG !#! x\n") + f"---\n{body}\n"


def layered(mebibytes=1024):
    """gzip in gzip in gzip, of a few KiB. The innermost stream has that many MiB of empty blocks."""
    packer = zlib.compressobj(9, zlib.DEFLATED, -15)
    head, blocks = bytes.fromhex("1f8b0800000000000003"), b"\x00\x00\x00\xff\xff" * (MIB // 5)
    tail = b"\x01\x01\x00\xfe\xffx" + struct.pack("<II", zlib.crc32(b"x"), 1)
    pieces = [packer.compress(data) + packer.flush(zlib.Z_FULL_FLUSH) for data in (head, blocks, tail)]
    trailer = bytes(8)  # libarchive does not compare it
    return gzip.compress(head + pieces[0] + pieces[1] * mebibytes + pieces[2] + packer.flush() + trailer)


def npm_provenance(sigstore):
    body = document("lib", "1.0.0", tgz("lib", "1.0.0"))
    body["_attachments"]["lib-1.0.0.sigstore"] = {"data": sigstore}
    return "PUT", "/r/lib", text(body), {"Content-Type": "application/json"}


def wide_xz():
    """An xz tar of 3 MiB, with a ratio below the limit. A wide dictionary would keep all its 400 MiB."""
    member = tarfile.TarInfo("a")
    member.size = 400 * MIB
    packer = lzma.LZMACompressor(preset=0)
    piece = packer.compress(random.Random(1).randbytes(8192) + bytes(MIB - 8192)) + packer.flush()
    return lzma.compress(member.tobuf()) + piece * 400 + lzma.compress(bytes(1024))


def conda_shards(data):
    return {"noarch/repodata_shards.msgpack.zst": data}, "/r/noarch/repodata_shards.msgpack.zst"


LONG = "x" * 200000
ACCEPTED = range(200, 300)
# name: (format, the upload, the statuses that are right)
ODD_UPLOADS = {
    "an empty Chart.yaml": (
        "helm", lambda: ("POST", "/r/api/charts", gzip.compress(tar({"c/Chart.yaml": b""})), {}), [400]),
    "a gem with empty metadata": ("gem", lambda: gem_upload("1", **{"metadata.gz": ""}), [400]),
    "an empty modules.yaml": ("rpm", lambda: ("PUT", "/r/modules.yaml", b"", {}), [400]),
    "YAML aliases that multiply": (
        "helm", lambda: helm_upload("1.0.0", "a0: &a0 x\n" + "".join(
            f"a{i + 1}: &a{i + 1} [{f'*a{i},' * 10}]\n" for i in range(12))), [400]),
    "YAML directives": (
        "helm", lambda: ("POST", "/r/api/charts", chart("lib", "1.0.0", files={
            "Chart.yaml": directives("apiVersion: v2\nname: lib\nversion: 1.0.0")}), {}), [413]),
    "deeply nested YAML": ("helm", lambda: helm_upload("1.0.0", "a: " + "[" * 500000), [400]),
    "deeply nested TOML": ("cargo", lambda: cargo_upload("1.0.0", "a = " + "[" * 500000), [400]),
    "deeply nested JSON": ("php", lambda: ("PUT", "/r/lib.json", b"[" * 500000, {}), [400]),
    "deeply nested XML": ("nuget", lambda: nuget_upload("1.0.0", "<a>" * 30 + "<b/><a>" * 100000), [400]),
    "XML entities": (
        "rpm", lambda: ("PUT", "/r/comps.xml", b'<!DOCTYPE c [<!ENTITY a "x">]><comps>&a;</comps>', {}),
        [400]),
    "gem metadata in three layers": (
        "gem", lambda: ("POST", "/r/api/v1/gems", tar({"metadata.gz": layered()}), {}), [400]),
    "a deb list in three layers": ("deb", lambda: ("PUT", "/r/Contents-amd64.gz", layered(), {}), [400]),
    "a bundle in three layers": ("pakx", lambda: pakx_upload("1.0.0", layered()), [400]),
    "a conda package in two layers": (
        "conda", lambda: ("PUT", "/r/noarch/lib-1-0.tar.bz2", bz2.compress(conda_package("lib", "1")), {}),
        [400]),
    "a TOML string of blanks": (
        "cargo", lambda: cargo_upload("1.0.0", f'description = "{" " * 1000000}"\n'), ACCEPTED),
    "one long target of many dependencies": (
        "cargo", lambda: cargo_upload("1.0.0", f"[target.{LONG}.dependencies]\n" + each(10000, 'd# = "1"\n')),
        [413]),
    "a dense package.json": ("npm", lambda: npm_upload("1.0.0", x=[{}] * 1000000), [413]),
    "a dense provenance": ("npm", lambda: npm_provenance(empty_objects().decode()), [413]),
    "dense gem metadata": ("gem", lambda: gem_upload("1", requirement="{}," * 5000000), [413]),
    "a path of 30,000 folders": ("go", lambda: go_upload("1.0.0", {"a/" * 30000 + "a": ""}), [413]),
    "400 MiB in xz": ("php", lambda: ("PUT", "/r/lib.tar", wide_xz(), {}), [413]),
    "a million empty requirements": ("rpm", lambda: rpm_upload("1", [b""] * 1000000), ACCEPTED),
}
# name: (format, the index, the statuses that are right)
ODD_INDEXES = {
    "a description that minified versions share": ("php", lambda: php_index(800, description=LONG), [200]),
    "a reference of 100,000 slashes": (
        "php", lambda: php_index(1, dist={"url": "/a.zip", "reference": "/" * 100000}), [200]),
    "10,000 keys that minified versions share": (
        "php", lambda: php_index(10000, **{f"k{i}": 0 for i in range(10000)}), [502]),
    "a description that versions share": ("pakx", lambda: pakx_index(800, LONG), [200]),
    "protocols that platforms share": (
        "terraform", lambda: terraform_index([{"version": "1.0.0", "protocols": [LONG], "platforms": [
            {"os": f"o{i}", "arch": "a"} for i in range(800)]}]), [200]),
    "an advisory that releases share": (
        "hexpm", lambda: hexpm_index(protobuf(4, LONG.encode()) + hexpm_releases(800, b"\x30\x00")), [200]),
    "releases in three layers": ("hexpm", lambda: ({"packages/lib": layered()}, "/r/packages/lib"), [502]),
    "Packages in three layers": ("deb", lambda: deb_index(layered()), [502]),
    "primary.xml in three layers": ("rpm", lambda: rpm_index(layered()), [502]),
    "Packages of 64 MiB of zeros": ("deb", lambda: deb_index(bomb()), [502]),
    "YAML directives": (
        "helm", lambda: ({"index.yaml": directives("entries: {}").encode()}, "/r/index.yaml"), [502]),
    "an empty index.yaml": ("helm", lambda: ({"index.yaml": b""}, "/r/index.yaml"), [502]),
    "shards that are not compressed": ("conda", lambda: conda_shards(b"garbage"), [502]),
    "shards in three layers": ("conda", lambda: conda_shards(layered()), [502]),
    "shards of 100 MiB of zeros": ("conda", lambda: conda_shards(zstd(bytes(100 * MIB))), [502]),
}
