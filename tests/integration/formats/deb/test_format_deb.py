# SPDX-License-Identifier: Apache-2.0
"""apt itself updates and downloads from hosted repositories. It has its own folders here, so the state of
the machine's apt stays as it is."""
import gzip
import hashlib
import http.client
import subprocess
import threading

import pytest

from pantera import wait_until
from strangers import Rivals
from vendors import apt_suite, stanza
from upstream import Upstream
from deb_kit import Apt, control, deb, packages, proxy_of, put_repo, put_suite, small_deb, stanzas


def test_apt_installs_what_was_published(make_site, tmp_path):
    """A package with a dependency, by the conventions that people use for uploads; a new version is there
    at once."""
    site = make_site()
    client = site.client()
    put_repo(client)
    lib = deb(tmp_path, "demo-lib", "1.0-1")
    app = deb(tmp_path, "demo-app", "1:2.0-1", "amd64", "Depends: demo-lib (>= 1.0)\n")
    assert client.repo("PUT", "/debs/pool/main/demo-lib_1.0-1_all.deb", lib).status == 201
    made = client.repo("PUT", "/debs/main", app)
    assert made.status == 201
    assert client.repo("GET", made.headers["Location"]).body == app
    apt = Apt(tmp_path / "apt", site)
    apt.update()
    assert sorted(apt.download("demo-app").values()) == sorted([lib, app])
    newer = deb(tmp_path, "demo-app", "1:2.1-1", "amd64")
    assert client.repo("PUT", "/debs/main", newer).status == 201
    apt.update()
    assert newer in apt.download("demo-app").values()
    assert client.repo("PUT", "/debs/main", small_deb("demo-lib", "1.0-1")).status == 409
    assert client.repo("DELETE", made.headers["Location"]).status == 204
    apt.update()
    with pytest.raises(AssertionError, match="'1:2.0-1' for 'demo-app' was not found"):
        apt.download("demo-app=1:2.0-1")
    user, token = site.stranger("debs", "write")
    with pytest.raises(AssertionError, match="403 .*no permission to read"):
        Apt(tmp_path / "stranger", site, user=user, password=token).update()


def test_repeated_and_changed_uploads(make_node, tmp_path):
    """The same bytes again succeed, other bytes for the same version are a conflict, and what is no package
    is refused with the reason."""
    node = make_node()
    client = node.client()
    put_repo(client)
    first = deb(tmp_path, "demo", "1.0")
    (tmp_path / "again").mkdir()
    other = deb(tmp_path / "again", "demo", "1.0", more="Homepage: http://example.com\n")
    assert client.repo("PUT", "/debs/main", first).status == 201
    assert client.repo("PUT", "/debs/main", first).status == 201
    assert client.repo("PUT", "/debs/main", other).status == 409
    refused = client.repo("PUT", "/debs/main", b"no package")
    assert refused.status == 400, refused
    assert client.repo("PUT", "/debs/main?suite=a/b", first).status == 400


def test_a_package_that_ar_has_packed_is_accepted(make_node):
    """dpkg-deb writes the mode of a member as 100644, and ar as 644. dpkg installs both."""
    client = make_node().admin()
    put_repo(client)
    packed = small_deb("demo", "1").replace(b"100644  ", b"644     ")
    assert client.repo("PUT", "/debs/main", packed).status == 201


def test_a_control_file_cannot_deceive_apt(make_node):
    """apt takes the last of two fields, and fails for the whole suite if an entry is malformed."""
    client = make_node().admin()
    put_repo(client)
    for line, reason in [("package: other", "duplicate"), ("\nPackage: other", "duplicate"),
                         ("no field", "neither"), ("Package : other", "neither"), (" \t", "neither"),
                         ("#A: b", "neither"), (": b", "neither"),
                         ("SHA512: 00", "for indexes"), ("filename: x", "for indexes")]:
        r = client.repo("PUT", "/debs/main", small_deb("demo", "1", more=line + "\n"))
        assert r.status == 400 and reason in r.body.decode(), (line, r)
    client.put("/debs/main", small_deb("demo", "1", more="Installed-Size: 1\nX-Empty:\n\tgoes on\n"))


