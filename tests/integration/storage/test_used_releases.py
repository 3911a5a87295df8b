# SPDX-License-Identifier: Apache-2.0
"""With default settings, a version that was downloaded or promoted gets other content only after someone has
freed it. conformance/test_kept_bytes.py has the repositories that promise this for every version."""
from contextlib import closing

import pytest

from drivers import FORMATS
from one_release import Releases
from pantera import PASSWORD, Client, wait_until
from places import Place
from replicas import select

KINDS = {kind.name: kind for kind in FORMATS}
# Files and tags can be overwritten, and a model's other content is another commit.
FINAL = [kind for kind in FORMATS if kind.immutable and kind.name != "huggingface"]


@pytest.fixture(scope="module")
def place(shared_node, tmp_path_factory):
    return Place([shared_node[0]], tmp_path_factory.mktemp("packages"))


def wait_for_downloads(place, *repos):
    """A node reports them every few seconds."""
    query = "SELECT name FROM repository WHERE id IN (SELECT repo_id FROM download WHERE count > 0)"
    expected = {(repo,) for repo in repos}
    wait_until("the downloads are known", lambda: expected <= set(select(place.nodes[0], query)))


def published(place, kind, package=None, **keys):
    releases = Releases(place, kind, package, **keys)
    releases.publish("first")
    return releases


def test_a_downloaded_version_keeps_its_bytes_in_every_format(place):
    """The deletions come before the node has reported the downloads."""
    served = {}
    for kind in FINAL:
        releases = published(place, kind)
        served[releases] = releases.served()
        if kind.name == "conan":  # That was the manifest. A client also gets the recipe.
            recipe = kind.url(releases.repo, releases.package, "1.0.0", "conanfile.py")
            assert place.admin.repo("GET", recipe).status == 200
        releases.delete()
    wait_for_downloads(place, *(releases.repo for releases in served))
    for releases, first in served.items():
        assert b"administrator" not in releases.refusal("second").body
        releases.publish("first")
        assert releases.served() == first
        releases.delete()
        releases.free_as_told(releases.refusal("second"))
        releases.publish("second")
        assert releases.served() not in (None, first)


def test_only_later_downloads_bind_a_freed_version(place):
    releases = published(place, KINDS["maven"])
    assert releases.served()
    wait_for_downloads(place, releases.repo)
    releases.delete()
    releases.free_as_told(releases.refusal("second"))
    releases.publish("second")
    releases.delete()
    releases.publish("third")
    assert releases.served()
    wait_for_downloads(place, releases.repo)
    releases.delete()
    releases.refusal("fourth")


@pytest.mark.parametrize("move", [True, False], ids=["move", "copy and delete"])
@pytest.mark.parametrize("kind", FINAL, ids=str)
def test_a_promoted_version_keeps_its_bytes_on_both_sides(place, kind, move):
    staging, releases = published(place, kind), Releases(place, kind)
    assert staging.copy_to(releases, move).status == 200
    if not move:
        staging.delete()
    releases.delete()
    for side in staging, releases:
        assert b"administrator" in (refusal := side.refusal("second")).body
        side.free_as_told(refusal)
        side.publish("second")


@pytest.mark.parametrize("kind", FINAL, ids=str)
def test_a_version_that_nobody_has_used_can_be_replaced(place, kind):
    releases = published(place, kind)
    releases.delete()
    releases.publish("second")


def test_what_is_no_download_and_what_allows_reuse(place):
    npm, admin = KINDS["npm"], place.admin
    looks = [("HEAD", {}), ("GET", {"Pantera-Purpose": "export"}), ("GET", {"Pantera-Purpose": "scan"})]
    free = [published(place, npm) for _ in looks]
    for releases, (method, headers) in zip(free, looks, strict=True):
        assert admin.repo(method, f"/{releases.repo}/{npm.file('lib', '1.0.0')}", None, headers).status == 200
    used = [published(place, npm, write_policy="allow"), published(place, KINDS["maven"], redeploy="allow"),
            pinned := published(place, npm)]
    assert all(releases.served() for releases in used)
    wait_for_downloads(place, *(releases.repo for releases in used))
    for releases in *free, *used:
        releases.delete()
        (releases.refusal if releases is pinned else releases.publish)("second")

    admin.must("PUT", "/settings/publishing", {"reuse_versions": True})
    response = pinned.send("second")
    admin.must("PUT", "/settings/publishing", {"reuse_versions": False})
    assert response.status < 300, response


def test_the_files_of_a_version_count_together(place):
    admin = place.nodes[0].admin()
    used, rebuilt = (place.repository(KINDS["maven"]) for _ in range(2))

    def put(repo, suffix, content):
        return admin.repo("PUT", f"/{repo}/a/lib/1.0/lib-1.0{suffix}", content).status

    for repo in used, rebuilt:
        assert [put(repo, suffix, b"first") for suffix in (".jar", "-sources.jar")] == [201, 201]
    admin.must("DELETE", f"/repositories/{rebuilt}/packages", {"path": "a/lib"})
    assert put(rebuilt, ".jar", b"second") == 201
    for repo in used, rebuilt:
        admin.get(f"/{repo}/a/lib/1.0/lib-1.0.jar")
    wait_for_downloads(place, used, rebuilt)

    assert put(rebuilt, "-sources.jar", b"second") == 201  # Only the second build was downloaded.
    assert put(used, "-javadoc.jar", b"later") == 201
    admin.must("DELETE", f"/repositories/{used}/artifacts", {"path": "a/lib/1.0/lib-1.0-sources.jar"})
    assert put(used, "-sources.jar", b"second") == 409


@pytest.mark.parametrize(("name", "package", "pattern", "other"), [
    ("npm", "@team/lib", "@team/*", "@other/*"), ("maven", "org.team:lib", "org/team/**", "org/other/**")])
def test_whoever_may_delete_a_version_may_free_it_unless_promoted(place, name, package, pattern, other):
    admin, kind = place.nodes[0].admin(), KINDS[name]
    releases = Releases(place, kind, package)
    repo, order = releases.repo, {"package": package, "version": "1.0.0"}

    def free(scope, actions, body=order, api=releases.api):
        user = f"u{next(place.numbers)}"
        admin.put_role(user, {scope: actions})
        admin.put_user(user, roles=[user])
        with closing(Client(place.nodes[0], user, PASSWORD)) as client:
            return client.api("POST", f"{api}/free", body).status

    for scope in repo, f"{repo}/{pattern}":
        releases.publish("first")
        releases.delete()
        assert free(scope, ["read", "write"]) == 403
        for body in order, order | {"package": "*"}, {"path": kind.file(package, "1.0.0").partition("/")[0]}:
            assert free(f"{repo}/{other}", ["read", "delete"], body) == 403
        assert free(scope, ["read", "delete"]) == 200

    releases.publish("first")
    assert releases.copy_to(Releases(place, kind, package), move=True).status == 200
    assert free(repo, ["read", "write", "delete"]) == 403
    assert free("*", ["read", "delete"], api=f"/repositories/{place.group(kind, repo)}") == 403
    releases.free_as_told(releases.refusal("second"))
