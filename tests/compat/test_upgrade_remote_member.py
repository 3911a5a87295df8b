# SPDX-License-Identifier: Apache-2.0
"""A remote member that a release has added serves during a rolling upgrade, and never gets a vote."""
from pantera import Patient, wait_until
from regions import keep_out_for_unstable_link
from upgrades import TODAY, make_leader, replace, run_previous, wait_state


def test_a_remote_member_stays_remote(make_cluster):
    regions = make_cluster(remotes=1, prepare=run_previous)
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

    far.stop()
    far.wipe()  # It can join again only with the role that the release has stored.
    far.start(wait=False).wait_ready(60)
    check("/files/rejoined")


def test_the_previous_release_tells_new_members_its_status(make_cluster):
    regions = make_cluster(remotes=1, prepare=run_previous)
    (far,), (leader, follower, _) = regions.remote, regions.home
    admin = Patient(leader).login()
    replace(follower, TODAY)
    replace(far, TODAY)
    make_leader(admin, leader)
    keep_out_for_unstable_link(regions, far, admin)

    status = admin.at(follower).must("GET", "/cluster")
    assert (status["view"], status["node"]) == ("leader", follower.id)
    assert status["members"][-1]["problem"] == "link is unstable"
    wait_until("the reason in the log", lambda: b"reports: link is unstable" in far.log())
