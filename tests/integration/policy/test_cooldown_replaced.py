# SPDX-License-Identifier: Apache-2.0
"""A cooldown in front of upstreams that replace versions, or whose indexes have no dates. The rule for all
formats is in tests/conformance/test_cooldown_memory.py."""

import gzip
import hashlib
import threading
import time

import pytest

import condas
from deb_kit import Apt, control, packages, proxy_of, put_suite, small_deb
from helm_kit import chart
from npm_kit import old_and_new
from pantera import PASSWORD, wait_until
from php_kit import NAME, Composer, package
from rpm_kit import Dnf, rpm
from upstream import Upstream

WEEK = {"duration": "P7D"}
NO_TTL = {"metadata": {"ttl": "0s"}}


def ago(days):
    return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(time.time() - days * 86400))


def sha256(data):
    return hashlib.sha256(data).hexdigest()


def wait_until_stored(admin, proxy):
    admin.must("GET", f"/repositories/{proxy}/tree")


def test_apt_keeps_a_replaced_version_across_a_restart(make_node, tmp_path):
    node, up = make_node(), Upstream()
    admin = node.client()

    def installed(folder):
        apt = Apt(tmp_path / folder, node, "all", "x", key="all")
        apt.update()
        return list(apt.download("demo").values())

    try:
        put_suite(up, {"1.0": 30})
        proxy_of(admin, "mirror", up.url, cooldown=WEEK, cache=NO_TTL)
        admin.must("PUT", "/repositories/all", {"repo": {"type": "deb-group", "members": ["mirror"]}})
        assert installed("before") == [small_deb("demo", "1.0")]
        wait_until_stored(admin, "mirror")
        up.files.clear()
        put_suite(up, {"1.1": 1})
        node.stop()
        node.start()
        assert installed("after") == [small_deb("demo", "1.0")]
    finally:
        up.close()


def offer_suite(up, stanzas, index_days=0):
    """`stanzas`: the age in days of each (package, version, architecture)."""
    release = "Suite: x\nComponents: main\nArchitectures: amd64 arm64\nSHA256:\n"
    up.files.clear()
    for index in ("amd64", "arm64"):
        text = ""
        for (name, version, architecture), days in stanzas.items():
            path, data = f"pool/{name}_{version}_{architecture}.deb", small_deb(name, version, architecture)
            up.add(path, data, days)
            if architecture in (index, "all"):
                text += control(name, version).replace("Architecture: all", f"Architecture: {architecture}")
                text += f"Filename: {path}\nSize: {len(data)}\nSHA256: {sha256(data)}\n\n"
        packed = gzip.compress(text.encode(), mtime=0)
        up.add(f"dists/x/main/binary-{index}/Packages.gz", packed)
        release += f" {sha256(packed)} {len(packed)} main/binary-{index}/Packages.gz\n"
    up.add("dists/x/InRelease", release.encode(), index_days)


def test_a_stored_package_returns_only_to_its_architecture(bench):
    def listed(architecture):
        return packages(bench.admin, "x", f"main/binary-{architecture}", proxy)

    both = [("lib", "amd64"), ("lib", "arm64"), ("doc", "all")]
    offer_suite(bench.up, {(name, "1", architecture): 30 for name, architecture in both})
    proxy = bench.proxy("deb", cooldown=WEEK)
    assert listed("amd64") == listed("arm64") == [("doc", "1"), ("lib", "1")]
    for file in ("lib_1_amd64.deb", "doc_1_all.deb"):
        assert bench.admin.repo("GET", f"/{proxy}/pool/{file}").status == 200
    wait_until_stored(bench.admin, proxy)
    offer_suite(bench.up, {(name, "2", architecture): 1 for name, architecture in both})
    assert (listed("amd64"), listed("arm64")) == ([("doc", "1"), ("lib", "1")], [("doc", "1")])


