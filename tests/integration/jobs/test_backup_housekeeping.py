# SPDX-License-Identifier: Apache-2.0
"""Backups in a bucket whose rules archive objects, expire them, or refuse deletions."""
import re
import time

import pytest

from backup_site import BackupSite
from backups import check, put_storage
from deletions import delete_for_good
from fake_clock import Clock
from pantera import wait_until
from shared_folder import SharedFolder, restore
from shipping import moment, shipping_status, wait_shipped
from slow_bucket import BucketHandler, SlowBucket


class RuledHandler(BucketHandler):
    def parse_request(self):
        if not super().parse_request():
            return False
        for pattern, code in self.server.refusals.items():
            if re.match(pattern, f"{self.command} {self.target()[0]}"):
                self.answer(403, f"<Error><Code>{code}</Code></Error>".encode())
                self.wfile.flush()
                return False
        return True


class Vault(SlowBucket):
    def __init__(self):
        super().__init__()
        self.RequestHandlerClass = RuledHandler
        self.refusals = {}  # from a pattern for "METHOD key" to S3's code

    def site(self, node):
        site = BackupSite(node, f"{node.dir}/unused")
        put_storage(site.admin, "backups", self.storage())
        return site

    def matching(self, pattern):
        return {key for key in self.objects.copy() if re.search(pattern, key)}

    def bases(self):
        return self.matching(r"-base-.*\.json")


@pytest.fixture(name="vault")
def _vault():
    vault = Vault()
    yield vault
    vault.close()


def ship(site, period="7d"):
    site.admin.must("PUT", "/settings/backup", {"period": period, "storage": "backups"})
    wait_shipped(site.admin)


def test_an_archived_backup_harms_no_other(make_node, vault):
    site = vault.site(make_node())
    site.admin.put("/files/old", b"only in the archive")
    old = site.back_up()
    delete_for_good(site.admin, "/files/old")
    vault.refusals = {f"GET backups/{old}": "InvalidObjectState"}
    site.back_up()
    cli, warning = site.cli(), f"warning: backup {old} is archived"
    cli("backup", "create", "backups", "--keep", "1")
    assert warning in cli.err
    assert list(site.listed().values()) == [False, True]
    assert b"only in the archive" in vault.objects.values()
    assert "is archived" in site.verify(backup=old)["message"]
    ship(site)
    cli("backup", "restore", "backups", "--dry-run")
    assert warning in cli.err

    vault.refusals = {f"GET backups/{old}": "InvalidAccessKeyId"}
    assert site.admin.api("GET", "/backups?storage=backups").status == 503


@pytest.mark.long
def test_a_restore_warns_of_archived_backups(make_node, vault):
    site = vault.site(make_node())
    old = site.back_up()
    site.back_up()
    vault.refusals = {f"GET backups/{old}": "InvalidObjectState"}
    assert f"warning: backup {old} is archived" in vault.site(make_node()).restore(site)


def key_of(vault, data, folder):
    (key,) = (key for key in vault.matching(f"^{folder}/") if vault.objects[key] == data)
    return key


@pytest.mark.long
def test_an_archived_artifact_is_named_and_stops_no_job(make_node, vault, tmp_path):
    site = BackupSite(make_node({"storage": vault.storage(), "cache": {"bytes": 0}}), tmp_path / "backups")
    site.admin.put("/files/cold", b"cold")
    site.admin.put("/files/warm", b"warm")
    site.back_up()
    key = key_of(vault, b"cold", "blobs")
    vault.refusals = {f"GET {key}": "InvalidObjectState"}
    put_storage(site.admin, "other", {"type": "fs", "path": str(tmp_path / "other")})
    for path, order in (
        ("/check", {"repair": True}),
        ("/backups", {"storage": "other"}),
        ("/repositories/files/relocate", {"storage": "other"}),
    ):
        row = site.job(path, **order)
        assert row["state"] == "failed" and row["progress"]["lost_names"] == ["files/cold"], row
        assert f"'{key}' is archived" in " ".join(row["progress"]["warnings"])
    assert vault.objects[key] == b"cold"
    assert check(site.admin, [site.node], repair=True, backups="backups")["repaired"] == 1
    assert site.admin.get("/files/cold").body == b"cold"


