# SPDX-License-Identifier: Apache-2.0
"""What the shared tests leave out for apk: signatures, architectures, folders, and unusual input."""

import contextlib
import random
from types import SimpleNamespace

import pytest

from apk_kit import INDEX, Reader, Signer, checksum, entries, entry, index_of, members, package, stream
from conditions import KINDS, ON_REQUEST
from format_bench import WEEK
from upstream import Upstream

MAIN = "v3.22/main"


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("apk")


@pytest.fixture(name="vendor", scope="module")
def _vendor(tmp_path_factory):
    return Signer(tmp_path_factory.mktemp("vendor") / "key.pem")


def upload(place, folder, data):
    return place.admin.repo("PUT", f"/{place.hosted}/{folder}x.apk", data)


def offer(place, ages, arch="x86_64", sign=bytes):
    """`ages`: in days, for each (name, version)."""
    text = ""
    for (name, version), days in ages.items():
        data = package(name, version, "theirs", arch)
        place.up.add(f"{MAIN}/{arch}/{name}-{version}.apk", data, days)
        text += entry(name, version, data, arch)
    place.up.add(f"{MAIN}/x86_64/{INDEX}", sign(index_of(text)))


def listed(place, repo):
    return [f"{e['P']}-{e['V']}" for e in entries(place.get(repo, f"{MAIN}/x86_64/{INDEX}").body)]


def test_an_entry_has_the_fields_of_pkginfo(place, tmp_path):
    info = "# a comment\npkgdesc = a = b\nurl = https://example.com/\nlicense = MIT\norigin = source\n"
    info += "maintainer = A <a@example.com>\nbuilddate = 17\ncommit = abc\nprovider_priority = 10\n"
    info += "depend = a>=1\ndepend = !b\nprovides = cmd:x=1\nprovides = y\ninstall_if = c d=2\nreplaces = e\n"
    data = package("lib", "1.0-r0", "four", more=info)
    assert upload(place, "", data).status == 201
    assert Reader(place.admin, tmp_path, place.hosted).update(place.hosted) == [{
        "C": checksum(data), "P": "lib", "V": "1.0-r0", "A": "x86_64", "S": str(len(data)), "I": "4",
        "T": "a = b", "U": "https://example.com/", "L": "MIT", "o": "source", "m": "A <a@example.com>",
        "t": "17", "c": "abc", "k": "10", "D": "a>=1 !b", "p": "cmd:x=1 y", "i": "c d=2",
    }]  # fmt: skip


def test_a_description_need_not_be_valid_unicode(place):
    assert upload(place, "", package("lib", "1-r0", more=b"pkgdesc = a\xff\0\rP:b\n")).status == 201
    assert entries(place.get(place.hosted, f"x86_64/{INDEX}").body)[0]["T"] == "a?  P:b"


def test_the_checksum_covers_the_control_section_wherever_it_lies(place, tmp_path):
    """Signatures have any length, and can contain the bytes with which a gzip stream begins."""
    noise = random.Random(1).randbytes
    for n, size in enumerate((0, 1, 512, 4000, 70000)):
        signature = stream(members({".SIGN.RSA.a.rsa.pub": b"\x1f\x8b\x08" + noise(size)}), 0)
        data = package("lib", f"{n}-r0", before=signature * n, more=f"# {noise(size).hex()}\n")
        assert upload(place, "", data).status == 201
    assert len(Reader(place.admin, tmp_path, place.hosted).fetch(place.hosted)) == 5


def test_noarch_is_listed_for_every_architecture_unless_it_was_uploaded_to_one(place, tmp_path):
    reader, url = Reader(place.admin, tmp_path, place.hosted), f"{place.hosted}/{MAIN}"
    assert reader.update(place.hosted) == []
    place.get(place.hosted, f"{MAIN}/x86_64/{INDEX}", 404)
    assert upload(place, f"{MAIN}/", package("doc", "1-r0", "for all", "noarch")).status == 201
    assert reader.fetch(url, "riscv64") == {"doc-1-r0": "for all"}
    assert place.get(url, "riscv64/doc-1-r0.apk").body == place.get(url, "noarch/doc-1-r0.apk").body
    assert upload(place, f"{MAIN}/aarch64/", package("doc", "1-r0", "for arm", "noarch")).status == 201
    assert upload(place, f"{MAIN}/", package("tool", "1-r0")).status == 201
    assert reader.fetch(url, "aarch64") == {"doc-1-r0": "for arm"}
    assert reader.fetch(url) == {"doc-1-r0": "for all", "tool-1-r0": "x"}
    assert reader.update(place.hosted) == []
    assert place.admin.repo("DELETE", f"/{url}/noarch/doc-1-r0.apk").status == 204
    place.block("tool", "1")
    assert (reader.fetch(url), reader.fetch(url, "aarch64")) == ({}, {"doc-1-r0": "for arm"})


