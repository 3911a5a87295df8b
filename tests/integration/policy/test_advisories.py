# SPDX-License-Identifier: Apache-2.0
"""Importing advisories, following their sources, and hearing what they match."""

import hashlib
import json
import threading

import pytest

from command_line import FAILED, NOT_FOUND, Cli
from event_stream import Listener, listening
from images import push_platform
from osv_feeds import CRITICAL, day, import_records, osv_record, osv_zip
from pantera import Client, figure_of, wait_until
from sboms import attach, cyclonedx
from upstream import Upstream


@pytest.fixture(name="cli")
def cli_fixture(bench, tmp_path):
    return Cli(tmp_path / "home", f"http://127.0.0.1:{bench.node.api_port}").login()


def findings(client, package):
    return client.must("GET", f"/advisories?package=npm:{package}")["items"]


def test_aliases_are_one_finding_until_their_link_is_withdrawn(bench):
    import_records(
        bench.admin,
        osv_record("A-1", "joined", "introduced 0, fixed 1.1.0", aliases=["CVE-1"]),
        osv_record("A-2", "joined", "introduced 1.0.0, fixed 1.2.0, introduced 2.0.0, fixed 2.0.1"),
        osv_record("A-3", "other", aliases=["CVE-1", "A-2"], severity=CRITICAL, summary="Runs code"),
        osv_record("A-4", "joined", related=["A-1"], database_specific={"severity": "MODERATE"}),
    )
    joined, related = findings(bench.admin, "joined@1.0.0")
    expected = {"aliases": ["A-2", "A-3", "CVE-1"], "score": 9.8, "fixed": "1.2.0", "summary": "Runs code"}
    assert joined == joined | expected
    assert (related["severity"], related["fixed"]) == ("medium", None)
    assert findings(bench.admin, "joined@1.2.0") == [related]
    by_alias = bench.admin.must("GET", "/advisories/cve-1")["findings"]
    assert [(f["package"], f["fixed"]) for f in by_alias] == [("joined", "2.0.1"), ("other", None)]

    import_records(bench.admin, {"id": "A-3", "modified": day(2), "withdrawn": day(2)})
    assert import_records(bench.admin, osv_record("A-3", "other"))["unchanged"] == 1
    assert [f["severity"] for f in findings(bench.admin, "joined")] == ["medium", "unknown", "unknown"]
    assert findings(bench.admin, "other") == []


@pytest.mark.parametrize(
    ("vector", "score"),
    [
        ("CVSS:3.0/AV:N/AC:L/PR:N/UI:R/S:C/C:L/I:L/A:N", 6.1),
        ("CVSS:4.0/AV:N/AC:L/AT:N/PR:N/UI:N/VC:N/VI:N/VA:H/SC:N/SI:N/SA:N", 8.7),
        ("CVSS:3.1/AV:N/AC:L/PR:N/UI:R/S:C/C:L/I:L/A:", None),
        ("CVSS:4.0/AV:N", None),
        ("AV:N/AC:L/Au:N/C:P/I:P/A:P", None),
    ],
)
def test_an_entry_can_have_a_vector_of_its_own(bench, vector, score):
    record = osv_record("B-1", "rated")
    record["affected"][0]["severity"] = [{"score": vector}]
    import_records(bench.admin, record)
    assert [f["score"] for f in findings(bench.admin, "rated")] == [score]


@pytest.mark.parametrize("affected", [[], "all", [{"package": {"ecosystem": "npm", "name": "kept"}}]])
def test_a_malformed_copy_is_named_and_removes_nothing(bench, affected):
    import_records(bench.admin, osv_record("MAL-1", "kept"))
    answer = import_records(bench.admin, {"id": "MAL-1", "modified": day(2), "affected": affected})
    assert answer["problems"][0].startswith("MAL-1: ")
    assert findings(bench.admin, "kept")[0]["malware"]
    assert bench.admin.must("GET", "/blocks?search=kept")["total"] == 1


