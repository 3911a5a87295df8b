# SPDX-License-Identifier: Apache-2.0
"""The keys `pulls.*`: a repository refuses images that are vulnerable or have no scan."""

import concurrent.futures
import json
import subprocess
import time

import pytest

import image_kinds
import tools
from command_line import Cli
from images import INDEX, pushed
from oci import make_proxy, make_repo, manifest, push_blob
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import PASSWORD, USER, wait_until
from sboms import attach, cyclonedx, layer_of, npm_layer, push_layer_image
from scanners import syft_fixture

__all__ = ["syft_fixture"]
OPENSSL = "pkg:deb/debian/openssl@3.0.1-1"
HIGH, UNSCANNED = {"refuse_from": "high"}, {"refuse_unscanned": True}
PLACES = ["hosted", "proxy", "group of a hosted one", "group of a proxy", "member", "inner group"]


def push(admin, repo, tag="1", architecture="amd64"):
    """Scans go by digest, so each image has bytes of its own."""
    return push_layer_image(admin, f"{repo}/web", layer_of({repo: b""}), tag, architecture)[0]


def push_index(admin, repo):
    members = [push(admin, repo, None, architecture) for architecture in ("amd64", "arm64")]
    text = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": members})
    return pushed(admin, f"{repo}/web", text.encode(), "1", INDEX), *members


def scan(admin, image, severity=None, name="CVE-2099-1", **more):
    finding = {"id": name, "ratings": [{"severity": severity}], "affects": [{"ref": OPENSSL}]} | more
    report = cyclonedx(OPENSSL) | {"vulnerabilities": [finding] if severity else []}
    admin.must("PUT", f"/scans/{image['digest']}?vulnerabilities=true", report)


def list_packages(admin, image, *purls):
    """Stores what syft would report."""
    admin.must("PUT", f"/scans/{image['digest']}", cyclonedx(*purls))


def waive(admin, name, repo, **more):
    return admin.must("POST", "/exceptions",
                      {"finding": True, "subject": name, "repo": repo, "reason": "test"} | more)["id"]


def pull(client, name, reference="1", method="GET", **headers):
    return client.repo(method, f"/v2/{name}/manifests/{reference}", headers=headers)


def refusal(client, name, reference="1"):
    """The message, or None if the pull succeeds."""
    answer = pull(client, name, reference)
    if answer.status == 200:
        return None
    (error,) = answer.json()["errors"]
    assert (answer.status, error["code"]) == (403, "DENIED"), answer
    return error["message"]


def due(admin, repo, query=""):
    return {item["digest"] for item in admin.must("GET", f"/scans/due?repository={repo}{query}")["items"]}


@pytest.fixture(name="reader", scope="module")
def reader_fixture(shared_node):
    node, admin = shared_node
    admin.put_role("pullers", {"*": ["read"]})
    admin.put_user("puller", roles=["pullers"])
    return node.client().login("puller")


class Place:
    """Images are pushed to `origin`, kept in `holder`, and pulled as `name`. `owner` has the rule."""

    def __init__(self, bench, kind, rule):
        def keys(*kinds):
            return {"pulls": rule} if kind in kinds else {}

        def group(member, **more):
            return bench.repository("docker-group", members=[member], **more)

        self.origin = self.holder = bench.repository("docker", **keys("hosted", "member"))
        self.image = "web"
        if "proxy" in kind:
            self.holder, self.image = f"{self.origin}-p", f"{self.origin}/web"
            url, account = f"http://127.0.0.1:{bench.node.port}", {"username": USER, "password": PASSWORD}
            make_proxy(bench.admin, self.holder, url, remote=account, **keys("proxy"))
        self.repo = self.owner = self.holder
        if "group" in kind:
            self.repo = self.owner = group(self.holder, pulls=rule)
        if kind in {"member", "inner group"}:
            self.repo = group(self.repo)
        self.name = f"{self.repo}/{self.image}"


@pytest.mark.parametrize("kind", PLACES)
def test_findings_refuse_a_pull_until_they_are_waived_or_gone(bench, reader, kind):
    admin, place = bench.admin, Place(bench, kind, HIGH)
    image = push(admin, place.origin)
    (layer,) = pull(reader, place.name).json()["layers"]
    reader.get(f"/v2/{place.name}/blobs/{layer['digest']}")  # A proxy lists an image once it has a layer.
    scan(admin, image, "medium")
    assert refusal(reader, place.name) is None
    scan(admin, image, "critical")
    message = refusal(reader, place.name)
    assert "CVE-2099-1 (critical) in openssl" in message
    assert refusal(admin, place.name, image["digest"]) == message
    for reference in "1", image["digest"]:
        assert pull(reader, place.name, reference, "HEAD").status == 403

    page = admin.must("GET", f"/repositories/{place.repo}/packages/{place.image}?version=1")
    assert page["versions"][0]["pull_refusal"] == message
    for question in f"url=/v2/{place.name}/manifests/1", f"repository={place.repo}&package={place.image}:1":
        assert message in admin.must("GET", f"/explain?{question}")["summary"]

    waiver = waive(admin, "CVE-2099-1", place.owner)
    assert refusal(reader, place.name) is None
    admin.must("DELETE", f"/exceptions/{waiver}")
    assert refusal(reader, place.name) == message
    scan(admin, image)
    assert refusal(reader, place.name) is None


