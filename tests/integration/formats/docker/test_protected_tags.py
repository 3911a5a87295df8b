# SPDX-License-Identifier: Apache-2.0
"""With protect_immutable_tags, no route and no retention rule deletes an immutable tag or its image."""

import pytest

from image_group import image, index, signature
from oci import call, expect, make_repo, push_blob, push_manifest, sha, tags
from retention_site import running_site_fixture, site_fixture  # noqa: F401

PROTECTING = {
    "write_policy": "once",
    "write_policy_except": ["latest", "pr-*"],
    "protect_immutable_tags": True,
}
PLATFORM = image("amd64")
RELEASE = index(PLATFORM)


def push(site, content, *references):
    for blob in content.blobs:
        push_blob(site.client, f"{site.repo}/team/app", blob)
    for reference in references or [None]:
        push_manifest(site.client, f"{site.repo}/team/app", content.data, reference, content.kind)
    return content


def release(site):
    site.create("docker", **PROTECTING)
    push(site, PLATFORM)
    push(site, RELEASE, "1.0", "latest")


def registry(site, method, path):
    return call(site.client, method, f"/v2/{site.repo}/team/app/{path}")


def test_no_route_deletes_a_protected_tag_or_what_it_needs(site):
    release(site)
    make_repo(site.client, "elsewhere")
    base, layer = f"/repositories/{site.repo}", sha(PLATFORM.blobs[1])
    index_path, platform_path = (f"team/app/_manifests/sha256/{m.digest[7:]}" for m in (RELEASE, PLATFORM))
    folders = ["team", "team/app", "team/app/_tags", "team/app/_blobs", "team/app/_manifests/sha256"]
    move = {"to": "elsewhere", "package": "team/app", "version": "1.0", "move": True}

    def delete(what, path, **more):
        return site.client.api("DELETE", f"{base}/{what}", {"path": path, **more})

    refusals = [
        registry(site, "DELETE", "manifests/1.0"),
        registry(site, "DELETE", f"manifests/{RELEASE.digest}"),
        registry(site, "DELETE", f"blobs/{layer}"),
        delete("artifacts", "team/app/_tags/1.0"),
        delete("artifacts", index_path),
        site.client.api("POST", f"{base}/copy", move),
        *(delete("packages", folder) for folder in folders[:3]),
    ]
    for refused in refusals:
        assert refused.status == 403 and b"team/app:1.0 is immutable and protected" in refused.body, refused
    assert registry(site, "DELETE", f"manifests/{PLATFORM.digest}").status == 405
    for force in (False, True):
        assert delete("artifacts", platform_path, force=force).status in (403, 409)
        assert all(delete("packages", folder, force=force).status in (403, 409) for folder in folders)

    assert tags(site.client, f"{site.repo}/team/app") == ["1.0", "latest"]
    for path in (f"manifests/{RELEASE.digest}", f"manifests/{PLATFORM.digest}", f"blobs/{layer}"):
        assert registry(site, "GET", path).status == 200


def test_other_tags_and_images_can_be_deleted(site):
    release(site)
    draft = push(site, image("draft"), "pr-7")
    push(site, signature("signed"), draft.sig)
    assert registry(site, "DELETE", "manifests/latest").status == 202
    assert registry(site, "DELETE", f"manifests/{draft.digest}").status == 202
    assert tags(site.client, f"{site.repo}/team/app") == ["1.0"]

    site.configure(**PROTECTING | {"write_policy_except": ["1.0"]})
    expect(site.client, "DELETE", f"/v2/{site.repo}/team/app/manifests/{RELEASE.digest}", 202)


def test_retention_spares_protected_tags_until_the_protection_ends(site):
    with site.long_ago():
        release(site)
        assert registry(site, "DELETE", "manifests/latest").status == 202
        push(site, image("draft"), "pr-7")
    rules = [{"older_than": "5d"}]
    site.configure(**PROTECTING, retention=rules)
    assert "protected" in {row["version"]: row["reason"] for row in site.show("?kept=all")["kept"]}["1.0"]
    site.run()
    assert tags(site.client, f"{site.repo}/team/app") == ["1.0"]
    assert registry(site, "GET", f"blobs/{sha(PLATFORM.blobs[1])}").status == 200

    site.configure(**PROTECTING | {"protect_immutable_tags": False}, retention=rules)
    site.run()
    assert registry(site, "GET", "manifests/1.0").status == 404


@pytest.mark.parametrize("policy", [{}, {"write_policy": "allow"}])
def test_protection_without_immutable_tags_is_rejected(site, policy):
    config = {"type": "docker", "storage": "default", "protect_immutable_tags": True, **policy}
    refused = site.client.api("PUT", "/repositories/unprotected", {"repo": config})
    assert refused.status == 400 and b"write_policy" in refused.body
