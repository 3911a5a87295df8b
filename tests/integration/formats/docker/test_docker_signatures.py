# SPDX-License-Identifier: Apache-2.0
"""A repository with trusted_keys accepts only images that one of those keys has signed."""

import json
import os
import subprocess

import pytest

import tools
from command_line import Cli
from fake_clock import stopped_replica
from image_kinds import CONFIG, UNSCANNABLE, push, push_index, push_platforms
from oci import OCI_INDEX, OCI_MANIFEST, code_of, expect, manifest, push_blob, referrers, sha, tags
from pantera import PASSWORD, USER
from sboms import layer_of
from signed_images import (
    PAYLOAD,
    Key,
    PrehashingKey,
    attach_bundle,
    attach_by_tag,
    attest_sbom,
    bundle,
    cosign_tag,
    sign,
    subject_of,
)

FORMS = pytest.mark.parametrize("form", ["tag", "bundle"])
RULE = "accepts only signed images"
UNSIGNED, ATTESTED = "has no signature", "such as a signed SBOM, but no signature"
OTHER_KEY, OTHER_DIGEST = "not with a key in trusted_keys", "made for another digest"


class SignedPromotion:
    """The image `app` in a staging repository, and a production repository that trusts `keys`."""

    def __init__(self, bench, keys):
        self.bench, self.admin = bench, bench.admin
        self.staging, self.production = bench.repository("docker"), bench.repository("docker")
        self.source, self.target = f"{self.staging}/app", f"{self.production}/app"
        assert self.trust(keys).status == 200

    def trust(self, keys):
        repo = {"type": "docker", "storage": "default", "keep_deleted": "14d"}
        repo |= {} if keys is None else {"trusted_keys": keys}
        return self.admin.api("PUT", f"/repositories/{self.production}", {"repo": repo})

    def promote(self, version="1", source=None, **more):
        order = {"to": self.production, "package": "app", "version": version, **more}
        return self.admin.api("POST", f"/repositories/{source or self.staging}/copy", order)

    def has(self, reference):
        return self.admin.repo("GET", f"/v2/{self.target}/manifests/{reference}").status == 200

    def put(self, data, reference, name=None, kind=OCI_MANIFEST):
        path = f"/v2/{name or self.target}/manifests/{reference}"
        return self.admin.repo("PUT", path, data, {"Content-Type": kind})


def assert_rejected(answer, problem=RULE):
    assert answer.status == 403 and RULE in answer.body.decode() and problem in answer.body.decode(), answer


@pytest.fixture(name="key")
def trusted_key(tmp_path):
    return Key(tmp_path / "trusted.key")


@pytest.fixture(name="site")
def two_repositories(bench, key):
    return SignedPromotion(bench, key.public)


@pytest.fixture(name="dialect_site")
def two_repositories_with_dialects(make_bench, key):
    env = {f"PANTERA_DIALECTS_{name}_ENABLED": "true" for name in ("ARTIFACTORY", "NEXUS")}
    return SignedPromotion(make_bench(env=env), key.public)


@FORMS
def test_each_problem_has_its_error_until_a_trusted_key_signs(site, key, tmp_path, form):
    admin, digest = site.admin, push_platforms(site.admin, site.source, "1")
    assert_rejected(site.promote(), f"{digest} {UNSIGNED}")
    attest_sbom(admin, site.source, digest, key, form)
    assert_rejected(site.promote(), ATTESTED)
    sign(admin, site.source, digest, Key(tmp_path / "other.key"), form)
    assert_rejected(site.promote(), OTHER_KEY)
    sign(admin, site.source, digest, key, form, signed_digest=sha(b"another image"))
    assert_rejected(site.promote(), OTHER_DIGEST)
    assert not site.has(digest)

    signature = sign(admin, site.source, digest, key, form)
    assert site.promote().status == 200
    members = expect(admin, "GET", f"/v2/{site.target}/manifests/1", 200).json()["manifests"]
    assert len(members) == 3 and all(site.has(member["digest"]) for member in members)
    if form == "tag":
        assert cosign_tag(digest, ".sig") in tags(admin, site.target)
    else:
        assert signature in [m["digest"] for m in referrers(admin, site.target, digest).json()["manifests"]]
    assert site.promote(source=site.production, to_version="latest").status == 200
    assert site.has("latest")


