# SPDX-License-Identifier: Apache-2.0
"""The steps of "If the home nodes are lost" in docs/operate/cluster.md."""
from membership import members, recover
from pantera import Patient, wait_until
from upgrades import make_leader


def roles(admin):
    return [member["role"] for member in members(admin).values()]


def test_a_recovered_member_becomes_remote_again(make_cluster):
    regions = make_cluster(remotes=1)
    (far,), first = regions.remote, regions.home[0]
    home_peers, far_peer = first.config["cluster"]["peers"], {"id": far.id, "address": regions.address(far)}
    for node in regions.nodes:
        node.kill()
    wait_until("the recovery", lambda: recover(far).returncode == 0, 90)
    far.config["cluster"]["remote"] = False
    admin = Patient(far.start()).login()
    admin.put("/files/abroad", b"abroad")
    for node in regions.home:
        node.wipe()
        node.config["cluster"]["peers"] = [*home_peers, far_peer]
        node.start(wait=False)
    wait_until("four voters", lambda: roles(admin) == ["voter"] * 4, 90)

    first.wait_ready(60)
    admin = admin.at(first)
    make_leader(admin, first)
    admin.must("DELETE", f"/cluster/members/{far.id}")
    far.stop()
    far.wipe()
    far.config["cluster"]["remote"] = True
    wait_until("the addition",
               lambda: admin.api("POST", "/cluster/members", far_peer | {"remote": True}).status == 200)
    far.start(wait=False).wait_ready(60)
    for node in regions.home:
        node.stop()
        node.config["cluster"]["peers"] = home_peers
        node.start()
    assert roles(admin) == ["voter"] * 3 + ["remote"]
    assert admin.at(far).get("/files/abroad").body == b"abroad"
