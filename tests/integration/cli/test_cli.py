# SPDX-License-Identifier: Apache-2.0
"""`pantera`, the command line, as people and scripts run it: every command against a real node."""
import json
import os
import pathlib
import pty
import re
import select
import shlex
import stat
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
import zipfile

import pytest

from pantera import PASSWORD, ROOT, USER, Client, Node, free_port, wait_until
from npm_kit import tgz
from people import totp
from command_line import Cli, FAILED, NOT_FOUND, OK, SIGN_IN, TABLE, UNAVAILABLE, USAGE, driven

OTHER = "Another-Pass-2!"
# Commands that other files drive.
SHOWN = ("file", "session", "provider", "storage")
ELSEWHERE = {**{f"{noun} show": "test_cli_verbs.py" for noun in SHOWN}, "convert": "test_convert.py",
             "agent": "test_agent_program.py", "repo edit": "test_cli_changes.py",
             "repo access": "test_dormant_grants.py", "block widen": "test_block_reach.py",
             "preset test": "test_presets.py",
             "migrate": "test_migrate.py", "export": "test_migrate.py", "status": "test_cli_status.py",
             "package history": "test_docker_kinds.py", "package restore": "test_package_restore.py",
             **dict.fromkeys(("api", "repo clear-cache", "role grant", "role revoke"),
                             "test_cli_everyday.py"),
             "version": "test_cli_usage.py", "config": "test_config_in_git.py",
             "scan": "test_scan_command.py", "go": "test_format_go_pack.py",
             "setup": "test_setup.py", "explain": "test_setup.py", "affected": "test_affected.py",
             "contain": "test_worms.py",
             "advisory": "test_advisories.py", "cooldown fixes": "test_fix_drill.py",
             "allow": "test_cli_allow.py", "exception": "test_cli_allow.py", "lock": "test_lock_check.py",
             "audit": "test_audit.py", "import": "test_import.py", "backup": "test_backup.py",
             "job": "test_backup.py", "check": "test_check.py", "block": "test_blocks.py",
             "read-only": "test_read_only.py", "retention": "test_retention.py",
             "repo deleted": "test_retention.py", "repo restore": "test_retention.py",
             "repo relocate": "test_relocate.py", "webhook": "test_webhooks.py",
             "rate": "test_rate_limits.py", "token id": "test_leaked_token.py",
             "token show": "test_leaked_token.py", "token downloads": "test_leaked_token.py",
             "token rejected": "test_rejected_tokens.py", "token suspensions": "test_suspension.py",
             "service": "test_trusted_publishing.py", "trust": "test_trusted_publishing.py",
             "provider test": "test_ldap.py", "provider link": "test_ldap.py",
             "provider unlink": "test_ldap.py",
             "repo quickstart": "test_quickstart.py", "preset": "test_quickstart.py",
             "cluster resize": "test_membership.py", "cluster recover": "test_restore.py",
             "cluster upgrade": "test_mixed_versions.py",
             "cluster rotate-key": "test_rotate_key.py", "token rotate-key": "test_rotate_key.py",
             "repo offline": "test_unreliable_upstreams.py", "repo online": "test_unreliable_upstreams.py"}


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("cli") / "node")).start()
    yield node
    assert node.stop() == 0


@pytest.fixture
def new(server, tmp_path):
    """new(): a command line that nobody has signed in with."""
    count = iter(range(100))
    return lambda: Cli(tmp_path / f"home-{next(count)}", f"http://127.0.0.1:{server.api_port}")


@pytest.fixture
def cli(new):
    return new().login()


def rows(text):
    """A table's lines, each split where two blanks or more are."""
    return [re.split(r"  +", line.rstrip()) for line in text.splitlines()]


# --- who ---

def test_login_keeps_a_session_that_nobody_else_reads(new):
    """The file is 0600 in folders that are 0700; whoami knows who; logout forgets."""
    cli = new().login()
    assert stat.S_IMODE(os.stat(cli.store).st_mode) == 0o600
    assert stat.S_IMODE(os.stat(os.path.dirname(cli.store)).st_mode) == 0o700
    assert PASSWORD not in open(cli.store, encoding="utf-8").read()
    assert ["name", USER] in rows(cli("whoami"))
    assert cli.json("whoami")["permissions"]["can_delete_artifacts"] is True
    cli.url = None  # the server of the last login
    assert cli.json("whoami")["name"] == USER
    cli("whoami", "--user", "somebody-else", code=SIGN_IN)
    assert "not as somebody-else" in cli.err
    with open(cli.store, encoding="utf-8") as store:
        (session,) = json.load(store)["servers"].values()
    other = new().login()
    cli("logout")
    assert "warning" not in cli.err
    cli("whoami", code=SIGN_IN)
    cli("whoami", env={"PANTERA_TOKEN": session["token"]}, code=SIGN_IN)
    other("whoami")


