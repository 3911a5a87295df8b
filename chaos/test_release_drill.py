# SPDX-License-Identifier: Apache-2.0
"""A real client publishes several modules to staging, the leader dies in the middle, the job is repeated, and
one command promotes the release.

Invariant: a consumer that keeps resolving a version range never gets a broken build."""
import contextlib
import itertools
import json
import os
import pathlib
import re
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from command_line import Cli
from maven_kit import GET, PLUGINS, forget, mvn, plugins
from npm_clients import Home, installed
from npm_kit import api_token
from pantera import Patient, wait_until
from spread import Site, Spread

__all__ = ["mvn", "plugins"]
pytestmark = pytest.mark.long
# Each module needs the one before it. The alphabet would give the wrong order.
MODULES = ("util", "core", "app")


class Saboteur(Spread):
    """Kills a node at the first upload whose path has `trigger`, and drops uploads until it is disarmed."""

    def __init__(self, nodes, victim):
        super().__init__(nodes)
        self.victim, self.trigger, self.has_struck = victim, None, False

    def pass_on(self, h):
        if self.trigger and h.command == "PUT" and self.trigger in h.path and not self.has_struck:
            self.victim.kill()
            self.has_struck = True
        if self.trigger and self.has_struck and h.command == "PUT":
            h.close_connection = True
        else:
            super().pass_on(h)


class Company(contextlib.ExitStack):
    """The repositories staging and releases, and their group `all`. Everybody talks to the followers."""

    def __init__(self, cluster, folder, kind):
        super().__init__()
        survivors = cluster.others(cluster.leader())
        self.site = self.enter_context(contextlib.closing(Site(survivors)))
        self.publishing = self.enter_context(contextlib.closing(Saboteur(survivors, cluster.leader())))
        self.admin = self.site.admin()
        self.cli = Cli(folder / "operator", f"http://127.0.0.1:{survivors[0].api_port}").login()
        for name in ("staging", "releases"):
            self.admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default"}})
        self.admin.must("PUT", "/repositories/all",
                        {"repo": {"type": f"{kind}-group", "members": ["releases", "staging"]}})

    @contextlib.contextmanager
    def consumers(self, *builds):
        """Repeats each build until after the block. Yields the versions that each one got."""
        is_over, seen = threading.Event(), [[] for _ in builds]

        def repeat(build, versions):
            while not is_over.wait(0.01):
                versions.append(build())
            versions.append(build())

        with ThreadPoolExecutor() as pool:
            running = [pool.submit(repeat, *pair) for pair in zip(builds, seen, strict=True)]
            try:
                wait_until("the first builds", lambda: all(seen) or any(each.done() for each in running), 240)
                yield seen
            finally:
                is_over.set()
            for each in running:
                each.result()

    def wait_for_writes(self):
        role = {"permissions": {}}
        wait_until("a new leader", lambda: self.admin.api("PUT", "/roles/probe", role).status < 300)
        self.publishing.trigger = None


def assert_all_moved_on(seen, old, new):
    for versions in seen:
        assert [version for version, _ in itertools.groupby(versions)] == [old, new]


def maven_project(folder, version):
    def write(path, text):
        (folder / path).parent.mkdir(parents=True, exist_ok=True)
        (folder / path).write_text(f"<project><modelVersion>4.0.0</modelVersion>{text}</project>")

    root = f"<groupId>com.acme</groupId><artifactId>root</artifactId><version>{version}</version>"
    modules = "".join(f"<module>{name}</module>" for name in MODULES)
    write("pom.xml", f"{root}<packaging>pom</packaging><modules>{modules}</modules>")
    for needed, name in zip((None, *MODULES), MODULES, strict=False):
        dependency = (f"<dependency><groupId>com.acme</groupId><artifactId>{needed}</artifactId>"
                      "<version>${project.version}</version></dependency>") if needed else ""
        write(f"{name}/pom.xml", f"<parent>{root}</parent><artifactId>{name}</artifactId>"
                                 f"<dependencies>{dependency}</dependencies>")
    return folder


