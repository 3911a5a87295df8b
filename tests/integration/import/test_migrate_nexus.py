# SPDX-License-Identifier: Apache-2.0
"""The steps of docs/guide/moving-in.md with a real Nexus that is in use: plan, copy, verify, switch, and
the way back. The commands come from the guide itself."""

import fcntl
import itertools
import json
import os
import re
import shlex
import shutil
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest

import nexus
from client_habits import POM, maven_plugins
from deb_kit import Apt, small_deb
from maven_kit import QUICK
from old_servers import Operator
from pantera import Client, figure, scale
from tools import ROOT

pytestmark = pytest.mark.long

FILES = scale(5000, 800)  # Nexus lists ten files at a time, and each listing of 5,000 takes minutes.
BEN, CLEO = ("ben", "old-ben"), ("cleo", "old-cleo")
SETTINGS = """<settings><localRepository>{folder}/local</localRepository>
<servers><server><id>corp</id><username>ben</username><password>old-ben</password></server></servers>
<mirrors><mirror><id>corp</id><mirrorOf>*</mirrorOf><url>{url}/repository/public</url></mirror></mirrors>
<profiles><profile><id>corp</id><activation><activeByDefault>true</activeByDefault></activation>
<repositories><repository><id>corp</id><url>{url}/repository/public</url></repository></repositories>
</profile></profiles></settings>"""


@pytest.fixture(scope="module")
def started(tmp_path_factory):
    server = nexus.Nexus(tmp_path_factory.mktemp("nexus"))
    yield server
    server.stop()


@pytest.fixture
def old(started, tmp_path):
    started.empty()
    create_repositories(started, tmp_path)
    create_accounts(started)
    return started


def guide(heading, old):
    """The commands of `pantera` in the first block below a heading of the guide, as lists of words."""
    text = Path(ROOT, "docs/guide/moving-in.md").read_text()
    block = re.search(rf"(?s)\n## [^\n]*{heading}\n.*?```sh\n(.*?)```", text)[1]
    lines = re.findall(r"(?m)^pantera (.*)", block.replace("https://old.example", old.url))
    return [shlex.split(line, comments=True) for line in lines]


def signing_key(folder):
    folder.mkdir(mode=0o700)
    gpg = ["gpg", "--homedir", folder, "--batch", "--pinentry-mode", "loopback", "--passphrase", ""]
    try:
        subprocess.run([*gpg, "--quick-generate-key", "apt@example.org", "rsa2048", "sign"], check=True)
        return subprocess.check_output([*gpg, "--armor", "--export-secret-keys"], text=True)
    finally:
        subprocess.run(["gpgconf", "--homedir", folder, "--kill", "gpg-agent"], check=True)


def create_repositories(old, tmp_path):
    policy = {
        "name": "stale",
        "format": "maven2",
        "criteriaLastBlobUpdated": 30,
        "criteriaReleaseType": "PRERELEASES",
    }
    answer = old.request(
        "POST",
        "/service/rest/internal/cleanup-policies",
        json.dumps(policy),
        {"Content-Type": "application/json"},
    )
    assert answer.status == 200, answer
    old.create(
        "maven/hosted", "releases", "ALLOW_ONCE", maven={"versionPolicy": "RELEASE", "layoutPolicy": "STRICT"}
    )
    old.create("maven/hosted", "snapshots", cleanup={"policyNames": ["stale"]})
    old.create("maven/group", "public", group={"memberNames": ["releases", "snapshots"]})
    old.create("raw/hosted", "files")
    old.create(
        "apt/hosted",
        "debs",
        apt={"distribution": "stable"},
        aptSigning={"keypair": signing_key(tmp_path / "gpg")},
    )
    proxy = {"remoteUrl": old.url + "/repository/files/", "contentMaxAge": 60, "metadataMaxAge": 60}
    client = {"blocked": False, "autoBlock": False}
    old.create(
        "raw/proxy",
        "mirror",
        proxy=proxy,
        negativeCache={"enabled": False, "timeToLive": 5},
        httpClient=client,
    )


