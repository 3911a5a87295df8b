# SPDX-License-Identifier: Apache-2.0
"""The record of downloads, and the question who is affected."""

import contextlib
import os
import sqlite3
import time
from datetime import datetime

import pytest

from command_line import Cli
from download_record import SEES_DOWNLOADS, affected, downloads, fill_record
from drivers import FORMATS
from npm_kit import old_and_new, publish, put_npm, put_proxy
from pantera import Client, Node, figure_of, wait_until
from stand_ins import BOTH
from upstream import Upstream

KINDS = {kind.name: kind for kind in FORMATS}
BAD, BAD_FILE = "npm:debug@4.4.2", "debug/-/debug-4.4.2.tgz"
ADVISORY = {
    "id": "GHSA-aaaa-bbbb-cccc",
    "aliases": ["CVE-2025-1"],
    "modified": "2025-09-08T00:00:00Z",
    "affected": [{"package": {"ecosystem": "npm", "name": "debug"}, "versions": ["4.4.2"]}],
}


@pytest.fixture(scope="module")
def upstream():
    up = Upstream()
    old_and_new(up, "debug", dict.fromkeys(("4.4.1", "4.4.2"), "2020-01-01T00:00:00Z"))
    yield up
    up.close()


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("affected")), config=BOTH).start()
    yield node.admin()
    node.stop()


def person(admin, name, permissions):
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return Client(admin.node).login(name)


def fetch_new_file(admin, path, client=None):
    admin.put_repo("files")
    admin.put(f"/files/{path}", b"x")
    (client or admin).get(f"/files/{path}")
    return f"file:{path}"


def period(client):
    return affected(client, BAD)["downloads"]["complete"]


def seconds(text):
    return datetime.fromisoformat(text).timestamp()


def stored_number(node, query):
    with contextlib.closing(sqlite3.connect(os.path.join(node.data, "replica.db"))) as db:
        return db.execute(query).fetchone()[0]


def test_questions(admin, upstream, tmp_path):
    put_proxy(admin, "mirror", upstream.url)
    put_npm(admin, "own")
    publish(admin, "debug", "4.4.2", "own")
    for path in (f"/mirror/{BAD_FILE}", f"/own/{BAD_FILE}", "/mirror/debug/-/debug-4.4.1.tgz"):
        admin.get(path)
    assert figure_of(admin, 'pantera_proxy_cache_total{repo="mirror",result="hit"}') == 0
    everything = downloads(admin, "npm:debug", 3)
    admin.must("POST", "/advisory-imports", {"records": [ADVISORY, ADVISORY | {"id": "OTHER-1"}]})
    for question, repos in (
        (BAD, ["mirror", "own"]),
        ("pkg:npm/debug@4.4.2", ["mirror", "own"]),
        ("npm:debug@<4.4.2", ["mirror"]),
        ("CVE-2025-1", ["mirror"]),
        ("npm:debug@5", []),
    ):
        for part in ("stored", "downloads"):
            assert sorted(item["repository"] for item in affected(admin, question)[part]["items"]) == repos
    assert [downloads(admin, "npm:debug", page=n, size=1)[0] for n in range(3)] == everything
    for query, status in (
        ("", 400),
        ("q=debug", 404),
        ("q=nmp:debug", 400),
        ("q=npm:debug&size=0", 400),
        ("q=maven:log4j-core-2.14.1.jar", 400),
        ("q=CVE-2025-1&versions=1", 400),
    ):
        assert admin.api("GET", f"/affected?{query}").status == status, query
    wait_until(
        "the count of the cold download",
        lambda: all(
            v["downloads"] == 1 for v in admin.must("GET", "/repositories/mirror/packages/debug")["versions"]
        ),
        pause=0.2,
    )

    admin.must("DELETE", "/repositories/own")
    cli = Cli(tmp_path, f"http://127.0.0.1:{admin.node.api_port}").login()
    text = cli("affected", "npm:debug", "--versions", "4.4.2")
    assert all(part in text for part in ("Stored: 1", "Downloaded: 2", "(deleted)", "is complete from")), text
    assert len(downloads(person(admin, "mia", {"mirror": ["read"], **SEES_DOWNLOADS}), BAD)) == 1


def test_every_way_to_a_file_counts(admin):
    question = fetch_new_file(admin, "ways")
    assert admin.repo("HEAD", "/files/ways").status == 200
    admin.must("GET", "/explain?url=/files/ways")
    admin.get("/repository/files/ways")
    admin.get("/artifactory/files/ways")
    base = "/repositories/files/artifact/download"
    assert admin.api("GET", f"{base}?path=ways").status == 200
    token = admin.must("POST", f"{base}-token?path=ways")["token"]
    assert Client(admin.node).api("GET", f"{base}-direct?token={token}").status == 200
    wait_until("all counts", lambda: downloads(admin, question, 1)[0]["count"] >= 5, pause=0.2)
    rows = downloads(admin, question)
    assert [(row["user"], row["address"], row["count"]) for row in rows] == [("admin", "127.0.0.1", 5)]


