# SPDX-License-Identifier: Apache-2.0
"""A plan runs the real handlers, so no step may stop the node, change anything or show a secret."""

import json

import pytest
from config_site import CONFIG_READER, EVERY_KIND, SECRET, act_as_user, between, new_site, site

__all__ = ["between", "new_site", "site"]

NAMES = {
    "repositories": ["own", "proxy", "all", "files"],
    "users": ["007", "ci", "admin", "dora"],
    "roles": ["team", "admin", "oidc"],
    "service-accounts": ["ci", "007"],
    "storages": ["disk", "bucket", "default"],
    "trust-rules": ["release"],
    "webhooks": ["chat"],
    "presets": ["mirror"],
}
ODD_NAMES = ["new", "%ff", "%00", "..", "a%2Fb", "ä" * 200, "a" + "ä" * 60, "-1", "9" * 30, " \n"]
ODD_VALUES = [None, True, False, 0, -1, 2**62, "", "***", "own", "1d", "a" + "ä" * 200]
ODD_VALUES += [[], [None], ["own"], {}]


def variants(value):
    """`value` with one part replaced or left out."""
    if isinstance(value, dict):
        for key, inner in value.items():
            yield {other: value[other] for other in value if other != key}
            yield from (value | {key: odd} for odd in [*ODD_VALUES, *variants(inner)])
    elif isinstance(value, list) and value:
        yield value + value
        yield from ([odd, *value[1:]] for odd in [*ODD_VALUES, *variants(value[0])])


def odd_requests(admin):
    names = NAMES | {"settings": list(admin.must("GET", "/settings"))}
    for pattern, methods in admin.must("GET", "/openapi.json")["paths"].items():
        parts = pattern.split("/")[3:]
        for method, operation in methods.items():
            if '"name": "dry_run"' not in json.dumps(operation):
                continue
            schema = operation.get("requestBody", {}).get("content", {}).get("application/json", {})
            keys = dict.fromkeys(schema.get("schema", {}).get("properties", {}))
            body = {"package": "npm:a", "reason": "r"} if "package" in keys else {}
            known = names.get(parts[0], ["1", "2"])
            for name in known + ODD_NAMES if "{" in pattern else known[:1]:
                fill = iter([name, "private"])
                path = "".join("/" + (next(fill) if "{" in part else part) for part in parts)
                request = {"method": method.upper(), "path": path}
                if name in known and method == "put" and (shown := admin.api("GET", path)).status == 200:
                    body = shown.json()
                yield request
                yield request | {"body": body}
                yield request | {"body": body, "path": path + "?dry_run=false", "if_match": "*"}
                if name in known:
                    added = [body | {key: odd} for key in keys if key not in body for odd in ODD_VALUES]
                    yield from (request | {"body": odd} for odd in [*variants(body), *added])
    for method in ("GET", "HEAD", "", "put", "OPTIONS"):
        for path in ("", "?", "//", "/%", "/users/007", "/roles/a?%ff=%", "/config/plan", "/a" * 900):
            yield {"method": method, "path": path}


@pytest.mark.long
@pytest.mark.parametrize("caller", ["administrator", "reader"])
def test_odd_steps(site, caller):
    site.apply(EVERY_KIND)
    files = {"type": "file", "storage": "default", "keep_deleted": "7d"}
    site.admin.must("PUT", "/repositories/files", {"repo": files})
    for name in "ab":
        site.admin.put(f"/files/{name}", name.encode())
    site.admin.repo("DELETE", "/files/b")
    reader = act_as_user(site, CONFIG_READER)
    client = reader if caller == "reader" else site.admin
    before, requests = (site.export(), site.audited()), list(odd_requests(site.admin))
    refused = {"method": "PUT", "path": "/nothing"}  # undoes its step
    for steps in ([[request, refused] for request in requests], [[request] for request in requests[::7]]):
        for first in range(0, len(steps), 200):
            some = steps[first : first + 200]
            answers = client.must("POST", "/config/plan", {"steps": some, "preview": True})["answers"]
            assert not [pair for pair in zip(some, answers, strict=True) if pair[1]["status"] >= 500]
            assert SECRET[6:16] not in json.dumps(answers)
    for steps in ([[]], [None], [[None]], [[{}]], [[refused] * 5], [[refused | {"path": None}]]):
        assert client.api("POST", "/config/plan", {"steps": steps, "preview": True}).status == 400, steps
    assert (site.export(), site.audited()) == before
    assert site.admin.repo("GET", "/files/a").body == b"a"
