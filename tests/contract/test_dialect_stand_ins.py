# SPDX-License-Identifier: Apache-2.0
"""The APIs of Nexus and Artifactory on the repository port: a case for each route, and their docs."""

import hashlib
import json
import re

import pytest

from cran_kit import package as r_package
from deb_kit import small_deb
from dialect import Dialect
from gem_kit import gem
from oci import push_image
from pantera import PASSWORD, Client, Node
from route_tables import STAND_INS
from stand_ins import BOTH, form

REST, API = "/service/rest/v1", "/artifactory/api"
STORAGE = f"{API}/storage/:repo/*path"
NOTES = {
    "nexus": {
        f"GET {REST}/repositories": "`remoteUrl` is null unless you have permission to read repository "
        "configurations",
        f"POST {REST}/components": "the files are stored one at a time, and snapshots are accepted",
        f"GET {REST}/assets": "`uploaderIp` and `blobStoreName` are null",
        f"GET {REST}/search": "an unknown parameter gets 400. `q` matches part of the coordinates or the "
        "path",
    },
    "artifactory": {
        f"GET {API}/system/version": "always reports 7.77.0, so that `jf` does not use multipart uploads",
        f"GET {API}/repositories/:repo": "returns only `key`, `rclass`, `packageType` and a remote's `url`",
        f"GET {STORAGE}": "also supports `?properties` and `?list&deep=1&listFolders=1`. `?stats` returns "
        "501",
        f"PUT {STORAGE}": "only files have properties. For a folder, the request applies to the files in it",
        f"POST {API}/copy/:repo/*path": "copies up to 2,000 files in one commit. If a file is listed in an "
        "index, its whole version is copied, except in Maven",
        f"POST {API}/move/:repo/*path": "works like a copy. Both require permissions on the whole source "
        "and target repositories",
        f"PUT {API}/storage/:repo": "treats the repository as a folder",
        f"POST {API}/copy/:repo": "treats the repository as a folder, so it works only in `file`, `maven` "
        "and `gradle` repositories",
        f"POST {API}/move/:repo": "treats the repository as a folder",
        f"POST {API}/:format/:repo/v2/promote": "`tag` is required, and an unknown key gets 400",
        f"POST {API}/search/aql": "supports a [subset of AQL](#aql)",
    },
}
DIALECTS = {name: Dialect(name, None, NOTES[name]) for name in STAND_INS}
COVERED = set()


def covers(*routes):
    COVERED.update(routes)
    return lambda test: test


@pytest.fixture(scope="module")
def admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("stand-ins")), config=BOTH).start()
    yield node.admin()
    node.stop()


def repository(admin, name, kind="file", files=(), **keys):
    keys |= {} if kind.endswith("-group") else {"storage": "default"}
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **keys}})
    for path in files:
        admin.put(f"/artifactory/{name}/{path}", path.split(";")[0].encode())


def user(admin, name, permissions):
    admin.put_role(name, permissions)
    admin.put_user(name, roles=[name])
    return Client(admin.node).login(name, PASSWORD)


def status(client, method, path, body=None, headers=None):
    return client.repo(method, path, body, headers).status


def items(client, path):
    page = client.get(f"{REST}/{path}").json()
    found = page["items"]
    while page["continuationToken"]:
        page = client.get(f"{REST}/{path}&continuationToken={page['continuationToken']}").json()
        found += page["items"]
    return found


def aql(client, criteria, more=""):
    answer = client.repo("POST", f"{API}/search/aql", f"items.find({criteria}){more}".encode())
    assert answer.status == 200, answer
    return [f"{row['path']}/{row['name']}" for row in answer.json()["results"]]


@pytest.mark.parametrize("name", STAND_INS)
def test_every_route_has_a_case_and_its_row_in_the_docs(admin, name):
    dialect = DIALECTS[name]
    assert {f"{method} {path}" for method, path, *_ in dialect.rows} <= COVERED
    for method, path, reason in dialect.not_here:
        answer = admin.repo(method, path.replace("*rest", "v1/other"))
        assert answer.status == 501 and dialect.reasons[reason] in answer.body.decode(), (path, answer)
    for method, path, permission, _ in dialect.rows:
        answer = Client(admin.node).repo(method, re.sub(r"[:*]", "", path))
        assert answer.status == (200 if permission == "PUBLIC" else 401), (path, answer)
    dialect.documented()


