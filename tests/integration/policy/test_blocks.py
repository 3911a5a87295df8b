# SPDX-License-Identifier: Apache-2.0
"""Blocks by digest and upstream, their exceptions and their end, on three nodes: each change is made on one,
and the next request to another shows it. Blocks of packages in every format: tests/conformance."""
import contextlib
import hashlib

import pytest

from pantera import wait_until
from command_line import Cli
from upstream import Upstream


@pytest.fixture(name="up")
def _up():
    upstream = Upstream()
    yield upstream
    upstream.close()


@pytest.fixture(name="nodes")
def _nodes(cluster):
    return [node.admin() for node in cluster.nodes]


def block(client, **body):
    return client.must("POST", "/blocks", {"reason": "steals tokens", **body})["id"]


def refused(client, path):
    response = client.repo("GET", path)
    assert response.status == 403 and b"steals tokens" in response.body, response


def proxy(client, name, up):
    client.must("PUT", f"/repositories/{name}", {"repo": {
        "type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}})


def test_a_digest_is_blocked_under_every_name(nodes, up):
    """Also as a copy of a proxy, and before the first copy is made."""
    a, b, c = nodes
    data = b"malware" * 1000
    digest = hashlib.sha256(data).hexdigest()
    up.files = {"one.bin": data, "two.bin": data, "other.bin": b"fine"}
    up.headers["two.bin"] = {"X-Checksum-Sha256": digest}  # else a slow download would break off at its end
    proxy(a, "mirror", up)
    b.put("/files/innocent", data)
    assert c.repo("GET", "/mirror/one.bin").status == 200
    made = block(a, digest="sha256:" + digest)
    for client in nodes:
        for path in ("/files/innocent", "/mirror/one.bin", "/mirror/two.bin"):
            refused(client, path)
        assert client.repo("GET", "/mirror/other.bin").status == 200
    assert c.api("GET", "/repositories/files/artifact/download?path=innocent").status == 403
    b.must("DELETE", f"/blocks/{made}")
    for client in nodes:
        for path in ("/files/innocent", "/mirror/one.bin", "/mirror/two.bin"):
            assert client.repo("GET", path).body == data


def test_an_upstream_is_blocked_with_its_copies(nodes, up):
    a, b, c = nodes
    up.files = {"old.bin": b"old", "new.bin": b"new"}
    for name in ("mirror", "research"):
        proxy(a, name, up)
    assert b.repo("GET", "/mirror/old.bin").status == 200
    asked = up.count()
    made = block(c, upstream=up.url + "/", exempt=["research"])
    for client in nodes:
        refused(client, "/mirror/old.bin")
        refused(client, "/mirror/new.bin")
    assert up.count() == asked
    assert a.repo("GET", "/research/new.bin").body == b"new"
    b.must("DELETE", f"/blocks/{made}")
    assert c.repo("GET", "/mirror/old.bin").body == b"old"
    assert a.repo("GET", "/mirror/new.bin").body == b"new"


def test_a_blocked_upstream_is_not_contacted(make_node, up):
    """Neither behind a redirect, nor below a blocked folder, nor for a request that a proxy passes on."""
    admin = make_node().admin()
    with contextlib.closing(Upstream()) as evil:
        evil.files["x"] = up.files["bad/x"] = b"malware"
        up.faults["x"] = up.faults["-/v1/search?text=a"] = Upstream.redirect(evil.url + "/x")
        proxy(admin, "mirror", up)
        for name, remote in (("npm", up), ("evil-npm", evil)):
            admin.must("PUT", f"/repositories/{name}", {"repo": {
                "type": "npm-proxy", "storage": "default", "remotes": [{"url": remote.url}]}})
        block(admin, upstream=evil.url + "/")
        block(admin, upstream=up.url + "/bad/")
        for path in ("/mirror/x", "/mirror/bad/x", "/npm/-/v1/search?text=a", "/evil-npm/-/v1/search?text=a"):
            refused(admin, path)
        assert (evil.count(), up.count("bad/x")) == (0, 0)


def test_unblocking_overrules_older_blocks_only(nodes):
    a, b, c = nodes
    a.must("PUT", "/repositories/ours", {"repo": {"type": "maven", "storage": "default"}})
    path = "/ours/org/example/lib/1.0/lib-1.0.jar"
    a.put(path, b"x")
    bad = {"format": "gradle", "package": "org.example:lib", "versions": "<2"}
    block(a, **bad)
    refused(b, path)
    unblock = {"artifact": "org.example.lib", "version": "1.0"}
    assert a.api("POST", "/repositories/ours/cooldown/unblock", unblock).status == 204
    assert c.repo("GET", path).status == 200
    block(b, **bad)
    refused(c, path)


def test_a_block_ends_by_itself(nodes):
    a, b, c = nodes
    a.put("/files/tool", b"x")
    block(a, format="file", package="tool", expires="3s")
    refused(b, "/files/tool")
    wait_until("the end of the block", lambda: c.repo("GET", "/files/tool").status == 200)
    (row,) = b.must("GET", "/blocks")["items"]
    assert not row["active"]
    assert not b.must("GET", "/cooldown/blocked")["items"]


def test_the_command_line_and_the_audit_log(cluster, tmp_path):
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{cluster.node(1).api_port}")
    cli.login()
    cli("block", "add", "npm:left-pad", "--versions", "<1.3", "--reason", "steals tokens",
        "--exempt", "files")
    cli("block", "add", "https://bad.example/", "--reason", "taken over")
    cli("block", "add", "sha256:" + "0" * 64, "--reason", "malware", "--expires", "1d")
    assert "left-pad" in cli("block", "list")
    rows = cli.json("block", "list")
    assert {row["reason"] for row in rows} == {"steals tokens", "taken over", "malware"}
    (mine,) = (row["id"] for row in rows if row["package"] == "left-pad")
    cli("block", "remove", str(mine))
    assert "left-pad" not in cli("block", "list")
    audit = cluster.node(2).admin().must("GET", "/audit?resource=left-pad")["items"]
    assert [row["action"] for row in audit] == ["block.remove", "block.add"]
