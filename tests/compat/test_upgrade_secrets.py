# SPDX-License-Identifier: Apache-2.0
"""The upgrade from 0.8.0 encrypts stored URLs, and cuts off no client."""
from contextlib import closing

from backup_site import BackupSite
from listeners import LOOPBACK, listening_addresses
from osv_feeds import osv_record, osv_zip
from pantera import wait_until
from replicas import select
from secret_urls import chart_offer, echo, tables_with
from upgrades import TODAY, make_leader, replace, run_release, wait_state
from upstream import Upstream

TOKEN = "Zk3vQ9xT2mLp7RwB"


def configure(admin, up, name):
    url = f"{up.url}/{TOKEN}"
    repo = {"type": "helm-proxy", "storage": "default", "remotes": [{"url": url}],
            "cooldown": {"enabled": True, "duration": "7d"}}
    admin.must("PUT", f"/repositories/{name}", {"repo": repo})
    admin.must("PUT", f"/presets/{name}", {"format": "helm", "url": url})
    admin.must("PUT", f"/webhooks/{name}", {"url": f"{url}/hook"})
    admin.get(f"/{name}/charts/lib-1.0.0.tgz")


def assert_readable(admin, up, name):
    url = f"{up.url}/{TOKEN}"
    assert admin.must("GET", f"/repositories/{name}")["repo"]["remotes"] == [{"url": url}]
    assert admin.must("GET", f"/presets/{name}")["url"] == url
    assert admin.must("POST", f"/webhooks/{name}/test")["status"] == 404
    assert ("POST", f"{TOKEN}/hook") in [request[:2] for request in up.log]
    assert b"1.0.0" in admin.get(f"/{name}/index.yaml").body
    admin.get(f"/{name}/charts/lib-1.0.0.tgz")


def test_urls_are_encrypted_once_the_upgrade_is_finalized(make_cluster):
    nodes = old, new, other = make_cluster(prepare=lambda node: run_release(node, "0.8.0")).nodes
    with closing(Upstream()) as up:
        chart_offer(up, TOKEN)
        up.faults[f"{TOKEN}/hook"] = echo(404)
        admin = old.admin()
        configure(admin, up, "before")
        up.files[f"{TOKEN}/all.zip"] = osv_zip([osv_record("GHSA-1", "weak")])
        feeds = {"sources": [f"{up.url}/{TOKEN}/all.zip"]}
        admin.must("PUT", "/settings/advisories", feeds)
        wait_until("the feed", lambda: admin.must("GET", "/advisory-sources")["items"][0]["updated"])
        admin.must("POST", "/blocks", {"format": "npm", "package": "bad", "reason": "an event"})
        wait_until("a failed delivery", lambda: "webhook_delivery" in tables_with(old, TOKEN))
        admin.must("PUT", "/webhooks/before", {"url": f"{up.url}/{TOKEN}/hook", "enabled": False})

        replace(new, TODAY)
        make_leader(admin, new)
        configure(admin.at(new), up, "mixed")
        assert_readable(admin, up, "mixed")
        assert b"/xxx-" not in admin.get("/mixed/index.yaml").body  # 0.8.0 could not follow such a link.
        assert tables_with(new, TOKEN) >= {"repository", "setting", "webhook",
                                          "upstream", "served_entry", "advisory", "advisory_source"}

        for node in old, other:
            replace(node, TODAY)
        admin = new.admin()
        wait_state(admin, "done")
        wait_until("the rewrites", lambda: not select(new, "SELECT 1 FROM rewrite"))
        assert tables_with(new, TOKEN) == {"audit"}
        for node in nodes:
            assert_readable(admin.at(node), up, "before")
        assert up.count(f"{TOKEN}/lib-1.0.0.tgz") == 2
        [source] = admin.must("GET", "/advisory-sources")["items"]
        assert (source["followed"], source["records"], source["covers"]) == (True, 1, ["npm"])
        assert admin.must("GET", "/settings/advisories")["sources"] == feeds["sources"]

        # A cached index is fetched again although it has not changed, because it still has the token.
        admin.must("PATCH", "/repositories/before", {"repo": {"cache": {"metadata": {"ttl": "0s"}}}})
        wait_until("the new copy", lambda: TOKEN.encode() not in admin.get("/before/index.yaml").body)


def test_an_existing_node_keeps_listening_on_all_addresses(make_node):
    node = make_node(start=False)
    del node.config["host"]
    run_release(node, "0.8.0")
    before = listening_addresses(node.start())
    for hold in True, False, False:
        replace(node, TODAY, hold)
        assert listening_addresses(node) == before and LOOPBACK.isdisjoint(before)
    wait_state(node.admin(), "done")


def test_a_restore_keeps_the_addresses_and_the_urls(make_node, tmp_path):
    def new_site(release=None):
        node = make_node(config={"http_client": {"allow_upstreams": ["127.0.0.1"]}}, start=False)
        del node.config["host"]
        if release:
            run_release(node, release)
        return BackupSite(node.start(), tmp_path / "backups")

    with closing(Upstream()) as up:
        chart_offer(up, TOKEN)
        old, restored, again, keyless = new_site("0.8.0"), new_site(), new_site(), new_site()
        configure(old.admin, up, "before")
        first_backup = old.back_up()
        assert listening_addresses(restored.node) <= LOOPBACK
        restored.restore(old)
        assert listening_addresses(restored.node) == listening_addresses(old.node)
        wait_until("the rewrites", lambda: tables_with(restored.node, TOKEN) == {"audit"})

        backup = restored.back_up()
        earlier = new_site()
        earlier.restore(restored, first_backup)
        assert "'before'" not in earlier.report, earlier.report
        assert earlier.admin.must("GET", "/webhooks/before")["enabled"]

        again.restore(restored, backup)
        assert listening_addresses(again.node) == listening_addresses(old.node)
        assert_readable(again.admin, up, "before")

        keyless.cli()("backup", "restore", "backups", backup, "--without-secrets")
        admin = keyless.node.admin()
        assert admin.must("GET", "/webhooks/before")["url"] == f"{up.url}/***"
        assert "enter it again" in admin.must("POST", "/webhooks/before/test")["message"]
        configure(admin, up, "before")
        admin.must("POST", "/webhooks/before/secret", {})
        assert_readable(admin, up, "before")
