# SPDX-License-Identifier: Apache-2.0
"""The cause and the field of an error do not depend on its words, or on the node that found it."""
import json

import pytest

from conditions import CONDITIONS
from pantera import PASSWORD

FILES = {"type": "file", "storage": "default"}
MISTAKES = [
    ("/users/new", {"pass": PASSWORD, "roles": ["admin", "it's 'pass"]}, "roles[1]", None),
    ("/repositories/new", {"repo": FILES | {"storage": "missing"}}, "repo.storage", None),
    ("/repositories/new", {"repo": {"type": "file"}}, "repo.storage", "KEY_MISSING"),
    ("/repositories/new", {"repo": FILES | {"retention": [{"keep_versions": 1}, {"keep_versions": 0}]}},
     "repo.retention[1].keep_versions", None),
]


@pytest.mark.parametrize("condition", ["one node", pytest.param("three nodes", marks=pytest.mark.long)])
def test_every_node_names_cause_and_field(tmp_path, condition):
    with CONDITIONS[condition].place(tmp_path) as site:
        admin = site.nodes[0].admin()
        admin.put_repo("full")
        admin.put("/full/a", b"bytes")
        for admin in (node.admin() for node in site.nodes):
            for path, body, field, cause in MISTAKES:
                error = json.loads(admin.api("PUT", path, body).body)
                assert (error["status"], error.get("field"), error.get("cause")) == (400, field, cause), error
            error = json.loads(admin.api("DELETE", "/repositories/full?if_empty=true").body)
            assert (error["status"], error.get("cause")) == (409, "NOT_EMPTY"), error
