# SPDX-License-Identifier: Apache-2.0
"""The parts of a run. Each part starts a runner, and returns one result for each test, seed or target."""
import concurrent.futures
import dataclasses
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
from collections.abc import Sequence

from . import interrupt, machine
from .names import LONG_UNITS, ROOT, Selection
from .report import Result, read_junit

LOGS = ROOT / "build/test"
CORES = len(os.sched_getaffinity(0))
DEFAULT_SEEDS = 25
TOOLS = [("s3-server", "moto", "install", "."), ("python-clients",),
         *(("python-clients", name) for name in ("linters", "helm-sdk", "conan", "conda", "huggingface")),
         *(("npm-install", name) for name in ("linters", "console", "nuget", "pnpm", "verdaccio"))]


@dataclasses.dataclass
class Tier:
    name: str  # "default", "long" or "all", as pytest's --tier takes it

    @property
    def has_long(self) -> bool:
        return self.name != "default"

    def units_among(self, files: Sequence[pathlib.Path]) -> list[pathlib.Path]:
        return [path for path in files if self.name == "all" or (path.stem in LONG_UNITS) == self.has_long]

    def budget(self, variable: str, default: int, long: int) -> int:
        return int(os.environ.get(f"PANTERA_TEST_{variable}", long if self.has_long else default))


class BuildError(Exception):
    pass


def log_of(name: str) -> pathlib.Path:
    return LOGS / f"{name}.log"


def run(name: str, command: Sequence[object], **variables: str) -> int:
    """Sends the command's output to a log, and shows the end of the log if the command fails."""
    LOGS.mkdir(parents=True, exist_ok=True)
    env = machine.environment() | variables
    interrupt.check()
    with log_of(name).open("wb") as log:
        code = subprocess.call([str(word) for word in command], cwd=ROOT, env=env, stdin=subprocess.DEVNULL,
                               stdout=log, stderr=log)
    interrupt.check()
    if code != 0:
        lines = log_of(name).read_text(errors="replace").splitlines()
        print(*(line[:400] for line in lines[-150:]), f"(the end of {log_of(name)})",
              sep="\n", file=sys.stderr)
    return code


def run_as_test(name: str, command: Sequence[object]) -> Result:
    if run(name, command) == 0:
        return Result(name, "passed")
    return Result(name, "failed", f"see {log_of(name)}")


def run_with_junit(name: str, command: Sequence[object], **variables: str) -> list[Result]:
    """The command's last word is the option that takes the path of the JUnit file."""
    junit = LOGS / f"{name}.xml"
    junit.unlink(missing_ok=True)
    return read_junit(junit, run(name, [*command, junit], **variables))


def build(preset: str, *targets: str) -> None:
    if run(f"build-{preset}", ["scripts/build-preset", preset, *targets]) != 0:
        raise BuildError(f"the preset {preset} does not build")


def install_packages(*groups: str) -> None:
    """scripts/deps keeps the terminal, where it says what it installs and sudo asks for a password."""
    code = subprocess.call([ROOT / "scripts/deps", *groups]) if groups else 0
    interrupt.check()
    if code != 0:
        raise BuildError(f"scripts/deps {' '.join(groups)} failed")


def fetch_tools() -> list[Result]:
    """Tests install their tools themselves, but a worker that waits for a download tests nothing. If a
    download fails here, the test that needs it tries again and reports it."""
    install_packages("test")
    for script, *arguments in TOOLS:
        run("tools", [f"scripts/{script}", *arguments])
    # Leaves the tests' bytecode behind, which every worker would otherwise compile for itself.
    run("collection", ["/usr/bin/python3", "-m", "pytest", "-qq", "--collect-only"])
    return []


def lint(tier: Tier) -> list[Result]:
    return [run_as_test("lint", ["scripts/lint", "--deep"] if tier.has_long else ["scripts/lint"])]


def ctest(preset: str, units: Sequence[pathlib.Path], before: Sequence[str] = (),
          **variables: str) -> list[Result]:
    """Runs the programs of these files, or all programs if the list is empty."""
    # The guard's tests exist only for the installed libraft, so not every file has a target.
    build(preset, "help")
    known = (ROOT / f"build/{preset}/build.log").read_text()
    names = [path.stem for path in units if f"\n{path.stem}: " in known]
    build(preset, *names)
    only = ["-R", f"/({'|'.join(names)})$"] if units else []
    command = [*before, "ctest", "--test-dir", f"build/{preset}", *only, "-j", 2 * CORES, "--no-tests=error",
               "--output-on-failure", "--output-junit"]
    return run_with_junit(f"ctest-{preset}", command, **variables)


def unit(units: Sequence[pathlib.Path]) -> list[Result]:
    # Filling the default quarantine of 256 MiB costs a program about a second in page faults.
    return ctest("debug", units, ASAN_OPTIONS="detect_leaks=1:quarantine_size_mb=32")


