# SPDX-License-Identifier: Apache-2.0
"""A storage with the only copy of a file cannot be deleted, and lists of storages show what each holds."""
import json

import pytest

from backup_site import BackupSite
from pantera import wait_until
from slow_bucket import SlowBucket
from upgrades import TODAY, replace, run_release


@pytest.fixture(name="site")
def _site(make_node, tmp_path):
    return BackupSite(make_node(), tmp_path / "backups")


def folder(site, name):
    return {"type": "fs", "path": f"{site.node.dir}/{name}"}


def usage(site, scope=""):
    return {s["name"]: (s.get("files"), s.get("bytes")) for s in site.admin.must("GET", f"{scope}/storages")}


def leave_a_file(site, name, scope=""):
    """Leaves a file of the repository `name` in the storage `name`. Returns the answer to the switch."""
    site.put_repository(name, "file")
    site.admin.must("PUT", f"{scope}/storages/{name}", folder(site, name))
    site.put_repository(name, "file", storage=name)
    site.admin.put(f"/{name}/dir/a", b"12345")
    repo = {"type": "file", "storage": "default", "keep_deleted": "7d"}
    return site.admin.api("PUT", f"/repositories/{name}", {"repo": repo})


def assert_refused(site, name, scope=""):
    answer = site.admin.api("DELETE", f"{scope}/storages/{name}")
    assert answer.status == 409
    assert f"pantera repo relocate {name} " in answer.body.decode()


def assert_dispensable_files_do_not_count(site):
    leave_a_file(site, "gone")
    site.admin.must("DELETE", "/repositories/gone")
    site.admin.must("DELETE", "/storages/gone")
    upstream = SlowBucket()
    upstream.objects["a"] = b"cached"
    remotes = [{"url": f"http://127.0.0.1:{upstream.server_port}/bucket"}]
    site.admin.must("PUT", "/storages/cache", folder(site, "cache"))
    site.put_repository("proxy", "file-proxy", storage="cache", remotes=remotes)
    assert site.admin.get("/proxy/a").body == b"cached"
    wait_until("the cached file",
               lambda: site.admin.api("GET", "/repositories/proxy/artifact?path=a").status == 200)
    site.put_repository("proxy", "file-proxy", remotes=remotes)
    site.admin.must("DELETE", "/storages/cache")
    upstream.close()


@pytest.mark.parametrize(("scope", "deleted"), [("", None), ("", "dir"), ("/repositories/old", "dir/a")])
def test_a_storage_stays_until_its_files_have_moved(site, scope, deleted):
    switched = leave_a_file(site, "old", scope)
    if deleted:
        assert site.admin.api("DELETE", "/repositories/old/packages", {"path": deleted}).status == 204
    assert_refused(site, "old", scope)
    assert "pantera repo relocate old default" in f"{switched.headers} {switched.body}"
    assert usage(site, scope)["old"] == (1, 5)
    cli = site.cli()
    cli("repo", "relocate", "old", "default")
    assert usage(site, scope)["old"] == (0, 0)
    assert ["default", "1", "5"] in [line.split()[:3] for line in cli("storage", "list").splitlines()]
    site.admin.must("DELETE", f"{scope}/storages/old")


def test_caches_and_deleted_repositories_keep_no_storage(site):
    assert_dispensable_files_do_not_count(site)


def test_pruning_names_the_way_out(site, tmp_path):
    cli, path = site.cli(), tmp_path / "config.json"

    def apply(name, *options):
        path.write_text(json.dumps({"source": "team", "storages": {name: folder(site, name)},
                                    "repositories": {"libs": {"type": "file", "storage": name}}}))
        process = cli.start("config", "apply", "-f", str(path), *options)
        return process.communicate()[1], process.returncode

    assert apply("old")[1] == 0
    site.admin.put("/libs/a", b"a")
    said, code = apply("new", "--prune")
    assert code == 2
    assert "only copy" in said
    assert "repo relocate libs new" in apply("new")[0]
    cli("repo", "relocate", "libs", "new")
    assert apply("new", "--prune")[1] == 0
    assert "old" not in usage(site)


@pytest.mark.long
def test_an_upgrade_brings_hidden_storages_back(make_node, tmp_path):
    node = make_node(start=False)
    run_release(node, "0.4.0")
    node.start()
    site = BackupSite(node, tmp_path / "backups")
    leave_a_file(site, "hidden")
    site.admin.must("DELETE", "/storages/hidden")
    leave_a_file(site, "own", "/repositories/own")
    site.admin.must("DELETE", "/repositories/own/storages/own")

    replace(node, TODAY)
    site.sign_in()
    wait_until("the hidden storage", lambda: usage(site).get("hidden") == (1, 5))
    assert usage(site, "/repositories/own") == {"own": (1, 5)}
    assert set(usage(site)) == {"default", "backups", "hidden"}