def test_refusals_to_sign_in(new):
    """A wrong password, no session, no server, no password to ask for: exit codes and what is said."""
    cli = new()
    cli("login", "--user", USER, "--pass-stdin", stdin="Wrong-Pass-1!\n", code=SIGN_IN)
    assert cli.err == "pantera: Invalid credentials (401)\n" and not os.path.exists(cli.store)
    cli("login", code=USAGE)
    assert "--pass-stdin" in cli.err
    for words in (["whoami"], ["repo", "list"], ["cluster", "status"]):
        cli(*words, code=SIGN_IN)
        assert "not signed in" in cli.err and "pantera login" in cli.err
    cli("whoami", code=SIGN_IN, env={"PANTERA_TOKEN": "eyJ.a.b"})
    assert "401" in cli.err
    url = f"http://127.0.0.1:{free_port()}"
    cli("login", "--url", url, "--pass-stdin", stdin="x\n", code=UNAVAILABLE)
    assert url in cli.err
    cli("login", "--url", "not a url", "--pass-stdin", stdin="x\n", code=UNAVAILABLE)


def test_without_a_session(new):
    """A password or a token from the environment, and nothing is kept."""
    cli = new()
    assert cli.json("whoami", env={"PANTERA_USER_NAME": USER, "PANTERA_USER_PASS": PASSWORD})["name"] == USER
    assert cli.json("whoami", "--user", USER, "--pass", PASSWORD)["name"] == USER
    token = cli.json("token", "create", "ci", "--expires", "1", "--user", USER, "--pass", PASSWORD)["token"]
    assert cli.json("whoami", env={"PANTERA_TOKEN": token})["name"] == USER
    assert not os.path.exists(cli.store)


def test_password_at_a_terminal(new):
    """It is asked for without echo."""
    cli = new()
    pid, terminal = pty.fork()
    if pid == 0:
        os.execve(cli.program, ["pantera", "login"], cli.environment({}))
    shown, typed = b"", False
    while select.select([terminal], [], [], 20)[0]:
        try:
            shown += os.read(terminal, 4096)
        except OSError:  # it has ended
            break
        if not typed and shown.endswith(b": "):
            os.write(terminal, PASSWORD.encode() + b"\n")
            typed = True
    else:
        os.kill(pid, 9)
    assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == OK, shown
    assert PASSWORD.encode() not in shown and b"signed in" in shown
    cli("whoami")


def test_second_factor_at_login(server, new):
    """A user with one is told so, and signs in with --mfa-code."""
    server.admin().put_user("factor")
    me = Client(server).login("factor", PASSWORD)
    secret = me.must("POST", "/auth/mfa/enrol", {"password": PASSWORD})["secret"]
    # The machine's own clock may pass into the next step: the backup codes know no clock.
    codes = confirm(me, secret)
    cli = new()
    cli("login", "--user", "factor", "--pass-stdin", stdin=PASSWORD + "\n", code=SIGN_IN)
    assert "mfa_code" in cli.err
    cli("login", "--user", "factor", "--pass-stdin", "--mfa-code", codes[0], stdin=PASSWORD + "\n")
    assert cli.json("whoami")["name"] == "factor"


def confirm(client, secret):
    import base64
    import hashlib
    import hmac
    key = base64.b32decode(secret + "=" * (-len(secret) % 8))
    mac = hmac.new(key, (int(time.time()) // 30).to_bytes(8, "big"), hashlib.sha1).digest()
    at = mac[-1] & 15
    code = (int.from_bytes(mac[at:at + 4], "big") & 0x7fffffff) % 1000000
    return client.must("POST", "/auth/mfa/confirm", {"mfa_code": f"{code:06d}"})["backup_codes"]


def test_refresh_and_many_at_once(server, new):
    """A session that is about to end is renewed, by whichever of many processes comes first; none of them
    spends a refresh token twice, which would end the session."""
    cli, admin = new(), server.admin()
    before = admin.must("GET", "/admin/auth-settings")
    admin.must("PUT", "/admin/auth-settings", {"access_token_expiry_seconds": 60})
    try:
        cli.login()
        first = json.load(open(cli.store, encoding="utf-8"))
        assert cli.json("whoami")["name"] == USER
        assert json.load(open(cli.store, encoding="utf-8")) == first  # not yet
        for session in first["servers"].values():
            session["expires"] = int(time.time()) + 5
        with open(cli.store, "w", encoding="utf-8") as f:
            json.dump(first, f)
        processes = [cli.start("whoami", "--json") for _ in range(8)]
        for p in processes:
            out, err = p.communicate(timeout=60)
            assert p.returncode == OK and json.loads(out)["name"] == USER, err
        now = json.load(open(cli.store, encoding="utf-8"))
        old, session = first["servers"][cli.url], now["servers"][cli.url]
        assert session["refresh_token"] != old["refresh_token"] and session["expires"] > time.time() + 30
        assert stat.S_IMODE(os.stat(cli.store).st_mode) == 0o600
        session["expires"] = 0  # and it is good for another time
        with open(cli.store, "w", encoding="utf-8") as f:
            json.dump(now, f)
        cli("whoami")
    finally:
        keep = {"access_token_expiry_seconds": before["access_token_expiry_seconds"]}
        server.admin().must("PUT", "/admin/auth-settings", keep)


def test_revoked_session(server, new):
    """A session that was ended at the server: exit code 3, and what to do."""
    server.admin().put_user("leaver")
    cli = new().login("leaver")
    server.admin().must("POST", "/admin/revoke-user/leaver")
    cli("whoami", code=SIGN_IN)
    assert "pantera login" in cli.err


def test_broken_store(new):
    """A store that was cut short is as none, not a crash."""
    cli = new().login()
    for text in ("", "{", "[]", '{"servers": []}', '{"servers": {"x": 5}}',
                 json.dumps({"current": 7, "servers": {cli.url: {"user": 1, "token": 2}}})):
        with open(cli.store, "w", encoding="utf-8") as f:
            f.write(text)
        cli("whoami", code=SIGN_IN)
    cli.login()
    cli("whoami")


# --- the resources ---

def test_repositories(cli):
    cli("repo", "create", "cli-a", "file", "--description", "ours")
    cli("repo", "create", "cli-b", "file", "--storage", "default")
    table_ = rows(cli("repo", "list", "--search", "cli-"))
    assert [row[:2] for row in table_] == [["NAME", "TYPE"], ["cli-a", "file"], ["cli-b", "file"]]
    page = cli.json("repo", "list", "--search=cli-", "--page", "1", "--size", "1")
    assert [r["name"] for r in page] == ["cli-b"]
    assert cli.json("repo", "get", "cli-a")["repo"]["description"] == "ours"
    path = os.path.join(cli.home, "repo.json")
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"repo": {"type": "file", "storage": "default", "description": "from a file"}}, f)
    cli("repo", "create", "cli-a", "file", "--file", path)
    assert cli.json("repo", "get", "cli-a")["repo"]["description"] == "from a file"
    cli("repo", "rename", "cli-b", "cli-c")
    cli("repo", "get", "cli-b", code=NOT_FOUND)
    assert cli.err == "pantera: Repository 'cli-b' not found (404)\n"
    cli("repo", "rename", "cli-a", "cli-c", code=FAILED)
    cli("repo", "create", "cli-d", "no-such-type", code=FAILED)
    cli("repo", "create", "cli-d", "file", "--file", "/no/such/file", code=USAGE)
    cli("repo", "delete", "cli-c")
    cli("repo", "delete", "cli-c", code=NOT_FOUND)


