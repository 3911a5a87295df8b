# SPDX-License-Identifier: Apache-2.0
"""What 0.2.0 stored about deb and rpm packages keeps its effect, although their identity now comes from the
index: cached files with guessed names, and blocks in the spellings that worked then."""

import pytest

from compat_releases import RELEASES
from deb_kit import small_deb
from rpms import small_rpm
from vendors import Shop, apt_sees, apt_suite, stanza

pytestmark = pytest.mark.long


def old_shop(folder, kind):
    shop = Shop(folder, kind)
    shop.node.program = next(release for release in RELEASES if release.version == "0.2.0").program
    return shop


def upgrade(shop):
    shop.node.kill()
    shop.node.program = None
    shop.client = shop.node.start().admin()


def test_cached_deb_files_get_the_identity_and_bytes_of_the_index(tmp_path):
    paths = {
        "editor": "pool/editor_9.0-1_all.deb",
        "odd": "pool/odd-linux.deb",
        "page": "pool/page_9.0-1_all.deb",
    }
    with old_shop(tmp_path, "deb") as shop:
        text = "".join(stanza(shop.up, "", name, "2:9.0-1", path) for name, path in paths.items())
        apt_suite(shop.up, "dists/stable/", {"main/binary-amd64/Packages": text})
        shop.up.files[paths["page"]] = b"<html>Maintenance</html>"
        apt_sees(shop.client, "/proxy/dists/stable/")
        for path in paths.values():
            shop.client.get(f"/proxy/{path}")
            shop.wait_cached(path)
        shop.block("editor", "9.0-1")  # only a version without its epoch had an effect
        shop.block("odd")
        assert [shop.status(f"/proxy/{path}") for path in paths.values()] == [403, 200, 200]
        upgrade(shop)
        right = shop.up.files[paths["page"]] = small_deb("page", "2:9.0-1")
        assert [shop.status(f"/proxy/{path}") for path in paths.values()] == [403, 403, 200]
        assert shop.client.get(f"/proxy/{paths['page']}").body == right


def test_rpm_blocks_with_a_folder_still_hold(tmp_path):
    with old_shop(tmp_path, "rpm") as shop:
        shop.repo("hosted", "", depth=2)
        uploads = [
            shop.client.put("/hosted/el9/x86_64/x.rpm", small_rpm(name, "1")) for name in ("a", "b", "c")
        ]
        paths = [upload.headers["Location"] for upload in uploads]
        shop.block("el9/x86_64/a")
        shop.block("b")
        assert [shop.status(path) for path in paths] == [403, 200, 200]
        upgrade(shop)
        assert [shop.status(path) for path in paths] == [403, 403, 200]
