# SPDX-License-Identifier: Apache-2.0
"""Retention spares what is in use, restoring brings relations back, and a full repository can withdraw.

What a test publishes can be made old afterwards."""
import base64
import contextlib
import hashlib
import json
import os
import struct

import pytest

from condas import package as conda_package
from cran_kit import windows_binary
from deb_kit import small_deb
from gem_kit import gem
from npm_kit import document, tgz
from oci import EMPTY, OCI_INDEX, OCI_MANIFEST, manifest, push_blob, push_manifest, sha, tags
from pydist import wheel
from pypi_kit import form
from retention_site import KINDS, running_site_fixture, site_fixture
from rpms import small_rpm
from terraform_kit import provider
from xml_dialects import POM_DIALECTS

__all__ = ["running_site_fixture", "site_fixture"]
DEFAULT_CONDITION = "one node"
LATEST_IS_HIGHEST = [name for name, k in KINDS.items() if k.orders_versions and not k.tags_last_upload]
EVERYTHING_OLD = [{"older_than": "5d"}]


# --- names: tags, suites, platforms ---

def npm_publish(site, version, tag, **attachments):
    doc = document("lib", version, tgz("lib", version), tag)
    doc["_attachments"].update(attachments)
    site.send("PUT", "lib", json.dumps(doc).encode(), {"Content-Type": "application/json"})


def pypi_publish(site, version, platform):
    with open(wheel(site.client.folder, "lib", version), "rb") as f:
        data = f.read()
    fields = {":action": "file_upload", "name": "lib", "version": version, "filetype": "bdist_wheel",
              "sha256_digest": hashlib.sha256(data).hexdigest()}
    site.send("POST", "", *form(fields, data, f"lib-{version}-py3-none-{platform}.whl"))


# For each format with such names: how to publish a version under a name, and two names.
NAMES = {
    "npm": (npm_publish, "latest", "nightly"),
    "pypi": (pypi_publish, "win_amd64", "manylinux_2_17_x86_64"),
    "deb": (lambda s, v, suite: s.send("PUT", f"?suite={suite}", small_deb("lib", v)), "stable", "unstable"),
    "rpm": (lambda s, v, arch: s.send("PUT", "x.rpm", small_rpm("lib", v, t1022=arch.encode())),
            "aarch64", "x86_64"),
    "gem": (lambda s, v, platform: s.send("POST", "api/v1/gems", gem("lib", v, platform)), "java", "ruby"),
    "conda": (lambda s, v, subdir: s.send("PUT", f"{subdir}/lib-{v}-0.tar.bz2",
                                          conda_package("lib", v, subdir=subdir)), "osx-arm64", "linux-64"),
    "cran": (lambda s, v, r: s.send("PUT", f"bin/windows/contrib/{r}/lib_{v}.zip", windows_binary("lib", v)),
             "4.4", "4.5"),
    "terraform": (lambda s, v, platform: s.send("PUT", f"providers/acme/lib/{v}/{platform}",
                                                provider("lib", v)), "darwin_arm64", "linux_amd64"),
}


def numbers(rows):
    """The versions without the release number that rpm adds."""
    return sorted(row["version"].removesuffix("-1") for row in rows)


@pytest.mark.parametrize("name", NAMES)
def test_the_newest_version_of_each_name_stays(site, name):
    """However many versions follow under another name. It goes once its own name has a newer version."""
    publish, rare, busy = NAMES[name]
    site.create(name, retention=[{"keep_versions": 2}])
    for version in ("1.0.0", "1.1.0", "2.0.0", "2.1.0", "2.2.0"):
        publish(site, version, rare if version < "2" else busy)
    shown = site.show()
    assert numbers(shown["items"]) == ["1.0.0", "2.0.0"] and numbers(shown["kept"]) == ["1.1.0"], shown
    assert rare.split("_")[-1] in shown["kept"][0]["reason"]
    site.run()
    shown = site.show("?kept=all")
    assert not shown["items"] and numbers(shown["kept"]) == ["1.1.0", "2.1.0", "2.2.0"], shown
    assert shown["kept"][0]["reason"] == "among the newest 2"
    publish(site, "2.3.0", rare)
    site.run()
    assert numbers(site.show("?kept=all")["kept"]) == ["2.2.0", "2.3.0"]


