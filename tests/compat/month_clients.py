# SPDX-License-Identifier: Apache-2.0
"""The company's daily CI jobs, one for each real client. Every day begins with an empty client cache.

A job has up to three builds: `floating` uses version ranges, `tag` follows a moving name, and `locked` uses
pinned versions or digests. Then it publishes the day's version of `core`."""
import json
import os
import pathlib
import re
import shutil
import subprocess

import pydist
from maven_kit import DEPLOY_FILE, QUICK, forget
from month_calendar import (
    AUDITS,
    FLOATING,
    LOCKS,
    TOOLS_IMAGE_IS_PUSHED,
    USED_PLATFORMS,
    own_version,
    value_on,
)
from month_packages import MAVEN_FOLDER, MAVEN_GROUP, pom
from npm_clients import Home
from oci import sha

OK, FAILED, FORBIDDEN = "ok", "failed", "failed with 403"


class ClientFailure(Exception):
    """The argument is the client's output."""


def outcome(step, *arguments):
    try:
        return step(*arguments)
    except ClientFailure as failure:
        return FORBIDDEN if re.search(r"\b403\b|denied", str(failure)) else FAILED


def write(path, content):
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(content.encode() if isinstance(content, str) else content)
    return path


class Job:
    kind = ""
    builds = ("floating", "tag", "locked")

    def __init__(self, folder, catalog, port, token):
        self.home, self.catalog, self.token = folder / self.kind, catalog, token
        self.address = f"127.0.0.1:{port}/{self.kind}"
        self.day, self.workspace = 0, self.home
        self.home.mkdir()
        self.env = self.configure()

    def start(self, day):
        self.day, self.workspace = day, self.home / f"day-{day}"
        self.workspace.mkdir()

    def steps(self):
        return [*self.builds, "publish"] if self.day else ["publish"]

    def work(self):
        return {step: outcome(getattr(self, step)) for step in self.steps()}

    def run(self, *command, cwd=None, check=True):
        done = subprocess.run(command, cwd=cwd or self.workspace, env=self.env, stdin=subprocess.DEVNULL,
                              capture_output=True, text=True, timeout=600, check=False)
        with open(self.workspace / "output", "a", encoding="utf-8") as log:
            print("$", *command, f"\n{done.stdout}{done.stderr}", file=log)
        if check and done.returncode != 0:
            raise ClientFailure(done.stdout + done.stderr)
        return done.stdout

    def release(self, file_name):
        data = self.catalog.package(self.kind, "own", "core", own_version(self.day))
        return write(self.workspace / file_name, data)

    def installed(self, folder, pattern):
        return {path.parent.name: self.catalog.label(path.read_bytes()) for path in folder.glob(pattern)}


def maven_plugin(coordinates, *configurations):
    group, name, version, goal = coordinates.split(":")
    executions = ""
    for number, settings in enumerate(configurations):
        elements = "".join(f"<{key}>{value}</{key}>" for key, value in settings.items())
        executions += (f"<execution><id>{number}</id><phase>validate</phase><goals><goal>{goal}</goal>"
                       f"</goals><configuration>{elements}</configuration></execution>")
    return (f"<build><plugins><plugin><groupId>{group}</groupId><artifactId>{name}</artifactId>"
            f"<version>{version}</version><executions>{executions}</executions></plugin></plugins></build>")


