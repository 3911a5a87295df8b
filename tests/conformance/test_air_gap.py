# SPDX-License-Identifier: Apache-2.0
"""What clients have fetched through a group can be carried into a hosted repository, in every format."""
import hashlib
import itertools
import json
import os
from urllib.parse import quote

import pytest

from command_line import FAILED, Cli
from conditions import RepeatedGets
from download_record import downloads
from drivers import FORMATS
from pantera import wait_until

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
NOT_CARRIED = ("conan",)
LIST = ".pantera-export.json"
numbers = itertools.count()
every_format = pytest.mark.parametrize("kind", [k for k in FORMATS if k.name not in NOT_CARRIED], ids=str)


class Gap:
    """A group whose upstream has three versions, and a hosted repository on the other side."""

    def __init__(self, place, kind, folder):
        self.admin, self.kind, self.folder = place.admin, kind, folder
        upstream, self.own = place.repository(kind), place.repository(kind)
        self.upstream, package = upstream, kind.packages[0]
        for version in "1.0.0", "1.1.0", "1.2.0":
            assert kind.publish(self.admin, upstream, package, version, f"{upstream} {version}").status < 300
        self.name, self.proxy = kind.proxied(upstream, package), place.proxy(kind, upstream)
        self.group = place.repository(kind, "-group", members=[self.own, self.proxy])
        self.inside = place.repository(kind, third_party=True)
        self.cli = Cli(folder / "home", f"http://127.0.0.1:{place.nodes[0].api_port}").login()
        self.cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{place.nodes[0].port}"

    def fetch(self, version):
        response = self.kind.download(self.admin, self.group, self.name, version)
        assert response.status == 200, response
        wait_until("the stored copy", lambda: response.body in self.export("probe").values())
        return response.body

    def export(self, name, *options):
        self.cli("export", self.group, str(self.folder / name), *options)
        files = (path for path in (self.folder / name).rglob("*") if path.is_file() and path.name != LIST)
        return {path: path.read_bytes() for path in files}

    def export_since(self, name, earlier):
        return self.export(name, "--since", str(self.folder / earlier))

    def take_in(self, name, *options, **expected):
        suite = "/dists/stable/main" if self.kind.name == "deb" else ""
        self.cli("import", str(self.folder / name), self.inside + suite, *options, **expected)

    def get(self, version):
        return self.kind.download(self.admin, self.inside, self.name, version)

    def delete(self, repo, version):
        """Also purges it, so that no record of the deletion is left."""
        if self.kind.name in ("file", "docker"):
            name = self.name if repo == self.inside else self.kind.packages[0]
            assert self.kind.delete(self.admin, repo, name, version).status < 300
        else:
            (package,) = self.admin.must("GET", f"/repositories/{repo}/packages")["items"]
            path = f"/repositories/{repo}/packages/{quote(package['name'])}"
            (full,) = [row["version"] for row in self.admin.must("GET", path)["versions"]
                       if self.kind.spelled(version) in row["version"]]
            self.admin.must("DELETE", f"{path}?version={quote(full)}")
        self.admin.must("POST", f"/repositories/{repo}/purge", {})

    def offers(self, *versions):
        """Waits until the inside lists exactly these versions. Without an index, they must be there."""
        def listed():
            return {v for v in ("1.0.0", "1.1.0", "1.2.0") if self.get(v).status == 200}

        wait_until(f"the files of {versions}", lambda: listed() == set(versions))
        if self.kind.has_index:
            wait_until(f"the index of {versions}",
                       lambda: self.kind.versions(self.admin, self.inside, self.name) == set(versions))

    def await_file(self, version, body):
        wait_until(f"version {version}", lambda: self.get(version).body == body)


@every_format
def test_an_export_and_its_increment_carry_what_was_fetched(place, kind, tmp_path):
    gap = Gap(place, kind, tmp_path)
    first = gap.fetch("1.0.0")
    gap.export("first")
    gap.take_in("first")
    gap.await_file("1.0.0", first)
    assert gap.get("1.1.0").status == 404

    second = gap.fetch("1.1.0")
    increment = gap.export("second", "--since", str(tmp_path / "first"))
    assert first not in increment.values() or kind.name == "docker"  # Manifests are always included.
    gap.take_in("second")
    assert "earlier export" not in gap.cli.err
    gap.await_file("1.1.0", second)
    if kind.has_index:
        assert kind.versions(gap.admin, gap.inside, gap.name) == {"1.0.0", "1.1.0"}
    assert gap.export("third", "--since", str(tmp_path / "second" / LIST)) == {}
    gap.take_in("third")


