# SPDX-License-Identifier: Apache-2.0
"""Three nodes with a bucket get every kind of secret, and use each with and without success. Afterwards no
file, object, log or response has one in plain text."""
import base64
import contextlib
import json
import re
import subprocess
import zlib
from pathlib import Path

import pytest
from aiosmtpd.smtp import AuthResult

import people
from backups import back_up
from command_line import admin_cli
from discovery import CALLBACK, begin, discovery
from drivers import FORMATS
from mailbox_server import Mailbox
from osv_feeds import osv_record, osv_zip
from pantera import PASSWORD, ROOT, USER, Client, Cluster, Node, Patient, free_port, wait_until
from replicas import select
from secret_urls import chart_offer, echo, tables_with
from shipping import wait_shipped
from slow_bucket import SlowBucket
from stand_ins import BOTH
from upstream import Upstream

READ_ALL = {"adapter_basic_permissions": {"*": ["read"]}}
MARK = "hush"  # Each secret that the test chooses starts with it.
URL_SECRETS = IN_PATH, IN_HOOK, IN_LINKS = f"{MARK}0path0token", f"{MARK}0hook0token", f"{MARK}0link0token"
FORWARDED = {"npm": ["-/v1/search?text=a"], "gem": ["api/v1/search.json?query=a"],
             "go": ["sumdb/sum.golang.org/latest"]}
DIALECT_LISTS = "/service/rest/v1/repositories", "/artifactory/api/repositories"
MAINTENANCE_TOKEN, BOOTSTRAP_TOKEN = f"{MARK}0maintenance" * 3, f"{MARK}0bootstrap" * 6


def with_key(bucket, name):
    credentials = {"type": "basic", "accessKeyId": "key", "secretAccessKey": f"{MARK}0{name}0key",
                   "sessionToken": f"{MARK}0{name}0session"}
    return bucket.storage() | {"credentials": credentials}


class SecretKeeper:
    """The cluster, the mocks around it, and what it has told its clients."""

    def __init__(self, folder, stack):
        self.folder = folder
        self.up, self.bucket, self.backups = (stack.enter_context(contextlib.closing(make()))
                                              for make in (Upstream, SlowBucket, SlowBucket))
        self.mail_works = True
        self.mailbox = stack.enter_context(Mailbox(
            auth_require_tls=False,
            authenticator=lambda *_: AuthResult(success=self.mail_works, handled=False)))
        mail = self.mailbox.config | {"user": "registry", "password": f"{MARK}0mail"}
        config = {"mail": mail, "log": {"level": "debug"}, **BOTH}
        self.cluster = Cluster(folder, with_key(self.bucket, "bucket"), config)
        stack.callback(self.cluster.stop)
        self.nodes = self.cluster.nodes
        for node in self.nodes:
            node.env |= {"PANTERA_BACKUP_AUTOMATIC": "true", "PANTERA_BOOTSTRAP_TOKEN": BOOTSTRAP_TOKEN,
                         "PANTERA_NODE_MAINTENANCE_TOKEN": MAINTENANCE_TOKEN}
        self.cluster.start()
        self.admin = Patient(self.nodes[0]).login()
        self.secrets = {MARK, PASSWORD, people.PASSWORD, self.admin.authorization.split()[1],
                        base64.b64encode(f"{USER}:{PASSWORD}".encode()).decode()}
        self.responses = {}

    def user(self, name, permissions):
        self.admin.put_role(name, permissions)
        self.admin.put_user(name, f"{MARK}0{name}0Password!", [name])
        return Patient(self.nodes[1]).login(name, f"{MARK}0{name}0Password!")

    def note(self, place, response):
        self.responses[f"{place} ({len(self.responses)})"] = str(response.headers).encode() + response.body
        return response

    def post(self, client, path, value, **headers):
        headers["Content-Type"] = "application/json"
        return self.note(path, client.request(client.node.api_port, "POST", path, json.dumps(value), headers))

    def proxy(self, name, kind, remote, **keys):
        cache = {"metadata": {"ttl": "0s"}, "negative": {"enabled": False}}
        repo = {"type": f"{kind}-proxy", "storage": "default", "remotes": [remote], "cache": cache, **keys}
        self.admin.must("PUT", f"/repositories/{name}", {"repo": repo})

    def leaks(self, places, allowed=()):
        """Each secret that is found, with its place and what surrounds it."""
        pattern = re.compile("|".join(map(re.escape, self.secrets)).encode())
        found = {}
        for place, data in places.items():
            for match in pattern.finditer(data):
                if not data.startswith(tuple(secret.encode() for secret in allowed), match.start()):
                    found[place] = data[max(match.start() - 150, 0):match.end() + 60]
        return found

    def assert_clean(self, places, allowed=()):
        report = "\n".join(f"{place}: {text}" for place, text in self.leaks(places, allowed).items())
        if report:
            pytest.fail(report, pytrace=False)


