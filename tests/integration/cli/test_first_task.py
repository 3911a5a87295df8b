# SPDX-License-Identifier: Apache-2.0
"""The README's first task behind a private mirror, its repetition, and `pantera setup --undo`."""

import contextlib
import json
import pathlib
import shutil
import signal
import subprocess

import pytest

from command_line import FAILED, SIGN_IN, USAGE, Cli
from npm_kit import document, tgz
from pantera import PASSWORD, ROOT, binary, wait_until
from upstream import Upstream

TOOLS = ("cat", "getent", "grep", "sed", "tr")
OWN_ENTRY = "unused.example"  # a list replaces the default, which would allow all of loopback
FAKE_NPM = """#!/bin/sh
[ "$2" = get ] && sed -n 's/^registry=//p' "$HOME/.npmrc" || cat "$HOME/.npmrc"
"""


@pytest.fixture(name="mirror")
def _mirror():
    with contextlib.closing(Upstream()) as mirror:
        data = tgz("ms", "1.0.0")
        packument = document("ms", "1.0.0", data)
        packument["versions"]["1.0.0"]["dist"]["tarball"] = f"{mirror.url}/ms/-/ms-1.0.0.tgz"
        mirror.files |= {"ms": json.dumps(packument).encode(), "ms/-/ms-1.0.0.tgz": data}
        yield mirror


def trial(make_node, tmp_path, npm=None):
    """A node with the arguments of scripts/run, on a machine whose only client is npm."""
    programs, home = tmp_path / "bin", tmp_path / "home"
    programs.mkdir()
    for tool in (*TOOLS, "node") if npm else TOOLS:
        (programs / tool).symlink_to(shutil.which(tool))
    option = pathlib.Path(ROOT, "scripts/run").read_text().split('panterad" ')[1].split()[0]
    scripts = {"panterad": f'#!/bin/sh\nexec {binary()} {option} "$@"\n',
               "npm": f'#!/bin/sh\nexec {npm} "$@"\n' if npm else FAKE_NPM}
    for name, text in scripts.items():
        (programs / name).write_text(text)
        (programs / name).chmod(0o755)
    variables = {"HOME": str(home), "PATH": str(programs), "XDG_CONFIG_HOME": str(home / ".config"),
                 "CARGO_HOME": str(home)}
    node = make_node({"http_client": {"allow_upstreams": [OWN_ENTRY]}}, env=variables, start=False)
    node.program = str(programs / "panterad")
    cli = Cli(home, f"http://127.0.0.1:{node.api_port}")
    cli.variables = variables
    return node, cli, home


def allowed(node):
    return set(node.admin().must("GET", "/settings")["http_client"]["allow_upstreams"]) - {OWN_ENTRY}


@pytest.mark.parametrize("real", [False, pytest.param(True, marks=pytest.mark.long)])
def test_the_first_task_works_twice_and_can_be_undone(make_node, tmp_path, mirror, real):
    node, cli, home = trial(make_node, tmp_path, shutil.which("npm") if real else None)
    original = f"# mine\nregistry={mirror.url}/\naudit=false\nupdate-notifier=false\n"
    (home / ".npmrc").write_text(original)
    (home / ".npmrc").chmod(0o644)
    for attempt in ("first", "second"):
        node.start()
        assert f"your package clients use: 127.0.0.1:{mirror.port}\n".encode() in node.log(node.log_at)
        assert allowed(node) == {f"127.0.0.1:{mirror.port}"}
        formats = node.admin().must("GET", "/quickstart")["formats"]
        assert [row["suggested_url"] for row in formats if "suggested_url" in row] == [f"{mirror.url}/"]
        cli("repo", "quickstart", "npm", "--pass-stdin", stdin=PASSWORD + "\n")
        assert f"Using {mirror.url}/ as the upstream" in cli.err
        assert ("no longer valid" in cli.err) == (attempt == "second")
        if real:
            command = ["npm", "install", "--prefix", attempt, "--cache", f"{attempt}/cache", "ms"]
            subprocess.run(command, env=cli.variables, cwd=home, check=True)
        else:
            node.admin().get("/npm/ms/-/ms-1.0.0.tgz")
        assert "ms" in cli("package", "list", "npm-proxy")
        node.stop()
        node.wipe()
    assert "Restored" in cli("setup", "--undo")
    assert (home / ".npmrc").read_text() == original and (home / ".npmrc").stat().st_mode & 0o777 == 0o644


@pytest.mark.long
def test_other_clients_are_asked_but_pantera_is_never_allowed(make_node, tmp_path):
    """The node only lists these addresses. It connects to none of them."""
    node, cli, home = trial(make_node, tmp_path)
    own = f"http://localhost:{node.port}/npm/"
    (home / ".npmrc").write_text(f"registry={own}\n@a:registry=http://127.0.0.1:11\n")
    (home / "config.toml").write_text('registry = "sparse+http://me:hunter2@127.0.0.1:12/index/"\n')
    (home / ".m2").mkdir()
    settings = "<!--\n<url>http://127.0.0.1:14</url> -->\r\n<url>\nhttp://[::1]:13</url>"
    (home / ".m2/settings.xml").write_text(settings)
    assert allowed(node.start()) == {"127.0.0.1:11", "127.0.0.1:12", "[::1]:13"}
    assert b"hunter2" not in node.log()
    cli.variables["PANTERA_REPO_URL"] = f"http://127.0.0.1:{node.port}"
    cli.login()("repo", "quickstart", "npm", code=USAGE)
    assert "cannot use itself as an upstream" in cli.err


