# SPDX-License-Identifier: Apache-2.0
"""What operators do: long jobs, read-only mode, keys that sign indexes."""
import subprocess

from pantera import wait_until
from suite import TIME, Opt, case

JOB = {"id": int, "kind": str, "state": str, "options": dict, "progress": dict, "created": TIME,
       "updated": TIME}


def start(s, path, order):
    """The id of a new job, as soon as the last one of its kind has ended."""
    def begun():
        r = s.expect((202, 409), "POST", path, order)
        return r.json()["id"] if r.status == 202 else 0
    return wait_until("a new job", begun, 60)


def ended(s, job):
    return wait_until("the job's end", lambda: s.expect(200, "GET", f"/jobs/{job}", shape=JOB)
                      .json()["state"] in ("done", "failed"), 60)


@case("GET /jobs", "200")
def _(s):
    job = start(s, "/check", {"quick": True})
    items = s.expect(200, "GET", "/jobs", shape={"items": [JOB]}).json()["items"]
    assert job in [item["id"] for item in items]


@case("GET /check", "200")
def _(s):
    state = s.expect(200, "GET", "/check").json()
    assert state["problem_count"] == len(state["problems"])


@case("GET /periodic-work", "200")
def _(s):
    items = s.expect(200, "GET", "/periodic-work").json()["items"]
    assert {"garbage", "tokens"} <= {item["name"] for item in items}


@case("GET /jobs/:id", "200, 404")
def _(s):
    ended(s, start(s, "/check", {"quick": True}))
    s.expect(404, "GET", "/jobs/999999")


@case("DELETE /jobs/:id", "204 unless it has ended, 404, 409")
def _(s):
    s.expect((204, 409), "DELETE", f"/jobs/{start(s, '/check', {})}")
    job = start(s, "/check", {"quick": True})
    ended(s, job)
    s.expect(409, "DELETE", f"/jobs/{job}")
    s.expect(404, "DELETE", "/jobs/999999")


@case("POST /check", "202, 400, 404")
def _(s):
    start(s, "/check", {"quick": True, "repair": False})
    s.expect(400, "POST", "/check", {"quick": "yes"})
    s.expect(404, "POST", "/check", {"backups": s.name("storage")})


@case("POST /backups", "202, 400, 404")
def _(s):
    ended(s, start(s, "/backups", {"storage": "default", "metadata_only": True}))
    for order in ({}, {"storage": "default", "keep": -1}, {"storage": "default", "metadata_only": 1}):
        s.expect(400, "POST", "/backups", order)
    s.expect(404, "POST", "/backups", {"storage": s.name("storage")})


@case("POST /backups/setup", "400 without the cluster key or a valid place, 404")
def _(s):
    for order in ({}, {"to": "default"}, {"to": "default", "secret_key": "x"}, {"to": "ftp://backups"}):
        s.expect(400, "POST", "/backups/setup", order)
    s.expect(404, "POST", "/backups/setup", {"to": s.name("storage")})
    s.expect(409, "POST", "/backups/setup", {"to": "default", "settings": {"prefix": "other"}})


@case("POST /backups/verify", "202, 400, 404")
def _(s):
    ended(s, start(s, "/backups/verify", {"storage": "default"}))
    for order in ({}, {"storage": "default", "backup": 1}):
        s.expect(400, "POST", "/backups/verify", order)
    s.expect(404, "POST", "/backups/verify", {"storage": s.name("storage")})


@case("POST /backups/retrieve", "202, 400, 404")
def _(s):
    repo = s.name("repo")
    order = {"repository": repo, "name": "docs/"}
    s.expect(404, "POST", "/backups/retrieve", order)
    s.expect((200, 201), "PUT", f"/repositories/{repo}", {"repo": {"type": "file", "storage": "default"}})
    ended(s, start(s, "/backups/retrieve", order))
    for change in ({"name": ""}, {"version": "1.0"}, {"backup": 1}):
        s.expect(400, "POST", "/backups/retrieve", order | change)
    s.expect(404, "POST", "/backups/retrieve", order | {"storage": s.name("storage")})


@case("POST /backups/take-over", "204, also without a dispute")
def _(s):
    s.expect(204, "POST", "/backups/take-over", shape="")


@case("POST /storages/:name/allow-deletions", "204; 404 for an unknown storage")
def _(s):
    s.expect(204, "POST", "/storages/default/allow-deletions", shape="")
    s.expect(404, "POST", f"/storages/{s.name('storage')}/allow-deletions")