def test_signed_platforms_do_not_approve_their_index(site, key):
    push_platforms(site.admin, site.source, "1")
    members = expect(site.admin, "GET", f"/v2/{site.source}/manifests/1", 200).json()["manifests"]
    for member in members:
        sign(site.admin, site.source, member["digest"], key, "bundle")
    assert_rejected(site.promote(), UNSIGNED)
    assert site.promote(members[0]["digest"]).status == 200


def test_a_member_can_have_a_sha512_digest(site, key):
    member = push(site.admin, site.source, None)
    data = expect(site.admin, "GET", f"/v2/{site.source}/manifests/{member['digest']}", 200).body
    assert site.put(data, sha(data, "sha512"), site.source).status == 201
    digest = push_index(site.admin, site.source, [member | {"digest": sha(data, "sha512")}])
    sign(site.admin, site.source, digest, key, "bundle")
    assert site.promote().status == 200 and site.has(sha(data, "sha512"))


@pytest.mark.parametrize("algorithm, form", [("rsa", "tag"), ("ed25519", "bundle")])
def test_any_of_several_keys_is_enough(site, key, tmp_path, algorithm, form):
    second = Key(tmp_path / "second.key", algorithm)
    in_one_line = (key.public + second.public).replace("\n", "")  # as a text field sends them
    assert site.trust(in_one_line).status == 200
    sign(site.admin, site.source, push(site.admin, site.source)["digest"], second, form)
    assert site.promote().status == 200


@pytest.mark.parametrize("scheme", ["ed25519ph", "p384 sha384", "rsa sha384", "rsa sha512"])
def test_the_signer_chooses_the_hash(site, tmp_path, scheme):
    trusted, other = (
        PrehashingKey(path) if scheme == "ed25519ph" else Key(path, *scheme.split())
        for path in (tmp_path / "a.key", tmp_path / "b.key")
    )
    assert site.trust(trusted.public).status == 200
    digest = push(site.admin, site.source)["digest"]
    sign(site.admin, site.source, digest, other, "bundle")
    assert_rejected(site.promote(), OTHER_KEY)
    sign(site.admin, site.source, digest, trusted, "bundle")
    assert site.promote().status == 200


def test_a_base_image_stays_behind(site, key):
    base = push(site.admin, site.source, "base")["digest"]
    image = push(site.admin, site.source, annotations={"org.opencontainers.image.base.digest": base})
    sign(site.admin, site.source, image["digest"], key, "bundle")
    assert site.promote().status == 200 and not site.has(base)


def test_a_bad_key_is_not_saved(site, key, tmp_path):
    for keys, message in (
        ("", "key 1 is not a valid PEM public key"),
        ("cosign.pub", "key 1 is not a valid PEM public key"),
        (key.public + key.public.replace("MFkw", "AAAA"), "key 2 is not a valid PEM public key"),
        (key.path.read_text(), "contains a private key"),
        (Key(tmp_path / "short.key", "short-rsa").public, "key 1 is not supported"),
        (key.public * 17, "at most 16 keys"),
        ([key.public], "trusted_keys"),
    ):
        answer = site.trust(keys)
        assert answer.status == 400 and message in answer.json()["message"], answer


def test_a_damaged_signature_approves_nothing(site, key):
    digest = push(site.admin, site.source)["digest"]
    whole = json.loads(bundle(key, digest))
    wrong_type = whole | {"dsseEnvelope": whole["dsseEnvelope"] | {"payloadType": "text/plain"}}
    for data in (b"[", b'{"dsseEnvelope": {"payload": "!"}}', json.dumps(wrong_type).encode()):
        attach_bundle(site.admin, site.source, digest, data)
    attach_by_tag(site.admin, site.source, digest, ".sig", b"{}", mediaType=PAYLOAD)
    assert_rejected(site.promote(), "cannot be read")


