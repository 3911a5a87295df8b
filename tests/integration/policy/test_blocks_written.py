# SPDX-License-Identifier: Apache-2.0
"""What people type and what they are told: the forms of a block in the command and the API, feeds, search and
the dates of a package page. tests/conformance/test_spelling.py has the spellings of every format."""

import json
import re
from pathlib import Path
from urllib.parse import quote

import pytest

from command_line import Cli
from drivers import FORMATS
from npm_kit import document, tgz
from pantera import ROOT, Node, wait_until
from upstream import Upstream

VERSIONS = ("1.2.0", "1.3.0", "2.0.0", "3.0.0-rc.1", "1.2.1")


@pytest.fixture(scope="module", name="server")
def _server(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("written") / "node"))
    node.start()
    admin = node.admin()
    for name, kind in (("libs", "npm"), ("jars", "maven")):
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default"}})
    for version in VERSIONS:
        body = json.dumps(document("pad", version, tgz("pad", version))).encode()
        assert admin.repo("PUT", "/libs/pad", body, {"Content-Type": "application/json"}).status < 300
    admin.put("/jars/com/acme/lib/1.0/lib-1.0.jar", b"jar")
    yield node
    node.stop()


@pytest.fixture(name="client")
def _client(server):
    admin = server.admin()
    yield admin
    for block in admin.must("GET", "/blocks?size=100")["items"]:
        admin.must("DELETE", f"/blocks/{block['id']}")


@pytest.mark.parametrize(
    ("body", "understood"),
    [
        ({"package": "npm:pad@^1.2.0"}, ("npm", "pad", ">=1.2.0 <2.0.0-0", 3)),
        ({"package": " pkg:npm/pad@1.3.0?x=y "}, ("npm", "pad", "1.3.0", 1)),
        ({"package": "pkg:npm/pad", "versions": "2.x"}, ("npm", "pad", ">=2.0.0-0 <3.0.0-0", 1)),
        ({"format": "NPM", "package": "pda"}, ("npm", "pda", "*", 0)),
        ({"format": "gradle", "package": "pkg:maven/com.acme/lib@1"}, ("maven", "com.acme:lib", "1", 1)),
        ({"format": "composer", "package": "pkg:composer/acme/pad@v1.0"}, ("php", "acme/pad", "1.0", 0)),
    ],
)
def test_the_answer_says_how_a_block_was_understood(client, body, understood):
    block = client.must("POST", "/blocks", {"reason": "bad", **body})
    assert (block["format"], block["package"], block["versions"], block["matches"]) == understood
    assert client.must("GET", "/blocks")["items"] == [block]


@pytest.mark.parametrize(
    ("path", "body", "advice"),
    [
        ("/blocks", {"package": "pad"}, "npm:left-pad"),
        ("/blocks", {"package": "yarn:pad"}, "npm, nuget"),
        ("/blocks", {"package": "npm:pad@latest"}, "^1.2.0"),
        ("/blocks", {"package": "npm:pad@1.3.0", "versions": "1.2.0"}, "already includes"),
        ("/blocks", {"package": "pkg:npm/pad@1.3.0", "versions": "1.2.0"}, "already includes"),
        ("/blocks", {"format": "pypi", "package": "pkg:npm/pad"}, "not pypi"),
        ("/exceptions", {"kind": "package", "repo": "libs", "subject": "pad", "version": "[1.0,2.0)"},
         "^1.2.0"),
        ("/exceptions", {"kind": "package", "subject": "pad", "version": "=> 1"}, "1.2.3"),
        ("/repositories/libs/cooldown/unblock", {"artifact": "pad", "version": "^1.2.0"}, "pantera allow"),
    ],
)
def test_other_text_is_refused_with_advice(client, path, body, advice):
    refused = client.api("POST", path, {"reason": "bad", **body})
    assert refused.status == 400 and advice in refused.json()["message"], refused


FOREIGN_NAMES = {kind.name: kind.examples.foreign_names for kind in FORMATS if kind.examples.foreign_names}


@pytest.mark.parametrize("name", FOREIGN_NAMES)
def test_file_names_and_foreign_notations_are_refused_with_an_example(client, name):
    for text in FOREIGN_NAMES[name].split():
        refused = client.api("POST", "/blocks", {"reason": "bad", "package": f"{name}:{text}"})
        assert refused.status == 400 and "use a name like" in refused.json()["message"], (text, refused)


def test_every_format_with_a_notation_has_foreign_names():
    listed = Path(ROOT, "src/formats/formats.def").read_text(encoding="utf-8")
    assert set(re.findall(r"^FORMAT\((\w+)\)", listed, re.M)) - set(FOREIGN_NAMES) == {"file"}


def test_odd_names_can_be_blocked(client):
    body = json.dumps(document("odd-1.2.3", "1.0.0", tgz("odd-1.2.3", "1.0.0"))).encode()
    client.must("PUT", "/repositories/odd", {"repo": {"type": "npm", "storage": "default"}})
    assert client.repo("PUT", "/odd/odd-1.2.3", body, {"Content-Type": "application/json"}).status < 300
    names = "npm:odd-1.2.3 pkg:npm/unknown-1.2.3 npm:tar.gz deb:linux-image-6.1.0-13 file:a-1.0.zip"
    for text in names.split() + ["rpm:java-1.8.0-openjdk", "maven:org.example:lib_2.13", "go:x.example/y.v3"]:
        assert "problem" not in client.must("POST", "/blocks", {"reason": "bad", "package": text})


