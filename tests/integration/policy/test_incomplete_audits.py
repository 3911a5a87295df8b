# SPDX-License-Identifier: Apache-2.0
"""An upstream's 403 lets a build go on, but no audit takes it for "no advisories"."""

import json

import pytest

ADVISORY = "https://advisories.example/1"
AUDITS = {
    "nuget": ("GET", "vulnerabilities/all.json", None),
    "php": ("POST", "security-advisories.json", b"packages[]=a/lib"),
}
EVERY_AUDIT = AUDITS | {
    "npm": ("POST", "-/npm/v1/security/advisories/bulk", b'{"lib": ["1.0.0"]}'),
    "pub": ("GET", "api/packages/lib/advisories", None),
}


def offer_advisories(bench, kind, folder):
    """Returns the paths that an audit needs from this upstream."""
    url = f"{bench.up.url}/{folder}"
    documents = {
        "nuget": {
            "index.json": {
                "version": "3.0.0",
                "resources": [{"@type": "VulnerabilityInfo/6.7.0", "@id": f"{url}/pages.json"}],
            },
            "pages.json": [{"@name": "all", "@id": f"{url}/page.json", "@updated": "2026-01-01T00:00:00Z"}],
            "page.json": {"lib": [{"url": ADVISORY, "severity": 2, "versions": "[1.0.0, )"}]},
        },
        "php": {
            "packages.json": {
                "metadata-url": "/p2/%package%.json",
                "security-advisories": {"api-url": f"{url}/api"},
            },
            "api": {"advisories": {"a/lib": [{"link": ADVISORY}]}},
        },
        "npm": {"-/npm/v1/security/advisories/bulk": {"lib": [{"url": ADVISORY}]}},
        "pub": {"api/packages/lib/advisories": {"advisories": [{"id": ADVISORY}]}},
    }[kind]
    for path, value in documents.items():
        bench.offer(f"{folder}/{path}", value)
    return [f"{folder}/{path}" for path in documents]


def audit(bench, kind, folders, **keys):
    members = [bench.proxy(kind, f"/{folder}") for folder in folders]
    method, path, body = EVERY_AUDIT[kind]
    group = bench.repository(f"{kind}-group", members=members, **keys)
    return bench.admin.repo(method, f"/{group}/{path}", body)


@pytest.mark.parametrize("folders", [["denying"], ["working", "denying"]], ids=["alone", "with another"])
@pytest.mark.parametrize("kind", AUDITS)
def test_a_denied_request_makes_the_audit_warn_or_fail(bench, kind, folders):
    offer_advisories(bench, kind, "working")
    paths = offer_advisories(bench, kind, "denying")
    complete = audit(bench, kind, folders, incomplete_audits="fail")
    assert complete.status == 200 and ADVISORY in json.dumps(complete.json()), complete
    assert "Pantera-Warning" not in complete.headers
    for path in paths:
        bench.up.faults = {path: bench.up.status(403)}
        lenient = audit(bench, kind, folders)
        assert lenient.status != 200 or "Pantera-Warning" in lenient.headers, (path, lenient)
        assert audit(bench, kind, folders, incomplete_audits="fail").status >= 400, path


@pytest.mark.parametrize("kind", AUDITS)
def test_an_audit_without_any_advisories_can_be_made_to_fail(bench, kind):
    bench.offer("plain/index.json", {"version": "3.0.0", "resources": []})
    bench.offer("plain/packages.json", {"packages": []})
    assert "Pantera-Warning" in audit(bench, kind, ["plain"]).headers
    failed = audit(bench, kind, ["plain"], incomplete_audits="fail")
    assert failed.status == 502 and b"incomplete" in failed.body


CLEAN = {
    "nuget": {"page.json": {}},
    "php": {"api": {"advisories": []}},
    "npm": {"-/npm/v1/security/advisories/bulk": {}},
    "pub": {"api/packages/lib/advisories": {"advisories": []}},
}


@pytest.mark.parametrize("kind", EVERY_AUDIT)
def test_an_incomplete_audit_fails_if_it_found_nothing(bench, kind):
    offer_advisories(bench, kind, "working")
    first, *_ = offer_advisories(bench, kind, "denying")
    bench.up.faults = {first: bench.up.status(403)}
    partial = audit(bench, kind, ["working", "denying"], partial_indexes=True)
    assert ADVISORY in partial.body.decode().replace("\\/", "/") and "Pantera-Warning" in partial.headers
    for path, report in CLEAN[kind].items():
        bench.offer(f"working/{path}", report)
    assert audit(bench, kind, ["working"]).status == 200
    for folders in (["working", "denying"], ["denying", "working"], ["denying"]):
        assert audit(bench, kind, folders, partial_indexes=True).status >= 400, folders
