# SPDX-License-Identifier: Apache-2.0
"""Deletions as users meet them: their records, who may undo them, and images and repositories. The rules for
all formats are in tests/conformance/test_undo.py."""
import itertools
import json
import os
import re

import pytest

import image_kinds
from backup_site import objects
from command_line import FAILED, NOT_FOUND, Cli
from deletions import Deletions
from drivers import FORMATS
from image_site import ImageSite, image_of, index_of
from oci import call, sha
from pantera import PASSWORD, Client, wait_until
from places import Place
from sboms import attach, cyclonedx

KINDS = {kind.name: kind for kind in FORMATS}
NPM, MAVEN = KINDS["npm"], KINDS["maven"]
numbers = itertools.count()


@pytest.fixture(scope="module")
def place(shared_node, tmp_path_factory):
    return Place([shared_node[0]], tmp_path_factory.mktemp("place"))


@pytest.fixture(scope="module")
def cli(shared_node, tmp_path_factory):
    return Cli(tmp_path_factory.mktemp("home"), f"http://127.0.0.1:{shared_node[0].api_port}").login()


@pytest.fixture(scope="module")
def images(shared_node):
    return ImageSite([shared_node[0]], None)


def printed_id(cli):
    (deletion,) = re.findall(r"pantera deletion undo (\d+)", cli.err)
    return deletion


def user_with(admin, permissions):
    name = f"user{next(numbers)}"
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return Client(admin.node, name, PASSWORD)


def tags(admin, repo):
    return admin.get(f"/{repo}/lib").json()["dist-tags"]


# --- records ---

def test_a_command_is_one_deletion_and_says_how_to_undo_it(place, cli, admin):
    repo = place.repository(NPM)
    for package in "@corp/ui", "@corp/api", "@other/lib":
        assert NPM.publish(admin, repo, package, "1.2.0").status < 300
    cli("package", "delete", repo, "@corp/*", "1.2.0")
    deletion = printed_id(cli)
    shown = cli.json("deletion", "show", deletion)
    assert (shown["by"], shown["repository"], shown["state"]) == ("admin", repo, "kept")
    assert shown["reason"].startswith(f"DELETE /api/v1/repositories/{repo}/")
    assert sorted(item["name"] for item in shown["items"]) == ["@corp/api 1.2.0", "@corp/ui 1.2.0"]

    assert cli("deletion", "undo", deletion, "--dry-run").count("would be restored") == 2
    assert NPM.versions(admin, repo, "@corp/ui") == set()
    cli("deletion", "undo", deletion)
    assert NPM.versions(admin, repo, "@corp/ui") == NPM.versions(admin, repo, "@corp/api") == {"1.2.0"}


def test_a_request_id_joins_only_the_deletions_of_one_user_and_each_path_once(place, admin):
    repo, same_id = place.repository(KINDS["file"]), {"X-Request-Id": "nightly-cleanup"}
    colleague = user_with(admin, {repo: ["read", "delete"]})
    for name in "abc":
        admin.put(f"/{repo}/{name}", b"first")
    for client, name in (admin, "a"), (admin, "b"), (colleague, "c"):
        assert client.repo("DELETE", f"/{repo}/{name}", None, same_id).status == 204
    admin.put(f"/{repo}/c", b"second")
    assert colleague.repo("DELETE", f"/{repo}/c", None, same_id).status == 204
    deletions = Deletions(admin, repo)
    assert [item["files"] for item in deletions.all()] == [1, 1, 2]
    deletions.undo(deletions.kept()[1])
    assert admin.get(f"/{repo}/c").body == b"first"


