# SPDX-License-Identifier: Apache-2.0
"""Indexes with dates at a mock upstream, lock files that name their versions, and `pantera lock`."""

import hashlib
import json
import pathlib
from typing import NamedTuple

from format_bench import tarred
from moving_names import date

REJECTED = 6


def offer_npm(up, name, ages):
    """`ages`: version → days since its release."""
    paths = {version: f"{name}/-/{name.split('/')[-1]}-{version}.tgz" for version in ages}
    versions = {
        version: {"name": name, "version": version, "dist": {"tarball": f"{up.url}/{path}"}}
        for version, path in paths.items()
    }
    times = {version: date(days) for version, days in ages.items()}
    up.files[name] = json.dumps({"name": name, "versions": versions, "time": times}).encode()
    up.files |= {path: tarred({"package/package.json": path}) for path in paths.values()}
    return times


def sha256_of(file):
    return hashlib.sha256(file.encode()).hexdigest()


def offer_pypi(up, name, ages):
    """`ages`: file name → days since its upload."""
    files = [
        {
            "filename": file,
            "url": f"{up.url}/files/{file}",
            "hashes": {"sha256": sha256_of(file)},
            "upload-time": date(days),
        }
        for file, days in ages.items()
    ]
    up.files[f"{name}/"] = json.dumps({"meta": {"api-version": "1.1"}, "name": name, "files": files}).encode()
    up.headers[f"{name}/"] = {"Content-Type": "application/vnd.pypi.simple.v1+json"}
    return {file["filename"]: file["upload-time"] for file in files}


def npm_lock(versions, others=None):
    """`versions`: name → version. `others`: name → its entry."""
    entries = {name: {"version": version} for name, version in versions.items()} | (others or {})
    packages = {"": {}} | {f"node_modules/{name}": entry for name, entry in entries.items()}
    return json.dumps({"lockfileVersion": 3, "packages": packages}, indent=2)


def uv_lock(name, version, files):
    wheels = "".join(
        f'  {{ url = "https://files.example/{file}", hash = "sha256:{sha256_of(file)}" }},\n'
        for file in files
    )
    return (
        f'version = 1\n\n[[package]]\nname = "{name}"\nversion = "{version}"\n'
        f'source = {{ registry = "http://127.0.0.1/simple" }}\nwheels = [\n{wheels}]\n'
    )


def sbom(*purls):
    components = [{"type": "library", "name": "part", "purl": purl} for purl in purls]
    return json.dumps({"bomFormat": "CycloneDX", "specVersion": "1.6", "components": components})


class Run(NamedTuple):
    code: int
    out: str
    err: str

    @property
    def result(self):
        return json.loads(self.out)

    def causes(self, verdict):
        return {f"{item['package']}@{item['version']}": item["cause"] for item in self.result[verdict]}


def run_with(cli, content, *words, name="deps.txt", env=None):
    """Saves the file, and passes it as the last word."""
    pathlib.Path(cli.folder, name).write_bytes(content if isinstance(content, bytes) else content.encode())
    process = cli.start(*words, name, env=env)
    out, err = process.communicate(timeout=120)
    return Run(process.returncode, out, err)


def check(cli, content, repo, *words, **keys):
    return run_with(cli, content, "lock", "check", "--json", "--repo", repo, *words, **keys)


def allow(cli, content, repo, *words, **keys):
    return run_with(
        cli, content, "lock", "allow", "--json", "--repo", repo, "--reason", "urgent", *words, **keys
    )
