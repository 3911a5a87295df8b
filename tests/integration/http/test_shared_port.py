# SPDX-License-Identifier: Apache-2.0
"""One port for packages, the API and the console, also below a sub-path, and the addresses in responses."""

import json
import re
from urllib.parse import quote

import pytest

from command_line import Cli
from drivers import FORMATS
from pantera import PASSWORD, USER, Client, Node
from relay import FaultProxy
from route_tables import all_routes
from workstation import Workstation

BROWSER = {"Accept": "text/html,*/*"}
FORWARDED = {"X-Forwarded-Host": "registry.example", "X-Forwarded-Proto": "https"}
TRUSTING = {"http_server": {"trusted_proxies": ["127.0.0.1/32"]}}
SANDBOX = "sandbox; default-src 'none'"
every_format = pytest.mark.parametrize("kind", FORMATS, ids=str)


class BelowSubPath(Client):
    """Sends everything to /tools/pantera on the repository port, and keeps the responses of repositories."""

    def __init__(self, *args, **keywords):
        super().__init__(*args, **keywords)
        self.seen = []

    def request(self, port, method, path, body=None, headers=None):
        whole = path if path.startswith("/tools/pantera/") else f"/tools/pantera{path}"
        response = super().request(self.node.port, method, whole, body, headers)
        if port == self.node.port:
            self.seen.append((method, path, response))
        return response


@pytest.fixture(name="shared", scope="module")
def _shared(tmp_path_factory):
    config = {"single_port": True, "base_path": "/tools/pantera/"}
    config["dialects"] = {"nexus": {"enabled": True}, "artifactory": {"enabled": True}}
    node = Node(str(tmp_path_factory.mktemp("shared")), config=config).start()
    yield node
    node.stop()


def session_cookie(client):
    body = json.dumps({"name": USER, "pass": PASSWORD}).encode()
    response = client.repo("POST", "/api/v1/auth/token?cookie=true", body)
    return response.headers.get_all("Set-Cookie")[0]


def concrete(route):
    return re.sub(r"[:*]\w+", "x", route.pattern)


# --- opting in ---


def test_without_opting_in_the_repository_port_has_no_management_route(make_node):
    admin = make_node().admin()
    paths = [(r.method, concrete(r)) for r in all_routes() if not r.is_on_repository_port]
    for method, path in [*paths, ("GET", "/console/"), ("GET", "/.console/"), ("GET", "/metrics")]:
        response = admin.repo(method, path)
        assert response.status == 404 and (method == "HEAD" or b"Repository '" in response.body), path


@pytest.mark.long
def test_only_a_new_data_folder_gets_one_port_from_a_launcher(make_node):
    def has_one_port(node):
        return Client(node).repo("GET", "/api/v1/health").status == 200

    launcher = {"PANTERA_NODE_SINGLE_PORT_IF_NEW": "true"}
    old, new = make_node(), make_node(env=launcher)
    assert has_one_port(new)
    for node, variables, expected in (
        (old, launcher, False),
        (old, {"PANTERA_SINGLE_PORT": "true"}, True),
        (new, {}, True),
        (new, launcher | {"PANTERA_SINGLE_PORT": "false"}, False),
    ):
        node.stop()
        node.env = Node.common_env | variables
        assert has_one_port(node.start()) == expected, variables


def test_every_route_of_the_api_answers_as_on_the_api_port(shared):
    direct, below = Client(shared), BelowSubPath(shared)
    for route in (r for r in all_routes() if r.table == "api"):
        expected = direct.request(shared.api_port, route.method, concrete(route))
        got = below.repo(route.method, concrete(route))
        assert got.status == expected.status, route
        assert got.headers["Content-Type"] == expected.headers["Content-Type"], route


def test_ports_for_images_do_not_serve_the_api(make_node):
    node = make_node({"single_port": True}, start=False)
    node.config["docker"] = {"ports": [f"{node.peer_port}=images"]}
    admin = node.start().admin()
    assert admin.request(node.peer_port, "GET", "/api/v1/auth/me").status == 404
    assert admin.repo("GET", "/api/v1/auth/me").status == 200


@pytest.mark.parametrize("path", ["/api", "/console/x", "/a b", "/a/../b", '/a"b', "/a//b", "/.x"])
def test_a_bad_sub_path_is_rejected(make_node, path):
    node = make_node({"base_path": path}, start=False).start(wait=False)
    assert node.process.wait(20) == 2 and "meta.base_path" in node.tail()


