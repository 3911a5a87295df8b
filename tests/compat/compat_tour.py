# SPDX-License-Identifier: Apache-2.0
"""Calls the endpoints of the management API that filling does not need, so that their answers can be
compared too. The tour removes what it creates."""
import os
import re
from urllib.parse import quote

from compat_accounts import add_second_factor
from compat_exceptions import tour as tour_exceptions
from pantera import PASSWORD

OTHER_PASSWORD = "Another-Pass-2!"
HOSTING = r"/denia/(v1/(services|deployments|jobs|projects/:project/credentials)|\.well-known)"
# Endpoints that the tour calls only without credentials. A successful call needs more than one node in its
# usual state, and tests/integration has a test for each.
NOT_TOURED = re.compile("|".join([
    r"/cluster/(members|transfer|recover)",  # other members
    r"/api/v1/restore",  # a new cluster; test_compat.py restores through the command line
    r"^DELETE /api/v1/jobs/",  # a job that is still running
    r"/auth/callback",  # a provider that signs tokens; compat_leavers.py signs in since 0.7.0
    r"/denia/v1/bootstrap",  # a node without an administrator
    r"/(forgot|reset)-password",  # a mail server
    r"/events/stream",  # an answer without an end
    HOSTING,  # Kubernetes; test_upgrade_hosting.py compares these
]))


def knock(site):
    """Every endpoint without credentials: one that is gone answers 404 or 405 instead of 401."""
    for method, pattern, _, on_api_port in site.release.routes:
        port = site.node.api_port if on_api_port else site.node.port
        site.client().request(port, method, re.sub(r"/[:*]\w+", "/unknown", pattern))


def not_toured(site):
    """The endpoints that have not yet answered with a success or a redirect, and should have."""
    succeeded = [
        name.split(" #")[0].split("?")[0] for name, answer in site.answers.items() if answer.status < 400
    ]
    missing = []
    for method, pattern, works, _ in site.release.routes:
        path = re.sub(r"/:\w+", "/[^/]+", re.sub(r"/\*\w+", "/.+", pattern))
        if works and not any(re.fullmatch(f"{method} {path}", name) for name in succeeded):
            missing.append(f"{method} {pattern}")
    return [route for route in missing if not NOT_TOURED.search(route)]


def tour(site, issuer):
    tour_users(site)
    tour_second_factor(site)
    tour_providers(site, issuer)
    tour_repositories(site, issuer)
    tour_errors(site)
    tour_node(site)
    if site.release.at_least("0.2.0"):
        tour_sessions(site)
        tour_artifacts(site, issuer)
        tour_operations(site)


def tour_users(site):
    admin = site.admin
    for role in ("brief", "default/brief"):
        admin.put_role(role, {"api_search_permissions": ["read"]})
        admin.must("POST", f"/roles/{role}/disable")
        admin.must("POST", f"/roles/{role}/enable")
        admin.must("DELETE", f"/roles/{role}")
    admin.put_user("brief")
    admin.must("POST", "/users/brief/disable")
    admin.must("POST", "/users/brief/enable")
    session = site.client().must("POST", "/auth/token", {"name": "brief", "pass": PASSWORD})
    session = site.client().must("POST", "/auth/refresh", {"refresh_token": session["refresh_token"]})
    change = {"old_pass": PASSWORD, "new_pass": OTHER_PASSWORD}
    site.client(token=session["token"]).must("POST", "/users/brief/password", change)
    admin.must("POST", "/admin/revoke-user/brief")
    admin.must("DELETE", "/users/brief")


def tour_second_factor(site):
    site.admin.put_user("wary")
    user = site.sign_in("wary")
    factor = add_second_factor(user)
    user.api("GET", "/auth/tokens?after=second-factor")
    site.client().api("POST", "/auth/token", {"name": "wary", "pass": PASSWORD})
    codes = factor["backup_codes"]
    session = site.client().must(
        "POST", "/auth/token", {"name": "wary", "pass": PASSWORD, "mfa_code": codes[0]}
    )
    user = site.client(token=session["token"])
    codes = user.must("POST", "/auth/mfa/backup-codes", {"password": PASSWORD, "mfa_code": codes[1]})[
        "backup_codes"
    ]
    user.must("POST", "/auth/mfa/disable", {"password": PASSWORD, "mfa_code": codes[0]})
    add_second_factor(site.sign_in("wary"))
    site.admin.must("DELETE", "/users/wary/mfa")
    site.admin.must("DELETE", "/users/wary")


def tour_providers(site, issuer):
    admin = site.admin
    config = {
        "issuer": issuer,
        "client-id": "brief",
        "client-secret": "secret",
        "redirect-uri": f"{issuer}/back",
    }
    provider = (
        f"/auth-providers/{admin.must('POST', '/auth-providers', {'type': 'okta', 'config': config})['id']}"
    )
    site.client().must("GET", f"/auth/providers/okta/redirect?callback_url={issuer}/back")
    admin.must("PUT", "/users/keeper/identities/okta", {"subject": "5678"})
    admin.must("DELETE", "/users/keeper/identities/okta")
    for client in (admin, site.sign_in("keeper")):
        client.api("PUT", f"{provider}/config", config)
        client.api("PUT", f"{provider}/toggle", {"enabled": False})
    admin.must("DELETE", provider)


