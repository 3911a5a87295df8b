# SPDX-License-Identifier: Apache-2.0
"""While an outside party hangs, a node answers the requests that do not need it."""

import http.client
import json
import time

import pytest

from name_server import NameServer
from oidc import CALLBACK
from pantera import PASSWORD, Client, figure_of, wait_until
from proxies import put_proxy, settled
from relay import FaultProxy
from upstream import Upstream

WAITING = 24  # requests; more than a node has threads for short work


class World:
    """A node with one worker. `party` passes requests on to `upstream` until it hangs."""

    def __init__(self, make_node, folder):
        self.upstream, self.names, self.sent = Upstream(), NameServer(folder), []
        self.port = int(self.upstream.url.rstrip("/").rpartition(":")[2])
        self.party = FaultProxy(self.port)
        self.address = f"127.0.0.1:{self.party.port}"
        config = {
            "workers": 1,
            "mail": {"url": f"smtp://{self.address}", "from": "registry@example.org"},
            "http_server": {"trusted_proxies": ["127.0.0.1"]},
            "http_client": {"allow_upstreams": ["127.0.0.0/8"]},
        }
        self.node = make_node(config, self.names.env)
        self.admin = self.node.admin()
        self.upstream.add("file", b"cached")

    def send(self, method, path, value=None):
        """Does not wait for the answer. Each request has its own address, so that no rate limit ends it."""
        port = self.node.api_port if "/api/" in path else self.node.port
        headers = {"Authorization": self.admin.authorization, "X-Forwarded-For": f"192.0.2.{len(self.sent)}"}
        self.sent.append(http.client.HTTPConnection("127.0.0.1", port, timeout=60))
        self.sent[-1].request(method, path, value and json.dumps(value), headers)

    def close(self):
        self.names.silent.unlink(missing_ok=True)
        for resource in (*self.sent, self.party, self.upstream):
            resource.close()


@pytest.fixture(name="world")
def fixture_world(make_node, tmp_path):
    world = World(make_node, tmp_path)
    yield world
    world.close()


# Each of these makes the node depend on a party, and returns a function that sends request N to that party.


def name_server(world, _request):
    world.names.silent.touch()
    put_proxy(world.admin, "far", f"http://far.test:{world.port}")  # tries the remote, and gives up
    return lambda n: world.send("GET", f"/far/{n}")


def s3_store(world, request):
    s3 = request.getfixturevalue("s3")
    world.party.target_port = s3.port
    world.admin.must("PUT", "/storages/far", s3.storage("hangs", f"http://{world.address}"))
    world.admin.put_repo("far", "far")
    return lambda n: world.send("PUT", f"/far/{n}", [n] * 10000)


def upstream(world, _request):
    put_proxy(world.admin, "far", f"http://{world.address}")
    return lambda n: world.send("GET", f"/far/{n}")


def directory(world, _request):
    config = {"url": f"ldap://{world.address}", "user-base": "o=x", "bind-dn": "cn=a", "bind-password": "b"}
    world.admin.must("POST", "/auth-providers", {"type": "ldap", "config": config})
    return lambda n: world.send("POST", "/api/v1/auth/token", {"name": f"user{n}", "pass": PASSWORD})


def oidc(world, _request):
    config = {"issuer": f"http://{world.address}", "client-id": "a", "client-secret": "b"}
    config["callback-urls"] = [CALLBACK]
    world.admin.must("POST", "/auth-providers", {"type": "oidc", "config": config})
    return lambda _: world.send("GET", f"/api/v1/auth/providers/oidc/redirect?callback_url={CALLBACK}")


def mail(world, _request):
    for n in range(WAITING):
        world.admin.must("PUT", f"/users/user{n}", {"pass": PASSWORD, "email": f"{n}@example.org"})
    return lambda n: world.send("POST", "/panguard/api/auth/forgot-password", {"email": f"{n}@example.org"})


def webhook(world, _request):
    world.admin.must("PUT", "/webhooks/far", {"url": f"http://{world.address}"})
    return lambda _: world.send("POST", "/api/v1/webhooks/far/test")


@pytest.mark.parametrize("depend_on", [name_server, s3_store, upstream, directory, oidc, mail, webhook])
def test_a_node_answers_while_a_party_hangs(world, request, depend_on):
    admin = world.admin
    admin.put_user("local")
    admin.put_repo("hosted")
    put_proxy(admin, "near", world.upstream.url)
    admin.get("/near/file")
    ask = depend_on(world, request)
    earlier = set(world.party.connections)
    world.party.set_mode("hang")
    for n in range(WAITING):
        ask(n)

    def hanging():
        return set(world.names.asked()) | (world.party.connections - earlier)

    def lasting():
        """A connection from the set-up can appear late, and closes again at once."""
        seen = hanging()
        time.sleep(0.1)
        return seen & hanging()

    calls = wait_until("a call that hangs", lasting)
    Client(world.node).get("/.ready")
    Client(world.node).login("local")
    assert admin.repo("GET", "/near/file").body == b"cached"
    assert calls & hanging(), "the answers came only after the node had given up on the party"
    assert world.upstream.count("file") == 1
    admin.put("/hosted/file", b"new")
    short = 'pantera_work_jobs{queue="short"'
    wait_until("no short work waits for the party", lambda: figure_of(admin, short) == 0, seconds=5)


@pytest.mark.long
def test_requests_share_a_lookup_and_can_leave_it(world):
    ask = name_server(world, None)
    for n in range(3):
        ask(n)
    assert {c.getresponse().status for c in world.sent} <= {502, 503, 504}
    assert world.names.asked() == ["far.test"]
    assert figure_of(Client(world.node), "pantera_upstream_failures_total") > 0
    assert world.node.stop() == 0
    assert "without waiting" not in world.node.tail()


def test_names_resolve_again_after_an_outage(world):
    name_server(world, None)
    world.send("GET", "/far/file")
    world.names.silent.unlink()
    assert world.sent[0].getresponse().read() == b"cached"
    put_proxy(world.admin, "wrong", f"http://unknown.test:{world.port}")
    assert b"Could not resolve host: unknown.test" in world.admin.repo("GET", "/wrong/file").body


def test_only_the_name_of_an_http_proxy_is_resolved(world, make_node):
    node = make_node(env=world.names.env | {"no_proxy": "", "http_proxy": f"proxy.test:{world.port}"})
    world.upstream.add("http://unknown.test/file", b"passed on")
    put_proxy(node.admin(), "far", "http://unknown.test")
    assert settled(node.admin(), "/far/file").body == b"passed on"
    assert set(world.names.asked()) == {"proxy.test"}
