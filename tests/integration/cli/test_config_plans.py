# SPDX-License-Identifier: Apache-2.0
"""`pantera config`: plans as a whole, sources as owners, and checks without powerful secrets."""

import json
import os
import random
import re
import select
import socket

import pytest
from config_site import (
    CONFIG_READER,
    DIFFERS,
    EVERY_KIND,
    MISTAKES,
    SECRET,
    ConfigSite,
    act_as_user,
    between,
    full,
    new_site,
    site,
)

from command_line import FAILED, NOT_FOUND, OK, USAGE, Cli
from job_issuer import Issuer, trust_rule
from pantera import binary
from upgrades import PREVIOUS, replace, run_previous

__all__ = ["between", "full", "new_site", "site"]

READER_OF_KINDS = {"*": ["read"]} | {
    f"api_{kind}_permissions": ["read"] for kind in ("repository", "alias", "role", "user", "cooldown")
}


def act_as_pipeline(site):
    site.admin.must("PUT", "/service-accounts/gitops", {"roles": ["admin"]})
    token = site.admin.must("POST", "/service-accounts/gitops/tokens", {"label": "ci"})["token"]
    del site.env["PANTERA_USER_PASS"]
    site.env["PANTERA_TOKEN"] = token


def preview(client, method, path, body=None):
    request = {"method": method, "path": path} | ({} if body is None else {"body": body})
    return client.must("POST", "/config/plan", {"steps": [[request]], "preview": True})["answers"][0]


# --- the plan as a whole ---


def test_a_setting_and_its_storage(site):
    backup = "source: s\nsettings: {backup: {period: 7d, storage: vault}}\n"
    site.apply(backup + "storages: {vault: {type: fs, path: '${FOLDER}/vault'}}")
    site.diff(backup, "--prune", code=USAGE)
    assert "the continuous backup uses it" in site.err


def test_administrators_can_be_swapped_but_not_removed(site):
    act_as_pipeline(site)
    site.apply("users: {ann: {roles: [admin], initial_password: '${SECRET}'}}")
    assert "administrator" in site.refused("users: {admin: {}, ann: {}}")
    site.apply("users: {admin: {}, ann: {}, bob: {roles: [admin], initial_password: '${SECRET}'}}")


def test_the_plan_names_its_server_and_its_consequences(site):
    site.apply("source: s\nrepositories: {a: {type: file}}\nstorages: {b: {type: fs, path: '${FOLDER}/1'}}")
    site.admin.put("/a/x", b"12345")
    text = "source: s\nstorages: {b: {type: fs, path: '${FOLDER}/2'}}\nwebhooks: {w: {url: '${HOOK}'}}"
    out = site.diff(text, "--prune", "--delete-files", code=DIFFERS, HOOK=f"{site.between.url}/{SECRET}")
    assert f"{site.env['FOLDER']}/2" in out and f"{site.between.url}/***" in out
    for expected in (site.cli.url, "deletes 1 file (5 bytes)", "a different folder or bucket"):
        assert expected in site.err


def test_a_forbidden_receiver_is_found_before_any_change(make_node, tmp_path, between):
    site = ConfigSite(make_node({"http_client": {"allow_upstreams": []}}), tmp_path / "home", between)
    assert "'url'" in site.refused("roles: {a: {}}\nwebhooks: {w: {url: '${SERVER}'}}")


def test_every_route_answers_in_a_plan_and_changes_nothing(full):
    names = {"repositories": "own", "users": "007", "roles": "team", "service-accounts": "ci"}
    names |= {"storages": "disk", "trust-rules": "release", "webhooks": "chat", "presets": "mirror"}
    names |= {"settings": "cooldown", "auth-providers": "2"}
    before, accepted = full.export(), 0
    for pattern, methods in full.admin.must("GET", "/openapi.json")["paths"].items():
        parts = pattern.split("/")[3:]
        path = "".join("/" + (names.get(parts[0], "1") if "{" in part else part) for part in parts)
        for method in {"put", "post", "delete"} & set(methods):
            has_dry_run = '"name": "dry_run"' in json.dumps(methods[method])
            shown = full.admin.api("GET", path) if has_dry_run and method == "put" else None
            body = shown.json() if shown and shown.status == 200 else None
            status = preview(full.admin, method.upper(), path, body)["status"]
            assert status < 500 if has_dry_run else status == 400, (method, path)
            accepted += status == 200
    assert preview(full.admin, "PUT", "/repositories/own/move", {"new_name": "moved"})["status"] == 200
    assert accepted > 20 and full.export() == before


