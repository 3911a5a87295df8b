# SPDX-License-Identifier: Apache-2.0
"""Jobs that need many files from a bucket or an upstream request several at a time."""
import contextlib
import itertools
import json
import threading
from urllib.parse import quote

import pytest

from backups import put_storage, run_retention
from command_line import admin_cli
from deletions import Deletions, delete_repository_for_good
from drivers import Npm
from npm_kit import tgz
from oci import push_image, tags
from pantera import wait_until
from slow_bucket import SlowBucket

READS_AT_ONCE, CHANGES_AT_ONCE, QUESTIONS_AT_ONCE = 16, 8, 8
NPM = Npm()
PARENT = "<parent><groupId>org.example</groupId><artifactId>base</artifactId><version>1</version></parent>"


class Crowd:
    """Stands in for a mock's gate, and holds requests until `size` of them are waiting. The node's background
    work reads new files too, but only a few at a time."""

    def __init__(self, size):
        self.size, self.waiting = size, 0
        self.lock, self.released, self.has_gathered = threading.Lock(), threading.Event(), False

    def wait(self, *_):
        with self.lock:
            if self.released.is_set():
                return
            self.waiting += 1
            if self.waiting == self.size:
                self.has_gathered = True
                self.released.set()
        self.released.wait(15)
        self.released.set()


@pytest.fixture(name="bucket")
def bucket_fixture():
    with contextlib.closing(SlowBucket()) as made:
        yield made


def admin_with(make_node, bucket, kind):
    """The node has the repository `libs` in the bucket, and no local copies of the bucket's files."""
    admin = make_node({"cache": {"bytes": 0}}).admin()
    put_storage(admin, "bucket", bucket.storage())
    admin.must("PUT", "/repositories/libs", {"repo": {"type": kind, "storage": "bucket"}})
    return admin


def put_pom(admin, artifact, version, inside=""):
    path = f"org/example/{artifact}/{version}/{artifact}-{version}.pom"
    admin.put(f"/libs/{path}", f"<project><name>{path}</name>{inside}</project>".encode())
    admin.put(f"/libs/{path.removesuffix('.pom')}.jar", b"jar")
    return path


def preview(admin):
    rules = quote(json.dumps([{"keep_versions": 1}]))
    return admin.must("GET", f"/repositories/libs/retention?kept=spared&rules={rules}")


def doomed_poms(admin):
    return {row["path"].replace(".jar", ".pom") for row in preview(admin)["items"]}


def test_retention_reads_the_poms_of_several_packages_together(make_node, bucket):
    admin = admin_with(make_node, bucket, "maven")
    old = [put_pom(admin, f"lib{n}", "1") for n in range(20)]
    for n in range(20):
        put_pom(admin, f"lib{n}", "2")
    bucket.gate = Crowd(READS_AT_ONCE)
    assert doomed_poms(admin) == set(old)
    assert bucket.gate.has_gathered


def test_retention_reads_the_possible_children_of_a_parent_together(make_node, bucket):
    admin = admin_with(make_node, bucket, "maven")
    parents = [put_pom(admin, "base", version, "<packaging>pom</packaging>") for version in "12"]
    assert doomed_poms(admin) == {parents[0]}  # From now on, the node remembers the parent.
    for n in range(READS_AT_ONCE):
        put_pom(admin, f"app{n}", "1")
    child = put_pom(admin, "app", "1", PARENT)
    bucket.gate = Crowd(READS_AT_ONCE)
    assert [row["reason"] for row in preview(admin)["kept"]] == [f"{child} needs it"]
    assert bucket.gate.has_gathered


def test_retention_reads_ahead_only_the_poms_of_versions_that_go(make_node, bucket):
    admin = admin_with(make_node, bucket, "maven")
    old = [put_pom(admin, f"lib{n:02}", "1") for n in range(0, 3 * READS_AT_ONCE, 3)]
    for n in range(3 * READS_AT_ONCE):
        put_pom(admin, f"lib{n:02}", "2")
    keys = {key for key, content in bucket.objects.copy().items() if any(p.encode() in content for p in old)}
    bucket.gate, bucket.is_gated = Crowd(READS_AT_ONCE), lambda _, key: key in keys
    assert doomed_poms(admin) == set(old)
    assert bucket.gate.has_gathered


