# SPDX-License-Identifier: Apache-2.0
"""A purge also removes, or lists, what the previous release and the upgrade have left of a version."""
import json
import time

from command_line import admin_cli
from npm_kit import document, tgz
from pantera import wait_until
from replicas import select
from upgrades import TODAY, replace, run_release, wait_state

UPGRADE_BACKUP = "the backup from before the upgrade in 'default'"


def publish(admin, package, version, readme):
    body = document(package, version, tgz(package, version), "latest", {"readme": readme})
    body["versions"][version]["description"] = f"about {readme}"
    assert admin.repo("PUT", f"/libs/{package}", json.dumps(body).encode()).status == 201


def delete(admin, package, version):
    assert admin.api("DELETE", f"/repositories/libs/packages/{package}?version={version}").status < 300


def described(admin, package):
    top = admin.get(f"/libs/{package}").json()
    return top.get("description"), top.get("readme")


def test_a_version_that_was_deleted_before_the_upgrade(make_node):
    node = make_node(start=False)
    run_release(node, "0.8.0")
    admin = node.start().admin()
    admin.must("PUT", "/repositories/libs", {"repo": {"type": "npm", "storage": "default"}})
    for package, first, second in ("newest", "clean", "leaked"), ("oldest", "leaked", "clean"):
        publish(admin, package, "1.0.0", first)
        publish(admin, package, "1.1.0", second)
    delete(admin, "newest", "1.1.0")
    delete(admin, "oldest", "1.0.0")
    node.env["PANTERA_BACKUP_AUTOMATIC"] = "true"
    replace(node, TODAY)
    wait_state(admin, "done")
    assert described(admin, "newest") == ("about leaked", "leaked")

    run = admin_cli(node)
    assert UPGRADE_BACKUP in run("repo", "purge", "libs")
    wait_until("the new indexes", lambda: not select(node, "SELECT 1 FROM purged_listing"))
    assert described(admin, "newest") == ("about clean", None)
    assert described(admin, "oldest") == ("about clean", "clean")
    assert "leaked" not in admin.api("GET", "/repositories/libs/packages/newest").body.decode()
    wait_until("the search", lambda: b"leaked" not in admin.get("/libs/-/v1/search?text=newest").body)

    upgraded_ms = select(node, "SELECT value FROM counter WHERE name = 'upgraded_ms'")[0][0]
    wait_until("a later time", lambda: time.time() * 1000 > upgraded_ms)
    publish(admin, "later", "1.0.0", "leaked")
    delete(admin, "later", "1.0.0")
    assert UPGRADE_BACKUP not in run("repo", "purge", "libs")
