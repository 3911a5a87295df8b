# SPDX-License-Identifier: Apache-2.0
"""In every format, a reader that crashes, loops or allocates 4 GiB fails its own request and no other. Three
nodes have the fault points set, and a second client publishes and reads all the time."""
import itertools
import threading

import pytest

from drivers import FORMATS
from pantera import Cluster, figure_of
from places import Place

pytestmark = pytest.mark.long
STATUSES = {"segfault": 400, "abort": 400, "loop": 413, "allocate": 413}
every_fault = pytest.mark.parametrize("fault", STATUSES)
# The format "file" has no reader: it stores and serves bytes as they are.
every_format = pytest.mark.parametrize("kind", [kind for kind in FORMATS if kind.name != "file"], ids=str)


class Load(threading.Thread):
    """Publishes npm packages, and reads each one's index."""

    def __init__(self, place):
        super().__init__()
        self.kind = next(kind for kind in FORMATS if kind.name == "npm")
        self.client, self.repo = place.client(token=place.api_token), place.repository(self.kind)
        self.over, self.progress = threading.Event(), threading.Semaphore(0)
        self.error = None

    def run(self):
        try:
            for package in (f"lib{n}" for n in itertools.count()):
                response = self.kind.publish(self.client, self.repo, package, "1.0.0")
                assert response.status < 300, response
                assert self.kind.versions(self.client, self.repo, package) == {"1.0.0"}
                self.progress.release()
                if self.over.wait(0.02):
                    return
        except (AssertionError, OSError) as error:
            self.error = error

    def check(self):
        while self.progress.acquire(blocking=False):
            pass
        assert not self.error and self.progress.acquire(timeout=60), self.error


@pytest.fixture(scope="module")
def loaded(tmp_path_factory):
    folder = tmp_path_factory.mktemp("sandbox")
    cluster = Cluster(folder / "cluster")
    for node in cluster.nodes:
        node.env["PANTERA_FAULTS"] = "sandbox.inspect=EIO:1+,sandbox.compose=EIO:1+"
    place = Place(cluster.start().nodes, folder)
    load = Load(place)
    load.start()
    yield place, load
    load.over.set()
    load.join()
    cluster.stop()


@pytest.fixture
def faulty(loaded):
    """Afterwards a helper has failed, the load has had no error, and all nodes run."""
    place, load = loaded

    def failures():
        return sum(figure_of(client, "pantera_sandbox_failures_total") for client in place.admin.clients)

    before = failures()
    yield place
    assert failures() > before
    load.check()
    assert all(node.alive() for node in place.nodes)


def repository(place, fault, **config):
    name = f"r{next(place.numbers)}-{fault}"
    place.admin.must("PUT", f"/repositories/{name}", {"repo": {"storage": "default", **config}})
    return name


@every_fault
@every_format
def test_a_fault_in_inspect(faulty, kind, fault):
    repo, package = repository(faulty, fault, type=kind.name), kind.packages[0]
    if kind.name in ("maven", "gradle"):  # nothing reads their artifacts
        response = faulty.admin.repo("PUT", f"/{repo}/org/example/maven-metadata.xml", b"<metadata/>")
    else:
        response = kind.publish(faulty.admin, repo, package, "1.0.0")
    assert response.status == STATUSES[fault], response
    assert kind.name == "conan" or kind.download(faulty.admin, repo, package, "1.0.0").status == 404


@every_fault
@every_format
def test_a_fault_in_compose(faulty, kind, fault):
    hosted, package = faulty.repository(kind), kind.packages[0]
    assert kind.publish(faulty.admin, hosted, package, "1.0.0").status < 300
    remote = {"url": f"http://127.0.0.1:{faulty.nodes[0].port}{kind.upstream(hosted)}",
              "token": faulty.api_token}
    proxy = repository(faulty, fault, type=f"{kind.name}-proxy", remotes=[remote])
    response = kind.index(faulty.admin, proxy, kind.proxied(hosted, package))
    assert response.status == 502, response
