# SPDX-License-Identifier: Apache-2.0
"""A block reaches its subject under other names: the image of a tag, and the binaries of a source package. An
upstream's quarantine becomes a block too."""
import hashlib
import json
from urllib.parse import urlencode

import pytest

import apk_kit
import image_group
from deb_kit import small_deb
from drivers import FORMATS
from fake_clock import stopped_replica
from moving_names import EXPIRED, ImageTag
from oci import call, push_blob, push_manifest
from pantera import PASSWORD, wait_until
from replicas import select
from rpms import small_rpm

# --- images ---


def push(bench, name, content, tag=None):
    for blob in content.blobs:
        push_blob(bench.admin, name, blob)
    push_manifest(bench.admin, name, content.data, tag, content.kind)
    return content.digest


def pulls(bench, name, *references):
    return [call(bench.admin, "GET", f"/v2/{name}/manifests/{each}").status for each in references]


def test_a_block_of_a_tag_covers_its_image_until_it_is_removed(bench):
    repo, copies = bench.repository("docker"), bench.repository("docker")
    name, copy, bad = f"{repo}/team/app", f"{copies}/renamed", image_group.image("bad")
    digest = push(bench, name, bad, "1.4")
    push(bench, name, bad, "latest")
    push(bench, copy, bad, "1")
    push(bench, name, image_group.image("good"), "1.3")
    assert digest in bench.cli("block", "add", "docker:team/app:1.4", "--reason", "backdoor", "--dry-run")
    assert pulls(bench, name, digest) == [200]

    assert digest in bench.cli("block", "add", "docker:team/app:1.4", "--reason", "backdoor")
    assert pulls(bench, name, "1.4", "latest", digest, "1.3") == [403, 403, 403, 200]
    assert b"backdoor" in call(bench.admin, "GET", f"/v2/{copy}/manifests/1").body
    page = bench.admin.must("GET", "/blocks")
    (block,) = page["items"]
    assert (page["total"], block["images"]) == (1, [digest])

    fixed = push(bench, name, image_group.image("fixed"), "1.4")
    bench.admin.must("PUT", f"/blocks/{block['id']}", block | {"exempt": [copies]})
    assert pulls(bench, name, digest, fixed) + pulls(bench, copy, "1") == [403, 200, 200]

    bench.admin.must("POST", f"/repositories/{repo}/cooldown/unblock",
                     {"artifact": "team/app", "version": "1.4"})
    assert pulls(bench, name, "1.4", digest) == [200, 200]

    bench.cli("block", "remove", str(block["id"]))
    assert not select(bench.node, "SELECT 1 FROM block")


def test_a_block_of_a_tag_covers_the_platforms_that_only_its_image_has(bench):
    name = f"{bench.repository('docker')}/multi"
    bad, fixed, shared = (image_group.image(text) for text in ("bad amd64", "fixed amd64", "arm64"))
    for image in (bad, fixed, shared):
        push(bench, name, image)
    platform = {"os": "linux", "architecture": "amd64"}
    index = push(bench, name, image_group.index(bad, shared, platform=platform), "1")
    push(bench, name, image_group.index(fixed, shared, platform=platform), "2")
    indexes = "SELECT DISTINCT whole FROM content_link"
    wait_until("the platforms", lambda: len(select(bench.node, indexes)) == 2)
    bench.block(format="docker", package="multi", versions="1")
    assert pulls(bench, name, index, bad.digest) == [403, 403]
    assert pulls(bench, name, "2", fixed.digest, shared.digest) == [200, 200, 200]


