# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `helm`."""

import hashlib

from format_examples import HOME, NODE_RANGES, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, each, empty_objects, plain
from format_examples.unknown import Unknown
from helm_kit import chart

CHART = f"description: Pads texts\nhome: {HOME}\ndependencies:\n- name: dep\n  version: '2.1'\n"


def helm_upload(version, more):
    return "POST", "/r/api/charts", chart("lib", version, more), {}


EXAMPLES = Examples(
    spelling=Spelling("lib-2x", "lib-2x ", "v3.0.0-rc.1", "lib-2x:3.0.0-rc.1+b7", NODE_RANGES),
    cost=Inputs(
        upload=lambda v, n: helm_upload(v, "dependencies:\n" + each(n, "- {name: d#, version: 1.0.0}\n")),
        index=plain("index.yaml", "  - {version: 1.0.#, urls: [lib-1.0.#.tgz]}\n", "entries:\n  lib:\n"),
        too_large=lambda: helm_upload("1.0.0", "#" * MIB),
        index_limit=128,
        dense=lambda: empty_objects("entries: "),
    ),
    sample=Sample("lib", chart("lib", "1.0.0", CHART), {"dep": "2.1"}, ("summary", "homepage")),
    foreign_names="nginx-1.3.0.tgz charts/nginx-1.3.0.tgz nginx-1.3.0",
    listings=("index.yaml", "api/charts", "charts/"),
    url_excess="/index.yaml",
    artifactory_api="helm",
    unknown=Unknown(),  # Helm rejects a YAML index that has an unknown field.
    same_versions=(("lib", "1.0.0", "lib", "v1.0.0"), ("lib", "1.0.0", "lib", "1.0.0+7")),
    deletions=("/{repo}/api/charts/{package}/1.0.0", "/{repo}/api/charts/{package}"),
    nexus=("helm", "lib-1.0.0.tgz"),
    artifactory=("Helm", "team/lib-1.0.0.tgz"),
    old_indexes=lambda data: {"index.yaml": b"digest: " + hashlib.sha256(data).hexdigest().encode()},
)
