# SPDX-License-Identifier: Apache-2.0
"""The table of periodic work: every row is visible, fails alone, backs off and recovers."""
import contextlib
import glob
import os
import pathlib
import re
import sqlite3
import time
from datetime import datetime

import pytest

from backups import wait_job
from browser import use
from command_line import Cli
from deb_kit import put_repo, small_deb
from deletions import delete_for_good, delete_repository_for_good
from fake_clock import Clock
from pantera import ROOT, figure_of, wait_until
from webhook_receiver import Receiver

TABLE = pathlib.Path(ROOT, "api/operate/periodic.def").read_text(encoding="utf-8")
BACKOFF_MAX_MS = {name: int(ms) for name, ms in re.findall(r'^PERIODIC\("(\w+)",.*, +(\d+), +"', TABLE, re.M)}
NAMES = list(BACKOFF_MAX_MS)
QUICK_GC = {"gc": {"interval": "100ms", "grace": "0s"}}


def rows_of(client):
    return {row["name"]: row for row in client.must("GET", "/periodic-work")["items"]}


def wait_row(client, name, state):
    def in_state():
        row = rows_of(client)[name]
        return row["state"] == state and row
    return wait_until(f"{name} is {state}", in_state, pause=0.1)


def failing_in_metrics(client):
    text = client.request(client.node.metrics_port, "GET", "/metrics").body.decode()
    found = dict(re.findall(r'^pantera_periodic_failing\{work="(\w+)"\} (\d)$', text, re.M))
    assert list(found) == NAMES
    return {name for name, value in found.items() if value == "1"}


def seconds(text):
    return datetime.fromisoformat(text).timestamp() if text else 0


def faults(names):
    return ",".join(f"periodic.{name}=EIO:1+" for name in names)


def restart(node, with_faults=""):
    """Returns a time before the first run."""
    assert node.stop() == 0
    node.env["PANTERA_FAULTS"] = with_faults
    began = time.time()
    node.start()
    return began


def sql(node, statement):
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db", isolation_level=None)) as db:
        return db.execute(statement).fetchall()


def assert_only_failing(node, failing, began):
    """Waits for the second failure of these rows, and for a success of each other row."""
    admin = node.admin()

    def settled():
        rows = rows_of(admin)
        good = {name for name, row in rows.items() if row["state"] == "ok"
                and seconds(row["last_success"]) > began}
        bad = {name for name, row in rows.items() if row["state"] == "failing" and row["failures"] > 1}
        return bad == set(failing) and good == set(NAMES) - bad and rows

    rows = wait_until(f"only {failing} fail", settled, pause=0.1)
    assert failing_in_metrics(admin) == set(failing)
    for name in failing:
        row = rows[name]
        pauses = [min(1000 << n, BACKOFF_MAX_MS[name]) for n in range(row["failures"])]
        assert row["last_error"] == f"simulated failure from the test fault periodic.{name}"
        assert row["backoff_ms"] == pauses[-1]
        assert seconds(row["last_failure"]) - began >= sum(pauses[:-1]) / 1000, "an attempt came too early"


def test_every_row_is_shown_and_explained(make_node, tmp_path):
    node = make_node(env={"PANTERA_FAULTS": faults(["tokens"])})
    cli = Cli(tmp_path, f"http://127.0.0.1:{node.api_port}")
    cli.login()
    assert len(NAMES) == TABLE.count("\nPERIODIC(")
    assert wait_row(node.admin(), "tokens", "failing")["interval_ms"] == 1000
    assert [row["name"] for row in cli.json("job", "periodic")] == NAMES
    lines = {line.split()[0]: line for line in cli("job", "periodic").splitlines()}
    assert "failing" in lines["tokens"] and "simulated failure from the test fault" in lines["tokens"]
    assert set(NAMES) <= set(lines)
    manual = pathlib.Path(ROOT, "docs/reference/operation.md").read_text(encoding="utf-8")
    texts = pathlib.Path(ROOT, "console/screens/system/en.json").read_text(encoding="utf-8")
    assert [name for name in NAMES if f"`{name}`" not in manual or f'"periodic.{name}"' not in texts] == []


