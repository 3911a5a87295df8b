# SPDX-License-Identifier: Apache-2.0
"""Users, roles, tokens, second factors and sign-in providers."""
import time

from pantera import PASSWORD
from people import totp

CLIENT_SECRET = "secret-of-the-client"
ROLES = {
    "readers": {"adapter_basic_permissions": {"file-hosted": ["read"]}, "api_search_permissions": ["read"]},
    "pullers": {"docker_repository_permissions": {"docker-hosted": {"signed": ["pull"]}}},
    "switched-off": {"adapter_basic_permissions": {"*": ["read", "write"]}},
    "keepers": {"api_role_permissions": ["read", "update"], "api_repository_permissions": ["read"]},
    "default/oidc": {"adapter_basic_permissions": {"npm-hosted": ["read"]}},
}
USERS = {"ann": ["readers", "pullers", "switched-off"], "careful": ["readers"], "disabled": ["readers"],
         "keeper": ["keepers"]}
# What each credential tries. The statuses show its rights.
ATTEMPTS = [
    ("GET", "/file-hosted/empty"),
    ("PUT", "/file-hosted/new"),
    ("GET", "/npm-hosted/@scope%2flib"),
    ("GET", "/v2/docker-hosted/signed/manifests/1.0"),
    ("GET", "/v2/docker-hosted/deep/er/lib/tags/list"),
]


def step_now():
    return int(time.time() // 30)


def fill(site, issuer):
    """`issuer`: the URL of a mock OpenID provider."""
    admin = site.admin
    for name, permissions in ROLES.items():
        admin.put_role(name, permissions)
    admin.must("POST", "/roles/switched-off/disable")
    for name, roles in USERS.items():
        admin.must(
            "PUT", f"/users/{name}", {"pass": PASSWORD, "email": f"{name}@example.org", "roles": roles}
        )
    admin.must("POST", "/users/disabled/disable")
    fill_tokens(site)
    site.kept["second factor"] = add_second_factor(site.sign_in("careful"))
    config = {"issuer": issuer, "client-id": "pantera", "client-secret": CLIENT_SECRET,
              "redirect-uri": f"{issuer}/back", "default-role": "readers"}
    admin.must("POST", "/auth-providers", {"type": "oidc", "config": config})
    admin.must("PUT", "/users/keeper/identities/oidc", {"subject": "1234"})


def fill_tokens(site):
    session = site.client().must("POST", "/auth/token", {"name": "ann", "pass": PASSWORD})
    ann = site.client(token=session["token"])
    kept = ann.must("POST", "/auth/token/generate", {"label": "kept", "expiry_days": 30})
    revoked = ann.must("POST", "/auth/token/generate", {"label": "revoked"})
    ann.must("DELETE", f"/auth/tokens/{revoked['id']}")
    site.kept["refresh token"] = session["refresh_token"]
    site.kept["tokens"] = {"session": session["token"], "API token": kept["token"],
                           "revoked token": revoked["token"]}


def add_second_factor(client):
    secret, step = client.must("POST", "/auth/mfa/enrol", {"password": PASSWORD})["secret"], step_now()
    confirmed = client.must(
        "POST", "/auth/mfa/confirm", {"password": PASSWORD, "mfa_code": totp(secret, step)}
    )
    return {"secret": secret, "step": step, **confirmed}


def rights(client):
    return {f"{method} {path}": client.repo(method, path, b"x" if method == "PUT" else None).status
            for method, path in ATTEMPTS}


def look(site):
    seen = {f"rights of the {name}": rights(site.client(token=token))
            for name, token in site.kept["tokens"].items()}
    seen["rights without credentials"] = rights(site.client())
    for name in ("ann", "careful", "disabled"):
        answer = site.client().api("POST", "/auth/token", {"name": name, "pass": PASSWORD})
        seen[f"the password of {name} is enough"] = bool(answer.json().get("token"))
    seen |= site.pages(
        ["/auth/me", "/auth/tokens", "/auth/mfa"], site.client(token=site.kept["tokens"]["session"])
    )
    return seen | site.pages(["/users?size=100", "/roles?size=100", "/auth-providers", "/auth/providers",
                              *(f"/users/{name}" for name in USERS), *(f"/roles/{name}" for name in ROLES)])
