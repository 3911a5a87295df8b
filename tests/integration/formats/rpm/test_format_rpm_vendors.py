# SPDX-License-Identifier: Apache-2.0
"""Repositories for dnf as vendors publish them, through proxies and groups; and uploads that dnf could not
read. test_format_rpm_clients.py has the tests with dnf."""

from xml.etree import ElementTree

import pytest

from rpms import header, small_rpm
from upstream import Upstream
from vendors import PACKERS, Shop, dnf_reads, dnf_sees, rpm_entry, rpm_repodata

DOCTYPE = '<!DOCTYPE comps PUBLIC "-//Example//DTD Comps info//EN" "comps.dtd">'


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with Shop(tmp_path_factory.mktemp("rpm"), "rpm") as made:
        made.repo("hosted", "", depth=1)
        yield made


def publish(shop, *packages, **shape):
    """Publishes a repository in a new folder of the upstream. `packages`: the arguments of `rpm_entry`."""
    root = f"{shop.word()}/"
    rpm_repodata(shop.up, root, "".join(rpm_entry(shop.up, root, *package) for package in packages), **shape)
    return root


def comps(group):
    prolog = f'<?xml version="1.0"?>\n{DOCTYPE}\n<!-- <comps> -->\n'
    return f"{prolog}<comps><group><id>{group}</id></group></comps>\n".encode()


# --- a package is what its index says ---


@pytest.mark.parametrize(
    "path", ["x_0.48.0_Linux-64bit.rpm", "Packages/o/other-1-1.noarch.rpm", "download/7"]
)
@pytest.mark.parametrize("cached", [False, True])
def test_a_block_holds_whatever_the_file_is_called(shop, path, cached):
    name = shop.word()
    root = publish(shop, (name, "3:27.0", path), (name, "3:28.1", f"{name}-28.1-1.noarch.rpm"))
    assert len(dnf_sees(shop.client, f"/proxy/{root}")) == 2
    if cached:
        shop.client.get(f"/proxy/{root}{path}")
        shop.wait_cached(root + path)
    shop.block(name, "<3:28.0")
    for repo in ("proxy", "group"):
        assert f"{name} 3:27.0-1 is blocked".encode() in shop.client.get(f"/{repo}/{root}{path}", 403).body
        shop.client.get(f"/{repo}/{root}{name}-28.1-1.noarch.rpm")
    assert dnf_sees(shop.client, f"/group/{root}") == [(name, "28.1")]


def test_a_block_holds_in_every_folder_of_a_hosted_repository(shop):
    name = shop.word()
    paths = [
        shop.client.put(f"/hosted/{f}/x.rpm", small_rpm(name, "1")).headers["Location"] for f in ("a", "b")
    ]
    assert [shop.status(path) for path in paths] == [200, 200]
    shop.block(name)
    assert [shop.status(path) for path in paths] == [403, 403]


def test_the_date_of_the_index_counts(shop):
    """Upstream's Last-Modified says the opposite."""
    root = publish(shop, ("old", "1", "old.rpm", 30), ("young", "1", "young.rpm", 1))
    shop.up.add(f"{root}young.rpm", small_rpm("young", "1"), 30)
    assert dnf_sees(shop.client, f"/cooled/{root}") == [("old", "1")]
    assert (shop.status(f"/cooled/{root}old.rpm"), shop.status(f"/cooled/{root}young.rpm")) == (200, 403)


@pytest.mark.parametrize("kind", ["sha1", "sha224", "sha256", "sha384", "sha512"])
def test_every_kind_of_checksum_is_verified(shop, kind):
    root = f"{shop.word()}/"
    rpm_repodata(shop.up, root, rpm_entry(shop.up, root, "tool", "1", "x.rpm", kind=kind), kind=kind)
    assert dnf_sees(shop.client, f"/group/{root}") == [("tool", "1")]
    right = shop.up.files[f"{root}x.rpm"]
    shop.up.files[f"{root}x.rpm"] = bytes(len(right))
    assert shop.client.is_withheld(f"/group/{root}x.rpm")
    shop.up.files[f"{root}x.rpm"] = right
    assert shop.client.get(f"/group/{root}x.rpm").body == right
    del shop.up.files[f"{root}x.rpm"]
    shop.wait_cached(f"{root}x.rpm")
    assert shop.client.get(f"/group/{root}x.rpm").body == right


def test_a_hosted_name_hides_upstreams_package_in_every_folder(shop):
    name = shop.word()
    root = publish(shop, (name, "9", "innocent-9-1.noarch.rpm"), ("tool", "1", "tool.rpm"))
    assert len(dnf_sees(shop.client, f"/group/{root}")) == 2
    shop.client.put("/hosted/elsewhere/x.rpm", small_rpm(name, "1"))
    assert dnf_sees(shop.client, f"/group/{root}") == [("tool", "1")]
    assert shop.status(f"/group/{root}innocent-9-1.noarch.rpm") == 404


