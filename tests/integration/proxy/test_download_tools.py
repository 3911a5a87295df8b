# SPDX-License-Identifier: Apache-2.0
"""Real mise, rustup, Deno and rclone download through a group, while the cooldown is on."""

import contextlib
import json
import time

import pytest

from download_tools import GitHub, mise, programs, publish_jsr, publish_rust, run, rustup_stable
from format_bench import WEEK, Bench
from own_network import own_network

pytestmark = pytest.mark.long
LAST_YEAR = time.time() - 365 * 86400


@pytest.fixture
def site(make_node):
    """A bench in a network of its own, because these programs know public addresses."""
    programs()
    with own_network():
        node = make_node()
        admin = node.admin()
        admin.put_role("anonymous", {"adapter_basic_permissions": {"*": ["read"]}})
        admin.must("POST", "/roles/anonymous/enable")
        admin.must("PUT", "/cooldown/config", {"enabled": True, "minimum_allowed_age": "7d"})
        with contextlib.closing(Bench(node, admin)) as bench:
            yield bench


def group_url(site, suffix=""):
    members = [site.repository("file"), site.proxy("file", suffix, cooldown=WEEK)]
    return f"http://127.0.0.1:{site.node.port}/{site.repository('file-group', members=members)}"


def test_mise_lists_every_release_and_installs_a_private_asset(site, tmp_path):
    github, urls = GitHub(site.up, is_private=True), (group_url(site, "/api"), group_url(site, "/web"))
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
