# SPDX-License-Identifier: Apache-2.0
"""Compares `affected` with the clients' own record, across restarts and an upgrade from 0.6.0."""
import collections
import hashlib
import random
import time
from datetime import datetime

import pytest

from download_record import BEHIND_INGRESS, affected, downloads
from npm_kit import api_token, publish, put_npm
from pantera import Patient, wait_until
from upgrades import TODAY, replace, replace_all, run_release, wait_state

VERSIONS = [f"1.{minor}.0" for minor in range(15)]
SLACK_SECONDS = 3  # Responses have whole seconds, and the leader corrects the times of a late report.


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


class Fleet:
    def __init__(self, nodes, seed):
        self.nodes, self.random = nodes, random.Random(seed)
        self.admin = Patient(nodes[0]).login()
        put_npm(self.admin)
        for version in VERSIONS:
            publish(self.admin, "lib", version)
        self.tokens = {label: api_token(self.admin, label) for label in ("laptop", "ci")}
        self.record = collections.defaultdict(list)  # (label, address, version): [(node, began, ended)]
        self.killed = set()

    def run_jobs(self):
        for _ in range(6):
            label, address = self.random.choice(list(self.tokens)), f"192.0.2.{self.random.randrange(30)}"
            clients = [Patient(node, token=self.tokens[label]) for node in self.nodes]
            for version in self.random.sample(VERSIONS, 8):
                client, began = self.random.choice(clients), time.time()
                answer = client.repo("GET", f"/npm/lib/-/lib-{version}.tgz", None,
                                     {"X-Forwarded-For": address})
                assert answer.status == 200
                self.record[label, address, version].append((client.node.id, began, time.time()))

    def missing(self):
        """Returns the downloads that are neither found nor inside a gap of their node."""
        answer = affected(self.admin, "npm:lib", size=5000)["downloads"]
        rows = {(row["token_label"], row["address"], row["version"]): row for row in answer["items"]}
        assert len(rows) == answer["total"] and set(rows) <= set(self.record)
        gaps = [gap for gap in answer["complete"]["gaps"] if gap["until"]]

        def is_in_gap(node, began, ended):
            return any(gap["node"] == node and seconds(gap["from"]) - SLACK_SECONDS <= ended
                       and began <= seconds(gap["until"]) for gap in gaps)

        missing = []
        for key, uses in self.record.items():
            count = rows[key]["count"] if key in rows else 0
            assert count <= len(uses), key
            # A kill may also lose the repetitions from before its gap.
            certain = [use for use in uses if not is_in_gap(*use)]
            if count < len(certain[:1] if self.killed else certain):
                missing.append(key)
        return missing

    def check(self):
        wait_until("every download is found", lambda: not self.missing(), 60, 0.3)

    def restart(self, is_clean):
        node = self.random.choice(self.nodes)
        if is_clean:
            node.stop()
        else:
            node.kill()
            self.killed.add(node.id)
        node.start()


@pytest.mark.parametrize("seed", [1, *(pytest.param(n, marks=pytest.mark.long) for n in (2, 3, 4))])
def test_a_download_is_found_or_inside_a_gap(make_cluster, seed):
    nodes = make_cluster(config=BEHIND_INGRESS, prepare=lambda node: run_release(node, "0.6.0")).nodes
    fleet = Fleet(nodes, seed)
    fleet.run_jobs()
    replace_all(nodes, TODAY)
    fleet.run_jobs()
    wait_state(fleet.admin, "done")
    for is_clean in (True, False, fleet.random.random() < 0.5):
        for _ in range(2):  # By the second time, the nodes know the ids of most versions.
            fleet.run_jobs()
            fleet.check()
        fleet.run_jobs()
        fleet.restart(is_clean)
    fleet.check()


def test_a_digest_of_a_file_that_an_earlier_release_has_forgotten_is_possibly_affected(make_node):
    node = make_node(start=False)
    run_release(node, "0.8.0")
    admin = node.start().admin()
    admin.put_repo("files")
    admin.put("/files/setup.sh", b"worm")
    admin.get("/files/setup.sh")
    downloads(admin, "file:setup.sh", 1)
    admin.put("/files/setup.sh", b"fixed")
    replace(node, TODAY)
    wait_state(admin, "done")

    answer = affected(admin, f"sha256:{hashlib.sha256(b'worm').hexdigest()}")
    assert answer["verdict"] == "possibly_affected"
    assert "downloads" in (gap["kind"] for gap in answer["unchecked"])
