# SPDX-License-Identifier: Apache-2.0
"""A new node keeps passwords off the network and out of its log."""
import json
import stat
import subprocess
from pathlib import Path

import pytest

from command_line import FAILED, OK, Cli, admin_cli
from listeners import LOOPBACK, listening_addresses
from pantera import PASSWORD, USER, Client, binary, certificates, figure_of, free_port, wait_until
from people import new_token
from upstream import Upstream


def without_host(make_node, config=None, env=None):
    node = make_node(config=config, env=env, start=False)
    del node.config["host"]
    return node


def test_a_new_node_listens_only_on_loopback_and_allows_no_upstream_there(make_node):
    node = without_host(make_node).start()
    assert b"Only this machine can connect" in node.log()
    assert node.stop() == 0
    assert listening_addresses(node.start()) <= LOOPBACK
    upstream, admin = Upstream(), node.admin()
    repo = {"type": "file-proxy", "storage": "default", "remotes": [{"url": upstream.url}]}
    admin.must("PUT", "/repositories/mirror", {"repo": repo})
    response = admin.repo("GET", "/mirror/file")
    upstream.close()
    assert response.status == 403 and not upstream.log, response


@pytest.mark.parametrize("reason", ["host", "tls", "proxy", "cluster", "container"])
def test_a_node_that_is_meant_for_the_network_listens_on_it(make_node, reason):
    certs, address = certificates("exposure", 1).name, f"127.0.0.1:{free_port()}"
    files = {"cert": f"{certs}/node-1.pem", "key": f"{certs}/node-1.key"}
    config = {"tls": {"ssl": {"enabled": True, **files}},
              "proxy": {"http_server": {"trusted_proxies": ["127.0.0.1", "192.0.2.0/24"]}},
              "cluster": {"cluster": {"listen": address, "peers": [{"id": 1, "address": address}],
                                      "ca": f"{certs}/ca.pem", **files}}}
    env = {"host": {"PANTERA_HOST": "::"}, "container": {"PANTERA_NODE_IN_CONTAINER": "true"}}
    node = without_host(make_node, config.get(reason), env.get(reason)).start(wait=False)
    wait_until("the start", node.announced)
    assert LOOPBACK.isdisjoint(listening_addresses(node))
    assert (b"can connect, without TLS" in Path(node.log_path).read_bytes()) == (reason != "tls")


def test_a_proxy_on_the_same_machine_does_not_open_the_node(make_node):
    node = without_host(make_node, {"http_server": {"trusted_proxies": ["127.0.0.0/8", "::1"]}}).start()
    assert listening_addresses(node) <= LOOPBACK


def test_the_first_password_goes_to_a_private_file(make_node):
    node = make_node(env={"PANTERA_USER_PASS": ""})
    file = Path(node.data, "admin-password")
    password = file.read_text(encoding="ascii").strip()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert Client(node, USER, password).api("GET", "/users").status == 200
    assert str(file).encode() in node.log() and password.encode() not in node.log()
    subprocess.run([binary(), "-f", f"{node.dir}/pantera.yml", "--reset-admin"], check=True, env={},
                   capture_output=True)
    assert not file.exists()


def test_status_reports_credentials_that_crossed_a_network_unencrypted(make_node):
    node = make_node(config={"http_server": {"trusted_proxies": ["127.0.0.1"]}})
    cli, admin = admin_cli(node), node.admin()

    def state_after(client, **changes):
        headers = {"For": "192.0.2.1", "Host": "registry.example", "Proto": "http"} | changes
        client.repo("GET", "/files/a", headers={f"X-Forwarded-{k}": v for k, v in headers.items()})
        return next(check["state"] for check in cli.json("status")["checks"] if check["name"] == "encryption")

    assert state_after(Client(node)) == "ok"
    assert state_after(admin, Proto="https") == "ok"
    assert state_after(admin, For="::1") == "ok"
    assert state_after(admin, Host="localhost:8080") == "ok"  # a container's published port
    assert state_after(admin) == "warning"


def encryption_state(node):
    checks = admin_cli(node).json("status")["checks"]
    return next(check["state"] for check in checks if check["name"] == "encryption")


@pytest.mark.parametrize("way", ["untrusted proxy", "key in a header", "sign-in"])
def test_status_reports_each_way_of_sending_credentials(make_node, way):
    trusting = {"http_server": {"trusted_proxies": ["127.0.0.1"]}}
    node = make_node(config=None if way == "untrusted proxy" else trusting)
    admin = node.admin()
    admin.must("PUT", "/repositories/nuget", {"repo": {"type": "nuget", "storage": "default"}})
    token, _ = new_token(admin)

    def send(scheme):
        headers = {"X-Forwarded-For": "192.0.2.1", "X-Forwarded-Host": "registry.example",
                   "X-Forwarded-Proto": scheme}
        if way == "sign-in":
            body = json.dumps({"name": USER, "pass": PASSWORD})
            return Client(node).request(node.api_port, "POST", "/api/v1/auth/token", body,
                                        headers | {"Content-Type": "application/json"})
        key = {"Authorization": f"Bearer {token}"} if way == "untrusted proxy" else {"X-NuGet-ApiKey": token}
        return Client(node).repo("GET", "/nuget/index.json", headers=headers | key)

    assert send("https").status == 200 and encryption_state(node) == "ok"
    assert send("http").status == 200 and encryption_state(node) == "warning"


def test_unencrypted_credentials_are_reported_by_all_nodes_and_after_a_restart(make_cluster):
    first, second, _ = make_cluster().nodes
    second.admin().repo("GET", "/files/a", headers={"Forwarded": "for=192.0.2.1;proto=http"})
    admin, metric = first.admin(), "pantera_cleartext_credentials_seconds"
    wait_until("another node's warning", lambda: figure_of(admin, metric))
    assert second.stop() == 0
    assert figure_of(second.start().admin(), metric) > 0


def test_only_a_person_is_asked_before_a_password_is_sent_unencrypted(make_node):
    node = make_node()
    cli = Cli(f"{node.dir}/home", f"http://0.0.0.0:{node.api_port}")  # this node, but not by a loopback name
    cli.variables = {"no_proxy": "*"}
    code, shown = cli.at_terminal("login", typed="no\n")
    assert code == FAILED and "does not use TLS" in shown and "Password" not in shown, shown
    assert "signed in" not in shown and b"/auth/token" not in node.log()
    for words, typed in (["--pass", PASSWORD], "no\n"), (["--pass-stdin"], f"{PASSWORD}\n"):
        code, shown = cli.at_terminal("login", *words, typed=typed)
        assert code == OK and "TLS" not in shown, shown
    cli.login()
