# SPDX-License-Identifier: Apache-2.0
"""What a purge says about the places that keep its content, and what its record does and does not affect."""
import contextlib
import hashlib
import json
import random
import sqlite3

import pytest

from backup_site import QUICK_GC, BackupSite
from command_line import FAILED, admin_cli
from deletions import Deletions
from image_site import ImageSite, image_of, index_of
from npm_kit import document, tgz
from oci import sha
from pantera import Client, wait_until
from replicas import select
from shipping import moment, wait_shipped

SECRET = b"token 4f9c1e7a"
DIGEST = f"sha256:{hashlib.sha256(SECRET).hexdigest()}"


@pytest.fixture(name="site")
def _site(make_node, tmp_path):
    site = BackupSite(make_node(), tmp_path / "backups")
    site.run = site.cli()
    site.run.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{site.node.port}"
    return site


def delete(client, path):
    assert client.repo("DELETE", path).status == 204


def serves(client, path, content=SECRET):
    response = client.repo("GET", path)
    return (response.status, response.body) == (200, content)


def remains(client, deletion):
    return client.must("POST", f"/deletions/{deletion}/purge/preview")["remains"]


def places(client, deletion):
    items = remains(client, deletion)["items"]
    return {(item["kind"], item["repository"], item.get("name")) for item in items}


def publish_npm(client, repo, version, readme=None, tag="latest"):
    body = document("ui", version, tgz("ui", version), tag, {"readme": readme} if readme else None)
    body["versions"][version]["description"] = f"about {version}"
    assert client.repo("PUT", f"/{repo}/ui", json.dumps(body).encode()).status == 201


def npm_top(client, repo):
    top = client.repo("GET", f"/{repo}/ui").json()
    assert not any(key.startswith("_readme") for key in top)
    return top.get("description"), top.get("readme")


# --- where the content remains ---

def test_the_command_lists_files_deletions_and_backups(site):
    for repo in "staging", "old":
        site.put_repository(repo, "file")
    site.back_up()
    for path in "/files/env", "/files/copy", "/staging/a", "/staging/b", "/old/env":
        site.admin.put(path, SECRET)
    delete(site.admin, "/staging/b")
    site.run("repo", "delete", "old")
    delete(site.admin, "/files/env")
    assert "backups" not in site.run("repo", "purge", "files", "--dry-run")  # That backup is older.
    site.back_up()

    expected = {"  files: copy", "  staging: a", "  deletion 1 in staging: b", "  deletion 2 in old: env",
                "  the backups in 'backups' that were made since the upload, until they are pruned"}
    for command in ("repo", "purge", "files", "--dry-run"), ("deletion", "purge", "3", "--dry-run"), (
            "deletion", "purge", "3"):
        assert {line for line in site.run(*command).splitlines() if line.startswith("  ")} == expected
    for repeated in ("deletion", "purge", "3"), ("repo", "purge", "files", "env"):
        assert {line for line in site.run(*repeated).splitlines() if line.startswith("  ")} == expected
    assert all(serves(site.admin, path) for path in ("/files/copy", "/staging/a"))
    site.run("deletion", "undo", "1")
    assert serves(site.admin, "/staging/b")


def test_a_sole_copy_and_the_continuous_backup(make_node):
    node = make_node(env={"PANTERA_BACKUP_AUTOMATIC": "true"})
    admin = node.admin()
    admin.put("/files/env", SECRET)
    delete(admin, "/files/env")
    said = admin_cli(node)("repo", "purge", "files")
    assert "the continuous backup in 'default' (only descriptions and readmes), until" in said
    assert "erase their copies within 21 minutes" in said


def test_a_file_that_was_not_kept_gets_no_all_clear(site):
    site.put_repository("unkept", "file", keep_deleted="0d")
    site.admin.put("/unkept/env", SECRET)
    site.back_up()
    delete(site.admin, "/unkept/env")
    said = site.run("repo", "purge", "unkept", "env")
    assert "No deleted file matches" in said and "the backups in 'backups'" in said and "erase" not in said


