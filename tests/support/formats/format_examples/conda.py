# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `conda`."""

import json

from condas import package as conda_package
from format_examples import HOME, Examples, Sample, Spelling, packed
from format_examples.cost import MIB, Inputs, plain
from format_examples.unknown import Unknown, beside, first_beside

CONDA = {
    "info/index.json": json.dumps(
        {"name": "lib", "version": "1.0.0", "build": "0", "build_number": 0, "subdir": "noarch"}
        | {"depends": ["dep >=2.1"], "license": "MIT"}
    ),
    "info/about.json": json.dumps({"home": HOME, "description": "A longer text", "summary": "Pads texts"}),
}


def conda_upload(version, **more):
    return "PUT", f"/r/noarch/lib-{version}-0.tar.bz2", conda_package("lib", version, **more), {}


EXAMPLES = Examples(
    spelling=Spelling("r-base.x", "R-Base.x", "1!3.0rc1+x_2", "R-base.x==1!3.0RC1+x.2", ("=1", "1.2.*|1.3")),
    cost=Inputs(
        upload=lambda v, n: conda_upload(v, depends=[f"d{i}" for i in range(n)]),
        index=plain(
            "noarch/repodata.json",
            '"lib-1.0.#-0.conda":{"name":"lib","version":"1.0.#","timestamp":1}',
            '{"packages.conda":{',
            ",",
            "}}",
        ),
        too_large=lambda: conda_upload("1.0", license="x" * MIB),
        index_limit=2048,
        proxy={"cooldown": {"enabled": True}},
    ),
    sample=Sample("lib", packed(CONDA, "w:bz2"), {"dep": ">=2.1"}),
    foreign_names="numpy-1.26.4-py312_0.conda numpy-1.26.4-py312_0 channel/numpy",
    team_pattern="Team-*",
    listings=("noarch/repodata.json",),
    url_excess="/noarch",
    artifactory_api="conda",
    unknown=Unknown(beside("build_number"), first_beside("packages"), may_name_versions=True),
    same_versions=(("lib", "1.0", "lib", "1.0.0"),),
    deletions=("/{repo}/noarch/{package}-1.0.0-0.tar.bz2",),
    upstream_requests=4,
    nexus=("conda", "noarch/lib-1.0.0-0.tar.bz2", "channeldata.json"),
    artifactory=("Conda", "noarch/lib-1.0.0-0.tar.bz2", "noarch/repodata.json.bz2"),
    old_indexes=lambda _: {"noarch/repodata.json": b'{"packages": {"lib-1.0.0-0.tar.bz2": {}}}'},
)