@pytest.mark.costly
@pytest.mark.parametrize("name", KINDS)
def test_age_alone_spares_only_the_latest_version(site, name):
    site.create(name, retention=EVERYTHING_OLD)
    with site.long_ago():
        site.publish("1.0.0", "1.1.0")
    named = KINDS[name].orders_versions or KINDS[name].tags_last_upload
    assert len(site.spared()) == named
    site.run()
    if name == "file":
        assert not site.has(KINDS[name].file("lib", "1.1.0"))
    else:
        assert site.versions() == ({"1.1.0"} if named else set())


def test_the_highest_version_of_a_suite_stays_although_a_lower_one_came_later(site):
    site.create("deb", retention=[{"keep_versions": 1}])
    site.publish("1.10", "1.8", "1.9")
    assert list(site.spared()) == ["1.10"]


def test_a_version_goes_after_its_tag_has_moved(site):
    """No file of the package changes, so only the last run's doubt brings the next run back to it."""
    site.create("npm", retention=EVERYTHING_OLD)
    with site.long_ago():
        npm_publish(site, "1.0.0", "latest")
        npm_publish(site, "2.0.0", "next")
    site.run()
    assert site.versions() == {"1.0.0", "2.0.0"}
    site.send("PUT", "-/package/lib/dist-tags/latest", b'"2.0.0"', {"Content-Type": "application/json"})
    site.run()
    assert site.versions() == {"2.0.0"}


def test_versions_stay_while_their_tags_cannot_be_read(site):
    site.create("npm", retention=[{"keep_versions": 1}])
    npm_publish(site, "1.0.0", "latest")
    npm_publish(site, "2.0.0", "unreadable-tag")
    for folder, _, names in os.walk(site.node.data + "/blobs/blobs"):
        for path in (os.path.join(folder, name) for name in names):
            with open(path, "rb") as f:
                if b"unreadable-tag" in f.read():
                    os.remove(path)
    assert "cannot read" in site.spared()["1.0.0"]
    assert "packument.json" in site.run("failed")["message"]
    assert site.has("lib/-/lib-1.0.0.tgz")


@pytest.mark.parametrize("name", NAMES)
def test_versions_stay_while_their_names_are_damaged(site, name):
    publish, rare, busy = NAMES[name]
    site.create(name, retention=[{"keep_versions": 1}])
    publish(site, "7.0.0", rare)
    publish(site, "8.0.0", busy)
    documents = site.garble("*.json")
    message = site.run("failed")["message"]
    assert any(path in message for path in documents), (message, documents)
    assert numbers(site.show()["kept"]) == ["7.0.0"]


# --- maven ---

def pom(site, artifact, version, inside="", build=None):
    path = f"org/example/{artifact}/{version}/{artifact}-{build or version}.pom"
    site.send("PUT", path, f'<project xmlns="http://maven.apache.org/POM/4.0.0">{inside}</project>'.encode())
    return path


def coordinates(artifact, version):
    return f"<groupId>org.example</groupId><artifactId>{artifact}</artifactId><version>{version}</version>"


def parent(artifact, version):
    return f"<parent>{coordinates(artifact, version)}</parent>"


def managed(artifact, version, scope="import"):
    return (f"<dependencyManagement><dependencies><dependency>{coordinates(artifact, version)}"
            f"<type>pom</type><scope>{scope}</scope></dependency></dependencies></dependencyManagement>")


PACKAGING = "<packaging>pom</packaging>"


