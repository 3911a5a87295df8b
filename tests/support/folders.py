# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that deletes temporary folders as soon as the tests that use them have passed.

A folder belongs to a test (tmp_path), to a fixture of the session, or else to the file that is running."""
import shutil

import pytest

# The folders that must outlive the current file: those of the session, and those of failed files.
KEPT = pytest.StashKey[set]()
HAS_FAILED = pytest.StashKey[bool]()


def pytest_configure(config):
    config.stash[KEPT] = set()


def folders_of(factory):
    return set(factory.getbasetemp().iterdir())


def delete(folders):
    for folder in folders:
        if folder.is_symlink():  # pytest links to the newest folder of each name
            folder.unlink()
        else:
            shutil.rmtree(folder, ignore_errors=True)


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item):
    outcome = yield
    if outcome.get_result().failed:
        for owner in item.listchain():
            owner.stash[HAS_FAILED] = True


@pytest.hookimpl(hookwrapper=True)
def pytest_fixture_setup(fixturedef, request):
    if fixturedef.scope != "session" or "tmp_path_factory" not in fixturedef.argnames:
        yield
        return
    factory = request.getfixturevalue("tmp_path_factory")
    before = folders_of(factory)
    yield
    request.config.stash[KEPT] |= folders_of(factory) - before


@pytest.fixture(name="tmp_path")
def folder_of_test(request, tmp_path):
    yield tmp_path
    if HAS_FAILED not in request.node.stash:
        delete([tmp_path])


@pytest.fixture(scope="module", autouse=True)
def folders_of_file(request, tmp_path_factory):
    yield
    folders = folders_of(tmp_path_factory) - request.config.stash[KEPT]
    if HAS_FAILED in request.node.stash:
        request.config.stash[KEPT] |= folders
    else:
        delete(folders)


@pytest.fixture(scope="session", autouse=True)
def folders_of_session(request, tmp_path_factory):
    yield
    if HAS_FAILED not in request.node.stash:
        delete(folders_of(tmp_path_factory))
