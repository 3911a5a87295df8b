# SPDX-License-Identifier: Apache-2.0
"""With default settings, every way to replace a file keeps its earlier content. An undo swaps that back, and
can itself be undone."""
import hashlib
import uuid
from contextlib import closing

import pytest

from deletions import Deletions
from drivers import FORMATS
from fake_clock import Clock
from format_bench import Bench
from pantera import Node, wait_until
from replicas import select
from retention_site import import_headers
from rpm_kit import COMPS
from rpms import repodata

KINDS = {kind.name: kind for kind in FORMATS}
DIALECTS = {"dialects": {"nexus": {"enabled": True}, "artifactory": {"enabled": True}}}
PATH = "tool/1.0/tool.zip"


@pytest.fixture(scope="module")
def bench(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("overwrites")), config=DIALECTS).start()
    with closing(Bench(node, node.admin())) as made:
        made.admin.folder = str(tmp_path_factory.mktemp("packages"))
        yield made
    assert node.stop() == 0


def overwrites(admin, repo):
    """The IDs of those that can be undone, newest first."""
    return [item["id"] for item in Deletions(admin, repo).all()
            if (item["reason"], item["state"]) == ("overwrite", "kept")]


def undo(admin, repo, deletion):
    deletions = Deletions(admin, repo)
    preview = deletions.undo(deletion, dry_run=True)
    assert deletions.undo(deletion) == preview
    assert preview and not any(item["skipped"] for item in preview), preview


def check_swaps(admin, repo, seen, old):
    """`seen()` is what clients get. It was `old` before the only overwrite."""
    new = seen()
    assert new != old
    for expected in old, new, old:
        (deletion,) = overwrites(admin, repo)
        undo(admin, repo, deletion)
        assert seen() == expected
        undo(admin, repo, deletion)  # A repetition changes nothing.
        assert seen() == expected


def kept_contents(admin, repo, candidates):
    kept = {item["sha256"] for item in admin.must("GET", f"/repositories/{repo}/deleted")["items"]}
    return [text for text in candidates if hashlib.sha256(text).hexdigest() in kept]


# --- routes: each gives PATH the content of the file "draft", which is b"new" ---

def by_put(admin, repo, headers=None):
    return admin.repo("PUT", f"/{repo}/{PATH}", b"new", headers)


def by_api(admin, repo, headers=None):
    url = f"/api/v1/repositories/{repo}/artifact?path={PATH}"
    return admin.request(admin.node.api_port, "PUT", url, b"new", headers)


def by_artifactory(admin, repo, headers=None):
    return admin.repo("PUT", f"/artifactory/{repo}/{PATH}", b"new", headers)


def by_checksum(admin, repo, headers=None):
    digest = {"X-Checksum-Deploy": "true", "X-Checksum-Sha256": hashlib.sha256(b"new").hexdigest()}
    return admin.repo("PUT", f"/artifactory/{repo}/{PATH}", None, digest | (headers or {}))


def by_nexus(admin, repo, headers=None):
    return admin.repo("PUT", f"/repository/{repo}/{PATH}", b"new", headers)


def by_import(admin, repo, headers=None):
    headers = import_headers("file") | {"X-Pantera-Overwrite": "true"} | (headers or {})
    return admin.repo("PUT", f"/.import/{repo}/{PATH}", b"new", headers)


def by_nexus_form(admin, repo):
    folder, _, name = PATH.rpartition("/")
    parts = [('"raw.directory"', folder), ('"raw.asset1.filename"', name),
             ('"raw.asset1"; filename="f"', "new")]
    body = "".join(f"--b\r\nContent-Disposition: form-data; name={key}\r\n\r\n{value}\r\n"
                   for key, value in parts)
    return admin.repo("POST", f"/service/rest/v1/components?repository={repo}", f"{body}--b--\r\n".encode(),
                      {"Content-Type": "multipart/form-data; boundary=b"})


def by_webdav_copy(admin, repo):
    return admin.repo("COPY", f"/{repo}/draft", None, {"Destination": f"/{repo}/{PATH}"})


def by_webdav_move(admin, repo):
    return admin.repo("MOVE", f"/{repo}/draft", None, {"Destination": f"/{repo}/{PATH}"})


