# SPDX-License-Identifier: Apache-2.0
"""A package has one name and one size in every list, and `pantera storage usage` shows the largest."""
import os
import time
from urllib.parse import quote

import pytest

from command_line import NOT_FOUND, Cli
from deletions import delete_repository_for_good
from drivers import FORMATS
from image_site import ImageSite, image_of, index_of
from oci import sha
from pantera import PASSWORD, USER, figure_of, wait_until
from retention_site import running_site_fixture, site_fixture

__all__ = ["running_site_fixture", "site_fixture"]


def create(admin, name, kind="file", **keys):
    storage = {} if "members" in keys else {"storage": "default"}
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **storage, **keys}})


def listed(admin, repo, query="sort=size"):
    items = admin.must("GET", f"/repositories/{repo}/packages?{query}")["items"]
    return [(item["title"], item["size"]) for item in items]


def pairs(items):
    return [(item["name"], item["size"]) for item in items]


def command_line(node, home):
    return Cli(home, f"http://127.0.0.1:{node.api_port}")


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_all_lists_agree(site, kind):
    admin, repo = site.client, site.create(kind.name)
    site.publish("1.0.0", "1.1.0")
    packages = listed(admin, repo)
    assert packages and all(size > 0 for _, size in packages)
    for order in ("name", "updated"):
        assert sorted(listed(admin, repo, f"sort={order}")) == sorted(packages)
    assert pairs(admin.must("GET", f"/dashboard/space?repository={repo}")["packages"]) == packages
    assert pairs(admin.must("GET", f"/search/packages?q=repo:{repo}&sort=size")["items"]) == packages
    for name, size in packages:
        assert admin.must("GET", f"/repositories/{repo}/packages/{quote(name)}")["title"] == name
        assert (name, size) in listed(admin, repo, f"prefix={quote(name)}")
    previewed = site.show("?kept=all&rules=" + quote('[{"older_than": "90d"}]'))["kept"]
    assert previewed and {row["title"] for row in previewed} <= set(dict(packages))
    delete_repository_for_good(admin, repo)
    wait_until("the sizes are swept", lambda: not site.select("SELECT 1 FROM package_usage"))


def test_an_image_counts_each_layer_once(make_node, tmp_path):
    images = ImageSite([make_node()], tmp_path, "images")
    base = os.urandom(50_000)
    old, new, small = image_of("old", base, b"o" * 9000), image_of("new", base), image_of("small", b"s")
    for name, image, tags in (("app", old, "1"), ("app", new, "23"), ("app/small", small, "123456")):
        for tag in tags:
            images.push(f"images/{name}", image, tag)

    def size_of(*contents):
        return sum(map(len, {part for content in contents for part in (content.data, *content.blobs)}))

    assert listed(images.client, "images") == [("app", size_of(old, new)), ("app/small", size_of(small))]
    images.delete("images/app", sha(old.data))
    wait_until("the smaller size", lambda: listed(images.client, "images")[0] == ("app", size_of(new)))


