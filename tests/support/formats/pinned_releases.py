# SPDX-License-Identifier: Apache-2.0
"""npm packages on a mock upstream, with release dates and dependencies."""
import json

from format_bench import tarred


def offer_package(up, name, releases):
    """`releases` maps each version to its date and more fields of its manifest. The last is `latest`."""
    versions = {}
    for version, (_, fields) in releases.items():
        manifest = {"name": name, "version": version, **fields}
        path = f"{name}/-/{name.rpartition('/')[2]}-{version}.tgz"
        up.files[path] = tarred({"package/package.json": json.dumps(manifest)})
        versions[version] = {**manifest, "dist": {"tarball": f"{up.url}/{path}"}}
    document = {"name": name, "versions": versions, "dist-tags": {"latest": list(releases)[-1]},
                "time": {version: released for version, (released, _) in releases.items()}}
    up.files[name] = up.files[name.replace("/", "%2f")] = json.dumps(document).encode()
