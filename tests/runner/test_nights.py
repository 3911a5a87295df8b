# SPDX-License-Identifier: Apache-2.0
"""The long tier differs from night to night, a week covers all of it, and a failure says how to repeat it."""
import collections
import datetime
import re
import shutil
import subprocess
import sys

import pytest

from testing import __main__ as program
from testing import names, parts, plans, record
from testing.night import Night
from testing.report import Result

WEEK = [Night(datetime.date(2027, 1, day), is_whole_week=False) for day in range(4, 11)]
SAMPLE = """
import pytest

@pytest.mark.long
@pytest.mark.parametrize("case", range(24))
def test_many(case): pass

@pytest.mark.long
@pytest.mark.parametrize("case", range(7))
def test_few(case): pass

@pytest.mark.long
@pytest.mark.weekly("Sat")
def test_slow(): pass

@pytest.mark.parametrize("case", range(24))
def test_not_long(case): pass
"""


@pytest.fixture(autouse=True)
def own_logs(monkeypatch, tmp_path):
    monkeypatch.setattr(parts, "LOGS", tmp_path)
    monkeypatch.delenv("PANTERA_TEST_SEEDS", raising=False)


def fail_with(monkeypatch, log):
    def run(name, command):
        parts.log_of(name).write_text(log)
        return 1
    monkeypatch.setattr(parts, "run", run)


def test_a_week_runs_every_case_and_each_night_gets_its_share(tmp_path):
    shutil.copy(names.ROOT / "pytest.ini", tmp_path)
    shutil.copy(names.ROOT / "tests/support/tiers.py", tmp_path / "conftest.py")
    (tmp_path / "test_sample.py").write_text(SAMPLE)

    def cases_of(night):
        command = [sys.executable, "-m", "pytest", "-q", "--collect-only", "--tier=all", "test_sample.py",
                   "-o", f"pythonpath={names.ROOT}/scripts", "-k", night.narrow("sample")]
        output = subprocess.check_output(command, cwd=tmp_path, text=True)
        return re.findall(r"^test_sample.py::(.*)", output, re.MULTILINE)

    nights = [cases_of(night) for night in WEEK]
    assert {sum(case.startswith("test_many") for case in cases) for cases in nights} == {3, 4}
    runs = collections.Counter(case for cases in nights for case in cases)
    once = ("test_many", "test_slow")
    assert runs == {case: 1 if case.startswith(once) else 7 for case in cases_of(Night())}
    assert len(runs) == 24 + 7 + 1 + 24 and "test_slow" in nights[5]


def test_a_week_lints_every_file_once():
    assert sorted(item for night in WEEK for item in night.share(range(100))) == list(range(100))


def test_each_night_has_its_own_seeds_but_the_full_tier_keeps_its_own():
    seeds = [seed for night in WEEK for seed in parts.Tier("long", night).seeds()]
    assert len(set(seeds)) == 7 * parts.NIGHT_SEEDS
    assert {parts.Tier("full", night).seeds() for night in WEEK} == {range(1, 26)}


@pytest.mark.parametrize(("words", "is_whole_week"), [
    (["long"], False), (["long", "--shard", "tsan"], False), (["long", "--week"], True), (["all"], True),
    (["long", "npm"], True)])
def test_a_run_that_leaves_cases_to_other_nights_says_so(words, is_whole_week):
    plan = program.plan_of([*words, "--night", "2027-01-05"])
    assert any("the other nights" in line for line in plan.not_run) != is_whole_week


def test_a_part_that_passed_on_one_night_is_repeated_on_another(monkeypatch, tmp_path):
    monkeypatch.setattr(record, "FOLDER", tmp_path)

    def outcome(night):
        planner = plans.Planner(parts.Tier("long", night), resume=True)
        return planner.recorded("simulation", lambda: [Result("a", "passed")]).action()[0].outcome

    next_monday = Night(datetime.date(2027, 1, 11), is_whole_week=False)
    nights = [WEEK[0], next_monday, Night(WEEK[0].date), WEEK[0]]
    assert [outcome(night) for night in nights] == ["passed"] * 3 + ["passed earlier"]


def test_a_failed_seed_comes_with_the_command_that_repeats_it(monkeypatch):
    fail_with(monkeypatch, "seed 71: a stale read\nsimulation: 2 passed, 1 failed, seeds 70 to 72\n")
    *passed, failed = parts.simulate("simulation", range(70, 73), "--remote")
    assert [result.outcome for result in (*passed, failed)] == ["passed", "passed", "failed"]
    command = "scripts/simulate --remote --from 71 --seeds 1 --trace"
    assert failed.reason == f"a stale read; to repeat it, run {command}"


def test_a_simulation_that_ends_early_fails(monkeypatch):
    fail_with(monkeypatch, "simulation: 2 passed, 0 failed, seeds 70 to 71\n")
    assert parts.simulate("simulation", range(70, 73))[-1].outcome == "failed"


def test_a_fuzzer_keeps_its_corpus_and_names_the_input_that_failed(monkeypatch, tmp_path):
    monkeypatch.setenv("PANTERA_TOOLS", str(tmp_path / "tools"))
    fail_with(monkeypatch, "artifact_prefix='x'; Test unit written to build/test/fuzz_xml-crash-1a\n")
    result = parts.fuzz_target("fuzz_xml", 1)
    assert result.reason.endswith("fuzz_xml -timeout=10 -rss_limit_mb=2048 build/test/fuzz_xml-crash-1a")
    assert (tmp_path / "tools/fuzz-corpus/fuzz_xml").is_dir()
