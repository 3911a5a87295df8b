# SPDX-License-Identifier: Apache-2.0
"""Makes conda packages without a build tool, and reads channels."""
import bz2
import hashlib
import io
import json
import subprocess
import tarfile
import zipfile


def tar(files):
    b = io.BytesIO()
    with tarfile.open(fileobj=b, mode="w") as t:
        for path, data in files.items():
            info = tarfile.TarInfo(path)
            info.size = len(data)
            t.addfile(info, io.BytesIO(data))
    return b.getvalue()


def zstd(data, *options):
    return subprocess.run(["zstd", "-q", "-c", *options], input=data, check=True, capture_output=True).stdout


def package(name, version, content="x", subdir="noarch", suffix=".tar.bz2", **more):
    """The bytes of a package with one file, the same each time."""
    path, data = f"share/{name}/text", content.encode()
    index = {"name": name, "version": version, "build": "0", "build_number": 0, "depends": [],
             "subdir": subdir, "license": "MIT", "timestamp": 1700000000000, **more}
    if subdir == "noarch":
        index["noarch"] = "generic"
    file = {"_path": path, "path_type": "hardlink", "size_in_bytes": len(data),
            "sha256": hashlib.sha256(data).hexdigest()}
    paths = {"paths_version": 1, "paths": [file]}
    info = {"info/index.json": json.dumps(index).encode(), "info/files": f"{path}\n".encode(),
            "info/paths.json": json.dumps(paths).encode(), "info/about.json": b"{}"}
    if suffix == ".tar.bz2":
        return bz2.compress(tar({**info, path: data}))
    b, stem = io.BytesIO(), f"{name}-{version}-0"
    with zipfile.ZipFile(b, "w") as z:
        for member, text in (("metadata.json", b'{"conda_pkg_format_version": 2}'),
                             (f"pkg-{stem}.tar.zst", zstd(tar({path: data}))),
                             (f"info-{stem}.tar.zst", zstd(tar(info)))):
            z.writestr(zipfile.ZipInfo(member), text)
    return b.getvalue()


def records(client, repo, subdir="noarch", file="repodata.json"):
    """All records of a channel by file name."""
    r = client.repo("GET", f"/{repo}/{subdir}/{file}")
    assert r.status == 200, r
    data = json.loads(zstd(r.body, "-d") if file.endswith(".zst") else r.body)
    assert data["info"]["subdir"] == subdir and data["repodata_version"] == 1
    return {**data["packages"], **data["packages.conda"]}
