# SPDX-License-Identifier: Apache-2.0
"""The console leads from a nearly full quota to the file that fills it."""
from browser import use
from image_site import ImageSite, image_of


def test_the_largest_file_is_found_and_deleted(make_node, tmp_path):
    node = make_node()
    ImageSite([node], tmp_path, "images").push("images/shop/web", image_of("web", b"x" * 3_000_000), "1")
    admin = node.admin()
    admin.must("PUT", "/repositories/builds",
               {"repo": {"type": "file", "storage": "default", "quota": 10**6}})
    for build, size in ((41, 700_000), (42, 250_000)):
        admin.put(f"/builds/nightly/{build}/app.zip", b"x" * size)
    use("space", [node], tmp_path)
    admin.get("/builds/nightly/41/app.zip", 404)
    admin.get("/builds/nightly/42/app.zip", 200)
