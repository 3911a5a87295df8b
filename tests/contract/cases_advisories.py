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
