# SPDX-License-Identifier: Apache-2.0
"""The console on three nodes. The mock of Kubernetes runs real shells."""

import json
import re
import ssl

import pytest

from hosting_site import BUILDS, hosting_site
from pantera import Client, process_stat, wait_until
from terminals import Terminal


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    with hosting_site(tmp_path_factory.mktemp("console"), 3, console=True) as site:
        site.running = site.service()
        site.deployment = site.deploy(site.running)
        site.pod = site.complete(site.deployment)
        site.console = f"/services/{site.running['id']}/console"
        yield site
        assert not [line for node in site.nodes for line in node.errors()]


def ticket(site, user="operator", **fields):
    return site.must("POST", f"{site.console}/tickets", {"replica_index": 0} | fields, user)


def connect(site, path, node=0):
    return Terminal(("127.0.0.1", site.nodes[node].api_port), path)


def shell(site, user="operator", node=0):
    terminal = connect(site, ticket(site, user)["ws_path"], node)
    terminal.read_until(lambda: terminal.frames)
    return terminal


def start_sleeping(terminal):
    """Returns the process id of a command that runs in the foreground."""
    terminal.type("sh -c 'echo pid=$$.; exec sleep 600'\n")
    terminal.read_until(lambda: re.search(rb"pid=\d+\.", terminal.output))
    return int(re.search(rb"pid=(\d+)", terminal.output)[1])


def await_exit(pid):
    wait_until("the end of the command", lambda: process_stat(pid)[0] in "0Z")


def audited(site, terminal):
    """The session's entries by their action."""
    rows = site.admin.must("GET", "/audit?size=100")["items"]
    return {row["action"]: row for row in rows if terminal.frames[0]["session_id"] in json.dumps(row)}


def tickets(site):
    return site.kubernetes.all(BUILDS, "configmaps", "pantera/kind=ticket")


def expire(stored):
    annotations = stored["metadata"]["annotations"]
    annotations["pantera/record"] = json.dumps(json.loads(annotations["pantera/record"]) | {"expires_ms": 1})


def test_a_session_has_a_terminal_an_exit_code_and_audit_entries(site):
    assert site.must("GET", f"{site.console}/replicas") == [
        {
            "service_id": site.running["id"],
            "service_name": site.running["name"],
            "deployment_id": site.deployment["id"],
            "replica_index": 0,
            "state": "running",
        }
    ]
    issued = ticket(site, cols=101, rows=31)
    assert issued["ws_path"] == f"/denia/v1{site.console}/ws?ticket={issued['ticket']}"
    assert issued["ticket"] not in json.dumps(tickets(site))
    terminal = connect(site, issued["ws_path"])
    terminal.type("stty size\n")
    terminal.expect("31 101")
    ready = {"type": "ready", "replica_index": 0, "cols": 101, "rows": 31}
    assert terminal.frames[0].items() >= ready.items()
    assert audited(site, terminal)["console.start"]["actor"] == "operator"

    terminal.control(type="resize", cols="wide")
    terminal.control(type="resize", cols=80, rows=24)
    terminal.type("stty size; exit 7\n")
    assert terminal.finish()["exit"]["code"] == 7
    assert b"24 80" in terminal.output
    end = audited(site, terminal)["console.end"]
    assert end["after"].items() >= {"exit_code": 7, "pod": site.pod["metadata"]["name"]}.items()
    assert not [node for node in site.nodes if issued["ticket"].encode() in node.log()]


def test_the_path_has_the_prefix_of_a_proxy(site):
    headers = {"X-Forwarded-Prefix": "/registry"}
    issued = site.must("POST", f"{site.console}/tickets", {"replica_index": 0}, headers=headers)
    assert issued["ws_path"].startswith(f"/registry/denia/v1{site.console}/ws?")


def test_a_ticket_works_once_for_one_service_and_briefly(site):
    path = ticket(site)["ws_path"]
    assert site.ask("GET", path.removeprefix("/denia/v1"), user=None).status == 400  # not a WebSocket
    first = connect(site, path, 1)
    assert [first.status, connect(site, path, 2).status] == [101, 401]
    first.control(type="close")
    assert first.finish()["exit"]["code"] is None

    assert connect(site, path.partition("?")[0]).status == 401
    assert connect(site, ticket(site)["ws_path"].replace(site.running["id"], "other.web")).status == 401
    path = ticket(site)["ws_path"]
    for stored in tickets(site):
        expire(stored)
    assert connect(site, path).status == 401
    ticket(site)
    assert len(tickets(site)) == 1


