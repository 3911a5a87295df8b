# SPDX-License-Identifier: Apache-2.0
"""`affected` follows the credentials that downloaded a worm, and `contain` stops them."""

import json
import os
import pathlib
import pty
import re
import shlex
import subprocess
import time

import pytest

from browser import use
from command_line import FAILED, USAGE, Cli, admin_cli
from download_record import BEHIND_INGRESS, SEES_DOWNLOADS, affected, downloads
from drivers import FORMATS, Docker, Maven, Npm
from job_issuer import GRANT, job_token, key_set, trust_rule
from npm_clients import Home
from npm_kit import api_token, publish, put_npm, put_proxy
from oci import make_proxy, make_repo, sha
from pantera import PASSWORD, ROOT, Client, wait_until
from replicas import change_replica

WORM, WORM_FILE = "npm:color-kit@2.0.1", "color-kit/-/color-kit-2.0.1.tgz"
CONTAIN = ("contain", WORM, "--reason", "worm", "--yes")
ISSUER = "https://ci.example"
PUBLISHER = {"adapter_basic_permissions": {"*": ["read", "write"]}}


def prepared(node):
    """Returns the administrator of a node on which `public` has the worm, and `npm` is for our packages."""
    admin = node.admin()
    put_npm(admin, "public")
    put_npm(admin)
    assert publish(admin, "color-kit", "2.0.1", repo="public").status < 300
    admin.put_role("publisher", PUBLISHER)
    return admin


@pytest.fixture
def admin(make_node):
    return prepared(make_node(BEHIND_INGRESS))


def open_to_everyone(admin):
    admin.put_role("anonymous", {"adapter_basic_permissions": {"public": ["read"]}})
    admin.must("POST", "/roles/anonymous/enable")


def infect(admin, client, headers=None):
    known = affected(admin, WORM)["downloads"]["total"]
    assert client.repo("GET", f"/public/{WORM_FILE}", None, headers).status == 200
    downloads(admin, WORM, known + 1)
    return client


def token_client(owner, label):
    return Client(owner.node, token=api_token(owner, label))


def robot_token(admin, name, label="build"):
    """Returns a new token of the service account `name`."""
    admin.must("PUT", f"/service-accounts/{name}", {"roles": ["publisher"]})
    return admin.must("POST", f"/service-accounts/{name}/tokens", {"label": label})["token"]


def robot(admin, name, label="build"):
    return Client(admin.node, token=robot_token(admin, name, label))


def cli_with(admin, token):
    cli = Cli(f"{admin.node.dir}/robot", admin_cli(admin.node).url)
    cli.variables["PANTERA_TOKEN"] = token
    return cli


def put_repos(admin, kind, *names):
    for name in names:
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default"}})


def upload(client, path, content):
    assert client.repo("PUT", path, content).status < 300


def statuses(client, *paths):
    return [client.repo("GET", path).status for path in paths]


def release(client, name, version="1.0.1", repo="npm", content="x"):
    assert Npm().publish(client, repo, name, version, content).status < 300


def status_of(admin, name, version="1.0.1", repo="npm"):
    return admin.repo("GET", f"/{repo}/{name}/-/{name}-{version}.tgz").status


def listed(admin, name, *fields):
    return sorted(tuple(item.get(field) for field in fields) for item in affected(admin, WORM)[name]["items"])


def gaps(client):
    return {gap["kind"] for gap in affected(client, WORM)["unchecked"]} - {"period"}


def run(cli, *words):
    """For a command that prints its work and still fails."""
    process = cli.start(*words)
    out, err = process.communicate(timeout=60)
    return process.returncode, out, err


def job(node, **claims):
    exchanged = Client(node).must(
        "POST", "/auth/token/exchange", GRANT | {"subject_token": job_token(ISSUER, **claims)}
    )
    return Client(node, token=exchanged["access_token"])


def put_rule(admin, name, **more):
    rule = trust_rule(ISSUER, "ci", {"public": ["read"], "npm": ["read", "write"]}, keys=key_set(), **more)
    admin.must("PUT", f"/trust-rules/{name}", rule)


