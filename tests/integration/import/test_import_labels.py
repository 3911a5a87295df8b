# SPDX-License-Identifier: Apache-2.0
"""The name and version in the headers of an import: search finds them, and nothing else trusts them."""
import hashlib
import io
import json
import tarfile
import urllib.parse

import pytest

from backup_site import BackupSite
from deletions import Deletions
from pantera import wait_until
from replicas import select

DATA = b"the bytes"
SHA256 = hashlib.sha256(DATA).hexdigest()
QUERY = "name:firmware AND version:7.1"


def send(client, path, data=None, kind="file", name="firmware", **more):
    """Without `data`, imports only the metadata of DATA."""
    headers = {"Repo-Type": kind, "Idempotency-Key": path + name, "Artifact-Name": name,
               "Artifact-Version": "7.1", **{f"Artifact-{key}": value for key, value in more.items()}}
    if data is None:
        headers |= {"Metadata-Only": "true", "Artifact-Size": str(len(DATA)), "Checksum-Sha256": SHA256}
    r = client.repo("PUT", "/.import/" + path, data or b"", {"X-Pantera-" + k: v for k, v in headers.items()})
    assert r.status == 201, r
    return r


def search(client, query=QUERY, **more):
    return client.must("GET", "/search?" + urllib.parse.urlencode({"q": query, **more}))


def found(client, query=QUERY):
    page = search(client, query)
    assert page["total"] == len(page["items"]) == sum(page["repo_counts"].values())
    return sorted(f"{hit['repo_name']}/{hit['artifact_path']}" for hit in page["items"])


def repository(admin, name, kind="file", **more):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default", **more}})


def user(admin, name, permissions):
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return admin.login(name)


def rows(node):
    """How many labels the node has, and how many its index finds."""
    return select(node, "SELECT (SELECT count(*) FROM import_label), count(*) FROM local_label_search "
                        "WHERE name MATCH 'firmware'")[0]


def npm_package():
    manifest, out = json.dumps({"name": "pad", "version": "1.0.0"}).encode(), io.BytesIO()
    with tarfile.open(fileobj=out, mode="w:gz") as tar:
        entry = tarfile.TarInfo("package/package.json")
        entry.size = len(manifest)
        tar.addfile(entry, io.BytesIO(manifest))
    return out.getvalue()


@pytest.fixture(name="admin")
def admin_of_one_node(make_node):
    admin = make_node().admin()
    repository(admin, "files")
    return admin


@pytest.mark.parametrize("data", [DATA, None])
def test_search_and_description_have_the_headers(admin, data):
    send(admin, "files/a/b.bin", data, Owner="ann", Created="1000", Release="0")
    for query in QUERY, "FIRM", "fi", "b.bin", "repo:files", "firmware OR b.bin", "NOT other":
        assert found(admin, query) == ["files/a/b.bin"], query
    assert found(admin, "firmware version:8") == found(admin, "firmware property:os") == []
    hit = search(admin)["items"][0]
    assert [hit["artifact_name"], hit["version"], hit["size"], hit["owner"]] == ["firmware", "7.1", 9, "ann"]
    file = admin.must("GET", "/repositories/files/artifact?path=a/b.bin")
    assert file["imported"] == {"name": "firmware", "version": "7.1", "owner": "ann",
                                "created": "1970-01-01T00:00:01Z", "released": "1970-01-01T00:00:00Z"}
    assert file["checksums"]["sha256"] == SHA256
    assert ("metadata_only" in hit) == ("metadata_only" in file) == (data is None)
    admin.get("/files/a/b.bin", 200 if data else 404)
    for route, path in ("artifacts", "a/b.bin"), ("packages", "a"):
        admin.must("DELETE", f"/repositories/files/{route}", {"path": path})
        assert found(admin) == []
        Deletions(admin, "files").purge()
        assert rows(admin.node) == (0, 0)
        send(admin, "files/a/b.bin", data)


def test_a_label_follows_its_bytes(admin):
    repository(admin, "kept", keep_deleted="1d")
    for path, data in ("kept/same", DATA), ("kept/other", b"other"):
        send(admin, path)
        admin.put("/" + path, data)
    assert "different content" in send(admin, "kept/other", name="firmware2").headers["Warning"]
    assert found(admin) == ["kept/same"] and "metadata_only" not in search(admin)["items"][0]
    admin.must("DELETE", "/repositories/kept/artifacts", {"path": "same"})
    assert found(admin) == [] and admin.api("GET", "/repositories/kept/artifact?path=same").status == 404
    admin.must("POST", "/repositories/kept/restore", {"path": "same"})
    admin.must("POST", "/repositories/kept/copy", {"to": "files", "path": "same"})
    admin.must("PUT", "/repositories/kept/move", {"new_name": "moved"})
    assert found(admin) == ["files/same", "moved/same"]
    admin.put("/files/same", b"replaced")
    assert found(admin) == ["moved/same"]
    send(admin, "moved/bare")
    admin.must("DELETE", "/repositories/moved")
    assert found(admin) == []
    deletions = Deletions(admin, "moved")
    deletions.purge(deletions.of_repository())
    wait_until("the labels are swept", lambda: rows(admin.node) == (0, 0))


