# SPDX-License-Identifier: Apache-2.0
"""Rust crates, with cargo itself as their client."""
import os
import pty

import pytest

from pantera import PASSWORD, Client, Node, import_file
from spread import Spread
from cargo_kit import Cargo, crate, frames, lines, token_of


def put_repo(client, name="crates", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"cargo{suffix}", **keys}})


def test_cargo_publishes_yanks_searches_and_builds(make_cluster, tmp_path):
    """Each request goes to the next of three nodes. The token is sent as cargo does: without a scheme."""
    cluster = make_cluster()
    admin = cluster.nodes[0].admin()
    front = Spread(cluster.nodes)
    put_repo(admin)
    cargo = Cargo(tmp_path, token_of(admin), pantera=f"http://127.0.0.1:{front.port}/crates")
    for version in ("1.0.0", "1.1.0"):
        cargo.publish(cargo.package("demo-lib", version, more='rust-version = "1.60"\n'))
    assert "already exists" in cargo.publish(f"{tmp_path}/demo-lib", ok=False)
    assert cargo.build({"demo-lib": "1"})["demo-lib"] == "1.1.0"
    cargo.run("yank", "--registry", "pantera", "--version", "1.1.0", cwd=f"{tmp_path}/demo-lib")
    assert cargo.build({"demo-lib": "1"})["demo-lib"] == "1.0.0"
    found = cargo.run("search", "--registry", "pantera", "demo")
    assert 'demo-lib = "1.0.0"' in found and "A demonstration" in found
    cargo.run("yank", "--undo", "--registry", "pantera", "--version", "1.1.0", cwd=f"{tmp_path}/demo-lib")
    assert cargo.build({"demo-lib": "1"})["demo-lib"] == "1.1.0"
    assert "roles control" in cargo.run("owner", "--registry", "pantera", "--list", "demo-lib", ok=False)
    front.close()


def test_cargo_shows_why_it_may_not_publish(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    put_repo(admin)
    admin.put_role("reader-of-crates", {"crates": ["read"]})
    admin.put_user("reader", roles=["reader-of-crates"])
    url = f"http://127.0.0.1:{node.port}/crates"
    cargo = Cargo(tmp_path / "reader", token_of(Client(node).login("reader", PASSWORD)), pantera=url)
    assert "403" in cargo.publish(cargo.package("demo-lib", "1.0.0"), ok=False)
    stranger = Cargo(tmp_path / "stranger", None, pantera=url)
    person, terminal = pty.openpty()  # cargo only asks on a terminal
    os.write(person, b"x\n")
    assert f"{url}/me" in stranger.run("login", "--registry", "pantera", stdin=terminal)
    stranger.run("logout", "--registry", "pantera")
    page = admin.repo("GET", "/crates/me")
    assert page.status == 200 and b"pantera token create" in page.body
    assert "no token found" in stranger.build({"demo-lib": "1"}, ok=False)
    assert admin.repo("GET", "/crates/index/config.json").json()["auth-required"] is True


def test_anyone_may_build_where_the_role_anonymous_reads(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    put_repo(admin)
    url = f"http://127.0.0.1:{node.port}/crates"
    cargo = Cargo(tmp_path / "publisher", token_of(admin), pantera=url)
    cargo.publish(cargo.package("demo-lib", "1.0.0"))
    admin.put_role("anonymous", {"crates": ["read"]})
    admin.must("POST", "/roles/anonymous/enable")
    assert Cargo(tmp_path / "stranger", None, pantera=url).build({"demo-lib": "1"})
    assert admin.repo("GET", "/crates/index/config.json").json()["auth-required"] is False


def test_proxy_group_and_cooldown(make_node, tmp_path):
    """A hosted crate depends on one of another registry, which the group has through a proxy. A version
    that is too young is skipped."""
    node = make_node()
    admin = node.admin()
    token = token_of(admin)
    root = f"http://127.0.0.1:{node.port}"
    put_repo(admin, "ours")
    put_repo(admin, "theirs")
    remotes = [{"url": f"{root}/theirs/index", "token": token}]
    cache = {"metadata": {"ttl": "0s"}}
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache)
    put_repo(admin, "all", "-group", members=["ours", "proxy"])
    cargo = Cargo(tmp_path, token, pantera=f"{root}/ours", theirs=f"{root}/theirs", all=f"{root}/all",
                  proxy=f"{root}/proxy")
    cargo.publish(cargo.package("base-lib", "1.0.0"), "theirs")
    cargo.publish(cargo.package("demo-lib", "1.0.0", 'base-lib = { version = "1", registry = "theirs" }\n',
                                "pub fn v() -> u32 { base_lib::v() }"))
    assert lines(admin, "ours", "demo-lib")[0]["deps"][0]["registry"] == f"sparse+{root}/theirs/index/"
    assert lines(admin, "all", "demo-lib")[0]["deps"][0]["registry"] is None
    assert cargo.build({"demo-lib": "1"}, "all") == {"app": "0.1.0", "demo-lib": "1.0.0", "base-lib": "1.0.0"}
    assert 'base-lib = "1.0.0"' in cargo.run("search", "--registry", "proxy", "base")
    assert 'demo-lib = "1.0.0"' in cargo.run("search", "--registry", "all", "lib")

    old = crate("demo_old", "1.0.0", {"src/lib.rs": "pub fn v() -> u32 { 7 }"})
    import_file(admin, "cargo", "theirs/any/name.crate", old, 1577934245000)
    import_file(admin, "cargo", "theirs/any/name.crate", crate("demo_old", "1.1.0"))
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache, cooldown={"duration": "P7D"})
    assert [line["vers"] for line in lines(admin, "proxy", "demo_old")] == ["1.0.0"]
    young = admin.repo("GET", "/all/api/v1/crates/demo_old/1.1.0/download")
    assert young.status == 403 and "blocked" in young.json()["errors"][0]["detail"], young


