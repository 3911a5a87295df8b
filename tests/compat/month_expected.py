# SPDX-License-Identifier: Apache-2.0
"""What users must see in the month according to the manual."""
import month_calendar as calendar
from month_calendar import own_version, value_on
from month_clients import FAILED, FORBIDDEN, OK

PACKAGE_FORMATS = ("maven", "npm", "pypi")
FORMATS = (*PACKAGE_FORMATS, "docker")
PUBLISHERS = {"core": "own", "lib": "public", "parser": "public", "sdk": "vendor", "tool": "public",
              "util": "public"}
# What a range or a tag resolves to, from which day on. These are written out, and not derived from the
# calendar, so that they share no logic with the mocks.
RANGES = {
    "lib": {1: "1.1.0", 4: "1.0.0", 7: "1.1.1", 15: "1.2.0", 20: "1.1.1", 23: "1.2.1", 29: "1.3.0"},
    "parser": {1: "1.0.0", 18: "1.0.1"},
    "sdk": {1: "1.0.0", 8: "1.1.0", 26: "1.2.0"},
    "util": {1: "1.0.0"},
}
TAG_BUILDS = {1: 1, 5: 2, 11: 3, 18: 4, 24: 5, 26: 6, 29: 7}
BASE_BUILDS = {1: 1, 13: 3, 24: 5}
AFFECTED = {"stored": [f"{kind}-public 1.0.0" for kind in PACKAGE_FORMATS],
            "downloads": ["alice npm-public 1.0.0", *(f"ci {kind}-public 1.0.0" for kind in PACKAGE_FORMATS)]}


def labelled(**versions):
    return {name: f"{PUBLISHERS[name]} {version}" for name, version in versions.items()}


def kept_versions(day):
    """The version that the locked builds use, and those of the last six days. The age of a restored version
    starts again, so the month is too short to delete those."""
    oldest = min(day, calendar.WRONG_RULE_IS_UNDONE) - 5
    return [own_version(published) for published in range(day + 1) if published == 0 or published >= oldest]


def builds(day):
    yesterday = own_version(day - 1)
    newest = {name: value_on(day, timeline) for name, timeline in RANGES.items()}
    pins = value_on(day, calendar.LOCKS)
    is_blocked = day >= calendar.VULNERABLE_VERSIONS_ARE_BLOCKED and pins["parser"] == "1.0.0"
    base = f"public {value_on(day, BASE_BUILDS)}"
    seen = {"docker floating": labelled(core=yesterday, sdk="1.0.0", util="1.0.0"),
            "docker platforms": dict.fromkeys(calendar.USED_PLATFORMS, base),
            "docker locked": labelled(core="1.0.0", tool="2.0.0-rc.1"),
            "maven snapshot": {"nightly": f"own {yesterday}"}}
    for kind in PACKAGE_FORMATS:
        seen[f"{kind} floating"] = labelled(core=yesterday, **newest)
        seen[f"{kind} locked"] = FORBIDDEN if is_blocked else labelled(**pins)
    for kind in ("maven", "npm", "docker"):
        seen[f"{kind} tag"] = labelled(tool=f"2.0.0-rc.{value_on(day, TAG_BUILDS)}")
    return seen


def audit(day):
    """Only `public` knows the advisory for lib. Without any source, an audit fails instead of passing."""
    is_public_down = "public" in calendar.OUTAGES.get(day, ())
    has_advisories = day >= calendar.ADVISORY_ARRIVES
    if is_public_down and not has_advisories:
        return FAILED
    findings = {} if is_public_down else {"lib": "low"}
    if has_advisories and value_on(day, calendar.LOCKS)["parser"] == "1.0.0":
        findings["parser"] = "critical"
    return findings


def expected_day(day):
    seen = {"retention": "done"} | {f"{kind} publish": OK for kind in FORMATS}
    if day == 0:
        return seen
    seen |= builds(day) | {f"{kind} versions": sorted(kept_versions(day)) for kind in FORMATS}
    if day in calendar.AUDITS:
        seen["npm audit"] = audit(day)
    if day == calendar.WRONG_RULE_IS_UNDONE:
        seen["wrong rule"] = {"left": dict.fromkeys(FORMATS, [own_version(day - 1)]), "undo": OK}
    status = 200 if day < calendar.EMPLOYEE_LEAVES else 401
    seen["employee"] = {"token": [status] * 3, "password": [status] * 3}
    if day >= calendar.ADVISORY_ARRIVES:
        seen["affected"] = AFFECTED
    if day == calendar.LAST_DAY:
        images = {"core": [f"own {version}" for version in kept_versions(day)], "build-tools": "own tools"}
        seen |= {"remaining images": images, "lost files": 0, "diverged replicas": []}
    return seen


EXPECTED = [expected_day(day) for day in (0, *calendar.DAYS)]
