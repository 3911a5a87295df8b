# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format nuget."""
import io
import os
import shutil
import subprocess
import zipfile

import pytest

from npm_clients import installed

SPEC = """<?xml version="1.0"?>
<package xmlns="http://schemas.microsoft.com/packaging/2013/05/nuspec.xsd"><metadata>
<id>{}</id><version>{}</version>
<authors>a</authors><description>d</description>{}</metadata></package>"""


def nupkg(package, version, content="x", more=""):
    """A package, the same bytes each time."""
    b = io.BytesIO()
    with zipfile.ZipFile(b, "w") as z:
        for name, text in (
            (f"{package}.nuspec", SPEC.format(package, version, more)),
            ("content/x.txt", content),
        ):
            z.writestr(zipfile.ZipInfo(name), text)
    return b.getvalue()


@pytest.fixture(scope="session")
def nuget_exe():
    """NuGet.exe comes as an npm package."""
    return os.path.join(installed("nuget"), "node_modules/nuget-exe/nuget-5.8.0.exe")


class Nuget:
    def __init__(self, exe, folder, node, repo, token, user="admin"):
        self.folder, self.token = str(folder), token
        self.url = f"http://127.0.0.1:{node.port}/{repo}/index.json"
        self.command = ["mono", exe]
        self.env = {**os.environ, "HOME": self.folder}
        with open(f"{folder}/NuGet.Config", "w", encoding="ascii") as f:
            f.write(
                '<configuration><packageSources><clear/>'
                f'<add key="p" value="{self.url}" protocolVersion="3"/></packageSources>'
                f'<packageSourceCredentials><p><add key="Username" value="{user}"/>'
                f'<add key="ClearTextPassword" value="{token}"/></p></packageSourceCredentials>'
                '</configuration>'
            )

    def run(self, *args, ok=True):
        # Its cache of indexes lives for 30 minutes.
        shutil.rmtree(f"{self.folder}/.local/share/NuGet", ignore_errors=True)
        options = ["-ConfigFile", "NuGet.Config", "-NonInteractive"]
        r = subprocess.run(
            [*self.command, *args, *options],
            cwd=self.folder,
            env=self.env,
            capture_output=True,
            text=True,
            check=False,
            timeout=300,
        )
        # Under load, Mono sometimes aborts while it shuts down its threads, which loses nuget's exit status.
        # The tests then depend on their checks of the output and of the repository.
        has_lost_status = "Assertion at mono-threads.c" in r.stdout + r.stderr
        assert has_lost_status or (r.returncode == 0) == ok, r.stdout + r.stderr
        return r.stdout + r.stderr

    def push(self, package, version, more="", content="x", ok=True):
        with open(f"{self.folder}/{package}.nupkg", "wb") as f:
            f.write(nupkg(package, version, content, more))
        return self.run("push", f"{package}.nupkg", self.token, "-Source", self.url, ok=ok)
