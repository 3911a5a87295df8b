# SPDX-License-Identifier: Apache-2.0
"""Retention rules name the tags of images, and count the earlier builds of a tag that moves."""
import json
from urllib.parse import quote

import pytest

from backups import run_retention
from fake_clock import backdate
from image_kinds import push, push_platforms
from oci import call, expect, make_repo, tags
from pantera import wait_until

REPO = "/repositories/images"


@pytest.fixture(name="admin")
def admin_fixture(make_node):
    node = make_node()
    make_repo(node.admin(), "images")
    return node.admin()


def age(admin):
    backdate(admin.node, 10)
    admin.close()


def preview(admin, *rules):
    return admin.must("GET", f"{REPO}/retention?rules={quote(json.dumps(rules))}")


def going(admin, *rules):
    return sorted(f"{item['package']}:{item['version']}" for item in preview(admin, *rules)["items"])


def wait_for_time(admin):
    wait_until("the cluster's time", lambda: going(admin, {"older_than": "1d"}))


def run(admin, *rules):
    admin.must("PATCH", REPO, {"repo": {"retention": rules}})
    run_retention(admin, [admin.node])


def for_tags(pattern):
    return {"match": pattern, "match_on": "tags"}


def test_a_pattern_that_can_mean_tags_or_paths_deletes_less_than_either(admin):
    for name, tag in (("app", "pr-1"), ("app", "v1"), ("pr-tools", "v1"), ("pr-tools", "pr-2")):
        push(admin, f"images/{name}", tag)
    age(admin)
    wait_for_time(admin)
    rule = {"match": "pr-*", "older_than": "5d"}
    assert going(admin, rule | {"match_on": "tags"}) == ["app:pr-1", "pr-tools:pr-2"]
    assert going(admin, rule | {"match_on": "paths"}) == ["pr-tools:pr-2", "pr-tools:v1"]
    assert going(admin, rule) == ["pr-tools:pr-2"]
    (warning,) = admin.must("PATCH", REPO, {"repo": {"retention": [rule]}})["warnings"]
    assert '"match_on": "tags"' in warning
    assert going(admin, {"older_than": "5d"}, {"match": "pr-*", "protect": True}) == ["app:v1"]


def test_patterns_match_tags_and_warn_if_they_cannot(admin):
    for name in ("app", "team/web"):
        for tag in ("pr-1", "v1"):
            push(admin, f"images/{name}", tag)
    age(admin)
    wait_for_time(admin)
    reviews = ["app:pr-1", "team/web:pr-1"]
    for keys, expected in ((for_tags("pr-*"), reviews), (for_tags("*:pr-[[:digit:]]"), reviews),
                           ({"match": "*/_tags/pr-*"}, reviews), ({"except": ["v*"]}, reviews),
                           (for_tags("app:pr-*"), reviews[:1]), (for_tags("team/*:pr-*"), reviews[1:]),
                           (for_tags("app:*") | {"except": ["*:v1"]}, reviews[:1])):
        assert going(admin, {"older_than": "5d"} | keys) == expected, keys
        assert preview(admin, {"older_than": "5d"} | keys)["warnings"] == []
    for pattern in ("^pr-.*$", "App:pr-*", "app@sha256:*", "team/web", "app:", "images/app:pr-*"):
        rule = for_tags(pattern) | {"older_than": "5d"}
        saved = admin.must("PATCH", REPO, {"repo": {"retention": [rule]}})
        assert pattern in saved["warnings"][0] and pattern in preview(admin, rule)["warnings"][0]
        assert going(admin, rule) == []
    assert admin.api("PATCH", REPO, {"repo": {"retention": [{"except": ["v*"]}]}}).status == 400
    run(admin, for_tags("pr-*") | {"older_than": "5d"})
    assert tags(admin, "images/app") == ["v1"]
    assert admin.must("GET", f"{REPO}/tag-history?package=app")["items"][0]["actor"] == "system"


def test_keep_versions_counts_the_builds_of_each_tag(admin):
    builds = [push_platforms(admin, "images/app", "main", str(n)) for n in range(4)]
    others = [push(admin, "images/app", "dev", build=str(n))["digest"] for n in range(2)]
    loose = push(admin, "images/app", None)["digest"]
    age(admin)
    wait_for_time(admin)
    reasons = {item["version"]: item["reason"] for item in preview(admin, {"keep_versions": 3})["items"]}
    assert reasons == {builds[0]: "no version needs it, not among the newest 3 builds of 'main'"}
    assert going(admin, {"match": "*/_tags/main", "keep_versions": 1}) == []
    assert going(admin, {"keep_versions": 3, "except": ["main"]}) == []
    assert going(admin, {"older_than": "5d", "except": ["main", "dev"]}) == [f"app:{loose}"]

    rule = for_tags("main") | {"keep_versions": 2}
    assert [item["files"] for item in preview(admin, rule)["items"]] == [7, 7]  # index, 3 manifests, 3 layers
    run(admin, rule)
    stored = [call(admin, "HEAD", f"/v2/images/app/manifests/{digest}").status == 200
              for digest in (*builds, *others, loose)]
    assert stored == [False, False, True, True, True, True, True]
    assert len(admin.must("GET", f"{REPO}/packages/app")["parts"]) == 6


def test_a_kept_build_outlives_its_own_tag_until_newer_builds_displace_it(admin):
    def build(number):
        digest = push_platforms(admin, "images/app", f"sha-{number}")
        for tag in ("main", "latest"):
            admin.must("POST", f"{REPO}/copy",
                       {"to": "images", "package": "app", "version": digest, "to_version": tag})
        return digest

    def stored():  # A pull would count as a use.
        page = json.dumps(admin.must("GET", f"{REPO}/packages/app")["versions"])
        return [digest in page for digest in builds]

    builds = [build(number) for number in range(4)]
    age(admin)
    wait_for_time(admin)
    rules = for_tags("sha-*") | {"older_than": "5d"}, for_tags("app:main") | {"keep_versions": 3}
    assert [item["files"] for item in preview(admin, *rules)["items"]].count(1) == 3
    run(admin, *rules)
    assert (tags(admin, "images/app"), stored()) == (["latest", "main"], [False, True, True, True])

    other = push(admin, "images/app", None)["digest"]
    expect(admin, "DELETE", f"/v2/images/app/manifests/{other}", 202)
    assert stored() == [False, True, True, True]
    builds.append(build(4))
    run(admin, *rules)
    assert stored() == [False, False, True, True, True]
    assert len(admin.must("GET", f"{REPO}/packages/app")["parts"]) == 9


def test_only_the_head_of_a_push_renews_a_tag(admin):
    for tag in ("pushed", "pulled", "polled"):
        push(admin, "images/app", tag)
    age(admin)
    wait_for_time(admin)
    for tag, actions in (("pushed", "push,pull"), ("pulled", "pull")):
        token = expect(admin, "GET", f"/v2/token?scope=repository:images/app:{actions}", 200).json()["token"]
        expect(admin.node.client(token=token), "HEAD", f"/v2/images/app/manifests/{tag}", 200)
    expect(admin, "HEAD", "/v2/images/app/manifests/polled", 200)
    assert going(admin, {"older_than": "5d"}) == ["app:polled", "app:pulled"]
