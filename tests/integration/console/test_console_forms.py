# SPDX-License-Identifier: Apache-2.0
"""The console's forms change only what the user has edited."""
import contextlib
import json
import re
import sqlite3
import subprocess
from pathlib import Path

import pytest

from browser import use
from pantera import PASSWORD, ROOT

# The last of more than 100 roles.
ROLE = "zulu"
TIME = "2030-01-02T03:04:05Z"
PUBLIC_KEY = """\
-----BEGIN PUBLIC KEY-----
MFkwEwYHKoZIzj0CAQYIKoZIzj0DAQcDQgAEbV1Dd8Le+ANUwGTwGnIDLQ3DwBdG
gLbF0sKmz/3EGSr5o9M9nH4KNyT+D6CwHpwEgxno83t/6oI4txBJNf9dkw==
-----END PUBLIC KEY-----"""
BY_TYPE = {"number": 1, "bytes": 1234567891, "duration": "36h", "time": TIME, "list": ["one", "two"],
           "text": "one"}
RIGHTS = {"libs": ["pull", "push", "publish"], "npm/@acme/*": ["install"],
          "adapter_basic_permissions": {"file": ["*"]}, "api_storage_alias_permissions": ["read"],
          "docker_repository_permissions": {"docker": {"team/app": ["pull", "push"]}},
          "docker_registry_permissions": {"docker": ["catalog"]}}


def send(admin, method, path, body):
    """Stores an object as `pantera config apply` does."""
    headers = {"Content-Type": "application/json", "Pantera-Source": "team%20a.yml"}
    r = admin.request(admin.node.api_port, method, "/api/v1" + path, json.dumps(body).encode(), headers)
    assert r.status < 300, (path, r.body)
    return r


def edit(page, api, key, text, **more):
    """`text` is typed into the field of `key`, which is a path in the answer of `api`."""
    return {"page": page, "api": api, "key": key, "text": text, **more}


def full_repository(admin, kind, upstream):
    """Sets every field that the server describes. A switch gets its default, which a form could drop."""
    by_name = {
        "description": "two\nlines", "storage": "default", "members": ["libs"], "upload_to": "libs",
        "remotes": [{"url": f"{upstream}/a", "username": "ann", "password": PASSWORD, "priority": -5},
                    {"url": f"{upstream}/b", "token": PASSWORD}],
        "retention": [{"older_than": "90d", "unused_for": "30d", "keep_versions": 3, "match": "a*",
                       "match_on": "paths", "package_paths": True, "include_imported": True}],
        "accept_files": {"a/b.tgz": "a" * 64}, "write_policy": "once", "host": f"{kind}.example",
        "deny_upstream": ["com.acme:*"], "allow_upstream": ["org.acme:*"], "third_party": True,
        "trusted_keys": PUBLIC_KEY,
        "only_upstream": ["org.acme:*"], "cooldown.frozen_at": None if kind == "npm-proxy" else TIME}
    repo = {"type": kind}
    for field in admin.must("GET", f"/repository-types/{kind}")["fields"]:
        *outer, key = field["name"].split(".")
        place = repo
        for name in outer:
            place = place.setdefault(name, {})
        by_type = {**BY_TYPE, "switch": field.get("default", False), "word": field.get("values", [""])[-1]}
        place[key] = by_name[field["name"]] if field["name"] in by_name else by_type[field["type"]]
    if "redeploy" in repo:  # the server takes only one of the two
        del repo["write_policy_except"]
    return repo


def repositories(admin, upstream, tmp_path):
    send(admin, "PUT", "/repositories/libs", {"repo": {"type": "maven", "storage": "default"}})
    admin.must("PUT", "/repositories/libs/storages/own", {"type": "fs", "path": str(tmp_path / "own")})
    admin.must("PATCH", "/repositories/libs", {"repo": {"storage": "own"}})
    kinds = ["file", "npm", "maven", "docker", "deb-proxy", "rpm-proxy", "npm-proxy",
             "file-proxy", "gradle-group"]
    for kind in kinds:
        repo = full_repository(admin, kind, upstream)
        send(admin, "PUT", f"/repositories/{kind}?probe=false", {"repo": repo})
    return [edit(f"/repositories/{name}/settings", f"/repositories/{name}", "repo.description", "edited")
            for name in ["libs", *kinds]]


def storages(admin, upstream, tmp_path):
    send(admin, "PUT", "/storages/folder", {"type": "fs", "path": str(tmp_path / "a"), "shared": False})
    send(admin, "PUT", "/storages/bucket", {
        "type": "s3", "bucket": "files", "region": "eu", "endpoint": upstream, "path-style": True,
        "prefix": "a", "credentials": {"type": "basic", "accessKeyId": "id", "secretAccessKey": PASSWORD}})
    return [edit("/system/storages/folder", "/storages/folder", "path", str(tmp_path / "b")),
            edit("/system/storages/bucket", "/storages/bucket", "prefix", "b")]


