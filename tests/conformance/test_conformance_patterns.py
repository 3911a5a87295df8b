# SPDX-License-Identifier: Apache-2.0
"""A role that names packages by a pattern gives these packages and no others, in every format.

Each repository has a package of "team", which the pattern names, and one of "other". No answer to the user
may contain the second name, except the signed indexes."""

import gzip
import json
import uuid
from urllib.parse import quote, urlencode

import pytest

from deb_kit import source_package
from drivers import FORMATS
from helm_kit import chart, prov
from pantera import PASSWORD, wait_until

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


@pytest.fixture(scope="module")
def site(place):
    place.admin.must("PUT", "/roles/team", {"permissions": {}})
    place.admin.must("PUT", "/users/tess", {"pass": PASSWORD, "roles": ["team"]})
    token = place.client().must("POST", "/auth/token", {"name": "tess", "pass": PASSWORD})["token"]
    place.user = place.client(token=token)
    return place


def grant(site, permissions):
    site.admin.must("PUT", "/roles/team", {"permissions": permissions})


class TwoTeams:
    """A hosted repository with one package that the user's pattern matches, and one of another team."""

    def __init__(self, site, kind):
        self.site, self.kind, self.user = site, kind, site.user
        name, self.pattern = kind.examples.owned_name, kind.examples.team_pattern
        self.mine, self.other = name.format("team"), name.format("other")
        self.hosted = site.filled(kind, [self.other, self.mine])

    def allow(self, repo, *actions):
        grant(self.site, {f"{repo}/{self.pattern}": actions, "*/unused": ["read"]})

    def has(self, package, version):
        return self.kind.download(self.site.admin, self.hosted, package, version).status == 200

    def api(self, method, what, body=None, repo=None, **query):
        return self.user.api(method, f"/repositories/{repo or self.hosted}/{what}?{urlencode(query)}", body)

    def tree(self, repo, folder=""):
        """Every path that the user can find by browsing."""
        for item in self.api("GET", "tree", repo=repo, path=folder).json()["items"]:
            yield item["path"]
            if item["type"] == "directory":
                yield from self.tree(repo, item["path"])


def text_of(response):
    body = gzip.decompress(response.body) if response.body[:2] == b"\x1f\x8b" else response.body
    return body.decode(errors="replace").lower()


def only_mine(text):
    return "team" in text.lower() and "other" not in text.lower()


def check_reading(teams, repo, mine, other):
    kind, user = teams.kind, teams.user
    for package in (mine, other):  # a proxy has both in its cache, and a shared index has been composed
        assert kind.versions(teams.site.admin, repo, package) == {"1.0.0"}
    assert kind.download(user, repo, other, "1.0.0").status in (403, 404)
    assert kind.download(user, repo, mine, "1.0.0").status == 200
    assert kind.download(teams.site.admin, repo, other, "1.0.0").status == 200
    assert kind.download(user, repo, other, "1.0.0").status in (403, 404)
    assert kind.versions(user, repo, mine) == {"1.0.0"}
    assert kind.versions(user, repo, other) == (set() if kind.index_is_filtered else {"1.0.0"})
    for path in kind.examples.listings:
        listed = user.repo("GET", path if path.startswith("/") else f"/{repo}/{path}")
        assert "other" not in text_of(listed), (path, listed)
        assert repo != teams.hosted or only_mine(text_of(listed)), (path, listed)

    def tree_has_mine():
        found = " ".join(teams.tree(repo))
        assert "other" not in found.lower(), found
        return only_mine(found) or not kind.proxy_has_versions

    # A proxy sends a file before its row is stored, and only the node that has sent it waits for the row.
    wait_until("the tree has the reader's package", tree_has_mine)


