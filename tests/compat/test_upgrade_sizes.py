# SPDX-License-Identifier: Apache-2.0
"""Packages that 0.7.0 has stored get their whole sizes, and generic files are listed by their paths."""
from image_site import ImageSite, image_of
from upgrades import TODAY, replace, run_release


def listed(admin, repo, order="size"):
    items = admin.must("GET", f"/repositories/{repo}/packages?sort={order}")["items"]
    return [(item["name"], item["size"]) for item in items]


def test_stored_packages_are_counted(make_node, tmp_path):
    node = make_node(start=False)
    run_release(node, "0.7.0")
    images = ImageSite([node.start()], tmp_path, "images")
    image = images.push("images/app", image_of("app", b"x" * 50_000), "1")
    image_size = len(image.data) + sum(map(len, image.blobs))
    images.client.put_repo("builds")
    files = [(f"{size}/app.zip", size) for size in range(60, 0, -1)]
    for path, size in files:
        images.client.put(f"/builds/{path}", b"x" * size)

    replace(node, TODAY)
    admin = node.admin()
    assert listed(admin, "builds") == files
    assert listed(admin, "images") == listed(admin, "images", "updated") == [("app", image_size)]
    (namesakes,) = admin.must("GET", "/repositories/builds/packages/app.zip?version=")["versions"]
    assert len(namesakes["files"]) == len(files)
