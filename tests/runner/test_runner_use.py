# SPDX-License-Identifier: Apache-2.0
"""scripts/test under wrong words, signals, crashes and unusual machines."""
import os
import pathlib
import signal
import subprocess
import sys

import pytest

from testing import __main__ as program
from testing import machine, names, needs, parts

# Runs the plan of `scripts/test` with the sample in place of the real tests, and then a second step.
DRIVER = """
import pathlib, sys
from testing import __main__ as program, parts
folder = pathlib.Path(sys.argv[1])
parts.LOGS, parts.build = folder, lambda *_: None
arguments = [*parts.in_workers(1), "--dist", "loadfile", folder / "test_sample.py"]
program.plan_of = lambda words: program.Plan([
    program.Step("sample", lambda: parts.pytest("sample", arguments)),
    program.Step("later", lambda: [parts.run_as_test("later", ["true"])])])
sys.exit(program.main([]))
"""
WAITS = """
import pathlib, time
import pytest

@pytest.fixture
def node():
    yield
    time.sleep(0.5)  # a node takes time to stop
    pathlib.Path(__file__).with_name("stopped").touch()

def test_waits(node):
    pathlib.Path(__file__).with_name("started").write_text("now")
    time.sleep(60)
"""


def start(folder, sample):
    (folder / "test_sample.py").write_text(sample)
    env = os.environ | {"PYTHONPATH": str(names.ROOT / "scripts"), "TMPDIR": str(folder)}
    return subprocess.Popen([sys.executable, "-c", DRIVER, folder], stdout=subprocess.PIPE, text=True,
                            stderr=subprocess.STDOUT, process_group=0, env=env)


@pytest.mark.parametrize(("send", "number"), [(os.killpg, signal.SIGINT), (os.kill, signal.SIGTERM)],
                         ids=["ctrl-c", "kill"])
def test_a_signal_ends_the_run_after_the_fixtures_have_cleaned_up(tmp_path, send, number):
    os.mkfifo(tmp_path / "started")
    with start(tmp_path, WAITS) as run:
        subprocess.run(["cat", tmp_path / "started"], timeout=120, check=True)
        send(run.pid, number)
        output = run.communicate()[0]
    assert run.returncode == 128 + number and output.splitlines()[-1].startswith("scripts/test: interrupted")
    assert (tmp_path / "stopped").exists()
    assert not (tmp_path / "later.log").exists()
    assert not list(tmp_path.glob("pantera-test-*"))


@pytest.mark.parametrize(("sample", "words"), [
    ("import os\ndef test_crash(): os.kill(os.getpid(), 9)\n", "sample: 0 passed, 1 failed"),
    ("", "this tier has no such test")], ids=["crash", "no-test"])
def test_a_runner_without_results_fails_once_and_says_why(tmp_path, sample, words):
    with start(tmp_path, sample) as run:
        output = run.communicate()[0]
    assert run.returncode == 1 and words in output, output


@pytest.mark.parametrize(("words", "workers", "reason"), [
    (["nosuch"], "2", "no test belongs to 'nosuch'"),
    (["test_store_usage"], "2", "try scripts/test all test_store_usage"),
    (["all", "long"], "2", "choose one of"),
    (["all", "quick"], "2", "choose one of"),
    (["--shard", "tsan"], "2", "run scripts/test long --shard SHARD"),
    (["long", "--shard", "3/8"], "2", "there is no shard '3/8'"),
    (["long", "--night", "Monday"], "2", "--night takes a date such as 2027-01-04, not 'Monday'"),
    (["--fast"], "2", "unrecognized arguments: --fast"),
    (["mfa"], "auto", "PANTERA_TEST_WORKERS must be a whole number, not 'auto'")])
def test_wrong_use_is_refused_with_the_usage(capsys, monkeypatch, words, workers, reason):
    monkeypatch.setenv("PANTERA_TEST_WORKERS", workers)
    assert program.main(words) == 2
    said = capsys.readouterr().err
    assert reason in said and program.usage() in said


@pytest.mark.parametrize("name", ["tests/runner/test_runner.py", "test_runner.py", "test_runner"])
def test_a_file_is_a_name(name):
    assert names.selection(name).files == [pathlib.Path("tests/runner/test_runner.py")]
    assert [step.name for step in program.plan_of([name]).steps] == ["test_runner"]


def test_runners_reach_their_nodes_without_the_proxy(monkeypatch, tmp_path):
    monkeypatch.setattr(parts, "LOGS", tmp_path)
    monkeypatch.setenv("http_proxy", "http://proxy.invalid")
    monkeypatch.setenv("no_proxy", "example.org")
    assert parts.run("env", ["printenv", "http_proxy", "no_proxy"]) == 0
    assert parts.log_of("env").read_text() == "http://proxy.invalid\nexample.org,localhost,127.0.0.1,::1\n"


def test_a_whole_run_names_what_the_machine_lacks_before_it_starts(capsys, monkeypatch):
    monkeypatch.setattr(machine.os, "geteuid", lambda: 1000)
    monkeypatch.setenv("PATH", "")
    monkeypatch.setenv("PANTERA_TOOLS", "/tmp/my tools")
    program.plan_of(["full"])
    assert "micromamba" not in capsys.readouterr().err
    program.plan_of(["all"])
    said = capsys.readouterr().err
    assert "without root" in said and "without micromamba" in said and "with a space" in said


def test_a_log_that_cannot_be_written_fails_its_part(monkeypatch, tmp_path):
    (tmp_path / "file").touch()
    monkeypatch.setattr(parts, "LOGS", tmp_path / "file/logs")
    [result] = program.perform(program.Step("lint", lambda: parts.lint(parts.Tier("full")))).results
    assert result.outcome == "failed" and "file/logs" in result.reason


def packages_of(*groups):
    return set(subprocess.check_output([names.ROOT / "scripts/deps", "--list", *groups], text=True).split())


@pytest.mark.parametrize(("name", "more"), [
    ("quick", {"libcmocka-dev", "mold", "openssl", "python3", "zstd"}),
    ("unit", {"libcmocka-dev", "gpg", "gpg-agent", "gpgv", "mold"}),
    ("simulation", set())])
def test_a_part_installs_only_what_it_needs(name, more):
    groups = [group for step in program.plan_of([name]).steps for group in step.packages]
    assert packages_of(*groups) == packages_of("build") | more


@pytest.mark.parametrize(("name", "more"), [("members", set()), ("gem", {"ruby", "bundler"})])
def test_an_area_installs_only_its_own_clients(name, more):
    groups = [group for step in program.plan_of([name]).steps for group in step.packages]
    assert packages_of(*groups) == packages_of("area") | more


def test_the_full_tier_installs_the_tools_of_every_area():
    assert packages_of(*needs.of_folders(needs.GROUPS)) == packages_of("test", "package")  # only long tests


def test_the_plain_command_says_what_it_did_not_run(capsys, monkeypatch):
    passed = [program.Part("quick", [program.Result("sample", "passed")], 0)]
    monkeypatch.setattr(program, "perform_all", lambda _steps: passed)
    monkeypatch.setattr(program.interrupt, "listen", lambda: None)
    assert program.main([]) == 0
    ending = capsys.readouterr().out.partition("Not run:")[2]
    assert "scripts/test full" in ending and "scripts/test long" in ending
    assert ending.endswith("\n1 passed, 0 failed\n")
