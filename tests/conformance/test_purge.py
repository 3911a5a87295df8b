# SPDX-License-Identifier: Apache-2.0
"""In every format, a purge removes a secret from every route, every node's folder and the bucket. Restores
and imports do not bring it back, unless the operator asks for that."""
import contextlib

import pytest

from backup_site import QUICK_GC, BackupSite
from command_line import FAILED
from conditions import Condition, Trait
from deletions import Deletions
from drivers import FORMATS
from leaks import CLEAN, LEAKED, Leak, files_with_secret, has_secret
from pantera import wait_until
from replicas import select
from slow_bucket import SlowBucket

NOT_EXPORTED = ("conan",)


class BucketWithQuickCollector(Trait):
    def __init__(self):
        self.bucket = SlowBucket()

    def prepare(self, node):
        node.config |= {"storage": self.bucket.storage(), "gc": {"grace": "1s", "interval": "200ms"}}

    def prove(self, place):
        place.bucket = self.bucket

    def close(self):
        self.bucket.close()


@pytest.fixture(name="site", scope="module")
def _site(tmp_path_factory):
    with Condition((BucketWithQuickCollector,)).place(tmp_path_factory.mktemp("site")) as running:
        yield running


def holders(site):
    """The nodes' files and the bucket's objects that have the secret."""
    objects = [key for key, data in site.bucket.objects.copy().items() if has_secret(data)]
    return objects + [path for node in site.nodes for path in files_with_secret(node.data)]


def test_no_route_folder_or_object_keeps_the_secret(site):
    """One test has all formats, so that they share the wait for the erasure."""
    leaks = [Leak(site.admin, kind, site.repository(kind)) for kind in FORMATS]
    cases = []
    for leak in leaks:
        paths, group = leak.stored_paths(site.nodes[0]), site.group(leak.kind, leak.repo)
        cases += [(leak, repo, paths + leak.linked_paths(repo)) for repo in (leak.repo, group)]
    for node in site.admin.clients:  # Every node caches what it serves.
        for leak, repo, paths in cases:
            leak.admin = node
            assert leak.routes_with_secret(repo, paths), leak.kind.name
    before = holders(site)
    for place in "blobs/", "/cache/", "/raft/", "/replica.db":
        assert any(place in holder for holder in before), place

    for leak in leaks:
        leak.admin = site.admin
        leak.delete()
        Deletions(site.admin, leak.repo).purge()

    routes = []
    for node in site.admin.clients:
        for leak, repo, paths in cases:
            leak.admin = node
            routes += [(leak.kind.name, repo, route) for route in leak.routes_with_secret(repo, paths)]
            assert leak.is_served(CLEAN), leak.kind.name
    assert not routes, "\n".join(map(str, routes))
    with contextlib.suppress(AssertionError):
        wait_until("the erasure", lambda: not holders(site), seconds=60)
    assert not (left := holders(site)), "\n".join(left)
    site.watch.check()


@pytest.fixture(name="purged", scope="module")
def _purged(tmp_path_factory):
    """A node whose backup and exports have the leaks, which it has purged since."""
    folder = tmp_path_factory.mktemp("purged")
    with Condition(node_count=1).place(folder) as place:
        site = BackupSite(place.nodes[0], folder / "backups")
        site.folder, site.leaks = folder, {}
        for kind in FORMATS:
            repo = place.repository(kind)
            site.leaks[repo] = Leak(site.admin, kind, repo)
        site.command = site.cli()
        site.command.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{site.node.port}"
        site.paths = {name: leak.stored_paths(site.node) for name, leak in site.leaks.items()}
        site.leaking_backup = site.back_up()
        for name, leak in site.leaks.items():
            if leak.kind.name not in NOT_EXPORTED:
                site.command("export", name, str(folder / name))
            leak.delete()
            Deletions(site.admin, name).purge()
        site.back_up()
        yield site


def restored(purged, make_node, *options):
    site = BackupSite(make_node(QUICK_GC), purged.backups)
    site.restore(purged, purged.leaking_backup, *options)
    wait_until("the indexes", lambda: not select(site.node, "SELECT 1 FROM purged_listing"))
    return site, site.report


@contextlib.contextmanager
def seen_from(leak, site):
    own, leak.admin = leak.admin, site.admin
    try:
        yield
    finally:
        leak.admin = own


def test_a_restore_leaves_purged_versions_out(purged, make_node):
    site, said = restored(purged, make_node)
    assert "purged versions that are left out" in said and "deleted versions that return: 0" in said
    for name, leak in purged.leaks.items():
        with seen_from(leak, site):
            assert not leak.routes_with_secret(name, purged.paths[name]), leak.kind.name
            assert leak.is_served(CLEAN), leak.kind.name
            listed = leak.kind.versions(site.admin, name, leak.package)
            assert listed == leak.kind.versions(purged.admin, name, leak.package), leak.kind.name
    site.cli()("backup", "allow-deletions")
    wait_until("the erasure", lambda: not files_with_secret(site.node.data), seconds=60)
    assert site.job("/check")["state"] == "done"


def test_a_restore_includes_them_on_request(purged, make_node):
    site, said = restored(purged, make_node, "--include-purged")
    assert "left out" not in said
    for leak in purged.leaks.values():
        with seen_from(leak, site):
            assert all(leak.is_served(version) for version in LEAKED), leak.kind.name


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_the_running_registry_takes_them_back_only_on_request(purged, kind):
    """This runs after the restores, because it ends the records."""
    (leak,), run = [leak for leak in purged.leaks.values() if leak.kind is kind], purged.command
    name = kind.named(leak.package) if kind.has_versions else f"{leak.package}/"
    commands = [("package", "restore", leak.repo, name, "--backup", purged.leaking_backup)]
    if kind.name not in NOT_EXPORTED:
        suite = "/dists/stable/main" if kind.name == "deb" else ""
        commands.append(("import", str(purged.folder / leak.repo), leak.repo + suite, "--restore"))
    for command in commands:
        run(*command, code=FAILED)
        assert "--include-purged" in run.err
        assert not leak.routes_with_secret(leak.repo, purged.paths[leak.repo])
    run(*commands[-1], "--include-purged")
    assert all(leak.is_served(version) for version in LEAKED)
