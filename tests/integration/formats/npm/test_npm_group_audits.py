# SPDX-License-Identifier: Apache-2.0
"""Audits and signing keys cover all proxies of a group."""

import json

import pytest

BULK, KEYS = "-/npm/v1/security/advisories/bulk", "-/npm/v1/keys"
TREES = ["-/npm/v1/security/audits", "-/npm/v1/security/audits/quick"]
NAMES = ["lib", "@corp/ui", "ours"]
every_endpoint = pytest.mark.parametrize("path", [BULK, *TREES])


def report(path, name):
    """Every upstream gives its advisory the number 1."""
    advisory = {"id": 1, "severity": "high", "vulnerable_versions": "*", "title": f"Flaw in {name}"}
    if path == BULK:
        return {name: [advisory]}
    advisory |= {"module_name": name, "findings": [{"version": "1.0.0", "paths": [name]}]}
    return {
        "advisories": {"1": advisory},
        "actions": [{"action": "review", "module": name, "resolves": [{"id": 1, "path": name}]}],
        "metadata": {"vulnerabilities": {"high": 1}, "dependencies": 3},
    }


def group_of(bench, *folders, **keys):
    return bench.repository("npm-group", members=[bench.proxy("npm", f"/{f}") for f in folders], **keys)


def audit(bench, repo, path):
    tree = {"dependencies": {name: {"version": "1.0.0"} for name in NAMES}}
    body = {name: ["1.0.0"] for name in NAMES} if path == BULK else tree
    return bench.admin.repo("POST", f"/{repo}/{path}", json.dumps(body).encode())


@every_endpoint
def test_each_advisory_is_reported_once(bench, path):
    for folder, name in ("vendor", "@corp/ui"), ("public", "lib"), ("mirror", "lib"):
        bench.offer(f"{folder}/{path}", report(path, name))
    got = audit(bench, group_of(bench, "vendor", "public", "mirror"), path)
    assert got.body.count(b"Flaw in lib") == got.body.count(b"Flaw in @corp/ui") == 1, got
    assert "Pantera-Warning" not in got.headers
    if path != BULK:
        tree = got.json()
        assert tree["metadata"]["vulnerabilities"]["high"] == len(tree["actions"]) == 2
        for action in tree["actions"]:
            assert tree["advisories"][str(action["resolves"][0]["id"])]["module_name"] == action["module"]


@pytest.mark.parametrize("status", [404, 405, 403, 500, 200])
@pytest.mark.parametrize("path", [BULK, TREES[0]])
def test_a_failure_makes_the_audit_incomplete_but_a_missing_endpoint_does_not(bench, path, status):
    bench.offer(f"public/{path}", report(path, "lib"))
    bench.up.faults[f"vendor/{path}"] = lambda request: request.answer(status, b'{"error": "no"}')
    has_failed = status not in (404, 405)
    for folders in ("vendor", "public"), ("public", "vendor"):
        got = audit(bench, group_of(bench, *folders), path)
        assert got.status == 200 and b"Flaw in lib" in got.body, got
        assert ("Pantera-Warning" in got.headers) == ("npm-notice" in got.headers) == has_failed
        strict = group_of(bench, *folders, incomplete_audits="fail")
        assert audit(bench, strict, path).status == (502 if has_failed else 200)
    assert audit(bench, group_of(bench, "vendor", "vendor"), path).status == 502


@every_endpoint
def test_an_incomplete_audit_is_never_clean(bench, path):
    bench.offer(f"vendor/{path}", {} if path == BULK else {"advisories": {}, "actions": []})
    bench.up.faults[f"public/{path}"] = bench.up.status(500)
    assert audit(bench, group_of(bench, "vendor", "vendor"), path).status == 200
    for folders in ("vendor", "public"), ("public", "vendor"):
        assert audit(bench, group_of(bench, *folders), path).status == 502


@every_endpoint
def test_each_upstream_learns_only_its_own_names(bench, path):
    vendor = bench.proxy("npm", "/vendor", deny_upstream=["lib"])
    public = bench.proxy("npm", "/public", deny_upstream=["@corp/*"])
    audit(bench, bench.repository("npm-group", members=[vendor, public], deny_upstream=["ours"]), path)
    audit(bench, public, path)
    sent = [[name for name in NAMES if name.encode() in body] for body in bench.up.bodies]
    assert sorted(sent) == [["@corp/ui"], ["lib"], ["lib"]]


def test_an_allowlist_hides_no_package_from_an_audit(bench):
    bench.offer(f"public/{BULK}", report(BULK, "lib"))
    public = bench.proxy("npm", "/public", only_upstream=["other"])
    for repo in public, bench.repository("npm-group", members=[public]):
        assert b"Flaw in lib" in audit(bench, repo, BULK).body
        assert b'"lib"' in bench.up.bodies.pop()


def test_a_group_has_the_keys_of_all_upstreams(bench):
    a, b = {"keyid": "SHA256:a", "expires": None}, {"keyid": "SHA256:b", "expires": None}
    bench.offer(f"vendor/{KEYS}", {"keys": [a]})
    bench.offer(f"public/{KEYS}", {"keys": [b, a]})
    bench.up.faults[f"puzzled/{KEYS}"] = bench.up.status(400)
    group = group_of(bench, "unsigned", "puzzled", "vendor", "public")
    assert bench.admin.get(f"/{group}/{KEYS}").json() == {"keys": [a, b]}