def test_only_a_scanner_passes_and_pushes_go_on(bench, reader):
    admin, repo = bench.admin, bench.repository("docker", pulls=HIGH)
    image, name = push(admin, repo), f"{repo}/web"
    scan(admin, image, "high")
    claims = {"Pantera-Purpose": "scan", "User-Agent": "trivy/0.70.0"}
    assert [pull(client, name, **claims).status for client in (admin, reader)] == [200, 403]
    assert pull(admin, name, image["digest"], "HEAD").status == 200
    assert push(admin, repo, "2") == image
    target = bench.repository("docker", advisories={"refuse_unknown": True})
    admin.must("POST", f"/repositories/{repo}/copy", {"to": target, "package": "web", "version": "1"})
    assert refusal(reader, f"{target}/web") is None


def test_dockers_head_is_a_pull_even_if_its_user_may_push(bench):
    admin, repo = bench.admin, bench.repository("docker", pulls=HIGH)
    scan(admin, push(admin, repo), "high")
    docker = {"User-Agent": "docker/20.10.24 go/go1.19.8 os/linux"}
    assert pull(admin, f"{repo}/web", method="HEAD", **docker).status == 403
    token = admin.repo("GET", f"/v2/token?scope=repository:{repo}/web:push,pull").json()["token"]
    assert pull(bench.node.client(token=token), f"{repo}/web", method="HEAD", **docker).status == 200


def test_a_foreign_layer_exempts_an_image_from_no_rule(bench, reader):
    admin, repo = bench.admin, bench.repository("docker", pulls=HIGH | UNSCANNED)
    name = f"{repo}/web"
    image = image_kinds.push(admin, name, base=[image_kinds.FOREIGN])
    module = image_kinds.push(admin, name, None, **image_kinds.UNSCANNABLE["wasm"])
    image_kinds.push_index(admin, name, [module, image], "index")
    advice = f"another server, so ask an administrator to allow the finding {image['digest']}"
    for tag in "1", "index":
        assert advice in refusal(reader, name, tag)
    assert due(admin, repo) == set()
    target = bench.repository("docker", advisories={"refuse_unknown_contents": True})
    copy = {"to": target, "package": "web", "version": "index"}
    assert admin.api("POST", f"/repositories/{repo}/copy", copy).status == 403

    waive(admin, image["digest"], repo)
    assert [refusal(reader, name, tag) for tag in ("1", "index")] == [None, None]
    import_records(admin, osv_record("GHSA-foreign", "foreign", severity=CRITICAL))
    attach(admin, name, cyclonedx("pkg:npm/foreign@1.0.0"), subject=image)
    assert "GHSA-foreign" in wait_until("the SBOM is read", lambda: refusal(reader, name))


@pytest.mark.parametrize("disguise", ["referrer", "attestation"])
def test_a_promotion_checks_every_image_that_it_brings_along(bench, disguise):
    admin, repo = bench.admin, bench.repository("docker")
    name, target = f"{repo}/web", bench.repository("docker", advisories=HIGH)
    clean = image_kinds.push(admin, name)
    if disguise == "referrer":
        other = image_kinds.push(admin, name, None, subject=clean)
    else:
        other = image_kinds.push(admin, name, None)
        about = {"annotations": {"vnd.docker.reference.digest": clean["digest"]}}
        image_kinds.push_index(admin, name, [clean, other | about])
    scan(admin, clean)
    copy = {"to": target, "package": "web", "version": "1"}
    for severity, status in ("high", 403), (None, 200):
        scan(admin, other, severity)
        answer = admin.api("POST", f"/repositories/{repo}/copy", copy)
        assert answer.status == status, answer


def test_only_fixed_and_advisories_with_several_cves(bench, reader):
    admin, repo = bench.admin, bench.repository("docker", pulls=HIGH | {"only_fixed": True})
    image, name = push(admin, repo), f"{repo}/web"
    scan(admin, image, "high", affects=[{"ref": OPENSSL, "versions": [{"version": "3.0.1-1"}]}])
    assert refusal(reader, name) is None
    scan(admin, image, "high", "DSA-1-1", references=[{"id": "CVE-2099-2"}, {"id": "CVE-2099-3"}])
    waive(admin, "CVE-2099-2", repo)
    assert "DSA-1-1" in refusal(reader, name)
    waive(admin, "CVE-2099-3", repo)
    assert refusal(reader, name) is None


