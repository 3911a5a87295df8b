# SPDX-License-Identifier: Apache-2.0
"""What people type has the effect that they expect, or is refused with the reason: in every field."""
import codecs
import contextlib
import datetime
import json
import os
import pty
import sqlite3
import subprocess
import time

import pytest

from backups import run_retention
from command_line import FAILED, USAGE, Cli
from pantera import binary, wait_until

FILES = {"type": "file", "storage": "default"}
NOWHERE = [{"url": "http://127.0.0.1:1/"}]
UNDERSTOOD = {"duration": ("2 Days", "2d"), "bytes": ("1.5 GB", 1500000000), "switch": ("TRUE", True)}
AMBIGUOUS = {"duration": ("6M", "months or minutes"), "bytes": ("10G", "10GiB")}


@pytest.fixture(name="cli")
def cli_fixture(admin, tmp_path):
    return Cli(tmp_path, f"http://127.0.0.1:{admin.node.api_port}").login()


def nested(key, value):
    for part in reversed(key.split(".")):
        value = {part: value}
    return value


def days_until(text):
    return round((datetime.datetime.fromisoformat(text).timestamp() - time.time()) / 86400)


NEEDED_BY = {"protect_immutable_tags": {"write_policy": "once"}, "build_cache": {"quota": 10**9}}


def fields_of_all_types(admin):
    """Each key once, with the smallest configuration that can have it."""
    seen = set()
    for kind in admin.must("GET", "/repository-types")["types"]:
        base = {"type": kind, "storage": "default", **({"remotes": NOWHERE} if "-proxy" in kind else {})}
        if kind.endswith("-group"):
            member = {"type": kind.removesuffix("-group"), "storage": "default"}
            admin.must("PUT", f"/repositories/in-{kind}", {"repo": member})
            base = {"type": kind, "members": [f"in-{kind}"]}
        for field in admin.must("GET", f"/repository-types/{kind}")["fields"]:
            if field["name"] not in seen:
                seen.add(field["name"])
                yield base, field


def test_every_field_of_a_repository_understands_or_refuses(admin):
    tried = set()
    for base, field in fields_of_all_types(admin):
        key, path = field["name"], f"/repositories/a-{base['type']}"
        if field["type"] in AMBIGUOUS:
            typed, advice = AMBIGUOUS[field["type"]]
            refused = admin.api("PUT", path, {"repo": base | nested(key, typed)})
            assert refused.status == 400 and key in refused.body.decode() and advice in refused.body.decode()
        if field["type"] in UNDERSTOOD:
            typed, stored = UNDERSTOOD[field["type"]]
            is_hosted_rule = key.startswith("advisories.") and "remotes" not in base
            needed = {"third_party": True} if is_hosted_rule else NEEDED_BY.get(key, {})
            admin.must("PUT", path, {"repo": base | needed | nested(key, typed)})
            value = admin.must("GET", path)["repo"]
            for part in key.split("."):
                value = value[part]
            assert value == stored, key
            tried.add(field["type"])
    assert tried == set(UNDERSTOOD)


def test_a_type_has_no_case_and_a_dotted_key_is_not_dropped(admin):
    proxy = {"type": "NPM-Proxy ", "storage": "default", "remotes": NOWHERE}
    refused = admin.api("PUT", "/repositories/dotted", {"repo": proxy | {"cooldown.duration": "7d"}})
    assert refused.status == 400 and b"nested objects" in refused.body, refused
    admin.must("PUT", "/repositories/dotted", {"repo": proxy | {"retention": [{"older_than": "1y"}]}})
    stored = admin.must("GET", "/repositories/dotted")["repo"]
    assert (stored["type"], stored["retention"]) == ("npm-proxy", [{"older_than": "365d"}])


@pytest.mark.parametrize(("method", "path", "body"), [
    ("POST", "/blocks", {"format": "npm", "package": "pad", "reason": "bad", "expires": "@"}),
    ("POST", "/exceptions", {"kind": "package", "subject": "pad", "reason": "fine", "expires": "@"}),
    ("PUT", "/cooldown/config", {"minimum_allowed_age": "@"}),
    ("PUT", "/settings/http_server", {"idle_timeout": "@"}),
    ("PUT", "/repositories/old", {"repo": FILES | {"retention": [{"unused_for": "@"}]}}),
])
def test_every_route_reads_durations_alike(admin, method, path, body):
    refused = admin.api(method, path, json.loads(json.dumps(body).replace("@", "6M")))
    assert refused.status == 400 and b"months or minutes" in refused.body, refused
    admin.must(method, path, json.loads(json.dumps(body).replace("@", "6 minutes")))


