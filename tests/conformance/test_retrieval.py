# SPDX-License-Identifier: Apache-2.0
"""In every format, `pantera package restore` gets a purged version, package or folder back from a backup.
Clients and pages then have what they had before."""
import os

import pytest

from backups import put_storage
from drivers import FORMATS
from watched_repository import VERSIONS, WatchedRepository

DEFAULT_CONDITION = "one node"
pytestmark = pytest.mark.upgraded
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


@pytest.fixture(scope="module", name="site")
def site_with_backups(place, tmp_path_factory):
    folder = str(tmp_path_factory.mktemp("backups"))
    put_storage(place.admin, "backups", {"type": "fs", "path": folder, "shared": True})
    return place


def backed_up(site, kind):
    watched = WatchedRepository(site, kind)
    site.cli("backup", "create", "backups", "--verify", "0")
    return watched


def name_of(watched, version=None):
    kind = watched.kind
    if not kind.has_versions:
        files = [kind.file(watched.package, each) for each in ([version] if version else VERSIONS)]
        return [os.path.commonpath(files)]
    return [kind.named(watched.package), *([kind.full_version(version)] if version else [])]


def expect_restore(watched, *name):
    watched.deletions.purge()
    assert watched.seen()["files"] != watched.before["files"]
    outcomes = watched.place.cli.json("package", "restore", watched.repo, *name, "--include-purged")
    assert outcomes and watched.seen() == watched.before
    assert not watched.deletions.kept()


def top_folder_delete(watched):
    kind = watched.kind
    path = watched.package if kind.name == "docker" else kind.file(watched.package, "1.0.0")
    watched.admin.must("DELETE", f"{watched.api}/packages", {"path": path.split("/")[0]})
    return path.split("/")[0] + "/"


@every_format
def test_a_version(site, kind):
    watched = backed_up(site, kind)
    watched.delete_version("1.2.0")
    expect_restore(watched, *name_of(watched, "1.2.0"))


@every_format
@pytest.mark.costly
def test_a_package(site, kind):
    watched = backed_up(site, kind)
    top_folder_delete(watched)
    expect_restore(watched, *name_of(watched))


@every_format
@pytest.mark.costly
def test_a_folder_after_a_dry_run(site, kind):
    watched, cli = backed_up(site, kind), site.cli
    folder = top_folder_delete(watched)
    deleted, records = watched.seen(), watched.deletions.all()
    preview = cli.json("package", "restore", watched.repo, folder, "--dry-run")
    assert preview and not any(item["skipped"] for item in preview)
    assert (watched.seen(), watched.deletions.all()) == (deleted, records)
    expect_restore(watched, folder)
    assert cli.json("package", "restore", watched.repo, folder) == []
