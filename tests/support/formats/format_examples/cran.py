# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `cran`."""

import gzip

from cran_kit import package, tarred
from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, each
from format_examples.unknown import Unknown, line_before

DESCRIPTION = (
    f"Package: lib\nVersion: 1.0.0\nTitle: Pads\n  texts\nLicense: MIT\nURL: {HOME}, https://other.example\n"
    "Depends: R (>= 4.1), early\nImports:\n    dep (>= 2.1)\nSuggests: optional\n"
)
FILE = "src/contrib/lib_1.0.0.tar.gz"
INDEX = "src/contrib/PACKAGES.gz"


def cran_upload(version, more):
    return "PUT", f"/r/src/contrib/lib_{version}.tar.gz", package("lib", version, more=more), {}


def cran_index(n):
    text = each(n, "Package: p#\nVersion: 1.0.#\nPublished: 2020-01-01 00:00:00 UTC\n\n")
    return {INDEX: gzip.compress(text.encode())}, f"/r/{INDEX}"


def with_field(body, value):
    text = gzip.decompress(body) if body.startswith(b"\x1f\x8b") else b""
    if not text.startswith(b"Package:"):
        return body
    return gzip.compress(line_before("License")(text, value), mtime=0)


EXAMPLES = Examples(
    spelling=Spelling("data.table", "data.table ", "3.0-1.9", "data.table@3.00.1-9", ("(>= 1.2, < 2)",)),
    cost=Inputs(
        upload=lambda v, n: cran_upload(v, f"Imports: {each(n, 'dependency#', ', ')}\n"),
        index=cran_index,
        too_large=lambda: cran_upload("1.0", f"X: {'x' * MIB}\n"),
        index_limit=1024,
    ),
    sample=Sample("lib", tarred({"lib/DESCRIPTION": DESCRIPTION}), {"early": "", "dep": "(>= 2.1)"}),
    foreign_names="ggplot2_3.5.1.tar.gz ggplot2_3.5.1 tidyverse/ggplot2",
    owned_name="{}.lib",
    team_pattern="team.*",
    listings=("src/contrib/PACKAGES",),
    url_excess="/src/contrib",
    artifactory_api="cran",
    unknown=Unknown(with_field),
    advisory=("CRAN", "{}"),
    same_versions=(("lib", "1.0-1", "lib", "1.0.1"), ("lib", "1.1", "lib", "1.01.0")),
    deletions=(
        "/{repo}/src/contrib/{package}_1.0.0.tar.gz",
        "/{repo}/src/contrib/Archive/{package}/{package}_1.0.0.tar.gz",
    ),
    nexus=("r", FILE, "src/contrib/PACKAGES"),
    artifactory=("CRAN", "src/contrib/Archive/lib/1.0.0/lib_1.0.0.tar.gz", "src/contrib/PACKAGES.rds"),
    old_indexes=lambda _: {INDEX: gzip.compress(b"Package: lib\nVersion: 1.0.0\n")},
)