def by_artifactory_move(admin, repo):
    return admin.repo("POST", f"/artifactory/api/move/{repo}/draft?to=/{repo}/{PATH}")


def by_promotion(admin, repo):
    admin.put_repo(f"{repo}-staging")
    admin.put(f"/{repo}-staging/{PATH}", b"new")
    return admin.api("POST", f"/repositories/{repo}-staging/copy", {"to": repo, "path": PATH, "move": True})


PUTS = [by_put, by_api, by_artifactory, by_checksum, by_nexus, by_import]
ROUTES = [*PUTS, by_nexus_form, by_webdav_copy, by_webdav_move, by_artifactory_move, by_promotion]


def files_with_draft(bench, **keys):
    repo = bench.repository("file", **keys)
    bench.admin.put(f"/{repo}/{PATH}", b"old")
    bench.admin.put(f"/{repo}/draft", b"new")
    return repo


@pytest.mark.parametrize("route", ROUTES)
def test_every_route_keeps_what_it_replaces(bench, route):
    admin, repo = bench.admin, files_with_draft(bench)
    properties = f"/repositories/{repo}/properties?path={PATH}"
    admin.must("PATCH", properties, {"set": {"os": ["linux", "mac"], "approved": "yes"}})

    def seen():
        return admin.get(f"/{repo}/{PATH}").body, admin.must("GET", properties)

    old = seen()
    assert (response := route(admin, repo)).status < 300, response
    check_swaps(admin, repo, seen, old)


@pytest.mark.parametrize(("route", "kind"), [(route, "file") for route in PUTS]
                         + [(route, "maven") for route in (by_put, by_artifactory, by_nexus)])
def test_every_put_obeys_its_conditions(bench, route, kind):
    admin, repo = bench.admin, bench.repository(kind, **({"redeploy": "allow"} if kind == "maven" else {}))
    etag = f'"{hashlib.sha256(b"old").hexdigest()}"'
    admin.put(f"/{repo}/draft", b"new")
    assert route(admin, repo, {"If-Match": etag}).status == 412
    admin.put(f"/{repo}/{PATH}", b"old")
    for condition in {"If-None-Match": "*"}, {"If-Match": f'"{"0" * 64}"'}:
        assert route(admin, repo, condition).status == 412
        assert admin.get(f"/{repo}/{PATH}").body == b"old"
    assert route(admin, repo, {"If-Match": etag}).status < 300
    assert admin.repo("DELETE", f"/{repo}/{PATH}").status == 204
    assert route(admin, repo, {"If-None-Match": "*"}).status < 300


# --- formats ---

@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_every_format_rejects_other_content_or_keeps_the_old(bench, kind):
    """Docker moves a tag instead, and Hugging Face adds a commit."""
    keys = {"redeploy": "allow"} if kind.name in ("maven", "gradle", "helm") else {}
    admin, repo, package = bench.admin, bench.repository(kind.name, **keys), kind.packages[0]

    def seen():
        """A chart's index has its digest."""
        index = kind.index(admin, repo, package).body if kind.name == "helm" else b""
        return (kind.download(admin, repo, package, "1.0.0").body,
                [line for line in index.splitlines() if b"generated" not in line])

    for version in "1.0.0", "1.1.0":
        assert kind.publish(admin, repo, package, version, "old").status < 300
    old = seen()
    assert not Deletions(admin, repo).all()
    kind.publish(admin, repo, package, "1.0.0", "new")
    if keys or kind.name == "file":
        check_swaps(admin, repo, seen, old)
    else:
        assert (seen() == old or kind.name == "docker") and not overwrites(admin, repo)


def test_a_chart_in_a_long_index_is_swapped_alone(bench):
    """Uploads append to a long index, instead of writing it again."""
    admin, repo, helm = bench.admin, bench.repository("helm", redeploy="allow"), KINDS["helm"]
    tails = "SELECT 1 FROM document_tail t JOIN repository r ON r.id = t.repo_id WHERE r.name = ?"
    versions = set()
    while len(select(bench.node, tails, repo)) < 2:
        versions.add(version := f"1.0.{len(versions)}")
        assert helm.publish(admin, repo, "lib", version, "old").status < 300
    old = helm.download(admin, repo, "lib", version).body
    assert helm.publish(admin, repo, "lib", version, "new").status < 300
    assert helm.publish(admin, repo, "lib", "2.0.0").status < 300

    undo(admin, repo, *overwrites(admin, repo))
    assert helm.download(admin, repo, "lib", version).body == old
    assert hashlib.sha256(old).hexdigest().encode() in helm.index(admin, repo, "lib").body
    assert helm.versions(admin, repo, "lib") == versions | {"2.0.0"}