@every_format
def test_an_import_names_what_is_damaged_or_missing(place, kind, tmp_path):
    gap = Gap(place, kind, tmp_path)
    bodies = [gap.fetch(version) for version in ("1.0.0", "1.1.0", "1.2.0")]
    paths = {body: path for path, body in gap.export("out").items()}
    paths[bodies[0]].write_bytes(bodies[0] + b"\0")
    paths[bodies[1]].unlink()
    gap.take_in("out", code=FAILED)
    assert f"{paths[bodies[0]].name}: it is damaged" in gap.cli.err
    assert f"{paths[bodies[1]].name}: it is missing" in gap.cli.err
    gap.await_file("1.2.0", bodies[2])
    assert gap.get("1.0.0").status == 404


@every_format
def test_a_blocked_file_leaves_the_export(place, kind, tmp_path):
    gap = Gap(place, kind, tmp_path)
    good, bad = gap.fetch("1.0.0"), gap.fetch("1.1.0")
    gap.export("out")
    gap.admin.must("POST", "/blocks", {"digest": hashlib.sha256(bad).hexdigest(), "reason": "a miner"})
    assert bad not in gap.export("out").values()
    assert "a miner" in gap.cli.err
    gap.take_in("out")
    gap.await_file("1.0.0", good)
    assert gap.get("1.1.0").status == 404


@pytest.mark.parametrize("name", ["npm", "docker"])
def test_an_import_warns_of_a_skipped_export(place, tmp_path, name):
    gap = Gap(place, KINDS[name], tmp_path)
    gap.fetch("1.0.0")
    gap.export("first")
    gap.export("second", "--since", str(tmp_path / "first"))
    gap.take_in("second")
    assert "was in the export first, but is not in" in gap.cli.err


@every_format
def test_a_release_that_the_upstream_took_down_stays_outside(place, kind, tmp_path):
    gap = Gap(place, kind, tmp_path)
    _, bad = gap.fetch("1.0.0"), gap.fetch("1.1.0")
    gap.delete(gap.upstream, "1.1.0")
    assert bad not in gap.export("out").values() or kind.name == "docker"  # Only its tag was deleted.
    assert "was left out" in gap.cli.err and "could not check" not in gap.cli.err
    gap.take_in("out")
    gap.offers("1.0.0")


@pytest.mark.parametrize("name, package", [(name, package) for name in ("npm", "pypi", "cargo", "gem")
                                           for package in KINDS[name].packages[1:]])
def test_an_unusual_name_is_not_mistaken_for_a_takedown(place, tmp_path, name, package):
    gap = Gap(place, KINDS[name], tmp_path)
    gap.name, version = package, gap.kind.versions_accepted[0]
    assert gap.kind.publish(gap.admin, gap.upstream, package, version).status < 300
    gap.fetch(version)
    assert "left out" not in gap.cli.err and "could not check" not in gap.cli.err


def test_an_unlisted_release_stays_outside_although_the_upstream_has_its_file(place, tmp_path):
    gap = Gap(place, KINDS["gem"], tmp_path)
    body = gap.fetch("1.1.0")
    gap.admin.must("POST", f"/gem/{gap.upstream}/{gap.name}/1.1.0/yank", {})
    assert body not in gap.export("out").values()
    assert "index no longer lists it" in gap.cli.err


@pytest.mark.parametrize("keys, warns", [
    ({"offline": True}, True), ({"cache": {"keep_vanished": True}}, False)], ids=["offline", "kept"])
def test_a_proxy_that_does_not_ask_exports_what_it_has(place, tmp_path, keys, warns):
    gap = Gap(place, KINDS["maven"], tmp_path)
    body = gap.fetch("1.1.0")
    gap.delete(gap.upstream, "1.1.0")
    gap.admin.must("PATCH", f"/repositories/{gap.proxy}", {"repo": keys})
    assert body in gap.export("out").values()
    assert ("could not check whether the upstream has removed 1 of" in gap.cli.err) == warns


@pytest.mark.parametrize("name", ["npm", "docker"])
def test_each_import_warns_of_what_was_withdrawn_after_it_crossed(place, tmp_path, name):
    gap = Gap(place, KINDS[name], tmp_path)
    gap.fetch("1.0.0")
    gap.export("first")
    gap.take_in("first")
    gap.delete(gap.upstream, "1.0.0")
    for export, earlier in ("second", "first"), ("third", "second"):
        gap.export_since(export, earlier)
        gap.take_in(export)
        assert "block or delete it here too" in gap.cli.err


