# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `npm`."""

from format_examples import MANIFEST, NODE_RANGES, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, empty_objects, plain, text
from format_examples.unknown import Unknown, beside, first_beside
from npm_kit import document, tgz


def npm_upload(version, **manifest):
    body = text(document("lib", version, tgz("lib", version, **manifest)))
    return "PUT", "/r/lib", body, {"Content-Type": "application/json"}


EXAMPLES = Examples(
    spelling=Spelling("@scope/lib", " @scope/lib ", "3.0.0-rc.1", "@scope/lib@v3.0.0-rc.1+b7", NODE_RANGES),
    cost=Inputs(
        upload=lambda v, n: npm_upload(v, dependencies={f"d{i}": "1" for i in range(n)}),
        index=plain("lib", '"1.0.#":{"dist":{"tarball":"/lib-1.0.#.tgz"}}', '{"versions":{', ",", "}}"),
        too_large=lambda: npm_upload("1.0.0", description="x" * 4 * MIB),
        index_limit=1024,
        dense=lambda: empty_objects('{"versions":{},"time":', "}"),
    ),
    sample=Sample("lib", tgz("lib", "1.0.0", dependencies={"dep": "^2.1"}, **MANIFEST), {"dep": "^2.1"}),
    foreign_names="pad-1.3.0.tgz pad/-/pad-1.3.0.tgz pad/1.3.0 scope/pad pad-1.3.0",
    owned_name="@{}/lib",
    team_pattern="@team/*",
    listings=("-/v1/search?text=lib",),
    artifactory_api="npm",
    unknown=Unknown(beside("dist"), first_beside("versions"), may_name_versions=True),
    advisory=("npm", "{}"),
    same_versions=(("lib", "1.0.0", "lib", "1.0.0+7"),),
    deletions=("/{repo}/{package}/-rev/{revision}",),
    nexus=("npm", "lib/-/lib-1.0.0.tgz"),
    artifactory=("Npm", "lib/-/lib-1.0.0.tgz", ".npm/lib/package.json"),
    old_indexes=lambda _: {
        "lib": b'{"name": "lib", "dist-tags": {"latest": "1.0.0"}, "versions": {"1.0.0": {}}}'
    },
)
