# SPDX-License-Identifier: Apache-2.0
"""Where an image runs, and the events about dangerous ones."""
import contextlib
import sqlite3

import pytest

from deletions import Deletions
from fleet import Agent, FleetSite, data_of, events_of, workload
from image_site import image_of, index_of
from oci import sha
from osv_feeds import CRITICAL, osv_record
from panguard import ask
from pantera import Node, wait_until
from sboms import cyclonedx
from webhook_receiver import Receiver


@pytest.fixture(scope="module", name="site")
def site_fixture(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("running") / "node"))
    node.start()
    yield FleetSite(node)
    node.stop()


def scan(site, image, purl):
    site.client.must("PUT", f"/scans/{image.digest}", cyclonedx(purl))


def raised(site, cluster):
    found = events_of(site.client, "running_image_")
    return sorted((data["image"], kind.removeprefix("running_image_")) for kind, data in found
                  if data["hostname"] == cluster)


def wait_raised(site, cluster, *expected):
    wait_until(f"the events {expected}", lambda: len(raised(site, cluster)) >= len(expected))
    assert raised(site, cluster) == sorted(expected)


def test_affected_says_where_it_runs(site):
    """Only the platform with the package counts, and a workload on another build is not running it."""
    amd, arm = (site.push("prod/shop", image_of(name, name.encode())) for name in ("amd", "arm"))
    site.wait_read(site.push("prod/shop", index_of(amd, arm), "1"), amd, arm)
    scan(site, amd, "pkg:npm/weak@1.0.0")
    scan(site, arm, "pkg:npm/weak@2.0.0")
    Agent(site.agent.client, "us").report(
        workload("amd", "host.example/prod/shop:1", sha(amd.blobs[0])),
        workload("arm", f"host.example/prod/shop@{arm.digest}"),
        workload("older", "host.example/all/shop:1", "sha256:" + "0" * 64),
        workload("nightly", "host.example/prod/shop:1", running=False),
        workload("cache", "redis:7"),
    )

    def running(question):
        answer = site.client.must("GET", f"/affected?q={question}")
        return answer["verdict"], [(item["workload"], item["running"]) for item in answer["running"]["items"]]

    assert running("npm:weak@1.0.0") == ("affected", [("amd", True), ("nightly", False), ("older", False)])
    assert running("docker:library/redis@7") == ("affected", [("cache", True)])
    assert running("docker:library/redis@6") == ("none_found", [])
    page = site.client.must("GET", "/repositories/prod/workloads?package=shop&version=1&size=1&page=1")
    assert (page["total"], page["running"], page["clusters"]) == (4, 2, 1)
    assert [item["workload"] for item in page["items"]] == ["arm"]
    assert site.client.must("GET", "/repositories/dev/workloads?package=shop")["total"] == 0
    hidden = site.reader().must("GET", "/affected?q=npm:weak@1.0.0")
    assert hidden["running"] is None and "agents" in [gap["kind"] for gap in hidden["unchecked"]]


def test_affected_finds_an_image_below_any_prefix(site):
    """Other registries' caches put their own folders before a name, and runtimes put library/ there."""
    Agent(site.agent.client, "prefixes").report(
        workload("short", "caddy:2"),
        workload("full", "docker.example/library/caddy:2"),
        workload("cached", "cache.example/hub/library/caddy:2"),
        workload("namesake", "docker.example/someone/caddy:2"),
        workload("tool", "cache.example/hub/acme/tool:2"),
        workload("other", "cache.example/not-acme/tool:2"),
    )
    official = ["cached", "full", "short"]
    for name, expected in [("caddy", official), ("library/caddy", official), ("acme/tool", ["tool"])]:
        items = site.client.must("GET", f"/affected?q=docker:{name}@2")["running"]["items"]
        assert sorted(item["workload"] for item in items) == expected, name


