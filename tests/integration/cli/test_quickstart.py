# SPDX-License-Identifier: Apache-2.0
"""`pantera repo quickstart`, presets, `pantera repo create` on what exists, and the test of an upstream."""

import base64
import gzip
import json
import os
import pathlib
import re
import shutil
import subprocess

import pytest

from command_line import FAILED, USAGE, Cli
from npm_kit import document, tgz
from oci import OCI_MANIFEST, manifest, push_blob
from pantera import PASSWORD, ROOT, USER, Node
from upstream import Upstream

SECRET = "a-long-secret-of-the-upstream"
BASIC = "Basic " + base64.b64encode(f"robot:{SECRET}".encode()).decode()
SIMPLE_PAGE = b'<html><a href="pip-1.0.tar.gz">pip-1.0.tar.gz</a></html>'


@pytest.fixture(name="node", scope="module")
def _node(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("quickstart") / "node")).start()
    yield node
    assert node.stop() == 0


@pytest.fixture(name="admin", scope="module")
def _admin(node):
    return node.admin()


@pytest.fixture(name="cli", scope="module")
def _cli(node, tmp_path_factory):
    return Cli(tmp_path_factory.mktemp("home"), f"http://127.0.0.1:{node.api_port}").login()


@pytest.fixture(name="up")
def _up():
    upstream = Upstream()
    upstream.files["ms"] = b'{"name": "ms", "versions": {}}'
    yield upstream
    upstream.close()


def lock(up):
    """From now on the upstream wants robot's password."""

    def answer(handler):
        data = up.files.get(handler.path.lstrip("/"))
        if handler.headers.get("Authorization") != BASIC:
            handler.answer(401, b"", {"WWW-Authenticate": 'Basic realm="up"'})
        else:
            handler.answer(404 if data is None else 200, data or b"", {"Content-Type": "text/html"})

    up.every = answer


def config(admin, name):
    return admin.must("GET", f"/repositories/{name}")["repo"]


def names(admin, part):
    return [item["name"] for item in admin.must("GET", f"/repositories?q={part}")["items"]]


def result_of(admin, kind, url, repository=None, **credentials):
    body = {"type": kind, "repository": repository, "remotes": [{"url": url, **credentials}]}
    return admin.must("POST", "/remotes/test", body)["remotes"][0]


def fake_client(cli, name, script):
    path = pathlib.Path(cli.home, name)  # the home folder is first in PATH
    path.write_text(f"#!/bin/sh\n{script}\n", encoding="ascii")
    path.chmod(0o755)


# --- the test of an upstream ---


def test_each_problem_has_its_name(admin, up):
    up.files |= {"site/index.json": b"\n<!DOCTYPE html><html><script>", "other/index.json": b'{"a": 1}'}
    up.faults |= {"broken/index.json": up.status(500), "locked/index.json": up.status(401)}
    for path, problem in (
        ("site", "html"),
        ("other", "content"),
        ("none", "not_found"),
        ("broken", "server_error"),
        ("locked", "needs_credentials"),
    ):
        result = result_of(admin, "nuget", f"{up.url}/{path}")
        assert (result["status"], result["problem"], result["corrected"]) == ("failed", problem, False), (
            result
        )
    up.close()
    assert result_of(admin, "nuget", up.url)["problem"] == "unreachable"


def test_an_unknown_authority_is_a_problem_of_the_certificate(admin, tmp_path):
    subprocess.run([os.path.join(ROOT, "scripts/certs"), str(tmp_path), "1"], check=True)
    up = Upstream(cert=(f"{tmp_path}/node-1.pem", f"{tmp_path}/node-1.key"))
    try:
        result = result_of(admin, "npm", up.url.removeprefix("https://"))
    finally:
        up.close()
    assert (result["problem"], result["url"]) == ("certificate", up.url) and "ca_file" in result["message"]