# --- Nexus ---


@covers(f"GET {REST}/status", f"GET {REST}/status/writable", f"GET {API}/system/ping")
@covers(f"GET {API}/system/version", f"GET {REST}/repositories", f"GET {REST}/repositories/:repo")
@covers(f"GET {API}/repositories", f"GET {API}/repositories/:repo")
def test_status_and_repositories(admin):
    repository(admin, "seen", "maven")
    repository(admin, "unseen")
    reader = user(admin, "lister", {"seen": ["read"]})
    url = f"http://127.0.0.1:{admin.node.port}"
    seen = {"name": "seen", "format": "maven2", "type": "hosted", "url": f"{url}/repository/seen"}
    assert reader.get(f"{REST}/repositories").json() == [seen | {"attributes": {}}]
    assert reader.get(f"{REST}/repositories/seen").json()["url"] == seen["url"]
    assert [row["packageType"] for row in reader.get(f"{API}/repositories").json()] == ["Maven"]
    assert reader.get(f"{API}/repositories?type=remote").json() == []
    assert reader.get(f"{API}/repositories/seen").json()["rclass"] == "local"
    assert reader.get(f"{API}/repositories/unseen", 404).json()["errors"][0]["status"] == 404
    key = {"X-JFrog-Art-Api": reader.authorization.removeprefix("Bearer ")}
    assert status(Client(admin.node), "GET", f"{API}/repositories/seen", None, key) == 200
    assert admin.get(f"{API}/system/ping").body == b"OK"
    assert admin.get(f"{API}/system/version").json()["version"] == "7.77.0"


@covers(f"GET {REST}/assets", f"GET {REST}/assets/:id", f"DELETE {REST}/assets/:id", f"GET {REST}/components")
def test_pages_and_ids(admin):
    paths = [f"d/{number:03}" for number in range(102)] + ["/".join(["long" * 50] * 4)]
    repository(admin, "many", files=paths)
    for path in ("assets?repository=many", "search/assets?repository=many&sort=name"):
        assert [row["path"] for row in items(admin, path)] == [f"/{path}" for path in paths]
    assert [row["name"] for row in items(admin, "components?repository=many")] == [f"/{p}" for p in paths]
    last = items(admin, "assets?repository=many")[-1]
    assert admin.get(f"{REST}/assets/{last['id']}").json() == last and last["blobStoreName"] is None
    assert [status(admin, "DELETE", f"{REST}/assets/{last['id']}") for _ in range(2)] == [204, 404]
    for query, expected in ("", 422), ("repository=no", 404), ("repository=many&continuationToken=x", 400):
        admin.get(f"{REST}/assets?{query}", expected)


@covers(f"POST {REST}/components", f"GET {REST}/components/:id", f"DELETE {REST}/components/:id")
@covers(f"GET {REST}/search", f"GET {REST}/search/assets", f"GET {REST}/search/assets/download")
def test_components_are_uploaded_found_and_deleted(admin):
    repository(admin, "libs", "maven")
    repository(admin, "public", "maven-group", members=["libs"], upload_to="libs")
    upload = f"{REST}/components?repository=public"
    jar = {"maven2.asset1": b"j" * 600_000, "maven2.asset1.extension": "jar"}
    named = {"maven2.groupId": "com.acme", "maven2.artifactId": "lib", "maven2.version": "1.10"}
    assert status(admin, "POST", upload, *form(jar | named | {"maven2.generate-pom": "true"})) == 204
    pom = admin.get("/libs/com/acme/lib/1.10/lib-1.10.pom").body.replace(b"1.10", b"1.9")
    assert status(admin, "POST", upload, *form(jar | {"asset2": pom, "asset2.extension": "pom"})) == 204
    assert status(admin, "POST", upload, *form(jar)) == 400
    assert status(admin, "POST", upload, *form(jar | named | {"maven2.asset1": b"other"})) == 409
    for build in ("20260101.120000-1", "20260102.120000-2"):
        admin.put(f"/repository/libs/com/acme/lib/1.0-SNAPSHOT/lib-1.0-{build}-tests.jar", b"x")
    lib = "repository=public&maven.groupId=com.acme&maven.artifactId=lib"
    newest = admin.get(f"{REST}/search/assets/download?{lib}&maven.extension=jar&sort=version", 302)
    assert newest.headers["Location"].endswith("/repository/public/com/acme/lib/1.10/lib-1.10.jar")
    for query, expected in ("", 400), ("&version=7", 404), ("&sort=version&colour=red", 400):
        admin.get(f"{REST}/search/assets/download?{lib}{query}", expected)
    assert len(items(admin, f"search/assets?{lib}&maven.classifier")) == 4
    (release,) = items(admin, f"search?repository=libs&version=1.9&sha1={hashlib.sha1(pom).hexdigest()}")
    assert len(release["assets"]) == 2 and admin.get(f"{REST}/components/{release['id']}").json() == release
    old_build = items(admin, "search?repository=libs&prerelease=true")[0]
    for component in (release, old_build):
        assert status(admin, "DELETE", f"{REST}/components/{component['id']}") == 204
    left = [row["version"] for row in items(admin, "components?repository=libs")]
    assert left == ["1.0-20260102.120000-2", "1.10"]


