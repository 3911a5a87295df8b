# SPDX-License-Identifier: Apache-2.0
"""The dialects, which came with 0.2.0: their data, and a call of each endpoint that leaves nothing behind."""
from compat_accounts import step_now
from oci import push_image
from pantera import PASSWORD
from people import totp

PACKYARD, DENIA, PANGUARD = "/packyard/api/v1", "/denia/v1", "/panguard/api"
PROJECT = f"{DENIA}/projects/shop"


def registry(name, endpoint):
    return {"name": name, "endpoint": endpoint, "auth_kind": "basic", "username": "u", "password": "hidden"}


def fill(site, upstream):
    admin = site.admin
    admin.must("PUT", f"{PACKYARD}/components/core", {"visibility": "private", "rpm": "rpm-hosted"})
    keys = {label: admin.must("POST", f"{PACKYARD}/keys", {"component": "core", "label": label})["id"]
            for label in ("active", "revoked")}
    admin.must("DELETE", f"{PACKYARD}/keys/{keys['revoked']}")
    site.kept["subscription keys"] = keys

    admin.must("POST", f"{DENIA}/projects", {"name": "shop", "description": "Images"})
    admin.must("PUT", PROJECT, {"description": "Images", "limits": {"storage_bytes": 100000}})
    admin.must("POST", f"{PROJECT}/members", {"user_id": "ann", "role": "viewer"})
    admin.must("POST", f"{PROJECT}/registries", registry("outside", f"127.0.0.1:{upstream.node.port}"))
    push_image(admin, "shop/app", "1.0")

    site.kept["registered"] = register(site, "zoe@example.org")
    admin.must("POST", f"{PANGUARD}/threats", {"value": "pkg:npm/suspect@1.0.0", "risk": 50})
    for value in ("pkg:npm/judged", "evil.example"):
        admin.must("POST", f"{PANGUARD}/iocs", {"value": value})


def register(site, email):
    """The session of a new user of Panguard."""
    body = {"email": email, "name": "Zoë", "password": PASSWORD}
    return site.client().must("POST", f"{PANGUARD}/auth/register", body)["data"]["token"]


def look(site):
    keys = site.kept["subscription keys"]
    seen = {f"the {label} subscription key":
            site.client(user="any", password=key).repo("GET", "/rpm/core/repodata/repomd.xml").status
            for label, key in keys.items()}
    member = site.client(token=site.kept["tokens"]["session"])
    seen["a member's pull"] = member.get("/v2/shop/app/manifests/1.0").body
    seen |= site.pages([f"{DENIA}/me", f"{DENIA}/api-tokens"], member)
    seen |= site.pages([f"{PANGUARD}/auth/me", f"{PANGUARD}/auth/totp/status"],
                       site.client(token=site.kept["registered"]))
    for feed in ("package-blocklist", "domain-blocklist"):
        seen[feed] = site.admin.api("GET", f"{PANGUARD}/feeds/{feed}").body
    return seen | site.pages([
        f"{PACKYARD}/components", f"{PACKYARD}/keys", f"{PACKYARD}/keys/{keys['active']}",
        f"{PACKYARD}/keys/{keys['active']}/check?path=/rpm/core/x",
        f"{DENIA}/users", f"{DENIA}/projects", PROJECT, f"{PROJECT}/members", f"{PROJECT}/registries",
        f"{PROJECT}/registries/shop-outside", f"{DENIA}/registry/repositories", f"{DENIA}/registry/status",
        f"{PANGUARD}/threats", f"{PANGUARD}/sightings", f"{PANGUARD}/iocs", f"{PANGUARD}/iocs/pkg:npm/judged",
        f"{PANGUARD}/feeds/iocs", f"{PANGUARD}/skill-blacklist?minReports=1&minAvgRisk=1",
        f"{PANGUARD}/audit-log?action=threat.judge"])


def tour(site, upstream):
    site.pages(["/packyard/health", "/denia/healthz", "/panguard/health"], site.client())
    tour_packyard(site)
    tour_denia(site, f"127.0.0.1:{upstream.node.port}")
    tour_panguard(site)


def tour_packyard(site):
    subscriber = site.client(user="any", password=site.kept["subscription keys"]["active"])
    subscriber.request(
        site.node.api_port, "GET", "/packyard/auth", headers={"X-Forwarded-Uri": "/rpm/core/x"}
    )
    site.admin.must("PUT", f"{PACKYARD}/components/brief", {"visibility": "public"})
    site.admin.must("DELETE", f"{PACKYARD}/components/brief")


def tour_denia(site, endpoint):
    admin, account = site.admin, {"username": "dennis", "password": PASSWORD}
    admin.must("POST", f"{DENIA}/users", account)
    dennis = site.client(token=site.client().must("POST", f"{DENIA}/auth/login", account)["token"])
    token = dennis.must("POST", f"{DENIA}/api-tokens", {"name": "ci"})
    dennis.must("DELETE", f"{DENIA}/api-tokens/{token['id']}")
    project = f"{DENIA}/projects/brief"
    admin.must("POST", f"{DENIA}/projects", {"name": "brief"})
    admin.must("POST", f"{project}/members", {"user_id": "dennis", "role": "operator"})
    dennis.must("POST", f"{project}/registries", registry("hub", endpoint))
    dennis.must("PUT", f"{project}/registries/brief-hub", {"endpoint": endpoint, "auth_kind": "basic"})
    dennis.must("DELETE", f"{project}/registries/brief-hub")
    for path in (f"{project}/members/dennis", project, f"{DENIA}/users/dennis"):
        admin.must("DELETE", path)
    site.pages([f"{DENIA}/node", f"{DENIA}/oci/cache/status"])
    admin.must("POST", f"{DENIA}/registry/gc")
    admin.must("POST", f"{DENIA}/oci/cache/gc")


def tour_panguard(site):
    auth, proof = f"{PANGUARD}/auth", {"password": PASSWORD}
    site.client(token=register(site, "brief@example.org")).must("POST", f"{auth}/logout")
    answer = site.client().must("POST", f"{auth}/login", {"email": "brief@example.org", **proof})["data"]
    user = site.client(token=answer["token"])
    factor = user.must("POST", f"{auth}/totp/setup", proof)["data"]
    answer = user.must("POST", f"{auth}/totp/verify", {"totpCode": totp(factor["secret"], step_now())})[
        "data"
    ]
    user = site.client(token=answer["token"])
    answer = user.must("POST", f"{auth}/totp/disable", {**proof, "backupCode": factor["backupCodes"][0]})[
        "data"
    ]
    user = site.client(token=answer["token"])
    user.must("GET", f"{auth}/export-data")
    user.must("DELETE", f"{auth}/delete-account", proof)
    site.admin.must("POST", f"{PANGUARD}/sightings", {"value": "pkg:npm/brief", "severity": "low"})
    site.admin.must("DELETE", f"{PANGUARD}/iocs/pkg:npm/brief")
