# SPDX-License-Identifier: Apache-2.0
"""Repositories and their content: a hosted one, a proxy and a group for every format of a release."""
import json
import os
from urllib.parse import quote, urlsplit

import oci
from drivers import FORMATS, Maven
from pantera import import_file

VERSIONS = ("1.0.0", "1.1.0")
CACHED, NOT_CACHED = VERSIONS  # of the upstream's package
ODD_FILES = {"empty": b"", "a b/Grün+~.txt": b"odd", "large": bytes(range(256)) * 20000}
SNAPSHOTS = [f"org/example/snap/2.0-SNAPSHOT/snap-2.0-20240101.12000{n}-{n}.jar" for n in (1, 2)]


class Gradle(Maven):
    name = "gradle"


DRIVERS = {kind.name: kind for kind in [*FORMATS, Gradle()]}


def drivers(release):
    return [DRIVERS[name] for name in release.formats]


def own_packages(kind):
    """The packages of the hosted repository have the driver's unusual names. The first name is the
    upstream's, because a group hides an upstream's package behind a hosted one of the same name."""
    return kind.packages[1:]


def proxied_package(kind):
    return kind.proxied(f"{kind}-upstream", kind.packages[0])


def publish(client, kind, repo, package, version):
    response = kind.publish(client, repo, package, version)
    assert response.status < 300, (repo, package, version, response)


def fill_upstream(site):
    for kind in drivers(site.release):
        site.put_repository(f"{kind}-upstream", kind.name)
        for version in VERSIONS:
            publish(site.admin, kind, f"{kind}-upstream", kind.packages[0], version)
    site.kept["token"] = site.admin.must("POST", "/auth/token/generate", {"label": "proxies"})["token"]


def remote(upstream, kind):
    """The upstream demands this password, so a proxy that fetches a file shows that it still has it."""
    url = f"http://127.0.0.1:{upstream.node.port}{kind.upstream(f'{kind}-upstream')}"
    return {"url": url, "username": "admin", "password": upstream.kept["token"]}


def fill(site, upstream):
    site.admin.must("PUT", "/storages/second", {"type": "fs", "path": os.path.join(site.node.dir, "second")})
    for kind in drivers(site.release):
        storage = "second" if kind.name in ("maven", "helm") else "default"
        site.put_repository(f"{kind}-hosted", kind.name, storage=storage, description="Our own")
        site.put_repository(f"{kind}-proxy", f"{kind}-proxy", remotes=[remote(upstream, kind)],
                            cooldown={"enabled": False})
        site.put_repository(f"{kind}-group", f"{kind}-group", members=[f"{kind}-hosted", f"{kind}-proxy"])
        for package in own_packages(kind):
            for version in VERSIONS:
                publish(site.admin, kind, f"{kind}-hosted", package, version)
        kind.versions(site.admin, f"{kind}-proxy", proxied_package(kind))
    cached_files(site)
    fill_files(site)
    fill_images(site)
    fill_marks(site)


def fill_files(site):
    admin = site.admin
    for path, content in ODD_FILES.items():
        admin.put(f"/file-hosted/{quote(path)}", content)
    for path in SNAPSHOTS:
        admin.put(f"/maven-hosted/{path}", path.encode())
    import_file(admin, "file", "file-hosted/imported.txt", b"imported", created_ms=1_600_000_000_000)
    admin.put("/file-hosted/gone.txt", b"gone")
    admin.must("DELETE", "/repositories/file-hosted/artifacts", {"path": "gone.txt"})

    site.put_repository("before", "file")
    own = {"type": "fs", "path": os.path.join(site.node.dir, "own")}
    admin.must("PUT", "/repositories/before/storages/own", own)
    site.put_repository("before", "file", storage="own")
    admin.put("/before/a.txt", b"in a renamed repository")
    admin.must("PUT", "/repositories/before/move", {"new_name": "after"})


def fill_images(site):
    """An index of images, a signature that refers to an image, and an upload that is half done."""
    admin, name = site.admin, "docker-hosted/signed"
    image = oci.push_image(admin, name, "1.0")
    subject = {"mediaType": oci.OCI_MANIFEST, "digest": oci.sha(image), "size": len(image)}
    index = {"schemaVersion": 2, "mediaType": oci.OCI_INDEX, "manifests": [subject]}
    oci.push_manifest(admin, name, json.dumps(index).encode(), "multi", oci.OCI_INDEX)
    oci.push_manifest(admin, name, json.dumps({**json.loads(image), "subject": subject}).encode())
    site.kept["image"] = subject["digest"]
    begun = oci.expect(admin, "POST", f"/v2/{name}/blobs/uploads/", 202)
    half = oci.expect(admin, "PATCH", urlsplit(begun.headers["Location"]).path, 202, b"first half, ")
    site.kept["upload"] = urlsplit(half.headers["Location"]).path


