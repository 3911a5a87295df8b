# SPDX-License-Identifier: Apache-2.0
"""Denia's API (api/dialects/denia) where the contract suite cannot look: the first administrator of a
cluster, and an external registry."""

import hashlib
import itertools
import json
from concurrent.futures import ThreadPoolExecutor

from oci import Skopeo, push_image, make_repo
from pantera import PASSWORD, Client, wait_until

TOKEN = "5" * 64


def ask(node, method, path, value=None, authorization=None):
    client = Client(node)
    client.authorization = authorization
    return client.request(node.api_port, method, "/denia/v1" + path, value and json.dumps(value))


def bootstrap(node, name, token=TOKEN):
    return ask(node, "POST", "/bootstrap", {"username": name, "password": PASSWORD}, f"Bearer {token}")


def test_first_administrator(make_cluster):
    """All nodes are asked at the same time: one answers 201, the others 409; nobody else becomes a user."""

    def prepare(node):
        node.env = {"PANTERA_BOOTSTRAP_TOKEN": TOKEN, "PANTERA_USER_PASS": ""}

    cluster = make_cluster(prepare=prepare)
    assert bootstrap(cluster.nodes[0], "eve", "6" * 64).status == 403
    with ThreadPoolExecutor(9) as pool:
        answers = list(
            pool.map(lambda i: (f"root-{i}", bootstrap(cluster.nodes[i % 3], f"root-{i}")), range(9))
        )
    assert sorted(r.status for _, r in answers) == [201] + 8 * [409]
    winner = next(name for name, r in answers if r.status == 201)
    for node in cluster.nodes:
        assert bootstrap(node, "late").status == 409
        assert ask(node, "GET", "/me", authorization=f"Bearer {TOKEN}").status == 401
        admin = Client(node).login(winner)
        assert [u["name"] for u in admin.must("GET", "/users")["items"]] == [winner]


def test_external_registry(make_node, tmp_path):
    """Members pull through it, with credentials that they do not know. What it has cached can be deleted."""
    upstream, node = make_node(), make_node()
    far, admin = upstream.admin(), node.admin()
    make_repo(far, "images")
    push_image(far, "images/app", "1.0")
    far.must("PUT", "/users/puller", {"pass": PASSWORD, "roles": ["reader"]})
    admin.must("PUT", "/users/dev", {"pass": PASSWORD})
    auth = admin.authorization
    assert ask(node, "POST", "/projects", {"name": "team"}, auth).status == 200
    assert (
        ask(node, "POST", "/projects/team/members", {"user_id": "dev", "role": "operator"}, auth).status
        == 201
    )
    dev = Client(node, "dev", PASSWORD)
    made = ask(
        node,
        "POST",
        "/projects/team/registries",
        {
            "name": "far",
            "endpoint": f"127.0.0.1:{upstream.port}",
            "auth_kind": "basic",
            "username": "puller",
            "password": PASSWORD,
        },
        dev.authorization,
    )
    assert made.status == 201, made
    image = f"docker://127.0.0.1:{node.port}/team-far/images/app:1.0"
    skopeo = Skopeo(tmp_path / "skopeo")
    skopeo.run("copy", "--src-tls-verify=false", "--src-creds", f"dev:{PASSWORD}", image, "dir:image")
    status = ask(node, "GET", "/oci/cache/status", None, dev.authorization).json()
    assert status["entries"] > 2 and status["oldest_entry_age_secs"] < 600
    done = ask(node, "POST", "/oci/cache/gc?min_age_secs=0", None, dev.authorization).json()
    assert (done["deleted_entries"], done["entries"]) == (status["entries"], 0)
    skopeo.run("copy", "--src-tls-verify=false", "--src-creds", f"dev:{PASSWORD}", image, "dir:again")


def test_a_registry_does_not_show_the_path_of_its_remote(make_bench):
    bench = make_bench()
    auth, registry = bench.admin.authorization, {"endpoint": "registry.example", "auth_kind": "anonymous"}
    remotes = [{"url": "https://registry.example/a-token"}]
    assert ask(bench.node, "POST", "/projects", {"name": "team"}, auth).status == 200
    made = ask(bench.node, "POST", "/projects/team/registries", registry | {"name": "far"}, auth)
    assert made.status == 201
    bench.admin.must("PATCH", "/repositories/team-far", {"repo": {"remotes": remotes}})

    saved = ask(bench.node, "PUT", "/projects/team/registries/team-far", registry, auth)
    assert saved.json()["endpoint"] == "registry.example"
    assert bench.admin.must("GET", "/repositories/team-far")["repo"]["remotes"][0]["url"] == remotes[0]["url"]


def test_the_cache_cleanup_follows_the_rules_of_eviction(make_bench):
    bench = make_bench()
    auth, blob = bench.admin.authorization, b"layer"
    path = f"app/blobs/sha256:{hashlib.sha256(blob).hexdigest()}"
    bench.up.files[f"v2/{path}"] = blob
    for name in "frozen", "keeping", "plain":
        bench.repository("docker-proxy", name, remotes=[{"url": bench.up.url}],
                         cache={"keep_vanished": name == "keeping"})
        bench.admin.get(f"/v2/{name}/{path}")
    bench.repository("docker", "hosted")
    for name in "frozen", "hosted":
        bench.admin.must("PUT", f"/repositories/{name}/read-only", {"reason": "frozen"})
    wait_until("three cached files",
               lambda: ask(bench.node, "GET", "/oci/cache/status", None, auth).json()["entries"] == 3)
    bench.up.files.clear()

    for route, age in itertools.product(["/oci/cache/gc", "/registry/gc"], ["1d", "-1", "1.5", ""]):
        assert ask(bench.node, "POST", f"{route}?min_age_secs={age}", None, auth).status == 400
    assert ask(bench.node, "POST", "/registry/gc", None, auth).status == 200
    assert ask(bench.node, "POST", "/oci/cache/gc", None, auth).json()["deleted_entries"] == 0
    done = ask(bench.node, "POST", "/oci/cache/gc?min_age_secs=0", None, auth).json()
    assert [done[key] for key in ("scanned_entries", "deleted_entries", "deleted_bytes")] == [2, 1, len(blob)]
    for name, status in ("frozen", 200), ("keeping", 200), ("plain", 404):
        assert bench.admin.repo("GET", f"/v2/{name}/{path}").status == status
