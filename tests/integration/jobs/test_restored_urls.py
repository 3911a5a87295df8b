# SPDX-License-Identifier: Apache-2.0
"""A restore compares encrypted URLs by what they say, and a proxy that has lost its URL is down."""
from contextlib import closing
from pathlib import Path

from backup_site import BackupSite
from pantera import wait_until
from replicas import select
from upstream import Upstream

HOST = "https://upstream.invalid"


def put_proxy(site, name, *paths):
    remotes = [{"url": f"{HOST}/{path}"} for path in paths]
    repo = {"type": "file-proxy", "storage": "default", "remotes": remotes}
    site.admin.must("PUT", f"/repositories/{name}?probe=false", {"repo": repo})


def test_only_changed_urls_are_reported_after_a_key_rotation(make_node, tmp_path):
    first, new = (BackupSite(make_node(), tmp_path / "backups") for _ in range(2))
    for name in "kept", "replaced", "removed":
        put_proxy(first, name, "one", "two")
    for name in "same", "moved":
        first.admin.must("PUT", f"/webhooks/{name}", {"url": "http://127.0.0.1:9/one"})
    backup = first.back_up()
    url_query = "SELECT url FROM webhook WHERE name = 'same'"
    stored = select(first.node, url_query)
    put_proxy(first, "replaced", "one", "three")
    put_proxy(first, "removed", "one")
    first.admin.must("PUT", "/webhooks/moved", {"url": "http://127.0.0.1:9/two"})
    first.admin.must("POST", "/webhooks/same/secret", {})
    first.admin.must("POST", "/cluster/rotate-key")
    wait_until("the rotation", lambda: select(first.node, url_query) != stored)
    first.back_up()

    damaged = Path(tmp_path, "damaged.key")
    wrong_keys = [f"{line[:8]} {'0' * 64}\n" for line in first.key().splitlines()]
    damaged.write_text("".join(wrong_keys), encoding="ascii")
    said = new.cli()("backup", "restore", "backups", backup, "--key-file", str(damaged), "--dry-run")
    assert "an upstream was removed from 'replaced'" in said  # although the masks are the same
    new.restore(first, backup)
    for name in "replaced", "removed":
        assert f"an upstream was removed from '{name}'" in new.report
    assert "'kept'" not in new.report and "'same'" not in new.report, new.report
    assert new.admin.must("GET", "/webhooks/same")["enabled"]
    assert not new.admin.must("GET", "/webhooks/moved")["enabled"]
    has_old_secret = "SELECT 1 FROM webhook WHERE name = 'same' AND old_secret NOT NULL"
    assert select(new.node, has_old_secret)


def upstream_state(site, name):
    items = site.admin.must("GET", "/dashboard/repositories")["items"]
    return next(item["upstream"]["state"] for item in items if item["name"] == name)


def test_a_proxy_that_has_lost_its_url_is_down(make_node, tmp_path):
    config = {"dashboard": {"interval": "100ms"}}
    first, new = (BackupSite(make_node(config=config), tmp_path / "backups") for _ in range(2))
    path = "com/corp/lib/1/lib-1.txt"
    with closing(Upstream()) as corp, closing(Upstream()) as public:
        corp.files[f"corp/{path}"], public.files[path] = b"ours", b"a stranger's"
        keys = {"remotes": [{"url": f"{corp.url}/corp"}], "private": True}
        first.put_repository("corp", "maven-proxy", **keys)
        first.put_repository("public", "maven-proxy", remotes=[{"url": public.url}])
        first.put_repository("linked", "php-proxy", remotes=[{"url": f"{corp.url}/php"}])
        group = {"type": "maven-group", "members": ["corp", "public"]}
        first.admin.must("PUT", "/repositories/all", {"repo": group})
        first.back_up()

        cli = new.cli()
        said = cli("backup", "restore", "backups", "--without-secrets") + cli.err
        assert "the proxy 'corp' is down" in said and "'public'" not in said, said
        new.sign_in()
        new.admin.get(f"/corp/{path}", 502)
        new.admin.get("/linked/p2/corp/lib.json", 502)
        new.admin.get(f"/all/{path}", 502)
        wait_until("the report", lambda: upstream_state(new, "corp") == "failing")
        new.put_repository("corp", "maven-proxy", **keys)
        assert new.admin.get(f"/all/{path}").body == b"ours"