class Recorder:
    """A package client whose responses are searched."""

    def __init__(self, keeper, client):
        self.keeper, self.client = keeper, client

    def repo(self, method, path, *more, **options):
        return self.keeper.note(f"{method} {path}", self.client.repo(method, path, *more, **options))


def use_remotes(k, reader):
    credentials = {"basic": {"username": "me", "password": f"{MARK}0remote0password"},
                   "bearer": {"token": f"{MARK}0remote0token"}, "doomed": {"token": f"{MARK}0deleted0token"}}
    k.secrets.add(base64.b64encode(f"me:{MARK}0remote0password".encode()).decode())
    k.admin.must("PUT", "/presets/vendor", {"format": "file", "url": f"{k.up.url}/{IN_PATH}"})
    k.up.files[f"{IN_PATH}/good"] = b"good"
    faults = {"moved": k.up.redirect(f"/{IN_PATH}/good"), "loop": k.up.redirect(f"/{IN_PATH}/loop"),
              "cut": k.up.cut(b"x" * 100, 0)}
    faults |= {str(status): echo(status) for status in (400, 401, 404, 500)}
    k.up.faults |= {f"{IN_PATH}/{path}": fault for path, fault in faults.items()}
    for name, keys in credentials.items():
        k.proxy(name, "file", {"url": f"{k.up.url}/{IN_PATH}", **keys})
        assert {reader.repo("GET", f"/{name}/{path}").body for path in ("good", "moved")} == {b"good"}
    for path in faults.keys() - {"moved", "cut"}:
        assert reader.repo("GET", f"/basic/{path}").status >= 400
    assert reader.client.is_withheld("/bearer/cut")
    k.proxy("down", "file", {"url": f"http://127.0.0.1:{free_port()}/{IN_PATH}"})
    wait_until("the open breaker", lambda: reader.repo("GET", "/down/file").status == 502
               and b"pausing requests" in reader.client.node.log())
    k.admin.must("DELETE", "/repositories/doomed")


def use_every_format(k, reader, origin):
    """Another Pantera is the upstream, so its indexes have links with the secret."""
    publisher = origin.admin()
    publisher.folder = Path(origin.dir)
    token = people.new_token(publisher)[0]
    k.secrets.add(token)
    for kind in FORMATS:
        name, package = f"hosted-{kind}", kind.packages[0]
        publisher.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name, "storage": "default"}})
        assert kind.publish(publisher, name, package, "1.0.0").status < 300
        k.proxy(f"failing-{kind}", kind.name, {"url": f"{k.up.url}/{IN_PATH}/{kind}"})
        for fault in k.up.status(200), echo(403), echo(400):
            k.up.every = fault
            kind.index(reader, f"failing-{kind}", package)
        for path in FORWARDED.get(kind.name, []):
            for status in 200, 404, 500:
                k.up.every = echo(status, "text/html")
                assert b"Cannot GET /***/" in reader.repo("GET", f"/failing-{kind}/{path}").body, path
        k.up.every = None
        if kind.name == "docker":  # Its paths cannot have a prefix.
            continue
        remote = {"url": f"http://127.0.0.1:{origin.port}/{IN_LINKS}{kind.upstream(name)}", "token": token}
        k.proxy(f"of-{kind}", kind.name, remote)
        kind.index(reader, f"of-{kind}", package)
        assert kind.download(reader, f"of-{kind}", package, "1.0.0").status == 200, kind


