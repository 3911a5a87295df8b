# SPDX-License-Identifier: Apache-2.0
"""Every format announces a version exactly once: when it is published, and when it is promoted."""
from pathlib import Path

import pytest

from drivers import FORMATS
from event_stream import announced
from huggingface_kit import api_path, commit_body
from pantera import USER, Cluster, import_file
from places import Place
from pydist import wheel
from pypi_kit import form

KINDS = {kind.name: kind for kind in FORMATS}
every_format = pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_versions], ids=str)


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("version-events")
    cluster = Cluster(folder).start()
    yield Place(cluster.nodes, folder, cluster=cluster)
    cluster.stop()


def events(site, repo):
    return announced(site.admin.clients[0], repo)


def send(site, repo, *files):
    for path, data in files:
        assert site.admin.repo("PUT", f"/{repo}/{path}", data).status == 201


@pytest.mark.costly
@every_format
def test_a_version_is_announced_once_in_each_repository(site, kind):
    admin, package = site.admin, kind.packages[0]
    source, target = site.repository(kind), site.repository(kind)
    *first, (method, path, body, headers) = kind.requests(admin, source, package, "1.0.0")
    for request in first:
        assert admin.repo(*request).status < 300
    assert events(site, source) == []
    assert admin.repo(method, path, body, headers).status < 300
    (event,) = events(site, source)
    assert event["publisher"] == USER and event["path"] in event["files"]
    page = admin.must("GET", f"/repositories/{source}/packages/{event['package']}?version={event['version']}")
    stored = {file["path"]: file["checksums"]["sha256"] for file in page["versions"][0]["files"]}
    assert {name: file["sha256"] for name, file in event["files"].items()}.items() <= stored.items()
    assert kind.spelled("1.0.0") in event["version"]

    admin.repo(method, path, body, headers)
    order = {"to": target, "package": event["package"], "version": event["version"]}
    for _ in range(2):
        admin.must("POST", f"/repositories/{source}/copy", order)
    assert events(site, source) == [event]
    assert events(site, target) == [{**event, "repository": target}]
    assert kind.publish(admin, source, package, "1.1.0", "y").status < 300
    _, second = events(site, source)
    assert kind.spelled("1.1.0") in second["version"]


def test_a_moved_tag_is_a_new_version(site):
    docker = KINDS["docker"]
    repo = site.repository(docker)
    for content in ("x", "x", "y"):
        assert docker.publish(site.admin, repo, "app", "latest", content).status == 201
    first, second = events(site, repo)
    assert first["version"] == second["version"] == "latest" and first["files"] != second["files"]


def test_further_files_of_a_version_are_not_announced(site):
    repo = site.repository(KINDS["file"])
    send(site, repo, ("tool/1.0/tool-1.0-arm64", b"a"), ("tool/1.0/tool-1.0-amd64", b"b"))
    send(site, repo, ("notes.txt", b"c"))
    assert [(e["package"], e["version"]) for e in events(site, repo)] == [("tool", "1.0")]


def test_a_wheel_joins_the_version_of_its_sdist(site, tmp_path):
    pypi = KINDS["pypi"]
    repo, path = site.repository(pypi), Path(wheel(str(tmp_path), "lib", "1.0.0"))
    assert pypi.publish(site.admin, repo, "lib", "1.0.0").status < 300
    body, headers = form({":action": "file_upload", "name": "lib", "version": "1.0.0"}, path.read_bytes(),
                         path.name)
    assert site.admin.repo("POST", f"/{repo}/", body, headers).status < 300
    assert [list(e["files"]) for e in events(site, repo)] == [[pypi.file("lib", "1.0.0")]]


def test_a_commit_that_is_stored_in_batches_is_announced_at_its_end(site):
    repo = site.repository(KINDS["huggingface"])
    body = commit_body({f"part-{n}": str(n).encode() for n in range(250)})
    assert site.admin.repo("POST", f"{api_path(repo, 'acme/lib')}/commit/main", body).status == 200
    (event,) = events(site, repo)
    assert event["has_more_files"] and len(event["files"]) == 100
    assert site.admin.must("GET", "/audit?size=1")["items"][0]["action"] == "version.publish"


def test_a_go_module_waits_for_its_zip_file(site):
    go = KINDS["go"]
    repo, module = site.repository(go), "corp.example/lib"
    assert go.publish(site.admin, repo, module, "1.0.0").status < 300
    send(site, repo, (f"{module}/@v/v1.1.0.mod", f"module {module}\n".encode()))
    assert [e["version"] for e in events(site, repo)] == ["v1.0.0"]
    assert site.admin.must("GET", f"/repositories/{repo}/packages")["items"][0]["latest"] == "v1.0.0"


def test_an_import_is_not_announced(site):
    npm = KINDS["npm"]
    repo = site.repository(npm)
    tarball = npm.archive(site.admin, "lib", "1.0.0")
    import_file(site.admin, "npm", f"{repo}/{npm.file('lib', '1.0.0')}", tarball)
    assert npm.versions(site.admin, repo, "lib") == {"1.0.0"} and events(site, repo) == []
