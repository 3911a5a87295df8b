# SPDX-License-Identifier: Apache-2.0
"""npm is not offered a release while one of its pins is in cooldown."""
import contextlib
import itertools
import random
import time

import pytest

from format_bench import Bench
from moving_names import date
from npm_clients import INSTALL, Home
from npm_kit import api_token
from pantera import wait_until
from pinned_releases import offer_package

DAY = {"duration": "1d"}
OLD, LEFT, YOUNG = 30, 1.01, 0.99  # ages in days
NUMBERS = itertools.count()


def listed(bench, repo, package):
    response = bench.admin.repo("GET", f"/{repo}/{package}")
    assert response.status in (200, 403), response
    return set(response.json().get("versions", []))


def offer_tool(bench, age, binary_age, kind="optionalDependencies"):
    """Returns the name of a tool with two releases, each with a binary that has a library."""
    name = f"tool{next(NUMBERS)}"
    for package, needed, new_age in (name, "-linux", age), (f"{name}-linux", "-lib", binary_age), (
            f"{name}-lib", None, binary_age):
        offer_package(bench.up, package, {
            version: (date(days), {kind: {name + needed: version}} if needed else {})
            for version, days in (("1.0.0", OLD), ("1.1.0", new_age))})
    return name


@pytest.mark.parametrize("client", ["npm", "pnpm"])
@pytest.mark.parametrize("kind", ["optionalDependencies", "dependencies"])
def test_clients_get_the_previous_release_whole(bench, tmp_path, client, kind):
    tool, proxy = offer_tool(bench, LEFT, YOUNG, kind), bench.proxy("npm", cooldown=DAY)
    group = bench.repository("npm-group", members=[bench.repository("npm"), proxy])
    home = Home(tmp_path, f"http://{bench.host}/{group}", api_token(bench.admin))
    project = home.project(dependencies={tool: "latest"})
    home.run(client, *INSTALL[client], cwd=project)
    assert (home.has(project, tool), home.has(project, f"{tool}-linux", below=tool)) == ("1.0.0", "1.0.0")
    bench.admin.get(f"/{group}/{tool}/-/{tool}-1.1.0.tgz")  # A lock file names the pins itself.


def test_the_release_appears_with_its_last_pin(bench):
    tool, proxy = offer_tool(bench, LEFT, LEFT), bench.proxy("npm", cooldown=DAY)
    bench.configure(proxy, cache={"metadata": {"ttl": "1h"}})
    due = int(time.time()) + 3
    released = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(due - 86400))
    offer_package(bench.up, f"{tool}-lib", {"1.0.0": (date(OLD), {}), "1.1.0": (released, {})})
    wait_until("the release", lambda: "1.1.0" in listed(bench, proxy, tool))
    assert time.time() >= due
    assert len(bench.asked(tool)) == 3


def test_only_recent_releases_cost_requests(bench):
    proxy = bench.proxy("npm", cooldown=DAY)
    for tool, repo in (offer_tool(bench, 2.01, OLD), proxy), (offer_tool(bench, YOUNG, YOUNG), proxy), (
            offer_tool(bench, LEFT, YOUNG), bench.proxy("npm")):
        listed(bench, repo, tool)
        assert not bench.asked(f"{tool}-")


def test_a_pin_that_cannot_be_read_holds_nothing_back(bench):
    name, proxy = f"odd{next(NUMBERS)}", bench.proxy("npm", cooldown=DAY)
    bench.up.files["broken"] = b"{"
    odd = {"absent": "1.0.0", "broken": "1.0.0", "../x": "1.0.0", "": "1.0.0", "a": 1, "b": "npm:@1.0.0"}
    offer_package(bench.up, name, {"1.0.0": (date(LEFT), {"dependencies": odd, "peerDependencies": [1]})})
    response = bench.admin.get(f"/{proxy}/{name}")
    assert list(response.json()["versions"]) == ["1.0.0"]


@pytest.mark.parametrize("versions", ["^1.1.0", ">=1.1.0", "^1.1", "1.1.x", "1.1"])
def test_a_range_waits_for_any_of_its_versions(bench, versions):
    name, proxy = f"ranged{next(NUMBERS)}", bench.proxy("npm", cooldown=DAY)
    needs = {"dependencies": {f"{name}-lib": versions}}
    offer_package(bench.up, name, {"1.0.0": (date(OLD), {}), "1.1.0": (date(LEFT), needs)})
    offer_package(bench.up, f"{name}-lib", {"1.1.0": (date(YOUNG), {}), "1.1.1": (date(0), {})})
    assert listed(bench, proxy, name) == {"1.0.0"}
    bench.cli("allow", f"{name}-lib", "1.1.1", "--repo", proxy, "--reason", "fix")
    assert listed(bench, proxy, name) == {"1.0.0", "1.1.0"}


def test_with_pins_fails_if_it_cannot_find_them(bench):
    tool, proxy = offer_tool(bench, YOUNG, YOUNG), bench.proxy("npm", cooldown=DAY)
    for words in [tool, "1.1.0"], [f"{tool}-l*", "--repo", proxy]:
        process = bench.cli.start("allow", *words, "--reason", "r", "--with-pins")
        assert "could not be looked up" in process.communicate(timeout=60)[1] and process.returncode == 1
    assert not bench.asked(tool)


