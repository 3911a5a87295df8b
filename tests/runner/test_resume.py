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
    "is_killed": "import os\ndef test_it(): os.kill(os.getpid(), 9)\n",
}


@pytest.fixture(autouse=True)
def own_record(monkeypatch, tmp_path):
    monkeypatch.setattr(record, "FOLDER", tmp_path / "passed")
    monkeypatch.setattr(parts, "LOGS", tmp_path)
    monkeypatch.setattr(parts, "build", lambda *_: None)
    monkeypatch.setattr(parts.tempfile, "tempdir", str(tmp_path))
    monkeypatch.setenv("PANTERA_TEST_WORKERS", "1")


def test_only_unchanged_files_that_passed_are_left_out(tmp_path):
    folders = [str(names.ROOT / folder) for folder in ("tests/support", "scripts")]
    (tmp_path / "conftest.py").write_text(
        f"import sys\nsys.path += {folders}\npytest_plugins = ['tiers', 'recording']\n")
    files = [tmp_path / f"test_{name}.py" for name in SAMPLES]
    for path, text in zip(files, SAMPLES.values(), strict=True):
        path.write_text(text)

    def left_out(resume):
        results = parts.processes("sample", names.Selection([], files), parts.Tier("full"), resume)
        return [result.name for result in results if result.outcome == "passed earlier"]

    assert left_out(resume=True) == []
    assert left_out(resume=True) == [str(files[0])]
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
    digest, source = record.program_digest.__wrapped__, tmp_path / "src/main.c"
    source.parent.mkdir()
    source.write_text("before")
    first = digest()
    source.with_name("README.md").write_text("words")
    assert digest() == first
    source.write_text("after")
    second = digest()
    monkeypatch.setenv("PANTERA_TEST_SEEDS", "12345")
    assert len({first, second, digest()}) == 3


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