@pytest.mark.long
@pytest.mark.parametrize("count, index_days", [(200, 30), (9000, 0), (9000, 30)])
def test_a_suite_of_many_packages_lists_no_young_one(bench, count, index_days):
    is_stable_release = count > 8192 and index_days > 7
    old = {(f"p{n:04}", "1", "all"): 30 for n in range(count)}
    offer_suite(bench.up, old if is_stable_release else {**old, ("young", "1", "all"): 1}, index_days)
    proxy = bench.proxy("deb", cooldown=WEEK)
    wanted = [(name, version) for name, version, _ in old]
    wait_until("the suite is dated", lambda: packages(bench.admin, "x", repo=proxy) == wanted, 300)
    asked = {path for method, path, _ in bench.up.log if method == "HEAD"}
    assert len(asked) == (0 if is_stable_release else count + 1)


@pytest.mark.long
def test_dates_are_learned_after_the_first_client_has_stopped_waiting(bench):
    def slow_head(handler):
        is_fast.wait(1)
        handler.answer(200, b"", bench.up.headers[handler.path.lstrip("/")])

    def asked():
        return {path for method, path, _ in bench.up.log if method == "HEAD"}

    is_fast, old = threading.Event(), {(f"p{n:04}", "1", "all"): 30 for n in range(600)}
    offer_suite(bench.up, {**old, ("young", "1", "all"): 1})
    bench.up.faults = {path: slow_head for path in bench.up.files if path.startswith("pool/")}
    proxy = bench.proxy("deb", cooldown=WEEK)
    bench.admin.get(f"/{proxy}/dists/x/InRelease")
    bench.admin.get(f"/{proxy}/dists/x/InRelease")
    assert len(asked()) < len(old)
    is_fast.set()
    wait_until("all dates", lambda: len(asked()) == len(old) + 1)
    wait_until("the index", lambda: ("young", "1") not in packages(bench.admin, "x", repo=proxy), 60)


def test_an_update_without_a_date_does_not_replace_a_stored_package(bench):
    offer_suite(bench.up, {("lib", "1", "all"): 30})
    proxy = bench.proxy("deb", cooldown=WEEK)
    assert packages(bench.admin, "x", repo=proxy) == [("lib", "1")]
    assert bench.admin.repo("GET", f"/{proxy}/pool/lib_1_all.deb").status == 200
    wait_until_stored(bench.admin, proxy)
    offer_suite(bench.up, {("lib", "2", "all"): 1})
    bench.up.faults["pool/lib_2_all.deb"] = bench.up.status(500)
    assert packages(bench.admin, "x", repo=proxy) == [("lib", "1")]


def test_maven_dates_a_backport_to_an_old_major_version(bench):
    ages = {"1.0.0": 900, "1.0.1": 1, **{f"2.{minor}.0": 100 for minor in range(30)}}
    for version, days in ages.items():
        bench.up.add(f"org/lib/{version}/lib-{version}.pom", b"<project/>", days)
    listed = "".join(f"<version>{version}</version>" for version in ages)
    text = f"<metadata><versioning><versions>{listed}</versions></versioning></metadata>"
    bench.up.add("org/lib/maven-metadata.xml", text.encode())
    proxy = bench.proxy("maven", cooldown=WEEK)
    served = bench.admin.get(f"/{proxy}/org/lib/maven-metadata.xml").body.decode()
    assert [version for version in ages if f">{version}<" not in served] == ["1.0.1"]


def test_composer_keeps_the_served_commit_of_a_branch(bench, tmp_path):
    def offer(commit, days):
        bench.up.files.clear()
        bench.up.files[f"{commit}.zip"] = package(NAME, filler=commit)
        dist = {"type": "zip", "url": f"{bench.up.url}/{commit}.zip", "reference": commit}
        entry = {"name": NAME, "version": "dev-main", "time": ago(days), "dist": dist}
        bench.offer("packages.json", {"metadata-url": "/p2/%package%.json"})
        bench.offer(f"p2/{NAME}~dev.json", {"packages": {NAME: [entry]}})

    def locked(folder):
        composer = Composer(tmp_path / folder, bench.node.port, proxy, "admin", PASSWORD)
        assert composer.install(**{NAME: "dev-main"}) == {NAME: "dev-main"}
        return (tmp_path / folder / "composer.lock").read_text()

    proxy = bench.proxy("php", cooldown=WEEK)
    offer("aaaaaaaa", 30)
    assert "aaaaaaaa" in locked("before")
    wait_until_stored(bench.admin, proxy)
    offer("bbbbbbbb", 1)
    assert "aaaaaaaa" in locked("after")


