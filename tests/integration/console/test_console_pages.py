# SPDX-License-Identifier: Apache-2.0
"""The screens of packages, images, the search and access, in a real browser."""

import pytest

from browser import publish, use
from cargo_kit import crate, frames
from images import push_platform, push_signed_image
from job_issuer import key_set, trust_rule
from pantera import PASSWORD, wait_until

MANIFEST = """[package]
name = "pad"
version = "{}"
description = "Pads texts"
license = "MIT"
repository = "https://git.example/pad"
[dependencies.width]
version = "0.2"
"""


def site(make_node):
    node = make_node()
    admin = node.admin()
    for name, kind in ("crates", "cargo"), ("npm", "npm"), ("images", "docker"):
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default"}})
    for version in "1.10.0", "1.2.0", "1.9.0":
        data = crate("pad", version, {"Cargo.toml": MANIFEST.format(version)})
        assert admin.repo("PUT", "/crates/api/v1/crates/new", frames("pad", version, data)).status == 200
    publish(admin, "padlock", "1.0.0")
    wait_until("the description is read", lambda: admin.must("GET", "/search?q=pads")["items"])
    return node, admin


@pytest.mark.long
def test_packages_and_images(make_node, tmp_path):
    """Search, yank, block and delete; an image's platforms; its layers cannot be deleted."""
    node, admin = site(make_node)
    push_platform(admin, "images/web", "amd64", [900], "0.9")
    admin.must("POST", "/repositories/images/copy",
               {"to": "images", "package": "web", "version": "0.9", "to_version": "latest"})
    digest, _ = push_signed_image(admin, "images/web", ["1.0", "latest"])
    admin.must("PUT", "/repositories/released", {"repo": {"type": "cargo", "storage": "default"}})
    group = {"type": "cargo-group", "members": ["crates", "released"]}
    admin.must("PUT", "/repositories/both", {"repo": group})
    use("packages", [node], tmp_path, digest=digest)
    assert admin.repo("GET", "/released/api/v1/crates/pad/1.2.0/download").status == 200
    assert admin.repo("GET", "/crates/api/v1/crates/pad/1.2.0/download").status == 404
    assert admin.repo("GET", "/crates/api/v1/crates/pad/1.9.0/download").status == 403
    tags = admin.repo("GET", "/v2/images/web/tags/list").json()["tags"]
    assert [tag for tag in tags if not tag.endswith(".sig")] == ["latest"]


@pytest.mark.long
def test_access(make_node, tmp_path):
    """Who can use a repository, a limited token, "New" with a name that exists, and a visitor."""
    node, admin = site(make_node)
    admin.put_role("rust", {"crates": ["read", "write"]})
    admin.put_user("wendy", roles=["rust"])
    admin.put_role("earlier", {"again": ["read"], "anew": ["read"]})
    admin.must("PUT", "/service-accounts/ci", {"roles": ["earlier"]})
    for name in ("again", "anew"):
        admin.put_repo(name)
    admin.must("PUT", "/trust-rules/builds", trust_rule("pods", "ci", ["again"], keys=key_set()))
    for name in ("again", "anew"):
        admin.must("DELETE", f"/repositories/{name}")
    admin.put_repo("again")
    use("access", [node], tmp_path)
    assert admin.must("GET", "/roles/earlier")["permissions"] == {"again": ["read"], "anew": ["read"]}
    assert admin.login("wendy", PASSWORD).must("GET", "/auth/me")["repositories"]["crates"]
    assert admin.must("GET", "/roles/rust")["permissions"] == {"crates": ["read", "write"]}