@pytest.mark.long
def test_the_mirror_that_maven_has_built_in_is_not_an_upstream(make_node, tmp_path, mirror):
    """Maven 3.8.1 and later print this when the user has no mirror."""
    node, cli, _ = trial(make_node, tmp_path)
    node.config["http_client"] = {"allow_upstreams": ["127.0.0.1"]}
    node.start()
    (tmp_path / "bin/mvn").write_text(
        f'#!/bin/sh\ncase "$*" in *mirrors*) printf http://0.0.0.0/ ;; *) printf {mirror.url}/ ;; esac\n'
    )
    (tmp_path / "bin/mvn").chmod(0o755)
    cli.login()("repo", "quickstart", "maven")
    assert f"Using {mirror.url}/ as the upstream" in cli.err


@pytest.mark.long
def test_a_failed_sign_in_says_how_to_be_another_user(make_node, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{make_node().api_port}")
    cli("login", "--pass-stdin", stdin="the password of bob\n", code=SIGN_IN)
    assert "--user NAME" in cli.err


@pytest.mark.parametrize("single_port", [False, True])
def test_an_upload_without_a_repository_never_succeeds(make_node, single_port):
    admin = make_node({"single_port": single_port}).admin()
    for path in ("/", "/?:action=file_upload", "//", "/console/", "/api/", "/api/v1/", "/v2/", "/.ready"):
        for method in ("POST", "PUT"):
            assert admin.repo(method, path, b"a package").status >= 400, (method, path)
    assert admin.repo("OPTIONS", "/").status < 400


@pytest.mark.long
def test_an_empty_allow_list_allows_no_registry_of_a_client(make_node, tmp_path):
    node, _, home = trial(make_node, tmp_path)
    (home / ".npmrc").write_text("registry=http://127.0.0.1:11\n")
    assert allowed(node.start()) == {"127.0.0.1:11"}
    node.config["http_client"]["allow_upstreams"] = []
    pathlib.Path(node.dir, "pantera.yml").write_text(json.dumps({"meta": node.config}))
    node.signal(signal.SIGHUP)
    wait_until("the list is reloaded", lambda: not allowed(node))
    node.stop()
    assert not allowed(node.start()) and b"your package clients" not in node.log(node.log_at)


@pytest.fixture(name="cli")
def _cli(make_node, tmp_path):
    node = make_node()
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()
    for kind in ("npm", "pypi"):
        cli("repo", "create", kind, f"{kind}-proxy", "--remote", "http://127.0.0.1:1", "--no-test")
    return cli


@pytest.mark.long
def test_undo_keeps_later_edits(cli, tmp_path):
    npmrc, pip = tmp_path / ".npmrc", tmp_path / ".config/pip/pip.conf"
    npmrc.write_bytes(b"registry=https://old.example/\r\n; J\xfcrgen\r\n")
    cli("setup", "npm", "npm")
    npmrc.write_bytes(npmrc.read_bytes() + b"fund=false\r\n")
    cli("setup", "npm", "npm")
    cli("setup", "pip", "pypi")
    assert len(cli.json("setup", "--undo", "npm")["token_ids"]) == 2
    assert npmrc.read_bytes() == b"registry=https://old.example/\r\n; J\xfcrgen\r\nfund=false\r\n"

    edited = pip.read_text() + "timeout = 60\n"
    pip.write_text(edited)
    code, shown = cli.at_terminal("setup", "--undo")
    assert code == FAILED and f"{pip} was edited after setup" in shown and pip.read_text() == edited
    assert not (tmp_path / ".netrc").exists()
    assert f"{pip}.pantera-1.bak" in cli("setup", "--undo", "--force")
    assert pathlib.Path(f"{pip}.pantera-1.bak").read_text() == edited and not pip.exists()
    cli("setup", "--undo")
    assert "nothing to undo" in cli.err


@pytest.mark.long
def test_undo_leaves_a_registry_that_the_user_has_chosen_since(cli, tmp_path):
    cli("setup", "npm", "npm")
    (tmp_path / ".npmrc").write_text("registry=https://new.example/\n")
    cli("setup", "--undo", code=FAILED)
    assert (tmp_path / ".npmrc").read_text() == "registry=https://new.example/\n"


def test_a_setting_that_is_given_as_an_option_names_its_variable():
    done = subprocess.run([binary(), "--port", "9000"], capture_output=True, text=True, check=False)
    assert done.returncode == USAGE and "Set PANTERA_PORT" in done.stderr
