# SPDX-License-Identifier: Apache-2.0
"""The lint finds a member of a struct that its parcel function has forgotten."""

import pytest

from linters.parcels import Crossing, check_struct

CROSSING = Crossing("src/chart.c", "chart_parcel", "arena")
SOURCE = """static void chart_parcel(struct parcel *p, struct chart *c)
{
    parcel_text(p, &c->name);
}

static void other(struct chart *c)
{
    c->added = 0;
}
"""


def findings(declarations):
    header = f"struct chart {{\n    struct arena *arena;\n    {declarations}\n}};\n"
    code = {"include/chart.h": header, "src/chart.c": SOURCE}
    return [finding.text for finding in check_struct("chart", CROSSING, code)]


def test_members_that_travel_or_stay_pass():
    assert findings("const char *name;") == []


@pytest.mark.parametrize("declarations", [
    "const char *name; bool added;",
    "const char *added, *name;",
    "const char *added[4][2];",
    "bool (*added)(struct request *req,\n const char *text);",
])
def test_a_forgotten_member_is_named(declarations):
    (text,) = findings(declarations)
    assert text.startswith("'added' of struct chart")


def test_a_struct_that_was_renamed_is_reported():
    (finding,) = check_struct("chart", CROSSING, {"src/chart.c": SOURCE})
    assert "no public header defines struct chart" in finding.text