@pytest.mark.parametrize("tags", ["latest", "1 || latest"])
def test_a_platform_is_named_until_all_its_images_are_blocked(make_bench, tags):
    def gaps():
        answer = bench.admin.must("GET", "/affected?q=docker:twins:1")
        return [gap["kind"] for gap in answer["unchecked"] if bad.digest in gap["message"]]

    def pulled():
        items = bench.admin.must("GET", "/affected?q=docker:twins:1")["downloads"]["items"]
        return [item["version"] for item in items]

    bench = make_bench()
    name, bad, extra = f"{bench.repository('docker')}/twins", *map(image_group.image, ("twin", "extra"))
    for image in bad, extra:
        push(bench, name, image)
    platform = {"os": "linux", "architecture": "amd64"}
    push(bench, name, image_group.index(bad, platform=platform), "1")
    push(bench, name, image_group.index(bad, extra, platform=platform), "latest")
    indexes = "SELECT DISTINCT whole FROM content_link"
    wait_until("the platforms", lambda: len(select(bench.node, indexes)) == 2)
    assert pulls(bench, name, bad.digest) == [200]
    for tag, extent in ("1", "all"), ("latest", "some"):
        bench.cli("block", "add", f"docker:twins:{tag}", "--reason", "worm", "--dry-run")
        assert f"{extent} platforms of twins:{tag}" in bench.cli.err and bad.digest in bench.cli.err
    if tags == "latest":
        bench.block(package="docker:twins:1")
    assert gaps() == ["index_only"]
    process = bench.cli.start("contain", "docker:twins:1", "--dry-run")
    assert "incomplete" in process.communicate(timeout=60)[1] and process.returncode == 1

    bench.block(format="docker", package="twins", versions=tags)
    assert pulls(bench, name, bad.digest) == [403]
    assert not gaps()
    wait_until("the platform's pull", lambda: pulled() == [bad.digest])


def test_a_block_gets_the_platforms_of_an_index_that_is_read_later(make_bench):
    bench = make_bench()
    name = f"{bench.repository('docker')}/fresh"
    bad, fixed, shared = (image_group.image(text) for text in ("bad amd64", "fixed amd64", "arm64"))
    for image in (bad, fixed, shared):
        push(bench, name, image)
    platform = {"os": "linux", "architecture": "amd64"}
    for tag, image in ("2", fixed), ("1", bad):
        push(bench, name, image_group.index(image, shared, platform=platform), tag)
    indexes = "SELECT DISTINCT whole FROM content_link"
    wait_until("the platforms", lambda: len(select(bench.node, indexes)) == 2)
    bench.block(format="docker", package="fresh", versions="1")
    with stopped_replica(bench.node) as db:  # This is the state of a block that came before the reading.
        digest = bad.digest.removeprefix("sha256:")
        db.execute("DELETE FROM block WHERE key = ?", [digest])
        (index,) = db.execute("SELECT file_id FROM content_link WHERE instr(part, ?)", [digest]).fetchone()
        db.execute("UPDATE content_file SET due_ms = -id WHERE id = ?", [index])
        db.execute("DELETE FROM content_link WHERE file_id = ?", [index])
    bench.sign_in()
    wait_until("the platform's block", lambda: pulls(bench, name, bad.digest) == [403])
    assert pulls(bench, name, "2", fixed.digest, shared.digest) == [200, 200, 200]
    bench.unblock()
    assert not select(bench.node, "SELECT 1 FROM block")


def test_a_block_of_a_tag_covers_the_image_in_a_proxy(bench):
    tag = ImageTag(bench)
    digest = tag.move(30)
    preview = bench.admin.api("POST", "/blocks?dry_run=true", {"package": "docker:a/web:1", "reason": "bad"})
    assert any("a proxy cached for the tag at 2" in warning for warning in preview.json()["warnings"])
    tag.block("1")
    tag.get(f"a/web/manifests/{digest}", 403)
    bench.unblock()
    tag.get(f"a/web/manifests/{digest}", 200)


def test_repeating_a_block_spares_the_image_that_its_tag_has_moved_to(bench):
    name = f"{bench.repository('docker')}/again"
    bad = push(bench, name, image_group.image("bad at first"), "latest")
    bench.block(package="docker:again:latest")
    fixed = push(bench, name, image_group.image("fixed later"), "latest")
    for query in "?dry_run=true", "", "":
        body = {"package": "docker:again:latest", "reason": "bad"}
        block = bench.admin.api("POST", f"/blocks{query}", body).json()
        assert block["images"] == [bad]
        assert f"block add {fixed}" in block["warnings"][0]
    bench.cli("block", "widen", str(bench.blocks[0]))
    assert pulls(bench, name, bad, "latest", fixed) == [403, 403, 200]


