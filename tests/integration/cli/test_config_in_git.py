# SPDX-License-Identifier: Apache-2.0
"""`pantera config`: export, schema, diff and apply against real nodes."""

import copy
import json
import pathlib
import re

import jsonschema
import pytest
import yaml
from config_site import DIFFERS, EVERY_KIND, MISTAKES, SECRET, ConfigSite, between, full, new_site, site

from command_line import FAILED, OK, UNAVAILABLE, USAGE
from pantera import ROOT
from slapd import PASSWORD as DIRECTORY_PASSWORD
from slapd import Slapd
from upgrades import run_release

__all__ = ["between", "full", "new_site", "site"]


def variables_of(text):
    names = re.findall(r"(?<!\$)\$\{(\w+)\}", text)
    return {name: "http://127.0.0.1:9/hook" if name.endswith("_URL") else SECRET for name in names}


# --- export and schema ---


@pytest.mark.parametrize(
    "words, encoding, line_end",
    [((), "utf-8", "\n"), ((), "utf-8-sig", "\r\n"), ((), "utf-16", "\r\n"), (("--json",), "utf-16", "\r\n")],
)
def test_an_export_gives_an_equal_server(full, site, words, encoding, line_end):
    exported = full.config("export", *words)
    site.apply(exported.replace("\n", line_end).encode(encoding), **variables_of(exported))
    assert site.config("export", *words) == exported


def test_values_arrive_as_written(full):
    found = full.export()
    assert yaml.safe_load(full.config("export")) == found
    assert full.admin.must("GET", "/service-accounts/ci")["description"] == "Größe 🐆 ${HOME}"
    assert full.admin.must("GET", "/repositories/own")["repo"]["storage"] == "private"
    assert found["roles"]["no"] == {"enabled": False} and found["users"]["007"]["enabled"] is False
    assert [block["versions"] for block in found["blocks"] if "package" in block] == ["1.10"]
    assert found["providers"]["oidc"]["config"]["client-id"] == "1234567890"
    assert len({remote["password"] for remote in found["repositories"]["proxy"]["remotes"]}) == 2


def test_nothing_is_written_if_nothing_differs(full, tmp_path, between):
    site = ConfigSite(full.node, tmp_path, between)
    site.env = dict(full.env)
    site.on_write(lambda: False)
    assert re.fullmatch(r"\d+ unchanged\n", site.apply(EVERY_KIND, "--prune"))
    site.diff(site.config("export"), "--keep-secrets")


def test_blocks_of_feeds_are_no_configuration(site):
    record = {
        "id": "MAL-1",
        "affected": [{"package": {"ecosystem": "npm", "name": "a"}, "versions": ["1.0.0"]}],
    }
    (site.home / "MAL-1.json").write_text(json.dumps(record))
    site.cli("block", "import", "MAL-1.json", env=site.env)
    assert "blocks" not in site.export()
    assert [site.admin.must("GET", f"/blocks{query}")["total"] for query in ("", "?feeds=false")] == [1, 0]
    assert "1 created" in site.apply("blocks: [{package: 'npm:a@1.0.0', reason: ours}]")


def key_paths(value, path=()):
    if isinstance(value, dict | list):
        for key, child in value.items() if isinstance(value, dict) else enumerate(value):
            yield (*path, key)
            yield from key_paths(child, (*path, key))


def test_the_schema_accepts_an_export_and_no_misspelled_key(full):
    schema, exported = json.loads(full.config("schema")), full.export()
    jsonschema.Draft7Validator.check_schema(schema)
    validator = jsonschema.Draft7Validator(schema)
    validator.validate(exported)
    assert set(exported) == set(schema["properties"]) - {"$schema", "source"}
    have_names = set(exported) - {"settings"} | {"permissions", "claims", "group-roles", "repo_types"}
    paths = [p for p in key_paths(exported) if isinstance(p[-1], str) and not have_names & set(p[-2:-1])]
    assert len(paths) > 100
    for path in paths:
        parent = document = copy.deepcopy({path[0]: exported[path[0]]})
        for key in path[:-1]:
            parent = parent[key]
        parent[path[-1] + "x"] = parent.pop(path[-1])
        assert not validator.is_valid(document), path
    assert validator.is_valid({"roles": {"a": {"enabled": "${ON}"}}})
    assert not validator.is_valid({"roles": {"a": {"enabled": "perhaps"}}})
    assert not validator.is_valid({"repositories": {"a": {"type": "npm", "members": ["b"]}}})


