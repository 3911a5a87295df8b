# SPDX-License-Identifier: Apache-2.0
"""Real resolvers and a blocked old version that loses: the application needs `mid` and lib 1.1.0, and `mid`
names lib 1.0.0. The packages come through a group from a proxy."""

import os
import subprocess

import pytest

from go_kit import module_zip
from gradle_kit import gradle
from maven_kit import jar, mvn
from npm_clients import Home
from npm_kit import api_token, tgz
from pantera import PASSWORD, USER, import_file
from pydist import Tools, index, wheel

__all__ = ["mvn"]

pytestmark = pytest.mark.long

GRAPH = (("lib", "1.0.0"), ("lib", "1.1.0"), ("mid", "1.0.0"))


def url(bench, repo):
    return f"http://127.0.0.1:{bench.node.port}/{repo}"


def origin_and_group(bench, kind, blocked, suffix=""):
    origin = bench.repository(kind)
    remote = {"url": url(bench, origin) + suffix, "username": USER, "password": PASSWORD}
    members = [bench.repository(kind), bench.repository(f"{kind}-proxy", remotes=[remote])]
    bench.block(format=kind, package=blocked, versions="<1.1.0", exempt=[origin])
    return origin, bench.repository(f"{kind}-group", members=members)


def coordinates(name, version):
    return f"<groupId>org.example</groupId><artifactId>{name}</artifactId><version>{version}</version>"


def pom(name, version, needs=(), more=""):
    listed = "".join(f"<dependency>{coordinates(*need)}</dependency>" for need in needs)
    return (
        f"<project><modelVersion>4.0.0</modelVersion>{coordinates(name, version)}"
        f"<dependencies>{listed}</dependencies>{more}</project>"
    )


@pytest.fixture(name="plugins")
def empty_local_repository(tmp_path):
    return str(tmp_path / "m2")


@pytest.fixture(name="jars")
def jars_fixture(bench, tmp_path):
    origin, group = origin_and_group(bench, "maven", "org.example:lib")
    jar(tmp_path / "any.jar")
    data = (tmp_path / "any.jar").read_bytes()
    for name, version in (*GRAPH, ("app", "1")):
        stem = f"/{origin}/org/example/{name}/{version}/{name}-{version}"
        needs = {"mid": GRAPH[:1], "app": GRAPH[:0:-1]}.get(name, ())
        bench.admin.put(f"{stem}.pom", pom(name, version, needs).encode())
        bench.admin.put(f"{stem}.jar", data)
    # Maven before 3.9 adds this library to every extension.
    bench.admin.put(f"/{origin}/org/codehaus/plexus/plexus-utils/1.1/plexus-utils-1.1.jar", data)
    return url(bench, group)


def test_maven(jars, mvn, plugins, tmp_path):
    """mvn resolves the graph of an extension without any plugin."""
    build = f"<build><extensions><extension>{coordinates('app', '1')}</extension></extensions></build>"
    (tmp_path / "pom.xml").write_text(pom("build", "1", more=build))
    mvn("validate", mirror=jars)
    files = {name for _, _, names in os.walk(f"{plugins}/org/example/lib") for name in names}
    assert {"lib-1.0.0.pom", "lib-1.1.0.jar"} <= files and "lib-1.0.0.jar" not in files


def test_gradle(jars, tmp_path):
    (tmp_path / "build.gradle").write_text(f"""configurations {{ wanted }}
repositories {{ maven {{ url '{jars}'; credentials {{ username '{USER}'; password '{PASSWORD}' }} }} }}
dependencies {{ wanted 'org.example:app:1' }}
task show {{ doLast {{ println configurations.wanted.files*.name.sort() }} }}
""")
    assert "[app-1.jar, lib-1.1.0.jar, mid-1.0.0.jar]" in gradle(tmp_path, "show")


def test_go(bench, tmp_path):
    origin, group = origin_and_group(bench, "go", "example.com/lib")
    for name, version in GRAPH:
        mod = f"module example.com/{name}\n" + "require example.com/lib v1.0.0\n" * (name == "mid")
        data = module_zip(f"example.com/{name}", f"v{version}", {"go.mod": mod, "a.go": f"package {name}\n"})
        bench.admin.put(f"/{origin}/example.com/{name}/@v/v{version}.zip", data)
    bench.admin.must("PUT", "/roles/anonymous", {"permissions": {group: ["read"]}})
    bench.admin.must("POST", "/roles/anonymous/enable")  # go signs in only over TLS
    app = tmp_path / "app"
    app.mkdir()
    needs = "require example.com/lib v1.1.0\nrequire example.com/mid v1.0.0\n"
    (app / "go.mod").write_text(f"module example.com/app\ngo 1.19\n{needs}")
    (app / "a.go").write_text('package app\nimport _ "example.com/lib"\nimport _ "example.com/mid"\n')
    env = {**os.environ, "GOPROXY": url(bench, group), "GOSUMDB": "off", "GOFLAGS": "-modcacherw"}
    env |= {"GOPATH": str(tmp_path / "go"), "GOTOOLCHAIN": "local", "GOWORK": "off"}
    for command in ("mod tidy", "mod download", "get example.com/lib@latest"):
        subprocess.run(["go", *command.split()], cwd=app, env=env, check=True, timeout=300)
    sums = (app / "go.sum").read_text()
    assert "lib v1.0.0/go.mod " in sums and "lib v1.1.0 " in sums and "lib v1.0.0 " not in sums


def test_npm(bench, tmp_path):
    origin, group = origin_and_group(bench, "npm", "lib")
    for name, version in GRAPH:
        data = tgz(name, version, dependencies={"lib": "^1.0.0"} if name == "mid" else {})
        import_file(bench.admin, "npm", f"{origin}/{name}/-/{name}-{version}.tgz", data)
    home = Home(tmp_path, url(bench, group), api_token(bench.admin))
    project = home.project()
    home.npm("install", "mid", cwd=project)
    assert home.has(project, "lib") == "1.1.0"


def test_pip(bench, tmp_path):
    origin, group = origin_and_group(bench, "pypi", "lib", "/simple")
    tools = Tools(tmp_path)
    wheels = [wheel(tmp_path, name, version, ["lib>=1.0.0"] * (name == "mid")) for name, version in GRAPH]
    tools.uv_publish(url(bench, origin) + "/", *wheels)
    tools.pip("target", index(bench.node, group), "mid")
    assert tools.installed("target") == {"lib": "1.1.0", "mid": "1.0.0"}
