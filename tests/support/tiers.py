# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that selects the tests of a tier, spreads the long ones over the nights of a week,
and records the processor time of each test."""
import collections
import os
import zlib

import pytest

from testing import night

STARTED = pytest.StashKey[float]()


def pytest_addoption(parser):
    parser.addoption("--tier", choices=("full", "long", "all"), default="full",
                     help="full: without the tests that are marked long; long: only these; all: both")


def tier_of(item):
    return "long" if item.get_closest_marker("long") else "full"


def assign_weekdays(items):
    """A test with more long cases than the week has nights runs each case on one night, in turn. The cases
    are usually formats, conditions or seeds. So every test runs every night, unless it is marked `weekly`."""
    nights = len(night.WEEKDAYS)
    cases_by_test = collections.defaultdict(list)
    for item in (item for item in items if tier_of(item) == "long"):
        if weekly := item.get_closest_marker("weekly"):
            item.extra_keyword_matches.add(night.keyword(night.WEEKDAYS.index(*weekly.args)))
        else:
            cases_by_test[item.nodeid.partition("[")[0]].append(item)
    for test, cases in cases_by_test.items():
        if len(cases) > nights:
            first = zlib.crc32(test.encode())  # Otherwise Monday would get the most.
            for turn, case in enumerate(sorted(cases, key=lambda case: case.nodeid), first):
                case.extra_keyword_matches.add(night.keyword(turn % nights))


def pytest_collection_modifyitems(config, items):
    """pytest counts the tests of the other tier as deselected, so no test vanishes without a trace."""
    assign_weekdays(items)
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
