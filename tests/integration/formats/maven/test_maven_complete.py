# SPDX-License-Identifier: Apache-2.0
"""A Maven version is offered, counted and announced only when its deploy is complete."""
import hashlib
import itertools
import json
import os
import random
import re
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing
from pathlib import Path
from urllib.parse import quote

import pytest

from event_stream import announced
from maven_kit import DEPLOY_FILE, GET, QUICK, forget, jar, metadata, mvn, plugins, put_repo, url
from pantera import PASSWORD, USER, Client, Node, import_file, wait_until
from relay import FaultProxy
from tools import script
from upgrades import TODAY, replace, run_release, wait_state
from webhook_receiver import Receiver

__all__ = ["mvn", "plugins"]

MAVEN = {"User-Agent": "Apache-Maven/3.9.9 (Java 17.0.15; Linux 6.1)"}
GRADLE = {"User-Agent": "Gradle/9.3.1 (Linux;6.1;amd64)"}
CURL = {"User-Agent": "curl/7.88.1"}
DIALECTS = {"PANTERA_DIALECTS_NEXUS_ENABLED": "true", "PANTERA_DIALECTS_ARTIFACTORY_ENABLED": "true"}
FOLDER = "org/example/lib"
SNAPSHOT = "1.0-SNAPSHOT"
JAR_PACKAGING = "<packaging>jar</packaging>"
NUMBERS = itertools.count()


def pom(version, more=""):
    return (f"<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>"
            f"<artifactId>lib</artifactId><version>{version}</version>{more}</project>").encode()


class Library:
    """org.example:lib in a repository of its own."""

    def __init__(self, admin, **keys):
        self.admin, self.repo = admin, f"libs{next(NUMBERS)}"
        put_repo(admin, self.repo, **keys)

    def put(self, path, data, client):
        response = self.admin.repo("PUT", f"/{self.repo}/{FOLDER}/{path}", data, client)
        assert response.status == 201, response

    def send(self, version, *endings, client=CURL, build="SNAPSHOT", more=""):
        for ending in endings:
            name = f"lib-{version.replace('SNAPSHOT', build)}{ending}"
            data = pom(version, more) if ending == ".pom" else name.encode()
            self.put(f"{version}/{name}", data, client)
            assert self.admin.get(f"/{self.repo}/{FOLDER}/{version}/{name}").body == data

    def finish(self, *versions):
        listed = "".join(f"<version>{version}</version>" for version in versions)
        text = f"<metadata><versioning><versions>{listed}</versions></versioning></metadata>"
        self.put("maven-metadata.xml", text.encode(), MAVEN)

    def finish_build(self, version, build):
        timestamp, number = build.split("-")
        text = (f"<metadata><versioning><snapshot><timestamp>{timestamp}</timestamp>"
                f"<buildNumber>{number}</buildNumber></snapshot></versioning></metadata>")
        self.put(f"{version}/maven-metadata.xml", text.encode(), MAVEN)

    def listed(self, element="version", folder=FOLDER):
        response = self.admin.repo("GET", f"/{self.repo}/{folder}/maven-metadata.xml")
        assert response.status in (200, 404), response
        return re.findall(f"<{element}>(.*?)<", response.body.decode())

    def builds(self, version):
        return {value.split("-", 1)[1] for value in self.listed("value", f"{FOLDER}/{version}")}

    def offered(self):
        """The snapshot's metadata, as {the ending of a file: its build}."""
        offered = {}
        for entry in metadata(self.admin, f"{FOLDER}/{SNAPSHOT}", self.repo).iter("snapshotVersion"):
            classifier = entry.findtext("classifier")
            ending = (f"-{classifier}." if classifier else ".") + entry.findtext("extension")
            offered[ending] = entry.findtext("value").removeprefix("1.0-")
        return offered

    def deploy_build(self, build, *endings):
        self.send(SNAPSHOT, *endings, client=MAVEN, build=build)
        self.finish_build(SNAPSHOT, build)

    def announced(self):
        return [event.get("build", event["version"]) for event in announced(self.admin, self.repo)]

    def api(self, method, path, body=None):
        return self.admin.must(method, f"/repositories/{self.repo}{path}", body)

    def doomed(self, **rule):
        items = self.api("GET", "/retention?rules=" + quote(json.dumps([rule])))["items"]
        return {item.get("build") or item["version"] for item in items}

    def promote(self, target, **order):
        return self.admin.api("POST", f"/repositories/{self.repo}/copy", {"to": target.repo, **order})


