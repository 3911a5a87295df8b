# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `pypi`."""

import gzip
import hashlib

from condas import tar
from format_examples import HOME, Examples, Sample, Spelling, packed
from format_examples.cost import MIB, Inputs, each, empty_objects, plain
from format_examples.unknown import Unknown, beside, first_beside
from pypi_kit import form

PKG_INFO = (
    "Metadata-Version: 2.1\nName: lib\nVersion: 1.0.0\nSummary: Pads texts\nLicense: UNKNOWN\n"
    f"Classifier: License :: OSI Approved :: MIT\nProject-URL: Homepage, {HOME}\nRequires-Dist: dep>=2.1\n"
)


def pypi_upload(version, more):
    metadata = f"Metadata-Version: 2.1\nName: lib\nVersion: {version}\n{more}"
    data = gzip.compress(tar({f"lib-{version}/PKG-INFO": metadata.encode()}))
    fields = {
        ":action": "file_upload",
        "name": "lib",
        "version": version,
        "filetype": "sdist",
        "sha256_digest": hashlib.sha256(data).hexdigest(),
    }
    return "POST", "/r/", *form(fields, data, f"lib-{version}.tar.gz")


EXAMPLES = Examples(
    spelling=Spelling(
        "zope.interface",
        "Zope_Interface",
        "3.0rc1.post2.dev3",
        "ZOPE-interface==3.0.0-C1-r2-dev3",
        ("~=1.2", "==1.*", ">=1.2,!=2.0"),
    ),
    cost=Inputs(
        upload=lambda v, n: pypi_upload(v, each(n, "Requires-Dist: d#\n")),
        index=plain(
            "lib/",
            '{"filename":"lib-1.0.#.tar.gz","url":"lib-1.0.#.tar.gz"}',
            '{"files":[',
            ",",
            "]}",
            "/r/simple/lib/",
        ),
        too_large=lambda: pypi_upload("1.0", "\n" + "x" * 8 * MIB),
        index_limit=192,
        dense=lambda: empty_objects('{"files":[],"unknown":', "}"),  # `files` is only scanned
    ),
    sample=Sample("lib", packed({"lib-1.0.0/PKG-INFO": PKG_INFO}), {"dep": ">=2.1"}),
    foreign_names="six-1.16.0-py3-none-any.whl six-1.16.tar.gz six-1.16.0 six/1.16.0",
    owned_name="{}.Lib",
    team_pattern="Team_*",
    listings=("simple/",),
    url_omission="/simple",
    artifactory_api="pypi",
    unknown=Unknown(beside("filename"), first_beside("files"), may_name_versions=True),
    advisory=("PyPI", "{}"),
    same_versions=(("acme-lib", "1.0rc1", "Acme.Lib", "1.0.0rc1"),),
    deletions=("/{repo}/{file}", "/{repo}/{package}"),
    nexus=("pypi", "packages/lib/1.0.0/lib-1.0.0.tar.gz", "simple/"),
    artifactory=("Pypi", "lib/1.0.0/lib-1.0.0.tar.gz", ".pypi/simple.html"),
    old_indexes=lambda _: {"simple/lib/": b'<a href="x">lib-1.0.0.tar.gz</a>'},
)