def test_the_start_page_of_a_site_is_not_taken_for_its_index(admin, up):
    up.files |= {"": b'<html><a href="/help/">Help</a>', "simple/pip/": SIMPLE_PAGE + b" " * 300_000}
    result = result_of(admin, "pypi", up.url)
    assert (result["status"], result["url"], result["corrected"]) == ("ok", f"{up.url}/simple", True)


def test_a_stored_secret_goes_only_to_its_address(admin, up):
    lock(up)
    up.files["team/pip/"] = SIMPLE_PAGE
    remote = {"url": f"{up.url}/team/", "username": "robot", "password": SECRET}
    admin.must(
        "PUT",
        "/repositories/kept",
        {"repo": {"type": "pypi-proxy", "storage": "default", "remotes": [remote]}},
    )
    masked = {"username": "robot", "password": config(admin, "kept")["remotes"][0]["password"]}
    assert result_of(admin, "pypi", remote["url"], "kept", **masked)["status"] == "ok"
    for url, repository, more in (
        (f"{up.url}/other", "kept", {}),
        (remote["url"], None, {}),
        (remote["url"], "kept", {"auth_host": "auth.example"}),
    ):
        result = result_of(admin, "pypi", url, repository, **masked, **more)
        assert result["status"] == "failed" and "again" in result["message"], result
    assert [path for _, path, headers in up.log if "Authorization" in headers] == ["team/pip/"] * 2

    admin.must(
        "PUT", "/roles/maker", {"permissions": {"api_repository_permissions": ["create"], "*": ["read"]}}
    )
    admin.must("PUT", "/users/maker", {"pass": PASSWORD, "roles": ["maker"]})
    maker = type(admin)(admin.node, user="maker", password=PASSWORD)
    assert (
        maker.api("POST", "/remotes/test", {"repository": "kept", "remotes": [remote | masked]}).status == 403
    )


# --- repo create ---


def test_create_changes_only_the_given_keys(cli, admin):
    cli(
        "repo",
        "create",
        "libs",
        "npm",
        "--set",
        "quota=1000000",
        "--set",
        "keep_deleted=14d",
        "--unset",
        "retention",
    )
    cli("repo", "create", "libs", "npm", "--description", "ours", "--unset", "keep_deleted")
    expected = {"type": "npm", "storage": "default", "quota": 1000000, "description": "ours"}
    assert config(admin, "libs") == expected
    cli("repo", "create", "libs", "pypi", code=FAILED)
    cli("repo", "create", "libs", "npm", "--set", "colour=red", code=FAILED)
    cli("repo", "create", "libs", "npm", "--set", "quota", code=USAGE)
    assert config(admin, "libs") == expected
    cli("repo", "create", "libs", "pypi", "--replace")
    assert config(admin, "libs") == {"type": "pypi", "storage": "default"}


def test_create_corrects_the_address_and_keeps_the_password(cli, admin, up):
    lock(up)
    up.files["simple/pip/"] = SIMPLE_PAGE
    create = ("repo", "create", "mirror", "pypi-proxy")
    cli(*create, "--remote", up.url.replace("://", f"://robot:{SECRET}@"), "--set", "cache.negative.ttl=1h")
    assert f"is {up.url}/simple" in cli.err and SECRET not in cli.err
    before = config(admin, "mirror")
    cli(*create, "--remote", f"{up.url}/simple/", "--set", "cache.metadata.ttl=2h")
    assert cli.err.splitlines() == ["Updated the repository 'mirror'.", '  + cache.metadata.ttl: "2h"']
    assert config(admin, "mirror") == before | {
        "cache": {"negative": {"ttl": "1h"}, "metadata": {"ttl": "2h"}}
    }
    assert admin.repo("GET", "/mirror/simple/pip/").status == 200
    cli(
        *create,
        "--remote",
        f"{up.url}/simple",
        "--remote-user",
        "robot",
        env={"PANTERA_REMOTE_PASS": "wrong"},
    )
    assert "rejected the username or password" in cli.err


# --- repo quickstart ---