@pytest.fixture(scope="module", name="admin")
def admin_fixture(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("complete")), env=DIALECTS).start()
    admin = node.admin()
    probe = Library(admin)
    probe.send("1", ".jar")
    probe.send("2", ".jar")
    wait_until("the cluster's time has settled", lambda: probe.doomed(keep_versions=1))
    yield admin
    assert node.stop() == 0


@pytest.fixture(name="lib")
def lib_fixture(admin):
    return Library(admin)


@pytest.mark.parametrize("endings, more", [
    ((".pom", ".jar"), ""),
    ((".jar",), ""),
    (("-linux.zip",), ""),
    ((".pom", "-linux.zip"), ""),
    ((".pom",), "<packaging>pom</packaging>"),
    ((".pom",), "<distributionManagement><relocation/></distributionManagement>"),
    ((".pom", ".pom.asc", ".module", ".war.asc", ".war"), "<packaging>war</packaging>"),
    (("-javadoc.jar", "-sources.jar", "-tests.jar", ".jar"), "")])
def test_a_script_completes_a_version_with_its_first_usable_file(lib, endings, more):
    for ending in endings:
        assert lib.listed() == lib.announced() == []
        lib.send("1.0", ending, more=more)
    assert lib.listed() == lib.announced() == ["1.0"]
    lib.send("1.0", ".pom", "-tests.jar", more=more)
    lib.finish("1.0")
    assert lib.listed() == lib.announced() == ["1.0"]


@pytest.mark.parametrize("more", ["", JAR_PACKAGING, "<packaging>aar</packaging>"])
def test_classified_files_complete_a_version_in_any_order(lib, more):
    for number, endings in enumerate(itertools.permutations((".pom", "-sources.jar", "-linux.jar"))):
        for count, ending in enumerate(endings, 1):
            lib.send(str(number), ending, more=more)
            assert (str(number) in lib.listed()) == ("-linux.jar" in endings[:count]), endings[:count]
    assert lib.announced() == lib.listed()


def test_earlier_versions_do_not_complete_a_pom(lib):
    for version in "12345":
        lib.send(version, ".pom")
    assert lib.listed() == []


def test_a_signature_does_not_complete_an_interrupted_deploy(lib):
    lib.send("1.0", ".jar", client=MAVEN)
    lib.send("1.0", ".jar.asc")
    assert lib.listed() == []


def test_a_checksum_before_its_file_is_no_version(lib):
    lib.put("1.0/lib-1.0.jar.sha1", b"0" * 40, CURL)
    assert lib.listed() == []


@pytest.mark.parametrize("client", [MAVEN, GRADLE], ids=["maven", "gradle"])
def test_a_build_tool_completes_a_version_with_its_metadata(lib, client):
    endings = (".jar", ".pom", ".module", "-sources.jar", "-linux.jar", ".jar.asc")
    lib.send("1.0", *endings, client=client)
    assert lib.listed() == lib.announced() == []
    for _ in range(2):
        lib.finish("1.0")
        lib.send("1.0", *endings, client=client)
    assert lib.listed() == ["1.0"]
    files = {f"{FOLDER}/1.0/lib-1.0{ending}": pom("1.0") if ending == ".pom" else f"lib-1.0{ending}".encode()
             for ending in endings}
    assert announced(lib.admin, lib.repo) == [{
        "repository": lib.repo, "package": "org.example:lib", "version": "1.0", "publisher": USER,
        "path": f"{FOLDER}/1.0/lib-1.0.jar",
        "files": {path: {"sha256": hashlib.sha256(data).hexdigest(), "size": len(data)}
                  for path, data in files.items()}}]


def test_another_deploy_does_not_finish_a_broken_one(lib):
    lib.send("1.1", ".pom", client=MAVEN)
    lib.send("1.2", ".pom", ".jar", client=MAVEN)
    lib.send("1.3", ".pom", ".jar", client=MAVEN)
    lib.finish("1.1", "1.3")
    assert lib.listed() == lib.announced() == ["1.3"]
    lib.send("1.1", ".jar")
    assert lib.listed() == ["1.1", "1.3"]


