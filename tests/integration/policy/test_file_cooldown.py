# SPDX-License-Identifier: Apache-2.0
"""The cooldown of a file-proxy. Tests shorten it instead of waiting, and date files in the past."""

import hashlib
import re
import urllib.parse

import pytest

from fake_clock import Clock
from format_bench import WEEK
from pantera import figure_of, wait_until
from replicas import select


class CoolingProxy:
    """A file-proxy with a cooldown of a week, and the group through which clients read it."""

    def __init__(self, bench):
        self.bench, self.up = bench, bench.up
        self.proxy = bench.proxy("file", cooldown=WEEK)
        self.group = bench.repository("file-group", members=[bench.repository("file"), self.proxy])

    @property
    def admin(self):
        return self.bench.admin

    def publish(self, path, data, days=None):
        self.up.add(path, data, days or 0)
        self.up.headers[path] = {
            **(self.up.headers[path] if days is not None else {}),
            "Cache-Control": "no-cache",
        }

    def get(self, path, status=200, method="GET", headers=None):
        response = self.admin.repo(method, f"/{self.group}/{path}", None, headers)
        assert response.status == status, response
        self.listing("")  # It waits for the copy's row.
        return response.body

    def listing(self, folder):
        return self.admin.get(f"/{self.proxy}/{folder}?limit=100").body.decode().split()

    def set(self, **cooldown):
        self.bench.configure(self.proxy, cooldown=cooldown)


def version_of(data):
    return hashlib.sha256(data).hexdigest()[:32]


@pytest.fixture
def site(bench):
    return CoolingProxy(bench)


def test_it_is_off_unless_the_proxy_asks_for_it(make_node, bench):
    admin = make_node().admin()
    config = {"type": "file-proxy", "storage": "default", "remotes": [{"url": bench.up.url}]}
    admin.must("PUT", "/repositories/tools", {"repo": config})
    everywhere = {"enabled": True, "repo_types": {"file-proxy": {"enabled": True}}}
    assert b"--set cooldown.enabled=true" in admin.api("PUT", "/cooldown/config", everywhere).body
    bench.up.add("tool", b"new", days=1)
    admin.get("/tools/tool")
    assert admin.must("GET", "/cooldown/overview") == {"repos": [], "not_covered": ["tools"]}
    admin.must("PATCH", "/repositories/tools", {"repo": {"cooldown": {"enabled": True}}})
    assert b"TOO_YOUNG" in admin.get("/tools/tool", 403).body
    overview = admin.must("GET", "/cooldown/overview")
    assert ([repo["name"] for repo in overview["repos"]], overview["not_covered"]) == (["tools"], [])


@pytest.mark.parametrize("size", [10, 2 << 20])
def test_no_kind_of_request_gets_a_young_file(site, size):
    requests = [{}, {"method": "HEAD"}, {"headers": {"Range": "bytes=0-3"}}]
    for number, request in enumerate(requests):
        site.up.add(f"young-{number}", b"y" * size, days=6)
        for _ in ("fetched", "cached"):
            site.get(f"young-{number}", 403, **request)
    site.up.add("old", b"o" * size, days=8)
    assert site.get("old") == b"o" * size
    download = f"/repositories/{site.proxy}/artifact/download?path="
    assert [site.admin.api("GET", download + path).status for path in ("old", "young-0")] == [200, 403]


def test_a_changing_file_advances_as_its_contents_leave_the_cooldown(site):
    for text, days in ((b"A", 30), (b"B", 6), (b"C", 3), (b"D", 0)):
        site.publish("stable", text, days)
        assert site.get("stable") == b"A"
    kept = [urllib.parse.quote(folder) + "stable" for folder in site.listing("") if folder != "stable"]
    statuses = [site.admin.repo("GET", f"/{site.proxy}/{path}").status for path in kept]
    assert sorted(statuses) == [200, 403, 403]
    site.set(duration="P5D")
    assert site.get("stable") == b"B"
    site.set(duration="P2D")
    with site.up.refusing():
        assert site.get("stable") == b"C"
        site.bench.block(digest=hashlib.sha256(b"C").hexdigest())
        assert site.get("stable") == b"B"
        site.bench.block(format="file", package="stable", versions="*")
        assert b"steals tokens" in site.get("stable", 403)
    assert {site.admin.repo("GET", f"/{site.proxy}/{path}").status for path in kept} == {403}


