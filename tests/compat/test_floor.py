# SPDX-License-Identifier: Apache-2.0
"""A rolling upgrade starts from the previous release. Older data is upgraded before a node serves it."""
import contextlib
import re
import sqlite3

import pytest

from membership import recover
from pantera import Client, wait_until
from replicas import check_replicas, select
from route_tables import all_routes
from upgrades import (
    HOLD_VARIABLE,
    PREVIOUS,
    TODAY,
    replace,
    replace_all,
    run_previous,
    run_release,
    wait_state,
)

SCHEMA = "SELECT value FROM local_state WHERE name = 'schema'"
COPIES = 20000
COPY_THE_FILE = f"""
WITH RECURSIVE numbers (n) AS (VALUES (1) UNION ALL SELECT n + 1 FROM numbers WHERE n < {COPIES})
INSERT INTO artifact (repo_id, path, blob_id, size, created_ms, modified_ms, name, version, doc)
    SELECT repo_id, path || n, blob_id, size, created_ms, modified_ms, name || n, version, doc + n
    FROM artifact, numbers;
UPDATE blob SET refs = refs + {COPIES};
UPDATE counter SET value = value + {COPIES} WHERE name = 'artifact_doc';
"""
# It fails until the setting exists, and so keeps the data below the floor for as long as a test needs.
STUCK_REWRITE = """
INSERT INTO rewrite (name, subject, statement) VALUES ('stuck', 'repository',
    'UPDATE repository SET created_ms = (SELECT 1 FROM setting WHERE name = ''go on'')');
"""


def edit_replica(node, script):
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db")) as db:
        db.executescript(script)


def old_cluster(make_cluster, version):
    cluster = make_cluster(prepare=lambda node: run_release(node, version))
    cluster.nodes[0].admin().put("/files/old", b"old")
    return cluster


def test_three_nodes_of_an_older_release_are_stopped_and_start_as_this_one(make_cluster):
    cluster = old_cluster(make_cluster, "0.5.0")
    replace_all(cluster.nodes, TODAY)
    for node in cluster.nodes:
        admin = node.admin()
        assert admin.get("/files/old").body == b"old"
        admin.put(f"/files/{node.id}", b"new")
        assert wait_state(admin, "done")["schema"] > PREVIOUS.schema
    check_replicas(cluster)


def test_a_lost_node_does_not_keep_the_others_from_serving(make_cluster):
    first, second, lost = old_cluster(make_cluster, "0.7.0").nodes
    lost.kill()
    replace_all([first, second], TODAY)
    admin = first.admin()
    assert admin.get("/files/old").body == b"old"
    assert wait_state(admin, "waiting")["version"] == PREVIOUS.version
    admin.must("DELETE", f"/cluster/members/{lost.id}")
    wait_state(admin, "done")


@pytest.mark.parametrize("version", ["0.4.0", pytest.param("0.2.0", marks=pytest.mark.long)])
def test_a_lone_node_with_old_data_serves_nothing_until_it_is_recovered(make_cluster, version):
    node, *lost = old_cluster(make_cluster, version).nodes
    signed_in = node.admin()
    signed_in.get("/files/old")
    for other in lost:
        other.kill()
    node.stop()
    node.program, node.config["cluster"]["wait_ms"] = TODAY, 0
    node.start(wait=False)
    wait_until("the node listens", lambda: node.client().repo("GET", "/.health"))
    for client in (signed_in, node.client(), Client(node)):
        client.close()
        assert client.request(node.metrics_port, "GET", "/metrics").status == 200
        assert client.api("GET", "/cluster/view").status == 503
        assert client.repo("GET", "/files/old").status == 503
        for route in all_routes():
            port = node.port if route.is_on_repository_port else node.api_port
            client.request(port, route.method, re.sub(r"[:*]\w*", "files", route.pattern))
            assert node.alive(), route

    assert node.stop() == 0
    assert recover(node).returncode == 0
    assert node.start().admin().get("/files/old").body == b"old"


def test_a_rolling_upgrade_from_an_older_release_stops_at_the_first_node(make_cluster):
    first, second, third = old_cluster(make_cluster, "0.7.0").nodes
    old_program = first.program
    assert first.stop() == 0
    first.program = TODAY
    first.start(wait=False)
    advice = f"node {second.id} runs 0.7.0, but a rolling upgrade to".encode()
    wait_until("the advice", lambda: advice in first.log())
    assert b"stop all nodes" in first.log() and not first.is_ready()
    second.admin().put("/files/meanwhile", b"meanwhile")

    replace(first, old_program)
    assert first.admin().get("/files/meanwhile").body == third.admin().get("/files/meanwhile").body


