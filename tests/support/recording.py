# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that records each file as soon as its tests have passed, so that even a killed run can be
resumed. The unit is a file because its tests can share a node and build on each other."""
import collections
import pathlib

import pytest

from testing.record import Record

PHASES = ("setup", "call", "teardown")


class Recorder:
    def __init__(self, record, files):
        self.record, self.files = record, files
        self.phases_left = collections.Counter()
        self.has_collected_all = True
        for path in files:
            record.marker(path)  # reads the file before pytest imports it

    def pytest_collectreport(self, report):
        self.has_collected_all &= report.passed

    @pytest.hookimpl(hookwrapper=True)
    def pytest_collection_modifyitems(self, items):
        """A file without a selected test has nothing left to pass. Ctrl-C during collection skips this."""
        outcome = yield
        self.phases_left.update(item.path for item in items for _ in PHASES)
        if self.has_collected_all and not outcome.excinfo:
            self.record.add(*(path for path in self.files if path not in self.phases_left))

    @pytest.hookimpl(hookwrapper=True, tryfirst=True)
    def pytest_runtest_makereport(self, item):
        outcome = yield
        if not outcome.get_result().passed:
            self.record.add_failure(item.path)
            return
        self.phases_left[item.path] -= 1
        if self.phases_left[item.path] == 0:
            self.record.add(item.path)


def pytest_addoption(parser):
    parser.addoption("--record", metavar="FOLDER", help="where to record the files that have passed")


def pytest_configure(config):
    if folder := config.getoption("--record"):
        files = [pathlib.Path(argument).absolute() for argument in config.args]
        config.pluginmanager.register(Recorder(Record(pathlib.Path(folder)), files))
