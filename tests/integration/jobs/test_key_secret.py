# SPDX-License-Identifier: Apache-2.0
"""Nodes save the cluster key in a secret, with a stand-in for Kubernetes. tests/k8s has the real one."""
import base64
import http.server
import json
import pathlib
import threading

import pytest

from disaster_site import Operator
from pantera import figure_of, wait_until
from shipping import shipping_status

EARLIER = f"0123abcd {'5' * 64}\n"
INCOMPLETE = "pantera_cluster_key_file_incomplete"


class Secret(http.server.BaseHTTPRequestHandler):
    def do_GET(self):
        server = self.server
        self.answer(server.status, {"metadata": {"resourceVersion": str(server.version)},
                                    "data": {"cluster.key": base64.b64encode(server.keys.encode()).decode()}})

    def do_PATCH(self):
        server = self.server
        patch = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        if server.rival:  # writes between the node's two requests
            server.keys, server.rival, server.version = server.rival, None, server.version + 1
        if patch["metadata"]["resourceVersion"] != str(server.version):
            self.answer(409, {})
            return
        server.keys = base64.b64decode(patch["data"]["cluster.key"]).decode()
        server.version += 1
        self.answer(200, {})

    def answer(self, status, body):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())

    def log_message(self, *_):
        pass


@pytest.fixture(name="kubernetes")
def fixture_kubernetes():
    with http.server.HTTPServer(("127.0.0.1", 0), Secret) as server:
        server.status, server.version, server.keys, server.rival = 200, 1, "", EARLIER
        threading.Thread(target=server.serve_forever, daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture(name="env")
def fixture_env(kubernetes, tmp_path):
    (tmp_path / "token").write_text("token")
    return {"PANTERA_NODE_KEY_SECRET_URL": f"http://127.0.0.1:{kubernetes.server_port}/secret",
            "PANTERA_NODE_SCALE_ACCOUNT": str(tmp_path)}


def own_keys(node):
    return pathlib.Path(node.data, "cluster.key").read_text(encoding="ascii")


def test_a_node_that_has_not_joined_saves_nothing(kubernetes, make_cluster, env):
    cluster = make_cluster(prepare=lambda node: node.env.update(env))
    for admin in [node.admin() for node in cluster.nodes]:
        wait_until("the saved key", lambda admin=admin: not figure_of(admin, INCOMPLETE))
    assert kubernetes.keys == own_keys(cluster.nodes[0]) + EARLIER


def test_keys_are_only_added_and_an_outage_is_reported(kubernetes, make_node, env, tmp_path):
    node = make_node(None, env)
    operator = Operator(node)

    def wait_until_saved():
        wait_until("the saved key", lambda: not figure_of(operator.admin, INCOMPLETE))
        assert kubernetes.keys == own_keys(node) + EARLIER

    wait_until_saved()
    operator.run("backup", "setup", str(tmp_path / "backups"))  # needs no --key-file
    assert shipping_status(operator.admin)["full_backups"]["last_rehearsal"]

    kubernetes.status = 503
    operator.run("cluster", "rotate-key")
    operator.admin.put("/files/a", b"a")
    assert figure_of(operator.admin, INCOMPLETE) == 1
    assert "--print-cluster-key" in operator.run("backup", "setup", "backups", code=1)
    wait_until("the warning", lambda: b"cannot save the cluster key" in node.log())
    kubernetes.status = 200
    wait_until_saved()
    assert kubernetes.keys.count("\n") == 3 and node.stop() == 0