def test_the_command_line_imports_and_shows(cli, tmp_path):
    links = [{"type": "ADVISORY", "url": "file:///a"}, {"type": "WEB", "url": "https://a.example/1"}]
    records = [osv_record("C-1", "shown", details="ü" * 900, references=links), osv_record("MAL-2", "evil")]
    archive = tmp_path / "npm.zip"
    archive.write_bytes(osv_zip(records, {"C-2.json": '{"id": "C-'}))
    [counts] = cli.json("advisory", "import", str(archive), code=FAILED)
    assert counts == {"records": 2, "stored": 2, "withdrawn": 0, "added": 1, "removed": 0, "invalid": 1}
    assert "C-2.json" in cli.err
    archive.write_bytes(osv_zip(records)[:-30])
    cli("advisory", "import", str(archive), code=FAILED)
    assert "npm.zip" in cli.err

    assert [f["id"] for f in cli.json("advisory", "list")[:2]] == ["MAL-2", "C-1"]
    assert "ü...\nhttps://a.example/1" in cli("advisory", "show", "C-1")
    cli("advisory", "show", "C-2", code=NOT_FOUND)
    [source] = [s for s in cli.json("advisory", "sources") if s["name"] == "npm.zip"]
    assert (source["records"], source["newest"][:10]) == (2, "2024-01-01")
    assert cli.json("advisory", "list", "hexpm:plug") == [] and "no advisories" in cli.err


# --- sources ---


def source_state(client):
    return client.must("GET", "/advisory-sources")["items"][0]


def wait_for_problem(client, text):
    wait_until(f"the problem '{text}'", lambda: text in (source_state(client)["problem"] or ""))


@pytest.fixture(name="follow")
def follow_fixture(bench, cli):
    sources = json.dumps([f"{bench.up.url}/npm/all.zip"])
    yield lambda: cli("settings", "set", "advisories", f"sources={sources}", "interval=1s")
    bench.admin.must("PUT", "/settings/advisories", {"sources": []})


def test_a_source_is_followed_by_its_list_of_changes(bench, follow):
    files = bench.up.files
    files["npm/all.zip"] = osv_zip([osv_record("MAL-3", "first"), osv_record("D-1", "stays")])
    files["npm/modified_id.csv"] = f"{day(1)},D-1\n".encode()
    follow()
    wait_until("the archive", lambda: source_state(bench.admin)["updated"])
    assert findings(bench.admin, "first")[0]["source"] == f"{bench.up.url}/npm/all.zip"

    bench.offer("npm/MAL-3.json", {"id": "MAL-3", "modified": day(2), "withdrawn": day(2)})
    bench.offer("npm/D-2.json", osv_record("D-2", "second", modified=day(3)))
    older = "2020-01-01T00:00:00.123456Z,OLD-1\n" * 20_000
    files["npm/modified_id.csv"] = f"{day(3)},D-2\n{day(2)},MAL-3\n{day(1)},D-1\n{older}".encode()
    wait_until("the changes", lambda: findings(bench.admin, "second"))
    assert bench.admin.must("GET", "/blocks?search=first")["total"] == 0
    assert source_state(bench.admin)["records"] == 2
    assert bench.asked(".zip") + bench.asked(".json") == ["npm/all.zip", "npm/D-2.json", "npm/MAL-3.json"]


@pytest.mark.long
def test_a_damaged_source_is_named_and_removes_nothing(bench, follow):
    admin, up = bench.admin, bench.up
    good = osv_zip([osv_record("MAL-4", "safe"), osv_record("MAL-5", "safe-too")])
    up.files["npm/all.zip"] = good
    follow()
    wait_until("a conditional request", lambda: any("If-None-Match" in headers for _, _, headers in up.log))
    damaged = [good[:-30], good[: good.rindex(b"PK\3\4")], b"<html>", osv_zip([], {"MAL-4.json": "{\0"})]
    for fault in [Upstream.cut(good, 50), *(lambda h, data=data: h.answer(200, data) for data in damaged)]:
        up.faults["npm/all.zip"] = fault
        wait_until("a problem", lambda: source_state(admin)["problem"])
        assert figure_of(admin, "pantera_advisory_sources_failing") == 1
        assert findings(admin, "safe") and findings(admin, "safe-too")
        up.faults.clear()
        wait_until("the recovery", lambda: not source_state(admin)["problem"])

    bench.offer("npm/E-1.json", osv_record("E-1", "behind", modified=day(2)))
    up.files["npm/modified_id.csv"] = f"{day(3)},E-2\n{day(2)},E-1\n{day(1)},MAL-4\n".encode()
    wait_for_problem(admin, "E-2.json")
    assert findings(admin, "behind")
    bench.block(upstream=up.url + "/")
    wait_for_problem(admin, "is blocked")


@pytest.mark.long
def test_a_source_on_this_machine_must_be_allowed(bench, make_node):
    admin = make_node({"http_client": {"allow_upstreams": []}}).admin()
    admin.must("PUT", "/settings/advisories", {"sources": [bench.up.url + "/all.zip"]})
    wait_for_problem(admin, "allow_upstreams")
    assert bench.up.log == []


