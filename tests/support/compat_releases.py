# SPDX-License-Identifier: Apache-2.0
"""The releases that today's program must be compatible with, and the differences that are accepted."""
import functools
import os
import re
import subprocess
from dataclasses import dataclass
from typing import NamedTuple

from pantera import ROOT

ROUTE = re.compile(r'^(?:ROUTE|NOT_HERE)\((\w+),\s*"([^"]+)", (.*)', re.M)
PREFIXES = {"/scim": "/api/v1/scim/v2"}  # The other dialects of the API port are served under their names.


class Route(NamedTuple):
    method: str
    pattern: str
    works: bool  # false for the endpoints of a dialect that only answer 501
    on_api_port: bool


@dataclass(frozen=True)
class Release:
    version: str
    commit: str

    def __str__(self):
        return self.version

    def at_least(self, version):
        """Whether the release has what `version` introduced."""
        ours, wanted = ([int(number) for number in text.split(".")] for text in (self.version, version))
        return ours >= wanted

    @functools.cached_property
    def program(self):
        """The path of the release's panterad. The first use on a machine builds it."""
        return run(os.path.join(ROOT, "tests/compat/build-release"), self.commit).strip()

    @functools.cached_property
    def optimized_program(self):
        """The same for benchmarks."""
        return run(os.path.join(ROOT, "tests/compat/build-release"), "--optimized", self.commit).strip()

    def source(self, path):
        """The text of a file in the release."""
        return run("git", "-C", ROOT, "show", f"{self.commit}:{path}")

    @functools.cached_property
    def schema(self):
        files = run("git", "-C", ROOT, "ls-tree", "--name-only", f"{self.commit}:migrations")
        return max(int(number) for number in re.findall(r"^\d{4}", files, re.M))

    @functools.cached_property
    def formats(self):
        return re.findall(r"^FORMAT\((\w+)\)", self.source("src/formats/formats.def"), re.M)

    @functools.cached_property
    def routes(self):
        """Every endpoint of the API, with those of the dialects."""
        files = run("git", "-C", ROOT, "ls-tree", "-r", "--name-only", self.commit, "api")
        found = []
        for path, dialect in re.findall(r"^(api(?:/dialects(/\w+))?/routes\.def)$", files, re.M):
            on_api_port = dialect not in ("/nexus", "/artifactory")
            prefix = PREFIXES.get(dialect, dialect) if on_api_port else ""
            for method, pattern, rest in ROUTE.findall(self.source(path)):
                works = "," in rest and "dialect_not_here" not in rest
                found.append(Route(method, prefix + pattern, works, on_api_port))
        return found


def run(*command):
    done = subprocess.run(command, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


RELEASES = [Release("0.1.0", "b8826bf"), Release("0.2.0", "69b88bb"), Release("0.3.0", "ade22092"),
            Release("0.4.0", "ae42f49f"), Release("0.5.0", "a7539f40"), Release("0.6.0", "3dc4bc1a"),
            Release("0.7.0", "091c80fe"), Release("0.8.0", "96491ea4")]


class Accepted(NamedTuple):
    """A break that a release has shipped. Do not add a row to make a test pass: restore the old behaviour."""

    release: str  # the last release with the old behaviour
    difference: str  # a regular expression for the lines that the comparison reports
    changelog: str  # words that an "Upgrade" section of CHANGELOG.md must have


ACCEPTED = [
    Accepted("0.1.0", r"^GET /api/v1/auth/tokens\?after=second-factor: status was 200, is 401",
             "POST /api/v1/auth/mfa/confirm"),
    Accepted("0.1.0", r"^POST /api/v1/auth/mfa/disable: status was 204, is 200",
             "POST /api/v1/auth/mfa/disable"),
    Accepted("0.1.0", r"^OpenAPI POST /api/v1/auth/mfa/disable: answer 204 is gone",
             "POST /api/v1/auth/mfa/disable"),
    Accepted("0.1.0", r"/auth-providers/\*/(toggle|config) #2: status was 200, is 403",
             "PUT /api/v1/auth-providers/ID/toggle"),
    Accepted("0.1.0", r"^OpenAPI \w+ /api/v1/pypi/\S+: operationId is now packages_", "pypi_yank_post"),
    Accepted("0.1.0", r"/auth/(token|refresh|callback): answer 200\.(refresh_)?token is now optional",
             "`token` and `refresh_token`"),
    Accepted("0.1.0", r"\.files\[\]\.hashes\.(md5|blake2b_256) is gone", "blake2b_256"),
    Accepted("0.1.0", r"/referrers/\S+: header (Last-Modified|Accept-Ranges|X-Checksum-Sha256) is gone",
             "/referrers/DIGEST"),
    Accepted("0.2.0", r"/docker-hosted/packages\.items\[\]\.latest was 'sha256:",
             "`latest` of an image is a tag"),
    Accepted("0.5.0", r"/packages(\?q=mixed-name)?\.items\[\]\.latest was '1\.1\.0', is '1\.0\.0'",
             "`latest` skips yanked versions"),
    Accepted("0.6.0", r"package-blocklist was .* is b'pkg:npm/crawler |/feeds/iocs\.pagination\.total was 3,",
             "feeds also list the blocks of campaigns"),
    Accepted("0.7.0", r"/docker-hosted/packages\.items\[\]\.size was", "`size` includes its layers"),
    Accepted("0.7.0", r"kept for a rollback\[\]\.size was", "`size` includes its layers"),
    Accepted("0.7.0", r"/file-(hosted|proxy)/packages\.items\[\]\.(name|title) was '([^']+)', is '.+/\3'$",
             "show a generic file under its path"),
    Accepted("0.7.0", r"/cooldown/overview\S*\.repos was .*'file-proxy'.*, is (?!.*'file-proxy')",
             "moves from `repos` to `not_covered`"),
    Accepted("0.8.0", r"\.x-harmless is gone", "`x-harmless`"),
    Accepted("0.8.0", r"/api/v1/(cooldown/(exemptions|releases)|waivers|\S+/cooldown/unrelease)\b",
             "DELETE /api/v1/exceptions/ID"),
    Accepted("0.8.0", r"(/exceptions| exception list)\b.*\.remove\.(body\S* is gone|(method|path) was)",
             "DELETE /api/v1/exceptions/ID"),
    Accepted("0.7.0", r"^pantera (cooldown (un)?(release|exempt)|advisory (un)?waive|exemption|waiver)"
             r".* is gone", "pantera exception remove"),
    Accepted("0.7.0", r"^pantera (repo|package) move\b.* is gone", "pantera repo rename"),
    Accepted("0.7.0", r"^pantera (.* --(days|repository|resource_type|q|sort_dir)|audit.* --(from|to))"
             r"( VALUE)? is gone", "--sort-dir"),
]


def accepted_for(release):
    """The breaks that came after `release`."""
    return [row for row in ACCEPTED if Release(row.release, "").at_least(release.version)]


def unaccepted(release, differences):
    return [line for line in differences
            if not any(re.search(row.difference, line) for row in accepted_for(release))]