@pytest.mark.long
@pytest.mark.parametrize("problem", ["archived", "damaged"])
def test_an_unusable_copy_that_stays_makes_backups_incomplete(make_node, vault, problem):
    site = vault.site(make_node())
    site.admin.put("/files/bad", b"bad")
    site.admin.put("/files/good", b"good")
    first = site.back_up()
    key = key_of(vault, b"bad", "backups")
    if problem == "archived":
        vault.refusals = {f"GET {key}": "InvalidObjectState"}
    else:
        vault.objects[key], vault.refusals = b"BAD", {"DELETE": "AccessDenied"}
    warning, row = f"'{key}' is {problem}", site.verify()
    assert row["progress"]["lost_names"] == ["files/bad"] and warning in " ".join(row["progress"]["warnings"])
    second = site.back_up(state="failed")
    assert site.listed() == {first: False, second: False}
    assert key in vault.objects
    unverified = site.job("/backups", storage="backups", verify=0)
    assert f"backup {first} is damaged" in " ".join(unverified["progress"]["warnings"])

    new = vault.site(make_node())
    said = new.restore(site, code=1)
    assert "files/bad" in said and (problem == "damaged" or warning in said)
    assert new.admin.get("/files/good").body == b"good"

    vault.refusals = {}
    assert site.verify(backup=first)["state"] == "done"
    assert site.listed()[first]


@pytest.mark.long
@pytest.mark.parametrize("period_in", ["old file", "both files", "settings"])
def test_a_restore_warns_if_the_continuous_backup_ends(make_node, tmp_path, period_in):
    folder, off = SharedFolder(make_node, tmp_path), {"backup": {"period": "0s"}}
    old = folder.shipping_site()
    if period_in == "settings":
        old.admin.must("PUT", "/settings/backup", {"period": "2h"})
    folder.write(old, "a")
    old.node.kill()
    said = restore(folder.site() if period_in == "both files" else folder.site(**off), "--keep-storages")
    assert ("the continuous backup is off" in said) == (period_in == "old file")


@pytest.mark.long
def test_refused_deletions_are_warnings(make_node, vault):
    site = vault.site(make_node())
    vault.refusals = {"DELETE": "AccessDenied"}
    site.back_up()
    cli = site.cli()
    cli("backup", "create", "backups", "--keep", "1")
    assert "cannot delete old backups" in cli.err
    ship(site, "1s")

    def warns():
        site.admin.put(f"/files/{moment()}", b"x")
        return shipping_status(site.admin)["warnings"]
    wait_until("a warning", warns)
    time.sleep(5)
    before = vault.bases()
    time.sleep(10)
    assert len(vault.bases() - before) <= 1
    assert "shipping" in cli("backup", "status")
    assert "AccessDenied" in cli.err


@pytest.mark.long
def test_an_idle_cluster_repairs_its_backup(make_node):
    """Each part vanishes at a node of its own, so that all wait for the same minute."""
    vaults = {part: Vault() for part in ("-base-", r"\.line", "log/.*/")}
    sites = [vault.site(make_node()) for vault in vaults.values()]
    for site in sites:
        ship(site)
        site.admin.put("/files/a", b"a")
    time.sleep(130)  # A review has followed the last change.
    before = {base for vault in vaults.values() for base in vault.bases()}
    assert len(before) == len(vaults)
    for part, vault in vaults.items():
        for key in vault.matching(part):
            del vault.objects[key]
    wait_until("new bases", lambda: all(vault.bases() - before for vault in vaults.values()), 90)
    for site, vault in zip(sites, vaults.values(), strict=True):
        wait_shipped(site.admin)
        site.cli()("backup", "restore", "backups", "--dry-run")
        vault.close()


@pytest.mark.long
def test_an_idle_cluster_renews_its_base_daily(make_node, vault, tmp_path):
    clock = Clock(tmp_path)
    ship(vault.site(make_node(env=clock.env)))
    clock.set("+25h")
    wait_until("a second base", lambda: len(vault.bases()) == 2)
    time.sleep(5)
    assert len(vault.bases()) == 2
