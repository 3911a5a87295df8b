# SPDX-License-Identifier: Apache-2.0
"""`write_policy` holds in every format, and the indexes keep working under it."""
import pytest

from drivers import FORMATS

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


def change(place, repo, **keys):
    config = place.admin.must("GET", f"/repositories/{repo}")["repo"]
    return place.admin.api("PUT", f"/repositories/{repo}", {"repo": {**config, **keys}})


@every_format
def test_once_takes_new_versions_and_never_takes_none(place, kind):
    admin, repo, package = place.admin, place.repository(kind, write_policy="once"), kind.packages[0]
    for version in ("1.0.0", "1.1.0"):
        response = kind.publish(admin, repo, package, version)
        assert response.status < 300, response
    before = kind.download(admin, repo, package, "1.0.0").body
    assert kind.publish(admin, repo, package, "1.0.0", "other").status in (400, 403, 409)
    assert kind.download(admin, repo, package, "1.0.0").body == before
    assert kind.versions(admin, repo, package) == {"1.0.0", "1.1.0"}

    assert change(place, repo, write_policy="never").status == 200
    refused = kind.publish(admin, repo, package, "1.2.0")
    assert refused.status == 403, refused
    assert kind.delete(admin, repo, package, "1.1.0").status < 300
    assert kind.versions(admin, repo, package) == {"1.0.0"}


@pytest.mark.parametrize("name", ["file", "maven", "helm", "docker"])
def test_allow_and_exceptions_let_content_change(place, name):
    admin, kind = place.admin, KINDS[name]
    package = kind.packages[0]
    free = place.repository(kind, write_policy="allow")
    once = place.repository(kind, write_policy="once", write_policy_except=["*2.0.0*"])
    for repo, version, replaced in ((free, "1.0.0", True), (once, "2.0.0", True), (once, "1.0.0", False)):
        assert kind.publish(admin, repo, package, version).status < 300
        before = kind.download(admin, repo, package, version).body
        response = kind.publish(admin, repo, package, version, "other")
        assert (response.status < 300) == replaced, response
        assert (kind.download(admin, repo, package, version).body != before) == replaced


@pytest.mark.parametrize(("name", "package"), [("docker", "dev-portal"), ("maven", "dev-tools:dev-portal")])
def test_an_exception_for_versions_frees_no_package_of_that_name(place, name, package):
    kind = KINDS[name]
    repo = place.repository(kind, write_policy="once", write_policy_except=["dev-*"])
    for version, replaced in (("1.0.0", False), ("dev-7", True)):
        assert kind.publish(place.admin, repo, package, version).status < 300
        assert (kind.publish(place.admin, repo, package, version, "other").status < 300) == replaced


def test_maven_deploys_snapshots_and_metadata_again_under_once(place):
    repo = place.repository(KINDS["maven"], write_policy="once")
    for content in (b"<metadata/>", b"<metadata></metadata>"):
        for path in ("a/lib/1.0-SNAPSHOT/lib-1.0-SNAPSHOT.jar", "a/lib/1.0-SNAPSHOT/maven-metadata.xml",
                     "a/lib/maven-metadata.xml", "archetype-catalog.xml"):
            response = place.admin.repo("PUT", f"/{repo}/{path}", content)
            assert response.status == 201, (path, response)


@pytest.mark.parametrize("keys", [{"write_policy": "twice"}, {"write_policy_except": ["latest"]},
                                  {"write_policy": "allow", "redeploy": "deny"}], ids="+".join)
def test_keys_that_would_have_no_effect_are_refused(place, keys):
    refused = change(place, place.repository(KINDS["maven"]), **keys)
    assert refused.status == 400 and b"write_policy" in refused.body, refused
