# SPDX-License-Identifier: Apache-2.0
"""What every format promises, one test a rule. A format adds a driver (drivers.py) and gets all of them."""
import functools
import re
import socket
import uuid
from urllib.parse import quote, unquote

import pytest

from drivers import FORMATS, TEXT
from pantera import PASSWORD, ROOT, figure_of, import_file, wait_until
from paused_upload import wait_until_admitted

DEFAULT_CONDITION = "one node"
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


def published(place, kind, repo, package, version, content="x"):
    response = kind.publish(place.admin, repo, package, version, content)
    assert response.status < 300, response


def user(place, repo, *actions):
    """A client that may do just that in one repository, and nothing else."""
    name = f"u{uuid.uuid4().hex[:8]}"
    place.admin.must("PUT", f"/roles/{name}", {"permissions": {repo: list(actions)}})
    place.admin.must("PUT", f"/users/{name}", {"pass": PASSWORD, "roles": [name]})
    return place.client(user=name, password=PASSWORD)


class Explaining:
    """A client that first asks why each of its requests will get its answer."""

    def __init__(self, client):
        self.client, self.folder, self.steps, self.paths = client, client.folder, [], []

    def repo(self, method, path, *args, **kw):
        told = self.client.must("GET", f"/explain?url={quote(path, safe='')}")
        response = self.client.repo(method, path, *args, **kw)
        assert told["status"] == response.status, (path, told, response)
        self.steps = told["steps"]
        self.paths.append(unquote(path))
        return response


def count_files(place):
    return place.admin.must("GET", "/dashboard/stats")["artifact_count"]


def doomed(place, repo):
    """What the retention rules would delete now."""
    return place.admin.must("GET", f"/repositories/{repo}/retention")["items"]


@every_format
def test_a_published_version_is_on_every_node(place, kind):
    """Also of packages with unusual names: in the index, as a file, and in the next request on any node."""
    repo = place.repository(kind)
    for package in kind.packages:
        assert kind.versions(place.admin, repo, package) == set()
        for version in ("1.0.0", "1.1.0"):
            published(place, kind, repo, package, version)
            for _ in place.nodes:
                assert version in kind.versions(place.admin, repo, package), (package, version)
                assert kind.download(place.admin, repo, package, version).status == 200, (package, version)
        assert kind.versions(place.admin, repo, package) == {"1.0.0", "1.1.0"}


@every_format
def test_versions_follow_the_rules_of_the_client(place, kind):
    """A version that the client accepts is accepted, listed and served, also by a proxy."""
    hosted, package = place.repository(kind), kind.packages[0]
    proxy, there = place.proxy(kind, hosted), kind.proxied(hosted, package)
    for version in kind.versions_accepted:
        published(place, kind, hosted, package, version)
        for repo, name in ((hosted, package), (proxy, there)):
            if kind.has_index:
                assert version in kind.versions(place.admin, repo, name), (repo, version)
            assert kind.download(place.admin, repo, name, version).status == 200, (repo, version)


@pytest.mark.parametrize("kind", [f for f in FORMATS if f.foreign_texts], ids=str)
def test_descriptions_need_not_be_valid_unicode(place, kind):
    """A readme in UTF-16, or a text that was cut inside an emoji, does not make a package unusable."""
    repo, package = place.repository(kind), kind.packages[0]
    for count, text in enumerate(kind.foreign_texts):
        method, path, body, headers = kind.requests(place.admin, repo, package, f"1.{count}.0")[-1]
        assert len(text) == len(TEXT) and TEXT.encode() in body
        response = place.admin.repo(method, path, body.replace(TEXT.encode(), text), headers)
        assert response.status < 300, (text, response)
        assert f"1.{count}.0" in kind.versions(place.admin, repo, package)


@every_format
def test_a_version_is_not_replaced(place, kind):
    """The same content again may succeed; other content is a 4xx that says why. What is there stays."""
    repo, package = place.repository(kind, **kind.strict), kind.packages[0]
    published(place, kind, repo, package, "1.0.0")
    before = kind.download(place.admin, repo, package, "1.0.0").body
    response = kind.publish(place.admin, repo, package, "1.0.0", "other")
    if not kind.immutable:
        assert response.status < 300, response
        assert kind.download(place.admin, repo, package, "1.0.0").body != before
        return
    assert 400 <= response.status < 500 and response.body, response
    for _ in place.nodes:
        assert kind.download(place.admin, repo, package, "1.0.0").body == before


