# SPDX-License-Identifier: Apache-2.0
"""One repeatable command promotes or deletes all packages of a release, and says what stays behind."""
import pytest

from command_line import FAILED, NOT_FOUND, Cli
from drivers import FORMATS
from npm_kit import publish, tgz

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
# Files have no versions, and the versions of a Conan recipe are its revisions.
VERSIONED = [kind for kind in FORMATS if kind.has_versions and kind.name != "conan"]


@pytest.fixture(scope="module")
def cli(place):
    return Cli(f"{place.folder}/releaser", f"http://127.0.0.1:{place.nodes[0].api_port}").login()


def packages_in(rows):
    return [row["package"] for row in rows]


@pytest.mark.costly
@pytest.mark.parametrize("kind", VERSIONED, ids=str)
def test_a_release_is_moved_and_deleted(place, cli, kind):
    staging, target = place.repository(kind), place.repository(kind)
    names = kind.packages[::2] if kind.name == "helm" else kind.packages[:2]  # lib-2x looks like a version
    for name, version in ((names[0], "1.0.0"), (names[0], "1.1.0"), (names[1], "1.1.0")):
        assert kind.publish(place.admin, staging, name, version).status < 300
    listed = place.admin.must("GET", f"/repositories/{staging}/packages")["items"]
    (version,) = {row["version"] for item in listed
                  for row in cli.json("package", "show", staging, item["name"])
                  if kind.spelled("1.1.0") in row["version"]}

    def versions(repo):
        return [kind.versions(place.admin, repo, name) for name in names]

    assert len(cli.json("package", "promote", staging, "*", version, target, "--dry-run")) == 2
    assert versions(target) == [set(), set()]
    assert [len(cli.json("package", "promote", staging, "*", version, target)) for _ in range(2)] == [2, 0]
    assert (versions(staging), versions(target)) == ([{"1.0.0"}, set()], [{"1.1.0"}, {"1.1.0"}])
    assert len(cli.json("package", "delete", target, "*", version, "--dry-run")) == 2
    assert [len(cli.json("package", "delete", target, "*", version)) for _ in range(2)] == [2, 0]
    assert versions(target) == [set(), set()]
    cli("package", "promote", staging, "*", version, target, code=NOT_FOUND)


def coordinates(text):
    tags = ("groupId", "artifactId", "version")
    return "".join(f"<{tag}>{part}</{tag}>" for tag, part in zip(tags, text.split(":"), strict=False))


def deploy(place, repo, module, more="", content="x"):
    group, artifact, version = module.split(":")
    stem = f"/{repo}/{group.replace('.', '/')}/{artifact}/{version}/{artifact}-{version}"
    assert place.admin.repo("PUT", f"{stem}.jar", content.encode()).status == 201
    pom = f"<project>{coordinates(module)}{more}</project>"
    assert place.admin.repo("PUT", f"{stem}.pom", pom.encode()).status == 201


@pytest.fixture
def maven_build(place):
    """app needs lib, whose version its parent manages. That parent imports a BOM of another release."""
    staging, target = (place.repository(KINDS["maven"]) for _ in range(2))
    parent = f"<parent>{coordinates('com.acme:root:1.4')}</parent>"
    deploy(place, staging, "com.acme:bom:7")
    deploy(place, staging, "com.acme:root:1.4", "<dependencyManagement><dependencies><dependency>"
           f"{coordinates('com.acme:bom:7')}<scope>import</scope></dependency>"
           "</dependencies></dependencyManagement>")
    deploy(place, staging, "com.acme:lib:1.4", parent)
    deploy(place, staging, "com.acme:app:1.4",
           f"{parent}<dependencies><dependency>{coordinates('com.acme:lib')}</dependency></dependencies>")
    deploy(place, staging, "com.acme.tools:plugin:1.4")
    deploy(place, staging, "com.acmecorp:other:1.4")
    return staging, target


