# SPDX-License-Identifier: Apache-2.0
"""A node uses a bucket only if it has the storage location's data."""
import time
from contextlib import closing

import pytest

from command_line import admin_cli
from disaster_site import commands
from failing_bucket import FailingBucket
from ownership import EAGER, wait_renewals
from pantera import wait_until
from upgrades import TODAY, make_leader, replace, run_previous
from upstream import Upstream
from volumes import status_check, wait_storage_check

ADVICE = "`pantera storage adopt default`"


class Bucket(FailingBucket):
    def markers(self):
        return [key for key in self.objects.copy() if key.startswith("owners/")]

    def wait_marked(self):
        """From then on, the metadata expects a marker and the present objects."""
        wait_renewals(self.markers, 3)

    def switch_to(self, objects):
        """Returns the former objects. It happens before a listing, because a real server is gone for a while,
        and so cannot change between the leader's listing and its marker."""
        former = self.objects

        def switch(request):
            if "prefix=owners" in request.path:
                self.objects = objects

        self.rejection_of = switch
        wait_until("the switch", lambda: self.objects is objects, 60, 0.02)
        self.rejection_of = lambda request: None
        return former


@pytest.fixture(name="bucket")
def bucket_fixture():
    with closing(Bucket()) as server:
        yield server


def fill(admin, bucket):
    admin.put_repo("files")
    admin.put("/files/old", b"old")
    bucket.wait_marked()


@pytest.fixture(name="owner")
def owner_fixture(make_node, bucket):
    """A node with one file in the bucket."""
    node = make_node(EAGER | {"storage": bucket.storage()})
    fill(node.admin(), bucket)
    return node


def assert_is_down(admin):
    for response in (admin.repo("PUT", "/files/new", b"new"), admin.repo("GET", "/files/old")):
        assert response.status == 503 and ADVICE.encode() in response.body, response


def wait_works(admin, path="/files/new"):
    wait_until("an upload", lambda: admin.repo("PUT", path, path.encode()).status == 201, 60, 0.2)


@pytest.mark.parametrize("restarts", [False, True], ids=["while running", "at the start"])
def test_an_empty_bucket_is_down_until_the_real_one_is_back(owner, bucket, restarts):
    cli = admin_cli(owner)
    if restarts:
        owner.stop()
        real, bucket.objects = bucket.objects, {}
        owner.start()
    else:
        real = bucket.switch_to({})
        wait_storage_check(cli, "failing")
    admin = owner.admin()
    assert_is_down(admin)
    assert ADVICE in wait_storage_check(cli, "failing")
    cli("check", "--quick", "--repair", code=1)
    assert not bucket.objects

    bucket.objects = real
    wait_works(admin)
    assert admin.get("/files/old").body == b"old"
    cli("check", "--quick")
    assert status_check(cli, "storage")["state"] != "failing"


def test_nothing_is_missing_before_the_leader_notices(make_node, bucket):
    """Also, an upload that slips through does not make the bucket pass."""
    node = make_node({"storage": bucket.storage(), "cache": {"bytes": 0}})  # markers every five seconds
    admin = node.admin()
    with closing(Upstream()) as up:
        up.files["cached"] = b"cached"
        admin.must("PUT", "/repositories/proxy",
                   {"repo": {"type": "file-proxy", "storage": "default", "remotes": [{"url": up.url}]}})
        assert admin.get("/proxy/cached").body == b"cached"
        fill(admin, bucket)
    real, bucket.objects = bucket.objects, {}
    admin.repo("PUT", "/files/slipped", b"slipped")
    assert admin.repo("GET", "/proxy/cached").status >= 500
    assert_is_down(admin)
    node.stop()
    assert_is_down(node.start().admin())
    bucket.objects = real
    wait_works(node.admin())
    assert node.admin().get("/proxy/cached").body == b"cached"


def test_a_marker_is_not_retried_in_an_empty_bucket(owner, bucket):
    def restart(request):
        if request.command != "PUT" or "/owners/" not in request.path:
            return None
        bucket.objects, bucket.rejection_of = {}, lambda request: None
        return 503, "ServiceUnavailable"

    bucket.rejection_of = restart
    assert ADVICE in wait_storage_check(admin_cli(owner), "failing")
    assert not bucket.objects


@pytest.mark.parametrize("kept", ["owners/", "blobs/"])
def test_markers_or_objects_are_proof_enough(owner, bucket, kept):
    owner.stop()
    bucket.objects = {key: data for key, data in bucket.objects.items() if key.startswith(kept)}
    owner.start().admin().put("/files/new", b"new")


def test_a_bucket_that_refuses_listings_proves_nothing(owner, bucket):
    owner.stop()
    bucket.objects = {}
    bucket.rejection_of = lambda request: (403, "AccessDenied") if "prefix=" in request.path else None
    owner.start().admin().put("/files/new", b"new")


