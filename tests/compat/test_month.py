# SPDX-License-Identifier: Apache-2.0
"""One company's month with Maven, npm, uv and skopeo: on today's program, on 0.6.0, and with a rolling
upgrade in the middle. month_calendar.py has the events, and month_expected.py the results."""
import pathlib

import pytest

from compat_releases import RELEASES
from month_calendar import UPGRADES
from month_company import run_month
from month_expected import EXPECTED, INTENDED, NOT_FIXED_BY_THE_UPGRADE
from pantera import ROOT
from upgrades import TODAY

pytestmark = [pytest.mark.long, pytest.mark.weekly("Sat")]
RELEASE = next(release for release in RELEASES if release.version == "0.6.0")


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
    assert_none(differences(current, EXPECTED))


def test_every_difference_from_the_release_is_intended(current, released):
    found = differences(released, current)
    intended = {(day, subject): row.before
                for row in INTENDED for day in row.days for subject in row.subjects}
    assert_none({key: values for key, values in found.items() if key not in intended})
    assert {key: before for key, (before, _) in found.items()} == intended


def test_the_changelog_announces_each_intended_difference():
    changelog = " ".join(pathlib.Path(ROOT, "CHANGELOG.md").read_text(encoding="utf-8").split())
    newer_releases = changelog.partition(f"## {RELEASE}")[0]
    assert [row.changelog for row in INTENDED if row.changelog not in newer_releases] == []


def test_a_rolling_upgrade_changes_nothing_else(current, released, tmp_path):
    """While the nodes run different releases, each result must be that of one of them."""
    upgraded = run_month(tmp_path, RELEASE.program, upgrades=True)
    unlike_release, unlike_current = differences(upgraded, released), differences(upgraded, current)
    wrong = {(day, subject): values for (day, subject), values in unlike_release.items()
             if day < min(UPGRADES)}
    old_results = differences(released, current)
    for (day, subject), values in unlike_current.items():
        may_be_old = day < max(UPGRADES) or (day, subject) in NOT_FIXED_BY_THE_UPGRADE
        if not (may_be_old and values == old_results.get((day, subject))):
            wrong[day, subject] = values
    assert_none(wrong)
