# SPDX-License-Identifier: Apache-2.0
"""No statement scans a large table, or a whole repository in it, unless scans.toml gives the reason.

A replica has no statistics, so an empty one gets the same plans as a full one."""

import pathlib
import re
import tomllib
from contextlib import closing

import pytest

from pantera import binary
from query_plans import Planner, statements_of

REASONS = tomllib.loads(pathlib.Path(__file__).with_name("scans.toml").read_text())


@pytest.fixture(name="planner")
def _planner(make_node):
    node = make_node()
    node.stop()
    with closing(Planner(f"{node.data}/replica.db")) as planner:
        yield planner


def large_tables(planner):
    small = {table for group in REASONS["small"] for table in group["tables"]}
    assert small <= planner.tables()
    return planner.tables() - small


def matches(pattern, statement):
    texts = re.split(r"\.{3}(?!\.)", pattern)
    expression = ".*".join(map(re.escape, texts)).replace("TABLE", r"\w+")
    return re.fullmatch(expression, statement, re.DOTALL)


def test_every_scan_has_a_reason(planner):
    tables, statements = large_tables(planner), statements_of(binary())
    patterns = [pattern for scan in REASONS["scan"] for pattern in scan["statements"]]
    unused, unexplained = set(patterns), []
    for statement in statements:
        try:
            findings = planner.scans(statement, tables)
        except ValueError as error:
            findings = [f"it has no plan: {error}"]
        matching = {pattern for pattern in patterns if findings and matches(pattern, statement)}
        unused -= matching
        if findings and not matching:
            unexplained.append(f"{statement}\n    {findings}")
    assert len(statements) > 1000
    assert not unexplained, "\n".join(unexplained)
    assert not unused


def test_a_search_by_repository_alone_is_a_scan(planner):
    statement = "SELECT size FROM artifact a {} WHERE repo_id = ? AND name = ? AND doc IS NOT NULL"
    assert planner.scans(statement.format(""), large_tables(planner))
    assert not planner.scans(statement.format("INDEXED BY artifact_by_name"), large_tables(planner))
