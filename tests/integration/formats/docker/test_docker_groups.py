# SPDX-License-Identifier: Apache-2.0
"""What signatures and pushes do to the images of a group."""

import base64
import bz2
import contextlib
import gzip
import json
import os
import subprocess
import tarfile
import time

import pytest

from image_group import (
    CONFIG,
    LAYER,
    SIGNATURE,
    UNDATED,
    ImageGroup,
    described,
    image,
    index,
    made,
    referrer,
    signature,
)
from oci import expect, manifest, sha
from pantera import PASSWORD, USER, Client, wait_until
from tools import ROOT, TOOLS, script
from upgrades import TODAY, replace, run_release
from upstream import Upstream


@pytest.fixture
def upstream():
    with contextlib.closing(Upstream()) as running:
        yield running


@pytest.fixture
def group(make_node, upstream):
    return ImageGroup(make_node(), upstream)


def test_attachments_claim_no_name(group):
    public = group.offer("a/web", image("public"), "1")
    pushed = [group.push("a/web", signature(text), public.sig) for text in ("first", "second")]
    pushed.append(group.push("a/web", referrer(public)))
    pushed.append(group.push("a/web", index(pushed[-1], artifactType="text/plain"), public.sig[:-4]))
    assert group.status("a/web", "1") == group.status("a/web", public.sig) == 200
    for content in pushed:
        expect(group.admin, "DELETE", f"/v2/own/a/web/manifests/{content.digest}", 202)
    expect(group.admin, "DELETE", f"/v2/own/a/web/blobs/{sha(b'first')}", 202)
    assert group.status("a/web", "1") == 200


def test_everything_else_claims_its_name_for_good(group):
    public = image("public")
    for name, content, tag in (
        ("a/tag", image("ours"), public.sig),
        ("a/subject", image("ours", subject=public.descriptor), None),
        ("a/mixed", image("ours", layers=[SIGNATURE, LAYER]), public.sig),
        ("a/suffix", image("ours", layers=[LAYER + "+cosign"]), public.sig),
        ("a/chosen", referrer(public), "v1"),
    ):
        group.offer(name, public, "1")
        group.push(name, signature("first"), public.sig)
        assert group.status(name, "1") == 200, name
        group.push(name, content, tag)
        assert group.status(name, "1") == 404, name
        expect(group.admin, "DELETE", f"/v2/own/{name}/manifests/{content.digest}", 202)
        assert group.status(name, "1") == 404, name


@pytest.mark.long
def test_the_upgrade_frees_names_that_only_signatures_have(make_node, upstream):
    node = make_node(start=False)
    run_release(node, "0.4.0")
    group, public = ImageGroup(node.start(), upstream), image("public")
    for name in ("a/signed", "a/ours"):
        group.offer(name, public, "1")
        group.push(name, signature("first"), public.sig)
        group.push(name, signature("second"), public.sig)
    group.push("a/ours", image("ours", subject=public.descriptor))
    wait_until(
        "0.4.0 has read them", lambda: "a/signed" not in str(group.admin.must("GET", "/affected?q=npm:a"))
    )
    replace(node, TODAY)
    group.admin = node.admin()
    wait_until("the name is free", lambda: group.status("a/signed", "1") == 200, 60)
    assert group.status("a/ours", "1") == 404


def test_only_the_hosted_member_answers_a_push(group):
    group.offer("a/web", image("public"), "1")

    def head(actions, status, **headers):
        token = expect(group.admin, "GET", f"/v2/token?scope=repository:all/a/web:{actions}", 200).json()
        client = Client(group.node, token=token["token"])
        expect(client, "HEAD", "/v2/all/a/web/manifests/1", status, headers=headers)

    head("pull,push", 404)
    assert group.upstream.count() == 0
    head("pull", 200)
    head("pull,push", 200, **{"User-Agent": "oras/1.3.0"})
    expect(group.admin, "HEAD", "/v2/all/a/web/manifests/1", 200)
    for host, scheme in (("localhost", "Bearer"), ("behind-a-proxy.example", "Basic")):
        headers = {"User-Agent": "go-containerregistry", "Host": host}
        answer = expect(Client(group.node), "GET", "/v2/", 401, headers=headers)
        assert answer.headers["WWW-Authenticate"].startswith(scheme)


