# SPDX-License-Identifier: Apache-2.0
"""Nothing deletes an image that is in use."""
import contextlib
import datetime
import json
import re

import pytest

from command_line import Cli
from fake_clock import backdate, stopped_replica
from fleet import Agent, FleetSite, agent_account, events_of, workload
from image_group import ImageGroup, referrer, signature
from image_site import image_of, index_of
from oci import OCI_INDEX, sha
from pantera import figure_of, wait_until
from upstream import Upstream

KEEP_ONE = [{"keep_versions": 1}]
NO_ROLLBACKS = {"agents": {"rollback_window": "0s"}}


def stored_parts(site, image):
    """Counts the manifest and the blobs without a pull, which would protect them too."""
    names = {path.rsplit("/", 1)[1] for path in site.paths() if not path.startswith(".")}
    return sum(sha(part).removeprefix("sha256:") in names for part in (image.data, *image.blobs))


def test_retention_keeps_what_workloads_need(make_node):
    """Each way in which a cluster can name an image protects it, and only while the workload exists."""
    site = FleetSite(make_node(NO_ROLLBACKS))
    names = ["tag", "group", "root", "digest", "pinned", "config", "platform", "template",
             "elsewhere", "cached", "unused", "newest"]
    images = {name: image_of(name, name.encode()) for name in names}
    arm = site.push("prod/team/app", image_of("arm", b"arm"))
    images["platform"] = index_of(arm)
    for name, image in images.items():
        site.push("prod/team/app", image, name)
    untagged = site.push("prod/team/app", image_of("moved", b"moved"), "tag")
    site.push("prod/team/app", images["tag"], "tag")
    site.push("prod/team/app", images["newest"], "newest")
    site.wait_read(*images.values(), arm)
    site.client.put_repo("central")  # It has no images, so it cannot be what a path names.
    site.agent.report(
        workload("tag", "registry.example:8080/prod/team/app:tag", untagged.digest),
        workload("group", "registry.example/all/team/app:group"),
        workload("root", "localhost:5000/team/app:root"),
        workload("digest", "other.example/copy:1", images["digest"].digest),
        workload("pinned", f"registry.example/prod/team/app:unused@{images['pinned'].digest}"),
        workload("config", "app", sha(images["config"].blobs[0])),
        workload("platform", f"registry.example/prod/team/app@{arm.digest}"),
        workload("nightly", "registry.example/prod/team/app:template", running=False, kind="CronJob"),
        workload("elsewhere", "registry.example/dev/team/app:elsewhere"),
        workload("cached", "cache.example/central/team/app:cached", running=False),
    )
    site.configure("prod", retention=KEEP_ONE)
    preview = site.preview()
    assert sorted(item["version"] for item in preview["items"]) == ["elsewhere", "unused"]
    kept = {item["version"]: item["reason"] for item in preview["kept"]}
    assert kept["template"] == "in use by CronJob shop/nightly in eu"
    assert "in use by 1 workload" in {item["reason"] for item in site.preview(client=site.reader())["kept"]}

    site.run_retention()
    assert site.tags("prod/team/app") == sorted(set(names) - {"elsewhere", "unused"})
    for name in [*site.tags("prod/team/app"), untagged.digest]:
        site.pull("prod/team/app", name)
    site.agent.report()
    site.run_retention()
    assert len(site.tags("prod/team/app")) <= 2  # the newest by publication, and by its last change


