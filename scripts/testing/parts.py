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
import threading
from collections.abc import Sequence

from . import interrupt, machine
from .names import LONG_UNITS, ROOT, Selection
from .night import Night
from .record import Record
from .report import NOTHING_RAN, Result, read_junit

LOGS = ROOT / "build/test"
CORES = len(os.sched_getaffinity(0))
FULL_SEEDS, NIGHT_SEEDS, WEEK_SEEDS = 25, 80, 500
TOOLS = [("s3-server", "moto", "install", "."), ("python-clients",),
         *(("python-clients", name) for name in ("linters", "helm-sdk", "conan", "conda", "huggingface")),
         *(("npm-install", name) for name in ("linters", "console", "nuget", "pnpm", "verdaccio"))]


@dataclasses.dataclass
class Tier:
    name: str  # "full", "long" or "all", as pytest's --tier takes it
    night: Night = dataclasses.field(default_factory=Night)

    @property
    def has_long(self) -> bool:
        return self.name != "full"

    def units_among(self, files: Sequence[pathlib.Path]) -> list[pathlib.Path]:
        return [path for path in files if self.name == "all" or (path.stem in LONG_UNITS) == self.has_long]

    def budget(self, variable: str, full: int, long: int) -> int:
        return int(os.environ.get(f"PANTERA_TEST_{variable}", long if self.has_long else full))

    def seeds(self) -> range:
        """The full tier always tries the same seeds, so that only a change of the code can make it fail."""
        count = self.budget("SEEDS", FULL_SEEDS, WEEK_SEEDS if self.night.is_whole_week else NIGHT_SEEDS)
        first = self.night.first_seed if self.has_long else 1
        return range(first, first + count)


class BuildError(Exception):
    pass


def log_of(name: str) -> pathlib.Path:
    return LOGS / f"{name}.log"


def run(name: str, command: Sequence[object], **variables: str) -> int:
    """Sends the command's output to a log, and shows the end of the log if the command fails."""
    LOGS.mkdir(parents=True, exist_ok=True)
    log_of(name).write_bytes(b"")
    env = machine.environment() | variables
    # A terminal has one status line, which belongs to the step in the foreground.
    style = [] if threading.current_thread() is threading.main_thread() else ["--lines"]
    words = ["scripts/progress", *style, name, log_of(name), *command]
    interrupt.check()
    code = subprocess.call([str(word) for word in words], cwd=ROOT, env=env, stdin=subprocess.DEVNULL)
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


def prepare(script: str, *arguments: str) -> None:
    """Runs a script that shows its own progress. It keeps the terminal, where sudo asks for a password."""
    interrupt.check()
    code = subprocess.call([ROOT / script, *arguments], stdout=subprocess.DEVNULL)
    interrupt.check()
    if code != 0:
        raise BuildError(f"{script} {arguments[0]} failed")


def build(preset: str, *targets: str) -> None:
    prepare("scripts/build-preset", preset, *targets)


def install_packages(*groups: str) -> None:
    if groups:
        prepare("scripts/deps", *groups)


def fetch_tools() -> list[Result]:
    """Tests install their tools themselves, but a worker that waits for a download tests nothing. If a
    download fails here, the test that needs it tries again and reports it."""
    for script, *arguments in TOOLS:
        run("tools", [f"scripts/{script}", *arguments])
    # Leaves the tests' bytecode behind, which every worker would otherwise compile for itself.
    run("collection", [sys.executable, "-m", "pytest", "-qq", "--collect-only"])
    return []


def lint(tier: Tier) -> list[Result]:
    command = ["scripts/lint", "--deep"] if tier.has_long else ["scripts/lint"]
    if not tier.night.is_whole_week:  # --deep only adds checks for C.
        sources = subprocess.check_output(["git", "ls-files", "*.[ch]"], cwd=ROOT, text=True).splitlines()
        command += tier.night.share(sources)
    return [run_as_test("lint", command)]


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


def unit_without_sanitizers(units: Sequence[pathlib.Path]) -> list[Result]:
    """Links the tests with the libraries that scripts/run has built, which saves a whole second build."""
    if run("configure", ["cmake", "--preset", "release", "-DPANTERA_TESTS=ON"]) != 0:
        raise BuildError("cmake could not add the unit tests to the release build")
    return ctest("release", units)


def tsan() -> list[Result]:
    # This version of ThreadSanitizer knows only the address layouts of older kernels.
    fixed_layout = subprocess.call(["setarch", "-R", "true"], stderr=subprocess.DEVNULL) == 0
    # Suppressions match function names, and clang's package has no symbolizer.
    options = (f"halt_on_error=1 second_deadlock_stack=1 suppressions={ROOT}/tests/support/tsan.supp "
               "external_symbolizer_path=/usr/bin/addr2line")
    return ctest("tsan", (), ["setarch", "-R"] if fixed_layout else [], TSAN_OPTIONS=options)


def pytest(name: str, arguments: Sequence[object], **variables: str) -> list[Result]:
    build("release", "panterad")
    folder = tempfile.mkdtemp(prefix="pantera-test-")
    command = [sys.executable, "-m", "pytest", "-v", "-rfEs", "-o", "console_output_style=count",
               f"--basetemp={folder}", *arguments, "--junitxml"]
    results = []
    try:
        results = run_with_junit(name, command, **variables)
    except interrupt.InterruptError:
        pattern = r"^\[gw.*?\] (?:FAILED|ERROR) (.*)"
        for test in re.findall(pattern, log_of(name).read_text(errors="replace"), re.MULTILINE):
            print(f"FAILED {test}", file=sys.stderr)
            results.append(Result(test, "failed"))
        raise
    finally:
        if all(result.outcome == "passed" for result in results):
            shutil.rmtree(folder, ignore_errors=True)
        else:
            print(f"{name}: the folders of the failed tests are in {folder}", file=sys.stderr)
    return results