def test_the_drill_takes_the_three_commands_of_the_manual(make_cluster, make_node, tmp_path):
    page = pathlib.Path(ROOT, "docs/guide/incidents.md").read_text(encoding="utf-8")
    commands = re.findall(
        r"^pantera (.*)", page.split("## Containing a worm")[1].split("\n## ")[0], re.MULTILINE
    )
    block, ask, contain = (shlex.split(command) for command in commands)
    outside, nodes = prepared(make_node()), make_cluster().nodes
    open_to_everyone(outside)
    admin = nodes[0].admin()
    put_npm(admin)
    put_proxy(admin, "mirror", f"http://127.0.0.1:{outside.node.port}/public")
    group = {"type": "npm-group", "members": ["npm", "mirror"], "upload_to": "npm"}
    admin.must("PUT", "/repositories/all", {"repo": group})
    admin.put_role("publisher", PUBLISHER)
    homes = {}
    for name, node in ("web", nodes[0]), ("api", nodes[1]):
        homes[name] = Home(tmp_path / name, f"http://127.0.0.1:{node.port}/all", robot_token(admin, name))
    web, api = homes.values()

    web.npm("publish", cwd=web.package("ui", "1.0.0"))
    web.npm("install", cwd=web.project(dependencies={"color-kit": "^2.0.0"}))
    web.npm("publish", cwd=web.package("ui", "1.0.1"))
    api.npm("publish", cwd=api.package("client", "3.0.0"))
    downloads(admin, WORM, 1)

    cli = Cli(tmp_path / "on-call", f"http://127.0.0.1:{nodes[2].api_port}").login()
    cli(*block)
    shown = cli(*ask)
    assert re.search(r"Published afterwards: 1\n.*\nnpm +ui +1\.0\.1 +latest +token 'build' of web", shown), (
        shown
    )
    code, screen = cli.at_terminal(*contain, typed="yes\n")
    assert code == 0 and "revoked: token 'build' of web" in screen and "blocked: ui 1.0.1 in npm" in screen

    assert "401" in web.npm("publish", cwd=web.package("ui", "1.0.2"), ok=False).said
    project = api.project(dependencies={"ui": "^1.0.0", "client": "*"})
    api.npm("install", cwd=project)
    assert (api.has(project, "ui"), api.has(project, "client")) == ("1.0.0", "3.0.0")
    assert [status_of(node.admin(), "ui", repo="all") for node in nodes] == [403] * 3
    assert cli.json("affected", "campaign:inc-4711")["stored"]["items"][0]["version"] == "1.0.1"


def test_nothing_changes_without_a_confirmation_or_a_second_time(admin):
    cli, client = admin_cli(admin.node), infect(admin, robot(admin, "ci"))
    release(client, "ui")

    def changes():
        return [
            admin.must("GET", f"/audit?action={action}")["total"] for action in ("token.revoke", "block.add")
        ]

    cli(*CONTAIN[:-1], code=USAGE)
    assert "--yes" in cli.err
    cli("contain", WORM, "--yes", code=USAGE)
    assert run(cli, *CONTAIN, "--campaign", "?" * 150)[0] == FAILED
    assert run(cli, "contain", WORM, "--reason", "two\nlines", "--yes")[0] == FAILED
    assert cli.at_terminal(*CONTAIN[:-1], typed="no\n")[0] == FAILED
    assert "Releases to block: 1 (each block covers the same bytes in every repository" in cli(
        "contain", WORM, "--dry-run"
    )
    assert changes() == [0, 0]

    done = json.loads(cli("contain", "--from", "-", *CONTAIN[2:], "--json", stdin=WORM + "\n"))
    assert [item["outcome"] for item in done["credentials"] + done["releases"]] == ["revoked", "blocked"]
    assert "There is nothing to revoke or block." in cli(*CONTAIN)
    names = {
        "credentials": [{key: done["credentials"][0][key] for key in ("kind", "name", "token_id")}],
        "releases": [{"digests": done["releases"][0]["digests"]}],
    }
    again = admin.must("POST", "/affected/contain", {"reason": "again", **names})
    assert {item["outcome"] for item in again["credentials"] + again["releases"]} == {"unchanged"}
    for digests in [], ["sha256:00"], ["x" * 71]:
        bad = {"reason": "bad", "releases": [{"digests": digests}]}
        assert admin.api("POST", "/affected/contain", bad).status == 400
    assert changes() == [1, 1]


def test_a_release_that_appears_during_the_question_is_blocked_too(admin):
    cli, client = admin_cli(admin.node), infect(admin, robot(admin, "ci"))
    screen, terminal = pty.openpty()
    with subprocess.Popen(
        [cli.program, *CONTAIN[:-1]],
        env=cli.environment({}),
        stdin=terminal,
        stdout=terminal,
        stderr=terminal,
    ) as process:
        os.close(terminal)
        shown = b""
        while b"to continue" not in shown:
            shown += os.read(screen, 65536)
        release(client, "late")
        os.write(screen, b"yes\nyes\n")
        assert process.wait(60) == 0
    os.close(screen)
    assert status_of(admin, "late") == 403