def test_a_list_of_packages_is_not_a_vulnerability_check(bench, reader):
    admin, place = bench.admin, Place(bench, "group of a hosted one", HIGH | UNSCANNED)
    without_severity = bench.repository("docker-group", members=[place.origin], pulls=UNSCANNED)
    image = push(admin, place.origin)
    import_records(admin, osv_record("GHSA-other", "other"), osv_record("DSA-9", "x", ecosystem="Debian:12"))
    for purl in OPENSSL, "pkg:apk/alpine/musl@1-r0", "pkg:rpm/fedora/bash@5-1", "pkg:gem/rack@1.0", "invalid":
        list_packages(admin, image, "pkg:npm/covered@1.0.0", purl)
        assert "`pantera scan --tool trivy`" in str(refusal(reader, place.name)), purl
        assert refusal(reader, f"{without_severity}/web") is None

    message = refusal(reader, place.name)
    assert message.endswith(image["digest"])
    page = admin.must("GET", f"/repositories/{place.repo}/packages/web?version=1")
    assert page["versions"][0]["pull_refusal"] == message
    assert message in admin.must("GET", f"/explain?repository={place.repo}&package=web:1")["summary"]
    assert due(admin, place.origin) == set()
    assert due(admin, place.origin, "&vulnerabilities=true") == {image["digest"]}
    scan(admin, image)
    list_packages(admin, image, OPENSSL)
    assert refusal(reader, place.name) is None


def test_a_list_is_enough_while_a_source_covers_it(make_node):
    admin = make_node().admin()
    make_repo(admin, "images", pulls=HIGH | UNSCANNED)
    list_packages(admin, push(admin, "images"), "pkg:npm/covered@1.0.0")
    assert "UNSCANNED" in str(refusal(admin, "images/web"))
    record, later = osv_record("GHSA-other", "other"), "2026-01-01T00:00:00Z"
    import_records(admin, record)
    assert refusal(admin, "images/web") is None
    import_records(admin, record | {"modified": later, "withdrawn": later})
    assert "UNSCANNED" in str(refusal(admin, "images/web"))


@pytest.mark.parametrize("subject", ["index", "platform"])
def test_the_packages_of_an_attached_sbom_need_a_check_too(bench, reader, subject):
    admin, place = bench.admin, Place(bench, "hosted", HIGH | UNSCANNED)
    index, *platforms = push_index(admin, place.origin)
    import_records(admin, osv_record("GHSA-other", "other"))
    for platform in platforms:
        list_packages(admin, platform, "pkg:npm/covered@1.0.0")
    assert refusal(reader, place.name) is None
    attach(admin, place.name, cyclonedx(OPENSSL), subject=index if subject == "index" else platforms[1])
    assert "UNSCANNED" in wait_until("the SBOM is read", lambda: refusal(reader, place.name))
    for platform in platforms:
        scan(admin, platform)
    assert refusal(reader, place.name) is None


def test_an_unscanned_image_of_a_proxy_is_refused_and_becomes_due(bench, reader):
    admin, place = bench.admin, Place(bench, "proxy", UNSCANNED)
    _, intel, arm = push_index(admin, place.origin)
    assert "pantera scan" in refusal(reader, place.name)
    assert due(admin, place.holder) == {intel["digest"], arm["digest"]}
    assert pull(admin, place.name, intel["digest"], **{"Pantera-Purpose": "scan"}).status == 200
    scan(admin, intel)
    assert arm["digest"] in refusal(reader, place.name, arm["digest"])
    assert [refusal(reader, place.name, reference) for reference in ("1", intel["digest"])] == [None, None]
    assert due(admin, place.holder) == {arm["digest"]}


@pytest.mark.long
@pytest.mark.parametrize("kind", PLACES)
def test_an_index_is_refused_with_any_of_its_platforms(bench, reader, kind):
    admin, place = bench.admin, Place(bench, kind, HIGH | UNSCANNED)
    index, intel, arm = push_index(admin, place.origin)

    def reasons():
        said = [refusal(reader, place.name, each["digest"]) for each in (intel, arm, index)]
        assert refusal(reader, place.name) == said[2]
        return [message and message.split(":")[0] for message in said]

    assert reasons() == ["UNSCANNED"] * 3
    for platform in intel, arm:
        list_packages(admin, platform, OPENSSL)
    assert reasons() == ["UNSCANNED"] * 3
    scan(admin, intel)
    assert reasons() == [None, "UNSCANNED", None if "proxy" in kind else "UNSCANNED"]
    scan(admin, arm, "high")
    assert reasons() == [None, "VULNERABLE", "VULNERABLE"]
    scan(admin, arm)
    assert reasons() == [None] * 3