def fill_marks(site):
    """What changes a package after its publication."""
    admin = site.admin
    tag = admin.repo("PUT", "/npm-hosted/-/package/@scope%2flib/dist-tags/stable", b'"1.0.0"',
                     {"Content-Type": "application/json"})
    assert tag.status < 300, tag
    for version in VERSIONS:
        admin.must("POST", f"/pypi/pypi-hosted/mixed-name/{version}/yank", {"reason": "broken"})
    admin.must("POST", "/pypi/pypi-hosted/mixed-name/1.0.0/unyank")
    admin.must("PUT", "/pypi/pypi-hosted/mixed-name/status", {"status": "deprecated", "reason": "old"})


def content(response):
    """What a client relies on in a download."""
    assert response.status == 200, response
    return {"digest": oci.sha(response.body), "type": response.headers["Content-Type"],
            "etag": response.headers["ETag"]}


def cached_files(site):
    """The file that each proxy has cached. The first call fetches it."""
    return {
        f"{kind}-proxy": content(kind.download(site.admin, f"{kind}-proxy", proxied_package(kind), CACHED))
        for kind in drivers(site.release)
    }


def look(site):
    seen = {}
    for kind in drivers(site.release):
        for repo in (f"{kind}-hosted", f"{kind}-group"):
            for package in own_packages(kind):
                seen[f"{package} in {repo}"] = look_at_package(site.admin, kind, repo, package, VERSIONS)
        for repo in (f"{kind}-proxy", f"{kind}-group"):
            package = proxied_package(kind)
            seen[f"{package} in {repo}"] = look_at_package(site.admin, kind, repo, package, [CACHED])
        seen |= site.pages(f"/repositories/{kind}-{role}" for role in ("hosted", "proxy", "group"))
    return seen | look_at_files(site) | look_at_documents(site) | look_at_pages(site)


def look_at_package(client, kind, repo, package, versions):
    seen = {version: content(kind.download(client, repo, package, version)) for version in versions}
    if kind.has_index:
        seen["index"] = kind.versions(client, repo, package)
        assert seen["index"] >= set(VERSIONS), (repo, package, seen["index"])
    return seen


def look_at_files(site):
    paths = [
        *(f"/file-hosted/{quote(path)}" for path in ODD_FILES),
        "/file-hosted/imported.txt",
        "/after/a.txt",
        *(f"/maven-hosted/{path}" for path in SNAPSHOTS),
        f"/maven-hosted/{SNAPSHOTS[0]}.sha1",
        "/api/storage/file-hosted/imported.txt",
        "/v2/docker-hosted/signed/manifests/multi",
        f"/v2/docker-hosted/signed/blobs/{oci.sha(b'layer')}",
    ]
    site.admin.get("/file-hosted/gone.txt", 404)
    return {path: content(site.admin.get(path)) for path in paths}


def look_at_documents(site):
    paths = ["/npm-hosted/@scope%2flib", "/npm-hosted/-/package/@scope%2flib/dist-tags", "/v2/_catalog",
             f"/v2/docker-hosted/signed/referrers/{site.kept['image']}", "/helm-hosted/api/charts",
             "/go-hosted/example.com/!upper/lib/@latest"]
    seen = {path: site.admin.get(path).json() for path in paths}
    return seen | {
        "yanked and deprecated": DRIVERS["pypi"].index(site.admin, "pypi-hosted", "mixed-name").json()
    }


def look_at_pages(site):
    paths = ["/repositories/after", "/repositories/npm-group/members",
             "/repositories/file-hosted/tree?path=/", "/repositories/file-hosted/artifact?path=imported.txt",
             "/repositories/npm-hosted/artifact/pull?path=@scope/lib/-/lib-1.0.0.tgz",
             "/dashboard/repos-by-type", "/search?q=imported", "/search/locate?path=imported.txt"]
    if site.release.at_least("0.2.0"):
        paths += [f"/repositories/{kind}-{role}/packages" for kind in drivers(site.release)
                  for role in ("hosted", "proxy")]
        paths += ["/repositories/npm-hosted/packages/@scope/lib"]
    seen = site.pages(paths)
    if files := seen.get("GET /repositories/file-hosted/packages"):  # 0.7.0 listed them by file name.
        files["items"].sort(key=lambda item: item["name"].rsplit("/", 1)[-1])
    return seen | {"repositories": site.repositories()}
