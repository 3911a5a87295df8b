# SPDX-License-Identifier: Apache-2.0
"""What sources cover, records as databases really write them, and what answers say about the rest."""

import contextlib
import json
import pathlib
import sqlite3
from concurrent.futures import ThreadPoolExecutor

import pytest

from command_line import Cli
from download_record import affected, downloads
from fake_clock import stopped_replica
from npm_kit import document, tgz
from osv_feeds import CRITICAL, import_records, osv_record, osv_zip
from pantera import ROOT, wait_until

AUDITS = {
    "npm": ("npm", "POST", "-/npm/v1/security/advisories/bulk", b'{"evil": ["1.0.0"]}'),
    "pypi": ("PyPI", "POST", "v1/query", b'{"package": {"purl": "pkg:pypi/lib@1.0"}}'),
    "nuget": ("NuGet", "GET", "vulnerabilities/all.json", None),
    "php": ("Packagist", "POST", "security-advisories.json", b"packages[]=a/lib"),
}


def joined(record, *others):
    return record | {"affected": [entry for one in (record, *others) for entry in one["affected"]]}


def gaps(client, question):
    return {gap["kind"]: gap["message"] for gap in affected(client, question)["unchecked"]}


def ranges(client, package):
    return [f["versions"] for f in client.must("GET", f"/advisories?package={package}")["items"]]


def covers(client):
    return client.must("GET", "/advisory-sources")["items"][0]["covers"]


def test_malware_and_stray_records_give_no_clean_audit(bench, make_node):
    admin, bench.up.every = make_node().admin(), bench.up.status(500)
    for kind, (ecosystem, method, path, body) in AUDITS.items():
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": bench.up.url}]}
        admin.must("PUT", f"/repositories/{kind}", {"repo": repo})
        own = osv_record(f"A-{kind}", "other", ecosystem=ecosystem)
        stray = joined(osv_record(f"B-{kind}", "plug", ecosystem="Hex"), own)
        import_records(admin, stray, osv_record(f"MAL-{kind}", "evil", "introduced 9.0.0", ecosystem))
        assert admin.repo(method, f"/{kind}/{path}", body).status in (404, 502), kind
        import_records(admin, own)
        assert admin.repo(method, f"/{kind}/{path}", body).status == 200, kind
        assert covers(admin) == [kind]
        import_records(admin, own | {"withdrawn": own["modified"]})
        assert covers(admin) == []


@pytest.mark.long
@pytest.mark.parametrize("successor", ["mirror", "import"])
def test_a_dead_feed_gives_no_clean_audit_and_stops_no_build(bench, make_node, successor):
    node = make_node()
    admin = node.admin()

    def records(*names):
        return [osv_record(f"{n}-{k}", "other", ecosystem=AUDITS[k][0]) for n in names for k in AUDITS]

    def follow(*names):
        admin.must("PUT", "/settings/advisories", {"sources": [f"{bench.up.url}/{n}" for n in names]})
        wait_until(
            "the sources", lambda: all(s["updated"] for s in admin.must("GET", "/advisory-sources")["items"])
        )

    def days_pass(days):
        with stopped_replica(node) as db:
            db.execute("UPDATE advisory_source SET updated_ms = updated_ms - ? * 86400000", (days,))
        return node.admin()

    def stale_audits():
        answers = {k: admin.repo(verb, f"/{k}/{path}", body) for k, (_, verb, path, body) in AUDITS.items()}
        return {k: a.status for k, a in answers.items() if a.status != 200 or "for days" in str(a.headers)}

    for kind in AUDITS:
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": bench.up.url}]}
        admin.must("PUT", f"/repositories/{kind}", {"repo": repo})
    import_records(admin, *records("EARLIER"))
    bench.up.files.update({"a.zip": osv_zip(records("A", "B")), "small.zip": osv_zip(records("C"))})
    follow("a.zip")
    bench.up.files["mirror.zip"] = bench.up.files.pop("a.zip")
    admin = days_pass(2)
    assert not stale_audits()
    admin = days_pass(2)
    expected = {"npm": 502, "pypi": 404, "nuget": 200, "php": 200}
    assert stale_audits() == expected
    if successor == "mirror":
        follow()
        assert stale_audits() == expected
        follow("mirror.zip")
    else:
        follow("a.zip", "small.zip")
        assert stale_audits() == expected
        admin.must("POST", "/advisory-imports", {"source": "disk", "records": records("A", "B")})
        admin = days_pass(90)
        assert stale_audits() == dict.fromkeys(AUDITS, 200)
        follow()
    assert not stale_audits()


