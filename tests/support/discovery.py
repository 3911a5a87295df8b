# SPDX-License-Identifier: Apache-2.0
"""An OpenID provider's discovery document on a mock upstream, and the first step of a sign-in."""
import json

from pantera import Client, wait_until

CALLBACK = "https://ui.example/callback"


def discovery(up, **more):
    """`up` is an OpenID provider: as much of one as a sign-in asks for before it is refused."""
    up.files[".well-known/openid-configuration"] = json.dumps({
        "issuer": up.url, "authorization_endpoint": up.url + "/authorize",
        "token_endpoint": up.url + "/token", "jwks_uri": up.url + "/keys", **more}).encode()
    return {"type": "oidc", "config": {"issuer": up.url, "client-id": "x", "client-secret": "secret-y",
                                       "callback-urls": [CALLBACK], "allow-http": True}}


def allowed(ask):
    """So many sign-ins from one address are too many: later, then."""
    return wait_until("a sign-in may begin", lambda: (r := ask()).status != 429 and r)


def begin(node):
    client = Client(node)
    return allowed(lambda: client.api("GET", f"/auth/providers/oidc/redirect?callback_url={CALLBACK}"))
