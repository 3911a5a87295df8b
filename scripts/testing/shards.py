# SPDX-License-Identifier: Apache-2.0
"""The shards of the long tier. Each should take about 15 minutes on two cores; split one that outgrows that.

A file belongs to the first shard that names it or its folder. The last shard takes all the others, so a new
test cannot be left out."""
import dataclasses

from . import names
from .names import Selection

# These conditions of tests/conformance have a shard each. The cases of any other one stay with their file.
CONDITIONS = ("one_node", "mixed_old_leader", "mixed_new_leader", "slow_s3", "small_caches", "repeated_gets",
              "leaving_clients", "harsh")


@dataclasses.dataclass
class Shard:
    parts: tuple[str, ...] = ()  # the names of steps that are not pytest files
    tests: tuple[str, ...] = ()  # the names of folders and files
    condition: str = ""


SHARDS = {
    "lint": Shard(parts=("lint",)),
    "simulation": Shard(parts=("unit", "simulation")),
    "libraft": Shard(parts=("libraft",)),
    "tsan": Shard(parts=("tsan",)),
    "fuzz": Shard(parts=("fuzz",)),
    "chaos": Shard(parts=("chaos",)),
    "conformance": Shard(tests=("conformance",)),
    **{name: Shard(condition=name) for name in CONDITIONS},
    "compat": Shard(tests=("compat", "contract")),
    "debian_13": Shard(tests=("test_debian_13",)),
    "packaging": Shard(tests=("packaging",)),
    "jobs": Shard(tests=("jobs",)),
    "cluster": Shard(tests=("cluster", "members", "storage", "s3")),
    "formats": Shard(tests=("formats",)),
    "proxy": Shard(tests=("proxy", "policy")),
    "cli": Shard(tests=("cli", "import", "console")),
    "rest": Shard(tests=("tests",)),
}


def shard_of(path_parts: tuple[str, ...]) -> str:
    return next(name for name, shard in SHARDS.items() if set(shard.tests).intersection(path_parts))


def selection(name: str) -> Selection:
    if condition := SHARDS[name].condition:
        return Selection([], names.in_folders("conformance").files, f"condition:{condition}")
    files = [path for path in names.pytest_files() if shard_of(path.with_suffix("").parts) == name]
    return Selection([], files, " and ".join(f"not condition:{condition}" for condition in CONDITIONS))
