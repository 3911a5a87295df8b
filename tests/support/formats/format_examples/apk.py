# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `apk`."""

from apk_kit import INDEX, entry, index_of, package
from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, SIGNED, Inputs, each
from format_examples.unknown import FIELD, Unknown

INFO = f"pkgdesc = Pads texts\nlicense = MIT\nurl = {HOME}\ndepend = dep>=2.1 !old\ndepend = so:libz.so.1\n"
ENTRY = "C:Q1q6urq6urq6urq6urq6urq6urq6s=\nP:p#\nV:1.0.#-r0\nA:x86_64\nS:1\n\n"
OLD_PATH = "x86_64/lib-1.0.0-r0.apk"


def apk_upload(version, more):
    return "PUT", "/r/lib.apk", package("lib", f"{version}-r0", more=more), {}


def with_field(body, value):
    """The name of a field is one letter."""
    return body.replace(b"\nS:", f"\nx:{FIELD} {value}\nS:".encode())


EXAMPLES = Examples(
    spelling=Spelling(
        "libX++6", "libX++6 ", "3.0a_rc1_p2~0af", "libX++6=3.0a_rc1_p2~0af-r00", ("~1", ">=1.2 <2")
    ),
    cost=Inputs(
        upload=lambda v, n: apk_upload(v, each(n, "depend = d#\n")),
        index=lambda n: ({f"x86_64/{INDEX}": index_of(each(n, ENTRY))}, f"/r/x86_64/{INDEX}"),
        too_large=lambda: apk_upload("1", f"pkgdesc = {'x' * MIB}\n"),
        index_limit=1024,
        proxy=SIGNED,
    ),
    sample=Sample("lib", package("lib", "1.0.0-r0", more=INFO), {"dep": ">=2.1", "so:libz.so.1": ""}),
    foreign_names="curl-8.14.1-r2.apk curl-8.14.1-r2 x86_64/curl",
    url_excess=f"/x86_64/{INDEX}",
    unknown=Unknown(with_field),
    same_versions=(("lib", "1.1_p1", "lib", "01.1_p01"),),
    deletions=("/{repo}/{file}", "/{repo}/x86_64/{package}-1.0.0-r0.apk"),
    is_stored_first=True,
    with_payload=lambda name, version, data: package(name, f"{version}-r0", data),
    nexus=("alpine", OLD_PATH),
    artifactory=("Alpine", OLD_PATH),
    old_indexes=lambda data: {f"x86_64/{INDEX}": index_of(entry("lib", "1.0.0-r0", data))},
)
