# SPDX-License-Identifier: Apache-2.0
"""What came with 0.7.0 for packages: third-party repositories, names that a proxy denies, retention by name,
blocks in several campaigns, incremental exports, and the audit log's search by package."""
from compat_packages import DRIVERS, VERSIONS, publish, remote
from osv_feeds import CRITICAL, import_records, osv_record

NPM = DRIVERS["npm"]
CARRIED = ("harmless", "vulnerable", "worse")  # compat_policies.py imports a malware record for the last
RULE = {"packages": ["nightly"], "versions": ["1.*"], "older_than": "300d"}
HISTORY = "/audit?repository=audited&package=npm:tracked"


def fill(site, upstream):
    admin = site.admin
    site.put_repository("carried", "npm")
    for package in CARRIED:
        publish(admin, NPM, "carried", package, "1.0.0")
    rule = {"refuse_from": "high", "refuse_unknown": True, "only_fixed": True}
    admin.must("PATCH", "/repositories/carried", {"repo": {"third_party": True, "advisories": rule}})
    import_records(admin, osv_record("GHSA-kkkk-mmmm-pppp", "vulnerable", "introduced 0, fixed 1.0.1",
                                     severity=CRITICAL))
    site.put_repository("denying", "npm-proxy", remotes=[remote(upstream, NPM)], cooldown={"enabled": False},
                        deny_upstream=["li*"], incomplete_audits="fail")
    site.put_repository("by-name", "npm", retention=[RULE])
    for campaign in ("first-wave", "second-wave"):
        admin.must("POST", "/blocks", {"package": "npm:returning", "reason": "malware", "campaign": campaign})
    fill_history(site)
    site.put_repository("outgoing", "file")
    admin.put("/outgoing/first", b"1")
    site.must_run("export outgoing first-export")


def fill_history(site):
    site.put_repository("audited", "npm")
    for version in VERSIONS:
        publish(site.admin, NPM, "audited", "tracked", version)
    site.admin.must("DELETE", f"/repositories/audited/packages/tracked?version={VERSIONS[0]}")


def look(site):
    admin = site.admin
    carried = [NPM.download(admin, "carried", package, "1.0.0").status for package in CARRIED]
    assert carried == [200, 403, 403]
    denied = NPM.download(admin, "denying", "lib", "1.0.0").status
    assert denied in (403, 404)
    (block,) = admin.must("GET", "/blocks?search=returning")["items"]
    assert block["campaigns"] == ["first-wave", "second-wave"]
    assert admin.must("GET", f"{HISTORY}&version={VERSIONS[0]}&action=artifact.delete")["total"] == 1
    return {"a denied name": denied, "a block in two campaigns": block} | site.pages([
        "/repositories/carried", "/repositories/denying", "/repositories/by-name",
        "/repositories/by-name/retention", HISTORY])
