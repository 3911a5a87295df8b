# SPDX-License-Identifier: Apache-2.0
"""Shards and --resume never leave out a test that has not passed."""
import pytest

from conditions import CONDITIONS
from testing import names, parts, plans, record, shards
from testing.report import Result

PASSES = "def test_it(): pass\n"
SAMPLES = {
    "passes": PASSES,
    "fails": PASSES + "def test_more(): assert False\n",
    "skips": "import pytest\ndef test_it(): pytest.skip()\n",
    "leaks": "def teardown_module(): assert False\n" + PASSES,
    "is_edited": "def test_it():\n    with open(__file__, 'a') as file: file.write('#')\n",
    "is_killed": "import os\ndef test_it(): os.kill(os.getpid(), 9)\n",
}


@pytest.fixture(autouse=True)
def own_record(monkeypatch, tmp_path):
    monkeypatch.setattr(record, "FOLDER", tmp_path / "passed")
    monkeypatch.setattr(parts, "LOGS", tmp_path)
    monkeypatch.setattr(parts, "build", lambda *_: None)
    monkeypatch.setattr(parts.tempfile, "tempdir", str(tmp_path))
    monkeypatch.setenv("PANTERA_TEST_WORKERS", "1")


def write_samples(folder, **samples):
    folders = [str(names.ROOT / name) for name in ("tests/support", "scripts")]
    (folder / "conftest.py").write_text(
        f"import sys\nsys.path += {folders}\npytest_plugins = ['tiers', 'recording']\n")
    for name, text in samples.items():
        (folder / f"test_{name}.py").write_text(text)
    return [folder / f"test_{name}.py" for name in samples]


def resumed(files):
    return parts.processes("sample", names.Selection([], files), parts.Tier("full"), resume=True)


def test_pytest_cannot_succeed_without_running_the_tests(monkeypatch, tmp_path):
    """It exits with 0 if a worker dies just after another one has collected."""
    monkeypatch.setattr(parts, "run", lambda *_: 0)
    files = write_samples(tmp_path, passes=PASSES)
    assert [result.outcome for result in resumed(files) + resumed(files)] == ["failed", "failed"]


def test_a_remaining_file_may_have_no_selected_test(tmp_path):
    files = write_samples(tmp_path, passes=PASSES, empty="")
    record.Record.of("full").add(files[0])
    assert [result.outcome for result in resumed(files)] == ["passed earlier"]


def test_only_unchanged_files_that_passed_are_left_out(tmp_path):
    files = write_samples(tmp_path, **SAMPLES)
    record.Record.of("all").add(files[1])
    resumed(files)
    assert [result.name for result in resumed(files) if result.outcome == "passed earlier"] == [str(files[0])]
    assert not record.Record.of("all").has(files[1])
    assert not record.Record.of("long").has(files[0]) and not record.Record.of("full", "npm").has(files[0])
    files[0].write_text(PASSES + "def test_new(): pass\n")
    assert not record.Record.of("full").has(files[0])


def test_a_part_is_left_out_only_if_its_last_run_passed():
    def run(outcome, resume):
        step = plans.Planner(parts.Tier("long"), resume).recorded("tsan", lambda: [Result("a", outcome)])
        return step.action()[0].outcome

    assert run("passed", resume=True) == "passed"
    assert run("failed", resume=True) == "passed earlier"
    assert run("failed", resume=False) == "failed"
    assert run("failed", resume=True) == "failed"


def test_results_belong_to_one_program_and_its_settings(monkeypatch, tmp_path):
    monkeypatch.setattr(record, "ROOT", tmp_path)
    digest, source = record.program_digest, tmp_path / "src/main.c"
    source.parent.mkdir()
    source.write_text("before")
    first = digest()
    source.with_name(".main.c.swp").write_text("words")
    assert digest() == first
    source.write_text("after")
    second = digest()
    monkeypatch.setenv("PANTERA_TEST_SEEDS", "12345")
    assert len({first, second, digest()}) == 3


def test_the_files_of_the_weekly_shard_exist():
    found = names.matching(*shards.NEWEST_FILES).files
    assert sorted(path.stem for path in found) == sorted(shards.NEWEST_FILES)


def test_every_part_and_file_is_in_exactly_one_shard():
    in_shards = [part for shard in shards.SHARDS.values() for part in shard.parts]
    assert sorted(in_shards) == sorted(plans.Planner(parts.Tier("long")).fixed_steps())

    def files_under(condition):
        return sorted(path for name, shard in shards.SHARDS.items() if shard.condition == condition
                      for path in shards.selection(name).files)

    assert files_under("") == names.pytest_files()
    for condition in shards.CONDITIONS:
        assert files_under(condition) == names.in_folders("conformance").files
    assert set(shards.CONDITIONS) <= {name.replace(" ", "_") for name in CONDITIONS}


def test_the_long_tier_on_one_machine_has_every_part():
    planner = plans.Planner(parts.Tier("long"))
    assert sorted(step.name for step in planner.long()) == sorted(["build", *planner.fixed_steps(), "long"])
