# SPDX-License-Identifier: Apache-2.0
"""`pantera status` reports planted problems, and admits what it could not check."""
import json
import shutil

import pytest

from command_line import OK, SIGN_IN, Cli
from pantera import wait_until

FOUND_FAILURE = 6


@pytest.fixture(name="server")
def _server(make_node):
    return make_node()


@pytest.fixture(name="cli")
def _cli(server, tmp_path):
    return Cli(tmp_path, f"http://127.0.0.1:{server.api_port}").login()


def states(cli):
    process = cli.start("status", "--json")
    found = {check["name"]: check["state"] for check in json.loads(process.communicate()[0])["checks"]}
    assert process.returncode == (FOUND_FAILURE if "failing" in found.values() else OK)
    return found


def test_states_follow_the_server(cli, server):
    expected = {"cluster": "ok", "backups": "warning", "writes": "ok", "repositories": "ok"}
    assert states(cli).items() >= expected.items() and cli("status").count("\n") < 24
    cli("storage", "put", "safe", "type=fs", f"path={cli.home}/safe")
    cli("backup", "create", "safe")
    assert "is on the same volume as the database" in cli("status")
    cli("repo", "create", "mirror", "file-proxy", "--remote", "http://127.0.0.1:1", "--no-test")
    server.admin().repo("GET", "/mirror/a")
    shutil.rmtree(f"{cli.home}/safe/backups")
    cli.start("backup", "verify", "safe").communicate()
    cli("read-only", "on")
    expected |= {"backups": "failing", "writes": "warning", "repositories": "failing", "jobs": "failing"}
    wait_until("the planted problems", lambda: states(cli).items() >= expected.items())


def test_a_disabled_webhook_is_no_failure(cli):
    cli("webhook", "put", "chat", "http://127.0.0.1:1/", "--event", "repository_changed")
    cli("repo", "create", "announced", "file")
    wait_until("the failure", lambda: states(cli)["webhooks"] == "failing")
    cli("webhook", "disable", "chat")
    assert states(cli)["webhooks"] == "ok"


def test_missing_permissions_are_not_good_news(cli):
    cli("service", "put", "ci", "--role", "reader")
    cli.variables["PANTERA_TOKEN"] = cli("service", "token", "ci").strip()
    found = states(cli)
    assert {found[name] for name in ("cluster", "storage", "certificates", "backups", "jobs")} == {"unknown"}
    shown = cli("status")
    assert "could not be completed" in shown and "All checks passed" not in shown
    cli("status", env={"PANTERA_TOKEN": "wrong"}, code=SIGN_IN)