def test_a_shared_token_gives_only_possibly(admin):
    cli, shared = admin_cli(admin.node), robot(admin, "shared")
    release(shared, "before")
    infect(admin, shared, {"X-Forwarded-For": "192.0.2.7"})
    release(shared, "maybe")
    release(infect(admin, robot(admin, "single")), "surely")
    assert listed(admin, "published", "package", "certainty") == [
        ("maybe", "possibly"),
        ("surely", "certainly"),
    ]

    assert "only possibly exposed: 1" in cli(*CONTAIN, "--only-certain")
    assert listed(admin, "credentials", "state") == [("revoked",)] * 2
    assert [status_of(admin, name) for name in ("before", "maybe", "surely")] == [200, 200, 403]
    cli(*CONTAIN)
    assert [status_of(admin, name) for name in ("before", "maybe")] == [200, 403]
    admin.must("PUT", "/settings/downloads", {"addresses": False})
    assert listed(admin, "published", "certainty") == [("possibly",)] * 2


def test_a_password_stands_for_the_account_until_somebody_else_resets_it(admin):
    node, cli = admin.node, admin_cli(admin.node)
    admin.put_user("ann", roles=["publisher"])
    session = Client(node).login("ann", PASSWORD)
    older = token_client(session, "older")
    by_password = infect(admin, Client(node, "ann", PASSWORD))
    for client, name in (by_password, "a"), (session, "b"), (token_client(session, "new"), "c"), (older, "d"):
        release(client, name)
    assert listed(admin, "published", "package") == [("a",), ("b",), ("c",), ("d",)]
    assert listed(admin, "credentials", "kind", "reason") == [
        ("account", "downloaded"),
        ("token", "created"),
        ("token", "same_address"),
    ]

    assert "disabled: account ann" in cli(*CONTAIN)
    assert {publish(client, "e", "1.0.0").status for client in (by_password, session, older)} == {401}
    cli("user", "enable", "ann")
    release(by_password, "again")
    assert "disabled: account ann" in cli(*CONTAIN) and status_of(admin, "again") == 403

    cli("user", "passwd", "ann", "--pass-stdin", stdin=PASSWORD + "-new\n")
    cli("user", "enable", "ann")
    release(Client(node, "ann", PASSWORD + "-new"), "a", "1.0.2")
    assert "There is nothing to revoke or block." in cli(*CONTAIN)
    assert ("account", "reset") in listed(admin, "credentials", "kind", "state")


def test_credentials_that_a_stolen_administrator_made_are_followed(admin):
    node = admin.node
    admin.put_role("boss", {"all_permission": {}})
    admin.put_user("eve", roles=["boss"])
    admin.put_user("bob", roles=["publisher"])
    admin.must("PUT", "/service-accounts/ci", {"roles": ["publisher"]})
    eve = infect(admin, Client(node).login("eve", PASSWORD))
    eve.put_role("wide", PUBLISHER)
    eve.put_user("mallory", roles=["wide"])
    release(token_client(Client(node).login("mallory", PASSWORD), "grandchild"), "a")
    put_rule(eve, "back-door")
    release(job(node), "b")
    Cli(f"{node.dir}/eve", admin_cli(node).url).login("eve")(
        "user", "passwd", "bob", "--pass-stdin", stdin="stolen-" + PASSWORD + "\n"
    )
    release(Client(node, "bob", "stolen-" + PASSWORD), "c")

    assert listed(admin, "published", "package", "certainty") == [(name, "certainly") for name in "abc"]
    changes = listed(admin, "changes", "action", "resource")
    assert {("role.put", "wide"), ("user.put", "mallory"), ("trust.put", "back-door")} <= set(changes)
    assert "role.put" in admin_cli(node)(*CONTAIN)
    assert listed(admin, "credentials", "kind", "name", "state") == [
        ("account", "bob", "disabled"),
        ("account", "eve", "disabled"),
        ("account", "mallory", "disabled"),
        ("token", "ci", "revoked"),
        ("token", "mallory", "revoked"),
        ("trust_rule", "back-door", "deleted"),
    ]