def test_packages_is_that_of_apt_ftparchive(make_node, tmp_path):
    """Field by field, apart from the path of the file and digests that apt does not need beside SHA256."""
    client = make_node().client()
    put_repo(client)
    (tmp_path / "pool").mkdir()
    more = ("Depends: demo (>= 1), a:any | b (<< 2)\nMulti-Arch: foreign\nX-Ours: a: b\nInstalled-Size: 12\n"
            "Conffiles:\n /etc/a 1\n /etc/b 2\nHomepage: https://example.com/#x\n")
    for name, version, arch, fields in (("demo", "1:1.0~rc1-1", "amd64", more), ("other", "2", "all", "")):
        data = deb(tmp_path, name, version, arch, fields)
        (tmp_path / f"pool/{name}.deb").write_bytes(data)
        assert client.repo("PUT", "/debs/main", data).status == 201
    theirs = subprocess.run(["apt-ftparchive", "packages", "pool"], cwd=tmp_path, check=True,
                            capture_output=True).stdout.decode()
    ours = gzip.decompress(client.repo("GET", "/debs/dists/debs/main/binary-amd64/Packages.gz").body).decode()
    a, b = (sorted(({k: v for k, v in s.items() if k not in ("Filename", "SHA1", "SHA512")}
                    for s in stanzas(text)), key=lambda s: s["Package"]) for text in (ours, theirs))
    assert a == b and len(a) == 2


def test_suites_components_and_architectures(make_node, tmp_path):
    """A package is only where it was published; packages for all architectures are in every index, also in
    one that appears later."""
    node = make_node()
    client = node.client()
    put_repo(client, suite="stable", architectures=["amd64"])
    everywhere = deb(tmp_path, "everywhere", "1")
    assert client.repo("PUT", "/debs/", everywhere).status == 201
    assert packages(client, "stable") == [("everywhere", "1")]
    one, late = deb(tmp_path, "one", "1", "amd64"), deb(tmp_path, "late", "1", "riscv64")
    assert client.repo("PUT", "/debs/dists/testing/contrib/x.deb", one).status == 201
    assert client.repo("PUT", "/debs/main", late).status == 201
    assert packages(client, "stable", "main/binary-riscv64") == [("everywhere", "1"), ("late", "1")]
    assert client.repo("PUT", "/debs/?suite=testing&component=contrib", everywhere).status == 201
    assert packages(client, "stable") == [("everywhere", "1")]
    assert packages(client, "testing", "contrib/binary-amd64") == [("everywhere", "1"), ("one", "1")]
    assert Apt(tmp_path / "apt", node, suite="testing", components="contrib").update()
    release = client.repo("GET", "/debs/dists/stable/Release").body.decode()
    assert "\nArchitectures: all amd64 riscv64\nComponents: main\n" in release


def test_a_deleted_package_leaves_the_index(make_node, tmp_path):
    """After the answer to a deletion, apt does not find the version."""
    node = make_node()
    client = node.client()
    put_repo(client)
    for version in ("1", "2"):
        made = client.repo("PUT", "/debs/main", deb(tmp_path, "demo", version))
        assert made.status == 201
    assert client.repo("DELETE", made.headers["Location"]).status == 204
    assert packages(client) == [("demo", "1")]
    client.must("DELETE", "/repositories/debs/packages", {"path": "demo"})
    assert packages(client) == []
    apt = Apt(tmp_path / "apt", node)
    apt.update()


def test_clients_survive_a_new_key(make_node, tmp_path):
    """Who knows only the old key, or only the new one, can update while both exist. When the old one is
    deleted, nothing is signed by it any more."""
    node = make_node()
    client = node.client()
    put_repo(client)
    assert client.repo("PUT", "/debs/main", deb(tmp_path, "demo", "1")).status == 201
    keys = "/repositories/debs/signing-keys"
    old, before = client.must("GET", keys)["items"][0]["fingerprint"], Apt(tmp_path / "before", node)
    client.must("POST", keys, {})
    before.update()
    client.must("DELETE", f"{keys}/{old}")
    Apt(tmp_path / "after", node).update()
    with pytest.raises(AssertionError, match="NO_PUBKEY"):
        before.update()


