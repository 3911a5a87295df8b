# SPDX-License-Identifier: Apache-2.0
"""Threat indicators with real clients, feeds of malicious packages, and what must happen only once in a
cluster. tests/contract/dialect_panguard.py has the answers of each route."""
import json
import shutil
import ssl
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor

import pytest
from aiosmtpd.smtp import AuthResult

from mailbox_server import Mailbox
from npm_clients import Home
from oci import SRC, Skopeo, push_image
from pantera import PASSWORD, USER, Client, free_port, wait_until
from pydist import Tools, index, wheel
from command_line import FAILED, NOT_FOUND, USAGE, Cli
from browser import publish
from people import totp
from upstream import Upstream
from panguard import ask


def put_repo(client, name, kind, remote=None):
    remotes = {"remotes": [{"url": remote, "username": USER, "password": PASSWORD}]} if remote else {}
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, "storage": "default", **remotes}})


# --- real clients: publish(client) into the repository that is named like the format; install(node, repo) ---

def npm_client(folder):
    def install(node, repo, works):
        url = f"http://127.0.0.1:{node.port}/{repo}"
        home = Home(folder / str(time.time_ns()), url, node.admin().authorization[7:])
        home.npm("install", "evil@1.0.0", cwd=home.project(), ok=works)
        if not works:  # a lock file names the file itself
            assert "MALICIOUS" in home.npm("install", f"{url}/evil/-/evil-1.0.0.tgz", ok=False).said
    return lambda client: publish(client, "evil", "1.0.0"), install


def pypi_client(folder):
    tools = Tools(folder)
    file = wheel(folder, "evil", "1.0.0")
    return (lambda client: tools.twine(f"http://127.0.0.1:{client.node.port}/pypi/", file),
            lambda node, repo, works: tools.pip("site", index(node, repo), "evil", status=int(not works)))


def docker_client(folder):
    def install(node, repo, works):
        Skopeo(folder).run("copy", *SRC, f"docker://127.0.0.1:{node.port}/{repo}/docker/evil:1.0.0",
                           f"dir:{time.time_ns()}", fails=None if works else "MALICIOUS")
    names = ("docker/evil", "docker/docker/evil")  # a proxy's name for it begins with upstream's repository
    return lambda client: [push_image(client, name, "1.0.0") for name in names], install


@pytest.mark.parametrize("kind, make, name", [("npm", npm_client, "evil"), ("pypi", pypi_client, "evil"),
                                              ("docker", docker_client, "docker/evil")])
@pytest.mark.long
def test_an_indicator_stops_the_next_install(cluster, make_node, tmp_path, kind, make, name):
    """Hosted, cached and not cached yet; through other nodes than the one that got the indicator."""
    (one, two, three), upstream = cluster.nodes, make_node()
    admin, (upload, install) = one.admin(), make(tmp_path)
    for client in (admin, upstream.admin()):
        put_repo(client, kind, kind)
        upload(client)
    remote = f"http://127.0.0.1:{upstream.port}" + {"npm": "/npm", "pypi": "/pypi/simple", "docker": ""}[kind]
    for repo in ("cached", "cold"):
        put_repo(admin, repo, kind + "-proxy", remote)
    for repo in (kind, "cached"):
        install(two, repo, True)
    assert ask(admin, "POST", "/iocs", {"value": f"pkg:{kind}/{name}@1.0.0"}).status == 201
    for repo in (kind, "cached", "cold"):
        install(two, repo, False)
    assert "MALICIOUS" in admin.at(three).must("GET", "/cooldown/blocked")["items"][0]["reason"]
    assert ask(admin.at(three), "DELETE", f"/iocs/pkg:{kind}/{name}@1.0.0").status == 200
    for repo in (kind, "cached", "cold"):
        install(two, repo, True)


# --- accounts ---

def on_all_at_once(nodes, path, body_for):
    with ThreadPoolExecutor(len(nodes)) as pool:
        return sorted(pool.map(lambda n: ask(Client(n), "POST", path, body_for(n)).status, nodes))