@every_format
def test_a_reader_gets_only_the_named_packages(site, kind):
    s = TwoTeams(site, kind)
    proxy = site.proxy(kind, s.hosted)
    group = site.group(kind, s.hosted)
    behind = site.group(kind, proxy)
    if not kind.has_index:  # a proxy lists only what it has cached
        for package in (s.mine, s.other):
            kind.download(site.admin, proxy, package, "1.0.0")
    for repo in (s.hosted, group):
        s.allow(repo, "read")
        check_reading(s, repo, s.mine, s.other)
    assert kind.download(s.user, s.hosted, s.mine, "1.0.0").status in (403, 404)
    s.pattern = kind.proxied(s.hosted, s.pattern)
    for repo in (proxy, behind):
        s.allow(repo, "read")
        check_reading(s, repo, kind.proxied(s.hosted, s.mine), kind.proxied(s.hosted, s.other))


@every_format
def test_search_follows_the_patterns_on_a_group(site, kind):
    s = TwoTeams(site, kind)
    first, second = sorted(site.group(kind, s.hosted) for _ in range(2))

    def found(client, query):
        """{repository: paths}, without the repositories of other tests."""
        hits = client.must("GET", "/search?" + urlencode({"q": query}))["items"]
        return {repo: {hit["artifact_path"] for hit in hits if hit["repo_name"] == repo}
                for repo in {hit["repo_name"] for hit in hits} & {s.hosted, first, second}}

    anywhere = f"type:{kind.name}"
    files = found(site.admin, f"repo:{s.hosted}")[s.hosted]
    mine = {path for path in files if "team" in path.lower()}
    assert set() < mine < files
    s.allow(first, "read")
    assert found(s.user, anywhere) == found(s.user, f"repo:{first}") == {first: mine}
    assert only_mine(json.dumps(s.user.must("GET", "/search/packages?" + urlencode({"q": anywhere}))))
    assert found(s.user, f"repo:{s.hosted}") == {}
    grant(site, {f"{s.hosted}/{s.pattern}": ["read"], f"{first}/{s.pattern}": ["read"], second: ["read"]})
    assert found(s.user, anywhere) == {second: files}
    for repo in (s.hosted, first):
        assert found(s.user, f"repo:{repo}") == {repo: mine}
    others = s.pattern.replace("team", "other").replace("Team", "Other").replace("TEAM", "OTHER")
    grant(site, {f"{s.hosted}/{s.pattern}": ["read"], f"{first}/{others}": ["read"]})
    assert found(s.user, anywhere) == {s.hosted: mine, first: files - mine}
    counts = s.user.must("GET", "/search?" + urlencode({"q": anywhere}))["repo_counts"]
    assert counts == {s.hosted: len(mine), first: len(files - mine)}


@every_format
def test_the_api_shows_only_the_named_packages(site, kind):
    s = TwoTeams(site, kind)
    s.allow(s.hosted, "read")
    search = "/search?" + urlencode({"q": f"repo:{s.hosted}"})
    files = site.admin.must("GET", search)["items"]
    visible = [hit for hit in files if "team" in hit["artifact_path"].lower()]
    assert 0 < len(visible) < len(files)
    found = s.user.must("GET", search)  # A description may have been added since the first search.
    assert [hit["artifact_path"] for hit in found["items"]] == [hit["artifact_path"] for hit in visible]
    assert found["total"] == len(visible)
    assert only_mine(json.dumps(s.user.must("GET", search.replace("/search", "/search/packages"))))
    for hit in files:
        status = 200 if hit in visible else 404
        for what in ("artifact", "artifact/download", "artifact/pull", "properties"):
            assert s.api("GET", what, path=hit["artifact_path"]).status == status, (what, hit)
        located = s.user.must("GET", "/search/locate?" + urlencode({"path": hit["artifact_path"]}))
        assert (s.hosted in located["repositories"]) == (hit in visible)
    packages = site.admin.must("GET", f"/repositories/{s.hosted}/packages")["items"]
    assert only_mine(json.dumps(s.api("GET", "packages").json())) or not kind.has_versions
    for name in [item["name"] for item in packages if kind.has_versions]:
        assert s.api("GET", f"packages/{quote(name)}").status == (200 if "team" in name.lower() else 404)
    for package in (s.mine, s.other) if kind.has_versions else ():
        block = site.admin.must("POST", "/blocks", {**kind.blocked(package, "1.0.0"), "reason": "classified"})
        asked = urlencode({"repository": s.hosted, "package": kind.named(package)})
        explained = text_of(s.user.api("GET", f"/explain?{asked}"))
        site.admin.must("DELETE", f"/blocks/{block['id']}")
        assert ("classified" in explained) == (package == s.mine), explained


