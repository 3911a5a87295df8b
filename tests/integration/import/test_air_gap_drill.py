# SPDX-License-Identifier: Apache-2.0
"""A team supplies an isolated network for three months, with the commands of docs/guide/air-gap.md.

Three nodes play the public registries, the connected side and the isolated side. Each build runs a real
client on a new workstation, and asks for the newest version of each package. A month passes on the isolated
node between deliveries, so its records of deletions and its idempotency keys expire."""
import io
import itertools
import json
import os
import re
import shlex
import zipfile
from pathlib import Path

import pytest

import oci
import pydist
from cargo_kit import crate, frames
from command_line import Cli
from conditions import KINDS
from fake_clock import Clock, skip_days
from go_kit import module_zip
from maven_kit import QUICK
from pantera import ROOT, wait_until
from replicas import select
from tools import script
from workstation import Workstation

pytestmark = pytest.mark.long
MANUAL = Path(ROOT, "docs/guide/air-gap.md").read_text(encoding="utf-8")


def manual(pattern):
    """The only command of the manual that matches, without its comment."""
    blocks = "".join(re.findall(r"```sh\n(.*?)```", MANUAL, re.S))
    commands = (line.partition("#")[0].strip() for line in blocks.splitlines())
    (command,) = {line for line in commands if re.fullmatch(pattern, line)}
    return command


class Client:
    """`build` installs the packages from `url`, and returns {package: version}."""
    format = ""

    def __init__(self, public):
        self.public, self.kind = public, KINDS[self.format]

    def name(self, package):
        return package

    def name_behind_proxy(self, package):
        return self.kind.proxied(self.format, self.name(package))

    def publish(self, package, version):
        assert self.kind.publish(self.public, self.format, self.name(package), version).status < 300

    def put(self, path, data):
        assert self.public.repo("PUT", f"/{self.format}/{path}", data).status < 300

    def prepare(self, outside):
        """Publishes and blocks what only this client's story has."""

    def complete(self, w):
        """The manual's step after a build on the connected side."""


class Npm(Client):
    format = "npm"

    def build(self, w, url, packages):
        w.write("package.json", "{}")
        w.run(f"npm install --no-audit --no-update-notifier --registry {url}/ {' '.join(packages)}")
        manifests = {p: w.path(f"node_modules/{p}/package.json") for p in packages}
        return {p: json.loads(path.read_text())["version"] for p, path in manifests.items()}


class Pip(Client):
    format = "pypi"

    def publish(self, package, version):
        wheel = Path(pydist.wheel(self.public.folder, package, version))
        headers = {"X-Pantera-Repo-Type": "pypi", "X-Pantera-Idempotency-Key": wheel.name}
        response = self.public.repo("PUT", f"/.import/pypi/{wheel.name}", wheel.read_bytes(), headers)
        assert response.status == 201, response

    def build(self, w, url, packages):
        w.run(f"{script('python-clients')}/pip --isolated install --disable-pip-version-check --no-compile "
              f"--target site -i {url}/simple/ {' '.join(packages)}")
        return dict(path.stem.split("-") for path in w.project.glob("site/*.dist-info"))


def coordinates(artifact, version, group="org.example"):
    return f"<groupId>{group}</groupId><artifactId>{artifact}</artifactId><version>{version}</version>"


def pom(*parts):
    return f"<project><modelVersion>4.0.0</modelVersion>{''.join(parts)}</project>"