@pytest.mark.parametrize(("path", "body", "advice"), [
    ("/users/bob%20", {"pass": "Another-Pass-2!"}, "space"),
    ("/roles/%20team", {"permissions": {}}, "space"),
    ("/repositories/Images", {"repo": {"type": "docker", "storage": "default"}}, "'images'"),
    ("/repositories/deb", {"repo": {"type": "deb", "storage": "default"}}, "'deb-main'"),
])
def test_a_name_that_would_not_work_is_refused(admin, path, body, advice):
    refused = admin.api("PUT", path, body)
    assert refused.status == 400 and advice in refused.json()["message"], refused


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_from_windows_and_the_words_beside_it_all_count(admin, cli, tmp_path, encoding):
    (tmp_path / "role.json").write_text('{"permissions":\r\n{"a": ["read"]}}\r\n', encoding=encoding)
    cli("role", "put", encoding, "--file", "role.json", "b=READ", "b=write")
    assert admin.must("GET", f"/roles/{encoding}")["permissions"] == {"a": ["read"], "b": ["read", "write"]}


def test_the_api_skips_a_byte_order_mark(admin):
    body = codecs.BOM_UTF8 + b'{"permissions": {}}'
    assert admin.request(admin.node.api_port, "PUT", "/api/v1/roles/marked", body).status == 201


def test_the_command_takes_pasted_addresses_tokens_and_lifetimes(cli):
    made = cli.json("token", "create", "--expires", "2 weeks")
    assert days_until(made["expires_at"]) == 14
    for address in (cli.url + "/console/#/users", cli.url + "/api/v1/ ", cli.url.removeprefix("http://")):
        pasted = {"PANTERA_URL": address, "PANTERA_TOKEN": made["token"] + "\r\n"}
        assert "admin" in cli("user", "list", env=pasted)
    cli("token", "create", "--expires", "6M", code=USAGE)
    assert "months or minutes" in cli.err
    cli("repo", "create", "Images", "docker", code=FAILED)


def reasons(admin):
    return [row["reason"] for row in admin.must("GET", "/repositories/files/retention?kept=all")["kept"]]


def test_a_stored_rule_with_an_ambiguous_age_is_suspended(make_node, tmp_path):
    node = make_node({"gc": {"interval": "100ms"}})
    admin = node.admin()
    rules = [{"older_than": "1ms"}, {"match": "tmp/*", "older_than": "1ms"}]
    admin.must("PUT", "/repositories/files", {"repo": FILES | {"retention": rules}})
    node.stop()
    with contextlib.closing(sqlite3.connect(os.path.join(node.data, "replica.db"))) as db, db:
        db.execute("UPDATE repository SET config = json_set(config, '$.repo.retention[0].older_than', '6M')")
    admin = node.start().admin()
    admin.put("/files/kept", b"1")
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}").login()
    assert cli.json("retention", "show", "files") == []
    assert "rule 1 of repository 'files' is suspended" in cli.err and "months or minutes" in cli.err
    assert admin.must("GET", "/dashboard/repositories")["items"][0]["suspended_rules"] == 1
    wait_until("the cluster's time", lambda: reasons(admin) == ["no rule matches its name or path"])
    assert run_retention(admin, [node])["progress"]["suspended_rules"] == 1


def test_a_terminal_gets_a_few_readable_lines(tmp_path):
    (tmp_path / "data").mkdir()
    (tmp_path / "data").chmod(0o755)  # the server warns of this mode
    (tmp_path / "pantera.yml").write_bytes(
        codecs.BOM_UTF8 + b"meta:\r\n  host: 127.0.0.1\r\n  port: 0\r\n  api_port: 0\r\n"
        b"  metrics: {port: 0}\r\n  base_url: http://localhost/\r\n  log: {access: TRUE, level: INFO}\r\n")
    screen, terminal = pty.openpty()
    os.set_blocking(screen, False)
    shown = bytearray()

    def is_ready():
        with contextlib.suppress(BlockingIOError):
            shown.extend(os.read(screen, 65536))
        assert server.poll() is None, shown
        return b"panterad is ready" in shown and b"admin password" in shown

    command = [os.path.abspath(binary())]
    with subprocess.Popen(command, cwd=tmp_path, env={}, stdout=terminal, stderr=terminal) as server:
        try:
            wait_until("the start", is_ready)
        finally:
            server.terminate()
    os.close(screen)
    os.close(terminal)
    assert b"{" not in shown and shown.count(b"\n") < 12, shown
    assert b" warn  main: the data folder" in shown and b"was readable by other users" in shown
