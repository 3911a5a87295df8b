# SPDX-License-Identifier: Apache-2.0
"""Right answers that resemble a gateway's notice are no outage."""

import gzip
import hashlib
import json

import pytest

from pantera import figure_of, wait_until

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
    ("deb", "local.list", b"deb file:/srv/%d ./\n"),
    ("rpm", "RPM-GPG-KEY-vendor", b"pub   ed25519 202%d-01-01 [SC]\n" + KEY),
], ids=["list", "list of a folder", "key"])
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


@pytest.mark.parametrize("kind, path, text", [
    ("deb", "flat/Packages", b"\n"),
    ("maven", "g/a/1/a-1.pom", b"<model><artifactId>a</artifactId></model>"),
    ("deb", "flat/Packages.xz", b""),
    ("deb", "flat/Release", b""),
    ("conda", "noarch/repodata.json", b'{"info": {"weight": NaN}, "packages": {}}'),
], ids=["no packages", "converted POM", "no packed packages", "empty Release", "NaN"])
def test_what_clients_tolerate_is_served(bench, kind, path, text):
    bench.up.files[path] = text
    assert current(bench, bench.proxy(kind), path) == text


@pytest.mark.parametrize("kind, path, text, content_type, expected", [
    ("go", "a.example/b/@v/list", b"", "text/html", b""),
    ("go", "a.example/b/@v/list", b"master\nv1.0.0\n", "text/plain", b"v1.0.0"),
    ("maven", "g/a/1/a-1.jar", b"@echo off\r\njava -jar %0\r\n", "text/plain", b"@echo"),
], ids=["no tags", "a branch", "launcher"])
def test_unusual_text_is_served(bench, kind, path, text, content_type, expected):
    bench.up.files[path], bench.up.headers[path] = text, {"Content-Type": content_type}
    assert expected in current(bench, bench.proxy(kind), path)


def test_a_status_does_not_make_a_document_an_error(bench):
    bench.offer("packages.json", {"packages": [], "metadata-url": "/p2/%package%.json", "status": "ok"})
    bench.up.files["p2/a/b.json"] = b'{"packages": {"a/b": [{"name": "a/b", "version": "1.0.0"}]}}'
    assert b"1.0.0" in current(bench, bench.proxy("php"), "p2/a/b.json")

    proxy = bench.repository("file-proxy", remotes=[{"url": bench.up.url}], expiring_paths=["*.json"],
                             cache={"metadata": {"ttl": "0s"}})
    for number, content_type in enumerate(("application/json", "application/json; charset=utf-8")):
        bench.up.files["now.json"] = text = b'{"version": "%d", "status": "stable"}' % number
        bench.up.headers["now.json"] = {"Content-Type": content_type}
        wait_until("the new content", lambda text=text: bench.admin.get(f"/{proxy}/now.json").body == text)


def test_a_module_can_be_xml(bench):
    path, text = "g/a/1/a-1.module", b'<?xml version="1.0"?><module name="a"/>'
    bench.up.files[path], bench.up.headers[path] = text, {"Content-Type": "text/xml"}
    assert current(bench, bench.proxy("maven"), path) == text


@pytest.mark.parametrize("rows", [1, 1000])
def test_json_that_upstream_has_unpacked_is_served(bench, rows):
    proxy, path, text = bench.proxy("file"), "rows.json.gz", json.dumps({"rows": ["</a>"] * rows}).encode()
    bench.up.files[path] = b'{"error": "blocked"}'
    bench.admin.get(f"/{proxy}/{path}", 502)
    bench.up.files[path] = text
    assert current(bench, proxy, path) == text


def test_a_tarball_without_an_ending_stays_compressed(bench):
    bench.up.files["latest"] = data = gzip.compress(bytes(10240))
    bench.up.headers["latest"] = {"Content-Type": "application/x-tar", "Content-Encoding": "gzip"}
    assert current(bench, bench.proxy("file"), "latest") == data


def test_one_entry_in_another_encoding_does_not_condemn_an_index(bench):
    bench.up.files["packages.json"] = b'{"metadata-url": "/p2/%package%.json"}'
    bench.up.files["p2/a/b.json"] = (b'{"packages": {"a/b": [{"name": "a/b", "version": "1.0.0", '
                                     b'"description": "S\xf8ren", "dist": {"type": "zip", "url": "b"}}]}}')
    assert b"1.0.0" in current(bench, bench.proxy("php"), "p2/a/b.json")


def test_a_large_index_of_charts_is_validated_as_a_whole(bench):
    entry = {"name": "lib", "version": "1.0.0", "urls": ["lib-1.0.0.tgz"]}
    bench.up.files["index.yaml"] = json.dumps({"note": "x" * 5_000_000, "entries": {"lib": [entry]}}).encode()
    assert b"1.0.0" in current(bench, bench.proxy("helm"), "index.yaml")


def test_invalid_responses_count_for_the_health_of_the_remote(bench):
    proxy = bench.proxy("npm")
    failing = f'pantera_upstream_failing{{repository="{proxy}"'
    bench.up.files["left"] = b'{"versions": {'
    for _ in range(8):
        assert b"package metadata" in bench.admin.get(f"/{proxy}/left", 502).body
    assert figure_of(bench.admin, failing) == 1
    bench.up.files["left"] = b'{"versions": {"1.0.0": {"dist": {"tarball": "left-1.0.0.tgz"}}}}'
    current(bench, proxy, "left")
    assert figure_of(bench.admin, failing) == 0
