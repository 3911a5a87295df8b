# SPDX-License-Identifier: Apache-2.0
"""Packages, requests and the real client of the format conan."""
import os
import subprocess

from pantera import PASSWORD, ROOT, USER

RECIPE = """
import os
from conan import ConanFile
from conan.tools.files import save

class Recipe(ConanFile):
    name, version, settings = "{}", "{}", ("os", "arch")
    requires = {}

    def package(self):
        save(self, os.path.join(self.package_folder, "text.txt"), "{}")
"""


class Conan:
    """conan with a home of its own and one remote."""

    def __init__(self, folder, node, repo, password=PASSWORD):
        self.folder = str(folder)
        os.makedirs(self.folder, exist_ok=True)
        tools = subprocess.run(
            [f"{ROOT}/scripts/python-clients", "conan"], check=True, capture_output=True, text=True
        )
        self.program = f"{tools.stdout.strip()}/conan"
        self.env = {**os.environ, "CONAN_HOME": f"{folder}/cache", "HOME": self.folder}
        self.run("profile", "detect")
        self.run("remote", "remove", "*")
        self.run("remote", "add", "pantera", f"http://127.0.0.1:{node.port}/{repo}", "--insecure")
        self.run("remote", "login", "pantera", USER, "-p", password)

    def run(self, *args, ok=True):
        r = subprocess.run(
            [self.program, *args],
            cwd=self.folder,
            env=self.env,
            capture_output=True,
            text=True,
            check=False,
            timeout=300,
        )
        assert (r.returncode == 0) == ok, r.stdout + r.stderr
        return r.stdout if ok else r.stderr

    def create(self, name, version, requires=(), text="x"):
        with open(f"{self.folder}/conanfile.py", "w", encoding="ascii") as f:
            f.write(RECIPE.format(name, version, tuple(requires), text))
        self.run("create", ".")
