# SPDX-License-Identifier: Apache-2.0
"""Hosted docker repositories on one or more nodes, for tests of what images occupy."""
import contextlib
import glob
import sqlite3

import image_group
from deletions import keep_nothing
from oci import call, expect, make_repo, manifest, push_blob, push_manifest, sha
from pantera import wait_until
from replicas import select

QUICK_GARBAGE = {"gc": {"interval": "100ms", "grace": "0s"}}


def image_of(name, *layers):
    """An image with a configuration of its own."""
    config = b'{"name": "%s"}' % name.encode()
    data = manifest(image_group.described(config, image_group.CONFIG),
                    [image_group.described(layer, image_group.LAYER) for layer in layers])
    return image_group.made(data, [config, *layers])


def index_of(*platforms):
    return image_group.index(*platforms, platform={"os": "linux", "architecture": "amd64"})


class ImageSite:
    def __init__(self, nodes, folder, *repos, **config):
        self.nodes, self.folder, self.client = nodes, folder, nodes[0].admin()
        for repo in repos:
            make_repo(self.client, repo, **config)

    def select(self, query):
        return select(self.nodes[0], query)

    def paths(self):
        return {path for (path,) in self.select("SELECT path FROM artifact")}

    def used(self):
        """The bytes that count for the quotas, as the console shows them."""
        return sum(row["size"] for row in self.client.must("GET", "/dashboard/repositories")["items"])

    def objects(self):
        return glob.glob(f"{self.folder}/**/blobs/??/*", recursive=True)

    def has(self, name, kind, digest):
        return call(self.client, "GET", f"/v2/{name}/{kind}/{digest}").status == 200

    def send_blobs(self, name, content):
        """As clients do, it uploads only what HEAD does not find."""
        for blob in content.blobs:
            if call(self.client, "HEAD", f"/v2/{name}/blobs/{sha(blob)}").status != 200:
                push_blob(self.client, name, blob)

    def push(self, name, content, tag=None):
        self.send_blobs(name, content)
        push_manifest(self.client, name, content.data, tag, content.kind)
        return content

    def pull(self, name, reference):
        """Fetches the manifest and all that it names, and returns its digest."""
        answer = expect(self.client, "GET", f"/v2/{name}/manifests/{reference}", 200)
        found = answer.json()
        for member in found.get("manifests", ()):
            assert self.pull(name, member["digest"]) == member["digest"]
        for blob in [found["config"], *found["layers"]] if "config" in found else ():
            body = expect(self.client, "GET", f"/v2/{name}/blobs/{blob['digest']}", 200).body
            assert sha(body) == blob["digest"]
        return sha(answer.body)

    def delete(self, name, reference):
        expect(self.client, "DELETE", f"/v2/{name}/manifests/{reference}", 202)

    def end_kept_files(self):
        """Ends the time for which deleted files are kept."""
        for node in self.nodes:
            node.stop()
        for node in self.nodes:
            with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db", isolation_level=None)) as db:
                db.execute("UPDATE deleted_artifact SET until_ms = 1, claimed_until_ms = 0")
            node.start(wait=False)
        for node in self.nodes:
            node.wait_ready()
        self.client = self.nodes[0].admin()

    def keep_nothing(self):
        """Unlike a purge, this leaves the files that a push has claimed."""
        for (repo,) in self.select("SELECT name FROM repository WHERE type = 'docker'"):
            keep_nothing(self.client, repo)
        wait_until("the end of the deletions", lambda: not self.select("SELECT 1 FROM deletion_usage"))

    def wait_empty(self):
        assert (self.paths(), self.used()) == (set(), 0)
        self.keep_nothing()
        wait_until("an empty store", lambda: not self.objects())
