# SPDX-License-Identifier: Apache-2.0
"""Responses lead a container client to the right next step, and promotions carry every signature."""

import http.client
import itertools
import json

import pytest

from image_group import CONFIG, SIGNATURE, described, image, index, made, referrer
from oci import (
    EMPTY,
    call,
    code_of,
    expect,
    make_repo,
    manifest,
    push_blob,
    push_manifest,
    referrers,
    sha,
    tags,
)
from pantera import Client, Node

NUMBERS = itertools.count()


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    running = Node(str(tmp_path_factory.mktemp("node")), config={"docker": {"token_seconds": 90}}).start()
    yield running
    running.stop()


@pytest.fixture(scope="module")
def admin(node):
    return node.admin()


def repository(admin, **config):
    name = f"images{next(NUMBERS)}"
    make_repo(admin, name, **config)
    return name


def push(admin, repo, content, tag=None):
    for blob in content.blobs:
        push_blob(admin, f"{repo}/app", blob)
    push_manifest(admin, f"{repo}/app", content.data, tag, content.kind)
    return content


def promote(client, source, target, version, **more):
    order = {"to": target, "package": "app", "version": version, **more}
    return client.api("POST", f"/repositories/{source}/copy", order)


def challenges(node, headers):
    connection = http.client.HTTPConnection("127.0.0.1", node.port, timeout=30)
    connection.request("GET", "/v2/", headers=headers)
    response = connection.getresponse()
    connection.close()
    assert response.status == 401
    return response.headers.get_all("WWW-Authenticate")


def test_the_challenge_says_when_a_token_is_no_longer_valid(node):
    (offered,) = challenges(node, {"Authorization": "Bearer expired"})
    assert offered.startswith("Bearer realm=") and offered.endswith(',error="invalid_token"')
    for headers in ({}, {"Authorization": "Basic bm86Ym9keQ=="}):
        assert not any("error=" in offered for offered in challenges(node, headers))


def test_the_lifetime_of_a_token_is_a_setting(admin):
    assert expect(admin, "GET", "/v2/token", 200).json()["expires_in"] == 90


def test_an_anonymous_token_lasts_a_day_but_ends_with_the_role(node, admin):
    repo = repository(admin)
    push(admin, repo, image("public"), "1")
    admin.put_role("anonymous", {"adapter_basic_permissions": {repo: ["read"]}})
    admin.must("POST", "/roles/anonymous/enable")
    issued = expect(Client(node), "GET", f"/v2/token?scope=repository:{repo}/app:pull", 200).json()
    assert issued["expires_in"] == 24 * 3600
    holder = Client(node, token=issued["token"])
    expect(holder, "GET", f"/v2/{repo}/app/manifests/1", 200)
    admin.must("POST", "/roles/anonymous/disable")
    expect(holder, "GET", f"/v2/{repo}/app/manifests/1", 401)


@pytest.mark.parametrize(
    ("agent", "scheme"),
    [
        ("go-containerregistry/v0.21.3", "Bearer"),
        ("go-containerregistry/v0.21.4", "Basic"),
        ("ko/0.18.0 go-containerregistry/0.21.5-0.20260401", "Basic"),
        ("crane/0.21.5 go-containerregistry", "Basic"),
        ("go-containerregistry/v0.21.6", "Bearer"),
        ("go-containerregistry/v0.21.50", "Bearer"),
        ("other/0.21.5 go-containerregistry/(devel)", "Bearer"),
    ],
)
def test_only_the_versions_that_refuse_a_private_token_service_are_offered_basic(node, agent, scheme):
    assert challenges(node, {"User-Agent": agent})[0].split()[0] == scheme


def test_every_way_to_exceed_the_quota_is_denied_with_the_reason(admin):
    repo = repository(admin, quota=1000)
    layer = bytes(20_000)
    uploads = f"/v2/{repo}/app/blobs/uploads/"

    def in_chunks():
        started = expect(admin, "POST", uploads, 202).headers["Location"]
        patched = call(admin, "PATCH", started, layer)
        if patched.status != 202:
            return patched
        return call(admin, "PUT", f"{patched.headers['Location']}?digest={sha(layer)}")

    config = dict(push_blob(admin, f"{repo}/app", EMPTY), mediaType=CONFIG)
    large = manifest(config, [], annotations={"note": "x" * 2000})
    for refused in (
        call(admin, "POST", f"{uploads}?digest={sha(layer)}", layer),
        in_chunks(),
        call(admin, "PUT", f"/v2/{repo}/app/manifests/1", large, {"Content-Type": made(large, []).kind}),
    ):
        assert refused.status == 403 and code_of(refused) == "DENIED", refused
        assert b"would exceed its quota of 1000 bytes" in refused.body


