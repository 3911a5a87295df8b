# SPDX-License-Identifier: Apache-2.0
"""A build that worked yesterday works while an upstream is down, in every format.

A real client installs through a group of a hosted repository and two proxies: the upstream `vendor` lacks the
package, and `public` has it. Every copy expires at once. For each outage the nodes restart, so that no
circuit breaker hides it, and a new workstation must get the same bytes from another node.

All formats share one cluster, except for two whose clients insist on TLS. The tests have no apk or pakx
program, so their drivers stand in."""
import contextlib
import shutil
import threading
from types import SimpleNamespace

import pytest

from client_habits import HABITS, VERSION
from client_trials import Trial, TrialNodes
from conditions import KINDS
from front import Front
from pantera import Cluster, wait_until
from relays import WEB_PAGE, Relay
from replicas import select

CLIENTS = {
    "quick": ["skopeo"],
    "http": ["curl", "npm", "pip", "maven", "gradle", "skopeo", "cargo", "helm", "dotnet", "gem", "composer",
             "apt", "dnf", "micromamba", "r", "conan", "hf", "rebar3", "dart", "ansible", "pakx", "apk"],
    "https": ["go", "terraform"],
}
UPSTREAMS = ("vendor", "public")
HTML = {"Content-Type": "text/html", "Connection": "close"}
ANSWERS = {"503": 503, "429": 429, "firewall-200": 200, "firewall-403": 403}
OUTAGES = ["refusing", "hanging", "offline", *ANSWERS]
EXPIRED = {"metadata": {"ttl": "0s"}, "negative": {"ttl": "0s"}}
PACKAGE = "dep"
# These have the node's address, or paths of the workstation.
LOCAL_FILES = ("*/conda-meta/*.json", ".nupkg.metadata", "library/*/DESCRIPTION")


class Build(Trial):
    def __init__(self, drill, client):
        self.drill, habits = drill, HABITS[client]
        self.kind, self.name = KINDS[habits.format], habits.on_page(PACKAGE)
        self.origin = drill.site.admins[habits.schemes[0]]
        super().__init__(drill.site, client, drill.folder / client)
        self.publish("theirs", PACKAGE)

    def repositories_make(self):
        self.drill.repositories_make(self)

    def admin(self, role):
        return self.origin if role == "theirs" else self.drill.admin

    def run(self):
        """The installed files."""
        try:
            (proof,) = self.install("group", PACKAGE)
            files = [path for path in (proof, *proof.rglob("*")) if path.is_file()]
            return {f.name: any(map(f.match, LOCAL_FILES)) or f.read_bytes() for f in files}
        finally:
            shutil.rmtree(self.drill.folder / self.client)


class DriverBuild:
    def __init__(self, drill, client):
        self.drill, self.client, self.kind = drill, client, KINDS[client]
        self.name, self.origin = self.kind.packages[0], drill.site.admins["http"]
        drill.repositories_make(self)
        assert self.kind.publish(self.origin, f"{client}-theirs", self.name, VERSION).status < 300

    def run(self):
        where = self.drill.admin, f"{self.client}-group", self.name
        assert VERSION in self.kind.versions(*where)
        answer = self.kind.download(*where, VERSION)
        assert answer.status == 200, answer
        return answer.body