def test_the_schema_has_the_keys_of_storages_and_remotes(full):
    """Their tables in C and their descriptions in api/schemas are kept by hand."""
    sources = [*pathlib.Path(ROOT, "storage/blob").glob("*.c"), pathlib.Path(ROOT, "src/upstream/remotes.c")]
    keys = {
        key
        for source in sources
        for key in re.findall(r'{ "([\w-]+)", FIELD_', source.read_text(encoding="utf-8"))
    }
    assert (
        {"part-size", "auth_host"}
        < keys
        < {path[-1] for path in key_paths(json.loads(full.config("schema")))}
    )


def test_the_example_of_the_guide(site):
    page = pathlib.Path(ROOT, "docs/reference/config-document.md").read_text(encoding="utf-8")
    example = re.search(r"```yaml\n(.*?)```", page, re.S)[1].replace(
        "https://npm.vendor.example", "${SERVER}"
    )
    assert "7 created, 1 updated" in site.apply(example, VENDOR_TOKEN=SECRET)


# --- mistakes ---


def test_each_mistake_has_its_line(full):
    expected = [(n, line.split("# ")[1]) for n, line in enumerate(MISTAKES.splitlines(), 1) if "#" in line]
    assert "pantera: a.yaml:5: repository a: unknown key" in full.refused(MISTAKES, EMPTY="")
    found = json.loads(full.diff(MISTAKES, "--json", code=USAGE, EMPTY=""))["mistakes"]
    assert [mistake["line"] for mistake in found] == [line for line, _ in expected], full.err
    for mistake, (_, text) in zip(found, expected, strict=True):
        assert text in mistake["message"]


@pytest.mark.parametrize(
    "text, message",
    [
        ("roles:\n\ta: {}\n", "a.yaml:2: not valid YAML: indent with spaces"),
        ("roles:\n  a:\n    permissions:\n      *: [read]\n", "a.yaml:4: not valid YAML"),
        ("roles:\n  a: {}\n\0  b: {}\n", "NUL"),
        ("roles:\n  - name: a\n", "a.yaml:1: 'roles' must be a mapping"),
        ("roles:\n  größe: {}".encode("cp1252"), "a.yaml:2: invalid"),
        ("exemptions: [{package: '${SECRET}', reason: r, expires: soon}]", "exemption ***@*"),
        ("roles:\n  a:\n    enabled:\u00a0true\n", "a.yaml:3: note: this line contains a non-breaking space"),
        ('// ours\n{"roles": {}}', "a.yaml:1: note: this line is neither YAML nor JSON"),
        ("- roles\n", "expected a mapping"),
        ("# nothing\n", "no configuration found"),
        ("roles: {a: {<<: text}}", "'<<' takes a mapping"),
        ("x-a: &a {}\nroles:\n  a: {<<: *a, <<: *a}", "a.yaml:3: a mapping can have only one '<<'; write"),
        ("source: a\nroles: {}\n---\nsource: b\n", "a.yaml:4: another document uses the source 'a'"),
        ("repositories: {inner: {type: npm-group, members: [all]}}", "inner -> all -> inner"),
        ("repositories: {p: {type: npm}}\nsettings: {prefixes: [p]}", "in use as a global prefix"),
        ("users: {u: {initial_password: '${SECRET}'}}\nsettings: {password: {min_length: 60}}", "fewer"),
        ("roles: {a: {permissions: {own: ['${SECRET}']}}}", "unknown action '***'"),
        ("repositories: {a: {type: npm, storage: '${SECRET}'}}", "the storage *** is neither"),
        (f"users: {{a: {{initial_password:{SECRET}}}}}", "a colon and a space after 'initial_password'"),
        ("users: {a: {initial_password: '${file:none}'}}", "the file none: No such file"),
        ("users: {a: {initial_password: '${A:-b}'}}", "expected ${NAME}"),
    ],
)
def test_a_bad_file_changes_nothing(full, text, message):
    assert message in full.refused(text)


@pytest.mark.long
def test_a_server_without_dry_runs_is_left_alone(make_node, tmp_path, between):
    node = make_node(start=False)
    run_release(node, "0.3.0")
    site = ConfigSite(node.start(), tmp_path / "home", between)
    site.diff("repositories: {a: {type: file}}", code=FAILED)
    assert "runs Pantera 0.3.0" in site.err
    entry = {"from": "a", "name": "a", "copy": False, "repo": {"type": "file", "storage": "default"}}
    plan = {"source": {"kind": "nexus", "url": between.url}, "repositories": [entry]}
    (site.home / "migration.json").write_text(json.dumps(plan))
    site.cli("migrate", "plan", env=site.env, code=USAGE)
    assert "runs Pantera 0.3.0" in site.cli.err
    assert site.admin.api("GET", "/repositories/a").status == 404


# --- files ---


