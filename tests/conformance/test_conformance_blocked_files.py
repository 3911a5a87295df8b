# SPDX-License-Identifier: Apache-2.0
"""A block holds for every stored file of a version, also in the management API, which the console uses."""
from urllib.parse import quote

import pytest

from drivers import FORMATS

DEFAULT_CONDITION = "one node"
# Images share their layers and manifests, so a block of a tag names only the tag.
SHARED = ("_blobs/", "_manifests/")


def further_uploads(kind, repo, package):
    """The requests that add other kinds of files to version 1.0.0."""
    if kind.name == "conan":
        binary = f"/{repo}/v2/conans/{package}/revisions/1.0.0/packages/p1/revisions/r1/files"
        paths = [f"{binary}/{name}" for name in ("conan_package.tgz", "conanmanifest.txt", "metadata/log")]
        paths.append(kind.url(repo, package, "1.0.0", "metadata/sign/signature"))
    elif kind.name in ("maven", "gradle"):
        stem = f"/{repo}/{kind.file(package, '1.0.0')}".rsplit(".", 1)[0]
        paths = [stem + suffix for suffix in ("-sources.jar", ".jar.asc", "-linux.tar.gz")]
    else:
        paths = []
    return [("PUT", path, b"1\n", {}) for path in paths]


def stored_files(client, repo, folder=""):
    files = set()
    for item in client.must("GET", f"/repositories/{repo}/tree?path={quote('/' + folder)}")["items"]:
        path = item["path"].strip("/")
        files |= stored_files(client, repo, path) if item["type"] == "directory" else {path}
    return files


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_no_file_of_a_blocked_version_is_downloaded(place, kind):
    admin, repo, package = place.admin, place.repository(kind), kind.packages[0]
    assert kind.publish(admin, repo, package, "0.9.0", "other").status < 300
    others = stored_files(admin, repo)
    assert kind.publish(admin, repo, package, "1.0.0").status < 300
    for request in further_uploads(kind, repo, package):
        assert admin.repo(*request).status < 300, request
    files = {path for path in stored_files(admin, repo) - others if not any(s in path for s in SHARED)}
    assert files

    def statuses(paths):
        url = f"/repositories/{repo}/artifact/download?path="
        return {path: admin.api("GET", url + quote(path)).status for path in paths}

    assert statuses(files) == dict.fromkeys(files, 200)
    block = admin.must("POST", "/blocks", {"reason": "steals tokens", **kind.blocked(package, "1.0.0")})
    try:
        assert statuses(files) == dict.fromkeys(files, 403)
        assert set(statuses(others).values()) == {200}
    finally:
        admin.must("DELETE", f"/blocks/{block['id']}")
    assert statuses(files) == dict.fromkeys(files, 200)