@every_format
def test_events_tell_only_of_the_named_packages(site, kind):
    start = site.admin.must("GET", "/audit?size=1")["items"][0]["seq"]
    s = TwoTeams(site, kind)
    s.allow(s.hosted, "read")

    def heard():
        after = {"Last-Event-ID": str(start)}
        answer = s.user.clients[0].request(site.nodes[0].api_port, "GET", "/api/v1/events", None, after)
        events = answer.json()["items"]
        assert only_mine(json.dumps(events)), events
        return {event["type"] for event in events} - {"artifact_changed"}

    published = {"repository_changed", "artifact_published"}
    if kind.has_versions:
        published.add("version_published")
    assert heard() == published
    for package in (s.mine, s.other):
        assert kind.delete(site.admin, s.hosted, package, "1.0.0").status < 300
    assert heard() == published | {"artifact_deleted"}


@every_format
def test_a_writer_changes_only_the_named_packages(site, kind):
    s = TwoTeams(site, kind)
    group = site.group(kind, s.hosted, upload_to=s.hosted)
    s.allow(s.hosted, "read")
    method, path, body, headers = kind.requests(site.admin, s.hosted, s.mine, "1.1.0")[-1]
    assert s.user.repo(method, path, body, headers).status == 403

    # pakx lets only those who may delete a package add to it if it has another owner.
    s.allow(s.hosted, "read", "write", *["delete"] * (kind.name == "pakx"))
    for repo, version in ((s.hosted, "1.1.0"), (group, "1.2.0")):
        refused = s.user.repo(*kind.requests(site.admin, repo, s.other, version)[-1])
        assert refused.status == 403 and not s.has(s.other, version), refused
        published = kind.publish(s.user, repo, s.mine, version)
        assert published.status < 300 and s.has(s.mine, version), published

    def imported(package, path):
        headers = {"X-Pantera-Repo-Type": kind.name, "X-Pantera-Idempotency-Key": str(uuid.uuid4())}
        data = kind.archive(site.admin, package, "1.3.0")
        return s.user.repo("PUT", quote(f"/.import/{s.hosted}/{path}"), data, headers)

    if kind.name != "docker":  # it imports only blobs
        assert imported(s.other, kind.file(s.other, "1.3.0")).status == 403
        imported(s.other, kind.file(s.mine, "1.4.0"))  # the content counts, not the path
        assert not s.has(s.other, "1.3.0")
        assert imported(s.mine, kind.file(s.mine, "1.3.0")).status < 300

    remover = {"api_repository_permissions": ["delete"], f"{s.hosted}/{s.pattern}": ["read", "write"]}
    grant(site, remover)
    assert kind.delete(s.user, s.hosted, s.mine, "1.0.0").status == 403
    grant(site, {**remover, f"{s.hosted}/{s.pattern}": ["*"]})
    assert kind.delete(s.user, s.hosted, s.other, "1.0.0").status == 403
    if kind.name != "docker":
        path = kind.file(s.other, "1.0.0")
        assert s.user.repo("DELETE", quote(f"/{s.hosted}/{path}")).status >= 400
        for folder in (path.rsplit("/", 1)[0], path.split("/")[0]):
            assert s.api("DELETE", "packages", {"path": folder}).status == 403, folder
    assert s.has(s.other, "1.0.0")
    assert kind.delete(s.user, s.hosted, s.mine, "1.0.0").status < 300
    assert not s.has(s.mine, "1.0.0")


@pytest.mark.parametrize("name", ["cargo", "gem", "nuget", "pypi"])
def test_a_yank_needs_the_name(site, name):
    s = TwoTeams(site, KINDS[name])
    s.allow(s.hosted, "write")
    answers = [s.user.api("POST", f"/{name}/{s.hosted}/{p}/1.0.0/yank") for p in (s.other, s.mine)]
    assert [answer.status for answer in answers] == [403, 204], answers


