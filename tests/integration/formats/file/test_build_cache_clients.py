# SPDX-License-Identifier: Apache-2.0
"""Real build tools share results through three nodes with a bucket, configured by `pantera setup`. One
machine builds and uploads. A second one, with an empty cache and a read-only token, uses another node."""

import json
import os
import shutil

import pytest

from client_habits import QUICK
from pantera import PASSWORD, Cluster, free_port, wait_until
from tools import script
from workstation import Workstation

pytestmark = pytest.mark.long


@pytest.fixture(name="nodes", scope="module")
def _nodes(s3, tmp_path_factory):
    cluster = Cluster(tmp_path_factory.mktemp("cluster"), s3.storage("build-caches"))
    yield cluster.start().nodes
    cluster.stop()


class Team:
    """A cache for one tool, and the machines that use it."""

    def __init__(self, nodes, folder, tool, programs):
        self.nodes, self.folder, self.tool, self.programs = nodes, folder, tool, programs
        self.admin = nodes[2].admin()
        keys = {"type": "file", "storage": "default", "build_cache": True, "quota": "1GB"}
        self.admin.must("PUT", f"/repositories/{tool}", {"repo": keys})

    def machine(self, files, *, publishes, **variables):
        """Both machines have the same paths, because compilers put them into their keys."""
        shutil.rmtree(self.folder / "home", ignore_errors=True)
        node = self.nodes[publishes]
        variables |= {"PANTERA_USER_PASS": PASSWORD, "PANTERA_URL": f"http://127.0.0.1:{node.api_port}"}
        machine = Workstation(self.folder / "home", variables)
        machine.env["PATH"] = f"{self.programs}:{machine.env['PATH']}"
        for name, text in files.items():
            machine.write(name, text)
        machine.run(f"pantera setup {self.tool} {self.tool} {'--publish' * publishes}")
        return machine

    def entry_count(self):
        return self.admin.must("GET", f"/repositories/{self.tool}/tree?count=true")["file_count"]


def test_gradle(nodes, tmp_path):
    team = Team(nodes, tmp_path, "gradle", script("conda-install", "gradle", "gradle=9"))
    files = {
        "settings.gradle": "rootProject.name = 'app'\n",
        "build.gradle": "apply plugin: 'java'\n",
        "src/main/java/App.java": "class App {}",
    }
    variables = {"GRADLE_USER_HOME": f"{tmp_path}/home/.gradle", "JAVA_TOOL_OPTIONS": QUICK}
    build = "gradle --no-daemon --console=plain compileTestJava"
    assert "FROM-CACHE" not in team.machine(files, publishes=True, **variables).run(build)
    stored = team.entry_count()

    files["src/test/java/New.java"] = "class New {}"
    said = team.machine(files, publishes=False, **variables).run(build)
    assert ":compileJava FROM-CACHE" in said and ":compileTestJava\n" in said and "403" not in said
    assert team.entry_count() == stored


BAZEL_FILES = {
    "MODULE.bazel": "",
    "BUILD": 'load(":stamp.bzl", "stamp")\nplatform(name = "here")\nstamp(name = "old")\n',
    "stamp.bzl": """
def run(ctx):
    out = ctx.actions.declare_file(ctx.label.name + ".txt")
    ctx.actions.run_shell(outputs = [out], command = "echo $RANDOM $RANDOM > " + out.path)
    return DefaultInfo(files = depset([out]))
stamp = rule(run)
""",
    # Bazel's own module depends on others from the internet, so an empty one replaces it.
    ".bazelignore": "empty\n",
    "empty/MODULE.bazel": 'module(name = "bazel_tools")\n',
    ".bazelrc": """
startup --host_jvm_args=-XX:TieredStopAtLevel=1
common --registry=file:///nonexistent --repository_disable_download
common --override_repository=bazel_tools=%workspace%/empty
build --host_platform=//:here --platforms=//:here
""",
}


def test_bazel(nodes, tmp_path):
    team = Team(nodes, tmp_path, "bazel", script("conda-install", "bazel", "bazel=9"))
    build = "bazel --output_base=$HOME/out build //..."
    first = team.machine(BAZEL_FILES, publishes=True)
    assert "remote cache hit" not in first.run(build)
    built, stored = first.path("bazel-bin/old.txt").read_text(), team.entry_count()
    first.run("chmod -R u+w ~/out")

    second = team.machine(
        BAZEL_FILES | {"BUILD": BAZEL_FILES["BUILD"] + 'stamp(name = "new")'}, publishes=False
    )
    said = second.run(build)
    assert "1 remote cache hit" in said and "403" not in said
    assert second.path("bazel-bin/old.txt").read_text() == built and team.entry_count() == stored


C_FILES = {"old.c": "int old(void) { return 1; }\n", "new.c": "int new(void) { return 2; }\n"}


def sccache_compile(machine, sources):
    """Returns the statistics. Results are uploaded in the background, after the compiler has returned."""

    def final_stats():
        stats = json.loads(machine.run("sccache --show-stats --stats-format=json"))["stats"]
        return stats if stats["cache_writes"] + stats["cache_write_errors"] else None

    machine.env["SCCACHE_SERVER_PORT"] = str(free_port())
    machine.run("sccache --start-server > ~/server.log 2>&1")
    try:
        for source in sources:
            machine.run(f"sccache gcc -c {source}")
        return wait_until("the upload", final_stats)
    finally:
        machine.run("sccache --stop-server")


