# SPDX-License-Identifier: Apache-2.0
"""Copies and moves between repositories: the indexes of both sides are right, and the target's rules hold."""
import itertools
import json
import os
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote

import pytest

from drivers import FORMATS
from oci import EMPTY, OCI_INDEX, OCI_MANIFEST, manifest, push_blob, sha
from pantera import PASSWORD

KINDS = {kind.name: kind for kind in FORMATS}
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


def stored(kind, package, version):
    return f"{package}/_tags/{version}" if kind.name == "docker" else kind.file(package, version)


def order(place, kind, repo, version):
    """Names a version of the first package as the console does: by what search knows of its file."""
    path = stored(kind, kind.packages[0], version)
    if kind.name == "file":
        return {"path": path}
    hits = place.admin.must("GET", f"/search?repo={repo}&size=100&q=type:{kind.name}")["items"]
    hit = next(hit for hit in hits if hit["artifact_path"] == path)
    return {"package": hit["artifact_name"], "version": hit["version"]}


def copy(client, source, target, **body):
    return client.api("POST", f"/repositories/{source}/copy", {"to": target, **body})


def published(place, kind, *versions, content="x", **keys):
    repo = place.repository(kind, **keys)
    for version in versions:
        response = kind.publish(place.admin, repo, kind.packages[0], version, content)
        assert response.status < 300, response
    return repo


def elsewhere(place, kind):
    """A repository in a storage of its own."""
    name = f"s{next(place.numbers)}"
    storage = {"type": "fs", "path": os.path.join(place.folder, name), "shared": True}
    place.admin.must("PUT", f"/storages/{name}", storage)
    place.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name, "storage": name}})
    return name


@pytest.mark.costly
@every_format
def test_a_move_changes_the_indexes_of_both_sides(place, kind):
    admin, package = place.admin, kind.packages[0]
    source = published(place, kind, "1.1.0", "1.2.0")
    target = published(place, kind, "1.0.0", write_policy="once")
    before = kind.download(admin, source, package, "1.1.0").body
    properties = "/repositories/{}/properties?path=" + quote(stored(kind, package, "1.1.0"))
    admin.must("PATCH", properties.format(source), {"set": {"tested": "yes"}})

    moved = copy(admin, source, target, move=True, **order(place, kind, source, "1.1.0"))
    assert moved.status == 200 and moved.json()["transferred"] == 0, moved
    assert kind.versions(admin, source, package) == {"1.2.0"}
    assert kind.download(admin, source, package, "1.1.0").status == 404
    admin.must("DELETE", f"/repositories/{source}")
    assert kind.versions(admin, target, package) == {"1.0.0", "1.1.0"}
    assert kind.download(admin, target, package, "1.1.0").body == before
    assert admin.must("GET", properties.format(target))["properties"] == {"tested": ["yes"]}


@pytest.mark.long
@every_format
def test_a_copy_into_another_storage_gives_the_same_repository(place, kind):
    admin, package = place.admin, kind.packages[0]
    source, target = published(place, kind, "1.0.0"), elsewhere(place, kind)
    what = order(place, kind, source, "1.0.0")
    first, again = (copy(admin, source, target, **what).json() for _ in range(2))
    assert first["transferred"] == first["bytes"] > 0 and again["transferred"] == 0
    proxy = place.proxy(kind, target)  # it compares the bytes with the digests in the index
    download = kind.download(admin, proxy, kind.proxied(target, package), "1.0.0")
    assert (download.status, download.body) == (200, kind.download(admin, source, package, "1.0.0").body)
    assert kind.versions(admin, source, package) == kind.versions(admin, target, package) == {"1.0.0"}
    assert copy(admin, source, target, move=True, **what).status == 200
    assert kind.download(admin, source, package, "1.0.0").status == 404


@pytest.mark.long
@every_format
def test_a_refused_move_changes_neither_side(place, kind):
    admin, package = place.admin, kind.packages[0]
    source = published(place, kind, "1.0.0", content="over the quota")
    what = {"move": True, **order(place, kind, source, "1.0.0")}
    taken = published(place, kind, "1.0.0", content="other", write_policy="once")
    assert copy(admin, source, taken, **what).status == 409
    frozen, free = place.repository(kind), place.repository(kind)
    admin.must("PUT", f"/repositories/{frozen}/read-only", {})
    for target, status in ((place.repository(kind, write_policy="never"), 403), (frozen, 403),
                           (place.repository(kind, quota=1), 507)):
        assert copy(admin, source, target, **what).status == status
        assert kind.download(admin, target, package, "1.0.0").status == 404
    for rights in ({source: ["read"], free: ["write"]}, {source: ["read", "delete"], free: ["read"]}):
        token = admin.must("POST", "/auth/token/generate", {"label": "t", "repositories": rights})["token"]
        assert copy(place.client(token=token), source, free, **what).status == 403
    subject = kind.blocked(package, "1.0.0")
    block = admin.must("POST", "/blocks", {**subject, "reason": "r", "exempt": [source]})
    blocked = copy(admin, source, free, **what)
    admin.must("DELETE", f"/blocks/{block['id']}")
    assert blocked.status == 403, blocked
    assert copy(admin, source, free, dry_run=True, **what).status == 200
    admin.must("PUT", f"/repositories/{source}/read-only", {})
    assert copy(admin, source, free, **what).status == 403
    assert kind.download(admin, free, package, "1.0.0").status == 404
    assert kind.versions(admin, source, package) == {"1.0.0"}