def test_nothing_is_migrated_while_a_node_of_an_older_release_runs(make_cluster):
    *upgraded, old = old_cluster(make_cluster, "0.7.0").nodes
    schema = select(old, SCHEMA)
    for node in upgraded:
        assert node.stop() == 0
        node.program = TODAY
        node.start(wait=False)
    advice = f"node {old.id} runs 0.7.0, but a rolling upgrade to".encode()
    wait_until("a new node leads", lambda: any(b"leader of term" in node.log().partition(advice)[2]
                                               for node in upgraded))
    for node in upgraded:
        assert node.client().repo("GET", "/files/old").status == 503
        assert select(node, SCHEMA) == schema

    assert old.stop() == 0
    for node in upgraded:
        node.wait_ready()
        assert node.admin().get("/files/old").body == b"old"


def test_the_previous_release_keeps_serving_until_its_own_upgrade_is_finalized(make_cluster):
    nodes = first, second, third = old_cluster(make_cluster, "0.7.0").nodes
    for node in nodes:
        replace(node, PREVIOUS.program, hold=True)
    admin = first.admin()
    wait_state(admin, "held")
    assert third.stop() == 0
    del third.env[HOLD_VARIABLE]
    third.program = TODAY
    third.start(wait=False)
    wait_until("the reason", lambda: b"has not finished its upgrade" in third.log())

    terms = third.log().count(b"leader of term")
    wait_until("a transfer", lambda: admin.api("POST", "/cluster/transfer", {"id": third.id})
               and third.log().count(b"leader of term") > terms)
    wait_until("the others serve", lambda: admin.repo("PUT", "/files/meanwhile", b"meanwhile").status == 201)
    assert not third.is_ready()

    replace(third, PREVIOUS.program)
    wait_state(admin, "held")
    admin.must("POST", "/cluster/upgrade/finalize")
    replace(third, TODAY)
    assert third.admin().get("/files/meanwhile").body == second.admin().get("/files/meanwhile").body


def test_the_first_response_already_counts_all_old_files(make_node):
    node = make_node(start=False)
    run_release(node, "0.4.0")
    node.start().admin().put("/files/old", b"old")
    node.stop()
    edit_replica(node, COPY_THE_FILE)
    node.program = TODAY
    admin = node.start().admin()
    (storage,) = admin.must("GET", "/storages")
    assert storage["files"] == COPIES + 1
    assert select(node, "SELECT count(*) FROM package_usage") == [(COPIES + 1,)]


def test_nothing_is_served_or_migrated_until_the_earlier_rewrites_are_finished(make_node):
    node = make_node(start=False)
    run_previous(node)
    node.start().admin().put("/files/old", b"old")
    admin = node.admin()
    node.stop()
    edit_replica(node, STUCK_REWRITE)
    node.program = TODAY
    node.start(wait=False)
    wait_until("the reason", lambda: b"cannot rewrite rows" in node.log())
    admin.close()
    assert not node.is_ready() and admin.repo("GET", "/files/old").status == 503
    assert admin.repo("PUT", "/files/new", b"new").status == 503
    assert select(node, SCHEMA) == [(PREVIOUS.schema,)]

    assert node.stop() == 0
    edit_replica(node, "INSERT INTO setting (name, value, updated_ms) VALUES ('go on', 'true', 0)")
    assert node.start().admin().get("/files/old").body == b"old"


@pytest.mark.parametrize("source", ["variable", "command"])
def test_a_hold_that_cannot_be_kept_leaves_the_data_as_it_is(make_node, source):
    node = make_node(start=False)
    run_release(node, "0.7.0")
    old_program, admin = node.program, node.start().admin()
    admin.put("/files/old", b"old")
    if source == "command":
        admin.must("POST", "/cluster/upgrade/hold")
    node.stop()
    if source == "variable":
        node.env[HOLD_VARIABLE] = "true"
    node.program = TODAY
    assert node.start(wait=False).process.wait(30) != 0
    assert f"can only hold an upgrade from {PREVIOUS.version}" in node.tail(1)

    node.program = old_program
    node.start().admin().must("POST", "/cluster/upgrade/finalize")
    replace(node, TODAY)
    assert node.admin().get("/files/old").body == b"old"
