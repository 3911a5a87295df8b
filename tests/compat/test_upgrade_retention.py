# SPDX-License-Identifier: Apache-2.0
"""What the first runs of retention keep after an upgrade from 0.4.0."""
import contextlib
import sqlite3

import pytest

from backups import wait_job
from fake_clock import backdate, stopped_replica
from oci import make_group, make_repo, push_blob, push_image
from pantera import wait_until
from upgrades import TODAY, replace, run_release, wait_state


def select(node, query):
    with contextlib.closing(sqlite3.connect(f"file:{node.data}/replica.db?mode=ro", uri=True)) as db:
        return {value for (value,) in db.execute(query)}


def note_download(node, path):
    admin = node.admin()
    admin.put(f"/other/{path}", b"x")
    admin.get(f"/other/{path}")
    wait_until("the download", lambda: path in select(node, "SELECT path FROM download"))


def days_pass(node):
    with stopped_replica(node) as db:
        db.execute("UPDATE counter SET value = value - 10 WHERE name = 'download_since'")
        db.execute("UPDATE retention SET done_ms = done_ms - 10 * 86400000")
    backdate(node, 10)


def left_by_run(node):
    admin = node.admin()
    wait_until("no other job", lambda: not select(node, "SELECT id FROM job WHERE state = 'running'"))
    job = admin.must("POST", "/retention", status=(202,))
    assert wait_job([node], job["id"], admin.authorization)["state"] == "done"
    return select(node, "SELECT path FROM artifact WHERE doc AND (path GLOB '*/_tags/*' OR path GLOB '*.sh')")


@pytest.mark.long
def test_files_stay_until_all_their_downloads_are_known(make_node):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, "0.4.0")
    admin = node.start().admin()
    for repo in ("member", "alone"):
        make_repo(admin, repo)
        push_image(admin, f"{repo}/app", repo)
    make_group(admin, "all", ["member"])
    admin.put_repo("files")
    admin.put_repo("other")
    for path in (".tools/setup.sh", "plain.sh"):
        admin.put(f"/files/{path}", b"x")
    note_download(node, "first")
    wait_until("the cluster's time", lambda: "settled_ms" in select(node, "SELECT name FROM counter"))
    days_pass(node)
    node.admin().get("/v2/all/app/manifests/member")
    node.admin().get("/files/.tools/setup.sh")
    in_use = {"app/_tags/member", ".tools/setup.sh"}

    replace(node, TODAY, hold=True)
    admin = node.admin()
    for repo in ("member", "alone", "files"):
        admin.must("PATCH", f"/repositories/{repo}", {"repo": {"retention": [{"unused_for": "5d"}]}})
    note_download(node, "held")
    assert left_by_run(node) == in_use

    days_pass(node)
    replace(node, TODAY)
    wait_state(node.admin(), "done")
    note_download(node, "upgraded")
    assert left_by_run(node) == in_use

    days_pass(node)
    assert left_by_run(node) == set()


def run_daily(node):
    with stopped_replica(node) as db:
        db.execute("DELETE FROM job WHERE kind = 'retention'")
    finished = "SELECT kind FROM job WHERE state = 'done'"
    wait_until("the daily run", lambda: "retention" in select(node, finished))


@pytest.mark.long
def test_the_daily_run_leaves_a_day_to_read_the_preview(make_node):
    node = make_node({"gc": {"interval": "100ms"}}, start=False)
    run_release(node, "0.4.0")
    admin = node.start().admin()
    make_repo(admin, "images", retention=[{"older_than": "5d"}])
    push_blob(admin, "images/app", b"a layer without a manifest")
    wait_until("the cluster's time", lambda: "settled_ms" in select(node, "SELECT name FROM counter"))
    days_pass(node)

    replace(node, TODAY)
    wait_state(node.admin(), "done")
    run_daily(node)
    assert len(node.admin().must("GET", "/repositories/images/retention")["items"]) == 1

    with stopped_replica(node) as db:
        db.execute("UPDATE counter SET value = value - 86400000 WHERE name = 'retention_upgraded_ms'")
    run_daily(node)
    assert not select(node, "SELECT path FROM artifact")
