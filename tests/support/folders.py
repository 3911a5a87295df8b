# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that deletes temporary folders as soon as the tests that use them have passed.

A folder belongs to a test (tmp_path), to a fixture of the session, or else to the file that is running. Hooks
do the deleting, because the teardown of a fixture can still need its folder, and can still fail."""
import shutil

import pytest


def delete(folders):
    for folder in folders:
        if folder.is_symlink():  # pytest links to the newest folder of each name
            folder.unlink()
        else:
            shutil.rmtree(folder, ignore_errors=True)


class Cleaner:
    def __init__(self):
        self.base = None  # known once a test asks for a folder
        self.of_test = set()
        self.kept = set()  # the folders of the session's fixtures, and those of failed files
        self.failed = set()  # the failed tests, with their files and the session

    def folders(self):
        return set(self.base.iterdir()) if self.base else set()

    @pytest.hookimpl(hookwrapper=True)
    def pytest_fixture_setup(self, fixturedef):
        before = self.folders() if fixturedef.scope == "session" else None
        outcome = yield
        if fixturedef.argname == "tmp_path_factory":
            self.base = outcome.get_result().getbasetemp()
        elif fixturedef.argname == "tmp_path":
            self.of_test.add(outcome.get_result())
        elif before is not None:
            self.kept |= self.folders() - before

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_makereport(self, item):
        outcome = yield
        if outcome.get_result().failed:
            self.failed |= {item, item.path, item.session}

    @pytest.hookimpl(hookwrapper=True)
    def pytest_runtest_protocol(self, item, nextitem):
        self.of_test.clear()
        outcome = yield
        if outcome.excinfo:  # After Ctrl-C, the fixtures are still running.
            return
        if item not in self.failed:
            delete(self.of_test)
        if nextitem and nextitem.path == item.path:
            return
        if item.path in self.failed:
            self.kept |= self.folders()
        if not nextitem and item.session not in self.failed:
            self.kept.clear()
        delete(self.folders() - self.kept)


def pytest_configure(config):
    config.pluginmanager.register(Cleaner())