def in_workers(count: int) -> list[object]:
    """A worker that replaces a crashed one would run the fatal test again, or wait for ever."""
    return ["-n", count, "--max-worker-restart=0"]


def worker_count() -> int:
    """A test waits about two thirds of its time, so each core gets three workers."""
    return int(os.environ.get("PANTERA_TEST_WORKERS", 3 * CORES))


def processes(name: str, selection: Selection, tier: Tier, resume: bool) -> list[Result]:
    """The tests of a file stay in one worker, where they can share a node. The many short files of
    `integration` come last, so that all workers finish at about the same time."""
    keywords = tier.night.narrow(selection.keywords)
    record = Record.of(tier.name, keywords)
    done = [path for path in selection.files if resume and record.has(path)]
    files = [path for path in selection.files if path not in done]
    files.sort(key=lambda path: "integration" in path.parts)
    results = []
    if files:
        record.remove(*files)
        results = pytest(name, [f"--tier={tier.name}", f"--record={record.folder}", "-k", keywords,
                                *in_workers(min(worker_count(), len(files))), "--dist", "loadfile", *files])
    unfinished = [path for path in files if not record.has(path)]
    if done and not unfinished:  # The remaining files may have had no test in this selection.
        results = [result for result in results if result.reason != NOTHING_RAN]
    if all(result.is_good for result in results):
        results += [Result(str(path), "failed", "not all of its tests ran") for path in unfinished]
    return results + [Result(str(path), "passed earlier") for path in done]


def chaos(tier: Tier) -> list[Result]:
    """The long tier also repeats the tests of the full tier, because it gives them more time."""
    chosen = ["--tier", "all" if tier.has_long else "full", "-k", tier.night.narrow("")]
    return pytest("chaos", [*chosen, *in_workers(CORES), *sorted(ROOT.glob("chaos/test_*.py"))],
                  PANTERA_TEST_CHAOS_SECONDS=str(tier.budget("CHAOS_SECONDS", 20, 180)))


def simulate(name: str, seeds: range, *options: str) -> list[Result]:
    if not seeds:
        return []
    command = ["scripts/simulate", *options]
    code = run(name, [*command, "--from", seeds[0], "--seeds", len(seeds)])
    log = log_of(name).read_text(errors="replace")
    total = re.search(r"^simulation: (\d+) passed", log, re.MULTILINE)
    results = [Result(name, "passed")] * (int(total[1]) if total else 0)
    for seed, reason in re.findall(r"^seed (\d+): (.*)", log, re.MULTILINE):
        again = " ".join([*command, "--from", seed, "--seeds 1 --trace"])
        results.append(Result(name, "failed", f"{reason[:300]}; to repeat it, run {again}"))
    if all(result.is_good for result in results) and (code != 0 or not total):
        results.append(Result(name, "failed", f"it ended with {code}; see {log_of(name)}"))
    return results


def quarter_of(seeds: range) -> range:
    return seeds[:len(seeds) // 4]


def simulation(tier: Tier) -> list[Result]:
    if tier.name == "all":
        return simulation(Tier("full")) + simulation(Tier("long", tier.night))
    seeds = tier.seeds()
    return simulate("simulation", seeds) + simulate("simulation-remote", quarter_of(seeds), "--remote")


def second_libraft(tier: Tier) -> list[Result]:
    """The simulation and the guard's tests with the libraft of Debian 13."""
    seeds = quarter_of(Tier("long", tier.night).seeds())
    results = simulate("simulation-0.22", seeds, "--libraft-0.22")
    results += simulate("simulation-0.22-remote", seeds, "--libraft-0.22", "--remote")
    tests = [pathlib.Path(f"test_guard_{name}.c") for name in ("cowsql", "upstream", "votes")]
    return results + ctest("libraft-0.22", tests)


def fuzz_target(name: str, seconds: int) -> Result:
    """Each run adds its discoveries to the corpus, and the next one continues from there."""
    corpus, seeds = machine.tools_folder() / "fuzz-corpus" / name, ROOT / "tests/fuzz/corpus" / name
    corpus.mkdir(parents=True, exist_ok=True)
    program = [f"build/fuzz/tests/{name}", "-timeout=10", "-rss_limit_mb=2048"]
    command = [*program, f"-max_total_time={seconds}", f"-artifact_prefix={LOGS}/{name}-", corpus,
               *([seeds] if seeds.is_dir() else [])]
    if run(name, command) == 0:
        return Result(name, "passed")
    saved = re.search(r"Test unit written to (\S+)", log_of(name).read_text(errors="replace"))
    if not saved:
        return Result(name, "failed", f"see {log_of(name)}")
    failed_input = os.path.relpath(ROOT / saved[1], ROOT)
    again = " ".join([f"scripts/build-preset fuzz {name} &&", *program, failed_input])
    return Result(name, "failed", f"see {log_of(name)}; to repeat it, run {again}")


def fuzz(tier: Tier) -> list[Result]:
    names = sorted(path.stem for path in ROOT.glob("tests/fuzz/fuzz_*.c"))
    build("fuzz", *names)
    with concurrent.futures.ThreadPoolExecutor(CORES) as pool:
        return list(pool.map(lambda name: fuzz_target(name, tier.budget("FUZZ_SECONDS", 10, 10)), names))
