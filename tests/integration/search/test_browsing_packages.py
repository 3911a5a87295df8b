# SPDX-License-Identifier: Apache-2.0
"""Descriptions, keywords, sizes and orders in the lists of packages and in search."""
import json
import os
from urllib.parse import urlencode

import pytest

from cargo_kit import crate, frames
from command_line import Cli
from npm_kit import document, publish, put_group, put_npm, put_proxy, tgz
from pantera import Node, wait_until
from upgrades import TODAY, replace, run_release


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("lists")))
    try:
        yield node.start().admin()
    finally:
        node.stop()


def put(admin, repo, name, version="1.0.0", files=None, **manifest):
    r = publish(admin, name, version, repo, tgz(name, version, files, **manifest))
    assert r.status == 201, r


def listed(client, repo, **query):
    return client.must("GET", f"/repositories/{repo}/packages?{urlencode(query)}")


def descriptions(client, repo):
    return {item["name"]: item.get("description") for item in listed(client, repo)["items"]}


def found(client, q, **query):
    answer = client.must("GET", f"/search/packages?{urlencode({'q': q, **query})}")
    return [item["name"] for item in answer["items"]]


def test_words_of_descriptions_and_keywords(admin):
    put_npm(admin, "words")
    put(admin, "words", "hyphen", description="Breaks <b>Wörter</b> for a UI.", keywords=["typeset", "tex"])
    put(admin, "words", "typeset", description="Prints books", keywords="paper, hot metal")
    data = tgz("plain", "1.0.0")
    body = document("plain", "1.0.0", data)
    body["versions"]["1.0.0"].update(description="Only in the index", keywords=["ledger"])
    assert admin.repo("PUT", "/words/plain", json.dumps(body).encode(),
                      {"Content-Type": "application/json"}).status == 201
    wait_until("all are read", lambda: all(descriptions(admin, "words").values()))

    for query, names in {
        "typeset": ["typeset", "hyphen"], "WÖRTER": ["hyphen"], "ui breaks": ["hyphen"],
        "hyphen tex": ["hyphen"], '"hot metal"': ["typeset"], "ledger": ["plain"],
        "books OR ledger": ["plain", "typeset"],
        "name:books": [], "books tex": [], "books NOT paper": [], "books type:pypi": [], "bo": [],
    }.items():
        assert found(admin, query, repo="words") == names, query
    files = admin.must("GET", "/search?q=typeset&repo=words")
    assert files["total"] == 2 and [hit["description"] for hit in files["items"]] == [
        "Prints books", "Breaks <b>Wörter</b> for a UI."]
    version = admin.must("GET", "/repositories/words/packages/typeset?version=1.0.0")["versions"][0]
    assert version["keywords"] == ["paper", "hot metal"]

    admin.put_role("one", {"words/hyphen": ["read"]})
    admin.put_user("ann", roles=["one"])
    ann = admin.login("ann")
    assert found(ann, "books") == [] and found(ann, "breaks") == ["hyphen"]


def test_the_command_line_shows_descriptions(admin, tmp_path):
    put_npm(admin, "shell")
    put(admin, "shell", "red", description="Paints \x1b[31m terminals")
    wait_until("it is read", lambda: found(admin, "paints"))
    cli = Cli(tmp_path, f"http://127.0.0.1:{admin.node.api_port}")
    cli.login()
    for output in cli("search", "paints"), cli("package", "list", "shell"):
        assert "Paints" in output and "\x1b" not in output


def test_the_description_is_that_of_the_latest_version(admin):
    put_npm(admin, "moves")
    put(admin, "moves", "lib", "2.0.0", description="Second edition")
    put(admin, "moves", "lib", "1.0.1", description="First edition")
    wait_until("it is read", lambda: descriptions(admin, "moves") == {"lib": "Second edition"})
    admin.must("DELETE", "/repositories/moves/packages/lib?version=2.0.0")
    wait_until("it is read again", lambda: descriptions(admin, "moves") == {"lib": "First edition"})
    assert (found(admin, "first edition"), found(admin, "second edition")) == (["lib"], [])
    admin.must("DELETE", "/repositories/moves/packages/lib?version=1.0.1")
    assert found(admin, "edition") == []


