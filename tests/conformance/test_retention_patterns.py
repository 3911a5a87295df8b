# SPDX-License-Identifier: Apache-2.0
"""Retention rules select and except packages and versions by the names that the CLI shows."""
import pytest

from retention_site import KINDS, running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]


def preview(site, **keys):
    return site.preview({"keep_versions": 1, **keys})


def selected(site, **keys):
    return {(row["package"], row["version"]) for row in preview(site, **keys)["items"]}


@pytest.mark.parametrize("kind", [kind for kind in KINDS.values() if kind.has_versions], ids=str)
def test_names_from_the_package_list_select_and_protect(site, kind):
    site.create(kind.name)
    for package in (kind.packages[0], kind.packages[0].replace("lib", "lib2")):
        for version in ("1.0.0", "1.1.0", "1.2.0"):
            assert kind.publish(site.client, site.repo, package, version).status < 300
    listed = site.client.must("GET", f"/repositories/{site.repo}/packages")["items"][0]
    everything, title = selected(site), listed["title"]
    oldest, middle = sorted(each for each in everything if each[0] == listed["name"])
    assert len(everything) == 4

    assert selected(site, packages=["other", title]) == {oldest, middle}
    assert selected(site, packages=[title], versions=[oldest[1], middle[1]]) == {oldest}
    assert selected(site, versions=[title + "*"]) == selected(site, packages=[oldest[1]]) == set()
    assert selected(site, **{"except": [title]}) == everything - {oldest, middle}
    for sign in ("@", ":", "==", " "):
        assert selected(site, **{"except": [title + sign + oldest[1]]}) == everything - {oldest}, sign

    protecting = [{"keep_versions": 1}, {"protect": True, "packages": [title], "versions": [oldest[1]]}]
    page = site.preview(*protecting)
    assert {(row["package"], row["version"]) for row in page["items"]} == everything - {oldest}
    assert page["warnings"] == []
    for key, pattern in (("packages", title), ("versions", oldest[1]), ("except", f"{title}@{oldest[1]}")):
        (warning,) = preview(site, **{key: [pattern, "^1.0"]})["warnings"]
        assert f'"^1.0" in {key} matches nothing in this repository' in warning
    for row in preview(site)["items"]:
        for path in row.get("paths", [row["path"]]):
            assert selected(site, **{"except": [path]}) == everything - {(row["package"], row["version"])}


@pytest.mark.parametrize(("name", "package", "pattern"), [
    ("maven", "com.acme:lib", "com.acme:*"), ("maven", "com.acme:lib", "com.acme"),
    ("npm", "@acme/lib", "@acme"), ("npm", "@acme/lib", "@acme/*@1.0.*"), ("nuget", "Acme.Lib", "Acme.*"),
    ("pypi", "acme-lib", "Acme_Lib==1.0"), ("rpm", "lib", "1.0.0"), ("go", "example.com/lib", "1.0.0")])
def test_an_exception_takes_other_spellings(site, name, package, pattern):
    site.create(name)
    for version in ("1.0.0", "1.1.0"):
        assert KINDS[name].publish(site.client, site.repo, package, version).status < 300
    assert selected(site) and not selected(site, **{"except": [pattern]})


def test_an_exception_takes_a_digest(site):
    site.create("docker")
    site.publish("1", "2")
    (row,) = preview(site)["items"]
    for pattern in (row["digest"][:19], f"lib@{row['digest']}", f"host/{site.repo}/lib:1@{row['digest']}"):
        assert not selected(site, **{"except": [pattern]})


def test_a_maven_subgroup_is_not_its_parent_group(site):
    site.create("maven")
    site.publish("1.0", "1.1")
    assert selected(site, packages=["org.example:*"]) and not selected(site, packages=["org.example.*"])


def test_a_tag_pattern_does_not_match_the_name_of_an_image(site):
    site.create("docker")
    site.publish("v1", "li-1", "li-2")
    assert selected(site, match="li*") == {("lib", "li-1")}
    assert "matches nothing" in preview(site, match="lib*", match_on="tags")["warnings"][0]


@pytest.mark.parametrize("value", [[], [""], [1], {}])
def test_a_list_without_patterns_is_rejected(site, value):
    rules = [{"packages": value, "keep_versions": 1}]
    response = site.client.api("PATCH", f"/repositories/{site.repo}", {"repo": {"retention": rules}})
    assert response.status == 400 and b"packages" in response.body


@pytest.mark.parametrize("key", ["packages", "versions", "except"])
@pytest.mark.parametrize("pattern", ["lib\nother", "lib\tother"])
def test_a_pattern_with_a_newline_or_tab_gets_a_warning(site, key, pattern):
    """0.7.0 accepted such patterns, which a block of text in YAML can produce."""
    site.create("npm")
    site.publish("1.0.0")
    rules = [{key: [pattern], "keep_versions": 1}]
    saved = site.client.must("PATCH", f"/repositories/{site.repo}", {"repo": {"retention": rules}})
    (warning,) = saved["warnings"]
    assert "matches nothing" in warning


def test_one_pattern_needs_no_list(site):
    site.create("npm", retention=[{"packages": "lib", "versions": "1.*", "keep_versions": 1}])
    site.publish("0.9.0", "1.0.0", "1.1.0")
    assert [row["version"] for row in site.show()["items"]] == ["1.0.0"]
    assert selected(site, versions="1.*") == {("lib", "1.0.0")}
