# SPDX-License-Identifier: Apache-2.0
"""`pantera setup` and `pantera explain`. The real clients have only the files that were written."""
import json
import os
import re
import stat
import subprocess
import tomllib

import pytest

from pantera import PASSWORD, ROOT, Client
from command_line import FAILED, USAGE, Cli
from maven_kit import QUICK

import drivers

CARGO = '[package]\nname = "app"\nversion = "0.1.0"\nedition = "2021"\n' \
        '[dependencies]\nlib = {{ version = "1", registry = "{repo}" }}\n'
GRADLE = "apply plugin: 'java'\ndependencies {{ compile 'org.example:lib:1.0.0@jar' }}\n" \
         "task fetch {{ doLast {{ println configurations.compile.files }} }}\n"
OTHERS = ("PIP_", "NPM_", "CARGO_", "XDG_", "GO")  # variables that would change a client's configuration
# client: the driver that publishes, files of a project, a command, and what it prints
CLIENTS = {
    "npm": (drivers.Npm, {"package.json": "{{}}"},
            "npm view lib version --registry=http://127.0.0.1:{port}/{repo}/", "1.0.0"),
    "pip": (drivers.Pypi, {},
            "/usr/bin/python3 -m pip index versions lib -i http://127.0.0.1:{port}/{repo}/simple", "1.0.0"),
    "cargo": (drivers.Cargo, {"Cargo.toml": CARGO, "src/lib.rs": ""}, "cargo fetch", "Downloaded lib v1.0.0"),
    "composer": (drivers.Php, {}, "composer show --all {package}", "1.0.0"),
    "docker": (drivers.Docker, {},
               "skopeo list-tags --tls-verify=false docker://127.0.0.1:{port}/{repo}/lib", "1.0.0"),
    "gradle": (drivers.Maven, {"build.gradle": GRADLE},
               "gradle --no-daemon -q -g {home}/.gradle fetch", "lib-1.0.0.jar"),
    "go": (drivers.Go, {}, "go env GOPROXY", "127.0.0.1:{port}/{repo}"),
}


@pytest.fixture
def admin(make_node, tmp_path):
    admin = make_node().admin()
    admin.folder = str(tmp_path)
    return admin


def repository(admin, kind, name):
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name, "storage": "default"}})
    response = kind.publish(admin, name, kind.packages[0], "1.0.0")
    assert response.status < 300, response


def run(cli, command):
    """The output of a client that has no other configuration than the files in this home folder."""
    env = {k: v for k, v in os.environ.items() if not k.upper().startswith(OTHERS)}
    home = os.path.expanduser("~")
    env.update(HOME=cli.home, RUSTUP_HOME=os.environ.get("RUSTUP_HOME", f"{home}/.rustup"),
               COMPOSER_ALLOW_SUPERUSER="1", COMPOSER_NO_INTERACTION="1", GRADLE_OPTS=QUICK)
    r = subprocess.run(command.split(), cwd=f"{cli.home}/app", env=env, capture_output=True, text=True,
                       check=False, timeout=300)
    assert r.returncode == 0, r.stdout + r.stderr
    return r.stdout + r.stderr


@pytest.mark.parametrize("client", [pytest.param(name, marks=[pytest.mark.long] * (name == "gradle"))
                                    for name in CLIENTS])
def test_a_client_works_after_its_setup(admin, tmp_path, client):
    """Its token can read this repository and do nothing else."""
    driver, files, command, printed = CLIENTS[client]
    kind, port = driver(), admin.node.port
    repository(admin, kind, "libs")
    repository(admin, kind, "other")
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{admin.node.api_port}").login()
    for name, text in files.items():
        path = os.path.join(cli.home, "app", name)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text.format(repo="libs"))
    os.makedirs(f"{cli.home}/app", exist_ok=True)
    out = cli("setup", client, "libs")
    names = {"home": cli.home, "port": port, "repo": "libs", "package": kind.packages[0]}
    assert printed.format(**names) in run(cli, command.format(**names))
    for path in [line[6:] for line in out.splitlines() if line.startswith("wrote ")]:
        with open(path, encoding="utf-8") as f:
            if re.search("token|auth", f.read(), re.I) and not path.endswith("config.toml"):
                assert stat.S_IMODE(os.stat(path).st_mode) == 0o600
    tokens = admin.must("GET", "/auth/tokens")["tokens"]
    assert [t for t in tokens if t["label"].startswith(f"{client} on ")], tokens


def test_a_token_for_one_repository(admin):
    """It reads and publishes there; other repositories and the management API refuse it."""
    kind = drivers.File()
    repository(admin, kind, "libs")
    repository(admin, kind, "other")
    body = {"label": "ci", "repositories": {"libs": ["read"]}}
    reader = Client(admin.node, token=admin.must("POST", "/auth/token/generate", body)["token"])
    assert kind.download(reader, "libs", "lib", "1.0.0").status == 200
    assert kind.publish(reader, "libs", "lib", "1.1.0").status == 403
    assert kind.download(reader, "other", "lib", "1.0.0").status == 404
    assert reader.api("GET", "/users").status == 403
    assert reader.api("POST", "/auth/token/generate", {"label": "more"}).status == 403
    body["repositories"]["libs"].append("write")
    writer = Client(admin.node, token=admin.must("POST", "/auth/token/generate", body)["token"])
    assert kind.publish(writer, "libs", "lib", "1.1.0").status < 300
    for wrong in ({}, {"a b": ["read"]}, {"libs": []}, {"libs": ["everything"]}, {"a:b": ["read"]}):
        assert admin.api("POST", "/auth/token/generate", {"repositories": wrong}).status == 400, wrong