def test_cached_packages_have_descriptions(admin):
    put_npm(admin, "origin")
    put(admin, "origin", "far", description="Comes from upstream")
    put_proxy(admin, "cache", f"http://127.0.0.1:{admin.node.port}/origin")
    admin.put_role("anonymous", {"origin": ["read"]})
    admin.must("POST", "/roles/anonymous/enable")
    assert admin.repo("GET", "/cache/far/-/far-1.0.0.tgz").status == 200
    wait_until("it is read", lambda: found(admin, "upstream", repo="cache") == ["far"])


def test_orders_span_all_pages_and_members(admin):
    for repo in "left", "right":
        put_npm(admin, repo)
    put_group(admin, "both", "left", "right")
    for repo, name, version, size in (("left", "sort-c", "1.0.0", 3), ("left", "sort-a", "1.0.0", 4),
                                      ("right", "sort-d", "1.0.0", 1), ("left", "sort-b", "1.0.0", 5),
                                      ("right", "sort-c", "2.0.0", 3)):
        put(admin, repo, name, version, {"data": os.urandom(size * 1000).hex()})
    for order, letters in (({"sort": "size"}, "cbad"), ({"sort": "size", "sort_dir": "asc"}, "dabc"),
                           ({"sort": "updated"}, "cbda"), ({"sort": "name", "sort_dir": "desc"}, "dcba"),
                           ({"sort": "name"}, "abcd")):
        names = [f"sort-{letter}" for letter in letters]
        pages = [listed(admin, "both", limit=2, offset=offset, **order) for offset in (0, 2)]
        assert [item["name"] for page in pages for item in page["items"]] == names, order
        assert [page["hasMore"] for page in pages] == [True, False]
        assert found(admin, "sort-", size=2, page=1, **order) == names[2:], order
    [whole] = listed(admin, "both", prefix="sort-c", sort="size")["items"]
    parts = [listed(admin, repo, prefix="sort-c")["items"][0]["size"] for repo in ("left", "right")]
    assert (whole["latest"], whole["size"]) == ("2.0.0", sum(parts))


def test_a_folder_tells_how_many_files_it_has(admin):
    admin.put_repo("files")
    for path in "a/1", "a/b/2", "a/b/3", "ab/4":
        admin.put(f"/files/{path}", b"x")
    answer = admin.must("GET", "/repositories/files/tree?path=a&limit=1&count=true")
    assert (answer["file_count"], answer["file_count_exact"]) == (3, True)


@pytest.mark.long
def test_packages_of_0_5_0_get_descriptions_and_yanks(tmp_path):
    node = Node(str(tmp_path))
    run_release(node, "0.5.0")
    try:
        admin = node.start().admin()
        admin.must("PUT", "/repositories/crates", {"repo": {"type": "cargo", "storage": "default"}})
        for version in "1.0.0", "2.0.0":
            manifest = f'[package]\nname = "pad"\nversion = "{version}"\nkeywords = ["margin"]\n'
            manifest += f'description = "Release {version}"\n'
            body = frames("pad", version, crate("pad", version, {"Cargo.toml": manifest}))
            assert admin.repo("PUT", "/crates/api/v1/crates/new", body).status == 200
        admin.must("POST", "/cargo/crates/pad/2.0.0/yank", {})
        replace(node, TODAY)
        admin = node.admin()
        wait_until("it is read", lambda: found(admin, "margin") == ["pad"])
        assert listed(admin, "crates")["items"][0]["latest"] == "1.0.0"
        wait_until("its description", lambda: "Release 1.0.0" in str(listed(admin, "crates")))
    finally:
        node.stop()


@pytest.mark.long
def test_every_node_finds_descriptions(cluster):
    admin = cluster.nodes[0].admin()
    put_npm(admin)
    for version, word in ("1.0.0", "early"), ("2.0.0", "later"):
        put(admin, "npm", "lib", version, description=word)
        wait_until("it is read", lambda word=word: found(admin, word))
    for client in map(admin.at, cluster.nodes):
        wait_until("the node has it", lambda client=client: found(client, "later") == ["lib"])
        assert found(client, "early") == []