def test_a_lost_bucket_is_adopted_and_repaired(owner, bucket, tmp_path):
    cli, admin = admin_cli(owner), owner.admin()
    cli("storage", "put", "backups", "type=fs", f"path={tmp_path}/backups")
    cli("backup", "create", "backups")
    bucket.switch_to({})
    wait_storage_check(cli, "failing")
    admin.must("PUT", "/storages/default", bucket.storage() | {"http": {"retry-timeout": 9000}})
    assert_is_down(admin)  # Saving it again proves nothing.
    for words in commands("Losing a storage's data"):
        cli(*words)
    admin.put("/files/new", b"new")
    assert admin.get("/files/old").body == b"old"


def test_an_empty_location_moves_to_a_bucket_that_is_full_at_first(make_node, bucket):
    admin = make_node(EAGER | {"storage": bucket.storage(), "backup": {"period": "1h"}}).admin()
    bucket.wait_marked()
    with closing(Bucket()) as new:
        new.rejections["PUT"] = (507, "InsufficientStorage")
        admin.must("PUT", "/storages/default?force=true", new.storage())
        wait_until("rejected markers", lambda: sum("/owners/" in path for _, path in new.failed) > 3, 60)
        new.rejections.clear()
        fill(admin, new)


def test_a_restore_without_artifacts_accepts_its_new_bucket(make_node, bucket, tmp_path):
    def started(config):
        node = make_node(EAGER | config)
        admin_cli(node)("storage", "put", "backups", "type=fs", f"path={tmp_path}/backups")
        return node

    first = started({"storage": bucket.storage(), "backup": {"period": "1h"}})
    bucket.wait_marked()
    admin_cli(first)("backup", "create", "backups")
    first.stop()
    with closing(Bucket()) as new:
        node = started({"storage": new.storage()})
        admin_cli(node)("backup", "restore", "backups", "--key-file", f"{first.data}/cluster.key")
        fill(node.admin(), new)
        node.admin().put("/files/new", b"new")


def test_a_new_node_accepts_the_bucket_of_an_old_leader(make_cluster, bucket):
    cluster = make_cluster(bucket.storage(), EAGER, prepare=run_previous)
    old, new, _ = cluster.nodes
    admin = old.admin()
    make_leader(admin, old)
    fill(admin, bucket)
    replace(new, TODAY, hold=True)
    admin.at(new).put("/files/new", b"new")
    assert admin.get("/files/new").body == b"new"
    make_leader(admin, new)
    bucket.wait_marked()
    admin.at(new).put("/files/newer", b"newer")


def test_all_nodes_notice_and_recover(make_cluster, bucket):
    cluster = make_cluster(bucket.storage(), EAGER)
    first, second, third = cluster.nodes
    admin, cli = first.admin(), admin_cli(first)
    make_leader(admin, first)
    fill(admin, bucket)

    def all_are_down():
        wait_until("three reports", lambda: str(status_check(cli, "storage")).count(ADVICE) == 3, 60, 0.2)
        for node in cluster.nodes:
            assert_is_down(admin.at(node))
        assert not bucket.objects

    real = bucket.switch_to({})
    all_are_down()
    bucket.objects = real
    for node in cluster.nodes:
        wait_works(admin.at(node), f"/files/{node.id}")
    wait_until("the end of the reports", lambda: ADVICE not in str(status_check(cli, "storage")), 60, 0.2)

    bucket.switch_to({})
    all_are_down()
    wait_until("the adoption", lambda: admin.at(second).api("POST", "/storages/default/adopt").status == 204,
               60, 0.5)
    wait_works(admin.at(third))


def test_a_gateway_leads_one_node_to_another_bucket(make_cluster, bucket):
    """The gateway is a proxy in the node's environment."""
    with closing(Bucket()) as gateway:
        gateway.objects = bucket.objects

        def prepare(node):
            if node.id == 3:
                node.env.update(http_proxy=gateway.storage()["endpoint"], no_proxy="", NO_PROXY="")

        cluster = make_cluster(bucket.storage(), EAGER, prepare=prepare)
        first, _, third = cluster.nodes
        admin, cli = first.admin(), admin_cli(first)
        make_leader(admin, first)
        fill(admin, bucket)
        for number in range(3):  # The four oldest objects identify the bucket.
            admin.put(f"/files/{number}", b"%d" % number)
        gateway.reads.clear()
        time.sleep(8)  # No event shows that an idle node sends nothing but its probes.
        assert set(gateway.reads) == {"tests/health"}

        gateway.objects = {}
        admin.at(third).put("/files/slipped", b"slipped")
        assert "on node 3" in wait_storage_check(cli, "failing")
        assert_is_down(admin.at(third))
        admin_cli(third)("storage", "adopt", "default", code=1)
        wait_until("node 3 stands aside", lambda: not third.is_ready(), 60)
        assert not gateway.markers()
        admin.put("/files/other", b"other")

        gateway.objects = bucket.objects
        third.wait_ready(60)
        admin.at(third).put("/files/new", b"new")
        assert admin.get("/files/new").body == b"new"