def test_once_in_a_cluster(make_cluster):
    """A registration, a one-time password and a token from a mail, each on three nodes at the same time."""
    with Mailbox() as box:
        config = {"mail": box.config, "dialects": {"panguard": {"registration_role": "reader"}}}
        nodes = make_cluster(config=config).nodes
        ann = {"email": "ann@example.org", "name": "Ann", "password": PASSWORD}
        assert on_all_at_once(nodes, "/auth/register", lambda _: ann) == [200, 200, 201]

        session = Client(nodes[0]).login(ann["email"])
        secret = ask(session, "POST", "/auth/totp/setup", ann).json()["data"]["secret"]
        step = int(time.time() // 30)
        assert ask(session, "POST", "/auth/totp/verify", {"code": totp(secret, step)}).status == 200
        with_code = ann | {"totpCode": totp(secret, step + 1)}
        assert on_all_at_once(nodes, "/auth/login", lambda _: with_code) == [200, 401, 401]

        assert ask(Client(nodes[0]), "POST", "/auth/forgot-password", ann).status == 200
        reset = {"token": box.token_for(ann["email"]), "password": "Blue-kettle-77"}
        assert on_all_at_once(nodes, "/auth/reset-password", lambda _: reset) == [200, 400, 400]
        assert ask(Client(nodes[1]), "POST", "/auth/login", ann | reset).json()["totpRequired"]


def test_registration_and_mail_are_off_by_default(make_node):
    port = free_port()
    client = Client(make_node({"dialects": {"panguard": {"listen": f"127.0.0.1:{port}"}}}))
    body = json.dumps({"email": "ann@example.org", "name": "Ann", "password": PASSWORD})
    for path, setting in (("register", b"registration_role"), ("forgot-password", b"meta.mail.url")):
        r = client.request(port, "POST", "/api/auth/" + path, body)
        assert r.status == 403 and setting in r.body


def test_mail_to_another_machine_needs_tls(make_node, tmp_path):
    """127.0.0.2 stands for the other machine. One account gets five mails at most."""
    cert, key, ann = tmp_path / "mail.pem", tmp_path / "mail.key", {"email": "ann@example.org"}
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=mail", "-out",
                    cert, "-keyout", key, "-addext", "subjectAltName=IP:127.0.0.2"],
                   check=True, capture_output=True)
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    tls.load_cert_chain(cert, key)

    def forget(box):
        node = make_node({"mail": box.config | {"user": "registry", "password": "secret"},
                          "http_client": {"ca_file": str(cert)}})
        node.admin().must("PUT", "/users/ann", ann | {"pass": PASSWORD})
        answers = [ask(Client(node), "POST", "/auth/forgot-password", ann).status for _ in range(6)]
        assert answers == [200] * 5 + [429]
        return node

    with Mailbox("127.0.0.2") as box:
        node = forget(box)
        wait_until("the warnings", lambda: node.log().count(b"was not sent") == 5)
        assert not box.received
    with Mailbox("127.0.0.2", tls_context=tls, auth_required=True,
                 authenticator=lambda *a: AuthResult(success=a[-1] == (b"registry", b"secret"))) as box:
        forget(box)
        wait_until("five mails", lambda: len(box.received) == 5)


# --- feeds ---

def record(folder, name, ecosystem, package, events=(), versions=(), **more):
    affected = {"package": {"ecosystem": ecosystem, "name": package}, "versions": list(versions),
                "ranges": [{"type": "ECOSYSTEM", "events": [dict([e.split()]) for e in events]}]}
    (folder / "osv").mkdir(parents=True, exist_ok=True)
    (folder / f"osv/{name}.json").write_text(json.dumps({"id": name, "affected": [affected], **more}))


