# SPDX-License-Identifier: Apache-2.0
"""Turns the words of the command line into a plan of parts, and runs the plan."""
import concurrent.futures
import dataclasses
import functools
import os
import pathlib
import sys
import textwrap
import threading
import time
from collections.abc import Callable
from typing import NoReturn

from . import interrupt, machine, names, parts, report
from .parts import Tier
from .report import Part, Result


@dataclasses.dataclass
class Step:
    name: str
    action: Callable[[], list[Result]]
    packages: tuple[str, ...] = ()  # the groups of scripts/deps that it needs
    # The result of a background step does not depend on how busy the machine is. It runs with the lowest
    # priority, in the time that the tests with real processes leave idle.
    background: bool = False


def build_and_fetch() -> list[Result]:
    """The downloads use the time of the builds."""
    with concurrent.futures.ThreadPoolExecutor(1) as beside:
        tools = beside.submit(perform, Step("tools", parts.fetch_tools))
        parts.build("release", "panterad", "simulate")
        parts.build("debug")
    return tools.result().results


def build_for_quick() -> list[Result]:
    parts.build("release", "panterad")
    parts.build("debug")
    return []


def quick_plan() -> list[Step]:
    selection = names.quick()
    return [Step("build", build_for_quick, ("quick",)),
            Step("unit", functools.partial(parts.unit, selection.units)),
            Step("processes", functools.partial(parts.quick, selection))]


def fixed_steps(tier: Tier) -> dict[str, Step]:
    steps = [Step("lint", lambda: parts.lint(tier), ("lint",), background=True),
             Step("unit", lambda: parts.unit(tier.units_among(names.unit_files())), ("unit",)),
             Step("simulation", lambda: parts.simulation(tier), ("build",), background=True),
             Step("libraft", lambda: parts.second_libraft(tier), ("unit", "libraft"), background=True),
             Step("chaos", lambda: parts.chaos(tier), ("test",)),
             Step("tsan", parts.tsan, ("clang",)),
             Step("fuzz", lambda: parts.fuzz(tier), ("clang",))]
    return {step.name: step for step in steps}


def whole_plan(tier: Tier) -> list[Step]:
    everything = names.Selection([], names.pytest_files())
    steps = fixed_steps(tier)
    steps["build"] = Step("build", build_and_fetch, ("clang", "libraft") if tier.has_long else ("unit",))
    steps["processes"] = Step("processes", lambda: parts.processes("processes", everything, tier))
    # The chaos tests mostly wait, so they come early, when the background steps can use the idle cores.
    order = ["build", "lint", "simulation", "libraft", "chaos", "unit", "processes", "tsan", "fuzz"]
    left_out = () if tier.has_long else ("libraft", "tsan", "fuzz")
    return [steps[name] for name in order if name not in left_out]


def refuse(reason: str) -> NoReturn:
    print(f"scripts/test: {reason}.\n\n{usage()}", file=sys.stderr)
    sys.exit(2)


def named_plan(name: str, tier: Tier) -> list[Step]:
    if name == "quick":
        return quick_plan()
    if name in fixed_steps(tier):
        return [fixed_steps(tier)[name]]
    selection, steps = names.selection(name), []
    if not selection.units and not selection.files:
        refuse(f"no test belongs to '{name}'")
    units = tier.units_among(selection.units)
    if not units and not selection.files:
        refuse(f"this tier has no test of '{name}'; try scripts/test all {name}")
    name = pathlib.Path(name).stem  # it also names the log, so it must not be a path
    if units:
        steps.append(Step(f"{name}, unit", functools.partial(parts.unit, units), ("unit",)))
    if selection.files:
        steps.append(Step(name, functools.partial(parts.processes, name, selection, tier), ("test",)))
    return steps


def usage() -> str:
    fixed = list(fixed_steps(Tier("default")))
    lists = {"parts": fixed + [folder for folder in names.folders() if folder not in fixed],
             "areas": list(names.areas()),
             "formats": sorted(names.formats()),
             "or": ["a test file, or a word of its name, such as backup"]}
    return "\n".join([
        "scripts/test quick            a short choice that needs no root and no download",
        "scripts/test [NAME...]        the default tests: all of them, or those of the names",
        "scripts/test all [NAME...]    the default tests and the long ones",
        "scripts/test long [NAME...]   only the long ones", "",
        *(textwrap.fill(" ".join(words), 100, initial_indent=f"{kind:9}", subsequent_indent=" " * 9)
          for kind, words in lists.items())])


def perform(step: Step) -> Part:
    started = time.monotonic()
    try:
        parts.install_packages(*step.packages)
        results = step.action()
    except (parts.BuildError, OSError) as error:
        results = [Result(step.name, "failed", str(error))]
    part = Part(step.name, results, time.monotonic() - started)
    print(f"{part.name}: {report.counts(results)}, {report.clock(part.seconds)}", file=sys.stderr, flush=True)
    return part


def lowest_priority() -> None:
    """Linux gives each thread a priority of its own, which the thread's children inherit."""
    os.setpriority(os.PRIO_PROCESS, threading.get_native_id(), 19)


def perform_all(plan: list[Step]) -> list[Part]:
    done, started = [], []
    with concurrent.futures.ThreadPoolExecutor(1, initializer=lowest_priority) as background:
        for step in plan:
            if step.background and len(plan) > 1:
                started.append(background.submit(perform, step))
                continue
            done.append(perform(step))
            if step.name == "build" and done[-1].results:
                break  # every later part would only report the same error
    return done + [future.result() for future in started]


def plan_of(words: list[str]) -> list[Step]:
    tiers = {word for word in words if word in ("all", "long")}
    if tiers and "quick" in words:
        refuse("quick has no long tests")
    if len(tiers) > 1:
        refuse("choose either all or long; all includes the long tests")
    if wrong := machine.wrong_numbers():
        refuse("; ".join(wrong))
    tier = Tier(tiers.pop() if tiers else "default")
    chosen = [word for word in words if word != tier.name]
    if chosen:
        return [step for name in chosen for step in named_plan(name, tier)]
    for shortcoming in machine.shortcomings(tier.has_long):
        print(f"scripts/test: warning: {shortcoming}", file=sys.stderr)
    return whole_plan(tier)


def main(words: list[str]) -> int:
    if "--help" in words or "-h" in words:
        print(usage())
        return 0
    plan = plan_of(words)
    print(f"scripts/test: each part reports when it ends; the logs are in {parts.LOGS}", file=sys.stderr)
    started = time.monotonic()
    interrupt.listen()
    try:
        done = perform_all(plan)
    except interrupt.InterruptError:
        print("scripts/test: interrupted", file=sys.stderr)
        return 128 + interrupt.received[0]
    print(*report.summary(done, time.monotonic() - started), sep="\n")
    return 0 if report.succeeded(done) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