def test_users(server, cli, new):
    cli("user", "create", "cli-user", "--email", "u@example.com", "--role", "admin", "--pass-stdin",
        stdin=PASSWORD + "\n")
    cli("user", "create", "cli-user", "--pass-stdin", stdin=PASSWORD + "\n", code=FAILED)
    cli("user", "create", "cli-weak", "--pass-stdin", stdin="password\n", code=FAILED)
    assert ["cli-user", "plain", "u@example.com", "yes"] in rows(cli("user", "list"))
    assert rows(cli("user", "get", "cli-user"))[1] == ["cli-user", "plain", "u@example.com", "yes", "admin"]
    assert cli.json("user", "get", "cli-user")["roles"] == ["admin"]
    cli("user", "get", "cli-nobody", code=NOT_FOUND)
    other = new().login("cli-user")
    other("user", "passwd", "--pass-stdin", stdin=f"{PASSWORD}\n{OTHER}\n")
    assert other.json("whoami")["name"] == "cli-user"  # the change ended its session and began another
    new().login("cli-user", OTHER)
    other("user", "passwd", "--pass-stdin", stdin=f"{PASSWORD}\n{OTHER}\n", code=SIGN_IN)
    cli("user", "passwd", "cli-user", env={"PANTERA_NEW_PASS": PASSWORD})
    new().login("cli-user")
    cli("user", "disable", "cli-user")
    cli("user", "disable", USER, code=FAILED)
    assert cli.json("user", "get", "cli-user")["enabled"] is False
    new()("login", "--user", "cli-user", "--pass-stdin", stdin=PASSWORD + "\n", code=SIGN_IN)
    cli("user", "enable", "cli-user")
    cli("user", "delete", "cli-user")
    cli("user", "delete", "cli-user", code=NOT_FOUND)
    cli("user", "create", "cli-must", "--must-change", "--role", "admin", env={"PANTERA_NEW_PASS": PASSWORD})
    fresh = new().login("cli-must")
    fresh("repo", "list", code=FAILED)
    assert "must change your password" in fresh.err
    fresh("user", "passwd", "--pass-stdin", stdin=f"{PASSWORD}\n{OTHER}\n")


def test_roles(cli):
    cli("role", "put", "cli-role", "maven=read,write", "api_user_permissions=read")
    role = cli.json("role", "get", "cli-role")
    assert role["permissions"] == {"maven": ["read", "write"], "api_user_permissions": ["read"]}
    assert cli.json("role", "list", "--search", "cli-role")[0]["name"] == "cli-role"
    assert "cli-role" in cli("role", "list") and "yes" in cli("role", "get", "cli-role")
    path = os.path.join(cli.home, "role.json")
    with open(path, "w", encoding="utf-8") as f:
        json.dump({"permissions": {"*": ["read"]}}, f)
    cli("role", "put", "default/okta", "--file", path)
    assert cli.json("role", "get", "default/okta")["permissions"] == {"*": ["read"]}
    cli("role", "disable", "default/okta")
    assert cli.json("role", "get", "default/okta")["enabled"] is False
    cli("role", "enable", "default/okta")
    cli("role", "delete", "default/okta")
    cli("role", "put", "cli-role", "nonsense", code=USAGE)
    cli("role", "put", "cli-role", "r=dance", code=FAILED)
    cli("role", "delete", "cli-role")
    cli("role", "get", "cli-role", code=NOT_FOUND)


