# SPDX-License-Identifier: Apache-2.0
"""The same history of a multi-platform tag runs on a release and on today's program. The tag moves, images
leave the cooldown or are deleted, and the upstream fails. A failed test prints its history."""
import contextlib
import json
import random

import pytest

from compat_releases import RELEASES
from fake_clock import stopped_replica
from format_bench import Bench
from moving_names import ImageTag, date
from oci import OCI_INDEX, OCI_MANIFEST, manifest, sha
from pantera import Node, figure_of, wait_until
from upgrades import TODAY, replace, run_release, wait_state

USED = ("amd64", "arm64")
PLATFORMS = (*USED, "arm", "386", "ppc64le", "s390x")
FIRST_AGE = 100  # in days. Each image is two days younger, and time passes by shortening the cooldown.


class Side(ImageTag):
    """One program's proxy, with an upstream of its own. Images are numbered from 0."""

    def __init__(self, bench):
        super().__init__(bench)
        self.images, self.served = [], set()

    def platform(self, machine, layers, days):
        platform = {"architecture": machine, "os": "linux"}
        config = json.dumps({"created": date(days), **platform}).encode()
        layer = self.offer("blobs", "application/vnd.oci.image.layer.v1.tar", f"{machine} {layers}".encode())
        data = manifest(self.offer("blobs", "application/vnd.oci.image.config.v1+json", config), [layer])
        return self.offer("manifests", OCI_MANIFEST, data) | {"platform": platform}

    def push(self, layers):
        parts = [self.platform(name, layers, FIRST_AGE - 2 * len(self.images)) for name in PLATFORMS]
        data = json.dumps({"schemaVersion": 2, "mediaType": OCI_INDEX, "manifests": parts}).encode()
        self.images.append(self.point(self.offer("manifests", OCI_INDEX, data)["digest"]))
        for path, content in self.up.files.items():
            self.up.headers[path] = {"Docker-Content-Digest": sha(content)}

    def allow(self, number):
        self.cooldown(FIRST_AGE - 2 * number - 1)

    def withdraw(self, number):
        self.remove(self.images[number])
        for part in json.loads(self.documents[self.images[number]])["manifests"]:
            self.remove(part["digest"])

    def set_down(self, is_down):
        """A 5xx would pause the remote beyond the outage."""
        self.up.every = self.up.status(409) if is_down else None

    def fetch(self, path):
        answer = self.bench.admin.repo("GET", self.url(f"a/web/{path}"))
        return answer if answer.status == 200 else None

    def pull(self, machine):
        """The image's number, or None if the pull fails."""
        index = self.fetch("manifests/1")
        part = index and index.json()["manifests"][PLATFORMS.index(machine)]
        image = part and self.fetch(f"manifests/{part['digest']}")
        if not image:
            return None
        blobs = image.json()["config"], *image.json()["layers"]
        if not all(self.fetch(f"blobs/{blob['digest']}") for blob in blobs):
            return None
        wait_until("the copies", lambda: not figure_of(self.bench.admin, "pantera_proxy_flights"))
        return self.images.index(sha(index.body))

    def manifest_downloads(self):
        return sum(method == "GET" and "/manifests/" in path for method, path, _ in self.up.log)


class History:
    def __init__(self, benches):
        self.old, self.new = self.sides = [Side(bench) for bench in benches]
        self.newest = self.allowed = self.layers = 0
        self.withdrawn, self.is_down = set(), False
        self.apply(Side.push, 0)
        self.apply(Side.allow, 0)
        self.pull(*USED)

    def apply(self, step, value):
        print(step.__name__, value)
        for side in self.sides:
            step(side, value)

    def pull(self, *machines):
        for machine in machines:
            old, new = self.old.pull(machine), self.new.pull(machine)
            print("  pull", machine, old, new, "requests:", self.old.up.count(), self.new.up.count())
            assert new is not None, "this platform has been pulled before"
            assert new <= self.allowed
            if self.is_down or new in self.withdrawn:
                assert new in self.new.served, "no client has had this image"
            if old is not None and not self.is_down and old not in self.withdrawn:
                assert new >= old
            self.new.served.add(new)

    def rebuild(self):
        self.layers += 1
        self.reconfigure()

    def reconfigure(self):
        """The new image has the layers of the last one, so reading its date caches all of it."""
        self.newest += 1
        self.apply(Side.push, self.layers)

    def wait(self):
        self.allowed = min(self.allowed + 1, self.newest)
        self.apply(Side.allow, self.allowed)

    def withdraw(self):
        self.withdrawn.add(self.newest)
        self.apply(Side.withdraw, self.newest)
        self.rebuild()

    def outage(self):
        self.is_down = True
        self.apply(Side.set_down, True)
        self.pull(*USED)
        self.is_down = False
        self.apply(Side.set_down, False)

    def wait_into_outage(self):
        self.wait()
        self.outage()


