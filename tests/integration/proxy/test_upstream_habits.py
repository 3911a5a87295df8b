# SPDX-License-Identifier: Apache-2.0
"""Habits of other registries and their clients that concern one format each."""
import contextlib
import hashlib
import json

import pytest

from npm_kit import document, tgz
from oci import EMPTY, OCI_MANIFEST, manifest, sha
from pakx_kit import SKILL, bundle
from pantera import PASSWORD, Client
from upstream import Upstream

CONFIG = {"mediaType": "application/vnd.oci.empty.v1+json", "digest": sha(EMPTY), "size": len(EMPTY)}
IMAGE = manifest(CONFIG, [])


@pytest.fixture(name="up")
def up_fixture():
    with contextlib.closing(Upstream()) as upstream:
        yield upstream


def create(admin, name, kind, **keys):
    if not kind.endswith("-group"):
        keys["storage"] = "default"
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **keys}})


def become_registry(up, image):
    """With a token service that accepts no credentials or robot:right. Unknown names get 401."""
    files = {f"/v2/{image}/manifests/1": IMAGE, f"/v2/{image}/blobs/{sha(EMPTY)}": EMPTY,
             f"/v2/{image}/tags/list": b'{"tags": ["1"]}'}

    def answer(request):
        path, credentials = request.path.split("?")[0], request.headers.get("Authorization")
        if path == "/token":
            request.answer(200 if credentials in (None, "Basic cm9ib3Q6cmlnaHQ=") else 401, b'{"token": "t"}')
        elif credentials == "Bearer t" and path in files:
            request.answer(200, files[path], {"Content-Type": OCI_MANIFEST})
        else:
            request.answer(401, b"", {"WWW-Authenticate": f'Bearer realm="{up.url}/token",scope="{path}"'})

    up.every = answer


def test_a_short_name_finds_the_image_below_library(admin, up):
    become_registry(up, "library/base")
    create(admin, "hub", "docker-proxy", remotes=[{"url": up.url}])
    create(admin, "denying", "docker-group", members=["hub"], deny_upstream=["base"])
    assert admin.get("/v2/hub/base/manifests/1").body == IMAGE
    assert admin.get(f"/v2/hub/base/blobs/{sha(EMPTY)}").body == EMPTY
    assert admin.get("/v2/hub/base/tags/list").json() == {"name": "hub/base", "tags": ["1"]}
    create(admin, "closed", "docker-proxy", remotes=[{"url": up.url}], deny_upstream=["base"])
    create(admin, "outer", "docker-group", members=["closed"])
    for repo in "denying", "closed", "outer":
        admin.get(f"/v2/{repo}/base/manifests/1", 404)
    for name in ("base", "library/base"):
        block = admin.must("POST", "/blocks", {"format": "docker", "package": name, "reason": "miner"})
        assert b"miner" in admin.get("/v2/hub/base/manifests/1", 403).body
        admin.must("DELETE", f"/blocks/{block['id']}")
    up.close()
    assert admin.get("/v2/hub/base/manifests/1").body == IMAGE


def test_a_token_service_tells_wrong_credentials_from_unknown_names(admin, up):
    become_registry(up, "team/other")
    with contextlib.closing(Upstream()) as ours:
        become_registry(ours, "team/app")
        create(admin, "ours", "docker-proxy", remotes=[{"url": ours.url}])
        for password in ("right", "wrong"):
            remote = {"url": up.url, "username": "robot", "password": password}
            create(admin, password, "docker-proxy", remotes=[remote])
            create(admin, f"all-{password}", "docker-group", members=[password, "ours"])
        served = admin.get("/v2/all-right/team/app/manifests/1")
        assert served.body == IMAGE and served.headers["X-Pantera-Partial"] == "right"
        assert b"responded with 401" in admin.get("/v2/all-right/team/none/manifests/1", 404).body
        assert b"'wrong'" in admin.get("/v2/all-wrong/team/app/manifests/1", 403).body