@every_format
def test_a_deleted_version_is_gone(place, kind):
    """After the answer to a deletion no node offers the version, in its index or as a file."""
    repo, package = place.repository(kind), kind.packages[0]
    for version in ("1.0.0", "1.1.0"):
        published(place, kind, repo, package, version)
    assert kind.delete(place.admin, repo, package, "1.0.0").status < 300
    for _ in place.nodes:
        assert kind.versions(place.admin, repo, package) == {"1.1.0"}
        assert kind.download(place.admin, repo, package, "1.0.0").status == 404
    assert kind.delete(place.admin, repo, package, "1.0.0").status == 404


def unless_stale(place, check):
    """A proxy serves its old copy if the upstream needs over two seconds, as it can on a busy machine. Only
    such a failure is repeated."""
    def stale_answers():
        return sum(figure_of(client, "pantera_proxy_stale_answers_total") for client in place.admin.clients)

    def passes():
        before = stale_answers()
        try:
            check()
        except AssertionError:
            if stale_answers() == before:
                raise
            return False
        return True

    wait_until("a fresh answer", passes, 120, 0.2)


@every_format
def test_a_proxy_has_what_its_upstream_has(place, kind):
    """Versions and bytes are the upstream's; a new version is there once the index may be asked for again."""
    hosted = place.repository(kind)
    proxy = place.proxy(kind, hosted)

    def check(package, version, count):
        there = kind.proxied(hosted, package)
        if kind.has_index:
            assert len(kind.versions(place.admin, proxy, there)) == count, package
        got = kind.download(place.admin, proxy, there, version)
        assert got.status == 200, (package, got)
        assert got.body == kind.download(place.admin, hosted, package, version).body

    for package in kind.packages:
        for count, version in enumerate(("1.0.0", "1.1.0"), 1):
            published(place, kind, hosted, package, version)
            unless_stale(place, functools.partial(check, package, version, count))


@every_format
def test_a_group_never_mixes_upstream_into_a_hosted_package(place, kind):
    """Dependency confusion: somebody publishes a higher version of our package upstream."""
    upstream, ours = place.repository(kind), place.repository(kind)
    proxy = place.proxy(kind, upstream)
    group = place.repository(kind, "-group", members=[proxy, ours])
    for package in kind.packages:
        there = kind.proxied(upstream, package)
        published(place, kind, upstream, package, "1.9.0")
        assert kind.download(place.admin, group, there, "1.9.0").status == 200
        published(place, kind, ours, there, "1.0.0")
        for _ in place.nodes:
            if kind.has_index:
                assert kind.versions(place.admin, group, there) == {"1.0.0"}, package
            assert kind.download(place.admin, group, there, "1.0.0").status == 200
            assert kind.download(place.admin, group, there, "1.9.0").status == 404


@every_format
def test_permissions_hold(place, kind):
    """Reading is not publishing, publishing is not deleting; without credentials there is a challenge."""
    repo, package = place.repository(kind), kind.packages[0]
    reader, writer = user(place, repo, "read"), user(place, repo, "read", "write")
    stranger, nobody = user(place, "another", "read"), place.client()
    assert kind.publish(writer, repo, package, "1.0.0").status < 300
    assert kind.versions(reader, repo, package) == {"1.0.0"}
    assert kind.download(reader, repo, package, "1.0.0").status == 200
    method, path, body, headers = kind.requests(place.admin, repo, package, "1.1.0")[-1]
    for client, status in ((reader, {403}), (nobody, {401}), (stranger, {401, 403, 404})):
        response = client.repo(method, path, body, headers)
        assert response.status in status, response
        assert response.status != 401 or response.headers["WWW-Authenticate"]
    assert kind.delete(writer, repo, package, "1.0.0").status in (401, 403)
    assert kind.download(nobody, repo, package, "1.0.0").status == 401
    assert kind.download(stranger, repo, package, "1.0.0").status in (401, 403, 404)
    assert kind.versions(place.admin, repo, package) == {"1.0.0"}


