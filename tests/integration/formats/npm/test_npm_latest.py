# SPDX-License-Identifier: Apache-2.0
"""npm's `latest` stays away from versions of other tags, and simultaneous edits lose nothing."""
import json

import pytest

from npm_kit import packument, publish, put_npm, tgz


@pytest.fixture
def admin(make_node):
    client = make_node().admin()
    for name in ("npm", "releases"):
        put_npm(client, name, keep_deleted="7d")
    return client


def release(admin, *versions):
    """Publishes each VERSION or VERSION@TAG."""
    for text in versions:
        version, _, tag = text.partition("@")
        assert publish(admin, "lib", version, tag=tag or "latest").status < 300


def tags(admin, repo="npm"):
    return packument(admin, "lib", repo)["dist-tags"]


def promote(admin, version):
    admin.must("POST", "/repositories/npm/copy",
               {"to": "releases", "package": "lib", "version": version, "move": True})


def delete(admin, version):
    admin.must("DELETE", "/repositories/npm/artifacts", {"path": f"lib/-/lib-{version}.tgz"})


def test_a_promotion_moves_only_the_tag_of_the_publication(admin):
    release(admin, "1.0.0")
    promote(admin, "1.0.0")
    release(admin, "2.0.0@next", "2.1.0@next", "2.2.0@next")
    assert tags(admin)["latest"] == "2.0.0", "the emptied source takes it for a first version"
    promote(admin, "2.0.0")
    promote(admin, "2.1.0")
    assert tags(admin, "releases") == {"latest": "1.0.0"}
    admin.put("/npm/-/package/lib/dist-tags/latest", b'"2.2.0"')
    promote(admin, "2.2.0")
    assert tags(admin, "releases") == {"latest": "2.2.0", "next": "2.2.0"}


@pytest.mark.long
def test_an_older_version_stands_in_until_the_latest_is_restored(admin):
    release(admin, "1.0.0", "1.1.0@beta", "2.0.0@beta", "1.2.0")
    delete(admin, "1.2.0")
    assert tags(admin) == {"latest": "1.0.0", "beta": "2.0.0"}
    admin.must("POST", "/repositories/npm/restore", {"path": "lib/-/lib-1.2.0.tgz"})
    assert tags(admin) == {"latest": "1.2.0", "beta": "2.0.0"}


def test_a_blocked_latest_has_the_same_stand_in(admin):
    release(admin, "1.0.0", "1.1.0@beta", "2.0.0@beta", "1.2.0")
    admin.must("POST", "/blocks", {"format": "npm", "package": "lib", "versions": "1.2.0", "reason": "bad"})
    assert tags(admin) == {"latest": "1.0.0", "beta": "2.0.0"}


@pytest.mark.long
def test_versions_of_other_tags_leave_the_package_without_latest(admin):
    release(admin, "1.0.0", "2.0.0@next")
    delete(admin, "1.0.0")
    release(admin, "2.1.0@next")
    assert tags(admin) == {"next": "2.1.0"}
    release(admin, "1.0.1")
    assert tags(admin) == {"latest": "1.0.1", "next": "2.1.0"}


@pytest.mark.long
def test_the_second_of_two_simultaneous_deprecations_must_be_repeated(admin):
    def edited(version):
        document = admin.get("/npm/lib?write=true").json()
        document["versions"][version]["deprecated"] = "do not use"
        return json.dumps(document).encode()

    def send(body):
        return admin.repo("PUT", "/npm/lib", body, {"Content-Type": "application/json"}).status

    release(admin, "1.0.0", "2.0.0")
    first, second = edited("1.0.0"), edited("2.0.0")
    assert send(first) < 300 and send(second) == 409 and send(edited("2.0.0")) < 300
    assert [version.get("deprecated") for version in packument(admin, "lib")["versions"].values()] == [
        "do not use"] * 2


def test_a_first_version_is_the_latest_until_a_regular_one_comes(admin):
    admin.must("PUT", "/repositories/all", {"repo": {"type": "npm-group", "members": ["npm", "releases"]}})
    release(admin, "2.0.0@next")
    promote(admin, "2.0.0")
    assert tags(admin, "releases") == {"latest": "2.0.0", "next": "2.0.0"}
    release(admin, "1.0.0")
    promote(admin, "1.0.0")
    release(admin, "3.0.0-beta.1@next")
    assert tags(admin, "all") == {"latest": "1.0.0", "next": "3.0.0-beta.1"}


@pytest.mark.long
def test_a_restore_respects_a_latest_that_somebody_chose(admin):
    release(admin, "1.1.0", "1.2.0", "1.3.0")
    delete(admin, "1.3.0")
    admin.put("/npm/-/package/lib/dist-tags/latest", b'"1.1.0"')
    admin.must("POST", "/repositories/npm/restore", {"path": "lib/-/lib-1.3.0.tgz"})
    assert tags(admin) == {"latest": "1.1.0"}


@pytest.mark.long
def test_the_same_tarball_under_another_tag_is_refused(admin):
    release(admin, "1.0.0")
    data = tgz("lib", "2.0.0")
    responses = [publish(admin, "lib", "2.0.0", data=data, tag=tag) for tag in ("next", "next", "latest")]
    assert [response.status for response in responses] == [201, 201, 409]
