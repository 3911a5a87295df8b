# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `hexpm`."""

import gzip

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, each
from format_examples.unknown import Unknown
from hexpm_kit import package as hex_package
from hexpm_kit import registry

# The terms follow the value of "requirements", which the driver's package ends with "}.".
HEX = (
    '[{<<"dep">>,[{<<"requirement">>,<<"~> 2.1">>}]}]}.\n{<<"licenses">>,[<<"MIT">>]}.\n'
    f'{{<<"links">>,[{{<<"Homepage">>,<<"{HOME}">>}}]'
)


def hexpm_upload(version, requirements):
    return "POST", "/r/api/publish", hex_package("lib", version, requirements=requirements), {}


def protobuf(number, data):
    size, head = len(data), bytes([number << 3 | 2])
    while size > 127:
        head, size = head + bytes([size & 127 | 128]), size >> 7
    return head + bytes([size]) + data


def hexpm_index(package):
    return {"packages/lib": gzip.compress(protobuf(1, package))}, "/r/packages/lib"


def hexpm_releases(n, more=b""):
    return b"".join(protobuf(1, protobuf(1, b"1.0.%d" % i) + protobuf(5, bytes(32)) + more) for i in range(n))


def with_release_field(body, value):
    """A proxy does not check the upstream's signature unless it has its key."""
    def field(number, data):
        size = bytes([len(data) & 127 | 128, len(data) >> 7])
        return bytes([number << 3 | 2]) + size + data

    if not body.startswith(b"\x1f\x8b"):
        return body
    releases = b"".join(field(1, release + field(15, value.encode())) for release in registry(body)[1])
    return gzip.compress(field(1, releases) + field(2, b"unsigned"))


EXAMPLES = Examples(
    spelling=Spelling(
        "lib_2x", "Lib_2x", "3.0.0-rc.1", "Lib_2x == 3.0.0-rc.1+b7", ("~> 1.2", ">= 1.2.0 and < 2.0.0")
    ),
    cost=Inputs(
        upload=lambda v, n: hexpm_upload(v, f"""[{each(n, '{<<"d#">>,[]}', ",")}]"""),
        index=lambda n: hexpm_index(hexpm_releases(n)),
        too_large=lambda: hexpm_upload("1.0.0", " " * MIB + "[]"),
        index_limit=16,
        dense=lambda: gzip.compress(protobuf(1, protobuf(4, b"x") * MIB)),
    ),
    sample=Sample(
        "lib", hex_package("lib", "1.0.0", requirements=HEX), {"dep": "~> 2.1"}, ("license", "homepage")
    ),
    foreign_names="plug-1.3.0.tar plug/1.3.0",
    owned_name="{}_lib",
    team_pattern="Team_*",
    listings=("api/packages?search=lib",),
    artifactory_api="hex",
    unknown=Unknown(with_release_field),
    advisory=("Hex", "{}"),
    same_versions=(("lib", "1.0.0", "lib", "1.0.0+7"),),
    deletions=("/{repo}/{file}", "/{repo}/api/packages/{package}/releases/1.0.0"),
    with_payload=lambda name, version, data: hex_package(name, version, data.hex()),
    artifactory=("Hex", "tarballs/lib-1.0.0.tar", "names", "packages/lib"),
)