def test_only_the_infected_run_of_a_trust_rule_is_contained(admin):
    node = admin.node
    admin.must("PUT", "/service-accounts/ci", {"roles": ["publisher"]})
    put_rule(admin, "builds")
    same_run, other_run = job(node, run_id="1"), job(node, run_id="2")
    release(infect(admin, job(node, run_id="1")), "a")
    release(same_run, "b")
    release(other_run, "c")
    assert listed(admin, "published", "package", "certainty") == [("a", "certainly"), ("b", "possibly")]
    admin_cli(node)(*CONTAIN)
    assert publish(same_run, "b", "1.0.2").status == 401
    release(other_run, "c", "1.0.2")
    release(job(node, run_id="3"), "d")


def test_the_operator_is_never_signed_out(admin):
    cli = admin_cli(admin.node)
    token = api_token(admin, "own")
    release(infect(admin, admin), "a")
    code, out, err = run(cli, *CONTAIN)
    assert code == FAILED and "blocked: a 1.0.1" in out and "pantera user passwd admin" in err

    infect(admin, Client(admin.node, token=token))
    cli.variables["PANTERA_TOKEN"] = token
    code, _, err = run(cli, *CONTAIN)
    assert code == FAILED and "pantera token revoke" in err
    assert listed(admin, "credentials", "state") == [("active",)] * 2

    cli.variables.clear()
    cli("user", "passwd", "admin", "--pass-stdin", stdin=f"{PASSWORD}\n{PASSWORD}-new\n")
    assert "There is nothing" in cli.login(password=PASSWORD + "-new")(*CONTAIN)


def test_each_part_needs_its_permission(admin):
    node = admin.node
    release(infect(admin, robot(admin, "ci")), "ui")
    everywhere = {"adapter_basic_permissions": {"*": ["read"]}}
    audit, blocks = {"api_admin_permissions": ["admin"]}, {"api_cooldown_permissions": ["read", "write"]}
    token_id = affected(admin, WORM)["credentials"]["items"][0]["token_id"]
    digests = affected(admin, WORM)["published"]["items"][0]["digests"]
    revoke = {"reason": "x", "credentials": [{"kind": "token", "name": "ci", "token_id": token_id}]}
    block = {"reason": "x", "releases": [{"digests": digests}]}
    for name, permissions in {
        "no-audit": SEES_DOWNLOADS | everywhere | blocks,
        "no-downloads": audit | everywhere,
        "one-repository": audit
        | SEES_DOWNLOADS
        | blocks
        | {"adapter_basic_permissions": {"public": ["read"]}},
    }.items():
        admin.put_role(name, permissions)
        admin.put_user(name, roles=[name])
        client = Client(node).login(name, PASSWORD)
        answer = affected(client, WORM)
        assert [answer[part] for part in ("credentials", "published", "changes")] == [None] * 3
        assert gaps(client) & {"audit", "downloads"}
        Cli(f"{node.dir}/{name}", admin_cli(node).url).login(name)(*CONTAIN, code=FAILED)
        assert client.api("POST", "/affected/contain", block).status == 403
        client.api("POST", "/affected/contain", revoke)
    assert listed(admin, "credentials", "state") == [("active",)] and status_of(admin, "ui") == 200


def test_the_answer_says_what_it_could_not_follow(admin):
    node = admin.node
    infect(admin, robot(admin, "ci"))
    assert not gaps(admin) & {"credentials", "audit"}
    open_to_everyone(admin)
    infect(admin, Client(node))
    assert "credentials" in gaps(admin)
    node.stop()
    change_replica(node, f"INSERT INTO audit_anchor VALUES (1, 0, {int(time.time() * 1000)}, zeroblob(32))")
    code, out, _ = run(admin_cli(node.start()), "contain", WORM, "--dry-run")
    assert code == FAILED and "have expired" in out


def test_a_download_just_before_the_command_is_contained(admin):
    """The first download has just been reported, so the node holds back the second one for a second."""
    cli, late = admin_cli(admin.node), robot(admin, "late")
    infect(admin, robot(admin, "early"))
    assert statuses(late, f"/public/{WORM_FILE}") == [200]
    assert [item["name"] for item in cli.json(*CONTAIN)["credentials"]] == ["early", "late"]