def test_tokens(cli):
    token = cli("token", "create", "build", "--expires", "2").strip()
    number = re.search(r"token ([0-9a-f-]+), expires on", cli.err).group(1)
    assert cli.json("whoami", env={"PANTERA_TOKEN": token})["name"] == USER
    assert [number, "build"] in [r[:2] for r in rows(cli("token", "list"))]
    assert number in [t["id"] for t in cli.json("token", "list")]
    cli("token", "revoke", number)
    cli("token", "revoke", number, code=NOT_FOUND)
    cli("whoami", code=SIGN_IN, env={"PANTERA_TOKEN": token})
    cli("token", "create", "--expires", "9999", code=FAILED)
    cli("token", "create", "--expires", "soon", code=USAGE)


def test_search(server, cli):
    admin = server.admin()
    admin.put_repo("cli-search")
    admin.put("/cli-search/libs/needle-1.0.txt", b"12345")
    table_ = rows(cli("search", "needle"))
    assert table_[0][:3] == ["REPOSITORY", "TYPE", "PATH"]
    assert [r[:3] for r in table_[1:]] == [["cli-search", "file", "libs/needle-1.0.txt"]]
    assert cli.json("search", "repo:cli-search", "AND", "needle")["total"] == 1
    assert cli.json("search", "nothing-like-it")["items"] == []
    cli("search", "(a", "AND", code=FAILED)
    cli("search", code=USAGE)


def test_control_characters_do_not_reach_the_terminal(server, cli):
    """What others named can't steer a terminal; JSON is escaped by itself."""
    server.admin().must("PUT", "/users/cli-esc", {"pass": PASSWORD, "email": "a\u001b[2Jb\u009b@example.com"},
                        status=(201, 400))
    out = cli("user", "list")
    assert "\x1b" not in out and "\u009b" not in out


def test_cluster(make_cluster, tmp_path):
    """Status, transfer, remove and add, through a node that does not lead."""
    cluster = make_cluster()
    leader = cluster.leader()
    follower = cluster.others(leader)[0]
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{follower.api_port}").login()
    text = cli("cluster", "status")
    assert re.match(r"cluster [0-9a-f-]+, term \d+, schema \d+\n", text)
    assert sorted(r[0] for r in rows(text)[1:]) == ["1", "2", "3", "ID"]
    assert cli.json("cluster", "status")["leader"] == leader.id
    # Whoever answers may be without a lease for a moment after leadership has moved: 5, try again.
    cli("cluster", "transfer", str(follower.id))
    assert cluster.leader().id == follower.id
    third = next(n for n in cluster.nodes if n not in (leader, follower))
    ready = lambda: Client(follower).repo("GET", "/.ready").status == 200  # noqa: E731
    wait_until("current again", ready)
    address = next(m["address"] for m in cli.json("cluster", "status")["members"] if m["id"] == third.id)
    cli("cluster", "remove", str(third.id))
    assert third.id not in [m["id"] for m in cli.json("cluster", "status")["members"]]
    cli("cluster", "remove", str(third.id), code=NOT_FOUND)
    cli("cluster", "add", str(third.id), address)
    assert [m["id"] for m in cli.json("cluster", "status")["members"]] == [1, 2, 3]
    cli("cluster", "add", str(third.id), "127.0.0.1:1", code=FAILED)
    cli("cluster", "remove", "x", code=USAGE)
    cli("cluster", "transfer", "99", code=FAILED)


# --- the rest ---

def test_tls(tmp_path):
    """https: a CA of our own is trusted with --ca, and nobody else's."""
    certs = str(tmp_path / "certs")
    subprocess.run([os.path.join(ROOT, "scripts/certs"), certs, "1"], check=True)
    ssl = {"enabled": True, "cert": f"{certs}/node-1.pem", "key": f"{certs}/node-1.key"}
    node = Node(str(tmp_path / "node"), config={"ssl": ssl})
    node.start(wait=False)
    try:
        wait_until("ready", node.announced)
        cli = Cli(tmp_path / "home", f"https://127.0.0.1:{node.api_port}")
        cli("login", "--pass-stdin", stdin=PASSWORD + "\n", code=UNAVAILABLE)
        assert not os.path.exists(cli.store)
        cli("login", "--pass-stdin", "--ca", f"{certs}/ca.pem", stdin=PASSWORD + "\n")
        assert cli.json("whoami", "--ca", f"{certs}/ca.pem")["name"] == USER
        cli("whoami", code=UNAVAILABLE)
        cli("whoami", "--ca", "/no/such/file", code=UNAVAILABLE)
    finally:
        node.stop()


def test_login_finds_the_api(server, new):
    repositories, api = f"http://127.0.0.1:{server.port}", f"http://127.0.0.1:{server.api_port}"
    for address in (repositories[7:], repositories + "/libs/a", api + "/console/?q=a", api + "/api/v1/"):
        cli = new()
        cli("login", address, "--pass-stdin", stdin=PASSWORD + "\n")
        assert cli.err == f"signed in to {api} as {USER}\n"
        cli("whoami", "--url", address)
    cli("login", f"http://127.0.0.1:{server.metrics_port}", code=NOT_FOUND)