def test_formats_check_the_files_that_do_not_come_by_their_protocol(admin):
    repository(admin, "gems", "gem")
    upload = f"{REST}/components?repository=gems"
    assert status(admin, "POST", upload, *form({"rubygems.asset": gem("a", "1.0")}, "a.gem")) == 204
    assert status(admin, "POST", upload, *form({"rubygems.asset": b"broken"}, "a.gem")) == 400
    assert admin.put("/artifactory/gems/x/b.gem;k=v", gem("b", "2.0")).json()["path"] == "/b/2.0/b-2.0.gem"
    assert aql(admin, '{"repo": "gems", "@k": "v"}') == ["b/2.0/b-2.0.gem"]
    first = items(admin, "components?repository=gems")[0]
    assert first["assets"][0]["rubygems"] == {"name": "a", "version": "1.0"}
    assert status(admin, "DELETE", f"{REST}/components/{first['id']}") == 204
    assert status(admin, "DELETE", "/artifactory/gems/b") == 204
    assert items(admin, "components?repository=gems") == []
    repository(admin, "debs", "deb")
    place = "deb.distribution=old;deb.component=c"
    admin.put(f"/artifactory/debs/pool/aa_1_all.deb;{place}", small_deb("aa", "1"))
    assert b"Components: c\n" in admin.get("/debs/dists/old/InRelease").body
    assert aql(admin, '{"@deb.component": "c"}') == ["aa/1/aa_1_all.deb"]


def test_the_form_for_r_names_the_folder_of_its_file(admin):
    repository(admin, "rlibs", "cran")
    fields = {"r.asset": r_package("lib", "1.0"), "r.asset.pathId": "src/contrib"}
    upload = f"{REST}/components?repository=rlibs"
    assert status(admin, "POST", upload, *form(fields, "lib_1.0.tar.gz")) == 204
    assert b"Package: lib" in admin.get("/rlibs/src/contrib/PACKAGES").body


BROWSE = "/service/rest/repository/browse"


@covers(f"GET {BROWSE}/:repo", f"GET {BROWSE}/:repo/*path", f"GET {API}/storage/:repo")
def test_listings_join_the_members_of_a_group(admin):
    repository(admin, "one", files=["d/a", "d/sub/x", "d/%3Cb%3E"])
    repository(admin, "two", files=["d/a", "d/sub/y", "d/z"])
    repository(admin, "both", "file-group", members=["one", "two"])
    assert admin.get(f"{BROWSE}/both", 303).headers["Location"] == "./both/"
    page = admin.get(f"{BROWSE}/both/d/").body.decode()
    files = f"http://127.0.0.1:{admin.node.port}/repository/both/d/"
    assert re.findall('href="(.*?)"', page) == ["../", f"{files}%3Cb%3E", f"{files}a", "sub/", f"{files}z"]
    page = admin.get("/artifactory/both/d/").body.decode()
    assert re.findall(r'">(.*?)</a>  \d\d-\w+-\d{4} \d\d:\d\d  ', page) == ["&lt;b&gt;", "a", "sub/", "z"]
    assert admin.get(f"{API}/storage/both").json()["children"] == [{"uri": "/d", "folder": True}]
    listed = admin.get(f"{API}/storage/both/d?list&deep=1").json()["files"]
    assert [row["uri"] for row in listed] == ["/<b>", "/a", "/sub/x", "/sub/y", "/z"]
    for path in (f"{BROWSE}/both/e/", "/artifactory/both/e/", f"{API}/storage/both/e"):
        admin.get(path, 404)