@pytest.mark.long
def test_the_console_shows_failing_work_first(make_node, tmp_path):
    node = make_node(env={"PANTERA_FAULTS": faults(["tokens"])})
    admin = node.admin()
    admin.put_repo("builds")
    admin.put("/builds/file", b"1")
    wait_row(admin, "tokens", "failing")
    use("periodic", [node], tmp_path)


@pytest.mark.parametrize("groups", [
    pytest.param([NAMES[0::2], NAMES[1::2]], id="halves"),
    pytest.param([[name] for name in NAMES], id="one-by-one", marks=pytest.mark.long)])
def test_failing_rows_back_off_starve_nobody_and_recover(make_node, groups):
    node = make_node()
    for failing in [*groups, []]:
        assert_only_failing(node, failing, restart(node, faults(failing)))


@pytest.mark.long
def test_a_new_leader_inherits_a_failure_and_ends_it(make_cluster):
    def prepare(node):
        node.env["PANTERA_FAULTS"] = faults(["imports"] if node.id != 3 else [])

    def lead(number):
        if cluster.leader().id != number:
            admins[0].must("POST", "/cluster/transfer", {"id": number})
        wait_until("the new leader", lambda: cluster.leader().id == number)

    cluster = make_cluster(prepare=prepare)
    admins = [node.admin() for node in cluster.nodes]
    lead(1)
    wait_until("two failures", lambda: rows_of(admins[2])["imports"]["failures"] >= 2, pause=0.1)
    before = rows_of(admins[2])
    lead(2)

    def reported_by_the_second():
        rows = rows_of(admins[2])
        assert [name for name in NAMES if rows[name]["state"] != "ok"] == ["imports"]
        assert rows["imports"]["failures"] >= before["imports"]["failures"]
        return rows["settled_time"]["last_success"] != before["settled_time"]["last_success"]

    wait_until("the next report", reported_by_the_second)
    assert [failing_in_metrics(admin) for admin in admins] == [{"imports"}] * 3
    lead(3)
    assert wait_row(admins[0], "imports", "ok")["last_error"]
    assert failing_in_metrics(admins[1]) == set()


def test_an_idle_node_reports_once(make_node):
    admin = make_node(QUICK_GC).admin()
    first = wait_row(admin, "jobs", "ok")
    time.sleep(2.5)
    assert rows_of(admin)["jobs"] == first


def test_a_sweep_that_changes_nothing_waits_for_its_interval(make_node, tmp_path):
    admin = make_node().admin()
    admin.must("PUT", "/storages/old", {"type": "fs", "path": str(tmp_path)})
    admin.must("PUT", "/repositories/old", {"repo": {"type": "file", "storage": "old"}})
    admin.put("/old/file", b"garbage keeps the deleted storage alive")
    delete_repository_for_good(admin, "old")
    admin.must("DELETE", "/storages/old")
    wait_until("the repository is gone", lambda: not sql(admin.node, "SELECT 1 FROM repo_sweep"))

    before, began = figure_of(admin, "pantera_cluster_operations_total"), time.monotonic()
    time.sleep(2)
    assert figure_of(admin, "pantera_cluster_operations_total") - before < 10 * (time.monotonic() - began)


@pytest.mark.long
def test_indexes_that_cannot_be_written_are_visible_and_caught_up(make_node):
    node = make_node()
    put_repo(node.client())
    assert node.client().repo("PUT", "/debs/main", small_deb("app", "1")).status == 201
    assert node.stop() == 0
    # A node that fails after a change of keys leaves this row, which asks for new root documents.
    sql(node, "INSERT INTO index_queue SELECT id, '*', 9, 0 FROM repository WHERE name = 'debs'")
    restart(node, "blob.open=EIO:1+")
    assert "Input/output error" in wait_row(node.admin(), "indexes", "failing")["last_error"]
    restart(node)
    wait_row(node.admin(), "indexes", "ok")
    assert node.stop() == 0
    assert not sql(node, "SELECT * FROM index_queue")


