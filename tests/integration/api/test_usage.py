# SPDX-License-Identifier: Apache-2.0
"""The figures behind the console's home page, its table of repositories and its editor of retention rules."""
import json
from urllib.parse import quote

from browser import publish
from pantera import wait_until


def traffic(client, period="24h"):
    data = client.must("GET", f"/dashboard/traffic?period={period}")["data"]
    return {key: sum(d[key] for d in data) for key in ("requests", "cache_hits", "cache_misses", "blocked")}


def overview(client):
    return {item["name"]: item for item in client.must("GET", "/dashboard/repositories")["items"]}


def proxy_of(admin, name, url, token):
    admin.must("PUT", f"/repositories/{name}", {"repo": {
        "type": "file-proxy", "storage": "default", "remotes": [{"url": url, "token": token}],
        "revalidation": "never"}})


def test_use_of_each_repository(make_node):
    node = make_node({"dashboard": {"interval": "100ms"}})
    admin = node.admin()
    admin.put_repo("origin")
    admin.put("/origin/a.txt", b"a" * 1000)
    token = admin.must("POST", "/auth/token/generate", {"label": "upstream"})["token"]
    origin = f"http://127.0.0.1:{node.port}/origin"
    for name, secret in (("good", token), ("bad", "wrong"), ("idle", token)):
        proxy_of(admin, name, origin, secret)
    admin.must("PUT", "/repositories/all", {"repo": {"type": "file-group", "members": ["good", "origin"]}})
    admin.put_role("two", {"good": ["read"], "all": ["read"]})
    admin.put_user("ann", roles=["two"])
    ann = admin.login("ann")
    ann.get("/good/a.txt")
    wait_until("the cached file", lambda: overview(ann)["good"]["size"] == 1000)
    for _ in range(3):
        ann.get("/good/a.txt")
    assert admin.repo("GET", "/bad/a.txt").status >= 400

    wait_until("the failure", lambda: overview(admin)["bad"]["upstream"]["state"] == "failing")
    failure = overview(admin)["bad"]["upstream"]
    assert failure["since"] <= failure["time"]
    wait_until("ann's requests", lambda: traffic(ann)["requests"] == 4)
    own = traffic(ann)
    assert own == traffic(ann, "7d") and (own["cache_misses"], own["blocked"]) == (1, 0)
    assert 1 <= own["cache_hits"] <= 3  # a request that joins the running fetch is neither hit nor miss
    assert traffic(admin)["requests"] > 4
    assert [overview(admin)[name]["upstream"]["state"] for name in ("good", "idle")] == ["ok", "unknown"]
    assert overview(ann).keys() == {"good", "all"} and overview(ann)["all"]["members"] == ["good"]
    assert ann.must("GET", "/dashboard/stats")["repo_count"] == 2
    assert overview(ann)["good"]["url"] == f"http://127.0.0.1:{node.port}/good"
    assert [r["name"] for r in ann.must("GET", "/dashboard/repositories?after=all")["items"]] == ["good"]
    assert admin.api("GET", "/dashboard/traffic?period=8d").status == 400

    proxy_of(admin, "bad", origin, token)
    wait_until("the recovery", lambda: admin.repo("GET", "/bad/a.txt").status == 200
               and overview(admin)["bad"]["upstream"]["state"] == "ok")
    disk = admin.must("GET", "/cluster")["members"][0]["disk"]
    assert 0 < disk["free"] <= disk["size"]


def test_packages_blocks_and_draft_rules(make_node):
    admin = make_node({"dashboard": {"interval": "100ms"}}).admin()
    admin.must("PUT", "/repositories/npm", {"repo": {"type": "npm", "storage": "default"}})
    for package, version in (("pad", "1.0.0"), ("pad", "2.0.0"), ("other", "1.0.0")):
        publish(admin, package, version)
    admin.put_repo("big")
    admin.put("/big/one", b"x" * 100_000)
    assert overview(admin)["npm"]["package_count"] == 2
    assert admin.must("GET", "/dashboard/stats")["top_repos"][0]["name"] == "big"

    rules = "/repositories/npm/retention?rules="
    going = admin.must("GET", rules + quote(json.dumps([{"keep_versions": 1}])))["items"]
    assert [(item["package"], item["version"]) for item in going] == [("pad", "1.0.0")]
    assert admin.must("GET", "/repositories/npm/retention")["items"] == []
    for wrong in ("nonsense", "{}", '[{"older_than":"6M"}]'):
        assert admin.api("GET", rules + quote(wrong)).status == 400, wrong
    admin.put_role("reading", {"npm": ["read"]})
    admin.put_user("ann", roles=["reading"])
    ann = admin.login("ann")
    assert ann.api("GET", rules + "[]").status == 403

    admin.must("POST", "/blocks", {"format": "npm", "package": "pad", "versions": "1.0.0", "reason": "bad"})
    assert admin.must("GET", "/dashboard/stats")["blocked_count"] == 1
    assert ann.must("GET", "/dashboard/stats")["blocked_count"] == 0
    ann.get("/npm/pad/-/pad-1.0.0.tgz", 403)
    wait_until("the blocked download", lambda: traffic(ann)["blocked"] == 1)
