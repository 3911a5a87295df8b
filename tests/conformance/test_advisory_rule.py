# SPDX-License-Identifier: Apache-2.0
"""The rule for vulnerable versions, waivers and releases: indexes, downloads, pages and `explain` agree."""

import itertools
from urllib.parse import quote, urlencode

import pytest

from browser import use
from drivers import FORMATS
from pantera import PASSWORD, wait_until

DEFAULT_CONDITION = "one node"
KINDS = {kind.name: kind for kind in FORMATS}
ECOSYSTEMS = {kind.name: kind.examples.advisory for kind in FORMATS if kind.examples.advisory}
VERSIONS = ("1.2.0", "1.3.0", "1.4.0")
HIGH = [{"type": "CVSS_V3", "score": "CVSS:3.1/AV:N/AC:L/PR:N/UI:N/S:U/C:H/I:N/A:N"}]
FIXED = [{"introduced": "0"}, {"fixed": "1.4.0"}]
ALL, ONLY_THE_FIX = [200, 200, 200], [403, 403, 200]
numbers = itertools.count(1000)
one_node = pytest.mark.parametrize("place", [DEFAULT_CONDITION], indirect=True, scope="module")


class AffectedPackage:
    """Three hosted versions behind a proxy and a group, and an advisory about them."""

    def __init__(self, place, name="npm", prefix="GHSA", severity=HIGH, events=FIXED):
        self.admin, self.kind, number = place.admin, KINDS[name], next(numbers)
        ecosystem, pattern = ECOSYSTEMS[name]
        self.package, self.id = pattern.format(f"lib{number}"), f"{prefix}-{number}"
        self.alias = f"CVE-2026-{number}"
        self.hosted = place.repository(self.kind)
        for version in VERSIONS:
            place.publish(self.kind, self.hosted, *self.subject(version))
        self.proxy = place.proxy(self.kind, self.hosted)
        self.group = place.group(self.kind, self.proxy)
        self.path = f"/repositories/{self.proxy}"
        affected = {
            "package": {"ecosystem": ecosystem, "name": self.package},
            "ranges": [{"type": "ECOSYSTEM", "events": events}],
        }
        record = {"id": self.id, "aliases": [self.alias], "severity": severity, "affected": [affected]}
        self.admin.must("POST", "/advisory-imports", {"source": "test", "records": [record]})

    def subject(self, version):
        if self.kind.name == "conan":
            return f"{self.package}/{version}/_/_", "0cca8b2c"
        return self.package, version

    def rule(self, **keys):
        repo = self.admin.must("GET", self.path)["repo"]
        self.admin.must("PUT", self.path, {"repo": {**repo, "advisories": keys}})

    def statuses(self, repo=None, versions=VERSIONS):
        return [self.kind.download(self.admin, repo or self.proxy, *self.subject(v)).status for v in versions]

    def listed(self, repo=None):
        return len(self.kind.versions(self.admin, repo or self.proxy, self.package))

    def explained(self, **query):
        return self.admin.must("GET", f"/explain?{urlencode(query)}")

    def preview(self, query="refuse_from=high"):
        return self.admin.must("GET", f"{self.path}/advisory-preview?{query}")["items"]


@pytest.mark.parametrize("name", ECOSYSTEMS)
def test_every_answer_follows_the_rule_and_its_waiver(place, name):
    s = AffectedPackage(place, name)
    assert s.statuses() == s.statuses() == ALL
    s.rule(refuse_from="high", only_fixed=True)
    package, version = s.subject("1.3.0")
    for repo, is_refused in ((s.hosted, False), (s.proxy, True), (s.group, True)):
        assert s.statuses(repo) == (ONLY_THE_FIX if is_refused else ALL)
        assert (s.id in str(s.explained(repository=repo, package=package))) == is_refused
        page = s.admin.must("GET", f"/repositories/{repo}/packages/{quote(package)}?version={version}")
        [shown] = page["versions"]
        assert ("blocked" in shown, "findings" in shown) == (is_refused, is_refused)
        if name != "conan":  # its index lists the revisions of one version
            assert s.listed(repo) == (1 if is_refused else 3)
            assert shown.get("fixed", "").endswith("1.4.0") == is_refused
    s.admin.must("POST", "/exceptions", {"subject": s.alias.lower(), "reason": "not reachable"})
    assert s.statuses() == ALL
    (exception,) = s.admin.must("GET", f"/exceptions?search={s.alias}")["items"]
    s.admin.must("DELETE", exception["remove"]["path"])
    assert s.statuses() == ONLY_THE_FIX