@pytest.mark.long
def test_a_store_that_hangs_or_fails_is_visible_and_stops_nothing_else(make_node, s3, s3_proxy, s3_prefix):
    node = make_node(QUICK_GC)
    admin = node.admin()
    admin.must("PUT", "/storages/far", s3.storage(s3_prefix, f"http://127.0.0.1:{s3_proxy.port}"))
    for repo, storage in (("far", "far"), ("near", "default"), ("doomed", "default")):
        admin.put_repo(repo, storage)
        admin.put(f"/{repo}/file", os.urandom(100))

    def near_objects():
        return len(glob.glob(f"{node.data}/blobs/blobs/*/*"))

    admin.put("/far/file", b"replaced")
    wait_until("a deletion, which shows that the cluster has proven to own the store",
               lambda: sum("blobs/" in key for key in s3.keys(s3_prefix)) == 1
               and figure_of(admin, "pantera_store_garbage_objects") == 0)
    s3_proxy.set_mode("hang")
    delete_for_good(admin, "/far/file")
    assert "no progress" in wait_row(admin, "garbage", "hanging")["last_error"]
    assert failing_in_metrics(admin) == {"garbage"}
    delete_repository_for_good(admin, "doomed")
    wait_until("the sweep", lambda: figure_of(admin, "pantera_store_garbage_objects") == 2)

    s3_proxy.set_mode("error")
    assert "cannot delete object" in wait_row(admin, "garbage", "failing")["last_error"]
    wait_until("the garbage of the other store", lambda: near_objects() == 1)

    restart(node)  # The new grace period must not look like a success.
    admin = node.admin()
    failures = rows_of(admin)["garbage"]["failures"]

    def failed_again():
        row = rows_of(admin)["garbage"]
        assert row["state"] != "ok"
        return row["failures"] > failures

    wait_until("another failure", failed_again, 60)
    s3_proxy.set_mode("pass")
    admin.put_repo("new")  # ends the back-off
    wait_row(admin, "garbage", "ok")
    assert figure_of(admin, "pantera_store_garbage_objects") == 0


def test_a_job_from_the_future_is_overdue(make_node, tmp_path):
    clock = Clock(tmp_path)
    node = make_node(env=clock.env)
    client = node.client()  # with a password, which does not expire
    repo = {"type": "file", "storage": "default", "retention": [{"older_than": "30d"}]}
    client.must("PUT", "/repositories/builds", {"repo": repo})
    metric = 'pantera_job_last_%s_timestamp_seconds{kind="retention"}'

    def daily_run(count):
        node.stop()  # A node looks at the schedule when it starts.
        client.close()
        node.start()
        wait_until("the run", lambda: len(client.must("GET", "/jobs")["items"]) == count)
        assert wait_job([node], count, client.authorization)["state"] == "done"

    daily_run(1)
    first = figure_of(client, metric % "success")
    clock.set("+1y")
    daily_run(2)
    assert figure_of(client, metric % "success") > first + 300 * 86400
    clock.set("+0")
    assert figure_of(client, metric % "success") == first
    assert figure_of(client, metric % "end") == 0
    daily_run(3)


def test_a_failing_webhook_is_visible_and_no_wrong_clock_pauses_it(make_node, tmp_path):
    clock = Clock(tmp_path)
    client = make_node(env=clock.env).client()
    client.put_repo("files")
    with Receiver() as receiver:
        client.must("PUT", "/webhooks/chat", {"url": receiver.url, "events": ["artifact_published"]})
        clock.set("+1y")
        receiver.answer = lambda event: 500
        client.put("/files/a", b"1")
        row = wait_row(client, "webhooks", "failing")
        assert row["last_error"] == "webhook 'chat': the receiver returned 500"
        clock.set("+0")
        receiver.answer = lambda event: 200
        wait_row(client, "webhooks", "ok")
        assert client.must("GET", "/webhooks/chat/deliveries?state=delivered")["items"]