def test_a_rollback_applies_at_once_and_a_renewed_date_changes_nothing(site):
    for text, days in ((b"A", 30), (b"B", 3), (b"A", 0), (b"C", 0)):
        site.publish("stable", text, days)
        assert site.get("stable") == b"A"
    site.set(duration="P2D")
    assert site.get("stable") == b"A"
    for days in (30, 0):
        site.up.add("mirrored", b"same", days)
        headers = {**site.up.headers["mirrored"], "Cache-Control": "no-cache"}
        site.up.faults["mirrored"] = lambda handler, headers=headers: handler.answer(200, b"same", headers)
        assert site.get("mirrored") == b"same"


def test_after_a_week_undated_files_are_served_but_not_those_that_were_deleted(make_bench, tmp_path):
    clock = Clock(tmp_path)
    site = CoolingProxy(make_bench(env=clock.env))
    site.up.faults["undated"] = lambda handler: handler.answer(200, b"no validator")
    site.get("undated", 403)
    for path, days in (("malware", 3), ("retired", 30)):
        site.publish(path, b"bytes", days)
        site.get(path, 403 if days == 3 else 200)
        del site.up.files[path]
    for day, status in ((6, 403), (8, 200)):
        site.bench.skip_days(clock, day)
        site.get("undated", status)
        site.get("malware", 404)
        assert site.get("retired") == b"bytes"
    with site.up.refusing():
        site.get("malware", 404)
    download = site.admin.api("GET", f"/repositories/{site.proxy}/artifact/download?path=malware")
    assert download.status == 403 and b"during its cooldown" in download.body


def test_a_content_that_was_deleted_stays_away_after_the_next_release(site):
    for text, days in ((b"A", 30), (b"malware", 6)):
        site.publish("stable", text, days)
        site.get("stable")
    del site.up.files["stable"]
    assert site.get("stable") == b"A"
    noted = "SELECT 1 FROM absence JOIN repository r ON r.id = repo_id WHERE r.name = ?"
    wait_until("the 404 is stored", lambda: select(site.bench.node, noted, site.proxy))
    site.publish("stable", b"B", days=0)
    for duration in ("8d", "2d", "7d"):  # Saving makes the proxy ask again.
        site.set(duration=duration)
        assert site.get("stable") == b"A"
    latest = site.admin.api("GET", f"/repositories/{site.proxy}/artifact/download?path=stable")
    assert version_of(b"B") in latest.body.decode()


def test_a_checksum_and_its_file_advance_together(site):
    def release(text, file_days, sum_days):
        site.publish("stable.toml", text, file_days)
        site.publish("stable.toml.sha256", b"sum of " + text, sum_days)

    def served():
        return site.get("stable.toml.sha256"), site.get("stable.toml")

    release(b"A", 30, 30)
    assert served() == (b"sum of A", b"A")
    for text, file_days, sum_days in ((b"B", 5, 6.5), (b"C", 1, 3.5)):
        release(text, file_days, sum_days)
        editions = len(site.listing(""))
        assert site.get("stable.toml.sha256") == b"sum of A"
        wait_until("the file is fetched too", lambda n=editions: len(site.listing("")) == n + 2)
    for days, text in ((6, b"A"), (4, b"B"), (2, b"B"), (0.5, b"C")):
        site.set(duration=f"{int(days * 24)}h")
        assert served() == (b"sum of " + text, text)


@pytest.mark.parametrize("decision", ["unblock", "exempt", "block", "unblock the checksum"])
def test_a_checksum_follows_the_decision_about_its_file(site, decision):
    def served():
        return site.get("stable.toml.sha256"), site.get("stable.toml")

    for text, days in ((b"A", 30), (b"B", 5)):
        site.publish("stable.toml", text, days)
        site.publish("stable.toml.sha256", b"sum of " + text, days)
        assert served() == (b"sum of A", b"A")
    if decision == "block":
        site.bench.block(digest=hashlib.sha256(b"B").hexdigest())
        site.set(duration="2d")
    elif decision == "exempt":
        exemption = {"kind": "package", "repo": site.proxy, "subject": "stable.toml", "reason": "urgent"}
        site.admin.must("POST", "/exceptions", exemption)
    else:
        path, data = ("stable.toml", b"B") if decision == "unblock" else ("stable.toml.sha256", b"sum of B")
        unblock = {"artifact": path, "version": version_of(data)}
        site.admin.must("POST", f"/repositories/{site.proxy}/cooldown/unblock", unblock)
    text = b"B" if decision in ("unblock", "exempt") else b"A"
    assert served() == (b"sum of " + text, text)


