# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `file`."""

from format_examples import Examples, Spelling
from format_examples.cost import MIB, Inputs, plain
from format_examples.unknown import Unknown

EXAMPLES = Examples(
    spelling=Spelling("a/with space", "", "3.0", "/a/with space/with space-3.0.bin"),
    cost=Inputs(
        upload=lambda v, n: ("PUT", f"/r/{v}", bytes(100 * n), {}),
        index=plain("list", "1.0.#\n"),
        too_large=lambda: ("PUT", "/r/large", bytes(2 * MIB + 1), {}),
        index_limit=0,
        hosted={"content-length-max": 2 * MIB},
    ),
    owned_name="top/{}",
    team_pattern="top/team/**",
    listings=("top/",),
    unknown=Unknown(),  # It has no index.
    upstream_requests=1,
    nexus=("raw", "lib/lib-1.0.0.bin"),
    artifactory=("Generic", "lib/lib-1.0.0.bin", ".jfrog/state"),
)
