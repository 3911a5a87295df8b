# SPDX-License-Identifier: Apache-2.0
"""What each real client needs besides the set-up texts: its program, a package to publish, a project to
install into, and the file that shows that it has installed. Nothing here names a repository or a token."""

import functools
import json
import os
import shutil
import subprocess
from pathlib import Path
from types import MappingProxyType

import condas
import pydist
from cran_kit import sources as r_sources
from deb_kit import small_deb
from galaxy_kit import ansible_install
from galaxy_kit import archive as collection
from gem_kit import gem
from helm_kit import chart
from hexpm_kit import NO_BUSY_WAITING
from hexpm_kit import package as hex_package
from maven_kit import QUICK
from npm_clients import COMMANDS, installed
from nuget_kit import nupkg
from pub_kit import dart_install, dart_project
from terraform_kit import module
from tools import TOOLS, helm_program, locked, script

VERSION = "1.0.0"
COMMIT = (
    "git init -q . && git add . && git -c user.name=t -c user.email=t@example.com commit -qm one && git tag"
)
HABITS = {}


class Habits:
    format = ""
    schemes = ("http", "https")  # of the hosted repository, and of the proxy and the group
    own_etc = False
    has_page = True  # the package page's command is this client's
    behind_proxy = MappingProxyType({})  # variables, because the upstream is not the public registry
    proof = ""  # a pattern below the home; {} is the package

    def __init_subclass__(cls):
        HABITS[cls.__name__.lower()] = cls()

    def name(self, package):
        return package

    def on_page(self, package):
        return self.name(package)

    def words(self, package):
        return {"NAME": self.name(package), "VERSION": VERSION, "FILE": "package.file"}

    def prepare(self, w):
        """Installs the program on the workstation `w`."""

    def package(self, w, package):
        raise NotImplementedError

    def project(self, w):
        pass


def link(w, *programs):
    for program in programs:
        w.program(os.path.basename(program), f'exec {program} "$@"')


class Curl(Habits):
    format, proof = "file", "project/{}.txt"

    def on_page(self, package):
        return None

    def words(self, package):
        return {"PATH": f"{package}.txt", "FILE": "package.file"}

    def package(self, w, package):
        w.write("package.file", package)


class Npm(Habits):
    format, proof = "npm", "project/node_modules/{}/package.json"

    def prepare(self, w):
        w.env |= {"NPM_CONFIG_UPDATE_NOTIFIER": "false", "NPM_CONFIG_AUDIT": "false"}
        w.env["NPM_CONFIG_FETCH_RETRIES"] = "0"

    def package(self, w, package):
        w.write("package.json", json.dumps({"name": package, "version": VERSION}))

    def project(self, w):
        w.write("package.json", '{"name": "app"}')


class Pnpm(Npm):
    has_page = False

    def prepare(self, w):
        super().prepare(w)
        link(w, *COMMANDS["pnpm"]())
        w.write("pnpm-workspace.yaml", "minimumReleaseAge: 0\nupdateNotifier: false\n")


class Bun(Npm):
    has_page = False

    def prepare(self, w):
        link(w, *COMMANDS["bun"]())


class Yarn(Npm):
    has_page = False

    def prepare(self, w):
        w.program("yarn", f'exec {" ".join(COMMANDS["berry"]())} "$@"')
        w.write(".yarnrc.yml", "nodeLinker: node-modules\nnpmMinimalAgeGate: 0\nenableTelemetry: false\n")

    def package(self, w, package):
        super().package(w, package)
        w.run("yarn install")


class Pip(Habits):
    format, proof = "pypi", "site/{}-1.0.0.dist-info"

    def prepare(self, w):
        folder = script("python-clients")
        link(w, f"{folder}/pip", f"{folder}/twine")
        w.env |= {"PIP_TARGET": f"{w.home}/site", "PIP_DISABLE_PIP_VERSION_CHECK": "1"}

    def package(self, w, package):
        w.path("dist").mkdir()
        pydist.wheel(str(w.path("dist")), package, VERSION)