def test_an_incomplete_version_counts_nowhere(admin, lib):
    lib.send("1.0", ".pom", ".jar")
    lib.send("1.1", ".pom", ".jar")
    lib.send("2.0", ".pom", ".jar", client=MAVEN)
    group = f"{lib.repo}-all"
    admin.must("PUT", f"/repositories/{group}", {"repo": {"type": "maven-group", "members": [lib.repo]}})
    for repo in (lib.repo, group):
        text = admin.get(f"/{repo}/{FOLDER}/maven-metadata.xml").body.decode()
        assert "<release>1.1<" in text and ">2.0<" not in text
        folders = admin.repo("GET", f"/{repo}/{FOLDER}/", None, GRADLE).body
        assert b"1.1/" in folders and b"2.0/" not in folders
        assert admin.must("GET", f"/repositories/{repo}/packages")["items"][0]["latest"] == "1.1"
        page = admin.must("GET", f"/repositories/{repo}/packages/org.example:lib")
        assert page["latest"] == "1.1"
        assert [v["version"] for v in page["versions"] if v.get("incomplete")] == ["2.0"]
        newest = admin.repo("GET", f"/service/rest/v1/search/assets/download?repository={repo}"
                                   "&maven.artifactId=lib&maven.extension=jar&sort=version")
        assert newest.headers["Location"].endswith("/lib-1.1.jar"), newest
    assert admin.must("GET", f"/search/packages?q=repo:{lib.repo}")["items"][0]["latest"] == "1.1"
    assert lib.api("GET", "/packages/org.example:lib?version=2.0")["versions"][0]["install"] == []
    target = Library(admin)
    for order in ({"package": "org.example:lib", "version": "2.0"}, {"path": FOLDER}):
        refusal = lib.promote(target, **order)
        assert refusal.status == 409 and b"incomplete" in refusal.body, refusal
    assert lib.doomed(keep_versions=2) == set()
    lib.send("1.2", ".pom", ".jar")
    assert lib.doomed(keep_versions=1) == {"1.0", "1.1", "2.0"}


def test_deleting_and_restoring_keep_the_state(admin):
    lib = Library(admin, keep_deleted="1d")
    lib.send("1.0", ".pom", ".jar")
    lib.send("1.1", ".pom")
    for version in ("1.0", "1.1"):
        assert admin.repo("DELETE", f"/{lib.repo}/{FOLDER}/{version}/").status == 204
        lib.api("POST", "/restore", {"path": f"{FOLDER}/{version}"})
    assert lib.listed() == lib.announced() == ["1.0"]
    assert admin.repo("DELETE", f"/{lib.repo}/{FOLDER}/1.1/").status == 204
    lib.send("1.1", "-linux.zip")
    assert lib.listed() == lib.announced() == ["1.0", "1.1"]


def test_an_imported_pom_is_listed(admin, lib):
    import_file(admin, "maven", f"{lib.repo}/{FOLDER}/1.0/lib-1.0.pom", pom("1.0"))
    assert lib.listed() == ["1.0"] and lib.announced() == []


def test_the_upload_of_a_dialect_is_a_publication(admin, lib):
    for ending, data in ((".pom", pom("1.0")), (".jar", b"jar")):
        assert lib.listed() == lib.announced() == []
        response = admin.repo("PUT", f"/artifactory/{lib.repo}/{FOLDER}/1.0/lib-1.0{ending}", data)
        assert response.status == 201, response
    assert lib.listed() == lib.announced() == ["1.0"]


def test_a_reader_of_one_package_hears_only_of_that_one(admin, lib):
    admin.put_role(lib.repo, {f"{lib.repo}/org.example:lib": ["read"]})
    admin.put_user(lib.repo, roles=[lib.repo])
    admin.put(f"/{lib.repo}/org/example/other/1.0/other-1.0.jar", b"jar")
    lib.send("1.0", ".pom", ".jar")
    reader = Client(admin.node, lib.repo, PASSWORD)
    assert [event["package"] for event in announced(reader, lib.repo)] == ["org.example:lib"]


# --- snapshots ---

def build_in(days, number):
    return time.strftime(f"%Y%m%d.%H%M%S-{number}", time.gmtime(time.time() + days * 86400))


