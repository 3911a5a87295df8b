# SPDX-License-Identifier: Apache-2.0
"""What 0.5.0 has stored about images gets its kinds, and its retention rules delete no more than before."""
import image_kinds
from compat_releases import RELEASES
from fake_clock import backdate
from oci import make_repo
from pantera import wait_until
from upgrades import wait_state

(RELEASE,) = [release for release in RELEASES if release.version == "0.5.0"]
REVIEWS = {"match": "pr-*", "older_than": "5d"}


def test_manifests_and_rules_of_0_5_0(make_node):
    node = make_node(start=False)
    node.program = RELEASE.program
    admin = node.start().admin()
    image_kinds.fill(admin)
    make_repo(admin, "ruled", retention=[REVIEWS, {"match": "app/*", "keep_versions": 2}])
    builds = [image_kinds.push(admin, "ruled/app", "main", build=str(n))["digest"] for n in range(3)]
    image_kinds.push(admin, "ruled/web", "pr-1")
    wait_until("0.5.0 has read them", lambda: "not read" not in str(admin.must("GET", "/scans/due")))
    node.program = None
    backdate(node, 10)
    admin = node.admin()

    def preview():
        return admin.must("GET", "/repositories/ruled/retention")

    def going():
        return [item["version"] for item in preview()["items"]]

    def save(*rules):
        admin.must("PATCH", "/repositories/ruled", {"repo": {"retention": rules}})

    wait_until("only the oldest build goes", lambda: going() == builds[:1])
    wait_state(admin, "done")
    assert admin.must("GET", "/repositories/ruled")["repo"]["retention"][0]["match_on"] == "paths"
    save(REVIEWS)
    assert going() == []
    save(REVIEWS | {"match_on": "tags"})
    assert going() == ["pr-1"] and preview()["warnings"] == []

    admin.must("DELETE", "/repositories/ruled")
    image_kinds.check(admin)
    rows = admin.must("GET", "/repositories/dev/packages?prefix=chart")["items"]
    assert [row["kind"] for row in rows] == ["artifact"]
