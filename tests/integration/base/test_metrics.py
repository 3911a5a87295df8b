# SPDX-License-Identifier: Apache-2.0
"""Whatever happens to the things that label a series, each series appears once, and the series of an existing
name keeps counting. The real promtool checks every scrape, but does not notice repeated series."""
import collections
import contextlib
import subprocess

import pytest

from helm_kit import chart
from metrics_text import samples, scrape
from pantera import figure_of, wait_until
from upstream import Upstream

REQUESTS = "pantera_repository_requests_total"
PLACES = 1024  # in src/registry/figures.c
SANDBOX_COUNTERS = 128  # in src/sandbox/failures.c


@pytest.fixture
def admin(make_node):
    return make_node(config={"dashboard": {"interval": "100ms"}}).admin()


def checked_samples(admin):
    text = scrape(admin)
    done = subprocess.run(["promtool", "check", "metrics"], input=text, text=True, capture_output=True,
                          check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    counts = collections.Counter((name, *labels.items()) for name, labels, _ in samples(text))
    assert [series for series, count in counts.items() if count > 1] == []
    return samples(text)


def values(admin, metric, label="repo"):
    return {sample.labels[label]: sample.value for sample in checked_samples(admin) if sample.name == metric}


def ask(admin, repo, times=1):
    for _ in range(times):
        admin.get(f"/{repo}/missing", 404)


def rename(admin, name, new_name):
    admin.must("PUT", f"/repositories/{name}/move", {"new_name": new_name})


def recreate(admin):
    admin.must("DELETE", "/repositories/a")
    admin.put_repo("a")


def rename_and_recreate(admin):
    rename(admin, "a", "former")
    admin.put_repo("a")


def rename_and_back(admin):
    rename(admin, "a", "meanwhile")
    ask(admin, "meanwhile")
    rename(admin, "meanwhile", "a")


def swap(admin):
    for name, new_name in (("a", "meanwhile"), ("b", "a"), ("meanwhile", "b")):
        rename(admin, name, new_name)


def undo_after_recreating(admin):
    admin.must("DELETE", "/repositories/a")
    deletion = admin.must("GET", "/deletions")["items"][0]["id"]
    admin.put_repo("a")
    ask(admin, "a")
    admin.must("DELETE", "/repositories/a")
    admin.must("POST", f"/deletions/{deletion}/undo", {})


@pytest.mark.parametrize("change",
                         [recreate, rename_and_recreate, rename_and_back, swap, undo_after_recreating])
def test_requests_are_counted_under_the_present_name(admin, change):
    for repo in ("a", "b"):
        admin.put_repo(repo)
        admin.put(f"/{repo}/file", b"content")
    change(admin)
    ask(admin, "a")
    ask(admin, "b")
    before = values(admin, REQUESTS)
    ask(admin, "a", 5)
    ask(admin, "b", 2)
    assert values(admin, REQUESTS) == {"a": before["a"] + 5, "b": before["b"] + 2}


def test_a_recreated_proxy_counts_from_zero(admin):
    with contextlib.closing(Upstream()) as upstream:
        upstream.add("file", b"content")
        proxy = {"type": "file-proxy", "storage": "default", "remotes": [{"url": upstream.url}]}
        for hits in (3, 1):
            admin.must("PUT", "/repositories/mirror", {"repo": proxy})
            admin.get("/mirror/file")
            wait_until("the file is cached", lambda: figure_of(admin, "pantera_proxy_flights") == 0)
            for _ in range(hits):
                admin.get("/mirror/file")
            # A hit is counted after its response has been sent.
            counts = {"miss": 1, "hit": hits}
            wait_until("the hits are counted",
                       lambda counts=counts: values(admin, "pantera_proxy_cache_total", "result") == counts)
            admin.must("DELETE", "/repositories/mirror")
            assert values(admin, "pantera_proxy_cache_total") == {}


def dashboard_requests(admin):
    return sum(hour["requests"] for hour in admin.must("GET", "/dashboard/traffic")["data"])


@pytest.mark.long
def test_former_repositories_do_not_fill_the_table(admin):
    """A download is in progress all the time, and must be counted for its own repository when it ends."""
    size = 32 << 20
    admin.put_repo("slow")
    admin.put("/slow/large", bytes(size))
    download = admin.node.admin().open(admin.node.port, "GET", "/slow/large")
    rename(admin, "slow", "still-slow")
    for _ in range(PLACES + 10):
        size -= len(download.read(16 << 10))  # On a busy machine, a stalled download would time out.
        admin.put_repo("brief")
        ask(admin, "brief")
        admin.must("DELETE", "/repositories/brief")
    assert len(download.read()) == size
    admin.put_repo("last")
    ask(admin, "last", 3)
    assert values(admin, REQUESTS) == {"last": 3}
    wait_until("the dashboard has the requests of both", lambda: dashboard_requests(admin) == 2 + 3)


def test_former_repositories_do_not_hide_failures_of_the_sandbox(make_node):
    """The fault point makes the helper crash for each repository whose name ends with -abort."""
    admin = make_node(env={"PANTERA_FAULTS": "sandbox.inspect=EIO:1+"}).admin()
    names = [f"charts-{number}-abort" for number in range(SANDBOX_COUNTERS + 1)]
    for name in names:
        admin.must("PUT", f"/repositories/{name}", {"repo": {"type": "helm", "storage": "default"}})
        assert admin.repo("POST", f"/{name}/api/charts", chart("lib", "1.0.0")).status == 400
        admin.must("DELETE", f"/repositories/{name}")
    counted = {sample.labels.get("repo"): sample.value for sample in checked_samples(admin)
               if sample.name == "pantera_sandbox_failures_total" and sample.value}
    assert counted == dict.fromkeys(names[1:], 1)


def test_a_storage_that_gets_another_folder_is_one_volume(admin, tmp_path):
    """An unfinished upload keeps the first folder in use."""
    def put_storage(folder):
        admin.must("PUT", "/storages/spare", {"type": "fs", "path": str(tmp_path / folder)})

    put_storage("first")
    admin.put_repo("files", storage="spare")
    with contextlib.closing(admin.node.admin()) as uploader:
        headers = {"Authorization": uploader.authorization, "Content-Length": str(8 << 20)}
        uploader.connection(admin.node.port).request("PUT", "/files/unfinished", bytes(4 << 20), headers)
        wait_until("the upload has begun",
                   lambda: "store spare" in values(admin, "pantera_disk_free_bytes", "volume"))
        put_storage("second")
        wait_until("an upload to the second folder",
                   lambda: admin.repo("PUT", "/files/finished", b"content").status == 201)
        assert "store spare" in values(admin, "pantera_disk_free_bytes", "volume")


def test_remotes_whose_long_urls_begin_alike_share_a_series(admin):
    with contextlib.closing(Upstream()) as upstream:
        for name in ("one", "two"):
            remote = {"url": f"{upstream.url.rstrip('/')}/{'long/' * 70}{name}"}
            admin.must("PUT", f"/repositories/{name}",
                       {"repo": {"type": "file-proxy", "storage": "default", "remotes": [remote]}})
            ask(admin, name)
        assert list(values(admin, "pantera_upstream_http_requests_total", "remote").values()) == [2]
