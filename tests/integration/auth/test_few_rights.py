# SPDX-License-Identifier: Apache-2.0
"""Users with few rights see and delete only their own things, learn why, and can end their sessions."""

import json

import pytest

from oci import expect, make_group
from osv_feeds import osv_record, osv_zip
from pantera import PASSWORD, USER, Client, wait_until
from sboms import attach, cyclonedx, push_layer_image

pytestmark = pytest.mark.long


def user_with(bench, name, permissions):
    bench.admin.put_role(name, permissions)
    bench.admin.put_user(name, roles=[name])
    return bench.node.client().login(name)


@pytest.mark.parametrize("builds", [2, 25])
def test_deleting_a_version_needs_the_right_on_each_file(bench, builds):
    repo = bench.repository("maven")
    stems = [f"/{repo}/g/app/1-SNAPSHOT/app-1-20260101.120000-{n + 1}" for n in range(builds)]
    for stem in stems:
        bench.admin.put(f"{stem}-linux.zip", b"theirs")
        bench.admin.put(f"{stem}-windows.zip", b"ours")  # the newest file is checked first
    version = f"/repositories/{repo}/packages/g:app?version=1-SNAPSHOT"

    def delete_with(pattern):
        rights = {repo: ["read"], f"{repo}/{pattern}": ["delete"], "api_repository_permissions": ["delete"]}
        status = user_with(bench, repo, rights).api("DELETE", version).status
        return status, {bench.admin.repo("GET", f"{stem}-linux.zip").status for stem in stems}

    assert delete_with("g/**/*-windows.zip") == (403, {200})
    assert delete_with("g/**") == (204, {404})


def test_only_readers_of_advisories_see_the_path_of_a_source(bench):
    admin, repo = bench.admin, bench.repository("docker")
    image = push_layer_image(admin, f"{repo}/web", b"layer", "1")[0]
    attach(admin, f"{repo}/web", cyclonedx("pkg:npm/weak@1.0.0"), subject=image)
    bench.up.files["licence-key/a.zip"] = osv_zip([osv_record("GHSA-weak", "weak")])
    sources = [f"{bench.up.url}/licence-key/{name}.zip" for name in ("a", "missing")]
    admin.must("PUT", "/settings/advisories", {"sources": sources})
    page = f"/repositories/{repo}/packages/web?version=1"
    wait_until("the finding", lambda: "findings" in admin.must("GET", page)["versions"][0])
    reader = user_with(bench, "team", {repo: ["read"]})
    engineer = user_with(bench, "security", {repo: ["read"], "api_cooldown_permissions": ["read"]})
    for client, sees_path in ((engineer, True), (reader, False)):
        answers = [str(client.must("GET", path)) for path in (page, "/affected?q=GHSA-weak")]
        assert all(bench.up.url in answer for answer in answers)
        assert ["licence-key" in answer for answer in answers] == [sees_path] * 2


@pytest.mark.parametrize("way", ["cookie", "id"])
def test_a_session_ends_although_it_was_renewed_meanwhile(bench, way):
    browser = Client(bench.node)

    def send(method, path, jar="", body=None):
        headers = {"Cookie": jar, "Sec-Fetch-Site": "same-origin", "Content-Type": "application/json"}
        return browser.request(bench.node.api_port, method, f"/api/v1/auth/{path}", body, headers)

    def jar_of(answer):
        return "; ".join(cookie.split(";")[0] for cookie in answer.headers.get_all("Set-Cookie"))

    credentials = json.dumps({"name": USER, "pass": PASSWORD}).encode()
    old = jar_of(send("POST", "token?cookie=true", body=credentials))
    (listed,) = [s["id"] for s in send("GET", "sessions", old).json()["sessions"] if s["current"]]
    new = jar_of(send("POST", "refresh?cookie=true", old))
    assert send("DELETE", "session" if way == "cookie" else f"sessions/{listed}", old).status == 204
    for jar in (old, new):
        assert send("GET", "me", jar).status == 401
        assert send("POST", "refresh?cookie=true", jar).status == 401
    assert bench.admin.api("DELETE", f"/auth/sessions/{listed}").status == 404


def test_a_storage_in_use_names_only_readable_repositories(bench):
    def refusal(client):
        answer = client.api("DELETE", "/storages/shared")
        assert answer.status == 409
        return answer.json()["message"]

    def store_in(storage):
        for name in ("ours", "theirs"):
            bench.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "file", "storage": storage}})

    team = user_with(bench, "storers", {"ours": ["read"], "api_alias_permissions": ["delete"]})
    bench.admin.must("PUT", "/storages/shared", {"type": "fs", "path": f"{bench.node.dir}/shared"})
    store_in("shared")
    bench.admin.put("/theirs/file", b"only copy")
    assert refusal(bench.admin).endswith("ours, theirs")
    assert refusal(team).endswith("ours, (hidden)")
    store_in("default")
    assert "theirs" in refusal(bench.admin)
    assert "theirs" not in refusal(team)


def test_a_limited_token_learns_why_it_cannot_push(bench):
    hosted = bench.repository("docker")
    make_group(bench.admin, "images", [hosted], upload_to=hosted)

    def refusal(limits, scope, method, path):
        made = bench.admin.must("POST", "/auth/token/generate", {"label": "ci", "repositories": limits})
        exchanged = Client(bench.node, token=made["token"]).get(f"/v2/token?scope={scope}").json()
        answer = expect(Client(bench.node, token=exchanged["token"]), method, f"/v2/{path}", 401)
        return answer.json()["errors"][0]["message"]

    for repo, action, needed in ((hosted, "read", "this repository"), ("images", "write", "the member")):
        scope, path = f"repository:{repo}/app:pull,push", f"{repo}/app/blobs/uploads/"
        assert f"needs 'write' on {needed}" in refusal({repo: [action]}, scope, "POST", path)
    assert "cannot list" in refusal({hosted: ["read"]}, "registry:catalog:*", "GET", "_catalog")
