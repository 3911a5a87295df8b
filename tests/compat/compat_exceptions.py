# SPDX-License-Identifier: Apache-2.0
"""Exceptions, which had separate routes for each kind until 0.8.0."""


def allow_package(site, package, **terms):
    if site.is_todays:
        site.unrecorded().must("POST", "/exceptions", {"kind": "package", "subject": package, **terms})
    else:
        site.admin.must("POST", "/cooldown/exemptions", {"package": package, **terms})


def allow_advisory(site, advisory, **terms):
    if site.is_todays:
        site.unrecorded().must("POST", "/exceptions", {"subject": advisory, **terms})
    else:
        site.admin.must("POST", "/waivers", {"advisory": advisory, **terms})


def listed(site, kind):
    """The exceptions of one kind, with the fields that the former lists and today's have in common."""
    former_path = {"version": "/cooldown/releases", "package": "/cooldown/exemptions", "advisory": "/waivers"}
    path = f"/exceptions?kind={kind}" if site.is_todays else former_path[kind]
    found = {}
    for item in (site.unrecorded() if site.is_todays else site.admin).must("GET", path)["items"]:
        subject = item.get("subject") or item.get("package") or item["advisory"]
        found[f"{subject} {item.get('version') or '*'} in {item['repo']}"] = {
            key: item[key] for key in ("reason", "expires", "active", "created_date", "created_by")}
    return {f"exceptions of the kind {kind}": found}


def tour(site):
    admin, version = site.admin, {"artifact": "brief", "version": "1.0.0"}
    admin.must("POST", "/repositories/released-proxy/cooldown/unblock", version)
    if site.release.at_least("0.8.0"):
        admin.must("POST", "/exceptions", {"subject": "toured", "reason": "ours"})
        admin.must("GET", "/exceptions?search=toured")
        admin.must("GET", "/cooldown/fixes")
    if site.is_todays:
        return
    exemption = admin.must("POST", "/cooldown/exemptions", {"package": "brief", "reason": "ours"})
    admin.must("DELETE", f"/cooldown/exemptions/{exemption['id']}")
    if site.release.at_least("0.4.0"):
        waiver = admin.must("POST", "/waivers", {"advisory": "GHSA-brief", "reason": "brief"})
        admin.must("DELETE", f"/waivers/{waiver['id']}")
        admin.must("POST", "/repositories/released-proxy/cooldown/unrelease", version)