@pytest.mark.parametrize("name", ["maven", "gradle"])
@pytest.mark.parametrize("inside, needed", [
    (parent("base", "1"), ["1"]),
    (managed("base", "2"), ["2"]),
    (managed("base", "2", scope="compile"), []),
    (f"<profiles><profile>{managed('base', '1')}</profile></profiles>", ["1"]),
    (managed("base", "${a}") + "<properties><a>${b}</a><b>2</b></properties>", ["2"]),
    (managed("base", "${project.version}"), ["1"]),
    (managed("base", "${inherited}"), ["1", "2"]),
    (managed("base", "${a}") + "<properties><a>${a}${a}</a></properties>", ["1", "2"]),
    (parent("base", "[1,3)"), ["1", "2"]),
    (parent("base", "2") + "<name>S&oslash;ren</name>", ["2"]),
], ids=["parent", "bom", "no import", "profile", "property", "own version", "inherited", "circle", "range",
        "entity"])
def test_what_a_pom_needs_stays(site, name, inside, needed):
    site.create(name, retention=[{"keep_versions": 1}])
    for version in "123":
        pom(site, "base", version, PACKAGING)
    pom(site, "lib", "1", inside)
    spared = site.spared()
    site.send("DELETE", "org/example/lib/")  # or it would keep `base` of later tests
    assert spared == dict.fromkeys(needed, "org/example/lib/1/lib-1.pom needs it")


def spared_for(site, child):
    """Why the first of two parents stays."""
    site.create("maven", retention=[{"keep_versions": 1}])
    for version in "12":
        pom(site, "base", version, PACKAGING)
    site.send("PUT", "org/example/lib/1/lib-1.pom", child)
    return site.spared().get("1")


@pytest.mark.parametrize("dialect", POM_DIALECTS)
def test_a_pom_is_read_as_maven_reads_it(site, dialect):
    reason = spared_for(site, POM_DIALECTS[dialect].document("project", "name", parent("base", "1")))
    site.send("DELETE", "org/example/lib/")
    assert reason == "org/example/lib/1/lib-1.pom needs it"


@pytest.mark.parametrize("child", [
    f"<model>{parent('base', '1')}</model>",
    "<project><parent><groupId>${g}</groupId><artifactId>${a}</artifactId></parent></project>",
], ids=["another root", "nothing determined"])
def test_an_odd_pom_keeps_its_parent(site, child):
    reason = spared_for(site, child.encode())
    site.send("DELETE", "org/example/lib/")
    assert reason == "org/example/lib/1/lib-1.pom needs it"


@pytest.mark.parametrize("child", [
    b"<project><name>&unknown;</name></project>", b"<project>", b"<project/>" + b" " * (16 << 20),
], ids=["entity", "cut off", "too large"])
def test_parents_stay_while_a_pom_that_stays_cannot_be_read(site, child):
    try:
        assert "cannot read" in (spared_for(site, child) or "")
        plain = [pom(site, "plain", version) for version in "12"]
        site.send("PUT", "org/example/plain/2/plain-2.jar", b"jar")
        assert f"lib/1/lib-1.pom' in repository '{site.repo}'" in site.run("failed")["message"]
        assert site.has("org/example/base/1/base-1.pom") and not site.has(plain[0])
        site.send("PUT", "org/example/lib/2/lib-2.jar", b"jar")  # now the rule fits the unreadable POM
        site.run()
        assert not site.has("org/example/base/1/base-1.pom")
    finally:
        site.send("DELETE", "org/example/lib/")


def test_parents_stay_as_long_as_a_child_does(site):
    """Through a parent that stays only for its child, and for a child in another repository."""
    site.create("gradle")
    pom(site, "app", "1", parent("root", "2"))
    site.create("maven", retention=[{"keep_versions": 1}])
    roots = [pom(site, "root", version, PACKAGING) for version in "1234"]
    middles = [pom(site, "middle", version, PACKAGING + parent("root", root))
               for version, root in ("11", "23", "34")]
    leaves = [pom(site, "leaf", version, PACKAGING + parent("middle", middle))
              for version, middle in ("12", "21")]
    assert sorted(row["path"] for row in site.show()["items"]) == [leaves[0], middles[1], roots[2]]
    assert site.spared()["2"] == "a version in another repository needs it"
    site.run()
    assert [site.has(p) for p in roots + middles] == [True, True, False, True, True, False, True]
    site.delete(leaves[1])
    site.run()
    assert not site.has(middles[0]) and not site.has(roots[0])


