# SPDX-License-Identifier: Apache-2.0
"""Under a cooldown, all platforms of a tag get the same image. Which one is it when some would fail?"""
import contextlib
import json

import pytest

from fake_clock import backdate
from images import pushed
from oci import OCI_MANIFEST, push_blob
from pantera import wait_until
from platform_tag import USED, PlatformTag, age
from sboms import cyclonedx
from upstream import Upstream


@pytest.fixture(name="tag")
def tag_fixture(bench):
    tag = PlatformTag(bench)
    tag.advance(*USED)
    return tag


@pytest.fixture(name="mirrored")
def mirrored_fixture(bench):
    """A tag in a group whose first member has all of its content, but only by digest."""
    with contextlib.closing(Upstream()) as elsewhere:
        tag, mirror = PlatformTag(bench), PlatformTag(bench, elsewhere)
        mirror.change(cooldown={"duration": f"P{age(1) - 4}D"})
        elsewhere.files, elsewhere.headers = bench.up.files, bench.up.headers
        elsewhere.faults["v2/a/web/manifests/1"] = elsewhere.status(404)
        tag.repo = mirror.proxy
        tag.push(0)
        tag.allow(0)
        for part in tag.fetch(f"manifests/{tag.images[0]}").json()["manifests"][: len(USED)]:
            assert tag.fetch(f"manifests/{part['digest']}")
        tag.repo = bench.repository("docker-group", members=[mirror.proxy, tag.proxy])
        assert [tag.pull(machine) for machine in USED] == [0, 0]
        yield tag, mirror


def report_finding(tag, number):
    purl = "pkg:deb/debian/openssl@3.0.1-1"
    finding = {"id": "CVE-2099-1", "ratings": [{"severity": "high"}], "affects": [{"ref": purl}]}
    digest = json.loads(tag.documents[tag.images[number]])["manifests"][0]["digest"]
    tag.bench.admin.must("PUT", f"/scans/{digest}?vulnerabilities=true",
                         cyclonedx(purl) | {"vulnerabilities": [finding]})
    wait_until("the refusal", lambda: not tag.fetch(f"manifests/{tag.images[number]}"))


@pytest.mark.parametrize("later_images", [0, 1])
def test_an_outage_does_not_go_back_beyond_an_unblocked_fix(tag, later_images):
    tag.withdraw(0)
    tag.push(1)
    tag.unblock(1)
    assert tag.pull("amd64") == 1
    for _ in range(later_images):
        tag.advance("amd64")
    tag.set_down(True)
    assert tag.pull("amd64") == 1 + later_images


def test_an_unblocked_fix_that_is_cached_needs_no_pull_before_the_outage(tag):
    tag.push(0)
    del tag.up.headers["v2/a/web/manifests/1"]["Last-Modified"]  # The proxy now fetches a platform.
    assert tag.pull("amd64") == 0
    tag.unblock(1)
    tag.set_down(True)
    assert tag.pull("amd64") == 1


def test_an_exemption_does_not_make_each_image_a_fix(tag):
    exemption = {"kind": "package", "repo": tag.proxy, "subject": "a/web", "reason": "ours"}
    tag.bench.admin.must("POST", "/exceptions", exemption)
    tag.push(1)
    assert tag.pull("amd64") == 1
    tag.set_down(True)
    assert [tag.pull(machine) for machine in USED] == [0, 0]


def test_an_outage_does_not_go_back_to_a_blocked_layer(tag):
    tag.advance("amd64")
    tag.block_layer("amd64", 0)
    tag.set_down(True)
    assert tag.pull("amd64") == 1
    tag.bench.unblock()
    assert [tag.pull(machine) for machine in USED] == [0, 0]


def test_an_outage_does_not_go_back_to_an_image_that_a_pull_rule_refuses(tag):
    tag.advance("amd64")
    tag.change(pulls={"refuse_from": "high"})
    tag.set_down(True)
    assert tag.pull("arm64") == 0
    report_finding(tag, 0)
    assert tag.pull("amd64") == 1


