# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `rpm`."""

import gzip
import hashlib

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import SIGNED, Inputs, each
from format_examples.unknown import Unknown, element_before
from rpms import small_rpm

RPM = {"t1014": b"MIT", "t1020": HOME.encode(), "t1048": [12, 8]}
RPM |= {"t1049": [b"dep", b"rpmlib(FileDigests)"], "t1050": [b"2.1", b"4.6"]}


def rpm_upload(version, requirements):
    return "PUT", "/r/lib.rpm", small_rpm("lib", version, t1049=requirements), {}


def rpm_index(packed):
    repomd = (
        f'<repomd><data type="primary"><checksum type="sha256">{hashlib.sha256(packed).hexdigest()}'
        '</checksum><location href="repodata/primary.xml.gz"/></data></repomd>'
    )
    files = {"repodata/repomd.xml": repomd.encode(), "repodata/primary.xml.gz": packed}
    return files, "/r/repodata/repomd.xml"


def rpm_packages(n):
    one = (
        '<package type="rpm"><name>p#</name><arch>noarch</arch><version epoch="0" ver="1.0.#" rel="1"/>'
        '<time file="1"/><location href="p#-1.0.#-1.noarch.rpm"/></package>\n'
    )
    return gzip.compress(f"<metadata>{each(n, one)}</metadata>".encode())


EXAMPLES = Examples(
    spelling=Spelling(
        "libX++6", "libX++6 ", "3.0~rc1^git1", "libX++6 = 0:3.0~rc1^git1-1", (">= 1.2, < 2", "1.*")
    ),
    cost=Inputs(
        upload=lambda v, n: rpm_upload(v, [b"d%d" % i for i in range(n)]),
        index=lambda n: rpm_index(rpm_packages(n)),
        too_large=lambda: rpm_upload("1", [b""] * 1000001),
        index_limit=1024,
        proxy=SIGNED,
    ),
    sample=Sample("lib", small_rpm("lib", "1.0.0", "Pads texts", **RPM), {"dep": ">= 2.1"}),
    foreign_names="curl-7.76.1-26.el9.x86_64.rpm curl-7.76.1-26.el9 curl.x86_64 curl/7.76.1",
    url_excess="/repodata/repomd.xml",
    unknown=Unknown(element_before("<location")),
    same_versions=(("lib", "1.1", "lib", "1.01"),),
    upstream_requests=5,
    is_stored_first=True,
    with_payload=lambda name, version, data: small_rpm(name, version, payload=data),
    nexus=("yum", "Packages/lib-1.0.0-1.noarch.rpm", "repodata/0-other.xml.gz"),
    artifactory=("YUM", "Packages/lib-1.0.0-1.noarch.rpm"),
    old_indexes=lambda _: {
        "repodata/repomd.xml": b'<data type="primary"><location href="repodata/0-primary.xml.gz"/>',
        "repodata/0-primary.xml.gz": gzip.compress(
            b'<package type="rpm"><name>lib</name><arch>noarch</arch><version ver="1.0.0" rel="1"/></package>'
        ),
    },
)
