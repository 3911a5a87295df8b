# SPDX-License-Identifier: Apache-2.0
"""Buckets that reject writes or deletions: they can be emptied, and a restore says what they have missed."""
import itertools
import os
from contextlib import closing

import pytest

from backup_site import QUICK_GC, BackupSite
from backups import put_storage
from compat_releases import RELEASES
from deletions import delete_for_good
from failing_bucket import FailingBucket
from minio import Minio
from ownership import clone_of, wait_claim, wait_renewals
from pantera import Node, figure_of, wait_until
from shared_folder import present, restore
from shipping import shipping_status, wait_shipped, wait_state

MINIO_QUOTA, CEPH_QUOTA = (400, "XMinioAdminBucketQuotaExceeded"), (403, "QuotaExceeded")
GARAGE_QUOTA = (403, "AccessDenied", "<Message>Forbidden: Object quota is reached</Message>")
UNKNOWN = (403, "AccessDenied", "<Message>not authorized to write to the bucket quota-reports</Message>")


@pytest.fixture(name="bucket")
def _bucket():
    with closing(FailingBucket()) as bucket:
        yield bucket


@pytest.fixture(name="make_site")
def _make_site(make_node, tmp_path):
    (tmp_path / "key").write_text(f"0123abcd {os.urandom(32).hex()}\n")

    def make_site(server, **backup):
        config = {**QUICK_GC, "storage": server.storage(), "backup": backup,
                  "secrets": {"key_file": str(tmp_path / "key")}}
        return BackupSite(make_node(config=config), tmp_path / "backups")
    return make_site


def put(site, *names):
    for name in names:
        site.admin.put(f"/files/{name}", name.encode())


def delete(site, name):
    assert site.admin.repo("DELETE", f"/files/{name}").status == 204


def has(bucket, name):
    return name.encode() in bucket.objects.copy().values()


def keys(bucket, part):
    return [key for key in bucket.objects.copy() if part in key]


def wait_rejections(bucket, method, count):
    def seen():
        return sum(used == method and "/owners/" in path for used, path in bucket.failed.copy())
    before = seen()
    wait_until("rejected markers", lambda: seen() >= before + count, 60)


def periodic_error(site, name):
    rows = site.admin.must("GET", "/periodic-work")["items"]
    return next(row["last_error"] or "" for row in rows if row["name"] == name)


def wait_collector_error(site, text):
    wait_until("the collector's error", lambda: text in periodic_error(site, "garbage"), 60)


def fill(site, bucket, rejection):
    """Returns when only a proof without a marker can allow deletions."""
    wait_claim(site.admin, "owned")
    bucket.rejections["PUT"] = rejection
    wait_rejections(bucket, "PUT", 2)


@pytest.mark.parametrize("rejection",
                         [MINIO_QUOTA, GARAGE_QUOTA, pytest.param(CEPH_QUOTA, marks=pytest.mark.long)])
def test_a_full_bucket_is_cleaned_up(make_site, bucket, rejection):
    site = make_site(bucket)
    put(site, "old")
    fill(site, bucket, rejection)
    assert site.admin.repo("PUT", "/files/new", b"new").status == 507
    delete(site, "old")
    wait_until("the object is deleted", lambda: not has(bucket, "old"))


def test_an_unknown_rejection_needs_the_operator(make_site, bucket):
    site = make_site(bucket)
    put(site, "old", "purged")
    fill(site, bucket, UNKNOWN)
    site.cli()("storage", "allow-deletions", "backups")
    delete_for_good(site.admin, "/files/purged")
    wait_collector_error(site, "run `pantera storage allow-deletions default`")
    assert has(bucket, "purged")
    site.cli()("storage", "allow-deletions", "default")
    wait_until("a shortage", lambda: "shortage" in str(site.admin.must("GET", "/storages")))
    delete(site, "old")
    wait_until("the objects are deleted", lambda: not has(bucket, "old") and not has(bucket, "purged"))


