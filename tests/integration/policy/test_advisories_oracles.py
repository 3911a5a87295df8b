# SPDX-License-Identifier: Apache-2.0
"""Verdicts beside osv-scanner's, and scores beside those of the Python package cvss."""

import itertools
import json
import random
import subprocess
import urllib.parse

import pytest

import tools
from osv_feeds import day, import_records, osv_record, osv_zip
from pantera import figure

pytestmark = pytest.mark.long

SEMVER = ["-0", "-alpha", "-alpha.2", "-alpha.10", "-beta", "-rc.1", ""]
# The format, a package's name, and the endings of versions in ascending order.
ECOSYSTEMS = {
    "npm": ("npm", "p%d", SEMVER),
    "Go": ("go", "example.com/p%d", SEMVER),
    "Hex": ("hexpm", "p%d", SEMVER),
    "NuGet": ("nuget", "P%d", [*SEMVER, ".1"]),
    "PyPI": ("pypi", "p%d", [".dev1", "a2", "a10", "b1", "rc1", "", ".post1", ".1"]),
    "Maven": ("maven", "org.example:p%d", ["-alpha-2", "-alpha-10", "-M1", "-RC1", "", "-sp1", ".1"]),
    "RubyGems": ("gem", "p%d", [".alpha", ".beta2", ".beta10", ".rc1", "", ".1"]),
    "Packagist": ("php", "example/p%d", ["-alpha2", "-alpha10", "-beta1", "-RC1", "", "-p1", ".1"]),
}
NUMBERS = ["0.1.0", "0.9.0", "0.10.0", "1.0.0", "1.0.2", "1.0.10", "1.2.0", "2.0.0", "10.0.0"]


def import_all(admin, records):
    for first in range(0, len(records), 250):
        assert import_records(admin, *records[first : first + 250])["problems"] == []


def generate(rng, number):
    """A record, a version at or beside one that it names, and whether a `limit` excludes that version."""
    ecosystem = rng.choice(list(ECOSYSTEMS))
    _, name, endings = ECOSYSTEMS[ecosystem]
    ladder = [n + ending for n in NUMBERS for ending in endings]
    *places, listed, limit = rng.sample(range(1, len(ladder) - 1), rng.randint(3, 8))
    kinds = itertools.cycle(["introduced", rng.choice(["fixed", "fixed", "last_affected"])])
    events = [f"{next(kinds)} {ladder[place]}" for place in sorted(places)]
    if rng.random() < 0.3:
        events[0] = "introduced 0"
    if rng.random() < 0.2:
        rng.shuffle(events)
    has_limit = rng.random() < 0.02
    events += [f"limit {ladder[limit]}"] * has_limit
    record = osv_record(f"T-{number}", name % number, ",".join(events), ecosystem, [ladder[listed]])
    if rng.random() < 0.02:
        record["withdrawn"] = day(1)
    asked = rng.choice([*places, listed]) + rng.choice([-1, 0, 0, 1])
    package = record["affected"][0]["package"] | {"version": ladder[asked]}
    return record, package, has_limit and asked >= limit and asked != listed


def scanner_finds(folder, records, packages):
    for ecosystem in ECOSYSTEMS:
        (folder / "osv-scanner" / ecosystem).mkdir(parents=True)
        own = [r for r in records if r["affected"][0]["package"]["ecosystem"] == ecosystem]
        (folder / "osv-scanner" / ecosystem / "all.zip").write_bytes(osv_zip(own))
    (folder / "q.json").write_text(
        json.dumps({"results": [{"packages": [{"package": p} for p in packages]}]})
    )
    program = tools.script("conda-install", "osv-scanner", "osv-scanner=2.2.2") + "/osv-scanner"
    command = [program, "scan", "source", "--offline", "--format", "json", "-L", "osv-scanner:q.json"]
    environment = {"OSV_SCANNER_LOCAL_DB_CACHE_DIRECTORY": str(folder)}
    run = subprocess.run(command, cwd=folder, env=environment, capture_output=True, check=False)
    assert run.returncode == 1, run.stderr  # it has found something
    results = json.loads(run.stdout)["results"]
    return {v["id"] for result in results for p in result["packages"] for v in p["vulnerabilities"]}


def test_verdicts_equal_those_of_osv_scanner(make_node, tmp_path):
    rng, admin = random.Random(1), make_node().admin()
    cases = [generate(rng, number) for number in range(10_000)]
    records, packages, _ = zip(*cases, strict=True)
    import_all(admin, records)
    theirs, limited, unexplained = scanner_finds(tmp_path, records, packages), 0, []
    for record, package, is_beyond_limit in cases:
        kind = ECOSYSTEMS[package["ecosystem"]][0]
        text = urllib.parse.quote(f"{kind}:{package['name']}@{package['version']}")
        ours = bool(admin.must("GET", f"/advisories?package={text}")["items"])
        if is_beyond_limit:  # OSV's schema excludes these versions, but osv-scanner ignores `limit`
            assert not ours, (record, package)
            limited += record["id"] in theirs
        elif ours != (record["id"] in theirs):
            unexplained.append((ours, package, record["affected"][0]["ranges"]))
    figure(f"osv-scanner finds {len(theirs)} of {len(cases)} affected, {limited} of them beyond a limit")
    assert not unexplained, (len(unexplained), unexplained[:5])
    assert 3000 < len(theirs) < 7000


BASE_3 = "AV:NALP AC:LH PR:NLH UI:NR S:UC C:HLN I:HLN A:HLN"
BASE_4 = "AV:NALP AC:LH AT:NP PR:NLH UI:NPA VC:HLN VI:HLN VA:HLN SC:HLN SI:HLN SA:HLN"
OPTIONAL_4 = (
    "E:XAPU CR:XHML IR:XHML AR:XHML MAV:XNALP MAC:XLH MAT:XNP MPR:XNLH MUI:XNPA "
    "MVC:XHLN MVI:XHLN MVA:XHLN MSC:XHLN MSI:XSHLN MSA:XSHLN S:XNP"
)
SCORER = """
import sys, cvss
for vector in sys.stdin.read().split():
    print((cvss.CVSS4 if vector.startswith("CVSS:4") else cvss.CVSS3)(vector).base_score)
"""


def choices(metrics):
    return [[f"{name}:{v}" for v in values] for name, values in (m.split(":") for m in metrics.split())]


def test_scores_equal_those_of_a_library(make_node):
    rng, admin = random.Random(1), make_node().admin()
    vectors = ["/".join(parts) for parts in itertools.product(["CVSS:3.0", "CVSS:3.1"], *choices(BASE_3))]
    for share in [0, 0.3, 0.6, 1] * 2500:
        metrics = choices(BASE_4) + [metric for metric in choices(OPTIONAL_4) if rng.random() < share]
        vectors.append("CVSS:4.0/" + "/".join(map(rng.choice, metrics)))
    python = tools.script("python-clients", "cvss") + "/python"
    scores = subprocess.check_output([python, "-c", SCORER], input=" ".join(vectors), text=True).split()
    import_all(
        admin, [osv_record(f"V-{n}", f"p{n % 200}", severity=[{"score": v}]) for n, v in enumerate(vectors)]
    )
    pages = [admin.must("GET", f"/advisories?package=npm:p{n}")["items"] for n in range(200)]
    ours = {finding["vector"]: finding["score"] for page in pages for finding in page}
    differences = [(v, ours[v], s) for v, s in zip(vectors, scores, strict=True) if ours[v] != float(s)]
    assert not differences, (len(differences), differences[:5])
