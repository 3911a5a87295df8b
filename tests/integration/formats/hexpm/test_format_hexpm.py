# SPDX-License-Identifier: Apache-2.0
"""Packages of Hex. rebar3 installs them, and the Hex client inside of it publishes them."""
import struct

import pytest

from pantera import PASSWORD, Client, Node, import_file
from hexpm_kit import Hex, fields, get, package, push, registry, releases, token_of

TERMS = {"Accept": "application/vnd.hex+erlang"}


def put_repo(client, name="erl", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"hexpm{suffix}", **keys}})


def listed(client, repo, name):
    return releases(get(client, f"/{repo}/packages/{name}"))


def test_rebar3_publishes_and_installs(make_site, tmp_path):
    """rebar3 verifies the signatures and the digests."""
    site = make_site()
    admin = site.admin()
    put_repo(admin)
    host = f"http://127.0.0.1:{site.port}"
    hex_client = Hex(tmp_path / "hex", admin, host)
    for version in ("1.0.0", "1.1.0"):
        assert hex_client.publish("erl", "base", version).startswith("201")
    hex_client.publish("erl", "demo", "0.1.0", "base")
    assert hex_client.compile("erl", "demo") == {"demo": "0.1.0", "base": "1.1.0"}
    assert admin.repo("DELETE", "/erl/api/packages/base/releases/1.1.0").status == 204
    newcomer = Hex(tmp_path / "newcomer", admin, host)  # rebar3 remembers releases
    assert newcomer.compile("erl", "demo") == {"demo": "0.1.0", "base": "1.0.0"}
    admin.put_role("reader-of-erl", {"erl": ["read"]})
    admin.put_user("reader", roles=["reader-of-erl"])
    reader = token_of(Client(site).login("reader", PASSWORD))
    assert "no permission to write" in hex_client.publish("erl", "base", "2.0.0", key=reader)
    assert "already" in hex_client.publish("erl", "demo", "0.1.0")


@pytest.mark.long
def test_proxy_group_and_cooldown(make_site, tmp_path):
    site = make_site()
    admin = site.admin()
    host = f"http://127.0.0.1:{site.port}"
    hex_client = Hex(tmp_path / "hex", admin, host)
    put_repo(admin, "ours")
    put_repo(admin, "theirs")
    remotes, cache = [{"url": f"{host}/theirs", "token": hex_client.key}], {"metadata": {"ttl": "0s"}}
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache)
    put_repo(admin, "all", "-group", members=["ours", "proxy"])
    hex_client.publish("theirs", "base", "1.0.0")
    hex_client.publish("ours", "demo", "1.0.0", "base")
    assert hex_client.compile("all", "demo") == {"demo": "1.0.0", "base": "1.0.0"}

    import_file(admin, "hexpm", "theirs/any/name.tar", package("old", "1.0.0"), 1577934245000)
    import_file(admin, "hexpm", "theirs/any/name.tar", package("old", "1.1.0"))
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache, cooldown={"duration": "P7D"})
    assert fields(listed(admin, "all", "old")["1.0.0"][7][0])[1] == [1577934245]
    assert hex_client.compile("all", "old") == {"old": "1.0.0"}
    young = admin.repo("GET", "/all/tarballs/old-1.1.0.tar")
    assert young.status == 403 and b"blocked" in young.body, young
    assert hex_client.compile("proxy", "old") == {"old": "1.0.0"}


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node.admin()
    node.stop()


def term(*pairs):
    """A map of Erlang's External Term Format."""
    texts = b"".join(struct.pack(">BI", 109, len(t)) + t.encode() for pair in pairs for t in pair)
    return struct.pack(">BBI", 131, 116, len(pairs)) + texts