@pytest.mark.parametrize(
    ("body", "status"),
    [({"replica_index": 1}, 409), ({}, 400), ({"replica_index": 0, "cols": -1}, 400), ({"user": 0}, 400)],
)
def test_bad_requests_get_no_ticket(site, body, status):
    before = tickets(site)
    assert site.ask("POST", f"{site.console}/tickets", body).status == status
    assert tickets(site) == before


def test_tickets_and_sessions_end_with_the_role_or_the_token(site):
    site.admin.put_user("leaver")
    site.must("POST", "/projects/shop/members", {"user_id": "leaver", "role": "operator"}, "admin")
    leaver = Client(site.nodes[0]).login("leaver").authorization
    token = site.must("POST", "/api-tokens", {"name": "laptop"})
    users = (leaver, f"Bearer {token['token']}")
    terminals = [shell(site, user) for user in users]
    pids = [start_sleeping(terminal) for terminal in terminals]
    unused = [ticket(site, user)["ws_path"] for user in users]

    site.must("POST", "/projects/shop/members", {"user_id": "leaver", "role": "viewer"}, "admin")
    site.must("DELETE", f"/api-tokens/{token['id']}")
    assert [connect(site, path).status for path in unused] == [403, 401]
    assert "operator" in terminals[0].finish()["error"]["message"]
    assert "revoked" in terminals[1].finish()["error"]["message"]
    for pid in pids:
        await_exit(pid)


def test_a_client_that_disappears_leaves_no_shell(site):
    terminal = shell(site)
    pid = start_sleeping(terminal)
    terminal.socket.close()
    await_exit(pid)
    wait_until("the audit entry", lambda: "console.end" in audited(site, terminal))


def test_a_refusal_of_kubernetes_reaches_the_user(site):
    path, key = ticket(site)["ws_path"], ("shop-apps", "pods", site.pod["metadata"]["name"])
    del site.kubernetes.objects[key]
    try:
        terminal = connect(site, path)
        assert "not found" in terminal.finish()["error"]["message"]
        assert b"not found" in terminal.output
    finally:
        site.kubernetes.objects[key] = site.pod


def test_a_user_has_a_limited_number_of_sessions(site):
    terminals = [shell(site, "owner") for _ in range(8)]
    assert connect(site, ticket(site, "owner")["ws_path"]).status == 429
    for terminal in [*terminals, shell(site)]:
        terminal.type("exit\n")
        assert terminal.finish()["exit"]["code"] == 0
    wait_until("a free slot", lambda: connect(site, ticket(site, "owner")["ws_path"]).status == 101)


def test_neither_side_can_fill_the_nodes_memory(site):
    terminal, node = shell(site), site.nodes[0]
    terminal.type("stty raw -echo; echo ready$((1)); exec cat\n")
    terminal.expect("ready1\n")
    terminal.output.clear()
    before, sent, block = node.memory(), 0, bytes(range(256)) * 256
    terminal.socket.settimeout(0.5)
    with pytest.raises(TimeoutError):  # Nobody reads the output, so the input must stop too.
        while sent < 256 << 20:
            terminal.type(block)
            sent += len(block)
    assert node.memory() - before < 4 << 20
    terminal.socket.settimeout(30)
    terminal.read_until(lambda: len(terminal.output) >= sent)
    assert terminal.output[:sent] == block * (sent // len(block))
    terminal.socket.close()


def test_a_stopping_node_ends_its_sessions_also_with_tls(site):
    node = site.nodes[2]
    site.nodes = site.nodes[:2]
    node.stop()
    node.config["ssl"] = {"enabled": True} | {key: node.config["cluster"][key] for key in ("cert", "key")}
    wait_until("the node", node.start(wait=False).announced)
    tls = ssl.create_default_context(cafile=node.config["cluster"]["ca"])
    tls.check_hostname = False
    terminal = Terminal(("127.0.0.1", node.api_port), ticket(site)["ws_path"], tls)
    terminal.type("yes | head -c 200000\n")
    pid = start_sleeping(terminal)
    assert terminal.output.count(b"y") >= 100_000

    node.process.terminate()
    assert "shutting down" in terminal.finish()["error"]["message"]
    assert node.process.wait(30) == 0
    await_exit(pid)
    assert "shutting down" in audited(site, terminal)["console.end"]["after"]["reason"]