@pytest.mark.parametrize("place", ["page", "search", "preview"])
def test_a_tag_has_the_size_of_its_distinct_layers(site, tmp_path, place):
    repo, images = site.create("docker"), ImageSite([site.node], tmp_path)
    platforms = [images.push(f"{repo}/team/app", image_of(name, b"x" * 50_000)) for name in "ab"]
    images.push(f"{repo}/team/app", index_of(*platforms), "1")
    if place == "page":
        rows = site.client.must("GET", f"/repositories/{repo}/packages/team/app?version=1")["versions"]
    elif place == "search":
        lines = command_line(site.node, tmp_path).login()("search", f"repo:{repo}").splitlines()[1:]
        rows = [{"size": int(line.split()[4])} for line in lines]
    else:
        rows = site.preview({"keep_versions": 1}, kept="all")["kept"]
    assert {row["size"] // 10_000 for row in rows} == {5}


def test_generic_files_are_added_up_by_folder(site, tmp_path):
    repo = site.create("file")
    sizes = {"nightly/1/app.zip": 40, "nightly/2/app.zip": 40, "nightly-x/a": 50, "nightly0/a": 9, "b": 70}
    for path, size in sizes.items():
        site.send("PUT", path, b"x" * size)
    report = site.client.must("GET", f"/dashboard/space?repository={repo}")
    assert pairs(report["folders"]) == [("nightly", 80), ("nightly-x", 50), ("nightly0", 9)]
    assert not report["folders_partial"]
    shown = command_line(site.node, tmp_path).login()("storage", "usage", repo, "--top", "1")
    assert shown.splitlines()[-1].split() == ["nightly", repo, "80"]


def test_a_group_is_sorted_by_the_sum_of_its_members(make_node):
    admin = make_node().admin()
    for repo, sizes in (("one", {"a": 30, "b": 50}), ("two", {"a": 40, "c": 60})):
        create(admin, repo)
        for name, size in sizes.items():
            admin.put(f"/{repo}/{name}/{size}/{name}-{size}.zip", b"x" * size)
    create(admin, "all", "file-group", members=["one", "two"])
    assert listed(admin, "all") == [("a", 70), ("c", 60), ("b", 50)]
    assert listed(admin, "all", "sort=size&offset=1&limit=1") == [("c", 60)]
    assert listed(admin, "two", "sort=size&sort_dir=asc&offset=1") == [("c", 60)]
    for repo in ("one", "two"):
        admin.put(f"/{repo}/z/app.zip", b"x")
    admin.put("/two/app.zip", b"x")
    assert listed(admin, "all", "prefix=app") == [("app.zip", 1), ("z/app.zip", 2)]


def test_a_hidden_upstream_package_does_not_count_in_a_group(make_node):
    admin = make_node().admin()
    create(admin, "public", "maven")
    create(admin, "ours", "maven")
    remote = {"url": f"http://127.0.0.1:{admin.node.port}/public", "username": USER, "password": PASSWORD}
    create(admin, "mirror", "maven-proxy", remotes=[remote])
    create(admin, "all", "maven-group", members=["ours", "mirror"])
    for name, size in (("a", 900), ("b", 300), ("c", 200)):
        admin.put(f"/public/g/{name}/1/{name}-1.bin", b"x" * size)
        admin.get(f"/mirror/g/{name}/1/{name}-1.bin")
    wait_until("the cache", lambda: len(listed(admin, "mirror")) == 3)
    admin.put("/ours/g/a/2/a-2.bin", b"x" * 100)
    pages = [listed(admin, "all", f"sort=size&limit=1&offset={offset}") for offset in range(4)]
    assert pages == [[("g:b", 300)], [("g:c", 200)], [("g:a", 100)], []]
    assert listed(admin, "all", "sort=size&sort_dir=asc&limit=1") == [("g:a", 100)]


def test_the_order_by_date_follows_deletions_and_restores(make_node):
    admin = make_node().admin()
    for path in ("a/1/a-1.zip", "b/file", "a/2/a-2.zip", "c/file"):
        admin.put(f"/files/{path}", b"x")
        time.sleep(0.002)  # Dates count milliseconds.
    before = listed(admin, "files", "sort=updated")
    assert before == [("c/file", 1), ("a", 2), ("b/file", 1)]
    assert admin.repo("DELETE", "/files/a/2/a-2.zip").status == 204
    assert listed(admin, "files", "sort=updated") == [("c/file", 1), ("b/file", 1), ("a", 1)]
    admin.must("POST", "/repositories/files/restore", {"path": "a/2/a-2.zip"})
    assert listed(admin, "files", "sort=updated") == before


@pytest.mark.parametrize("keep_deleted", ["7d", "0d"])
def test_a_generic_file_is_deleted_and_blocked_without_its_namesakes(make_node, keep_deleted):
    admin, api = make_node().admin(), "/repositories/builds/packages"
    create(admin, "builds", keep_deleted=keep_deleted)
    paths = ["1/app.zip", "2/app.zip", "3/app.zip", "app.zip"]
    for path in paths:
        admin.put(f"/builds/{path}", b"a longer first upload")
        admin.put(f"/builds/{path}", path.encode())
    for query in ("", "prefix=app", "prefix=app&sort=size"):
        assert sorted(listed(admin, "builds", query)) == [(path, len(path)) for path in paths]
    for path in paths:
        (version,) = admin.must("GET", f"{api}/{path}?version=")["versions"]
        assert [file["path"] for file in version["files"]] == [path]
    admin.must("POST", "/blocks", {"format": "file", "package": "2/app.zip", "reason": "broken"})
    assert [item.get("blocked") for item in admin.must("GET", api)["items"]] == [None, "all", None, None]
    for path in ("1/app.zip", "app.zip"):
        admin.must("DELETE", f"{api}/{path}?version=")
    if keep_deleted == "7d":
        assert admin.api("DELETE", f"{api}/app.zip?version=").status == 404
    assert list(dict(listed(admin, "builds", ""))) == ["2/app.zip", "3/app.zip"]


def test_affected_names_a_generic_file_by_its_path(make_node, tmp_path):
    node = make_node()
    admin, cli = node.admin(), command_line(node, tmp_path / "home").login()
    create(admin, "builds")
    for build in (1, 2):
        admin.put(f"/builds/{build}/bom.json", b'{"bomFormat": "CycloneDX", "specVersion": "1.5", '
                  b'"components": [{"name": "qs", "purl": "pkg:npm/qs@6.7.%d"}]}' % build)
    found = wait_until("the SBOM", lambda: cli.json("affected", "npm:qs@6.7.2")["contained"]["items"])
    assert [item["package"] for item in found] == ["2/bom.json"]


def test_usage_shows_only_what_the_caller_can_read(make_node, tmp_path):
    node = make_node()
    admin, cli = node.admin(), command_line(node, tmp_path / "home").login()
    create(admin, "libs", "maven")
    admin.put("/libs/com/acme/lib/1.0/lib-1.0.jar", b"x" * 5000)
    for repo in ("builds", "gone"):
        create(admin, repo, quota=20_000)
        for name, size in (("a", 100), ("b", 9900), ("c", 700)):
            admin.put(f"/{repo}/ci/{name}", b"x" * size)
        assert admin.repo("DELETE", f"/{repo}/ci/c").status == 204
    admin.must("DELETE", "/repositories/gone")
    rows = [line.split() for line in cli("storage", "usage", "--top", "2").splitlines()]
    assert rows[1] == ["builds", "file", "10000", "700", "20000", "50%"]
    assert rows[-7:-4] == [["ci/b", "builds", "9900"], ["com.acme:lib", "libs", "5000"], []]
    assert cli.json("storage", "usage")["deleted_repositories_size"] == 10_700
    assert "com.acme:lib" in cli("package", "list", "libs")

    admin.put_role("some", {"adapter_basic_permissions": {"libs": ["read"], "builds/ci/a": ["read"]}})
    admin.put_user("alice", roles=["some"])
    alice = command_line(node, tmp_path / "alice").login("alice")
    report = alice.json("storage", "usage")
    assert report.pop("folders") == [] and not report.pop("folders_partial")
    seen = {key: [row["name"] for row in items] for key, items in report.items()}
    assert seen == {"repositories": ["libs"], "packages": ["com.acme:lib"]}
    alice("storage", "usage", "builds", code=NOT_FOUND)


def test_a_quota_warns_before_it_is_full(make_node, tmp_path):
    node = make_node()
    admin, cli = node.admin(), command_line(node, tmp_path / "home").login()
    create(admin, "builds", quota=1000)
    for size, is_nearly_full in ((899, False), (900, True)):
        admin.put("/builds/file", b"x" * size)
        assert ("pantera storage usage builds" in cli.start("status").communicate()[0]) == is_nearly_full
        assert figure_of(admin, "pantera_quotas_nearly_full") == is_nearly_full
        assert figure_of(admin, 'pantera_repository_size_bytes{repo="builds"}') == size
    assert figure_of(admin, 'pantera_repository_quota_bytes{repo="builds"}') == 1000