def test_following_nothing_is_no_success(admin):
    cli = admin_cli(admin.node)

    def is_incomplete(question):
        code, out, err = run(cli, "contain", question, *CONTAIN[2:])
        return code == FAILED and "incomplete" in err and "There is nothing" not in out

    assert "There is nothing to revoke or block." in cli(*CONTAIN)
    assert is_incomplete("npm:colour-kit@2.0.1") and is_incomplete("npm:color-kit@2.1.0")

    admin.put_user("bob", roles=["publisher"])
    release(infect(admin, Client(admin.node, "bob", PASSWORD)), "ui")
    admin.must("DELETE", "/users/bob")
    assert is_incomplete(WORM)

    open_to_everyone(admin)
    release(admin, "open", repo="public")
    assert status_of(Client(admin.node), "open", repo="public") == 200
    downloads(admin, "npm:open@1.0.1", 1)
    assert is_incomplete("npm:open@1.0.1")


def test_downloads_that_may_be_missing_are_no_success(admin, tmp_path):
    node, advisory = admin.node, tmp_path / "advisory.json"
    infect(admin, robot(admin, "ci"))
    package = {"package": {"ecosystem": "npm", "name": "color-kit"}, "versions": ["2.0.1"]}
    record = {"id": "MAL-1", "modified": "2025-09-08T00:00:00Z", "affected": [package]}
    advisory.write_text(json.dumps(record))
    admin_cli(node)("advisory", "import", str(advisory))
    code, out, _ = run(admin_cli(node), "contain", "MAL-1", *CONTAIN[2:])
    assert code == FAILED and "hosted packages" in out and "There is nothing" not in out

    now_ms = int(time.time() * 1000)
    for until_ms, expected in (now_ms - 3600_000, 0), (now_ms, FAILED):
        node.stop()
        change_replica(node, f"INSERT INTO download_gap VALUES (NULL, 2, 1, {until_ms}, 'unreported')")
        assert run(admin_cli(node.start()), *CONTAIN)[0] == expected


def test_the_other_credentials_on_an_infected_machine_are_possibly_exposed(admin):
    installs, publishes, elsewhere = (robot(admin, "web", label) for label in ("install", "publish", "far"))
    stranger = robot(admin, "api")
    put_repos(admin, "file", "files")
    infect(admin, installs)
    release(publishes, "ui")
    release(stranger, "client")
    assert elsewhere.repo("PUT", "/files/notes", b"notes", {"X-Forwarded-For": "192.0.2.7"}).status == 201
    assert listed(admin, "credentials", "token_label", "reason", "certainty") == [
        ("install", "downloaded", "certainly"),
        ("publish", "same_address", "possibly"),
    ]
    admin_cli(admin.node)(*CONTAIN)
    assert [status_of(admin, name) for name in ("ui", "client")] == [403, 200]

    release(robot(admin, "web", "replacement"), "ui", "1.0.2")
    assert "There is nothing to revoke or block." in admin_cli(admin.node)(*CONTAIN)


def test_older_audit_entries_are_not_read(admin):
    """A query stops after 200,000 rows, so it would report a gap if it read these."""
    node, client = admin.node, robot(admin, "ci")
    release(infect(admin, client), "ui")
    token_id = affected(admin, WORM)["credentials"]["items"][0]["token_id"]
    now_ms = int(time.time() * 1000)
    node.stop()
    change_replica(
        node,
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < 201000) "
        f"INSERT INTO audit SELECT -i, {now_ms - 3600_000}, 'ci', '', '', 'login', '', '', "
        "NULL, NULL, x'', x'' FROM n",
    )
    change_replica(node, f"INSERT INTO audit_token SELECT seq, '{token_id}' FROM audit WHERE seq < 0")
    admin = node.start().admin()
    assert "spread" not in gaps(admin) and listed(admin, "published", "package") == [("ui",)]
    node.stop()
    change_replica(node, f"UPDATE audit SET time_ms = {now_ms} WHERE seq < 0")
    assert "spread" in gaps(node.start().admin())
    assert run(admin_cli(node), *CONTAIN)[0] == FAILED


def test_every_format_stops_serving_and_listing_an_infected_release(admin, tmp_path):
    client = robot(admin, "ci")
    admin.folder = client.folder = tmp_path
    for kind in FORMATS:
        put_repos(admin, kind.name, f"our-{kind}")
        assert kind.publish(client, f"our-{kind}", kind.packages[0], "1.0.0", f"clean {kind}").status < 300
    infect(admin, client)
    for kind in FORMATS:
        assert kind.publish(client, f"our-{kind}", kind.packages[0], "1.0.1", f"worm {kind}").status < 300
    admin_cli(admin.node)(*CONTAIN)

    def outcome(kind):
        repo, package = f"our-{kind}", kind.packages[0]
        served = [kind.download(admin, repo, package, version).status for version in ("1.0.0", "1.0.1")]
        is_filtered = kind.has_index and kind.index_is_filtered
        return served, is_filtered and "1.0.1" in kind.versions(admin, repo, package)

    outcomes = {kind.name: outcome(kind) for kind in FORMATS}
    assert {name: got for name, got in outcomes.items() if got != ([200, 403], False)} == {}