class Maven(Client):
    """Maven resolves a build extension without any plugin, so the upstream needs only our own packages."""
    format = "maven"

    def name(self, package):
        return f"org.example:{package}"

    def publish(self, package, version, more="", group="org.example"):
        jar = io.BytesIO()
        with zipfile.ZipFile(jar, "w") as archive:
            archive.writestr("version", f"{package} {version}")
        stem = f"{group.replace('.', '/')}/{package}/{version}/{package}-{version}"
        self.put(f"{stem}.jar", jar.getvalue())
        self.put(f"{stem}.pom", pom(coordinates(package, version, group), more).encode())

    def prepare(self, outside):
        self.publish("plexus-utils", "1.1", group="org.codehaus.plexus")  # Maven 3.8 adds it to extensions.
        for packages in ("base", "tool"), ("base", "tool", "extra"):
            needs = "".join(f"<dependency>{coordinates(p, '[1.0,)')}</dependency>" for p in packages)
            self.publish("-".join(packages), "1", f"<dependencies>{needs}</dependencies>")

    def build(self, w, url, packages):
        mirror = f"<mirror><id>m</id><mirrorOf>*</mirrorOf><url>{url}</url></mirror>"
        w.write("settings.xml", f"<settings><mirrors>{mirror}</mirrors></settings>")
        extension = f"<extension>{coordinates('-'.join(packages), '1')}</extension>"
        w.write("pom.xml", pom(coordinates("app", "1"), "<packaging>pom</packaging>",
                               f"<build><extensions>{extension}</extensions></build>"))
        w.run(f"MAVEN_OPTS='{QUICK}' mvn -B -q -s settings.xml -Dmaven.repo.local=local validate")
        group = w.path("local/org/example")
        return {p: jar.parent.name for p in packages for jar in group.glob(f"{p}/*/*.jar")}


class Go(Client):
    """`tool` requires an old version of `base`, which is blocked. The build reads only its go.mod."""
    format = "go"

    def name(self, package):
        return f"example.com/{package}"

    def publish(self, package, version):
        module = self.name(package)
        mod = f"module {module}\n" + ("require example.com/base v0.9.0\n" if package == "tool" else "")
        self.put(f"{module}/@v/v{version}.zip", module_zip(module, f"v{version}", mod=mod))

    def prepare(self, outside):
        self.publish("base", "0.9.0")
        outside("block", "add", "go:example.com/base@v0.9.0", "--reason", "vulnerable")

    def build(self, w, url, packages):
        w.env |= {"GOPROXY": url, "GOSUMDB": "off", "GOFLAGS": "-modcacherw", "GOTOOLCHAIN": "local"}
        w.write("go.mod", "module app\n\ngo 1.16\n")
        w.write("app.go", "package app\n" + "".join(f'import _ "{self.name(p)}"\n' for p in packages))
        w.run(f"go get {' '.join(self.name(p) + '@latest' for p in packages)} && go build .")
        return dict(re.findall(r"^example.com/(\w+) v(\S+)", w.run("go list -m all"), re.M))


class Cargo(Client):
    """`tool` needs `windows` on another platform, so a build resolves that crate without downloading it."""
    format = "cargo"

    def publish(self, package, version):
        manifest, needs = f'[package]\nname = "{package}"\nversion = "{version}"\n', []
        if package == "tool":
            manifest += '[target."cfg(windows)".dependencies]\nwindows = "1"\n'
            needs = [{"name": "windows", "version_req": "^1", "features": [], "optional": False,
                      "default_features": True, "target": "cfg(windows)", "kind": "normal"}]
        data = crate(package, version, {"Cargo.toml": manifest})
        self.put("api/v1/crates/new", frames(package, version, data, deps=needs))

    def prepare(self, outside):
        self.publish("windows", "1.0.0")

    def build(self, w, url, packages):
        w.env["RUSTUP_HOME"] = os.environ.get("RUSTUP_HOME", os.path.expanduser("~/.rustup"))
        w.write("~/.cargo/config.toml", '[source.crates-io]\nreplace-with = "ours"\n'
                f'[source.ours]\nregistry = "sparse+{url}/index/"\n')
        w.write("Cargo.toml", '[package]\nname = "app"\nversion = "0.1.0"\nedition = "2021"\n[dependencies]\n'
                + "".join(f'{p} = "1"\n' for p in packages))
        w.write("src/lib.rs", "")
        w.run("cargo check")
        locked = dict(re.findall(r'name = "(\w+)"\nversion = "(.*)"', w.path("Cargo.lock").read_text()))
        return {p: locked[p] for p in packages}

    def complete(self, w):
        w.run(manual("cargo .*"))


