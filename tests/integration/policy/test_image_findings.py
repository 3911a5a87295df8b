# SPDX-License-Identifier: Apache-2.0
"""The findings of what images contain: pages, matches, scans, pulls, gaps, and the gate of a promotion."""

import contextlib
import csv
import io
import json
import sqlite3
import time
import zipfile
from urllib.parse import quote

import pytest

from browser import use
from command_line import NOT_FOUND, Cli
from deletions import delete_repository_for_good
from images import INDEX, pushed
from npm_kit import publish, put_npm
from oci import make_proxy, make_repo, manifest, push_blob
from osv_feeds import CRITICAL, osv_record, osv_zip
from pantera import PASSWORD, USER, wait_until
from sboms import CONFIG, attach, cyclonedx, layer_of, push_layer_image, syft_scan
from upgrades import TODAY, replace_all, run_release, wait_state
from webhook_receiver import Receiver


def image(client, name, tag="1", architecture="amd64"):
    """Scans go by digest, so each image has bytes of its own."""
    platform = {"os": "linux", "architecture": architecture}
    config = push_blob(client, name, json.dumps(platform).encode()) | {"mediaType": CONFIG}
    layer = push_blob(client, name, f"{name}:{tag}".encode())
    layer["mediaType"] = "application/vnd.oci.image.layer.v1.tar"
    return pushed(client, name, manifest(config, [layer]), tag) | {"platform": platform}


def two_platforms(client, name):
    members = [image(client, name, None, architecture) for architecture in ("amd64", "arm64")]
    text = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": members})
    return pushed(client, name, text.encode(), "1", INDEX), *members


def advise(client, package):
    record = osv_record(f"GHSA-{package}", package, "introduced 0, fixed 2.0.0", severity=CRITICAL)
    client.must("POST", "/advisory-imports", {"records": [record]})
    return record["id"]


def ask(client, question):
    return client.must("GET", f"/affected?q={quote(question)}")


def gaps(client, question):
    return {gap["kind"]: gap["message"] for gap in ask(client, question)["unchecked"]}


def version(client, repo, package="web", reference="1"):
    return client.must("GET", f"/repositories/{repo}/packages/{package}?version={reference}")["versions"][0]


def scan(client, described, *purls, vulnerability=None):
    report = cyclonedx(*purls) | {"metadata": {"tools": {"components": [{"name": "grype", "version": "1"}]}}}
    if vulnerability:
        report["components"][0]["bom-ref"] = "first"
        report["vulnerabilities"] = [
            {"id": vulnerability, "ratings": [{"severity": "high"}], "affects": [{"ref": "first"}]}
        ]
    return client.must("PUT", f"/scans/{described['digest']}", report)


def due(client, repo, query=""):
    return [item["platform"] for item in client.must("GET", f"/scans/due?repository={repo}{query}")["items"]]


def pull(client, name, label, *references):
    token = client.must("POST", "/auth/token/generate", {"label": label})["token"]
    for reference in references:
        headers = {"Authorization": f"Bearer {token}"}
        assert client.repo("GET", f"/v2/{name}/manifests/{reference}", headers=headers).status == 200


def pullers(client, question):
    return sorted(item["token_label"] for item in ask(client, question)["pulls"]["items"])


def mirror(client, port, name):
    make_proxy(client, name, f"http://127.0.0.1:{port}", remote={"username": USER, "password": PASSWORD})


def test_each_image_that_follows_its_advisory_shows_it_and_gives_a_match(bench):
    admin, repo = bench.admin, bench.repository("docker")
    advisory, digests = advise(admin, "Early"), set()
    for tag in "12":
        described = image(admin, f"{repo}/web", tag)
        digests.add(described["digest"])
        attach(admin, f"{repo}/web", cyclonedx("pkg:npm/early@1.0.0", "pkg:apk/a/b@1-r0"), subject=described)

    def arrived():
        return {m.get("arrived") for m in admin.must("GET", "/advisory-matches")["items"]}

    wait_until("both images have matched", lambda: digests <= arrived())
    shown = version(admin, repo)
    assert [(f["id"], f["contained_version"], f["fixed"]) for f in shown["findings"]] == [
        (advisory, "1.0.0", "2.0.0")
    ]
    assert shown["contents"]["unchecked"] == ["not covered by any advisory source or scan: apk"]
    assert admin.must("GET", f"/repositories/{repo}/packages")["items"][0]["severity"] == "critical"
    assert "apk" in gaps(admin, advisory)["ecosystems"]


