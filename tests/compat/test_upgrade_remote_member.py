# SPDX-License-Identifier: Apache-2.0
"""A remote member that a release has added serves during a rolling upgrade, and never gets a vote."""
from pantera import Patient
from regions import Regions
from upgrades import TODAY, make_leader, replace, run_previous, wait_state


def test_a_remote_member_stays_remote(request, tmp_path):
    regions = Regions(tmp_path / "regions")
    request.node.pantera_nodes = regions.nodes
    request.addfinalizer(regions.stop)
    for node in regions.nodes:
        run_previous(node)
    regions.start()
    (far,), (first, *others) = regions.remote, regions.home
    admin = Patient(first).login()

    def check(path):
        admin.at(far).put(path, b"from afar")
        assert admin.get(path).body == admin.at(far).get(path).body == b"from afar"
        assert regions.member(far)["role"] == "remote"

    replace(first, TODAY)
    make_leader(admin, first)
    check("/files/old-member-new-leader")
    make_leader(admin, others[0])
    replace(far, TODAY)
    check("/files/new-member-old-leader")
    for node in others:
        replace(node, TODAY)
    wait_state(admin, "done")
    check("/files/upgraded")
