# SPDX-License-Identifier: Apache-2.0
"""Inputs of any size for test_cost.py: an upload and an upstream's index for each format.

An upload is (method, path, body, headers), for the repository "r". An index is (files, path): what the
upstream has, and the path that makes a proxy read it. The last of the files is the index itself."""
import bz2
import gzip
import hashlib
import json
import lzma
import random
import struct
import tarfile
import zlib
from collections.abc import Callable
from dataclasses import dataclass, field

from cargo_kit import crate, frames
from condas import package as conda_package
from condas import tar, zstd
from deb_kit import small_deb
from gem_kit import gem
from go_kit import module_zip
from helm_kit import chart
from hexpm_kit import package as hex_package
from huggingface_kit import commit_body
from npm_kit import document, tgz
from nuget_kit import nupkg
from oci import OCI_MANIFEST
from pakx_kit import SKILL, bundle
from php_kit import package as composer_package
from pypi_kit import form
from rpms import small_rpm

MIB = 1 << 20
SUM = "ab" * 32
DATE = "2020-01-01T00:00:00Z"


@dataclass
class Inputs:
    upload: Callable  # (version, n): a valid upload with n dependencies, files or the like
    index: Callable  # (n): a valid index with n versions
    too_large: Callable  # (): an upload beyond a limit of docs/guide/limits.md
    index_limit: int  # MiB, as in docs/guide/limits.md; 0: the proxy reads no index
    dense: Callable | None = None  # (): in the place of the index, a few MiB that would need hundreds
    hosted: dict = field(default_factory=dict)  # more configuration of the repositories
    proxy: dict = field(default_factory=dict)


def text(value):
    return json.dumps(value, separators=(",", ":")).encode()


def each(n, pattern, between=""):
    """The pattern n times, with a number in the place of each '#'."""
    return between.join(pattern.replace("#", str(i)) for i in range(n))


