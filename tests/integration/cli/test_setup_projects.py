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
from urllib.parse import quote

import pytest

import pydist
from command_line import FAILED, Cli
from drivers import FORMATS
from maven_kit import QUICK
from npm_clients import COMMANDS
from npm_kit import tgz
from pantera import ROOT
from tools import helm_program, script
from upstream import Upstream


class Project:
    """`old` is the registry that it was made for."""

    def __init__(self, admin, home, old):
        self.admin, self.folder, self.old = admin, home / "app", old
        self.cli = Cli(home, f"http://127.0.0.1:{admin.node.api_port}").login()
        self.folder.mkdir()
        self.cli.folder = self.folder
        # The proxy refuses, so no client reaches a public registry.
        self.cli.variables = {"HOME": str(home), "PATH": f"{home}:{os.environ['PATH']}",
                              "NO_UPDATE_NOTIFIER": "1", "https_proxy": old.url, "no_proxy": "127.0.0.1"}
        self.old_url = old.url

    def use(self, programs, **variables):
        self.cli.variables |= {"PATH": f"{programs}:{self.cli.variables['PATH']}", **variables}

    def write(self, name, text):
        (self.folder / name).parent.mkdir(exist_ok=True)
        (self.folder / name).write_text(text)

    def run(self, command, succeeds=True):
        env = self.cli.variables
        done = subprocess.run(["sh", "-c", command], cwd=self.folder, env=env, capture_output=True, text=True,
                              check=False, timeout=300)
        assert (done.returncode == 0) == succeeds, done.stdout + done.stderr
        return done.stdout + done.stderr

    def set_up(self, client, kind, path):
        """Returns the commands in its warnings."""
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": self.old_url + path}]}
        self.admin.must("PUT", "/repositories/all", {"repo": repo})
        self.cli("setup", client, "all")
        return re.findall(r"warning: .*`(.*)`", self.cli.err)

    def convert(self, *set_up, options=""):
        """Follows the warnings until none is left, and no other registry."""
        conversions = self.set_up(*set_up)
        assert conversions
        for conversion in conversions:
            self.run(conversion.replace("convert all", f"convert all {options}") + " || true")
        self.cli("convert", "all")
        self.set_up(*set_up)
        assert " points to " not in self.cli.err

    def obeys_block(self, install, package, refusal="403"):
        self.run(install)
        self.block(package)
        assert refusal in self.run(install, succeeds=False)

    def block(self, package):
        self.admin.must("POST", "/blocks", {"package": package, "reason": "steals tokens"})


@pytest.fixture(name="project")
def _project(make_node, tmp_path):
    with contextlib.closing(Upstream()) as old:
        yield Project(make_node().admin(), tmp_path / "home", old)


@pytest.fixture(name="old_repository")
def _old_repository(project, make_node):
    """Puts version 1.0.0 of a package on another node, and returns the address of its repository."""
    def make(kind, package):
        admin = make_node().admin()
        admin.must("PUT", "/repositories/old", {"repo": {"type": kind, "storage": "default"}})
        admin.put_role("anonymous", {"adapter_basic_permissions": {"old": ["read"]}})
        admin.must("POST", "/roles/anonymous/enable")
        driver = next(driver for driver in FORMATS if driver.name == kind)
        assert driver.publish(admin, "old", package, "1.0.0").status < 300
        project.old_url = f"http://127.0.0.1:{admin.node.port}/old"
        return project.old_url
    return make


NPMRC = "registry={0}\n@acme:registry={0}\nalways-auth=true\naudit=false\n"
YARNRC = """npmRegistryServer: "{0}"
unsafeHttpWhitelist: [127.0.0.1]
npmMinimalAgeGate: 0
enableTelemetry: false
"""
WORKSPACE = "registries:\n  default: {0}\n  '@acme': {0}\n"
NPM_PROJECTS = [("npm", ".npmrc", NPMRC), ("yarn", ".npmrc", NPMRC), ("berry", ".yarnrc.yml", YARNRC),
                ("bun", ".npmrc", NPMRC), ("pnpm", ".npmrc", NPMRC),
                ("pnpm", "pnpm-workspace.yaml", WORKSPACE)]
