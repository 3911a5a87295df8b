# SPDX-License-Identifier: Apache-2.0
"""An import or export that is repeated after something has changed, and one that leaves files out."""

import json
import re
import shutil

import pytest

import oci
from deb_kit import packages, small_deb
from drivers import FORMATS
from old_servers import Artifactory, Operator
from pantera import PASSWORD, Client, Node

FAILED = 1
IMPORTED = [pytest.param(d, marks=() if d.name in ("file", "npm", "docker") else pytest.mark.long)
            for d in FORMATS if d.name != "conan"]


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    server = Node(str(tmp_path_factory.mktemp("again")), 1).start()
    yield server
    server.stop()


@pytest.fixture
def pantera(node, tmp_path):
    return Operator(node, tmp_path)


def create(admin, repo, kind="file"):
    admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": kind, "storage": "default"}})


def write(folder, files):
    for path, data in files.items():
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_bytes(data)


def export(node, pantera, driver, repo):
    admin = node.admin()
    admin.folder = pantera.folder
    create(admin, repo, driver.name)
    assert driver.publish(admin, repo, driver.packages[0], "1.0.0").status < 300
    pantera("export", repo, "out")
    return admin


@pytest.mark.parametrize("driver", IMPORTED, ids=str)
def test_files_that_are_gone_are_imported_again(node, pantera, driver):
    repo, package = f"again-{driver}", driver.packages[0]
    admin = export(node, pantera, driver, repo)

    def import_brings_it(*options):
        pantera("import", "out", repo, *options)
        assert driver.versions(admin, repo, package) == {"1.0.0"}
        assert driver.download(admin, repo, package, "1.0.0").status == 200

    for removal in (["delete", repo], ["delete", repo], ["rename", repo, f"{repo}-moved"]):
        pantera("repo", *removal)
        create(admin, repo, driver.name)
        import_brings_it()
    assert driver.delete(admin, repo, package, "1.0.0").status < 300
    import_brings_it("--restore")
    admin.put_role(repo, {repo: ["read", "write"]})
    admin.put_user(repo, roles=[repo])
    import_brings_it("--user", repo, "--type", driver.name)


def test_each_repository_remembers_its_own_keys(node, pantera, tmp_path):
    """A file that was replaced stays so, also after its key was used in another repository."""
    admin = node.admin()
    write(tmp_path, {"src/a": b"old"})
    create(admin, "first")
    pantera("import", "src", "first")
    admin.put("/first/a", b"newer")
    pantera("repo", "rename", "first", "aside")
    create(admin, "first")
    pantera("import", "src", "first")
    pantera("repo", "delete", "first")
    pantera("repo", "rename", "aside", "first")
    assert "has been replaced" in pantera("import", "src", "first", code=FAILED)


def test_a_deleted_package_returns_to_each_suite(node, pantera, tmp_path):
    admin, deb = node.admin(), small_deb("demo", "1.0")
    create(admin, "suites", "deb")
    write(tmp_path / "debs", {f"dists/{suite}/main/demo_1.0_all.deb": deb for suite in ("one", "two")})
    pantera("import", "debs", "suites")
    assert admin.repo("DELETE", "/suites/demo/1.0/demo_1.0_all.deb").status == 204
    assert "2 created" in pantera("import", "debs", "suites", "--jobs", "1")
    for suite in ("one", "two"):
        assert packages(admin, suite, "main/binary-amd64", "suites") == [("demo", "1.0")]
    assert "0 created, 2 present already" in pantera("import", "debs", "suites")


def test_a_migration_fills_a_recreated_repository(node, pantera):
    old = Artifactory()
    try:
        old.repository("refilled", "local", "Generic")
        old.files["refilled"] = {"a": (b"a", {})}
        pantera("migrate", "artifactory", old.url, "--source-user", "admin")
        pantera("migrate", "run")
        pantera("repo", "delete", "refilled")
        pantera("migrate", "run")
        pantera("migrate", "verify")
    finally:
        old.close()


