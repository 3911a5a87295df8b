# SPDX-License-Identifier: Apache-2.0
"""Success means success: a backup that is listed as complete restores, and a job that lost something says so.
All nodes are single ones."""
import json
import os
import sqlite3
import subprocess
import time

import pytest

from backup_site import QUICK_GC, BackupSite, objects, spoil
from backups import put_storage, run_retention
from deletions import Deletions, delete_for_good
from drivers import FORMATS
from pantera import ROOT, figure_of, wait_until
from replicas import select


@pytest.fixture
def make_site(make_node, tmp_path):
    return lambda: BackupSite(make_node(config=QUICK_GC), tmp_path / "backups")


@pytest.fixture
def site(make_site):
    made = make_site()
    made.admin.put("/files/precious", b"precious")
    made.admin.put("/files/other", b"other")
    return made


def test_metadata_backup_has_the_indexes_of_every_format(make_site):
    """Each publication after the backup replaces an index, which the garbage collector deletes."""
    first = make_site()

    def publish(site, kind, version):
        repo, package = f"r-{kind}", kind.packages[0]
        assert kind.publish(site.admin, repo, package, version).status < 300, kind
        wait_until(f"{kind} {version}", lambda: version in kind.versions(site.admin, repo, package))

    for kind in FORMATS:
        first.put_repository(f"r-{kind}", kind.name)
        publish(first, kind, "1.0.0")
    first.back_up(metadata_only=True)
    query = "SELECT key FROM blob b JOIN artifact a ON a.blob_id = b.id WHERE path GLOB '*/_blobs/*'"
    layers = {key[-32:] for key, in select(first.node, query)}
    assert layers and not layers & {path.name for path in objects(first.backups)}
    for kind in FORMATS:
        publish(first, kind, "1.1.0")
    first.collect_garbage()
    first.node.kill()
    new = make_site()
    new.restore(first, "--keep-storages")
    for kind in FORMATS:
        assert kind.versions(new.admin, f"r-{kind}", kind.packages[0]) == {"1.0.0"}, kind
        assert kind.download(new.admin, f"r-{kind}", kind.packages[0], "1.0.0").status == 200, kind
        publish(new, kind, "1.2.0")


def test_damaged_copies_are_replaced(site):
    """By the next backup, and by a verification."""
    name = site.back_up()
    (copy,) = objects(site.backups, b"precious")
    spoil(copy)
    site.back_up(verify=0)
    assert copy.read_bytes() != b"precious"
    site.back_up()
    assert copy.read_bytes() == b"precious"
    for harm in (spoil, os.unlink, lambda path: os.truncate(path, 3)):
        harm(copy)
        assert "done" in site.cli()("backup", "verify", "backups", name)
        assert copy.read_bytes() == b"precious"
    assert all(site.listed().values())


def test_a_lost_copy_marks_every_backup_that_needs_it(site):
    first, second = site.back_up(), site.back_up()
    delete_for_good(site.admin, "/files/precious")
    third = site.back_up()
    (copy,) = objects(site.backups, b"precious")
    spoil(copy)
    cli = site.cli()
    cli("backup", "verify", "backups", second, code=1)
    assert "files/precious" in cli.err
    assert site.listed() == {first: False, second: False, third: True}
    assert site.metric("last_failed", "verify") == 1

    site.admin.put("/files/again", b"precious")
    assert site.verify(backup=second)["state"] == "done"
    assert site.listed() == {first: False, second: True, third: True}
    assert "backup 'none' not found" in site.verify(backup="none")["message"]


@pytest.mark.parametrize("suffix", ["db", "objects", "json"])
def test_a_damaged_file_of_a_backup_is_found(site, suffix):
    """Such a backup does not count for --keep, and does not stop later backups."""
    good, bad = site.back_up(), site.back_up()
    spoil(site.backups / "backups" / f"{bad}.{suffix}")
    row = site.verify()
    assert row["state"] == "failed" and bad in row["message"], row
    assert site.listed() == {good: True, bad: False}
    site.job("/backups", storage="backups", keep=2)
    assert good in site.listed()
    names = [site.back_up(keep=2), site.back_up(keep=2)]
    assert site.listed() == dict.fromkeys(names, True)
    assert len(os.listdir(site.backups / "backups")) == 7  # three files each, and the objects' folder


def test_pruning_deletes_the_files_of_interrupted_backups(site):
    """An interrupted backup has no manifest."""
    folder = site.backups / "backups"
    full = site.back_up()
    old, _, recent, kept = (site.back_up(metadata_only=True) for _ in range(4))
    for name in old, recent:
        (folder / f"{name}.json").unlink()
    others = [f"{old[:20]}-base{old[20:]}", f"{old[:20]}-00000000", f"{old}.saved"]
    for name in others:
        (folder / f"{name}.db").write_bytes(b"x")
    last = site.back_up(metadata_only=True, keep=2)
    assert {path.stem for path in folder.glob("*.*")} == {full, recent, kept, last, *others}
    assert site.listed() == {full: True, kept: True, last: True}


