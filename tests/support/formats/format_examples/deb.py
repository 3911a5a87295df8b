# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `deb`."""

import gzip
import hashlib

from deb_kit import small_deb
from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, SIGNED, Inputs, each
from format_examples.unknown import Unknown, line_before


def deb_index(packed):
    digest = hashlib.sha256(packed).hexdigest()
    release = f"Suite: s\nComponents: main\nSHA256:\n {digest} {len(packed)} main/binary-all/Packages.gz\n"
    files = {"dists/s/Release": release.encode(), "dists/s/main/binary-all/Packages.gz": packed}
    return files, "/r/dists/s/Release"


def deb_packages(n):
    stanza = "Package: p#\nVersion: 1.0.#\nArchitecture: all\nFilename: pool/p#_1.0.#_all.deb\nSize: 1\n\n"
    return gzip.compress(each(n, stanza).encode())


EXAMPLES = Examples(
    spelling=Spelling(
        "libx++6", "LibX++6", "3.0~rc1+dfsg-1", "LIBX++6=0:3.0~rc1+dfsg-1", ("(>= 1.2, << 2)",)
    ),
    cost=Inputs(
        upload=lambda v, n: (
            "PUT",
            "/r/?suite=s",
            small_deb("lib", v, more=f"Depends: {each(n, 'dependency-#', ', ')}\n"),
            {},
        ),
        index=lambda n: deb_index(deb_packages(n)),
        too_large=lambda: ("PUT", "/r/?suite=s", small_deb("lib", "1", more=f"X: {'x' * MIB}\n"), {}),
        index_limit=1024,
        proxy=SIGNED,
    ),
    sample=Sample(
        "lib",
        small_deb("lib", "1.0.0", more=f"Homepage: {HOME}\nPre-Depends: early\nDepends: dep (>= 2.1)\n"),
        {"early": "", "dep": "(>= 2.1)"},
        ("homepage",),
    ),
    foreign_names="hello_2.10-3_amd64.deb hello_2.10-3 hello/stable pool/main/h/hello",
    team_pattern="Team-*",
    url_excess="/dists/stable/Release",
    unknown=Unknown(line_before("Filename"), line_before("Codename"), may_name_versions=True),
    same_versions=(("lib", "1.1", "lib", "0:1.01"),),
    upstream_requests=5,
    is_stored_first=True,
    with_payload=lambda name, version, data: small_deb(name, version, data.hex()),
    nexus=("apt", "pool/l/lib/lib_1.0.0_all.deb", "dists/stable/InRelease"),
    artifactory=("Debian", "pool/lib_1.0.0_all.deb"),
)
