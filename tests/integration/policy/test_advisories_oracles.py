# SPDX-License-Identifier: Apache-2.0
"""Verdicts beside osv-scanner's, and scores beside those of the Python package cvss."""

import collections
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
    "Pub": ("pub", "p%d", SEMVER),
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
    """A record, a version at or beside one that it names, the verdict by the order in ECOSYSTEMS, and the
    reason why osv-scanner may differ."""
    ecosystem = rng.choice(list(ECOSYSTEMS))
    _, name, endings = ECOSYSTEMS[ecosystem]
    ladder = [n + ending for n in NUMBERS for ending in endings]
    *places, listed, limit = rng.sample(range(1, len(ladder) - 1), rng.randint(3, 8))
    asked = rng.choice([*places, listed]) + rng.choice([-1, 0, 0, 1])
    places.sort()
    if rng.random() < 0.3:
        places[0] = 0
    steps = list(zip(itertools.cycle(["introduced", rng.choice(["fixed", "last_affected"])]), places))
    events = [f"{kind} {ladder[place] if place else 0}" for kind, place in steps]
    is_inside, excuse = sum(asked >= place + (kind == "last_affected") for kind, place in steps) % 2, None
    named = {ladder[place] for place in [*places, asked]}
    if any({n + "-p1", n + ".1"} <= named for n in NUMBERS):
        excuse = "unlike Composer, it puts 1.0.0-p1 above 1.0.0.1"
    if rng.random() < 0.2:
        rng.shuffle(events)
    if rng.random() < 0.02:
        events.append(f"limit {ladder[limit]}")
        if asked >= limit:
            is_inside, excuse = False, "it ignores `limit`"
    record = osv_record(f"T-{number}", name % number, ",".join(events), ecosystem, [ladder[listed]])
    if rng.random() < 0.02:
        record["withdrawn"] = day(1)
    package = record["affected"][0]["package"] | {"version": ladder[asked]}
    return record, package, "withdrawn" not in record and bool(is_inside or asked == listed), excuse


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
    records, packages, *_ = zip(*cases, strict=True)
    import_all(admin, records)
    theirs, differences = scanner_finds(tmp_path, records, packages), collections.Counter()
    for record, package, is_affected, excuse in cases:
        kind = ECOSYSTEMS[package["ecosystem"]][0]
        text = urllib.parse.quote(f"{kind}:{package['name']}@{package['version']}")
        ours = bool(admin.must("GET", f"/advisories?package={text}")["items"])
        assert ours == is_affected, json.dumps([record, package])
        if ours != (record["id"] in theirs):
            assert excuse, json.dumps([record, package])
            differences[excuse] += 1
    figure(f"osv-scanner finds {len(theirs)} of {len(cases)} affected; differences: {dict(differences)}")
    assert 3000 < len(theirs) < 8000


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
