# SPDX-License-Identifier: Apache-2.0
"""An upstream's quarantine reaches builds that use a lock file, and no mirror bypasses or lifts it."""
import threading
import time

import pytest

from fake_clock import Clock
from moving_names import EXPIRED
from pantera import figure_of, wait_until
from quarantine_kit import WHEEL, download_status, offer_project, page_lists_wheel
from replicas import select


def cache_wheel(bench, repo):
    """A client can get a file before its row is stored."""
    def stored_count():
        return len(select(bench.node, f"SELECT 1 FROM artifact WHERE path = '{WHEEL}'"))

    before = stored_count()
    assert download_status(bench, repo) == 200
    wait_until("the stored wheel", lambda: stored_count() > before)


def wait_for_status(bench, repo, status):
    wait_until(f"the status {status}", lambda: download_status(bench, repo) == status)


def holds_at_once(condition):
    """A download waits two seconds for the page, which an overloaded machine can exceed."""
    began = time.monotonic()
    assert condition() or time.monotonic() - began >= 2
    wait_until("the result", condition)


def test_downloads_alone_follow_a_quarantine(make_bench, tmp_path):
    clock = Clock(tmp_path)
    bench = make_bench(env=clock.env)
    proxy = bench.repository(
        "pypi-proxy", remotes=[{"url": f"{bench.up.url}/pypi"}], cache={"metadata": {"ttl": "1h"}})

    def skip_to(hours):
        wait_until("the end of all fetches", lambda: figure_of(bench.admin, "pantera_proxy_flights") == 0)
        clock.set(f"+{hours}h")
        bench.sign_in()

    def checks_after_downloads():
        assert [download_status(bench, proxy) for _ in range(20)] == [200] * 20
        return bench.up.count("pypi/lib/")

    offer_project(bench, "pypi")
    cache_wheel(bench, proxy)
    assert checks_after_downloads() == 1

    offer_project(bench, "pypi", "quarantined")
    skip_to(2)
    holds_at_once(lambda: download_status(bench, proxy) == 403)
    offer_project(bench, "pypi")
    skip_to(4)
    wait_for_status(bench, proxy, 200)
    assert checks_after_downloads() == 3

    del bench.up.files["pypi/lib/"]
    skip_to(6)
    wait_until("the fourth check", lambda: checks_after_downloads() > 3)
    assert checks_after_downloads() == 4

    bench.up.every = bench.up.status(503)
    skip_to(8)
    wait_until("the fifth check", lambda: checks_after_downloads() > 4)


def test_a_lock_check_and_a_hanging_upstream(make_bench, tmp_path):
    clock = Clock(tmp_path)
    bench = make_bench(env=clock.env)
    proxy = bench.repository("pypi-proxy", remotes=[{"url": f"{bench.up.url}/pypi"}])
    offer_project(bench, "pypi")
    cache_wheel(bench, proxy)

    offer_project(bench, "pypi", "quarantined")
    wait_until("the end of all fetches", lambda: figure_of(bench.admin, "pantera_proxy_flights") == 0)
    clock.set("+11m")  # A request for the page would still get the expired copy.
    bench.sign_in()
    entry = {"format": "pypi", "package": "lib", "version": "1.0", "file": WHEEL.rpartition("/")[2]}
    question = {"repositories": [proxy], "versions": [entry]}
    assert bench.admin.must("POST", "/locks/check", question)["items"][0]["verdict"] == "rejected"

    clock.set("+2h")
    bench.sign_in()
    bench.up.gate = threading.Event()
    assert download_status(bench, proxy) == 403
    assert figure_of(bench.admin, "pantera_proxy_flights") == 1
    bench.up.gate.set()


@pytest.mark.parametrize("order", [("pypi", "mirror"), ("mirror", "pypi")], ids="-".join)
def test_the_download_that_finds_a_quarantine_takes_no_mirror(bench, order):
    proxies = [bench.proxy("pypi", f"/{folder}") for folder in order]
    offer_project(bench, "pypi", "quarantined")
    offer_project(bench, "mirror")
    group = bench.repository("pypi-group", members=proxies)
    holds_at_once(lambda: download_status(bench, group) in (403, 404))


@pytest.mark.parametrize("order", [("pypi", "mirror"), ("mirror", "pypi")], ids="-".join)
def test_a_group_does_not_fall_back_to_a_mirror(bench, order):
    proxies = {folder: bench.proxy("pypi", f"/{folder}") for folder in order}
    for folder, proxy in proxies.items():
        offer_project(bench, folder)
        cache_wheel(bench, proxy)
    group = bench.repository("pypi-group", members=list(proxies.values()))

    def answers():
        by_path = bench.admin.api("GET", f"/repositories/{group}/artifact/download?path={WHEEL}")
        return page_lists_wheel(bench, group), download_status(bench, group), by_path.status

    assert answers() == (True, 200, 200)
    offer_project(bench, "pypi", "quarantined")
    wait_until("the quarantine", lambda: answers() == (False, 403, 403))
    assert answers() == (False, 403, 403)
    assert download_status(bench, proxies["mirror"]) == 200
    offer_project(bench, "pypi")
    wait_until("the end of the quarantine", lambda: answers() == (True, 200, 200))


def test_a_private_package_outlasts_the_quarantine_of_its_public_namesake(bench):
    public, private = bench.proxy("pypi", "/pypi"), bench.proxy("pypi", "/ours", private=True)
    offer_project(bench, "ours")
    offer_project(bench, "pypi", "quarantined")
    page_lists_wheel(bench, public)
    wait_for_status(bench, public, 403)
    group = bench.repository("pypi-group", members=[private, public])
    assert page_lists_wheel(bench, group)
    cache_wheel(bench, group)


@pytest.mark.parametrize("order", [("pypi", "mirror"), ("mirror", "pypi")], ids="-".join)
def test_only_the_remote_that_reported_a_quarantine_lifts_it(bench, order):
    remotes = {folder: {"url": f"{bench.up.url}/{folder}"} for folder in order}
    proxy = bench.repository("pypi-proxy", remotes=list(remotes.values()), cache=EXPIRED)

    def answers():
        return page_lists_wheel(bench, proxy), download_status(bench, proxy)

    def quarantine():
        del bench.up.files["mirror/lib/"]
        offer_project(bench, "pypi", "quarantined")
        wait_until("the quarantine", lambda: answers() == (False, 403))
        offer_project(bench, "mirror")

    for folder in order:
        offer_project(bench, folder)
    cache_wheel(bench, proxy)
    quarantine()
    assert answers() == (False, 403)
    del bench.up.files["pypi/lib/"]
    assert answers() == (False, 403)
    offer_project(bench, "pypi")
    wait_until("the end of the quarantine", lambda: answers() == (True, 200))

    quarantine()
    bench.configure(proxy, remotes=[remotes["mirror"]])  # The remote that is gone can no longer lift it.
    wait_until("the end of the quarantine", lambda: answers() == (True, 200))