class Skopeo(Client):
    """It pulls the highest tag of each image, but `tool` by the moving tag `stable`."""
    format = "docker"

    def publish(self, package, version):
        for tag in [version, "stable"] if package == "tool" else [version]:
            name = f"docker/{package}"
            config = oci.push_blob(self.public, name, json.dumps({package: version}).encode())
            layers = [oci.push_blob(self.public, name, text.encode()) for text in ("shared", version)]
            config["mediaType"] = "application/vnd.oci.image.config.v1+json"
            for layer in layers:
                layer["mediaType"] = "application/vnd.oci.image.layer.v1.tar"
            manifest = oci.manifest(config, layers, annotations={"v": version})
            oci.push_manifest(self.public, name, manifest, tag)

    def pull(self, w, image, tag):
        w.run(f"skopeo --insecure-policy copy --src-tls-verify=false {image}:{tag} dir:image")
        return json.loads(w.path("image/manifest.json").read_text())["annotations"]["v"]

    def build(self, w, url, packages):
        versions = {}
        for package in packages:
            image = f"{url.replace('http:', 'docker:')}/{self.name_behind_proxy(package)}"
            tags = json.loads(w.run(f"skopeo list-tags --tls-verify=false {image} 2>errors"))["Tags"]
            versions[package] = self.pull(w, image, max(set(tags) - {"stable"}))
            if package == "tool":
                assert self.pull(w, image, "stable") == versions[package]
        return versions


class Drill:
    def __init__(self, make_node, folder, client):
        self.clock, self.days = Clock(folder), 0
        self.nodes = {"public": make_node(), "outside": make_node(), "inside": make_node(env=self.clock.env)}
        self.folder, self.stations = folder, (folder / f"station-{n}" for n in itertools.count())
        self.cli = {side: self.sign_in(side) for side in self.nodes}
        for node in self.nodes.values():
            admin = node.admin()
            admin.put_role("anonymous", {"*": ["read"]})
            admin.must("POST", "/roles/anonymous/enable")
        public = self.nodes["public"].admin()
        public.folder = str(folder)
        self.client = client(public)
        self.format, self.kind = self.client.format, self.client.kind
        remote = {"url": f"http://127.0.0.1:{public.node.port}{self.kind.upstream(self.format)}"}
        hosted = {"type": self.format, "storage": "default"}
        proxy = hosted | {"type": f"{self.format}-proxy", "remotes": [remote],
                          "cache": {"metadata": {"ttl": "0s"}, "negative": {"enabled": False}}}
        group = {"type": f"{self.format}-group", "members": ["own", "cache"]}
        public.must("PUT", f"/repositories/{self.format}", {"repo": hosted})
        outside = self.nodes["outside"].admin()
        for name, repo in {"own": hosted, "cache": proxy, "all": group}.items():
            outside.must("PUT", f"/repositories/{name}", {"repo": repo})
        self.client.prepare(self.cli["outside"])

    def sign_in(self, side):
        node = self.nodes[side]
        cli = Cli(self.folder / f"operator-{side}", f"http://127.0.0.1:{node.api_port}")
        cli.folder, cli.variables = self.folder, {"PANTERA_REPO_URL": f"http://127.0.0.1:{node.port}"}
        return cli.login()

    def run(self, side, command):
        """Runs a command of the manual, whose examples are about npm. Returns its warnings."""
        command = command.replace("export npm", "export all").replace(" npm", f" {self.format}")
        self.cli[side](*shlex.split(command)[1:])
        return self.cli[side].err

    def export(self, month):
        if month == 1:
            return self.run("outside", manual(r"pantera export \S+ \S+"))
        command = manual("pantera export .* --since .*")
        return self.run("outside", command.replace("-02", f"-0{month}").replace("-01", f"-0{month - 1}"))

    def take_in(self, month, options=""):
        return self.run("inside", manual(rf"pantera import \S+ \S+{options}").replace("-01", f"-0{month}"))

    def publish(self, **versions):
        for package, version in versions.items():
            self.client.publish(package, version)

    def build(self, side, **expected):
        w = Workstation(next(self.stations))
        url = f"http://127.0.0.1:{self.nodes[side].port}/{'all' if side == 'outside' else 'public'}"
        assert self.client.build(w, url, list(expected)) == expected
        if side == "outside":
            self.client.complete(w)
            wait_until("the stored copies",
                       lambda: self.cli[side].json("export", "all", "probe")["written"] == 0)

    def spelled(self, version):
        return f"v{version}" if self.format == "go" else version

    def versions_inside(self, package):
        name = self.client.name_behind_proxy(package)
        return self.kind.versions(self.nodes["inside"].admin(), "public", name) - {"stable"}

    def month_passes(self):
        self.days += 31
        skip_days(self.nodes["inside"], self.clock, self.days)
        self.cli["inside"] = self.sign_in("inside")

    def inside_forgets_deletions(self):
        wait_until("the end of the deletion",
                   lambda: not select(self.nodes["inside"], "SELECT 1 FROM deleted_artifact"))


