# SPDX-License-Identifier: Apache-2.0
"""`pantera allow` and `pantera exception`, and the older commands that they replace."""

import pytest

from command_line import FAILED, NOT_FOUND, USAGE, Cli
from moving_names import NpmLatest

FILE = "lib/-/lib-1.0.0.tgz"


@pytest.fixture(name="cli")
def cli_fixture(bench, tmp_path):
    return Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()


@pytest.fixture(name="lib")
def lib_fixture(bench):
    """Version 1.0.0 is in cooldown."""
    lib = NpmLatest(bench)
    lib.publish(1)
    lib.get(FILE, 403)
    return lib


def only_exception(cli, lib):
    [exception] = cli.json("exception", "list", "--search", lib.proxy)
    return exception


@pytest.mark.parametrize("subject", [("lib", "1.0.0"), ("lib@1.0.0",), ("l*",)])
def test_an_exception_is_made_listed_and_removed(cli, lib, subject):
    told = cli("allow", *subject, "--repo", lib.proxy, "--reason", "urgent fix", "--expires", "1d")
    assert f"in '{lib.proxy}'. This overrides the cooldown, but not blocks" in told
    lib.get(FILE)
    exception = only_exception(cli, lib)
    line = cli("exception", "list", "--search", lib.proxy).splitlines()[1]
    assert line.split()[0] == exception["id"]
    assert line.split()[-6:] == [lib.proxy, "cooldown", "admin", exception["expires"], "urgent", "fix"]
    assert cli.json("exception", "show", exception["id"]) == exception
    cli("exception", "remove", exception["id"])
    lib.get(FILE, 403)
    cli("exception", "remove", exception["id"], code=NOT_FOUND)


def test_a_block_is_overridden_only_on_request(cli, lib):
    lib.block("1.0.0")
    words = ("allow", "lib", "1.0.0", "--repo", lib.proxy)
    cli(*words, code=USAGE)
    assert "--reason is required" in cli.err
    cli(*words, "--reason", "research", code=FAILED)
    assert "add --override-blocks" in cli.err
    lib.get(FILE, 403)
    assert "current blocks" in cli(*words, "--reason", "research", "--override-blocks")
    lib.get(FILE)
    assert "block " in cli("exception", "list", "--search", lib.proxy)


def test_explain_does_not_override_a_block(cli, lib):
    lib.block("1.0.0")
    process = cli.start("explain", lib.proxy, "lib@1.0.0", "--fix")
    errors = process.communicate(timeout=60)[1]
    assert process.returncode == FAILED and "--override-blocks" in errors
    lib.get(FILE, 403)


@pytest.mark.parametrize("subject", [("CVE-2026-1234",), ("DSA-1234-1", "--finding")])
def test_an_advisory_does_not_override_the_cooldown(cli, lib, subject):
    assert cli.json("allow", *subject, "--repo", lib.proxy, "--reason", "not reachable")["kind"] == "advisory"
    assert only_exception(cli, lib)["overrides"] == {"cooldown": False, "blocks": [], "advisory": subject[0]}
    lib.get(FILE, 403)
