# SPDX-License-Identifier: Apache-2.0
"""The driver of the format cran, which drivers.py loads."""

from urllib.parse import quote

import cran_kit
from drivers import Format


class Cran(Format):
    name = "cran"
    replaces_versions, has_prereleases = True, False
    packages = ("lib", "data.table", "R6")
    versions_accepted = ("2023.09-18", "1.0.0.9000")
    index_is_catalog, catalogs = True, ("src/contrib/PACKAGES", "src/contrib/PACKAGES.gz")

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/src/contrib/PACKAGES")

    def file(self, package, version):
        return f"{package}/{version}/src/contrib/{package}_{version}.tar.gz"

    def url(self, repo, package, version):
        return quote(f"/{repo}/src/contrib/{package}_{version}.tar.gz")

    def requests(self, client, repo, package, version, content="x"):
        return [("PUT", self.url(repo, package, version), cran_kit.package(package, version, content), {})]

    def download(self, client, repo, package, version):
        return client.repo("GET", self.url(repo, package, version))

    def versions(self, client, repo, package):
        response = self.index(client, repo, package)
        assert response.status in (200, 404), response
        listed = cran_kit.entries(response.body) if response.status == 200 else ()
        return {entry["Version"] for entry in listed if entry["Package"] == package}