def test_a_refused_path_concerns_one_file(node, pantera, tmp_path):
    admin = node.admin()
    create(admin, "shared")
    admin.put_role("team", {"shared/team/**": ["read", "write"]})
    admin.put_user("team", roles=["team"])
    write(tmp_path / "mix", {f"{folder}/{n}": b"x" for folder in ("a", "team") for n in "123"})
    words = ("import", "mix", "shared", "--jobs", "1")
    assert "3 created, 0 present already, 3 failed;" in pantera(*words, "--user", "team", code=FAILED)
    # The key of somebody else's import tells nothing about a path that is not the user's.
    pantera(*words)
    assert "0 created, 3 present already, 3 failed;" in pantera(*words, "--user", "team", code=FAILED)
    assert Client(node, "team", PASSWORD).get("/shared/team/3").body == b"x"


def test_an_import_that_stops_counts_the_rest(node, pantera, tmp_path):
    admin = node.admin()
    create(admin, "closed")
    admin.put_user("reader", roles=["reader"])
    write(tmp_path / "mix", {f"{folder}/{n}": b"x" for folder in "ab" for n in "123"})
    options = ("--jobs", "1", "--user", "reader")
    assert "1 failed, not tried: 5 files;" in pantera("import", "mix", "closed", *options, code=FAILED)
    output = pantera("import", "mix", "closed", "--json", *options, code=FAILED)
    assert json.loads(output[output.index("{"):])["not_tried"] == {"files": 5}
    assert re.search(r'"seconds": \d+\.\d{1,3},', output), output
    create(admin, "listed")
    pantera("import", "mix", "listed")
    listing = f"http://127.0.0.1:{node.port}/listed/"
    assert "not tried: 2 files, 1 folder;" in pantera("import", listing, "closed", *options, code=FAILED)


def test_a_copy_that_stops_counts_the_rest(node, pantera):
    old = Artifactory()
    try:
        old.repository("spooled", "local", "Generic")
        old.files["spooled"] = {name: (b"x", {}) for name in "abc"}
        old.repository("layers", "local", "Docker")
        for name in "ab":
            old.add_image(name, "1", name.encode())
        pantera("migrate", "artifactory", old.url, "--source-user", "admin")
        pantera.env["TMPDIR"] += "/missing"
        # Two files, and the first image's layer, manifest and tag.
        assert "2 failed, not tried: 5 files, 1 image;" in pantera("migrate", "run", code=FAILED)
    finally:
        old.close()


def test_no_image_is_skipped_silently(node, pantera, tmp_path):
    admin = node.admin()
    for repo in ("nested", "nested-again"):
        oci.make_repo(admin, repo)
    for name in ("team", "team/app"):
        oci.push_image(admin, f"nested/{name}", "1", name.encode())
    pantera("export", "nested", "out")
    assert "nested-again/IMAGE" in pantera("import", "out/team", "nested-again", code=FAILED)
    pantera("import", "out/team", "nested-again/team")
    assert [oci.tags(admin, f"nested-again/{name}") for name in ("team", "team/app")] == [["1"], ["1"]]

    shutil.copytree(tmp_path / "out/team/app", tmp_path / "out/broken")
    (tmp_path / "out/broken/oci-layout").unlink()
    assert "broken/index.json: it is not part of" in pantera("import", "out", "nested-again", code=FAILED)

    shutil.copytree(tmp_path / "out/team/app/blobs", tmp_path / "out/team/blobs", dirs_exist_ok=True)
    both = [json.loads((tmp_path / f"out/{name}/index.json").read_text())["manifests"][0]
            for name in ("team", "team/app")]
    (tmp_path / "out/team/index.json").write_text(json.dumps({"manifests": both}))
    assert "two images have the tag 1" in pantera("import", "out/team", "nested-again/team", code=FAILED)


@pytest.mark.parametrize("driver", IMPORTED, ids=str)
def test_a_second_export_writes_nothing(node, pantera, driver, tmp_path):
    def files():
        """Without the list, which gets a new date."""
        return {path: path.stat().st_ino for path in (tmp_path / "out").rglob("[!.]*")}

    admin = export(node, pantera, driver, f"twice-{driver}")
    before = files()
    assert pantera("export", f"twice-{driver}", "out").startswith("0 written")
    assert files() == before
    driver.publish(admin, f"twice-{driver}", driver.packages[0], "1.1.0")
    pantera("export", f"twice-{driver}", "out")
    for path in files():
        assert path.name not in ("meta.json", "index.json") or "1.1.0" in path.read_text()
