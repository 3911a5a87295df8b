# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `go`."""

from format_examples import Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, many_files, plain
from format_examples.unknown import Unknown, beside
from go_kit import module_zip

GO = "module example.com/lib\nrequire example.com/dep v1.1.0\n"


def go_upload(version, files):
    data = module_zip("example.com/lib", f"v{version}", {"go.mod": "module example.com/lib\n", **files})
    return "PUT", f"/r/example.com/lib/@v/v{version}.zip", data, {}


EXAMPLES = Examples(
    spelling=Spelling(
        "example.com/Upper/lib",
        "example.com/!upper/lib",
        "1.9.0-rc.1",
        "example.com/!upper/lib@1.9.0-rc.1",
        (">=v1.2 <v1.4", "v1.2, v1.3"),
        ("1.20.0", "1.21.0"),
    ),
    cost=Inputs(
        upload=lambda v, n: go_upload(v, many_files(n)),
        index=plain("example.com/lib/@v/list", "v1.0.#\n"),
        too_large=lambda: go_upload("1.0.0", {"LICENSE": "x" * (16 * MIB + 1)}),
        index_limit=8,
    ),
    sample=Sample(
        "example.com/lib",
        module_zip("example.com/lib", "v1.0.0", mod=GO),
        {"example.com/dep": "v1.1.0"},
        (),
    ),
    foreign_names="example.com/lib:v1.2.3 example.com/lib/v1.2.3 example.com/lib/v1.2.3.zip",
    owned_name="example.com/{}/Lib",
    team_pattern="example.com/team/L*",
    listings=("example.com/",),
    artifactory_api="go",
    unknown=Unknown(beside("Time"), path="example.com/lib/@v/v1.0.0.info"),
    advisory=("Go", "example.com/{}"),
    upstream_requests=3,
    nexus=("go", "example.com/lib/@v/v1.0.0.zip"),
    artifactory=("Go", "example.com/lib/@v/v1.0.0.zip"),
    old_indexes=lambda _: {"example.com/lib/@v/list": b"v1.0.0\n"},
)
