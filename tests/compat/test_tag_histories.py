# SPDX-License-Identifier: Apache-2.0
"""The same history of a multi-platform tag runs on the previous release and on today's program. The tag
moves, images leave the cooldown or are deleted, unblocked or blocked, new platforms appear, and the upstream
fails. Both programs must serve the same images, with the same number of upstream requests.
A failed test prints its history."""
import contextlib
import random

import pytest

from fake_clock import stopped_replica
from format_bench import Bench
from pantera import Node
from platform_tag import UNUSED, USED, PlatformTag
from upgrades import PREVIOUS, TODAY, replace, run_release


class History:
    def __init__(self, benches):
        self.old, self.new = self.sides = [PlatformTag(bench) for bench in benches]
        self.layers = []  # of each image
        self.allowed = self.fix = 0  # the newest image that has left the cooldown, and that was unblocked
        self.withdrawn, self.blocked_layers, self.is_down = set(), set(), False
        self.pulled, self.newcomers = set(), list(UNUSED)
        self.push(0)
        self.apply(PlatformTag.allow, 0)
        self.pull(*USED)

    @property
    def newest(self):
        return len(self.layers) - 1

    @property
    def served(self):
        return {image for image, _ in self.pulled}

    def apply(self, step, *values):
        print(step.__name__, *values)
        for side in self.sides:
            step(side, *values)

    def is_right(self, image):
        """An image with a blocked layer fails another platform, which gets the same index."""
        if not self.fix <= image <= max(self.allowed, self.fix) or self.layers[image] in self.blocked_layers:
            return False
        return image in self.served or not (self.is_down or image in self.withdrawn)

    def suits_all_platforms(self, image):
        return self.is_right(image) and all((image, machine) in self.pulled for machine in USED)

    def pull(self, *machines):
        for machine in machines:
            old, new = self.old.pull(machine), self.new.pull(machine)
            print("  pull", machine, old, new, "requests:", self.old.up.count(), self.new.up.count())
            assert new == old
            if new is None:
                assert self.is_down and not any(map(self.suits_all_platforms, self.served))
                continue
            assert self.is_right(new)
            self.pulled.add((new, machine))

    def push(self, layers):
        self.layers.append(layers)
        self.apply(PlatformTag.push, layers)

    def rebuild(self):
        self.push(self.layers[-1] + 1)

    def reconfigure(self):
        """The new image has the layers of the last one, so reading its date caches all of it."""
        self.push(self.layers[-1])

    def wait(self):
        self.allowed = min(self.allowed + 1, self.newest)
        self.apply(PlatformTag.allow, self.allowed)

    def withdraw(self):
        self.withdrawn.add(self.newest)
        self.apply(PlatformTag.withdraw, self.newest)
        self.rebuild()

    def outage(self):
        self.is_down = True
        self.apply(PlatformTag.set_down, True)
        self.pull(*USED)
        self.is_down = False
        self.apply(PlatformTag.set_down, False)

    def wait_into_outage(self):
        self.wait()
        self.outage()

    def catch_up(self):
        self.allowed = self.newest
        self.apply(PlatformTag.allow, self.allowed)

    def unblock_fix(self):
        """Only one platform gets the fix before an outage."""
        self.withdraw()
        self.fix = self.newest
        self.apply(PlatformTag.unblock, self.fix)
        self.pull("amd64")
        self.outage()

    def block_layer(self):
        """The blocked layer is in the last image that both platforms have."""
        self.catch_up()
        self.pull(*USED)
        self.rebuild()
        self.wait()
        self.pull("amd64")
        self.blocked_layers.add(self.layers[-2])
        self.apply(PlatformTag.block_layer, "amd64", self.layers[-2])
        self.outage()

    def add_late_platform(self):
        """Its first client comes when only the other platforms of a new image have left the cooldown."""
        self.catch_up()
        self.pull(*USED)
        self.rebuild()
        self.apply(PlatformTag.allow, self.newest, 1)
        self.pull(self.newcomers.pop())
        self.wait()


@pytest.fixture(name="nodes", scope="module")
def nodes_fixture(tmp_path_factory):
    with contextlib.ExitStack() as cleanup:
        nodes = [Node(str(tmp_path_factory.mktemp("tags")), 1) for _ in range(2)]
        nodes[0].program = PREVIOUS.program
        for node in nodes:
            cleanup.callback(node.stop)
            node.start()
        yield [(node, node.admin()) for node in nodes]


@pytest.fixture(name="history")
def history_fixture(nodes):
    with contextlib.ExitStack() as cleanup:
        yield History([cleanup.enter_context(contextlib.closing(Bench(*pair))) for pair in nodes])


@pytest.mark.parametrize("seed", [1, *(pytest.param(n, marks=pytest.mark.long) for n in range(2, 8))])
def test_a_tag_keeps_working_for_its_platforms(history, seed):
    h, dice = history, random.Random(seed)
    deck = [h.rebuild, h.reconfigure, h.withdraw, h.wait, h.wait, h.outage, h.wait_into_outage]
    deck = deck * 2 + [h.unblock_fix, h.block_layer, h.add_late_platform]
    for step in dice.sample(deck, len(deck)):
        step()
        h.pull(*dice.sample(USED, dice.choice((1, 1, 2))))
    assert h.new.up.count() == h.old.up.count()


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
    assert history.served == {0}


def test_a_move_costs_the_index_and_the_platforms_in_use(history):
    """The tag's Last-Modified dates the index, so the platforms are fetched only when clients get it."""
    for step, downloads in [(history.rebuild, 1), (history.wait, 2)] * 2:
        for side in history.sides:
            side.up.log.clear()
        step()
        history.pull(*USED)
        assert history.new.manifest_downloads() == downloads <= history.old.manifest_downloads()
        assert history.new.up.count() <= history.old.up.count()


def leave_arm_behind(bench):
    """Both platforms get image 0, and amd64 gets image 1. An outage begins while image 2 is in cooldown."""
    tag = PlatformTag(bench)
    tag.advance(*USED)
    tag.advance("amd64")
    tag.push(2)
    assert tag.pull("amd64") == 1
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
        replace(node, TODAY)
        bench.admin = node.admin()
        assert [tag.pull(machine) for machine in USED] == [0, 0]