def use_cooldown(k):
    """With a cooldown, a proxy keeps each file's index entry in the database."""
    chart_offer(k.up, IN_LINKS)
    k.proxy("cooled", "helm", {"url": f"{k.up.url}/{IN_LINKS}"}, cooldown={"enabled": True, "duration": "7d"})
    k.admin.get("/cooled/charts/lib-1.0.0.tgz")
    assert b"lib.png" in k.note("an index", k.reader.get("/cooled/index.yaml")).body
    wait_until("the entry", lambda: select(k.nodes[0], "SELECT 1 FROM served_entry"))


def use_feeds(k):
    k.up.files[f"{IN_PATH}/all.zip"] = osv_zip([osv_record("GHSA-1", "bad")])
    k.up.faults[f"{IN_PATH}/bad.zip"] = echo(500)
    urls = [f"{k.up.url}/{IN_PATH}/{name}.zip" for name in ("all", "bad", "missing")]
    k.admin.must("PUT", "/settings/advisories", {"sources": urls})
    wait_until("the feeds", lambda: all(source["updated"] or source["problem"]
                                        for source in k.admin.must("GET", "/advisory-sources")["items"]))
    assert k.note("an advisory", k.admin.api("GET", "/advisories/GHSA-1")).status == 200


def use_webhooks(k):
    k.up.files[f"{IN_HOOK}/good?key={IN_HOOK}"] = b"ok"
    k.up.faults |= {f"{IN_HOOK}/bad?key={IN_HOOK}": echo(404), f"{IN_HOOK}/gone?key={IN_HOOK}": echo(410)}
    urls = {name: f"{k.up.url}/{IN_HOOK}/{name}?key={IN_HOOK}" for name in ("good", "bad", "gone")}
    urls["down"] = f"http://127.0.0.1:{free_port()}/{IN_HOOK}"
    for name, url in urls.items():
        hook = {"url": url}
        k.secrets.add(k.admin.must("PUT", f"/webhooks/{name}", hook)["secret"])
        k.secrets.add(k.admin.must("POST", f"/webhooks/{name}/secret", {})["secret"])
        tested = k.note("a test", k.admin.api("POST", f"/webhooks/{name}/test"))
        assert tested.json()["delivered"] == (name == "good")
    k.admin.must("POST", "/blocks", {"format": "npm", "package": "bad", "reason": "test"})
    wait_until("the deliveries", lambda: all(k.admin.must("GET", f"/webhooks/{name}/deliveries")["items"]
                                             for name in urls))


def use_accounts(k):
    person = people.Person(k.admin, k.nodes, "ann")
    assert k.note("a wrong code", person.sign_in(k.nodes[2], person.wrong())).status == 401
    session = person.sign_in(k.nodes[2], person.backup[0]).json()
    token, number = people.new_token(k.admin)
    k.secrets |= {person.secret, *person.backup, session["token"], session["refresh_token"], token}
    assert Client(k.nodes[2], token=token).api("GET", "/auth/me").status == 200
    assert Client(k.nodes[2], token=MAINTENANCE_TOKEN).api("GET", "/cluster").status == 200
    k.admin.must("DELETE", f"/auth/tokens/{number}")
    for client in (Client(k.nodes[2], token=token), Client(k.nodes[2], USER, f"{MARK}0wrong"),
                   Client(k.nodes[2], token=MAINTENANCE_TOKEN + "x")):
        assert k.note("a failed sign-in", client.api("GET", "/auth/me")).status == 401
    late = Client(k.nodes[2], token=BOOTSTRAP_TOKEN)
    assert k.post(late, "/denia/v1/bootstrap", {}).status >= 400


