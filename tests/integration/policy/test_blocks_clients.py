# SPDX-License-Identifier: Apache-2.0
"""Blocks as their users meet them: an administrator types one, and the real client then takes an older
version or shows the reason, from a hosted repository, a proxy and a group, with a warm and with a cold cache.

The files for npm and Python are real packages, from wherever this machine's clients get theirs."""

import os
import re
import shutil
import subprocess
import sys
import uuid

import pytest

from command_line import admin_cli
from go_kit import escape, module_zip
from gradle_kit import gradle
from helm_kit import chart
from maven_kit import QUICK
from npm_clients import Home
from oci import DEST, SRC, Skopeo
from pantera import PASSWORD, USER, Node
from pydist import Tools, index
from tools import helm_program

pytestmark = pytest.mark.long

REASON = "steals tokens, INC-4711"
ROLES = ("hosted", "proxy", "group")


@pytest.fixture(scope="module")
def origin(tmp_path_factory):
    """A second node, which is the upstream of the proxies."""
    node = Node(str(tmp_path_factory.mktemp("origin"))).start()
    yield node
    node.stop()


@pytest.fixture(scope="module")
def create(admin, origin):
    """create(KIND, remote_path) makes KIND-hosted on both nodes, KIND-proxy, and KIND-group. It returns
    where to publish."""
    cli = admin_cli(admin.node)
    cli("role", "put", "anonymous", *(f"go-{role}=read" for role in ROLES))  # go signs in only over TLS
    cli("role", "enable", "anonymous")

    def make(kind, remote_path):
        remote = {"url": f"http://127.0.0.1:{origin.port}{remote_path}"}
        remote |= {"username": USER, "password": PASSWORD}
        hosted = {"type": kind, "storage": "default"}
        repositories = {
            "hosted": hosted,
            "empty": hosted,
            "proxy": {"type": f"{kind}-proxy", "storage": "default", "remotes": [remote]},
            "group": {"type": f"{kind}-group", "members": [f"{kind}-empty", f"{kind}-proxy"]},
        }
        origin.admin().must("PUT", f"/repositories/{kind}-hosted", {"repo": hosted})
        for role, repo in repositories.items():
            admin.must("PUT", f"/repositories/{kind}-{role}", {"repo": repo})
        return admin, origin.admin()

    return make


@pytest.fixture(autouse=True)
def no_block_stays(bench):
    yield
    remove_blocks(bench)


def block(bench, *words):
    said = bench.cli("block", "add", *words, "--reason", REASON)
    assert re.search(r"matches [1-9]", said), said


def remove_blocks(bench):
    for item in bench.admin.must("GET", "/blocks?size=100")["items"]:
        bench.admin.must("DELETE", f"/blocks/{item['id']}")


def run(*command, ok=True, **options):
    """What the command printed. It must succeed, or fail if `ok` is False."""
    done = subprocess.run(command, capture_output=True, text=True, check=False, timeout=300, **options)
    assert (done.returncode == 0) == ok, done.stdout + done.stderr
    return done.stdout + done.stderr


def token_of(client):
    return client.must("POST", "/auth/token/generate", {"label": uuid.uuid4().hex})["token"]


@pytest.fixture(scope="module", name="npm_packages")
def _npm_packages(create, tmp_path_factory):
    folder = tmp_path_factory.mktemp("npm")
    run("npm", "pack", "ms@2.1.2", "ms@2.1.3", cwd=folder)
    for client in create("npm", "/npm-hosted"):
        url = f"http://127.0.0.1:{client.node.port}/npm-hosted"
        for version in ("2.1.2", "2.1.3"):
            Home(folder, url, token_of(client)).npm("publish", str(folder / f"ms-{version}.tgz"))


@pytest.mark.parametrize(
    ("role", "written"), zip(ROLES, ("npm:ms@2.1.3", "pkg:npm/ms@2.1.3", "npm:ms@^2.1.3"), strict=True)
)
@pytest.mark.usefixtures("npm_packages")
def test_npm(bench, tmp_path, role, written):
    url, token = f"http://{bench.host}/npm-{role}", token_of(bench.admin)
    warm, cold = Home(tmp_path / "warm", url, token), Home(tmp_path / "cold", url, token)

    def install(home):
        project = home.project()
        home.npm("install", "ms", cwd=project)
        return project

    locked = install(warm)
    assert warm.has(locked, "ms") == "2.1.3"
    block(bench, written)
    assert [home.has(install(home), "ms") for home in (warm, cold)] == ["2.1.2", "2.1.2"]
    assert REASON in cold.npm("ci", cwd=locked, ok=False).said
    block(bench, "npm:ms")
    assert REASON in warm.npm("install", "ms", cwd=warm.project(), ok=False).said


@pytest.fixture(scope="module", name="python")
def _python(create, tmp_path_factory):
    folder = tmp_path_factory.mktemp("python")
    tools = Tools(folder)
    for version in ("4.11.0", "4.12.2"):
        run(sys.executable, "-m", "pip", "download", "--no-deps", f"typing_extensions=={version}", cwd=folder)
    for client in create("pypi", "/pypi-hosted/simple"):
        tools.uv_publish(f"http://127.0.0.1:{client.node.port}/pypi-hosted/", *map(str, folder.glob("*.whl")))
    return tools