@case("POST /storages/:name/adopt", "204 for a folder that has its data; 404 for an unknown storage")
def _(s):
    name = s.name("storage")
    s.expect(404, "POST", f"/storages/{name}/adopt")
    s.expect(200, "PUT", f"/storages/{name}", {"type": "fs", "path": f"/nonexistent/{name}", "shared": True})
    s.expect(204, "POST", f"/storages/{name}/adopt", shape="")
    s.expect(200, "DELETE", f"/storages/{name}")


@case("DELETE /restore/hold", "204, also if nothing is held")
def _(s):
    s.expect(204, "DELETE", "/restore/hold", shape="")


@case("GET /backups", "200, 400, 404")
def _(s):
    s.expect(200, "GET", "/backups?storage=default", shape={"items": [{"name": str, "complete": Opt(bool)}]})
    s.expect(400, "GET", "/backups")
    s.expect(404, "GET", f"/backups?storage={s.name('storage')}")


@case("GET /backups/continuous", "200")
def _(s):
    s.expect(200, "GET", "/backups/continuous", shape={"state": str, "storage": str, "entry": int})


@case("POST /restore", "400; 409 because this cluster is not new")
def _(s):
    s.repo()
    s.expect(400, "POST", "/restore", {"storage": "default"})
    s.expect(409, "POST", "/restore", {"storage": "default", "without_secrets": True})


# --- passwords of users who have moved in ---

@case("GET /old-server", "200")
def _(s):
    s.expect(200, "GET", "/old-server", shape={"active": bool, "waiting": list})


@case("PUT /old-server", "204, 400")
def _(s):
    s.expect(400, "PUT", "/old-server", {"url": "ftp://old.example/", "period": "1d"})
    s.expect(400, "PUT", "/old-server", {"url": "http://127.0.0.1:9/", "period": "2y"})
    s.expect(204, "PUT", "/old-server", {"url": "http://127.0.0.1:9/", "period": "1s"}, "")


@case("DELETE /old-server", "204")
def _(s):
    s.expect(204, "DELETE", "/old-server", shape="")


# --- read-only mode ---

@case("GET /read-only", "200")
def _(s):
    repo = s.repo()
    s.expect(204, "PUT", f"/repositories/{repo}/read-only", {"reason": "moving"}, "")
    item = {"repository": Opt((str, None)), "reason": str, "since": TIME}
    items = s.expect(200, "GET", "/read-only", shape={"items": [item]}).json()["items"]
    assert [i["reason"] for i in items if i["repository"] == repo] == ["moving"]


@case("PUT /read-only", "204, 400")
def _(s):
    repo = s.repo()
    s.expect(400, "PUT", "/read-only", {"reason": 1})
    try:
        s.expect(204, "PUT", "/read-only", {}, "")
        assert s.raw("repo", "PUT", f"/{repo}/a", b"a", {"Authorization": "Bearer " + s.admin}).status == 403
    finally:
        s.expect(204, "DELETE", "/read-only", shape="")
    s.upload(repo, "a", b"a")


@case("DELETE /read-only", "204, also if it is off")
def _(s):
    s.expect(204, "DELETE", "/read-only", shape="")


@case("PUT /repositories/:name/read-only", "204, 404")
def _(s):
    s.expect(204, "PUT", f"/repositories/{s.repo()}/read-only", {}, "")
    s.expect(404, "PUT", f"/repositories/{s.name('repo')}/read-only", {})


@case("DELETE /repositories/:name/read-only", "204, 404")
def _(s):
    s.expect(204, "DELETE", f"/repositories/{s.repo()}/read-only", shape="")
    s.expect(404, "DELETE", f"/repositories/{s.name('repo')}/read-only")


# --- the keys that sign a repository's indexes ---

@case("POST /repositories/:name/signing-keys", "201, 400, 404")
def _(s):
    path = f"/repositories/{s.repo('deb')}/signing-keys"
    s.expect(201, "POST", path, shape={"fingerprint": str})
    key = {"private_key": subprocess.run(["openssl", "genrsa", "2048"], check=True, capture_output=True,
                                         text=True).stdout}
    s.expect(201, "POST", path, key, {"fingerprint": str})
    s.expect(400, "POST", path, {"private_key": "nonsense"})
    s.expect(404, "POST", f"/repositories/{s.name('repo')}/signing-keys")


