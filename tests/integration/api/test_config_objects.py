# SPDX-License-Identifier: Apache-2.0
"""Every kind of object can be sent back as it was read, has an ETag, a dry run, and a mark."""

import json

import pytest

from pantera import PASSWORD
from route_examples import API, RouteObjects, request_of
from route_fixture import ROUTES, server, tidy_up

__all__ = ["server"]

# The handler of GET, and a change of what it gives.
CHANGES = {
    "repositories_get": lambda o: {"repo": o["repo"] | {"description": "another"}},
    "storages_get": lambda o: {"path": o["path"] + "-2"},
    "repo_storages_get": lambda o: {"path": o["path"] + "-2"},
    "roles_get": lambda o: {"enabled": False},
    "users_get": lambda o: {"email": "another@example.org"},
    "service_accounts_get": lambda o: {"description": "another"},
    "providers_get": lambda o: {"priority": -1, "enabled": False},
    "trust_rules_get": lambda o: {"lifetime": "7m"},
    "webhooks_get": lambda o: {"events": ["block_added"]},
    "blocks_get_one": lambda o: {"reason": "another"},
    "presets_get": lambda o: {"description": "another"},
    "settings_section_get": lambda o: {"idle_timeout": 12345},
    "cooldown_config_get": lambda o: {"release_contact": "another"},
    "admin_auth_settings_get": lambda o: {"api_token_max_expiry_days": 77},
}
FROM_FILE = {"Pantera-Source": "team%20%C3%A4.yaml"}


def test_every_kind_has_a_change(server):
    paths = server.admin.must("GET", f"{API}/openapi.json")["paths"].values()
    readers = {path["get"]["operationId"] for path in paths if "x-object" in path.get("get", {})}
    assert readers == {*CHANGES, "roles_get_2"}


def dry_run(admin, method, path, body=None, headers=None):
    response = admin.api(method, f"{path}?dry_run=true", body, headers or {})
    return json.loads(response.body).get("change", response.status)


@pytest.mark.parametrize("route", [route for route in ROUTES if route.handler in CHANGES], ids=str)
def test_an_object_is_read_and_written(server, route):
    admin, given, first = server.admin, RouteObjects(server, route), server.audit()[0]["seq"]
    try:
        path = request_of(given)[0]
        read = admin.api("GET", path)
        shown, tag, prepared = json.loads(read.body), read.headers["ETag"], server.audit()[0]["seq"]
        changed = shown | CHANGES[route.handler](shown)
        condition = {"If-Match": tag, "Prefer": "handling=strict"}

        assert dry_run(admin, "PUT", path, shown) == "none"
        assert dry_run(admin, "PUT", path, changed) == "update"
        assert admin.api("PUT", path, shown, condition).headers["ETag"] == tag
        assert server.audit(prepared) == []

        new_tag = admin.api("PUT", path, changed, condition | FROM_FILE).headers["ETag"]
        assert admin.api("PUT", path, shown, condition).status == 412
        again = admin.api("GET", path)
        assert tag != new_tag == again.headers["ETag"]
        assert CHANGES[route.handler](shown).items() <= json.loads(again.body).items()
        assert again.headers["Pantera-Source"] == FROM_FILE["Pantera-Source"]
        assert dry_run(admin, "PUT", path, changed, FROM_FILE) == "none"
    finally:
        tidy_up(given, server.audit(first))


def test_a_secret_in_clear_is_compared_with_the_stored_one(server):
    def proxy(password):
        remote = {"url": f"http://127.0.0.1:{server.node.port}/x", "username": "u", "password": password}
        return {"repo": {"type": "file-proxy", "storage": "default", "remotes": [remote]}}

    path = f"{API}/repositories/with-secret"
    server.admin.must("PUT", f"{path}?probe=false", proxy("first"))
    assert [dry_run(server.admin, "PUT", path, proxy(p)) for p in ("first", "other")] == ["none", "update"]


def test_a_dry_run_can_assume_what_will_exist(server):
    admin, assumed = server.admin, {"Pantera-Assume": "repository:later:npm, role:later, storage:later"}
    for path, body in (
        ("repositories/early", {"repo": {"type": "npm-group", "members": ["later"], "upload_to": "later"}}),
        ("repositories/early", {"repo": {"type": "npm", "storage": "later"}}),
        ("users/early", {"pass": PASSWORD, "roles": ["later"]}),
    ):
        assert dry_run(admin, "PUT", f"{API}/{path}", body) == 400
        assert dry_run(admin, "PUT", f"{API}/{path}", body, assumed) == "create"
        assert admin.api("PUT", f"{API}/{path}", body, assumed).status == 400
    other_format = {"repo": {"type": "pypi-group", "members": ["later"]}}
    assert dry_run(admin, "PUT", f"{API}/repositories/early", other_format, assumed) == 400


def test_an_exemption_is_checked_in_the_format_of_its_assumed_proxy(server):
    body = {"kind": "package", "subject": "npm:left-pad", "repo": "later", "reason": "a test"}
    assumed = {"Pantera-Assume": "repository:later:npm-proxy"}
    answers = [dry_run(server.admin, "POST", f"{API}/exceptions", body | change, assumed)
               for change in ({}, {"subject": "left-pad"})]
    assert answers == [400, "create"]


def test_what_a_deleted_repository_leaves_behind_can_be_sent_back(server):
    admin, gone, group = server.admin, f"{API}/repositories/gone", f"{API}/repositories/emptied"
    rule = f"{API}/trust-rules/{RouteObjects(server, ROUTES[0]).trust_rule}"
    admin.must("PUT", gone, {"repo": {"type": "file", "storage": "default", "keep_deleted": "1d"}})
    admin.must("PUT", group, {"repo": {"type": "file-group", "members": ["gone"]}})
    admin.must("PUT", rule, admin.must("GET", rule) | {"repositories": ["gone"]})
    assert (admin.repo("PUT", "/gone/f", b"x").status, admin.repo("DELETE", "/gone/f").status) == (201, 204)
    assert admin.api("DELETE", f"{gone}?if_empty=true").status == 409  # the file can be restored
    admin.must("DELETE", gone)
    assert [dry_run(admin, "PUT", path, admin.must("GET", path)) for path in (group, rule)] == ["none"] * 2


def test_a_mark_says_who_made_the_object_and_ends_with_it(server):
    admin = server.admin

    def marks(caller=admin):
        items = caller.must("GET", f"{API}/config/objects")["items"]
        return {mark["name"]: mark["made"] for mark in items if mark["name"] in ("made", "adopted")}

    admin.must("PUT", f"{API}/roles/adopted", {})
    for name in ("made", "adopted"):
        assert admin.api("PUT", f"{API}/roles/{name}", {}, FROM_FILE).status == 201
    assert marks() == {"made": True, "adopted": False}
    assert marks(server.get("self-registered user")) == {}
    admin.must("PUT", f"{API}/roles/editors", {"api_role_permissions": ["update"]})
    admin.must("PUT", f"{API}/users/editor", {"pass": PASSWORD, "roles": ["editors"]})
    editor = server.signed_in("editor", "editor", PASSWORD)
    assert editor.api("PUT", f"{API}/roles/made", {}, {"Pantera-Source": "another"}).status == 201
    assert marks()["made"] is False  # or the other source would prune it
    admin.must("DELETE", f"{API}/roles/made")
    admin.must("PUT", f"{API}/roles/made", {})
    admin.must("DELETE", f"{API}/config/objects/role/adopted")
    assert marks() == {}
