# SPDX-License-Identifier: Apache-2.0
"""Real clients that publish a new package, or fetch one through a proxy, with their own retries off.

Each has a repository named like its `kind`, and a proxy `KIND-proxy` of the same repository at another
registry. `supply` publishes a package there. `publish` and `fetch` get an empty folder and a port."""
import json
import os
import subprocess

import npm_kit
import oci
from gradle_kit import gradle
from maven_kit import DEPLOY_FILE, QUICK, jar
from npm_clients import Home
from pantera import PASSWORD, USER
from pydist import Tools, wheel
from pypi_kit import form

PATIENCE_SECONDS = 300  # failovers.py holds a request back until the slowest client has started
CHAIN = 4  # a fetched package needs so many others, one after the other
POM = ("<project><modelVersion>4.0.0</modelVersion>{more}<groupId>org.example</groupId>"
       "<artifactId>{name}</artifactId><version>1.0</version></project>")
COORDINATES = "<groupId>org.example</groupId><artifactId>{}</artifactId><version>1.0</version>"


def chain(name):
    """Pairs of a package and the list of those that it needs."""
    names = [name, *(f"{name}x{n}" for n in range(CHAIN))]
    return [(package, names[n + 1:n + 2]) for n, package in enumerate(names)]


class Maven:
    kind = "maven"
    SERVERS = (f"<servers><server><id>pantera</id><username>{USER}</username>"
               f"<password>{PASSWORD}</password></server></servers>")

    def __init__(self, home):
        self.plugins = home / "maven-plugins"

    def run(self, folder, *args, mirrors=""):
        (folder / "settings.xml").write_text(f"<settings>{self.SERVERS}{mirrors}</settings>")
        done = subprocess.run(["mvn", "-B", "-q", "-C", "-s", "settings.xml", *args,
                               "-Dmaven.wagon.http.retryHandler.count=0"], cwd=folder, text=True, timeout=300,
                              env={**os.environ, "MAVEN_OPTS": QUICK}, capture_output=True, check=False)
        assert done.returncode == 0, done.stdout[-2000:]

    def publish(self, folder, port, name):
        self.run(folder, DEPLOY_FILE, f"-Dmaven.repo.local={self.plugins}", "-DrepositoryId=pantera",
                 f"-Durl=http://127.0.0.1:{port}/maven", f"-Dfile={jar(folder / 'lib.jar', name)}",
                 "-DgroupId=org.example", f"-DartifactId={name}", "-Dversion=1.0")

    @staticmethod
    def pom(name, parents):
        more = "".join(f"<parent>{COORDINATES.format(parent)}</parent>" for parent in parents)
        return POM.format(name=name, more=f"{more}<packaging>pom</packaging>")

    def supply(self, origin, _folder, name):
        for package, needs in chain(name):
            origin.put(f"/maven/org/example/{package}/1.0/{package}-1.0.pom",
                       self.pom(package, needs).encode())

    def fetch(self, folder, port, name):
        """Reading a project's parents needs no plugin."""
        (folder / "pom.xml").write_text(self.pom("app", [name]))
        mirror = f"<id>pantera</id><mirrorOf>*</mirrorOf><url>http://127.0.0.1:{port}/maven-proxy</url>"
        self.run(folder, "-gs", "settings.xml", f"-Dmaven.repo.local={folder}/local", "validate",
                 mirrors=f"<mirrors><mirror>{mirror}</mirror></mirrors>")


