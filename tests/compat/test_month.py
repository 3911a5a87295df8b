# SPDX-License-Identifier: Apache-2.0
"""One company's month with Maven, npm, uv and skopeo: on today's program, on 0.7.0, and with a rolling
upgrade in the middle. month_calendar.py has the events, and month_expected.py the results."""
import collections
import pathlib

import pytest

from compat_releases import RELEASES
from month_calendar import LEADER_DIES, UPGRADES, WRONG_RULE_IS_UNDONE
from month_company import BUCKET_RATIO_LIMIT, run_month
from month_expected import EXPECTED, INTENDED
from pantera import ROOT, figure
from upgrades import TODAY

pytestmark = [pytest.mark.long, pytest.mark.weekly("Sat")]
RELEASE = next(release for release in RELEASES if release.version == "0.7.0")


@pytest.fixture(scope="module")
def current(tmp_path_factory):
    return run_month(tmp_path_factory.mktemp("month-current"), TODAY)


@pytest.fixture(scope="module")
def released(tmp_path_factory):
    return run_month(tmp_path_factory.mktemp("month-released"), RELEASE.program)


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


def test_every_difference_from_the_release_is_intended(current, released):
    found = differences(released.journal, current.journal)
    intended = {(day, subject): row.before
                for row in INTENDED for day in row.days for subject in row.subjects
                if row.is_certain or (day, subject) in found}
    assert_none({key: values for key, values in found.items() if key not in intended})
    assert {key: before for key, (before, _) in found.items()} == intended


def test_the_changelog_announces_each_intended_difference():
    changelog = " ".join(pathlib.Path(ROOT, "CHANGELOG.md").read_text(encoding="utf-8").split())
    newer_releases = changelog.partition(f"## {RELEASE}")[0]
    assert [row.changelog for row in INTENDED if row.changelog not in newer_releases] == []


def test_no_request_fails_when_the_leader_dies(current, released):
    before, now = (sum(month.costs[day]["responses with 503"] for day in LEADER_DIES)
                   for month in (released, current))
    figure(f"responses with 503 when the leader dies: {before} in {RELEASE}, {now} now")
    assert now == 0


def daily(month, subject):
    """After the wrong rule, the releases have different files."""
    return [costs[subject] for costs in month.costs[:WRONG_RULE_IS_UNDONE]]


def test_the_upstreams_get_no_more_requests(current, released):
    before, now = (sum(daily(month, "upstream requests"), collections.Counter())
                   for month in (released, current))
    figure(f"upstream requests: {dict(before)} in {RELEASE}, {dict(now)} now")
    assert now.keys() == before.keys() and now <= before


def test_only_a_week_of_deletions_takes_more_space(current, released):
    """The days are added up, because indexes are written and collected in the background."""
    before, now = (sum(daily(month, "stored bytes")) for month in (released, current))
    kept = daily(current, "bytes kept for undo")
    figure(f"stored bytes: {now / before:.2f} of {RELEASE}, or {(now - sum(kept)) / before:.2f} without "
           "deleted files")
    assert now - sum(kept) < 1.1 * before
    assert current.bucket_ratio < BUCKET_RATIO_LIMIT
    assert kept[-1] == pytest.approx(kept[-8], rel=0.1) and kept[-1] > 0


def test_a_rolling_upgrade_changes_nothing_else(current, released, tmp_path):
    """While the nodes run different releases, each result must be that of one of them."""
    upgraded = run_month(tmp_path, RELEASE.program, upgrades=True).journal
    unlike_release = differences(upgraded, released.journal)
    wrong = {(day, subject): values for (day, subject), values in unlike_release.items()
             if day < min(UPGRADES)}
    old_results = differences(released.journal, current.journal)
    for (day, subject), values in differences(upgraded, current.journal).items():
        if day >= max(UPGRADES) or values != old_results.get((day, subject)):
            wrong[day, subject] = values
    assert_none(wrong)
