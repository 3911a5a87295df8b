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


def test_keys_are_only_added_and_an_outage_is_reported(kubernetes, make_node, tmp_path):
    (tmp_path / "token").write_text("token")
    url = f"http://127.0.0.1:{kubernetes.server_port}/secret"
    node = make_node(None, {"PANTERA_NODE_KEY_SECRET_URL": url, "PANTERA_NODE_SCALE_ACCOUNT": str(tmp_path)})
    operator = Operator(node)

    def wait_until_saved():
        wait_until("the saved key", lambda: not figure_of(operator.admin, INCOMPLETE))
        assert kubernetes.keys == pathlib.Path(node.data, "cluster.key").read_text(encoding="ascii") + EARLIER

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