def test_quickstart_asks_the_local_client_once(node, admin, up, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}")
    fake_client(cli, "npm", f"echo {up.url.replace('://', '://me:personal@')}/")
    out = cli("repo", "quickstart", "NPM", "--user", USER, "--pass-stdin", stdin=PASSWORD + "\n")
    assert "created npm-proxy" in out and "personal" not in cli.err
    assert config(admin, "npm-proxy")["remotes"] == [{"url": up.url}]
    assert config(admin, "npm")["upload_to"] == "npm-hosted"
    assert f":{node.port}/npm/" in (tmp_path / ".npmrc").read_text()
    fake_client(cli, "npm", "exit 1")
    assert "found npm-proxy" in cli("repo", "quickstart", "npm", "--no-setup")
    rows = admin.must("GET", "/audit?action=repo.quickstart")["items"]
    assert [sorted(row["after"]) for row in rows if row["resource"] == "npm"] == [
        ["npm", "npm-hosted", "npm-proxy"]
    ]


def test_quickstart_creates_all_or_nothing(cli, admin, node, up):
    def start(name, url, *more, **kw):
        return cli("repo", "quickstart", "npm", "--no-setup", "--name", name, "--remote", url, *more, **kw)

    cli("repo", "create", "taken", "file")
    start("taken", up.url, code=FAILED)
    assert "is of type file" in cli.err and names(admin, "taken") == ["taken"]
    start("loop", f"http://127.0.0.1:{node.port}/loop/", "--force", code=FAILED)
    assert "the new group itself" in cli.err
    lock(up)
    start("locked", up.url, code=FAILED)
    assert "requires credentials" in cli.err and not names(admin, "locked")
    start("locked", up.url, "--remote-user", "robot", env={"PANTERA_REMOTE_PASS": SECRET})
    assert len(names(admin, "locked")) == 3
    start("locked", f"{up.url}/other", "--force", code=FAILED)
    assert "already exists without the upstream" in cli.err


def test_a_preset_stands_for_an_upstream(cli, admin, up):
    cli("preset", "put", "office", "go", up.url, "--description", "ours")
    assert cli.json("preset", "list") == [
        {"name": "office", "format": "go", "url": up.url, "description": "ours"}
    ]
    fake_client(cli, "go", "echo see http://manual.example; exit 1")
    cli("repo", "quickstart", "go", code=USAGE)
    assert "go env GOPROXY" in cli.err and "--preset 'office'" in cli.err
    cli("repo", "quickstart", "gem", "--preset", "office", code=FAILED)
    made = cli.json("repo", "quickstart", "go", "--preset", "office")
    assert made["remotes"][0]["status"] == "unverified" and config(admin, "go-proxy")["remotes"] == [
        {"url": up.url}
    ]
    cli("preset", "delete", "office")
    assert cli.json("preset", "list") == []


def test_built_in_presets_are_offered_and_can_be_overridden(cli, admin, up):
    built_in = cli.json("api", "/presets")["built_in"]
    assert {"docker-hub", "github", "quay", "google-maven", "gradle-plugins"} <= {p["name"] for p in built_in}
    listed = cli("preset", "list")
    assert all(preset["url"].startswith("https://") and preset["url"] in listed for preset in built_in)
    cli("repo", "quickstart", "terraform", code=USAGE)
    assert "--preset 'opentofu'" in cli.err and "docker-hub" not in cli.err
    cli("repo", "quickstart", "terraform", "--preset", "google-maven", code=FAILED)
    assert "is for " in cli.err
    cli("preset", "put", "nodejs", "file", up.url)
    cli("repo", "quickstart", "file", "--name", "node", "--preset", "nodejs", "--force", "--no-setup")
    assert config(admin, "node-proxy")["remotes"] == [{"url": up.url}]
    cli("preset", "delete", "nodejs")


