# SPDX-License-Identifier: Apache-2.0
"""An upgrade from today's program to one whose migration orders a rewrite (next_release/)."""
import contextlib
import re
import sqlite3

import pytest

from backups import wait_job
from command_line import Cli
from disks import slow_disk
from pantera import Patient, wait_until
from upgrades import make_leader, next_release, replace, wait_state

COPIES = 30000
STEP_MS = 100  # a delay of the disks, so that the rewrite lasts until the test interrupts it
COPY_THE_ARTIFACT = f"""
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < {COPIES})
INSERT INTO artifact (repo_id, path, blob_id, size, created_ms, modified_ms)
    SELECT repo_id, path || n, blob_id, size, created_ms, modified_ms FROM artifact, numbers;
UPDATE blob SET refs = refs + {COPIES};
"""


def replica_of(node):
    return contextlib.closing(sqlite3.connect(f"{node.data}/replica.db"))


def wait_for_progress(admin):
    def percent():
        return admin.must("GET", "/cluster")["upgrade"].get("rewrite", {}).get("percent", 0)

    before = percent()
    wait_until("the rewrite goes on", lambda: percent() > before, 90, 0.1)


@pytest.mark.long
def test_a_rewrite_visits_each_row_once_in_spite_of_a_crash_and_a_cancel(cluster, tmp_path):
    program = next_release()
    first, *others = cluster.nodes
    admin = Patient(others[0]).login()
    cli = Cli(tmp_path / "operator", f"http://127.0.0.1:{admin.node.api_port}").login()
    admin.put("/files/sample", b"sample")
    cli("cluster", "upgrade", "hold")
    for node in cluster.nodes:
        admin.at(node).get("/files/sample")
    for node in cluster.nodes:
        node.stop()  # Running members would notice that their replicas differ for a while.
    for node in cluster.nodes:
        with replica_of(node) as db:
            db.executescript(COPY_THE_ARTIFACT)
    cluster.start()
    for node in cluster.nodes:
        replace(node, program)
    make_leader(admin, first)
    wait_state(admin, "held")

    with slow_disk(others[0], STEP_MS), slow_disk(others[1], STEP_MS):
        cli("cluster", "upgrade", "finalize")
        wait_for_progress(admin)
        status = cli("cluster", "status")
        assert re.search(r"rewriting visits of artifacts: [1-9]\d+ rows, [1-9]\d? %", status)
        first.kill()
        cluster.leader()
        wait_for_progress(admin)
        (job,) = [job for job in admin.must("GET", "/jobs")["items"] if job["kind"] == "rewrite"]
        cli("job", "cancel", str(job["id"]))
        assert wait_job(others, job["id"], admin.authorization)["state"] == "canceled"
        assert cli.json("cluster", "status")["upgrade"]["state"] == "rewriting"
    first.start()
    for node in cluster.nodes:
        wait_state(admin.at(node), "done", 180)
    for node in cluster.nodes:
        node.stop()
        with replica_of(node) as db:
            assert db.execute("SELECT count(*) FROM visit").fetchall() == [(COPIES + 1,)]


@pytest.mark.long
def test_an_upgrade_waits_for_remote_members(make_cluster):
    program, regions = next_release(), make_cluster(remotes=1)
    admin = Patient(regions.remote[0]).login()
    schema = admin.must("GET", "/cluster")["schema"]
    for node in regions.nodes:
        admin.put(f"/files/{node.id}", b"during the upgrade")
        assert admin.must("GET", "/cluster")["schema"] == schema
        replace(node, program)
    wait_until("the new schema", lambda: admin.must("GET", "/cluster")["schema"] > schema)
    assert regions.member(admin.node)["role"] == "remote"
    admin.get("/files/1")
