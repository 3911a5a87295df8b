# SPDX-License-Identifier: Apache-2.0
"""What came with 0.4.0: advisories, waivers, the record of downloads, releases from the cooldown, and
configuration documents."""
import json
import pathlib

from compat_exceptions import allow_advisory, listed
from compat_packages import DRIVERS, publish
from osv_feeds import CRITICAL, import_records, osv_record, osv_zip
from pantera import wait_until

PACKAGE, ADVISORY, WAIVED = "risky", "GHSA-aaaa-bbbb-cccc", "GHSA-dddd-eeee-ffff"
AFFECTED = f"/affected?q=npm:{PACKAGE}@1.0.0"
DOCUMENT = {"source": "platform", "repositories": {"from-git": {"type": "npm", "quota": "50GB"}},
            "roles": {"from-git": {"permissions": {"adapter_basic_permissions": {"from-git": ["read"]}}}}}


def downloader(site):
    """Since 0.7.0, the history rounds a download's times when it merges it with others of the same client.
    A token that downloads nothing else keeps its exact times, so they can be compared."""
    if not site.release.at_least("0.7.0"):
        return site.admin
    return site.client(token=site.admin.must("POST", "/auth/token/generate", {"label": "once"})["token"])


def fill(site):
    admin, npm, folder = site.admin, DRIVERS["npm"], pathlib.Path(site.node.dir)
    site.put_repository("advised", "npm")
    publish(admin, npm, "advised", PACKAGE, "1.0.0")
    assert npm.download(downloader(site), "advised", PACKAGE, "1.0.0").status == 200
    import_records(admin, osv_record(ADVISORY, PACKAGE, "introduced 0, fixed 1.0.1", severity=CRITICAL,
                                     aliases=["CVE-2024-1"]), osv_record(WAIVED, PACKAGE))
    allow_advisory(site, WAIVED, reason="not reachable")
    wait_until("the record of the download",
               lambda: site.unrecorded().must("GET", AFFECTED)["downloads"]["total"], pause=0.2)
    (folder / "registry.json").write_text(json.dumps(DOCUMENT))
    (folder / "osv.zip").write_bytes(osv_zip([osv_record("GHSA-gggg-hhhh-jjjj", "unused")]))
    site.must_run("config apply -f registry.json")


def look(site):
    paths = [f"/advisories/{ADVISORY}", "/advisories/CVE-2024-1", "/config/objects", "/repositories/from-git"]
    return site.pages(paths) | listed(site, "advisory") | listed(site, "version") | {
        "downloads of a version": site.admin.must("GET", AFFECTED)["downloads"]}


def tour(site):
    admin = site.admin
    admin.must("DELETE", "/config/objects/role/from-git")
    site.must_run("config apply -f registry.json")
    admin.must("POST", "/cluster/upgrade/hold")
    admin.must("POST", "/cluster/upgrade/finalize")
    admin.repo("PATCH", "/artifactory/api/metadata/released/other/b.txt", b'{"props": {"team": "x"}}')
    storage = "/repositories/advised/storages/brief"
    admin.must("PUT", storage, {"type": "fs", "path": f"{site.node.dir}/brief"})
    provider = f"/auth-providers/{admin.must('GET', '/auth-providers')['providers'][0]['id']}"
    admin.must("PUT", provider, admin.must("GET", provider))
    site.pages(["/settings/cooldown", "/settings/http_client", "/advisories", "/advisory-sources",
                "/advisory-matches", "/repositories/npm-proxy/advisory-preview?refuse_from=high",
                "/cluster/view", "/backups/continuous", "/presets/office", "/storages/second", storage])
    admin.must("DELETE", storage)