def test_parents_and_dependencies_go_first(cli, maven_build):
    staging, target = maven_build
    for flags in (["--dry-run"], []):
        moved = cli.json("package", "promote", staging, "com.acme:*", "1.4", target, *flags)
        assert packages_in(moved) == ["com.acme:root", "com.acme:lib", "com.acme:app"]
        sibling, bom = (line for line in cli.err.splitlines() if "warning" in line)
        assert "com.acme.tools:plugin 1.4 does not match" in sibling and "depends on com.acme:bom 7" in bom


def test_a_single_module_names_what_it_leaves_behind(place, maven_build):
    staging, target = maven_build
    answer = place.admin.must("POST", f"/repositories/{staging}/copy",
                              {"to": target, "package": "com.acme:app", "version": "1.4"})
    assert packages_in(answer["left_behind"]) == ["com.acme:root", "com.acme:lib"]
    assert answer["warnings"] == [need["message"] for need in answer["left_behind"]]


def manages(*artifacts, scope="compile"):
    entries = "".join(f"<dependency>{coordinates('${project.groupId}:' + artifact + ':${project.version}')}"
                      f"<scope>{scope}</scope></dependency>" for artifact in artifacts)
    return f"<dependencyManagement><dependencies>{entries}</dependencies></dependencyManagement>"


def child_of(artifact):
    return f"<parent>{coordinates(f'com.acme:{artifact}:1')}</parent>"


# Each build lists its modules in the order of promotion.
MANAGING_BUILDS = {
    "a BOM": {"core": "", "bom": manages("bom", "core"), "app": manages("bom", scope="import")},
    "a parent": {"root": manages("app", "bom"), "app": child_of("root"),
                 "bom": child_of("root") + manages("app")},
    "a grandparent": {"base": manages("core"), "middle": child_of("base"), "core": child_of("middle")},
    "a BOM that the parent imports": {"bom": manages("core"), "root": manages("bom", scope="import"),
                                      "core": child_of("root")},
}


@pytest.mark.parametrize("relocation", ["<artifactId>new</artifactId>", coordinates("com.acme:new:1")])
def test_a_maven_relocation_follows_its_target(place, cli, relocation):
    staging, target = (place.repository(KINDS["maven"]) for _ in range(2))
    for artifact in "early", "old":
        deploy(place, staging, f"com.acme:{artifact}:1",
               f"<distributionManagement><relocation>{relocation}</relocation></distributionManagement>")
    deploy(place, staging, "com.acme:new:1")
    assert packages_in(cli.json("package", "promote", staging, "com.acme:*", "1",
                                target))[0] == "com.acme:new"


@pytest.mark.parametrize("build", MANAGING_BUILDS.values(), ids=list(MANAGING_BUILDS))
def test_a_maven_pom_follows_the_modules_that_it_manages_unless_they_need_it(place, cli, build):
    staging, target = (place.repository(KINDS["maven"]) for _ in range(2))
    for artifact, more in build.items():
        deploy(place, staging, f"com.acme:{artifact}:1", more)
    for flags in (["--dry-run"], []):
        moved = cli.json("package", "promote", staging, "com.acme:*", "1", target, *flags)
        assert packages_in(moved) == [f"com.acme:{artifact}" for artifact in build]
        assert "warning" not in cli.err


def test_a_maven_bom_alone_warns_about_its_modules(place):
    staging, target = (place.repository(KINDS["maven"]) for _ in range(2))
    deploy(place, staging, "com.acme:core:1")
    deploy(place, staging, "com.acme:bom:1", manages("bom", "core", "elsewhere"))
    answer = place.admin.must("POST", f"/repositories/{staging}/copy",
                              {"to": target, "package": "com.acme:bom", "version": "1"})
    assert answer["warnings"] == [f"com.acme:bom 1 manages com.acme:core 1, which remains in '{staging}'"]
    assert packages_in(answer["managed_left_behind"]) == ["com.acme:core"] and "left_behind" not in answer


