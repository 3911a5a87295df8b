# SPDX-License-Identifier: Apache-2.0
"""What administrators decide: settings, cooldowns, blocks, retention, signing keys and read-only marks."""
import os

from compat_exceptions import allow_package, listed
from compat_packages import DRIVERS, VERSIONS, content, publish, remote
from oci import sha
from pantera import wait_until

COOLING = ("held-proxy", "released-proxy", "exempt-proxy")
PUBLIC_KEYS = ["/deb-hosted/key.asc", "/deb-group/key.asc", "/rpm-hosted/key.asc", "/hexpm-hosted/public_key"]
MIXED_CASE = "modules/Acme/Spelled/aws"
PROVIDER = "/terraform-hosted/v1/providers/a1/google-beta/1.0.0/download/linux/amd64"


def fill(site, upstream):
    admin = site.admin
    admin.must("PUT", "/settings/prefixes", {"prefixes": ["behind"]})
    admin.must("PUT", "/settings/http_client", {"connection_timeout": 24321})
    admin.must("PUT", "/admin/auth-settings", {"api_token_max_expiry_days": 45})
    admin.must("PUT", "/storages/backups", backup_storage(site))
    fill_cooldown(site, upstream)
    if site.release.at_least("0.2.0"):
        fill_blocks(site)
        fill_spellings(site)
        fill_retention(site)
        admin.must("POST", "/repositories/deb-hosted/signing-keys")  # a second key, as during a rotation
        site.put_repository("frozen", "file")
        admin.must("PUT", "/repositories/frozen/read-only", {"reason": "legal hold"})


def backup_storage(site):
    return {"type": "fs", "path": os.path.join(site.node.dir, "backups")}


def fill_cooldown(site, upstream):
    admin = site.admin
    admin.must("PUT", "/cooldown/config", {"enabled": True, "minimum_allowed_age": "3d"})
    for name in COOLING:
        site.put_repository(name, "npm-proxy", remotes=[remote(upstream, DRIVERS["npm"])])
    admin.must(
        "POST", "/repositories/released-proxy/cooldown/unblock", {"artifact": "lib", "version": "1.0.0"}
    )
    allow_package(site, "lib", repo="exempt-proxy", version="1.1.*", reason="ours")
    held = [status for statuses in cooled_downloads(site).values() for status in statuses].count(403)
    assert held == 4, "each proxy has two versions, of which one is released and one is exempt"
    # The node stores what it has held back after it has answered.
    client = site.unrecorded()
    wait_until("the held versions", lambda: client.must("GET", "/cooldown/blocked")["total"] == held)


def cooled_downloads(site):
    download = DRIVERS["npm"].download
    return {repo: [download(site.admin, repo, "lib", v).status for v in VERSIONS] for repo in COOLING}


def fill_blocks(site):
    admin = site.admin
    admin.put("/file-hosted/blocked", b"malware")
    admin.must("POST", "/blocks", {"digest": sha(b"malware"), "reason": "by digest"})
    admin.must("POST", "/blocks", {"format": "npm", "package": "bad", "versions": "<2", "reason": "by name"})
    affected = {"package": {"ecosystem": "npm", "name": "worse"}, "versions": ["1.0.0"]}
    admin.must("POST", "/block-imports", {"records": [{"id": "MAL-1", "affected": [affected]}]})


def fill_spellings(site):
    """A block and a decision under a name whose key has changed its case since."""
    block = {"format": "terraform", "package": MIXED_CASE, "versions": "1.0.0", "reason": "by name"}
    site.put_repository("spelled", "terraform")
    site.put_repository("spelled-free", "terraform")
    site.admin.must("POST", "/blocks", block)
    for repo in ("spelled", "spelled-free"):
        publish(site.admin, DRIVERS["terraform"], repo, MIXED_CASE, "1.0.0")
    decision = {"artifact": MIXED_CASE, "version": "1.0.0"}
    site.admin.must("POST", "/repositories/spelled-free/cooldown/unblock", decision)
    assert spelled_downloads(site) == [403, 200]


def spelled_downloads(site):
    download = DRIVERS["terraform"].download
    return [download(site.admin, repo, MIXED_CASE, "1.0.0").status for repo in ("spelled", "spelled-free")]


def fill_retention(site):
    site.run_job("/retention")  # now the daily run is not due, and cannot start during the comparison
    site.put_repository("tidy", "file", keep_deleted="7d", quota=1000, retention=[{"older_than": "300d"}])
    site.admin.put("/tidy/deleted", b"can be restored")
    site.admin.must("DELETE", "/repositories/tidy/artifacts", {"path": "deleted"})


def look(site):
    admin = site.admin
    seen = {"a file behind a prefix": content(admin.get("/behind/file-hosted/imported.txt"))}
    seen |= site.pages(["/settings", "/admin/auth-settings", "/cooldown/config",
                        "/cooldown/blocked", "/cooldown/overview?size=100", "/audit?action=user.put"])
    seen |= listed(site, "package")
    seen["cooldown"] = cooled_downloads(site)
    if site.release.at_least("0.2.0"):
        seen |= {path: admin.get(path).body for path in PUBLIC_KEYS}
        seen[PROVIDER] = admin.get(PROVIDER).json()["signing_keys"]
        seen["a blocked file"] = admin.repo("GET", "/file-hosted/blocked").status
        seen["a name in mixed case"] = spelled_downloads(site)
        seen |= site.pages([f"/repositories/spelled/packages/{MIXED_CASE}", "/search?q=Acme/Spelled"])
        seen["an upload above the quota"] = admin.repo("PUT", "/tidy/large", b"x" * 2000).status
        seen |= site.pages(["/blocks", "/repositories/tidy", "/repositories/tidy/deleted",
                            "/repositories/tidy/retention", "/repositories/deb-hosted/signing-keys"])
    return seen


def look_at_place(site):
    """What an upgrade keeps, but a restore does not: the new cluster has its own storages."""
    return site.pages(["/storages", "/repositories/after/storages"])


def look_at_marks(site):
    return site.pages(["/read-only"] if site.release.at_least("0.2.0") else [])
