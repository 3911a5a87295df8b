# SPDX-License-Identifier: Apache-2.0
"""A write without an answer can happen after later ones. So a file can return to its first content if a
client repeats that write, as the set-up of a recorded history must not (chaos/test_linearizable.py)."""
import pytest

from pantera import Patient


@pytest.mark.long
@pytest.mark.parametrize("condition, content", [({}, b"first"), ({"If-None-Match": "*"}, b"second")])
def test_an_unanswered_write_arrives_late(make_cluster, condition, content):
    cluster = make_cluster(config={"cluster": {"election_ms": 4000, "lease_ms": 4000}})
    leader = cluster.leader()
    follower = cluster.others(leader)[0]
    admin = Patient(leader).login()
    admin.at(follower).put("/files/before", b"lets the node reserve keys")
    hasty = admin.at(follower)
    hasty.timeout = 2

    cluster.cut(follower)
    with pytest.raises(TimeoutError):
        hasty.repo("PUT", "/files/f", b"first", condition)
    admin.put("/files/f", b"first")
    admin.put("/files/f", b"second")
    cluster.heal()

    admin.at(follower).put("/files/after", b"follows the late write on its connection")
    assert admin.get("/files/f").body == content
