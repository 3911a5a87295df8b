# SPDX-License-Identifier: Apache-2.0
"""members.json, from which a stopped node learns whom to ask before a recovery."""
import json
import pathlib
import shutil

import pytest

from membership import members, recover
from pantera import Patient, wait_until


def roster_of(node):
    return pathlib.Path(node.data, "members.json")


def wait_for_roster(node, seconds=30):
    roster = roster_of(node)
    wait_until("the list of members", lambda: roster.exists() and len(json.loads(roster.read_text())) == 3,
               seconds)


def test_a_recovery_does_not_ignore_a_damaged_list(make_cluster):
    nodes = make_cluster().nodes
    wait_for_roster(nodes[0])
    for node in nodes:
        node.kill()
    roster = roster_of(nodes[0])
    for damaged in ("", roster.read_text()[:-5], "\0" * 100, "{}", '[{"id": 4}]'):
        roster.write_text(damaged)
        refused = recover(nodes[0])
        assert refused.returncode != 0 and "then delete members.json" in refused.stderr, damaged
    roster.unlink()
    assert recover(nodes[0]).returncode == 0


@pytest.mark.long
def test_a_copy_is_recovered_beside_its_cluster_as_the_manual_says(make_cluster, make_node):
    original = make_cluster().nodes[0]
    admin = Patient(original).login()
    admin.put("/files/before", b"before")
    wait_for_roster(original)
    copy = make_node(config={"storage": original.config["storage"]}, start=False)
    original.stop()
    shutil.copytree(original.data, copy.data)
    original.start()
    address = f"127.0.0.1:{copy.peer_port}"
    copy.config["cluster"] = original.config["cluster"] | {"listen": address,
                                                           "peers": [{"id": 1, "address": address}]}
    pathlib.Path(copy.dir, "pantera.yml").write_text(json.dumps({"meta": copy.config}))

    assert "is responding" in recover(copy).stderr
    roster_of(copy).unlink()
    assert recover(copy).returncode == 0
    at_copy = Patient(copy.start()).login()
    assert at_copy.get("/files/before").body == b"before"
    admin.put("/files/after", b"after")
    at_copy.get("/files/after", status=404)
    assert (len(members(admin)), len(members(at_copy))) == (3, 1)


@pytest.mark.long
def test_a_node_serves_without_the_list_and_writes_it_later(make_cluster):
    node = make_cluster().nodes[0]
    node.stop()
    roster_of(node).unlink(missing_ok=True)
    obstacle = pathlib.Path(node.data, "members.json.new")
    obstacle.mkdir()
    node.start()
    wait_until("the warning", lambda: b"cannot write members.json" in node.log())
    assert Patient(node).login().put("/files/a", b"a").status == 201
    obstacle.rmdir()
    wait_for_roster(node, 120)
