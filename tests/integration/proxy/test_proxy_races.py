# SPDX-License-Identifier: Apache-2.0
"""Requests that come while the row of a cached file is being stored or removed."""

from concurrent.futures import ThreadPoolExecutor

import pytest


@pytest.mark.parametrize(
    ("kind", "role", "pattern"),
    [
        ("file", "proxy", "folder{0}/file{0}.bin"),
        ("file", "group", "folder{0}/file{0}.bin"),
        ("maven", "proxy", "org/lib/{0}/lib-{0}.jar"),
        ("go", "proxy", "example.com/lib{0}/@v/v1.0.{0}.mod"),
    ],
)
def test_a_listing_has_the_file_that_was_just_downloaded(bench, kind, role, pattern):
    place = bench.repositories(kind)
    repo = getattr(place, role)
    for number in range(10):
        path = pattern.format(number)
        folder, name = path.rsplit("/", 1)
        place.up.files[path] = f"module example.com/lib{number}\n".encode()
        place.get(repo, path)
        assert name.encode() in place.get(repo, folder + "/").body
    place.get(repo, "absent/", 404)


@pytest.mark.long
def test_a_checksum_is_never_missing_while_its_file_leaves_the_cache(admin, bench):
    """Upstream has no checksums, so each answer needs the cached file. The race is rare."""
    place = bench.repositories("maven")
    place.configure_proxy(cache={})
    place.up.files["org/lib/1/lib-1.jar"] = b"x"

    def statuses():
        client = admin.node.admin()
        return {client.repo("GET", f"/{place.proxy}/org/lib/1/lib-1.jar.md5").status for _ in range(1500)}

    with ThreadPoolExecutor(4) as pool:
        readers = [pool.submit(statuses) for _ in range(4)]
        while not all(reader.done() for reader in readers):
            admin.must("DELETE", f"/repositories/{place.proxy}/cache?path=org/lib/1/lib-1.jar")
    assert {200} <= set().union(*(reader.result() for reader in readers)) <= {200, 503}