def test_rpm_lists_the_earlier_groups_again(bench):
    admin, repo = bench.admin, bench.repository("rpm")
    for text in COMPS, COMPS.replace(b"Our", b"All"):
        admin.put(f"/{repo}/comps.xml", text)
    check_swaps(admin, repo, lambda: repodata(admin, repo)["group"], COMPS)


def test_hex_documentation_is_swapped_without_its_release(bench):
    admin, repo = bench.admin, bench.repository("hexpm")
    release = f"/{repo}/api/packages/lib/releases/1.0.0"
    assert KINDS["hexpm"].publish(admin, repo, "lib", "1.0.0").status < 300
    for text in b"old", b"newer":
        assert admin.repo("POST", f"{release}/docs", text).status == 201
    retired = admin.repo("POST", f"{release}/retire", b'{"reason": "security"}',
                         {"Content-Type": "application/json"})
    assert retired.status < 300, retired
    index = admin.get(f"/{repo}/packages/lib").body
    check_swaps(admin, repo, lambda: admin.get(f"/{repo}/docs/lib-1.0.0.tar.gz").body, b"old")
    assert admin.get(f"/{repo}/packages/lib").body == index


def test_maven_snapshots_are_kept_but_not_their_indexes(bench):
    admin, repo = bench.admin, bench.repository("maven")
    url = f"/{repo}/com/acme/lib/1.0-SNAPSHOT/lib-1.0-SNAPSHOT.jar"
    for text in b"old", b"new":
        admin.put(url, text)
        admin.put(f"{url}.sha1", hashlib.sha1(text).hexdigest().encode())
        for index in "com/acme/lib/maven-metadata.xml", "archetype-catalog.xml":
            admin.put(f"/{repo}/{index}", b"<metadata><!-- %s --></metadata>" % text)
    check_swaps(admin, repo, lambda: (admin.get(url).body, admin.get(f"{url}.sha1").body.decode()),
                (b"old", hashlib.sha1(b"old").hexdigest()))


# --- what is kept ---

def test_retries_caches_and_repositories_that_keep_nothing_leave_no_record(bench):
    admin, plain = bench.admin, files_with_draft(bench)
    admin.put(f"/{plain}/{PATH}", b"old")
    others = [files_with_draft(bench, build_cache=True, quota=1000),
              files_with_draft(bench, keep_deleted="0d")]
    for repo in others:
        admin.put(f"/{repo}/{PATH}", b"new")
    proxy = bench.proxy("file", expiring_paths=["latest"])
    bench.up.files["latest"] = b"old"
    admin.get(f"/{proxy}/latest")
    bench.up.files["latest"] = b"new"
    wait_until("the copy is replaced", lambda: admin.get(f"/{proxy}/latest").body == b"new")
    for repo in plain, proxy, *others:
        assert not Deletions(admin, repo).all()


def test_a_checksum_file_returns_with_its_file(bench):
    admin, repo = bench.admin, bench.repository("file")
    urls = [f"/{repo}/latest.zip{suffix}" for suffix in ("", ".sha256", ".asc")]
    for text in b"old", b"new":
        for url in urls:
            admin.put(url, text + url.encode())
    check_swaps(admin, repo, lambda: [admin.get(url).body[:3] for url in urls], [b"old"] * 3)