def test_a_block_reaches_every_copy(admin):
    cli, client, image = admin_cli(admin.node), infect(admin, robot(admin, "ci")), Docker()
    for kind in "maven", "docker", "file":
        put_repos(admin, kind, f"{kind}-stage", f"{kind}-prod")
    put_repos(admin, "npm", "gone", "second")

    jar = "org/x/lib/1.0/lib-1.0"
    upload(client, f"/maven-stage/{jar}.jar", b"worm in a jar")
    upload(client, "/maven-stage/org/x/loose.jar", b"worm without a version")
    cli("package", "copy", "maven-stage", "org.x:lib", "1.0", "maven-prod")
    upload(admin, f"/maven-prod/{jar}-sources.jar", b"sources")
    assert image.publish(client, "docker-stage", "app", "1", "worm").status < 300
    cli("package", "copy", "docker-stage", "app", "1", "docker-prod", "--to-package", "release/app")
    upload(client, "/file-stage/tool.sh", b"first worm")
    cli("file", "copy", "file-stage", "tool.sh", "file-prod")
    upload(client, "/file-stage/tool.sh", b"second worm")
    cli("file", "move", "file-stage", "tool.sh", "file-stage", "moved/tool.sh")
    upload(admin, "/file-stage/tool.sh", b"fixed")
    release(client, "ui", repo="gone")
    cli("package", "promote", "gone", "ui", "1.0.1", "npm")
    cli("repo", "delete", "gone", "--yes")
    release(client, "kit", repo="second")
    cli("repo", "rename", "second", "renamed")

    assert "blocked: ui 1.0.1 in a deleted repository" in cli(*CONTAIN)
    copies = f"/maven-prod/{jar}.jar", "/maven-stage/org/x/loose.jar", "/file-prod/tool.sh"
    assert statuses(admin, *copies, "/file-stage/moved/tool.sh", "/file-stage/tool.sh") == [403] * 4 + [200]
    assert image.download(admin, "docker-prod", "release/app", "1").status == 403
    assert [status_of(admin, "ui"), status_of(admin, "kit", repo="renamed")] == [403, 403]
    assert "<version>1.0<" not in admin.repo("GET", "/maven-prod/org/x/lib/maven-metadata.xml").body.decode()


def test_files_whose_digests_the_audit_log_lacks_are_found_or_reported(admin):
    """The entry of a commit has the digests of its first 100 files."""
    cli, token = admin_cli(admin.node), robot_token(admin, "ci")
    client = infect(admin, Client(admin.node, token=token))
    put_repos(admin, "maven", "stage", "prod")
    for n in range(101):
        upload(client, f"/stage/org/x/lib/1.0/lib-1.0-part{n}.jar", f"part {n}".encode())
    cli_with(admin, token)("package", "copy", "stage", "org.x:lib", "1.0", "prod")
    assert [len(digests) for (digests,) in listed(admin, "published", "digests")] == [101, 101]

    cli("repo", "delete", "prod", "--yes")
    assert "uploads" in gaps(admin) and run(cli, "contain", WORM, "--dry-run")[0] == FAILED


def test_older_content_and_namesakes_are_not_blocked(admin):
    cli = admin_cli(admin.node)
    put_repos(admin, "npm", "prod", "other")
    put_repos(admin, "file", "files")
    release(admin, "good")
    release(admin, "utils", repo="public")
    upload(admin, "/files/kit/1.0/LICENSE", b"license")
    token = robot_token(admin, "ci")
    client = infect(admin, Client(admin.node, token=token))

    cli_with(admin, token)("package", "copy", "npm", "good", "1.0.1", "prod")
    for name, content in ("LICENSE", b"license"), ("empty", b""), ("run.sh", b"worm"):
        upload(client, f"/files/kit/1.1/{name}", content)
    for name in "utils", "gone":
        release(client, name, content="worm")
    cli("package", "delete", "npm", "gone", "1.0.1", "--yes")
    release(admin, "gone", repo="other")

    cli(*CONTAIN)
    put_proxy(admin, "later", f"http://127.0.0.1:{admin.node.port}/public")
    open_to_everyone(admin)
    assert listed(admin, "published", "package") == [("gone",), ("kit/1.1/run.sh",), ("utils",)]
    assert ("artifact.publish", "prod/good 1.0.1") in listed(admin, "changes", "action", "resource")
    clean = ("good", "prod"), ("gone", "other"), ("utils", "later")
    assert [status_of(admin, name, repo=repo) for name, repo in clean] == [200] * 3
    files = (f"/files/kit/{path}" for path in ("1.0/LICENSE", "1.1/empty", "1.1/run.sh"))
    assert statuses(admin, *files) == [200, 200, 403]


