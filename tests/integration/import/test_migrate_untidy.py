# SPDX-License-Identifier: Apache-2.0
"""`pantera migrate` from mocks with the layouts and the leftovers of servers that were used for years."""

import json
import re

import pytest

import oci
from deb_kit import small_deb
from drivers import FORMATS
from npm_kit import publish, tgz
from old_servers import Artifactory, Nexus, Operator
from pantera import Node
from rpms import packages, small_rpm


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    server = Node(str(tmp_path_factory.mktemp("untidy")), 1, {"dialects": {"nexus": {"enabled": True}}})
    yield server.start()
    server.stop()


@pytest.fixture
def pantera(node, tmp_path):
    return Operator(node, tmp_path)


@pytest.fixture
def nexus():
    mock = Nexus()
    yield mock
    mock.close()


@pytest.fixture
def artifactory():
    mock = Artifactory()
    yield mock
    mock.close()


JAR = "org/example/lib/1.0.0/lib-1.0.0.jar"
SNAPSHOT = JAR.replace("1.0.0", "1-SNAPSHOT")
LAYOUTS = {
    "nexus": {kind.name: kind.examples.nexus for kind in FORMATS if kind.examples.nexus},
    "artifactory": {kind.name: kind.examples.artifactory for kind in FORMATS if kind.examples.artifactory},
}


@pytest.mark.parametrize(
    ("server", "driver"), [(s, d) for s in LAYOUTS for d in FORMATS if d.name in LAYOUTS[s]], ids=str
)
def test_each_format_arrives(request, node, pantera, server, driver):
    old, admin, repo = request.getfixturevalue(server), node.admin(), f"{server}-{driver}"
    admin.folder, package = pantera.folder, driver.packages[0]
    foreign, path, *generated = LAYOUTS[server][driver.name]
    data = driver.archive(admin, package, "1.0.0")
    indexes = driver.examples.old_indexes(data)
    upstream = f"http://127.0.0.1:{node.port}/{repo}"
    if server == "nexus":
        old.repository(repo, "hosted", foreign, apt={"distribution": "stable"} if foreign == "apt" else None)
        old.repository(repo + "-proxy", "proxy", foreign, proxy={"remoteUrl": upstream})
        old.repository(repo + "-group", "group", foreign, group={"memberNames": [repo]})
    else:
        old.repository(repo, "local", foreign)
        old.repository(repo + "-proxy", "remote", foreign, url=upstream)
        old.repository(repo + "-group", "virtual", foreign, repositories=[repo])
        old.documents |= {f"api/{driver}/{repo}/{name}": text for name, text in indexes.items()}
    files = {path: data} | indexes | dict.fromkeys(generated, b"generated")
    old.files[repo] = old.files[repo + "-group"] = {name: (text, {}) for name, text in files.items()}
    if driver.name == "deb":
        old.files[repo][path][1]["deb.distribution"] = ["stable"]
    pantera.move(old, server)
    assert [entry.get("files") for entry in pantera.plan()["repositories"]] == [1, None, None]
    assert pantera.differences() == []
    assert driver.versions(admin, repo, package) == {"1.0.0"}
    assert driver.download(admin, repo, package, "1.0.0").body == data
    assert driver.delete(admin, repo, package, "1.0.0").status < 300
    found = pantera.differences()
    assert f"{repo}/{path}: missing here" in found
    assert any("the index" in line for line in found) == bool(indexes)


def test_no_format_lacks_a_layout(pantera, artifactory):
    for driver in FORMATS:
        artifactory.repository(f"any-{driver}", "local", driver.name)
    shown = pantera("migrate", "artifactory", artifactory.url, "--source-user", "admin")
    copied = {entry["repo"]["type"] for entry in pantera.plan()["repositories"] if entry["copy"]}
    assert copied == {*LAYOUTS["artifactory"], "docker"}
    left_behind = [driver.name for driver in FORMATS if not driver.is_migrated]
    assert re.findall(r"content of repository any-(\w+)", shown) == left_behind


