# SPDX-License-Identifier: Apache-2.0
"""Every node reports the leader's status, and a member that is kept out of service knows why."""
from command_line import Cli
from pantera import Patient, wait_until
from regions import keep_out_for_unstable_link


def cli_at(node, token):
    cli = Cli(f"{node.dir}/operator", f"http://127.0.0.1:{node.api_port}")
    cli.variables = {"PANTERA_TOKEN": token}
    return cli


def output_of(command):
    return "".join(command.communicate(timeout=60))


def token_of(admin):
    return admin.must("POST", "/auth/token/generate", {"label": "status"})["token"]


def test_every_node_reports_an_unstable_link(make_cluster):
    regions = make_cluster(remotes=1, config={"cluster": {"wait_ms": 200}})
    (far,), admin = regions.remote, Patient(regions.leader()).login()
    token = token_of(admin)
    keep_out_for_unstable_link(regions, far, admin)

    for node in regions.nodes:
        status = wait_until("the leader's view", lambda n=node: leaders_view(admin.at(n)))
        assert (status["node"], status["current"]) == (node.id, node is not far)
        member = status["members"][-1]
        assert (member["problem"], member["lease"], member["slow"]) == ("link is unstable", False, False)
    for node in regions.home:
        assert "Node 4: link is unstable" in output_of(cli_at(node, token).start("status"))
    assert "node 4: link is unstable" in output_of(cli_at(far, token).start("cluster", "status"))
    wait_until("the reason in the log", lambda: b"reports: link is unstable" in far.log())


def leaders_view(admin):
    status = admin.must("GET", "/cluster/view")
    return status["view"] == "leader" and status


def test_a_node_reports_its_own_view_while_the_leader_is_silent(make_cluster):
    cluster = make_cluster(config={"cluster": {"election_ms": 6000, "lease_ms": 5000}})
    leader = cluster.leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    admin = Patient(follower).login()
    cli = cli_at(follower, token_of(admin))
    assert "as seen by" not in output_of(cli.start("cluster", "status"))

    leader.pause()
    try:
        commands = cli.start("cluster", "status"), cli.start("status")
        status = admin.must("GET", "/cluster")
        outputs = [output_of(command) for command in commands]
    finally:
        leader.resume()
    assert (status["view"], status["node"], status["leader"]) == ("local", follower.id, leader.id)
    assert f"as seen by node {follower.id}" in outputs[0]
    assert f"this is node {follower.id}'s own view" in outputs[1]
