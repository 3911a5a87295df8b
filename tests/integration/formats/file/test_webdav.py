# SPDX-License-Identifier: Apache-2.0
"""PROPFIND, MKCOL and the deletion of folders in a hosted file repository."""

from concurrent.futures import ThreadPoolExecutor
from urllib.parse import quote, unquote
from xml.etree import ElementTree

from pantera import PASSWORD, Client


def find(client, path, depth="1"):
    """Returns (path, size) for each response. A folder's size is None."""
    answer = client.repo("PROPFIND", path, b'<propfind xmlns="DAV:"><allprop/></propfind>', {"Depth": depth})
    assert answer.status == 207, answer
    found = []
    for response in ElementTree.fromstring(answer.body):
        size = response.findtext(".//{DAV:}getcontentlength")
        assert (size is None) == (response.find(".//{DAV:}collection") is not None)
        assert response.findtext(".//{DAV:}getlastmodified").endswith(" GMT")
        found.append((unquote(response.findtext("{DAV:}href")), size and int(size)))
    return found


def status(client, method, path):
    return client.repo(method, path, None, {"Depth": "0"}).status


def test_names_stay_text(bench):
    admin, root = bench.admin, "/" + bench.repository("file")
    folder = f"{root}/a&b <D:x>"
    names = sorted(["]]>", "&amp;", "<!--", "100%25", '"it\'s" #1?', "größe+\uffff"])
    for name in names:
        admin.put(quote(f"{folder}/{name}"), b"123")
    assert find(admin, root) == [(f"{root}/", None), (f"{folder}/", None)]
    assert find(admin, quote(folder)) == [(f"{folder}/", None), *((f"{folder}/{name}", 3) for name in names)]
    assert find(admin, quote(folder + "/"), "0") == [(f"{folder}/", None)]
    assert find(admin, quote(f"{folder}/<!--")) == [(f"{folder}/<!--", 3)]
    assert status(admin, "PROPFIND", f"{root}/missing") == 404
    assert admin.repo("PROPFIND", root, None, {"Depth": "infinity"}).status == 403


def test_a_folder_of_several_pages_is_listed_completely(bench):
    admin, root = bench.admin, "/" + bench.repository("file")
    paths = [f"{root}/{n:04}" + "/file" * (n == 499) for n in range(520)]
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda path: admin.put(path, b""), paths))
    assert [path for path, _ in find(admin, f"{root}/")[1:]] == [path.removesuffix("file") for path in paths]


def test_empty_folders_are_made_and_deleted_but_files_are_never_deleted_with_them(bench):
    admin, root = bench.admin, "/" + bench.repository("file")
    assert [status(admin, "MKCOL", f"{root}/{path}") for path in ("a/b/", "a/b", "a/", "")] == [
        201,
        *[405] * 3,
    ]
    assert find(admin, f"{root}/a/b/") == [(f"{root}/a/b/", None)]
    admin.put(f"{root}/a/file", b"1")
    assert find(admin, root) == [(f"{root}/", None), (f"{root}/a/", None)]
    assert find(admin, f"{root}/a")[1:] == [(f"{root}/a/file", 1), (f"{root}/a/b/", None)]
    assert status(admin, "MKCOL", f"{root}/a/file") == 409
    assert [status(admin, "DELETE", f"{root}/{path}") for path in ("a/", "a/b/", "a/b/")] == [404, 204, 404]
    assert find(admin, f"{root}/a")[1:] == [(f"{root}/a/file", 1)]


def test_the_usual_permissions_apply(bench):
    admin, repo = bench.admin, bench.repository("file")
    for path in ("teams/ours/file", "teams/theirs/file", "secret"):
        admin.put(f"/{repo}/{path}", b"1")
    assert status(admin, "MKCOL", f"/{repo}/teams/empty/") == 201

    def user(name, permissions):
        admin.put_role(name, permissions)
        admin.put_user(name, roles=[name])
        return Client(bench.node, name, PASSWORD)

    team = user("team", {f"{repo}/teams/ours/**": ["read", "write", "delete"]})
    assert find(team, f"/{repo}")[1:] == [(f"/{repo}/teams/", None)]
    assert find(team, f"/{repo}/teams")[1:] == [(f"/{repo}/teams/ours/", None)]
    for path in ("secret", "teams/theirs", "teams/theirs/file", "teams/empty/"):
        assert status(team, "PROPFIND", f"/{repo}/{path}") == 404
    assert status(team, "MKCOL", f"/{repo}/teams/theirs/") == 403
    assert status(team, "DELETE", f"/{repo}/teams/empty/") == 403
    assert [status(team, method, f"/{repo}/teams/ours/new/") for method in ("MKCOL", "DELETE")] == [201, 204]

    reader, methods = user("onlooker", {repo: ["read"]}), ("PROPFIND", "MKCOL", "DELETE")
    assert [status(reader, method, f"/{repo}/teams/empty/") for method in methods] == [207, 403, 403]
    assert [status(Client(bench.node), method, f"/{repo}/teams/") for method in methods] == [401] * 3


def test_a_proxy_does_not_pass_its_cache_off_as_the_whole_folder(bench):
    assert status(bench.admin, "PROPFIND", f"/{bench.proxy('file')}/") == 405
