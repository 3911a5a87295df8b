# SPDX-License-Identifier: Apache-2.0
"""Webhooks. Their receiver is a node's own repository port, which refuses them."""
from pantera import wait_until
from suite import TIME, case

WEBHOOK = {"name": str, "url": str, "events": [str], "repositories": [str], "enabled": bool, "created": TIME}


def order(s):
    port = s.target.clients[0].node.port
    return {"url": f"http://127.0.0.1:{port}/nowhere/hook", "repositories": [s.repo()]}


def webhook(s):
    path, body = f"/webhooks/{s.name('hook')}", order(s)
    s.expect(201, "PUT", path, body, {"secret": str})
    return path, body["repositories"][0]


def delivery(s):
    path, repo = webhook(s)
    s.upload(repo, "a", b"a")
    # A leader that has just started sends no event until it knows that its cluster is no copy.
    with s.target.no_restarts:
        items = wait_until("a delivery", lambda: s.expect(200, "GET", f"{path}/deliveries").json()["items"])
    return path, items[0]["id"]


@case("GET /webhooks", "200")
def _(s):
    webhook(s)
    s.expect(200, "GET", "/webhooks", shape={"items": [WEBHOOK], "event_types": [str]})


@case("GET /webhooks/:name", "200, 404")
def _(s):
    s.expect(200, "GET", webhook(s)[0], shape=WEBHOOK)
    s.expect(404, "GET", f"/webhooks/{s.name('hook')}")


@case("PUT /webhooks/:name", "201 with the secret, 200 without it, 400")
def _(s):
    path, _repo = webhook(s)
    assert "secret" not in s.expect(200, "PUT", path, order(s)).json()
    s.expect(400, "PUT", path, {})
    s.expect(412, "PUT", path, order(s), headers={"If-None-Match": "*"})


@case("DELETE /webhooks/:name", "204, 404")
def _(s):
    path, _repo = webhook(s)
    s.expect(204, "DELETE", path, shape="")
    s.expect(404, "DELETE", path)


@case("POST /webhooks/:name/secret", "200, 400")
def _(s):
    path, _repo = webhook(s)
    s.expect(200, "POST", f"{path}/secret", {"overlap": "1h"}, {"secret": str})
    s.expect(400, "POST", f"{path}/secret", {"overlap": "6M"})
    s.expect(404, "POST", f"{path}-missing/secret", {})


@case("POST /webhooks/:name/test", "200, also if the receiver refuses")
def _(s):
    assert not s.expect(200, "POST", f"{webhook(s)[0]}/test", shape={"status": int}).json()["delivered"]
    s.expect(404, "POST", f"/webhooks/{s.name('hook')}/test")


@case("GET /webhooks/:name/deliveries", "200, 400")
def _(s):
    path, _event = delivery(s)
    s.expect(400, "GET", f"{path}/deliveries?state=lost")
    s.expect(404, "GET", f"{path}-missing/deliveries")
    s.expect(204, "DELETE", path)


@case("POST /webhooks/:name/deliveries/:event/retry", "204, 404")
def _(s):
    path, event = delivery(s)
    s.expect(204, "POST", f"{path}/deliveries/{event}/retry", shape="")
    s.expect(404, "POST", f"{path}/deliveries/0/retry")
    s.expect(204, "DELETE", path)