@pytest.mark.long
@pytest.mark.parametrize("has_etag", [True, False])
def test_a_quiet_feed_is_not_a_dead_one(bench, make_node, has_etag):
    node, (_, verb, path, body) = make_node(), AUDITS["pypi"]
    data = bench.up.files["a.zip"] = osv_zip([osv_record("Q-1", "other", ecosystem="PyPI")])
    if not has_etag:
        bench.up.every = lambda handler: handler.answer(200, data)
    admin = node.admin()
    repo = {"type": "pypi-proxy", "storage": "default", "remotes": [{"url": bench.up.url}]}
    admin.must("PUT", "/repositories/pypi", {"repo": repo})
    admin.must("PUT", "/settings/advisories", {"sources": [f"{bench.up.url}/a.zip"]})

    def audit():
        return admin.repo(verb, f"/pypi/{path}", body)

    def week_passes():
        with stopped_replica(node) as db:
            for column in "updated_ms", "tried_ms":
                db.execute(f"UPDATE advisory_source SET {column} = {column} - 7 * 86400000")
        return node.admin()

    wait_until("the first reading", lambda: audit().status == 200)
    admin = week_passes()
    wait_until("a reading without news", lambda: audit().status == 200)
    bench.up.every = bench.up.status(404)
    admin = week_passes()
    wait_until("the failure", lambda: admin.must("GET", "/advisory-sources")["items"][0]["problem"])
    assert b"for days" in audit().body


@pytest.mark.parametrize("member", ["related", "upstream"])
def test_related_records_are_named_in_both_directions(bench, member):
    record, cve = osv_record(f"R-{member}", "bundler"), f"CVE-1-{member}"
    import_records(bench.admin, record)
    import_records(bench.admin, record | {member: [cve, 7]})
    assert f"R-{member} (npm:bundler)" in gaps(bench.admin, cve.lower())["related"]
    import_records(bench.admin, osv_record(f"S-{member}", "codec", aliases=[cve]))
    assert "npm:bundler" in gaps(bench.admin, f"S-{member}")["related"]
    assert "npm:codec" in gaps(bench.admin, f"R-{member}")["related"]


@pytest.mark.long
def test_odd_dates_neither_withdraw_nor_freeze_a_record(bench):
    import_records(bench.admin, osv_record("D-1", "unset", withdrawn="0001-01-01T00:00:00Z"))
    import_records(bench.admin, osv_record("D-2", "typo", "introduced 2", modified="2204-01-01T00:00:00Z"))
    import_records(bench.admin, osv_record("D-2", "typo"))
    assert [ranges(bench.admin, f"npm:{name}") for name in ("unset", "typo")] == [["*"], ["*"]]


def test_versions_are_understood_or_named(bench):
    record = joined(
        osv_record("V-1", "spaced", versions=["1.5.0", "= 3.0.0\u00a0", "4.0 beta"]),
        osv_record("", "libwebp", ecosystem="Debian:12"),
        {"affected": [{"ranges": [{"type": "GIT", "events": [{"introduced": "0"}]}]}]},
    )
    record["affected"][0]["ranges"][0]["events"] = [{"introduced": " 1.0.0"}, {"fixed": "2.0.0 "}]
    import_records(bench.admin, record)
    assert ranges(bench.admin, "npm:spaced") == [">=1.0.0 <2.0.0 || 3.0.0"]
    for part in ("4.0 beta", "libwebp in Debian:12", "commits"):
        assert part in gaps(bench.admin, "V-1")["entries"]


