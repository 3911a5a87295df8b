# SPDX-License-Identifier: Apache-2.0
"""An installation of 0.5.0 can still delete a version and publish it again, until it opts out."""


import pytest

from pantera import wait_until
from replicas import select
from upgrades import TODAY, replace, run_release, wait_state

JAR = "com/acme/lib/1.0/lib-1.0.jar"


def has_rewrites(node):
    return select(node, "SELECT 1 FROM rewrite")


def create(admin, name, keys):
    body = {"repo": {"type": "maven", "storage": "default", **keys}}
    admin.must("PUT", f"/repositories/{name}", body)
    admin.put(f"/{name}/{JAR}", b"first")


def republish(admin, name, content):
    admin.must("DELETE", f"/repositories/{name}/artifacts", {"path": JAR})
    return admin.repo("PUT", f"/{name}/{JAR}", content).status


@pytest.mark.parametrize(
    ("keys", "status"),
    [
        ({"write_policy": "once"}, 201),
        pytest.param({"keep_deleted": "7d"}, 201, marks=pytest.mark.long),
        pytest.param({}, 409, marks=pytest.mark.long),
    ],
)
def test_only_installations_that_could_rely_on_it_reuse_versions(make_node, keys, status):
    node = make_node(start=False)
    run_release(node, "0.5.0")
    create(node.start().admin(), "old", keys)

    replace(node, TODAY)
    admin = node.admin()
    wait_state(admin, "done")
    wait_until("the rewrites", lambda: not has_rewrites(node))
    assert admin.must("GET", "/settings/publishing") == {"reuse_versions": status == 201}
    create(admin, "new", {"write_policy": "once"})
    assert republish(admin, "new", b"second") == status
    assert republish(admin, "old", b"second") == 201

    admin.must("PUT", "/settings/publishing", {"reuse_versions": False})
    create(admin, "strict", {"write_policy": "once"})
    assert republish(admin, "strict", b"second") == 409
