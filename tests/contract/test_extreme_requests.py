# SPDX-License-Identifier: Apache-2.0
"""The deepest, longest and widest value in every free-form place of every route, and then one step more.

The requests go to a follower, so each accepted value is forwarded, stored, replicated and audited."""

import itertools
import json
import re
from pathlib import Path
from urllib.parse import quote

import pytest

from extreme_places import ANY_KEY, NESTING_TEXTS, marked, places_of, source_parameters, types_of, values_at
from extremes import JSON_LEVELS, MARK, lists, objects, with_value
from mailbox_server import Mailbox
from pantera import ROOT, Cluster, scale
from places import Watch
from route_examples import API, RouteObjects, request_of
from route_fixture import FORMATS, ROUTES, route_config, tidy_up
from route_server import RouteServer
from route_tables import PREFIXES

URL_BYTES, PATH_BYTES, SMALL_BODY_BYTES = 8192, 980, 16 << 10
FULL_BODY_BYTES_MAX = 4 << 20  # test_cost.py sends larger reports
FILLED_BYTES_MAX = scale(FULL_BODY_BYTES_MAX, 64 << 10)
# Their examples would change the members of the cluster. Their bodies have no free-form place.
MEMBERSHIP = re.compile("cluster_(members|transfer|recover)")
# They pick a few fields from a form or a report, and keep no JSON.
KEEP_NO_JSON = {"auth_exchange_post", "scans_put"}
PROBED = [route for route in ROUTES if not MEMBERSHIP.match(route.handler)]
SCIM = PREFIXES["scim"]


class ClusterObjects(RouteObjects):
    @property
    def storage_config(self):
        return super().storage_config | {"shared": True}


@pytest.fixture(name="cluster", scope="module")
def _cluster(tmp_path_factory):
    with Mailbox() as mailbox:
        cluster = Cluster(tmp_path_factory.mktemp("extremes"), config=route_config(mailbox))
        try:
            cluster.start()
            cluster.watch = Watch(cluster.nodes)
            cluster.server = RouteServer(cluster.others(cluster.leader())[0], mailbox, FORMATS)
            cluster.document = cluster.server.admin.must("GET", f"{API}/openapi.json")
            yield cluster
        finally:
            cluster.stop()


@pytest.fixture(name="server")
def _server(cluster):
    yield cluster.server
    cluster.watch.check()


def body_limit(route):
    """From the route's row; 0: the row states none."""
    table = "api/routes.def" if route.table == "api" else f"api/dialects/{route.table}/routes.def"
    if route.is_format or route.handler == "dialect_not_here":
        return 0
    limit = re.search(rf"\b{route.handler},\s*([^,]+),", Path(ROOT, table).read_text(encoding="utf-8"))[1]
    size = re.fullmatch(r"([KM])IB\((\d+)\)", "MIB(1)" if limit == "LIMIT_API_BODY" else limit)
    return int(size[2]) << (10 if size[1] == "K" else 20) if size else 0


def operation_of(document, route):
    path = re.sub(r"[:*](\w+)", r"{\1}", route.pattern)
    return document["paths"].get(path, {}).get(route.method.lower(), {})


class Probe:
    """Sends variants of a route's example. After each accepted one, it reads the result."""

    def __init__(self, server, route):
        self.server, self.route = server, route
        self.prepare()

    def prepare(self):
        self.given, self.first = ClusterObjects(self.server, self.route), self.server.audit()[0]["seq"]
        self.target, self.example, self.headers = request_of(self.given)
        if self.example is None and body_limit(self.route):
            self.example = {}

    @property
    def body(self):
        return json.dumps(self.example) if isinstance(self.example, dict) else self.example

    def request(self, method, target, body=None, headers=None):
        node = self.server.node
        port = node.port if self.route.is_on_repository_port else node.api_port
        headers = {"Content-Type": body and "application/json"} | self.headers | (headers or {})
        response = self.server.get("owner").send(port, method, target, body, headers)
        assert response.status != 500, (method, target[:100], response.body[:300])
        return response

    def send(self, body=None, target=None):
        body = body.encode() if isinstance(body, str) else body
        response = self.request(self.route.method, target or self.target, body)
        if response.status == 429:  # Another user has a rate limit of their own.
            self.server.forget(self.server.get("owner"))
            response = self.request(self.route.method, target or self.target, body)
        if response.status < 300 and self.route.method != "GET":
            self.finish()
            self.prepare()
        return response

    def finish(self):
        path = self.target.split("?")[0]
        for target in (self.target, path.rsplit("/", 1)[0]):
            response = self.request("GET", target)
            if response.status == 200 and "json" in response.headers.get("Content-Type", ""):
                json.loads(response.body)
        tidy_up(self.given, self.server.audit(self.first))


