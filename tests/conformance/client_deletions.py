# SPDX-License-Identifier: Apache-2.0
"""The requests with which each format's own protocol deletes version 1.0.0 of its first package."""
import functools

import pytest

from drivers import FORMATS

FILE = "/{repo}/{file}"
# The formats that are not listed here delete by the path of a file.
PATHS = {
    "conan": ["/{repo}/v2/conans/{package}"],
    "conda": ["/{repo}/noarch/{package}-1.0.0-0.tar.bz2"],
    "docker": ["/v2/{repo}/{package}/manifests/1.0.0"],
    "helm": ["/{repo}/api/charts/{package}/1.0.0", "/{repo}/api/charts/{package}"],
    "hexpm": [FILE, "/{repo}/api/packages/{package}/releases/1.0.0"],
    "npm": ["/{repo}/{package}/-rev/{revision}"],
    "php": [FILE, "/{repo}/{package}/1.0.0"],
    "pypi": [FILE, "/{repo}/{package}"],
}


def path_from(kind, template, client, repo):
    package = kind.packages[0]
    file = kind.file(package, "1.0.0") if "{file}" in template else ""
    revision = kind.index(client, repo, package).json()["_rev"] if "{revision}" in template else ""
    return template.format(repo=repo, package=package, file=file, revision=revision)


def client_deletions():
    """Parameters of a test: a format, and a function from a client and a repository to the path."""
    return [pytest.param(kind, functools.partial(path_from, kind, template), id=f"{kind}-{number}")
            for kind in FORMATS for number, template in enumerate(PATHS.get(kind.name, [FILE]))]
