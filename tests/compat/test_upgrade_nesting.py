# SPDX-License-Identifier: Apache-2.0
"""0.8.0 accepted JSON of 2,048 levels. What it has stored stays usable, and what it forwards ends no node."""

import os
import sys
from urllib.parse import quote

import pytest

from backups import wait_job
from drivers import FORMATS
from extreme_uploads import SPOTS, SUBJECT, VERSION
from extremes import MARK, OLD_JSON_LEVELS, levels_of, lists, objects, with_value
from job_issuer import key_set, trust_rule
from replicas import select
from upgrades import TODAY, make_leader, replace, run_release, wait_state

# 0.8.0 itself crashes when it writes an index of about 1,700 levels. Recent versions of SQLite read 1,000.
INDEX_LEVELS, ROW_LEVELS, FILE_LEVELS = 1500, 900, OLD_JSON_LEVELS - 8
STORED = {
    ("npm", "version"): INDEX_LEVELS,
    ("npm", "package.json"): FILE_LEVELS,
    ("npm", "provenance"): FILE_LEVELS,
    ("docker", "annotation"): INDEX_LEVELS,
    ("php", "composer.json"): FILE_LEVELS,
    ("pypi", "attestations"): FILE_LEVELS,
    ("galaxy", "MANIFEST.json"): FILE_LEVELS,
    ("cargo", "metadata"): FILE_LEVELS,
}
KINDS = {kind.name: kind for kind in FORMATS}


@pytest.fixture(autouse=True)
def deep_json_library():
    """The drivers parse the indexes."""
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(limit + OLD_JSON_LEVELS)
    yield
    sys.setrecursionlimit(limit)


def rule_put(client, name, levels):
    keys = key_set()
    keys = keys | {"keys": [keys["keys"][0] | {"note": MARK}]}
    rule = trust_rule("https://ci.example", "ci", ["wheels"], keys=keys)
    body = with_value(rule, lists(levels)).encode()
    return client.request(client.node.api_port, "PUT", f"/api/v1/trust-rules/{name}", body)


def deep_publish(admin, repo, kind, place, levels):
    admin.must("PUT", f"/repositories/{repo}", {"repo": {"type": kind.name, "storage": "default"}})
    spot = next(spot for spot in SPOTS[kind.name] if spot.name == place)
    method, path, body, headers = spot.upload(objects(levels))
    response = admin.repo(method, path.replace("/r/", f"/{repo}/", 1), body, headers)
    assert response.status < 300, (repo, response)


def assert_usable(admin, repo, kind):
    package = kind.packages[0]
    page = f"/repositories/{repo}/packages/{quote(package)}"
    admin.must("GET", f"{page}?version={VERSION}")
    assert kind.publish(admin, repo, package, "2.0.0").status < 300
    index = kind.index(admin, repo, package)
    assert index.status == 200 and VERSION.encode() in index.body and b"2.0.0" in index.body, index
    if kind.name == "docker":
        admin.get(f"/v2/{repo}/{package}/manifests/{VERSION}")
        assert levels_of(admin.get(f"/v2/{repo}/{package}/referrers/{SUBJECT['digest']}").body) > INDEX_LEVELS
    else:
        assert kind.download(admin, repo, package, VERSION).status == 200
    admin.must("DELETE", f"{page}?version={VERSION}")
    assert kind.versions(admin, repo, package) == {"2.0.0"}


def index_rebuild(cluster, admin, repo):
    """A rebuild inspects the stored files again, which must not reject them as it would a new upload."""
    query = (
        "SELECT b.key FROM artifact a JOIN blob b ON b.id = a.blob_id JOIN repository r ON r.id = a.repo_id "
        "WHERE r.name = ? AND a.doc IS NULL"
    )
    ((key,),) = select(admin.node, query, repo)
    os.unlink(os.path.join(cluster.blobs, key))
    job = admin.must("POST", "/check", {"repair": True}, status=(202,))["id"]
    assert wait_job([admin.node], job, admin.authorization)["state"] == "done"
    assert select(admin.node, query, repo) != [(key,)]


def test_deep_json_of_the_previous_release(make_cluster, tmp_path):
    cluster = make_cluster(prepare=lambda node: run_release(node, "0.8.0"))
    upgraded, *others = cluster.nodes
    admin = others[0].admin()
    repos = {f"deep{n}": key for n, key in enumerate(STORED)}
    for repo, (name, place) in repos.items():
        deep_publish(admin, repo, KINDS[name], place, STORED[name, place])
    admin.must("PUT", "/repositories/wheels", {"repo": {"type": "pypi", "storage": "default"}})
    admin.must("PUT", "/service-accounts/ci", {"roles": []})
    assert rule_put(admin, "stored", ROW_LEVELS).status == 201

    replace(upgraded, TODAY)
    make_leader(admin, upgraded)
    for levels in 1900, OLD_JSON_LEVELS - 8, OLD_JSON_LEVELS - 5, OLD_JSON_LEVELS - 4:
        assert rule_put(admin, "forwarded", levels).status == 400, levels
    assert all(node.alive() for node in cluster.nodes)

    for node in others:
        replace(node, TODAY)
    admin = others[0].admin()
    admin.folder = str(tmp_path)  # where the drivers build packages
    wait_state(admin, "done")
    assert levels_of(admin.api("GET", "/trust-rules/stored").body) > ROW_LEVELS
    admin.must("DELETE", "/trust-rules/stored")
    assert admin.api("GET", "/audit").status == 200
    for repo, (name, _) in repos.items():
        if name == "php":
            index_rebuild(cluster, admin, repo)
        assert_usable(admin, repo, KINDS[name])
    assert all(node.alive() for node in cluster.nodes)