@pytest.mark.parametrize("shape", ["referrer", "tag", "disguise"])
def test_an_unsigned_image_does_not_travel_with_a_signed_one(site, key, shape):
    admin, digest = site.admin, push(site.admin, site.source)["digest"]
    sign(admin, site.source, digest, key, "bundle")
    if shape == "referrer":
        other = push(admin, site.source, None, subject=subject_of(admin, site.source, digest))["digest"]
    elif shape == "tag":
        other = push(admin, site.source, cosign_tag(digest, ".att"))["digest"]
    else:
        other = attach_by_tag(admin, site.source, digest, ".sig", layer_of({"sh": b""}), mediaType=PAYLOAD)
    assert_rejected(site.promote(), f"attached manifest {other}")
    expect(admin, "DELETE", f"/v2/{site.source}/manifests/{other}", 202)
    assert site.promote().status == 200 and not site.has(other)


def test_every_kind_of_promotion_is_checked(dialect_site, key):
    site = dialect_site
    digest = push(site.admin, site.source)["digest"]
    push(site.admin, site.source, "chart", **UNSCANNABLE["chart"])
    order = json.dumps({"targetRepo": site.production, "dockerRepository": "app", "tag": "1", "copy": True})
    path = f"/artifactory/api/docker/{site.staging}/v2/promote"
    promotions = [
        lambda: site.promote(dry_run=True),
        site.promote,
        lambda: site.promote(digest),
        lambda: site.promote(digest, to_version="2"),
        lambda: site.promote(to_package="other"),
        lambda: site.promote(to_version=cosign_tag(digest, ".att")),
        lambda: site.admin.repo("POST", path, order.encode(), {"Content-Type": "application/json"}),
        lambda: site.promote(move=True),
    ]
    for promotion in promotions:
        assert_rejected(promotion(), UNSIGNED)
    assert_rejected(site.promote("chart"), UNSIGNED)
    assert not site.has(digest)
    sign(site.admin, site.source, digest, key, "tag")
    assert [promotion().status for promotion in promotions] == [200] * len(promotions)
    assert_rejected(site.promote(cosign_tag(digest, ".sig"), to_version="latest"), UNSIGNED)


def test_images_cannot_be_pushed(bench, site, key):
    admin, signed = site.admin, push(site.admin, site.source)
    sign(admin, site.source, signed["digest"], key, "bundle")
    assert site.promote().status == 200
    group = bench.repository("docker-group", members=[site.production], upload_to=site.production)
    config = push_blob(admin, site.target, b'{"os": "linux"}') | {"mediaType": CONFIG}
    layer = push_blob(admin, site.target, layer_of({"sh": b""}))
    image, disguise = manifest(config, [layer]), manifest(config, [layer | {"mediaType": PAYLOAD}])
    statement = manifest(config, [push_blob(admin, site.target, b"{}") | {"mediaType": PAYLOAD}])
    index = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": [signed]}).encode()
    signature_tag = cosign_tag(signed["digest"], ".sig")
    for answer in (
        site.put(image, "2"),
        site.put(image, sha(image)),
        site.put(image, sha(image) + "?tag=2"),
        site.put(image, "2", name=f"{group}/app"),
        site.put(image, signature_tag),
        site.put(manifest(config, [layer], subject=signed), "2"),
        site.put(index, "2", kind=OCI_INDEX),
        site.put(disguise, signature_tag),
        site.put(disguise, sha(disguise)),
        site.put(statement, "latest"),
    ):
        assert_rejected(answer, "pantera package copy")
        assert code_of(answer) == "DENIED"
    assert tags(admin, site.target) == ["1"] and not site.has(sha(image))
    for form in ("tag", "bundle"):
        assert site.has(sign(admin, site.target, signed["digest"], key, form))