@pytest.mark.parametrize("name", ["npm", "docker"])
def test_a_late_export_does_not_deliver_what_a_newer_one_has_withdrawn(place, tmp_path, name):
    gap = Gap(place, KINDS[name], tmp_path)
    for version in "1.0.0", "1.1.0":
        gap.fetch(version)
    gap.export("first")
    gap.delete(gap.upstream, "1.1.0")
    gap.export_since("second", "first")
    for export in "second", "first":
        gap.take_in(export)
    assert "a newer export has replaced or withdrawn it" in gap.cli.err
    gap.offers("1.0.0")


@pytest.mark.parametrize("name", ["npm", "maven"])
def test_the_check_with_the_upstream_can_be_skipped(place, tmp_path, name):
    gap = Gap(place, KINDS[name], tmp_path)
    body = gap.fetch("1.0.0")
    gap.delete(gap.upstream, "1.0.0")
    assert body not in gap.export("out").values() and "--no-upstream-check" in gap.cli.err
    assert body in gap.export("out", "--no-upstream-check").values()


@pytest.mark.parametrize("name", ["npm", "docker", "maven"])
def test_an_export_says_that_its_proxy_could_not_reach_the_upstream(place, tmp_path, name):
    gap = Gap(place, KINDS[name], tmp_path)
    gap.fetch("1.0.0")
    gap.admin.must("PATCH", f"/repositories/{gap.proxy}", {"repo": {"offline": True}})
    export = gap.cli.start("export", gap.group, str(tmp_path / "out"))
    assert "could not check whether the upstream has removed 1 of" in export.communicate(timeout=60)[1]
    assert export.returncode == (FAILED if name == "docker" else 0)  # Signatures cannot be looked up.


@pytest.mark.parametrize("name", ["npm", "docker", "file"])
def test_a_new_export_of_a_hosted_repository_restores_it(place, tmp_path, name):
    gap = Gap(place, KINDS[name], tmp_path)
    gap.group, gap.name = gap.upstream, gap.kind.packages[0]
    for export in "first", "second":
        gap.export(export)
        gap.take_in(export, "--include-purged")
        gap.offers("1.0.0", "1.1.0", "1.2.0")
        gap.delete(gap.inside, "1.0.0")


@pytest.mark.costly
@every_format
def test_a_version_that_is_blocked_by_name_is_not_installable_inside(place, kind, tmp_path):
    gap = Gap(place, kind, tmp_path)
    for version in "1.0.0", "1.1.0":
        gap.fetch(version)
    block = gap.admin.must("POST", "/blocks", kind.blocked(gap.name, "1.1.0") | {"reason": "a miner"})
    gap.export("out")
    gap.admin.must("DELETE", f"/blocks/{block['id']}")  # It would apply to the inside too.
    gap.take_in("out")
    gap.offers("1.0.0")


POM = """<project><groupId>org.example</groupId><artifactId>lib</artifactId><version>1.1.0</version>
{}</project>"""


@pytest.mark.parametrize("withdrawal", ["block", "takedown"])
@pytest.mark.parametrize("name, ending, text, is_carried", [
    ("go", "mod", None, True), ("maven", "pom", POM.format(""), True),
    ("maven", "pom", POM.format("<packaging>pom</packaging>"), False)], ids=["go", "maven", "parent"])
def test_builds_can_read_a_withdrawn_descriptor(place, tmp_path, withdrawal, name, ending, text, is_carried):
    gap = Gap(place, KINDS[name], tmp_path)
    path = gap.kind.file(gap.name, "1.1.0")[:-3] + ending
    if text:
        assert gap.admin.repo("PUT", f"/{gap.upstream}/{path}", text.encode()).status == 201
    descriptor = gap.admin.repo("GET", f"/{gap.group}/{path}").body
    wait_until("the stored copy", lambda: descriptor in gap.export("probe").values())
    for version in "1.0.0", "1.1.0":
        gap.fetch(version)
    if withdrawal == "block":
        block = gap.admin.must("POST", "/blocks", gap.kind.blocked(gap.name, "1.1.0") | {"reason": "old"})
        gap.export("out")
        gap.admin.must("DELETE", f"/blocks/{block['id']}")
    else:
        gap.delete(gap.upstream, "1.1.0")
        gap.export("out")
    gap.take_in("out")
    assert gap.admin.repo("GET", f"/{gap.inside}/{path}").status == (200 if is_carried else 404)
    gap.offers("1.0.0")


