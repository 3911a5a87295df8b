# SPDX-License-Identifier: Apache-2.0
"""A provider's error is reported as a storage failure, in the provider's own words."""
import os
from contextlib import closing

import pytest

from backup_site import QUICK_GC
from deletions import keep_nothing
from failing_bucket import FailingBucket
from pantera import Client, figure_of, wait_until

REASON = "Provided scope(s) are not authorized"


@pytest.fixture(name="bucket")
def _bucket():
    with closing(FailingBucket()) as bucket:
        yield bucket


@pytest.fixture(name="admin")
def _admin(make_node, bucket):
    storage = bucket.storage() | {"http": {"retry-timeout": 1000}}
    admin = make_node(QUICK_GC | {"storage": storage}).admin()
    admin.put_repo("files")
    keep_nothing(admin, "files")
    return admin


def blobs(bucket):
    return {key for key in bucket.objects.copy() if key.startswith("blobs/")}


def collector_error(admin):
    rows = admin.must("GET", "/periodic-work")["items"]
    return next(row["last_error"] for row in rows if row["name"] == "garbage")


@pytest.mark.parametrize("size", [10, 9 << 20])
def test_no_status_of_a_rejected_write_reaches_the_client(admin, bucket, size):
    rejections = [(412, "ConditionNotMet"), (409, "BlobOperationNotSupported"), (404, "NoSuchKey"),
                  (401, "Unauthorized"), (403, "AccessDenied"), (405, "MethodNotAllowed"),
                  (416, "InvalidRange")]
    for status, code in rejections:
        bucket.rejections["PUT"] = status, code, f"<Message>{REASON}</Message>"
        response = admin.repo("PUT", "/files/new", os.urandom(size))
        assert response.status == 503 and f"{status} {code}: {REASON}" in response.body.decode(), response
        assert figure_of(admin, "pantera_store_failing") == 1


@pytest.mark.parametrize("count", [10, pytest.param(1100, marks=pytest.mark.long)])
def test_the_collector_steps_over_protected_objects(admin, bucket, count):
    for number in range(count):
        admin.put(f"/files/old/{number}", b"old %d" % number)
    protected = blobs(bucket)
    bucket.rejection_of = lambda r: (
        r.command == "DELETE" and r.target()[0] in protected and (409, "SnapshotsPresent"))
    for number in range(20):
        admin.put(f"/files/new/{number}", b"new %d" % number)
    for folder in ("old", "new"):  # File by file, the collector would have time to back off for minutes.
        admin.must("DELETE", "/repositories/files/packages", {"path": folder})
    wait_until("the other objects are deleted", lambda: blobs(bucket) == protected, 90)

    message = wait_until("the collector's error", lambda: collector_error(admin))
    assert "SnapshotsPresent" in message and any(key in message for key in protected)
    protected.clear()
    wait_until("all objects are deleted", lambda: not blobs(bucket), 180)


@pytest.mark.parametrize("element", ["Details", "AuthenticationErrorDetail"])
def test_the_storage_test_shows_the_reason_before_its_advice(admin, bucket, element):
    body = f"<Message>{'The request was denied. ' * 20}</Message><{element}>{REASON}</{element}>"
    bucket.rejections["PUT"] = 403, "AccessDenied", body
    warning = admin.must("PUT", "/storages/second", bucket.storage() | {"prefix": "second"})["warnings"][0]
    assert warning.index(REASON) < warning.index("s3:PutObject")


def test_the_storage_test_waits_for_a_limit_per_object(admin, bucket):
    limits = [(429, "SlowDown")]
    bucket.rejection_of = lambda r: r.command == "DELETE" and "/tests/" in r.path and limits and limits.pop()
    saved = admin.must("PUT", "/storages/second", bucket.storage() | {"prefix": "second"})
    assert not (saved or {}).get("warnings") and not limits


def test_anonymous_clients_do_not_see_the_explanation(admin, bucket):
    admin.put_role("anonymous", {"files": ["read"]})
    admin.must("POST", "/roles/anonymous/enable")
    admin.put("/files/a", b"a")
    bucket.rejections["GET"] = 403, "AccessDenied", f"<Message>{REASON}</Message>"
    assert REASON in admin.get("/files/a", 503).body.decode()
    assert REASON not in Client(admin.node).get("/files/a", 503).body.decode()


def test_the_collector_gives_up_early_during_an_outage(admin, bucket):
    tried = set()

    def slow_down(request):
        if request.command != "DELETE" or not request.target()[0].startswith("blobs/"):
            return None
        tried.add(request.target()[0])
        return 503, "SlowDown"

    for number in range(100):
        admin.put(f"/files/{number}", b"%d" % number)
    bucket.rejection_of = slow_down
    admin.must("DELETE", "/repositories/files")
    assert "SlowDown" in wait_until("the collector's error", lambda: collector_error(admin), 90)
    assert len(tried) < 100
