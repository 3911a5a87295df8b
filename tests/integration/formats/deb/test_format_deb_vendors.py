# SPDX-License-Identifier: Apache-2.0
"""Repositories for apt as vendors publish them, through proxies and groups; and uploads that apt could not
read. test_format_deb_clients.py has the tests with apt and dput."""

import re

import pytest

from deb_kit import small_deb, stanzas
from vendors import FIELDS, Shop, apt_sees, apt_suite, digest, stanza, unpacked

INDEX = "main/binary-amd64/Packages"


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with Shop(tmp_path_factory.mktemp("deb"), "deb") as made:
        yield made


def publish(shop, *packages, **shape):
    """Publishes an archive in a new folder of the upstream. `packages`: the arguments of `stanza`."""
    root = f"{shop.word()}/"
    text = "".join(stanza(shop.up, root, *package) for package in packages)
    apt_suite(shop.up, f"{root}dists/stable/", {INDEX: text}, **shape)
    return root


# --- a package is what its index says ---


@pytest.mark.parametrize(
    "path",
    [
        "pool/x-8.9.0-amd64.deb",
        "pool/other_1_linux_amd64.deb",
        "download/7",
        f"dists/stable/{INDEX[:-8]}x.deb",
    ],
)
@pytest.mark.parametrize("cached", [False, True])
def test_a_block_holds_whatever_the_file_is_called(shop, path, cached):
    name = shop.word()
    root = publish(shop, (name, "2:9.0-1", path), (name, "2:8.0-1", "pool/older.deb"))
    assert len(apt_sees(shop.client, f"/proxy/{root}dists/stable/")) == 2
    if cached:
        shop.client.get(f"/proxy/{root}{path}")
        shop.wait_cached(root + path)
    shop.block(name, "2:9.0-1")
    for repo in ("proxy", "group"):
        assert f"{name} 2:9.0-1 is blocked".encode() in shop.client.get(f"/{repo}/{root}{path}", 403).body
        shop.client.get(f"/{repo}/{root}pool/older.deb")
    assert apt_sees(shop.client, f"/group/{root}dists/stable/") == [(name, "2:8.0-1")]


def test_a_range_with_an_epoch_spares_the_repaired_version(shop):
    name = shop.word()
    root = publish(shop, *[(name, f"3:{v}", f"pool/{name}_{v}_all.deb") for v in ("27.0", "28.1")])
    shop.block(name, "<3:28.0")
    assert apt_sees(shop.client, f"/group/{root}dists/stable/") == [(name, "3:28.1")]
    assert [shop.status(f"/proxy/{root}pool/{name}_{v}_all.deb") for v in ("27.0", "28.1")] == [403, 200]


def test_a_file_that_no_index_names_is_blocked_in_any_epoch(shop):
    name = shop.word()
    for version in ("2.0-1", "2.0-2"):
        shop.up.add(f"loose/{name}_{version}_amd64.deb", b"bytes", 30)
    shop.block(name, "1:2.0-1")
    assert [shop.status(f"/proxy/loose/{name}_2.0-{n}_amd64.deb") for n in (1, 2)] == [403, 200]


def test_a_release_alone_leads_to_the_index(shop):
    """The client has its Packages from before the proxy's cache was emptied."""
    name = shop.word()
    root = publish(shop, (name, "1", "pool/x.deb"))
    shop.block(name)
    shop.client.get(f"/proxy/{root}dists/stable/InRelease")
    assert shop.status(f"/proxy/{root}pool/x.deb") == 403


def test_a_hosted_name_hides_upstreams_package_in_every_suite(shop):
    name = shop.word()
    root = publish(shop, (name, "9", "pool/innocent_9_all.deb"), ("tool", "1", f"pool/{name}_1_all.deb"))
    assert len(apt_sees(shop.client, f"/group/{root}dists/stable/")) == 2
    shop.client.put("/hosted/dists/elsewhere/main/", small_deb(name, "1"))
    assert apt_sees(shop.client, f"/group/{root}dists/stable/") == [("tool", "1")]
    assert shop.status(f"/group/{root}pool/innocent_9_all.deb") == 404
    assert shop.status(f"/group/{root}pool/{name}_1_all.deb") == 200