def test_the_builds_of_a_snapshot_are_thinned(site):
    """The newest builds stay, the last one with each classifier, and one that a POM names."""
    site.create("maven", retention=[{"match": "*-SNAPSHOT/*", "keep_versions": 3}])
    builds = {n: f"1.0-20240101.120000-{n}" for n in range(1, 13)}
    stem = "org/example/snap/1.0-SNAPSHOT/snap-"
    for build in builds.values():
        site.send("PUT", f"{stem}{build}.jar", build.encode())
        pom(site, "snap", "1.0-SNAPSHOT", PACKAGING, build)
    site.send("PUT", f"{stem}{builds[2]}-windows.zip", b"zip")
    pom(site, "pinned", "1", parent("snap", builds[4]))
    pom(site, "floating", "1", parent("snap", "1.0-SNAPSHOT"))
    assert {row["build"] for row in site.show()["kept"]} == {builds[2], builds[4]}
    assert site.run()["progress"]["builds"] == 7
    for extension in ("jar", "pom"):
        left = [n for n, build in builds.items() if site.has(f"{stem}{build}.{extension}")]
        assert left == [2, 4, 10, 11, 12]
    assert builds[12].encode() in site.send("GET", "org/example/snap/1.0-SNAPSHOT/maven-metadata.xml").body


# --- conan ---

def test_binary_packages_keep_their_recipe_and_go_with_it(site):
    def upload(recipe, binary=""):
        path = f"v2/conans/lib/{recipe}/_/_/revisions/aa{binary and f'/packages/{binary}/revisions/bb'}"
        site.send("PUT", path + "/files/conanmanifest.txt", b"1")
        return path + "/files/conanmanifest.txt"

    site.create("conan", retention=EVERYTHING_OLD)
    with site.long_ago():
        unused = [upload("1.0"), upload("1.0", "a1")]
        used = [upload("2.0"), upload("2.0", "a1")]
    used.append(upload("2.0", "b2"))
    site.run()
    assert [site.has(path) for path in unused + used] == [False, False, True, True, True]


# --- docker ---

def push_image(site, layer, tag=None, **more):
    name = f"{site.repo}/app"
    config = dict(push_blob(site.client, name, EMPTY), mediaType="application/vnd.oci.image.config.v1+json")
    data = manifest(config, [push_blob(site.client, name, b) for b in (b"shared", layer)], **more)
    push_manifest(site.client, name, data, tag)
    return {"mediaType": OCI_MANIFEST, "digest": sha(data), "size": len(data)}


def cosign_tag(image, suffix):
    return image["digest"].replace(":", "-") + suffix


def oci_get(site, path):
    return site.client.repo("GET", f"/v2/{site.repo}/app/{path}")


def oci_has(site, *paths):
    """Asking for a part keeps it for another day. Before a later run, use oci_stores instead."""
    return [site.client.repo("HEAD", f"/v2/{site.repo}/app/{path}").status == 200 for path in paths]


def oci_stores(site, *paths):
    """Like oci_has for paths with a digest, but retention does not take it for a use."""
    rows = site.select("SELECT a.path FROM artifact a JOIN repository r ON r.id = a.repo_id WHERE r.name = ?",
                       site.repo)
    return [(f"app/_{path}".replace(":", "/"),) in rows for path in paths]


def referrers(site, image):
    return [entry["digest"] for entry in oci_get(site, f"referrers/{image['digest']}").json()["manifests"]]


def test_signatures_are_no_versions_and_go_with_their_image(site):
    site.create("docker", retention=[{"keep_versions": 1}])
    with site.long_ago():
        push_image(site, b"default", "latest")
        old, new = push_image(site, b"old", "1"), push_image(site, b"new", "2")
        for image in (old, new):
            for suffix in (".sig", ".att", ""):
                push_image(site, cosign_tag(image, suffix).encode(), cosign_tag(image, suffix))
        elsewhere = cosign_tag({"digest": sha(b"an image of another registry")}, ".sig")
        push_image(site, b"foreign", elsewhere)
    assert [row["version"] for row in site.show()["items"]] == ["1"]
    site.run()
    assert set(tags(site.client, f"{site.repo}/app")) == {
        "latest", "2", elsewhere, *(cosign_tag(new, suffix) for suffix in (".sig", ".att", ""))}
    layers = [f"blobs/{sha(cosign_tag(image, '.sig').encode())}" for image in (old, new)]
    assert oci_has(site, *layers) == [False, True]