def test_unreadable_places_are_only_counted(site):
    site.put_repository("private", "file")
    for path in "/files/env", "/private/hidden-name":
        site.admin.put(path, SECRET)
    delete(site.admin, "/files/env")
    site.admin.put_role("keeper", {"adapter_basic_permissions": {"files": ["read", "delete"]},
                                   "api_repository_permissions": ["update"]})
    site.admin.put_user("keeper", roles=["keeper"])
    found = remains(Client(site.node).login("keeper"), 1)
    assert (found["items"], found["unreadable"]) == ([], 1)


def test_earlier_indexes_of_other_deletions_are_listed(site):
    site.put_repository("libs", "npm")
    for version in "1.0.0", "1.0.1", "1.0.2":
        publish_npm(site.admin, "libs", version)
    site.run("package", "delete", "libs", "ui", "1.0.0")  # before the leak
    publish_npm(site.admin, "libs", "1.1.0", SECRET.decode())
    site.run("package", "delete", "libs", "ui", "1.0.1")
    site.run("package", "delete", "libs", "ui", "1.1.0")
    site.run("package", "delete", "libs", "ui", "1.0.2")  # after it
    assert [(item["kind"], item["deletion"]) for item in remains(site.admin, 3)["items"]] == [("index", 2)]
    site.run("deletion", "purge", "3")
    site.run("deletion", "undo", "2")
    assert npm_top(site.admin, "libs") == ("about 1.0.1", None)


def test_tags_and_shared_layers_are_listed(make_node, tmp_path):
    site = ImageSite([make_node()], tmp_path, "images")
    leaked = site.push("images/app", image_of("leaked", b"base", b"older", SECRET), "1")
    site.push("images/app", leaked, "latest")
    site.push("images/app", image_of("stored", b"base"), "2")
    site.delete("images/app", sha(site.push("images/app", image_of("deleted", b"older")).data))
    site.delete("images/app", "latest")
    assert places(site.client, 2) == {("file", "images", name)
                                      for name in ("app:1", f"app@{sha(leaked.data)}")}
    Deletions(site.client, "images").purge(2)
    site.delete("images/app", sha(leaked.data))
    layer = "app/_blobs/sha256/{}".format
    assert places(site.client, 3) == {("layer", "images", layer(sha(b"base")[7:])),
                                      ("deleted", "images", layer(sha(b"older")[7:]))}


def test_shared_layers_are_found_wherever_they_are(make_node, tmp_path):
    site, layer = ImageSite([make_node()], tmp_path, "images", "prod"), f"_blobs/sha256/{DIGEST[7:]}"
    builds = [site.push("images/app", image_of(name, SECRET)) for name in ("first", "second")]
    site.push("prod/web", image_of("web", SECRET), "1")
    site.delete("images/app", sha(builds[0].data))
    in_prod = "layer", "prod", f"web/{layer}"
    assert places(site.client, 1) == {("layer", "images", f"app/{layer}"), in_prod}
    site.delete("images/app", sha(builds[1].data))
    assert places(site.client, 1) == {("deleted", "images", f"app/{layer}"), in_prod}


def test_the_images_that_share_a_layer_are_named(make_node, tmp_path):
    site = ImageSite([make_node()], tmp_path, "images")
    purged, tagged, untagged, platform = (site.push("images/app", image_of(name, SECRET)) for name in "abcd")
    site.push("images/app", tagged, "2")
    site.push("images/app", index_of(platform), "multi")
    site.push("images/app", image_of("clean", b"clean"), "clean")
    site.delete("images/app", sha(purged.data))
    (layer,) = remains(site.client, 1)["items"]
    assert set(layer["images"]) == {"app:2", "app:multi", f"app@{sha(untagged.data)}"}
    assert f"a layer of {', '.join(layer['images'])}" in admin_cli(site.nodes[0])("deletion", "purge", "1")


def test_affected_takes_a_digest(site):
    site.put_repository("staging", "file")
    for path in "/files/env", "/staging/stored", "/staging/deleted":
        site.admin.put(path, SECRET)
    site.admin.put("/files/other", b"other")
    assert serves(site.admin, "/files/env") and serves(site.admin, "/files/other", b"other")
    for path in "/files/env", "/staging/deleted":
        delete(site.admin, path)
    site.run("repo", "purge", "files")
    answer = wait_until("the download", lambda: (found := site.run.json("affected", DIGEST.upper()))
                        and found["downloads"]["total"] and found)
    assert {(item["path"], item["deleted"]) for item in answer["stored"]["items"]} == {
        ("stored", False), ("deleted", True)}
    assert [(item["repository"], item["path"]) for item in answer["downloads"]["items"]] == [("files", "env")]
    assert site.run.json("affected", "sha256:" + "0" * 64)["verdict"] == "none_found"
    assert site.admin.api("GET", "/affected?q=sha256:abc").status == 400


