# SPDX-License-Identifier: Apache-2.0
"""Releases, waivers, and the preview of the rule for advisories."""

from suite import case


@case("GET /cooldown/releases", "200")
def _(s):
    s.expect(204, "POST", f"/repositories/{s.repo()}/cooldown/unblock", {"artifact": "a", "version": "1"})
    assert s.expect(200, "GET", "/cooldown/releases").json()["items"][0]["active"]


@case("POST /repositories/:name/cooldown/unrelease", "204, 404")
def _(s):
    url, version = f"/repositories/{s.repo()}/cooldown", {"artifact": "a", "version": "1"}
    s.expect(204, "POST", f"{url}/unblock", version)
    s.expect(204, "POST", f"{url}/unrelease", version)
    s.expect(404, "POST", f"{url}/unrelease", version)


@case("GET /repositories/:name/advisory-preview", "200, 400")
def _(s):
    url = f"/repositories/{s.repo()}/advisory-preview"
    assert s.expect(200, "GET", f"{url}?refuse_from=low").json()["items"] == []
    s.expect(400, "GET", f"{url}?refuse_from=hihg")


@case("POST /waivers", "201, 400, 404")
def _(s):
    s.expect(404, "POST", "/waivers", {"advisory": "CVE-2026-1", "reason": "a", "repo": "nonexistent"})
    s.expect(201, "POST", "/waivers", {"advisory": "CVE-2026-1", "reason": "not reachable"})
    s.expect(400, "POST", "/waivers", {"advisory": "CVE-2026-1"})


@case("GET /waivers", "200")
def _(s):
    s.expect(201, "POST", "/waivers", {"advisory": "CVE-2026-2", "reason": "not reachable"})
    assert s.expect(200, "GET", "/waivers").json()["items"][0]["active"]


@case("DELETE /waivers/:id", "204, 404")
def _(s):
    waiver = s.expect(201, "POST", "/waivers", {"advisory": "CVE-2026-3", "reason": "not reachable"}).json()
    s.expect(204, "DELETE", f"/waivers/{waiver['id']}")
    s.expect(404, "DELETE", f"/waivers/{waiver['id']}")


@case("POST /repositories/:name/cooldown/unblock", "409 for malware")
def _(s):
    block = s.expect(201, "POST", "/blocks", {"format": "file", "package": "worm", "reason": "malicious"})
    body = {"artifact": "worm", "version": "1", "unless_malware": True}
    s.expect(409, "POST", f"/repositories/{s.repo()}/cooldown/unblock", body)
    s.expect(204, "DELETE", f"/blocks/{block.json()['id']}")


@case("POST /exceptions", "201, 400, 404, 409")
def _(s):
    body = {"subject": "tool", "version": "1", "repo": s.repo(), "reason": "needed"}
    s.expect(400, "POST", "/exceptions", {"subject": "tool"})
    s.expect(404, "POST", "/exceptions", {**body, "repo": "nonexistent"})
    block = s.expect(201, "POST", "/blocks", {"format": "file", "package": "tool", "reason": "license"})
    s.expect(409, "POST", "/exceptions", body)
    s.expect(201, "POST", "/exceptions", {**body, "override_blocks": True})
    s.expect(204, "DELETE", f"/blocks/{block.json()['id']}")


@case("GET /exceptions", "200")
def _(s):
    s.expect(201, "POST", "/exceptions", {"subject": "CVE-2026-4", "reason": "not reachable"})
    assert s.expect(200, "GET", "/exceptions?search=CVE-2026-4").json()["items"][0]["kind"] == "advisory"


@case("GET /cooldown/fixes", "200")
def _(s):
    assert s.expect(200, "GET", "/cooldown/fixes").json()["items"] == []