def test_setup_keeps_what_is_there(admin, tmp_path):
    """Other settings stay, a second run replaces the first, --print writes nothing."""
    repository(admin, drivers.Npm(), "libs")
    repository(admin, drivers.Maven(), "jars")
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{admin.node.api_port}").login()
    npmrc = os.path.join(cli.home, ".npmrc")
    assert "_authToken={token}" in cli("setup", "npm", "libs", "--print") and not os.path.exists(npmrc)
    with open(npmrc, "w", encoding="ascii") as f:
        f.write("fund = false\nregistry = https://elsewhere.example/\n")
    for _ in range(2):
        cli("setup", "npm", "libs", "--publish", "--expires", "3")
    with open(npmrc, encoding="ascii") as f:
        lines = f.read().splitlines()
    assert lines[:2] == ["fund = false", "registry = https://elsewhere.example/"] and len(lines) == 3
    cli("setup", "pip", "libs", code=USAGE)
    assert "npm" in cli.err
    cli("setup", "maven", "jars")
    with open(os.path.join(cli.home, ".m2/settings.xml"), "a", encoding="ascii") as f:
        f.write("<broken")
    before = len(admin.must("GET", "/auth/tokens")["tokens"])
    cli("setup", "maven", "jars", code=FAILED)
    assert "settings.xml" in cli.err and len(admin.must("GET", "/auth/tokens")["tokens"]) == before


def test_setup_knows_sections(admin, tmp_path):
    """A key goes into its own section, also if that is in the middle of the file; the rest stays."""
    admin.must("PUT", "/repositories/crates", {"repo": {"type": "cargo", "storage": "default"}})
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{admin.node.api_port}").login()
    path = os.path.join(cli.home, ".cargo/config.toml")
    os.makedirs(os.path.dirname(path))
    with open(path, "w", encoding="ascii") as f:
        f.write('[registry]\ndefault = "crates"\n\n# slow line\n[net]\nretry = 9')
    for _ in range(2):
        cli("setup", "cargo", "crates")
    with open(path, "rb") as f:
        text = f.read()
    assert b"# slow line" in text and tomllib.loads(text.decode()) == {
        "registry": {"default": "crates"},
        "net": {"retry": 9},
        "registries": {"crates": {"index": f"sparse+http://127.0.0.1:{admin.node.port}/crates/index/",
                                  "credential-provider": "cargo:token"}}}


def test_explain(admin, tmp_path):
    """What blocks a version, and --fix, which releases it; a user without the permission sees no fix."""
    kind = drivers.Npm()
    repository(admin, kind, "libs")
    token = admin.must("POST", "/auth/token/generate", {"label": "upstream"})["token"]
    remote = {"url": f"http://127.0.0.1:{admin.node.port}/libs", "token": token}
    admin.must("PUT", "/repositories/mirror", {"repo": {
        "type": "npm-proxy", "storage": "default", "remotes": [remote], "cooldown": {"enabled": True}}})
    admin.must("PUT", "/repositories/all", {"repo": {"type": "npm-group", "members": ["mirror"]}})
    admin.must("PUT", "/roles/all", {"permissions": {"all": ["read"]}})
    admin.must("PUT", "/users/ann", {"pass": PASSWORD, "roles": ["all"]})
    url = f"http://127.0.0.1:{admin.node.port}/all/{kind.file('lib', '1.0.0')}"
    server = f"http://127.0.0.1:{admin.node.api_port}"
    ann, cli = Cli(tmp_path / "ann", server).login("ann"), Cli(tmp_path / "home", server).login()
    told = ann("explain", url)
    assert "The response is 403" in told and "mirror" not in told and "--fix" not in told, told
    assert "allow this version in 'mirror'" in cli("explain", url)
    cli("explain", url, "--fix")
    assert "The response is 200" in cli("explain", url)
    assert "The response is 200" in cli("explain", "all", "lib")
    for odd in ("%2Fall%2F%25FF", "%2Fall%2Fx" + 200 * "%C3%BC", "%2Fall%2F" + 200 * "%C3%BC"):
        assert 400 <= admin.must("GET", f"/explain?url={odd}")["status"] < 500, odd
    assert json.loads(cli("explain", "/nowhere/x", "--json"))["status"] == 404


def test_a_fix_deletes_only_what_was_missing(admin, tmp_path):
    """A proxy remembers that upstream did not have a file. --fix forgets that, and keeps what is cached."""
    kind = drivers.File()
    repository(admin, kind, "libs")
    token = admin.must("POST", "/auth/token/generate", {"label": "upstream"})["token"]
    remote = {"url": f"http://127.0.0.1:{admin.node.port}/libs", "token": token}
    admin.must("PUT", "/repositories/mirror", {"repo": {"type": "file-proxy", "storage": "default",
                                                        "remotes": [remote]}})
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{admin.node.api_port}").login()
    name = kind.packages[0]
    assert kind.download(admin, "mirror", name, "1.0.0").status == 200
    assert kind.download(admin, "mirror", name, "1.1.0").status == 404
    assert kind.publish(admin, "libs", name, "1.1.0").status < 300
    url = f"/mirror/{kind.file(name, '1.1.0')}"
    told = cli("explain", url)
    assert "negative cache" in told and "The response is 404" in told, told
    cli("explain", url, "--fix")
    assert kind.download(admin, "mirror", name, "1.1.0").status == 200
    assert "has 'lib" in cli("explain", f"/mirror/{kind.file(name, '1.0.0')}")
