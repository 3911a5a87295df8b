# SPDX-License-Identifier: Apache-2.0
"""A company that goes through the calendar on three nodes, with a bucket and a load balancer."""
import collections
import contextlib
import json
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from typing import NamedTuple

import month_calendar as calendar
from backups import check, start_retention, wait_job
from deletions import Deletions
from download_record import affected, stored_number
from fake_clock import Clock
from membership import members
from month_balancer import Balancer
from month_clients import JOBS, OK
from month_packages import MAVEN_GROUP, Catalog, Registry
from osv_feeds import CRITICAL, import_records, osv_record
from pantera import PASSWORD, USER, Cluster, Patient, wait_until
from replicas import change_replica, check_replicas, was_replaced
from slow_bucket import SlowBucket
from upgrades import TODAY, Traffic, make_leader, replace, wait_state

DAY_SECONDS = 86400
ADVISORY = "CVE-2099-1"
# Some caches and the garbage collector follow the monotonic clock, which is not simulated.
CACHE_SECONDS = 1
CACHE = {"metadata": {"ttl": f"{CACHE_SECONDS}s"}, "negative": {"ttl": f"{CACHE_SECONDS}s"}}
NODE_CONFIG = {"gc": {"interval": "3s", "grace": "10s"}}
BUCKET_RATIO_LIMIT = 1.1
# Five and a half days, so that the result does not depend on the time of day.
OLD_AND_UNUSED = {"older_than": "132h", "unused_for": "3d"}
PACKAGE_RULES = [OLD_AND_UNUSED | {"keep_versions": 3}]
IMAGE_RULES = [OLD_AND_UNUSED | {"versions": ["build-*"]}, {"versions": ["main"], "keep_versions": 3}]
WRONG_RULES = [{"keep_versions": 1}]
INDEX_PATHS = {"maven": "/{repo}/test/{name}/maven-metadata.xml", "npm": "/{repo}/{name}",
               "pypi": "/{repo}/simple/{name}/", "docker": "/v2/{repo}/team/{name}/manifests/main"}