# --- names ---


def test_no_repository_is_shadowed(make_node, tmp_path):
    node = make_node({"single_port": True})
    admin = node.admin()
    assert admin.repo("GET", "/", headers=BROWSER).headers["Location"] == "/console/"
    assert b'src="/.console/assets/app.js"' in admin.get("/console/users").body

    first_segments = {concrete(r).split("/")[1] for r in all_routes() if not r.is_on_repository_port}
    for name in first_segments | {"console", "v1", "metrics", "assets"}:
        created = admin.api("PUT", f"/repositories/{name}", {"repo": {"type": "file", "storage": "default"}})
        if created.status != 400:
            for path in (f"/{name}/assets/app.js", f"/{name}/v1/users", f"/api/{name}/health"):
                admin.put(path, b"stored")
                assert admin.get(path).body == b"stored", path
        assert (created.status == 400) == (name in ("api", "v1", "metrics")), name

    assert admin.repo("GET", "/", headers=BROWSER).headers["Location"] == "/.console/"
    assert b"<html" in admin.get("/.console/users").body
    assert b"import" in admin.get("/.console/assets/app.js").body
    login = Cli(tmp_path, f"http://127.0.0.1:{node.port}").start("login", "--browser")
    link = login.stderr.readline()
    login.kill()
    login.wait()
    assert "/.console/device/" in link

    admin.must("DELETE", "/repositories/console", status=(200, 202, 204))
    admin.must("PUT", "/settings/prefixes", {"prefixes": ["console"]})
    admin.put("/console/files/a", b"behind a prefix")
    assert admin.get("/console/files/a").body == b"behind a prefix"


@pytest.mark.long
def test_a_repository_can_have_the_name_of_the_sub_path(make_node):
    admin = make_node({"base_path": "/pantera"}).admin()
    admin.put_repo("pantera")
    admin.put("/pantera/pantera/a", b"a")
    assert admin.get("/pantera/pantera/a").body == b"a"


# --- stored files on the console's origin ---


def assert_inert(path, response):
    """The server's own pages have no sandbox, so that their links work, but they allow no scripts."""
    (policy,) = response.headers.get_all("Content-Security-Policy")
    assert "default-src 'none'" in policy and "script-src" not in policy and "allow-" not in policy, path
    assert response.headers["X-Content-Type-Options"] == "nosniff", path
    assert policy == SANDBOX or b"<script" not in response.body.lower(), path


def repositories_make(admin, kind, name):
    """A hosted repository with one package, a proxy of it, and a group."""
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name, "storage": "default"}})
    assert kind.publish(admin, name, kind.packages[0], "1.0.0").status < 300
    sub_path = "" if kind.name == "docker" else "/tools/pantera"
    url = f"http://127.0.0.1:{admin.node.port}{sub_path}{kind.upstream(name)}"
    proxy = {"storage": "default", "remotes": [{"url": url, "username": USER, "password": PASSWORD}]}
    admin.must("PUT", f"/repositories/{name}-proxy", {"repo": {"type": f"{kind}-proxy", **proxy}})
    group = {"type": f"{kind}-group", "members": [name, f"{name}-proxy"]}
    admin.must("PUT", f"/repositories/{name}-group", {"repo": group})


@every_format
def test_responses_are_inert_ignore_the_session_and_keep_the_sub_path(shared, tmp_path, kind):
    admin, name, package = BelowSubPath(shared).login(), f"{kind}-own", kind.packages[0]
    admin.folder = str(tmp_path)
    repositories_make(admin, kind, name)
    for repo in (name, f"{name}-proxy", f"{name}-group"):
        asked = kind.proxied(name, package) if repo.endswith("-proxy") else package
        assert kind.download(admin, repo, asked, "1.0.0").status == 200
        if kind.has_index:
            assert kind.index(admin, repo, asked).status == 200
        folder = asked if kind.name == "docker" else kind.file(asked, "1.0.0").rpartition("/")[0]
        for front in ("", "/repository", "/artifactory"):
            for path in ("", f"{folder}/", quote("<script>alert(1)</script>.html")):
                admin.repo("GET", f"{front}/{repo}/{path}", headers=BROWSER)

    origin = f"http://127.0.0.1:{shared.port}"
    visitor = BelowSubPath(shared)
    session = {"Cookie": session_cookie(visitor).split(";")[0], "Sec-Fetch-Site": "same-origin"}
    assert visitor.repo("GET", "/api/v1/auth/me", headers=session).status == 200
    for method, path, response in admin.seen:
        assert_inert(path, response)
        everything = str(response.headers) + repr(response.body)
        assert not re.search(f"{origin}/(?!tools/pantera/(?!tools/))", everything), path
        assert not re.match("/(?!tools/pantera/)", response.headers.get("Location", "")), path
        if response.status < 300:
            assert visitor.repo(method, path, headers=session).status == 401, path


