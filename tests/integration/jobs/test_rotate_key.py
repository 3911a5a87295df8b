# SPDX-License-Identifier: Apache-2.0
"""New keys while the cluster works: the one that seals secrets, and the one that signs tokens."""
import json
import os
import pathlib
import sqlite3

from pantera import wait_until
from command_line import Cli
from backups import keys

PROXY = {"repo": {"type": "file-proxy", "storage": "default", "remotes": [
    {"url": "http://127.0.0.1:1/", "username": "u", "password": "a-long-upstream-password"}]}}


def sealed_with(node):
    """The ids of the keys in the replica: s1.<id>.<secret>."""
    db = sqlite3.connect(f"file:{node.data}/replica.db?mode=ro", uri=True)
    texts = [row[0] for query in ("SELECT private FROM signing_key", "SELECT config FROM repository",
                                           "SELECT secret FROM token WHERE secret IS NOT NULL")
             for row in db.execute(query)]
    db.close()
    return {part.split(".")[0] for text in texts for part in text.split("s1.")[1:]}


def packyard(client, method, path, value=None):
    body = None if value is None else json.dumps(value)
    return client.request(client.node.api_port, method, "/packyard/api/v1" + path, body).json()


def test_a_running_node_restores_its_lost_key(make_node):
    node = make_node()
    node.admin().must("PUT", "/repositories/far", PROXY)
    node.admin().must("POST", "/cluster/rotate-key")
    path = pathlib.Path(node.data, "cluster.key")
    saved = path.read_text(encoding="ascii")
    for count, lose in enumerate([path.unlink, lambda: path.write_bytes(b"")], 1):
        lose()
        wait_until("the log says so", lambda n=count: node.log().count(b"restored from memory") == n)
        assert path.read_text(encoding="ascii") == saved and path.stat().st_mode & 0o777 == 0o600
    node.stop()
    node.start().admin().must("GET", "/repositories/far")


def test_new_key(cluster, tmp_path):
    admin = cluster.leader().admin()
    admin.must("PUT", "/repositories/far", PROXY)
    shown = admin.must("GET", "/repositories/far")
    assert "a***" not in str(shown) and "***" in str(shown)
    old = keys(cluster.node(1))[0]
    packyard(admin, "PUT", "/components/core", {})
    subscription = packyard(admin, "POST", "/keys", {"component": "core"})

    away = cluster.others(cluster.leader())[0]
    away.stop()
    refused = admin.api("POST", "/cluster/rotate-key")
    assert refused.status == 409 and f"member {away.id} " in refused.json()["message"]
    assert sealed_with(cluster.leader()) == {old}
    assert keys(cluster.leader()) == [old]  # a refused rotation makes no key
    away.start()

    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{away.api_port}")
    cli.login()
    new = cli.json("cluster", "rotate-key")["key"]
    for node in cluster.nodes:
        assert keys(node)[0] == new
        wait_until(f"node {node.id} has the new secrets", lambda n=node: sealed_with(n) == {new})
    for node in cluster.nodes:
        node.stop()
    for node in cluster.nodes:  # as if the old keys had never been there
        path = os.path.join(node.data, "cluster.key")
        with open(path, encoding="ascii") as f:
            first = f.readline()
        with open(path, "w", encoding="ascii") as f:
            f.write(first)
    cluster.start()
    for node in cluster.nodes:
        assert node.admin().must("GET", "/repositories/far") == shown  # signs in, and opens the password
        assert packyard(node.admin(), "GET", "/keys") == [subscription]


def test_returning_member(cluster):
    """A member that was removed before a rotation, and comes back with its old folder, gets the new key."""
    admin = cluster.leader().admin()
    away = cluster.others(cluster.leader())[0]
    address = {m["id"]: m["address"] for m in admin.must("GET", "/cluster")["members"]}[away.id]
    away.stop()
    admin.must("DELETE", f"/cluster/members/{away.id}")
    new = admin.must("POST", "/cluster/rotate-key")["key"]
    admin.must("POST", "/cluster/members", {"id": away.id, "address": address})
    away.start()
    wait_until("the new key", lambda: keys(away)[0] == new)
    assert away.admin().must("GET", "/auth/me")["name"] == "admin"


def test_new_signing_key(cluster, tmp_path):
    """Old tokens stay valid, unless they are to end. Every node knows from the answer on."""
    old = cluster.node(1).admin()
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{cluster.node(2).api_port}")
    cli.login()
    cli("token", "rotate-key")
    new = cluster.node(3).admin()
    header = [client.authorization[7:].split(".")[0] for client in (old, new)]
    assert header[0] != header[1]
    for node in cluster.nodes:
        for client in (old, new):
            assert client.at(node).api("GET", "/auth/me").status == 200
    cli("token", "rotate-key", "--end-tokens")
    for node in cluster.nodes:
        for client in (old, new):
            assert client.at(node).api("GET", "/auth/me").status == 401
        node.admin().must("GET", "/auth/me")
        assert not [line for line in node.errors() if b"signing key" in line]