def test_pruning_spares_the_last_good_backup(site):
    full = site.back_up(keep=1)
    small = [site.back_up(metadata_only=True, keep=2) for _ in range(3)]
    assert list(site.listed()) == [full, *small[1:]]

    delete_for_good(site.admin, "/files/precious")
    site.admin.put("/files/lost", b"lost")
    objects(site.node.data, b"lost")[0].unlink()
    failed = site.back_up("failed", keep=1)
    assert site.listed() == {full: True, small[1]: True, small[2]: True, failed: False}
    assert (site.metric("last_failed", "backup"), site.metric("last_failed", "metadata_backup")) == (1, 0)
    assert time.time() - site.metric("last_success_timestamp_seconds", "backup") < 600

    site.admin.repo("DELETE", "/files/lost")
    site.back_up(keep=2)
    assert full in site.listed() and objects(site.backups, b"precious")
    last = site.back_up(keep=1)
    assert list(site.listed()) == [last] and not objects(site.backups, b"precious")
    assert site.metric("last_failed", "backup") == 0


def test_repair_looks_through_all_backups(site, make_site):
    """The newest ones have no artifacts, belong to another cluster, or are damaged."""
    site.back_up()
    spoil(site.backups / "backups" / f"{site.back_up()}.objects")
    site.back_up(metadata_only=True)
    make_site().back_up()
    spoil(objects(site.node.data, b"precious")[0])
    row = site.job("/check")
    assert row["state"] == "failed" and "files/precious" in row["message"], row
    assert site.job("/check", repair=True, backups="backups")["state"] == "done"
    assert site.admin.get("/files/precious").body == b"precious"


def test_a_restore_names_what_it_lost(site, make_site):
    site.admin.put("/files/missing", b"missing")
    site.back_up()
    spoil(objects(site.backups, b"precious")[0])
    objects(site.backups, b"missing")[0].unlink()
    new = make_site()
    said = new.restore(site, code=1)
    assert "files/precious" in said and "files/missing" in said
    assert new.admin.get("/files/other").body == b"other"
    (row,) = new.admin.must("GET", "/jobs")["items"]
    assert row["state"] == "failed" and "files/precious" in row["message"], row


def test_a_restored_cluster_deletes_nothing_until_it_may(site, make_site):
    """The backup is from five rotations ago, and both repositories have a version too many."""
    for repo in ("frozen", "open"):
        site.put_repository(repo, "maven")
        for version in ("1", "2"):
            site.admin.put(f"/{repo}/org/lib/{version}/lib-{version}.jar", f"{repo} {version}".encode())
    run_retention(site.admin, [site.node])  # the daily run is not due now
    for repo in ("frozen", "open"):
        site.put_repository(repo, "maven", retention=[{"keep_versions": 1}])
    site.admin.must("PUT", "/repositories/frozen/read-only", {"reason": "legal hold"})
    site.back_up()
    for _ in range(5):
        site.admin.must("POST", "/cluster/rotate-key")
    new = make_site()
    new.restore(site)
    assert sorted(new.key().splitlines()) == sorted(site.key().splitlines())
    refused = new.admin.repo("PUT", "/frozen/org/lib/3/lib-3.jar", b"3")
    assert refused.status == 403 and b"legal hold" in refused.body
    refused = new.admin.api("POST", "/retention")
    assert refused.status == 409 and b"allow-deletions" in refused.body
    delete_for_good(new.admin, "/files/other")
    time.sleep(0.5)  # five grace periods; there is no event to wait for
    assert objects(new.node.data, b"other") and new.admin.get("/open/org/lib/1/lib-1.jar")
    assert figure_of(new.admin, "pantera_deletions_held") == 1

    new.cli()("backup", "allow-deletions")
    run_retention(new.admin, [new.node])
    Deletions(new.admin, "open").purge()
    new.collect_garbage()
    assert not objects(new.node.data, b"other") and not objects(new.node.data, b"open 1")
    assert new.admin.get("/frozen/org/lib/1/lib-1.jar").body == b"frozen 1"


@pytest.mark.long
def test_backups_verify_in_turn(make_site):
    """A backup reads only a share of many copies, and the next ones read the rest."""
    site = make_site()
    for n in range(3000):
        site.admin.put(f"/files/{n}", b"%d" % n)
    site.back_up()
    for copy in objects(site.backups)[::100]:
        spoil(copy)
    rounds = [site.job("/backups", storage="backups")["progress"] for _ in range(2)]
    assert all(2000 <= done["verified"] < 2100 for done in rounds), rounds
    assert sum(done["replaced"] for done in rounds) == 30


