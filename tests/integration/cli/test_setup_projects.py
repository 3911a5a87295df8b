# SPDX-License-Identifier: Apache-2.0
"""`pantera setup` in projects that are older than the registry. They keep building, and then obey blocks."""
import contextlib
import hashlib
import io
import json
import os
import re
import shlex
import subprocess
import zipfile
from pathlib import Path

import pytest

import pydist
from command_line import Cli
from maven_kit import QUICK
from npm_clients import COMMANDS
from npm_kit import tgz
from tools import script
from upstream import Upstream


class Project:
    """Its folder is also its owner's home. `old` is the registry that it was made for."""

    def __init__(self, admin, folder, old):
        self.admin, self.folder, self.old = admin, folder, old
        self.cli = Cli(folder, f"http://127.0.0.1:{admin.node.api_port}").login()

    def write(self, name, text):
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(text)

    def run(self, command, succeeds=True):
        env = {"HOME": str(self.folder), "PATH": os.environ["PATH"], "NO_UPDATE_NOTIFIER": "1"}
        done = subprocess.run(["sh", "-c", command], cwd=self.folder, env=env, capture_output=True, text=True,
                              check=False, timeout=300)
        assert (done.returncode == 0) == succeeds, done.stdout + done.stderr
        return done.stdout + done.stderr

    def set_up(self, client, kind, path):
        """Returns the commands in its warnings."""
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": self.old.url + path}]}
        self.admin.must("PUT", "/repositories/all", {"repo": repo})
        self.cli("setup", client, "all")
        return re.findall(r"warning: .*`(.*)`", self.cli.err)

    def block(self, package):
        self.admin.must("POST", "/blocks", {"package": package, "reason": "steals tokens"})


@pytest.fixture(name="project")
def _project(make_node, tmp_path):
    with contextlib.closing(Upstream()) as old:
        yield Project(make_node().admin(), tmp_path / "home", old)


FROZEN = {"npm": "ci --no-audit", "yarn": "install --frozen-lockfile", "bun": "install --frozen-lockfile"}


@pytest.mark.parametrize("client", [pytest.param(c, marks=[pytest.mark.long] * (c != "npm")) for c in FROZEN])
def test_a_lock_file_of_an_npm_client_is_converted(project, client):
    names, program = ("left", "@acme/right"), shlex.join(COMMANDS[client]())
    for name in names:
        path = f"npm/{name}/-/{name.split('/')[-1]}-1.0.0.tgz"
        data = project.old.files[path] = tgz(name, "1.0.0")
        dist = {"tarball": f"{project.old.url}/{path}", "shasum": hashlib.sha1(data).hexdigest()}
        version = {"name": name, "version": "1.0.0", "dist": dist}
        index = {"name": name, "versions": {"1.0.0": version}, "dist-tags": {"latest": "1.0.0"}}
        for slash in ("/", "%2f", "%2F"):
            project.old.files["npm/" + name.replace("/", slash)] = json.dumps(index).encode()
    project.write("package.json", json.dumps({"dependencies": dict.fromkeys(names, "1.0.0")}))
    project.write(".npmrc", f"registry={project.old.url}/npm/\nalways-auth=true\naudit=false\n")
    project.write(".yarnrc", "disable-self-update-check true\n")
    project.run(f"{program} install")
    [conversion] = project.set_up("npm", "npm", "/npm")
    project.run(conversion)
    assert project.set_up("npm", "npm", "/npm") == []
    install = f"rm -rf node_modules .npm .bun cache && YARN_CACHE_FOLDER=cache {program} {FROZEN[client]}"
    project.run(install)
    project.block("npm:@acme/right")
    assert "403" in project.run(install, succeeds=False)


@pytest.mark.long
def test_the_lock_file_of_uv_is_converted(project, tmp_path):
    wheel, uv = Path(pydist.wheel(str(tmp_path), "left", "1.0")), f"PATH={script('python-clients')}:$PATH"
    project.old.files |= {wheel.name: wheel.read_bytes(),
                          "simple/left/": f'<a href="/{wheel.name}">{wheel.name}</a>'.encode()}
    project.old.headers["simple/left/"] = {"Content-Type": "text/html"}
    project.write("pyproject.toml", '[project]\nname = "app"\nversion = "1"\ndependencies = ["left"]\n')
    project.run(f"{uv} uv lock --default-index {project.old.url}/simple")
    [conversion] = project.set_up("uv", "pypi", "/simple")
    project.run(f"{uv} {conversion}")
    assert project.set_up("uv", "pypi", "/simple") == []
    install = f"rm -rf .venv && {uv} uv sync --frozen --no-cache"
    project.run(install)
    project.block("pypi:left")
    assert "403" in project.run(install, succeeds=False)