def test_a_longer_list_of_tags_spares_the_image_that_a_blocked_tag_has_moved_to(bench):
    name = f"{bench.repository('docker')}/listed"
    bad = push(bench, name, image_group.image("listed bad"), "latest")
    also_bad = push(bench, name, image_group.image("listed bad too"), "1.4")
    bench.block(package="docker:listed:latest")
    fixed = push(bench, name, image_group.image("listed fix"), "latest")
    bench.block(format="docker", package="listed", versions="latest || 1.4")
    bench.cli("block", "widen", str(bench.blocks[1]))
    assert bench.admin.must("GET", f"/blocks/{bench.blocks[1]}")["images"] == [bad, also_bad]
    assert pulls(bench, name, bad, also_bad, fixed) == [403, 403, 200]


def test_repeating_a_block_adds_the_image_of_a_tag_that_was_unknown(bench):
    name = f"{bench.repository('docker')}/late"
    bench.block(package="docker:late:1")
    digest = push(bench, name, image_group.image("pushed late"), "1")
    assert digest in bench.cli("block", "add", "docker:late:1", "--reason", "bad")
    assert pulls(bench, name, digest) == [403]


def test_a_block_of_an_unknown_tag_says_what_it_misses(bench):
    answer = bench.admin.api("POST", "/blocks?dry_run=true", {"package": "docker:never:1", "reason": "bad"})
    assert "no repository has that tag now" in answer.json()["warnings"][0]


# --- source packages ---

KINDS = {kind.name: kind for kind in FORMATS if kind.name in ("deb", "rpm", "apk")}


def upload(bench, kind, repo, name, version, source):
    if kind.name == "deb":  # Debian rebuilds binaries under a version of their own.
        path, data = "?suite=stable", small_deb(name, version, more=f"Source: {source} ({version})\n")
    elif kind.name == "rpm":
        path, data = "x.rpm", small_rpm(name, version, t1044=f"{source}-{version}-1.src.rpm".encode())
    else:
        path, data = "x.apk", apk_kit.package(name, f"{version}-r0", more=f"origin = {source}\n")
    bench.admin.put(f"/{repo}/{path}", data)


def distribution(bench, kind):
    """A hosted repository, a proxy of it, and a group of the proxy."""
    hosted = bench.repository(kind.name)
    for name, version, source in (("liblzma5", "5.6", "xz-utils"), ("xzdec", "5.6", "xz-utils"),
                                  ("liblzma5", "5.4", "xz-utils"), ("zlib", "5.6", "zlib")):
        upload(bench, kind, hosted, name, version, source)
    remote = {"url": f"http://{bench.host}/{hosted}", "username": "admin", "password": PASSWORD}
    proxy = bench.repository(f"{kind.name}-proxy", remotes=[remote], cache={"metadata": {"ttl": "0s"}})
    group = bench.repository(f"{kind.name}-group", members=[proxy])
    assert kind.versions(bench.admin, group, "liblzma5") == {"5.4", "5.6"}
    return hosted, proxy, group


@pytest.mark.parametrize("kind", KINDS.values(), ids=str)
def test_a_block_of_a_source_package_covers_its_binaries(bench, kind):
    def statuses(repo):
        wanted = ("liblzma5", "5.6"), ("xzdec", "5.6"), ("liblzma5", "5.4"), ("zlib", "5.6")
        return [kind.download(bench.admin, repo, *each).status for each in wanted]

    hosted, proxy, group = distribution(bench, kind)
    assert kind.download(bench.admin, group, "liblzma5", "5.6").status == 200  # xzdec is not cached
    bench.admin.must("GET", f"/repositories/{proxy}/tree")
    subject = {"format": kind.name, "package": "xz-utils", "versions": kind.full_version("5.6")}
    bench.block(**subject, exempt=[hosted])
    assert bench.admin.must("GET", f"/blocks/{bench.blocks[0]}")["binaries"] == ["liblzma5"]
    assert statuses(group) == statuses(proxy) == [403, 403, 200, 200]
    assert kind.versions(bench.admin, group, "liblzma5") == {"5.4"}
    assert kind.versions(bench.admin, group, "xzdec") == set()
    assert statuses(hosted) == [200] * 4

    bench.admin.must("POST", f"/repositories/{proxy}/cooldown/unblock",
                     {"artifact": "xzdec", "version": subject["versions"]})
    assert statuses(group) == [403, 200, 200, 200]
    bench.admin.must("PUT", f"/blocks/{bench.blocks[0]}", {"exempt": []})
    assert statuses(hosted) == [403, 403, 200, 200]
    bench.unblock()
    assert statuses(group) == statuses(hosted) == [200] * 4