def signed_in(server, home):
    cli = Cli(home, f"http://127.0.0.1:{server.api_port}")
    cli.login()
    return cli


def test_the_command_says_how_a_block_was_understood(server, client, tmp_path):
    cli = signed_in(server, tmp_path)
    said = cli("block", "add", "npm:pad@~1.2 ", "--reason", "bad")
    assert "npm package pad, versions >=1.2.0 <1.3.0-0. It matches 2 stored versions." in said
    assert "1 stored version." in cli("block", "add", "pkg:maven/com.acme/lib@1.0", "--reason", "bad")
    assert "applies to versions >=1.2.0 <1.3.0-0" in cli("explain", "libs", "pad")


def record(ecosystem, name, **affected):
    return {
        "id": f"MAL-{name}",
        "affected": [{"package": {"ecosystem": ecosystem, "name": name}, **affected}],
    }


def test_a_feed_keeps_its_own_meaning_and_counts_what_it_drops(server, client, tmp_path):
    def ranges(*events):
        return [{"type": "ECOSYSTEM", "events": list(events)}]

    records = [
        record(
            "npm", "limited", ranges=ranges({"introduced": "1.0.1"}, {"limit": "1.5.0"}, {"limit": "1.0.2"})
        ),
        record("npm", "unlimited", ranges=ranges({"introduced": "1.0.1"}, {"limit": "*"})),
        record("PyPI", "fixed", ranges=ranges({"introduced": "0"}, {"fixed": "2.0"})),
        record(
            "ConanCenter", "zlib", ranges=ranges({"introduced": "1.2"}, {"fixed": "1.10"}, {"fixed": "1.9"})
        ),
        record("Hackage", "unknown", versions=["1.0"]),
        record("npm", "empty"),
    ]
    assert client.must("POST", "/block-imports", {"records": records}) == {
        "added": 4,
        "removed": 0,
        "invalid": 2,
    }
    assert {b["package"]: b["versions"] for b in client.must("GET", "/blocks")["items"]} == {
        "limited": ">=1.0.1 <1.5.0",
        "unlimited": ">=1.0.1",
        "fixed": "<2.0",
        "zlib": ">=1.2 <1.9",
    }

    # A feed is stored without translation, as every block was up to 0.2.0.
    file = tmp_path / "record.JSON"
    file.write_text(json.dumps(record("npm", "garbled", versions=["^1.2.0"])), encoding="utf-8-sig")
    cli = signed_in(server, tmp_path)
    cli("block", "import", str(file))
    problems = {b["package"]: b["problem"] for b in client.must("GET", "/blocks")["items"] if "problem" in b}
    assert problems == {"garbled": "'^1.2.0' is not a valid version"}
    cli("block", "list")
    assert "does not work as written" in cli.err


def test_a_stored_block_with_a_foreign_name_is_marked(client):
    records = [record("npm", "pad-1.3.0.tgz", versions=["1.3.0"])]
    assert client.must("POST", "/block-imports", {"records": records})["added"] == 1
    (block,) = client.must("GET", "/blocks")["items"]
    assert "left-pad@1.3.0" in block.get("problem", "")


@pytest.mark.parametrize(
    ("text", "found"),
    [
        ("pad@1.3.0", ["pad-1.3.0.tgz"]),
        ("pad@v2.0.0", ["pad-2.0.0.tgz"]),
        ("pad@9.9.9", []),
        ("com.acme:lib", ["lib-1.0.jar"]),
        ("com.acme:lib:1.0", ["lib-1.0.jar"]),
    ],
)
def test_search_finds_a_package_as_its_client_writes_it(client, text, found):
    items = client.must("GET", f"/search?q={quote(text)}")["items"]
    assert [item["artifact_path"].split("/")[-1] for item in items] == found


def test_the_latest_version_is_the_highest_release(client):
    assert client.must("GET", "/repositories/libs/packages")["items"][0]["latest"] == "2.0.0"


def test_a_page_judges_the_age_by_the_date_of_upstream(client):
    up, path = Upstream(), "org/old/lib/1.0/lib-1.0.jar"
    try:
        up.files[path] = b"jar"
        up.headers[path] = {"Last-Modified": "Thu, 02 Jan 2020 03:04:05 GMT"}
        client.must("PUT", "/cooldown/config", {"enabled": True, "minimum_allowed_age": "7d"})
        client.must(
            "PUT",
            "/repositories/central",
            {"repo": {"type": "maven-proxy", "storage": "default", "remotes": [{"url": up.url}]}},
        )
        assert client.repo("GET", f"/central/{path}").status == 200
    finally:
        up.close()
    page = "/repositories/central/packages/org.old:lib"
    wait_until("the copy", lambda: client.api("GET", page).status == 200)
    (version,) = client.must("GET", page)["versions"]
    assert "blocked" not in version and version["published"].startswith("2020-01-02"), version
