# SPDX-License-Identifier: Apache-2.0
"""Every row of api/routes.def gets misspelled, mistyped, empty and repeated input, made from openapi.json."""

import json
import re
from urllib.parse import unquote

import pytest

from pantera import PASSWORD
from route_examples import API, RouteObjects, request_of
from route_fixture import ROUTES, server, tidy_up

__all__ = ["server"]

STRICT = {"Prefer": "handling=strict"}
VALUES = {"string": "text", "integer": 7, "number": 1.5, "boolean": True, "array": [[]], "object": {"a": {}}}
# RFC 8693 demands that its form ignores unknown keys, an upload is not JSON, and a scan is CycloneDX.
OWN_BODY = ("auth_exchange_post", "artifacts_put", "components_post", "scans_put")
# Apart from reads, only these ignore an unknown key. They belong to signing in, or change nothing.
TOLERANT = {
    "auth_token_post", "auth_exchange_post", "auth_refresh_post", "auth_callback_post", "devices_post",
    "mfa_enrol_post", "mfa_confirm_post",
    "devices_token_post", "remotes_test_post", "providers_test", "affected_post", "markdown_post",
}


@pytest.fixture(scope="module")
def document(server):
    return server.admin.must("GET", f"{API}/openapi.json")


def resolved(document, schema):
    reference = schema.get("allOf", [schema])[0].get("$ref")
    if not reference:
        return schema
    if schema.get("x-keys-by-type"):
        return {"type": "object"}
    base = resolved(document, document["components"]["schemas"][reference.split("/")[-1]])
    return base | schema | {"properties": base.get("properties", {}) | schema.get("properties", {})}


def warnings_of(response):
    answer = json.loads(response.body) if response.body.startswith(b"{") else {}
    return answer.get("warnings", []) + [unquote(w) for w in response.headers.get_all("Pantera-Warning", [])]


class Trial:
    """Sends variations of the request that succeeds."""

    def __init__(self, given, document):
        self.given, self.route, self.document = given, given.route, document
        request_of(given)  # can replace the owner's tokens
        given.caller = given.owner
        self.target, self.body, self.headers = request_of(given)
        path = re.sub(r"[:*](\w+)", r"{\1}", self.route.pattern)
        self.if_tolerant = STRICT if self.route.method == "GET" or self.route.handler in TOLERANT else {}
        self.operation = document["paths"][path][self.route.method.lower()]

    def send(self, body=None, query="", headers=None, target=None):
        target = target or self.target
        if query:
            target += ("&" if "?" in target else "?") + query
        body = self.body if body is None else body
        return self.given.caller.api(self.route.method, target, body, self.headers | (headers or {}))

    def refuses(self, field, **changes):
        response = self.send(**changes)
        assert response.status == 400, (changes, response.status, response.body)
        assert json.loads(response.body).get("field") == field, (changes, response.body)

    def try_query(self):
        self.refuses("colour", query="colour=red", headers=self.if_tolerant)
        for parameter in self.operation.get("parameters", []):
            name, schema = parameter["name"], parameter["schema"]
            if parameter["in"] == "query":
                self.refuses(name, query=f"{name}=1&{name}=2", headers=STRICT)
                for value in ("", "abc") if schema["type"] != "string" else ():
                    self.refuses(name, query=f"{name}={value}", headers=STRICT)

    def try_empty_names(self):
        segments = self.target.split("/")
        for i, part in enumerate(self.route.pattern.split("/")):
            if part.startswith((":", "*")):
                response = self.send(target="/".join([*segments[:i], "", *segments[i + 1:]]))
                assert response.status in (400, 404, 405), (part, response.status)

    def try_body(self):
        body = self.body or {}
        self.refuses("colour", body=body | {"colour": "red"}, headers=self.if_tolerant)
        content = self.operation.get("requestBody", {}).get("content", {})
        schema = resolved(self.document, content.get("application/json", {}).get("schema", {}))
        if "dry_run" not in schema.get("properties", {}):
            self.refuses("dry_run", body=body | {"dry_run": True}, headers=self.if_tolerant)
        for key, member in schema.get("properties", {}).items():
            member = resolved(self.document, member)
            if not member.get("readOnly") and key != "permissions":  # a role's body may be the permissions
                self.try_member(body, key, member, key in schema.get("required", []))

    def try_member(self, body, key, member, is_required):
        others = {name: value for name, value in body.items() if name != key}
        for kind, value in VALUES.items():
            if kind not in member.get("type", "string"):
                self.refuses(key, body=body | {key: value}, headers=STRICT if member.get("x-lenient") else {})
        for wrong in {key + key[-1], key.upper(), key[1] + key[0] + key[2:], key.replace("_", "-")} - {key}:
            self.refuses(wrong, body={wrong: "x"} | body, headers=self.if_tolerant)
        if is_required:
            self.refuses(key, body=others)
        if member.get("minLength"):
            self.refuses(key, body=body | {key: ""})
        assert self.send(body=f'{{"{key}": null, "{key}": null}}'.encode()).status == 400


