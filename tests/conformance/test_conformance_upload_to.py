# SPDX-License-Identifier: Apache-2.0
"""A group passes the changes of clients on to the member that it names in `upload_to`."""
import json
from types import SimpleNamespace

import pytest

from drivers import FORMATS
from oci import push_blob
from pantera import PASSWORD

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


def trio(place, kind):
    """The member for uploads is not the first, so that its position cannot be what decides."""
    other, target = place.repository(kind), place.repository(kind)
    group = place.repository(kind, "-group", members=[other, target], upload_to=target)
    return SimpleNamespace(other=other, target=target, group=group)


def limited(place, **repositories):
    """A client with a token of the administrator that has only these rights."""
    token = place.admin.must("POST", "/auth/token/generate", {"label": "t", "repositories": repositories})
    return place.client(token=token["token"])


def config(place, name):
    return place.admin.must("GET", f"/repositories/{name}")["repo"]


@every_format
def test_an_upload_to_a_group_needs_the_right_on_the_member_and_lands_there(place, kind):
    r, package = trio(place, kind), kind.packages[0]
    publisher = limited(place, **{r.group: ["read"], r.target: ["write"]})
    response = kind.publish(publisher, r.group, package, "1.0.0")
    assert response.status < 300, response
    assert kind.download(publisher, r.group, package, "1.0.0").status == 200
    assert kind.versions(place.admin, r.target, package) == {"1.0.0"}
    assert kind.versions(place.admin, r.other, package) == set()

    outsider = limited(place, **{r.group: ["read", "write"], r.other: ["write"]})
    method, path, body, headers = kind.requests(place.admin, r.group, package, "2.0.0")[-1]
    refused = outsider.repo(method, path, body, headers)
    assert refused.status == 403 and r.target.encode() not in refused.body, refused
    assert b"this token does not allow" in refused.body, refused
    assert kind.versions(place.admin, r.group, package) == {"1.0.0"}


@pytest.mark.parametrize("name", ["file", "docker", "npm"])
def test_a_read_only_group_takes_no_uploads(place, name):
    kind = KINDS[name]
    r = trio(place, kind)
    request = kind.requests(place.admin, r.group, "lib", "1.0.0")[-1]
    place.admin.must("PUT", f"/repositories/{r.group}/read-only", {})
    refused = place.admin.repo(*request)
    assert refused.status == 403 and b"read-only" in refused.body, refused


def test_a_deletion_reaches_only_that_member(place):
    r = trio(place, KINDS["file"])
    for repo in (r.other, r.target):
        assert place.admin.repo("PUT", f"/{repo}/a", repo.encode()).status == 201
    writer = limited(place, **{r.group: ["read", "delete"], r.target: ["write"]})
    assert writer.repo("DELETE", f"/{r.group}/a").status == 403
    assert [place.admin.repo("DELETE", f"/{r.group}/a").status for _ in range(2)] == [204, 404]
    assert place.admin.repo("GET", f"/{r.group}/a").body == r.other.encode()


def test_the_key_always_names_a_hosted_member(place):
    kind = KINDS["file"]
    r = trio(place, kind)
    proxy = place.proxy(kind, r.other)
    for members, target in (([r.other], r.target), ([r.other, proxy], proxy), ([r.other], "")):
        repo = {"type": "file-group", "members": members, "upload_to": target}
        refused = place.admin.api("PUT", f"/repositories/{r.group}", {"repo": repo})
        assert refused.status == 400 and b"upload_to" in refused.body, refused
    retyped = {"repo": {"type": "npm", "storage": "default"}}
    assert place.admin.api("PUT", f"/repositories/{r.target}", retyped).status == 409

    renamed = f"{r.target}-new"
    place.admin.must("PUT", f"/repositories/{r.target}/move", {"new_name": renamed})
    assert place.admin.repo("PUT", f"/{r.group}/a", b"x").status == 201
    assert place.admin.repo("GET", f"/{renamed}/a").body == b"x"
    place.admin.must("DELETE", f"/repositories/{renamed}")
    assert config(place, r.group) == {"type": "file-group", "members": [r.other]}
    refused = place.admin.repo("PUT", f"/{r.group}/a", b"x")
    assert refused.status == 405 and b"upload_to" in refused.body, refused


def test_npm_edits_the_document_and_the_tags_of_the_member(place):
    kind = KINDS["npm"]
    r = trio(place, kind)
    assert kind.publish(place.admin, r.other, "lib", "1.0.0").status == 201
    assert kind.publish(place.admin, r.group, "lib", "2.0.0").status == 201
    as_json = {"Content-Type": "application/json"}
    doc = place.admin.repo("GET", f"/{r.group}/lib?write=true").json()
    assert list(doc["versions"]) == ["2.0.0"]
    doc["versions"]["2.0.0"]["deprecated"] = "old"
    assert place.admin.repo("PUT", f"/{r.group}/lib", json.dumps(doc).encode(), as_json).status == 200
    tag = f"/{r.group}/-/package/lib/dist-tags/next"
    assert place.admin.repo("PUT", tag, b'"2.0.0"', as_json).status < 300
    stored = place.admin.repo("GET", f"/{r.target}/lib").json()
    assert (stored["versions"]["2.0.0"]["deprecated"], stored["dist-tags"]["next"]) == ("old", "2.0.0")


def test_cargo_yanks_in_the_member(place):
    kind = KINDS["cargo"]
    r = trio(place, kind)
    assert kind.publish(place.admin, r.group, "lib", "1.0.0").status == 200
    assert place.admin.repo("DELETE", f"/{r.group}/api/v1/crates/lib/1.0.0/yank").status == 200
    assert kind.index(place.admin, r.target, "lib").json()["yanked"]


def test_pakx_answers_with_a_link_that_works(place):
    kind = KINDS["pakx"]
    r = trio(place, kind)
    link = kind.publish(place.admin, r.group, kind.packages[0], "1.0.0").json()["tarballUrl"]
    assert place.client().repo("GET", link[link.index(f"/{r.group}/"):]).status == 200


def test_docker_pushes_with_a_token_for_the_name_in_the_group(place):
    kind = KINDS["docker"]
    r = trio(place, kind)
    user = f"pusher-{r.group}"
    place.admin.must("PUT", f"/roles/{user}", {"permissions": {r.group: ["read"], r.target: ["write"]}})
    place.admin.must("PUT", f"/users/{user}", {"pass": PASSWORD, "roles": [user]})
    signed_in = place.client(user=user, password=PASSWORD)

    def bearer(actions):
        answer = signed_in.repo("GET", f"/v2/token?scope=repository:{r.group}/lib:{actions}")
        return place.client(token=answer.json()["token"])

    puller, pusher = bearer("pull"), bearer("pull,push")
    elsewhere = f"/v2/{r.group}/lib/blobs/{push_blob(place.admin, f'{r.other}/lib', b'layer')['digest']}"
    assert (puller.repo("HEAD", elsewhere).status, pusher.repo("HEAD", elsewhere).status) == (200, 404)
    narrow = puller.repo("POST", f"/v2/{r.group}/lib/blobs/uploads/")
    assert narrow.status == 401
    assert f"repository:{r.group}/lib:pull,push" in narrow.headers["WWW-Authenticate"]
    assert kind.publish(pusher, r.group, "lib", "1.0.0", "layer").status == 201
    assert kind.download(place.admin, r.target, "lib", "1.0.0").status == 200
