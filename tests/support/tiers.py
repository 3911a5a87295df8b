# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that selects the tests of a tier, and records the processor time of each test."""
import os

import pytest

STARTED = pytest.StashKey[float]()


def pytest_addoption(parser):
    parser.addoption("--tier", choices=("full", "long", "all"), default="full",
                     help="full: without the tests that are marked long; long: only these; all: both")


def tier_of(item):
    return "long" if item.get_closest_marker("long") else "full"


def pytest_collection_modifyitems(config, items):
    """pytest counts the tests of the other tier as deselected, so no test vanishes without a trace."""
    tier = config.getoption("--tier")
    wanted, others = [], []
    for item in items:
        (wanted if tier in ("all", tier_of(item)) else others).append(item)
    config.hook.pytest_deselected(items=others)
    items[:] = wanted


def processor_seconds():
    """Of this process and of its children that have ended."""
    return sum(os.times()[:4])


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    os.environ["PANTERA_TEST_TIER"] = tier_of(item)  # for scripts/long-only
    item.stash[STARTED] = processor_seconds()


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_teardown(item):
    """The nodes of a test end in its teardown, so their time is known only afterwards."""
    yield
    item.user_properties.append(("processor", round(processor_seconds() - item.stash[STARTED], 2)))


def pytest_make_parametrize_id(val, argname):
    """Binary values stay out of the names of tests. Archives contain the time at which they were made, and
    parallel workers refuse to run unless each of them finds the same names."""
    return argname if isinstance(val, bytes) and not val.isascii() else None