def test_each_build_of_a_snapshot_is_a_release(admin, lib):
    version, first, second = "1.0-SNAPSHOT", build_in(-2, 1), build_in(-1, 2)
    lib.send(version, ".pom", ".jar", client=MAVEN, build=first)
    assert lib.listed() == [] and lib.builds(version) == set()
    lib.finish_build(version, first)
    lib.send(version, ".pom", ".jar", client=MAVEN, build=second)
    lib.finish(version)
    assert lib.listed() == [version] and lib.builds(version) == {first}
    assert lib.api("GET", "/packages")["items"][0]["latest"] == version
    assert lib.doomed(keep_versions=1) == set()
    target = Library(admin)
    assert lib.promote(target, package="org.example:lib", version=version).status == 200
    assert target.builds(version) == {first} and target.announced() == [f"1.0-{first}"]
    lib.finish_build(version, second)
    assert lib.builds(version) == {second} and lib.announced() == [f"1.0-{first}", f"1.0-{second}"]


@pytest.mark.parametrize("first_finishes, second_finishes", itertools.product([True, False], repeat=2))
def test_a_build_from_the_future_does_not_hide_later_ones(lib, first_finishes, second_finishes):
    version = "1.0-SNAPSHOT"
    for days, number, finishes in ((30, 1, first_finishes), (0.001, 2, second_finishes)):
        build = build_in(days, number)
        lib.send(version, ".pom", ".jar", client=MAVEN if finishes else CURL, build=build)
        if finishes:
            lib.finish_build(version, build)
        assert lib.builds(version) == {build}
        assert lib.listed("buildNumber", f"{FOLDER}/{version}") == [str(number)]
    (doomed,) = lib.doomed(keep_versions=1)
    assert doomed.endswith("-1")


def test_retention_keeps_the_last_build_from_a_slow_clock(lib):
    for number, days in enumerate((-2, -1, -3), 1):
        lib.deploy_build(build_in(days, number), ".pom", ".jar")
    (doomed,) = lib.doomed(keep_versions=1)
    assert doomed.endswith("-1")


def test_a_promotion_does_not_revive_a_build_from_the_future(admin, lib):
    lib.deploy_build(build_in(30, 1), ".jar")
    current = build_in(0, 2)
    lib.deploy_build(current, ".jar")
    target = Library(admin)
    assert lib.promote(target, package="org.example:lib", version=SNAPSHOT).status == 200
    assert target.offered() == lib.offered() == {".jar": current}


class Job:
    """A random deploy of one build, and what the manual says about it."""

    def __init__(self, rng, minutes):
        self.minutes = minutes  # from now to its timestamp
        self.build = build_in(minutes / 1440, rng.choice((1, 2, 10)))
        self.client = rng.choice((MAVEN, GRADLE, CURL))
        self.steps = [".pom", *rng.sample((".jar", "-linux.jar", "-windows.jar", "-sources.jar"), 2)]
        rng.shuffle(self.steps)
        if self.client != CURL:
            self.steps.append("metadata")
        if rng.random() < 0.25:  # it is interrupted
            del self.steps[rng.randrange(1, len(self.steps)):]
        self.files, self.is_complete, self.rank, self.arrival = [], False, minutes, 0

    def advance(self, lib, tick):
        step = self.steps.pop(0)
        if step == "metadata":
            lib.finish_build(SNAPSHOT, self.build)
            self.is_complete = True
            return
        lib.send(SNAPSHOT, step, client=self.client, build=self.build, more=JAR_PACKAGING)
        self.files.append(step)
        self.is_complete |= self.client == CURL and step not in (".pom", "-sources.jar")
        self.arrival = tick
        if self.minutes > 0:  # its clock is wrong, so the arrival counts
            self.rank = tick
        time.sleep(0.002)  # arrivals are recorded in milliseconds