def test_a_pom_that_cannot_be_read_ahead_keeps_only_its_own_version(make_node, bucket):
    admin = admin_with(make_node, bucket, "maven")
    first, lost, last = (put_pom(admin, artifact, "1") for artifact in ("app", "lib", "tool"))
    for artifact in "app", "lib", "tool":
        put_pom(admin, artifact, "2")
    (key,) = [key for key, content in bucket.objects.copy().items() if lost.encode() in content]
    del bucket.objects[key]
    assert doomed_poms(admin) == {first, last}


def test_retention_reads_the_manifests_of_an_image_together(make_node, bucket):
    admin = admin_with(make_node, bucket, "docker")
    for n in range(READS_AT_ONCE):
        push_image(admin, "libs/app", f"build-{n}", b"layer %d" % n)
    bucket.gate = Crowd(READS_AT_ONCE)
    preview(admin)
    assert bucket.gate.has_gathered


def npm_packages(admin, count):
    names = [f"lib{n:02}" for n in range(count)]
    for name, version in itertools.product(names, ("1.0.0", "1.1.0", "1.2.0")):
        assert NPM.publish(admin, "libs", name, version).status == 201
    return names


def test_retention_reads_the_documents_of_several_packages_together(make_node, bucket):
    admin = admin_with(make_node, bucket, "npm")
    names = npm_packages(admin, 20)
    for tagged in names[::3]:
        admin.put(f"/libs/-/package/{tagged}/dist-tags/old", b'"1.0.0"')
    bucket.gate = Crowd(READS_AT_ONCE)
    assert [row["package"] for row in preview(admin)["kept"] if "'old'" in row["reason"]] == names[::3]
    assert bucket.gate.has_gathered


def retain_newest(admin):
    admin.must("PATCH", "/repositories/libs", {"repo": {"retention": [{"keep_versions": 1}]}})
    run_retention(admin, [admin.node])
    admin.must("PATCH", "/repositories/libs", {"repo": {"retention": None}})


def test_retention_changes_several_documents_together(make_node, bucket):
    admin = admin_with(make_node, bucket, "npm")
    names = npm_packages(admin, 10)
    bucket.gate, bucket.is_gated = Crowd(CHANGES_AT_ONCE), lambda method, _: method == "PUT"
    retain_newest(admin)
    assert [NPM.versions(admin, "libs", name) for name in names] == [{"1.2.0"}] * len(names)
    assert bucket.gate.has_gathered


def undo_deletion(admin):
    admin_cli(admin.node)("deletion", "undo", str(Deletions(admin, "libs").only()))


def test_an_undo_restores_several_packages_together(make_node, bucket):
    admin = admin_with(make_node, bucket, "npm")
    names = npm_packages(admin, 10)
    retain_newest(admin)
    bucket.gate, bucket.is_gated = Crowd(CHANGES_AT_ONCE), lambda method, _: method == "PUT"
    undo_deletion(admin)
    assert [NPM.versions(admin, "libs", name) for name in names] == [{"1.0.0", "1.1.0", "1.2.0"}] * len(names)
    assert bucket.gate.has_gathered


def image_builds(admin):
    """Returns {tag: manifest}. Each image has two tags, and all of them share their configuration."""
    return {f"{kind}-{n:02}": push_image(admin, "libs/app", f"{kind}-{n:02}", b"layer %d" % n)
            for n in range(20) for kind in ("build", "commit")}


def pulled(admin, repo):
    return {tag: admin.get(f"/v2/{repo}/app/manifests/{tag}").body for tag in tags(admin, f"{repo}/app")}


