# SPDX-License-Identifier: Apache-2.0
"""Compares the versions that a block holds back with those that the format's own library selects.

The libraries get every pair of a range and a version. Pantera's verdict comes from /explain, which needs no
stored package."""

import itertools
import json
import os
import shutil
import subprocess
from urllib.parse import urlencode

import pytest
from packaging.specifiers import SpecifierSet
from packaging.version import Version

from pantera import Node

pytestmark = pytest.mark.long

RELEASES = [
    "0.0.3",
    "0.0.4",
    "0.1.0",
    "0.2.3",
    "0.3.0",
    "1.0.0",
    "1.1.9",
    "1.2.0",
    "1.2.3",
    "1.2.10",
    "1.3.0",
    "1.10.0",
    "2.0.0",
    "2.0.1",
]
OPERANDS = ["0", "0.0", "0.0.3", "0.2.3", "1", "1.2", "1.2.3", "2.0.0"]
ORDER = ["<", "<=", ">", ">="]


def signed(signs, operands=OPERANDS):
    return [sign + operand for sign in signs for operand in operands]


def with_suffixes(*suffixes):
    return RELEASES + [base + suffix for base in ("1.2.0", "1.2.3", "1.3.0", "2.0.0") for suffix in suffixes]


def ask(command, pairs):
    done = subprocess.run(command, input=json.dumps(pairs), capture_output=True, text=True, check=True)
    return json.loads(done.stdout)


def node_semver(pairs):
    """For a pre-release the library has two answers, with and without includePrerelease. None: they differ,
    and the ends of such ranges differ among the library's own releases."""
    return ask(
        [
            "node",
            "-e",
            """
        const semver = require(require.resolve('semver', {paths: [process.argv[1]]}));
        console.log(JSON.stringify(JSON.parse(require('fs').readFileSync(0)).map(([range, version]) => {
          const [strict, wide] = [false, true].map(
              (includePrerelease) => semver.satisfies(version, range, {includePrerelease}));
          const inner = version.startsWith('1.2.3-') && !range.includes('1.2.3');
          return strict === wide || inner ? wide : null;
        })));""",
            os.path.dirname(os.path.realpath(shutil.which("npm"))),
        ],
        pairs,
    )


def python_packaging(pairs):
    """None: the guide names the post-releases and local versions that ">V" blocks in addition."""

    def verdict(text, version):
        after = any(
            s.operator == ">" and Version(s.version) == Version(Version(version).base_version)
            for s in SpecifierSet(text)
        )
        local = "!=" in text and "+" in version
        wanted = SpecifierSet(text).contains(version, prereleases=True)
        return None if not wanted and ((after and ("post" in version or "+" in version)) or local) else wanted

    return [verdict(*pair) for pair in pairs]


def gem_requirement(pairs):
    return ask(
        [
            "ruby",
            "-rjson",
            "-e",
            """puts JSON.parse(STDIN.read).map { |range, version|
        Gem::Requirement.new(range.split(',')).satisfied_by?(Gem::Version.new(version)) }.to_json""",
        ],
        pairs,
    )


def composer_semver(pairs):
    return ask(
        [
            "php",
            "-r",
            r"""require 'Composer/Semver/autoload.php';
        echo json_encode(array_map(fn($pair) => Composer\Semver\Semver::satisfies($pair[1], $pair[0]),
                                   json_decode(stream_get_contents(STDIN))));""",
        ],
        pairs,
    )


def dpkg(pairs):
    return [
        subprocess.run(["dpkg", "--compare-versions", version, *text.split()], check=False).returncode == 0
        for text, version in pairs
    ]


def rpm(pairs):
    checks = ", ".join(
        f"tostring(rpm.ver('{version}') {text.split()[0]} rpm.ver('{text.split()[1]}'))"
        for text, version in pairs
    )
    done = subprocess.run(
        ["rpm", "--eval", f"%{{lua: print(table.concat({{{checks}}}, ' '))}}"],
        capture_output=True,
        text=True,
        check=True,
    )
    return [word == "true" for word in done.stdout.split()]


SYSTEM = ["1.0~rc1-1", "1.0-1", "1.0-2", "1.0-10", "1.0a-1", "1.0+b1-1", "1.0.1-1", "1.10-1", "1:0.1-1"]
CASES = {
    "npm": (
        node_semver,
        with_suffixes("-rc.1", "+b7"),
        signed(["", "=", "^", "~", "~>", *ORDER])
        + [
            "1.x",
            "1.2.*",
            "^1.x",
            ">=1.x",
            "<=1.2.x",
            "1.2.3 - 2",
            "1.1 - 1.2.3",
            "^1.2.3-beta.2",
            ">=1.2.3 <2.0.0 || 0.x",
            "v1.2.3",
        ],
    ),
    "pypi": (
        python_packaging,
        with_suffixes("rc1", ".dev1", ".post1", "+cpu") + ["1!9"],
        signed(["==", "!=", *ORDER], OPERANDS[2:])
        + signed(["~="], ["0.2.3", "1.2", "1.2.3", "1.2.3rc1"])
        + ["==1.*", "==1.2.*", "!=1.2.*", ">=1.2,<2,!=1.2.3", "==1.2.3+cpu", ">=1!0"],
    ),
    "gem": (
        gem_requirement,
        with_suffixes(".rc1", ".a", ".beta.2"),
        signed(["", "= ", "!= ", "~> ", *ORDER])
        + ["~> 1.2, >= 1.2.3", "~> 1.2.3.a", "= 2.0.rc1", ">= 2.beta", "< 1.3.b"],
    ),
    "php": (
        composer_semver,
        with_suffixes("-RC1", "-beta2", "-p1"),
        signed(["", "!=", "^", "~", *ORDER], OPERANDS[2:])
        + ["1.*", "1.2.*", "1.0 - 1.2", "1.0.0 - 1.2.3", ">=1.2 <1.3 || ^2.0", ">=1.2,<2", "^1.2.3-beta2"],
    ),
    "deb": (dpkg, SYSTEM, signed(["<< ", "<= ", ">> ", ">= "], SYSTEM[:-1])),
    "rpm": (rpm, [*SYSTEM, "1.0^git1-1"], signed(["< ", "<= ", "> ", ">= "], [*SYSTEM[:-1], "1.0^git1-1"])),
}


@pytest.fixture(scope="module", name="client")
def _client(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("oracles") / "node"))
    node.start()
    yield node.admin()
    node.stop()


@pytest.mark.parametrize("kind", CASES)
def test_a_block_holds_back_what_the_library_selects(client, kind):
    oracle, versions, ranges = CASES[kind]
    repo, pairs = f"{kind}-libs", list(itertools.product(ranges, versions))
    client.must("PUT", f"/repositories/{repo}", {"repo": {"type": kind, "storage": "default"}})
    names = {text: f"acme/p{n}" if kind == "php" else f"p{n}" for n, text in enumerate(ranges)}
    for text, name in names.items():
        client.must("POST", "/blocks", {"format": kind, "package": name, "versions": text, "reason": "bad"})

    def is_blocked(text, version):
        query = urlencode({"repository": repo, "package": f"{names[text]}@{version}"})
        (step,) = [s for s in client.must("GET", f"/explain?{query}")["steps"] if s["step"] == "policy"]
        return step["verdict"] == "refused"

    wanted = dict(zip(pairs, oracle(pairs), strict=True))
    assert list(wanted.values()).count(None) < len(pairs) / 10
    assert [
        (*pair, want) for pair, want in wanted.items() if want is not None and is_blocked(*pair) != want
    ] == []
