# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `php`."""

from format_examples import MANIFEST, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, empty_objects, text
from format_examples.unknown import Unknown, beside, first_beside
from php_kit import package as composer_package


def php_index(n, **shared):
    versions = [shared] + [{"version": f"1.0.{i}"} for i in range(n)]
    files = {
        "packages.json": text({"metadata-url": "/p2/%package%.json"}),
        "p2/a/b.json": text({"minified": "composer/2.0", "packages": {"a/b": versions}}),
    }
    return files, "/r/p2/a/b.json"


EXAMPLES = Examples(
    spelling=Spelling(
        "acme/lib", "Acme/Lib", "3.0.0-RC1", "ACME/lib:v3.0-rc.1", ("~1.2", "^1.2", "1.2.* | 1.3.*")
    ),
    cost=Inputs(
        upload=lambda v, n: (
            "PUT",
            "/r/lib.zip",
            composer_package("a/lib", v, require={f"a/d{i}": "1" for i in range(n)}),
            {},
        ),
        index=php_index,
        too_large=lambda: ("PUT", "/r/lib.zip", composer_package("a/lib", "1.0.0", type="x" * MIB), {}),
        index_limit=64,
        dense=empty_objects,
    ),
    sample=Sample(
        "acme/lib",
        composer_package("acme/lib", "1.0.0", require={"acme/dep": "^2.1"}, **MANIFEST),
        {"acme/dep": "^2.1"},
    ),
    foreign_names="monolog monolog/monolog/1.3.0 monolog/monolog-1.3.0.zip",
    owned_name="{}/lib",
    team_pattern="Team/*",
    listings=("search.json?q=lib", "list.json"),
    url_excess="/packages.json",
    artifactory_api="composer",
    unknown=Unknown(beside("dist"), first_beside("minified")),
    advisory=("Packagist", "acme/{}"),
    same_versions=(("acme/lib", "1.0.0", "acme/lib", "v1.0"),),
    deletions=("/{repo}/{file}", "/{repo}/{package}/1.0.0"),
    upstream_requests=3,
    nexus=("composer", "acme/lib/1.0.0/acme-lib-1.0.0.zip", "packages.json"),
    artifactory=("Composer", "acme/lib-1.0.0.zip", ".composer/packages.json"),
)