def test_a_rule_for_tags_frees_their_manifests_and_layers(site):
    """But not an image that a kept index needs, that has a second tag, or that was pushed by digest."""
    site.create("docker", retention=[{"match": "*/_tags/pr-*", "older_than": "5d"}])
    with site.long_ago():
        gone, child, promoted = (push_image(site, b"%d" % n, f"pr-{n}") for n in range(3))
        signature = push_image(site, b"signature", subject=gone)
        pinned = push_image(site, b"pinned")
        push_image(site, b"2", "release")
        index = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": [child]}).encode()
        push_manifest(site.client, f"{site.repo}/app", index, "all", OCI_INDEX)
    site.run()
    assert tags(site.client, f"{site.repo}/app") == ["all", "release"]
    manifests = [f"manifests/{image['digest']}" for image in (gone, signature, child, promoted, pinned)]
    assert oci_stores(site, *manifests) == [False, False, True, True, True]
    assert oci_stores(site, *(f"blobs/{sha(b)}" for b in (b"0", b"signature", b"1", b"2", b"shared"))) == [
        False, False, True, True, True]
    site.delete("app/_tags/all")  # a later run remembers that the child's own tag fitted the rule
    site.delete("app/_manifests/" + sha(index).replace(":", "/"))
    site.run()
    assert oci_has(site, f"blobs/{sha(b'1')}", f"manifests/{pinned['digest']}") == [False, True]


def test_layers_stay_while_a_manifest_cannot_be_read(site):
    site.create("docker", retention=EVERYTHING_OLD)
    with site.long_ago():
        push_image(site, b"of a damaged manifest", "latest")
    (path,) = site.garble("app/_manifests/*")
    assert path in site.run("failed")["message"]
    assert oci_stores(site, f"blobs/{sha(b'of a damaged manifest')}") == [True]
    site.delete("app/_tags/latest")
    site.delete(path)
    site.run()


def test_a_digest_with_escapes_keeps_its_layer(site):
    site.create("docker", retention=EVERYTHING_OLD)
    with site.long_ago():
        data = KINDS["docker"].image(site.client, site.repo, "app", "1", "escaped")
        push_manifest(site.client, f"{site.repo}/app", data.replace(b"sha256:", rb"sha256\u003a"), "latest")
    site.run()
    assert oci_stores(site, f"blobs/{sha(b'escaped')}") == [True]


# --- restoring ---

def test_a_restored_signature_refers_to_its_image_again(site):
    site.create("docker", keep_deleted="7d")
    image = push_image(site, b"image", "1")
    first, second = (push_image(site, layer, subject=image) for layer in (b"first", b"second"))
    path = "app/_manifests/" + first["digest"].replace(":", "/")
    site.delete(path)
    assert referrers(site, image) == [second["digest"]]
    site.restore(path)
    assert referrers(site, image) == [second["digest"], first["digest"]]


def test_a_restored_tag_brings_its_image_and_signatures(site):
    site.create("docker", keep_deleted="7d", retention=[{"keep_versions": 1}])
    with site.long_ago():
        image = push_image(site, b"old", "1")
        signature = push_image(site, b"signature", subject=image)
        push_image(site, b"cosign", cosign_tag(image, ".sig"))
        push_image(site, b"new", "2")
    site.run()
    paths = ["manifests/1", f"manifests/{image['digest']}", f"manifests/{cosign_tag(image, '.sig')}",
             *(f"blobs/{sha(b)}" for b in (b"old", b"signature", b"cosign"))]
    assert not any(oci_has(site, *paths))
    site.restore("app/_tags/1")
    assert all(oci_has(site, *paths)) and referrers(site, image) == [signature["digest"]]