def test_sccache(nodes, tmp_path):
    team = Team(nodes, tmp_path, "sccache", script("conda-install", "sccache", "sccache=0.11"))
    stats = sccache_compile(team.machine(C_FILES, publishes=True), ["old.c"])
    assert not stats["cache_hits"]["counts"] and stats["cache_write_errors"] == 0
    stored = team.entry_count()

    stats = sccache_compile(team.machine(C_FILES, publishes=False), C_FILES)
    assert stats["cache_hits"]["counts"] == stats["cache_misses"]["counts"] == {"C/C++": 1}
    assert team.entry_count() == stored


def test_ccache(nodes, tmp_path):
    team = Team(nodes, tmp_path, "ccache", script("conda-install", "ccache-client", "ccache=4"))
    team.machine(C_FILES, publishes=True).run("ccache gcc -c old.c")
    stored = team.entry_count()

    said = team.machine(C_FILES, publishes=False).run(
        "ccache gcc -c old.c; ccache gcc -c new.c; ccache --print-stats"
    )
    stats = dict(line.split("\t") for line in said.splitlines())
    assert (stats["direct_cache_hit"], stats["cache_miss"], stats["remote_storage_error"]) == ("1", "1", "0")
    assert team.entry_count() == stored


def test_turborepo(nodes, tmp_path):
    team = Team(nodes, tmp_path, "turborepo", script("npm-install", "turbo") + "/node_modules/.bin")
    scripts = {"old": "echo $$ > old.out", "new": "echo $$ > new.out"}
    files = {
        "package.json": json.dumps({"name": "app", "packageManager": "npm@10.0.0", "scripts": scripts}),
        "package-lock.json": json.dumps({"lockfileVersion": 3, "packages": {"": {"name": "app"}}}),
        "turbo.json": json.dumps(
            {"tasks": {name: {"outputs": [f"{name}.out"], "inputs": ["*.json"]} for name in scripts}}
        ),
        ".npmrc": "update-notifier=false\n",
    }
    quiet = {
        "TURBO_TELEMETRY_DISABLED": "1",
        "TURBO_NO_UPDATE_NOTIFIER": "1",
        "TURBO_GLOBAL_WARNING_DISABLED": "1",
    }
    build = ". ~/.config/pantera/turborepo.env && turbo run"
    assert "cache miss" in team.machine(files, publishes=True, **quiet).run(f"{build} old")

    said = team.machine(files, publishes=False, **quiet).run(f"{build} old new")
    assert "old: cache hit" in said and "new: cache miss" in said and "WARNING" not in said
    assert team.entry_count() == 1


def test_nix(nodes, tmp_path):
    """conda-forge builds Nix without signatures."""
    team = Team(nodes, tmp_path, "nix", script("conda-install", "nix", "nix=2.3"))
    variables = {"NIX_CONF_DIR": f"{tmp_path}/home/conf", "NIX_REMOTE": f"local?root={tmp_path}/home/root"}
    files = {
        "result.txt": "built",
        "~/conf/nix.conf": "substituters =\nbuild-users-group =\nrequire-sigs = false\n",
    }
    first = team.machine(files, publishes=True, **variables)
    path = first.run("nix-store --add result.txt 2> ~/log").strip()
    first.run(f"nix copy --netrc-file ~/.netrc --to http://127.0.0.1:{nodes[1].port}/nix {path}")
    first.run("chmod -R u+w ~/root")

    second = team.machine(files, publishes=False, **variables)
    snippet = nodes[0].admin().must("GET", "/repositories/nix/setup")["clients"]
    snippet = next(client for client in snippet if client["name"] == "nix")["configure"][1]
    second.paste([snippet | {"path": "~/conf/nix.conf"}], words={"HOME": str(second.home)})
    second.run(f"nix-store --realise {path}")
    assert second.path(f"~/root{path}").read_text() == "built"


def test_rclone_copies_both_ways(nodes, tmp_path):
    admin, machine = nodes[2].admin(), Workstation(tmp_path)
    admin.put_repo("files")
    machine.env["PATH"] += ":" + script("conda-install", "rclone", "rclone=1.73")
    machine.env["TOKEN"] = admin.must("POST", "/auth/token/generate", {"label": "rclone"})["token"]
    for name in ("a&b <c>/100% größe #1?.txt", "deep/er/large", "deep/it's", "gone/file"):
        machine.write(f"from/{name}", os.urandom(3 << 20 if "large" in name else 10))
    machine.run("mkdir from/empty; touch from/nothing")
    for name, node in (("up", nodes[0]), ("down", nodes[1])):
        url = f"http://127.0.0.1:{node.port}/files"
        machine.run(f"rclone config create {name} webdav url={url} vendor=rclone bearer_token=$TOKEN")

    machine.run("rclone copy --retries 1 --create-empty-src-dirs from up:site")
    machine.run("rclone copy --retries 1 --create-empty-src-dirs down:site to; diff -r from to")
    machine.run("rm -r from/gone from/empty; rclone sync --retries 1 --create-empty-src-dirs from up:site")
    machine.run("rclone sync --retries 1 --create-empty-src-dirs down:site to; diff -r from to")
    machine.write("from/deep/it's", os.urandom(10))  # The size stays the same.
    machine.run("touch -d yesterday from/deep/* from/nothing")
    machine.run("rclone sync --retries 1 from up:site --backup-dir up:old")
    machine.run("rclone moveto --retries 1 up:old/nothing up:old/deep/large")
    assert machine.run("rclone cat down:old/deep/large") == ""
    machine.run("rclone delete --retries 1 up:old")
    machine.run("rclone move --retries 1 up:site up:moved; rclone check --download from down:moved")
    machine.run("rclone delete --retries 1 up:moved")
    assert machine.run("rclone ls down:") == ""