class Drill:
    def __init__(self, stack, folder, table):
        self.stack, self.folder = stack, folder
        self.site = self.closing(TrialNodes(folder))
        self.front = self.closing(Front(folder / "certs", []))
        config = {"base_url": f"https://127.0.0.1:{self.front.port}"} if table == "https" else {}
        self.cluster = Cluster(folder / "cluster", config=config)
        stack.callback(self.cluster.stop)
        self.start(1)
        self.relays = {name: [] for name in UPSTREAMS}
        self.builds = [(Build if name in HABITS else DriverBuild)(self, name) for name in CLIENTS[table]]
        self.yesterday = {build: build.run() for build in self.builds}
        self.has_newer = False
        self.wait_for_absences()

    def closing(self, thing):
        return self.stack.enter_context(contextlib.closing(thing))

    def start(self, number):
        self.cluster.start()
        self.admin = self.cluster.node(number).admin()
        self.front.ports[:] = [self.admin.node.port]

    def repositories_make(self, build):
        def save(admin, role, suffix="", **keys):
            keys |= {} if role == "group" else {"storage": "default"}
            keys |= {"signature": "own"} if suffix == "-proxy" and build.kind.passes_signature else {}
            name = f"{build.client}-{role}"
            admin.must("PUT", f"/repositories/{name}", {"repo": {"type": build.kind.name + suffix, **keys}})
            return name

        build.origin.folder = str(self.folder)
        token = build.origin.must("POST", "/auth/token/generate", {"label": build.client})["token"]
        members = [save(self.admin, "own")]
        for upstream, role in zip(UPSTREAMS, ("empty", "theirs"), strict=True):
            relay = self.closing(Relay(SimpleNamespace(nodes=[build.origin.node], api_token=token)))
            relay.real_path = lambda path, role=role: path.replace("-theirs/", f"-{role}/", 1)
            self.relays[upstream].append(relay)
            remote = relay.remote(build.kind, save(build.origin, role))
            members.append(save(self.admin, upstream, "-proxy", remotes=[remote], cache=EXPIRED))
        save(self.admin, "group", "-group", members=members)

    def wait_for_absences(self):
        """A node stores them in batches, in the order in which it has learned them."""
        remote = {"url": self.relays["vendor"][0].url}
        repo = {"type": "file-proxy", "storage": "default", "remotes": [remote]}
        self.admin.must("PUT", "/repositories/last", {"repo": repo})
        self.admin.get("/last/no/file", 404)
        query = "SELECT 1 FROM absence WHERE path = 'no/file'"
        wait_until("the row", lambda: select(self.admin.node, query))

    def publish_newer(self):
        """Somebody also looks at the tag and the branch, but fetches nothing that they name."""
        looks = {"skopeo": f"/v2/skopeo-public/skopeo-theirs/{PACKAGE}/manifests/{VERSION}",
                 "hf": f"/hf-public/api/models/acme/{PACKAGE}"}
        for build in () if self.has_newer else self.builds:
            version = VERSION if build.client == "skopeo" else "1.1.0"
            repo = f"{build.client}-theirs"
            answer = build.kind.publish(build.origin, repo, build.name or PACKAGE, version)
            assert answer.status < 300, (build.client, answer)
            if build.client in looks:
                self.admin.get(looks[build.client])
        self.has_newer = True

    def switch(self, upstream, offline):
        for build in self.builds:
            path = f"/repositories/{build.client}-{upstream}"
            self.admin.must("PATCH", path, {"repo": {"offline": offline}})

    @contextlib.contextmanager
    def outage(self, upstream, kind):
        with contextlib.ExitStack() as undo:
            over = threading.Event()
            undo.callback(over.set)
            for relay in self.relays[upstream]:
                undo.callback(setattr, relay, "every", relay.relay)
                if kind == "refusing":
                    undo.enter_context(relay.refusing())
                elif kind == "hanging":
                    relay.every = lambda _: over.wait()
                elif kind in ANSWERS:
                    relay.every = lambda request: request.answer(ANSWERS[kind], WEB_PAGE, HTML)
            for node in self.cluster.nodes:
                node.stop()
            self.start(2)
            if kind == "offline":
                self.switch(upstream, True)
                undo.callback(self.switch, upstream, False)
            yield

    def failures(self):
        failed = {}
        for build in self.builds:
            try:
                assert build.run() == self.yesterday[build]
            except AssertionError as error:
                failed[build.client] = str(error)
        return failed

    @contextlib.contextmanager
    def blocks(self):
        with contextlib.ExitStack() as undo:
            for build in self.builds:
                name = build.kind.proxied(f"{build.client}-theirs", build.name or f"{PACKAGE}.txt")
                subject = {"format": build.kind.name, "package": build.kind.named(name), "reason": "malware"}
                block = self.admin.must("POST", "/blocks", subject)
                undo.callback(self.admin.api, "DELETE", f"/blocks/{block['id']}")  # gradle shares one
            yield


@pytest.fixture(name="drills", scope="module")
def _drills(tmp_path_factory):
    with contextlib.ExitStack() as stack:
        made = {}

        def drill_of(table):
            if table not in made:
                made[table] = Drill(stack, tmp_path_factory.mktemp(table), table)
            return made[table]

        yield drill_of


ROWS = [pytest.param(table, upstream, outage, marks=pytest.mark.long)
        for table in ("http", "https") for upstream in UPSTREAMS for outage in OUTAGES]


@pytest.mark.parametrize("table, upstream, outage", [("quick", "public", "503"), *ROWS])
def test_the_same_build_gets_the_same_bytes(drills, table, upstream, outage):
    """The vendor's rows come first: while `public` works, a build rightly gets its newer version."""
    drill = drills(table)
    if upstream == "public":
        drill.publish_newer()
    with drill.outage(upstream, outage):
        failed = drill.failures()
        assert not failed, "\n".join(f"{client}: {text}" for client, text in failed.items())
        if (upstream, outage) == ("public", "503"):
            with drill.blocks():
                assert list(drill.failures()) == CLIENTS[table]


def test_the_drill_has_every_format():
    clients = CLIENTS["http"] + CLIENTS["https"]
    assert {HABITS[name].format if name in HABITS else name for name in clients} == set(KINDS)
