# SPDX-License-Identifier: Apache-2.0
"""Exceptions, and the preview of the rule for advisories."""

from suite import case


@case("GET /repositories/:name/advisory-preview", "200, 400")
def _(s):
    url = f"/repositories/{s.repo()}/advisory-preview"
    assert s.expect(200, "GET", f"{url}?refuse_from=low").json()["items"] == []
    s.expect(400, "GET", f"{url}?refuse_from=hihg")


@case("POST /repositories/:name/cooldown/unblock", "409 for malware")
def _(s):
    block = s.expect(201, "POST", "/blocks", {"format": "file", "package": "worm", "reason": "malicious"})
    body = {"artifact": "worm", "version": "1", "unless_malware": True}
    s.expect(409, "POST", f"/repositories/{s.repo()}/cooldown/unblock", body)
    s.expect(204, "DELETE", f"/blocks/{block.json()['id']}")


@case("POST /exceptions", "201, 400, 404, 409")
def _(s):
    body = {"subject": "tool", "version": "1", "repo": s.repo(), "reason": "needed"}
    for bad in ({"reason": ""}, {"subject": ""}, {"subject": 5}, {"expires": "2020-01-01"},
                {"expires": "soon"}, {"kind": "block"}, {"z": 1}):
        s.expect(400, "POST", "/exceptions", body | bad)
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


@case("DELETE /exceptions/:id", "204, then 404")
def _(s):
    for body in ({"subject": "x"}, {"subject": "CVE-2026-3"},
                 {"subject": "x", "version": "1", "repo": s.repo()}):
        made = s.expect(201, "POST", "/exceptions", body | {"reason": "needed"}).json()["id"]
        s.expect(204, "DELETE", f"/exceptions/{made}", shape="")
        for gone in (made, made[1:], "p", "p99999999999999999999999"):
            s.expect(404, "DELETE", f"/exceptions/{gone}")


@case("GET /cooldown/fixes", "200")
def _(s):
    assert s.expect(200, "GET", "/cooldown/fixes").json()["items"] == []