def test_downloads_have_the_digest_of_the_index(shop):
    """An error page is not kept, and a package that was rebuilt under its name is fetched again."""
    root = publish(shop, ("tool", "1", "pool/tool.deb"))
    path = f"{root}pool/tool.deb"
    right, shop.up.files[path] = shop.up.files[path], b"<html>Maintenance</html>"
    apt_sees(shop.client, f"/proxy/{root}dists/stable/")
    assert shop.client.is_withheld(f"/proxy/{path}")
    shop.up.files[path] = right
    assert shop.client.get(f"/proxy/{path}").body == right
    apt_suite(
        shop.up, f"{root}dists/stable/", {INDEX: stanza(shop.up, root, "tool", "1", "pool/tool.deb", 1, "y")}
    )
    apt_sees(shop.client, f"/proxy/{root}dists/stable/")
    assert shop.client.get(f"/proxy/{path}").body == small_deb("tool", "1", "y")


def documents_made(shop):
    metrics = shop.client.request(shop.node.metrics_port, "GET", "/metrics").body.decode()
    return int(re.search(r"^pantera_documents_made_total (\d+)", metrics, re.MULTILINE)[1])


def test_downloads_do_not_parse_the_index_again(shop):
    root = publish(shop, *[(f"tool{i}", "1", f"pool/{i}.deb") for i in range(6)])
    apt_sees(shop.client, f"/proxy/{root}dists/stable/")
    before = documents_made(shop)
    for i in range(6):
        assert shop.client.get(f"/proxy/{root}pool/{i}.deb").body == small_deb(f"tool{i}", "1")
    assert documents_made(shop) == before + 1


# --- shapes of archives ---

SHAPES = {
    "a suite with slashes": {"suite": "dists/jammy/database/7.0/"},
    "a component with slashes": {"index": "release/v5/binary-amd64/Packages"},
    "both with slashes": {"suite": "dists/a/b/", "index": "c/d/binary-amd64/Packages"},
    "no InRelease": {"roots": ["Release"]},
    "only SHA512": {"sums": ["SHA512"]},
    "only old digests": {"sums": ["MD5Sum", "SHA1"]},
    "not compressed": {"forms": [""]},
    "only xz": {"forms": [".xz"]},
    "fields after the lists": {"sums": ["SHA256", "SHA512"], "fields": ""},
}


@pytest.mark.parametrize("shape", SHAPES)
def test_every_shape_passes_and_is_filtered(shop, shape):
    keys, root, name = dict(SHAPES[shape]), f"{shop.word()}/apt/", shop.word()
    suite, index = root + keys.pop("suite", "dists/stable/"), keys.pop("index", INDEX)
    text = stanza(shop.up, root, name, "1", "pool/a.deb") + stanza(shop.up, root, name, "2", "./b.deb", 1)
    apt_suite(shop.up, suite, {index: text}, **keys)
    for repo, versions in ("proxy", "12"), ("group", "12"), ("cooled", "1"):
        assert apt_sees(shop.client, f"/{repo}/{suite}", index) == [(name, v) for v in versions], repo
        assert shop.client.get(f"/{repo}/{root}pool/a.deb").body == small_deb(name, "1")
    assert f"{name} 2 is blocked".encode() in shop.client.get(f"/cooled/{root}b.deb", 403).body
    release = shop.client.get(f"/group/{suite}InRelease").body.decode()
    assert f"\nComponents: {index.split('/binary-')[0]}\n" in release


