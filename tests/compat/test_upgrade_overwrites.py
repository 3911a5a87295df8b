# SPDX-License-Identifier: Apache-2.0
"""Overwrites and used releases are protected during the upgrade from 0.8.0, and by what 0.8.0 has noted."""
from deletions import Deletions
from upgrades import TODAY, make_leader, replace, run_release, wait_state

JAR = "com/acme/lib/1.0/lib-1.0.jar"


def republish(admin, repo):
    admin.must("DELETE", f"/repositories/{repo}/artifacts", {"path": JAR})
    return admin.repo("PUT", f"/{repo}/{JAR}", b"second").status


def test_earlier_downloads_and_promotions_count(make_node):
    node = make_node(start=False)
    run_release(node, "0.8.0")
    admin = node.start().admin()
    expected = {"unused": 201, "downloaded": 409, "staging": 409, "releases": 409}
    for repo in *expected, "production":
        admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": "maven", "storage": "default"}})
        if repo not in ("releases", "production"):
            admin.put(f"/{repo}/{JAR}", b"first")
    for target in "releases", "production":
        admin.must("POST", "/repositories/staging/copy", {"to": target, "path": JAR})
    admin.get(f"/downloaded/{JAR}")

    replace(node, TODAY)
    admin = node.admin()
    wait_state(admin, "done")
    assert {repo: republish(admin, repo) for repo in expected} == expected


def test_an_overwrite_is_kept_while_the_versions_are_mixed(make_cluster):
    old, new, other = make_cluster(prepare=lambda node: run_release(node, "0.8.0")).nodes
    replace(new, TODAY)
    admin = new.admin()
    make_leader(admin, new)
    admin.put_repo("files")
    for text in b"old", b"new":
        admin.at(old).put("/files/tool", text)
    deletions = Deletions(admin, "files")

    make_leader(admin, old)
    for node in old, new:
        (outcome,) = Deletions(admin.at(node), "files").undo(deletions.only())
        assert outcome["skipped"] and admin.get("/files/tool").body == b"new"
    make_leader(admin, new)
    deletions.undo(deletions.only())
    assert admin.at(old).get("/files/tool").body == b"old"

    for node in old, other:
        replace(node, TODAY)
    wait_state(admin, "done")
    deletions.undo(deletions.only())
    assert admin.get("/files/tool").body == b"new"
