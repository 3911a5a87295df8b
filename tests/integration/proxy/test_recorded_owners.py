# SPDX-License-Identifier: Apache-2.0
"""A group remembers which proxy has served a version, and operators can see and change that."""
import contextlib
import http.client
import threading

import pytest

from command_line import Cli
from moving_names import EXPIRED, ImageTag
from oci import sha
from pantera import wait_until
from upgrades import TODAY, replace, run_release, wait_state
from upstream import Upstream

STEM = "org/demo/lib/1.0/lib-1.0"


class Group:
    def __init__(self, admin, upstreams):
        self.admin, self.upstreams = admin, upstreams
        for name, upstream in upstreams.items():
            repo = {"type": "maven-proxy", "storage": "default", "remotes": [{"url": upstream.url}],
                    "cache": {"negative": {"enabled": False}}}
            admin.must("PUT", f"/repositories/{name}", {"repo": repo})
        self.set_members(*upstreams)

    def set_members(self, *names):
        """Returns the warnings."""
        repo = {"type": "maven-group", "members": names}
        saved = self.admin.api("PUT", "/repositories/all", {"repo": repo})
        assert saved.status < 300, saved
        return saved.body.decode()

    def publish(self, member, *endings):
        for ending in endings:
            self.upstreams[member].files[STEM + ending] = f"<project><!-- {member} --></project>".encode()

    def supplier(self, ending, client=None):
        return (client or self.admin).get(f"/all/{STEM}{ending}").body.split()[1].decode()

    def wait_for_owner(self, member, client=None):
        def owners():
            query = "repository=all&package=org.demo:lib@1.0"
            steps = (client or self.admin).must("GET", f"/explain?{query}")["steps"]
            return [step["repository"] for step in steps if "already served" in str(step)]

        wait_until(f"{member} is the owner", lambda: owners() == [member])


@pytest.fixture(name="upstreams")
def upstreams_fixture():
    with contextlib.closing(Upstream()) as first, contextlib.closing(Upstream()) as second:
        yield {"first": first, "second": second}


def test_every_node_takes_further_files_from_the_owner_until_it_is_freed(make_cluster, upstreams, tmp_path):
    nodes = make_cluster().nodes
    group = Group(nodes[0].admin(), upstreams)
    other = group.admin.at(nodes[1])
    group.publish("second", ".pom", ".xml")
    assert group.supplier(".pom") == "second"
    group.wait_for_owner("second", other)
    group.publish("first", ".pom", ".xml")
    upstreams["first"].log.clear()
    assert [group.supplier(ending, other) for ending in (".pom", ".xml")] == ["second", "second"]
    assert upstreams["first"].log == []

    upstreams["second"].files.clear()
    other.must("GET", "/repositories/second/tree")  # waits until the file is stored
    other.must("DELETE", "/repositories/second/cache")
    lost = other.repo("GET", f"/all/{STEM}.pom")
    assert lost.status == 404, lost
    cli = Cli(tmp_path / "home", f"http://127.0.0.1:{nodes[0].api_port}").login()
    assert cli.json(*lost.body.decode().partition("run: pantera ")[2].split()) == {"files": 2}
    assert group.supplier(".pom", other) == "first"
    assert len(other.must("GET", "/audit?action=owner.forget")["items"]) == 1


def test_a_change_of_members_says_what_it_does(make_node, upstreams):
    group = Group(make_node().admin(), upstreams)
    for member in upstreams:
        group.publish(member, ".pom")
    assert group.supplier(".pom") == "first"
    group.wait_for_owner("first")
    assert "served" not in group.set_members("first", "second")
    assert "keep coming from the same proxy" in group.set_members("second", "first")
    assert group.supplier(".pom") == "first"
    assert "from a removed proxy" in group.set_members("second")
    assert group.supplier(".pom") == "second"
    group.wait_for_owner("second")
    group.set_members("first", "second")
    assert group.supplier(".pom") == "second"