def test_rights_on_paths_hold(admin):
    admin.put("/files/a/own.txt", DATA)
    for path in "a/bare.txt", "a/secret.bin":
        send(admin, "files/" + path)
    ann = user(admin, "ann", {"files/a/*.txt": ["read", "delete"]})
    assert found(ann) == ["files/a/bare.txt"]
    assert ann.api("GET", "/repositories/files/artifact?path=a/secret.bin").status == 404
    assert ann.api("DELETE", "/repositories/files/packages", {"path": "a"}).status == 403
    admin.must("PUT", "/repositories/all", {"repo": {"type": "file-group", "members": ["files"]}})
    ben = user(admin, "ben", {"all": ["read"]})
    assert found(ben) == ["all/a/bare.txt", "all/a/secret.bin"]
    assert ben.must("GET", "/repositories/all/artifact?path=a/bare.txt")["metadata_only"]


def test_a_package_keeps_its_own_name(admin):
    repository(admin, "js", "npm")
    send(admin, "js/any.tgz", npm_package(), "npm")
    for version in 2, 3:
        send(admin, f"js/pad/-/pad-{version}.0.0.tgz", kind="npm")
    assert list(admin.get("/js/pad").json()["versions"]) == ["1.0.0"]
    assert admin.must("GET", "/search/packages?q=firmware")["items"] == []
    assert found(user(admin, "ann", {"js/firmware": ["read"]})) == []
    assert found(user(admin, "ben", {"js/pad": ["read"]})) == ["js/pad/-/pad-1.0.0.tgz"]
    admin.must("POST", "/blocks", {"format": "npm", "package": "pad", "reason": "a test"})
    admin.get("/js/pad/-/pad-1.0.0.tgz", 403)
    admin.must("DELETE", "/repositories/js/artifacts", {"path": "pad/-/pad-2.0.0.tgz"})
    assert len(found(admin)) == 2
    admin.must("DELETE", "/repositories/js/packages", {"path": "pad"})
    assert found(admin) == []


def test_formats_delete_a_label_without_a_file(admin):
    for kind, path in (("go", "example.com/m/@v/v1.0.0.zip"), ("maven", "com/example/lib/1.0/lib-1.0.jar"),
                       ("pypi", "a/1.0/a-1.0.tar.gz"), ("helm", "charts/a-1.0.0.tgz"), ("rpm", "x/a.rpm")):
        repository(admin, kind + "s", kind)
        for route, target in ("artifacts", path), ("packages", path.rpartition("/")[0]):
            send(admin, f"{kind}s/{path}", kind=kind)
            admin.must("DELETE", f"/repositories/{kind}s/{route}", {"path": target})
            assert found(admin) == [], (kind, route)


def test_pages_mix_labels_and_files(admin):
    for n in range(0, 9, 3):
        admin.put(f"/files/firmware{n}", DATA)
        send(admin, f"files/bare{n}", name=f"firmware{n + 1}")
        send(admin, f"files/full{n}", DATA, name=f"firmware{n + 2}")
    for sort, direction in ("name", "asc"), ("name", "desc"), ("created_at", "asc"), ("created_at", "desc"):
        names, page = [], {"marker": ""}
        while "marker" in page:
            page = search(admin, "firmware", sort=sort, sort_dir=direction, size=2, marker=page["marker"])
            names += [hit["artifact_name"] for hit in page["items"]]
        assert names == sorted((f"firmware{n}" for n in range(9)), reverse=direction == "desc")


def test_every_node_indexes_a_replaced_label(make_cluster):
    nodes = make_cluster().nodes
    admin = nodes[0].admin()
    repository(admin, "files")
    send(admin, "files/a")
    admin.put("/files/a", DATA)
    send(admin, "files/a", name="loader")
    for node in nodes:
        assert found(admin.at(node), "loader") == ["files/a"] and rows(node) == (1, 0)


@pytest.mark.long
def test_a_backup_has_the_labels(make_node, tmp_path):
    first, new = (BackupSite(make_node(), tmp_path / "backups") for _ in range(2))
    send(first.admin, "files/bare")
    send(first.admin, "files/full", DATA)
    first.back_up()
    first.node.kill()
    new.restore(first)
    assert found(new.admin) == ["files/bare", "files/full"]
