# SPDX-License-Identifier: Apache-2.0
"""PROPFIND, MKCOL, COPY, MOVE and the deletion of folders in a hosted file repository."""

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


def transfer(client, method, path, destination, **headers):
    return client.repo(method, path, None, {"Destination": destination, **headers}).status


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


def test_many_empty_folders_are_listed_and_deleted_completely(bench):
    admin, root = bench.admin, "/" + bench.repository("file")
    many = [f"{root}/many/{n:04}/" for n in range(1100)]
    others = [f"{root}/many-{n}/" for n in range(2)] + [f"{root}/z/"]
    with ThreadPoolExecutor(8) as pool:
        assert set(pool.map(lambda path: status(admin, "MKCOL", path), many + others)) == {201}

    assert [path for path, _ in find(admin, f"{root}/many/")[1:]] == many
    assert {path for path, _ in find(admin, root)[1:]} == {f"{root}/many/", *others}
    assert status(admin, "DELETE", f"{root}/many/") == 204
    assert {path for path, _ in find(admin, root)[1:]} == set(others)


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


def test_files_and_folders_are_copied_and_moved_within_a_repository(bench):
    admin, root, other = bench.admin, "/" + bench.repository("file"), "/" + bench.repository("file")
    assert status(admin, "MKCOL", f"{root}/a/") == 201
    admin.put(f"{root}/a/new", b"new!")
    admin.put(f"{root}/a/old", b"old")
    assert transfer(admin, "COPY", f"{root}/a/old", f"https://registry.test{root}/b/100%25%20old") == 201
    assert transfer(admin, "MOVE", f"{root}/a/new", f"{root}/a/old", Overwrite="F") == 412
    assert transfer(admin, "MOVE", f"{root}/a/new", f"{root}/a/old") == 204
    assert transfer(admin, "MOVE", f"{root}/a/new", f"{root}/a/old") == 404
    assert transfer(admin, "MOVE", f"{root}/a/", f"{root}/b/") == 409
    for wrong in (f"{other}/c", f"{root}x/c", f"{root}/", f"{root}/..{other}/c", f"{root}/a/inside", "c", ""):
        assert transfer(admin, "MOVE", f"{root}/a/", wrong) == 400, wrong
    assert transfer(admin, "MOVE", f"{root}/a/", f"{root}/c/") == 201
    assert find(admin, root)[1:] == [(f"{root}/b/", None), (f"{root}/c/", None)]
    assert find(admin, f"{root}/b")[1:] == [(f"{root}/b/100% old", 3)]
    assert admin.get(f"{root}/c/old").body == b"new!"


def test_a_move_does_not_get_around_the_write_policy(bench):
    admin, root = bench.admin, "/" + bench.repository("file", write_policy="once")
    admin.put(f"{root}/release", b"final")
    admin.put(f"{root}/other", b"other")
    assert transfer(admin, "MOVE", f"{root}/other", f"{root}/release") == 409
    assert admin.get(f"{root}/release").body == b"final"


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

    ours, theirs = f"/{repo}/teams/ours/file", f"/{repo}/teams/theirs/file"
    assert [transfer(team, "COPY", *paths) for paths in ((ours, theirs), (theirs, ours))] == [403, 403]
    writer = user("uploader", {repo: ["read", "write"]})
    assert [transfer(writer, method, ours, f"/{repo}/copy") for method in ("MOVE", "COPY")] == [403, 201]

    reader, methods = user("onlooker", {repo: ["read"]}), ("PROPFIND", "MKCOL", "DELETE")
    assert [status(reader, method, f"/{repo}/teams/empty/") for method in methods] == [207, 403, 403]
    assert transfer(reader, "COPY", ours, f"/{repo}/another") == 403
    assert [status(Client(bench.node), method, f"/{repo}/teams/") for method in methods] == [401] * 3


def test_a_proxy_does_not_pass_its_cache_off_as_the_whole_folder(bench):
    assert status(bench.admin, "PROPFIND", f"/{bench.proxy('file')}/") == 405
