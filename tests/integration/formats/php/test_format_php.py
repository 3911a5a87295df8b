# SPDX-License-Identifier: Apache-2.0
"""PHP packages, with Composer as their client."""
import json
import subprocess

import pytest

from pantera import PASSWORD, Client, Node, import_file
from php_kit import Composer, metadata, package


def put_repo(client, name="php", suffix="", **keys):
    if suffix != "-group":
        keys["storage"] = "default"
    client.must("PUT", f"/repositories/{name}", {"repo": {"type": f"php{suffix}", **keys}})


def publish(client, name, version, repo="php", **keys):
    r = client.repo("PUT", f"/{repo}/some.zip", package(name, version, **keys))
    assert r.status == 201, r


def test_composer_installs(make_site, tmp_path):
    """A package comes with its dependency, and searches find it."""
    site = make_site()
    admin = site.admin()
    put_repo(admin)
    publish(admin, "acme/base", "v1.0.0", folder="base-main/")
    for version in ("1.0.0", "1.1.0"):
        publish(admin, "acme/demo", version, require={"acme/base": "^1"})
    composer = Composer(tmp_path / "app", site.port, "php", "admin", PASSWORD)
    assert composer.install(**{"acme/demo": "^1.0"}) == {"acme/demo": "1.1.0", "acme/base": "v1.0.0"}
    shown = subprocess.run(["php", "-r", 'require "vendor/autoload.php"; echo Acme\\Demo\\A::V;'],
                           cwd=composer.folder, capture_output=True, check=True).stdout
    assert shown == b"1.1.0"
    assert "acme/demo" in composer.run("search", "demo")
    assert admin.must("GET", "/search?q=acme/demo")["total"]
    composer.run("update", "--no-progress")  # asks whether the metadata has changed, and any node knows
    assert '"/php/p2/acme/demo.json","http.response.status_code":304' in site.log()
    publish(admin, "acme/demo", "1.2.0")
    assert composer.install(**{"acme/demo": "^1.0"}) == {"acme/demo": "1.2.0"}
    path = metadata(admin, "acme/demo")[-1]["dist"]["url"].split(str(site.port))[-1].split("/php/")[-1]
    assert admin.repo("DELETE", f"/php/{path}").status == 204
    assert composer.install(**{"acme/demo": "^1.0"})["acme/demo"] == "1.1.0"
    r = admin.repo("PUT", "/php/some.zip", package("acme/demo", "1.1.0"))
    assert r.status == 409, r


@pytest.mark.long
def test_proxy_group_and_cooldown(make_site, tmp_path):
    site = make_site()
    admin = site.admin()
    token = admin.must("POST", "/auth/token/generate", {"label": "php"})["token"]
    put_repo(admin, "ours")
    put_repo(admin, "theirs")
    remotes = [{"url": f"http://127.0.0.1:{site.port}/theirs", "token": token}]
    cache = {"metadata": {"ttl": "0s"}}
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache)
    put_repo(admin, "all", "-group", members=["ours", "proxy"])
    publish(admin, "acme/base", "1.0.0", "theirs")
    publish(admin, "acme/demo", "1.0.0", "ours", require={"acme/base": "^1"})
    composer = Composer(tmp_path / "all", site.port, "all", "admin", PASSWORD)
    assert composer.install(**{"acme/demo": "^1"}) == {"acme/demo": "1.0.0", "acme/base": "1.0.0"}
    assert admin.repo("GET", "/proxy/search.json?q=base").json()["total"] == 1

    import_file(admin, "php", "theirs/any/name.zip", package("acme/old", "1.0.0"), 1577934245000)
    import_file(admin, "php", "theirs/any/name.zip", package("acme/old", "1.1.0"))
    put_repo(admin, "proxy", "-proxy", remotes=remotes, cache=cache, cooldown={"duration": "P7D"})
    assert composer.install(**{"acme/old": "^1"}) == {"acme/old": "1.0.0"}
    refused = composer.install(ok=False, **{"acme/old": "1.1.0"})
    assert "1.1.0" in refused
    direct = Composer(tmp_path / "proxy", site.port, "proxy", "admin", PASSWORD)
    assert direct.install(**{"acme/old": "^1"}) == {"acme/old": "1.0.0"}