@pytest.mark.parametrize("kind", KINDS.values(), ids=str)
def test_affected_finds_the_binaries_of_a_source_package(bench, kind):
    def found(what):
        query = urlencode({"q": f"{kind.name}:xz-utils", "versions": kind.full_version("5.6")})
        items = bench.admin.must("GET", f"/affected?{query}")[what]["items"]
        return sorted((item["repository"], item["package"]) for item in items if item["repository"] in ours)

    hosted, proxy, group = ours = distribution(bench, kind)
    for version in ("5.4", "5.6"):
        assert kind.download(bench.admin, group, "liblzma5", version).status == 200
    wait_until("the download", lambda: (proxy, "liblzma5") in found("downloads"))
    assert found("stored") == sorted([(hosted, "liblzma5"), (hosted, "xzdec"), (proxy, "liblzma5")])


@pytest.mark.parametrize("kind", KINDS.values(), ids=str)
def test_a_copy_of_a_binary_keeps_its_source_package(bench, kind):
    staging, released = bench.repository(kind.name), bench.repository(kind.name)
    upload(bench, kind, staging, "libcopy", "1.0", "copied")
    bench.cli("package", "promote", staging, "libcopy", kind.full_version("1.0"), released)
    bench.block(format=kind.name, package="copied")
    wait_until("the block", lambda: kind.download(bench.admin, released, "libcopy", "1.0").status == 403)


def test_a_rebuilt_deb_is_blocked_by_the_version_of_its_source(bench):
    repo = bench.repository("deb")
    data = small_deb("libgcc1", "1:12-2+b1", more="Source: gcc-12 (12.2-14)\n")
    path = bench.admin.put(f"/{repo}/?suite=stable", data).headers["Location"].split(f"/{repo}/")[1]
    said = bench.cli("block", "add", "deb:gcc-12=12.2-14", "--reason", "incident")
    assert "0 stored versions under that name" in said and "libgcc1" in said
    bench.blocks += [block["id"] for block in bench.admin.must("GET", "/blocks")["items"]]
    assert b"incident" in bench.admin.get(f"/{repo}/{path}", 403).body


@pytest.mark.parametrize(("versions", "expected"), [
    ("8-1+b1", [200, 403, 200]), ("<< 8-1+b2", [403, 403, 200]), ("8-1", [403, 403, 403])])
def test_a_range_can_name_a_rebuild(bench, versions, expected):
    repo, paths = bench.repository("deb"), []
    for version in "8-1", "8-1+b1", "8-1+b2":
        data = small_deb("libcurl4", version, more="Source: curl (8-1)\n")
        location = bench.admin.put(f"/{repo}/?suite=stable", data).headers["Location"]
        paths.append(location.split(f"/{repo}/")[1])
    bench.block(format="deb", package="curl", versions=versions)
    assert [bench.admin.repo("GET", f"/{repo}/{path}").status for path in paths] == expected