def use_mail(k):
    def forget(name):
        k.admin.must("PUT", f"/users/{name}", {"pass": PASSWORD, "email": f"{name}@example.org"})
        k.post(Client(k.nodes[0]), "/panguard/api/auth/forgot-password", {"email": f"{name}@example.org"})

    forget("bob")
    k.secrets.add(k.mailbox.token_for("bob@example.org"))
    k.mail_works = False
    forget("eve")
    wait_until("the failed mail", lambda: b"was not sent" in k.nodes[0].log())


def use_providers(k):
    provider = discovery(k.up)
    provider["config"]["client-secret"] = f"{MARK}0client0secret"
    k.admin.must("POST", "/auth-providers", provider)
    started = begin(k.nodes[0])
    cookie = started.headers.get("Set-Cookie", "").split(";")[0]
    body = {"code": "c", "provider": "oidc", "state": started.json()["state"], "callback_url": CALLBACK}
    k.post(Client(k.nodes[0]), "/api/v1/auth/callback", body, Cookie=cookie)
    assert k.up.count("token")
    directory = {"url": f"ldap://127.0.0.1:{free_port()}", "bind-dn": "cn=pantera", "user-base": "ou=people",
                 "bind-password": f"{MARK}0bind0password"}
    k.post(k.admin, "/api/v1/auth-providers/test", {"type": "ldap", "config": directory})
    k.admin.must("POST", "/auth-providers", {"type": "ldap", "config": directory})
    assert k.post(Client(k.nodes[1]), "/api/v1/auth/token", {"name": "joe", "pass": MARK}).status >= 400


def use_signing_key(k):
    pem = subprocess.check_output(["openssl", "genrsa", "2048"], text=True, stderr=subprocess.DEVNULL)
    k.secrets.add(pem.splitlines()[10])
    k.admin.must("PUT", "/repositories/signed", {"repo": {"type": "apk", "storage": "default"}})
    path = "/repositories/signed/signing-keys"
    assert k.post(k.admin, f"/api/v1{path}", {"private_key": pem[:900], "passphrase": MARK}).status == 400
    k.admin.must("POST", path, {"private_key": pem})


def use_storages(k):
    k.admin.must("PUT", "/storages/backups", with_key(k.backups, "backups"))
    nowhere = with_key(k.backups, "down") | {"endpoint": f"http://127.0.0.1:{free_port()}"}
    k.note("a storage that is down", k.admin.api("PUT", "/storages/down", nowhere))
    k.admin.api("DELETE", "/storages/down")
    back_up(k.admin, k.nodes)
    wait_shipped(k.admin)


def read_everything(k, client):
    """The response of each GET route, with the names that have secrets."""
    table = Path(ROOT, "api/routes.def").read_text(encoding="utf-8")
    paths = ["/explain?url=/basic/good", "/explain?url=/basic/500", "/explain?url=/down/file",
             "/repositories/basic/artifact?path=moved", "/affected?package=npm:bad", "/audit?size=1000",
             "/backups?storage=backups", "/repositories/of-npm/packages/lib", "/settings/advisories"]
    for route in re.findall(r'^ROUTE\(GET, +"/api/v1([^"]*)"', table, re.M):
        names = ["basic", "down", "bad", "vendor", "backups", "of-npm"] if ":name" in route else [""]
        paths += [re.sub(r"[:*]\w+", "1", route.replace(":name", name)) for name in names]
    return {path: client.api("GET", path).body for path in paths if path != "/events"}


def unpacked(data):
    return zlib.decompressobj(31).decompress(data) if data.startswith(b"\x1f\x8b") else data