FROZEN = {"npm": "ci", "berry": "install --immutable"}


@pytest.mark.long
@pytest.mark.parametrize("client, file, settings", NPM_PROJECTS,
                         ids=[f"{client}-{file}" for client, file, _ in NPM_PROJECTS])
def test_a_project_of_an_npm_client_is_converted(project, client, file, settings):
    """The archives are not below the registry's address, so every client notes theirs in its lock file."""
    names, program = ("left", "@acme/right"), shlex.join(COMMANDS[client]())
    for name in names:
        path = f"files/{name}/-/{name.split('/')[-1]}-1.0.0.tgz"
        data = project.old.files[path] = tgz(name, "1.0.0")
        dist = {"tarball": f"{project.old.url}/{path}", "shasum": hashlib.sha1(data).hexdigest()}
        version = {"name": name, "version": "1.0.0", "dist": dist}
        index = {"name": name, "versions": {"1.0.0": version}, "dist-tags": {"latest": "1.0.0"},
                 "time": {"1.0.0": "2020-01-01T00:00:00Z"}}
        for slash in ("/", "%2f", "%2F"):
            project.old.files["npm/" + name.replace("/", slash)] = json.dumps(index).encode()
    project.write("package.json", json.dumps({"dependencies": dict.fromkeys(names, "1.0.0")}))
    project.write(file, settings.format(f"{project.old.url}/npm/"))
    project.write(".yarnrc", "disable-self-update-check true\n")
    project.run(f"{program} install")
    if client == "yarn":  # The set-up must make Yarn 1 send its token.
        project.write(file, settings.format(f"{project.old.url}/npm/").replace("always-auth=true\n", ""))
    project.convert({"berry": "yarn"}.get(client, client), "npm", "/npm",
                    options=f"--from {project.old.url}/files")
    install = (f"rm -rf node_modules .yarn cache ~/.npm ~/.bun ~/.yarn ~/.cache ~/.local && "
               f"YARN_CACHE_FOLDER=cache {program} {FROZEN.get(client, 'install --frozen-lockfile')}")
    project.obeys_block(install, "npm:@acme/right")


def offer_wheel(old, folder):
    wheel = Path(pydist.wheel(str(folder), "left", "1.0"))
    old.files[wheel.name] = wheel.read_bytes()
    old.files["simple/left/"] = f'<a href="/{wheel.name}">{wheel.name}</a>'.encode()
    old.headers["simple/left/"] = {"Content-Type": "text/html"}


PYPROJECT = '[project]\nname = "app"\nversion = "1"\nrequires-python = ">=3.9"\ndependencies = ["left"]\n'
PYTHON_PROJECTS = {
    "uv": ("pyproject.toml", PYPROJECT + "[[tool.uv.index]]", "lock", "sync --frozen"),
    "poetry": ("pyproject.toml", PYPROJECT + "[[tool.poetry.source]]", "lock", "install --no-root"),
    "pdm": ("pyproject.toml", PYPROJECT + "[[tool.pdm.source]]", "lock -S static_urls", "sync --no-self"),
    "pipenv": ("Pipfile", '[packages]\nleft = "*"\n[[source]]\nverify_ssl = false', "lock", "sync"),
}


@pytest.mark.long
@pytest.mark.parametrize("client", PYTHON_PROJECTS)
def test_a_python_project_is_converted(project, tmp_path, client):
    offer_wheel(project.old, tmp_path)
    file, text, lock, install = PYTHON_PROJECTS[client]
    project.use(script("python-clients", client), PDM_CHECK_UPDATE="0", POETRY_KEYRING_ENABLED="false",
                VIRTUALENV_NO_PERIODIC_UPDATE="1")  # the update would write to ~/.cache in the background
    project.write(file, f'{text}\nname = "old"\nurl = "{project.old.url}/simple/"\n')
    project.run(f"PDM_IGNORE_STORED_INDEX=1 {client} {lock}")
    project.convert("uv" if client == "uv" else "pip", "pypi", "/simple")
    project.obeys_block(f"rm -rf .venv ~/.cache ~/.local && {client} {install}", "pypi:left", "left")