def create_accounts(old):
    selectors = {"team": 'format == "raw" and path =^ "/team/"', "odd": 'path =~ ".*[0-9]"'}
    for name, expression in selectors.items():
        old.must("POST", "/security/content-selectors", {"name": name, "expression": expression})
        privilege = {"name": name, "format": "raw", "repository": "files", "contentSelector": name}
        old.must(
            "POST",
            "/security/privileges/repository-content-selector",
            privilege | {"actions": ["BROWSE", "READ", "EDIT"]},
        )
    view = "nx-repository-view-"
    roles = {
        "reader": ([view + "*-*-read", view + "*-*-browse"], []),
        "developer": ([view + "maven2-*-edit", view + "maven2-*-add", view + "raw-files-add"], ["reader"]),
        "team": (["team", "odd", "nx-users-read"], []),
    }
    for name, (privileges, inner) in roles.items():
        old.must(
            "POST", "/security/roles", {"id": name, "name": name, "privileges": privileges, "roles": inner}
        )
    for name, role, status in (
        ("ben", "developer", "active"),
        ("cleo", "team", "active"),
        ("gone", "reader", "disabled"),
    ):
        person = {"userId": name, "firstName": name, "lastName": "X", "emailAddress": f"{name}@example.org"}
        old.must(
            "POST", "/security/users", person | {"password": f"old-{name}", "status": status, "roles": [role]}
        )
    old.must(
        "PUT",
        "/security/anonymous",
        {"enabled": False, "userId": "anonymous", "realmName": "NexusAuthorizingRealm"},
    )


