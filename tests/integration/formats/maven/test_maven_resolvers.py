# SPDX-License-Identifier: Apache-2.0
"""What resolvers learn from a snapshot's metadata and from the listing of a folder."""

import re

import pytest

from gradle_kit import gradle
from pantera import PASSWORD, USER


def test_a_snapshot_names_only_complete_builds(bench):
    folder = f"/{bench.repository('maven')}/org/example/lib/1.0-SNAPSHOT"

    def deploy(build, *ends, finish=False):
        """The builds that the metadata names afterwards."""
        stamp = f"2026010{build}.000000"
        for end in ends:
            bench.admin.put(f"{folder}/lib-1.0-{stamp}-{build}{end}", b"<project/>")
        if finish:
            named = f"<snapshot><timestamp>{stamp}</timestamp><buildNumber>{build}</buildNumber></snapshot>"
            text = f"<metadata><versioning>{named}</versioning></metadata>"
            bench.admin.put(f"{folder}/maven-metadata.xml", text.encode())
        served = bench.admin.get(f"{folder}/maven-metadata.xml").body.decode()
        return {int(number) for number in re.findall(r"(\d)</(?:buildNumber|value)>", served)}

    assert deploy(1, ".jar", ".pom", "-sources.jar", finish=True) == {1}
    assert deploy(2, ".pom", "-sources.jar") == {1}
    assert deploy(2, ".jar") == {2}
    assert deploy(3, ".jar", ".pom", finish=True) == {2, 3}  # the sources of build 2 stay the newest


@pytest.fixture(name="ivy_group")
def ivy_group_fixture(bench):
    group, hosted = bench.group("gradle")
    for version in ("1.0", "1.1", "1.2"):
        info = f'<info organisation="org.example" module="lib" revision="{version}"/>'
        folder = f"/{hosted}/org.example/lib/{version}"
        module = f'<ivy-module version="2.0">{info}</ivy-module>'
        bench.admin.put(f"{folder}/ivy-{version}.xml", module.encode())
        bench.admin.put(f"{folder}/lib-{version}.jar", b"code")
    bench.block(format="maven", package="org.example:lib", versions="1.2")
    return group


def test_a_group_lists_the_allowed_versions_of_an_ivy_module(bench, ivy_group):
    page = bench.admin.repo("GET", f"/{ivy_group}/org.example/lib/", headers={"User-Agent": "Gradle/9.3.1"})
    assert re.findall(rb">(1\.\d)/<", page.body) == [b"1.0", b"1.1"]


@pytest.mark.long
def test_gradle_resolves_a_range_of_an_ivy_module(bench, ivy_group, tmp_path):
    url = f"http://127.0.0.1:{bench.node.port}/{ivy_group}"
    (tmp_path / "build.gradle").write_text(f"""configurations {{ wanted }}
repositories {{ ivy {{ url '{url}'; credentials {{ username '{USER}'; password '{PASSWORD}' }} }} }}
dependencies {{ wanted 'org.example:lib:1.+' }}
task show {{ doLast {{ println configurations.wanted.files*.name }} }}
""")
    assert "[lib-1.1.jar]" in gradle(tmp_path, "show")
