# SPDX-License-Identifier: Apache-2.0
"""For each route, a request that succeeds for an administrator (test_routes.py).

Most rows need no entry here: PARAMETERS fills their paths. If a row needs a body or a query, its test fails
until EXAMPLES has one for its handler."""

import functools
import json
import os
import re
import time
from typing import NamedTuple

from job_issuer import GRANT, job_token, key_set, trust_rule
from pakx_kit import SKILL, bundle
from pantera import PASSWORD, import_file, wait_until
from people import totp
from pydist import wheel
from route_server import OWNERS_PASSWORD, basic
from terraform_kit import module

API = "/api/v1"
NEW_PASSWORD = "Another-Passw0rd-2!"
REASON = {"reason": "a test"}
ROLE = {"permissions": {"*": ["read", "write"]}}


def code_now(secret):
    return totp(secret, int(time.time()) // 30)


def once(make):
    """A thing that the administrator prepares once for a route."""
    return functools.cached_property(make)


def once_per_repository(make):
    def get(given):
        key = (make.__name__, given.repo)
        if key not in given.prepared:
            given.prepared[key] = make(given)
        return given.prepared[key]

    return property(get)


class RouteObjects:
    """What the requests to one route refer to. `caller` and `visibility` change from request to request."""

    def __init__(self, server, route):
        self.server, self.route, self.must = server, route, server.admin.must
        self.caller, self.visibility = server.get("owner"), "hidden"
        self.prepared, self.cleanups = {}, []
        self.new = server.name("new")

    @property
    def owner(self):
        return self.server.get("owner")

    @property
    def user(self):
        """The account that the caller aims at, where a route acts on the caller's own."""
        return self.caller.user or self.owner.user

    @property
    def password(self):
        """The right password of `user`, for routes that want it besides a credential."""
        return self.caller.secret if self.caller.user else OWNERS_PASSWORD

    def proof(self, right):
        """For routes that take a secret in place of a credential: weak callers offer the one they have."""
        return right() if self.caller is self.owner else self.caller.secret

    @property
    def repo(self):
        """The administrator's request can destroy the hidden repository, so a change gets a new one."""
        route = self.route
        kind = REPOSITORY_TYPES.get(route.handler, route.table if route.is_format else "file")
        kind = "docker" if route.handler == "artifactory_promote" else kind
        kind = "project" if route.table == "denia" else kind
        fresh = self.visibility == "hidden" and route.method != "GET" and not route.is_format
        return self.server.repository(f"{self.visibility}-{kind}" + (f"-{self.new}" if fresh else ""))

    @property
    def own_url(self):
        """For configurations that need an address: the node itself."""
        return f"http://127.0.0.1:{self.server.node.port}"

    def put(self, path, body, result):
        self.must("PUT", path, body)
        return result

    def upload(self, path, data):
        assert self.server.admin.repo("PUT", f"/{self.repo}/{path}", data).status < 300

    def afterwards(self, method, path):
        self.cleanups.append((method, path))

    @once
    def victim(self):
        return self.new_victim()

    def new_victim(self):
        name = self.server.name("victim")
        return self.put(f"{API}/users/{name}", {"pass": PASSWORD, "email": f"{name}@private.example"}, name)

    @once
    def victims_session(self):
        return self.server.signed_in("victim", self.victim, PASSWORD)

    @once
    def victims_token(self):
        return self.victims_session.must("POST", f"{API}/auth/token/generate", {})["id"]

    @once
    def owners_token(self):
        return self.owner.must("POST", f"{API}/auth/token/generate", {"label": "classified"})

    @once
    def owners_session(self):
        return self.owner.must(
            "POST", f"{API}/auth/token", {"name": self.owner.user, "pass": OWNERS_PASSWORD}
        )

    @once
    def session_id(self):
        assert self.owners_session
        return self.owner.must("GET", f"{API}/auth/sessions")["sessions"][0]["id"]

    @once
    def first_code(self):
        secret = self.owner.must("POST", f"{API}/auth/mfa/enrol", {"password": OWNERS_PASSWORD})["secret"]
        return code_now(secret)

    @once
    def backup_code(self):
        """Turns the owner's second factor on, which ends the owner's session and tokens."""
        owner = self.owner
        made = owner.must("POST", f"{API}/auth/mfa/confirm", {"mfa_code": self.first_code})
        self.server.forget(owner)
        owner.token, self.server.callers["owner"] = made["token"], owner
        return made["backup_codes"][0]

    @once
    def victim_with_second_factor(self):
        secret = self.victims_session.must("POST", f"{API}/auth/mfa/enrol", {"password": PASSWORD})["secret"]
        self.victims_session.must("POST", f"{API}/auth/mfa/confirm", {"mfa_code": code_now(secret)})
        return self.victim

    @once
    def reset_token(self):
        address = f"{self.victim}@private.example"
        self.must("POST", "/panguard/api/auth/forgot-password", {"email": address})
        return self.server.mailbox.token_for(address)

    def device(self):
        """A new one for each request, because a device takes only one answer."""
        if self.route.is_format:
            return json.loads(self.server.admin.repo("POST", f"/{self.repo}/api/v1/auth/device", {}).body)
        return self.must("POST", f"{API}/auth/devices", {"client": "a test"})

    @once
    def allowed_device(self):
        device = self.device()
        if self.route.is_format:
            form = f"answer=allow&user_code={device['user_code']}".encode()
            assert self.owner.repo("POST", f"/{self.repo}/device", form).status == 200
        else:
            self.owner.must("PUT", f"{API}/auth/devices/{device['user_code']}", {"allow": True})
        return device["device_code"]

    @property
    def new_member(self):
        """A member that never joins: its address is the node's own."""
        self.afterwards("DELETE", f"{API}/cluster/members/2")
        return {"id": 2, "address": self.own_url.removeprefix("http://")}

    @once
    def spare_member(self):
        self.must("POST", f"{API}/cluster/members", self.new_member)
        return 2

    @once
    def role(self):
        return self.put(f"{API}/roles/{self.new}", ROLE, self.new)

    @once
    def marked_role(self):
        mark = {"Pantera-Source": "classified"}
        assert self.server.admin.api("PUT", f"{API}/roles/{self.new}", ROLE, mark).status == 201
        return self.new

    @once
    def preset(self):
        return self.put(f"{API}/presets/{self.new}", {"format": "npm", "url": self.own_url}, self.new)

    @once
    def providers_role(self):
        return self.put(f"{API}/roles/default/{self.new}", ROLE, self.new)

    @property
    def provider_config(self):
        return {
            "url": self.own_url,
            "realm": "r",
            "client-id": "pantera",
            "client-password": "classified",
            "callback-urls": [self.own_url],
        }

    @once
    def provider(self):
        made = self.must(
            "POST", f"{API}/auth-providers", {"type": "keycloak", "config": self.provider_config}
        )
        return made["id"]

    @once
    def identity(self):
        assert self.provider
        return self.put(f"{API}/users/{self.victim}/identities/keycloak", {"subject": self.new}, "keycloak")

    @once
    def advisory(self):
        entry = {"package": {"ecosystem": "npm", "name": "vulnerable"}, "versions": ["1.0.0"]}
        self.must("POST", f"{API}/advisory-imports", {"records": [{"id": "GHSA-2", "affected": [entry]}]})
        return "GHSA-2"

    @once
    def block(self):
        return self.must("POST", f"{API}/blocks", {"format": "npm", "package": self.new, **REASON})["id"]

    @once
    def service_account(self):
        self.afterwards("DELETE", f"{API}/service-accounts/{self.new}")
        return self.put(f"{API}/service-accounts/{self.new}", {"roles": ["reader"]}, self.new)

    @once
    def limited_account(self):
        self.afterwards("DELETE", f"{API}/rate-limits/{self.victim}")
        return self.put(f"{API}/rate-limits/{self.victim}", {"requests_per_minute": 0}, self.victim)

    @once
    def service_token(self):
        return self.must("POST", f"{API}/service-accounts/{self.service_account}/tokens", {})["id"]

    @once
    def locked(self):
        versions = [{"format": "npm", "package": "lib", "version": "1.0.0"}]
        return {"repositories": [self.server.repository("hidden-npm")], "versions": versions}

    @once
    def rule_body(self):
        repositories = [self.server.repository(f"hidden-{kind}") for kind in ("pypi", "cargo")]
        return trust_rule(f"https://{self.new}.example", self.service_account, repositories, keys=key_set())

    @once
    def trust_rule(self):
        return self.put(f"{API}/trust-rules/{self.new}", self.rule_body, self.new)

    def job_token(self):
        """Weak callers offer their own credential in its place."""
        return self.proof(lambda: self.trust_rule and job_token(self.rule_body["issuer"]))

    def exchanged_token(self):
        order = GRANT | {"subject_token": self.job_token()}
        return self.proof(lambda: self.must("POST", f"{API}/auth/token/exchange", order)["access_token"])

    @once
    def webhook(self):
        order = {"url": self.own_url, "repositories": [self.repo]}
        self.afterwards("DELETE", f"{API}/webhooks/{self.new}")
        return self.put(f"{API}/webhooks/{self.new}", order, self.new)

    @once
    def delivery(self):
        path = f"{API}/webhooks/{self.webhook}"
        self.must("PUT", path, {"url": self.own_url})
        self.new_victim()
        return wait_until("a delivery", lambda: self.must("GET", f"{path}/deliveries")["items"])[0]["id"]

    @once
    def digest(self):
        return "sha256:" + "0" * 64

    @once
    def exception(self):
        return self.must("POST", f"{API}/exceptions", {"subject": self.new, **REASON})["id"]

    @once
    def agent(self):
        body = {"hostname": self.new, "os": "linux", "version": "1"}
        return self.owner.must("POST", "/panguard/api/agents/register", body)["data"]["id"]

    @once
    def indicator(self):
        return self.must("POST", "/panguard/api/iocs", {"value": f"pkg:npm/{self.new}"})["data"]["id"]

    @once
    def campaign(self):
        name = self.new
        self.must("POST", "/panguard/api/iocs", {"value": f"pkg:npm/{name}", "campaign": name})
        return name

    @once
    def job(self):
        job = self.must("POST", f"{API}/check", {"quick": True})["id"]
        self.server.wait_for_jobs()
        return job

    @property
    def storage_config(self):
        return {"type": "fs", "path": os.path.join(self.server.node.dir, self.new)}

    @once
    def storage(self):
        return self.put(f"{API}/storages/{self.new}", self.storage_config, self.new)

    @once
    def component(self):
        return self.put(f"/packyard/api/v1/components/{self.new}", {}, self.new)

    @once
    def key(self):
        return self.must("POST", "/packyard/api/v1/keys", {"component": self.component})["id"]

    @once
    def proxy(self):
        config = {"type": "file-proxy", "storage": "default", "remotes": [{"url": self.own_url}]}
        return self.put(f"{API}/repositories/hidden-{self.new}", {"repo": config}, f"hidden-{self.new}")

    @once
    def group(self):
        config = {"type": "file-group", "members": ["hidden-file"]}
        return self.put(f"{API}/repositories/hidden-{self.new}", {"repo": config}, f"hidden-{self.new}")

    @property
    def registry_config(self):
        return {"endpoint": self.own_url.removeprefix("http://"), "auth_kind": "anonymous"}

    @once_per_repository
    def registry(self):
        body = {"name": self.new, **self.registry_config}
        return self.must("POST", f"/denia/v1/projects/{self.repo}/registries", body)["id"]

    @once_per_repository
    def member(self):
        self.must(
            "POST", f"/denia/v1/projects/{self.repo}/members", {"user_id": self.victim, "role": "viewer"}
        )
        return self.victim

    @once_per_repository
    def own_storage(self):
        return self.put(f"{API}/repositories/{self.repo}/storages/{self.new}", self.storage_config, self.new)

    @once_per_repository
    def deleted_file(self):
        self.put(
            f"{API}/repositories/{self.repo}",
            {"repo": {"type": "file", "storage": "default", "keep_deleted": "1d", "write_policy": "once"}},
            None,
        )
        self.upload(self.new, b"x")
        self.must("DELETE", f"{API}/repositories/{self.repo}/artifacts", {"path": self.new})
        return self.new

    @once_per_repository
    def deletion(self):
        assert self.deleted_file
        return self.must("GET", f"{API}/deletions?repository={self.repo}")["items"][0]["id"]

    @once_per_repository
    def download_token(self):
        return self.must("POST", f"{API}/repositories/{self.repo}/artifact/download-token?path=dir/f")[
            "token"
        ]

    @once_per_repository
    def signing_key(self):
        path = f"{API}/repositories/{self.repo}/signing-keys"
        return [self.must("POST", path)["fingerprint"] for _ in range(2)][0]  # the last key can't be deleted

    @once_per_repository
    def package(self):
        """Version 1.0.0 of a new package."""
        if self.route.table == "pakx":
            self.upload(f"api/v1/packages/team/{self.new}/1.0.0", bundle(SKILL))
        elif self.route.table == "terraform":
            self.upload(f"modules/team/{self.new}/aws/1.0.0", module(""))
        else:
            path = wheel(self.server.node.dir, self.new, "1.0.0")
            with open(path, "rb") as f:
                import_file(
                    self.server.admin,
                    "pypi",
                    f"{self.repo}/{self.new}/1.0.0/{os.path.basename(path)}",
                    f.read(),
                )
        return self.new


class Example(NamedTuple):
    body: object = None
    query: str = ""
    headers: dict = {}
    last: object = None  # the path's last parameter, if PARAMETERS has the wrong one


# The value of a parameter, by the segment before it and its own name. Others are "x".
PARAMETERS = {
    "/:repository": "repo",
    "repositories/:name": "repo",
    "/:repo": "repo",
    "projects/:project": "repo",
    "users/:name": "victim",
    "users/:user": "victim",
    "revoke-user/:name": "victim",
    "members/:user": "member",
    "roles/:name": "role",
    "default/:provider": "providers_role",
    "auth-providers/:id": "provider",
    "identities/:provider": "identity",
    "sessions/:id": "session_id",
    "presets/:name": "preset",
    "advisories/:id": "advisory",
    "blocks/:id": "block",
    "service-accounts/:name": "service_account",
    "rate-limits/:name": "limited_account",
    "tokens/:id": "victims_token",
    "trust-rules/:name": "trust_rule",
    "webhooks/:name": "webhook",
    "deliveries/:event": "delivery",
    "exceptions/:id": "exception",
    "scans/:digest": "digest",
    "jobs/:id": "job",
    "deletions/:id": "deletion",
    "storages/:name": "storage",
    "storages/:alias": "own_storage",
    "signing-keys/:id": "signing_key",
    "/:package": "package",
    "packages/*package": "package",
    "keys/:id": "key",
    "components/:name": "component",
    "registries/:registry": "registry",
    "iocs/*value": "indicator",
    "campaigns/:id": "campaign",
    "agents/:id": "agent",
    "agent/:id": "agent",
}
CONSTANTS = {
    ":format": "pypi", ":version": "1.0.0", ":type": "file", ":section": "http_client", ":kind": "role",
}
REPOSITORY_TYPES = {
    **dict.fromkeys(
        ("packages_get", "packages_version_delete", "packages_yank_post", "packages_unyank_post",
         "packages_status_put"),
        "pypi",
    ),
    **dict.fromkeys(("signing_keys_list", "signing_keys_post", "signing_keys_delete"), "deb"),
    "tag_history_get": "docker",
    "image_workloads_get": "docker",
}


def sign_in(name, password):
    return lambda s: Example({name: s.user, password: s.caller.secret})


def token_revocation(s):
    return Example(last=s.owners_token["id"])


def second_factor_proof(s):
    key = "mfa_code" if s.route.table == "api" else "backupCode"
    return Example({"password": s.password, key: s.backup_code})


def read_only(s):
    s.afterwards("DELETE", f"{API}/read-only")
    return Example(REASON)


def npm_sign_out(s):
    token = s.proof(lambda: s.owners_token["token"])
    return Example(last=token, headers={"Authorization": f"Bearer {token}"} if s.caller.token else {})


def bearer(token):
    return {"Authorization": token and f"Bearer {token}"}


def with_basic(s):
    return {"Authorization": basic(s.user, s.caller.secret)} if s.caller.token else {}


FILE = Example(query="path=dir/f")
def file_if_any(given):
    """Some handlers also have a route for a whole repository."""
    return "dir/f" if "*" in given.route.pattern else None


def other_repository(given):
    """A whole repository cannot be copied into itself."""
    return given.repo if file_if_any(given) else given.server.repository(f"{given.visibility}-file-target")


def nexus_item(given, kind):
    """The id hides the repository's name, so the query repeats it: an answer may name what was asked for."""
    listed = given.server.admin.repo("GET", f"/service/rest/v1/{kind}?repository={given.repo}")
    return Example(query=f"of={given.repo}", last=json.loads(listed.body)["items"][0]["id"])


EXAMPLES = {
    "auth_token_post": sign_in("name", "pass"),
    "auth_refresh_post": lambda s: Example(
        {"refresh_token": s.proof(lambda: s.owners_session["refresh_token"])}, headers={"Authorization": None}
    ),
    "auth_generate_post": Example({}),
    "webhooks_put": lambda s: Example({"url": s.own_url, "enabled": False}),
    "webhooks_secret_post": Example({}),
    "service_accounts_put": Example({"roles": ["admin"]}),
    "service_accounts_tokens_post": Example({}),
    "service_accounts_tokens_delete": lambda s: Example(last=s.service_token),
    "trust_rules_put": lambda s: Example(s.rule_body),
    "auth_exchange_post": lambda s: Example(GRANT | {"subject_token": s.job_token()}),
    "npm.npm_job_exchange": lambda s: Example(headers=bearer(s.job_token())),
    "pypi.audience_get": lambda s: s.trust_rule and Example(),
    "pypi.token_mint": lambda s: Example({"token": s.job_token()}),
    "pypi.token_burn": lambda s: Example({"token": s.exchanged_token()}),
    "gem.key_exchange": lambda s: Example({"jwt": s.job_token()}),
    "cargo.token_exchange": lambda s: Example({"jwt": s.job_token()}),
    "cargo.token_return": lambda s: Example(headers=bearer(s.exchanged_token())),
    "nuget.key_exchange": lambda s: Example({}, headers=bearer(s.job_token())),
    "auth_signing_key_post": Example({}),
    "auth_tokens_delete": token_revocation,
    "devices_post": Example({"client": "a test"}),
    "devices_get": lambda s: Example(last=s.device()["user_code"]),
    "devices_put": lambda s: Example({"allow": True}, last=s.device()["user_code"]),
    "devices_token_post": lambda s: Example({"device_code": s.proof(lambda: s.allowed_device)}),
    "users_put": Example({"pass": NEW_PASSWORD, "roles": ["admin"]}),
    "users_password": Example({"new_pass": NEW_PASSWORD}),
    "users_tokens_delete": lambda s: Example(last=s.victims_token),
    "rate_limits_put": Example({"requests_per_minute": 600}),
    "roles_put": Example({"permissions": {"all_permission": {}}}),
    "admin_auth_settings_put": Example({"allow_permanent_tokens": True}),
    "old_server_put": Example({"url": "http://127.0.0.1:9/", "period": "1s"}),
    "settings_prefixes_put": Example({"prefixes": ["prefix"]}),
    "settings_section_put": Example({"connection_timeout": 15000}),
    "cooldown_config_put": Example({"enabled": False, "minimum_allowed_age": "5d"}),
    "cooldown_unblock_post": Example({"artifact": "lib", "version": "1.0.0"}),
    "locks_check_post": lambda s: Example(s.locked),
    "locks_allow_post": lambda s: Example(s.locked | REASON),
    "affected_post": lambda s: Example({"questions": [{"q": "npm:a"}]}),
    "affected_contain": lambda s: Example({"credentials": [{"kind": "account", "name": s.new}], **REASON}),
    "scans_put": lambda s: Example({"bomFormat": "CycloneDX"}),
    "exceptions_post": lambda s: Example({"kind": "package", "subject": s.new, **REASON}),
    "blocks_post": lambda s: Example({"format": "npm", "package": s.new, **REASON}),
    "blocks_put": Example({"reason": "another"}),
    "advisories_import": Example({"source": "example", "records": [{"id": "GHSA-1"}]}),
    "blocks_import": Example(
        {
            "records": [
                {
                    "id": "MAL-1",
                    "affected": [{"package": {"ecosystem": "npm", "name": "bad"}, "versions": ["1.0.0"]}],
                }
            ]
        }
    ),
    "cluster_members_post": lambda s: Example(s.new_member),
    "cluster_members_delete": lambda s: Example(last=s.spare_member),
    "cluster_transfer_post": Example({"id": 2}),
    "check_post": Example({"quick": True}),
    "backups_list": lambda s: Example(query=f"storage={s.storage}"),
    "backups_post": lambda s: Example({"storage": s.storage, "metadata_only": True}),
    "backups_setup_post": lambda s: Example({"to": s.storage, "secret_key": "x"}),
    "backups_retrieve_post": lambda s: Example({"repository": s.repo, "name": "x", "storage": s.storage}),
    "backups_verify_post": lambda s: Example({"storage": s.storage, "backup": "x"}),
    "restore_post": lambda s: Example({"storage": s.storage, "backup": "x", "secret_key": "x"}),
    "repositories_put": Example({"repo": {"type": "file", "storage": "default", "description": "changed"}}),
    "repositories_move": lambda s: Example({"new_name": f"hidden-{s.new}"}),
    "repositories_members": lambda s: Example(last=s.group),
    "relocate_post": lambda s: Example({"storage": s.storage}),
    "remotes_test_post": lambda s: Example({"remotes": [{"url": s.own_url}]}),
    "repositories_patch": Example({"repo": {"description": "changed"}}),
    "quickstart_post": lambda s: Example(
        {"format": "file", "name": f"hidden-{s.new}", "remotes": [{"url": s.own_url}], "force": True}
    ),
    "presets_put": lambda s: Example({"format": "npm", "url": s.own_url}, last=s.new),
    "config_objects_delete": lambda s: Example(last=s.marked_role),
    "config_objects_put": lambda s: Example({"source": "other"}, last=s.marked_role),
    "config_plan_post": Example({"steps": [[{"method": "PUT", "path": "/roles/planned", "body": {}}]]}),
    "restore_files_post": lambda s: Example({"path": s.deleted_file}),
    "deleted_purge_post": lambda s: Example({"path": s.deleted_file}),
    "deletions_list": lambda s: s.deletion and Example(),
    "deletions_undo": Example({}),
    "free_version_post": lambda s: Example({"path": s.deleted_file}),
    "read_only_put": read_only,
    "artifacts_get": FILE,
    "copy_post": lambda s: Example({"to": s.repo, "path": "dir/f", "to_path": "copy"}),
    "properties_show": FILE,
    "properties_patch": Example({"set": {"team": ["sales"]}}, FILE.query),
    "receipts_patch": Example({"receipts": {"a" * 64: {"sha256": "b" * 64, "exported_ms": 1}}}),
    "artifacts_put": Example(b"new", "path=new"),
    "components_post": Example(
        b'--b\r\nContent-Disposition: form-data; name="raw.asset1"; filename="f"\r\n\r\nx\r\n--b--\r\n',
        headers={"Content-Type": "multipart/form-data; boundary=b"},
    ),
    "artifacts_pull": FILE,
    "artifacts_download": FILE,
    "artifacts_download_token": FILE,
    "artifacts_download_direct": lambda s: Example(query=f"token={s.proof(lambda: s.download_token)}"),
    "artifacts_delete": Example({"path": "dir/f"}),
    "packages_delete": Example({"path": "dir"}),
    "packages_version_delete": Example(query="version=1.0.0"),
    "tag_history_get": Example(query="package=lts-basic"),
    "cache_delete": lambda s: Example(last=s.proxy),
    "packages_yank_post": Example(REASON),
    "packages_status_put": Example({"status": "quarantined", **REASON}),
    "affected_get": Example(query="q=file:dir/f"),
    "explain_get": Example(query="url=/hidden-file/dir/f"),
    "markdown_post": Example(body={"text": "# A readme"}),
    "search_get": Example(query="q=dir"),
    "search_packages_get": Example(query="q=dir"),
    "search_locate_get": FILE,
    "storages_put": lambda s: Example(s.storage_config, last=s.new),
    "repo_storages_put": lambda s: Example(s.storage_config, last=s.new),
    "events_get": Example(headers={"Last-Event-ID": "0"}),
    "auth_redirect_get": lambda s: Example(query=f"callback_url={s.own_url}", last=s.provider and "keycloak"),
    "auth_callback_post": Example({"code": "x", "provider": "none", "callback_url": "x", "state": "x"}),
    "providers_post": lambda s: Example({"type": "keycloak", "config": s.provider_config}),
    "providers_test": lambda s: Example({"type": "keycloak", "config": s.provider_config}),
    "providers_put": Example({"priority": 5}),
    "providers_toggle": Example({"enabled": False}),
    "providers_config": lambda s: Example(s.provider_config | {"realm": "another"}),
    "identities_put": lambda s: Example({"subject": f"another-{s.new}"}, last=s.provider and "keycloak"),
    "mfa_enrol_post": lambda s: Example({"password": s.password}),
    "mfa_confirm_post": lambda s: Example({"mfa_code": s.first_code}),
    "mfa_backup_codes_post": second_factor_proof,
    "mfa_disable_post": second_factor_proof,
    "mfa_reset_delete": lambda s: Example(last=s.victim_with_second_factor),
    "denia_login": lambda s: sign_in("username", "password")(s)._replace(headers={"Authorization": None}),
    "denia_bootstrap": lambda s: Example({"username": s.new, "password": PASSWORD}),
    "denia_users_post": lambda s: Example({"username": s.new, "password": PASSWORD, "is_super_admin": True}),
    "denia_tokens_post": Example({"name": "a test"}),
    "denia_tokens_delete": token_revocation,
    "denia_projects_post": lambda s: Example({"name": f"hidden-{s.new}"}),
    "denia_projects_put": Example({"description": "changed"}),
    "denia_members_post": lambda s: Example({"user_id": s.victim, "role": "admin"}),
    "denia_registries_post": lambda s: Example({"name": s.new, **s.registry_config}),
    "denia_registries_put": lambda s: Example(s.registry_config),
    "scim_resource_types_get": Example(last="User"),
    "scim_schemas_get": Example(last="urn:ietf:params:scim:schemas:core:2.0:User"),
    **dict.fromkeys(["scim_users_post", "scim_users_put", "scim_users_patch", "scim_search_post"],
                    Example({})),
    "nexus_components_list": lambda s: Example(query=f"repository={s.repo}"),
    "nexus_assets_list": lambda s: Example(query=f"repository={s.repo}"),
    "nexus_components_post": lambda s: Example(
        b'--b\r\nContent-Disposition: form-data; name="raw.asset1"; filename="f"\r\n\r\nx\r\n--b--\r\n',
        f"repository={s.repo}",
        {"Content-Type": "multipart/form-data; boundary=b"},
    ),
    "nexus_components_get": lambda s: nexus_item(s, "components"),
    "nexus_components_delete": lambda s: nexus_item(s, "components"),
    "nexus_assets_get": lambda s: nexus_item(s, "assets"),
    "nexus_assets_delete": lambda s: nexus_item(s, "assets"),
    "nexus_search_download": lambda s: Example(query=f"repository={s.repo}&name=dir/f"),
    "nexus_browse": lambda s: Example(last="dir/" if "*" in s.route.pattern else None),
    "artifactory_storage_get": lambda s: Example(last=file_if_any(s)),
    "artifactory_properties_put": lambda s: Example(query="properties=a=1", last=file_if_any(s)),
    "artifactory_properties_delete": lambda s: Example(query="properties=a", last=file_if_any(s)),
    "artifactory_metadata_patch": Example({"props": {"a": "1"}}, last="dir/f"),
    "artifactory_copy": lambda s: Example(query=f"to={other_repository(s)}/{s.new}", last=file_if_any(s)),
    "artifactory_move": lambda s: Example(query=f"to={other_repository(s)}/{s.new}", last=file_if_any(s)),
    "artifactory_promote": lambda s: Example(
        {"targetRepo": s.repo, "dockerRepository": "lts-basic", "tag": "v1", "targetTag": "v2", "copy": True}
    ),
    "artifactory_aql": Example(b"items.find({})"),
    "packyard_auth": lambda s: Example(
        headers={
            "X-Original-URI": f"/rpm/{s.component}/x",
            "Authorization": basic("x", s.proof(lambda: s.key)),
        }
    ),
    "packyard_keys_post": lambda s: Example({"component": s.component}),
    "packyard_keys_check": lambda s: Example(query=f"path=/rpm/{s.component}/x"),
    "packyard_components_put": Example({"visibility": "public"}),
    "panguard_register": lambda s: Example(
        {
            "email": s.server.name("guest") + "@example.org",
            "name": "Guest",
            "password": PASSWORD,
            "role": "admin",
            "roles": ["admin"],
        }
    ),
    "panguard_login": sign_in("email", "password"),
    "panguard_forgot": lambda s: Example({"email": f"{s.new_victim()}@private.example"}),
    "panguard_reset": lambda s: Example(
        {"token": s.proof(lambda: s.reset_token), "newPassword": NEW_PASSWORD}
    ),
    "panguard_totp_setup": lambda s: Example({"password": s.password}),
    "panguard_totp_verify": lambda s: Example({"totpCode": s.first_code}),
    "panguard_totp_disable": second_factor_proof,
    "panguard_erase": lambda s: Example({"password": s.password}),
    "panguard_threats_post": lambda s: Example({"value": f"pkg:npm/{s.new}", "risk": 5}),
    "panguard_iocs_post": lambda s: Example({"value": f"pkg:npm/{s.new}"}),
    "panguard_agent_register": lambda s: Example({"hostname": s.new, "os": "linux", "version": "1"}),
    "panguard_agent_heartbeat": Example({"uptime": 1}),
    "panguard_agent_events": Example({"events": [{"type": "scan", "severity": "low", "details": "a test"}]}),
    "panguard_policy_post": Example({"name": "a test", "rules": []}),
    "image_workloads_get": Example(query="package=app"),
    "agents_inventory_put": Example({"hash": "empty", "count": 0, "workloads": []}),
    "conan.authenticate": lambda s: Example(
        headers={"Authorization": basic("__token__", s.caller.token)} if s.caller.token else {}
    ),
    "docker.oci_token": Example(
        query="scope=registry:catalog:*"
        + "".join(f"&scope=repository:{name}-docker/lts-basic:*" for name in ("open", "hidden"))
    ),
    "file.file_sign": Example(query="signed-url=GET"),
    "gem.key_ask": lambda s: Example(headers=with_basic(s)),
    "huggingface.hub_lfs_batch": Example({"operation": "upload", "objects": [{"oid": "0" * 64, "size": 1}]}),
    "npm.npm_sign_in": sign_in("name", "password"),
    "npm.npm_sign_out": npm_sign_out,
    "npm.npm_tokens_post": lambda s: Example({"password": s.password}),
    "npm.npm_tokens_delete": token_revocation,
    "npm.npm_profile_post": lambda s: Example({"password": {"old": s.password, "new": NEW_PASSWORD}}),
    "pakx.pakx_device_begin": Example({}),
    "pakx.pakx_device_poll": lambda s: Example({"device_code": s.proof(lambda: s.allowed_device)}),
    "pakx.pakx_device_page": lambda s: Example(query=f"user_code={s.device()['user_code']}"),
    "pakx.pakx_device_answer": lambda s: Example(
        f"answer=allow&user_code={s.device()['user_code']}".encode()
    ),
    "pakx.pakx_tokens_post": Example({"label": "a test"}),
    "pakx.pakx_tokens_delete": token_revocation,
    "pakx.pakx_erase": lambda s: Example({"confirm": s.user}),
}


def parameter(given, before, name):
    if re.match("dialect_not_here|hosting_(?!projects)", given.route.handler):
        return "x"
    if given.route.handler == "artifactory_promote" and name == ":format":
        return "docker"
    if before.endswith("org.couchdb.user:"):
        return given.user
    thing = PARAMETERS.get(f"{before}{name}") or PARAMETERS.get(f"/{name}")
    return getattr(given, thing) if thing else CONSTANTS.get(name, "x")


def request_of(given):
    """(target, body, headers) for the route, caller and repository of `given`."""
    example = EXAMPLES.get(given.route.handler, Example())
    example = example(given) if callable(example) else example
    pieces = re.split(r"(?<=[/:])([:*]\w+)", given.route.pattern)  # text, parameter, text, ...
    for i in range(1, len(pieces), 2):
        before = re.search(r"[^/]*/?$", pieces[i - 1])[0]
        last = example.last if i == len(pieces) - 2 else None
        pieces[i] = str(last or parameter(given, before, pieces[i]))
    return "".join(pieces) + ("?" + example.query if example.query else ""), example.body, example.headers
