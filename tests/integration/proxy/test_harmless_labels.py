# SPDX-License-Identifier: Apache-2.0
"""Real packages spell their name and version differently than their index. They must keep working."""

import io
import zipfile

import pytest

from format_bench import tarred


def zipped(files):
    out = io.BytesIO()
    with zipfile.ZipFile(out, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return out.getvalue()


@pytest.mark.parametrize(
    ("version", "metadata", "status"),
    [
        ("1.0", "Name: My.Lib\nVersion: 1.0.0\n", 200),
        ("1.0rc1", "Name: my_lib\r\nVersion: v1.0-RC.1\r\n", 200),
        ("1.0.post2", "Name: my-lib\nVersion: 1.0-2\n", 200),
        ("2.1.0+cpu", "Name: my-lib\nVersion: 2.1.0\n", 200),
        ("2024.1.5", "Name: my-lib\nVersion: 2024.01.05\n\nVersion: 7\n", 200),
        ("1.0", "Name: my-lib\nVersion: UNKNOWN\n", 200),
        ("1.0", "", 200),
        ("1.0", "Name: my-lib\nVersion: 1.0rc1\n", 502),
    ],
)
def test_a_wheel(bench, version, metadata, status):
    name = f"my_lib-{version}-py3-none-any.whl"
    vendored = {"my_lib/_vendor/six-9.dist-info/METADATA": "Name: six\nVersion: 9\n"}
    bench.up.files[name] = zipped(vendored | {f"my_lib-{version}.dist-info/METADATA": metadata})
    bench.up.files["simple/my-lib/"] = f'<html><body><a href="/{name}">{name}</a></body></html>'.encode()
    bench.up.headers["simple/my-lib/"] = {"Content-Type": "text/html"}
    proxy = bench.proxy("pypi", "/simple")
    page = bench.admin.repo("GET", f"/{proxy}/simple/my-lib/?format=application/vnd.pypi.simple.v1%2Bjson")
    path = page.json()["files"][0]["url"].removeprefix("../../")
    assert bench.admin.repo("GET", f"/{proxy}/{path}").status == status


def test_an_r_package_with_other_separators_and_a_bundled_package(bench):
    bench.up.files["src/contrib/PACKAGES"] = b"Package: foo\nVersion: 1.2.3\n\n"
    bench.up.files["src/contrib/foo_1.2.3.tar.gz"] = data = tarred(
        {
            "foo/tests/bar/DESCRIPTION": "Package: bar\nVersion: 9.9\n",
            "foo/DESCRIPTION": "Package: foo\nDescription: x\n Version: 7.0\nVersion: 1.2-3 \n",
        }
    )
    assert bench.admin.repo("GET", f"/{bench.proxy('cran')}/src/contrib/foo_1.2.3.tar.gz").body == data