def test_a_restored_npm_version_moves_no_tag(site):
    """It gets back its attestations, and a tag that no other version has taken."""
    statement = base64.b64encode(b'{"predicateType": "provenance"}').decode()
    bundle = {"data": json.dumps({"dsseEnvelope": {"payload": statement}})}
    site.create("npm", keep_deleted="7d")
    npm_publish(site, "1.0.0", "latest")
    npm_publish(site, "2.0.0", "next", **{"lib-2.0.0.sigstore": bundle})
    npm_publish(site, "3.0.0", "beta")
    before = site.send("GET", "lib").json()
    site.delete("lib/-/lib-2.0.0.tgz")
    site.delete("lib/-/lib-3.0.0.tgz")
    npm_publish(site, "1.1.0", "beta")
    site.restore("lib/-/lib-2.0.0.tgz")
    site.restore("lib/-/lib-3.0.0.tgz")
    after = site.send("GET", "lib").json()
    assert after["dist-tags"] == {"latest": "1.0.0", "next": "2.0.0", "beta": "1.1.0"}
    assert after["versions"]["2.0.0"] == before["versions"]["2.0.0"]
    assert site.has("-/npm/v1/attestations/lib@2.0.0")


def test_a_restored_wheel_is_still_yanked(site):
    site.create("pypi", keep_deleted="7d")
    pypi_publish(site, "1.0", "any")
    site.client.must("POST", f"/pypi/{site.repo}/lib/1.0/yank", {"reason": "broken"}, status=(200, 204))
    before = KINDS["pypi"].index(site.client, site.repo, "lib").json()
    site.delete("lib/1.0/lib-1.0-py3-none-any.whl")
    site.restore("lib")
    assert KINDS["pypi"].index(site.client, site.repo, "lib").json()["files"] == before["files"]
    assert before["files"][0]["yanked"] == "broken" and site.has("lib/1.0/lib-1.0-py3-none-any.whl.metadata")


# --- a full repository ---

def npm_deprecate(site):
    doc = site.send("GET", "lib").json()
    doc["versions"]["1.0.0"]["deprecated"] = "a security hole"
    site.send("PUT", "lib", json.dumps(doc).encode(), {"Content-Type": "application/json"})


def pypi_withdraw(site):
    site.client.must("POST", f"/pypi/{site.repo}/lib/1.0.0/yank", {"reason": "a hole"}, status=(200, 204))


def hexpm_retire(site):
    texts = [b"m" + struct.pack(">I", len(text)) + text for text in (b"reason", b"security")]
    reason = b"\x83t\0\0\0\1" + b"".join(texts)  # a map in Erlang's external term format
    site.send("POST", "api/packages/lib/releases/1.0.0/retire", reason,
              {"Content-Type": "application/vnd.hex+erlang"})


WITHDRAWALS = {
    "cargo": lambda s: s.send("DELETE", "api/v1/crates/lib/1.0.0/yank"),
    "gem": lambda s: s.send("DELETE", "api/v1/gems/yank", b"gem_name=lib&version=1.0.0"),
    "nuget": lambda s: s.send("DELETE", "package/lib/1.0.0"),
    "pakx": lambda s: s.send("DELETE", "api/v1/packages/team/lib/1.0.0"),
    "hexpm": hexpm_retire, "npm": npm_deprecate, "pypi": pypi_withdraw,
}


@pytest.mark.parametrize("name", KINDS)
def test_a_full_repository_can_yank_and_delete(site, name):
    kind = KINDS[name]
    site.create(name)
    site.publish("1.0.0", "1.1.0")
    *_, upload = kind.requests(site.client, site.repo, kind.packages[0], "1.2.0")
    site.configure(quota=1)
    assert site.client.repo(*upload).status == (403 if name == "docker" else 507)
    if name in WITHDRAWALS:
        WITHDRAWALS[name](site)
    assert kind.delete(site.client, site.repo, kind.packages[0], "1.0.0").status < 300
    assert site.versions() == {"1.1.0"}


