# SPDX-License-Identifier: Apache-2.0
"""`create`, `show`, `ls` and `rm` on a real node. test_cli_usage.py checks that every noun has them."""

import pytest

from command_line import FAILED, NOT_FOUND, Cli
from npm_kit import tgz

# The arguments of `create`, and the field of the list that identifies the object.
OBJECTS = {
    "repo": ("thing npm", "name"),
    "preset": ("thing npm https://upstream.example", "name"),
    "user": ("thing", "name"),
    "role": ("thing libs=read", "name"),
    "token": ("thing", "id"),
    "service": ("thing", "name"),
    "webhook": ("thing http://127.0.0.1:1/hook --event artifact_published", "name"),
    "provider": ("oidc issuer=http://127.0.0.1:1 client-id=a client-secret=b", "id"),
    "storage": ("thing type=fs path={home}/store", "name"),
    "rate": ("admin 6000", "account"),
    "block": ("npm:thing --reason test", "id"),
    "exception": ("other --reason test", "id"),
}


@pytest.fixture(name="cli")
def _cli(make_node, tmp_path):
    cli = Cli(tmp_path, f"http://127.0.0.1:{make_node().api_port}").login()
    cli.variables["PANTERA_NEW_PASS"] = "a long new password"
    return cli


@pytest.mark.long
def test_each_kind_of_object_is_created_shown_listed_and_deleted(cli):
    for noun, (arguments, key) in OBJECTS.items():
        before = {str(row[key]) for row in cli.json(noun, "ls")}
        cli(noun, "create", *arguments.format(home=cli.home).split())
        [name] = {str(row[key]) for row in cli.json(noun, "list")} - before
        assert cli.json(noun, "show", name), noun
        cli(noun, "rm", name)
        assert {str(row[key]) for row in cli.json(noun, "ls")} == before, noun
        if noun != "token":  # a revoked token can still be looked up
            cli(noun, "show", name, code=NOT_FOUND)
    [session] = cli.json("session", "ls")
    assert cli.json("session", "show", session["id"])["id"] == session["id"]


@pytest.mark.long
def test_create_does_not_replace_what_put_would(cli):
    for noun in ("preset", "role", "service", "webhook", "storage"):
        arguments = OBJECTS[noun][0].format(home=cli.home).split()
        cli(noun, "create", *arguments)
        cli(noun, "create", *arguments, code=FAILED)
        assert "use `put`" in cli.err
        cli(noun, "put", *arguments)


@pytest.mark.long
def test_lists_show_addresses_and_descriptions(cli, tmp_path):
    assert cli.at_terminal("repo", "create", "libs", "npm") == (0, "Created the repository 'libs'.\r\n")
    [row] = [line.split() for line in cli("repo", "ls").splitlines() if line.startswith("libs")]
    assert row[2].startswith("http://") and row[2].rstrip("/").endswith("/libs")
    (tmp_path / "lib.tgz").write_bytes(tgz("lib", "1.0.0", description="Pads \x1b[2Jstrings"))
    cli("package", "create", "libs", "lib.tgz")
    for version in ([], ["1.0.0"]):
        shown = cli("package", "show", "libs", "lib", *version)
        assert "[2Jstrings" in shown and "\x1b" not in shown
    assert cli.json("file", "show", "libs", "lib/-/lib-1.0.0.tgz")


def test_a_language_or_client_suggests_its_format(cli):
    cli("repo", "create", "wheels", "python-proxy", code=FAILED)
    assert "Did you mean 'pypi-proxy'?" in cli.err
    for typed, meant in (("python", "pypi"), ("apt", "deb"), ("mavn", "maven")):
        cli("repo", "quickstart", typed, code=FAILED)
        assert f"Did you mean '{meant}'?" in cli.err
