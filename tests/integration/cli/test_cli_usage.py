# SPDX-License-Identifier: Apache-2.0
"""Every row of commands.def: its help, its example, its JSON, and wrong input. The server is a stub that
agrees to everything, so each refusal here is the command line's own."""
import http.server
import json
import pathlib
import re
import shlex
import subprocess
import threading

import pytest

from command_line import FAILED, NOT_FOUND, TABLE, USAGE, Cli
from pantera import ROOT, binary

ADVISORY = {"id": "MAL-1", "affected": [{"package": {"ecosystem": "npm", "name": "a"}, "versions": ["1.0"]}]}
MAY_BE_EMPTY = {"[PREFIX]", "[FOLDER]", "[PATH]", "[NEW-PATH]", "[LABEL]", "QUERY..."}
# Filters and free texts, which scripts fill from variables that may be empty.
OPTIONS_MAY_BE_EMPTY = {"search", "type", "sort", "sort-dir", "state", "actor", "action", "resource",
                        "resource-type", "since", "until", "description", "reason", "email", "mfa-code",
                        "source-user"}
# The examples of `show` look for their objects in these lists.
LISTS = ("/auth/sessions", "/rate-limits", "/backups", "/exceptions")
LISTED = [{"id": 3, "account": "ci", "name": "20260131T020000Z"},
          {"id": "p3", "remove": {"method": "DELETE", "path": "/exceptions/p3"}},
          {"id": "7c9e6679-7425-40de-944b-e07fc1f90ae7"}]
# `backup setup` waits for these.
SCHEDULED_JOBS = [{"id": number, "kind": kind, "options": {"scheduled": True, "storage": "backups"}}
                  for number, kind in enumerate(("backup", "verify", "restore"), 2)]
SOME_OR_ALL_ROWS = pytest.mark.parametrize("step", [8, pytest.param(1, marks=pytest.mark.long)])


class Stub(http.server.BaseHTTPRequestHandler):
    def answer(self):
        if "Transfer-Encoding" in self.headers:
            while self.rfile.readline() not in (b"0\r\n", b""):
                pass
            self.rfile.readline()
        self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.server.requests.append((self.command, self.path, self.headers))
        value = {"id": 1, "name": "x", "state": "done", "ok": True, "delivered": True, "url": self.server.url,
                 "token": "t", "refresh_token": "r", "secret": "s", "backup_codes": ["1"], "type": "pypi",
                 "roles": ["reader"], "items": [], "providers": [], "versions": [], "steps": [], "tags": [],
                 "clients": [{"name": "npm"}], "scopes": {"publish": {}}, "warnings": self.server.warnings,
                 "permissions": {"libs": ["write"]}, "fields": [], "presets": [],
                 "tokens": [], "data": {"id": "1"}, "progress": {"outcomes": []}, **self.server.fields}
        if self.command == "GET" and self.path.split("?")[0].endswith(LISTS):
            value["items"] = value["sessions"] = LISTED
        if self.path.endswith("/jobs"):
            value |= {"items": SCHEDULED_JOBS}
        if self.path.endswith("/backups/continuous"):
            value |= {"full_backups": {"state": "good", "message": "good"}}
        if self.path.startswith("/api/v1/affected?"):
            value |= {"credentials": {"items": []}, "changes": {"items": []}, "unchecked": []}
        if self.path.endswith(("/presets", "/remotes/test")):
            value |= {"built_in": [{"name": "docker-hub"}], "remotes": [{"status": "ok"}]}
        if self.path.endswith("/setup"):
            value["clients"].append({"name": "yarn", "configure": [{"locks": ["yarn.lock"]}]})
        if self.path.endswith("/repositories/libs"):
            value["repo"] = {"type": "file"}
        body = json.dumps(value if self.path.startswith(("/api/v1/", "/v2/", "/.panguard/")) else []).encode()
        self.send_response(404 if self.command == "GET" and self.path in self.server.missing else 200)
        for warning in self.server.warning_headers:
            self.send_header("Pantera-Warning", warning)
        self.send_header("ETag", '"7"')
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_POST = do_PATCH = do_DELETE = answer  # noqa: N815

    def log_message(self, *_):
        pass


@pytest.fixture
def stub():
    with http.server.HTTPServer(("127.0.0.1", 0), Stub) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        server.requests, server.warnings, server.warning_headers, server.missing = [], [], [], []
        server.fields = {}
        threading.Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