@every_format
def test_a_read_only_repository_refuses_changes(place, kind):
    """With the operator's reason. Reading goes on, and other repositories do."""
    repo, other, package = place.repository(kind), place.repository(kind), kind.packages[0]
    published(place, kind, repo, package, "1.0.0")
    last = kind.requests(place.admin, repo, package, "1.1.0")[-1]  # docker has pushed the layers by then
    place.admin.must("PUT", f"/repositories/{repo}/read-only", {"reason": "moving house"})
    refused = place.admin.repo(*last)
    assert refused.status == 403 and b"moving house" in refused.body, refused
    refused = kind.delete(place.admin, repo, package, "1.0.0")
    assert refused.status == 403 and b"moving house" in refused.body, refused
    assert place.admin.api("DELETE", f"/repositories/{repo}").status == 403
    for _ in place.nodes:
        assert kind.versions(place.admin, repo, package) == {"1.0.0"}
        assert kind.download(place.admin, repo, package, "1.0.0").status == 200
    published(place, kind, other, package, "1.0.0")
    place.admin.must("DELETE", f"/repositories/{repo}/read-only")
    published(place, kind, repo, package, "1.1.0")


@every_format
def test_a_full_repository_refuses_uploads(place, kind):
    """With 507 and the quota; container clients print only the message of a 4xx. Deletions make room."""
    repo, package = place.repository(kind), kind.packages[0]
    published(place, kind, repo, package, "1.0.0")
    last = kind.requests(place.admin, repo, package, "1.1.0")[-1]  # docker has pushed the layers by then
    config = place.admin.must("GET", f"/repositories/{repo}")
    place.admin.must("PUT", f"/repositories/{repo}", {"repo": {**config["repo"], "quota": 1}})
    refused = place.admin.repo(*last)
    status = 403 if kind.name == "docker" else 507
    assert refused.status == status and b"quota of 1 byte" in refused.body, refused
    assert kind.versions(place.admin, repo, package) == {"1.0.0"}
    assert kind.delete(place.admin, repo, package, "1.0.0").status < 300
    place.admin.must("PUT", f"/repositories/{repo}", config)
    published(place, kind, repo, package, "1.1.0")


@pytest.mark.costly
@every_format
def test_retention_deletes_old_versions(place, kind):
    """All but the newest ones, with their entries in the index. Before, it says what goes and why."""
    repo, package = place.repository(kind, retention=[{"keep_versions": 1}]), kind.packages[0]
    for version in ("1.0.0", "1.1.0", "1.2.0"):
        published(place, kind, repo, package, version)
    shown = doomed(place, repo)
    if not kind.has_versions:
        assert shown == []
        return
    assert len(shown) == 2 and {row["reason"] for row in shown} == {"not among the newest 1"}, shown
    assert all(row["version"] and not row["downloaded"] for row in shown), shown
    assert kind.download(place.admin, repo, package, "1.0.0").status == 200
    # Nobody acknowledges this write to the test, so the next node may not have it yet: judge one answer.
    noted = wait_until("the download is noted", lambda: [r for r in doomed(place, repo) if r["downloaded"]])
    assert len(noted) == 1, noted
    assert kind.versions(place.admin, repo, package) == {"1.0.0", "1.1.0", "1.2.0"}
    place.run_retention()
    for _ in place.nodes:
        assert kind.versions(place.admin, repo, package) == {"1.2.0"}
        assert kind.download(place.admin, repo, package, "1.2.0").status == 200
        assert kind.download(place.admin, repo, package, "1.0.0").status == 404
    published(place, kind, repo, package, "1.3.0")
    place.run_retention()  # looks only at what has changed
    assert kind.versions(place.admin, repo, package) == {"1.3.0"}


@pytest.mark.costly
@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_versions and kind.proxy_has_versions],
                         ids=str)