def test_an_image_takes_its_platforms_and_signatures_along(place):
    admin, kind = place.admin, KINDS["docker"]
    source, target = place.repository(kind), place.repository(kind)

    def push(data, reference=None, media_type=OCI_MANIFEST):
        path = f"/v2/{source}/app/manifests/{reference or sha(data)}"
        assert admin.repo("PUT", path, data, {"Content-Type": media_type}).status == 201
        return {"mediaType": media_type, "digest": sha(data), "size": len(data)}

    def image(layer, **more):
        config, blob = (push_blob(admin, f"{source}/app", data) for data in (EMPTY, layer))
        return manifest(config, [blob], **more)

    platforms = [push(image(layer)) for layer in (b"amd", b"arm")]
    listing = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": platforms})
    index = push(listing.encode(), "rc", OCI_INDEX)
    sbom = push(image(b"sbom", subject=platforms[0], artifactType="a/b"))
    signature = index["digest"].replace(":", "-") + ".sig"
    push(image(b"signature"), signature)
    push(image(b"other"), "other")

    moved = copy(admin, source, target, package="app", version="rc", to_package="team/app", to_version="1.0",
                 move=True)
    assert moved.status == 200, moved
    assert kind.versions(admin, target, "team/app") == {"1.0", signature}
    assert kind.versions(admin, source, "app") == {"other", signature}
    for layer in (b"amd", b"arm", b"sbom", b"signature", b"other"):
        response = admin.repo("GET", f"/v2/{target}/team/app/blobs/{sha(layer)}")
        assert response.status == (404 if layer == b"other" else 200)
    referrers = admin.repo("GET", f"/v2/{target}/team/app/referrers/{platforms[0]['digest']}").json()
    assert [entry["digest"] for entry in referrers["manifests"]] == [sbom["digest"]]
    assert copy(admin, source, target, package="app", version=index["digest"]).status == 200
    assert copy(admin, source, target, package="app", version="other", to_package="Bad Name").status == 400


@pytest.mark.parametrize("move", [False, True], ids=["copy", "move"])
def test_each_right_is_needed(place, move):
    admin, source, target = place.admin, place.repository(KINDS["file"]), place.repository(KINDS["file"])
    admin.must("PUT", f"/roles/{source}", {"permissions": {}})
    admin.must("PUT", f"/users/{source}", {"pass": PASSWORD, "roles": [source]})
    token = place.client().must("POST", "/auth/token", {"name": source, "pass": PASSWORD})["token"]
    for number, (read, delete, write) in enumerate(itertools.product((False, True), repeat=3)):
        path, allowed = f"f{number}", read and write and (delete or not move)
        assert admin.repo("PUT", f"/{source}/{path}", b"x").status == 201
        in_source = ["write"] + ["read"] * read + ["delete"] * delete
        rights = {source: in_source, target: ["read", "delete"] + ["write"] * write}
        admin.must("PUT", f"/roles/{source}", {"permissions": rights})
        answer = copy(place.client(token=token), source, target, path=path, move=move)
        assert answer.status in ((200,) if allowed else (403, 404)), (rights, answer)
        found = [admin.repo("GET", f"/{repo}/{path}").status == 200 for repo in (source, target)]
        assert found == [not (allowed and move), allowed], rights


def test_an_order_without_a_version_or_a_target_is_refused(place):
    source, target = place.repository(KINDS["file"]), place.repository(KINDS["file"])
    answer = copy(place.admin, source, target, package="a")
    assert answer.status == 400 and b"specify either a package and version, or a path" in answer.body
    assert copy(place.admin, source, "missing", package="a").status == 404


