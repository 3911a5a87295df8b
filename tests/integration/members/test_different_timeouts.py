# SPDX-License-Identifier: Apache-2.0
"""Nodes whose lease_ms or election_ms differ, as they do while an operator changes them."""
import json
import pathlib

import pytest

from pantera import Client, Patient, wait_until
from people import new_token
from upgrades import make_leader

LONG_MS = 8000


def status_of(node, token):
    return Client(node, token=token).api("GET", "/auth/me").status


def stored(node):
    path = pathlib.Path(node.data, "durations.json")
    return json.loads(path.read_text(encoding="ascii")) if path.exists() else {}


def cluster_with_a_long(make_cluster, setting, numbers, **options):
    """Node 1 leads."""
    def prepare(node):
        if node.id in numbers:
            node.config["cluster"][setting] = LONG_MS

    cluster = make_cluster(config={"cluster": {"wait_ms": 200}}, prepare=prepare, **options)
    make_leader(Patient(cluster.node(2)).login(), cluster.node(1))
    return cluster


def token_known_at(node, admin):
    token, token_id = new_token(admin)
    wait_until("the token works", lambda: status_of(node, token) == 200)
    return token, token_id


def assert_revocation_applies(admin, cut_off, token, token_id):
    admin.must("DELETE", f"/auth/tokens/{token_id}", status=(204, 404))  # 404: it was repeated.
    assert status_of(cut_off, token) == 503


def restart_with_defaults(*nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        node.config["cluster"].pop("lease_ms", None)
        node.config["cluster"].pop("election_ms", None)
        node.start(wait=False)


@pytest.mark.parametrize("survivors", ["running", "restarted", "only the leader knows"])
def test_a_new_leader_waits_for_the_leases_of_its_predecessor(make_cluster, survivors):
    cluster = cluster_with_a_long(make_cluster, "lease_ms", {1}, remotes=1)
    first, second, third, far = cluster.nodes
    admin = Patient(second).login()
    token = token_known_at(far, admin)
    cluster.cut(far)
    first.kill()
    if survivors == "restarted":
        restart_with_defaults(second, third)
    elif survivors == "only the leader knows":
        third.kill()
        second.kill()
        pathlib.Path(second.data, "durations.json").unlink()
        restart_with_defaults(first, second)
    wait_until("a new leader", lambda: cluster.status(second))
    assert_revocation_applies(admin, far, *token)
    wait_until("the long leases are forgotten", lambda: stored(second)["lease_ms"] == 500)


def test_a_leader_relies_on_a_promise_only_as_long_as_the_member_keeps_it(make_cluster):
    cluster = cluster_with_a_long(make_cluster, "election_ms", {1})
    first, admin = cluster.node(1), Patient(cluster.node(2)).login()
    token = token_known_at(first, admin)
    cluster.cut(first)
    wait_until("a new leader", lambda: admin.must("GET", "/cluster")["leader"] in (2, 3))
    assert_revocation_applies(admin, first, *token)


def test_a_promise_outlasts_a_restart_with_a_shorter_timeout(make_cluster):
    cluster = cluster_with_a_long(make_cluster, "election_ms", {1, 2, 3})
    first, second, third = cluster.nodes
    admin = Patient(second).login()
    token = token_known_at(first, admin)
    cluster.cut(first)
    restart_with_defaults(second, third)
    second.wait_ready(60)
    assert_revocation_applies(admin, first, *token)
    wait_until("the long promise is forgotten", lambda: stored(second)["promise_ms"] == 500)


def test_a_member_that_cannot_store_a_longer_lease_promises_nothing(make_cluster):
    cluster = make_cluster(config={"cluster": {"wait_ms": 200}})
    first, *others = cluster.nodes
    admin = Patient(others[0]).login()
    for node in others:
        wait_until("the file", lambda n=node: stored(n))
        pathlib.Path(node.data, "durations.json.new").mkdir()
    first.stop()
    first.config["cluster"]["lease_ms"] = LONG_MS
    first.start()

    def is_reported():
        admin.api("POST", "/cluster/transfer", {"id": first.id})
        return all(b"cannot write durations.json" in node.log() for node in others)

    wait_until("the warning", is_reported, pause=0.2)
    wait_until("the leader stops serving", lambda: not first.is_ready())
    pathlib.Path(others[0].data, "durations.json.new").rmdir()
    first.wait_ready(60)
