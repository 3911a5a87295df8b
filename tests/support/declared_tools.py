# SPDX-License-Identifier: Apache-2.0
"""A pytest plugin that fails a test if it starts a client or server that its area does not install. Otherwise
the test would pass in CI, where everything is installed, and fail on a new machine. The plugin sees only the
programs that Python starts directly."""
import os
import sys

import pytest

from testing import names, needs

GROUP_OF = {program: group for group, programs in needs.PROGRAMS.items() for program in programs.split()}
started = set()


def on_audit(event, arguments):
    if event == "subprocess.Popen":
        started.add(os.path.basename(arguments[0]))


def pytest_configure():
    sys.addaudithook(on_audit)


def areas_of(item):
    """The test's folder, and the format whose name selects this case of a shared file."""
    areas = [item.path.parent.name]
    if "formats" not in item.path.parts:
        areas += [name for name in names.formats() if any(mark in item.name for mark in names.marks_of(name))]
    return areas


@pytest.fixture(autouse=True)
def declared_tools(request):
    yield
    used = {GROUP_OF[program] for program in started.copy() if program in GROUP_OF}
    started.clear()
    if not used or request.path.parent.name in names.ELSEWHERE:
        return
    is_quick = request.path.stem in names.QUICK and not request.node.get_closest_marker("long")
    assert not is_quick, f"the quick tier does not install {sorted(used)}; move this test to another file"
    for area in areas_of(request.node):
        missing = sorted(used.difference(needs.of_folders([area])))
        assert not missing, f"add {missing} to the row '{area}' in scripts/testing/needs.py"


def pytest_runtest_logfinish():
    """What a shared fixture started during its teardown does not count against the next test."""
    started.clear()