@pytest.mark.parametrize("allow", [True, False])
def test_login_with_a_browser(server, new, allow):
    """test_console.py does it with a real browser and a provider."""
    cli = new()
    login = cli.start("login", "--browser")
    code = login.stderr.readline().split()[-1]
    server.admin().must("PUT", f"/auth/devices/{code}", {"allow": allow})
    assert login.wait(60) == (OK if allow else FAILED), login.stderr.read()
    cli("whoami", code=OK if allow else SIGN_IN)


def test_copies_moves_and_properties(cli):
    for name in ("staged", "tested", "released"):
        cli("repo", "create", name, "file")
    cli("file", "upload", "staged", "-", "app/1.0/app-1.0.bin", stdin="bytes")
    cli("file", "properties", "staged", "app/1.0/app-1.0.bin", "build=7")
    cli("package", "copy", "staged", "app", "1.0", "tested")
    cli("package", "promote", "tested", "app", "1.0", "released")
    cli("file", "copy", "released", "app/1.0/app-1.0.bin", "tested", "copy.bin")
    cli("file", "move", "tested", "copy.bin", "released")
    assert cli("file", "download", "released", "copy.bin", "-") == "bytes"
    assert "7" in cli("file", "properties", "released", "copy.bin")
    assert cli.json("file", "list", "tested") == []


def test_files_and_packages(server, cli):
    home, data = pathlib.Path(cli.home), os.urandom(3 << 20)
    (home / "a b&c.bin").write_bytes(data)
    assert "file" in cli.json("repo", "types") and "remotes" in cli("repo", "types", "file-proxy")
    cli("repo", "create", "uploads", "file")
    cli("file", "upload", "uploads", "a b&c.bin", "docs/")
    cli("file", "upload", "uploads", "-", "piped.txt", stdin="from a pipe")
    assert cli("file", "download", "uploads", "piped.txt", "-") == "from a pipe"
    cli("file", "download", "uploads", "docs/a b&c.bin", "copy")
    assert cli.json("package", "show", "uploads", "a b&c.bin")[0]["size"] == len(data)
    cli("block", "add", "file:piped.txt", "--reason", "it leaks")
    assert cli("package", "show", "uploads", "piped.txt").endswith("  it leaks\n")
    cli("file", "delete", "uploads", "docs/a b&c.bin")
    cli("file", "download", "uploads", "docs/a b&c.bin", "copy", code=NOT_FOUND)
    assert (home / "copy").read_bytes() == data and not list(home.glob("*.part"))
    cli("file", "upload", "uploads", "missing", code=USAGE)
    admin, names = server.admin(), [f"n{n:04}" for n in range(1001)]  # more than a page
    with ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: admin.put(f"/uploads/many/{name}", b"x"), names))
    assert [f["name"] for f in cli.json("file", "list", "uploads", "many")] == names
    assert [p["name"] for p in cli.json("package", "list", "uploads", "n")] == [f"many/{n}" for n in names]


