# SPDX-License-Identifier: Apache-2.0
"""scripts/test and pytest's configuration: no test is lost, and no failure goes unseen."""
import os
import re
import shutil
import subprocess
import sys

import pytest

from linters import exempt
from testing import names, parts, report

SAMPLE = """
import threading
import pytest

def test_quick():
    print("FIGURE answer 42")

@pytest.mark.long
def test_slow():
    pass

def test_thread():
    thread = threading.Thread(target=lambda: 1 / 0)
    thread.start()
    thread.join()

def test_skipped():
    pytest.skip("not today")
"""


@pytest.fixture(name="run")
def fixture_run(tmp_path):
    """run(OPTION...): the results of SAMPLE under this repository's configuration, by name."""
    shutil.copy(names.ROOT / "pytest.ini", tmp_path)
    shutil.copy(names.ROOT / "tests/support/tiers.py", tmp_path / "conftest.py")
    (tmp_path / "test_sample.py").write_text(SAMPLE)

    def run(*options):
        code = subprocess.call([sys.executable, "-m", "pytest", "-q", "--junitxml=out.xml", "test_sample.py",
                                "-o", f"pythonpath={names.ROOT}/scripts", *options], cwd=tmp_path)
        results = report.read_junit(tmp_path / "out.xml", code)
        return {result.name.rpartition("::")[2]: result for result in results}
    return run


def test_the_tiers_divide_the_tests(run):
    assert set(run()) == {"test_quick", "test_thread", "test_skipped"}
    assert set(run("--tier", "long")) == {"test_slow"}
    assert len(run("--tier", "all")) == 4


def test_the_tiers_divide_the_unit_tests():
    files = names.unit_files()
    full, long, both = (parts.Tier(name).units_among(files) for name in ("full", "long", "all"))
    assert sorted(path.stem for path in long) == sorted(names.LONG_UNITS)
    assert sorted(full + long) == both == files


def test_a_thread_that_raises_and_a_skip_fail_the_run(run):
    results = run()
    verdicts = {name: report.succeeded([report.Part(name, [result], 0)]) for name, result in results.items()}
    assert verdicts == {"test_quick": True, "test_thread": False, "test_skipped": False}
    assert results["test_quick"].figures == ("FIGURE answer 42",)
    lines = report.summary([report.Part("sample", list(results.values()), 0)], 0)
    assert lines[-1] == "1 passed, 1 failed, 1 skipped"


def test_a_runner_that_crashes_or_finds_nothing_fails_the_run(tmp_path):
    assert not report.succeeded([report.Part("crashed", report.read_junit(tmp_path / "none.xml", 139), 0)])
    assert not report.succeeded([report.Part("empty", [], 0)])


def test_every_integration_test_is_in_the_folder_of_an_area_or_format():
    allowed = {*names.areas(), *(f"formats/{name}" for name in names.formats())} - {"formats"}
    paths = names.selection("integration").files
    assert paths and [path for path in paths if "/".join(path.parts[2:-1]) not in allowed] == []


def test_an_area_has_its_unit_tests_and_its_integration_tests():
    chosen = names.selection("http")
    folders = {str(path.parent) for path in chosen.units + chosen.files}
    assert folders == {"tests/unit/http", "tests/unit/client", "tests/integration/http"}


def test_every_further_folder_of_an_area_has_tests():
    folders = [folder for more in names.MORE_FOLDERS.values() for folder in more]
    assert [folder for folder in folders if names.in_folders(folder) == names.Selection([], [])] == []


def test_nothing_imports_from_a_test_or_a_conftest():
    """Shared code belongs in tests/support."""
    wrong = re.compile(r"^ *(from|import) +([\w.]*\.)?(test_\w+|conftest)\b", re.MULTILINE)
    paths = [path for folder in ("tests", "chaos") for path in (names.ROOT / folder).rglob("*.py")]
    assert [str(path) for path in paths if wrong.search(path.read_text())] == []


def test_no_newer_file_has_a_class_called_site_world_or_scene():
    """Use the fixture `bench` or `place`. If the class is the test's subject, name it after that subject."""
    wrong = re.compile(r"^ *class +(Site|World|Scene)\b", re.MULTILINE)
    older = {names.ROOT / path for path in exempt.ExemptList(names.ROOT).paths()}
    paths = {path for folder in ("tests", "chaos") for path in (names.ROOT / folder).rglob("*.py")}
    assert [str(path) for path in sorted(paths - older) if wrong.search(path.read_text())] == []


def test_every_file_of_the_quick_tier_exists():
    assert sorted(path.stem for path in names.quick().files) == sorted(names.QUICK)


@pytest.mark.parametrize(("command", "stamp"), [
    (["conda-install", ".", "tool=1"], ".complete-tool=1"), (["go-install", "tool@v1"], ".tool-v1")])
def test_only_long_tests_get_expensive_tools_even_if_they_are_installed(tmp_path, command, stamp):
    def install(**env):
        return subprocess.run([names.ROOT / "scripts" / command[0], *command[1:]], check=False, text=True,
                              env=os.environ | {"PANTERA_TOOLS": str(tmp_path)} | env, capture_output=True)

    (tmp_path / stamp).touch()
    refused = install()
    assert refused.returncode == 1 and "@pytest.mark.long" in refused.stderr
    assert install(PANTERA_TEST_TIER="long", TMPDIR=str(tmp_path)).returncode == 0


@pytest.mark.parametrize(("pin", "newest"), [
    ("uv==0.13.9", "uv"), ("pdm[locked]==2.29.3", "pdm[locked]"), ("gradle=9", "gradle"),
    ('"pnpm": "12.21.0"', '"pnpm": "latest"'), ('"pnpm": true', '"pnpm": true'),
    ("huggingface_hub==0.36.0", "huggingface_hub==0.36.0"), ("pip-audit==2.10.1", "pip-audit==2.10.1")])
def test_only_clients_lose_their_pins_and_only_in_their_shard(pin, newest):
    def version(stamp):
        return subprocess.check_output([names.ROOT / "scripts/client-versions"], input=pin, text=True,
                                       env=os.environ | {"PANTERA_TEST_NEWEST": stamp})

    assert (version(""), version("2027-01-04")) == (pin, newest)