@pytest.mark.parametrize("program", [("pip",), ("uv", "pip")], ids=["pip", "uv"])
@pytest.mark.parametrize(
    ("role", "written"),
    zip(
        ROLES,
        (
            "pypi:Typing_Extensions==4.12.2",
            "pkg:pypi/typing-extensions@4.12.2",
            "pypi:typing.extensions~=4.12",
        ),
        strict=True,
    ),
)
def test_python(bench, python, tmp_path, program, role, written):
    def install(cache, status=0):
        target = str(tmp_path / uuid.uuid4().hex)
        options = ("--cache-dir", str(tmp_path / cache), "--target", target)
        options += ("--index-url", index(bench.node, f"pypi-{role}"))
        options += ("--trusted-host", "127.0.0.1")  # pip caches plain HTTP only for a trusted host
        said = python.run(*program, "install", *options, "typing_extensions", status=status)
        return said if status else python.installed(target)["typing_extensions"]

    assert install("warm") == "4.12.2"
    block(bench, written)
    assert [install("warm"), install("cold")] == ["4.11.0", "4.11.0"]
    block(bench, "pypi:typing_extensions")
    assert re.search("from versions: none|there are no versions", install("warm", status=1))


POM = """<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>
<artifactId>{}</artifactId><version>{}</version>{}</project>"""


@pytest.fixture(scope="module", name="jars")
def _jars(create):
    for client in create("maven", "/maven-hosted"):
        for version in ("1.9", "1.10"):
            base = f"/maven-hosted/org/example/lib/{version}/lib-{version}"
            more = f"<packaging>pom</packaging><properties><lib>{version}</lib></properties>"
            client.put(base + ".pom", POM.format("lib", version, more).encode())
            client.put(base + ".jar", version.encode())


MAVEN_BLOCKS = list(
    zip(
        ROLES,
        ("maven:org.example:lib:1.10", "pkg:maven/org.example/lib@1.10", "gradle:org.example:lib:[1.10,2)"),
        strict=True,
    )
)


@pytest.mark.parametrize(("role", "written"), MAVEN_BLOCKS)
@pytest.mark.usefixtures("jars")
def test_maven(bench, tmp_path, role, written):
    """The range is that of a parent, which mvn resolves without any plugin."""
    (tmp_path / "settings.xml").write_text(
        f"<settings><servers><server><id>p</id><username>{USER}</username><password>{PASSWORD}</password>"
        "</server></servers><mirrors><mirror><id>p</id><mirrorOf>*</mirrorOf>"
        f"<url>http://{bench.host}/maven-{role}</url></mirror></mirrors></settings>"
    )

    def resolve(cache, version, *options, ok=True):
        parent = f"<groupId>org.example</groupId><artifactId>lib</artifactId><version>{version}</version>"
        name = "<name>takes ${lib}</name>"
        (tmp_path / "pom.xml").write_text(POM.format("app", "1", f"<parent>{parent}</parent>{name}"))
        command = ("mvn", "-B", "-s", "settings.xml", f"-Dmaven.repo.local={tmp_path / cache}", *options)
        return run(*command, "validate", ok=ok, cwd=tmp_path, env={**os.environ, "MAVEN_OPTS": QUICK})

    assert "takes 1.10" in resolve("warm", "[1,2)")
    block(bench, written)
    assert "takes 1.9" in resolve("warm", "[1,2)", "-U")
    assert REASON in resolve("cold", "1.10", ok=False)
    assert "takes 1.9" in resolve("cold", "[1,2)")


GRADLE = """project(':{role}') {{
    configurations {{ wanted }}
    repositories {{ maven {{ url '{url}'; credentials {{ username '{user}'; password '{password}' }} }} }}
    dependencies {{ wanted "org.example:lib:$wish" }}
    task show {{ doLast {{ println configurations.wanted.singleFile.name }} }}
}}
"""


@pytest.mark.usefixtures("jars")
def test_gradle(bench, tmp_path):
    """One build has a project for each repository, because Gradle is slow to start."""
    warm, cold = tmp_path / "warm", tmp_path / "cold"
    for folder in (warm, cold):
        folder.mkdir()
        (folder / "settings.gradle").write_text("include 'hosted', 'proxy', 'group'\n")
        (folder / "build.gradle").write_text("".join(
            GRADLE.format(role=role, url=f"http://{bench.host}/maven-{role}", user=USER, password=PASSWORD)
            for role in ROLES))
    assert gradle(warm, "show", "-Pwish=1.+").count("lib-1.10.jar") == 3
    block(bench, "gradle:org.example:lib:1.10")
    assert gradle(warm, "show", "-Pwish=1.+", "--refresh-dependencies").count("lib-1.9.jar") == 3
    said = gradle(cold, "show", "-Pwish=1.10", "--continue", ok=False)
    assert said.count("What went wrong") == 3 and said.count(REASON) >= 3, said
    assert gradle(cold, "show", "-Pwish=1.+").count("lib-1.9.jar") == 3