class Maven(Job):
    """Each step is a module of one project, so that the JVM starts only once a day."""

    kind = "maven"
    builds = (*Job.builds, "snapshot")

    def configure(self):
        write(self.home / "settings.xml", f"""<settings>
            <servers><server>
              <id>pantera</id><username>ci</username><password>{self.token}</password>
            </server></servers>
            <profiles><profile><id>company</id><repositories>
              <repository><id>pantera</id><url>http://{self.address}</url></repository>
              <repository><id>central</id><url>http://{self.address}</url>
                <releases><enabled>false</enabled></releases><snapshots><enabled>false</enabled></snapshots>
              </repository>
            </repositories></profile></profiles>
            <activeProfiles><activeProfile>company</activeProfile></activeProfiles></settings>""")
        return dict(os.environ)

    def work(self):
        cache = self.home.parent.parent / "month-maven-plugins"  # all months share the plugins
        forget(cache, MAVEN_FOLDER)
        # Later days start faster with the classes that the first one has loaded.
        sharing = "SharedArchiveFile" if self.day else "ArchiveClassesAtExit"
        self.env["MAVEN_OPTS"] = f"{QUICK} -XX:{sharing}={self.home}/classes.jsa"
        for step in self.steps():
            write(self.workspace / step / "pom.xml", pom(step, "1", getattr(self, step)()))
        modules = "".join(f"<module>{step}</module>" for step in self.steps())
        write(self.workspace / "pom.xml",
              pom("all", "1", f"<packaging>pom</packaging><modules>{modules}</modules>"))
        output = self.run("mvn", "-B", "--fail-at-end", "--strict-checksums", "-Dstyle.color=never", "-s",
                          self.home / "settings.xml", f"-Dmaven.repo.local={cache}", "validate", check=False)
        return {step: outcome(self.result, step, output) for step in self.steps()}

    def result(self, step, output):
        if not re.search(rf"{step} \.+ SUCCESS", output):
            raise ClientFailure(re.findall(rf"on project {step}: .*", output))
        if step == "publish":
            return OK
        classpath = (self.workspace / step / "classpath").read_text().split(":")
        jars = [pathlib.Path(entry) for entry in classpath if entry.endswith(".jar")]
        return {jar.parent.parent.name: self.catalog.label(jar.read_bytes()) for jar in jars}

    def module(self, versions):
        dependencies = "".join(f"<dependency><groupId>{MAVEN_GROUP}</groupId><artifactId>{name}</artifactId>"
                               f"<version>{version}</version></dependency>"
                               for name, version in versions.items())
        # The dependency plugin could print the class path too, but it takes much longer to load.
        echo = {"executable": "echo", "commandlineArgs": "-n %classpath", "outputFile": "classpath"}
        plugin = maven_plugin("org.codehaus.mojo:exec-maven-plugin:3.1.0:exec", echo)
        return f"<dependencies>{dependencies}</dependencies>{plugin}"

    def floating(self):
        """Maven downloads the POM of every version in a range, so none of `core` would become unused."""
        return self.module(dict.fromkeys(FLOATING, "[1,2)") | {"core": "RELEASE"})

    def tag(self):
        return self.module({"tool": "2.0-SNAPSHOT"})

    def locked(self):
        return self.module(value_on(self.day, LOCKS))

    def snapshot(self):
        return self.module({"nightly": "1.0-SNAPSHOT"})

    def publish(self):
        upload = {"url": f"http://{self.address}", "repositoryId": "pantera", "groupId": MAVEN_GROUP,
                  "file": self.release("core.jar")}
        return maven_plugin(DEPLOY_FILE,
                            upload | {"artifactId": "core", "version": own_version(self.day)},
                            upload | {"artifactId": "nightly", "version": "1.0-SNAPSHOT"})

    def own_versions(self, client):
        index = client.get(f"/maven/{MAVEN_FOLDER}/core/maven-metadata.xml").body.decode()
        return re.findall("<version>(.*?)<", index)


class Npm(Job):
    kind = "npm"

    def steps(self):
        return super().steps() + (["audit"] if self.day in AUDITS else [])

    def configure(self):
        env = Home(self.home, f"http://{self.address}", self.token).env
        return env | {"NODE_COMPILE_CACHE": str(self.home / "compiled")}

    def npm(self, project, *words, check=True):
        cache = self.workspace / f"cache-{project.name}-{words[0]}"
        return self.run("npm", *words, "--cache", cache, cwd=project, check=check)

    def install(self, project, dependencies):
        shutil.rmtree(project, ignore_errors=True)
        write(project / "package.json", json.dumps({"dependencies": dependencies}))
        self.npm(project, "install")
        return self.installed(project, "node_modules/*/source")

    def floating(self):
        return self.install(self.workspace / "floating", dict.fromkeys(FLOATING, "^1.0.0"))

    def tag(self):
        return self.install(self.workspace / "tag", {"tool": "next"})

    def locked(self):
        project = self.home / "locked"
        if self.day in LOCKS:
            self.install(project, LOCKS[self.day])
        self.npm(project, "ci")
        return self.installed(project, "node_modules/*/source")

    def audit(self):
        report = json.loads(self.npm(self.home / "locked", "audit", "--json", check=False))
        if "vulnerabilities" not in report:
            raise ClientFailure(report)
        return {name: finding["severity"] for name, finding in report["vulnerabilities"].items()}

    def publish(self):
        self.npm(self.workspace, "publish", self.release("core.tgz"))
        return OK

    def own_versions(self, client):
        return client.get("/npm/core").json()["versions"]


