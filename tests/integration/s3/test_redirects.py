# SPDX-License-Identifier: Apache-2.0
"""A storage answers large downloads with links into its bucket, after rights and policy."""
import base64
import hashlib
import os
import urllib.error
import urllib.request

import pytest

from download_record import downloads
from drivers import FORMATS
from npm_clients import Home
from oci import push_blob
from pantera import Client, wait_until
from s3 import S3
from slow_bucket import SlowBucket

MIB = 1 << 20
LARGE = base64.b32encode(os.urandom(MIB + MIB // 4)).decode()  # It stays above 1 MiB in an archive.


@pytest.fixture(name="storage", scope="module",
                params=["memory", pytest.param("strict", marks=pytest.mark.long)])
def _storage(request, tmp_path_factory):
    """moto fails on signed links, so only the long tier has a server that checks their signatures."""
    is_strict = request.param == "strict"
    server = S3(tmp_path_factory.mktemp("s3"), "strict") if is_strict else SlowBucket()
    storage = server.storage()
    yield storage | {"endpoint": storage["endpoint"].replace("127.0.0.1", "localhost")}
    (server.stop if is_strict else server.close)()


@pytest.fixture(name="repo")
def _repo(admin, storage, s3_prefix):
    """Creates or changes a repository and its storage, and returns their name."""
    def put(kind, **keys):
        admin.must("PUT", f"/storages/{s3_prefix}", storage | {"prefix": s3_prefix} | keys)
        admin.must("PUT", f"/repositories/{s3_prefix}", {"repo": {"type": kind, "storage": s3_prefix}})
        return s3_prefix
    return put


def follow(answer, headers=None):
    assert answer.status == 302 and answer.headers["Cache-Control"] == "private, no-cache"
    request = urllib.request.Request(answer.headers["Location"], headers=headers or {})
    with urllib.request.urlopen(request) as response:
        return response.read()


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name != "docker"], ids=str)
def test_a_link_gives_the_bytes_unless_policy_refuses(admin, repo, kind, tmp_path):
    admin.folder = str(tmp_path)
    name, package = repo(kind.name), kind.packages[0]
    assert kind.publish(admin, name, package, "1.0.0", LARGE).status < 300
    plain = kind.download(admin, name, package, "1.0.0")
    assert plain.status == 200 and len(plain.body) > MIB
    repo(kind.name, redirect={"min-size": MIB})
    answer = kind.download(admin, name, package, "1.0.0")
    assert (answer.body if kind.name == "hexpm" else follow(answer)) == plain.body  # mix cannot follow
    block = admin.must("POST", "/blocks", {"reason": "broken", **kind.blocked(package, "1.0.0")})
    assert kind.download(admin, name, package, "1.0.0").status in (403, 404)
    admin.must("DELETE", f"/blocks/{block['id']}")


def test_a_layer_is_redirected(admin, repo):
    name = repo("docker", redirect={"min-size": MIB})
    digest = push_blob(admin, f"{name}/app", LARGE.encode())["digest"]
    assert follow(admin.repo("GET", f"/v2/{name}/app/blobs/{digest}")) == LARGE.encode()


def test_a_build_cache_never_redirects(admin, repo):
    name, data = repo("file", redirect={"min-size": MIB}), LARGE.encode()
    admin.must("PATCH", f"/repositories/{name}", {"repo": {"build_cache": True, "quota": "1GB"}})
    path = f"/{name}/cas/{hashlib.sha256(data).hexdigest()}"  # as Bazel names its files
    admin.put(path, data)
    assert admin.repo("GET", path).status == 200


def test_what_the_node_answers_itself(admin, repo):
    name = repo("file", redirect={"min-size": 2 * MIB})
    path, data = f"/{name}/large", os.urandom(2 * MIB)
    admin.put(path, data)
    admin.put(f"/{name}/smaller", data[1:])
    assert admin.get(f"/{name}/smaller").body == data[1:]
    assert Client(admin.node).repo("GET", path).status == 401
    assert admin.repo("HEAD", path).status == 200
    for headers in ({"User-Agent": "Mozilla/5.0"}, {"If-None-Match": '"x"'}, {"Range": "bytes=0-1,5-6"}):
        assert admin.repo("GET", path, headers=headers).status in (200, 206)
    tail = {"Range": "bytes=1000-1999"}
    assert follow(admin.repo("GET", path, headers=tail), tail) == data[1000:2000]


@pytest.mark.parametrize("redirect", [{}, {"min-size": 10}, {"min-size": MIB, "seconds": 0}])
def test_bad_values_are_refused(admin, storage, redirect):
    answer = admin.api("PUT", "/storages/bad", storage | {"redirect": redirect})
    assert answer.status == 400 and b"redirect." in answer.body


@pytest.mark.long
@pytest.mark.parametrize("storage", ["strict"], indirect=True)
def test_npm_follows_a_link_which_is_counted_and_expires(admin, repo, tmp_path):
    name = repo("npm", redirect={"min-size": MIB, "seconds": 5})
    home = Home(tmp_path / "a", f"http://127.0.0.1:{admin.node.port}/{name}", admin.authorization.split()[1])
    home.npm("publish", cwd=home.package("heavy", "1.0.0", f"// {LARGE}"))
    project = home.project(dependencies={"heavy": "*"})
    home.npm("install", "--cache", str(tmp_path / "empty"), cwd=project)
    assert home.has(project, "heavy") == "1.0.0" and downloads(admin, "npm:heavy", 1)
    answer = admin.repo("GET", f"/{name}/heavy/-/heavy-1.0.0.tgz")

    def has_expired():
        try:
            return not follow(answer)
        except urllib.error.HTTPError as error:
            return error.code == 403
    wait_until("the end of the link", has_expired, pause=0.5)