@pytest.mark.parametrize("name", [name for name in ECOSYSTEMS if name != "conan"])  # see the manual
def test_a_fix_in_cooldown_is_reported_until_someone_allows_it(place, name):
    s = AffectedPackage(place, name)

    def waiting():
        fixes = s.admin.must("GET", "/cooldown/fixes?size=100")["items"]
        return [fix for fix in fixes if fix["repository"] == s.proxy]

    if ECOSYSTEMS[name][0] == "Maven":  # The release date is that of the POM.
        artifact = s.package.partition(":")[2]
        s.admin.repo("PUT", f"/{s.hosted}/org/example/{artifact}/1.4.0/{artifact}-1.4.0.pom", b"<project/>")
    assert s.statuses(s.group, versions=["1.2.0"]) == [200]
    place.configure(s.proxy, cooldown={"duration": "P7D"})
    s.rule(refuse_from="high")
    [fix] = wait_until("the fix", waiting)
    assert (fix["version"].lstrip("v"), fix["advisories"], fix["severity"]) == ("1.4.0", [s.id], "high")

    def names_the_fix():  # The leader marks the fix in the background, so one node may know it first.
        rejection = s.kind.download(s.admin, s.group, *s.subject("1.2.0"))
        assert rejection.status == 403
        return b"1.4.0 is in cooldown until" in rejection.body

    wait_until("a rejection that names the fix", names_the_fix)
    assert s.statuses() == [403, 403, 403]
    s.admin.must("POST", "/exceptions", {"subject": fix["package"], "version": fix["version"],
                                         "repo": s.group, "reason": "the fix"})
    assert s.statuses(s.group) == ONLY_THE_FIX and not waiting()


def test_the_choices_of_the_rule(place):
    s = AffectedPackage(place)
    s.rule(refuse_from="critical", refuse_unknown=True)
    assert s.statuses() == ALL
    events = [{"introduced": "0"}, {"fixed": "1.3.0"}, {"introduced": "1.4.0"}]
    s = AffectedPackage(place, severity=[], events=events)
    s.rule(refuse_from="low")
    assert s.statuses() == ALL
    s.rule(refuse_unknown=True, only_fixed=True)
    assert s.statuses() == [403, 200, 200]
    [item] = s.admin.must("GET", f"/repositories/{s.group}/packages")["items"]
    assert (item["latest"], item["severity"]) == ("1.4.0", "unknown")
    assert "severity" not in s.admin.must("GET", f"/repositories/{s.hosted}/packages")["items"][0]
    s.rule(refuse_unknown=True)
    assert s.statuses() == [403, 200, 403]
    assert s.admin.must("GET", f"{s.path}/packages")["items"][0]["latest"] == "1.3.0"
    search = f"/search/packages?q={s.package}&repo={s.proxy}"
    found = wait_until("the search", lambda: s.admin.must("GET", search)["items"])
    assert [hit["latest"] for hit in found] == ["1.3.0"]


@pytest.mark.parametrize("name", ["npm", pytest.param("go", marks=pytest.mark.long)])
def test_used_versions_are_previewed_and_can_be_spared(place, name):
    s = AffectedPackage(place, name)
    assert s.statuses(versions=["1.2.0"]) == [200]
    s.rule(refuse_from="high", only_unused=True)
    assert s.statuses(versions=["1.3.0"]) == [403]
    for client in s.admin.clients:  # fills the caches; not repeated, because the list is about to change
        s.kind.versions(client, s.proxy, s.package)
    if name == "go":  # the descriptor of a refused version is readable, which is no use of the version
        for _ in range(2):
            assert s.admin.repo("GET", f"/{s.proxy}/{s.package}/@v/v1.3.0.mod").status == 200
    wait_until("the record of the download", lambda: all(s.preview("only_unused=false") for _ in place.nodes))
    [item] = s.preview("only_unused=false")
    assert (item["version"].lstrip("v"), item["advisories"]) == ("1.2.0", [s.id])
    assert item["downloaders"][0].startswith("admin")
    assert (s.preview(), s.statuses(), s.listed()) == ([], [200, 403, 200], 2)


