# SPDX-License-Identifier: Apache-2.0
"""The tables of versions and files, and the API behind their filters and sizes."""
import json
from concurrent.futures import ThreadPoolExecutor

import pytest

from browser import use
from maven_kit import put_repo
from npm_kit import put_group, put_npm, tgz

PASSWORD = "a long new password"


def upload(admin, repository, files):
    def one(path):
        url = f"/api/v1/repositories/{repository}/artifact?path={path}"
        assert admin.request(admin.node.api_port, "PUT", url, files[path]).status == 201
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(one, files))


def test_a_filter_matches_any_part_of_a_name(make_node):
    admin = make_node().admin()
    put_repo(admin, "maven")
    admin.must("PUT", "/repositories/all", {"repo": {"type": "maven-group", "members": ["maven"]}})
    paths = ("com/acme/billing/auth-core/1/auth-core-1.jar", "com/acme/web/1/web-1.jar",
             "org/auth/x/1/x-1.jar")
    upload(admin, "maven", dict.fromkeys(paths, b"jar"))
    for repository in ("maven", "all"):
        for order in ("name", "name&sort_dir=desc", "size", "updated"):
            found = {q: sorted(item["title"] for item in admin.must(
                "GET", f"/repositories/{repository}/packages?sort={order}&q={q}")["items"])
                for q in ("AUTH", "billing:auth-c", "auth&prefix=org", "%25")}
            assert found == {"AUTH": ["com.acme.billing:auth-core", "org.auth:x"], "%25": [],
                             "billing:auth-c": ["com.acme.billing:auth-core"],
                             "auth&prefix=org": ["org.auth:x"]}


def test_folders_are_added_up(make_node):
    admin = make_node().admin()
    admin.put_repo("files")
    upload(admin, "files", {"a/x/1": b"1", "a/x/deep/2": b"22", "a/x-y/4": b"4444", "a/top": b"t",
                            "ab/z/8": b"8" * 8})
    sizes = {parent: {item["path"]: item["size"] for item in admin.must(
        "GET", f"/repositories/files/folders?path={parent}")["items"]} for parent in ("", "a", "a/x/deep")}
    assert sizes == {"": {"a": 8, "ab": 8}, "a": {"a/x": 3, "a/x-y": 4}, "a/x/deep": {}}


@pytest.mark.long
def test_tables_with_a_thousand_rows(make_node, tmp_path):
    node = make_node()
    admin = node.admin()
    put_npm(admin)
    put_group(admin, "all", "npm")
    versions = [f"1.{n}.0" for n in range(975)] + [f"2.0.0-canary.{n}" for n in range(25)]
    upload(admin, "npm", {f"ui-{version}.tgz": tgz("ui", version) for version in versions})
    admin.put_repo("files")
    admin.must("PATCH", "/repositories/files", {"repo": {"quota": 10_000_000}})
    upload(admin, "files", {f"nightly/build-{n}/app.zip": b"x" * 1000 * n for n in range(1, 121)})
    admin.must("PUT", "/roles/team", {"permissions": {"files": ["read"], "all": ["read"]}})
    admin.must("PUT", "/users/ann", {"pass": PASSWORD, "roles": ["team"]})
    use("tables", [node], tmp_path, reader=PASSWORD)
    assert "canary" not in json.dumps(admin.must("GET", "/repositories/npm/packages/ui"))
    assert len(admin.must("GET", "/repositories/files/tree?path=nightly")["items"]) == 109
