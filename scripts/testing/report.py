# SPDX-License-Identifier: Apache-2.0
"""The results of a run: read from the runners' JUnit files, counted, and printed."""
import collections
import dataclasses
import pathlib
from collections.abc import Callable, Iterable
from typing import Literal
from xml.etree import ElementTree

Outcome = Literal["passed", "failed", "skipped", "passed earlier"]
SLOWEST_FILES = 15
NOTHING_RAN = "no test ran; either this tier has no such test (`all` selects both tiers), or a worker died"
PYTEST_FOUND_NOTHING = 5


@dataclasses.dataclass
class Result:
    name: str
    outcome: Outcome
    reason: str = ""
    file: str = ""  # empty for a seed or a build, whose time is not that of a test file
    seconds: float = 0.0
    processor_seconds: float | None = None
    figures: tuple[str, ...] = ()

    @property
    def is_good(self) -> bool:
        return self.outcome in ("passed", "passed earlier")


@dataclasses.dataclass
class Part:
    name: str
    results: list[Result]
    seconds: float


def result_of(case: ElementTree.Element) -> Result:
    name, file = case.get("name", ""), case.get("file")
    problem = next((child for child in case if child.tag in ("failure", "error", "skipped")), None)
    processor = case.find("properties/property[@name='processor']")
    return Result(
        name=f"{file}::{name}" if file else name,
        outcome="passed" if problem is None else "skipped" if problem.tag == "skipped" else "failed",
        reason="" if problem is None else problem.get("message", "").partition("\n")[0][:300],
        file=file or f"tests/unit/{name}.c",  # ctest names a test FOLDER/PROGRAM
        seconds=float(case.get("time", 0)),
        processor_seconds=None if processor is None else float(processor.get("value", 0)),
        figures=tuple(line for line in case.findtext("system-out", "").splitlines()
                      if line.startswith("FIGURE ")))


def read_junit(path: pathlib.Path, exit_code: int) -> list[Result]:
    """A runner that fails without blaming a test, for example because it crashed, counts as one failure."""
    cases = ElementTree.parse(path).iter("testcase") if path.exists() else []
    results = [result_of(case) for case in cases]
    if exit_code in (0, PYTEST_FOUND_NOTHING) and not results:
        results.append(Result(path.stem, "failed", NOTHING_RAN))
    elif exit_code != 0 and all(result.outcome == "passed" for result in results):
        results.append(Result(path.stem, "failed", f"the runner ended with {exit_code}"))
    return results


def counts(results: Iterable[Result]) -> str:
    total = collections.Counter(result.outcome for result in results)
    skipped = f", {total['skipped']} skipped" if total["skipped"] else ""
    return f"{total['passed']} passed, {total['failed']} failed{skipped}"


def verdict(part: Part) -> str:
    outcomes = {result.outcome for result in part.results}
    if not outcomes:
        return "done"
    return "passed earlier" if outcomes == {"passed earlier"} else counts(part.results)


def clock(seconds: float) -> str:
    return f"{round(seconds) // 60}:{round(seconds) % 60:02}"


def times_by(results: list[Result], key: Callable[[Result], str]) -> list[str]:
    """A line for each value of the key, the slowest first. Workers run at once, so the times overlap."""
    groups = collections.defaultdict(list)
    for result in results:
        groups[key(result)].append(result)
    lines = []
    for name, group in sorted(groups.items(), key=lambda item: -sum(result.seconds for result in item[1])):
        used = [result.processor_seconds for result in group if result.processor_seconds is not None]
        processor = clock(sum(used)) if used else "-"
        seconds = sum(result.seconds for result in group)
        lines.append(f"{clock(seconds):>7} {processor:>9} {len(group):>6}  {name}")
    return lines


def summary(parts: list[Part], seconds: float, not_run: tuple[str, ...] = ()) -> list[str]:
    """Ends with the failures and the counts, where a long log cannot hide them."""
    results = [result for part in parts for result in part.results]
    in_files = [result for result in results if result.file]
    lines = [figure for result in results for figure in result.figures]
    if in_files:
        heading = "   time processor  tests  "
        lines += ["", heading + "folder", *times_by(in_files, lambda r: "/".join(r.file.split("/")[:-1][:2]))]
        lines += ["", heading + "slowest files", *times_by(in_files, lambda r: r.file)[:SLOWEST_FILES]]
    lines += ["", "   time  part (parts in the background overlap with the others)"]
    lines += [f"{clock(part.seconds):>7}  {part.name}: {verdict(part)}" for part in parts]
    lines += [f"{clock(seconds):>7}  in total", ""]
    if earlier := sum(result.outcome == "passed earlier" for result in results):
        lines += [f"Not repeated: {earlier} files or parts that have already passed with these sources.", ""]
    if not_run:
        lines += ["Not run:", *not_run]
    lines += [f"{result.outcome.upper()} {result.name}: {result.reason}"
              for result in results if not result.is_good]
    return [*lines, counts(results)]


def succeeded(parts: list[Part]) -> bool:
    """A skipped test fails the run, and so does a run without any test."""
    return {result.is_good for part in parts for result in part.results} == {True}
