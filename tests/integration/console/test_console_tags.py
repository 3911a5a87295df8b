# SPDX-License-Identifier: Apache-2.0
"""The table of an image's tags, and the marks of blocks in lists."""

import pytest

from browser import publish, use
from images import push_platform, push_signed_image
from oci import sha
from pantera import wait_until


def create(admin, name, kind, **settings):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default", **settings}})


def block(admin, **subject):
    admin.must("POST", "/blocks", {**subject, "reason": "INC-1"})


def push(admin, name, tag):
    return push_platform(admin, f"images/{name}", "amd64", [900], tag)[0]["digest"]


def marks(admin, path):
    return {item["name"]: item.get("blocked") for item in admin.must("GET", path)["items"]}


def test_lists_mark_blocked_packages(make_node):
    admin = make_node().admin()
    create(admin, "npm", "npm")
    for name in "pad-all", "pad-old", "pad-fine":
        for version in "1.0.0", "2.0.0":
            publish(admin, name, version)
    block(admin, format="npm", package="pad-all")
    block(admin, format="npm", package="pad-old", versions="1.0.0")
    block(admin, format="npm", package="pad-fine", versions="3.0.0")
    wanted = {"pad-all": "all", "pad-old": "some", "pad-fine": None}
    assert marks(admin, "/repositories/npm/packages") == wanted
    wait_until("the search agrees", lambda: marks(admin, "/search/packages?q=pad") == wanted)

    admin.put_repo("files")
    for path in "one/a", "two/a", "b", "c":
        admin.put(f"/files/{path}", path.encode())
    block(admin, format="file", package="one/a")
    block(admin, digest=sha(b"b"))
    wanted = {"one/a": "all", "two/a": None, "b": "all", "c": None}
    assert marks(admin, "/repositories/files/packages") == wanted


@pytest.mark.parametrize("by", ["tag", "version", "digest"])
def test_tags_are_marked_as_pulls_decide(make_node, by):
    node = make_node()
    admin = node.admin()
    token = admin.must("POST", "/auth/token/generate", {})["token"]
    create(admin, "images", "docker")
    create(admin, "group", "docker-group", members=["images"])
    create(admin, "proxy", "docker-proxy", remotes=[{"url": f"http://127.0.0.1:{node.port}", "token": token}])
    push(admin, "web", "good")
    digest = push(admin, "web", "latest")
    for tag in "good", "latest":
        config = admin.get(f"/v2/proxy/images/web/manifests/{tag}").json()["config"]
        admin.get(f"/v2/proxy/images/web/blobs/{config['digest']}")
    wait_until("the image is cached", lambda: marks(admin, "/repositories/proxy/packages"))
    if by == "digest":
        block(admin, digest=digest)
    else:
        for name in "web", "images/web":
            block(admin, format="docker", package=name, versions="latest" if by == "tag" else digest)
    for repo, name in ("images", "web"), ("group", "web"), ("proxy", "images/web"):
        page = admin.must("GET", f"/repositories/{repo}/packages/{name}")
        assert {v["version"]: "blocked" in v for v in page["versions"] if ":" not in v["version"]} == {
            "good": False, "latest": True}, repo
        for version in page["versions"]:
            status = 403 if "blocked" in version else 200
            admin.get(f"/v2/{repo}/{name}/manifests/{version['version']}", status)
        (item,) = admin.must("GET", f"/repositories/{repo}/packages")["items"]
        assert item.get("blocked") == "some" and item.get("latest") != "latest", (repo, item)


def test_many_tags_are_filtered_blocked_and_deleted(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    create(admin, "images", "docker", write_policy="once", write_policy_except=["pr-*", "sha256-*"],
           protect_immutable_tags=True)
    push(admin, "web", "keep-pr-24")
    digests = [push(admin, "web", f"pr-{n}") for n in range(257)]
    push_signed_image(admin, "images/web", ["2.0", "latest"])
    admin.must("PUT", "/repositories/all", {"repo": {"type": "docker-group", "members": ["images"]}})
    push(admin, "miner", "1")
    block(admin, format="docker", package="miner")
    block(admin, digest=digests[255])
    admin.put_role("pullers", {"images": ["read"]})
    admin.put_user("rita", roles=["pullers"])
    use("tags", [node], tmp_path, digest=digests[255])
    statuses = {"pr-24": 404, "pr-249": 404, digests[24]: 200, "keep-pr-24": 200, "pr-256": 200,
                "pr-100": 404, digests[100]: 404, "2.0": 403, "latest": 403}
    for reference, status in statuses.items():
        admin.get(f"/v2/images/web/manifests/{reference}", status)
