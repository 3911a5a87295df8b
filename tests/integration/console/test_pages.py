# SPDX-License-Identifier: Apache-2.0
"""What the pages of images and of access get from the API, and the files that it refuses to delete."""

import pytest

from images import INDEX, LABELS, push_platform, push_signed_image
from pantera import Client, Node, wait_until

PASSWORD = "A-long-Passw0rd-1"


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("pages") / "node"))
    node.start()
    yield node
    node.stop()


@pytest.fixture(scope="module")
def admin(node):
    client = node.admin()
    client.must("PUT", "/repositories/images", {"repo": {"type": "docker", "storage": "default"}})
    return client


def user_with(node, admin, name, permissions):
    admin.must("PUT", f"/roles/{name}", {"permissions": permissions})
    admin.must("PUT", f"/users/{name}", {"pass": PASSWORD, "roles": [name]})
    session = Client(node).must("POST", "/auth/token", {"name": name, "pass": PASSWORD})
    return Client(node, token=session["token"])


def test_an_image_has_tags_by_digest_platforms_layers_and_referrers(admin):
    single, single_size = push_platform(admin, "images/web", "riscv64", [500], "0.9")
    digest, size = push_signed_image(admin, "images/web", ["1.0", "stable"])
    page = admin.must("GET", "/repositories/images/packages/web")
    assert [(i["digest"], sorted(i["tags"]), i["size"]) for i in page["images"]] == [
        (digest, ["1.0", "stable"], size),
        (single["digest"], ["0.9"], single_size),
    ]
    assert [[p["platform"] for p in i["platforms"]] for i in page["images"]] == [
        ["linux/amd64", "linux/arm64"],
        ["linux/riscv64"],
    ]
    assert [r["kind"] for r in page["images"][0]["referrers"]] == ["sbom", "signature"]
    assert {v["version"]: v["size"] for v in page["versions"]}["1.0"] == size
    [listed] = admin.must("GET", "/repositories/images/packages?prefix=web")["items"]
    assert {page["latest"], listed["latest"]} <= {"1.0", "stable"}
    for reference in "1.0", digest:
        [image] = admin.must("GET", f"/repositories/images/packages/web?version={reference}")["images"]
        assert sorted(image["tags"]) == ["1.0", "stable"] and image["platforms"][1]["labels"] == LABELS
        layers = [(layer["size"], layer["command"]) for layer in image["platforms"][1]["layers"]]
        assert layers == [(30_000, "ADD rootfs.tar /"), (2_000, "COPY web /usr/bin/web")]


def test_a_proxy_shows_the_platforms_that_it_has_cached(node, admin):
    push_signed_image(admin, "images/far", ["2.0"])
    token = admin.must("POST", "/auth/token/generate", {})["token"]
    remote = {"url": f"http://127.0.0.1:{node.port}", "token": token}
    admin.must(
        "PUT",
        "/repositories/hub",
        {"repo": {"type": "docker-proxy", "storage": "default", "remotes": [remote]}},
    )
    index = admin.repo("GET", "/v2/hub/images/far/manifests/2.0", headers={"Accept": INDEX}).json()
    manifest = admin.repo("GET", f"/v2/hub/images/far/manifests/{index['manifests'][0]['digest']}").json()
    assert admin.repo("GET", f"/v2/hub/images/far/blobs/{manifest['config']['digest']}").status == 200
    url = "/repositories/hub/packages/images/far"
    wait_until("the layer is stored", lambda: admin.api("GET", url).status == 200)
    page = admin.must("GET", url)
    [image] = page["images"]
    assert page["latest"] == "2.0" and ["size" in p for p in image["platforms"]] == [True, False]
    assert "hub/images/far:2.0" in admin.must("GET", url + "?version=2.0")["versions"][0]["install"][0]


def test_the_parts_of_an_image_are_deleted_only_with_force(admin):
    push_platform(admin, "images/kept", "amd64", [10], "1")
    layer = admin.repo("GET", "/v2/images/kept/manifests/1").json()["layers"][0]["digest"]
    path = "kept/_blobs/" + layer.replace(":", "/")
    tree = admin.must("GET", "/repositories/images/tree?path=kept")["items"]
    assert [item["name"] for item in tree if item.get("internal")] == ["_blobs", "_manifests"]
    for route, doomed in (
        ("artifacts", path),
        ("packages", path),
        ("packages", "kept/_blobs"),
        ("packages", "kept/_manifests"),
    ):
        refused = admin.api("DELETE", f"/repositories/images/{route}", {"path": doomed})
        assert refused.status == 409 and "force" in refused.json()["message"], refused
    assert admin.repo("GET", f"/v2/images/kept/blobs/{layer}").status == 200
    admin.must("DELETE", "/repositories/images/artifacts", {"path": path, "force": True})
    assert admin.repo("GET", f"/v2/images/kept/blobs/{layer}").status == 404
    admin.must("DELETE", "/repositories/images/packages", {"path": "kept"})


