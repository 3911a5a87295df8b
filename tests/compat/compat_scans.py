# SPDX-License-Identifier: Apache-2.0
"""What came with 0.5.0: scans of images, plans for many changes, and the ownership of storages."""
from osv_feeds import import_records, osv_record
from pantera import wait_until
from sboms import cyclonedx, npm_layer, push_layer_image

PURL, ADVISORY = "pkg:npm/inside@1.0.0", "GHSA-kkkk-mmmm-pppp"


def matches(site):
    return site.unrecorded().api("GET", "/advisory-matches").body.decode()


def fill(site):
    site.put_repository("scanned", "docker")
    image, _ = push_layer_image(site.admin, "scanned/app", npm_layer({"inside": "1.0.0"}), "1.0")
    import_records(site.admin, osv_record(ADVISORY, "inside"))
    site.admin.must("GET", "/scans/due?repository=scanned")
    site.admin.must("PUT", f"/scans/{image['digest']}", cyclonedx(PURL))
    # A match says that the image has arrived only if a scan comes in a later round than the advisory.
    wait_until("the match", lambda: ADVISORY in matches(site))
    site.admin.must("PUT", f"/scans/{image['digest']}", cyclonedx(PURL, "pkg:npm/other@1.0.0"))
    wait_until("the arrival", lambda: '"arrived"' in matches(site))


def look(site):
    return site.pages(["/scans/due?repository=scanned", "/repositories/scanned/packages/app?version=1.0"])


def tour(site):
    admin, role = site.admin, "/config/objects/role/readers"
    admin.must("PUT", role, {"source": "brief"})
    admin.must("DELETE", role)
    step = [{"method": "PUT", "path": "/roles/planned", "body": {"permissions": {}}}]
    admin.must("POST", "/config/plan", {"steps": [step], "preview": True})
    admin.must("POST", "/affected", {"questions": [{"q": "npm:inside@1.0.0"}]})
    admin.must("GET", "/periodic-work")
    admin.must("POST", "/backups/take-over")