# --- Artifactory ---


@covers(f"GET {STORAGE}", f"PUT {STORAGE}", f"DELETE {STORAGE}")
def test_properties(admin):
    repository(admin, "props")
    made = admin.put("/artifactory/props;early=1/d/f%3Bx;a=1;a=2;b=x+y;c=p%2Cq,r", b"bytes").json()
    assert made == admin.get(f"{API}/storage/props/d/f%3Bx").json() and made["size"] == "5"
    assert made["checksums"]["sha256"] == hashlib.sha256(b"bytes").hexdigest()
    path = f"{API}/storage/props/d/f%3Bx?properties"
    expected = {"early": ["1"], "a": ["1", "2"], "b": ["x y"], "c": ["p,q", "r"]}
    assert admin.get(path).json()["properties"] == expected
    assert status(admin, "PUT", f"{API}/storage/props/d?properties=a=3%2C4%5C,5;e=") == 204
    assert admin.get(f"{path}=a,e").json()["properties"] == {"a": ["3", "4,5"], "e": [""]}
    assert status(admin, "DELETE", f"{path}=early,a,b,c,e&recursive=0") == 204
    assert b"No properties could be found" in admin.get(path, 404).body
    assert b"Unable to find item" in admin.get(f"{API}/storage/props/no?properties", 404).body
    assert status(admin, "PUT", "/artifactory/props/g;a=%ff", b"x") == 400
    assert status(admin, "PUT", "/artifactory/props/g", b"x", {"X-Checksum": "0" * 64}) == 409
    admin.get("/props/g", 404)


def test_a_checksum_links_only_bytes_that_the_caller_may_read(admin):
    repository(admin, "source", files=["open/a", "secret/b"])
    repository(admin, "target")
    caller = user(admin, "linker", {"source/open/**": ["read"], "target/in/**": ["read", "write"]})

    def deploy(client, path, data):
        headers = {"X-Checksum-Deploy": "true", "X-Checksum": hashlib.sha256(data).hexdigest()}
        return client.repo("PUT", f"/artifactory/target/{path}", b"", headers)

    secret, unknown = deploy(caller, "in/b", b"secret/b"), deploy(caller, "in/b", b"unknown")
    assert (secret.status, secret.body) == (404, unknown.body)
    assert deploy(caller, "out/a", b"open/a").status == 403
    assert deploy(caller, "in/a;k=v", b"open/a").status == 201
    assert aql(admin, '{"repo": "target"}') == aql(admin, '{"repo": "target", "@k": "v"}') == ["in/a"]
    assert caller.get("/target/in/a").body == b"open/a"


@covers(f"POST {API}/copy/:repo/*path", f"POST {API}/move/:repo/*path")
@covers(f"POST {API}/:format/:repo/v2/promote")
def test_copy_and_move(admin):
    repository(admin, "from", files=["d/a;k=v", "d/b"])
    repository(admin, "to")
    for request in ("copy/from/d/b?to=/to/dry&dry=1", "copy/from/d/a?to=to%2Fe%2Fc", "move/from/d?to=/to/e"):
        assert status(admin, "POST", f"{API}/{request}") == 200
    assert aql(admin, '{"$or": [{"repo": "to"}, {"repo": "from"}]}') == ["e/c", "e/d/a", "e/d/b"]
    assert aql(admin, '{"repo": "to", "@k": "v"}') == ["e/c", "e/d/a"]
    assert status(admin, "POST", f"{API}/copy/from/d?to=/to/f") == 404
    for name in ("staging", "images"):
        repository(admin, name, "docker")
    push_image(admin, "staging/app", "1")
    order = {"targetRepo": "images", "dockerRepository": "app", "tag": "1", "targetDockerRepository": "new"}
    for slip in ({"copy": "yes"}, {"copy": 1}, {"dryRun": True}, {"targetTag": 2}):
        assert status(admin, "POST", f"{API}/docker/staging/v2/promote", json.dumps(order | slip)) == 400
    assert status(admin, "POST", f"{API}/move/to/e?to=/from&dryRun=1") == 400
    assert status(admin, "POST", f"{API}/docker/staging/v2/promote", json.dumps(order)) == 200
    assert admin.get("/v2/images/new/tags/list").json()["tags"] == ["1"]