@pytest.mark.long
@pytest.mark.parametrize("kind", ["hosted", "group of a proxy"])
def test_what_cannot_be_scanned_stays_readable(bench, reader, kind):
    admin, place = bench.admin, Place(bench, kind, HIGH | UNSCANNED)
    image, name = push(admin, place.origin), f"{place.origin}/web"
    sbom = attach(admin, name, cyclonedx(OPENSSL), subject=image)
    signature_tag = image["digest"].replace(":", "-") + ".sig"
    attach(admin, name, {}, "application/vnd.dev.cosign.simplesigning.v1+json", tag=signature_tag)
    config = push_blob(admin, name, b'{"name": "web"}') | {
        "mediaType": "application/vnd.cncf.helm.config.v1+json"
    }
    chart = push_blob(admin, name, b"chart") | {
        "mediaType": "application/vnd.cncf.helm.chart.content.v1.tar+gzip"
    }
    pushed(admin, name, manifest(config, [chart]), "chart")
    for reference in sbom["digest"], signature_tag, "chart":
        assert refusal(reader, place.name, reference) is None
    assert "UNSCANNED" in refusal(reader, place.name)
    assert due(admin, place.holder) == {image["digest"]}
    waive(admin, image["digest"], place.owner)
    assert refusal(reader, place.name) is None


@pytest.mark.long
def test_changes_apply_at_once_on_every_node(cluster):
    first, *others = (node.admin() for node in cluster.nodes)
    make_repo(first, "images")
    image = push(first, "images")
    first.must("PUT", f"/scans/{image['digest']}", cyclonedx("pkg:npm/inside@1.0.0"))

    def refused():
        with concurrent.futures.ThreadPoolExecutor(12) as pool:
            clients = [node.admin() for node in cluster.nodes * 4]
            (answer,) = set(pool.map(lambda client: refusal(client, "images/web") is not None, clients))
        return answer

    assert not refused()
    first.must("PATCH", "/repositories/images", {"repo": {"pulls": HIGH}})
    assert not refused()
    import_records(
        others[0], osv_record("GHSA-inside", "inside", "introduced 0, fixed 2.0.0", severity=CRITICAL)
    )
    assert refused()
    end = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() + 8))
    waive(others[1], "GHSA-inside", "images", expires=end)
    assert not refused()
    wait_until("the waiver has ended", lambda: refusal(first, "images/web"), pause=0.5)
    assert refused()
    first.must("PUT", f"/scans/{image['digest']}", cyclonedx("pkg:npm/inside@2.0.0"))
    assert not refused()


@pytest.mark.long
def test_real_clients_print_the_reason_and_can_push(bench, syft, tmp_path):
    admin, place = bench.admin, Place(bench, "proxy", UNSCANNED)
    push_layer_image(admin, f"{place.origin}/web", npm_layer({place.origin: "1.0.0"}), "1")
    host, account = f"127.0.0.1:{bench.node.port}", f"{USER}:{PASSWORD}"
    crane = tools.script("conda-install", "image-clients", "crane=0.21", "cosign=3.0") + "/crane"
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()

    def run(*words):
        done = subprocess.run(words, env=cli.environment({}), capture_output=True, text=True, check=False)
        return done.returncode, done.stderr

    run(crane, "auth", "login", host, "-u", USER, "-p", PASSWORD)
    source, layout = f"{host}/{place.name}:1", f"oci:{tmp_path}/layout:1"
    skopeo = ["skopeo", "--insecure-policy", "copy"]
    pulls = [
        [*skopeo, "--src-tls-verify=false", "--src-creds", account, f"docker://{source}", layout],
        [crane, "pull", source, f"{tmp_path}/image.tar"],
    ]
    for words in pulls:
        code, said = run(*words)
        assert code != 0
        assert "Try again after the next run of `pantera scan --tool trivy`" in said
    cli("scan", "--repo", place.holder, "--program", syft, "--repo-url", f"http://{host}")
    assert [run(*words)[0] for words in pulls] == [0, 0]

    strict = bench.repository("docker")
    cli(
        "repo", "create", strict, "docker", "--set=pulls.refuse_from=low", "--set=pulls.refuse_unscanned=true"
    )
    for tag in "1", "1", "2":
        target = f"{host}/{strict}/web:{tag}"
        assert run(crane, "push", f"{tmp_path}/image.tar", target)[0] == 0
        assert (
            run(*skopeo, "--dest-tls-verify=false", "--dest-creds", account, layout, f"docker://{target}")[0]
            == 0
        )
    assert "Pulls are blocked: UNSCANNED" in cli("package", "show", strict, "web", "2")
    assert "UNSCANNED" in cli("explain", strict, "web:2")
    assert "refuse_unscanned: true" in cli("config", "export")
    cli("export", strict, "exported", "--repo-url", f"http://{host}")