@pytest.mark.parametrize("server", LAYOUTS)
def test_images_arrive_and_tags_follow_only_until_a_push(request, node, pantera, server):
    old, admin, repo = request.getfixturevalue(server), node.admin(), f"{server}-images"
    old.repository(repo, "hosted" if server == "nexus" else "local", "docker")
    old.without_referrers = 406
    held = old.store(b"base", "application/vnd.oci.image.layer.nondistributable.v1.tar") | {"urls": [old.url]}
    pinned = old.add_image("app", None, b"", layers=[held, held | {"digest": oci.sha(b"away")}])
    path = f"v2/app/manifests/{pinned}" if server == "nexus" else f"app/{pinned}/manifest.json"
    old.files[repo][path] = (old.blobs[pinned], {})
    old.add_image("app", "latest", b"first")
    pantera.move(old, server)
    assert admin.get(f"/v2/{repo}/app/blobs/{held['digest']}").body == b"base"
    second = old.add_image("app", "latest", b"second")
    pantera("migrate", "run")
    assert pantera.differences() == []

    ours = oci.push_image(admin, f"{repo}/app", "latest", b"third")
    assert "already published to this repository" in pantera("migrate", "run", code=1)
    assert admin.get(f"/v2/{repo}/app/manifests/latest").body == ours
    pantera("migrate", "run", "--overwrite")
    assert oci.sha(admin.get(f"/v2/{repo}/app/manifests/latest").body) == second
    assert pantera.differences() == [f"{repo}/app@{oci.sha(ours)}: only here"]


def test_a_file_keeps_its_time_type_and_origin_until_it_is_published_here(node, pantera, nexus):
    admin = node.admin()
    nexus.repository("site", "hosted", "raw")
    for text in (b"first", b"second"):
        nexus.files["site"]["doc/index.html"] = (text, {"contentType": "text/html"})
        pantera.move(nexus)
    page = admin.get("/site/doc/")
    assert page.body == b"second" and admin.get("/site/doc/index.html").headers["Content-Type"] == "text/html"
    assert page.headers["Last-Modified"] == "Mon, 24 Feb 2014 17:20:36 GMT"
    (asset,) = admin.get("/service/rest/v1/assets?repository=site").json()["items"]
    assert asset["lastModified"].startswith("2014-02-24")
    described = "/repositories/site/artifact?path=doc/index.html"
    assert admin.must("GET", described)["origin"] == nexus.url + "/repository/site/"

    admin.put("/site/doc/index.html", b"ours")
    assert "origin" not in admin.must("GET", described) and admin.must("GET", described)["modified"] > "2020"
    nexus.files["site"]["doc/index.html"] = (b"third", {})
    assert "already published to this repository" in pantera("migrate", "run", code=1)
    assert admin.get("/site/doc/").body == b"ours"
    pantera("migrate", "run", "--overwrite")
    assert admin.get("/site/doc/").body == b"third"


@pytest.mark.parametrize("kind", ["file", "maven"])
def test_equal_bytes_do_not_make_a_published_file_an_imported_one(node, pantera, kind, tmp_path):
    admin, repo, file = node.admin(), f"own-{kind}", tmp_path / "in" / SNAPSHOT
    admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": kind, "storage": "default"}})
    admin.put(f"/{repo}/{SNAPSHOT}", b"ours")
    file.parent.mkdir(parents=True)
    file.write_bytes(b"ours")
    pantera("import", "in", repo)
    file.write_bytes(b"other")
    assert "already published to this repository" in pantera("import", "in", repo, code=1)
    assert admin.get(f"/{repo}/{SNAPSHOT}").body == b"ours"


def test_npm_tags_stay_after_a_publication_and_withdrawals_are_named(node, pantera, nexus):
    nexus.repository("js", "hosted", "npm")
    nexus.files["js"]["p/-/p-1.0.0.tgz"] = (tgz("p", "1.0.0"), {})
    version, tags = {"deprecated": "by mistake"}, {"latest": "1.0.0", "next": "1.0.0"}
    nexus.documents["js/p"] = {"name": "p", "versions": {"1.0.0": version}, "dist-tags": tags}
    pantera.move(nexus)
    del version["deprecated"], tags["next"]
    facts = ("deprecation of 1.0.0", "tag next at 1.0.0")
    assert pantera.differences() == [f"js/p: only the index here has: {fact}" for fact in facts]
    publish(node.admin(), "p", "2.0.0", "js")
    assert "js/p: a version was published here" in pantera("migrate", "run", code=1)
    assert node.admin().get("/js/p").json()["dist-tags"]["latest"] == "2.0.0"