def test_commands_and_chats_show_findings_and_gaps(bench, tmp_path):
    admin, repo = bench.admin, bench.repository("docker")
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    advisory, described = advise(admin, "printed"), image(admin, f"{repo}/web")
    assert cli("package", "list", repo).split()[-2] == "unknown"
    assert "not checked: " in cli.err
    with Receiver() as chat:
        cli("webhook", "put", "chat", chat.url, "--format", "slack", "--event", "advisory_matched")
        scan(admin, described, "pkg:npm/printed@1.0.0", "pkg:apk/a/b@1-r0")
        wait_until("the message", lambda: "finding_count: 1" in str(chat.taken))
        admin.must("DELETE", "/webhooks/chat")
    assert "versions: 1.0.0" in str(chat.taken) and "contained: yes" in str(chat.taken)
    shown = " ".join(cli("package", "show", repo, "web", "1").split())
    assert f"{advisory} critical npm printed 1.0.0 2.0.0" in shown
    assert "1, incomplete" in shown and "Tool: grype 1" in shown and "apk" in cli.err
    match = f"printed 1.0.0 2.0.0 {repo} web contained {described['digest']}"
    assert match in " ".join(cli("advisory", "matches").split())
    cli("package", "show", repo, "web", "2", code=NOT_FOUND)


def test_only_the_pullers_of_an_affected_platform_are_named_also_after_the_deletion(bench):
    admin, repo = bench.admin, bench.repository("docker")
    name = f"{repo}/web"
    whole, amd, arm = two_platforms(admin, name)
    attach(admin, name, cyclonedx("pkg:npm/good@1.0.0"), subject=whole)
    pull(admin, name, "intel", "1", amd["digest"])
    pull(admin, name, "graviton", "1", arm["digest"])
    pull(admin, name, "cached", "1")
    wait_until("the SBOM is read", lambda: "which platform" in str(version(admin, repo)["contents"]))
    scan(admin, amd, "pkg:npm/good@1.0.0")
    assert due(admin, repo) == ["linux/arm64"]
    assert "platforms" in gaps(admin, "npm:armed")
    scan(admin, arm, *(f"pkg:npm/p{n}@1.0.0" for n in range(600)), "pkg:npm/armed@1.0.0")
    assert (due(admin, repo), len(due(admin, repo, "&max_age=0"))) == ([], 2)
    wait_until("the pulls are reported", lambda: pullers(admin, "npm:armed") == ["cached", "graviton"])

    admin.must("DELETE", f"/repositories/{repo}")
    wait_until("the files are gone", lambda: ask(admin, "npm:armed")["contained"]["items"][0]["deleted"])
    [item] = ask(admin, "npm:armed")["contained"]["items"]
    assert (item["repository"], item["platforms"]) == (None, ["linux/arm64"])
    assert pullers(admin, "npm:armed") == ["cached", "graviton"]


def test_a_scan_describes_a_cached_image_until_the_next_scan_of_its_kind(bench):
    admin, repo = bench.admin, bench.repository("docker")
    _, amd, _ = two_platforms(admin, f"{repo}/base")
    mirror(admin, bench.node.port, "scanned")
    pull(admin, f"scanned/{repo}/base", "cluster", "1", amd["digest"])
    wait_until("only the cached platform is due", lambda: due(admin, "scanned") == ["linux/amd64"])
    [layer] = admin.get(f"/v2/{repo}/base/manifests/{amd['digest']}").json()["layers"]
    admin.get(f"/v2/scanned/{repo}/base/blobs/{layer['digest']}")
    purl = "pkg:deb/debian/liblzma5@5.6.0-1"
    assert scan(admin, amd, purl, vulnerability="CVE-2099-1")["vulnerabilities"] == 1
    scan(admin, amd, purl)
    shown = version(admin, "scanned", f"{repo}/base")
    assert (shown["severity"], shown["contents"]["tool"], shown["contents"]["unchecked"]) == (
        "high",
        "grype 1",
        [],
    )
    assert {i["repository"] for i in ask(admin, "cve-2099-1")["contained"]["items"]} == {repo, "scanned"}
    wait_until("the match", lambda: "CVE-2099-1" in str(admin.must("GET", "/advisory-matches")))

    assert admin.api("PUT", f"/scans/{amd['digest']}?vulnerabilities=true", {"no": "report"}).status == 400
    assert version(admin, "scanned", f"{repo}/base")["finding_count"] == 1
    admin.must("PUT", f"/scans/{amd['digest']}?vulnerabilities=true", cyclonedx(purl))
    assert "severity" not in version(admin, "scanned", f"{repo}/base")


