# SPDX-License-Identifier: Apache-2.0
"""Random histories of one package in nested groups. After each step, index, download, explain, page and
search must agree with a model that knows nothing about caches. A failure prints the history."""

import contextlib
import copy
import http.client
import itertools
import random
import re
from dataclasses import dataclass, field
from urllib.parse import quote, urlencode

import pytest

from drivers import FORMATS, sha256
from listed_digests import digests_text, has_digest
from pantera import PASSWORD, import_file
from relays import Answer, Relay, days_ago

DEFAULT_CONDITION = "one node"
VERSIONS = ("1.0.0", "1.1.0", "1.2.0")
OLD, LONG_AGO_MS = VERSIONS[0], 1577934245000  # the other versions are too young for the cooldown
RUNS = [
    ("one node", 0),
    *(pytest.param("one node", seed, marks=pytest.mark.long) for seed in (1, 2, 3)),
    ("three nodes", 0),
    ("small_caches", 0),
]


@dataclass
class Member:
    name: str
    origin: str  # the hosted repository that has its files; for a proxy behind `relay`
    relay: Relay = None
    builds: dict = field(default_factory=dict)  # version: bytes
    removed: set = field(default_factory=set)  # versions of which it may still have a copy
    stored: set = field(default_factory=set)  # builds of which it certainly has a copy
    had: set = field(default_factory=set)  # all versions that it has ever had
    cools: bool = False
    fails: bool = False


