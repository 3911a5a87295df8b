# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `gem`."""

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, SUM, Inputs, each, plain
from format_examples.unknown import FIELD, Unknown
from gem_kit import gem

GEM = f"""name: lib
version: {{version: 1.0.0}}
description: A longer text
summary: Pads texts
licenses: [MIT]
homepage: {HOME}
dependencies:
- {{name: dep, type: ':runtime', requirement: {{requirements: [['>=', {{version: '2.1'}}]]}}}}
- {{name: rake, type: ':development', requirement: {{requirements: [['>=', {{version: '0'}}]]}}}}
"""


def gem_upload(version, **more):
    return "POST", "/r/api/v1/gems", gem("lib", version, **more), {}


def with_requirement(body, value):
    return body.replace(b"|checksum:", f"|{FIELD}:{value},checksum:".encode())


EXAMPLES = Examples(
    spelling=Spelling(
        "Lib_2.x", " Lib_2.x", "3.0.0.rc.1", "Lib_2.x (= 3.0.0.rc1)", ("~> 1.2", ">= 1.2, != 2, < 3")
    ),
    cost=Inputs(
        upload=lambda v, n: gem_upload(v, requirement=each(n, f"{{name: {'d' * 60}#}}", ",")),
        index=plain("info/lib", f"1.0.# |checksum:{SUM}\n", "---\n"),
        too_large=lambda: gem_upload("1", summary="x" * 16 * MIB),
        index_limit=32,
        dense=lambda: b"---\n" + b"1\n" * MIB,
    ),
    sample=Sample("lib", gem("lib", "1.0.0", **{"metadata.gz": GEM}), {"dep": ">= 2.1"}),
    foreign_names="rack-2.gem rack-2.2.3 gems/rack",
    listings=("versions", "names", "specs.4.8.gz", "api/v1/search.json?query=lib"),
    artifactory_api="gems",
    unknown=Unknown(with_requirement),
    advisory=("RubyGems", "{}"),
    same_versions=(("lib", "1.0", "lib", "1.0.0"),),
    with_payload=lambda name, version, data: gem(name, version, **{"data.tar.gz": data.hex()}),
    nexus=("rubygems", "gems/lib-1.0.0.gem", "specs.4.8.gz", "quick/Marshal.4.8/lib-1.0.0.gemspec.rz"),
    artifactory=("Gems", "gems/lib-1.0.0.gem", "latest_specs.4.8.gz"),
)