@pytest.mark.long
def test_the_real_npm_installs_and_publishes_after_a_quickstart(node, admin, up, tmp_path):
    data = tgz("ms", "1.0.0")
    packument = document("ms", "1.0.0", data)
    packument["versions"]["1.0.0"]["dist"]["tarball"] = f"{up.url}/ms/-/ms-1.0.0.tgz"
    up.files |= {"ms": json.dumps(packument).encode(), "ms/-/ms-1.0.0.tgz": data}
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()
    (tmp_path / ".npmrc").write_text(f"registry={up.url}\n")
    (tmp_path / "package.json").write_text('{"name": "app", "version": "1.0.0", "files": []}')
    plain = cli.environment
    cli.environment = lambda extra: {
        k: v for k, v in plain(extra).items() if not k.lower().startswith("npm_")
    }

    def npm(*words):
        subprocess.run([shutil.which("npm"), *words], env=cli.environment({}), cwd=tmp_path, check=True)

    cli("repo", "quickstart", "npm", "--name", "real", "--publish")
    npm("install", "--no-audit", "ms")
    npm("publish")
    npm("deprecate", "app@1.0.0", "old")
    assert "ms" in cli("package", "list", "real-proxy")
    assert admin.repo("GET", "/real-hosted/app").json()["versions"]["1.0.0"]["deprecated"] == "old"


CONFIGURED = "https://mirror.example/some-path/of-ours"
# The program, and the file in the home folder that makes it use that registry.
CLIENTS = {
    "npm": ("npm", ".npmrc", f"registry={CONFIGURED}"),
    "pypi": ("pip", ".config/pip/pip.conf", f"[global]\nindex-url = {CONFIGURED}"),
    "go": ("go", ".config/go/env", f"GOPROXY={CONFIGURED},direct"),
    "gem": ("gem", ".gemrc", f":sources:\n- {CONFIGURED}"),
    "cargo": (
        "grep",
        ".cargo/config.toml",
        f'# index = "sparse+https://old.example"\n[registries.x]\nindex = "sparse+{CONFIGURED}/"',
    ),
    "php": (
        "composer",
        ".composer/config.json",
        json.dumps({"repositories": {"x": {"type": "composer", "url": CONFIGURED}}}),
    ),
    "conda": ("micromamba", ".condarc", f"channels: [{CONFIGURED}]"),
}


@pytest.mark.long
@pytest.mark.parametrize("kind", CLIENTS)
def test_the_command_of_a_format_prints_the_registry_of_its_real_client(admin, tmp_path, kind):
    program, file, text = CLIENTS[kind]
    assert shutil.which(program)
    (tmp_path / file).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / file).write_text(text + "\n")
    commands = {row["format"]: row["upstream_command"] for row in admin.must("GET", "/quickstart")["formats"]}
    out = subprocess.run(
        ["sh", "-c", commands[kind]],
        env={"HOME": str(tmp_path), "PATH": os.environ["PATH"]},
        cwd=tmp_path,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    assert re.search(r"https?://\S+", out)[0].startswith(CONFIGURED), out


@pytest.mark.long
def test_skopeo_pushes_a_layer_that_another_member_has_through_the_group(cli, admin, node):
    cli("repo", "create", "base", "docker")
    cli("repo", "create", "own", "docker")
    cli(
        "repo",
        "create",
        "images",
        "docker-group",
        "--member",
        "base",
        "--member",
        "own",
        "--upload-to",
        "own",
    )
    settings = push_blob(admin, "base/app", b"{}") | {"mediaType": "application/vnd.oci.image.config.v1+json"}
    image = manifest(settings, [push_blob(admin, "base/app", gzip.compress(b"layer"))])
    assert admin.repo("PUT", "/v2/base/app/manifests/1", image, {"Content-Type": OCI_MANIFEST}).status == 201
    registry, login = f"docker://127.0.0.1:{node.port}", f"{USER}:{PASSWORD}"
    options = [
        "--src-tls-verify=false",
        "--dest-tls-verify=false",
        "--src-creds",
        login,
        "--dest-creds",
        login,
    ]
    subprocess.run(
        [
            "skopeo",
            "--insecure-policy",
            "copy",
            *options,
            f"{registry}/base/app:1",
            f"{registry}/images/app:2",
        ],
        env=cli.environment({}),
        check=True,
    )
    assert admin.repo("GET", "/v2/own/app/tags/list").json()["tags"] == ["2"]
