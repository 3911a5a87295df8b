# SPDX-License-Identifier: Apache-2.0
"""dnf itself with blocks, and with repositories that createrepo_c makes with unusual options."""

import os
import time

import pytest

from rpm_kit import COMPS, Dnf, rpm, run
from upstream import Upstream
from vendors import Shop

pytestmark = pytest.mark.long


@pytest.fixture(scope="module")
def shop(tmp_path_factory):
    with Shop(tmp_path_factory.mktemp("dnf"), "rpm") as made:
        made.repo("hosted", "", depth=1)
        yield made


def dnf_of(shop, folder, repo, root):
    dnf = Dnf(
        folder / repo, shop.node, f"{repo}/{root}", "group/key.asc" if repo == "proxy" else f"{repo}/key.asc"
    )
    if repo == "proxy":  # upstream does not sign
        dnf.command.append("--setopt=x.repo_gpgcheck=0")
    return dnf


def publish(shop, root, folder, packages, *options):
    """`packages`: the bytes for each file name. They are a month old."""
    folder.mkdir()
    for name, data in packages.items():
        (folder / name).write_bytes(data)
        os.utime(folder / name, (0, time.time() - 30 * 86400))
    run("createrepo_c", "-q", *options, folder)
    for file in folder.rglob("*.*"):
        shop.up.add(f"{root}/{file.relative_to(folder)}", file.read_bytes())


def installed(dnf, name):
    """The version that dnf chooses now. Its metadata stays cached."""
    dnf.run("install", "--refresh", name)
    version = (dnf.root / f"usr/share/{name}/version").read_text().strip()
    run("rpm", "--root", dnf.root, "-e", name)
    return version


@pytest.mark.parametrize("origin", ["hosted", "proxy"])
def test_dnf_takes_an_older_version_or_is_refused(shop, tmp_path, origin):
    """The node's cache and dnf's metadata have the blocked version already."""
    name = shop.word()
    files = {
        f"x_{v}_Linux-64bit.rpm": rpm(tmp_path, name, v, "Epoch: 3").read_bytes() for v in ("1.0", "2.0")
    }
    if origin == "hosted":
        for data in files.values():
            shop.client.put(f"/hosted/{name}/x.rpm", data)
    else:
        publish(shop, name, tmp_path / "files", files)
    repos = (origin, "group", "cooled") if origin == "proxy" else (origin, "group")
    clients = {repo: dnf_of(shop, tmp_path, repo, name) for repo in repos}
    for dnf in clients.values():
        assert installed(dnf, name) == "2.0"
    shop.block(name, "3:2.0-1")
    with pytest.raises(AssertionError, match="Status code: 403"):  # dnf shows no text of the server
        installed(clients.pop(origin), name)
    for dnf in clients.values():
        assert installed(dnf, name) == "1.0"


def test_dnf_reads_groups_sha384_and_another_base_through_a_group(shop, tmp_path):
    name, other = shop.word(), Upstream()
    try:
        other.files["x.rpm"] = rpm(tmp_path, name, "1").read_bytes()
        (tmp_path / "comps.xml").write_bytes(COMPS)
        options = ("-g", tmp_path / "comps.xml", "-s", "sha384", "--baseurl", other.url)
        publish(shop, name, tmp_path / "files", other.files, *options)
        shop.client.put(f"/hosted/{name}/comps.xml", COMPS.replace(b"ours", b"more").replace(b"Our", b"More"))
        dnf = dnf_of(shop, tmp_path, "group", name)
        groups = dnf.run("group", "list")
        assert "Our tools" in groups
        assert "More tools" in groups
        assert installed(dnf, name) == "1"
        assert not [headers for _, _, headers in other.log if "dnf" in headers.get("User-Agent", "")]
    finally:
        other.close()


def test_dnf_reads_a_repository_before_and_after_its_first_package(shop, tmp_path):
    shop.repo("new", "")
    shop.repo("newer", "-group", members=["new"])
    clients = [dnf_of(shop, tmp_path, repo, "") for repo in ("new", "newer")]
    for dnf in clients:
        dnf.run("makecache")
    shop.client.put("/new/x.rpm", rpm(tmp_path, "first", "1").read_bytes())
    assert [installed(dnf, "first") for dnf in clients] == ["1", "1"]


def test_dnf_takes_no_upstream_package_in_place_of_a_hosted_one(shop, tmp_path):
    ours, other = shop.word(), shop.word()
    claims = f"Obsoletes: {ours} < 9\nProvides: {ours} = 9"
    publish(shop, ours, tmp_path / "files", {"other.rpm": rpm(tmp_path, other, "1", claims).read_bytes()})
    shop.client.put(f"/hosted/{ours}/x.rpm", rpm(tmp_path, ours, "1").read_bytes())
    dnf = dnf_of(shop, tmp_path, "group", ours)
    for command in (("install", ours), ("upgrade",)):
        dnf.run(*command)
        assert run("rpm", "--root", dnf.root, "-qa", "--qf", "%{NAME} ").split() == [ours]
    with pytest.raises(AssertionError, match=f"conflicts with {ours}"):
        dnf.run("install", other)
    dnf.run("install", "--allowerasing", other)
    assert run("rpm", "--root", dnf.root, "-qa", "--qf", "%{NAME} ").split() == [other]


def installed_names(dnf):
    return set(run("rpm", "--root", dnf.root, "-qa", "--qf", "%{NAME} ").split())


def test_dnf_satisfies_a_dependency_on_a_hosted_package_with_that_package(shop, tmp_path):
    lib, app, other = shop.word(), shop.word(), shop.word()
    theirs = rpm(tmp_path, other, "1", f"Provides: {lib} = 99").read_bytes()
    publish(shop, lib, tmp_path / "files", {"other.rpm": theirs})
    shop.client.put(f"/hosted/{lib}/x.rpm", rpm(tmp_path, lib, "1").read_bytes())
    shop.client.put(f"/hosted/{lib}/x.rpm", rpm(tmp_path, app, "1", f"Requires: {lib}").read_bytes())
    dnf = dnf_of(shop, tmp_path, "group", lib)
    dnf.run("install", app)
    assert installed_names(dnf) == {app, lib}


def test_a_distribution_with_a_rebuilt_curl_keeps_its_curl_minimal(shop, tmp_path):
    curl, tool = shop.word(), shop.word()
    minimal = f"{curl}-minimal"
    packages = {curl: "", minimal: f"Provides: {curl} = 2\nConflicts: {curl}", tool: f"Requires: {curl}"}
    files = {f"{name}.rpm": rpm(tmp_path, name, "2", more).read_bytes() for name, more in packages.items()}
    publish(shop, curl, tmp_path / "files", files)
    shop.client.put(f"/hosted/{curl}/x.rpm", rpm(tmp_path, curl, "1").read_bytes())
    dnf = dnf_of(shop, tmp_path, "group", curl)
    dnf.run("install", minimal, tool)
    assert installed_names(dnf) == {minimal, tool}