def test_a_date_never_hides_a_change(make_node, tmp_path):
    """apt asks with If-Modified-Since, which has only seconds. It still sees every one of several quick
    changes; once the file has some age, it gets a 304."""
    client = make_node().client()
    put_repo(client)
    path, date = "/debs/dists/debs/InRelease", None
    for version in range(8):
        assert client.repo("PUT", "/debs/main", small_deb("demo", str(version))).status == 201
        answer = client.repo("GET", path, headers={"If-Modified-Since": date} if date else {})
        assert answer.status == 200, version
        date = answer.headers["Last-Modified"]

    def unchanged():
        now = client.repo("GET", path).headers["Last-Modified"]
        return client.repo("GET", path, headers={"If-Modified-Since": now}).status == 304
    wait_until("the date is enough", unchanged)


def test_every_node_has_the_new_index(cluster, tmp_path):
    """Publishers on all nodes at once: when an upload is answered, each node's index contains it, and apt
    accepts the set of any node."""
    clients = [node.client() for node in cluster.nodes]
    put_repo(clients[0])
    uploads = {f"p{i}": deb(tmp_path, f"p{i}", "1") for i in range(24)}
    failures = []

    def publish(number):
        for i in range(number, 24, 3):
            r = clients[number].repo("PUT", "/debs/main", uploads[f"p{i}"])
            here = packages(clients[(number + 1) % 3])
            if r.status != 201 or (f"p{i}", "1") not in here:
                failures.append((i, r, here))

    threads = [threading.Thread(target=publish, args=(n,)) for n in range(3)]
    for t in threads:
        t.start()
    for t in threads:
        t.join()
    assert not failures
    for i, node in enumerate(cluster.nodes):
        assert packages(clients[i]) == sorted((name, "1") for name in uploads)
        Apt(tmp_path / f"apt{i}", node).update()


def test_readers_of_the_previous_set_can_finish(make_node, tmp_path):
    """The files that an InRelease names stay, whatever is published after it."""
    node = make_node()
    client = node.client()
    put_repo(client)
    assert client.repo("PUT", "/debs/main", deb(tmp_path, "demo", "0")).status == 201
    old = client.repo("GET", "/debs/dists/debs/InRelease").body.decode()
    digest = next(line.split()[0] for line in old.splitlines() if line.endswith("binary-amd64/Packages.gz"))
    path = f"/debs/dists/debs/main/binary-amd64/by-hash/SHA256/{digest}"
    before = client.repo("GET", path)
    assert before.status == 200 and before.headers["ETag"] == f'"{digest}"'
    for version in range(1, 6):
        assert client.repo("PUT", "/debs/main", deb(tmp_path, "demo", str(version))).status == 201
    assert client.repo("GET", path).body == before.body
    part = client.repo("GET", path, headers={"Range": "bytes=5-20"})
    assert part.status == 206 and part.body == before.body[5:21]
    assert client.repo("GET", path, headers={"If-None-Match": f'"{digest}"'}).status == 304
    head = client.repo("HEAD", path)
    assert head.status == 200 and int(head.headers["Content-Length"]) == len(before.body)


@pytest.mark.long
def test_a_killed_node_leaves_no_package_out(make_node, tmp_path):
    """Whenever the node is killed, after its restart the index has every package that the repository has."""
    node = make_node()
    put_repo(node.client())
    uploads = [deb(tmp_path, f"p{i}", "1") for i in range(60)]

    def publish(number):
        client = node.client()
        for data in uploads[number::6]:
            try:
                client.repo("PUT", "/debs/main", data)
            except (OSError, http.client.HTTPException):
                return

    def published():
        return node.client().repo("GET", "/debs/dists/debs/InRelease").status == 200

    for _ in range(3):
        threads = [threading.Thread(target=publish, args=(n,)) for n in range(6)]
        for t in threads:
            t.start()
        wait_until("some are published", published, pause=0.001)
        node.kill()
        for t in threads:
            t.join()
        node.start()
        tree = node.client().must("GET", "/repositories/debs/tree?size=100")
        stored = sorted(item["name"] for item in tree["items"] if item["name"] != "dists")
        assert stored
        wait_until("the index is complete",
                   lambda names=stored: published() and [n for n, _ in packages(node.client())] == names)


@pytest.mark.parametrize("version", ["1.0~rc1", "1:1.0+b1-0.1"])
def test_unusual_versions(make_node, tmp_path, version):
    """apt finds files whose names contain every character that versions may have."""
    node = make_node()
    client = node.client()
    put_repo(client)
    data = deb(tmp_path, "g++-demo", version)
    assert client.repo("PUT", "/debs/main", data).status == 201
    apt = Apt(tmp_path / "apt", node)
    apt.update()
    assert list(apt.download("g++-demo").values()) == [data]