def test_a_target_refuses_findings_and_unknown_contents_until_they_are_waived(bench):
    admin, source = bench.admin, bench.repository("docker")
    target = bench.repository("docker", advisories={"refuse_from": "high", "refuse_unknown_contents": True})
    advisory = advise(admin, "gated")
    bare = image(admin, f"{source}/web", "bare")
    attach(admin, f"{source}/web", cyclonedx("pkg:npm/gated@1.0.0"), subject=image(admin, f"{source}/web"))

    def promote(tag):
        return admin.api(
            "POST", f"/repositories/{source}/copy", {"to": target, "package": "web", "version": tag}
        )

    for tag, waived in ("1", advisory), ("bare", bare["digest"]):  # at once, before the SBOM is read
        refusal = promote(tag)
        assert (refusal.status, waived in refusal.json()["message"]) == (403, True), refusal
        assert admin.repo("GET", f"/v2/{target}/web/manifests/{tag}").status == 404
        admin.must("POST", "/exceptions",
                   {"finding": True, "subject": waived, "repo": target, "reason": "accepted"})
        assert promote(tag).status == 200
    assert "unknown" in promote("bare").json()["warnings"][0]
    admin.must("POST", "/blocks", {"format": "npm", "package": "gated", "reason": "stolen"})
    assert promote("1").status == 403


def test_a_jar_does_not_pass_the_gate_without_its_sbom(bench):
    admin, source = bench.admin, bench.repository("maven")
    target = bench.repository("maven", advisories={"refuse_from": "critical"})
    advise(admin, "bundled")
    admin.put(f"/{source}/g/app/1/app-1.jar", b"jar")
    admin.put(
        f"/{source}/g/app/1/app-1-cyclonedx.json", json.dumps(cyclonedx("pkg:npm/bundled@1.0.0")).encode()
    )
    for order in {"path": "g/app/1/app-1.jar"}, {"path": "g"}, {"package": "g:app", "version": "1"}:
        assert admin.api("POST", f"/repositories/{source}/copy", {"to": target, **order}).status == 403
    assert version(admin, source, "g:app")["severity"] == "critical"
    assert admin.must("GET", f"/repositories/{source}/packages")["items"][0]["finding_count"] == 1
    assert "1.0.0" in gaps(admin, "npm:bundled@3.0.0")["versions"]
    assert "bundeld" in gaps(admin, "npm:bundeld")["names"]


def test_a_hosted_copy_is_reported(bench):
    admin, repo = bench.admin, bench.repository("maven")
    admin.put(f"/{repo}/org/copied/lib/1.0/lib-1.0.jar", b"jar")
    record = osv_record("GHSA-copied", "org.copied:lib", ecosystem="Maven")
    admin.must("POST", "/advisory-imports", {"records": [record]})
    answer = ask(admin, "GHSA-copied")
    assert (answer["verdict"], answer["hosted"]["total"], answer["stored"]["total"]) == (
        "possibly_affected",
        1,
        0,
    )
    assert f"{repo} (1)" in gaps(admin, "GHSA-copied")["archives"]
    wait_until(
        "the match", lambda: any(m.get("hosted") for m in admin.must("GET", "/advisory-matches")["items"])
    )


