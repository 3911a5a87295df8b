# SPDX-License-Identifier: Apache-2.0
"""What came with 0.3.0 for build jobs and other servers: service accounts, trust rules, webhooks and LDAP."""
import base64
import hmac

from compat_accounts import rights
from job_issuer import GRANT, job_token, key_set, trust_rule
from pantera import wait_until
from slapd import PASSWORD

JOB_ISSUER = "https://jobs.example"  # never asked, because the rules have its keys
DIRECTORY_USER = "dora"


def rule_for(account):
    return trust_rule(JOB_ISSUER, account, ["file-hosted"], keys=key_set())


def fill(site, mock_url, directory):
    admin, tokens = site.admin, site.kept["tokens"]
    admin.must("PUT", "/service-accounts/builder", {"roles": ["readers", "pullers"], "description": "CI"})
    tokens["service token"] = admin.must("POST", "/service-accounts/builder/tokens", {"label": "ci"})["token"]
    admin.must("PUT", "/trust-rules/release", rule_for("builder"))

    site.put_repository("watched", "file")
    webhook = {"url": f"{mock_url}/hook", "events": ["artifact_published"], "repositories": ["watched"]}
    first = admin.must("PUT", "/webhooks/ci", webhook)["secret"]
    site.kept["webhook secrets"] = [first, admin.must("POST", "/webhooks/ci/secret", {})["secret"]]
    admin.put("/watched/delivered", b"1")
    wait_delivered(site, "ci")
    admin.must("PUT", "/webhooks/ci", webhook | {"enabled": False})
    admin.put("/watched/held-back", b"2")

    # Without TLS, which 0.3.0 cannot use with the libldap of Debian 13.
    provider = {"type": "ldap", "config": directory.config(start_tls=False, default_role="readers")}
    assert admin.must("POST", "/auth-providers/test", provider)["ok"]
    admin.must("POST", "/auth-providers", provider)


def wait_delivered(site, webhook):
    client, path = site.unrecorded(), f"/webhooks/{webhook}/deliveries?state=delivered"
    return wait_until("a delivery", lambda: client.must("GET", path)["items"])[0]


def signatures(site, headers, body):
    """The signatures that a delivery must have while the old and the new secret overlap."""
    text = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    keys = (base64.b64decode(secret.removeprefix("whsec_")) for secret in site.kept["webhook secrets"])
    return {"v1," + base64.b64encode(hmac.digest(key, text, "sha256")).decode() for key in keys}


def look(site):
    nobody = site.client()
    job = nobody.must("POST", "/auth/token/exchange", GRANT | {"subject_token": job_token(JOB_ISSUER)})
    session = nobody.must("POST", "/auth/token", {"name": DIRECTORY_USER, "pass": PASSWORD})
    seen = {"rights of a job": rights(site.client(token=job["access_token"])),
            "rights of the directory's user": rights(site.client(token=session["token"]))}
    return seen | site.pages([
        "/service-accounts", "/service-accounts/builder", "/service-accounts/builder/tokens", "/trust-rules",
        "/trust-rules/release", "/webhooks", "/webhooks/ci", "/webhooks/ci/deliveries?state=delivered",
        f"/users/{DIRECTORY_USER}"])


def tour(site, mock_url):
    admin, account, webhook = site.admin, "/service-accounts/short-lived", "/webhooks/brief"
    admin.must("PUT", account, {"roles": ["readers"]})
    admin.must("DELETE", f"{account}/tokens/{admin.must('POST', f'{account}/tokens', {})['id']}")
    admin.must("PUT", "/trust-rules/brief", rule_for("short-lived"))
    admin.must("DELETE", "/trust-rules/brief")
    admin.must("DELETE", account)

    site.put_repository("brief", "file")
    admin.must("PUT", webhook, {"url": f"{mock_url}/hook", "repositories": ["brief"]})
    admin.must("POST", f"{webhook}/test")
    admin.put("/brief/event", b"1")
    admin.api("POST", f"{webhook}/deliveries/{wait_delivered(site, 'brief')['id']}/retry")
    admin.must("DELETE", webhook)
    admin.must("DELETE", "/repositories/brief")