@pytest.mark.costly
@every_format
def test_a_late_export_delivers_and_a_repeated_one_undoes_no_deletion(place, kind, tmp_path):
    gap = Gap(place, kind, tmp_path)
    gap.fetch("1.0.0")
    gap.export("first")
    for version, export, earlier in ("1.1.0", "second", "first"), ("1.2.0", "third", "second"):
        gap.fetch(version)
        gap.export_since(export, earlier)
    gap.take_in("first")
    gap.take_in("third")
    assert "was in the export second" in gap.cli.err
    gap.delete(gap.inside, "1.0.0")
    gap.take_in("second")
    assert "import that export too" not in gap.cli.err
    gap.offers("1.1.0", "1.2.0")

    gap.take_in("third")
    assert gap.cli.err == ""
    gap.take_in("first")
    assert "has been deleted or replaced since" in gap.cli.err
    gap.offers("1.1.0", "1.2.0")
    gap.take_in("first", "--restore", "--include-purged")
    gap.offers("1.0.0", "1.1.0", "1.2.0")


class Moving:
    """A name in a hosted repository that points to another version in each export."""

    def __init__(self, gap):
        self.gap, self.admin, self.kind = gap, gap.admin, gap.kind
        gap.group, gap.name = gap.upstream, gap.kind.packages[0]

    def point(self, version):
        gap = self.gap
        if self.kind.name == "npm":
            path = f"/{gap.upstream}/-/package/{gap.name}/dist-tags/stable"
            response = self.admin.repo("PUT", path, json.dumps(version).encode())
        else:
            response = self.kind.publish(self.admin, gap.upstream, gap.name, "stable", version)
        assert response.status < 300, response
        return self.target(gap.upstream)

    def target(self, repo):
        if self.kind.name == "npm":
            return self.kind.index(self.admin, repo, self.gap.name).json()["dist-tags"]["stable"]
        return self.kind.download(self.admin, repo, self.gap.name, "stable").body


@pytest.mark.parametrize("name", ["npm", "docker", "file"])
@pytest.mark.parametrize("order", ["1 2 1 3 2 4 3", "1 3 2 4", "1 4 3 2"])
def test_a_name_follows_the_newest_export(place, tmp_path, name, order):
    """The fourth export goes back to the first version on purpose."""
    gap = Gap(place, KINDS[name], tmp_path)
    moving, targets = Moving(gap), {}
    for number, version in enumerate(("1.0.0", "1.1.0", "1.2.0", "1.0.0"), 1):
        targets[number] = moving.point(version)
        gap.export(str(number), *(["--since", str(tmp_path / str(number - 1))] if number > 1 else []))
    newest = 0
    for export in order.split():
        gap.take_in(export)
        newest = max(newest, int(export))
        assert moving.target(gap.inside) == targets[newest], export


def test_an_older_export_warns_of_an_interrupted_newer_one(place, tmp_path):
    gap = Gap(place, KINDS["file"], tmp_path)
    gap.group, gap.name = gap.upstream, gap.kind.packages[0]
    gap.admin = gap.admin.without(RepeatedGets)  # The file may arrive between a GET and its repetition.
    gap.export("first")
    assert gap.admin.repo("PUT", f"/{gap.upstream}/zzz", bytes(1 << 20)).status == 201
    gap.export("second")
    with gap.cli.start("import", str(tmp_path / "second"), gap.inside, "--rate=1kB", "--jobs=1") as slow:
        try:
            wait_until("the first file", lambda: gap.get("1.0.0").status == 200)
        finally:
            slow.kill()
    for export, warns in ("first", True), ("second", False), ("first", False):
        gap.take_in(export)
        assert ("repeat that import" in gap.cli.err) == warns


def test_an_increment_names_the_export_that_has_a_missing_layer(place, tmp_path):
    gap = Gap(place, KINDS["docker"], tmp_path)
    gap.fetch("1.0.0")
    gap.export("first")
    body = gap.fetch("1.1.0")
    gap.export_since("second", "first")
    gap.take_in("second", code=FAILED)  # The images share their configuration.
    assert "this layer is in the export first" in gap.cli.err
    for export in "first", "second":
        gap.take_in(export)
    assert gap.get("1.1.0").body == body


