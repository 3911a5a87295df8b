# SPDX-License-Identifier: Apache-2.0
"""In every format, a bad response with status 200 is the remote's failure, and a failing sandbox is not."""
import contextlib
import http.client
import random

import pytest

from drivers import FORMATS
from pantera import figure_of, wait_until
from places import Place
from relays import WEB_PAGE, Relay, RelayedPackage

DEFAULT_CONDITION = "one node"
INDEXED = [kind for kind in FORMATS if kind.has_index]
BAD = {
    "a web page": ("text/html", lambda body: WEB_PAGE),
    "a JSON error": ("application/json", lambda body: b'{"time": 1, "status": 503, "error": "maintenance"}'),
    "a sentence": ("text/plain", lambda body: b"Too many requests\n"),
    "nothing": (None, lambda body: b""),
    "half": (None, lambda body: body[:len(body) // 2]),
    "garbage": (None, lambda body: random.Random(1).randbytes(3000)),
}
# The syntax of these indexes cannot show the damage: they are lists of lines, or can be empty.
VALID_INDEXES = {("go", "nothing"), ("go", "half"), ("gem", "half")}
VALID_FIRST_INDEXES = VALID_INDEXES | {("conda", "nothing")}
# conan's driver downloads a manifest, which has no digest and no syntax. The client checks it.
VALID_FILES = {("conan", fault) for fault in BAD if fault != "a web page"}


def spoil(relay, fault, only=None):
    content_type, body_of = BAD[fault]

    def change(answer):
        if answer.status == 200 and only in (None, answer.body):
            kept = content_type or answer.headers.get("Content-Type", "")
            answer.headers, answer.body = {"Content-Type": kept}, body_of(answer.body)
    relay.change = change


@pytest.fixture(autouse=True)
def no_reader_crashes(place):
    """A reader that crashes lets any response in, so the tests must also show that none has crashed."""
    before = counted(place.admin.clients, "pantera_sandbox_failures_total")
    yield
    assert counted(place.admin.clients, "pantera_sandbox_failures_total") == before


def counted(clients, metric):
    return sum(figure_of(client, metric) for client in clients)


def rejected(clients, proxy):
    return counted(clients, f'pantera_proxy_invalid_responses_total{{repo="{proxy}"}}')


def is_failing(clients, proxy):
    return counted(clients, f'pantera_upstream_failing{{repository="{proxy}"') > 0


@pytest.mark.costly
@pytest.mark.parametrize("kind", INDEXED, ids=str)
def test_a_bad_index_is_not_a_first_copy(place, kind, relay):
    lib, admin = RelayedPackage(place, kind, relay), place.admin
    with contextlib.closing(Relay(place)) as healthy:
        for fault in [fault for fault in BAD if (kind.name, fault) not in VALID_FIRST_INDEXES]:
            spoil(relay, fault)
            alone = lib.proxy()
            assert kind.index(admin, alone, lib.name).status == 502, fault
            assert rejected(admin.clients, alone), fault
            both = place.proxy_of(kind, [lib.remote(), healthy.remote(kind, lib.hosted)])
            # A slow part of an index begins before its check, and then breaks off. Clients ask again.
            listed = wait_until("a whole index", lambda both=both: lib.versions(both))
            assert listed == {"1.0.0"}, fault


@pytest.mark.costly
@pytest.mark.parametrize("kind", INDEXED, ids=str)
def test_a_bad_index_replaces_no_copy(place, kind, relay):
    lib, admin = RelayedPackage(place, kind, relay), place.admin
    for fault in [fault for fault in BAD if (kind.name, fault) not in VALID_INDEXES]:
        relay.repair()
        proxy = lib.proxy()
        assert lib.versions(proxy) == {"1.0.0"}
        wait_until("the copy is stored", lambda: not counted(admin.clients, "pantera_proxy_flights"))
        spoil(relay, fault)
        assert lib.versions(proxy) == {"1.0.0"}, fault
        assert rejected(admin.clients, proxy), fault


@pytest.mark.costly
@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_versions], ids=str)
def test_a_bad_file_is_neither_served_nor_kept(place, kind, relay):
    lib, admin = RelayedPackage(place, kind, relay), place.admin
    for fault in [fault for fault in BAD if (kind.name, fault) not in VALID_FILES]:
        proxy = lib.proxy()
        spoil(relay, fault, only=lib.data)
        assert not kind.has_index or lib.versions(proxy)
        with contextlib.suppress(http.client.IncompleteRead):  # A slow download begins before the check.
            assert kind.download(admin, proxy, lib.name, "1.0.0").status == 502, fault
        relay.repair()
        assert kind.download(admin, proxy, lib.name, "1.0.0").body == lib.data, fault


@pytest.mark.long
@pytest.mark.parametrize("fault", ["fork", "segfault", "allocate"])
def test_a_failing_sandbox_is_not_a_bad_response(place, relay, make_node, tmp_path, fault):
    """Without any helper, no index can be composed. A reader that fails lets the new copy in at once."""
    node = make_node()
    libs = {f"{kind}-{fault}": RelayedPackage(place, kind, relay) for kind in INDEXED}
    admin = node.admin()
    for proxy, lib in libs.items():
        repo = {"type": f"{lib.kind.name}-proxy", "storage": "default", "remotes": [lib.remote()],
                "cache": {"metadata": {"ttl": "0s"}}}
        admin.must("PUT", f"/repositories/{proxy}", {"repo": repo})

    def restart(faults):
        node.stop()
        node.env["PANTERA_FAULTS"] = faults
        return Place([node.start()], tmp_path).admin

    admin = restart("")
    for proxy, lib in libs.items():
        assert lib.kind.versions(admin, proxy, lib.name) == {"1.0.0"}
        lib.publish("1.1.0")
    admin = restart("sandbox.fork=EIO:1+" if fault == "fork" else "sandbox.validate=EIO:1+")
    for proxy, lib in libs.items():
        assert lib.kind.index(admin, proxy, lib.name).status in (200, 503), proxy
        assert not rejected(admin.clients, proxy) and not is_failing(admin.clients, proxy), proxy
    if fault == "fork":
        admin = restart("")
    else:
        assert counted(admin.clients, "pantera_sandbox_failures_total") >= len(libs)
    for proxy, lib in libs.items():
        assert lib.kind.versions(admin, proxy, lib.name) == {"1.0.0", "1.1.0"}, proxy
