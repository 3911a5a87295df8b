# SPDX-License-Identifier: Apache-2.0
"""Cases for what the pages of packages and of access use."""

import hashlib

from cases_resources import no_right_on_it
from suite import TIME, case


@case("DELETE /repositories/:name/packages/*package", "204, 400, 404, permission on the repository")
def _(s):
    repo = s.repo()
    s.upload(repo, "x/lib/1.0/lib-1.0.jar", b"t")
    url = f"/repositories/{repo}/packages/lib"
    s.expect((403, 404), "DELETE", url + "?version=1.0", as_=no_right_on_it(s, repo))
    s.expect(400, "DELETE", url)
    s.expect(204, "DELETE", url + "?version=1.0", None, "")
    s.expect(404, "DELETE", url + "?version=1.0")


@case("DELETE /repositories/:name/artifacts", "409 for a part of an image")
@case("DELETE /repositories/:name/packages", "409 for a part of an image")
def _(s):
    repo, digest = s.name("repo"), hashlib.sha256(b"{}").hexdigest()
    s.expect(200, "PUT", f"/repositories/{repo}", {"repo": {"type": "docker", "storage": "default"}})
    url, head = (
        f"/v2/{repo}/app/blobs/uploads/?digest=sha256:{digest}",
        {"Authorization": "Bearer " + s.admin},
    )
    assert s.raw("repo", "POST", url, b"{}", head).status == 201
    for route in "artifacts", "packages":
        s.expect(409, "DELETE", f"/repositories/{repo}/{route}", {"path": f"app/_blobs/sha256/{digest}"})


@case("GET /repositories/:name/access", "200, 404")
def _(s):
    role = {"name": str, "actions": [str], "everybody": bool, "user_count": int}
    s.expect(200, "GET", f"/repositories/{s.repo()}/access", shape={"roles": [role], "hasMore": bool})
    s.expect(404, "GET", "/repositories/nonexistent/access")


@case("GET /search/packages", "200 with one result for two versions, 400")
def _(s):
    repo = s.repo()
    for version in "1.0", "2.0":
        s.upload(repo, f"x/lib/{version}/lib-{version}.jar", b"t")
    item = {"name": "lib", "format": "file", "repository": repo, "latest": str, "updated": TIME}
    s.expect(200, "GET", f"/search/packages?q=lib&repo={repo}", shape={"items": [item], "total": 1})
    s.expect(400, "GET", "/search/packages")


@case("GET /affected", "200, 400, 404")
def _(s):
    repo, path = s.artifact()
    r = s.expect(200, "GET", f"/affected?q=file:{path}&size=5000").json()
    assert repo in [item["repository"] for item in r["stored"]["items"]], r
    s.expect(400, "GET", "/affected")
    s.expect(404, "GET", "/affected?q=CVE-1999-0")


@case("GET /repositories/:name/tag-history", "200; 400, permission on the repository")
def _(s):
    repo = s.name("repo")
    s.expect(200, "PUT", f"/repositories/{repo}", {"repo": {"type": "docker", "storage": "default"}})
    index = b'{"schemaVersion": 2, "manifests": []}'
    head = {"Authorization": "Bearer " + s.admin}
    assert s.raw("repo", "PUT", f"/v2/{repo}/app/manifests/1", index, head).status == 201
    url = f"/repositories/{repo}/tag-history?package=app"
    assert [item["tag"] for item in s.expect(200, "GET", url).json()["items"]] == ["1"]
    s.expect((403, 404), "GET", url, as_=no_right_on_it(s, repo))
    s.expect(400, "GET", url + "&marker=next")
    s.expect(404, "GET", f"/repositories/{s.repo()}/tag-history?package=app")


@case("POST /repositories/:name/components", "204, 400, 404, 409, 413, 415, permission on the repository")
def _(s):
    repo, headers = s.repo(), {"Content-Type": "multipart/form-data; boundary=b"}
    form = b'--b\r\nContent-Disposition: form-data; name="raw.asset1"; filename="f"\r\n\r\nx\r\n--b--\r\n'
    url = f"/repositories/{repo}/components"
    s.expect(204, "POST", url, body=form, headers=headers)
    assert s.expect(200, "GET", f"/repositories/{repo}/artifact/download?path=f").body == b"x"
    s.expect(400, "POST", url, body=b"--b--\r\n", headers=headers)
    folder = b'--b\r\nContent-Disposition: form-data; name="raw.directory"\r\n\r\nf\r\n'
    s.expect(409, "POST", url, body=folder + form, headers=headers)
    small = s.repo(**{"content-length-max": 9})
    s.expect(413, "POST", f"/repositories/{small}/components", headers=headers,
             body=form.replace(b"\nx\r", b"\n0123456789\r"))
    s.expect(415, "POST", url, body=b"x", headers={"Content-Type": "text/plain"})
    s.expect(404, "POST", "/repositories/none/components", body=form, headers=headers)
    s.expect((403, 404), "POST", url, body=form, headers=headers, as_=no_right_on_it(s, repo))


@case("GET /dashboard/space", "200, 404")
def _(s):
    s.repo()
    s.expect(200, "GET", "/dashboard/space", shape={"repositories": [{"size": int}], "packages": list})
    s.expect(404, "GET", "/dashboard/space?repository=missing")


@case("GET /repositories/:name/folders", "200, 404, permission on the repository")
def _(s):
    repo, _ = s.artifact(b"abc")
    [folder] = s.expect(200, "GET", f"/repositories/{repo}/folders?path=a").json()["items"]
    assert (folder["path"], folder["size"]) == ("a/b", 3)
    s.expect(404, "GET", "/repositories/nonexistent/folders")
    s.expect((403, 404), "GET", f"/repositories/{repo}/folders", as_=no_right_on_it(s, repo))


@case("GET /repositories/:name/move", "200, 404")
def _(s):
    repo = s.repo()
    assert s.expect(200, "GET", f"/repositories/{repo}/move").json()["roles"] == []
    s.expect(404, "GET", "/repositories/nonexistent/move")