def test_a_package_is_copied_to_a_key_alone(admin):
    for name in ("gems-from", "gems-to"):
        repository(admin, name, "gem")
    assert status(admin, "POST", "/gems-from/api/v1/gems", gem("lib", "1.0.0")) == 200
    path = admin.must("GET", "/search?q=repo:gems-from")["items"][0]["artifact_path"]
    assert status(admin, "POST", f"{API}/copy/gems-from/{path}?to=/gems-to") == 200
    assert b"1.0.0" in admin.get("/gems-to/info/lib").body


def test_a_group_lists_a_folder_of_two_members_once(admin):
    repository(admin, "left", files=["team/a", "other/a"])
    repository(admin, "right", files=["team/b", "other/b"])
    repository(admin, "both", "file-group", members=["left", "right"])
    admin.put_role("team-of-both", {"both/team/**": ["read"]})
    admin.put_user("tess", roles=["team-of-both"])
    for client, folders in ((admin, ["/other", "/team"]), (Client(admin.node, "tess", PASSWORD), ["/team"])):
        assert [child["uri"] for child in client.get(f"{API}/storage/both").json()["children"]] == folders


@covers(f"POST {API}/copy/:repo", f"POST {API}/move/:repo")
@covers(f"PUT {API}/storage/:repo", f"DELETE {API}/storage/:repo")
def test_a_key_alone_means_the_whole_repository(admin):
    repository(admin, "whole", files=["a", "d/b"])
    repository(admin, "second")
    repository(admin, "third")
    assert status(admin, "PUT", f"{API}/storage/whole?properties=k=v;old=1") == 204
    assert status(admin, "DELETE", f"{API}/storage/whole?properties=old") == 204
    assert aql(admin, '{"repo": "whole", "@old": "1"}') == []
    assert status(admin, "POST", f"{API}/copy/whole?to=/second") == 200
    assert status(admin, "POST", f"{API}/move/second?to=/third") == 200
    assert aql(admin, '{"repo": "second"}') == []
    for repo in ("whole", "third"):
        assert aql(admin, f'{{"repo": "{repo}", "@k": "v"}}') == ["./a", "d/b"]
        assert admin.get(f"/{repo}/d/b").body == b"d/b"


QUERIES = [
    ('"$or": [{"name": "a.bin"}, {"name": "b.txt"}], "$or": [{"path": "d"}]', "", "d/a.bin d/b.txt"),
    ('"name": {"$match": "*.bin"}, "name": {"$nmatch": "?.bin"}', "", "./top.bin"),
    ('"$or": [{"path": {"$nmatch": "d*"}, "name": {"$nmatch": "*.bin"}}]', "", "d/b.txt ./top.bin"),
    ('"type": "any", "path": "d", "name": {"$match": "e*"}', "", "d/e"),
    ('"type": "any", "name": {"$nmatch": "*.bin"}', "", "d/b.txt"),
    ('"type": "any", "@k": {"$ne": "1"}', "", "d/b.txt d/e/a.bin ./top.bin"),
    ('"type": "folder"', "", "./d d/e"),
    ('"path": {"$match": ".*"}', "", "./top.bin"),
    ('"@k": {"$ne": "1"}, "depth": {"$gt": 1, "$lte": "2"}', "", "d/b.txt"),
    ('"@*": {"$match": "*"}, "created": {"$last": "1d"}', "", "d/a.bin d/b.txt"),
    ('"modified": {"$before": "6mo"}', "", ""),
    ('"size": {"$gte": 7}', '.sort({"$desc": ["size", "name"]}).offset(1).limit(2)', "./top.bin d/b.txt"),
    ('"created": {"$gt": "2020"}', ".offset(1).limit(1)", "d/b.txt"),
]
REFUSED = [
    'items.find({"stat.downloads": 0})',
    'items.find({"name": {"$like": "a"}})',
    'items.find({"size": {"$match": "1*"}})',
    'items.find({"created": {"$before": "3 ages"}})',
    'items.find({"$or": []})',
    'items.find({"name": null})',
    'items.find({"name": "a\\',
    "items.find({}).delete()",
    "builds.find()",
    "items.find(" + '{"$or":' * 1000,
]


