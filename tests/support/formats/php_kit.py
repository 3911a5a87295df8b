# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format php."""
import io
import json
import os
import subprocess
import zipfile

NAME = "acme/lib"


def package(name, version=None, folder="", filler="", **keys):
    """An archive with a class whose constant V is the version, the same bytes each time."""
    space = name.title().replace("/", "\\").replace("-", "")
    composer = {"name": name, "description": "A demonstration", **keys,
                "autoload": {"psr-4": {space + "\\": "src/"}}}
    if version:
        composer["version"] = version
    b = io.BytesIO()
    with zipfile.ZipFile(b, "w") as z:
        for path, text in (("composer.json", json.dumps(composer)),
                           ("src/A.php", f"<?php namespace {space}; class A {{ const V = '{version}'; }}")):
            z.writestr(zipfile.ZipInfo(folder + path), text)
        if filler:
            z.writestr(zipfile.ZipInfo(folder + "filler"), filler)
    return b.getvalue()


def metadata(client, name, repo="php"):
    r = client.repo("GET", f"/{repo}/p2/{name}.json")
    assert r.status == 200, r
    versions, now = [], {}
    for changes in r.json()["packages"][name.split("~")[0]]:
        now = {k: v for k, v in {**now, **changes}.items() if v != "__unset"}
        versions.append(now)
    return versions


class Composer:
    """Composer with a home of its own, and one repository."""

    def __init__(self, folder, port, repo, user=None, password=None):
        self.folder, self.port = str(folder), port
        os.makedirs(folder)
        self.env = {**os.environ, "HOME": self.folder, "COMPOSER_HOME": f"{folder}/home",
                    "COMPOSER_ALLOW_SUPERUSER": "1", "COMPOSER_NO_INTERACTION": "1"}
        self.project = {"repositories": [{"type": "composer", "url": f"http://127.0.0.1:{port}/{repo}"},
                                         {"packagist": False}], "config": {"secure-http": False}}
        if user:
            login = {"username": user, "password": password}
            self.write("auth.json", {"http-basic": {f"127.0.0.1:{port}": login}})

    def write(self, name, value):
        with open(f"{self.folder}/{name}", "w", encoding="ascii") as f:
            json.dump(value, f)

    def run(self, *args, ok=True):
        r = subprocess.run(["composer", *args], cwd=self.folder, env=self.env, capture_output=True, text=True,
                           check=False, timeout=300)
        assert (r.returncode == 0) == ok, r.stdout + r.stderr
        return r.stdout + r.stderr

    def install(self, ok=True, **requirements):
        """Installs "vendor/name"=requirement; the versions in the lock file, or Composer's refusal."""
        self.write("composer.json", {**self.project, "require": requirements})
        out = self.run("update", "--no-progress", ok=ok)
        if not ok:
            return out
        with open(f"{self.folder}/composer.lock", encoding="utf-8") as f:
            return {p["name"]: p["version"] for p in json.load(f)["packages"]}


def entry(bench, version, dist=None, **more):
    bench.up.files["lib.zip"] = package(NAME)
    archive = {"type": "zip", "url": f"{bench.up.url}/lib.zip", "reference": "abc", **(dist or {})}
    return {"name": NAME, "version": version, "uid": version, "dist": archive, **more}