GOOD = package("lib", "1-r0")
BAD_UPLOADS = {
    "does not match the datahash": ("", GOOD[:-1]),
    "has no .PKGINFO": ("", GOOD[:40]),
    "v3 format": ("", b"ADBd" + GOOD),
    "has no datahash": ("", package("lib", "1-r0", more="datahash = \n")),
    "not a valid apk version": ("", package("lib", "1.0-rc.1")),
    "not a valid package name": ("", package("../lib", "1-r0")),
    "not a valid architecture": ("", package("lib", "1-r0", arch="a/b")),
    "not a number": ("", package("lib", "1-r0", more="builddate = today\n")),
    "built for x86_64": ("aarch64/", GOOD),
    "upload to a folder": (".index/", GOOD),
}


def test_a_bad_upload_is_rejected_with_its_reason(place):
    for reason, (folder, data) in BAD_UPLOADS.items():
        answer = upload(place, folder, data)
        assert answer.status == 400 and reason.encode() in answer.body, (reason, answer)
    assert entries(place.get(place.hosted, f"x86_64/{INDEX}").body) == []


@pytest.mark.parametrize("arch", ["x86_64", "noarch"])
def test_a_group_signs_what_the_policy_allows(place, vendor, tmp_path, arch):
    ages = {("dep", "1-r0"): 30, ("dep", "2-r0"): 1, ("ours", "9-r0"): 30}
    offer(place, ages, arch, vendor.signed)
    place.configure_proxy(cooldown=WEEK)
    assert upload(place, f"{MAIN}/", package("ours", "1-r0", "ours")).status == 201
    reader, url = Reader(place.admin, tmp_path, place.group), f"{place.group}/{MAIN}"
    wanted = {"ours-1-r0": "ours", "dep-1-r0": "theirs"}
    assert reader.fetch(url) == wanted
    place.get(url, f"{arch}/dep-2-r0.apk", 403)
    place.admin.must("GET", f"/repositories/{place.proxy}/tree")  # waits until the files are stored
    offer(place, {("dep", "2-r0"): 1}, arch, vendor.signed)
    assert reader.fetch(url) == wanted, "the replaced version stays while its successor is in cooldown"


def test_the_upstreams_signature_can_be_passed_on(place, vendor, tmp_path):
    offer(place, {("dep", "1-r0"): 30}, sign=vendor.signed)
    place.up.files[f"{MAIN}/x86_64/Packages.adb"] = b"ADB.indx\0\0"
    place.up.files["keys/vendor.rsa.pub"] = vendor.public.encode()
    place.get(place.group, f"{MAIN}/x86_64/Packages.adb", 404)
    place.configure_group(signature="upstream")
    for repo in place.proxy, place.group:
        for path, data in place.up.files.items():
            assert place.get(repo, path).body == data
    assert upload(place, "ours/", GOOD).status == 201
    assert Reader(place.admin, tmp_path, place.hosted).fetch(f"{place.group}/ours") == {"lib-1-r0": "x"}


def test_an_upstreams_key_is_verified(place, vendor, tmp_path):
    stranger, forged = Signer(tmp_path / "other.pem"), members({"APKINDEX": entry("x", "1", GOOD).encode()})
    keys = Signer(tmp_path / "old.pem").public + vendor.public
    place.configure_proxy(remotes=[{"url": place.up.url, "public_key": keys}])
    for algorithm in "RSA", "RSA256", "RSA512":
        offer(place, {("dep", "1-r0"): 30}, sign=lambda data, a=algorithm: vendor.signed(data, a))
        assert listed(place, place.group) == ["dep-1-r0"]
    for sign in bytes, stranger.signed, lambda data: stream(vendor.signature(data) + forged) + data:
        offer(place, {("dep", "1-r0"): 30}, sign=sign)
        assert b"public_key failed" in place.get(place.group, f"{MAIN}/x86_64/{INDEX}", 502).body
    repo = {"type": "apk-proxy", "storage": "default", "remotes": [{"url": place.up.url, "public_key": "x"}]}
    assert b"in PEM" in place.admin.api("PUT", f"/repositories/{place.proxy}", {"repo": repo}).body


def test_an_entry_that_apk_would_misread_is_left_out(place):
    good = entry("good", "1-r0", GOOD)
    bad = [
        entry("a", "1-r0", GOOD, more="P:hidden\n"),
        entry("b", "1-r0", GOOD, more="x\nP:hidden\n"),
        entry("c", "1-r0", GOOD, more="no field\n"),
        entry("d", "1-r0", GOOD, more=f"T:{'x' * 200000}\n"),
        entry("e", "1-r0", GOOD, arch="../x"),
        entry("f", "1-r0", GOOD).replace(checksum(GOOD), "ab" * 32),
    ]
    unended = entry("g", "1-r0", GOOD)[:-1]
    place.up.add(f"{MAIN}/x86_64/{INDEX}", index_of("".join(bad) + good + unended, level=0))
    assert listed(place, place.group) == ["good-1-r0"]


