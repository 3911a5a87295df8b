# SPDX-License-Identifier: Apache-2.0
"""With default settings, every way to delete in every format is one deletion. Undoing it gives clients and
pages what they had before, and purging it leaves nothing."""
import itertools
import json
import os

import pytest

from client_deletions import client_deletions
from conditions import KINDS
from deletions import Deletions
from drivers import FORMATS
from watched_repository import VERSIONS, WatchedRepository

DEFAULT_CONDITION = "one node"
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


@every_format
@pytest.mark.parametrize("version", VERSIONS)
def test_a_version(place, kind, version):
    watched = WatchedRepository(place, kind)
    watched.delete_version(version)
    watched.expect_undo()


@every_format
def test_a_file(place, kind):
    watched = WatchedRepository(place, kind)
    assert kind.delete(watched.admin, watched.repo, watched.package, "1.1.0").status < 300
    watched.expect_undo()


@every_format
def test_a_top_folder(place, kind):
    watched = WatchedRepository(place, kind)
    path = watched.package if kind.name == "docker" else kind.file(watched.package, "1.0.0")
    watched.admin.must("DELETE", f"{watched.api}/packages", {"path": path.split("/")[0]})
    watched.expect_undo()


@pytest.mark.parametrize(("kind", "path_of"), client_deletions())
def test_a_clients_request(place, kind, path_of):
    watched = WatchedRepository(place, kind)
    assert watched.admin.repo("DELETE", path_of(watched.admin, watched.repo)).status < 300
    watched.expect_undo()


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_versions], ids=str)
def test_a_retention_run(place, kind):
    watched = WatchedRepository(place, kind, retention=[{"keep_versions": 1}])
    place.run_retention()
    place.configure(watched.repo, retention=None)
    assert watched.deletions.get(watched.deletions.only())["reason"] == "retention"
    watched.expect_undo()


def test_an_undo_that_fails_has_listed_what_came_back(place):
    deb, packages = KINDS["deb"], [f"lib{n}" for n in range(6)]
    repo = place.repository(deb)
    for package, version in itertools.product(packages, ("1.0.0", "1.1.0")):
        place.publish(deb, repo, package, version, os.urandom(50_000).hex())
    place.configure(repo, retention=[{"keep_versions": 1}])
    place.run_retention()
    deletions = Deletions(place.admin, repo)
    place.configure(repo, retention=None, quota=deletions.sizes()["size"] * 3 // 2)
    assert place.admin.api("POST", f"/deletions/{deletions.only()}/undo", {}).status == 507
    listed = [package for package in packages if "1.0.0" in deb.versions(place.admin, repo, package)]
    stored = [name for name in packages if deb.download(place.admin, repo, name, "1.0.0").status == 200]
    assert listed == stored != []


@every_format
def test_a_repository(place, kind):
    watched = WatchedRepository(place, kind)
    size = watched.deletions.sizes()
    watched.admin.must("DELETE", watched.api)
    deletion = watched.deletions.of_repository()
    assert watched.download("1.0.0") is None
    watched.deletions.undo(deletion)
    assert (watched.seen(), watched.deletions.sizes()) == (watched.before, size)
    watched.publish("1.3.0")


@every_format
def test_an_undo_leaves_other_deletions_alone(place, kind):
    watched = WatchedRepository(place, kind)
    watched.delete_version("1.2.0")
    watched.before = watched.seen()
    withdrawal = watched.deletions.only()
    watched.delete_version("1.0.0")
    watched.deletions.undo(watched.deletions.kept()[0])
    assert watched.seen() == watched.before
    assert watched.deletions.kept() == [withdrawal]


@every_format
def test_a_repeated_undo_revives_nothing(place, kind):
    watched = WatchedRepository(place, kind)
    watched.delete_version("1.0.0")
    first = watched.deletions.only()
    watched.deletions.undo(first)
    watched.delete_version("1.0.0")
    assert any("deleted again" in item.get("reason", "") for item in watched.deletions.undo(first))
    assert watched.download("1.0.0") is None


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name != "huggingface"], ids=str)
def test_an_undo_replaces_nothing_newer(place, kind):
    """Other content would be another commit in huggingface."""
    watched = WatchedRepository(place, kind)
    watched.delete_version("1.1.0")
    if kind.immutable:  # It has been downloaded.
        for copy in place.admin.must("GET", f"{watched.api}/deleted")["items"]:
            place.admin.api("POST", f"{watched.api}/free", {"path": copy["path"]})
    watched.publish("1.1.0", "other")
    newer = watched.seen()
    assert newer["files"][1] not in (None, watched.before["files"][1])
    (outcome,) = watched.deletions.undo(watched.deletions.only())
    assert outcome["skipped"] and "published again" in outcome["reason"]
    assert watched.seen() == newer


@every_format
def test_a_purge_leaves_nothing(place, kind):
    watched = WatchedRepository(place, kind)
    watched.delete_version("1.1.0")
    deletion, remaining = watched.deletions.only(), watched.seen()
    assert watched.deletions.sizes()["deleted_size"] > 0
    assert watched.deletions.purge(deletion)["files"] > 0
    assert watched.deletions.sizes()["deleted_size"] == 0
    refusal = watched.admin.api("POST", f"/deletions/{deletion}/undo", {})
    assert refusal.status == 409 and "purged" in json.dumps(refusal.json())
    assert not watched.admin.must("GET", f"{watched.api}/deleted")["items"]
    assert watched.seen() == remaining