@pytest.mark.long
def test_the_longest_key_file_restores(site, make_site):
    """At the limit a rotation is refused, so that no key is dropped."""
    site.back_up()
    for _ in range(199):
        site.admin.must("POST", "/cluster/rotate-key")
    refused = site.admin.api("POST", "/cluster/rotate-key")
    assert refused.status == 409 and b"200 keys" in refused.body
    new = make_site()
    new.restore(site)
    assert len(new.key().splitlines()) == 200 and new.admin.get("/files/precious").body == b"precious"


@pytest.mark.long
def test_many_backups_and_jobs(site):
    """The list has more than one page, and the result of a backup outlives the last 100 jobs."""
    name = site.back_up()
    for n in range(1200):
        (site.backups / "backups" / f"2000-{n:04}-00000000.json").write_text("{}")
    listed = site.listed()
    assert len(listed) == 1201 and [n for n in listed if listed[n]] == [name]
    for _ in range(101):
        run_retention(site.admin, [site.node])
    kinds = [row["kind"] for row in site.admin.must("GET", "/jobs")["items"]]
    assert kinds == ["retention"] * 100 + ["backup"]
    assert site.metric("last_success_timestamp_seconds", "backup") > 0


def test_a_newer_schema_is_refused(site):
    """In a data folder, where nothing is changed."""
    site.node.stop()

    def add_to_schema(step):
        db = sqlite3.connect(f"{site.node.data}/replica.db")
        with db:
            db.execute("UPDATE local_state SET value = value + ? WHERE name = 'schema'", (step,))
        db.close()

    add_to_schema(1)
    assert site.node.start(wait=False).process.wait(30) != 0
    assert b"made by a newer panterad" in site.node.errors()[-1]
    add_to_schema(-1)
    assert site.node.start().admin().get("/files/precious").body == b"precious"


@pytest.mark.long
def test_alerts_about_jobs(tmp_path):
    """Prometheus evaluates the rules over four days of a good cluster and of a neglected one."""
    def series(job, name, values, **labels):
        labels = ",".join(f'{key}="{value}"' for key, value in {"job": job, **labels}.items())
        return {"series": f"pantera_{name}{{{labels}}}", "values": values}

    success, always, never, daily = "job_last_success_timestamp_seconds", "1x1200", "0x1200", "1+300x1200"
    given = [series("good", success, daily, kind=kind) for kind in ("backup", "check", "retention")]
    given += [series("bad", success, always, kind=kind) for kind in ("backup", "retention")]
    given += [series(job, "job_last_failed", values, kind="backup")
              for job, values in (("good", never), ("bad", always))]
    given += [series(job, "retention_configured", always) for job in ("good", "bad", "restored")]
    given += [series(job, "deletions_held", never) for job in ("good", "bad")]
    given += [series("restored", "deletions_held", always), series("restored", "backup_good", never)]
    given += [series("restored", success, never, kind=kind) for kind in ("backup", "check", "retention")]
    firing = [("JobFailed", "bad"), ("BackupOld", "bad"), ("RetentionOld", "bad"),
              ("BackupMissing", "restored"), ("DeletionsHeld", "restored")]
    samples = [{"labels": f'{{alertname="Pantera{name}",job="{job}"}}', "value": 1} for name, job in firing]
    query = {"expr": 'count by (alertname, job) (ALERTS{alertstate="firing"})', "eval_time": "99h",
             "exp_samples": samples}
    (tmp_path / "test.json").write_text(json.dumps({
        "rule_files": [f"{ROOT}/helm/pantera/files/alerts.yaml"], "evaluation_interval": "1h",
        "tests": [{"interval": "5m", "input_series": given, "promql_expr_test": [query]}]}))
    command = ["promtool", "test", "rules", tmp_path / "test.json"]
    done = subprocess.run(command, capture_output=True, check=False)
    assert done.returncode == 0, done


@pytest.mark.long
def test_indexes_return_to_a_bucket(make_site, bucket, s3_prefix):
    """Without the key, the bucket's credentials are lost: the restore says so, and its advice works."""
    first, storage = make_site(), bucket.storage(s3_prefix)
    (npm,) = [kind for kind in FORMATS if kind.name == "npm"]
    put_storage(first.admin, "bucket", storage)
    first.put_repository("js", "npm", storage="bucket")
    assert npm.publish(first.admin, "js", "lib", "1.0.0").status < 300
    first.back_up(metadata_only=True)
    assert npm.publish(first.admin, "js", "lib", "1.1.0").status < 300
    first.collect_garbage()
    first.node.kill()

    keyless = make_site()
    cli = keyless.cli()
    cli("backup", "restore", "backups", "--keep-storages", "--without-secrets", code=1)
    assert "the indexes in storage 'bucket'" in cli.err
    keyless.sign_in()
    put_storage(keyless.admin, "bucket", storage)
    keyless.cli()("check", "--quick", "--repair", "--backups", "backups")
    assert npm.versions(keyless.admin, "js", "lib") == {"1.0.0"}
    keyless.node.kill()

    new = make_site()
    new.restore(first, "--keep-storages")
    assert npm.versions(new.admin, "js", "lib") == {"1.0.0"}