@pytest.mark.parametrize(("versions", "expected"), [("4:5.32-1", [200, 403]), ("< 4:5.32-1", [403, 200])])
def test_a_subpackage_has_the_epoch_of_its_source(bench, versions, expected):
    kind, repo = KINDS["rpm"], bench.repository("rpm")
    for version, source in ("1.29", "5.30"), ("1.30", "5.32"):
        data = small_rpm("errno", version, t1044=f"perl-{source}-1.src.rpm".encode())
        bench.admin.put(f"/{repo}/x.rpm", data)
    bench.block(format="rpm", package="perl", versions=versions)
    assert [kind.download(bench.admin, repo, "errno", v).status for v in ("1.29", "1.30")] == expected


# --- blocks from before 0.9.0 ---


def test_status_lists_the_blocks_that_should_be_widened(make_bench):
    bench = make_bench()
    name, debs = f"{bench.repository('docker')}/app", bench.repository("deb")
    digest = push(bench, name, image_group.image("bad"), "1")
    upload(bench, KINDS["deb"], debs, "libssl3", "3.0", "openssl")
    for subject in ("docker:app:1", "deb:openssl", "npm:left-pad", "docker:other"):
        bench.block(package=subject)
    with stopped_replica(bench.node) as db:
        db.execute("DELETE FROM block WHERE created_by GLOB 'part:*'")
    bench.sign_in()

    def statuses():
        library = KINDS["deb"].download(bench.admin, debs, "libssl3", "3.0")
        return [*pulls(bench, name, digest), library.status]

    def advice():
        return bench.cli.start("status", "--json").communicate()[0]

    assert statuses() == [200, 200]
    text = advice()
    assert [number for number in bench.blocks if f"pantera block widen {number}`" in text] == bench.blocks[:2]
    assert digest in bench.cli("block", "widen", str(bench.blocks[0]))
    assert "libssl3" in bench.cli("block", "widen", str(bench.blocks[1]))
    assert statuses() == [403, 403]
    assert "block widen" not in advice()


# --- quarantines ---

SIMPLE_JSON = "application/vnd.pypi.simple.v1+json"


@pytest.mark.parametrize("form", ["json", "html"])
def test_a_quarantine_stops_the_cached_files_of_that_proxy(bench, form):
    wheel, data = "lib-1.0-py3-none-any.whl", b"PK\3\4 malware"

    def offer(status, has_file):
        url = f"{bench.up.url}/{wheel}"
        digest = hashlib.sha256(data).hexdigest()
        files = [{"filename": wheel, "url": url, "hashes": {"sha256": digest}}] * has_file
        page = json.dumps({"name": "lib", "project-status": {"status": status}, "files": files})
        if form == "html":
            page = f'<meta name="pypi:project-status" content="{status}">'
            page += f'<a href="{url}#sha256={digest}">{wheel}</a>' * has_file
        bench.up.files = {"lib/": page.encode(), wheel: data}
        bench.up.headers["lib/"] = {"Content-Type": "text/html" if form == "html" else SIMPLE_JSON}
        bench.admin.repo("GET", f"/{proxy}/simple/lib/")

    def download(repo):
        answer = bench.admin.repo("GET", f"/{repo}/lib/1.0/{wheel}")
        bench.admin.must("GET", f"/repositories/{repo}/tree")
        return answer

    def events():
        rows = bench.admin.must("GET", "/audit?resource=lib")["items"]
        return [row["action"] for row in rows if row["action"].startswith("block.")]

    proxy, other = bench.proxy("pypi"), bench.proxy("pypi")
    bench.configure(proxy, cache=EXPIRED)
    before = events()
    offer("active", True)
    assert download(proxy).body == download(other).body == data
    offer("active", False)
    assert download(proxy).body == data

    offer("quarantined", False)
    rejected = download(proxy)
    assert rejected.status == 403 and b"QUARANTINED" in rejected.body
    assert bench.admin.must("GET", f"/explain?url=/{proxy}/lib/1.0/{wheel}")["status"] == 403
    assert events() == ["block.add", *before]
    assert download(other).body == data

    bench.up.files.clear()  # PyPI deletes the malware.
    bench.admin.repo("GET", f"/{proxy}/simple/lib/")
    assert download(proxy).status == 403

    offer("active", True)
    assert download(proxy).body == data
    assert events() == ["block.remove", "block.add", *before]
