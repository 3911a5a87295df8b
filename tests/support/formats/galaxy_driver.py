# SPDX-License-Identifier: Apache-2.0
"""The driver of the format galaxy, which drivers.py loads."""

import json
from urllib.parse import quote

from drivers import Format
from galaxy_kit import CONTENT, archive, upload


class Galaxy(Format):
    name = "galaxy"
    notices_new_bytes = False  # Only the details of a version have its digest.
    packages = ("acme.lib", "a1_b.lib_2x", "a.b")
    versions_accepted = ("1.0.0-rc.1", "1.0.0+b7")

    def upstream(self, repo):
        return f"/{repo}/api"

    def versions_url(self, repo, package):
        return f"/{repo}/api/v3/collections/{package.replace('.', '/')}/versions/"

    def file(self, package, version):
        return f"{package}/{version}/{package.replace('.', '-')}-{version}.tar.gz"

    def archive(self, client, package, version):
        return archive(package, version, {"content": "x"})

    def requests(self, client, repo, package, version, content="x"):
        return [upload(repo, archive(package, version, {"content": content}))]

    def index(self, client, repo, package):
        return client.repo("GET", self.versions_url(repo, package))

    def parse(self, body):
        return {item["version"] for item in json.loads(body)["data"]}

    def download(self, client, repo, package, version):
        name = self.file(package, version).split("/")[-1]
        return client.repo("GET", quote(f"/{repo}/{CONTENT}/artifacts/{name}"))

    def digests(self, client, repo, package, version):
        return client.repo("GET", f"{self.versions_url(repo, package)}{quote(version)}/").body