class Gradle:
    """Debian's Gradle can publish only with ivy-publish, which can use Maven's layout."""

    kind = "gradle"
    CREDENTIALS = f"credentials {{ username '{USER}'; password '{PASSWORD}' }}"

    def __init__(self, home):
        self.home = home / "gradle"
        self.home.mkdir()

    def run(self, name, script, task):
        (self.home / "settings.gradle").write_text(f"rootProject.name = '{name}'\n")
        (self.home / "build.gradle").write_text(script)
        gradle(self.home, f"-Dorg.gradle.internal.http.socketTimeout={PATIENCE_SECONDS * 1000}", task)

    def publish(self, folder, port, name):
        (folder / "lib.pom").write_text(POM.format(name=name, more=""))
        self.run(name, f"""
            apply plugin: 'ivy-publish'
            group = 'org.example'; version = '1.0'
            publishing {{
                publications {{ lib(IvyPublication) {{
                    artifact '{jar(folder / "lib.jar", name)}'; artifact '{folder}/lib.pom' }} }}
                repositories {{
                    ivy {{ url 'http://127.0.0.1:{port}/gradle'; layout 'maven'; {self.CREDENTIALS} }} }}
            }}""", "publish")

    def supply(self, origin, _folder, name):
        for package, needs in chain(name):
            stem = f"/gradle/org/example/{package}/1.0/{package}-1.0"
            more = "".join(f"<dependency>{COORDINATES.format(need)}</dependency>" for need in needs)
            origin.put(f"{stem}.jar", stem.encode())
            origin.put(f"{stem}.pom",
                       POM.format(name=package, more=f"<dependencies>{more}</dependencies>").encode())

    def fetch(self, folder, port, name):
        self.run("app", f"""
            configurations {{ libs }}
            repositories {{ maven {{ url 'http://127.0.0.1:{port}/gradle-proxy'; {self.CREDENTIALS} }} }}
            dependencies {{ libs 'org.example:{name}:1.0' }}
            task fetch(type: Copy) {{ from configurations.libs; into '{folder}/libs' }}""", "fetch")
        assert len(os.listdir(folder / "libs")) == CHAIN + 1


class Npm:
    kind = "npm"

    def __init__(self, token):
        self.token = token

    def publish(self, folder, port, name):
        home = Home(folder, f"http://127.0.0.1:{port}/npm", self.token)
        home.npm("publish", cwd=home.package(name, "1.0.0"))

    def supply(self, origin, _folder, name):
        for package, needs in chain(name):
            dependencies = dict.fromkeys(needs, "1.0.0")
            data = npm_kit.tgz(package, "1.0.0", dependencies=dependencies)
            document = npm_kit.document(package, "1.0.0", data)
            document["versions"]["1.0.0"]["dependencies"] = dependencies
            origin.put(f"/npm/{package}", json.dumps(document).encode())

    def fetch(self, folder, port, name):
        home = Home(folder, f"http://127.0.0.1:{port}/npm-proxy", self.token)
        project = home.project()
        home.npm("install", name, cwd=project)
        assert all(home.has(project, package) for package, _ in chain(name))


class Python:
    """twine has no option against retries, but the access log shows each failed request."""

    kind = "pypi"

    def __init__(self, home):
        self.tools = Tools(home)

    def publish(self, folder, port, name):
        self.tools.twine(f"http://127.0.0.1:{port}/pypi/", wheel(folder, name, "1.0"))

    def supply(self, origin, folder, name):
        for package, needs in chain(name):
            path = folder / wheel(folder, package, "1.0", needs)
            fields = {":action": "file_upload", "name": package, "version": "1.0"}
            response = origin.repo("POST", "/pypi/", *form(fields, path.read_bytes(), path.name))
            assert response.status < 300, response

    def fetch(self, folder, port, name):
        index = f"http://{USER}:{PASSWORD}@127.0.0.1:{port}/pypi-proxy/simple/"
        self.tools.pip(folder / "site", index, "--retries=0", f"--timeout={PATIENCE_SECONDS}", name)


class Skopeo:
    kind = "docker"

    def publish(self, folder, port, name):
        skopeo = oci.Skopeo(folder)
        skopeo.make_image("image", name)
        skopeo.run("copy", "--retry-times=0", *oci.DEST, f"oci:image:{name}",
                   f"docker://127.0.0.1:{port}/docker/{name}:1.0")

    def supply(self, origin, _folder, name):
        oci.push_image(origin, f"docker/{name}", "1.0", name.encode())

    def fetch(self, folder, port, name):
        oci.Skopeo(folder).run("copy", "--retry-times=0", *oci.SRC,
                               f"docker://127.0.0.1:{port}/docker-proxy/docker/{name}:1.0", "dir:image")


def all_clients(home, token):
    return [Maven(home), Gradle(home), Npm(token), Python(home), Skopeo()]