def test_anchors_documents_and_standard_input(site):
    site.config(
        "apply",
        "-f",
        "-",
        stdin="""\
x-small: &small {type: file, quota: 1000, description: small}
x-kept: &kept {quota: 5, keep_deleted: 7d}
repositories:
  1.10: {description: True, <<: [*small, *kept]}
---
---
repositories: {off: {type: file}}
""",
    )
    assert (
        site.export()["repositories"].items()
        >= {
            "1.10": {
                "type": "file",
                "quota": 1000,
                "description": "True",
                "keep_deleted": "7d",
                "storage": "default",
            },
            "off": {"type": "file", "storage": "default"},
        }.items()
    )


def test_a_folder_as_kubernetes_mounts_it(site):
    folder = site.home / "mounted"
    real = folder / "..2026_01_01"
    (real / "teams").mkdir(parents=True)
    (real / "users.YML").write_text("users: {dora: {initial_password: '${file:password}'}}")
    (real / "password").write_bytes(f"{SECRET}\r\n".encode("utf-16"))
    (real / "schema.json").write_text(site.config("schema"))
    (real / "teams/ci.json").write_text(
        json.dumps({"service_accounts": {"ci": {"description": "🐆"}}}, indent="\t")
    )
    (folder / "..data").symlink_to(real.name)
    (folder / "loop").symlink_to(".")
    for entry in real.iterdir():
        (folder / entry.name).symlink_to(f"..data/{entry.name}")
    assert "2 created" in site.config("apply", "-f", "mounted")
    site.node.client().login("dora", SECRET)
    assert site.export()["service_accounts"] == {"ci": {"description": "🐆"}}
    assert "mounted/users.YML:1: user dora: already defined at a.yaml:2" in site.refused(
        "users:\n  dora:", "-f", "mounted"
    )


# --- changes ---


def test_diff_shows_keys_but_no_secrets(full):
    changed = EVERY_KIND.replace("keep_versions: 5", "keep_versions: 6")
    assert full.diff(changed, code=DIFFERS).startswith(
        "update repository own\n  - retention[0].keep_versions: 5\n  + retention[0].keep_versions: 6\n"
        "1 to update"
    )
    changes = json.loads(full.diff(EVERY_KIND, "--json", code=DIFFERS, SECRET=SECRET + "AAAA"))["changes"]
    assert [change["name"] for change in changes] == ["bucket", "proxy", "oidc", "chat"]
    assert changes[2]["differences"] == [{"key": "config.client-secret", "from": "***", "to": "***"}]
    assert '+ initial_password: "***"' in full.diff(
        f"users: {{a: {{initial_password: {SECRET}}}}}", code=DIFFERS
    )
    assert "the file contains a plaintext secret" in full.err


def test_a_removed_key_returns_to_its_default(new_site):
    least = """\
settings: {prefixes: [], http_server: {}, password: {}, auth-settings: {}, cooldown: {}}
repositories: {own: {type: npm}, proxy: {type: npm-proxy, remotes: [{url: "${SERVER}"}]}}
blocks: [{package: "pkg:pypi/Left_Pad@1.10", reason: other}]
exemptions: [{package: "@acme/*", repo: proxy, reason: other}]
roles: {team: {}, no: {}}
users: {007: {enabled: true, initial_password: "${SECRET}"}}
service_accounts: {ci: {}}
providers: {oidc: {config: {issuer: "${SERVER}", client-id: a, redirect-uri: "${SERVER}"}}}
trust_rules:
  release: {issuer: "${SERVER}", audience: a, claims: {repository: a/b}, service_account: ci,
            repositories: [own]}
webhooks: {chat: {url: "${SERVER}"}}
"""
    used, fresh = new_site("used"), new_site("fresh")
    used.apply(EVERY_KIND)
    exports = []
    for each in (used, fresh):
        each.apply(least, "--prune", "--source", "everything")
        each.diff(least)
        exports.append(each.export())
        del exports[-1]["storages"]["default"]
    assert exports[0] == exports[1]


def test_an_expired_entry_is_no_mistake(full):
    full.diff("blocks: [{package: 'npm:old', reason: r, expires: 2020-01-01}]")
    assert "has expired" in full.err


@pytest.mark.long
def test_a_stop_after_each_write_ends_in_the_same_state(full, site):
    site.env["FOLDER"] = full.env["FOLDER"]
    before, allowed = site.export(), []
    complete = full.export()
    complete["storages"]["default"] = before["storages"]["default"]
    site.on_write(lambda: allowed and allowed.pop())
    for text, expected in ((EVERY_KIND, complete), ("source: everything\nroles: {}", before)):
        for _ in range(50):
            allowed[:] = [True]
            site.apply(text, "--prune", code=(OK, UNAVAILABLE))
            if site.code == OK:
                break
        assert site.export() == expected
    assert site.admin.must("GET", "/config/objects")["items"] == []