@covers(f"POST {API}/search/aql")
def test_aql(admin):
    repository(admin, "q", files=["top.bin", "d/a.bin;k=1", "d/b.txt;k=2", "d/e/a.bin"])
    for criteria, more, expected in QUERIES:
        assert aql(admin, f'{{"repo": "q", {criteria}}}', more) == expected.split(), criteria
    for query in REFUSED:
        answer = admin.repo("POST", f"{API}/search/aql", query.encode())
        assert answer.status == 400 and b"AQL, at byte" in answer.body, query


def test_a_made_folder_is_a_folder(admin):
    repository(admin, "made", files=["app/file"])
    team = user(admin, "makers", {"made/ours/**": ["read", "write", "delete"]})

    def children(caller, path):
        return [child["uri"] for child in caller.get(f"{API}/storage/made/{path}").json()["children"]]

    for folder, expected in ("app/1.0", 201), ("app/1.0/deep", 201), ("app/1.01", 201), ("app/file", 409):
        assert status(admin, "PUT", f"/artifactory/made/{folder}/") == expected
    admin.put("/artifactory/made/app/1.0/a", b"a")
    assert children(admin, "app") == ["/1.0", "/1.01", "/file"]
    assert children(admin, "app/1.01") == children(team, "") == []
    assert status(team, "DELETE", "/artifactory/made/app/1.01") in (403, 404)
    for folder, left in ("app/1.0", ["/1.01", "/file"]), ("app/1.01", ["/file"]):
        assert status(admin, "DELETE", f"/artifactory/made/{folder}") == 204
        assert children(admin, "app") == left


@covers(f"PATCH {API}/metadata/:repo/*path")
def test_properties_keep_addresses_and_can_be_patched(admin):
    repository(admin, "patched", files=["a;url=https://git.example/./a;old=1"])
    change = json.dumps({"props": {"old": None, "one": "1", "two": ["x", "y"]}})
    assert status(admin, "PATCH", f"{API}/metadata/patched/a?recursive=0", change) == 204
    assert admin.get(f"{API}/storage/patched/a?properties").json()["properties"] == {
        "url": ["https://git.example/./a"], "one": ["1"], "two": ["x", "y"]}


def test_the_newest_jar_is_not_its_sources(admin):
    repository(admin, "jars", "maven", [f"com/acme/lib/1.0/lib-1.0{end}.jar" for end in ("-sources", "")])
    r = admin.repo("GET", f"{REST}/search/assets/download?repository=jars&maven.extension=jar&sort=version")
    assert r.headers["Location"].endswith("/lib-1.0.jar")


def test_rights_on_names_hold_for_every_list_and_change(admin):
    repository(admin, "shared", files=["ours/a;k=v", "theirs/b;k=v"])
    caller = user(admin, "team", {"shared/ours/**": ["read", "write", "delete"]})
    routes = ("assets", "components", "search", "search/assets")
    lists = [f"{REST}/{route}?repository=shared" for route in routes]
    lists += [f"{BROWSE}/shared/", "/artifactory/shared/", f"{API}/storage/shared"]
    for path in [*lists, f"{API}/storage/shared?list&deep=1&listFolders=1"]:
        assert b"ours" in caller.get(path).body and b"theirs" not in caller.get(path).body, path
    assert aql(caller, '{"type": "any"}') == ["./ours", "ours/a"]
    theirs = items(admin, "assets?repository=shared")[1]["id"]
    for method, path in [
        *[(method, f"{REST}/assets/{theirs}") for method in ("GET", "DELETE")],
        *[(method, f"{API}/storage/shared/theirs/b?properties=k") for method in ("GET", "PUT", "DELETE")],
        *[(method, "/artifactory/shared/theirs/b") for method in ("GET", "PUT", "DELETE")],
        ("PUT", f"{API}/storage/shared/?properties=k=w"),
        ("DELETE", "/artifactory/shared/theirs"),
        ("POST", f"{API}/move/shared/theirs/b?to=/shared/ours/"),
    ]:
        assert status(caller, method, path) in (403, 404), (method, path)
    for folder, expected in ("theirs", 403), ("ours", 204):
        upload = form({"raw.directory": folder, "raw.asset1": b"x", "raw.asset1.filename": "c"})
        assert status(caller, "POST", f"{REST}/components?repository=shared", *upload) == expected
    assert aql(admin, '{"repo": "shared", "@k": "v"}') == ["ours/a", "theirs/b"]
