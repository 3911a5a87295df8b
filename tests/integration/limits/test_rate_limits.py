# SPDX-License-Identifier: Apache-2.0
"""One caller cannot starve the others: fair queues for upstreams, the busiest accounts, and rate limits."""
import concurrent.futures
import json
import threading
import time

import pytest

from command_line import NOT_FOUND, USAGE, Cli
from drivers import FORMATS
from pantera import Client, figure_of, wait_until
from upstream import Upstream

QUEUE = 6


def account(admin, name):
    admin.must("PUT", f"/service-accounts/{name}", {"roles": ["reader"]})
    return admin.must("POST", f"/service-accounts/{name}/tokens", {})["token"]


def allow_anonymous(admin, repository):
    admin.put_role("anonymous", {"adapter_basic_permissions": {repository: ["read"]}})
    admin.must("POST", "/roles/anonymous/enable")


def packument(name):
    version = {"name": name, "version": "1.0.0", "dist": {"tarball": f"{name}/-/{name}-1.0.0.tgz"}}
    return json.dumps({"name": name, "versions": {"1.0.0": version}}).encode()


class Crowd:
    """A proxy with one connection to an upstream that waits for `up.gate`."""

    def __init__(self, node, kind):
        self.node, self.up, self.admin = node, Upstream(), node.admin()
        self.up.gate = threading.Event()
        self.entered = 0
        self.up.every = lambda h: h.answer(200, packument(h.path[1:]))
        self.pool = concurrent.futures.ThreadPoolExecutor(30)
        self.admin.must("PUT", "/repositories/mirror",
                        {"repo": {"type": kind, "storage": "default", "remotes": [{"url": self.up.url}]}})
        self.admin.must("PUT", "/settings/http_client",
                        {"max_connections_per_destination": 1, "max_requests_queued_per_destination": QUEUE})
        allow_anonymous(self.admin, "mirror")

    def get(self, name, token=None, address=None):
        headers = {"X-Forwarded-For": address} if address else None
        return self.pool.submit(Client(self.node, token=token).repo, "GET", f"/mirror/{name}", None, headers)

    def enter(self, name, token):
        """Returns when the node has the request, so that the order in the queue is known."""
        request = self.get(name, token)
        self.entered += 1
        active = self.entered + 1  # The request for the metrics counts too.
        wait_until("the request", lambda: figure_of(self.admin, "pantera_http_active_requests") == active)
        return request

    def fill(self, **caller):
        """Sends one request too many. Returns the rejection, and the waiting requests by name."""
        waiting = {f"heavy-{i}": self.get(f"heavy-{i}", **caller) for i in range(QUEUE + 2)}
        wait_until("the running request", self.up.count)
        return self.take_rejected(waiting), waiting

    @staticmethod
    def take_rejected(waiting):
        name = wait_until("a rejection", lambda: next((key for key in waiting if waiting[key].done()), None))
        return waiting.pop(name).result()

    def close(self):
        self.up.gate.set()
        self.pool.shutdown()
        self.up.close()


@pytest.fixture(params=["file-proxy", "npm-proxy"], ids=["files", "indexes"])
def crowd(request, make_node):
    made = Crowd(make_node(config={"http_server": {"trusted_proxies": ["127.0.0.1/32"]}}), request.param)
    yield made
    made.close()


@pytest.mark.long
@pytest.mark.parametrize("is_anonymous", [False, True])
def test_the_heaviest_caller_makes_room_and_waits_for_its_turn(crowd, is_anonymous):
    if is_anonymous:
        heavy, light = {"address": "192.0.2.1"}, {"address": "192.0.2.2"}
    else:
        heavy, light = ({"token": account(crowd.admin, name)} for name in ("heavy", "light"))
    rejected, waiting = crowd.fill(**heavy)
    waiting["light"] = crowd.get("light", **light)
    for r in rejected, crowd.take_rejected(waiting):
        assert r.status == 429 and int(r.headers["Retry-After"]) > 0, r
    assert figure_of(crowd.admin, "pantera_upstream_failing") == 0
    crowd.up.gate.set()
    assert {request.result().status for request in waiting.values()} == {200} and "light" in waiting
    assert [path for _, path, _ in crowd.up.log].index("light") <= 2


@pytest.mark.long
def test_a_shared_fetch_outlasts_the_rejection_of_the_heavy_caller(crowd):
    heavy, light, newcomer = (account(crowd.admin, name) for name in ("heavy", "light", "newcomer"))
    waiting = {f"heavy-{i}": crowd.enter(f"heavy-{i}", heavy) for i in range(QUEUE + 1)}
    shared = crowd.enter(f"heavy-{QUEUE}", light)
    other = crowd.get("other", newcomer)
    assert crowd.take_rejected(waiting).status == 429
    crowd.up.gate.set()
    assert shared.result().status == other.result().status == 200


