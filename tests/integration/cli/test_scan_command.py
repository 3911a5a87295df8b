# SPDX-License-Identifier: Apache-2.0
"""`pantera scan`, with a stand-in for the tools and with the real ones."""

import json
import pathlib
import signal
import sys

import pytest

import scanner_databases
import scanners
from command_line import FAILED, NOT_FOUND, USAGE, Cli
from download_record import affected, downloads
from images import INDEX, pushed
from oci import make_proxy, make_repo, sha
from pantera import PASSWORD, USER, Node, certificates, wait_until
from replicas import select
from sboms import cyclonedx, layer_of, push_layer_image
from scanners import syft_fixture

__all__ = ["syft_fixture"]

# The image's only layer is the report, or tells the tool how to fail.
STAND_IN = """
import json, os, pathlib, re, sys, time
layout = pathlib.Path(re.search("(?:oci-dir:|--input=)(.*)", "\\n".join(sys.argv))[1])
blob = lambda descriptor: (layout / "blobs" / descriptor["digest"].replace(":", "/")).read_text()
layer = blob(json.loads(blob(json.loads((layout / "index.json").read_text())["manifests"][0]))["layers"][0])
pathlib.Path(os.environ["TMPDIR"], "unpacked").touch()
pathlib.Path("call.new").write_text(json.dumps([os.getpid(), sys.argv[1:], list(os.environ)]))
os.rename("call.new", "call")
if layer == "hang":
    time.sleep(100)
if layer == "crash":
    sys.exit("no database")
print(layer)
"""


def write_program(path, source):
    path.write_text(f"#!{sys.executable}\n{source}")
    path.chmod(0o755)


@pytest.fixture(name="cli")
def cli_fixture(bench, tmp_path):
    """Has the account of the manual, and the stand-in under the name of each tool."""
    cli = Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}")
    cli.variables = {"PANTERA_TOKEN": bench.admin.authorization.split()[1]}
    cli("role", "put", "scanners", "api_scan_permissions=write", "*=read")
    cli("service", "put", "scanner", "--role", "scanners")
    temporary = tmp_path / "a b;c"
    temporary.mkdir()
    cli.variables = {
        "PANTERA_TOKEN": cli("service", "token", "scanner").strip(),
        "PANTERA_REPO_URL": f"http://127.0.0.1:{bench.node.port}",
        "TMPDIR": str(temporary),
    }
    for tool in "syft", "trivy", "grype":
        write_program(tmp_path / tool, STAND_IN)
    yield cli
    assert list(temporary.iterdir()) == []


def report(package, **more):
    return json.dumps(cyclonedx(f"pkg:npm/{package}@1.0.0") | more).encode()


def push_index(admin, name, **layers):
    members = [push_layer_image(admin, name, layer, None, cpu)[0] for cpu, layer in layers.items()]
    text = json.dumps({"schemaVersion": 2, "mediaType": INDEX, "manifests": members})
    pushed(admin, name, text.encode(), "1", INDEX)


def wait_due(cli, repo, images, *options):
    def due():
        return sorted(item["image"] for item in cli.json("scan", "--repo", repo, "--dry-run", *options))

    wait_until(f"{images} are due", lambda: due() == images, pause=0.2)


def wait_found(admin, question, repo):
    def repositories():
        return [item["repository"] for item in affected(admin, question)["contained"]["items"]]

    wait_until(f"{question} is found", lambda: repo in repositories(), pause=0.2)


def test_a_failed_scan_leaves_its_image_due_and_the_others_go_on(bench, cli):
    repo = bench.repository("docker")
    for name in "crash", "garbage":
        push_layer_image(bench.admin, f"{repo}/{name}", name.encode(), "1")
    push_index(bench.admin, f"{repo}/web", amd64=report("intel"), arm64=report("arm"))
    wait_due(cli, repo, ["crash", "garbage", "web", "web"])
    cli("scan", "--repo", repo, code=FAILED)
    for said in "[4/4]", "syft: no database", "exited with status 1", "CycloneDX", "2 of 4 scanned":
        assert said in cli.err
    wait_found(bench.admin, "npm:arm", repo)
    wait_due(cli, repo, ["crash", "garbage"])
    for option in "--older-than=0s", "--tool=grype":
        wait_due(cli, repo, ["crash", "garbage", "web", "web"], option)
    cli("scan", "--repo", "misspelt", code=NOT_FOUND)