def test_an_image_stays_for_a_rollback_after_its_last_use(make_node):
    """Helm replaces the image of a CronJob, and Kubernetes keeps no trace of the old one."""
    site = FleetSite(make_node())
    for tag in "1234":
        site.push("prod/app", image_of(tag, tag.encode()), tag)
    gone = Agent(site.agent.client, "gone")
    for agent, tag in (site.agent, "1"), (site.agent, "4"), (gone, "2"), (gone, "4"):
        agent.report(workload("report", f"host.example/prod/app:{tag}", running=False, kind="CronJob"))
    site.client.must("DELETE", "/agents/gone")
    site.configure("prod", retention=KEEP_ONE)

    (kept,) = [item["reason"] for item in site.preview()["kept"] if item["version"] == "1"]
    until = re.fullmatch(r"needed for rollbacks until (.*) \(last used by CronJob shop/report in eu\)", kept)
    assert (datetime.date.fromisoformat(until[1]) - datetime.date.today()).days in (13, 14, 15)
    assert "shop" not in str(site.preview(client=site.reader()))
    assert site.client.must("GET", "/affected?q=docker:app@1")["running"]["items"] == []
    move = {"to": "dev", "package": "app", "version": "1", "move": True, "dry_run": True}
    assert kept in site.client.must("POST", "/repositories/prod/copy", move)["warnings"][0]
    site.run_retention()
    assert site.tags("prod/app") == ["1", "4"]
    site.pull("prod/app", "1")

    with stopped_replica(site.nodes[0]) as db:
        db.execute("UPDATE former_use SET kept_until_ms = kept_until_ms - 15 * 86400000")
    site.client = site.nodes[0].admin()
    wait_until("the sweep", lambda: site.select("SELECT tag FROM workload_image") == [("4",)])
    assert site.select("SELECT former_use_count FROM agent") == [(0,)]
    site.run_retention()
    assert site.tags("prod/app") == ["4"]


def test_two_lists_under_one_name_protect_the_images_of_both(make_node):
    site = FleetSite(make_node())
    for tag in ("docker", "podman", "unused", "newest"):
        site.push("prod/app", image_of(tag, tag.encode()), tag)
    site.configure("prod", retention=KEEP_ONE)
    for tag in ("docker", "podman") * 2:
        site.agent.report(workload(tag, f"host.example/prod/app:{tag}"))
    site.run_retention()
    assert site.tags("prod/app") == ["docker", "newest", "podman"]


@pytest.mark.long
def test_an_agent_keeps_a_limited_number_of_images_for_rollbacks(make_node):
    site = FleetSite(make_node())
    site.agent.report(workload("first", "first:1"))
    site.agent.report(*(workload("web", f"app:{n}") for n in range(10000)))
    site.agent.report()
    assert site.select("SELECT leaf, count(*) FROM workload_image GROUP BY leaf") == [("app", 10000)]
    assert site.select("SELECT former_use_count FROM agent") == site.select("SELECT count(*) FROM former_use")


@pytest.mark.long
def test_signatures_stay_if_their_image_is_stored_elsewhere(make_node):
    site = FleetSite(make_node())
    used, idle = (site.push("dev/app", image_of(name, name.encode()), name) for name in ("used", "idle"))
    notes = [site.push("prod/app", referrer(image)) for image in (used, idle)]
    for name, image in (("used", used), ("idle", idle)):
        site.push("prod/app", signature(name), image.sig)
    site.wait_read(used, idle)
    site.run_retention()
    backdate(site.nodes[0], 10)
    site.client = site.nodes[0].admin()
    agent = Agent(agent_account(site.client, "later"), "us")
    agent.report(workload("web", "host.example/dev/app:used", running=False))
    site.configure("prod", retention=[{"older_than": "7d"}])
    site.run_retention()
    assert site.tags("prod/app") == [used.sig]
    for reference in (used.sig, *(note.digest for note in notes)):
        site.pull("prod/app", reference)


@pytest.mark.long
def test_a_signature_stays_for_a_promoted_copy_and_so_does_the_sandbox_image(make_node):
    site = FleetSite(make_node())
    image = site.push("dev/app", image_of("promoted", b"layer"), "1.4")
    site.push("prod/app", image, "rc1")
    note = site.push("prod/app", referrer(image))
    for name in ("pause", "k8s/pause", "unpause"):
        site.push(f"prod/{name}", image_of(name, b"pause"), "3")
    wait_until("the manifests", lambda: len(site.select("SELECT 1 FROM content_image")) >= 5)
    site.run_retention()
    backdate(site.nodes[0], 10)
    site.client = site.nodes[0].admin()
    agent = Agent(agent_account(site.client, "later"), "us")
    agent.report(workload("web", "host.example/dev/app:1.4", running=False))
    site.configure("prod", retention=[{"older_than": "7d"}])
    site.run_retention()
    site.pull("prod/app", note.digest)
    assert {path for path in site.paths() if path.endswith("/3")} == {"pause/_tags/3", "k8s/pause/_tags/3"}