@pytest.mark.parametrize(
    ("kind", "name", "pattern"),
    [("npm", "@{}/lib", "@team/*"), ("maven", "com.{}:lib", "com/team/**"), ("docker", "{}/app", "team/*")],
)
def test_a_reader_of_a_part_learns_nothing_about_the_rest(admin, kind, name, pattern):
    repo = f"shared-{kind}"
    admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": kind, "storage": "default"}})
    for package in map(name.format, ("team", "other")):
        assert KINDS[kind].publish(admin, repo, package, "1.0.0").status < 300
        assert KINDS[kind].download(admin, repo, package, "1.0.0").status == 200
    reader = person(admin, repo, {f"{repo}/{pattern}": ["read"], **SEES_DOWNLOADS})
    for owner, count in (("other", 0), ("team", 1)):
        question = f"{kind}:{name.format(owner)}"
        downloads(admin, question, 1, versions="1.0.0")
        answer = affected(reader, question, versions="1.0.0")
        assert (
            answer["stored"]["total"] == answer["downloads"]["total"] == answer["downloads"]["users"] == count
        )
        assert "other" not in str(answer["unknown"])
    admin.put_role(repo, {repo: ["read"]})
    assert affected(reader, question)["downloads"] is None


def test_addresses_and_erasure(make_node):
    admin = make_node().admin()
    eve = person(admin, "eve", {"*": ["read"]})
    before = fetch_new_file(admin, "before", eve)
    assert downloads(admin, before, 1)[0]["address"]
    admin.must("PUT", "/settings/downloads", {"addresses": False})
    assert downloads(admin, before)[0]["address"] is None
    downloads(admin, fetch_new_file(admin, "after"), 1)
    unreported = fetch_new_file(admin, "unreported", eve)
    admin.must("DELETE", "/users/eve")
    for question in (before, unreported):
        assert [(row["user"], row["erased"]) for row in downloads(admin, question, 1)] == [(None, True)]
    assert (
        stored_number(admin.node, "SELECT count(*) FROM downloader WHERE user = 'eve' OR address <> ''") == 0
    )


def test_a_stop_loses_nothing_and_a_kill_leaves_a_gap(make_node):
    node = make_node()
    question = fetch_new_file(node.admin(), "stopped")
    node.stop()
    admin = node.start().admin()
    downloads(admin, fetch_new_file(admin, "started"), 1)
    assert len(downloads(admin, question)) == 1 and period(admin)["gaps"] == []
    node.kill()
    killed = time.time()
    admin = node.start().admin()
    wait_until("the gap", lambda: period(admin)["gaps"])
    (gap,) = period(admin)["gaps"]
    assert gap["reason"] == "unreported" and seconds(gap["from"]) <= killed <= seconds(gap["until"])


def test_a_dropped_download_leaves_a_gap(make_node):
    admin = make_node(env={"PANTERA_FAULTS": "downloads.room=ENOSPC:1"}).admin()
    dropped = fetch_new_file(admin, "dropped")
    downloads(admin, fetch_new_file(admin, "kept"), 1)
    wait_until("the gap", lambda: period(admin)["gaps"])
    assert downloads(admin, dropped) == [] and period(admin)["gaps"][0]["reason"] == "dropped"


@pytest.mark.long
def test_a_large_record_is_erased_and_limited_in_steps(make_node, tmp_path):
    node = make_node()
    put_npm(node.admin())
    node.admin().put_user("user0")
    node.stop()
    fill_record(node, "npm", [("debug", 1, 5100)], users=2, age_days=10)
    admin = node.start().admin()
    admin.must("DELETE", "/users/user0")
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()
    rows = cli.json("affected", "npm:debug")["downloads"]["items"]
    assert [row["user"] for row in rows] == [None, "user1"] * 2550
    wait_until("the erasure", lambda: stored_number(node, "SELECT count(*) FROM downloader") == 2550, 90, 0.5)
    recent = fetch_new_file(admin, "recent")
    for limit, left in (({"max_rows": 2001}, 2000), ({"keep_days": 9}, 0)):
        admin.must("PUT", "/settings/downloads", limit)
        wait_until(
            "the limit", lambda n=left: affected(admin, "npm:debug")["downloads"]["total"] == n, 90, 0.5
        )
    assert len(downloads(admin, recent)) == 1 and seconds(period(admin)["from"]) > seconds(rows[0]["last"])
    assert stored_number(node, "SELECT count(*) FROM downloaded_version") == 1


@pytest.mark.long
def test_many_downloads_cause_few_writes(make_node):
    node = make_node({"http_server": {"trusted_proxies": ["127.0.0.0/8"]}})
    admin, clients = node.admin(), 20000
    question = fetch_new_file(admin, "popular")

    def counted():
        return stored_number(node, "SELECT sum(count) FROM download_record")

    def download_all():
        for n in range(clients):
            assert (
                admin.repo("GET", "/files/popular", None, {"X-Forwarded-For": f"2001:db8::{n:x}"}).status
                == 200
            )

    download_all()
    downloads(admin, question, clients + 1)
    began = time.monotonic()
    download_all()
    wait_until("some repetitions", lambda: counted() > clients + 1, pause=0.5)
    assert counted() - clients - 1 <= 96 * (time.monotonic() - began + 2)
    assert period(admin)["gaps"] == []
