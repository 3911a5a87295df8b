# SPDX-License-Identifier: Apache-2.0
"""The quick start's cooldown and malware feed, and how later settings override them."""
import contextlib
import io
import json
import zipfile

import pytest

from drivers import FORMATS
from format_bench import Bench
from moving_names import date
from osv_feeds import osv_record
from pantera import wait_until
from pinned_releases import offer_package

WITH_COOLDOWN = {"npm", "pypi", "cargo", "gem", "php", "nuget", "pub", "hexpm"}
AGES = {"1.0.0": 30, "1.1.0": 5, "1.2.0": 2, "1.3.0": 0.5}  # in days


@pytest.fixture(name="site")
def _site(make_node):
    node = make_node()
    with contextlib.closing(Bench(node, node.admin())) as site:
        offer_package(site.up, "lib", {version: (date(days), {}) for version, days in AGES.items()})
        yield site


def quickstart(site, *words):
    return site.cli("repo", "quickstart", "npm", "--remote", site.up.url, "--force", "--no-setup", *words)


def newest(site, repo="npm"):
    return site.admin.get(f"/{repo}/lib").json()["dist-tags"]["latest"]


def test_only_public_upstreams_with_dates_get_one(site):
    for kind in FORMATS:
        for name, more in ("public", {}), ("private", {"token": "a-long-secret"}):
            body = {"format": kind.name, "name": f"{kind.name}-{name}", "force": True,
                    "remotes": [{"url": "https://127.0.0.1:1", **more}]}
            made = site.admin.api("POST", "/quickstart", body)
            assert made.status == 200, (kind.name, made)
            expected = "1d" if kind.name in WITH_COOLDOWN and name == "public" else None
            assert made.json()["cooldown"] == expected, (kind.name, name)


def test_existing_repositories_do_not_change(site):
    earlier = site.repository("npm-proxy", "old-proxy", remotes=[{"url": site.up.url}])
    quickstart(site)
    assert "held back for 1d" in site.cli.err and "--malware-feed https://" in site.cli.err
    quickstart(site, "--name", "old")
    assert "held back" not in site.cli.err
    assert (newest(site), newest(site, earlier), newest(site, "old")) == ("1.2.0", "1.3.0", "1.3.0")
    site.cli("cooldown", "show")
    assert "npm-proxy (1d)" in site.cli.err


@pytest.mark.parametrize(("setting", "expected"), [
    ("minimum_allowed_age=3d", "1.1.0"), ("enabled=true", "1.0.0"), ("enabled=false", "1.3.0"),
    ("release_contact=#security", "1.2.0"), ("repo_types.npm-proxy.enabled=false", "1.3.0"),
    ("repo_types.pypi-proxy.enabled=false", "1.2.0"), (f"frozen_at={date(10)}", "1.0.0")],
    ids=lambda text: text.partition("T")[0] if "frozen" not in text else "frozen_at")
def test_a_later_setting_applies(site, setting, expected):
    quickstart(site)
    site.cli("cooldown", "set", setting)
    assert newest(site) == expected


def test_sending_back_the_configuration_keeps_it(site, tmp_path):
    quickstart(site)
    shown = site.admin.must("GET", "/cooldown/config")
    site.admin.must("PUT", "/cooldown/config", shown | {"release_contact": "#security"})
    file = tmp_path / "pantera.json"
    file.write_text(site.cli("config", "export").replace("#security", "#platform"))
    site.cli("config", "apply", "--file", str(file), "--yes")
    assert site.admin.must("GET", "/cooldown/config")["release_contact"] == "#platform"
    assert newest(site) == "1.2.0"


def test_an_upstream_without_dates_is_served_with_a_warning(site):
    def warns():
        return "gives no release dates" in site.cli.start("status").communicate(timeout=60)[0]

    quickstart(site)
    site.admin.get("/npm/lib/-/lib-1.0.0.tgz")
    offer_package(site.up, "undated", {"1.0.0": (None, {})})
    quickstart(site, "--name", "mirror")
    assert not warns()
    assert list(site.admin.get("/mirror/undated").json()["versions"]) == ["1.0.0"]
    site.admin.get("/mirror/undated/-/undated-1.0.0.tgz")
    wait_until("the warning", warns)
    site.cli("cooldown", "set", "unknown=first_seen")
    site.admin.get("/mirror/undated", 403)
    assert not warns()


def test_the_feed_blocks_malware(site):
    archive = io.BytesIO()
    with zipfile.ZipFile(archive, "w") as records:
        records.writestr("MAL-1.json", json.dumps(osv_record("MAL-2027-1", "lib", "introduced 1.2.0")))
    site.up.files["osv/npm/all.zip"] = archive.getvalue()
    feed = f"{site.up.url}/osv/npm/all.zip"
    site.cli("repo", "quickstart", "npm", "--remote", site.up.url, "--malware-feed", "file.zip", code=1)
    assert site.admin.api("GET", "/repositories/npm").status == 404
    for _ in range(2):
        quickstart(site, "--malware-feed", feed)
    assert site.admin.must("GET", "/settings/advisories")["sources"] == [feed]
    wait_until("the block", lambda: newest(site) == "1.1.0")
    quickstart(site)
    assert "malware-feed" not in site.cli.err


@pytest.mark.parametrize(("typed", "follows"), [("\n", True), ("n\n", False)])
def test_a_person_is_asked(make_node, typed, follows):
    """The node reaches the feed's host only through a proxy, which is down."""
    node = make_node(env={"HTTPS_PROXY": "http://127.0.0.1:1", "https_proxy": "http://127.0.0.1:1"})
    with contextlib.closing(Bench(node, node.admin())) as site:
        code, shown = site.cli.at_terminal("repo", "quickstart", "pypi", "--remote", site.up.url, "--force",
                                           "--no-setup", typed=typed)
        assert code == 0 and "Block known malware?" in shown
        sources = site.admin.must("GET", "/settings/advisories")["sources"]
        assert [url.endswith("/PyPI/all.zip") for url in sources] == [True] * follows
