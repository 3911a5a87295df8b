# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `galaxy`."""

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, empty_objects, plain
from format_examples.unknown import Unknown, beside, first_beside
from galaxy_kit import CONTENT, archive, upload

VERSIONS = "v3/collections/acme/lib/versions/"
ABOUT = {"description": "Pads texts", "license": ["MIT"], "homepage": HOME}


def galaxy_upload(version, **info):
    return upload("r", archive("acme.lib", version, **info))


EXAMPLES = Examples(
    spelling=Spelling(
        "acme.lib_2", "Acme.Lib_2", "3.0.0-rc.1", "Acme.lib_2:==3.0.0-rc.1", (">=1.2.0,<2.0.0",)
    ),
    cost=Inputs(
        upload=lambda v, n: galaxy_upload(v, dependencies={f"acme.d{i}": "*" for i in range(n)}),
        index=plain(
            f"{VERSIONS}?limit=100", '{"version":"1.0.#"}', '{"data":[', ",", "]}", f"/r/api/{VERSIONS}"
        ),
        too_large=lambda: galaxy_upload("1.0.0", description="x" * MIB),
        index_limit=32,
        dense=lambda: empty_objects('{"data":', "}"),
    ),
    sample=Sample(
        "acme.lib",
        archive("acme.lib", "1.0.0", dependencies={"acme.dep": ">=2.1.0"}, **ABOUT),
        {"acme.dep": ">=2.1.0"},
    ),
    foreign_names="community-general-9.3.0.tar.gz community/general general",
    owned_name="{}.lib",
    team_pattern="Team.*",
    url_excess="/v3/collections",
    url_omission="/api",
    artifactory_api="ansible",
    unknown=Unknown(beside("requires_ansible"), first_beside("data")),
    upstream_requests=3,
    nexus=("ansiblegalaxy", f"{CONTENT}/artifacts/acme-lib-1.0.0.tar.gz", f"api/{VERSIONS}info.json"),
    artifactory=("Ansible", "collections/acme/lib/acme-lib-1.0.0.tar.gz", ".ansible/acme/lib/versions.json"),
)
