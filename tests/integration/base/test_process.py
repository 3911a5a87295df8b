# SPDX-License-Identifier: Apache-2.0
"""The process and the machine it runs on: signals, standard output, files, limits."""
import fcntl
import os
import platform
import re
import signal
import socket
import sqlite3
import stat
import subprocess

import pytest

from cheap_crypto import REAL_CRYPTO
from pantera import Client, Node, binary, wait_until


def test_nobody_reads_standard_output(tmp_path):
    """Logging never blocks a request: with a full pipe the node answers as before."""
    node = Node(str(tmp_path / "node"))
    os.mkfifo(node.log_path)
    pipe = os.open(node.log_path, os.O_RDONLY | os.O_NONBLOCK)
    size = fcntl.fcntl(pipe, fcntl.F_SETPIPE_SZ, 4096)
    node.start(wait=False)
    try:
        c = Client(node, timeout=20)
        wait_until("an answer", lambda: c.repo("GET", "/.health").status == 200)
        for _ in range(4 * size // 200):  # each logs more than 200 bytes
            assert c.repo("GET", f"/none/{'x' * 200}").status in (401, 503)
        assert c.repo("GET", "/.health").status == 200
        metrics = c.request(node.metrics_port, "GET", "/metrics").body.decode()
        assert re.search(r"^pantera_log_lines_dropped_total \d+$", metrics, re.M)
        node.signal(signal.SIGTERM)  # and it still ends, lines or no lines
        node.process.wait(20)
    finally:
        os.close(pipe)
        node.kill()


def test_signals_do_no_harm(make_node):
    """SIGHUP opens a rotated log again; signals that mean nothing here don't end the process."""
    node = make_node()
    for number in (signal.SIGUSR1, signal.SIGUSR2, signal.SIGALRM, signal.SIGIO, signal.SIGRTMIN + 3):
        node.signal(number)
    os.rename(node.log_path, node.log_path + ".1")
    node.signal(signal.SIGHUP)
    wait_until("a new log", lambda: b"SIGHUP" in open(node.log_path, "rb").read())
    assert node.client().repo("GET", "/.ready").status == 200
    assert node.stop() == 0


def test_supervisor_is_notified(tmp_path):
    """As with Type=notify of systemd: READY=1 when requests are answered, STOPPING=1 when the stop begins."""
    node = Node(str(tmp_path / "node"))
    for address in (str(tmp_path / "notify"), "\0" + str(tmp_path / "notify")):
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as supervisor:
            supervisor.bind(address)
            supervisor.settimeout(30)
            node.env["NOTIFY_SOCKET"] = address.replace("\0", "@")
            node.start(wait=False)
            assert b"READY=1" in supervisor.recv(1000).split(b"\n")
            assert node.client().repo("GET", "/.ready").status == 200
            assert node.stop() == 0
            assert b"STOPPING=1" in supervisor.recv(1000).split(b"\n")


def founding(node):
    """The replica is complete, and the first administrator and the signing key are being made."""
    metrics = Client(node).request(node.metrics_port, "GET", "/metrics").body
    return b"\npantera_cluster_current 1\n" in metrics


@pytest.mark.long
def test_a_new_database_is_logged_in_one_line(make_node):
    log = make_node().log()
    assert log.count(b"creating a new database") == 1 and b"migrating to" not in log


def test_stop_during_the_first_start(tmp_path):
    """SIGTERM at any moment of the first start ends the process in order, and the next start completes it."""
    def logged(text):
        return lambda node: text in open(node.log_path, "rb").read()

    for number, moment in enumerate([logged(b"creating a new database"), founding]):
        node = Node(str(tmp_path / str(number)))
        node.start(wait=False)
        wait_until("the moment", lambda: moment(node), pause=0.001)  # pylint: disable=cell-var-from-loop
        assert node.stop() == 0, node.tail()
        node.start()
        assert node.client().repo("GET", "/.ready").status == 200
        assert node.stop() == 0


def test_others_see_nothing(make_node):
    """What the node writes is for its user only, also in a folder that was open before; no core dumps."""
    node = make_node()
    assert node.stop() == 0
    os.chmod(node.data, 0o755)
    node.env["PANTERA_CORE_DUMPS"] = "false"
    node.start()
    for folder, _, files in os.walk(node.data):
        for path in [folder] + [os.path.join(folder, f) for f in files]:
            assert stat.S_IMODE(os.stat(path).st_mode) & 0o077 == 0, path
    with open(f"/proc/{node.process.pid}/limits", encoding="ascii") as f:
        assert re.search(r"^Max core file size +0 +0 ", f.read(), re.M)


def reached(port, *hosts):
    found = []
    for host in hosts:
        try:
            socket.create_connection((host, port), timeout=5).close()
            found.append(host)
        except OSError:
            pass
    return found


@pytest.mark.parametrize("host", ["", "::"])
def test_both_families_of_addresses(tmp_path, host):
    """By default and with "::", the ports take IPv6 and IPv4. A machine without IPv6 starts anyway."""
    node = Node(str(tmp_path / "node"), env={"PANTERA_HOST": host})
    del node.config["host"]
    with socket.socket(socket.AF_INET6) as s:
        s.bind(("::1", 0))  # or this machine has no IPv6, and the test would prove nothing
    node.start()
    assert reached(node.port, "127.0.0.1", "::1") == ["127.0.0.1", "::1"]
    assert node.stop() == 0
    node.env["PANTERA_FAULTS"] = "endpoint.ipv6=EAFNOSUPPORT:1+"
    node.start()
    assert reached(node.port, "127.0.0.1", "::1") == ["127.0.0.1"]
    assert node.stop() == 0


def test_ready_means_that_one_can_sign_in(tmp_path):
    """/.ready answers 200 only when the first administrator exists."""
    node = Node(str(tmp_path / "node"))
    node.start(wait=False)
    wait_until("ready", lambda: Client(node).repo("GET", "/.ready").status == 200, pause=0.001)
    assert node.client().api("GET", "/auth/me").status == 200
    assert node.stop() == 0


def test_the_right_password_is_never_refused_during_the_first_start(tmp_path):
    node = Node(str(tmp_path / "node"), env=REAL_CRYPTO).start(wait=False)  # the real key takes a moment
    try:
        first = wait_until("an answer", lambda: node.client().api("GET", "/auth/me"), pause=0.001)
        assert first.status in (200, 503), first
    finally:
        node.stop()


def test_a_newer_replica_is_left_alone(make_node):
    """An older program refuses a schema that it doesn't know, names both versions, and writes nothing."""
    node = make_node()
    assert node.stop() == 0
    replica = os.path.join(node.data, "replica.db")
    db = sqlite3.connect(replica)
    known = db.execute("SELECT value FROM local_state WHERE name = 'schema'").fetchone()[0]
    db.execute("UPDATE local_state SET value = value + 1 WHERE name = 'schema'")
    db.commit()
    db.close()
    with open(replica, "rb") as f:
        before = f.read()
    node.start(wait=False)
    assert node.process.wait(20) == 70
    assert re.search(f"has schema {known + 1}, .*up to {known}. Start the newer version", node.tail())
    with open(replica, "rb") as f:
        assert f.read() == before


def test_the_binary_is_hardened():
    """Symbols are bound before the start (their table is read-only then), and a function that a pointer may
    reach begins with a landing pad. Builds for debugging lack the latter."""
    dynamic = subprocess.run(["readelf", "-dW", binary()], check=True, capture_output=True, text=True).stdout
    assert "BIND_NOW" in dynamic and re.search(r"FLAGS_1.* PIE", dynamic)
    if platform.machine() == "x86_64" and "libasan" not in dynamic:
        code = subprocess.run(["objdump", "-d", "--disassemble=main", binary()], check=True,
                              capture_output=True, text=True).stdout
        assert re.search(r"<main>:\n.*endbr64", code)


def test_members_keep_their_name(cluster):
    """A node that joins executes itself again. ps and pgrep must still find it."""
    for node in cluster.nodes:
        with open(f"/proc/{node.process.pid}/comm", encoding="ascii") as f:
            assert f.read() == "panterad\n"


def test_a_certificate_that_is_not_enabled_gets_a_warning(make_node):
    assert b"serving plain HTTP" in make_node({"ssl": {"cert": "cert.pem", "key": "key.pem"}}).log()