@pytest.fixture
def cli(stub, tmp_path):
    cli = Cli(tmp_path, stub.url)
    cli.variables = dict.fromkeys(("PANTERA_USER_PASS", "PANTERA_SOURCE_PASS"), "secret")
    return cli


def commands(cli):
    """Each command's description, and the words of its example with the stub as every host."""
    rows = cli.json("help")["commands"]
    assert {row["name"] for row in rows} == TABLE
    return [(row, shlex.split(re.sub(r"https://\w+\.example", cli.url, row["example"]))[1:]) for row in rows]


def refuses(cli, words, message):
    cli(*words, code=USAGE)
    assert message in cli.err and cli.err.count("\n") <= 2, (words, cli.err)


def test_help_describes_each_command_and_option(cli):
    takes_value = {}
    for row, _ in commands(cli):
        text = cli(*row["name"].split(), "--help")
        assert row["summary"] in text and f"\n  pantera {row['name']}" in text
        for option in row["options"]:
            assert option["help"], f"options.def lacks --{option['name']}"
            assert f"--{option['name']} {option['value'] or ''}" in text
            assert not set(option["help"]) & set('"$\\'), "the completion puts it into double quotes"
            if (row["name"], option["name"]) == ("cluster add", "remote"):  # It must follow its command.
                continue
            assert takes_value.setdefault(option["name"], bool(option["value"])) == bool(option["value"])
    table = pathlib.Path(ROOT, "src/cli/commands.def").read_text()
    named = " ".join(re.findall(r'\d, "([^"]*)", (?:true|false)', table)).split()
    assert set(named) == {name + "=" * value for name, value in takes_value.items()} | {"remote"}
    assert cli("help", "repo", "create") == cli("repo", "create", "-h")
    assert cli("version") == cli("--version")


def test_the_overview_gives_each_noun_a_group_and_a_purpose(cli):
    overview = cli("help").split("\nRun `")[0]
    nouns = re.findall(r"(?m)^  (\S+) +[A-Z]", overview)
    assert sorted(nouns) == sorted({name.split()[0] for name in TABLE})
    assert all(group.count("\n") <= 10 for group in overview.split("\n\n"))
    refuses(cli, ["repo", "clear", "a"], "did you mean 'repo clear-cache'?")


def test_hidden_aliases_work_but_are_not_offered(cli):
    table = pathlib.Path(ROOT, "src/cli/commands.def").read_text()
    hidden = re.findall(r'HIDDEN_ALIAS\("(.*)", "(.*)", "(.*)"\)', table)
    offered = subprocess.check_output([binary(), "--manual", "pantera.1"], text=True)
    offered += cli("completion", "bash").replace("'", "")
    assert hidden
    for noun, verb, command in hidden:
        assert [row["name"] for row in cli.json("help", noun, verb)["commands"]] == [command]
        assert f"{noun} {verb}" not in offered + cli("help", noun)


def examples(cli, stub, tmp_path):
    """Prepares each command's example, and gives its words and its standard input."""
    for name in ("report.pdf", "secret.json", "ldap.json", "cluster.key"):
        (tmp_path / name).write_text("{}")
    (tmp_path / "MAL-1.json").write_text(json.dumps(ADVISORY))
    (tmp_path / "containers.txt").write_text("app:1\n")
    (tmp_path / "registry.yaml").write_text("roles: {}")
    (tmp_path / "package-lock.json").write_text('{"lockfileVersion": 3, "packages": {}}')
    (tmp_path / "old-repository").mkdir()
    (tmp_path / "go.mod").write_text("module corp.example/lib\n")
    for row, words in commands(cli):
        options = {option["name"] for option in row["options"]}
        stub.missing = ["/api/v1/users/bob"] if row["name"] == "user create" else []
        if row["name"] in ("block import", "advisory import"):
            words[-1] = "MAL-1.json"
        if row["name"] == "migrate plan":  # the stub has nothing to copy
            plan = tmp_path / "migration.json"
            plan.write_text(json.dumps(json.loads(plan.read_text()) | {"repositories": []}))
        words.extend(["--force"] * ("force" in options) + ["--repo-url", cli.url] * ("repo-url" in options))
        words.extend(["--no-git"] * ("no-git" in options))
        stdin = "0" * 64 if row["name"] == "token id" else "secret\n" * 2
        yield [*words, "--pass-stdin"], stdin


