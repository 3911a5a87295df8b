# SPDX-License-Identifier: Apache-2.0
"""Members follow the number of pods, with a stand-in for Kubernetes. tests/k8s has the real one."""
import http.server
import json
import signal
import threading

import pytest

from membership import members
from pantera import free_port, wait_until


class Scale(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        self.server.requests.append((self.path, self.headers["Authorization"]))
        status, spec = self.server.answer
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps({"spec": spec}).encode())

    def log_message(self, *_):
        pass


@pytest.fixture(name="kubernetes")
def fixture_kubernetes():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Scale) as server:
        server.answer, server.requests = (200, {"replicas": 3}), []
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(name="pods")
def fixture_pods(kubernetes, make_cluster, tmp_path):
    pattern = f"127.0.0.{{id}}:{free_port()}"
    (tmp_path / "token").write_text("first\n")

    def prepare(node):
        node.config["cluster"] |= {"listen": pattern.format(id=node.id),
                                   "peers": [{"id": n, "address": pattern.format(id=n)} for n in (1, 2, 3)]}
        node.env |= {"PANTERA_NODE_SCALE_URL": f"http://127.0.0.1:{kubernetes.server_port}/{node.id}",
                     "PANTERA_NODE_SCALE_ACCOUNT": str(tmp_path), "PANTERA_NODE_SCALE_PEER": pattern}

    cluster = make_cluster(prepare=prepare)
    wait_for_three_voters(cluster)
    return cluster


def wait_for_three_voters(cluster):
    admin = cluster.node(1).admin()
    wait_until("three voters", lambda: [m["role"] for m in members(admin).values()] == ["voter"] * 3, 60)


def test_surplus_nodes_leave_before_they_stop(kubernetes, pods):
    """The leader is among them, and the other one is dead."""
    admin = pods.node(1).admin()
    if pods.leader() is not pods.node(2):
        admin.must("POST", "/cluster/transfer", {"id": 2})
    pods.node(3).kill()
    kubernetes.answer = 200, {"replicas": 1}
    wait_until("the pod's preStop is over", lambda: b"has 1 replicas" in pods.node(2).log())
    pods.node(2).signal(signal.SIGTERM)
    assert pods.node(2).process.wait(60) == 0
    assert set(members(admin)) == {1}
    admin.put_role("alone", {"r": ["read"]})
    kubernetes.answer = 200, {"replicas": 3}
    wait_until("the new members", lambda: set(members(admin)) == {1, 2, 3})


@pytest.mark.long
def test_other_answers_change_nothing(kubernetes, pods, tmp_path):
    answers = [(200, {}), (403, {"replicas": 1}), (200, None), (200, {"replicas": -1}),
               (200, {"replicas": 6}), (200, {"replicas": "1"})]
    for number, answer in enumerate(answers):
        kubernetes.answer = answer
        (tmp_path / "token").write_text(f"token-{number}")
        request = f"/{pods.leader().id}", f"Bearer token-{number}"
        wait_until("a whole round", lambda request=request: kubernetes.requests.count(request) >= 2)
        assert set(members(pods.node(1).admin())) == {1, 2, 3}
    assert b"cannot adjust the cluster membership" in pods.node(1).log()
    assert [node.stop() for node in pods.nodes] == [0, 0, 0]


@pytest.mark.long
def test_a_removal_is_undone_later_if_the_pod_stays(kubernetes, pods):
    """As after a `helm upgrade` that has failed between its job and the StatefulSet."""
    leader = pods.leader()

    def wait_for_a_round():
        kubernetes.requests.clear()
        wait_until("a whole round", lambda: kubernetes.requests.count((f"/{leader.id}", "Bearer first")) >= 2)

    wait_for_a_round()
    leader.admin().must("DELETE", f"/cluster/members/{pods.others(leader)[0].id}")
    wait_for_a_round()
    admin = leader.admin()
    assert len(members(admin)) == 2
    wait_until("the member's return", lambda: len(members(admin)) == 3, 180)
    for node in pods.nodes:
        node.wait_ready()
    wait_for_three_voters(pods)