@pytest.fixture(name="served")
def served_fixture(make_node, upstreams):
    """A group that has served the POM from its second member."""
    group = Group(make_node().admin(), upstreams)
    group.publish("second", ".pom", ".xml")
    assert group.supplier(".pom") == "second"
    group.wait_for_owner("second")
    return group


def test_no_earlier_member_supplies_a_further_file_while_the_owner_fails(served, upstreams):
    served.publish("first", "-extra.xml")
    upstreams["second"].every = upstreams["second"].status(503)
    assert served.admin.repo("GET", f"/all/{STEM}-extra.xml").status == 503


def test_a_limited_proxy_stays_ahead_of_the_owner_and_serves_its_plugin_list(served, upstreams):
    served.publish("first", ".xml")
    served.admin.must("PATCH", "/repositories/first", {"repo": {"only_upstream": ["org.demo:*"]}})
    assert served.supplier(".xml") == "first"
    plugins = b"<plugins><plugin><prefix>p</prefix><artifactId>p</artifactId></plugin></plugins>"
    upstreams["first"].files["org/demo/maven-metadata.xml"] = b"<metadata>%s</metadata>" % plugins
    assert served.admin.repo("GET", "/first/org/demo/maven-metadata.xml").status == 200
    assert b"approved" not in served.admin.repo("GET", "/all/org/typo/a/1/a-1.pom").body


def test_a_version_stays_listed_when_it_moves_to_an_earlier_member(served, upstreams):
    path = "org/demo/lib/maven-metadata.xml"
    for member, version in ("first", "1.0"), ("second", "2.0"):
        versions = f"<versioning><versions><version>{version}</version></versions></versioning>"
        upstreams[member].files[path] = f"<metadata>{versions}</metadata>".encode()
    assert b"<version>1.0<" in served.admin.get(f"/all/{path}").body


def test_files_from_before_the_upgrade_keep_their_members(make_node, upstreams):
    node = make_node(start=False)
    run_release(node, "0.7.0")
    group = Group(node.start().admin(), upstreams)
    group.publish("first", ".pom")
    group.publish("second", ".pom", "-extra.xml")
    assert [group.supplier(".pom"), group.supplier("-extra.xml")] == ["first", "second"]
    replace(node, TODAY)
    group.admin = node.admin()
    wait_state(group.admin, "done")
    group.wait_for_owner("first")
    group.publish("first", "-extra.xml")
    assert [group.supplier(".pom"), group.supplier("-extra.xml")] == ["first", "second"]


def test_a_failing_member_keeps_a_version_that_has_no_record(make_node, upstreams):
    """As after an upgrade: the proxy has stored the POM, but not for this group."""
    group = Group(make_node().admin(), upstreams)
    for member in upstreams:
        group.publish(member, ".pom", "-extra.xml")
    group.admin.get(f"/first/{STEM}.pom")
    group.admin.must("GET", "/repositories/first/tree")  # waits until the file is stored
    upstreams["first"].every = upstreams["first"].status(409)
    assert group.admin.repo("GET", f"/all/{STEM}-extra.xml").status >= 500
    upstreams["first"].every = None
    assert group.supplier("-extra.xml") == "first"


class Images:
    """A group of two registries, and some manifests that they can offer."""

    def __init__(self, bench, upstreams, **first_keys):
        made = ImageTag(bench)
        self.admin, (self.first, self.second) = bench.admin, upstreams.values()
        self.a, self.b, self.c = (made.documents[made.publish(days)] for days in (30, 20, 10))
        self.members = [bench.repository("docker-proxy", remotes=[{"url": up.url}], cache=EXPIRED, **keys)
                        for up, keys in ((self.first, first_keys), (self.second, {}))]
        self.group = bench.repository("docker-group", members=self.members)

    def pull(self, image, reference="1"):
        """The manifest, or the status of the error."""
        answer = self.admin.repo("GET", f"/v2/{self.group}/{image}/manifests/{reference}")
        return answer.body if answer.status == 200 else answer.status

    def pull_and_record(self, image, reference="1"):
        manifest = self.pull(image, reference)
        explain = f"/explain?repository={self.group}&package={image}@{reference}"
        wait_until("the record", lambda: "already served" in str(self.admin.must("GET", explain)))
        return manifest

    def free(self, image):
        self.admin.must("POST", f"/repositories/{self.group}/free", {"package": image, "version": "1"})


