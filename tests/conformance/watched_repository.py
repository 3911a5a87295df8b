# SPDX-License-Identifier: Apache-2.0
"""A repository whose packages, indexes and pages a test compares before a deletion and after its undo."""
import gzip
import json
import re
from urllib.parse import quote

from deletions import Deletions

VERSIONS = ("1.0.0", "1.1.0", "1.2.0")

# An index says when it was last written, npm's revision counts the changes, and pakx signs its URLs.
CHANGING = re.compile(rb'("(?:modified|_rev|generated|tarballUrl)": ?")[^"]*'
                      rb'|(<lastUpdated>)\d+|(generated: ).*')
NODE_ADDRESS = re.compile(rb"127\.0\.0\.1:\d+")  # Links lead to the node that has responded.


def comparable(index):
    """The order of a JSON object's members has no meaning."""
    text = CHANGING.sub(rb"\1\2\3", gzip.decompress(index) if index.startswith(b"\x1f\x8b") else index)
    text = NODE_ADDRESS.sub(b"node", text)
    try:
        return json.loads(text)
    except ValueError:
        return text


class WatchedRepository:
    """Three versions of a package, and what clients and pages showed of them `before` a deletion."""

    def __init__(self, place, kind, **keys):
        self.place, self.kind, self.admin, self.package = place, kind, place.admin, kind.packages[0]
        self.repo = place.repository(kind, **keys)
        self.api = f"/repositories/{self.repo}"
        self.deletions = Deletions(self.admin, self.repo)
        for version in VERSIONS:
            self.publish(version)
        self.before = self.seen()

    def publish(self, version, content="x"):
        self.place.publish(self.kind, self.repo, self.package, version, f"{content} {version}")

    def download(self, version):
        response = self.kind.download(self.admin, self.repo, self.package, version)
        return response.body if response.status == 200 else None

    def versions(self):
        """The rows of all package pages, in their order."""
        titles = [item["title"] for item in self.admin.must("GET", f"{self.api}/packages")["items"]]
        pages = [self.admin.must("GET", f"{self.api}/packages/{quote(title)}") for title in titles]
        return [(page["title"], page.get("tags"), row["version"], row.get("size"))
                for page in pages for row in page["versions"]]

    def seen(self):
        listed = self.kind.versions(self.admin, self.repo, self.package)
        index = self.kind.index(self.admin, self.repo, self.package).body
        if self.kind.name in ("deb", "rpm") and listed:  # Their index is a dated list of other indexes.
            index = self.kind.digests(self.admin, self.repo, self.package, VERSIONS[0])
        return {"listed": listed, "index": comparable(index), "pages": self.versions(),
                "files": [self.download(version) for version in VERSIONS]}

    def delete_version(self, version):
        if not self.kind.has_versions:
            assert self.kind.delete(self.admin, self.repo, self.package, version).status < 300
            return
        name, spelled = self.kind.named(self.package), self.kind.full_version(version)
        self.admin.must("DELETE", f"{self.api}/packages/{quote(name)}?version={quote(spelled)}")

    def expect_undo(self):
        changed = self.seen()
        assert changed["files"] != self.before["files"]
        deletion = self.deletions.only()
        preview = self.deletions.undo(deletion, dry_run=True)
        assert preview and self.seen() == changed
        assert self.deletions.undo(deletion) == preview
        assert not any(item["skipped"] for item in preview)
        assert self.seen() == self.before
        assert self.deletions.get(deletion)["state"] == "undone"