CSPROJ = """<Project Sdk="Microsoft.NET.Sdk">
  <PropertyGroup><TargetFramework>net10.0</TargetFramework></PropertyGroup>
  <ItemGroup><PackageReference Include="left" Version="1.0.0" /></ItemGroup>
</Project>"""
NUGET_CONFIG = """<configuration>
  <packageSources>
    <clear />
    <add key="old" value="{}/index.json" allowInsecureConnections="true" />
  </packageSources>
  <packageSourceMapping>
    <packageSource key="old"><package pattern="*" /></packageSource>
  </packageSourceMapping>
</configuration>"""


@pytest.mark.long
def test_a_dotnet_project_that_clears_the_sources_is_converted(project, old_repository):
    quiet = ("CLI_TELEMETRY_OPTOUT", "SYSTEM_GLOBALIZATION_INVARIANT", "CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE")
    project.use(script("conda-install", "dotnet-10", "dotnet-sdk=10") + "/../lib/dotnet",
                DOTNET_GENERATE_ASPNET_CERTIFICATE="false", **{f"DOTNET_{name}": "true" for name in quiet})
    project.write("app.csproj", CSPROJ)
    project.write("NuGet.config", NUGET_CONFIG.format(old_repository("nuget", "left")))
    restore = "rm -rf obj ~/.nuget/packages ~/.local && dotnet restore --disable-build-servers"
    project.run(f"{restore} --use-lock-file")
    project.convert("dotnet", "nuget", "/index.json")
    project.obeys_block(f"{restore} --locked-mode", "nuget:left", "left")


@pytest.mark.long
def test_a_composer_project_is_converted(project, old_repository):
    manifest = {"require": {"acme/left": "*"}, "config": {"secure-http": False}}
    sources = [{"type": "composer", "url": old_repository("php", "acme/left")}, {"packagist": False}]
    project.write("composer.json", json.dumps(manifest | {"repositories": sources}))
    project.run("composer -n install")
    project.set_up("composer", "php", "")
    assert "composer.json points to" in project.cli.err
    project.write("composer.json", json.dumps(manifest))
    project.convert("composer", "php", "")
    project.obeys_block("rm -rf vendor && composer -n --no-cache install", "php:acme/left")


@pytest.mark.long
def test_a_bundler_project_is_converted(project, old_repository):
    project.write("Gemfile", f"source '{old_repository('gem', 'left')}'\ngem 'left'\n")
    project.run("bundle lock")
    project.convert("bundler", "gem", "")
    project.obeys_block("rm -rf gems && BUNDLE_PATH=gems BUNDLE_FROZEN=1 bundle install", "gem:left", "left")


@pytest.mark.long
def test_a_chart_is_converted(project, old_repository):
    project.use(os.path.dirname(helm_program()))
    needs = f"- name: left\n  version: 1.0.0\n  repository: {old_repository('helm', 'left')}\n"
    project.write("Chart.yaml", f"apiVersion: v2\nname: app\nversion: 1.0.0\ndependencies:\n{needs}")
    project.run("helm dependency update")
    project.convert("helm", "helm", "")
    project.obeys_block("rm -rf charts && helm dependency build", "helm:left", "entry not found")