def test_a_deletion_warns_and_leaves_the_platform_that_runs(make_node):
    site = FleetSite(make_node(NO_ROLLBACKS))
    amd, arm = (site.push("prod/app", image_of(name, name.encode())) for name in ("amd", "arm"))
    index = site.push("prod/app", index_of(amd, arm), "1")
    site.push("prod/app", image_of("idle", b"idle"), "idle")
    site.push("prod/web", image_of("web", b"web"), "1")
    site.wait_read(index, amd, arm)
    web = workload("web", "host.example/prod/web:1")
    site.agent.report(workload("api", f"host.example/prod/app@{arm.digest}"), web)

    assert "Warning" not in site.client.repo("DELETE", "/v2/prod/app/manifests/idle").headers
    answer = site.client.repo("DELETE", f"/v2/prod/app/manifests/{index.digest}")
    assert answer.status == 202 and "is in use by Deployment shop/api in eu" in answer.headers["Warning"]
    assert stored_parts(site, arm) == 3 and stored_parts(site, amd) == 0
    move = {"to": "dev", "package": "web", "version": "1", "move": True, "dry_run": True}
    assert "web:1 is in use" in site.client.must("POST", "/repositories/prod/copy", move)["warnings"][0]
    assert "in use" in str(site.client.must("DELETE", "/repositories/prod?dry_run=true")["warnings"])
    answer = site.reader().api("DELETE", "/repositories/prod/packages", {"path": "web"})
    assert "web%20is%20in%20use%20by%201%20workload" in answer.headers["Pantera-Warning"], answer

    site.run_retention()
    assert stored_parts(site, arm) == 3
    site.agent.report(web)
    site.run_retention()
    assert stored_parts(site, arm) == 3  # The deletion has ended, and no rule selects the platform.
    site.client.repo("DELETE", f"/v2/prod/app/manifests/{arm.digest}")
    assert stored_parts(site, arm) == 0


def test_an_outdated_inventory_pauses_retention(make_node):
    """Also when the agent is alive but blind. An agent that only sends events pauses nothing."""
    site = FleetSite(make_node({"agents": {"stale_after": "300ms", "offline_after": "1s"}}))
    Agent(site.agent.client, "events-only")
    for tag in "123":
        site.push("prod/app", image_of(tag, tag.encode()), tag)
    site.configure("prod", retention=KEEP_ONE)
    site.agent.report(workload("web", "host.example/prod/app:1"))

    def pause():
        return site.client.must("GET", "/agents")["retention_paused"] or ""

    def blind():
        site.agent.heartbeat(error="pods is\nforbidden")
        return "'eu' cannot read its workloads: pods is forbidden" in pause()

    def events():
        return [kind for kind, data in events_of(site.client, "agent_") if data["name"] == "eu"]

    # On a busy machine, the agent can also go offline between any two steps.
    wait_until("the pause", blind, pause=0.1)
    wait_until("the event", lambda: "is offline" in pause() and events()[-1:] == ["agent_offline"])
    assert "agent 'eu' is offline" in site.run_retention()["paused"]
    assert site.tags("prod/app") == ["1", "2", "3"] and not site.preview()["items"]
    assert "agent 'eu' is offline" in site.preview()["warnings"][0]
    assert "eu" not in site.preview(client=site.reader())["warnings"][0].split("'")
    assert figure_of(site.client, 'pantera_agents{status="offline"}') == 2
    assert figure_of(site.client, "pantera_inventories_outdated") == 1
    answer = site.client.must("GET", "/affected?q=docker:app@1")
    assert [item["workload"] for item in answer["running"]["items"]] == ["web"]
    assert any("'eu' is offline" in gap["message"] for gap in answer["unchecked"] if gap["kind"] == "agents")

    before = len(events())
    site.agent.heartbeat(inventoryHash="another")
    assert pause() and events()[before] == "agent_online"
    site.client.must("DELETE", "/agents/eu")
    assert "paused" not in site.run_retention() and site.tags("prod/app") == ["3"]
    wait_until("the sweep", lambda: not site.select("SELECT 1 FROM workload_image"))