@pytest.mark.long
def test_the_page_of_a_package_says_that_it_is_cut(site):
    site.create("maven")
    for number in range(1001):
        if number == 1000:
            assert not site.client.must("GET", f"/repositories/{site.repo}/packages/org.big")["hasMore"]
        site.send("PUT", f"org/big/{number}/big-{number}.jar", b"x")
    assert site.client.must("GET", f"/repositories/{site.repo}/packages/org.big")["hasMore"]


# --- incomplete versions ---

def test_a_large_file_that_no_commit_of_a_model_names_expires(site):
    def upload(data):
        site.send("PUT", f"acme/lib.git/info/lfs/objects/sha256/{hashlib.sha256(data).hexdigest()}", data)

    site.create("huggingface")
    with site.long_ago():
        upload(b"abandoned")
    upload(b"new")
    site.publish("1.0.0")
    assert site.select("SELECT size FROM artifact WHERE path LIKE '.uploads/%'") == [(len(b"new"),)]


def test_conan_revisions_without_a_manifest_do_not_count(site):
    site.create("conan", retention=[{"keep_versions": 2}])
    site.publish("a", "b", "c")
    site.delete("lib/1.0/_/_/b/export/conanmanifest.txt")
    site.send("PUT", "v2/conans/lib/1.0/_/_/revisions/d/files/conanfile.py", b"an upload under way")
    site.run()
    assert site.versions() == {"a", "c"}
    site.send("PUT", "v2/conans/lib/1.0/_/_/revisions/d/files/conanmanifest.txt", b"1\n")
    site.run()
    assert site.versions() == {"c", "d"}
    assert not site.has("v2/conans/lib/1.0/_/_/revisions/b/files/conanfile.py")


def test_an_incomplete_conan_binary_is_not_the_newest(site):
    binary = "v2/conans/lib/1.0/_/_/revisions/a/packages/p1/revisions"
    site.create("conan", retention=EVERYTHING_OLD)
    with site.long_ago():
        site.send("PUT", f"{binary}/r1/files/conanmanifest.txt", b"1\n")
        site.send("PUT", f"{binary}/r2/files/conan_package.tgz", b"an upload that broke off")
    site.publish("a")
    site.run()
    assert site.has(f"{binary}/r1/files/conanmanifest.txt")
    assert not site.has(f"{binary}/r2/files/conan_package.tgz")


def test_the_conan_binary_that_clients_get_stays(site):
    """The upload of r1 breaks off and is finished later, and r0 gets metadata after that."""
    binary = "v2/conans/lib/1.0/_/_/revisions/a/packages/p1"
    site.create("conan", retention=EVERYTHING_OLD)
    with site.long_ago():
        site.send("PUT", f"{binary}/revisions/r1/files/conan_package.tgz", b"an archive")
        for revision in ("r0", "r2", "r1"):
            site.send("PUT", f"{binary}/revisions/{revision}/files/conanmanifest.txt", b"1\n")
        site.send("PUT", f"{binary}/revisions/r0/files/metadata/build.log", b"a late file")
    site.publish("a")
    assert site.client.get(f"/{site.repo}/{binary}/latest").json()["revision"] == "r1"
    site.run()
    assert [revision for revision in ("r0", "r1", "r2")
            if site.has(f"{binary}/revisions/{revision}/files/conanmanifest.txt")] == ["r1"]


# --- files whose name does not repeat their folders ---

@contextlib.contextmanager
def blocked(site, subject):
    block = site.client.must("POST", "/blocks", {"reason": "broken", **subject})
    try:
        yield
    finally:
        site.client.must("DELETE", f"/blocks/{block['id']}", status=(204,))


def test_the_last_build_that_is_not_blocked_stays(site):
    site.create("maven", retention=[{"keep_versions": 1}])
    paths = [f"o/bad/1-SNAPSHOT/bad-1-20240101.120000-{n}.jar" for n in (1, 2, 3)]
    for path in paths:
        site.send("PUT", path, path.encode())
    with blocked(site, {"digest": "sha256:" + hashlib.sha256(paths[2].encode()).hexdigest()}):
        site.run()
        assert b"1-SNAPSHOT" in site.send("GET", "o/bad/maven-metadata.xml").body
    assert [site.has(path) for path in paths] == [False, True, True]


