# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `gradle`."""

from dataclasses import replace

from format_examples import maven

EXAMPLES = replace(
    maven.EXAMPLES,
    foreign_names="log4j/log4j@1.2.17",
    team_pattern="com.team:*",
    nexus=(),
    artifactory=("Gradle", "org/example/lib/1.0.0/lib-1.0.0.jar"),
    old_indexes=lambda _: {},
)
