# SPDX-License-Identifier: Apache-2.0
"""An image must not look clean, or pass a gate, because of what its SBOM or its scan leaves out."""

import pytest

from fake_clock import stopped_replica
from npm_kit import publish
from oci import make_proxy, make_repo
from osv_feeds import import_records, osv_record
from pantera import PASSWORD, USER, wait_until
from sboms import attach, cyclonedx, push_layer_image

pytestmark = pytest.mark.long
OPENSSL = "pkg:deb/debian/openssl@3.0.1-1"
INSTALLED = {"version": "3.0.1-1", "status": "affected"}


def push(admin, repo):
    return push_layer_image(admin, f"{repo}/web", repo.encode(), "1")[0]


def scan(admin, image, purls, *vulnerabilities):
    report = cyclonedx(*purls) | {"vulnerabilities": vulnerabilities}
    admin.must("PUT", f"/scans/{image['digest']}?vulnerabilities=true", report)


def flaw(purl, severity, **target):
    return {"id": "CVE-2099-1", "ratings": [{"severity": severity}], "affects": [{"ref": purl, **target}]}


def promote(admin, source, target):
    return admin.api("POST", f"/repositories/{source}/copy", {"to": target, "package": "web", "version": "1"})


def warnings(admin, source, target):
    answer = promote(admin, source, target)
    assert answer.status == 200, answer
    return " ".join(answer.json().get("warnings", []))


def due(admin, repo):
    return [item["reason"] for item in admin.must("GET", f"/scans/due?repository={repo}")["items"]]


@pytest.fixture(name="node")
def node_fixture(make_node):
    node = make_node()
    make_repo(node.admin(), "staging")
    make_repo(node.admin(), "production", advisories={"refuse_from": "high"})
    import_records(node.admin(), osv_record("GHSA-other", "other"))
    return node


def test_an_sbom_of_only_the_application_leaves_the_base_image_to_a_scan(node):
    admin = node.admin()
    image = push(admin, "staging")

    def answers():
        gaps = admin.must("GET", "/affected?q=deb:openssl")["unchecked"]
        return ["base image" in str(a) for a in (gaps, due(admin, "staging"))]

    attach(admin, "staging/web", cyclonedx("pkg:npm/app@1.0.0"), subject=image)
    assert "base image" in warnings(admin, "staging", "production")
    assert answers() == [True, True]
    scan(admin, image, ["pkg:npm/app@1.0.0"])
    assert warnings(admin, "staging", "production") == ""
    assert answers() == [False, False]


def test_only_a_finding_shows_that_a_scanner_knows_the_distribution(node):
    admin, library = node.admin(), "pkg:npm/lib@1.0.0"
    image = push(admin, "staging")
    scan(admin, image, [OPENSSL, library], flaw(library, "low"))
    assert "reports nothing for deb" in warnings(admin, "staging", "production")
    scan(admin, image, [OPENSSL, library], flaw(OPENSSL, "low"))
    assert warnings(admin, "staging", "production") == ""


def test_an_uploaded_report_is_found_by_the_cves_that_it_links_to(bench):
    admin, repo = bench.admin, bench.repository("docker")
    links = [{"url": "https://vendor.example/security/cve/CVE-2099-7001/"}]
    findings = [flaw(OPENSSL, "low") | {"id": name} for name in ("SUSE-SU-2099:1-1", "ALAS-2099-1")]
    scan(admin, push(admin, repo), [OPENSSL], findings[0] | {"advisories": links}, findings[1])
    answer = admin.must("GET", "/affected?q=CVE-2099-7001")
    assert [item["repository"] for item in answer["contained"]["items"]] == [repo]
    assert [gap["message"].split(": ")[1] for gap in answer["unchecked"] if gap["kind"] == "ids"] == [
        "ALAS-2099-1"
    ]


def test_an_old_scan_is_a_gap(node):
    scan(node.admin(), push(node.admin(), "staging"), [OPENSSL], flaw(OPENSSL, "low"))
    with stopped_replica(node) as db:
        db.execute("UPDATE content_file SET scanned_ms = scanned_ms - 8 * 86400000 WHERE scanned_ms")
    assert "8 days old" in warnings(node.admin(), "staging", "production")