@pytest.mark.long
def test_an_explicit_conda_environment_is_converted(project, old_repository):
    project.use(script("conda-install", "micromamba", "micromamba=2"),
                MAMBA_ROOT_PREFIX=f"{project.folder}/root")
    create = "rm -rf root ~/.mamba/pkgs && micromamba create -y -n app"
    project.run(f"{create} --override-channels -c {old_repository('conda', 'left')} left")
    project.run("micromamba env export -n app --explicit > explicit.txt")
    project.convert("micromamba", "conda", "")
    project.obeys_block(f"{create} -f explicit.txt", "conda:left")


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
    build = ("rm -rf ~/.gradle/caches/modules-2 && "
             f"PATH={script('conda-install', 'gradle', 'gradle=9')}:$PATH "
             f"JAVA_TOOL_OPTIONS='{QUICK}' gradle --no-daemon -q -g $HOME/.gradle fetch")
    assert "vendor-1.jar" in project.run(build)
    project.block("maven:" + ":".join(blocked))
    assert ":".join(blocked) in project.run(build, succeeds=False)


OLD = "https://ann:secret@old.example/all"
FILES = [  # the client, its format, a file, its text, and where that leads
    ("uv", "pypi", "requirements-dev.txt", f"-i {OLD}", "old.example"),
    ("pip", "pypi", "requirements.txt", f"  # {OLD}\nleft  # see {OLD}", None),
    ("pip", "pypi", "poetry.lock", '[[package]]\nname = "left"', "other sources"),
    ("pip", "pypi", "pyproject.toml", "[tool.pdm]", "other sources"),
    ("pip", "pypi", "pyproject.toml", f'[project.urls]\nurl = "{OLD}"', None),
    ("yarn", "npm", ".yarnrc", f'registry "{OLD}"', "old.example"),
    ("yarn", "npm", ".yarnrc.yml", f'npmPublishRegistry: "{OLD}"', None),
    ("yarn", "npm", "yarn.lock", f'"a@npm:1::__archiveUrl={quote(OLD, safe="")}"', "old.example"),
    ("bun", "npm", "bunfig.toml", f'[install]\nregistry = {{ url = "{OLD}" }}', "old.example"),
    ("dotnet", "nuget", "nuget.config", "<packageSources>\r\n<clear/></packageSources>", "other sources"),
    ("dotnet", "nuget", "lib/lib.fsproj", f"<RestoreSources>\n{OLD}</RestoreSources>", "old.example"),
    ("composer", "php", "composer.lock", json.dumps({"source": {"type": "git", "url": OLD}}), None),
    ("conda", "conda", "conda-lock.yml", f"  url: {OLD}/linux-64/left-1-0.conda", "old.example"),
    ("conda", "conda", "environment.yml", "channels:\n- public", "other sources"),
    ("cargo", "cargo", ".cargo/config.toml", f'registry = "sparse+{OLD}"', "old.example"),
    ("maven", "maven", ".mvn/maven.config", "--settings=ours.xml", "other sources"),
    ("gradle", "maven", "build.gradle.kts", "repositories { exclusiveContent {} }", "other sources"),
    ("npm", "npm", "package-lock.json", '"https://old.example/download/@o/a/1.0.0/ab12"', "old.example"),
    ("npm", "npm", "yarn.lock", 'resolved "https://old.example/a/download/a-1.0.0.tgz"', "old.example"),
]


def test_a_projects_own_sources_are_named_without_their_passwords(project):
    for client, kind, name, text, destination in FILES:
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": project.old.url}]}
        project.admin.must("PUT", f"/repositories/all-{kind}", {"repo": repo})
        project.write(name, text)
        project.cli("setup", client, f"all-{kind}")
        warnings = re.findall(r"warning: (.*?)(?:\. |\n)", project.cli.err)
        assert warnings == [f"{name} points to {destination}"] * bool(destination)
        assert "secret" not in project.cli.err
        (project.folder / name).unlink()