def test_no_route_of_the_repositories_accepts_the_session(shared):
    visitor = BelowSubPath(shared)
    cookie = session_cookie(visitor)
    assert "Path=/tools/pantera/;" in cookie
    session = {"Cookie": cookie.split(";")[0], "Sec-Fetch-Site": "same-origin"}
    requests = [(r.method, concrete(r)) for r in all_routes() if r.is_on_repository_port]
    for method, path in [*requests, ("GET", "/rpm/core/2025/el9-x86_64/a.rpm"), ("PUT", "/.import/files/a")]:
        response = visitor.repo(method, path, headers=session)
        assert response.status == visitor.repo(method, path).status, path
        assert_inert(path, response)


def test_the_console_cannot_load_stored_code(shared):
    admin = BelowSubPath(shared).login()
    admin.put("/files/code.js", b"alert(1)")
    for site, destination, status in (
        ("same-origin", "script", 403),
        ("same-origin", "serviceworker", 403),
        ("same-origin", "document", 200),
        ("cross-site", "script", 200),
    ):
        headers = {"Sec-Fetch-Site": site, "Sec-Fetch-Dest": destination}
        assert admin.repo("GET", "/files/code.js", headers=headers).status == status


# --- addresses ---


def setup_address(admin, port, headers):
    """The repository's URL in the configuration snippets, and whether there was a warning."""
    response = admin.request(port, "GET", "/api/v1/repositories/files/setup", headers=headers)
    return response.json()["url"].removesuffix("/files"), "warnings" in response.json()


def test_addresses_with_two_ports(make_node):
    node = make_node(TRUSTING)
    admin = node.admin()
    for headers, expected in (
        ({}, (f"http://127.0.0.1:{node.port}", False)),
        ({"Host": f"[::1]:{node.api_port}"}, (f"http://[::1]:{node.port}", False)),
        ({"Host": "box:9086"}, (f"http://box:{node.port}", True)),
        (FORWARDED, ("https://registry.example", False)),
        (FORWARDED | {"X-Forwarded-Host": f"lb:{node.api_port}"}, (f"https://lb:{node.port}", False)),
        (FORWARDED | {"X-Forwarded-Prefix": "/a/b/"}, ("https://registry.example/a/b", False)),
        (FORWARDED | {"X-Forwarded-Prefix": '/"><b>'}, ("https://registry.example", False)),
        (FORWARDED | {"X-Forwarded-Prefix": "//evil.example"}, ("https://registry.example", False)),
    ):
        assert setup_address(admin, node.api_port, headers) == expected
    redirect = admin.repo("GET", "/", headers=BROWSER | FORWARDED)
    assert redirect.headers["Location"] == "https://registry.example/console/"


@pytest.mark.long
def test_setup_warns_once_about_a_mapped_port(make_node, tmp_path):
    node = make_node()
    relay = FaultProxy(node.api_port)
    try:
        cli = Cli(tmp_path, f"http://127.0.0.1:{relay.port}").login()
        cli("setup", "curl", "files")
        assert cli.err.count("meta.base_url") == 1
    finally:
        relay.close()


@pytest.mark.long
def test_addresses_with_one_mapped_port(make_node):
    node = make_node({"single_port": True})
    untrusted = FORWARDED | {"X-Forwarded-Prefix": "/a", "Host": "box:9000"}
    assert setup_address(node.admin(), node.port, untrusted) == ("http://box:9000", False)


@pytest.mark.long
def test_a_proxy_that_removes_the_sub_path_without_saying_so(make_node):
    node = make_node({"single_port": True, "base_url": "https://tools.example/pantera"})
    proxied = Client(node).repo("GET", "/console/", headers={"Host": "tools.example"})
    assert b'src="/pantera/.console/assets/app.js"' in proxied.body
    assert b'src="/.console/assets/app.js"' in Client(node).get("/console/").body


