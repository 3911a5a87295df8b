# SPDX-License-Identifier: Apache-2.0
"""What clients have fetched through a group can be carried into a hosted repository, in every format."""
import hashlib
import itertools
import json

import pytest

from command_line import FAILED, Cli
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

    def take_in(self, name, **expected):
        suite = "/dists/stable/main" if self.kind.name == "deb" else ""
        self.cli("import", str(self.folder / name), self.inside + suite, **expected)

    def get(self, version):
        return self.kind.download(self.admin, self.inside, self.name, version)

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
    assert "was in an earlier export" in gap.cli.err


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