@pytest.mark.parametrize("cleanup", ["eviction", "denia", pytest.param("retention", marks=pytest.mark.long)])
def test_a_cache_keeps_what_workloads_need(make_node, cleanup):
    """Of a name in use, only the images in use stay, with their layers."""
    with contextlib.closing(Upstream()) as upstream:
        site = FleetSite(make_node({"gc": {"interval": "100ms"}}))
        group = ImageGroup(site.nodes[0], upstream)
        used, idle = image_of("used", b"base", b"used"), image_of("idle", b"base", b"idle")
        group.offer("library/web", used)
        index = group.offer("library/web", index_of(used), "1")
        group.offer("library/web", idle, "2")
        for tag in "12":
            site.pull("mirror/library/web", tag)
        site.wait_read(index, used, idle)
        site.agent.report(workload("web", "web:1"))
        config = site.client.must("GET", "/repositories/mirror")["repo"]
        if cleanup == "eviction":
            site.client.must("PUT", "/repositories/mirror", {"repo": config | {"quota": 1}})
        elif cleanup == "retention":
            backdate(site.nodes[0], 10)
            site.client.close()
            rules = {"retention": [{"older_than": "1d"}]}
            site.client.must("PUT", "/repositories/mirror", {"repo": config | rules})
            site.run_retention()
        else:
            path = "/denia/v1/oci/cache/gc?min_age_secs=0"
            assert site.client.request(site.nodes[0].api_port, "POST", path).status == 200
        unused = [sha(blob)[7:] for blob in (idle.blobs[0], b"idle")]
        wait_until("the cleanup", lambda: not any(word in path for word in unused for path in site.paths()))
        upstream.files.clear()
        assert site.pull("mirror/library/web", "1") == index.digest


@pytest.mark.long
def test_a_proxy_keeps_a_tag_in_use_that_upstream_has_removed(make_node):
    with contextlib.closing(Upstream()) as upstream:
        site = FleetSite(make_node())
        group = ImageGroup(site.nodes[0], upstream, cache={"metadata": {"ttl": "1s"}})
        for tag in ("used", "idle"):
            group.offer("library/web", image_of(tag, tag.encode()), tag)
            site.pull("mirror/library/web", tag)
        site.agent.report(workload("web", "web:used"))
        upstream.files.clear()
        wait_until("the idle tag is gone", lambda: group.status("library/web", "idle") == 404, pause=0.1)
        for repo in ("mirror", "all"):
            site.pull(f"{repo}/library/web", "used")

        # Once upstream's 404 is remembered, the copy expires again.
        group.offer("library/web", image_of("clock", b"clock"), "clock")
        site.pull("mirror/library/web", "clock")
        upstream.files.clear()
        wait_until("another expiry", lambda: group.status("library/web", "clock") == 404, pause=0.1)
        site.pull("all/library/web", "used")
        site.agent.report()
        site.pull("all/library/web", "used")  # for a rollback
        site.client.must("DELETE", "/agents/eu")
        wait_until("the tag is gone", lambda: group.status("library/web", "used") == 404, pause=0.1)


@pytest.mark.long
@pytest.mark.parametrize("cleanup", ["eviction", "retention"])
def test_a_proxy_keeps_the_attachments_of_an_image_in_use(make_node, cleanup):
    with contextlib.closing(Upstream()) as upstream:
        site = FleetSite(make_node({"gc": {"interval": "100ms"}}))
        group = ImageGroup(site.nodes[0], upstream)
        images, notes = {}, {}
        for name in ("team/used", "team/idle"):
            image = images[name] = group.offer(name, image_of(name, name.encode()), "1")
            note = notes[name] = group.offer(name, referrer(image))
            group.offer(name, signature(name), image.sig)
            listed = {"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": [note.descriptor]}
            upstream.files[f"v2/{name}/referrers/{image.digest}"] = json.dumps(listed).encode()
            for reference in ("1", image.sig, note.digest):
                site.pull(f"mirror/{name}", reference)
            assert site.client.repo("GET", f"/v2/mirror/{name}/referrers/{image.digest}").json()["manifests"]
        wait_until("the manifests are read",
                   lambda: not site.select("SELECT 1 FROM content_file WHERE due_ms IS NOT NULL"))
        site.agent.report(workload("web", "team/used:1"))

        def files_of(name):
            return {path for path in site.paths() if name in path}

        needed = files_of("team/used")
        config = site.client.must("GET", "/repositories/mirror")["repo"]
        change = {"quota": 1} if cleanup == "eviction" else {"retention": [{"older_than": "1d"}]}
        site.client.must("PUT", "/repositories/mirror", {"repo": config | change})
        if cleanup == "retention":
            with stopped_replica(site.nodes[0]) as db:
                db.execute("UPDATE artifact SET modified_ms = modified_ms - 900000000")
            site.client = site.nodes[0].admin()
            site.run_retention()
        wait_until("the cleanup", lambda: not files_of("team/idle/_blobs"))
        assert files_of("team/used") == needed
        upstream.files.clear()
        for reference in ("1", images["team/used"].sig, notes["team/used"].digest):
            site.pull("mirror/team/used", reference)