def test_the_api_knows_its_sub_path(shared):
    admin = BelowSubPath(shared).login()
    assert admin.must("GET", "/openapi.json")["servers"] == [{"url": "/tools/pantera"}]
    admin.put("/files/explained", b"a")
    url = f"http://127.0.0.1:{shared.port}/tools/pantera/files/explained"
    assert admin.must("GET", f"/explain?url={url}")["status"] == 200


@pytest.mark.parametrize("pasted", ["", "/", "/console/users", "/api/v1", "/files/folder/"])
def test_login_finds_the_api_below_a_sub_path(shared, tmp_path, pasted):
    base = f"http://127.0.0.1:{shared.port}/tools/pantera"
    cli = Cli(tmp_path)
    assert f"signed in to {base} " in cli("login", base + pasted, "--pass-stdin", stdin=PASSWORD) + cli.err


# --- install commands ---


def install_commands(client, kind, repo):
    if not kind.has_versions:
        path = quote(kind.file(kind.packages[0], "1.0.0"))
        return client.must("GET", f"/repositories/{repo}/artifact/pull?path={path}")["instructions"]
    page = f"/repositories/{repo}/packages"
    page += "/" + quote(client.must("GET", page)["items"][0]["name"])
    version = client.must("GET", page)["versions"][0]["version"]
    return client.must("GET", f"{page}?version={quote(version)}")["versions"][0]["install"]


@every_format
def test_install_commands_name_a_group_that_the_reader_can_access(shared, tmp_path, kind):
    admin, name = BelowSubPath(shared).login(), f"{kind}-team"
    admin.folder = str(tmp_path)
    repositories_make(admin, kind, name)
    admin.must("PUT", f"/repositories/a-{name}", {"repo": {"type": f"{kind}-group", "members": [name]}})
    admin.put_role(name, {name: ["read"]})
    admin.put_user(name, roles=[name])
    limited = BelowSubPath(shared).login(name)

    commands, own = install_commands(admin, kind, name), install_commands(limited, kind, name)
    if kind.has_versions:
        assert commands == install_commands(admin, kind, f"{name}-group")
    else:
        assert f"/{name}/" in commands[0]  # The route of a file stays with the repository that it names.
    assert f"{name}-group" not in " ".join(own) and "--extra-index-url" not in " ".join(own)


def test_install_commands_avoid_a_group_that_may_serve_another_package(shared):
    admin, kind = BelowSubPath(shared).login(), next(kind for kind in FORMATS if kind.name == "npm")
    repositories_make(admin, kind, "ours")
    repositories_make(admin, kind, "theirs")
    for change in (
        {"members": ["theirs", "ours"]},
        {"members": ["ours", "ours-proxy"], "allow_upstream": [kind.packages[0]]},
    ):
        admin.must("PUT", "/repositories/ours-group", {"repo": {"type": "npm-group", **change}})
        assert install_commands(admin, kind, "ours")[0].endswith("/ours/")


@pytest.mark.long
def test_gem_asks_no_other_source_for_a_hosted_gem(shared, tmp_path):
    """Without a group, the set-up keeps the public source, where a stranger has the same version."""
    admin, kind = BelowSubPath(shared).login(), next(kind for kind in FORMATS if kind.name == "gem")
    for name in ("public-gems", "private-gems"):
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "gem", "storage": "default"}})
        assert kind.publish(admin, name, kind.packages[0], "1.0.0", name).status < 300
    base = f"http://{USER}:{quote(PASSWORD)}@127.0.0.1:{shared.port}/tools/pantera"
    w = Workstation(tmp_path, {"GEM_HOME": f"{tmp_path}/gems"})
    for order in (("public-gems", "private-gems"), ("private-gems", "public-gems")):
        w.write("~/.gemrc", ":sources:\n" + "".join(f"- {base}/{name}/\n" for name in order))
        w.run("rm -rf ~/gems; " + install_commands(admin, kind, "private-gems")[0])
        (installed,) = tmp_path.glob("gems/cache/*.gem")
        assert installed.read_bytes() == kind.download(admin, "private-gems", kind.packages[0], "1.0.0").body
