# SPDX-License-Identifier: Apache-2.0
"""The driver of the format apk, which drivers.py loads."""

from urllib.parse import quote

import apk_kit
from drivers import Format

INDEX = f"x86_64/{apk_kit.INDEX}"


class Apk(Format):
    name, keeps_age, dated_by = "apk", False, "header"
    packages = ("lib", "libX++6.1-dev", "font-100dpi")
    versions_accepted = ("1.0_rc1", "2023.09.18a_p1~0af")
    index_has_digests = False  # only of the control section, which the client checks
    index_is_filtered, passes_signature, replaces_versions = False, True, True
    index_is_catalog, catalogs = True, (INDEX,)
    reads_names = False

    def index(self, client, repo, package):
        return client.repo("GET", f"/{repo}/{INDEX}")

    def vendor_files(self, package, version, data, bad_entry=False, edit=bytes):
        text = "P:bad\nV:\nS:many\nC:xyz\n\n" if bad_entry else ""
        text += apk_kit.entry(package, self.full_version(version), data)
        return {self.url(package, version): data, INDEX: apk_kit.index_of(edit(text.encode()))}

    def full_version(self, version):
        return f"{version}-r0"

    def url(self, package, version):
        return f"x86_64/{package}-{self.full_version(version)}.apk"

    def file(self, package, version):
        return f"{package}/{self.full_version(version)}/{self.url(package, version)}"

    def requests(self, client, repo, package, version, content="x"):
        data = apk_kit.package(package, self.full_version(version), content)
        return [("PUT", f"/{repo}/x.apk", data, {})]

    def download(self, client, repo, package, version):
        return client.repo("GET", quote(f"/{repo}/{self.url(package, version)}"))

    def versions(self, client, repo, package):
        response = self.index(client, repo, package)
        assert response.status in (200, 404), response
        listed = apk_kit.entries(response.body) if response.status == 200 else ()
        return {entry["V"].removesuffix("-r0") for entry in listed if entry["P"] == package}