def test_a_skipped_version_fails_the_command_and_can_be_restored_later(place, cli, admin):
    repo, package = place.repository(MAVEN), MAVEN.packages[0]
    for version in "1.0", "1.1":
        assert MAVEN.publish(admin, repo, package, version).status < 300
    old = MAVEN.download(admin, repo, package, "1.0").body
    admin.must("DELETE", f"/repositories/{repo}/packages", {"path": MAVEN.file(package, "1.0").split("/")[0]})
    deletion, pom = str(Deletions(admin, repo).only()), MAVEN.file(package, "1.0").replace(".jar", ".pom")
    cli("package", "free", repo, package, "1.0")  # It has been downloaded.
    admin.put(f"/{repo}/{MAVEN.file(package, '1.0')}", b"rebuilt")

    cli("deletion", "undo", deletion, code=FAILED)
    assert "1.0: it has been published again" in cli.err and "1 restored, 1 skipped" in cli.err
    admin.get(f"/{repo}/{pom}", 404)  # The old POM would not describe the new jar.
    assert MAVEN.download(admin, repo, package, "1.1").status == 200

    assert MAVEN.delete(admin, repo, package, "1.0").status < 300
    cli("deletion", "undo", deletion)
    assert MAVEN.download(admin, repo, package, "1.0").body == old


def test_a_lost_file_is_skipped_until_its_content_is_back(place, cli, admin):
    repo = place.repository(KINDS["file"])
    for name in "intact", "lost":
        admin.put(f"/{repo}/old/{name}", f"{repo} {name}".encode())
    cli("file", "delete", repo, "old", "--recursive")
    deletion = printed_id(cli)
    (lost,) = objects(admin.node.dir, f"{repo} lost".encode())
    lost.unlink()
    cli("deletion", "undo", deletion, code=FAILED)
    assert "'old/lost' is missing from storage" in cli.err and "1 restored, 1 skipped" in cli.err
    lost.write_text(f"{repo} lost")
    cli("deletion", "undo", deletion)
    assert admin.get(f"/{repo}/old/lost").body == f"{repo} lost".encode()


def test_a_lost_manifest_stops_neither_the_undo_nor_the_purge_of_other_images(place, cli, admin, images):
    repo, deletions = place.repository(KINDS["docker"]), {}
    for tag in "lost", "purged":
        images.push(f"{repo}/app", image_of(repo + tag, repo.encode()), tag)
    manifest = admin.get(f"/v2/{repo}/app/manifests/lost").body
    for tag in "lost", "purged":
        digest = sha(admin.get(f"/v2/{repo}/app/manifests/{tag}").body)
        cli("package", "delete", repo, "app", digest)
        deletions[tag] = printed_id(cli)
    objects(admin.node.dir, manifest)[0].unlink()
    cli("deletion", "undo", deletions["lost"], code=FAILED)
    assert "skipped" in cli.err
    cli("deletion", "purge", deletions["purged"])


def test_a_version_with_a_purged_file_stays_deleted(place, cli, admin):
    repo, package = place.repository(MAVEN), MAVEN.packages[0]
    assert MAVEN.publish(admin, repo, package, "1.0").status < 300
    cli("package", "delete", repo, MAVEN.named(package), "1.0")
    deletion, jar = printed_id(cli), MAVEN.file(package, "1.0")
    assert cli("repo", "purge", repo, jar).startswith("1 file purged")
    cli("deletion", "undo", deletion, code=FAILED)
    assert "has been purged" in cli.err
    admin.get(f"/{repo}/{jar.replace('.jar', '.pom')}", 404)


def test_latest_returns_unless_a_newer_publication_has_it(place, cli, admin):
    repo = place.repository(NPM)
    for version in "1.0.0", "2.0.0":
        assert NPM.publish(admin, repo, "lib", version).status < 300
    assert admin.repo("PUT", f"/{repo}/-/package/lib/dist-tags/latest", b'"1.0.0"').status < 300
    cli("package", "delete", repo, "lib", "1.0.0")
    cli("deletion", "undo", printed_id(cli))
    assert tags(admin, repo) == {"latest": "1.0.0"}

    cli("package", "delete", repo, "lib", "1.0.0")
    deletion = printed_id(cli)
    assert NPM.publish(admin, repo, "lib", "0.9.0").status < 300
    cli("deletion", "undo", deletion)
    assert tags(admin, repo) == {"latest": "0.9.0"}