# --- layers ---

@pytest.mark.parametrize("whole_repository", [False, True])
def test_layers_that_are_not_collected_yet_are_purged(make_node, tmp_path, whole_repository):
    """The request does not wait for the collection of an image name with very many files."""
    node = make_node()
    site = ImageSite([node], tmp_path, "images")
    site.push("images/app", image_of("clean", b"base"), "clean")
    leaked = site.push("images/app", image_of("leaked", b"base", SECRET), "leaked")
    node.stop()
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db")) as db, db:
        db.execute("""
            WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM numbers WHERE n < 4000)
            INSERT INTO artifact (repo_id, path, blob_id, size, content_type, created_ms, modified_ms, name,
                                  version, doc)
            SELECT repo_id, path || n, blob_id, size, content_type, created_ms, modified_ms, name,
                   version || n, 1000 + n FROM numbers, artifact WHERE path = 'app/_tags/clean'""")
    site.client = node.start().admin()
    site.delete("images/app", sha(leaked.data))
    Deletions(site.client, "images").purge(None if whole_repository else 1)
    assert not site.has("images/app", "blobs", DIGEST)
    assert not select(node, "SELECT 1 FROM blob WHERE sha256 = ?", hashlib.sha256(SECRET).digest())
    site.pull("images/app", "clean")


def test_a_shared_platform_stays_with_the_other_deleted_image(make_node, tmp_path):
    site = ImageSite([make_node()], tmp_path, "images")
    shared = site.push("images/app", image_of("shared", b"base"))
    leaked = site.push("images/app", image_of("leaked", SECRET))
    indexes = [site.push("images/app", index) for index in (index_of(shared), index_of(shared, leaked))]
    for index in indexes:
        site.delete("images/app", sha(index.data))
    assert ("deleted", "images", f"app@{sha(shared.data)}") in places(site.client, 2)
    Deletions(site.client, "images").purge(2)
    Deletions(site.client, "images").undo(1)
    site.pull("images/app", sha(indexes[0].data))
    assert not site.has("images/app", "blobs", DIGEST)
    assert not site.select(f"SELECT 1 FROM deleted_artifact WHERE path LIKE '%{DIGEST[7:]}'")


@pytest.mark.parametrize("way", ["import", "restore"])
def test_only_another_image_brings_a_purged_layer_back(site, make_node, tmp_path, way):
    images = ImageSite([site.node], tmp_path, "images")
    clean = images.push("images/app", image_of("clean", b"base"), "clean")
    leaked = images.push("images/app", image_of("leaked", b"base", SECRET), "leaked")
    site.run("export", "images", str(tmp_path / "export"))
    backup = site.back_up()
    images.delete("images/app", sha(clean.data))
    site.run("repo", "edit", "images", "--set", "keep_deleted=0d")
    wait_until("the expiry", lambda: not Deletions(site.admin, "images").kept())
    site.run("repo", "edit", "images", "--set", "keep_deleted=1d")
    images.delete("images/app", sha(leaked.data))
    site.run("repo", "purge", "images")
    if way == "import":
        site.run("import", str(tmp_path / "export"), "images", code=FAILED)
    else:
        site.back_up()
        restored = BackupSite(make_node(), site.backups)
        restored.restore(site, backup)
        images = ImageSite([restored.node], tmp_path)
        wait_until("the collection", lambda: not images.select("SELECT 1 FROM purged_listing"))
        assert not images.select(f"SELECT 1 FROM deleted_artifact WHERE path LIKE '%{DIGEST[7:]}'")
    images.pull("images/app", "clean")
    assert not images.has("images/app", "blobs", DIGEST)
    assert not images.has("images/app", "manifests", "leaked")


# --- npm's description and readme ---

