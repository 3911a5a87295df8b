# SPDX-License-Identifier: Apache-2.0
"""One company's month with Maven, npm, uv and skopeo: on today's program, on the previous release, and with
a rolling upgrade in the middle. month_calendar.py has the events, and month_expected.py the results."""
import collections

import pytest

from month_calendar import LEADER_DIES, WRONG_RULE_IS_UNDONE
from month_company import BUCKET_RATIO_LIMIT, run_month
from month_expected import EXPECTED
from pantera import figure
from upgrades import PREVIOUS, TODAY

pytestmark = [pytest.mark.long, pytest.mark.weekly("Sat")]


@pytest.fixture(scope="module")
def current(tmp_path_factory):
    return run_month(tmp_path_factory.mktemp("month-current"), TODAY)


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    return run_month(tmp_path_factory.mktemp("month-released"), PREVIOUS.program)


def changed_values(first, second, path=()):
    if isinstance(first, dict) and isinstance(second, dict):
        for key in sorted(first.keys() | second.keys()):
            yield from changed_values(first.get(key), second.get(key), (*path, key))
    elif first != second:
        yield " ".join(path), (first, second)


def differences(first, second):
    """{(day, subject): (the first journal's value, the second's)}, with subjects like "npm floating lib"."""
    return {(day, subject): values for day, pair in enumerate(zip(first, second, strict=True))
            for subject, values in changed_values(*pair)}


def assert_none(found):
    lines = [f"day {day}, {subject}: {seen!r} instead of {wanted!r}"
             for (day, subject), (seen, wanted) in sorted(found.items())]
    assert not lines, "\n".join(lines)


def test_users_see_what_the_manual_promises(current):
    assert_none(differences(current.journal, EXPECTED))


def test_users_saw_the_same_in_the_release(released):
    """Otherwise the costs below could not be compared."""
    assert_none(differences(released.journal, EXPECTED))


def test_no_request_fails_when_the_leader_dies(current):
    assert [current.costs[day]["responses with 503"] for day in LEADER_DIES] == [0] * len(LEADER_DIES)


def daily(month, subject):
    return [costs[subject] for costs in month.costs]


def test_the_upstreams_get_no_more_requests(current, released):
    """The clients run in parallel, so the counts differ by a few percent from run to run."""
    before, now = (sum(daily(month, "upstream requests"), collections.Counter())
                   for month in (released, current))
    figure(f"upstream requests: {dict(before)} in {PREVIOUS}, {dict(now)} now")
    assert now.keys() == before.keys()
    assert [kind for kind in now if now[kind] > 1.05 * before[kind]] == []


def test_the_files_take_no_more_space(current, released):
    """The days are added up, because indexes are written and collected in the background."""
    before, now = (sum(daily(month, "stored bytes")) for month in (released, current))
    figure(f"stored bytes: {now / before:.2f} of {PREVIOUS}")
    assert now < 1.1 * before
    assert current.bucket_ratio < BUCKET_RATIO_LIMIT


def test_deletions_are_kept_for_only_a_week(current):
    kept = daily(current, "bytes kept for undo")[:WRONG_RULE_IS_UNDONE]
    assert kept[-1] == pytest.approx(kept[-8], rel=0.1) and kept[-1] > 0


def test_a_rolling_upgrade_changes_nothing(tmp_path):
    assert_none(differences(run_month(tmp_path, PREVIOUS.program, upgrades=True).journal, EXPECTED))
