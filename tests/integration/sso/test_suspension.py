# SPDX-License-Identifier: Apache-2.0
"""By default, a month without a sign-in at the provider suspends a person's tokens, after warnings."""

import contextlib
import json

import pytest

from command_line import Cli, admin_cli
from fake_clock import Clock
from pantera import Client, wait_until
from scim_company import Person, company_at


@pytest.fixture(name="stack")
def _stack():
    with contextlib.ExitStack() as stack:
        yield stack


def hire(company, name):
    """Returns a client with the person's token, which lasts for 90 days."""
    session = company.sign_in(Person(name, name))
    token = session.must("POST", "/auth/token/generate", {"expiry_days": 90})["token"]
    return Client(company.node, token=token)


def configure(node, period):
    admin = node.client()
    (oidc,) = [row for row in admin.must("GET", "/auth-providers")["providers"] if row["type"] == "oidc"]
    config = {
        key: value for key, value in (oidc["config"] | {"reauthenticate-after": period}).items() if value
    }
    admin.must("PUT", f"/auth-providers/{oidc['id']}/config", config)


def token_check(node):
    cli = admin_cli(node)
    process = cli.start("status", "--json")
    checks = json.loads(process.communicate()[0])["checks"]
    return next(check for check in checks if check["name"] == "tokens")


def test_tokens_are_announced_suspended_and_revived(make_cluster, stack, tmp_path):
    clock = Clock(tmp_path)
    nodes = make_cluster(
        config={"dashboard": {"interval": "100ms"}}, prepare=lambda node: node.env.update(clock.env)
    ).nodes
    company = stack.enter_context(company_at(nodes[0]))
    company.admin.put_repo("files")
    company.admin.put("/files/a", b"a")
    company.admin.must("PUT", "/repositories/npms", {"repo": {"type": "npm", "storage": "default"}})
    ada, admin = hire(company, "ada"), nodes[1].client()
    local = Client(
        nodes[0], token=company.admin.must("POST", "/auth/token/generate", {"expiry_days": 90})["token"]
    )

    clock.set("+22d")
    assert "Warning" not in ada.get("/files/a").headers
    assert token_check(nodes[2])["state"] == "ok"

    clock.set("+23d")
    for node in nodes:
        assert "will be suspended" in ada.at(node).get("/files/a").headers["Warning"]
        assert "will be suspended" in ada.at(node).get("/npms/-/ping").headers["npm-notice"]
    cli = Cli(tmp_path / "ada", f"http://127.0.0.1:{nodes[0].api_port}")
    (token, *_) = cli.json("token", "list", env={"PANTERA_TOKEN": ada.authorization.split()[1]})
    assert "will be suspended" in cli.err and not token["suspended"]
    wait_until("the warning", lambda: token_check(nodes[2])["state"] == "warning")
    assert "ada" in str(token_check(nodes[2]))

    clock.set("+31d")
    assert all(b"suspended" in ada.at(node).get("/files/a", 401).body for node in nodes)
    assert "suspended" in ada.get("/npms/a", 401).headers["npm-notice"]
    assert admin_cli(nodes[2]).json("token", "show", token["id"])["state"] == "suspended"
    local.get("/files/a")
    assert [(row["user"], row["suspended"]) for row in admin_cli(nodes[2]).json("token", "suspensions")] == [
        ("ada", True)
    ]
    wait_until("the sender", lambda: "suspended" in str(admin.must("GET", "/rejected-tokens")))
    for period, status in (("never", 200), ("60d", 200), ("10d", 401), (None, 401)):
        configure(nodes[0], period)
        assert {ada.at(node).repo("GET", "/files/a").status for node in nodes} == {status}, period

    company.days_ahead = 31
    company.sign_in(Person("ada", "ada"))
    assert all("Warning" not in ada.at(node).get("/files/a").headers for node in nodes)


def test_users_keep_their_deadline_when_the_provider_is_deleted(make_node, stack, tmp_path):
    clock = Clock(tmp_path)
    node = make_node({}, clock.env)
    company = stack.enter_context(company_at(node))
    ada, admin = hire(company, "ada"), node.client()
    configure(node, "40d")
    (oidc,) = [row for row in admin.must("GET", "/auth-providers")["providers"] if row["type"] == "oidc"]
    admin.must("DELETE", f"/auth-providers/{oidc['id']}")

    for days, status in ((39, 200), (41, 401)):
        clock.set(f"+{days}d")
        assert ada.api("GET", "/auth/me").status == status, days
        assert [row["user"] for row in admin_cli(node).json("token", "suspensions")] == ["ada"]

    config = oidc["config"] | {"client-secret": "secret"}
    admin.must("POST", "/auth-providers", {"type": "oidc", "config": config})
    assert ada.api("GET", "/auth/me").status == 401
    company.days_ahead = 41
    company.sign_in(Person("ada", "ada"))
    ada.must("GET", "/auth/me")