@pytest.mark.long
def test_a_shared_fetch_has_the_turn_of_the_light_caller(crowd):
    heavy, light = (account(crowd.admin, name) for name in ("heavy", "light"))
    for i in range(QUEUE + 1):
        crowd.enter(f"heavy-{i}", heavy)
    shared = crowd.enter(f"heavy-{QUEUE}", light)
    time.sleep(1.5)  # A queued fetch looks for new callers once a second.
    crowd.up.gate.set()
    assert shared.result().status == 200
    assert [path for _, path, _ in crowd.up.log].index(f"heavy-{QUEUE}") <= 2


def test_an_operator_finds_and_limits_a_busy_account(make_node, tmp_path):
    node = make_node(config={"dashboard": {"interval": "100ms"}})
    admin = node.admin()
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{node.api_port}").login()
    admin.put_repo("files")
    admin.put("/files/a", b"1234")
    allow_anonymous(admin, "files")
    busy, quiet = (Client(node, token=account(admin, name)) for name in ("ci.nightly", "quiet"))

    def statuses(client, count=3):
        return [client.repo("GET", "/files/a").status for _ in range(count)]

    assert statuses(busy, 200) == [200] * 200
    cli("rate", "set", "ci.nightly", "2")
    assert statuses(busy) == [200, 200, 429] and statuses(quiet) == statuses(Client(node)) == [200] * 3
    assert 0 < int(busy.repo("GET", "/files/a").headers["Retry-After"]) <= 30

    def busiest():
        items = admin.must("GET", "/busiest-accounts")["items"]
        return {item.get("account") or item["address"]: item for item in items}

    wait_until("the report", lambda: busiest().get("ci.nightly", {}).get("requests") == 204, pause=0.2)
    assert {"rejected": 2, "requests_per_minute": 2}.items() <= busiest()["ci.nightly"].items()
    assert (busiest()["127.0.0.1"]["requests"], busiest()["quiet"]["bytes"]) == (3, 12)
    assert cli("rate", "top").splitlines()[1].startswith("ci.nightly")
    assert cli.json("rate", "list") == [{"account": "ci.nightly", "requests_per_minute": 2}]

    cli("settings", "set", "rate_limit", "per_account=1", "per_anonymous_address=2")
    cli("rate", "set", "quiet", "0")
    assert statuses(quiet) == [200] * 3 and statuses(Client(node)) == [200, 200, 429]
    assert statuses(admin) == [200, 429, 429]
    cli("rate", "unset", "ci.nightly")
    cli("settings", "set", "rate_limit", "per_account=0")
    assert statuses(admin) == statuses(busy) == [200] * 3
    cli("rate", "set", "nobody", "5", code=NOT_FOUND)
    cli("rate", "set", "quiet", "5/s", code=USAGE)


def test_the_anonymous_limit_never_hides_a_challenge(make_node):
    node = make_node()
    admin, anonymous = node.admin(), Client(node)
    public = [f"public-{kind.name}" for kind in FORMATS]
    for kind in FORMATS:
        for name in (f"public-{kind.name}", f"private-{kind.name}"):
            admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind.name, "storage": "default"}})
    admin.put_role("anonymous", {"adapter_basic_permissions": {name: ["read"] for name in public}})
    admin.must("POST", "/roles/anonymous/enable")
    requests = [("GET", "/v2/"), ("GET", "/v2/private-docker/a/manifests/1"), ("GET", "/public-npm/-/whoami"),
                ("POST", "/v2/public-docker/a/blobs/uploads/"), ("PUT", "/public-maven/a/b/1/b-1.jar"),
                ("DELETE", "/public-file/a"), *(("GET", f"/private-{kind.name}/a") for kind in FORMATS)]

    def challenges():
        responses = [anonymous.repo(method, path) for method, path in requests]
        assert {response.status for response in responses} == {401}
        return [response.headers["WWW-Authenticate"] for response in responses]

    usual = challenges()
    admin.must("PUT", "/settings/rate_limit", {"per_anonymous_address": 2})
    assert challenges() == usual
    assert [anonymous.repo("GET", "/public-file/a").status for _ in range(3)] == [404, 404, 429]
    assert challenges() == usual
    for path in ("/v2/token", "/v2/public-docker/a/manifests/1", *(f"/{name}/a" for name in public)):
        assert anonymous.repo("GET", path).status == 429, path
    for query in ("npm/-/npm/v1/security/advisories/bulk", "huggingface/api/models/a/b/paths-info/main"):
        assert anonymous.repo("POST", f"/public-{query}").status == 429
        assert anonymous.repo("POST", f"/private-{query}").status == 401
