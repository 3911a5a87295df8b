# SPDX-License-Identifier: Apache-2.0
"""What docs/operate/upgrades.md says about a rolling upgrade, with real nodes of the release 0.2.0. And what
a migration does with data that only 0.1.0 could leave."""
import json
import pathlib
import sqlite3

import pytest

from backups import keys
from compat_releases import RELEASES
from pantera import ROOT, Cluster, wait_until

MIGRATIONS = sorted(pathlib.Path(ROOT, "migrations").glob("*.sql"))
(RELEASE,) = [release for release in RELEASES if release.version == "0.2.0"]


def replace(node, program):
    """`program` None: today's."""
    node.stop()
    node.program = program
    node.start()


@pytest.mark.long
def test_rolling_upgrade_and_the_way_back(tmp_path):
    cluster = Cluster(tmp_path / "cluster")
    for node in cluster.nodes:
        node.program = RELEASE.program
    try:
        first, second, last = cluster.start().nodes
        schema = cluster.status()["schema"]
        for node in (first, second):
            replace(node, None)
        first.admin().put("/files/mixed", b"mixed")
        replace(second, RELEASE.program)  # the way back is open, because one member is still old
        assert second.admin().get("/files/mixed").body == b"mixed"
        replace(second, None)
        assert cluster.status()["schema"] == schema

        # The old member keeps only four keys.
        if cluster.leader() is last:
            first.admin().must("POST", "/cluster/transfer", {"id": first.id})
        for _ in range(3):
            first.admin().must("POST", "/cluster/rotate-key")
        refused = first.admin().api("POST", "/cluster/rotate-key")
        assert refused.status == 409 and f"member {last.id} would drop".encode() in refused.body

        replace(last, None)
        wait_until("today's schema", lambda: cluster.status()["schema"] == int(MIGRATIONS[-1].name[:4]))
        first.admin().must("POST", "/cluster/rotate-key")
        assert [len(keys(node)) for node in cluster.nodes] == [5, 5, 5]

        last.stop()
        last.program = RELEASE.program
        assert last.start(wait=False).process.wait(30) != 0
        assert b"made by a newer panterad" in last.errors()[-1]
        replace(last, None)
        assert last.admin().get("/files/mixed").body == b"mixed"
    finally:
        cluster.stop()


def migrated(rows):
    """The tables of 0.2.0 with these rows, after the migration that mends the leftovers of 0.1.0."""
    db = sqlite3.connect(":memory:")
    for path in MIGRATIONS[:32]:
        db.executescript(path.read_text(encoding="utf-8"))
    for table, row in rows:
        db.execute(f"INSERT INTO {table} ({', '.join(row)}) VALUES ({', '.join('?' * len(row))})",
                   list(row.values()))
    (mending,) = [path for path in MIGRATIONS if "mend_data_of_first_release" in path.name]
    db.executescript(mending.read_text(encoding="utf-8"))
    return db


def test_cached_files_get_todays_names():
    names = {"a/tool/1.0/tool-1.0.bin": ("tool", "1.0"), "tool/2/tool-2": ("tool", "2"),
             "tool/1.0/other.bin": ("other.bin", ""), "1.0/-1.0.bin": ("-1.0.bin", ""), "a/a": ("a", "")}
    times = {"created_ms": 0, "updated_ms": 0}
    rows = [("repository", {"id": number, "name": kind, "type": kind, "config": "{}", **times})
            for number, kind in enumerate(("file-proxy", "go-proxy"))]
    for doc, (repo, path) in enumerate((repo, path) for repo in (0, 1) for path in names):
        rows.append(("artifact", {"repo_id": repo, "path": path, "blob_id": 1, "size": 1, "created_ms": 0,
                                  "modified_ms": 0, "doc": doc + 1, "name": path.rpartition("/")[0],
                                  "version": ""}))
    found = migrated(rows).execute("SELECT repo_id, path, name, version FROM artifact").fetchall()
    assert {path: (name, version) for repo, path, name, version in found if repo == 0} == names
    assert all(path.startswith(name + "/") for repo, path, name, _ in found if repo == 1)


@pytest.mark.parametrize("mapped, holders, updated_ms, enabled", [
    (["developer"], [], 0, False), ("developer", ["alice"], 0, True), ("developer", [], 1, True),
    ("reader", [], 0, True)])
def test_a_stale_mapping_does_not_grant_the_new_role(mapped, holders, updated_ms, enabled):
    provider = {"type": "oidc", "priority": 1, "enabled": 1, "created_ms": 0, "updated_ms": 0,
                "config": json.dumps({"group-roles": {"developer": mapped}})}
    role = {"name": "developer", "permissions": "{}", "enabled": 1, "created_ms": 0, "updated_ms": updated_ms}
    db = migrated([("auth_provider", provider), ("role", role),
                   *(("user_role", {"user": user, "role": "developer"}) for user in holders)])
    assert db.execute("SELECT enabled FROM role").fetchall() == [(enabled,)]
