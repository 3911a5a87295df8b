# SPDX-License-Identifier: Apache-2.0
"""The findings of what images contain: pages, matches, scans, pulls, gaps, and the gate of a promotion."""

import contextlib
import csv
import json
import sqlite3
from urllib.parse import quote

import pytest

from browser import use
from command_line import NOT_FOUND, Cli
from format_bench import bench_fixture, shared_node
from images import INDEX, pushed
from npm_kit import publish, put_npm
from oci import make_proxy, make_repo, manifest, push_blob
from osv_feeds import CRITICAL, osv_record
from pantera import PASSWORD, USER, wait_until
from sboms import CONFIG, attach, cyclonedx
from upgrades import TODAY, replace, run_previous, wait_state
from webhook_receiver import Receiver

__all__ = ["bench_fixture", "shared_node"]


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
    assert shown["contents"]["unchecked"] == ["no source of advisories and no scan covers: apk"]
    assert admin.must("GET", f"/repositories/{repo}/packages")["items"][0]["severity"] == "critical"
    assert "apk" in gaps(admin, advisory)["ecosystems"]


def test_commands_and_chats_show_findings_and_gaps(bench, tmp_path):
    admin, repo = bench.admin, bench.repository("docker")
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()
    advisory, described = advise(admin, "printed"), image(admin, f"{repo}/web")
    assert cli("package", "list", repo).split()[-1] == "unknown"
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
        admin.must("POST", "/waivers", {"advisory": waived, "repo": target, "reason": "accepted"})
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
    admin.must("DELETE", "/repositories/images")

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
    cluster = make_cluster(prepare=run_previous)
    admin = cluster.nodes[0].admin()
    make_repo(admin, "images")
    _, amd, _ = two_platforms(admin, "images/web")
    purls = "pkg:apk/alpine/xz-libs@5.6.1-r0", "pkg:golang/a.example/jwt@v4.5.0#v4", "pkg:npm/old@1.0.0"
    attach(admin, "images/web", cyclonedx(*purls), subject=amd)
    advisory = advise(admin, "Old")
    mirror(admin, cluster.nodes[0].port, "mirror")
    pull(admin, "mirror/images/web", "cluster", "1", amd["digest"])
    wait_until("0.4.0 has misread it", lambda: ask(admin, "go:a.example/jwt")["contained"]["total"])
    replace(cluster.nodes[0], TODAY)
    admin = cluster.nodes[0].admin()
    assert ask(admin, "npm:old")["contained"]["total"] == 1
    assert "upgrade" in gaps(admin, "apk:xz-libs")
    assert version(admin, "images")["contents"]["known"] is False
    for node in cluster.nodes[1:]:
        replace(node, TODAY)
    wait_state(admin, "done")
    wait_until("it is read again", lambda: ask(admin, "apk:xz-libs")["contained"]["total"])
    assert ask(admin, "go:a.example/jwt")["contained"]["total"] == 0
    wait_until(
        "the platforms",
        lambda: (due(admin, "mirror"), due(admin, "images")) == (["linux/amd64"], ["linux/arm64"]),
    )
    assert [finding["id"] for finding in version(admin, "images")["findings"]] == [advisory]