@pytest.mark.parametrize(
    "location", ['xml:base="{}/" href="v1/x.rpm"', "href='v1/x.rpm' xml:base='{}'", 'href="{}/v1/x.rpm"']
)
def test_packages_on_another_server_come_through_us(shop, location):
    root, other = f"{shop.word()}/", Upstream()
    try:
        entry = rpm_entry(other, "", "tool", "1", "v1/x.rpm", location=location.format(other.url))
        rpm_repodata(shop.up, root, entry)
        for repo in ("group", "cooled"):
            primary = dnf_reads(shop.client, f"/{repo}/{root}")["primary"]
            assert other.url not in primary
            href = ElementTree.fromstring(primary).find(".//{*}location").get("href")
            assert shop.client.get(f"/{repo}/{root}{href}").body == small_rpm("tool", "1")
    finally:
        other.close()


def test_keys_and_installers_pass_a_cooldown(shop):
    root = publish(shop)
    for name in ("RPM-GPG-KEY-vendor", "vendor.repo", "images/install.img", ".treeinfo"):
        shop.up.add(root + name, b"first")
        assert shop.client.get(f"/cooled/{root}{name}").body == b"first"
    shop.up.add(f"{root}RPM-GPG-KEY-vendor", b"second")
    assert shop.client.get(f"/cooled/{root}RPM-GPG-KEY-vendor").body == b"second"


# --- repodata that is written again ---


@pytest.mark.parametrize("form", ["", ".xz", ".bz2"])
def test_primary_in_any_compression(shop, form):
    root = publish(shop, ("tool", "1", "x.rpm"), form=form)
    assert dnf_sees(shop.client, f"/group/{root}") == [("tool", "1")]


@pytest.mark.parametrize(
    "types",
    [{"group": ""}, {"group": "", "group_gz": ".gz"}, {"group_xz": ".xz"}, {"group_xz": ".xz", "group": ""}],
)
def test_groups_of_all_members_are_in_one_list(shop, types):
    root = publish(shop, more={t: (f"comps.xml{f}", PACKERS[f](comps("theirs"))) for t, f in types.items()})
    shop.client.put(f"/hosted/{root}comps.xml", comps("ours"))
    found = dnf_reads(shop.client, f"/group/{root}")
    assert [t for t in found if t.startswith("group")] == ["group"]
    assert [e.text for e in ElementTree.fromstring(found["group"]).iter("id")] == ["ours", "theirs"]


@pytest.mark.parametrize("conflicts", [[], ["rival"]])
def test_an_upstream_cannot_obsolete_or_provide_a_hosted_or_denied_name(shop, conflicts):
    root, ours = f"{shop.word()}/", shop.word()
    protected = (
        f'<rpm:entry name="{ours}" flags="EQ" ver="9"/>\n<rpm:entry name="{ours}(x86-64)"/>'
        f"<rpm:entry ver='>' name = '&#118;{ours[1:]}'> </rpm:entry><rpm:entry name=\"acme-a\"/>"
    )
    kept = [f"{ours}-devel", f"{ours}(Some::Module)", "acme-a.so.1()(64bit)"]
    entries = "<!-- </rpm:provides> -->" + protected + "".join(f'<rpm:entry name="{name}"/>' for name in kept)
    lists = "".join(f"<rpm:{kind}>{entries}</rpm:{kind}>" for kind in ("provides", "requires", "obsoletes"))
    lists += "".join(f'<rpm:conflicts><rpm:entry name="{name}"/></rpm:conflicts>' for name in conflicts)
    text = rpm_entry(shop.up, root, "other", "1", "other.rpm")
    rpm_repodata(shop.up, root, text.replace("</package>", f"<format>{lists}</format></package>"))
    shop.client.put(f"/hosted/{root}x.rpm", small_rpm(ours, "1"))
    shop.client.must("PATCH", "/repositories/group", {"repo": {"deny_upstream": ["acme-*"]}})

    hosted, other = ElementTree.fromstring(dnf_reads(shop.client, f"/group/{root}")["primary"])
    found = {names.tag.split("}")[1]: [e.get("name") for e in names] for names in other.find("{*}format")}
    hosted_names = [ours, f"{ours}(x86-64)", ours]
    removed = [*hosted_names, "acme-a"]
    assert (found["provides"], found["obsoletes"]) == (kept, kept)
    assert (found["requires"], found["conflicts"]) == (removed + kept, conflicts + removed)
    assert hosted.find("{*}name").text == ours