def plain_jar(manifest_lines="", properties=None):
    data = io.BytesIO()
    with zipfile.ZipFile(data, "w") as archive:
        archive.writestr("META-INF/MANIFEST.MF", f"Manifest-Version: 1.0\n{manifest_lines}")
        if properties:
            archive.writestr("META-INF/maven/g/a/pom.properties", properties)
    return data.getvalue()


@pytest.mark.long
@pytest.mark.parametrize("output", ["cyclonedx-json", "cyclonedx-xml"])
def test_a_jar_is_found_although_syft_has_guessed_its_group(make_node, output):
    admin = make_node().admin()
    make_repo(admin, "images")
    jars = {
        "bare_2.12-1.0.jar": plain_jar(),
        "Wrong-1.0.jar": plain_jar("Bundle-SymbolicName: com.other.module\n"),
        "right-1.0.jar": plain_jar("Implementation-Vendor-Id: org.real\n"),
        "stated-1.0.jar": plain_jar(properties="groupId=stated\nartifactId=stated\nversion=1.0\n"),
    }
    described, blobs = push_layer_image(admin, "images/web", layer_of(jars), "1")
    attach(admin, "images/web", syft_scan(described, blobs, output), subject=described)
    wait_until("it is read", lambda: ask(admin, "maven:stated:stated")["contained"]["total"])
    wanted = {
        "Wrong": ["may_resolve_to"],
        "bare_2.12": ["may_resolve_to"],
        "right": ["contains"],
        "stated": [],
    }
    records = [osv_record(f"GHSA-{name[:4]}", f"org.real:{name}", ecosystem="Maven") for name in wanted]
    records.append(osv_record("MAL-2099-1", "org.imitation:right", ecosystem="Maven"))
    admin.must("POST", "/advisory-imports", {"records": records})
    for name, relations in wanted.items():
        assert [i["relation"] for i in ask(admin, f"GHSA-{name[:4]}")["contained"]["items"]] == relations
    assert ask(admin, "maven:org.real:Wrong@2.0")["verdict"] == "none_found"
    ids = ["GHSA-Wron", "GHSA-bare", "GHSA-righ"]
    assert sorted(finding["id"] for finding in version(admin, "images")["findings"]) == ids
    wait_until(
        "the matches",
        lambda: {m["advisory"] for m in admin.must("GET", "/advisory-matches")["items"]} == set(ids),
    )


@pytest.mark.long
def test_a_blocked_range_finds_a_component_with_an_epoch(bench):
    admin, repo = bench.admin, bench.repository("docker")
    scan(admin, image(admin, f"{repo}/web"), "pkg:deb/debian/openssh@1:9.2p1-2")
    block = {"format": "deb", "package": "openssh", "versions": ">=8.5 <9.8", "reason": "flaw"}
    admin.must("POST", "/blocks", block)
    assert version(admin, repo).get("severity") == "critical"


@pytest.mark.long
def test_a_scan_covers_only_the_types_that_it_lists(bench):
    admin, repo = bench.admin, bench.repository("docker")
    described = image(admin, f"{repo}/web")
    scan(admin, described, "pkg:rpm/rare/a@1-1", "pkg:swift/b@1.0.0")
    admin.must("PUT", f"/scans/{described['digest']}?vulnerabilities=true", cyclonedx("pkg:swift/b@1.0.0"))
    [gap] = version(admin, repo)["contents"]["unchecked"]
    assert gap == "not covered by any advisory source or scan: rpm"


@pytest.mark.long
def test_the_scanner_of_one_team_cannot_declare_the_image_of_another_clean(bench, tmp_path):
    admin, repo = bench.admin, bench.repository("docker")
    described = image(admin, f"{repo}/web")
    scan(admin, described, "pkg:swift/b@1.0.0", vulnerability="CVE-2099-7")
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    cli("role", "put", "team", "api_scan_permissions=write", f"{bench.repository('docker')}=read")
    admin.put_user("team", roles=["team"])
    team, path = bench.node.client().login("team"), f"/scans/{described['digest']}?vulnerabilities=true"
    assert team.api("PUT", path, cyclonedx("pkg:swift/b@1.0.0")).status == 403
    assert version(admin, repo)["finding_count"] == 1