class Uv(Pip):
    has_page, proof = False, "project/.venv/**/{}-1.0.0.dist-info"

    def prepare(self, w):
        link(w, script("python-clients") + "/uv")

    def project(self, w):
        w.run("uv venv --python /usr/bin/python3")


POM = """<project><modelVersion>4.0.0</modelVersion><groupId>org.example</groupId>
<artifactId>{}</artifactId><version>1.0.0</version><packaging>{}</packaging></project>"""


@functools.cache
def maven_plugins():
    """A local repository with the plugins that the texts call, from wherever this machine's mvn gets them."""
    folder = Path(TOOLS, "maven-plugins")
    with locked(folder):
        if not (folder / "complete").exists():
            (folder / "pom.xml").write_text(POM.format("seed", "jar"))
            goals = ["deploy", f"-DaltDeploymentRepository=seed::default::{(folder / 'deployed').as_uri()}"]
            goals += ["dependency:get", "-Dartifact=org.example:seed:1.0.0"]
            subprocess.run(
                ["mvn", "-B", "-q", f"-Dmaven.repo.local={folder}/local", *goals], cwd=folder, check=True
            )
            for origin in folder.rglob("_remote.repositories"):  # else mvn wants them again from each mirror
                origin.unlink()
            (folder / "complete").touch()
    return folder / "local"


class Maven(Habits):
    format, proof = "maven", ".m2/repository/org/example/{0}/1.0.0/{0}-1.0.0.jar"
    schemes = ("http", "http")

    def on_page(self, package):
        return f"org.example:{package}"

    def words(self, package):
        return super().words(package) | {"GROUP": "org.example"}

    def prepare(self, w):
        shutil.copytree(maven_plugins(), w.path("~/.m2/repository"))
        w.env["MAVEN_OPTS"] = f"{QUICK} -Duser.home={w.home}"
        # A mirror of everything has the list of plugin prefixes, but the upstream of this test does not.
        for listed in w.path("~/.m2/repository").rglob("maven-metadata-central.xml"):
            listed.rename(listed.with_name("maven-metadata-local.xml"))

    def package(self, w, package):
        w.write("pom.xml", POM.format(package, "jar"))


class Gradle(Maven):
    format, proof, has_page = "gradle", ".gradle/caches/**/{}-1.0.0.jar", False

    def prepare(self, w):
        folder = script("conda-install", "gradle", "gradle=9")
        w.program("gradle", f'PATH={folder}:$PATH exec {folder}/gradle --no-daemon "$@"')
        w.env |= {"GRADLE_USER_HOME": f"{w.home}/.gradle", "JAVA_TOOL_OPTIONS": QUICK}

    def package(self, w, package):
        w.write("settings.gradle", f"rootProject.name = '{package}'\n")
        w.write("build.gradle", f"apply plugin: 'java'\ngroup = 'org.example'\nversion = '{VERSION}'\n")

    def project(self, w):
        self.package(w, "app")
        w.write("src/main/java/App.java", "class App {}")


class Skopeo(Habits):
    format, proof, has_page = "docker", "project/image/index.json", False

    def words(self, package):
        return super().words(package) | {"IMAGE": "made:one"}

    def package(self, w, package):
        w.write("file", package)
        w.run("umoci init --layout made && umoci new --image made:one")
        w.run("umoci insert --rootless --image made:one file /file")


class Podman(Habits):
    """It also runs the page's `docker pull`, as the package podman-docker would."""

    format, proof = "docker", "store/vfs/dir/*/{}"

    def words(self, package):
        return super().words(package) | {"IMAGE": "made"}

    def prepare(self, w):
        storage = f'[storage]\ndriver = "vfs"\ngraphroot = "{w.home}/store"\nrunroot = "{w.home}/run"\n'
        w.env["CONTAINERS_STORAGE_CONF"] = str(w.write("~/storage.conf", storage))
        for name in ("podman", "docker"):
            w.program(
                name,
                'exec /usr/bin/podman --tmpdir ~/run --cgroup-manager cgroupfs --events-backend none "$@"',
            )
        w.env["XDG_RUNTIME_DIR"] = str(w.home)

    def package(self, w, package):
        w.write(package, package)
        w.run(f"tar cf layer.tar {package} && podman import layer.tar made")


