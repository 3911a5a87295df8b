# SPDX-License-Identifier: Apache-2.0
"""Publishes a secret in any format, and looks for it in responses and files."""
import bz2
import contextlib
import gzip
import io
import json
import pathlib
import posixpath
import re
import zipfile
from compression import zstd
from urllib.parse import quote

from format_examples import ABOUT
from huggingface_kit import api_path, commit_body
from npm_kit import document, tgz
from replicas import select

SECRET = ABOUT["summary"]  # Each format's sample has it wherever its manifest describes a package.
CLEAN, LEAKED = "0.9.0", ("1.0.0", "1.1.0")
leaked_files = set()  # as clients download them, however they are packed


def unzip(data):
    with zipfile.ZipFile(io.BytesIO(data)) as archive:
        return b"".join(archive.read(name) for name in archive.namelist())


def has_secret(data):
    if data in leaked_files:
        return True
    for unpack in gzip.decompress, bz2.decompress, zstd.decompress, unzip:
        with contextlib.suppress(OSError, EOFError, ValueError, zstd.ZstdError, zipfile.BadZipFile):
            data += unpack(data)
    return SECRET.encode() in data


def files_with_secret(folder):
    found = []
    for path in pathlib.Path(folder).rglob("*"):
        with contextlib.suppress(OSError):  # a folder, a socket, or a file that has just been deleted
            if has_secret(path.read_bytes()):
                found.append(str(path))
    return found


class Leak:
    """A package with a clean version, and later ones that have the secret in a file and a description."""

    def __init__(self, admin, kind, repo):
        self.admin, self.kind, self.repo = admin, kind, repo
        sample = kind.examples.sample if kind.name != "huggingface" else None  # That one has no version.
        self.package = sample.package if sample else kind.packages[0]
        self.accept(kind.publish(admin, repo, self.package, CLEAN, "clean"))
        if sample:
            self.accept(kind.publish_sample(admin, repo, sample))
        else:
            self.accept(kind.publish(admin, repo, self.package, LEAKED[0], f"first {SECRET}"))
        self.accept(self.publish_last())
        for version in LEAKED:
            self.accept(response := kind.download(admin, repo, self.package, version))
            leaked_files.add(response.body)

    @staticmethod
    def accept(response):
        assert response.status < 300, response

    def publish_last(self):
        """Two formats take a readme beside the package's file."""
        if self.kind.name == "huggingface":
            files = {"model.bin": SECRET.encode(), "README.md": f"# {SECRET}".encode()}
            return self.admin.repo("POST", f"{api_path(self.repo, self.package)}/commit/main",
                                   commit_body(files, commitOid=self.kind.spelled(LEAKED[1])))
        if self.kind.name != "npm":
            return self.kind.publish(self.admin, self.repo, self.package, LEAKED[1], SECRET)
        body = document(self.package, LEAKED[1], tgz(self.package, LEAKED[1], {"README.md": SECRET}),
                        over={"readme": SECRET})
        body["versions"][LEAKED[1]]["description"] = SECRET
        path = f"/{self.repo}/{self.package.replace('/', '%2f')}"
        return self.admin.repo("PUT", path, json.dumps(body).encode())

    def delete(self):
        """Deletes the leaked versions. An image is deleted by its digest, because a tag would leave it."""
        for version in LEAKED:
            if not self.kind.has_versions:
                self.accept(self.kind.delete(self.admin, self.repo, self.package, version))
                continue
            spelled = self.kind.full_version(version)
            if self.kind.name == "docker":
                spelled = self.kind.digests(self.admin, self.repo, self.package, version).decode()
            self.admin.must("DELETE", f"/repositories/{self.repo}/packages/"
                                      f"{quote(self.kind.named(self.package))}?version={quote(spelled)}")

    def is_served(self, version):
        return self.kind.download(self.admin, self.repo, self.package, version).status == 200

    def stored_paths(self, node):
        """Also those of indexes and layers."""
        return [path for (path,) in select(
            node, "SELECT path FROM artifact JOIN repository r ON r.id = repo_id WHERE r.name = ?",
            self.repo)]

    def linked_paths(self, repo):
        """The indexes that a signed root document names by their digests."""
        root = self.kind.index(self.admin, repo, self.package).body.decode(errors="replace")
        by_hash = [f"dists/stable/{posixpath.dirname(name)}/by-hash/SHA256/{digest}"
                   for digest, name in re.findall(r"^ (\w{64}) +\d+ (\S+)$", root, re.M)]
        return by_hash + re.findall(r'href="(repodata/[^"]+)"', root)

    def responses(self, repo, paths):
        """Yields (what was requested, response) for the routes of clients and of the console."""
        admin, kind, api = self.admin, self.kind, f"/repositories/{repo}"
        yield "the index", kind.index(admin, repo, self.package)
        for version in LEAKED:
            yield version, kind.download(admin, repo, self.package, version)
        for path in paths:
            yield path, admin.repo("GET", f"/{repo}/{quote(path)}")
            yield path, admin.api("GET", f"{api}/artifact/download?path={quote(path)}")
            if "/_blobs/" in path:
                by_digest = path.replace("_blobs/sha256/", "blobs/sha256:")
                yield path, admin.repo("GET", f"/v2/{repo}/{by_digest}")
        page = f"{api}/packages/{quote(kind.named(self.package))}"
        for route in f"{api}/packages", page, f"/search?q={quote(SECRET.split()[0])}&repo={repo}":
            yield route, admin.api("GET", route)

    def routes_with_secret(self, repo, paths):
        return [route for route, response in self.responses(repo, paths) if has_secret(response.body)]
