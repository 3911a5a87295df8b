# SPDX-License-Identifier: Apache-2.0
"""Markers decide who deletes in a storage: clones, strangers and takeovers."""
import shutil
import time

import pytest

from backup_site import QUICK_GC, BackupSite, objects
from deletions import delete_for_good
from ownership import collector_error, start_superseded
from panguard import ask
from pantera import figure_of, wait_until
from shared_folder import SharedFolder, claims, present, restore
from shipping import shipping_status, wait_shipped, wait_state
from webhook_receiver import Receiver

NO_LOG = {"backup": {"period": "0s"}}


@pytest.fixture(name="place")
def _place(make_node, tmp_path):
    return SharedFolder(make_node, tmp_path)


def snapshot(place, site, **config):
    """A stopped node with a copy of the site's volume."""
    wait_until("a marker", lambda: claims(site) == {"owned"})
    node = place.make_node(config=place.config | config | {"rehearsal": True}, start=False)
    site.node.pause()
    shutil.copytree(site.node.data, node.data)
    site.node.resume()
    return node


def wait_claims(site, state):
    wait_until(f"the state {state}", lambda: claims(site) == {state})


def test_a_clone_is_silent_and_both_stop_deleting_until_one_takes_over(place):
    with Receiver() as receiver:
        first = place.site(**NO_LOG, http_client={"allow_upstreams": ["127.0.0.1"]})
        first.cli()("webhook", "put", "ci", receiver.url)
        for name in "ab":
            first.admin.put(f"/files/{name}", name.encode())
        own_backup = first.back_up()
        node = snapshot(place, first, **NO_LOG, http_client=first.node.config["http_client"],
                        mail={"url": f"smtp://127.0.0.1:{receiver.server_port}", "from": "p@example.org"})
        first.admin.put("/files/later", b"later")
        clone = BackupSite(node.start(), first.backups)
        clone.admin.put("/files/of-clone", b"of-clone")
        for site, name in ((clone, "a"), (first, "b")):
            wait_claims(site, "disputed")
            delete_for_good(site.admin, f"/files/{name}")
            wait_until("the collector's refusal", lambda s=site: "take-over" in collector_error(s.admin))
            assert figure_of(site.admin, "pantera_storages_disputed") == 2
            assert figure_of(site.admin, "pantera_copy") == (site is clone)
        assert "take-over" in first.job("/check", delete_surplus=True)["message"]
        assert present(first, "a", "later") == ["a", "later"] and present(clone, "b")
        clone.back_up(keep=1)
        assert own_backup in first.listed()
        assert b"is a copy" in ask(clone.admin, "POST", "/auth/forgot-password", {"email": "a@b.org"}).body

        clone.cli()("backup", "take-over", code=1)
        first.cli()("backup", "take-over")
        wait_claims(clone, "yielded")
        first.collect_garbage()
        assert claims(first) == {"owned"} and present(first, "a", "later") == ["a", "later"]
        first.admin.put("/files/last", b"last")
        receiver.wait("last")
        assert "of-clone" not in receiver.paths()

        first.node.kill()
        clone.cli()("backup", "take-over")
        receiver.wait("of-clone")


def test_unrelated_clusters_share_a_storage_but_delete_no_surplus(place):
    sites = {name: place.site(**NO_LOG) for name in "ab"}
    for name, site in sites.items():
        site.admin.put(f"/files/{name}", name.encode())
        site.admin.put("/files/old", b"old")
        delete_for_good(site.admin, "/files/old")
    wait_until("the collectors", lambda: not objects(place.path, b"old"))
    for name, site in sites.items():
        assert "also has objects in this storage" in site.job("/check", delete_surplus=True)["message"]
        assert claims(site) == {"owned"} and present(site, name)


def test_nothing_is_deleted_without_markers(place):
    place.path.mkdir()
    (place.path / "owners").touch()
    site = place.site(**NO_LOG)
    site.admin.put("/files/old", b"old")
    delete_for_good(site.admin, "/files/old")
    wait_until("the collector's refusal", lambda: "owners/" in collector_error(site.admin))
    assert objects(place.path, b"old")
    (place.path / "owners").unlink()
    wait_until("the collector", lambda: not objects(place.path, b"old"))


@pytest.mark.long
@pytest.mark.parametrize("kind", ["clone", "restore"])
def test_a_cluster_gets_its_log_back_from_one_that_ran_while_it_was_stopped(place, kind):
    first = place.shipping_site()
    place.write(first, "a")
    first.node.stop()
    if kind == "clone":
        node = place.make_node(config=place.config, start=False)
        shutil.copytree(first.node.data, node.data)
        second = BackupSite(node.start(), first.backups)
    else:
        second = place.site()
        restore(second, "--keep-storages")
    place.write(second, "of-second")
    for admin in (start_superseded(first.node).admin(), second.admin):
        wait_state(admin, "foreign_log")
    second.node.kill()
    first.cli()("backup", "take-over")
    first.sign_in()
    place.write(first, "b")
    first.node.kill()
    new = place.site()
    restore(new, "--keep-storages")
    assert present(new, "a", "b", "of-second") == ["a", "b"]


@pytest.mark.long
def test_a_restored_copy_cannot_take_the_log_from_a_running_cluster(place, tmp_path):
    first = place.site(**NO_LOG)
    first.cli()("settings", "set", "backup", "period=1h", "storage=backups")
    first.admin.put("/files/a", b"a")
    wait_shipped(first.admin)
    copy = place.site(**NO_LOG, storage={"type": "fs", "path": str(tmp_path / "own")})
    restore(copy, storage="backups")
    copy.cli()("backup", "allow-deletions")
    copy.cli()("backup", "take-over", code=1)
    assert shipping_status(copy.admin)["copy"]
    assert len({marker.name.split("-")[2] for marker in first.backups.glob("owners/*")}) == 1
    assert claims(first) == {"owned"}
    first.node.kill()
    copy.cli()("backup", "take-over")
    wait_shipped(copy.admin)


@pytest.mark.long
def test_changes_of_leader_do_not_fail_the_markers(make_cluster):
    """Now and then, two leaders record a marker at once. The pauses vary so that a transfer meets a round."""
    cluster = make_cluster(config={**QUICK_GC, "backup": {"period": "1h"}})
    admin = cluster.node(1).admin()
    admin.put_repo("files")
    admin.put("/files/a", b"a")
    for number in range(180):
        admin.api("POST", "/cluster/transfer", {"id": number % 3 + 1})
        time.sleep(0.15 + number % 7 * 0.07)
    wait_shipped(admin)
    assert not any(b"another leader has renewed" in node.log() for node in cluster.nodes)