def test_a_deleted_jar_that_was_downloaded_leaves_a_gap(make_node):
    admin, question = make_node().admin(), "npm:bundled"
    admin.must("PUT", "/repositories/jars", {"repo": {"type": "maven", "storage": "default"}})
    admin.put("/jars/g/app/1/app-1.jar", b"jar")
    admin.put("/jars/g/app/1/app-1-cyclonedx.json", json.dumps(cyclonedx("pkg:npm/bundled@1.0.0")).encode())
    admin.get("/jars/g/app/1/app-1.jar")
    wait_until("the download", lambda: pullers(admin, question))
    assert "archives" not in gaps(admin, question)
    admin.must("DELETE", "/repositories/jars")
    wait_until("the gap", lambda: "later deleted" in gaps(admin, question).get("archives", ""))


@pytest.mark.long
def test_what_is_taken_away_later_leaves_a_gap(make_node):
    admin = make_node().admin()
    make_repo(admin, "images")
    advisory = advise(admin, "taken")
    sbom = attach(admin, "images/web", cyclonedx("pkg:npm/taken@1.0.0"), subject=image(admin, "images/web"))
    wait_until("it is read", lambda: ask(admin, advisory)["contained"]["total"])
    later = "2026-01-01T00:00:00Z"
    withdrawn = osv_record(advisory, "taken") | {"modified": later, "withdrawn": later}
    admin.must("POST", "/advisory-imports", {"records": [withdrawn]})
    assert "severity" not in version(admin, "images")
    assert admin.repo("DELETE", f"/v2/images/web/manifests/{sbom['digest']}").status == 202
    assert "images" in gaps(admin, "npm:taken")

    whole, _, _ = two_platforms(admin, "images/brief")
    pull(admin, "images/brief", "cached", "1")
    admin.must("DELETE", "/repositories/images")
    wait_until("the gap", lambda: "deleted" in gaps(admin, "npm:taken"))
    [download] = ask(admin, f"docker:brief@{whole['digest']}")["downloads"]["items"]
    assert download["token_label"] == "cached"


@pytest.mark.long
def test_the_console(make_node, tmp_path):
    node, export = make_node(), tmp_path / "affected.csv"
    admin = node.admin()
    make_repo(admin, "production", advisories={"refuse_from": "high", "refuse_unknown_contents": True})
    for repo in "staging", "old":
        make_repo(admin, repo)
        _, amd, arm = two_platforms(admin, f"{repo}/{repo}-web")
        scan(admin, amd, "pkg:apk/a/b@1-r0")
        scan(admin, arm, "pkg:npm/shown@1.0.0")
        pull(admin, f"{repo}/{repo}-web", repo, "1", arm["digest"])
    advisory, bare = advise(admin, "shown"), image(admin, "staging/bare")
    put_npm(admin)
    publish(admin, "shown", "1.0.0")
    wait_until(
        "the pulls",
        lambda: [p["platform"] for p in ask(admin, advisory)["pulls"]["items"]] == ["linux/arm64"] * 2,
    )
    admin.must("DELETE", "/repositories/old")
    admin.must("PATCH", "/repositories/staging", {"repo": {"pulls": {"refuse_from": "high"}}})
    use("findings", [node], tmp_path, advisory=advisory, bare=bare["digest"], csv=str(export))
    rows = {row["kind"]: row for row in csv.DictReader(export.read_text("utf-8-sig").splitlines())}
    assert (rows["verdict"]["reason"], rows["hosted"]["package"]) == ("affected", "shown")
    assert rows["pulls"]["platform"] == rows["contains"]["platforms"] == "linux/arm64"
    for name in "staging-web", "bare":
        admin.must(
            "POST", "/repositories/staging/copy", {"to": "production", "package": name, "version": "1"}
        )


