# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `pub`."""

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, SUM, Inputs, empty_objects, plain
from format_examples.unknown import Unknown, beside, first_beside
from pub_kit import archive, upload

ENTRY = (
    '{"version":"1.0.#","pubspec":{"name":"lib","version":"1.0.#"},'
    f'"archive_url":"/lib.tar.gz","archive_sha256":"{SUM}"}}'
)


def pub_upload(version, **keys):
    return upload("r", archive("lib", version, **keys))


EXAMPLES = Examples(
    spelling=Spelling(
        "lib_2x", "Lib_2x", "3.0.0-rc.1+7", "Lib_2x:3.0.0-rc.1+07", ("^1.2.0", ">=1.2.0 <2.0.0")
    ),
    cost=Inputs(
        upload=lambda v, n: pub_upload(v, dependencies={f"d{i}": "^1.0.0" for i in range(n)}),
        index=plain("api/packages/lib", ENTRY, '{"versions":[', ",", "]}"),
        too_large=lambda: pub_upload("1.0.0", description="x" * MIB),
        index_limit=64,
        dense=lambda: empty_objects('{"versions":[{"x":', "}]}"),
    ),
    sample=Sample(
        "lib",
        archive("lib", "1.0.0", description="Pads texts", homepage=HOME, dependencies={"dep": "^2.1.0"}),
        {"dep": "^2.1.0"},
        ("summary", "homepage"),
    ),
    foreign_names="http-1.3.0.tar.gz http-1.3.0 http/1.3.0",
    owned_name="{}_lib",
    team_pattern="Team_*",
    url_excess="/api/packages",
    artifactory_api="pub",
    unknown=Unknown(beside("archive_sha256"), first_beside("versions")),
    advisory=("Pub", "{}"),
    same_versions=(("lib", "1.0.0+1", "lib", "1.0.0+01"),),
    nexus=("pub", "packages/lib/versions/1.0.0.tar.gz", "api/packages/lib"),
    artifactory=("Pub", "lib/lib-1.0.0.tar.gz", ".pub/lib/lib.json"),
)