CONVERSIONS = [  # the format, a file, and its text, in which @ @ stands for the registry's address
    ("npm", "package-lock.json", '{"resolved": "@ @/a/-/a-1.tgz", "x": "@ @/@s/b/-/b-1.tgz"}\n'
                                 '{"y": "@ @/@s/c/-/@s/c-1.tgz", "git": "git+https://git.example/a.git"}'),
    ("npm", "yarn.lock", '# https://kept.example/a/-/a-1.tgz\na@1:\n  resolved "@ @/a/-/a-1.tgz#12ab"\n'),
    ("npm", "pnpm-lock.yaml", "    resolution: {integrity: sha512-x, tarball: @ @/%40s/a/-/a-1.tgz}\n"),
    ("npm", ".npmrc", "registry=@ @/\n@s:registry = @ @/\n; registry=https://kept.example/\n"),
    ("pypi", "pyproject.toml", '[[tool.uv.index]]\n# ours\nname = "a"\nurl = "@ @/simple/"\n'
                               '[project.urls]\nurl = "https://kept.example"\n'),
    ("pypi", "Pipfile", "[[source]]\nurl = '@ @/simple/'\n"),
    ("gem", "Gemfile", "source '@ @/'\ngem 'a', git: 'https://kept.example/a'\n"),
    ("gem", "Gemfile.lock", "GEM\n  remote: @ @/\nGIT\n  remote: https://kept.example/a\n"),
    ("helm", "Chart.yaml", "home: https://kept.example\ndependencies:\n- repository: @ @\n"),
    ("conda", "explicit.txt", "@EXPLICIT\n@ @/linux-64/a-1-0.conda#12ab\n@ @/noarch/b-1-0.tar.bz2\n"),
]


def proxy_url(project, kind):
    repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [{"url": project.old.url}]}
    project.admin.must("PUT", f"/repositories/all-{kind}?probe=false", {"repo": repo})
    return project.admin.must("GET", f"/repositories/all-{kind}/setup")["url"].rstrip("/")


@pytest.mark.long
@pytest.mark.parametrize("old, mark, line_end", [(OLD, "", "\n"), ("http://old.example", "\ufeff", "\r\n")])
def test_convert_replaces_only_the_addresses_of_registries(project, old, mark, line_end):
    for kind, name, text in CONVERSIONS:
        path, template = project.folder / name, mark + text.replace("\n", line_end)
        before, after = (template.replace("@ @", url).encode() for url in (old, proxy_url(project, kind)))
        path.write_bytes(before)
        assert project.cli.json("convert", f"all-{kind}", "--from", old, "--dry-run")["converted"] == [name]
        assert path.read_bytes() == before
        said = project.cli("convert", f"all-{kind}", "--from", old)
        assert path.read_bytes() == after
        assert Path(re.search(f"Converted {name}. .* saved as (.*)\\.", said)[1]).read_bytes() == before
        assert project.cli.json("convert", f"all-{kind}")["converted"] == []
        path.unlink()


@pytest.mark.long
def test_convert_fails_for_a_file_that_it_cannot_convert(project):
    proxy_url(project, "npm")
    lock, plain = project.folder / "package-lock.json", f'"{OLD}/a/-/a-1.tgz"'
    cases = [(plain.encode("utf-16"), "UTF-16"), (plain.replace("/", "\\/").encode(), "cannot convert"),
             (b'"resolved": "https://old.example/download/@a/b/1.0.0/abab"', "points to old.example"),
             (f"# a comment\r{plain}\r".encode(), "CR line endings")]
    for data, problem in cases:
        lock.write_bytes(data)
        project.cli("convert", "all-npm", code=FAILED)
        assert problem in project.cli.err and lock.read_bytes() == data
    project.cli("repo", "create", "no-locks", "file")
    project.cli("convert", "no-locks", code=FAILED)


def test_convert_names_the_command_that_updates_a_lock_file(project):
    proxy_url(project, "pypi")
    project.write("uv.lock", f'source = {{ registry = "{OLD}/simple" }}\n')
    project.cli("convert", "all-pypi", code=FAILED)
    assert "run `uv lock`" in project.cli.err


def test_no_snippet_needs_perl():
    assert not [path for path in Path(ROOT, "src/formats").glob("*/setup.toml") if "perl" in path.read_text()]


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
