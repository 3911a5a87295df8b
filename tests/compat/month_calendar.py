# SPDX-License-Identifier: Apache-2.0
"""What happens in the company's month. On day 0, the company only publishes its first versions.

Maven, npm and PyPI have the same packages. `core` is the company's own, and the others come from the
upstreams `vendor` and `public`, which each group queries in that order."""
from typing import NamedTuple

LAST_DAY = 30
DAYS = range(1, LAST_DAY + 1)
LONG_AGO = -100
NEVER = 1000
COOLDOWN_DAYS = 3
UPSTREAMS = ("vendor", "public")


class Version(NamedTuple):
    upstream: str
    package: str
    number: str
    released: int
    taken_down: int = NEVER
    copied: int = LONG_AGO  # An upstream can get a version later than its date says.

    def is_listed(self, day):
        return max(self.released, self.copied) <= day < self.taken_down


VENDOR_GAINS_UTIL = 19
VERSIONS = [
    # Two releases are taken down, and their successors must wait for the cooldown.
    Version("public", "lib", "1.0.0", LONG_AGO),
    Version("public", "lib", "1.1.0", LONG_AGO, taken_down=4),
    Version("public", "lib", "1.1.1", 4),
    Version("public", "lib", "1.2.0", 12, taken_down=20),
    Version("public", "lib", "1.2.1", 20),
    Version("public", "lib", "1.3.0", 26),
    # Someone else's builds of the vendor's versions leave the cooldown first.
    Version("vendor", "sdk", "1.0.0", LONG_AGO),
    Version("public", "sdk", "1.1.0", 3),
    Version("vendor", "sdk", "1.1.0", 5),
    Version("public", "sdk", "1.2.0", 21),
    Version("vendor", "sdk", "1.2.0", 23),
    # The vulnerable version, and its fix.
    Version("public", "parser", "1.0.0", LONG_AGO),
    Version("public", "parser", "1.0.1", 15),
    # Someone takes the name of the company's package.
    Version("public", "core", "1.99.0", 1),
    # The earlier member gains its own build of an old version, which the company has used for weeks.
    Version("public", "util", "1.0.0", LONG_AGO),
    Version("vendor", "util", "1.0.0", LONG_AGO, copied=VENDOR_GAINS_UTIL),
]
# The tag `base:main` points to the newest of these multi-platform images that has not been taken down.
BASE_IMAGES = [
    Version("public", "base", "1", LONG_AGO),
    Version("public", "base", "2", 3, taken_down=5),  # before anyone could pull it
    Version("public", "base", "3", 10, taken_down=19),  # after a week of use
    Version("public", "base", "4", 19, taken_down=21),
    Version("public", "base", "5", 21),
]
USED_PLATFORMS = ("amd64", "arm64")
PLATFORMS = (*USED_PLATFORMS, "ppc64le", "s390x")
# On these days, `public` moves an image tag, an npm dist-tag and a Maven snapshot to builds 1, 2, 3...
TAG_MOVES = (LONG_AGO, 2, 8, 15, 21, 23, 26)
# No version leaves the cooldown on these days, because a proxy would list it without being able to fetch it.
OUTAGES = {9: ("public", "503"), 16: ("vendor", "refusing"), 27: ("public", "refusing")}

AUDITS = (1, 9, 12, 13, 15, 16, 17, 22, 25, 27, 30)
ADVISORY_ARRIVES = 13
TOOLS_IMAGE_IS_PUSHED = 14
UPGRADES = {15: 1, 16: 2, 17: 3}  # day: node, in the month that has an upgrade
EMPLOYEE_LEAVES = 16
LEADER_DIES = (7, 18)
NODE_IS_REPLACED = 22
VULNERABLE_VERSIONS_ARE_BLOCKED = 24
WRONG_RULE_IS_UNDONE = 28

FLOATING = ("core", "lib", "parser", "sdk", "util")
# The days on which the lock files are written.
LOCKS = {
    1: {"core": "1.0.0", "lib": "1.1.0", "parser": "1.0.0", "sdk": "1.0.0", "util": "1.0.0"},
    25: {"core": "1.0.0", "lib": "1.1.1", "parser": "1.0.1", "sdk": "1.0.0", "util": "1.0.0"},
}


def own_version(day):
    return f"1.{day}.0"


def value_on(day, timeline):
    """`timeline` maps each day on which something changes to the new value."""
    return timeline[max(start for start in timeline if start <= day)]