def test_an_increment_leaves_a_deleted_image_alone(place, tmp_path):
    gap = Gap(place, KINDS["docker"], tmp_path)
    old = "sha256:" + hashlib.sha256(gap.fetch("1.0.0")).hexdigest()
    gap.fetch("1.1.0")
    gap.export("first")
    gap.take_in("first")
    gap.delete(gap.inside, old)
    gap.fetch("1.2.0")
    gap.export_since("second", "first")
    gap.take_in("second")
    assert gap.cli.err == ""
    gap.offers("1.1.0", "1.2.0")
    assert gap.get(old).status == 404


@pytest.mark.costly
@every_format
def test_a_reused_folder_of_a_hosted_repository_keeps_withdrawn_versions_aside(place, kind, tmp_path):
    gap = Gap(place, kind, tmp_path)
    gap.group, gap.name = gap.upstream, kind.packages[0]
    gap.export("out")
    blocked = kind.download(gap.admin, gap.upstream, gap.name, "1.1.0").body
    subject = kind.blocked(gap.name, "1.1.0")
    if kind.name == "docker":  # The block of a tag leaves its image.
        subject = {"digest": hashlib.sha256(blocked).hexdigest()}
    block = gap.admin.must("POST", "/blocks", subject | {"reason": "bad"})
    gap.delete(gap.upstream, "1.2.0")
    files = gap.export("out")
    gap.admin.must("DELETE", f"/blocks/{block['id']}")
    assert blocked in files.values()
    gap.take_in("out")
    gap.offers("1.0.0")
    if kind.name != "docker":  # The layout's index no longer names them.
        gap.take_in("out", "--restore")
        gap.offers("1.0.0", "1.1.0", "1.2.0")


def test_an_import_says_when_it_verified_nothing(place, tmp_path):
    gap = Gap(place, KINDS["npm"], tmp_path)
    gap.fetch("1.0.0")
    (tmp_path / "probe" / LIST).unlink()
    gap.take_in("probe")
    assert "nothing is verified" in gap.cli.err


def test_receipts_stay_out_of_searches_and_the_audit_log(place, tmp_path):
    gap = Gap(place, KINDS["file"], tmp_path)
    gap.fetch("1.0.0")
    gap.take_in("probe")
    assert gap.cli.err == ""
    assert "receipts" not in json.dumps(gap.admin.must("GET", "/audit?action=import.put"))
    assert gap.admin.must("GET", "/search?q=receipts")["items"] == []


def test_an_increment_does_not_count_as_a_download_of_earlier_files(place, tmp_path):
    gap = Gap(place, KINDS["npm"], tmp_path)
    gap.name = f"counted{next(numbers)}"
    for version, export, options in ("1.0.0", "first", []), ("1.1.0", "second", ["--since", "../first"]):
        assert gap.kind.publish(gap.admin, gap.own, gap.name, version).status < 300
        gap.export(export, *options)
    assert [row["count"] for row in downloads(gap.admin, f"npm:{gap.name}", 2)] == [1, 1]


def test_the_size_of_a_list_is_limited_on_both_sides(place, tmp_path):
    gap, limit = Gap(place, KINDS["npm"], tmp_path), 128 << 20
    gap.fetch("1.0.0")
    os.truncate(tmp_path / "probe" / LIST, limit + 1)
    gap.take_in("probe", code=FAILED)
    assert "larger than the limit of 128 MiB" in gap.cli.err

    full = {"files": {"a": {"sha256": "0" * 64, "padding": "x" * (limit - 200)}}}
    (tmp_path / "full").write_text(json.dumps(full))
    export = gap.cli.start("export", gap.group, str(tmp_path / "next"), "--since", str(tmp_path / "full"))
    assert "larger than the 128 MiB that an import accepts" in export.communicate()[1]
    assert export.returncode == FAILED and not (tmp_path / "next" / LIST).exists()


def test_an_export_never_deletes_the_export_of_another_repository(place, tmp_path):
    gap = Gap(place, KINDS["npm"], tmp_path)
    gap.cli("export", gap.upstream, str(tmp_path / "out"))
    gap.cli("export", gap.proxy, str(tmp_path / "out"), code=FAILED)
    assert len(list((tmp_path / "out").rglob("*.tgz"))) == 3


def test_an_image_with_a_blocked_layer_leaves_the_export(place, tmp_path):
    gap = Gap(place, KINDS["docker"], tmp_path)
    layer = json.loads(gap.fetch("1.0.0"))["layers"][0]["digest"]
    gap.admin.must("POST", "/blocks", {"digest": layer, "reason": "a miner"})
    assert {path.name for path in gap.export("probe")} == {"index.json", "oci-layout"}