@pytest.mark.long
def test_a_pipeline_scans_right_after_its_push_and_checks_a_list(bench, cli, tmp_path):
    repo = bench.repository("docker")
    push_index(bench.admin, f"{repo}/web", amd64=report("fresh-intel"), arm64=report("fresh-arm"))
    assert len(cli.json("scan", "--repo", repo)) == 2
    for versions in "0.9.0-1.0.3", "v0.9.0-0.10.0":
        (tmp_path / "list").write_text(f"npm:fresh-arm {versions}\n")
        cli("affected", "--from", "list", code=USAGE)
        assert "ambiguous" in cli.err
    (tmp_path / "list").write_text("npm:fresh-arm 1.9.0-1.0.13, 1.0.0-2\n")
    assert cli("affected", "--from", "list").startswith("None found")


def test_a_named_image_is_scanned_on_each_platform(bench, cli, tmp_path):
    repo = bench.repository("docker")
    finding = {"id": "CVE-2026-1", "affects": [{"ref": "pkg:npm/b@1.0.0"}]}
    push_index(bench.admin, f"{repo}/a/web", amd64=report("a"), arm64=report("b", vulnerabilities=[finding]))
    results = cli.json("scan", f"{repo}/a/web:1", "--tool=trivy", "--tool-arg=--json", "--tool-arg=$a b")
    assert {r["platform"]: r["vulnerabilities"] for r in results} == {"linux/amd64": 0, "linux/arm64": 1}
    _, arguments, variables = json.loads((tmp_path / "call").read_text())
    assert arguments[-2:] == ["--json", "$a b"]
    assert "PANTERA_TOKEN" not in variables


def test_the_platforms_of_a_cached_index_are_scanned(bench, cli):
    name, account = bench.repository("docker") + "/base", {"username": USER, "password": PASSWORD}
    push_index(bench.admin, name, amd64=report("cached-intel"), arm64=report("cached-arm"))
    make_proxy(bench.admin, "cache", f"http://127.0.0.1:{bench.node.port}", remote=account)
    bench.admin.get(f"/v2/cache/{name}/manifests/1")
    wait_due(cli, "cache", [name, name])
    cli("scan", "--repo", "cache")
    wait_found(bench.admin, "npm:cached-arm", "cache")
    wait_due(cli, "cache", [])


def test_mistakes_are_named(bench, cli):
    name = bench.repository("docker") + "/web"
    push_index(bench.admin, name, amd64=b"one", arm64=b"two")
    for words in ["--tool=clair"], ["--timeout=soon"], ["web"], ["host:1/a/b"], [name, "--older-than=1d"]:
        cli("scan", *words, code=USAGE)
    cli("scan", f"{name}:2", code=FAILED)
    assert "404" in cli.err
    cli("scan", f"{name}:1", "--program=missing", code=FAILED)
    assert cli.err.count("cannot run missing") == 1


def test_damaged_downloads_do_not_reach_the_tool(bench, cli, tmp_path):
    for digest, said in (sha(b"{}"), "not match its digest"), ("sha256:../../x", "is not a SHA-256 digest"):
        text = json.dumps({"config": {"digest": digest}}).encode()
        for path in "manifests/1", f"manifests/{sha(text)}", f"blobs/{digest}":
            bench.up.files[f"v2/r/web/{path}".replace(":", "%3A")] = text
        cli("scan", "r/web:1", "--repo-url", bench.up.url, code=FAILED)
        assert said in cli.err
    assert not (tmp_path / "call").exists()


def test_an_interruption_and_the_time_limit_end_the_tool(bench, cli, tmp_path):
    name = bench.repository("docker") + "/web"
    push_layer_image(bench.admin, name, b"hang", "latest")
    with cli.start("scan", name) as process:
        wait_until("the tool runs", (tmp_path / "call").exists)
        process.terminate()
        assert process.wait() == -signal.SIGTERM
    pid = json.loads((tmp_path / "call").read_text())[0]
    assert not pathlib.Path(f"/proc/{pid}").exists()
    cli("scan", name, "--timeout=1s", code=FAILED)
    assert "took longer than --timeout 1s" in cli.err