def test_one_conflict_stops_the_release_before_any_change(place, cli, maven_build):
    staging, target = maven_build
    deploy(place, target, "com.acme:app:1.4", content="another build")
    cli("package", "promote", staging, "com.acme:*", "1.4", target, code=FAILED)
    assert "different content" in cli.err
    assert [item["title"] for item in cli.json("package", "list", target)] == ["com.acme:app"]


def test_npm_packages_that_need_each_other_are_all_promoted(place, cli):
    staging, target = (place.repository(KINDS["npm"]) for _ in range(2))
    needs = {"@acme/a": {"dependencies": {"@acme/b": "^2.0.0"}},
             "@acme/b": {"peerDependencies": {"@acme/c": "*"}},
             "@acme/c": {"dependencies": {"@acme/a": "2.0.0"}}, "@other/d": {}}
    for name, manifest in needs.items():
        assert publish(place.admin, name, "2.0.0", staging, tgz(name, "2.0.0", **manifest)).status < 300
    copied = cli.json("package", "copy", staging, "@acme/*", "2.0.0", target)
    assert packages_in(copied) == ["@acme/c", "@acme/b", "@acme/a"] and cli.err == ""


def test_a_name_with_an_asterisk_is_no_pattern(place, cli):
    repo = place.repository(KINDS["npm"])
    for name in ("a*", "ab"):
        assert publish(place.admin, name, "1.0.0", repo).status < 300
    assert packages_in(cli.json("package", "delete", repo, "a*", "1.0.0")) == ["a*"]


def test_versions_that_only_sort_the_same_are_other_releases(place, cli):
    repo = place.repository(KINDS["maven"])
    for module in ("com.acme:a:1.0", "com.acme:a:1.0.0", "com.acme:b:1.0.Final", "com.ACME:c:1.0"):
        deploy(place, repo, module)
    assert packages_in(cli.json("package", "delete", repo, "com.acme:*", "1.0")) == ["com.acme:a"]
    assert "com.acme:b 1.0.Final spells the version differently" in cli.err
    assert [item["latest"] for item in cli.json("package", "list", repo)] == ["1.0", "1.0.0", "1.0.Final"]


def test_a_pattern_is_spelled_as_the_format_allows(place, cli):
    kind = KINDS["pypi"]
    repo = place.repository(kind)
    assert kind.publish(place.admin, repo, "acme-lib", "1.0").status < 300
    for name in ("Acme_*", "Acme_Lib"):
        assert len(cli.json("package", "delete", repo, name, "1.0", "--dry-run")) == 1


def test_a_deleted_release_stops_its_rebuild_until_it_is_freed(place, cli):
    staging, target = place.repository(KINDS["maven"]), place.repository(KINDS["maven"], write_policy="once")
    deploy(place, target, "com.acme:b:1.0")
    cli("package", "delete", target, "com.acme:*", "1.0")
    for module in ("com.acme:a:1.0", "com.acme:b:1.0"):
        deploy(place, staging, module, content="rebuilt")
    cli("package", "promote", staging, "com.acme:*", "1.0", target, code=FAILED)
    assert "package free" in cli.err and cli.json("package", "list", target) == []
    cli("package", "free", target, "com.acme:*", "1.0")
    assert len(cli.json("package", "promote", staging, "com.acme:*", "1.0", target)) == 2


def test_a_broken_deploy_is_repeated_without_an_administrator(place, cli):
    repo = place.repository(KINDS["maven"], keep_deleted="7d")
    maven = {"User-Agent": "Apache-Maven/3.9.9"}
    assert place.admin.repo("PUT", f"/{repo}/com/acme/a/1.0/a-1.0.jar", b"first", maven).status == 201
    cli("package", "delete", repo, "com.acme:*", "1.0")
    deploy(place, repo, "com.acme:a:1.0", content="rebuilt")