@pytest.mark.long
def test_the_check_before_a_push_needs_no_upstream(group):
    group.upstream.every = group.upstream.status(400)  # A 5xx would pause the remote, and change the status.
    digest = image("new").digest
    group.admin.put_role("readers", {"all": ["read"]})
    group.admin.put_user("reader", roles=["readers"])
    reader = Client(group.node, "reader", PASSWORD)
    for agent, reference, status in (
        ("oras/1.2.3", digest, 404),
        ("Helm/3.19.0", digest, 404),
        ("crane/0.21.6 go-containerregistry/0.21.6", "1", 404),
        ("oras/1.2.3", "1", 502),
        ("containerd/2.1.0", digest, 502),
    ):
        path, headers = f"/v2/all/web/manifests/{reference}", {"User-Agent": agent}
        expect(group.admin, "HEAD", path, status, headers=headers)
        expect(group.admin, "GET", path, 502, headers=headers)
        expect(reader, "HEAD", path, 502, headers=headers)


@pytest.mark.long
def test_crane_gets_only_tokens_where_it_can_fetch_them(make_node):
    def scheme(node, version, headers):
        headers = {"User-Agent": f"go-containerregistry/v{version}", **headers}
        answer = expect(Client(node), "GET", "/v2/", 401, headers=headers)
        return answer.headers["WWW-Authenticate"].split()[0]

    plain, trusting = make_node(), make_node(config={"http_server": {"trusted_proxies": ["127.0.0.0/8"]}})
    forwarded = {"X-Forwarded-Proto": "https", "X-Forwarded-Host": "images.example"}
    assert scheme(trusting, "0.21.6", forwarded) == scheme(trusting, "0.21.5", forwarded) == "Bearer"
    assert scheme(trusting, "0.21.6", {"X-Forwarded-Proto": "https"}) == "Basic"
    assert scheme(plain, "0.21.6", forwarded) == scheme(plain, "0.21.5", {}) == "Basic"


def test_attachments_have_the_age_of_their_image(make_node, upstream):
    group = ImageGroup(make_node(), upstream, cooldown={"duration": "P7D"})
    old, new = image("old"), image("new", time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime()))

    def status(content, tag=None):
        group.offer("a/web", content, tag)
        return group.status("a/web", tag or content.digest)

    for subject, expected in ((old, 200), (index(old), 200), (new, 403), (index(new), 403)):
        group.offer("a/web", subject)
        assert status(signature(subject.digest), subject.sig) == status(referrer(subject)) == expected
    assert status(referrer(image("absent"))) == 403
    posing = image("posing", UNDATED, subject=old.descriptor)
    assert status(posing, old.sig[:-3] + "att") == status(referrer(old), "latest") == 403
    assert status(index(posing, artifactType="text/plain"), old.sig[:-4]) == 200
    assert status(posing) == 403
    block = {"format": "docker", "package": "a/web", "versions": referrer(old).digest, "reason": "bad"}
    group.admin.must("POST", "/blocks", block)
    assert status(referrer(old)) == 403


@pytest.fixture
def run(group, tmp_path):
    """Runs a command line with the real clients. $ALL is the group."""
    host = f"127.0.0.1:{group.node.port}"
    secret = base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()
    (tmp_path / "config.json").write_text(json.dumps({"auths": {host: {"auth": secret}}}))
    programs = script("conda-install", "image-clients", "crane=0.21", "cosign=3.0")
    env = {
        "PATH": f"{programs}:{os.environ['PATH']}",
        "HOME": tmp_path,
        "DOCKER_CONFIG": tmp_path,
        "COSIGN_PASSWORD": "",
        "ALL": f"{host}/all",
        "MIRROR": f"{host}/mirror",
    }
    env["HTTPS_PROXY"] = group.upstream.url  # It refuses, so cosign reaches no public service.
    return lambda line: subprocess.run(line, shell=True, check=True, cwd=tmp_path, env=env, timeout=60)


