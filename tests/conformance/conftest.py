# SPDX-License-Identifier: Apache-2.0
"""Every case runs under every condition of conditions.py. The default tier has one of them for each file,
and a sample of the formats for the cases that are marked costly."""
import pytest

from conditions import CONDITIONS, KINDS, ON_REQUEST

# Manifests and layers, an index made from rows, a document for each package, and one for the repository.
SAMPLE_FORMATS = ("docker", "maven", "npm", "deb")


@pytest.fixture(scope="module", params=CONDITIONS)
def place(request, tmp_path_factory):
    with (CONDITIONS | ON_REQUEST)[request.param].place(tmp_path_factory.mktemp("conformance")) as running:
        yield running


def condition_of(item):
    return item.callspec.params.get("place") if hasattr(item, "callspec") else None


def has_other_condition(item):
    return condition_of(item) not in (None, getattr(item.module, "DEFAULT_CONDITION", "three nodes"))


def is_beyond_sample(item):
    if not item.get_closest_marker("costly"):
        return False
    params = item.callspec.params
    name = params["kind"].name if "kind" in params else params["name"]
    return name not in SAMPLE_FORMATS


def pytest_itemcollected(item):
    if has_other_condition(item) or is_beyond_sample(item):
        item.add_marker(pytest.mark.long)
    if condition := condition_of(item):  # Shards select their cases by this keyword.
        item.extra_keyword_matches.add("condition:" + condition.replace(" ", "_"))


def needs_upgraded_cluster(item):
    """A node of the last release does not keep new rules, and its cluster refuses a new format."""
    if not (condition_of(item) or "").startswith("mixed"):
        return False
    params = item.callspec.params
    kind = params.get("kind") or KINDS.get(params.get("name"))
    is_new_format = not getattr(kind, "is_released", True)
    return is_new_format or item.get_closest_marker("upgraded") is not None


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
