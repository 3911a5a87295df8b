# SPDX-License-Identifier: Apache-2.0
"""The inputs with which the shared tests try each format.

The module NAME.py defines EXAMPLES, which tests get from the format's driver as `kind.examples`."""

import io
import tarfile
from collections.abc import Callable
from dataclasses import dataclass

from format_examples.cost import Inputs
from format_examples.unknown import Unknown

NODE_RANGES = ("^1.2.0", "1.x", "1.2.0 - 1.9", ">=1.2.0,<2.0.0", "~1.2 || ~1.3")
HOME = "https://lib.example/home"
ABOUT = {"summary": "Pads texts", "license": "MIT", "homepage": HOME}
MANIFEST = {"description": "Pads texts", "license": "MIT", "homepage": HOME}


def packed(files, mode="w:gz"):
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode=mode) as t:
        for path, text in files.items():
            member = tarfile.TarInfo(path)
            data = text if isinstance(text, bytes) else text.encode()
            member.size = len(data)
            t.addfile(member, io.BytesIO(data))
    return out.getvalue()


@dataclass
class Spelling:
    package: str  # as it is published
    name: str  # another spelling of the name
    version: str  # with every part of the format's grammar, as it is published
    written: str  # the package with this version, in another spelling
    ranges: tuple = ()  # each has 1.2.0 and 1.3.0, but not 2.0.0
    other: tuple = ("9.0.0", "9.1.0")  # versions that no block names


@dataclass
class Sample:
    """Version 1.0.0 of a package whose manifest says all that its format can."""

    package: str
    data: bytes
    dependencies: dict
    about: tuple = tuple(ABOUT)  # which of ABOUT it has
    file: str = ""  # if the manifest is not in the driver's file: its path in the repository


@dataclass
class Examples:
    spelling: Spelling
    cost: Inputs
    unknown: Unknown
    sample: Sample | None = None  # None: the format has no manifest with dependencies
    foreign_names: str = ""  # file names and other tools' notations, which a block refuses; between blanks
    owned_name: str = "{}-lib"  # the name of a package of the owner {}
    team_pattern: str = "team-*"  # matches it for the owner "team", in another spelling if there is one
    listings: tuple = ()  # paths of the format's own protocol that list or find that package
    url_excess: str = ""  # what people wrongly append to the address of an upstream
    url_omission: str = ""  # the end of that address, which they forget
    artifactory_api: str = ""  # WORD, if Artifactory serves the format below api/WORD/
    advisory: tuple = ()  # the ecosystem in OSV, and the name of a package there with {} for a word
    same_versions: tuple = ()  # each is (package, version, package, version): two spellings of one version
    deletions: tuple = ("/{repo}/{file}",)  # paths whose DELETE removes version 1.0.0 of {package}
    upstream_requests: int = 2  # that a proxy needs to list a package's versions and download one
    is_stored_first: bool = False  # other nodes need the rows of its indexes to verify a download
    with_payload: Callable | None = None  # (package, version, bytes): a package, unless `reads_names`
    # That server's name for the format, the path of version 1.0.0 there, and files that it generates
    nexus: tuple = ()
    artifactory: tuple = ()
    old_indexes: Callable = lambda _: {}  # (that file's bytes): what clients read there, as {path: bytes}
