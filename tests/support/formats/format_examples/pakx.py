# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `pakx`."""

from format_examples import NODE_RANGES, Examples, Sample, Spelling
from format_examples.cost import SUM, Inputs, bomb, empty_objects, many_files, text
from format_examples.unknown import Unknown, beside, first_beside
from pakx_kit import SKILL, bundle

SKILL_MD = (
    "---\nname: lib\ndescription: Pads texts\nlicense: MIT\ndependencies: {team/dep: ^2.1}\n---\n# Lib\n"
)


def pakx_upload(version, data):
    return "PUT", f"/r/api/v1/packages/team/lib/{version}", data, {}


def pakx_index(n, description="x"):
    versions = [{"version": f"1.0.{i}", "sha256": SUM} for i in range(n)]
    files = {"api/v1/packages/a/b": text({"description": description, "versions": versions})}
    return files, "/r/api/v1/packages/a/b"


EXAMPLES = Examples(
    spelling=Spelling("team/lib", "team/lib ", "3.0.0-rc.1", "team/lib@v3.0.0-rc.1", NODE_RANGES),
    cost=Inputs(
        upload=lambda v, n: pakx_upload(v, bundle({**SKILL, **many_files(n)})),
        index=pakx_index,
        too_large=lambda: pakx_upload("1.0.0", bomb()),
        index_limit=32,
        dense=empty_objects,
    ),
    sample=Sample("team/lib", bundle({"SKILL.md": SKILL_MD}), {"team/dep": "^2.1"}, ("summary", "license")),
    foreign_names="skill team/skill/1.3.0 team/skill-1.3.0.tgz",
    owned_name="{}/lib",
    team_pattern="team/*",
    listings=("api/v1/packages?q=lib",),
    url_excess="/api/v1",
    unknown=Unknown(beside("sha256"), first_beside("versions")),
    same_versions=(("team/lib", "1.0.0", "team/lib", "1.0.0+7"),),
    upstream_requests=3,
)
