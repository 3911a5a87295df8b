# SPDX-License-Identifier: Apache-2.0
"""apt itself with blocks and with the shapes of vendors' repositories, and dput."""

import os
import subprocess

import pytest

from deb_kit import Apt, control, small_deb
from pantera import PASSWORD, USER
from vendors import Shop, apt_suite, stanza

pytestmark = pytest.mark.long
INDEX = "main/binary-amd64/Packages"


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with Shop(tmp_path_factory.mktemp("apt"), "deb") as made:
        yield made


def fetched(apt, name):
    """What apt chooses now. Its lists stay, but not the packages that it has."""
    apt.run("update")
    apt.run("clean")
    return list(apt.download(name).values())


@pytest.mark.parametrize("origin", ["hosted", "proxy"])
def test_apt_takes_an_older_version_or_shows_the_reason(shop, tmp_path, origin):
    """The node's cache and apt's lists have the blocked version already."""
    name, versions = shop.word(), ("1:1.0-1", "1:2.0-1")
    if origin == "hosted":
        for version in versions:
            shop.client.put(f"/hosted/dists/{name}/main/", small_deb(name, version))
    else:
        text = "".join(stanza(shop.up, "", name, v, f"pool/{name}-linux-{v[2]}.deb") for v in versions)
        apt_suite(shop.up, f"dists/{name}/", {INDEX: text}, forms=["", ".gz"], roots=["Release"])
    repos = (origin, "group", "cooled") if origin == "proxy" else (origin, "group")
    apts = {r: Apt(tmp_path / r, shop.node, r, name, key=None if r == "proxy" else r) for r in repos}
    for apt in apts.values():
        assert fetched(apt, name) == [small_deb(name, versions[1])]
    shop.block(name, versions[1])
    with pytest.raises(AssertionError, match=f"403 .*{name} 1:2.0-1 is blocked: it leaks keys"):
        fetched(apts.pop(origin), name)
    for apt in apts.values():
        assert fetched(apt, name) == [small_deb(name, versions[0])]


SHAPES = {  # the suite and component in sources.list, the folder of Release, the index, more
    "slashes": ("a/b/7.0", "c/v5", "dists/a/b/7.0/", "c/v5/binary-amd64/Packages", {}),
    "SHA512": ("stable", "main", "dists/stable/", INDEX, {"sums": ["SHA512"], "forms": [".xz"]}),
    "plain": ("stable", "main", "dists/stable/", INDEX, {"forms": [""]}),
    "flat": ("./", "", "", "Packages", {"sums": ["SHA512"]}),
    "flat in a folder": ("binary/", "", "binary/", "Packages", {}),
    "flat without Release": ("/", "", "", "Packages", {"roots": []}),
}


@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("repo", ["proxy", "group"])
def test_apt_reads_every_shape(shop, tmp_path, shape, repo):
    suite, component, folder, index, keys = SHAPES[shape]
    root, name = shop.word(), shop.word()
    text = stanza(shop.up, f"{root}/", name, "1", "./pool/x.deb")
    plain = {} if "forms" in keys and "" in keys["forms"] else {"forms": ["", *keys.get("forms", [".gz"])]}
    apt_suite(shop.up, f"{root}/{folder}", {index: text}, **({"roots": ["Release"]} | keys | plain))
    key = repo if repo == "group" and component else None
    apt = Apt(tmp_path / "apt", shop.node, f"{repo}/{root}", suite, component, key=key)
    assert fetched(apt, name) == [small_deb(name, "1")]
    shop.block(name)
    apt.run("clean")
    with pytest.raises(AssertionError, match=f"403 .*{name} 1 is blocked"):
        apt.download(name)


def test_apt_updates_before_and_after_the_first_package(shop, tmp_path):
    apts = [Apt(tmp_path / repo, shop.node, repo, "hosted", key=repo) for repo in ("hosted", "group")]
    for apt in apts:
        apt.update()
    shop.client.put("/hosted/", small_deb("first", "1"))
    for apt in apts:
        apt.update()
        assert list(apt.download("first").values()) == [small_deb("first", "1")]