class MonthClock(Clock):
    """Day 0 begins tomorrow at nine in the morning, so no simulated day crosses midnight."""

    def __init__(self, folder):
        super().__init__(folder)
        self.started = int(time.time())
        self.set_day(0)

    def midnight(self, day):
        return (self.started // DAY_SECONDS + 1 + day) * DAY_SECONDS

    def set_day(self, day):
        """Returns the new time in milliseconds."""
        offset = self.midnight(day) + 9 * 3600 - self.started
        self.set(f"+{offset}")
        return int((time.time() + offset) * 1000)


def rules_of(kind):
    return IMAGE_RULES if kind == "docker" else PACKAGE_RULES


class Company:
    def __init__(self, stack, folder, program):
        def closing(thing):
            return stack.enter_context(contextlib.closing(thing))

        self.clock, catalog = MonthClock(folder), Catalog(folder)
        self.upstreams = {name: closing(Registry(name, catalog, self.clock)) for name in calendar.UPSTREAMS}
        self.bucket = closing(SlowBucket())
        self.cluster = Cluster(folder / "cluster", self.bucket.storage(), NODE_CONFIG)
        stack.callback(self.cluster.stop)
        self.nodes = self.cluster.nodes
        for node in self.nodes:
            node.program = program
            node.env |= self.clock.env
        self.cluster.start()
        self.site = closing(Balancer(self.nodes))
        self.admin = Patient(self.site, USER, PASSWORD)
        self.costs = []
        self.create_repositories()
        ci_token, self.employee_token = self.create_accounts()
        self.jobs = {job.kind: job(folder, catalog, self.site.port, ci_token) for job in JOBS}

    def create_repositories(self):
        def create(name, kind, **keys):
            self.admin.must("PUT", f"/repositories/{name}?probe=false", {"repo": {"type": kind, **keys}})

        cooldown = {"enabled": True, "minimum_allowed_age": f"{calendar.COOLDOWN_DAYS}d"}
        self.admin.must("PUT", "/cooldown/config", cooldown)
        self.admin.put_repo("files")  # for Traffic
        for kind in INDEX_PATHS:
            create(f"{kind}-own", kind, storage="default", retention=rules_of(kind))
            for name, upstream in self.upstreams.items():
                create(f"{kind}-{name}", f"{kind}-proxy", storage="default", cache=CACHE,
                       remotes=[{"url": upstream.remote(kind)}])
            create(kind, f"{kind}-group", upload_to=f"{kind}-own",
                   members=[f"{kind}-{name}" for name in ("own", *self.upstreams)])

    def create_accounts(self):
        """Returns the tokens of CI and of the employee who will leave."""
        self.admin.put_role("developers", {"*": ["read", "write"]})
        self.admin.put_user("alice", roles=["developers"])
        self.admin.must("PUT", "/service-accounts/ci", {"roles": ["developers"]})
        request = {"label": "work", "expiry_days": 60}
        return (self.admin.must("POST", "/service-accounts/ci/tokens", request)["token"],
                Patient(self.site).login("alice").must("POST", "/auth/token/generate", request)["token"])

    # --- what happens before the builds ---

    def begin_day(self, day):
        """The nodes keep running, so whatever they hold in memory ages too. Retention follows the cluster's
        own clock, which ignores jumps on purpose. That clock is therefore set in the replicas."""
        time.sleep(CACHE_SECONDS)
        for upstream in self.upstreams.values():
            upstream.update(day)
        query = "SELECT count(*) FROM counter WHERE name = 'settled_ms'"
        wait_until("the cluster's clock", lambda: all(stored_number(node, query) for node in self.nodes))
        now_ms = self.clock.set_day(day)
        for node in self.nodes:
            change_replica(node, f"UPDATE counter SET value = {now_ms} WHERE name = 'settled_ms'")

    def upgrade(self, node):
        """Node 2 leads, so the cluster has one day with an old leader and one with a new leader."""
        with Traffic(self.nodes[0].admin(), self.nodes) as traffic, traffic.without(node):
            replace(node, TODAY)
        traffic.assert_undisturbed()
        make_leader(self.admin, self.cluster.node(2))
        if all(node.program is TODAY for node in self.nodes):
            wait_state(self.admin, "done")

    def handle_events(self, day):
        if day == calendar.ADVISORY_ARRIVES:
            names = {"Maven": f"{MAVEN_GROUP}:parser", "npm": "parser", "PyPI": "parser"}
            for ecosystem, name in names.items():
                import_records(self.admin, osv_record(f"GHSA-{ecosystem}", name, "introduced 0, fixed 1.0.1",
                                                      ecosystem, severity=CRITICAL, aliases=[ADVISORY]))
        if day == calendar.EMPLOYEE_LEAVES:
            self.admin.must("POST", "/users/alice/disable")
        if day == calendar.NODE_IS_REPLACED:
            self.replace_leader()
        if day == calendar.VULNERABLE_VERSIONS_ARE_BLOCKED:
            rule = {"advisories": {"refuse_from": "high"}}
            for kind in ("maven", "npm", "pypi"):
                self.admin.must("PATCH", f"/repositories/{kind}-public", {"repo": rule})

    def replace_leader(self):
        node = self.cluster.leader()
        node.kill()
        node.wipe()
        node.start(wait=False).wait_ready(90)
        wait_until("three voters", lambda: [m["role"] for m in members(self.admin).values()] == ["voter"] * 3)

    def run_retention(self):
        """The scheduler looks once a minute, which is longer than a day here."""
        return wait_job(self.nodes, start_retention(self.admin), self.admin.authorization)

    def set_rules(self, rules):
        for kind in INDEX_PATHS:
            change = {"retention": rules or rules_of(kind)}
            self.admin.must("PATCH", f"/repositories/{kind}-own", {"repo": change})

    def undo_a_wrong_rule(self):
        """Someone runs a rule that also deletes what the locked builds use, and notices it at once."""
        self.set_rules(WRONG_RULES)
        run = self.run_retention()
        self.set_rules(None)
        seen = {"left": {kind: sorted(job.own_versions(self.admin)) for kind, job in self.jobs.items()}}
        found = self.admin.must("GET", f"/deletions?request_id=retention-{run['id']}")
        versions = [version for deletion in found["items"]
                    for version in Deletions(self.admin, deletion["repository"]).undo(deletion["id"])]
        return seen | {"undo": [version for version in versions if version.get("skipped")] or OK}

    def failover(self, day):
        if day not in calendar.LEADER_DIES:
            return contextlib.nullcontext()
        return self.site.losing(self.cluster.leader())

    @contextlib.contextmanager
    def outage(self, day):
        if day not in calendar.OUTAGES:
            yield
            return
        name, kind = calendar.OUTAGES[day]
        with self.upstreams[name].outage(kind):
            yield
        wait_until("the end of the nodes' pauses", lambda: self.is_reachable(name), 90, 0.5)

    def is_reachable(self, upstream):
        return all(
            node.client().repo("GET", path.format(repo=f"{kind}-{upstream}", name=uuid.uuid4())).status == 404
            for node in self.nodes for kind, path in INDEX_PATHS.items())

    # --- what the builds cost ---

    def upstream_requests(self):
        return sum((upstream.take_requests() for upstream in self.upstreams.values()), collections.Counter())

    @contextlib.contextmanager
    def counting(self):
        self.upstream_requests()  # These were the test's own.
        self.site.unavailable = 0
        yield
        storage = self.storage()
        self.costs.append({
            "upstream requests": self.upstream_requests(), "responses with 503": self.site.unavailable,
            "stored bytes": storage["bytes"], "bytes kept for undo": storage["deleted_bytes"]})

    def storage(self):
        (storage,) = self.admin.at(self.cluster.leader()).must("GET", "/storages")
        return storage

    def bucket_ratio(self):
        """The bucket's size relative to the stored bytes. The garbage collector's grace period is real
        time, which spans several days on a fast machine, so it first gets time to catch up."""
        deadline = time.monotonic() + 60
        while True:
            objects = self.bucket.objects.copy()
            size = sum(len(objects[key]) for key in objects if key.startswith("blobs/"))
            ratio = size / self.storage()["bytes"]
            if ratio < BUCKET_RATIO_LIMIT or time.monotonic() > deadline:
                return ratio
            time.sleep(1)

    # --- what users see ---

    def run_job(self, job, day):
        job.start(day)
        seen = job.work()
        if day:
            seen["versions"] = sorted(job.own_versions(self.admin))
        return {f"{job.kind} {step}": result for step, result in seen.items()}

    def employee_access(self, day):
        """The statuses of a download from each node."""
        version = calendar.value_on(day, calendar.LOCKS)["parser"]
        clients = {"token": Patient(self.site, token=self.employee_token),
                   "password": Patient(self.site, "alice", PASSWORD)}
        return {name: [client.at(node).repo("GET", f"/npm/parser/-/parser-{version}.tgz").status
                       for node in self.nodes] for name, client in clients.items()}

    def affected_users(self, day):
        answer = affected(self.admin.at(self.nodes[day % 3]), ADVISORY)
        stored = ["{repository} {version}".format_map(row) for row in answer["stored"]["items"]]
        downloads = {"{user} {repository} {version}".format_map(row) for row in answer["downloads"]["items"]}
        return {"stored": sorted(stored), "downloads": sorted(downloads)}

    def observe(self, day):
        seen = {"retention": self.run_retention()["state"]}
        if day == calendar.WRONG_RULE_IS_UNDONE:
            seen["wrong rule"] = self.undo_a_wrong_rule()
        with self.outage(day), self.failover(day), self.counting(), ThreadPoolExecutor() as pool:
            for results in pool.map(lambda job: self.run_job(job, day), self.jobs.values()):
                seen |= results
        if day:
            seen["employee"] = self.employee_access(day)
        if day >= calendar.ADVISORY_ARRIVES:
            seen["affected"] = self.affected_users(day)
        if day == calendar.LAST_DAY:
            seen["remaining images"] = self.jobs["docker"].remaining_images()
            seen["lost files"] = check(self.admin, self.nodes).get("lost", 0)
            check_replicas(self.cluster)
            seen["diverged replicas"] = [node.id for node in self.nodes if was_replaced(node)]
        return seen


class Month(NamedTuple):
    """Each list has one entry for each day."""

    journal: list  # {subject: observation}, which is the same in every run
    costs: list  # {subject: figure}, which varies a little
    bucket_ratio: float  # after the last day


def run_month(folder, program, upgrades=False):
    """`folder` keeps a copy of the result, and the clients' output."""
    journal = []
    with contextlib.ExitStack() as stack:
        company = Company(stack, folder, program)
        for day in (0, *calendar.DAYS):
            company.begin_day(day)
            if upgrades and day in calendar.UPGRADES:
                company.upgrade(company.cluster.node(calendar.UPGRADES[day]))
            company.handle_events(day)
            journal.append(company.observe(day))
            (folder / "journal.json").write_text(json.dumps(journal, indent=1))
            (folder / "costs.json").write_text(json.dumps(company.costs, indent=1))
        return Month(journal, company.costs, company.bucket_ratio())
