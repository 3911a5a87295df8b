# SPDX-License-Identifier: Apache-2.0
"""The requests with which each format's own protocol deletes version 1.0.0 of its first package."""
import functools

import pytest

from drivers import FORMATS


def path_from(kind, template, client, repo):
    package = kind.packages[0]
    file = kind.file(package, "1.0.0") if "{file}" in template else ""
    revision = kind.index(client, repo, package).json()["_rev"] if "{revision}" in template else ""
    return template.format(repo=repo, package=package, file=file, revision=revision)


def client_deletions():
    """Parameters of a test: a format, and a function from a client and a repository to the path."""
    return [pytest.param(kind, functools.partial(path_from, kind, template), id=f"{kind}-{number}")
            for kind in FORMATS for number, template in enumerate(kind.examples.deletions)]
