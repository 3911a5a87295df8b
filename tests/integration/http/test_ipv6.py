# SPDX-License-Identifier: Apache-2.0
"""A network that has only IPv6: nodes, clients, the object store and upstreams have no other address."""
import pytest

from pantera import Client, wait_until
from s3 import S3
from command_line import Cli
from upstream import Upstream


@pytest.fixture
def store(tmp_path, monkeypatch):
    monkeypatch.setenv("S3_HOST", "[::1]")
    server = S3(tmp_path / "s3")
    yield server.storage()
    server.stop()


@pytest.fixture
def up():
    upstream = Upstream("::1")
    yield upstream
    upstream.close()


def only_ipv6(node):
    node.config["host"] = "::1"
    cluster = node.config["cluster"]
    cluster["listen"] = f"[::1]:{node.peer_port}"
    cluster["peers"][node.id - 1]["address"] = cluster["listen"]  # all nodes share the list


def test_everything_on_ipv6(make_cluster, store, up, tmp_path):
    """Three nodes, a bucket, an upstream, and the command line, which replaces a node."""
    cluster = make_cluster(storage=store, prepare=only_ipv6)
    one, two, three = cluster.nodes
    admin = one.admin()
    admin.put("/files/kept", b"kept")
    assert admin.at(two).get("/files/kept").body == b"kept"

    up.files["far"] = b"from upstream"
    admin.must("PUT", "/repositories/mirror", {
        "repo": {"type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}})
    assert admin.at(three).get("/mirror/far").body == b"from upstream"

    challenges = Client(two).repo("GET", "/v2/").headers.get_all("WWW-Authenticate")
    assert f'realm="http://[::1]:{two.port}/v2/token"' in " ".join(challenges)

    asked, replaced = cluster.others(cluster.leader())
    cli = Cli(tmp_path / "home", f"http://[::1]:{asked.api_port}")
    cli.login()
    cli("cluster", "remove", str(replaced.id))
    replaced.stop()
    cli("cluster", "add", str(replaced.id), f"[::1]:{replaced.peer_port}")
    replaced.start()
    wait_until("three members", lambda: all(
        m["reachable"] and m["role"] == "voter" for m in cli.json("cluster", "status")["members"]))