def test_the_readme_leaves_and_returns_with_its_version(site):
    for repo in "libs", "releases":
        site.put_repository(repo, "npm")
    publish_npm(site.admin, "libs", "1.0.0", "first")
    publish_npm(site.admin, "libs", "1.0.1", "leaked")
    publish_npm(site.admin, "libs", "1.0.2")
    assert npm_top(site.admin, "libs") == ("about 1.0.2", "leaked")
    site.run("package", "copy", "libs", "ui", "1.0.0", "releases")
    assert npm_top(site.admin, "releases") == ("about 1.0.0", None)
    site.run("package", "delete", "libs", "ui", "1.0.0")
    assert npm_top(site.admin, "libs") == ("about 1.0.2", "leaked")
    site.run("package", "delete", "libs", "ui", "1.0.1")
    assert npm_top(site.admin, "libs") == ("about 1.0.2", None)
    site.run("deletion", "undo", "2")
    assert npm_top(site.admin, "libs") == ("about 1.0.2", "leaked")


# --- the record ---

def test_an_upload_in_the_console_ends_the_record(site):
    site.admin.put("/files/env", SECRET)
    delete(site.admin, "/files/env")
    site.run("repo", "purge", "files")
    target = "/api/v1/repositories/files/artifact?path=env"
    assert site.admin.request(site.node.api_port, "PUT", target, SECRET).status == 201
    assert serves(site.admin, "/files/env") and not site.run.json("repo", "list-purged", "files")


def test_a_purged_repository_stays_purged(site, make_node, tmp_path):
    site.put_repository("vault", "file")
    for path in "/vault/env", "/files/env":
        site.admin.put(path, SECRET)
    site.run("export", "vault", str(tmp_path / "export"))
    backup = site.back_up()
    site.run("repo", "delete", "vault")
    site.run("deletion", "purge", "1")
    wait_until("the sweep", lambda: not select(site.node, "SELECT 1 FROM repo_sweep"))
    site.back_up()

    restored = BackupSite(make_node(), site.backups)
    restored.restore(site, backup)
    assert "1 in vault: env" in restored.report
    assert not serves(restored.admin, "/vault/env") and serves(restored.admin, "/files/env")
    assert not select(restored.node, "SELECT 1 FROM purged_repository WHERE is_whole")

    site.put_repository("vault", "file")
    assert [(row["path"], row["sha256"]) for row in site.run.json("repo", "list-purged", "vault")] == [
        ("env", DIGEST.removeprefix("sha256:"))]
    site.run("import", str(tmp_path / "export"), "vault", code=FAILED)
    site.run("import", str(tmp_path / "export"), "vault/elsewhere")
    assert not serves(site.admin, "/vault/env") and serves(site.admin, "/vault/elsewhere/env")


@pytest.mark.parametrize("seed", range(3))
def test_going_back_in_time_after_a_history(make_node, tmp_path, seed):
    """The restored registry has the files of that time, except for those whose last fate was a purge."""
    site = BackupSite(make_node(QUICK_GC), tmp_path / "backups")
    site.cli()("settings", "set", "backup", "period=7d", "storage=backups")
    wait_shipped(site.admin)
    choice, stored, purged = random.Random(seed).choice, {}, set()

    def play(steps):
        for _ in range(steps):
            path, content = choice("abcdef"), choice((b"one", b"two"))
            action = choice(("put", "put", "delete", "purge"))
            if action == "put":
                site.admin.put(f"/files/{path}", content)
                stored[path] = content
                purged.discard((path, content))
            elif action == "delete" and stored.pop(path, None):
                delete(site.admin, f"/files/{path}")
            elif action == "purge":
                kept = select(site.node, "SELECT sha256 FROM deleted_artifact JOIN blob b ON b.id = blob_id "
                                         "WHERE path = ?", path)
                site.admin.must("POST", "/repositories/files/purge", {"path": path})
                purged.update((path, each) for each in (b"one", b"two")
                              if (hashlib.sha256(each).digest(),) in kept and stored.get(path) != each)

    play(20)
    then, when = dict(stored), moment()
    play(30)
    while not purged & set(then.items()):
        play(1)
    wait_shipped(site.admin)
    restored = BackupSite(make_node(), site.backups)
    restored.restore(site, "--time", when)
    found = {path: restored.admin.repo("GET", f"/files/{path}") for path in "abcdef"}
    assert {(path, r.body) for path, r in found.items() if r.status == 200} == set(then.items()) - purged