def test_a_helm_provenance_belongs_to_its_chart(site):
    s = TwoTeams(site, KINDS["helm"])
    grant(site, {f"{s.hosted}/{s.mine}": ["read", "write"], f"{s.hosted}/charts": ["write"]})
    for name, statuses in ((s.mine, [201, 200]), (s.other, [403, 404])):
        data = prov(name, "1.0.0", s.kind.download(site.admin, s.hosted, name, "1.0.0").body)
        url = f"/{s.hosted}/charts/{name}-1.0.0.tgz.prov"
        assert [s.user.repo("PUT", url, data).status, s.user.repo("GET", url).status] == statuses


def test_the_files_of_a_deb_source_package_need_its_name(site, tmp_path):
    repo, files = site.repository(KINDS["deb"]), source_package(tmp_path, "1.0-1")
    for pattern, status in (("other", 403), ("demo", 201)):
        grant(site, {f"{repo}/{pattern}": ["write"]})
        answers = [site.user.repo("PUT", f"/{repo}/pool/main/{name}", data) for name, data in files.items()]
        assert {answer.status for answer in answers} == {status}, answers


def test_properties_need_the_name(site):
    s = TwoTeams(site, KINDS["npm"])
    s.allow(s.hosted, "write")
    for package, status in ((s.mine, 200), (s.other, 403)):
        path = s.kind.file(package, "1.0.0")
        assert s.api("PATCH", "properties", {"set": {"a": "b"}}, path=path).status == status
    assert s.api("PATCH", "properties", {"set": {"a": "b"}, "recursive": True}, path="").status == 403


def test_rpm_groups_need_the_whole_repository(site):
    repo = site.repository(KINDS["rpm"])
    grant(site, {f"{repo}/c*": ["write"]})
    assert site.user.repo("PUT", f"/{repo}/comps.xml", b"<comps></comps>").status == 403


def test_npm_removes_versions_only_with_delete_on_that_name(site):
    s = TwoTeams(site, KINDS["npm"])
    assert s.kind.publish(site.admin, s.hosted, s.mine, "2.0.0").status == 201
    url = f"/{s.hosted}/@team%2flib"
    for deletable, status in (("@other/*", 403), ("@team/*", 200)):
        grant(site, {f"{s.hosted}/@team/l*": ["read", "write"], f"{s.hosted}/{deletable}": ["delete"]})
        document = s.user.repo("GET", f"{url}?write=true").json()
        del document["versions"]["1.0.0"]
        body, as_json = json.dumps(document).encode(), {"Content-Type": "application/json"}
        assert s.user.repo("PUT", f"{url}/-rev/{document['_rev']}", body, as_json).status == status


@pytest.mark.parametrize(
    ("pattern", "matched"),
    [
        ("a/*", {"a/b", "a/x.zip"}),
        ("a/**", {"a/b", "a/x.zip", "a/c/b", "a/c/d/y.zip"}),
        ("a/**/b", {"a/b", "a/c/b"}),
        ("**/*.zip", {"z.zip", "a/x.zip", "a/c/d/y.zip"}),
        ("a*/b", {"a/b", "ab/b"}),
        ("a/b", {"a/b"}),
        ("A/**", set()),
    ],
)
def test_wildcards(site, pattern, matched):
    repo = site.repository(KINDS["file"])
    grant(site, {f"{repo}/{pattern}": ["write"]})
    paths = ["a/b", "a/x.zip", "a/c/b", "a/c/d/y.zip", "ab/b", "z.zip", "a"]
    assert {path for path in paths if site.user.repo("PUT", f"/{repo}/{path}", b"x").status == 201} == matched