def test_a_rebuilt_chart_replaces_the_served_one_after_its_cooldown(bench):
    def offer(data, days):
        entry = {"version": "1.0.0", "created": ago(days), "urls": ["lib.tgz"], "digest": sha256(data)}
        bench.offer("index.yaml", {"entries": {"lib": [entry]}})
        bench.up.files["lib.tgz"] = data

    def assert_serves(data):
        (entry,) = bench.admin.get(f"/{proxy}/index.yaml").json()["entries"]["lib"]
        assert entry["digest"] == sha256(data)
        assert bench.admin.get(f"/{proxy}/{entry['urls'][0]}").body == data
        wait_until_stored(bench.admin, proxy)

    first, second = chart("lib", "1.0.0"), chart("lib", "1.0.0", "description: rebuilt\n")
    proxy = bench.proxy("helm", cooldown=WEEK)
    offer(first, 30)
    assert_serves(first)
    offer(second, 1)
    assert_serves(first)
    body = {"artifact": "lib", "version": "1.0.0"}
    bench.admin.must("POST", f"/repositories/{proxy}/cooldown/unblock", body)
    assert_serves(second)


def test_a_served_chart_stays_when_its_rebuild_is_blocked(bench):
    def offer(data):
        entry = {"version": "1.0.0", "urls": ["lib.tgz"], "digest": sha256(data)}
        bench.offer("index.yaml", {"entries": {"lib": [entry]}})
        bench.up.files["lib.tgz"] = data

    good, bad = chart("lib", "1.0.0"), chart("lib", "1.0.0", "description: rebuilt\n")
    proxy = bench.proxy("helm")
    bench.block(digest=sha256(bad))
    for data in (good, bad):
        offer(data)
        (entry,) = bench.admin.get(f"/{proxy}/index.yaml").json()["entries"]["lib"]
        assert entry["digest"] == sha256(good)
        assert bench.admin.get(f"/{proxy}/{entry['urls'][0]}").body == good
        wait_until_stored(bench.admin, proxy)


def test_a_later_release_does_not_bring_an_unpublished_version_back(bench):
    def listed(versions):
        old_and_new(bench.up, "lib", {version: ago(days) for version, days in versions.items()})
        return set(bench.admin.get(f"/{proxy}/lib").json()["versions"])

    proxy = bench.proxy("npm", cooldown=WEEK)
    assert listed({"1.0.0": 40, "1.1.0": 30}) == {"1.0.0", "1.1.0"}
    assert bench.admin.get(f"/{proxy}/lib/-/lib-1.1.0.tgz").status == 200
    wait_until_stored(bench.admin, proxy)
    assert listed({"1.0.0": 40}) == {"1.0.0"}
    assert listed({"1.0.0": 40, "1.2.0": 1}) == {"1.0.0"}


def test_conda_without_shards_keeps_a_replaced_build(bench):
    def offer(version, days):
        name, data = f"lib-{version}-0.tar.bz2", condas.package("lib", version)
        record = {"name": "lib", "version": version, "build": "0", "build_number": 0, "depends": []}
        record |= {"sha256": sha256(data), "size": len(data)}
        record["timestamp"] = int(time.time() - days * 86400) * 1000
        bench.up.files = {f"noarch/{name}": data}
        bench.offer("noarch/repodata.json", {"packages": {name: record}, "packages.conda": {}})
        return {name: record}

    proxy, served = bench.proxy("conda", cooldown=WEEK), offer("1.0", 30)
    for _ in range(2):
        assert condas.records(bench.admin, proxy) == served
        assert bench.admin.get(f"/{proxy}/noarch/lib-1.0-0.tar.bz2").status == 200
        wait_until_stored(bench.admin, proxy)
        offer("1.1", 1)