@pytest.mark.long
def test_the_operator_does_not_overrule_a_rival(make_site, make_node, bucket):
    site = make_site(bucket)
    put(site, "old")
    wait_claim(site.admin, "owned")
    site.cli()("storage", "allow-deletions", "default")
    clone = clone_of(site.node, make_node)
    clone.config["secrets"] = site.node.config["secrets"]
    clone.start()
    wait_claim(site.admin, "disputed")
    bucket.rejections["PUT"] = UNKNOWN
    wait_rejections(bucket, "PUT", 4)
    delete_for_good(site.admin, "/files/old")
    wait_collector_error(site, "another copy of this cluster")
    assert has(bucket, "old")


@pytest.mark.long
def test_markers_that_cannot_be_deleted_are_no_failure(make_site, bucket):
    bucket.rejections["DELETE"] = 403, "AccessDenied"
    site = make_site(bucket)
    put(site, "old")
    wait_renewals(lambda: keys(bucket, "owners/"), 8)
    assert len([path for _, path in bucket.failed if "/owners/" in path]) == 3
    assert site.node.log().count(b"cannot delete old ownership markers") == 1
    assert figure_of(site.admin, "pantera_store_errors_total{") == 0


# --- with the continuous backup in the same bucket ---

def wait_full(site):
    wait_until("the advice", lambda: "period=0" in (shipping_status(site.admin)["problem"] or ""), 60)


@pytest.mark.long
def test_a_failing_shipper_releases_only_what_the_backup_does_not_need(make_site, bucket):
    site = make_site(bucket, period="1h")
    put(site, "early", "late")
    delete_for_good(site.admin, "/files/early")
    wait_shipped(site.admin)
    fill(site, bucket, MINIO_QUOTA)
    delete(site, "late")
    wait_full(site)
    assert has(bucket, "early")

    site.cli()("settings", "set", "backup", "period=1s")
    wait_until("the object is deleted", lambda: not has(bucket, "early"))
    wait_rejections(bucket, "PUT", 4)
    site.node.kill()
    site.node.start()
    site.sign_in()
    wait_full(site)
    wait_rejections(bucket, "PUT", 4)
    assert has(bucket, "late")

    site.cli()("settings", "set", "backup", "period=0")
    wait_until("the object is deleted", lambda: not has(bucket, "late"))
    site.node.kill()
    del bucket.rejections["PUT"]
    said = restore(make_site(bucket, period="1h"), "--keep-storages", code=1)
    assert "files/late" in said and "continuous backup failed" in said


@pytest.mark.long
def test_old_bases_are_pruned_without_room_for_a_new_one(make_site, bucket):
    site = make_site(bucket, period="1s")
    bucket.rejections["DELETE"] = 403, "AccessDenied"
    for number in itertools.takewhile(lambda _: len(keys(bucket, ".json")) < 3, range(100)):
        put(site, f"file{number}")
        wait_shipped(site.admin)
    site.cli()("settings", "set", "backup", "period=1h")
    put(site, "last")
    wait_shipped(site.admin)
    fill(site, bucket, MINIO_QUOTA)
    del bucket.rejections["DELETE"]
    assert len(keys(bucket, ".json")) >= 3
    site.cli()("settings", "set", "backup", "period=1s")
    wait_until("one base", lambda: len(keys(bucket, ".json")) == 1)
    site.node.kill()
    del bucket.rejections["PUT"]
    new = make_site(bucket, period="1h")
    restore(new, "--keep-storages", code=1)
    assert present(new, "file0", "last") == ["file0", "last"]


@pytest.mark.long
@pytest.mark.parametrize("rejection", [MINIO_QUOTA, UNKNOWN])
@pytest.mark.parametrize("recovers", [False, True])
def test_a_restore_notices_a_bucket_that_rejected_all_writes(make_site, bucket, rejection, recovers):
    site = make_site(bucket, period="1h")
    put(site, "old")
    wait_shipped(site.admin)
    bucket.rejections["PUT"] = rejection
    delete(site, "old")
    wait_state(site.admin, "failing")
    wait_until("no sync flag", lambda: not keys(bucket, ".synced"))
    if recovers:
        bucket.rejections.clear()
        wait_shipped(site.admin)
    site.node.kill()
    bucket.rejections.clear()
    new = make_site(bucket, period="1h")
    said = restore(new, "--keep-storages", code=0 if recovers else 1)
    assert ("continuous backup failed" in said) != recovers
    assert present(new, "old") == ([] if recovers else ["old"])