@pytest.mark.long
def test_a_thousand_objects(site):
    document = {"source": "s", "repositories": {f"r{n}": {"type": "file"} for n in range(500)}}
    document["roles"] = {f"r{n}": {"permissions": {f"r{n}": ["read"]}} for n in range(500)}
    site.refused(json.dumps(document | {"settings": {"prefixes": ["r499"]}}))
    assert "1000 created" in site.apply(json.dumps(document))
    assert site.diff(json.dumps(document), "--prune") == "1000 unchanged\n"
    assert "1000 deleted" in site.apply("source: s\nroles: {}", "--prune")


@pytest.mark.long
def test_every_node_of_a_cluster_checks_plans(make_cluster, tmp_path, between):
    for number, node in enumerate(make_cluster().nodes):
        site = ConfigSite(node, tmp_path / f"home{number}", between)
        text = f"source: s\nroles: {{r{number}: {{}}}}\nservice_accounts: {{ci: {{roles: [r{number}]}}}}\n"
        assert "ci" in site.refused(text + "settings: {prefixes: [ci]}\nrepositories: {ci: {type: file}}")
        assert f"created role r{number}" in site.apply(text, "--prune")
        site.diff(text, "--prune")


def random_document(rng, source):
    """Few names, some shared between the sources, so that objects often meet."""

    def some(items, chance=0.6):
        return [item for item in items if rng.random() < chance]

    def names(kind):
        return some([f"{source}{kind}{n}" for n in range(3)]) + some([f"shared{kind}"], 0.2)

    storages, roles, accounts, repositories = names("s"), names("o"), names("u"), {}
    shuffled = names("r")
    rng.shuffle(shuffled)
    for name in shuffled:
        kind = "npm" if rng.random() < 0.1 else "file"
        if members := some(repositories, 0.4):
            repositories[name] = {"type": f"{kind}-group", "members": members}
            if targets := some(members, 0.3):
                repositories[name]["upload_to"] = targets[-1]
        else:
            repositories[name] = {"type": kind, "storage": rng.choice([*storages, "default"])}
    hosted = [name for name, value in repositories.items() if "storage" in value]
    users = some(accounts)
    settings = {
        "prefixes": some([f"{source}r0", "free"]),
        "cooldown": {"enabled": rng.random() < 0.5},
        "password": {"min_length": rng.choice([10, 12, 60])},
        "backup": {"storage": rng.choice([*storages, "default"])},
    }
    packages = [{"package": name, "reason": rng.choice("xy")} for name in names("p")]
    return {
        "source": source,
        "settings": {key: settings[key] for key in some(settings, 0.2)},
        "storages": {name: {"type": "fs", "path": "${FOLDER}/" + name} for name in storages},
        "repositories": repositories,
        "roles": {name: {"permissions": {r: ["read"] for r in some(repositories)}} for name in roles},
        "users": {name: {"roles": some(roles), "initial_password": "${SECRET}"} for name in users},
        "service_accounts": {name: {"roles": some(roles)} for name in accounts if name not in users},
        "blocks": [item | {"format": "npm", "exempt": some(hosted)} for item in some(packages)],
        "exemptions": some(packages),
        "webhooks": {
            name: {"url": "${SERVER}", "repositories": some(hosted), "enabled": False} for name in names("w")
        },
    }