def test_go(bench, create, tmp_path):
    module = "example.com/Team/lib"
    for client in create("go", "/go-hosted"):
        for version in ("v1.9.0", "v1.10.0"):
            client.put(f"/go-hosted/{escape(module)}/@v/{version}.zip", module_zip(module, version))

    def get(role, cache, version, ok=True):
        (tmp_path / "go.mod").write_text("module example.com/app\n\ngo 1.19\n")
        env = {"GOPROXY": f"http://{bench.host}/go-{role}", "GONOSUMDB": "*", "GOFLAGS": "-modcacherw"}
        env |= {"GOPATH": str(tmp_path / role / cache), "GOTOOLCHAIN": "local", "GOWORK": "off"}
        return run("go", "get", f"{module}@{version}", ok=ok, cwd=tmp_path, env={**os.environ, **env})

    forms = (f"go:{module}@v1.10.0", f"pkg:golang/{module}@v1.10.0", f"go:{escape(module)}@v1.10")
    for role, written in zip(ROLES, forms, strict=True):
        assert f"added {module} v1.10.0" in get(role, "warm", "latest")
        block(bench, written)
        for cache in ("warm", "cold"):
            assert f"added {module} v1.9.0" in get(role, cache, "latest")
        assert REASON in get(role, "cold", "v1.10.0", ok=False)
        remove_blocks(bench)


@pytest.mark.long
def test_helm(bench, create, tmp_path):
    for client in create("helm", "/helm-hosted"):
        for version in ("1.9.0", "1.10.0+build.5"):
            client.put(f"/helm-hosted/lib-{version}.tgz", chart("lib", version))

    def helm(*words, ok=True):
        env = {f"HELM_{part}_HOME": str(tmp_path / part) for part in ("CACHE", "CONFIG", "DATA")}
        return run(helm_program(), *words, ok=ok, cwd=tmp_path, env={**os.environ, **env})

    for role, written in zip(ROLES, ("helm:lib@1.10.0", "helm:lib@~1.10", "helm:lib@>1.9"), strict=True):
        url = f"http://{bench.host}/helm-{role}"
        helm("repo", "add", role, url, "--username", USER, "--password", PASSWORD)
        assert "version: 1.10.0" in helm("show", "chart", f"{role}/lib")
        block(bench, written)
        shutil.rmtree(tmp_path / "CACHE/content", ignore_errors=True)  # where Helm 4 keeps charts
        assert REASON in helm("pull", f"{role}/lib", ok=False)  # its copy of the index still has the version
        helm("repo", "update", role)
        assert "version: 1.9.0" in helm("show", "chart", f"{role}/lib")
        remove_blocks(bench)


def test_skopeo(bench, create, tmp_path):
    skopeo = Skopeo(tmp_path)
    clients = create("docker", "")
    for tag in ("1.9", "1.10"):
        skopeo.make_image("made", tag, size=1000)
        for client, name in zip(clients, ("docker-hosted/app", "app"), strict=True):
            target = f"docker://127.0.0.1:{client.node.port}/docker-hosted/{name}:{tag}"
            skopeo.run("copy", *DEST, f"oci:made:{tag}", target)

    def pull(role, reference, cache, **expected):
        source = f"docker://{bench.host}/docker-{role}/docker-hosted/app{reference}"
        skopeo.run("copy", *SRC, "--digestfile", "digest", source, f"oci:{role}-{cache}:image", **expected)

    for role in ROLES:
        pull(role, ":1.10", "warm")
        digest = (tmp_path / "digest").read_text()
        block(bench, "docker:docker-hosted/app:1.10")
        for cache in ("warm", "cold"):
            pull(role, ":1.10", cache, fails=REASON)
        pull(role, ":1.9", "cold")
        remove_blocks(bench)
        bench.cli("block", "add", f"docker:docker-hosted/app@{digest}", "--reason", REASON)
        for reference in (":1.10", f"@{digest}"):
            pull(role, reference, "warm", fails=REASON)
        remove_blocks(bench)


def test_curl(bench, create, tmp_path):
    for client in create("file", "/file-hosted"):
        client.put("/file-hosted/tools/setup%20v2@home.sh", b"echo")

    def curl(role, *options, ok=True):
        url = f"http://{bench.host}/file-{role}/tools/setup%20v2@home.sh"
        return run(
            "curl", "-s", "--fail-with-body", "-u", f"{USER}:{PASSWORD}", *options, url, ok=ok, cwd=tmp_path
        )

    assert [curl(role, "--etag-save", role) for role in ROLES] == ["echo"] * 3
    block(bench, "file:tools/setup v2@home.sh")
    for role in ROLES:
        for options in ((), ("--etag-compare", role), ("--range", "1-")):
            assert REASON in curl(role, *options, ok=False)