def test_a_copy_of_a_release_that_somebody_else_published_after_the_exposure_is_not_blocked(admin):
    cli, token, image = admin_cli(admin.node), robot_token(admin, "ci"), Docker()
    client, pipeline = infect(admin, Client(admin.node, token=token)), cli_with(admin, token)
    admin.put_role("publisher", {"adapter_basic_permissions": {"*": ["read", "write", "delete"]}})
    put_repos(admin, "npm", "prod")
    put_repos(admin, "docker", "stage", "live")
    put_repos(admin, "file", "files")
    for name in "copied", "promoted":
        release(admin, name)
    assert image.publish(admin, "stage", "app", "1", "clean").status < 300
    upload(admin, "/files/tool", b"clean")
    release(client, "own")

    pipeline("package", "copy", "npm", "copied", "1.0.1", "prod")
    pipeline("package", "promote", "npm", "promoted", "1.0.1", "prod")
    pipeline("package", "promote", "npm", "own", "1.0.1", "prod")
    assert image.publish(client, "live", "app", "1", "clean").status < 300
    upload(client, "/files/latest/tool", b"clean")

    assert listed(admin, "published", "repository", "package") == [("npm", "own"), ("prod", "own")]
    shown = cli(*CONTAIN)
    for change in "prod/copied 1.0.1", "prod/promoted 1.0.1", "live/app", "files/latest/tool":
        assert change in shown
    assert [status_of(admin, name, repo="prod") for name in ("copied", "promoted", "own")] == [200, 200, 403]
    assert [image.download(admin, "live", "app", "1").status, *statuses(admin, "/files/tool")] == [200, 200]


def test_a_renamed_copy_of_the_worm_is_blocked_and_followed(admin):
    put_repos(admin, "file", "files")
    client, victim = infect(admin, robot(admin, "ci")), robot(admin, "victim")
    upload(client, "/files/vendor/kit.tgz", client.repo("GET", f"/public/{WORM_FILE}").body)
    assert statuses(victim, "/files/vendor/kit.tgz") == [200]
    downloads(admin, "file:vendor/kit.tgz", 1)
    release(victim, "second")

    assert [item["name"] for item in admin_cli(admin.node).json(*CONTAIN)["credentials"]] == ["ci", "victim"]
    assert [*statuses(admin, "/files/vendor/kit.tgz"), status_of(admin, "second")] == [403, 403]


def test_a_mirrored_public_image_is_not_blocked(admin, make_node):
    kind, outside = Docker(), make_node().admin()
    make_repo(outside, "public")
    open_to_everyone(outside)
    assert kind.publish(outside, "public", "base", "1", "clean").status < 300
    make_proxy(admin, "hub", f"http://127.0.0.1:{outside.node.port}")
    make_repo(admin, "images")
    client = infect(admin, robot(admin, "ci"))
    digest = sha(kind.download(client, "hub", "public/base", "1").body)
    wait_until("the copy", lambda: affected(admin, digest)["stored"]["total"])
    assert kind.publish(client, "images", "base", "1", "clean").status < 300
    assert listed(admin, "published", "package") == []
    assert ("artifact.publish", f"images/base {digest}") in listed(admin, "changes", "action", "resource")


