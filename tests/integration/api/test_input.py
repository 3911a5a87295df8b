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
        self.refuses("colour", query="colour=red", headers=STRICT)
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
        self.refuses("dryRun", body=body | {"dryRun": True})
        self.refuses("colour", body=body | {"colour": "red"}, headers=STRICT)
        content = self.operation.get("requestBody", {}).get("content", {})
        schema = resolved(self.document, content.get("application/json", {}).get("schema", {}))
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
            if not member.get("x-harmless"):
                assert self.send(body=others | {wrong: "x"}).status == 400, wrong
            self.refuses(wrong, body={wrong: "x"} | body, headers=STRICT)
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
            trial.refuses("dry-run", query="dry-run=true")
            trial.refuses("dry_run", query="dry_run=yes")
            trial.try_empty_names()
            if route.handler not in OWN_BODY:
                trial.try_body()
            if "x-object" in trial.operation:
                assert json.loads(trial.send(query="dry_run=true").body)["dry_run"] is True
                if ":" in route.pattern:
                    assert trial.send(headers={"If-Match": '"another"'}).status == 412
        # Changes of members are logged after their answer, so those rows can be of an earlier request.
        assert [row for row in server.audit(prepared) if row["resource_type"] != "cluster"] == []

        response = trial.send(query="colour=red")  # as a program for an earlier release may
        assert response.status != 400, response.body
        if route.method != "GET" and response.status < 300 and route.handler not in OWN_BODY:
            assert any("'colour'" in warning for warning in warnings_of(response))
    finally:
        tidy_up(given, server.audit(first))


@pytest.mark.parametrize("method, path, body, field", [
    ("POST", "/auth/token/generate", {"repository": "open-file"}, "repository"),
    ("POST", "/auth/token/generate", {"repos": ["open-file"]}, "repos"),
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
    ("POST", "/auth/token/generate", {"lable": "ci"}, "lable"),
    ("POST", "/auth/token/generate", {"description": "ci"}, "description"),
    ("POST", "/auth/token/generate", {"dry_run": False}, "dry_run"),
    ("PUT", "/users/harmless", {"pass": PASSWORD, "disabled": False}, "disabled"),
    ("PUT", "/roles/harmless", {"permissions": {}, "description": "x"}, "description"),
    ("DELETE", "/repositories/open-file/read-only", {"repository": "open-file"}, "repository"),
    ("PUT", "/roles/harmless", {"permissions": {}, "tags": ["a"], "version": 1}, "tags"),
    ("GET", "/users?size=many", None, "size"),
])
def test_harmless_input_gets_a_warning(server, method, path, body, key):
    response = server.admin.api(method, API + path, body)
    assert response.status < 300 and f"'{key}'" in warnings_of(response)[0], response.body
