# SPDX-License-Identifier: Apache-2.0
"""The record of downloads, and the question who is affected."""

import csv
import json
import time
from datetime import datetime

import pytest

from browser import use
from command_line import Cli
from download_record import BEHIND_INGRESS, SEES_DOWNLOADS, affected, downloads, fill_record, stored_number
from drivers import FORMATS
from job_issuer import GRANT, job_token, key_set, trust_rule
from npm_clients import Home
from npm_kit import api_token, document, old_and_new, publish, put_group, put_npm, put_proxy, tgz
from pantera import Client, Node, figure_of, wait_until
from sboms import push_image_with_syft_sbom
from stand_ins import BOTH
from upstream import Upstream
from webhook_receiver import Receiver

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
    assert text.startswith("Affected.\n"), text
    text = cli("affected", "npm:debgu")
    assert text.startswith("None found, but not everything was checked.\nNot checked: 1 name"), text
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
    wait_until("the record has begun",
               lambda: stored_number(admin.node, "SELECT count(*) FROM download_reporter"))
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
    node = make_node(BEHIND_INGRESS)
    admin, clients = node.admin(), 20000
    question = fetch_new_file(admin, "popular")

    def counted():
        return affected(admin, question, summary="true")["downloads"]["summary"]["items"][0]["count"]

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


def token_of_job(admin):
    admin.must("PUT", "/service-accounts/builder", {"roles": ["ann"]})
    admin.must("PUT", "/trust-rules/ci", trust_rule("https://ci.example", "builder", ["all"], keys=key_set()))
    grant = GRANT | {"subject_token": job_token("https://ci.example")}
    return Client(admin.node).must("POST", "/auth/token/exchange", grant)["access_token"]


def install(folder, node, token, version):
    home = Home(folder, f"http://127.0.0.1:{node.port}/all/", token)
    project = home.project()
    home.npm("install", f"debug@{version}", cwd=project)
    return {"debug": home.has(project, "debug")}


@pytest.mark.long
def test_an_advisory_arrives_on_three_nodes(cluster, upstream, tmp_path):
    leader = cluster.leader()
    admin = cluster.others(leader)[0].admin()
    put_proxy(admin, "mirror", upstream.url)
    put_group(admin, "all", "mirror")
    admin.must("PUT", "/repositories/images", {"repo": {"type": "docker", "storage": "default"}})
    ann, bob, cat = (
        api_token(person(admin, name, {"all": ["read"]}), "laptop") for name in ("ann", "bob", "cat")
    )
    for node, token in zip(cluster.nodes, (ann, bob, token_of_job(admin)), strict=True):
        installed = install(tmp_path / f"home{node.id}", node, token, "4.4.2")
    push_image_with_syft_sbom(admin, "images/shop/app", "1", installed)
    push_image_with_syft_sbom(admin, "images/team/app", "1", install(tmp_path / "cat", leader, cat, "4.4.1"))
    downloads(admin, "npm:debug", 4)
    wait_until("the SBOMs", lambda: affected(admin, "npm:debug")["contained"]["total"] == 2, 90, 0.2)
    with Receiver() as receiver:
        admin.must("PUT", "/webhooks/security", {"url": receiver.url, "events": ["advisory_matched"]})
        admin.must("POST", "/advisory-imports", {"records": [ADVISORY]})
        wait_until("the event", lambda: ADVISORY["id"] in str(receiver.taken), 90)

    def check(node, stored):
        cli = Cli(tmp_path / f"cli{node.id}-{stored}", f"http://127.0.0.1:{node.api_port}").login()
        for question in (BAD, "CVE-2025-1"):
            answer = cli.json("affected", question)
            who = sorted(
                (d["user"], d["job"]["run"] if d["job"] else d["token_label"])
                for d in answer["downloads"]["items"]
            )
            assert who == [("ann", "laptop"), ("bob", "laptop"), ("builder", "99")]
            assert [(c["package"], c["relation"]) for c in answer["contained"]["items"]] == [
                ("shop/app", "contains")
            ]
            assert (answer["stored"]["total"], answer["unknown"]["total"]) == (stored, 0)

    check(leader, stored=1)
    partial = person(admin, "tess", {"mirror/@team/*": ["read"], "images/team/*": ["read"], **SEES_DOWNLOADS})
    answer = affected(partial, "CVE-2025-1")
    assert [answer[part]["total"] for part in ("stored", "downloads", "contained", "unknown")] == [0] * 4
    put_proxy(admin, "mirror", upstream.url, quota=1)
    wait_until("the eviction", lambda: affected(admin, BAD)["stored"]["total"] == 0, 120, 0.5)
    leader.kill()
    killed = time.time()
    assert cluster.leader() is not leader
    for node in cluster.others(leader):
        node.wait_ready()
        check(node, stored=0)
        downloads(admin, fetch_new_file(node.admin(), f"later{node.id}"), 1)
    assert seconds(period(admin)["until"]) <= killed
    leader.start()
    wait_until("the period goes on", lambda: seconds(period(admin)["until"]) > killed, 90, 0.2)
    assert [(gap["node"], gap["reason"]) for gap in period(admin)["gaps"]] == [(leader.id, "unreported")]


@pytest.mark.long
def test_the_console(make_node, upstream, tmp_path):
    node, label, export = make_node(), '=1+1,"<b>";@x', tmp_path / "affected.csv"
    admin = node.admin()
    put_proxy(admin, "mirror", upstream.url)
    put_npm(admin)
    needs = {"dependencies": {"debug": "^4.0.0"}}
    app = document("app", "1.0.0", tgz("app", "1.0.0", **needs))
    app["versions"]["1.0.0"] |= needs
    admin.put("/npm/app", json.dumps(app).encode())
    Client(node, token=api_token(admin, label)).get(f"/mirror/{BAD_FILE}")
    downloads(admin, BAD, 1)
    admin.must("POST", "/advisory-imports", {"records": [ADVISORY]})
    wait_until("the dependency", lambda: affected(admin, BAD)["contained"]["total"], 60, 0.2)
    wait_until("the match", lambda: admin.must("GET", "/advisory-matches")["total"], 60, 0.2)
    use("affected", [node], tmp_path, advisory=ADVISORY["id"], label=label, csv=str(export))
    rows = {row["kind"]: row for row in csv.DictReader(export.read_text("utf-8-sig").splitlines())}
    assert set(rows) == {"verdict", "unchecked", "complete", "stored", "downloads", "may_resolve_to",
                         "credentials", "changes"}
    assert rows["downloads"]["token_label"] == "'=1+1,\"<b>\";'@x"
    assert admin.repo("GET", f"/mirror/{BAD_FILE}").status == 403