def test_signatures_are_carried_without_being_pulled(place, tmp_path):
    gap = Gap(place, KINDS["docker"], tmp_path)
    manifest = gap.kind.download(gap.admin, gap.upstream, "lib", "1.0.0").body
    tag = f"sha256-{hashlib.sha256(manifest).hexdigest()}.sig"
    assert gap.kind.publish(gap.admin, gap.upstream, "lib", tag).status == 201
    gap.fetch("1.0.0")
    gap.take_in("probe")
    assert gap.get(tag).status == 200


def test_maven_finds_a_carried_plugin_by_its_prefix(place, tmp_path):
    gap, path = Gap(place, KINDS["maven"], tmp_path), "org/example/maven-metadata.xml"
    gap.name = "org.example:tidy-maven-plugin"
    assert gap.kind.publish(gap.admin, gap.upstream, gap.name, "1.0.0").status < 300
    plugin = b"<plugin><prefix>tidy</prefix><artifactId>tidy-maven-plugin</artifactId></plugin>"
    gap.admin.repo("PUT", f"/{gap.upstream}/{path}", b"<metadata><plugins>%s</plugins></metadata>" % plugin)
    gap.fetch("1.0.0")
    gap.take_in("probe")
    assert b"<prefix>tidy</prefix>" in gap.admin.repo("GET", f"/{gap.inside}/{path}").body


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_our_names_hide_third_party_namesakes(place, kind):
    admin, package = place.admin, kind.packages[0]
    theirs, ours = place.repository(kind, third_party=True), place.repository(kind)
    group = place.repository(kind, "-group", members=[theirs, ours])
    assert kind.publish(admin, theirs, package, "1.9.0").status < 300
    assert kind.download(admin, group, package, "1.9.0").status == 200
    assert kind.publish(admin, ours, package, "1.0.0").status < 300
    assert kind.download(admin, group, package, "1.9.0").status == 404
    if kind.has_index:
        assert kind.versions(admin, group, package) == {"1.0.0"}
    admin.must("PATCH", f"/repositories/{theirs}", {"repo": {"third_party": False}})
    assert kind.download(admin, group, package, "1.9.0").status == 200


def test_a_cached_namesake_of_a_private_package_stays_outside(place, tmp_path):
    gap = Gap(place, KINDS["npm"], tmp_path)
    theirs = gap.fetch("1.2.0")
    assert gap.kind.publish(gap.admin, gap.own, gap.name, "1.0.0").status < 300
    assert theirs not in gap.export("out").values()
    assert theirs not in gap.export("probe").values()  # This folder had the file.


@pytest.mark.parametrize("prefix", ["MAL", "GHSA"])
@pytest.mark.parametrize("name, ecosystem, pattern", [
    ("npm", "npm", "{}"), ("pypi", "PyPI", "{}"), ("maven", "Maven", "org.example:{}"),
    ("go", "Go", "example.com/{}"), ("cargo", "crates", "{}"), ("nuget", "NuGet", "{}")])
def test_advisories_apply_to_third_party_packages(place, name, ecosystem, pattern, prefix):
    admin, kind, number = place.admin, KINDS[name], next(numbers)
    repo, package = place.repository(kind), pattern.format(f"carried{number}")
    for version in "1.0.0", "1.1.0":
        assert kind.publish(admin, repo, package, version).status < 300
    affected = {"package": {"ecosystem": ecosystem, "name": package},
                "ranges": [{"type": "ECOSYSTEM", "events": [{"introduced": "0"}, {"fixed": "1.1.0"}]}]}
    record = {"id": f"{prefix}-2027-{number}", "affected": [affected]}
    admin.must("POST", "/advisory-imports", {"source": "test", "records": [record]})

    for is_third_party in False, True, False:
        rule = {"refuse_unknown": True} if is_third_party and prefix == "GHSA" else None
        admin.must("PATCH", f"/repositories/{repo}",
                   {"repo": {"third_party": is_third_party, "advisories": rule}})
        assert kind.download(admin, repo, package, "1.0.0").status == (403 if is_third_party else 200)
        assert kind.versions(admin, repo, package) == ({"1.1.0"} if is_third_party else {"1.0.0", "1.1.0"})
        if (name, prefix) == ("npm", "GHSA"):
            audit = admin.repo("POST", f"/{repo}/-/npm/v1/security/advisories/bulk",
                               json.dumps({package: ["1.0.0"]}).encode())
            assert (package in audit.json()) == is_third_party, audit
