# SPDX-License-Identifier: Apache-2.0
"""dnf and zypper install from hosted repositories, and our repodata is the one that createrepo_c makes. Each
client has a root of its own here."""
import gzip
import hashlib
import os
import threading
import time
from xml.etree import ElementTree

import pytest

from command_line import admin_cli
from deletions import Deletions
from pantera import PASSWORD, USER, import_file
from rpms import packages, repodata, small_rpm
from strangers import Rivals
from upstream import Upstream
from rpm_kit import COMPS, Dnf, rpm, run


def put_repo(client, name="rpms", **keys):
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": "rpm", "storage": "default", **keys}})


def put(client, path, data, status=201):
    answer = client.repo("PUT", path, data)
    assert answer.status == status, answer
    return answer


def test_dnf_installs_what_was_published(make_site, tmp_path):
    """A package with a dependency; a new version is there at once; module streams and groups are listed."""
    site = make_site()
    client = site.client()
    put_repo(client)
    put(client, "/rpms/any/lib.rpm", rpm(tmp_path, "demo-lib", "1.0").read_bytes())
    app = rpm(tmp_path, "demo-app", "2.0~rc1", "Requires: demo-lib >= 1.0, /usr/bin/demo-lib\nEpoch: 1")
    made = put(client, "/rpms/app.rpm", app.read_bytes())
    assert client.repo("GET", made.headers["Location"]).body == app.read_bytes()
    put(client, "/rpms/comps.xml", COMPS)
    put(client, "/rpms/modules.yaml", MODULES)
    dnf = Dnf(tmp_path / "dnf", site)
    dnf.run("install", "demo-app")
    assert (dnf.root / "usr/share/demo-app/version").read_text() == "2.0~rc1\n"
    assert (dnf.root / "usr/share/demo-lib/version").exists()
    assert "Our tools" in dnf.run("group", "list")
    assert "ours" in dnf.run("module", "list")
    put(client, "/rpms/app.rpm", rpm(tmp_path, "demo-app", "2.0", "Epoch: 1").read_bytes())
    dnf.run("upgrade", "--refresh")  # metadata of the same second counts as new
    assert (dnf.root / "usr/share/demo-app/version").read_text() == "2.0\n"
    put(client, "/rpms/app.rpm", rpm(tmp_path, "demo-lib", "1.0", "Provides: other").read_bytes(), 409)
    assert client.repo("DELETE", made.headers["Location"]).status == 204
    listed = dnf.run("repoquery", "-q", "--refresh", "demo-app")
    assert "demo-app-1:2.0-1" in listed and "rc1" not in listed
    user, token = site.stranger("rpms", "write")
    with pytest.raises(AssertionError, match="Status code: 403"):  # dnf shows no text of the server
        Dnf(tmp_path / "stranger", site, user=user, password=token).run("install", "demo-app")


MODULES = b"""---
document: modulemd
version: 2
data:
  name: ours
  stream: "1"
  version: 1
  context: deadbeef
  arch: x86_64
  summary: s
  description: d
  license: {module: [MIT]}
...
"""


@pytest.mark.long
def test_zypper_installs_what_was_published(make_site, tmp_path):
    """It gets the key from the repository, and asks for files that we do not have."""
    site = make_site()
    client = site.client()
    put_repo(client)
    put(client, "/rpms/x.rpm", rpm(tmp_path, "demo", "1.0").read_bytes())
    root = tmp_path / "root"
    zypper = ["zypper", "--root", root, "--non-interactive", "--gpg-auto-import-keys"]
    root.mkdir()
    run(*zypper, "addrepo", f"http://{USER}:{PASSWORD}@127.0.0.1:{site.port}/rpms", "x")
    run(*zypper, "refresh")
    run(*zypper, "install", "--no-recommends", "demo")
    assert (root / "usr/share/demo/version").read_text() == "1.0\n"


def plain(element, ignored=()):
    """An element as nested tuples, without the text between elements."""
    attributes = {k: v for k, v in element.attrib.items() if (element.tag.split("}")[1], k) not in ignored}
    return (element.tag, sorted(attributes.items()), (element.text or "").strip() if not len(element) else "",
            [plain(child, ignored) for child in element])