@pytest.mark.long
@pytest.mark.parametrize("as_bundle", ["true", "false"])
def test_cosign_signs_a_public_image(group, run, as_bundle):
    group.offer("a/web", image("one"), "1")
    group.offer("a/web", image("two"), "2")
    run("cosign generate-key-pair && cosign trusted-root create --out root.json")
    for _ in range(2):
        run(
            f"cosign sign -y --key cosign.key --new-bundle-format={as_bundle} --use-signing-config=false "
            "--tlog-upload=false $ALL/a/web:1"
        )
    run(
        f"cosign verify --key cosign.pub --new-bundle-format={as_bundle} --insecure-ignore-tlog "
        "--trusted-root root.json $ALL/a/web:1"
    )
    assert group.status("a/web", "2") == 200


def containerd_copy():
    program = f"{TOOLS}/containerd-copy"
    subprocess.run(
        ["go", "build", "-buildvcs=false", "-o", program],
        cwd=f"{ROOT}/tests/support/containerd",
        env=os.environ | {"CGO_ENABLED": "0"},
        check=True,
    )
    return program


@pytest.mark.long
@pytest.mark.parametrize("client", ["crane", "containerd"])
def test_a_copy_of_a_public_image_is_whole(group, run, client):
    copy = "crane copy" if client == "crane" else f"{containerd_copy()} {USER} '{PASSWORD}'"
    platforms = [group.offer("a/web", image(text)) for text in ("one", "two")]
    group.offer("a/web", index(*platforms), "1")
    run(f"{copy} $MIRROR/a/web:1 $ALL/a/web:1")
    for reference in ("1", *(platform.digest for platform in platforms)):
        assert group.status("a/web", reference, "own") == 200
    group.upstream.close()
    run(f"{copy} $ALL/a/web:1 $ALL/a/new:1")
    assert group.status("a/new", "1", "own") == 200


def test_a_young_image_does_not_pass_for_an_attachment(make_node, upstream):
    group = ImageGroup(make_node(), upstream, cooldown={"duration": "P7D"})
    old, now = group.offer("a/web", image("old")), time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())
    group.offer("a/web", image("new", now, [SIGNATURE], Layers=[]), old.sig)
    assert group.status("a/web", old.sig) == 403

    def statuses(layers, config_type=CONFIG, absent=0):
        config = json.dumps({"created": now}).encode()
        labelled = [described(layer, SIGNATURE) for layer in layers]
        data = manifest(described(config, config_type), labelled, subject=old.descriptor)
        tag = old.sig + sha(data)[-8:]
        group.offer("a/web", made(data, [config, *layers[absent:]]), tag)
        return {group.status("a/web", reference) for reference in (tag, sha(data))}

    archive, texts = tarfile.TarInfo("{}").tobuf(), [b'{"n": %d}\n' % n for n in range(65)]
    for layer in (archive, gzip.compress(archive), bz2.compress(archive)):
        assert statuses([texts[0], layer]) == statuses([layer], "application/octet-stream") == {403}
    assert statuses([b"upstream lacks this"], absent=1) == statuses(texts) == {403}
    assert statuses(texts[:64]) == {200}
    assert expect(group.admin, "GET", f"/v2/all/a/web/blobs/{sha(texts[0])}", 200).body == texts[0]
    young = image("young", now)
    statuses([young.data])
    expect(group.admin, "GET", f"/v2/all/a/web/blobs/{young.digest}", 404)


def test_the_copy_of_a_public_image_claims_the_name_with_its_tag(group):
    public = group.offer("a/web", image("public"), "1")
    assert group.status("a/web", public.digest) == 200
    for tag, status in ((None, 200), ("ours", 404)):
        group.push("a/web", public, tag)
        assert group.status("a/web", "1") == status