def test_earlier_blocks_become_lasting_and_join_the_campaign(admin):
    cli, client = admin_cli(admin.node), infect(admin, robot(admin, "ci"))
    for name in "named", "ending", "exempt", "plain":
        release(client, name)
    digests = {name: found[0] for name, found in listed(admin, "published", "package", "digests")}
    cli("block", "add", "npm:named@1.0.1", "--reason", "earlier", "--expires", "1h")
    cli("block", "add", digests["ending"], "--reason", "earlier", "--expires", "1h")
    cli("block", "add", digests["exempt"], "--reason", "earlier", "--exempt", "npm")
    cli(*CONTAIN)
    blocks = {b["id"]: b for b in admin.must("GET", "/blocks")["items"]}
    assert [(blocks[n]["reason"], blocks[n]["expires"], blocks[n]["exempt"]) for n in (2, 3, 4, 5)] == [
        (reason, None, []) for reason in ("earlier", "earlier", "worm", "worm")
    ]
    for campaign in "First", "second":
        cli(*CONTAIN, "--campaign", campaign)
        assert "There is nothing to revoke or block." in cli(*CONTAIN, "--campaign", campaign)
    for campaign in "first", "second":
        assert affected(admin, f"campaign:{campaign}")["stored"]["total"] == 4


def test_a_campaign_exposes_only_those_who_downloaded_the_infected_content(admin):
    cli = admin_cli(admin.node)
    put_repos(admin, "npm", "other")
    put_repos(admin, "file", "files", "prod")
    bystander, victim = robot(admin, "bystander"), robot(admin, "victim")
    release(admin, "ui", repo="other")
    for repo in "files", "prod":
        upload(admin, f"/{repo}/setup.sh", b"clean")
    assert statuses(bystander, "/files/setup.sh", "/other/ui/-/ui-1.0.1.tgz") == [200, 200]
    downloads(admin, "npm:ui@1.0.1", 1)

    client = infect(admin, robot(admin, "ci"))
    release(client, "ui", content="worm")
    upload(client, "/files/setup.sh", b"worm")
    assert statuses(robot(admin, "early"), "/prod/setup.sh") == [200]
    downloads(admin, "file:setup.sh", 2)
    upload(admin, "/prod/setup.sh", b"worm")
    assert statuses(victim, "/files/setup.sh") == [200]
    downloads(admin, "file:setup.sh", 3)
    upload(admin, "/files/setup.sh", b"fixed")
    assert statuses(robot(admin, "late"), "/files/setup.sh") == [200]
    downloads(admin, "file:setup.sh", 4)
    release(victim, "second")
    release(bystander, "innocent")

    (gap,) = (gap for gap in cli.json("affected", WORM)["unchecked"] if gap["kind"] == "victims")
    assert "downloaders: 1" in gap["message"]
    cli(*CONTAIN, "--campaign", "inc")
    done = cli.json("contain", "campaign:inc", *CONTAIN[2:])
    assert [item["name"] for item in done["credentials"]] == ["victim"]
    assert [status_of(admin, name) for name in ("second", "innocent")] == [403, 200]


def test_a_moved_tag_does_not_block_a_clean_image(admin):
    kind = Docker()
    make_repo(admin, "images")
    assert kind.publish(admin, "images", "app", "1", "clean").status < 300
    client = infect(admin, robot(admin, "ci"))
    clean = admin.repo("GET", "/v2/images/app/manifests/1")
    media_type = {"Content-Type": clean.headers["Content-Type"]}
    assert client.repo("PUT", "/v2/images/app/manifests/stable", clean.body, media_type).status == 201
    assert kind.publish(client, "images", "app", "latest", "infected").status < 300
    assert listed(admin, "published", "package", "tags") == [("app", ["latest"])]
    assert listed(admin, "changes", "action") == [("tag.set",)]
    admin_cli(admin.node)(*CONTAIN)
    assert [kind.download(admin, "images", "app", tag).status for tag in ("1", "latest")] == [200, 403]
    assert kind.publish(admin, "images", "app", "latest", "fixed").status < 300
    assert kind.download(admin, "images", "app", "latest").status == 200


def test_a_version_that_looks_like_a_range_blocks_no_others(admin):
    kind = Maven()
    put_repos(admin, "maven", "jars")
    package = kind.packages[0]
    assert kind.publish(admin, "jars", package, "1.5").status < 300
    assert kind.publish(infect(admin, robot(admin, "ci")), "jars", package, "1.x", "worm").status < 300
    admin_cli(admin.node)(*CONTAIN)
    assert [kind.download(admin, "jars", package, version).status for version in ("1.5", "1.x")] == [200, 403]


@pytest.mark.long
def test_the_console_contains_a_worm(admin, tmp_path):
    release(infect(admin, robot(admin, "ci")), "ui")
    use("worm", [admin.node], tmp_path, question=WORM, release="ui 1.0.1")
    wait_until("the block", lambda: status_of(admin, "ui") == 403)