class Docker(Podman):
    """The engine needs a daemon, so podman runs the commands, with docker's file of credentials."""

    schemes = ("https", "https")


class Cargo(Habits):
    format, proof = "cargo", ".cargo/registry/cache/*/{}-1.0.0.crate"

    def prepare(self, w):
        w.env["RUSTUP_HOME"] = os.environ.get("RUSTUP_HOME", os.path.expanduser("~/.rustup"))

    def package(self, w, package):
        w.write("Cargo.toml", f'[package]\nname = "{package}"\nversion = "{VERSION}"\nedition = "2021"\n')
        w.write("src/lib.rs", "")

    def project(self, w):
        self.package(w, "app")


class Go(Habits):
    format, proof, schemes = "go", "go/pkg/mod/example.com/{}@v1.0.0", ("https", "https")
    behind_proxy = MappingProxyType({"GONOSUMDB": "example.com"})

    def name(self, package):
        return f"example.com/{package}"

    def words(self, package):
        return {"NAME": self.name(package), "VERSION": f"v{VERSION}", "PREFIX": "example.com"}

    def prepare(self, w):
        w.env |= {"GOFLAGS": "-modcacherw", "GOTOOLCHAIN": "local"}

    def package(self, w, package):
        self.project(w, package)
        w.write("lib.go", "package lib\n")
        w.run(f"{COMMIT} v{VERSION}")

    def project(self, w, package="app"):
        w.write("go.mod", f"module {self.name(package)}\n\ngo 1.19\n")


class Helm(Habits):
    format, proof = "helm", "rendered/{}/templates/cm.yaml"

    def prepare(self, w):
        """`helm template` is `helm install` without a cluster."""
        render = f'[ "$1" != install ] || set -- template "${{@:2}}" --output-dir {w.home}/rendered'
        w.program("helm", f'{render}; exec {helm_program()} "$@"')

    def words(self, package):
        return super().words(package) | {"FILE": "chart.tgz"}

    def package(self, w, package):
        w.write("chart.tgz", chart(package, VERSION))


class Dotnet(Habits):
    format, proof = "nuget", ".nuget/packages/{}/1.0.0"

    def __init__(self, sdk=8):
        self.sdk = sdk

    def words(self, package):
        return super().words(package) | {"FILE": "package.nupkg"}

    def prepare(self, w):
        root = os.path.dirname(script("conda-install", f"dotnet-{self.sdk}", f"dotnet-sdk={self.sdk}"))
        link(w, f"{root}/lib/dotnet/dotnet")
        quiet = (
            "CLI_TELEMETRY_OPTOUT",
            "NOLOGO",
            "SYSTEM_GLOBALIZATION_INVARIANT",
            "CLI_DO_NOT_USE_MSBUILD_SERVER",
        )
        w.env |= {f"DOTNET_{name}": "1" for name in quiet}
        w.env |= {"DOTNET_GENERATE_ASPNET_CERTIFICATE": "0", "MSBUILDDISABLENODEREUSE": "1"}
        w.env["DOTNET_CLI_WORKLOAD_UPDATE_NOTIFY_DISABLE"] = "true"

    def package(self, w, package):
        w.write("package.nupkg", nupkg(package, VERSION))

    def project(self, w):
        target = f"<PropertyGroup><TargetFramework>net{self.sdk}.0</TargetFramework></PropertyGroup>"
        w.write("app.csproj", f'<Project Sdk="Microsoft.NET.Sdk">{target}</Project>')


class Nuget(Dotnet):
    proof, has_page, schemes = "project/{}.1.0.0", False, ("http", "http")

    def prepare(self, w):
        program = installed("nuget") + "/node_modules/nuget-exe/nuget-5.8.0.exe"
        w.program("nuget", f'exec mono {program} "$@" -NonInteractive')

    def project(self, w):
        pass