def test_restored_versions_keep_their_rank_for_retention(place, cli, admin, images):
    repo = place.repository(KINDS["docker"], retention=[{"keep_versions": 1}])
    for tag in "abcd":
        images.push(f"{repo}/app", image_of(tag, b"base"), tag)
    cli("retention", "run")
    cli("deletion", "undo", printed_id(cli))
    assert "retention deletes these versions again" in cli.err
    cli("repo", "edit", repo, "--set", 'retention=[{"keep_versions": 3}]')
    assert [row["version"] for row in cli.json("retention", "show", repo)] == ["a"]
    cli("repo", "edit", repo, "--unset", "retention")


# --- permissions ---

def test_each_step_needs_its_permissions(place, admin):
    repo = place.repository(KINDS["file"])
    admin.put(f"/{repo}/a", b"a")
    assert admin.repo("DELETE", f"/{repo}/a").status == 204
    path = f"/deletions/{Deletions(admin, repo).only()}"

    def statuses(permissions):
        user = user_with(admin, permissions)
        listed = [item["repository"] for item in Deletions(user, repo).all("")]
        assert (repo in listed) == (repo in permissions)
        return [user.api("GET", f"{path}/files").status,
                user.api("POST", f"{path}/undo", {"dry_run": True}).status,
                user.api("POST", f"{path}/purge").status]

    update = {"api_repository_permissions": ["update"]}
    assert statuses({"other": ["read", "write", "delete"]} | update) == [404, 404, 404]
    assert statuses({repo: ["read", "write"]} | update) == [200, 403, 403]
    assert statuses({repo: ["read", "write", "delete"]}) == [200, 200, 403]
    assert statuses({repo: ["read", "delete"]} | update) == [200, 403, 200]


def test_the_next_owner_of_a_name_gets_nothing_of_the_deleted_repository(place, admin):
    repo = place.repository(KINDS["file"])
    for name in "ab":
        admin.put(f"/{repo}/{name}", b"secret")
    assert admin.repo("DELETE", f"/{repo}/a").status == 204
    of_file = Deletions(admin, repo).only()
    admin.must("DELETE", f"/repositories/{repo}")
    of_repository = Deletions(admin, repo).of_repository()
    admin.put_repo(repo)
    owner = user_with(admin, {"*": ["read", "write", "delete"],
                              "api_repository_permissions": ["create", "update"]})
    for deletion in of_file, of_repository:
        assert owner.api("POST", f"/deletions/{deletion}/undo", {"name": "mine"}).status == 404
    assert owner.api("POST", f"/repositories/{repo}/restore", {"path": "a"}).status == 404
    assert not [item for item in Deletions(owner, repo).all("") if item["repository"] == repo]
    assert not admin.must("GET", f"/search?q=repo:{repo}")["items"]


# --- images ---

def test_an_image_that_exceeds_the_quota_leaves_no_tag(place, cli, admin, images):
    repo = place.repository(KINDS["docker"], quota=300_000)
    image = images.push(f"{repo}/app", image_of("prod", os.urandom(200_000)), "prod")
    cli("package", "delete", repo, "app", sha(image.data))
    deletion = printed_id(cli)
    images.push(f"{repo}/app", image_of("next", os.urandom(200_000)), "next")
    for command in ("deletion", "undo", deletion), ("repo", "restore", repo, "app:prod"):
        cli(*command, code=FAILED)
        assert "quota" in cli.err and not images.has(f"{repo}/app", "manifests", "prod")
    cli("repo", "edit", repo, "--unset", "quota")
    cli("deletion", "undo", deletion)
    assert images.pull(f"{repo}/app", "prod") == sha(image.data)