def test_repodata_is_that_of_createrepo(make_node, tmp_path):
    """Field by field, apart from where a package is and since when."""
    client = make_node().client()
    put_repo(client)
    folder = tmp_path / "reference"
    folder.mkdir()
    for path in (rpm(tmp_path, "demo", "1.0"), rpm(
            tmp_path, "other", "2.0^git1", "Epoch: 3\nRequires: demo = 1.0-1, demo(x)\nRequires(post): sh\n"
            "Provides: /bin/sh, demo(x) = 2:1-4\nConflicts: a < 1\nObsoletes: b <= 2\nRecommends: c >= 3\n"
            "Suggests: d\nSupplements: e > 5\nEnhances: f\nRequires: /usr/bin/other\nRequires: (g if h)\n"
            "%post\ntrue\n")):
        put(client, "/rpms/x.rpm", path.read_bytes())
        (folder / path.name).write_bytes(path.read_bytes())
    run("createrepo_c", "-q", "--no-database", "--general-compress-type=gz", folder)
    ours = repodata(client, "rpms")
    ignored = {("metadata", "packages"), ("filelists", "packages"), ("otherdata", "packages"),
               ("location", "href"), ("time", "file")}
    for name in ("primary", "filelists", "other"):
        theirs = gzip.decompress(next((folder / "repodata").glob(f"*-{name}.xml.gz")).read_bytes())
        a, b = (sorted(plain(p, ignored) for p in ElementTree.fromstring(text))
                for text in (ours[name], theirs))
        assert a == b
        assert len(a) == 2


def test_uploads_are_checked(make_node):
    """The same bytes again succeed, other bytes for the same version are a conflict, and what is no package
    is refused with the reason."""
    client = make_node().client()
    put_repo(client)
    first = small_rpm("demo", "1.0")
    put(client, "/rpms/x.rpm", first)
    put(client, "/rpms/y.rpm", first)
    put(client, "/rpms/x.rpm", small_rpm("demo", "1.0", "other"), 409)
    for cut in (0, 3, 96, 120, 150, len(first) - 100):
        assert client.repo("PUT", "/rpms/x.rpm", first[:cut]).status == 400, cut
    put(client, "/rpms/x.rpm", small_rpm("../demo", "1.0"), 400)
    put(client, "/rpms/x.rpm", small_rpm("demo", "1-0"), 400)
    put(client, "/rpms/comps.xml", b"<html/>", 400)
    put(client, "/rpms/updateinfo.xml", b"<updates>", 400)
    put(client, "/rpms/modules.yaml", b"a: b", 400)
    assert packages(client, "rpms") == [("demo", "1.0")]


def test_texts_of_strangers_do_not_break_the_index(make_node):
    """One package with characters that XML cannot contain would make the repository unreadable for all."""
    client = make_node().client()
    put_repo(client)
    text = b"a\x01\x0c\xff\xed\xa0\x80\xef\xbf\xbf\xef\xbf\xbe&<]]>\xf0\x9f\x98\x80"
    put(client, "/rpms/x.rpm", small_rpm("demo", "1", t1004=text, t1081=[text], t1082=[text], t1080=[5]))
    assert packages(client, "rpms") == [("demo", "1")]
    assert "😀" in ElementTree.fromstring(repodata(client, "rpms")["other"])[0][1].text


def test_metadata_is_replaced_and_deleted(make_node):
    """comps.xml and the others stay when packages change, until somebody replaces or deletes them."""
    client = make_node().client()
    put_repo(client)
    put(client, "/rpms/repodata/comps.xml", COMPS)
    put(client, "/rpms/x.rpm", small_rpm("demo", "1"))
    assert repodata(client, "rpms")["group"] == COMPS
    newer = COMPS.replace(b"Our", b"All")
    put(client, "/rpms/comps.xml", newer)
    put(client, "/rpms/modules.yaml", MODULES)
    found = repodata(client, "rpms")
    assert found["group"] == newer and found["modules"] == MODULES
    assert client.repo("DELETE", "/rpms/comps.xml").status == 204
    assert set(repodata(client, "rpms")) == {"primary", "filelists", "other", "modules"}