def test_each_example_runs_and_prints_json(cli, stub, tmp_path):
    for words, stdin in examples(cli, stub, tmp_path):
        assert isinstance(cli.json(*words, stdin=stdin), (dict, list)), words


def test_each_command_that_changes_something_says_so(cli, stub, tmp_path):
    silent, changing = [], 0
    for words, stdin in examples(cli, stub, tmp_path):
        stub.requests.clear()
        out, err = cli.start(*words).communicate(stdin)
        if any(method != "GET" for method, path, _ in stub.requests if path != "/api/v1/auth/token"):
            changing += 1
            silent += [] if out or err else [" ".join(words)]
    assert not silent and changing > 80
    assert (cli("user", "disable", "a"), cli.err) == ("", "Disabled the user 'a'.\n")


@pytest.mark.long
def test_no_command_is_silent_at_a_terminal(cli, stub, tmp_path):
    need_a_real_server = (["repo", "quickstart"], ["cluster", "status"])
    results = {" ".join(words): cli.at_terminal(*words, stdin=stdin)
               for words, stdin in examples(cli, stub, tmp_path) if words[:2] not in need_a_real_server}
    silent = [line for line, (code, shown) in results.items() if code or not shown.strip()]
    assert not silent, "\n".join(silent)
    assert cli.at_terminal("read-only", "on") == (0, "Turned on read-only mode for all repositories.\r\n")
    assert json.loads(cli.at_terminal("user", "disable", "a", "--json")[1])
    assert "Deleted" not in cli.at_terminal("repo", "delete", "a", "--dry-run")[1]


@pytest.mark.long
def test_the_usual_verbs_work_for_every_kind_of_object(cli):
    """A verb that cannot work says what to do instead."""
    names = {row["name"] for row, _ in commands(cli)}
    nouns = {name.split()[0] for name in names if name.endswith((" list", " show"))} - {"retention"}
    lacking = set()
    for noun in nouns:
        for verb, short in (("create", "create"), ("show", "show"), ("list", "ls"), ("delete", "rm")):
            process = cli.start("help", noun, verb, "--json")
            out, err = process.communicate()
            if process.returncode:
                assert f"'{noun} {verb}' is not a command. " in err, err
                lacking.add(f"{noun} {verb}")
            else:
                assert cli.json("help", noun, short) == json.loads(out)
                assert len(json.loads(out)["commands"]) == 1
    assert len(nouns) > 20
    assert lacking == {"backup delete", "advisory delete", "job create", "settings create", "settings delete",
                       "agent create", "deletion create", "deletion delete",
                       "cooldown create", "cooldown delete"}


def test_page_options_reach_the_server(cli, stub):
    for row, words in commands(cli):
        if any(option["name"] == "page" for option in row["options"]):
            stub.requests.clear()
            cli(*words, "--page", "3", "--size", "7", "--json")
            assert any("page=3&size=7" in path for _, path, _ in stub.requests), words


def test_a_failing_directory_and_paused_retention_are_reported(cli, stub):
    stub.fields = {"comparison_failure": {"message": "no route"}, "retention_paused": "a silent agent"}
    cli("provider", "list")
    assert "directory sync keeps failing" in cli.err
    shown = cli.at_terminal("status")[1]
    assert "no route" in shown and "waiting for an agent" in shown


def test_a_verb_in_the_first_place_gets_a_suggestion(cli):
    for typed, meant in (("ls", "repo list"), ("rm", "repo delete"), ("quickstart npm", "repo quickstart"),
                         ("list users", "user list"), ("create token", "token create")):
        refuses(cli, typed.split(), f"did you mean '{meant}'?")


@SOME_OR_ALL_ROWS
def test_misspelled_commands_and_options(cli, stub, step):
    for row, words in commands(cli)[::step]:
        refuses(cli, (row["name"] + "x").split(), f"did you mean '{row['name']}'?")
        refuses(cli, [*words, "-n"], "has no option -n")
        for option in row["options"]:
            refuses(cli, [*words, f"--{option['name']}x"], f"did you mean --{option['name']}?")
    refuses(cli, ["reop", "list"], "did you mean 'repo'?")
    refuses(cli, ["help", "repo", "nonsense"], "repo commands are: list, ")
    assert not stub.requests


