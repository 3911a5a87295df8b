# SPDX-License-Identifier: Apache-2.0
"""Damaged packages from clients and damaged indexes from upstreams, in every format. The node may refuse
them, but must answer, never with 500, and a sanitizer must find nothing: the node is the
debug build. PANTERA_TEST_DAMAGE_ROUNDS (15) for each format; PANTERA_SEED (1) chooses the damage."""
import contextlib
import os
import random

import pytest

from damage import damage
from drivers import FORMATS
from pantera import Client, Node
from spread import Spread
from deb_kit import Apt
from deb_kit import publish, source_package
from tools import sanitized_binary

ROUNDS = int(os.environ.get("PANTERA_TEST_DAMAGE_ROUNDS", "15"))
SEED = int(os.environ.get("PANTERA_SEED", "1"))


class Damaging(Spread):
    """An upstream that passes on the node's own answers, and damages half of them."""

    def __init__(self, node, rng):
        super().__init__([node])
        self.rng, self.damaged = rng, 0

    def ask(self, h, body):
        r, data = super().ask(h, body)
        for name in list(r.headers):  # they would give the damage away
            if any(word in name.lower() for word in ("etag", "checksum", "digest")):
                del r.headers[name]
        if r.status == 200 and data and self.rng.random() < 0.5:
            self.damaged += 1
            return r, damage(self.rng, data)
        return r, data


class Strict(Client):
    def request(self, port, method, path, body=None, headers=None):
        try:
            r = super().request(port, method, path, body, headers)
        except OSError as e:
            if isinstance(e, TimeoutError) or not self.node.alive():
                pytest.fail(f"{method} {path}: {e}\n{self.node.tail(60)}")
            raise
        if r.status == 500:
            pytest.fail(f"{method} {path}: {r}\n{self.node.tail(3)}")
        return r


@pytest.fixture(name="node", scope="module")
def _node(tmp_path_factory):
    node = Node(str(tmp_path_factory.mktemp("node")), config={"log": {"access": False}})
    node.program = sanitized_binary()
    node.start()
    node.token = node.admin().must("POST", "/auth/token/generate", {"label": "damage"})["token"]
    yield node
    assert node.stop() == 0, node.tail(60)  # not 0 after a leak


@pytest.fixture(name="admin")
def _admin(node):
    admin = Strict(node if node.alive() else node.start(), token=node.token)
    admin.folder = node.dir
    yield admin
    assert node.alive(), node.tail(60)


def repository(admin, name, kind, **keys):
    keys = keys if "members" in keys else {"storage": "default", **keys}
    admin.must("PUT", f"/repositories/{name}", {"repo": {"type": kind, **keys}})
    return name


@pytest.mark.parametrize("kind", FORMATS, ids=str)
def test_a_damaged_upload_leaves_the_index_readable(admin, kind):
    rng, repo, package = random.Random(SEED), repository(admin, f"up-{kind}", kind.name), kind.packages[0]
    assert kind.publish(admin, repo, package, "1.0.0").status < 300
    for n in range(ROUNDS):
        for method, path, body, headers in kind.requests(admin, repo, package, f"2.0.{n}"):
            assert admin.repo(method, path, damage(rng, body or b""), headers).status < 500
        assert "1.0.0" in kind.versions(admin, repo, package)


@pytest.mark.long
def test_damaged_sources_and_translations_leave_the_suite_readable(admin, tmp_path):
    """The drivers send only binary packages. apt itself must still read the suite."""
    rng, files = random.Random(SEED), source_package(tmp_path, "1.0-1")
    publish(admin, files, "/" + repository(admin, "debs", "deb"))
    apt = Apt(tmp_path / "apt", admin.node).with_sources()
    for n in range(2 * ROUNDS):
        dsc = files["demo_1.0-1.dsc"].replace(b"Version: 1.0-1", b"Version: 2.%d" % n)
        german = b"Package: demo\nDescription-md5: %s\nDescription-de: a\n b\n\n" % (b"0" * 32)
        for name, data in ("x.dsc", dsc), ("Translation-de", german * 2):
            assert admin.repo("PUT", f"/debs/{name}", damage(rng, data)).status < 500
        assert "E:" not in apt.run("-oAcquire::Languages=de", "update")
        assert "Version: 1.0-1" in apt.run("showsrc", "demo", program="apt-cache")


@pytest.mark.parametrize("kind", FORMATS, ids=str)
@pytest.mark.long
def test_a_damaged_upstream(admin, kind):
    """With a cooldown and in a group, so that indexes are parsed and not only passed on."""
    hosted, ours = (repository(admin, f"{name}-{kind}", kind.name) for name in ("theirs", "ours"))
    for version in ("1.0.0", "1.1.0"):
        assert kind.publish(admin, hosted, kind.packages[0], version).status < 300
    package = kind.proxied(hosted, kind.packages[0])
    with contextlib.closing(Damaging(admin.node, random.Random(SEED))) as upstream:
        remote = {"url": f"http://127.0.0.1:{upstream.port}{kind.upstream(hosted)}",
                  "token": admin.node.token}
        for n in range(ROUNDS):
            cooldown = {"cooldown": {"duration": "P7D"}} if n % 2 else {}
            proxy = repository(admin, f"{kind}{n}", f"{kind}-proxy", remotes=[remote], **cooldown)
            group = repository(admin, f"all-{kind}", f"{kind}-group", members=[ours, proxy])
            for repo in (proxy, group):
                for ask in (kind.index, lambda *args: kind.download(*args, "1.1.0")):
                    with contextlib.suppress(Exception):  # the driver, too, gets damaged answers
                        ask(admin, repo, package)
            for repo in (group, proxy):
                admin.must("DELETE", f"/repositories/{repo}")
        assert upstream.damaged
