# SPDX-License-Identifier: Apache-2.0
"""The tests of one file share three nodes, and each request goes to the next one."""

import contextlib

import pytest

from conditions import CONDITIONS
from huggingface_kit import Hub


@pytest.fixture(scope="module")
def place(tmp_path_factory):
    with CONDITIONS["three nodes"].place(tmp_path_factory.mktemp("huggingface")) as running:
        yield running


@pytest.fixture
def hub():
    with contextlib.closing(Hub()) as running:
        yield running
