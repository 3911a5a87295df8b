# SPDX-License-Identifier: Apache-2.0
"""What came with 0.3.0 for repositories: write policies, properties, copies, rights on parts, presets, quick
starts, uploads to groups and quotas of caches."""
from compat_packages import DRIVERS, content, look_at_package

PROPERTIES = "/repositories/released/properties?path=team/a.txt"


def fill(site, mock_url):
    admin = site.admin
    site.put_repository("released", "file", write_policy="once", write_policy_except=["latest"])
    site.put_repository("entrance", "file-group", members=["released"], upload_to="released")
    for path in ("team/a.txt", "other/b.txt"):
        admin.put(f"/entrance/{path}", b"released")
    admin.must("PATCH", PROPERTIES, {"set": {"stage": ["tested", "grün"]}})
    admin.put_role("team", {"adapter_basic_permissions": {"released/team/**": ["read"]}})
    admin.put_user("tom", roles=["team"])
    site.put_repository("promoted", "npm")
    for version in ("1.0.0", "1.1.0"):
        copy = {"to": "promoted", "package": "@scope/lib", "version": version}
        admin.must("POST", "/repositories/npm-hosted/copy", copy)
    admin.must("PUT", "/presets/office", {"format": "npm", "url": mock_url})
    quickstart = {"format": "file", "name": "quick", "remotes": [{"url": mock_url}], "force": True}
    admin.must("POST", "/quickstart", quickstart)
    admin.must("PATCH", "/repositories/file-proxy", {"repo": {"quota": "1GB"}})


def look(site):
    admin, tom = site.admin, site.sign_in("tom")
    assert admin.repo("PUT", "/entrance/team/a.txt", b"changed").status == 409
    seen = {"a file in a granted part": content(tom.get("/released/team/a.txt")),
            "a file in another part": tom.repo("GET", "/released/other/b.txt").status,
            "a copied package": look_at_package(admin, DRIVERS["npm"], "promoted", "@scope/lib", ["1.0.0"])}
    return seen | site.pages([PROPERTIES, "/presets", "/repositories/released", "/repositories/entrance",
                              "/repositories/quick", "/repositories/released/access", "/users?role=team",
                              "/search/packages?q=mixed-name"])


def tour(site, mock_url):
    admin = site.admin
    admin.must("PUT", "/presets/brief", {"format": "npm", "url": mock_url})
    admin.must("DELETE", "/presets/brief")
    site.put_repository("brief", "npm")
    copy = {"to": "brief", "package": "@scope/lib", "version": "1.0.0"}
    admin.must("POST", "/repositories/promoted/copy", copy)
    admin.must("DELETE", "/repositories/brief/packages/@scope/lib?version=1.0.0")
    admin.must("DELETE", "/repositories/brief")
    admin.must("POST", "/markdown", {"text": "# Title\n\n- a [link](#title) and `code`"})
    site.pages(["/quickstart", "/dashboard/traffic", "/dashboard/repositories"])