def test_x_checksum_is_compared_and_a_checksum_deploy_asks_for_the_file(admin):
    create(admin, "files", "file")
    for algorithm in (hashlib.md5, hashlib.sha1, hashlib.sha256):
        path, headers = f"/files/{algorithm.__name__}", {"X-Checksum": algorithm(b"bytes").hexdigest()}
        assert admin.repo("PUT", path, b"", {**headers, "X-Checksum-Deploy": "true"}).status == 404
        assert admin.repo("PUT", path, b"other", headers).status == 422
        admin.get(path, 404)
        assert admin.repo("PUT", path, b"bytes", headers).status == 201
    assert admin.repo("PUT", "/files/a", b"bytes", {"X-Checksum": "abc"}).status == 400


def test_pypi_drops_values_that_would_spoil_the_page(admin, up):
    good = {"filename": "lib-1.0.tar.gz", "url": "a", "size": 1, "upload-time": "2020-01-01T00:00:00Z",
            "requires-python": ">=3", "yanked": "old", "hashes": {"sha256": "0" * 64}}
    bad = {"filename": "lib-2.0.tar.gz", "url": "b", "size": "many", "upload-time": "yesterday",
           "requires-python": 3, "yanked": 7, "hashes": {"sha256": 5}, "core-metadata": "yes"}
    up.files["lib/"] = json.dumps({"files": [good, bad]}).encode()
    create(admin, "py", "pypi-proxy", remotes=[{"url": up.url}])
    page = admin.repo("GET", "/py/simple/lib/", headers={"Accept": "application/vnd.pypi.simple.v1+json"})
    first, second = ({**file, "url": None} for file in page.json()["files"])
    assert first == {**good, "url": None}
    assert second == {"filename": "lib-2.0.tar.gz", "url": None, "hashes": {}}


def test_npm_refuses_dependencies_that_no_client_can_read(admin):
    create(admin, "js", "npm")
    for dependencies, accepted in (("lib", False), ({"lib": 1}, False), ({"lib": "^1"}, True)):
        body = document("app", "1.0.0", tgz("app", "1.0.0"))
        body["versions"]["1.0.0"]["dependencies"] = dependencies
        answer = admin.repo("PUT", "/js/app", json.dumps(body).encode(), {"Content-Type": "application/json"})
        assert answer.status < 300 if accepted else answer.status == 400, answer


def test_a_pakx_package_belongs_to_its_first_publisher(admin):
    create(admin, "skills", "pakx")
    admin.put_role("writers", {"skills": ["read", "write"]})
    for name in ("alice", "bob"):
        admin.put_user(name, roles=["writers"])
    alice, bob = (Client(admin.node, name, PASSWORD) for name in ("alice", "bob"))
    data, versions = bundle(SKILL), "/skills/api/v1/packages/team/tool"
    upload = "/api/v1/repositories/skills/artifact?path=team/tool/2.0.0/tool-2.0.0.tgz"
    alice.put(f"{versions}/1.0.0", data)
    admin.put(f"{versions}/0.9.0", data)
    for client, allowed in ((bob, False), (alice, True)):
        answers = [client.repo("PUT", f"{versions}/1.1.0", data), client.repo("DELETE", f"{versions}/1.0.0"),
                   client.request(admin.node.api_port, "PUT", upload, data)]
        assert all(a.status < 300 if allowed else a.status == 403 for a in answers), answers


@pytest.mark.parametrize("codec", ["utf-16", "utf-16-be"])
def test_a_pom_in_utf_16_needs_no_checksum(admin, up, codec):
    pom = '<?xml version="1.0" encoding="UTF-16"?><project><name>lib</name></project>'.encode(codec)
    up.files["org/lib/1/lib-1.pom"], up.files["org/lib/2/lib-2.pom"] = pom, pom[:-20]
    create(admin, codec, "maven-proxy", remotes=[{"url": up.url}])
    assert admin.get(f"/{codec}/org/lib/1/lib-1.pom").body == pom
    admin.get(f"/{codec}/org/lib/2/lib-2.pom", 502)