@pytest.fixture(name="keeper", scope="module")
def _keeper(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        k = SecretKeeper(tmp_path_factory.mktemp("secrets"), stack)
        origin = Node(str(tmp_path_factory.mktemp("origin")), config={"global_prefixes": [IN_LINKS]}).start()
        stack.callback(origin.stop)
        k.reader = k.user("reader", READ_ALL)
        reader = Recorder(k, k.reader)
        use_remotes(k, reader)
        use_every_format(k, reader, origin)
        for use in (use_cooldown, use_feeds, use_webhooks, use_accounts, use_mail, use_signing_key,
                    use_providers, use_storages):
            use(k)
        yield k


def test_only_those_who_may_edit_a_url_can_read_it(keeper):
    keeper.assert_clean(keeper.responses)
    keeper.assert_clean(read_everything(keeper, keeper.reader))
    subjects = "repository", "role", "user", "alias", "cooldown"
    viewer = keeper.user("viewer", READ_ALL | {f"api_{name}_permissions": ["read"] for name in subjects})
    keeper.assert_clean(read_everything(keeper, viewer))
    for path in DIALECT_LISTS:
        listed = viewer.get(path).body
        assert b"/***" in listed
        keeper.assert_clean({path: listed})
    keeper.assert_clean(read_everything(keeper, keeper.user("checker", {"api_config_permissions": ["read"]})))
    responses = read_everything(keeper, keeper.admin)
    keeper.assert_clean(responses, allowed=URL_SECRETS)
    editable = {path: responses.pop(path) for path in list(responses)
                if re.fullmatch(r"/(repositories|presets|webhooks|quickstart|settings)(/[\w-]+)?", path)}
    assert keeper.leaks(editable).keys() >= {"/repositories/basic", "/presets/vendor", "/webhooks/bad",
                                             "/settings/advisories"}
    keeper.assert_clean(responses)


def test_an_exported_configuration_applies_without_changes(keeper):
    cli = admin_cli(keeper.nodes[2])
    exported = cli("config", "export")
    keeper.assert_clean({"export": exported.encode()})
    Path(cli.home, "pantera.yaml").write_text(exported, encoding="utf-8")
    cli("config", "diff", "--file", "pantera.yaml", "--keep-secrets")


def test_a_new_cluster_key_replaces_the_old_one_everywhere(keeper):
    leader = keeper.cluster.leader()
    old = Path(leader.data, "cluster.key").read_text(encoding="ascii").split()[0]
    keeper.admin.must("POST", "/cluster/rotate-key")
    wait_until("the rewrites", lambda: not select(leader, "SELECT 1 FROM rewrite"))
    assert not tables_with(leader, f"s1.{old}.")
    assert IN_PATH in keeper.admin.must("GET", "/settings/advisories")["sources"][0]
    for node in keeper.nodes:
        keeper.up.files[f"{IN_PATH}/{node.id}"] = b"new"
        keeper.reader.at(node).get(f"/bearer/{node.id}")
        assert keeper.admin.at(node).must("POST", "/webhooks/good/test")["delivered"]


def test_no_file_object_or_log_has_a_secret(keeper):
    logs = {f"log {node.id}": node.log() for node in keeper.nodes}
    metrics = {f"metrics {node.id}": Client(node).request(node.metrics_port, "GET", "/metrics").body
               for node in keeper.nodes}
    events = [body for body in keeper.up.bodies if b'"timestamp"' in body]
    assert events
    keeper.assert_clean(logs | metrics | {"events": b"".join(events)})
    keeper.cluster.stop()
    files = {str(path): unpacked(path.read_bytes()) for node in keeper.nodes
             for path in Path(node.data).rglob("*") if path.is_file()}
    for bucket in keeper.bucket, keeper.backups:
        files |= {key: unpacked(data) for key, data in bucket.objects.items()}
    keeper.assert_clean(files)
