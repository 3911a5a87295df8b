# SPDX-License-Identifier: Apache-2.0
"""Deletions: their records, and how they are undone or purged."""
from suite import TIME, Opt, case

DELETION = {"id": int, "kind": str, "repository": str, "type": str, "state": str, "by": str, "reason": str,
            "request_id": str, "deleted": TIME, "until": (str, None), "first": (str, None), "files": int,
            "bytes": int, "kept_files": int}
PURGE = {"files": int, "freed_bytes": int, "more": bool}
PREVIEW = {"files": int, "bytes": int, "more": bool, "remains": {
    "checked_files": int, "items": list, "total": int, "unreadable": int, "complete": bool, "backups": list,
    "erased_within_seconds": (int, None)}}
MISSING = "/deletions/999999999"


def page(item):
    return {"items": [item], "marker": (str, None), "hasMore": bool}


def deleted(s, **keys):
    """Returns a new repository whose file `a` was deleted, and the path of that deletion."""
    repo = s.repo(**keys)
    s.upload(repo, "a", b"a")
    s.expect(204, "DELETE", f"/repositories/{repo}/artifacts", {"path": "a"}, "")
    (deletion,) = s.expect(200, "GET", f"/deletions?repository={repo}", shape=page(DELETION)).json()["items"]
    return repo, f"/deletions/{deletion['id']}"


def reader(s):
    return s.who("reader of deletions", {"*": ["read"]})


@case("GET /deletions", "200, 400, 404")
def _(s):
    repo, _ = deleted(s)
    assert repo in [item["repository"] for item in s.expect(200, "GET", "/deletions").json()["items"]]
    s.expect(400, "GET", "/deletions?marker=!")
    s.expect(404, "GET", f"/deletions?repository={s.name('repo')}")


@case("GET /deletions/:id", "200, 404")
def _(s):
    repo, path = deleted(s)
    shown = s.expect(200, "GET", path, shape=DELETION).json()
    assert (shown["repository"], shown["first"], shown["state"]) == (repo, "a", "kept")
    s.expect(404, "GET", MISSING)


@case("GET /deletions/:id/files", "200, 400, 404")
def _(s):
    _, path = deleted(s)
    item = {"name": str, "path": str, "size": int, "state": str, "is_part": bool}
    files = s.expect(200, "GET", f"{path}/files", shape=page(item)).json()["items"]
    assert [file["path"] for file in files] == ["a"]
    s.expect(400, "GET", f"{path}/files?marker=!")
    s.expect(404, "GET", f"{MISSING}/files")


@case("POST /deletions/:id/undo", "200, 400, 403, 404, 409 after a purge, 507")
def _(s):
    _, path = deleted(s)
    shape = page({"name": str, "files": int, "bytes": int, "skipped": bool, "reason": Opt(str)})
    s.expect(400, "POST", f"{path}/undo", {"marker": "!"})
    s.expect(403, "POST", f"{path}/undo", {}, as_=reader(s))
    for dry_run, state in (True, "kept"), (False, "undone"):
        s.expect(200, "POST", f"{path}/undo", {"dry_run": dry_run}, shape | {"dry_run": bool})
        assert s.expect(200, "GET", path).json()["state"] == state
    s.expect(404, "POST", f"{MISSING}/undo", {})
    _, path = deleted(s)
    s.expect(200, "POST", f"{path}/purge")
    s.expect(409, "POST", f"{path}/undo", {})
    full, path = deleted(s, quota=1)
    s.upload(full, "b", b"b")
    s.expect(507, "POST", f"{path}/undo", {})


@case("POST /deletions/:id/purge", "200, 403, 404, 409 after an undo")
def _(s):
    _, path = deleted(s)
    s.expect(403, "POST", f"{path}/purge", as_=reader(s))
    assert s.expect(200, "POST", f"{path}/purge", shape=PURGE).json()["files"] == 1
    s.expect(404, "POST", f"{MISSING}/purge")
    _, path = deleted(s)
    s.expect(200, "POST", f"{path}/undo", {})
    s.expect(409, "POST", f"{path}/purge")


@case("POST /repositories/:name/purge", "200, 400, 404")
def _(s):
    repo, _ = deleted(s)
    path = f"/repositories/{repo}/purge"
    assert s.expect(200, "POST", path, {"dry_run": True}, PREVIEW).json()["files"] == 1
    assert s.expect(200, "POST", path, {"path": "a"}, PURGE).json()["files"] == 1
    s.expect(400, "POST", path, {"path": 1})
    s.expect(404, "POST", f"/repositories/{s.name('repo')}/purge", {})


@case("POST /deletions/:id/purge/preview", "200, 403, 404, 409 after an undo")
def _(s):
    _, path = deleted(s)
    s.expect(403, "POST", f"{path}/purge/preview", as_=reader(s))
    assert s.expect(200, "POST", f"{path}/purge/preview", shape=PREVIEW).json()["files"] == 1
    assert s.expect(200, "GET", path).json()["state"] == "kept"
    s.expect(404, "POST", f"{MISSING}/purge/preview")
    s.expect(200, "POST", f"{path}/undo", {})
    s.expect(409, "POST", f"{path}/purge/preview")


@case("GET /repositories/:name/purged", "200, 400, 404")
def _(s):
    repo, deletion = deleted(s)
    s.expect(200, "POST", f"{deletion}/purge")
    path, record = f"/repositories/{repo}/purged", {"name": str, "path": str, "sha256": str, "purged": TIME}
    assert [item["path"] for item in s.expect(200, "GET", path, shape=page(record)).json()["items"]] == ["a"]
    assert not s.expect(200, "GET", f"{path}?path=b").json()["items"]
    s.expect(400, "GET", f"{path}?marker=x")
    s.expect(404, "GET", f"/repositories/{s.name('repo')}/purged")