class GroupModel:
    """The repositories, the steps that change them, and what the manual promises about them."""

    def __init__(self, place, kind, seed, cleanup):
        self.place, self.admin = copy.copy(place), place.admin
        self.kind, self.package = kind, kind.packages[0]
        self.random, self.cleanup = random.Random(f"{kind} {seed}"), cleanup
        self.blocks, self.all_builds, self.is_ours = {}, {version: [] for version in VERSIONS}, False
        self.builders, self.owners = {}, {}  # build: member; (group, version): the proxy that has served it
        cleanup.callback(self.unblock_all)
        first, second = self.proxies = [self.proxy(), self.proxy()]
        name = place.repository(kind, write_policy="allow")
        self.hosted = Member(name, name)
        members = [first.name, place.group(kind, name, second.name)]
        self.listed = place.group(kind, *members, order="listed", allow_upstream=["*"])
        self.guarded = place.group(kind, *reversed(members))

    def proxy(self):
        relay = self.cleanup.enter_context(contextlib.closing(Relay(self.place)))
        origin, ask = self.place.repository(self.kind, write_policy="allow"), relay.ask

        def ask_dated(request):
            answer = ask(request)
            if self.kind.dated_by == "header" and OLD in request.path:
                answer.headers["Last-Modified"] = days_ago(400)
            return answer

        relay.ask = ask_dated
        if self.kind.name == "docker":  # so that the image has the same name in all members
            relay.real_path = lambda path: path.replace("/v2/", f"/v2/{origin}/")
        return Member(self.place.proxy_of(self.kind, [relay.remote(self.kind, origin)]), origin, relay)

    def change_user(self):
        """Of the test and its relays, because pakx limits the requests of each user."""
        name = f"user{next(self.place.numbers)}"
        self.place.admin.must("PUT", f"/users/{name}", {"pass": PASSWORD, "roles": ["admin"]})
        self.admin = self.place.client(user=name, password=PASSWORD)
        self.place.api_token = self.admin.must("POST", "/auth/token/generate", {"label": name})["token"]

    def configure(self, member, **keys):
        repo = self.admin.must("GET", f"/repositories/{member.name}")["repo"] | keys
        self.admin.must("PUT", f"/repositories/{member.name}", {"repo": repo})

    def settle(self, member):
        """A download ends before its row is stored. A listing waits for the rows of its node."""
        for client in self.admin.clients:
            client.must("GET", f"/repositories/{member.name}/tree")

    def download(self, repo, version):
        try:
            return self.kind.download(self.admin, repo, self.package, version)
        except http.client.IncompleteRead:  # blocks.md: only the last byte showed the blocked digest
            assert self.hides_a_block(self.listed, version)
            for client in self.admin.clients:
                client.close()
            return Answer(403, {}, b"")

    # --- the model ---

    def members(self, group):
        asked = self.asked_members(group)
        if not self.kind.merges_members:
            return [member for member in self.owner_first(asked, group, None) if member.builds][:1]
        return asked

    def owner_first(self, members, group, version):
        owner = self.owners.get((group, version))
        if owner not in members:
            return members
        return [member for member in members[: members.index(owner)] if not member.relay] + [owner]

    def suppliers(self, group, version):
        return self.owner_first(self.members(group), group, version)

    def note_served(self, group, version, build):
        """conda.md: a group takes each package from the first member that has it."""
        if self.builders[build].relay and self.kind.name != "conda":
            unit = version if self.kind.merges_members else None
            assert self.owners.setdefault((group, unit), self.builders[build]) is self.builders[build]

    def owner_has_lost(self, group, version):
        """Indexes without digests may still list another member's build."""
        owner = self.owners.get((group, version))
        return owner in self.members(group) and version not in owner.builds

    def passed_over(self, group):
        """Members that do not answer for the package. Pages and searches still show their files."""
        return [member for member in self.asked_members(group) if member not in self.members(group)]

    def asked_members(self, group):
        if group == self.listed:
            return [self.proxies[0], self.hosted, self.proxies[1]]
        return [self.hosted] if self.is_ours else self.proxies[::-1]

    def is_young(self, member, version):
        is_old = version == OLD and (self.kind.keeps_age or self.kind.dated_by == "header")
        return member.cools and not is_old

    def refuses(self, member, version):
        is_blocked = version in self.blocks or member.builds[version] in self.blocks
        return is_blocked or self.is_young(member, version)

    def holders(self, group, version):
        return [member for member in self.suppliers(group, version) if version in member.builds]

    def winner(self, group, version):
        """All builds differ, so only the owner can supply a version."""
        return next((m for m in self.holders(group, version)[:1] if not self.refuses(m, version)), None)

    def may_recall(self, group, version):
        """cooldown.md: a cached version stays listed while its successor is in cooldown."""
        return self.kind.replaces_versions and any(
            version in m.removed and any(later >= version and self.is_young(m, later) for later in m.builds)
            for m in self.members(group)
        )

    def owner_may_have_copy(self, group, version):
        """A copy of a removed version keeps its place."""
        known = (m for m in self.suppliers(group, version) if version in m.builds or version in m.removed)
        return any(version not in first.builds for first in itertools.islice(known, 1))

    def hides_a_block(self, group, version):
        """The index of one package knows a blocked digest only by a stored file."""
        builds = [(m.builds[version], m) for m in self.holders(group, version) if m.relay]
        return any(build in self.blocks and build not in member.stored for build, member in builds)

    def has_own_url(self, group, version):
        """proxies.md: only the hosted member has the URL that the driver tries for an unlisted version."""
        is_hosted = self.hosted in self.members(group) and version in self.hosted.builds
        return self.kind.name == "php" and is_hosted and not self.refuses(self.hosted, version)

    def may_list_blocked_image(self, group, version):
        """images.md: a list of tags has no digests."""
        if self.kind.name != "docker" or version in self.blocks:
            return False
        return any(owner.builds[version] in self.blocks for owner in self.holders(group, version)[:1])

    # --- steps ---

    def publish(self, member, version):
        """Or rebuilds."""
        if not member.relay and version in self.blocks:
            return  # the test could not read the file back
        self.remove(member, version)
        content = f"b{sum(map(len, self.all_builds.values()))}"
        response = self.kind.publish(self.admin, member.origin, self.package, version, content)
        assert response.status < 300, response
        build = self.download(member.origin, version)
        assert build.status == 200, build
        if member.relay and version == OLD and self.kind.keeps_age and self.kind.dated_by == "index":
            assert self.kind.delete(self.admin, member.origin, self.package, version).status < 300
            path = f"{member.origin}/{self.kind.file(self.package, version)}"
            import_file(self.admin, self.kind.name, path, build.body, LONG_AGO_MS)
        member.builds[version] = build.body
        self.builders[build.body] = member
        member.had.add(version)
        self.all_builds[version].append(build.body)
        self.is_ours |= member is self.hosted

    def remove(self, member, version):
        if member.builds.pop(version, None) is None:
            return
        if self.kind.name == "conan":  # the driver deletes only one of its files
            revision = f"/{member.origin}/v2/conans/{self.package}/revisions/{version}"
            response = self.admin.repo("DELETE", revision)
        else:
            response = self.kind.delete(self.admin, member.origin, self.package, version)
        assert response.status < 300, response
        if member.relay:
            member.removed.add(version)
            if not self.kind.index_has_digests or not self.kind.notices_new_bytes:
                self.evict(member)  # no index tells the proxy that its copy is outdated

    def fetch(self, member, version):
        if self.kind.has_index:
            self.kind.index(self.admin, member.name, self.package)
        member.stored.add(self.download(member.name, version).body)
        self.settle(member)

    def evict(self, proxy, _version=None):
        self.settle(proxy)
        self.admin.must("DELETE", f"/repositories/{proxy.name}/cache")
        proxy.stored, proxy.removed = set(), set()

    def fail(self, proxy, _version):
        """Until the next step. A 5xx would pause the remote, and 400 can mean that it lacks an API."""
        proxy.fails, proxy.relay.every = True, proxy.relay.status(409)

    def fail_cold(self, proxy, version):
        """The proxy has its index, but no file."""
        self.evict(proxy)
        if self.kind.has_index:
            self.kind.versions(self.admin, self.listed, self.package)
        self.fail(proxy, version)

    def cool(self, proxy, _version):
        proxy.cools = bool(self.kind.dated_by) and not proxy.cools
        self.configure(proxy, cooldown={"enabled": proxy.cools, "duration": "P7D"})

    def block(self, key, subject):
        body = {"reason": "steals tokens", "exempt": [proxy.origin for proxy in self.proxies], **subject}
        self.blocks[key] = self.admin.must("POST", "/blocks", body)["id"]

    def block_name(self, _member, version):
        self.block(version, self.kind.blocked(self.package, version))

    def block_digest(self, member, version):
        if version in member.builds:
            self.fetch(member, version)
            self.block(member.builds[version], {"digest": "sha256:" + sha256(member.builds[version])})

    def unblock_all(self, *_):
        while self.blocks:
            self.admin.must("DELETE", f"/blocks/{self.blocks.popitem()[1]}")

    def free(self, *_):
        for group in {group for group, _ in self.owners}:
            self.admin.must("POST", f"/repositories/{group}/free", {"package": "*", "version": "*"})
        self.owners.clear()

    def retain(self, *_):
        """Retention may delete any hosted version, except the last usable one."""
        hosted = self.hosted
        usable = {version for version in hosted.builds if not self.refuses(hosted, version)}
        self.configure(hosted, retention=[{"keep_versions": 1}])
        self.place.run_retention()
        self.configure(hosted, retention=[])
        hosted.builds = {v: b for v, b in hosted.builds.items() if self.is_hosted(v)}
        assert not usable or usable & set(hosted.builds)

    def is_hosted(self, version):
        if not self.kind.has_file_names:
            return self.page(self.hosted.name, version=version) is not None
        query = urlencode({"path": self.kind.file(self.package, version)})
        return self.admin.api("GET", f"/repositories/{self.hosted.name}/artifact?{query}").status == 200

    def page(self, repo, **query):
        got = self.admin.api("GET", f"/repositories/{repo}/packages/{quote(self.package)}?{urlencode(query)}")
        assert got.status in (200, 404), got
        return got.json() if got.status == 200 else None

    def steps(self, rounds):
        """Each round has every kind of step, in a random order. It begins with rival builds."""
        for proxy in self.proxies:
            for version in VERSIONS[:2]:
                self.publish(proxy, version)
        yield self.fetch, self.proxies[1], OLD
        upstream = [self.publish, self.publish, self.remove, self.fetch, self.evict, self.cool]
        deck = [(step, self.proxies) for step in (*upstream, self.fail, self.fail_cold)]
        deck += [(step, [self.hosted]) for step in (self.publish, self.publish, self.retain)]
        anywhere = (self.block_name, self.block_digest, self.unblock_all, self.remove, self.free)
        deck += [(step, [*self.proxies, self.hosted]) for step in anywhere]
        for step, members in self.random.sample(deck * rounds, len(deck) * rounds):
            member = self.random.choice(members)
            versions = VERSIONS if step == self.publish else sorted(member.builds) or VERSIONS
            for proxy in self.proxies:
                proxy.fails, proxy.relay.every = False, proxy.relay.relay
            yield step, member, self.random.choice(versions)