NEWER_LINES = {f"2.{minor}.0": 100 for minor in range(16)} | {"3.0.0": 2}


def offer_provider(bench, ages):
    """`ages`: in days, of each version. Returns the provider's folder."""
    folder, platforms = "v1/providers/acme/null", [{"os": "linux", "arch": "amd64"}]
    bench.offer(".well-known/terraform.json", {"providers.v1": "/v1/providers/"})
    bench.offer(f"{folder}/versions", {"versions": [{"version": v, "platforms": platforms} for v in ages]})
    for version, days in ages.items():
        data = b"PK" + version.encode()
        bench.up.add(f"{version}.zip", data, days)
        archive = {"download_url": f"{bench.up.url}/{version}.zip", "shasum": sha256(data)}
        bench.offer(f"{folder}/{version}/download/linux/amd64", archive)
    return folder


def test_terraform_drops_a_backport_to_an_old_line_after_its_first_refusal(bench):
    folder = offer_provider(bench, {"1.0.0": 400, "1.0.1": 1, "1.1.0": 200} | NEWER_LINES)
    proxy = bench.proxy("terraform", cooldown=WEEK)

    def listed():
        versions = bench.admin.get(f"/{proxy}/{folder}/versions").json()["versions"]
        return [entry["version"] for entry in versions if entry["version"] < "2"]

    assert listed() == ["1.0.0", "1.0.1", "1.1.0"]
    for version, status in (("1.0.0", 200), ("1.0.1", 404)):
        bench.admin.get(f"/{proxy}/{folder}/{version}/download/linux/amd64", status)
    wait_until("the list drops it", lambda: listed() == ["1.0.0", "1.1.0"])


def test_terraform_dates_providers_that_are_not_stored(bench):
    ages = {"1.0.0": 400, "1.0.1": 300, "1.1.0": 200, "1.1.1": 1} | NEWER_LINES
    folder = offer_provider(bench, ages)
    proxy = bench.proxy("terraform", cooldown=WEEK)
    listed = bench.admin.get(f"/{proxy}/{folder}/versions").json()["versions"]
    assert [entry["version"] for entry in listed] == [v for v, days in ages.items() if days > 7]
    assert {method for method, path, _ in bench.up.log if path.endswith(".zip")} == {"HEAD"}
    for version, status in (("1.0.0", 200), ("1.1.1", 404)):
        assert bench.admin.repo("GET", f"/{proxy}/{folder}/{version}/download/linux/amd64").status == status


@pytest.mark.long
def test_dnf_installs_a_replaced_version(bench, tmp_path):
    def installed(folder):
        dnf = Dnf(tmp_path / folder, bench.node, proxy, f"{proxy}/key.asc")
        return dnf.run("install", "demo")

    hosted = bench.repository("rpm")
    url = f"http://127.0.0.1:{bench.node.port}/{hosted}"
    remote = {"url": url, "username": "admin", "password": PASSWORD}
    proxy = bench.repository("rpm-proxy", remotes=[remote], cache=NO_TTL, cooldown=WEEK)
    first = bench.admin.put(f"/{hosted}/x.rpm", rpm(tmp_path, "demo", "1.0").read_bytes()).headers["Location"]
    body = {"artifact": "demo", "version": "1.0-1"}
    bench.admin.must("POST", f"/repositories/{proxy}/cooldown/unblock", body)
    assert "demo-1.0-1" in installed("before")
    wait_until_stored(bench.admin, proxy)
    bench.admin.put(f"/{hosted}/x.rpm", rpm(tmp_path, "demo", "1.1").read_bytes())
    bench.admin.must("DELETE", f"/repositories/{hosted}/artifacts", {"path": first.split(f"/{hosted}/")[1]})
    assert "demo-1.0-1" in installed("after")