@pytest.mark.parametrize("client", [Npm, Maven, Pip, Go, Cargo, Skopeo], ids=lambda c: c.__name__.lower())
def test_three_months_behind_an_air_gap(make_node, tmp_path, client):
    drill = Drill(make_node, tmp_path, client)
    name, name_behind_proxy = drill.client.name, drill.client.name_behind_proxy

    # In January, a build gets malware, and the public registry takes it down before the export.
    drill.publish(base="1.0.0", tool="1.0.0")
    drill.build("outside", base="1.0.0", tool="1.0.0")
    drill.publish(base="1.1.0")
    drill.build("outside", base="1.1.0", tool="1.0.0")
    drill.cli["public"]("package", "delete", drill.format, name("base"), drill.spelled("1.1.0"), "--yes")
    assert re.search(r"1\.1\.0.* was left out", drill.export(1))
    drill.run("inside", manual("pantera repo create .*"))
    assert drill.take_in(1) == ""
    drill.build("inside", base="1.0.0", tool="1.0.0")

    # February's increment gets stuck on its way.
    drill.month_passes()
    drill.publish(tool="1.1.0", extra="1.0.0")
    drill.build("outside", base="1.0.0", tool="1.1.0", extra="1.0.0")
    drill.export(2)

    # In March, the team blocks a new release outside, and cleans up inside.
    drill.month_passes()
    drill.publish(base="1.2.0", tool="1.2.0")
    drill.build("outside", base="1.2.0", tool="1.2.0", extra="1.0.0")
    drill.nodes["outside"].admin().must(
        "POST", "/blocks", drill.kind.blocked(name_behind_proxy("base"), "1.2.0") | {"reason": "a miner"})
    assert "a miner" in drill.export(3)
    assert "was in the export 2027-02" in drill.take_in(3)
    drill.cli["inside"]("package", "delete", "public", name_behind_proxy("tool"), drill.spelled("1.0.0"),
                        "--yes")
    drill.build("inside", base="1.0.0", tool="1.2.0")

    # A month later, February's increment arrives, and somebody imports January's again to be sure.
    drill.month_passes()
    drill.inside_forgets_deletions()
    assert "warning" not in drill.take_in(2)
    assert "has been deleted or replaced since" in drill.take_in(1)
    drill.build("inside", base="1.0.0", tool="1.2.0", extra="1.0.0")
    assert (drill.versions_inside("base"), drill.versions_inside("tool")) == ({"1.0.0"}, {"1.1.0", "1.2.0"})

    drill.take_in(1, " --restore")
    assert drill.versions_inside("tool") == {"1.0.0", "1.1.0", "1.2.0"}