def test_files_that_stay_behind_are_named_until_they_are_accepted(node, pantera, nexus):
    nexus.repository("odd", "hosted", "maven2")
    nexus.repository("eggs", "hosted", "pypi")
    left = ["odd/a/lib/2.0/lib-2.0-checksums.sha256", "odd/.hidden/x.txt", "eggs/packages/e/1/e-1-py2.7.egg"]
    snapshot, build = "odd/a/core/1.0-SNAPSHOT/", "1.0-20240101.101010-7"
    copied = ["odd/archetype-catalog.xml", snapshot + "core-1.0-SNAPSHOT.jar", f"{snapshot}core-{build}.jar"]
    for repo, _, path in (whole.partition("/") for whole in [*left, *copied, copied[1] + ".md5"]):
        nexus.files[repo][path] = (path.encode(), {})
    assert re.findall(r"not carried over: file (\S+):", pantera.move(nexus, code=1)) == left
    found = pantera.differences()
    assert found == [f"{path}: missing here" for path in left]
    assert pantera.differences("--accept", found[2]) == found[:2]
    output = pantera("migrate", "verify", "--accept", "odd/*: missing here")
    assert "checksum files for artifacts that were already compared: 1\n" in output
    assert "3 accepted\n0 differences" in output
    pantera("migrate", "run")
    metadata = node.admin().get(f"/{snapshot}maven-metadata.xml").body.decode()
    assert re.findall("<value>(.*?)<", metadata) == [build]
    nexus.documents["assets"] = {}
    assert 'has no "items" list' in pantera.differences("--accept", "*")[0]


@pytest.mark.parametrize("old_plan", [False, True])
def test_changes_after_the_plan_are_named(make_node, nexus, old_plan, tmp_path):
    pantera = Operator(make_node(), tmp_path)
    nexus.repository("first", "hosted", "raw")
    demoted, leaver = nexus.administrator("demoted"), nexus.administrator("leaver", "changepassword")
    pantera.move(nexus)
    plan = pantera.plan()
    assert [user["enabled"] for user in plan["users"]] == [True, True]
    if old_plan:  # as 0.3.0 wrote it
        del plan["as_read"], plan["accepted"]
        pantera.edit(plan)
    assert pantera.differences() == []
    nexus.repository("later", "hosted", "raw")
    demoted["roles"] = []
    nexus.documents["security/users"].remove(leaver)
    subjects = [line.split(":")[0] for line in pantera.differences()]
    assert subjects == ["repository later", "user demoted", "user leaver"]
    pantera.move(nexus)
    assert [line.split(":")[0] for line in pantera.differences()] == ["user leaver", "users/demoted"]


def test_a_patched_library_hides_upstream_until_it_is_allowed(make_node, nexus, tmp_path):
    node = make_node()
    pantera, admin = Operator(node, tmp_path), node.admin()
    admin.put_repo("upstream")
    admin.put(f"/upstream/{JAR}", b"public")
    admin.must("POST", "/roles/anonymous/enable")
    admin.put_role("anonymous", {"upstream": ["read"]})
    nexus.repository("patched", "hosted", "maven2")
    nexus.repository("open", "proxy", "maven2", proxy={"remoteUrl": f"http://127.0.0.1:{node.port}/upstream"})
    nexus.repository("public", "group", "maven2", group={"memberNames": ["patched", "open"]})
    nexus.files["patched"][JAR.replace("1.0.0", "0.9-acme")] = (b"patched", {})
    nexus.files["open"][JAR] = nexus.files["public"][JAR] = (b"public", {})
    assert "org.example:lib is hosted, but is also cached in open" in pantera.move(nexus)
    assert pantera.differences() == [f"public/{JAR}: the old server serves it, but clients get HTTP 404 here"]
    plan = pantera.plan()
    plan["repositories"][2]["repo"]["allow_upstream"] = ["org.example:lib"]
    pantera.edit(plan)
    pantera("migrate", "run", "--replace")
    assert pantera.differences() == []


