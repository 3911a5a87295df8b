# SPDX-License-Identifier: Apache-2.0
"""Fixtures: nodes, clusters and S3 servers that end with their test, whatever became of it. The
conftest.py at the root loads this plugin for the tests of every folder."""
import gc
import os
import uuid
from contextlib import ExitStack, closing

import pytest

from cheap_crypto import cheap_crypto, turns
from disks import SmallDisks
from format_bench import Bench
from pantera import Cluster, Node
from regions import Regions
from relay import FaultProxy
from relays import Relay
from s3 import S3
from spread import Site


def pytest_sessionstart(session):
    Node.common_env = cheap_crypto()


def pytest_unconfigure():
    turns().close()


@pytest.hookimpl(hookwrapper=True)
def pytest_collection():
    """Hides the collected tests from Python's garbage collector. Walking through them would stop the relays
    between the nodes, which are threads of this process, for long enough to cause an election."""
    gc.disable()
    yield
    gc.freeze()
    gc.enable()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item, call):
    """What the nodes said last belongs to a failure's report."""
    outcome = yield
    report = outcome.get_result()
    if report.when == "call" and report.failed:
        for node in getattr(item, "pantera_nodes", []):
            if os.path.exists(node.log_path):
                report.sections.append((f"log of node {node.id}", node.tail(25)))


@pytest.fixture(scope="module")
def shared_node(tmp_path_factory):
    """The node that the tests of one file share, and its administrator."""
    node = Node(str(tmp_path_factory.mktemp("node"))).start()
    yield node, node.admin()
    node.stop()


@pytest.fixture(scope="module")
def admin(shared_node):
    return shared_node[1]


@pytest.fixture
def bench(shared_node):
    """A node with repositories. Use it unless the test needs a node of its own."""
    with closing(Bench(*shared_node)) as made:
        yield made


@pytest.fixture
def make_bench(make_node):
    """make_bench(config=..., env=...): like `bench`, on a node of its own."""
    def make(config=None, env=None):
        node = make_node(config, env)
        return made.enter_context(closing(Bench(node, node.admin())))

    with ExitStack() as made:
        yield make


@pytest.fixture
def relay(place):
    """An upstream that offers the hosted repositories of `place` to its proxies."""
    with closing(Relay(place)) as made:
        yield made


@pytest.fixture
def make_node(request, tmp_path):
    """make_node(config=..., env=...): a single node, started."""
    nodes = request.node.pantera_nodes = getattr(request.node, "pantera_nodes", [])
    made = []

    def make(config=None, env=None, start=True):
        node = Node(str(tmp_path / f"single-{len(made)}"), 1, config, env)
        made.append(node)
        nodes.append(node)
        return node.start() if start else node

    yield make
    for node in made:
        if node.alive():
            node.resume()
            node.process.terminate()
            try:
                node.process.wait(10)
            except Exception:  # pylint: disable=broad-except
                node.kill()


@pytest.fixture
def make_cluster(request, tmp_path):
    """make_cluster(storage="fs" or a dict, config=..., prepare=..., count=3): its nodes, started. `prepare`
    sees each node before its first start."""
    nodes = request.node.pantera_nodes = getattr(request.node, "pantera_nodes", [])
    made = []

    def make(storage="fs", config=None, prepare=None, count=3, remotes=0):
        folder = tmp_path / f"cluster-{len(made)}"
        cluster = (Regions(folder, count, remotes, storage=storage, config=config) if remotes
                   else Cluster(folder, storage, config, count))
        made.append(cluster)
        request.addfinalizer(cluster.stop)
        nodes.extend(cluster.nodes)
        for node in cluster.nodes if prepare else ():
            prepare(node)
        return cluster.start()

    return make


@pytest.fixture
def cluster(make_cluster):
    return make_cluster()


@pytest.fixture(params=[pytest.param("one", marks=pytest.mark.long), "three"])
def make_site(request, make_node, make_cluster):
    """make_site(config): the test runs twice: with one node, and with each request to the next of three."""
    made = []

    def make(config=None):
        made.append(Site([make_node(config)] if request.param == "one" else make_cluster("fs", config).nodes))
        return made[-1]

    yield make
    for site in made:
        site.close()


@pytest.fixture
def small_disk(tmp_path):
    """small_disk(MiB, name): the folder of a new volume of that size."""
    disks = SmallDisks(tmp_path)
    yield disks.mount
    disks.unmount()


@pytest.fixture(scope="session")
def s3(tmp_path_factory):
    server = S3(tmp_path_factory.mktemp("s3"))
    yield server
    server.stop()


@pytest.fixture(scope="session", params=["moto", pytest.param("strict", marks=pytest.mark.long)])
def bucket(request, tmp_path_factory):
    """Like s3, and the long tier repeats the test with the second server."""
    server = S3(tmp_path_factory.mktemp("s3"), request.param)
    yield server
    server.stop()


@pytest.fixture
def s3_prefix():
    return f"t-{uuid.uuid4().hex[:12]}"


@pytest.fixture
def s3_proxy(s3):
    proxy = FaultProxy(s3.port)
    yield proxy
    proxy.close()