@pytest.mark.parametrize(
    "seed, rounds", [(0, 10), *(pytest.param(seed, 50, marks=pytest.mark.long) for seed in range(1, 5))]
)
def test_what_diff_accepts_applies(site, seed, rounds):
    rng, outcomes = random.Random(seed), set()
    act_as_pipeline(site)

    def state():
        return site.export(), site.admin.must("GET", "/config/objects")

    for _ in range(rounds):
        text = json.dumps(random_document(rng, rng.choice("ab")))
        chances = {"--prune": 0.8, "--take-over": 0.5, "--adopt": 0.2}
        options = [option for option, chance in chances.items() if rng.random() < chance]
        print(text, options)
        before = state()
        planned = json.loads(site.diff(text, "--json", *options, code=(OK, DIFFERS, USAGE)))
        outcomes.add(site.code)
        if site.code == USAGE:
            site.apply(text, *options, code=USAGE)
            assert state() == before
        else:
            assert json.loads(site.apply(text, "--json", *options)) == planned
            assert json.loads(site.diff(text, "--json", *options))["changes"] == []
    assert outcomes >= {DIFFERS, USAGE}


# --- owners ---


def test_an_object_that_is_older_than_its_file(site):
    site.admin.put_user("leaver", roles=["admin"])
    site.admin.must("POST", "/exceptions", {"kind": "package", "subject": "a", "reason": "r"})
    assert "user leaver\n" in site.config("unmanaged")
    named = "source: s\nusers: {leaver: {roles: [admin]}}\nexemptions: [{package: a, reason: r}]"
    removed = "source: s\nusers: {}"
    site.apply(named)
    assert "leaver" not in site.config("unmanaged")
    site.diff(removed)
    assert "user leaver is no longer in the configuration files but is still in effect" in site.err
    assert "2 to release" in site.diff(removed, "--prune", code=DIFFERS)
    assert "2 to delete" in site.diff(removed, "--prune", "--adopt", code=DIFFERS)
    site.apply(named, "--adopt")
    assert "2 deleted" in site.apply(removed, "--prune")


def test_objects_of_another_source(site):
    block = "blocks: [{package: 'npm:a', reason: r}]\n"
    site.apply("source: security\nsettings: {cooldown: {enabled: true}}\n" + block)
    weaker = "source: web\nsettings: {cooldown: {release_contact: web}}"
    assert "belongs to the source 'security'" in site.refused(weaker)
    assert "1 updated" in site.apply(block + weaker.replace("{release", "{enabled: true, release"))
    assert site.err.count("still belongs to the source 'security'") == 2
    assert site.apply("source: web\nblocks: []", "--prune") == "0 unchanged\n"
    site.apply(weaker, "--take-over")
    assert site.admin.api("GET", "/cooldown/config").headers["pantera-source"] == "web"


def test_changes_by_hand(site):
    text = "source: s\nusers: {u: {initial_password: '${SECRET}'}}\nrepositories: {a: {type: file}}"
    site.apply(text)
    site.cli("user", "disable", "u", env=site.env)
    assert "the source 's'" in site.cli.err
    assert site.apply(text) == "2 unchanged\n" and "remains disabled" in site.err
    assert "updated user u" in site.apply(text.replace("{initial", "{enabled: true, initial"))
    site.cli("repo", "rename", "a", "b", env=site.env)
    assert "deleted repository b" in site.apply(text, "--prune") and "warning" not in site.err


@pytest.mark.long
def test_changes_through_a_dialect(site):
    def warns(method, path, body=None):
        data, headers = body and json.dumps(body).encode(), {"Content-Type": "application/json"}
        answer = site.admin.request(site.node.api_port, method, f"/denia/v1{path}", data, headers)
        assert answer.status < 300, answer.body
        return b"the source 's'" in answer.body

    assert not warns("POST", "/projects", {"name": "shop"})
    site.apply("source: s\nusers: {u: {initial_password: '${SECRET}'}}\nrepositories: {shop: {type: docker}}")
    assert warns("PUT", "/projects/shop", {"description": "by hand"})
    assert warns("POST", "/projects/shop/members", {"user_id": "u", "role": "viewer"})
    assert warns("DELETE", "/users/u")
    assert warns("DELETE", "/projects/shop")