def test_own_account(server, cli, new):
    server.admin().put_user("careful")
    own, password = new().login("careful"), {"stdin": PASSWORD + "\n"}
    Client(server).login("careful")
    own("session", "end", own.json("session", "list")[0]["id"])
    assert len(own.json("session", "list")) == 1

    def enable():
        process = own.start("mfa", "enable", "--pass-stdin")
        print(PASSWORD, file=process.stdin, flush=True)
        secret = process.stdout.readline().strip()
        out, err = process.communicate(totp(secret, int(time.time() // 30)) + "\n", timeout=60)
        assert process.returncode == OK and own.json("mfa", "status")["enabled"], err
        driven.add("mfa enable")
        return out.split()

    codes = own("mfa", "codes", "--pass-stdin", "--mfa-code", enable()[0], **password).split()
    own("mfa", "disable", "--pass-stdin", code=SIGN_IN, **password)
    own("mfa", "disable", "--pass-stdin", "--mfa-code", codes[0], **password)
    enable()
    cli("mfa", "reset", "careful")
    assert not own.login("careful").json("mfa", "status")["enabled"]


def test_configuration(cli):
    cli("settings", "set", "password", "min_length=9")
    assert cli.json("settings", "show")["password"]["min_length"] == 9
    cli("settings", "set", "password", "nonsense=1", code=FAILED)
    for wrong in ([], ["min_length"], ["--file", "missing"]):
        cli("settings", "set", "password", *wrong, code=USAGE)

    cli("storage", "put", "spare", "type=fs", f"path={cli.home}/spare")
    assert f"{cli.home}/spare" in cli("storage", "list")
    assert "repositories" in cli.json("storage", "usage")
    cli("storage", "allow-deletions", "spare")
    cli("storage", "adopt", "spare")
    cli("storage", "delete", "spare")
    assert "spare" not in cli("storage", "list")

    pathlib.Path(cli.home, "secret.json").write_text('{"client-secret": "very secret"}', encoding="ascii")
    cli("provider", "add", "oidc", f"issuer=http://127.0.0.1:{free_port()}", "client-id=ours",
        "redirect-uri=https://registry.example/console/callback", "--file", "secret.json")
    assert "warning" in cli.err  # nothing answers there

    def provider():
        return next((p for p in cli.json("provider", "list") if p["type"] == "oidc"), None)

    before = provider()
    number = str(before["id"])
    cli("provider", "set", number, "group-roles.staff=reader")
    assert provider()["config"] == before["config"] | {"group-roles": {"staff": "reader"}}
    for verb in ("disable", "enable"):
        cli("provider", verb, number)
        assert provider()["enabled"] == (verb == "enable")
    cli("provider", "delete", number)
    assert provider() is None


def test_cooldown(make_node, tmp_path):
    node = make_node()
    admin, cli = node.admin(), Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()
    remote = {"url": f"http://127.0.0.1:{node.port}/own", "username": USER, "password": PASSWORD}
    admin.must("PUT", "/repositories/mirror",
               {"repo": {"type": "npm-proxy", "storage": "default", "remotes": [remote]}})
    cli("repo", "create", "own", "npm")
    pathlib.Path(cli.home, "lib-1.0.0.tgz").write_bytes(tgz("lib", "1.0.0"))
    cli("file", "upload", "own", "lib-1.0.0.tgz", "lib/-/")
    cli("cooldown", "set", "enabled=true", "minimum_allowed_age=3d")
    assert cli.json("cooldown", "show")["minimum_allowed_age"] == "3d"
    file = "/mirror/lib/-/lib-1.0.0.tgz"
    made = cli.json("allow", "l*", "--repo", "mirror", "--reason", "ours")
    admin.get(file)
    cli("exception", "remove", made["id"])
    admin.get(file, 403)
    [row] = wait_until("the block", lambda: rows(cli("cooldown", "blocked"))[1:])
    cli("allow", *row[1:3], "--repo", row[0], "--reason", "urgent")
    admin.get(file)


def test_the_roles_of_a_user(cli):
    for role in ("first", "second"):
        cli("role", "put", role, "*=read")
    cli("user", "create", "rolf", "--role", "first", "--email", "r@example.com", "--pass-stdin", stdin=OTHER)
    before = cli.json("user", "get", "rolf")
    assert cli("user", "roles", "rolf", "--add", "second", "--add", "first") == "first\nsecond\n"
    cli("user", "roles", "rolf", "--remove", "second", "--remove", "frist", code=FAILED)
    assert cli.json("user", "roles", "rolf", "--remove", "first") == {"roles": ["second"]}
    assert cli.json("user", "get", "rolf") == before | {"roles": ["second"]}


def test_a_disabled_role_survives_get_and_put(cli):
    cli("role", "put", "resting", "*=read")
    cli("role", "disable", "resting")
    saved = cli("role", "get", "resting", "--json")
    cli("role", "delete", "resting")
    cli("role", "put", "resting", "-f", "-", stdin=saved)
    assert [row[-1] for row in rows(cli("role", "list", "--search", "resting"))] == ["ENABLED", "no"]


def test_yank_block_and_delete_versions(cli):
    cli("repo", "create", "wheels", "pypi")
    for version in ("1.0", "1.1", "1.2"):
        name = f"my_lib-{version}-py3-none-any.whl"
        with zipfile.ZipFile(os.path.join(cli.home, name), "w") as wheel:
            wheel.writestr(f"my_lib-{version}.dist-info/METADATA",
                           f"Metadata-Version: 2.1\nName: my-lib\nVersion: {version}\n")
        cli("file", "upload", "wheels", name, f"my-lib/{version}/")

    def yanked():
        versions = cli.json("package", "show", "wheels", "my-lib")
        return {row["version"]: row.get("state") == "yanked" for row in versions}

    cli("package", "yank", "wheels", "My_Lib", "1.0", "--reason", "broken")
    cli("package", "delete", "wheels", "my-lib", "1.2")
    assert yanked() == {"1.0": True, "1.1": False}
    cli("package", "unyank", "wheels", "my-lib", "1.0")
    assert yanked() == {"1.0": False, "1.1": False}
    cli("package", "delete", "wheels", "my-lib", "1.2", code=NOT_FOUND)
    block = cli.json("block", "add", "pypi:my-lib", "--versions", "1.0", "--versions", "1.1", "--reason", "x")
    assert block["matches"] == 2


@pytest.mark.parametrize("typed, options, code", [("y", [], FAILED), ("asked", [], OK), ("", ["--yes"], OK)])
def test_a_terminal_is_asked_before_a_repository_goes(cli, typed, options, code):
    cli("repo", "create", "asked", "file")
    keyboard, terminal = os.openpty()
    os.write(keyboard, typed.encode() + b"\n")
    done = subprocess.run([cli.program, "repo", "delete", "asked", *options], env=cli.environment({}),
                          stdin=terminal, stderr=terminal, timeout=60, check=False)
    os.close(keyboard)
    os.close(terminal)
    assert done.returncode == code
    cli("repo", "get", "asked", code=NOT_FOUND if code == OK else OK)


def test_a_group_gives_up_the_names_of_a_former_member_once(cli):
    for repo in "stays", "leaves":
        cli("repo", "create", repo, "file")
    cli("repo", "create", "shrinking", "file-group", "--member", "stays", "--member", "leaves")
    cli("repo", "free", "shrinking", "leaves", code=NOT_FOUND)
    cli("repo", "edit", "shrinking", "--remove-member", "leaves")
    assert cli.json("repo", "free", "shrinking", "leaves") == {"member": "leaves"}
    cli("repo", "free", "shrinking", "leaves", code=NOT_FOUND)


def test_a_freed_name_takes_other_content_and_the_original_comes_back(cli):
    cli("repo", "create", "final", "maven", "--set", "keep_deleted=1d")
    jar = "a/lib/1.0/lib-1.0.jar"
    for content, free in (("first", ("package", "free", "final", "a:lib", "1.0")),
                          ("second", ("file", "free", "final", "a/lib"))):
        cli("file", "upload", "final", "-", jar, stdin=content)
        cli("file", "delete", "final", jar)
        assert cli.json(*free) == {"files": 1}
    _, original = cli.json("repo", "deleted", "final")
    cli("repo", "restore", "final", jar, "--id", "first", code=USAGE)
    assert cli.json("repo", "restore", "final", jar, "--id", str(original["id"])) == {"files": 1}
    assert cli("file", "download", "final", jar, "-") == "first"


def test_a_deletion_is_shown_undone_and_purged(cli):
    cli("repo", "create", "regret", "file")
    for path in ("docs/a", "docs/b", "secret"):
        cli("file", "upload", "regret", "-", path, stdin=path)

    def delete(path):
        cli("file", "delete", "regret", path)
        return re.search(r"`pantera deletion undo (\d+)`", cli.err)[1]

    first = delete("docs/a")
    assert [row[0] for row in rows(cli("deletion", "list", "regret"))] == ["ID", first]
    assert rows(cli("deletion", "show", first))[-1][:2] == ["docs/a", "docs/a"]
    assert "would be restored" in cli("deletion", "undo", first, "--dry-run")
    cli("file", "download", "regret", "docs/a", "-", code=NOT_FOUND)
    cli("deletion", "undo", first)
    assert cli("file", "download", "regret", "docs/a", "-") == "docs/a"

    leak = delete("secret")
    assert "would purge 1 file" in cli("deletion", "purge", leak, "--dry-run")
    purged = cli.json("deletion", "purge", leak, "--yes")
    assert (purged["files"], purged["freed_bytes"], purged["remains"]["items"]) == (1, len("secret"), [])
    cli("deletion", "undo", leak, code=FAILED)

    delete("docs/b")
    assert "would purge 1 file" in cli("repo", "purge", "regret", "docs", "--dry-run")
    assert cli.json("repo", "purge", "regret", "--yes")["freed_bytes"] == len("docs/b")
    assert "docs/b" in cli("repo", "list-purged", "regret", "docs")
    assert [row["state"] for row in cli.json("deletion", "list", "regret")] == ["purged", "purged", "undone"]


def test_dry_runs_say_so(cli):
    cli("repo", "create", "dry", "file", "--set", "keep_deleted=1d")
    cli("file", "upload", "dry", "-", "--", "-n", stdin="x")
    cli("file", "delete", "dry", "--", "-n")
    assert cli.json("repo", "restore", "dry", "/-n") == {"files": 1}
    cli("file", "move", "--dry-run", "--", "dry", "-n", "dry", "b")
    assert "dry run" in cli.err
    assert "would delete" in cli("repo", "delete", "dry", "--dry-run") and "dry run" in cli.err
    cli("repo", "delete", "never-made", "--dry-run", code=NOT_FOUND)
    assert [row["name"] for row in cli.json("file", "list", "dry", "")] == ["-n"]


def test_times_and_pages_of_the_audit_log(cli):
    cli("repo", "create", "timed", "file")

    def found(*options):
        return cli.json("audit", "--resource", "timed", *options)["items"]

    [row] = found()
    minute = row["time"][:16]
    for earlier in ("24h", minute[:10], minute.replace("T", " "), minute + ":59+01:00", "1000", ""):
        assert found("--since", earlier) == [row], earlier
    assert found("--since", minute + "-01:00") == found("--until", "1h") == []
    for wrong in ("soon", "6M", "2026-02-30"):
        cli("audit", "--since", wrong, code=USAGE)
    cli("audit", "--page", "1", "--size", "1")
    assert "Showing " in cli.err


@pytest.mark.parametrize("variable, code", [("PANTERA_USER_PASS", SIGN_IN), ("PANTERA_TOKEN", NOT_FOUND)])
def test_the_repository_port_names_the_api(cli, server, variable, code):
    secret = PASSWORD if variable == "PANTERA_USER_PASS" else cli("token", "create").strip()
    cli("repo", "list", code=code, env={"PANTERA_URL": f"http://127.0.0.1:{server.port}", variable: secret})
    assert f"PANTERA_URL to {cli.url}" in cli.err


def test_help_has_valid_examples(new):
    """Without a session, a valid command gets as far as asking for one."""
    cli = new()
    assert re.fullmatch(r"pantera \d\S* \(\S+\)\n", cli("--version"))
    for noun in {command.split()[0] for command in TABLE}:
        examples = re.findall(r"(?m)^  pantera (.*)", cli("help", noun).split("\n\n")[1])
        assert examples and all(example.startswith(noun) for example in examples), noun
        for example in examples if noun not in ("login", "logout", "completion", "version") else ():
            if not example.startswith("go pack"):  # it needs no server
                cli(*shlex.split(example), code=SIGN_IN)


def test_usage(new):
    """Misuse is 2 and says what there is; help is 0."""
    cli = new()
    for words in ([], ["nonsense"], ["repo"], ["repo", "nonsense"], ["repo", "get"],
                  ["repo", "get", "a", "b"], ["whoami", "--nonsense"], ["whoami", "--url"],
                  ["whoami", "--search", "x"], ["whoami", "--json=x"], ["completion", "csh"], ["x"] * 100,
                  ["whoami"] + ["--json"] * 40):
        cli(*words, code=USAGE)
    for words in (["help"], ["--help"], ["help", "repo"], ["repo", "--help"], ["-h"]):
        assert "pantera" in cli(*words)
    assert "repo rename" in cli("repo", "--help") and "user list" not in cli("repo", "--help")


# Each prints the completions of the last word. bash and zsh run the function with the variables that the
# shell itself would set; fish has a command for it.
COMPLETE = {
    "bash": r"""
source <("$0" completion bash)
complete -p pantera >/dev/null || exit 9
COMP_WORDS=("$@")
COMP_CWORD=$(($# - 1))
COMP_LINE="$*"
COMP_POINT=${#COMP_LINE}
COMPREPLY=()
_pantera
printf '%s\n' "${COMPREPLY[@]}"
""",
    "zsh": r"""
found() { local item; for item; do [[ $item == $PREFIX* ]] && print -r -- ${item%%:*}; done }
compdef() { defined=$1 }
_describe() { found ${(P)2} }
compadd() { shift; found $@; true }
_files() { found *(N) }
source <($0 completion zsh)
[[ $defined == _pantera ]] || exit 9
words=("$@") CURRENT=$# PREFIX=${@[-1]}
_pantera
true
""",
    "fish": r"""
$argv[1] completion fish | source; or exit 9
complete -C (string join ' ' -- $argv[2..-1]) | string replace -r '\t.*' ''; or true
"""}
START = {"bash": ["bash", "--norc", "-c"], "zsh": ["zsh", "-f", "-c"], "fish": ["fish", "--no-config", "-c"]}


@pytest.mark.parametrize("shell", [pytest.param(shell, marks=[] if shell == "bash" else pytest.mark.long)
                                   for shell in sorted(COMPLETE)])
def test_completion(new, shell):
    """In a real shell: nouns, verbs, options of the command, nothing for a value."""
    cli = new()
    cli("completion", shell)

    def complete(*words):
        out = subprocess.run([*START[shell], COMPLETE[shell], cli.program, "pantera", *words], check=True,
                             text=True, stdout=subprocess.PIPE, cwd=cli.home, stderr=subprocess.STDOUT,
                             timeout=30, env=cli.environment({}))
        return set(out.stdout.split())

    nouns = {c.split()[0] for c in TABLE}
    assert complete("") == nouns
    assert complete("re") == {noun for noun in nouns if noun.startswith("re")} != set()
    assert complete("repo", "") == {c.split()[1] for c in TABLE if c.startswith("repo ")} | {"show"}
    assert complete("repo", "ren") == {"rename"}
    assert {"--storage", "--url", "--json"} <= complete("repo", "create", "x", "file", "--")
    assert "--storage" not in complete("repo", "list", "--")
    assert complete("repo", "create", "--st") == {"--storage"}
    assert complete("--url", "http://h:1", "clu") == {"cluster"}
    if shell == "bash":  # it splits words at these characters
        assert complete("--url", "http", ":", "//h", ":", "1", "clu") == {"cluster"}
        assert complete("--url", "=", "http", ":", "//h", "--json", "clu") == {"cluster"}
    assert complete("login", "--user", "") == set()
    with open(os.path.join(cli.home, "certificate.pem"), "w", encoding="utf-8"):
        pass
    assert complete("login", "--ca", "cert") == {"certificate.pem"}
    assert complete("completion", "") == set(COMPLETE)
    assert complete("cluster", "upgrade", "") == {"hold", "finalize", "prepare-rollback"}
    assert complete("whoami", "--") >= {"--json", "--ca"}
    assert complete("user", "delete", "") == set()  # not signed in
    cli.login()("repo", "create", "completed", "file")
    cli("role", "put", "$(touch hacked)", "completed=read")
    assert complete("repo", "delete", "compl") == complete("setup", "npm", "compl") == {"completed"}
    assert complete("repo", "create", "x", "npm") == {"npm", "npm-proxy", "npm-group"}
    assert complete("backup", "create", "def") == {"default"}
    assert "admin" in complete("role", "get", "") and not os.path.exists(os.path.join(cli.home, "hacked"))
    assert complete("repo", "delete", "completed", "") == set() and cli("repo", "get", "completed")


def test_every_command_was_driven():
    """A row of commands.def without a test fails here. (Only when the whole file has run.)"""
    if "cluster status" not in driven:
        pytest.skip("only some of the tests have run")
    wanted = {c for c in TABLE if not ELSEWHERE.keys() & {c, c.split()[0]}}
    assert wanted <= driven