@pytest.mark.parametrize("folder", ["", "binary/"])
@pytest.mark.parametrize("keys", [{"sums": ["SHA512"]}, {"roots": []}], ids=["SHA512", "no Release"])
def test_flat_repositories(shop, folder, keys):
    root, name = f"{shop.word()}/", shop.word()
    text = stanza(shop.up, root, name, "1", f"./{folder}a.deb") + stanza(
        shop.up, root, name, "2", f"{folder}b.deb"
    )
    apt_suite(shop.up, root + folder, {"Packages": text}, **keys)
    shop.block(name, "2")
    for repo in ("proxy", "group"):
        at = f"/{repo}/{root}{folder}"
        assert shop.client.get(f"{at}Packages.gz").body == shop.up.files[f"{root}{folder}Packages.gz"]
        assert (shop.status(f"{at}a.deb"), shop.status(f"{at}b.deb")) == (200, 403)


def test_a_group_keeps_other_files_that_have_only_sha512(shop):
    folder, name = f"{shop.word()}/dists/stable/", "main/i18n/Translation-en"
    apt_suite(shop.up, folder, {INDEX: "", name: "Package: tool\n"}, sums=["SHA512"])
    data = shop.up.files[f"{folder}{name}.gz"]
    release = shop.client.get(f"/group/{folder}Release").body.decode()
    assert re.search(rf"\nSHA512:\n {digest(data, 'sha512')} +{len(data)} {name}.gz\n", release)
    assert shop.client.get(f"/group/{folder}main/i18n/by-hash/SHA512/{digest(data, 'sha512')}").body == data


@pytest.mark.parametrize(
    "name", ["gpg", "Release.key", "keys/vendor.asc", "dists/stable/archive-keyring.gpg"]
)
def test_key_files_pass_and_can_change(shop, name):
    root = publish(shop)
    for repo in ("proxy", "cooled", "group"):
        shop.client.get(f"/{repo}/{root}dists/stable/Release")
        for key in (b"first", b"second"):
            shop.up.files[root + name] = key
            assert shop.client.get(f"/{repo}/{root}{name}").body == key


def test_installer_images_follow_the_release(shop):
    folder, images = f"{shop.word()}/dists/stable/", "main/installer-amd64/current/images/"
    for image in (b"first", b"second"):
        apt_suite(shop.up, folder, {INDEX: "", f"{images}SHA256SUMS": digest(image)}, forms=[""])
        shop.up.files[f"{folder}{images}netboot/mini.iso"] = image
        for repo in ("proxy", "cooled"):
            assert shop.client.get(f"/{repo}/{folder}{images}netboot/mini.iso").body == image


# --- groups ---


@pytest.mark.parametrize("roots", [["InRelease"], ["Release"]])
def test_the_first_upload_changes_no_field_and_loses_no_package(shop, roots):
    suite, ours = shop.word(), shop.word()
    fields = f"{FIELDS}NotAutomatic: yes\nButAutomaticUpgrades: yes\n"
    text = stanza(shop.up, "", "tool", "1", "pool/tool.deb")
    apt_suite(shop.up, f"dists/{suite}/", {INDEX: text}, fields=f"{fields}Signed-By: 0123\n", roots=roots)
    shop.client.put(f"/hosted/dists/{suite}/main/", small_deb(ours, "1"))
    release = shop.client.get(f"/group/dists/{suite}/Release").body.decode()
    assert release.startswith(fields)
    assert "Signed-By" not in release
    assert apt_sees(shop.client, f"/group/dists/{suite}/") == [("tool", "1"), (ours, "1")]


def test_an_upstream_can_provide_the_name_of_a_package_that_we_have_rebuilt(shop):
    suite, rebuilt, private = shop.word(), shop.word(), shop.word()
    text = f"Provides: {rebuilt}, {private}\n" + stanza(shop.up, "", "minimal", "1", "pool/minimal.deb")
    apt_suite(shop.up, f"dists/{suite}/", {INDEX: text + stanza(shop.up, "", rebuilt, "1", "pool/real.deb")})
    for name in rebuilt, private:
        shop.client.put(f"/hosted/dists/{suite}/main/", small_deb(name, "2"))

    index = unpacked(shop.client.get(f"/group/dists/{suite}/{INDEX}.gz").body).decode()
    found = {(s["Package"], s["Version"], s.get("Provides")) for s in stanzas(index)}
    assert found == {(rebuilt, "2", None), (private, "2", None), ("minimal", "1", rebuilt)}