def accounts(admin, upstream):
    for name in [*(f"role-{i}" for i in range(101)), ROLE]:
        admin.put_role(name, {"npm": ["read", "write"]})
    send(admin, "PUT", "/roles/legacy", {"permissions": RIGHTS, "enabled": False})
    send(admin, "PUT", "/users/ann", {"pass": PASSWORD, "email": "ann@example.org", "roles": ["reader"],
                                      "enabled": False, "must_change_password": True})
    send(admin, "PUT", "/service-accounts/ci", {"description": "builds", "roles": [ROLE, "reader"]})
    send(admin, "PUT", "/trust-rules/ci", {
        "issuer": upstream, "audience": ["a", "b"], "claims": {"repository_id": ["1", "2"], "ref": "a=b"},
        "service_account": "ci", "repositories": {"npm": ["read"]}, "lifetime": "20m"})
    return [edit("/users/ann", "/users/ann", "email", "new@example.org"),
            edit("/service-accounts/ci", "/service-accounts/ci", "description", ""),
            edit("/trust-rules/ci", "/trust-rules/ci", "lifetime", "25m")]


def providers(admin, upstream):
    group = "cn=dev,dc=example"
    common = {"default-role": ROLE, "group-roles": {group: ["reader"]}, "allowed-groups": [group]}
    openid = {**common, "client-id": "id", "client-secret": PASSWORD, "groups-claim": "teams",
              "scope": "openid", "username-claim": "email", "userinfo": False,
              "callback-urls": [f"{upstream}/back"]}
    ldap = {**common, "url": upstream.replace("http", "ldap"), "bind-dn": "cn=me,dc=example",
            "bind-password": PASSWORD, "user-base": "dc=example", "start-tls": True, "user-filter": "(uid=*)",
            "username-attribute": "cn", "id-attribute": "uid", "email-attribute": "mail",
            "login-attributes": "mail", "nested-groups": False, "group-base": "dc=example",
            "group-filter": "(cn=*)", "member-attribute": "member", "member-value": "dn",
            "timeout-seconds": 1, "cache-seconds": 300, "sync-seconds": 9000}
    for kind, config, key in (
            ("oidc", {**openid, "issuer": upstream}, "groups-claim"),
            ("keycloak", {**openid, "url": upstream, "realm": "a", "redirect-uri": f"{upstream}/back"},
             "groups-claim"),
            ("ldap", ldap, "email-attribute")):
        made = send(admin, "POST", "/auth-providers",
                    {"type": kind, "priority": 7, "enabled": False, "config": config})
        yield edit(f"/providers/{kind}", f"/auth-providers/{made.json()['id']}", f"config.{key}", "edited")


def policies(admin, upstream):
    send(admin, "PUT", "/webhooks/chat", {
        "url": f"{upstream}/a", "events": ["block_added", "artifact_published"],
        "repositories": ["npm", "file"], "format": "slack", "enabled": False})
    send(admin, "PUT", "/cooldown/config", {
        "enabled": True, "minimum_allowed_age": "3d", "unknown": "block", "frozen_at": TIME,
        "release_contact": "ann", "repo_types": {"npm-proxy": {"frozen_at": None}}})
    send(admin, "PUT", "/settings/http_server", {"request_timeout": "90s", "idle_timeout": "70s"})
    send(admin, "POST", "/blocks", {"format": "npm", "package": "bad", "reason": "malware"})
    send(admin, "POST", "/exceptions", {"kind": "package", "subject": "ours", "reason": "ours"})
    send(admin, "PUT", "/presets/mirror", {"format": "npm", "url": upstream})
    return [edit("/webhooks/chat/edit", "/webhooks/chat", "url", f"{upstream}/b"),
            edit("/policy/rules", "/cooldown/config", "release_contact", "bob"),
            edit("/system/settings", "/settings/http_server", "idle_timeout", "80s", stored="PT80S")]


@pytest.mark.long
def test_every_kind_of_object(make_node, tmp_path):
    """Unchanged, with one edit, and beside a colleague's edit. The node plays every outside server itself."""
    node = make_node()
    admin, upstream = node.admin(), f"http://127.0.0.1:{node.port}"
    edits = [*repositories(admin, upstream, tmp_path), *storages(admin, upstream, tmp_path),
             *accounts(admin, upstream), *providers(admin, upstream), *policies(admin, upstream)]
    node.stop()
    with contextlib.closing(sqlite3.connect(Path(node.data, "replica.db"))) as db, db:
        # Earlier releases stored unknown keys beside "repo".
        db.execute("UPDATE repository SET config = json_set(config, '$.old_key', 1) WHERE name = 'npm'")
    token = node.start().admin().must("POST", "/auth/token/generate", {"label": "colleague"})["token"]
    use("forms", [node], tmp_path, edits=edits, token=token, role=ROLE)


def test_edits_are_found_and_joined():
    subprocess.run(["node", Path(__file__).with_name("edits.mjs")], check=True, timeout=60)


def test_the_role_page_knows_the_servers_synonyms():
    server = Path(ROOT, "src/auth/permissions.c").read_text(encoding="utf-8")
    console = Path(ROOT, "console/screens/access/grants.js").read_text(encoding="utf-8")
    for action in "read", "write", "delete":
        known = re.findall(r"\w+", re.search(rf"^  {action}: .*", console, re.MULTILINE)[0])
        assert set(known) == set(re.findall(rf'"(\w+)", REPO_{action.upper()} }}', server))