def test_a_deleted_image_keeps_its_contents_while_it_runs(make_node):
    """The record of downloads has no pull of it, as when a cluster pulls a copy, or pulled it long ago."""
    site = FleetSite(make_node())
    used, idle = (site.push("prod/app", image_of(name, name.encode()), name) for name in ("used", "idle"))
    site.wait_read(used, idle)
    site.agent.report(workload("web", "host.example/prod/app:used", used.digest))
    for image in (used, idle):
        scan(site, image, "pkg:npm/weak@1.0.0")
        site.delete("prod/app", image.digest)

    def found():
        answer = site.client.must("GET", "/affected?q=npm:weak@1.0.0")
        return ([item["version"] for item in answer["contained"]["items"]],
                [item["workload"] for item in answer["running"]["items"]])

    assert found() == ([used.digest], ["web"])
    Deletions(site.client, "prod").purge()
    (node,) = site.nodes
    node.stop()
    with contextlib.closing(sqlite3.connect(f"{node.data}/replica.db", isolation_level=None)) as db:
        db.execute("UPDATE content_kept SET check_ms = 1")
    node.start()
    site.client = node.admin()
    wait_until("the sweep", lambda: not site.select("SELECT 1 FROM content_kept WHERE check_ms = 1"))
    assert site.select("SELECT digest FROM content_image") == [(used.digest,)]
    assert found() == ([used.digest], ["web"])


@pytest.mark.parametrize("first", ["threat", "workload"])
def test_a_dangerous_image_raises_one_event_whichever_came_first(site, first):
    names = ["blocked", "by-digest", "malicious", "no-tag", "no-image", "stopped", "fine"]
    images = {name: site.push(f"prod/{first}", image_of(first + name, name.encode()), name) for name in names}
    site.wait_read(*images.values())
    agent, prefix = Agent(site.agent.client, first), f"host.example/all/{first}:"
    workloads = [workload(name, prefix + name, images[name].digest, name != "stopped") for name in names]
    workloads.append(workload("foreign", f"quay.example/{first}:never-here", "sha256:" + "1" * 64))

    def threaten():
        block = {"format": "docker", "package": first, "versions": "blocked, stopped", "reason": "backdoor"}
        site.client.must("POST", "/blocks", block)
        site.client.must("POST", "/blocks", {"digest": images["by-digest"].digest, "reason": "miner"})
        scan(site, images["malicious"], f"pkg:npm/{first}-worm@1.0.0")
        record = osv_record(f"MAL-{first}", f"{first}-worm")
        site.client.must("POST", "/advisory-imports", {"records": [record]})
        site.delete(f"prod/{first}", "no-tag")
        site.delete(f"prod/{first}", images["no-image"].digest)

    with Receiver() as receiver:
        site.client.must("PUT", "/webhooks/fleet", {"url": receiver.url, "events": ["running_image_blocked"]})
        for step in (threaten, lambda: agent.report(*workloads))[::1 if first == "threat" else -1]:
            step()
        expected = [(prefix + "blocked", "blocked"), (prefix + "by-digest", "blocked"),
                    (prefix + "malicious", "malicious"), (prefix + "no-tag", "deleted"),
                    (prefix + "no-image", "deleted")]
        wait_raised(site, first, *expected)
        wait_until("the webhook", lambda: len(receiver.taken) == 2)
        site.client.must("DELETE", "/webhooks/fleet")
    (data,) = [event["data"] for event in receiver.taken if event["data"]["image"] == prefix + "blocked"]
    assert data["workloads"] == ["Deployment shop/blocked"] and "backdoor" in data["reason"]

    agent.report(*workloads[1:], workload("again", prefix + "stopped"),
                 workload("more", prefix + "by-digest"))
    wait_raised(site, first, *expected, (prefix + "stopped", "blocked"))
    threats = site.client.must("GET", f"/agents/{first}")["threats"]
    assert len(threats) == 5 and prefix + "blocked" not in [threat["image"] for threat in threats]


def test_a_deleted_repository_is_noticed(site):
    site.configure("short-lived")
    site.push("short-lived/app", image_of("short", b"short"), "1")
    Agent(site.agent.client, "orphan").report(workload("web", "host.example/short-lived/app:1"))
    query = "SELECT 1 FROM workload_image WHERE was_hosted AND leaf = 'app'"
    wait_until("the scan", lambda: site.select(query))
    site.client.must("DELETE", "/repositories/short-lived")
    wait_raised(site, "orphan", ("host.example/short-lived/app:1", "deleted"))