def test_an_image_returns_with_its_platforms_and_attachments(place, cli, admin, images):
    repo = place.repository(KINDS["docker"])
    name = f"{repo}/app"
    index = image_kinds.push_platforms(admin, name, "1")
    platform = call(admin, "GET", f"/v2/{name}/manifests/1").json()["manifests"][0]
    attach(admin, name, cyclonedx("pkg:npm/inside@1.0.0"),
           subject={k: platform[k] for k in ("mediaType", "digest", "size")})
    attach(admin, name, cyclonedx("pkg:npm/other@1.0.0"), tag=index.replace(":", "-") + ".sbom")

    def seen():
        paths = images.select(f"SELECT path, is_attachment FROM artifact WHERE repo_id = "
                              f"(SELECT id FROM repository WHERE name = '{repo}') ORDER BY path")
        return paths, call(admin, "GET", f"/v2/{name}/referrers/{platform['digest']}").body

    before = seen()
    images.delete(name, index)
    assert seen()[0] == []
    deletions = Deletions(admin, repo)
    deletion = deletions.only()
    deletions.undo(deletion)
    assert seen() == before and images.pull(name, "1") == index
    assert deletions.get(deletion)["state"] == "undone"


def test_an_image_gets_its_shared_layers_from_a_later_deletion(place, admin, images):
    repo = place.repository(KINDS["docker"])
    name, deletions = f"{repo}/app", Deletions(admin, repo)
    first, second = (images.push(name, image_of(tag, b"base", tag.encode()), tag) for tag in "ab")
    for image in first, second:
        images.delete(name, sha(image.data))
    of_second, of_first = deletions.kept()
    deletions.undo(of_first)
    assert images.pull(name, "a") == sha(first.data) and not images.has(name, "blobs", sha(b"b"))
    deletions.purge(of_second)
    assert images.pull(name, "a") == sha(first.data)


@pytest.mark.parametrize("count", [1, 110], ids=("one step", "several steps"))
def test_a_purge_leaves_the_layers_that_other_deleted_images_need(place, cli, admin, images, count):
    repo = place.repository(KINDS["docker"])
    name, deletions = f"{repo}/app", Deletions(admin, repo)
    leak = images.push(name, image_of("leak", b"base", b"tools", b"secret"), "leak")
    oldest = images.push(name, image_of("oldest", b"base", b"tools"), "oldest")
    others = [images.push(name, image_of(f"{n}", b"base"), f"{n}") for n in range(count)]
    for image in oldest, *others, leak:
        images.delete(name, sha(image.data))
    of_leak, of_newest, *_, of_oldest = deletions.kept()
    cli("deletion", "purge", str(of_leak))
    assert "because other deleted images need" in cli.err and f"deletion {of_newest}" in cli.err
    assert not images.select(f"SELECT 1 FROM deleted_artifact WHERE instr(path, '{sha(b'secret')[7:]}')")
    deletions.purge(of_newest)
    assert not any(item["skipped"] for item in deletions.undo(of_oldest))
    assert images.pull(name, "oldest") == sha(oldest.data)


def test_an_image_without_one_of_its_layers_stays_deleted(place, admin, images):
    repo = place.repository(KINDS["docker"])
    name, deletions = f"{repo}/app", Deletions(admin, repo)
    platforms = [images.push(name, image_of(label, label.encode())) for label in ("amd64", "arm64")]
    index = images.push(name, index_of(*platforms), "a")
    other = images.push(name, image_of("other", b"arm64"), "b")
    for image in index, other:
        images.delete(name, sha(image.data))
    _, of_index = deletions.kept()
    admin.must("POST", f"/repositories/{repo}/purge", {"path": f"app/_blobs/sha256/{sha(b'arm64')[7:]}"})
    skipped = {item["name"]: item["reason"] for item in deletions.undo(of_index) if item["skipped"]}
    assert sha(b"arm64") in skipped["app:a"]
    assert not any(images.has(name, "manifests", reference) for reference in ("a", sha(index.data)))


def test_a_tag_does_not_revive_an_image_that_was_deleted_later(place, admin, images):
    repo = place.repository(KINDS["docker"])
    name, deletions = f"{repo}/app", Deletions(admin, repo)
    image = images.push(name, image_of("withdrawn", b"layer"), "a")
    for reference in "a", sha(image.data):
        images.delete(name, reference)
    of_image, of_tag = deletions.kept()
    (outcome,) = deletions.undo(of_tag)
    assert f"undo deletion {of_image} first" in outcome["reason"]
    assert not images.has(name, "manifests", sha(image.data))
    deletions.undo(of_image)
    assert not images.has(name, "manifests", "a")
    deletions.undo(of_tag)
    assert images.pull(name, "a") == sha(image.data)