def test_a_manifest_cannot_arrive_as_a_file(dialect_site):
    site = dialect_site
    admin, repo, path = site.admin, site.production, "app/_tags/1"
    digest = push(admin, site.source)["digest"]
    data = expect(admin, "GET", f"/v2/{site.source}/manifests/1", 200).body
    files = site.bench.repository("file")
    admin.put(f"/{files}/manifest", data)
    by_checksum = {"X-Checksum-Deploy": "true", "X-Checksum-Sha256": digest.removeprefix("sha256:")}
    head = b'--b\r\nContent-Disposition: form-data; name="docker.asset"; filename="1"\r\n\r\n'
    form = head + data + b"\r\n--b--\r\n"
    as_form = {"Content-Type": "multipart/form-data; boundary=b"}
    as_import = {"X-Pantera-Repo-Type": "docker", "X-Pantera-Idempotency-Key": "1"}
    answers = [
        admin.api("PUT", f"/repositories/{repo}/artifact?path={path}", json.loads(data)),
        admin.api("POST", f"/repositories/{site.staging}/copy", {"to": repo, "path": path}),
        admin.repo("PUT", f"/.import/{repo}/{path}", data, as_import),
        admin.repo("PUT", f"/{repo}/{path}", data),
        admin.repo("PUT", f"/repository/{repo}/{path}", data),
        admin.repo("POST", f"/service/rest/v1/components?repository={repo}", form, as_form),
        admin.repo("PUT", f"/artifactory/{repo}/{path}", data),
        admin.repo("PUT", f"/artifactory/{repo}/{path}", b"", by_checksum),
        admin.repo("POST", f"/artifactory/api/copy/{site.staging}/{path}?to=/{repo}/{path}"),
    ]
    assert all(400 <= answer.status < 500 for answer in answers), answers
    assert not site.has("1") and not site.has(digest)


def test_a_checksum_deploy_changes_no_docker_repository(dialect_site):
    admin, name = dialect_site.admin, dialect_site.source
    first, second = (push(admin, name, tag)["digest"] for tag in ("1", "2"))
    by_checksum = {"X-Checksum-Deploy": "true", "X-Checksum-Sha256": second.removeprefix("sha256:")}
    for path in (f"_manifests/{first.replace(':', '/')}", "_tags/1", "_tags/3", "3/manifest.json"):
        expect(admin, "PUT", f"/artifactory/{name}/{path}", 404, b"", by_checksum)
    for reference in ("1", first):
        assert sha(expect(admin, "GET", f"/v2/{name}/manifests/{reference}", 200).body) == first
    assert tags(admin, name) == ["1", "2"]


def test_other_bytes_under_a_signed_digest_are_rejected(dialect_site, key):
    site = dialect_site
    admin = site.admin
    sign(admin, site.source, push_platforms(admin, site.source, "1"), key, "tag")
    member = expect(admin, "GET", f"/v2/{site.source}/manifests/1", 200).json()["manifests"][0]["digest"]
    other = push(admin, site.source, None)["digest"]
    paths = [f"app/_manifests/{digest.replace(':', '/')}" for digest in (member, other)]
    with stopped_replica(site.bench.node) as db:  # as a checksum deploy could leave it in release 0.7
        for old, new in ((paths[0], "app/aside"), (paths[1], paths[0])):
            db.execute("UPDATE artifact SET path = ?, doc = NULL WHERE path = ?", (new, old))
    admin.close()
    answer = site.promote()
    assert answer.status == 409 and b"does not match its digest" in answer.body, answer
    assert not site.has("1")


def test_an_import_is_a_push(bench, site, tmp_path):
    image, layout = push(site.admin, site.source), tmp_path / "layouts/app"
    data = expect(site.admin, "GET", f"/v2/{site.source}/manifests/1", 200).body
    parts = [json.loads(data)["config"], *json.loads(data)["layers"]]
    blobs = [expect(site.admin, "GET", f"/v2/{site.source}/blobs/{p['digest']}", 200).body for p in parts]
    (layout / "blobs/sha256").mkdir(parents=True)
    for blob in (data, *blobs):
        (layout / "blobs" / sha(blob).replace(":", "/")).write_bytes(blob)
    image["annotations"] = {"org.opencontainers.image.ref.name": "1"}
    (layout / "index.json").write_text(json.dumps({"schemaVersion": 2, "manifests": [image]}))
    (layout / "oci-layout").write_text('{"imageLayoutVersion": "1.0.0"}')
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{bench.node.api_port}").login()
    cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{bench.node.port}"
    result = cli("import", str(layout.parent), site.production, code=1)
    assert RULE in result + cli.err and not site.has("1")
    assert site.trust(None).status == 200
    cli("import", str(layout.parent), site.production)
    assert site.has("1")