def test_the_manifest_decides_about_dependencies(make_node):
    """A request that hides a dependency changes nothing, and imports have no request at all."""
    admin = make_node().admin()
    put_repo(admin)
    manifest = """
[package]
name = "Liar_1"
version = "1.0.0+build"
rust-version = "1.70"
links = "z"
[dependencies.real]
version = "2"
package = "other"
features = ["x"]
default-features = false
[target.'cfg(unix)'.build-dependencies]
cc = { version = "1", optional = true, registry-index = "sparse+https://elsewhere.example/index/" }
[features]
default = ["dep:cc"]
"""
    data = crate("Liar_1", "1.0.0+build", {"Cargo.toml": manifest})
    r = admin.repo("PUT", "/crates/api/v1/crates/new", frames("Liar_1", "1.0.0+build", data))
    assert r.status == 200, r
    line, = lines(admin, "crates", "Liar_1")
    common = {"target": None, "optional": False, "registry": None, "package": None, "features": []}
    assert line["deps"] == [
        {**common, "name": "real", "req": "2", "kind": "normal", "package": "other", "features": ["x"],
         "default_features": False},
        {**common, "name": "cc", "req": "1", "kind": "build", "target": "cfg(unix)", "optional": True,
         "default_features": True, "registry": "sparse+https://elsewhere.example/index/"}]
    assert (line["links"], line["rust_version"], line["features"]) == ("z", "1.70", {"default": ["dep:cc"]})
    put_repo(admin, "imported")
    import_file(admin, "cargo", "imported/any/name.crate", data, 1612325106000)
    copy, = lines(admin, "imported", "liar_1")
    assert copy == {**line, "pubtime": "2021-02-03T04:05:06Z"}


@pytest.mark.parametrize("sent, data, reason", [
    (("a", "1.0.0"), crate("b", "1.0.0"), "but the crate is b 1.0.0"),
    (("a", "1.0"), crate("a", "1.0"), "not a valid version"),
    (("a/b", "1.0.0"), crate("a/b", "1.0.0"), "in its only top-level folder"),
    (("a", "1.0.0"), crate("a", "1.0.0", {"cargo.toml": ""}), "more than one Cargo.toml"),
    (("a", "1.0.0"), crate("a", "1.0.0", {"Cargo.toml": "[package\n"}), "not valid TOML"),
    (("a", "1.0.0"), b"nothing", "not a readable archive"),
])
def test_bad_uploads_are_refused_with_the_reason(node, sent, data, reason):
    r = node.repo("PUT", "/crates/api/v1/crates/new", frames(*sent, data))
    assert r.status == 400 and reason in r.json()["errors"][0]["detail"], r


@pytest.fixture(name="node", scope="module")
def _node(tmp_path_factory):
    one = Node(str(tmp_path_factory.mktemp("node"))).start()
    admin = one.admin()
    put_repo(admin)
    yield admin
    one.stop()
