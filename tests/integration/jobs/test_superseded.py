# SPDX-License-Identifier: Apache-2.0
"""A node that starts with data that the registry has left behind serves nothing until an operator chooses."""
import contextlib
import shutil

import pytest

from backup_site import BackupSite, objects
from command_line import admin_cli
from deletions import delete_for_good
from ownership import EAGER, clone_of, collector_error, is_copy, wait_claim, wait_renewals
from pantera import Client, wait_until
from slow_bucket import SlowBucket
from volumes import status_check


@pytest.fixture(name="bucket")
def bucket_fixture():
    with contextlib.closing(SlowBucket()) as bucket:
        yield bucket


def markers_of(bucket):
    return lambda: [key for key in bucket.objects.copy() if key.startswith("owners/")]


def fill(node):
    """Returns a token that can read the new file."""
    admin = node.admin()
    admin.put_repo("files")
    admin.put("/files/a", b"a")
    wait_claim(admin, "owned")
    return admin.must("POST", "/auth/token/generate", {"label": "leaked"})


def revoke(node, token, bucket):
    node.admin().must("DELETE", f"/auth/tokens/{token['id']}")
    wait_renewals(markers_of(bucket), 3)


def assert_starts_superseded(nodes, token):
    """Asks from the first moment on, because the token must not work even once."""
    def is_superseded(node):
        with contextlib.suppress(ConnectionError):
            response = Client(node, token=token["token"]).repo("GET", "/files/a")
            assert response.status == 503, response
            return b"pantera backup take-over" in response.body
        return False

    for node in nodes:
        node.start(wait=False)
    wait_until("all nodes are superseded", lambda: sum(map(is_superseded, nodes)) == len(nodes), 60, 0.005)
    for node in nodes:
        client = Client(node, token=token["token"])
        assert b"superseded" in client.repo("GET", "/.ready").body and not node.announced()
        assert client.repo("PUT", "/files/b", b"b").status == client.api("GET", "/repositories").status == 503
        assert client.repo("GET", "/.health").status == 200


def test_a_cluster_that_was_rolled_back_waits_for_a_takeover(make_cluster, bucket):
    cluster = make_cluster(bucket.storage(), EAGER)
    token = fill(cluster.node(1))
    for node in cluster.nodes:
        node.kill()
        shutil.copytree(node.data, f"{node.data}.snapshot")
    revoke(cluster.start().node(1), token, bucket)
    for node in cluster.nodes:
        node.kill()
        shutil.rmtree(node.data)
        shutil.move(f"{node.data}.snapshot", node.data)

    assert_starts_superseded(cluster.nodes, token)
    cli = admin_cli(cluster.node(2))
    check = status_check(cli, "cluster")
    assert check["state"] == "failing" and "superseded" in check["details"][0]
    cli("audit")
    cli("backup", "take-over")
    for node in cluster.nodes:
        node.wait_ready()
        assert node.admin().get("/files/a").body == b"a"


def test_a_clone_stays_superseded_while_the_original_runs(make_node, bucket):
    original = make_node(EAGER | {"storage": bucket.storage()})
    token = fill(original)
    clone = clone_of(original, make_node, is_rehearsal=False)
    revoke(original, token, bucket)
    assert_starts_superseded([clone], token)
    admin_cli(clone)("backup", "take-over", code=1)
    clone.kill()
    assert_starts_superseded([clone], token)

    original.kill()
    assert original.start().admin().get("/files/a").body == b"a"
    clone.stop()
    clone.env["PANTERA_REHEARSAL"] = "true"
    assert clone.start().admin().get("/files/a").body == b"a"


def test_a_takeover_supersedes_an_original_that_shares_only_its_backups(make_node, tmp_path):
    original, new = (BackupSite(make_node(EAGER), tmp_path / "backups") for _ in range(2))
    token = fill(original.node)
    original.back_up()
    original.node.kill()
    new.restore(original)
    new.cli()("backup", "allow-deletions")
    new.back_up()
    assert original.node.start().admin().get("/files/a").body == b"a"

    new.cli()("backup", "take-over")
    wait_renewals(lambda: original.backups.glob("owners/*"), 6)
    for admin in (original.node.admin(), new.admin):
        assert admin.get("/files/a").body == b"a" and not is_copy(admin)

    original.node.kill()
    new.cli()("backup", "take-over")
    assert_starts_superseded([original.node], token)
    new.node.kill()
    admin = new.node.start().admin()
    assert admin.get("/files/a").body == b"a" and not is_copy(admin)
    wait_claim(admin, "owned", storage="backups")


def test_a_rehearsal_does_not_supersede_a_stopped_original(make_node, bucket):
    original = make_node(EAGER | {"storage": bucket.storage()})
    fill(original)
    clone = clone_of(original, make_node)
    original.stop()
    clone.start()
    wait_renewals(markers_of(bucket), 2)
    assert is_copy(clone.admin())
    admin = original.start().admin()
    wait_claim(admin, "disputed")
    assert admin.get("/files/a").body == b"a" and not is_copy(admin)


def assert_collector_refuses(admin, folder):
    wait_until("the collector", lambda: "take-over" in collector_error(admin) or not objects(folder, b"a"))
    assert objects(folder, b"a")


def test_a_rehearsal_deletes_nothing_until_it_takes_over(make_node, tmp_path):
    folder = tmp_path / "volume"
    config = EAGER | {"storage": {"type": "fs", "path": str(folder)}}
    original = BackupSite(make_node(config), tmp_path / "backups")
    fill(original.node)
    original.node.stop()  # The clone inherits the last marker, and so finds no rival.
    node = make_node(config | {"rehearsal": True}, start=False)
    shutil.copytree(original.node.data, node.data)
    clone = BackupSite(node.start(), original.backups)
    delete_for_good(clone.admin, "/files/a")
    assert_collector_refuses(clone.admin, folder)
    backups = {clone.back_up(keep=1) for _ in range(2)}
    assert set(clone.listed()) == backups

    node.stop()
    node.config["rehearsal"] = False
    assert_collector_refuses(node.start().admin(), folder)

    node.stop()
    node.config["rehearsal"] = True
    admin_cli(node.start())("backup", "take-over")
    wait_until("the collector", lambda: not objects(folder, b"a"))


def test_a_storage_that_is_down_at_the_start_is_checked_when_it_is_back(make_node, tmp_path):
    folder = tmp_path / "volume"
    original = make_node(EAGER | {"storage": {"type": "fs", "path": str(folder)}})
    fill(original)
    clone = clone_of(original, make_node, is_rehearsal=False)
    wait_renewals(lambda: folder.glob("owners/*"), 3)
    original.stop()
    folder.rename(tmp_path / "away")
    clone.start().admin().must("GET", "/repositories")
    (tmp_path / "away").rename(folder)
    wait_until("it is superseded", lambda: b"superseded" in Client(clone).repo("GET", "/.ready").body)


def test_crashes_and_a_lost_bucket_do_not_stop_a_node(make_node):
    with contextlib.closing(SlowBucket()) as bucket:
        node = make_node(EAGER | {"storage": bucket.storage()})
        fill(node)
        for _ in range(3):
            wait_renewals(markers_of(bucket), 1)
            node.kill()
            assert node.start().admin().get("/files/a").body == b"a"
        node.kill()
    assert not is_copy(node.start().admin())
