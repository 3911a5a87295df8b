# SPDX-License-Identifier: Apache-2.0
"""The inputs of the shared tests for the format `maven`."""

from format_examples import HOME, Examples, Sample, Spelling
from format_examples.cost import MIB, Inputs, each
from format_examples.unknown import Unknown, element_before

POM = f"""<project><groupId>org.example</groupId><artifactId>lib</artifactId><version>1.0.0</version>
<description>Pads
  texts</description><url>{HOME}</url><licenses><license><name>MIT</name><url>x</url></license></licenses>
<properties><dep.version>2.1</dep.version></properties><dependencies>
<dependency><groupId>${{project.groupId}}</groupId><artifactId>dep</artifactId>
<version>${{dep.version}}</version></dependency>
<dependency><groupId>junit</groupId><artifactId>junit</artifactId><scope>test</scope></dependency>
</dependencies></project>"""


def maven_metadata(versions):
    return (
        f"<metadata><groupId>a</groupId><artifactId>lib</artifactId><versioning><versions>{versions}"
        "</versions></versioning></metadata>"
    ).encode()


def maven_upload(plugins):
    """Of uploaded metadata the node reads only the plugins; it lists the versions by itself."""
    return "PUT", "/r/a/maven-metadata.xml", f"<metadata><plugins>{plugins}</plugins></metadata>".encode(), {}


EXAMPLES = Examples(
    spelling=Spelling(
        "org.example:lib",
        "org.example.lib",
        "3.0-RC-1",
        "org.example:lib:jar:3.0.0-cr1",
        ("[1.2,2.0)", "(,1.3]", "1.+"),
    ),
    cost=Inputs(
        upload=lambda _, n: maven_upload(
            each(n, "<plugin><prefix>p#</prefix><artifactId>p#</artifactId></plugin>")
        ),
        index=lambda n: (
            {"a/lib/maven-metadata.xml": maven_metadata(each(n, "<version>1.0.#</version>"))},
            "/r/a/lib/maven-metadata.xml",
        ),
        too_large=lambda: maven_upload(" " * 8 * MIB),
        index_limit=8,
    ),
    sample=Sample(
        "org.example:lib",
        POM.encode(),
        {"org.example:dep": "2.1"},
        file="org/example/lib/1.0.0/lib-1.0.0.pom",
    ),
    foreign_names="log4j/log4j@1.2.17 log4j@1.2.17 log4j:1.2.17 log4j-1.2.17.jar log4j/log4j/1.2.17",
    owned_name="com.{}:lib",
    team_pattern="com/team/**",
    listings=("com/",),
    unknown=Unknown(at_top=element_before("</versioning>")),
    advisory=("Maven", "org.example:{}"),
    upstream_requests=3,
    nexus=(
        "maven2",
        "org/example/lib/1.0.0/lib-1.0.0.jar",
        "org/example/lib/1.0.0/lib-1.0.0.jar.sha1",
        ".index/nexus-maven-repository-index.gz",
    ),
    artifactory=("Maven", "org/example/lib/1.0.0/lib-1.0.0.jar"),
    old_indexes=lambda _: {
        "org/example/lib/maven-metadata.xml": b"<release>1.0.0</release>"
        b"<versions><version>1.0.0</version></versions>"
    },
)