def test_settings_of_nexus(node, pantera, nexus):
    proxy = {"remoteUrl": nexus.url + "/"}
    nexus.repository("python", "proxy", "pypi", proxy=proxy, replication={"key": "secret", "off": False})
    nexus.repository("outer", "group", "maven2", group={"memberNames": ["inner"]})
    nexus.repository("inner", "group", "maven2", group={"memberNames": ["routed"]})
    nexus.repository("routed", "proxy", "maven2", proxy=proxy, routingRuleName="rule")
    nexus.repository("final", "hosted", "docker", storage={"writePolicy": "ALLOW_ONCE"})
    nexus.repository("debs", "hosted", "apt", apt={"distribution": "stable"})
    nexus.files["debs"] = {"pool/d.deb": (small_deb("demo", "1.0"), {})}
    nexus.files["debs"]["dists/stable/Release"] = (b"Label: Acme\nDate: today\n", {})
    nexus.repository("rpms", "hosted", "yum", yum={"repodataDepth": 1})
    for folder in ("el8", "el9"):  # the second run brings the same bytes for another folder
        nexus.files["rpms"][f"{folder}/tool.rpm"] = (small_rpm("tool", "1.0"), {})
        shown = pantera.move(nexus)
        assert packages(node.admin(), "rpms", folder + "/") == [("tool", "1.0")]
    assert "python: not translated: replication.key\n" in shown and "secret" not in str(pantera.plan())
    assert "repository outer: none of its members" in shown and "cosign tags in repository final" in shown
    assert pantera.plan()["repositories"][0]["repo"]["remotes"] == [{"url": nexus.url + "/simple"}]
    assert node.admin().get("/debs/dists/stable/Release").body.startswith(b"Label: Acme\nSuite: stable\n")
    assert pantera.differences() == []
    assert node.admin().api("PATCH", "/repositories/debs", {"repo": {"origin": "a\nb"}}).status == 400


def test_settings_and_properties_of_artifactory(node, pantera, artifactory):
    feed = artifactory.url + "/feed"
    keys = {"NuGet": "v3FeedUrl", "Composer": "composerRegistryUrl", "Pypi": "pyPIRegistryUrl"}
    for kind, key in keys.items():
        artifactory.repository(f"remote-{kind.lower()}", "remote", kind, url=artifactory.url, **{key: feed})
    artifactory.repository("deep", "local", "YUM", yumRootDepth=2, xrayIndex=True)
    artifactory.repository("mixed", "virtual", "Maven", repositories=["ivy", "jars"])
    artifactory.repository("ivy", "local", "Ivy")
    artifactory.repository("jars", "local", "Gradle")
    artifactory.files["ivy"]["a"] = (b"a", {"qa": ["passed"]})
    shown = pantera.move(artifactory, "artifactory")
    *remotes, deep, mixed, _, _ = (entry["repo"] for entry in pantera.plan()["repositories"])
    assert [repo["remotes"][0]["url"] for repo in remotes] == [feed, feed, feed + "/simple"]
    assert (deep["depth"], mixed["members"]) == (2, ["jars"])
    assert "deep: not translated: xrayIndex" in shown and "mixed: ivy becomes the type file" in shown
    node.admin().must("PATCH", "/repositories/ivy/properties?path=a", {"remove": ["qa"]})
    assert pantera.differences() == ["ivy/a: the property qa is missing here"]
    node.admin().must("PATCH", "/repositories/ivy/properties?path=a", {"set": {"qa": ["rejected"]}})
    artifactory.files["ivy"]["a"][1].update({"with blank": ["x"], "team": ["red"]})
    pantera("migrate", "run", code=1)
    assert sorted(pantera.differences()) == ["ivy/a: the property qa has other values here",
                                             "ivy/a: the property with blank is missing here"]


@pytest.mark.long
def test_an_export_has_more_images_than_a_page_shows(node, pantera, tmp_path):
    admin = node.admin()
    oci.make_repo(admin, "many")
    pushed = {oci.sha(oci.push_image(admin, "many/app", None, b"%d" % n)) for n in range(230)}
    pantera("export", "many", "out")
    index = json.loads((tmp_path / "out/app/index.json").read_text())
    assert {manifest["digest"] for manifest in index["manifests"]} == pushed


@pytest.mark.parametrize("kind", ["nexus", "artifactory"])
def test_a_proxy_that_may_not_ask_its_upstream_stays_offline(kind, node, pantera, request):
    old, names = request.getfixturevalue(kind), {f"{kind}-quiet": True, f"{kind}-asking": False}
    for name, is_offline in names.items():
        if kind == "nexus":
            settings = {"proxy": {"remoteUrl": old.url}, "httpClient": {"blocked": is_offline}}
            old.repository(name, "proxy", "raw", **settings)
        else:
            old.repository(name, "remote", "Generic", url=old.url, offline=is_offline)
    assert pantera.move(old, kind).count("offline here too") == 1
    for name, is_offline in names.items():
        assert node.admin().must("GET", f"/repositories/{name}")["repo"].get("offline", False) == is_offline
