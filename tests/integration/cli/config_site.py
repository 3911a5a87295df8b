# SPDX-License-Identifier: Apache-2.0
"""What the tests of `pantera config` share: a node with a command line, and documents."""

import http.server
import json
import pathlib
import re
import threading

import pytest

from command_line import OK, USAGE, Cli
from pantera import PASSWORD, Node

DIFFERS = 6
SECRET = "whsec_bWFueS13YWxudXQtdHJlZXMtZ3Jvdy1oZXJl"
EVERY_KIND = pathlib.Path(__file__).with_name("every_kind.yaml").read_text(encoding="utf-8")
CONFIG_READER = {"api_config_permissions": ["read"]}
LOOPBACK = {"http_client": {"allow_upstreams": ["127.0.0.0/8"]}}


class Between(http.server.BaseHTTPRequestHandler):
    """Passes the API on to server.node, and asks server.on_write before each change. Other paths get 403."""

    def answer(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        status, data, etag = 403, b"", None
        if self.path.startswith("/api/v1/"):
            writes = self.command != "GET" and not re.search("dry_run|/auth/|/config/plan", self.path)
            status = 503
            if not writes or self.server.on_write():
                node = self.server.node
                client = node.client()
                r = client.request(node.api_port, self.command, self.path, body, dict(self.headers))
                client.close()
                status, data, etag = r.status, r.body, r.headers.get("etag")
        self.send_response(status)
        self.send_header("Content-Length", str(len(data)))
        if etag:
            self.send_header("ETag", etag)
        self.end_headers()
        self.wfile.write(data)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = answer

    def log_message(self, *_):
        pass


@pytest.fixture(scope="module")
def between():
    with http.server.ThreadingHTTPServer(("127.0.0.1", 0), Between) as server:
        server.url = f"http://127.0.0.1:{server.server_port}"
        threading.Thread(target=server.serve_forever, args=(0.02,)).start()
        yield server
        server.shutdown()


class ConfigSite:
    def __init__(self, node, home, between):
        self.node, self.admin, self.home, self.between = node, node.admin(), home, between
        self.cli = Cli(home, f"http://127.0.0.1:{node.api_port}")
        self.env = {
            "SECRET": SECRET,
            "SERVER": between.url,
            "FOLDER": str(home.parent),
            "PANTERA_USER_PASS": PASSWORD,
        }

    def config(self, *words, code=OK, stdin="", **env):
        process = self.cli.start("config", *words, env=self.env | env)
        out, self.err = process.communicate(stdin, timeout=60)
        assert process.returncode in (code if isinstance(code, tuple) else (code,)), out + self.err
        assert SECRET[6:16].lower() not in (out + self.err).lower()
        self.code = process.returncode
        return out

    def with_file(self, verb, text, *words, **options):
        (self.home / "a.yaml").write_bytes(text if isinstance(text, bytes) else text.encode())
        return self.config(verb, "-f", "a.yaml", *words, **options)

    def apply(self, *words, **options):
        return self.with_file("apply", *words, **options)

    def diff(self, *words, **options):
        return self.with_file("diff", *words, **options)

    def refused(self, *words, **options):
        before = self.audited()
        self.apply(*words, code=USAGE, **options)
        assert self.audited() == before
        return self.err

    def export(self):
        return json.loads(self.config("export", "--json"))

    def audited(self):
        rows = self.admin.must("GET", "/audit?size=100")["items"]
        return [row for row in rows if row["resource_type"] != "token" and row["actor"] != "system"][:1]

    def on_write(self, function):
        self.between.node, self.between.on_write = self.node, function
        self.env["PANTERA_URL"] = self.between.url


@pytest.fixture
def new_site(make_node, tmp_path, between):
    return lambda name="home": ConfigSite(make_node(LOOPBACK), tmp_path / name, between)


@pytest.fixture
def site(new_site):
    return new_site()


@pytest.fixture(scope="module")
def full(tmp_path_factory, between):
    """A node with every kind of object, which no test changes."""
    folder = tmp_path_factory.mktemp("config")
    node = Node(str(folder / "node"), config=LOOPBACK).start()
    try:
        site = ConfigSite(node, folder / "home", between)
        site.apply(EVERY_KIND)
        yield site
    finally:
        assert node.stop() == 0


def act_as_user(site, permissions):
    site.admin.put_role("limited", permissions)
    site.admin.put_user("dora", roles=["limited"])
    site.env["PANTERA_USER_NAME"] = "dora"
    return site.node.client().login("dora", PASSWORD)


MISTAKES = """\
repositories:
  good: {type: file}
  a:
    type: npm
    qouta: 1GB  # did you mean 'quota'
    keep_deleted: soon  # keep_deleted
    write_policy: twice  # write_policy
    description: [x]  # expected a string
  b: {type: nmp}  # pantera repo types
  c:
    type: npm-group
    members:
      - own
      - lost  # repository lost is neither
      - gone  # repository gone is neither
  d: {type: npm-group, members: [e]}  # d -> e -> d
  e: {type: npm-group, members: [d]}
  f: {type: npm-group, members: [good]}  # of type file
  g: {type: npm-proxy}  # 'remotes' is required
  own/move: {type: npm}  # a name must be 1 to 255
roles:
  r:
    enabled: true
    enabled: false  # first defined on line 23
    permissions:
      own: [raed]  # raed
users:
  ci: {}  # with type 'service'
  new: {}  # initial_password
  unset: {initial_password: "${UNSET}"}  # UNSET is not set
  empty: {initial_password: "${EMPTY}"}  # EMPTY is empty
  twin: {initial_password: "${SECRET}"}
service_accounts:
  twin:  # the name of a user
  tagged: {description: !vault abc}  # tags are not supported
blocks:
  - {package: "npm:a", reason: r, expires: 30d}  # durations are not allowed
  - {format: npm, package: a, reason: r}  # already defined at a.yaml:37
  - package: npm:b
    versions:  # has no value
    reason: r
settings:
  loging: {}  # did you mean 'logging'
  password:
    min_length: 3  # min_length
webhook: {}  # did you mean 'webhooks'
"""