def assert_rejected(response, status, words):
    assert response.status == status and words in response.body, (response.status, response.body[:300])


def try_places(probe, schema, document):
    size = min(body_limit(probe.route) or SMALL_BODY_BYTES, FILLED_BYTES_MAX)
    for path, place in places_of(probe.route, probe.example, schema, document).items():
        for value in values_at(probe.example, path, place, size, probe.given.own_url):
            print(path, value.name)  # names the value if the test fails
            response = probe.send(with_value(marked(probe.example, path)[0], value.text))
            assert b"the request body contains" not in response.body, "256 levels are allowed"
            assert 400 <= response.status < 500 or not value.is_beyond, response.body[:300]


def try_one_step_more(probe):
    limit = body_limit(probe.route)
    deep = probe.send(with_value(probe.example | {ANY_KEY: MARK}, lists(JSON_LEVELS)))
    if deep.status in (403, 501):  # SCIM has its own test, and hosting is off.
        return
    if probe.route.handler not in KEEP_NO_JSON:
        assert_rejected(deep, 400, b"more than %d levels deep" % JSON_LEVELS)
    if limit <= FULL_BODY_BYTES_MAX:
        assert probe.send(json.dumps(probe.example).ljust(limit)).status != 413
    announced = {"Content-Length": str(limit + 1), "Expect": "100-continue"}
    assert probe.request(probe.route.method, probe.target, headers=announced).status == 413
    probe.server.connection.close()


@pytest.mark.parametrize("route", [r for r in PROBED if r.method != "GET"], ids=str)
def test_bodies(cluster, server, route):
    probe = Probe(server, route)
    content = operation_of(cluster.document, route).get("requestBody", {}).get("content", {})
    if isinstance(probe.example, dict):
        try_places(probe, content.get("application/json", {}).get("schema", {}), cluster.document)
        if body_limit(route):
            try_one_step_more(probe)
    probe.finish()


