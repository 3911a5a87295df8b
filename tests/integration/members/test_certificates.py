# SPDX-License-Identifier: Apache-2.0
"""Certificates between nodes: replaced while the cluster runs, expired, with a wrong name."""
import os
import re
import signal
import socket
import ssl
import subprocess

from pantera import Client, wait_until


class Authority:
    """A CA whose certificates are files of openssl(1)."""

    def __init__(self, directory):
        self.dir = directory
        os.makedirs(directory)
        self.run("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                 "-days", "30", "-subj", "/CN=next CA", "-keyout", "ca.key", "-out", "ca.pem")

    def run(self, *args):
        subprocess.run(["openssl", *args], cwd=self.dir, check=True, capture_output=True)

    def issue(self, node, dns, days=30):
        """A certificate without a common name, as cert-manager issues them, in the place of the node's."""
        self.run("req", "-new", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                 "-subj", "/", "-keyout", "new.key", "-out", "new.csr")
        with open(os.path.join(self.dir, "ext"), "w", encoding="ascii") as f:
            f.write(f"subjectAltName={','.join('DNS:' + name for name in dns)}\n")
        self.run("x509", "-req", "-in", "new.csr", "-CA", "ca.pem", "-CAkey", "ca.key", "-CAcreateserial",
                 "-days", str(days), "-extfile", "ext", "-out", "new.pem")
        os.replace(os.path.join(self.dir, "new.key"), node.config["cluster"]["key"])
        os.replace(os.path.join(self.dir, "new.pem"), node.config["cluster"]["cert"])


def logged(node, text):
    with open(node.log_path, "rb") as f:
        return len(re.findall(text.encode(), f.read()))


def reload(*nodes):
    """SIGHUP, and until it has been obeyed."""
    for node in nodes:
        before = logged(node, "SIGHUP: reloaded")
        node.signal(signal.SIGHUP)
        wait_until("reloaded", lambda: logged(node, "SIGHUP: reloaded") > before)  # pylint: disable=W0640


def test_certificates_are_replaced(make_cluster, tmp_path):
    """A cluster changes its CA without a restart. A certificate that doesn't fit is named once, with what was
    expected, and the node is back as soon as there is a better one."""
    cluster = make_cluster()
    one, _, three = cluster.nodes
    authority = Authority(str(tmp_path / "ca"))
    with open(three.config["cluster"]["ca"], "a", encoding="ascii") as to:
        with open(os.path.join(authority.dir, "ca.pem"), encoding="ascii") as f:
            to.write(f.read())
    reload(*cluster.nodes)

    # Expired: the others say so once, however often node 3 tries, and its metrics say since when.
    three.stop()
    authority.issue(three, ["pantera-node-3.peers.test"], days=-1)
    three.start(wait=False)
    refused = "no connection from a node at .*: this node rejected its certificate: .*certificate has expired"
    wait_until("a refusal", lambda: logged(one, refused))
    own_view = "to node 1 .*: it rejected this node's certificate: .*expired"
    wait_until("its own view", lambda: logged(three, own_view))
    # A node connects to its peers before it opens its HTTP ports.
    client = Client(three)
    answer = wait_until("the metrics port", lambda: client.request(three.metrics_port, "GET", "/metrics"))
    metrics = answer.body.decode()
    expiry = re.findall(r'^pantera_certificate_expires_seconds{use="cluster",file=".*node-3.pem"} (\d+)$',
                        metrics, re.M)
    assert len(expiry) == 1 and int(expiry[0]) < os.path.getmtime(three.config["cluster"]["cert"])
    assert logged(three, "a certificate has expired") == 1

    # One certificate for all nodes; the same process gets in with it.
    authority.issue(three, ["pantera-node-1", "pantera-node-2", "pantera-node-3"])
    reload(three)
    three.wait_ready()
    assert logged(one, refused) == 1

    # Somebody else's: the old one stays.
    authority.issue(three, ["pantera-node-33"])
    reload(three)
    assert logged(three, "the old cluster certificate: .*'pantera-node-3', found DNS:pantera-node-33") == 1

    # Strangers who connect and say nothing don't keep a member out.
    idle = [socket.create_connection(("127.0.0.1", one.peer_port), 5) for _ in range(100)]
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname = False
    tls.load_verify_locations(one.config["cluster"]["ca"])
    tls.load_cert_chain(one.config["cluster"]["cert"], one.config["cluster"]["key"])
    with tls.wrap_socket(socket.create_connection(("127.0.0.1", one.peer_port), 5)) as s:
        assert s.version() == "TLSv1.3"
    for s in idle:
        s.close()