def plain(version):
    """Without go's "v" and the revisions of rpm and apk. The id of a commit has the version's bytes."""
    if re.fullmatch("[0-9a-f]{40}", version):
        return bytes.fromhex(version).decode().strip()
    return re.sub(r"^v|-1$|-r0$", "", version)


def listed_versions(model, group):
    """None: there is no index."""
    try:
        return model.kind.versions(model.admin, group, model.package) if model.kind.has_index else None
    except AssertionError as refusal:
        if "<502 " in str(refusal) and any(proxy.fails for proxy in model.proxies):
            return None
        raise


def check_download(model, group, version, listed):
    """Returns whether the model knows the one right answer."""
    got, winner, members = model.download(group, version), model.winner(group, version), model.members(group)
    fails = any(proxy.fails for proxy in model.proxies)
    if got.status == 200:
        assert got.body in model.all_builds[version]
        model.note_served(group, version, got.body)
        assert version not in model.blocks and got.body not in model.blocks
        if listed and version in listed and model.kind.index_has_digests:
            text = digests_text(model.kind, model.admin, group, model.package, version)
            assert has_digest(text, got.body) or (fails and b"the member '" in text), (got, text)
    if fails or model.hides_a_block(group, version) or model.owner_may_have_copy(group, version):
        return False
    if winner:
        served = [m.name for m in members if m.builds.get(version) == got.body]
        assert served == [winner.name], got
    elif model.has_own_url(group, version):
        assert got.body == model.hosted.builds[version], got
    elif any(version in member.removed for member in members):
        assert got.status in (200, 403, 404), got  # a stored copy answers if no other member has the file
        assert got.body not in [member.builds.get(version) for member in members]
    else:
        assert got.status in (403, 404), got
    return bool(winner) or not model.owner_has_lost(group, version)


