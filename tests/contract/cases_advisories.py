# SPDX-License-Identifier: Apache-2.0
"""Advisories, their sources and their matches."""

from osv_feeds import CRITICAL, osv_record
from suite import case


def imported(s):
    """The name of a new record, and of its package and its source."""
    name = s.name("advisory")
    body = {
        "source": name,
        "records": [osv_record(name, name, "introduced 0, fixed 2.0.0", severity=CRITICAL)],
    }
    assert s.expect(200, "POST", "/advisory-imports", body).json()["problems"] == []
    return name


@case("POST /advisory-imports", "200; 400")
def _(s):
    imported(s)
    for bad in ({}, {"records": [{}]}, {"records": [], "sources": "x"}):
        s.expect(400, "POST", "/advisory-imports", bad)


@case("GET /advisories", "200; 400")
def _(s):
    name = imported(s)
    [finding] = s.expect(200, "GET", f"/advisories?package=npm:{name}@1.0.0").json()["items"]
    assert (finding["severity"], finding["fixed"]) == ("critical", "2.0.0")
    for bad in (name, f"npm:{name}@1.x"):
        s.expect(400, "GET", f"/advisories?package={bad}")


@case("GET /advisories/:id", "200, 404")
def _(s):
    name = imported(s)
    assert s.expect(200, "GET", f"/advisories/{name}").json()["record"]["id"] == name
    s.expect(404, "GET", "/advisories/nonexistent")


@case("GET /advisory-sources", "200")
def _(s):
    name = imported(s)
    sources = s.expect(200, "GET", "/advisory-sources").json()["items"]
    assert [source["records"] for source in sources if source["name"] == name] == [1]


@case("GET /advisory-matches", "200; 400")
def _(s):
    name = imported(s)
    assert name not in [
        match["advisory"] for match in s.expect(200, "GET", "/advisory-matches").json()["items"]
    ]
    s.expect(400, "GET", "/advisory-matches?days=0")


def locked(s):
    return {
        "repositories": [s.repo("npm")],
        "versions": [{"format": "npm", "package": "a", "version": "1.0.0"}],
    }


@case("POST /locks/check", "200; 400; 404")
def _(s):
    lock = locked(s)
    items = s.expect(200, "POST", "/locks/check", lock).json()["items"]
    assert [(item["verdict"], item["cause"]) for item in items] == [("unchecked", "unknown")]
    s.expect(400, "POST", "/locks/check", lock | {"versions": []})
    s.expect(404, "POST", "/locks/check", lock | {"repositories": ["missing"]})


@case("POST /locks/allow", "200; 400; 404")
def _(s):
    lock = locked(s) | {"reason": "urgent"}
    assert [item["allowed"] for item in s.expect(200, "POST", "/locks/allow", lock).json()["items"]] == [
        False
    ]
    s.expect(400, "POST", "/locks/allow", lock | {"expires": "2020-01-01T00:00:00Z"})
    s.expect(404, "POST", "/locks/allow", lock | {"repositories": ["missing"]})


@case("POST /affected/contain", "200; 400")
def _(s):
    body = {"reason": "worm", "credentials": [{"kind": "account", "name": s.name("nobody")}],
            "releases": [{"digests": ["sha256:" + "c0" * 32]}]}
    answer = s.expect(200, "POST", "/affected/contain", body).json()
    outcomes = [item["outcome"] for item in answer["credentials"] + answer["releases"]]
    assert outcomes == ["unchanged", "blocked"]
    s.expect(204, "DELETE", f"/blocks/{answer['releases'][0]['blocks'][0]}")
    s.expect(400, "POST", "/affected/contain", {})


@case("POST /affected", "200; 400")
def _(s):
    questions = [{"q": "npm:never", "versions": "^1"}, {"q": "npm:a@what?"}, {"q": imported(s)}]
    answer = s.expect(200, "POST", "/affected", {"questions": questions}).json()
    assert (answer["verdict"], len(answer["packages"])) == ("none_found", 2)
    assert [problem["index"] for problem in answer["problems"]] == [1]
    s.expect(400, "POST", "/affected", {"questions": []})


@case("GET /scans/due", "200; 400, 404")
def _(s):
    assert s.expect(200, "GET", "/scans/due?image=nonexistent").json()["items"] == []
    s.expect(400, "GET", "/scans/due?max_age=soon")
    s.expect(404, "GET", "/scans/due?repository=nonexistent")


@case("PUT /scans/:digest", "200; 400, 404")
def _(s):
    report = {"bomFormat": "CycloneDX", "components": [{"purl": "pkg:npm/a@1.0.0"}]}
    assert s.expect(200, "PUT", "/scans/sha256:" + "0" * 64, report).json()["components"] == 1
    s.expect(400, "PUT", "/scans/sha256:" + "0" * 64, {})
    s.expect(404, "PUT", "/scans/latest", report)