def test_pages_of_a_list_name_nothing_else(site):
    repo = site.repository(KINDS["file"])
    for name in ("1-other", "2-team", "3-other", "4-team", "5-other"):
        assert site.admin.repo("PUT", f"/{repo}/{name}", b"x").status == 201
    grant(site, {f"{repo}/*-team": ["read"]})
    first = site.user.repo("GET", f"/{repo}/?limit=1")
    assert first.body == b"2-team\n" and "after=2-team" in first.headers["Link"]
    last = site.user.repo("GET", f"/{repo}/?limit=1&after=2-team")
    assert last.body == b"4-team\n" and not last.headers.get("Link")


@pytest.mark.parametrize(
    ("key", "reason"),
    [
        ("libs/", "empty"),
        ("libs/com/acme/", "FOLDER/**"),
        ("libs/a//b", "cannot contain an empty"),
        ("libs/../b", "'..'"),
        ("libs/{a,b}", "only wildcards"),
        ("libs/***", "only wildcards"),
        ("libs/!secret", "negated patterns"),
        ("libs/a\tb", "control"),
        ("libs/" + "a" * 256, "255"),
        ("/team/*", "REPOSITORY/PATTERN"),
    ],
    ids=range(10),
)
def test_an_invalid_pattern_is_refused(site, key, reason):
    for permissions in ({key: ["read"]}, {"adapter_basic_permissions": {key: ["read"]}}):
        refused = site.admin.api("PUT", "/roles/invalid", {"permissions": permissions})
        assert refused.status == 400 and reason.encode() in refused.body and key[:5].encode() in refused.body


def test_a_pattern_without_its_repository_gets_a_warning(site):
    permissions = {"@team/*": ["read"], f"{site.repository(KINDS['file'])}/a*": ["read"], "*/a": ["read"]}
    saved = site.admin.must("PUT", "/roles/warned", {"permissions": permissions})
    assert saved["warnings"] == ["repository '@team' does not exist"]


@pytest.mark.parametrize(
    ("kind", "container", "meant"),
    [("file", "top/team", "top/a.txt"), ("maven", "com/acme", "com.acme"), ("npm", "@team", "team")],
)
def test_the_name_of_a_folder_or_scope_gets_a_warning(site, kind, container, meant):
    repo = site.repository(KINDS[kind])
    permissions = {f"{repo}/{pattern}": ["read"] for pattern in (container, meant, f"{container}/**")}
    [warning] = site.admin.must("PUT", "/roles/warned", {"permissions": permissions})["warnings"]
    assert f"'{repo}/{container}/**'" in warning


def test_authority_only_shrinks(site):
    s = TwoTeams(site, KINDS["file"])
    repo, user = s.hosted, s.user
    own = {f"{repo}/top/team/**": ["read", "write"], f"{repo}/a*": ["read"]}
    managing = {"api_role_permissions": ["*"], "api_repository_permissions": ["*"]}
    grant(site, {**own, **managing, "wider": ["*"]})
    assert user.must("GET", "/auth/me")["repositories"].items() >= own.items()

    def gives(key, *actions):
        return user.api("PUT", "/roles/given", {"permissions": {key: actions}}).status < 300

    assert gives(f"{repo}/top/team/x/*", "read", "write") and gives(f"{repo}/ab*", "read")
    assert gives("wider/any/**", "delete")
    for key in (repo, f"{repo}/**", f"{repo}/top/**", f"{repo}/top/team*/**", f"{repo}/a**", f"{repo}/a/b"):
        assert not gives(key, "read"), key
    assert not gives(f"{repo}/top/team/**", "delete") and not gives("*/top/team/**", "read")

    token = user.must("POST", "/auth/token/generate", {"label": "t", "repositories": {repo: ["read"]}})
    holder = site.client(token=token["token"])
    assert [s.kind.download(holder, repo, name, "1.0.0").status for name in (s.mine, s.other)] == [200, 404]
    assert s.kind.publish(holder, repo, s.mine, "2.0.0").status == 403

    group = {"repo": {"type": "file-group", "members": [repo]}}
    assert user.api("PUT", "/repositories/wider", group).status in (400, 403, 404)
    assert user.api("PUT", f"/repositories/{repo}/move", {"new_name": "wider"}).status in (403, 404)
    for method in ("PUT", "DELETE"):
        body = {"repo": {"type": "file", "storage": "default"}} if method == "PUT" else None
        assert user.api(method, f"/repositories/{repo}", body).status in (403, 404, 409)
    grant(site, {**managing, repo: ["read"], "renamed/top/**": ["write"]})
    assert user.api("PUT", f"/repositories/{repo}/move", {"new_name": "renamed"}).status == 403