@pytest.mark.parametrize("size", [10, 2 << 20])
def test_a_content_can_be_blocked_by_the_version_that_errors_show(site, size):
    bad, without_cooldown = b"B" * size, site.bench.proxy("file")
    site.bench.block(format="file", package="stable", versions=version_of(bad))
    for text, days in ((b"A", 30), (bad, 20)):
        site.publish("stable", text, days)
        assert site.get("stable") == b"A"
    for _ in ("fetched", "cached"):
        assert b"steals tokens" in site.admin.get(f"/{without_cooldown}/stable", 403).body


def test_an_earlier_content_keeps_its_date(site):
    site.publish("stable", b"A", days=30)
    date = site.up.headers["stable"]["Last-Modified"]
    site.get("stable")
    site.publish("stable", b"B", days=1)
    assert site.admin.get(f"/{site.proxy}/stable").headers["Last-Modified"] == date


def test_a_file_without_a_date_follows_the_setting_for_unknown_dates(site):
    site.publish("list", b"undated")
    assert b"UNKNOWN_AGE" in site.get("list", 403)
    site.set(unknown="allow")
    assert site.get("list") == b"undated"
    site.set(unknown="block")
    site.get("list", 403)


def test_a_file_can_be_unblocked_or_exempted(site):
    for path in ("dist/tool", "nightly/tool"):
        site.publish(path, b"first", days=1)
    package, version = re.search(r"(\S+) (\w+) is blocked", site.get("dist/tool", 403).decode()).groups()
    assert (package, version) == ("dist/tool", hashlib.sha256(b"first").hexdigest()[:32])
    blocked = f"/cooldown/blocked?repo={site.proxy}"
    wait_until("it is listed", lambda: version in str(site.admin.must("GET", blocked)))
    unblock = {"artifact": package, "version": version}
    site.admin.must("POST", f"/repositories/{site.proxy}/cooldown/unblock", unblock)
    site.publish("dist/tool", b"second", days=0)
    assert site.get("dist/tool") == b"first"
    site.get("nightly/tool", 403)
    site.admin.must(
        "POST", "/exceptions",
        {"kind": "package", "repo": site.proxy, "subject": "nightly/*", "reason": "ours"}
    )
    assert site.get("nightly/tool") == b"first"


def test_explain_and_the_package_page_agree_with_the_download(site):
    site.publish("dist/tool", b"young", days=1)
    for _ in ("not cached", "cached"):
        explained = site.admin.must("GET", f"/explain?url=/{site.group}/dist/tool")
        assert explained["status"] == 403, explained
        site.get("dist/tool", 403)
    assert b"TOO_YOUNG" in site.admin.api("GET", f"/repositories/{site.proxy}/packages/dist/tool").body


def test_few_earlier_contents_are_kept(site):
    for number in range(5):
        site.publish("stable", b"old %d" % number, days=30 - number)
        site.get("stable")
    assert len(site.listing("")) == 1 + 2
    for number in range(15):
        site.publish("stable", b"new %d" % number, days=0)
        assert site.get("stable") == b"old 4"
    assert len(site.listing("")) == 1 + 8
    site.set(enabled=False)
    site.publish("stable", b"last", days=0)
    assert site.get("stable") == b"last" and site.listing("") == ["stable"]


def test_the_allowed_content_outlasts_the_eviction_of_an_undated_one(make_bench):
    site = CoolingProxy(make_bench({"gc": {"interval": "100ms"}}))
    site.publish("list", b"A", days=30)
    site.get("list")
    site.up.faults["list"] = lambda handler: handler.answer(200, b"B" * 100_000)
    assert site.get("list") == b"A"
    used = "SELECT 1 FROM download a, download b WHERE b.path = 'list' AND a.used_ms > b.used_ms"
    wait_until("the use is stored", lambda: site.get("list") and select(site.bench.node, used), pause=0.1)
    site.bench.configure(site.proxy, quota=50_000)
    wait_until("the eviction", lambda: figure_of(site.admin, "pantera_proxy_evictions_total"))
    site.bench.configure(site.proxy, quota=500_000)
    assert site.get("list") == b"A"
