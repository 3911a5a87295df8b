# SPDX-License-Identifier: Apache-2.0
"""A node ends with status 0 when it is told to stop, and with an explanation when it cannot go on."""
import os
import pathlib

import pytest

from pantera import Patient, wait_until


def test_a_leader_without_a_successor_stops_cleanly(cluster):
    leader = cluster.leader()
    behind, current = cluster.others(leader)
    assert behind.stop() == 0
    Patient(leader).login().must("PUT", "/roles/readers", {"permissions": {"files": ["read"]}})
    assert current.stop() == 0
    assert leader.stop() == 0


@pytest.mark.parametrize("name", ["metadata1", "metadata2"])
def test_a_successor_that_cannot_store_its_election_says_so(cluster, name):
    """libraft writes the two files in turn, so one gets the term and the other the vote."""
    leader = cluster.leader()
    successor = cluster.others(leader)[0]
    admin = Patient(leader).login()
    admin.put("/files/before", b"kept")
    obstacle = pathlib.Path(successor.data, "raft", name)
    obstacle.unlink(missing_ok=True)
    obstacle.mkdir()

    def transfer_ends_it():
        admin.api("POST", "/cluster/transfer", {"id": successor.id})
        return not successor.alive()

    wait_until("the successor's end", transfer_ends_it)
    assert successor.process.returncode == os.EX_SOFTWARE
    assert b"cannot write the Raft term and vote" in successor.errors()[-1]
    admin.put("/files/after", b"accepted")
    assert admin.get("/files/before").body == b"kept"
