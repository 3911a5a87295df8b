# SPDX-License-Identifier: Apache-2.0
"""A former leader is told to stop just while it removes an uncommitted entry from its log."""
from disks import delayed_calls
from pantera import Patient, wait_until


def slow_truncation(node, trace):
    """Delays the listing of the log's folder, with which a truncation begins."""
    threads = ["-f", "-p", str(node.process.pid), "-P", f"{node.data}/raft"]
    return delayed_calls(node, threads, "getdents64", 400, trace)


def stop_while_truncating(cluster, trace):
    """Returns the stopped node, or None if it had nothing to remove. That happens if a background write has
    reached a follower just before the kill, because the leader appends nothing until that is committed."""
    leader = cluster.leader()
    followers, admin = cluster.others(leader), leader.admin()
    for node in followers:
        node.kill()
    assert admin.api("PUT", "/roles/lost", {"permissions": {"files": ["read"]}}).status == 503
    leader.pause()
    for node in followers:
        node.start(wait=False)
    for node in followers:
        node.wait_ready(60)

    with slow_truncation(leader, trace):
        leader.resume()
        wait_until("the truncation", lambda: "getdents" in trace.read_text() or leader.is_ready())
        if "getdents" not in trace.read_text():
            return None
        assert leader.stop() == 0
    return leader


def test_the_truncation_finishes_first(make_cluster, tmp_path):
    # The leader must still accept a write after it has lost its followers.
    cluster = make_cluster(config={"cluster": {"election_ms": 2000, "lease_ms": 2000}})
    Patient(cluster.leader()).login().put("/files/before", b"kept")
    attempts = (stop_while_truncating(cluster, tmp_path / f"trace-{n}") for n in range(3))
    stopped = next(filter(None, attempts), None)
    assert stopped, "no former leader has truncated its log"
    assert Patient(stopped.start()).login().get("/files/before").body == b"kept"