@pytest.mark.long
def test_a_move_warns_like_a_deletion(make_node):
    site = FleetSite(make_node({"dialects": {"artifactory": {"enabled": True}}}))
    for tag in ("used", "idle"):
        site.push("dev/app", image_of(tag, tag.encode()), tag)
    site.agent.report(workload("web", "host.example/dev/app:used"))

    def warnings(tag, **options):
        order = {"to": "prod", "package": "app", "version": tag, **options}
        return site.client.must("POST", "/repositories/dev/copy", order).get("warnings", [])

    assert warnings("used") == warnings("idle", move=True) == []
    expected = ["app:used is in use by Deployment shop/web in eu; without the image, restarts may fail"]
    assert warnings("used", move=True, dry_run=True) == warnings("used", move=True) == expected

    site.push("dev/app", image_of("used", b"used"), "used")
    order = {"to": "prod", "package": "app", "version": "used", "move": True}
    refused = site.reader().api("POST", "/repositories/dev/copy", order)
    assert refused.status == 403 and "in use" not in f"{refused.body} {refused.headers}"
    promotion = json.dumps({"targetRepo": "prod", "dockerRepository": "app", "tag": "used"})
    promoted = site.client.repo("POST", "/artifactory/api/docker/dev/v2/promote", promotion)
    assert promoted.json()["warnings"] == expected


def test_deleting_a_blob_or_a_group_warns(make_node):
    site = FleetSite(make_node())
    for name in ("app", "app/idle"):
        site.push(f"prod/{name}", image_of(name, b"layer"), "1")
    site.agent.report(workload("web", "host.example/prod/app:1"))
    assert "Warning" not in site.client.repo("DELETE", f"/v2/prod/app/idle/blobs/{sha(b'layer')}").headers
    answer = site.client.repo("DELETE", f"/v2/prod/app/blobs/{sha(b'layer')}")
    assert answer.status == 202 and "in use by Deployment shop/web in eu" in answer.headers["Warning"]

    assert "in use" not in str(site.client.must("DELETE", "/repositories/all?dry_run=true"))
    site.agent.report(workload("web", "host.example/all/app:1"))
    assert "all is in use by Deployment" in site.client.must("DELETE", "/repositories/all")["warnings"][0]


def test_a_plan_warns_before_it_prunes_a_repository(make_node, tmp_path):
    site = FleetSite(make_node())
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{site.nodes[0].api_port}").login()
    config = tmp_path / "pantera.yml"
    kept = "kept: {type: file, storage: default}"
    config.write_text(f"source: git\nrepositories: {{{kept}, images: {{type: docker, storage: default}}}}")
    cli("config", "apply", "-f", str(config))
    site.push("images/app", image_of("app", b"app"), "1")
    site.agent.report(workload("web", "host.example/images/app:1"))

    site.client.put_role("reviewers", {"api_config_permissions": ["read"]})
    site.client.put_user("reviewer", roles=["reviewers"])
    plan = {"preview": True, "steps": [[{"method": "DELETE", "path": "/repositories/images"}]]}
    preview = str(site.client.login("reviewer").must("POST", "/config/plan", plan))
    assert "images is in use by 1 workload" in preview and "shop" not in preview

    config.write_text(f"source: git\nrepositories: {{{kept}}}")
    process = cli.start("config", "diff", "-f", str(config), "--prune", "--delete-files")
    assert "images is in use by" in process.communicate()[1]
    cli("config", "apply", "-f", str(config), "--prune", "--delete-files")
    assert cli.err.count("images is in use by Deployment shop/web in eu") == 1
