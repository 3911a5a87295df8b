# SPDX-License-Identifier: Apache-2.0
"""Grants, limited tokens and owners of the previous release, during a held upgrade and after it."""
from deletions import Deletions
from pakx_kit import SKILL, bundle
from pantera import Client
from upgrades import TODAY, replace, run_previous, wait_state


def publish(client, package, version):
    return client.repo("PUT", f"/skills/api/v1/packages/{package}/{version}", bundle(SKILL),
                       {"Content-Type": "application/gzip"}).status


def replace_account(admin, name):
    admin.api("DELETE", f"/users/{name}")
    admin.put_user(name, roles=["team"])
    return admin.login(name)


def test_access_from_the_previous_release_attaches_at_the_upgrade(make_node):
    node = make_node(start=False)
    run_previous(node)
    admin = node.start().admin()
    admin.put_repo("libs")
    admin.put("/libs/file", b"content")
    admin.must("PUT", "/repositories/skills", {"repo": {"type": "pakx", "storage": "default"}})
    admin.put_role("team", {"libs": ["read"], "skills": ["read", "write"]})
    ann, bob = replace_account(admin, "ann"), replace_account(admin, "bob")
    token = ann.must("POST", "/auth/token/generate", {"repositories": {"libs": ["read"]}})["token"]
    assert ann.repo("POST", "/skills/api/v1/packages", b'{"name": "tool", "kind": "skill"}').status == 201
    assert [publish(ann, "team/first", "1.0.0"), publish(bob, "team/second", "1.0.0")] == [201, 201]
    admin.must("POST", "/cluster/upgrade/hold")

    replace(node, TODAY)
    admin, ann, bob, limited = node.admin(), ann.at(node), bob.at(node), Client(node, token=token)
    assert [publish(bob, "team/first", "1.1.0"), publish(ann, "team/first", "1.1.0")] == [403, 201]
    assert not admin.must("GET", "/repositories/libs/move")["grants_follow"]
    (warning,) = admin.must("PUT", "/repositories/libs/move", {"new_name": "held"})["warnings"]
    assert "grants keep the old name 'libs'" in warning and "the role 'team'" in warning
    admin.must("PUT", "/repositories/held/move", {"new_name": "libs"})
    admin.must("DELETE", "/repositories/libs")
    again = {"repo": {"type": "file", "storage": "default"}}
    (warning,) = admin.must("PUT", "/repositories/libs", again)["warnings"]
    assert "still granted by the role 'team'" in warning
    deletion = Deletions(admin, "libs").of_repository()
    admin.must("DELETE", "/repositories/libs")

    admin.must("POST", "/cluster/upgrade/finalize")
    wait_state(admin, "done")
    admin.must("POST", f"/deletions/{deletion}/undo", {})
    assert admin.must("GET", "/repositories/libs/move")["grants_follow"]
    admin.must("PUT", "/repositories/libs/move", {"new_name": "libraries"})
    admin.put_repo("libs")
    admin.put("/libs/file", b"secret")
    assert [limited.repo("GET", f"/{name}/file").status for name in ("libraries", "libs")] == [200, 404]
    assert [publish(bob, "ann/tool", "1.0.0"), publish(bob, "team/first", "1.2.0")] == [403, 403]
    assert [publish(ann, "ann/tool", "1.0.0"), publish(ann, "team/first", "1.2.0")] == [201, 201]
    assert publish(replace_account(admin, "bob"), "team/second", "1.1.0") == 403
    assert publish(replace_account(admin, "ann"), "ann/tool", "1.1.0") == 403