@pytest.mark.parametrize("route", [route for route in ROUTES if route.table == "api"], ids=str)
def test_wrong_input_is_named_and_changes_nothing(server, document, route):
    given, first = RouteObjects(server, route), server.audit()[0]["seq"]
    try:
        trial = Trial(given, document)
        prepared = server.audit()[0]["seq"]
        trial.try_query()
        if route.method != "GET":
            trial.refuses("dry_run", query="dry_run=yes", headers=trial.if_tolerant)
            trial.try_empty_names()
            if route.handler not in OWN_BODY:
                trial.try_body()
            if "x-object" in trial.operation:
                assert json.loads(trial.send(query="dry_run=true").body)["dry_run"] is True
                if ":" in route.pattern:
                    assert trial.send(headers={"If-Match": '"another"'}).status == 412
        # Changes of members are logged after their answer, so those rows can be of an earlier request.
        assert [row for row in server.audit(prepared) if row["resource_type"] != "cluster"] == []

        if trial.if_tolerant:
            response = trial.send(query="colour=red")
            assert response.status != 400, response.body
            if route.method != "GET" and response.status < 300 and route.handler not in OWN_BODY:
                assert any("'colour'" in warning for warning in warnings_of(response))
    finally:
        tidy_up(given, server.audit(first))


READABLE = {route.pattern for route in ROUTES if route.method == "GET"}
# Their GET returns something other than the document that they write, such as a preview or a list.
NOT_A_DOCUMENT = ("artifacts_put", "devices_put", "properties_patch", "read_only_put", "repositories_move",
                  "scans_put", "receipts_patch")


@pytest.mark.parametrize("route", [
    route for route in ROUTES if route.table == "api" and route.method in ("PUT", "PATCH")
    and route.pattern in READABLE and route.handler not in NOT_A_DOCUMENT], ids=str)
def test_what_a_get_returns_can_be_sent_back(server, document, route):
    given, first = RouteObjects(server, route), server.audit()[0]["seq"]
    try:
        trial = Trial(given, document)
        assert trial.send().status < 300
        read = given.caller.api("GET", trial.target)
        assert read.status == 200, read.body
        response = trial.send(body=json.loads(read.body), headers=STRICT)
        assert response.status < 300, response.body
    finally:
        tidy_up(given, server.audit(first))


def test_sending_the_old_server_back_keeps_its_period(make_node):
    admin, path, url = make_node().admin(), "/old-server", "http://127.0.0.1:9/"
    admin.must("PUT", path, admin.must("GET", path))
    assert admin.api("PUT", path, {"url": url}).status == 400
    admin.must("PUT", path, {"url": url, "period": "1d"})
    shown = admin.must("GET", path)
    admin.must("PUT", path, shown)
    assert admin.must("GET", path) == shown
    admin.must("DELETE", path)
    admin.must("PUT", path, shown)
    assert not admin.must("GET", path)["active"]


def test_a_provider_can_be_sent_back_to_its_toggle(make_node):
    admin = make_node().admin()
    config = {"url": "ldaps://127.0.0.1:9", "user-base": "dc=example"}
    made = admin.must("POST", "/auth-providers", {"type": "ldap", "config": config})
    path = f"/auth-providers/{made['id']}"
    disabled = admin.must("GET", path) | {"enabled": False}
    admin.must("PUT", f"{path}/toggle", disabled)
    assert admin.must("GET", path) == disabled


