# SPDX-License-Identifier: Apache-2.0
"""Every index can be rebuilt from the files, in every format, and a lost one never prevents a change.

Each test publishes into repositories of its own, and then loses or damages every object that the server has
written for them."""
import gzip
import http.client
import io
import json
import os
import re
import zipfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from backups import wait_job
from compat_releases import RELEASES
from deb_kit import Apt, small_deb, source_package
from deb_kit import packages as deb_packages
from drivers import FORMATS, SIMPLE_JSON
from npm_clients import Home
from npm_kit import api_token, tgz
from oci import EMPTY, manifest, push_blob, push_image, push_manifest, referrers, sha
from pantera import PASSWORD, Cluster, Node, import_file, wait_until
from places import Place
from pydist import Tools, index, wheel
from pypi_kit import form
from replicas import select

every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)
KINDS = {kind.name: kind for kind in FORMATS}
VERSIONS = ("1.0.0", "1.1.0")
# These formats compute their lists of versions from the rows.
WITHOUT_INDEX = {"file", "maven", "gradle", "docker", "go"}
ADVICE = b"pantera check --repair"


def lose(path):
    os.unlink(path)


def damage(path):
    """Changes one bit and keeps the size, so that most documents can still be parsed."""
    with open(path, "r+b") as f:
        data = bytearray(f.read()) or bytearray(1)
        data[len(data) // 2] ^= 1
        f.seek(0)
        f.write(data)


every_harm = pytest.mark.parametrize("harm", [damage, pytest.param(lose, marks=pytest.mark.long)],
                                     ids=lambda f: f.__name__)


class DamageablePlace(Place):
    """Nodes whose objects a test can reach."""

    def __init__(self, nodes, folder):
        super().__init__(nodes, folder)
        self.harmed = set()

    def objects(self, repo, like="%", hidden=True):
        """The objects of the repository's rows. Docker's layers are hidden too, but they are uploads."""
        query = ("SELECT DISTINCT b.key FROM artifact a JOIN blob b ON b.id = a.blob_id "
                 "JOIN repository r ON r.id = a.repo_id WHERE r.name = ? AND a.path LIKE ? "
                 "AND (a.doc IS NULL) = ? AND a.path NOT LIKE '%/_blobs/%'")
        keys = [key for key, in select(self.nodes[0], query, repo, like, hidden)]
        store = self.nodes[0].config.get("storage", {}).get("path") or self.store()
        return [os.path.join(store, key) for key in keys]

    def store(self):
        (found,) = [at for at, folders, _ in os.walk(self.nodes[0].data)
                    if "blobs" in folders and any(len(n) == 2 for n in os.listdir(f"{at}/blobs"))]
        return found

    def harm(self, how, repo, like="%", hidden=True):
        """Returns the number of objects. Repositories share objects with equal bytes."""
        paths = self.objects(repo, like, hidden)
        for path in set(paths) - self.harmed:
            how(path)
        self.harmed |= set(paths)
        return len(paths)

    def check(self, **options):
        job = self.admin.must("POST", "/check", options, status=(202,))
        return wait_job(self.nodes, job["id"], self.admin.clients[0].authorization)["progress"]

    def repair(self):
        """Repairs everything. Returns {(repository, package): what was not recovered}."""
        progress = self.check(repair=True)
        assert "lost" not in progress, progress
        again = self.check()
        assert not {"missing", "damaged"} & set(again), again
        return {(n["repository"], n["package"]): n["note"] for n in progress.get("notes", ())}


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("rebuild")
    node = Node(str(folder / "node")).start()
    yield DamageablePlace([node], folder)
    assert node.stop() == 0


class Recording:
    """A client that keeps what it reads, without the values that a rebuild may change."""
    VARYING = re.compile(r'\d{4}-\d\d-\d\d[T ][\d:.]+(Z|\+00:00| UTC)|\b1\d{9}(\d{3})?\b'
                         r'|"(_rev|tarballUrl)":"[^"]*"')

    def __init__(self, client):
        self.client, self.folder, self.texts = client, client.folder, {}

    def repo(self, method, path, *args, **kw):
        response = self.client.repo(method, path, *args, **kw)
        body = gzip.decompress(response.body) if response.body[:2] == b"\x1f\x8b" else response.body
        if path.endswith("repomd.xml") or b"\0" in body or not is_text(body):
            return response  # such answers contain digests or signatures of the dates
        # Composer's index leaves out a time that is equal to the one before it.
        text = re.sub(r'127\.0\.0\.1:\d+|,"[a-z-]*time":""', "", self.VARYING.sub("", body.decode()))
        self.texts[re.sub(r"[0-9a-f]{64}", "", path)] = text
        return response


def is_text(data):
    return data.decode(errors="ignore").encode() == data


def packages_of(kind):
    """An ordinary and an unusual name."""
    return kind.packages[0], kind.packages[-1]


def seen(site, kind, repo):
    """All that the driver sees of a repository."""
    client = Recording(site.admin)
    versions = {package: kind.versions(client, repo, package) for package in packages_of(kind)}
    files = {(package, version): kind.download(site.admin, repo, package, version).body
             for package in packages_of(kind) for version in VERSIONS}
    return versions, files, client.texts


def repair_of_all_formats(site, harm):
    """{format: (before, after, objects)}. Half of the repositories are read-only, the others are full."""
    repos = {kind: site.filled(kind, packages_of(kind), VERSIONS) for kind in FORMATS}
    before = {kind: seen(site, kind, repo) for kind, repo in repos.items()}
    for number, (kind, repo) in enumerate(repos.items()):
        if (number + (harm is lose)) % 2:
            site.admin.must("PUT", f"/repositories/{repo}/read-only", {})
        else:
            site.admin.must("PUT", f"/repositories/{repo}",
                            {"repo": {"type": kind.name, "storage": "default", "quota": 1}})
    objects = {kind: site.harm(harm, repo) for kind, repo in repos.items()}
    site.repair()
    return {kind: (before[kind], seen(site, kind, repo), objects[kind]) for kind, repo in repos.items()}


@pytest.fixture(scope="module", params=[lose, pytest.param(damage, marks=pytest.mark.long)],
                ids=lambda f: f.__name__)
def repaired(request, site):
    return repair_of_all_formats(site, request.param)


def assert_the_same(kind, before, after, objects):
    assert objects or kind.name in WITHOUT_INDEX
    assert all(versions == set(VERSIONS) for versions in before[0].values())
    assert after[0] == before[0]
    assert after[1] == before[1]
    assert after[2] == before[2]


@every_format
def test_repair_rebuilds_every_index(repaired, kind):
    """Also in read-only and full repositories. A second check finds nothing."""
    assert_the_same(kind, *repaired[kind])


def change_over_lost_indexes(site, kind, harm):
    package, other = packages_of(kind)
    repo = site.filled(kind, [package, other], VERSIONS)
    site.harm(harm, repo)
    # With the usual content, the new index could share an object that an earlier case has damaged.
    assert kind.publish(site.admin, repo, package, "1.2.0", repo).status < 300
    assert kind.versions(site.admin, repo, package) == {*VERSIONS, "1.2.0"}
    site.harm(harm, repo)
    assert kind.delete(site.admin, repo, other, "1.0.0").status < 300
    assert kind.versions(site.admin, repo, other) == {"1.1.0"}
    return repo


@pytest.mark.costly
@every_harm
@every_format
def test_a_lost_index_prevents_no_change(site, kind, harm):
    """Publishing and deleting need no repair, and keep the other versions."""
    change_over_lost_indexes(site, kind, harm)


@pytest.mark.long
def test_rebuilds_in_a_cluster(tmp_path):
    """Each request goes to the next node."""
    cluster = Cluster(tmp_path / "cluster").start()
    try:
        site = DamageablePlace(cluster.nodes, tmp_path)
        for harm in lose, damage:
            for kind, result in repair_of_all_formats(site, harm).items():
                assert_the_same(kind, *result)
        for kind in FORMATS:
            change_over_lost_indexes(site, kind, lose)
        site.repair()
    finally:
        cluster.stop()


@pytest.mark.parametrize("kind, harm", [
    pytest.param(kind, harm, id=f"{kind}-{harm.__name__}", marks=[pytest.mark.long] * (harm is damage))
    for kind in FORMATS for harm in (lose, damage)
    # The node sends the first index of helm and rpm as it is stored, so it does not notice a wrong bit.
    if kind.name not in WITHOUT_INDEX and not (harm is damage and kind.name in ("helm", "rpm"))])
def test_a_client_learns_what_to_do(site, kind, harm):
    """Reading rebuilds nothing, because a backup may still have the yanks."""
    repo = site.filled(kind, kind.packages[:1], VERSIONS)
    site.harm(harm, repo)
    paths = {"deb": "dists/stable/main/binary-amd64/Packages.gz", "rpm": "repodata/repomd.xml",
             "conda": "noarch/repodata.json"}
    response = (site.admin.repo("GET", f"/{repo}/{paths[kind.name]}") if kind.name in paths
                else kind.index(site.admin, repo, kind.packages[0]))
    assert response.status == (404 if kind.name == "rpm" else 500) and ADVICE in response.body, response


@pytest.mark.long
@every_harm
@pytest.mark.parametrize("name", ["npm", "cargo", "helm"])
def test_a_proxy_fetches_a_lost_index_again(site, name, harm):
    kind = KINDS[name]
    proxy = site.proxy(kind, site.filled(kind, ["lib"], VERSIONS))
    assert kind.versions(site.admin, proxy, "lib") == set(VERSIONS)
    assert site.harm(harm, proxy)
    site.repair()
    assert kind.versions(site.admin, proxy, "lib") == set(VERSIONS)


def test_the_report_names_a_package_that_may_have_lost_a_yank(site):
    site.repair()
    repo = site.filled(KINDS["pypi"], ["lib"], VERSIONS)
    site.admin.must("POST", f"/pypi/{repo}/lib/1.0.0/yank", {})
    site.harm(lose, repo)
    cli = site.cli
    cli("check", "--repair")
    assert re.search(rf"{repo}/lib: the following data.*could not be recovered.*yanks", cli.err), cli.err


def test_a_change_that_rebuilds_is_reported_by_the_next_repair(site):
    kind = KINDS["cargo"]
    repo = site.filled(kind, ["lib"], VERSIONS)
    site.harm(lose, repo)
    site.publish(kind, repo, "lib", "1.2.0")
    assert re.search(rf"repository '{repo}' was rebuilt.*yanks", site.nodes[0].log().decode())
    assert [n["package"] for n in site.check()["notes"] if n["repository"] == repo] == ["lib"]
    assert "yanks" in site.repair()[repo, "lib"]
    assert (repo, "lib") not in site.repair()


def test_dates_and_publishers_stay(site):
    """The cooldown counts from these dates."""
    repo = site.repository(KINDS["npm"])
    import_file(site.admin, "npm", f"{repo}/lib-1.0.0.tgz", tgz("lib", "1.0.0"), 1500000000123)
    site.admin.must("PUT", "/roles/writer", {"permissions": {repo: ["read", "write"]}})
    site.admin.must("PUT", "/users/ann", {"pass": PASSWORD, "roles": ["writer"]})
    ann = site.client(user="ann", password=PASSWORD)
    assert KINDS["npm"].publish(ann, repo, "lib", "1.1.0").status == 201
    before = site.admin.repo("GET", f"/{repo}/lib").json()
    site.harm(lose, repo)
    site.repair()
    after = site.admin.repo("GET", f"/{repo}/lib").json()
    assert after["time"]["1.0.0"] == before["time"]["1.0.0"] == "2017-07-14T02:40:00.123Z"
    assert after["time"]["1.1.0"] >= before["time"]["1.1.0"]
    assert after["versions"] == before["versions"] and "ann" in json.dumps(after["versions"]["1.1.0"])


def test_a_lost_file_is_left_out_and_comes_back_with_its_upload(site):
    kind = KINDS["terraform"]
    package, repo = kind.packages[0], site.repository(kind)
    uploads = [kind.requests(site.admin, repo, package, version, "only here")[0] for version in VERSIONS]
    assert [site.admin.repo(*upload).status for upload in uploads] == [201, 201]
    site.harm(damage, repo, f"{package}/1.0.0/%", hidden=False)
    site.harm(lose, repo)
    progress = site.check(repair=True)
    (note,) = [n["note"] for n in progress["notes"] if n["repository"] == repo]
    assert progress["lost"] == 1 and f"'{kind.file(package, '1.0.0')}' was skipped" in note
    assert kind.versions(site.admin, repo, package) == {"1.1.0"}
    assert site.admin.repo(*uploads[0]).status == 201
    assert kind.versions(site.admin, repo, package) == set(VERSIONS)
    site.repair()


def late_objects_of_all_formats(site, kinds=FORMATS):
    """Takes away the indexes, and the files of one version of a package and of both versions of another.
    The files return after a first repair. Returns {format: (repository, versions meanwhile)}."""
    site.repair()
    repos, late = {kind: site.repository(kind) for kind in kinds}, {}
    for kind, repo in repos.items():
        some, every = packages_of(kind)
        kind.publish(site.admin, repo, some, "1.1.0", f"early {repo}")
        early = set(site.objects(repo, hidden=False))
        for package, version in (some, "1.0.0"), (every, "1.0.0"), (every, "1.1.0"):
            assert kind.publish(site.admin, repo, package, version, f"late {repo}").status < 300
        late |= {path: f"{path}.late" for path in set(site.objects(repo, hidden=False)) - early}
    for path, aside in late.items():
        os.rename(path, aside)
    for repo in repos.values():
        site.harm(lose, repo)
    for _ in "the rebuild", "a repair that comes too early":
        assert site.check(repair=True)["lost"]
    meanwhile = {kind: (repo, kind.versions(site.admin, repo, packages_of(kind)[0]))
                 for kind, repo in repos.items()}
    for path, aside in late.items():
        os.rename(aside, path)
    return meanwhile


@pytest.fixture(scope="module")
def relisted(tmp_path_factory):
    """A node of its own, because other tests share objects with equal bytes."""
    folder = tmp_path_factory.mktemp("relist")
    node = Node(str(folder / "node")).start()
    site = DamageablePlace([node], folder)
    meanwhile = late_objects_of_all_formats(site)
    assert "the index entry of" in str(site.check())
    for repo, _ in meanwhile.values():
        site.admin.must("PUT", f"/repositories/{repo}/read-only", {})
    site.repair()
    assert "lost" not in site.check()
    yield site, meanwhile
    assert node.stop() == 0


@pytest.mark.costly
@every_format
def test_versions_are_listed_again_when_their_objects_arrive(relisted, kind):
    site, meanwhile = relisted
    repo, versions = meanwhile[kind]
    assert versions == {"1.1.0"} or kind.name in WITHOUT_INDEX | {"huggingface"}
    for package in packages_of(kind):
        assert kind.versions(site.admin, repo, package) == set(VERSIONS)
        assert kind.download(site.admin, repo, package, "1.0.0").status == 200
    assert not site.objects(repo, ".unlisted/%")


@pytest.mark.long
def test_a_repair_names_the_versions_that_an_old_release_left_out(tmp_path):
    node = Node(str(tmp_path / "node"))
    old = next(release for release in RELEASES if release.version == "0.5.0")
    node.program, kinds = old.program, [kind for kind in FORMATS if kind.name in old.formats]
    try:
        meanwhile = late_objects_of_all_formats(DamageablePlace([node.start()], tmp_path), kinds)
        node.stop()
        node.program = None
        site = DamageablePlace([node.start()], tmp_path)
        for kind, (repo, _) in meanwhile.items():
            if kind.name in WITHOUT_INDEX | {"huggingface"}:
                site.admin.must("DELETE", f"/repositories/{repo}")
        for kind, (repo, _) in meanwhile.items():
            if kind.name in WITHOUT_INDEX | {"huggingface"}:
                continue
            some, every = packages_of(kind)
            for package, versions in (some, ["1.0.0"]), (every, VERSIONS):
                assert "upload the file again" in str(site.check(repair=True, quick=True)), kind
                for version in versions:
                    assert kind.publish(site.admin, repo, package, version, f"late {repo}").status < 300, kind
                assert kind.versions(site.admin, repo, package) == set(VERSIONS)
        site.repair()
    finally:
        node.stop()


def test_listing_a_late_version_keeps_later_changes(site):
    kind = KINDS["pypi"]
    repo = site.filled(kind, ["late"], VERSIONS)
    site.publish(kind, repo, "late", "1.2.0")
    (back,), (gone,) = (site.objects(repo, f"late/{version}/%", hidden=False) for version in VERSIONS)
    os.rename(back, f"{back}.late")
    lose(gone)
    site.harm(lose, repo)
    site.check(repair=True)
    site.admin.must("POST", f"/pypi/{repo}/late/1.2.0/yank", {})
    site.admin.must("DELETE", f"/repositories/{repo}/artifacts",
                    {"path": kind.file("late", "1.1.0"), "force": True})
    os.rename(f"{back}.late", back)
    site.repair()
    files = site.admin.repo("GET", f"/{repo}/simple/late/", headers=SIMPLE_JSON).json()["files"]
    assert {re.search(r"1\.\d\.0", f["filename"])[0]: bool(f.get("yanked")) for f in files} == {
        "1.0.0": False, "1.2.0": True}
    assert not site.objects(repo, ".unlisted/%")


def test_a_package_whose_files_and_index_are_lost_can_be_deleted(site):
    for name in "npm", "pypi", "cargo":
        repo = site.filled(KINDS[name], ["all-lost"], VERSIONS)
        site.harm(lose, repo, hidden=False)
        site.harm(lose, repo)
        site.admin.must("DELETE", f"/repositories/{repo}/packages", {"path": "all-lost"})
    site.repair()


# --- what the drivers do not publish ---

def test_a_lost_file_of_a_model_comes_back_with_an_import(site):
    kind, package = KINDS["huggingface"], "acme/lost"
    repo, data = site.filled(kind, [package], VERSIONS), kind.archive(site.admin, package, "1.0.0")
    assert site.harm(lose, repo, kind.file(package, "1.0.0"), hidden=False)
    assert kind.publish_file(site.admin, repo, package, "1.0.0", data).status < 300
    assert kind.download(site.admin, repo, package, "1.0.0").body == data


def test_deb_packages_stay_in_their_suites(site, tmp_path):
    repo = site.repository(KINDS["deb"])
    uploads = [("?suite=stable", small_deb("lib", "1")), ("?suite=testing", small_deb("lib", "1")),
               ("?suite=testing&component=contrib", small_deb("lib", "2")),
               ("dists/stable/main/Contents-amd64", b"usr/bin/lib admin/lib\n"),
               *((f"dists/testing/main/{name}", data)
                 for name, data in source_package(tmp_path, "1.0-1").items())]
    for path, data in uploads:
        assert site.admin.repo("PUT", f"/{repo}/{path}", data).status == 201

    def releases():
        return [site.admin.repo("GET", f"/{repo}/dists/{suite}/Release").body.split(b"SHA256:")[1]
                for suite in ("stable", "testing")]

    before = releases()
    site.harm(lose, repo)
    assert not [key for key in site.repair() if key[0] == repo]
    assert releases() == before and b"Sources" in before[1] and b"Contents" in before[0]
    assert deb_packages(site.admin, "testing", "contrib/binary-amd64", repo) == [("lib", "2")]


@pytest.mark.long
@pytest.mark.parametrize("name, like", [("gem", ".suites/told/%")] + [
    (name, like) for name in ("deb", "rpm", "conda", "cran", "gem")
    for like in (".suites/state.json", ".suites/shards/%", ".packages/%")])
def test_a_single_part_of_a_suite_is_lost(site, name, like):
    kind = KINDS[name]
    repo = site.filled(kind, kind.packages[:2], VERSIONS)
    assert site.harm(lose, repo, like)
    site.publish(kind, repo, kind.packages[0], "1.2.0")
    assert kind.versions(site.admin, repo, kind.packages[0]) == {*VERSIONS, "1.2.0"}
    if name == "gem":
        lines = site.admin.repo("GET", f"/{repo}/versions").body.decode().split("---\n")[1].splitlines()
        listed = {(line.split()[0], v) for line in lines for v in line.split()[1].split(",")}
        assert listed == {(p, v) for p in kind.packages[:2] for v in VERSIONS} | {("lib", "1.2.0")}
    else:
        assert kind.versions(site.admin, repo, kind.packages[1]) == set(VERSIONS)


@pytest.mark.long
def test_the_log_says_why_an_index_broke_off(site):
    kind, node = KINDS["deb"], site.nodes[0]
    repo = site.filled(kind, kind.packages[:1], VERSIONS)
    assert site.harm(lose, repo, ".suites/shards/%")
    path = f"/{repo}/dists/stable/main/binary-amd64/Packages.gz"
    with pytest.raises(http.client.IncompleteRead):
        node.admin().repo("GET", path)
    wait_until("the reason", lambda: any(path.encode() in line and b'"error.code"' in line
                                         for line in node.log().splitlines()))


@pytest.mark.parametrize("suites, found", [(["stable"], "stable"), (["stable", "testing"], "recovered")])
def test_a_deb_package_without_a_mark_is_never_promoted(site, suites, found):
    """Earlier releases did not record the suite in a row."""
    repo = site.repository(KINDS["deb"])
    for version, suite in enumerate(suites):
        assert site.admin.repo("PUT", f"/{repo}/?suite={suite}", small_deb("lib", version)).status == 201
    mark = f"lib/{version}/lib_{version}_all.deb.{suite}%main.place"
    site.admin.must("DELETE", f"/repositories/{repo}/artifacts", {"path": mark, "force": True})
    site.harm(lose, repo)
    notes = site.repair()
    assert deb_packages(site.admin, found, repo=repo) == [("lib", str(version))]
    assert ("recovered/main" in notes.get((repo, "lib"), "")) == (found == "recovered")


def test_a_suite_without_packages_stays(site):
    kind = KINDS["deb"]
    repo = site.filled(kind, ["lib"], VERSIONS)
    assert site.admin.repo("PUT", f"/{repo}/?suite=old", small_deb("gone", "1")).status == 201
    assert kind.delete(site.admin, repo, "gone", "1").status < 300
    assert site.harm(lose, repo, "dists/%")
    site.repair()
    assert deb_packages(site.admin, "old", repo=repo) == []
    assert kind.versions(site.admin, repo, "lib") == set(VERSIONS)


@pytest.mark.long
@pytest.mark.parametrize("name", ["deb", "helm"])
def test_more_packages_than_one_step_takes(site, name):
    """A set of indexes takes 256 changed packages, and a turn of the loop lists 256 rows."""
    kind, names = KINDS[name], [f"p{n}x" for n in range(270)]
    repo, token = site.repository(kind), site.admin.clients[0].authorization.split()[1]
    with ThreadPoolExecutor(8) as pool:
        uploads = pool.map(lambda p: kind.publish(site.client(token=token), repo, p, "1.0.0"), names)
        assert {response.status for response in uploads} == {201}
    site.harm(lose, repo)
    site.repair()
    listed = (str(deb_packages(site.admin, "stable", repo=repo)) if name == "deb"
              else kind.index(site.admin, repo, "").body.decode())
    assert set(re.findall(r"p\d+x", listed)) == set(names)


def jar_of_plugin(name):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as z:
        z.writestr("META-INF/maven/plugin.xml", f"<plugin><name>It</name><artifactId>{name}</artifactId>"
                                                "<goalPrefix>it</goalPrefix></plugin>")
    return out.getvalue()


def test_smaller_documents(site):
    """Referrers, prefixes of plugins, settings of binary packages, and files that came out of an archive."""
    admin, paths = site.admin, []

    def put(path, data, method="PUT", headers=None):
        assert admin.repo(method, path, data, headers).status < 300

    docker = site.repository(KINDS["docker"])
    image = push_image(admin, f"{docker}/lib", "1")
    config = dict(push_blob(admin, f"{docker}/lib", EMPTY), mediaType="application/vnd.oci.empty.v1+json")
    subject = {"mediaType": json.loads(image)["mediaType"], "digest": sha(image), "size": len(image)}
    push_manifest(admin, f"{docker}/lib", manifest(config, [], subject=subject, artifactType="a/b"))
    assert referrers(admin, f"{docker}/lib", sha(image)).json()["manifests"]
    paths.append(f"/v2/{docker}/lib/referrers/{sha(image)}")

    maven = site.repository(KINDS["maven"])
    put(f"/{maven}/org/a/it-plugin/1/it-plugin-1.jar", jar_of_plugin("it-plugin"))
    put(f"/{maven}/org/a/maven-metadata.xml",
        b"<metadata><plugins><plugin><name>It</name><prefix>it</prefix>"
        b"<artifactId>it-plugin</artifactId></plugin></plugins></metadata>")
    paths.append(f"/{maven}/org/a/maven-metadata.xml")

    conan = site.filled(KINDS["conan"], ["lib/1/_/_"], VERSIONS)
    revision = f"/{conan}/v2/conans/lib/1/_/_/revisions/1.0.0"
    put(f"{revision}/packages/abc/revisions/def/files/conaninfo.txt", b"[settings]\nos=Linux\n")
    put(f"{revision}/packages/abc/revisions/def/files/conanmanifest.txt", b"1\n")
    paths += [f"{revision}/search", f"{revision}/packages/abc/revisions/def/files"]

    pypi = site.repository(KINDS["pypi"])
    with open(wheel(site.folder, "lib", "1.0"), "rb") as f:
        body, headers = form({":action": "file_upload", "name": "lib", "version": "1.0",
                              "filetype": "bdist_wheel"}, f.read(), os.path.basename(f.name))
    put(f"/{pypi}/", body, "POST", headers)
    paths.append(f"/{pypi}/lib/1.0/{os.path.basename(f.name)}.metadata")

    go = site.filled(KINDS["go"], ["example.com/derived"], VERSIONS)
    paths.append(f"/{go}/example.com/derived/@v/v1.0.0.mod")

    hexpm = site.filled(KINDS["hexpm"], ["lib"], VERSIONS)
    put(f"/{hexpm}/api/packages/lib/releases/1.0.0/docs", b"docs", "POST")

    before = [admin.repo("GET", path) for path in paths]
    assert [r.status for r in before] == [200] * len(paths), before
    assert all(site.harm(damage, repo) for repo in (docker, maven, conan, pypi, hexpm))
    assert site.harm(lose, go, "%.mod", hidden=False) and site.harm(lose, go, "%.info", hidden=False)
    assert "was skipped" not in str(site.repair())
    assert [admin.repo("GET", path).body for path in paths] == [r.body for r in before]
    assert admin.repo("GET", f"/{go}/example.com/derived/@v/v1.0.0.info").json()["Version"] == "v1.0.0"
    assert KINDS["hexpm"].delete(admin, hexpm, "lib", "1.0.0").status < 300
    assert not site.objects(hexpm, "lib/1.0.0/%", hidden=False)


def test_a_quarantine_stays(site):
    repo = site.filled(KINDS["pypi"], ["lib"], VERSIONS)
    site.admin.must("PUT", f"/pypi/{repo}/lib/status", {"status": "quarantined"})
    site.harm(lose, repo)
    site.repair()
    page = site.admin.repo("GET", f"/{repo}/simple/lib/", headers=SIMPLE_JSON).json()
    assert page["project-status"]["status"] == "quarantined" and not page["files"]


def test_a_pakx_package_keeps_its_owner(site):
    kind = KINDS["pakx"]
    repo = site.repository(kind)
    site.admin.must("PUT", "/roles/bundler", {"permissions": {repo: ["read", "write"]}})
    for name in "owner", "stranger":
        site.admin.must("PUT", f"/users/{name}", {"pass": PASSWORD, "roles": ["bundler"]})
    owner, stranger = (site.client(user=name, password=PASSWORD) for name in ("owner", "stranger"))
    assert owner.repo("POST", f"/{repo}/api/v1/packages", b'{"name": "lib", "kind": "skills"}',
                      {"Content-Type": "application/json"}).status == 201
    assert kind.publish(owner, repo, "owner/lib", "1.0.0").status == 201
    site.harm(lose, repo)
    import_file(site.admin, "pakx", f"{repo}/{kind.file('owner/lib', '0.9.0')}",
                kind.archive(site.admin, "owner/lib", "0.9.0"))
    assert kind.publish(stranger, repo, "owner/lib", "1.1.0").status == 403
    assert kind.publish(owner, repo, "owner/lib", "1.1.0").status == 201
    assert kind.versions(owner, repo, "owner/lib") == {"0.9.0", *VERSIONS}


# --- real clients ---

@pytest.mark.long
def test_real_clients_after_a_rebuild(site, tmp_path):
    """npm and twine publish over a lost index. npm, pip and apt install what was there before."""
    node = site.nodes[0]
    npm, pypi, deb = (site.repository(KINDS[name]) for name in ("npm", "pypi", "deb"))
    home = Home(tmp_path / "npm", f"http://127.0.0.1:{node.port}/{npm}/", api_token(node.admin()))
    tools, upload_url = Tools(tmp_path), f"http://127.0.0.1:{node.port}/{pypi}/"
    apt = Apt(tmp_path / "apt", node, deb, "stable", key=deb)

    home.npm("publish", cwd=home.package("lib", "1.0.0"))
    tools.twine(upload_url, wheel(tmp_path, "lib", "1.0"))
    site.publish(KINDS["deb"], deb, "lib", "1.0.0")
    apt.update()
    for repo in npm, pypi, deb:
        site.harm(lose, repo)
    home.npm("publish", cwd=home.package("lib", "1.1.0"))
    tools.twine(upload_url, wheel(tmp_path, "lib", "1.1"))
    site.repair()

    project = home.project(dependencies={"lib": "1.0.0"})
    home.npm("install", cwd=project)
    assert home.has(project, "lib") == "1.0.0"
    tools.pip("target", index(node, pypi), "lib==1.0")
    assert tools.installed("target") == {"lib": "1.0"}
    apt.update()
    assert list(apt.download("lib").values()) == [small_deb("lib", "1.0.0")]