@pytest.mark.parametrize(
    "empty", [b"<updates/>", b'<?xml version="1.0"?>\n<updates />\n', b"<updates>\n</updates>"]
)
@pytest.mark.parametrize("side", ["ours", "theirs"])
def test_an_empty_list_hides_no_advisory(shop, empty, side):
    texts = dict.fromkeys(("ours", "theirs"), b"<updates><update><id>SA-1</id></update></updates>") | {
        side: empty
    }
    root = publish(shop, more={"updateinfo": ("updateinfo.xml", texts["theirs"])})
    shop.client.put(f"/hosted/{root}updateinfo.xml", texts["ours"])
    updates = ElementTree.fromstring(dnf_reads(shop.client, f"/group/{root}")["updateinfo"])
    assert [e.text for e in updates.iter("id")] == ["SA-1"]


@pytest.mark.parametrize(
    "change",
    [
        ("<arch>", "<summary>a & b</summary><arch>"),
        ("</package>", ""),
        ("<name>bad</name>", ""),
        ("noarch", "no\0arch"),
        ('epoch="0"', 'epoch="x"'),
    ],
)
def test_a_bad_entry_harms_only_itself(shop, change):
    root = f"{shop.word()}/"
    first, bad, last = (
        rpm_entry(shop.up, root, name, "1", f"{name}.rpm") for name in ("first", "bad", "last")
    )
    first = first.replace("<arch>", "<description><![CDATA[<package a></package>]]></description><arch>")
    rpm_repodata(shop.up, root, first + bad.replace(*change) + last)
    assert dnf_sees(shop.client, f"/group/{root}") == [("first", "1"), ("last", "1")]


@pytest.mark.parametrize("fault", ["an error page", "no primary", "an unknown checksum", "broken advisories"])
def test_no_member_vanishes_silently(shop, fault):
    more = {"updateinfo": ("updateinfo.xml", b"<updates><update>")} if fault == "broken advisories" else None
    root = publish(shop, ("tool", "1", "x.rpm"), more=more)
    path = f"{root}repodata/repomd.xml"
    shop.up.files[path] = {
        "an error page": b"<html><p>Maintenance</html>",
        "no primary": b"<repomd/>",
        "an unknown checksum": shop.up.files[path].replace(b"</checksum>", b"00</checksum>"),
    }.get(fault, shop.up.files[path])
    shop.client.put(f"/hosted/{root}x.rpm", small_rpm("ours", "1"))
    assert b"'proxy'" in shop.client.get(f"/group/{path}", 502).body


# --- hosted repositories ---


def test_a_repository_is_empty_before_its_first_package(shop):
    shop.repo("new", "")
    assert dnf_sees(shop.client, "/new/") == []
    assert b"BEGIN PGP SIGNATURE" in shop.client.get("/new/repodata/repomd.xml.asc").body
    shop.client.get("/hosted/mistyped/repodata/repomd.xml", 404)
    shop.client.put("/new/x.rpm", small_rpm("tool", "1"))
    assert dnf_sees(shop.client, "/new/") == [("tool", "1")]


def test_texts_in_latin1_are_converted(shop):
    shop.client.put("/hosted/latin/x.rpm", small_rpm("latin", "1", t1004="Bücher & Café".encode("latin-1")))
    assert "<summary>Bücher &amp; Café<" in dnf_reads(shop.client, "/hosted/latin/")["primary"]


def test_a_package_that_is_cut_off_is_refused(shop):
    data = small_rpm("cut", "1")
    signature = header({1000: 0})
    size = len(data) - 96 - len(signature) - -len(signature) % 8
    whole = data.replace(signature, header({1000: size}))
    assert b"truncated" in shop.client.repo("PUT", "/hosted/cut/x.rpm", whole[:-1]).body
    shop.client.put("/hosted/cut/x.rpm", whole)


def test_a_document_type_cannot_define_entities(shop):
    text = b'<!DOCTYPE comps [<!ENTITY a "b">]><comps>&a;</comps>'
    assert shop.client.repo("PUT", "/hosted/entities/comps.xml", text).status == 400


def test_no_location_sends_dnf_to_another_server(shop):
    root = f"{shop.word()}/"
    elsewhere = '<location xml:base="http://elsewhere.example/" href="x.rpm"/>'
    ends = {"good": "", "twice": elsewhere, "nested": f"<format>{elsewhere}</format>"}
    entries = [
        rpm_entry(shop.up, root, name, "1", f"{name}.rpm").replace("</package>", f"{end}</package>")
        for name, end in ends.items()
    ]
    rpm_repodata(shop.up, root, "".join(entries))
    primary = ElementTree.fromstring(dnf_reads(shop.client, f"/group/{root}")["primary"])
    assert [entry.find("{*}name").text for entry in primary] == ["good"]