def tsan() -> list[Result]:
    # This version of ThreadSanitizer knows only the address layouts of older kernels.
    fixed_layout = subprocess.call(["setarch", "-R", "true"], stderr=subprocess.DEVNULL) == 0
    options = f"halt_on_error=1 second_deadlock_stack=1 suppressions={ROOT}/tests/support/tsan.supp"
    return ctest("tsan", (), ["setarch", "-R"] if fixed_layout else [], TSAN_OPTIONS=options)


def pytest(name: str, arguments: Sequence[object], **variables: str) -> list[Result]:
    """Keeps the folders and logs of the nodes only after a failure, because they take gigabytes."""
    build("release", "panterad")
    folder = tempfile.mkdtemp(prefix="pantera-test-")
    command = ["/usr/bin/python3", "-m", "pytest", "-q", "-rfEs", f"--basetemp={folder}", *arguments,
               "--junitxml"]
    results = []
    try:
        results = run_with_junit(name, command, **variables)
    finally:
        if all(result.outcome == "passed" for result in results):
            shutil.rmtree(folder, ignore_errors=True)
        else:
            print(f"{name}: the folders of the tests are in {folder}", file=sys.stderr)
    return results


def in_workers(count: int) -> list[object]:
    """A worker that replaces a crashed one would run the fatal test again, or wait for ever."""
    return ["-n", count, "--max-worker-restart=0"]


def quick(selection: Selection) -> list[Result]:
    """Works without pytest-xdist: several runs of pytest share the files."""
    count = min(worker_count(), len(selection.files)) or 1
    with concurrent.futures.ThreadPoolExecutor(count) as pool:
        runs = [pool.submit(pytest, f"quick-{n + 1}", ["-k", selection.keywords, *selection.files[n::count]])
                for n in range(count)]
    return [result for share in runs for result in share.result()]


def worker_count() -> int:
    """A test waits about two thirds of its time, so each core gets three workers."""
    return int(os.environ.get("PANTERA_TEST_WORKERS", 3 * CORES))


def processes(name: str, selection: Selection, tier: Tier) -> list[Result]:
    """The tests of a file stay in one worker, where they can share a node. The many short files of
    `integration` come last, so that all workers finish at about the same time."""
    files = sorted(selection.files, key=lambda path: "integration" in path.parts)
    workers = in_workers(min(worker_count(), len(files)))
    return pytest(name, ["--tier", tier.name, *workers, "--dist", "loadfile", "-k", selection.keywords,
                         *files])


def chaos(tier: Tier) -> list[Result]:
    """The long tier also repeats the default tests, because it gives them more time."""
    return pytest("chaos", ["--tier", "all" if tier.has_long else "default", *in_workers(CORES), "chaos"],
                  PANTERA_TEST_CHAOS_SECONDS=str(tier.budget("CHAOS_SECONDS", 20, 180)))


def simulate(name: str, *options: object) -> list[Result]:
    code = run(name, ["scripts/simulate", *options])
    log = log_of(name).read_text(errors="replace")
    total = re.search(r"^simulation: (\d+) passed, (\d+) failed", log, re.MULTILINE)
    passed, failed = (int(total[1]), int(total[2])) if total else (0, 1)
    reason = "; ".join(re.findall(r"^seed .*", log, re.MULTILINE))[:600] or f"it ended with {code}"
    return [Result(name, "passed")] * passed + [Result(name, "failed", reason)] * max(failed, code != 0)


def simulation(tier: Tier) -> list[Result]:
    seeds = tier.budget("SEEDS", DEFAULT_SEEDS, 500)
    done_before = min(DEFAULT_SEEDS, seeds - 1) if tier.name == "long" else 0
    results = simulate("simulation", "--from", done_before + 1, "--seeds", seeds - done_before)
    if tier.has_long:
        results += simulate("simulation-groups", "--groups", "--seeds", 20)
    return results


def second_libraft(tier: Tier) -> list[Result]:
    """The simulation and the guard's tests with the libraft of Debian 13."""
    seeds = tier.budget("SEEDS", 500, 500) // 4 + 1
    results = simulate("simulation-0.22", "--libraft-0.22", "--seeds", seeds)
    return results + ctest("libraft-0.22", [pathlib.Path("test_guard_cowsql.c")])


def fuzz_target(name: str, seconds: int) -> Result:
    corpus, seeds = LOGS / f"{name}.corpus", ROOT / "tests/fuzz/corpus" / name
    corpus.mkdir(exist_ok=True)
    return run_as_test(name, [f"build/fuzz/tests/{name}", f"-max_total_time={seconds}", "-timeout=10",
                              "-rss_limit_mb=2048", f"-artifact_prefix={LOGS}/{name}-", corpus,
                              *([seeds] if seeds.is_dir() else [])])


def fuzz(tier: Tier) -> list[Result]:
    names = sorted(path.stem for path in ROOT.glob("tests/fuzz/fuzz_*.c"))
    build("fuzz", *names)
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        return list(pool.map(lambda name: fuzz_target(name, tier.budget("FUZZ_SECONDS", 10, 10)), names))