def test_composer_shows_why_it_may_not_read(make_site, tmp_path):
    site = make_site()
    admin = site.admin()
    put_repo(admin)
    publish(admin, "acme/demo", "1.0.0")
    admin.put_role("elsewhere", {"php": ["write"]})
    admin.put_user("writer", roles=["elsewhere"])
    composer = Composer(tmp_path / "app", site.port, "php", "writer", PASSWORD)
    out = composer.install(ok=False, **{"acme/demo": "*"})
    assert "403" in out and "read" in out, out
    r = Client(site, "writer", PASSWORD).repo("DELETE", "/php/acme/demo/1.0.0/demo-1.0.0.zip")
    assert r.status == 403 and b"delete" in r.body


@pytest.fixture(name="admin", scope="module")
def _admin(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node.admin()
    node.stop()


@pytest.mark.parametrize("data, query, reason", [
    (package("acme/demo"), "", "has no version"),
    (package("Acme/demo", "1.0.0"), "", "not a valid package name"),
    (package("demo", "1.0.0"), "", "not a valid package name"),
    (package("acme/demo", "one"), "", "not a valid Composer version"),
    (package("acme/demo"), "?version=dev-a/../b", "not a valid Composer version"),
    (b"nothing", "", "not a readable archive"),
])
def test_bad_archives_are_refused_with_the_reason(admin, data, query, reason):
    put_repo(admin, "bad")
    r = admin.repo("PUT", f"/bad/x.zip{query}", data)
    assert r.status == 400 and reason in r.body.decode(), r


def test_versions_come_from_the_request_or_the_name(admin):
    """Tags usually name a version, so composer.json has none."""
    put_repo(admin, "named")
    for path in ("x.zip?version=v1.0", "demo-1.1.zip", "acme-demo-1.2.zip"):
        assert admin.repo("PUT", f"/named/{path}", package("acme/demo")).status == 201
    assert [v["version"] for v in metadata(admin, "acme/demo", "named")] == ["v1.0", "1.1", "1.2"]
    assert metadata(admin, "acme/demo", "named")[0]["version_normalized"] == "1.0.0.0"
    assert admin.repo("PUT", "/named/x.zip?version=1.0.0", package("acme/demo", "x")).status == 409


def test_development_versions_move(admin):
    """They have an index of their own, and lock files find the old archive."""
    put_repo(admin, "dev")
    publish(admin, "acme/demo", "dev-main", "dev")
    old, = metadata(admin, "acme/demo~dev", "dev")
    publish(admin, "acme/demo", "dev-main", "dev", type="library")
    new, = metadata(admin, "acme/demo~dev", "dev")
    assert new["dist"]["url"] != old["dist"]["url"] and metadata(admin, "acme/demo", "dev") == []
    for version in (old, new):
        assert admin.repo("GET", "/dev/" + version["dist"]["url"].split("/dev/")[1]).status == 200


def test_a_package_can_be_elsewhere(admin):
    """A composer.json alone, with the URL of its archive."""
    put_repo(admin, "text")
    composer = {"name": "acme/far", "dist": {"type": "zip", "url": "https://elsewhere.example/far.zip"}}
    for _ in range(2):
        assert admin.repo("PUT", "/text/?version=1.0.0", json.dumps(composer)).status == 201
    assert metadata(admin, "acme/far", "text")[0]["dist"] == composer["dist"]
    composer["dist"]["url"] = "https://other.example/far.zip"
    assert admin.repo("PUT", "/text/?version=1.0.0", json.dumps(composer)).status == 409
