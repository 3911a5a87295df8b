# SPDX-License-Identifier: Apache-2.0
"""The shards of the long tier. Each should take about 15 minutes on two cores; split one that outgrows that.

A file belongs to the first shard that names it or its folder. The last shard takes all the others, so a new
test cannot be left out."""
import dataclasses

from . import names
from .names import Selection
from .parts import Portion

# These conditions of tests/conformance have their own shards. Other cases stay with their file.
SANITIZED = ("leaving_clients", "harsh")
CONDITIONS = ("one_node", "mixed_old_leader", "mixed_new_leader", "slow_s3", "small_caches", "repeated_gets",
              "two_regions", *SANITIZED)


@dataclasses.dataclass
class Shard:
    parts: tuple[str, ...] = ()  # the names of steps that are not pytest files
    tests: tuple[str, ...] = ()  # the names of folders and files
    condition: str = ""
    portion: Portion = Portion()


def divided(name: str, count: int, shard: Shard) -> dict[str, Shard]:
    """Makes the shards NAME_1 to NAME_COUNT, which share its files or seeds."""
    return {f"{name}_{n + 1}": dataclasses.replace(shard, portion=Portion(n, count)) for n in range(count)}


SHARDS = {
    **divided("lint", 4, Shard(parts=("lint",))),
    "unit": Shard(parts=("unit",)),
    **divided("simulation", 4, Shard(parts=("simulation",))),
    "libraft": Shard(parts=("libraft",)),
    "tsan": Shard(parts=("tsan",)),
    "fuzz": Shard(parts=("fuzz",)),
    **divided("chaos", 3, Shard(parts=("chaos",))),
    **divided("conformance", 2, Shard(tests=("conformance",))),
    **{name: Shard(condition=name) for name in CONDITIONS if name not in SANITIZED},
    **divided("leaving_clients", 2, Shard(condition="leaving_clients")),
    **divided("harsh", 4, Shard(condition="harsh")),
    "month": Shard(tests=("test_month",)),
    "compat": Shard(tests=("compat", "contract")),
    "debian_13": Shard(tests=("test_debian_13",)),
    "packaging": Shard(tests=("packaging",)),
    "jobs": Shard(tests=("jobs",)),
    "cluster": Shard(tests=("cluster", "members")),
    "storage": Shard(tests=("storage", "s3")),
    "formats": Shard(tests=("formats",)),
    "proxy": Shard(tests=("proxy", "policy")),
    "cli": Shard(tests=("cli", "import", "console")),
    "rest": Shard(tests=("tests",)),
}


# This shard runs every week, and is not part of the long tier: a client's release must not hold up ours. It
# repeats the tests in which real clients use a proxy or a group, without the pins (scripts/client-versions).
NEWEST = "newest"
NEWEST_FILES = ("test_setup_clients", "test_blocks_clients", "test_outage_drill", "test_format_conda_shards",
                "test_format_npm_clients", "test_pypi_upstream_paths", "test_download_tools",
                "test_build_cache_clients")


def shard_of(path_parts: tuple[str, ...]) -> Shard:
    return next(shard for shard in SHARDS.values() if set(shard.tests).intersection(path_parts))


def selection(name: str) -> Selection:
    shard = SHARDS[name]
    if shard.condition:
        files, keywords = names.in_folders("conformance").files, f"condition:{shard.condition}"
    else:
        files = [path for path in names.pytest_files()
                 if shard_of(path.with_suffix("").parts).tests == shard.tests]
        keywords = " and ".join(f"not condition:{condition}" for condition in CONDITIONS)
    return Selection([], shard.portion.in_turns(sorted(files)), keywords)
