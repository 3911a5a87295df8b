# SPDX-License-Identifier: Apache-2.0
"""Which security fixes are reported as being in cooldown. test_advisory_rule.py tries every format."""
import itertools
import shlex

from command_line import Cli
from format_bench import WEEK, tarred
from moving_names import date
from osv_feeds import CRITICAL, day, import_records, osv_record
from pantera import PASSWORD, Client, wait_until

NUMBERS = itertools.count()


class Package:
    """An npm package whose versions have the given ages in days, behind a proxy with a cooldown."""

    def __init__(self, bench, ages, proxy=None, prefix="lib"):
        self.bench, self.admin, self.name = bench, bench.admin, f"{prefix}{next(NUMBERS)}"
        self.proxy = proxy or bench.proxy("npm", cooldown=WEEK)
        versions = {}
        for version in ages:
            bench.up.files[self.path(version)] = tarred({"package/package.json": version})
            dist = {"tarball": f"{bench.up.url}/{self.path(version)}"}
            versions[version] = {"name": self.name, "version": version, "dist": dist}
        times = {version: date(days) for version, days in ages.items()}
        bench.offer(self.name, {"name": self.name, "versions": versions, "time": times})

    def path(self, version):
        return f"{self.name}/-/{self.name}-{version}.tgz"

    def download(self, version, status=200):
        return self.admin.get(f"/{self.proxy}/{self.path(version)}", status)

    def advise(self, events, letter="a", **more):
        record = osv_record(f"GHSA-{self.name}-{letter}", self.name, events, **more)
        import_records(self.admin, record)
        return record

    def waiting(self, client=None):
        fixes = (client or self.admin).must("GET", "/cooldown/fixes?size=100")["items"]
        return {fix["version"]: fix for fix in fixes if fix["package"] == self.name}

    def events(self):
        entries = self.admin.must("GET", "/audit?action=cooldown.fix&size=100")["items"]
        return [entry for entry in entries if f"/{self.name}@" in entry["resource"]]


def with_waiting_fix(bench, proxy=None):
    package = Package(bench, {"1.0.0": 100, "1.0.1": 1}, proxy)
    package.download("1.0.0")
    record = package.advise("introduced 0, fixed 1.0.1")
    wait_until("the fix", package.waiting)
    return package, record


def test_only_young_fixes_of_downloaded_versions_are_listed(bench):
    old = Package(bench, {"1.0.0": 100, "1.0.1": 30, "1.0.2": 1})
    unused = Package(bench, {"1.0.0": 100, "1.0.1": 1}, old.proxy)
    unpublished = Package(bench, {"1.0.0": 100}, old.proxy)
    branches = Package(bench, {"1.0.0": 100, "1.0.1": 1, "2.0.0": 100, "2.0.1": 1}, old.proxy)
    for package in (old, unpublished, branches):
        package.download("1.0.0")
    for package in (old, unused, unpublished):
        package.advise("introduced 0, fixed 1.0.1")
    branches.advise("introduced 0, fixed 1.0.1, introduced 2.0.0, fixed 2.0.1")
    branches.advise("introduced 0, fixed 1.0.1", "b", severity=CRITICAL)
    with_waiting_fix(bench, old.proxy)
    with_waiting_fix(bench, old.proxy)  # A later search has found this one, so the earlier search has ended.

    assert not old.waiting() and not unused.waiting() and not unpublished.waiting()
    assert not bench.asked(unused.name)
    [fix] = branches.waiting().values()
    assert (fix["version"], fix["downloaded"], fix["severity"]) == ("1.0.1", ["1.0.0"], "critical")
    assert fix["advisories"] == [f"GHSA-{branches.name}-b", f"GHSA-{branches.name}-a"]
    assert bench.admin.must("GET", "/cooldown/fixes")["items"][0] == fix
    assert len(branches.events()) == 1
    branches.download("1.0.1", 403)
    assert not bench.asked(branches.path("1.0.1"))

    branches.download("2.0.0")
    wait_until("the other branch's fix", lambda: "2.0.1" in branches.waiting())


def test_the_list_follows_the_present_rules(bench):
    package, record = with_waiting_fix(bench)
    for subject in (f"{package.name}@1.0.1", package.name, record["id"]):
        bench.admin.must("POST", "/exceptions", {"subject": subject, "repo": package.proxy, "reason": "test"})
        assert not package.waiting()
        [exception] = bench.admin.must("GET", f"/exceptions?search={package.name}")["items"]
        remove = exception["remove"]
        bench.admin.must(remove["method"], remove["path"], remove.get("body"))
        wait_until("the fix", package.waiting)

    bench.block(format="npm", package=package.name, versions="1.0.1")
    assert not package.waiting()
    bench.unblock()
    assert package.waiting()
    import_records(bench.admin, {**record, "modified": day(2), "withdrawn": day(2)})
    assert not package.waiting()


def test_a_rejection_names_the_fix_only_while_it_waits(bench):
    package = Package(bench, {"1.0.0": 100, "1.0.1": 1}, bench.proxy("npm", cooldown=WEEK, advisories={
        "refuse_from": "critical"}))
    package.advise("introduced 0, fixed 1.0.1", severity=CRITICAL)
    package.download("1.0.1", 403)
    wait_until("the hint", lambda: b"the fix 1.0.1 is in cooldown" in package.download("1.0.0", 403).body)
    bench.admin.must("POST", "/exceptions", {"subject": package.name, "reason": "trusted"})
    assert b"cooldown" not in package.download("1.0.0", 403).body


def test_a_rejection_names_only_the_fix_of_its_branch(bench):
    proxy = bench.proxy("npm", cooldown=WEEK, advisories={"refuse_from": "critical"})
    package = Package(bench, {"9.0.0": 100, "9.0.1": 1, "10.0.0": 100, "10.0.1": 1}, proxy)
    package.advise("introduced 0, fixed 9.0.1, introduced 10.0.0, fixed 10.0.1", severity=CRITICAL)
    package.download("10.0.1", 403)
    wait_until("the hint", lambda: b"the fix 10.0.1 is in cooldown" in package.download("10.0.0", 403).body)
    assert b"cooldown" not in package.download("9.0.0", 403).body


def test_the_command_works_for_a_name_that_begins_with_a_dash(bench, tmp_path):
    package = Package(bench, {"1.0.0": 100, "1.0.1": 1}, prefix="-lib")
    package.download("1.0.0")
    package.advise("introduced 0, fixed 1.0.1")
    command = wait_until("the fix", package.waiting)["1.0.1"]["command"]
    Cli(tmp_path, f"http://127.0.0.1:{bench.node.api_port}").login()(*shlex.split(command)[1:])
    package.download("1.0.1")


def test_a_fix_is_visible_only_to_readers_of_its_package(bench):
    package, _ = with_waiting_fix(bench)
    for user, repo in (("reader", package.proxy), ("stranger", bench.repository("npm"))):
        permissions = {"api_cooldown_permissions": ["read"], "adapter_basic_permissions": {repo: ["read"]}}
        bench.admin.must("PUT", f"/roles/{user}", {"permissions": permissions})
        bench.admin.must("PUT", f"/users/{user}", {"pass": PASSWORD, "roles": [user]})
        assert bool(package.waiting(Client(bench.node, user, PASSWORD))) == (user == "reader")


def test_the_list_says_which_formats_it_could_not_check(bench):
    bench.proxy("cargo", cooldown=WEEK)
    response = bench.admin.api("GET", "/cooldown/fixes")
    assert response.headers["Pantera-Incomplete"] and "cargo" in response.headers["Pantera-Warning"]
