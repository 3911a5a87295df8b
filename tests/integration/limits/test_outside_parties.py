# SPDX-License-Identifier: Apache-2.0
"""While an outside party hangs, a node answers the requests that do not need it."""

import http.client
import json
import time
from contextlib import closing

import pytest

from name_server import NameServer
from oidc import CALLBACK
from pantera import PASSWORD, Client, figure_of, wait_until
from proxies import put_proxy, settled
from relay import FaultProxy
from upstream import Upstream

WAITING = 24  # requests; more than a node has threads for short work


class DependentSite:
    """A node with one worker. `party` passes requests on to `upstream` until it hangs."""

    def __init__(self, make_node, folder):
        self.upstream, self.names, self.sent = Upstream(), NameServer(folder), []
        self.port = self.upstream.port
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


@pytest.fixture
def site(make_node, tmp_path):
    with closing(DependentSite(make_node, tmp_path)) as made:
        yield made


# Each of these makes the node depend on a party, and returns a function that sends request N to that party.


def name_server(site, _request):
    site.names.silent.touch()
    put_proxy(site.admin, "far", f"http://far.test:{site.port}")  # tries the remote, and gives up
    return lambda n: site.send("GET", f"/far/{n}")


def s3_store(site, request):
    s3 = request.getfixturevalue("s3")
    site.party.target_port = s3.port
    site.admin.must("PUT", "/storages/far", s3.storage("hangs", f"http://{site.address}"))
    site.admin.put_repo("far", "far")
    return lambda n: site.send("PUT", f"/far/{n}", [n] * 10000)


def upstream(site, _request):
    put_proxy(site.admin, "far", f"http://{site.address}")
    return lambda n: site.send("GET", f"/far/{n}")


def directory(site, _request):
    config = {"url": f"ldap://{site.address}", "user-base": "o=x", "bind-dn": "cn=a", "bind-password": "b"}
    site.admin.must("POST", "/auth-providers", {"type": "ldap", "config": config})
    return lambda n: site.send("POST", "/api/v1/auth/token", {"name": f"user{n}", "pass": PASSWORD})


def oidc(site, _request):
    config = {"issuer": f"http://{site.address}", "client-id": "a", "client-secret": "b"}
    config["callback-urls"] = [CALLBACK]
    site.admin.must("POST", "/auth-providers", {"type": "oidc", "config": config})
    return lambda _: site.send("GET", f"/api/v1/auth/providers/oidc/redirect?callback_url={CALLBACK}")


def mail(site, _request):
    for n in range(WAITING):
        site.admin.must("PUT", f"/users/user{n}", {"pass": PASSWORD, "email": f"{n}@example.org"})
    return lambda n: site.send("POST", "/panguard/api/auth/forgot-password", {"email": f"{n}@example.org"})


def webhook(site, _request):
    site.admin.must("PUT", "/webhooks/far", {"url": f"http://{site.address}"})
    return lambda _: site.send("POST", "/api/v1/webhooks/far/test")


@pytest.mark.parametrize("depend_on", [name_server, s3_store, upstream, directory, oidc, mail, webhook])
def test_a_node_answers_while_a_party_hangs(site, request, depend_on):
    admin = site.admin
    admin.put_user("local")
    admin.put_repo("hosted")
    put_proxy(admin, "near", site.upstream.url)
    admin.get("/near/file")
    ask = depend_on(site, request)
    earlier = set(site.party.connections)
    site.party.set_mode("hang")
    for n in range(WAITING):
        ask(n)

    def hanging():
        return set(site.names.asked()) | (site.party.connections - earlier)

    def lasting():
        """A connection from the set-up can appear late, and closes again at once."""
        seen = hanging()
        time.sleep(0.1)
        return seen & hanging()

    calls = wait_until("a call that hangs", lasting)
    Client(site.node).get("/.ready")
    Client(site.node).login("local")
    assert admin.repo("GET", "/near/file").body == b"cached"
    assert calls & hanging(), "the answers came only after the node had given up on the party"
    assert site.upstream.count("file") == 1
    admin.put("/hosted/file", b"new")
    short = 'pantera_work_jobs{queue="short"'
    wait_until("no short work waits for the party", lambda: figure_of(admin, short) == 0, seconds=5)


@pytest.mark.long
def test_requests_share_a_lookup_and_can_leave_it(site):
    ask = name_server(site, None)
    for n in range(3):
        ask(n)
    assert {c.getresponse().status for c in site.sent} <= {502, 503, 504}
    assert site.names.asked() == ["far.test"]
    assert figure_of(Client(site.node), "pantera_upstream_failures_total") > 0
    assert site.node.stop() == 0
    assert "without waiting" not in site.node.tail()


def test_names_resolve_again_after_an_outage(site):
    name_server(site, None)
    site.send("GET", "/far/file")
    site.names.silent.unlink()
    assert site.sent[0].getresponse().read() == b"cached"
    put_proxy(site.admin, "wrong", f"http://unknown.test:{site.port}")
    assert b"Could not resolve host: unknown.test" in site.admin.repo("GET", "/wrong/file").body


def test_only_the_name_of_an_http_proxy_is_resolved(site, make_node):
    node = make_node(env=site.names.env | {"no_proxy": "", "http_proxy": f"proxy.test:{site.port}"})
    site.upstream.add("http://unknown.test/file", b"passed on")
    put_proxy(node.admin(), "far", "http://unknown.test")
    assert settled(node.admin(), "/far/file").body == b"passed on"
    assert set(site.names.asked()) == {"proxy.test"}
