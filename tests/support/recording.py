# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that records each file as soon as its tests have passed, so that even a killed run can be
resumed. The unit is a file because its tests can share a node and build on each other."""
import collections
import pathlib

import pytest

from testing.record import Record

PHASES = ("setup", "call", "teardown")


class Recorder:
    def __init__(self, record):
        self.record = record
        self.phases_left = collections.Counter()

    def pytest_collection_finish(self, session):
        self.phases_left.update(item.path for item in session.items for _ in PHASES)

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, item):
        outcome = yield
        if outcome.get_result().passed:
            self.phases_left[item.path] -= 1
            if self.phases_left[item.path] == 0:
                self.record.add(item.path)


def pytest_addoption(parser):
    parser.addoption("--record", metavar="FOLDER", help="where to record the files that have passed")


def pytest_configure(config):
    if folder := config.getoption("--record"):
        config.pluginmanager.register(Recorder(Record(pathlib.Path(folder))))