def test_a_namesake_does_not_take_over_the_short_name_of_an_official_image(bench, upstreams):
    images = Images(bench, upstreams)
    images.first.files["v2/library/web/manifests/1"] = images.a
    assert images.pull_and_record("web") == images.a
    images.second.files["v2/web/manifests/1"] = images.b
    assert images.pull("web") == images.a
    images.free("web")
    assert images.pull("web") == images.b


def test_freeing_the_short_name_frees_the_official_image(bench, upstreams):
    images = Images(bench, upstreams)
    images.first.files["v2/library/web/manifests/1"] = images.a
    assert images.pull_and_record("web") == images.a
    images.first.files.clear()
    images.second.files["v2/library/web/manifests/1"] = images.b
    assert images.pull("web") == 404
    images.free("web")
    assert images.pull("web") == images.b


@pytest.mark.parametrize("keys", [{}, {"only_upstream": ["web"]}], ids=["open", "limited"])
def test_an_outage_does_not_give_a_private_name_to_the_official_image(bench, upstreams, keys):
    images = Images(bench, upstreams, **keys)
    images.first.files["v2/web/manifests/1"] = images.a
    images.second.files["v2/library/web/manifests/1"] = images.b
    assert images.pull_and_record("library/web") == images.b
    images.first.every = images.first.status(409)
    during = images.pull("web")
    assert during in (502, 503) or not keys
    images.admin.put_role("later", {})  # This write follows any record of the pull.
    images.first.every = None
    assert images.pull("web") == images.a


def test_a_digest_of_an_official_image_needs_no_answer_about_its_short_name(bench, upstreams):
    images = Images(bench, upstreams)
    images.first.every = images.first.status(409)
    images.second.files[f"v2/library/web/manifests/{sha(images.a)}"] = images.a
    assert images.pull("web", sha(images.a)) == images.a


@pytest.mark.parametrize("is_mirror", [True, False])
def test_a_dropped_tag_follows_only_a_member_that_had_the_same_image(bench, upstreams, is_mirror):
    images, tag = Images(bench, upstreams), "v2/a/web/manifests/1"
    images.first.files[tag], images.second.files[tag] = images.a, images.a if is_mirror else images.b
    assert images.pull_and_record("a/web") == images.a
    images.admin.must("GET", f"/repositories/{images.members[1]}/tree")  # waits until its copy is stored
    images.first.files.clear()
    images.second.files[tag] = images.c
    assert images.pull("a/web") == (images.c if is_mirror else 404)


def test_a_version_has_its_owner_while_its_first_file_is_still_on_its_way(make_node, upstreams):
    group, may_end = Group(make_node().admin(), upstreams), threading.Event()
    for member in upstreams:
        group.publish(member, ".pom")

    def send_slowly(request):
        request.send_response(200)
        request.send_header("Content-Length", str(2 << 20))
        request.end_headers()
        for _ in range(2):
            request.wfile.write(bytes(1 << 20))
            request.wfile.flush()
            may_end.wait(30)

    upstreams["second"].faults[f"{STEM}.jar"] = send_slowly
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", group.admin.node.port)) as connection:
        connection.request("GET", f"/all/{STEM}.jar", headers={"Authorization": group.admin.authorization})
        assert connection.getresponse().status == 200
        assert group.supplier(".pom") == "second"
        may_end.set()
