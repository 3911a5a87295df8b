# SPDX-License-Identifier: Apache-2.0
"""Host names in meta.http_client.allow_upstreams, and reloading the list. Every name is on loopback."""

import contextlib
import json
import pathlib
import signal

import pytest

from name_server import NameServer
from pantera import wait_until
from proxies import put_proxy
from upstream import Upstream


@pytest.fixture(name="up")
def _up():
    with contextlib.closing(Upstream()) as upstream:
        upstream.files |= {"x": b"x", "y": b"y"}
        yield upstream


def reload(node, allowed):
    before = node.log().count(b"SIGHUP: reloaded")
    config = node.config | {"http_client": {"allow_upstreams": allowed}}
    pathlib.Path(node.dir, "pantera.yml").write_text(json.dumps({"meta": config}))
    node.signal(signal.SIGHUP)
    wait_until("the reload", lambda: node.log().count(b"SIGHUP: reloaded") > before)


def test_a_name_allows_no_other_name_port_or_redirect(make_node, up, tmp_path):
    allowed = ["mirror.test", "*.cdn.test", "narrow.test:1"]
    admin = make_node({"http_client": {"allow_upstreams": allowed}}, env=NameServer(tmp_path).env).admin()
    hosts = {"MIRROR.test": 200, "eu.cdn.test": 200, "other.test": 403, "narrow.test": 403, "127.0.0.1": 403}
    put_proxy(admin, "mirror", f"http://mirror.test:{up.port}")
    for number, (host, status) in enumerate(hosts.items()):
        asked = up.count("x")
        put_proxy(admin, f"p{number}", f"http://{host}:{up.port}")
        up.faults[f"to{number}"] = up.redirect(f"http://{host}:{up.port}/x")
        assert admin.repo("GET", f"/p{number}/x").status == status, host
        assert admin.repo("GET", f"/mirror/to{number}").status == status, host
        assert (up.count("x") > asked) == (status == 200)


def test_sighup_reloads_the_list_and_the_api_cannot(make_node, up):
    node = make_node({"http_client": {"allow_upstreams": []}})
    admin = node.admin()
    put_proxy(admin, "mirror", f"http://localhost:{up.port}")
    refused = admin.repo("GET", "/mirror/x")
    assert refused.status == 403 and b"Add localhost to meta.http_client.allow_upstreams" in refused.body
    assert admin.api("PUT", "/settings/http_client", {"allow_upstreams": ["localhost"]}).status == 400
    reload(node, ["localhost"])
    assert admin.get("/mirror/x").body == b"x"
    reload(node, ["http://localhost"])
    assert b"upstreams were not changed" in node.log()
    assert admin.must("GET", "/settings")["http_client"]["allow_upstreams"] == ["localhost"]
    reload(node, [])
    assert admin.repo("GET", "/mirror/y").status == 403 and not up.count("y")  # the connection is still open
