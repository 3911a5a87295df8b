# SPDX-License-Identifier: Apache-2.0
"""Right answers that resemble a gateway's notice are no outage."""

import hashlib

import pytest

from format_bench import bench_fixture, shared_node  # noqa: F401

pytestmark = pytest.mark.long

KEY = b"-----BEGIN PGP PUBLIC KEY BLOCK-----\n\nAAAA\n-----END PGP PUBLIC KEY BLOCK-----\n"


def current(bench, proxy, path):
    answer = bench.admin.get(f"/{proxy}/{path}")
    assert not answer.headers.get("X-Pantera-Stale")
    return answer.body


def test_a_few_new_lines_extend_the_catalog_of_gems(bench):
    lines = [b"created_at: 2024-01-01T00:00:00Z\n---\n"] + [b"g%d 1.0 %032d\n" % (n, n) for n in range(1000)]

    def send_rest(request):
        whole = b"".join(lines)
        start = int(request.headers["Range"].removeprefix("bytes=").rstrip("-"))
        request.answer(206, whole[start:], {"ETag": f'"{hashlib.md5(whole).hexdigest()}"',
                                            "Content-Range": f"bytes {start}-{len(whole) - 1}/{len(whole)}"})

    proxy = bench.proxy("gem")
    bench.up.files["versions"] = b"".join(lines)
    current(bench, proxy, "versions")
    lines.append(b"rack 3.0 %032d\n" % 1)
    bench.up.faults["versions"] = send_rest
    assert b"\nrack 3.0 " in current(bench, proxy, "versions")

    bench.up.faults["versions"] = lambda request: request.answer(206, b"Too many requests\n")
    assert b"\nrack 3.0 " in bench.admin.get(f"/{proxy}/versions").body


@pytest.mark.parametrize("kind, path, text", [
    ("deb", "vendor.list", b"deb https://vendor.example/%d stable main\n"),
    ("rpm", "RPM-GPG-KEY-vendor", b"pub   ed25519 202%d-01-01 [SC]\n" + KEY),
], ids=["list", "key"])
def test_a_vendors_file_can_change(bench, kind, path, text):
    proxy = bench.proxy(kind)
    for number in (1, 2):
        bench.up.files[path] = text % number
        assert current(bench, proxy, path) == text % number
    bench.up.files[path] = b"Too many requests\n"
    assert bench.admin.get(f"/{proxy}/{path}").body == text % 2


@pytest.mark.parametrize("kind, path", [("conda", "noarch/repodata.json"), ("deb", "Packages")])
def test_an_empty_index_can_stay_empty(bench, kind, path):
    proxy = bench.proxy(kind)
    bench.up.faults[path] = lambda request: request.answer(200, b"")
    for _ in range(2):
        assert current(bench, proxy, path) == b""


def test_a_list_of_packages_can_become_empty(bench):
    proxy = bench.proxy("deb")
    for text in (b"Package: a\nVersion: 1\n", b"Package: a\nVersion: 2\n", b""):
        bench.up.files["Packages"] = text
        assert current(bench, proxy, "Packages") == text


def test_a_file_that_upstream_has_unpacked_is_served(bench):
    proxy, path, text = bench.proxy("file"), "table.csv.gz", b"name,version\n" * 200
    bench.up.files[path], bench.up.headers[path] = b"Too many requests<br>", {"Content-Type": "text/plain"}
    bench.admin.get(f"/{proxy}/{path}", 502)
    bench.up.files[path] = text
    assert current(bench, proxy, path) == text


def test_a_module_can_be_xml(bench):
    path, text = "g/a/1/a-1.module", b'<?xml version="1.0"?><module name="a"/>'
    bench.up.files[path], bench.up.headers[path] = text, {"Content-Type": "text/xml"}
    assert current(bench, bench.proxy("maven"), path) == text
