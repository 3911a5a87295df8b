# SPDX-License-Identifier: Apache-2.0
"""What accompanies the binary packages of a hosted suite: source packages, which dpkg-source builds and apt
unpacks, and the lists Contents and Translation."""
import gzip
import hashlib
import lzma
import subprocess

import pytest

from deb_kit import Apt, proxy_of, put_repo, put_suite, small_deb, stanzas
from deletions import Deletions
from upstream import Upstream
from vendors import apt_suite
from deb_kit import publish, source_package


def release_files(client, repo="debs", suite="debs"):
    text = client.get(f"/{repo}/dists/{suite}/Release").body.decode().split("SHA256:\n")[1]
    return {line.split()[2]: line.split()[0] for line in text.splitlines()}


@pytest.mark.long
def test_apt_unpacks_a_source_package(make_site, tmp_path):
    """Hosted, through a proxy and through a group. A second revision needs no second upload of the original
    archive, and keeps it when the first revision is deleted."""
    site = make_site()
    client = site.client()
    put_repo(client)
    proxy_of(client, "mirror", f"http://127.0.0.1:{site.port}/debs")
    client.must("PUT", "/repositories/all", {"repo": {"type": "deb-group", "members": ["debs"]}})
    first = publish(client, source_package(tmp_path, "1:1.0-1"))
    second = source_package(tmp_path, "1:1.0-2")
    del second["demo_1.0.orig.tar.gz"]
    second["demo_1.0-2.dsc"] = (
        b"-----BEGIN PGP SIGNED MESSAGE-----\nHash: SHA512\n\n" + second["demo_1.0-2.dsc"] +
        b"\n-----BEGIN PGP SIGNATURE-----\n\nAAAA\n-----END PGP SIGNATURE-----\n")
    last = publish(client, second)
    assert client.repo("DELETE", first).status == 204
    left = client.must("GET", "/repositories/debs/tree?path=demo")["items"]
    assert [item["name"] for item in left] == ["1:1.0-2"]
    for repo, key in ("debs", "debs"), ("mirror", "debs"), ("all", "all"):
        apt = Apt(tmp_path / repo, site, repo, key=key).with_sources()
        apt.update()
        apt.run("source", "demo")
        assert (apt.dir / "demo-1.0/main.c").read_text() == "int main;\n"
        assert "(1:1.0-2)" in (apt.dir / "demo-1.0/debian/changelog").read_text()
    assert client.repo("DELETE", last).status == 204
    assert "main/source/Sources" not in release_files(client)


def test_sources_is_that_of_apt_ftparchive(make_node, tmp_path):
    """Field by field, apart from the folder and digests that apt does not need beside SHA-256."""
    client = make_node().client()
    put_repo(client)
    publish(client, source_package(tmp_path, "1.0-1"))
    theirs = subprocess.run(["apt-ftparchive", "sources", "."], cwd=tmp_path, check=True,
                            capture_output=True).stdout.decode()
    ours = gzip.decompress(client.get("/debs/dists/debs/main/source/Sources.gz").body).decode()
    a, b = ([{k: v for k, v in s.items() if k not in ("Directory", "Checksums-Sha1", "Checksums-Sha512")}
             for s in stanzas(text)] for text in (ours, theirs))
    assert a == b and len(a) == 1


def test_a_source_package_is_whole_or_refused(make_node, tmp_path):
    """The index never names an archive that is missing, differs, or belongs to another repository."""
    client = make_node().admin()
    put_repo(client)
    put_repo(client, "other")
    files = source_package(tmp_path, "1.0-1")
    publish(client, files, "/other")
    dsc = files.pop("demo_1.0-1.dsc")

    def refused(data, reason, status=400, name="demo_1.0-1.dsc"):
        r = client.repo("PUT", f"/debs/{name}", data)
        assert r.status == status and reason in r.body.decode(), (data, r)

    refused(dsc, "demo_1.0.orig.tar.gz with that size and digest is not in")
    publish(client, {**files, "demo_1.0-1.debian.tar.xz": b"other bytes"})
    refused(dsc, "demo_1.0-1.debian.tar.xz with that size and digest is not in")
    publish(client, files)
    size = b" %d " % len(files["demo_1.0.orig.tar.gz"])
    refused(dsc.replace(size, b" 1 "), "demo_1.0.orig.tar.gz with that size and digest is not in")
    refused(dsc.replace(b" demo_1.0.orig", b" ../demo_1.0.orig"), "must list each archive once")
    refused(dsc.replace(b"demo_1.0-1.debian.tar.xz", b"demo_1.0.orig.tar.gz"), "must list each archive once")
    refused(dsc.replace(b"Checksums-Sha256", b"X-Other"), "no Checksums-Sha256 field")
    refused(dsc.replace(b"Files:\n", b"Files:"), "must begin on the line after the field name")
    refused(dsc + b"Directory: other\n", "for indexes")
    refused(dsc + b"package: other\n", "for indexes")
    refused(b"x", "not a valid source archive name", name="Demo_1.tar.gz")
    assert b"Sources" not in client.get("/debs/dists/debs/InRelease").body
    for _ in range(2):
        publish(client, {"demo_1.0-1.dsc": dsc})
    refused(dsc + b"Homepage: http://example.com\n", "immutable", 409)