@pytest.mark.parametrize("seed", range(8))
def test_interleaved_deploys_offer_and_keep_the_newest_complete_files(lib, seed):
    rng, ticks = random.Random(seed), itertools.count()
    first = build_in(-1, 1)
    lib.deploy_build(first, ".pom")
    jobs: list[Job] = []
    for start in (-300, -200, -100, 100):
        jobs += [Job(rng, start + offset) for offset in rng.sample(range(50), rng.randint(2, 4))]
        while running := [job for job in jobs if job.steps]:
            rng.choice(running).advance(lib, next(ticks))
            complete = sorted((job for job in jobs if job.is_complete), key=lambda job: job.rank)
            newest = {".pom": first} | {ending: job.build for job in complete for ending in job.files}
            assert lib.offered() == newest
        builds = {f"1.0-{build}" for build in (first, *(job.build for job in complete))}
        assert sorted(lib.announced()) == sorted(builds)
        last = max(complete, key=lambda job: job.arrival).build if complete else first
        assert builds - lib.doomed(keep_versions=1) == {f"1.0-{build}" for build in (*newest.values(), last)}


# --- clusters and real clients ---

@pytest.mark.long
def test_a_deploy_outlasts_its_leader_and_reaches_a_webhook_once(make_cluster):
    cluster = make_cluster()
    leader = cluster.leader()
    lib = Library(cluster.others(leader)[0].admin())
    with Receiver() as receiver:
        lib.admin.must("PUT", "/webhooks/ci", {"url": receiver.url, "events": ["version_published"]})
        lib.send("1.0", ".pom", ".jar", client=MAVEN)
        leader.kill()
        role = {"permissions": {}}
        wait_until("a new leader", lambda: lib.admin.api("PUT", "/roles/probe", role).status < 300)
        assert lib.listed() == []
        for _ in range(2):
            lib.finish("1.0")
        lib.send("1.1", ".jar")
        receiver.wait(f"{FOLDER}/1.1/lib-1.1.jar")
        assert receiver.paths() == [f"{FOLDER}/1.0/lib-1.0.jar", f"{FOLDER}/1.1/lib-1.1.jar"]


@pytest.mark.long
def test_versions_of_0_5_0_stay_listed(make_node):
    node = make_node(start=False)
    run_release(node, "0.5.0")
    lib = Library(node.start().admin())
    lib.send("1.0", ".pom", client=MAVEN)
    lib.send("1.1", ".pom", client=MAVEN)
    replace(node, TODAY)
    lib.admin = node.admin()
    wait_state(lib.admin, "done")
    lib.send("1.1", "-sources.jar", client=MAVEN)
    lib.send("1.2", ".pom", client=MAVEN)
    assert lib.listed() == ["1.0", "1.1"] and lib.announced() == []


def test_what_0_6_0_hid_can_be_used_after_the_upgrade(make_node):
    node = make_node(start=False)
    run_release(node, "0.6.0")
    lib = Library(node.start().admin())
    linux, windows = build_in(-2, 1), build_in(-3, 2)
    lib.deploy_build(linux, "-linux.jar")
    lib.deploy_build(windows, "-windows.jar")
    lib.send("2.0", ".pom", "-linux.jar", more=JAR_PACKAGING)
    assert lib.listed() == [SNAPSHOT] and lib.offered() == {"-windows.jar": windows}
    replace(node, TODAY)
    lib.admin = node.admin()
    lib.send("2.0", ".pom", "-linux.jar", more=JAR_PACKAGING)
    target = Library(lib.admin)
    response = lib.promote(target, path="/")
    assert response.status == 200, response
    for each in (lib, target):
        assert each.listed() == [SNAPSHOT, "2.0"]
        assert each.offered() == {"-linux.jar": linux, "-windows.jar": windows}


def announced_endings(lib):
    return [{path.split("/")[-1].removeprefix(f"lib-{event.get('build', event['version'])}")
             for path in event["files"]} for event in announced(lib.admin, lib.repo)]


@pytest.mark.long
def test_real_maven(admin, mvn, plugins, tmp_path):
    lib = Library(admin)
    main, attached = jar(tmp_path / "a.jar"), jar(tmp_path / "b.jar", "attached")
    (tmp_path / "a.asc").write_text("signature", encoding="utf-8")

    def deploy(version, **options):
        return mvn(DEPLOY_FILE, f"-Durl={url(admin.node, lib.repo)}", "-DrepositoryId=pantera",
                   f"-Dfile={main}", "-DgroupId=org.example", "-DartifactId=lib", f"-Dversion={version}",
                   f"-Dfiles={attached},{tmp_path / 'a.asc'}", "-Dclassifiers=linux,linux",
                   "-Dtypes=jar,jar.asc", **options)

    deploy("1.0")
    deploy("0.9-SNAPSHOT")
    assert announced_endings(lib) == [{".jar", ".pom", "-linux.jar", "-linux.jar.asc"}] * 2
    lib.send("1.1", "-linux.jar", client=MAVEN)  # with other bytes, so the next deploy breaks off there
    assert "409" in deploy("1.1", ok=False)
    admin.get(f"/{lib.repo}/{FOLDER}/1.1/lib-1.1.jar")
    forget(plugins, "org/example")
    mvn(GET, f"-DremoteRepositories=pantera::default::{url(admin.node, lib.repo)}",
        "-Dartifact=org.example:lib:[1.0,2.0):jar:linux")
    assert [name for name in os.listdir(f"{plugins}/{FOLDER}") if name[0].isdigit()] == ["1.0"]