@pytest.mark.long
def test_empty_arguments(cli, stub):
    for row, _ in commands(cli):
        labels = row["arguments"].split(" | ")[-1].split()
        for label in set(labels) - MAY_BE_EMPTY:
            words = ["" if other == label else "x" for other in labels]
            refuses(cli, row["name"].split() + words, f"{label} is empty")
    refuses(cli, ["token", "create", "\udcff", "--repo", "libs=read"], "must be UTF-8")
    assert not stub.requests


@SOME_OR_ALL_ROWS
def test_mistyped_empty_and_repeated_options(cli, stub, step):
    for row, _ in commands(cli)[::step]:
        for option in row["options"]:
            words, flag = row["name"].split(), "--" + option["name"]
            if not option["value"]:
                refuses(cli, [*words, flag + "=false"], "does not take a value")
                continue
            if option["name"] not in OPTIONS_MAY_BE_EMPTY:
                refuses(cli, [*words, flag, ""], f"{flag} is empty")
            if option["value"] in ("NUMBER", "PERCENT"):
                refuses(cli, [*words, flag, "1x"], "must be a whole number")
            if not option["repeatable"]:
                cli(*words, flag, "1", flag, "2", "--user", "", code=2)
                assert f"{flag} was given twice" in cli.err
    refuses(cli, ["package", "promote", "a", "b", "1", "c", "--to-version", "--dry-run"], "requires a value")
    assert not stub.requests
    for words in (["cooldown", "set", "enabled=true", "enabled=false"],
                  ["repo", "list", "--search=a", "--search=b"]):
        cli(*words)
        assert "only the last value is used" in cli.err


def test_a_name_cannot_lead_to_another_object(cli, stub):
    for line in ("file delete . x", "service revoke ci ..", "role delete default/", "package delete a .. 1"):
        cli(*line.split(), code=FAILED)
    paths = {path.split("=")[0] for _, path, _ in stub.requests}
    # It asks only for the server's version, and for what it has deleted.
    assert paths == {"/api/v1/auth/token", "/api/v1/openapi.json", "/api/v1/deletions?request_id"}


@pytest.mark.parametrize("line", ["repo delete libs", "storage put a type=fs", "block add npm:a --reason x"])
def test_an_old_server_gets_no_dry_run(cli, stub, line):
    stub.fields = {"info": {"version": "0.3.0"}}
    cli(*line.split(), "--dry-run", code=FAILED)
    assert "runs Pantera 0.3.0" in cli.err
    assert not [path for _, path, _ in stub.requests if "dry_run" in path]


def test_only_a_rejected_request_asks_for_the_version(cli, stub):
    stub.fields = {"info": {"version": "0.7.0"}, "message": "not found"}
    stub.missing.append("/api/v1/users/gone")
    cli("user", "show", "bob")
    assert "/api/v1/openapi.json" not in [path for _, path, _ in stub.requests]
    cli("user", "show", "gone", code=NOT_FOUND)
    assert "runs Pantera 0.7.0, but this command line needs 0.8.0 or later" in cli.err


def last_write_headers(stub):
    return [headers for method, _, headers in stub.requests if method != "GET"][-1]


def test_headers_and_warnings(cli, stub):
    stub.warnings, stub.warning_headers = ["a b"], ["a%20b", "c%1B"]
    cli("user", "roles", "bob", "--add", "x")
    assert cli.err == "pantera: warning: a b\npantera: warning: c?\n"
    headers = last_write_headers(stub)
    assert (headers["Prefer"], headers["If-Match"]) == ("handling=strict", '"7"')
    cli("repo", "edit", "libs", "--set", "quota=1GB")
    assert last_write_headers(stub)["If-Match"] == '"7"'
    for line in ("role put a", "trust put a", "storage put a", "repo create a file"):
        cli(*line.split(), "-f", "-", stdin='{"comment": "mine"}')
        assert last_write_headers(stub)["Prefer"] == "handling=strict"


@pytest.mark.parametrize("line", ["--version", "help --json", "repo get a --json", "user delete a --json"])
def test_lost_output_is_an_error(cli, line):
    with open("/dev/full", "wb") as full:
        done = subprocess.run([cli.program, *line.split()], env=cli.environment({}), stdout=full,
                              stderr=subprocess.PIPE, check=False)
    assert (done.returncode, done.stderr) == (FAILED, b"pantera: cannot write the output\n")
