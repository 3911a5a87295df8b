# SPDX-License-Identifier: Apache-2.0
"""Every case runs under every condition of conditions.py. The default tier has one of them for each file."""
import pytest

from conditions import CONDITIONS


@pytest.fixture(scope="module", params=CONDITIONS)
def place(request, tmp_path_factory):
    with CONDITIONS[request.param].place(tmp_path_factory.mktemp("conformance")) as running:
        yield running


def condition_of(item):
    return item.callspec.params.get("place") if hasattr(item, "callspec") else None


def pytest_itemcollected(item):
    if condition_of(item) not in (None, getattr(item.module, "DEFAULT_CONDITION", "three nodes")):
        item.add_marker(pytest.mark.long)


@pytest.fixture(autouse=True)
def watched_nodes(request):
    if condition_of(request.node) is None:
        yield
        return
    running = request.getfixturevalue("place")
    for trait in running.traits:
        trait.before_test(running)
    yield
    running.watch.check()
