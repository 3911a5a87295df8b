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


def needs_upgraded_cluster(item):
    """A cluster with a node of the last release refuses a new format, as tests/compat shows."""
    is_mixed = (condition_of(item) or "").startswith("mixed")
    return is_mixed and not getattr(item.callspec.params.get("kind"), "is_released", True)


def pytest_collection_modifyitems(config, items):
    config.hook.pytest_deselected(items=[item for item in items if needs_upgraded_cluster(item)])
    items[:] = [item for item in items if not needs_upgraded_cluster(item)]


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