class Uv(Job):
    kind = "pypi"
    builds = ("floating", "locked")

    def configure(self):
        tools = pydist.Tools(self.home)
        return tools.env | {"PATH": f"{tools.bin}:{os.environ['PATH']}", "UV_NO_CACHE": "1",
                            "UV_DEFAULT_INDEX": f"http://ci:{self.token}@{self.address}/simple/",
                            "UV_PUBLISH_TOKEN": self.token, "UV_HTTP_RETRIES": "0"}

    def floating(self):
        self.run("uv", "pip", "install", "--target", "floating", *FLOATING)
        return self.installed(self.workspace, "floating/*/__init__.py")

    def locked(self):
        project = self.home / "locked"
        if self.day in LOCKS:
            pins = [f"{name}=={version}" for name, version in LOCKS[self.day].items()]
            manifest = f"[project]\nname = 'app'\nversion = '1'\ndependencies = {pins}"
            write(project / "pyproject.toml", manifest)
            self.run("uv", "lock", cwd=project)
        shutil.rmtree(project / ".venv", ignore_errors=True)
        self.run("uv", "sync", "--frozen", cwd=project)
        return self.installed(project, ".venv/lib/*/site-packages/*/__init__.py")

    def publish(self):
        wheel = self.release(f"core-{own_version(self.day)}-py3-none-any.whl")
        self.run("uv", "publish", "--publish-url", f"http://{self.address}/", wheel)
        return OK

    def own_versions(self, client):
        return set(re.findall(r"core-([\d.]+)-py3", client.get("/pypi/simple/core/").body.decode()))


class Skopeo(Job):
    kind = "docker"
    builds = (*Job.builds, "platforms")

    def configure(self):
        return {**os.environ, "HOME": str(self.home), "REGISTRY_AUTH_FILE": str(self.home / "auth.json")}

    def pull(self, reference, platform="amd64"):
        target = self.workspace / "pulled"
        shutil.rmtree(target, ignore_errors=True)
        self.run("skopeo", "--insecure-policy", "--override-arch", platform, "copy", "--src-tls-verify=false",
                 "--src-creds", f"ci:{self.token}", f"docker://{self.address}/{reference}", f"dir:{target}")
        return self.catalog.label((target / "manifest.json").read_bytes())

    def pull_digest(self, name, label):
        return self.pull(f"team/{name}@{self.catalog.image(label).digest}")

    def push(self, label, reference):
        image, source = self.catalog.image(label), self.workspace / "built"
        write(source / "manifest.json", image.data)
        for blob in image.blobs:
            write(source / sha(blob).removeprefix("sha256:"), blob)
        self.run("skopeo", "--insecure-policy", "copy", "--preserve-digests", "--dest-tls-verify=false",
                 "--dest-creds", f"ci:{self.token}", f"dir:{source}", f"docker://{self.address}/{reference}")

    def floating(self):
        return {name: self.pull(f"team/{name}:main") for name in ("core", "sdk", "util")}

    def tag(self):
        return {"tool": self.pull("team/tool:main")}

    def platforms(self):
        return {platform: outcome(self.pull, "team/base:main", platform) for platform in USED_PLATFORMS}

    def locked(self):
        return {"core": self.pull_digest("core", "own 1.0.0"),
                "tool": self.pull_digest("tool", "public 2.0.0-rc.1")}

    def publish(self):
        version = own_version(self.day)
        for tag in (f"build-{version}", "main"):
            self.push(f"own {version}", f"team/core:{tag}")
        if self.day == TOOLS_IMAGE_IS_PUSHED:
            self.push("own tools", "build-tools:1")
        return OK

    def own_versions(self, client):
        tags = client.get("/v2/docker/team/core/tags/list").json()["tags"]
        return [tag.removeprefix("build-") for tag in tags if tag != "main"]

    def remaining_images(self):
        """A pull protects an image from retention, so this can run only at the end of the month."""
        labels = [f"own {own_version(day)}" for day in range(self.day + 1)]
        return {"core": [label for label in labels if outcome(self.pull_digest, "core", label) == label],
                "build-tools": outcome(self.pull, "build-tools:1")}


JOBS = (Maven, Npm, Uv, Skopeo)