def offer_jar(old, folder, group, name):
    """The jar gives a plugin of Gradle's own the further name org.example.hello."""
    jar, stem = io.BytesIO(), f"{folder}/{group.replace('.', '/')}/{name}/1/{name}-1"
    with zipfile.ZipFile(jar, "w") as archive:
        archive.writestr("META-INF/gradle-plugins/org.example.hello.properties",
                         "implementation-class=org.gradle.api.plugins.BasePlugin")
    old.files[f"{stem}.jar"] = jar.getvalue()
    old.files[f"{stem}.pom"] = (f"<project><modelVersion>4.0.0</modelVersion><groupId>{group}</groupId>"
                                f"<artifactId>{name}</artifactId><version>1</version></project>").encode()


BUILD = """plugins { id 'java'; id 'org.example.hello' version '1' }
dependencies { implementation 'org.example:public:1', 'org.example:vendor:1' }
def jars = configurations.compileClasspath
tasks.register('fetch') { doLast { println jars.files } }
"""
PLUGIN = ("org.example.hello", "org.example.hello.gradle.plugin")


@pytest.mark.long
@pytest.mark.parametrize("declared_in, blocked", [("settings", PLUGIN), ("build", ("org.example", "public"))])
def test_gradle_asks_here_first_and_keeps_the_projects_repositories(project, declared_in, blocked):
    offer_jar(project.old, "public", *PLUGIN)
    repositories = "repositories {\n"
    for name in ("public", "vendor"):
        offer_jar(project.old, name, "org.example", name)
        repositories += f"maven {{ url = '{project.old.url}/{name}'; allowInsecureProtocol = true }}\n"
    repositories += "}\n"
    settings = f"pluginManagement {{ {repositories} }}\n"
    if declared_in == "settings":
        mode = "repositoriesMode = RepositoriesMode.FAIL_ON_PROJECT_REPOS"
        settings += f"dependencyResolutionManagement {{ {mode}; {repositories} }}\n"
    project.write("settings.gradle", settings)
    project.write("build.gradle", BUILD + repositories * (declared_in == "build"))
    project.set_up("gradle", "maven", "/public")
    build = (f"rm -rf .gradle/caches/modules-2 && PATH={script('conda-install', 'gradle', 'gradle=9')}:$PATH "
             f"JAVA_TOOL_OPTIONS='{QUICK}' gradle --no-daemon -q -g $HOME/.gradle fetch")
    assert "vendor-1.jar" in project.run(build)
    project.block("maven:" + ":".join(blocked))
    assert ":".join(blocked) in project.run(build, succeeds=False)


@pytest.mark.parametrize("client, kind, name, line", [
    ("uv", "pypi", "requirements.txt", "-i {}"), ("yarn", "npm", ".yarnrc", 'registry "{}"')])
def test_a_projects_own_registry_is_named_without_its_password(project, client, kind, name, line):
    project.write(name, line.format("https://ann:secret@old.example/all"))
    project.set_up(client, kind, "/simple")
    assert f"{name} leads to old.example." in project.cli.err and "secret" not in project.cli.err


def test_a_pypi_remote_without_its_last_folder_gets_a_warning(project):
    for path, warns in (("/repository/pypi", True), ("/pypi/simple/", False), ("/team/dev/+simple", False)):
        repo = {"type": "pypi-proxy", "storage": "default", "remotes": [{"url": project.old.url + path}]}
        saved = project.admin.api("PUT", "/repositories/all", {"repo": repo})
        assert (saved.status, b"usually end in /simple" in saved.body) == (200, warns)


PUSH = """import datasets
datasets.Dataset.from_dict({"text": ["good", "bad"]}).push_to_hub("acme/reviews", split="test")
print(list(datasets.load_dataset("acme/reviews", split="test")["text"]))
"""


@pytest.mark.long
def test_datasets_pushes_a_small_split(project):
    admin = project.admin
    admin.must("PUT", "/repositories/hub", {"repo": {"type": "huggingface", "storage": "default"}})
    project.write("push.py", PUSH)
    variables = (f"HF_ENDPOINT=http://127.0.0.1:{admin.node.port}/hub HF_HUB_DISABLE_XET=1 "
                 f"HF_TOKEN={admin.authorization.split()[1]} HF_UPDATE_DOWNLOAD_COUNTS=0")
    python = script("python-clients", "datasets") + "/python"
    assert "['good', 'bad']" in project.run(f"{variables} {python} push.py")
