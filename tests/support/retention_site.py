# SPDX-License-Identifier: Apache-2.0
"""One node for a file of retention tests, on which what a test publishes can be made old afterwards."""
import contextlib
import json
import os
import time
import uuid
from pathlib import Path
from urllib.parse import quote

import pytest

from backups import run_retention
from drivers import FORMATS
from fake_clock import backdate
from pantera import Node, wait_until
from replicas import select

KINDS = {kind.name: kind for kind in FORMATS}
STARTED_MS = time.time_ns() // 1_000_000


def import_headers(kind, created_ms=None):
    """What `pantera migrate` sends with a file or a tag."""
    headers = {"X-Pantera-Repo-Type": kind, "X-Pantera-Idempotency-Key": str(uuid.uuid4()),
               "X-Pantera-Artifact-Origin": "https://old.example"}
    return headers | ({"X-Pantera-Artifact-Created": str(created_ms)} if created_ms else {})


def import_aged(client, repo, path, days):
    """Imports a generic file. `days` is its age at the source, or None if that is unknown."""
    created_ms = None if days is None else STARTED_MS - days * 86_400_000
    response = client.repo("PUT", f"/.import/{repo}/{path}", b"x", import_headers("file", created_ms))
    assert response.status == 201, response


class RetentionSite:
    """One node, and the repository of the current test."""

    def __init__(self, folder):
        self.node = Node(str(folder / "node"), config={"gc": {"interval": "100ms"}})
        self.node.start()
        self.client = self.node.client()
        self.client.folder = str(folder)
        self.count, self.repo, self.kind = 0, "", ""
        self.create("file")
        wait_until("the cluster's time", self.is_settled)
        self.run()  # now the daily run is not due

    def select(self, query, *values):
        return select(self.node, query, *values)

    def is_settled(self):
        return self.select("SELECT 1 FROM counter WHERE name = 'settled_ms'")

    def create(self, kind, **keys):
        self.count += 1
        self.repo, self.kind = f"r{self.count}", kind
        self.configure(**keys)
        return self.repo

    def configure(self, **keys):
        self.client.must("PUT", f"/repositories/{self.repo}",
                         {"repo": {"type": self.kind, "storage": "default", **keys}})

    @contextlib.contextmanager
    def long_ago(self):
        since_ms = time.time_ns() // 1_000_000
        yield
        backdate(self.node, 10, since_ms)
        self.client.close()

    def send(self, method, path, body=None, headers=None):
        answer = self.client.repo(method, f"/{self.repo}/{path}", body, headers or {})
        assert answer.status < 300, answer
        return answer

    def has(self, path):
        return self.client.repo("GET", f"/{self.repo}/{path}").status == 200

    def publish(self, *versions):
        kind = KINDS[self.kind]
        for version in versions:
            answer = kind.publish(self.client, self.repo, kind.packages[0], version)
            assert answer.status < 300, answer

    def versions(self):
        kind = KINDS[self.kind]
        return kind.versions(self.client, self.repo, kind.packages[0])

    def show(self, query=""):
        return self.client.must("GET", f"/repositories/{self.repo}/retention{query}")

    def preview(self, *rules, kept="spared"):
        return self.show(f"?kept={kept}&rules={quote(json.dumps(rules))}")

    def spared(self):
        return {row["version"]: row["reason"] for row in self.show()["kept"]}

    def run(self, state="done"):
        return run_retention(self.client, [self.node], state)

    def garble(self, pattern):
        """Overwrites the stored bytes of the files whose path fits. Returns their paths."""
        rows = self.select("SELECT a.path, b.key FROM artifact a JOIN repository r ON r.id = a.repo_id "
                           "JOIN blob b ON b.id = a.blob_id WHERE r.name = ? AND a.path GLOB ?",
                           self.repo, pattern)
        for _, key in rows:
            (file,) = Path(self.node.data, "blobs").rglob(os.path.basename(key))
            file.write_bytes(b"?" * file.stat().st_size)
        return [path for path, _ in rows]

    def delete(self, path):
        self.client.must("DELETE", f"/repositories/{self.repo}/artifacts", {"path": path}, status=(200, 204))

    def restore(self, path):
        self.client.must("POST", f"/repositories/{self.repo}/restore", {"path": path})


@pytest.fixture(scope="module", name="running_site")
def running_site_fixture(tmp_path_factory):
    started = RetentionSite(tmp_path_factory.mktemp("retention"))
    yield started
    started.node.stop()


@pytest.fixture(name="site")
def site_fixture(running_site):
    yield running_site
    running_site.configure()  # without rules, so that later runs leave the repository alone