@pytest.mark.parametrize(
    "versions, status, said",
    [
        ([], 403, "CVE-2099-1"),
        ([INSTALLED], 200, ""),
        ([INSTALLED, {"range": "vers:deb/>=3.0.7-1", "status": "unaffected"}], 403, "fixed in 3.0.7-1"),
        ([INSTALLED, {"range": "later ones", "status": "unaffected"}], 403, "CVE-2099-1"),
    ],
    ids=["silent", "unfixed", "range", "unreadable"],
)
def test_only_fixed_spares_a_finding_only_if_it_is_known_to_have_no_fix(bench, versions, status, said):
    admin, source = bench.admin, bench.repository("docker")
    target = bench.repository("docker", advisories={"refuse_from": "high", "only_fixed": True})
    scan(admin, push(admin, source), [OPENSSL], flaw(OPENSSL, "critical", versions=versions))
    answer = promote(admin, source, target)
    assert answer.status == status and said in str(answer.json()), answer


def test_a_scan_does_not_hide_the_fix_that_an_advisory_names(bench):
    admin, source, purl = bench.admin, bench.repository("docker"), "pkg:npm/twice@1.0.0"
    target = bench.repository("docker", advisories={"refuse_from": "high", "only_fixed": True})
    import_records(admin, osv_record("CVE-2099-1", "twice", "introduced 0, fixed 2.0.0"))
    scan(admin, push(admin, source), [purl], flaw(purl, "critical", versions=[{"version": "1.0.0"}]))
    assert "fixed in 2.0.0" in str(promote(admin, source, target).json())


@pytest.mark.parametrize(
    "name, status", [("evil", 403), ("banned", 403), ("once-evil", 200), ("once-banned", 200), ("ours", 200)]
)
def test_a_component_without_a_version_has_the_findings_of_all_versions(bench, name, status):
    admin, source = bench.admin, bench.repository("docker")
    target = bench.repository("docker", advisories={"refuse_from": "high"})
    publish(admin, "ours", "1.0.0", bench.repository("npm"))
    import_records(admin, osv_record("MAL-1", "evil"), osv_record("MAL-2", "ours"))
    import_records(admin, osv_record("MAL-3", "once-evil", "introduced 0, fixed 2.0.0"))
    bench.block(format="npm", package="banned")
    bench.block(format="npm", package="once-banned", versions="<2.0.0")
    scan(admin, push(admin, source), [f"pkg:npm/{name}"])
    answer = promote(admin, source, target)
    assert answer.status == status, answer
    assert ("without a version" in str(answer.json())) == (status == 200)


def test_a_gate_takes_the_exemptions_of_its_own_repository(bench):
    admin, research = bench.admin, bench.repository("docker")
    production, lab = (bench.repository("docker", advisories={"refuse_from": "high"}) for _ in range(2))
    scan(admin, push(admin, research), ["pkg:npm/stolen@1.0.0"])
    block = {"format": "npm", "package": "stolen", "reason": "worm", "exempt": [research, lab]}
    admin.must("POST", "/blocks", block)
    assert [promote(admin, research, target).status for target in (production, lab)] == [403, 200]


@pytest.mark.parametrize("is_cached", [False, True])
def test_an_image_is_not_due_while_a_block_refuses_its_download(bench, is_cached):
    admin, repo, name = bench.admin, bench.repository("docker"), "web"
    digest = push(admin, repo)["digest"]
    if is_cached:
        account = {"username": USER, "password": PASSWORD}
        make_proxy(admin, "cache", f"http://127.0.0.1:{bench.node.port}", remote=account)
        repo, name = "cache", f"{repo}/web"
        admin.get(f"/v2/{repo}/{name}/manifests/1")
    wait_until("it is read", lambda: due(admin, repo) == ["no SBOM is attached"])
    whole = {"format": "docker", "package": name}
    for subject in {"digest": digest}, whole, whole | {"versions": digest}, whole | {"versions": "1"}:
        block = admin.must("POST", "/blocks", subject | {"reason": "backdoor"})
        answer = admin.api("GET", f"/scans/due?repository={repo}")
        is_refused = admin.repo("GET", f"/v2/{repo}/{name}/manifests/{digest}").status == 403
        admin.must("DELETE", f"/blocks/{block['id']}")
        assert answer.json()["total"] == int(not is_refused), subject
        assert (f"{repo}/{name}" in answer.headers.get("pantera-warning", "")) == is_refused
