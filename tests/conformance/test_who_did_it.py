# SPDX-License-Identifier: Apache-2.0
"""In every format, one command says who deleted a version, and events name what changed."""
import json
from urllib.parse import urlencode

import pytest

from command_line import Cli
from drivers import FORMATS
from event_stream import announced
from pantera import PASSWORD, USER

KINDS = {kind.name: kind for kind in FORMATS}
AS_JSON = {"Content-Type": "application/json"}


@pytest.fixture(scope="module")
def cli(admin, tmp_path_factory):
    admin.folder = str(tmp_path_factory.mktemp("archives"))
    return Cli(tmp_path_factory.mktemp("home"), f"http://127.0.0.1:{admin.node.api_port}").login()


def published(bench, kind):
    """Returns a new repository, its package and the package's two versions."""
    repo = bench.repository(kind.name)
    for version in ("1.0.0", "1.1.0"):
        if kind.has_versions:
            assert kind.publish(bench.admin, repo, kind.packages[0], version, version).status < 300
        else:
            assert bench.admin.repo("PUT", f"/{repo}/tool/{version}/tool-{version}.zip", b"x").status == 201
    first, second = announced(bench.admin, repo)
    return repo, first["package"], first["version"], second["version"]


def entries(bench, **filters):
    return bench.admin.must("GET", "/audit?" + urlencode(filters))["items"]


def event_of(bench, entry):
    headers = {"Last-Event-ID": str(entry["seq"] - 1)}
    return bench.admin.request(bench.node.api_port, "GET", "/api/v1/events", None, headers).json()["items"][0]


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_one_command_says_who_deleted_a_version(bench, cli, kind):
    repo, package, *versions = published(bench, kind)
    for version in versions:  # The last version takes the package's documents with it.
        question = ["audit", "--repo", repo, "--package", package, "--version", version]
        assert "artifact.delete" not in cli(*question)
        cli("package", "delete", repo, package, version)
        newest = cli(*question).splitlines()[1]
        assert all(word in newest for word in (USER, "artifact.delete", f"{package} {version}")), newest

        entry = entries(bench, package=f"{kind}:{package}", version=version, action="artifact.delete")[0]
        for change in entry["changes"]:
            assert (change["repository"], change["version"]) == (repo, version)
            assert entry["seq"] in [found["seq"] for found in entries(bench, resource=change["resource"])]
        event = event_of(bench, entry)
        assert event["type"] == "artifact_deleted"
        if entry["action"] != "artifact.delete_tree":
            assert (event["data"]["package"], event["data"]["version"]) == (package, version)
    assert bench.admin.must("GET", "/audit/verify")["ok"]


@pytest.mark.usefixtures("cli")
def test_tags_and_deprecations_name_their_version(bench):
    repo, package, version, _ = published(bench, KINDS["npm"])
    document = bench.admin.repo("GET", f"/{repo}/{package}").json()
    document["versions"][version]["deprecated"] = "too old"
    tag_path = f"/{repo}/-/package/{package}/dist-tags/stable"
    for method, path, body, facts in (
            ("PUT", f"/{repo}/{package}", json.dumps(document), {"effect": "version.deprecate"}),
            ("PUT", tag_path, json.dumps(version), {"effect": "tag.set", "tag": "stable"}),
            ("DELETE", tag_path, "", {"effect": "tag.delete", "tag": "stable"})):
        assert bench.admin.repo(method, path, body.encode(), AS_JSON).status < 300
        entry = entries(bench, package=f"{package}@{version}")[0]
        assert (entry["action"], entry["effect"]) == ("artifact.commit", facts["effect"])
        expected = facts | {"package": package, "version": version}
        assert event_of(bench, entry)["data"].items() >= expected.items()


@pytest.mark.usefixtures("cli")
def test_a_version_shows_the_tags_and_blocks_that_came_with_others(bench):
    repo, package, old, new = published(bench, KINDS["npm"])
    moves = [entry["summary"] for entry in entries(bench, repository=repo, action="tag.set")]
    assert moves == [f"{package} {version} (latest)" for version in (new, old)]
    bench.block(package=f"npm:{package}@<2")
    assert entries(bench, package=package, version=old)[0]["effect"] == "block.add"


def test_a_tag_is_found_after_its_image_is_deleted_by_digest(bench):
    repo = bench.repository("docker")
    digest = KINDS["docker"].publish(bench.admin, repo, "app", "stable").headers["Docker-Content-Digest"]
    assert bench.admin.repo("DELETE", f"/v2/{repo}/app/manifests/{digest}").status < 300
    for name in ("app:stable", f"app@{digest}"):
        assert entries(bench, repository=repo, package=name)[0]["effect"].endswith(".delete"), name


def test_the_history_of_a_version_outlives_its_repository(bench, cli):
    repo, package, version, _ = published(bench, KINDS["pypi"])
    cli("package", "yank", repo, package, version)
    bench.block(package=f"pypi:{package}=={version}")
    bench.admin.must("DELETE", f"/repositories/{repo}")
    history = entries(bench, package=package.upper(), version=version, size=4)
    assert [e["effect"] for e in history] == [
        "block.add", "version.yank", "version.publish", "artifact.publish"]
    assert entries(bench, repository=repo)[0]["effect"] == "repo.delete"


def test_a_disabled_account_is_found_by_its_effect(bench, cli):
    bench.admin.must("PUT", "/users/leaver", {"pass": PASSWORD})
    for verb in ("disable", "enable"):
        cli("user", verb, "leaver")
    assert [e["effect"] for e in entries(bench, action="user.enable")] == ["user.enable", "user.disable"]
    assert [e["action"] for e in entries(bench, action="user.disable")] == ["user.enable"]
    cli("audit", "--action", "user.disabel")
    assert "spelling" in cli.err