@pytest.mark.parametrize(("keys", "status"), [({}, 400), ({"keep_deleted": "1d"}, 201)])
def test_the_default_lets_no_push_reuse_a_deleted_layer(place, admin, images, keys, status):
    name = place.repository(KINDS["docker"], **keys) + "/app"
    image = images.push(name, image_of("leak", b"password"), "a")
    images.delete(name, sha(image.data))
    pushed = admin.repo("PUT", f"/v2/{name}/manifests/again", image.data, {"Content-Type": image.kind})
    assert (pushed.status in (400, 404)) == (status == 400), pushed


# --- repositories ---

def test_a_repository_returns_to_its_groups_with_its_signing_key(place, cli, admin):
    deb = KINDS["deb"]
    first, repo, last = (place.repository(deb) for _ in range(3))
    group = place.repository(deb, "-group", members=[first, repo, last], upload_to=repo)
    assert deb.publish(admin, repo, "lib", "1.0.0").status < 300

    def seen():
        return [admin.must("GET", f"/repositories/{path}") for path in (group, repo, f"{repo}/signing-keys")]

    before = seen()
    cli("repo", "delete", repo)
    assert deb.versions(admin, group, "lib") == set()
    deletion = printed_id(cli)
    cli("deletion", "undo", deletion, "--dry-run")
    assert "would return to its place in 1 group" in cli.err
    cli("deletion", "undo", deletion)
    assert f"a member of the group '{group}' again" in cli.err
    assert seen() == before and deb.versions(admin, group, "lib") == {"1.0.0"}


def test_under_another_name_a_repository_joins_no_group(place, cli, admin):
    repo, other = (place.repository(KINDS["file"]) for _ in range(2))
    group = place.repository(KINDS["file"], "-group", members=[repo, other], upload_to=repo)
    cli("repo", "delete", repo)
    deletion, before = printed_id(cli), admin.must("GET", f"/repositories/{group}")
    cli("deletion", "undo", deletion, "--name", f"{repo}-old")
    assert "does not rejoin 1 group" in cli.err and admin.must("GET", f"/repositories/{group}") == before


def test_a_repeated_undo_succeeds_only_while_its_result_holds(place, cli, admin):
    repo = place.repository(KINDS["file"])
    cli("repo", "delete", repo)
    deletion = printed_id(cli)
    for _ in range(2):
        cli("deletion", "undo", deletion)
    cli("deletion", "undo", deletion, "--name", f"{repo}-old", code=FAILED)
    cli("repo", "delete", repo)
    cli("deletion", "undo", deletion, code=FAILED)
    assert "deleted again" in cli.err


def test_the_earlier_deletions_of_a_deleted_repository_lead_to_it(place, cli, admin):
    repo = place.repository(KINDS["file"])
    admin.put(f"/{repo}/secret", b"password")
    cli("file", "delete", repo, "secret")
    of_file = printed_id(cli)
    cli("repo", "delete", repo)
    of_repository = printed_id(cli)
    cli("deletion", "purge", of_file, code=NOT_FOUND)
    assert f"undo or purge deletion {of_repository}" in cli.err
    assert [row["id"] for row in cli.json("deletion", "list", repo)] == [int(of_repository)]
    admin.put_repo(repo)
    assert [row["id"] for row in cli.json("deletion", "list", repo)] == [int(of_repository)]
    cli("repo", "purge", repo)
    assert f"pantera deletion purge {of_repository}" in cli.err
    assert cli.json("deletion", "purge", of_repository)["files"] == 1