def test_apt_through_a_proxy_and_a_group(make_site, tmp_path):
    """Through a proxy, apt verifies upstream's own signature; through a group, the group's."""
    site = make_site()
    client = site.client()
    put_repo(client)
    put_repo(client, "ours")
    proxy_of(client, "mirror", f"http://127.0.0.1:{site.port}/debs")
    client.must("PUT", "/repositories/all", {"repo": {"type": "deb-group", "members": ["mirror", "ours"]}})
    theirs, mine = small_deb("theirs", "1"), small_deb("mine", "1")
    assert client.repo("PUT", "/debs/main", theirs).status == 201
    assert client.repo("PUT", "/ours/main", mine).status == 201
    for number, (repo, suite, key, name, data) in enumerate([
            ("mirror", "debs", "debs", "theirs", theirs), ("all", "debs", "all", "theirs", theirs),
            ("all", "ours", "all", "mine", mine)]):
        apt = Apt(tmp_path / str(number), site, repo, suite, key=key)
        apt.update()
        assert list(apt.download(name).values()) == [data]


def test_apt_installs_an_older_version_during_a_cooldown(make_node, tmp_path):
    """The proxy leaves out the young version and signs the suite itself, unless upstream's signature passes.
    Then apt wants the young version and gets the reason why it is refused."""
    node, up = make_node(), Upstream()
    client = node.client()
    try:
        put_suite(up, {"1.9": 30, "1.10": 1, "1.8": 40})
        cooldown = {"duration": "P7D"}
        proxy_of(client, "mirror", up.url, cooldown=cooldown)
        proxy_of(client, "passed", up.url, cooldown=cooldown, signature="upstream")
        apt = Apt(tmp_path / "mirror", node, "mirror", "x", key="mirror")
        apt.update()
        assert list(apt.download("demo").values()) == [small_deb("demo", "1.9")]
        assert client.repo("GET", "/mirror/dists/x/InRelease").body.count(b"Origin: them\n") == 1
        apt = Apt(tmp_path / "passed", node, "passed", "x", key=None)
        apt.run("update")
        with pytest.raises(AssertionError, match="403 .*demo 1.10 is blocked"):
            apt.download("demo")
        client.must("POST", "/repositories/mirror/cooldown/unblock", {"artifact": "demo", "version": "1.10"})
        assert ("demo", "1.10") in packages(client, "x", repo="mirror")
        up.files["dists/x/Release"] = up.files.pop("dists/x/InRelease")  # as older repositories have it
        proxy_of(client, "older", up.url, signature="own")
        assert len(packages(client, "x", repo="older")) == 3
    finally:
        up.close()


def test_a_group_joins_suites_of_the_same_name(make_node, tmp_path):
    """apt finds the packages of all members. Upstream's packages with names of ours are left out."""
    node = make_node()
    client = node.client()
    put_repo(client, "theirs", suite="stable")
    put_repo(client, "ours", suite="stable")
    proxy_of(client, "mirror", f"http://127.0.0.1:{node.port}/theirs")
    client.must("PUT", "/repositories/all", {"repo": {"type": "deb-group", "members": ["mirror", "ours"]}})
    uploads = {("theirs", "aa"): "1", ("theirs", "bb"): "9", ("ours", "bb"): "1", ("ours", "cc"): "1"}
    for (repo, name), version in uploads.items():
        assert client.repo("PUT", f"/{repo}/main", small_deb(name, version)).status == 201
    assert packages(client, "stable", repo="all") == [("aa", "1"), ("bb", "1"), ("cc", "1")]
    apt = Apt(tmp_path / "apt", node, "all", "stable", key="all")
    apt.update()
    for name in "aa", "bb", "cc":
        assert small_deb(name, "1") in apt.download(name).values()


def test_a_proxy_keeps_release_and_indexes_together(make_node, tmp_path):
    """Upstream publishes after the proxy has stored its InRelease. Clients still get the indexes that this
    InRelease names, by digest and by name."""
    node = make_node()
    client = node.client()
    put_repo(client)
    assert client.repo("PUT", "/debs/main", small_deb("demo", "1")).status == 201
    proxy_of(client, "mirror", f"http://127.0.0.1:{node.port}/debs", cache={"metadata": {"ttl": "1h"}})
    assert client.repo("GET", "/mirror/dists/debs/InRelease").status == 200
    for version in "234":
        assert client.repo("PUT", "/debs/main", small_deb("demo", version)).status == 201
    Apt(tmp_path / "apt", node, "mirror").update()
    assert packages(client, repo="mirror") == [("demo", "1")]
    assert packages(client) == [("demo", version) for version in "1234"]


