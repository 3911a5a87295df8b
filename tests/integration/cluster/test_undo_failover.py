# SPDX-License-Identifier: Apache-2.0
"""An undo or a purge loses its leader in the middle. Every version stays whole, and the work finishes."""
from concurrent.futures import ThreadPoolExecutor

import pytest

from command_line import admin_cli
from deletions import Deletions
from drivers import FORMATS
from pantera import Patient, wait_until
from replicas import select

KINDS = {kind.name: kind for kind in FORMATS}
# Each package of npm and each image has a commit of its own. Maven's versions share theirs.
COUNTS = {"npm": 100, "docker": 100, "maven": 600}


def number(node, query):
    return select(node, query)[0][0]


class LargeDeletion:
    """One deletion has all packages of the repository."""

    def __init__(self, cluster, kind):
        self.kind, self.leader = kind, cluster.leader()
        self.node = cluster.others(self.leader)[0]
        self.admin = Patient(self.node, token=self.node.admin().authorization[7:])
        self.cli = admin_cli(self.node)
        self.admin.must("PUT", "/repositories/libs", {"repo": {"type": kind.name, "storage": "default"}})
        prefix = {"npm": "@corp/lib", "docker": "corp/lib", "maven": "corp.libs:lib"}[kind.name]
        self.packages = [f"{prefix}{n}" for n in range(COUNTS[kind.name])]
        with ThreadPoolExecutor(8) as pool:
            published = pool.map(lambda name: kind.publish(self.admin, "libs", name, "1.0.0", name),
                                 self.packages)
            assert {response.status < 300 for response in published} == {True}
        self.before = self.files()
        folder = "@corp" if kind.name == "npm" else "corp"
        self.admin.must("DELETE", "/repositories/libs/packages", {"path": folder})
        self.deletion = Deletions(self.admin, "libs").only()

    def files(self):
        return number(self.node, "SELECT group_concat(path) FROM (SELECT path FROM artifact ORDER BY path)")

    def kept_files(self):
        return number(self.node, "SELECT kept_files FROM deletion")

    def lose_leader_during_undo(self):
        """Returns the running command."""
        total = self.kept_files()
        command = self.cli.start("deletion", "undo", str(self.deletion))
        wait_until("the undo has begun", lambda: self.kept_files() < total, pause=0.001)
        self.leader.kill()
        assert self.kept_files() > 0, "the command was finished before the leader was lost"
        return command


def finish(command):
    _, errors = command.communicate(timeout=120)
    assert command.returncode == 0, errors


@pytest.mark.parametrize("kind", [KINDS["npm"], KINDS["docker"],
                                  pytest.param(KINDS["maven"], marks=pytest.mark.long)], ids=str)
def test_an_undo_finishes_under_the_next_leader(cluster, kind):
    large = LargeDeletion(cluster, kind)
    finish(large.lose_leader_during_undo())
    assert large.files() == large.before
    for package in large.packages:
        assert kind.versions(large.admin, "libs", package) == {"1.0.0"}
    large.cli("check")


def test_a_purge_finishes_even_without_its_client(cluster):
    large = LargeDeletion(cluster, KINDS["maven"])
    assert large.admin.must("POST", f"/deletions/{large.deletion}/purge")["more"]
    large.leader.kill()
    assert large.admin.api("POST", f"/deletions/{large.deletion}/undo", {}).status == 409
    wait_until("no blob is left", lambda: number(large.node, "SELECT count(*) FROM blob") == 0)
    assert Deletions(large.admin, "libs").sizes() == {"size": 0, "artifact_count": 0, "deleted_size": 0}