def tour_repositories(site, mock_url):
    admin, repo = site.admin, "/repositories/brief"
    site.put_repository("brief", "file")
    admin.put("/brief/folder/a.txt", b"a")
    admin.api("GET", f"{repo}/artifact/download?path=folder/a.txt")
    token = admin.must("POST", f"{repo}/artifact/download-token?path=folder/a.txt")["token"]
    site.client().api("GET", f"{repo}/artifact/download-direct?token={quote(token)}")
    admin.repo("GET", "/brief/", headers={"Accept": "application/json"})
    admin.must("DELETE", f"{repo}/packages", {"path": "folder"})
    for path in ("/storages/brief", f"{repo}/storages/brief"):
        admin.must("PUT", path, {"type": "fs", "path": os.path.join(site.node.dir, "brief")})
        admin.must("DELETE", path)
    admin.must("POST", f"{repo}/cooldown/unblock-all")
    admin.must("DELETE", repo)
    site.put_repository("brief", "file-proxy", remotes=[{"url": mock_url}])
    admin.must("DELETE", f"{repo}/cache")
    admin.must("DELETE", repo)
    tour_exceptions(site)


def tour_errors(site):
    """Programs also read the statuses and members of errors."""
    admin = site.admin
    for path in ("/users/nobody", "/roles/none", "/repositories/none", "/none", "/search"):
        admin.api("GET", path)
    admin.api("PUT", "/repositories/bad", {"repo": {"type": "none"}})
    admin.api("DELETE", "/storages/second")
    site.client(token=site.kept["tokens"]["session"]).api("GET", "/users")
    for path in ("/none/x", "/file-hosted/none", "/npm-hosted/none", "/v2/docker-hosted/none/manifests/1"):
        admin.repo("GET", path)


def tour_node(site):
    site.pages(
        ["/health", "/cluster", "/dashboard/stats", "/dashboard/requests", "/search/stats", "/audit/verify"]
    )
    site.admin.must("POST", "/search/reindex", status=(202,))
    for path in ("/.health", "/.ready", "/.version", "/v2/", "/npm-hosted/-/v1/search?text=lib"):
        site.admin.get(path)
    preflight = {"Origin": "https://console.example", "Access-Control-Request-Method": "GET"}
    site.client().request(site.node.api_port, "OPTIONS", "/api/v1/repositories", headers=preflight)


def tour_sessions(site):
    admin, nobody = site.admin, site.client()
    admin.put_user("mobile")
    user = site.sign_in("mobile")
    device = nobody.must("POST", "/auth/devices", {"client": "a laptop"})
    user.must("GET", f"/auth/devices/{device['user_code']}")
    user.must("PUT", f"/auth/devices/{device['user_code']}", {"allow": True})
    nobody.must("POST", "/auth/device-token", {"device_code": device["device_code"]})
    token = user.must("POST", "/auth/token/generate", {"label": "ci"})
    admin.must("GET", "/users/mobile/tokens")
    admin.must("DELETE", f"/users/mobile/tokens/{token['id']}")
    user.must("DELETE", f"/auth/sessions/{user.must('GET', '/auth/sessions')['sessions'][0]['id']}")
    nobody.must("DELETE", "/auth/session")
    admin.must("DELETE", "/users/mobile")


def tour_artifacts(site, mock_url):
    admin, repo = site.admin, "/repositories/brief"
    site.put_repository("brief", "file", keep_deleted="1d")
    admin.request(site.node.api_port, "PUT", f"/api/v1{repo}/artifact?path=a.txt", b"a")
    admin.must("DELETE", f"{repo}/artifacts", {"path": "a.txt"})
    admin.must("POST", f"{repo}/restore", {"path": "a.txt"})
    site.run_job(f"{repo}/relocate", {"storage": "second"})
    for path in (f"{repo}/read-only", "/read-only"):
        admin.must("PUT", path, {"reason": "moving"})
        admin.repo("PUT", "/brief/b.txt", b"b")
        admin.must("DELETE", path)
    admin.must("DELETE", repo)
    admin.must("POST", "/remotes/test", {"remotes": [{"url": mock_url}]})
    site.pages(["/repository-types", "/repository-types/npm-proxy", "/repositories/npm-hosted/setup",
                "/explain?url=/npm-group/lib"])


def tour_operations(site):
    admin = site.admin
    block = f"/blocks/{admin.must('POST', '/blocks', {'digest': '1' * 64, 'reason': 'brief'})['id']}"
    admin.must("PUT", block, {"exempt": ["file-hosted"], "expires": "1d"})
    admin.must("GET", block)
    admin.must("DELETE", block)
    key = admin.must("POST", "/repositories/rpm-hosted/signing-keys")
    admin.must("DELETE", f"/repositories/rpm-hosted/signing-keys/{key['fingerprint']}")
    admin.must("POST", "/auth/signing-key", {})
    admin.must("POST", "/cluster/rotate-key")
    site.run_job("/check", {})
    site.pages(["/jobs", "/events"])
    admin.api("GET", "/metrics")