@pytest.mark.parametrize(
    "before, after", [("{}", "{a: {}}"), ("{a: {}}", "{a: {enabled: false}}"), ("{a: {}}", "{}")]
)
def test_a_change_after_the_check_is_not_overwritten(site, before, after):
    site.apply(f"source: s\nroles: {before}")
    site.on_write(lambda: site.admin.put_role("a", {"*": ["read"]}) or True)
    site.apply(f"source: s\nroles: {after}", "--prune", code=FAILED)
    assert "role a: it was changed on the server" in site.err
    assert site.export()["roles"]["a"] == {"permissions": {"*": ["read"]}}


# --- --prune and the caller's access ---


def test_prune_removes_only_what_its_source_made(site):
    for name in ("by-hand", "adopted"):
        site.admin.put_role(name, {})
    site.apply("source: other\nroles: {theirs: {}}")
    assert "1 created, 1 adopted" in site.apply("source: s\nroles: {made: {}, adopted: {}}")
    assert site.apply("source: s\nroles: {}") == "0 unchanged\n"
    site.apply("roles: {made: {enabled: false}}")  # a single file keeps the source
    assert "--prune requires a name" in site.refused("roles: {}", "--prune")
    assert "the file is empty" in site.refused("", "--prune", "--source", "s")
    assert "no configuration" in site.refused("source: s\nroles:\n", "--prune")
    assert "delete role made" in site.diff("source: s\nroles: {}", "--prune", code=DIFFERS)
    assert "1 deleted, 1 released" in site.apply("source: s\nroles: {}", "--prune")
    assert {"by-hand", "adopted", "theirs", "made"} - set(site.export()["roles"]) == {"made"}


def test_prune_keeps_files_and_what_others_need(site):
    nothing = "source: s\nrepositories: {}"
    site.apply("source: s\nrepositories: {a: {type: file}}")
    site.admin.must("PUT", "/repositories/g", {"repo": {"type": "file-group", "members": ["a"]}})
    assert "repository g: it depends on the repository a" in site.refused(nothing, "--prune")
    site.admin.must("DELETE", "/repositories/g")
    site.on_write(lambda: site.admin.put("/a/late.txt", b"late") or True)
    site.apply(nothing, "--prune", code=FAILED)
    site.on_write(lambda: True)
    assert "--delete-files" in site.refused(nothing, "--prune")
    assert "deleted repository a" in site.apply(nothing, "--prune", "--delete-files")


def test_the_caller_keeps_access(site):
    role = "source: s\nroles: {ops: {permissions: {all_permission: {}}}}\n"
    user = "users: {dora: {roles: [ops], initial_password: '${SECRET}'}}"
    site.apply(role + user)
    site.env |= {"PANTERA_USER_NAME": "dora", "PANTERA_USER_PASS": SECRET}
    for text in (
        role,
        "source: s\n" + user,
        role + "users: {dora: {}}",
        role + "users: {dora: {roles: [ops], enabled: false}}",
        role.replace("all_permission: {}", "'*': [read]") + user,
        role.replace("ops: {", "ops: {enabled: false, ") + user,
    ):
        assert "could cause you (dora) to lose" in site.refused(text, "--prune")
    assert "deleted role ops" in site.apply((role + user).replace("ops", "renamed"), "--prune")


def test_a_team_needs_only_the_rights_for_its_objects(site):
    site.admin.put_role("team", {"*": ["read", "write", "delete"], "api_repository_permissions": ["*"]})
    site.admin.put_user("dora", roles=["team"])
    site.admin.put_repo("older")
    site.env["PANTERA_USER_NAME"] = "dora"
    site.apply("source: s\nrepositories: {a: {type: file}, older: {type: file}}")
    assert (
        site.apply("source: s\nrepositories: {}", "--prune")
        == "deleted repository a\n1 deleted, 0 unchanged\n"
    )
    assert site.config("export", code=FAILED) == "" and "permission denied" in site.err


def test_a_user_of_a_provider_is_not_exported_and_keeps_that_provider(site, tmp_path_factory):
    slapd = Slapd(tmp_path_factory.mktemp("slapd"))
    try:
        slapd.person("ann")
        site.apply(json.dumps({"providers": {"ldap": {"config": slapd.config(default_role="admin")}}}))
        site.env |= {"PANTERA_USER_NAME": "ann", "PANTERA_USER_PASS": DIRECTORY_PASSWORD}
        exported = site.export()
        assert list(exported["users"]) == ["admin"]
        exported["providers"]["ldap"]["enabled"] = False
        site.apply(json.dumps(exported), "--keep-secrets", code=USAGE)
        assert "could cause you (ann) to lose your sign-in method" in site.err
    finally:
        slapd.stop()