def test_retention_frees_space_in_a_proxy(place, kind):
    """Old versions leave the proxy's store. Clients still get them, because the proxy fetches them again."""
    repo, package = place.repository(kind), kind.packages[0]
    proxy, name = place.proxy(kind, repo, retention=[{"keep_versions": 1}]), kind.proxied(repo, package)
    for version in ("1.0.0", "1.1.0", "1.2.0"):
        published(place, kind, repo, package, version)
        assert kind.versions(place.admin, proxy, name) >= {version}
        assert kind.download(place.admin, proxy, name, version).status == 200
    wait_until("the files are stored", lambda: len(doomed(place, proxy)) == 2)
    place.run_retention()
    assert doomed(place, proxy) == []
    for version in ("1.0.0", "1.1.0", "1.2.0"):
        assert kind.download(place.admin, proxy, name, version).status == 200
    assert kind.versions(place.admin, proxy, name) == {"1.0.0", "1.1.0", "1.2.0"}


@pytest.mark.parametrize("kind", [kind for kind in FORMATS
                                  if not (kind.has_versions and kind.proxy_has_versions)], ids=str)
def test_retention_by_versions_spares_a_proxy_that_knows_none(place, kind):
    """A proxy that cannot tell which files are versions of one package must not guess."""
    repo, package = place.repository(kind), kind.packages[0]
    proxy, name = place.proxy(kind, repo, retention=[{"keep_versions": 1}]), kind.proxied(repo, package)
    for version in ("1.0.0", "1.1.0", "1.2.0"):
        published(place, kind, repo, package, version)
        before = count_files(place)
        assert kind.download(place.admin, proxy, name, version).status == 200
        wait_until("the file is stored", lambda: count_files(place) > before)
    assert doomed(place, proxy) == []


def test_every_format_has_a_driver():
    with open(f"{ROOT}/src/formats/formats.def", encoding="utf-8") as f:
        assert {kind.name for kind in FORMATS} == set(re.findall(r"^FORMAT\((\w+)", f.read(), re.M))


@every_format
def test_a_deleted_version_can_be_restored(place, kind):
    """With its bytes and its entry in the index, as often as it was deleted."""
    repo, package = place.repository(kind, keep_deleted="7d"), kind.packages[0]
    for version in ("1.0.0", "1.1.0"):
        published(place, kind, repo, package, version)
    before = kind.download(place.admin, repo, package, "1.0.0").body
    for _ in range(2):
        assert kind.delete(place.admin, repo, package, "1.0.0").status < 300
        assert kind.versions(place.admin, repo, package) == {"1.1.0"}
        gone = place.admin.must("GET", f"/repositories/{repo}/deleted")["items"]
        assert gone, gone
        for row in gone:
            answer = place.admin.api("POST", f"/repositories/{repo}/restore", {"path": row["path"]})
            assert answer.status in (200, 404), answer  # 404: it came back with another file
        for _ in place.nodes:
            assert kind.versions(place.admin, repo, package) == {"1.0.0", "1.1.0"}
            assert kind.download(place.admin, repo, package, "1.0.0").body == before
        assert place.admin.must("GET", f"/repositories/{repo}/deleted")["items"] == []


@every_format
def test_search_finds_a_package(place, kind):
    repo, package = place.repository(kind), kind.packages[0]
    published(place, kind, repo, package, "1.0.0")
    for _ in place.nodes:
        found = place.admin.must("GET", f"/search?q=name:{kind.word(package)}+AND+repo:{repo}")
        assert found["total"] >= 1, found