def test_the_first_pull_of_a_platform_that_was_built_later(tag):
    tag.push(1)
    tag.allow(1, since=1)
    assert tag.pull("s390x") == 0
    tag.allow(1)
    assert tag.pull("ppc64le") == 1


@pytest.mark.parametrize("blocked", ["image", "layer"])
def test_a_tag_does_not_wait_for_unused_platforms_if_its_image_is_blocked(tag, blocked):
    tag.advance(*USED)
    tag.push(2, late=())
    assert tag.pull("amd64") == 1
    tag.push(3)
    if blocked == "image":
        tag.block(tag.images[1])
    else:
        tag.block_layer("amd64", 1)
    tag.allow(2, since=1)
    assert tag.pull("amd64") == 2


def test_a_tag_advances_although_its_next_image_is_always_waiting(tag):
    for number in 1, 2:
        tag.push(number)
        assert tag.pull("amd64") == 0
    tag.allow(2, since=1)
    assert tag.pull("s390x") == 1


def test_unused_platforms_are_no_younger_than_the_first_sight_of_their_index(make_bench):
    bench = make_bench()
    tag = PlatformTag(bench)
    tag.advance("amd64")
    tag.push(1, late=())
    assert tag.pull("amd64") == 0
    backdate(bench.node, age(1) - 1)
    bench.sign_in()
    tag.allow(1, since=1)
    assert tag.pull("amd64") == 1


def test_a_tag_does_not_advance_while_the_upstream_limits_downloads(tag):
    tag.push(1)
    assert tag.pull("amd64") == 0
    tag.allow(1)
    tag.up.faults = {path: tag.up.status(429) for path in tag.up.files if "/manifests/sha256" in path}
    assert [tag.pull(machine) for machine in reversed(USED)] == [0, 0]


def test_a_platform_that_a_mirror_served_is_in_use(mirrored):
    tag, _ = mirrored
    tag.push(1, late=["arm64"], delay=5)
    tag.allow(1)
    assert tag.pull("arm64") == 0


def test_an_outage_falls_back_to_content_that_a_mirror_has_cached(mirrored):
    tag, mirror = mirrored
    tag.advance("amd64")
    for upstream in tag, mirror:
        upstream.set_down(True)
    assert [tag.pull(machine) for machine in USED] == [0, 0]


def test_an_outage_falls_back_to_content_that_a_hosted_member_has(bench):
    tag, hosted = PlatformTag(bench), bench.repository("docker", third_party=True)
    tag.repo = bench.repository("docker-group", members=[hosted, tag.proxy])
    tag.advance("amd64")
    arm = tag.fetch(f"manifests/{tag.fetch('manifests/1').json()['manifests'][1]['digest']}")
    for blob in arm.json()["config"], *arm.json()["layers"]:
        push_blob(bench.admin, f"{hosted}/a/web", tag.documents[blob["digest"]])
    pushed(bench.admin, f"{hosted}/a/web", arm.body, "arm", OCI_MANIFEST)
    tag.advance("amd64")
    tag.set_down(True)
    assert [tag.pull(machine) for machine in USED] == [0, 0]


def test_a_pull_with_the_export_header_works_again_in_an_outage(bench):
    tag = PlatformTag(bench)
    tag.headers = {"Pantera-Purpose": "export"}
    tag.advance("amd64")
    tag.push(1)
    assert tag.pull("amd64") == 0
    tag.set_down(True)
    assert tag.pull("amd64") == 0


def test_an_export_of_the_cache_does_not_bring_a_withdrawn_image_back(tag):
    tag.push(0)
    assert tag.pull("amd64") == 0
    tag.withdraw(1)
    tag.push(2)
    tag.allow(1)
    tag.headers = {"Pantera-Purpose": "export"}
    assert tag.fetch(f"manifests/{tag.images[1]}")
    assert tag.pull("amd64") == 0