def test_the_last_known_version_ends_a_range_only_below_a_fix(bench):
    record = osv_record("K-1", "open", "introduced 1.0.0")
    record["affected"][0]["database_specific"] = {"last_known_affected_version_range": "<= 1.5.0"}
    import_records(bench.admin, record)
    assert ranges(bench.admin, "npm:open") == [">=1.0.0"]
    import_records(bench.admin, joined(record, osv_record("", "open", "introduced 2.0.0, fixed 2.1.0")))
    assert ranges(bench.admin, "npm:open") == [">=1.0.0 <=1.5.0 || >=2.0.0 <2.1.0"]


def test_yaml_without_a_severity_is_imported_and_a_rule_warns(bench, tmp_path):
    text = "id: PYSEC-1-1\naffected:\n- package: {name: lib, ecosystem: PyPI}\n  versions:\n  - 1.10\n"
    (tmp_path / "a.zip").write_bytes(osv_zip([], {"lib/PYSEC-1-1.yaml": text, "ci.yaml": "{{"}))
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{bench.node.api_port}").login()
    cli("advisory", "import", str(tmp_path / "a.zip"))
    assert ranges(bench.admin, "pypi:lib") == ["1.10"]
    for kind, warning in ("pypi", "no severity"), ("cargo", "no advisory source"):
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": bench.up.url}]}
        repo["advisories"] = {"refuse_from": "low"}
        answer = bench.admin.api("PUT", f"/repositories/{kind}", {"repo": repo})
        assert warning in str(answer.json()["warnings"])


def test_npm_is_told_the_reason_with_sorted_fixes(bench):
    events = "introduced 2.10.0, fixed 2.15.0, introduced 0, fixed 2.3.1"
    import_records(bench.admin, osv_record("N-1", "weak", events, severity=CRITICAL))
    proxy = bench.proxy("npm", advisories={"refuse_from": "high"})
    versions = {v: {"version": v, "dist": {"tarball": f"{bench.up.url}/{v}.tgz"}} for v in ("1.0.0", "3.0.0")}
    for name in ("weak", "sound"):
        bench.offer(name, {"name": name, "versions": versions})
    headers = bench.admin.get(f"/{proxy}/weak").headers
    assert headers["npm-notice"].endswith("1.0.0: VULNERABLE: N-1 (critical), fixed in 2.3.1, 2.15.0")
    assert headers["cache-control"] == "no-store"
    assert bench.admin.get(f"/{proxy}/sound").headers["cache-control"] != "no-store"


def test_parallel_readers_of_a_catalog_see_each_new_record(bench):
    proxy = bench.proxy("gem", advisories={"refuse_from": "high"})
    bench.up.files["versions"] = b"---\nrack 1.0.0,2.0.0,3.0.0 " + b"0" * 32 + b"\n"
    clients = [bench.node.admin() for _ in range(6)]
    for version in ("1.0.0", "2.0.0"):
        record = osv_record(f"G-{version}", "rack", "", "RubyGems", [version], severity=CRITICAL)
        import_records(bench.admin, record)
        with ThreadPoolExecutor() as pool:
            for text in pool.map(lambda client: client.get(f"/{proxy}/versions").body.decode(), clients):
                assert "3.0.0" in text
                assert version not in text


@pytest.mark.long
def test_a_version_is_blocked_under_every_file_name_that_pip_installs(bench):
    ends = (".tar", ".tbz", ".tar.lzma", "-py3.9.tar.gz")
    bad, good = ([f"odd-{version}{end}" for end in ends] for version in ("1.0", "1.0.1"))
    bench.up.files.update(dict.fromkeys(bad + good, b"code"))
    files = [{"filename": name, "url": f"{bench.up.url}/{name}"} for name in bad + good]
    bench.offer("simple/odd/", {"name": "odd", "files": files})
    proxy = bench.proxy("pypi", "/simple")
    bench.admin.get(f"/{proxy}/odd/unknown/{bad[0]}")
    bench.block(format="pypi", package="odd", versions="1.0")
    page = bench.admin.get(f"/{proxy}/simple/odd/").body.decode()
    for name in bad + good:
        assert (name in page) == (name in good)
        bench.admin.get(f"/{proxy}/odd/unknown/{name}", 200 if name in good else 403)