@pytest.mark.long
@one_node
def test_waivers_and_releases_end_by_themselves(place):
    waived, released = AffectedPackage(place), AffectedPackage(place, prefix="MAL")
    waived.rule(refuse_from="low")
    terms = {"reason": "for a moment", "expires": "8s"}
    place.admin.must("POST", "/exceptions", {"subject": waived.id, "repo": waived.proxy, **terms})
    version = {"artifact": f"{released.package}@1.2.0"}
    place.admin.must("POST", f"{released.path}/cooldown/unblock", version | terms)
    assert (waived.listed(), released.listed(), released.statuses()) == (3, 2, [200, 403, 200])
    wait_until("their end", lambda: [waived.statuses(), released.statuses()] == [ONLY_THE_FIX] * 2, 30)
    assert (waived.listed(), released.listed()) == (1, 1)


@one_node
def test_a_release_of_malware_is_confirmed_listed_and_taken_back(place):
    s, cli = AffectedPackage(place, prefix="MAL"), place.cli
    fix = s.explained(repository=s.proxy, package=f"{s.package}@1.2.0")["steps"][-1]["fix"]
    assert s.admin.api(fix["method"], fix["path"], fix["body"]).status == 409
    made = cli.json("allow", s.package, "1.2.0", "--repo", s.proxy, "--reason", "research",
                    "--override-blocks")
    assert s.statuses() == [200, 403, 200]
    assert cli.json("exception", "show", made["id"])["reason"] == "research"
    assert cli.json("block", "list", "--search", s.package)[0]["released"] == [f"{s.proxy}@1.2.0"]
    cli("exception", "remove", made["id"])
    assert s.statuses() == ONLY_THE_FIX


@one_node
def test_a_waiver_holds_only_in_its_proxy_and_a_release_is_no_waiver(place):
    s, cli = AffectedPackage(place), place.cli
    assert cli.json("advisory", "preview", s.proxy, "advisories.refuse_from=low")["has_advisories"]
    s.rule(refuse_from="low")
    waiver = cli.json("allow", s.id, "--repo", place.proxy(s.kind, s.hosted), "--reason", "elsewhere")
    cli("allow", s.package, "1.2.0", "--repo", s.proxy, "--reason", "needed")
    assert s.statuses() == ONLY_THE_FIX
    place.nodes[0].admin().put_role("watcher", {"api_cooldown_permissions": ["read"]})
    place.nodes[0].admin().put_user("watcher", roles=["watcher"])
    watcher = place.nodes[0].admin().login("watcher", PASSWORD)
    assert watcher.must("GET", "/exceptions")["total"] == 0
    cli("exception", "remove", waiver["id"])


@one_node
def test_explain_reads_messages_and_answers_for_others(place):
    s = AffectedPackage(place, prefix="MAL")
    message = f"npm error notarget No matching version found for {s.package}@1.3.0."
    assert s.id in str(s.explained(repository=s.proxy, package=message))
    for query in ({"url": message}, {"repository": s.proxy, "package": "npm error it did not work"}):
        assert s.admin.api("GET", f"/explain?{urlencode(query)}").status == 400
    url = f"https://registry.example/{s.hosted}/{s.package}"
    upload = f"npm error 403 403 Forbidden - PUT {url} - forbidden"
    place.nodes[0].admin().put_user("colleague", roles=["reader"])
    assert s.explained(url=upload)["status"] == 0
    assert [s.explained(url=text, user="colleague")["status"] for text in (url, upload)] == [200, 403]
    assert s.explained(url=url, user="nobody")["status"] == 401
    assert s.explained(url=url, method="DELETE")["status"] == 0 and s.statuses(s.hosted) == ALL
    order = {"label": "ci", "repositories": {s.hosted: ["read"]}}
    token = {"user": "admin", "token_id": s.admin.must("POST", "/auth/token/generate", order)["id"]}
    assert [s.explained(url=text, **token)["status"] for text in (url, upload)] == [200, 403]
    s.admin.must("DELETE", f"/auth/tokens/{token['token_id']}")
    assert s.explained(url=url, **token)["status"] == 401
    colleague = place.nodes[0].admin().login("colleague", PASSWORD)
    assert colleague.api("GET", "/explain?url=/x&user=admin").status == 403


@pytest.mark.long
@one_node
def test_the_console_previews_waives_and_releases(place, tmp_path):
    s, bad = AffectedPackage(place), AffectedPackage(place, prefix="MAL")
    assert s.statuses() == ALL
    wait_until("the record of the downloads", lambda: len(s.preview()) == 2)
    s.rule(refuse_from="high")
    malware = urlencode({"repository": bad.proxy, "package": f"{bad.package}@1.2.0"})
    use("exceptions", place.nodes, tmp_path, proxy=s.proxy, package=s.package, id=s.id, malware=malware)
    assert (s.statuses(), bad.statuses()) == (ONLY_THE_FIX, [200, 403, 200])