# --- checks of pull requests ---


@pytest.mark.long
def test_a_reader_neither_needs_nor_sees_the_address_of_a_chat(site):
    text = "webhooks: {chat: {url: '${HOOK}', format: slack, enabled: false}}"
    hook = f"{site.between.url}/a@b/{SECRET}"
    reader = act_as_user(site, CONFIG_READER)
    assert "create webhook chat" in site.diff(text, code=DIFFERS)
    site.apply(text, HOOK=hook, PANTERA_USER_NAME="admin")
    for path in ("/webhooks", "/webhooks/chat"):
        assert SECRET not in json.dumps(reader.must("GET", path))
    site.diff(text)
    assert "this address is not compared" in site.err
    site.diff(text, HOOK=hook)
    assert "url" in site.diff(text, HOOK=hook + "2", code=DIFFERS)
    for known in ("", hook):
        assert "url" not in site.diff(text.replace("slack", "teams"), HOOK=known, code=DIFFERS)
    site.apply(site.config("export"), "--keep-secrets", PANTERA_USER_NAME="admin")
    assert site.admin.must("GET", "/webhooks/chat")["url"] == hook


@pytest.mark.long
def test_differences_hide_the_path_of_an_old_address(site):
    public, vendor = {"url": site.between.url}, {"url": "${SERVER}/${SECRET}"}
    for remotes in ([vendor], [public, vendor], [vendor]):
        text = json.dumps({"repositories": {"p": {"type": "npm-proxy", "remotes": remotes}}})
        assert SECRET not in site.apply(text)


def test_validate_needs_no_server_and_no_variables(tmp_path):
    cli = Cli(tmp_path)
    assert "no errors" in cli("config", "validate", "-f", "-", stdin=EVERY_KIND)
    cli("config", "validate", "-f", "-", stdin=MISTAKES, code=USAGE)
    for expected in ("'quota'", "keep_deleted", "write_policy", "d -> e -> d", "raed", "min_length"):
        assert expected in cli.err


def test_a_reader_previews_every_kind_without_secrets_or_connections(site):
    act_as_user(site, CONFIG_READER)
    before = site.export()
    with socket.create_server(("127.0.0.1", 0)) as listener:
        url = f"http://127.0.0.1:{listener.getsockname()[1]}"
        assert "create webhook chat" in site.diff(EVERY_KIND, code=DIFFERS, SECRET="", SERVER=url)
        assert not select.select([listener], [], [], 0)[0]
    assert "permission denied" in site.refused(EVERY_KIND)
    assert site.export() == before
    site.apply(EVERY_KIND, PANTERA_USER_NAME="admin")
    site.diff(EVERY_KIND, "--prune", SECRET="")


def test_a_preview_answers_the_same_for_right_and_wrong_secrets(site):
    site.apply(EVERY_KIND)
    reader = act_as_user(site, CONFIG_READER)
    for path, more in {
        "/users/007": {"password": SECRET},
        "/webhooks/chat": {"secret": SECRET},
        "/repositories/proxy": {},
        "/storages/bucket": {},
        "/auth-providers/2": {},
    }.items():
        right = json.dumps(reader.must("GET", path) | more).replace(f"{SECRET[:2]}***{SECRET[-2:]}", SECRET)
        wrong = right.replace(SECRET, SECRET.replace("FueS", "AAAA"))
        answers = [preview(reader, "PUT", path, json.loads(body)) for body in (right, wrong)]
        assert right != wrong and answers[0] == answers[1] and answers[0]["status"] == 200, path


def test_a_preview_stays_within_the_rights_to_read(site):
    reader = act_as_user(site, READER_OF_KINDS)
    site.diff("repositories: {a: {type: file}}\nsettings: {cooldown: {enabled: true}}", code=DIFFERS)
    assert preview(reader, "DELETE", "/webhooks/any")["status"] == 403
    site.admin.put_role("limited", READER_OF_KINDS | {"*": []})
    site.diff("repositories: {a: {type: file}}", code=USAGE)
    assert "api_config_permissions" in site.err