class Gem(Habits):
    format, proof = "gem", "gems/specifications/{}-1.0.0.gemspec"

    def prepare(self, w):
        w.env["GEM_HOME"] = f"{w.home}/gems"

    def package(self, w, package):
        w.write("package.file", gem(package, VERSION))


class Bundler(Gem):
    has_page = False


class Composer(Habits):
    format, proof = "php", "project/vendor/acme/{}/composer.json"

    def name(self, package):
        return f"acme/{package}"

    def prepare(self, w):
        w.env |= {"COMPOSER_ALLOW_SUPERUSER": "1", "COMPOSER_NO_AUDIT": "1"}

    def package(self, w, package):
        w.write("composer.json", json.dumps({"name": self.name(package)}))
        w.run(f"{COMMIT} {VERSION}")


class Apt(Habits):
    format, proof, own_etc = "deb", "apt/archives/{}_1.0.0_all.deb", True

    def words(self, package):
        return super().words(package) | {"SUITE": "apt-theirs"}

    def prepare(self, w):
        settings = {"Dir::State": f"{w.home}/apt", "Dir::Cache": f"{w.home}/apt", "Dir::Log": f"{w.home}/apt"}
        settings |= {"Dir::State::status": w.write("~/apt/status", ""), "APT::Sandbox::User": "root"}
        settings |= {"APT::Get::Download-Only": "true", "Acquire::https::CaInfo": w.env["SSL_CERT_FILE"]}
        settings |= {"APT::Update::Error-Mode": "any", "Debug::NoLocking": "true"}
        w.write("/etc/apt/apt.conf", "".join(f'{key} "{value}";\n' for key, value in settings.items()))
        for name in ("lists", "archives"):
            w.path(f"~/apt/{name}/partial").mkdir(parents=True)

    def package(self, w, package):
        w.write("package.file", small_deb(package, VERSION))


SPEC = "Name: {0}\nVersion: 1.0.0\nRelease: 1\nSummary: s\nLicense: MIT\nBuildArch: noarch\n%description\nd\n"
SPEC += "%install\nmkdir -p %{{buildroot}}/opt; touch %{{buildroot}}/opt/{0}\n%files\n/opt/{0}\n"


class Dnf(Habits):
    format, proof, own_etc = "rpm", "root/opt/{}", True

    def prepare(self, w):
        options = f"--installroot {w.home}/root --releasever 1 --setopt sslcacert={w.env['SSL_CERT_FILE']}"
        w.program("dnf", f'exec /usr/bin/dnf -y --noplugins {options} "$@"')

    def words(self, package):
        return super().words(package) | {"FILE": f"noarch/{package}-1.0.0-1.noarch.rpm"}

    def package(self, w, package):
        w.write("package.spec", SPEC.format(package))
        w.run('rpmbuild -bb --define "_rpmdir $PWD" package.spec')


class Zypper(Dnf):
    has_page, schemes = False, ("http", "http")

    def prepare(self, w):
        options = f"-n --gpg-auto-import-keys --root {w.home}/root --reposd-dir {w.home}/etc/zypp/repos.d"
        w.program("zypper", f'exec /usr/bin/zypper {options} "$@"')


class Conda(Habits):
    format, proof = "conda", "env/conda-meta/{}-1.0.0-0.json"

    def words(self, package):
        return super().words(package) | {"FILE": f"{package}-1.0.0-0.tar.bz2", "SUBDIR": "noarch"}

    def prepare(self, w):
        conda = script("conda-install", "conda-client", "conda=26.7") + "/conda"
        w.program("conda", f'exec {conda} "$@" --yes --solver classic --prefix ~/env')
        w.env |= {"CONDA_PKGS_DIRS": f"{w.home}/pkgs", "CONDA_NOTIFY_OUTDATED_CONDA": "false"}
        w.env |= {"CONDA_NUMBER_CHANNEL_NOTICES": "0", "CONDA_CHANNEL_ALIAS": w.home.as_uri()}
        w.write("~/conda-forge/noarch/repodata.json", "{}")  # the default channel of this build, empty

    def package(self, w, package):
        w.write(self.words(package)["FILE"], condas.package(package, VERSION))

    def project(self, w):
        w.write("~/env/conda-meta/history", "")