@pytest.mark.long
def test_the_sweep_keeps_the_contents_of_deleted_images_only_for_their_pulls(make_node):
    node = make_node()
    admin = node.admin()
    make_repo(admin, "images")
    for name in "pulled", "unused":
        described = image(admin, f"images/{name}")
        attach(admin, f"images/{name}", cyclonedx(f"pkg:npm/{name}@1.0.0"), subject=described)
        scan(admin, described, f"pkg:npm/{name}-scan@1.0.0")
        wait_until("it is read", lambda name=name: ask(admin, f"npm:{name}")["contained"]["total"])
    pull(admin, "images/pulled", "cluster", "1")
    wait_until("the pull", lambda: pullers(admin, "npm:pulled"))
    delete_repository_for_good(admin, "images")

    def rows(query):
        with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db")) as db, db:
            return sorted(row[0] for row in db.execute(query))

    wait_until("the files are gone", lambda: not rows("SELECT path FROM artifact"))
    node.stop()
    rows("UPDATE content_kept SET check_ms = 2 - sign(repo_id)")  # a scan goes after its image
    admin = node.start().admin()
    wait_until("the sweep", lambda: rows("SELECT key FROM content_package") == ["pulled", "pulled-scan"])
    assert pullers(admin, "npm:pulled") == pullers(admin, "npm:pulled-scan") == ["cluster"]


@pytest.mark.long
def test_the_upgrade_reads_sboms_and_cached_images_again(make_cluster):
    cluster = make_cluster(prepare=lambda node: run_release(node, "0.4.0"))
    admin = cluster.nodes[0].admin()
    make_repo(admin, "images")
    _, amd, _ = two_platforms(admin, "images/web")
    purls = "pkg:apk/alpine/xz-libs@5.6.1-r0", "pkg:golang/a.example/jwt@v4.5.0#v4", "pkg:npm/old@1.0.0"
    attach(admin, "images/web", cyclonedx(*purls, "pkg:maven/lib/lib@1.0"), subject=amd)
    guessed = osv_record("GHSA-guessed", "org.real:lib", ecosystem="Maven")
    admin.must("POST", "/advisory-imports", {"records": [guessed]})
    advisory = advise(admin, "Old")
    mirror(admin, cluster.nodes[0].port, "mirror")
    pull(admin, "mirror/images/web", "cluster", "1", amd["digest"])
    wait_until("0.4.0 has misread it", lambda: ask(admin, "go:a.example/jwt")["contained"]["total"])
    replace_all(cluster.nodes, TODAY)
    admin = cluster.nodes[0].admin()
    wait_state(admin, "done")
    wait_until("it is read again", lambda: ask(admin, "apk:xz-libs")["contained"]["total"])
    assert ask(admin, "go:a.example/jwt")["contained"]["total"] == 0
    wait_until(
        "the platforms",
        lambda: (due(admin, "mirror"), due(admin, "images")) == (["linux/amd64"], ["linux/arm64"]),
    )
    assert [finding["id"] for finding in version(admin, "images")["findings"]] == [advisory, guessed["id"]]


@pytest.mark.long
def test_a_source_that_fails_freezes_or_is_dropped_is_a_gap(bench, make_node):
    admin = make_node().admin()
    make_repo(admin, "images")
    scan(admin, image(admin, "images/web"), "pkg:npm/clean@1.0.0")
    today = time.strftime("%Y-%m-%dT00:00:00Z", time.gmtime())
    for name in "ab":
        bench.up.files[f"{name}.zip"] = osv_zip([osv_record(f"GHSA-{name}", "other", modified=today)])
    bench.up.files["old.zip"] = osv_zip([osv_record("GHSA-old", "other")])
    bench.up.files["old-go.zip"] = osv_zip([osv_record("GO-old", "a.example/other", ecosystem="Go")])
    frozen = ["no recent advisories were found for npm; the sources may no longer be updated"]
    outdated = ["an advisory source is out of date"]
    for names, expected in ((["a"], []), ([], outdated), (["b"], []), (["b", "missing"], outdated),
                            (["old"], frozen), (["old", "old-go", "b"], [])):
        admin.must("PUT", "/settings/advisories", {"sources": [f"{bench.up.url}/{n}.zip" for n in names]})
        wait_until(f"the gaps with {names}",
                   lambda wanted=expected: version(admin, "images")["contents"]["unchecked"] == wanted)
        assert ("not up to date" in str(admin.must("GET", "/affected?q=GHSA-a"))) == (expected == outdated)