def test_an_upstream_cannot_provide_a_hosted_or_denied_name(shop):
    suite, ours = shop.word(), shop.word()
    provides = {"some": f"acme-b (= 9), mta (= 1),\n acme-a:any, {ours}", "only": "acme-a", "none": "a,b"}
    text = "".join(
        f"provides: {names}\nDepends: {ours}\n" + stanza(shop.up, "", name, "1", f"pool/{name}.deb")
        for name, names in provides.items()
    )
    apt_suite(shop.up, f"dists/{suite}/", {INDEX: text})
    shop.client.put(f"/hosted/dists/{suite}/main/", small_deb(ours, "1", more="Provides: acme-a\n"))
    shop.client.must("PATCH", "/repositories/group", {"repo": {"deny_upstream": ["acme-*"]}})

    index = unpacked(shop.client.get(f"/group/dists/{suite}/{INDEX}.gz").body).decode()
    found = {s["Package"]: (s.get("Provides", s.get("provides")), s.get("Depends")) for s in stanzas(index)}
    assert found == {
        ours: ("acme-a", None),
        "some": ("mta (= 1)", ours),
        "only": (None, ours),
        "none": ("a,b", ours),
    }


@pytest.mark.parametrize(
    "damage",
    [
        lambda s: s.replace("Package: bad\n", ""),
        lambda s: s.replace("Version: 1\n", ""),
        lambda s: re.sub("Filename.*\n", "", s),
        lambda s: "Depends: a (>= 1\n" + s,
        lambda s: "no field\n" + s,
        lambda s: "package: ours\n" + s,
        lambda s: s.replace("bad", "b\0d", 1),
    ],
)
def test_a_bad_entry_harms_only_itself(shop, damage):
    root = f"{shop.word()}/"
    first, bad, last = (stanza(shop.up, root, name, "1", f"{name}.deb") for name in ("first", "bad", "last"))
    apt_suite(shop.up, f"{root}dists/stable/", {INDEX: first + damage(bad) + last.rstrip()})
    assert apt_sees(shop.client, f"/group/{root}dists/stable/") == [("first", "1"), ("last", "1")]
    assert b"'group' skipped 1 unreadable entries" in shop.node.log()


def test_no_member_vanishes_silently(shop):
    """A last stanza without its empty line stays apart from the next member's first one."""
    good, other = shop.word(), shop.word()
    for name in (good, other):
        shop.proxy(name, name)
        text = stanza(shop.up, f"{name}/", name, "1", "x.deb").rstrip()
        for suite in ("whole", "page", "lz4"):
            apt_suite(shop.up, f"{name}/dists/{suite}/", {INDEX: text}, roots=["InRelease"])
    shop.up.files[f"{other}/dists/page/InRelease"] = b"<html>Maintenance</html>"
    release = f"{other}/dists/lz4/InRelease"
    shop.up.files[release] = shop.up.files[release].replace(b".gz", b".lz4")
    shop.repo("pair", "-group", members=[good, other])
    assert apt_sees(shop.client, "/pair/dists/whole/") == sorted([(good, "1"), (other, "1")])
    for suite in ("page", "lz4"):
        assert other.encode() in shop.client.get(f"/pair/dists/{suite}/InRelease", 502).body
    shop.repo("pair", "-group", members=[good, other], partial_indexes=True)
    for suite in ("page", "lz4"):
        assert shop.client.get(f"/pair/dists/{suite}/InRelease").headers["X-Pantera-Partial"] == other
        assert apt_sees(shop.client, f"/pair/dists/{suite}/") == [(good, "1")]


# --- hosted repositories ---


