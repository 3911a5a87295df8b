# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `conan`."""

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import DATE, MIB, Inputs, each, empty_objects, plain
from format_examples.unknown import Unknown, beside, first_beside

RECIPE = f"""class Lib(ConanFile):
    description = "Pads texts"
    license = "MIT"
    homepage = "{HOME}"
    requires = "dep/2.1", "other/[>=1 <2]"
    def requirements(self):
        self.requires('third/3.0', transitive_headers=True)
        self.tool_requires("cmake/3.30")
"""


def conan_upload(version, info):
    path = f"/r/v2/conans/lib/{version}/_/_/revisions/aa/packages/bb/revisions/cc/files/conaninfo.txt"
    return "PUT", path, info.encode(), {}


EXAMPLES = Examples(
    spelling=Spelling(
        "lib/1.0/acme/stable", "lib/1.0@acme/stable", "0cca8b2c", "lib/1.0@acme/stable#0cca8b2c"
    ),
    cost=Inputs(
        upload=lambda v, n: conan_upload(v, "[requires]\n" + each(n, "d#/1.0\n")),
        index=plain(
            "v2/conans/lib/1.0/_/_/revisions",
            f'{{"revision":"1.0.#","time":"{DATE}"}}',
            '{"revisions":[',
            ",",
            "]}",
        ),
        too_large=lambda: conan_upload("1.0", "x" * (MIB + 1)),
        index_limit=4,
        dense=empty_objects,
    ),
    sample=Sample("lib/1.0/_/_", RECIPE.encode(), {"dep": "2.1", "other": "[>=1 <2]", "third": "3.0"}),
    foreign_names="zlib/1.3/acme zlib-1.3.1",
    owned_name="lib/1.0/{}/stable",
    team_pattern="*/*@team/*",
    listings=("v2/conans/search?q=*",),
    artifactory_api="conan",
    unknown=Unknown(beside("time"), first_beside("revisions")),
    advisory=("ConanCenter", "{}"),
    deletions=("/{repo}/v2/conans/{package}",),
)