@pytest.mark.long
def test_a_new_leader_finishes_the_reading(bench, cluster):
    bench.up.files["all.zip"], bench.up.gate = osv_zip([osv_record("F-1", "late")]), threading.Event()
    leader = cluster.leader()
    admin = cluster.others(leader)[0].admin()
    admin.must("PUT", "/settings/advisories", {"sources": [bench.up.url + "/all.zip"]})
    wait_until("the request", bench.up.count)
    leader.kill()
    bench.up.gate.set()
    wait_until("the record", lambda: admin.api("GET", "/advisories/F-1").status == 200)
    assert bench.up.count() >= 2


def test_a_source_is_the_url_of_a_file_without_secrets(bench):
    url = bench.up.url
    bench.admin.must("PUT", "/settings/advisories", {"sources": []})
    for bad in (url, url + "/", url + "/a.zip?key=1", url.replace("//", "//a:b@") + "/a.zip", "a.zip", 1):
        assert bench.admin.api("PUT", "/settings/advisories", {"sources": [bad]}).status == 400, bad


# --- matches ---


def matches(client):
    return client.must("GET", "/advisory-matches")["items"][::-1]


def test_a_match_is_told_once_and_only_to_readers_of_its_package(bench):
    admin, proxy, hosted = bench.admin, bench.proxy("maven"), bench.repository("maven")
    for name in ("ours", "theirs"):
        path = f"org/{name}/lib/1.0/lib-1.0.jar"
        bench.up.files[path] = name.encode()
        admin.get(f"/{proxy}/{path}")
        admin.put(f"/{hosted}/{path}", b"internal")
    admin.put_role("team", {f"{proxy}/org/ours/**": ["read"]})
    admin.put_user("ann", roles=["team"])
    ann = Client(bench.node).login("ann")
    listener = Listener([bench.node], ann.authorization)
    listening([listener])
    admin.must("PUT", "/webhooks/hook", {"url": bench.up.url + "/hook", "events": ["advisory_matched"]})
    bench.up.files["hook"] = b"ok"

    import_records(
        admin,
        osv_record("G-1", "org.ours:lib", "introduced 2.0", "Maven"),
        osv_record("MAL-6", "org.theirs:lib", ecosystem="Maven"),
        osv_record("G-2", "org.ours:lib", ecosystem="Maven"),
    )
    wait_until("the webhook", lambda: len(bench.up.bodies) == 2)
    assert {json.loads(body)["data"]["advisory"] for body in bench.up.bodies} == {"MAL-6", "G-2"}
    admin.must("DELETE", "/webhooks/hook")
    import_records(admin, osv_record("G-0", "org.ours:lib", ecosystem="Maven", aliases=["G-2"]))
    bench.block(package="maven:org.ours:lib:1.0", exempt=[hosted])
    bench.block(digest=hashlib.sha256(b"ours").hexdigest())
    wait_until("the events", lambda: len(listener.events) >= 3)
    listener.over = True
    for told in ([event["data"] for event in listener.events], matches(ann)):
        assert [m["advisory"] or m["block"] for m in told] == ["G-2", *bench.blocks]
    assert ann.must("GET", "/advisory-matches")["total"] == 3
    assert [(m["repository"], m["versions"], m["stored"]) for m in matches(admin)] == [
        (proxy, ["1.0"], True)
    ] * 4
    assert figure_of(admin, "pantera_advisory_matches_total") == 4
    import_records(admin, {"id": "MAL-6", "withdrawn": day(2)})
    assert matches(admin) == matches(ann)


@pytest.mark.long
def test_deleted_downloads_and_images_match(bench):
    admin, proxy, images = bench.admin, bench.proxy("maven"), bench.repository("docker")
    path = "org/gone/lib/1.0/lib-1.0.jar"
    bench.up.files[path] = b"code"
    admin.get(f"/{proxy}/{path}")
    admin.must("DELETE", f"/repositories/{proxy}/artifacts", {"path": path})
    image, _ = push_platform(admin, f"{images}/web", "amd64", [10], "1")
    attach(admin, f"{images}/web", cyclonedx("pkg:maven/org.gone/lib@1.0"), subject=image)

    def found():  # downloads and SBOMs are noted in the background, so each round brings a new copy
        details = str(admin.must("GET", "/advisory-sources"))
        import_records(admin, osv_record("H-1", "org.gone:lib", ecosystem="Maven", details=details))
        rows = [m for m in matches(admin) if m["advisory"] == "H-1"]
        return len(rows) == 2 and {
            m["repository"]: (m["stored"], m["downloaded"], m["contained"]) for m in rows
        }

    assert wait_until("both", found, pause=0.3) == {proxy: (False, True, False), images: (False, False, True)}
