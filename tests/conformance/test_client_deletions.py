# SPDX-License-Identifier: Apache-2.0
"""Each format's own way to delete needs the permission to delete. Most other rules delete through the API."""
import pytest

from drivers import FORMATS
from pantera import PASSWORD

DEFAULT_CONDITION = "one node"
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


@pytest.mark.parametrize(("kind", "template"), [
    pytest.param(kind, template, id=f"{kind}-{number}")
    for kind in FORMATS for number, template in enumerate(PATHS.get(kind.name, [FILE]))])
def test_a_publisher_cannot_delete(place, kind, template):
    admin, repo, package = place.admin, place.repository(kind), kind.packages[0]
    assert kind.publish(admin, repo, package, "1.0.0").status < 300
    file = kind.file(package, "1.0.0") if "{file}" in template else ""
    revision = kind.index(admin, repo, package).json()["_rev"] if "{revision}" in template else ""
    path = template.format(repo=repo, package=package, file=file, revision=revision)
    admin.must("PUT", f"/roles/{repo}", {"permissions": {repo: ["read", "write"]}})
    admin.must("PUT", f"/users/{repo}", {"pass": PASSWORD, "roles": [repo]})
    user = place.client(user=repo, password=PASSWORD)

    assert place.client().repo("DELETE", path).status == 401
    assert user.repo("DELETE", path).status == 403
    assert kind.download(admin, repo, package, "1.0.0").status == 200

    admin.must("PUT", f"/roles/{repo}", {"permissions": {repo: ["read", "write", "delete"]}})
    assert user.repo("DELETE", path).status < 300
    assert kind.download(admin, repo, package, "1.0.0").status == 404
