# SPDX-License-Identifier: Apache-2.0
"""The global prefix v2 and the root of images share their first segment."""
from oci import push_blob


def test_the_prefix_v2_leads_to_files_and_leaves_images_alone(make_node):
    admin = make_node().admin()
    admin.must("PUT", "/repositories/images", {"repo": {"type": "docker", "storage": "default"}})
    admin.must("PUT", "/settings/prefixes", {"prefixes": ["test_prefix", "v2"]})
    admin.put("/v2/files/a", b"file")
    assert admin.get("/files/a").body == b"file"
    digest = push_blob(admin, "images/app", b"layer")["digest"]
    for root in ("/v2", "/v2/v2", "/test_prefix/v2"):
        assert admin.get(f"{root}/images/app/blobs/{digest}").body == b"layer"
    stranger = admin.node.client(token="wrong")
    assert stranger.get("/v2/files/a", 401).body == stranger.get("/v2/absent/a", 401).body