def test_folders_with_repodata(make_node):
    """With `depth`, each release and architecture has its own repodata."""
    client = make_node().client()
    put_repo(client, depth=2)
    put(client, "/rpms/el9/x86_64/Packages/d/x.rpm", small_rpm("demo", "1"))
    put(client, "/rpms/el10/x86_64/x.rpm", small_rpm("demo", "2"))
    put(client, "/rpms/x.rpm", small_rpm("demo", "2"), 400)
    assert packages(client, "rpms", "el9/x86_64/") == [("demo", "1")]
    assert packages(client, "rpms", "el10/x86_64/") == [("demo", "2")]


def test_every_node_has_the_new_index(cluster):
    """Publishers on all nodes at once: when an upload is answered, each node's index contains it."""
    clients = [node.client() for node in cluster.nodes]
    put_repo(clients[0])
    missing = []

    def publish(number):
        for i in range(number, 18, 3):
            status = clients[number].repo("PUT", "/rpms/x.rpm", small_rpm(f"p{i}", "1")).status
            if status != 201 or (f"p{i}", "1") not in packages(clients[(number + 1) % 3], "rpms"):
                missing.append(i)

    threads = [threading.Thread(target=publish, args=(n,)) for n in range(3)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not missing


def proxy_of(client, name, url, **keys):
    remote = {"url": url, "username": USER, "password": PASSWORD}
    client.must("PUT", f"/repositories/{name}", {
        "repo": {"type": "rpm-proxy", "storage": "default", "remotes": [remote], **keys}})


@pytest.mark.long
def test_dnf_through_a_proxy_and_a_group(make_site, tmp_path):
    """Through a proxy, dnf verifies upstream's own signature; through a group, the group's."""
    site = make_site()
    client = site.client()
    put_repo(client, "theirs", depth=1)
    put_repo(client, "ours", depth=1)
    put(client, "/theirs/el9/x.rpm", rpm(tmp_path, "theirs", "1").read_bytes())
    put(client, "/ours/el10/x.rpm", rpm(tmp_path, "ours", "1").read_bytes())
    proxy_of(client, "mirror", f"http://127.0.0.1:{site.port}/theirs")
    client.must("PUT", "/repositories/all", {"repo": {"type": "rpm-group", "members": ["mirror", "ours"]}})
    for number, (repo, key, name) in enumerate([
            ("mirror/el9", "mirror/el9/repodata/repomd.xml.key", "theirs"),
            ("all/el9", "all/key.asc", "theirs"),
            ("all/el10", "all/el10/repodata/repomd.xml.key", "ours")]):
        dnf = Dnf(tmp_path / str(number), site, repo, key)
        dnf.run("install", name)
        assert (dnf.root / f"usr/share/{name}/version").exists()


def test_dnf_installs_an_older_version_during_a_cooldown(make_node, tmp_path):
    """The proxy leaves out the young version and signs the metadata itself. Other types of data stay."""
    node, up, folder = make_node(), Upstream(), tmp_path / "files"
    client = node.client()
    folder.mkdir()
    try:
        for version, days in ("1", 30), ("2", 1):
            path = folder / f"demo-{version}-1.noarch.rpm"
            path.write_bytes(rpm(tmp_path, "demo", version).read_bytes())
            os.utime(path, (0, time.time() - 86400 * days))
            up.add(path.name, path.read_bytes(), days)
        run("createrepo_c", "-q", folder)
        (tmp_path / "modules.yaml").write_bytes(MODULES)
        run("modifyrepo_c", "--mdtype=modules", tmp_path / "modules.yaml", folder / "repodata")
        for file in (folder / "repodata").iterdir():
            up.add(f"repodata/{file.name}", file.read_bytes())
        proxy_of(client, "mirror", up.url, cooldown={"duration": "P7D"})
        dnf = Dnf(tmp_path / "dnf", node, "mirror", "mirror/key.asc")
        dnf.run("install", "demo", "/usr/share/demo/version")
        assert (dnf.root / "usr/share/demo/version").read_text() == "1\n"
        assert repodata(client, "mirror")["modules"] == MODULES
        other = f"repodata/{hashlib.sha256(b'icons').hexdigest()}-appstream-icons.tar.gz"
        up.add(other, b"icons")
        assert client.get(f"/mirror/{other}").body == b"icons"
        refused = client.repo("GET", "/mirror/demo-2-1.noarch.rpm")
        assert refused.status == 403 and b"blocked" in refused.body
    finally:
        up.close()


def test_a_group_joins_the_metadata_of_its_members(make_node, tmp_path):
    """Packages, groups and modules of all members; upstream's packages with names of ours are left out."""
    node = make_node()
    client = node.client()
    put_repo(client, "theirs")
    put_repo(client, "ours")
    for repo, name, version in ("theirs", "a", 1), ("theirs", "b", 9), ("ours", "b", 1), ("ours", "c", 1):
        put(client, f"/{repo}/x.rpm", rpm(tmp_path, name, version).read_bytes())
    proxy_of(client, "mirror", f"http://127.0.0.1:{node.port}/theirs")
    client.must("PUT", "/repositories/all", {"repo": {"type": "rpm-group", "members": ["mirror", "ours"]}})
    put(client, "/theirs/comps.xml", COMPS)
    put(client, "/ours/comps.xml", COMPS.replace(b"ours", b"more").replace(b"Our", b"More"))
    put(client, "/theirs/modules.yaml", MODULES)
    assert packages(client, "all") == [("a", "1"), ("b", "1"), ("c", "1")]
    dnf = Dnf(tmp_path / "dnf", node, "all", "all/repodata/repomd.xml.key")
    dnf.run("install", "a", "b", "c", "/usr/share/a/version")
    assert (dnf.root / "usr/share/b/version").read_text() == "1\n"
    groups = dnf.run("group", "list")
    assert "Our tools" in groups and "More tools" in groups
    assert "ours" in dnf.run("module", "list")


def test_a_proxy_keeps_repomd_and_its_files_together(make_node, tmp_path):
    """Upstream publishes after the proxy has stored its repomd.xml. Clients still get the files that this one
    names, and all types of data."""
    node = make_node()
    client = node.client()
    put_repo(client)
    put(client, "/rpms/x.rpm", small_rpm("demo", "1"))
    put(client, "/rpms/modules.yaml", MODULES)
    proxy_of(client, "mirror", f"http://127.0.0.1:{node.port}/rpms", cache={"metadata": {"ttl": "1h"}})
    assert client.repo("GET", "/mirror/repodata/repomd.xml").status == 200
    assert client.repo("GET", "/mirror/repodata/repomd.xml.asc").status == 200
    for version in "234":
        put(client, "/rpms/x.rpm", small_rpm("demo", version))
    Dnf(tmp_path / "dnf", node, "mirror").run("makecache")
    assert packages(client, "mirror") == [("demo", "1")]
    assert repodata(client, "mirror")["modules"] == MODULES
    assert packages(client, "rpms") == [("demo", version) for version in "1234"]


def test_a_proxy_of_a_repository_without_digests_in_names(make_node, tmp_path):
    """createrepo_c --simple-md-filenames, unsigned. When upstream has changed, clients get the old set or
    the new one, but never a mixture."""
    node, up = make_node(), Upstream()
    client, folder = node.client(), tmp_path / "files"
    folder.mkdir()

    def publish(version):
        path = rpm(tmp_path, "demo", version)
        (folder / path.name).write_bytes(path.read_bytes())
        run("createrepo_c", "-q", "--no-database", "--simple-md-filenames", folder)
        for file in folder.rglob("*.*"):
            up.files[str(file.relative_to(folder))] = file.read_bytes()

    try:
        publish("1")
        proxy_of(client, "mirror", up.url, cache={"metadata": {"ttl": "0s"}})
        assert packages(client, "mirror") == [("demo", "1")]
        publish("2")
        assert packages(client, "mirror") == [("demo", "1"), ("demo", "2")]
        assert client.repo("GET", "/mirror/repodata/repomd.xml.asc").status == 404
        assert client.repo("GET", "/mirror/demo-2-1.noarch.rpm").body == up.files["demo-2-1.noarch.rpm"]
    finally:
        up.close()


def test_a_group_protects_hosted_names_in_folders(make_node):
    """A package that we host in some folder is never fetched from upstream."""
    node, up = make_node(), Upstream()
    client = node.client()
    try:
        for name in ("ours", "theirs"):
            up.files[f"Packages/{name}-9-1.noarch.rpm"] = small_rpm(name, "9")
        put_repo(client, "ours", depth=2)
        proxy_of(client, "mirror", up.url)
        members = ["mirror", "ours"]
        client.must("PUT", "/repositories/all", {"repo": {"type": "rpm-group", "members": members}})
        put(client, "/ours/el9/x86_64/x.rpm", small_rpm("ours", "1"))
        assert client.repo("GET", "/all/Packages/theirs-9-1.noarch.rpm").status == 200
        assert client.repo("GET", "/all/Packages/ours-9-1.noarch.rpm").status == 404
    finally:
        up.close()


def test_imported_packages_are_listed(make_node):
    """With the date that the other registry had, wherever they were there."""
    client = make_node().client()
    put_repo(client)
    for path, data in (("Packages/d/demo-1-1.noarch.rpm", small_rpm("demo", "1")),
                       ("repodata/comps.xml", COMPS)):
        import_file(client, "rpm", f"rpms/{path}", data, 1600000000000)
    found = repodata(client, "rpms")
    assert found["group"] == COMPS and b'<time file="1600000000"' in found["primary"]


def test_deletions_in_one_folder_can_be_undone(make_node):
    node = make_node()
    admin, cli = node.admin(timeout=10), admin_cli(node)
    put_repo(admin, depth=1)
    for folder in "el8", "el9":
        put(admin, f"/rpms/{folder}/app.rpm", small_rpm("app", "1"))
    put(admin, "/rpms/el9/comps.xml", COMPS)
    before, deletions = repodata(admin, "rpms", "el9/"), Deletions(admin, "rpms")
    assert "group" in before

    def expect_restored(*command):
        assert repodata(admin, "rpms", "el9/") != before
        cli(*command)
        assert repodata(admin, "rpms", "el9/") == before

    cli("file", "delete", "rpms", "el9", "--recursive")
    assert packages(admin, "rpms", "el9/") == []
    again = admin.api("DELETE", "/repositories/rpms/packages", {"path": "el9"})
    assert again.status == 404 and b"has only indexes" in again.body
    put(admin, "/rpms/el8/lib.rpm", small_rpm("lib", "1"))
    assert packages(admin, "rpms", "el8/") == [("app", "1"), ("lib", "1")]
    expect_restored("deletion", "undo", str(deletions.only()))

    cli("package", "delete", "rpms", "el9/app", "*")
    expect_restored("deletion", "undo", str(deletions.only()))

    cli("file", "delete", "rpms", "el9/comps.xml")
    expect_restored("deletion", "undo", str(deletions.only()))
    cli("file", "delete", "rpms", "el9/comps.xml")
    expect_restored("repo", "restore", "rpms", "el9/comps.xml")


def test_dnf_takes_a_private_name_from_no_stranger(bench, tmp_path):
    """The stranger has builds of one name and provides the other. Both at once look like a rebuilt curl."""
    def offer(up, builder, *releases):
        folder = tmp_path / builder
        folder.mkdir()
        for name, version, more in releases:
            rpm(folder, name, version, f"Packager: {builder}\n{more}")
        built = folder / "build/RPMS"
        run("createrepo_c", "-q", built)
        up.files.update({str(file.relative_to(built)): file.read_bytes() for file in built.rglob("*.*")})

    def install(folder):
        dnf = Dnf(tmp_path / folder, bench.node, rivals.group, f"{rivals.group}/key.asc")
        dnf.run("install", "corp-app", "tool")
        return set(run("rpm", "--root", dnf.root, "-qa", "--qf", "%{NAME}:%{VERSION}:%{PACKAGER} ").split())

    with Rivals(bench, "rpm") as rivals:
        offer(rivals.private, "ours", ("corp-app", "1.0", "Requires: corp-lib"), ("corp-lib", "1.0", ""))
        offer(rivals.public, "public", ("corp-app", "1.0", ""), ("corp-app", "1.9", ""), ("tool", "1.0", ""),
              ("other", "1.0", "Provides: corp-lib = 9"))
        expected = {"corp-app:1.0:ours", "corp-lib:1.0:ours", "tool:1.0:public"}
        rivals.confirm(install, expected, "Status code: 50[23]")
