# SPDX-License-Identifier: Apache-2.0
"""A page of another site cannot change anything with the Basic credentials that a browser remembers."""
import os
import re

from pantera import PASSWORD, ROOT, USER, Client

BASE = "https://registry.example:8443"


def formats():
    with open(os.path.join(ROOT, "src/formats/formats.def"), encoding="utf-8") as f:
        return re.findall(r"^FORMAT\((\w+)\)", f.read(), re.M)


def headers_and_verdicts(host):
    """(headers that a browser adds, whether the request may change something)"""
    return (
        ({}, True),  # not a browser
        ({"Sec-Fetch-Site": "same-origin", "Origin": f"http://{host}"}, True),
        ({"Sec-Fetch-Site": "none"}, True),  # typed by the user
        ({"Origin": f"http://{host}"}, True),
        ({"Origin": BASE}, True),  # a proxy that does not pass the Host header on
        ({"Sec-Fetch-Site": "cross-site"}, False),
        ({"Sec-Fetch-Site": "same-site"}, False),  # another port or subdomain
        ({"Sec-Fetch-Site": "cross-site", "Origin": f"http://{host}"}, False),
        ({"Sec-Fetch-Site": "same-origin", "Origin": "https://evil.example"}, False),
        ({"Origin": "https://evil.example"}, False),
        ({"Origin": "null"}, False),  # a sandboxed page, for example one that was uploaded here
        ({"Origin": f"http://{host}.evil.example"}, False),
        ({"Origin": f"http://evil.example/{host}"}, False),
        ({"Origin": "https://registry.example"}, False),  # another port than base_url's
    )


def test_other_sites_cannot_use_remembered_credentials(make_node):
    node = make_node({"base_url": BASE + "/artifacts"})
    admin, basic = node.admin(), Client(node, USER, PASSWORD)
    targets = [(node.api_port, "PUT", "/api/v1/users/mallory"),
               (node.api_port, "DELETE", "/api/v1/users/nobody"),
               (node.api_port, "POST", "/api/v1/auth/token/generate"),
               (node.port, "POST", "/v2/images/app/blobs/uploads/"), (node.port, "PUT", "/.import/files/x")]
    for name in formats():
        admin.must("PUT", f"/repositories/{name}-r", {"repo": {"type": name, "storage": "default"}})
        targets += [(node.port, method, f"/{name}-r/a/b") for method in ("PUT", "POST", "DELETE", "PATCH")]
    for port, method, path in targets:
        for headers, allowed in headers_and_verdicts(f"127.0.0.1:{port}"):
            r = basic.request(port, method, path, b"", headers)
            assert (r.status != 403) == allowed, (method, path, headers, r)
            # A browser never adds a token as Bearer by itself: whoever sends one, knows it.
            r = admin.request(port, method, path, b"", headers)
            assert r.status != 403, (method, path, headers, r)
    foreign = {"Sec-Fetch-Site": "cross-site", "Origin": "https://evil.example"}
    assert basic.request(node.api_port, "GET", "/api/v1/users", None, foreign).status == 200


def test_pages_can_read_why_a_request_is_malformed(make_node):
    """Without the header, a browser would report only a failure of the network."""
    node = make_node()
    r = Client(node).request(node.api_port, "GET", "/api/v1/health", None, {"Content-Length": "many"})
    assert r.status == 400 and r.headers["Access-Control-Allow-Origin"] == "*"
