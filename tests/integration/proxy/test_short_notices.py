# SPDX-License-Identifier: Apache-2.0
"""A gateway's notice with status 200 replaces no stored index, in any format."""

import contextlib

import pytest

from conditions import CONDITIONS
from drivers import FORMATS
from relays import Relay

pytestmark = pytest.mark.long


@pytest.fixture(name="place", scope="module")
def _place(tmp_path_factory):
    with CONDITIONS["one node"].place(tmp_path_factory.mktemp("notices")) as running:
        yield running


@pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.has_index], ids=str)
def test_a_short_notice_replaces_no_index(place, kind):
    hosted = place.repository(kind)
    assert kind.publish(place.admin, hosted, kind.packages[0], "1.0.0").status < 300
    name = kind.proxied(hosted, kind.packages[0])
    with contextlib.closing(Relay(place)) as relay:
        proxy = place.proxy_of(kind, [relay.remote(kind, hosted)])
        assert "1.0.0" in kind.versions(place.admin, proxy, name)
        for notice in (b"Too many requests\n", b"<p>Blocked</p>", b'{"status": "error"}'):
            relay.every = lambda request, body=notice: request.answer(200, body, {"Connection": "close"})
            assert "1.0.0" in kind.versions(place.admin, proxy, name), notice