def test_the_default_suite_is_empty_before_its_first_package(shop):
    for repo in ("hosted", "group"):
        assert apt_sees(shop.client, f"/{repo}/dists/hosted/") == []
        assert b"Origin: Pantera\nLabel: hosted\n" in shop.client.get(f"/{repo}/dists/hosted/InRelease").body
        shop.client.get(f"/{repo}/dists/mistyped/InRelease", 404)


@pytest.mark.parametrize("name", ["tool_1_all.ddeb", "tool_1_all.udeb", "tool_1_all"])
def test_the_name_of_a_file_is_no_component(shop, name):
    suite = shop.word()
    shop.client.put(f"/hosted/{name}?suite={suite}", small_deb(suite, "1"))
    assert b"\nComponents: main\n" in shop.client.get(f"/hosted/dists/{suite}/Release").body


UNREADABLE = {
    "an open bracket": (small_deb("demo", "1", more="Depends: a (>= 1\n"), "Depends"),
    "a missing comma": (small_deb("demo", "1", more="Breaks: a,\n b c\n"), "Breaks"),
    "an empty relation": (small_deb("demo", "1", more="Provides: a,, b\n"), "Provides"),
    "a letter as epoch": (small_deb("demo", "a:1"), "not a valid package version"),
    "an empty revision": (small_deb("demo", "1-"), "not a valid package version"),
    "cut off": (small_deb("demo", "1")[:-20], "truncated"),
    "no files": (small_deb("demo", "1").split(b"data.tar")[0], "truncated"),
}


@pytest.mark.parametrize("case", UNREADABLE)
def test_packages_that_apt_cannot_read_are_refused(shop, case):
    data, reason = UNREADABLE[case]
    refused = shop.client.repo("PUT", "/hosted/dists/refused/main/", data)
    assert refused.status == 400
    assert reason.encode() in refused.body


def test_unusual_relations_are_accepted(shop):
    more = "Depends: a:any (>=1~rc), b|c ( << 2:1 ) ,\n d,\nSuggests:\n"
    shop.client.put("/hosted/dists/unusual/main/", small_deb(shop.word(), "1", more=more))


def file_list(files):
    return "Checksums-Sha256:\n" + "".join(f" {digest(d)} {len(d)} {name}\n" for name, d in files.items())


def test_a_source_package_cannot_rename_a_blocked_file(shop):
    name = shop.word()
    data = small_deb(name, "1")
    shop.client.put("/hosted/dists/sources/main/", data)
    shop.block(name)
    dsc = f"Source: copy\nVersion: 1\n{file_list({'copy_1.tar.gz': data})}".encode()
    assert shop.client.repo("PUT", "/hosted/dists/sources/main/copy_1.dsc", dsc).status == 403
    shop.client.get("/hosted/copy/1/copy_1.tar.gz", 404)


def test_changes_completes_an_upload_in_the_order_of_dput(shop):
    at, archive = "/hosted/dists/dput/main/", {"early_1.tar.gz": b"archive"}
    dsc = f"Source: early\nVersion: 1\n{file_list(archive)}".encode()
    files = {"early_1.dsc": dsc, **archive, "early_1_all.deb": small_deb("early", "1")}
    changes = f"Source: early\nVersion: 1\n{file_list(files)}".encode()
    for name, data in files.items():
        assert shop.client.repo("PUT", f"{at}early_1_all.changes", changes).status == 400
        assert shop.client.repo("PUT", at + name, data, {"User-Agent": "dput"}).status == 201
    shop.client.get("/hosted/early/1/early_1.dsc", 404)
    for _ in range(2):
        shop.client.put(f"{at}early_1_all.changes", changes)
    assert apt_sees(shop.client, "/hosted/dists/dput/", "main/source/Sources") == [("early", "1")]
    assert shop.client.get("/hosted/early/1/early_1.dsc").body == dsc
    shop.client.get("/hosted/early/incoming/early_1.dsc", 404)
