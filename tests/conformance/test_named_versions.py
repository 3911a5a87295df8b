# SPDX-License-Identifier: Apache-2.0
"""A command changes only the version that it names, in any spelling that cannot be another version."""
import pytest

from command_line import NOT_FOUND, Cli
from drivers import FORMATS

KINDS = {kind.name: kind for kind in FORMATS}


@pytest.fixture(scope="module")
def cli(admin, tmp_path_factory):
    return Cli(tmp_path_factory.mktemp("home"), f"http://127.0.0.1:{admin.node.api_port}").login()


@pytest.fixture
def publish(admin, tmp_path):
    admin.folder = str(tmp_path)

    def send(name, repo, version, package=None, content="x"):
        kind = KINDS[name]
        return kind.publish(admin, repo, package or kind.packages[0], version, content).status < 300
    return send


@pytest.mark.parametrize(("name", "published", "typed", "printed"), [
    ("cargo", "1.0.0+7", ("LIB", "1.0.0"), "lib 1.0.0+7"),
    ("gem", "1.0.0", ("lib", "1.0"), "lib 1.0.0"),
    ("go", "1.0.0", ("example.com/lib", "1.0.0"), "example.com/lib v1.0.0"),
    ("maven", "1.0", ("org.example.lib", "1.0"), "org.example:lib 1.0"),
    ("npm", "1.0.0", ("lib", "v1.0.0"), "lib 1.0.0"),
    ("nuget", "1.0.0-rc", ("Lib", "1.0-RC"), "lib 1.0.0-rc"),
    ("php", "1.0.0", ("Acme/Lib", "v1.0"), "acme/lib 1.0.0"),
    ("pypi", "1.0rc1", ("LIB", "1.0-RC.1"), "lib 1.0rc1"),
    ("terraform", "1.0.0", ("providers/Acme/lib", "v1.0.0"), "providers/acme/lib 1.0.0"),
])
def test_commands_print_the_stored_spelling(bench, cli, publish, name, published, typed, printed):
    staging, target = bench.repository(name), bench.repository(name)
    assert publish(name, staging, published)
    for words in (["promote", staging, *typed, target], ["delete", target, *typed, "--dry-run"],
                  ["delete", target, *typed]):
        assert printed in " ".join(cli("package", *words).split())
    assert cli.json("package", "list", staging) == cli.json("package", "list", target) == []


@pytest.mark.parametrize(("name", "stored", "typed"), [
    ("deb", "1:1.0-2", "1.0"), ("helm", "1.0.0+42", "1.0.0+41"), ("maven", "1.0.0", "1.0"),
    ("pypi", "2.1.0+cpu", "2.1.0")])
def test_a_similar_version_is_shown_but_not_changed(bench, cli, publish, name, stored, typed):
    staging, target, package = bench.repository(name), bench.repository(name), KINDS[name].packages[0]
    assert publish(name, staging, stored)
    assert cli.json("package", "delete", staging, package, typed, "--dry-run") == []
    for words in (["delete", staging, package, typed], ["promote", staging, package, typed, target]):
        cli("package", *words, code=NOT_FOUND)
        assert f"has {package} {stored}, which is a different version" in cli.err


def test_an_rpm_in_another_folder_is_another_package(bench, cli, publish):
    repo = bench.repository("rpm", depth=1)
    assert publish("rpm", f"{repo}/el8", "1.0") and publish("rpm", f"{repo}/el9", "1.0")
    cli("package", "delete", repo, "el9/*", "1.0-1")
    cli("package", "delete", repo, "el9/lib", "1.0-1", code=NOT_FOUND)
    assert [row["name"] for row in cli.json("package", "list", repo)] == ["el8/lib"]


@pytest.mark.parametrize(("name", "pinned", "typed"), [
    ("helm", "1.0.0+41", "1.0.0"), ("maven", "1.0.0", "1.0")])
def test_freeing_a_similar_version_leaves_the_pin(bench, cli, publish, name, pinned, typed):
    repo, package = bench.repository(name, write_policy="once"), KINDS[name].packages[0]
    assert publish(name, repo, pinned)
    cli("package", "delete", repo, package, pinned)
    cli("package", "free", repo, package, typed, code=NOT_FOUND)
    assert not publish(name, repo, pinned, content="rebuilt")
    assert pinned in cli("package", "free", repo, package, pinned)
    assert publish(name, repo, pinned, content="rebuilt")