# The rows of the last layout have no version, like all such rows of release 0.3.0.
@pytest.mark.parametrize(("folder", "file"), [("o/x/plug_2.12/1.", "plug.jar"),
                                              ("o.x/plug_2.12/1.", "jars/plug.jar"),
                                              ("o/x/plug_2.12/r", "plug.jar")])
def test_the_folder_decides_about_blocks_and_retention(site, folder, file):
    site.create("maven", retention=[{"keep_versions": 1}])
    stem = folder.rpartition("/")[2]
    for number in (1, 2):
        site.send("PUT", f"{folder}{number}/{file}", b"x")
        site.send("PUT", f"{folder}{number}/plug_2.12-{stem}{number}.jar", b"x")
    with blocked(site, {"format": "maven", "package": "o.x:plug_2.12", "versions": f"{stem}1"}):
        assert site.client.repo("GET", f"/{site.repo}/{folder}1/{file}").status == 403
    site.run()
    assert [site.has(f"{folder}{number}/{file}") for number in (1, 2)] == [False, True]


# --- the latest version ---

@pytest.mark.costly
@pytest.mark.parametrize("name", [name for name, kind in KINDS.items() if kind.has_versions])
def test_the_last_version_that_is_not_blocked_stays(site, name):
    site.create(name, retention=[{"keep_versions": 1}])
    site.publish("1.0.0", "1.1.0", "1.2.0")
    with blocked(site, KINDS[name].blocked(KINDS[name].packages[0], "1.2.0")):
        site.run()
    assert site.versions() == {"1.1.0", "1.2.0"}


@pytest.mark.long
@pytest.mark.parametrize("name", [name for name in NAMES if name != "npm"])
def test_the_last_version_of_a_platform_that_is_not_blocked_stays(site, name):
    publish, rare, busy = NAMES[name]
    site.create(name, retention=[{"keep_versions": 1}])
    for version in ("1.0.0", "1.1.0", "1.2.0"):
        publish(site, version, rare)
    publish(site, "2.0.0", busy)
    (highest,) = site.show()["kept"]
    with blocked(site, {"format": name, "package": highest["package"], "versions": highest["version"]}):
        site.run()
    assert numbers(site.show()["items"]) == ["1.1.0"]


@pytest.mark.long
@pytest.mark.parametrize(("name", "prerelease"), [("pypi", "3.0.0.dev1"), ("gem", "3.0.0.pre"),
                                                  ("terraform", "3.0.0-rc1"), ("conda", "3.0.0rc1")])
def test_a_prerelease_does_not_displace_the_last_release_of_its_platform(site, name, prerelease):
    publish, rare, busy = NAMES[name]
    site.create(name, retention=[{"keep_versions": 1}])
    for version in ("1.0.0", "1.1.0", prerelease):
        publish(site, version, rare)
    publish(site, "2.0.0", busy)
    site.run()
    assert numbers(site.show("?kept=all")["kept"]) == ["1.1.0", "2.0.0", prerelease]


@pytest.mark.parametrize("name", LATEST_IS_HIGHEST)
def test_the_highest_version_stays_behind_backports(site, name):
    site.create(name, retention=[{"keep_versions": 1}])
    site.publish("1.2.0", "1.0.0", "1.1.0")
    site.run()
    assert site.versions() == {"1.1.0", "1.2.0"}


@pytest.mark.long
@pytest.mark.parametrize(("name", "count"), [("nuget", 1030), ("pypi", 700)])
def test_a_package_with_more_files_than_one_commit_takes_is_deleted(site, name, count):
    site.create(name)
    site.publish(*(f"1.0.{patch}" for patch in range(count)))
    site.client.must("DELETE", f"/repositories/{site.repo}/packages", {"path": "lib"}, status=(200, 204))
    assert site.versions() == set()