def test_a_job_needs_both_the_rule_and_the_role(site):
    site.admin.put_repo("files")
    site.admin.put("/files/a", b"a")
    with Issuer() as issuer:

        def status(method, path, roles, **rule):
            site.admin.must("PUT", "/service-accounts/ci", {"roles": roles})
            site.admin.must("PUT", "/trust-rules/ci", trust_rule(issuer.url, "ci", **rule))
            port = site.node.api_port if path.startswith("/api/") else site.node.port
            headers = {"Authorization": f"Bearer {issuer.token()}"}
            return site.node.client().request(port, method, path, None, headers).status

        reading = {"repositories": {}, "read_configuration": True}
        assert status("GET", "/api/v1/users", ["admin"], repositories=["files"]) == 403
        assert status("GET", "/api/v1/users", [], **reading) == 403
        assert status("GET", "/api/v1/users", ["admin"], **reading) == 200
        assert status("GET", "/api/v1/audit", ["admin"], **reading) == 403
        assert status("DELETE", "/api/v1/repositories/files", ["admin"], **reading) == 403
        assert status("GET", "/files/a", ["admin"], **reading) == 404


# --- the previous release ---


@pytest.fixture(name="previous")
def _previous(make_node, tmp_path, between):
    node = make_node({"http_client": {"allow_upstreams": ["127.0.0.0/8"]}}, start=False)
    run_previous(node)
    return ConfigSite(node.start(), tmp_path / "home", between)


def use_command_line(site, program):
    os.remove(site.cli.program)
    os.symlink(program, site.cli.program)


@pytest.mark.long
@pytest.mark.parametrize("old", ["server", "cluster version"])
def test_with_the_previous_release(previous, old):
    site, document = previous, EVERY_KIND
    if old == "server":
        document = re.sub(r"^exemptions:\n.*\n", "", document, flags=re.MULTILINE)
    else:
        replace(site.node, binary(), hold=True)
        site.admin = site.node.admin()
    before = site.export()
    site.apply(document)
    site.diff(document, "--prune")
    site.refused(MISTAKES)
    site.apply("source: everything\nroles: {}", "--prune")
    assert site.export() == before


def test_exemptions_of_the_previous_release_are_read_but_not_changed(previous):
    site = previous
    use_command_line(site, PREVIOUS.program)
    site.apply(EVERY_KIND)
    site.admin.must("POST", "/cooldown/exemptions", {"package": "a", "version": "1.*", "reason": "by hand"})
    site.admin.must("POST", "/waivers", {"advisory": "CVE-2026-1", "reason": "not reachable"})
    before, unmanaged = site.export(), site.config("unmanaged")
    assert len(before["exemptions"]) == 2
    before["webhooks"]["chat"]["url"] = "${WEBHOOK_CHAT_URL}"

    use_command_line(site, binary())
    assert (site.export(), site.config("unmanaged")) == (before, unmanaged)
    site.apply(EVERY_KIND, "--prune")
    for document in (EVERY_KIND.replace("reason: ours", "reason: theirs"), "source: everything\nroles: {}",
                     "roles: {new: {}}\nexemptions: [{package: b, reason: new}]"):
        site.apply(document, *(["--prune"] if "source:" in document else []), code=FAILED)
        assert "`pantera` command of the server's release" in site.err and "a.yaml:" not in site.err
        assert site.export() == before

    act_as_user(site, CONFIG_READER)
    assert site.config("export", code=FAILED) == ""
    assert "`pantera` command of the server's release" in site.err


@pytest.mark.long
def test_the_previous_command_line_applies_a_document(site):
    use_command_line(site, PREVIOUS.program)
    document = re.sub(r"^exemptions:\n.*\n", "", EVERY_KIND, flags=re.MULTILINE)
    site.apply(document)
    site.diff(document, "--prune")
    site.refused(MISTAKES)
    before = site.audited()
    site.apply("source: everything\nroles: {}", "--prune", code=NOT_FOUND)
    assert site.audited() == before
