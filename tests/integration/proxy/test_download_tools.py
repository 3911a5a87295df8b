# SPDX-License-Identifier: Apache-2.0
"""Real mise, rustup, Deno and rclone download through a group, while the cooldown is on."""

import contextlib
import json
import time

import pytest

from download_tools import GitHub, mise, programs, publish_jsr, publish_rust, run, rustup_stable
from fake_clock import Clock, skip_days
from format_bench import WEEK, Bench
from own_network import own_network

pytestmark = pytest.mark.long
LAST_YEAR = time.time() - 365 * 86400


@pytest.fixture
def clock(tmp_path):
    return Clock(tmp_path)


@pytest.fixture
def site(make_node, clock):
    """A bench in a network of its own, because these programs know public addresses."""
    programs()
    with own_network():
        node = make_node(env=clock.env)
        admin = node.admin()
        admin.put_role("anonymous", {"adapter_basic_permissions": {"*": ["read"]}})
        admin.must("POST", "/roles/anonymous/enable")
        admin.must("PUT", "/cooldown/config", {"enabled": True, "minimum_allowed_age": "7d"})
        with contextlib.closing(Bench(node, admin)) as bench:
            yield bench


def group_url(site, suffix="", **cooldown):
    members = [site.repository("file"), site.proxy("file", suffix, cooldown={**WEEK, **cooldown})]
    return f"http://127.0.0.1:{site.node.port}/{site.repository('file-group', members=members)}"


def test_mise_lists_every_release_and_installs_a_private_asset(site, tmp_path):
    github, urls = (
        GitHub(site.up, is_private=True),
        (group_url(site, "/api", unknown="allow"), group_url(site, "/web")),
    )
    versions = [f"1.{minor}.0" for minor in range(121)]
    for version in versions:
        github.publish(version, LAST_YEAR)
    assert json.loads(site.follow(f"{urls[0]}/repos/acme/tool/releases/assets/120").body)["name"]
    for home in (tmp_path / "first", tmp_path / "second"):
        assert (
            mise(home, *urls, "ls-remote", "github:acme/tool", MISE_LIST_ALL_VERSIONS="1").split() == versions
        )
        assert mise(home, *urls, "exec", "github:acme/tool@1.120.0", "--", "tool") == "tool 1.120.0\n"
        site.up.close()  # The second machine has only the cache.


def test_rustup_gets_a_release_as_soon_as_its_checksum_is_new(site, tmp_path):
    url = group_url(site)
    for minor in (10, 11, 12):
        publish_rust(site.up, f"1.{minor}.0", LAST_YEAR + minor * 86400)
        site.up.headers["dist/channel-rust-stable.toml.sha256"]["Cache-Control"] = "no-cache"
        for home in ("daily", f"new-{minor}"):
            assert rustup_stable(tmp_path / home, url) == (f"1.{minor}.0", [])


def test_deno_runs_a_module_from_jsr(site, tmp_path):
    publish_jsr(site.up, LAST_YEAR)
    code = 'import { greeting } from "jsr:@std/demo"; console.log(greeting)'
    env = {"JSR_URL": group_url(site) + "/", "DENO_NO_UPDATE_CHECK": "1"}
    assert run(tmp_path / "home", programs()["deno"], "eval", code, **env)[0] == "hello from JSR\n"


def rclone_copy(home, url, folder):
    run(home, programs()["rclone"], "copy", "--http-url", url, f":http:{folder}", "out")
    files = (path for path in (home / "out").rglob("*") if path.is_file())
    return {str(path.relative_to(home / "out")): path.read_bytes() for path in files}


@pytest.mark.parametrize("slash", ["", "/"])
def test_rclone_copies_folders(site, tmp_path, slash):
    hosted, proxy = site.repository("file"), site.proxy("file", cooldown=WEEK)
    group, origin = (
        site.repository("file-group", members=[hosted, proxy]),
        f"http://127.0.0.1:{site.node.port}",
    )
    ours = {"a b/one:1.txt": b"one", **{f"{i}.txt": b"%d" % i for i in range(1005)}}  # more than one page
    for name, data in ours.items():
        site.admin.put(f"/{hosted}/docs/{name.replace(' ', '%20')}", data)
    site.up.faults["tools"] = site.up.redirect("/tools/")
    site.up.add("tools/", b'<html><a href="tool.txt">tool.txt</a></html>', days=365)
    site.up.headers["tools/"]["Content-Type"] = "text/html"
    site.up.add("tools/tool.txt", b"tool", days=365)
    for repo in (hosted, group):
        assert rclone_copy(tmp_path / repo, f"{origin}/{repo}", f"docs{slash}") == ours
    assert rclone_copy(tmp_path / "site", f"{origin}/{group}", f"tools{slash}") == {"tool.txt": b"tool"}


@pytest.mark.parametrize("cooldown_days", [3, 10])
def test_a_month_of_weekly_releases(site, clock, tmp_path, cooldown_days):
    """The list of releases has no date, so the proxy must have seen it one cooldown period before."""
    duration, github, released = f"P{cooldown_days}D", GitHub(site.up), {}
    api, web, rust = (group_url(site, suffix, duration=duration) for suffix in ("/api", "/web", ""))
    github.publish("1.0.0", LAST_YEAR)
    publish_rust(site.up, "1.0.0", LAST_YEAR)
    assert rustup_stable(tmp_path / "daily", rust) == ("1.0.0", [])
    for path in ("releases?per_page=100", "releases/latest"):
        site.follow(f"{api}/repos/acme/tool/{path}")
    first_day, mise_versions = cooldown_days, []
    for day in range(first_day, first_day + 31):
        skip_days(site.node, clock, day)
        if day % 7 == 4:
            version = f"1.{len(released) + 1}.0"
            released[version] = day
            github.publish(version, time.time() + (day - 0.5) * 86400)
            publish_rust(site.up, version, time.time() + (day - 0.5) * 86400)
        expected = ["1.0.0", *(v for v, on in released.items() if on <= day - cooldown_days)][-1]
        assert rustup_stable(tmp_path / "daily", rust) == (expected, []), day
        if day % 5 == 0:  # On other days, no client requests the manifest unless its checksum has changed.
            assert rustup_stable(tmp_path / f"rustup-{day}", rust) == (expected, []), day
        installed = mise(tmp_path / f"mise-{day}", api, web, "exec", "github:acme/tool@latest", "--", "tool")
        assert installed == f"tool {expected}\n", day
        mise_versions.append(expected)
    assert len(set(mise_versions)) >= 4