@pytest.mark.long
def test_a_restore_notices_rejected_writes_soon_after_an_upgrade(make_site, bucket, tmp_path):
    config = {"storage": bucket.storage(), "backup": {"period": "7d"},
              "secrets": {"key_file": str(tmp_path / "key")}}
    node = Node(str(tmp_path / "old"), config=config)
    node.program = next(release for release in RELEASES if release.version == "0.5.0").program
    try:
        admin = node.start().admin()
        admin.put_user("bob")
        wait_shipped(admin)
        node.stop()
        node.program = None
        admin = node.start().admin()
        wait_until("a new base", lambda: len(keys(bucket, ".json")) == 2)
        wait_shipped(admin)
        bucket.rejections["PUT"] = MINIO_QUOTA
        admin.must("DELETE", "/users/bob")
        wait_until("no sync flag", lambda: not keys(bucket, ".synced"))
    finally:
        node.kill()
    bucket.rejections.clear()
    assert "continuous backup failed" in restore(make_site(bucket, period="7d"), "--keep-storages", code=1)


@pytest.mark.long
@pytest.mark.parametrize("is_cut_off", [False, True])
def test_a_restore_notices_that_only_the_logs_bucket_was_out_of_reach(make_site, bucket, is_cut_off):
    with closing(FailingBucket()) as log:
        site = make_site(bucket)
        put(site, "old")
        put_storage(site.admin, "log", log.storage())
        site.admin.must("PUT", "/settings/backup", {"period": "1h", "storage": "log"})
        wait_shipped(site.admin)
        if is_cut_off:
            log.rejections = dict.fromkeys(["GET", "PUT", "DELETE"], (403, "SignatureDoesNotMatch"))
        put(site, "new")
        wait_renewals(lambda: keys(bucket, "owners/"), 16)
        site.node.kill()
        log.rejections = {}
        new = make_site(bucket)
        put_storage(new.admin, "log", log.storage())
        said = restore(new, "--keep-storages", storage="log", code=1 if is_cut_off else 0)
        assert ("continuous backup failed" in said) == is_cut_off
        assert "the cluster last wrote to this storage at" in said


# --- a real MinIO ---

@pytest.mark.long
@pytest.mark.parametrize("period", ["0s", "7d"])
def test_minio_over_its_quota(make_site, tmp_path, period):
    """MinIO measures a bucket only now and then, so uploads go past the quota before it rejects them."""
    def upload(name, size=1 << 20):
        return site.admin.repo("PUT", f"/files/{name}", os.urandom(size)).status

    with closing(Minio(tmp_path / "minio")) as minio:
        minio.make_bucket(quota="8MiB")
        site = make_site(minio, period=period)
        put(site, "kept")
        stored = list(itertools.takewhile(lambda name: upload(name) == 201, range(24)))
        wait_until("a full bucket", lambda: "Quota" in periodic_error(site, "storage_markers"), 300, 1)
        assert [upload("small"), upload("in-parts", 40 << 20)] == [507, 507]
        for name in stored:
            delete(site, name)
        if period != "0s":
            wait_full(site)
            site.cli()("settings", "set", "backup", "period=0")
        wait_until("room", lambda: upload("after") == 201, 300, 1)

        site.cli()("settings", "set", "backup", "period=7d")
        wait_until("a base", lambda: shipping_status(site.admin)["state"] == "shipping", 120, 1)
        wait_shipped(site.admin)
        site.node.kill()
        new = make_site(minio, period="7d")
        restore(new, "--keep-storages")
        assert present(new, "kept") and new.admin.repo("GET", "/files/after").status == 200