def test_retired_releases_stay_installable(admin):
    put_repo(admin, "retired")
    push(admin, "retired", "demo", "1.0.0")
    retire = "/retired/api/packages/demo/releases/1.0.0/retire"
    body = term(("reason", "security"), ("message", "use 2.0"))
    assert admin.repo("POST", retire, body, TERMS).status == 204
    retired = fields(listed(admin, "retired", "demo")["1.0.0"][4][0])
    assert retired == {1: [2], 2: [b"use 2.0"]}
    assert admin.repo("GET", "/retired/tarballs/demo-1.0.0.tar").status == 200
    assert admin.repo("DELETE", retire).status == 204
    assert 4 not in listed(admin, "retired", "demo")["1.0.0"]
    assert admin.repo("POST", retire, b"?", TERMS).status == 400


def test_clients_know_a_group_by_another_name(admin):
    """So that a group can stand for the public repository; a proxy can also pass on what upstream signed."""
    put_repo(admin, "signed")
    push(admin, "signed", "demo", "1.0.0")
    put_repo(admin, "company", "-group", members=["signed"], repository="hexpm")
    assert registry(get(admin, "/company/packages/demo"))[3] == [b"hexpm"]
    remotes = [{"url": f"http://127.0.0.1:{admin.node.port}/signed", "token": token_of(admin)}]
    put_repo(admin, "again", "-proxy", remotes=remotes)
    put_repo(admin, "passed", "-proxy", remotes=remotes, upstream_signature=True)
    for path in ("packages/demo", "public_key"):
        theirs = get(admin, f"/signed/{path}")
        assert get(admin, f"/passed/{path}") == theirs != get(admin, f"/again/{path}")


def test_a_new_key_signs_the_next_answer(admin):
    put_repo(admin, "keys")
    push(admin, "keys", "demo", "1.0.0")
    before = get(admin, "/keys/packages/demo"), get(admin, "/keys/public_key")
    admin.must("POST", "/repositories/keys/signing-keys", {})
    after = get(admin, "/keys/packages/demo"), get(admin, "/keys/public_key")
    assert before[0] != after[0] and before[1] != after[1]
    assert registry(before[0]) == registry(after[0])


def test_documentation_and_information(admin):
    put_repo(admin, "docs")
    docs = "/docs/api/packages/demo/releases/1.0.0/docs"
    assert admin.repo("POST", docs, b"docs").status == 404  # the client: "not being published yet"
    push(admin, "docs", "demo", "1.0.0")
    for text in (b"docs", b"better docs"):
        r = admin.repo("POST", docs, text)
        assert r.status == 201 and r.headers["Location"].endswith("/docs/docs/demo-1.0.0.tar.gz"), r
        assert get(admin, "/docs/docs/demo-1.0.0.tar.gz") == text
    push(admin, "docs", "demo", "1.10.0-rc.1")
    info = admin.repo("GET", "/docs/api/packages/demo").json()
    assert [r["version"] for r in info["releases"]] == ["1.10.0-rc.1", "1.0.0"]
    assert info["meta"]["description"] == "A demonstration"
    found = admin.repo("GET", "/docs/api/packages?search=dem")
    assert [p["name"] for p in found.json()] == ["demo"]
    assert admin.repo("GET", "/docs/api/packages/demo", headers=TERMS).body.startswith(b"\x83t")
    assert admin.repo("DELETE", "/docs/api/packages/demo/releases/1.0.0").status == 204
    assert admin.repo("GET", "/docs/docs/demo-1.0.0.tar.gz").status == 404


@pytest.mark.parametrize("data, reason", [
    (package("Demo", "1.0.0"), "not a valid package name"),
    (package("demo", "1.0"), "not a valid version"),
    (package("demo", "1.0.0", checksum="0" * 64), "damaged"),
    (package("demo", "1.0.0", requirements='[{<<"a/b">>,[]}]'), "an invalid dependency"),
    (package("demo", "1.0.0", requirements="[{"), "not a list of Erlang terms"),
    (b"nothing", "not a readable archive"),
])
def test_bad_packages_are_refused_with_the_reason(admin, data, reason):
    put_repo(admin, "bad")
    r = admin.repo("POST", "/bad/api/publish", data, TERMS)
    assert r.status == 400 and reason in r.body.decode(errors="replace"), r