def test_figures_of_the_whole_repository_stay_hidden(site):
    s = TwoTeams(site, KINDS["file"])
    grant(site, {f"{s.hosted}/{s.pattern}": ["read"]})
    assert [item["name"] for item in s.user.must("GET", "/repositories")["items"]] == [s.hosted]
    for path in ("/dashboard/stats", "/dashboard/repositories"):
        assert s.hosted not in json.dumps(s.user.must("GET", path))
    refused = s.api("GET", "retention")
    assert refused.status == 403 and b"only on some names" in refused.body
    roles = site.admin.must("GET", f"/repositories/{s.hosted}/access")["roles"]
    assert [role["actions"] for role in roles if role["name"] == "team"] == [["read_some"]]


def test_anonymous_clients_are_asked_to_sign_in_for_other_names(site):
    s = TwoTeams(site, KINDS["npm"])
    key = f"{s.hosted}/{s.pattern}"
    assert site.admin.api("PUT", "/roles/anonymous", {"permissions": {key: ["write"]}}).status == 400
    site.admin.must("PUT", "/roles/anonymous", {"permissions": {key: ["read"]}})
    site.admin.must("POST", "/roles/anonymous/enable")
    statuses = [s.kind.index(site.client(), s.hosted, name).status for name in (s.mine, s.other, "missing")]
    site.admin.must("POST", "/roles/anonymous/disable")
    assert statuses == [200, 401, 401]


@every_format
def test_a_reader_of_a_group_gets_what_all_members_have(site, kind):
    s = TwoTeams(site, kind)
    second = site.filled(kind, [s.mine], ["1.1.0"])
    group = site.group(kind, s.hosted, second)
    grant(site, {f"{group}/{s.pattern}": ["read"]})
    for member in (s.hosted, second):
        for item in site.admin.must("GET", f"/repositories/{member}/packages")["items"]:
            page = f"packages/{quote(item['name'])}"
            direct = site.admin.must("GET", f"/repositories/{member}/{page}")
            joined = s.api("GET", page, repo=group)
            if member == second:
                versions = {v["version"] for v in joined.json()["versions"]}
                assert {v["version"] for v in direct["versions"]} <= versions
            assert member.encode() not in joined.body
    hits = site.admin.must("GET", f"/search?q=repo:{group}")["items"]
    assert {hit["repo_name"] for hit in hits} == {group}
    assert any(kind.spelled("1.1.0") in hit["artifact_path"] for hit in hits)
    for path in (hit["artifact_path"] for hit in hits):
        answers = [s.api("GET", what, repo=group, path=path)
                   for what in ("artifact", "artifact/download", "properties")]
        answers.append(s.api("POST", "artifact/download-token", repo=group, path=path))
        located = s.user.must("GET", "/search/locate?" + urlencode({"path": path}))["repositories"]
        is_mine = "team" in path.lower()
        assert [answer.status for answer in answers] == [200 if is_mine else 404] * 4, path
        assert located == [group] * is_mine


@every_format
def test_the_api_of_a_group_does_not_give_upstreams_files_of_our_names(site, kind):
    s, ours = TwoTeams(site, kind), site.repository(kind)
    proxy = site.proxy(kind, s.hosted)
    group = site.group(kind, ours, proxy)
    mine, other = (kind.proxied(s.hosted, package) for package in (s.mine, s.other))
    for package in (mine, other):
        assert kind.download(site.admin, group, package, "1.0.0").status == 200
    assert kind.publish(site.admin, ours, mine, "1.1.0").status < 300
    served = {"team": kind.download(site.admin, group, mine, "1.0.0").status, "other": 200}
    hits = site.admin.must("GET", f"/search?q=repo:{proxy}")["items"]
    found = {(owner, site.admin.api("GET", f"/repositories/{group}/artifact/download?"
                                    + urlencode({"path": hit["artifact_path"]})).status)
             for hit in hits for owner in served if owner in hit["artifact_path"].lower() and hit["version"]}
    assert found <= set(served.items()) and (found or not any(hit["version"] for hit in hits))


