# SPDX-License-Identifier: Apache-2.0
"""Each format's own way to delete needs the permission to delete. Most other rules delete through the API."""
import pytest

from client_deletions import client_deletions
from pantera import PASSWORD

DEFAULT_CONDITION = "one node"


@pytest.mark.parametrize(("kind", "path_of"), client_deletions())
def test_a_publisher_cannot_delete(place, kind, path_of):
    admin, repo, package = place.admin, place.repository(kind), kind.packages[0]
    assert kind.publish(admin, repo, package, "1.0.0").status < 300
    path = path_of(admin, repo)
    admin.must("PUT", f"/roles/{repo}", {"permissions": {repo: ["read", "write"]}})
    admin.must("PUT", f"/users/{repo}", {"pass": PASSWORD, "roles": [repo]})
    user = place.client(user=repo, password=PASSWORD)

    assert place.client().repo("DELETE", path).status == 401
    assert user.repo("DELETE", path).status == 403
    assert kind.download(admin, repo, package, "1.0.0").status == 200

    admin.must("PUT", f"/roles/{repo}", {"permissions": {repo: ["read", "write", "delete"]}})
    assert user.repo("DELETE", path).status < 300
    assert kind.download(admin, repo, package, "1.0.0").status == 404
