# SPDX-License-Identifier: Apache-2.0
"""Members in a second region, 40 ms away. They keep every promise, and home does not depend on them."""
import concurrent.futures
import pathlib

import pytest

from command_line import Cli
from membership import recover
from pantera import PASSWORD, USER, Client, Patient, figure_of, wait_until
from people import new_token
from regions import Regions, keep_out_for_unstable_link
from relay import Relay
from replicas import change_replica, was_replaced
from slow_bucket import SlowBucket


@pytest.fixture(name="make_regions")
def _make_regions(request, tmp_path):
    def make(**options):
        regions = Regions(tmp_path / "regions", **options)
        request.node.pantera_nodes = regions.nodes
        request.addfinalizer(regions.stop)
        return regions

    return make


@pytest.fixture(name="regions")
def _regions(make_regions):
    return make_regions(config={"cluster": {"wait_ms": 200}}).start()


def status_of(node, token):
    return Client(node, token=token).api("GET", "/auth/me").status


def test_an_operator_adds_and_removes_a_remote_member(make_regions, tmp_path):
    regions = make_regions()
    regions.start_home()
    (far,), cli = regions.remote, Cli(tmp_path / "cli",
                                      f"http://127.0.0.1:{regions.home[0].api_port}").login()
    far.start(wait=False)
    cli("cluster", "add", "4", regions.address(far))
    wait_until("the hint", lambda: "was not added with --remote" in cli("cluster", "status"))
    wait_until("the node is told", lambda: b"rejects this one: node 4 cannot join" in far.log())
    assert not far.is_ready()
    cli("cluster", "remove", "4")
    cli("cluster", "add", "4", regions.address(far), "--remote")
    far.wait_ready(60)

    admin = Patient(far).login()
    admin.put("/files/a", b"from afar")
    assert admin.at(regions.home[1]).get("/files/a").body == b"from afar"
    cli("cluster", "resize", "3", "node-{id}.example:7070")
    for node in regions.nodes:
        member = admin.at(node).must("GET", "/cluster")["members"][3]
        assert member["role"] == "remote" and member["round_trip_ms"] >= 80
    assert figure_of(admin, "pantera_cluster_round_trip_seconds") >= 0.08
    assert admin.api("POST", "/cluster/members", {"id": 4, "address": regions.address(far)}).status == 409
    assert admin.api("POST", "/cluster/transfer", {"id": 4}).status in (404, 409)
    cli("cluster", "rotate-key")
    cli("cluster", "remove", "4")
    wait_until("the node stops serving", lambda: not far.is_ready())


def cut_towards(regions, nodes):
    """Each connection carries frames in only one direction."""
    for node in nodes:
        regions.relays[node.id].set_cut({regions.remote[0].id})


FAULTS = {
    "no fault": lambda regions: None,
    "a cut": lambda regions: regions.cut(*regions.remote),
    "nothing arrives": lambda regions: cut_towards(regions, regions.remote),
    "nothing returns": lambda regions: cut_towards(regions, regions.home),
    "a pause": lambda regions: regions.remote[0].pause(),
    "a slow link": lambda regions: regions.move_away(regions.remote, 0.7),
    "an election": lambda regions: (regions.leader().kill(), regions.cut(*regions.remote)),
}


@pytest.mark.parametrize("fault", FAULTS)
def test_a_revocation_applies_in_both_regions_at_once(regions, fault):
    (far,) = regions.remote
    admin = Patient(next(node for node in regions.home if node is not regions.leader())).login()
    tokens = [new_token(admin) for _ in range(5)]
    wait_until("the tokens work", lambda: all(status_of(far, token) == 200 for token, _ in tokens), 60)

    FAULTS[fault](regions)
    for token, token_id in tokens:
        admin.must("DELETE", f"/auth/tokens/{token_id}", status=(204, 404))  # 404: it was repeated.
        far.resume()
        assert status_of(far, token) in ((401, 503) if fault in ("no fault", "a pause") else (503,))
    regions.heal()
    regions.move_away(regions.remote, 0.04)
    wait_until("the node serves again", lambda: status_of(far, tokens[-1][0]) == 401, 60)


def test_remote_members_neither_cost_nor_give_a_quorum(make_regions):
    regions = make_regions(remotes=2).start()
    admin = Patient(regions.home[0]).login()
    for node in (*regions.remote, regions.home[2]):
        node.kill()
    admin.put("/files/a", b"two of five")

    regions.remote[0].wipe()
    for node in regions.remote:
        node.start(wait=False).wait_ready(60)
        assert admin.at(node).get("/files/a").body == b"two of five"
        assert regions.member(node)["role"] == "remote"
    regions.home[1].kill()
    wait_until("no node serves", lambda: not any(node.is_ready() for node in (admin.node, *regions.remote)))


def test_downloads_do_not_wait_for_the_other_region(make_regions, make_node):
    """With leases this long, a write would wait for the cut link until its client gives up."""
    upstream = make_node().admin()
    regions = make_regions(config={"cluster": {"lease_ms": 60000}})
    admin = Patient(regions.start().home[0]).login()
    remote = {"url": f"http://127.0.0.1:{upstream.node.port}/files", "username": USER, "password": PASSWORD}
    proxy = {"type": "file-proxy", "storage": "default", "remotes": [remote]}
    admin.must("PUT", "/repositories/mirror", {"repo": proxy})
    clients = [node.client() for node in regions.nodes]
    clients[-1].put("/files/a", b"This makes the remote node reserve keys for its next objects.")
    regions.cut(*regions.remote)
    for number, client in enumerate(clients):
        upstream.put(f"/files/{number}", b"cold")
        assert client.get(f"/mirror/{number}").body == b"cold"