def test_the_name_of_a_deleted_repository_is_free_at_once(place, cli, admin):
    repo = place.repository(KINDS["file"], write_policy="once")
    admin.put(f"/{repo}/a", b"old")
    cli("repo", "delete", repo)
    deletion = printed_id(cli)
    admin.put_repo(repo)
    admin.put(f"/{repo}/a", b"new")
    cli("deletion", "undo", deletion, code=FAILED)
    assert f"pantera deletion undo {deletion} --name NAME" in cli.err
    cli("deletion", "undo", deletion, "--name", f"{repo}-old")
    assert [admin.get(f"/{name}/a").body for name in (repo, f"{repo}-old")] == [b"new", b"old"]


@pytest.mark.parametrize(("keys", "status"), [({}, 200), ({"keep_deleted": "1d"}, 409)])
def test_only_an_explicit_period_protects_a_repository_or_a_storage(admin, tmp_path, keys, status):
    name = f"kept{next(numbers)}"
    admin.must("PUT", f"/storages/{name}", {"type": "fs", "path": str(tmp_path / "files")})
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "file", "storage": name, **keys}})
    admin.put(f"/{name}/a", b"a")
    assert admin.repo("DELETE", f"/{name}/a").status == 204
    admin.must("PATCH", f"/repositories/{name}", {"repo": {"storage": "default"}})
    deleted = admin.api("DELETE", f"/storages/{name}")
    assert deleted.status == status
    assert status == 409 or "purges 1 deleted file" in json.dumps(deleted.json())
    assert admin.api("DELETE", f"/repositories/{name}?if_empty=true").status == status


def test_deleting_a_storage_ends_only_the_deletions_with_files_there(admin, tmp_path):
    name = f"moved{next(numbers)}"
    deletions = Deletions(admin, name)
    admin.must("PUT", f"/storages/{name}", {"type": "fs", "path": str(tmp_path / "files")})
    for storage in name, "default":
        admin.put_repo(name, storage)
        admin.put(f"/{name}/{storage}", storage.encode())
        assert admin.repo("DELETE", f"/{name}/{storage}").status == 204
    elsewhere, there = deletions.kept()
    admin.must("DELETE", f"/storages/{name}")
    wait_until("the end of the deletion", lambda: deletions.get(there)["state"] == "expired")
    assert deletions.kept() == [elsewhere]


def test_a_kept_repository_can_be_restored_once_its_storage_is_back(cli, admin, tmp_path):
    name, storage = f"kept{next(numbers)}", {"type": "fs", "path": str(tmp_path / "files")}
    admin.must("PUT", f"/storages/{name}", storage)
    admin.must("PUT", f"/repositories/{name}",
               {"repo": {"type": "file", "storage": name, "keep_deleted": "30d"}})
    admin.put(f"/{name}/a", b"a")
    cli("repo", "delete", name)
    deletion = printed_id(cli)
    cli("storage", "delete", name)
    assert "1 deleted repository needs this storage" in cli.err
    for options in ["--dry-run"], []:
        cli("deletion", "undo", deletion, *options, code=FAILED)
        assert "create it again" in cli.err
    admin.must("PUT", f"/storages/{name}", storage)
    cli("deletion", "undo", deletion)
    assert admin.get(f"/{name}/a").body == b"a"


# --- conan ---

@pytest.mark.parametrize("by_path", [False, True], ids=("undo", "by path"))
def test_a_conan_revision_returns_with_its_list_of_binaries(place, cli, admin, by_path):
    conan = KINDS["conan"]
    repo, recipe = place.repository(conan), conan.packages[0]
    revision = f"/{repo}/v2/conans/{recipe}/revisions/{'a' * 32}"
    assert conan.publish(admin, repo, recipe, "a" * 32).status < 300
    for binary, file in itertools.product("12", ("conaninfo.txt", "conan_package.tgz", "conanmanifest.txt")):
        path = f"{revision}/packages/{binary * 40}/revisions/{'c' * 32}/files/{file}"
        admin.repo("PUT", path, b"[settings]\nos=Linux\n")
    before = admin.get(f"{revision}/search").json()
    assert len(before) == 2 and admin.repo("DELETE", revision).status == 200
    if by_path:
        cli("repo", "restore", repo, recipe)
    else:
        cli("deletion", "undo", str(Deletions(admin, repo).only()))
    assert admin.get(f"{revision}/search").json() == before
