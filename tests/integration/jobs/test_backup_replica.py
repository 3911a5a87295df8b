# SPDX-License-Identifier: Apache-2.0
"""A backup's copy of the replica: it is inspected, does not hold the WAL, and may name evicted files."""
import hashlib
import json
import os
import sqlite3
from contextlib import closing

import pytest

from backup_site import BackupSite, objects
from backups import put_storage, wait_job
from failing_bucket import FailingBucket
from pantera import figure_of, wait_until
from upstream import Upstream


@pytest.fixture
def make_site(make_node, tmp_path):
    return lambda: BackupSite(make_node(), tmp_path / "backups")


def zero_root_page(path, table):
    with closing(sqlite3.connect(path)) as db:
        number, size = db.execute("SELECT rootpage, page_size FROM sqlite_master, pragma_page_size "
                                  "WHERE name = ?", (table,)).fetchone()
    with open(path, "r+b") as f:
        os.pwrite(f.fileno(), bytes(size), (number - 1) * size)


def test_a_damaged_replica_gives_no_backup_and_prunes_none(make_site):
    site = make_site()
    good = site.back_up()
    site.node.stop()
    zero_root_page(f"{site.node.data}/replica.db", "property")
    site.node.start()
    site.sign_in()
    row = site.job("/backups", storage="backups", keep=1)
    assert row["state"] == "failed"
    assert "the replica is damaged" in row["message"]
    assert site.listed() == {good: True}


def test_verify_and_restore_find_damage_that_the_digest_covers(make_site):
    """Earlier releases made such backups."""
    site = make_site()
    site.admin.put("/files/a", b"a")
    name = site.back_up()
    copy, manifest = (site.backups / "backups" / f"{name}.{suffix}" for suffix in ("db", "json"))
    zero_root_page(copy, "blob")
    content = json.loads(manifest.read_text())
    content["db"]["sha256"] = hashlib.sha256(copy.read_bytes()).hexdigest()
    manifest.write_text(json.dumps(content))
    new = make_site()
    assert "the replica is damaged" in new.restore(site, code=1)
    new.admin.put("/files/b", b"b")
    assert "the replica is damaged" in site.verify()["message"]
    assert site.listed() == {name: False}


@pytest.mark.long
def test_a_missing_copy_of_a_proxy_is_no_loss(make_site):
    site = make_site()
    with closing(Upstream()) as up:
        up.files.update({"evicted": b"evicted", "shared": b"shared"})
        site.put_repository("p", "file-proxy", remotes=[{"url": up.url}])
        assert [site.admin.repo("HEAD", f"/p/{path}").status for path in up.files] == [200, 200]
        site.admin.put("/files/shared", b"shared")
        site.back_up(metadata_only=True)
        site.node.kill()
        new = make_site()
        new.restore(site, "--keep-storages")
        objects(site.node.data, b"evicted")[0].unlink()
        new.back_up()
        assert new.verify()["progress"]["left_to_upstream"] == 1
        assert all(new.listed().values())
        assert new.admin.repo("GET", "/p/evicted").body == b"evicted"
        for path in objects(site.node.data, b"shared") + objects(site.backups, b"shared"):
            path.unlink()
        new.back_up("failed")


@pytest.mark.parametrize("has_room", [True, pytest.param(False, marks=pytest.mark.long)])
def test_the_wal_does_not_wait_for_the_upload(make_node, small_disk, has_room):
    """Without room for a second copy it does, and shrinks afterwards."""
    volume = small_disk(300)
    node = make_node({"home": f"{volume}/data"})
    admin, replica = node.admin(), f"{volume}/data/replica.db"
    with closing(FailingBucket()) as store, open(f"{volume}/filler", "wb") as filler:
        put_storage(admin, "backups", {**store.storage(), "http": {"retry-timeout": 600000}})
        os.posix_fallocate(filler.fileno(), 0, 1 if has_room else 150 << 20)
        free = 'pantera_disk_free_bytes{volume="home"}'
        wait_until("the measurement", lambda: has_room or figure_of(admin, free) < 128 << 20)
        with store.outage("frozen", only=".db"):
            job = admin.must("POST", "/backups", {"storage": "backups"}, status=(202,))
            wait_until("the upload", lambda: store.failed)
            filler.truncate(0)
            changed = os.stat(replica).st_mtime_ns
            admin.put("/files/a", b"a")
            if has_room:
                wait_until("a checkpoint", lambda: os.stat(replica).st_mtime_ns != changed)
            else:
                while os.path.getsize(f"{replica}-wal") < 36 << 20:
                    admin.put(f"/files/{os.urandom(8).hex()}", os.urandom(8))
                wait_until("the metric", lambda: figure_of(admin, "pantera_replica_bytes") > 36 << 20)
        assert wait_job([node], job["id"], admin.authorization)["state"] == "done"
        wait_until("a short WAL", lambda: figure_of(admin, "pantera_replica_bytes") < 30 << 20)