def test_a_remote_member_without_the_bucket_is_not_ready(request, make_regions):
    bucket = SlowBucket()
    request.addfinalizer(bucket.close)
    relay = Relay(None, bucket.server_port, None)
    request.addfinalizer(relay.close)
    regions = make_regions(storage=bucket.storage() | {"endpoint": f"http://127.0.0.1:{relay.port}"})
    (far,), relay.owner_of = regions.remote, regions.owner_of
    admin = Patient(regions.start().home[0]).login()
    relay.set_cut({far.id})
    wait_until("the node leaves", lambda: not far.is_ready(), 60)
    admin.put("/files/a", b"a")
    relay.set_cut(())
    far.wait_ready(60)


@pytest.mark.parametrize("awaits_recovery", [False, pytest.param(True, marks=pytest.mark.long)])
def test_an_unstable_link_stops_delaying_writes(regions, awaits_recovery):
    (far,), admin = regions.remote, Patient(regions.leader()).login()
    keep_out_for_unstable_link(regions, far, admin)
    applied = admin.must("GET", "/cluster")["applied"]
    wait_until("the node catches up", lambda: regions.member(far)["applied"] >= applied)
    assert not regions.member(far)["lease"]
    if awaits_recovery:
        far.wait_ready(180)


def test_a_damaged_token_row_is_repaired(regions):
    (far,), admin = regions.remote, Patient(regions.home[0]).login()
    token, token_id = new_token(admin)
    wait_until("the token", lambda: status_of(far, token) == 200)
    admin.must("DELETE", f"/auth/tokens/{token_id}")
    wait_until("the revocation", lambda: status_of(far, token) == 401)
    change_replica(far, "UPDATE token SET revoked_ms = NULL")
    wait_until("the repair", lambda: was_replaced(far) and far.is_ready(), 120, 0.2)
    assert Patient(far, token=token).api("GET", "/auth/me").status == 401
    assert not any(map(was_replaced, regions.home)) and "dispute" not in regions.status()


def test_the_cluster_can_be_recovered_from_a_remote_member(regions):
    (far,), admin = regions.remote, Patient(regions.remote[0]).login()
    token, token_id = new_token(admin)
    admin.put("/files/last", b"last")
    admin.must("DELETE", f"/auth/tokens/{token_id}")
    wait_until("the revocation", lambda: status_of(far, token) == 401)
    for node in regions.home:
        node.kill()
    wait_until("the warning", lambda: b"lease ended" in far.log())

    operator = Client(far, USER, PASSWORD)
    wait_until("the recovery", lambda: operator.api("POST", "/cluster/recover").status < 300)
    far.wait_ready(60)
    wait_until("the new role", lambda: admin.must("GET", "/audit?action=member.admit")["total"] == 2)
    regions.home[0].wipe()
    regions.home[0].config["cluster"]["peers"].append({"id": far.id, "address": regions.address(far)})
    regions.home[0].start(wait=False).wait_ready(60)
    for node in (far, regions.home[0]):
        assert admin.at(node).get("/files/last").body == b"last"
        assert Patient(node, token=token).api("GET", "/auth/me").status == 401


def test_a_stale_voter_is_not_recovered_while_a_remote_member_responds(regions):
    (far,), (stale, *lost) = regions.remote, regions.home
    Patient(stale).login().put("/files/first", b"first")
    roster = pathlib.Path(stale.data, "members.json")
    wait_until("the list of members", lambda: roster.exists() and '"id": 4' in roster.read_text())
    stale.stop()
    Patient(far).login().put("/files/last", b"last")
    for node in lost:
        node.kill()

    # On a busy machine, the relay of a lost node can close so late that this node is named instead.
    def command_names_the_member():
        rejected = recover(stale)
        assert rejected.returncode != 0 and "is responding" in rejected.stderr
        return "node 4 is responding" in rejected.stderr

    def api_names_the_member():
        rejected = operator.api("POST", "/cluster/recover")
        assert rejected.status == 409 and b"is responding" in rejected.body
        return b"node 4 is responding" in rejected.body

    wait_until("the rejection while it is stopped", command_names_the_member)
    stale.start(wait=False)
    wait_until("the connection", lambda: b"node 4 has data" in stale.log(), 60)

    wait_until("the command's rejection", command_names_the_member)
    operator = Client(stale, USER, PASSWORD)
    wait_until("the API's rejection", api_names_the_member)
    far.kill()
    wait_until("the recovery", lambda: operator.api("POST", "/cluster/recover").status < 300)
    stale.wait_ready(60)
    far.start(wait=False).wait_ready(60)


@pytest.mark.long
@pytest.mark.parametrize("voters, remotes", [(3, 0), (3, 1), (1, 1)])
def test_distance_is_not_mistaken_for_a_sick_disk(make_regions, voters, remotes):
    regions = make_regions(voters=voters, remotes=remotes)
    far = regions.nodes[-1]
    regions.move_away([far], 0.08)
    admin = Patient(regions.start().home[0]).login()
    with concurrent.futures.ThreadPoolExecutor(2) as pool:
        list(pool.map(lambda number: admin.put(f"/files/{number}", b"%d" % number), range(100)))
    assert not any(b"node %d is too slow" % far.id in node.log() for node in regions.nodes)
    assert admin.at(far).get("/files/99").body == b"99"