def empty_objects(before="", after="", size=2 * MIB):
    """JSON in which each three bytes become over 200 when they are parsed."""
    return (before + "[" + "{}," * (size // 3) + "{}]" + after).encode()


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


# --- uploads ---

def cargo_upload(version, manifest, sent=()):
    package = f'[package]\nname = "lib"\nversion = "{version}"\n'
    data = crate("lib", version, {"Cargo.toml": package + manifest})
    return "PUT", "/r/api/v1/crates/new", frames("lib", version, data, deps=list(sent)), {}


def huggingface_upload(version, count):
    """Each request makes a model of its own, because a commit also has the files of its parent."""
    body = commit_body(dict.fromkeys(map(str, range(count)), b"x"))
    return "POST", f"/r/api/models/acme/lib-{version}/commit/main", body, {}


def huggingface_tree(n):
    model, commit = "api/models/acme/lib", SUM[:40]
    tree = [{"type": "file", "path": f"data/{i}/file", "size": 1, "oid": commit} for i in range(n)]
    files = {f"{model}/revision/{commit}": text({"sha": commit, "downloads": n}),
             f"{model}/tree/{commit}?recursive=true&expand=false": text(tree)}
    return files, f"/r/{model}/revision/{commit}"


def conan_upload(version, info):
    path = f"/r/v2/conans/lib/{version}/_/_/revisions/aa/packages/bb/revisions/cc/files/conaninfo.txt"
    return "PUT", path, info.encode(), {}


def conda_upload(version, **more):
    return "PUT", f"/r/noarch/lib-{version}-0.tar.bz2", conda_package("lib", version, **more), {}


def docker_upload(version, annotations):
    index = {"schemaVersion": 2, "mediaType": OCI_MANIFEST.replace("manifest", "index"), "manifests": [],
             "annotations": annotations}
    return "PUT", f"/v2/r/lib/manifests/{version}", text(index), {"Content-Type": index["mediaType"]}


def gem_upload(version, **more):
    return "POST", "/r/api/v1/gems", gem("lib", version, **more), {}


def go_upload(version, files):
    data = module_zip("example.com/lib", f"v{version}", {"go.mod": "module example.com/lib\n", **files})
    return "PUT", f"/r/example.com/lib/@v/v{version}.zip", data, {}


def helm_upload(version, more):
    return "POST", "/r/api/charts", chart("lib", version, more), {}


def hexpm_upload(version, requirements):
    return "POST", "/r/api/publish", hex_package("lib", version, requirements=requirements), {}


def maven_metadata(versions):
    return (f"<metadata><groupId>a</groupId><artifactId>lib</artifactId><versioning><versions>{versions}"
            "</versions></versioning></metadata>").encode()


def maven_upload(plugins):
    """Of uploaded metadata the node reads only the plugins; it lists the versions by itself."""
    return "PUT", "/r/a/maven-metadata.xml", f"<metadata><plugins>{plugins}</plugins></metadata>".encode(), {}


def npm_upload(version, **manifest):
    body = text(document("lib", version, tgz("lib", version, **manifest)))
    return "PUT", "/r/lib", body, {"Content-Type": "application/json"}


def npm_provenance(sigstore):
    body = document("lib", "1.0.0", tgz("lib", "1.0.0"))
    body["_attachments"]["lib-1.0.0.sigstore"] = {"data": sigstore}
    return "PUT", "/r/lib", text(body), {"Content-Type": "application/json"}


def nuget_upload(version, more):
    return "PUT", "/r/package/", *form({}, nupkg("lib", version, more=more), "package.nupkg")


def pakx_upload(version, data):
    return "PUT", f"/r/api/v1/packages/team/lib/{version}", data, {}


def pypi_upload(version, more):
    metadata = f"Metadata-Version: 2.1\nName: lib\nVersion: {version}\n{more}"
    data = gzip.compress(tar({f"lib-{version}/PKG-INFO": metadata.encode()}))
    fields = {":action": "file_upload", "name": "lib", "version": version, "filetype": "sdist",
              "sha256_digest": hashlib.sha256(data).hexdigest()}
    return "POST", "/r/", *form(fields, data, f"lib-{version}.tar.gz")


def rpm_upload(version, requirements):
    return "PUT", "/r/lib.rpm", small_rpm("lib", version, t1049=requirements), {}


def terraform_upload(version, data):
    return "PUT", f"/r/modules/acme/lib/aws/{version}", data, {}


def many_files(n):
    return {f"f{i}": "" for i in range(n)}


def bomb():
    """A tar of 64 MiB of zeros, which is more than 200 times its packed size."""
    return gzip.compress(tar({"zeros": bytes(64 * MIB)}), 6)


def wide_xz():
    """An xz tar of 3 MiB, with a ratio below the limit. A wide dictionary would keep all its 400 MiB."""
    member = tarfile.TarInfo("a")
    member.size = 400 * MIB
    packer = lzma.LZMACompressor(preset=0)
    piece = packer.compress(random.Random(1).randbytes(8192) + bytes(MIB - 8192)) + packer.flush()
    return lzma.compress(member.tobuf()) + piece * 400 + lzma.compress(bytes(1024))


# --- indexes ---

def deb_index(packed):
    digest = hashlib.sha256(packed).hexdigest()
    release = f"Suite: s\nComponents: main\nSHA256:\n {digest} {len(packed)} main/binary-all/Packages.gz\n"
    files = {"dists/s/Release": release.encode(), "dists/s/main/binary-all/Packages.gz": packed}
    return files, "/r/dists/s/Release"


def deb_packages(n):
    stanza = "Package: p#\nVersion: 1.0.#\nArchitecture: all\nFilename: pool/p#_1.0.#_all.deb\nSize: 1\n\n"
    return gzip.compress(each(n, stanza).encode())


def rpm_index(packed):
    repomd = (f'<repomd><data type="primary"><checksum type="sha256">{hashlib.sha256(packed).hexdigest()}'
              '</checksum><location href="repodata/primary.xml.gz"/></data></repomd>')
    files = {"repodata/repomd.xml": repomd.encode(), "repodata/primary.xml.gz": packed}
    return files, "/r/repodata/repomd.xml"


def rpm_packages(n):
    one = ('<package type="rpm"><name>p#</name><arch>noarch</arch><version epoch="0" ver="1.0.#" rel="1"/>'
           '<time file="1"/><location href="p#-1.0.#-1.noarch.rpm"/></package>\n')
    return gzip.compress(f"<metadata>{each(n, one)}</metadata>".encode())


def protobuf(number, data):
    size, head = len(data), bytes([number << 3 | 2])
    while size > 127:
        head, size = head + bytes([size & 127 | 128]), size >> 7
    return head + bytes([size]) + data


def hexpm_index(package):
    return {"packages/lib": gzip.compress(protobuf(1, package))}, "/r/packages/lib"


def hexpm_releases(n, more=b""):
    return b"".join(protobuf(1, protobuf(1, b"1.0.%d" % i) + protobuf(5, bytes(32)) + more) for i in range(n))


def conda_shards(data):
    return {"noarch/repodata_shards.msgpack.zst": data}, "/r/noarch/repodata_shards.msgpack.zst"


def nuget_index(n):
    items = [{"catalogEntry": {"version": f"1.0.{i}"}, "packageContent": f"/{i}.nupkg"} for i in range(n)]
    service = {"resources": [{"@type": "RegistrationsBaseUrl", "@id": "/reg/"}]}
    files = {"index.json": text(service), "reg/lib/index.json": text({"items": [{"items": items}]})}
    return files, "/r/registrations/lib/index.json"


def pakx_index(n, description="x"):
    versions = [{"version": f"1.0.{i}", "sha256": SUM} for i in range(n)]
    files = {"api/v1/packages/a/b": text({"description": description, "versions": versions})}
    return files, "/r/api/v1/packages/a/b"


def php_index(n, **shared):
    versions = [shared] + [{"version": f"1.0.{i}"} for i in range(n)]
    files = {"packages.json": text({"metadata-url": "/p2/%package%.json"}),
             "p2/a/b.json": text({"minified": "composer/2.0", "packages": {"a/b": versions}})}
    return files, "/r/p2/a/b.json"


def terraform_index(versions):
    files = {".well-known/terraform.json": text({"providers.v1": "/p/"}),
             "p/a/b/versions": text({"versions": versions})}
    return files, "/r/v1/providers/a/b/versions"


def plain(file, pattern, before="", between="", after="", path=None):
    """The index of a format whose upstream has one text with an entry for each version."""
    return lambda n: ({file: (before + each(n, pattern, between) + after).encode()}, path or f"/r/{file}")


MAVEN = Inputs(
    upload=lambda _, n: maven_upload(
        each(n, "<plugin><prefix>p#</prefix><artifactId>p#</artifactId></plugin>")),
    index=lambda n: ({"a/lib/maven-metadata.xml": maven_metadata(each(n, "<version>1.0.#</version>"))},
                     "/r/a/lib/maven-metadata.xml"),
    too_large=lambda: maven_upload(" " * 8 * MIB),
    index_limit=8)
SIGNED = {"signature": "own"}  # the proxy reads upstream's indexes and writes its own

INPUTS = {
    "cargo": Inputs(
        upload=lambda v, n: cargo_upload(v, "[dependencies]\n" + each(n, 'dependency-# = "1"\n'),
                                         ({"name": f"dependency-{i}"} for i in range(n))),
        index=plain("3/l/lib", f'{{"name":"lib","vers":"1.0.#","deps":[],"cksum":"{SUM}"}}\n',
                    path="/r/index/3/l/lib"),
        too_large=lambda: cargo_upload("1.0.0", "#" * MIB),
        index_limit=32, dense=empty_objects),
    "conan": Inputs(
        upload=lambda v, n: conan_upload(v, "[requires]\n" + each(n, "d#/1.0\n")),
        index=plain("v2/conans/lib/1.0/_/_/revisions", f'{{"revision":"1.0.#","time":"{DATE}"}}',
                    '{"revisions":[', ",", "]}"),
        too_large=lambda: conan_upload("1.0", "x" * (MIB + 1)),
        index_limit=4, dense=empty_objects),
    "conda": Inputs(
        upload=lambda v, n: conda_upload(v, depends=[f"d{i}" for i in range(n)]),
        index=plain("noarch/repodata.json",
                    '"lib-1.0.#-0.conda":{"name":"lib","version":"1.0.#","timestamp":1}',
                    '{"packages.conda":{', ",", "}}"),
        too_large=lambda: conda_upload("1.0", license="x" * MIB),
        index_limit=2048, proxy={"cooldown": {"enabled": True}}),
    "deb": Inputs(
        upload=lambda v, n: ("PUT", "/r/?suite=s",
                             small_deb("lib", v, more=f"Depends: {each(n, 'dependency-#', ', ')}\n"), {}),
        index=lambda n: deb_index(deb_packages(n)),
        too_large=lambda: ("PUT", "/r/?suite=s", small_deb("lib", "1", more=f"X: {'x' * MIB}\n"), {}),
        index_limit=1024, proxy=SIGNED),
    "docker": Inputs(
        upload=lambda v, n: docker_upload(v, {f"key{i}": "x" for i in range(n)}),
        index=plain("v2/lib/tags/list?n=1000", '"1.0.#"', '{"name":"lib","tags":[', ",", "]}",
                    "/v2/r/lib/tags/list"),
        too_large=lambda: docker_upload("1", {"key": "x" * 4 * MIB}),
        index_limit=16, dense=empty_objects),
    "file": Inputs(
        upload=lambda v, n: ("PUT", f"/r/{v}", bytes(100 * n), {}),
        index=plain("list", "1.0.#\n"),
        too_large=lambda: ("PUT", "/r/large", bytes(2 * MIB + 1), {}),
        index_limit=0, hosted={"content-length-max": 2 * MIB}),
    "gem": Inputs(
        upload=lambda v, n: gem_upload(v, requirement=each(n, f"{{name: {'d' * 60}#}}", ",")),
        index=plain("info/lib", f"1.0.# |checksum:{SUM}\n", "---\n"),
        too_large=lambda: gem_upload("1", summary="x" * 16 * MIB),
        index_limit=32, dense=lambda: b"---\n" + b"1\n" * MIB),
    "go": Inputs(
        upload=lambda v, n: go_upload(v, many_files(n)),
        index=plain("example.com/lib/@v/list", "v1.0.#\n"),
        too_large=lambda: go_upload("1.0.0", {"LICENSE": "x" * (16 * MIB + 1)}),
        index_limit=8),
    "gradle": MAVEN,
    "helm": Inputs(
        upload=lambda v, n: helm_upload(v, "dependencies:\n" + each(n, "- {name: d#, version: 1.0.0}\n")),
        index=plain("index.yaml", "  - {version: 1.0.#, urls: [lib-1.0.#.tgz]}\n", "entries:\n  lib:\n"),
        too_large=lambda: helm_upload("1.0.0", "#" * MIB),
        index_limit=128, dense=lambda: empty_objects("entries: ")),
    "hexpm": Inputs(
        upload=lambda v, n: hexpm_upload(v, f"""[{each(n, '{<<"d#">>,[]}', ",")}]"""),
        index=lambda n: hexpm_index(hexpm_releases(n)),
        too_large=lambda: hexpm_upload("1.0.0", " " * MIB + "[]"),
        index_limit=16, dense=lambda: gzip.compress(protobuf(1, protobuf(4, b"x") * MIB))),
    "huggingface": Inputs(
        upload=lambda v, n: huggingface_upload(v, n // 5),
        index=huggingface_tree,
        too_large=lambda: huggingface_upload("1.0.0", 10001),
        index_limit=64, dense=empty_objects),
    "maven": MAVEN,
    "npm": Inputs(
        upload=lambda v, n: npm_upload(v, dependencies={f"d{i}": "1" for i in range(n)}),
        index=plain("lib", '"1.0.#":{"dist":{"tarball":"/lib-1.0.#.tgz"}}', '{"versions":{', ",", "}}"),
        too_large=lambda: npm_upload("1.0.0", description="x" * 4 * MIB),
        index_limit=1024, dense=lambda: empty_objects('{"versions":{},"time":', "}")),
    "nuget": Inputs(
        upload=lambda v, n: nuget_upload(
            v, f"""<dependencies>{each(n, '<dependency id="d#" version="1"/>')}</dependencies>"""),
        index=nuget_index,
        too_large=lambda: nuget_upload("1.0.0", " " * 4 * MIB),
        index_limit=32, dense=empty_objects),
    "pakx": Inputs(
        upload=lambda v, n: pakx_upload(v, bundle({**SKILL, **many_files(n)})),
        index=pakx_index,
        too_large=lambda: pakx_upload("1.0.0", bomb()),
        index_limit=32, dense=empty_objects),
    "php": Inputs(
        upload=lambda v, n: ("PUT", "/r/lib.zip",
                             composer_package("a/lib", v, require={f"a/d{i}": "1" for i in range(n)}), {}),
        index=php_index,
        too_large=lambda: ("PUT", "/r/lib.zip", composer_package("a/lib", "1.0.0", type="x" * MIB), {}),
        index_limit=64, dense=empty_objects),
    "pypi": Inputs(
        upload=lambda v, n: pypi_upload(v, each(n, "Requires-Dist: d#\n")),
        index=plain("lib/", '{"filename":"lib-1.0.#.tar.gz","url":"lib-1.0.#.tar.gz"}', '{"files":[', ",",
                    "]}", "/r/simple/lib/"),
        too_large=lambda: pypi_upload("1.0", "\n" + "x" * 8 * MIB),
        index_limit=192, dense=lambda: empty_objects('{"files":[', "]}")),
    "rpm": Inputs(
        upload=lambda v, n: rpm_upload(v, [b"d%d" % i for i in range(n)]),
        index=lambda n: rpm_index(rpm_packages(n)),
        too_large=lambda: rpm_upload("1", [b""] * 1000001),
        index_limit=1024, proxy=SIGNED),
    "terraform": Inputs(
        upload=lambda v, n: terraform_upload(v, bundle({"main.tf": "", **many_files(n)})),
        index=lambda n: terraform_index(
            [{"version": f"1.0.{i}", "platforms": [{"os": "linux", "arch": "amd64"}]} for i in range(n)]),
        too_large=lambda: terraform_upload("1.0.0", bomb()),
        index_limit=32, dense=empty_objects),
}

# --- small inputs that once needed far too much, or ended the node ---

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
