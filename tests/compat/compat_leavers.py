# SPDX-License-Identifier: Apache-2.0
"""What came with 0.7.0 for ending access: SCIM, regular sign-ins, and revoking any token by its id."""
import json
from urllib.parse import parse_qs, urlsplit

from compat_accounts import CLIENT_SECRET
from job_issuer import job_token

SCIM = "/scim/v2"
USER_SCHEMA = "urn:ietf:params:scim:schemas:core:2.0:User"
MESSAGES = "urn:ietf:params:scim:api:messages:2.0"


def provider_of(site):
    """The client with which the identity provider manages its users."""
    return site.client(token=site.kept["SCIM token"])


def announce(site, name):
    """Returns the path of the new SCIM user."""
    user = {"schemas": [USER_SCHEMA], "userName": f"{name}@example.org", "externalId": f"id-of-{name}",
            "name": {"givenName": name, "familyName": "Grün"}}
    return f"{SCIM}/Users/{provider_of(site).must('POST', f'{SCIM}/Users', user)['id']}"


def set_active(site, path, is_active):
    operation = {"op": "replace", "value": {"active": is_active}}
    provider_of(site).must("PATCH", path, {"schemas": [f"{MESSAGES}:PatchOp"], "Operations": [operation]})


def sign_in(site, issuer, name):
    """Signs in through the mock provider, which has a token only for this one request."""
    nobody, back = site.client(), f"{issuer.url}/back"
    start = nobody.must("GET", f"/auth/providers/oidc/redirect?callback_url={back}")
    (nonce,) = parse_qs(urlsplit(start["url"]).query)["nonce"]
    token = job_token(issuer.url, aud="pantera", sub=f"id-of-{name}", preferred_username=name, nonce=nonce)
    issuer.files["token"] = json.dumps({"id_token": token}).encode()
    try:
        callback = {"provider": "oidc", "code": "1", "state": start["state"], "callback_url": back}
        return site.client(token=nobody.must("POST", "/auth/callback", callback)["token"])
    finally:
        del issuer.files["token"]


def add_person(site, issuer, name):
    """An account of the provider, with an API token whose permissions compat_accounts.py compares."""
    token = sign_in(site, issuer, name).must("POST", "/auth/token/generate", {"label": "laptop"})
    site.kept["tokens"][f"token of {name}"] = token["token"]
    return token["id"]


def can_read(site, name):
    client = site.client(token=site.kept["tokens"][f"token of {name}"])
    return client.repo("GET", "/file-hosted/empty").status == 200


def fill(site, issuer):
    admin = site.admin
    admin.must("PUT", "/service-accounts/scim", {"roles": []})
    site.kept["SCIM token"] = admin.must("POST", "/service-accounts/scim/tokens", {})["token"]
    providers = admin.must("GET", "/auth-providers")["providers"]
    (oidc,) = [provider for provider in providers if provider["type"] == "oidc"]
    keys = {"client-secret": CLIENT_SECRET, "scim-account": "scim", "scim-id-claim": "sub",
            "reauthenticate-after": "30d"}
    admin.must("PUT", f"/auth-providers/{oidc['id']}/config", oidc["config"] | keys)

    for name in ("stayer", "leaver"):
        add_person(site, issuer, name)
        site.kept[name] = announce(site, name)
    set_active(site, site.kept["leaver"], False)
    announce(site, "newcomer")  # has no account yet
    admin.must("DELETE", f"/tokens/{add_person(site, issuer, 'careless')}")
    assert [can_read(site, name) for name in ("stayer", "leaver", "careless")] == [True, False, False]


def look(site):
    paths = [f"{SCIM}/Users", f"{SCIM}/Users?filter=externalId+eq+%22id-of-leaver%22"]
    return site.pages(paths, provider_of(site)) | site.pages(["/users/stayer", "/users/leaver"])


def tour(site):
    client, path = provider_of(site), announce(site, "brief")
    client.must("PUT", path, client.must("GET", path) | {"displayName": "Brief"})
    query = {"schemas": [f"{MESSAGES}:SearchRequest"], "filter": 'userName eq "brief@example.org"'}
    client.must("POST", f"{SCIM}/.search", query)
    client.must("DELETE", path)
    client.api("GET", path)
    documents = ("ServiceProviderConfig", "ResourceTypes", "ResourceTypes/User", "Schemas",
                 f"Schemas/{USER_SCHEMA}")
    site.pages([f"{SCIM}/{document}" for document in documents], client)