def test_small_blobs_cannot_exceed_the_quota(admin):
    repo = repository(admin, quota=100)
    blobs = [bytes([number]) * 40 for number in range(3)]
    answers = [call(admin, "POST", f"/v2/{repo}/app/blobs/uploads/?digest={sha(b)}", b) for b in blobs]
    assert [answer.status for answer in answers] == [201, 201, 403]
    assert b"would exceed its quota of 100 bytes (80 in use)" in answers[-1].body
    push_blob(admin, f"{repo}/other", blobs[0])  # A shared layer takes no more space.


def signatures(*signers):
    """cosign's signatures of one image share their payload, and differ in an annotation."""
    layers = [described(b"payload", SIGNATURE) | {"annotations": {"signature": name}} for name in signers]
    return made(manifest(described(EMPTY, CONFIG), layers), [EMPTY, b"payload"])


def signers(admin, repo, tag):
    layers = json.loads(expect(admin, "GET", f"/v2/{repo}/app/manifests/{tag}", 200).body)["layers"]
    return [layer["annotations"]["signature"] for layer in layers]


@pytest.mark.parametrize("in_place", [False, True])
def test_a_digest_is_promoted_under_a_new_tag_with_its_signatures(admin, in_place):
    source = repository(admin)
    target = source if in_place else repository(admin, write_policy="once")
    platform = push(admin, source, image("amd64"))
    tested = push(admin, source, index(platform), "main")
    note = push(admin, source, referrer(tested))
    push(admin, source, signatures("build"), tested.sig)
    newer = push(admin, source, image("newer"), "main")

    for _ in range(2):
        assert promote(admin, source, target, tested.digest, to_version="1.0").status == 200
    assert expect(admin, "GET", f"/v2/{target}/app/manifests/1.0", 200).body == tested.data
    assert {"1.0", tested.sig} <= set(tags(admin, f"{target}/app"))
    for part in (tested, platform, note):
        expect(admin, "GET", f"/v2/{target}/app/manifests/{part.digest}", 200)
    assert note.digest.encode() in referrers(admin, f"{target}/app", tested.digest).body
    assert promote(admin, source, target, newer.digest, to_version="1.0").status == (200 if in_place else 409)
    for wrong in ({"to_version": "no tag"}, {"to_version": newer.digest}, {"to_version": "2", "move": True}):
        assert promote(admin, source, target, tested.digest, **wrong).status == 400


@pytest.mark.parametrize(
    ("policy", "in_source", "in_target", "expected", "warning"),
    [
        ({}, ["build", "approval"], ["build"], ["build", "approval"], None),
        ({}, ["build"], ["build", "audit"], ["build", "audit"], None),
        ({}, ["build", "approval"], ["build", "audit"], ["build", "audit"], "would overwrite"),
        ({"write_policy": "once"}, ["build", "approval"], ["build"], ["build"], "write_policy_except"),
        (
            {"write_policy": "once", "write_policy_except": ["sha256-*"]},
            ["build", "approval"],
            ["build"],
            ["build", "approval"],
            None,
        ),
    ],
)
def test_a_repeated_promotion_brings_new_signatures_or_warns(
    admin, policy, in_source, in_target, expected, warning
):
    source, target = repository(admin), repository(admin, **policy)
    for repo, names in ((source, in_source), (target, in_target)):
        tag = push(admin, repo, image("app"), "1").sig
        push(admin, repo, signatures(*names), tag)
    response = promote(admin, source, target, "1")
    assert response.status == 200 and signers(admin, target, tag) == expected
    warnings = response.json().get("warnings", [])
    assert [warning in text and tag in text for text in warnings] == ([True] if warning else [])