def test_sources_translations_and_contents_are_kept(make_node, tmp_path):
    """Also in a suite that a group writes and signs again."""
    node, up, source = make_node(), Upstream(), b"Source: demo\n"
    sources = ("Package: demo\nVersion: 1\nDirectory: pool\n"
               f"Checksums-Sha256:\n {hashlib.sha256(source).hexdigest()} {len(source)} demo_1.dsc\n")
    others = {"main/source/Sources": sources.encode(), "main/i18n/Translation-en": b"Package: demo\n",
              "main/Contents-amd64": b"usr/bin/demo demo\n"}
    try:
        put_suite(up, {"1": 100})
        up.files["pool/demo_1.dsc"] = source
        for name, data in others.items():
            up.files[f"dists/x/{name}"] = data
            line = f" {hashlib.sha256(data).hexdigest()} {len(data)} {name}\n"
            up.files["dists/x/InRelease"] += line.encode()
        client = node.client()
        proxy_of(client, "mirror", up.url)
        put_repo(client, "x")
        client.put("/x/main", small_deb("ours", "1"))
        client.must("PUT", "/repositories/all", {"repo": {"type": "deb-group", "members": ["x", "mirror"]}})
        apt = Apt(tmp_path / "apt", node, "all", "x", key="all").with_sources()
        apt.update()
        assert "/all/pool/demo_1.dsc" in apt.run("source", "--print-uris", "demo")
        for repo in ("mirror", "all"):
            assert client.get(f"/{repo}/pool/demo_1.dsc").body == source
            for name, data in others.items():
                assert name.encode() in client.get(f"/{repo}/dists/x/InRelease").body
                assert client.get(f"/{repo}/dists/x/{name}").body == data
    finally:
        up.close()


def test_a_proxy_of_a_flat_repository(make_node, tmp_path):
    """Older repositories have no folders, no InRelease, no by-hash and no signature."""
    node, up = make_node(), Upstream()
    try:
        data = small_deb("demo", "1")
        index = (control("demo", "1") + f"Filename: ./demo.deb\nSize: {len(data)}\n"
                 f"SHA256: {hashlib.sha256(data).hexdigest()}\n\n").encode()
        release = f"Suite: x\nSHA256:\n {hashlib.sha256(index).hexdigest()} {len(index)} Packages\n"
        up.files.update({"Release": release.encode(), "Packages": index, "demo.deb": data})
        proxy_of(node.client(), "mirror", up.url)
        apt = Apt(tmp_path / "apt", node, "mirror", "/", "", key=None)
        apt.run("update")
        assert list(apt.download("demo").values()) == [data]
    finally:
        up.close()


def test_apt_takes_a_private_name_from_no_stranger(bench, tmp_path):
    def offer(up, builder, *releases):
        text = "".join(more + stanza(up, "", name, version, f"pool/{name}_{version}_all.deb", content=builder)
                       for name, version, more in releases)
        apt_suite(up, "dists/stable/", {"main/binary-amd64/Packages": text})

    def install(folder):
        apt = Apt(tmp_path / folder, bench.node, rivals.group, "stable", key=rivals.group)
        apt.update()
        assert "corp-lib" not in apt.run("show", "other", program="apt-cache")
        apt.download("tool")
        return apt.download("corp-app")

    with Rivals(bench, "deb") as rivals:
        offer(rivals.private, "ours", ("corp-app", "1.0", "Depends: corp-lib\n"), ("corp-lib", "1.0", ""))
        offer(rivals.public, "public", ("corp-app", "1.0", ""), ("corp-app", "1.9", ""), ("tool", "1.0", ""),
              ("other", "1.0", "Provides: corp-lib (= 9)\n"))
        builders = {"corp-app": "ours", "corp-lib": "ours", "tool": "public"}
        expected = {f"{name}_1.0_all.deb": small_deb(name, "1.0", by) for name, by in builders.items()}
        rivals.confirm(install, expected, "50[23] ")