def used_paths(node, repo):
    query = "SELECT path FROM download JOIN repository r ON r.id = repo_id WHERE r.name = ?"
    return [path for (path,) in select(node, query, repo)]


@pytest.mark.long
@pytest.mark.parametrize("is_proxy", [False, True])
def test_only_a_scanner_reads_without_counting(bench, cli, is_proxy):
    admin, repo, prefix = bench.admin, bench.repository("docker"), ""
    for name in "scanned", "pulled":
        push_layer_image(admin, f"{repo}/{name}", b"crash", "1")
    if is_proxy:
        account = {"username": USER, "password": PASSWORD}
        make_proxy(admin, "mirror", f"http://127.0.0.1:{bench.node.port}", remote=account, quota=10**9)
        repo, prefix = "mirror", f"{repo}/"
    for _ in range(2):  # A proxy first fetches, and then serves its copy.
        cli("scan", f"{repo}/{prefix}scanned:1", code=FAILED)
        assert "no database" in cli.err

    admin.put_role("readers", {"*": ["read"]})
    admin.put_user(f"{repo}-reader", roles=["readers"])
    reader = bench.node.client().login(f"{repo}-reader")
    cli("scan", env={"PANTERA_TOKEN": reader.authorization.split()[1]}, code=FAILED)
    assert "api_scan_permissions" in cli.err
    for _ in range(2):
        reader.repo("GET", f"/v2/{repo}/{prefix}pulled/manifests/1", headers={"Pantera-Purpose": "scan"})
    downloads(admin, f"docker:{prefix}pulled", 1)
    wait_until("the use is noted", lambda: "pulled" in str(used_paths(bench.node, repo)), pause=0.2)
    assert downloads(admin, f"docker:{prefix}scanned") == []
    assert "scanned" not in str(used_paths(bench.node, repo))


@pytest.mark.long
def test_a_private_authority(cli, tmp_path):
    certs = certificates("scan", 1).name
    node = Node(str(tmp_path / "node")).start()
    try:
        make_repo(node.admin(), "images")
        push_layer_image(node.admin(), "images/web", report("a"), "1")
        node.stop()
        ssl = {"enabled": True, "cert": f"{certs}/node-1.pem", "key": f"{certs}/node-1.key"}
        node = Node(str(tmp_path / "node"), config={"ssl": ssl})
        node.start(wait=False)
        wait_until("ready", node.announced)
        urls = [f"--url=https://127.0.0.1:{node.api_port}", f"--repo-url=https://127.0.0.1:{node.port}"]
        cli("scan", "images/web:1", *urls, f"--ca={certs}/ca.pem", "--pass", PASSWORD)
    finally:
        node.stop()


@pytest.mark.long
@pytest.mark.parametrize("tool", ["syft", "trivy"])
def test_real_tools_find_a_source_package(bench, cli, syft, tmp_path, tool):
    repo, program = bench.repository("docker"), syft
    if tool == "trivy":
        program = scanners.install(tool)
        scanner_databases.write_trivy(tmp_path / ".cache/trivy")
    alpine = {
        "etc/os-release": b"ID=alpine\nVERSION_ID=3.19.1\n",
        "etc/alpine-release": b"3.19.1\n",
        "lib/apk/db/installed": f"P:xz-libs\nV:5.6.1-r0\nA:aarch64\no:xz-{tool}\n\n".encode(),
    }
    push_index(bench.admin, f"{repo}/web", amd64=layer_of({"empty": b""}), arm64=layer_of(alpine))
    results = cli.json("scan", f"{repo}/web:1", f"--tool={tool}", f"--program={program}")
    assert [(r["tool"].split()[0], r["dropped"]) for r in results] == [(tool, 0)] * 2
    wait_found(bench.admin, f"apk:xz-{tool}@>=5.6.0 <5.6.2", repo)