def test_a_folder_moves_to_another_path(place):
    admin, kind = place.admin, KINDS["file"]
    repo, large = place.repository(kind), os.urandom(1 << 20)
    for path in ("d/a", "d/e/b", "d0", "d.txt"):
        assert admin.repo("PUT", f"/{repo}/{path}", large).status == 201
    assert copy(admin, repo, repo, path="d", to_path="d/e").status == 400
    assert copy(admin, repo, repo, path="d", to_path="d0").status == 409
    assert copy(admin, repo, place.repository(KINDS["npm"]), path="d").status == 400
    assert copy(admin, repo, repo, path="d/", to_path="new/d", move=True).json()["files"] == 2
    found = [admin.repo("GET", f"/{repo}/{path}").status for path in ("new/d/a", "new/d/e/b", "d/a", "d0")]
    assert found == [200, 200, 404, 200]
    other = elsewhere(place, kind)
    assert copy(admin, repo, other, path="/").json()["files"] == 4
    assert admin.repo("GET", f"/{other}/new/d/a").body == large


def test_concurrent_promotions_lose_no_version_and_latest_is_the_highest(place):
    kind, versions = KINDS["npm"], ("1.0.0", "1.2.0", "0.9.0", "1.1.0")
    source, target = published(place, kind, *versions), place.repository(kind)

    def move(version):
        client = place.client(token=place.api_token)
        return copy(client, source, target, package=kind.packages[0], version=version, move=True).status

    with ThreadPoolExecutor() as pool:
        assert set(pool.map(move, versions)) == {200}
    assert kind.versions(place.admin, source, kind.packages[0]) == set()
    document = kind.index(place.admin, target, kind.packages[0]).json()
    assert (set(document["versions"]), document["dist-tags"]["latest"]) == (set(versions), "1.2.0")


def test_a_conan_revision_takes_its_binary_packages_along(place):
    admin, kind = place.admin, KINDS["conan"]
    source, target = published(place, kind, "r1"), place.repository(kind)
    revision = f"v2/conans/{kind.packages[0]}/revisions/r1"
    for name in ("conaninfo.txt", "conan_package.tgz", "conanmanifest.txt"):
        path = f"/{source}/{revision}/packages/id/revisions/p1/files/{name}"
        assert admin.repo("PUT", path, b"[settings]\nos=Linux\n").status < 300
    paths = [f"{revision}/{rest}"
             for rest in ("search", "packages/id/latest", "packages/id/revisions/p1/files")]
    before = [admin.repo("GET", f"/{source}/{path}").json() for path in paths]
    assert copy(admin, source, target, package=kind.packages[0], version="r1", move=True).status == 200
    assert [admin.repo("GET", f"/{target}/{path}").json() for path in paths] == before
    assert admin.repo("GET", f"/{source}/{paths[1]}").status == 404


def test_maven_keeps_the_prefix_of_a_plugin_and_the_rules_of_the_target(place):
    admin, kind = place.admin, KINDS["maven"]
    source, target = published(place, kind, "1.0", "1.1-SNAPSHOT"), place.repository(kind, snapshots=False)
    plugins = "".join(f"<plugin><prefix>p{name}</prefix><artifactId>{name}</artifactId></plugin>"
                      for name in ("lib", "secret"))
    group = "org/example/maven-metadata.xml"
    admin.repo("PUT", f"/{source}/{group}", f"<metadata><plugins>{plugins}</plugins></metadata>".encode())
    assert copy(admin, source, target, package="org.example:lib", version="1.1-SNAPSHOT").status == 409
    assert copy(admin, source, target, path="org/example/lib/1.0").status == 200
    metadata = admin.repo("GET", f"/{target}/{group}").body
    assert b"plib" in metadata and b"psecret" not in metadata


@pytest.mark.parametrize("name", ["maven", "gradle"])
def test_two_artifacts_that_differ_in_the_colon_stay_apart(place, name):
    kind = KINDS[name]
    one, other, both = "com.acme.billing:util", "com.acme:billing.util", "com.acme.billing.util"
    source, target = place.repository(kind), place.repository(kind)
    for package, version in (*itertools.product((one, other), ("1.0.0", "2.0.0")), (other, "3.0.0")):
        assert kind.publish(place.admin, source, package, version).status < 300
    page = place.admin.must("GET", f"/repositories/{source}/packages/{one}")
    assert (page["title"], [v["version"] for v in page["versions"]]) == (one, ["2.0.0", "1.0.0"])

    def change(package):
        order = {"to": target, "package": package, "version": "1.0.0", "move": True}
        return [place.admin.api("POST", f"/repositories/{source}/copy", order),
                place.admin.api("DELETE", f"/repositories/{source}/packages/{package}?version=2.0.0")]

    for refusal in change(both):
        assert refusal.status == 400 and all(title in refusal.json()["message"] for title in (one, other))
    assert [answer.status for answer in change(one)] == [200, 204]
    assert kind.versions(place.admin, source, other) == {"1.0.0", "2.0.0", "3.0.0"}
    assert kind.download(place.admin, source, one, "2.0.0").status == 404
    assert kind.download(place.admin, target, one, "1.0.0").status == 200
    assert kind.download(place.admin, target, other, "1.0.0").status == 404