@every_format
def test_a_repository_of_the_same_name_gets_nothing_of_an_old_upload(place, kind):
    """The repository is deleted and made again while an upload is under way, which belongs to the old one."""
    repo, package = place.repository(kind), kind.packages[0]
    method, path, body, headers = kind.requests(place.admin, repo, package, "1.0.0", "x" * 1000)[-1]
    headers = {"Host": "localhost", "Content-Length": len(body), "Expect": "100-continue",
               "Authorization": place.admin.clients[0].authorization, **headers}
    head = "".join(f"{name}: {value}\r\n" for name, value in headers.items())
    with socket.create_connection(("127.0.0.1", place.nodes[0].port), 30) as connection:
        connection.sendall(f"{method} {path} HTTP/1.1\r\n{head}\r\n".encode())
        wait_until_admitted(connection)
        connection.sendall(body[:len(body) // 2])
        place.admin.must("DELETE", f"/repositories/{repo}")
        place.admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": kind.name, "storage": "default"}})
        connection.sendall(body[len(body) // 2:])
        status = int(connection.recv(1000).split()[1])
    assert 400 <= status < 500, status
    for _ in place.nodes:
        assert kind.versions(place.admin, repo, package) == set()
        assert kind.download(place.admin, repo, package, "1.0.0").status == 404


@pytest.mark.parametrize("kind", [f for f in FORMATS if f.has_index], ids=str)
def test_a_group_does_not_ask_upstream_for_denied_names(place, kind):
    """People write a name as its authors do, also where the format has another spelling for comparisons."""
    theirs = place.repository(kind)
    proxy = place.proxy(kind, theirs)
    for package in kind.packages:
        published(place, kind, theirs, package, "1.0.0")
        there = kind.proxied(theirs, package)
        for denied, status in ("other", 200), (kind.named(there), 404):
            group = place.repository(kind, "-group", members=[proxy], deny_upstream=[denied])
            assert kind.download(place.admin, group, there, "1.0.0").status == status, (package, denied)


def pages(place, repo, version):
    """What the console shows about all packages in a version. Generic files have it only in their names, and
    Go's modules may have another major version."""
    for item in place.admin.must("GET", f"/repositories/{repo}/packages")["items"]:
        path = f"/repositories/{repo}/packages/{quote(item['name'])}"
        for known in place.admin.must("GET", path)["versions"]:
            if version[1:] in (known["version"] or item["name"]):
                yield place.admin.must("GET", f"{path}?version={quote(known['version'])}")


@pytest.mark.costly
@every_format
def test_packages_have_a_page(place, kind):
    """People find a package by its name, with its versions, files and how to install it, on every node and in
    groups."""
    repo = place.repository(kind)
    group = place.repository(kind, "-group", members=[repo])
    for count, package in enumerate(kind.packages, 1):
        for version in ("1.0.0", "1.1.0"):
            published(place, kind, repo, package, version)
            for _ in place.nodes:
                shown = list(pages(place, group, kind.spelled(version)))
                assert len(shown) == count, (package, shown)
                for page in shown:
                    release, = page["versions"]
                    assert release["install"] and release["by"] == "admin" and page["repository"] == repo
                    assert all(f["checksums"]["sha256"] and f["size"] for f in release["files"])
                    is_provider = release["files"][0]["path"].startswith("providers/")  # of terraform
                    expected = kind.has_manifest and not is_provider
                    assert ("dependencies" in release) == expected


@pytest.mark.parametrize("kind", [f for f in FORMATS if f.has_index], ids=str)
def test_cooldown_holds_back_what_is_new(place, kind):
    """A version that upstream published just now is not in the proxy's index, so clients choose an older one.
    Its file is a 403 with the reason, until an administrator releases it."""
    hosted, package = place.repository(kind), kind.packages[0]
    proxy, there = place.proxy(kind, hosted, cooldown={"enabled": True}), kind.proxied(hosted, package)
    place.admin.must("PUT", "/cooldown/config",
                     {"repo_types": {f"{kind}-proxy": {"minimum_allowed_age": "7d"}}})
    old = {"1.0.0"} if kind.keeps_age else set()
    for version in old:
        import_file(place.admin, kind.name, f"{hosted}/{kind.file(package, version)}",
                    kind.archive(place.admin, package, version), 1577934245000)
    published(place, kind, hosted, package, "1.1.0")
    refused = kind.download(place.admin, proxy, there, "1.1.0")
    assert refused.status == 403 and b"blocked" in refused.body and b"7d left" in refused.body, refused
    for _ in place.nodes if kind.index_is_judged else ():
        assert kind.versions(place.admin, proxy, there) == old
        assert all(kind.download(place.admin, proxy, there, version).status == 200 for version in old)
    wait_until("the version is among the blocked ones", lambda: any(
        row["repo"] == proxy for row in place.admin.must("GET", "/cooldown/blocked?size=100")["items"]))
    place.admin.must("POST", f"/repositories/{proxy}/cooldown/unblock-all")
    for _ in place.nodes:
        assert kind.download(place.admin, proxy, there, "1.1.0").status == 200
        assert kind.versions(place.admin, proxy, there) == {*old, "1.1.0"}


@pytest.mark.costly
@every_format
def test_an_explanation_tells_the_real_answer(place, kind):
    """For files that are served, missing, forbidden or blocked, before anything is cached and afterwards."""
    hosted, package = place.repository(kind), kind.packages[0]
    proxy, there = place.proxy(kind, hosted), kind.proxied(hosted, package)
    published(place, kind, hosted, package, "1.0.0")
    if kind.has_index:  # makes the signing key, which may take longer than a proxy waits on a busy machine
        assert kind.versions(place.admin, hosted, package) == {"1.0.0"}
    admin = Explaining(place.admin)
    for repo, name in ((hosted, package), (proxy, there), (proxy, there)):
        assert kind.download(admin, repo, name, "1.0.0").status == 200
        assert kind.download(admin, repo, name, "1.9.0").status == 404
    for name in kind.packages if kind.has_index and kind.index_by_name else ():
        published(place, kind, hosted, name, "1.1.0")
        assert "1.1.0" in kind.versions(admin, hosted, name)
        told = place.admin.must("GET", f"/explain?repository={hosted}&package={quote(name, safe='')}")
        assert told["status"] == 200 and unquote(told["url"]) in admin.paths, (name, told)
    stranger = Explaining(user(place, "another", "read"))
    assert kind.download(stranger, hosted, package, "1.0.0").status in (401, 403, 404)
    assert hosted not in {step.get("repository") for step in stranger.steps}
    assert stranger.steps[-1]["verdict"] == "refused"
    if not kind.has_index:
        return
    cold = place.proxy(kind, hosted, cooldown={"enabled": True})
    place.admin.must("PUT", "/cooldown/config",
                     {"repo_types": {f"{kind}-proxy": {"minimum_allowed_age": "7d"}}})
    for _ in place.nodes:
        assert kind.download(admin, cold, there, "1.0.0").status == 403
        refused = [step for step in admin.steps if step["verdict"] == "refused"]
        assert refused and "blocked" in refused[-1]["text"], admin.steps


@every_format
def test_a_block_holds_everywhere(place, kind):
    """Hosted, cached and upstream: on no node is the version in an index, and its file is a 403 with the
    reason. Changes of the block hold in the next request on any node."""
    hosted, package = place.repository(kind), kind.packages[0]
    proxy = place.proxy(kind, hosted)
    names = {hosted: package, proxy: kind.proxied(hosted, package)}
    for version in ("1.0.0", "1.1.0"):
        published(place, kind, hosted, package, version)
    assert kind.download(place.admin, proxy, names[proxy], "1.0.0").status == 200  # now it is cached
    blocks = []
    for name in set(names.values()):
        body = {"reason": "steals tokens", **kind.blocked(name, "1.0.0")}
        blocks.append(place.admin.must("POST", "/blocks", body)["id"])

    def refused(repo):
        for _ in place.nodes:
            got = kind.download(place.admin, repo, names[repo], "1.0.0")
            assert got.status == 403 and b"steals tokens" in got.body, (repo, got)
            assert kind.download(place.admin, repo, names[repo], "1.1.0").status == 200
            if kind.index_is_filtered and kind.has_index:
                assert kind.versions(place.admin, repo, names[repo]) == {"1.1.0"}, repo

    def served(repo):
        for _ in place.nodes:
            assert kind.download(place.admin, repo, names[repo], "1.0.0").status == 200, repo
            if kind.has_index:
                assert kind.versions(place.admin, repo, names[repo]) == {"1.0.0", "1.1.0"}, repo

    refused(hosted)
    refused(proxy)
    listed = place.admin.must("GET", "/cooldown/blocked?size=100")["items"]
    assert any(row["reason"] == "steals tokens" and row["repo"] == "*" for row in listed)
    for block in blocks:
        place.admin.must("PUT", f"/blocks/{block}", {"exempt": [hosted]})
    served(hosted)
    refused(proxy)
    for block in blocks:
        place.admin.must("DELETE", f"/blocks/{block}")
    served(hosted)
    served(proxy)