def test_a_platform_is_deleted_only_with_its_index_or_with_force(admin):
    index, _ = push_signed_image(admin, "images/both", ["1"])
    listed = admin.repo("GET", "/v2/images/both/manifests/1", headers={"Accept": INDEX}).json()["manifests"]
    first, second = ("both/_manifests/" + one["digest"].replace(":", "/") for one in listed[:2])
    for route, body in (
        ("artifacts", {"path": first}),
        ("packages", {"path": first}),
        (f"packages/both?version={listed[0]['digest']}", None),
    ):
        refused = admin.api("DELETE", f"/repositories/images/{route}", body)
        assert refused.status == 409 and index in refused.json()["message"], refused
    admin.must("DELETE", "/repositories/images/artifacts", {"path": first, "force": True})
    admin.must("DELETE", f"/repositories/images/packages/both?version={index}")
    assert admin.api("DELETE", "/repositories/images/artifacts", {"path": second}).status == 404  # gone too


def test_the_lists_of_referrers_are_not_deleted(admin):
    digest, _ = push_signed_image(admin, "images/signed", ["1"], [1])
    assert admin.api("DELETE", "/repositories/images/packages", {"path": ".docker"}).status == 404
    assert admin.repo("GET", f"/v2/images/signed/referrers/{digest}").json()["manifests"]


def test_actions_are_those_of_the_caller(node, admin):
    push_platform(admin, "images/shared", "amd64", [10], "1")
    reader = user_with(node, admin, "puller", {"images": ["read"]})
    assert admin.must("GET", "/repositories/images/packages/shared")["actions"] == ["delete", "block"]
    assert reader.must("GET", "/repositories/images/packages/shared")["actions"] == []
    assert reader.api("DELETE", "/repositories/images/packages/shared?version=1").status == 403


def test_who_can_use_a_repository(node, admin):
    admin.must("PUT", "/repositories/libs", {"repo": {"type": "npm", "storage": "default"}})
    admin.must("PUT", "/repositories/all", {"repo": {"type": "npm-group", "members": ["libs"]}})
    user_with(node, admin, "writer", {"libs": ["read", "write"]})
    user_with(node, admin, "grouped", {"all": ["read"]})
    auditor = user_with(
        node,
        admin,
        "auditor",
        {"adapter_basic_permissions": {"libs": ["read"]}, "api_role_permissions": ["read"]},
    )
    admin.must("PUT", "/roles/off", {"permissions": {"libs": ["read"]}})
    admin.must("POST", "/roles/off/disable")
    roles = {role["name"]: role for role in admin.must("GET", "/repositories/libs/access")["roles"]}
    assert {name: (role["actions"], role["groups"]) for name, role in roles.items()} == {
        "admin": (["read", "write", "delete"], []),
        "auditor": (["read"], []),
        "developer": (["read", "write"], []),
        "grouped": ([], ["all"]),
        "reader": (["read"], []),
        "writer": (["read", "write"], []),
    }
    assert roles["writer"]["users"] == [{"name": "writer", "enabled": True}]
    seen = {role["name"]: role for role in auditor.must("GET", "/repositories/libs/access")["roles"]}
    assert seen["grouped"]["groups"] == [None] and "users" not in seen["writer"]
    assert [(u["name"], u["roles"]) for u in admin.must("GET", "/users?role=writer")["items"]] == [
        ("writer", ["writer"])
    ]
    assert admin.must("GET", "/users?role=anonymous")["total"] == admin.must("GET", "/users")["total"]


def test_a_token_shows_its_scope_and_its_last_use_without_a_write_per_request(node, admin):
    def listed(token):
        return next(t for t in admin.must("GET", "/auth/tokens")["tokens"] if t["id"] == token["id"])

    def applied():
        return admin.must("GET", "/cluster")["members"][0]["applied"]

    limited = admin.must("POST", "/auth/token/generate", {"repositories": {"images": ["write", "read"]}})
    whole = admin.must("POST", "/auth/token/generate", {})
    assert (
        listed(limited)["repositories"] == {"images": ["read", "write"]} and listed(whole)["limited"] is False
    )
    assert "last_used_at" not in listed(whole)
    client = Client(node, token=whole["token"])
    client.must("GET", "/repositories")
    wait_until("the use is recorded", lambda: "last_used_at" in listed(whole))
    before = applied()
    for _ in range(100):
        client.must("GET", "/repositories")
    assert applied() - before < 20 and "last_used_at" not in listed(limited)  # other work writes now and then