def built(folder):
    """Builds a source and a binary package with dpkg-buildpackage; the path of the .changes."""
    debian = folder / "demo-1.0/debian"
    (debian / "source").mkdir(parents=True)
    (debian / "source/format").write_text("3.0 (native)\n")
    (debian / "changelog").write_text(
        "demo (1.0) unstable; urgency=low\n\n  * First.\n\n"
        " -- A <a@example.org>  Mon, 01 Jan 2024 00:00:00 +0000\n"
    )
    binary = control("demo", "1.0").replace("Version: 1.0\n", "").replace("Maintainer: a <a@b.c>\n", "")
    (debian / "control").write_text(
        f"Source: demo\nSection: misc\nPriority: optional\nMaintainer: A <a@example.org>\n\n{binary}"
    )
    (debian / "rules").write_text(
        "#!/usr/bin/make -f\nclean build build-arch build-indep:\nbinary:\n\tmkdir -p debian/tmp/DEBIAN\n"
        "\thead -c 3000000 /dev/urandom > debian/tmp/large\n"
        "\tdpkg-gencontrol\n\tdpkg-deb -Znone -b debian/tmp ..\n"
    )
    (debian / "rules").chmod(0o755)
    subprocess.run(
        ["dpkg-buildpackage", "-us", "-uc", "-d"], cwd=debian.parent, check=True, capture_output=True
    )
    return next(folder.glob("*.changes"))


def test_dput_uploads_source_and_binary(shop, tmp_path):
    changes = built(tmp_path)
    (tmp_path / "dput.cf").write_text(
        f"[debs]\nmethod = http\nfqdn = 127.0.0.1:{shop.node.port}\nincoming = /hosted/dists/dput/main\n"
        f"login = {USER}\nallow_unsigned_uploads = 1\n[DEFAULT]\nhash = md5\nallowed_distributions = .*\n"
        "run_lintian = 0\nrun_dinstall = 0\ncheck_version = 0\nprogress_indicator = 0\n"
    )
    done = subprocess.run(
        ["dput", "-c", tmp_path / "dput.cf", "debs", changes],
        input=f"{PASSWORD}\n".encode(),
        env={"PATH": os.environ["PATH"], "HOME": str(tmp_path)},
        start_new_session=True,  # without a terminal it reads the password from its input
        capture_output=True,
        check=False,
    )
    assert done.returncode == 0, done
    apt = Apt(tmp_path / "apt", shop.node, "hosted", "dput", key="hosted").with_sources()
    apt.update()
    assert list(apt.download("demo").values()) == [(tmp_path / "demo_1.0_all.deb").read_bytes()]
    apt.run("source", "--download-only", "demo")
    assert (apt.dir / "demo_1.0.dsc").read_bytes() == (tmp_path / "demo_1.0.dsc").read_bytes()


@pytest.mark.parametrize("upstream", ["a stranger", "the original", "the renamed original"])
def test_apt_takes_a_substitute_only_for_a_rebuild_of_an_upstream_package(shop, tmp_path, upstream):
    """As curl-minimal provides curl, and as libssl3t64 provides libssl3."""
    suite, ours, app = shop.word(), shop.word(), shop.word()
    other = f"{ours}t64" if upstream == "the renamed original" else "other"
    text = f"Provides: {ours} (= 9)\nReplaces: {ours}\n" + stanza(shop.up, "", other, "1", "pool/other.deb")
    if upstream == "the original":
        text += stanza(shop.up, "", ours, "9", "pool/original.deb")
    apt_suite(shop.up, f"dists/{suite}/", {INDEX: text})
    shop.client.put(f"/hosted/dists/{suite}-old/main/", small_deb(ours, "1"))
    shop.client.put(f"/hosted/dists/{suite}/main/", small_deb(app, "1", more=f"Depends: {ours} (>= 2)\n"))
    if upstream != "a stranger":
        apt = Apt(tmp_path / "hosted", shop.node, "group", suite, key="group")
        assert small_deb(other, "1") in fetched(apt, app)
        shop.client.must("PATCH", "/repositories/group", {"repo": {"deny_upstream": [ours]}})

    with pytest.raises(AssertionError, match="unmet dependencies"):
        fetched(Apt(tmp_path / "denied", shop.node, "group", suite, key="group"), app)