def fill(old):
    files = {"files/team/a%20b%23%C3%BC+.txt": b"odd name", "files/empty": b""}
    for n in range(FILES // 10):
        version = f"1.{n}"
        path = f"releases/org/example/lib{n % 7}/{version}/lib{n % 7}-{version}"
        files[path + ".pom"] = POM.format(f"lib{n % 7}", "jar").replace("1.0.0", version).encode()
        files[path + ".jar"] = b"jar %d" % n
    files |= {f"files/d{n % 50}/{n}.bin": b"%d " % n * 500 for n in range(FILES - len(files))}
    with ThreadPoolExecutor(4) as pool:
        list(pool.map(old.put, files, files.values()))
    for version in ("1.0", "1.1"):
        assert old.request("POST", "/repository/debs/", small_deb("demo", version)).status == 201


def use_maven(folder, url, deployed, wanted):
    """Deploys a version as ben, and downloads others through the group."""
    shutil.copytree(maven_plugins(), folder / "local")
    for listed in (folder / "local").rglob("maven-metadata-central.xml"):  # the plugins' prefixes
        listed.rename(listed.with_name("maven-metadata-local.xml"))
    (folder / "settings.xml").write_text(SETTINGS.format(folder=folder, url=url))
    needs = "".join(
        f"<dependency><groupId>org.example</groupId><artifactId>{a}</artifactId>"
        f"<version>{v}</version></dependency>"
        for a, v in wanted.items()
    )
    pom = POM.format("base" if "SNAPSHOT" in deployed else "app", "jar").replace("1.0.0", deployed)
    (folder / "pom.xml").write_text(
        pom.replace("</project>", f"<dependencies>{needs}</dependencies></project>")
    )
    target = f"corp::default::{url}/repository/{'snapshots' if 'SNAPSHOT' in deployed else 'releases'}"
    command = ["mvn", "-B", "-q", "-s", "settings.xml", "deploy", f"-DaltDeploymentRepository={target}"]
    env = os.environ | {"MAVEN_OPTS": QUICK}
    result = subprocess.run(command, cwd=folder, env=env, capture_output=True, text=True, check=False)
    assert result.returncode == 0, result.stdout
    for artifact, version in wanted.items():
        assert list((folder / f"local/org/example/{artifact}/{version}").glob("*.jar"))


def use_apt(folder, server, key):
    apt = Apt(folder, server, "repository/debs", "stable", key=None, user=BEN[0], password=BEN[1])
    (folder / "key.asc").write_bytes(key)
    sources = folder / "sources.list"
    sources.write_text(sources.read_text().replace("trusted=yes", f"signed-by={folder}/key.asc"))
    apt.update()
    assert list(apt.download("demo").values()) == [small_deb("demo", "1.1")]


def copy_with_kills(old, pantera, words):
    """Kills the copy three times while Nexus takes uploads. Returns the number of uploads."""
    stop, numbers = threading.Event(), itertools.count()

    def upload():
        while not stop.wait(0.2):
            old.put(f"files/live/{next(numbers)}", b"live")

    with ThreadPoolExecutor(1) as pool:
        uploads = pool.submit(upload)
        try:
            for _ in range(3):
                process = pantera.start(*words)
                # The copy cannot get far ahead, because it waits when the pipe is full.
                fcntl.fcntl(process.stdout, fcntl.F_SETPIPE_SZ, 4096)
                copied = (line for line in process.stdout if re.match(r"created (files|releases)/", line))
                assert len(list(itertools.islice(copied, FILES // 8))) == FILES // 8
                process.kill()
                process.communicate()
                assert process.returncode == -9
            pantera(*words)
        finally:
            stop.set()
        uploads.result()
    return next(numbers)


def check_plan(plan):
    everything = ["releases", "snapshots", "public", "files", "debs", "mirror"]
    read = {name: ["read"] for name in everything}
    assert plan["roles"]["nexus-developer"] == read | dict.fromkeys(everything[:2], ["read", "write"])
    assert plan["roles"]["nexus-team"] == {"files/team/**": ["read", "write"]}
    assert "anonymous" not in plan["roles"]
    entries = {entry["name"]: entry for entry in plan["repositories"]}
    assert entries["snapshots"]["repo"]["retention"] == [
        {"match": "*-SNAPSHOT/*", "older_than": "30d", "include_imported": True}]
    assert entries["files"]["files"] + entries["releases"]["files"] == FILES
    left = {note["what"] for note in plan["not_carried"]}
    assert {"content selector odd", "role team", "role developer", "user admin"} <= left


def check_rights(old, node):
    """Both servers give each user the same verdict."""
    requests = [
        ("GET", "files/empty"),
        ("GET", "files/team/a%20b%23%C3%BC+.txt"),
        ("PUT", "files/new"),
        ("DELETE", "files/empty"),
    ]
    for user in (BEN, CLEO, ("gone", "old-gone"), ("ben", "wrong"), None):
        for method, path in requests:
            body = b"x" if method == "PUT" else None
            there = old.request(method, f"/repository/{path}", body, user=user).status
            here = Client(node, *user or ()).repo(method, f"/repository/{path}", body).status
            assert (there < 300) == (here < 300), (user, method, path, there, here)


def test_moving_in_from_a_nexus_in_use(old, make_node, tmp_path):
    fill(old)
    use_maven(tmp_path / "mvn-before", old.url, "1.0-SNAPSHOT", {"lib0": "1.0"})
    gpg = ["gpg", "--homedir", tmp_path / "gpg", "--armor", "--export"]
    use_apt(tmp_path / "apt-before", old, subprocess.check_output(gpg))
    node = make_node({"dialects": {"nexus": {"enabled": True}}})
    pantera, admin = Operator(node, tmp_path), node.admin()

    for words in guide("Plan", old):
        pantera(*words)
    check_plan(pantera.plan())
    (run,), (verify,) = guide("Copy", old), guide("Verify", old)
    uploads = copy_with_kills(old, pantera, run)
    old.put("files/late", b"late")
    assert "files/late: missing here" in pantera(*verify, code=1)

    old.must("POST", "/read-only/freeze")
    outputs = [pantera(*words) for words in guide("Switch", old)]
    assert "\n0 differences" in outputs[1]
    assert re.search(r"(?m)^0 created, \d+ present already, 0 failed; 0 B", pantera(*run))
    figure(f"files_moved_from_nexus {FILES} uploads_meanwhile {uploads}")
    assert admin.must("GET", "/repositories/files/artifact?path=empty")["owner"] == "admin"
    admin.put("/files/d7/7.bin", b"planted")
    planted = pantera(*verify, code=1)
    assert "files/d7/7.bin: other content here" in planted and "\n1 difference\n" in planted

    url = f"http://127.0.0.1:{node.port}"
    use_maven(tmp_path / "mvn-after", url, "2.0", {"lib1": "1.1", "base": "1.0-SNAPSHOT"})
    use_apt(tmp_path / "apt-after", node, admin.get("/debs/key.asc").body)
    old.must("POST", "/read-only/release")
    check_rights(old, node)

    verify, export = guide("Rolling back", old)
    added = re.findall(r"releases/(\S+): only here", pantera(*verify, code=1))
    assert sorted(added) == ["org/example/app/2.0/app-2.0.jar", "org/example/app/2.0/app-2.0.pom"]
    pantera(*export)
    for path in added:
        old.put(f"releases/{path}", (tmp_path / "releases" / path).read_bytes())
    pantera(*verify)


CORE, TOOL = "com/acme/core/1.0-SNAPSHOT", "com/acme/tool"
BUILDS = ("1.0-20990101.101010-1", "1.0-20990102.101010-2")


def put_metadata(old, folder, versioning):
    text = f"<metadata><versioning>{versioning}</versioning></metadata>"
    old.put(f"loose/{folder}/maven-metadata.xml", text)


def list_tool(old, release, *versions):
    listed = "".join(f"<version>{version}</version>" for version in versions)
    put_metadata(old, TOOL, f"<release>{release}</release><versions>{listed}</versions>")


def list_builds(old, jar, sources):
    entry = "<snapshotVersion>{}<extension>jar</extension><value>{}</value></snapshotVersion>"
    listed = entry.format("", jar) + entry.format("<classifier>sources</classifier>", sources)
    put_metadata(old, CORE, f"<snapshotVersions>{listed}</snapshotVersions>")


def fill_untidily(old):
    old.create("maven/hosted", "loose", maven={"versionPolicy": "MIXED", "layoutPolicy": "PERMISSIVE"})
    old.create("raw/hosted", "spare")
    old.create("raw/group", "both", group={"memberNames": ["files", "spare"]})
    old.create("raw/group", "outer", group={"memberNames": ["both"]})
    names = ["1.0-SNAPSHOT", *BUILDS, BUILDS[1] + "-sources"]
    paths = [f"loose/{CORE}/core-{name}.jar" for name in names]
    paths += [f"loose/{TOOL}/{version}/tool-{version}.jar" for version in ("1.0", "2.0")]
    paths += ["loose/.hidden/x.txt", "loose/notes/readme.txt", "files/doc/index.html", "files/a%20b%23+.txt"]
    paths += [f"files/{name}" for name in ("changed", "deleted", "marked", "blocked", "twice")]
    for path in [*paths, "spare/twice"]:
        old.put(path, path.encode())
    old.put(f"loose/{TOOL}/1.0/tool-1.0-checksums.sha256", b"a" * 64)
    list_tool(old, "2.0", "1.0", "2.0")
    list_builds(old, BUILDS[1], BUILDS[1])
    assert old.request("POST", "/repository/debs/", small_deb("demo", "1.0")).status == 201


def plants(old, admin):
    """Plants one difference at each step, and yields a text that must be in its line."""

    def change(path, **members):
        old.must("PUT", path, old.must("GET", path) | members)

    def change_user(name, **members):
        (user,) = old.must("GET", f"/security/users?userId={name}")
        old.must("PUT", f"/security/users/{name}", user | members)

    def change_here(name, **keys):
        admin.must("PATCH", f"/repositories/{name}", {"repo": keys})

    old.put("files/late", b"late")
    yield "files/late: missing here"
    old.put("files/changed", b"other")
    yield "files/changed: other content here"
    old.request("DELETE", "/repository/files/deleted")
    yield "files/deleted: only here"
    old.put(f"loose/{TOOL}/1.0/tool-1.0.md5", b"a" * 32)
    yield "tool-1.0.md5: missing here"
    admin.repo("PUT", "/files/doc/index.html", b"files/doc/index.html", {"Content-Type": "image/png"})
    yield "files/doc/index.html: another content type here"
    admin.must("PATCH", "/repositories/files/properties?path=marked", {"set": {"qa": "failed"}})
    yield "files/marked: the property qa is only here"
    admin.must("POST", "/blocks", {"format": "file", "package": "blocked", "reason": "planted"})
    yield "files/blocked: stored here, but clients get HTTP 403"
    list_builds(old, BUILDS[0], BUILDS[1])
    yield f"the index here lacks: snapshot {BUILDS[0]}.jar"
    list_tool(old, "1.0", "1.0", "2.0")
    yield "the index here lacks: release 1.0"
    list_tool(old, "1.0", "0.9", "1.0", "2.0")
    yield "the index here lacks: version 0.9"
    list_tool(old, "1.0", "1.0")
    yield "only the index here has: version 2.0"
    change_here("debs", origin="Other")
    admin.put("/debs/dists/stable/main/", small_deb("ours", "1.0"))
    yield "debs/dists/stable/Release: the index here lacks: Origin ''"
    change("/repositories/raw/group/both", group={"memberNames": ["spare", "files"]})
    yield "outer/twice: clients get other content here"
    admin.must("POST", "/roles/anonymous/enable")
    admin.put_role("anonymous", {"spare": ["read"]})
    yield "spare: everybody can read it here"
    change_here("releases", write_policy="allow")
    yield "repositories/releases: differs from the plan in write_policy"
    admin.put_role("nexus-team", {"*": ["read"]})
    yield "roles/nexus-team: differs from the plan"
    old.create("raw/hosted", "later")
    yield "repository later: new on the old server"
    old.must("DELETE", "/repositories/mirror")
    yield "repository mirror: gone from the old server"
    change("/repositories/maven/hosted/releases", maven={"versionPolicy": "MIXED", "layoutPolicy": "STRICT"})
    yield 'repository releases: changed on the old server since the plan: {"snapshots":null}'
    change("/security/roles/team", privileges=["odd"])
    yield "role nexus-team: gone from the old server"
    change_user("ben", roles=["reader"])
    yield 'user ben: changed on the old server since the plan: {"roles":["nexus-reader"]}'
    change_user("cleo", status="disabled")
    yield '"enabled":false'
    old.must("DELETE", "/security/users/gone")
    yield "user gone: gone from the old server"
    change("/security/anonymous", enabled=True)
    yield "role anonymous: new on the old server"


def test_verify_names_each_planted_difference(old, make_node, tmp_path):
    """Each run accepts the lines of the one before, so it shows only the effects of one change."""
    fill_untidily(old)
    node = make_node()
    node.admin().must("DELETE", "/repositories/files")
    pantera = Operator(node, tmp_path)
    shown = pantera.move(old, code=1)
    assert "not translated" not in shown
    left = ["loose/.hidden/x.txt", f"loose/{TOOL}/1.0/tool-1.0-checksums.sha256"]
    assert re.findall(r"not carried over: file (\S+):", shown) == left
    found, named = pantera.differences(), 0
    assert found == [f"{path}: missing here" for path in left]
    for expected in plants(old, node.admin()):
        found = pantera.differences(*(f"--accept={line}" for line in found))
        assert any(expected in line for line in found), (expected, found)
        named += 1
    assert pantera.differences(*(f"--accept={line}" for line in found)) == []
    assert named == 24