def test_maven(make_cluster, tmp_path, mvn, plugins):
    def deploy(version, ok=True):
        target = f"pantera::http://127.0.0.1:{company.publishing.port}/staging"
        return mvn(PLUGINS.format("jar", "3.3.0", "jar"), PLUGINS.format("deploy", "3.1.1", "deploy"),
                   f"-DaltDeploymentRepository={target}", cwd=maven_project(tmp_path / version, version),
                   ok=ok)

    def resolver(repo):
        """Sends Maven's requests, but often enough to hit every moment."""
        client = Patient(company.site).login()

        def build():
            listed = client.get(f"/{repo}/com/acme/app/maven-metadata.xml").body.decode()
            version = max(re.findall("<version>(.*?)<", listed))
            for name, ending in [*itertools.product(MODULES, ("pom", "jar")), ("root", "pom")]:
                client.get(f"/{repo}/com/acme/{name}/{version}/{name}-{version}.{ending}")
            return version
        return build

    def real_build():
        local = tmp_path / "consumer"
        forget(local, "com/acme")
        mvn(GET, f"-Dmaven.repo.local={local}", "-Dartifact=com.acme:app:[1.0,2.0)",
            f"-DremoteRepositories=pantera::default::http://127.0.0.1:{company.site.port}/releases")
        (jar,) = local.glob("com/acme/util/*/*.jar")
        return jar.parent.name

    with Company(make_cluster(), tmp_path, "maven") as company:
        deploy("1.0")
        company.cli("package", "promote", "staging", "com.acme:*", "1.0", "releases")
        with company.consumers(resolver("all"), resolver("releases"), real_build) as seen:
            company.publishing.trigger = "app-1.1.jar"
            assert "BUILD FAILURE" in deploy("1.1", ok=False)
            company.wait_for_writes()
            company.cli("package", "delete", "staging", "com.acme:*", "1.1")
            deploy("1.1")
            moved = company.cli.json("package", "promote", "staging", "com.acme:*", "1.1", "releases")
            assert [row["package"] for row in moved] == [f"com.acme:{name}" for name in ("root", *MODULES)]
        assert_all_moved_on(seen, "1.0", "1.1")


def npm_workspace(home):
    root = pathlib.Path(home.project(name="monorepo", workspaces=["packages/*"]))
    (root / "yarn.lock").unlink()
    for needed, name in zip((None, *MODULES), MODULES, strict=False):
        (root / "packages" / name).mkdir(parents=True)
        (root / "packages" / name / "package.json").write_text(json.dumps({
            "name": f"@acme/{name}", "version": "1.0.0",
            "dependencies": {f"@acme/{needed}": "1.0.0"} if needed else {}}))
    (root / ".changeset").mkdir()
    (root / ".changeset/config.json").write_text(json.dumps({"changelog": False}))
    return root


def test_changesets(make_cluster, tmp_path):
    """changesets publishes its packages in parallel, so only the promoted ones are always consistent."""
    def changeset(*words):
        program = os.path.join(installed("changesets"), "node_modules/.bin/changeset")
        return subprocess.run([program, *words], cwd=root, env=author.env, capture_output=True, text=True,
                              timeout=240, check=False)

    def resolver():
        version = max(reader.get("/releases/@acme%2fapp").json()["versions"])
        for name in MODULES:
            assert version in reader.get(f"/releases/@acme%2f{name}").json()["versions"]
            reader.get(f"/releases/@acme/{name}/-/{name}-{version}.tgz")
        return version

    def real_build():
        project = user.project(dependencies={"@acme/app": "^1.0.0"})
        user.npm("install", "--prefer-online", "--no-package-lock", cwd=project)
        return user.has(project, "@acme/util")

    with Company(make_cluster(), tmp_path, "npm") as company:
        token, reader = api_token(company.admin), Patient(company.site).login()
        author = Home(tmp_path / "author", f"http://127.0.0.1:{company.publishing.port}/staging", token)
        user = Home(tmp_path / "user", f"http://127.0.0.1:{company.site.port}/releases", token)
        root = npm_workspace(author)
        first = changeset("publish", "--no-git-tag")
        assert first.returncode == 0, first
        company.cli("package", "promote", "staging", "@acme/*", "1.0.0", "releases")
        with company.consumers(resolver, real_build) as seen:
            bumps = "".join(f'"@acme/{name}": minor\n' for name in MODULES)
            (root / ".changeset/feature.md").write_text(f"---\n{bumps}---\n\nA feature.\n")
            assert changeset("version").returncode == 0
            company.publishing.trigger = "core"
            assert changeset("publish", "--no-git-tag").returncode != 0
            company.wait_for_writes()
            again = changeset("publish", "--no-git-tag")
            assert again.returncode == 0, again
            moved = company.cli.json("package", "promote", "staging", "@acme/*", "1.1.0", "releases")
            assert [row["package"] for row in moved] == [f"@acme/{name}" for name in MODULES]
        assert_all_moved_on(seen, "1.0.0", "1.1.0")