def test_explain_names_the_pin(bench):
    tool, proxy = offer_tool(bench, LEFT, YOUNG), bench.proxy("npm", cooldown=DAY)
    said = bench.admin.must("GET", f"/explain?repository={proxy}&package={tool}@1.1.0")
    assert f"{tool} 1.1.0 is left out of the index until 20" in said["summary"]
    texts = [step["text"] for step in said["steps"]]
    assert any(f"it needs {tool}-lib 1.1.0, which is in cooldown until" in text for text in texts)
    assert texts.count("has the index") == 1


@pytest.mark.parametrize("names_repository", [True, False])
def test_allow_offers_the_pins(bench, names_repository):
    tool, proxy = offer_tool(bench, YOUNG, YOUNG), bench.proxy("npm", cooldown=DAY)
    assert listed(bench, proxy, tool) == {"1.0.0"}
    command = ["allow", tool, "1.1.0", "--reason", "urgent", *(["--repo", proxy] if names_repository else [])]
    bench.cli(*command)
    assert f"  {tool}-linux 1.1.0" in bench.cli.err and f"  {tool}-lib 1.1.0" in bench.cli.err
    assert listed(bench, proxy, tool) == listed(bench, proxy, f"{tool}-linux") == {"1.0.0"}
    assert bench.cli.at_terminal(*command, typed="\n")[0] == 0
    assert listed(bench, proxy, tool) == {"1.0.0"}

    if names_repository:
        assert bench.cli.at_terminal(*command, typed="y\n")[0] == 0
    else:
        bench.cli(*command, "--with-pins")
    assert listed(bench, proxy, tool) == {"1.0.0", "1.1.0"}


def test_a_blocked_pin_is_not_allowed_with_its_release(bench):
    tool, proxy = offer_tool(bench, YOUNG, YOUNG), bench.proxy("npm", cooldown=DAY)
    bench.block(format="npm", package=f"{tool}-linux", versions="1.1.0")
    bench.cli("allow", tool, "1.1.0", "--repo", proxy, "--reason", "r", "--with-pins", "--override-blocks")
    assert listed(bench, proxy, f"{tool}-linux") == {"1.0.0"}


class Graph:
    """Packages whose releases pin each other at random, in chains and cycles."""

    def __init__(self, up, seed):
        rng = random.Random(seed)
        names = [f"@s{seed}/p{i}" if i % 2 else f"s{seed}-p{i}" for i in range(8)]
        self.names, self.allowed = names, set()
        self.ages = {(name, f"1.{minor}.0"): rng.choice([LEFT, LEFT, LEFT, YOUNG]) if minor else OLD
                     for name in names for minor in range(4)}
        self.pins = {
            release: [(name, f"1.{rng.randrange(4)}.0") for name in rng.sample(names, rng.randrange(3))]
            for release, age in self.ages.items() if age != OLD}
        for name in names:
            offer_package(up, name, {
                version: (date(age), self.manifest(rng, self.pins.get((name, version), [])))
                for (package, version), age in self.ages.items() if package == name})

    @staticmethod
    def manifest(rng, pins):
        fields = {"devDependencies": {"never-asked": "1.0.0"}}
        for number, (name, version) in enumerate(pins):
            spec = rng.choice(["", "", "=", "v", "~"]) + version
            name, spec = (f"alias{number}", f"npm:{name}@{spec}") if rng.random() < 0.3 else (name, spec)
            kind = rng.choice(["dependencies", "optionalDependencies", "peerDependencies"])
            fields.setdefault(kind, {})[name] = spec
        return fields

    def is_offered(self, release):
        needed = [release]
        for one in needed:
            needed += [pin for pin in self.pins.get(one, []) if pin not in needed]
        return all(self.ages[one] != YOUNG or one in self.allowed for one in needed)


def test_random_pins_on_three_nodes(cluster):
    with contextlib.closing(Bench(cluster.node(1), cluster.node(1).admin())) as bench:
        proxy, waited = bench.proxy("npm", cooldown=DAY), 0
        bench.configure(proxy, cache={"metadata": {"ttl": "1h"}})
        for seed in range(4):
            graph, rng = Graph(bench.up, seed), random.Random(seed)
            young = [release for release, age in graph.ages.items() if age == YOUNG]
            for name, version in rng.sample(young, len(young)):
                for package in graph.names:
                    releases = [release for release in graph.ages if release[0] == package]
                    document = bench.admin.at(rng.choice(cluster.nodes)).get(f"/{proxy}/{package}").json()
                    assert set(document["versions"]) == {r[1] for r in releases if graph.is_offered(r)}, seed
                    assert document["dist-tags"]["latest"] in document["versions"]
                    waited += sum(graph.ages[r] == LEFT and not graph.is_offered(r) for r in releases)
                bench.admin.must("POST", "/exceptions",
                                 {"subject": name, "version": version, "repo": proxy, "reason": "r"})
                graph.allowed.add((name, version))
        assert waited and not bench.asked("never-asked")