def test_a_question_names_the_versions_that_fit_no_range(bench):
    paths = ("nameless/unknown/setup.tar", "nameless/2.0/nameless-2.0.tar.gz")
    files = [{"filename": path.split("/")[2], "url": f"{bench.up.url}/{path}"} for path in paths]
    bench.up.files.update(dict.fromkeys(paths, b"code"))
    bench.offer("simple/nameless/", {"name": "nameless", "files": files})
    proxy = bench.proxy("pypi", "/simple")
    for path in paths:
        bench.admin.get(f"/{proxy}/{path}")
    wait_until("the rows", lambda: affected(bench.admin, "pypi:nameless")["stored"]["total"] == 2)
    downloads(bench.admin, "pypi:nameless", 2)
    for versions in ("1.0", "2.0", ">=3"):
        assert gaps(bench.admin, f"pypi:nameless@{versions}")["odd_versions"].endswith(": nameless@unknown")
    assert "odd_versions" not in gaps(bench.admin, "pypi:nameless")


def test_the_range_of_a_dependency_is_no_odd_version(bench):
    manifest = document("needy", "1.0.0", tgz("needy", "1.0.0", dependencies={"needed": "^1.2.0"}))
    manifest["versions"]["1.0.0"]["dependencies"] = {"needed": "^1.2.0"}
    bench.admin.put(f"/{bench.repository('npm')}/needy", json.dumps(manifest).encode())
    wait_until("the contents", lambda: affected(bench.admin, "npm:needed@1.2.0")["contained"]["total"])
    assert "odd_versions" not in gaps(bench.admin, "npm:needed@9.9.9")


def test_urgent_matches_come_first(bench):
    path = "org/m/lib/1.0/lib-1.0.jar"
    bench.up.files[path] = b"code"
    bench.admin.get(f"/{bench.proxy('maven')}/{path}")
    import_records(bench.admin, *(osv_record(n, "org.m:lib", ecosystem="Maven") for n in ("MAL-1", "M-2")))

    def first(order):
        return [m["advisory"] for m in bench.admin.must("GET", f"/advisory-matches?size=1&{order}")["items"]]

    wait_until("the later match", lambda: first("order=newest") == ["M-2"])
    assert first("order=urgent") == ["MAL-1"]


@pytest.mark.long
def test_the_upgrade_fills_the_tables_and_reads_sources_again(bench, make_node):
    node = make_node()
    admin, bench.up.files["a.zip"] = node.admin(), osv_zip([osv_record("U-1", "old", related=["CVE-9"])])
    admin.must("PUT", "/settings/advisories", {"sources": [bench.up.url + "/a.zip"]})
    wait_until("the source", lambda: covers(admin))
    node.stop()
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db")) as db:
        db.executescript(
            "DROP TABLE advisory_relation; DROP TABLE advisory_coverage;"
            "UPDATE advisory_source SET tried_ms = 0, position = json_remove(position, '$.has_relations');"
            + pathlib.Path(ROOT, "migrations/0055_relate_advisories.sql").read_text()
        )
    admin = node.start().admin()
    wait_until("the coverage", lambda: admin.must("GET", "/advisories?package=npm:old")["has_data"])
    wait_until("the relations", lambda: admin.api("GET", "/affected?q=CVE-9").status == 200)
    assert covers(admin) == ["npm"]
    wait_until("the second reading", lambda: len(bench.up.log) == 2)
    assert "If-None-Match" not in bench.up.log[1][2]


@pytest.mark.long
def test_a_killed_node_is_a_gap_while_it_is_away(cluster):
    leader = cluster.leader()
    victim, witness = cluster.others(leader)
    victim.admin()
    victim.kill()
    for admin in (leader.admin(), witness.admin()):
        wait_until("the gap", lambda a=admin: f"node {victim.id} " in gaps(a, "npm:lib").get("nodes", ""), 20)