def check_index(model, group, version, listed):
    winner = model.winner(group, version)
    if model.kind.name == "conda":  # all records of a package come from one member
        first = next((member for member in model.members(group) if member.builds), None)
        winner = winner if winner is first else None
    if winner or not (model.may_recall(group, version) or model.may_list_blocked_image(group, version)):
        assert (version in listed) == bool(winner), "index"


def check_explanation(model, group, version):
    spelled = model.kind.blocked(model.package, version)["versions"]
    separator = {"conan": "#", "docker": ":"}.get(model.kind.name, "@")
    query = urlencode({"repository": group, "package": model.package + separator + spelled})
    steps = model.admin.must("GET", f"/explain?{query}")["steps"]
    refusing = {s.get("repository") for s in steps if (s["step"], s["verdict"]) == ("policy", "refused")}
    for member in model.holders(group, version)[:1]:
        assert (member.name in refusing) == model.refuses(member, version), ("explain", member.name, steps)


def check_page(model, group, version, page):
    winner = model.winner(group, version)
    shown = [item for item in (page or {}).get("versions", ()) if plain(item["version"]) == version]
    dropped = [m for m in model.members(group) if version in m.removed and version not in m.builds]
    if any(model.kind.name != "npm" or not member.builds for member in dropped):
        return  # api-usage.md: a page shows stored copies, and reads upstream's index only in npm
    if any(m.cools and version in m.had - m.builds.keys() for m in model.members(group)):
        return  # It also shows the versions whose downloads the cooldown has rejected.
    if winner:
        assert [(i.get("repository", page["repository"]), i.get("blocked")) for i in shown] == [
            (winner.name, None)
        ], ("page", page)
    elif model.holders(group, version) and not dropped:
        others = [member.name for member in model.passed_over(group)]
        owner, *rivals = model.holders(group, version)
        if model.kind.name != "npm" and model.is_young(owner, version):  # it may not be known
            others += [member.name for member in rivals]
        shown = [item for item in shown if item.get("repository", page["repository"]) not in others]
        assert all("blocked" in item for item in shown), f"page: {shown}"


def check_latest(model, group):
    query = urlencode({"q": model.kind.word(model.package), "repo": group})
    for path in (f"/repositories/{group}/packages", f"/search/packages?{query}"):
        items = model.admin.must("GET", path)["items"]
        assert len(items) <= 1, items
        latest = plain(items[0].get("latest", "")) if items else ""
        served = [version for version in VERSIONS if model.winner(group, version)]
        copies = [v for member in model.members(group) for v in member.removed if v not in model.blocks]
        copies += [v for m in model.passed_over(group) for v in (*m.builds, *m.removed)]
        copies += [v for m in model.members(group) for v in m.builds if not model.refuses(m, v)]
        assert latest in ("", *served, *copies), (path, items)
        if served and model.kind.orders_versions:
            assert latest >= served[-1], (path, items)


def check(model, group):
    listed, certain = listed_versions(model, group), []
    for version in VERSIONS:
        print("  download", group, version)
        if check_download(model, group, version, listed):
            certain.append(version)
    if not model.kind.has_versions or not certain:
        return
    # Some indexes learn only from a download how old a file is, or that a blocked copy is outdated.
    if model.kind.dated_by == "header" or any(isinstance(key, bytes) for key in model.blocks):
        listed = listed_versions(model, group)
    for proxy in model.proxies if len(model.place.nodes) > 1 else ():
        model.settle(proxy)
    page = model.page(group)
    for version in certain:
        print("  compare", group, version)
        check_index(model, group, version, listed)
        check_explanation(model, group, version)
        if model.kind.proxy_has_versions:
            check_page(model, group, version, page)
    if len(certain) == len(VERSIONS):
        check_latest(model, group)


@pytest.mark.costly
@pytest.mark.parametrize("kind", FORMATS, ids=str)
@pytest.mark.parametrize(("place", "seed"), RUNS, indirect=["place"], scope="module")
def test_all_answers_about_a_version_agree(place, kind, seed):
    with contextlib.ExitStack() as cleanup:
        model = GroupModel(place, kind, seed, cleanup)
        for group in (model.listed, model.guarded):
            print("group", group, [member.name for member in model.members(group)])
        for number, (step, member, version) in enumerate(model.steps(rounds=2 if seed else 1)):
            print(step.__name__, member.name, version)
            if kind.name == "pakx" and number % 8 == 0:
                model.change_user()
            step(member, version)
            check(model, model.guarded if number % 3 == 2 else model.listed)