def test_frequent_overwrites_keep_the_oldest_and_the_newest(make_bench, tmp_path):
    clock = Clock(tmp_path)
    bench = make_bench(env=clock.env)
    repo, builds = bench.repository("file"), [b"build %d" % number for number in range(16)]

    def upload(texts):
        for text in texts:
            bench.admin.put(f"/{repo}/latest", text)
        return [builds.index(text) for text in kept_contents(bench.admin, repo, builds)]

    assert upload(builds[:6]) == [0, 4]
    assert len(Deletions(bench.admin, repo).all()) == 2
    bench.skip_days(clock, 1)
    assert upload(builds[5:10]) == [0, 5, 8]  # Build 5 was there for a day, although it was sent again.

    undo(bench.admin, repo, overwrites(bench.admin, repo)[0])
    assert upload(builds[10:]) == [0, 5, 8, 9, 14]  # Someone has chosen between builds 8 and 9.

    bench.skip_days(clock, 9)
    wait_until("the copies expire", lambda: not select(bench.node, "SELECT 1 FROM deleted_artifact"))
    assert select(bench.node, "SELECT refs FROM blob") == [(1,)]
    assert not select(bench.node, "SELECT 1 FROM overwritten_file")


def test_kept_content_does_not_count_for_the_quota(bench):
    admin, repo = bench.admin, bench.repository("file", quota=1000)
    for letter in b"a", b"b":
        admin.put(f"/{repo}/{PATH}", letter * 900)
    check_swaps(admin, repo, lambda: admin.get(f"/{repo}/{PATH}").body, b"a" * 900)
    assert Deletions(admin, repo).sizes() == {"size": 900, "artifact_count": 1, "deleted_size": 900}


def test_one_request_id_makes_one_deletion_and_one_overwrite(bench):
    admin, repo, request = bench.admin, bench.repository("file"), {"X-Request-Id": uuid.uuid4().hex}
    for name in "abcd":
        admin.put(f"/{repo}/{name}", b"old")
    for method, name in ("PUT", "a"), ("DELETE", "b"), ("PUT", "c"), ("DELETE", "d"):
        body = b"new" if method == "PUT" else None
        assert admin.repo(method, f"/{repo}/{name}", body, request).status < 300
    assert [(item["reason"] == "overwrite", item["files"]) for item in Deletions(admin, repo).all()] == [
        (False, 2), (True, 2)]


def test_an_undo_respects_a_later_write_policy(bench):
    admin, repo = bench.admin, files_with_draft(bench)
    by_put(admin, repo)
    bench.configure(repo, write_policy="once")
    (outcome,) = Deletions(admin, repo).undo(*overwrites(admin, repo))
    assert "write_policy" in outcome["reason"] and admin.get(f"/{repo}/{PATH}").body == b"new"


def test_commands_say_how_to_undo_an_overwrite(bench, tmp_path):
    admin, cli, repo = bench.admin, bench.cli, bench.repository("file")
    files = [tmp_path / name for name in ("a.txt", "b.txt")]
    for text in "old", "new":
        for file in files:
            file.write_text(text)
        cli("file", "upload", repo, *map(str, files))
    (deletion,) = overwrites(admin, repo)
    assert f"to undo the overwrite in '{repo}', run `pantera deletion undo {deletion}`" in cli.err
    assert "a.txt, ... (overwritten)" in cli("deletion", "list", repo)
    copy = admin.must("GET", f"/repositories/{repo}/deleted")["items"][0]
    cli("repo", "restore", repo, copy["path"], "--id", str(copy["id"]), code=1)
    assert f"pantera deletion undo {deletion}" in cli.err

    cli("deletion", "undo", str(deletion))
    assert f"`pantera deletion undo {overwrites(admin, repo)[0]}`" in cli.err
    assert [admin.get(f"/{repo}/{file.name}").body for file in files] == [b"old"] * 2


def test_any_node_swaps_content_in_a_bucket(make_cluster, s3, s3_prefix):
    nodes = make_cluster(s3.storage(s3_prefix), {"gc": {"interval": "100ms", "grace": "1s"}}).nodes
    admin = nodes[0].admin()
    admin.put_repo("files")
    for number, text in enumerate((b"old", b"brief", b"newer", b"new")):
        admin.at(nodes[number % 3]).put(f"/files/{PATH}", text)
    wait_until("the brief content is collected", lambda: len(select(nodes[0], "SELECT 1 FROM blob")) == 3
               and not select(nodes[0], "SELECT 1 FROM garbage"))
    Deletions(admin, "files").purge(overwrites(admin, "files")[0])
    check_swaps(admin.at(nodes[1]), "files",
                lambda: [admin.at(node).get(f"/files/{PATH}").body for node in nodes], [b"old"] * 3)
