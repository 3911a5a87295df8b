# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `docker`."""

from format_examples import Examples, Spelling
from format_examples.cost import MIB, Inputs, empty_objects, plain, text
from format_examples.unknown import Unknown, first_beside
from oci import OCI_MANIFEST


def docker_upload(version, annotations):
    index = {
        "schemaVersion": 2,
        "mediaType": OCI_MANIFEST.replace("manifest", "index"),
        "manifests": [],
        "annotations": annotations,
    }
    return "PUT", f"/v2/r/lib/manifests/{version}", text(index), {"Content-Type": index["mediaType"]}


EXAMPLES = Examples(
    spelling=Spelling("team/app", "Team/App", "V3.0_rc-1", "Team/app:V3.0_rc-1"),
    cost=Inputs(
        upload=lambda v, n: docker_upload(v, {f"key{i}": "x" for i in range(n)}),
        index=plain(
            "v2/lib/tags/list?n=1000", '"1.0.#"', '{"name":"lib","tags":[', ",", "]}", "/v2/r/lib/tags/list"
        ),
        too_large=lambda: docker_upload("1", {"key": "x" * 4 * MIB}),
        index_limit=16,
        dense=empty_objects,
    ),
    foreign_names="registry.example/team/app:1.0 app-1.0.tar",
    owned_name="{}/app",
    team_pattern="Team/*",
    listings=("/v2/_catalog",),
    url_excess="/v2/",
    unknown=Unknown(first_beside("layers")),
    deletions=("/v2/{repo}/{package}/manifests/1.0.0",),
)