@pytest.fixture(name="nodes", scope="module", params=["0.7.0", pytest.param("0.6.0", marks=pytest.mark.long)])
def nodes_fixture(request, tmp_path_factory):
    release = next(release for release in RELEASES if release.version == request.param)
    with contextlib.ExitStack() as cleanup:
        nodes = [Node(str(tmp_path_factory.mktemp("tags")), 1) for _ in range(2)]
        nodes[0].program = release.program
        for node in nodes:
            cleanup.callback(node.stop)
            node.start()
        yield {"release": request.param, "both": [(node, node.admin()) for node in nodes]}


@pytest.fixture(name="history")
def history_fixture(nodes):
    with contextlib.ExitStack() as cleanup:
        yield History([cleanup.enter_context(contextlib.closing(Bench(*pair))) for pair in nodes["both"]])


@pytest.mark.parametrize("seed", [1, *(pytest.param(n, marks=pytest.mark.long) for n in range(2, 8))])
def test_a_tag_keeps_working_for_its_platforms(nodes, history, seed):
    h, dice = history, random.Random(seed)
    deck = [h.rebuild, h.reconfigure, h.withdraw, h.wait, h.wait, h.outage, h.wait_into_outage]
    for step in dice.sample(deck * 2, 2 * len(deck)):
        step()
        h.pull(*dice.sample(USED, dice.choice((1, 1, 2))))
    if nodes["release"] != "0.6.0":  # which saves requests by rejecting the tag during each cooldown
        assert h.new.up.count() <= h.old.up.count()


def test_an_outage_after_only_one_platform_has_advanced(history):
    for step in history.rebuild, history.wait, history.rebuild, history.wait:
        step()
        history.pull("amd64")
    history.outage()
    history.pull("arm64")
    history.new.set_down(True)
    assert [history.new.pull(machine) for machine in USED] == [2, 2]


def test_an_image_that_is_withdrawn_during_its_cooldown(history):
    for step in history.reconfigure, history.withdraw, history.wait:
        step()
        history.pull("amd64")
    assert history.new.served == {0}


def test_a_move_costs_the_index_and_the_platforms_in_use(history):
    for step, downloads in [(history.rebuild, 2), (history.wait, 1)] * 2:
        for side in history.sides:
            side.up.log.clear()
        step()
        history.pull(*USED)
        assert history.new.manifest_downloads() == downloads <= history.old.manifest_downloads()
        assert history.new.up.count() <= history.old.up.count()


def leave_arm_behind(bench):
    """Both platforms get image 0, and amd64 gets image 1. An outage begins while image 2 is in cooldown."""
    tag = Side(bench)
    for number, machines in enumerate((USED, USED[:1], USED[:1])):
        tag.push(number)
        tag.allow(min(number, 1))
        assert {tag.pull(machine) for machine in machines} == {min(number, 1)}
    tag.set_down(True)
    return tag


def test_an_outage_does_not_go_back_for_a_platform_that_is_no_longer_used(make_node):
    node = make_node()
    with contextlib.closing(Bench(node, node.admin())) as bench:
        tag = leave_arm_behind(bench)
        assert tag.pull("amd64") == 0
        with stopped_replica(node) as db:
            db.execute("UPDATE upstream SET served_ms = served_ms - 8 * 86400000 WHERE served_ms > 0")
        bench.admin = node.admin()
        assert tag.pull("amd64") == 1


def test_images_that_were_pulled_before_the_upgrade(make_node):
    node = make_node(start=False)
    run_release(node, "0.7.0")
    with contextlib.closing(Bench(node.start(), node.admin())) as bench:
        tag = leave_arm_behind(bench)
        for hold in True, False:
            replace(node, TODAY, hold=hold)
            bench.admin = node.admin()
            if not hold:
                wait_state(bench.admin, "done")
            assert [tag.pull(machine) for machine in USED] == [0, 0]