def test_a_listed_rate_limit_can_be_sent_back(server):
    server.admin.must("PUT", f"{API}/rate-limits/admin", {"requests_per_minute": 100_000})
    (listed,) = server.admin.must("GET", f"{API}/rate-limits")["items"]
    server.admin.must("PUT", f"{API}/rate-limits/admin", listed)
    server.admin.must("DELETE", f"{API}/rate-limits/admin")


@pytest.mark.parametrize("method, path, body, field", [
    ("POST", "/auth/token/generate", {"repository": "open-file"}, "repository"),
    ("POST", "/auth/token/generate", {"repos": ["open-file"]}, "repos"),
    ("POST", "/auth/token/generate", {"lable": "ci"}, "lable"),
    ("POST", "/auth/token/generate", {"scopes": ["read"]}, "scopes"),
    ("POST", "/auth/token/generate", {"expires_in": 60}, "expires_in"),
    ("POST", "/auth/token/generate?repositories=open-file", {}, "repositories"),
    ("PUT", "/users/new", {"pass": PASSWORD, "enable": False}, "enable"),
    ("PUT", "/users/new", {"pass": PASSWORD, "active": False}, "active"),
    ("PUT", "/users/new", {"pass": PASSWORD, "disabled": True}, "disabled"),
    ("DELETE", "/repositories/open-file/packages", {"path": "dir", "version": "1"}, "version"),
    ("DELETE", "/repositories/open-file/cache", {"path": "dir"}, "path"),
    ("DELETE", "/repositories/open-file/cache?path=", None, "path"),
    ("DELETE", "/repositories/open-file?path=dir", None, "path"),
    ("DELETE", "/repositories/open-file", {"dry_run": True}, "dry_run"),
    ("POST", "/retention", b"dry_run=true", "dry_run"),
    ("POST", "/retention", b"'{dry_run:true}'", "dry_run"),
    ("POST", "/retention", {"options": {"dry_run": True}}, "options"),
    ("DELETE", "/repositories/open-file?only_if_empty=true", None, "only_if_empty"),
    ("DELETE", "/repositories/open-file?delete_files=false", None, "delete_files"),
    ("POST", "/auth/token/generate", {"allowedRepositories": ["open-file"]}, "allowedRepositories"),
    ("POST", "/retention?repository=open-file", None, "repository"),
    ("POST", "/cluster/transfer", {"idd": 2}, "idd"),
    ("PUT", "/read-only", {"dryRun": True}, "dryRun"),
    ("PUT", "/read-only", {"repository": "open-file"}, "repository"),
    *[("POST", "/auth-providers", {"type": "oidc", "config": {key: value}}, f"config.{key}{place}")
      for key, value, place in (("callback-urls", [7], "[0]"), ("group-roles", {"g": 7}, ".g"),
                                ("group-roles", ["g"], "[0]"), ("group-roles", [{"g": [[]]}], "[0].g[0]"))],
    # The schema cannot see these mistakes.
    ("PUT", "/users/new", {"pass": PASSWORD, "roles": ["admin", "missing"]}, "roles[1]"),
    ("PUT", "/repositories/new", {"repo": {"type": "file", "storage": "missing"}}, "repo.storage"),
    ("PUT", "/repositories/new",
     {"repo": {"type": "file-proxy", "storage": "default",
               "remotes": [{"url": "https://first.example"}, {"url": "second"}]}},
     "repo.remotes[1]"),
    ("PUT", "/repositories/new", {"repo": {"type": "file"}}, "repo.storage"),
    ("PUT", "/repositories/new",
     {"repo": {"type": "file", "storage": "default",
               "retention": [{"older_than": "9d"}, {"older_than": "x"}]}},
     "repo.retention[1].older_than"),
])
def test_a_limit_or_a_mistake_is_not_ignored(server, method, path, body, field):
    response = server.admin.api(method, API + path, body)
    assert (response.status, json.loads(response.body).get("field")) == (400, field), response.body


@pytest.mark.parametrize("method, path, body, key", [
    ("GET", "/users?colour=red", None, "colour"),
    ("GET", "/users?size=many", None, "size"),
])
def test_harmless_input_gets_a_warning(server, method, path, body, key):
    response = server.admin.api(method, API + path, body)
    assert response.status < 300 and f"'{key}'" in warnings_of(response)[0], response.body