def gate_manifests(bucket, gated_method):
    bucket.gate = Crowd(QUESTIONS_AT_ONCE // 2)  # Two tags can share the read of their manifest.
    bucket.is_gated = lambda method, key: (
        method == gated_method and b"schemaVersion" in bucket.objects.get(key, b""))


def test_an_undo_restores_several_images_together(make_node, bucket):
    admin = admin_with(make_node, bucket, "docker")
    images = image_builds(admin)
    admin.must("DELETE", "/repositories/libs/packages", {"path": "app"})
    gate_manifests(bucket, "GET")
    undo_deletion(admin)
    assert bucket.gate.has_gathered
    assert pulled(admin, "libs") == images


def test_an_export_and_an_import_copy_several_manifests_together(make_node, bucket, tmp_path):
    admin = admin_with(make_node, bucket, "docker")
    admin.must("PUT", "/repositories/copy", {"repo": {"type": "docker", "storage": "bucket"}})
    images, cli = image_builds(admin), admin_cli(admin.node)
    cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{admin.node.port}"
    gate_manifests(bucket, "GET")
    cli("export", "libs", str(tmp_path / "out"))
    assert bucket.gate.has_gathered
    delete_repository_for_good(admin, "libs")  # or the import would find the manifests in the bucket
    gate_manifests(bucket, "PUT")
    cli("import", str(tmp_path / "out"), "copy")
    assert bucket.gate.has_gathered
    assert pulled(admin, "copy") == images


def test_an_export_downloads_several_files_together(make_node, bucket, tmp_path):
    admin = admin_with(make_node, bucket, "file")
    files = {f"file-{n}": b"%d" % n for n in range(19)} | {".pantera-export-notes": b"no draft"}
    for name, content in files.items():
        admin.put(f"/libs/{name}", content)
    (out := tmp_path / "out").mkdir()
    (out / ".pantera-export-7").write_text("an interrupted export has left this")
    (out / "file-3").write_bytes(files["file-3"])
    bucket.gate, bucket.is_gated = Crowd(QUESTIONS_AT_ONCE), lambda method, _: method == "GET"
    summary = admin_cli(admin.node).json("export", "libs", str(out))
    assert (summary["written"], summary["present"]) == (19, 1)
    assert {path.name: path.read_bytes() for path in out.iterdir() if path.suffix != ".json"} == files
    assert bucket.gate.has_gathered


def test_an_import_skips_the_drafts_of_an_interrupted_export(bench, tmp_path):
    for name in "whole", ".pantera-export", ".pantera-export-3":
        (tmp_path / name).write_text(name)
    bench.cli.variables["PANTERA_REPO_URL"] = f"http://{bench.host}"
    assert bench.cli.json("import", str(tmp_path), bench.repository("file"))["created"] == 1
    assert bench.cli.err.count("an interrupted export") == 2


def cached_files(bench, count):
    """Returns a generic proxy that has so many files."""
    proxy = bench.proxy("file")
    for n in range(count):
        bench.up.files[f"file-{n}"] = b"%d" % n
        bench.admin.get(f"/{proxy}/file-{n}")
    return proxy


def export(bench, repo, folder, *options):
    bench.cli.variables["PANTERA_REPO_URL"] = f"http://{bench.host}"
    return bench.cli.json("export", repo, str(folder), *options)


def await_stored(bench, repo, folder, count):
    wait_until("the stored copies",
               lambda: export(bench, repo, folder / "probe", "--no-upstream-check")["unchecked"] == count)


def test_an_export_asks_for_several_files_together(bench, tmp_path):
    proxy = cached_files(bench, 20)
    await_stored(bench, proxy, tmp_path, 20)
    del bench.up.files["file-3"], bench.up.files["file-9"]
    bench.up.gate = Crowd(QUESTIONS_AT_ONCE)
    assert export(bench, proxy, tmp_path / "out")["unchecked"] == 0
    assert {path.name for path in (tmp_path / "out").glob("file-*")} == set(bench.up.files)
    assert bench.up.gate.has_gathered


def test_an_export_asks_for_several_indexes_together(bench, tmp_path):
    proxy, names = bench.proxy("npm"), [f"lib{n}" for n in range(10)]

    def offer(name, *versions):
        bench.offer(name, {"name": name, "versions": {
            v: {"name": name, "version": v, "dist": {"tarball": f"{bench.up.url}/{name}/-/{name}-{v}.tgz"}}
            for v in versions}})

    for name in names:
        offer(name, "1.0.0", "2.0.0")
        bench.up.files[f"{name}/-/{name}-1.0.0.tgz"] = tgz(name, "1.0.0")
        bench.admin.get(f"/{proxy}/{name}/-/{name}-1.0.0.tgz")
    await_stored(bench, proxy, tmp_path, len(names))
    offer(names.pop(4), "2.0.0")
    bench.up.gate = Crowd(QUESTIONS_AT_ONCE)
    assert export(bench, proxy, tmp_path / "out")["unchecked"] == 0
    assert sorted(path.name for path in (tmp_path / "out").glob("*/-/*")) == [f"{n}-1.0.0.tgz" for n in names]
    assert bench.up.gate.has_gathered


def test_an_export_stops_asking_an_upstream_that_fails(bench, tmp_path):
    count = 6 * QUESTIONS_AT_ONCE
    proxy = cached_files(bench, count)
    await_stored(bench, proxy, tmp_path, count)
    bench.up.every, bench.up.log = bench.up.status(500), []
    summary = export(bench, proxy, tmp_path / "out")
    assert summary["written"] == summary["unchecked"] == count
    assert len(set(bench.asked("file-"))) <= 5 * QUESTIONS_AT_ONCE
