# SPDX-License-Identifier: Apache-2.0
"""The driver of the format pub, which drivers.py loads."""

import json
from urllib.parse import quote

from drivers import Format
from pub_kit import archive, upload


class Pub(Format):
    name, is_recognizable = "pub", False
    packages = ("lib", "_lib_2x", "l")
    versions_accepted = ("1.0.0-rc.1", "1.0.0+1", "2023.09.18")

    def file(self, package, version):
        return f"{package}/{version}/{package}-{version}.tar.gz"

    def archive(self, client, package, version):
        return archive(package, version, {"content": "x"})

    def requests(self, client, repo, package, version, content="x"):
        return [upload(repo, archive(package, version, {"content": content}))]

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/api/packages/{package}")

    def parse(self, body):
        return {entry["version"] for entry in json.loads(body)["versions"]}

    def download(self, client, repo, package, version):
        return client.repo("GET", quote(f"/{repo}/api/archives/{package}-{version}.tar.gz"))
