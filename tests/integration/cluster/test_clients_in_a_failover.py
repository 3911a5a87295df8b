# SPDX-License-Identifier: Apache-2.0
"""The short form of `scripts/bench failover`."""
import pytest

from failovers import CONFIG, ROUNDS, Failovers


@pytest.mark.long
def test_real_clients_do_not_notice_the_loss_of_the_leader(make_cluster, make_node, tmp_path):
    """On a busy machine, an election can take longer than the default wait. And with the default timeout,
    the leader could change by itself, so that a fault would hit a client's own node."""
    cluster = make_cluster(config={**CONFIG, "cluster": {"wait_ms": 20000, "election_ms": 1500}})
    failovers = Failovers(cluster, make_node(), tmp_path)
    for _ in ROUNDS:
        failovers.round()

    report = failovers.report()
    assert report["requests_over_half_a_second"] >= len(ROUNDS)
    assert not any(found for found in report.values() if isinstance(found, list)), report
