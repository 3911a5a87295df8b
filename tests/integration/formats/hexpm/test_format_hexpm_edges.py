# SPDX-License-Identifier: Apache-2.0
"""Documentation through proxies, mix's check for updates, and requirements that clients could not read."""

import shutil

import pytest

from command_line import admin_cli
from format_bench import WEEK
from hexpm_kit import Hex, package, push, token_of
from pantera import Client, import_file


@pytest.fixture(name="place")
def _place(bench):
    return bench.repositories("hexpm")


def chain(place, **keys):
    """Makes the hosted repository the upstream of the proxy, which is then the only member of the group."""
    url = f"http://127.0.0.1:{place.admin.node.port}/{place.hosted}"
    place.configure_proxy(remotes=[{"url": url, "token": token_of(place.admin)}], **keys)
    place.configure_group(members=[place.proxy])
    admin_cli(place.admin.node)("repo", "free", place.group, place.hosted)


def test_documentation_comes_through_proxies_with_the_date_of_its_release(place):
    import_file(place.admin, "hexpm", f"{place.hosted}/a.tar", package("base", "1.0.0"), 1577934245000)
    push(place.admin, place.hosted, "base", "2.0.0")
    for version in "1.0.0", "2.0.0":
        path = f"/{place.hosted}/api/packages/base/releases/{version}/docs"
        assert place.admin.repo("POST", path, b"pages").status == 201
    chain(place, cooldown=WEEK)
    for repo in place.group, place.proxy:
        assert place.get(repo, "docs/base-1.0.0.tar.gz").body == b"pages"
        place.get(repo, "docs/base-2.0.0.tar.gz", 403)
        place.get(repo, "docs/base-3.0.0.tar.gz", 404)


def test_the_check_for_a_newer_hex_is_not_asked_to_sign_in(place):
    """The answer is the same for every name, so it does not tell which repositories exist."""
    nobody = Client(place.admin.node)
    for repo in place.hosted, place.proxy, place.group, "missing":
        assert nobody.repo("GET", f"/{repo}/installs/hex-1.x.csv").status == 404
        assert nobody.repo("GET", f"/{repo}/packages/base").status == 401


def test_unknown_paths_are_not_found(place):
    for repo in place.hosted, place.proxy, place.group:
        for path in "names", "versions", "policies/x":
            place.get(repo, path, 404)
    place.get(place.hosted, "api/publish", 405)


def test_a_requirement_that_clients_could_not_read_is_refused(place):
    def needing(requirement):
        return f'[{{<<"base">>,[{{<<"requirement">>,<<"{requirement}">>}}]}}]'

    for text in "latest", "~> 1", ">= 1.0", "^1.0.0", "1.0.0 and", "1.0.0, 2.0.0":
        answer = push(place.admin, place.hosted, "demo", "1.0.0", requirements=needing(text), status=400)
        assert b"a requirement such as" in answer.body
    for minor, text in enumerate(
        ["1.0.0", "~>1.0", "~> 2.1-dev", "== 1.0.0+x", ">= 1.0.0 and < 2.0.0 or ~> 3.0.1"]
    ):
        push(place.admin, place.hosted, "demo", f"1.{minor}.0", requirements=needing(text))


@pytest.mark.long
def test_rebar3_avoids_or_reports_a_blocked_version(place, tmp_path):
    """rebar3 never forgets a release, and it uses its copy of a file if the download fails."""
    chain(place)
    host = f"http://127.0.0.1:{place.admin.node.port}"
    warm, cold = Hex(tmp_path / "warm", place.admin, host), Hex(tmp_path / "cold", place.admin, host)
    for version in "1.0.0", "1.1.0":
        push(place.admin, place.hosted, "base", version)
    assert warm.compile(place.group, "base") == {"base": "1.1.0"}
    place.block("base", "1.1.0")
    assert cold.compile(place.group, "base") == {"base": "1.0.0"}
    next(tmp_path.glob("warm/.cache/**/base-1.1.0.tar")).unlink()
    assert "Failed to fetch" in warm.compile(place.group, "base", ok=False)
    shutil.rmtree(tmp_path / "warm/.cache/rebar3/hex")
    assert warm.compile(place.group, "base") == {"base": "1.0.0"}