def test_the_policy_selects_events_and_agents_never_vote(site):
    image = site.push("prod/old", image_of("old", b"old"), "1")
    scan(site, image, "pkg:npm/outdated@1.0.0")
    record = osv_record("GHSA-old", "outdated", severity=CRITICAL)
    site.client.must("POST", "/advisory-imports", {"records": [record]})
    agents = [Agent(site.agent.client, f"voter-{n}") for n in range(3)]
    agents[0].report(workload("web", "host.example/prod/old:1"))
    event = {"type": "malware", "severity": "critical", "details": {"value": "pkg:npm/innocent"}}
    agents[0].send_events(event)
    assert not events_of(site.client, "threat_detected") and not raised(site, "voter-0")

    rules = [{"type": "alert_threshold", "config": {"minSeverity": "high", "minConfidence": 50}},
             {"type": "alert_threshold", "config": {"minSeverity": "low"}, "enabled": False},
             {"type": "custom", "config": {"runningImageSeverity": "critical"}}]
    data_of(ask(site.client, "POST", "/policy", {"name": "strict", "rules": rules}), 201)
    for agent in agents:
        agent.send_events(event, event | {"severity": "medium"}, event | {"confidence": 20})
    assert [data["hostname"] for _, data in events_of(site.client, "threat_detected")] == [
        agent.hostname for agent in agents]
    assert [data["name"] for _, data in events_of(site.client, "policy_created")] == ["strict"]
    wait_raised(site, "voter-0", ("host.example/prod/old:1", "vulnerable"))
    assert data_of(ask(site.client, "GET", "/iocs")) == []


@pytest.mark.long
def test_affected_finds_the_digests_of_a_campaign(make_node):
    site = FleetSite(make_node())
    platform = site.push("prod/app", image_of("amd", b"amd"))
    index = site.push("prod/app", index_of(platform), "1")
    site.wait_read(index, platform)
    foreign = sha(b"foreign")
    for digest in (index.digest, foreign):
        site.client.must("POST", "/blocks", {"digest": digest, "reason": "miner", "campaign": "worm"})

    def answer():
        found = site.client.must("GET", "/affected?q=campaign:worm")
        assert "campaign" in [gap["kind"] for gap in found["unchecked"]]
        return found["verdict"], sorted(item["workload"] for item in found["running"]["items"])

    assert answer() == ("possibly_affected", [])
    site.agent.report(workload("tag", "host.example/prod/app:1", running=False),
                      workload("platform", "other.example/copy:1", platform.digest),
                      workload("foreign", "other.example/tool:1", foreign),
                      workload("pinned", f"other.example/tool@{foreign}"),
                      workload("clean", "other.example/tool:2", sha(b"clean")))
    assert answer() == ("affected", ["foreign", "pinned", "platform", "tag"])


@pytest.mark.long
def test_a_block_by_name_reaches_images_behind_a_prefix(make_node):
    site = FleetSite(make_node())
    blocked = ["nginx:1.25", "hub.example/library/nginx:1.25", "cache.example/hub/library/nginx:1.25",
               "cache.example/ghcr/tools/scanner:1.25"]
    others = ["hub.example/someone/nginx:1.25", "hub.example/library/nginx:1.26",
              "cache.example/mytools/scanner:1.25"]
    for name in ("nginx", "tools/scanner"):
        block = {"format": "docker", "package": name, "versions": "1.25", "reason": "backdoor"}
        site.client.must("POST", "/blocks", block)
    site.agent.report(*(workload(f"w{n}", image) for n, image in enumerate(blocked + others)))
    wait_raised(site, "eu", *((image, "blocked") for image in blocked))


@pytest.mark.long
def test_jobs_raise_events_between_their_runs(make_node):
    site = FleetSite(make_node())
    site.client.must("POST", "/blocks", {"format": "docker", "package": "app", "reason": "backdoor"})
    site.agent.report(workload("nightly", "app:1", running=False, kind="CronJob"),
                      workload("replaced", "app:2", running=False),
                      workload("hook", "app:3", running=False, kind="Job"))
    wait_raised(site, "eu", ("app:1", "blocked"), ("app:3", "blocked"))