class MetadataDelay(FaultProxy):
    """Holds back uploads of maven-metadata.xml until `resume` is set."""

    def __init__(self, target_port):
        self.reached, self.resume = threading.Event(), threading.Event()
        super().__init__(target_port)

    def passed(self, source, data):
        if re.match(rb"PUT \S+/maven-metadata\.xml ", data):
            self.reached.set()
            self.resume.wait()


@pytest.mark.long
def test_real_maven_jobs_deploy_a_snapshot_at_the_same_time(admin, lib, mvn, plugins, tmp_path):
    """The Windows job starts first and finishes last."""
    jars = {platform: jar(tmp_path / f"{platform}.jar", platform) for platform in ("linux", "windows")}

    def deploy(platform, server):
        # Maven keeps one copy of the metadata for each ID, which the jobs must not share.
        mvn(DEPLOY_FILE, f"-Durl={url(server, lib.repo)}", f"-DrepositoryId={platform}",
            "-DgroupId=org.example", "-DartifactId=lib", f"-Dversion={SNAPSHOT}",
            f"-Dfile={jars[platform]}", f"-Dclassifier={platform}", server_id=platform)

    with ThreadPoolExecutor() as pool, closing(MetadataDelay(admin.node.port)) as delay:
        windows = pool.submit(deploy, "windows", delay)
        try:
            wait_until("the Windows job's metadata", lambda: delay.reached.is_set() or windows.done(), 300)
            assert not windows.done(), windows.exception()
            time.sleep(1)  # timestamps count seconds
            deploy("linux", admin.node)
            assert set(lib.offered()) == {".pom", "-linux.jar"}
        finally:
            delay.resume.set()
        windows.result()
    forget(plugins, "org/example")
    for platform, deployed in jars.items():
        mvn(GET, f"-DremoteRepositories=pantera::default::{url(admin.node, lib.repo)}",
            f"-Dartifact=org.example:lib:{SNAPSHOT}:jar:{platform}")
        resolved = Path(plugins, FOLDER, SNAPSHOT, f"lib-{SNAPSHOT}-{platform}.jar")
        assert resolved.read_bytes() == Path(deployed).read_bytes()


GRADLE_BUILD = """
plugins { id 'java-library'; id 'maven-publish' }
group = 'org.example'
java { withSourcesJar() }
publishing {
    publications { lib(MavenPublication) { from components.java } }
    repositories { maven { url = target; allowInsecureProtocol = true; credentials(PasswordCredentials) } }
}
"""


@pytest.mark.long
def test_real_gradle(admin, lib, tmp_path):
    program = script("conda-install", "gradle", "gradle=9") + "/gradle"
    (tmp_path / "build.gradle").write_text(GRADLE_BUILD, encoding="utf-8")
    (tmp_path / "settings.gradle").write_text("rootProject.name = 'lib'\n", encoding="utf-8")
    for version in ("1.0", "1.1-SNAPSHOT"):
        subprocess.run([program, "--no-daemon", "-q", "-g", str(tmp_path / "home"), "publish",
                        f"-Pversion={version}", f"-Ptarget={url(admin.node, lib.repo)}",
                        f"-PmavenUsername={USER}", f"-PmavenPassword={PASSWORD}"],
                       cwd=tmp_path, env={**os.environ, "GRADLE_OPTS": QUICK}, check=True, timeout=300)
    assert lib.listed() == ["1.0", "1.1-SNAPSHOT"]
    assert announced_endings(lib) == [{".jar", ".pom", ".module", "-sources.jar"}] * 2