# The path to which the format's own client sends DELETE, if it can yank.
YANKS = {"cargo": "api/v1/crates/lib/1.0.0/yank", "gem": "api/v1/gems/yank?gem_name=lib&version=1.0.0",
         "nuget": "package/lib/1.0.0", "pypi": None}


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name in YANKS], ids=str)
def test_a_yank_needs_the_same_right_on_every_route(site, kind):
    repo = site.filled(kind, ["lib"])
    version = f"/{kind.name}/{repo}/lib/1.0.0"
    for right, yank, unyank in (("read", 403, 403), ("write", 204, 204), ("delete", 204, 403)):
        grant(site, {repo: sorted({"read", right})})
        site.user.must("POST", f"{version}/yank", {}, status=(yank,))
        site.user.must("POST", f"{version}/unyank", status=(unyank,))
        if YANKS[kind.name]:
            answer = site.user.repo("DELETE", f"/{repo}/{YANKS[kind.name]}")
            assert answer.status in ((403,) if yank == 403 else (200, 204)), (right, answer)


def test_a_chart_cannot_take_the_file_name_of_another(site):
    repo = site.repository(KINDS["helm"], write_policy="allow")
    charts = f"/{repo}/api/charts"
    grant(site, {f"{repo}/billing": ["read", "write"]})
    assert site.admin.repo("POST", charts, chart("billing-v2", "1.0.0")).status == 201
    for version, status in (("v2-1.0.0", 403), ("v2-1.1.0", 403), ("2.0.0-1.0.0", 201)):
        assert site.user.repo("POST", charts, chart("billing", version)).status == status, version
    assert site.admin.repo("GET", f"/{repo}/charts/billing-v2-1.0.0.tgz").body == chart("billing-v2", "1.0.0")


def test_a_team_adds_only_its_own_plugins_to_the_metadata_of_a_group(site):
    repo = site.repository(KINDS["maven"])
    path = f"/{repo}/com/acme/maven-metadata.xml"
    grant(site, {f"{repo}/com.acme:team-*": ["read", "write"]})

    def add(client, prefix, name):
        assert site.admin.repo("PUT", f"/{repo}/com/acme/{name}/1/{name}-1.jar", b"code").status == 201
        plugin = f"<plugin><prefix>{prefix}</prefix><artifactId>{name}</artifactId></plugin>"
        return client.repo("PUT", path, f"<metadata><plugins>{plugin}</plugins></metadata>".encode()).status

    assert add(site.admin, "taken", "other-a") == 201
    assert add(site.user, "ours", "team-a") == 201
    assert add(site.user, "taken", "team-b") == add(site.user, "free", "other-b") == 403
    served = site.admin.repo("GET", path).body
    assert b"other-a" in served and b"team-a" in served and b"-b<" not in served


def test_the_event_of_a_folder_names_only_readable_files(site):
    source, target = (site.repository(KINDS["file"]) for _ in range(2))
    for folder in "amz":
        assert site.admin.repo("PUT", f"/{source}/out/{folder}/file", b"x").status == 201
    grant(site, {f"{target}/out/z/**": ["read"]})
    last = site.user.must("GET", "/events")["last"]
    site.admin.must("POST", f"/repositories/{source}/copy", {"to": target, "path": "out", "move": True})
    user = site.user.clients[0]
    heard = user.request(user.node.api_port, "GET", "/api/v1/events", None, {"Last-Event-ID": str(last)}).body
    assert b"out/z/file" in heard and b"out/a/" not in heard and b"out/m/" not in heard