@pytest.mark.parametrize("way", ["undo", "restore"])
def test_an_image_from_before_the_rule_can_be_pulled_and_restored_but_not_tagged(site, key, way):
    admin = site.admin
    assert site.trust(None).status == 200
    image = push(admin, site.target)
    assert site.trust(key.public).status == 200 and site.has("1")
    assert_rejected(site.promote(source=site.production, to_version="2"), UNSIGNED)
    expect(admin, "DELETE", f"/v2/{site.target}/manifests/{image['digest']}", 202)
    listing = {"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": [image | {"artifactType": PAYLOAD}]}
    assert_rejected(site.put(json.dumps(listing).encode(), cosign_tag(image["digest"], ""), kind=OCI_INDEX))
    assert not site.has(image["digest"])
    if way == "undo":
        deletion = admin.must("GET", f"/deletions?repo={site.production}")["items"][0]
        admin.must("POST", f"/deletions/{deletion['id']}/undo", {})
    else:
        admin.must("POST", f"/repositories/{site.production}/restore", {"path": "app/_tags/1"})
    assert site.has("1")


@pytest.mark.long
@pytest.mark.parametrize("as_bundle", ["true", "false"])
def test_real_cosign(bench, tmp_path, as_bundle):
    program = tools.script("conda-install", "image-clients", "crane=0.21", "cosign=3.0") + "/cosign"
    host, form = f"127.0.0.1:{bench.node.port}", f"--new-bundle-format={as_bundle}"
    offline = f"-y {form} --use-signing-config=false --tlog-upload=false"
    # The mock upstream refuses to be a proxy, so cosign reaches no public service.
    env = os.environ | {"HOME": str(tmp_path), "COSIGN_PASSWORD": "", "HTTPS_PROXY": bench.up.url}

    def cosign(words):
        subprocess.run([program, *words.split()], cwd=tmp_path, env=env, check=True)

    cosign(f"login {host} -u {USER} -p {PASSWORD}")
    cosign("generate-key-pair")
    cosign("generate-key-pair --output-key-prefix other")
    cosign("trusted-root create --out root.json")
    (tmp_path / "sbom.json").write_text('{"bomFormat": "CycloneDX", "specVersion": "1.5", "components": []}')
    site = SignedPromotion(bench, None)
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{bench.node.api_port}").login()
    cli("repo", "edit", site.production, "--set", "trusted_keys=" + (tmp_path / "cosign.pub").read_text())
    digest = push_platforms(site.admin, site.source, "1")
    image = f"{host}/{site.source}@{digest}"

    assert_rejected(site.promote(), UNSIGNED)
    cosign(f"attest --key cosign.key {offline} --type cyclonedx --predicate sbom.json {image}")
    assert_rejected(site.promote(), ATTESTED)
    cosign(f"sign --key other.key {offline} {image}")
    assert_rejected(site.promote(), OTHER_KEY)
    cosign(f"sign --key cosign.key {offline} {image}")
    cli("package", "copy", site.staging, "app", "1", site.production)
    check = f"--key cosign.pub {form} --insecure-ignore-tlog --trusted-root root.json"
    cosign(f"verify {check} {host}/{site.target}:1")
    cosign(f"sign --key other.key {offline} {host}/{site.target}@{digest}")

    for algorithm in ("ed25519", "p384", "rsa"):
        imported = Key(tmp_path / f"{algorithm}.pem", algorithm)
        cosign(f"import-key-pair --key {imported.path} --output-key-prefix {algorithm}")
        assert site.trust(imported.public).status == 200
        assert_rejected(site.promote(), OTHER_KEY)
        cosign(f"sign --key {algorithm}.key {offline} {image}")
        assert site.promote().status == 200