def with_parameter(target, name, unit, length):
    path, _, query = target.partition("?")
    others = [pair for pair in query.split("&") if pair and not pair.startswith(f"{name}=")]
    start = f"{path}?{'&'.join([*others, name])}="
    return start + unit * ((length - len(start)) // len(unit))


def with_longer_path(target, unit):
    path, mark, query = target.partition("?")
    return f"{path}/{unit * (PATH_BYTES // len(unit))}x{mark}{query}"


def test_urls(cluster, server):
    """Each text parameter of a query, and each path that can have many segments."""
    units = [quote(unit, safe="/(*[") for unit in ("x", *NESTING_TEXTS)]
    for route in PROBED:
        parameters = operation_of(cluster.document, route).get("parameters", ())
        names = {
            p["name"] for p in parameters if p.get("in") == "query" and "string" in types_of(p["schema"])
        }
        names |= source_parameters(route)
        if not names and "*" not in route.pattern:
            continue
        probe = Probe(server, route)
        # Filters and patterns are in the queries of GET. Each accepted change needs a new example.
        texts = (
            itertools.product(units, (PATH_BYTES, URL_BYTES)) if route.method == "GET" else [("x", URL_BYTES)]
        )
        for name, (unit, length) in itertools.product(sorted(names), texts):
            print(route, name, unit, length)
            assert probe.send(probe.body, with_parameter(probe.target, name, unit, length)).status != 414
        for unit in ("a/", "x" * 244 + "/") if "*" in route.pattern else ():
            print(route, unit)
            probe.send(probe.body, with_longer_path(probe.target, unit))
        assert probe.request(route.method, f"{probe.target}?".ljust(URL_BYTES + 1, "x")).status == 414
        probe.finish()


def test_aql(server):
    def status(criteria):
        query = f"items.find({criteria})".encode()
        return server.admin.repo("POST", "/artifactory/api/search/aql", query).status

    def nested(levels):
        return '{"$and":[' * levels + '{"name":"f"}' + "]}" * levels

    assert [status(nested(levels)) for levels in (10, 100, 1000)] == [200, 400, 400]
    assert status('{"$or":[' + ",".join(['{"name":{"$match":"*a*a*a*b"}}'] * 500) + "]}") in (200, 400)


def test_scim(server):
    """A user's attributes are stored as they come. Only a provider's service account can send them."""
    admin, own_url = server.admin, f"http://127.0.0.1:{server.node.port}"
    admin.must("PUT", f"{API}/service-accounts/scim", {"roles": []})
    token = admin.must("POST", f"{API}/service-accounts/scim/tokens", {})["token"]
    config = {"issuer": own_url, "client-id": "a", "client-secret": "b", "callback-urls": [own_url]}
    admin.must("POST", f"{API}/auth-providers", {"type": "oidc", "config": config | {"scim-account": "scim"}})
    scim = server.caller("scim", token=token)

    def send(method, path, document, value):
        return scim.api(method, f"{SCIM}{path}", with_value(document, value).encode())

    for n, key in enumerate((ANY_KEY, "name", "emails")):
        user = {"userName": f"user{n}", "externalId": f"id{n}"}
        path = "/Users/" + scim.must("POST", f"{SCIM}/Users", user)["id"]
        patch = {"Operations": [{"op": "add", "path": key, "value": MARK}]}
        for value in lists(JSON_LEVELS - 3), objects(JSON_LEVELS - 3), json.dumps("x" * 250_000):
            assert send("PUT", path, user | {key: MARK}, value).status < 500
            assert send("PATCH", path, patch, value).status < 500
            scim.must("GET", f"{SCIM}/Users")
        assert_rejected(send("PUT", path, user | {key: MARK}, lists(JSON_LEVELS)), 400, b"levels deep")
        for unit in "a.", "a[", "(", "not (", 'userName eq "a" and ':
            text = unit * (8000 // len(unit)) + "a"
            assert (
                send("PATCH", path, {"Operations": [{"op": "add", "path": text, "value": 1}]}, "").status
                < 500
            )
            assert send("POST", "/.search", {"filter": text}, "").status < 500
            scim.must("GET", f"{SCIM}{path}")
        scim.must("DELETE", f"{SCIM}{path}")


def listed(client, collection):
    response = client.must("GET", f"/{collection}")
    return response["items"] if isinstance(response, dict) else response


def test_everything_can_be_read_and_deleted_afterwards(cluster, server):
    for node in cluster.nodes:
        client = node.admin()
        for route in PROBED:
            if route.table == "api" and route.method == "GET" and not re.search("[:*]|events", route.pattern):
                response = client.api("GET", route.pattern.removeprefix(API))
                assert response.status < 500 or response.status == 501, (route, response)
    client = server.node.admin()
    for page in itertools.count():
        if not client.must("GET", f"/audit?size=100&page={page}")["hasMore"]:
            break
    for name in server.repositories:
        client.api("DELETE", f"/repositories/{name}/read-only")
    for collection in "webhooks", "trust-rules", "blocks", "exceptions", "repositories":
        # A list has pages, and a group's members can only be deleted after the group.
        while names := [item.get("id") or item["name"] for item in listed(client, collection)]:
            responses = [client.api("DELETE", f"/{collection}/{name}") for name in names]
            assert min(r.status for r in responses) < 300 and max(r.status for r in responses) < 500, (
                responses
            )