@case("GET /repositories/:name/signing-keys", "200, 404")
def _(s):
    path = f"/repositories/{s.repo('deb')}/signing-keys"
    new = s.expect(201, "POST", path).json()["fingerprint"]
    item = {"fingerprint": str, "created_at": TIME, "newest": bool}
    shown = s.expect(200, "GET", path, shape={"items": [item]})
    assert new in [item["fingerprint"] for item in shown.json()["items"]]
    s.expect(404, "GET", f"/repositories/{s.name('repo')}/signing-keys")


@case("DELETE /repositories/:name/signing-keys/:id", "204, 404, 409")
def _(s):
    path = f"/repositories/{s.repo('deb')}/signing-keys"
    first, last = (s.expect(201, "POST", path).json()["fingerprint"] for _ in range(2))
    s.expect(204, "DELETE", f"{path}/{first}", shape="")
    s.expect(404, "DELETE", f"{path}/{first}")
    s.expect(409, "DELETE", f"{path}/{last}")


# --- retention, and moving to another storage ---

def refused_while_one_runs(s, path, order=None):
    wait_until("409", lambda: s.expect((202, 409), "POST", path, order).status == 409, 60)


@case("POST /retention", "202, 409 while it runs")
def _(s):
    start(s, "/retention", None)
    refused_while_one_runs(s, "/retention")


@case("POST /repositories/:name/retention", "202, 404, 409 while it runs")
def _(s):
    path = f"/repositories/{s.repo(retention=[{'keep_versions': 1}])}/retention"
    start(s, path, None)
    refused_while_one_runs(s, path)
    s.expect(404, "POST", f"/repositories/{s.name('repo')}/retention")


@case("GET /repositories/:name/retention", "200, 400, 404")
def _(s):
    repo = s.repo(retention=[{"match": "old/*", "older_than": "1d"}])
    s.upload(repo, "old/a", b"a")
    s.upload(repo, "new/a", b"a")
    item = {"package": str, "version": str, "path": str, "files": int, "size": int, "changed": TIME,
            "downloaded": (str, None), "reason": str}
    s.expect(200, "GET", f"/repositories/{repo}/retention", shape={
        "items": [item], "marker": (str, None), "hasMore": bool})
    s.expect(400, "GET", f"/repositories/{repo}/retention?marker=!")
    s.expect(404, "GET", f"/repositories/{s.name('repo')}/retention")


@case("GET /repositories/:name/deleted", "200, 400, 404")
def _(s):
    repo = s.repo(keep_deleted="1d")
    s.upload(repo, "a", b"a")
    s.expect(204, "DELETE", f"/repositories/{repo}/artifacts", {"path": "a"}, "")
    item = {"id": int, "path": str, "version": (str, None), "size": int, "sha256": str, "deleted": TIME,
            "until": TIME}
    shown = s.expect(200, "GET", f"/repositories/{repo}/deleted", shape={
        "items": [item], "marker": (str, None), "hasMore": bool})
    assert [i["path"] for i in shown.json()["items"]] == ["a"]
    s.expect(400, "GET", f"/repositories/{repo}/deleted?marker=!")
    s.expect(404, "GET", f"/repositories/{s.name('repo')}/deleted")


@case("POST /repositories/:name/restore", "200, 400, 404")
def _(s):
    repo = s.repo(keep_deleted="1d")
    path = f"/repositories/{repo}/restore"
    s.upload(repo, "a", b"a")
    s.expect(204, "DELETE", f"/repositories/{repo}/artifacts", {"path": "a"}, "")
    s.expect(200, "POST", path, {"path": "a"}, {"files": int, "more": bool})
    s.expect(404, "POST", path, {"path": "a"})
    s.expect(400, "POST", path, {"path": 1})


@case("POST /repositories/:name/free", "200, 400, 404")
def _(s):
    repo = s.repo(write_policy="once")
    path = f"/repositories/{repo}/free"
    s.upload(repo, "a", b"a")
    s.expect(204, "DELETE", f"/repositories/{repo}/artifacts", {"path": "a"}, "")
    s.expect(200, "POST", path, {"path": "a"}, {"files": int, "more": bool})
    s.expect(404, "POST", path, {"path": "a"})
    s.expect(400, "POST", path, {"package": "a"})


@case("POST /repositories/:name/relocate", "202, 400, 404, 409 while one is under way")
def _(s):
    path = f"/repositories/{s.repo()}/relocate"
    start(s, path, {"storage": "default"})
    refused_while_one_runs(s, path, {"storage": "default"})
    s.expect(400, "POST", path, {"storage": 1})
    s.expect(404, "POST", path, {"storage": s.name("storage")})
    s.expect(404, "POST", f"/repositories/{s.name('repo')}/relocate", {"storage": "default"})
