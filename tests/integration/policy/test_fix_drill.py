# SPDX-License-Identifier: Apache-2.0
"""An advisory breaks a build whose fix is in cooldown, and a webhook tells the operator what to run."""
import json
import subprocess

import pytest

from browser import use
from command_line import Cli
from moving_names import EXPIRED, date
from npm_clients import Home
from npm_kit import api_token, tgz
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import wait_until
from pinned_releases import offer_package
from upstream import Upstream
from webhook_receiver import Receiver

AGES = {"1.0.0": 90, "1.0.1": 1}  # in days
ADVISORY = osv_record("GHSA-aaaa-bbbb-cccc", "lib", "introduced 0, fixed 1.0.1", severity=CRITICAL)


@pytest.fixture(name="node")
def node_fixture(make_node):
    """The proxy "mirror" has a cooldown of a week, and rejects vulnerable versions."""
    node, up, versions = make_node(), Upstream(), {}
    for version in AGES:
        path = f"lib/-/lib-{version}.tgz"
        up.files[path] = tgz("lib", version)
        versions[version] = {"name": "lib", "version": version, "dist": {"tarball": f"{up.url}/{path}"}}
    up.files["lib"] = json.dumps({"name": "lib", "versions": versions, "dist-tags": {"latest": "1.0.1"},
                                  "time": {version: date(days) for version, days in AGES.items()}}).encode()
    offer_package(up, "tool", {"1.0.0": (date(0), {"optionalDependencies": {"tool-linux": "1.0.0"}})})
    offer_package(up, "tool-linux", {"1.0.0": (date(0), {})})
    node.admin().must("PUT", "/repositories/mirror", {"repo": {
        "type": "npm-proxy", "storage": "default", "remotes": [{"url": up.url}], "cache": EXPIRED,
        "cooldown": {"enabled": True, "duration": "7d"}, "advisories": {"refuse_from": "high"}}})
    yield node
    up.close()


def test_the_command_in_the_webhook_repairs_the_build(node, tmp_path):
    admin = node.admin()
    token = api_token(admin, "ci")
    operator = Cli(tmp_path / "operator", f"http://127.0.0.1:{node.api_port}").login()

    def build(name):
        """Returns the installed version, or None. Each build starts with an empty cache."""
        home = Home(tmp_path / name, f"http://127.0.0.1:{node.port}/mirror", token)
        project = tmp_path / name / "project"
        project.mkdir()
        (project / "package.json").write_text(json.dumps({"dependencies": {"lib": "^1.0.0"}}))
        result = subprocess.run(["npm", "install", "--no-audit"], cwd=project, env=home.env, timeout=120,
                                check=False)
        if result.returncode:
            return None
        return json.loads((project / "node_modules/lib/package.json").read_text())["version"]

    with Receiver() as chat:
        admin.must("PUT", "/webhooks/chat", {"url": chat.url, "events": ["fix_in_cooldown"]})
        assert build("before") == "1.0.0"
        import_records(admin, ADVISORY)
        assert build("broken") is None
        [event] = wait_until("the webhook", lambda: chat.taken)
    command = event["data"]["command"]
    assert command in operator("cooldown", "fixes")
    subprocess.run(command, shell=True, env=operator.environment({}), check=True, timeout=60)
    assert build("repaired") == "1.0.1"
    assert operator.json("cooldown", "fixes") == []


@pytest.mark.long
def test_the_console_shows_and_allows_the_fix(node, tmp_path):
    admin = node.admin()
    admin.get("/mirror/lib/-/lib-1.0.0.tgz")
    import_records(admin, ADVISORY)
    wait_until("the fix", lambda: admin.must("GET", "/cooldown/fixes")["items"])
    admin.must("POST", "/blocks", {"package": "npm:other@2.0.0", "reason": "INC-7"})
    use("fixes", [node], tmp_path, id=ADVISORY["id"])
    admin.get("/mirror/lib/-/lib-1.0.1.tgz")
    admin.get("/mirror/tool")