class R(Habits):
    format, proof = "cran", "library/{}/DESCRIPTION"

    def words(self, package):
        return super().words(package) | {"FILE": f"{package}_{VERSION}.tar.gz"}

    def prepare(self, w):
        w.path("~/library").mkdir()
        w.env["R_LIBS_USER"] = f"{w.home}/library"
        w.env["R_PROFILE"] = w.write("~/site-profile", "")  # Debian's own names a public mirror.

    def package(self, w, package):
        for path, text in r_sources(package, VERSION).items():
            w.write(path, text)


class Micromamba(Conda):
    has_page = False

    def prepare(self, w):
        super().prepare(w)
        program = script("conda-install", "micromamba", "micromamba=2") + "/micromamba"
        w.program("micromamba", f'exec {program} "$@" --yes --prefix ~/env')
        w.env |= {"MAMBA_ROOT_PREFIX": f"{w.home}/mamba", "MAMBA_SSL_VERIFY": w.env["SSL_CERT_FILE"]}


RECIPE = """from conan import ConanFile
class Recipe(ConanFile):
    name, version = "{}", "1.0.0"
"""


class Conan(Habits):
    format, proof = "conan", ".conan2/p/{}*/p/conaninfo.txt"

    def on_page(self, package):
        return f"{package}/{VERSION}/_/_"

    def prepare(self, w):
        link(w, script("python-clients", "conan") + "/conan")
        w.write("~/.conan2/profiles/default", "[settings]\nos=Linux\n")

    def package(self, w, package):
        w.write("conanfile.py", RECIPE.format(package))
        w.run("conan create . --no-remote")


class Hf(Habits):
    format, proof = "huggingface", ".cache/huggingface/hub/models--acme--{}/snapshots/*/config.json"

    def name(self, package):
        return f"acme/{package}"

    def prepare(self, w):
        link(w, script("python-clients", "huggingface") + "/hf")
        w.env |= {"HF_HUB_DISABLE_TELEMETRY": "1", "HF_HUB_DISABLE_UPDATE_CHECK": "1"}

    def package(self, w, package):
        w.write("config.json", "{}")

    def project(self, w):
        """The user's profile loads the file, as the text advises."""
        w.env["BASH_ENV"] = str(next(w.home.glob(".config/huggingface/*.sh")))


class Dart(Habits):
    format, proof, own_etc = "pub", ".pub-cache/hosted/*/{}-1.0.0/pubspec.yaml", True

    def prepare(self, w):
        """dart trusts only the system's certificates."""
        dart_install(w)
        w.path("/etc/ssl").unlink()  # the link to the machine's folder
        with open(w.env["SSL_CERT_FILE"], "rb") as authority:
            w.write("/etc/ssl/certs/ca-certificates.crt", authority.read())

    def package(self, w, package):
        dart_project(w, package)

    def project(self, w):
        dart_project(w, "app")


class Ansible(Habits):
    format, proof = "galaxy", ".ansible/collections/ansible_collections/acme/{}/MANIFEST.json"

    def name(self, package):
        return f"acme.{package}"

    def prepare(self, w):
        ansible_install(w)

    def package(self, w, package):
        w.write("package.file", collection(self.name(package), VERSION))


class Rebar3(Habits):
    format, proof, has_page = "hexpm", "project/_build/default/lib/{}", False
    schemes = ("http", "http")

    def prepare(self, w):
        w.env["ERL_FLAGS"] = NO_BUSY_WAITING

    def package(self, w, package):
        w.write("package.file", hex_package(package, VERSION))


class Terraform(Habits):
    format, proof = "terraform", "project/.terraform/modules/{}/main.tf"

    def on_page(self, package):
        return f"modules/acme/{package}/aws"

    def words(self, package):
        return super().words(package) | {"NAMESPACE": "acme", "SYSTEM": "aws"}

    def prepare(self, w):
        w.program("terraform", f'exec {script("conda-install", "opentofu", "opentofu=1.11")}/tofu "$@"')

    def package(self, w, package):
        w.write("package.file", module("# nothing\n"))
