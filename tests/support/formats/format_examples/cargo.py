# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `cargo`."""

from cargo_kit import crate, frames
from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, SUM, Inputs, each, empty_objects, plain
from format_examples.unknown import Unknown, beside

CARGO = (
    '[package]\nname = "lib"\nversion = "1.0.0"\ndescription = "Pads texts"\n'
    f'license = "MIT"\nhomepage = "{HOME}"\n'
    '[dependencies.dep]\nversion = "2.1"\n'
)


def cargo_upload(version, manifest, sent=()):
    package = f'[package]\nname = "lib"\nversion = "{version}"\n'
    data = crate("lib", version, {"Cargo.toml": package + manifest})
    return "PUT", "/r/api/v1/crates/new", frames("lib", version, data, deps=list(sent)), {}


EXAMPLES = Examples(
    spelling=Spelling(
        "Mixed_Name", "mixed-name", "3.0.0-rc.1+b.7", "MIXED-name@3.0.0-rc.1", ("^1.2", "1.*", ">=1.2, <2")
    ),
    cost=Inputs(
        upload=lambda v, n: cargo_upload(
            v,
            "[dependencies]\n" + each(n, 'dependency-# = "1"\n'),
            ({"name": f"dependency-{i}"} for i in range(n)),
        ),
        index=plain(
            "3/l/lib", f'{{"name":"lib","vers":"1.0.#","deps":[],"cksum":"{SUM}"}}\n', path="/r/index/3/l/lib"
        ),
        too_large=lambda: cargo_upload("1.0.0", "#" * MIB),
        index_limit=32,
        dense=empty_objects,
    ),
    sample=Sample("lib", crate("lib", "1.0.0", {"Cargo.toml": CARGO}), {"dep": "2.1"}),
    foreign_names="serde-1.0.0.crate serde-1.0.0 serde/1.0.0",
    owned_name="{}_Lib",
    team_pattern="TEAM-*",
    listings=("api/v1/crates?q=lib",),
    url_excess="/config.json",
    url_omission="/index",
    artifactory_api="cargo",
    unknown=Unknown(beside("cksum")),
    advisory=("crates", "{}"),
    same_versions=(("a_lib", "1.0.0", "A-Lib", "1.0.0"), ("lib", "1.0.0+a", "lib", "1.0.0+b")),
    upstream_requests=3,
    nexus=("cargo", "crates/lib/1.0.0/download", "config.json", "3/l/lib"),
    artifactory=("Cargo", "crates/lib/lib-1.0.0.crate", ".cargo/lib/lib-1.0.0.json", "index/3/l/lib"),
)
