# SPDX-License-Identifier: Apache-2.0
"""Every test runs on one node, and on three with each request sent to the next of them."""
import pytest

from pantera import Cluster, Node
from places import Place


@pytest.fixture(scope="module", params=[pytest.param("one node", marks=pytest.mark.long), "three nodes"])
def place(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("conformance")
    if request.param == "one node":
        node = Node(str(folder / "node"))
        node.start()
        yield Place([node], folder)
        node.stop()
    else:
        cluster = Cluster(folder / "cluster")
        yield Place(cluster.start().nodes, folder)
        cluster.stop()
