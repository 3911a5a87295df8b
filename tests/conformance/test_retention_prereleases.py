# SPDX-License-Identifier: Apache-2.0
"""The key `prerelease` of a retention rule follows each format's own order of versions."""
import json
from urllib.parse import quote

import pytest

from retention_site import KINDS, running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]
DEFAULT_CONDITION = "one node"
# Hugging Face's versions are commits, and in Conan keep_versions counts the revisions of one version.
NUMBERED = [name for name, kind in KINDS.items()
            if kind.has_versions and kind.has_prereleases and name not in ("huggingface", "conan")]
SUFFIXES = {"pypi": "rc{}", "conda": "rc{}", "gem": ".rc{}", "deb": "~rc{}", "rpm": "~rc{}",
            "apk": "_rc{}"}


def selected(site, **rule):
    return [row["version"] for row in site.show(f"?rules={quote(json.dumps([rule]))}")["items"]]


@pytest.mark.parametrize("name", NUMBERED)
def test_a_rule_selects_and_counts_one_kind_of_version(site, name):
    old, new = ("1.1.0" + SUFFIXES.get(name, "-rc.{}").format(number) for number in (1, 2))
    site.create(name)
    site.publish("1.0.0", old, new, "1.1.0")
    (prerelease,) = selected(site, prerelease=True, keep_versions=1)
    (release,) = selected(site, prerelease=False, keep_versions=1)
    assert old in prerelease and "1.0.0" in release


def test_a_conan_revision_is_of_the_kind_of_its_recipe(site):
    site.create("conan", retention=[{"prerelease": True, "older_than": "5d"}])
    with site.long_ago():
        site.publish("1.0.0", "1.1.0-rc.1")
    site.run()
    assert site.versions() == {"1.0.0"}


def test_tags_without_a_version_number_fit_neither_kind(site):
    site.create("docker", retention=[{"prerelease": kind, "keep_versions": 1} for kind in (True, False)])
    kept = ("stable", "1a2b3c4", "2b3c4d5", "1.1-rc2", "1.1-alpine")
    site.publish("1.0-rc1", "1.0-alpine", *kept)
    site.run()
    assert site.versions() == set(kept)


@pytest.mark.parametrize("rule", [{"prerelease": True}, {"prerelease": True, "match": "*"},
                                  {"prerelease": 1, "keep_versions": 1}])
def test_the_key_is_a_switch_that_only_narrows_a_rule(site, rule):
    refused = site.client.api("PUT", "/repositories/refused",
                              {"repo": {"type": "npm", "storage": "default", "retention": [rule]}})
    assert refused.status == 400 and b"prerelease" in refused.body


@pytest.mark.parametrize("name, versions", [
    ("maven", ["1.2-JIRA-12-SNAPSHOT", "1.2.BUILD-SNAPSHOT", "1.3-jre-rc1"]),
    ("pypi", ["1.1.0.post1.dev3", "1.1.0.post1.dev4"]),
    ("docker", ["1.2-alpine-rc1", "1.2-alpine-rc2"])])
def test_unusual_prereleases_displace_no_release(site, name, versions):
    site.create(name)
    site.publish("1.0.0", "1.1.0", *versions)
    assert selected(site, prerelease=False, keep_versions=2) == []


@pytest.mark.parametrize(("name", "is_prerelease"), [("maven", False), ("docker", False), ("npm", True)])
def test_the_first_letter_of_a_commit_makes_no_prerelease(site, name, is_prerelease):
    commits = ["1.4.0-a3f9c21", "1.4.0-b123456", "1.4.0-c3f9c21"]
    site.create(name)
    site.publish(*commits, "1.5.0-rc1", "1.5.0-rc2", "2.0.0")
    assert sorted(selected(site, prerelease=True, keep_versions=1)) == [*commits * is_prerelease, "1.5.0-rc1"]