def test_apt_reads_translations_and_contents(make_site, tmp_path):
    """Two lists with equal contents share a folder of digests, and still change one without the other."""
    site = make_site()
    client = site.client()
    put_repo(client)
    client.put("/debs/main", small_deb("demo", "1"))
    md5 = hashlib.md5(b"demo\n of pantera\n .\n with an empty line\n").hexdigest()
    german = f"Package: demo\nDescription-md5: {md5}\nDescription-de: Vorführung\n\n".encode()
    contents, at = b"usr/share/demo misc/demo\n", "/debs/dists/debs/main"
    publish(client, {"i18n/Translation-de.xz": lzma.compress(german), "Contents-amd64": contents,
                     "Contents-arm64.gz": gzip.compress(contents)}, at)
    apt = Apt(tmp_path / "apt", site)
    options = ["-oAcquire::Languages=de", "-oAcquire::GzipIndexes=false",
               "-oAcquire::IndexTargets::deb::Contents::MetaKey=main/Contents-amd64"]  # as apt-file does
    assert "W:" not in apt.run(*options, "update")
    assert "Description-de: Vorf" in apt.run(*options, "show", "demo", program="apt-cache")
    assert [f.read_bytes() for f in apt.dir.glob("lists/*Contents-amd64")] == [contents]
    before = release_files(client)
    assert before["main/Contents-amd64.gz"] != before["main/Contents-arm64.gz"]
    publish(client, {"Contents-amd64": b"usr/bin/demo misc/demo\n"}, at)
    for name, text in ("amd64", b"usr/bin/demo misc/demo\n"), ("arm64", contents):
        digest = release_files(client)[f"main/Contents-{name}.gz"]
        assert gzip.decompress(client.get(f"{at}/by-hash/SHA256/{digest}").body) == text
    assert client.repo("DELETE", f"{at}/Contents-arm64").status == 204
    assert [name for name in release_files(client) if "arm64" in name and "binary" not in name] == []
    for name, data in (("Translation-de", b"Description-de: x\n"), ("Contents-amd64", b"\xff"),
                       ("Contents-amd64.gz", contents), ("Contents-a%20b", contents)):
        assert client.repo("PUT", f"{at}/{name}", data).status == 400, name


def test_the_policy_covers_source_packages(make_node):
    """The cooldown and the names of hosted packages hold for every kind of file that a package has."""
    client, up = make_node().admin(), Upstream()
    suffixes = ("-1.dsc", ".orig.tar.gz", ".orig-doc.tar.xz", ".orig.tar.gz.asc", "-1.debian.tar.xz",
                "-1.diff.gz", ".tar.xz")
    try:
        proxy_of(client, "mirror", up.url, cooldown={"duration": "P7D"})
        put_repo(client)
        client.put("/debs/main", small_deb("ours", "1"))
        group = {"type": "deb-group", "members": ["mirror", "debs"]}
        client.must("PUT", "/repositories/all", {"repo": group})
        sources, digest = "", hashlib.sha256(b"bytes").hexdigest()
        for name, days in ("old", 30), ("young", 1), ("ours", 30):
            sources += f"Package: {name}\nVersion: 2:1.0-1\nDirectory: pool\nChecksums-Sha256:\n"
            for suffix in suffixes:
                up.add(f"pool/{name}_1.0{suffix}", b"bytes", days)
                sources += f" {digest} 5 {name}_1.0{suffix}\n"
            sources += "\n"
        apt_suite(up, "dists/x/", {"main/source/Sources": sources})
        client.get("/all/dists/x/main/source/Sources.gz")
        for suffix in suffixes:
            client.get(f"/all/pool/old_1.0{suffix}")
            client.get(f"/all/pool/ours_1.0{suffix}", 404)
            version = "2:1.0" if suffix.startswith(".orig") else "2:1.0-1"
            assert f"young {version} is" in client.get(f"/mirror/pool/young_1.0{suffix}", 403).body.decode()
    finally:
        up.close()


def test_a_group_takes_all_compressions_from_one_member(make_node, tmp_path):
    """apt prefers xz, which only upstream has, and compares it with the digest of the plain text."""
    node, up = make_node(), Upstream()
    try:
        put_suite(up, {"1": 100})
        text = b"Package: theirs\n"
        for name, data in ("Sources", text), ("Sources.xz", lzma.compress(text)):
            up.files[f"dists/x/main/source/{name}"] = data
            line = f" {hashlib.sha256(data).hexdigest()} {len(data)} main/source/{name}\n"
            up.files["dists/x/InRelease"] += line.encode()
        client = node.client()
        proxy_of(client, "mirror", up.url)
        put_repo(client, "x")
        publish(client, source_package(tmp_path, "1.0-1"), "/x")
        client.must("PUT", "/repositories/all", {"repo": {"type": "deb-group", "members": ["x", "mirror"]}})
        apt = Apt(tmp_path / "apt", node, "all", "x", key="all").with_sources()
        apt.update()
        assert "/all/demo/1.0-1/demo_1.0-1.dsc" in apt.run("source", "--print-uris", "demo")
    finally:
        up.close()


def test_an_undo_lists_sources_and_contents_again(make_node, tmp_path):
    admin = make_node().admin(timeout=10)
    put_repo(admin)
    publish(admin, source_package(tmp_path, "1.0-1"))
    publish(admin, {"Contents-amd64": b"usr/bin/demo misc/demo\n"})
    before, deletions = release_files(admin), Deletions(admin, "debs")
    for route, body in ("packages/demo?version=1.0-1", None), ("packages", {"path": "dists"}):
        admin.must("DELETE", f"/repositories/debs/{route}", body)
        assert release_files(admin) != before
        deletions.undo(deletions.kept()[0])
        assert release_files(admin) == before