def test_an_upstream_cannot_provide_a_protected_name(place):
    def provided():
        index = place.get(place.group, f"{MAIN}/x86_64/{INDEX}").body
        return {fields["P"]: fields.get("p") for fields in entries(index)}

    data = package("other", "1-r0")
    words = "ours=9-r0 so:libz.so.1=1  acme-a corp-a>1 ours@edge !ours ours2"
    text = entry("other", "1-r0", data, more=f"p:{words}\n")
    text += entry("only", "1-r0", GOOD, more="p:ours\np:ours=2\n")
    place.up.add(f"{MAIN}/x86_64/other-1-r0.apk", data, 30)
    place.up.add(f"{MAIN}/x86_64/{INDEX}", index_of(text))
    assert provided()["other"] == words
    assert upload(place, f"{MAIN}/", package("ours", "1-r0", more="provides = acme-a\n")).status == 201
    place.configure_group(deny_upstream=["acme-*"])
    place.configure_proxy(deny_upstream=["corp-*"], only_upstream=["other", "only"], cooldown=WEEK)
    place.up.add(f"{MAIN}/x86_64/only-1-r0.apk", GOOD, 30)
    wanted = {"ours": "acme-a", "other": "so:libz.so.1=1 ours2"}
    assert provided() == wanted | {"only": None}

    place.get(place.group, f"{MAIN}/x86_64/other-1-r0.apk")
    place.admin.must("GET", f"/repositories/{place.proxy}/tree")  # waits until the file is stored
    offer(place, {("other", "2-r0"): 1})
    assert provided() == wanted, "also while a replaced version stays listed"


def test_a_rebuilt_package_replaces_the_cached_one(place, tmp_path):
    reader = Reader(place.admin, tmp_path, place.group)
    for content in "first", "the second build":
        data = package("make", "4.1-r0", content)
        place.up.add("x86_64/make-4.1-r0.apk", data, 30)
        place.up.add(f"x86_64/{INDEX}", index_of(entry("make", "4.1-r0", data)))
        assert reader.fetch(place.group) == {"make-4.1-r0": content}
        place.admin.must("GET", f"/repositories/{place.proxy}/tree")


@pytest.mark.parametrize("first", ["index", "file"])
def test_a_cached_build_stays_until_the_next_one_is_old_enough(place, tmp_path, first):
    reader = Reader(place.admin, tmp_path, place.group)
    for content, days, cooldown, served in [
        ("first", 30, "P7D", "first"),
        ("the second build", 3, "P7D", "first"),
        ("the second build", 3, "P2D", "the second build"),
    ]:
        place.configure_proxy(cooldown={"duration": cooldown})
        data = package("make", "4.1-r0", content)
        place.up.add("x86_64/make-4.1-r0.apk", data, days)
        place.up.add(f"x86_64/{INDEX}", index_of(entry("make", "4.1-r0", data)))
        if first == "file":
            place.get(place.group, "x86_64/make-4.1-r0.apk")
        assert reader.fetch(place.group) == reader.fetch(place.group) == {"make-4.1-r0": served}


def test_the_key_of_a_repository_with_a_long_name_is_found(admin, tmp_path):
    name = "a" * 120
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "apk", "storage": "default"}})
    assert Reader(admin, tmp_path, name).update(name) == []
    admin.must("POST", f"/repositories/{name}/signing-keys")
    assert Reader(admin, tmp_path, name).update(name) == [], "the newest key signs"


def test_the_setup_adds_only_urls_that_have_an_index(place):
    """apk 3 refuses to install if one of its repositories has none."""
    place.configure_proxy(cooldown=WEEK)
    for repo in place.hosted, place.proxy, place.group:
        (client,) = place.admin.must("GET", f"/repositories/{repo}/setup")["clients"]
        is_added = any("repositories.d" in step.get("path", "") for step in client["configure"])
        assert is_added == (place.admin.repo("GET", f"/{repo}/x86_64/{INDEX}").status == 200)
        assert is_added == (repo != place.proxy)


def test_explain_does_not_blame_the_name_for_a_mirrors_folders(place):
    summary = place.admin.must("GET", f"/explain?repository={place.proxy}&package=zlib")["summary"]
    assert "download URL" in summary and "check the name" not in summary


def test_every_node_signs_alike_also_during_an_outage(vendor, tmp_path):
    """On three nodes with a bucket."""
    apk = KINDS["apk"]
    with ON_REQUEST["slow_s3"].place(tmp_path) as site, contextlib.closing(Upstream()) as up:
        offer(SimpleNamespace(up=up), {("dep", "1-r0"): 30, ("dep", "2-r0"): 1}, sign=vendor.signed)
        hosted = site.repository(apk)
        proxy = site.proxy_of(apk, [{"url": up.url, "public_key": vendor.public}], cooldown=WEEK)
        group = site.repository(apk, "-group", members=[hosted, proxy], upload_to=hosted)
        url, wanted = f"{group}/{MAIN}", {"app-1-r0": "ours", "dep-1-r0": "theirs"}
        site.admin.clients[1].put(f"/{url}/", package("app", "1-r0", "ours", more="depend = dep\n"))
        assert Reader(site.admin.clients[0], tmp_path, group).fetch(url) == wanted
        up.every = up.status(503)
        for client in site.admin.clients:
            assert Reader(client, tmp_path, group).fetch(url) == wanted
        assert len({client.get(f"/{url}/x86_64/{INDEX}").body for client in site.admin.clients}) == 1
