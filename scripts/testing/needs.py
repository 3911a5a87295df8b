# SPDX-License-Identifier: Apache-2.0
"""Which clients and servers the tests of each area use, as groups of scripts/deps.

Debian's packages are installed before the tests start, because sudo may ask for a password. Tests install
all other tools at their first use. tests/support/declared_tools.py keeps these tables complete."""
import pathlib
from collections.abc import Iterable

PROGRAMS = {
    "balancers": "haproxy nginx",
    "browser": "chromium",
    "deb": "apt-ftparchive dpkg-scanpackages dpkg-source dput",
    "engines": "buildah containerd ctr podman",
    "erlang": "erl escript rebar3",
    "gradle": "gradle",
    "images": "docker-registry skopeo umoci",
    "ldap": "ldapadd ldapmodify slapadd slapd",
    "maven": "mvn",
    "mono": "mono",
    "node": "node npm npx",
    "package": "mmdebstrap",
    "php": "composer php",
    "prometheus": "prometheus promtool",
    "r": "R Rscript",
    "rpm": "createrepo_c dnf rpm rpmbuild zypper",
    "ruby": "bundle gem ruby",
    "shells": "fish man zsh",
}
CLIENTS = "deb engines erlang gradle images maven mono node php r rpm ruby"
# The key is the name of the folder that contains the tests. A folder without a row needs none of them.
GROUPS = {
    # Formats
    "cran": "r",
    "deb": "deb",
    "docker": "engines images",
    "file": "node",
    "gem": "ruby",
    "gradle": "gradle maven",
    "hexpm": "erlang",
    "maven": "gradle maven",
    "npm": "node",
    "nuget": "mono node",
    "php": "php",
    "rpm": "rpm",
    # Areas
    "api": "browser node",
    "auth": "images node",
    "base": "prometheus",
    "chaos": "balancers maven node",
    "cli": f"{CLIENTS} ldap shells",
    "cluster": "gradle images maven node",
    "compat": "images ldap maven node",
    "conformance": "browser deb node",
    "console": "browser maven node",
    "dialects": "images maven node rpm",
    "fleet": "engines images",
    "http": "balancers images node ruby",
    "import": "balancers images maven node",
    "jobs": "browser node prometheus",
    "lint": "lint node",
    "packages": "deb",
    "packaging": "engines images node package prometheus shells",
    "policy": f"{CLIENTS} browser",
    "proxy": CLIENTS,
    "s3": "node",
    "sso": "browser images ldap maven node",
}


def of_folders(folders: Iterable[str]) -> tuple[str, ...]:
    return ("area", *sorted({group for folder in folders for group in GROUPS.get(folder, "").split()}))


def of_files(files: Iterable[pathlib.Path]) -> tuple[str, ...]:
    return of_folders(path.parent.name for path in files)