def test_records_become_ranges(make_node, tmp_path):
    node, feed = make_node(), tmp_path / "feed"
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()
    many = [f"1.0.{n}" for n in range(900)]
    record(feed, "MAL-1", "npm", "@evil/all", ["introduced 0"], ["1.0.0"])
    record(feed, "MAL-2", "PyPI", "some", versions=["1.0", "1.1", ">=0"])
    record(feed, "MAL-3", "Go", "evil.example/m", ["fixed 1.10.0", "introduced 2.0.0", "introduced 1.9.0"])
    record(feed, "MAL-4", "RubyGems", "old", ["introduced 0", "fixed 2", "introduced 3", "last_affected 3"])
    record(feed, "MAL-5", "NuGet", "many", versions=many)
    record(feed, "MAL-6", "Unknown", "x", ["introduced 0"])
    record(feed, "MAL-7", "npm", "", ["introduced 0"])
    record(feed, "GHSA-1", "npm", "only-vulnerable", ["introduced 0"])
    (feed / "osv/MAL-8.json").write_text("{")
    [result] = cli.json("block", "import", str(feed), code=FAILED)
    assert (result["records"], result["invalid"]) == (7, 3) and "MAL-8" in cli.err and "MAL-7" in cli.err
    blocks = cli.json("block", "list")
    assert {(b["format"], b["package"], b["versions"]) for b in blocks if b["package"] != "many"} == {
        ("npm", "@evil/all", "*"), ("pypi", "some", "1.0 || 1.1"), ("gem", "old", "<2 || >=3 <=3"),
        ("go", "evil.example/m", ">=v2.0.0 || >=v1.9.0 <v1.10.0")}
    assert {v for b in blocks if b["package"] == "many" for v in b["versions"].split(" || ")} == set(many)
    for kind in ("zip", "gztar"):
        archive = shutil.make_archive(tmp_path / "all", kind, feed)
        assert cli.json("block", "import", archive, code=FAILED) == [result | {"added": 0}]
    assert cli.json("block", "list") == blocks
    for name in ("some", "MAL-2"):
        assert [b["created_by"] for b in cli.json("block", "list", "--search", name)] == ["feed:MAL-2"]
    record(tmp_path / "other", "MAL-6", "Unknown", "x", ["introduced 0"])
    cli("block", "import", str(tmp_path / "other"))
    assert "ecosystem is not supported" in cli.err
    cli("block", "import", str(next(feed.rglob("GHSA-1.json"))), code=FAILED)
    cli("block", "import", "missing.zip", code=USAGE)
    cli("block", "import", cli.home, code=FAILED)
    cli("block", "import", cli.store, code=FAILED)


def test_a_feed_blocks_what_comes_from_upstream(make_node, tmp_path):
    """A hosted package of the same name is another package. The mirror never sees the user's token."""
    node, mirror = make_node(), Upstream()
    admin, cli = node.admin(), Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()
    put_repo(admin, "npm", "npm")
    put_repo(admin, "proxy", "npm-proxy", f"http://127.0.0.1:{node.port}/npm")
    admin.must("PUT", "/repositories/group", {"repo": {"type": "npm-group", "members": ["proxy"]}})
    for version in ("1.0.0", "2.0.0"):
        publish(admin, "lib", version)
    try:
        for more, status, versions in (({}, 403, ["1.0.0"]),
                                       ({"withdrawn": "2026-01-01T00:00:00Z"}, 200, ["1.0.0", "2.0.0"])):
            record(tmp_path / "feed", "MAL-1", "npm", "lib", versions=["2.0.0"], **more)
            with open(shutil.make_archive(tmp_path / "all", "zip", tmp_path / "feed"), "rb") as f:
                mirror.files["all.zip"] = f.read()
            cli("block", "import", mirror.url + "/all.zip")
            admin.get("/npm/lib/-/lib-2.0.0.tgz")
            for repo in ("proxy", "group"):
                assert (b"MAL-1" in admin.get(f"/{repo}/lib/-/lib-2.0.0.tgz", status).body) == (status == 403)
                assert list(admin.get(f"/{repo}/lib").json()["versions"]) == versions
        cli("block", "import", mirror.url + "/none.zip", code=NOT_FOUND)
        assert not any("Authorization" in headers for _, _, headers in mirror.log)
    finally:
        mirror.close()
