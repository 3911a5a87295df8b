# SPDX-License-Identifier: Apache-2.0
"""The shards of the long tier, which a workflow runs in parallel.

A file belongs to the first shard that names it or its folder. The last shard takes all the others, so a new
test cannot be left out."""
import dataclasses

from . import names
from .names import Selection

# These conditions of tests/conformance have their own shards. Other cases stay with their file.
CONDITIONS = ("mixed_old_leader", "mixed_new_leader", "two_regions", "leaving_clients", "harsh")


@dataclasses.dataclass
class Shard:
    parts: tuple[str, ...] = ()  # the names of steps that are not pytest files
    tests: tuple[str, ...] = ()  # the names of folders and files
    condition: str = ""


SHARDS = {
    **{part: Shard(parts=(part,))
       for part in ("lint", "unit", "simulation", "libraft", "tsan", "fuzz", "chaos")},
    "conformance": Shard(tests=("conformance",)),
    **{name: Shard(condition=name) for name in CONDITIONS},
    "compat": Shard(tests=("compat", "contract")),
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
    return Selection([], sorted(files), keywords)
